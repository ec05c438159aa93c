"""How long a job stands still when the leading JobManager is killed, beside Flink's own ZooKeeper HA in the same run.

For each line of Flink: kill -9 of the leader, again and again, on Holdfast and then on three ZooKeeper servers, with the session of
40 s that both sides' defaults make. The standby has been idle for some seconds each time, and the next one starts when the job runs
again. The job has to come back from its newest checkpoint.

Wall times are those of this machine: run nothing else on it.
"""
import argparse
import statistics
import time
from pathlib import Path

from tests.lib import flink, maven
from tests.lib.failover import Takeover, task_count, wait_checkpoints
from tests.lib.failure import require
from tests.lib.rig import Rig, main_guard, reported
from tests.lib.zookeeper import ZooKeeperEnsemble

LINES = ("1.20", "2.3")
OPTIONS = {"execution.checkpointing.interval": "1 s", "execution.checkpointing.num-retained": "2"}
FIGURES = {"granted_ms": "standby leads", "running_ms": "all tasks run", "first_checkpoint_ms": "next checkpoint"}
#: What the tests start Flink with to save time; people do not.
QUICK_JVM = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")


def arguments():
    parser = argparse.ArgumentParser(prog="bench-failover", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--flink", metavar="VERSION", action="append", help=f"lines or full versions; default {' and '.join(LINES)}")
    parser.add_argument("--kills", type=int, default=9, help="on Holdfast, for each line; default 9")
    parser.add_argument("--zookeeper-kills", type=int, default=3, help="on ZooKeeper, some 50 s each; default 3, 0 leaves it out")
    parser.add_argument("--idle", type=float, default=5, metavar="SECONDS", help="of the standby before each kill; default 5")
    parser.add_argument("--default-jvm", action="store_true", help="without the JVM options by which the tests save time")
    parser.add_argument("--option", metavar="KEY=VALUE", action="append", default=[], help="of Flink's configuration")
    parser.add_argument("--json", metavar="FILE", help="write the figures to FILE")
    parser.add_argument("--work", metavar="DIR", help="work in DIR and keep it; default: a temporary folder")
    args = parser.parse_args()
    args.versions = maven.flink_versions(args.flink, LINES)
    return args


def kill(rig, job, tasks, idle):
    takeover = Takeover.of_leader(rig, job, lambda *_: time.sleep(idle))
    takeover.follow_grant()
    takeover.follow_restore()
    takeover.follow_tasks(tasks)
    takeover.follow_checkpoint()
    require(takeover.right_checkpoint(), f"restored checkpoint {takeover.restored} instead of {takeover.acknowledged}")
    return {"kill": takeover.leader.killed_at, "successor": takeover.successor.name, "granted_ms": takeover.failover_ms,
            "running_ms": takeover.running_ms, "first_checkpoint_ms": takeover.first_checkpoint_ms}


def kills(args, version, ha, count):
    work = args.work and Path(args.work) / f"{version}-{ha}"
    options = {**OPTIONS, **dict(option.split("=", 1) for option in args.option)}
    with Rig("bench-failover", version, {"zookeeper": ZooKeeperEnsemble}.get(ha, ha), work, options, quiet=True) as rig:
        leader = rig.flink.start()
        job = rig.flink.submit(maven.job_jar(), "--name", "bench")
        rig.flink.wait_running(job)
        wait_checkpoints(leader, 3)
        tasks, rows = task_count(rig, job), []
        for number in range(count):
            if number > 0:
                rig.flink.start_jobmanager()
            rows.append(kill(rig, job, tasks, args.idle))
        return rows


def show(version, ha, rows):
    told = []
    for name, what in FIGURES.items():
        values = [row[name] for row in rows]
        told.append(f"{what} after {statistics.median(values):6.0f} ms ({min(values)} to {max(values)})")
    print(f"Flink {version}, {ha:9}, {len(rows)} kills: {', '.join(told)}", flush=True)


def run(args, result):
    for version in args.versions:
        for ha, count in (("holdfast", args.kills), ("zookeeper", args.zookeeper_kills)):
            if count > 0:
                rows = kills(args, version, ha, count)
                show(version, ha, rows)
                result["kills"].append({"flink": version, "ha": ha, "rows": rows,
                                        **{name: statistics.median(row[name] for row in rows) for name in FIGURES}})


def main():
    args = arguments()
    if args.default_jvm:
        flink.JAVA_OPTIONS[:] = [option for option in flink.JAVA_OPTIONS if option not in QUICK_JVM]
    result = {"idle_s": args.idle, "default_jvm": args.default_jvm, "options": args.option, "kills": []}
    with reported(args.json, result):
        run(args, result)
    return 0


if __name__ == "__main__":
    main_guard("bench-failover", main)
