"""What StreamPark does with an unmodified Flink 1.13.6 whose ZooKeeper is holdfastd.

StreamPark hands Flink's client the settings of a Flink home with the application's own properties and a job id that it has chosen.
That client asks ZooKeeper who leads, and submits the job there. It is started here as StreamPark starts it: a job is submitted
to a session cluster, its JobManager is killed, the job is cancelled with a savepoint, and started again from that.
"""
import uuid

from tests.lib import flink, maven
from tests.lib.failover import Takeover, task_count, wait_checkpoints
from tests.lib.failure import require, wait_until
from tests.lib.rig import Parser, Rig, main_guard, reported

OPTIONS = {"execution.checkpointing.interval": "500 ms"}
FAILOVER_LIMIT_MS = 10000  # ZooKeeper's own time would be 27 s at the earliest


class StreamPark:
    """Calls Flink's client in the same way."""

    def __init__(self, rig):
        self.rig = rig
        self.savepoints = rig.work / "savepoints"

    def submit(self, *savepoint):
        """The id of the job, which the application has before it runs."""
        job = uuid.uuid4().hex
        properties = {"$internal.pipeline.job-id": job, "pipeline.name": "orders", **OPTIONS}
        said = self.rig.flink.client("run", "-d", "-t", "remote", *(f"-D{key}={value}" for key, value in properties.items()), *savepoint,
                           "-c", "io.holdfast.testjob.StatefulJob", maven.job_jar())
        require(job in said, f"the job has another id than {job}: {said}")
        self.rig.flink.wait_running(job)
        return job

    def cancel_with_savepoint(self, job):
        self.rig.flink.client("stop", "-t", "remote", "-p", self.savepoints, job)
        wait_until(lambda: self.rig.flink.job_state(job) == "FINISHED", flink.JOB_TIMEOUT, "the job to end")
        found, = self.savepoints.iterdir()
        return found


def run(rig, result):
    rig.flink.start()
    streampark = StreamPark(rig)
    job = streampark.submit()
    wait_checkpoints(rig.flink.wait_leader(), 2)
    tasks = task_count(rig, job)
    rig.say(f"job {job} is submitted and runs")
    takeover = Takeover.of_leader(rig, job, lambda leader, start: wait_checkpoints(leader, 2, start))
    takeover.follow(tasks)
    result["failover_ms"] = takeover.failover_ms
    require(takeover.failover_ms < FAILOVER_LIMIT_MS, f"a standby leads after {takeover.failover_ms} ms")
    require(takeover.right_checkpoint(), f"restored checkpoint {takeover.restored}, the newest was {takeover.acknowledged}")
    rig.say(f"kill -9 of the leading JobManager: a standby leads after {takeover.failover_ms} ms, the job goes on from checkpoint {takeover.restored}")
    savepoint = streampark.cancel_with_savepoint(job)
    again = streampark.submit("-s", savepoint)
    wait_checkpoints(rig.flink.wait_leader(), 2)
    rig.flink.wait_leader().lines.wait_for(rf"Starting job {again} from savepoint {savepoint}", flink.JOB_TIMEOUT, "the savepoint to be restored")
    require(not rig.flink.task_errors(), f"the job lost state: {rig.flink.task_errors()}")
    rig.say("cancelled with a savepoint, and started from it")


def main():
    parser = Parser("streampark", __doc__)
    parser.set_defaults(flink="1.13")
    args = parser.parse_args()
    result = {"flink_version": maven.flink_version(args.flink)}
    with reported(args.json, result), Rig("streampark", args.flink, "alone", args.work, OPTIONS) as rig:
        run(rig, result)
    print("streampark: everything held")
    return 0


if __name__ == "__main__":
    main_guard("streampark", main)
