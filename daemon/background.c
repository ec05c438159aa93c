/* Connects the features that work on users' files to the task runner. */
#include "daemon/daemon_parts.h"

#include "daemon/daemon.h"
#include "daemon/gc/collect_process.h"
#include "daemon/records/record_task.h"
#include "daemon/limits.h"
#include "daemon/mirror/mirror_task.h"
#include "daemon/orphans/admission_task.h"
#include "daemon/orphans/scan_task.h"
#include "daemon/recover/search_task.h"
#include "daemon/usage/survey_task.h"
#include "daemon/verify/check_task.h"

const struct hf_task_kind *const hf_daemon_task_kinds[] = {
    &hf_collect_kind, &hf_survey_kind, &hf_verify_kind,
    &hf_mirror_kind,  &hf_scan_kind,   &hf_admission_kind,
    &hf_recover_kind, &hf_record_kind, NULL};

static bool runner_start(struct hf_daemon *d)
{
    const struct hf_runner_options options = {.loop = &d->loop,
                                              .config = d->config,
                                              .kinds = hf_daemon_task_kinds,
                                              .settings_files = d->settings_files,
                                              .memory_limit = hf_machine_get().memory / 2};

    d->runner = hf_runner_new(&options);
    if (d->runner == NULL)
        return false;
    d->roots =
        (struct hf_root_answers){&d->service, d->runner, hf_root_lister_new(&d->loop, &d->service)};
    hf_runner_set_answerer(d->runner, hf_root_answers_give, &d->roots);
    return d->roots.lister != NULL;
}

static bool features_start(struct hf_daemon *d)
{
    d->scanner = hf_scanner_new(&d->loop, d->runner, &d->service, hf_zookeeper_port_number(d->door),
                                hf_zookeeper_port_identity(d->door));
    d->admission_scans = hf_admission_scans_new(&d->loop, d->runner, d->config, d->scanner);
    d->collector = hf_collector_new(&d->loop, d->runner, &d->service, d->roots.lister);
    d->surveyor = hf_surveyor_new(&d->loop, d->runner, &d->service, d->collector, &d->store.id,
                                  &d->store.made_ms);
    d->checker = hf_checker_new(d->runner, &d->service, d->alerts, d->observer, d->scanner);
    d->searches = hf_searches_new(d->runner, &d->service);
    d->recorder = hf_recorder_new(d->runner, &d->service, &d->store.made_ms);
    return d->searches != NULL && d->recorder != NULL && d->scanner != NULL &&
           d->admission_scans != NULL && d->collector != NULL && d->surveyor != NULL &&
           d->checker != NULL;
}

enum hf_status hf_daemon_background_start(struct hf_daemon *d, struct hf_error *err)
{
    if (!runner_start(d) || !features_start(d))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory, threads or file descriptors");
    return hf_mirrorer_new(&d->mirrorer, d->runner, &d->service, d->alerts, d->observer, err);
}

void hf_daemon_background_lost_lead(struct hf_daemon *d)
{
    hf_runner_lost_lead(d->runner);
    if (d->roots.lister != NULL)
        hf_root_lister_cancel(d->roots.lister);
    if (d->observer != NULL)
        hf_observer_lost_lead(d->observer);
}

void hf_daemon_background_close(struct hf_daemon *d)
{
    hf_daemon_background_lost_lead(d);
    hf_runner_close(d->runner);
    if (d->roots.lister != NULL)
        hf_root_lister_close(d->roots.lister);
    d->roots.lister = NULL;
    hf_observer_close(d->observer);
    d->observer = NULL;
}
