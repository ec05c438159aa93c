"""Fills the marked regions of docs/benchmarks.md and README.md, and draws the plot, from docs/benchmarks.json."""
from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path

from tests.bench import fleet_tables, pod_tables
from tests.bench.plot import Bar, bar_charts
from tests.bench.tables import Results, number, spread, table
from tests.lib.paths import ROOT

RESULTS = ROOT / "docs" / "benchmarks.json"
PLOT = ROOT / "docs" / "benchmarks.svg"
PAGES = (ROOT / "docs" / "benchmarks.md", ROOT / "README.md")
REGION = re.compile(r"(<!-- benchmark: ([a-z./-]+) -->).*?(<!-- end -->)", re.S)

SERVICES = {"plugin": "Holdfast plugin", "server": "Holdfast server mode", "proxy": "Holdfast proxy mode",
            "kubernetes": "Kubernetes HA", "kubernetes-short": "Kubernetes HA, 6 s lease", "zookeeper": "ZooKeeper HA", "zookeeper-short": "ZooKeeper HA, 6 s session"}
PEERS = ("kubernetes", "kubernetes-short", "zookeeper", "zookeeper-short")
FAULTS = {"kill": "JobManager crash", "lost-node": "Lost node"}
#: Key in the results of bench.py -> key of SERVICES.
COMMITTERS = {"holdfast": "plugin", "door": "server", "zookeeper": "zookeeper"}
STORES = {"file": "Directory", "s3": "S3", "hdfs": "HDFS"}


def failovers(results: Results) -> list[Results]:
    return [cell for part in ("crash", "crash of peers", "lost node") for cell in results[part]["results"]]


def machine(results: Results) -> str:
    return "{date}, at commit {commit}, on {cores} cores ({cpu}) with {system} and {file_system}".format(**results["machine"])


def failover_table(results: Results) -> str:
    return table(("Fault", "HA service", "Trials", "Standby leads, s", "Job runs again, s"), (
        (FAULTS[cell["row"]], SERVICES[cell["column"]], len(cell["job_runs_s"]), spread(cell["standby_leads_s"]), spread(cell["job_runs_s"]))
        for cell in failovers(results)))


def commit_table(results: Results) -> str:
    return table(("Jobs", "Pace", "HA service", "Commits/s", "p50, ms", "p99, ms", "Server CPU, µs", "Client CPU, µs"), (
        (point["jobs"], f"every {point['pace_ms']} ms" if point["pace_ms"] else "closed loop", SERVICES[service],
         *(float(point[key][figure]) for figure in ("per_second", "p50_ms", "p99_ms", "server_cpu_us", "client_cpu_us")))
        for point in results["commits"]["commits"] for key, service in COMMITTERS.items()))


def session_table(results: Results) -> str:
    idle = results["commits"]["idle"]
    return table(("Idle sessions", "Memory, MiB", "Bytes per session", "CPU, % of a core"),
                 [(idle["streams"], idle["rss_mib"], idle["bytes_per_session"], idle["idle_core_percent"])])


def replica_table(results: Results) -> str:
    runs = {backend: results[f"replicas on {backend}"] for backend in ("ZooKeeper", "Kubernetes")}
    return table(("Election backend", "Trials", "Takeover, ms", "Gap, ms"), (
        (backend, run["kills"], *("{median:,} ({min:,} to {max:,})".format(**run[figure]) for figure in ("takeover_ms", "gap_ms")))
        for backend, run in runs.items()))


def store_table(results: Results) -> str:
    return table(("Store", "Jobs", "Commits/s", "p50, ms", "p99, ms", "Objects per commit", "HTTP requests per commit", "Write latency, ms"), (
        (title, jobs, *(float(point[figure]) for figure in ("per_second", "p50_ms", "p99_ms", "creates_per_commit", "http_requests_per_commit", "create_mean_ms")))
        for store, title in STORES.items() for jobs, point in results["stores"][store]["commits"].items()))


def restart_table(results: Results) -> str:
    runs = {title: results["stores"][store]["recovery"] for store, title in STORES.items()}
    return table(("Store", "Jobs", "Log records", "From the log alone, s", "From a snapshot, s"), (
        (title, run["jobs"], run["records"], run["from_log_ms"] / 1000, run["from_snapshot_ms"] / 1000) for title, run in runs.items()))


def gc_table(results: Results) -> str:
    def cost(side: Results) -> str:
        return f"{number(side['seconds'])} s, {number(side['MiB'])} MiB"

    gc = results["gc"]
    rows = [(f"Read a `_metadata` file of {each['bytes'] / 1e6:,.0f} MB", cost(each["holdfast"]), f"Flink's reader: {cost(each['flink'])}" if "flink" in each else "not measured")
            for each in gc["parse"]]
    rows += [(f"`gc plan` for {each['files']:,} files {'on a disk' if each['store'] == 'disk' else 'on S3'}", cost({"seconds": each["plan_seconds"], "MiB": each["plan_MiB"]}),
              f"Only listing them: {number(each['bare_listing_seconds'])} s") for each in gc["sweep"]]
    ours, flink = gc["discard"]["holdfast"], gc["discard"]["flink"]
    rows.append((f"Discard a checkpoint of {gc['discard']['files']:,} files on S3", f"{ours['requests']:,} requests, {number(ours['seconds_from_commit'])} s",
                 f"Flink: {flink['requests']:,} requests, {number(flink['seconds'])} s"))
    return table(("Operation", "Holdfast", "Comparison"), rows)


def orphan_table(results: Results) -> str:
    scans = {title: results["orphans"][f"{source}_first"] for source, title in (("kubernetes", "ConfigMaps"), ("zookeeper", "znodes"))}
    return table(("Scanned", "Requests", "Time, s", "Memory, MiB"), (
        (f"{scan['objects']:,} {title} of {scan['clusters']:,} clusters", scan["requests"], float(scan["seconds"]), scan["mib"]) for title, scan in scans.items()))


def plot(results: Results) -> str:
    charts: dict[str, Sequence[Bar]] = {
        f"{title}: time until the job runs again (lower is better)": [
            Bar(SERVICES[cell["column"]], cell["median_job_runs_s"], f"{number(cell['median_job_runs_s'])} s", cell["column"] not in PEERS)
            for cell in failovers(results) if cell["row"] == fault] for fault, title in FAULTS.items()}
    point = max((each for each in results["commits"]["commits"] if not each["pace_ms"]), key=lambda each: int(each["jobs"]))
    charts[f"Checkpoint commits per second, {point['jobs']} jobs (higher is better)"] = [
        Bar(SERVICES[service], point[key]["per_second"], number(point[key]["per_second"]), service not in PEERS) for key, service in COMMITTERS.items()]
    return bar_charts(charts)


def rendered() -> dict[Path, str]:
    """Each generated file with its text. A region named FAULT/SERVICE is the median time until the job runs again."""
    results = json.loads(RESULTS.read_text("utf-8"))
    regions = {"machine": machine(results), "failover": failover_table(results), "commits": commit_table(results), "sessions": session_table(results),
               "replicas": replica_table(results), "stores": store_table(results), "restart": restart_table(results), "gc": gc_table(results),
               "orphans": orphan_table(results), **pod_tables.regions(results), **fleet_tables.regions(results),
               **{f"{cell['row']}/{cell['column']}": f"{number(cell['median_job_runs_s'])} s" for cell in failovers(results)}}
    return {PLOT: plot(results), **{path: REGION.sub(lambda found: found[1] + regions[found[2]] + found[3], path.read_text("utf-8")) for path in PAGES}}
