"""Whole runs of small suites: what is retried, what is resumed, and what a suite may use."""
import subprocess

import pytest

from tests import fetch, profiles, table
from tests.lib import cache
from tests.lib.failure import Failure
from tests.runner import long_run, needs, run, times

USES = "from tests.lib import cache; cache.kept('entry', lambda scratch: (scratch / 'made').mkdir() or scratch / 'made')"


@pytest.fixture(autouse=True)
def runner(tmp_path, monkeypatch):
    monkeypatch.setenv("CI", "true")
    monkeypatch.setenv("HOLDFAST_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(run, "LOGS", tmp_path / "logs")
    monkeypatch.setattr(times, "OWN", tmp_path / "times.json")
    monkeypatch.setattr(profiles, "LONG_RUN", tmp_path / "long-run.md")
    monkeypatch.setattr(run.system, "install", lambda groups: None)
    monkeypatch.setattr(run.revision, "describe", lambda *_: "abc")
    monkeypatch.setattr(run, "say", lambda text: None)  # the totals of these runs are not those of ./test
    monkeypatch.setattr("tests.runner.pool.SpareCapacity.is_available", lambda _: True)


def shell(name, script):
    return table.Suite("group", name, "quick", None, "exit", 60, ["sh", "-c", script], "", "")


def test_a_suite_that_would_pass_the_second_time_fails(tmp_path):
    assert run.Run([shell("unsteady", f"echo $HF_SEED >>{tmp_path}/runs; test $(wc -l <{tmp_path}/runs) = 2")], "ci", 42).all() == 1
    assert (tmp_path / "runs").read_text("ascii") == "42\n"


def test_each_timeout_leaves_room_for_a_slow_and_busy_machine():
    recorded = times.Times("ci")
    assert [suite.name for suite in table.SUITES if suite.timeout * profiles.TIMEOUT_FACTOR["ci"] < 5 * recorded.weight(suite.name).seconds] == []


def test_a_suite_that_uses_an_undeclared_supply_fails():
    this = run.Run([table.Suite("group", "greedy", "quick", None, "exit", 60, ["python3", "-c", USES], "", "")], "ci", 0)
    assert this.all() == 1
    declared = needs.Needs(frozenset(), frozenset({"supply"}), False, False)
    assert needs.undeclared(declared, ["entry"], fetch.Report({"supply": ["entry"]})) == ""
    assert "entry" in needs.undeclared(declared, ["entry"], fetch.Report({"supply": [], "other": ["entry"]}))


@pytest.mark.parametrize("failures, complete", [(0, True), (1, True), (2, False)])
def test_a_supply_is_retried_once_and_named(failures, complete, monkeypatch):
    errors = [Failure("connection reset")] * failures
    monkeypatch.setattr(cache, "used", [])

    def download():
        if errors:
            raise errors.pop()
        cache.used.append("entry")
    assert fetch.fetch([fetch.Supply("supply", "", [download])]) == fetch.Report({"supply": ["entry"]} if complete else {},
                                                                                 {"supply": "connection reset"} if failures else {})


@pytest.mark.parametrize("commit, repeated", [("abc", []), ("def", ["fails", "passes"]), ("abc-dirty", ["fails", "passes"])])
def test_a_long_run_resumes_on_the_same_commit_and_keeps_its_failures(commit, repeated, tmp_path, monkeypatch):
    suites = [shell(name, f"echo {name} >>{tmp_path}/runs; exit {code}") for name, code in (("passes", 0), ("fails", 1), ("remains", 0))]
    monkeypatch.setattr(table, "SUITES", suites)
    monkeypatch.setattr(run.revision, "describe", lambda *_: "abc" if commit == "def" else commit)
    assert run.Run(suites[:2], "long", 0).all() == 1
    (tmp_path / "runs").unlink()
    monkeypatch.setattr(run.revision, "describe", lambda *_: commit)
    resumed = run.Run(suites, "long", 0)
    resumed.resume()
    assert resumed.all() == 1
    assert sorted((tmp_path / "runs").read_text("ascii").split()) == [*repeated, "remains"]
    assert [long_run.passed_at(profiles.LONG_RUN, suite.name) for suite in suites] == [commit, None, commit]


def test_a_result_outlasts_changes_of_tests_documentation_and_the_version_only(tmp_path):
    def commit(path, text=None):
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_text(text or path, "utf-8")
        for command in (["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qm", path]):
            subprocess.run(["git", "-C", tmp_path, *command], check=True)
        return run.revision.commit(tmp_path)[:8]
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    commit("CMakeLists.txt", "project(holdfast VERSION 0.7.0 LANGUAGES C)\n")
    first = commit("deploy/chart.yaml", "version: 0.7.0\nsince: 0.7.0\nreplicas: 3\n")
    for path in ("tests/test_one.py", "docs/page.json", "flink/README.md"):
        commit(path)
        assert run.revision.has_same_product(tmp_path, first)
    assert not any(run.revision.has_same_product(tmp_path, name) for name in (f"{first}-dirty", "0123abcd"))
    commit("CMakeLists.txt", "project(holdfast VERSION 0.8.0 LANGUAGES C)\n")
    released = commit("deploy/chart.yaml", "version: 0.8.0\nsince: 0.7.0\nreplicas: 3\n")
    assert run.revision.has_same_product(tmp_path, first)
    changed = commit("deploy/chart.yaml", "version: 0.8.0\nsince: 0.7.0\nreplicas: 2\n")
    assert not any(run.revision.has_same_product(tmp_path, name) for name in (first, released))
    commit("flink/pom.xml")
    assert not run.revision.has_same_product(tmp_path, changed)
