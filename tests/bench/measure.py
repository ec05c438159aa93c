"""Runs every benchmark of docs/benchmarks.md, one at a time, and writes the page, its plot and the README's figures.

It requires root and an idle machine. The results are kept in docs/benchmarks.json.
"""
from __future__ import annotations

import argparse
import datetime
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from tests.bench import disk, page
from tests.lib.failure import require
from tests.lib.paths import BUILD, ROOT
from tests.lib.rig import main_guard, write_json

#: Results of the finished parts, for --resume.
PROGRESS = BUILD.parent / "benchmarks"
BUSY_CORES_MAX = 0.15
IDLE_WAIT_S = 60

_LATENCY = ("tests.faults.latency", "--ignore-targets")
_FLEET = ("tests.bench.fleet", "--ignore-targets", "--running", "1000")
_PEERS = "kubernetes-short,kubernetes,zookeeper-short,zookeeper"
#: Name in the results -> module and arguments. Faults that end with a timeout vary little and take long, so they are repeated less often.
PARTS: dict[str, tuple[str, ...]] = {
    "crash": (*_LATENCY, "--rows", "kill", "--columns", "plugin,server,proxy", "--repetitions", "5"),
    "crash of peers": (*_LATENCY, "--rows", "kill", "--columns", _PEERS, "--repetitions", "2"),
    "lost node": (*_LATENCY, "--rows", "lost-node", "--columns", f"plugin,server,{_PEERS}", "--repetitions", "1"),
    "commits": ("tests.bench.bench", "--ensemble", "3"),
    "replicas on ZooKeeper": ("tests.e2e.replicas", "--election", "zookeeper", "--kills", "5"),
    "replicas on Kubernetes": ("tests.e2e.replicas", "--election", "kubernetes", "--kills", "5"),
    "stores": ("tests.bench.stores", "--store=file", "--store=s3", "--store=hdfs", "--seconds", "3", "--jobs", "10000"),
    "gc": ("tests.bench.gc", "--parse-mb", "500", "--files", "100000", "--objects", "20000"),
    "orphans": ("tests.orphans.scan", "--objects", "4000"),
    "pod operations": ("tests.bench.pods", "plugin:rollout*10,dns-outage", "server:rollout*5"),
    # Each trial has its own application, because the kubelet delays every further restart of a container.
    "pod crash": ("tests.bench.pods", *("plugin-1:kill", "kubernetes-1:kill") * 3),
    "pod faults": ("tests.bench.pods", "plugin:lost-node*3,drain*3", "kubernetes:lost-node*3,drain*3"),
    "fleet takeover": (*_FLEET, "takeover", "quarter-core"),
    "fleet requests": (*_FLEET, "bill", "latency"),
}


def busy_cores() -> float:
    """The CPU use of the whole machine during one second."""
    def ticks() -> int:
        user, nice, system, _idle, _iowait, irq, softirq = map(int, Path("/proc/stat").read_text("ascii").split()[1:8])
        return user + nice + system + irq + softirq

    before = ticks()
    time.sleep(1)
    return (ticks() - before) / os.sysconf("SC_CLK_TCK")


def wait_until_idle() -> None:
    deadline = time.monotonic() + IDLE_WAIT_S
    while (busy := busy_cores()) > BUSY_CORES_MAX:
        require(time.monotonic() < deadline, f"other processes use {busy:.1f} cores. Stop them, and run the command again with --resume.")


def machine(files: dict[str, Any]) -> dict[str, Any]:
    cpu = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text("utf-8"), re.M)
    commit = subprocess.run(["git", "-C", ROOT, "rev-parse", "--short=8", "HEAD"], capture_output=True, text=True, check=True).stdout.strip()
    return {"date": datetime.date.today().isoformat(), "commit": commit, "cores": len(os.sched_getaffinity(0)),
            "cpu": cpu[1] if cpu else platform.machine(), "system": platform.freedesktop_os_release()["PRETTY_NAME"],
            "file_system": files["kind"] + (" on a loop device" if files["device"].startswith("loop") else "")}


def measure(name: str) -> Any:
    finished = PROGRESS / f"{name}.json"
    if not finished.exists():
        wait_until_idle()
        print(f"\n== {name}", flush=True)
        unfinished = finished.with_suffix(".unfinished")
        code = subprocess.run([sys.executable, "-m", *PARTS[name], "--json", unfinished], cwd=ROOT, check=False).returncode
        require(code == 0, f"the benchmark '{name}' exited with {code}. --resume continues with it.")
        unfinished.replace(finished)
    return json.loads(finished.read_text("utf-8"))


def main() -> int:
    parser = argparse.ArgumentParser(prog="./test benchmarks", description=__doc__)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--resume", action="store_true", help="keep the benchmarks that an interrupted run has finished")
    mode.add_argument("--render", action="store_true", help="measure nothing, and write the pages from docs/benchmarks.json")
    args = parser.parse_args()
    if not args.render:
        require(os.geteuid() == 0, "the failover benchmarks create network namespaces, which requires root.")
        files = disk.checked(argparse.Namespace(any_disk=False))
        if not args.resume:
            shutil.rmtree(PROGRESS, ignore_errors=True)
        PROGRESS.mkdir(parents=True, exist_ok=True)
        write_json(page.RESULTS, {"machine": machine(files), **{name: measure(name) for name in PARTS}})
    for path, text in page.rendered().items():
        path.write_text(text, "utf-8")
        print(f"wrote {path.relative_to(ROOT)}")
    return 0


if __name__ == "__main__":
    main_guard("benchmarks", main)
