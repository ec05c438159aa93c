/* base/session_id.h: which session, for those who keep them (election/sessions.h) and for the
 * entries that belong to one (store/keyspace.h). */
#ifndef HF_BASE_SESSION_ID_H
#define HF_BASE_SESSION_ID_H

#include <stdint.h>

enum { HF_SESSION_ID_SIZE = 16 };

/* A JobManager draws random bytes for its own. A ZooKeeper client's begins with the 8 bytes that
 * ZooKeeper's protocol has for it (znode/storage_format.h). */
struct hf_session_id {
    uint8_t bytes[HF_SESSION_ID_SIZE];
};

#endif
