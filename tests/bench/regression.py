"""Compares this build with an earlier commit in one run: the time from a crash to a running job, and commits per second.

The two builds take turns, so that a change in the machine's load affects both. Flink's ZooKeeper HA on three servers is the peer for
the commits. The exit code is 1 if a target is missed. Run nothing else on the machine.
"""
from __future__ import annotations

import argparse
import shutil
import statistics
import tempfile
from pathlib import Path
from typing import Any

from tests.bench import bench, disk, failover
from tests.lib import maven, older, zookeeper
from tests.lib.failure import require
from tests.lib.holdfastd import Holdfastd
from tests.lib.paths import BUILD
from tests.lib.rig import main_guard, reported

FAILOVER_RATIO_MAX = 1.2
COMMIT_RATIO_MIN = 5
JOBS = (1, 16, 64)
WARM_UP_S = 5


class Build:
    """The daemon and the plugin of one side."""

    def __init__(self, name: str, directory: Path, plugin: Path) -> None:
        class Service(Holdfastd):
            def __init__(self, work: Path, **options: Any) -> None:
                super().__init__(work, build=directory, **options)

            def class_path(self) -> list[Path]:
                return [shutil.copy(plugin, self.work / "holdfast-flink.jar")]

        self.name, self.plugin, self.service = name, plugin, Service


def failovers(builds: list[Build], rounds: int, kills: int) -> dict[str, list[int]]:
    """Milliseconds from each kill until all tasks run."""
    times: dict[str, list[int]] = {build.name: [] for build in builds}
    options = argparse.Namespace(work=None, option=[], idle=5)
    for number in range(rounds):
        for build in builds[::-1] if number % 2 else builds:
            times[build.name] += [row["running_ms"] for row in failover.kills(options, maven.FLINK_LINES["1.20"], build.service, kills)]
    for name, values in times.items():
        print(f"crash to running job, {name}: {statistics.median(values):.0f} ms ({min(values)} to {max(values)}, {len(values)} kills)", flush=True)
    return times


def commits(builds: list[Build], work: Path, seconds: int) -> dict[int, dict[str, float]]:
    """Commits per second in a closed loop, for each number of jobs."""
    rates: dict[int, dict[str, float]] = {jobs: {} for jobs in JOBS}
    peer = zookeeper.Ensemble(work, 3, tick_ms=2000, java_flags=()).start()
    try:
        for jobs, rate in rates.items():
            for build in builds:
                directory = Path(tempfile.mkdtemp(dir=work))
                classes = bench.java_classes(directory, build.plugin)
                daemon = build.service(directory).start()
                try:
                    rate[build.name] = bench.commits(classes, work, "holdfast", daemon.url, [], jobs, 0, WARM_UP_S, seconds)["per_second"]
                finally:
                    daemon.stop()
            rate["ZooKeeper HA"] = bench.commits(classes, work, "zookeeper", peer.quorum, [], jobs, 0, WARM_UP_S, seconds)["per_second"]
            print(f"commits/s, {jobs} job(s): " + ", ".join(f"{name} {value:.0f}" for name, value in rate.items()), flush=True)
    finally:
        peer.stop()
    return rates


def main() -> int:
    parser = argparse.ArgumentParser(prog="./test bench-regression", description=__doc__)
    parser.add_argument("--against", metavar="COMMIT", default=older.WITHOUT_OBJECTS, help="default %(default)s")
    parser.add_argument("--rounds", type=int, default=2, help="clusters for each build; default 2")
    parser.add_argument("--kills", type=int, default=5, help="in each cluster; default 5")
    parser.add_argument("--seconds", type=int, default=6, help="measured time of each commit rate; default 6")
    parser.add_argument("--json", metavar="FILE", help="write the figures to FILE")
    disk.add_option(parser)
    args = parser.parse_args()
    result: dict[str, Any] = {"against": args.against, "files": disk.checked(args)}
    builds = [Build(args.against, older.build(args.against, optimized=True), older.plugin_jar(args.against)), Build("this build", BUILD, maven.plugin_jar_for_1_20())]
    with reported(args.json, result), tempfile.TemporaryDirectory(prefix="holdfast-bench-") as work:
        times = result["running_ms"] = failovers(builds, args.rounds, args.kills)
        rates = result["commits_per_second"] = commits(builds, Path(work), args.seconds)
        slower = statistics.median(times["this build"]) / statistics.median(times[args.against])
        faster = {jobs: round(rate["this build"] / rate["ZooKeeper HA"], 1) for jobs, rate in rates.items()}
        print(f"failover: {slower:.2f} times that of {args.against}; commits, by jobs: {faster} times those of ZooKeeper HA")
        require(slower <= FAILOVER_RATIO_MAX, f"the failover takes more than {FAILOVER_RATIO_MAX} times that of {args.against}")
        require(min(faster.values()) >= COMMIT_RATIO_MIN, f"the commit rate is less than {COMMIT_RATIO_MIN} times that of ZooKeeper HA")
    return 0


if __name__ == "__main__":
    main_guard("bench-regression", main)
