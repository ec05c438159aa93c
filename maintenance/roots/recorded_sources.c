#include "maintenance/roots/recorded_sources.h"

#include "base/mutant.h"
#include "base/uri.h"
#include "gc/paths.h"
#include "maintenance/storage/denial.h"

#include <string.h>

#define RECORDS "%.*s/.holdfast/sources"

static const struct {
    unsigned service;
    const char *name;
} sources[] = {{0, "none"},
               {HF_SERVICE_HOLDFAST, "holdfast"},
               {HF_SERVICE_KUBERNETES, "kubernetes"},
               {HF_SERVICE_ZOOKEEPER, "zookeeper"}};

static enum hf_status on_record(void *arg, const struct hf_gc_entry *entry)
{
    for (size_t i = 0; i < HF_COUNT_OF(sources); i++) {
        if (strcmp(entry->path, sources[i].name) == 0)
            *(unsigned *)arg |= 1u << i;
    }
    return HF_OK;
}

/* *out has a bit for each recorded index of `sources`. */
static enum hf_status read_records(struct hf_gc_files *files, const char *directory, size_t size,
                                   unsigned *out, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];

    *out = 0;
    enum hf_status status = hf_gc_path(path, err, RECORDS, (int)size, directory);
    if (status == HF_OK)
        status = files->ops->list(files, path, false, on_record, out, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_recorded_sources_add(struct hf_gc_files *files, const char *directory,
                                       unsigned services, struct hf_error *err)
{
    const size_t size = strlen(directory);
    char path[HF_GC_FILES_PATH_MAX];
    unsigned recorded;

    enum hf_status status = read_records(files, directory, size, &recorded, err);
    for (size_t i = 0; status == HF_OK && i < HF_COUNT_OF(sources); i++) {
        if ((recorded & 1u << i) != 0 ||
            (i == 0 ? services != 0 : (services & sources[i].service) == 0))
            continue;
        status = hf_gc_path(path, err, RECORDS "/%s", (int)size, directory, sources[i].name);
        if (status == HF_OK)
            status = files->ops->create(files, path, HF_BYTES_OF_STRING(""), err);
        status = status == HF_EXISTS ? HF_OK : status;
    }
    return status;
}

static enum hf_status refuse(const char *uri, const char *directory, size_t size, const char *name,
                             struct hf_error *err)
{
    char storage[HF_GC_FILES_PATH_MAX];

    if (hf_uri_storage(uri, storage, sizeof storage))
        storage[strlen(storage) - 1] = '\0';
    else
        storage[0] = '\0';
    return hf_error_set(err, HF_CONFLICT,
                        "an earlier run has read the HA service %s, and this one does not. Add "
                        "--%s, or list it in retention.ha-services for the daemon. If no job here "
                        "uses it any more, delete %.100s" RECORDS "/%s",
                        name, name, storage, (int)size, directory, name);
}

enum hf_status hf_recorded_sources_check(struct hf_gc_files *files, const char *uri,
                                         const char *directory, bool includes_parents,
                                         unsigned services, struct hf_error *err)
{
    const size_t whole = strlen(directory);

    for (size_t size = includes_parents ? 0 : whole; size <= whole; size++) {
        struct hf_error why = {0};
        unsigned recorded;
        if (size < whole && directory[size] != '/')
            continue;
        enum hf_status status = read_records(files, directory, size, &recorded, &why);
        if (status != HF_OK && !hf_storage_is_denial(&why) && size == whole)
            return hf_error_set(err, status, "%s", why.text);
        for (size_t i = 1; i < HF_COUNT_OF(sources); i++) {
            if ((recorded & 1u << i) != 0 && (services & sources[i].service) == 0 &&
                !HF_MUTANT(recorded_sources_are_ignored))
                return refuse(uri, directory, size, sources[i].name, err);
        }
    }
    return HF_OK;
}

size_t hf_recorded_root_size(struct hf_gc_files *files, const char *path)
{
    struct hf_error ignored;
    unsigned recorded;

    for (size_t size = 0; size <= strlen(path); size++) {
        if ((path[size] == '/' || path[size] == '\0') &&
            read_records(files, path, size, &recorded, &ignored) == HF_OK && recorded != 0)
            return size;
    }
    return SIZE_MAX;
}
