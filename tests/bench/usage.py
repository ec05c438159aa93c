"""Times `holdfast usage` and `gc plan` beside a recursive listing by rclone, and a `gc run` beside its undo, on one bucket.

The bucket has 100 objects for each job, and a daemon has every tenth job as running. The run deletes the ended jobs among the first 100.
Exits with 1 if a total is wrong or a target is missed. The time target is meant for the default size.
"""
from __future__ import annotations

import argparse
import json
import os
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from tests.gc.test_metadata_show import peak_kib
from tests.lib import programs
from tests.lib.failure import require
from tests.lib.rig import main_guard, write_json
from tests.rpc.harness import CLI
from tests.usage.fleet import BUCKET, Fleet, fleet

MEMORY_MIB_MAX = 256
SPEEDUP_MIN = 2
UNDO_FACTOR_MAX = 2


class Bench:
    def __init__(self, bucket: Fleet, work: Path) -> None:
        self.bucket, self.work = bucket, work
        self.results: dict[str, dict[str, Any]] = {}

    def measure(self, name: str, *command: str | Path) -> str:
        """Returns the command's output."""
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.work)}
        self.bucket.control("/_requests")
        with tempfile.TemporaryFile("w+") as out:
            begin, memory = time.monotonic(), 0
            with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, env=environment) as process:
                while (ended := os.wait4(process.pid, os.WNOHANG))[0] == 0:
                    memory = max(memory, peak_kib(process.pid))
                    time.sleep(0.01)
            require(ended[1] == 0, f"{name} has failed")
            row = self.results[name] = {"seconds": round(time.monotonic() - begin, 1), "cpu_seconds": round(ended[2].ru_utime + ended[2].ru_stime, 1),
                                        "MiB": round(memory / 1024), "requests": self.bucket.control("/_requests")}
            print(f"{name:8} {row['seconds']:6} s {row['cpu_seconds']:6} s of CPU {row['MiB']:5} MiB  {row['requests']}", flush=True)
            out.seek(0)
            return out.read()

    def holdfast(self, name: str, *arguments: str) -> Any:
        return json.loads(self.measure(name, CLI, *arguments, "--config", self.bucket.config, "-o", "json"))

    def rclone(self) -> str:
        return self.measure("rclone", programs.rclone(), "size", "--json", "--fast-list", "--config", os.devnull, "--s3-provider", "Other", "--s3-list-version", "2",
                            "--s3-endpoint", self.bucket.settings["s3.endpoint"], "--s3-access-key-id", "key", "--s3-secret-access-key", "secret", f":s3:{BUCKET}")


def run(bench: Bench, source: list[str]) -> dict[str, bool]:
    """Returns whether each target is met."""
    bucket, results, team = bench.bucket, bench.results, f"{BUCKET}/team-000"

    def flinks_objects() -> list[int]:
        """Their number and size in the team's directory, without the notes that an undo leaves beside the jobs."""
        notes = [bucket.control(f"/_count?{BUCKET}/{os.path.dirname(job)}/.holdfast/") for job in bucket.running if job.startswith("team-000/")]
        return [whole - sum(parts) for whole, *parts in zip(bucket.control(f"/_count?{team}/app"), *notes)]

    totals, before = bucket.totals(), flinks_objects()
    listed = json.loads(bench.rclone())
    usage = bench.holdfast("usage", "usage", f"s3://{BUCKET}", *source)
    plan = bench.holdfast("gc plan", "gc", "plan", "--folder", f"s3://{BUCKET}", *source)
    done = bench.holdfast("gc run", "gc", "run", "--folder", f"s3://{team}", "--older-than", "30d", "--yes", *source)
    moved = before[0] - flinks_objects()[0]
    bench.measure("undo", CLI, "gc", "undo", done["plan"], "--folder", f"s3://{team}", "--config", bucket.config)
    return {
        f"the total equals rclone's: {listed['count']} objects, {listed['bytes']} bytes": usage["totals"]["total"] == {"files": listed["count"], "bytes": listed["bytes"]},
        "each class equals the generator's count": usage["totals"] == totals and plan["delete"] == totals["reclaimable"],
        **{f"{name} is at least {SPEEDUP_MIN} times as fast as rclone": SPEEDUP_MIN * results[name]["seconds"] <= results["rclone"]["seconds"] for name in ("usage", "gc plan")},
        **{f"{name} takes at most {MEMORY_MIB_MAX} MiB": results[name]["MiB"] <= MEMORY_MIB_MAX for name in ("usage", "gc plan")},
        f"the undo restores the {moved} objects of the run": moved > 0 and flinks_objects() == before,
        f"the undo takes at most {UNDO_FACTOR_MAX} times as long as the run": results["undo"]["seconds"] <= UNDO_FACTOR_MAX * results["gc run"]["seconds"],
    }


def main() -> int:
    parser = argparse.ArgumentParser(prog="./test bench-usage", description=__doc__)
    parser.add_argument("--jobs", type=int, default=10_000)
    parser.add_argument("--latency-ms", type=int, default=30)
    parser.add_argument("--json", metavar="FILE")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="holdfast-bench-") as work, fleet(Path(work), args.jobs) as bucket, bucket.daemon() as source:
        bucket.control(f"/_latency?{args.latency_ms}")
        bench = Bench(bucket, Path(work))
        targets = run(bench, source)
    for target, is_met in targets.items():
        print("met   " if is_met else "MISSED", target)
    if args.json:
        write_json(args.json, {"jobs": args.jobs, "latency_ms": args.latency_ms, "results": bench.results, "targets": targets})
    return 0 if all(targets.values()) else 1


if __name__ == "__main__":
    main_guard("bench-usage", main)
