"""Downloads and builds that are made once for this machine and kept in paths.CACHE."""
from __future__ import annotations

import hashlib
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from tests.lib.failure import Failure
from tests.lib.paths import CACHE, cache_lock

#: What this process made: path -> seconds.
made: dict[Path, float] = {}


def digest(files: Iterable[str | Path], *words: str) -> str:
    """For the name of something that is made from these files: a changed file is another name."""
    total = hashlib.sha256(b"".join(Path(file).read_bytes() for file in files))
    total.update("".join(words).encode())
    return total.hexdigest()[:12]


def kept(name: str, make: Callable[[Path], str | Path]) -> Path:
    """The path of `name` in the cache, a file or a folder. When it is missing, make(folder) makes it in an empty folder
    beside it and returns where; tests that run side by side wait for the first of them."""
    target = CACHE / name
    if target.exists():
        return target
    with cache_lock(name):
        if target.exists():
            return target
        begin = time.monotonic()
        with tempfile.TemporaryDirectory(dir=CACHE, prefix=f".{name}-") as scratch:
            try:
                Path(make(Path(scratch))).rename(target)
            except Failure as failure:
                raise Failure(f"{failure}; mend that, then run `python3 -m tests.fetch` where there is a network") from failure
        made[target] = time.monotonic() - begin
    return target
