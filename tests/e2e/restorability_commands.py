"""Asks each Holdfast command that applies to a case for its verdict, and compares the verdicts with what Flink did.

Flink answers two different questions. A restore by path (`flink run -s`) reads _metadata and the state files, and accepts any job's state.
A recovery from HA metadata reads the serialized checkpoint, the state files, the job graph and the JARs, and must produce the job's own state.
"""
from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any, NamedTuple

from tests.e2e.restorability_faults import Case
from tests.e2e.restorability_flink import Outcome
from tests.e2e.restorability_site import Site
from tests.lib.paths import BUILD

RESTORABLE, NOT_RESTORABLE = "restorable", "not restorable"
NOT_FOUND, CORRUPT = 4, 10


class FlinkResults(NamedTuple):
    restores: dict[Path, Outcome]  # newest first, up to the first path that restores the job's own state
    recovery: Outcome | None

    def outcomes(self) -> list[Outcome]:
        return [*self.restores.values(), *([self.recovery] if self.recovery else [])]


class Answer(NamedTuple):
    value: str  # a verdict, or the path that restore-advice recommends
    reason: str


class Answers(NamedTuple):
    by_path: dict[Path, Answer]
    advice: dict[str, Answer]  # by command
    recovery: dict[str, Answer]  # by command


class Comparison(NamedTuple):
    command: str
    answer: Answer
    expected: str
    flink_reason: str

    @property
    def matches(self) -> bool:
        return self.answer.value == self.expected

    def __str__(self) -> str:
        return f"{self.command}: {self.answer.value} ({self.answer.reason}), but Flink: {self.expected} ({self.flink_reason})"


def _run(*arguments: object) -> tuple[int, Any, str]:
    """The exit code, the JSON output or None, and the messages."""
    done = subprocess.run([BUILD / "cli" / "holdfast", *map(str, arguments), "-o", "json"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=120, check=False)
    return done.returncode, json.loads(done.stdout or "null"), done.stderr.strip()


def verify(*arguments: object) -> Answer:
    code, output, messages = _run("checkpoints", "verify", *arguments)
    if code == NOT_FOUND and isinstance(arguments[0], Path) and not arguments[0].exists():
        return Answer(NOT_RESTORABLE, messages)
    if not output or code != {RESTORABLE: 0, NOT_RESTORABLE: CORRUPT}.get(output.get("verdict")):
        return Answer(f"exit code {code}", f"{output} {messages}")
    return Answer(output["verdict"], output["reason"])


def _entry(node: Any, job: str) -> dict[str, Any] | None:
    """The object with the job's verdict."""
    if isinstance(node, dict) and "verdict" in node and job in (node.get("id"), node.get("job")):
        return node
    children = node.values() if isinstance(node, dict) else node if isinstance(node, list) else ()
    return next(filter(None, (_entry(child, job) for child in children)), None)


def _job_verdict(job: str, *arguments: object) -> Answer:
    code, output, messages = _run(*arguments)
    entry = _entry(output, job)
    return Answer(entry["verdict"], entry["reason"]) if entry else Answer(f"no verdict, exit code {code}", messages)


def advice_of(job: str, *arguments: object) -> Answer:
    code, output, messages = _run("checkpoints", "restore-advice", *arguments)
    entry = _entry(output, job)
    if not entry or (code == 0) != (entry["verdict"] == RESTORABLE):
        return Answer(f"exit code {code}", messages)
    if entry["verdict"] != RESTORABLE:
        return Answer(entry["verdict"], entry["reason"])
    return Answer("/" + entry["restore"]["from"]["path"].removeprefix("file:").lstrip("/"), entry["restore"]["why"])


def ask(site: Site, case: Case) -> Answers:
    """All commands are read-only."""
    by_path = {path: verify(path) for path in case.paths(site)}
    if case.path:
        return Answers(by_path, {}, {})
    name, job = case.cluster.name, case.cluster.job
    daemon, quorum = ["--endpoint", site.daemon.url], f"127.0.0.1:{site.zookeeper.port}"
    is_stock = case.cluster.ha == "zookeeper"
    source = ["--zookeeper", quorum] if is_stock else daemon
    stores = [f"zookeeper:{quorum}", "holdfast"][::1 if is_stock else -1]
    dry_run = ["--from", stores[0], "--cluster-id", name, "--state-dir", site.work / "state", "--dry-run"]
    recovery = {
        "verify CLUSTER JOB": verify(name, job, *source),
        "repair": _job_verdict(job, "repair", *dry_run, *([] if is_stock else daemon)),
        "import": _job_verdict(job, "import", *dry_run, "--to", stores[1], *daemon)}
    if is_stock:
        recovery["orphans explain"] = _job_verdict(job, "orphans", "explain", name, *source, "--standalone", "--no-rest", "--state-dir", site.work / "state")
    advice = {"restore-advice CLUSTER JOB": advice_of(job, name, job, *source), "restore-advice --folder": advice_of(job, "--folder", site.checkpoints, job)}
    return Answers(by_path, advice, recovery)


def compare(case: Case, answers: Answers, flink: FlinkResults) -> list[Comparison]:
    comparisons = [Comparison(f"verify {path.name}", answers.by_path[path], NOT_RESTORABLE if outcome.owner is None else RESTORABLE, outcome.reason)
                   for path, outcome in flink.restores.items()]
    newest = next((str(path) for path, outcome in flink.restores.items() if outcome.owner == case.cluster.owner), NOT_RESTORABLE)
    comparisons += [Comparison(command, answer, newest, "the newest checkpoint with the job's own state") for command, answer in answers.advice.items()]
    if flink.recovery:
        verdict = RESTORABLE if flink.recovery.owner == case.cluster.owner else NOT_RESTORABLE
        reason = flink.recovery.reason or f"it restored the state of owner {flink.recovery.owner}"
        comparisons += [Comparison(command, answer, verdict, reason) for command, answer in answers.recovery.items()]
    return comparisons
