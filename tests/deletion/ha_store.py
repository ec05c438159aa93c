"""What a JobManager would recover from an HA store, and the part that Flink's Kubernetes HA and ZooKeeper HA have in common."""
from __future__ import annotations

import abc
import urllib.parse
from dataclasses import dataclass, field

from tests.deletion import flink_format
from tests.deletion.storage import Storage, read

#: The key of an HA entry is (job ID, checkpoint number), or has one of these in place of the number.
GRAPH, COUNTER = -2, -1
Entries = dict[tuple[str, int], bytes]


@dataclass
class Pointer:
    """A retained checkpoint, or the restore path of a job that has none yet."""

    number: int
    uri: str  # empty if the completedCheckpoint file is missing
    claimed: bool
    handle_file: str | None = None  # the completedCheckpoint file, or the checkpoint object
    is_restore_path: bool = False
    object: str = field(default="", compare=False)  # the URI of the plugin's checkpoint object
    is_legacy: bool = field(default=False, compare=False)  # restored in LEGACY mode, which Flink registers as a savepoint
    state_id: str = field(default="", compare=False)  # the name of an exclusive state file, which newer plugins commit


@dataclass
class StoredJob:
    has_graph: bool = False
    graph_file: str | None = None
    checkpoints: list[Pointer] = field(default_factory=list)  # oldest first
    counter: int = 1
    discards: list[Pointer] = field(default_factory=list)

    def use_restore_path(self, graph: bytes) -> None:
        if not self.checkpoints and (found := flink_format.uris(graph)):
            name = found[0].rstrip("/").rpartition("/")[2]
            number = int(name.split("-")[2]) if name.startswith("point-") else int(name.rpartition("-")[2], 10 if "/chk-" in found[0] else 16)
            self.checkpoints = [Pointer(number, found[0], flink_format.claims_restore_path(graph), is_restore_path=True)]


class HaStore(abc.ABC):
    name: str
    location: str  # the value of --from and --to
    options: list[str]  # the options that name the store as a source

    @abc.abstractmethod
    def jobs(self, cluster: str) -> dict[str, StoredJob]:
        """The jobs that have a job graph or a checkpoint."""


class FlinkHaStore(HaStore):
    """An HA service of Flink itself, whose entries are handles of files in high-availability.storageDir."""

    has_delete_marker: bool

    def __init__(self, storage: Storage) -> None:
        self._storage = storage

    @abc.abstractmethod
    def entries(self, cluster: str) -> Entries:
        """A counter is returned in decimal digits."""

    @abc.abstractmethod
    def put(self, cluster: str, job: str, number: int, value: bytes | None) -> None:
        """None removes the entry."""

    @abc.abstractmethod
    def set_counter(self, cluster: str, job: str, value: int) -> None: ...

    @abc.abstractmethod
    def drop(self, cluster: str, job: str = "") -> None:
        """Removes the checkpoints and the counter of a job, or all HA data of the cluster."""

    @abc.abstractmethod
    def scale(self, cluster: str, replicas: int | None) -> None:
        """Starts (1), suspends (0) or deletes (None) the JobManager."""

    def add(self, cluster: str, job: str, number: int, data: bytes, suffix: str, length: int = 0) -> str:
        """Writes the file of an entry, and then the entry. Returns the path of the file."""
        kind = "submittedJobGraph" if number == GRAPH else "completedCheckpoint"
        path = f"{self._storage.ha_directory}/{cluster.rpartition('/')[2]}/{kind}{suffix}"
        self._storage.write(path, data, length)
        self.put(cluster, job, number, flink_format.state_handle(self._storage.uri(path), length or len(data), self.has_delete_marker))
        return path

    def jobs(self, cluster: str) -> dict[str, StoredJob]:
        jobs: dict[str, StoredJob] = {}
        graphs = {}
        for (job_id, number), value in sorted(self.entries(cluster).items()):
            job = jobs.setdefault(job_id, StoredJob())
            if number == COUNTER:
                job.counter = int(value)
                continue
            path = self._storage.path_of(urllib.parse.unquote(flink_format.uris(value)[0]))
            data = read(path) or b""
            if number == GRAPH:
                job.has_graph, job.graph_file, graphs[job_id] = bool(data), path, data
            else:
                job.checkpoints.append(Pointer(number, flink_format.uris(data)[0] if data else "", flink_format.is_claimed(data), path))
        for job_id, graph in graphs.items():
            jobs[job_id].use_restore_path(graph)
        return {job_id: job for job_id, job in jobs.items() if job.graph_file or job.checkpoints}
