"""Flink SQL and an exactly-once KafkaSink survive a failover and a redeployment, on Flink's 1.20 distribution and a real broker.

  1. A SQL job and a DataStream job write numbers with a running count to Kafka.
  2. The leading JobManager is killed while both jobs have records in an open transaction. The standby restores both jobs from their
     newest checkpoints. A read_committed consumer sees no gap and no repeat, although a read_uncommitted consumer sees repeats.
  3. The DataStream job is moved to checkpoint 259,200 (30 days at 10 s), by a savepoint with an edited ID.
  4. The deployment is deleted, and recreated with the same job ID and without state. Its first checkpoint must have ID 1, because
     KafkaSink registers a transactional ID for each skipped checkpoint ID, which would take hours.
"""
from __future__ import annotations

import argparse
from typing import Any

from tests.lib import flink, kafka
from tests.lib.failure import require, wait_until
from tests.lib.flink import Flink
from tests.lib.kafka import Kafka
from tests.lib.rig import Rig, main_guard, reported

JOB = "a" * 32
OLD_CHECKPOINT = 259_200
TRANSACTIONAL_IDS_MAX = 4
#: Topic -> main class.
JOBS = {"sql": "SqlJob", "stream": "KafkaJob"}
REDEPLOYED = "redeployed"
OPTIONS = {**flink.MANUAL_CHECKPOINTS, **flink.PATIENT, "holdfast.owner": "first"}


def submit(cluster: Flink, broker: Kafka, main_class: str, topic: str, **how: Any) -> str:
    job: str = cluster.submit(kafka.jobs_jar(), broker.address, topic, entryClass=main_class, **how)
    cluster.wait_running(job)
    return job


def highest(records: list[str]) -> int:
    return max((int(record.split(",")[0]) for record in records), default=0)


def wait_written(broker: Kafka, topic: str, beyond: int) -> int:
    """Waits until the job has written a number above `beyond`, committed or not, and returns the highest number."""
    wait_until(lambda: highest(broker.records(topic, "read_uncommitted")) > beyond, flink.JOB_TIMEOUT, f"number {beyond + 1} in topic {topic}", poll=0.3)
    return highest(broker.records(topic, "read_uncommitted"))


def commit(cluster: Flink, broker: Kafka, job: str, topic: str) -> int:
    """Takes a checkpoint that commits new records, checks all committed records, and returns the checkpoint's ID."""
    written = wait_written(broker, topic, highest(broker.records(topic, "read_uncommitted")))
    checkpoint: int = cluster.take_checkpoint(job)
    wait_until(lambda: highest(broker.records(topic)) >= written, flink.JOB_TIMEOUT, f"checkpoint {checkpoint} to commit to topic {topic}", poll=0.3)
    for number, record in enumerate(broker.records(topic), 1):
        require(record == f"{number},{number}", f"committed record {number} of topic {topic} is {record}: a gap, a repeat or lost state")
    return checkpoint


def fail_over(rig: Any, broker: Kafka, jobs: dict[str, str], result: dict[str, Any]) -> None:
    cluster = rig.flink
    newest = {topic: [commit(cluster, broker, job, topic) for _ in range(2)][-1] for topic, job in jobs.items()}
    for topic in jobs:
        wait_written(broker, topic, highest(broker.records(topic, "read_uncommitted")))
    cluster.wait_leader().kill()
    rig.say("killed the leading JobManager")
    successor = cluster.wait_leader()
    for topic, job in jobs.items():
        restored = cluster.wait_restored(successor, job)
        require(restored == newest[topic], f"the {topic} job was restored from checkpoint {restored}, not {newest[topic]}")
        require(not successor.lines.find(rf"checkpoint {restored} of job {job} .*from _metadata"), f"the {topic} job's checkpoint object was not used")
        commit(cluster, broker, job, topic)
        everything = broker.records(topic, "read_uncommitted")
        aborted = len(everything) - len(set(everything))
        require(aborted, f"the failover aborted no record in topic {topic}, so the test proves nothing")
        result[topic] = {"restored": restored, "committed": len(broker.records(topic)), "aborted": aborted}
        rig.say(f"the {topic} job resumed: {result[topic]}")


def age(rig: Any, broker: Kafka, job: str) -> None:
    """Continues the DataStream job as JOB, at OLD_CHECKPOINT."""
    savepoint = rig.flink.take_savepoint(job, rig.work / "savepoints")
    rig.flink.cancel(job)
    with open(savepoint / "_metadata", "r+b") as metadata:
        metadata.seek(8)  # the ID follows the magic number and the version
        metadata.write((OLD_CHECKPOINT - 1).to_bytes(8, "big"))
    submit(rig.flink, broker, "KafkaJob", "old", restore=savepoint, job=JOB)
    reached = rig.flink.take_checkpoint(JOB)
    require(reached == OLD_CHECKPOINT, f"the checkpoint after savepoint {OLD_CHECKPOINT - 1} has ID {reached}")


def redeploy(rig: Any, broker: Kafka, result: dict[str, Any]) -> None:
    cluster = rig.flink
    for process in [*cluster.living(), *cluster.taskmanagers]:
        process.kill()
    rig.say(f"deleted the deployment at checkpoint {OLD_CHECKPOINT}")
    cluster.start_jobmanager("-Dholdfast.owner=second")
    cluster.start_taskmanager()
    cluster.wait_slots(1)
    quarantines = rig.ha.get(rig.ha.cluster_path(cluster.cluster_id) + "/quarantines")["quarantines"]
    held = [job["latest"] for each in quarantines for job in each["jobs"] if job["id"] == JOB]
    require(held == [OLD_CHECKPOINT], f"the old job is not quarantined with checkpoint {OLD_CHECKPOINT}: {quarantines}")

    submit(cluster, broker, "KafkaJob", REDEPLOYED, job=JOB)
    first = commit(cluster, broker, JOB, REDEPLOYED)
    ids = broker.transactional_ids(REDEPLOYED)
    result[REDEPLOYED] = {"first_checkpoint": first, "transactional_ids": len(ids)}
    rig.say(f"the recreated job committed: {result[REDEPLOYED]}")
    require(first == 1, f"the first checkpoint of the recreated job has ID {first}")
    require(0 < len(ids) <= TRANSACTIONAL_IDS_MAX, f"the recreated job registered {len(ids)} transactional IDs")
    require((cluster.checkpoint_folder(JOB) / f"chk-{OLD_CHECKPOINT}" / "_metadata").exists(), "the quarantined checkpoint was deleted")


def scenario(rig: Any, result: dict[str, Any]) -> None:
    broker = Kafka(rig.work, [*JOBS, "old", REDEPLOYED])
    rig.on_exit.append(broker.stop)
    broker.start()
    rig.flink.start(len(JOBS))
    broker.wait_ready()
    jobs = {topic: submit(rig.flink, broker, main_class, topic) for topic, main_class in JOBS.items()}
    rig.say("both jobs run")
    fail_over(rig, broker, jobs, result)
    rig.flink.cancel(jobs["sql"])
    age(rig, broker, jobs["stream"])
    redeploy(rig, broker, result)


def main() -> int:
    parser = argparse.ArgumentParser(prog="sql-and-kafka", description=__doc__.splitlines()[0])
    parser.add_argument("--json", metavar="FILE", help="write the results to FILE")
    parser.add_argument("--work", metavar="DIR", help="work in DIR and keep it; default: a temporary directory")
    args = parser.parse_args()
    result: dict[str, Any] = {}
    with reported(args.json, result), Rig("sql-and-kafka", "1.20", work=args.work, options=OPTIONS, slots=len(JOBS), lib=kafka.flink_lib()) as rig:
        scenario(rig, result)
    print("both jobs survived the failover, and the recreated job started at checkpoint 1")
    return 0


if __name__ == "__main__":
    main_guard("sql-and-kafka", main)
