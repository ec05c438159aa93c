/* The rules for taking and retaining checkpoints. */
#include "cli/doctor/flink_rules.h"

#include "base/config_usage.h"

#include <stdlib.h>

/* A risk only: the job's own code may enable checkpoints. */
static void check_interval(const struct rules *r)
{
    const char *text = setting_get(r, NAMES("execution.checkpointing.interval"));
    uint64_t ms;

    if (text == NULL && is_operator_session(r))
        hf_doctor_not_asked(r->d, r->id, "not checked: each FlinkSessionJob can set its own");
    else if (text == NULL)
        hf_doctor_warn(r->d, r->id, "execution.checkpointing.interval: 1 min",
                       "not set: unless its code enables checkpointing, a job takes no checkpoints "
                       "and restarts without state%s",
                       unless_default(r, text));
    else if (!hf_flink_duration(text, &ms) || ms == 0)
        hf_doctor_fail(r->d, r->id, "execution.checkpointing.interval: 1 min",
                       "'%.100s' is not a positive duration", text);
    else
        hf_doctor_ok(r->d, r->id, "%.100s", text);
}

/* With one retained checkpoint there is no other to go back to when a file of
 * it is damaged. */
static void check_retained(const struct rules *r)
{
    const char *text =
        renamed_get(r, "execution.checkpointing.num-retained", "state.checkpoints.num-retained");
    char *end = NULL;
    long count = text != NULL ? strtol(text, &end, 10) : 1;

    if (text != NULL && (end == text || *end != '\0'))
        hf_doctor_fail(r->d, r->id, "state.checkpoints.num-retained: 3", "'%.40s' is not a number",
                       text);
    else if (count <= 1)
        hf_doctor_warn(
            r->d, r->id,
            r->conf->form == HF_FLINK_FLAT || is_before(r, 120)
                ? "state.checkpoints.num-retained: 3"
                : "execution.checkpointing.num-retained: 3",
            "%s: if the only retained checkpoint is unreadable, the job cannot recover%s",
            text != NULL ? text : "1 (the default)", unless_default(r, text));
    else
        hf_doctor_ok(r->d, r->id, "%ld", count);
}

/* Whether the daemon is certainly not configured to read the cluster's HA metadata. */
static bool is_unseen_by_daemon(const struct rules *r)
{
    const struct hf_config *c = r->d->config;
    const char *type = hf_flink_ha_type(r->conf, r->deployment->version);

    if (is_kubernetes_ha(type))
        return !c->orphans_kubernetes;
    return type != NULL && strcasecmp(type, "zookeeper") == 0 && c->orphans_zookeeper[0] == '\0' &&
           c->door_listen[0] == '\0';
}

/* Retained checkpoints cost storage and protect state, so they draw a note and no warning. The loss
 * of state without them is a matter of flink.restart-strategy. */
static void check_retention(const struct rules *r)
{
    const char *text = setting_get(r, NAMES(RETENTION));
    const bool is_covered = r->d->config_is_good && checkpoint_dir(r) != NULL &&
                            hf_config_has_retention(r->d->config, checkpoint_dir(r));

    if (is_covered && is_unseen_by_daemon(r))
        hf_doctor_fail(
            r->d, r->id, "add this cluster's HA service to the daemon's retention.ha-services",
            "the daemon's retention covers the checkpoint directory, but the daemon does "
            "not read this cluster's HA metadata: a stopped job counts as ended, and "
            "its checkpoints are deleted");
    else if (text == NULL || strcasecmp(text, "RETAIN_ON_CANCELLATION") != 0)
        hf_doctor_note(r->d, r->id,
                       "Flink deletes the checkpoints of a job that is cancelled%s; " RETENTION
                       ": RETAIN_ON_CANCELLATION keeps them",
                       hf_flink_retains_on_failure(r) ? "" : " or fails permanently");
    else if (is_covered)
        hf_doctor_ok(r->d, r->id,
                     "RETAIN_ON_CANCELLATION, and the daemon deletes the checkpoints of ended jobs "
                     "after retention.older-than");
    else
        hf_doctor_note(r->d, r->id,
                       "RETAIN_ON_CANCELLATION%s keeps the state of ended jobs. To reclaim it, run "
                       "`holdfast prune` or set the daemon's retention.directories",
                       r->deployment->name != NULL ? " (the operator's default)" : "");
}

const struct hf_flink_rule hf_flink_checkpoint_rules[] = {
    {"flink.checkpoint-interval", ANY_FLINK, check_interval},
    {"flink.num-retained", ANY_FLINK, check_retained},
    {"flink.retention", ANY_FLINK, check_retention},
    {NULL, ANY_FLINK, NULL},
};
