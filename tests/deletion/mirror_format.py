"""Reads a mirror as docs/internals/storage-format.md describes it."""
from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Mapping
from typing import Any

_POINT = re.compile(r"/mirror-[0-9a-f-]+/point-[0-9a-fTZ-]+$")


def is_point(path: str) -> bool:
    return bool(_POINT.search(path))


def records(files: Mapping[str, bytes]) -> dict[str, dict[str, Any]]:
    """By the directory of the restore point, oldest first."""
    found = {path[:-5]: json.loads(data) for path, data in files.items() if path.endswith(".json") and is_point(path[:-5])}
    return dict(sorted(found.items(), key=lambda each: (each[1]["completed_ms"], each[1]["checkpoint"], each[1]["started_ms"], each[0])))


def files_of(point: str, record: Mapping[str, Any]) -> list[str]:
    return [f"{os.path.dirname(point)}/{name}" for name in record["files"]]


def complete_points(files: Mapping[str, bytes]) -> dict[str, dict[str, Any]]:
    return {point: record for point, record in records(files).items()
            if f"{point}/_metadata" in files and all(path in files for path in files_of(point, record))}


def is_in_grace_period(path: str, files: Mapping[str, bytes], now_ms: float) -> bool:
    """For a file that no restore point has: its job has a note that is at most an hour old, and no older note lists the file."""
    series, _, name = path.partition("/files/")
    notes = {int(note.rpartition("-")[2]): data for note, data in files.items() if re.fullmatch(re.escape(series) + r"/unused-\d{13}", note)}
    old = [noted_ms for noted_ms in notes if now_ms - noted_ms > 3600 * 1000]
    return len(old) < len(notes) and not any(f"files/{name}\n".encode() in notes[noted_ms] for noted_ms in old)


def expired_notes(paths: Iterable[str]) -> dict[str, bytes]:
    """The notes that end the grace period of all these files."""
    notes: dict[str, bytes] = {}
    for series, _, name in (path.partition("/files/") for path in paths if "/files/" in path):
        note = f"{series}/unused-1000000000000"
        notes[note] = notes.get(note, b"") + f"files/{name}\n".encode()
    return notes
