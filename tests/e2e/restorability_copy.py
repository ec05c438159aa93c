"""`holdfast checkpoints copy`: stock Flink restores the copy after every original file has been deleted.

A job also claims the copy, and must still be restorable after Flink has subsumed it. A job that has claimed a savepoint is
also mirrored and migrated, because Flink writes wrong paths into its _metadata (FLINK-39964).
"""
from __future__ import annotations

import json
import shutil
import uuid
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from tests.e2e.restorability_flink import Oracle
from tests.e2e.restorability_site import BY_NAME, CLUSTERS, SAVEPOINT_FORMATS, WITH_SAVEPOINTS, Cluster, Site
from tests.lib.failure import require
from tests.lib.gc import holdfast
from tests.lib.s3 import S3


def _copy(source: Path | str, target: Path | str, *options: Path | str) -> str:
    return str(json.loads(holdfast("checkpoints", "copy", source, target, "-o", "json", *options))["to"])


def _reset(site: Site, cluster: Cluster) -> Path:
    """Returns an empty directory for copies."""
    site.reset(cluster)
    copies = site.work / "copies"
    shutil.rmtree(copies, ignore_errors=True)
    copies.mkdir()
    return copies


def _check(site: Site, oracle: Oracle, cluster: Cluster, source: Path, s3: S3 | None) -> None:
    copies = _reset(site, cluster)
    if s3:
        config = copies / "s3.yaml"
        config.touch(0o600)
        config.write_text("".join(f"{key}: {value}\n" for key, value in s3.settings().items()), "utf-8")
        prefix = f"{cluster.name}-{source.name}"
        in_bucket = _copy(source, f"s3://{s3.bucket}/{prefix}", "--config", config)
        shutil.rmtree(site.data)
        copy = _copy(in_bucket, copies / "copy", "--config", config)
        shutil.rmtree(s3.work / "store" / s3.bucket / prefix)
    else:
        copy = _copy(source, copies / "copy")
        shutil.rmtree(site.data)
    site.data.mkdir()
    holdfast("checkpoints", "verify", copy)
    outcome = oracle.restore(copy, cluster.job_options)
    require(outcome.owner == cluster.owner, f"Flink does not restore the job's state from {copy}: {outcome}")
    if source.parent.name == "NATIVE":
        return  # Flink cannot restore the successor by its path; see _check_claimed
    successor = oracle.continue_from(copy, cluster.job_options)
    outcome = oracle.restore(successor, cluster.job_options)
    require(outcome.owner == cluster.owner, f"a job that claimed {copy} cannot be restored from its checkpoint {successor}: {outcome}")


class _Job:
    """A job in a cluster of its own, which can move between the plugin and ZooKeeper HA."""

    def __init__(self, site: Site, oracle: Oracle, ha: str, options: dict[str, str]) -> None:
        self.site, self.oracle, self.ha, self.id = site, oracle, ha, uuid.uuid4().hex
        self.options = {**options, "high-availability.cluster-id": self.id, "high-availability.storageDir": (site.data / "ha").as_uri()}
        self.daemon = ("--endpoint", site.daemon.endpoints)

    def store(self) -> str:
        return "holdfast" if self.ha == "holdfast" else f"zookeeper:127.0.0.1:{self.site.zookeeper.port}"

    def _cluster_options(self) -> dict[str, str]:
        return {**(self.site.daemon.flink_options() if self.ha == "holdfast" else self.site.zookeeper.flink_options()), **self.options}

    def run(self, owner: int, options: dict[str, str]) -> str:
        """Takes two checkpoints, and stops the cluster. Returns the path of the second."""
        self.oracle.start(self.id, self._cluster_options())
        self.oracle.submit(self.id, self.id, owner, {**self.options, **options})
        path = self.oracle.take_checkpoints(self.id, self.id, 2)
        self.oracle.call("stop", self.id)
        return path

    def move(self, storage: Path, *options: str) -> None:
        source, self.ha = self.store(), "zookeeper" if self.ha == "holdfast" else "holdfast"
        self.options["high-availability.storageDir"] = storage.as_uri()
        holdfast("import", "--from", source, "--to", self.store(), "--cluster-id", self.id, "--storage-dir", storage.as_uri(), "--move", "--wait", "--yes",
                 "--state-dir", self.site.work / "copies" / "state", *self.daemon, *options)

    def require_recovery(self, owner: int) -> None:
        log_start = self.oracle.log.stat().st_size
        outcome = self.oracle.recover(self.id, self._cluster_options())
        require(outcome.owner == owner, f"Flink does not recover the job after its migration to {self.ha}: {outcome}")
        require(b"from _metadata" not in self.oracle.log.read_bytes()[log_start:], "the plugin did not use the imported checkpoint object")


def _check_claimed(site: Site, oracle: Oracle, ha: str, form: str, options: dict[str, str]) -> None:
    copies = _reset(site, WITH_SAVEPOINTS)
    job = _Job(site, oracle, ha, {**options, "execution.checkpointing.dir": site.checkpoints.as_uri()})
    source = job.run(0, {"execution.state-recovery.path": str(site.savepoint(form)), "execution.state-recovery.claim-mode": "CLAIM"})
    named = ("--from", job.store(), *job.daemon)
    copy = json.loads(holdfast("checkpoints", "copy", source, copies / "copy", "-o", "json", *named))
    require(copy["paths_corrected"] > 0, f"{source} has no wrong path, so the check shows nothing")
    mirrored, = json.loads(holdfast("checkpoints", "mirror", site.checkpoints / job.id, copies / "mirror", "-o", "json", *named))["jobs"]
    job.move(copies / "ha", "--with-files", "--rewrite", f"file:{site.data}=file:{copies}/data")
    shutil.rmtree(site.data)
    site.data.mkdir()
    for path in (copy["to"], mirrored["path"], source.replace(str(site.data), f"{copies}/data")):
        outcome = oracle.restore(path, options)
        require(outcome.owner == WITH_SAVEPOINTS.owner, f"Flink does not restore the job's state from {path}: {outcome}")
    job.require_recovery(WITH_SAVEPOINTS.owner)


def _check_without_directory(site: Site, oracle: Oracle, ha: str) -> None:
    copies, owner = _reset(site, WITH_SAVEPOINTS), 9
    job = _Job(site, oracle, ha, {"state.backend.type": "hashmap"})
    job.run(owner, {})
    job.move(copies / "ha")
    shutil.rmtree(site.data / "ha")
    job.require_recovery(owner)


def checks(site: Site, oracle: Oracle, s3: S3) -> Iterator[tuple[str, Callable[[], None]]]:
    """Requires the undamaged site."""
    sources = [(cluster.name, cluster, site.checkpoint(cluster)) for cluster in CLUSTERS]
    sources += [(f"{form.lower()} savepoint", WITH_SAVEPOINTS, site.savepoint(form)) for form in SAVEPOINT_FORMATS]
    for name, cluster, source in sources:
        yield f"{name}: copied", partial(_check, site, oracle, cluster, source, None)
        yield f"{name}: copied to S3 and back", partial(_check, site, oracle, cluster, source, s3)
    changelog = {**BY_NAME["zookeeper-changelog"].job_options, "state.changelog.storage": "filesystem",
                 "state.changelog.dstl.dfs.base-path": (site.data / "changelog").as_uri()}
    yield "changelog, claimed canonical savepoint: copied, mirrored and migrated", partial(_check_claimed, site, oracle, "holdfast", "CANONICAL", changelog)
    for ha in ("holdfast", "zookeeper"):
        yield f"{ha}, claimed native savepoint: copied, mirrored and migrated", partial(_check_claimed, site, oracle, ha, "NATIVE", WITH_SAVEPOINTS.job_options)
        yield f"{ha}, no checkpoint directory: migrated", partial(_check_without_directory, site, oracle, ha)
