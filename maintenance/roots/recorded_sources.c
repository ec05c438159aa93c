#include "maintenance/roots/recorded_sources.h"

#include "base/hash.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "gc/paths.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/files_by_uri.h"

#include <stdio.h>
#include <string.h>

#define RECORDS "%.*s/.holdfast/sources"
#define NO_SOURCE "none"
/* A record cannot be replaced, so a second file has the identity for an empty one, or a second service. */
#define SUPPLEMENT ".identity"
/* For the same reason, each scope has its own file, which is named after a hash of its content. */
#define SCOPE "kubernetes.scope-"

enum { RECORD_SIZE_MAX = 16 * 1024, SCOPE_NAME_SIZE = sizeof SCOPE + 16, SCOPES_MAX = 64 };

enum presence { ABSENT, EMPTY, IDENTIFIED };

/* The files of one directory. */
struct records {
    char path[HF_GC_FILES_PATH_MAX];
    bool has_no_source;
    bool has_any;
    /* The record of each kind, and its supplement. */
    enum presence of[HF_SERVICE_KINDS][2];
    char scopes[SCOPES_MAX][SCOPE_NAME_SIZE];
    /* Can exceed SCOPES_MAX. */
    size_t scope_count;
};

static void name_of(enum hf_service_kind kind, int is_supplement, char out[32])
{
    snprintf(out, 32, "%s%s", hf_service_kind_name(kind), is_supplement ? SUPPLEMENT : "");
}

static enum hf_status on_record(void *arg, const struct hf_gc_entry *entry)
{
    struct records *records = arg;
    char name[32];

    if (strcmp(entry->path, NO_SOURCE) == 0)
        records->has_any = records->has_no_source = true;
    if (strncmp(entry->path, SCOPE, strlen(SCOPE)) == 0 &&
        strlen(entry->path) == SCOPE_NAME_SIZE - 1 && records->scope_count++ < SCOPES_MAX)
        memcpy(records->scopes[records->scope_count - 1], entry->path, SCOPE_NAME_SIZE);
    for (int i = 0; i < 2 * HF_SERVICE_KINDS; i++) {
        name_of((enum hf_service_kind)(i / 2), i % 2, name);
        if (strcmp(entry->path, name) != 0)
            continue;
        records->of[i / 2][i % 2] = entry->size > 0 ? IDENTIFIED : EMPTY;
        records->has_any = true;
    }
    return HF_OK;
}

static enum hf_status list_records(struct hf_gc_files *files, const char *directory, size_t size,
                                   struct records *out, struct hf_error *err)
{
    *out = (struct records){.has_any = false};
    enum hf_status status = hf_gc_path(out->path, err, RECORDS, (int)size, directory);
    if (status == HF_OK)
        status = files->ops->list(files, out->path, false, on_record, out, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status create(struct hf_gc_files *files, const struct records *records,
                             const char *name, const char *content, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path_in(path, err, records->path, name);
    if (status == HF_OK)
        status = files->ops->create(files, path, HF_BYTES_OF_STRING(content), err);
    return status == HF_EXISTS ? HF_OK : status;
}

static bool is_record_of(struct hf_gc_files *files, const struct records *records,
                         enum hf_service_kind kind, int is_supplement, const char *identity)
{
    hf_auto_buf struct hf_buf content = HF_BUF(RECORD_SIZE_MAX);
    char path[HF_GC_FILES_PATH_MAX];
    char name[32];
    struct hf_error ignored;

    name_of(kind, is_supplement, name);
    return hf_gc_path_in(path, &ignored, records->path, name) == HF_OK &&
           hf_files_read(files, path, &content, &ignored) == HF_OK &&
           hf_buf_append_u8(&content, 0) &&
           hf_service_is(kind, identity, (const char *)content.data);
}

/* Returns the identity that the record or its supplement must be created with, or NULL. */
static const char *lacks(struct hf_gc_files *files, const struct records *records,
                         const struct hf_services *services, enum hf_service_kind kind,
                         int is_supplement)
{
    const enum presence other = records->of[kind][!is_supplement];
    const char *identities[2] = {NULL, NULL};
    const size_t count = hf_services_separate(services, kind, identities);

    if (count == 0 || records->of[kind][is_supplement] != ABSENT)
        return NULL;
    if (other == ABSENT)
        return identities[is_supplement];
    if (count == 1)
        return is_supplement && other == EMPTY ? identities[0] : NULL;
    return identities[is_record_of(files, records, kind, !is_supplement, identities[0])];
}

/* Writes the name and the content of the scope's record. */
static bool lacks_scope(const struct records *records, const struct hf_services *services,
                        char name[SCOPE_NAME_SIZE], char text[HF_SCOPE_TEXT_SIZE])
{
    hf_kubernetes_scope_text(&services->kubernetes, text);
    const struct hf_hash hash = hf_hash_of(HF_BYTES_OF_STRING(text));
    memcpy(name, SCOPE, sizeof SCOPE);
    hf_hex_encode(hash.bytes, (SCOPE_NAME_SIZE - sizeof SCOPE) / 2, name + strlen(SCOPE));
    for (size_t i = 0; i < records->scope_count && i < SCOPES_MAX; i++) {
        if (strcmp(records->scopes[i], name) == 0)
            return false;
    }
    return text[0] != '\0';
}

bool hf_recorded_sources_lack(struct hf_gc_files *files, const char *directory,
                              const struct hf_services *services)
{
    struct hf_error ignored;
    struct records records;
    char name[SCOPE_NAME_SIZE];
    char text[HF_SCOPE_TEXT_SIZE];

    if (hf_services_are_none(services))
        return false;
    bool result = list_records(files, directory, strlen(directory), &records, &ignored) != HF_OK;
    for (int i = 0; !result && i < 2 * HF_SERVICE_KINDS; i++)
        result = lacks(files, &records, services, (enum hf_service_kind)(i / 2), i % 2) != NULL;
    return result || lacks_scope(&records, services, name, text);
}

enum hf_status hf_recorded_sources_add(struct hf_gc_files *files, const char *directory,
                                       const struct hf_services *services, struct hf_error *err)
{
    struct records records;
    char name[SCOPE_NAME_SIZE];
    char text[HF_SCOPE_TEXT_SIZE];

    enum hf_status status = list_records(files, directory, strlen(directory), &records, err);
    if (status == HF_OK && hf_services_are_none(services) && !records.has_no_source)
        status = create(files, &records, NO_SOURCE, "", err);
    for (int i = 0; status == HF_OK && i < 2 * HF_SERVICE_KINDS; i++) {
        const enum hf_service_kind kind = (enum hf_service_kind)(i / 2);
        const char *identity = lacks(files, &records, services, kind, i % 2);
        if (identity == NULL)
            continue;
        name_of(kind, i % 2, name);
        status = create(files, &records, name, identity, err);
    }
    if (status == HF_OK && lacks_scope(&records, services, name, text))
        status = create(files, &records, name, text, err);
    return status;
}

/* What precedes a path of the storage in its URI. */
static void storage_of(const char *uri, char out[HF_GC_FILES_PATH_MAX])
{
    if (hf_uri_storage(uri, out, HF_GC_FILES_PATH_MAX))
        out[strlen(out) - 1] = '\0';
    else
        out[0] = '\0';
}

static enum hf_status refuse(const char *uri, const char *path, enum hf_service_kind kind,
                             const char *identity, const struct hf_services *services,
                             struct hf_error *err)
{
    const char *name = hf_service_kind_name(kind);
    char storage[HF_GC_FILES_PATH_MAX];
    char recorded[80];
    char line[160];

    storage_of(uri, storage);
    if (kind == HF_SERVICE_YARN && hf_services_lack_yarn(services)) {
        snprintf(storage + strlen(storage), sizeof storage - strlen(storage), "%s", path);
        return hf_services_refuse_without_yarn(storage, err);
    }
    hf_service_show(identity, recorded, sizeof recorded);
    hf_services_missing_line(services, kind, identity, line, sizeof line);
    if (line[0] != '\0')
        return hf_error_set(err, HF_CONFLICT,
                            "an earlier run has read another HA service of the kind %s (%s). If it "
                            "is the same one, or a restore has replaced it, add the line \"%s\" to "
                            "%.100s%s. If no job here uses "
                            "it any more, delete that file. Otherwise, give the jobs of each "
                            "service their own directory",
                            name, recorded, line, storage, path);
    return hf_error_set(err, HF_CONFLICT,
                        "an earlier run has read the HA service %s%s%s, and this one does not. Add "
                        "--%s, or add it to the daemon's orphans.* settings. If no job here "
                        "uses it any more, delete %.100s%s",
                        name, recorded[0] != '\0' ? " at " : "", recorded, name, storage, path);
}

/* A record that may not be read shows only its kind. */
static enum hf_status check_record(struct hf_gc_files *files, const char *uri,
                                   const struct records *records, enum hf_service_kind kind,
                                   int is_supplement, const struct hf_services *services,
                                   struct hf_error *err)
{
    hf_auto_buf struct hf_buf content = HF_BUF(RECORD_SIZE_MAX);
    char path[HF_GC_FILES_PATH_MAX];
    char name[32];
    struct hf_error why = {0};

    name_of(kind, is_supplement, name);
    enum hf_status status = hf_gc_path_in(path, &why, records->path, name);
    if (status == HF_OK && records->of[kind][is_supplement] == IDENTIFIED)
        status = hf_files_read(files, path, &content, &why);
    if (status == HF_NOT_FOUND)
        return HF_OK;
    if (status != HF_OK && !hf_storage_is_denial(&why))
        return hf_error_set(err, status, "cannot read the record of an HA service: %s", why.text);
    hf_buf_append_u8(&content, 0);
    if (content.failed != HF_OK)
        return hf_error_set(err, content.failed, "%.300s: %s", path,
                            hf_status_text(content.failed));
    const char *identity = status == HF_OK ? (const char *)content.data : "";
    return hf_services_include(services, kind, identity) || HF_MUTANT(recorded_sources_are_ignored)
               ? HF_OK
               : refuse(uri, path, kind, identity, services, err);
}

/* A scope that cannot be read may be wider. */
static enum hf_status check_scopes(struct hf_gc_files *files, const char *uri,
                                   const struct records *records,
                                   const struct hf_kubernetes_scope *scope, bool *is_confirmed,
                                   struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char lacking[160] = "";

    if (!hf_kubernetes_scope_is_partial(scope, NULL))
        return HF_OK;
    for (size_t i = 0; lacking[0] == '\0' && i < records->scope_count; i++) {
        hf_auto_buf struct hf_buf content = HF_BUF(RECORD_SIZE_MAX);
        struct hf_error why = {0};
        enum hf_status status = i < SCOPES_MAX
                                    ? hf_gc_path_in(path, &why, records->path, records->scopes[i])
                                    : HF_TOO_LARGE;
        if (status == HF_OK)
            status = hf_files_read(files, path, &content, &why);
        if (status == HF_OK && hf_buf_append_u8(&content, 0)) {
            hf_kubernetes_scope_lacks(scope, (const char *)content.data, lacking, sizeof lacking);
            *is_confirmed |= hf_kubernetes_scope_has_workloads((const char *)content.data);
        } else if (status != HF_NOT_FOUND) {
            snprintf(lacking, sizeof lacking, "a scope whose record cannot be read");
        }
    }
    if (lacking[0] == '\0' || HF_MUTANT(recorded_sources_are_ignored))
        return HF_OK;
    storage_of(uri, path);
    return hf_error_set(err, HF_CONFLICT,
                        "on Kubernetes, an earlier run has read %s, and this one does not. Use "
                        "credentials that may list them, or widen the daemon's orphans.* settings. "
                        "If no job there uses this directory, delete %.100s%s/" SCOPE "*",
                        lacking, path, records->path);
}

enum hf_status hf_recorded_sources_check(struct hf_gc_files *files, const char *uri,
                                         const char *directory, bool includes_parents,
                                         const struct hf_services *services, struct hf_error *err)
{
    const size_t whole = strlen(directory);
    /* A record can only keep files, so it also counts outside a cluster's directories. */
    const struct hf_confinement *confinement = hf_confinement_set(NULL);
    const struct hf_kubernetes_scope *scope = &services->kubernetes;
    bool is_confirmed = !includes_parents || !scope->needs_confirmation ||
                        !hf_kubernetes_scope_is_partial(scope, NULL) ||
                        HF_MUTANT(other_namespaces_need_no_confirmation);
    enum hf_status status = HF_OK;

    for (size_t size = includes_parents ? 0 : whole; status == HF_OK && size <= whole; size++) {
        struct hf_error why = {0};
        struct records records;
        if (size < whole && directory[size] != '/')
            continue;
        const enum hf_status listed = list_records(files, directory, size, &records, &why);
        if (listed != HF_OK && !hf_storage_is_denial(&why) && size == whole)
            status = hf_error_set(err, listed, "%s", why.text);
        for (int i = 0; status == HF_OK && i < 2 * HF_SERVICE_KINDS; i++) {
            if (records.of[i / 2][i % 2] != ABSENT &&
                (i / 2 != HF_SERVICE_YARN || services->needs_yarn))
                status = check_record(files, uri, &records, (enum hf_service_kind)(i / 2), i % 2,
                                      services, err);
        }
        if (status == HF_OK)
            status = check_scopes(files, uri, &records, scope, &is_confirmed, err);
    }
    hf_confinement_set(confinement);
    if (status != HF_OK || is_confirmed)
        return status;
    return hf_error_set(err, HF_UNAVAILABLE,
                        "not checked: the credentials do not cover all resources outside the "
                        "namespace %.64s, and a stopped job there may need "
                        "a snapshot here. Use credentials for all namespaces. If no job of another "
                        "namespace uses this directory, "
                        "add --unrelated " HF_OTHER_NAMESPACES
                        "; `prune` and `gc run --folder` record that for later commands",
                        scope->namespaces);
}

size_t hf_recorded_root_size(struct hf_gc_files *files, const char *path)
{
    struct hf_error ignored;
    struct records records;

    for (size_t size = 0; size <= strlen(path); size++) {
        if ((path[size] == '/' || path[size] == '\0') &&
            list_records(files, path, size, &records, &ignored) == HF_OK && records.has_any)
            return size;
    }
    return SIZE_MAX;
}
