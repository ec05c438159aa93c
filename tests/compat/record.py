"""Records the fixtures that matrix.py lists for a commit, with the programs of that commit. An existing fixture is never overwritten."""
from __future__ import annotations

import argparse
import json
from collections.abc import Callable
from typing import Any

from tests.compat import matrix, record_store
from tests.compat.release import Release
from tests.deletion import record_older_version
from tests.lib.rig import main_guard
from tests.orphans import test_archived

RECORDERS: dict[str, Callable[[Release], Any]] = {
    "stores": record_store.store, "backups": record_store.backup, "archives": test_archived.record,
    "gc": record_older_version.gc, "batches": record_older_version.batches, "imports": record_older_version.imports, "mirrors": record_older_version.mirrors}


def to_json(value: Any, depth: int) -> str:
    """Writes one line for each member down to `depth`, and deeper values without line breaks."""
    if not depth or not value or not isinstance(value, (dict, list)):
        return json.dumps(value, separators=(",", ":"))
    if isinstance(value, list):
        return "[\n" + ",\n".join(to_json(each, depth - 1) for each in value) + "\n]"
    return "{\n" + ",\n".join(f"{json.dumps(key)}: {to_json(each, depth - 1)}" for key, each in value.items()) + "\n}"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python3 -m tests.compat.record", description=__doc__)
    parser.add_argument("commit", choices=matrix.MATRIX)
    release = Release(parser.parse_args().commit)
    for kind in matrix.MATRIX[release.commit]:
        target = matrix.path(kind, release.commit)
        if not target.exists():
            text = to_json(RECORDERS[kind](release), 2 if kind in ("stores", "backups") else 3)
            target.parent.mkdir(exist_ok=True)
            target.write_text(text + "\n", "utf-8")
            print(f"{kind}/{target.name}: {len(text)} bytes")


if __name__ == "__main__":
    main_guard("record", main)
