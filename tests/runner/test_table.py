"""The table of suites: every test has a level, and the commit alone selects the variants."""
import collections
import fnmatch
import functools
import json
import re
import subprocess
import sys

import pytest

from tests import fetch, profiles, suites, table, tools
from tests.fuzz import seeds
from tests.lib.failure import Failure
from tests.lib.paths import ROOT
from tests.lib.seeds import sample
from tests.runner import needs, revision, times

EVERYTHING = (*table.SUITES, *tools.TOOLS.values())
#: They measure, and assert no behaviour that a suite leaves out.
BENCHMARKS = ("tests/bench/", "tests/faults/latency.py", "tests/orphans/scan.py", "tests/e2e/flink_on_kubernetes.py", "tests/deploy/newcomer.py")
#: Programs that tests start or that write fixtures, and modules whose cases another module imports.
SUPPORT = ("tests/runner/enclose.py", "tests/suites.py", "tests/fetch.py", "tests/lib/", "tests/door/stand_in.py", "tests/e2e/operator_site.py",
           "tests/e2e/quick_start.py", "tests/plugin/takeover_classes.py", "tests/compat/record.py",
           "tests/orphans/kubernetes_access.py", "tests/orphans/kubernetes_owners.py", "tests/contract/kubernetes.py",
           "tests/doctor/consequences.py", "tests/doctor/manifests.py", "tests/guides/kubelet.py")
SOURCES = (".c", ".go", ".java", ".js", ".py", ".sh")
#: Files that a build or pytest collects by pattern.
COLLECTED = ("tests/unit/test_*.c", "tests/crash/test_*.c", "tests/sim/*.c", "tests/contract/instances_*.c",
             "tests/fuzz/fuzz_*.c", "tests/fixtures/*", "tests/bench/*/*.go", "tests/linearizability/*.go",
             "tests/itcases/java/*", "tests/door/servers/*", "tests/lifecycle/java*/*", "*/__init__.py", "*/conftest.py")


def files_of(suite):
    """The Python files that a command names."""
    command = suite.command[len(table.sampled([])):] if suite.command[0] == "env" else suite.command
    if command[:3] == table.pytest():
        paths = [ROOT / word for word in command[3:] if word.startswith("tests/")]
        found = [file for path in paths for file in (path.glob("test_*.py") if path.is_dir() else [path])]
    elif command[:2] == [sys.executable, "-m"]:
        found = [ROOT / (command[2].replace(".", "/") + ".py")]
        found += [ROOT / "tests" / "e2e" / f"{command[4]}.py"] if command[2] == "tests.e2e.on_lines" else []
    else:
        found = []
    return {str(path.relative_to(ROOT)) for path in found}


def names(arguments, rotation=0):
    return {suite.name for suite in suites.select(arguments, rotation).suites}


def test_the_table_is_consistent():
    known = [suite.name for suite in table.SUITES]
    assert len(known) == len(set(known))
    assert {suite.level for suite in table.SUITES} == {"quick", "integration", "long"}
    assert {suite.results for suite in EVERYTHING} == {"junit", "exit"}
    assert table.ALONE <= set(known)
    assert [path for suite in EVERYTHING for path in files_of(suite) if not (ROOT / path).is_file()] == []


def test_every_python_test_belongs_to_a_level():
    texts = {str(path.relative_to(ROOT)): path.read_text("utf-8") for path in (ROOT / "tests").rglob("*.py")}
    in_levels = {path for suite in table.SUITES for path in files_of(suite)}
    programs = {path for path, text in texts.items() if re.search(r'^if __name__ == "__main__"', text, re.M) and not path.startswith(BENCHMARKS + SUPPORT)}
    cases = {path for path, text in texts.items() if re.search(r"^ *(async )?def test_", text, re.M) and path not in SUPPORT}
    assert programs | cases <= in_levels, f"add a suite to tests/table.py for {sorted((programs | cases) - in_levels)}"


def test_every_source_file_is_used():
    """A file that is in no pattern of the builds, and that no other file names, runs at no level."""
    files = [path for path in (ROOT / "tests").rglob("*") if path.suffix in SOURCES and "target" not in path.parts]
    named = collections.Counter(word for path in (*files, *(ROOT / "tests").rglob("CMakeLists.txt"))
                                for word in set(re.findall(r"\w+", path.read_text("utf-8"))) - {path.stem})
    run = {path for suite in EVERYTHING for path in files_of(suite)}
    fuzzers = set(re.search(r"foreach\(name ([^)]*)", (ROOT / "tests/fuzz/CMakeLists.txt").read_text("utf-8"))[1].split())
    written = {path.stem.removeprefix("fuzz_") for path in (ROOT / "tests/fuzz").glob("fuzz_*.c")}
    assert written == fuzzers == set(seeds.SEEDS), "each fuzzer needs an entry in tests/fuzz/CMakeLists.txt and in tests/fuzz/seeds.py"
    unused = [name for path in files if not named[path.stem] and (name := str(path.relative_to(ROOT))) not in run
              and not any(fnmatch.fnmatch(name, pattern) for pattern in COLLECTED)]
    assert not unused, f"no suite or build uses {unused}"


def test_every_ctest_label_belongs_to_a_level():
    texts = "".join(path.read_text("utf-8") for path in (ROOT / "tests").rglob("CMakeLists.txt"))
    labels = {label for found in re.findall(r'LABELS "?([\w;]+)', texts) for label in found.split(";")}
    assert labels == {suite.command[suite.command.index("-L") + 1] for suite in table.SUITES if "ctest" in suite.command}


def test_the_first_level_needs_no_browser_server_or_root():
    for suite in suites.select([], 0).suites:
        needed = needs.of(suite, profiles.values("ci", 0))
        assert needed.packages <= {"build", "java", "curl", "shells"} and not needed.root and not needed.network, suite.name
        assert suite.build in (None, "release") and not any(fetch.SUPPLIES[supply].builds for supply in needed.supplies), suite.name


@pytest.mark.parametrize("profile", profiles.TIMEOUT_FACTOR)
def test_every_command_and_every_need_resolves(profile):
    for rotation in range(len(profiles.FAULT_CELLS)):
        values = {"root": "", "build": "", "logs": "", "results": "", "jobs": "2", **profiles.values(profile, rotation)}
        for suite in EVERYTHING:
            assert [part.format(**values) for part in suite.command]
            assert needs.of(suite, values).network == (suite.level == "tool" or "network" in suite.needs.split())


def test_every_recorded_time_belongs_to_a_step():
    steps = {suite.name for suite in EVERYTHING} | {f"build {name}" for name in table.BUILDS} | set(needs.STEPS)
    for profile, recorded in json.loads(times.KEPT.read_text("utf-8")).items():
        assert profile in profiles.TIMEOUT_FACTOR
        assert set(recorded) - steps == set()


@pytest.mark.parametrize("count", [1, 2, 5, 23])
def test_consecutive_seeds_sample_every_case(monkeypatch, count):
    monkeypatch.setenv("HF_STRIDE", "5")
    samples = []
    for seed in range(7, 12):
        monkeypatch.setenv("HF_SEED", str(seed))
        samples.append(sample(range(count)))
    assert all(0 < len(each) <= (count + 4) // 5 for each in samples)
    assert {case for each in samples for case in each} == set(range(count))
    monkeypatch.delenv("HF_STRIDE")
    assert sample(range(count)) == list(range(count))


def test_the_long_profile_does_more():
    assert [name for name, quantity in profiles.QUANTITIES.items() if quantity.long == quantity.ci] == []
    assert names(["long"]) == {suite.name for suite in table.SUITES}


def test_the_rotations_cover_every_suite_and_variant_of_ci():
    rotations = collections.defaultdict(list)
    for rotation in range(5, 5 + profiles.PERIOD * max(map(len, profiles.ALTERNATIVES))):
        for name in names(["quick", "integration"], rotation):
            rotations[name].append(rotation)
    assert set(rotations) == {suite.name for suite in table.SUITES if suite.level != "long"}
    values = functools.cache(profiles.values)
    for name, variants in profiles.ROTATIONS.items():
        assert values("long", 5)[name] == ",".join(variants.of)
        for suite in table.SUITES:
            if suite.name in rotations and "{" + name + "}" in " ".join(suite.command):
                assert {values("ci", rotation)[name] for rotation in rotations[suite.name]} == set(variants.of), suite.name
    assert {name for row in profiles.ALTERNATIVES for name in row} <= {suite.name for suite in table.SUITES if suite.level == "integration"}


def test_a_commit_requires_one_build_with_asan():
    for rotation in range(0, 4 * profiles.PERIOD, profiles.PERIOD):
        assert len({suite.build for suite in suites.select(["integration"], rotation).suites} & {"asan", "fuzz"}) == 1


def test_names_select_levels_groups_suites_and_tools():
    assert names([]) == names(["quick"]) and not names([]) & names(["integration"])
    assert names(["two teams", "tls"]) == {"two teams", "TLS"}
    assert names(["long", "door"]) - names(["door"]) == {"Curator's own tests"}
    assert [suite.level for suite in suites.select(["sim"], 0).suites] == ["tool"]
    assert "sim, many worlds" in names(["long", "sim"])
    assert suites.select(["contract", "--election", "zookeeper"], 0)[::2] == ([tools.TOOLS["election"]], ["--election", "zookeeper"], False)
    for wrong in (["unti"], ["unit", "--verbose"], ["unit", "bench"], ["fuzz", "--seconds"]):
        with pytest.raises(Failure):
            suites.select(wrong, 0)


@pytest.fixture
def clone(tmp_path, monkeypatch):
    """Runs git in a repository that the profiles take for the project's."""
    def git(*arguments):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments], cwd=tmp_path, check=True,
                              capture_output=True, text=True).stdout.strip()
    for name in ("source", "page"):
        (tmp_path / name).write_text("", "utf-8")
    git("init")
    git("add", ".")
    git("commit", "-m", "first")
    monkeypatch.setattr(profiles, "ROOT", tmp_path)
    for variable in ("HF_ROTATION", "HF_TURN"):
        monkeypatch.delenv(variable, raising=False)
    return git


def test_the_commit_selects_the_rotation(clone, monkeypatch):
    for message in ("second", "third"):
        clone("commit", "--allow-empty", "-m", message)
        assert profiles.rotation() == profiles.rotation() == int(clone("rev-parse", "HEAD")[:6], 16)
    for variable, value in (("HF_TURN", 7), ("HF_ROTATION", 0)):
        monkeypatch.setenv(variable, str(value))
        assert profiles.rotation() == value
    monkeypatch.setenv("HF_ROTATION", "seven")
    with pytest.raises(Failure):
        profiles.rotation()


def test_the_page_of_the_long_run_does_not_make_the_tree_dirty(clone, tmp_path):
    commit = clone("rev-parse", "HEAD")[:8]
    for name, expected in (("page", commit), ("source", commit + "-dirty")):
        (tmp_path / name).write_text("changed", "utf-8")
        assert revision.describe(tmp_path, [tmp_path / "page"]) == expected
