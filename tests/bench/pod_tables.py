"""The tables of docs/benchmarks.md for the results of pods.py."""
from __future__ import annotations

import statistics

from tests.bench.tables import Results, number, spread, table

SERVICES = {"plugin": "Holdfast plugin", "server": "Holdfast server mode", "kubernetes": "Kubernetes HA"}
OPERATIONS = {"rollout": "`helm upgrade` replaces all replicas", "dns-outage": "DNS is down for 2 minutes, and the leading replica is replaced twice"}
FAULTS = {"kill": "The only JobManager crashes", "drain": "Node drain", "lost-node": "Lost node"}


def _groups(part: Results, titles: dict[str, str]) -> list[tuple[str, str, list[Results]]]:
    """(fault, service, trials), in the order of the titles."""
    return [(fault, service.removesuffix("-1"), own) for fault in titles for service, trials in part["trials"].items()
            if (own := [trial for trial in trials if trial["fault"] == fault])]


def regions(results: Results) -> dict[str, str]:
    """A region named pods/FAULT/SERVICE is the median time until the job runs again."""
    operations = _groups(results["pod operations"], OPERATIONS)
    faults = _groups(results["pod crash"], FAULTS) + _groups(results["pod faults"], FAULTS)
    return {
        "pod-operations": table(("Operation", "HA service", "Trials", "Job restarts", "Longest delay, s"), (
            (OPERATIONS[fault], SERVICES[service], len(own), sum(each["restarts"] for each in own), float(max(each["delay_s"] for each in own)))
            for fault, service, own in operations)),
        "pod-faults": table(("Fault", "HA service", "Trials", "A JobManager leads, s", "Job runs again, s"), (
            (FAULTS[fault], SERVICES[service], len(own), *(spread([each[figure] for each in own]) for figure in ("leads_s", "resumes_s")))
            for fault, service, own in faults)),
        **{f"pods/{fault}/{service}": f"{number(statistics.median(each['resumes_s'] for each in own))} s" for fault, service, own in faults}}
