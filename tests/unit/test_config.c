/* An additional row, as a new setting would add it. */
#define HF_CONFIG_MORE(X) X(SECRET, test_secret, "test.secret", "", 0, 40, "never shown")
#include "base/config.c"

#include "backends/registry.h"
#include "base/memory.h"
#include "tests/lib/hf_test.h"

static struct hf_config config;
static struct hf_error err;

#define ASSERT_REFUSED(key, value, expected)                                    \
    do {                                                                        \
        cr_assert_eq(hf_config_set(&config, key, value, &err), HF_INVALID);     \
        cr_assert(strstr(err.text, expected) != NULL, "%s: %s", key, err.text); \
    } while (0)

#define ASSERT_SET(key, value) \
    cr_assert_eq(hf_config_set(&config, key, value, &err), HF_OK, "%s", err.text)

static enum hf_status load(const char *text, size_t size)
{
    char path[300];
    const char *folder = hf_test_folder();

    snprintf(path, sizeof path, "%s/c.yaml", folder);
    FILE *file = fopen(path, "we");
    cr_assert(file != NULL && fwrite(text, 1, size, file) == size && fclose(file) == 0);
    hf_config_init(&config);
    memset(&err, 0, sizeof err);
    enum hf_status status = hf_config_load(&config, path, &err);
    hf_test_folder_remove(folder);
    return status;
}

static void assert_file_refused(const char *text, size_t size, const char *expected)
{
    cr_assert_eq(load(text, size), HF_INVALID, "accepted: %.40s", text);
    cr_assert(strstr(err.text, expected) != NULL, "'%s' is not in: %s", expected, err.text);
}

#define AND_SIZE(text) text, sizeof text - 1
#define ASSERT_FILE_REFUSED(text, expected) assert_file_refused(text, sizeof text - 1, expected)

static char *printed(const struct hf_config *from)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    cr_assert(out != NULL);
    hf_config_print(from, out);
    cr_assert_eq(fclose(out), 0);
    return text;
}

HF_TEST(config, the_defaults_are_within_their_own_bounds_and_fit_together)
{
    struct hf_config fresh;

    hf_config_init(&config);
    cr_assert_eq(hf_config_check(&config, &err), HF_OK, "%s", err.text);
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        char text[32];
        cr_assert_lt(strlen(rows[i].key), sizeof((struct load *)NULL)->key);
        if (is_text(&rows[i])) {
            cr_assert(rows[i].is_long ||
                      rows[i].high < (rows[i].kind == KIND_SECRET ? sizeof config.s3_session_token
                                                                  : HF_CONFIG_TEXT_MAX));
            ASSERT_SET(rows[i].key, rows[i].fallback_text);
            continue;
        }
        number_text(rows[i].kind, rows[i].fallback, text, sizeof text);
        ASSERT_SET(rows[i].key, text);
    }
    hf_config_init(&fresh);
    char *a = printed(&config);
    char *b = printed(&fresh);
    cr_assert_str_eq(a, b);
    free(a);
    free(b);
}

HF_TEST(config, no_two_settings_share_a_name)
{
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++)
        for (size_t j = 0; j < i; j++)
            cr_assert_neq(strcmp(rows[i].key, rows[j].key), 0, "%s", rows[i].key);
}

HF_TEST(config, times_and_sizes_have_units)
{
    hf_config_init(&config);
    ASSERT_SET("session.ttl-max", "1500");
    cr_assert_eq(config.session_ttl_max, 1500);
    ASSERT_SET("session.ttl-max", "90s");
    cr_assert_eq(config.session_ttl_max, 90000);
    ASSERT_SET("session.ttl-max", "2 min");
    cr_assert_eq(config.session_ttl_max, 120000);
    ASSERT_SET("session.ttl-max", "1h");
    cr_assert_eq(config.session_ttl_max, 3600000);
    ASSERT_SET("trash.keep", "7d");
    cr_assert_eq(config.trash_keep, 7 * HF_DAY);
    ASSERT_SET("limit.payload", "3KiB");
    cr_assert_eq(config.payload_max, 3072);
    ASSERT_SET("limit.payload", "2 GiB");
    cr_assert_eq(config.payload_max, 2048 * HF_MIB);
    ASSERT_SET("limit.payload", "4096B");
    cr_assert_eq(config.payload_max, 4096);
}

HF_TEST(config, values_are_taken_in_the_forms_that_people_write)
{
    static const struct {
        const char *key;
        const char *text;
        const char *same;
    } forms[] = {
        {"trash.keep", "7 days", "7d"},
        {"trash.keep", "1w", "7d"},
        {"session.heartbeat", "30 Seconds", "30s"},
        {"session.heartbeat", "1m", "60s"},
        {"timeout.idle", "1h30m", "90min"},
        {"timeout.idle", " 2 H 5 min ", "125min"},
        {"store.ballast", "64MB", "64MiB"},
        {"store.ballast", "64m", "64MiB"},
        {"store.ballast", "1Gi", "1GiB"},
        {"store.ballast", "512 kb", "512KiB"},
        {"rpc.http2", "False", "false"},
        {"rpc.http2", "ON", "true"},
        {"rpc.http2", "no", "false"},
        {"log.level", "INFO", "info"},
        {"log.level", "Warning", "warn"},
        {"election", "ZooKeeper", "zookeeper"},
        {"election", "K8s", "kubernetes"},
        {"gc.policy", "Report", "report"},
        {"gc.policy", "false", "off"},
        {"orphans.rest", "True", "on"},
        {"trash.keep", "1.5h", "90min"},
        {"trash.keep", "P7D", "7d"},
        {"trash.keep", "PT1H30M", "90min"},
        {"store.ballast", "1.5Gi", "1536MiB"},
        {"limit.clusters", "1e+06", "1000000"},
        {"limit.clusters", "1.5E+05", "150000"},
        {"rpc.http2", "y", "true"},
        {"store", "S3A://Bucket/x", "s3://Bucket/x"},
        {"store", "Memory:", "memory:"},
        {"store", "memory", "memory:"},
        {"store", "HDFS://Nn/x", "hdfs://Nn/x"},
        {"s3.endpoint", "HTTPS://h", "https://h"},
        {"listen", ":7070", "0.0.0.0:7070"},
        {"door.listen", "*:2181", "0.0.0.0:2181"},
        {"s3.path.style.access", "True", "true"},
        {"s3.path.style.access", "yes", "true"},
        {"oss.signature", "V1", "v1"},
        {"election.zookeeper.acl", "Creator", "creator"},
        {"election.zookeeper.quorum", "a:1;b:2", "a:1,b:2"},
    };
    static struct hf_config same;
    char other[256];

    cr_assert_not_null(hf_registry_find("s3a://b"), "the registry supplies the aliases");
    for (size_t i = 0; i < HF_COUNT_OF(forms); i++) {
        hf_config_init(&config);
        hf_config_init(&same);
        ASSERT_SET(forms[i].key, forms[i].text);
        cr_assert_eq(hf_config_set(&same, forms[i].key, forms[i].same, &err), HF_OK);
        hf_config_difference(&config, &same, other, sizeof other);
        cr_assert_str_eq(other, "", "%s: %s", forms[i].key, forms[i].text);
    }
}

HF_TEST(config, what_is_no_number_is_refused_and_changes_nothing)
{
    static const char *const bad[] = {"",
                                      " ",
                                      "-1",
                                      "+1",
                                      "1.s",
                                      "1e",
                                      "PT",
                                      "P1M",
                                      "1.5.5s",
                                      "0x10",
                                      "1x",
                                      "s",
                                      "1 h -5min",
                                      "5 5s",
                                      "1MiB",
                                      "ten",
                                      "18446744073709551616",
                                      "9999999999999999999d"};

    hf_config_init(&config);
    for (size_t i = 0; i < HF_COUNT_OF(bad); i++)
        ASSERT_REFUSED("timeout.idle", bad[i], "is not a time from 100ms to 1d");
    cr_assert_eq(config.idle_timeout, 75 * HF_SEC);
    ASSERT_REFUSED("store.workers", "4s", "is not a number from 1 to 64");
    ASSERT_REFUSED("limit.body", "1s", "is not a size from 4KiB to 16MiB");
}

HF_TEST(config, a_setting_that_has_words_to_choose_from_takes_no_other)
{
    static const char *const keys[] = {"log.level",        "log.format",           "orphans.policy",
                                       "orphans.rest",     "orphans.on-new-owner", "gc.policy",
                                       "admission.policy", "alerts.severity"};
    struct hf_config fresh;
    char other[200];

    hf_config_init(&config);
    hf_config_init(&fresh);
    for (size_t i = 0; i < HF_COUNT_OF(keys); i++) {
        ASSERT_REFUSED(keys[i], "mayb", "'mayb' is not one of ");
        ASSERT_REFUSED(keys[i], ",", "is not one of ");
    }
    hf_config_difference(&config, &fresh, other, sizeof other);
    cr_assert_str_eq(other, "");
}

HF_TEST(config, the_row_of_a_choice_is_consistent)
{
    hf_config_init(&config);
    for (const struct row *row = rows; row < rows + HF_COUNT_OF(rows); row++) {
        char word[32];
        char meaning[32];
        int n;
        if (row->form != HF_FORM_CHOICE)
            continue;
        cr_expect(hf_config_is_one_of(row->values, row->fallback_text), "%s", row->key);
        for (const char *at = row->values; sscanf(at, "%31[^,]%n", word, &n) == 1;) {
            ASSERT_SET(row->key, word);
            cr_expect_str_eq(text_at(&config, row), word);
            at += n + (int)strspn(at + n, ", ");
        }
        for (const char *at = row->synonyms; *at != '\0'; at += n + (int)strspn(at + n, ", ")) {
            cr_assert_eq(sscanf(at, "%31[^=]=%31[^,]%n", word, meaning, &n), 2, "%s", row->key);
            ASSERT_SET(row->key, word);
            cr_expect_str_eq(text_at(&config, row), meaning);
            cr_expect(hf_config_is_one_of(row->values, meaning), "%s", row->key);
        }
    }
}

HF_TEST(config, a_wrong_choice_of_an_unused_backend_is_accepted)
{
    hf_config_init(&config);
    ASSERT_SET("oss.signature", "v9");
    ASSERT_SET("election.zookeeper.acl", "other");
    cr_assert_eq(hf_config_check(&config, &err), HF_OK, "%s", err.text);
}

static bool ends_with(const char *text, const char *end)
{
    return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

/* A file that is declared as a STRING, or a key as a public FILE, would escape the doctor. */
HF_TEST(config, the_kind_of_a_file_matches_its_name)
{
    for (const struct row *row = rows; row < rows + HF_COUNT_OF(rows); row++) {
        const char *key = row->key;
        enum hf_config_file_kind expected = HF_CONFIG_NO_FILE;
        if (ends_with(key, "ca-file"))
            expected = HF_CONFIG_CA_FILE;
        else if (ends_with(key, "certificate-file"))
            expected = HF_CONFIG_CERTIFICATE_FILE;
        else if (ends_with(key, "template-file"))
            expected = HF_CONFIG_PUBLIC_FILE;
        else if ((ends_with(key, "-file") && strcmp(key, "listen.port-file") != 0) ||
                 ends_with(key, "keytab") || ends_with(key, "config"))
            expected = HF_CONFIG_SECRET_FILE;
        cr_expect_eq(row->file, expected, "%s", key);
    }
}

HF_TEST(config, files_and_secrets_are_found_by_their_rows)
{
    struct hf_config_file file;
    size_t cursor = 0;

    hf_config_init(&config);
    ASSERT_SET("s3.ca-file", "/ca.pem");
    ASSERT_SET("listen.port-file", "/port");
    cr_assert(hf_config_next_file(&config, &cursor, &file));
    cr_expect_str_eq(file.key, "s3.ca-file");
    cr_expect_str_eq(file.path, "/ca.pem");
    cr_expect(!hf_config_next_file(&config, &cursor, &file));
    cr_expect(!hf_config_has_secret(&config));
    ASSERT_SET("test.secret", "x");
    cr_expect(hf_config_has_secret(&config));
}

HF_TEST(config, bounds_are_included_and_what_is_beyond_is_not)
{
    hf_config_init(&config);
    ASSERT_SET("store.workers", "1");
    ASSERT_SET("store.workers", "64");
    ASSERT_REFUSED("store.workers", "0", "'0' is not a number from 1 to 64");
    ASSERT_REFUSED("store.workers", "65", "from 1 to 64");
    cr_assert_eq(config.store_workers, 64);
    ASSERT_REFUSED("replica.name", "", "1 to 63 bytes");
    ASSERT_SET("replica.name", "123456789012345678901234567890123456789012345678901234567890123");
    ASSERT_REFUSED("replica.name",
                   "1234567890123456789012345678901234567890123456789012345678901234",
                   "1 to 63 bytes");
    cr_assert_eq(strlen(config.replica_name), 63);
}

HF_TEST(config, an_unknown_key_names_the_nearest_if_one_is_near)
{
    char key[200];

    hf_config_init(&config);
    ASSERT_REFUSED("listn", "x", "unknown setting 'listn'; did you mean 'listen'?");
    ASSERT_REFUSED("store_workers", "4", "did you mean 'store.workers'?");
    ASSERT_REFUSED("Listen", "x", "did you mean 'listen'?");
    ASSERT_REFUSED("kafka.brokers", "x", "docs/reference/settings.md");
    memset(key, 'k', sizeof key - 1);
    key[sizeof key - 1] = '\0';
    ASSERT_REFUSED(key, "x", "docs/reference/settings.md");
}

HF_TEST(config, settings_that_contradict_each_other_are_refused)
{
    hf_config_init(&config);
    config.session_ttl_min = config.session_ttl_max + 1;
    cr_assert_eq(hf_config_check(&config, &err), HF_INVALID);
    hf_config_init(&config);
    cr_assert_eq(hf_config_check(&config, &err), HF_OK);
}

HF_TEST(config, a_session_token_of_several_kilobytes_is_kept_whole)
{
    char token[4097] = "";

    memset(token, 'x', sizeof token - 1);
    hf_config_init(&config);
    ASSERT_SET("s3.session-token", token);
    ASSERT_SET("oss.security-token", token);
    cr_assert_str_eq(config.s3_session_token, token);
    cr_assert_str_eq(config.oss_security_token, token);
}

static const char *implied_by(const char *yaml)
{
    static char text[2 * HF_CONFIG_TEXT_MAX];

    cr_assert_eq(load(yaml, strlen(yaml)), HF_OK, "%s", err.text);
    hf_config_imply(&config);
    hf_config_implied(&config, text, sizeof text);
    return text;
}

HF_TEST(config, clusters_at_the_port_for_zookeeper_clients_are_looked_after)
{
    cr_assert_str_eq(implied_by("door.listen: 0.0.0.0:2181\n"),
                     "orphans.zookeeper.quorum: 127.0.0.1:2181, observe.known: true");
    cr_assert_str_eq(config.orphans_zookeeper, "127.0.0.1:2181");
    cr_assert(config.observe_known);
    implied_by("door.listen: '[::]:2182'\n");
    cr_assert_str_eq(config.orphans_zookeeper, "127.0.0.1:2182");
    implied_by("door.listen: 10.0.0.1:2181\n");
    cr_assert_str_eq(config.orphans_zookeeper, "10.0.0.1:2181");
    implied_by("door.listen: '[::1]:2181'\n");
    cr_assert_str_eq(config.orphans_zookeeper, "::1:2181");
    cr_assert_str_eq(implied_by("door.listen: 0.0.0.0:2181\ndoor.upstream: zk1:2181\n"), "");
    cr_assert_str_eq(config.orphans_zookeeper, "");
    cr_assert_str_eq(implied_by("log.level: info\n"), "");
    cr_assert_not(config.observe_known);
}

HF_TEST(config, what_is_said_wins_over_what_follows)
{
    cr_assert_str_eq(implied_by("door.listen: 0.0.0.0:2181\nobserve.known: false\n"
                                "orphans.zookeeper.quorum: \"\"\n"),
                     "");
    cr_assert_str_eq(config.orphans_zookeeper, "");
    cr_assert_not(config.observe_known);
    cr_assert_str_eq(implied_by("door.listen: 0.0.0.0:2181\norphans.zookeeper.quorum: zk1:2181\n"
                                "observe.known: null\n"),
                     "observe.known: true");
    cr_assert_str_eq(config.orphans_zookeeper, "zk1:2181");
    char *text = printed(&config);
    cr_assert_str_eq(implied_by(text), "", "all is said in what --print-config writes");
    cr_assert_str_eq(config.orphans_zookeeper, "zk1:2181");
    free(text);
}

HF_TEST(config, a_file_sets_what_it_names_and_nothing_else)
{
    struct hf_config fresh;

    hf_config_init(&fresh);
    cr_assert_eq(load(AND_SIZE("# comment\nlisten: \"127.0.0.1:1\"\nstore.workers: 7\n"
                               "log.level: 'debug'\n")),
                 HF_OK, "%s", err.text);
    cr_assert_str_eq(config.listen, "127.0.0.1:1");
    cr_assert_eq(config.store_workers, 7);
    cr_assert_str_eq(config.log_level, "debug");
    cr_assert_str_eq(config.store, fresh.store);
    cr_assert_eq(config.idle_timeout, fresh.idle_timeout);
    cr_assert_eq(load("", 0), HF_OK, "an empty file: %s", err.text);
    cr_assert_eq(load(AND_SIZE("# nothing\n")), HF_OK, "%s", err.text);
}

HF_TEST(config, what_is_no_flat_mapping_is_refused_with_its_line)
{
    ASSERT_FILE_REFUSED("listen: a\n\nlisten: b\n", ":3: the setting is given twice: listen");
    ASSERT_FILE_REFUSED("store.workers: 4\nlisten:\n  port: 1\n", ":3: settings cannot be nested");
    ASSERT_FILE_REFUSED("? {a: b}\n: c\n", ":1: settings cannot be nested");
    ASSERT_FILE_REFUSED("listen: [1]\n", ":1: YAML lists are not supported");
    ASSERT_FILE_REFUSED("? [1]\n: c\n", ":1: YAML lists are not supported");
    ASSERT_FILE_REFUSED("- listen\n", ":1: YAML lists are not supported");
    ASSERT_FILE_REFUSED("listen: &a x\nstore: *a\n", ":2: aliases are not supported");
    ASSERT_FILE_REFUSED("listen\n", ":1: the file must be a mapping");
    ASSERT_FILE_REFUSED("listen: x\n---\nstore.workers: 3\n", ":2: found a second YAML document");
    ASSERT_FILE_REFUSED("listen: \"a\\0b\"\n", ":1: a value contains a NUL byte");
    ASSERT_FILE_REFUSED("listen: a\nstore.workers: 4 5\n", ":2: store.workers: '4 5' is not");
    ASSERT_FILE_REFUSED("listen: \"a\n", ":2: ");
    ASSERT_FILE_REFUSED(
        "listen:\xc2\xa0"
        "a\n",
        ":1: not YAML: the file contains a no-break space");
    ASSERT_FILE_REFUSED(
        "store: a\nlisten:\xc2\xa0"
        "a\nlog.level: info\n",
        "a no-break space");
    ASSERT_FILE_REFUSED("listen: a\nlog.level: loud\n",
                        ":2: log.level: 'loud' is not one of debug, info, warn, error");
    ASSERT_FILE_REFUSED("\tlisten: a\n", ":1: ");
    ASSERT_FILE_REFUSED("listen: \xff\xfe\n", ": byte 8: ");
    ASSERT_FILE_REFUSED(
        "kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk"
        "kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk: 1\n",
        ":1: a setting's name is too long");
}

HF_TEST(config, a_folder_and_an_endless_file_are_no_settings)
{
    hf_config_init(&config);
    cr_assert_eq(hf_config_load(&config, "/", &err), HF_INVALID);
    cr_assert(strstr(err.text, "directory") != NULL, "%s", err.text);
    cr_assert_eq(hf_config_load(&config, "/dev/zero", &err), HF_INVALID);
    cr_assert_eq(hf_config_load(&config, "/nonexistent", &err), HF_INVALID);
}

HF_TEST(config, a_file_may_have_its_bound_and_no_byte_more)
{
    size_t size = HF_CONFIG_FILE_MAX + 1;
    char *text = hf_malloc(size);

    cr_assert(text != NULL);
    memset(text, '#', size);
    for (size_t i = 80; i < size; i += 80)
        text[i] = '\n';
    text[size - 1] = '\n';
    text[size - 2] = '\n';
    cr_assert_eq(load(text, size - 1), HF_OK, "%s", err.text);
    assert_file_refused(text, size, "larger than 16777216 bytes");
    hf_free(text);
}

HF_TEST(config, flinks_names_stand_for_ours)
{
    hf_config_init(&config);
    for (size_t i = 0; i < HF_COUNT_OF(aliases); i++) {
        size_t k = 0;
        while (k < HF_COUNT_OF(rows) && strcmp(rows[k].key, aliases[i].key) != 0)
            k++;
        cr_assert_lt(k, HF_COUNT_OF(rows), "%s is not a setting", aliases[i].key);
        for (k = 0; k < HF_COUNT_OF(rows); k++)
            cr_assert_str_neq(rows[k].key, aliases[i].alias);
    }
    ASSERT_SET("high-availability.zookeeper.quorum", "zk1:2181,zk2:2181");
    cr_assert_str_eq(config.zookeeper_quorum, "zk1:2181,zk2:2181");
    ASSERT_SET("high-availability.zookeeper.client.session-timeout", "20 sec");
    cr_assert_eq(config.zookeeper_session_timeout, 20000);
    ASSERT_FILE_REFUSED("high-availability.zookeeper.quorum: a\nelection.zookeeper.quorum: b\n",
                        ":2: the setting is given twice");
}

HF_TEST(config, what_is_printed_is_read_back_the_same)
{
    hf_config_init(&config);
    ASSERT_SET("replica.name", "a \"b\" \\ c \xc3\xa4\xe4\xb8\xad\xf0\x9f\x90\xbf # : {");
    ASSERT_SET("session.ttl-max", "12345");
    ASSERT_SET("store.batch-bytes", "5000");
    char *first = printed(&config);
    cr_assert_eq(load(first, strlen(first)), HF_OK, "%s in:\n%s", err.text, first);
    cr_assert_str_eq(config.replica_name,
                     "a \"b\" \\ c \xc3\xa4\xe4\xb8\xad\xf0\x9f\x90\xbf # : {");
    char *second = printed(&config);
    cr_assert_str_eq(first, second);
    free(first);
    free(second);
}

/* A fuzzer found the first two: YAML folds the one and refuses the other when they are printed. */
HF_TEST(config, what_cannot_be_printed_is_refused)
{
    static const char *const bad[] = {
        "a\xc2\x85", "a\xef\xbb\xbf",     "a\xe2\x80\xa8", "a\xe2\x80\xa9", "a\n",
        "a\x7f",     "a\xc2\x9f",         "a\xc3",         "a\xff",         "a\x80",
        "a\xc0\x80", "a\xe0\x80\x80",     "a\xed\xa0\x80", "a\xef\xbf\xbe", "a\xf4\x90\x80\x80",
        "a\t",       "a\xf0\x80\x80\x80",
    };

    hf_config_init(&config);
    for (size_t i = 0; i < HF_COUNT_OF(bad); i++)
        ASSERT_REFUSED("replica.name", bad[i], "byte 2 (0x");
}

HF_TEST(config, a_secret_is_never_shown)
{
    hf_config_init(&config);
    char *text = printed(&config);
    cr_assert(strstr(text, "test.secret: \"\"\n") != NULL, "one can see that none is set");
    free(text);
    ASSERT_SET("test.secret", "hunter2");
    cr_assert_str_eq(config.test_secret, "hunter2");
    text = printed(&config);
    cr_assert(strstr(text, "hunter2") == NULL);
    cr_assert(strstr(text, "test.secret: \"***\"\n") != NULL);
    free(text);
    ASSERT_REFUSED("test.secret", "hunter2hunter2hunter2hunter2hunter2hunter2", "'***' must be");
    cr_assert(strstr(err.text, "hunter2") == NULL);
}

HF_TEST(config, the_reference_has_every_setting)
{
    char *text = NULL;
    size_t size = 0;
    char line[200];
    FILE *out = open_memstream(&text, &size);

    cr_assert(out != NULL);
    hf_config_markdown(out);
    cr_assert_eq(fclose(out), 0);
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        snprintf(line, sizeof line, "\n| `%s` |", rows[i].key);
        cr_assert(strstr(text, line) != NULL, "%s", rows[i].key);
        cr_assert(strlen(rows[i].text) > 3 && strchr(rows[i].text, '|') == NULL);
    }
    free(text);
}
