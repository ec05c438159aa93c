"""Generates an installation for the agreement test: jobs in oddly named directories, on each HA service, some of them with a fault.

The records say what was written. They contain nothing that was learned from the product.
"""
from __future__ import annotations

import os
import random
import uuid
from dataclasses import dataclass, field

from tests.deletion import flink_format
from tests.deletion.clock import HOUR
from tests.deletion.ha_store import GRAPH
from tests.deletion.scenario import PluginJob, Scenario
from tests.lib import recovery_files

#: Between the checkpoint root and a job's directory. Several of them look like one of Flink's own directories.
PARENTS = ("", "team", "a b", "100%25", "统计/🦫", "9f1c2b7e4d3a4c58a6e0b1d2c3f4a5b6/checkpoints", "5d1c2b7e4d3a4c58a6e0b1d2c3f4a5b6",
           "7e1c2b7e4d3a4c58a6e0b1d2c3f4a5b6/shared", "env/shared", "env/chk-1", "savepoint-team", ".holdfast-old", "a/b/c/d/e/f/g/h/i/j")
STORAGE_DIRS = ("flink ha", "ha%20x", "ha#[1]", "高可用\u3000🦫", "ha")
#: restarted: the job was started again without state, and checkpoint 9 of the earlier run remains.
#: copied: an undo or a copy has written the checkpoints within a second, in reverse order.
HISTORIES = ("plain", "restarted", "copied")
HA_SERVICES = ("", "kubernetes", "zookeeper", "plugin")
JAR = b"a jar"


@dataclass
class Job:
    id: str
    directory: str
    history: str
    ha: str  # "": the job has ended
    fault: str  # "", "state", "handle" or "graph": the file that is missing or filled with zeros
    cluster: str = ""
    checkpoints: list[int] = field(default_factory=list)  # newest first
    files: list[str] = field(default_factory=list)  # that a recovery needs

    @property
    def newest(self) -> str:
        return f"{self.directory}/chk-{self.checkpoints[0]}"

    @property
    def newest_restorable(self) -> int:
        """For `flink run -s`, which reads no HA file."""
        return self.checkpoints[self.fault == "state"]


class Estate:
    def __init__(self, case: Scenario, seed: int, storage_dir: str) -> None:
        """Writes one job below each parent. The sandbox must serve ZooKeeper with its own daemon."""
        self._case, self._random = case, random.Random(seed)
        self.root = case.cp1
        self.storage_dir = f"{case.storage.root}/{storage_dir}"
        histories, services = self._deal(HISTORIES), self._deal(HA_SERVICES)
        faults = {"": self._deal(("", "state")), "plugin": self._deal(("", "state"))}
        faults["kubernetes"] = faults["zookeeper"] = self._deal(("", "", "state", "handle", "graph"))
        self.jobs = [self._job(parent, histories.pop(), ha := services.pop(), faults[ha].pop()) for parent in PARENTS]

    def _deal(self, choices: tuple[str, ...]) -> list[str]:
        """Each choice occurs once before any is repeated."""
        return [each for _ in PARENTS for each in self._random.sample(choices, len(choices))]

    def _job(self, parent: str, history: str, ha: str, fault: str) -> Job:
        is_derived = self._random.random() < .4  # from the cluster ID, in application mode
        job_id = f"{self._random.getrandbits(31):016x}{0:016x}" if is_derived else f"{self._random.getrandbits(128):032x}"
        job = Job(job_id, os.path.join(self.root, parent, job_id), history, ha, fault)
        own = self._write_checkpoints(job)
        if ha:
            job.cluster = f"c{self._random.getrandbits(24):06x}"
            job.files = self._case.storage.checkpoint_files(job.newest) or []
            self._store(job, own)
        if fault == "state":
            os.unlink(own)
            job.files = [path for path in job.files if path != own]
        return job

    def _write_checkpoints(self, job: Job) -> str:
        """Returns a shared file that only the newest checkpoint references."""
        case, shared = self._case, f"{job.directory}/shared"
        job.checkpoints = [2, 1, 9] if job.history == "restarted" else [10, 9, 8]
        base, own = case.state_file(shared), case.state_file(shared)
        case.state_file(shared)  # garbage
        for rank, number in enumerate(job.checkpoints):
            checkpoint = case.checkpoint(job.directory, number, [base, own] if rank == 0 else [base])
            age = 1 + .4 * (2 - rank) if job.history == "copied" else 1 + rank * HOUR
            for name in ("_metadata",) if job.history == "copied" else os.listdir(checkpoint):
                os.utime(f"{checkpoint}/{name}", (case.clock.now() - age,) * 2)
        return own

    def _store(self, job: Job, own: str) -> None:
        case, number = self._case, job.checkpoints[0]
        home = f"{self.storage_dir}/{job.cluster}"
        jar = f"{flink_format.quoted(home)}/blob/job_{job.id}/{recovery_files.blob_name(JAR)}"
        case.storage.write(jar, JAR)
        job.files.append(jar)
        graph = recovery_files.graph(job.id, [JAR])
        usual, case.storage.ha_directory = case.storage.ha_directory, self.storage_dir
        try:
            if job.ha == "plugin":
                plugin = PluginJob(case, job.cluster, job.id, os.path.dirname(job.directory), submit=False)
                plugin.session.call("PUT", f"/graphs/{job.id}", graph)
                plugin.register(job.newest)
                plugin.suspend()
                return
            store = case.kubernetes if job.ha == "kubernetes" else case.zookeeper
            completed = flink_format.completed_checkpoint(number, case.uri(job.newest), case.clock.now_ms(), True, files=[case.uri(own)])
            for key, data, fault in ((GRAPH, graph, "graph"), (number, completed, "handle")):
                job.files.append(store.add(job.cluster, job.id, key, bytes(len(data)) if job.fault == fault else data, uuid.uuid4().hex[:12]))
            store.set_counter(job.cluster, job.id, 11)
            store.scale(job.cluster, 0)
        finally:
            case.storage.ha_directory = usual
