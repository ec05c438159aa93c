/* Names of Kubernetes' objects, and that none of them leads to another path than its own. */
#include "tests/lib/hf_test.h"

#include "backends/kubernetes/kubernetes_names.h"
#include "base/assert.h"

#include <string.h>

#define LONG_LABEL "0123456789012345678901234567890123456789012345678901234567890123"

HF_TEST(kubernetes_names, a_name_is_labels_with_dots_between)
{
    static const char *const good[] = {"a", "my-app-cluster-config-map", "a.b-c.0", "0"};
    static const char *const bad[] = {"",   ".",   "..", "a.",  ".a",  "a..b", "-a",
                                      "a-", "a/b", "A",  "a b", "a?b", "a%2F"};

    for (size_t i = 0; i < HF_COUNT_OF(good); i++)
        cr_expect(hf_kube_is_name(good[i]), "%s", good[i]);
    for (size_t i = 0; i < HF_COUNT_OF(bad); i++) {
        cr_expect_not(hf_kube_is_name(bad[i]), "%s", bad[i]);
        cr_expect_not(hf_kube_is_namespace(bad[i]), "%s", bad[i]);
    }
}

HF_TEST(kubernetes_names, a_namespace_is_one_short_label)
{
    cr_assert(hf_kube_is_namespace("kube-system"));
    cr_assert_not(hf_kube_is_namespace("a.b"));
    cr_assert_not(hf_kube_is_namespace(LONG_LABEL));
    cr_assert(hf_kube_is_namespace(&LONG_LABEL[1]));
}

HF_TEST(kubernetes_names, a_list_is_taken_apart_and_an_empty_one_means_all)
{
    char name[HF_KUBE_NAMESPACE_MAX + 1];
    const char *at = "a, b ,c,";

    for (const char *expected = "abc"; *expected != '\0'; expected++) {
        cr_assert(hf_kube_next_namespace(&at, name));
        cr_assert_eq(name[0], *expected);
        cr_assert_eq(name[1], '\0');
    }
    cr_assert_not(hf_kube_next_namespace(&at, name));
    at = "";
    cr_assert(hf_kube_next_namespace(&at, name));
    cr_assert_str_empty(name);
    cr_assert_not(hf_kube_next_namespace(&at, name));
    at = LONG_LABEL;
    cr_assert_not(hf_kube_next_namespace(&at, name));
    cr_assert_not_null(at);
}

HF_TEST(kubernetes_names, a_list_never_means_all_namespaces_when_it_is_not_empty)
{
    static const char *const lists[] = {",a", " a", " , a ,"};
    char name[HF_KUBE_NAMESPACE_MAX + 1];
    const char *at;

    for (size_t i = 0; i < HF_COUNT_OF(lists); i++) {
        at = lists[i];
        cr_assert(hf_kube_next_namespace(&at, name));
        cr_expect_str_eq(name, "a", "of '%s'", lists[i]);
        cr_expect_not(hf_kube_next_namespace(&at, name));
        cr_expect_null(at);
    }
    at = " , ";
    cr_expect_not(hf_kube_next_namespace(&at, name));
    cr_expect_not_null(at, "callers would take it for a list that has ended");
}

HF_TEST(kubernetes_names, a_path_has_its_parts_and_no_more)
{
    static const struct {
        const char *space;
        const char *name;
        const char *path;
    } cases[] = {
        {"flink", "my-app.x", "/api/v1/namespaces/flink/configmaps/my-app.x"},
        {"flink", NULL, "/api/v1/namespaces/flink/configmaps"},
        {"x/pods?a=b&c", "n#", "/api/v1/namespaces/x%2Fpods%3Fa%3Db%26c/configmaps/n%23"},
        {"..", "%2e", "/api/v1/namespaces/%2E%2E/configmaps/%252e"},
    };
    char path[HF_KUBE_MAP_PATH_SIZE];
    char long_name[HF_KUBE_MAP_PATH_SIZE];

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        cr_assert(hf_kube_map_path(cases[i].space, cases[i].name, path));
        cr_expect_str_eq(path, cases[i].path);
    }
    memset(long_name, 'a', sizeof long_name - 1);
    long_name[sizeof long_name - 1] = '\0';
    cr_assert_not(hf_kube_map_path("flink", long_name, path));
    cr_assert_not(hf_kube_map_path(long_name, NULL, path));
}
