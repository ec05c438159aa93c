/* maintenance/mirror/teams.h: the roots of all teams, as the mirror of one team's job uses them. A
 * team is a namespace.
 *
 * A checkpoint that cannot be read may reference any file, and so stops every cleanup. It is ignored
 * if it belongs to a job of another team whose origin the daemon has recorded (HF_ROOT_BORROWER), and
 * no root or recorded origin leads into the series. Being on the plugin is not enough: a restore in
 * LEGACY mode leaves neither a record nor a trace in the mirror. */
#ifndef HF_MAINTENANCE_MIRROR_TEAMS_H
#define HF_MAINTENANCE_MIRROR_TEAMS_H

#include "maintenance/roots/references.h"

/* It must stay where it is. */
struct hf_mirror_teams {
    /* All roots, for the cleanup; and those that may be of the job's team, for wrong paths. */
    struct hf_roots_loader all;
    struct hf_roots_loader own;
    /* Of the job at hand; borrowed. The cluster may be NULL. */
    const char *cluster;
    const char *series;
    /* The last cause that a message has omitted. The caller clears it. */
    struct hf_error hidden;

    /* Private. */
    const struct hf_roots_loader *loader;
    bool hides_names;
    /* Of the last load: the directories of the borrowers, and the series that roots lead into. */
    json_t *borrowers;
    json_t *linked;
};

/* `loader` is borrowed, and may be NULL. See hf_mirror_options for `hides_names`. */
void hf_mirror_teams_init(struct hf_mirror_teams *teams, const struct hf_roots_loader *loader,
                          bool hides_names);
void hf_mirror_teams_release(struct hf_mirror_teams *teams);

/* For hf_references_options.is_excluded, with the teams as `arg`. */
bool hf_mirror_teams_exclude(const void *arg, const struct hf_root *root);

/* Writes why a file with HF_NEED_UNKNOWN is kept, as the job's team may see it. */
void hf_mirror_teams_explain(struct hf_mirror_teams *teams, const struct hf_need *need,
                             struct hf_error *out);
/* The same if the search of the source's storage has failed, or has found a job that is starting. */
void hf_mirror_teams_explain_search(struct hf_mirror_teams *teams, const struct hf_error *why,
                                    struct hf_error *out);

#endif
