#include "maintenance/executor/purge_fallbacks.h"

#include "base/mutant.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/sweep/storage_dir.h"
#include "maintenance/executor/retirement_note.h"

#include <stdio.h>
#include <string.h>

enum hf_status hf_purge_check_fallbacks(struct hf_gc_purge *purge, const char *id, const char *path,
                                        char out[HF_ERROR_TEXT_MAX], struct hf_error *err)
{
    char storage[HF_GC_FILES_PATH_MAX] = "";
    char storage_dir[HF_GC_FILES_PATH_MAX];
    char records[201];
    struct hf_fallback_finding found;
    struct hf_fallbacks *fallbacks;
    struct hf_job_file file;

    out[0] = '\0';
    if (purge->get_fallbacks == NULL || !hf_storage_dir_job_file(path, &file) ||
        HF_MUTANT(purge_ignores_fallbacks))
        return HF_OK;
    enum hf_status status = purge->get_fallbacks(purge->fallbacks_arg, &fallbacks, err);
    if (status != HF_OK)
        return status;
    if (hf_uri_is_remote(purge->uri))
        hf_uri_storage(purge->uri, storage, sizeof storage);
    status = hf_gc_path(storage_dir, err, "%.*s%s%.*s", (int)hf_path_size(storage, 0), storage,
                        path[0] == '/' ? "" : "/", (int)file.above, path);
    if (status != HF_OK)
        return status;
    hf_fallbacks_find(fallbacks,
                      &(struct hf_fallback_query){storage_dir, file.cluster, file.job, 0}, &found);
    /* Other runs have removed only the files of jobs that had ended, and may have needed --sole for that directory. */
    const bool is_retirement = strstr(id, HF_RETIREMENT_SUFFIX) != NULL;
    if (found.store[0] != '\0')
        snprintf(
            out, HF_ERROR_TEXT_MAX,
            "the metadata store %s has its job. If that store is lost or out of use, run "
            "`holdfast gc run --ha-folder %s --holdfast --ended-store %s --ended-cluster %.60s`",
            found.store, hf_shell_word(found.uri, records, sizeof records) ? records : "DIR",
            found.store, file.cluster);
    else if (found.keeps && is_retirement && !purge->is_unclaimed)
        snprintf(
            out, HF_ERROR_TEXT_MAX,
            "another daemon may have recorded its job in %.360s. Make it readable here, or run "
            "`holdfast gc purge` with --unclaimed if no other daemon has the job",
            found.unread);
    else if (found.unread[0] != '\0' && purge->not_checked[0] == '\0')
        snprintf(purge->not_checked, sizeof purge->not_checked, HF_FALLBACK_UNREAD, found.unread);
    return HF_OK;
}
