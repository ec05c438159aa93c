/* Examples for --help and the manual page. They stand apart from hf_cli_verbs, whose rows are
 * short. A verb has one or two: what people want of it most often. */
#include "cli/cli.h"

#include <string.h>

/* clang-format off: a table is read by its columns. */
static const struct {
    const char *verb;
    const char *line; /* without "holdfast" */
    const char *text;
} examples[] = {
    {"status", "status", "who leads"},
    {"clusters", "clusters -A", "clusters of all namespaces"},
    {"clusters", "clusters show flink/orders", "one of them, with what earlier owners left"},
    {"jobs", "jobs orders", "jobs of the cluster `orders`"},
    {"checkpoints", "checkpoints orders 2d387a", "the job whose id begins with 2d387a"},
    {"checkpoints", "checkpoints restore-advice orders", "what to start its jobs from elsewhere"},
    {"gc", "gc plan orders", "which files no checkpoint needs; deletes nothing"},
    {"gc", "gc run orders 2d387a", "asks, and moves them to the trash"},
    {"orphans", "orphans list -A", "leftovers in all namespaces"},
    {"orphans", "orphans clean flink/orders", "asks, archives and removes one"},
    {"alerts", "alerts", "what is wrong now"},
    {"alerts", "alerts test --channel slack", "sends a message there"},
    {"export", "export orders.export --from kubernetes --cluster-id orders",
     "from Flink's ConfigMaps"},
    {"import", "import orders.export --to holdfast --cluster-id orders --dry-run",
     "what an import would write"},
    {"import", "import --from zookeeper:zk1:2181 --to holdfast --cluster-id orders --move",
     "straight from ZooKeeper HA"},
    {"repair", "repair --in holdfast --cluster-id orders --dry-run", "what would change"},
    {"undo", "undo", "lists what can be taken back"},
    {"undo", "undo 20261223T171500Z-04d2", "takes it back"},
    {"leaders", "leaders -n flink", "leaders of the clusters in `flink`"},
    {"observed", "observed orders", "the jobs of a cluster that Holdfast watches"},
    {"drill", "drill orders", "asks, and ends the leadership of its JobManager"},
    {"metadata", "metadata show /checkpoints/chk-7/_metadata --summary", "totals of a checkpoint"},
    {"doctor", "doctor --config /etc/holdfast/holdfastd.yaml", "checks an installation"},
    {"doctor", "doctor --flink-conf conf/config.yaml", "and Flink's settings"},
    {"backup", "backup /var/backups/holdfast --keep 14", "one more, beside the newest 13"},
    {"backup", "backup show orders.backup", "what is in it, and whether it is whole"},
    {"restore", "restore orders.backup --to-config /etc/holdfast/holdfastd.yaml",
     "into the empty place that `store` names there"},
    {"store", "store copy --config /etc/holdfast/holdfastd.yaml --to-config new.yaml",
     "moves a stopped store"},
    {"context", "context set prod --endpoint https://hf-0:7070 --token-file ops.token",
     "keeps where an installation is"},
    {"context", "context use prod", "and makes it the default"},
    {"completion", "completion bash > /etc/bash_completion.d/holdfast", "for all users"},
    {"token", "token ops admin '*' --save ops.token >> /etc/holdfast/access",
     "lets somebody in who may do everything"},
    {"manual", "manual | man -l -", "reads it"},
    {"audit", "audit -o wide", "with dates"},
    {"token", "token ops admin '*' --save ops.token >>access", "for who runs the installation"},
    {"version", "version", "of both programs"},
};
/* clang-format on */

bool hf_cli_example(const char *verb, size_t number, const char **out_line, const char **out_text)
{
    for (size_t i = 0; i < HF_COUNT_OF(examples); i++) {
        if (strcmp(examples[i].verb, verb) != 0 || number-- > 0)
            continue;
        *out_line = examples[i].line;
        *out_text = examples[i].text;
        return true;
    }
    return false;
}
