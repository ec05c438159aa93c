"""Class data sharing (AppCDS) archives for Flink's JVMs. The suites start hundreds of JVMs, and loading classes is most of that cost.

An archive has only Flink's classes, so the JVM loads and verifies the plugin as usual. Benchmarks and ./run use no archives.
"""
from __future__ import annotations

import functools
import os
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.lib import cache, maven
from tests.lib.failure import require

#: Enables the archives. The runner sets it for the integration and long levels.
VARIABLE = "HF_CLASS_ARCHIVES"
ROLES = ("jobmanager", "taskmanager")
TIMEOUT_S = 300


class WithoutHa:
    granted, lost = "was granted leadership", "lost leadership"

    def class_path(self) -> list[Path]:
        return []

    def flink_options(self) -> dict[str, str]:
        return {}


def _record(cluster: Any, archives: Path) -> Path:
    """Runs a job up to its first checkpoint. Each JVM writes the classes that it has loaded when it exits."""
    archives.mkdir()
    try:
        jobmanager = cluster.start_jobmanager(jvm_options=[f"-XX:ArchiveClassesAtExit={archives}/jobmanager.jsa"])
        port = jobmanager.lines.wait_for(r"Actor system started at \S+//flink@[\d.]+:(\d+)", TIMEOUT_S, "the RPC port", process=jobmanager)[1][1]
        taskmanager = cluster.start_taskmanager(f"-Djobmanager.rpc.port={port}", "-Drest.port=1", jvm_options=[f"-XX:ArchiveClassesAtExit={archives}/taskmanager.jsa"])
        cluster.submit(maven.job_jar())
        jobmanager.lines.wait_for("Completed checkpoint", TIMEOUT_S, "a checkpoint", process=jobmanager)
        for process in taskmanager, jobmanager:
            process.stop(patience=TIMEOUT_S)
    finally:
        cluster.stop()
    require(all((archives / f"{role}.jsa").exists() for role in ROLES), "the JVM wrote no class archive (Java 13 or later is required)")
    return archives


@functools.cache
def _directory(new_cluster: Callable[..., Any], java: str, version: str) -> Path:
    lib = maven.flink_lib(version)
    options = {"execution.checkpointing.interval": "1 s", "pekko.ask.timeout": "120 s"}
    described = subprocess.run([java, "-version"], capture_output=True, text=True, check=True).stderr
    return cache.derived(f"class-archives-{cache.digest([], described, str(lib))}",
                         lambda scratch: _record(new_cluster(scratch / "work", version, WithoutHa(), options, lib=f"{lib}/*"), scratch / "archives"))


def jvm_options(new_cluster: Callable[..., Any], java: str, version: str) -> dict[str, list[str]]:
    """By role. The archives are created on first use, for the versions that most suites run. A JVM that cannot use an archive ignores it."""
    if VARIABLE not in os.environ or version not in (maven.FLINK_LINES["1.20"], maven.FLINK_LINES["2.3"]):
        return {}
    return {role: [f"-XX:SharedArchiveFile={_directory(new_cluster, java, version)}/{role}.jsa"] for role in ROLES}
