/* Decides which of the directories that a search may not read keep shared files. Jobs are to be expected below a storage
 * root that the user has named. Any other denial is skipped, because a team's credentials rarely cover a whole storage. */
#include "maintenance/roots/stored_parts.h"

#include "base/mutant.h"

#include <string.h>

/* As in the kernel. Cycles of links end here too. */
enum { LINKS_MAX = 40 };

bool hf_stored_denials_note(struct hf_stored_roots *stored, const char *uri, const char *cause)
{
    return json_object_set_new_nocheck(stored->denied, uri, json_string_nocheck(cause)) == 0;
}

bool hf_stored_denials_note_link(struct hf_stored_roots *stored, const char *link,
                                 const char *target)
{
    return json_object_set_new_nocheck(stored->followed, link, json_string_nocheck(target)) == 0;
}

static bool is_in_any(json_t *directories, const char *uri)
{
    const char *directory;
    json_t *value;

    json_object_foreach(directories, directory, value)
    {
        if (strcmp(uri, directory) == 0 || hf_path_is_below(uri, directory))
            return true;
    }
    return false;
}

/* The named roots, and the targets of the links in them, as keys. NULL: no memory. */
static json_t *named_directories(const struct hf_stored_roots *stored)
{
    json_auto_t *named = json_object();
    bool ok = named != NULL;
    const char *key;
    json_t *value;

    json_object_foreach(stored->known, key, value)
    {
        struct hf_location root;
        if (!ok || !json_is_true(value))
            continue;
        ok = hf_location_init(&root, key) &&
             json_object_set_nocheck(named, root.resolved, value) == 0;
        hf_location_release(&root);
    }
    for (size_t round = 0, count = 0; ok && round < LINKS_MAX && count != json_object_size(named);
         round++) {
        count = json_object_size(named);
        json_object_foreach(stored->followed, key, value)
        {
            if (ok && is_in_any(named, key) && !is_in_any(named, json_string_value(value)))
                ok = json_object_set_nocheck(named, json_string_value(value), value) == 0;
        }
    }
    return ok ? json_incref(named) : NULL;
}

void hf_stored_denials_settle(struct hf_stored_roots *stored)
{
    const char *uri;
    json_t *cause;
    void *next;

    if (json_object_size(stored->denied) == 0 || HF_MUTANT(named_roots_may_be_closed))
        return;
    json_auto_t *named = named_directories(stored);
    json_object_foreach_safe(stored->denied, next, uri, cause)
    {
        const char *name = hf_location_name(uri);
        struct hf_error why;
        if (name[0] == '.' || strcmp(name, "lost+found") == 0 ||
            hf_services_is_unrelated_directory(&stored->services, uri) ||
            (named != NULL && !is_in_any(named, uri)))
            continue;
        hf_error_set(&why, HF_UNAVAILABLE,
                     "%.200s (name a narrower storage root, or if no job there uses these files, "
                     "run the CLI with --unrelated %.200s)",
                     json_string_value(cause), uri);
        hf_stored_note_unread(stored, uri, &why);
        json_object_del(stored->denied, uri);
    }
}
