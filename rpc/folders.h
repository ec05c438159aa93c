/* rpc/folders.h: which clusters may keep their state in which folders: the `folder` lines of the
 * access file.
 *
 * A JobManager names the folders of its checkpoints, and the daemon may later delete files there
 * with its own rights. Without these lines, a JobManager could have it delete another cluster's
 * files.
 */
#ifndef HF_RPC_FOLDERS_H
#define HF_RPC_FOLDERS_H

#include "rpc/prefix_index.h"

/* Lines in a file, and bytes of a folder with its NUL. */
enum { HF_FOLDERS_MAX = 100000, HF_FOLDER_SIZE = 1024 };

struct hf_folder_rule;
/* Zeroed before the first hf_folders_add. */
struct hf_folders {
    size_t count;
    struct hf_folder_rule *rules;
    struct hf_prefix_index by_cluster; /* the owner sorts it after the last line */
};

/* Adds a line. `clusters`: patterns as in hf_identity. `folder`: a URI or an absolute path;
 * {namespace} in it stands for the cluster's. Returns NULL, or what is wrong with the line. */
const char *hf_folders_add(struct hf_folders *folders, const char *clusters, const char *folder);
void hf_folders_release(struct hf_folders *folders);

/* Whether a cluster may use this folder, or a file below an allowed one. Without any line all
 * may use all. Different spellings of a URI count as the same folder ("s3a://b/x/" and
 * "s3://b/x"). */
bool hf_folders_allow(const struct hf_folders *folders, const char *ns, const char *cluster,
                      const char *uri);

/* Appends the cluster's directories as canonical URIs, each with a NUL. False: there is no rule at
 * all, so the cluster is not restricted. */
bool hf_folders_of(const struct hf_folders *folders, const char *ns, const char *cluster,
                   struct hf_buf *out);

#endif
