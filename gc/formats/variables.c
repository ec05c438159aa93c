#include "gc/formats/variables.h"

#include "base/bytes.h"

#include <ctype.h>
#include <string.h>

/* Replacements for one text, because variables can refer to each other in a cycle. */
enum { EXPANSIONS_MAX = 16 };

/* A character of a variable's name. */
static bool is_name(char c)
{
    return isalnum((unsigned char)c) != 0 || c == '_';
}

/* Reads a variable at a '$': "$(NAME)", "${NAME}", "${NAME:-else}", "${NAME:?error}" or "$NAME", and moves *at
 * behind it. *instead: the text after ":-". False: another expression of a shell. */
static bool take_name(const char **at, const char *end, char name[HF_VARIABLE_NAME_SIZE],
                      struct hf_bytes *instead)
{
    const char *from = *at + 1;
    char close = from < end && *from == '(' ? ')' : from < end && *from == '{' ? '}' : '\0';
    size_t size = 0;

    from += close != '\0';
    while (from + size < end && is_name(from[size]))
        size++;
    const char *rest = from + size;
    *instead = (struct hf_bytes){0};
    if (size == 0 || size >= HF_VARIABLE_NAME_SIZE)
        return false;
    memcpy(name, from, size);
    name[size] = '\0';
    if (close == '}' && rest < end && *rest != '}') {
        const char *last = memchr(rest, '}', (size_t)(end - rest));
        rest += *rest == ':';
        if (last == NULL || (*rest != '-' && *rest != '?'))
            return false;
        if (*rest == '-')
            *instead = (struct hf_bytes){(const uint8_t *)rest + 1, (size_t)(last - rest) - 1};
        rest = last;
    }
    if (close != '\0' && (rest == end || *rest != close))
        return false;
    *at = rest + (close != '\0');
    return true;
}

struct expansion {
    struct hf_variables *variables;
    char *out;
    size_t size;
    size_t used;
    int left;
};

static bool append(struct expansion *x, const char *text, size_t size)
{
    const char *end = text + size;
    char name[HF_VARIABLE_NAME_SIZE];
    struct hf_bytes instead;

    while (text < end) {
        if (*text == '`' || x->used + 1 >= x->size)
            return false;
        if (*text != '$') {
            x->out[x->used++] = *text++;
            continue;
        }
        if (!take_name(&text, end, name, &instead) || --x->left < 0)
            return false;
        const char *value = NULL;
        bool is_set = x->variables->get(x->variables->arg, name, &value);
        if (is_set && value != NULL && value[0] == '\0' && instead.data != NULL)
            is_set = false;
        const char *by = is_set ? value : (const char *)instead.data;
        if (by == NULL) {
            memcpy(x->variables->unknown, name, strlen(name) + 1);
            return false;
        }
        if (!append(x, by, is_set ? strlen(by) : instead.size))
            return false;
    }
    return true;
}

bool hf_variables_expand(struct hf_variables *variables, const char *text, size_t size, char *out,
                         size_t out_size)
{
    struct expansion x = {variables, out, out_size, 0, EXPANSIONS_MAX};

    variables->unknown[0] = '\0';
    bool is_expanded = append(&x, text, size);
    out[x.used] = '\0';
    return is_expanded;
}
