/* Stores evidence, and compares two observations.
 *
 * All lists are handled by the same code, which goes through the field tables that the
 * macros of gc/orphans/evidence.h produce. A row is copied as bytes; then its texts are copied
 * into blocks that the evidence owns, and its enums, ids and references to objects are
 * checked. The first row that cannot be taken makes the evidence incomplete for good.
 *
 * Two observations are compared by digests. Each row is hashed by itself and the hashes
 * are added up, so the order in which a server lists things does not matter. */
#include "gc/orphans/evidence.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/paths.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Blocks of texts start small, since a scan may hold thousands of small clusters, and
 * double up to BLOCK_MAX. */
enum { BLOCK_FIRST = 1024, BLOCK_MAX = 64 * 1024, ROWS_FIRST = 4 };

/* A block of texts. Blocks are never moved, so pointers into them stay valid. */
struct hf_ev_text {
    struct hf_ev_text *next;
    size_t used;
    size_t size;
    char data[];
};

/* ---------------------------------------------------------------------------- tables */

#define WORD_TEXT(name, text) text,
#define WORDS(list, table) static const char *const list[] = {table(WORD_TEXT)};
WORDS(words_BACKEND, HF_EVIDENCE_BACKENDS)
WORDS(words_PLACE, HF_EVIDENCE_PLACES)
WORDS(words_MODE, HF_EVIDENCE_MODES)
WORDS(words_LAYOUT, HF_EVIDENCE_LAYOUTS)
WORDS(words_ROLE, HF_EVIDENCE_ROLES)
WORDS(words_POINTER, HF_EVIDENCE_POINTERS)
WORDS(words_FILE, HF_EVIDENCE_FILES)
WORDS(words_WORKLOAD, HF_EVIDENCE_WORKLOADS)
WORDS(words_COMPONENT, HF_EVIDENCE_COMPONENTS)
WORDS(words_RESOURCE, HF_EVIDENCE_RESOURCES)
WORDS(words_REST, HF_EVIDENCE_RESTS)
WORDS(words_DOMAIN, HF_EVIDENCE_DOMAINS)

#define TYPE_TEXT HF_EV_TEXT, NULL, 0
#define TYPE_TIME HF_EV_TIME, NULL, 0
#define TYPE_NUMBER HF_EV_NUMBER, NULL, 0
#define TYPE_FLAG HF_EV_FLAG, NULL, 0
#define TYPE_OBJECT HF_EV_OBJECT, NULL, 0
#define TYPE_WORDS(words) HF_EV_WORD, words, HF_COUNT_OF(words)
#define TYPE_BACKEND TYPE_WORDS(words_BACKEND)
#define TYPE_PLACE TYPE_WORDS(words_PLACE)
#define TYPE_MODE TYPE_WORDS(words_MODE)
#define TYPE_LAYOUT TYPE_WORDS(words_LAYOUT)
#define TYPE_ROLE TYPE_WORDS(words_ROLE)
#define TYPE_POINTER TYPE_WORDS(words_POINTER)
#define TYPE_FILE TYPE_WORDS(words_FILE)
#define TYPE_WORKLOAD TYPE_WORDS(words_WORKLOAD)
#define TYPE_COMPONENT TYPE_WORDS(words_COMPONENT)
#define TYPE_RESOURCE TYPE_WORDS(words_RESOURCE)
#define TYPE_REST TYPE_WORDS(words_REST)
#define TYPE_DOMAIN TYPE_WORDS(words_DOMAIN)

/* The arguments of FIELD_ are expanded before its body, so that a type becomes three of them. */
#define FIELD(type, name, text) FIELD_(TYPE_##type, name)
#define FIELD_(...) FIELD__(__VA_ARGS__)
#define FIELD__(kind, words, count, name) {#name, kind, offsetof(row, name), words, count},

/* Defines the function with the table of a struct, in which `row` stands for that struct. */
#define TABLE(list, fields)                                                                  \
    static const struct hf_ev_table *table_##list(void)                                      \
    {                                                                                        \
        typedef struct hf_ev_##list row;                                                     \
        static const struct hf_ev_field all[] = {fields(FIELD)};                             \
        static const struct hf_ev_table table = {#list, sizeof(row), all, HF_COUNT_OF(all)}; \
        return &table;                                                                       \
    }
TABLE(cluster, HF_EVIDENCE_CLUSTER)
HF_EVIDENCE_LISTS(TABLE)

/* The table of each list, and where struct hf_evidence has its rows and their number. */
static const struct {
    const struct hf_ev_table *(*table)(void);
    size_t rows;
    size_t count;
} lists[] = {
#define LIST(list, fields)                                                          \
    [HF_EV_LIST_##list] = {table_##list, offsetof(struct hf_evidence, rows_##list), \
                           offsetof(struct hf_evidence, count_##list)},
    HF_EVIDENCE_LISTS(LIST)
#undef LIST
};

const struct hf_ev_table *hf_evidence_cluster_table(void)
{
    return table_cluster();
}

const struct hf_ev_table *hf_evidence_table(enum hf_ev_list list)
{
    hf_assert(list < HF_EV_LIST_COUNT);
    return lists[list].table();
}

const struct hf_ev_field *hf_evidence_field(enum hf_ev_list list, const char *name)
{
    const struct hf_ev_table *table = hf_evidence_table(list);

    for (size_t i = 0;; i++) {
        hf_assert(i < table->field_count);
        if (strcmp(table->fields[i].name, name) == 0)
            return &table->fields[i];
    }
}

const char *hf_evidence_domain_name(enum hf_ev_domain domain)
{
    return domain < HF_EV_DOMAIN_COUNT ? words_DOMAIN[domain] : "?";
}

/* Rows and counts are copied as bytes, because each list has another row type: reading
 * them through a pointer of one type would be undefined. */
void *hf_evidence_rows(const struct hf_evidence *evidence, enum hf_ev_list list, size_t *out_count)
{
    void *rows;

    memcpy(&rows, (const char *)evidence + lists[list].rows, sizeof rows);
    memcpy(out_count, (const char *)evidence + lists[list].count, sizeof *out_count);
    return rows;
}

static void rows_set(struct hf_evidence *evidence, enum hf_ev_list list, void *rows, size_t count)
{
    memcpy((char *)evidence + lists[list].rows, &rows, sizeof rows);
    memcpy((char *)evidence + lists[list].count, &count, sizeof count);
}

/* ---------------------------------------------------------------------------- texts */

void hf_evidence_scrub(char *text)
{
    for (char *at = text; *at != '\0';) {
        size_t size = hf_text_visible(at);
        if (size == 0)
            *at = '?';
        at += size == 0 ? 1 : size;
    }
}

/* ---------------------------------------------------------------------------- building */

void hf_evidence_init(struct hf_evidence *evidence)
{
    const struct hf_ev_table *table = table_cluster();
    const char *empty = "";

    memset(evidence, 0, sizeof *evidence);
    for (size_t i = 0; i < table->field_count; i++) {
        if (table->fields[i].type == HF_EV_TEXT)
            memcpy((char *)&evidence->cluster + table->fields[i].offset, &empty, sizeof empty);
    }
}

void hf_evidence_free(struct hf_evidence *evidence)
{
    for (enum hf_ev_list list = 0; list < HF_EV_LIST_COUNT; list++) {
        size_t count;
        hf_free(hf_evidence_rows(evidence, list, &count));
    }
    while (evidence->texts != NULL) {
        struct hf_ev_text *next = evidence->texts->next;
        hf_free(evidence->texts);
        evidence->texts = next;
    }
    hf_evidence_init(evidence);
}

/* Makes the evidence incomplete. The first reason stays. */
static enum hf_status evidence_fail(struct hf_evidence *evidence, enum hf_status status)
{
    if (evidence->incomplete == HF_OK)
        evidence->incomplete = status;
    return status;
}

/* Takes bytes from the budget of one evidence. False: too many. */
static bool evidence_spend(struct hf_evidence *evidence, size_t bytes)
{
    if (bytes > HF_EVIDENCE_BYTES_MAX - evidence->bytes)
        return false;
    evidence->bytes += bytes;
    return true;
}

/* Replaces *text by a copy that the evidence owns. Empty texts and NULL become "" and
 * take no room. */
static enum hf_status keep_text(struct hf_evidence *evidence, const char **text)
{
    if (*text == NULL || **text == '\0') {
        *text = "";
        return HF_OK;
    }
    size_t size = strnlen(*text, HF_EVIDENCE_TEXT_MAX + 1) + 1;
    if (size > HF_EVIDENCE_TEXT_MAX + 1 || !evidence_spend(evidence, size))
        return HF_TOO_LARGE;
    struct hf_ev_text *block = evidence->texts;
    if (block == NULL || block->size - block->used < size) {
        size_t room = block == NULL ? BLOCK_FIRST : 2 * block->size;
        room = room > BLOCK_MAX ? BLOCK_MAX : room;
        room = room < size ? size : room;
        block = hf_malloc(sizeof *block + room);
        if (block == NULL)
            return HF_NO_MEMORY;
        *block = (struct hf_ev_text){.next = evidence->texts, .size = room};
        evidence->texts = block;
    }
    char *copy = block->data + block->used;
    memcpy(copy, *text, size);
    block->used += size;
    *text = copy;
    return HF_OK;
}

/* Whether an enum field has a word, so that codecs can print it without a check. */
static bool is_word(const char *field, const struct hf_ev_field *about)
{
    unsigned value; /* an enum of small non-negative values: gcc and clang give it this type */

    memcpy(&value, field, sizeof value);
    return value < about->word_count;
}

static bool is_id(const char *text)
{
    return *text == '\0' || hf_gc_job_is_valid(HF_BYTES_OF_STRING(text));
}

/* Makes a copied row the evidence's own: copies its texts, and refuses ids, references
 * and enum values that are not valid. */
static enum hf_status keep_row(struct hf_evidence *evidence, const struct hf_ev_table *table,
                               char *row)
{
    for (size_t i = 0; i < table->field_count; i++) {
        const struct hf_ev_field *about = &table->fields[i];
        char *field = row + about->offset;
        if (about->type == HF_EV_TEXT) {
            const char *text;
            memcpy(&text, field, sizeof text);
            enum hf_status status = keep_text(evidence, &text);
            if (status != HF_OK)
                return status;
            if (strcmp(about->name, "job") == 0 && !is_id(text))
                return HF_INVALID;
            memcpy(field, &text, sizeof text);
        } else if (about->type == HF_EV_OBJECT) {
            uint64_t index;
            memcpy(&index, field, sizeof index);
            if (index >= evidence->count_object && index != HF_EVIDENCE_NO_OBJECT)
                return HF_INVALID;
        } else if (about->type == HF_EV_WORD && !is_word(field, about)) {
            return HF_INVALID;
        }
    }
    return HF_OK;
}

enum hf_status hf_evidence_set_cluster(struct hf_evidence *evidence,
                                       const struct hf_ev_cluster *cluster)
{
    struct hf_ev_cluster copy = *cluster;
    enum hf_status status = keep_row(evidence, table_cluster(), (char *)&copy);

    if (status != HF_OK)
        return evidence_fail(evidence, status);
    evidence->cluster = copy;
    return HF_OK;
}

enum hf_status hf_evidence_add(struct hf_evidence *evidence, enum hf_ev_list list, const void *row)
{
    const struct hf_ev_table *table = hf_evidence_table(list);
    size_t count;
    char *rows = hf_evidence_rows(evidence, list, &count);

    if (count == HF_EVIDENCE_ROWS_MAX)
        return evidence_fail(evidence, HF_TOO_LARGE);
    if (count == evidence->capacity[list]) {
        size_t capacity = count == 0 ? ROWS_FIRST : count * 2;
        if (!evidence_spend(evidence, (capacity - count) * table->row_size))
            return evidence_fail(evidence, HF_TOO_LARGE);
        char *grown = hf_realloc(rows, capacity * table->row_size);
        if (grown == NULL)
            return evidence_fail(evidence, HF_NO_MEMORY);
        rows = grown;
        evidence->capacity[list] = capacity;
        rows_set(evidence, list, rows, count);
    }
    char *copy = rows + count * table->row_size;
    memcpy(copy, row, table->row_size);
    enum hf_status status = keep_row(evidence, table, copy);
    if (status != HF_OK)
        return evidence_fail(evidence, status);
    rows_set(evidence, list, rows, count + 1);
    return HF_OK;
}

#define ADD(list, fields)                                                 \
    enum hf_status hf_evidence_add_##list(struct hf_evidence *evidence,   \
                                          const struct hf_ev_##list *row) \
    {                                                                     \
        return hf_evidence_add(evidence, HF_EV_LIST_##list, row);         \
    }
HF_EVIDENCE_LISTS(ADD)
#undef ADD

void hf_evidence_looked(struct hf_evidence *evidence, enum hf_ev_domain domain)
{
    evidence->looked |= 1u << domain;
}

enum hf_status hf_evidence_fail(struct hf_evidence *evidence, enum hf_ev_domain domain,
                                const char *what, const char *why, ...)
{
    char reason[HF_ERROR_TEXT_MAX];
    char about[HF_ERROR_TEXT_MAX];
    va_list arguments;

    va_start(arguments, why);
    vsnprintf(reason, sizeof reason, why, arguments);
    va_end(arguments);
    snprintf(about, sizeof about, "%s", what == NULL ? "" : what);
    hf_evidence_scrub(reason);
    hf_evidence_scrub(about);
    return hf_evidence_add_failure(evidence, &(struct hf_ev_failure){domain, about, reason});
}

bool hf_evidence_knows(const struct hf_evidence *evidence, enum hf_ev_domain domain)
{
    if (evidence->incomplete != HF_OK || (evidence->looked & 1u << domain) == 0)
        return false;
    for (size_t i = 0; i < evidence->count_failure; i++) {
        if (evidence->rows_failure[i].domain == domain)
            return false;
    }
    return true;
}

const char *hf_evidence_unread_results(const struct hf_evidence *evidence)
{
    for (size_t i = 0; i < evidence->count_result_store; i++) {
        const struct hf_ev_result_store *store = &evidence->rows_result_store[i];
        if (!store->application && store->configured && store->unread[0] != '\0')
            return store->unread;
    }
    for (size_t i = 0; i < evidence->count_failure; i++) {
        const struct hf_ev_failure *failure = &evidence->rows_failure[i];
        if (failure->domain == HF_EV_DOMAIN_RESULTS &&
            strstr(failure->what, "/job-result-store/") != NULL)
            return failure->why;
    }
    return NULL;
}

uint64_t hf_evidence_changed_ms(const struct hf_evidence *evidence)
{
    uint64_t newest = 0;

    for (size_t i = 0; i < evidence->count_object; i++) {
        const struct hf_ev_object *object = &evidence->rows_object[i];
        uint64_t at =
            object->modified_ms > object->created_ms ? object->modified_ms : object->created_ms;
        newest = at > newest ? at : newest;
    }
    return newest;
}

/* ---------------------------------------------------------------------------- two observations */

/* Hashes of rows are added up lane by lane, so that the order of the rows does not
 * count. */
struct sum {
    struct hf_buf row;
    uint64_t lanes[HF_HASH_SIZE / sizeof(uint64_t)];
};

/* What counts of the rows of a list, by the names of the fields. */
struct summed {
    enum hf_ev_list list;
    const char *fields[10]; /* the last one is NULL */
};

/* Everything that changes when a process touches the cluster or an owner appears.
 * Versions and transaction ids count, not only times: a JobManager with a wrong clock
 * still changes its objects. Digests are kept between scans: after a change here every cluster
 * has to be seen twice again. */
static const struct summed still[] = {
    {HF_EV_LIST_object,
     {"name", "uid", "version", "mzxid", "pzxid", "children", "modified_ms", "deleted_ms", "size"}},
    {HF_EV_LIST_leader, {"holder", "session", "renewed_ms"}},
    {HF_EV_LIST_workload, {"uid", "wanted"}},
    {HF_EV_LIST_pod, {"uid"}},
    {HF_EV_LIST_resource, {"uid"}},
    {HF_EV_LIST_rest, {"url", "outcome"}},
    {HF_EV_LIST_rest_job, {"job", "state"}},
};
static const struct summed broken_pointer = {HF_EV_LIST_pointer,
                                             {"job", "key", "path", "external"}};

static void sum_field(struct hf_buf *out, const struct hf_ev_field *about, const char *field)
{
    const char *text;
    uint64_t number;
    unsigned word;

    if (about->type == HF_EV_TEXT) {
        memcpy(&text, field, sizeof text);
        hf_buf_append_sized(out, HF_BYTES_OF_STRING(text));
    } else if (about->type == HF_EV_WORD) {
        memcpy(&word, field, sizeof word);
        hf_buf_append_u8(out, (uint8_t)word);
    } else {
        memcpy(&number, field, sizeof number);
        hf_buf_append_u64(out, number);
    }
}

/* Hashes one row and adds it. False: no memory. */
static bool sum_row(struct sum *sum, const struct summed *summed, const void *row)
{
    uint64_t lanes[HF_COUNT_OF(sum->lanes)];

    hf_buf_clear(&sum->row);
    hf_buf_append_u8(&sum->row, (uint8_t)summed->list);
    for (size_t i = 0; summed->fields[i] != NULL; i++) {
        const struct hf_ev_field *about = hf_evidence_field(summed->list, summed->fields[i]);
        sum_field(&sum->row, about, (const char *)row + about->offset);
    }
    if (sum->row.failed != HF_OK)
        return false;
    struct hf_hash hash = hf_hash_of(hf_buf_bytes(&sum->row));
    memcpy(lanes, hash.bytes, sizeof lanes);
    for (size_t i = 0; i < HF_COUNT_OF(lanes); i++)
        sum->lanes[i] += lanes[i];
    return true;
}

static bool sum_still(struct sum *sum, const struct hf_evidence *evidence)
{
    bool ok = true;

    for (size_t list = 0; list < HF_COUNT_OF(still); list++) {
        size_t count;
        const char *rows = hf_evidence_rows(evidence, still[list].list, &count);
        for (size_t i = 0; ok && i < count; i++)
            ok = sum_row(sum, &still[list],
                         rows + i * hf_evidence_table(still[list].list)->row_size);
    }
    return ok;
}

bool hf_ev_pointer_is_broken(const struct hf_ev_pointer *pointer)
{
    return !pointer->marked &&
           (pointer->file == HF_EV_MISSING || pointer->file == HF_EV_SHORT ||
            pointer->file == HF_EV_CORRUPT ||
            (pointer->kind == HF_EV_CHECKPOINT && pointer->metadata == HF_EV_MISSING));
}

/* The pointers whose files are missing. *out_any: there is one. */
static bool sum_broken(struct sum *sum, const struct hf_evidence *evidence, bool *out_any)
{
    for (size_t i = 0; i < evidence->count_pointer; i++) {
        const struct hf_ev_pointer *pointer = &evidence->rows_pointer[i];
        if (!hf_ev_pointer_is_broken(pointer))
            continue;
        *out_any = true;
        if (!sum_row(sum, &broken_pointer, pointer))
            return false;
    }
    return true;
}

/* The digest so far; starts the next one. */
static struct hf_hash sum_take(struct sum *sum)
{
    struct hf_hash hash;

    memcpy(hash.bytes, sum->lanes, sizeof hash.bytes);
    memset(sum->lanes, 0, sizeof sum->lanes);
    return hash;
}

/* Since when the digest has been the same: the earlier time if nothing changed, else
 * the end of this observation. Its end, because a change during the observation may
 * have been missed. */
static uint64_t unchanged_since(uint64_t before_ms, const struct hf_hash *before,
                                const struct hf_hash *now, uint64_t ended_ms)
{
    bool same = hf_hash_equal(before, now) || HF_MUTANT(verdict_changes_pass);

    return before_ms != 0 && same ? before_ms : ended_ms;
}

enum hf_status hf_sighting_next(const struct hf_sighting *previous,
                                const struct hf_evidence *evidence,
                                struct hf_sighting *out_sighting)
{
    static const struct hf_sighting none;
    const struct hf_ev_cluster *cluster = &evidence->cluster;
    struct hf_sighting next = {.last_ms = cluster->observed_ms};
    struct sum sum = {0};
    bool broken = false;

    *out_sighting = none;
    if (evidence->incomplete != HF_OK ||
        (evidence->count_failure > 0 && !HF_MUTANT(verdict_failures_pass)) ||
        cluster->observed_ms == 0)
        return HF_OK;
    /* A clock that went back proves nothing about how much time has passed, so counting
     * starts anew. */
    if (previous == NULL ||
        (previous->last_ms > cluster->observed_ms && !HF_MUTANT(verdict_clock_back)))
        previous = &none;
    uint64_t ended_ms =
        cluster->ended_ms > cluster->observed_ms ? cluster->ended_ms : cluster->observed_ms;
    hf_buf_init(&sum.row, 64 * (size_t)HF_EVIDENCE_TEXT_MAX);
    bool ok = sum_still(&sum, evidence);
    next.still = sum_take(&sum);
    ok = ok && sum_broken(&sum, evidence, &broken);
    next.broken = sum_take(&sum);
    hf_buf_release(&sum.row);
    if (!ok)
        return HF_NO_MEMORY;
    next.still_ms = unchanged_since(previous->still_ms, &previous->still, &next.still, ended_ms);
    if (broken)
        next.broken_ms =
            unchanged_since(previous->broken_ms, &previous->broken, &next.broken, ended_ms);
    *out_sighting = next;
    return HF_OK;
}
