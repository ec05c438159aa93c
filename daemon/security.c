/* Opened at the start in this order: may the port be open as it is, certificate, access file,
 * token reviews. The first mistake stops the start. Later only the files are looked at again,
 * and a mistake in them changes nothing: what was read before stays in force, and the log
 * says so once for each change of the file.
 */
#include "daemon/security.h"

#include "base/log.h"
#include "base/memory.h"
#include "daemon/daemon_parts.h"
#include "daemon/token_reviews.h"
#include "loop/clock.h"
#include "loop/listen.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

/* NULL members: not configured. */
struct hf_security {
    const struct hf_config *config;
    struct hf_tls_context *tls;
    struct hf_access *access;
    struct stat access_seen[2]; /* the access files when they were last read */
    struct hf_reviews *reviews;
};

/* Logs the certificate that is in force from here on. */
static void tls_tell(const struct hf_security *security)
{
    const char *file = security->config->tls_certificate;
    int64_t left_s = hf_tls_context_ends_s(security->tls) - (int64_t)(hf_clock_wall_ms() / 1000);

    if (left_s <= 0)
        hf_log_warn("tls.certificate_expired", "file=%s", hf_log_quote(file).text);
    else
        hf_log_info("tls.certificate_loaded", "file=%s days_left=%" PRId64, hf_log_quote(file).text,
                    left_s / 86400);
}

static void tls_refresh(struct hf_security *security)
{
    struct hf_error err;
    bool changed;

    if (security->tls == NULL)
        return;
    if (hf_tls_context_refresh(security->tls, &changed, &err) != HF_OK)
        hf_log_error("tls.reload_failed", "error=%s in_force=\"the last valid version\"",
                     hf_log_quote(err.text).text);
    else if (changed)
        tls_tell(security);
}

/* ------------------------------------------------------------------------------- access */

/* Compares the file's identity, size and time of change, and remembers them. Editors and
 * Kubernetes replace files, so the inode counts as well. A file that is gone is a change too,
 * reported once. */
static bool file_changed(const char *path, struct stat *seen)
{
    struct stat now;

    memset(&now, 0, sizeof now);
    if (stat(path, &now) != 0)
        memset(&now, 0, sizeof now);
    bool same = now.st_dev == seen->st_dev && now.st_ino == seen->st_ino &&
                now.st_size == seen->st_size && now.st_mtim.tv_sec == seen->st_mtim.tv_sec &&
                now.st_mtim.tv_nsec == seen->st_mtim.tv_nsec;
    *seen = now;
    return !same;
}

static bool access_changed(struct hf_security *security)
{
    bool first = file_changed(security->config->access_file, &security->access_seen[0]);
    bool extra = file_changed(security->config->extra_access_file, &security->access_seen[1]);

    return first || extra;
}

/* Takes the new rules only when all of them are right. Rules for service accounts need an
 * audience: a token that was issued for another service must not be accepted here. */
static enum hf_status access_read(struct hf_security *security, struct hf_error *err)
{
    struct hf_access *access;

    enum hf_status status = hf_access_load(&access, security->config->access_file,
                                           security->config->extra_access_file, err);
    if (status != HF_OK)
        return status;
    if (hf_access_has_service_accounts(access) && security->config->token_audience[0] == '\0') {
        hf_access_free(access);
        return hf_error_set(
            err, HF_INVALID,
            "security.access-file: %s: serviceaccount rules require security.kubernetes.audience",
            security->config->access_file);
    }
    hf_access_free(security->access);
    security->access = access;
    hf_log_info("access.loaded", "file=%s rules=%zu",
                hf_log_quote(security->config->access_file).text, hf_access_count(access));
    if (hf_access_lacks_folders(access))
        hf_log_warn("access.no_folder_rules", "file=%s risk=%s",
                    hf_log_quote(security->config->access_file).text,
                    hf_log_quote(HF_SECURITY_NO_FOLDERS).text);
    return HF_OK;
}

static void access_refresh(struct hf_security *security)
{
    struct hf_error err;

    if (security->access != NULL && access_changed(security) &&
        access_read(security, &err) != HF_OK)
        hf_log_error("access.reload_failed", "error=%s in_force=\"the last valid version\"",
                     hf_log_quote(err.text).text);
}

/* Refuses to start when other machines reach the port and anybody could write. It has to be
 * asked for: a default that is open is found out too late. */
static enum hf_status exposure_check(const struct hf_config *config, struct hf_error *err)
{
    const char *what = hf_config_unprotected(config);
    struct sockaddr_storage address;
    enum hf_status status = hf_listen_address("listen", config->listen, &address, err);

    /* An address that cannot be used must not look like one that others reach. */
    if (status != HF_OK || what == NULL)
        return status;
    if (!config->allow_unprotected)
        return hf_error_set(
            err, HF_INVALID,
            "listen: %s is not a loopback address, and %s (docs/operations/security.md). To serve "
            "clients without this protection, set security.allow-unprotected: true",
            config->listen, what);
    hf_log_warn("access.unprotected", "listen=%s missing=%s", config->listen,
                hf_log_quote(what).text);
    return HF_OK;
}

/* --------------------------------------------------------------------------- life cycle */

static enum hf_status tls_open(struct hf_security *security, struct hf_error *err)
{
    if (security->config->tls_certificate[0] == '\0')
        return HF_OK;
    enum hf_status status = hf_tls_context_new(&security->tls, security->config, err);
    if (status == HF_OK)
        tls_tell(security);
    return status;
}

/* The file's state is noted before it is read, so that a change in between is seen by the
 * next refresh. */
static enum hf_status access_open(struct hf_security *security, uv_loop_t *loop,
                                  struct hf_error *err)
{
    const struct hf_config *config = security->config;

    if (config->access_file[0] == '\0')
        return HF_OK;
    access_changed(security);
    enum hf_status status = access_read(security, err);
    if (status != HF_OK || config->token_audience[0] == '\0')
        return status;
    security->reviews = hf_reviews_new(loop, config);
    return security->reviews != NULL ? HF_OK
                                     : hf_error_set(err, HF_NO_MEMORY, "out of memory or threads");
}

void hf_security_free(struct hf_security *security)
{
    if (security == NULL)
        return;
    hf_tls_context_free(security->tls);
    hf_access_free(security->access);
    hf_free(security);
}

enum hf_status hf_security_new(struct hf_security **out_security, uv_loop_t *loop,
                               const struct hf_config *config, struct hf_error *err)
{
    struct hf_security *security = hf_calloc(1, sizeof *security);

    if (security == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    security->config = config;
    enum hf_status status = exposure_check(config, err);
    if (status == HF_OK)
        status = tls_open(security, err);
    if (status == HF_OK)
        status = access_open(security, loop, err);
    if (status != HF_OK) {
        hf_security_free(security);
        return status;
    }
    *out_security = security;
    return HF_OK;
}

void hf_security_close(struct hf_security *security)
{
    if (security != NULL)
        hf_reviews_close(security->reviews);
}

void hf_security_refresh(struct hf_security *security)
{
    tls_refresh(security);
    access_refresh(security);
}

const struct hf_access *hf_security_access(const struct hf_security *security)
{
    return security->access;
}

void hf_security_review(struct hf_service *service, struct hf_review *review)
{
    hf_review_start(hf_daemon_of(service)->security->reviews, review);
}

int64_t hf_security_certificate_ends_s(const struct hf_security *security)
{
    return security->tls != NULL ? hf_tls_context_ends_s(security->tls) : 0;
}

const struct hf_tls_context *hf_security_tls(const struct hf_security *security)
{
    return security->tls;
}
