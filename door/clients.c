#include "door/clients.h"

#include "base/log.h"
#include "base/metric.h"
#include "door/frames.h"
#include "loop/clock.h"

#include <inttypes.h>

static const struct {
    const char *word;
    const char *text;
} verdicts[] = {
#define ROW(name, word, text) {word, text},
    HF_GONE_TABLE(ROW)};

/* A standby replica's own probe of a relayed client is the urgent one. */
enum { RELAYED_PROBE_DELAY_MS = 1000 };

bool hf_door_probes(const struct hf_config *config)
{
    return config->door_ends_sessions && config->session_proof_of_death &&
           config->session_close_grace > 0;
}

void hf_door_refused(struct hf_door_clients *clients, const char *address, const char *why)
{
    uint64_t now = hf_clock_now_ms();

    clients->refused++;
    if (now < clients->logged_ms + 1000)
        return;
    clients->logged_ms = now;
    hf_log_warn("door.refused", "client=%s reason=%s", address, hf_log_quote(why).text);
}

void hf_door_client_metrics(const struct hf_door_clients *clients, struct hf_buf *out)
{
    hf_metric(out, "holdfast_door_connections",
              "Number of open connections on the ZooKeeper-compatible endpoint.",
              clients->connections);
    hf_metric(out, "holdfast_door_connections_total",
              "Number of connections accepted on the ZooKeeper-compatible endpoint.",
              clients->accepted);
    hf_metric(out, "holdfast_door_connections_refused_total",
              "Number of connections to the ZooKeeper-compatible endpoint closed because of a "
              "limit or a protocol error.",
              clients->refused);
    hf_metric_head(
        out, "holdfast_door_clients_gone_total",
        "Number of ZooKeeper client connections that ended, by the failure detector's verdict.");
    for (int i = 0; i < HF_GONE_COUNT; i++)
        hf_metric_sample(out, "holdfast_door_clients_gone_total", "verdict", verdicts[i].word,
                         clients->gone[i]);
    hf_metric(
        out, "holdfast_door_sessions_ended_total",
        "Number of ZooKeeper sessions ended before their timeout because the client had crashed.",
        clients->ended);
}

/* -------------------------------------------------------------------- a client's process */

static void gone_report(struct hf_door_process *process, enum hf_door_gone verdict)
{
    process->clients->gone[verdict]++;
    hf_log(verdict == HF_GONE_LEFT ? HF_LOG_DEBUG : HF_LOG_INFO, "door.client_gone",
           "client=%s session=0x%" PRIx64 " verdict=%s meaning=%s", process->address,
           process->session, verdicts[verdict].word, hf_log_quote(verdicts[verdict].text).text);
}

static void probing_stop(struct hf_door_process *process, enum hf_door_gone verdict)
{
    if (process->judged != NULL)
        gone_report(process, verdict);
    process->judged = NULL;
    hf_monitor_close(process->monitor);
    process->monitor = NULL;
}

static void verdict_cb(void *arg, enum hf_liveness verdict)
{
    struct hf_door_process *process = arg;
    void (*judged)(struct hf_door_process *, bool) = process->judged;

    if (judged == NULL && process->stepped != NULL)
        process->stepped(process);
    if (judged == NULL || (verdict != HF_LIVENESS_DEAD && verdict != HF_LIVENESS_ALIVE &&
                           hf_clock_now_ms() < process->until_ms))
        return;
    probing_stop(process, verdict == HF_LIVENESS_DEAD          ? HF_GONE_KILLED
                          : verdict == HF_LIVENESS_ALIVE       ? HF_GONE_BROKEN
                          : verdict == HF_LIVENESS_SILENT      ? HF_GONE_SILENT
                          : verdict == HF_LIVENESS_UNREACHABLE ? HF_GONE_UNHEARD
                                                               : HF_GONE_UNSURE);
    judged(process, verdict == HF_LIVENESS_DEAD);
}

void hf_door_process_response(struct hf_door_process *process, uint64_t session,
                              struct hf_bytes frame)
{
    struct hf_probe_target target;
    char address[HF_FRAME_HEAD_MAX];

    if (!hf_door_probes(process->config) ||
        !hf_frame_own_address(frame, session, address, sizeof address) ||
        !(process->is_relayed ? hf_probe_target_of_relayed : hf_probe_target_of_jobmanager)(
            address, process->connection, &target))
        return;
    struct hf_monitor_options options = {
        .name = process->address,
        .counts = process->is_relayed ? NULL : &process->clients->probes,
        .arg = process,
        .verdict = verdict_cb};
    if (process->monitor == NULL)
        process->monitor = hf_monitor_new(process->connection->loop, &options);
    if (process->monitor == NULL)
        return;
    hf_monitor_target(process->monitor, &target);
    if (process->is_relayed)
        hf_detector_postpone(hf_monitor_event(process->monitor),
                             hf_clock_now_ms() + RELAYED_PROBE_DELAY_MS);
}

void hf_door_process_heard(struct hf_door_process *process)
{
    if (process->monitor != NULL)
        hf_monitor_heard(process->monitor);
}

bool hf_door_process_disconnected(struct hf_door_process *process, struct hf_door_session session,
                                  void (*judged)(struct hf_door_process *process, bool is_dead))
{
    uint64_t now = hf_clock_now_ms();

    process->session = session.id;
    if (session.leaves || session.id == 0 || process->monitor == NULL ||
        session.timeout_ms <= HF_DOOR_PROBING_MS) {
        gone_report(process, session.leaves             ? HF_GONE_LEFT
                             : session.id == 0          ? HF_GONE_NO_SESSION
                             : process->monitor == NULL ? HF_GONE_NO_ADDRESS
                                                        : HF_GONE_SHORT);
        hf_door_process_release(process);
        return false;
    }
    process->judged = judged;
    process->until_ms = now + HF_DOOR_PROBING_MS;
    hf_detector_closed(hf_monitor_event(process->monitor), true, now);
    return true;
}

/* While a process is probed, its connection is closed mostly because it has resumed its session. */
void hf_door_process_release(struct hf_door_process *process)
{
    probing_stop(process, HF_GONE_BROKEN);
}
