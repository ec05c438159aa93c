"""Progress output for steps that write to a log file."""
from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

INTERVAL_S = 10.0
LINE_MAX = 100


def last_line(log: Path, start: int) -> str:
    """The last non-empty line after the offset `start`, without control characters."""
    with open(log, "rb") as file:
        file.seek(max(start, log.stat().st_size - 4096))
        lines = file.read().decode("utf-8", "replace").strip().splitlines()
    return "".join(filter(str.isprintable, lines[-1])).strip()[:LINE_MAX] if lines else ""


@contextlib.contextmanager
def reported(what: str, say: Callable[[str], None], log: Path, interval: float = INTERVAL_S) -> Iterator[None]:
    """While the block runs, reports the step and its latest line in the log at each interval."""
    start = log.stat().st_size
    finished = threading.Event()

    def report() -> None:
        while not finished.wait(interval):
            say(f"  {what}: {last_line(log, start) or 'running'}")
    thread = threading.Thread(target=report, daemon=True)
    thread.start()
    try:
        yield
    finally:
        finished.set()
        thread.join()
