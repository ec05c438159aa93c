"""A leading JobManager sleeps through its own deposition, and on waking takes its job for failed and cleans up.

It is an unmodified Flink, whose ZooKeeper is holdfastd. The job has no restarts left. While its leader sleeps, another one takes over and
runs the job with the same TaskManager; so the sleeper finds its tasks gone. ZooKeeper lets it delete the job's checkpoints and their
counter: the job then completes no checkpoint any more, and begins at zero under the next leader. Here both have to stay, and the job's
checkpoints go on.
"""

from tests.lib import flink, maven
from tests.lib.failover import completed, wait_checkpoints
from tests.lib.failure import require
from tests.lib.rig import Parser, Rig, main_guard, reported

RESTARTS = 2  # as many as the sleeper can cost the new leader's job: see stale_leader.py
SESSION_MS = 6000
CLEANS_UP = r"Removing \S*checkpoint\S* from ZooKeeper"


def use_up_restarts(rig, job, leader):
    for number in range(RESTARTS):
        start = leader.lines.mark()
        rig.flink.taskmanagers[number].kill()
        rig.flink.start_taskmanager()
        restarted = leader.lines.wait_for(flink.RESTARTED, flink.JOB_TIMEOUT, "the job's restart", start, leader)[0]
        wait_checkpoints(leader, 1, restarted.index)
    rig.say(f"the job was restarted {RESTARTS} times, which is all that it may")


def run(args, result):
    options = {"execution.checkpointing.interval": "500 ms", "restart-strategy.fixed-delay.attempts": str(RESTARTS),
               "heartbeat.interval": "1000"}  # so that a killed TaskManager is missed soon
    with Rig("stale-clean-up", args.flink, "alone", args.work, options, {"session_ms": SESSION_MS}) as rig:
        cluster = rig.flink
        stale = cluster.start()
        job = cluster.submit(maven.job_jar(), "--name", "stale")
        cluster.wait_running(job)
        use_up_restarts(rig, job, stale)
        stale.pause()
        rig.say(f"{stale.name} is stopped by SIGSTOP")
        leader = next(jm for jm in cluster.living() if jm is not stale)
        granted = leader.lines.wait_for(rig.ha.granted, 60, "the standby's grant", process=leader)[0]
        wait_checkpoints(leader, 2, granted.index)
        start = stale.lines.mark()
        stale.resume()
        rig.say(f"{stale.name} is woken by SIGCONT; {leader.name} leads")
        stale.lines.wait_for(CLEANS_UP, 60, "its clean-up", start, stale)
        stale.lines.wait_for(rig.ha.refused, 60, "the refusal", start, stale)
        found = wait_checkpoints(leader, 5, leader.lines.mark())
        kept = rig.ha.numbers(cluster.cluster_id, job)
        result.update(refused=rig.ha.door.metric("holdfast_door_fenced_total"), kept=kept)
        require(kept and kept[-1] >= found[0], f"the job has checkpoints {found}, and ZooKeeper's tree {kept}")
        require(len(set(completed(leader))) == len(completed(leader)), "a checkpoint id was used twice")
        require(cluster.job_state(job) == "RUNNING", "the job does not run any more")
        rig.say(f"its clean-up was refused; the job goes on, its newest checkpoint is {kept[-1]}")


def main():
    args = Parser("stale_clean_up", __doc__).parse_args()
    result = {"flink_version": maven.flink_version(args.flink)}
    with reported(args.json, result):
        run(args, result)
    return 0


if __name__ == "__main__":
    main_guard("stale_clean_up", main)
