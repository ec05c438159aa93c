"""The steps of the daemon: time passes, it sweeps, it is killed or replaced, and its metadata store is copied or restored."""
from __future__ import annotations

import functools
import os
import random
import signal
from collections.abc import Callable

from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.daemon import Paused, cluster_path
from tests.deletion.generator import commands, daemon_mirror, daemon_retention, flink_steps, oracle
from tests.deletion.generator.oracle import Actor, Change, Need, Snapshot
from tests.deletion.generator.retention_policy import is_given_up
from tests.deletion.generator.world import World, job_directory, pick
from tests.lib.loopback_http import Request
from tests.deletion.programs import Fault
from tests.deletion.sandbox import Sandbox
from tests.deletion.storage import REMOTE_ROOTS
from tests.deletion.zookeeper_ha import ROOT

#: The sum of the clock advances for periodic sweeps must stay below the session timeout of one day.
_MAX_PERIODIC_SWEEPS = 12


def settings(sandbox: Sandbox, features: frozenset[str]) -> dict[str, str]:
    chosen = {"gc.policy": "clean" if "clean" in features else "report", "gc.interval": "1s" if features & {"periodic", "door"} else "30d"}
    scheme = "s3" if "bucket" in features else "hdfs" if "hdfs" in features else ""
    top = REMOTE_ROOTS[scheme][0] if scheme else sandbox.storage.root
    if "daemon-retention" in features:
        chosen.update(daemon_retention.settings(sandbox, features, top))
    if "daemon-mirror" in features:
        chosen.update(daemon_mirror.settings(features, top))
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


def _daemon_actor(world: World, name: str, expirable: set[str]) -> Actor:
    return Actor(name, lambda need: is_given_up(need, expirable) or world.has("orphan-policy") and is_orphaned(world, need) and not _is_listed(world, need))


def _is_listed(world: World, need: Need) -> bool:
    return any(store.name == need.store and cluster.name == need.owner for store, cluster, *_ in world.stored_jobs())


def _watch(world: World, name: str, work: Callable[[], object]) -> Change:
    """Runs `work` under the oracle, and counts what the daemon has removed."""
    before, change, expirable = Snapshot(world), Change(), daemon_retention.expirable(world)
    actor = daemon_mirror.extend(world, _daemon_actor(world, name, expirable))
    work()
    oracle.check(world, actor, before, change)
    daemon_mirror.check(world, before, change)
    if world.has("daemon-retention"):
        daemon_retention.check(world, change, expirable)
    if change:
        in_trash = {os.path.basename(path) for path in change.added if "/.holdfast/trash/" in path}
        on_zookeeper = {job_id for store, _, job_id, _ in before.jobs if store == "zookeeper"} - {job_id for store, _, job_id, _ in before.jobs if store == "holdfast"}
        for path in filter(job_directory, change.removed_user_files):
            task = "sweeps" if os.path.basename(path) in in_trash else "discards"
            world.counts[f"daemon: files removed by {task}"] += 1
            world.counts["daemon: files removed from changelog directories"] += "/changelog/" in path
            world.counts["daemon: files removed by sweeps of ZooKeeper clusters"] += (
                task == "sweeps" and world.has("door") and os.path.basename(job_directory(path)) in on_zookeeper)
    if change.changed_stores and world.has("orphan-policy"):
        world.counts["daemon: clusters cleaned by orphans.policy"] += sum(bool(old and not new) for old, new in zip(before.entries, Snapshot(world).entries))
    return change


def _signal_at_a_deletion(world: World, rng: random.Random, number: int, work: Callable[[], object]) -> bool:
    """Sends the signal to the daemon at one of its next deletions. False if `work` ended before that."""
    countdown, servers = rng.randint(1, 6), (world.sandbox.bucket.server, world.sandbox.hdfs.server)

    def count(request: Request) -> None:
        nonlocal countdown
        if request.method not in ("GET", "HEAD"):
            countdown -= 1
            if countdown == 0:
                world.daemon.send_signal(number)

    world.clock.signal_daemon_at_removal(countdown, number)
    world.daemon.may_be_paused = number == signal.SIGSTOP
    for server in servers:
        server.after_request = count
    try:
        work()
    except (ConnectionError, Paused):
        verb = "killed" if number == signal.SIGKILL else "paused"
        world.log(f"holdfastd is {verb} while it deletes")
        world.counts[f"daemon: {verb} while deleting"] += 1
        return True
    finally:
        world.clock.signal_daemon_at_removal(0)
        world.daemon.may_be_paused = False
        for server in servers:
            server.after_request = None
    return False


def _replace_killed_daemon(world: World) -> None:
    if world.has("replicas"):
        world.counts["replicas: killed leaders replaced"] += 1
        world.sandbox.replicas.replace_killed_leader()
    else:
        world.sandbox.restart_daemon()
    world.daemon.run_timers()


def _let_daemon_work(world: World, rng: random.Random, name: str, work: Callable[[], object]) -> Change:
    """With the feature daemon-kills, the daemon may be killed at one of its deletions."""
    def work_until_killed() -> None:
        if _signal_at_a_deletion(world, rng, signal.SIGKILL, work):
            _replace_killed_daemon(world)

    return _watch(world, name, work_until_killed if world.has("daemon-kills") and not world.is_paused and rng.random() < .5 else work)


def _advance_wall_clock(world: World, rng: random.Random, seconds: int) -> None:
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


def pass_time(world: World, rng: random.Random, seconds: int) -> None:
    _advance_wall_clock(world, rng, seconds)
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
            world.counts["daemon: files removed by periodic sweeps"] += len(change.removed_user_files)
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
        world.counts["daemon: files removed by requested sweeps"] += len(change.removed_user_files)
        if plan := (daemon.get(path).get("last_sweep") or {}).get("plan"):
            runs.append((plan, change))
    return runs


def _settle_records(world: World) -> None:
    """The timers of all tasks run together. The records of ended jobs are removed first, so that a later removal is the mirror's."""
    own = f"/blob_holdfast-{world.daemon.get('/v1/status')['store_id']}-"
    held = tuple(f"/{cluster.name}/blob/job_{job_id}" for store, cluster, job_id, *_ in world.stored_jobs() if store is world.daemon)
    if any(own in path and not os.path.dirname(path).endswith(held) for path in world.storage.snapshot(world.storage.ha_directory)):
        _watch(world, "the daemon", lambda: world.daemon.run_timers(21, rounds=2))


def mirror(world: World, rng: random.Random) -> bool:
    """A job on the plugin takes some checkpoints, and the daemon mirrors them. False if there is no such job."""
    if not (running := pick(rng, [(cluster, job) for cluster, job in world.running_jobs() if cluster.store is world.daemon])):
        return False
    cluster, job = running
    _settle_records(world)
    for _ in range(rng.randint(1, 3)):
        previous = job.retained[-1:]
        if running in world.running_jobs():
            flink_steps.take_checkpoint(world, rng, cluster, job)
        world.log("holdfastd mirrors")
        _let_daemon_work(world, rng, daemon_mirror.NAME, lambda: world.daemon.run_timers(33))  # the longest pause after a failure
        if job.retained[-1:] != previous and running in world.running_jobs():
            daemon_mirror.check_done(world, world.storage.path_of(job.directory), world.storage.path_of(job.retained[-1].uri))
    return True


def failover(world: World, rng: random.Random) -> None:
    """The leading replica is killed or paused, if possible while it deletes. A paused replica resumes after its successor has worked."""
    if not world.has("replicas"):
        return
    daemon, replicas, number = world.daemon, world.sandbox.replicas, rng.choice([signal.SIGKILL, signal.SIGSTOP, signal.SIGSTOP])
    if rng.random() < .7:
        flink_steps.crash(world, rng)  # leaves garbage or a discard
    _advance_wall_clock(world, rng, 2 * DAY)
    for cluster, job in world.running_jobs():
        flink_steps.take_checkpoint(world, rng, cluster, job)

    def work() -> None:
        daemon.run_timers(61, rounds=2)
        for job in daemon.get("/v1/gc/jobs")["jobs"] if world.has("clean") else ():
            daemon.call("POST", f"{cluster_path(job['cluster'])}/jobs/{job['job']}/gc/run", {})
            daemon.run_timers(1)

    def replace_leader() -> None:
        if not _signal_at_a_deletion(world, rng, number, work):
            world.log(f"the leading replica receives {number.name}")
            daemon.send_signal(number)
        if number == signal.SIGKILL:
            _replace_killed_daemon(world)
        else:
            world.counts["replicas: paused leaders replaced"] += 1
            replicas.replace_paused_leader()
            daemon.run_timers()

    expirable = daemon_retention.expirable(world)
    _watch(world, "the daemon", replace_leader)
    if number == signal.SIGSTOP:
        world.released |= expirable - world.retained_checkpoints(with_abandoned=True)  # the pause can begin after the last check
        world.run_steps_during_a_pause(rng, ["daemon_sweep", "submit"])
        world.log("the former leader resumes")
        world.counts["replicas: files removed after a former leader resumed"] += len(_watch(world, "a former leader", replicas.resume).removed_user_files)


def _record_restored_store(world: World) -> None:
    """The administrator follows the manual, and states that the restored store has replaced the recorded one."""
    for path, data in list(world.storage.snapshot().items()):
        if path.endswith("/.holdfast/sources/holdfast"):
            world.log(f"the administrator adds the store's ID to {path}")
            world.storage.write(path, data + f"id {world.daemon.get('/v1/status')['store_id']}\n".encode())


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
    is_move = action == "store copy" and len(world.trace) % 2 == 0
    has_new_id = action != "kill" and not is_move
    if has_new_id:
        world.store_made = world.clock.now()
    before, store, expirable = Snapshot(world), world.daemon.settings["store"], daemon_retention.expirable(world)
    actor = _daemon_actor(world, action, expirable)
    if is_outdated:
        actor.may_remove = lambda need: need.store == "holdfast" or world.has("orphan-policy") and is_orphaned(world, need)
    actor = daemon_mirror.extend(world, actor)
    world.log(f"holdfastd is restarted after: {action}" + " of an outdated backup" * is_outdated)
    if action != "kill":
        world.sandbox.replicas.kill_standbys()
        world.daemon.shut_down()
        source, store = store, f"file://{world.sandbox.work}/store-{len(world.trace)}"
        arguments = [*(["restore", backup] if action == "restore" else ["store", "copy", "--from", source]), "--to", store, *["--move"] * is_move]
        result = world.sandbox.run(arguments, Fault("kill", rng.randint(1, 25)) if world.has("kills") else None)
        if result.fault_hit:
            result = world.sandbox.run(arguments)  # refused if the kill came after the last write; the oracle then checks the copy
        elif result.code != 0:
            world.fail(f"REFUSED {action}", result.summary)
    world.sandbox.restart_daemon({"store": store})
    world.daemon.run_timers(rounds=2)  # or its first tasks would count as changes by the next command
    if is_outdated:
        world.known_to_daemon.clear()
    oracle.check(world, actor, before, change := Change())
    daemon_mirror.check(world, before, change)
    if has_new_id:
        world.store_restored = world.clock.now()
        _record_restored_store(world)
    if is_outdated:
        world.abandoned |= {("holdfast", cluster.name) for cluster in world.clusters if cluster.store is not world.daemon}
