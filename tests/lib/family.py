"""A daemon and its task processes, as /proc shows them."""
from __future__ import annotations

import contextlib
from pathlib import Path


def _read(path: str) -> str:
    with contextlib.suppress(OSError):
        return Path(path).read_text("utf-8", "replace")
    return ""


def children(pid: int) -> list[int]:
    return [int(word) for word in _read(f"/proc/{pid}/task/{pid}/children").split()]


def members(pid: int) -> list[int]:
    return [pid, *children(pid)]


def task_process(pid: int, kind: str) -> int | None:
    return next((child for child in children(pid) if _read(f"/proc/{child}/comm") == f"hf-{kind}\n" and is_alive(child)), None)


def is_alive(pid: int) -> bool:
    """A zombie has released everything once it has a single thread."""
    status = _read(f"/proc/{pid}/status")
    return bool(status) and not ("\nState:\tZ" in status and "\nThreads:\t1\n" in status)


def threads(pid: int) -> list[str]:
    """The directories of all threads in the family."""
    found: list[str] = []
    for member in members(pid):
        with contextlib.suppress(OSError):
            found += map(str, Path(f"/proc/{member}/task").iterdir())
    return found


def mib(pid: int, field: str) -> float:
    """The sum of a field of /proc/PID/status, such as VmHWM. Shared pages count once for each process."""
    return sum(int(text.split()[0]) for member in members(pid) for text in _read(f"/proc/{member}/status").split(f"{field}:")[1:]) / 1024


def descriptors(pid: int) -> int:
    count = 0
    for member in members(pid):
        with contextlib.suppress(OSError):
            count += len(list(Path(f"/proc/{member}/fd").iterdir()))
    return count
