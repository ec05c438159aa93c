"""Faults of a running application in real pods. Each one returns when it is over, with the time at which it began."""
from __future__ import annotations

import time
from collections.abc import Callable
from typing import NamedTuple

from tests.lib.failure import require, wait_until
from tests.lib.pods.cluster import Json
from tests.pods.site import INTERVAL_S, NAMESPACE, PATIENCE_S, Application

DNS_OUTAGE_S = 120
#: For the JobManager of a reconnected node to become a standby again.
REJOIN_S = 15


def _failed_over(app: Application, began: float) -> float:
    app.wait_for("Completed checkpoint", app.wait_for("Restoring job", began).time)
    return began


def _node_with_both_leaders(app: Application) -> tuple[Json, Json]:
    """(leading JobManager, leading replica). The standby JobManager is on the other node."""
    node = app.leader()["spec"]["nodeName"]
    for standby in app.pods("jobmanager"):
        if standby["metadata"]["name"] != app.leader()["metadata"]["name"] and standby["spec"]["nodeName"] == node:  # after a drain
            app.cluster.delete(standby)
    replica = app.site.lead_from(node)
    return app.wait_settled().leader(), replica


def rollout(app: Application) -> float:
    began = time.time()
    app.site.roll_out()
    return began


def dns_outage(app: Application) -> float:
    """The leading replica's pod is replaced twice, after every cached DNS result has expired."""
    began = time.time()
    with app.cluster.without_dns():
        for share in (1 / 3, 2 / 3):
            time.sleep(max(0.0, began + share * DNS_OUTAGE_S - time.time()))
            app.cluster.delete(app.site.leading_replica())
        time.sleep(max(0.0, began + DNS_OUTAGE_S - time.time()))
    return began


def kill(app: Application) -> float:
    leader, began = app.leader(), time.time()
    app.cluster.kill(leader)
    return _failed_over(app, began)


def kill_both(app: Application) -> float:
    jobmanager, replica = _node_with_both_leaders(app)
    app.cluster.kill(replica, jobmanager)
    return _failed_over(app, time.time())


def oom_kill(app: Application) -> float:
    leader, began = app.leader(), time.time()
    app.cluster.exhaust_memory(leader)
    _failed_over(app, began)

    def reason() -> str:
        status = app.cluster.pod(NAMESPACE, leader["metadata"]["name"])["status"]["containerStatuses"][0]
        return str((status["lastState"].get("terminated") or status["state"].get("terminated") or {}).get("reason", ""))
    require(wait_until(reason, PATIENCE_S, "the container's status") == "OOMKilled", f"the container ended with {reason()}")
    return began


def forced_deletion(app: Application) -> float:
    leader, began = app.leader(), time.time()
    app.cluster.delete(leader, force=True)
    return _failed_over(app, began)


def address_reuse(app: Application) -> float:
    """The leader is killed and deleted while no replica runs, and its replacement listens on the same address when one returns."""
    jobmanager, _ = _node_with_both_leaders(app)
    replicas, node, address = app.cluster.pods("holdfast"), jobmanager["spec"]["nodeName"], jobmanager["status"]["podIP"]
    others = [f"node{number}" for number in range(1, app.cluster.nodes + 1)]
    app.site.kubectl(NAMESPACE, "cordon", *others)
    with app.cluster.paused(*replicas):
        began = time.time()
        app.cluster.kill(jobmanager)
        app.cluster.delete(jobmanager, force=True)
        wait_until(lambda: app.cluster.reuse_address(jobmanager), PATIENCE_S, f"{address} to be released")
        app.site.kubectl(NAMESPACE, "uncordon", node)
        app.wait_for("Rest endpoint listening", began)
    app.site.kubectl(NAMESPACE, "uncordon", *others)
    require(address in [pod["status"].get("podIP") for pod in app.pods("jobmanager")], f"no JobManager got the address {address}")
    return _failed_over(app, began)


def drain(app: Application) -> float:
    node = _node_with_both_leaders(app)[0]["spec"]["nodeName"]
    began = time.time()
    app.site.kubectl(NAMESPACE, "drain", node, "--delete-emptydir-data", "--force", f"--timeout={PATIENCE_S}s")
    app.site.kubectl(NAMESPACE, "uncordon", node)
    return _failed_over(app, began)


def lost_node(app: Application) -> float:
    """The node with both leaders is cut off until the standby leads. Its processes continue, and the network then recovers."""
    node = _node_with_both_leaders(app)[0]["spec"]["nodeName"]
    with app.cluster.disconnected(node):
        began = time.time()
        app.wait_for("DefaultDispatcherRunner was granted leadership", began)
        time.sleep(5)
    time.sleep(REJOIN_S)
    return _failed_over(app, began)


FAULTS: dict[str, Callable[[Application], float]] = {fault.__name__.replace("_", "-"): fault for fault in (
    rollout, dns_outage, kill, kill_both, oom_kill, forced_deletion, address_reuse, drain, lost_node)}


class Result(NamedTuple):
    began: float
    restarts: int
    leads_s: float | None  # until a JobManager was granted the leadership; None: it did not change
    resumes_s: float | None  # until the job's tasks were running again
    delay_s: float  # the longest interval between two checkpoints, beyond the configured one


def apply(app: Application, name: str) -> Result:
    """Causes the fault and waits for the recovery. Fails if Holdfast lost state."""
    began = FAULTS[name](app.wait_settled())
    app.site.wait_replicas()
    app.wait_for("Completed checkpoint", time.time())
    app.wait_settled()
    if app.service != "kubernetes":  # there, a leader that was cut off restarts its own copy of the job from an old checkpoint
        app.check_state(began)
    grants, restores, times = app.grants(began), app.restores(began), [at for at, _ in app.checkpoints(began - 2 * INTERVAL_S)]
    running = app.find(r"KeyedProcess.* switched from INITIALIZING to RUNNING", restores[0][0]) if restores else []
    return Result(began, len(restores), round(grants[0].time - began, 1) if grants else None, round(running[0].time - began, 1) if running else None,
                  round(max(after - before for before, after in zip(times, times[1:])) - INTERVAL_S, 1))
