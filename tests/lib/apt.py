"""Programs from Debian packages, unpacked into the cache. Nothing is installed, so no service is started."""
from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from tests.lib import cache
from tests.lib.failure import Failure


def is_available() -> bool:
    return shutil.which("apt-get") is not None


def _unpack(scratch: Path, *packages: str) -> Path:
    def apt_get(*arguments: str) -> bool:
        return subprocess.run(["apt-get", *arguments], cwd=scratch, stdin=subprocess.DEVNULL, capture_output=True, check=False).returncode == 0
    scratch.chmod(0o755)  # apt-get downloads as an unprivileged user
    if not apt_get("download", *packages):
        apt_get("update")
        if not apt_get("download", *packages):
            raise Failure(f"`apt-get download {' '.join(packages)}` fails")
    for path in scratch.glob("*.deb"):
        subprocess.run(["dpkg-deb", "-x", path, scratch / "tree"], check=True)
    return scratch / "tree"


def tree(name: str, *packages: str) -> Path:
    """A directory with the files of the packages, but not of their dependencies."""
    return cache.kept(name, lambda scratch: _unpack(scratch, *packages))


def program(package: str, executable: str) -> Path:
    """The path of /usr/bin/`executable` from `package`. The program must not need the package's dependencies."""
    return cache.kept(executable, lambda scratch: _unpack(scratch, package) / "usr" / "bin" / executable)
