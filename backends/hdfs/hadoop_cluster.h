/* backends/hdfs/hadoop_cluster.h: finds the web addresses of NameNodes and ResourceManagers in Hadoop's
 * configuration. */
#ifndef HF_BACKENDS_HDFS_HADOOP_CLUSTER_H
#define HF_BACKENDS_HDFS_HADOOP_CLUSTER_H

#include "backends/hdfs/hadoop_conf.h"

/* `authority` is a name service, the RPC address of a NameNode, or "" for fs.defaultFS. Writes a
 * list in the form of hdfs.namenodes. HF_INVALID: the configuration does not describe this
 * authority. No address is guessed then, because a file that is missing on another cluster would
 * count as deleted. */
HF_MUST_USE enum hf_status hf_hadoop_namenodes(const struct hf_hadoop_conf *conf,
                                               const char *authority, char out[HF_CONFIG_TEXT_MAX],
                                               struct hf_error *err);

/* Writes URLs, separated by commas. HF_NOT_FOUND: none is configured; Hadoop's default, this host, is not
 * assumed. */
HF_MUST_USE enum hf_status hf_hadoop_resource_managers(const struct hf_hadoop_conf *conf,
                                                       char out[HF_CONFIG_TEXT_MAX],
                                                       struct hf_error *err);

bool hf_hadoop_uses_kerberos(const struct hf_hadoop_conf *conf);

#endif
