"""Programs from Debian packages, unpacked into the cache. Nothing is installed, so no service is started."""
from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from tests.lib import cache
from tests.lib.failure import Failure


def is_available() -> bool:
    return shutil.which("apt-get") is not None


def program(package: str, executable: str) -> Path:
    """The path of /usr/bin/`executable` from `package`. The program must not need the package's dependencies."""
    def unpack(scratch: Path) -> Path:
        def apt_get(*arguments: str) -> bool:
            return subprocess.run(["apt-get", *arguments], cwd=scratch, stdin=subprocess.DEVNULL, capture_output=True, check=False).returncode == 0
        scratch.chmod(0o755)  # apt-get downloads as an unprivileged user
        if not apt_get("download", package):
            apt_get("update")
            if not apt_get("download", package):
                raise Failure(f"{executable} is missing, and `apt-get download {package}` fails")
        subprocess.run(["dpkg-deb", "-x", next(scratch.glob(f"{package}_*.deb")), scratch / "tree"], check=True)
        return scratch / "tree" / "usr" / "bin" / executable
    return cache.kept(executable, unpack)
