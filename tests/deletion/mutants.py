"""Proves that the suite detects each planted defect: its case in mutants.txt passes without the defect, and fails with it."""
from __future__ import annotations

import argparse
import importlib
import re
import subprocess
import sys
import unittest
from pathlib import Path

from tests.deletion.sandbox import Sandbox
from tests.deletion.scenario import Scenario
from tests.lib import junit, seeds
from tests.lib.paths import BUILD

DIRECTORY = Path(__file__).parent
ROOT = DIRECTORY.parents[1]
_SOURCES = ("cli", "daemon", "gc", "maintenance", "rpc", "store")
#: Each of these files lists the defects that its simulator must detect.
_SIMULATORS = ("tests/gc/sim.c", "tests/gc/verdict_sim.c", "tests/sim/mutants.c")
_NARROW_SEARCH = "stored_reads_only_neighbours stored_skips_known_directories stored_skips_changelog"


def planted() -> set[str]:
    return {name for source in _SOURCES for path in (ROOT / source).rglob("*.[ch]") for name in re.findall(r"HF_MUTANT\((\w+)\)", path.read_text("utf-8"))}


def simulated() -> set[str]:
    return {name for path in _SIMULATORS for name in re.findall(r'^    (?:\{"|[A-Z_]+\()(\w+)"?,', (ROOT / path).read_text("utf-8"), re.MULTILINE)}


def recorded() -> dict[str, str]:
    """Mutant -> case."""
    rows = (line.partition("#")[0].split() for line in (DIRECTORY / "mutants.txt").read_text("utf-8").splitlines())
    return {mutant: case for mutant, case in filter(None, rows)}


def named_cases() -> dict[str, type[Scenario]]:
    modules = [importlib.import_module(f"tests.deletion.{path.stem}") for path in sorted(DIRECTORY.glob("test_*.py"))]
    classes = [each for module in modules for each in vars(module).values() if isinstance(each, type) and issubclass(each, Scenario)]
    return {name.removeprefix("test_"): each for each in classes for name in unittest.defaultTestLoader.getTestCaseNames(each)}


def run_case(sandbox: Sandbox, scenario: type[Scenario], case: str, mutant: str) -> unittest.TestResult:
    result, test = unittest.TestResult(), scenario(f"test_{case}")
    test.sandbox = sandbox
    sandbox.plant(mutant)
    test.run(result)
    return result


def unit_test_passes(case: str, mutant: str) -> bool:
    """For a state that no client can create. A name that matches no test passes, so it detects no mutant."""
    command = [str(BUILD / "tests" / "deletion" / "mutant_catalog_roots"), "--filter", case]
    return subprocess.run(command, env={"HF_MUTANT": mutant}, capture_output=True, timeout=120, check=False).returncode == 0


def problem_of(sandbox: Sandbox, cases: dict[str, type[Scenario]], mutant: str, case: str | None) -> str:
    """Empty if the case detects the mutant. Only a failed assertion counts, not a failure while the case is set up."""
    if case is None:
        return "mutants.txt names no case for it; --search looks for one"
    if "/" in case:
        if not unit_test_passes(case, ""):
            return f"{case} does not pass without the defect"
        return f"{case} passes with the defect" if unit_test_passes(case, mutant) else ""
    case, narrow, _ = case.partition(":narrow")
    mask = _NARROW_SEARCH if narrow else ""
    if case not in cases:
        return f"the case {case} does not exist"
    control = run_case(sandbox, cases[case], case, mask)
    if not control.wasSuccessful() or control.skipped:
        return f"{case} does not pass without the defect: {[*control.failures, *control.errors, *control.skipped][0][1]}"
    result = run_case(sandbox, cases[case], case, f"{mutant} {mask}")
    if result.errors:
        return f"{case} does not reach its assertion: {result.errors[0][1]}"
    return "" if result.failures else f"{case} passes with the defect"


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m tests.deletion.mutants", description=__doc__)
    parser.add_argument("mutants", nargs="*", metavar="MUTANT", help="default: all that no simulator detects, and all in mutants.txt")
    parser.add_argument("--search", action="store_true", help="try every named case instead of the recorded one, and print a line for mutants.txt")
    args = parser.parse_args()
    existing, records, cases = planted(), recorded(), named_cases()
    required = sorted(existing - simulated() | records.keys())
    # A mutant without a case, or a case without a mutant, fails in every sample.
    unmatched = [mutant for mutant in required if mutant not in existing or mutant not in records]
    results, sandbox = junit.Results("deletion-mutants"), Sandbox()
    try:
        for mutant in args.mutants or sorted({*seeds.sample(required), *unmatched}):
            case = records.get(mutant)
            if mutant not in existing:
                problem = "no source file contains this mutant"
            elif args.search:
                case = next((name for name, scenario in cases.items() if run_case(sandbox, scenario, name, mutant).failures), None)
                problem = problem_of(sandbox, cases, mutant, case) if case else "no case detects it"
            else:
                problem = problem_of(sandbox, cases, mutant, case)
            print(f"FAIL {mutant}: {problem}" if problem else f"{mutant} {case}", flush=True)
            results.add(mutant, not problem, problem)
    finally:
        sandbox.close()
    return int(results.finish())


if __name__ == "__main__":
    sys.exit(main())
