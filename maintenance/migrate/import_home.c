#include "maintenance/migrate/import_home.h"

#include "backends/common/json_buf.h"

#include <string.h>

/* Whether two lists with commas have a part in common. */
static bool have_common_part(const char *a, const char *b)
{
    for (; a[0] != '\0'; a += a[0] == ',') {
        size_t size = strcspn(a, ",");
        for (const char *at = b; at[0] != '\0'; at += at[0] == ',') {
            size_t other = strcspn(at, ",");
            if (other == size && memcmp(a, at, size) == 0)
                return true;
            at += other;
        }
        a += size;
    }
    return false;
}

bool hf_import_note_is_of(const json_t *note, const struct hf_import_home *home)
{
    const char *store = hf_json_text(note, "store");

    return strcmp(hf_json_text(note, "backend"), home->backend) == 0 &&
           strcmp(hf_json_text(note, "cluster"), home->cluster) == 0 &&
           (strcmp(home->backend, "holdfast") == 0 ? have_common_part(store, home->store)
                                                   : strcmp(store, home->store) == 0);
}
