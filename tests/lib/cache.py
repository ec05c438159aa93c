"""Downloads and builds that are made once for this machine and kept in paths.CACHE."""
from __future__ import annotations

import contextlib
import hashlib
import os
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from tests.lib.paths import CACHE, cache_lock

#: What this process made: path -> seconds.
made: dict[Path, float] = {}
#: The entries that this process has requested.
used: list[str] = []
#: Names a file that also receives them. The runner compares that file with the supplies that the suite declares.
USES_VARIABLE = "HF_CACHE_USES"


def digest(files: Iterable[str | Path], *words: str) -> str:
    """For the name of something that is made from these files: a changed file is another name."""
    total = hashlib.sha256(b"".join(Path(file).read_bytes() for file in files))
    total.update("".join(words).encode())
    return total.hexdigest()[:12]


def kept(name: str, make: Callable[[Path], str | Path]) -> Path:
    """As derived(), for a supply of tests/fetch.py, which a suite must declare."""
    used.append(name)
    if USES_VARIABLE in os.environ:
        with contextlib.suppress(OSError), open(os.environ[USES_VARIABLE], "a", encoding="utf-8") as uses:  # may be another user's
            uses.write(name + "\n")
    return derived(name, make)


def derived(name: str, make: Callable[[Path], str | Path]) -> Path:
    """The path of the file or directory `name` in the cache. If it is missing, make(scratch) creates it in an empty directory and
    returns its path. Concurrent callers wait for the first one."""
    target = CACHE / name
    if target.exists():
        return target
    with cache_lock(name):
        if target.exists():
            return target
        begin = time.monotonic()
        with tempfile.TemporaryDirectory(dir=CACHE, prefix=f".{name}-") as scratch:
            Path(make(Path(scratch))).rename(target)
        made[target] = time.monotonic() - begin
    return target
