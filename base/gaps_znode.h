/* base/gaps_znode.h: in server mode, getData on this path returns the gaps of the daemon's store
 * (gc/store_gaps.h). No other operation sees the node, and it does not exist while there is no gap. */
#ifndef HF_BASE_GAPS_ZNODE_H
#define HF_BASE_GAPS_ZNODE_H

#define HF_GAPS_ZNODE "/zookeeper/holdfast-gaps"

#endif
