"""Input beyond an internal limit is streamed, or reported as not checked. It never produces a wrong result."""
import os
import re

from tests.deletion import flink_format
from tests.deletion.clock import DAY
from tests.deletion.scenario import JOB_A, Scenario

MIB = 1 << 20


def reports_a_limit(result):
    return re.search(r"not checked|\blimit", result.output, re.I)


class LargeJob(Scenario):
    """A stopped job on ZooKeeper HA retains checkpoints 1 and 2. Checkpoint 2 has much inlined state. The large files are sparse."""

    def store(self, inline_size):
        directory = f"{self.cp1}/{JOB_A}"
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(directory, 1))
        newest = self.checkpoint(directory, 2)
        start = flink_format.completed_checkpoint(2, self.uri(newest), self.clock.now_ms(), True, inline_size)
        self.zookeeper.add("orders", JOB_A, 2, start, "000000000002", len(start) + inline_size)
        self.zookeeper.set_counter("orders", JOB_A, 3)
        return newest

    def repair(self):
        """Returns the result, and whether the job still retains checkpoint 2."""
        result = self.attempt("repair", "--in", self.zookeeper.location, "--cluster-id", "orders")
        return result, (JOB_A, 2) in self.zookeeper.entries("orders")

    def repair_without_metadata(self, inline_size):
        os.unlink(f"{self.store(inline_size)}/_metadata")
        return self.repair()

    def test_control_repair_of_a_small_job(self):
        result, retained = self.repair_without_metadata(MIB)
        self.check(result.code == 0 and not retained, "the pointer to the missing checkpoint was not removed")

    def test_repair_of_a_large_job(self):
        result, retained = self.repair_without_metadata(70 * MIB)
        self.check(result.code == 0 and not retained, "the pointer to the missing checkpoint was not removed")

    def test_repair_with_a_large_metadata_file(self):
        self.storage.write(f"{self.store(1)}/_metadata", *flink_format.inline_metadata(2, 304 * MIB))
        result, retained = self.repair()
        self.check(retained, "the pointer to an intact checkpoint was removed")
        self.check(result.code == 0, "the command failed")

    def test_restore_advice_for_a_large_job(self):
        newest = self.store(70 * MIB)
        result = self.holdfast("checkpoints", "restore-advice", "orders", *self.zookeeper.options)
        self.check(newest in result.output and f"{JOB_A}/chk-1" not in result.output, "an older checkpoint is recommended")

    def test_sweep_of_a_large_job(self):
        garbage = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        self.clock.advance(wall=2 * DAY)
        newest = self.store(70 * MIB)
        self.holdfast("gc", "run", "orders", JOB_A, *self.zookeeper.options, "--apply")
        self.assert_intact(newest)
        self.check(not os.path.exists(garbage), "the job was not swept")
