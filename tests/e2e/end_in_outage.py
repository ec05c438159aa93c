"""Jobs and applications are cancelled while holdfastd is down for longer than the session timeout. None of them runs again.

  session      A job is stopped with a savepoint, which `holdfast recover` names. The JobManager survives, and resumes its other job.
               On Flink 2.3, stored applications with and without a job are cancelled too.
  application  The JobManager waits for holdfastd, deletes the HA data and exits with code 0.
  stopped      The same, but the waiting JobManager is terminated, and the next one completes the cleanup.
  damaged      Since Flink 2.3: an application is cancelled before it has a job. Its JobManager does not start while the result is damaged.
               After the deletion of the cluster, that result no longer counts.
  failsafe     The same in failsafe mode.
"""
from __future__ import annotations

import glob
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.e2e.failsafe import APPLICATION
from tests.e2e.quarantine import Session
from tests.lib import flink, maven
from tests.lib.failure import require, wait_until
from tests.lib.gc import holdfast
from tests.lib.rig import Parser, Rig, main_guard, reported

OPTIONS = {**flink.PATIENT, **flink.MANUAL_CHECKPOINTS, "holdfast.session.timeout": "15 s"}
CASES = ("session", "application", "stopped", "damaged", "failsafe")
KEPT = "{} has ended, but holdfastd has not accepted its result"
WAITING = "waits for the leadership, to complete the cleanup"


def starts(rig: Any, job: str) -> int:
    return sum(len(each.lines.find(rf"- Job .*\({job}\) switched from state CREATED to RUNNING")) for each in rig.flink.jobmanagers)


def end_without_daemon(rig: Any, leader: Any, requests: dict[str, tuple[str, str]], idle: str | None = None) -> None:
    """`requests` has the REST request that ends each job, and `idle` is an application without a job."""
    for job in requests:
        rig.flink.wait_running(job)
        rig.flink.take_checkpoint(job)
        wait_until(lambda job=job: rig.ha.get(f"{rig.ha.cluster_path(rig.flink.cluster_id)}/jobs/{job}/checkpoints").get("origin"), 60, "the job's origin")
    rig.ha.kill()
    for method, path in [*requests.values(), *([("POST", f"/applications/{idle}/cancel")] if idle else [])]:
        body = {"targetDirectory": f"file://{rig.work}/elsewhere"} if path.endswith("/stop") else {}
        status, answer = rig.flink.rest(method, path, body if method == "POST" else None)
        require(status in (200, 202), f"the cancellation was refused: {answer}")
    for job in requests:
        leader.lines.wait_for(KEPT.format(f"job {job}"), 60, "a waiting result", process=leader)
    lost = leader.lines.wait_for(rig.ha.lost, 60, "the loss of the leadership", process=leader)[0]
    if idle:
        kept = leader.lines.wait_for(KEPT.format(f"application {idle}"), 60, "the result of the idle application", process=leader)[0]
        require(kept.index < lost.index, "the JobManager's death during the outage would have lost the cancellation of an application")
    leader.lines.wait_for("is left to the next leader", 60, "the end of the attempts", process=leader)


def waiting_files(rig: Any, name: str = "*") -> list[Path]:
    """Unlike pathlib, glob tolerates a directory that Flink deletes meanwhile."""
    return [Path(each) for each in glob.glob(f"{rig.work}/ha/*/blob/no_job/blob_holdfast_result-{name}")]


def session(rig: Any) -> None:
    cluster = rig.flink
    cluster.start_jobmanager()
    cluster.start_taskmanager()
    leader = cluster.wait_leader()
    cluster.wait_slots(3)
    job = cluster.submit(maven.job_jar(), "--rate", "20")
    requests = {job: ("POST", f"/jobs/{job}/stop")}
    idle = None
    has_applications = not maven.is_older(rig.version, "2.3")
    if has_applications:
        continued, cancelled = (cluster.submit_application(maven.job_jar(), "--rate", "20") for _ in range(2))
        idle = cluster.submit_application(maven.job_jar(), "--delay-ms", "600000")
        staying = cluster.application_job(continued)
        requests[cluster.application_job(cancelled)] = ("POST", f"/applications/{cancelled}/cancel")
    else:
        staying = cluster.submit(maven.job_jar(), "--rate", "20")
    cluster.wait_running(staying)
    end_without_daemon(rig, leader, requests, idle)
    if has_applications:
        # A replaced leader can write the result of an application whose job its successor has continued.
        leader.lines.wait_for(KEPT.format(f"application {cancelled}"), 60, "the application's result", process=leader)
        [path] = waiting_files(rig, cancelled)
        path.with_name(path.name.replace(cancelled, continued)).write_text(path.read_text("utf-8").replace(cancelled, continued), "utf-8")
    rig.ha.restart()

    def is_clean() -> bool:
        leader.require_alive()
        path = rig.ha.cluster_path(cluster.cluster_id)
        counts = [len((rig.ha.get(f"{path}/{kind}") or {}).get(kind, [])) for kind in ("graphs", "applications", "results", "application-results")]
        return counts == [1, int(has_applications), 0, 0] and starts(rig, staying) == 2
    wait_until(is_clean, flink.JOB_TIMEOUT, "the cleanup, and the recovery of the other job", poll=0.2)
    cluster.wait_running(staying)
    require(all(starts(rig, each) == 1 for each in requests), "a cancelled job has run again")
    wait_until(lambda: not glob.glob(f"{rig.work}/checkpoints/*/chk-*/*"), 30, "the deletion of the cancelled jobs' checkpoints")
    require(not waiting_files(rig), f"files are left: {waiting_files(rig)}")
    advised = holdfast("--endpoint", rig.ha.url, "recover", job, "-q").strip()
    require(advised.startswith(f"file:{rig.work}/elsewhere/savepoint-"), f"the advice is not the savepoint of the stop: {advised}")
    if has_applications:
        survive_failing_storage(rig, leader, staying)


def survive_failing_storage(rig: Any, leader: Any, job: str) -> None:
    """A JobManager that cannot search for results starts no application. It quarantines the job, whose only JAR is the application's."""
    directory = rig.work / "ha" / rig.flink.cluster_id / "blob" / "no_job"
    leader.kill()
    directory.rmdir()
    directory.symlink_to(directory)
    failing = rig.flink.start_jobmanager()
    wait_until(lambda: not failing.alive(), flink.JOB_TIMEOUT, "the JobManager's exit")
    require(failing.lines.find("unknown whether an application has ended"), "the JobManager has not logged the cause")
    directory.unlink()
    own = Session(rig)  # the exit may have preceded the quarantine
    own.write("POST", f"/graphs/{job}/quarantine", {"reason": "the storage has failed"})
    own.close()
    rig.flink.start_jobmanager()
    rig.flink.wait_running(job)


def application(rig: Any, is_stopped: bool = False) -> None:
    cluster, job = rig.flink, uuid.uuid4().hex
    cluster.run_application(APPLICATION, maven.container_jar(rig.version), maven.job_jar(), "io.holdfast.testjob.StatefulJob", "--job-id", job)
    leader = cluster.start_jobmanager()
    cluster.start_taskmanager()
    leader.wait_rest()
    end_without_daemon(rig, leader, {job: ("PATCH", f"/jobs/{job}?mode=cancel")})
    leader.lines.wait_for(WAITING, 60, "the wait for the leadership", process=leader)
    if is_stopped:
        leader.child.terminate()
        wait_until(lambda: not leader.alive(), 60, "the exit after SIGTERM")
        leader = cluster.start_jobmanager()
    rig.ha.restart()
    wait_until(lambda: not leader.alive(), 60, "the JobManager's exit")
    require(leader.child.returncode == 0, f"the JobManager has exited with code {leader.child.returncode}")
    require(starts(rig, job) == 1, "the cancelled job has run again")
    [stored] = rig.ha.get("/v1/clusters")["clusters"]
    require(not any(stored[kind] for kind in ("graphs", "jobs", "checkpoints", "results")), f"HA data is left: {stored}")
    require(not waiting_files(rig), f"files are left: {waiting_files(rig)}")


def damaged(rig: Any) -> None:
    cluster = rig.flink
    cluster.run_application(APPLICATION, maven.container_jar(rig.version), maven.job_jar(), "io.holdfast.testjob.StatefulJob", "--delay-ms", "600000")
    leader = cluster.start_jobmanager()
    leader.wait_rest()

    def running() -> list[str]:
        status, answer = cluster.rest("GET", "/applications/overview")
        return [each["id"] for each in answer["applications"] if each["status"] == "RUNNING"] if status == 200 else []
    [own] = wait_until(running, 60, "the application's start")
    rig.ha.kill()
    cluster.rest("POST", f"/applications/{own}/cancel", {})
    leader.lines.wait_for(KEPT.format(f"application {own}"), 60, "a waiting result", process=leader)
    leader.kill()
    [path] = waiting_files(rig)
    content = path.read_bytes()
    path.write_bytes(content[:len(content) // 2])
    rig.ha.restart()
    refusing = cluster.start_jobmanager()
    wait_until(lambda: not refusing.alive(), 60, "the exit of a JobManager that cannot read the result")
    require(refusing.lines.find(f"To run it again, delete .*{path.name}"), "the JobManager has not logged the remedy")
    path.write_bytes(content)
    last = cluster.start_jobmanager()
    wait_until(lambda: not last.alive(), 60, "the JobManager's exit")
    require(last.child.returncode == 0 and not waiting_files(rig), f"the cleanup has ended with code {last.child.returncode}")

    wait_until(lambda: not rig.ha.get("/v1/clusters")["clusters"][0]["holder"], 60, "the end of the session")
    ended = ["--ended"] if rig.ha.get(f"{rig.ha.cluster_path(cluster.cluster_id)}/deletion")["failsafe_leader"] else []
    holdfast("--endpoint", rig.ha.url, "clusters", "delete", cluster.cluster_id, "--yes", *ended)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    cluster.start_jobmanager().wait_rest()
    wait_until(running, 60, "the start of a deployment after the cluster's deletion")


def main() -> int:
    parser = Parser("end_in_outage", __doc__, report="the completed cases")
    parser.add_argument("--cases", default=",".join(CASES), help="default %(default)s")
    args = parser.parse_args()
    cases: dict[str, Callable[[Any], None]] = {"session": session, "application": application, "stopped": lambda rig: application(rig, is_stopped=True),
                                               "damaged": damaged, "failsafe": damaged}
    result: dict[str, Any] = {"completed": []}
    for name in args.cases.split(","):
        if cases[name] is damaged and maven.is_older(maven.flink_version(args.flink), "2.3"):
            continue
        with reported(args.json, result), Rig(f"end-in-outage-{name}", args.flink, options={**OPTIONS, "holdfast.failsafe": str(name == "failsafe").lower()},
                                              work=args.work and f"{args.work}/{name}", slots=3) as rig:
            cases[name](rig)
            result["completed"].append(name)
            rig.say(f"{name}: no cancelled job has run again, and the cleanup is complete")
    return 0


if __name__ == "__main__":
    main_guard("end_in_outage", main)
