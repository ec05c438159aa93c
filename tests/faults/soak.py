"""Resets the connections of live leaders many times, then drops all packets for 4 to 18 s. No leader may change. Requires root.

The clients are Flink's own HA services (with Curator or with the plugin), many to a JVM: see Contenders.java. No job runs.
"""
from __future__ import annotations

import argparse
import dataclasses
import functools
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

from tests.faults import priority, workers
from tests.faults.cluster import POLL_S, RPC_PORT, STANDBY_SETTLE_S, VERSION
from tests.faults.network import FLINK_SUBNET, Network
from tests.faults.options import names_of
from tests.faults.services import COLUMNS, HOLDFAST_COLUMNS, START_TIMEOUT_S, Service
from tests.lib import flink, maven, probes
from tests.lib.failure import Failure, require, wait_until
from tests.lib.junit import Results
from tests.lib.logs import LogFile
from tests.lib.paths import FIXTURE
from tests.lib.process import Process
from tests.lib.rig import main_guard, write_json

SOURCE = Path(__file__).with_name("Contenders.java")
#: Longer than TCP's retransmission backoff after the longest loss, so that each loss meets healthy sessions.
AFTER_LOSS_S = 15
PROBES = {"allowed": True, "blocked": False}


@dataclasses.dataclass
class Result:
    column: str
    probes: str
    clusters: int
    #: One reset aborts all connections of one leader.
    resets: int = 0
    failovers_after_resets: int = 0
    #: Seconds of packet loss -> failovers.
    failovers_after_loss: dict[int, int] = dataclasses.field(default_factory=dict)
    #: The control: after kill -9 of the leaders, all standbys must take over.
    takeover_after_kill_s: float | None = None
    error: str = ""

    @property
    def passed(self) -> bool:
        return not self.error and not self.failovers_after_resets and not any(self.failovers_after_loss.values())


class Contenders:
    """One JVM on its own host, with one contender for each cluster."""

    def __init__(self, name: str, network: Network, service: Service, work: Path, clusters: int) -> None:
        self.host = network.flink_host()
        options = {**service.flink_options(), "jobmanager.rpc.address": self.host.address, "jobmanager.rpc.port": RPC_PORT, "io.tmp.dirs": work / "tmp",
                   "high-availability.storageDir": (work / "ha").as_uri(), "holdfast.standby.warm-up": "false"}
        class_path = ":".join(map(str, [probes.compiled(SOURCE), *service.class_path(), f"{maven.flink_lib(VERSION)}/*"]))
        self.process = Process(name, [flink.java(), "-Xmx256m", *flink.JAVA_OPTIONS, f"-Dlog4j.configurationFile={FIXTURE}/log4j.properties", "-cp", class_path,
                                      "Contenders", clusters, *(f"{key}={value}" for key, value in options.items())], work / f"{name}.log")
        self._log = LogFile(self.process.log)

    def start(self) -> None:
        with self.host.entered():
            self.process.start()
        priority.raise_process(self.process.pid)
        self._log.wait_for("contenders: started", START_TIMEOUT_S, "the contenders' start", process=self.process, poll=POLL_S)

    def events(self, kind: str) -> list[str]:
        """The cluster of each event of this kind."""
        self.process.require_alive()
        return [match[1] for _, match in self._log.find(rf"contenders: {kind} (\S+)")]


def _measure(result: Result, service: Service, leaders: Contenders, standbys: Contenders, resets: int, losses: list[int]) -> None:
    def failovers() -> int:
        """A failover shows as a grant to a standby or, if the same JVM wins again, only as a revocation."""
        return max(len(standbys.events("granted")), len(leaders.events("revoked")))

    while result.resets < resets and not failovers():
        require(leaders.host.reset_connections(service.endpoint) >= result.clusters, "some leaders had no connection to reset")
        result.resets += result.clusters
        wait_until(lambda: leaders.host.count_connections(service.endpoint) >= result.clusters, 60, "the leaders to reconnect", POLL_S)
        time.sleep(1)
    time.sleep(AFTER_LOSS_S if resets else 0)
    result.failovers_after_resets = failovers()
    for seconds in losses:
        if failovers():
            return
        service.host.drop(FLINK_SUBNET)
        time.sleep(seconds)
        service.host.heal()
        time.sleep(AFTER_LOSS_S)
        result.failovers_after_loss[seconds] = failovers()
    if failovers():
        return
    require(not leaders.events("error") + standbys.events("error"), "a contender reported an error")
    killed = time.time()
    leaders.process.kill()
    wait_until(lambda: len(set(standbys.events("granted"))) == result.clusters, 120, "the standbys to take over after kill -9", POLL_S)
    result.takeover_after_kill_s = round(time.time() - killed, 1)


def soak(result: Result, work: Path, resets: int, losses: list[int]) -> Iterator[Result | None]:
    (work / "tmp").mkdir(parents=True)
    network = Network()
    service = COLUMNS[result.column](network, work, VERSION)
    jvms: list[Contenders] = []
    try:
        service.start()
        if not PROBES[result.probes]:
            service.host.deny_egress(FLINK_SUBNET)
        jvms = leaders, standbys = [Contenders(name, network, service, work, result.clusters) for name in ("leaders", "standbys")]
        leaders.start()
        wait_until(lambda: len(leaders.events("granted")) >= result.clusters, START_TIMEOUT_S, "a leader in each cluster", POLL_S)
        standbys.start()
        for process in service.processes:
            priority.raise_process(process.pid)
        yield None
        time.sleep(STANDBY_SETTLE_S)
        _measure(result, service, leaders, standbys, resets, losses)
    except (Failure, OSError) as error:
        result.error = str(error)
    finally:
        for jvm in jvms:
            if jvm.process.alive():
                jvm.process.kill()
        service.stop()
        shutil.rmtree(work / "tmp", ignore_errors=True)
    yield result


def _durations(text: str) -> list[int]:
    return [int(part) for part in text.split(",") if part]


def main() -> int:
    parser = argparse.ArgumentParser(prog="./test faults-soak", description=__doc__)
    parser.add_argument("--columns", type=names_of([*HOLDFAST_COLUMNS, "zookeeper"]), default=HOLDFAST_COLUMNS, help=f"default: {','.join(HOLDFAST_COLUMNS)}")
    parser.add_argument("--probes", type=names_of(PROBES), default=list(PROBES), help="whether the daemon can connect to JobManagers; default: allowed,blocked")
    parser.add_argument("--clusters", type=int, default=20, help="leaders in one JVM; default: 20")
    parser.add_argument("--resets", type=int, default=1000, help="default: 1000")
    parser.add_argument("--losses", type=_durations, default=list(range(4, 19, 2)), metavar="SECONDS,...", help="may be empty; default: 4,6,...,18")
    parser.add_argument("--parallel", type=int, default=6)
    parser.add_argument("--json", metavar="FILE")
    parser.add_argument("--work", metavar="DIR", help="keep the logs in DIR")
    args = parser.parse_args()
    if min(args.clusters, args.parallel) < 1 or (args.resets < 1 and not args.losses):
        parser.error("--clusters and --parallel must be at least 1, and there must be a reset or a loss")
    probes.compiled(SOURCE)  # builds and downloads need the machine's network, which the workers do not have
    results, outcomes = [], Results("fault-soak")
    with workers.work_directory(args.work) as work:
        tasks: list[workers.Task[Result]] = [functools.partial(soak, Result(column, policy, args.clusters), work / f"{column}.{policy}", args.resets, args.losses)
                                             for column in args.columns for policy in args.probes]
        for result in workers.run(tasks, args.parallel):
            results.append(result)
            outcomes.add(f"{result.column}, probes {result.probes}", result.passed, result.error or "unexpected failovers")
            losses = ", ".join(f"{seconds} s: {count}" for seconds, count in result.failovers_after_loss.items()) or "not run"
            print(f"{'ok' if result.passed else 'FAILED:'} {result.column}, probes {result.probes}: {result.failovers_after_resets} failover(s) after "
                  f"{result.resets} resets of {result.clusters} leaders; failovers after packet loss: {losses}. {result.error}", flush=True)
            if args.json:
                write_json(args.json, {"flink": VERSION, "results": [dataclasses.asdict(each) for each in results]})
        require(outcomes.finish() == 0, "at least one run failed")
    return 0


if __name__ == "__main__":
    main_guard("faults-soak", main)
