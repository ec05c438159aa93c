#include "maintenance/roots/locations.h"

#include "backends/registry.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum {
    /* Storages report the time of one file with different precision. */
    SAME_TIME_MS = 1000,
};

/* ---------------------------------------------------------------------------- spelling */

static size_t path_offset(const char *uri)
{
    return (size_t)(hf_uri_parse(uri).path - uri);
}

/* Removes empty and "." segments, and each ".." with the segment before it. */
static void remove_dot_segments(char *path)
{
    char *end = path;

    for (const char *at = path; *at != '\0';) {
        at += strspn(at, "/");
        size_t size = strcspn(at, "/");
        if (size == 2 && strncmp(at, "..", 2) == 0) {
            while (end > path && *--end != '/')
                continue;
        } else if (size > 1 || (size == 1 && at[0] != '.')) {
            *end++ = '/';
            memmove(end, at, size);
            end += size;
        }
        at += size;
    }
    *end = '\0';
}

bool hf_location_spell(struct hf_bytes uri, char out[HF_GC_FILES_PATH_MAX])
{
    char text[HF_GC_FILES_PATH_MAX];

    if (!hf_bytes_text(uri, text, sizeof text) ||
        !hf_uri_canonical(text, out, HF_GC_FILES_PATH_MAX))
        return false;
    char *path = out + path_offset(out);
    if (path[0] != '/')
        return true;
    remove_dot_segments(path);
    if (out[0] == '\0')
        memcpy(out, "/", 2);
    return true;
}

const char *hf_location_name(const char *spelled)
{
    const char *path = spelled + path_offset(spelled);
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

void hf_location_parent(const char *spelled, char out[HF_GC_FILES_PATH_MAX])
{
    size_t size = (size_t)(hf_location_name(spelled) - spelled);

    if (size > 1 && spelled[size - 1] == '/')
        size--;
    memmove(out, spelled, size);
    out[size] = '\0';
}

bool hf_location_init(struct hf_location *location, const char *uri)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    char real[PATH_MAX];
    const char *path = hf_uri_local_path(uri);
    struct stat st;

    *location = (struct hf_location){0};
    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), spelled))
        return false;
    if (path != NULL && !HF_MUTANT(references_ignore_links) && realpath(path, real) != NULL &&
        stat(real, &st) == 0) {
        location->is_visible = true;
        location->device = st.st_dev;
        location->inode = st.st_ino;
    }
    location->spelled = hf_strdup(spelled);
    location->resolved = hf_strdup(location->is_visible ? real : spelled);
    if (location->spelled != NULL && location->resolved != NULL)
        return true;
    hf_location_release(location);
    return false;
}

void hf_location_release(struct hf_location *location)
{
    hf_free(location->spelled);
    hf_free(location->resolved);
    *location = (struct hf_location){0};
}

/* ---------------------------------------------------------------------------- containment */

/* The root of a storage has no name, and contains everything. */
static bool has_segment(const char *uri, const char *name)
{
    size_t size = strlen(name);

    if (size == 0)
        return true;
    for (const char *at = strstr(uri, name); at != NULL; at = strstr(at + 1, name)) {
        if (at > uri && at[-1] == '/' && (at[size] == '/' || at[size] == '\0'))
            return true;
    }
    return false;
}

size_t hf_location_ancestors(const char *spelled, uint64_t out[HF_LOCATION_ANCESTORS_MAX])
{
    char up[HF_GC_FILES_PATH_MAX];
    struct stat st;
    size_t count = 0;

    while (spelled[0] == '/' && count < HF_LOCATION_ANCESTORS_MAX &&
           hf_gc_path(up, NULL, "%s%.*s", spelled, 3 * (int)count, "/../../..") == HF_OK &&
           stat(up, &st) == 0)
        out[count++] = st.st_ino;
    return count;
}

static bool has_ancestor(const char *spelled, const struct hf_location *outer)
{
    uint64_t inodes[HF_LOCATION_ANCESTORS_MAX];

    for (size_t i = hf_location_ancestors(spelled, inodes); i-- > 0;) {
        if (inodes[i] == outer->inode)
            return true;
    }
    return false;
}

bool hf_location_may_be_in(const char *spelled, const struct hf_location *outer)
{
    return has_segment(spelled, hf_location_name(outer->spelled)) ||
           has_segment(spelled, hf_location_name(outer->resolved)) ||
           (outer->is_visible && has_ancestor(spelled, outer));
}

bool hf_location_may_contain(const char *spelled, const struct hf_location *inner)
{
    const char *name = hf_location_name(spelled);

    return has_segment(inner->spelled, name) || has_segment(inner->resolved, name);
}

/* ---------------------------------------------------------------------------- comparison */

/* Flink uses these names in every job, so they do not tell directories apart. */
static bool is_common_name(const char *name)
{
    static const char *const names[] = {"_metadata", "shared", "taskowned", "dstl", "blob", "db"};
    uint64_t id;

    for (size_t i = 0; i < HF_COUNT_OF(names); i++) {
        if (strcmp(name, names[i]) == 0)
            return true;
    }
    return hf_gc_chk_parse((struct hf_bytes){(const uint8_t *)name, strcspn(name, "/")}, &id);
}

/* A mount changes the beginning of a path. Whether both paths end alike, back to and including the
 * first segment that is not a common name. */
static bool end_alike(const char *one, const char *other)
{
    char a[HF_GC_FILES_PATH_MAX];
    char b[HF_GC_FILES_PATH_MAX];

    snprintf(a, sizeof a, "%s", one);
    snprintf(b, sizeof b, "%s", other);
    for (;;) {
        const char *name = hf_location_name(a);
        if (name[0] == '\0' || hf_location_name(b)[0] == '\0')
            return true;
        if (strcmp(name, hf_location_name(b)) != 0)
            return false;
        if (!is_common_name(name))
            return true;
        hf_location_parent(a, a);
        hf_location_parent(b, b);
    }
}

/* "files/<key>" in a copy or a mirror. Its files keep the names of their originals. */
static bool is_directory_of_copy(const char *path)
{
    enum { KEY_SIZE_MIN = 16 };
    const char *key = hf_location_name(path);

    return key - path >= 7 && strncmp(key - 7, "/files/", 7) == 0 && strlen(key) >= KEY_SIZE_MIN &&
           key[strspn(key, "0123456789abcdef-")] == '\0';
}

static enum hf_status witness_stat(struct hf_files_by_uri *storages,
                                   const struct hf_location *directory, const char *witness,
                                   struct hf_gc_entry *out)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;

    if (!directory->is_visible && !hf_uri_is_remote(directory->resolved))
        return HF_UNAVAILABLE;
    enum hf_status status = hf_gc_path(uri, &ignored, "%s/%s", directory->resolved, witness);
    if (status == HF_OK)
        status = hf_files_by_uri_find(storages, uri, &files, path, &ignored);
    return status == HF_OK ? files->ops->stat(files, path, out, &ignored) : status;
}

/* A file that is missing in `other` proves nothing: it may be looked for on the wrong server. */
static bool witness_differs(struct hf_files_by_uri *storages, const struct hf_location *here,
                            const struct hf_location *other, const char *witness)
{
    struct hf_gc_entry a;
    struct hf_gc_entry b;

    if (witness == NULL || witness_stat(storages, here, witness, &a) != HF_OK ||
        witness_stat(storages, other, witness, &b) != HF_OK || a.kind != HF_GC_FILE ||
        b.kind != HF_GC_FILE)
        return false;
    return a.size != b.size || (a.modified_ms != 0 && b.modified_ms != 0 &&
                                (a.modified_ms > b.modified_ms + SAME_TIME_MS ||
                                 b.modified_ms > a.modified_ms + SAME_TIME_MS));
}

/* The directory of a file in the trash can be gone. A directory that has the file is then another
 * one, such as that of a copy. */
static bool is_only_in_other(struct hf_files_by_uri *storages, const struct hf_location *here,
                             const struct hf_location *other, const char *witness)
{
    struct hf_gc_entry entry;
    struct stat st;

    return witness != NULL && !is_common_name(witness) && other->is_visible &&
           here->spelled[0] == '/' && stat(here->spelled, &st) != 0 && errno == ENOENT &&
           witness_stat(storages, other, witness, &entry) == HF_OK && entry.kind == HF_GC_FILE;
}

/* Within one remote storage a file has one path. A bucket has one name, but a file system may have
 * several, such as a name service and the hosts behind it. So may a container behind a host that
 * its backend does not know, such as a custom domain. */
static bool remotes_differ(const char *one, const char *other)
{
    const struct hf_uri a = hf_uri_parse(one);
    const struct hf_uri b = hf_uri_parse(other);
    const struct hf_backend *backend = hf_registry_find(one);
    char known[HF_URI_AUTHORITY_SIZE];

    if (strcmp(a.scheme, b.scheme) != 0)
        return false;
    if (strcmp(a.path, b.path) != 0)
        return true;
    return backend != NULL && backend->kind == HF_BACKEND_OBJECT_STORE &&
           (backend->canonical_authority == NULL ||
            (backend->canonical_authority(&a, known) && backend->canonical_authority(&b, known)));
}

enum hf_location_match hf_location_compare(struct hf_files_by_uri *storages,
                                           const struct hf_location *here,
                                           const struct hf_location *other, const char *witness)
{
    if (strcmp(here->resolved, other->resolved) == 0)
        return HF_LOCATION_SAME;
    if (here->is_visible && other->is_visible) {
        if (here->device == other->device)
            return here->inode == other->inode ? HF_LOCATION_SAME : HF_LOCATION_DIFFERENT;
        if (here->inode == other->inode && end_alike(here->resolved, other->resolved))
            return HF_LOCATION_PERHAPS; /* two mounts of one export */
    }
    if (HF_MUTANT(references_ignore_mounts) ||
        (hf_uri_is_remote(here->spelled) && hf_uri_is_remote(other->spelled) &&
         remotes_differ(here->spelled, other->spelled)))
        return HF_LOCATION_DIFFERENT;
    /* Except in a copy, a state file's random name is evidence, whatever the directories are called. */
    if ((witness == NULL || is_common_name(witness) || is_directory_of_copy(other->spelled)) &&
        !end_alike(here->spelled, other->spelled) && !end_alike(here->resolved, other->resolved))
        return HF_LOCATION_DIFFERENT;
    return witness_differs(storages, here, other, witness) ||
                   is_only_in_other(storages, here, other, witness)
               ? HF_LOCATION_DIFFERENT
               : HF_LOCATION_PERHAPS;
}

static bool has_matching_ancestor(const char *spelled, const struct hf_location *outer)
{
    char path[HF_GC_FILES_PATH_MAX];
    bool matches = false;

    snprintf(path, sizeof path, "%s", spelled);
    for (size_t size = SIZE_MAX; !matches && strlen(path) < size; hf_location_parent(path, path)) {
        struct hf_location ancestor;
        size = strlen(path);
        /* The root of a storage has no name to compare. */
        if (hf_location_name(path)[0] == '\0' || strchr(hf_uri_parse(path).path, '/') == NULL)
            break;
        matches = !hf_location_init(&ancestor, path) ||
                  hf_location_compare(NULL, &ancestor, outer, NULL) != HF_LOCATION_DIFFERENT;
        hf_location_release(&ancestor);
    }
    return matches;
}

bool hf_location_may_be_below(const char *uri, const struct hf_location *outer)
{
    struct hf_location inner;

    if (!hf_location_init(&inner, uri))
        return true;
    const bool is_below = hf_path_is_below(inner.resolved, outer->resolved) ||
                          ((hf_location_may_be_in(inner.spelled, outer) ||
                            hf_location_may_be_in(inner.resolved, outer)) &&
                           (has_matching_ancestor(inner.spelled, outer) ||
                            has_matching_ancestor(inner.resolved, outer)));
    hf_location_release(&inner);
    return is_below;
}

bool hf_location_link_target(const char *path, char out[HF_GC_FILES_PATH_MAX])
{
    char resolved[PATH_MAX];
    struct stat link;

    return lstat(path, &link) == 0 && S_ISLNK(link.st_mode) && realpath(path, resolved) != NULL &&
           hf_gc_path(out, NULL, "%s", resolved) == HF_OK;
}
