"""Plays a history in a sandbox."""
from __future__ import annotations

import contextlib
import random
import traceback
from collections.abc import Callable

from tests.deletion.generator import daemon_steps, flink_steps, gc_steps, ha_steps, mirror_steps, retention_steps, retire_steps
from tests.deletion.generator.history import History
from tests.deletion.generator.world import Diverged, World
from tests.deletion.sandbox import Sandbox

_FUNCTIONS: tuple[Callable[[World, random.Random], None], ...] = (
    flink_steps.submit, flink_steps.checkpoint, flink_steps.begin_checkpoint, flink_steps.crash, flink_steps.start, flink_steps.suspend,
    flink_steps.cancel, flink_steps.savepoint, daemon_steps.wait, daemon_steps.metadata_store, daemon_steps.failover, gc_steps.gc,
    gc_steps.daemon_sweep, gc_steps.delete, gc_steps.pin, gc_steps.copy, gc_steps.undo, gc_steps.purge, gc_steps.gc_ha_directory, gc_steps.inspect,
    gc_steps.collect_all, ha_steps.migrate, ha_steps.clean_orphan, ha_steps.clean_orphans,
    ha_steps.repair, ha_steps.quarantine, retire_steps.retire, retention_steps.retention, retention_steps.usage, mirror_steps.mirror,
    mirror_steps.restore_from_mirror)
_STEPS = {step.__name__: step for step in _FUNCTIONS}


def _run_step(world: World, name: str, seed: int) -> None:
    world.counts["steps"] += 1
    _STEPS[name](world, random.Random(seed))


def play(sandbox: Sandbox, history: History) -> World:
    """An exception of the model is a finding too, so that it is shrunk and never passes."""
    features = history.features
    sandbox.reset(daemon_steps.settings(sandbox, features), in_bucket="bucket" in features, door="door" in features, in_hdfs="hdfs" in features,
                  replicas=3 if "third-replica" in features and "replicas" in features else 1 + ("replicas" in features))
    if {"door", "tree-by-api"} <= features:
        sandbox.zookeeper.use_endpoint()
    world = World(sandbox, features, _run_step)
    try:
        with contextlib.suppress(Diverged):
            for name, seed in history.steps:
                world.run_step(name, seed)
    except Exception as error:
        world.report(f"ERROR in step {name}: {type(error).__name__}", "".join(traceback.format_exception(error, limit=-3)))
    return world
