"""A standalone session cluster without HA, with a JobManager and a TaskManager process, to which Flink's command-line client submits."""
from __future__ import annotations

import json
import re
import uuid
from pathlib import Path
from typing import Any

from tests.lib.failure import Failure, require, wait_until
from tests.lib.flink import JOB_TIMEOUT, Flink
from tests.lib.ports import free_port
from tests.lifecycle.flink import jobs_jar


class _NoHa:
    granted = lost = "^$"

    def class_path(self) -> list[Path]:
        return []

    def flink_options(self) -> dict[str, str]:
        port = str(free_port())
        return {"rest.port": port, "rest.bind-port": port, "jobmanager.rpc.port": str(free_port()), "pekko.ask.timeout": "120 s", "heartbeat.timeout": "300 s"}


class Session:
    """The processes start on first use."""

    def __init__(self, work: Path, version: str) -> None:
        self._work, self._version = work, version
        self._cluster: Flink | None = None

    def close(self) -> None:
        if self._cluster:
            self._cluster.stop()

    def _started(self) -> Flink:
        if not self._cluster:
            self._cluster = Flink(self._work, self._version, _NoHa(), managed="64m", slots=2)
            self._cluster.start_jobmanager().wait_rest()
            self._cluster.start_taskmanager()
            self._cluster.wait_slots(2)
        return self._cluster

    def read_state(self, path: str, keys: int, options: dict[str, str]) -> list[dict[str, Any]]:
        """Runs java/Successor.java with `flink run -s PATH`, and returns its replies. The job takes no checkpoint."""
        cluster, report = self._started(), self._work / f"{uuid.uuid4().hex}.json"
        output = cluster.client("run", "-d", "-s", path, *(f"-D{key}={value}" for key, value in options.items()), "-c", "Successor",
                                jobs_jar(self._version), keys, report)
        submitted = re.search(r"JobID (\w{32})", output)
        if not submitted:
            raise Failure(f"`flink run` has printed no job ID: {output[-300:]}")
        job = submitted[1]
        wait_until(lambda: report.exists() or cluster.job_state(job) == "FAILED", JOB_TIMEOUT, f"the report of job {job}", poll=0.1)
        require(report.exists(), f"`flink run -s {path}` has failed; the logs: {cluster.logs}")
        cluster.rest("PATCH", f"/jobs/{job}")
        replies: list[dict[str, Any]] = json.loads(report.read_text("utf-8"))
        return replies
