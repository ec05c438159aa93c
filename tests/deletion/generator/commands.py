"""Runs a command under the oracle: as a dry run, killed, with a failing system call, or paused while other steps run."""
from __future__ import annotations

import contextlib
import dataclasses
import os
import random
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal

from tests.deletion.generator import oracle
from tests.deletion.generator.oracle import Actor, Change, Snapshot
from tests.deletion.generator.world import World, is_of_copy
from tests.deletion.programs import USAGE_ERROR, Fault, Result
from tests.deletion.sandbox import CRON


@dataclass
class Outcome:
    user: str
    dry_run: bool
    result: Result = Result(0, "")  # of the last attempt
    change: Change = field(default_factory=Change)  # by all attempts
    was_paused: bool = False
    was_repeated: bool = False
    records: list[str] = field(default_factory=list)  # the plans, archives and import records that it wrote

    @property
    def succeeded(self) -> bool:
        return self.result.code == 0 and not self.dry_run

    @property
    def succeeded_undisturbed(self) -> bool:
        return self.succeeded and not self.was_paused


def _children(directory: str) -> list[str]:
    return [f"{directory}/{name}" for name in os.listdir(directory)] if os.path.isdir(directory) else []


def _records(world: World, user: str) -> set[str]:
    """The plans of remote storage are in the user's state directory."""
    state = world.sandbox.state_directory(user)
    roots = _children(f"{state}/{world.storage.scheme[:2]}") if world.storage.is_remote else [world.storage.root]
    plans = [f"{each}/.holdfast/plans" for root in roots for each in (root, *_children(root), world.checkpoint_directory(2).replace(world.storage.root, root))]
    return {path for directory in (*plans, f"{state}/orphans/archives", f"{state}/orphans/imports") for path in _children(directory)}


def choose_user(world: World, rng: random.Random, may_be_cron: bool = False) -> str:
    if may_be_cron and world.has("forgets") and rng.random() < .4:
        return CRON
    return rng.choice(["alice", "bob"]) if world.has("two-users") else "alice"


def on_other_host(world: World, rng: random.Random) -> bool:
    return world.has("other-host") and not world.storage.is_remote and not world.is_paused and rng.random() < .4


def location(world: World, rng: random.Random, path: str, other_host: bool) -> str:
    return path.replace(world.storage.root, world.storage.other_mount) if other_host else world.spell(rng, path)


def run(world: World, rng: random.Random, actor: Actor, arguments: Sequence[str], *, calls: int = 0, dry_run: float = 0, user: str = "",
        other_host: bool = False, undoable: bool = False) -> Outcome:
    """`calls` is about the number of system calls at which a fault can be injected, or 0 for no fault. `dry_run` is a probability.

    A command that was interrupted is usually run again.
    """
    outcome = Outcome(user or choose_user(world, rng), rng.random() < dry_run)
    actions: list[Literal["kill", "fail", "stop"]] = ["kill", "fail"] if world.has("kills") else []
    if world.has("pauses") and not world.is_paused and not other_host:
        actions += ["stop", "stop"]
    fault = None
    if outcome.dry_run:
        actor, arguments = Actor(actor.name + " --dry-run"), [*arguments, "--dry-run"]
    elif calls and actions and rng.random() < .55:
        fault = Fault(rng.choice(actions), rng.randint(1, calls))
    earlier_records = _records(world, outcome.user) if undoable else set()
    _attempt(world, rng, actor, arguments, fault, other_host, outcome, earlier_records)
    if outcome.result.fault_hit and outcome.result.code != 0 and not outcome.was_paused and rng.random() < .6:
        outcome.was_repeated = True
        _attempt(world, rng, dataclasses.replace(actor, name=actor.name + ", repeated"), arguments, None, other_host, outcome, earlier_records)
    world.counts["commands: files removed from changelog directories"] += sum("/changelog/" in path for path in outcome.change.removed_user_files)
    if undoable:
        outcome.records = sorted(_records(world, outcome.user) - earlier_records)
    if outcome.dry_run and world.is_paused:  # an upload that a paused `checkpoints copy` has already sent can complete at any time
        outcome.change.added = {path for path in outcome.change.added if not is_of_copy(path)}
    if outcome.dry_run and outcome.change:
        change = outcome.change
        world.report(f"CHANGED by {actor.name}", sorted({*change.added, *change.removed, *change.replaced})[:3])
    return outcome


def _attempt(world: World, rng: random.Random, actor: Actor, arguments: Sequence[str], fault: Fault | None, other_host: bool, outcome: Outcome,
             foreign_records: set[str]) -> None:
    before = Snapshot(world)
    line = len(world.trace)
    world.log(f"{outcome.user}: holdfast {' '.join(arguments)}")
    if fault and fault.action == "stop":
        command = world.sandbox.start(arguments, fault, outcome.user)
        try:
            if command.wait_until_stopped():
                oracle.check(world, actor, before, outcome.change)
                own_records = _records(world, outcome.user)
                outcome.was_paused = True
                world.run_steps_during_a_pause(rng, actor.rivals)
                foreign_records |= _records(world, outcome.user) - own_records
                actor, before = dataclasses.replace(actor, name=actor.name + ", resumed"), Snapshot(world)
                actor.before_resume()
                command.resume()
        except BaseException:
            command.kill()
            command.wait()
            raise
        outcome.result = result = command.wait()
    else:
        with world.storage.mounted_elsewhere() if other_host else contextlib.nullcontext():
            outcome.result = result = world.sandbox.run(arguments, fault, outcome.user)
    world.trace[line] += (f"  [{fault.action} at call {fault.at}]" if fault and result.fault_hit else "") + f"  -> {result.summary}"
    world.counts["commands"] += 1
    world.counts[f"{actor.name.split(',')[0].split(' --')[0]}: {'interrupted' if result.fault_hit and result.code else 'refused' if result.code else 'succeeded'}"] += 1
    if fault and result.fault_hit and fault.action != "stop":
        world.daemon.expire_cli_sessions()
    if result.code < 0 and not (fault and fault.action == "kill" and result.fault_hit):
        world.fail(f"CRASH of {actor.name}", result.output[-300:])
    if result.code == USAGE_ERROR and "--help" in result.output:
        world.report(f"REJECTED command line of {actor.name}", result.summary)
    oracle.check(world, actor, before, outcome.change)
