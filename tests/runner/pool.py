"""The worker pool: runs steps in parallel, each isolated by enclose.py, in the order that scheduler.py chooses."""
from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tests.runner.capacity import SpareCapacity
from tests.runner.scheduler import Machine, Task, Weight, next_task, urgency

ENCLOSE = Path(__file__).with_name("enclose.py")
HEARTBEAT_S = 30.0
POLL_S = 0.05
STOP_S = 30.0  # longer than an enclosure gives its suite


@dataclass(frozen=True)
class Step:
    task: Task
    command: Sequence[str]
    log: Path
    timeout_s: float
    #: Without a network beyond loopback, where that can be had.
    offline: bool = True
    #: The output is for a reader, as it comes; the log stays empty.
    echo: bool = False


@dataclass(frozen=True)
class Started:
    step: Step


@dataclass(frozen=True)
class Ended:
    step: Step
    code: int | None  # None: no end in time
    weight: Weight
    left: list[str] = field(default_factory=list)  # processes that the suite did not end

    def text(self) -> str:
        return self.step.log.read_text("utf-8", "replace")


@dataclass(frozen=True)
class Beat:
    """Nothing happened for a while; these run."""

    running: dict[str, float]


class _Running:
    def __init__(self, step: Step, root: Path) -> None:
        self.step = step
        self.begin = time.monotonic()
        self.overdue = False
        self.report = step.log.with_suffix(".weight")
        self.report.unlink(missing_ok=True)
        offline = ["--offline"] if step.offline else []
        command = [sys.executable, str(ENCLOSE), *offline, "--report", str(self.report), "--", *step.command]
        with open(step.log, "wb") as log:
            out = None if step.echo else log
            self.process = subprocess.Popen(command, cwd=root, stdin=subprocess.DEVNULL, stdout=out,
                                            stderr=None if step.echo else subprocess.STDOUT, start_new_session=True)

    def seconds(self) -> float:
        return time.monotonic() - self.begin

    def ended(self) -> Ended | None:
        code = self.process.poll()
        if code is None:
            if not self.overdue and self.seconds() > self.step.timeout_s:
                self.overdue = True
                self.process.terminate()
            elif self.seconds() > self.step.timeout_s + STOP_S:
                self.process.kill()
            return None
        if self.overdue:
            with open(self.step.log, "a", encoding="utf-8") as log:
                log.write(f"\nstopped: no end after {self.step.timeout_s:.0f} s\n")
        try:
            found = json.loads(self.report.read_text("utf-8"))
        except (OSError, ValueError):
            found = {}
        weight = Weight(found.get("seconds", self.seconds()), found.get("processor_s", 0.0), found.get("memory_mb", 0.0))
        return Ended(self.step, None if self.overdue else code, weight, found.get("left", []))


class WorkerPool:
    def __init__(self, steps: Sequence[Step], machine: Machine, root: Path) -> None:
        self._root, self._machine = root, machine
        self._waiting = {step.task: step for step in steps}
        self._running: dict[Task, _Running] = {}
        self._order = urgency(self._waiting)
        self._capacity = SpareCapacity()

    def _next(self) -> Task | None:
        """What may start now. Weights say what fits on average; beside others a suite begins only when the machine really idles."""
        task = next_task(self._waiting.keys(), self._running.keys(), self._order, self._machine)
        if task and self._running and not self._capacity.is_available():
            return None
        return task

    def drop(self, is_blocked: Callable[[Task], bool]) -> list[Step]:
        """Removes these waiting steps, and returns them."""
        dropped = [step for task, step in self._waiting.items() if is_blocked(task)]
        for step in dropped:
            del self._waiting[step.task]
        return dropped

    def events(self) -> Iterator[Started | Ended | Beat]:
        quiet_since = time.monotonic()
        try:
            while self._waiting or self._running:
                while task := self._next():
                    self._running[task] = _Running(self._waiting.pop(task), self._root)
                    self._capacity.begin(task.weight.seconds)
                    yield Started(self._running[task].step)
                for task, running in list(self._running.items()):
                    if end := running.ended():
                        del self._running[task]
                        quiet_since = time.monotonic()
                        yield end
                if time.monotonic() - quiet_since > HEARTBEAT_S:
                    quiet_since = time.monotonic()
                    yield Beat({running.step.task.name: running.seconds() for running in self._running.values()})
                time.sleep(POLL_S)
        finally:
            self._stop()

    def _stop(self) -> None:
        """Ends what still runs: politely, so that suites can stop their own servers."""
        for running in self._running.values():
            running.process.terminate()
        deadline = time.monotonic() + STOP_S
        for running in self._running.values():
            try:
                running.process.wait(max(0.1, deadline - time.monotonic()))
            except subprocess.TimeoutExpired:
                running.process.kill()
                running.process.wait()
        self._running.clear()


def this_machine() -> Machine:
    cores = len(os.sched_getaffinity(0))
    available_kb = 4 * 1024 * 1024
    for line in Path("/proc/meminfo").read_text("ascii").splitlines():
        if line.startswith("MemAvailable:"):
            available_kb = int(line.split()[1])
    return Machine(cores, available_kb / 1024)
