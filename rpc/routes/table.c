#include "rpc/routes/table.h"

#include "rpc/routes/handlers.h"

/* Short names for the table. */
#define CLUSTER HF_ROUTE_CLUSTER
#define FENCED HF_ROUTE_FENCED
#define BODY HF_ROUTE_BODY
#define RAW HF_ROUTE_RAW
#define LEADER HF_ROUTE_LEADER
#define MUTATES HF_ROUTE_MUTATES
#define FREES HF_ROUTE_FREES
#define PAGE HF_ROUTE_PAGE
#define PROVEN HF_ROUTE_PROVEN
#define REPLACES_NUL HF_ROUTE_REPLACES_NUL
#define ROUTINE HF_ROUTE_ROUTINE
#define WRITE (FENCED | LEADER | MUTATES)
#define READ (LEADER | PROVEN)

/* The first row that fits wins, so a literal segment stands before a parameter in the same
 * place. */
const struct hf_route hf_routes[] = {
    {"POST", CLUSTER "/sessions", NULL, HF_NEED_WRITE, BODY | LEADER | MUTATES,
     hf_handler_session_open},
    {"POST", CLUSTER "/sessions/{sid}/renew", NULL, HF_NEED_WRITE, LEADER,
     hf_handler_session_renew},
    {"GET", CLUSTER "/sessions/{sid}/events", NULL, HF_NEED_WRITE, LEADER,
     hf_handler_session_events},
    {"DELETE", CLUSTER "/sessions/{sid}", NULL, HF_NEED_WRITE, LEADER | MUTATES,
     hf_handler_session_close},
    {"POST", CLUSTER "/sessions/{sid}/resume", NULL, HF_NEED_WRITE, BODY | LEADER | MUTATES,
     hf_handler_failsafe_resume},
    {"PUT", CLUSTER "/failsafe", NULL, HF_NEED_WRITE, WRITE | BODY, hf_handler_failsafe_adopt},
    {"GET", CLUSTER "/leader", NULL, HF_NEED_READ, READ, hf_handler_leader_get},
    {"GET", CLUSTER "/leader/watch", NULL, HF_NEED_READ, LEADER, hf_handler_leader_watch},
    {"PUT", CLUSTER "/leader/{component}", NULL, HF_NEED_WRITE, WRITE | BODY,
     hf_handler_leader_put},
    {"DELETE", CLUSTER "/leader/{component}", NULL, HF_NEED_WRITE, WRITE | FREES,
     hf_handler_leader_delete},
/* clang-format off */
#define PAYLOADS(kind) \
    {"GET", CLUSTER "/" kind, kind, HF_NEED_READ, READ, hf_handler_payload_list}, \
    {"PUT", CLUSTER "/" kind "/{id}", kind, HF_NEED_WRITE, WRITE | RAW, hf_handler_payload_put}, \
    {"GET", CLUSTER "/" kind "/{id}", kind, HF_NEED_READ, LEADER, hf_handler_payload_get}, \
    {"GET", CLUSTER "/" kind "/{id}/info", kind, HF_NEED_READ, READ, hf_handler_payload_info}, \
    {"DELETE", CLUSTER "/" kind "/{id}", kind, HF_NEED_WRITE, WRITE | FREES, \
     hf_handler_payload_delete}, \
    {"POST", CLUSTER "/" kind "/{id}/quarantine", kind, HF_NEED_WRITE, WRITE | BODY, \
     hf_handler_payload_quarantine}
    /* clang-format on */
    PAYLOADS("graphs"),
    PAYLOADS("applications"),
    {"POST", CLUSTER "/jobs/{job}/checkpoints", NULL, HF_NEED_WRITE, WRITE | BODY | ROUTINE,
     hf_handler_checkpoint_commit},
    {"GET", CLUSTER "/jobs/{job}/checkpoints", NULL, HF_NEED_READ, READ,
     hf_handler_checkpoint_list},
    {"DELETE", CLUSTER "/jobs/{job}/checkpoints", NULL, HF_NEED_WRITE, WRITE | FREES,
     hf_handler_checkpoint_clear},
    {"DELETE", CLUSTER "/jobs/{job}/checkpoints/{id}", NULL, HF_NEED_WRITE, WRITE | FREES,
     hf_handler_checkpoint_delete},
    {"POST", CLUSTER "/jobs/{job}/checkpoints/{id}/quarantine", NULL, HF_NEED_WRITE, WRITE | BODY,
     hf_handler_checkpoint_quarantine},
    {"POST", CLUSTER "/jobs/{job}/checkpoints/{id}/release", NULL, HF_NEED_WRITE, WRITE | FREES,
     hf_handler_checkpoint_release},
    {"POST", CLUSTER "/jobs/{job}/discards/done", NULL, HF_NEED_WRITE,
     WRITE | BODY | FREES | ROUTINE, hf_handler_discards_done},
    {"POST", CLUSTER "/jobs/{job}/counter/reserve", NULL, HF_NEED_WRITE, WRITE | BODY | ROUTINE,
     hf_handler_counter_reserve},
    {"POST", CLUSTER "/jobs/{job}/counter/raise", NULL, HF_NEED_WRITE, WRITE | BODY,
     hf_handler_counter_raise},
    {"POST", CLUSTER "/jobs/{job}/origin", NULL, HF_NEED_WRITE, WRITE | BODY | ROUTINE,
     hf_handler_origin_put},
/* clang-format off */
#define RESULTS(kind) \
    {"GET", CLUSTER "/" kind, kind, HF_NEED_READ, READ, hf_handler_result_list}, \
    {"PUT", CLUSTER "/" kind "/{id}", kind, HF_NEED_WRITE, WRITE | BODY | REPLACES_NUL, \
     hf_handler_result_put}, \
    {"GET", CLUSTER "/" kind "/{id}", kind, HF_NEED_READ, READ, hf_handler_result_get}, \
    {"POST", CLUSTER "/" kind "/{id}/clean", kind, HF_NEED_WRITE, WRITE | BODY | FREES, \
     hf_handler_result_clean}, \
    {"POST", CLUSTER "/" kind "/{id}/quarantine", kind, HF_NEED_WRITE, WRITE | BODY, \
     hf_handler_result_quarantine}
    /* clang-format on */
    RESULTS("results"),
    RESULTS("application-results"),
    {"GET", CLUSTER "/jobs", NULL, HF_NEED_READ, READ, hf_handler_jobs},
    {"GET", CLUSTER "/jobs/{job}", NULL, HF_NEED_READ, READ, hf_handler_job},
    {"DELETE", CLUSTER "/jobs/{job}", NULL, HF_NEED_WRITE, WRITE | FREES, hf_handler_job_clean},
    {"GET", CLUSTER, NULL, HF_NEED_READ, READ, hf_handler_cluster},
    {"DELETE", CLUSTER, NULL, HF_NEED_WRITE, WRITE | FREES, hf_handler_cluster_delete},
    {"GET", CLUSTER "/deletion", NULL, HF_NEED_READ, READ, hf_handler_deletion_plan},
    {"POST", CLUSTER "/deletion", NULL, HF_NEED_ADMIN, BODY | LEADER | MUTATES | FREES,
     hf_handler_deletion},
    {"GET", CLUSTER "/jobs/{job}/deletion", NULL, HF_NEED_READ, READ, hf_handler_deletion_plan},
    {"POST", CLUSTER "/jobs/{job}/deletion", NULL, HF_NEED_ADMIN, BODY | LEADER | MUTATES | FREES,
     hf_handler_deletion},
    {"GET", CLUSTER "/applications/{id}/deletion", "applications", HF_NEED_READ, READ,
     hf_handler_deletion_plan},
    {"POST", CLUSTER "/applications/{id}/deletion", "applications", HF_NEED_ADMIN,
     BODY | LEADER | MUTATES | FREES, hf_handler_deletion},
    {"GET", CLUSTER "/jobs/{job}/gc", NULL, HF_NEED_READ, LEADER, hf_handler_gc_job},
    {"POST", CLUSTER "/jobs/{job}/gc/plan", NULL, HF_NEED_ADMIN, LEADER, hf_handler_gc_plan},
    {"POST", CLUSTER "/jobs/{job}/gc/run", NULL, HF_NEED_ADMIN, LEADER | MUTATES,
     hf_handler_gc_run},
    {"PUT", CLUSTER "/deployment", NULL, HF_NEED_WRITE, WRITE | BODY | FREES,
     hf_handler_deployment},
    {"GET", CLUSTER "/events", NULL, HF_NEED_READ, READ, hf_handler_events},
    {"GET", CLUSTER "/quarantines", NULL, HF_NEED_READ, READ, hf_handler_quarantines},
    {"POST", CLUSTER "/quarantines/{id}/adopt", NULL, HF_NEED_ADMIN, LEADER | MUTATES,
     hf_handler_quarantine_adopt},
    {"POST", CLUSTER "/quarantines/{id}/discard", NULL, HF_NEED_ADMIN, LEADER | MUTATES,
     hf_handler_quarantine_discard},
    {"GET", CLUSTER "/observed", NULL, HF_NEED_READ, READ, hf_handler_observed_cluster},
    {"DELETE", CLUSTER "/observed", NULL, HF_NEED_ADMIN, LEADER | MUTATES | FREES,
     hf_handler_observed_forget},
    {"GET", CLUSTER "/jobs/{job}/observed", NULL, HF_NEED_READ, READ, hf_handler_observed_job},
    {"GET", "/v1/observed", NULL, HF_NEED_OVERVIEW, READ, hf_handler_observed_list},
    {"GET", "/v1/gc", NULL, HF_NEED_OVERVIEW, LEADER, hf_handler_gc},
    {"GET", "/v1/gc/jobs", NULL, HF_NEED_OVERVIEW, LEADER, hf_handler_gc_jobs},
    {"GET", "/v1/usage", NULL, HF_NEED_OVERVIEW, LEADER, hf_handler_usage},
    {"GET", "/v1/verify/jobs", NULL, HF_NEED_OVERVIEW, LEADER, hf_handler_verify_jobs},
    {"POST", "/v1/verify", NULL, HF_NEED_OVERVIEW, LEADER | BODY, hf_handler_verify},
    {"GET", "/v1/mirror/jobs", NULL, HF_NEED_OVERVIEW, LEADER, hf_handler_mirror_jobs},
    {"GET", "/v1/roots", NULL, HF_NEED_ANY, LEADER, hf_handler_roots},
    {"GET", "/v1/clusters", NULL, HF_NEED_OVERVIEW, READ, hf_handler_clusters},
    {"GET", "/v1/jobs", NULL, HF_NEED_OVERVIEW, READ, hf_handler_all_jobs},
    {"GET", "/v1/jobs/summary", NULL, HF_NEED_OVERVIEW, READ, hf_handler_job_summary},
    {"GET", "/v1/runs", NULL, HF_NEED_OVERVIEW, READ, hf_handler_runs},
    {"GET", "/v1/runs/hidden", NULL, HF_NEED_OVERVIEW, READ, hf_handler_hidden_runs},
    {"GET", "/v1/recover", NULL, HF_NEED_OVERVIEW, LEADER, hf_handler_recover},
    {"GET", "/v1/leaders", NULL, HF_NEED_OVERVIEW, READ, hf_handler_leaders},
    {"GET", "/v1/trash", NULL, HF_NEED_OVERVIEW, READ, hf_handler_trash},
    {"GET", "/v1/trash/{id}/restore", NULL, HF_NEED_OVERVIEW, READ, hf_handler_trash_restore_plan},
    {"POST", "/v1/trash/{id}/restore", NULL, HF_NEED_ADMIN, LEADER | MUTATES,
     hf_handler_trash_restore},
    {"GET", "/v1/znodes", NULL, HF_NEED_OVERVIEW, READ, hf_handler_znodes},
    {"POST", "/v1/znodes", NULL, HF_NEED_ADMIN, BODY | LEADER | MUTATES | FREES,
     hf_handler_znodes_edit},
    {"GET", "/v1/orphans", NULL, HF_NEED_OVERVIEW, 0, hf_handler_orphans},
    {"GET", "/v1/alerts", NULL, HF_NEED_OVERVIEW, 0, hf_handler_alerts},
    {"POST", "/v1/alerts/test", NULL, HF_NEED_ADMIN_ALL, 0, hf_handler_alerts_test},
    {"POST", "/admission", NULL, HF_NEED_ANY, BODY, hf_handler_admission},
    {"GET", "/v1/audit", NULL, HF_NEED_ADMIN_ALL, READ, hf_handler_audit},
    {"POST", "/v1/step-down", NULL, HF_NEED_ADMIN_ALL, LEADER | MUTATES | FREES,
     hf_handler_step_down},
    {"POST", "/v1/backup", NULL, HF_NEED_ADMIN_ALL, LEADER | MUTATES | FREES, hf_handler_backup},
    {"GET", "/v1/status", NULL, HF_NEED_OVERVIEW, 0, hf_handler_status},
    {"GET", "/", "index.html", HF_NEED_ANY, PAGE, hf_handler_web},
    {"GET", "/ui/app.js", "app.js", HF_NEED_ANY, PAGE, hf_handler_web},
    {"GET", "/ui/style.css", "style.css", HF_NEED_ANY, PAGE, hf_handler_web},
    {"GET", "/ui/icon.svg", "icon.svg", HF_NEED_ANY, PAGE, hf_handler_web},
    {"GET", "/healthz", NULL, HF_NEED_NOTHING, 0, hf_handler_healthz},
    {"GET", "/readyz", NULL, HF_NEED_ANY, 0, hf_handler_readyz},
    {"GET", "/metrics", NULL, HF_NEED_OVERVIEW, 0, hf_handler_metrics},
    {0},
};
