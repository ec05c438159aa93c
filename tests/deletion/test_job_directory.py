"""CLUSTER JOB finds the directory that the job writes to, whatever its cluster has registered."""
from tests.deletion import flink_format
from tests.deletion.clock import DAY
from tests.deletion.ha_store import Pointer
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario


class OwnDirectory(Scenario):
    def job(self, registers=True):
        """Writes to cp2. Its cluster has registered cp1, or nothing."""
        job = PluginJob(self, "orders", JOB_A, self.cp1) if registers else self.unregistered()
        job.directory = f"{self.cp2}/{JOB_A}"
        self.garbage = job.shared_file()
        return job

    def unregistered(self):
        job = PluginJob(self, "other", JOB_A, self.cp1, submit=False)
        job.session = self.daemon.lead("orders", "", self.uri(self.storage.ha_directory), "first")
        job.session.call("PUT", f"/graphs/{JOB_A}", flink_format.job_graph("orders"))
        return job

    def restore(self, job, checkpoint):
        job.session.add_checkpoint(JOB_A, Pointer(int(checkpoint.rsplit("-", 1)[1]), self.uri(checkpoint), True), 0, 0)

    def assert_swept_and_purged(self, retained):
        self.check(self.holdfast("gc", "plan", "orders", JOB_A).code in (0, 10), "there is no plan")
        self.prepare("gc", "run", "orders", JOB_A)
        self.assert_deleted(self.garbage)
        self.assert_intact(retained)
        self.prepare("gc", "purge", "orders", JOB_A, "--older-than", "0s")
        self.check(not [path for path in self.storage.snapshot() if "/trash/" in path], "the trash was not purged")

    def test_cluster_without_a_checkpoint_directory(self):
        self.assert_swept_and_purged(self.job(registers=False).complete_later(1))

    def test_job_that_overrides_the_registered_directory(self):
        earlier = self.checkpoint(f"{self.cp1}/{JOB_A}", 7)
        self.assert_swept_and_purged(self.job().complete_later(1))
        self.assert_intact(earlier)

    def test_directory_of_a_restored_checkpoint_is_not_the_jobs(self):
        foreign = self.state_file(f"{self.cp2}/{JOB_B}/shared")
        claimed = self.checkpoint(f"{self.cp2}/{JOB_B}", 5)
        job = self.job()
        self.restore(job, claimed)
        self.wait(2 * DAY)
        self.holdfast("gc", "run", "orders", JOB_A)
        self.assert_exist(foreign, self.garbage)
        self.assert_intact(claimed)
        self.assert_swept_and_purged(job.complete_later(6))

    def test_discard_shows_the_directory_after_a_restored_snapshot_has_replaced_the_checkpoints(self):
        job = self.job()
        job.complete_later(1)
        self.restore(job, self.checkpoint(f"{self.cp1}/{JOB_B}", 5))
        self.check(self.cp2 in self.holdfast("gc", "plan", "orders", JOB_A, "-o", "json").output, "another directory was planned")

    def test_job_without_a_subdirectory_is_refused_with_the_reason(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1, subdirectory=False)
        garbage = job.shared_file()
        job.complete_later(1)
        for command in "plan", "run", "purge":
            result = self.attempt("gc", command, "orders", JOB_A)
            self.check(result.code != 0 and "create-subdir: false" in result.output, "the reason is missing")
        self.assert_exist(garbage)

    def test_counter_is_not_raised_above_a_quarantined_checkpoint(self):
        first = PluginJob(self, "orders", JOB_A, self.cp1)
        first.complete(259200)
        first.suspend()
        second = PluginJob(self, "orders", JOB_A, self.cp1, owner="second")
        second.complete(second.session.reserve_checkpoint_number(JOB_A))
        second.suspend()
        for command in ("checkpoints", "restore-advice", "orders", JOB_A), ("repair", "--from", "holdfast", "--cluster-id", "orders", "--dry-run"):
            self.check("--raise-counter" not in self.holdfast(*command).output, "the advice would skip 259,200 IDs")
