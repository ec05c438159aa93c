"""The simulated clock, shared with the programs under test through shim.c."""
from __future__ import annotations

import mmap
import signal
import struct
import time

MINUTE, HOUR, DAY = 60, 3600, 86400


class Clock:
    """Simulated time starts 100 days ahead, so that a file with a real modification time can be recognized."""

    def __init__(self, path: str) -> None:
        self.path = path
        with open(path, "w+b") as file:
            file.truncate(40)
            self._control = mmap.mmap(file.fileno(), 40)  # struct control
        self.first_simulated = int(time.time()) + 50 * DAY
        self.reset()

    def reset(self) -> None:
        """Only while no program runs on this clock."""
        self._wall, self._monotonic = 100 * DAY, 0
        self.advance()
        self.signal_daemon_at_removal(0)

    def advance(self, wall: int = 0, monotonic: int = 0) -> None:
        """The wall clock ages files. The monotonic clock fires timers and expires sessions."""
        self._wall += wall
        self._monotonic += monotonic
        self._control[:24] = struct.pack("qqq", self._wall, self._monotonic, self.first_simulated)

    def now(self) -> float:
        return time.time() + self._wall

    def now_ms(self) -> int:
        return int(self.now() * 1000)

    def signal_daemon_at_removal(self, count: int, number: int = signal.SIGKILL) -> None:
        """The daemon receives the signal before its count-th rename or unlink from now. 0 cancels the signal."""
        self._control[24:] = struct.pack("qq", number, count)
