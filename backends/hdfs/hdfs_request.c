/* The URL of a request chooses the NameNode and says who we are; a 401 is answered by the same
 * request with SPNEGO.
 *
 * Decisions are made on the `exception` of an answer, the name of the Java class that the NameNode
 * threw, never on the HTTP code (nearly all are 403), and with one exception (is_below_a_file)
 * never on the message.
 */
#include "backends/hdfs/hdfs_op.h"

#include "backends/common/json_buf.h"
#include "base/encoding.h"
#include "base/log.h"
#include "base/text.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum {
    CONNECT_MS = 5 * 1000,
    /* Milliseconds. A DataNode that asks a NameNode which has just died sleeps for up to 15 s
     * between its tries. After a silence of this length the data is sent again, to another place;
     * it doubles from try to try. Not applied when many requests are under way, since their load
     * may then be the cause. */
    SILENCE_MS = 3 * 1000,
    FEW_REQUESTS = 8,
    TOKEN_LOOK_MS = 5 * 1000, /* between looks at the file of the delegation token */
};

/* Reads the delegation token again now and then: something outside renews it. While its file is
 * being written it is empty or cut, and calls with such a token fail for good. So the old token
 * stays until the new file has rested: its time is TOKEN_LOOK_MS ago, or, as clocks may differ, the
 * same as at the last look. The token ends at the first character that would end it in a URL. */
void hf_hdfs_token_refresh(struct hf_hdfs *hdfs)
{
    uint64_t now = hf_clock_now_ms();
    char token[TOKEN_MAX];
    struct stat st;

    if (hdfs->token_file[0] == '\0' ||
        (hdfs->token_looked_ms != 0 && now - hdfs->token_looked_ms < TOKEN_LOOK_MS))
        return;
    hdfs->token_looked_ms = now;
    FILE *file = fopen(hdfs->token_file, "re");
    if (file == NULL)
        return;
    hf_encoding_mend(token, fread(token, 1, sizeof token - 1, file), sizeof token);
    token[strcspn(token, " \t\r\n&#")] = '\0';
    bool is_known = fstat(fileno(file), &st) == 0; /* after the read: shows a write beside it */
    fclose(file);
    if (!is_known || token[0] == '\0')
        return;
    uint64_t written_ms =
        (uint64_t)st.st_mtim.tv_sec * 1000 + (uint64_t)st.st_mtim.tv_nsec / 1000000;
    bool rests =
        written_ms == hdfs->token_written_ms || written_ms + TOKEN_LOOK_MS <= hf_clock_wall_ms();
    hdfs->token_written_ms = written_ms;
    if (rests || hdfs->token[0] == '\0')
        memcpy(hdfs->token, token, sizeof token);
}

void hf_hdfs_url_add(struct hf_hdfs_op *op, const char *format, ...)
{
    size_t size = strlen(op->url);
    va_list args;

    va_start(args, format);
    int n = vsnprintf(op->url + size, sizeof op->url - size, format, args);
    va_end(args);
    hf_assert(n >= 0 && (size_t)n < sizeof op->url - size); /* the parts are bounded */
}

void hf_hdfs_url_add_text(struct hf_hdfs_op *op, const char *text, const char *also)
{
    bool fits = hf_percent_encode(op->url, sizeof op->url, text, also);

    hf_assert(fits); /* the parts are bounded */
}

void hf_hdfs_url_begin(struct hf_hdfs_op *op, const char *path, const char *operation)
{
    struct hf_hdfs *hdfs = op->hdfs;

    hf_hdfs_token_refresh(hdfs);
    op->node = hdfs->active;
    op->url[0] = '\0';
    hf_hdfs_url_add(op, "%s/webhdfs/v1%s%s", hdfs->namenodes[op->node], hdfs->root,
                    path[0] != '\0' || hdfs->root[0] == '\0' ? "/" : "");
    hf_hdfs_url_add_text(op, path, "/-_.");
    hf_hdfs_url_add(op, "?op=%s", operation);
    if (hdfs->token[0] != '\0')
        hf_hdfs_url_add(op, "&delegation=%s", hdfs->token);
    else if (!hdfs->kerberos && hdfs->user[0] != '\0')
        hf_hdfs_url_add(op, "&user.name=%s", hdfs->user);
}

/* A text of {"RemoteException": {…}}; "" without one. */
static const char *remote_text(const json_t *answer, const char *field)
{
    return hf_json_text(json_object_get(answer, "RemoteException"), field);
}

const char *hf_hdfs_exception_of(const json_t *answer)
{
    return remote_text(answer, "exception");
}

/* What a person can do about a refusal, to be appended to its text; "" when nothing is known. */
static const char *advice_for(const struct hf_hdfs_op *op, const char *exception)
{
    static const struct {
        const char *exception;
        const char *advice;
    } table[] = {
        {"AccessControlException", "; check hdfs.user and the permissions of that directory"},
        {"SecurityException", "; check hdfs.kerberos.keytab or hdfs.delegation-token-file"},
        {"InvalidToken", "; check hdfs.delegation-token-file"},
        {"AuthenticationException", "; check hdfs.kerberos.keytab, or run kinit"},
        {"InvalidPathException", "; check the directory in 'store'"},
    };

    for (size_t i = 0; i < HF_COUNT_OF(table); i++) {
        if (strcmp(table[i].exception, exception) == 0)
            return table[i].advice;
    }
    if (op->to_datanode)
        return "";
    return op->http.code == 401 ? "; the cluster requires authentication: check "
                                  "hdfs.kerberos.keytab or hdfs.delegation-token-file"
           : exception[0] == '\0'
               ? "; check that hdfs.namenodes lists the HTTP addresses of NameNodes"
               : "";
}

/* The same for a request without an answer. */
static const char *advice_for_cause(const struct hf_hdfs_op *op)
{
    switch (op->http.cause) {
    case HF_HTTP_CAUSE_RESOLVE:
    case HF_HTTP_CAUSE_CONNECT:
        return op->to_datanode ? "; the NameNode returned this DataNode address: check that it is "
                                 "reachable from this host (dfs.datanode.hostname)"
                               : "; check hdfs.namenodes";
    case HF_HTTP_CAUSE_CUT:
    case HF_HTTP_CAUSE_PROTOCOL:
    case HF_HTTP_CAUSE_URL:
        return op->to_datanode
                   ? ""
                   : "; check that hdfs.namenodes lists the HTTP ports, not the RPC ports";
    case HF_HTTP_CAUSE_TRUST:
    case HF_HTTP_CAUSE_TLS:
        return "; check hdfs.ca-file and the scheme (http or https) in hdfs.namenodes";
    case HF_HTTP_CAUSE_NONE:
    case HF_HTTP_CAUSE_TIME:
    case HF_HTTP_CAUSE_LOCAL:
        break;
    }
    return "";
}

/* Sets the error's text. Only the first line of the message: a DataNode sends a whole stack trace.
 */
static void message_keep(struct hf_hdfs_op *op, const char *exception)
{
    const char *message = remote_text(op->answer, "message");
    char line[256];

    snprintf(line, sizeof line, "%.*s", (int)strcspn(message, "\r\n"), message);
    hf_error_set(&op->error, HF_UNAVAILABLE, "hdfs: %s returned HTTP %d%s%s%s%s%s",
                 op->to_datanode ? "a DataNode" : op->hdfs->namenodes[op->node], op->http.code,
                 exception[0] != '\0' ? " " : "", exception, line[0] != '\0' ? ": " : "", line,
                 advice_for(op, exception));
}

/* The only message that decides anything: a path below a file is reported as a lack of permission
 * to pass through it (Hadoop's FSPermissionChecker), and only the last words tell the two apart. */
static bool is_below_a_file(const struct hf_hdfs_op *op)
{
    return strstr(remote_text(op->answer, "message"), "(is not a directory)") != NULL;
}

/* Names as Hadoop's classes have them (org.apache.hadoop.hdfs, .ipc, .fs, .security). */
static enum hf_hdfs_answer answer_of_exception(struct hf_hdfs_op *op, const char *exception)
{
    static const struct {
        const char *exception;
        enum hf_hdfs_answer answer;
    } table[] = {
        {"FileNotFoundException", ANSWER_NOT_FOUND},
        {"FileAlreadyExistsException", ANSWER_EXISTS},
        {"StandbyException", ANSWER_ELSEWHERE},
        {"ObserverRetryOnActiveException", ANSWER_ELSEWHERE},
        {"RetriableException", ANSWER_ELSEWHERE},
        {"SafeModeException", ANSWER_ELSEWHERE},
        {"RecoveryInProgressException", ANSWER_ELSEWHERE},
        {"AlreadyBeingCreatedException", ANSWER_ELSEWHERE},
        {"LeaseExpiredException", ANSWER_ELSEWHERE},
        {"DSQuotaExceededException", ANSWER_FULL},
        {"NSQuotaExceededException", ANSWER_FULL},
        {"QuotaExceededException", ANSWER_FULL},
        {"QuotaByStorageTypeExceededException", ANSWER_FULL},
        {"AccessControlException", ANSWER_REFUSED},
        {"SecurityException", ANSWER_REFUSED},
        {"InvalidToken", ANSWER_REFUSED},
        {"IllegalArgumentException", ANSWER_REFUSED},
        {"UnsupportedOperationException", ANSWER_REFUSED},
        {"InvalidPathException", ANSWER_REFUSED},
        {"ParentNotDirectoryException", ANSWER_REFUSED},
        {"PathIsNotEmptyDirectoryException", ANSWER_EXISTS},
    };

    for (size_t i = 0; i < HF_COUNT_OF(table); i++) {
        if (strcmp(table[i].exception, exception) == 0)
            return table[i].answer == ANSWER_REFUSED && is_below_a_file(op) ? ANSWER_NOT_FOUND
                                                                            : table[i].answer;
    }
    /* Any other exception, IOException above all ("could only be written to 0 of the 1
     * minReplication nodes"), means that nothing was done. Not for a rename, which may have been;
     * and not for a 5xx without an exception, which may come from a gateway that has passed the
     * request on. */
    if (op->renaming || (exception[0] == '\0' && op->http.code >= 500))
        return ANSWER_LOST;
    return ANSWER_ELSEWHERE;
}

/* Reads {"boolean":true} or {"boolean":false} without a parser, which could run out of memory: a
 * rename that was done must not become unknown for that. False for any other body. */
static bool rename_judge(struct hf_hdfs_op *op, struct hf_bytes body)
{
    static const char yes[] = "true", no[] = "false";

    if (body.size == 0)
        return true;
    op->is_refused = memmem(body.data, body.size, no, sizeof no - 1) != NULL;
    return op->is_refused || memmem(body.data, body.size, yes, sizeof yes - 1) != NULL;
}

/* Sorts any outcome of a request, and keeps the parsed body in op->answer for the next step. */
static enum hf_hdfs_answer answer_of(struct hf_hdfs_op *op, enum hf_status status)
{
    json_decref(op->answer);
    op->answer = NULL;
    if (status != HF_OK) {
        hf_error_set(&op->error, HF_UNAVAILABLE, "hdfs: %s%s", op->http.error.text,
                     advice_for_cause(op));
        op->too_large = status == HF_TOO_LARGE;
        op->no_memory = status == HF_NO_MEMORY;
        if (op->too_large)
            return ANSWER_REFUSED;
        return op->http.may_have_arrived ? ANSWER_LOST : ANSWER_ELSEWHERE;
    }
    if (op->http.code / 100 == 2 && op->to_datanode)
        return ANSWER_OK;
    struct hf_bytes body = hf_buf_bytes(&op->http.response);
    if (op->http.code / 100 == 2 && op->renaming && rename_judge(op, body))
        return ANSWER_OK;
    if (body.size > 0 && !op->http.response_is_cut)
        op->answer = json_loadb((const char *)body.data, body.size, 0, NULL);
    if (op->http.code / 100 == 2) {
        if (body.size == 0 || op->answer != NULL)
            return ANSWER_OK;
        hf_error_set(&op->error, HF_UNAVAILABLE,
                     "hdfs: the response from %s is not JSON; hdfs.namenodes must list the HTTP "
                     "addresses of NameNodes or of an HttpFS server",
                     op->hdfs->namenodes[op->node]);
        return ANSWER_LOST;
    }
    const char *exception = hf_hdfs_exception_of(op->answer);
    message_keep(op, exception);
    return answer_of_exception(op, exception);
}

/* Turns all calls to the next NameNode when this one shows that it does not serve. Operations that
 * were sent to the old one find op->node != active, and do not turn a second time. */
static void node_leave(struct hf_hdfs_op *op, enum hf_status status)
{
    static const char *const reasons[] = {"StandbyException", "ObserverRetryOnActiveException",
                                          "RetriableException", "SafeModeException"};
    struct hf_hdfs *hdfs = op->hdfs;
    const char *exception = hf_hdfs_exception_of(op->answer);
    bool leaves = status == HF_UNAVAILABLE || status == HF_TIMEOUT ||
                  (status == HF_OK && exception[0] == '\0');

    for (size_t i = 0; i < HF_COUNT_OF(reasons); i++)
        leaves = leaves || strcmp(exception, reasons[i]) == 0;
    if (!leaves || op->node != hdfs->active || hdfs->namenode_count == 1)
        return;
    hdfs->active = (hdfs->active + 1) % hdfs->namenode_count;
    hdfs->is_active_known = false;
    hdfs->failovers++;
    hf_log_info("hdfs.namenode", "from=%s to=%s reason=%s", hdfs->namenodes[op->node],
                hdfs->namenodes[hdfs->active], hf_log_quote(op->error.text).text);
}

/* A 401 is answered once by the same request with SPNEGO; the cookie from that serves all later
 * ones. */
static void request_done(struct hf_http_request *http, enum hf_status status)
{
    struct hf_hdfs_op *op = http->arg;
    struct hf_hdfs *hdfs = op->hdfs;

    if (hdfs->base.is_closing && status == HF_CANCELED) {
        op->error = http->error;
        op->then(op, op->http.may_have_arrived ? ANSWER_LOST : ANSWER_REFUSED);
        return;
    }
    if (status == HF_OK && http->code == 401 && hdfs->kerberos && !op->to_datanode &&
        !op->has_negotiated) {
        hdfs->cookie[0] = '\0';
        op->has_negotiated = true;
        hf_hdfs_request_send(op);
        return;
    }
    if (status == HF_OK && op->has_negotiated && !op->to_datanode &&
        strncmp(op->cookie, "hadoop.auth=", 12) == 0)
        snprintf(hdfs->cookie, sizeof hdfs->cookie, "%.*s", (int)strcspn(op->cookie, ";"),
                 op->cookie);
    op->no_memory = false;
    enum hf_hdfs_answer answer = answer_of(op, status);
    if ((answer == ANSWER_ELSEWHERE || answer == ANSWER_LOST) && !op->to_datanode)
        node_leave(op, status);
    else if (!op->to_datanode && !op->locating && op->node == hdfs->active &&
             (answer == ANSWER_OK || answer == ANSWER_NOT_FOUND || answer == ANSWER_EXISTS))
        hdfs->is_active_known = true;
    op->then(op, answer);
}

void hf_hdfs_request_send(struct hf_hdfs_op *op)
{
    struct hf_hdfs *hdfs = op->hdfs;

    if (hdfs->base.is_closing) { /* after a pause, or the next step of a call */
        hf_hdfs_op_finish(op,
                          hf_error_set(&op->error, HF_CANCELED, "hdfs: the store is being closed"));
        return;
    }
    op->header_count = 0;
    if (op->http.method[0] == 'P') /* PUT, POST */
        op->headers[op->header_count++] =
            (struct hf_http_header){"Content-Type", "application/octet-stream"};
    if (!op->to_datanode && hdfs->cookie[0] != '\0' && !op->has_negotiated)
        op->headers[op->header_count++] = (struct hf_http_header){"Cookie", hdfs->cookie};
    op->http.headers = op->headers;
    op->http.header_count = op->header_count;
    op->http.negotiate = op->has_negotiated && !op->to_datanode;
    hf_buf_clear(&op->http.response);
    hdfs->requests++;
    hf_http_start(hdfs->client, &op->http, request_done);
}

void hf_hdfs_request_prepare(struct hf_hdfs_op *op, const char *method, bool to_datanode,
                             size_t limit, hf_hdfs_step then)
{
    hf_http_request_release(&op->http);
    op->http = (struct hf_http_request){
        .arg = op,
        .method = method,
        .url = op->url,
        .connect_ms = CONNECT_MS,
        .total_ms = op->hdfs->request_ms,
        .fields = op->fields,
        .field_count = 1,
    };
    hf_buf_init(&op->http.response, limit);
    op->cookie[0] = '\0';
    op->to_datanode = to_datanode;
    op->locating = false;
    op->has_negotiated = op->hdfs->kerberos && op->hdfs->cookie[0] == '\0' && !to_datanode;
    op->then = then;
    op->renaming = false;
}

void hf_hdfs_datanode_prepare(struct hf_hdfs_op *op, const char *method, size_t limit,
                              hf_hdfs_step then)
{
    const uint64_t silence_ms = (uint64_t)SILENCE_MS << (op->data_tries < 8 ? op->data_tries : 8);

    hf_hdfs_request_prepare(op, method, true, limit, then);
    if (hf_http_client_load(op->hdfs->client) <= FEW_REQUESTS && silence_ms < op->http.total_ms)
        op->http.stall_ms = silence_ms;
    /* Flink's files share a link of unknown speed, so only silence ends their transfers. */
    if (op->hdfs->base.has_foreign_names) {
        if (op->http.stall_ms == 0)
            op->http.stall_ms = op->http.total_ms;
        op->http.total_ms = 0;
    }
    op->data_tries++;
}

void hf_hdfs_namenode_call(struct hf_hdfs_op *op, const char *method, hf_hdfs_step then)
{
    hf_hdfs_request_prepare(op, method, false, ANSWER_MAX, then);
    hf_hdfs_request_send(op);
}

/* The URL is encoded already, except for characters outside of ASCII. */
bool hf_hdfs_location_keep(struct hf_hdfs_op *op)
{
    const char *location = json_string_value(json_object_get(op->answer, "Location"));

    if (location == NULL || 3 * strlen(location) >= sizeof op->url ||
        strncmp(location, "http", 4) != 0) {
        hf_error_set(&op->error, HF_UNAVAILABLE,
                     "hdfs: %s returned no DataNode address (the noredirect parameter requires "
                     "Hadoop 2.9 or later)",
                     op->hdfs->namenodes[op->node]);
        return false;
    }
    op->url[0] = '\0';
    hf_hdfs_url_add_text(op, location, "%-._~:/?#[]@!$&'()*+,;=");
    return true;
}
