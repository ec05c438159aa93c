/* maintenance/migrate/import_home.h: the target or the source of an import, as its note and its listing
 * record it. */
#ifndef HF_MAINTENANCE_MIGRATE_IMPORT_HOME_H
#define HF_MAINTENANCE_MIGRATE_IMPORT_HOME_H

#include <jansson.h>
#include <stdbool.h>

struct hf_import_home {
    const char *backend; /* "holdfast", "kubernetes" or "zookeeper" */
    /* The API server, "zookeeper:HOSTS/ROOT", or the endpoints of holdfastd with commas. */
    char store[4096];
    /* "namespace/cluster-id"; on ZooKeeper the id alone. */
    char cluster[1024];
};

/* Whether a note is of an import to this cluster. One endpoint of holdfastd in common is enough. */
bool hf_import_note_is_of(const json_t *note, const struct hf_import_home *home);

#endif
