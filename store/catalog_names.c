/* Names of namespaces and clusters as parts of keys.
 *
 * Names are percent-encoded, so that a '/' in a key always ends a part. They must be text that
 * can be seen: two names that look alike, or one that acts on a terminal, would let an operator
 * delete the wrong cluster. Clusters that are stored under other names can still be found,
 * shown and deleted. */
#include "store/catalog_parts.h"

#include "base/text.h"

#include <stdio.h>
#include <string.h>

bool hf_name_encode(const char *name, char *out, size_t size)
{
    if (name[0] == '\0' || strlen(name) > HF_NAME_MAX || strcmp(name, ".") == 0 ||
        strcmp(name, "..") == 0 || strchr(name, '/') != NULL || !hf_text_is_visible(name))
        return false;
    out[0] = '\0';
    return hf_percent_encode(out, size, name, HF_UNRESERVED);
}

/* The key of a stored name that hf_name_encode refuses. %XX in `name` stands for a byte, as
 * hf_name_decode shows it. */
static bool kept_encode(const char *name, char *out, size_t size)
{
    char bytes[HF_KEY_SIZE_MAX];
    size_t at = 0;

    for (const char *c = name; *c != '\0' && at < sizeof bytes - 1; c++, at++) {
        bytes[at] = *c;
        if (*c == '%' && c[1] != '\0' && hf_hex_decode(c + 1, 2, &bytes[at], 1))
            c += 2;
    }
    bytes[at] = '\0';
    out[0] = '\0';
    return hf_percent_encode(out, size, bytes, HF_UNRESERVED);
}

bool hf_name_decode(const char *text, size_t size, char *out, size_t out_size)
{
    char name[HF_KEY_SIZE_MAX];
    size_t at = 0;

    for (size_t i = 0; i < size; i++) {
        uint8_t c = (uint8_t)text[i];
        if (c == '%') {
            if (i + 2 >= size || !hf_hex_decode(text + i + 1, 2, &c, 1))
                return false;
            i += 2;
        }
        if (at + 1 >= out_size || at + 1 >= sizeof name)
            return false;
        name[at++] = (char)c;
    }
    name[at] = '\0';
    hf_text_show(name, out, out_size);
    return at > 0;
}

static bool ref_make(struct hf_cluster_ref *ref, const char *ns, const char *cluster,
                     bool (*encode)(const char *name, char *out, size_t size))
{
    char ns_part[3 * HF_NAME_MAX + 4];
    char cluster_part[3 * HF_NAME_MAX + 4];

    return encode(ns, ns_part, sizeof ns_part) &&
           encode(cluster, cluster_part, sizeof cluster_part) &&
           snprintf(ref->path, sizeof ref->path, "/clusters/%s/%s", ns_part, cluster_part) <
               HF_PATH_MAX;
}

bool hf_cluster_ref_init(struct hf_cluster_ref *ref, const char *ns, const char *cluster)
{
    return ref_make(ref, ns, cluster, hf_name_encode);
}

bool hf_cluster_ref_names(const char *path, char *out_ns, char *out_cluster, size_t size)
{
    if (strncmp(path, "/clusters/", strlen("/clusters/")) != 0)
        return false;
    const char *ns = path + strlen("/clusters/");
    const char *slash = strchr(ns, '/');
    if (slash == NULL)
        return false;
    const char *cluster = slash + 1;
    return hf_name_decode(ns, (size_t)(slash - ns), out_ns, size) &&
           hf_name_decode(cluster, strcspn(cluster, "/"), out_cluster, size);
}

struct hf_cluster_label hf_cluster_label(const char *path)
{
    struct hf_cluster_label label;
    char ns[HF_NAME_MAX + 1];
    char cluster[HF_NAME_MAX + 1];

    if (hf_cluster_ref_names(path, ns, cluster, sizeof ns))
        snprintf(label.text, sizeof label.text, "%s/%s", ns, cluster);
    else
        snprintf(label.text, sizeof label.text, "%s", path);
    return label;
}

/* Finds a cluster that is stored under a name which is refused for new ones. It must be shown
 * exactly as it was asked for: otherwise two spellings would reach one cluster. */
static bool find_kept(struct hf_cluster_ref *ref, struct hf_keyspace ks, const char *ns,
                      const char *cluster)
{
    char shown[2][HF_NAME_MAX + 1];
    char asked[2][HF_NAME_MAX + 1];
    struct hf_cluster_ref kept;
    struct hf_cluster_info info;

    if (!ref_make(&kept, ns, cluster, kept_encode) || !hf_cluster_get(ks, &kept, &info) ||
        !hf_cluster_ref_names(kept.path, shown[0], shown[1], sizeof shown[0]))
        return false;
    hf_text_show(ns, asked[0], sizeof asked[0]);
    hf_text_show(cluster, asked[1], sizeof asked[1]);
    if (strcmp(shown[0], asked[0]) != 0 || strcmp(shown[1], asked[1]) != 0)
        return false;
    *ref = kept;
    return true;
}

bool hf_cluster_ref_find(struct hf_cluster_ref *ref, struct hf_keyspace ks, const char *ns,
                         const char *cluster)
{
    struct hf_cluster_info info;
    bool valid = hf_cluster_ref_init(ref, ns, cluster);

    /* A '%' may be a character of the name, or the beginning of a byte that is shown as %XX.
     * The first meaning wins if such a cluster exists. */
    if (valid && ((strchr(ns, '%') == NULL && strchr(cluster, '%') == NULL) ||
                  hf_cluster_get(ks, ref, &info)))
        return true;
    return find_kept(ref, ks, ns, cluster) || valid;
}
