"""A leading JobManager that sleeps through its own deposition and then goes on as if nothing had happened.

SIGSTOP keeps its connections open, so only its time-to-live can end its session. When it is woken (SIGCONT) it still
believes to lead, with a checkpoint half done. It must get nothing written any more, say so in its log as Flink does
when leadership is lost, stay alive as a standby, and not disturb the job under its new leader. A job that was cancelled while it was
a standby does not come back when it leads again, as jobs do whose graph a lost connection to ZooKeeper kept from being removed.

With --ha alone it is an unmodified Flink, whose ZooKeeper is holdfastd: the checkpoint that the woken leader completes is refused. The new
leader has newer checkpoints by then, so the error says that the outcome is unknown, and Flink keeps the files. Occasionally the woken leader
processes the failure of its tasks first, and aborts the checkpoint without a write. That trial is repeated, because the test must see a refusal.
"""
import time

from tests.lib import checkpoints, flink, maven
from tests.lib.failover import completed, newest_before, wait_checkpoints
from tests.lib.failure import require, wait_until
from tests.lib.holdfastd import History
from tests.lib.rig import Parser, Rig, main_guard, reported

RETAINED = 2
TRIALS = 3
TTL_MS = 6000
#: How much later than its time-to-live a silent leader may be replaced; the rest is a loaded machine's.
SLACK_MS = 8000
RECOVERED = r"Successfully recovered (\d+) persisted"
REVOKED = r"DefaultDispatcherRunner was revoked the leadership"


def arguments():
    parser = Parser("stale_leader", __doc__)
    parser.add_argument("--ha", choices=("holdfast", "alone"), default="holdfast",
                        help="alone: an unmodified Flink on holdfastd, without ZooKeeper (docs/concepts/zookeeper-endpoint.md)")
    return parser.parse_args()


def pause_in_checkpoint(leader, taskmanager):
    """Stops the leader between the trigger of a checkpoint and its completion; that checkpoint's number. What the TaskManager has to
    say about it waits for the leader, unread."""
    def pending():
        triggered = [int(match[1]) for _, match in leader.lines.find(flink.TRIGGERED)]
        return triggered and triggered[-1] not in completed(leader) and triggered[-1]
    taskmanager.pause()
    number = None
    while number is None or pending() != number:  # the last one before the pause may still be on its way
        number = wait_until(pending, flink.JOB_TIMEOUT, "a checkpoint under way", poll=0.01)
        time.sleep(0.5)
    leader.pause()
    taskmanager.resume()
    return number


def sleep_through_deposition(rig, job, leader, result):
    """The leader is paused, the other one takes over and makes checkpoints."""
    pending = result["checkpoint_pending_at_pause"] = pause_in_checkpoint(leader, rig.flink.taskmanagers[0])
    paused_at = time.time()
    before = max(rig.ha.numbers(rig.flink.cluster_id, job))
    rig.say(f"{leader.name} is stopped by SIGSTOP in the middle of checkpoint {pending}")
    other = next(jm for jm in rig.flink.living() if jm is not leader)
    granted = other.lines.wait_for(rig.ha.granted, 60, "the standby's grant", process=other)[0]
    result["takeover_ms"] = round((granted.time - paused_at) * 1000)
    rig.say(f"{other.name} leads after {result['takeover_ms']} ms (time-to-live {TTL_MS} ms)")
    known = newest_before(rig, job, other, granted)
    result["checkpoint_before"] = before if known is None else known
    restored = other.lines.wait_for(flink.RESTORED, flink.JOB_TIMEOUT, "the restore", granted.index, other)
    result["restored_checkpoint"] = int(restored[1][2])
    wait_checkpoints(other, 2, granted.index)
    require(result["takeover_ms"] <= TTL_MS + SLACK_MS,
            f"a silent leader was replaced after {result['takeover_ms']} ms, time-to-live {TTL_MS} ms")
    require(result["restored_checkpoint"] == result["checkpoint_before"],
            f"restored {result['restored_checkpoint']} instead of {result['checkpoint_before']}")
    return other


def wake(rig, job, stale, leader, result):
    """The old leader goes on, and must find out before anything of it is accepted."""
    cluster = rig.flink.cluster_id
    address = rig.ha.dispatcher(cluster)
    before = rig.ha.numbers(cluster, job)
    start, others = stale.lines.mark(), leader.lines.mark()
    rig.say(f"{stale.name} is woken by SIGCONT")
    woken_at = time.time()
    stale.resume()
    told = stale.lines.wait_for(f"{rig.ha.refused}|{rig.ha.lost}", 60, "the word that it does not lead any more",
                                start, stale)[0]
    revoked = stale.lines.wait_for(REVOKED, 60, "Flink's word that its leadership was revoked", start, stale)[0]
    result["noticed_ms"] = round((told.time - woken_at) * 1000)
    result["first_word"] = told.text
    rig.say(f"after {result['noticed_ms']} ms: {told.text}")
    rig.say(f"Flink says: {revoked.text[:120]}")

    wait_checkpoints(leader, 5, others)
    stale.require_alive()
    after = rig.ha.numbers(cluster, job)
    written = completed(stale, start)
    require(not written, f"the stale leader completed checkpoint(s) {written}")
    foreign = set(after) - set(completed(leader)) - set(before)
    require(not foreign, f"checkpoints {foreign} came from nowhere")
    active = [jm.name for jm in rig.flink.living() if jm.leads()]
    require(active == [leader.name], f"these JobManagers lead: {active}")
    require(rig.ha.dispatcher(cluster) == address, "the published dispatcher address changed when the stale leader woke")
    result["refused_writes"] = len(stale.lines.find(rig.ha.refused, start))
    result["restarts_by_freed_slot"] = check_restarts(leader, others, stale, start)
    rig.say(f"one dispatcher is active, in {leader.name}; the job goes on; {result['refused_writes']} write(s) refused")


def check_restarts(leader, start, stale, stale_start):
    """How often the job was restarted since log line `start`: never, or for reasons that are Flink's own.

    While the stale leader slept, the TaskManager told it that its tasks failed and that it should let go of its slots. Awake,
    it obeys before it learns that it is deposed, and sends a "free slot" for a slot that belongs to the new leader by now,
    under the same id. Deposed, it tells the TaskManager that the job's leader has gone. TaskManagers do not check who says so. No
    HA service can stop these messages; its own log tells that they were sent, and the restarts must do no harm.
    """
    failures = leader.lines.find(flink.RESTARTED, start)
    freed = [bool(stale.lines.find(words, stale_start)) for words in (r"(Releasing|Freeing) slot \[?\w+", "Disconnect TaskExecutor")]
    require(len(failures) <= sum(freed), f"the job was restarted {len(failures)} times")
    for line, match in leader.lines.find(flink.RESTORED, start):
        done = [int(number[1]) for before, number in leader.lines.find(flink.COMPLETED) if before.index < line.index]
        require(int(match[2]) == max(done), f"restored {match[2]} instead of {max(done)} after a restart")
    return len(failures)


def was_aborted(lines, number, start):
    """Whether Flink aborted this checkpoint because the job's tasks had failed."""
    failure = lines.first(f"Failed to trigger or complete checkpoint {number} ", start)
    cause = failure and lines.first("CheckpointException", failure[0].index)
    return bool(cause) and "Checkpoint Coordinator is suspending" in cause[0].text


def refused_by_door(rig, stale, job, start, result):
    """The checkpoint that was pending at the pause must be refused, and keep its files. False if Flink did not try to write it."""
    pending = result["checkpoint_pending_at_pause"]
    if was_aborted(stale.lines, pending, start) and not stale.lines.first(rig.ha.refused, start):
        rig.say(f"Flink aborted checkpoint {pending} before it tried to write it")
        return False
    stale.lines.wait_for(rig.ha.refused, 60, f"the refusal of checkpoint {pending}", start, stale)
    require(rig.ha.door.metric("holdfast_door_fenced_total") >= 1, "holdfastd counted no write that it refused")
    folder = rig.flink.checkpoint_folder(job)
    require(pending in checkpoints.complete_on_disk(folder), f"the files of checkpoint {pending} were deleted")
    rig.say(f"checkpoint {pending} was refused, and its files are kept")
    return True


def finish(rig, job, watcher, history, result):
    rig.flink.cancel(job)
    folder = rig.flink.checkpoint_folder(job)
    checkpoints.settle(folder)
    watcher.stop()
    acknowledged = {int(match[1]) for _, match, _ in rig.flink.history(flink.COMPLETED, job)}
    if history:
        history.stop()
        acknowledged |= set(history.entries)
    result.update(checkpoints.account(folder, watcher, acknowledged, maven.flink_lib(rig.version)))
    errors = rig.flink.task_errors()
    # Flink's own HA forgets files at a failover, which is no matter of the door.
    require(not history or result["leaked_files"] == 0, f"{result['leaked_files']} files leaked, the first: {result['leaked'][:1]}")
    require(not errors, f"the job lost state: {errors[:1]}")
    triggered = [int(match[1]) for _, match, _ in rig.flink.history(flink.TRIGGERED)]
    require(len(set(triggered)) == len(triggered) and not watcher.repeated and not (history and history.changed),
            "a checkpoint id was used twice")


def stays_cancelled(rig, job, leader, stale):
    """The one that slept leads once more, and knows nothing of the job that it led then."""
    start = stale.lines.mark()
    rig.say(f"kill -9 of {leader.name}: {stale.name} leads again")
    leader.kill()
    found = stale.lines.wait_for(RECOVERED, 120, "the jobs to be recovered", start, stale)[1]
    require(found[1] == "0", f"{stale.name} recovered {found[1]} job(s), though the only one was cancelled")
    listed = wait_until(lambda: rig.flink.get("/jobs"), 60, "the REST API of the new leader", poll=0.2)["jobs"]
    # A JobManager lists the jobs that it let go when it was deposed as SUSPENDED for an hour; none of them runs.
    require(all(entry["status"] == "SUSPENDED" for entry in listed), f"the cancelled job is back: {listed}")


def run(args, work, result):
    """False if the trial must be repeated."""
    # What the leader asked of the TaskManager before it slept is answered by then, and still counts.
    options = {"execution.checkpointing.interval": "200 ms", "execution.checkpointing.num-retained": str(RETAINED),
               "pekko.ask.timeout": "120 s", "akka.ask.timeout": "120 s"}  # up to Flink 1.17 it has the other name
    ha_options = {"session_ms": TTL_MS} if args.ha == "alone" else {"flink_options": {"holdfast.session.timeout": f"{TTL_MS} ms"}}
    with Rig("stale-leader", args.flink, args.ha, work, options, ha_options) as rig:
        cluster = rig.flink
        leader = cluster.start()
        job = cluster.submit(maven.job_jar(), "--name", "stale", "--state-bytes", 5_000_000, "--rate", 200)
        watcher = checkpoints.MetadataWatcher(cluster.checkpoint_folder(job), rig.work / "metadata").start()
        history = History(rig.ha, cluster.cluster_id, job).start() if args.ha == "holdfast" else None
        cluster.wait_running(job)
        wait_checkpoints(leader, RETAINED + 1)
        successor = sleep_through_deposition(rig, job, leader, result)
        start = leader.lines.mark()
        wake(rig, job, leader, successor, result)
        is_complete = args.ha != "alone" or refused_by_door(rig, leader, job, start, result)
        finish(rig, job, watcher, history, result)
        stays_cancelled(rig, job, successor, leader)
    return is_complete


def main():
    args = arguments()
    result = {"flink_version": maven.flink_version(args.flink), "ha": args.ha, "ttl_ms": TTL_MS}
    with reported(args.json, result):
        folders = [args.work, *(args.work and f"{args.work}/trial-{number}" for number in range(2, TRIALS + 1))]
        require(any(run(args, work, result) for work in folders), f"the stale leader tried to write its checkpoint in none of {TRIALS} trials")
    print("stale_leader: everything held")
    return 0


if __name__ == "__main__":
    main_guard("stale_leader", main)
