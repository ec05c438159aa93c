"""Holdfast's verdict on whether a job can be restored matches what real Flink does.

Real Flink writes the state of six jobs. Each case resets the files and the HA metadata, plants one fault, and asks Holdfast's commands. Then
Flink restores the checkpoints by path and recovers the job from its HA metadata. A restore has succeeded when the job has read and checked
all its keyed state. The same JVM also restores copies of checkpoints, and runs the jobs for the test of the daemon's alert.
"""
from __future__ import annotations

import argparse
import collections
import contextlib
import random
import re
import shutil
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TypeVar

from tests.e2e import restorability_alert, restorability_claim, restorability_commands, restorability_copy, restorability_faults
from tests.e2e.restorability_commands import FlinkResults
from tests.e2e.restorability_faults import Case
from tests.e2e.restorability_flink import Oracle
from tests.e2e.restorability_site import CLUSTERS, Site
from tests.lib import junit, maven
from tests.lib.failure import Failure, require
from tests.lib.rig import main_guard, write_json
from tests.lib.s3 import S3

Item = TypeVar("Item", Case, tuple[str, Callable[[], None]])


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="restorability", description=__doc__.splitlines()[0])
    parser.add_argument("--flink", action="append", metavar="VERSION", help="default: 1.20 and 2.3")
    parser.add_argument("--share", type=float, default=1, help="the share of the faults and copies to run; default 1")
    parser.add_argument("--seed", type=int, default=0, help="selects that share")
    parser.add_argument("--only", metavar="REGEX", default="", help="run only the checks whose names match")
    parser.add_argument("--json", metavar="FILE", help="write the counts to FILE")
    return parser.parse_args()


def ask_flink(site: Site, oracle: Oracle, case: Case) -> FlinkResults:
    """The recovery comes last, because Flink deletes the HA metadata of a job that fails."""
    restores = {}
    for path in case.paths(site):
        restores[path] = oracle.restore(path, case.cluster.job_options)
        if restores[path].owner == case.cluster.owner:
            break
    return FlinkResults(restores, None if case.path else oracle.recover(case.cluster.job, site.options(case.cluster)))


class Run:
    """All checks on one Flink version."""

    def __init__(self, site: Site, oracle: Oracle, args: argparse.Namespace, results: junit.Results) -> None:
        self.site, self.oracle, self.args, self.results = site, oracle, args, results
        self.counts: collections.Counter[str] = collections.Counter()

    def _compare(self, case: Case) -> tuple[FlinkResults, list[restorability_commands.Comparison]]:
        self.site.reset(case.cluster)
        case.plant()
        answers = restorability_commands.ask(self.site, case)
        flink = ask_flink(self.site, self.oracle, case)
        return flink, restorability_commands.compare(case, answers, flink)

    def _fault(self, case: Case, is_control: bool = False) -> None:
        flink, comparisons = self._compare(case)
        is_harmless = all(outcome.owner == case.cluster.owner for outcome in flink.outcomes())
        require(is_harmless or not is_control, f"Flink does not restore the undamaged job: {flink}")
        if not is_control:
            self.counts.update({"faults": 1, "harmless faults": is_harmless, "verdicts": len(comparisons)})
        mismatches = []
        for comparison in (each for each in comparisons if not each.matches):
            if comparison.command in case.limits:
                self.counts["limits that differ from Flink"] += 1
                print(f"  documented limit: {case.name}: {comparison}", flush=True)
            else:
                mismatches.append(str(comparison))
        require(not mismatches, "; ".join(mismatches))

    def _check(self, name: str, check: Callable[[], None]) -> None:
        if not re.search(self.args.only, name):
            return
        name = f"Flink {self.oracle.version}, {name}"
        try:
            check()
            self.results.add(name, True)
        except Failure as failure:
            print(f"FAILED {name}: {failure}", flush=True)
            self.results.add(name, False, str(failure))

    def _sample(self, items: list[Item]) -> list[Item]:
        """Selects by name, because RocksDB's files, and so the list of faults, differ slightly between runs."""
        shuffled = sorted(items, key=lambda item: random.Random(f"{self.args.seed} {item[0]}").random())
        return sorted(shuffled[:max(1, round(self.args.share * len(items)))], key=items.index)

    def all(self, s3: S3) -> None:
        site = self.site
        site.write(self.oracle)
        site.reset(CLUSTERS[0])
        controls, faults = restorability_faults.controls(site), restorability_faults.faults(site)
        copies = list(restorability_copy.checks(site, self.oracle, s3))
        for case in self._sample(controls):
            self._check(case.name, partial(self._fault, case, is_control=True))
        for case in self._sample(faults):
            self._check(case.name, partial(self._fault, case))
        for name, check in self._sample(copies):
            self._check(name, check)
        claims: list[tuple[str, Callable[[], None]]] = [
            (f"claimed native savepoint {name} objects", partial(restorability_claim.check, site.work / f"claim-{name}", self.oracle, name == "with"))
            for name in ("with", "without")]
        for name, check in self._sample(claims):
            self._check(name, check)
        self._check("alert and advice after a state file is deleted", partial(restorability_alert.check, site.work / "alert", self.oracle))
        self._check("the command in the alert heals a mirrored job", partial(restorability_alert.check_mirrored, site.work / "healed", self.oracle))


def main() -> int:
    args = arguments()
    results, counts = junit.Results("restorability"), {}
    work = Path(tempfile.mkdtemp(prefix="holdfast-restorability-"))
    print(f"working directory, kept after a failure: {work}", flush=True)
    for version in maven.flink_versions(args.flink, ("1.20", "2.3")):
        with contextlib.ExitStack() as stack:
            oracle = stack.enter_context(contextlib.closing(Oracle(work / version / "flink", version)))
            site, s3 = Site(work / version), S3(work / version)
            stack.callback(site.stop)
            stack.callback(s3.stop)
            site.start()
            s3.start()
            run = Run(site, oracle, args, results)
            run.all(s3)
        counts[version] = run.counts
        print(f"Flink {version}: {dict(run.counts)}", flush=True)
    if args.json:
        write_json(args.json, counts)
    code = results.finish()
    if code == 0:
        shutil.rmtree(work)
    return code


if __name__ == "__main__":
    main_guard("restorability", main)
