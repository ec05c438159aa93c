/* backends/hdfs/blob_hdfs.h: objects as files of HDFS, through WebHDFS (or HttpFS).
 *
 * Put-if-absent is a file under a temporary name, complete and closed, and then a rename that
 * refuses a name that is taken (rename2 with no options, which WebHDFS calls renameoptions=NONE). A
 * CREATE under the final name would not do: it shows the file while it is being written, and a cut
 * connection leaves it there in part.
 *
 * Only the rename can leave a create in doubt (HF_UNKNOWN). Everything before it is tried again
 * with another temporary name. Temporary files of dead processes are removed at a start, once they
 * are a day old.
 */
#ifndef HF_BACKENDS_HDFS_BLOB_HDFS_H
#define HF_BACKENDS_HDFS_BLOB_HDFS_H

#include "base/config.h"
#include "store/blob.h"

#include <uv.h>

enum { HF_BLOB_HDFS_NAMENODES_MAX = 8 };

/* Opens the store at `url`, whose path is absolute and consists of [A-Za-z0-9._/-]. Without
 * hdfs.namenodes, its authority is resolved with Hadoop's configuration. The settings hdfs.*
 * are copied and checked, and the cluster is not waited for. HF_INVALID with a text that names the
 * setting. The store is freed by hf_blob_close.
 *   plain  holds files of others, for garbage collection, instead of a store: the root may be "/",
 *          nothing is swept at the start, and a temporary file lies beside the file that it becomes
 *
 * A keytab is set in the environment of the whole process (KRB5_CLIENT_KTNAME), where the Kerberos
 * library looks for it. So open the first store, or call the backend's `prepare`, before other
 * threads run. All stores of a process share one keytab. */
HF_MUST_USE enum hf_status hf_blob_hdfs_open(struct hf_blob **out_blob, uv_loop_t *loop,
                                             const char *url, bool plain,
                                             const struct hf_config *config, struct hf_error *err);

/* The `prepare` of backends/common/backend.h. */
void hf_hdfs_environment_set(const struct hf_config *config);

/* The `rename` of backends/common/backend.h. Counts as a create in the metrics. */
void hf_blob_hdfs_move(struct hf_blob *blob, struct hf_blob_req *req, const char *from,
                       const char *to, bool overwrites, hf_blob_cb cb);

#endif
