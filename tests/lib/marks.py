"""What was found once about bytes that have not changed since: kept in the cache under a digest of all that was looked at."""
from __future__ import annotations

import hashlib
import os
import time

from tests.lib.paths import CACHE

KEPT_S = 30 * 86400  # since a run last asked for it


class Marks:
    """One kind of finding. Only what is the same in every run may be kept: no times, nothing of a real server."""

    def __init__(self, kind: str) -> None:
        self._folder = CACHE / kind

    @staticmethod
    def name(*looked_at: bytes) -> str:
        digest = hashlib.sha256()
        for part in looked_at:
            digest.update(len(part).to_bytes(8, "big") + part)
        return digest.hexdigest()

    def get(self, name: str) -> str | None:
        """What put() was given, or None."""
        path = self._folder / name
        try:
            found = path.read_text("utf-8")
            os.utime(path)
        except OSError:
            return None
        return found

    def put(self, name: str, finding: str = "") -> None:
        self._folder.mkdir(parents=True, exist_ok=True)
        scratch = self._folder / f"{name}.{os.getpid()}"
        scratch.write_text(finding, "utf-8")
        scratch.replace(self._folder / name)

    def forget_old(self) -> None:
        for path in self._folder.glob("*") if self._folder.is_dir() else ():
            if path.stat().st_mtime < time.time() - KEPT_S:
                path.unlink(missing_ok=True)
