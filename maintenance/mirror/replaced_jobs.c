#include "maintenance/mirror/replaced_jobs.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/text.h"

#include <string.h>

const char *hf_mirror_point_job(const struct hf_mirror_point *point)
{
    const json_t *names = json_object_get(point->record, "job");

    return hf_text_or(hf_json_text(names, "id"), hf_json_text(names, "writer"));
}

/* Such a restore point is the job's final one, or one of a successor. It replaces no confirmed one. */
static bool is_assumed(const struct hf_mirror_point *point)
{
    return json_object_get(json_object_get(point->record, "job"), "is_assumed") != NULL;
}

bool hf_mirror_is_last_of_replaced_job(const struct hf_mirror_series *series, size_t index)
{
    const struct hf_mirror_point *point = &series->points[index];
    const struct hf_mirror_point *newest = NULL;
    const char *job = hf_mirror_point_job(point);

    for (const struct hf_mirror_point *later = point + 1;
         later < series->points + series->point_count; later++) {
        if (later->state != HF_POINT_COMPLETE)
            continue;
        if (job[0] != '\0' && strcmp(hf_mirror_point_job(later), job) == 0 &&
            (is_assumed(point) || !is_assumed(later)))
            return false;
        newest = later;
    }
    return newest != NULL && !HF_MUTANT(mirror_forgets_replaced_job) &&
           (job[0] != '\0' ||
            strcmp(hf_json_text(json_object_get(newest->record, "job"), "follows"), point->name) ==
                0);
}
