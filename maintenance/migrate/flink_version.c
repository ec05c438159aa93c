#include "maintenance/migrate/flink_version.h"

#include "base/mutant.h"

#include <stdlib.h>
#include <string.h>

/* Since Flink 1.15, a znode that holds a valid pointer has the child "locks". */
static bool has_legacy_pointer(const struct hf_evidence *evidence)
{
    for (size_t i = 0; i < evidence->count_pointer; i++) {
        const struct hf_ev_pointer *row = &evidence->rows_pointer[i];
        if (row->marked || row->object >= evidence->count_object)
            continue;
        const struct hf_ev_object *object = &evidence->rows_object[row->object];
        if (object->layout == HF_EV_LAYOUT_1_14 ||
            (evidence->cluster.backend == HF_EV_ZOOKEEPER && object->children == 0 &&
             row->kind == HF_EV_JOB_GRAPH))
            return true;
    }
    return false;
}

/* The keys of job graphs decide. Without a job graph, the labels and parent znodes do. */
const char *hf_flink_version_of(const struct hf_evidence *evidence)
{
    bool is_1 = false;
    bool is_2 = false;

    if (has_legacy_pointer(evidence))
        return "1.14";
    for (size_t i = 0; i < evidence->count_pointer; i++) {
        const struct hf_ev_pointer *row = &evidence->rows_pointer[i];
        is_1 = is_1 || row->kind == HF_EV_JOB_GRAPH;
        is_2 = is_2 || row->kind == HF_EV_EXECUTION_PLAN || row->kind == HF_EV_POINTER_APPLICATION;
    }
    bool has_graph = is_1 || is_2;
    for (size_t i = 0; !has_graph && i < evidence->count_object; i++) {
        enum hf_ev_layout layout = evidence->rows_object[i].layout;
        is_1 = is_1 || layout == HF_EV_LAYOUT_1_15;
        is_2 = is_2 || layout == HF_EV_LAYOUT_2_0 || layout == HF_EV_LAYOUT_2_3;
    }
    return is_1 == is_2 ? "" : is_1 ? "1.x" : "2.x";
}

const char *hf_flink_version_major(const char *version)
{
    if (strncmp(version, "1.", 2) == 0)
        return "1";
    return strncmp(version, "2.", 2) == 0 || HF_MUTANT(migrate_unknown_is_2) ? "2" : "";
}

bool hf_flink_version_is_legacy(const char *version)
{
    return strncmp(version, "1.", 2) == 0 && version[2] >= '0' && version[2] <= '9' &&
           strtol(version + 2, NULL, 10) < 15;
}
