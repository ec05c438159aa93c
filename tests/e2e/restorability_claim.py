"""A job on the plugin claims a native savepoint, so Flink writes wrong paths into the _metadata of its checkpoints (FLINK-39964).

A retention of savepoints must keep the job's files, and the verdicts must match Flink, with and without the checkpoint objects.
"""
from __future__ import annotations

import os
import time
from pathlib import Path

from tests.e2e.restorability_commands import NOT_RESTORABLE, RESTORABLE, advice_of, verify
from tests.e2e.restorability_flink import Oracle
from tests.e2e.restorability_site import ROCKSDB
from tests.lib.failure import require
from tests.lib.gc import holdfast
from tests.lib.holdfastd import Holdfastd

CLUSTER = "orders"
FIRST, UPGRADED = "c" * 32, "d" * 32
OWNER = 9


def _expire(savepoint: Path, folder: Path, *source: str) -> None:
    files, old = sorted(savepoint.iterdir()), time.time() - 40 * 86400
    for path in (savepoint, *files):
        os.utime(path, (old, old))
    holdfast("gc", "run", "--folder", str(folder), "--savepoints-older-than", "30d", "--yes", *source)
    require(all(path.exists() for path in files), f"a retention of {folder} with {source[0]} removed files of the claimed savepoint")


def check(work: Path, oracle: Oracle, keeps_objects: bool) -> None:
    daemon = Holdfastd(work, {"holdfast.session.timeout": "120 s"})
    state = work / "state"
    job_options = {**ROCKSDB, "execution.checkpointing.dir": (state / "checkpoints").as_uri()}
    try:
        daemon.start()
        options = {**daemon.flink_options(), **job_options, "high-availability.cluster-id": CLUSTER, "high-availability.storageDir": (work / "ha").as_uri()}
        oracle.start(CLUSTER, options)
        oracle.submit(CLUSTER, FIRST, OWNER, job_options)
        oracle.take_checkpoints(CLUSTER, FIRST, 1)
        oracle.call("savepoint", CLUSTER, job=FIRST, format="NATIVE", directory=(state / "savepoints").as_uri())
        oracle.cancel(CLUSTER, FIRST)
        savepoint = next((state / "savepoints").iterdir())
        oracle.submit(CLUSTER, UPGRADED, 0, {**job_options, "execution.state-recovery.path": str(savepoint), "execution.state-recovery.claim-mode": "CLAIM"})
        latest = Path(oracle.take_checkpoints(CLUSTER, UPGRADED, 3).removeprefix("file:"))
        oracle.call("stop", CLUSTER)
        for path in () if keeps_objects else list((work / "ha" / CLUSTER).glob("checkpoints_*/*")):
            path.unlink()

        endpoint = ("--endpoint", daemon.url)
        _expire(savepoint, state, "--no-ha")  # refused once a run has recorded the daemon
        _expire(savepoint, savepoint.parent, *endpoint, "--holdfast")
        recovery, by_path, advised = verify(CLUSTER, UPGRADED, *endpoint), verify(latest), advice_of(UPGRADED, CLUSTER, UPGRADED, *endpoint)
        expected = RESTORABLE if oracle.restore(latest, ROCKSDB).owner == OWNER else NOT_RESTORABLE
        require(by_path.value == expected, f"{latest} as a restore path: {by_path}, but Flink: {expected}")
        require(advised.value == NOT_RESTORABLE or oracle.restore(advised.value, ROCKSDB).owner == OWNER, f"Flink cannot restore the advised path: {advised}")
        outcome = oracle.recover(UPGRADED, options)
        require(outcome.owner == OWNER and recovery.value == RESTORABLE, f"the recovery: {recovery}, and Flink: {outcome}")
    finally:
        daemon.stop()
