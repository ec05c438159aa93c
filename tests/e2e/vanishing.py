"""Checkpoints vanish, the leading JobManager is killed, and they come back: a volume that was not mounted yet.

Each time files of one job are moved away before kill -9, and brought back a random while later: its whole checkpoint folder, or
the object and the _metadata of its newest checkpoint. Meanwhile that job waits and reports why, and the others run; then it resumes
from its newest checkpoint automatically. If only the object or only the _metadata is away, the job resumes at once.
--mode application: the job's own process, which has nothing else to run, ends and is started again
until the checkpoint is there. Finally it is redeployed with a new job ID while its JobManager is down: only the new job runs.
"""
import os
import random
import shutil
import time
from pathlib import Path

from tests.lib import flink, maven, seeds
from tests.lib.failover import wait_checkpoints
from tests.lib.failure import Failure, wait_until
from tests.lib.rig import Parser, Rig, main_guard, reported

BLOCKING = ("object and metadata", "folder")
HARMS = (*BLOCKING, "metadata", "object", "nothing")
AWAY_S = 15
BAD = ("started_from_zero", "lost_jobs", "cluster_down_because_of_one_job", "wrong_checkpoint")
APPLICATION = "org.apache.flink.container.entrypoint.StandaloneApplicationClusterEntryPoint"
JOB_CLASS = "io.holdfast.testjob.StatefulJob"


def arguments():
    parser = Parser("vanishing", __doc__, "the counts")
    parser.add_argument("--kills", type=int, default=50, help="default 50")
    parser.add_argument("--mode", choices=("session", "application"), default="session")
    parser.add_argument("--seed", type=int, default=seeds.default(), help="of the random choices; default: a new one, printed")
    return parser.parse_args()


class Hidden:
    """What was moved away; back() undoes it. Tasks that still ran may have written into a folder that they made anew."""

    def __init__(self, rig, job, harm, entry):
        folder = rig.flink.checkpoint_folder(job)
        places = {"metadata": folder / f"chk-{entry['id']}" / "_metadata", "object": Path(entry["properties"]["object"].removeprefix("file:")), "folder": folder}
        self.moved = {place: place.rename(rig.work / f"away-{name}") for name, place in places.items() if name in harm}

    def back(self):
        while self.moved:
            place, away = self.moved.popitem()
            if place.is_dir():
                shutil.rmtree(place)
            place.parent.mkdir(exist_ok=True)
            away.rename(place)


class Campaign:
    def __init__(self, rig, args, result):
        self.rig, self.args, self.result = rig, args, result
        self.random = random.Random(result["seed"])
        self.jobs = []
        self.harms = [*self.random.sample(BLOCKING, 2), *self.random.sample(HARMS[2:4], 2), "nothing"]

    # ------------------------------------------------------------------------------------------ what both modes have

    def newest(self, job):
        """The last checkpoint that the daemon lists, once that has not changed for a while."""
        seen = []

        def at_rest():
            seen.append(self.rig.ha.listed(self.rig.flink.cluster_id, job))
            return len(seen) > 1 and seen[-1] == seen[-2]
        wait_until(at_rest, flink.JOB_TIMEOUT, f"the list of job {job} to rest", poll=0.5)
        return seen[-1][-1]

    def strike(self, job):
        """Stops the leader, moves something away, kills. What each job has to go on from, and what is hidden."""
        leader = self.rig.flink.wait_leader()
        wait_checkpoints(leader, 2, leader.lines.mark())
        leader.pause()
        entries = {each: self.newest(each) for each in self.jobs}
        newest = {each: entry["id"] for each, entry in entries.items()}
        harm = self.harms[self.result["kills"] % len(self.harms)]
        hidden = Hidden(self.rig, job, harm, entries[job])
        leader.kill()
        self.result["kills"] += 1
        self.result["harms"][harm] += 1
        return harm, newest, hidden, time.time()

    def check_restored(self, job, newest, since):
        """It runs again, from there. False: not in time."""
        def restored():
            found = [match for line, match, _ in self.rig.flink.history(flink.RESTORED, job) if line.time >= since and match[1] == job]
            return found and int(found[0][2])
        try:
            first = wait_until(restored, flink.JOB_TIMEOUT, f"job {job} to be restored", poll=0.1)
            self.rig.flink.wait_running(job)
        except Failure as failure:
            self.rig.say(str(failure))
            return False
        self.result["wrong_checkpoint"] += first != newest
        return True

    def count_zeros(self, since):
        self.result["started_from_zero"] += sum(
            line.time >= since for line, _, _ in self.rig.flink.history(flink.NOTHING_TO_RESTORE))

    # ---------------------------------------------------------------------------------------------------- session mode

    def start_session(self):
        leader = self.rig.flink.start(slots=2)
        self.jobs = [self.rig.flink.submit(maven.job_jar(), "--name", who) for who in ("victim", "bystander")]
        for job in self.jobs:
            self.rig.flink.wait_running(job)
        wait_checkpoints(leader, 4)

    def kill_in_session(self, number):
        victim, bystander = self.jobs
        harm, newest, hidden, since = self.strike(victim)
        self.rig.flink.wait_leader()
        self.rig.flink.start_jobmanager()
        if not self.check_restored(bystander, newest[bystander], since):
            self.result["cluster_down_because_of_one_job"] += 1
        if harm in BLOCKING:
            path = self.rig.ha.cluster_path(self.rig.flink.cluster_id) + f"/graphs/{victim}/info"
            reason = wait_until(lambda: (self.rig.ha.get(path) or {}).get("quarantined"), flink.JOB_TIMEOUT, "the victim to wait and say so")
            if f"newest checkpoint {newest[victim]}" not in reason:
                raise Failure(f"the reason does not name checkpoint {newest[victim]}: {reason}")
            time.sleep(self.random.uniform(0, AWAY_S))
            hidden.back()
        self.result["lost_jobs"] += not self.check_restored(victim, newest[victim], since)
        self.count_zeros(since)
        self.rig.say(f"kill {number}/{self.args.kills}, {harm} away: both jobs go on from {newest[victim]} and {newest[bystander]}")

    # ------------------------------------------------------------------------------------------------ application mode

    def start_application(self):
        self.rig.flink.start_taskmanager()
        self.rig.flink.start_jobmanager()
        leader = self.rig.flink.wait_leader()
        leader.wait_rest()
        jobs = wait_until(lambda: (self.rig.flink.get("/jobs") or {}).get("jobs"), flink.JOB_TIMEOUT, "the application's job")
        self.jobs = [jobs[0]["id"]]
        self.rig.flink.wait_running(self.jobs[0])
        wait_checkpoints(leader, 2)

    def kill_in_application(self, number):
        job = self.jobs[0]
        harm, newest, hidden, since = self.strike(job)
        back_at = time.monotonic() + self.random.uniform(0, AWAY_S)
        starts = 0

        def supervise():
            """As Kubernetes does: a process that has ended is started again."""
            nonlocal starts
            if harm in BLOCKING and time.monotonic() >= back_at:
                hidden.back()
            if not self.rig.flink.living():
                self.rig.flink.start_jobmanager()
                starts += 1
            return any(line.time >= since for line, _, _ in self.rig.flink.history(flink.RESTORED, job))
        wait_until(supervise, 2 * flink.START_TIMEOUT, "the application to go on", poll=0.2)
        self.result["lost_jobs"] += not self.check_restored(job, newest[job], since)
        self.count_zeros(since)
        self.rig.say(f"kill {number}/{self.args.kills}, {harm} away: on from {newest[job]} after {starts} start(s)")

    def redeploy_application(self):
        cluster, old, new = self.rig.flink, self.jobs[0], os.urandom(16).hex()
        cluster.wait_leader().kill()
        cluster.run_application(APPLICATION, maven.container_jar(self.rig.version), maven.job_jar(), JOB_CLASS, "--job-id", new)
        manager = cluster.start_jobmanager()
        manager.lines.wait_for(f"job {old} belongs to an earlier deployment", flink.START_TIMEOUT, "the old job's quarantine", 0, manager)
        jobs = wait_until(lambda: (cluster.get("/jobs") or {}).get("jobs"), flink.JOB_TIMEOUT, "the new job")
        if [job["id"] for job in jobs] != [new]:
            raise Failure(f"the redeployed application has the jobs {jobs}, expected only {new}")
        self.rig.say(f"redeployed: job {old} is quarantined")


def run(args, result):
    options = {"execution.checkpointing.interval": "500 ms", "execution.checkpointing.num-retained": "1",
               "state.backend.type": "rocksdb", "execution.checkpointing.incremental": "true", "holdfast.commit.timeout": "5 s"}
    with Rig("vanishing", args.flink, "holdfast", args.work, options, slots=2, managed="128m") as rig:
        campaign = Campaign(rig, args, result)
        if args.mode == "application":
            rig.flink.run_application(APPLICATION, maven.container_jar(rig.version), maven.job_jar(), JOB_CLASS)
        (campaign.start_application if args.mode == "application" else campaign.start_session)()
        rig.say(f"{args.kills} kills, {args.mode} mode, seed {result['seed']}")
        for number in range(1, args.kills + 1):
            (campaign.kill_in_application if args.mode == "application" else campaign.kill_in_session)(number)
        errors = rig.flink.task_errors()
        if errors:
            raise Failure(f"a job lost state: {errors[0]}")
        for name in BAD:
            if result[name]:
                raise Failure(f"{name} is {result[name]}, must be 0")
        if args.mode == "application":
            campaign.redeploy_application()


def main():
    args = arguments()
    result = {"flink_version": maven.flink_version(args.flink), "mode": args.mode, "kills": 0, "harms": dict.fromkeys(HARMS, 0),
              "seed": args.seed, **dict.fromkeys(BAD, 0)}
    with reported(args.json, result):
        run(args, result)
    print("vanishing: everything held")
    return 0


if __name__ == "__main__":
    main_guard("vanishing", main)
