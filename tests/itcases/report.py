"""Judges the runs of each test, and sums them up by class."""
from __future__ import annotations

import collections
import enum
from collections.abc import Iterator, Sequence

from tests.itcases.record import TestClass
from tests.lib.junit import Case


class Verdict(enum.Enum):
    PASSED = "Passed on the plugin"
    FAILED = "Failed"
    FAILS_ON_BOTH = "Also failed on ZooKeeper HA"
    NO_PLUGIN = "Passed without the plugin"
    SKIPPED = "Skipped by Flink"
    NOT_RUN = "Not run"


def judge(test_class: TestClass, index: int) -> tuple[Verdict, str]:
    """The verdict and its reason. A result on ZooKeeper HA never excuses a difference in a commit."""
    run, control = test_class.runs["plugin"].get(index), test_class.runs["zookeeper"].get(index)
    if run is None:
        return Verdict.NOT_RUN, ""
    if run.differences:
        return Verdict.FAILED, run.differences[0]
    if run.outcome == "failed":
        if control and control.outcome == "failed":
            return Verdict.FAILS_ON_BOTH, f"{run.reason}; on ZooKeeper HA: {control.reason}"
        return Verdict.FAILED, f"{run.reason}; on ZooKeeper HA: {control.outcome if control else 'not run'}"
    if run.outcome == "skipped":
        return Verdict.SKIPPED, run.reason
    if not run.plugin_clusters:
        return Verdict.NO_PLUGIN, ", ".join(sorted({name.rpartition(".")[2] for name in run.services}))
    return Verdict.PASSED, ""


def cases(classes: Sequence[TestClass]) -> Iterator[Case]:
    """One for each test. Only a pass on the plugin counts as passed."""
    for test_class in classes:
        for index, name in enumerate(test_class.tests):
            verdict, reason = judge(test_class, index)
            yield Case(test_class.name, name, "passed" if verdict is Verdict.PASSED else "failed" if verdict is Verdict.FAILED else "skipped",
                       f"{verdict.value}: {reason}" if reason else verdict.value)


def table(classes: Sequence[TestClass]) -> str:
    """In Markdown, with a row for each class and a row of totals."""
    def row(title: str, members: Sequence[TestClass]) -> list[object]:
        verdicts = collections.Counter(judge(each, index)[0] for each in members for index in range(len(each.tests)))
        runs = [run for each in members for run in each.runs["plugin"].values()]
        clusters = sum(run.plugin_clusters for run in runs)
        return [title + (" (never used the plugin)" if runs and not clusters else ""), sum(verdicts.values()), *(verdicts[verdict] for verdict in Verdict),
                clusters, sum(run.commits for run in runs)]
    head: list[object] = ["Class", "Tests", *(verdict.value for verdict in Verdict), "Clusters on the plugin", "Commits compared"]
    rows: list[Sequence[object]] = [head, ["---"] * len(head), *(row(each.title, [each]) for each in classes), row(f"All {len(classes)} classes", classes)]
    return "\n".join(f"| {' | '.join(map(str, cells))} |" for cells in rows)
