/* backends/hdfs/hadoop_conf.h: reads the properties of core-site.xml, hdfs-site.xml and yarn-site.xml. */
#ifndef HF_BACKENDS_HDFS_HADOOP_CONF_H
#define HF_BACKENDS_HDFS_HADOOP_CONF_H

#include "base/bytes.h"
#include "base/config.h"

#include <jansson.h>

enum {
    HF_HADOOP_FILE_MAX = 4 * 1024 * 1024,
    HF_HADOOP_INCLUDES_MAX = 32, /* xi:include elements in all files */
    HF_HADOOP_VALUE_SIZE = 8192, /* a longer value counts as not set */
};

/* Zeroed before its first use. */
struct hf_hadoop_conf {
    /* Set by the caller: read yarn-site.xml in the place of hdfs-site.xml. */
    bool is_for_yarn;
    /* "": there is none, and xi:include is an error. */
    char directory[HF_CONFIG_TEXT_MAX];
    json_t *values; /* by name, with variables not yet expanded */
    json_t *finals; /* the names that a later file cannot override */
    unsigned includes;
};

/* Reads both files from the directory that the description of hdfs.conf-dir defines, and then
 * config->hadoop_properties. A missing file is not an error. HF_INVALID names the file and line.
 * Release `conf` after a failure too. */
HF_MUST_USE enum hf_status hf_hadoop_conf_load(struct hf_hadoop_conf *conf,
                                               const struct hf_config *config,
                                               struct hf_error *err);
/* Adds the properties of one document. */
HF_MUST_USE enum hf_status hf_hadoop_conf_parse(struct hf_hadoop_conf *conf, struct hf_bytes xml,
                                                struct hf_error *err);
void hf_hadoop_conf_release(struct hf_hadoop_conf *conf);

/* Writes the value of a property, trimmed and expanded. False, and "": it is not set or is empty.
 * If no name matches exactly, case is ignored, because canonical URIs have lower-case authorities. */
bool hf_hadoop_get(const struct hf_hadoop_conf *conf, char out[HF_HADOOP_VALUE_SIZE],
                   const char *name_format, ...) HF_PRINTF(3, 4);

/* Replaces ${property}, ${env.NAME} and ${env.NAME:-default}. As in Hadoop, an unknown variable is
 * left as it is. False: the result is too long. */
bool hf_hadoop_expand(const struct hf_hadoop_conf *conf, char text[HF_HADOOP_VALUE_SIZE]);

#endif
