/* The C library writes and reads the dates. Its names of days and months are English as long as no
 * program of ours calls setlocale(3). */
#include "base/date.h"

#include <ctype.h>
#include <time.h>

/* GCC cannot check a format of strftime that is no constant here; it checks those of the
 * callers. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
const char *hf_date_text(uint64_t wall_ms, const char *format, char *out, size_t size)
{
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm date;

    if (gmtime_r(&seconds, &date) == NULL || strftime(out, size, format, &date) == 0)
        out[0] = '\0';
    return out;
}
#pragma GCC diagnostic pop

bool hf_date_parse(const char *text, uint64_t *out_ms)
{
    struct tm date = {0};
    uint64_t ms = 0;
    const char *end = strptime(text, "%Y-%m-%dT%H:%M:%S", &date);

    if (end == NULL || end - text != 19) {
        date = (struct tm){0};
        end = strptime(text, "%Y%m%dT%H%M%S", &date);
        if (end == NULL || end - text != 15)
            return false;
    }
    if (end[0] == '.') {
        if (!isdigit((unsigned char)end[1]))
            return false;
        uint64_t unit = 100;
        for (end++; isdigit((unsigned char)*end); end++, unit /= 10)
            ms += (uint64_t)(*end - '0') * unit;
    }
    end = strptime(end, "%z", &date);
    if (end == NULL || *end != '\0')
        return false;
    int64_t ahead = date.tm_gmtoff; /* timegm sets it to 0 */
    int64_t seconds = (int64_t)timegm(&date) - ahead;
    if (seconds < 0)
        return false;
    *out_ms = (uint64_t)seconds * 1000 + ms;
    return true;
}
