"""Finds the classes that a standby JobManager loads or links between its grant and the moment when all tasks run, and writes them
down for the plugin, which does that ahead (flink/common, TakeoverClasses.java).

    python3 -m tests.plugin.takeover_classes            for Flink 1.20 and 2.3; takes a minute for each
"""
from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

from tests.lib import maven
from tests.lib.failover import Takeover, task_count, wait_checkpoints
from tests.lib.paths import ROOT
from tests.lib.rig import Rig, main_guard

LIST = ROOT / "flink/common/src/main/resources/io/holdfast/flink/takeover-classes"
LINES = ("1.20", "2.3")
#: A standby that has loaded classes ahead does not load them again.
SETTINGS = {"execution.checkpointing.interval": "1 s", "holdfast.standby.warm-up": "false"}
LOADED = re.compile(r"^\[(\S+?)\] (\S+) source: (?:jrt:|file:.*/(?:holdfast-)?flink|shared)")
LINKED = re.compile(r"^\[(\S+?)\] (?:Start class verification for: |\d+ Initializing ')([^\s']+)")
#: Made while the program runs, under another name each time.
MADE = re.compile(r"\$\$Lambda|[/+]0x|\$Proxy|GeneratedMethodAccessor|GeneratedConstructorAccessor|LambdaForm|^jdk\.internal\.reflect\.Generated")


def needed(log: Path, begin: float, end: float) -> Iterator[str]:
    known = set()
    for line in log.read_text("utf-8", "replace").splitlines():
        loaded = LOADED.match(line)
        found = loaded or LINKED.match(line)
        if not found or MADE.search(found[2]):
            continue
        name = found[2].replace("/", ".")
        if loaded:
            known.add(name)
        if name in known and begin <= datetime.strptime(found[1], "%Y-%m-%dT%H:%M:%S.%f%z").timestamp() <= end:
            yield name


def of_line(version: str, work: Path) -> set[str]:
    os.environ["JAVA_TOOL_OPTIONS"] = f"-Xlog:class+load=info,class+init=info:file={work}/classes-%p:utc"
    with Rig("takeover-classes", version, "holdfast", None, SETTINGS, {}) as rig:
        leader = rig.flink.start()
        job = rig.flink.submit(maven.job_jar(), "--name", "classes")
        rig.flink.wait_running(job)
        wait_checkpoints(leader, 3)
        tasks = task_count(rig, job)
        for standby in rig.flink.living():
            standby.wait_rest()
        rig.ha.wait_standby(rig.flink.cluster_id)
        takeover = Takeover(rig, job, leader)
        takeover.kill()
        takeover.follow(tasks)
        assert takeover.successor and takeover.granted and takeover.running_ms  # follow() has set them
        begin, end = takeover.granted.time, leader.killed_at + takeover.running_ms / 1000
        return set(needed(work / f"classes-{takeover.successor.pid}", begin, end))


def main() -> int:
    found: set[str] = set()
    for line in LINES:
        with tempfile.TemporaryDirectory(prefix="holdfast-classes-") as work:
            of_one = of_line(maven.FLINK_LINES[line], Path(work))
        print(f"Flink {line}: {len(of_one)} classes", flush=True)
        found |= of_one
    LIST.parent.mkdir(parents=True, exist_ok=True)
    LIST.write_text("".join(f"{name}\n" for name in sorted(found)), "utf-8")
    print(f"written: {len(found)} classes in {LIST.relative_to(ROOT)}")
    return 0


if __name__ == "__main__":
    main_guard("takeover-classes", main)
