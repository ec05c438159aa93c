#include "maintenance/roots/services.h"

#include "base/mutant.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ID "id "
#define ADDRESS "address "
#define SEEN "seen "
#define MEMBER "member "
#define MOMENT "%" PRIu64 "@%" PRIu64

/* Takes the next line that begins with `key`. A user may have edited the text. */
static bool next_line(const char **text, const char *key, struct hf_bytes *out)
{
    while (*(*text += strspn(*text, " \t\r\n")) != '\0') {
        const char *line = *text;
        size_t size = strcspn(line, "\n");
        *text += size;
        while (isspace((unsigned char)line[size - 1]))
            size--;
        *out = (struct hf_bytes){(const uint8_t *)line, size};
        if (hf_bytes_start_with(*out, HF_BYTES_OF_STRING(key)))
            return true;
    }
    return false;
}

static bool has_key(const char *text, const char *key)
{
    struct hf_bytes line;

    return next_line(&text, key, &line);
}

static bool has_line(const char *text, struct hf_bytes wanted)
{
    for (struct hf_bytes line; next_line(&text, "", &line);) {
        if (hf_bytes_equal(line, wanted))
            return true;
    }
    return false;
}

static void add_line(char identity[HF_SERVICE_IDENTITY_SIZE], struct hf_bytes line)
{
    const size_t used = strlen(identity);

    if (used + line.size + 2 <= HF_SERVICE_IDENTITY_SIZE && !has_line(identity, line))
        snprintf(identity + used, line.size + 2, "%.*s\n", (int)line.size, (const char *)line.data);
}

bool hf_services_are_none(const struct hf_services *services)
{
    for (size_t i = 0; i < HF_SERVICE_KINDS; i++) {
        if (i != HF_SERVICE_YARN && services->identities[i][0] != '\0')
            return false;
    }
    return true;
}

const char *hf_service_kind_name(enum hf_service_kind kind)
{
    static const char *const names[HF_SERVICE_KINDS] = {"holdfast", "kubernetes", "zookeeper",
                                                        "yarn"};

    return names[kind];
}

void hf_services_add_id(struct hf_services *services, enum hf_service_kind kind, const char *id)
{
    char line[128];

    snprintf(line, sizeof line, ID "%.100s", id);
    if (id[0] != '\0')
        add_line(services->identities[kind], HF_BYTES_OF_STRING(line));
}

static void add_address(char identity[HF_SERVICE_IDENTITY_SIZE], const char *host, size_t size,
                        const char *port, const char *path)
{
    char line[HF_SERVICE_IDENTITY_SIZE - 1];
    char lower[256] = "";
    size_t path_size = strnlen(path, 512);

    for (size_t i = 0; i < size && i + 1 < sizeof lower; i++)
        lower[i] = (char)tolower((unsigned char)host[i]);
    while (path_size > 0 && path[path_size - 1] == '/')
        path_size--;
    snprintf(line, sizeof line, ADDRESS "%s%s%.*s", lower, port, (int)path_size, path);
    add_line(identity, HF_BYTES_OF_STRING(line));
}

void hf_services_add_url(struct hf_services *services, enum hf_service_kind kind, const char *url)
{
    const char *scheme_end = strstr(url, "://");
    const char *host = scheme_end != NULL ? scheme_end + 3 : url;
    const char *path = host + strcspn(host, "/");
    const char *login_end = memrchr(host, '@', (size_t)(path - host));

    if (login_end != NULL)
        host = login_end + 1;
    add_address(services->identities[kind], host, (size_t)(path - host), "", path);
}

static void add_quorum(char identity[HF_SERVICE_IDENTITY_SIZE], const char *hosts, const char *root)
{
    while (*(hosts += strspn(hosts, ", ")) != '\0') {
        const size_t size = strcspn(hosts, ", ");
        const bool lacks_port = strcspn(hosts, ":@") >= size || hosts[size - 1] == ']';
        add_address(identity, hosts, size, lacks_port ? ":2181" : "", root);
        hosts += size;
    }
}

void hf_services_add_zookeeper(struct hf_services *services, const char *hosts, const char *root)
{
    add_quorum(services->identities[HF_SERVICE_ZOOKEEPER], hosts, root);
}

void hf_services_add_zookeeper_root(struct hf_services *services,
                                    struct hf_zookeeper_moment written,
                                    struct hf_zookeeper_moment seen)
{
    char line[64];

    snprintf(line, sizeof line, MOMENT, written.zxid, written.ms);
    hf_services_add_id(services, HF_SERVICE_ZOOKEEPER, line);
    snprintf(line, sizeof line, SEEN MOMENT, seen.zxid, seen.ms);
    add_line(services->identities[HF_SERVICE_ZOOKEEPER], HF_BYTES_OF_STRING(line));
}

/* A line is "server.1=HOST:PORT:PORT:ROLE;CLIENT_ADDRESS". A server may call itself 0.0.0.0. */
void hf_services_add_zookeeper_members(struct hf_services *services, struct hf_bytes config)
{
    char text[4096];
    char line[320];
    char server[256];
    const char *rest = text;

    snprintf(text, sizeof text, "%.*s", (int)config.size,
             config.size > 0 ? (const char *)config.data : "");
    for (struct hf_bytes entry; next_line(&rest, "server.", &entry);) {
        if (sscanf((const char *)entry.data, "server.%*[0-9]=%255[^;\n]", server) != 1 ||
            strncmp(server, "0.0.0.0:", strlen("0.0.0.0:")) == 0)
            continue;
        for (int i = 0; i < 2 && strrchr(server, ':') != NULL; i++)
            *strrchr(server, ':') = '\0';
        snprintf(line, sizeof line, MEMBER "%s", server);
        add_line(services->identities[HF_SERVICE_ZOOKEEPER], HF_BYTES_OF_STRING(line));
    }
}

void hf_services_add_own_tree(struct hf_services *services, const char *host, const char *root)
{
    add_quorum(services->own_tree, host, root);
}

static void add_lines(char identity[HF_SERVICE_IDENTITY_SIZE], const char *text)
{
    for (struct hf_bytes line; next_line(&text, "", &line);)
        add_line(identity, line);
}

void hf_services_append(struct hf_services *services, const struct hf_services *more)
{
    for (size_t i = 0; i < HF_SERVICE_KINDS; i++) {
        add_lines(services->identities[i], more->identities[i]);
        add_lines(services->replaced[i], more->replaced[i]);
    }
    add_lines(services->own_tree, more->own_tree);
    hf_kubernetes_scope_append(&services->kubernetes, &more->kubernetes);
    hf_store_gaps_append(&services->gaps, &more->gaps);
    add_lines(services->unrelated, more->unrelated);
    services->needs_yarn |= more->needs_yarn;
    services->knows_yarn |= more->knows_yarn;
}

static const char *deciding_key(const char *one, const char *other)
{
    return has_key(one, ID) && (has_key(other, ID) || !has_key(one, ADDRESS)) ? ID : ADDRESS;
}

static bool shares_line(const char *one, const char *other, const char *key)
{
    for (struct hf_bytes line; next_line(&one, key, &line);) {
        if (has_line(other, line))
            return true;
    }
    return false;
}

static bool has_other_members(const char *one, const char *other)
{
    return has_key(one, MEMBER) && has_key(other, MEMBER) && !shares_line(one, other, MEMBER);
}

static bool is_tree_of(const char *daemon, const char *other)
{
    char address[HF_SERVICE_IDENTITY_SIZE];

    for (struct hf_bytes id; next_line(&daemon, ID, &id);) {
        snprintf(address, sizeof address, ADDRESS "daemon@%.*s", (int)(id.size - strlen(ID)),
                 (const char *)id.data + strlen(ID));
        if (has_key(other, address))
            return true;
    }
    return false;
}

/* A daemon lists the roots of its whole ZooKeeper tree. */
static bool is_tree_of_daemon(const struct hf_services *services, const char *other)
{
    return is_tree_of(services->identities[HF_SERVICE_HOLDFAST], other) ||
           is_tree_of(services->replaced[HF_SERVICE_HOLDFAST], other) ||
           shares_line(services->own_tree, other, ADDRESS);
}

static bool moment_in(const char *identity, const char *key, struct hf_zookeeper_moment *out)
{
    struct hf_bytes line;
    char *end;

    if (!next_line(&identity, key, &line))
        return false;
    out->zxid = strtoull((const char *)line.data + strlen(key), &end, 10);
    if (*end != '@')
        return false;
    out->ms = strtoull(end + 1, NULL, 10);
    return true;
}

/* ZooKeeper deletes only an empty znode, so the earlier root has left no job behind. */
static bool has_later_root(const char *own, const char *other)
{
    struct hf_zookeeper_moment written;
    struct hf_zookeeper_moment seen;

    return shares_line(own, other, ADDRESS) && moment_in(own, ID, &written) &&
           moment_in(other, SEEN, &seen) && written.zxid > seen.zxid && written.ms >= seen.ms;
}

size_t hf_services_separate(const struct hf_services *services, enum hf_service_kind kind,
                            const char *out[2])
{
    const char *const both[] = {services->replaced[kind], services->identities[kind]};
    size_t count = 0;

    for (size_t i = 0; i < 2; i++) {
        if (both[i][0] != '\0' &&
            !(kind == HF_SERVICE_ZOOKEEPER && is_tree_of_daemon(services, both[i])))
            out[count++] = both[i];
    }
    return count;
}

bool hf_service_is(enum hf_service_kind kind, const char *own, const char *other)
{
    if (has_other_members(own, other))
        return shares_line(own, other, ID);
    return shares_line(own, other, deciding_key(own, other)) ||
           (kind == HF_SERVICE_ZOOKEEPER && has_later_root(own, other));
}

/* The identity that a record of this kind is compared with. */
static const char *own_of(const struct hf_services *services, enum hf_service_kind kind)
{
    const char *own = services->identities[kind];

    return kind == HF_SERVICE_ZOOKEEPER && own[0] == '\0' ? services->own_tree : own;
}

bool hf_services_include(const struct hf_services *services, enum hf_service_kind kind,
                         const char *other)
{
    const char *own = own_of(services, kind);

    if (other[0] == '\0' || HF_MUTANT(services_of_one_kind_are_the_same))
        return own[0] != '\0' || services->replaced[kind][0] != '\0';
    return hf_service_is(kind, own, other) ||
           hf_service_is(kind, services->replaced[kind], other) ||
           (kind == HF_SERVICE_ZOOKEEPER && !has_other_members(own, other) &&
            is_tree_of_daemon(services, other));
}

struct hf_store_ids hf_services_stores(const struct hf_services *services)
{
    const char *texts[] = {services->identities[HF_SERVICE_HOLDFAST],
                           services->replaced[HF_SERVICE_HOLDFAST]};
    struct hf_store_ids stores = {0};
    struct hf_bytes line;

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (next_line(&texts[i], ID, &line) && line.size == strlen(ID) + HF_STORE_ID_DIGITS)
            memcpy(stores.at[i], line.data + strlen(ID), HF_STORE_ID_DIGITS);
    }
    return stores;
}

void hf_services_missing_line(const struct hf_services *services, enum hf_service_kind kind,
                              const char *other, char *out, size_t size)
{
    const char *own = own_of(services, kind);
    struct hf_bytes line;

    out[0] = '\0';
    if (next_line(&own, has_other_members(own, other) ? MEMBER : deciding_key(own, other), &line))
        snprintf(out, size, "%.*s", (int)line.size, (const char *)line.data);
}

void hf_services_add_unrelated(struct hf_services *services, const char *name)
{
    if (strncmp(name, "application_", strlen("application_")) == 0)
        add_line(services->unrelated, HF_BYTES_OF_STRING(name));
}

void hf_services_add_unrelated_directory(struct hf_services *services, const char *uri)
{
    char line[HF_SERVICE_IDENTITY_SIZE];

    if (snprintf(line, sizeof line, "directory %s", uri) < (int)sizeof line)
        add_line(services->unrelated, HF_BYTES_OF_STRING(line));
}

bool hf_services_is_unrelated_directory(const struct hf_services *services, const char *uri)
{
    const size_t key = strlen("directory ");
    const char *text = services->unrelated;

    for (struct hf_bytes line; next_line(&text, "directory ", &line);) {
        const size_t size = line.size - key;
        if (strncmp(uri, (const char *)line.data + key, size) == 0 &&
            (uri[size] == '\0' || uri[size] == '/'))
            return true;
    }
    return false;
}

bool hf_services_is_unrelated(const struct hf_services *services, const char *cluster)
{
    const char *text = services->unrelated;

    for (struct hf_bytes line; next_line(&text, "application_", &line);) {
        if (line.data[line.size - 1] == '*'
                ? strncmp(cluster, (const char *)line.data, line.size - 1) == 0
                : hf_bytes_equal(line, HF_BYTES_OF_STRING(cluster)))
            return true;
    }
    return false;
}

bool hf_services_lack_yarn(const struct hf_services *services)
{
    return services->needs_yarn && services->identities[HF_SERVICE_YARN][0] == '\0';
}

enum hf_status hf_services_refuse_without_yarn(const char *evidence, struct hf_error *err)
{
    return hf_error_set(
        err, HF_UNAVAILABLE,
        "a YARN application may be about to restore these files, and no ResourceManager is "
        "configured. Set HADOOP_CONF_DIR, or if no application needs them, add --unrelated "
        "'application_*'%s%.250s",
        evidence != NULL ? ". If YARN is no longer used, delete " : "",
        evidence != NULL ? evidence : "");
}

void hf_service_show(const char *identity, char *out, size_t size)
{
    const char *key = has_key(identity, ADDRESS) ? ADDRESS : ID;
    struct hf_bytes line;

    out[0] = '\0';
    if (next_line(&identity, key, &line))
        snprintf(out, size, "%.*s", (int)(line.size - strlen(key)),
                 (const char *)line.data + strlen(key));
}
