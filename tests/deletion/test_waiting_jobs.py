"""With the plugin 0.8.0 or older, a job on an unnamed daemon has only its JARs on the storage until it gets slots. Any earlier snapshot may be its restore path."""
import itertools
import uuid

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import Pointer
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_retention import JOB_C, MONTH, Retention


class SecondDaemon(Retention):
    def prune(self):
        return self.prepare("prune", self.uri(self.storage.root), *MONTH, "--savepoints-older-than", "30d", "--holdfast", "--yes")

    def later(self, write):
        """Calls `write` an hour after the last event, and an hour before the next."""
        self.storage.snapshot()
        self.clock.advance(wall=HOUR)
        result = write()
        self.storage.snapshot()
        self.clock.advance(wall=HOUR)
        return result

    def object_file(self, job, writer, pointer=""):
        path = f"{self.storage.ha_directory}/blue/checkpoints_{job}/checkpoint-2-{writer}-{uuid.uuid4().hex[:8]}"
        self.storage.write(path, flink_format.completed_checkpoint(2, self.uri(pointer or f"{self.cp1}/{job}/chk-2"), self.clock.now_ms(), True))
        return path

    def commit(self, job):
        checkpoint, now = self.checkpoint(job.directory, 1), self.clock.now_ms()
        job.session.add_checkpoint(job.id, Pointer(1, self.uri(checkpoint), True, object=self.uri(self.object_file(job.id, "0123456789ab-3", checkpoint))), now, now)
        return checkpoint


class WaitingJobs(SecondDaemon):
    def submit(self, cluster="standby"):
        self.storage.snapshot()
        self.clock.advance(wall=HOUR)
        self.jar(cluster, f"job_{JOB_B}")
        self.storage.snapshot()
        self.clock.advance(wall=HOUR)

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

    def test_a_deletion_reports_the_job_whose_week_has_passed(self):
        for is_earlier, command in itertools.product((True, False), ("prune", "checkpoint", "cluster")):
            self.sandbox.reset({})
            if not is_earlier:
                self.submit()
            checkpoint, _ = self.cancelled_job() if command == "cluster" else self.ended(self.cp1, JOB_C)
            if is_earlier:
                self.submit()
            self.clock.advance(wall=40 * DAY)
            outputs = [self.prune().output if command == "prune" else self.prepare(*{
                "checkpoint": ("checkpoints", "delete", self.uri(checkpoint), "--ended", "--holdfast"), "cluster": ("clusters", "delete", "blue", "--with-files")}[command], "--yes").output]
            self.assert_deleted(checkpoint + "/_metadata")
            if command == "prune":
                self.storage.snapshot()
                self.clock.advance(wall=8 * DAY)
                outputs.append(self.prepare("gc", "purge", "--folder", self.storage.root, "--holdfast", "--yes").output)
            for output in outputs:
                self.assertEqual(f"job {JOB_B} of cluster standby" in output, is_earlier, self.explain(command))

    def test_a_retention_also_keeps_a_snapshot_that_has_expired_long_ago(self):
        checkpoint, _ = self.ended(self.cp1, days=400)
        self.submit()
        self.assertIn(JOB_B, self.prune().output)
        self.assert_intact(checkpoint)

    def test_unclaimed_ends_the_wait_of_a_retention(self):
        checkpoint, _ = self.ended(self.cp1, days=31)
        self.submit()
        self.retain(*MONTH, "--holdfast", "--unclaimed", "--yes")
        self.assert_deleted(checkpoint + "/_metadata")

    def test_a_checkpoint_of_another_job_with_the_same_id_does_not_end_the_wait(self):
        checkpoint, _ = self.ended(self.cp1, days=31)
        self.submit()
        self.ended(self.cp2, JOB_B, days=2)
        self.retain(*MONTH, "--holdfast", "--delete", "--yes")
        self.assert_intact(checkpoint)

    def test_the_newest_jar_of_a_job_id_shows_its_submission(self):
        for newest in "0", "2":
            self.sandbox.reset({})
            checkpoint, _ = self.ended(self.cp1, days=20)
            directory = self.jar("standby", f"job_{JOB_B}")[:-1]
            self.storage.snapshot()
            self.clock.advance(wall=11 * DAY)
            self.storage.write(directory + newest, b"a jar")
            self.storage.snapshot()
            self.prune()
            self.assert_intact(checkpoint)

    def test_the_object_of_an_earlier_run_does_not_end_the_wait(self):
        savepoint = self.savepoint("savepoint-aaaaaa-0123456789ab", days=31)
        self.object_file(JOB_B, "0123456789ab-3")
        self.submit("blue")
        self.prune()
        self.assert_intact(savepoint)
        self.later(lambda: self.object_file(JOB_B, "ba9876543210-1"))
        self.prune()
        self.assert_deleted(savepoint + "/_metadata")

    def test_a_deleted_cluster_keeps_the_files_of_an_earlier_owner(self):
        checkpoints = []
        for job_id, owner in (JOB_A, "first"), (JOB_B, "second"):
            job = PluginJob(self, "blue", job_id, self.cp1, owner=owner)
            checkpoints.append(job.complete(1, [job.shared_file()]))
            job.suspend()
        retirement = self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
        self.assert_intact(checkpoints[0])
        self.assert_deleted(checkpoints[1] + "/_metadata")
        self.prepare("undo", self.undo_id(retirement), "--yes")
        self.prepare("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
        self.assert_deleted(checkpoints[0] + "/_metadata")

    def test_a_deleted_cluster_may_have_moved_to_another_daemon(self):
        for moved in JOB_B, JOB_A:
            self.sandbox.reset({})
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            checkpoint = job.complete(1, [job.shared_file()])
            job.suspend()
            jar = self.later(lambda: self.jar("blue", f"job_{moved}"))
            retirement = self.holdfast("clusters", "delete", "blue", "--with-files", "--yes")
            self.assert_intact(checkpoint)
            self.assert_exist(jar)
            self.prepare("undo", self.undo_id(retirement), "--yes")
            self.holdfast("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
            self.assert_deleted(checkpoint + "/_metadata")

    def test_the_end_of_a_job_does_not_explain_later_jars_with_its_ids(self):
        for is_later in True, False:
            self.sandbox.reset({})
            checkpoint, _ = self.ended(self.cp1, JOB_C, days=31)
            job = PluginJob(self, "blue", JOB_B, self.cp2)
            if not is_later:
                self.later(lambda: self.jar("blue", f"job_{JOB_B}"))
            job.session.call("PUT", f"/results/{JOB_B}", {"result": {"id": JOB_B, "application-status": "CANCELED"}})
            for path in f"/jobs/{JOB_B}", f"/graphs/{JOB_B}":
                job.session.call("DELETE", path)
            job.session.call("POST", f"/results/{JOB_B}/clean", {"keep": True})
            job.suspend()
            if is_later:
                self.submit("blue")
            self.prune()
            (self.assert_exist if is_later else self.assert_deleted)(checkpoint + "/_metadata")

    def test_an_early_purge_keeps_what_a_waiting_job_may_start_from(self):
        for storage in ({}, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            checkpoint, _ = self.ended(self.cp1, days=40)
            self.submit()
            purge = "gc", "purge", "--folder", self.uri(self.storage.root), "--older-than", "0s", "--holdfast", "--yes"
            expiry = "gc", "run", "--folder", self.uri(self.storage.root), *MONTH, "--holdfast", "--unclaimed", "--yes"
            run = self.undo_id(self.prepare(*expiry))
            self.clock.advance(wall=HOUR)
            held = self.holdfast(*purge)
            self.check(held.code == 8 and JOB_B in held.output, "the purge did not keep the run for the job")
            self.prepare("undo", run, "--yes")
            self.assert_intact(checkpoint)
            self.clock.advance(wall=40 * DAY)
            self.submit()
            run = self.undo_id(self.prepare(*expiry))
            self.clock.advance(wall=HOUR)
            self.prepare(*purge, "--unclaimed")
            self.assertEqual(self.holdfast("undo", run, "--yes").code, 5)

    def test_a_later_submission_does_not_keep_the_trash(self):
        self.ended(self.cp1, days=40)
        run = self.undo_id(self.prune())
        self.submit()
        self.prepare("gc", "purge", run, "--holdfast", "--yes")

    def test_a_stopped_job_may_continue_from_a_savepoint_on_another_daemon(self):
        for state, is_deleted in itertools.product(("waiting", "restored", "another job", "not moved"), (False, True)):
            self.sandbox.reset({})
            savepoint = self.savepoint("savepoint-aaaaaa-0123456789ab", days=31)
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            jar = self.jar("blue", f"job_{JOB_A}")
            if not is_deleted:
                self.jar("blue", f"job_{JOB_C}")  # of a failed submission
            self.later(lambda: self.commit(job))
            self.later(lambda: self.object_file(JOB_A, "0123456789ab-3", savepoint))
            job.suspend()
            if state == "waiting":
                self.later(lambda: self.storage.write(jar + "2", b"a jar"))
            elif state == "another job":
                self.later(lambda: self.jar("blue", f"job_{JOB_B}"))
            elif state == "restored":
                self.later(lambda: self.object_file(JOB_A, "ba9876543210-1", savepoint))
            if is_deleted:
                self.prepare("clusters", "delete", "blue", "--yes")
            self.prune()
            (self.assert_deleted if state == "not moved" else self.assert_exist)(savepoint + "/_metadata")

    def test_the_end_of_a_job_does_not_release_a_checkpoint_of_its_run_on_another_daemon(self):
        checkpoint, _ = self.cancelled_job()
        self.later(lambda: self.object_file(JOB_A, "ba9876543210-1", checkpoint))
        deletion = "checkpoints", "delete", self.uri(checkpoint), "--holdfast", "--yes"
        self.assertEqual(self.holdfast(*deletion).code, 5)
        self.assert_intact(checkpoint)
        self.prepare(*deletion, "--ended")

    def test_the_object_of_a_deleted_job_shows_no_move(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        checkpoint = self.commit(job)
        job.suspend()
        self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
        output = self.prepare("clusters", "delete", "blue", "--with-files", "--yes").output
        self.assertNotIn("another daemon", output)
        self.assertIn("trash", output)
        self.assert_intact(checkpoint)

    def test_the_ha_files_of_a_cluster_that_has_moved_to_another_daemon_are_kept(self):
        for storage in ({}, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            failed_submission = self.later(lambda: self.jar("blue", f"job_{JOB_C}"))
            self.commit(job)
            uncommitted = self.later(lambda: self.object_file(JOB_A, "0123456789ab-3"))
            job.suspend()
            moved = self.later(lambda: [self.jar("blue", f"job_{JOB_B}"), *(self.object_file(each, "ba9876543210-1") for each in (JOB_A, JOB_B))])
            self.clock.advance(wall=40 * DAY)
            sweep = "gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", "--yes"
            self.prune()
            self.assertIn("--sole", self.prepare(*sweep).output)
            self.assert_exist(*moved)
            self.assert_deleted(failed_submission, uncommitted)
            self.prepare(*sweep, "--sole")
            self.assert_deleted(*moved)

    def test_a_cluster_that_has_moved_from_flinks_own_ha_keeps_its_jars(self):
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        jar = self.later(lambda: self.jar("orders", f"job_{JOB_B}"))
        self.clock.advance(wall=2 * DAY)
        self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, "--kubernetes", "-A", "--apply")
        self.assert_exist(jar)
