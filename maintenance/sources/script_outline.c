#include "maintenance/sources/script_outline.h"

#include "base/text.h"

#include <string.h>

/* `words` has a blank on both sides of each word. */
static bool is_among(const char *word, const char *words)
{
    const size_t size = strlen(word);

    for (const char *at = strstr(words, word); size > 0 && at != NULL; at = strstr(at + 1, word)) {
        if (at > words && at[-1] == ' ' && at[size] == ' ')
            return true;
    }
    return false;
}

static bool add(json_t **set, const char *name, size_t size)
{
    if (*set == NULL)
        *set = json_object();
    return json_object_setn_new_nocheck(*set, name, size, json_true()) == 0;
}

static const char *file_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

/* "name()", "name ()" or "function name". */
static bool take_function(struct hf_script_outline *o, const char *word)
{
    const char *brackets = strstr(word, "()");

    if (brackets == word)
        return add(&o->functions, o->previous, strlen(o->previous));
    return (brackets == NULL && strcmp(o->previous, "function") != 0) ||
           add(&o->functions, word, strcspn(word, "({"));
}

static void begin_command(struct hf_script_outline *o, const char *word)
{
    const char *suffix = hf_text_or(strrchr(word, '.'), "");

    hf_text_copy(o->command, sizeof o->command, word + strspn(word, "("));
    o->is_in_command = true;
    o->is_printed = is_among(o->command, " echo printf ");
    o->builds_arguments = o->is_printed || strcmp(o->command, "set") == 0;
    o->calls_wrapper = json_object_get(o->functions, o->command) != NULL ||
                       strcmp(suffix, ".sh") == 0 || (word[0] == '$' && word[1] != '(');
}

/* The last word of a path with blanks, as in `"$(dirname "$0")/env.sh"`, has the file's name. */
static bool take_argument(struct hf_script_outline *o, const char *word)
{
    const bool is_output =
        strstr(word, "$(") != NULL || strchr(word, '`') != NULL || strncmp(word, "<(", 2) == 0;

    o->has_evaluation |= is_output && word[strcspn(word, "=$`<")] != '=' &&
                         is_among(o->command, " eval export declare env ");
    o->has_evaluation |= word[0] == '$' && is_among(o->command, " export declare ");
    o->calls_wrapper |= is_among(o->command, " sh bash /bin/sh /bin/bash ") &&
                        strcmp(hf_text_or(strrchr(word, '.'), ""), ".sh") == 0;
    if (!is_among(o->command, " . source ") || strstr(word, "dirname") != NULL ||
        (word[0] == '$' && word[1] == '0' && strchr(word, '/') == NULL))
        return true;
    o->command[0] = '\0';
    return add(&o->sourced, word, strlen(word));
}

bool hf_script_outline_take(struct hf_script_outline *o, const char *word)
{
    const bool is_continued = strcmp(o->previous, "\\") == 0;
    bool ok = true;

    if (strcmp(word, "=") == 0)
        ok = add(&o->entries, o->previous, strlen(o->previous));
    /* Bash sources the file in this variable. */
    if (strcmp(word, "=") == 0 && strcmp(o->previous, "BASH_ENV") == 0) {
        begin_command(o, "source");
        return ok;
    }
    if (word[0] == '\0' || (word[0] == '\n' && !is_continued) ||
        is_among(word, " = ; && || | & { then do else if exec ")) {
        /* The flags stay, because the next entry of a container's `args` may be an argument of this command. */
        o->is_in_command = false;
    } else if (word[0] != '\n' && word[0] != '#') {
        ok = take_function(o, word);
        if (o->is_in_command)
            ok = take_argument(o, word) && ok;
        else if (word[0] != '-' && word[strcspn(word, "=/")] != '=' &&
                 !(o->previous[0] == '\0' && word[0] == '$'))
            begin_command(o, word);
        o->builds_arguments |= strstr(word, "(echo") != NULL || strstr(word, "`echo") != NULL ||
                               strstr(word, "(printf") != NULL;
        o->is_in_command &= word[strlen(word) - 1] != '{';
    }
    hf_text_copy(o->previous, sizeof o->previous, word);
    return ok;
}

/* Of two files with the same name, only one can be the entry. */
bool hf_script_outline_has_unread_variables(const struct hf_script_outline *o)
{
    json_auto_t *unused = json_copy(o->entries);
    const char *path;
    json_t *value;

    json_object_foreach(o->sourced, path, value)
    {
        if (json_object_del(unused, file_name(path)) != 0)
            return true;
    }
    return o->has_evaluation;
}

void hf_script_outline_release(struct hf_script_outline *o)
{
    json_decref(o->functions);
    json_decref(o->entries);
    json_decref(o->sourced);
    *o = (struct hf_script_outline){.functions = NULL};
}
