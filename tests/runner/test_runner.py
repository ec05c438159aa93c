"""Tests of the runner: scheduling, reading results, and stopping leftover processes."""
from __future__ import annotations

import contextlib
import io
import json
import os
import signal
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest
import unittest.mock
from pathlib import Path

from tests.bench import disk
from tests.lib import junit
from tests.lib.paths import CRITERION, ROOT
from tests.runner import results, times
from tests.runner.pool import ENCLOSE, Ended, Step, WorkerPool
from tests.runner.scheduler import UNKNOWN, Machine, Task, Weight, forecast, next_task, urgency

TWO_CORES = Machine(2, 16000)
BUSY, WAITS = Weight(60, 60, 1000), Weight(60, 6, 1000)


class Scheduling(unittest.TestCase):
    def test_suites_that_wait_run_beside_busy_ones(self) -> None:
        tasks = [Task(f"busy {n}", BUSY) for n in range(4)] + [Task(f"waits {n}", WAITS) for n in range(2)]
        self.assertEqual(forecast(tasks, TWO_CORES), 120)

    def test_busy_suites_do_not_share_a_core(self) -> None:
        running = [Task("a", BUSY), Task("b", BUSY)]
        waiting = [Task("c", BUSY)]
        self.assertIsNone(next_task(waiting, running, urgency(waiting), TWO_CORES))
        self.assertEqual(next_task(waiting, running[:1], urgency(waiting), TWO_CORES), waiting[0])

    def test_memory_is_not_promised_twice(self) -> None:
        large = Weight(60, 1, 9000)
        self.assertEqual(forecast([Task("a", large), Task("b", large)], TWO_CORES), 120)

    def test_a_suite_larger_than_the_machine_runs_by_itself(self) -> None:
        self.assertEqual(forecast([Task("a", Weight(60, 600, 90000)), Task("b", WAITS)], TWO_CORES), 120)

    def test_a_suite_for_a_quiet_machine_comes_last_and_alone(self) -> None:
        tasks = [Task("quiet", WAITS, alone=True), Task("also quiet", WAITS, alone=True), Task("a", WAITS), Task("b", WAITS)]
        order = urgency(tasks)
        self.assertEqual(next_task(tasks, [], order, TWO_CORES), tasks[2])
        self.assertIsNone(next_task(tasks[:2], [tasks[2]], order, TWO_CORES))
        self.assertEqual(forecast(tasks, TWO_CORES), 180)

    def test_what_others_wait_for_comes_first(self) -> None:
        tasks = [Task("long", Weight(100, 100, 0)), Task("build", Weight(10, 20, 0)), Task("suite", Weight(95, 10, 0), frozenset({"build"}))]
        self.assertEqual(next_task(tasks, [], urgency(tasks), TWO_CORES), tasks[1])

    def test_builds_do_not_wait_for_what_is_fetched(self) -> None:
        tasks = [Task("fetch", BUSY, fetches=True), Task("fetch more", BUSY, fetches=True), Task("build", Weight(60, 120, 1000))]
        self.assertEqual(forecast(tasks, TWO_CORES), 60)

    def test_a_circle_is_named(self) -> None:
        with self.assertRaisesRegex(ValueError, "wait for each other: a, b"):
            forecast([Task("a", after=frozenset({"b"})), Task("b", after=frozenset({"a"}))], TWO_CORES)


class Results(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(unittest.mock.patch.dict(os.environ, {junit.DIRECTORY_VARIABLE: str(self.directory)}))

    def write(self, *cases: junit.Case) -> int:
        written = junit.Results("script")
        written.cases = list(cases)
        with contextlib.redirect_stdout(io.StringIO()):
            return written.finish()

    def counts(self, code: int | None = 0) -> tuple[int, int]:
        outcome = results.from_junit(self.directory, code)
        return outcome.passed, outcome.failed

    def pytest(self, source: str, *command: str) -> subprocess.CompletedProcess[str]:
        """Runs a test module with this project's pytest configuration."""
        project = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("conftest.py", "pytest.ini"):
            (project / name).write_bytes((ROOT / "tests" / name).read_bytes())
        (project / "sample.py").write_text("import os, sys, time, unittest\n" + textwrap.dedent(source), "utf-8")
        return subprocess.run([sys.executable, "-m", *(command or ("pytest", "sample.py"))], cwd=project, env={**os.environ, "PYTHONPATH": str(ROOT)},
                              capture_output=True, text=True, timeout=60, check=False)

    def test_a_suite_without_a_result_file_fails(self) -> None:
        self.assertEqual(self.counts(), (0, 1))

    def test_a_suite_with_only_skipped_tests_fails(self) -> None:
        self.assertEqual(self.write(junit.Case("", "a", "skipped")), 1)
        self.assertEqual(self.counts(), (0, 1))

    def test_a_result_file_without_tests_fails_even_if_other_tests_passed(self) -> None:
        self.assertEqual(self.write(), 1)
        self.assertEqual(self.counts(), (0, 1))
        self.write(junit.Case("", "a", "passed"))
        self.assertEqual(self.counts(), (1, 1))

    def test_a_program_that_exits_without_writing_its_results_fails(self) -> None:
        self.write(junit.Case("", "a", "passed"))
        subprocess.run([CRITERION, "true"], check=True)
        self.assertEqual(self.counts(), (1, 1))

    def test_the_exit_code_counts_even_if_all_tests_passed(self) -> None:
        self.assertEqual(self.write(junit.Case("", "a", "passed")), 0)
        self.assertEqual([self.counts(code) for code in (0, 1, None)], [(1, 0), (1, 1), (1, 1)])
        self.assertEqual([(each.passed, each.failed) for each in map(results.from_exit_code, (0, 3, None))], [(1, 0), (0, 1), (0, 1)])

    def test_a_failure_is_shown_with_its_message(self) -> None:
        self.write(junit.Case("x.A", "a", "passed"), junit.Case("x.A", "b", "failed", "<1> != \x002"))
        self.assertEqual(results.from_junit(self.directory, 1).excerpt("last line"), ["A.b: <1> != ?2", "last line"])

    def test_an_excerpt_folds_a_long_message(self) -> None:
        lines = results.Outcome(0, [junit.Case("A", "b", "failed", "x" * 1000 + "cause")]).excerpt("")
        self.assertEqual(max(map(len, lines)), results.EXCERPT_COLUMNS)
        self.assertEqual("".join(lines), "A.b: " + "x" * 1000 + "cause")

    def test_pytest_reports_failures_errors_and_skips(self) -> None:
        done = self.pytest("""
            class A(unittest.TestCase):
                def test_passes(self):
                    for number in range(3):
                        with self.subTest(number): pass
                def test_skips(self): self.skipTest("")
                def test_fails_in_a_subtest(self):
                    for number in range(3):
                        with self.subTest(number): self.assertNotEqual(number, 1)
            class B(unittest.TestCase):
                @classmethod
                def setUpClass(cls): raise OSError()
                def test_cannot_start(self): pass
            """)
        outcome = results.from_junit(self.directory, done.returncode)
        self.assertEqual((outcome.passed, [case.title for case in outcome.failures]), (1, ["A.test_fails_in_a_subtest", "B.test_cannot_start"]), done.stdout)

    def test_pytest_keeps_the_order_of_unittest_and_cleans_up_after_sigterm(self) -> None:
        done = self.pytest("""
            def setUpModule(): unittest.addModuleCleanup(print, "cleaned up")
            class B(unittest.TestCase):
                def test_is_stopped(self): os.kill(os.getpid(), 15); time.sleep(30)
            class A(unittest.TestCase):
                def test_runs_first(self): pass
            """)
        self.assertIn("cleaned up", done.stdout)
        self.assertEqual(self.counts(done.returncode), (1, 1), done.stdout)

    def test_the_options_of_a_module_reach_its_tests(self) -> None:
        done = self.pytest("""
            from tests.lib import pytest_main
            KILLS = 1
            class A(unittest.TestCase):
                def test_a(self): self.assertEqual(KILLS, 5)
                def test_b(self): self.fail("not selected")
            if __name__ == "__main__":
                KILLS = 5
                sys.exit(pytest_main.run(__name__, sys.argv[1:]))
            """, "sample", "A.test_a")
        self.assertEqual(self.counts(done.returncode), (1, 0), done.stdout)


class Enclosure(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def command(self, script: str, *options: str) -> list[str]:
        return [sys.executable, str(ENCLOSE), *options, "--report", str(self.folder / "report"), "--", "sh", "-c", script]

    def enclosed(self, script: str, *options: str) -> tuple[int, dict[str, object]]:
        code = subprocess.run(self.command(script, *options), check=False, timeout=60).returncode
        return code, json.loads((self.folder / "report").read_text("utf-8"))

    def test_what_a_suite_leaves_running_is_ended_and_named(self) -> None:
        code, report = self.enclosed(f"(setsid sleep 61 & echo $! >{self.folder}/pid); exit 3")
        self.assertEqual((code, report["left"]), (3, ["sleep 61"]))
        with self.assertRaises(ProcessLookupError):
            os.kill(int((self.folder / "pid").read_text("ascii")), 0)

    def test_an_orphan_that_ended_is_gone_while_the_suite_runs(self) -> None:
        code, _ = self.enclosed(f"(true & echo $! >{self.folder}/pid); for i in $(seq 100); do sleep 0.05; "
                                f"kill -0 $(cat {self.folder}/pid) 2>/dev/null || exit 0; done; exit 1")
        self.assertEqual(code, 0)

    def test_processor_time_of_all_processes_counts(self) -> None:
        _, report = self.enclosed("(i=0; while [ $i -lt 300000 ]; do i=$((i+1)); done) & wait")
        self.assertGreater(float(str(report["processor_s"])), 0)

    @unittest.skipIf(os.geteuid() != 0, "a network of its own needs root")
    def test_the_network_of_a_suite_is_loopback_alone(self) -> None:
        code, report = self.enclosed("test \"$(ls /sys/class/net 2>/dev/null; ip -o link | wc -l)\" && test $(ip -o link | wc -l) = 1 && "
                                     "test -z \"$(ip route)\"", "--offline")
        self.assertEqual((code, report["offline"]), (0, True))

    def test_a_suite_that_is_told_to_stop_can_stop_its_servers(self) -> None:
        child = subprocess.Popen(self.command(f"trap 'touch {self.folder}/clean; exit 0' TERM; touch {self.folder}/up; sleep 60 & wait"))
        while not (self.folder / "up").exists():
            time.sleep(0.02)
        child.send_signal(signal.SIGTERM)
        self.assertEqual(child.wait(30), 143)
        self.assertTrue((self.folder / "clean").exists())


class WorkerPools(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def step(self, name: str, script: str, timeout_s: float = 30, after: frozenset[str] = frozenset()) -> Step:
        return Step(Task(name, WAITS, after), ["sh", "-c", script], self.folder / f"{name}.log", timeout_s)

    def test_suites_run_side_by_side_and_after_what_they_need(self) -> None:
        meet = f"touch {self.folder}/$0; until [ -e {self.folder}/a ] && [ -e {self.folder}/b ]; do sleep 0.02; done"
        steps = [self.step("first", f"sleep 0.2; touch {self.folder}/first"),
                 *(Step(Task(name, WAITS, frozenset({"first"})), ["sh", "-c", f"test -e {self.folder}/first && {meet}", name],
                        self.folder / f"{name}.log", 20) for name in "ab")]
        with unittest.mock.patch("tests.runner.pool.SpareCapacity.is_available", return_value=True):  # whatever else this machine does
            codes = {event.step.task.name: event.code for event in WorkerPool(steps, TWO_CORES, self.folder).events() if isinstance(event, Ended)}
        self.assertEqual(codes, {"first": 0, "a": 0, "b": 0})

    def test_a_suite_without_an_end_is_stopped(self) -> None:
        ends = [event for event in WorkerPool([self.step("stuck", "sleep 60", 0.3)], TWO_CORES, self.folder).events() if isinstance(event, Ended)]
        self.assertIsNone(ends[0].code)
        self.assertIn("stopped: no end after", ends[0].text())


class RecordedTimes(unittest.TestCase):
    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(unittest.mock.patch.multiple(times, OWN=folder / "build" / "own.json", KEPT=folder / "kept.json"))

    def test_the_figures_of_a_run_reach_the_next_run_and_the_long_profile(self) -> None:
        now = times.Times("ci")
        now.note("suite", Weight(60, 40, 100))
        now.keep()
        self.assertEqual([times.Times(profile).weight("suite") for profile in ("ci", "long")], [Weight(60, 40, 100)] * 2)
        self.assertEqual(times.Times("ci").weight("other"), UNKNOWN)

    def test_a_file_cut_short_is_no_obstacle(self) -> None:
        times.OWN.parent.mkdir()
        times.OWN.write_text('{"ci": {', "utf-8")
        self.assertEqual(times.Times("ci").weight("suite"), UNKNOWN)


class Disks(unittest.TestCase):
    def test_a_bench_knows_its_file_system(self) -> None:
        mounts = "1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n2 1 0:5 / /tmp rw - tmpfs tmpfs rw\n3 2 8:2 / /tmp/a\\040b rw - xfs /dev/sdb rw\n"
        for folder, kind in (("/tmpx", "ext4"), ("/tmp/x", "tmpfs"), ("/tmp/a b", "xfs"), ("/tmp/a bc", "tmpfs")):
            self.assertEqual(disk.mounted(folder, mounts), kind, folder)
        for kind, journal, is_fine in (("xfs", None, True), ("ext4", True, True), ("ext4", False, False), ("tmpfs", None, False)):
            self.assertEqual(disk.wrong({"kind": kind, "device": "sda1", "journal": journal}) == "", is_fine, kind)

    @unittest.skipUnless(os.path.isdir("/dev/shm"), "needs a folder in memory")
    def test_no_bench_begins_on_one_whose_figures_hold_nowhere_else(self) -> None:
        for name in ("bench", "stores", "gc"):
            done = subprocess.run([sys.executable, "-m", f"tests.bench.{name}"], env={**os.environ, "TMPDIR": "/dev/shm"},
                                  capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual((done.returncode, "say --any-disk" in done.stderr), (1, True), done.stderr)
