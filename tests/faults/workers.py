"""Runs tasks side by side in child processes. Each needs a process of its own, because it replaces its network namespace."""
from __future__ import annotations

import contextlib
import ctypes
import multiprocessing
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from multiprocessing.connection import Connection, wait
from pathlib import Path
from typing import TypeVar

from tests.faults import priority
from tests.lib.failure import require

PR_SET_PDEATHSIG = 1
Result = TypeVar("Result")
#: Yields results. It yields None when its JVMs have started.
Task = Callable[[], Iterator[Result | None]]


def _child(task: Task[Result], pipe: Connection) -> None:
    os.setsid()  # also keeps Ctrl-C away: the parent ends its workers
    priority.raise_session(os.getpid())
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    for result in task():
        pipe.send(result)


def run(tasks: Iterable[Task[Result]], parallel: int) -> Iterator[Result]:
    """Yields results as they arrive. Starting JVMs takes most of the CPU time, so only one task per core starts at a time."""
    waiting = list(tasks)
    running: dict[Connection, multiprocessing.Process] = {}
    starting: set[Connection] = set()
    crashed = 0
    try:
        while waiting or running:
            while waiting and len(running) < parallel and len(starting) < len(os.sched_getaffinity(0)):
                reader, writer = multiprocessing.Pipe(duplex=False)
                running[reader] = multiprocessing.Process(target=_child, args=(waiting.pop(0), writer))
                running[reader].start()
                writer.close()
                starting.add(reader)
            ready = wait(list(running))
            for pipe in [pipe for pipe in running if pipe in ready]:
                starting.discard(pipe)
                try:
                    result = pipe.recv()
                except EOFError:
                    process = running.pop(pipe)
                    process.join()
                    crashed += process.exitcode != 0
                    continue
                if result is not None:
                    yield result
    finally:
        for process in running.values():
            process.terminate()
        for process in running.values():
            process.join()
    require(not crashed, f"{crashed} worker process(es) crashed")


@contextlib.contextmanager
def work_directory(given: str | None) -> Iterator[Path]:
    """A new directory. It is deleted if the block succeeds, unless the user has given its parent."""
    if given:
        Path(given).mkdir(parents=True, exist_ok=True)
    path = Path(tempfile.mkdtemp(prefix="holdfast-faults-", dir=given)).absolute()
    print(f"logs: {path}", flush=True)
    yield path
    if not given:
        shutil.rmtree(path)
