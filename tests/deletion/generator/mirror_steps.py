"""`checkpoints mirror` with its retention, and jobs that are restored from the mirror."""
from __future__ import annotations

import hashlib
import json
import os
import random

from tests.deletion import mirror_format
from tests.deletion.clock import DAY
from tests.deletion.generator import commands, daemon_steps, flink_steps, mirror_checks
from tests.deletion.generator.mirror_checks import target
from tests.deletion.generator.oracle import Actor
from tests.deletion.generator.world import World, complete_checkpoints, job_directory, pick


def _check_done(world: World, source: str, touched: set[str]) -> None:
    """Each job's newest intact checkpoint is in the mirror, and nothing is left that no restore point, attempt or checkpoint has."""
    files = world.storage.snapshot()
    points = mirror_format.complete_points(files).values()
    checkpoints = sorted(complete_checkpoints(files), key=world.written)
    intact = [path for path in checkpoints if path.startswith(source + "/") and "/chk-" in path and world.storage.checkpoint_files(path)]
    for directory, newest in {os.path.dirname(path): path for path in intact}.items():
        digest, written_ms = hashlib.sha256(files[newest + "/_metadata"]).hexdigest(), 1000 * world.written(newest)
        if not any(record["sha256"] == digest or world.storage.path_of(record["job"]["directory"]) == directory and record["completed_ms"] > written_ms - 1000
                   for record in points):
            world.report("EXIT 0, NOT DONE: checkpoints mirror", newest)
    if world.clock.now() < world.store_restored + 7 * DAY:
        return  # a job that the restored store lacks may use any earlier file
    used = {path for point, record in mirror_format.records(files).items() for path in mirror_format.files_of(point, record)}
    used |= {path for checkpoint in checkpoints for path in world.references(checkpoint, files)}
    busy = {os.path.dirname(path) for path in files if path.endswith(".pending")}
    doubtful = {os.path.basename(path) for path in used - files.keys()}  # a missing directory may be another mount of the mirror's
    if garbage := [path for path in files if path.partition("/files/")[0] in touched - busy and path not in used and os.path.basename(path) not in doubtful
                   and not mirror_format.is_in_grace_period(path, files, world.clock.now_ms())]:
        world.report("GARBAGE remains after checkpoints mirror", garbage[:3])


def _mirror(world: World, rng: random.Random, source: str) -> None:
    stores = [store for store in (world.kubernetes, world.zookeeper) if world.has("flink-ha") and rng.random() < .7]
    actor, keep = Actor("checkpoints mirror", mirror_checks.has_expired, rivals=["mirror"] * 6), rng.choice([1, 1, 2])
    locations = [world.storage.uri(path) if world.has("hdfs") or rng.random() < .8 else world.spell(rng, path) for path in (source, target(world))]
    arguments = ["checkpoints", "mirror", *locations, "--keep", str(keep), *["--keep-every", "1h", "--keep-for", "1d"] * (rng.random() < .2),
                 *(word for store in stores for word in store.options)]
    before = dict(world.storage.snapshot())
    outcome = commands.run(world, rng, actor, arguments, calls=70, dry_run=.05)
    change = outcome.change
    if foreign := [path for path in (*change.added, *change.removed) if not path.startswith(target(world) + "/")] + [*change.replaced]:
        world.report("CHANGED by checkpoints mirror", foreign[:3])
    world.counts["mirror: restore points"] += mirror_checks.check_new_points(world, actor.name, {} if outcome.was_paused else before, change)
    untouched = {path: data for path, data in before.items() if path not in world.deleted_by_flink or not outcome.was_paused}
    world.counts["mirror: restore points expired"] += mirror_checks.check_retention(world, actor.name, untouched, 1 if outcome.was_paused else keep)
    if outcome.succeeded_undisturbed and not outcome.result.fault_hit and not world.is_paused:
        _check_done(world, source, {os.path.dirname(point) for point in complete_checkpoints(change.added)})
    elif world.has("daemon-mirror") and "is already mirrored for the cluster" in outcome.result.output:
        world.counts["mirror: left to the daemon"] += 1
    elif outcome.result.code not in (0, 4, 8, 10) and not outcome.result.fault_hit:
        world.report("NOT CONVERGED: checkpoints mirror", outcome.result.summary)


def mirror(world: World, rng: random.Random) -> None:
    """Mostly follows a running job for some checkpoints."""
    if world.has("daemon-mirror") and not world.is_paused and rng.random() < .7 and daemon_steps.mirror(world, rng):
        return
    running = pick(rng, world.running_jobs())
    directory = world.storage.path_of(running[1].directory) if running else pick(rng, world.job_directories(world.storage.snapshot()))
    if not directory:
        return
    source = os.path.dirname(directory) if job_directory(directory) and rng.random() < .6 else directory
    for _ in range(rng.choice([1, 1, 2])):
        if running and running in world.running_jobs() and rng.random() < .8:
            flink_steps.take_checkpoint(world, rng, *running)
        if os.path.isdir(source):
            _mirror(world, rng, source)


def _check_advice(world: World, rng: random.Random) -> None:
    outcome = commands.run(world, rng, Actor("restore-advice"), ["checkpoints", "restore-advice", "--folder", world.storage.uri(target(world)), "-o", "json"])
    output = outcome.result.output
    jobs = json.JSONDecoder().raw_decode(output, output.index("{\n"))[0]["jobs"] if "{\n" in output else []
    advised = {world.storage.path_of(job["restore"]["from"]["path"]) for job in jobs if job["verdict"] == "restorable"}
    files = world.storage.snapshot(target(world))
    newest = {os.path.dirname(point): point for point in mirror_format.complete_points(files)}
    recorded = mirror_format.records(files)
    replaced = {newest.get(os.path.dirname(each)) for each in advised - recorded.keys()}  # by a newer one without a record
    if not all(map(world.storage.checkpoint_files, advised)) or not {*newest.values()} <= advised | replaced:
        world.report("WRONG advice for a mirror", f"{sorted(advised)} instead of {sorted(newest.values())}")


def restore_from_mirror(world: World, rng: random.Random) -> None:
    """The original job may still run and be mirrored, as in a rehearsal."""
    if not mirror_format.complete_points(world.storage.snapshot(target(world))):
        mirror(world, rng)
    if mirror_format.records(world.storage.snapshot(target(world))):
        if rng.random() < .3:
            _check_advice(world, rng)
        flink_steps.submit(world, rng, below=target(world))
        if rng.random() < .5:
            mirror(world, rng)
