"""Stopped Flink clusters whose state real Flink wrote, and that can be reset to that state at the same paths.

All jobs run the same JAR, and share one checkpoint directory and one HA storage directory.
"""
from __future__ import annotations

import hashlib
import os
import shutil
from pathlib import Path
from typing import NamedTuple

from tests.e2e.restorability_flink import Oracle
from tests.lib.failure import wait_until
from tests.lib.flink import JOB_TIMEOUT
from tests.lib.holdfastd import Holdfastd
from tests.lib.zookeeper import QUICK, ZooKeeper
from tests.lib.zookeeper_client import Client

SAVEPOINT_FORMATS = ("CANONICAL", "NATIVE")
# Without compaction, each checkpoint shares files with its predecessor.
ROCKSDB = {"state.backend.type": "rocksdb", "execution.checkpointing.incremental": "true", "state.backend.rocksdb.compaction.style": "NONE"}
_BACKENDS = {
    "rocksdb": ROCKSDB,
    "heap": {"state.backend.type": "hashmap"},
    "small-files": {**ROCKSDB, "execution.checkpointing.data-inline-threshold": "0"},
    "merged": {**ROCKSDB, "execution.checkpointing.file-merging.enabled": "true"},
    # Flink restores a changelog checkpoint only with CLAIM.
    "changelog": {"state.backend.type": "hashmap", "state.changelog.enabled": "true", "state.changelog.periodic-materialize.enabled": "false",
                  "execution.state-recovery.claim-mode": "CLAIM"},
}


class Cluster(NamedTuple):
    """A cluster with one job."""

    ha: str  # zookeeper: stock Flink; holdfast: the plugin
    backend: str
    owner: int  # marks the job's state
    newest: int  # the ID of its last checkpoint; the one before is also retained
    twin: str  # a cluster whose state this job can load

    @property
    def name(self) -> str:
        return f"{self.ha}-{self.backend}"

    @property
    def job(self) -> str:
        return hashlib.sha256(self.name.encode()).hexdigest()[:32]

    @property
    def job_options(self) -> dict[str, str]:
        return _BACKENDS[self.backend]


CLUSTERS = (
    Cluster("zookeeper", "small-files", 1, 3, "holdfast-rocksdb"), Cluster("zookeeper", "heap", 2, 3, "holdfast-heap"),
    Cluster("zookeeper", "changelog", 3, 4, "zookeeper-heap"), Cluster("holdfast", "rocksdb", 4, 4, "holdfast-merged"),
    Cluster("holdfast", "heap", 5, 4, "zookeeper-heap"), Cluster("holdfast", "merged", 6, 3, "holdfast-rocksdb"))
BY_NAME = {cluster.name: cluster for cluster in CLUSTERS}
#: Its job also takes the savepoints.
WITH_SAVEPOINTS = BY_NAME["holdfast-rocksdb"]


def state_files(root: Path, checkpoint: Path) -> list[Path]:
    """The files below `root` whose names occur in the checkpoint's _metadata, largest first. Found without Holdfast's parser."""
    metadata = (checkpoint / "_metadata").read_bytes()
    files = [Path(directory, name) for directory, _, names in os.walk(root) for name in names if name.count("-") == 4 and name.encode() in metadata]
    return sorted(files, key=lambda path: -path.stat().st_size)


class Site:
    def __init__(self, work: Path) -> None:
        self.work = work
        self.data = work / "data"  # everything that Flink writes
        self.checkpoints = self.data / "checkpoints"
        self.zookeeper = ZooKeeper(work, session_ms=40000, java_flags=QUICK)
        self.daemon = Holdfastd(work, {"holdfast.session.timeout": "120 s"})
        self._pristine = work / "pristine"
        self._znodes: dict[str, bytes] = {}

    def start(self) -> None:
        self.daemon.start()
        self.zookeeper.start()

    def stop(self) -> None:
        self.daemon.stop()
        self.zookeeper.stop()

    def checkpoint(self, cluster: Cluster, age: int = 0) -> Path:
        """age: 0 for the newest checkpoint, 1 for the one before."""
        return self.checkpoints / cluster.job / f"chk-{cluster.newest - age}"

    def object(self, cluster: Cluster, age: int = 0) -> Path:
        """The plugin's checkpoint object."""
        return next(self.ha_directory(cluster).glob(f"checkpoints_{cluster.job}/checkpoint-{cluster.newest - age}-*"))

    def savepoint(self, form: str) -> Path:
        return next((self.data / "savepoints" / form).iterdir())

    def ha_directory(self, cluster: Cluster) -> Path:
        return self.data / "ha" / cluster.name

    def znodes(self, cluster: Cluster) -> dict[str, bytes]:
        return {path: data for path, data in self._znodes.items() if path.startswith(f"/flink/{cluster.name}/")}

    def options(self, cluster: Cluster) -> dict[str, str]:
        options: dict[str, str] = self.zookeeper.flink_options() if cluster.ha == "zookeeper" else self.daemon.flink_options()
        if cluster.backend == "changelog":
            options |= {"state.changelog.storage": "filesystem", "state.changelog.dstl.dfs.base-path": (self.data / "changelog").as_uri()}
        return {**options, **cluster.job_options, "high-availability.cluster-id": cluster.name,
                "high-availability.storageDir": (self.data / "ha").as_uri(), "execution.checkpointing.dir": self.checkpoints.as_uri()}

    def write(self, oracle: Oracle) -> None:
        """Runs each job until its last checkpoint, stops its cluster, and saves the result for reset()."""
        for cluster in CLUSTERS:
            self._run(oracle, cluster)
        with Client(self.zookeeper.port) as client:
            self._znodes = client.tree("/flink")
        self.daemon.stop()
        shutil.copytree(self.data, self._pristine / "data")
        shutil.copytree(self.daemon.store, self._pristine / "store")

    def _run(self, oracle: Oracle, cluster: Cluster) -> None:
        oracle.start(cluster.name, self.options(cluster))
        oracle.submit(cluster.name, cluster.job, cluster.owner, {**cluster.job_options, "execution.checkpointing.dir": self.checkpoints.as_uri()})
        oracle.take_checkpoints(cluster.name, cluster.job, cluster.newest)
        wait_until(lambda: not (self.checkpoint(cluster, 2) / "_metadata").exists(), JOB_TIMEOUT, "Flink to delete the subsumed checkpoint")
        for form in SAVEPOINT_FORMATS if cluster == WITH_SAVEPOINTS else ():
            oracle.call("savepoint", cluster.name, job=cluster.job, format=form, directory=(self.data / "savepoints" / form).as_uri())
        oracle.call("stop", cluster.name)

    def reset(self, cluster: Cluster) -> None:
        """Restores all files, the daemon's store and the cluster's znodes."""
        self.daemon.stop()
        for name, target in (("data", self.data), ("store", self.daemon.store)):
            shutil.rmtree(target)
            shutil.copytree(self._pristine / name, target)
        self.daemon.restart()
        self.daemon.wait_ready()
        # The daemon would otherwise write a submission record while a check deletes the files.
        wait_until(lambda: not self.daemon.get("/v1/gc")["records"]["working"], JOB_TIMEOUT, "the daemon to check its submission records")
        if cluster.ha == "zookeeper":
            root = f"/flink/{cluster.name}"
            with Client(self.zookeeper.port) as client:
                client.delete_tree(root)
                if not client.tree("/flink"):  # Flink deletes it together with the last cluster
                    client.create("/flink")
                client.create_all([(root, b""), *self.znodes(cluster).items()])
