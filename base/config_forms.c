/* The forms of texts that other tools take, or make of ours: charts and yq turn `off` into `false`
 * and `true` into `True`, Flink has aliases for schemes, etcd wants URLs where we have addresses. */
#include "base/config_forms.h"

#include "base/config.h"
#include "base/uri.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static void text_lower(char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        text[i] = (char)tolower((unsigned char)text[i]);
}

/* Settings with a few words to choose from. */
struct choice {
    const char *key;
    const char *words; /* with commas between; NULL: a backend checks them when it is in use */
    struct {
        const char *other;
        const char *ours;
    } same[2];
};

static const struct choice choices[] = {
    {"log.level", "debug, info, warn, error", {{"warning", "warn"}}},
    {"log.format", "text, json", {{"logfmt", "text"}}},
    {"election", NULL, {{"k8s", "kubernetes"}, {"zk", "zookeeper"}}},
    {"election.zookeeper.acl", NULL, {{0}}},
    {"orphans.policy", "report, quarantine, clean", {{0}}},
    {"orphans.rest", "on, any, off", {{"true", "on"}, {"false", "off"}}},
    {"orphans.on-new-owner", "quarantine, adopt", {{0}}},
    {"admission.policy", "off, warn, refuse", {{"false", "off"}}},
    {"gc.policy", "off, report, clean", {{"false", "off"}}},
    {"alerts.severity", "info, warning, critical", {{0}}},
    {"s3.path.style.access", NULL, {{"yes", "true"}, {"no", "false"}}},
    {"oss.address-style", NULL, {{0}}},
    {"oss.signature", NULL, {{0}}},
};

static const struct choice *choice_of(const char *key)
{
    for (size_t i = 0; i < HF_COUNT_OF(choices); i++) {
        if (strcmp(choices[i].key, key) == 0)
            return &choices[i];
    }
    return NULL;
}

static void choice_tidy(const char *key, char *value)
{
    const struct choice *choice = choice_of(key);

    if (choice == NULL)
        return;
    text_lower(value, strlen(value));
    for (size_t i = 0; i < HF_COUNT_OF(choice->same) && choice->same[i].other != NULL; i++) {
        if (strcmp(choice->same[i].other, value) == 0) {
            snprintf(value, HF_CONFIG_TEXT_MAX, "%s", choice->same[i].ours);
            return;
        }
    }
}

const char *hf_config_missed_words(const char *key, const char *value)
{
    const struct choice *choice = choice_of(key);
    size_t size = strlen(value);

    if (choice == NULL || choice->words == NULL || size == 0)
        return NULL;
    for (const char *at = choice->words; *at != '\0'; at += strspn(at, ", ")) {
        size_t n = strcspn(at, ",");
        if (n == size && memcmp(at, value, n) == 0)
            return NULL;
        at += n;
    }
    return choice->words;
}

/* The server listens on a number, so that the name of this machine alone becomes one. */
static void address_tidy(const char *key, char *value)
{
    bool listens = strcmp(key, "listen") == 0 || strcmp(key, "door.listen") == 0;
    size_t scheme = strncmp(value, "http://", 7) == 0    ? 7
                    : strncmp(value, "https://", 8) == 0 ? 8
                                                         : 0;

    if (!listens && strcmp(key, "advertise") != 0)
        return;
    memmove(value, value + scheme, strlen(value + scheme) + 1);
    for (size_t n = strlen(value); scheme > 0 && n > 0 && value[n - 1] == '/'; n--)
        value[n - 1] = '\0';
    if (listens && strncasecmp(value, "localhost:", 10) == 0)
        memcpy(value, "127.0.0.1", 9); /* as many characters */
    /* ":7070" and "*:7070" are all addresses, as for servers in Go and for systemd. "::1" is not. */
    const char *port = value + (value[0] == '*');
    if (listens && port[0] == ':' && port[1] != ':' && strlen(port) < 8) {
        memmove(value + 7, port, strlen(port) + 1);
        memcpy(value, "0.0.0.0", 7);
    }
}

static void store_tidy(char *value)
{
    char tidy[HF_CONFIG_TEXT_MAX];

    /* YAML requires quotes around "memory:", so users often omit the colon. */
    if (strcasecmp(value, "memory") == 0)
        snprintf(value, HF_CONFIG_TEXT_MAX, "memory:");
    if (hf_uri_with_canonical_scheme(value, tidy, sizeof tidy))
        snprintf(value, HF_CONFIG_TEXT_MAX, "%s", tidy);
}

/* Lists have a comma between their entries here, and a semicolon in Flink's settings. */
static void list_tidy(const char *key, char *value)
{
    static const char *const lists[] = {
        "hdfs.namenodes", "election.zookeeper.quorum",    "orphans.zookeeper.quorum",
        "door.upstream",  "orphans.kubernetes.namespace", "alerts.email.to"};

    for (size_t i = 0; i < HF_COUNT_OF(lists); i++) {
        for (char *at = value; strcmp(lists[i], key) == 0 && (at = strchr(at, ';')) != NULL;)
            *at = ',';
    }
}

void hf_config_tidy(const char *key, char *value)
{
    size_t scheme = hf_uri_scheme_size(value);

    if (strncmp(value + scheme, "://", 3) == 0)
        text_lower(value, scheme);
    if (strcmp(key, "store") == 0)
        store_tidy(value);
    choice_tidy(key, value);
    address_tidy(key, value);
    list_tidy(key, value);
    size_t size = strlen(value);
    memset(value + size, 0, HF_CONFIG_TEXT_MAX - size); /* equal settings have equal bytes */
}
