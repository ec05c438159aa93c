/* The properties of a NameNode end with ".<name service>.<id>" in an HA pair, with ".<name service>"
 * in a federation without HA, and have no suffix in a cluster with one NameNode. */
#include "backends/hdfs/hadoop_cluster.h"

#include "base/text.h"
#include "base/uri.h"

#include <string.h>
#include <strings.h>

#define RPC_PORT "8020"
#define SEPARATORS ", \t\r\n"

enum { NAME_SIZE = 256, SUFFIX_SIZE = 2 * NAME_SIZE + 2 };

struct address {
    char host[NAME_SIZE];
    char port[16]; /* "": not stated */
};

/* Accepts "host", "host:port" and a URI with such an authority. */
static struct address address_of(const char *text)
{
    const char *scheme_end = strstr(text, "://");
    struct address address = {.port = ""};

    text = scheme_end != NULL ? scheme_end + 3 : text;
    snprintf(address.host, sizeof address.host, "%.*s", (int)strcspn(text, "/"), text);
    char *colon = strrchr(address.host, ':');
    if (colon != NULL && strchr(colon, ']') == NULL) {
        *colon = '\0';
        hf_text_copy(address.port, sizeof address.port, colon + 1);
    }
    return address;
}

static bool is_same_rpc(const struct address *a, const char *text)
{
    const struct address b = address_of(text);

    return a->host[0] != '\0' && strcasecmp(a->host, b.host) == 0 &&
           strcmp(hf_text_or(a->port, RPC_PORT), hf_text_or(b.port, RPC_PORT)) == 0;
}

static bool is_wildcard(const char *host)
{
    return host[0] == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "[::]") == 0;
}

static bool next_name(const char **list, char out[NAME_SIZE])
{
    *list += strspn(*list, SEPARATORS);
    size_t size = strcspn(*list, SEPARATORS);
    snprintf(out, NAME_SIZE, "%.*s", (int)size, *list);
    *list += size;
    return size > 0;
}

/* A search for one authority. `out` is empty until it succeeds. */
struct search {
    const struct hf_hadoop_conf *conf;
    struct address wanted;
    char *out;
    bool is_cut;
};

/* Appends the WebHDFS URL of one NameNode. An HTTP address without a host of its own takes the
 * host of the RPC address. */
static void namenode_add(struct search *s, const char *suffix, const char *rpc)
{
    char value[HF_HADOOP_VALUE_SIZE];
    size_t used = strlen(s->out);

    hf_hadoop_get(s->conf, value, "dfs.http.policy");
    bool is_https = strcasecmp(value, "HTTPS_ONLY") == 0;
    const char *scheme = is_https ? "https" : "http";
    bool is_own = hf_hadoop_get(s->conf, value, "dfs.namenode.%s-address%s", scheme, suffix) ||
                  (suffix[0] == '\0' && hf_hadoop_get(s->conf, value, "dfs.%s.address", scheme));
    if (!is_own)
        hf_hadoop_get(s->conf, value, "dfs.namenode.%s-address", scheme);
    const struct address http = address_of(value);
    const struct address host = is_own && !is_wildcard(http.host) ? http : address_of(rpc);
    if (!is_wildcard(host.host))
        s->is_cut |= (size_t)snprintf(s->out + used, HF_CONFIG_TEXT_MAX - used, "%s%s://%s:%s",
                                      used > 0 ? "," : "", scheme, host.host,
                                      hf_text_or(http.port, is_https ? "9871" : "9870")) >=
                     HF_CONFIG_TEXT_MAX - used;
}

/* Lists the NameNodes of a name service. Returns whether one of them has the wanted RPC address. */
static bool service_add(struct search *s, const char *service)
{
    char ids[HF_HADOOP_VALUE_SIZE];
    char rpc[HF_HADOOP_VALUE_SIZE];
    char suffix[SUFFIX_SIZE];
    char id[NAME_SIZE] = "";
    bool is_ha = hf_hadoop_get(s->conf, ids, "dfs.ha.namenodes.%s", service);
    const char *list = is_ha ? ids : "only";
    bool has_wanted = false;

    s->out[0] = '\0';
    s->is_cut = false;
    while (next_name(&list, id)) {
        snprintf(suffix, sizeof suffix, ".%s%s%s", service, is_ha ? "." : "", is_ha ? id : "");
        hf_hadoop_get(s->conf, rpc, "dfs.namenode.rpc-address%s", suffix);
        has_wanted |= is_same_rpc(&s->wanted, rpc);
        namenode_add(s, suffix, rpc);
    }
    return has_wanted;
}

static void search_run(struct search *s, const char *default_fs)
{
    char value[HF_HADOOP_VALUE_SIZE];
    char service[NAME_SIZE];

    service_add(s, s->wanted.host);
    if (s->out[0] != '\0')
        return;
    hf_hadoop_get(s->conf, value, "dfs.nameservices");
    for (const char *list = value; next_name(&list, service);) {
        /* A name service without addresses is not a host name. */
        if (service_add(s, service) || strcasecmp(service, s->wanted.host) == 0)
            return;
    }
    s->out[0] = '\0';
    hf_hadoop_get(s->conf, value, "dfs.namenode.rpc-address");
    if (is_same_rpc(&s->wanted, value) || is_same_rpc(&s->wanted, default_fs))
        namenode_add(s, "", s->wanted.host);
}

enum hf_status hf_hadoop_namenodes(const struct hf_hadoop_conf *conf, const char *authority,
                                   char out[HF_CONFIG_TEXT_MAX], struct hf_error *err)
{
    const char *where = hf_text_or(conf->directory, "Flink's configuration");
    char default_fs[HF_HADOOP_VALUE_SIZE];

    if (json_object_size(conf->values) == 0)
        return hf_error_set(err, HF_INVALID,
                            "hdfs.namenodes: specify the NameNodes' HTTP addresses, for example "
                            "http://nn1:9870,http://nn2:9870, or set HADOOP_CONF_DIR%s%.200s%s",
                            conf->directory[0] != '\0' ? " (" : "", conf->directory,
                            conf->directory[0] != '\0' ? " has no Hadoop properties)" : "");
    if (!hf_hadoop_get(conf, default_fs, "fs.defaultFS"))
        hf_hadoop_get(conf, default_fs, "fs.default.name");
    if (strcmp(hf_uri_parse(default_fs).scheme, "hdfs") != 0)
        default_fs[0] = '\0';
    struct search s = {conf, address_of(hf_text_or(authority, default_fs)), out, false};
    if (s.wanted.host[0] == '\0')
        return hf_error_set(
            err, HF_INVALID,
            "hdfs:/// is the default file system, but fs.defaultFS in %.200s is not "
            "an hdfs:// URI with a host; set it, or set hdfs.namenodes",
            where);
    search_run(&s, default_fs);
    if (out[0] == '\0' || s.is_cut)
        return hf_error_set(err, HF_INVALID,
                            "hdfs://%.100s%s%s: %.200s has %s for this name service or NameNode; "
                            "point HADOOP_CONF_DIR to its configuration, or set hdfs.namenodes",
                            s.wanted.host, s.wanted.port[0] != '\0' ? ":" : "", s.wanted.port,
                            where, s.is_cut ? "too many addresses" : "no address");
    return HF_OK;
}

/* `suffix` is ".<id>" for a member of an HA group. False: `out` is too short. */
static bool resource_manager_add(const struct hf_hadoop_conf *conf, const char *suffix,
                                 char out[HF_CONFIG_TEXT_MAX])
{
    char value[HF_HADOOP_VALUE_SIZE];
    const size_t used = strlen(out);

    hf_hadoop_get(conf, value, "yarn.http.policy");
    const bool is_https = strcasecmp(value, "HTTPS_ONLY") == 0;
    hf_hadoop_get(conf, value, "yarn.resourcemanager.webapp.%saddress%s", is_https ? "https." : "",
                  suffix);
    const struct address web = address_of(value);
    hf_hadoop_get(conf, value, "yarn.resourcemanager.hostname%s", suffix);
    if (is_wildcard(value))
        hf_hadoop_get(conf, value, "yarn.resourcemanager.address%s", suffix);
    const struct address host = is_wildcard(web.host) ? address_of(value) : web;
    return is_wildcard(host.host) ||
           (size_t)snprintf(out + used, HF_CONFIG_TEXT_MAX - used, "%s%s://%s:%s",
                            used > 0 ? "," : "", is_https ? "https" : "http", host.host,
                            hf_text_or(web.port, is_https ? "8090" : "8088")) <
               HF_CONFIG_TEXT_MAX - used;
}

enum hf_status hf_hadoop_resource_managers(const struct hf_hadoop_conf *conf,
                                           char out[HF_CONFIG_TEXT_MAX], struct hf_error *err)
{
    char ids[HF_HADOOP_VALUE_SIZE];
    char suffix[NAME_SIZE + 1] = ".";
    bool fits = true;

    out[0] = '\0';
    hf_hadoop_get(conf, ids, "yarn.resourcemanager.ha.enabled");
    if (strcasecmp(ids, "true") == 0 &&
        hf_hadoop_get(conf, ids, "yarn.resourcemanager.ha.rm-ids")) {
        for (const char *list = ids; fits && next_name(&list, suffix + 1);)
            fits = resource_manager_add(conf, suffix, out);
    } else {
        fits = resource_manager_add(conf, "", out);
    }
    if (!fits)
        return hf_error_set(err, HF_INVALID, "%.200s names too many ResourceManagers",
                            conf->directory);
    return out[0] != '\0' ? HF_OK
                          : hf_error_set(err, HF_NOT_FOUND, "no ResourceManager is configured");
}

bool hf_hadoop_uses_kerberos(const struct hf_hadoop_conf *conf)
{
    char value[HF_HADOOP_VALUE_SIZE];

    hf_hadoop_get(conf, value, "hadoop.security.authentication");
    return strcasecmp(value, "kerberos") == 0;
}
