/* Objects as files of HDFS. hdfs_op.h says where the other calls are.
 *
 *   read     GETFILESTATUS → OPEN (NameNode: where from) → GET (DataNode)
 *            absent: SETTIMES (NameNode: is it the active one?), and once more from the start
 */
#include "backends/hdfs/blob_hdfs.h"

#include "backends/common/backend.h"
#include "backends/hdfs/hadoop_cluster.h"
#include "backends/hdfs/hdfs_op.h"
#include "base/memory.h"
#include "base/text.h"
#include "base/uri.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    PAUSE_MS = 40,
    PAUSE_MAX_MS = 1500,
    TEMP_AGE_MS = 24 * 3600 * 1000, /* a temporary file this old belongs to a dead process */
};

/* ------------------------------------------------------------------- read, remove, settle */

static void read_begin(struct hf_hdfs_op *op);

/* Moves the answer's memory into the request. A length other than the one asked for is tried again:
 * the connection may have ended early. */
static void read_end(struct hf_hdfs_op *op)
{
    struct hf_buf *got = &op->http.response;
    bool whole = op->offset == 0 && op->length == 0;

    if (!whole && got->size != op->length) {
        hf_error_set(&op->error, HF_UNAVAILABLE, "hdfs: %s: received %zu bytes instead of %" PRIu64,
                     op->name, got->size, op->length);
        hf_hdfs_op_failed(op, ANSWER_ELSEWHERE, read_begin);
        return;
    }
    op->req->size = whole ? got->size : op->file_size;
    op->req->data = *got;
    hf_buf_init(got, 0);
    hf_hdfs_op_finish(op, HF_OK);
}

/* The NameNode could write an edit, so it is active: the read begins again, and absent then means
 * absent. A NameNode in safe mode writes no edits. It counts as active as well: safe mode may last
 * for an hour, and no leader could prove itself meanwhile. */
static void read_confirmed(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    if (answer == ANSWER_OK || answer == ANSWER_NOT_FOUND ||
        strcmp(hf_hdfs_exception_of(op->answer), "SafeModeException") == 0) {
        op->active = 1 + op->node;
        read_begin(op);
    } else {
        hf_hdfs_op_failed(op, answer, read_begin);
    }
}

/* Ends a read that has failed, or begins it again. The absence of a record proves to the journal
 * that it still leads. But a NameNode that was deposed and not stopped answers reads from its old
 * state, and so does an observer. Only the active one can write to the log of edits, so it is asked
 * to: the folder of the store gets a new time. If the file is absent after that, it was absent when
 * the read began. */
static void read_failed(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    if (answer != ANSWER_NOT_FOUND || op->hdfs->plain || op->hdfs->base.is_closing ||
        op->active == 1 + op->node) {
        hf_hdfs_op_failed(op, answer, read_begin);
        return;
    }
    hf_hdfs_url_begin(op, "", "SETTIMES");
    hf_hdfs_url_add(op, "&modificationtime=%" PRIu64 "&accesstime=-1", hf_clock_wall_ms());
    hf_hdfs_namenode_call(op, "PUT", read_confirmed);
}

static void read_verified(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    read_failed(op, answer == ANSWER_OK ? ANSWER_ELSEWHERE : answer);
}

static void read_done(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    if (answer == ANSWER_OK) {
        read_end(op);
        return;
    }
    /* An HttpFS opens the file only with this request, and answers 404 without an exception when it
     * is absent. A gateway may answer the same for reasons of its own, so the file's status
     * decides. */
    if (op->http.code == 404 && hf_hdfs_exception_of(op->answer)[0] == '\0' && !op->too_large &&
        !op->hdfs->base.is_closing) {
        hf_hdfs_url_begin(op, op->name, "GETFILESTATUS");
        hf_hdfs_namenode_call(op, "GET", read_verified);
        return;
    }
    if (op->too_large)
        hf_hdfs_op_finish(op, HF_TOO_LARGE);
    else if (answer == ANSWER_REFUSED && !op->hdfs->base.is_closing)
        read_failed(op, ANSWER_ELSEWHERE);
    else
        read_failed(op, answer);
}

static void read_located(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    if (answer == ANSWER_OK && !hf_hdfs_location_keep(op))
        answer = ANSWER_REFUSED;
    if (answer != ANSWER_OK) {
        read_failed(op, answer);
        return;
    }
    hf_hdfs_datanode_prepare(op, "GET", op->limit, read_done);
    op->http.may_resend = true;
    hf_hdfs_request_send(op);
}

static void read_open(struct hf_hdfs_op *op)
{
    hf_hdfs_url_begin(op, op->name, "OPEN");
    hf_hdfs_url_add(op, "&noredirect=true");
    if (op->offset != 0 || op->length != 0)
        hf_hdfs_url_add(op, "&offset=%" PRIu64 "&length=%" PRIu64, op->offset, op->length);
    hf_hdfs_namenode_call(op, "GET", read_located);
}

/* The size decides whether the offset is valid and how many bytes have to come. */
static void read_statused(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    json_int_t size =
        json_integer_value(json_object_get(json_object_get(op->answer, "FileStatus"), "length"));

    if (answer != ANSWER_OK) {
        read_failed(op, answer);
        return;
    }
    op->file_size = size > 0 ? (uint64_t)size : 0;
    if (op->offset > op->file_size) {
        hf_error_set(&op->error, HF_INVALID, "hdfs: %s has only %" PRIu64 " bytes", op->name,
                     op->file_size);
        hf_hdfs_op_finish(op, HF_INVALID);
        return;
    }
    uint64_t left = op->file_size - op->offset;
    if (op->length == 0 || op->length > left)
        op->length = left;
    if (op->length > op->limit) {
        hf_error_set(&op->error, HF_TOO_LARGE, "hdfs: %s: more than %zu bytes", op->name,
                     op->limit);
        hf_hdfs_op_finish(op, HF_TOO_LARGE);
    } else if (op->length == 0) {
        op->req->size = op->file_size;
        hf_hdfs_op_finish(op, HF_OK);
    } else {
        read_open(op);
    }
}

/* A read of the whole object needs no size before, which saves a request for each record of the
 * log. */
static void read_begin(struct hf_hdfs_op *op)
{
    if (op->offset == 0 && op->length == 0) {
        read_open(op);
        return;
    }
    hf_hdfs_url_begin(op, op->name, "GETFILESTATUS");
    hf_hdfs_namenode_call(op, "GET", read_statused);
}

static void hdfs_read(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                      uint64_t offset, uint64_t length, size_t limit)
{
    struct hf_hdfs_op *op = hf_hdfs_op_new(hf_hdfs_of(blob), req, name);

    if (op == NULL)
        return;
    op->offset = offset;
    op->length = length;
    op->limit = limit;
    read_begin(op);
}

static void remove_begin(struct hf_hdfs_op *op);

static void remove_done(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    if (answer == ANSWER_OK || answer == ANSWER_NOT_FOUND)
        hf_hdfs_op_finish(op, HF_OK);
    else
        hf_hdfs_op_failed(op, answer, remove_begin);
}

static void remove_begin(struct hf_hdfs_op *op)
{
    hf_hdfs_url_begin(op, op->name, "DELETE");
    hf_hdfs_namenode_call(op, "DELETE", remove_done);
}

static void hdfs_remove(struct hf_blob *blob, struct hf_blob_req *req, const char *name)
{
    struct hf_hdfs_op *op = hf_hdfs_op_new(hf_hdfs_of(blob), req, name);

    if (op != NULL)
        remove_begin(op);
}

/* Nothing to flush: a NameNode has flushed its edits before it answers, and the DataNodes their
 * blocks when the files were closed. */
static void hdfs_settle(struct hf_blob *blob, struct hf_blob_req *req)
{
    hf_blob_turn_answer(&hf_hdfs_of(blob)->turn, req, HF_OK);
}

/* ----------------------------------------------------------------------- open and close */

static const struct hf_blob_ops hdfs_ops;

static void sweep_page(struct hf_hdfs_op *op);

/* Removes the old files of a page. Goes on to the next page only when this one had none: so one
 * start sends few requests, and the next start finds the rest. */
static void page_swept(struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    bool goes_on = false;
    json_t *entries =
        answer == ANSWER_OK ? hf_hdfs_folder_take(op, op->after, sizeof op->after, &goes_on) : NULL;
    json_t *entry;
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        char temp[HF_BLOB_NAME_MAX + 2];
        const char *suffix = json_string_value(json_object_get(entry, "pathSuffix"));
        json_int_t changed = json_integer_value(json_object_get(entry, "modificationTime"));
        if (suffix == NULL || strlen(suffix) > 200 || !hf_blob_name_is_valid(suffix) ||
            (uint64_t)changed + TEMP_AGE_MS > hf_clock_wall_ms())
            continue;
        snprintf(temp, sizeof temp, TEMP_FOLDER "/%s", suffix);
        hf_hdfs_temp_forget(op->hdfs, temp);
        goes_on = false;
    }
    if (goes_on)
        sweep_page(op);
    else
        hf_hdfs_op_finish(op, HF_OK);
}

static void sweep_page(struct hf_hdfs_op *op)
{
    hf_hdfs_folder_ask(op, op->name, op->after, page_swept);
}

/* Removes temporary files that dead processes left a day ago or longer. A younger one may be in
 * use. Should a wrong clock remove one in use, its create fails at the rename and reports that
 * nothing was written. */
static void sweep_old_files(struct hf_hdfs *hdfs)
{
    struct hf_hdfs_op *op = hf_hdfs_op_new(hdfs, NULL, TEMP_FOLDER);

    if (op != NULL)
        sweep_page(op);
}

static enum hf_status namenodes_parse(struct hf_hdfs *hdfs, const char *text, struct hf_error *err)
{
    while (*text != '\0') {
        size_t size = strcspn(text, ", ");
        if (size > 0) {
            if (hdfs->namenode_count == HF_BLOB_HDFS_NAMENODES_MAX ||
                size >= sizeof hdfs->namenodes[0] ||
                (strncmp(text, "http://", 7) != 0 && strncmp(text, "https://", 8) != 0))
                return hf_error_set(err, HF_INVALID,
                                    "hdfs.namenodes: '%.200s' is not a list of up to %d addresses "
                                    "like http://namenode:9870",
                                    text, HF_BLOB_HDFS_NAMENODES_MAX);
            char *to = hdfs->namenodes[hdfs->namenode_count++];
            snprintf(to, sizeof hdfs->namenodes[0], "%.*s", (int)size, text);
            if (to[size - 1] == '/')
                to[size - 1] = '\0';
        }
        text += size + (text[size] != '\0');
    }
    if (hdfs->namenode_count == 0)
        return hf_error_set(err, HF_INVALID,
                            "hdfs.namenodes: specify the NameNodes' HTTP addresses, for example "
                            "http://nn1:9870,http://nn2:9870");
    return HF_OK;
}

/* The GSS library reads both variables from the environment. A credentials cache that the user has
 * set stays. Only the first call writes, because other threads may read the environment later. */
void hf_hdfs_environment_set(const struct hf_config *config)
{
    const char *keytab = getenv("KRB5_CLIENT_KTNAME");

    if (config->hdfs_keytab[0] == '\0' || config->hdfs_token_file[0] != '\0')
        return;
    if (keytab == NULL || strcmp(keytab, config->hdfs_keytab) != 0)
        setenv("KRB5_CLIENT_KTNAME", config->hdfs_keytab, 1);
    if (getenv("KRB5CCNAME") == NULL)
        setenv("KRB5CCNAME", "MEMORY:holdfast", 0);
}

static enum hf_status user_take(struct hf_hdfs *hdfs, const char *user, struct hf_error *err)
{
    if (strlen(user) >= sizeof hdfs->user || user[strcspn(user, "&?=#% /")] != '\0')
        return hf_error_set(err, HF_INVALID, "hdfs.user: '%.64s' is not a valid user name", user);
    snprintf(hdfs->user, sizeof hdfs->user, "%s", user);
    return HF_OK;
}

/* Takes the NameNodes, the user and the kind of authentication as Hadoop's own client would. */
static enum hf_status hadoop_take(struct hf_hdfs *hdfs, const struct hf_uri *uri,
                                  const struct hf_config *config, struct hf_error *err)
{
    struct hf_hadoop_conf conf = {.values = NULL};
    char namenodes[HF_CONFIG_TEXT_MAX];
    char authority[HF_CONFIG_TEXT_MAX];
    struct passwd entry;
    struct passwd *login = NULL;
    char texts[4096];

    snprintf(authority, sizeof authority, "%.*s", (int)uri->authority_size, uri->authority);
    enum hf_status status = hf_hadoop_conf_load(&conf, config, err);
    if (status == HF_OK)
        status = hf_hadoop_namenodes(&conf, authority, namenodes, err);
    hdfs->kerberos |= hdfs->token[0] == '\0' && hf_hadoop_uses_kerberos(&conf);
    hf_hadoop_conf_release(&conf);
    if (status == HF_OK && !hdfs->kerberos && !hf_config_is_given(config, "hdfs.user")) {
        (void)getpwuid_r(geteuid(), &entry, texts, sizeof texts, &login);
        status = user_take(hdfs,
                           hf_text_or(getenv("HADOOP_USER_NAME"),
                                      login != NULL ? login->pw_name : config->hdfs_user),
                           err);
    }
    return status == HF_OK ? namenodes_parse(hdfs, namenodes, err) : status;
}

/* The root goes unescaped into every URL, hence the strict names. A token goes before the keytab.
 */
static enum hf_status settings_take(struct hf_hdfs *hdfs, const char *url,
                                    const struct hf_config *config, struct hf_error *err)
{
    const struct hf_uri uri = hf_uri_parse(url);
    const char *path = uri.path;
    const char *keytab = config->hdfs_keytab;
    size_t size = hf_path_size(path, 0);

    snprintf(hdfs->root, sizeof hdfs->root, "%.*s", (int)(size < ROOT_MAX ? size : 0), path);
    if ((hdfs->root[0] != '/' || !hf_blob_name_is_valid(hdfs->root + 1)) &&
        (!hdfs->plain || path[0] != '/' || size > 0))
        return hf_error_set(err, HF_INVALID,
                            "store: '%.200s' is not a valid HDFS directory: expected a path like "
                            "/a/b with the characters [A-Za-z0-9._-], up to %d bytes",
                            path, ROOT_MAX - 1);
    if (user_take(hdfs, config->hdfs_user, err) != HF_OK)
        return HF_INVALID;
    snprintf(hdfs->token_file, sizeof hdfs->token_file, "%s", config->hdfs_token_file);
    hf_hdfs_token_refresh(hdfs);
    if (hdfs->token_file[0] != '\0' && hdfs->token[0] == '\0')
        return hf_error_set(err, HF_INVALID,
                            "hdfs.delegation-token-file: '%.300s' contains no token",
                            hdfs->token_file);
    hdfs->kerberos = keytab[0] != '\0' && hdfs->token[0] == '\0';
    if (hdfs->kerberos) {
        struct stat st;
        if (stat(keytab, &st) != 0)
            return hf_error_set(err, HF_INVALID, "hdfs.kerberos.keytab: '%.300s' cannot be read",
                                keytab);
        hf_hdfs_environment_set(config);
    }
    hdfs->request_ms = config->hdfs_timeout;
    hdfs->retries.tried_ms = config->hdfs_retry_time;
    hdfs->retries.pause_ms = PAUSE_MS;
    hdfs->retries.pause_max_ms = PAUSE_MAX_MS;
    return config->hdfs_namenodes[0] != '\0' ? namenodes_parse(hdfs, config->hdfs_namenodes, err)
                                             : hadoop_take(hdfs, &uri, config, err);
}

enum hf_status hf_blob_hdfs_open(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                                 bool plain, const struct hf_config *config, struct hf_error *err)
{
    struct hf_hdfs *hdfs = hf_calloc(1, sizeof *hdfs);

    if (hdfs == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "store: no memory");
    hdfs->base.ops = &hdfs_ops;
    hf_random_hex(hdfs->temp_prefix, 12);
    hdfs->plain = plain;
    enum hf_status status = settings_take(hdfs, url, config, err);
    struct hf_http_client_options http = {.ca_file = config->hdfs_ca_file};
    if (status == HF_OK)
        status = hf_http_client_new(&hdfs->client, loop, &http, err);
    if (status != HF_OK) {
        hf_free(hdfs);
        return status;
    }
    hf_retries_init(&hdfs->retries, loop);
    hf_blob_turn_init(&hdfs->turn, &hdfs->base, loop);
    if (!hdfs->plain)
        sweep_old_files(hdfs);
    *out_blob = &hdfs->base;
    return HF_OK;
}

/* Calls back what sleeps or is sent, which ends as canceled. */
static void hdfs_close(struct hf_blob *blob)
{
    struct hf_hdfs *hdfs = hf_hdfs_of(blob);

    hdfs->turn.parts_open = 2;
    hf_retries_close(&hdfs->retries, hf_blob_turn_part_closed_cb, &hdfs->turn);
    hf_http_client_close(hdfs->client, hf_blob_turn_part_closed_cb, &hdfs->turn);
}

static void hdfs_counters(const struct hf_blob *blob, hf_blob_counter_cb take, void *arg)
{
    const struct hf_hdfs *hdfs = hf_hdfs_of(blob);

    take(arg, "requests_total",
         "Number of HTTP requests sent to the metadata store (object stores and HDFS).",
         hdfs->requests);
    take(arg, "retries_total",
         "Number of retried HTTP requests to the metadata store (object stores and HDFS).",
         hdfs->retries.count);
    take(arg, "failovers_total", "Number of switches to another HDFS NameNode.", hdfs->failovers);
    take(arg, "doubts_total", "Number of HDFS renames whose response was lost.", hdfs->doubts);
}

static const struct hf_blob_ops hdfs_ops = {
    .scheme = "hdfs",
    .close = hdfs_close,
    .create = hf_hdfs_create,
    .read = hdfs_read,
    .list = hf_hdfs_list,
    .remove = hdfs_remove,
    .settle = hdfs_settle,
    .writer_open = hf_hdfs_writer_open,
    .writer_write = hf_hdfs_writer_write,
    .writer_commit = hf_hdfs_writer_commit,
    .writer_abort = hf_hdfs_writer_abort,
    .counters = hdfs_counters,
};

#define EXAMPLE "hdfs://nameservice/folder"

static enum hf_status open_url(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                               const struct hf_backend_options *options, struct hf_error *err)
{
    if (!hf_uri_is_remote(url) || hf_uri_parse(url).path_size == 0)
        return hf_error_set(err, HF_INVALID, "store: '%.200s' is not " EXAMPLE, url);
    return hf_blob_hdfs_open(out_blob, loop, url, options->plain, options->config, err);
}

static const char *least_namenode(const struct hf_blob *blob)
{
    const struct hf_hdfs *hdfs = hf_hdfs_of(blob);
    const char *least = hdfs->namenodes[0];

    for (unsigned i = 1; i < hdfs->namenode_count; i++) {
        if (strcmp(hdfs->namenodes[i], least) < 0)
            least = hdfs->namenodes[i];
    }
    return least;
}

#define FOR_HDFS_USER " for hdfs.user or the Kerberos principal"

const struct hf_backend hf_backend_hdfs = {
    .scheme = "hdfs",
    .example = EXAMPLE,
    .kind = HF_BACKEND_FILE_SYSTEM,
    .open = open_url,
    .rename = hf_blob_hdfs_move,
    .list_folder = hf_hdfs_list_folder,
    .access = hf_hdfs_access,
    .server = least_namenode,
    .prepare = hf_hdfs_environment_set,
    .permissions = {.create = "write access to the directory" FOR_HDFS_USER,
                    .read = "read access to the files" FOR_HDFS_USER,
                    .list = "read access to the directory" FOR_HDFS_USER,
                    .remove = "write access to the directory" FOR_HDFS_USER},
    .plan_directory = "hd",
};
