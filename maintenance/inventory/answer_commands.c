#include "maintenance/inventory/answer_commands.h"

#include "backends/common/json_buf.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "gc/files.h"

static void set_command(json_t *object, const struct hf_buf *line)
{
    if (line->failed == HF_OK)
        json_object_set_new(object, "command", json_stringn((const char *)line->data, line->size));
}

static void add_start_command(const struct hf_command_context *c, json_t *entry)
{
    hf_auto_buf struct hf_buf line = HF_BUF((size_t)8 * HF_GC_FILES_PATH_MAX);
    const json_t *words = json_object_get(entry, "command_words");
    const bool is_patch = json_object_get(entry, "resource") != NULL;
    char word[2 * HF_GC_FILES_PATH_MAX];

    if (words == NULL)
        return;
    hf_buf_append_string(&line, json_string_value(json_array_get(words, 0)));
    if (is_patch && c->add_kubectl_options != NULL)
        c->add_kubectl_options(c->arg, &line);
    for (size_t i = 1; i < json_array_size(words); i++) {
        if (!hf_shell_word(json_string_value(json_array_get(words, i)), word, sizeof word))
            return;
        hf_buf_append_format(&line, " %s", word);
    }
    if (!is_patch)
        hf_buf_append_string(&line, " JAR [ARGUMENTS]");
    set_command(entry, &line);
}

/* The `holdfast recover` command for one job. */
static void add_recover_command(const struct hf_command_context *c, const char *where,
                                bool is_directory, const char *job, json_t *object)
{
    hf_auto_buf struct hf_buf line = HF_BUF((size_t)8 * HF_GC_FILES_PATH_MAX);

    hf_buf_append_string(&line, "holdfast recover");
    if (where[0] != '\0')
        hf_shell_word_add(&line, where);
    if (job[0] != '\0')
        hf_shell_word_add(&line, job);
    c->add_recover_options(c->arg, is_directory, &line);
    set_command(object, &line);
}

void hf_answer_add_commands(json_t *entry, const struct hf_command_context *c)
{
    json_t *put_back = json_object_get(entry, "put_back");
    const char *cluster = hf_text_or(hf_json_text(entry, "cluster"), hf_text_or(c->cluster, ""));
    const char *directory = c->directory;
    json_t *run;
    size_t i;

    add_start_command(c, entry);
    if (put_back != NULL && c->names_put_back)
        add_recover_command(c, hf_text_or(directory, cluster), directory != NULL,
                            hf_json_text(entry, "id"), put_back);
    json_array_foreach(json_object_get(entry, "runs"), i, run)
    {
        const char *own = hf_json_text(run, "directory");
        const char *where = hf_text_or(own, hf_text_or(directory, hf_json_text(run, "cluster")));
        add_recover_command(c, where, own[0] != '\0' || directory != NULL,
                            own[0] != '\0' ? "" : hf_json_text(run, "id"), run);
    }
}
