"""Runs Flink's published checkpointing and State Processor API ITCases on the plugin.

    python3 -m tests.itcases.run [--sample] [--tests N] [--minutes N] [--out DIR] [CLASS ...]

A Java agent moves each MiniCluster without an HA setting onto the plugin. After each commit, it reads the checkpoint back through the plugin's
recovery code and compares it with the object that Flink handed over. A difference fails the run. A test that fails runs again on
ZooKeeper HA, and counts against the plugin unless it fails there too.

Each class has a fixed order of tests, and the next test comes from the class that has used the least time. With --minutes, fast classes
therefore finish, and slow classes get equal shares. With --out, a later run of the same build resumes.
"""
from __future__ import annotations

import argparse
import contextlib
import math
import shutil
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from tests.itcases import report
from tests.itcases.record import Record, TestClass
from tests.itcases.worker import Worker, class_names
from tests.lib import cache, maven
from tests.lib.failure import require
from tests.lib.holdfastd import Holdfastd
from tests.lib.junit import Results
from tests.lib.paths import BUILD, IN_MEMORY
from tests.lib.rig import main_guard
from tests.lib.zookeeper import QUICK, ZooKeeper

#: The classes of --sample, and how many tests of each.
SAMPLE = ("RestoreUpgradedJobITCase", "SavepointWriterITCase", "SavepointFormatITCase", "ManualCheckpointITCase")
SAMPLE_TESTS = 3
#: A short test that commits keyed state. It checks the comparison and the control.
CANARY = ("org.apache.flink.test.checkpointing.RestoreUpgradedJobITCase", 0)
#: Flink's build starts a JVM for each class, which would take most of the time here. These classes leave static state behind that fails others.
POLLUTING = ("ChangelogLocalRecoveryITCase",)


def run_test(worker: Worker, record: Record, test_class: TestClass, index: int, service: Holdfastd | ZooKeeper) -> None:
    run = worker.run(test_class.name, index)
    if test_class.title in POLLUTING:
        worker.stop()
    service.require_alive()
    name = "plugin" if isinstance(service, Holdfastd) else "zookeeper"
    record.add_run(test_class, index, name, run)
    print(f"{name}: {test_class.title}.{test_class.tests[index]}: {run.outcome} in {run.seconds} s, {run.commits} commits compared",
          *run.differences[:1], run.reason, flush=True)


def check_comparison(worker: Worker) -> None:
    """Without this check, an agent that no longer fits the plugin would compare nothing and pass."""
    run = worker.run(*CANARY, plant=True)
    require(any(".stateSize: expected" in difference for difference in run.differences),
            f"the planted difference was not detected: {run} (log: {worker.log})")
    print(f"planted difference detected: {run.differences[0]}", flush=True)


def run_on_plugin(worker: Worker, record: Record, classes: Sequence[TestClass], daemon: Holdfastd, options: argparse.Namespace) -> None:
    deadline = time.monotonic() + options.minutes * 60
    while time.monotonic() < deadline and (unfinished := [each for each in classes if each.remaining(options.tests)]):
        test_class = min(unfinished, key=lambda each: each.seconds)
        run_test(worker, record, test_class, test_class.remaining(options.tests)[0], daemon)


def run_controls(worker: Worker, record: Record, classes: Sequence[TestClass], zookeeper: ZooKeeper) -> None:
    canary = worker.run(*CANARY)  # A broken control would excuse every failure.
    require(canary.outcome == "passed" and any("ZooKeeper" in name for name in canary.services), f"the control does not work: {canary} (log: {worker.log})")
    for test_class in classes:
        for index in test_class.needing_control():
            run_test(worker, record, test_class, index, zookeeper)


def run_classes(names: Sequence[str], work: Path, out: Path, options: argparse.Namespace) -> list[TestClass]:
    plugin = Path(shutil.copy(maven.plugin_jar(), work))
    with contextlib.ExitStack() as stack:
        daemon = Holdfastd(work, settings={"store.ballast": 0})
        stack.callback(daemon.stop)
        daemon.start()
        record = Record(out / f"record-{cache.digest([plugin, BUILD / 'daemon' / 'holdfastd'], maven.itcases_lib().name)}.jsonl")
        worker = Worker(work, out / "plugin.log", plugin, daemon.flink_options(), options.timeout)
        stack.callback(worker.stop)
        check_comparison(worker)
        for name in names:
            if name not in record.classes:
                record.add_class(name, worker.tests(name))
        classes = [record.classes[name] for name in names if record.classes[name].tests]
        run_on_plugin(worker, record, classes, daemon, options)
    if any(each.needing_control() for each in classes):
        with contextlib.ExitStack() as stack:
            zookeeper = ZooKeeper(work, session_ms=40000, java_flags=QUICK)
            stack.callback(zookeeper.stop)
            worker = Worker(work, out / "zookeeper.log", plugin, zookeeper.start().flink_options(), options.timeout)
            stack.callback(worker.stop)
            run_controls(worker, record, classes, zookeeper)
    return classes


def main() -> int:
    parser = argparse.ArgumentParser(prog="itcases", description=__doc__.splitlines()[0])
    parser.add_argument("--sample", action="store_true", help="run the small fixed set of the ci profile")
    parser.add_argument("--tests", type=int, metavar="N", help="run only the first N tests of each class")
    parser.add_argument("--minutes", type=float, default=math.inf, metavar="N", help="start no test on the plugin after this time")
    parser.add_argument("--timeout", type=float, default=600, metavar="SECONDS", help="for one test; default: %(default)s")
    parser.add_argument("--out", type=Path, metavar="DIR", help="keep the logs and each test's verdict here, and resume an earlier run")
    parser.add_argument("classes", nargs="*", metavar="CLASS", help="without the package; default: all")
    options = parser.parse_args()
    if options.sample:
        options.classes, options.tests = SAMPLE, SAMPLE_TESTS
    known = {name.rpartition(".")[2]: name for name in class_names()}
    if unknown := [name for name in options.classes if name not in known]:
        parser.error(f"unknown class {', '.join(unknown)}: choose from {', '.join(known)}")
    out = (options.out or Path(tempfile.mkdtemp(prefix="holdfast-itcases-logs-"))).resolve()
    out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="holdfast-itcases-", dir=IN_MEMORY) as work:
        classes = run_classes([known[name] for name in options.classes or known], Path(work), out, options)

    results = Results("itcases")
    results.cases += report.cases(classes)
    (out / "verdicts.tsv").write_text("".join(f"{case.title}\t{case.message}\n" for case in results.cases), "utf-8")
    print(report.table(classes))
    failed = [case for case in results.cases if case.outcome == "failed"]
    for case in failed:
        print(f"FAILED: {case.title}: {case.message}")
    if options.out or failed:
        print(f"logs and verdicts: {out}")
    else:
        shutil.rmtree(out)
    return results.finish()


if __name__ == "__main__":
    main_guard("itcases", main)
