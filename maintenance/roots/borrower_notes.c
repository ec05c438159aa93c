#include "maintenance/roots/borrower_notes.h"

#include "maintenance/storage/files_by_uri.h"
#include "maintenance/storage/files_folder.h"

#include <string.h>

enum hf_status hf_borrower_note_add(const char *checkpoint_directory, const char *borrower,
                                    struct hf_error *err)
{
    struct hf_gc_files *files = hf_files_folder();
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];

    hf_digest_of(HF_BYTES_OF_STRING(borrower), digest);
    enum hf_status status =
        hf_gc_path(path, err, "%s/.holdfast/borrowers/%.32s", checkpoint_directory, digest);
    if (status == HF_OK)
        status = files->ops->create(files, path, HF_BYTES_OF_STRING(borrower), err);
    return status == HF_EXISTS ? HF_OK : status;
}

struct listing {
    char directory[HF_GC_FILES_PATH_MAX];
    hf_registration_visit visit;
    void *arg;
};

static enum hf_status on_note(void *arg, const struct hf_gc_entry *entry)
{
    const struct listing *l = arg;
    hf_auto_buf struct hf_buf text = HF_BUF(HF_GC_FILES_PATH_MAX);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    if (entry->kind == HF_GC_FILE &&
        hf_gc_path_in(path, NULL, l->directory, entry->path) == HF_OK &&
        hf_files_read(hf_files_folder(), path, &text, &ignored) == HF_OK &&
        hf_bytes_text(hf_buf_bytes(&text), path, sizeof path) && path[0] == '/')
        l->visit(l->arg, path, false);
    return HF_OK;
}

void hf_borrower_notes_each(const char *checkpoint_directory, hf_registration_visit visit,
                            void *arg)
{
    struct hf_gc_files *files = hf_files_folder();
    struct listing l = {.visit = visit, .arg = arg};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    if (hf_files_folder_path(checkpoint_directory, path) != NULL &&
        hf_gc_path_in(l.directory, NULL, path, ".holdfast/borrowers") == HF_OK)
        (void)!files->ops->list(files, l.directory, false, on_note, &l, &ignored);
}
