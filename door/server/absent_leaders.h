/* door/server/absent_leaders.h: probes the leading JobManagers that no replica is connected to.
 * Private to door/server/.
 *
 * Normally the replica that a JobManager is connected to detects its crash (door/clients.h). That
 * replica can fail together with the JobManager, or lose its link to the leading replica. The
 * leading replica therefore stores a probe record for each leading JobManager. It probes the
 * JobManager from that record after a takeover, and after the end of a relayed connection, until
 * the client resumes its session. */
#ifndef HF_DOOR_SERVER_ABSENT_LEADERS_H
#define HF_DOOR_SERVER_ABSENT_LEADERS_H

#include "door/server/server_conn.h"

/* Stores the evidence that the connection's probe has gathered. For hf_door_process.stepped. */
void hf_absent_leaders_record(struct hf_door_process *process);
/* Call after the core has taken over the sessions. */
void hf_absent_leaders_load(struct hf_door_server *server);
/* A connection of the session has ended. is_unjudged: this replica has no verdict on its process. */
void hf_absent_leaders_disconnected(struct hf_door_server *server, uint64_t session,
                                    bool is_unjudged);
void hf_absent_leaders_clear(struct hf_door_server *server);

#endif
