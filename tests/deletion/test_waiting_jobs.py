"""A job on an unnamed daemon has only its JARs on the storage until it gets slots. Any earlier snapshot may be its restore path."""
from tests.deletion.clock import DAY, HOUR
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_retention import JOB_C, MONTH, Retention


class WaitingJobs(Retention):
    def submit(self, cluster="standby"):
        self.storage.snapshot()
        self.clock.advance(wall=HOUR)
        self.jar(cluster, f"job_{JOB_B}")
        self.storage.snapshot()
        self.clock.advance(wall=HOUR)

    def prune(self):
        return self.prepare("prune", self.uri(self.storage.root), *MONTH, "--savepoints-older-than", "30d", "--holdfast", "--yes")

    def test_explicit_deletions_keep_what_a_waiting_job_may_start_from(self):
        for storage in ({}, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            earlier, _ = self.ended(self.cp1, JOB_C)
            retired, _ = self.cancelled_job()
            self.submit()
            later, _ = self.ended(self.cp2, JOB_C, days=2)
            deletion = "checkpoints", "delete", self.uri(earlier), "--ended", "--holdfast", "--delete", "--yes"
            self.check(self.holdfast(*deletion).code == 5, "the deletion was not refused")
            self.assert_intact(earlier)
            retirement = self.holdfast("clusters", "delete", "blue", "--with-files", "--yes")
            self.assert_intact(retired)
            self.prepare("undo", self.undo_id(retirement), "--yes")
            self.prepare("checkpoints", "delete", self.uri(later), "--ended", "--holdfast", "--yes")
            self.prepare(*deletion, "--unclaimed")
            self.prepare("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
            self.assert_deleted(*(each + "/_metadata" for each in (earlier, retired, later)))

    def test_a_retention_waits_for_a_week_after_the_submission(self):
        for storage in ({}, {"in_bucket": True}, {"in_hdfs": True}):
            self.sandbox.reset({}, **storage)
            savepoint = self.savepoint("savepoint-aaaaaa-0123456789ab", days=0)
            checkpoint, _ = self.ended(self.cp1, days=25)
            self.submit()
            self.clock.advance(wall=6 * DAY)
            self.assertIn(f"job {JOB_B} of cluster standby", self.prune().output)
            self.assert_intact(savepoint)
            self.assert_intact(checkpoint)
            self.clock.advance(wall=2 * DAY)
            self.prune()
            self.assert_deleted(savepoint + "/_metadata", checkpoint + "/_metadata")

    def test_an_overdue_snapshot_moves_to_the_trash_but_is_not_deleted_permanently(self):
        checkpoint, _ = self.ended(self.cp1, days=40)
        self.submit()
        self.retain(*MONTH, "--holdfast", "--delete", "--yes")
        self.assert_intact(checkpoint)
        result = self.prune()
        self.assertRegex(result.output, f"not checked: .*{JOB_B}")
        self.assert_deleted(checkpoint + "/_metadata")
        self.prepare("undo", self.undo_id(result), "--yes")
        self.assert_intact(checkpoint)

    def test_unclaimed_ends_the_wait_of_a_retention(self):
        checkpoint, _ = self.ended(self.cp1, days=31)
        self.submit()
        self.retain(*MONTH, "--holdfast", "--unclaimed", "--yes")
        self.assert_deleted(checkpoint + "/_metadata")

    def test_the_jars_of_a_job_that_has_written_a_checkpoint_keep_no_other_job(self):
        checkpoint, _ = self.ended(self.cp1, days=31)
        self.submit()
        started, _ = self.ended(self.cp2, JOB_B, days=2)
        self.prune()
        self.assert_deleted(checkpoint + "/_metadata")
        self.assert_intact(started)

    def test_the_jars_of_a_failed_submission_do_not_keep_the_files_of_their_deleted_cluster(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        checkpoint = job.complete(1, [job.shared_file()])
        job.suspend()
        self.submit("blue")
        self.holdfast("clusters", "delete", "blue", "--with-files", "--yes")
        self.assert_deleted(checkpoint + "/_metadata")
