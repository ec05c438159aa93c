"""Programs from conda-forge, installed into the cache with micromamba."""
from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from tests.lib import cache
from tests.lib.failure import Failure
from tests.lib.paths import CACHE


def is_available() -> bool:
    return shutil.which("micromamba") is not None


def program(name: str, package: str, executable: str) -> Path:
    """The path of `executable` from `package`, which is installed once under `name` in the cache."""
    def install(scratch: Path) -> Path:
        if not is_available():
            raise Failure(f"{package} comes from conda-forge, and micromamba is not installed")
        log = CACHE / f"{name}.log"
        with open(log, "wb") as out:
            done = subprocess.run(["micromamba", "create", "-y", "-p", scratch / "prefix", "-c", "conda-forge", package],
                                  stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, check=False)
        if done.returncode:
            raise Failure(f"{package} cannot be installed from conda-forge; see {log}")
        return scratch / "prefix"
    return cache.kept(name, install) / "bin" / executable
