"""An installation's first cleanups, with three Unix users, two HA services and real Flink as the judge. Requires root.

Flink, the daemon and the operator (root) are different users. Only the operator has a context. Flink's user runs the commands that
Holdfast prints, with an empty environment as under cron. After each cleanup and undo, Flink recovers every job that must have
survived, reads all its state, and completes a checkpoint in the job's directory.
"""
from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from tests.e2e.restorability_flink import Oracle
from tests.lib import http, junit, maven
from tests.lib.failure import Failure, require, wait_until
from tests.lib.flink import JOB_TIMEOUT
from tests.lib.paths import BUILD
from tests.lib.ports import free_port
from tests.lib.process import Process
from tests.lib.rig import main_guard
from tests.lib.zookeeper import QUICK, ZooKeeper

ROOT, FLINK, DAEMON = 0, 61001, 61002
MONTH, DAY_S, CONFLICT = "--older-than 30d", 86400, 5


class Job(NamedTuple):
    id: str
    cluster: str
    owner: int  # LedgerJob writes it into its state


STOPPED = (Job("1" * 32, "orders", 1), Job("2" * 32, "billing", 2))
CANCELLED = (Job("3" * 32, "orders", 3), Job("4" * 32, "billing", 4))


def as_user(user: int) -> list[str]:
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", "--pdeathsig", "KILL", "--"]


class Site:
    """The cluster `orders` uses the plugin and `billing` uses ZooKeeper HA. They share the checkpoint directory and the HA directory."""

    def __init__(self, work: Path, stack: contextlib.ExitStack) -> None:
        self.work = work
        self.root = self._directory("数据", FLINK)
        self.checkpoints = self.root / "check points"
        self.homes = {user: self._directory(f"home-{user}", user) for user in (ROOT, FLINK, DAEMON)}
        self.homes[ROOT].chmod(0o700)
        self.bin = self._directory("bin", ROOT)
        for program in (BUILD / "cli" / "holdfast", BUILD / "daemon" / "holdfastd"):
            shutil.copy(program, self.bin)
        self.zookeeper = ZooKeeper(work, session_ms=40_000, java_flags=QUICK)
        stack.callback(self.zookeeper.stop)
        self.zookeeper.start()
        address = f"127.0.0.1:{free_port()}"
        self.endpoint, self.quorum = f"http://{address}", f"127.0.0.1:{self.zookeeper.port}"
        daemon = Process("holdfastd", [*as_user(DAEMON), self.bin / "holdfastd", "-D", f"listen={address}", "-D", f"store=file://{self.homes[DAEMON]}/store"],
                         work / "holdfastd.log", {"HOME": str(self.homes[DAEMON])})
        stack.callback(daemon.stop)
        daemon.start()
        wait_until(lambda: daemon.require_alive() or http.call("GET", f"{self.endpoint}/readyz", timeout=2)[0] == 200, 120, "holdfastd to be ready")
        self.flink = stack.enter_context(contextlib.closing(Oracle(work / "flink", maven.flink_version("1.20"), user=FLINK)))
        self.job_options = {"state.backend.type": "rocksdb", "execution.checkpointing.incremental": "true", "execution.checkpointing.num-retained": "1",
                            "execution.checkpointing.dir": f"file:{self.checkpoints}"}
        self.last: dict[Job, str] = {}

    def _directory(self, name: str, user: int) -> Path:
        (self.work / name).mkdir()
        os.chown(self.work / name, user, user)
        return self.work / name

    # Commands

    def attempt(self, user: int, line: str) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([*as_user(user), "/bin/sh", "-c", line], env={"HOME": str(self.homes[user]), "PATH": f"{self.bin}:{os.defpath}"},
                              cwd=self.homes[user], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                              timeout=JOB_TIMEOUT, check=False)
        print(f"[user {user}] $ {line}\n{done.stdout}[exit code {done.returncode}]", flush=True)
        return done

    def run(self, user: int, line: str) -> str:
        done = self.attempt(user, line)
        require(done.returncode == 0, f"`{line}` failed with exit code {done.returncode}: {done.stdout[-600:]}")
        return done.stdout

    # Files

    def age(self) -> None:
        """Everything that Flink wrote becomes 40 days old."""
        for path in self.root.rglob("*"):
            if ".holdfast" not in path.parts:
                os.utime(path, (time.time() - 40 * DAY_S,) * 2)

    def layout(self) -> dict[Path, tuple[int, int, int]]:
        """The owner, group and mode of each file and directory of the jobs."""
        return {path: (about.st_uid, about.st_gid, about.st_mode) for job in (*STOPPED, *CANCELLED)
                for path in (self.checkpoints / job.id, *(self.checkpoints / job.id).rglob("*")) for about in [path.lstat()]}

    def require_pruned(self) -> None:
        left = [path for job in CANCELLED for path in (self.checkpoints / job.id).rglob("*") if path.is_file()]
        require(not left, f"files of the cancelled jobs remain: {left}")

    # Flink

    def start_cluster(self, cluster: str) -> None:
        service = {"orders": {"high-availability.type": "io.holdfast.flink.HoldfastHaServicesFactory", "holdfast.endpoints": self.endpoint},
                   "billing": self.zookeeper.flink_options()}[cluster]
        self.flink.start(cluster, {**service, **self.job_options, "high-availability.cluster-id": cluster,
                                   "high-availability.storageDir": f"file:{self.root}/ha"})

    def continue_job(self, cluster: str, job: Job, log_start: int) -> None:
        outcome = self.flink.outcome(cluster, job.id, self.flink.report(job.id), log_start)
        require(outcome.owner == job.owner, f"Flink does not restore job {job.id} of {job.cluster}: {outcome}")
        self.last[job] = self.flink.take_checkpoints(cluster, job.id, 1)

    def wait_for_cleanup(self, job: Job) -> None:
        """Flink deletes the result last."""
        def has_files() -> bool:
            return any(job.id in path.name for path in (self.root / "ha").rglob("*") if path.is_file() or path.parent.name == "blob")
        wait_until(lambda: not has_files(), JOB_TIMEOUT, f"Flink to clean up after job {job.id}")

    def first_run(self) -> None:
        for stopped, cancelled in zip(STOPPED, CANCELLED):
            self.start_cluster(stopped.cluster)
            for job in (cancelled, stopped):
                self.flink.submit(job.cluster, job.id, job.owner, self.job_options)
                self.last[job] = self.flink.take_checkpoints(job.cluster, job.id, 2)
            self.flink.cancel(cancelled.cluster, cancelled.id)
            self.wait_for_cleanup(cancelled)
            self.flink.call("stop", stopped.cluster)
        records = [(path.parents[2].name, path.parent.name) for path in (self.root / "ha").glob("*/blob/*/blob_holdfast-*")]
        require(records == [("orders", f"job_{job.id}") for job in STOPPED if job.cluster == "orders"], f"the submission records are {records}")

    def recover_stopped_jobs(self) -> None:
        for job in STOPPED:
            log_start = self.flink.log.stat().st_size
            self.flink.report(job.id).unlink()
            self.start_cluster(job.cluster)
            self.continue_job(job.cluster, job, log_start)
            self.flink.call("stop", job.cluster)

    def restore_cancelled_jobs(self) -> None:
        """With its old ID, a job writes to the directories that the undo has recreated."""
        self.flink.start("restored", self.job_options)
        for job in CANCELLED:
            log_start = self.flink.log.stat().st_size
            self.flink.report(job.id).unlink()
            self.flink.submit("restored", job.id, 0, {**self.job_options, "execution.state-recovery.path": self.last[job]})
            self.continue_job("restored", job, log_start)
            self.flink.cancel("restored", job.id)
        self.flink.call("stop", "restored")


def printed(output: str, command: str) -> str:
    found = re.search(rf"holdfast {command} [^`\n]*", output)
    if not found:
        raise Failure(f"no `holdfast {command}` was printed: {output[-600:]}")
    return found[0]


def describe_the_installation(site: Site) -> None:
    site.first_run()
    site.age()
    site.run(ROOT, f"holdfast context set prod --storage {site.root} --endpoint {site.endpoint} --from holdfast --from zookeeper:{site.quorum}")
    directories = json.loads(site.run(ROOT, f"holdfast usage {MONTH} -o json 2>/dev/null"))["storage"][0]["directories"]
    expired = {each["job"] for each in directories if each["expired"]}
    require(expired == {job.id for job in CANCELLED}, f"these jobs have expired: {expired}")


def prune_as_root_and_undo_as_root(site: Site) -> None:
    site.age()
    before = site.layout()
    undo = printed(site.run(ROOT, f"holdfast prune {MONTH} --yes"), "(?:gc )?undo")
    site.require_pruned()
    site.recover_stopped_jobs()
    site.run(ROOT, undo)
    require_layout(site, before)
    site.restore_cancelled_jobs()
    site.recover_stopped_jobs()


def require_layout(site: Site, before: dict[Path, tuple[int, int, int]]) -> None:
    def of_cancelled(layout: dict[Path, tuple[int, int, int]]) -> set[object]:
        return {each for each in layout.items() if any(job.id in each[0].parts for job in CANCELLED)}
    difference = of_cancelled(before) ^ of_cancelled(site.layout())
    require(not difference, f"the undo did not restore these owners, modes or directories: {difference}")


def prune_from_cron_and_undo_as_another_user(site: Site) -> None:
    site.age()
    before = site.layout()
    undo = printed(site.run(FLINK, printed(site.run(ROOT, f"holdfast usage {MONTH}"), "prune") + " --yes"), "(?:gc )?undo")
    site.require_pruned()
    site.recover_stopped_jobs()
    run = re.findall(r"\d{8}T\d{6}Z-\w+", undo)[0]
    require(run in site.run(ROOT, "holdfast undo"), "the operator's list lacks the run of Flink's user")
    site.run(ROOT, f"holdfast undo {run}")
    require_layout(site, before)
    site.restore_cancelled_jobs()
    site.recover_stopped_jobs()


def without_a_service(site: Site) -> Iterator[subprocess.CompletedProcess[str]]:
    for service in (f"--holdfast --endpoint {site.endpoint}", f"--zookeeper {site.quorum}", "--no-ha"):
        site.age()
        done = site.attempt(FLINK, f"holdfast prune {site.root} {MONTH} {service} --yes")
        lost = [job for job in STOPPED if not list((site.checkpoints / job.id).glob("chk-*/_metadata"))]
        require(not lost, f"with only {service}, the checkpoints of {lost} were deleted")
        yield done


def forget_a_service_in_the_first_run(site: Site) -> None:
    """Only the HA files show the forgotten service, because the record of each run's sources is deleted."""
    codes = []
    for done in without_a_service(site):
        codes.append(done.returncode)
        if done.returncode == 0:
            site.recover_stopped_jobs()
            site.run(FLINK, printed(done.stdout, "(?:gc )?undo"))
            site.restore_cancelled_jobs()
            shutil.rmtree(site.root / ".holdfast" / "sources")
    require(codes == [0, 0, CONFLICT], f"the exit codes are {codes}")


def forget_a_service_in_a_later_run(site: Site) -> None:
    codes = [done.returncode for done in without_a_service(site)]
    require(codes == [CONFLICT] * 3, f"the exit codes are {codes}")


def prune_as_root_and_purge_from_cron(site: Site) -> None:
    site.age()
    purge = printed(site.run(ROOT, f"holdfast prune {MONTH} --yes"), "gc purge")
    site.require_pruned()
    site.run(FLINK, f"{purge} --older-than 0s --yes")
    trash = [path for path in site.root.glob("**/.holdfast/trash/**/*") if path.is_file()]
    require(not trash, f"the purge left {trash}")
    site.recover_stopped_jobs()


STEPS: tuple[tuple[str, Callable[[Site], None]], ...] = (
    ("the context describes the installation", describe_the_installation),
    ("a forgotten HA service, before any run", forget_a_service_in_the_first_run),
    ("cron prunes, and root finds and undoes the run", prune_from_cron_and_undo_as_another_user),
    ("root prunes and undoes", prune_as_root_and_undo_as_root),
    ("a forgotten HA service, after runs with both", forget_a_service_in_a_later_run),
    ("root prunes, and cron purges", prune_as_root_and_purge_from_cron))


def main() -> int:
    require(os.geteuid() == ROOT, "the test changes users, which requires root")
    os.umask(0o022)
    os.environ["LC_ALL"] = "C.UTF-8"  # for the JVM's file names
    results, work = junit.Results("first use"), Path(tempfile.mkdtemp(prefix="holdfast-first-use-"))
    work.chmod(0o755)
    print(f"working directory, kept after a failure: {work}", flush=True)
    with contextlib.ExitStack() as stack:
        site = Site(work, stack)
        for name, step in STEPS:
            try:
                step(site)
            except Failure as failure:
                print(f"FAILED {name}: {failure}", flush=True)
                results.add(name, False, str(failure))
                break  # each step needs the state that the previous one leaves
            results.add(name, True)
    code = results.finish()
    if code == 0:
        shutil.rmtree(work)
    return code


if __name__ == "__main__":
    main_guard("first use", main)
