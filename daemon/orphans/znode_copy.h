/* daemon/orphans/znode_copy.h: lets an orphan scan read the daemon's own ZooKeeper tree from a keyspace. */
#ifndef HF_DAEMON_ORPHANS_ZNODE_COPY_H
#define HF_DAEMON_ORPHANS_ZNODE_COPY_H

#include "daemon/tasks/wire.h"
#include "maintenance/sources/flink_zookeeper.h"
#include "store/keyspace.h"

/* Borrows `ks`. Any thread can use the result. A znode with an ACL is left to the server, which
 * knows what the scan may read. */
struct hf_znode_copy hf_znode_copy_of(const struct hf_keyspace *ks);

/* Writes the znodes of the daemon's state. It may run on any thread while the state is referenced. */
void hf_znode_copy_write(struct hf_wire *w, struct hf_keyspace ks);
/* Reads the rest of the message into an empty keyspace. */
void hf_znode_copy_read(struct hf_wire *w, struct hf_keyspace *ks);

#endif
