/* Jobs wait in `todo` for a thread, and come back to the loop as mail. `under_way` counts jobs
 * from submission until `done` has returned; when the pool is being closed and that reaches
 * zero, the threads are stopped.
 */
#include "loop/worker.h"

#include "base/assert.h"
#include "base/closed.h"
#include "base/memory.h"
#include "loop/background.h"

struct hf_worker {
    struct hf_mailbox back;
    pthread_mutex_t lock;
    pthread_cond_t work;
    /* These two are protected by `lock`. */
    struct hf_mail_list todo;
    bool stopping;
    pthread_t threads[HF_WORKER_THREADS_MAX];
    unsigned thread_count;
    bool is_background;
    /* The rest is used by the loop thread only. */
    uint64_t under_way; /* submitted, and `done` has not returned */
    bool closing;
    bool stopped;
    struct hf_closed closed;
};

/* A thread: takes jobs until there is none and the pool stops. The lock is not held while a job
 * runs. */
static void *worker_main(void *arg)
{
    struct hf_worker *worker = arg;

    if (worker->is_background)
        hf_background_thread_begin();
    pthread_mutex_lock(&worker->lock);
    for (;;) {
        struct hf_mail *mail = STAILQ_FIRST(&worker->todo);
        if (mail != NULL) {
            struct hf_job *job = HF_CONTAINER_OF(mail, struct hf_job, mail);
            STAILQ_REMOVE_HEAD(&worker->todo, link);
            pthread_mutex_unlock(&worker->lock);
            job->run(job);
            hf_mailbox_post(&worker->back, &job->mail);
            hf_background_yield();
            pthread_mutex_lock(&worker->lock);
        } else if (worker->stopping) {
            break;
        } else {
            pthread_cond_wait(&worker->work, &worker->lock);
        }
    }
    pthread_mutex_unlock(&worker->lock);
    return NULL;
}

/* The mailbox is closed, and the threads have ended. */
static void worker_closed_cb(void *arg)
{
    struct hf_worker *worker = arg;

    pthread_cond_destroy(&worker->work);
    pthread_mutex_destroy(&worker->lock);
    hf_closed_free(worker, worker->closed);
}

/* All jobs are done, so the threads are waiting, and joining them takes no time. */
static void worker_stop(struct hf_worker *worker)
{
    worker->stopped = true;
    pthread_mutex_lock(&worker->lock);
    worker->stopping = true;
    pthread_cond_broadcast(&worker->work);
    pthread_mutex_unlock(&worker->lock);
    for (unsigned i = 0; i < worker->thread_count; i++)
        pthread_join(worker->threads[i], NULL);
    hf_mailbox_close(&worker->back, worker_closed_cb, worker);
}

/* A job is back on the loop thread. */
static void worker_deliver(struct hf_mail *mail)
{
    struct hf_job *job = HF_CONTAINER_OF(mail, struct hf_job, mail);
    struct hf_worker *worker = job->worker;

    /* Counted until `done` has run, since that may submit more jobs or close the pool. */
    job->done(job);
    worker->under_way--;
    if (worker->closing && !worker->stopped && worker->under_way == 0)
        worker_stop(worker);
}

static struct hf_worker *worker_new(uv_loop_t *loop, unsigned threads, bool is_background)
{
    hf_assert(threads >= 1);
    hf_assert(threads <= HF_WORKER_THREADS_MAX);
    struct hf_worker *worker = hf_calloc(1, sizeof *worker);
    if (worker == NULL)
        return NULL;
    if (!hf_mailbox_init(&worker->back, loop)) {
        hf_free(worker);
        return NULL;
    }
    worker->is_background = is_background;
    STAILQ_INIT(&worker->todo);
    pthread_mutex_init(&worker->lock, NULL);
    pthread_cond_init(&worker->work, NULL);
    while (worker->thread_count < threads) {
        if (pthread_create(&worker->threads[worker->thread_count], NULL, worker_main, worker) != 0)
            break;
        worker->thread_count++;
    }
    if (worker->thread_count < threads) {
        worker_stop(worker); /* freed in a later turn of the loop */
        return NULL;
    }
    return worker;
}

struct hf_worker *hf_worker_new(uv_loop_t *loop, unsigned threads)
{
    return worker_new(loop, threads, false);
}

struct hf_worker *hf_worker_new_background(uv_loop_t *loop, unsigned threads)
{
    return worker_new(loop, threads, true);
}

void hf_worker_submit(struct hf_worker *worker, struct hf_job *job)
{
    hf_assert(!worker->closing);
    worker->under_way++;
    job->worker = worker;
    job->mail.deliver = worker_deliver;
    pthread_mutex_lock(&worker->lock);
    STAILQ_INSERT_TAIL(&worker->todo, &job->mail, link);
    pthread_cond_signal(&worker->work);
    pthread_mutex_unlock(&worker->lock);
}

void hf_worker_close(struct hf_worker *worker, void (*closed)(void *arg), void *arg)
{
    hf_assert(!worker->closing);
    worker->closing = true;
    worker->closed = (struct hf_closed){closed, arg};
    if (worker->under_way == 0)
        worker_stop(worker);
}
