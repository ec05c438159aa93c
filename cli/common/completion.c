/* Completion for bash, zsh and fish. The scripts of the shells know nothing: they call
 * `holdfast __complete WORDS…` with the words up to the cursor, and get one candidate a line:
 *
 *   word<TAB>what it is
 *   :files             last line: names of files fit as well
 *
 * Clusters, jobs and checkpoints are asked from the daemon, which has a second for each
 * answer: a key that hangs is worse than one that does nothing. */
#include "cli/cli.h"

#include "base/text.h"

#include <string.h>

enum { ANSWER_MS = 1000 };

/* The command line up to the cursor, as the shell has passed it on. */
struct typed {
    struct hf_cli *cli;
    /* What stands before the cursor of the last word. */
    const char *current;
    /* "--output" of "--output=js", which the shell wants back. */
    int option_size;
    const char *before;
    /* NULL: the verb itself is being typed. */
    const struct hf_cli_verb *verb;
    /* The option whose value is being typed, or NULL. */
    const struct hf_cli_option_row *option;
    const char *args[HF_CLI_ARGS_MAX];
    size_t arg_count;
    bool files;
};

static void word_offer(const struct typed *t, const char *word, const char *text)
{
    /* A name with a line end in it would become two. */
    if (strncmp(word, t->current, strlen(t->current)) == 0 && hf_text_is_visible(word))
        hf_cli_print(t->cli->out, "%.*s%s\t%s\n", t->option_size, t->before, word, text);
}

/* Words with blanks between. */
static void offer_words(const struct typed *t, const char *words)
{
    char word[64];

    for (; *words != '\0'; words += *words == ' ') {
        size_t size = strcspn(words, " ");
        snprintf(word, sizeof word, "%.*s", (int)size, words);
        word_offer(t, word, "");
        words += size;
    }
}

/* ------------------------------------------------------------------------ from the daemon */

/* Clusters of the namespace by their name alone, the others with theirs. */
static void offer_clusters(const struct typed *t, bool namespaces)
{
    char name[1024];
    char last[256] = "";
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_t *cluster;
    size_t i;

    if (hf_cli_get_all(t->cli, "/v1/clusters", &answer, &err) != HF_OK)
        return;
    json_array_foreach(json_object_get(answer, "clusters"), i, cluster)
    {
        const char *ns = hf_cli_text(cluster, "namespace", "");
        const char *id = hf_cli_text(cluster, "cluster", "");
        bool here = strcmp(ns, t->cli->namespace_) == 0;
        if (namespaces && strcmp(ns, last) != 0)
            word_offer(t, ns, "");
        snprintf(last, sizeof last, "%s", ns);
        snprintf(name, sizeof name, "%s/%s", ns, id);
        if (!namespaces)
            word_offer(t, here ? id : name, hf_cli_text(cluster, "holder", "no leader"));
    }
}

/* The jobs of a cluster, or with `job` the checkpoints of this one. */
static void offer_of_cluster(const struct typed *t, const char *cluster, const char *job)
{
    char path[HF_CLI_PATH_MAX];
    char id[32];
    struct hf_error err;
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;

    if (!hf_cli_cluster_path(t->cli, cluster, path, sizeof path) ||
        hf_cli_get_at(t->cli, &answer, &err, "%s/jobs%s%.32s%s", path, job != NULL ? "/" : "",
                      job != NULL ? job : "", job != NULL ? "/checkpoints" : "") != HF_OK)
        return;
    json_array_foreach(json_object_get(answer, job != NULL ? "checkpoints" : "jobs"), i, entry)
    {
        if (job != NULL)
            word_offer(t, hf_cli_number(hf_json_int(entry, "id"), id),
                       hf_cli_text(entry, "pointer", ""));
        else
            word_offer(t, hf_cli_text(entry, "id", ""), hf_cli_text(entry, "state", ""));
    }
}

static void offer_contexts(const struct typed *t)
{
    const char *name;
    json_t *context;

    json_object_foreach(json_object_get(t->cli->contexts, "contexts"), name, context)
        word_offer(t, name, hf_cli_text(context, "endpoint", ""));
}

/* ------------------------------------------------------------------------- from the tables */

/* What fits where --help says "CLUSTER", "FILE" or "holdfast". */
static void offer_value(struct typed *t, const char *value, const char *name)
{
    size_t before = t->arg_count;

    if (strcmp(value, "FORM") == 0)
        offer_words(t, HF_CLI_FORMS);
    else if (strcmp(value, "STORE") == 0)
        offer_words(t, "holdfast kubernetes zookeeper");
    else if (strcmp(name, "holdfast-context") == 0 ||
             (t->option == NULL && t->verb->run == hf_cmd_context && strcmp(value, "NAME") == 0))
        offer_contexts(t);
    else if (strcmp(name, "channel") == 0)
        offer_words(t, "webhook dingtalk wecom feishu slack email");
    else if (strcmp(value, "NS") == 0)
        offer_clusters(t, true);
    else if (strcmp(value, "CLUSTER") == 0 || strcmp(value, "WHAT") == 0 ||
             strcmp(name, "cluster-id") == 0)
        offer_clusters(t, false);
    else if (strcmp(value, "JOB") == 0 && before > 0)
        offer_of_cluster(t, t->args[before - 1], NULL);
    else if (strcmp(value, "ID") == 0 && before > 2 && t->verb->run == hf_cmd_checkpoints)
        offer_of_cluster(t, t->args[before - 2], t->args[before - 1]);
    else if (value[0] >= 'a' || (value[0] >= '0' && value[0] <= '9'))
        word_offer(t, value, "");
    t->files = t->files || strcmp(value, "FILE") == 0 || strcmp(value, "DIR") == 0 ||
               strcmp(value, "ARCHIVE") == 0 || strcmp(value, "WHAT") == 0;
}

/* Each of "[CLUSTER|ID]". */
static void offer_alternatives(struct typed *t, const char *values, const char *name)
{
    char value[64];

    while (*values != '\0' && *values != ' ') {
        size_t size = strcspn(values, "[]| ");
        snprintf(value, sizeof value, "%.*s", (int)size, values);
        if (size > 0)
            offer_value(t, value, name);
        values += size + (values[size] != '\0' && values[size] != ' ');
    }
}

static void offer_options(const struct typed *t)
{
    char name[64];

    for (const struct hf_cli_option_row *row = hf_cli_options; row->name != NULL; row++) {
        snprintf(name, sizeof name, "--%s", row->name);
        if (hf_cli_is_option_of(NULL, row) ||
            (t->verb != NULL && hf_cli_is_option_of(t->verb, row)))
            word_offer(t, name, row->help);
    }
}

/* The next argument of the verb: the one at this place of "list|show [CLUSTER] [JOB]". */
static void offer_arguments(struct typed *t)
{
    const char *values = t->verb->args;

    if (t->verb->run == hf_cmd_checkpoints && t->arg_count == 0)
        offer_clusters(t,
                       false); /* `checkpoints CLUSTER` is short for `checkpoints list CLUSTER` */
    for (size_t i = 0; i < t->arg_count; i++) {
        values += strcspn(values, " ");
        values += *values == ' ';
    }
    offer_alternatives(t, values, "");
}

/* ------------------------------------------------------------------------- what was typed */

/* The row of "--name", "--name=value" or "-n". NULL: there is none. */
static const struct hf_cli_option_row *option_of(const char *word, const struct hf_cli_verb *verb)
{
    const struct hf_cli_option_row *found = NULL;
    size_t size = strcspn(word, "=");

    for (const struct hf_cli_option_row *row = hf_cli_options; row->name != NULL; row++) {
        bool is_it = word[1] == '-' ? strlen(row->name) == size - 2 &&
                                          strncmp(row->name, word + 2, size - 2) == 0
                                    : word[1] != '\0' && word[1] == row->key;
        if (is_it && (found == NULL || (verb != NULL && hf_cli_is_option_of(verb, row))))
            found = row;
    }
    return found;
}

static void take_word(struct typed *t, const char *word)
{
    if (t->verb == NULL) {
        t->verb = hf_cli_verb_of(word);
    } else if (t->arg_count < HF_CLI_ARGS_MAX) {
        if (t->arg_count == 0 && t->verb->run == hf_cmd_checkpoints &&
            !hf_cli_is_word_of(t->verb, word))
            t->args[t->arg_count++] = "list";
        t->args[t->arg_count++] = word;
    }
}

int hf_cli_complete(struct hf_cli *cli, int count, char **words)
{
    struct typed t = {.cli = cli, .current = words[count - 1], .before = words[count - 1]};

    cli->timeout_ms = ANSWER_MS;
    for (int i = 1; i < count - 1; i++) {
        const struct hf_cli_option_row *row =
            words[i][0] == '-' ? option_of(words[i], t.verb) : NULL;
        if (words[i][0] != '-')
            take_word(&t, words[i]);
        else if (row != NULL && row->value != NULL && strchr(words[i], '=') == NULL &&
                 ++i == count - 1)
            t.option = row;
    }
    const char *equals = t.current[0] == '-' ? strchr(t.current, '=') : NULL;
    if (t.option == NULL && equals != NULL) {
        t.option = option_of(t.current, t.verb);
        t.option_size = (int)(equals + 1 - t.current);
        t.current = equals + 1;
    }
    if (t.option != NULL)
        offer_alternatives(&t, t.option->value != NULL ? t.option->value : "", t.option->name);
    else if (t.current[0] == '-')
        offer_options(&t);
    else if (t.verb != NULL)
        offer_arguments(&t);
    for (const struct hf_cli_verb *verb = hf_cli_verbs;
         t.verb == NULL && t.option == NULL && verb->name != NULL; verb++)
        word_offer(&t, verb->name, verb->help);
    if (t.files)
        fputs(":files\n", cli->out);
    return 0;
}

/* ------------------------------------------------------------------------------ the scripts */

/* bash breaks words at ':' and '=', and replaces what is behind the last of them. */
static const char bash_script[] =
    "# bash completion for holdfast; made by `holdfast completion bash`\n"
    "_holdfast() {\n"
    "    local cur=${COMP_WORDS[COMP_CWORD]} word line glue= words=()\n"
    "    for word in \"${COMP_WORDS[@]:0:COMP_CWORD+1}\"; do\n"
    "        if [[ ($glue || $word == [:=]) && ${#words[@]} -gt 0 ]]; then\n"
    "            words[-1]+=$word\n"
    "        else\n"
    "            words+=(\"$word\")\n"
    "        fi\n"
    "        [[ $word == [:=] ]] && glue=1 || glue=\n"
    "    done\n"
    "    [[ $cur == [:=] ]] && cur=\n"
    "    COMPREPLY=()\n"
    "    while IFS= read -r line; do\n"
    "        if [[ $line == :files ]]; then\n"
    "            compopt -o filenames 2>/dev/null\n"
    "            while IFS= read -r line; do COMPREPLY+=(\"$line\"); done < <(compgen -f -- "
    "\"$cur\")\n"
    "        else\n"
    "            line=${line%%$'\\t'*}\n"
    "            printf -v line %q \"${line#\"${words[-1]%\"$cur\"}\"}\"\n"
    "            COMPREPLY+=(\"$line\")\n"
    "        fi\n"
    "    done < <(\"${words[0]/#\\~/$HOME}\" __complete \"${words[@]}\" 2>/dev/null)\n"
    "}\n"
    "complete -F _holdfast holdfast\n";

static const char zsh_script[] =
    "#compdef holdfast\n"
    "# zsh completion for holdfast; made by `holdfast completion zsh`\n"
    "_holdfast() {\n"
    "    local line\n"
    "    local -a found shown\n"
    "    for line in \"${(@f)$(${~words[1]} __complete \"${(@Q)words[1,CURRENT]}\" "
    "2>/dev/null)}\"; do\n"
    "        if [[ $line == :files ]]; then\n"
    "            _files\n"
    "        elif [[ -n $line ]]; then\n"
    "            found+=(\"${line%%$'\\t'*}\")\n"
    "            shown+=(\"${line/$'\\t'/  }\")\n"
    "        fi\n"
    "    done\n"
    "    compadd -l -d shown -a found\n"
    "}\n"
    "if [[ $funcstack[1] == _holdfast ]]; then _holdfast \"$@\"; else compdef _holdfast holdfast; "
    "fi\n";

static const char fish_script[] =
    "# fish completion for holdfast; made by `holdfast completion fish`\n"
    "function __holdfast_complete\n"
    "    set -l words (commandline -opc) (commandline -ct)\n"
    "    for line in ($words[1] __complete $words 2>/dev/null)\n"
    "        if test \"$line\" = :files\n"
    "            __fish_complete_path (commandline -ct)\n"
    "        else\n"
    "            printf '%s\\n' $line\n"
    "        end\n"
    "    end\n"
    "end\n"
    "complete -c holdfast -f -a '(__holdfast_complete)'\n";

int hf_cmd_completion(struct hf_cli *cli)
{
    static const struct {
        const char *shell;
        const char *script;
    } scripts[] = {{"bash", bash_script}, {"zsh", zsh_script}, {"fish", fish_script}};

    for (size_t i = 0; i < HF_COUNT_OF(scripts); i++) {
        if (strcmp(scripts[i].shell, cli->args[0]) == 0) {
            hf_cli_print_made(cli->out, scripts[i].script, strlen(scripts[i].script));
            return 0;
        }
    }
    return hf_cli_refuse(HF_INVALID, "'completion %s': there are bash, zsh and fish", cli->args[0]);
}
