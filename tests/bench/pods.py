"""Measures rollouts and faults in real pods, on Holdfast and on Flink's Kubernetes HA in the same cluster."""
from __future__ import annotations

import argparse
import re
import statistics
import time
from typing import Any, cast, get_args

from tests.lib.failure import Failure, require
from tests.lib.pods import cluster
from tests.lib.rig import main_guard, reported
from tests.pods import faults, site

#: CASE is SERVICE:FAULT[*COUNT],... A service with the suffix -1 has one JobManager.
DEFAULT = ("plugin:rollout*30,dns-outage,drain*3,lost-node*3,kill-both,oom-kill,forced-deletion,address-reuse", "server:rollout*10,kill-both",
           "kubernetes:drain*3,lost-node*3,kill-both", *("plugin-1:kill", "kubernetes-1:kill") * 3)


def parse(case: str) -> tuple[str, list[str]]:
    service, _, words = case.partition(":")
    names = [name for word in words.split(",") for name, _, count in [word.partition("*")] for _ in range(int(count or 1))]
    require(service.removesuffix("-1") in get_args(site.Service), f"unknown service '{service}'; use one of {', '.join(get_args(site.Service))}")
    require(set(names) <= faults.FAULTS.keys(), f"unknown fault in '{case}'; use {', '.join(faults.FAULTS)}")
    return service, names


def election_s(app: site.Application, began: float) -> float | None:
    """For a restarted JobManager: from its REST endpoint's start until it leads."""
    started, grants = app.find("Rest endpoint listening", began), app.grants(began)
    return round(grants[0].time - started[0].time, 2) if app.jobmanagers == 1 and started and grants else None


def trial(app: site.Application, name: str, verbose: bool) -> dict[str, Any]:
    result = faults.apply(app, name)
    row = {"fault": name, **result._asdict(), "election_s": election_s(app, result.began), "overlap": None}
    try:
        app.check_one_leader(result.began)
    except Failure as failure:
        row["overlap"] = str(failure)
    if verbose:
        print(app.site.timeline(result.began))
    del row["began"]
    print(time.strftime("%T"), app.name, " ".join(f"{key}={value}" for key, value in row.items() if value is not None), flush=True)
    return row


def summary(service: str, rows: list[dict[str, Any]]) -> None:
    for name in dict.fromkeys(row["fault"] for row in rows):
        own = [row for row in rows if row["fault"] == name]
        medians = [f"{key} {statistics.median(values):.1f}" for key in ("leads_s", "resumes_s", "election_s")
                   if (values := [row[key] for row in own if row[key] is not None])]
        print(f"{service:13} {name:16} {len(own):3} trials, {sum(row['restarts'] for row in own)} restarts, "
              f"longest delay {max(row['delay_s'] for row in own):.1f} s; medians: {', '.join(medians) or '-'}")


def main() -> int:
    parser = argparse.ArgumentParser(prog="bench-pods", description=__doc__)
    parser.add_argument("--json", metavar="FILE", help="write every trial to FILE")
    parser.add_argument("--verbose", action="store_true", help="print the timeline of each trial")
    parser.add_argument("cases", metavar="CASE", nargs="*", default=DEFAULT, help=f"SERVICE:FAULT[*COUNT],...; default: {' '.join(DEFAULT)}")
    options = parser.parse_args()
    cases = [parse(case) for case in options.cases]
    cluster.fetch()
    report: dict[str, Any] = {"trials": {}}
    with reported(options.json, report), site.running() as holdfast:
        for number, (service, names) in enumerate(cases):
            name, jobmanagers = f"{re.sub('-1$', '-single', service)}{number}", 1 if service.endswith("-1") else 2
            with site.Application(holdfast, name, cast(site.Service, service.removesuffix("-1")), jobmanagers) as app:
                rows = report["trials"].setdefault(service, [])
                rows.extend(trial(app, fault, options.verbose) for fault in names)
    for service, rows in report["trials"].items():
        summary(service, rows)
    return 0


if __name__ == "__main__":
    main_guard("bench-pods", main)
