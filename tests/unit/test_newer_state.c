/* A job that may be from a restored backup is not called current if the daemon's status is unreadable. */
#include "maintenance/inventory/daemon_recovery.h"

#include <criterion/criterion.h>
#include <string.h>

static enum hf_status get(void *arg, const char *path, json_t **out, struct hf_error *err)
{
    if (strcmp(path, "/v1/status") == 0)
        return hf_error_set(err, *(const enum hf_status *)arg, "no status");
    *out = strstr(path, "/checkpoints") == NULL
               ? json_object()
               : json_pack("{s:I, s:[{s:i, s:s, s:i}]}", "revision", (json_int_t)2000000000,
                           "checkpoints", "id", 1, "pointer", "/chk-1", "completed_ms", 1000);
    return HF_OK;
}

static enum hf_status get_described(void *arg, const char *path, json_t **out, struct hf_error *err)
{
    const enum hf_status status = get(arg, path, out, err);

    if (status == HF_OK && strstr(path, "/checkpoints") != NULL) {
        json_object_set_new(*out, "store_id", json_string("33333333333333333333333333333333"));
        json_object_set_new(*out, "store_made_ms", json_integer(2000));
    } else if (status == HF_OK) {
        json_object_set_new(*out, "storage_dir", json_string("/ha"));
        json_object_set_new(*out, "cluster", json_string("b"));
    }
    return status;
}

Test(newer_state, a_jobmanagers_token_needs_no_status)
{
    enum hf_status failure = HF_FORBIDDEN;
    const struct hf_daemon_api api = {.get = get_described, .arg = &failure};
    struct hf_job_recovery job = {0};
    struct hf_error err = {0};

    cr_assert_eq(hf_daemon_job_recovery(api, "/v1/clusters/a/b", "job", &job, &err), HF_OK);
    cr_assert_null(job.newer_state_failure);
    cr_assert_str_eq(job.objects_dir, "/ha/b/checkpoints_job");
    hf_job_recovery_release(&job);
}

Test(newer_state, an_unreadable_status_is_not_checked)
{
    enum hf_status failures[] = {HF_FORBIDDEN, HF_UNAVAILABLE};

    for (size_t i = 0; i < sizeof failures / sizeof *failures; i++) {
        const struct hf_daemon_api api = {.get = get, .arg = &failures[i]};
        struct hf_files_by_uri places = {0};
        struct hf_verifier *verifier = hf_verifier_new(&places);
        struct hf_job_recovery job = {0};
        struct hf_verification v;
        struct hf_error err = {0};

        cr_assert_eq(hf_daemon_job_recovery(api, "/v1/clusters/a/b", "job", &job, &err), HF_OK);
        hf_verify_newer_state(verifier, &job, &v);
        cr_assert_eq(v.verdict, HF_NOT_CHECKED);
        hf_verification_release(&v);
        hf_job_recovery_release(&job);
        hf_verifier_free(verifier);
    }
}
