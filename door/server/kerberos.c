/* An exchange has three stages:
 *
 *   CONTEXT   the client's ticket; some clients want an answer that proves who the port is
 *   OFFER     only after such an answer: the client has nothing to add
 *   CHOICE    the client was offered no encryption by Kerberos (TLS does that). It agrees, and may
 *             say as whom it wants to act, which has to be itself
 *
 * What is offered and chosen is signed with the key of this exchange.
 */
#include "door/server/kerberos.h"

#include "base/closed.h"
#include "base/memory.h"
#include "loop/worker.h"

#include <gssapi/gssapi.h>
#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct hf_kerberos {
    struct hf_worker *worker;
    gss_cred_id_t keys; /* may be used by several threads */
    struct hf_closed closed;
};

enum stage { STAGE_CONTEXT, STAGE_OFFER, STAGE_CHOICE };

/* While a step is under way all but the first five fields are the worker's. */
struct hf_proof {
    struct hf_kerberos *kerberos;
    hf_proof_cb stepped;
    void *arg;
    bool is_under_way;
    bool is_free; /* nobody waits for the step that is under way */
    struct hf_job job;
    enum stage stage;
    unsigned steps;
    gss_ctx_id_t context;
    struct hf_buf in;
    struct hf_buf out;
    char principal[HF_KERBEROS_PRINCIPAL_MAX + 1]; /* "": not proven yet */
    char why[256];                                 /* "": nothing is wrong */
};

/* ------------------------------------------------------------------------------- the keys */

/* Appends the library's messages, most general first. */
static void status_append(char *out, size_t size, OM_uint32 status, int type)
{
    OM_uint32 more = 0;
    OM_uint32 minor;

    do {
        gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
        size_t used = strlen(out);
        if (gss_display_status(&minor, status, type, GSS_C_NO_OID, &more, &text) != GSS_S_COMPLETE)
            return;
        snprintf(out + used, size - used, "%s%.*s", used > 0 ? ": " : "", (int)text.length,
                 (const char *)text.value);
        gss_release_buffer(&minor, &text);
    } while (more != 0);
}

/* Writes the reason of a failure, which is never empty. */
static void status_text(char *out, size_t size, OM_uint32 major, OM_uint32 minor)
{
    out[0] = '\0';
    if (GSS_ERROR(major) != GSS_S_FAILURE) /* which says nothing */
        status_append(out, size, major, GSS_C_GSS_CODE);
    if (minor != 0)
        status_append(out, size, minor, GSS_C_MECH_CODE);
    if (out[0] == '\0')
        snprintf(out, size, "the Kerberos library reported no cause");
}

static enum hf_status keys_open(gss_cred_id_t *out_keys, const char *keytab, const char *principal,
                                struct hf_error *err)
{
    gss_key_value_element_desc place = {"keytab", keytab};
    gss_key_value_set_desc store = {1, &place};
    gss_OID_set_desc kerberos = {1, gss_mech_krb5};
    gss_buffer_desc text = {strlen(principal), (void *)(uintptr_t)principal};
    gss_name_t name = GSS_C_NO_NAME;
    OM_uint32 major = GSS_S_COMPLETE;
    OM_uint32 minor = 0;
    OM_uint32 ignored;
    char why[256];

    if (access(keytab, R_OK) != 0)
        return hf_error_set(err, HF_INVALID, "door.kerberos.keytab: %s: %s", keytab,
                            strerror(errno));
    if (principal[0] != '\0')
        major = gss_import_name(&minor, &text, GSS_KRB5_NT_PRINCIPAL_NAME, &name);
    if (!GSS_ERROR(major))
        major = gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &kerberos, GSS_C_ACCEPT,
                                      &store, out_keys, NULL, NULL);
    if (name != GSS_C_NO_NAME)
        gss_release_name(&ignored, &name);
    if (!GSS_ERROR(major))
        return HF_OK;
    status_text(why, sizeof why, major, minor);
    return hf_error_set(err, HF_INVALID, "door.kerberos.keytab: %s%s%s: %s", keytab,
                        principal[0] != '\0' ? " has no key for " : "", principal, why);
}

enum hf_status hf_kerberos_check(const char *keytab, const char *principal, struct hf_error *err)
{
    gss_cred_id_t keys = GSS_C_NO_CREDENTIAL;
    OM_uint32 minor;
    enum hf_status status = keys_open(&keys, keytab, principal, err);

    if (status == HF_OK)
        gss_release_cred(&minor, &keys);
    return status;
}

/* The library keeps what it has seen in /var/tmp. Containers whose file system is closed to them
 * have /tmp at most. */
static void cache_place(void)
{
    if (getenv("KRB5RCACHEDIR") == NULL && getenv("TMPDIR") == NULL &&
        access("/var/tmp", W_OK) != 0)
        setenv("KRB5RCACHEDIR", "/tmp", 0);
}

enum hf_status hf_kerberos_new(struct hf_kerberos **out_kerberos, uv_loop_t *loop,
                               const char *keytab, const char *principal, struct hf_error *err)
{
    struct hf_kerberos *kerberos = hf_calloc(1, sizeof *kerberos);
    OM_uint32 minor;

    if (kerberos == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    cache_place();
    enum hf_status status = keys_open(&kerberos->keys, keytab, principal, err);
    if (status == HF_OK) {
        kerberos->worker = hf_worker_new(loop, 1);
        if (kerberos->worker != NULL) {
            *out_kerberos = kerberos;
            return HF_OK;
        }
        gss_release_cred(&minor, &kerberos->keys);
        status = hf_error_set(err, HF_NO_MEMORY, "out of memory or threads");
    }
    hf_free(kerberos);
    return status;
}

static void worker_closed(void *arg)
{
    struct hf_kerberos *kerberos = arg;
    OM_uint32 minor;

    gss_release_cred(&minor, &kerberos->keys);
    hf_closed_free(kerberos, kerberos->closed);
}

void hf_kerberos_close(struct hf_kerberos *kerberos, void (*closed)(void *arg), void *arg)
{
    kerberos->closed = (struct hf_closed){closed, arg};
    hf_worker_close(kerberos->worker, worker_closed, kerberos);
}

/* ------------------------------------------------------------------- a step, on the worker */

static void refuse(struct hf_proof *proof, const char *why)
{
    snprintf(proof->why, sizeof proof->why, "%s", why);
}

/* Takes over what the library has made. False: it has failed. */
static bool take(struct hf_proof *proof, OM_uint32 major, OM_uint32 minor, gss_buffer_t made)
{
    OM_uint32 ignored;

    if (GSS_ERROR(major))
        status_text(proof->why, sizeof proof->why, major, minor);
    else if (!hf_buf_append(&proof->out, made->value, made->length))
        refuse(proof, "out of memory");
    gss_release_buffer(&ignored, made);
    return proof->why[0] == '\0';
}

static void offer_step(struct hf_proof *proof)
{
    static uint8_t layers[4] = {1}; /* none, of 0 bytes */
    gss_buffer_desc in = {sizeof layers, layers};
    gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor = 0;
    OM_uint32 major = gss_wrap(&minor, proof->context, 0, GSS_C_QOP_DEFAULT, &in, NULL, &out);

    take(proof, major, minor, &out);
    proof->stage = STAGE_CHOICE;
}

static void context_step(struct hf_proof *proof)
{
    gss_buffer_desc in = {proof->in.size, proof->in.data};
    gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor = 0;

    if (in.length == 0) {
        refuse(proof,
               "the client sent no Kerberos ticket; it may be using DIGEST-MD5, which is not "
               "supported");
        return;
    }
    OM_uint32 major =
        gss_accept_sec_context(&minor, &proof->context, proof->kerberos->keys, &in,
                               GSS_C_NO_CHANNEL_BINDINGS, NULL, NULL, &out, NULL, NULL, NULL);
    if (!take(proof, major, minor, &out) || major == GSS_S_CONTINUE_NEEDED)
        return;
    if (proof->out.size > 0)
        proof->stage = STAGE_OFFER;
    else
        offer_step(proof);
}

/* Takes the client's name from the library. False: it has none, or one that is too long. */
static bool principal_get(struct hf_proof *proof)
{
    gss_name_t name = GSS_C_NO_NAME;
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor;
    bool ok = gss_inquire_context(&minor, proof->context, &name, NULL, NULL, NULL, NULL, NULL,
                                  NULL) == GSS_S_COMPLETE &&
              gss_display_name(&minor, name, &text, NULL) == GSS_S_COMPLETE && text.length > 0 &&
              text.length < sizeof proof->principal;

    if (ok) {
        memcpy(proof->principal, text.value, text.length);
        proof->principal[text.length] = '\0';
    }
    gss_release_buffer(&minor, &text);
    gss_release_name(&minor, &name);
    return ok;
}

/* The layer that the client has chosen, 3 bytes, and as whom it wants to act. */
static void choice_step(struct hf_proof *proof)
{
    gss_buffer_desc in = {proof->in.size, proof->in.data};
    gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
    struct hf_reader said;
    OM_uint32 minor = 0;
    OM_uint32 major = gss_unwrap(&minor, proof->context, &in, &out, NULL, NULL);

    if (!take(proof, major, minor, &out))
        return;
    hf_reader_init(&said, hf_buf_bytes(&proof->out));
    bool is_plain = hf_reader_u8(&said) == 1;
    hf_reader_take(&said, 3);
    struct hf_bytes wanted = hf_reader_take(&said, hf_reader_left(&said));
    if (said.failed || !is_plain)
        refuse(proof, "the client requested Kerberos encryption, which is not supported");
    else if (!principal_get(proof))
        refuse(proof, "the client's principal is too long");
    else if (wanted.size > 0 && !hf_bytes_equal(wanted, HF_BYTES_OF_STRING(proof->principal)))
        refuse(proof, "the client's authorization ID differs from the principal of its ticket");
    hf_buf_clear(&proof->out);
}

static void proof_run(struct hf_job *job)
{
    struct hf_proof *proof = HF_CONTAINER_OF(job, struct hf_proof, job);

    if (proof->in.failed != HF_OK)
        refuse(proof, "the client's token is too large, or there is no memory for it");
    else if (++proof->steps > HF_KERBEROS_STEPS_MAX)
        refuse(proof, "the SASL exchange has too many steps");
    else if (proof->stage == STAGE_CONTEXT)
        context_step(proof);
    else if (proof->stage == STAGE_OFFER)
        offer_step(proof);
    else
        choice_step(proof);
}

/* -------------------------------------------------------------------------- on the loop */

static void proof_release(struct hf_proof *proof)
{
    OM_uint32 minor;

    gss_delete_sec_context(&minor, &proof->context, GSS_C_NO_BUFFER);
    hf_buf_release(&proof->in);
    hf_buf_release(&proof->out);
    hf_free(proof);
}

static void proof_done(struct hf_job *job)
{
    struct hf_proof *proof = HF_CONTAINER_OF(job, struct hf_proof, job);

    proof->is_under_way = false;
    if (proof->is_free) {
        proof_release(proof);
        return;
    }
    bool is_refused = proof->why[0] != '\0';
    struct hf_znode_proof step = {
        .is_refused = is_refused,
        .token = hf_buf_bytes(&proof->out),
        .principal = HF_BYTES_OF_STRING(is_refused ? "" : proof->principal)};
    if (step.token.data == NULL) /* empty, which is not null */
        step.token.data = (const uint8_t *)"";
    proof->stepped(proof->arg, &step, is_refused ? proof->why : NULL);
}

struct hf_proof *hf_proof_new(struct hf_kerberos *kerberos, hf_proof_cb stepped, void *arg)
{
    struct hf_proof *proof = hf_calloc(1, sizeof *proof);

    if (proof == NULL)
        return NULL;
    proof->kerberos = kerberos;
    proof->stepped = stepped;
    proof->arg = arg;
    proof->context = GSS_C_NO_CONTEXT;
    proof->job.run = proof_run;
    proof->job.done = proof_done;
    hf_buf_init(&proof->in, HF_KERBEROS_TOKEN_MAX);
    hf_buf_init(&proof->out, HF_KERBEROS_TOKEN_MAX);
    return proof;
}

void hf_proof_step(struct hf_proof *proof, struct hf_bytes token)
{
    hf_assert(!proof->is_under_way);
    hf_buf_clear(&proof->in);
    hf_buf_clear(&proof->out);
    hf_buf_append(&proof->in, token.data, token.size);
    proof->is_under_way = true;
    hf_worker_submit(proof->kerberos->worker, &proof->job);
}

void hf_proof_free(struct hf_proof *proof)
{
    if (proof == NULL)
        return;
    if (proof->is_under_way)
        proof->is_free = true;
    else
        proof_release(proof);
}
