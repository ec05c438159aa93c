/* daemon/monitor/observer_clusters.h: finds the clusters to observe, from four sources: the setting
 * observe.clusters, and with observe.known also clusters on Holdfast, those on door.listen, and
 * clusters that the orphan scanner has found.
 */
#ifndef HF_DAEMON_MONITOR_OBSERVER_CLUSTERS_H
#define HF_DAEMON_MONITOR_OBSERVER_CLUSTERS_H

#include "base/config.h"
#include "rpc/service.h"

/* Called once for each cluster and source, so that a cluster may be reported more than once;
 * the observer takes the first report. source: "setting", "holdfast", "zookeeper" or "scan", a
 * string that stays valid. The other texts are borrowed until the call returns. url:
 * "http://host:port" or https. Addresses in any other form are left out, since HA metadata may hold
 * anything. */
typedef void (*hf_observer_found_cb)(void *arg, const char *ns, const char *name, const char *url,
                                     const char *source);

/* Clusters of the setting's text, "NAMESPACE/CLUSTER=http://host:port", separated by commas
 * or blanks; without a namespace it is "default". HF_INVALID: an entry has another form;
 * entries before it have been reported. found NULL: only checks the text. */
HF_MUST_USE enum hf_status hf_observer_configured(const char *text, hf_observer_found_cb found,
                                                  void *arg, struct hf_error *err);
/* Clusters on Holdfast whose leading JobManager has published a REST address in the store. */
void hf_observer_registered(struct hf_keyspace ks, hf_observer_found_cb found, void *arg);
/* Clusters that run on door.listen, if it is served from this store, and those with a living
 * JobManager in the scanner's last look, at the address that their HA metadata names. */
void hf_observer_unmodified(struct hf_service *service, hf_observer_found_cb found, void *arg);

#endif
