"""Follows the logs of all containers. The kubelet deletes a log with its pod, so each file stays open."""
from __future__ import annotations

import contextlib
import datetime
import re
import threading
from pathlib import Path
from typing import NamedTuple, TextIO

_LINE = re.compile(r"(\d{4}-\S+) std\w+ \w (.*)")


class Line(NamedTuple):
    time: float
    pod: str
    process: str  # differs between the starts of a container
    text: str


class Logs(threading.Thread):
    def __init__(self, state: Path) -> None:
        super().__init__(daemon=True)
        self._state = state
        self._files: dict[Path, tuple[TextIO, str]] = {}  # with the incomplete last line
        self._lines: list[Line] = []
        self._lock, self._stopped = threading.Lock(), threading.Event()

    def run(self) -> None:
        while not self._stopped.wait(0.3):
            self._read()

    def stop(self) -> None:
        self._stopped.set()
        self.join()
        for file, _ in self._files.values():
            file.close()

    def _read(self) -> None:
        with self._lock:
            with contextlib.suppress(OSError):  # a pod was deleted meanwhile
                for path in set(self._state.glob("node*/log/pods/*/*/*.log")) - self._files.keys():
                    self._files[path] = open(path, encoding="utf-8", errors="replace"), ""
            for path, (file, rest) in self._files.items():
                *lines, rest = (rest + file.read()).split("\n")
                self._files[path] = file, rest
                self._lines += [Line(datetime.datetime.fromisoformat(found[1]).timestamp(), path.parts[-3].split("_")[1], str(path), found[2])
                                for found in map(_LINE.match, lines) if found]

    def find(self, pattern: str, pod: str = "", since: float = 0) -> list[Line]:
        """The matching lines of the pods whose names start with `pod`, oldest first."""
        self._read()
        search = re.compile(pattern).search
        return sorted(line for line in self._lines if line.time > since and line.pod.startswith(pod) and search(line.text))
