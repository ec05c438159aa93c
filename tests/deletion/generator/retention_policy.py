"""The model of a retention, for the CLI and for the daemon."""
from __future__ import annotations

import os
from dataclasses import dataclass

from tests.deletion.clock import MINUTE
from tests.deletion.generator import oracle
from tests.deletion.generator.oracle import Need
from tests.deletion.generator.world import World, complete_checkpoints, is_of_copy, is_user_file, job_directory
from tests.deletion.ha_store import HaStore


@dataclass
class Policy:
    top: str
    sources: list[HaStore]  # empty: --no-ha
    job_age: int  # in seconds; 0: no job expires
    savepoint_age: int
    keep: int
    may_end_stopped_jobs: bool = False  # orphans.policy may remove their HA data just before the retention runs

    def options(self) -> list[str]:
        words = [word for store in self.sources for word in store.options] or ["--no-ha"]
        for option, seconds in (("--older-than", self.job_age), ("--savepoints-older-than", self.savepoint_age)):
            words += [option, f"{seconds}s"] if seconds else []
        return words + (["--keep", str(self.keep)] if self.keep else [])


def find_expirable(world: World, policy: Policy, with_stopped_jobs: bool = False) -> set[str]:
    """The checkpoints and savepoints that the policy may give up. The oracle still protects those that a job or a pin needs."""
    files = [path for path in world.storage.snapshot() if path.startswith(policy.top + "/") and is_user_file(path)]
    checkpoints: dict[str, list[str]] = {}
    for path in complete_checkpoints(files):
        if directory := path if "/savepoint-" in path else job_directory(path):
            checkpoints.setdefault(directory, []).append(path)
    stored = {world.storage.path_of(job.directory) for _, job in world.running_jobs()}
    if not (with_stopped_jobs or policy.may_end_stopped_jobs):
        stored |= {job_directory(path) for path in world.retained_checkpoints() if world.written_by_flink.get(path) in {each[2] for each in world.stored_jobs()}}
    newest = {directory: max(map(world.written, paths)) for directory, paths in checkpoints.items() if directory not in stored}
    newest = {directory: time for directory, time in newest.items() if not any(is_of_copy(path) and path.startswith(directory + "/") for path in files)}
    restorable = {directory for directory in newest if any(map(world.storage.checkpoint_files, checkpoints[directory]))}
    expirable: set[str] = set()
    for directory, written in newest.items():
        age = policy.savepoint_age if "/savepoint-" in directory else policy.job_age
        last_write = max(os.path.getmtime(path) for path in files if path.startswith(directory + "/"))
        newer = sum(os.path.dirname(other) == os.path.dirname(directory) and newest[other] >= written - 1 for other in restorable - {directory})
        if age and world.clock.now() - last_write >= age - MINUTE and newer >= policy.keep:
            expirable.update(checkpoints[directory])
    return expirable


def is_given_up(need: Need, expirable: set[str]) -> bool:
    return need.kind in (oracle.COMPLETE, oracle.SAVEPOINT) and need.target in expirable


def is_residual(world: World, policy: Policy, expirable: set[str], need: Need, lost: list[str]) -> bool:
    """The job is on an HA service that was never named, all its own files are outside every known root, and the retention has expired a checkpoint
    that it uses. The known roots are taken from the manual."""
    if world.storage.is_remote or need.store in world.named_stores | {store.name for store in policy.sources}:
        return False
    roots = {policy.top if policy.top == world.storage.root else os.path.dirname(policy.top), *(each for each in world.recorded_roots if f"{policy.top}/".startswith(each + "/"))}
    own = [world.storage.ha_directory] if need.target in expirable else [need.target, *[world.storage.ha_directory] * bool(need.store)]
    return (not any(f"{path}/".startswith(root + "/") for path in own for root in roots)
            and all(any(job_directory(path) == job_directory(each) for each in expirable) for path in lost))
