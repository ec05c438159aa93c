#include "maintenance/mirror/teams.h"

#include "maintenance/mirror/series.h"
#include "maintenance/roots/locations.h"

#include <string.h>

#define SEE_LOG "the daemon's log event mirror.cause_hidden has the cause"

enum team { TEAM_UNKNOWN, TEAM_OWN, TEAM_OTHER };

/* The names of clusters on ZooKeeper have no namespace, but can contain slashes. */
static enum team team_of(const struct hf_mirror_teams *t, const struct hf_root *root)
{
    const char *slash = t->cluster != NULL ? strchr(t->cluster, '/') : NULL;

    if (slash == NULL)
        return TEAM_UNKNOWN;
    if (strcmp(root->source, "zookeeper") == 0)
        return strncmp(t->cluster, "default/", strlen("default/")) == 0 &&
                       strcmp(slash + 1, root->cluster) == 0
                   ? TEAM_OWN
                   : TEAM_UNKNOWN;
    if (strchr(root->cluster, '/') == NULL)
        return TEAM_UNKNOWN;
    if (strncmp(root->cluster, t->cluster, (size_t)(slash + 1 - t->cluster)) == 0)
        return TEAM_OWN;
    return strcmp(root->source, "holdfast") == 0 ? TEAM_OTHER : TEAM_UNKNOWN;
}

/* The name of a series identifies it under any mount and scheme. */
static bool note_links(struct hf_mirror_teams *t, const char *uri)
{
    for (const char *at = uri; (at = strstr(at, "/mirror-")) != NULL; at++) {
        const struct hf_bytes name = {(const uint8_t *)at + 1, strcspn(at + 1, "/")};
        if (hf_mirror_is_series_name(name) &&
            json_object_setn_new_nocheck(t->linked, at + 1, name.size, json_true()) != 0)
            return false;
    }
    return true;
}

/* Without memory, no root is excluded. */
static void note_origins(struct hf_mirror_teams *t, const struct hf_roots *roots)
{
    char spelled[HF_GC_FILES_PATH_MAX];

    hf_mirror_teams_release(t);
    t->borrowers = json_object();
    t->linked = json_object();
    for (size_t i = 0; i < roots->count; i++) {
        const struct hf_root *root = &roots->at[i];
        if (!note_links(t, root->uri) || !note_links(t, root->lender)) {
            hf_mirror_teams_release(t);
            return;
        }
        if (root->kind == HF_ROOT_BORROWER && root->uri[0] != '\0' &&
            hf_location_spell(HF_BYTES_OF_STRING(root->uri), spelled))
            json_object_set_new_nocheck(t->borrowers, spelled, json_true());
    }
}

static void hide(struct hf_mirror_teams *t, struct hf_error *err)
{
    t->hidden = *err;
    hf_error_set(err, t->hidden.status,
                 "the daemon cannot list the retained checkpoints of all clusters; " SEE_LOG);
}

static enum hf_status load(struct hf_mirror_teams *t, struct hf_roots *out, struct hf_error *err)
{
    struct hf_error why = {0};

    why.status = t->loader != NULL ? t->loader->load(t->loader->arg, out, &why) : HF_OK;
    if (t->hides_names && why.status != HF_OK)
        hide(t, &why);
    if (t->hides_names && out->incomplete.status != HF_OK)
        hide(t, &out->incomplete);
    return why.status == HF_OK ? HF_OK : hf_error_set(err, why.status, "%s", why.text);
}

static enum hf_status load_all(void *arg, struct hf_roots *out, struct hf_error *err)
{
    enum hf_status status = load(arg, out, err);

    note_origins(arg, out);
    return status;
}

static enum hf_status load_own(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct hf_mirror_teams *t = arg;
    struct hf_roots roots = {0};
    enum hf_status status = load(t, &roots, err);

    out->source_count = roots.source_count;
    out->objects = roots.objects;
    out->incomplete = roots.incomplete;
    for (size_t i = 0; i < roots.count; i++) {
        if (!t->hides_names || team_of(t, &roots.at[i]) != TEAM_OTHER)
            hf_roots_add(out, &roots.at[i]);
    }
    hf_roots_release(&roots);
    return status;
}

void hf_mirror_teams_init(struct hf_mirror_teams *t, const struct hf_roots_loader *loader,
                          bool hides_names)
{
    *t = (struct hf_mirror_teams){
        .all = {load_all, t}, .own = {load_own, t}, .loader = loader, .hides_names = hides_names};
}

void hf_mirror_teams_release(struct hf_mirror_teams *t)
{
    json_decref(t->borrowers);
    json_decref(t->linked);
    t->borrowers = t->linked = NULL;
}

bool hf_mirror_teams_exclude(const void *arg, const struct hf_root *root)
{
    const struct hf_mirror_teams *t = arg;
    char directory[HF_GC_FILES_PATH_MAX];
    uint64_t id;

    if (team_of(t, root) != TEAM_OTHER || json_object_get(t->linked, t->series) != NULL ||
        !hf_location_spell(HF_BYTES_OF_STRING(root->uri), directory))
        return false;
    if (hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(directory)), &id))
        hf_location_parent(directory, directory);
    return json_object_get(t->borrowers, directory) != NULL;
}

static void hide_cause(struct hf_mirror_teams *t, struct hf_error *err)
{
    t->hidden = *err;
    hf_error_set(err, HF_UNAVAILABLE,
                 "expired files are kept, because a job of another cluster may have been restored "
                 "from them and its checkpoints cannot be read; " SEE_LOG);
}

void hf_mirror_teams_explain_search(struct hf_mirror_teams *t, const struct hf_error *why,
                                    struct hf_error *out)
{
    hf_error_set(out, HF_UNAVAILABLE, "expired files are kept: %s", why->text);
    if (t->hides_names)
        hide_cause(t, out);
}

void hf_mirror_teams_explain(struct hf_mirror_teams *t, const struct hf_need *need,
                             struct hf_error *out)
{
    char why[HF_ERROR_TEXT_MAX];

    hf_error_set(out, HF_UNAVAILABLE, "%s", hf_need_text(need, why, sizeof why));
    if (t->hides_names && need->root != NULL && team_of(t, need->root) != TEAM_OWN)
        hide_cause(t, out);
}
