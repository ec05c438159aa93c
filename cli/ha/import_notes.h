/* cli/ha/import_notes.h: the notes of imports below --state-dir, by which `holdfast undo ID` takes one
 * back, and by which an undo knows what other imports need. */
#ifndef HF_CLI_HA_IMPORT_NOTES_H
#define HF_CLI_HA_IMPORT_NOTES_H

#include "cli/ha/ha_migration.h"
#include "maintenance/migrate/import_home.h"

/* Goes through the archives below --state-dir of one kind: "archives" are those of clean-ups and
 * repairs, "imports" the notes. The folder is for closedir, and NULL if there is none. The next
 * manifest is the caller's, and NULL if there are no more. */
DIR *hf_archives_open(const struct hf_gc_store *store, const char *kind);
json_t *hf_archives_next(const struct hf_gc_store *store, const char *kind, DIR *dir,
                         char path[HF_GC_FILES_PATH_MAX], bool *out_undone);
/* HF_UNAVAILABLE: that walk misses an archive, because the directory or a manifest cannot be opened. */
HF_MUST_USE enum hf_status hf_archives_check(const struct hf_gc_store *store, const char *kind,
                                             struct hf_error *err);

void hf_import_home_of(const struct hf_cli *cli, const struct hf_ha_place *place,
                       struct hf_import_home *out);

/* Marks are empty files in a note:
 *
 *   moving     --move has begun to delete the source
 *   moved      it has finished
 *   returned   an undo has restored the source
 *   undone     the undo has finished
 *   reverted   and it has left no file for another import
 *   unnoted    but it must be repeated, because it could leave no borrower note for the source */
bool hf_import_note_has(const char *note, const char *mark);
HF_MUST_USE enum hf_status hf_import_note_mark(const char *note, const char *mark,
                                               struct hf_error *err);
HF_MUST_USE enum hf_status hf_import_note_unmark(const char *note, const char *mark,
                                                 struct hf_error *err);

/* Whether the archive at `path` has the source of a move that was not undone, so that only the undo of
 * that import may restore it. Then writes the path of the import's note. */
bool hf_import_note_of_source(const char *path, const json_t *manifest,
                              char out[HF_GC_FILES_PATH_MAX]);
/* The ID of the import whose move has made an archive, or NULL. Borrowed from the manifest. */
const char *hf_import_id_of_source(const json_t *manifest);

/* Finds a note that a repeated command can continue: an import to `home` whose undo has not begun,
 * whose move has not finished, and that `matches` accepts. Returns its manifest, or NULL. */
typedef bool (*hf_import_note_matches)(const char *path, const json_t *note, const void *arg);
json_t *hf_import_note_find(const struct hf_gc_store *store, const struct hf_import_home *home,
                            hf_import_note_matches matches, const void *arg,
                            char out[HF_GC_FILES_PATH_MAX]);

/* Reads the files that matter to an undo from all notes. An import to another cluster needs the
 * files that it has written or found there, and the folders of the jobs whose checkpoints it names.
 * HF_UNAVAILABLE: a note cannot be opened. Release `out` in any case. */
HF_MUST_USE enum hf_status hf_import_files_find(const struct hf_gc_store *store,
                                                const struct hf_import_home *home,
                                                struct hf_import_files *out, struct hf_error *err);
void hf_import_files_release(struct hf_import_files *files);
/* `needed` alone, for a clean-up of the cluster that this manifest is of (maintenance/orphans/cleanup.h). */
json_t *hf_import_files_needed(const struct hf_gc_store *store, const json_t *manifest,
                               struct hf_error *err);
/* After an undo: marks the other notes of imports from `archive` to `home` as undone too, except
 * those that still have a source to restore. */
HF_MUST_USE enum hf_status hf_import_notes_undone(const struct hf_gc_store *store,
                                                  const struct hf_import_home *home,
                                                  const char *archive, bool is_reverted,
                                                  struct hf_error *err);

#endif
