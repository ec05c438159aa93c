"""The demo of ./run: a Flink cluster on Holdfast loses its leading JobManager and continues.

The cluster has two JobManagers, one TaskManager and a stateful job with a checkpoint every second. After kill -9 of the leading
JobManager, the standby must lead within a second, restore the newest acknowledged checkpoint and complete new checkpoints. With
--once, the job is then cancelled and every file that it leaves is accounted for.

With --unmodified, stock Flink reaches ZooKeeper through holdfastd; with --without-zookeeper as well, holdfastd replaces ZooKeeper.

With --replicas 3, the leading replica is also killed, stopped, and paused for longer than its lease. The JobManager must keep its
leadership, and the job must not restart.

Started directly, this module uses the existing build and the complete plugin. ./run starts it through quick_start.py.
"""
import os
import subprocess
import time

from tests.lib import checkpoints, flink, maven, places
from tests.lib.door import HoldfastAsZooKeeper, ZooKeeperWithDoor
from tests.lib.failover import Takeover, task_count, wait_checkpoints, wait_led_to
from tests.lib.failure import Failure, require, wait_until
from tests.lib.holdfastd import History
from tests.lib.installation import ELECTIONS, ReplicatedHoldfast
from tests.lib.paths import BUILD
from tests.lib.rig import Parser, Rig, main_guard, reported

RETAINED = 2
FAILOVER_LIMIT_MS = {"holdfast": 1000, "door": 3000, "alone": 3000}  # by --ha; in ZooKeeper's own time there is no promise
#: How long a replica that says nothing keeps its lease; one whose process is dead is replaced at once.
LEASE_MS = 4000


def arguments(words=None):
    parser = Parser("run", "Shows a JobManager failover of a real Flink cluster on Holdfast.", "the results")
    parser.add_argument("--once", action="store_true", help="exit after the failover; exit code 0 only if all checks passed")
    parser.add_argument("--ha", choices=("holdfast", "zookeeper"), default="holdfast",
                        help="zookeeper: use Flink's own HA, for comparison")
    parser.add_argument("--unmodified", dest="ha", action="store_const", const="door",
                        help="run stock Flink on ZooKeeper, with holdfastd as a proxy (docs/concepts/zookeeper-endpoint.md)")
    parser.add_argument("--without-zookeeper", action="store_true", help="with --unmodified: holdfastd replaces ZooKeeper")
    parser.add_argument("--replicas", type=int, default=1, help="number of holdfastd replicas; default 1")
    parser.add_argument("--election", choices=sorted(ELECTIONS), help="election backend of the replicas; default zookeeper")
    parser.add_argument("--store", choices=places.PLACES, default="file",
                        help="storage for holdfastd and Flink: local directories, or a server that the demo starts; default file")
    args = parser.parse_args(words)
    if args.without_zookeeper:
        if args.ha != "door":
            parser.error("--without-zookeeper requires --unmodified")
        args.ha = "alone"
    if args.replicas < 1 or args.replicas > 9:
        parser.error("--replicas is a number from 1 to 9")
    if args.election and args.replicas == 1:
        parser.error("--election needs --replicas 2 or more")
    if args.replicas > 1 and args.ha != "holdfast":
        parser.error("--replicas cannot be combined with --ha zookeeper or --unmodified")
    if args.json and not args.once:
        parser.error("--json requires --once")
    if args.json and args.json != "-" and not os.path.isdir(os.path.dirname(os.path.abspath(args.json))):
        parser.error(f"the directory of {args.json} does not exist")
    return args


def start_cluster(rig):
    rig.say("starting two JobManagers and a TaskManager")
    leader = rig.flink.start()
    rig.say(f"{leader.name} leads (pid {leader.pid}); web page {leader.url}")
    return leader


def leaders_names(rig, successor):
    """`holdfast leaders` has who leads now, and not who led."""
    told = subprocess.run([*rig.ha.cli(), "leaders", rig.flink.cluster_id, "--no-headers"], capture_output=True, text=True, timeout=60, check=True).stdout
    require(f" pid {successor.pid} " in told, f"`holdfast leaders` does not name {successor.name} (pid {successor.pid}): {told}")


def require_recovery_from_object(rig, job, successor):
    require(not successor.lines.find(rig.ha.from_metadata), f"{successor.name} recovered from _metadata instead of the checkpoint object")
    rig.say(f"recovered from Flink's serialized checkpoint in {rig.place.uri('ha')}/{rig.flink.cluster_id}/checkpoints_{job}")


def fail_over(rig, job, leader, result):
    """Kills the leader and follows the takeover to the first new checkpoint."""
    tasks = task_count(rig, job)
    # A kill between Flink's write of _metadata and the commit leaves an unlisted checkpoint. The campaigns cover that moment.
    wait_checkpoints(leader, 1, leader.lines.mark())
    takeover = Takeover(rig, job, leader)
    rig.say(f"kill -9 of {leader.name}")
    takeover.kill()
    takeover.follow_grant()
    result["failover_ms"] = takeover.failover_ms
    result["checkpoint_before"] = takeover.acknowledged
    rig.say(f"{takeover.successor.name} leads after {takeover.failover_ms} ms; "
            f"newest acknowledged checkpoint is {takeover.acknowledged}")
    if rig.ha.kind == "holdfast":
        leaders_names(rig, takeover.successor)
        wait_led_to(rig, takeover.successor, "leaders")
    takeover.follow_restore()
    result["restored_checkpoint"] = takeover.restored
    takeover.follow_tasks(tasks)
    result["job_running_ms"] = takeover.running_ms
    rig.say(f"restored checkpoint {takeover.restored}; the job runs after {takeover.running_ms} ms")
    if rig.ha.kind == "holdfast":
        require_recovery_from_object(rig, job, takeover.successor)
    takeover.follow_checkpoint()
    result["first_checkpoint_after"] = takeover.first_checkpoint
    result["first_checkpoint_after_ms"] = takeover.first_checkpoint_ms
    rig.say(f"first new checkpoint is {takeover.first_checkpoint}, after {takeover.first_checkpoint_ms} ms")

    limit = FAILOVER_LIMIT_MS.get(result.get("ha", "holdfast"))
    require(limit is None or takeover.failover_ms <= limit, f"failover took {takeover.failover_ms} ms, more than {limit}")
    require(takeover.right_checkpoint(),
            f"restored checkpoint {takeover.restored} instead of {takeover.acknowledged}, the newest acknowledged")
    require(not takeover.lost_write(), f"checkpoint {takeover.logged} was confirmed to the JobManager, and holdfastd "
                                       f"knows only {takeover.acknowledged}")
    require(takeover.first_checkpoint > takeover.acknowledged, "a checkpoint id was used again")
    if rig.ha.kind == "holdfast" or isinstance(rig.ha, HoldfastAsZooKeeper):
        rig.say(f"holdfast events {rig.flink.cluster_id}\n{takeover.check_events().rstrip()}")


def check_retention(rig, job, result):
    """The folder and the daemon agree on exactly as many checkpoints as configured."""
    folder = rig.flink.checkpoint_folder(job)
    seen = {}

    def agreed():
        seen["folder"] = checkpoints.complete_on_disk(folder)
        listed = rig.ha.listed(rig.flink.cluster_id, job)
        seen["listed"] = seen["folder"] if listed is None else [entry["id"] for entry in listed]
        return len(seen["listed"]) == RETAINED and seen["listed"] == seen["folder"]
    wait_until(agreed, 120, lambda: f"{RETAINED} retained checkpoints (listed {seen['listed']}, "
                                   f"on disk {seen['folder']})", poll=0.02)
    result["retained"] = len(seen["listed"])
    rig.say(f"retained: {', '.join(map(str, seen['listed']))} (configured: {RETAINED})")


def replicas_fail_over(rig, result):
    """The leading replica is killed, ended in order, and put to sleep; Flink must not notice."""
    leader = rig.flink.wait_leader()
    start = leader.lines.mark()
    result["replica_failover_ms"] = {}
    for how, words in (("kill", "kill -9 of"), ("term", "SIGTERM for"), ("pause", "SIGSTOP, for longer than its lease, of")):
        replica = rig.ha.wait_leader()
        rig.say(f"{words} {replica.name}, the leading replica (pid {replica.process.child.pid})")
        at = time.monotonic()
        {"kill": replica.process.kill, "term": replica.process.child.terminate, "pause": replica.process.pause}[how]()
        other = rig.ha.wait_leader(besides=replica)
        result["replica_failover_ms"][how] = round((time.monotonic() - at) * 1000)
        rig.say(f"{other.name} leads after {result['replica_failover_ms'][how]} ms, epoch {other.status()['epoch']}")
        wait_checkpoints(leader, 2, leader.lines.mark())
        if how == "pause":
            replica.process.resume()
        else:
            replica.process.child.wait(120)
            replica.process.start()
        rig.ha.wait_ready()
        require(not replica.leads(), f"{replica.name} leads again")
        rig.say(f"the job made checkpoints under it; {replica.name} is back, as a standby of {other.name}")
    lost = leader.lines.find(rig.ha.lost, start)
    restarts = leader.lines.find(flink.RESTARTED, start)
    require(not lost, f"{leader.name} lost its leadership: {lost[:1]}")
    require(not restarts, f"the job was restarted: {restarts[:1]}")
    rig.say(f"{leader.name} led all the time, and the job was not restarted")


def finish(rig, job, watcher, history, result):
    """Cancels the job and accounts for every file it leaves."""
    rig.say("cancelling the job")
    rig.flink.cancel(job)
    checkpoints.settle(rig.flink.checkpoint_folder(job))
    if rig.ha.kind == "holdfast":
        wait_until(lambda: not rig.ha.objects(rig.flink.cluster_id, job), 120, "the deletion of all checkpoint objects")
    watcher.stop()
    acknowledged = {int(match[1]) for _, match, _ in rig.flink.history(flink.COMPLETED, job)}
    if history:
        history.stop()
        acknowledged |= set(history.entries)
    result.update(checkpoints.account(rig.flink.checkpoint_folder(job), watcher, acknowledged,
                                      maven.flink_lib(rig.version)))
    result["state_errors"] = rig.flink.task_errors()
    # Jars and, with ZooKeeper, serialized graphs and checkpoints; only shown, because they are Flink's to delete.
    result["ha_files_left"] = len(rig.place.tree("ha").listing()[0])
    rig.say(f"after the cancellation: {result['leaked_files']} leaked file(s), "
            f"{result['inflight_files']} of checkpoints in flight at the kill")
    # Flink's own HA forgets files at a failover, which is no matter of the door.
    require(result["leaked_files"] == 0 or result["ha"] in ("door", "alone"), f"{result['leaked_files']} files leaked, the first: {result['leaked'][:1]}")
    require(not checkpoints.too_many_missed(result), f"checkpoints {result['metadata_missed']} were not captured: no account")
    require(not result["state_errors"], f"the job lost state: {result['state_errors'][:1]}")


def stay(rig, job):
    """Leaves all running until Ctrl-C, and tells when another JobManager takes over."""
    leader = rig.flink.wait_leader()
    rig.say("starting another standby")
    rig.flink.start_jobmanager().wait_rest()
    print(f"\n  Flink     {leader.url}/#/job/running/{job}")
    if rig.ha.kind == "holdfast":
        print(f"  Holdfast  {rig.ha.url}/v1/status\n")
        print(f"  {BUILD}/cli/holdfast --endpoint {rig.ha.endpoints} leaders")
        if "," in rig.ha.endpoints:
            print(f"  {BUILD}/cli/holdfast --endpoint {rig.ha.endpoints} drill")
    elif isinstance(rig.ha, ZooKeeperWithDoor):
        print(f"  Holdfast  {rig.ha.doors[0].url}/metrics, proxy for ZooKeeper at {rig.ha.quorum}\n")
    elif isinstance(rig.ha, HoldfastAsZooKeeper):
        print(f"  Holdfast  {rig.ha.door.url}/metrics, for ZooKeeper clients 127.0.0.1:{rig.ha.port}\n")
    print(f"  kill -9 {leader.pid}      # the leading JobManager: see the other one take over")
    print(f"  logs: {rig.work}/logs\n\n  Ctrl-C stops everything.\n", flush=True)
    while True:
        rig.ha.require_alive()
        if not rig.flink.living():
            raise Failure("no JobManager is left")
        now = rig.flink.leader()
        if now is not None and now is not leader:
            leader = now
            rig.say(f"{leader.name} leads now (pid {leader.pid}); web page {leader.url}")
        time.sleep(0.2)


def tour(args, result):
    options = {"execution.checkpointing.interval": "1 s", "execution.checkpointing.num-retained": str(RETAINED)}
    ha, ha_options = args.ha, {}
    if args.replicas > 1:
        ha = ReplicatedHoldfast
        ha_options = {"replicas": args.replicas, "election": args.election or "zookeeper", "session_ms": LEASE_MS}
    with Rig("run", args.flink, ha, args.work, options, ha_options, store=args.store) as rig:
        result.update(flink_version=rig.version, store=args.store)
        leader = start_cluster(rig)
        job = rig.flink.submit(maven.job_jar(), "--name", "tour")
        watcher = checkpoints.MetadataWatcher(rig.flink.checkpoint_folder(job), rig.work / "metadata").start()
        history = None
        if rig.ha.kind == "holdfast":
            history = History(rig.ha, rig.flink.cluster_id, job).start()
        rig.flink.wait_running(job)
        wait_checkpoints(leader, RETAINED + 1)
        rig.say(f"job {job} is running and completes checkpoints")
        fail_over(rig, job, leader, result)
        check_retention(rig, job, result)
        if args.replicas > 1:
            replicas_fail_over(rig, result)
        if args.once:
            finish(rig, job, watcher, history, result)
        else:
            stay(rig, job)


def demo(args):
    result = {"flink_version": maven.flink_version(args.flink), "ha": args.ha}
    with reported(args.json, result):
        tour(args, result)
    print("all checks passed")
    return 0


if __name__ == "__main__":
    main_guard("run", lambda: demo(arguments()))
