/* Decides when a source of keys (keys.h) is asked, and which keys serve meanwhile.
 *
 * New keys are fetched minutes before the old ones end, and the old ones serve until the new ones
 * are there. When the source is unreachable at that time, the old keys serve on: the clouds accept
 * keys past their end while their own services fail to renew them. A refusal ends that, whether by
 * the source or by the server.
 *
 * A refresh begins in hf_s3_credentials_now, when a request wants keys; no timer runs in between,
 * so an idle store asks nobody. refresh_go_on asks the source for its next request until there are
 * keys or an error, refresh_end records the outcome, and credentials_turn_cb answers the callers
 * that wait. If other credentials of the process are fetching the same keys, the refresh waits for
 * their outcome instead (refresh_share).
 */
#include "backends/cloud/credentials.h"

#include "backends/cloud/keys.h"
#include "backends/cloud/shared_keys.h"
#include "base/closed.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"
#include "loop/http_client.h"
#include "loop/program.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ANSWER_MAX = 64 * 1024,
    EARLY_S = 300, /* new keys are got this long before the old ones end */
    /* From one try to the next: */
    RETRY_MS = 10 * 1000,
    SERVED_RETRY_MS = 120 * 1000, /* while the old keys serve */
    /* Longer than calls are tried, as there may be no metadata service. */
    GUESS_RETRY_MS = 60 * 1000,
    PROGRAM_MS = 5 * 60 * 1000, /* a person may have to log in */
    FILE_AGE_MS = 60 * 1000,    /* keys from a file are this old at most */
    /* While a refresh waits for other credentials, and while it renews its own claim: */
    FOLLOW_TICK_MS = 5,
    FETCH_TICK_MS = HF_SHARED_KEYS_CLAIM_MS / 10,
};

/* Lists the sources that "auto" tries before the metadata service. */
#define NONE_CONFIGURED \
    "no credentials are configured in %s.access-key, %s, %s, profile '%.64s' or %s"
#define NONE_CONFIGURED_IN(source)                                       \
    (source)->words->settings, (source)->words->access_key_variables[0], \
        (source)->words->token_file_variable, (source)->profile,         \
        (source)->words->container_variable

/* In the order in which "auto" looks. */
static const struct hf_s3_source_type *const types[] = {
    &hf_s3_keys_static,    &hf_s3_keys_environment, &hf_s3_keys_web_identity, &hf_s3_keys_file,
    &hf_s3_keys_container, &hf_s3_keys_instance,    &hf_s3_keys_anonymous,
};

/* The keys of one store. `keys` are those in use; a refresh fills `fresh` and then replaces them at
 * once, so a request never sees half of each. */
struct hf_s3_credentials {
    struct hf_s3_source source;
    struct hf_http_client *client; /* NULL when no server is asked */
    /* Of 0 ms: answers `waiting` outside of the call that asked. Ticks during a shared refresh. */
    uv_timer_t turn;
    struct hf_s3_wait *waiting;
    struct hf_s3_keys keys;
    struct hf_s3_keys fresh; /* being filled in */
    bool has_keys;
    bool is_guess;    /* "auto" found nothing that is set up, and tries the metadata service */
    bool is_rejected; /* the server has refused the keys since they were got */
    bool is_away;     /* the source was unreachable at the last try, or gave keys that had ended */
    bool is_refused;  /* see hf_s3_credentials_are_refused */
    bool refreshing;
    bool is_shared;    /* the source asks a server or runs a program */
    bool is_following; /* the refresh waits for other credentials */
    struct hf_shared_keys shared;
    bool closing;
    uint64_t got_ms;       /* when keys were got */
    uint64_t tried_ms;     /* when a refresh was begun; 0: never */
    struct hf_error error; /* of the last refresh */
    char origin[320];      /* see hf_s3_credentials_origin */
    bool has_chain;
    struct hf_http_request request;
    struct hf_program program;
    /* The credentials that sign the source's requests; NULL: none. */
    struct hf_s3_credentials *base;
    struct hf_s3_wait base_wait;
    struct hf_closed closed;
};

/* --------------------------------------------------------------------------- what holds */

static bool keys_have_ended(const struct hf_s3_keys *keys)
{
    return keys->expires_s != 0 && keys->expires_s <= hf_clock_wall_ms() / 1000;
}

/* Keys past their end serve only while the source is unreachable and the server has not refused
 * them. */
static bool keys_are_usable(const struct hf_s3_credentials *c)
{
    return c->has_keys && (!keys_have_ended(&c->keys) || (c->is_away && !c->is_rejected));
}

/* Milliseconds that have to pass between the starts of two refreshes. Guards the source, which is
 * often a metadata service with a limit on requests, from every request of the store asking it. */
static uint64_t pause_ms(const struct hf_s3_credentials *c)
{
    if (c->is_guess && !c->has_keys)
        return GUESS_RETRY_MS;
    if (keys_have_ended(&c->keys) && c->error.text[0] == '\0')
        return 0; /* no request came before the end: refresh at once */
    return c->is_away && !c->is_rejected && keys_are_usable(c) ? SERVED_RETRY_MS : RETRY_MS;
}

/* ------------------------------------------------------------------------- a refresh */

static void credentials_turn_cb(uv_timer_t *turn);
static void credentials_timer_closed_cb(uv_handle_t *handle);
static void refresh_go_on(struct hf_s3_credentials *c, const struct hf_http_request *answer);

static void refresh_share(struct hf_s3_credentials *c);

static void credentials_turn_after(struct hf_s3_credentials *c, uint64_t delay_ms)
{
    int started = uv_timer_start(&c->turn, credentials_turn_cb, delay_ms, 0);
    hf_assert(started == 0);
}

static void credentials_want_turn(struct hf_s3_credentials *c)
{
    credentials_turn_after(c, 0);
}

/* Answers all callers that wait, unless a refresh is still under way. While closing, the last turn
 * also closes the timer. */
static void credentials_turn_cb(uv_timer_t *turn)
{
    struct hf_s3_credentials *c = turn->data;
    struct hf_s3_wait *wait = c->waiting;
    bool usable = keys_are_usable(c);
    enum hf_status status = c->closing ? HF_CANCELED : usable ? HF_OK : HF_UNAVAILABLE;
    struct hf_error error = c->error;

    if (c->refreshing && !c->closing) {
        if (c->is_following) {
            refresh_share(c);
        } else if (c->is_shared) {
            hf_shared_keys_renew(&c->shared);
            credentials_turn_after(c, FETCH_TICK_MS);
        }
        return;
    }
    if (c->closing)
        hf_error_set(&error, HF_CANCELED, "credentials: closed");
    else if (status != HF_OK && error.text[0] == '\0')
        hf_error_set(&error, HF_UNAVAILABLE, "credentials: the credentials from %s have expired",
                     c->origin);
    c->waiting = NULL;
    while (wait != NULL) {
        struct hf_s3_wait *next = wait->next;
        wait->cb(wait, status, status == HF_OK ? NULL : &error);
        wait = next;
    }
    if (c->closing && c->client == NULL && c->base == NULL && !c->program.is_running &&
        !uv_is_closing((uv_handle_t *)&c->turn))
        uv_close((uv_handle_t *)&c->turn, credentials_timer_closed_cb);
}

static void keys_note_new(struct hf_s3_credentials *c)
{
    c->has_keys = true;
    c->is_rejected = false;
    c->is_away = false;
    c->is_refused = false;
    c->got_ms = hf_clock_now_ms();
    c->error = (struct hf_error){0};
}

/* Takes the fresh keys over, or logs why there are none. Ends with a turn for the callers that
 * wait. */
static void refresh_end(struct hf_s3_credentials *c, enum hf_status status)
{
    const char *name = c->source.type->name;
    const char *settings = c->source.words->settings;
    bool is_final = (status != HF_UNAVAILABLE && status != HF_TIMEOUT) ||
                    c->source.arguments != NULL || (c->base != NULL && c->base->is_refused);

    if (c->is_shared && !c->is_following && !c->closing)
        hf_shared_keys_publish(&c->shared, &(struct hf_shared_fetch){status, c->error, is_final},
                               &c->fresh);
    c->refreshing = false;
    c->is_following = false;
    if (status == HF_FORBIDDEN && c->base != NULL)
        (void)hf_s3_credentials_reject(c->base);
    if (status == HF_OK) {
        c->keys = c->fresh;
        keys_note_new(c);
        if (keys_have_ended(&c->keys))
            status = hf_error_set(
                &c->error, HF_UNAVAILABLE,
                "the returned credentials have already expired; check this host's clock");
        else
            hf_log_debug("credentials.taken", "store=%s source=%s expires=%llu", settings, name,
                         (unsigned long long)c->keys.expires_s);
    }
    c->is_refused = status != HF_OK && !c->has_keys && is_final;
    c->is_away = status != HF_OK && status != HF_FORBIDDEN;
    if (status != HF_OK && !c->closing) {
        if (c->is_guess && !c->has_keys && c->has_chain)
            hf_error_wrap(&c->error, HF_UNAVAILABLE, "%s.credentials: none found; tried %s",
                          settings, c->origin);
        else if (c->is_guess && !c->has_keys)
            hf_error_wrap(&c->error, HF_UNAVAILABLE, NONE_CONFIGURED "; credentials from %s",
                          NONE_CONFIGURED_IN(&c->source), name);
        else
            hf_error_wrap(&c->error, HF_UNAVAILABLE, "credentials from %s", c->origin);
        hf_log_warn("credentials.failed", "store=%s source=%s keys=%s error=%s", settings, name,
                    !keys_are_usable(c)         ? "none"
                    : keys_have_ended(&c->keys) ? "expired"
                                                : "valid",
                    hf_log_quote(c->error.text).text);
    }
    explicit_bzero(&c->fresh, sizeof c->fresh);
    credentials_want_turn(c);
}

static void refresh_request_cb(struct hf_http_request *request, enum hf_status status)
{
    struct hf_s3_credentials *c = request->arg;

    if (c->closing) {
        refresh_end(c, HF_CANCELED);
    } else if (status != HF_OK) {
        c->error = request->error;
        refresh_end(c, HF_UNAVAILABLE);
    } else {
        refresh_go_on(c, request);
    }
}

/* One step of the source: keys, an error, or another request. The metadata service takes three. */
static void refresh_go_on(struct hf_s3_credentials *c, const struct hf_http_request *answer)
{
    struct hf_s3_source *source = &c->source;
    struct hf_http_request *request = &c->request;
    enum hf_status status = source->type->next(source, answer, &c->fresh, &c->error);

    if (status != HF_OK || c->fresh.access_key[0] != '\0' || c->fresh.is_bearer) {
        refresh_end(c, status);
        return;
    }
    hf_buf_append_u8(&source->url, 0);
    if (source->url.failed != HF_OK) {
        refresh_end(c, hf_error_set(&c->error, source->url.failed, "no memory for a request"));
        return;
    }
    request->arg = c;
    request->url = (const char *)source->url.data;
    request->method = source->method;
    request->headers = source->headers;
    request->header_count = source->header_count;
    request->body = hf_buf_bytes(&source->body);
    request->may_resend = true;
    request->connect_ms = source->type->connect_ms;
    request->total_ms = source->type->total_ms;
    hf_http_start(c->client, request, refresh_request_cb);
}

static void refresh_program_cb(struct hf_program *program)
{
    struct hf_s3_credentials *c = HF_CONTAINER_OF(program, struct hf_s3_credentials, program);

    if (program->error.status == HF_OK && !c->closing)
        refresh_go_on(c, &c->request);
    else
        refresh_end(c, hf_error_set(&c->error, HF_UNAVAILABLE, "%.200s %s", c->source.arguments[0],
                                    program->error.text));
}

static void refresh_base_cb(struct hf_s3_wait *wait, enum hf_status status,
                            const struct hf_error *err)
{
    struct hf_s3_credentials *c = HF_CONTAINER_OF(wait, struct hf_s3_credentials, base_wait);

    c->source.base_keys = &c->base->keys;
    if (status == HF_OK && !c->closing) {
        refresh_go_on(c, NULL);
        return;
    }
    if (status != HF_OK)
        c->error = *err;
    refresh_end(c, HF_UNAVAILABLE);
}

static void refresh_fetch(struct hf_s3_credentials *c)
{
    if (c->base != NULL) {
        c->base_wait.cb = refresh_base_cb;
        hf_s3_credentials_wait(c->base, &c->base_wait);
    } else if (c->source.arguments != NULL) {
        c->program.output = &c->request.response;
        c->program.done = refresh_program_cb;
        hf_program_start(&c->program, c->turn.loop, c->source.arguments, PROGRAM_MS);
    } else {
        refresh_go_on(c, NULL);
    }
}

/* Takes the keys that other credentials have fetched. While these keys serve, the pause between two
 * refreshes applies to the whole process, because clients may be opened at any rate. */
static void keys_take_shared(struct hf_s3_credentials *c)
{
    uint64_t tried_ms;
    bool is_new = hf_shared_keys_take(&c->shared, &c->keys, &tried_ms);

    if (is_new)
        keys_note_new(c);
    if (keys_are_usable(c) && (is_new || !c->is_rejected) && tried_ms > c->tried_ms)
        c->tried_ms = tried_ms;
}

/* Fetches the keys, or waits for the credentials that do. */
static void refresh_share(struct hf_s3_credentials *c)
{
    struct hf_shared_fetch fetch;
    enum hf_shared_turn turn = hf_shared_keys_claim(&c->shared, &fetch, &c->fresh);

    c->is_following = turn != HF_SHARED_FETCH;
    if (turn == HF_SHARED_FETCHED) {
        c->error = fetch.error;
        refresh_end(c, fetch.status);
        c->is_refused = !c->has_keys && fetch.is_refused;
    } else if (turn == HF_SHARED_WAIT) {
        credentials_turn_after(c, FOLLOW_TICK_MS);
    } else {
        credentials_turn_after(c, FETCH_TICK_MS);
        refresh_fetch(c);
    }
}

static void credentials_refresh(struct hf_s3_credentials *c)
{
    if (c->refreshing)
        return;
    c->refreshing = true;
    c->tried_ms = hf_clock_now_ms();
    c->error = (struct hf_error){0};
    if (c->is_shared)
        refresh_share(c);
    else
        refresh_fetch(c);
}

/* -------------------------------------------------------------------------- its users */

const struct hf_s3_keys *hf_s3_credentials_now(struct hf_s3_credentials *c)
{
    if (c->is_shared && !c->refreshing)
        keys_take_shared(c);
    uint64_t now_ms = hf_clock_now_ms();
    bool ends_soon =
        c->keys.expires_s != 0 && c->keys.expires_s < hf_clock_wall_ms() / 1000 + EARLY_S;
    bool is_old = c->source.type == &hf_s3_keys_file && now_ms - c->got_ms > FILE_AGE_MS;
    bool may_try = c->tried_ms == 0 || now_ms - c->tried_ms >= pause_ms(c);

    if ((!c->has_keys || ends_soon || is_old || c->is_rejected) && may_try && !c->closing)
        credentials_refresh(c);
    return keys_are_usable(c) ? &c->keys : NULL;
}

void hf_s3_credentials_wait(struct hf_s3_credentials *c, struct hf_s3_wait *wait)
{
    hf_assert(!c->closing);
    wait->next = c->waiting;
    c->waiting = wait;
    (void)hf_s3_credentials_now(c);
    if (!c->refreshing)
        credentials_want_turn(c);
}

bool hf_s3_credentials_reject(struct hf_s3_credentials *c)
{
    if (c->source.type->next == NULL)
        return false;
    c->is_rejected = true;
    return true;
}

bool hf_s3_credentials_are_refused(const struct hf_s3_credentials *c)
{
    return c->is_refused;
}

const char *hf_s3_credentials_source(const struct hf_s3_credentials *c)
{
    return c->source.type->name;
}

const char *hf_s3_credentials_origin(const struct hf_s3_credentials *c)
{
    return c->origin;
}

/* ------------------------------------------------------------------ start and the end */

static void credentials_free(struct hf_s3_credentials *c)
{
    explicit_bzero(&c->keys, sizeof c->keys);
    hf_s3_secret_release(&c->request.response);
    hf_s3_source_release(&c->source);
    hf_free(c);
}

/* "auto". A credentials file that the settings name goes before the environment, though not before
 * keys in the settings themselves. NULL: no source is left, since the metadata service is switched
 * off. */
static const struct hf_s3_source_type *type_guess(const struct hf_s3_source *source)
{
    const struct hf_s3_credentials_options *options = source->options;

    if (hf_sdk_setting(options->access_key, NULL) == NULL &&
        hf_sdk_setting(options->file, NULL) != NULL)
        return &hf_s3_keys_file;
    for (size_t i = 0; i < HF_COUNT_OF(types); i++) {
        if (types[i]->is_there != NULL && types[i]->is_there(source))
            return types[i];
    }
    return NULL;
}

static enum hf_status type_choose(struct hf_s3_credentials *c, struct hf_error *err)
{
    struct hf_s3_source *source = &c->source;
    const char *name = hf_text_or(source->options->source, "auto");
    const char *settings = source->words->settings;

    if (hf_sdk_setting(source->options->role_arn, NULL) != NULL) {
        source->type = &hf_s3_keys_role;
        return HF_OK;
    }
    if (strcmp(name, "auto") == 0) {
        source->type = type_guess(source);
        c->is_guess = source->type != NULL && source->type->is_guess;
        return source->type != NULL
                   ? HF_OK
                   : hf_error_set(err, HF_INVALID,
                                  "%s.credentials: " NONE_CONFIGURED
                                  ", and %s disables the instance metadata service",
                                  settings, NONE_CONFIGURED_IN(source),
                                  source->words->metadata_off_variable);
    }
    for (size_t i = 0; i < HF_COUNT_OF(types); i++) {
        if (strcmp(types[i]->name, name) == 0) {
            source->type = types[i];
            return HF_OK;
        }
    }
    return hf_error_set(err, HF_INVALID,
                        "%s.credentials: '%.64s' is not auto, static, environment, file, "
                        "web-identity, container, instance or anonymous",
                        settings, name);
}

static enum hf_status chain_choose(struct hf_s3_credentials *c, struct hf_error *err)
{
    struct hf_s3_source *source = &c->source;
    const struct hf_credentials_chain *chain = source->options->chain;
    const char *name = hf_text_or(source->options->source, "auto");
    bool is_auto = strcmp(name, "auto") == 0;
    const char *ignored = chain->ignored != NULL ? chain->ignored(source) : "";
    char passed[128] = "";

    c->has_chain = true;
    for (size_t i = 0; i < HF_CREDENTIALS_CHAIN_MAX && chain->types[i] != NULL; i++) {
        const struct hf_s3_source_type *type = chain->types[i];
        size_t used = strlen(passed);
        if (is_auto && type->is_there == NULL)
            continue;
        if (is_auto ? type->is_there(source) : strcmp(type->name, name) == 0) {
            source->type = type;
            c->is_guess = is_auto && type->is_guess;
            if (is_auto && used > 0)
                snprintf(c->origin, sizeof c->origin, "%.32s (not configured: %s%s%.128s)",
                         type->name, passed, ignored[0] != '\0' ? "; " : "", ignored);
            return HF_OK;
        }
        snprintf(passed + used, sizeof passed - used, "%s%s", used > 0 ? ", " : "", type->name);
    }
    if (is_auto)
        return hf_error_set(err, HF_INVALID, "%s.credentials: none found; tried %s",
                            chain->words.settings, passed);
    return hf_error_set(err, HF_INVALID, "%s.credentials: '%.64s' is not one of auto, %s",
                        chain->words.settings, name, passed);
}

static enum hf_status source_prepare(struct hf_s3_credentials *c, struct hf_error *err)
{
    struct hf_s3_source *source = &c->source;

    if (source->type == &hf_s3_keys_file)
        source->type = hf_s3_profile_type(source);
    const struct hf_s3_source_type *type = source->type;
    if (type->is_of_profile)
        snprintf(c->origin, sizeof c->origin, "%s of profile '%.64s'", type->name, source->profile);
    if (c->origin[0] == '\0')
        hf_text_copy(c->origin, sizeof c->origin, type->name);
    if (type->state_size > 0 && (source->state = hf_calloc(1, type->state_size)) == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for credentials");
    return type->prepare != NULL ? type->prepare(source, &c->keys, err) : HF_OK;
}

/* Makes the client for those sources that ask a server. */
static enum hf_status client_make(struct hf_s3_credentials *c, uv_loop_t *loop,
                                  const struct hf_s3_credentials_options *options,
                                  struct hf_error *err)
{
    struct hf_http_client_options http = {.connections_max = 1,
                                          .may_connect = c->source.may_connect};
    char *endpoint = c->source.endpoint;

    if (c->source.type->total_ms == 0)
        return HF_OK;
    endpoint[hf_path_size(endpoint, 0)] = '\0';
    if (c->source.type->is_nearby) {
        http.proxy = "";
    } else {
        http.proxy = hf_sdk_setting(options->proxy, NULL);
        http.ca_file = options->ca_is_for_aws || hf_sdk_setting(options->sts_endpoint, NULL) != NULL
                           ? options->ca_file
                           : NULL;
    }
    return hf_http_client_new(&c->client, loop, &http, err);
}

static void identity_add(struct hf_hash *id, const void *data, size_t size)
{
    const struct hf_hash pair[2] = {*id, hf_hash_of((struct hf_bytes){data, size})};

    *id = hf_hash_of((struct hf_bytes){(const uint8_t *)pair, sizeof pair});
}

/* Covers what `prepare` has made of the settings, the environment and the profile. Sources that are
 * not shared have an identity too, since it is part of that of a role that they assume. */
static void identity_set(struct hf_s3_credentials *c,
                         const struct hf_s3_credentials_options *options)
{
    const struct hf_s3_source *source = &c->source;
    const struct hf_s3_source_type *type = source->type;
    const uintptr_t kind[] = {(uintptr_t)type, (uintptr_t)source->words, options->ca_is_for_aws};
    const char *const texts[] = {source->file,         source->config_file, source->profile,
                                 source->endpoint,     source->path,        options->ca_file,
                                 options->proxy,       c->keys.access_key,  c->keys.secret_key,
                                 c->keys.session_token};
    struct hf_hash *id = &c->shared.id;

    c->is_shared = type->next != NULL && (type->total_ms != 0 || source->arguments != NULL);
    identity_add(id, kind, sizeof kind);
    for (size_t i = 0; i < HF_COUNT_OF(texts); i++)
        identity_add(id, hf_text_or(texts[i], ""), strlen(hf_text_or(texts[i], "")));
    if (source->state != NULL)
        identity_add(id, source->state,
                     type->identity_size != 0 ? type->identity_size : type->state_size);
    if (c->base != NULL)
        identity_add(id, &c->base->shared.id, sizeof *id);
}

static void credentials_timer_closed_cb(uv_handle_t *handle)
{
    struct hf_s3_credentials *c = handle->data;
    struct hf_closed closed = c->closed;

    credentials_free(c);
    hf_closed_tell(closed);
}

static void credentials_client_closed_cb(void *arg)
{
    struct hf_s3_credentials *c = arg;

    c->client = NULL;
    credentials_want_turn(c);
}

static void credentials_base_closed_cb(void *arg)
{
    struct hf_s3_credentials *c = arg;

    c->base = NULL;
    credentials_want_turn(c);
}

enum hf_status hf_s3_credentials_new(struct hf_s3_credentials **out_credentials, uv_loop_t *loop,
                                     const struct hf_s3_credentials_options *options,
                                     struct hf_error *err)
{
    struct hf_s3_credentials *c = hf_calloc(1, sizeof *c);
    enum hf_status status;

    if (c == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for credentials");
    hf_buf_init(&c->request.response, ANSWER_MAX);
    status = hf_s3_source_init(&c->source, options, err);
    if (status == HF_OK)
        status = options->chain != NULL ? chain_choose(c, err) : type_choose(c, err);
    if (status == HF_OK)
        status = source_prepare(c, err);
    hf_s3_profile_release(&c->source.loaded);
    if (status == HF_OK && c->source.base != NULL)
        status = hf_s3_credentials_new(&c->base, loop, c->source.base, err);
    if (status == HF_OK)
        status = client_make(c, loop, options, err);
    if (status != HF_OK) {
        if (c->base != NULL)
            hf_s3_credentials_close(c->base, NULL, NULL);
        credentials_free(c);
        return status;
    }
    c->has_keys = c->source.type->next == NULL;
    identity_set(c, options);
    uv_timer_init(loop, &c->turn);
    c->turn.data = c;
    *out_credentials = c;
    return HF_OK;
}

void hf_s3_credentials_close(struct hf_s3_credentials *c, void (*closed)(void *arg), void *arg)
{
    hf_assert(!c->closing);
    c->closing = true;
    c->closed = (struct hf_closed){closed, arg};
    if (c->is_shared)
        hf_shared_keys_leave(&c->shared);
    hf_program_cancel(&c->program);
    if (c->base != NULL)
        hf_s3_credentials_close(c->base, credentials_base_closed_cb, c);
    if (c->client != NULL)
        hf_http_client_close(c->client, credentials_client_closed_cb, c);
    else
        credentials_client_closed_cb(c);
}
