"""The administrator's steps for all jobs below a directory: usage, prune, and gc run with and without a retention."""
from __future__ import annotations

import json
import os
import random

from tests.deletion.clock import DAY, HOUR
from tests.deletion.generator import commands, daemon_steps, flink_steps, gc_steps
from tests.deletion.generator.oracle import Actor, Snapshot
from tests.deletion.generator.retention_policy import Policy, find_expirable, is_given_up, is_residual
from tests.deletion.generator.world import World, complete_checkpoints, is_user_file, pick
from tests.deletion.storage import read


def _draw_policy(world: World, rng: random.Random) -> Policy | None:
    """--no-ha is false if the daemon has jobs, but HOLDFAST_ENDPOINT shows them."""
    parents = sorted({os.path.dirname(each) for each in world.job_directories(world.storage.snapshot())})
    top = pick(rng, parents + [world.storage.root] * len(parents))
    if not top:
        return None
    sources = world.stores if world.has("flink-ha") or world.has("migrate") else [world.daemon] if rng.random() < .7 else []
    if world.has("forgets") and rng.random() < .6:
        sources = rng.sample(world.stores, rng.randint(1, 2))
    job_age, savepoint_age = rng.choice([0, HOUR, HOUR, DAY, DAY, 7 * DAY]), rng.choice([0, 0, DAY])
    return Policy(top, sources, job_age, savepoint_age, rng.choice([0, 0, 1, 2]) if job_age or savepoint_age else 0)


def _choose_user(world: World, rng: random.Random, policy: Policy) -> str:
    return commands.choose_user(world, rng, may_be_cron=bool(policy.sources) and world.daemon not in policy.sources and not world.has("tree-by-api"))


def _usage(world: World, rng: random.Random, policy: Policy, expirable: set[str], user: str) -> int | None:
    """Returns the reclaimable bytes, after checking that no directory counts a needed file among them."""
    outcome = commands.run(world, rng, Actor("usage"), ["usage", world.spell(rng, policy.top), *policy.options(), "-o", "json"], user=user)
    if outcome.change:
        world.report("CHANGED by usage")
    output = outcome.result.output
    if outcome.result.code != 0:
        return None
    report = json.JSONDecoder().raw_decode(output, output.index("{\n"))[0]
    world.forget_expired_quarantines()
    snapshot, old = Snapshot(world), find_expirable(world, policy, with_stopped_jobs=True)
    needed = {path for need, paths in snapshot.needs().items() if not is_given_up(need, expirable)
              for path in paths if not is_residual(world, policy, old, need, [path])}
    for directory in report["directories"]:
        prefix = os.path.join(policy.top, directory["path"], "")
        spare = [data for path, data in snapshot.files.items() if path.startswith(prefix) and is_user_file(path) and path not in needed]
        if directory["reclaimable"]["files"] > len(spare) or directory["reclaimable"]["bytes"] > sum(map(len, spare)):
            world.report("WRONG usage: needed files count as reclaimable", f"{prefix}: {directory['reclaimable']}")
    return int(report["totals"]["reclaimable"]["bytes"])


def usage(world: World, rng: random.Random) -> None:
    if policy := _draw_policy(world, rng):
        _usage(world, rng, policy, find_expirable(world, policy), _choose_user(world, rng, policy))


def retention(world: World, rng: random.Random) -> None:
    for cluster, job in world.running_jobs():
        if rng.random() < .4:
            flink_steps.cancel_job(world, cluster, job, retain=True, may_delete_cluster=rng.random() < .3)
            if rng.random() < .5:
                flink_steps.submit(world, rng)  # often an upgrade
    if rng.random() < .8:
        daemon_steps.age_files(world, rng)
    if policy := _draw_policy(world, rng):
        _retain(world, rng, policy)


def _retain(world: World, rng: random.Random, policy: Policy) -> None:
    expirable, user = find_expirable(world, policy), _choose_user(world, rng, policy)
    reclaimable = _usage(world, rng, policy, expirable, user) if rng.random() < .3 else None
    intact = {path for path in expirable - world.released if world.storage.checkpoint_files(path)}
    other_host, permanent = commands.on_other_host(world, rng), rng.random() < .15
    old = find_expirable(world, policy, with_stopped_jobs=True)
    actor = Actor("retention", lambda need: is_given_up(need, expirable), lambda need, lost: is_residual(world, policy, old | expirable, need, lost))
    actor.before_resume = lambda: expirable.update(find_expirable(world, policy))
    arguments = ["gc", "run", "--folder", commands.location(world, rng, policy.top, other_host), *policy.options(),
                 *["--apply"] * any(store is not world.daemon for store in policy.sources), *["--delete"] * permanent]
    if world.has("prune") and not permanent:
        arguments, reclaimable = ["prune", arguments[3], *policy.options(), "--yes"], None  # it also removes HA files
    # No job is restored from these during a pause, which can begin after the last check. Flink may subsume those that a job retains.
    withheld = intact - world.retained_checkpoints(with_abandoned=True)
    world.released |= withheld
    contents = {path: read(path + "/_metadata") for path in withheld}  # during a pause, a job can write and subsume another at that path
    outcome = commands.run(world, rng, actor, arguments, calls=60, dry_run=.1, user=user, other_host=other_host, undoable=True)
    if outcome.change.removed_user_files:
        world.named_stores |= {store.name for store in policy.sources}
        world.recorded_roots.add(policy.top)
    world.released -= {path for path in withheld if world.storage.checkpoint_files(path) and read(path + "/_metadata") == contents[path]}
    world.released |= {path for path in expirable if not world.storage.checkpoint_files(path)}
    world.intact_when_deleted |= intact & set(complete_checkpoints(outcome.change.removed))
    world.counts["checkpoints and savepoints that a retention removed"] += len(complete_checkpoints(outcome.change.removed))
    if outcome.succeeded_undisturbed and not outcome.was_repeated:
        if broken := [path for path in intact if os.path.exists(path + "/_metadata") and not world.storage.checkpoint_files(path)]:
            world.report("LOST by retention: an expired checkpoint remains without its files", broken[:3])
        removed = sum(len(outcome.change.removed[path]) for path in outcome.change.removed_user_files)
        if reclaimable not in (None, removed) and not other_host and not world.has("spellings"):
            world.report("WRONG usage: gc run removes another amount", f"{reclaimable} bytes were reclaimable, and {removed} were removed")
    gc_steps.note_run(world, outcome, ("--folder", policy.top), permanent)
