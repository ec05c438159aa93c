"""Class data sharing (AppCDS) archives for Flink's JVMs. The matrix starts some 200 JVMs, and loading classes is most of that cost."""
from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.faults import workers
from tests.faults.cluster import VERSION, Cluster, Setup, prepare
from tests.lib import cache, flink, maven
from tests.lib.failure import require

ROLES = ("jobmanager", "taskmanager")


def _record(scratch: Path) -> Iterator[None]:
    """Runs the job once. Each JVM writes the classes that it has loaded when it exits."""
    cluster = Cluster(scratch / "work", "zookeeper", Setup.PLAIN, True, {role: [f"-XX:ArchiveClassesAtExit={scratch}/archives/{role}.jsa"] for role in ROLES})
    try:
        cluster.start()
        yield None
        leader = cluster.leader
        for jobmanager in cluster.flink.living():
            if jobmanager is not leader:
                jobmanager.kill()
        for process in (cluster.flink.taskmanagers[0], leader):
            process.stop(patience=300)
    finally:
        cluster.stop()


def directory() -> Path:
    """The archives for this JVM and these Flink JARs, created on first use."""
    def make(scratch: Path) -> Path:
        prepare([])
        (scratch / "archives").mkdir()
        list(workers.run([lambda: _record(scratch)], 1))
        require(all((scratch / "archives" / f"{role}.jsa").exists() for role in ROLES), "the JVM wrote no class archive (Java 13 or later is required)")
        return scratch / "archives"
    java = subprocess.run([flink.java(), "-version"], capture_output=True, text=True, check=True).stderr
    return cache.derived(f"flink-classes-{cache.digest([], java, str(maven.flink_lib(VERSION)))}", make)


def jvm_options() -> dict[str, list[str]]:
    """A JVM that cannot use an archive ignores it."""
    archives = directory()
    return {role: [f"-XX:SharedArchiveFile={archives}/{role}.jsa", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"] for role in ROLES}
