"""Measures what one fault did to a cluster. All times come from the timestamps of Flink's logs. README.md defines the values."""
from __future__ import annotations

import itertools
import re
import time
from collections.abc import Callable, Iterable, Sequence

from tests.faults.cluster import POLL_S, Cluster
from tests.faults.results import Outcome
from tests.lib import flink
from tests.lib.failure import Failure, wait_until
from tests.lib.logs import Line, LogFile

#: A job that does not run this long after the end of a fault counts as not recovered.
RECOVERY_LIMIT_S = 120
#: A leader on which the job has failed gets this long to be replaced by one that recovers the job.
FAILED_LIMIT_S = 30
#: A fault that isolates the leader ends after this long at the latest. A ZooKeeper client needs up to 67 s to give up its session.
STEP_DOWN_LIMIT_S = 75
#: The plugin's warm-up prepares a job that does not exist, and finds no checkpoint for it.
RESTORED = r"Restoring job \w+ from (Checkpoint|Savepoint) (\d+) @|^(?!\[holdfast-warmup).*No checkpoint found during restore"
JOB_FAILED = r"Job \w+ reached terminal state FAILED"
SOURCE_RUNNING = r"Source: .* switched from INITIALIZING to RUNNING"
TASK_STATE = r" \(([0-9a-f_]{60,})\) switched from \w+ to (\w+)"
TASKS = 2
Interval = tuple[float, float]


def without(intervals: Iterable[Interval], gap: Interval) -> list[Interval]:
    parts = (part for start, end in intervals for part in ((start, min(end, gap[0])), (max(start, gap[1]), end)))
    return [(start, end) for start, end in parts if start < end]


def overlap(terms: Sequence[Sequence[Interval]]) -> float:
    """The total time that the intervals of different JobManagers have in common."""
    return sum(max(0.0, min(a[1], b[1]) - max(a[0], b[0])) for one, other in itertools.combinations(terms, 2) for a in one for b in other)


class Trial:
    """One fault on one healthy cluster. The fault calls begin() immediately before it takes effect."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.leader = cluster.leader
        self.leader_host = cluster.hosts[self.leader]
        self.start = time.time()
        self.notes: list[str] = []
        #: A checkpoint that the HA service has stored although no JobManager logged its completion.
        self.stored_checkpoint = 0
        self._paused: list[Interval] = []
        self._marks = {log: log.mark() for log in [*cluster.task_logs, *(jobmanager.lines for jobmanager in cluster.flink.jobmanagers)]}

    def begin(self) -> None:
        self.start = time.time()

    def pause_leader(self) -> None:
        self.leader.pause()
        self._paused.append((time.time(), float("inf")))

    def resume_leader(self) -> None:
        self._paused[-1] = (self._paused[-1][0], time.time())
        self.leader.resume()

    # ------------------------------------------------------------------------------------------------------------- events

    def _find(self, logs: Iterable[LogFile], pattern: str) -> list[tuple[Line, re.Match[str]]]:
        """Matches since the trial was created, in order of time."""
        return sorted((found for log in logs for found in log.find(pattern, self._marks.get(log, 0))), key=lambda found: float(found[0].time))

    def _times(self, pattern: str, jobmanagers: Iterable[flink.JobManager] | None = None) -> list[float]:
        logs = [jobmanager.lines for jobmanager in (self.cluster.flink.jobmanagers if jobmanagers is None else jobmanagers)]
        return [line.time for line, _ in self._find(logs, pattern)]

    def takeovers(self) -> list[float]:
        """When a JobManager other than the original leader was granted leadership."""
        return self._times(self.cluster.service.granted, [jobmanager for jobmanager in self.cluster.flink.jobmanagers if jobmanager is not self.leader])

    def _task_starts(self, pattern: str = flink.TASK_RUNNING) -> list[float]:
        return [line.time for line, _ in self._find(self.cluster.task_logs, pattern)]

    def _tasks_run(self) -> bool:
        """Whether all tasks run on the current TaskManager, and were started after the last change of leader."""
        states = {match[1]: (match[2], line.time) for line, match in self.cluster.task_logs[-1].find(TASK_STATE)}
        granted = max(self._times(self.cluster.service.granted), default=0)
        return len([since for state, since in states.values() if state == "RUNNING" and since >= granted]) >= TASKS

    def _terms(self, jobmanager: flink.JobManager) -> list[Interval]:
        """When the JobManager acted as leader during the trial."""
        end = time.time() if jobmanager.alive() else jobmanager.killed_at or jobmanager.lines.refresh().lines[-1].time
        losses = [line for line, _ in jobmanager.losses()]
        terms = [(max(grant.time, self.start), next((loss.time for loss in losses if loss.index > grant.index), end)) for grant, _ in jobmanager.grants()]
        for gap in self._paused if jobmanager is self.leader else ():
            terms = without(terms, gap)
        return terms

    # ------------------------------------------------------------------------------------------------------------ waiting

    def wait_takeover(self) -> None:
        """Waits until a standby leads and runs the job. If that does not happen, the outcome shows it."""
        if _eventually(self.takeovers, RECOVERY_LIMIT_S):
            _eventually(self._tasks_run, FAILED_LIMIT_S)

    def wait_step_down(self) -> None:
        if not _eventually(lambda: not self.leader.leads(), self.start + STEP_DOWN_LIMIT_S - time.time()):
            self.notes.append(f"the old leader had not stepped down after {STEP_DOWN_LIMIT_S} s")

    def wait_jobmaster_stopped(self) -> None:
        """The old leader's JobMaster stops only when its blocked write returns. It then frees a slot that the new leader may be using."""
        if not _eventually(lambda: not self.leader.alive() or self._times("Stopping the JobMaster for job", [self.leader]), STEP_DOWN_LIMIT_S):
            self.notes.append("the old leader's JobMaster did not stop")

    def settle(self, quiet_s: float, checkpoint: bool = True) -> bool:
        """Waits for `quiet_s`, and then until one leader runs the job and completes a checkpoint. Returns whether that happened."""
        time.sleep(quiet_s)
        since, replaced = time.time(), False
        while time.time() < since + RECOVERY_LIMIT_S:
            if not self.cluster.flink.living():
                if replaced:
                    return False
                self.cluster.start_jobmanager()  # as Kubernetes would
                replaced = True
            leader = self.cluster.flink.leader()
            if leader and self._tasks_run():
                completed = self._times(rf"Completed checkpoint \d+ for job {self.cluster.job}", [leader])
                if not checkpoint or max(completed, default=0) > max([since, *self._task_starts()]):
                    return True
            elif leader and any(time.time() > max(failed, since) + FAILED_LIMIT_S for failed in self._times(JOB_FAILED)):
                return False
            time.sleep(2 * POLL_S)
        return False

    # ------------------------------------------------------------------------------------------------------------ outcome

    def state_loss(self, recovered: bool) -> str:
        """How state was lost. Empty if it was not."""
        if self._find(self.cluster.task_logs, "state mismatch"):
            return "the job found a gap in its state"
        completed = self.cluster.flink.history(flink.COMPLETED)
        for jobmanager in self.cluster.flink.jobmanagers:
            restores = self._find([jobmanager.lines], RESTORED)
            for at, (line, match) in enumerate(restores):
                granted = max(grant.time for grant, _ in jobmanager.grants() if grant.index < line.index)
                newest = max([self.stored_checkpoint if jobmanager is not self.leader else 0,
                              *(int(done[1]) for when, done, by in completed if when.time < (line.time if by is jobmanager else granted))])
                if match[1] and int(match[2]) < newest:
                    return f"restored checkpoint {match[2]} instead of {newest}"
                if not match[1] and not any(later[1] == "Savepoint" for _, later in restores[at + 1:]):
                    return "the job restarted without state"
        if not recovered and self._times("Could not retrieve checkpoint|FileNotFoundException.*(chk-|completedCheckpoint)"):
            return "the newest checkpoint was deleted"
        if not recovered and self._times(JOB_FAILED):
            return "the job failed and is not recovered"
        if not recovered and self._times("Successfully recovered 0 persisted job graphs"):
            return "the job graph was deleted"
        return ""

    def outcome(self, recovered: bool, required_restarts: int) -> Outcome:
        takeovers, starts = self.takeovers(), self._task_starts()
        jobs = wait_until(lambda: self.cluster.flink.get("/jobs/overview"), 60, "the list of jobs", 1)["jobs"] if recovered else []
        return Outcome(
            needless_restarts=max(0, len(self._task_starts(SOURCE_RUNNING)) - required_restarts),
            two_leaders_s=round(overlap([self._terms(jobmanager) for jobmanager in self.cluster.flink.jobmanagers]), 3),
            state_lost=self.state_loss(recovered),
            jobs_running=sum(job["state"] not in ("FAILED", "CANCELED", "FINISHED", "SUSPENDED") for job in jobs),
            standby_leads_s=round(takeovers[0] - self.start, 3) if takeovers else None,
            job_runs_s=None if not recovered else round(starts[-1] - self.start, 3) if starts else 0.0)


def _eventually(condition: Callable[[], object], seconds: float) -> bool:
    try:
        wait_until(condition, seconds, "", 2 * POLL_S)
    except Failure:
        return False
    return True
