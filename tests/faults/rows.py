"""The rows of the matrix: how each fault is injected, and what Holdfast is expected to do."""
from __future__ import annotations

import dataclasses
import time
from collections.abc import Callable, Mapping

from tests.faults.cluster import LOST_NODE_DETECTION, POLL_S, Setup
from tests.faults.measure import Trial
from tests.faults.network import FLINK_SUBNET
from tests.faults.results import Outcome
from tests.lib import flink
from tests.lib.failure import Failure, require, wait_until

#: How long a cluster is observed after a transient fault, for delayed reactions.
QUIET_S = 12
ZOOKEEPER_PROTOCOL = ("zookeeper", "server", "proxy")
LATE_FREE_SLOT = "the old leader frees its slots when it reconnects, which fails the new leader's job"
LIVE_HOST = "a silent JobManager on a live host is replaced after the session timeout"


def _survived(trial: Trial) -> Outcome:
    """After a transient fault, which requires no restart."""
    return trial.outcome(trial.settle(QUIET_S), required_restarts=0)


def _failed_over(trial: Trial, quiet_s: float = 2) -> Outcome:
    """After a fault that removes the leader, which requires one restart."""
    return trial.outcome(trial.settle(quiet_s), required_restarts=1)


def _break_connections(trial: Trial, action: Callable[[str], int]) -> Outcome:
    trial.begin()
    count = action(trial.cluster.service.endpoint)
    require(count, "the process has no connection to the HA service")
    trial.notes.append(f"{count} connection(s)")
    return _survived(trial)


def leader_reset(trial: Trial) -> Outcome:
    return _break_connections(trial, trial.leader_host.reset_connections)


def taskmanager_reset(trial: Trial) -> Outcome:
    return _break_connections(trial, trial.cluster.hosts[trial.cluster.flink.taskmanagers[-1]].reset_connections)


def orderly_close(trial: Trial) -> Outcome:
    return _break_connections(trial, lambda peer: trial.leader_host.close_connections(peer, trial.leader.pid))


def packet_loss(trial: Trial) -> Outcome:
    host = trial.cluster.service.host
    trial.begin()
    for pause_s, loss_s in ((0, 8), (QUIET_S, 12)):
        time.sleep(pause_s)
        host.drop(FLINK_SUBNET)
        time.sleep(loss_s)
        host.heal()
    return _survived(trial)


def jvm_pause(trial: Trial) -> Outcome:
    trial.begin()
    trial.pause_leader()
    time.sleep(20)
    trial.resume_leader()
    return _survived(trial)


def service_restart(trial: Trial) -> Outcome:
    trial.begin()
    trial.cluster.service.kill()
    time.sleep(2)
    trial.cluster.service.restart()
    trial.notes.append(f"the service was down for {time.time() - trial.start:.1f} s")
    return _survived(trial)


def kill(trial: Trial) -> Outcome:
    trial.begin()
    trial.leader.kill()
    trial.wait_takeover()
    return _failed_over(trial)


def sigterm(trial: Trial) -> Outcome:
    trial.begin()
    trial.leader.stop(patience=30)  # the default grace period of a pod
    trial.wait_takeover()
    return _failed_over(trial)


def hang(trial: Trial) -> Outcome:
    trial.begin()
    trial.pause_leader()
    trial.wait_takeover()
    trial.leader.kill()
    return _failed_over(trial)


def _partition(trial: Trial, incoming: bool) -> Outcome:
    trial.begin()
    trial.leader_host.drop(trial.cluster.service.host.address, incoming=incoming, outgoing=not incoming)
    trial.wait_takeover()
    trial.wait_step_down()
    trial.leader_host.heal()
    trial.wait_jobmaster_stopped()
    return _failed_over(trial, QUIET_S)


def partition_in(trial: Trial) -> Outcome:
    return _partition(trial, incoming=True)


def partition_out(trial: Trial) -> Outcome:
    return _partition(trial, incoming=False)


def _cut_link(trial: Trial) -> None:
    if trial.cluster.column == "plugin":
        try:
            trial.leader.lines.wait_for(LOST_NODE_DETECTION, 10, "lost-node detection", poll=POLL_S)
        except Failure:
            trial.notes.append("lost-node detection was not active")
    trial.leader_host.set_link(up=False)
    trial.begin()


def lost_node(trial: Trial) -> Outcome:
    _cut_link(trial)
    trial.cluster.revoke_storage(trial.leader)
    trial.wait_takeover()
    trial.wait_step_down()
    if trial.leader.alive():
        trial.leader.kill()
    return _failed_over(trial)


def link_flap(trial: Trial) -> Outcome:
    _cut_link(trial)
    time.sleep(8)
    trial.leader_host.set_link(up=True)
    return _survived(trial)


def bad_gateway(trial: Trial) -> Outcome:
    """The TaskManager must leave the first endpoint, or it never learns of the next leader."""
    gateway = trial.cluster.gateway
    assert gateway
    gateway.host.refuse(trial.cluster.service.host.address)
    wait_until(gateway.bad_gateway_responses, 30, "nginx to return 502", POLL_S)
    time.sleep(QUIET_S)
    trial.leader = trial.cluster.leader
    return kill(trial)


def lost_response(trial: Trial) -> Outcome:
    """The old leader retries its write after the standby has restored the checkpoint. No later checkpoint hides the damage."""
    cluster, dropper = trial.cluster, trial.cluster.droppers[trial.leader]
    trial.stored_checkpoint = int(trial.leader.lines.last(flink.COMPLETED)[1][1]) + 1
    dropper.arm(cluster.service.checkpoint_write(trial.stored_checkpoint))
    cluster.trigger_checkpoint()
    require(dropper.dropped.wait(60), "the checkpoint write was not seen")
    trial.begin()
    trial.wait_takeover()
    trial.leader_host.heal()
    trial.wait_step_down()
    trial.wait_jobmaster_stopped()
    outcome = trial.outcome(trial.settle(QUIET_S, checkpoint=False), required_restarts=1)
    if outcome.state_lost or outcome.job_runs_s is None:
        return outcome
    # Only a restore by a new JobManager shows that the checkpoint is intact.
    for jobmanager in sorted(cluster.flink.living(), key=flink.JobManager.leads):
        jobmanager.stop(patience=30)
    cluster.start_jobmanager()
    cluster.prioritize()
    restored = trial.settle(0, checkpoint=False)
    return dataclasses.replace(outcome, state_lost=trial.state_loss(restored), job_runs_s=outcome.job_runs_s if restored else None)


def redeploy(trial: Trial) -> Outcome:
    """All pods are deleted. The next deployment starts a new job id from the old job's newest checkpoint."""
    cluster = trial.cluster
    trial.begin()
    cluster.kill_flink()
    newest = trial.leader.lines.last(flink.COMPLETED)[1][1]
    complete = [path.parent for path in (cluster.work / "checkpoints" / cluster.job).glob("chk-*/_metadata") if int(path.parent.name[4:]) >= int(newest)]
    cluster.service.delete_job_graphs(cluster.flink.cluster_id)
    cluster.deploy_application("--fromSavepoint", max(complete, key=lambda path: int(path.name[4:])).as_uri())
    cluster.start_jobmanager()
    cluster.start_taskmanager()
    cluster.prioritize()
    trial.wait_takeover()
    return _failed_over(trial, QUIET_S)


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    inject: Callable[[Trial], Outcome]
    setup: Setup = Setup.PLAIN
    #: Rows with the same group run one after the other on the same cluster, as long as it stays healthy.
    group: str = ""
    #: Column -> why the cell cannot exist.
    not_applicable: Mapping[str, str] = dataclasses.field(default_factory=dict)
    #: Columns in which two leaders are expected: a ZooKeeper client that is cut off steps down only after its session has expired.
    two_leaders_in: tuple[str, ...] = ()
    #: The plugin's documented trade-offs: one needless restart, or a later failover than a baseline's.
    plugin_may_restart: str = ""
    plugin_may_be_slower: str = ""
    #: Why Flink loses the state of a job without restart attempts on ZooKeeper itself, and so in server mode and proxy mode.
    known_limit: str = ""
    only_without_restarts: bool = False


ROWS = {
    "leader-reset": Row("TCP reset of the leader's connections", leader_reset, group="transient"),
    "taskmanager-reset": Row("TCP reset of the TaskManager's connections", taskmanager_reset, group="transient"),
    "orderly-close": Row("Orderly close (FIN) by the live leader", orderly_close, group="transient"),
    "packet-loss": Row("Packet loss of 8 s and 12 s at the HA service", packet_loss, group="transient"),
    "packet-loss-no-probes": Row("The same packet loss, with probes blocked by a network policy", packet_loss, Setup.NO_PROBES),
    "service-restart": Row("Restart of the HA service (kill -9, started after 2 s)", service_restart, group="transient"),
    "jvm-pause": Row("JVM pause of 20 s on the leader", jvm_pause, group="transient"),
    "link-flap": Row("Leader's link down for 8 s", link_flap, group="transient",
                     plugin_may_restart="a leader that is cut off from Holdfast and its standby for over 5 s is replaced"),
    "kill": Row("kill -9 of the leader", kill, group="crash"),
    "sigterm": Row("SIGTERM to the leader", sigterm, group="crash"),
    "sidecar": Row("kill -9 of the leader behind a sidecar proxy", kill, Setup.SIDECAR),
    "hang": Row("Leader hangs on a live host", hang, group="crash",
                plugin_may_be_slower=LIVE_HOST),
    "lost-node": Row("Leader's node lost (link cut)", lost_node, group="crash", two_leaders_in=ZOOKEEPER_PROTOCOL),
    "partition-in": Row("One-way partition: the leader cannot receive from the HA service", partition_in, Setup.PARTITION, "partition",
                        two_leaders_in=ZOOKEEPER_PROTOCOL, plugin_may_be_slower=LIVE_HOST, known_limit=LATE_FREE_SLOT),
    "partition-out": Row("One-way partition: the leader cannot send to the HA service", partition_out, Setup.PARTITION, "partition",
                         two_leaders_in=ZOOKEEPER_PROTOCOL, plugin_may_be_slower=LIVE_HOST, known_limit=LATE_FREE_SLOT),
    "partition-tolerated": Row("The same partition with `tolerate-suspended-connections: true`", partition_out, two_leaders_in=ZOOKEEPER_PROTOCOL,
                               not_applicable=dict.fromkeys(("kubernetes", "plugin"), "the option belongs to Flink's ZooKeeper client"),
                               only_without_restarts=True,
                               known_limit="Flink's ZooKeeper client keeps leading after its session has expired, and records the job as failed in a file"),
    "lost-response": Row("Response to a checkpoint write lost, then a leader change", lost_response, Setup.LOST_RESPONSE, two_leaders_in=ZOOKEEPER_PROTOCOL,
                         plugin_may_be_slower=LIVE_HOST, known_limit=LATE_FREE_SLOT),
    "bad-gateway": Row("A proxy returns 502 for a dead replica, then kill -9 of the leader", bad_gateway, Setup.GATEWAY, not_applicable={
        **dict.fromkeys(ZOOKEEPER_PROTOCOL, "the ZooKeeper protocol is not HTTP, so no proxy returns 502"),
        "kubernetes": "the Kubernetes client has a single URL and no other endpoint to try"}),
    "redeploy": Row("Application redeployed with a new job id while its JobManager is down", redeploy, Setup.APPLICATION),
}
