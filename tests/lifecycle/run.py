"""Runs one history on one HA service, and checks it against a model of the job's state. The run stops at its first problem."""
from __future__ import annotations

import collections
import contextlib
import copy
import hashlib
import json
import os
import re
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.e2e.restorability_flink import Oracle
from tests.lib.failure import Failure
from tests.lib.holdfastd import Holdfastd
from tests.lifecycle.history import CHANGES, CLEANUPS, History
from tests.lifecycle.services import CLUSTER, Plugin, Service
from tests.lifecycle.session import Session

READ, WRITE, FAIL, FINISH = range(4)  # as in Commands.java
NAME = "orders"  # of the job, its predecessor and its successor
KEYS = 8  # each round overwrites keys 0 to 7, and writes 8 more that no later round touches
VALUE_BYTES, LARGE_VALUE_BYTES = 1500, 40_000
OLD_S = 40 * 86400
#: Exit codes of a cleanup: success, nothing of that name, and files that Flink changed after the plan.
CLEANUP_CODES = (0, 4, 5)
VERDICTS = {0: "restorable", 8: "not checked", 10: "not restorable"}

# FIFO never rewrites a file, and drops none below 1 GB. With NONE, the 20th file in level 0 would block each flush.
_ROCKSDB = {"state.backend.type": "rocksdb", "execution.checkpointing.incremental": "true", "state.backend.rocksdb.compaction.style": "FIFO"}
_MERGED = {"execution.checkpointing.file-merging.enabled": "true"}
_BACKENDS = {
    "heap": {"state.backend.type": "hashmap"},
    "heap-merged": {"state.backend.type": "hashmap", **_MERGED},
    "heap-changelog": {"state.backend.type": "hashmap", "state.changelog.enabled": "true", "state.changelog.periodic-materialize.enabled": "false"},
    "rocksdb": _ROCKSDB,
    "rocksdb-merged": {**_ROCKSDB, **_MERGED},
    "rocksdb-changelog": {**_ROCKSDB, "state.changelog.enabled": "true", "state.changelog.periodic-materialize.interval": "100 ms"},
    "forst": {"state.backend.type": "forst", "execution.checkpointing.incremental": "true", "execution.async-state.active-buffer-timeout": "5",
              "state.backend.forst.compaction.style": "FIFO"}}
# The run triggers each checkpoint, and the first failure of a job is final.
_JOB_OPTIONS = {"execution.checkpointing.interval": "300 d", "execution.checkpointing.min-pause": "300 d", "execution.checkpointing.timeout": "60 s",
                "execution.checkpointing.data-inline-threshold": "1 kb", "restart-strategy.type": "none",
                "execution.buffer-timeout.interval": "0 ms", "state.backend.rocksdb.memory.managed": "false"}
_CLUSTER_OPTIONS = {
    "high-availability.cluster-id": CLUSTER, "taskmanager.numberOfTaskSlots": "5", "state.changelog.storage": "filesystem",
    "taskmanager.memory.segment-size": "4 kb", "taskmanager.memory.network.min": "1m", "taskmanager.memory.network.max": "1m",
    "taskmanager.memory.managed.size": "160m", "taskmanager.network.sort-shuffle.min-buffers": "16", "rest.server.numThreads": "1",
    "execution.checkpointing.externalized-checkpoint-retention": "NO_EXTERNALIZED_CHECKPOINTS", "heartbeat.timeout": "300 s",
    "cluster.registration.error-delay": "100 ms", "cluster.registration.refused-registration-delay": "100 ms"}
_ADAPTIVE = {"jobmanager.scheduler": "adaptive", **{f"jobmanager.adaptive-scheduler.{name}": "0 ms" for name in (
    "resource-stabilization-timeout", "scaling-interval.min", "max-delay-for-scale-trigger",  # Flink 1.20
    "submission.resource-stabilization-timeout", "executing.resource-stabilization-timeout", "executing.cooldown-after-rescaling",
    "rescale-trigger.max-delay")}}


class Problem(Exception):
    """kind: one of FLINK_PROBLEMS, or a fault of Holdfast whatever the other service does."""

    def __init__(self, kind: str, detail: str) -> None:
        super().__init__(f"{kind}: {detail}")
        self.kind, self.detail = kind, detail


#: What Flink itself may cause, and what is therefore compared between the services.
FLINK_PROBLEMS = ("status", "state", "files", "request", "checkpoint ID", "leak")


@dataclass
class LedgerState:
    keyed: dict[int, int] = field(default_factory=dict)  # key -> the round that wrote it last
    listed: set[int] = field(default_factory=set)


State = dict[str, LedgerState]  # by operator


@dataclass(eq=False)
class Job:
    id: str
    operators: tuple[str, ...]
    backend: str
    parallelism: int
    state: State = field(default_factory=dict)
    durable: State = field(default_factory=dict)  # what a recovery must produce
    retained: list[dict[str, Any]] = field(default_factory=list)  # Flink's checkpoints when they were last read
    is_from_metadata: bool = False  # the plugin has recovered its newest checkpoint from _metadata

    @property
    def ledgers(self) -> list[str]:
        return [name for name in self.operators if name != "stateless"]

    @property
    def files(self) -> set[str]:
        return {path for checkpoint in self.retained for path in checkpoint["files"]}


def _new_job(name: str, operators: tuple[str, ...] = ("main",), backend: str = "heap", parallelism: int = 1) -> Job:
    job = Job(hashlib.sha256(name.encode()).hexdigest()[:32], operators, backend, parallelism)
    job.durable = {ledger: LedgerState() for ledger in job.ledgers}
    return job


def _state_of(ledgers: Iterable[str], replies: Iterable[dict[str, Any]]) -> State:
    found = {ledger: LedgerState() for ledger in ledgers}
    for reply in replies:
        ledger = found[reply["operator"]]
        ledger.listed.update(reply["list"])
        if reply["round"] != "absent":
            ledger.keyed[reply["key"]] = reply["round"]
    return found


def _differences(found: State, expected: State) -> Iterator[str]:
    for name, ledger in expected.items():
        if found[name].listed != ledger.listed:
            yield f"the list of {name} has rounds {found[name].listed} instead of {ledger.listed}"
        for key in sorted({*found[name].keyed, *ledger.keyed}):
            if found[name].keyed.get(key) != ledger.keyed.get(key):
                yield f"key {key} of {name} is of round {found[name].keyed.get(key)} instead of {ledger.keyed.get(key)}"


def _files(directory: Path) -> list[Path]:
    return [Path(parent, name) for parent, _, names in os.walk(directory) for name in names]


def _missing(paths: Iterable[str | Path]) -> list[str]:
    return sorted(str(path) for path in paths if not os.path.exists(path))


def _local(pointer: str) -> Path:
    return Path("/" + pointer.removeprefix("file:").lstrip("/"))


class Run:
    def __init__(self, history: History, service: Service, flink: Oracle, cleans: bool = True, session: Session | None = None) -> None:
        """cleans: False leaves out the cleanup commands, to show whether they caused a problem. session: `flink run` also restores each path of `recover` there."""
        self.session = session
        self.history, self.service, self.flink, self.cleans = history, service, flink, cleans
        self.data = service.work / "data"
        self.ha = service.work / "ha"
        self.steps = ["start"]  # those that have begun
        self.counts: collections.Counter[str] = collections.Counter()  # evidence that the checks had something to check
        self._log_start = flink.log.stat().st_size
        self._round = 0
        self._jobs: list[Job] = []  # those that run
        self._kept: set[str] = set()  # files outside the running jobs' checkpoints that must exist
        self._unclaimed: set[str] = set()  # files of a snapshot that only a retention may delete
        self._next_id: int | None = None  # of the job's next checkpoint, until a failover lets the counter skip
        self._has_damaged = False
        self._snapshot_files: set[str] = set()
        self._start: tuple[str, State] | None = None  # the snapshot that the job was started from
        self.bystander = _new_job("bystander")
        self.job = _new_job("job", CHANGES[history.change][1], history.backend, history.parallelism)

    def execute(self) -> None:
        """Raises Problem."""
        try:
            self._start_cluster()
            self._submit(self.bystander)
            self._checkpoint(self.bystander)
            self._start_job()
            for number, step in enumerate(self.history.steps, 1):
                self._take(f"{number} {step}", step)
            self.steps.append("end")
            successor = self._end_job()
            for number, step in enumerate(self.history.after_end, 1):
                self._take(f"end+{number} {step}", step)
            if successor and self.history.recovers:
                self.steps.append("recover")
                successor = self._recover(*successor)
            if successor:
                self.steps.append("successor")
                self._restore_successor(*successor)
            self.steps.append("last")
            self._check_state(self.bystander)
            self._cancel(self.bystander)
            self._call("stop")
        except Failure as failure:
            problem = Problem("request", f"{str(failure).partition('; Flink')[0][:300]} ({self._cause()})")
            self.flink.replace_stuck()
            raise problem from failure
        except Problem:
            with contextlib.suppress(Failure):
                self._call("stop")
            raise

    def _take(self, label: str, step: str) -> None:
        self.steps.append(label)
        if step in CLEANUPS:
            self._clean(step)
        elif step == "outage":
            self._outage()
        elif step == "failover-file-put-back":
            self._failover("", self._put_back)
        elif step.startswith("failover"):
            self._failover(step.partition("-objects-")[2])
        else:
            {"checkpoint": lambda: self._checkpoint(self.job), "savepoint": self._savepoint, "rescale": self._rescale, "recreate": self._recreate}[step]()
        self._check_files("files")

    # Flink

    def _call(self, action: str, job: Job | None = None, **fields: object) -> str:
        return self.flink.call(action, CLUSTER, **({"job": job.id} if job else {}), **fields)

    def _cause(self) -> str:
        return self.flink.cause(self._log_start)

    def _start_cluster(self) -> None:
        self.flink.start(CLUSTER, {**_CLUSTER_OPTIONS, **self.service.flink_options, **(_ADAPTIVE if self.history.adaptive else {}),
                                   "execution.checkpointing.num-retained": str(self.history.retained), "high-availability.storageDir": self.ha.as_uri(),
                                   "state.changelog.dstl.dfs.base-path": (self.data / "changelog").as_uri()})

    def _submit(self, job: Job, externalized: bool = False, has_directory: bool = True, restore: tuple[str, str, State] | None = None) -> None:
        """restore: the path, the claim mode, and the state in the snapshot."""
        options = {**_JOB_OPTIONS, **_BACKENDS[job.backend], "parallelism.default": str(job.parallelism)}
        if job is not self.bystander:
            options["pipeline.name"] = NAME
        if has_directory:
            # Without the daemon, `holdfast recover` needs a directory that has no other program's jobs.
            is_apart = self.history.recovers and job is self.bystander
            options["execution.checkpointing.dir"] = ((self.service.work / "apart" if is_apart else self.data) / "checkpoints").as_uri()
        if externalized:
            options["execution.checkpointing.externalized-checkpoint-retention"] = "RETAIN_ON_CANCELLATION"
        if self.history.snapshot in ("native", "state-processor") and job is self.job:
            # After these savepoints, Flink fails or not on any HA service, depending on when it first materializes.
            options["state.changelog.periodic-materialize.enabled"] = "false"
        if restore:
            path, claim, state = restore
            # With file merging, even a stateless operator has a state handle.
            drops_state = self.history.change == "stateful-removed" or (self.history.change == "stateless-removed" and "merged" in self.history.backend_before)
            options |= {"execution.state-recovery.path": path, "execution.state-recovery.claim-mode": claim,
                        "execution.state-recovery.ignore-unclaimed-state": str(drops_state)}
            job.durable |= {ledger: state[ledger] for ledger in job.ledgers if ledger in state}
        self._log_start = self.flink.log.stat().st_size
        self._call("submit", job, operators=job.operators, options=options)
        self._jobs.append(job)
        self._await_restored(job)

    def _await_restored(self, job: Job) -> None:
        self._expect(job, self._call("await-running", job, parallelism=job.parallelism), "RUNNING")
        job.state = copy.deepcopy(job.durable)
        job.retained = json.loads(self._call("retained", job))
        self._check_state(job)

    def _expect(self, job: Job, status: str, expected: str) -> None:
        if status != expected:
            role = "the bystander" if job is self.bystander else "the job"
            cause = self._call("failure", job)[:400] if status == "FAILED" else self._cause()
            raise Problem("status", f"{role} is {status} instead of {expected} ({cause})")

    def _send(self, job: Job, commands: list[list[int]]) -> list[dict[str, Any]]:
        count = len(commands) * len(job.ledgers)
        replies: list[dict[str, Any]] = json.loads(self._call("send", job, commands=commands, replies=count))
        if len(replies) < count:
            self._expect(job, self._call("status", job), "RUNNING")
        return replies

    def _next_writes(self, state: State, value_bytes: int = VALUE_BYTES) -> list[list[int]]:
        """The commands of a new round, which are applied to the keyed state of the model."""
        self._round += 1
        keys = [*range(KEYS), *range(self._round * KEYS, (self._round + 1) * KEYS)]
        for ledger in state.values():
            ledger.keyed |= dict.fromkeys(keys, self._round)
        return [[WRITE, key, self._round, value_bytes] for key in keys]

    def _write(self, job: Job) -> None:
        is_large = self.history.snapshot == "no-directory-large" and job is self.job and not job.state["main"].keyed
        self._send(job, self._next_writes(job.state, LARGE_VALUE_BYTES if is_large else VALUE_BYTES))
        for ledger in job.state.values():
            ledger.listed.add(self._round)

    def _check_state(self, job: Job) -> None:
        """Reads every key that any job of the run has written, so state that must be absent is checked too."""
        found = _state_of(job.ledgers, self._send(job, [[READ, key, 0, 0] for key in range((self._round + 1) * KEYS)]))
        if found != job.state:
            raise Problem("state", f"job {job.id}: " + "; ".join(_differences(found, job.state))[:500])

    def _check_files(self, kind: str) -> None:
        needed = self._kept.union(self._unclaimed, *(job.files for job in self._jobs))
        if missing := _missing(needed):
            raise Problem(kind, f"{len(missing)} of {len(needed)} needed files are missing, such as {missing[0]}")
        self.counts["files checked"] += len(needed)

    def _check_state_ids(self, job: Job) -> None:
        """A delayed discard must be able to recognize the `_metadata` of each backend."""
        for entry in self.service.entries(job.id) if isinstance(self.service, Plugin) else ():
            metadata = Path((entry["pointer"] or "").removeprefix("file:")) / "_metadata"
            state_id = entry["properties"].get("state_id")
            if state_id is not None and metadata.exists():
                if state_id.encode() not in metadata.read_bytes() or (job.state and not state_id):
                    raise Problem("state ID", f"{metadata} does not contain the state ID '{state_id}'")
                self.counts["state IDs checked"] += 1

    def _checkpoint(self, job: Job) -> str:
        before = job.retained[-1]["files"] if job.retained else []
        self._write(job)
        pointer = self._call("checkpoint", job)
        job.durable, job.is_from_metadata = copy.deepcopy(job.state), False
        job.retained = json.loads(self._call("retained", job))
        self._check_state_ids(job)
        if job is self.job:
            newest = job.retained[-1]
            if self._next_id not in (None, newest["id"]):
                raise Problem("checkpoint ID", f"the first checkpoint has ID {newest['id']} instead of {self._next_id}")
            self._next_id = None
            self.counts["checkpoints"] += 1
            self.counts["checkpoints that reuse files"] += bool(set(before) & set(newest["files"]))
            self.counts["checkpoints that reuse files of the snapshot"] += bool(self._snapshot_files & set(newest["files"]))
        return pointer

    def _savepoint_fields(self, job: Job, form: str = "") -> dict[str, str]:
        return {"directory": (self.data / "savepoints").as_uri(), "format": form or ("CANONICAL" if job.backend == "heap" else "NATIVE")}

    def _cancel(self, job: Job) -> None:
        self._call("cancel", job)
        self._await_end(job, "CANCELED")

    def _await_end(self, job: Job, status: str) -> None:
        self._expect(job, self._call("await-end", job), status)
        self._call("await-cleanup", job)
        if job in self._jobs:
            self._jobs.remove(job)
        if (left := self._objects(job)) and not (status == "FAILED" and job.is_from_metadata):
            raise Problem("objects", f"{len(left)} checkpoint objects remain after the job's end, such as {left[0]}")

    def _objects(self, job: Job) -> list[Path]:
        return _files(self.ha / CLUSTER / f"checkpoints_{job.id}")

    # The start

    def _start_job(self) -> None:
        history, job = self.history, self.job
        restore = None
        if history.restores:
            self.steps.append("predecessor")
            path, state = self._bootstrap() if history.snapshot == "state-processor" else self._run_predecessor()
            restore, self._start = (path, history.claim, state), (path, copy.deepcopy(state))
            self._backdate()
            if history.same_job_id:
                self._failover("")
        self.steps.append("submission")
        with self._verified([_local(restore[0])] if restore else None):
            self._submit(job, history.externalized, history.has_directory, restore)
        self._snapshot_files = job.files
        self._unclaimed = job.files if history.claim == "NO_CLAIM" else set()
        self._next_id = job.retained[-1]["id"] + 1 if restore else 1

    def _bootstrap(self) -> tuple[str, State]:
        job = _new_job("bootstrap", CHANGES[self.history.change][0], "heap", self.history.parallelism_before)
        path = (self.data / "savepoints" / "savepoint-000000-000000000000").as_uri()
        self._call("bootstrap", job, operators=job.ledgers, commands=self._next_writes(job.durable), path=path,
                   options={"parallelism.default": str(job.parallelism), "execution.checkpointing.data-inline-threshold": "1 kb"})
        self._await_end(job, "FINISHED")
        return path, job.durable

    def _run_predecessor(self) -> tuple[str, State]:
        history = self.history
        job = _new_job("job" if history.same_job_id else "predecessor", CHANGES[history.change][0], history.backend_before, history.parallelism_before)
        self._submit(job, externalized=history.snapshot == "retained")
        self._checkpoint(job)
        if history.snapshot == "retained":
            path = self._checkpoint(job)
            self._cancel(job)
        else:
            self._write(job)
            path = self._call("stop-with-savepoint", job, **self._savepoint_fields(job, history.snapshot.upper()))
            self._await_end(job, "FINISHED")
        return path, job.state

    def _backdate(self) -> None:
        """Makes the predecessor's files old enough for a retention."""
        for path in _files(self.data):
            if self.bystander.id not in path.parts:
                with contextlib.suppress(FileNotFoundError):  # Flink is still deleting
                    modified = path.stat().st_mtime - OLD_S
                    os.utime(path, (modified, modified))

    # The steps

    def _savepoint(self) -> None:
        """An intermediate savepoint is no point of recovery."""
        self._write(self.job)
        self._kept |= set(map(str, _files(_local(self._call("savepoint", self.job, **self._savepoint_fields(self.job))))))
        self._next_id = None

    def _outage(self) -> None:
        """Enough checkpoints that failsafe mode deletes some of them."""
        with self.service.outage(self.ha):
            for _ in range(self.history.retained + 3):
                self._checkpoint(self.job)
                self._check_files("files")

    def _rescale(self) -> None:
        self.job.parallelism = 3 - self.job.parallelism
        self._call("rescale", self.job, parallelism=self.job.parallelism)
        self._await_restored(self.job)
        self._next_id = None

    def _recreate(self) -> None:
        """The deployment is deleted, and created again with the same job ID and without state."""
        self._call("stop")
        self.service.delete_cluster()
        self._jobs.clear()
        self.ha = self.service.work / "ha-recreated"
        self._start_cluster()
        self.bystander, self.job = _new_job("second bystander"), _new_job("job")
        self._submit(self.bystander)
        self._submit(self.job)
        self._next_id = 1

    def _failover(self, damage: str, while_stopped: Callable[[], None] = lambda: None) -> None:
        for job in self._jobs:
            self._write(job)  # the recovery must not have this round
        self._call("stop")
        while_stopped()
        self._check_files("files")
        job = self.job
        runs = job in self._jobs
        damaged = bool(runs and job.retained and damage and self.service.name == "plugin")
        if damaged:
            self._damage(job, damage)
        self._log_start = self.flink.log.stat().st_size
        self._next_id = None
        retained = [(each, each.retained) for each in self._jobs]
        with self._verified([CLUSTER, job.id, *self.service.cluster_source] if runs else None):
            self._start_cluster()
            for each in self._jobs:
                self._await_restored(each)
        if not runs:
            self._expect(job, self._call("await-end", job), "ABSENT")
        self.counts["recoveries"] += runs
        fell_back = any(self._was_read_from_metadata(each, checkpoints) for each, checkpoints in retained)
        self.counts["recoveries from _metadata"] += fell_back
        job.is_from_metadata = any(each is job and self._was_read_from_metadata(job, checkpoints[-1:]) for each, checkpoints in retained)
        if damaged != fell_back and (damaged or not self._has_damaged):
            raise Problem("fallback", f"the plugin logged {'a' if fell_back else 'no'} recovery from _metadata")

    def _was_read_from_metadata(self, job: Job, checkpoints: list[dict[str, Any]]) -> bool:
        with open(self.flink.log, "rb") as log:
            log.seek(self._log_start)
            found = re.findall(Holdfastd.from_metadata, log.read().decode("utf-8", "replace"))
        return any((str(checkpoint["id"]), job.id) in found for checkpoint in checkpoints)

    def _damage(self, job: Job, damage: str) -> None:
        self._has_damaged = True
        newest = [path for path in self._objects(job) if path.name.startswith(f"checkpoint-{job.retained[-1]['id']}-")]
        if not newest and not self.counts["recoveries from _metadata"]:
            raise Problem("objects", f"checkpoint {job.retained[-1]['id']} has no object")
        for path in newest if damage == "newest-removed" else self._objects(job):
            content = path.read_bytes()
            if damage.endswith("removed"):
                path.unlink()
            else:
                path.write_bytes(content[:len(content) // 2] if damage == "truncated" else bytes(len(content)))

    # The CLI

    @contextlib.contextmanager
    def _verified(self, arguments: list[Any] | None) -> Iterator[None]:
        """The verdict of `checkpoints verify` must agree with the restore in the block."""
        if arguments is None:
            yield
            return
        done = self.service.cli("checkpoints", "verify", *arguments)
        verdict = VERDICTS.get(done.returncode, f"exit code {done.returncode}")
        self.counts[f"verify: {verdict}"] += 1
        try:
            yield
        except Problem as problem:
            raise Problem(problem.kind, f"{problem.detail}; verify: {verdict}") from problem
        if verdict != "restorable":
            raise Problem("verify", f"the job was restored, but the verdict was {verdict}: {' '.join((done.stdout + done.stderr).split())[:500]}")

    def _succeed(self, *arguments: object) -> str:
        done = self.service.cli(*arguments)
        if done.returncode:
            raise Problem("recover", f"{arguments[0]} exited with code {done.returncode}: {' '.join((done.stdout + done.stderr).split())[:500]}")
        return done.stdout

    def _put_back(self) -> None:
        """A shared file of a mirrored job is deleted. The next JobManager recovers the job without a resubmission."""
        mirror = self.service.work / "mirror"
        self._succeed("checkpoints", "mirror", self.data / "checkpoints" / self.job.id, mirror)
        os.unlink(min(path for path in self.job.files if f"/{self.job.id}/shared/" in path))
        self._succeed("recover", CLUSTER, NAME, "--folder", mirror, "--yes", *self.service.cluster_source)
        self.counts["files put back"] += 1

    def _run_from_recover(self, expected: str, state: State) -> str:
        """`flink run -s $(holdfast recover NAME -q)`. Returns the path."""
        arguments = self.service.recover_arguments(NAME, self.data)
        # Without a record, deleted checkpoints look like a stop with a savepoint, so the command requires the savepoint directory.
        if not isinstance(self.service, Plugin) and self.history.end != "stop" and not self.history.externalized:
            if (code := self.service.cli("recover", *arguments, "-q").returncode) != 8:
                raise Problem("recover", f"the exit code is {code}, although the job may have been stopped with a savepoint")
            (self.data / "savepoints").mkdir(exist_ok=True)
            arguments += ["--folder", self.data / "savepoints"]
        path = self._succeed("recover", *arguments, "-q").removesuffix("\n")
        if _local(path) != _local(expected):
            raise Problem("recover", f"the path is {path!r} instead of {expected}")
        self.counts["paths from recover"] += 1
        if self.session:
            options = {**_JOB_OPTIONS, **_BACKENDS[self.job.backend]}
            if (found := _state_of(self.job.ledgers, self.session.read_state(path, (self._round + 1) * KEYS, options))) != state:
                raise Problem("recover", f"after `flink run -s {path}`, " + "; ".join(_differences(found, state))[:500])
            self.counts["restores with `flink run`"] += 1
        return path

    def _recover(self, expected: str, state: State) -> tuple[str, State]:
        self._call("stop")
        path = self._run_from_recover(expected, state)
        if isinstance(self.service, Plugin):
            self.service.restart()
            path = self._run_from_recover(expected, state)
        self.service.delete_cluster()
        self._jobs.clear()
        self.ha = self.service.work / "ha-recovered"
        self._start_cluster()
        self.bystander = _new_job("second bystander")
        self._submit(self.bystander)
        return path, state

    def _clean(self, step: str) -> None:
        if not self.cleans:
            return
        self._check_files("files")
        service, job = self.service, self.job
        # A materialization is not referenced until the next checkpoint, so only a real minimum age protects it.
        run = ["gc", "run", "--yes", *service.apply, "--min-age", "10m" if job.backend == "rocksdb-changelog" else "0s"]
        commands: list[list[object]] = [[*run, "--folder", self.data, *service.source]]
        if step == "gc" and job in self._jobs and self.history.has_directory:
            changelog = self.data / "changelog" / job.id
            commands = [[*run, CLUSTER, job.id, *service.cluster_source, *(["--changelog-folder", changelog] if changelog.exists() else [])]]
        elif step == "retention":
            commands[0] += ["--older-than", "30d", "--savepoints-older-than", "30d"]
            self._unclaimed = set()
        elif step == "gc-ha-folder":
            commands = [["gc", "run", "--yes", *service.apply, "--min-age", "0s", "--ha-folder", self.ha, *service.source]]
        elif step == "purge":
            commands = [["gc", "purge", "--yes", "--older-than", "0s", option, directory, *service.source]
                        for option, directory in (("--folder", self.data), ("--ha-folder", self.ha))]
        if step == "gc":
            self._plant_garbage()
        trash, objects = self._trash(), [path for each in self._jobs for path in self._current_objects(each)]
        for command in commands:
            done = service.cli(*command)
            self.counts[f"{step}: exit code {done.returncode}"] += 1
            with open(service.work / "cli.log", "a", encoding="utf-8") as log:
                log.write(f"$ holdfast {' '.join(map(str, command))}\n{done.stdout}{done.stderr}exit code {done.returncode}\n")
            self._check_files("cleanup")
            if done.returncode not in CLEANUP_CODES:
                raise Problem("cleanup", f"exit code {done.returncode}: {' '.join(done.stderr.split())[-500:]}")
        if missing := _missing(objects):
            raise Problem("cleanup", f"the object of a retained checkpoint was deleted: {missing[0]}")
        self.counts[f"{step}: files"] += abs(self._trash() - trash)

    def _plant_garbage(self) -> None:
        """A sweep that deletes this file has not just skipped the directory."""
        shared = self.data / "checkpoints" / self.job.id / "shared"
        with contextlib.suppress(FileNotFoundError):
            (garbage := shared / str(uuid.uuid4())).write_bytes(b"unreferenced")
            os.utime(garbage, (time.time() - 2 * OLD_S,) * 2)

    def _current_objects(self, job: Job) -> list[Path]:
        prefixes = tuple(f"checkpoint-{checkpoint['id']}-" for checkpoint in job.retained)
        return [] if self._has_damaged else [path for path in self._objects(job) if path.name.startswith(prefixes)]

    def _trash(self) -> int:
        return sum("trash" in path.parts for directory in (self.data, self.ha) for path in _files(directory))

    # The end

    def _end_job(self) -> tuple[str, State] | None:
        """Returns the snapshot that the job leaves for a successor, and its state."""
        history, job = self.history, self.job
        successor = self._start if history.recovers else None
        if history.end == "kill":
            self._write(job)  # the successor must not have this round
            return job.retained[-1]["pointer"], job.durable
        if history.end == "stop":
            self._write(job)
            successor = (self._call("stop-with-savepoint", job, **self._savepoint_fields(job)), job.state)
            self._kept |= set(map(str, _files(_local(successor[0]))))
            self._await_end(job, "FINISHED")
        elif history.end == "cancel":
            self._cancel(job)
        elif history.end == "fail":
            self._call("send", job, commands=[[FAIL]], replies=0)
            self._await_end(job, "FAILED")
        else:
            self._call("send", job, commands=[[FINISH]], replies=0)
            if history.adaptive:
                self._call("checkpoint-until-end", job)
            self._await_end(job, "FINISHED")
        self._check_record(successor[0] if successor and history.end == "stop" else None)
        # The plugin cannot tell this failure from a failed recovery, which must not delete state.
        is_kept = history.end == "fail" and job.is_from_metadata and history.has_directory
        self.counts["failures that keep their checkpoints after a recovery from _metadata"] += is_kept
        if is_kept or (history.externalized and history.end in ("cancel", "fail")):
            # After an outage, the store can list more checkpoints. Flink's own HA leaves the configured number.
            self._kept |= {path for checkpoint in job.retained[-history.retained:] for path in checkpoint["files"]}
            if job.retained:
                successor = (job.retained[-1]["pointer"], job.durable)
        elif left := [path for path in job.files - self._snapshot_files if path.endswith("/_metadata") and os.path.exists(path)]:
            raise Problem("leak", f"{left[0]} remains although the job retains no checkpoint")
        self._check_files("files")
        return successor

    def _check_record(self, savepoint: str | None) -> None:
        """The plugin finds Flink's savepoints only after its JobManager has completed a checkpoint."""
        if not isinstance(self.service, Plugin):
            return
        run = self.service.newest_run(self.job.id)
        status = {"cancel": "canceled", "fail": "failed"}.get(self.history.end, "finished")
        is_savepoint_wrong = savepoint and self.history.steps[-1:] == ("checkpoint",) and (run["last_savepoint"] or {}).get("path") != savepoint
        if run["status"] != status or not run["name"] or bool(run["cause"]) != (status == "failed") or is_savepoint_wrong:
            raise Problem("record", f"the job has ended as {status}, with the savepoint {savepoint}, but its record is {run}")

    def _restore_successor(self, path: str, state: State) -> None:
        successor = _new_job("successor", self.job.operators, self.job.backend, self.job.parallelism)
        try:
            with self._verified([_local(path)]):
                self._submit(successor, restore=(path, "LEGACY" if "changelog" in successor.backend else "NO_CLAIM", state))
        except Problem as problem:
            is_predicted = problem.kind == "status" and problem.detail.endswith("verify: not restorable")
            if not (is_predicted and self.history.may_have_wrong_metadata and self.history.end != "stop"):
                raise
            self.counts["restores after the end that FLINK-39964 prevents"] += 1
            self._await_end(successor, "FAILED")
            return
        self.counts["restores after the end"] += 1
        self._cancel(successor)
