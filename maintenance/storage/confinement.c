#include "maintenance/storage/confinement.h"

#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/files.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct {
    char **at; /* results of key_of */
    size_t count;
} protected;

static _Thread_local const struct hf_confinement *current;

/* Resolves the links in the part of an absolute path that exists. */
static void resolve(const char *path, char out[HF_GC_FILES_PATH_MAX])
{
    char part[HF_GC_FILES_PATH_MAX];
    size_t size = (size_t)snprintf(part, sizeof part, "%s", path);

    while (size > 0 && realpath(part, out) == NULL) {
        size = (size_t)(strrchr(part, '/') - part);
        part[size] = '\0';
    }
    if (size == 0)
        out[0] = '\0';
    const size_t used = hf_path_size(out, 0);
    snprintf(out + used, HF_GC_FILES_PATH_MAX - used, "%s", path + size);
}

/* A spelling that is equal for all URIs that may name one file. A scheme can be mapped to any
 * endpoint, and HDFS has many names for one NameNode. */
static void key_of(const char *uri, char out[HF_GC_FILES_PATH_MAX])
{
    char storage[HF_GC_FILES_PATH_MAX];
    const char *path = hf_uri_local_path(uri);
    size_t size = 0;

    if (path == NULL) {
        const struct hf_uri parts =
            hf_uri_parse(hf_uri_storage(uri, storage, sizeof storage) ? storage : uri);
        const bool is_hdfs = strstr(parts.scheme, "hdfs") != NULL;
        for (out[size++] = '@'; !is_hdfs && size <= parts.authority_size; size++)
            out[size] = (char)tolower((unsigned char)parts.authority[size - 1]);
        path = hf_uri_parse(uri).path;
    }
    for (; *path != '\0' && size + 1 < HF_GC_FILES_PATH_MAX; path++) {
        if (*path != '/' || (path[1] != '/' && path[1] != '\0'))
            out[size++] = *path;
    }
    out[size] = '\0';
}

static bool covers(const char *directory, const char *path)
{
    return strcmp(directory, path) == 0 || hf_path_is_below(path, directory);
}

static bool protected_add(const char *uri)
{
    char key[HF_GC_FILES_PATH_MAX];
    char **at = hf_grow((void *)protected.at, protected.count, sizeof *at);

    if (at == NULL)
        return false;
    protected.at = at;
    key_of(uri, key);
    at[protected.count] = hf_strdup(key);
    if (at[protected.count] == NULL)
        return false;
    protected.count++;
    return true;
}

/* Kubernetes mounts the files of a Secret as links into a directory "..<time>", which each change of
 * the Secret replaces. The whole mount is protected then. */
bool hf_confinement_protect(const char *uri)
{
    char real[HF_GC_FILES_PATH_MAX];
    const char *path = hf_uri_local_path(uri);

    if (strlen(uri) >= sizeof real / 2)
        return true;
    if (path == NULL)
        return protected_add(uri);
    resolve(path, real);
    char *version = strstr(real, "/..");
    if (version != NULL && version != real)
        *version = '\0';
    return protected_add(path) && (strcmp(path, real) == 0 || protected_add(real));
}

static bool is_protected(const char *uri)
{
    char key[HF_GC_FILES_PATH_MAX];

    key_of(uri, key);
    for (size_t i = 0; i < protected.count; i++) {
        if (covers(protected.at[i], key))
            return true;
    }
    return false;
}

uint64_t hf_confinement_hash(const char *directory, const char *child)
{
    char key[HF_GC_FILES_PATH_MAX];

    key_of(directory, key);
    const uint64_t hash = hf_text_hash(HF_TEXT_HASH, key, strlen(key));
    return child != NULL ? hf_text_hash(hf_text_hash(hash, "/", 1), child, strlen(child)) : hash;
}

/* The array is borrowed from a message, so it may be unaligned. */
static struct hf_directory_owner owner_at(const void *entry)
{
    struct hf_directory_owner owner;

    memcpy(&owner, entry, sizeof owner);
    return owner;
}

static int by_directory(const void *wanted, const void *entry)
{
    const uint64_t hash = *(const uint64_t *)wanted;
    const uint64_t other = owner_at(entry).directory;

    return (hash > other) - (hash < other);
}

static bool is_foreign(const char *uri)
{
    const size_t size = sizeof(struct hf_directory_owner);
    char key[HF_GC_FILES_PATH_MAX];
    uint64_t hash = HF_TEXT_HASH;

    if (current == NULL || current->owners.size == 0)
        return false;
    key_of(uri, key);
    for (const char *at = key; *at != '\0'; at++) {
        hash = hf_text_hash(hash, at, 1);
        if (at[0] != '-' && at[1] != '/' && at[1] != '\0')
            continue;
        const void *entry =
            bsearch(&hash, current->owners.data, current->owners.size / size, size, by_directory);
        if (entry != NULL && owner_at(entry).team != current->team)
            return true;
    }
    return false;
}

/* is_real: the URI is a path without links, but the directory of a rule may be behind one. */
static bool is_in_rules(const char *uri, bool is_real)
{
    char canonical[HF_GC_FILES_PATH_MAX];
    char real[HF_GC_FILES_PATH_MAX];

    if (current == NULL || !current->has_rules)
        return true;
    if (!hf_uri_canonical(uri, canonical, sizeof canonical))
        return false;
    for (size_t at = 0; at < current->directories.size;) {
        const char *directory = (const char *)current->directories.data + at;
        if (covers(directory, canonical) ||
            (is_real && directory[0] == '/' && realpath(directory, real) != NULL &&
             covers(real, canonical)))
            return true;
        at += strlen(directory) + 1;
    }
    return false;
}

static bool is_active(void)
{
    return current != NULL || protected.count > 0;
}

/* `uri` is what the cluster has named, and `target` what it leads to. The message does not show the
 * target, because the cluster may not be able to read the link. */
static enum hf_status judge(const char *uri, const char *target, bool is_real, struct hf_error *err)
{
    if (is_protected(target))
        return hf_error_set(err, HF_INVALID,
                            "%.300s %s the daemon's own files or metadata store, which the daemon "
                            "does not access for a cluster",
                            uri, uri == target ? "belongs to" : "leads to");
    if (is_foreign(target))
        return hf_error_set(err, HF_INVALID,
                            "%.250s %s a directory that another team uses; give the job its own "
                            "directory, or add `folder` rules to the daemon's access file",
                            uri, uri == target ? "is in" : "leads to");
    if (is_in_rules(target, is_real))
        return HF_OK;
    return hf_error_set(err, HF_INVALID,
                        "%.300s %s outside the cluster's directories; to allow it, add a `folder` "
                        "rule to the daemon's access file",
                        uri, uri == target ? "is" : "leads");
}

enum hf_status hf_confinement_check(const char *uri, struct hf_error *err)
{
    char real[HF_GC_FILES_PATH_MAX];
    const char *path = hf_uri_local_path(uri);

    if (!is_active())
        return HF_OK;
    if (strlen(uri) >= sizeof real / 2)
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", uri);
    if (hf_uri_has_dot_segment(uri) && (current != NULL || path == NULL))
        return hf_error_set(err, HF_INVALID,
                            "%.300s contains '.' or '..', which the daemon does not follow", uri);
    enum hf_status status = judge(uri, uri, path != NULL, err);
    if (status != HF_OK || path == NULL)
        return status;
    resolve(path, real);
    return strcmp(path, real) == 0 ? HF_OK : judge(uri, real, true, err);
}

enum hf_status hf_confinement_check_link(const char *path, const char *real, struct hf_error *err)
{
    if (!is_active() || strcmp(path, real) == 0)
        return HF_OK;
    const char *end =
        current != NULL && current->fixed_end != NULL ? current->fixed_end(path) : NULL;
    if (end != NULL && strcmp(hf_text_or(current->fixed_end(real), ""), end) != 0)
        return hf_error_set(err, HF_INVALID,
                            "%.300s leads through a symbolic link, which the daemon does not "
                            "follow in this directory",
                            path);
    return is_in_rules(path, true) && !is_foreign(path) ? judge(path, real, true, err) : HF_OK;
}

enum hf_status hf_confinement_check_open(const char *path, int directory, const char *name,
                                         struct hf_error *err)
{
    char link[32];
    char real[HF_GC_FILES_PATH_MAX];

    if (!is_active())
        return HF_OK;
    snprintf(link, sizeof link, "/proc/self/fd/%d", directory);
    const ssize_t size = readlink(link, real, sizeof real / 2);
    if (size > 0)
        snprintf(real + size, sizeof real / 2, "%s%s", size > 1 ? "/" : "", name);
    else if (path[0] == '/')
        resolve(path, real); /* /proc is not mounted */
    else
        return HF_OK;
    return hf_confinement_check_link(path, real, err);
}

const struct hf_confinement *hf_confinement_set(const struct hf_confinement *confinement)
{
    const struct hf_confinement *previous = current;

    current = confinement;
    return previous;
}

const struct hf_confinement *hf_confinement_get(void)
{
    return current;
}
