/* Monitoring reads these texts, so they have ZooKeeper's form, and name the version whose protocol
 * is spoken. */
#include "door/server/four_letter_words.h"

#include <inttypes.h>
#include <string.h>

#define VERSION "3.9.4-holdfast-" HF_VERSION

static bool word_is(uint32_t word, const char *name)
{
    uint8_t letters[4];

    hf_set_number(letters, sizeof letters, word);
    return memcmp(letters, name, sizeof letters) == 0;
}

static double latency_average(const struct hf_znode_latency *latency)
{
    return latency->answers == 0 ? 0 : (double)latency->total / (double)latency->answers;
}

static void print_server(const struct hf_words_facts *facts, struct hf_buf *out)
{
    const struct hf_znode_latency *latency = &facts->core.latency;

    hf_buf_append_format(
        out,
        "Zookeeper version: " VERSION
        ", built on %s\n"
        "Latency min/avg/max: %" PRIu64 "/%.1f/%" PRIu64
        "\n"
        "Received: %" PRIu64 "\nSent: %" PRIu64 "\nConnections: %" PRIu64 "\nOutstanding: %" PRIu64
        "\nZxid: 0x%" PRIx64 "\nMode: standalone\nNode count: %" PRIu64 "\n",
        facts->built, latency->min, latency_average(latency), latency->max, facts->received,
        facts->sent, facts->core.clients, facts->core.waiting, facts->core.zxid, facts->nodes);
}

/* The figures of all are with the leading replica. */
static void print_follower(bool is_table, struct hf_buf *out)
{
    hf_buf_append_string(out, is_table ? "zk_version\t" VERSION "\nzk_server_state\tfollower\n"
                                       : "Zookeeper version: " VERSION "\nMode: follower\n");
}

static void print_figures(const struct hf_words_facts *facts, struct hf_buf *out)
{
    const struct hf_znode_latency *latency = &facts->core.latency;

    hf_buf_append_format(out,
                         "zk_version\t" VERSION
                         "\n"
                         "zk_server_state\tstandalone\n"
                         "zk_min_latency\t%" PRIu64
                         "\nzk_avg_latency\t%.1f\n"
                         "zk_max_latency\t%" PRIu64
                         "\n"
                         "zk_packets_received\t%" PRIu64 "\nzk_packets_sent\t%" PRIu64
                         "\nzk_num_alive_connections\t%" PRIu64
                         "\nzk_outstanding_requests\t%" PRIu64 "\nzk_znode_count\t%" PRIu64
                         "\nzk_watch_count\t%" PRIu64 "\nzk_global_sessions\t%" PRIu64 "\n",
                         latency->min, latency_average(latency), latency->max, facts->received,
                         facts->sent, facts->core.clients, facts->core.waiting, facts->nodes,
                         facts->core.watches, facts->core.sessions);
}

bool hf_words_has_nodes(uint32_t word)
{
    return word_is(word, "srvr") || word_is(word, "stat") || word_is(word, "mntr");
}

void hf_words_answer(uint32_t word, const struct hf_words_facts *facts, struct hf_buf *out)
{
    if (word_is(word, "ruok"))
        hf_buf_append_string(out, "imok");
    else if (word_is(word, "isro"))
        hf_buf_append_string(out, "rw");
    else if (facts->follows && hf_words_has_nodes(word))
        print_follower(word_is(word, "mntr"), out);
    else if (word_is(word, "srvr") || word_is(word, "stat"))
        print_server(facts, out);
    else if (word_is(word, "mntr"))
        print_figures(facts, out);
    else if (word_is(word, "envi"))
        hf_buf_append_string(out, "Environment:\nzookeeper.version=" VERSION "\n");
    else
        hf_buf_append_string(out, "Holdfast supports ruok, srvr, stat, isro, mntr and envi.\n");
}
