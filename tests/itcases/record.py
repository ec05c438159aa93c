"""The results so far, in a file of JSON lines from which a run resumes, and the order in which the remaining tests run."""
from __future__ import annotations

import collections
import hashlib
import json
import re
from pathlib import Path
from typing import Any

from tests.itcases.worker import Run


class TestClass:
    """The tests of one class, and their runs by index."""

    def __init__(self, name: str, tests: list[str]) -> None:
        self.name = name
        self.tests = tests
        self.runs: dict[str, dict[int, Run]] = {"plugin": {}, "zookeeper": {}}

    @property
    def title(self) -> str:
        return self.name.rpartition(".")[2]

    @property
    def seconds(self) -> float:
        return sum(run.seconds for run in self.runs["plugin"].values())

    def order(self) -> list[int]:
        """A fixed order whose every prefix is a fair sample: the methods take turns, each with its parameter sets shuffled."""
        shuffled = sorted(range(len(self.tests)), key=lambda index: hashlib.sha256(f"{self.name} {index}".encode()).digest())
        seen: collections.Counter[str] = collections.Counter()
        turn = {}
        for index in shuffled:
            method = re.split(r"\W", self.tests[index])[0]
            turn[index] = seen[method]
            seen[method] += 1
        return sorted(shuffled, key=turn.__getitem__)

    def remaining(self, tests_max: int | None) -> list[int]:
        """Those of the first `tests_max` tests that have not run on the plugin."""
        return [index for index in self.order()[:tests_max] if index not in self.runs["plugin"]]

    def needing_control(self) -> list[int]:
        return [index for index, run in self.runs["plugin"].items() if run.outcome == "failed" and index not in self.runs["zookeeper"]]


class Record:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.classes: dict[str, TestClass] = {}
        if path.exists():
            for line in path.read_text("utf-8").splitlines():
                self._apply(json.loads(line))

    def add_class(self, name: str, tests: list[str]) -> None:
        self._append({"class": name, "tests": tests})

    def add_run(self, test_class: TestClass, index: int, service: str, run: Run) -> None:
        self._append({"class": test_class.name, "index": index, "service": service, "run": run._asdict()})

    def _append(self, entry: dict[str, Any]) -> None:
        with open(self.path, "a", encoding="utf-8") as file:
            file.write(json.dumps(entry) + "\n")
        self._apply(entry)

    def _apply(self, entry: dict[str, Any]) -> None:
        if "tests" in entry:
            self.classes[entry["class"]] = TestClass(entry["class"], entry["tests"])
        else:
            self.classes[entry["class"]].runs[entry["service"]][entry["index"]] = Run(**entry["run"])
