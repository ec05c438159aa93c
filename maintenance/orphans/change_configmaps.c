/* Changes ConfigMaps, in the steps that maintenance/orphans/change_set.h tells.
 *
 * Every call may be sent twice, when its first answer was lost. The second one is refused
 * then, since the object has changed: by the first. So after a refusal the ConfigMap is read
 * once more, and if it is as it was to become, the call has succeeded. */
#include "maintenance/orphans/change_set.h"

#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "base/memory.h"

#include <stdio.h>
#include <string.h>

/* One ConfigMap on its way. NULL in `now` or `next`: there is none, or there will be none. */
struct step {
    const json_t *map;
    json_t *now;
    json_t *next;
};

/* What names the ConfigMap: its metadata, or the entry itself. */
static const json_t *named_by(const json_t *map)
{
    const json_t *meta = json_object_get(map, "metadata");

    return meta != NULL ? meta : map;
}

/* The API path of a ConfigMap, or of its namespace's list, where it is created. */
static enum hf_status path_of(const json_t *map, bool of_list, char out[HF_KUBE_MAP_PATH_SIZE],
                              struct hf_error *err)
{
    const char *name = hf_json_text(named_by(map), "name");

    if (hf_kube_map_path(hf_json_text(named_by(map), "namespace"), of_list ? NULL : name, out))
        return HF_OK;
    return hf_error_set(err, HF_INVALID, "%.200s…: the name is too long", name);
}

enum hf_status hf_map_read(struct hf_kube_client *kube, const json_t *map, json_t **out_map,
                           struct hf_error *err)
{
    char path[HF_KUBE_MAP_PATH_SIZE];
    struct hf_kube_call call = {.method = "GET", .path = path};
    enum hf_status status = path_of(map, false, path, err);

    if (status == HF_OK)
        status = hf_kube_call(kube, &call, err);
    *out_map = call.answer;
    return status;
}

json_t *hf_map_essence(const json_t *map)
{
    const json_t *meta = json_object_get(map, "metadata");

    return json_pack("{s:s, s:s, s:{s:O*, s:O*, s:O*, s:O*, s:O*, s:O*}, s:O*, s:O*, s:O*}",
                     "apiVersion", "v1", "kind", "ConfigMap", "metadata", "name",
                     json_object_get(meta, "name"), "namespace", json_object_get(meta, "namespace"),
                     "labels", json_object_get(meta, "labels"), "annotations",
                     json_object_get(meta, "annotations"), "finalizers",
                     json_object_get(meta, "finalizers"), "ownerReferences",
                     json_object_get(meta, "ownerReferences"), "data", json_object_get(map, "data"),
                     "binaryData", json_object_get(map, "binaryData"), "immutable",
                     json_object_get(map, "immutable"));
}

bool hf_map_is(const json_t *map, const json_t *entry)
{
    const json_t *meta = json_object_get(map, "metadata");

    return strcmp(hf_json_text(meta, "uid"), hf_json_text(entry, "uid")) == 0 &&
           strcmp(hf_json_text(meta, "resourceVersion"), hf_json_text(entry, "resource_version")) ==
               0;
}

/* ---------------------------------------------------------------------------- one write */

/* Of a delete that has a body, the API server reads all options there, and none in the
 * query: dryRun has to be in it. It stands in the format, so that without memory there is no body:
 * a member that can be left out would turn the try into a deletion. */
static json_t *delete_options(const json_t *now, bool dry)
{
    const json_t *meta = json_object_get(now, "metadata");

    return json_pack(dry ? "{s:s, s:s, s:{s:s, s:s}, s:[s]}" : "{s:s, s:s, s:{s:s, s:s}}", "kind",
                     "DeleteOptions", "apiVersion", "v1", "preconditions", "uid",
                     hf_json_text(meta, "uid"), "resourceVersion",
                     hf_json_text(meta, "resourceVersion"), "dryRun", "All");
}

/* The body of the call that makes `next` out of `now`. An update sends the ConfigMap as it
 * was looked at, with its resourceVersion, and other data. The caller's; NULL: no memory. */
static json_t *body_of(json_t *now, const json_t *next, bool dry)
{
    if (next == NULL)
        return delete_options(now, dry);
    if (now == NULL)
        return hf_map_essence(next);
    json_t *body = json_copy(now);
    json_t *data = json_object_get(next, "data");
    if (data == NULL)
        json_object_del(body, "data");
    else if (json_object_set(body, "data", data) != 0) {
        json_decref(body);
        return NULL;
    }
    return body;
}

/* Whether the refused call was carried out before, see the top of this file. *out_after: the
 * ConfigMap as it is. */
static bool was_done(struct hf_kube_client *kube, const json_t *map, const json_t *next,
                     const json_t *body, json_t **out_after)
{
    enum hf_status status = hf_map_read(kube, map, out_after, NULL);

    if (next == NULL || status != HF_OK)
        return next == NULL && status == HF_NOT_FOUND;
    json_auto_t *wanted = hf_map_essence(body);
    json_auto_t *there = hf_map_essence(*out_after);
    bool same = wanted != NULL && json_equal(wanted, there);
    return same;
}

/* Makes `next` out of `now`. dry: only whether the API server would do it. *out_after: the
 * ConfigMap as it is then, the caller's; NULL: there is none. */
static enum hf_status map_write(struct hf_kube_client *kube, const struct step *step, bool dry,
                                json_t **out_after, struct hf_error *err)
{
    char path[HF_KUBE_MAP_PATH_SIZE];
    char full[HF_KUBE_MAP_PATH_SIZE + 16];
    json_auto_t *body = body_of(step->now, step->next, dry);
    enum hf_status status =
        body != NULL ? path_of(step->map, step->now == NULL, path, err)
                     : hf_error_set(err, HF_NO_MEMORY, "out of memory while building a request");

    *out_after = NULL;
    if (status == HF_OK) {
        snprintf(full, sizeof full, "%s%s", path, dry ? "?dryRun=All" : "");
        struct hf_kube_call call = {.method = step->next == NULL  ? "DELETE"
                                              : step->now == NULL ? "POST"
                                                                  : "PUT",
                                    .path = full,
                                    .body = body,
                                    .may_repeat = true};
        status = hf_kube_call(kube, &call, err);
        if (status == HF_OK && step->next != NULL)
            *out_after = call.answer;
        else
            json_decref(call.answer);
    }
    /* To create one is refused with HF_NOT_FOUND if its namespace is gone. */
    if (status == HF_EXISTS || status == HF_CONFLICT ||
        (status == HF_NOT_FOUND && step->now != NULL))
        status = !dry && was_done(kube, step->map, step->next, body, out_after)
                     ? HF_OK
                     : hf_error_wrap(err, HF_CONFLICT, "ConfigMap %s has changed since it was read",
                                     hf_json_text(named_by(step->map), "name"));
    return status;
}

/* ---------------------------------------------------------------------------- the steps */

static enum hf_status tell(const struct hf_change_set *set, const struct step *step,
                           struct hf_error *err)
{
    return hf_archive_audit(set->archive, set->store,
                            step->next == NULL  ? "removed ConfigMap"
                            : step->now == NULL ? "restored ConfigMap"
                                                : "changed ConfigMap",
                            hf_json_text(named_by(step->map), "name"), err);
}

/* Puts back the first `count` ConfigMaps, whose `next` is how they are since. HF_CONFLICT:
 * everything is as it was. */
static enum hf_status roll_back(struct hf_change_set *set, struct hf_kube_client *kube,
                                const struct step *steps, size_t count, struct hf_error *err)
{
    struct hf_error why = {0};

    while (count-- > 0) {
        const struct step back = {steps[count].map, steps[count].next, steps[count].now};
        json_auto_t *after = NULL;
        if (back.now == back.next)
            continue;
        enum hf_status status = map_write(kube, &back, false, &after, &why);
        if (status == HF_OK)
            status = tell(set, &back, &why);
        if (status != HF_OK)
            return hf_error_wrap(err, HF_UNKNOWN,
                                 "the changes made so far cannot be rolled back (%.200s)",
                                 why.text);
    }
    set->changed = 0;
    return HF_CONFLICT;
}

/* Before the last one that is written. */
static enum hf_status mark_last(const struct hf_change_set *set, const struct step *steps,
                                size_t count, struct hf_error *err)
{
    for (size_t i = 1; i < count; i++) {
        if (steps[i].next != steps[i].now)
            return HF_OK;
    }
    return set->last_mark != NULL ? hf_archive_mark(set->archive, set->last_mark, err) : HF_OK;
}

/* Writes one after the other. dry: only tries it. */
static enum hf_status write_all(struct hf_change_set *set, struct hf_kube_client *kube,
                                struct step *steps, size_t count, bool dry, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < count; i++) {
        json_auto_t *after = NULL;
        if (steps[i].next == steps[i].now)
            continue;
        if (!dry)
            status = mark_last(set, steps + i, count - i, err);
        if (status == HF_OK)
            status = map_write(kube, &steps[i], dry, &after, err);
        if (status == HF_CONFLICT && set->whole && !dry)
            status = roll_back(set, kube, steps, i, err);
        if (status == HF_OK && !dry) {
            set->changed++;
            status = tell(set, &steps[i], err);
            json_decref(steps[i].next);
            steps[i].next = json_incref(after);
        }
    }
    return status;
}

/* Reads one ConfigMap, and asks what it is to become. */
static enum hf_status look(struct hf_change_set *set, struct hf_kube_client *kube,
                           struct step *step, hf_next_map next, void *arg, struct hf_error *err)
{
    enum hf_status status = hf_map_read(kube, step->map, &step->now, err);

    if (status == HF_OK || (status == HF_NOT_FOUND && !set->may_be_gone))
        status = next(arg, step->map, step->now, &step->next, err);
    *(step->next == step->now ? &set->same : &set->changed) += 1;
    return status == HF_NOT_FOUND && set->may_be_gone ? HF_OK : status;
}

enum hf_status hf_change_maps(struct hf_change_set *set, struct hf_kube_client *kube,
                              const json_t *maps, bool backwards, hf_next_map next, void *arg,
                              struct hf_error *err)
{
    size_t count = json_array_size(maps);
    struct step *steps = hf_calloc(count + 1, sizeof *steps);
    enum hf_status status =
        steps != NULL
            ? HF_OK
            : hf_error_set(err, HF_NO_MEMORY, "out of memory while preparing %zu changes", count);

    for (size_t i = 0; status == HF_OK && i < count; i++) {
        steps[i].map = json_array_get(maps, backwards ? count - 1 - i : i);
        status = look(set, kube, &steps[i], next, arg, err);
    }
    if (!set->look_only)
        set->changed = 0; /* until it is written */
    if (status == HF_OK && !set->look_only && set->whole)
        status = write_all(set, kube, steps, count, true, err);
    if (status == HF_OK && !set->look_only)
        status = write_all(set, kube, steps, count, false, err);
    for (size_t i = 0; steps != NULL && i < count; i++) {
        json_decref(steps[i].now);
        json_decref(steps[i].next);
    }
    hf_free(steps);
    return status;
}
