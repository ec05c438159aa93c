"""The state of one history: the model's clusters and jobs, what users have given up or pinned, the trace and the findings."""
from __future__ import annotations

import functools
import os
import random
import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeVar

from tests.deletion import flink_format
from tests.deletion.daemon import Session
from tests.deletion.ha_store import Entries, HaStore, Pointer, StoredJob
from tests.deletion.sandbox import Sandbox
from tests.deletion.storage import REMOTE_ROOTS, read

if TYPE_CHECKING:
    from tests.deletion.generator.oracle import Change

T = TypeVar("T")
_JOB_DIRECTORY = re.compile(".*?/[0-9a-f]{32}(?=/|$)")
_STEPS_DURING_A_PAUSE = ("checkpoint", "checkpoint", "start", "submit", "crash", "cancel", "pin", "gc", "undo")


class Diverged(Exception):
    """After this finding the model no longer describes the system, so the history ends."""


@dataclass
class PendingCheckpoint:
    number: int
    files: list[str]  # URIs; the private file is the first
    started: float


@dataclass(eq=False)
class Job:
    """A running job. Files and directories are URIs."""

    id: str
    directory: str
    retained: list[Pointer]
    num_retained: int
    counter: int
    shared: list[str]  # the files that the next checkpoint may reuse
    late_directory: str = ""  # where the job writes files that only a later checkpoint references
    merges_files: bool = False
    late: dict[str, float] = field(default_factory=dict)  # those files, with the time of writing
    pending: PendingCheckpoint | None = None
    unreported_discards: list[int] = field(default_factory=list)


@dataclass(eq=False)
class Cluster:
    name: str
    is_application: bool
    store: HaStore
    checkpoint_directory: str = ""  # a URI
    creates_subdirectory: bool = True
    is_running: bool = False
    is_deleted: bool = False
    was_imported: bool = False
    has_interrupted_import: bool = False
    starts: int = 0
    owner: int = 0
    session: Session | None = None
    jobs: dict[str, Job] = field(default_factory=dict)
    claim_modes: dict[str, str] = field(default_factory=dict)
    restore_paths: dict[str, str] = field(default_factory=dict)
    legacy_files: set[str] = field(default_factory=set)  # restored in LEGACY mode, so Flink never deletes them


@dataclass
class Quarantine:
    cluster: Cluster
    checkpoints: dict[str, list[str]]  # by job ID
    is_deletion: bool = False  # of `clusters delete` or `jobs delete`, in the daemon's trash


@functools.lru_cache(maxsize=4096)
def job_directory(path: str) -> str:
    """The ancestor whose name is a job ID, or ""."""
    match = _JOB_DIRECTORY.match(path)
    return match[0] if match else ""


def is_of_copy(path: str) -> bool:
    """Only `checkpoints copy` or a mirror writes such a file."""
    return "/files/" in path or path.endswith("/_copy")


def is_user_file(path: str) -> bool:
    return "/.holdfast/" not in path


def complete_checkpoints(files: Iterable[str]) -> list[str]:
    """The directories that have a _metadata file, outside the trash."""
    return sorted(path[:-10] for path in files if path.endswith("/_metadata") and is_user_file(path))


def pick(rng: random.Random, choices: Sequence[T]) -> T | None:
    return rng.choice(choices) if choices else None


@dataclass
class Record:
    """An import or an archive that can be undone."""

    path: str
    user: str
    cluster: Cluster
    store: HaStore
    starts: int  # of the cluster, when the command ran
    old_files: dict[str, bytes]  # what the undo must restore
    old_entries: Entries = field(default_factory=dict)
    imported_jobs: dict[str, StoredJob] = field(default_factory=dict)
    is_undone: bool = False
    may_be_undone: bool = False  # an interrupted undo has restored everything, and may have recorded that


class World:
    def __init__(self, sandbox: Sandbox, features: frozenset[str], run_step: Callable[[World, str, int], None]) -> None:
        self.sandbox, self.features, self.run_step = sandbox, features, functools.partial(run_step, self)
        self.storage, self.clock, self.daemon = sandbox.storage, sandbox.clock, sandbox.daemon
        self.kubernetes, self.zookeeper = sandbox.kubernetes, sandbox.zookeeper
        self.stores: list[HaStore] = [self.daemon, self.kubernetes, self.zookeeper]
        self.clusters: list[Cluster] = []
        self.quarantines: dict[str, Quarantine] = {}
        self.abandoned: set[tuple[str, str]] = set()  # (store, cluster): HA data that the cluster will not start from again
        self.half_cleaned: dict[tuple[str, str], object] = {}  # the HA entries that an interrupted batch left; --older-than does not keep them
        self.released: set[str] = set()  # checkpoints that Flink has subsumed or a user has deleted
        self.copied_by_hand: set[str] = set()  # copies that reference the files of their original until an import rewrites them
        self.deleted_by_flink: set[str] = set()  # files
        self.pins: set[str] = set()
        self.written_by_flink: dict[str, str] = {}  # checkpoints, as opposed to copies, with the ID of their job
        self.known_to_daemon: set[str] = set()  # checkpoints of jobs whose restore the daemon has recorded
        self.unrecorded_claims: set[tuple[str, str]] = set()  # (job directory, file): inherited from a claim that the daemon has not seen
        self.imported_files: set[str] = set()
        self.trashed_imports: set[str] = set()  # imported files that the undo of a deletion can bring back
        self.intact_when_deleted: set[str] = set()  # by checkpoints delete or a retention
        self.swept_with_changelog: set[str] = set()  # checkpoint directories
        self.periodic_sweeps = 0
        self.named_stores: set[str] = set()  # by a retention that has moved files
        self.recorded_roots: set[str] = set()  # the directories of those retentions
        self.first_written: dict[tuple[str, bytes], float] = {}  # of each _metadata in a bucket
        self.store_restored = 0.0  # when `holdfast restore` last replaced the metadata store
        self.store_made = self.clock.now()  # when the daemon's metadata store was created or restored
        self.daemon_retentions: list[tuple[str, Change]] = []  # the runs that are not in `undos` yet
        self.undos: list[Callable[[random.Random], None]] = []
        self.imports: list[Record] = []
        self.is_paused = False  # whether a command or a replica is paused while this step runs
        self.trace: list[str] = []
        self.findings: dict[str, int] = {}  # kind -> the length of the trace when it was found
        self.counts: Counter[str] = Counter()

    def has(self, feature: str) -> bool:
        return feature in self.features

    def run_steps_during_a_pause(self, rng: random.Random, more_steps: Sequence[str] = ()) -> None:
        self.is_paused = True
        with self.sandbox.impatient_commands():
            for _ in range(rng.randint(1, 4)):
                self.run_step(rng.choice([*_STEPS_DURING_A_PAUSE, *more_steps]), rng.getrandbits(32))
        self.is_paused = False

    def log(self, text: str) -> None:
        self.trace.append("    " + text if self.is_paused else text)

    def report(self, kind: str, details: object = "") -> None:
        self.log(f"FINDING {kind}: {details}")
        self.findings.setdefault(kind, len(self.trace))

    def fail(self, kind: str, details: object = "") -> None:
        self.report(kind, details)
        raise Diverged

    def spell(self, rng: random.Random, path: str) -> str:
        """A URI or path as a user might type it."""
        uri = self.storage.uri(path)
        if not self.has("spellings"):
            return str(uri)
        if self.storage.is_remote:
            return path.replace(self.storage.root, rng.choice(REMOTE_ROOTS[self.storage.scheme])) + rng.choice(["", "/"])
        return rng.choice(["", "file:", "file://"]) + path.replace(self.storage.root, rng.choice([self.storage.root, self.storage.link])) + rng.choice(["", "/"])

    def references(self, checkpoint: str, files: Mapping[str, bytes] | None = None) -> list[str]:
        """The paths of the state files of a checkpoint, whether they exist or not."""
        data = files.get(checkpoint + "/_metadata") if files is not None else read(checkpoint + "/_metadata")
        return [self.storage.path_of(uri) for uri in flink_format.referenced_files(data or b"")]

    def is_restorable(self, pointer: Pointer) -> bool:
        return bool(pointer.uri and self.storage.checkpoint_files(self.storage.path_of(pointer.uri)))

    def running_jobs(self) -> list[tuple[Cluster, Job]]:
        return [(cluster, job) for cluster in self.clusters for job in cluster.jobs.values()]

    def stored_jobs(self, with_abandoned: bool = False) -> list[tuple[HaStore, Cluster, str, StoredJob]]:
        return [(store, cluster, job_id, job) for cluster in self.clusters for store in self.stores
                if with_abandoned or (store.name, cluster.name) not in self.abandoned for job_id, job in store.jobs(cluster.name).items()]

    def written(self, checkpoint: str) -> float:
        """When the checkpoint was written. An undo does not change that."""
        path = checkpoint + "/_metadata"
        return self.first_written.get((path, self.storage.snapshot().get(path, b"")), os.path.getmtime(path))

    def retained_checkpoints(self, with_abandoned: bool = False) -> set[str]:
        """The directories that an HA store or a quarantine points to."""
        listed = {self.storage.path_of(pointer.uri) for *_, job in self.stored_jobs(with_abandoned) for pointer in job.checkpoints if pointer.uri}
        return listed | {path for each in self.quarantines.values() for paths in each.checkpoints.values() for path in paths}

    def forget_expired_quarantines(self) -> None:
        if self.quarantines:
            kept = [each["id"] for each in self.daemon.get("/v1/trash")["trash"]]
            for cluster in self.clusters:
                kept += [each["id"] for each in self.daemon.get(f"/v1/clusters/default/{cluster.name}/quarantines").get("quarantines", [])]
            self.quarantines = {key: each for key, each in self.quarantines.items() if key in kept}

    def job_directories(self, files: Iterable[str]) -> list[str]:
        """Those in a checkpoint directory that contain a file."""
        return sorted({directory for path in files if is_user_file(path) and (directory := job_directory(path))
                       and os.path.dirname(directory).startswith(self.storage.root + "/cp")})

    def changelog_directory(self, job_id: str) -> str:
        return f"{self.storage.root}/changelog/{job_id}"

    def checkpoint_directory(self, number: int) -> str:
        """With the feature deep-directory, a command that starts in the last one has no reason to search the others."""
        return f"{self.storage.root}/cp{number}" + "/team/checkpoints" * (number == 2 and self.has("deep-directory"))
