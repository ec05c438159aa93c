/* cli/ha/import_notes.h: the notes of imports below --state-dir, by which `holdfast undo ID` takes one
 * back, and by which an undo knows what other imports need. */
#ifndef HF_CLI_HA_IMPORT_NOTES_H
#define HF_CLI_HA_IMPORT_NOTES_H

#include "cli/ha/ha_migration.h"

/* Goes through the archives below --state-dir of one kind: "archives" are those of clean-ups and
 * repairs, "imports" the notes. The folder is for closedir, and NULL if there is none. The next
 * manifest is the caller's, and NULL if there are no more. */
DIR *hf_archives_open(const struct hf_gc_store *store, const char *kind);
json_t *hf_archives_next(const struct hf_gc_store *store, const char *kind, DIR *dir,
                         char path[HF_GC_FILES_PATH_MAX], bool *out_undone);

/* Where an import writes to, as its note has it. */
struct hf_import_home {
    const char *backend; /* of hf_ha_kinds */
    /* The API server, "zookeeper:HOSTS/ROOT", or the endpoints of holdfastd with commas. */
    char store[4096];
    /* "namespace/cluster-id"; on ZooKeeper the id alone. */
    char cluster[1024];
};
void hf_import_home_of(const struct hf_cli *cli, const struct hf_ha_place *place,
                       const struct hf_import *m, struct hf_import_home *out);
/* Whether a note is of an import to this cluster. One endpoint of holdfastd in common is enough. */
bool hf_import_note_is_of(const json_t *note, const struct hf_import_home *home);

/* Reads the files that matter to an undo from all notes. An import to another cluster needs the
 * files that it has written or found there, and the folders of the jobs whose checkpoints it names.
 * Release it in any case. */
void hf_import_files_find(const struct hf_gc_store *store, const struct hf_import_home *home,
                          struct hf_import_files *out);
void hf_import_files_release(struct hf_import_files *files);
/* `needed` alone, for a clean-up of the cluster that this manifest is of (maintenance/orphans/cleanup.h). */
json_t *hf_import_files_needed(const struct hf_gc_store *store, const json_t *manifest);
/* After an undo: tells the notes of this cluster that its objects are gone, so that each can
 * still remove files of its own. Those of imports from `archive` are undone with it. */
HF_MUST_USE enum hf_status hf_import_notes_undone(const struct hf_gc_store *store,
                                                  const struct hf_import_home *home,
                                                  const char *archive, struct hf_error *err);

#endif
