"""One invocation of ./test: installs, fetches and builds what the suites need, runs the suites, and reports the results."""
from __future__ import annotations

import os
import re
import shlex
import shutil
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from tests import fetch, profiles, table
from tests.lib import cache, class_archives, junit, seeds, system
from tests.lib.failure import require
from tests.lib.paths import ROOT
from tests.lib.pods import host
from tests.runner import long_run, needs, results, revision
from tests.runner.pool import Beat, Ended, Started, Step, WorkerPool, this_machine
from tests.runner.scheduler import UNKNOWN_BUILD, Task, Weight, forecast
from tests.runner.stalls import StallWatch
from tests.runner.times import Times

BUILD = ROOT / "build"
LOGS = BUILD / "test-logs"
BUILD_TIMEOUT_S = 3600
FETCH_TIMEOUT_S = 3600
#: The summary repeats the end of each failure, because CI systems often keep only the end of the output.
REPEATED_LINES = 12


@dataclass
class Result:
    name: str
    passed: int
    failed: int
    weight: Weight = Weight(0, 0, 0)
    note: str = ""
    skipped: int = 0
    names: Sequence[str] = ()  # of the tests that failed
    excerpt: Sequence[str] = ()  # of a failed step's output


def say(text: str) -> None:
    print(text, flush=True)


def log_of(name: str) -> Path:
    return LOGS / (re.sub(r"[^a-z0-9.]+", "-", name.lower()) + ".log")


def file_of(name: str, kind: str) -> Path:
    """A file or directory beside the log of a step."""
    return log_of(name).with_suffix("." + kind)


class Run:
    def __init__(self, suites: Sequence[table.Suite], profile: str, rotation: int, arguments: Sequence[str] = ()) -> None:
        """`arguments` are for a tool."""
        self.suites = {suite.name: suite for suite in suites}
        self.profile, self.arguments = profile, list(arguments)
        self.times, self.machine, self.stalls = Times(profile), this_machine(), StallWatch()
        self.values = {"root": str(ROOT), "build": str(BUILD), "logs": str(LOGS), "jobs": str(int(self.machine.cores)),
                       **profiles.values(profile, rotation)}
        self.needs = {suite.name: needs.of(suite, self.values) for suite in suites}
        self.commit = revision.describe(ROOT, [profiles.LONG_RUN])
        self.results: list[Result] = []
        self.fetched = fetch.Report()
        self.begin = time.monotonic()

    def leave_out_unsupported(self) -> None:
        """Suites that need real pods do not run, and do not count, on a machine that cannot provide them."""
        for name in [name for name, needed in self.needs.items() if "pods" in needed.supplies and host.obstacle()]:
            del self.suites[name], self.needs[name]
            say(f"{name}: not run: {host.obstacle()}")
        require(self.suites or self.results, "none of the selected suites can run on this machine")

    def resume(self) -> None:
        """Takes over the results that an earlier long run recorded for this product code."""
        for name, entry in long_run.finished_at(profiles.LONG_RUN, self.commit, lambda other: revision.has_same_product(ROOT, other)).items():
            if self.suites.pop(name, None):
                del self.needs[name]
                self.results.append(Result(name, int(entry.passed), int(entry.failed), note=f"recorded on {entry.day}"))
        if self.results:
            say(f"Resuming: {len(self.results)} suites already have a result for the product code of commit {self.commit}.")

    # ------------------------------------------------------------------------------------------------------------ steps

    def fetching(self) -> list[Step]:
        supplies = {supply for each in self.needs.values() for supply in each.supplies}
        steps = []
        for name in sorted({needs.step_of(supply) for supply in supplies}):
            file_of(name, "json").unlink(missing_ok=True)
            command = table.script("tests/fetch.py", "--report", str(file_of(name, "json")), *sorted(s for s in supplies if needs.step_of(s) == name))
            steps.append(Step(Task(name, self.times.weight(name), fetches=True), command, log_of(name), FETCH_TIMEOUT_S, offline=False))
        return steps

    def building(self, directory: str) -> Step:
        name, path = f"build {directory}", str(BUILD / directory)
        configure = ["cmake", "-S", str(ROOT), "-B", path, "-DCMAKE_BUILD_TYPE=RelWithDebInfo",
                     f"-DHF_WERROR={'ON' if os.environ.get('CI') == 'true' else 'OFF'}", "-DHF_TESTS=ON", *table.BUILDS[directory]]
        build = ["cmake", "--build", path, "--parallel", self.values["jobs"],
                 *(["--target", *table.TARGETS[directory]] if directory in table.TARGETS else [])]
        return Step(Task(name, self.times.weight(name, UNKNOWN_BUILD)), ["sh", "-c", f"{shlex.join(configure)} && {shlex.join(build)}"], log_of(name),
                    BUILD_TIMEOUT_S)

    def running(self, suite: table.Suite) -> Step:
        needed = self.needs[suite.name]
        after = {needs.step_of(supply) for supply in needed.supplies} | ({f"build {suite.build}"} if suite.build else set())
        directory, uses = file_of(suite.name, "results"), file_of(suite.name, "uses")
        shutil.rmtree(directory, ignore_errors=True)
        uses.write_text("", "utf-8")
        # Neither installed pytest plugins nor the order of Python's sets may change how tests run.
        environment = ["PYTEST_DISABLE_PLUGIN_AUTOLOAD=1", "PYTHONHASHSEED=0"]
        if suite.level != "tool":
            environment.append(f"{seeds.VARIABLE}={self.values['rotation']}")
        if suite.level in ("integration", "long"):
            environment.append(f"{class_archives.VARIABLE}=1")
        if not needed.network:
            environment.append(f"{cache.USES_VARIABLE}={uses}")
        if suite.results == "junit":
            directory.mkdir()
            environment.append(f"{junit.DIRECTORY_VARIABLE}={directory}")
        command = [word for part in suite.command if (word := part.format(results=directory, **self.values))]
        return Step(Task(suite.name, self.times.weight(suite.name), frozenset(after), suite.name in table.ALONE),
                    ["env", *environment, *command, *self.arguments], log_of(suite.name), suite.timeout * profiles.TIMEOUT_FACTOR[self.profile],
                    offline=not needed.network, echo=suite.level == "tool" and suite.results == "exit")

    # ---------------------------------------------------------------------------------------------------------- results

    def outcome(self, suite: table.Suite, code: int | None) -> results.Outcome:
        outcome = results.from_junit(file_of(suite.name, "results"), code) if suite.results == "junit" else results.from_exit_code(code)
        used = file_of(suite.name, "uses").read_text("utf-8").splitlines()
        return outcome.with_problem(needs.undeclared(self.needs[suite.name], used, self.fetched))

    def judge(self, end: Ended) -> Result:
        name = end.step.task.name
        suite = self.suites.get(name)
        if end.step.task.fetches:
            self.fetched.load(file_of(name, "json"))
        outcome = self.outcome(suite, end.code) if suite else results.from_exit_code(end.code)
        passed, failed = outcome.passed if suite else 0, outcome.failed  # a build or a download is not a test
        names = list(dict.fromkeys(case.title for case in outcome.failures))
        excerpt = list(outcome.excerpt(end.text())) if failed else []
        took = f"{end.weight.seconds:.0f} s, {end.weight.processor_s:.0f} s of CPU time"
        if failed:
            say(f"<== {name}: FAILED: {': '.join(filter(None, (outcome.problem, ', '.join(names[:8]))))}; {took}")
            say(f"    longest stall of the machine: {self.stalls.take():.1f} s")
            for line in excerpt:
                say("    | " + line)
            say(f"    log: {end.step.log}")
        else:
            say(f"<== {name}: {f'{passed} passed' if suite else 'done'}; {took}")
            self.times.note(name, end.weight)
        if end.left:
            say(f"    {name} left running: {'; '.join(end.left[:5])}")
        return Result(name, passed, failed, end.weight, str(end.step.log) if failed else "", outcome.skipped, names, excerpt)

    def record(self, suite: table.Suite, result: Result) -> None:
        parameters = [f"{name} {self.values[name]}" for name in (*profiles.QUANTITIES, *profiles.ROTATIONS)
                      if self.values[name] and any("{" + name + "}" in part for part in suite.command)]
        entry = long_run.Entry(suite.name, str(result.passed), str(result.failed), f"{result.weight.seconds / 60:.1f}",
                               f"{result.weight.processor_s / 60:.1f}", ", ".join(parameters) or "none", self.commit, time.strftime("%Y-%m-%d"))
        long_run.write(profiles.LONG_RUN, {suite.name: entry}, [each.name for each in table.SUITES])

    def blocked_by(self, name: str, pool: WorkerPool) -> list[Step]:
        """The waiting suites that cannot run because this build or fetch step failed."""
        if name.startswith("build "):
            return pool.drop(lambda task: name in task.after)
        return pool.drop(lambda task: name in task.after and any(
            needs.step_of(supply) == name and supply not in self.fetched.entries for supply in self.needs[task.name].supplies))

    def execute(self, steps: Sequence[Step]) -> Iterable[Result]:
        pool = WorkerPool(steps, self.machine, ROOT)
        for event in pool.events():
            if isinstance(event, Started):
                suite = self.suites.get(event.step.task.name)
                say(f"==> {event.step.task.name}{': ' + suite.proves if suite else ''}")
            elif isinstance(event, Beat):
                say("    running: " + ", ".join(f"{name} {seconds:.0f} s" for name, seconds in event.running.items()))
            else:
                result = self.judge(event)
                yield result
                if (suite := self.suites.get(result.name)) and self.profile == "long" and suite.level != "tool":
                    self.record(suite, result)
                if result.failed and not suite:
                    for step in self.blocked_by(result.name, pool):
                        say(f"<== {step.task.name}: FAILED: not run, because `{result.name}` failed")
                        yield Result(step.task.name, 0, 1, note="not run")

    def all(self) -> int:
        LOGS.mkdir(parents=True, exist_ok=True)
        system.install({"python", *(group for each in self.needs.values() for group in each.packages)})
        steps = [self.building(directory) for directory in dict.fromkeys(suite.build for suite in self.suites.values() if suite.build)]
        steps += [*self.fetching(), *map(self.running, self.suites.values())]
        if any(suite.level != "tool" for suite in self.suites.values()):
            say(f"{len(self.suites)} suite(s) of commit {self.commit}, rotation {self.values['rotation']}: about "
                f"{forecast([step.task for step in steps], self.machine) / 60:.0f} min on {self.machine.cores:.0f} cores, after the first build and downloads")
        try:
            for result in self.execute(steps):
                self.results.append(result)
        finally:
            self.times.keep()
        return self.report()

    def report(self) -> int:
        say(f"\n{'suite':38} {'passed':>7} {'failed':>7} {'skipped':>7} {'seconds':>8} {'CPU, s':>8} {'MB':>6}")
        order = {suite.name: at for at, suite in enumerate(table.SUITES)}
        for result in sorted(self.results, key=lambda result: order.get(result.name, -1)):
            weight = result.weight
            say(f"{result.name:38} {result.passed:7} {result.failed:7} {result.skipped:7} {weight.seconds:8.1f} {weight.processor_s:8.1f} "
                f"{weight.memory_mb:6.0f}  {result.note}".rstrip())
        passed, failed, skipped = (sum(getattr(result, field) for result in self.results) for field in ("passed", "failed", "skipped"))
        say(f"{'all':38} {passed:7} {failed:7} {skipped:7} {time.monotonic() - self.begin:8.1f} {sum(r.weight.processor_s for r in self.results):8.1f}")
        for name, reason in self.fetched.retried.items():
            say(f"RETRIED: the set-up of {name}, after: {reason}")
        for result in self.results:
            if result.failed:
                say(f"FAILED: {result.name}{': ' if result.names else ''}{', '.join(result.names[:8])}")
                for line in result.excerpt[-REPEATED_LINES:]:
                    say("    | " + line[:300])
        if again := [result.name for result in self.results if result.failed and result.name in order]:
            say(f"To repeat: HF_ROTATION={self.values['rotation']} {shlex.join(['./test', *(['long'] if self.profile == 'long' else []), *again])}")
        say(f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else ""))
        return 0 if passed and not failed else 1
