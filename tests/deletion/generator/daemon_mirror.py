"""The feature daemon-mirror: the daemon mirrors the jobs of its clusters whenever its timers fire, to the target of `checkpoints mirror`."""
from __future__ import annotations

import dataclasses
import hashlib

from tests.deletion import mirror_format
from tests.deletion.generator import mirror_checks
from tests.deletion.generator.oracle import Actor, Change, Snapshot
from tests.deletion.generator.world import World

NAME = "the daemon's mirror"


def _keep(features: frozenset[str]) -> int:
    return 1 + ("aborts" in features)


def settings(features: frozenset[str], top: str) -> dict[str, str]:
    return {"mirror.target": f"{top}/mirror", "mirror.clusters": "*", "mirror.keep": str(_keep(features))}


def extend(world: World, actor: Actor) -> Actor:
    """Returns an actor that also mirrors. Call it before the daemon works."""
    if not world.has("daemon-mirror"):
        return actor
    return dataclasses.replace(actor, may_remove=lambda need: mirror_checks.has_expired(need) or actor.may_remove(need))


def check(world: World, before: Snapshot, change: Change) -> None:
    """Then removes the mirror's files from `change`, because the undo of a sweep does not restore them."""
    if not world.has("daemon-mirror"):
        return
    target = mirror_checks.target(world) + "/"
    world.counts["daemon: restore points"] += mirror_checks.check_new_points(world, NAME, before.files, change)
    world.counts["daemon: restore points expired"] += mirror_checks.check_retention(world, NAME, before.files, _keep(world.features))
    change.added = {path for path in change.added if not path.startswith(target)}
    change.removed = {path: data for path, data in change.removed.items() if not path.startswith(target)}


def check_done(world: World, directory: str, checkpoint: str) -> None:
    """The mirror has this checkpoint, which is the newest of the job that writes to the directory."""
    files = world.storage.snapshot()
    jobs = world.daemon.get("/v1/mirror/jobs")["jobs"]
    # The daemon refuses a job that has another name for the HDFS cluster than the target.
    if not world.storage.checkpoint_files(checkpoint) or any("name different clusters" in (job["error"] or "") for job in jobs):
        return
    digest = hashlib.sha256(files[checkpoint + "/_metadata"]).hexdigest()
    if not any(record["sha256"] == digest and world.storage.path_of(record["job"]["directory"]) == directory
               for record in mirror_format.complete_points(files).values()):
        world.report(f"NOT DONE: {NAME}", f"{checkpoint}: {jobs}")
