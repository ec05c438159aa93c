#include "rpc/patterns.h"

#include "store/catalog.h"

#include <string.h>

bool hf_pattern_fits(const char *pattern, size_t size, const char *text)
{
    if (size > 0 && pattern[size - 1] == '*')
        return strncmp(pattern, text, size - 1) == 0;
    return strlen(text) == size && memcmp(pattern, text, size) == 0;
}

/* Whether `matches` accepts `text` for the cluster part of a pattern for the namespace. */
static bool any_pattern(const char *patterns, const char *ns, const char *text,
                        bool (*matches)(const char *pattern, size_t size, const char *text))
{
    const char *at = patterns;

    while (*at != '\0') {
        size_t size = strcspn(at, ",");
        const char *slash = memchr(at, '/', size);
        if (slash != NULL && hf_pattern_fits(at, (size_t)(slash - at), ns) &&
            matches(slash + 1, (size_t)(at + size - slash - 1), text))
            return true;
        at += size;
        at += *at == ',';
    }
    return false;
}

bool hf_clusters_fit(const char *patterns, const char *ns, const char *cluster)
{
    return strcmp(patterns, "*") == 0 || any_pattern(patterns, ns, cluster, hf_pattern_fits);
}

static bool pattern_is_below(const char *pattern, size_t size, const char *path)
{
    size_t length = strlen(path);

    return size > length + 1 && memcmp(pattern, path, length) == 0 && pattern[length] == '/';
}

bool hf_clusters_fit_namespace(const char *patterns, const char *ns)
{
    for (const char *at = patterns; *at != '\0'; at += *at == ',') {
        if (hf_pattern_fits(at, strcspn(at, "/,"), ns))
            return true;
        at += strcspn(at, ",");
    }
    return false;
}

bool hf_clusters_are_below(const char *patterns, const char *ns, const char *path)
{
    return any_pattern(patterns, ns, path, pattern_is_below);
}

bool hf_clusters_fit_path(const char *patterns, const char *cluster_path)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    /* "*" needs no names. Lists may have thousands of clusters, and decoding each takes time. */
    return strcmp(patterns, "*") == 0 || (hf_cluster_ref_names(cluster_path, ns, name, sizeof ns) &&
                                          hf_clusters_fit(patterns, ns, name));
}

bool hf_namespace_fill(const char *pattern, const char *ns, char *out, size_t size)
{
    static const char word[] = "{namespace}";
    size_t at = 0;

    while (*pattern != '\0') {
        bool fill = strncmp(pattern, word, sizeof word - 1) == 0;
        const char *from = fill ? ns : pattern;
        size_t n = fill ? strlen(ns) : 1;
        if (at + n >= size)
            return false;
        memcpy(out + at, from, n);
        at += n;
        pattern += fill ? sizeof word - 1 : 1;
    }
    out[at] = '\0';
    return true;
}
