"""Decides whether a suite passed, from its JUnit XML files and its exit code."""
from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from xml.etree import ElementTree

from tests.lib import junit

EXCERPT_LINES = 60
EXCERPT_COLUMNS = 240  # CI reports cut off longer lines, and the cause is usually at the end


@dataclass(frozen=True)
class Outcome:
    passed: int
    failures: list[junit.Case]  # the tests that failed
    problem: str = ""  # why the suite failed as a whole
    skipped: int = 0

    @property
    def failed(self) -> int:
        return len(self.failures) or int(bool(self.problem))

    def with_problem(self, problem: str) -> Outcome:
        return replace(self, problem="; ".join(filter(None, (self.problem, problem))))

    def excerpt(self, log: str) -> list[str]:
        """The first failure messages and the end of the log, for a CI report that does not include the log files."""
        messages = [line for case in self.failures for line in f"{case.title}: {case.details.strip() or case.message}".splitlines()]
        folded = [line[at:at + EXCERPT_COLUMNS] for line in messages for at in range(0, len(line), EXCERPT_COLUMNS)]
        return folded[:EXCERPT_LINES] + log.splitlines()[-EXCERPT_LINES:]


def _exit_problem(code: int | None) -> str:
    return "timed out" if code is None else f"exit code {code}" if code else ""


def from_exit_code(code: int | None) -> Outcome:
    """For a command that is a single test. `code` is None after a timeout."""
    return Outcome(int(code == 0), [], _exit_problem(code))


def from_junit(directory: Path, code: int | None) -> Outcome:
    """A suite passes if it exits with 0, every result file has test cases, none failed, and at least one passed."""
    paths = sorted(directory.glob("*.xml"))
    cases: list[junit.Case] = []
    for path in paths:
        try:
            cases += junit.read(path) or [junit.Case("", path.name, "failed", "the result file has no test cases")]
        except ElementTree.ParseError as error:
            cases.append(junit.Case("", path.name, "failed", f"the result file is incomplete: {error}"))
    passed = sum(case.outcome == "passed" for case in cases)
    failures = [case for case in cases if case.outcome == "failed"]
    problem = "no result file" if not paths else "all tests were skipped" if not passed and not failures else ""
    return Outcome(passed, failures, _exit_problem(code) or problem, len(cases) - passed - len(failures))
