"""The steps of the daemon: time passes, it sweeps, it is killed, and its metadata store is copied or restored."""
from __future__ import annotations

import functools
import os
import random
from collections.abc import Callable

from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.daemon import cluster_path
from tests.deletion.generator import commands, flink_steps, oracle
from tests.deletion.generator.oracle import Actor, Change, Need, Snapshot
from tests.deletion.generator.world import World
from tests.deletion.loopback_http import Request
from tests.deletion.programs import Fault
from tests.deletion.sandbox import Sandbox
from tests.deletion.zookeeper_ha import ROOT

#: The sum of the clock advances for periodic sweeps must stay below the session timeout of one day.
_MAX_PERIODIC_SWEEPS = 12


def settings(sandbox: Sandbox, features: frozenset[str]) -> dict[str, str]:
    chosen = {"gc.policy": "clean" if "clean" in features else "report", "gc.interval": "1s" if features & {"periodic", "door"} else "30d"}
    if "orphan-policy" in features:
        chosen.update({
            "orphans.policy": "clean" if "clean" in features else "quarantine", "orphans.state-dir": sandbox.state_directory("daemon") + "/orphans",
            "orphans.interval": "1s", "orphans.watch": "false", "orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": sandbox.kubeconfig,
            "orphans.zookeeper.quorum": sandbox.quorum("door" in features), "orphans.zookeeper.path.root": ROOT})
    return chosen


def is_orphaned(world: World, need: Need) -> bool:
    """Whether the need is HA data of a cluster that no workload would restart."""
    cluster = next((cluster for cluster in world.clusters if cluster.name == need.owner), None)
    if cluster is None or need.store == "holdfast":
        return False
    return not world.kubernetes.has_deployment(cluster.name) and not (cluster.is_running and cluster.store.name == need.store)


def _daemon_actor(world: World, name: str) -> Actor:
    sources = ["holdfast", *["zookeeper"] * world.has("door")]
    return Actor(name, sources, may_remove=lambda need: world.has("orphan-policy") and is_orphaned(world, need) and not _is_listed(world, need))


def _is_listed(world: World, need: Need) -> bool:
    return any(store.name == need.store and cluster.name == need.owner for store, cluster, *_ in world.stored_jobs())


def _let_daemon_work(world: World, rng: random.Random, name: str, work: Callable[[], object]) -> Change:
    """With the feature daemon-kills, the daemon may be killed at one of its deletions. It is then restarted."""
    if not (world.has("daemon-kills") and rng.random() < .5):
        return oracle.watch(world, _daemon_actor(world, name), work)
    countdown = rng.randint(1, 6)

    def count(request: Request) -> None:
        nonlocal countdown
        countdown -= request.method not in ("GET", "HEAD")
        if countdown == 0:
            world.daemon.send_kill()

    def work_until_killed() -> None:
        world.clock.kill_daemon_at_removal(countdown)
        world.sandbox.bucket.server.after_request = count
        try:
            work()
        except ConnectionError:
            world.log("holdfastd is killed while it deletes, and is restarted")
            world.counts["daemon killed while deleting"] += 1
            killed = True
        else:
            killed = False
        world.clock.kill_daemon_at_removal(0)
        world.sandbox.bucket.server.after_request = None
        if killed:
            world.sandbox.restart_daemon()
            world.daemon.run_timers()

    return oracle.watch(world, _daemon_actor(world, name), work_until_killed)


def pass_time(world: World, rng: random.Random, seconds: int) -> None:
    """Flink keeps the limits of docs/concepts/gc.md: a checkpoint takes less than 30 minutes, and a materialization less than 6 hours."""
    world.log(f"{seconds // DAY} days pass" if seconds >= DAY else f"{seconds // MINUTE} minutes pass")
    _let_daemon_work(world, rng, "the daemon", world.daemon.run_timers)  # the daemon notes when the discards were recorded
    world.storage.snapshot(f"{world.sandbox.work}/state")
    world.clock.advance(wall=seconds)
    now = world.clock.now()
    for _, job in world.running_jobs():
        if job.pending and now - job.pending.started >= 30 * MINUTE:
            job.pending = None
        job.late = {uri: written for uri, written in job.late.items() if job.merges_files or now - written < 6 * HOUR}
    _let_daemon_work(world, rng, "the daemon", lambda: world.daemon.run_timers(61, rounds=2))


def age_files(world: World, rng: random.Random) -> None:
    """Without this, most files would be too young to be swept."""
    pass_time(world, rng, 2 * DAY)
    for cluster, job in world.running_jobs():
        if rng.random() < .7:
            flink_steps.take_checkpoint(world, rng, cluster, job)


def wait(world: World, rng: random.Random) -> None:
    pass_time(world, rng, rng.choice([10 * MINUTE, 2 * HOUR, 2 * HOUR, 2 * DAY, 8 * DAY]))


def sweep(world: World, rng: random.Random) -> list[tuple[str, Change]]:
    """Makes the periodic sweeps due, or requests sweeps of two jobs. Returns the IDs and changes of the requested runs."""
    if rng.random() < .5:
        age_files(world, rng)
    daemon = world.daemon
    _let_daemon_work(world, rng, "the daemon", lambda: daemon.run_timers(2))
    if daemon.settings["gc.interval"] == "1s":
        if world.periodic_sweeps < _MAX_PERIODIC_SWEEPS:
            world.periodic_sweeps += 1
            world.log("the periodic sweeps of holdfastd become due")
            change = _let_daemon_work(world, rng, "the daemon", lambda: daemon.run_timers(HOUR + 2 * MINUTE))
            world.counts["files removed by periodic sweeps"] += len(change.removed_user_files)
        return []

    def request(path: str) -> None:
        daemon.call("POST", path, {})
        daemon.run_timers(1)

    runs = []
    jobs = daemon.get("/v1/gc/jobs")["jobs"]
    for job in rng.sample(jobs, min(2, len(jobs))):
        path = f"{cluster_path(job['cluster'])}/jobs/{job['job']}/gc"
        action = "run" if world.has("clean") else "plan"
        world.log(f"holdfastd: gc {action} {job['cluster']} {job['job']}")
        change = _let_daemon_work(world, rng, "the daemon's sweep", functools.partial(request, f"{path}/{action}"))
        world.counts["files removed by requested sweeps"] += len(change.removed_user_files)
        if plan := (daemon.get(path).get("last_sweep") or {}).get("plan"):
            runs.append((plan, change))
    return runs


def metadata_store(world: World, rng: random.Random) -> None:
    """Takes a backup, restores one, copies the metadata store, or kills the daemon."""
    action, backup = rng.choice(["backup", "restore", "store copy", "kill"]), f"{world.sandbox.work}/backup"
    is_outdated = action == "restore" and world.has("old-backup") and not world.has("door") and os.path.exists(backup)
    if action == "restore":
        for cluster in world.clusters:
            if cluster.is_running and (cluster.store is world.daemon or cluster.store is world.zookeeper and world.has("door")):
                flink_steps.stop_jobmanager(cluster)
    if action in ("backup", "restore") and not is_outdated:
        if not commands.run(world, rng, Actor("backup"), ["backup", backup, "--overwrite"]).succeeded:
            world.fail("REFUSED backup")
    if action == "backup":
        return
    before, store = Snapshot(world), world.daemon.settings["store"]
    world.log(f"holdfastd is restarted after: {action}" + " of an outdated backup" * is_outdated)
    if action != "kill":
        world.daemon.shut_down()
        source, store = store, f"file://{world.sandbox.work}/store-{len(world.trace)}"
        arguments = [*(["restore", backup] if action == "restore" else ["store", "copy", "--from", source]), "--to", store]
        result = world.sandbox.run(arguments, Fault("kill", rng.randint(1, 25)) if world.has("kills") else None)
        if result.fault_hit:
            result = world.sandbox.run(arguments)  # refused if the kill came after the last write; the oracle then checks the copy
        elif result.code != 0:
            world.fail(f"REFUSED {action}", result.summary)
    world.sandbox.restart_daemon({"store": store})
    actor = _daemon_actor(world, action)
    if is_outdated:
        actor.may_remove = lambda need: need.store == "holdfast" or world.has("orphan-policy") and is_orphaned(world, need)
        world.known_to_daemon.clear()
    oracle.check(world, actor, before, Change())
    if is_outdated:
        world.abandoned |= {("holdfast", cluster.name) for cluster in world.clusters if cluster.store is not world.daemon}
