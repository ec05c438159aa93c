"""The commits whose stored data must open, and their fixtures in tests/fixtures/KIND/COMMIT.json."""
from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from tests.lib.paths import ROOT

KINDS = ("stores", "backups", "gc", "archives", "batches", "imports", "mirrors")
#: Oldest first. A release has every kind that it can write. Another commit has the kind whose format it introduced.
MATRIX = {
    "cbeb592": ("stores", "gc", "archives", "imports"),
    "53aaac3": ("backups",),
    "524e789": ("stores", "backups", "gc", "archives", "imports"),
    "37d1b83": ("imports",),
    "2c764cc": ("mirrors",),
    "7e4af6a": KINDS,
}


def commits(kind: str) -> list[str]:
    return [commit for commit, kinds in MATRIX.items() if kind in kinds]


def includes(commit: str, earlier: str) -> bool:
    """Whether `commit` has the features of `earlier`."""
    return list(MATRIX).index(commit) >= list(MATRIX).index(earlier)


def path(kind: str, name: str) -> Path:
    return ROOT / "tests" / "fixtures" / kind / f"{name}.json"


def load(kind: str, name: str) -> Any:
    return json.loads(path(kind, name).read_text("utf-8"))


def load_all(kind: str) -> dict[str, Any]:
    """Includes the fixtures of commits that are not in the matrix."""
    return {file.stem: load(kind, file.stem) for file in sorted(path(kind, "*").parent.glob("*.json"))}
