/* One mail by libcurl, on a worker thread.
 *
 * A server may refuse some recipients and take others. curl goes on without the refused ones,
 * but does not say which they were. So this file follows the dialogue through curl's trace: the
 * last RCPT TO, and the server's answer to that.
 */
#include "loop/smtp.h"

#include "base/log.h"
#include "base/memory.h"

#include <curl/curl.h>
#include <stdio.h>
#include <string.h>

/* ADDRESS_MAX: 64 bytes before the '@' and 255 after it (RFC 5321 section 4.5.3.1). ANSWER_MAX:
 * what is kept of a refusal. */
enum { ADDRESS_MAX = 320, ANSWER_MAX = 160 };

/* Send to the others when a recipient is refused. The option's name was misspelt before curl
 * 8.2.0. */
#if LIBCURL_VERSION_NUM >= 0x080200
#define GO_ON_WITHOUT_REFUSED CURLOPT_MAIL_RCPT_ALLOWFAILS
#else
#define GO_ON_WITHOUT_REFUSED CURLOPT_MAIL_RCPT_ALLLOWFAILS
#endif

/* A mail on its way; `at`: bytes of the message that curl has taken. */
struct sending {
    struct hf_bytes message;
    const atomic_bool *cancel;
    size_t at;
    /* The recipient that the server has not answered about yet; "": none. */
    char asked[ADDRESS_MAX + 3];
    /* The last one that was refused; "": none. */
    char refused[ADDRESS_MAX + 3];
    /* The server's answer about that one. */
    char refusal[ANSWER_MAX];
    /* The server has accepted at least one. */
    bool has_recipient;
};

/* curl asks for the next part of the message. */
static size_t read_cb(char *out, size_t one, size_t size, void *arg)
{
    struct sending *s = arg;
    size_t left = s->message.size - s->at;

    size *= one;
    if (size > left)
        size = left;
    if (size > 0)
        memcpy(out, s->message.data + s->at, size);
    s->at += size;
    return size;
}

/* What the server says outside of the dialogue is dropped; without this, curl would print it. */
static size_t write_cb(char *data, size_t one, size_t size, void *arg)
{
    (void)data;
    (void)arg;
    return one * size;
}

/* The server has answered about s->asked. Codes that begin with 2 accept it. */
static void recipient_judge(struct sending *s, const char *answer, size_t size)
{
    if (answer[0] == '2') {
        s->has_recipient = true;
    } else {
        snprintf(s->refusal, sizeof s->refusal, "%.*s", (int)size, answer);
        snprintf(s->refused, sizeof s->refused, "%s", s->asked);
        hf_log_warn("smtp.recipient_refused", "address=%s answer=%s", hf_log_quote(s->refused).text,
                    hf_log_quote(s->refusal).text);
    }
    s->asked[0] = '\0';
}

/* curl's trace has the password in it, so nothing of it is kept or logged except recipients and
 * the answers about them. */
static int trace_cb(CURL *easy, curl_infotype type, char *data, size_t size, void *arg)
{
    static const char ask[] = "RCPT TO:";
    enum { ASK_SIZE = sizeof ask - 1 };
    struct sending *s = arg;

    (void)easy;
    while (size > 0 && (data[size - 1] == '\n' || data[size - 1] == '\r'))
        size--;
    /* An answer may have several lines; all but the last have a '-' after the code (RFC 5321
     * section 4.2.1). */
    if (type == CURLINFO_HEADER_OUT && size > ASK_SIZE && memcmp(data, ask, ASK_SIZE) == 0)
        snprintf(s->asked, sizeof s->asked, "%.*s", (int)(size - ASK_SIZE), data + ASK_SIZE);
    else if (type == CURLINFO_HEADER_IN && s->asked[0] != '\0' && size >= 3 &&
             (size == 3 || data[3] != '-')) /* the last line of an answer */
        recipient_judge(s, data, size);
    return 0;
}

/* curl calls this about once a second, also while it waits. Not 0 ends the sending. */
static int progress_cb(void *arg, curl_off_t down, curl_off_t down_now, curl_off_t up,
                       curl_off_t up_now)
{
    const struct sending *s = arg;

    (void)down;
    (void)down_now;
    (void)up;
    (void)up_now;
    return atomic_load(s->cancel);
}

/* "<address>" from one entry of a list: the address itself, or "Name <address>". False: not an
 * address. */
static bool address_take(const char *text, size_t size, char out[ADDRESS_MAX + 3])
{
    const char *open = memchr(text, '<', size);

    if (open != NULL) {
        const char *close = memchr(open, '>', size - (size_t)(open - text));
        if (close == NULL)
            return false;
        text = open + 1;
        size = (size_t)(close - text);
    }
    while (size > 0 && *text == ' ') {
        text++;
        size--;
    }
    while (size > 0 && text[size - 1] == ' ')
        size--;
    if (size == 0 || size > ADDRESS_MAX || memchr(text, '@', size) == NULL ||
        memchr(text, ' ', size) != NULL)
        return false;
    snprintf(out, ADDRESS_MAX + 3, "<%.*s>", (int)size, text);
    return true;
}

/* Splits the list at its commas. `out` is the caller's to free, also after an error. */
static enum hf_status recipients_take(const char *to, struct curl_slist **out, struct hf_error *err)
{
    char address[ADDRESS_MAX + 3];
    size_t count = 0;

    for (;;) {
        size_t size = strcspn(to, ",");
        if (!address_take(to, size, address) || count == HF_SMTP_RECIPIENTS_MAX)
            return hf_error_set(err, HF_INVALID,
                                "'%.*s' is not a valid address, or there are too many recipients",
                                (int)(size < 80 ? size : 80), to);
        struct curl_slist *longer = curl_slist_append(*out, address);
        if (longer == NULL)
            return hf_error_set(err, HF_NO_MEMORY, "no memory");
        *out = longer;
        count++;
        if (to[size] == '\0')
            return HF_OK;
        to += size + 1;
    }
}

static void easy_set(CURL *easy, struct sending *s, const struct hf_config *config,
                     const char *password, const char *from, struct curl_slist *to)
{
    curl_easy_setopt(easy, CURLOPT_URL, config->alerts_email_server);
    curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)config->alerts_timeout);
    /* ALL: a server that offers no STARTTLS is refused, before any credentials are sent. */
    curl_easy_setopt(easy, CURLOPT_USE_SSL,
                     (long)(config->alerts_email_plain ? CURLUSESSL_TRY : CURLUSESSL_ALL));
    curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    if (config->alerts_ca_file[0] != '\0') {
        curl_easy_setopt(easy, CURLOPT_CAINFO, config->alerts_ca_file);
        curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    }
    if (config->alerts_email_user[0] != '\0') {
        curl_easy_setopt(easy, CURLOPT_USERNAME, config->alerts_email_user);
        curl_easy_setopt(easy, CURLOPT_PASSWORD, password);
    }
    curl_easy_setopt(easy, CURLOPT_MAIL_FROM, from);
    curl_easy_setopt(easy, CURLOPT_MAIL_RCPT, to);
    curl_easy_setopt(easy, GO_ON_WITHOUT_REFUSED, 1L);
    curl_easy_setopt(easy, CURLOPT_VERBOSE, 1L);
    curl_easy_setopt(easy, CURLOPT_DEBUGFUNCTION, trace_cb);
    curl_easy_setopt(easy, CURLOPT_DEBUGDATA, s);
    curl_easy_setopt(easy, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(easy, CURLOPT_READFUNCTION, read_cb);
    curl_easy_setopt(easy, CURLOPT_READDATA, s);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, write_cb);
    curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, progress_cb);
    curl_easy_setopt(easy, CURLOPT_XFERINFODATA, s);
}

/* Sends, and puts curl's result into words that contain neither user nor password. */
static enum hf_status mail_send(CURL *easy, const struct sending *s, struct hf_error *err)
{
    char text[CURL_ERROR_SIZE] = "";
    long code = 0;

    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, text);
    CURLcode result = curl_easy_perform(easy);
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &code);
    if (result == CURLE_OK)
        return HF_OK;
    if (result == CURLE_ABORTED_BY_CALLBACK)
        return hf_error_set(err, HF_CANCELED, "canceled");
    if (result == CURLE_URL_MALFORMAT || result == CURLE_UNSUPPORTED_PROTOCOL)
        return hf_error_set(err, HF_INVALID, "the server's URL is invalid");
    if (s->refused[0] != '\0' && !s->has_recipient)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "the server rejected every recipient, for example %s: %s", s->refused,
                            s->refusal);
    return hf_error_set(err, HF_UNAVAILABLE, "%s (SMTP code %ld)",
                        text[0] != '\0' ? text : curl_easy_strerror(result), code);
}

enum hf_status hf_smtp_send(const struct hf_config *config, const char *password,
                            struct hf_bytes message, const atomic_bool *cancel,
                            struct hf_error *err)
{
    /* curl_easy_perform returns when the mail was accepted or has failed, so everything can be
     * on this stack. */
    struct sending sending = {.message = message, .cancel = cancel};
    char from[ADDRESS_MAX + 3];
    struct curl_slist *to = NULL;
    CURL *easy = NULL;

    if (!address_take(config->alerts_email_from, strlen(config->alerts_email_from), from))
        return hf_error_set(err, HF_INVALID, "'%.80s' is not a valid address",
                            config->alerts_email_from);
    enum hf_status status = recipients_take(config->alerts_email_to, &to, err);
    if (status == HF_OK) {
        easy = curl_easy_init();
        if (easy == NULL)
            status = hf_error_set(err, HF_NO_MEMORY, "no memory");
    }
    if (status == HF_OK) {
        easy_set(easy, &sending, config, password, from, to);
        status = mail_send(easy, &sending, err);
    }
    curl_easy_cleanup(easy);
    curl_slist_free_all(to);
    return status;
}
