"""Whether the machine has spare CPU capacity for another suite, measured as idle time over the last few seconds."""
from __future__ import annotations

import os
import time
from pathlib import Path

WINDOW_S = 4.0  # long enough for a suite that began to show what it takes; a short one shows it sooner
WINDOW_SHARE = 0.2  # of the seconds that the suite takes
WINDOW_S_MIN = 1.0
IDLE_SHARE = 0.15


class SpareCapacity:
    def __init__(self, stat: Path = Path("/proc/stat")) -> None:
        self._stat = stat
        self.begin()

    def begin(self, suite_s: float = 0) -> None:
        """Starts a new measurement, because a suite with this expected duration has started."""
        self._window_s = max(WINDOW_S_MIN, min(WINDOW_S, suite_s * WINDOW_SHARE))
        self._since, self._idle_s = time.monotonic(), self._read()

    def is_available(self) -> bool:
        """False until a whole window has been seen."""
        seconds = time.monotonic() - self._since
        if seconds < self._window_s:
            return False
        idle_s = self._read()
        share = (idle_s - self._idle_s) / seconds / (os.cpu_count() or 1)
        self._since, self._idle_s = time.monotonic(), idle_s
        return share >= IDLE_SHARE

    def _read(self) -> float:
        """Seconds that all cores have idled since the machine started, waiting for disks included."""
        idle, iowait = self._stat.read_text("ascii").split("\n", 1)[0].split()[4:6]
        return (int(idle) + int(iowait)) / os.sysconf("SC_CLK_TCK")
