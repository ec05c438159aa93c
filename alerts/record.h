/* alerts/record.h: what a new leader has to know of the messages that earlier leaders have sent:
 * a value of the store (docs/internals/storage-format.md). Without it, each failover would repeat all
 * messages, and the end of an alert would never be told.
 *
 * Holds HF_ALERT_RECORD_MAX alerts at most, the most severe first; others are told once more
 * after a failover.
 */
#ifndef HF_ALERTS_RECORD_H
#define HF_ALERTS_RECORD_H

#include "alerts/engine.h"
#include "base/bytes.h"

/* Alerts in a record, and the bytes that an encoded one can take. */
enum { HF_ALERT_RECORD_MAX = 200, HF_ALERT_RECORD_BYTES = 256 * 1024 };

/* Appends the record to `out`. Alerts about a replica itself are left out. `leads`: when replicas
 * began to lead, since 1970, for the rule leader-changes, which has to look further back than the
 * present leader. False: no memory. */
bool hf_alert_record_encode(const struct hf_alert_engine *engine,
                            const struct hf_alert_times *leads, struct hf_buf *out);
/* Gives a new leader's engine what was told. False: the value is damaged or of an unknown
 * version, and nothing was changed. Alerts of rules that this version does not know are skipped. */
bool hf_alert_record_restore(struct hf_alert_engine *engine, struct hf_bytes value,
                             struct hf_alert_times *out_leads, struct hf_alert_time now);

#endif
