"""What the oracle requires of a mirror, whether `checkpoints mirror` or the daemon writes it."""
from __future__ import annotations

import os
from collections.abc import Mapping

from tests.deletion import mirror_format
from tests.deletion.generator import oracle
from tests.deletion.generator.oracle import Change, Need
from tests.deletion.generator.world import World, complete_checkpoints


def target(world: World) -> str:
    return f"{world.storage.root}/mirror"


def is_restore_point(need: Need) -> bool:
    return need.kind == oracle.COMPLETE and mirror_format.is_point(need.target)


def has_expired(need: Need) -> bool:
    """check_retention() decides whether the restore point was allowed to expire."""
    return is_restore_point(need) and not os.path.exists(need.target + "/_metadata")


def check_new_points(world: World, name: str, before: Mapping[str, bytes], change: Change) -> int:
    """A restore point is complete without the source when it appears. From then on, the oracle protects it as any other checkpoint.

    Its files are compared with the originals that `before` has. Returns the number of new restore points.
    """
    files = world.storage.snapshot()
    records = mirror_format.records(files)
    points = [point for point in complete_checkpoints(change.added & files.keys()) if mirror_format.is_point(point)]
    for point in points:
        copies = world.references(point, files)
        if not all(path.startswith(os.path.dirname(point) + "/") and (path in files or path in world.deleted_by_flink) for path in copies):
            world.fail(f"LOST by {name}: a visible restore point is incomplete", point)
        if point in records and (source := world.storage.path_of(records[point]["source"])) + "/_metadata" in before:
            originals = world.references(source, before)
            if len(copies) != len(originals) or any(before.get(original, files.get(copy)) != files.get(copy) for original, copy in zip(originals, copies)):
                world.fail(f"LOST by {name}: a restore point differs from its checkpoint", point)
    return len(points)


def check_retention(world: World, name: str, before: Mapping[str, bytes], keep: int) -> int:
    """Returns the number of restore points that have expired."""
    old, new = (mirror_format.complete_points(files) for files in (before, world.storage.snapshot(target(world))))
    for point in old.keys() - new.keys():
        newer = [other for other, record in new.items() if os.path.dirname(other) == os.path.dirname(point) and record["completed_ms"] >= old[point]["completed_ms"]]
        if len(newer) < keep:
            world.fail(f"LOST by {name}: one of the newest restore points", point)
    return len(old.keys() - new.keys())
