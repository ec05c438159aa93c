"""The daemon's background work leaves no cluster out, and its storage requests do not grow with each round."""
import os
import time

from tests.deletion import flink_format
from tests.deletion.clock import DAY, MINUTE
from tests.deletion.scenario import JOB_A, PluginJob, Scenario
from tests.lib.failure import require
from tests.observed.fake_jobmanager import FakeJobManager, Job


class BackgroundWork(Scenario):
    def metric(self, name):
        lines = self.daemon.get("/metrics").decode().splitlines()
        return float(next(line for line in lines if line.startswith(name + " ")).split()[1])

    def run_until(self, holds, what, seconds=1):
        deadline = time.monotonic() + 120
        while not holds():
            require(time.monotonic() < deadline, self.explain(f"timed out waiting for {what}"))
            self.daemon.run_timers(seconds)
            time.sleep(.02)

    def bucket_requests(self):
        requests = []
        self.sandbox.bucket.server.after_request = lambda request: requests.append(f"{request.path} {request.query}")
        return requests


class Observer(BackgroundWork):
    def setUp(self):
        super().setUp()
        self.flink, self.job = FakeJobManager(), Job(1, started_ms=self.clock.now_ms())
        self.addCleanup(self.flink.close)
        self.sandbox.reset({"observe.known": "true", "observe.timeout": "120s"}, door=True)

    def start(self, cluster, url=None):
        self.zookeeper.scale(cluster, 1)
        self.zookeeper.publish_rest_address(cluster, url or self.flink.url)

    def observed(self):
        return [each["cluster"] for each in self.daemon.get("/v1/observed")["observed"]]

    def test_more_than_a_thousand_clusters_are_polled(self):
        for number in range(1002):
            self.start(f"c{number}", f"http://127.0.0.1:{self.daemon.port}")
        self.run_until(lambda: self.metric("holdfast_observed_clusters_silent") == 1002, "a poll of each cluster")
        self.assertEqual(self.metric("holdfast_observed_clusters_left_out"), 0)

    def test_the_history_of_an_absent_cluster_expires(self):
        for cluster in ("ends", "returns", "runs"):
            self.start(cluster)
        self.run_until(lambda: len(self.observed()) == 3, "all clusters")
        self.zookeeper.withdraw_rest_address("ends")
        self.zookeeper.withdraw_rest_address("returns")
        self.run_daemon_for(30 * MINUTE)
        self.zookeeper.publish_rest_address("returns", self.flink.url)
        self.clock.advance(wall=29 * DAY)
        self.run_daemon_for(15 * MINUTE)
        self.assertEqual(self.observed(), ["ends", "returns", "runs"])
        self.zookeeper.withdraw_rest_address("returns")
        self.clock.advance(wall=2 * DAY)
        self.run_daemon_for(15 * MINUTE)
        self.assertEqual(self.observed(), ["returns", "runs"])

    def test_usage_and_prune_explain_an_ended_job_that_only_its_history_keeps(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{self.job.id}", 1)
        self.job.complete(1, path=self.uri(checkpoint))
        self.flink.jobs[self.job.id] = self.job
        self.start("orders")
        self.run_until(lambda: self.metric("holdfast_observed_checkpoints_total") == 1, "the checkpoint")
        self.job.state, self.job.ended_ms = "CANCELED", self.clock.now_ms()
        self.run_until(lambda: "canceled" in self.holdfast("jobs").output, "the end of the job")
        self.zookeeper.withdraw_rest_address("orders")
        self.zookeeper.scale("orders", 0)
        self.clock.advance(wall=2 * DAY)
        self.assertRegex(self.holdfast("usage", self.uri(self.cp1), "--holdfast").output, rf"{self.job.id} +orders +ended")
        prune = "prune", self.uri(self.cp1), "--older-than", "1d", "--holdfast", "--yes"
        self.assertIn("`holdfast observed forget CLUSTER`", self.holdfast(*prune).output)
        self.assert_intact(checkpoint)
        self.prepare("observed", "forget", "orders", "--yes")
        self.prepare(*prune)
        self.assert_deleted(checkpoint)

    def test_recover_names_a_corrupt_result_of_a_polled_cluster(self):
        self.job.complete(1)
        self.flink.jobs[self.job.id] = self.job
        self.store_job(self.zookeeper, "orders", self.job.id, self.checkpoint(f"{self.cp1}/{self.job.id}", 1))
        self.start("orders")
        self.run_until(lambda: self.metric("holdfast_observed_checkpoints_total") == 1, "the checkpoint")
        self.zookeeper.withdraw_rest_address("orders")
        self.zookeeper.scale("orders", 0)
        for job in "c" * 32, self.job.id:
            self.storage.write(path := f"{self.storage.ha_directory}/job-result-store/orders/{job}_DIRTY.json", b"")
            self.clock.advance(wall=5 * MINUTE)
            self.assertIn(path, self.holdfast("recover", self.job.id).output)
            self.storage.remove(path)

    def test_a_late_poll_does_not_make_a_checkpoint_old(self):
        def alerts():
            return [each["rule"] for each in self.daemon.get("/v1/alerts")["alerts"]]

        self.job.complete(1)
        self.flink.jobs[self.job.id] = self.job
        self.start("orders")
        self.run_until(lambda: self.metric("holdfast_observed_checkpoints_total") == 1, "the checkpoint")
        self.flink.fault = "slow"
        self.daemon.run_timers(6, rounds=2)
        self.clock.advance(wall=60 * MINUTE)
        self.daemon.run_timers(3, rounds=3)
        self.assertEqual(alerts(), [])
        self.flink.fault = None
        self.flink.release.set()
        self.run_until(lambda: alerts() == ["checkpoint-old"], "the alert after a poll")


class OrphanScan(BackgroundWork):
    def setUp(self):
        super().setUp()
        self.sandbox.reset({"orphans.policy": "report", "gc.policy": "off", "orphans.zookeeper.quorum": self.sandbox.quorum(True)}, in_bucket=True, door=True)
        self.checkpoints = {}
        for cluster in ("runs", "stopped"):
            self.checkpoints[cluster] = self.checkpoint(f"{self.cp1}/{cluster}/{JOB_A}", 1)
            self.store_job(self.zookeeper, cluster, JOB_A, self.checkpoints[cluster])
        self.zookeeper.scale("runs", 1)
        self.requests = self.bucket_requests()

    def scan(self):
        """Returns the clusters whose files the scan has read."""
        self.requests.clear()
        scans = self.metric("holdfast_orphans_looks_total")
        self.run_daemon_for(5 * MINUTE)
        self.assertEqual(self.metric("holdfast_orphans_looks_total"), scans + 1)
        return [cluster for cluster in ("runs", "stopped") if any(cluster in each for each in self.requests)]

    def report(self, cluster):
        return next(each for each in self.daemon.get("/v1/orphans")["clusters"] if each["cluster"] == cluster)

    def test_files_of_a_running_cluster_are_read_only_after_a_change(self):
        self.assertEqual(self.scan(), ["runs", "stopped"])
        self.zookeeper.add("runs", JOB_A, 2, flink_format.completed_checkpoint(2, self.uri(self.checkpoints["runs"]), self.clock.now_ms(), True), "000000000002")
        self.assertEqual(self.scan(), ["stopped"])
        self.assertGreater(self.report("runs")["files_read_ms"], 0)
        self.store_job(self.zookeeper, "runs", "b" * 32, self.checkpoint(f"{self.cp1}/runs/{'b' * 32}", 1))
        self.assertEqual(self.scan(), ["stopped"])
        self.assertEqual((self.report("runs")["files_read_ms"], self.metric("holdfast_orphans_files_not_read")), (0, 1))
        self.assertEqual(self.scan(), ["runs", "stopped"])
        self.zookeeper.scale("runs", 0)
        self.assertEqual(self.scan(), ["runs", "stopped"])

    def test_a_broken_pointer_of_a_running_cluster_is_found_after_a_day(self):
        self.scan()
        os.unlink(f"{self.checkpoints['runs']}/_metadata")
        self.clock.advance(wall=DAY)
        for _ in range(5):
            self.assertEqual(self.scan(), ["runs", "stopped"])
        self.assertEqual(self.report("runs")["verdict"], "broken-pointer")

    def test_the_daemons_tree_is_read_without_requests(self):
        self.scan()
        before = self.metric("holdfast_door_requests_total")
        self.scan()
        self.assertLess(self.metric("holdfast_door_requests_total") - before, 5)


class Sweeps(BackgroundWork):
    def test_sweeps_of_many_directories_share_the_reads_of_checkpoints(self):
        self.reset(in_bucket=True)
        jobs = [PluginJob(self, f"c{number}", f"{number + 1:032x}", f"{self.cp1}/c{number}") for number in range(101)]
        for job in jobs:
            job.complete(1)
        self.daemon.run_timers(rounds=2)
        due = {round(each["next_sweep_in_ms"] / 60000) for each in self.daemon.get("/v1/gc/jobs?limit=200")["jobs"]}
        self.assertLessEqual(len(due), 2 * 5, "the sweeps do not start in waves")
        for _ in range(6):
            self.daemon.run_timers(90 * MINUTE)
        self.assertTrue(all(each["last_sweep"] for each in self.daemon.get("/v1/gc/jobs?limit=200")["jobs"]))
