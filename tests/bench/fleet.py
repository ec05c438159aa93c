"""Measures holdfastd under a fleet of simulated Flink clusters, on a bucket with 30 ms latency, for both protocols.

A cluster has two JobManagers, two TaskManagers and one job with a checkpoint each minute. As many clusters run as the descriptor limit
allows, and the others are suspended. Exits with 1 if a target is missed. The times need an idle machine, and the CPU limit needs root.
"""
from __future__ import annotations

import argparse
import contextlib
import resource
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from tests.bench.fleet_site import DESCRIPTORS, DESCRIPTORS_WITH_REPLICAS, HOLDFASTD, NO_BACKGROUND_WORK, Clients, Replica, Site, cluster_name, job_id, observe
from tests.lib import older
from tests.lib.failure import require, wait_until
from tests.lib.rig import main_guard, write_json

LATENCY_MS = 30
#: The last commit without adaptive batching.
PEER = "1696187d"
SESSION_TIMEOUT_S = 30
#: A job is checked after about this share of verify.interval, whose default is 3 s for each job, but between 10 min and 1 h.
CHECK_SHARE = 0.9
#: The share of the descriptors that the clusters may use. The daemon keeps a reserve, and a JobManager sometimes has one more connection.
DESCRIPTOR_SHARE = 0.9
ALL_BACKGROUND_WORK = {"observe.known": "true", "gc.policy": "clean", "gc.interval": "1m", "verify.interval": "1m", "usage.directories": "s3://flink"}
SCANS = {"orphans.interval": "1m"}
FEWEST_REQUESTS = {"store.batch-interval": "500ms"}
NO_BATCHING = {"store.batch-interval": "0"}


class Report:
    def __init__(self) -> None:
        self.results: dict[str, Any] = {}
        self.targets: dict[str, bool] = {}

    def note(self, name: str, **figures: float) -> None:
        self.results[name] = {key: round(value, 3) for key, value in figures.items()}
        print(f"{name}: {self.results[name]}", flush=True)

    def target(self, text: str, is_met: bool) -> None:
        self.targets[text] = is_met
        print("met   " if is_met else "MISSED", text, flush=True)


def _fill(site: Site, running: int, stored: int) -> tuple[Replica, Clients]:
    site.store(running, stored - running)
    leader = site.start(NO_BACKGROUND_WORK)
    clients = site.run(running)
    site.bucket(f"/_latency?{LATENCY_MS}")
    return leader, clients


def _kill_leader(site: Site, clients_to_stop: Clients | None = None) -> tuple[Replica, Replica, float]:
    """Returns the old leader, the new leader and the seconds between them."""
    old = site.wait_leader()
    old.process.kill()
    if clients_to_stop:
        clients_to_stop.stop()
    new = site.wait_leader()
    return old, new, (new.serving_since() or 0) - (old.process.killed_at or 0)


def _longest_turn_ms(replica: Replica) -> float:
    return 1000 * replica.total("holdfast_loop_turn_cpu_max_seconds")


def _takeover(report: Report, name: str, site: Site, clients: Clients, timed: bool = True) -> None:
    """Kills the leader under the clients, and then its successor together with the clients. The second takeover loads the same state."""
    old, new, loaded = _kill_leader(site)
    wait_until(lambda: clients.total("disconnected_") > 0, 60, "the clients to notice the takeover")
    site.wait_connected_or_expired(clients)
    reconnected = time.time() - (old.process.killed_at or 0)
    site.start_replica(old)
    time.sleep(max(0.0, loaded + SESSION_TIMEOUT_S + 2 - reconnected))
    expired = clients.total("expired_")
    report.target(f"{name}: no session expires", expired == 0)
    if timed:
        turn_ms, peak_mib, cpu = _longest_turn_ms(new), new.memory_mib("VmHWM"), new.cpu_seconds()
        _, last, alone = _kill_leader(site, clients)
        report.note(name, clusters=clients.count, takeover_s=loaded, without_clients_s=alone, expired=expired,
                    longest_turn_ms=turn_ms, cpu_s=cpu, peak_mib=peak_mib, without_clients_mib=last.memory_mib("VmHWM"),
                    **({} if expired else {"all_connected_s": reconnected}))
        report.target(f"{name}: the takeover takes at most twice as long as without clients", loaded <= 2 * alone)


def _running(protocol: str, args: argparse.Namespace, replicas: int = 1) -> int:
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    each = (DESCRIPTORS_WITH_REPLICAS if replicas > 1 else DESCRIPTORS)[protocol]
    return min(int(args.clusters), int(args.running or args.clusters), int(descriptors * DESCRIPTOR_SHARE / each) // 100 * 100)


def takeover(report: Report, protocol: str, args: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    site = Site(cleanup, protocol, replicas=3, tokens=args.clusters)
    _takeover(report, f"{protocol}, takeover", site, _fill(site, _running(protocol, args, replicas=3), args.clusters)[1], timed=not args.counts_only)


def quarter_core(report: Report, protocol: str, args: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    count = min(1000, args.clusters)
    site = Site(cleanup, protocol, replicas=3, tokens=count, cores=0.25)
    site.start()
    with site.whole_cores():
        clients = site.run(count)
    site.bucket(f"/_latency?{LATENCY_MS}")
    _takeover(report, f"{protocol}, takeover on a quarter of a core", site, clients)


@contextlib.contextmanager
def _monitoring(leader: Replica) -> Iterator[None]:
    """The requests of Prometheus and of an open status page."""
    stopped = threading.Event()

    def poll() -> None:
        while not stopped.is_set():
            for path in ("/metrics", "/v1/status", "/v1/jobs/summary", "/v1/clusters?limit=8&paged=true", "/v1/jobs?limit=50", "/v1/alerts", "/v1/orphans", "/v1/gc"):
                leader.get(path)
            stopped.wait(5)

    thread = threading.Thread(target=poll)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def background(report: Report, protocol: str, args: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    """The intervals are shorter than the defaults, so that every kind of work runs during the measurement."""
    site = Site(cleanup, protocol, tokens=args.clusters)
    leader, clients = _fill(site, _running(protocol, args), args.clusters)
    quiet, quiet_mib = observe(leader, clients, args.seconds), leader.memory_mib()
    leader = site.start(ALL_BACKGROUND_WORK | (SCANS if protocol == "zookeeper" else {}))
    site.wait_connected(clients)
    wait_until(lambda: leader.total("holdfast_verify_checks_total"), 120, "the background work to start", 2)
    site.bucket("/_buckets")
    with _monitoring(leader):
        busy = observe(leader, clients, args.seconds)
    wait_until(lambda: "usage.measured" in leader.log.read_text("utf-8", "replace"), 120, "the first survey of the storage", 1)
    turn_ms, name = _longest_turn_ms(leader), f"{protocol}, background work"
    report.note(name, clusters=clients.count, p99_ms=busy["commit_p99_ms"], disabled_p99_ms=quiet["commit_p99_ms"], p50_ms=busy["commit_p50_ms"],
                disabled_p50_ms=quiet["commit_p50_ms"], commits=busy["commits"], longest_turn_ms=turn_ms, cores=busy["cores"], disabled_cores=quiet["cores"],
                mib=leader.memory_mib(), disabled_mib=quiet_mib, rest_requests=busy["rest_requests"], file_requests=site.bucket("/_buckets").get("flink", 0))
    report.target(f"{name}: every commit succeeds, and no session expires", busy["commits"] > 0 and not busy["failed_commits"] and not clients.total("expired_"))
    report.target(f"{name}: the p99 commit latency is at most 1.5 times that without it", busy["commit_p99_ms"] <= 1.5 * quiet["commit_p99_ms"])
    report.target(f"{name}: no turn of the event loop takes more than 50 ms", turn_ms <= 50)


def _request_costs(protocol: str, args: argparse.Namespace, divisor: int) -> dict[str, float]:
    """The CPU time of the event loop for each request, in microseconds. The lowest decile leaves out the work for the clients in between."""
    cluster, costs = f"/v1/clusters/{cluster_name(protocol, 0)}", {}
    paths = {"cluster": cluster, "jobs of a cluster": f"{cluster}/jobs", "job": f"{cluster}/jobs/{job_id(0)}", "leader": f"{cluster}/leader",
             "events": f"{cluster}/events", "unknown cluster": "/v1/clusters/team0/unknown", "page of clusters": "/v1/clusters?limit=8&paged=true", "page of jobs": "/v1/jobs?limit=8"}
    with contextlib.ExitStack() as cleanup:
        site = Site(cleanup, protocol, tokens=args.clusters // divisor)
        leader, _ = _fill(site, _running(protocol, args) // divisor, args.clusters // divisor)
        site.bucket("/_latency?0")
        connection = cleanup.enter_context(contextlib.closing(leader.connect()))
        for name, path in paths.items():
            times = []
            for _ in range(200):
                leader.get(path, connection)
                times.append(leader.loop_seconds())
            costs[name] = 1e6 * statistics.quantiles((after - before for before, after in zip(times, times[1:])), n=10)[0]
    return costs


def requests(report: Report, protocol: str, args: argparse.Namespace, _cleanup: contextlib.ExitStack) -> None:
    small, large = _request_costs(protocol, args, 100), _request_costs(protocol, args, 1)
    report.note(f"{protocol}, microseconds for a request in a hundredth of the fleet", **small)
    report.note(f"{protocol}, microseconds for a request in the fleet", **large)
    report.target(f"{protocol}: a request about one item costs at most twice as much in a fleet 100 times larger", all(large[name] <= 2 * small[name] for name in small))


def memory(report: Report, protocol: str, args: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    """Stores clusters with ten jobs each until the daemon rejects them, and then restarts it. At most 200 clusters are connected at a time."""
    limit_mib, step = 128, 500
    settings = {**NO_BATCHING, "limit.state": f"{limit_mib}MiB", "store.snapshot-bytes": "16MiB"}
    site = Site(cleanup, protocol)
    leader, stored, rejected = site.start(NO_BACKGROUND_WORK | settings), 0, 0
    while not rejected:
        clients = site.clients("store", step, first=stored, jobs=10, bucket=0)
        rejected, stored = clients.wait_started(), stored + step
        clients.stop()
    filled, snapshots = leader.memory_mib("VmHWM"), leader.total("holdfast_snapshots_total")
    restarted = site.start(NO_BACKGROUND_WORK | settings).memory_mib("VmHWM")
    report.note(f"{protocol}, memory", limit_mib=limit_mib, jobs=10 * (stored - rejected), snapshots=snapshots, peak_mib=filled, restart_peak_mib=restarted)
    report.target(f"{protocol}: peak memory stays within 1.5 times limit.state", snapshots > 0 and max(filled, restarted) <= 1.5 * limit_mib)


def connection_limit(report: Report, protocol: str, _args: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    """TaskManagers of other clusters take all connections, and compete for them again after a restart of the daemon."""
    count, descriptors = 20, 1024
    site = Site(cleanup, protocol, tokens=2 * count, descriptors=descriptors)
    leader, clients = site.start(), site.run(count, interval="1s")
    crowd = site.clients("watch", count, first=count, taskmanagers=descriptors * 2 // 3 // count)
    for moment in ("at the connection limit", "at the connection limit after a restart"):
        wait_until(lambda: crowd.total("connected_") > descriptors / 4 and leader.total("connections_refused_total"), 120,
                   lambda: f"the daemon to refuse connections: {dict(crowd.statistics())}", 0.5)
        clients.statistics(reset=True)
        wait_until(lambda: clients.statistics()["commits"] >= 2 * count and clients.total("connected_leader") == count, 60,
                   lambda: f"all leaders to commit: {dict(clients.statistics())}", 0.5)
        report.target(f"{protocol}, {moment}: /healthz and /metrics respond", all(leader.get(path)[0] == 200 for path in ("/healthz", "/metrics") * 5))
        report.target(f"{protocol}, {moment}: the leaders keep their sessions and commit", not clients.total("expired_leader") and not clients.total("failed_commits"))
        if "restart" not in moment:
            leader = site.start()
            wait_until(lambda: crowd.total("disconnected_") > 0, 60, "the clients to notice the restart")


def bill(report: Report, protocol: str, args: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    """Counts the requests to the metadata store. The four daemons run at the same time.

    A round of restorability checks is less frequent than the measurement is long. One daemon therefore checks every minute, and the
    others never. Its additional requests for each check are added to the other counts, at the default rate of checks.
    """
    count, started = min(1000, args.clusters), {}
    for name, program, settings in (("peer", older.holdfastd(PEER, optimized=True)[0], dict[str, str]()), ("default", HOLDFASTD, dict[str, str]()),
                                    ("setting", HOLDFASTD, FEWEST_REQUESTS), ("checking", HOLDFASTD, {"verify.interval": "1m"})):
        site = Site(cleanup, protocol, program=program)
        started[name] = (site, site.start({"verify.interval": "0"} | settings), site.run(count))
        site.bucket(f"/_latency?{LATENCY_MS}")
    checker = started["checking"][1]
    time.sleep(15)
    wait_until(lambda: checker.total("holdfast_verify_checks_total") >= count, 300, "the first round of checks, which also reads the JARs", 2)
    for site, _, clients in started.values():
        site.bucket("/_buckets")
        clients.statistics(reset=True)
    checks = checker.total("holdfast_verify_checks_total")
    time.sleep(args.seconds)
    counts = {name: site.bucket("/_buckets") for name, (site, _, _) in started.items()}
    checks = checker.total("holdfast_verify_checks_total") - checks
    require(checks > 0, "no job was checked during the measurement; raise --seconds")
    each = {bucket: max(0, counts["checking"].get(bucket, 0) - counts["default"].get(bucket, 0)) / checks for bucket in ("state", "flink")}
    rate = count / (CHECK_SHARE * min(max(3 * count, 600), 3600))
    report.note(f"{protocol}, restorability checks", checks=checks, to_store=each["state"], to_flink_storage=each["flink"], flink_storage_per_second=rate * each["flink"])
    per_second = {name: counts[name]["state"] / args.seconds + (rate * each["state"] if name != "peer" else 0) for name in ("peer", "default", "setting")}
    for name, requests_per_second in per_second.items():
        seen = started[name][2].statistics()
        report.note(f"{protocol}, requests to the metadata store, {name}", per_second=requests_per_second, commits=seen["commits"])
    report.target(f"{protocol}: at most half of the peer's requests by default", per_second["default"] <= per_second["peer"] / 2)
    report.target(f"{protocol}: at most a fifth of the peer's requests with store.batch-interval: 500ms", per_second["setting"] <= per_second["peer"] / 5)


def latency(report: Report, protocol: str, _args: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    """A commit is as fast as the peer's if its median is within 10 % and 0.2 ms. Both daemons run at the same time."""
    for name, count, interval in (("a lone commit", 1, "400ms"), ("a commit to a directory", 50, "1s")):
        with contextlib.ExitStack() as case:
            fleets = []
            for program in (older.holdfastd(PEER, optimized=True)[0], HOLDFASTD):
                site = Site(case, protocol, program=program)
                site.start(NO_BACKGROUND_WORK | ({"store": f"file://{site.work}/store"} if count > 1 else {}))
                fleets.append(site.run(count, interval=interval, bucket=0))
                site.bucket(f"/_latency?{LATENCY_MS}")
            for each in fleets:
                each.statistics(reset=True)
            time.sleep(12)
            peer, own = (each.statistics()["commit_p50_ms"] for each in fleets)
        report.note(f"{protocol}, {name}", p50_ms=own, peer_p50_ms=peer)
        report.target(f"{protocol}: {name} is no slower than the peer's", 0 < own <= 1.1 * peer + 0.2)


Scenario = Callable[[Report, str, argparse.Namespace, contextlib.ExitStack], None]
SCENARIOS: dict[str, Scenario] = {each.__name__.replace("_", "-"): each
                                  for each in (takeover, quarter_core, background, requests, memory, connection_limit, bill, latency)}


def main() -> int:
    parser = argparse.ArgumentParser(prog="./test bench-fleet", description=__doc__)
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO", help=f"{', '.join(SCENARIOS)}; default: all")
    parser.add_argument("--protocol", choices=list(DESCRIPTORS), help="default: both")
    parser.add_argument("--clusters", type=int, default=10_000)
    parser.add_argument("--running", type=int, help="the number of clusters that run; default: as many as the descriptor limit allows")
    parser.add_argument("--seconds", type=int, default=60, help="the length of a measurement")
    parser.add_argument("--counts-only", action="store_true", help="check no times in the scenario takeover")
    parser.add_argument("--ignore-targets", action="store_true", help="report a missed target, but exit with 0")
    parser.add_argument("--json", metavar="FILE")
    args = parser.parse_args()
    if unknown := set(args.scenarios) - set(SCENARIOS):
        parser.error(f"there is no scenario {min(unknown)}. Choose from: {', '.join(SCENARIOS)}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    report = Report()
    for name in args.scenarios or SCENARIOS:
        for protocol in [args.protocol] if args.protocol else DESCRIPTORS:
            with contextlib.ExitStack() as cleanup:
                SCENARIOS[name](report, protocol, args, cleanup)
    if args.json:
        write_json(args.json, {"clusters": args.clusters, "latency_ms": LATENCY_MS, "results": report.results, "targets": report.targets})
    met = sum(report.targets.values())
    print(f"{met} passed, {len(report.targets) - met} failed")
    return 0 if met == len(report.targets) or args.ignore_targets else 1


if __name__ == "__main__":
    main_guard("bench-fleet", main)
