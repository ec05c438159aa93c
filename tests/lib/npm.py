"""Node.js packages that tests run, installed once into the cache."""
from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from tests.lib import cache, system
from tests.lib.failure import Failure
from tests.lib.paths import CACHE, ROOT


def installed(name: str) -> Path:
    """The node_modules directory with the versions in tests/fixtures/NAME/package-lock.json. No install script runs."""
    files = [ROOT / "tests" / "fixtures" / name / file for file in ("package.json", "package-lock.json")]

    def install(scratch: Path) -> Path:
        if shutil.which("npm") is None:
            system.install(["node"])
        for file in files:
            shutil.copy(file, scratch)
        log = CACHE / f"{name}.log"
        with open(log, "wb") as out:
            done = subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=scratch,
                                  stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, check=False)
        if done.returncode:
            raise Failure(f"{name} cannot be installed; see {log}")
        (scratch / "tree").mkdir()
        (scratch / "node_modules").rename(scratch / "tree" / "node_modules")
        return scratch / "tree"
    return cache.kept(f"{name}-{cache.digest(files)}", install) / "node_modules"
