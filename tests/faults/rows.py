"""The rows of the matrix: how each fault is injected, and what Holdfast is expected to do."""
from __future__ import annotations

import dataclasses
import time
from collections.abc import Callable, Mapping

from tests.faults.cluster import JOB_ARGUMENTS, LOST_NODE_DETECTION, POLL_S, Setup
from tests.faults.measure import SOURCE_RUNNING, Trial
from tests.faults.network import FLINK_SUBNET
from tests.faults.results import Outcome
from tests.lib import flink, maven
from tests.lib.failure import Failure, require, wait_until

#: How long a cluster is observed after a transient fault, for delayed reactions.
QUIET_S = 12
ZOOKEEPER_PROTOCOL = ("zookeeper", "server", "proxy")
LATE_FREE_SLOT = "the old leader frees its slots when it reconnects, which fails the new leader's job"
#: Twice the session timeout.
OUTAGE_S = 60
ONLY_PLUGIN = dict.fromkeys(("kubernetes", *ZOOKEEPER_PROTOCOL), "only the plugin has failsafe mode")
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
    if trial.cluster.column in ZOOKEEPER_PROTOCOL and trial.cluster.restarts_left:
        # The verdict compares the restarts of these cells, so they must be cut off in the same phase of a checkpoint.
        trial.leader.lines.wait_for(flink.COMPLETED, 60, "the next checkpoint", trial.leader.lines.mark(), process=trial.leader)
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


def _begin_outage(trial: Trial) -> None:
    """Returns when the job has completed checkpoints without the service."""
    trial.begin()
    trial.cluster.service.kill()
    begun = trial.leader.lines.wait_for("Holdfast: failsafe mode has begun", 60, "failsafe mode", trial.leader.lines.mark(), poll=POLL_S)[0].index
    wait_until(lambda: len(trial.leader.lines.find(rf"Completed checkpoint \d+ for job {trial.cluster.job}", begun)) >= 3, 60, "checkpoints", POLL_S)


def _kill_in_outage(trial: Trial) -> None:
    if trial.leader.alive():
        trial.leader.kill()
    trial.cluster.service.restart()
    trial.wait_takeover()


def outage(trial: Trial) -> Outcome:
    _begin_outage(trial)
    time.sleep(OUTAGE_S)
    trial.cluster.service.restart()
    return _survived(trial)


def outage_partition(trial: Trial) -> Outcome:
    """Unlike a restart of the service, this lets all sessions expire."""
    trial.begin()
    trial.cluster.service.host.drop(FLINK_SUBNET)
    time.sleep(OUTAGE_S)
    trial.cluster.service.host.heal()
    return _survived(trial)


def outage_standby(trial: Trial) -> Outcome:
    standby = next(each for each in trial.cluster.flink.living() if each is not trial.leader)
    trial.leader.lines.wait_for(LOST_NODE_DETECTION, 60, "lost-node detection", poll=POLL_S)
    _begin_outage(trial)
    trial.cluster.hosts[standby].set_link(up=False)
    standby.kill()
    time.sleep(QUIET_S)
    trial.cluster.service.restart()
    return _survived(trial)


def outage_kill(trial: Trial) -> Outcome:
    _begin_outage(trial)
    _kill_in_outage(trial)
    return _failed_over(trial)


def outage_cancel(trial: Trial) -> Outcome:
    """A second job is cancelled, so exactly one runs afterwards."""
    cluster = trial.cluster
    job = cluster.flink.submit(maven.job_jar(), *JOB_ARGUMENTS)
    cluster.flink.wait_running(job)
    trial = Trial(cluster)
    _begin_outage(trial)
    cluster.flink.cancel(job)
    trial.leader.lines.wait_for(f"Stopping the JobMaster for job .*{job}", 60, "the result to be stored", poll=POLL_S)
    _kill_in_outage(trial)
    return _failed_over(trial, QUIET_S)


def outage_pause(trial: Trial) -> Outcome:
    """On the other HA services, the outage ends before it costs the leadership."""
    if trial.cluster.column == "plugin":
        _begin_outage(trial)
    else:
        trial.begin()
        trial.cluster.service.kill()
    trial.pause_leader()
    trial.cluster.service.restart()
    trial.wait_takeover()
    trial.resume_leader()
    trial.wait_step_down()
    trial.wait_jobmaster_stopped()
    return _failed_over(trial, QUIET_S)


def outage_storage(trial: Trial) -> Outcome:
    """A leader that cannot write fails its checkpoints with any HA service, so the restarts until its end are required."""
    tasks = trial.cluster.task_logs[-1]
    mark = tasks.mark()
    _begin_outage(trial)
    trial.cluster.revoke_storage(trial.leader)
    time.sleep(QUIET_S)
    if trial.leader.alive():
        trial.leader.kill()
    restarts = len(tasks.find(SOURCE_RUNNING, mark))
    _kill_in_outage(trial)
    return trial.outcome(trial.settle(2), required_restarts=restarts + 1)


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
    #: Flink itself restarts the job once more. Holdfast may do so only if each baseline does.
    flink_restarts: bool = False
    #: Why Flink loses the state of a job without restart attempts on ZooKeeper itself, and so in server mode and proxy mode.
    known_limit: str = ""
    only_without_restarts: bool = False
    only_with_restarts: bool = False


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
    **{name: Row(f"Failsafe mode: {title}", inject, Setup.FAILSAFE, "failsafe", ONLY_PLUGIN) for name, title, inject in (
        ("outage", "the HA service is down for over 60 s", outage),
        ("outage-partition", "the HA service is unreachable for 60 s", outage_partition),
        ("outage-standby", "the standby's node is lost during an outage", outage_standby),
        ("outage-kill", "kill -9 of the leader during an outage", outage_kill),
        ("outage-cancel", "a job is cancelled during an outage, then kill -9 of the leader", outage_cancel),
        ("outage-election", "the leader is cut off while the HA service elects another", partition_out),
        ("outage-storage", "the leader also loses write access to the storage", outage_storage))},
    "outage-pause": Row("Failsafe mode: the leader is paused across the end of an outage and that election", outage_pause, Setup.FAILSAFE, "failsafe",
                        {column: ONLY_PLUGIN[column] for column in ("server", "proxy")}, plugin_may_be_slower=LIVE_HOST, flink_restarts=True, only_with_restarts=True),
}
