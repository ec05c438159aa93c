/* Files that kubectl has written, in the forms that people save: what is in them, and what they prove. */
#include "tests/lib/hf_test.h"

#include "backends/kubernetes/kubernetes_documents.h"
#include "backends/kubernetes/kubernetes_files.h"
#include "backends/kubernetes/kubernetes_json.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAP(name, space)                                                                  \
    "- apiVersion: v1\n  kind: ConfigMap\n  metadata: {name: " name ", namespace: " space \
    "}\n"                                                                                 \
    "  data:\n    a: \"1\"\n"
#define DEPLOYMENT(name, space)                                                                 \
    "- apiVersion: apps/v1\n  kind: Deployment\n  metadata: {name: " name ", namespace: " space \
    "}\n"                                                                                       \
    "  spec: {replicas: 0}\n"
#define LIST(items) \
    "apiVersion: v1\nitems:\n" items "kind: List\nmetadata: {resourceVersion: \"\"}\n"
#define JSON(name)                                                                       \
    "{\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\", \"metadata\": {\"name\": \"" name \
    "\", \"namespace\": \"x\"}}"

/* ------------------------------------------------------------------------------- documents */

static enum hf_status name_cb(void *arg, json_t *document)
{
    char *out = arg;
    size_t at = strlen(out);

    snprintf(out + at, 200 - at, "%s;",
             json_is_array(document) ? "array"
                                     : hf_json_text(json_object_get(document, "metadata"), "name"));
    return HF_OK;
}

static void widen(const char *text, bool is_little, bool is_marked, struct hf_buf *out)
{
    uint8_t pair[2] = {is_little ? 0xff : 0xfe, is_little ? 0xfe : 0xff};

    if (is_marked)
        hf_buf_append(out, pair, 2);
    for (; *text != '\0'; text++) {
        pair[is_little ? 0 : 1] = (uint8_t)*text;
        pair[is_little ? 1 : 0] = 0;
        hf_buf_append(out, pair, 2);
    }
}

HF_TEST(kubernetes_files, documents_are_read_in_the_forms_that_people_save)
{
    static const struct {
        const char *text;
        const char *seen; /* names; else what the message has */
        enum hf_status status;
    } rows[] = {
        {"", "", HF_OK},
        {"\xef\xbb\xbf", "", HF_OK},
        {"# a comment\n---\n", "", HF_OK},
        {"metadata: {name: a}\r\n---\r\nmetadata: {name: b}\r\n", "a;b;", HF_OK},
        {"\xef\xbb\xbfmetadata: {name: a}\n", "a;", HF_OK},
        {"---\nmetadata: {name: a}\n...\n---\n---\nmetadata: {name: b}\n", "a;b;", HF_OK},
        {JSON("a"), "a;", HF_OK},
        {"\n" JSON("a") "\n" JSON("b") JSON("c") "\n", "a;b;c;", HF_OK},
        {"[" JSON("a") "]", "array;", HF_OK},
        {JSON("a") "\n{\"kind\":\n", "line 3", HF_INVALID},
        {"metadata: {name: a}\nb: [\n", "line 3", HF_INVALID},
        {"metadata: {name: a}\nb:\xc2\xa0"
         "c\nd: e\n",
         "a no-break space", HF_INVALID},
    };

    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        /* as it is, and as UTF-16 in both orders, with and without a mark */
        for (int form = 0; form < 5; form++) {
            char seen[200] = "";
            struct hf_error err = {0};
            struct hf_buf wide;
            bool is_marked = strncmp(rows[i].text, "\xef\xbb\xbf", 3) == 0;
            hf_buf_init(&wide, 10000);
            if (form > 0)
                widen(rows[i].text + (is_marked ? 3 : 0), form % 2 == 0, form > 2, &wide);
            struct hf_bytes bytes =
                form > 0 ? hf_buf_bytes(&wide) : HF_BYTES_OF_STRING(rows[i].text);
            cr_assert_eq(hf_kube_documents(bytes, name_cb, seen, &err), rows[i].status,
                         "%s, %d: %s", rows[i].text, form, err.text);
            if (rows[i].status == HF_OK)
                cr_assert_str_eq(seen, rows[i].seen);
            else
                cr_assert_not_null(strstr(err.text, rows[i].seen), "%s", err.text);
            hf_buf_release(&wide);
        }
    }
}

HF_TEST(kubernetes_files, characters_beyond_ascii_survive_utf_16)
{
    static const uint8_t text[] = {'m',  0,    'e',  0,    't', 0,    'a',  0,    'd', 0, 'a',  0,
                                   't',  0,    'a',  0,    ':', 0,    ' ',  0,    '{', 0, 'n',  0,
                                   'a',  0,    'm',  0,    'e', 0,    ':',  0,    ' ', 0, 0xe9, 0,
                                   0xac, 0x20, 0x3d, 0xd8, 0,   0xde, 0x00, 0xdc, '}', 0};
    char seen[200] = "";
    struct hf_error err = {0};

    cr_assert_eq(hf_kube_documents((struct hf_bytes){text, sizeof text}, name_cb, seen, &err),
                 HF_OK, "%s", err.text);
    cr_assert_str_eq(seen, "\u00e9\u20ac\U0001f600\ufffd;");
}

/* ---------------------------------------------------------------------------------- proofs */

static char folder[64];

static void start(void)
{
    snprintf(folder, sizeof folder, "/tmp/hf-files-XXXXXX");
    cr_assert_not_null(mkdtemp(folder));
}

static const char *put(const char *name, const char *text)
{
    static char path[4][128];
    static size_t next;
    char *out = path[next++ % 4];

    snprintf(out, sizeof path[0], "%s/%s", folder, name);
    FILE *file = fopen(out, "w");
    cr_assert_not_null(file);
    cr_assert_eq(fwrite(text, 1, strlen(text), file), strlen(text));
    fclose(file);
    return out;
}

static void end(void)
{
    static const char *const names[] = {"a", "b", "below/c.yaml", "d.yaml", "e.txt", "below"};
    char path[128];

    for (size_t i = 0; i < HF_COUNT_OF(names); i++) {
        snprintf(path, sizeof path, "%s/%s", folder, names[i]);
        (void)remove(path);
    }
    cr_assert_eq(rmdir(folder), 0);
}

static enum hf_status count_cb(void *arg, json_t *item)
{
    cr_assert(json_is_object(item));
    ++*(size_t *)arg;
    return HF_OK;
}

/* The status of a list, and how many it has shown. */
static enum hf_status list(struct hf_kube_files *files, const char *path, size_t *out_count)
{
    struct hf_kube_list call = {.path = path, .visit = count_cb, .arg = out_count};
    struct hf_error err = {0};

    *out_count = 0;
    return hf_kube_files_list(files, &call, &err);
}

HF_TEST(kubernetes_files, only_a_list_proves_that_there_is_no_other)
{
    static const struct {
        const char *first;
        const char *second;
        bool is_complete;
        enum hf_status in_x; /* Deployments of namespace x */
        size_t count;
    } rows[] = {
        {LIST(MAP("m", "x")), NULL, false, HF_INVALID, 0},
        {LIST(MAP("m", "x")), NULL, true, HF_OK, 0},
        {LIST(MAP("m", "x") DEPLOYMENT("d", "x")), NULL, false, HF_OK, 1},
        {LIST(MAP("m", "x") DEPLOYMENT("d", "y")), NULL, false, HF_OK, 0},
        {LIST(MAP("m", "x")), LIST(DEPLOYMENT("d", "y")), false, HF_INVALID, 0},
        {LIST(MAP("m", "x")), LIST(DEPLOYMENT("d", "y") DEPLOYMENT("d", "z")), false, HF_OK, 0},
        {LIST(MAP("m", "x")),
         "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: d, namespace: x}\n", false,
         HF_INVALID, 1},
        {LIST(MAP("m", "x")),
         "{\"apiVersion\": \"apps/v1\", \"kind\": \"DeploymentList\", \"items\": "
         "[{\"metadata\": {\"name\": \"d\", \"namespace\": \"x\"}}]}",
         false, HF_OK, 1},
        {LIST(MAP("m", "x")),
         "{\"apiVersion\": \"apps/v1\", \"kind\": \"DeploymentList\", \"items\": []}", false,
         HF_INVALID, 0},
    };

    start();
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        const char *paths[] = {put("a", rows[i].first),
                               rows[i].second != NULL ? put("b", rows[i].second) : NULL};
        struct hf_kube_files *files = NULL;
        struct hf_error err = {0};
        size_t count;
        cr_assert_eq(hf_kube_files_open(&files, paths, rows[i].second != NULL ? 2 : 1,
                                        rows[i].is_complete, &err),
                     HF_OK, "%s", err.text);
        cr_assert_eq(list(files, "/apis/apps/v1/namespaces/x/deployments", &count), rows[i].in_x,
                     "row %zu", i);
        cr_assert_eq(count, rows[i].count, "row %zu", i);
        cr_assert_str_eq(hf_kube_files_lacking(files), rows[i].in_x == HF_OK ? "" : "deployments");
        cr_assert_str_eq(hf_kube_files_namespaces(files), "x");
        hf_kube_files_close(files);
    }
    end();
}

HF_TEST(kubernetes_files, objects_are_found_by_name_and_nothing_is_changed)
{
    struct hf_kube_files *files = NULL;
    struct hf_error err = {0};

    start();
    const char *path = put("a", LIST(MAP("m", "x")));
    cr_assert_eq(hf_kube_files_open(&files, &path, 1, false, &err), HF_OK, "%s", err.text);
    struct hf_kube_call call = {.method = "GET", .path = "/api/v1/namespaces/x/configmaps/m"};
    cr_assert_eq(hf_kube_files_call(files, &call, &err), HF_OK);
    cr_assert_str_eq(hf_json_text(json_object_get(call.answer, "data"), "a"), "1");
    json_decref(call.answer);
    call.path = "/api/v1/namespaces/x/configmaps/other";
    cr_assert_eq(hf_kube_files_call(files, &call, &err), HF_NOT_FOUND);
    call.path = "/api/v1/namespaces/y/configmaps/m"; /* which nobody has listed */
    cr_assert_eq(hf_kube_files_call(files, &call, &err), HF_INVALID);
    call = (struct hf_kube_call){.method = "DELETE", .path = "/api/v1/namespaces/x/configmaps/m"};
    cr_assert_eq(hf_kube_files_call(files, &call, &err), HF_INVALID);
    hf_kube_files_close(files);
    end();
}

HF_TEST(kubernetes_files, what_is_cut_off_or_empty_is_refused_by_name)
{
    static const struct {
        const char *text;
        const char *said;
    } rows[] = {
        {"", "the input is empty"},
        {"apiVersion: v1\nitems:\n" MAP("m", "x"), "truncated"}, /* at the end of a line */
        {"apiVersion: v1\nitems:\n- apiVersion: v1\n  data: {a: \"", "line 4"},
        {"{\"apiVersion\": \"v1\", \"items\": [", "line 1"},
        {"No resources found\n", "truncated"},
    };
    struct hf_kube_files *files = NULL;

    start();
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        const char *path = put("a", rows[i].text);
        struct hf_error err = {0};
        cr_assert_eq(hf_kube_files_open(&files, &path, 1, false, &err), HF_INVALID, "%s",
                     rows[i].text);
        cr_assert_not_null(strstr(err.text, rows[i].said), "%s", err.text);
        cr_assert_not_null(strstr(err.text, path), "%s", err.text);
    }
    end();
}

HF_TEST(kubernetes_files, a_folder_stands_for_the_manifests_in_it)
{
    struct hf_kube_files *files = NULL;
    struct hf_error err = {0};
    const char *path = folder;
    char below[128];
    size_t count;

    start();
    snprintf(below, sizeof below, "%s/below", folder);
    cr_assert_eq(mkdir(below, 0700), 0);
    cr_assert_eq(hf_kube_files_open(&files, &path, 1, false, &err), HF_INVALID);
    cr_assert_not_null(strstr(err.text, "contains no .yaml"), "%s", err.text);
    put("below/c.yaml", LIST(MAP("m", "x")));
    put("d.yaml", LIST(MAP("n", "y") MAP("m", "x")));
    put("e.txt", "a log");
    cr_assert_eq(hf_kube_files_open(&files, &path, 1, false, &err), HF_OK, "%s", err.text);
    cr_assert_eq(list(files, "/api/v1/configmaps", &count), HF_OK);
    cr_assert_eq(count, 2);
    cr_assert_str_eq(hf_kube_files_namespaces(files), "x,y");
    hf_kube_files_close(files);
    end();
}

HF_TEST(kubernetes_files, a_lack_of_memory_is_told_and_loses_nothing)
{
    struct hf_error err;

    start();
    const char *path = put("a", LIST(MAP("m", "x") DEPLOYMENT("d", "x")));
    for (long k = 0;; k++) {
        struct hf_kube_files *files = NULL;
        hf_test_fail_allocation(k);
        enum hf_status status = hf_kube_files_open(&files, &path, 1, false, &err);
        bool failed = hf_test_allocations_restore();
        hf_kube_files_close(files);
        if (!failed) {
            cr_assert_eq(status, HF_OK);
            break;
        }
        cr_assert_eq(status, HF_NO_MEMORY, "allocation %ld: %s", k, err.text);
    }
    end();
}
