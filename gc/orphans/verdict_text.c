/* How verdicts are named and explained: words for kinds, codes and jobs, times and
 * durations for people, and the list of reasons. Reasons are kept sorted and without
 * repetitions, so that the same evidence in any order gives the same text, and at most
 * HF_VERDICT_REASONS_MAX of them. */
#include "base/date.h"
#include "gc/orphans/verdict_parts.h"

#include "base/memory.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------------------- words */

static const struct {
    const char *name;
    const char *sentence;
} kinds[] = {
#define KIND(name, text, sentence) [HF_VERDICT_##name] = {text, sentence},
    HF_VERDICTS(KIND)
#undef KIND
};

static const struct {
    const char *name;
    enum hf_verdict_kind shows;
} codes[] = {
#define CODE(name, text, kind) [HF_VERDICT_FOR_##name] = {text, HF_VERDICT_##kind},
    HF_VERDICT_REASONS(CODE)
#undef CODE
};

static const char *const nexts[] = {
#define NEXT(name, text) [HF_VERDICT_NEXT_##name] = text,
    HF_VERDICT_NEXTS(NEXT)
#undef NEXT
};

const char *hf_verdict_name(enum hf_verdict_kind kind)
{
    return kind < HF_VERDICT_COUNT ? kinds[kind].name : "?";
}

const char *hf_verdict_sentence(enum hf_verdict_kind kind)
{
    return kind < HF_VERDICT_COUNT ? kinds[kind].sentence : "?";
}

const char *hf_verdict_code_name(enum hf_verdict_code code)
{
    return code < HF_VERDICT_CODE_COUNT ? codes[code].name : "?";
}

const char *hf_verdict_next_name(enum hf_verdict_next next)
{
    return next < HF_VERDICT_NEXT_COUNT ? nexts[next] : "?";
}

/* ---------------------------------------------------------------------------- texts */

const char *hf_verdict_when(uint64_t ms, char out[SHORT_TEXT])
{
    static const uint64_t year_9999_ms = 253402300800000;

    if (ms == 0 || ms >= year_9999_ms) { /* beyond that, a time is damage */
        snprintf(out, SHORT_TEXT, "an unknown time");
        return out;
    }
    hf_date_text(ms, "%e %b %Y %H:%M UTC", out, SHORT_TEXT);
    return out + strspn(out, " "); /* before a day of one digit */
}

/* A unit is used from two of it on: "119 s", "2 min", "119 min", "2 h". */
const char *hf_verdict_span(uint64_t ms, char out[SHORT_TEXT])
{
    if (ms < 2 * MINUTE_MS)
        snprintf(out, SHORT_TEXT, "%u s", (unsigned)(ms / 1000));
    else if (ms < 2 * HOUR_MS)
        snprintf(out, SHORT_TEXT, "%u min", (unsigned)(ms / MINUTE_MS));
    else if (ms < 2 * (uint64_t)DAY_MS)
        snprintf(out, SHORT_TEXT, "%u h", (unsigned)(ms / HOUR_MS));
    else
        snprintf(out, SHORT_TEXT, "%llu days", (unsigned long long)(ms / DAY_MS));
    return out;
}

uint64_t hf_verdict_add(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

int hf_verdict_text_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* ---------------------------------------------------------------------------- reasons */

/* 0: supports the verdict. 1: another sign that was seen. 2: a note that decides
 * nothing. For a leftover, every reason of the leftover kinds supports it. */
static int reason_rank(const struct hf_verdict_judge *judge, const struct hf_verdict_reason *reason)
{
    enum hf_verdict_kind shows = codes[reason->code].shows;

    if (shows == judge->out->kind || (judge->out->orphan && shows >= HF_VERDICT_LEFTOVER_HARMLESS))
        return 0;
    return shows == HF_VERDICT_NOTHING ? 2 : 1;
}

/* By rank, then code, then text: the order in which rows were observed does not show. */
static int reason_compare(const struct hf_verdict_judge *judge, const struct hf_verdict_reason *a,
                          const struct hf_verdict_reason *b)
{
    int difference = reason_rank(judge, a) - reason_rank(judge, b);

    if (difference == 0)
        difference = (int)a->code - (int)b->code;
    return difference != 0 ? difference : strcmp(a->text, b->text);
}

/* Keeps out->reasons sorted. When the list is full, the least important reason falls
 * out and is counted in judge->more. */
static void reason_insert(struct hf_verdict_judge *judge, const struct hf_verdict_reason *reason)
{
    struct hf_verdict *out = judge->out;
    size_t max = HF_VERDICT_REASONS_MAX - 1; /* the last place is for MORE */
    size_t at = 0;

    while (at < out->reason_count) {
        int order = reason_compare(judge, reason, &out->reasons[at]);
        if (order == 0)
            return;
        if (order < 0)
            break;
        at++;
    }
    if (out->reason_count == max)
        judge->more++;
    if (at == max)
        return;
    size_t last = out->reason_count == max ? max - 1 : out->reason_count;
    memmove(&out->reasons[at + 1], &out->reasons[at], (last - at) * sizeof *reason);
    out->reasons[at] = *reason;
    out->reason_count = last + 1;
}

void hf_verdict_show(struct hf_verdict_judge *judge, enum hf_verdict_code code, const char *format,
                     ...)
{
    struct hf_verdict_reason reason = {.code = code};
    va_list arguments;

    /* The bit is set in both passes; the text is made only in the second, which has `out`. */
    judge->shown |= 1u << codes[code].shows;
    if (judge->out == NULL)
        return;
    va_start(arguments, format);
    vsnprintf(reason.text, sizeof reason.text, format, arguments);
    va_end(arguments);
    hf_evidence_scrub(reason.text);
    reason_insert(judge, &reason);
}

void hf_verdict_show_more(struct hf_verdict_judge *judge)
{
    struct hf_verdict *out = judge->out;

    if (judge->more == 0)
        return;
    struct hf_verdict_reason *reason = &out->reasons[out->reason_count++];
    reason->code = HF_VERDICT_FOR_MORE;
    snprintf(reason->text, sizeof reason->text, "further reasons are omitted");
}
