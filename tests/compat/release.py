"""The programs of an earlier commit, for the recorders."""
from __future__ import annotations

import re
import socket
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path

from tests.compat import matrix
from tests.lib import older
from tests.lib.failure import require
from tests.lib.paths import CACHE, IN_MEMORY, ROOT


def _output(*command: str | Path) -> str:
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True).stdout


class Release:
    def __init__(self, commit: str) -> None:
        self.commit = commit
        self.daemon, self.cli = (older.build(commit) / program for program in older.PROGRAMS)
        self.version = _output(self.daemon, "--version").strip()
        self._settings = set(re.findall(r"^[# ]*([a-z0-9.-]+):", _output(self.daemon, "-D", "store=memory:", "--print-config"), re.M))

    def includes(self, earlier: str) -> bool:
        return matrix.includes(self.commit, earlier)

    def supported(self, settings: Mapping[str, str]) -> dict[str, str]:
        """Omits the settings that this release would reject as unknown."""
        return {key: value for key, value in settings.items() if key in self._settings}

    def format_page(self) -> str:
        page, = (name for name in _output("git", "-C", ROOT, "ls-tree", "-r", "--name-only", self.commit, "docs").split() if name.endswith("/storage-format.md"))
        return _output("git", "-C", ROOT, "show", f"{self.commit}:{page}")


def require_portable(files: Mapping[str, bytes]) -> None:
    """Fails if a file contains this machine's name or one of its directories."""
    directories = [str(path) + "/" for path in (ROOT, CACHE, Path.home(), tempfile.gettempdir(), IN_MEMORY) if path]
    pattern = re.compile("|".join([*(r"(?<![\w.-])" + re.escape(path) for path in directories), rf"\b{re.escape(socket.gethostname())}\b"]).encode())
    for name, data in files.items():
        found = pattern.search(name.encode() + b"\n" + data)
        require(not found, f"{name} is specific to this machine: {found and found.string[max(0, found.start() - 40):found.end() + 40]!r}")
