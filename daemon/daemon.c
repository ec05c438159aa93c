/* The life of one holdfastd. hf_daemon_run starts it and runs the loop; everything after the
 * first step is driven by callbacks.
 *
 *   start   start_store opens security and store, store_start.h checks whether the store may be
 *           served, then start_serving: listen, build the parts, campaign. A standby answers
 *           requests by naming the leader.
 *   lead    the candidate has the replica take over: see leadership.c
 *   stop    hf_daemon_stop: see shutdown.c
 */
#include "daemon/daemon.h"

#include "backends/folder/blob_file.h"
#include "backends/registry.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/version.h"
#include "daemon/capacity.h"
#include "daemon/check.h"
#include "daemon/common/state_dir.h"
#include "daemon/daemon_parts.h"
#include "daemon/limits.h"
#include "daemon/systemd.h"
#include "daemon/tasks/directory_owners.h"
#include "loop/clock.h"
#include "rpc/routes/table.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

enum { HOUSEKEEPING_MS = 1000 };

/* Once a second, leader or not. */
static void housekeeping_cb(uv_timer_t *timer)
{
    struct hf_daemon *d = timer->data;

    /* After a failed flush the kernel may have dropped pages that it reports as clean, so
     * that reading them back proves nothing. Only a new process that reads from the disk can
     * tell what is durable. */
    if (d->blob->ops->is_poisoned != NULL && d->blob->ops->is_poisoned(d->blob)) {
        hf_log_error("store.poisoned",
                     "error=\"a directory of the store could not be flushed, so its state on disk "
                     "is unknown; the daemon exits and reloads the store at its next start\"");
        hf_daemon_stop(d, hf_status_exit(HF_UNKNOWN));
        return;
    }
    if (!d->stopping) {
        hf_security_refresh(d->security);
        const struct hf_access *access = hf_security_access(d->security);
        if (access != d->service.access) /* the old one was there when the new one was read */
            hf_zookeeper_port_access(d->door);
        d->service.access = access;
    }
    if (!d->stopping)
        hf_capacity_log(&d->service, d->door, &d->capacity_logged);
    hf_purger_tick(d->purger);
    hf_job_names_tick(d->job_names);
}

/* --------------------------------------------------------------------------- start */

/* With port 0 in `listen` the system chooses the port: this file tells it to tests and
 * scripts. True when the setting is empty. */
static bool port_file_write(struct hf_daemon *d, int port)
{
    const char *path = d->config->listen_port_file;

    if (path[0] == '\0')
        return true;
    FILE *file = fopen(path, "we");
    if (file == NULL)
        return false;
    fprintf(file, "%d\n", port);
    return fclose(file) == 0;
}

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "no memory");
}

/* What requests ask for comes first: the alerts. The port is opened before the journal
 * and the election, since it is part of the address that both will show. No request is read before
 * start_serving returns. */
static enum hf_status start_port(struct hf_daemon *d, int *out_port, struct hf_error *err)
{
    d->service.access = hf_security_access(d->security);
    enum hf_status status = hf_alerts_new(&d->alerts, &d->loop, d->config, &d->service, err);
    if (status != HF_OK)
        return status;
    d->job_names = hf_job_names_new(&d->loop, &d->service);
    if (d->job_names == NULL)
        return no_memory(err);
    d->rpc = hf_rpc_new(&d->loop, hf_routes, &d->service, hf_security_tls(d->security));
    if (d->rpc == NULL)
        return no_memory(err);
    status = hf_rpc_listen(d->rpc, d->config->listen, out_port, err);
    if (status == HF_OK)
        hf_config_address(d->config, *out_port, d->address, sizeof d->address);
    return status;
}

/* What a leader does beside serving. The sources of alerts look at all the others. */
static enum hf_status start_workers(struct hf_daemon *d, const char **what, struct hf_error *err)
{
    enum hf_status status =
        hf_observer_new(&d->observer, &d->loop, d->config, &d->service, d->alerts, err);
    if (status != HF_OK) {
        *what = "observe";
        return status;
    }
    status = hf_daemon_background_start(d, err);
    if (status != HF_OK)
        return status;
    const struct hf_alert_inputs inputs = {
        .loop = &d->loop,
        .config = d->config,
        .service = &d->service,
        .alerts = d->alerts,
        .meter = &d->meter,
        .candidate = d->candidate,
        .runner = d->runner,
        .collector = d->collector,
        .observer = d->observer,
        .scanner = d->scanner,
        .security = d->security,
        .door = d->door,
        .is_store_not_atomic = d->store.is_not_atomic,
    };
    d->alert_sources = hf_alert_sources_new(&inputs);
    return d->alert_sources != NULL ? HF_OK : no_memory(err);
}

static enum hf_status start_replica(struct hf_daemon *d, struct hf_error *err)
{
    struct hf_replica_listener listener = hf_daemon_replica_listener(d);
    struct hf_journal_options journal;

    hf_journal_options_default(&journal);
    journal.store_id = d->store.log_id;
    journal.batch_bytes_max = d->config->store_batch_bytes;
    if (d->blob->is_object_store) { /* each request is billed, and deletions share requests */
        journal.batch_interval_ms = d->config->store_batch_interval;
        journal.removes_max = HF_JOURNAL_REMOVES_MAX;
    }
    journal.queue_max = d->config->store_queue_max;
    journal.snapshot_records = d->config->snapshot_records;
    journal.snapshot_bytes = d->config->snapshot_bytes;
    snprintf(journal.address, sizeof journal.address, "%.255s", d->address);
    d->replica = hf_replica_new(&d->loop, d->blob, &journal, &listener);
    if (d->replica == NULL)
        return no_memory(err);
    hf_replica_guard(d->replica, d->store.guard);
    return HF_OK;
}

/* The lease may be granted soon after this. */
static enum hf_status start_campaign(struct hf_daemon *d, struct hf_error *err)
{
    struct hf_lease_listener listener = hf_candidate_listener(d->candidate);
    struct hf_lease *lease = NULL;

    enum hf_status status = hf_registry_election_open(&lease, &d->loop, d->config, &listener, err);
    if (status == HF_OK)
        hf_candidate_start(d->candidate, lease, d->replica, d->address);
    return status;
}

static void alerts_check(void *sources)
{
    hf_alert_sources_tick(sources);
}

/* The store may be served: builds the parts in the order in which they need each other. Where a
 * step fails, hf_daemon_stop closes what exists by then. */
static void start_serving(struct hf_daemon *d)
{
    const char *what = "start";
    struct hf_error err;
    int port = 0;

    enum hf_status status = start_port(d, &port, &err);
    if (status == HF_OK)
        status = start_workers(d, &what, &err);
    if (status == HF_OK)
        status = start_replica(d, &err);
    if (status == HF_OK && !port_file_write(d, port)) {
        what = "listen.port-file";
        status = hf_error_set(&err, HF_INVALID, "the file cannot be written");
    }
    if (status == HF_OK) {
        hf_log_info("daemon.listening", "address=%s", d->address);
        uv_timer_start(&d->housekeeping, housekeeping_cb, HOUSEKEEPING_MS, HOUSEKEEPING_MS);
        status = start_campaign(d, &err);
    }
    if (status != HF_OK) {
        hf_daemon_start_failed(d, status, what, err.text);
        return;
    }
    hf_alerts_start(d->alerts, alerts_check, d->alert_sources);
    /* Replicas serve by naming the leader. A daemon that is alone serves when it leads. */
    if (strcmp(d->config->election, "standalone") != 0)
        hf_systemd_notify("READY=1\nSTATUS=standby");
}

/* The answer of store_start.h. While the daemon stops it may be that the store was closed. */
static void store_started(struct hf_store_start *start, enum hf_status status)
{
    struct hf_daemon *d = HF_CONTAINER_OF(start, struct hf_daemon, store);

    if (d->stopping)
        return;
    if (status == HF_OK)
        start_serving(d);
    else
        hf_daemon_start_failed(d, status, "store", start->error);
}

/* SIGHUP is sent by "reload", by log rotation, or when the terminal closes. None of these may end a
 * daemon that JobManagers rely on. Certificates, tokens and the access file need no signal. */
static void signal_cb(uv_signal_t *handle, int number)
{
    struct hf_daemon *d = handle->data;

    if (number == SIGHUP) {
        hf_systemd_reloading();
        d->reload();
        hf_systemd_notify("READY=1");
    } else {
        hf_log_info("daemon.stopping", "signal=%d", number);
        hf_daemon_stop(d, 0);
    }
}

static void handles_init(struct hf_daemon *d)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};

    uv_loop_init(&d->loop);
    uv_timer_init(&d->loop, &d->sessions_timer);
    uv_timer_init(&d->loop, &d->housekeeping);
    d->sessions_timer.data = d;
    d->housekeeping.data = d;
    hf_cpu_budget_start(&d->cpu, &d->loop);
    for (size_t i = 0; i < HF_COUNT_OF(d->signals); i++) {
        uv_signal_init(&d->loop, &d->signals[i]);
        d->signals[i].data = d;
        uv_signal_start(&d->signals[i], signal_cb, numbers[i]);
    }
}

/* The settings that requests are answered by, and the table of sessions. */
static void service_init(struct hf_service *service, const struct hf_config *config)
{
    struct hf_sessions_options sessions = {.sessions_max = config->sessions_max,
                                           .namespace_max = config->namespace_sessions_max};

    service->ops = &hf_daemon_service_ops;
    service->config = config;
    service->quotas = hf_quotas_of(config);
    service->name = hf_config_unprotected(config) == NULL ? config->advertise : NULL;
    service->sessions = hf_sessions_new(&sessions);
    hf_assert(service->sessions != NULL);
}

/* Opens what the answer of store_start.h needs, and asks for it. */
static enum hf_status start_store(struct hf_daemon *d, struct hf_error *err)
{
    const struct hf_config *config = d->config;
    struct hf_backend_options store = {
        .folder = {.workers = (unsigned)config->store_workers,
                   .ballast_bytes = config->store_ballast,
                   .shared = strcmp(config->election, "standalone") != 0},
        .config = config};

    enum hf_status status = hf_security_new(&d->security, &d->loop, config, err);
    if (status == HF_OK)
        status = hf_start_check(config, err);
    if (status == HF_OK)
        status = hf_zookeeper_port_open(&d->door, &d->loop, config, hf_security_tls(d->security),
                                        &d->service, err);
    if (status == HF_OK)
        status = hf_registry_blob_open(&d->blob, &d->loop, config->store, &store, err);
    if (status != HF_OK)
        return status;
    d->service.blob = d->blob;
    d->service.store_id = &d->store.id;
    d->service.store_made_ms = &d->store.made_ms;
    hf_blob_meter_attach(&d->meter, d->blob);
    hf_store_start(&d->store, d->blob, config->store, config->store_create != 0, store_started);
    return HF_OK;
}

/* Without memory at this point the process aborts: there is nothing that could be served or
 * saved. */
static struct hf_daemon *daemon_new(const struct hf_config *config, void (*reload)(void))
{
    struct hf_daemon *d = hf_calloc(1, sizeof *d);

    hf_assert(d != NULL);
    d->config = config;
    d->reload = reload;
    d->started_wall_ms = hf_clock_wall_ms();
    service_init(&d->service, config);
    handles_init(d);
    d->purger = hf_purger_new(&d->service);
    hf_assert(d->purger != NULL);
    d->candidate = hf_candidate_new(&d->loop, config->election_proof_of_death != 0);
    hf_assert(d->candidate != NULL);
    return d;
}

static void daemon_free(struct hf_daemon *d)
{
    hf_runner_free(d->runner);
    hf_sessions_free(d->service.sessions);
    hf_purger_free(d->purger);
    hf_store_start_release(&d->store);
    hf_security_free(d->security);
    hf_directory_owners_free(d->service.owners);
    hf_alert_sources_free(d->alert_sources);
    hf_free(d);
}

int hf_daemon_run(const struct hf_config *config, const char *const *settings_files,
                  void (*reload)(void))
{
    struct hf_error err;

    /* A peer that closes its connection must show as an error of the write, not as a signal
     * that ends the daemon. */
    signal(SIGPIPE, SIG_IGN);
    signal(SIGUSR1, SIG_IGN);
    signal(SIGUSR2, SIG_IGN);
    hf_registry_prepare(config);
    struct hf_daemon *d = daemon_new(config, reload);
    d->settings_files = settings_files;
    hf_log_info("daemon.starting", "version=%s%s commit=%s store=%s", HF_VERSION,
                hf_version_suffix(), hf_version_commit(), hf_log_quote(config->store).text);
    hf_limits_apply(config, &d->service.admission);
    if (config->http2 != 0)
        hf_log_warn("setting.without_effect", "setting=rpc.http2 reason=%s",
                    "this setting has no effect and can be removed; clients that offer HTTP/2 fall "
                    "back to HTTP/1.1");
    enum hf_status status = start_store(d, &err);
    if (status != HF_OK)
        hf_daemon_start_failed(d, status, "start", err.text);
    uv_run(&d->loop, UV_RUN_DEFAULT);
    int code = d->exit_code;
    hf_log_info("daemon.stopped", "exit=%d", code);
    int closed = uv_loop_close(&d->loop);
    hf_assert(closed == 0);
    daemon_free(d);
    hf_state_dir_remove();
    return code;
}
