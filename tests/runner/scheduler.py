"""Chooses the next suite to start, from the running suites and their recorded CPU and memory use. Pure functions."""
from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass

#: Suites rarely need all that they need on average at the same moment, so more than there is can be promised; capacity.py sees to the rest.
OVERCOMMIT = 1.25
#: Of the memory that is available; the rest is for files that are read again, and for the peaks of two suites at once.
MEMORY_SHARE = 0.8


@dataclass(frozen=True)
class Weight:
    """What a suite took when it was last measured."""

    seconds: float
    processor_s: float
    memory_mb: float

    @property
    def cores(self) -> float:
        return self.processor_s / max(self.seconds, 0.1)


#: Of a suite that nobody has measured yet: careful enough for a Flink with its servers.
UNKNOWN = Weight(60, 30, 2500)
#: Of a build that nobody has measured yet: it takes every core, so that one ends after the other and suites can begin.
UNKNOWN_BUILD = Weight(100, 1000, 2500)


@dataclass(frozen=True)
class Task:
    """A suite, a build, or a step that fetches what suites need."""

    name: str
    weight: Weight = UNKNOWN
    #: Names of the tasks that have to end before.
    after: frozenset[str] = frozenset()
    #: Judges times that a busy core would falsify.
    alone: bool = False
    #: Fetches what suites need. Its weight says nothing: it takes no time where all is there, and minutes of waiting on a new machine.
    fetches: bool = False


@dataclass(frozen=True)
class Machine:
    cores: float
    memory_mb: float


def fits(task: Task, running: Collection[Task], machine: Machine) -> bool:
    if not running:
        return True
    if task.alone or any(other.alone for other in running):
        return False
    cores = sum(min(other.weight.cores, machine.cores) for other in (*running, task) if not other.fetches)
    memory_mb = sum(other.weight.memory_mb for other in (*running, task))
    return cores <= machine.cores * OVERCOMMIT and memory_mb <= machine.memory_mb * MEMORY_SHARE


def urgency(tasks: Collection[Task]) -> dict[str, float]:
    """Seconds of each task and of all that waits for it: the build that most suites need comes first, and the longest suite."""
    return {task.name: task.weight.seconds + sum(other.weight.seconds for other in tasks if task.name in other.after) for task in tasks}


def next_task(waiting: Collection[Task], running: Collection[Task], order: Mapping[str, float], machine: Machine) -> Task | None:
    """The most urgent task that may start now, or None. Suites that want the machine for themselves come last."""
    unfinished = {task.name for task in (*waiting, *running)}
    ready = [task for task in waiting if not task.after & unfinished]
    ready.sort(key=lambda task: (task.alone, -order[task.name], task.name))
    for task in ready:
        if task.alone and any(not other.alone for other in waiting):
            return None
        if fits(task, running, machine):
            return task
    return None


def forecast(tasks: Collection[Task], machine: Machine) -> float:
    """Seconds that all of them take when each weighs what it did."""
    waiting, order = list(tasks), urgency(tasks)
    ends: dict[Task, float] = {}
    now = 0.0
    while waiting or ends:
        while task := next_task(waiting, list(ends), order, machine):
            waiting.remove(task)
            ends[task] = now + task.weight.seconds
        if not ends:
            raise ValueError(f"these wait for each other: {', '.join(task.name for task in waiting)}")
        first = min(ends, key=lambda task: ends[task])
        now = ends.pop(first)
    return now
