/* The replies grow with the fleet, so the runner's thread writes them. */
#include "daemon/gc/root_answers.h"

#include "base/memory.h"
#include "daemon/gc/collect_facts.h"
#include "daemon/gc/root_loader.h"
#include "gc/formats/ha_files.h"
#include "loop/background.h"

struct answer {
    const struct hf_root_answers *answers;
    struct hf_question *question;
    struct hf_job job;
    struct hf_root_request request;
    struct hf_keyspace ks;
};

static void answer_end(struct hf_job *job)
{
    struct answer *a = HF_CONTAINER_OF(job, struct answer, job);

    hf_question_reply(a->question);
    hf_roots_release(&a->request.roots);
    hf_keyspace_unref(a->ks);
    hf_free(a);
}

static void answer_write(struct answer *a, enum hf_status status, void (*write)(struct hf_job *job))
{
    HF_WIRE(&a->question->reply, status);
    a->job = (struct hf_job){.run = write, .done = answer_end};
    if (status == HF_OK && hf_runner_offload(a->answers->runner, &a->job))
        return;
    if (status == HF_OK)
        hf_wire_fail(&a->question->reply);
    answer_end(&a->job);
}

static void roots_write(struct hf_job *job)
{
    struct answer *a = HF_CONTAINER_OF(job, struct answer, job);

    hf_roots_wire(&a->question->reply, &a->request.roots);
    hf_roots_release(&a->request.roots);
}

static void roots_listed(struct hf_root_request *request, enum hf_status status)
{
    struct answer *a = HF_CONTAINER_OF(request, struct answer, request);
    struct hf_service *service = a->answers->service;
    json_auto_t *about = status == HF_OK ? service->ops->status(service) : NULL;
    const char *id = json_string_value(json_object_get(about, "store_id"));

    if (id != NULL)
        hf_services_add_id(&request->roots.services, HF_SERVICE_HOLDFAST, id);
    answer_write(a, status == HF_OK && id == NULL ? HF_NO_MEMORY : status, roots_write);
}

static void registration_write(struct hf_wire *reply, const char *directory, bool has_had_job)
{
    hf_wire_borrowed(reply, &directory);
    HF_WIRE(reply, has_had_job);
}

static void registrations_write(struct hf_job *job)
{
    struct answer *a = HF_CONTAINER_OF(job, struct answer, job);
    struct hf_wire *reply = &a->question->reply;
    struct hf_cluster_ref ref = {""};
    struct hf_cluster_info info;
    char encoded[3 * sizeof info.storage_dir];
    const char *id = NULL;

    hf_wire_borrowed(&a->question->asked, &id);
    if (id == NULL)
        hf_wire_fail(reply);
    while (id != NULL && hf_cluster_next(a->ks, &ref)) {
        hf_background_yield();
        if (!hf_cluster_get(a->ks, &ref, &info))
            continue;
        if (info.checkpoint_dir[0] != '\0')
            registration_write(reply, info.checkpoint_dir,
                               id[0] != '\0' && hf_collect_has_had_job(a->ks, &ref, id));
        if (id[0] == '\0' && info.storage_dir[0] != '\0')
            registration_write(reply, info.storage_dir, false);
        if (id[0] == '\0' && hf_ha_encoded_storage(info.storage_dir, encoded, sizeof encoded))
            registration_write(reply, encoded, false);
    }
}

void hf_root_answers_give(void *answers, struct hf_question *question)
{
    struct answer *a = hf_calloc(1, sizeof *a);
    uint8_t kind;

    if (a == NULL) {
        hf_question_reply(question);
        return;
    }
    *a = (struct answer){.answers = answers,
                         .question = question,
                         .request = {.clusters = "*", .done = roots_listed}};
    struct hf_service *service = a->answers->service;
    HF_WIRE(&question->asked, kind);
    if (!service->ops->leads(service)) {
        answer_write(a, HF_NOT_LEADER, NULL);
    } else if (kind == HF_ASK_ROOTS) {
        hf_root_lister_request(a->answers->lister, &a->request);
    } else {
        a->ks = hf_keyspace_ref(service->ops->confirmed(service, NULL));
        answer_write(a, HF_OK, registrations_write);
    }
}
