"""Where things are: the source tree, the build, the cache of downloaded and built jars."""
from __future__ import annotations

import contextlib
import fcntl
import os
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("HOLDFAST_BUILD", ROOT / "build" / "release"))
FIXTURE = ROOT / "tests" / "fixtures" / "flink"
#: Runs a Criterion program so that it reports to the runner.
CRITERION = ROOT / "tests" / "lib" / "criterion"
#: Where to put files for which no disk is tested; None: there is no such folder, and tempfile's own will do.
IN_MEMORY = "/dev/shm" if os.path.isdir("/dev/shm") else None
CACHE = Path(os.environ.get("HOLDFAST_CACHE", Path.home() / ".cache" / "holdfast"))


@contextlib.contextmanager
def cache_lock(name: str) -> Iterator[None]:
    """Holds a file lock in the cache, so that tests started side by side do not build the same thing twice."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f".{name}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
