"""The two HA services, each with empty HA metadata for one run, and the `holdfast` CLI with that service as its source."""
from __future__ import annotations

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.lib.failure import require, wait_until
from tests.lib.holdfastd import Holdfastd
from tests.lib.paths import BUILD
from tests.lib.zookeeper import ZooKeeper
from tests.lib.zookeeper_client import Client

CLUSTER = "lifecycle"
CLI = BUILD / "cli" / "holdfast"


class Service:
    name: str
    flink_options: dict[str, str]
    source: list[str]  # the CLI's options for commands that take a directory
    cluster_source: list[str]  # for commands that take a cluster
    apply: list[str]  # what `gc run` requires to delete

    def __init__(self, work: Path) -> None:
        self.work = work

    def cli(self, *arguments: object) -> subprocess.CompletedProcess[str]:
        """The CLI inherits no context, endpoint or kubeconfig, and keeps its state in the run's directory."""
        return subprocess.run([CLI, *map(str, arguments)], env={"HOME": str(self.work), "PATH": os.defpath}, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=300, check=False)

    @contextlib.contextmanager
    def outage(self, storage: Path) -> Iterator[None]:
        """Flink's own HA would restart the jobs, so only the plugin has outages. storage: high-availability.storageDir."""
        yield

    def delete_cluster(self) -> None:
        """Deletes the HA metadata of the stopped cluster."""
        raise NotImplementedError

    def recover_arguments(self, name: str, storage: Path) -> list[object]:
        """What identifies an ended job to `holdfast recover`."""
        raise NotImplementedError

    def close(self) -> None:
        raise NotImplementedError


class Plugin(Service):
    name = "plugin"

    def __init__(self, work: Path, failsafe: bool = False) -> None:
        super().__init__(work)
        self._daemon = Holdfastd(work, {"holdfast.session.timeout": "240 s", **({"holdfast.failsafe": "true"} if failsafe else {})}).start()
        self.flink_options = self._daemon.flink_options()
        self.cluster_source = ["--endpoint", self._daemon.url]
        self.source = ["--holdfast", *self.cluster_source]
        self.apply = []
        self._is_down = False

    def delete_cluster(self) -> None:
        done = self.cli("clusters", "delete", CLUSTER, "--yes", *self.cluster_source)
        require(done.returncode == 0, f"clusters delete exited with code {done.returncode}: {done.stderr}")

    @contextlib.contextmanager
    def outage(self, storage: Path) -> Iterator[None]:
        def has_records() -> bool:
            return any((storage / "holdfast-failsafe").rglob("record-*"))
        self._daemon.kill()
        self._is_down = True
        try:
            yield
            require(has_records(), "the outage has left no record")
        finally:
            self._daemon.restart()
            self._daemon.wait_ready()
            self._is_down = False
        wait_until(lambda: not has_records(), 120, "the report of failsafe mode")

    def entries(self, job: str) -> list[Any]:
        """The job's checkpoint list. Empty during an outage."""
        return [] if self._is_down else list(self._daemon.listed(CLUSTER, job))

    def newest_run(self, job: str) -> Any:
        return self._daemon.call("GET", f"/v1/runs?job={job}")[1]["runs"][0]

    def restart(self) -> None:
        self._daemon.stop()
        self._daemon.restart()
        self._daemon.wait_ready()

    def recover_arguments(self, name: str, storage: Path) -> list[object]:
        return [name, *self.cluster_source]

    def close(self) -> None:
        self._daemon.stop()


class FlinkZooKeeper(Service):
    name = "zookeeper"

    def __init__(self, work: Path, server: ZooKeeper) -> None:
        super().__init__(work)
        self._port = server.port
        self._root = f"/{work.name}"
        self.flink_options = {**server.flink_options(), "high-availability.zookeeper.path.root": self._root}
        self.source = self.cluster_source = ["--zookeeper", f"127.0.0.1:{server.port}", "--zookeeper-root", self._root]
        self.apply = ["--apply"]

    def delete_cluster(self) -> None:
        with Client(self._port) as client:
            client.delete_tree(self._root)

    def recover_arguments(self, name: str, storage: Path) -> list[object]:
        """ZooKeeper forgets an ended job, so its directories stand for it."""
        return [storage]

    def close(self) -> None:
        self.delete_cluster()
