"""The feature daemon-retention: the daemon applies a retention to the whole storage whenever a minute of its time has passed."""
from __future__ import annotations

import re

from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.generator.oracle import Change
from tests.deletion.generator.retention_policy import Policy, find_expirable
from tests.deletion.generator.world import World, complete_checkpoints
from tests.deletion.sandbox import Sandbox
from tests.deletion.zookeeper_ha import ROOT

#: With these features, jobs get onto Kubernetes HA and ZooKeeper HA.
_OTHER_STORES = {"flink-ha", "migrate"}


def _periods(features: frozenset[str]) -> tuple[int, int, int]:
    """Of jobs and of savepoints, and the number to keep. Only the features are known when the daemon starts."""
    return HOUR if "aborts" in features else DAY, DAY * ("rewrite" in features), int("spellings" in features)


def settings(sandbox: Sandbox, features: frozenset[str], top: str) -> dict[str, str]:
    jobs, savepoints, keep = _periods(features)
    chosen = {"gc.policy": "clean", "retention.directories": top, "usage.interval": "1min", "retention.ha-services": "holdfast",
              "retention.older-than": f"{jobs}s", "retention.savepoints-older-than": f"{savepoints}s", "retention.keep": str(keep)}
    if features & _OTHER_STORES:
        chosen.update({"retention.ha-services": "holdfast,kubernetes" + ",zookeeper" * ("door" not in features),
                       "orphans.interval": "1d", "orphans.watch": "false", "orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": sandbox.kubeconfig,
                       "orphans.zookeeper.quorum": "" if "door" in features else sandbox.quorum(False), "orphans.zookeeper.path.root": ROOT})
    return chosen


def _policy(world: World) -> Policy:
    return Policy(world.storage.root, world.stores if world.features & _OTHER_STORES else [world.daemon], *_periods(world.features), world.has("orphan-policy"))


def expirable(world: World) -> set[str]:
    """Nothing expires during the first day of a new or restored metadata store."""
    if not world.has("daemon-retention") or world.clock.now() - world.store_made < DAY - MINUTE:
        return set()
    return find_expirable(world, _policy(world))


def check(world: World, change: Change, may_expire: set[str]) -> None:
    root = world.storage.root
    matches = [match for path in change.added if (match := re.match(re.escape(root) + r"/\.holdfast/trash/([^/]+-auto)(/.*)", path))]
    moved = {root + match[2] for match in matches}
    if moved and world.clock.now() - world.store_made < DAY - MINUTE:
        world.fail("LOST by the daemon's retention: the metadata store is new", sorted(moved)[:3])
    world.released |= {path for path in may_expire if not world.storage.checkpoint_files(path)}
    world.daemon_retentions += [(run_id, change) for run_id in sorted({match[1] for match in matches})]
    world.counts["daemon: files removed by retentions"] += len(moved)
    world.counts["daemon: checkpoints and savepoints removed by retentions"] += len(complete_checkpoints(moved))
