"""`holdfast drill CLUSTER` on a real Flink: the leading JobManager loses its session, and the standby takes over.

What the drill reports is held against both JobManagers' own logs; the job must go on from its newest checkpoint, twice in
a row (there and back again), with no JobManager ended by it. Without --yes and without a terminal nothing may happen.

Then the job is cancelled, another one runs, and their node is replaced: every process ends in order, and others come up at new
addresses. The job of now goes on, the cancelled one stays away, and `holdfast leaders`, `holdfast observed` and what the status page
reads lead to the new JobManager.
"""
import json
import subprocess
import time

from tests.lib import flink, maven
from tests.lib.failover import completed, wait_checkpoints, wait_led_to
from tests.lib.failure import require
from tests.lib.paths import BUILD
from tests.lib.rig import Parser, Rig, main_guard, reported

#: Between what the drill saw and what a JobManager logged: its start, polling, and the log's own delay. On a busy machine
#: these may take longer once, so the better one of two drills counts.
SLACK_MS = 1500


def arguments():
    return Parser("drill", __doc__, "the reports").parse_args()


def drill(rig, *options):
    return subprocess.run([BUILD / "cli" / "holdfast", "drill", rig.flink.cluster_id, "--endpoint", rig.ha.url, *options],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300)


def refusals(rig, leader):
    """What must not start a drill, and be said."""
    asked = drill(rig)
    require(asked.returncode == 2 and "--yes" in asked.stderr, f"asked nobody, and went on: {asked}")
    require("Standby JobManagers: 1." in asked.stderr and "1 running" in asked.stderr, f"the plan is not shown: {asked.stderr}")
    unknown = subprocess.run([BUILD / "cli" / "holdfast", "drill", "--yes", "nobody", "--endpoint", rig.ha.url],
                             capture_output=True, text=True, timeout=60)
    require(unknown.returncode == 4 and "default/nobody" in unknown.stderr, f"a drill of nobody: {unknown}")
    alone = subprocess.run([BUILD / "cli" / "holdfast", "drill", "--yes", "--endpoint", rig.ha.url],
                           capture_output=True, text=True, timeout=60)
    require(alone.returncode == 5 and "standalone" in alone.stderr, f"a drill of one replica: {alone}")
    require(leader.leads(), "a drill that was refused took the leadership")


def once(rig, leader, other):
    start, others = leader.lines.mark(), other.lines.mark()
    began = time.time()
    done = drill(rig, "--yes", "-o", "json")
    require(done.returncode == 0, f"ended with {done.returncode}: {done.stdout} {done.stderr}")
    report = json.loads(done.stdout)
    rig.say(f"leadership after {report['granted_ms']} ms, dispatcher after {report['dispatcher_ms']} ms, a checkpoint of "
            f"the job after {report['jobs_ms']} ms")
    require(report["ok"] and report["jobs"] == 1, f"{report}")
    require(report["holder_before"] != report["holder_after"], f"the same JobManager came back: {report}")
    granted = other.lines.wait_for(rig.ha.granted, 60, "the standby's grant", others, other)[0]
    report["logged_ms"] = round((granted.time - began) * 1000)
    restored = other.lines.wait_for(flink.RESTORED, flink.JOB_TIMEOUT, "the restore", granted.index, other)
    before = [int(match[1]) for _, match in leader.lines.find(flink.COMPLETED)]
    require(int(restored[1][2]) >= max(before) - 1, f"restored {restored[1][2]}, completed was {max(before)}")
    leader.lines.wait_for(rig.ha.lost, 60, "the word that it does not lead any more", start, leader)
    leader.require_alive()
    wait_checkpoints(other, 2, granted.index)
    return report


def move_to_another_node(rig, leader):
    """As platforms do it: they end all processes, and start a JobManager and a TaskManager elsewhere."""
    cluster = rig.flink
    cluster.wait_slots(1)
    start = leader.lines.mark()
    job = cluster.submit(maven.job_jar(), "--name", "moved")
    cluster.wait_running(job)
    wait_checkpoints(leader, 2, start)
    wait_led_to(rig, leader, "leaders", "observed")
    rig.say("SIGTERM for all JobManagers and the TaskManager")
    for process in (*(jm for jm in cluster.living() if jm is not leader), leader, *cluster.taskmanagers):
        process.stop(patience=60)
    newest = max(completed(leader, start))
    new = cluster.start_jobmanager()
    cluster.start_taskmanager()
    recovered = new.lines.wait_for(r"Successfully recovered (\d+) persisted", flink.START_TIMEOUT, "the jobs to be recovered", process=new)[1]
    require(recovered[1] == "1", f"{new.name} recovered {recovered[1]} job(s), and one was there")
    restored = new.lines.wait_for(flink.RESTORED, flink.JOB_TIMEOUT, "the restore", process=new)[1]
    require(restored[1] == job and int(restored[2]) >= newest, f"{restored[0]}; the newest of {job} was {newest}")
    wait_checkpoints(new, 2)
    listed = [entry["id"] for entry in cluster.get("/jobs")["jobs"]]
    require(listed == [job], f"other jobs came along: {listed}")
    wait_led_to(rig, new, "leaders", "observed")
    page = rig.ha.get(rig.ha.cluster_path(cluster.cluster_id) + "/leader")["components"]["rest_server"]["address"]
    require(page == new.url, f"the status page links to {page}, and Flink is at {new.url}")
    rig.say(f"{new.name} goes on with the job; all lists lead to {new.url}")
    cluster.cancel(job)


def run(args, result):
    options = {"execution.checkpointing.interval": "500 ms"}
    with Rig("drill", args.flink, "holdfast", args.work, options, {"settings": {"observe.known": "true"}}) as rig:
        cluster = rig.flink
        leader = cluster.start()
        job = cluster.submit(maven.job_jar(), "--name", "drill")
        cluster.wait_running(job)
        wait_checkpoints(leader, 2)
        refusals(rig, leader)
        other = next(jm for jm in cluster.living() if jm is not leader)
        result["reports"] = [once(rig, leader, other)]
        rig.ha.wait_standby(cluster.cluster_id)
        result["reports"].append(once(rig, other, leader))
        differences = [abs(report["logged_ms"] - report["granted_ms"]) for report in result["reports"]]
        require(min(differences) <= SLACK_MS, f"the log says that it was granted {differences} ms earlier or later")
        cluster.cancel(job)
        move_to_another_node(rig, leader)
        errors = cluster.task_errors()
        require(not errors, f"the job lost state: {errors[:1]}")


def main():
    args = arguments()
    result = {"flink_version": maven.flink_version(args.flink)}
    with reported(args.json, result):
        run(args, result)
    print("drill: everything held")
    return 0


if __name__ == "__main__":
    main_guard("drill", main)
