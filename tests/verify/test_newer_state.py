"""The CLI and the daemon report a job that the plugin would not start, before and after a JobManager has tried."""
import json
import os
import shutil

from tests.deletion.scenario import JOB_A, PluginJob
from tests.deletion.serialized import SerializedScenario
from tests.verify.test_continuous import RARELY, Checks

OUTDATED = f"job {JOB_A} would resume from checkpoint 1 of a restored backup, although it has since written checkpoint 2"
WITHOUT_STATE = f"job {JOB_A} would start without its latest state"


class NewerState(Checks, SerializedScenario):
    def begin(self, **storage):
        self.start(RARELY, **storage)
        self.job = PluginJob(self, "orders", JOB_A, self.cp1)

    def commit(self, number):
        self.clock.advance(wall=10)
        directory = self.checkpoint(self.job.directory, number)
        return self.commit_with_object(self.job, number, directory, self.serialized(number, directory, self.state_of(directory)), retained=3)

    def backup(self):
        self.prepare("backup", f"{self.sandbox.work}/backup")

    def restore(self):
        self.clock.advance(wall=60)
        self.prepare("restore", f"{self.sandbox.work}/backup", "--to", f"file://{self.sandbox.work}/restored")
        self.sandbox.restart_daemon({"store": f"file://{self.sandbox.work}/restored", **RARELY})
        self.storage.snapshot()

    def restore_outdated(self, **storage):
        self.begin(**storage)
        self.commit(1)
        self.backup()
        newer = self.commit(2)
        self.restore()
        return newer

    def verify(self):
        result = self.holdfast("checkpoints", "verify", "default/orders", JOB_A, "-o", "json")
        answer = json.loads(result.output)
        return result.code, answer["reason"], " ".join(answer["notes"])

    def test_an_outdated_backup_is_reported_before_a_jobmanager_starts(self):
        for storage in {}, {"in_bucket": True}:
            with self.subTest(storage):
                self.restore_outdated(**storage)
                code, reason, notes = self.verify()
                self.assertEqual((code, reason), (10, OUTDATED))
                self.assertIn("allow-older-checkpoint", notes)
                code, jobs = self.fleet()
                self.assertEqual((code, jobs[JOB_A]["reason"], jobs[JOB_A]["last_restorable"]), (10, OUTDATED, None))
                [alert] = self.alerts()
                self.assertIn(f"{OUTDATED}. Run `holdfast checkpoints verify default/orders {JOB_A}`", alert["text"])

    def test_a_deletion_and_its_undo_do_not_call_the_checkpoint_the_latest(self):
        self.restore_outdated()
        deletion = self.prepare("jobs", "delete", "default/orders", JOB_A)
        self.assertIn("in the restored backup", deletion.output)
        self.assertNotIn("latest checkpoint of", deletion.output)
        undo = self.holdfast("undo", self.undo_id(deletion))
        self.assertEqual(undo.code, 10)
        self.assertIn(OUTDATED, undo.output)
        self.assertNotIn("its files", undo.output)

    def test_a_job_that_has_ended_since_the_backup(self):
        for storage in {"in_bucket": True}, {}:
            with self.subTest(storage):
                objects = os.path.dirname(self.restore_outdated(**storage))
                shutil.rmtree(objects)
                code, reason, _ = self.verify()
                self.assertEqual((code, self.fleet()[0]), (10, 10))
                self.assertIn("as after a job's end", reason)
        shutil.rmtree(self.storage.ha_directory)
        self.assertEqual(self.verify()[0], 8)

    def test_a_current_backup_is_restorable(self):
        os.unlink(self.restore_outdated())
        self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))

    def test_an_uncommitted_object_is_no_newer_state_without_a_restore(self):
        self.begin()
        first = self.commit(1)
        self.storage.write(first.replace("checkpoint-1-", "checkpoint-2-"), b"uncommitted")
        self.job.suspend()
        self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))
        self.assertIn("latest checkpoint of", self.prepare("jobs", "delete", "default/orders", JOB_A, "--dry-run").output)

    def test_a_backup_from_before_the_first_checkpoint(self):
        self.begin()
        record = f"{self.storage.ha_directory}/orders/blob/job_{JOB_A}/blob_holdfast-{self.get('/v1/status')['store_id']}-00000000-00000000"
        self.storage.write(record, b'{"format": 1, "restore_path": ""}')
        self.backup()
        self.commit(1)
        self.restore()
        code, reason, notes = self.verify()
        self.assertEqual((code, reason[:len(WITHOUT_STATE)], self.fleet()[0]), (10, WITHOUT_STATE, 10))
        self.assertIn(os.path.dirname(record), notes)
        for name in os.listdir(os.path.dirname(record)):
            if name.startswith(os.path.basename(record)[:46]):
                os.unlink(f"{os.path.dirname(record)}/{name}")
        self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))

    def test_a_jobmanager_that_has_accepted_the_older_checkpoint_decides(self):
        self.restore_outdated()
        PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))

    def test_the_refusal_of_a_jobmanager_that_has_exited_is_shown_with_its_remedy(self):
        self.begin()
        self.commit(1)
        cause, remedy = f"job {JOB_A} has ended on Flink's own HA, and would run again", f"To run it again, delete its result /{'long/' * 80}result"
        self.job.session.call("POST", f"/graphs/{JOB_A}/quarantine", {"reason": f"{cause}. Do not start this cluster again. {remedy}"})
        self.job.suspend()
        code, reason, notes = self.verify()
        self.assertEqual((code, reason[:len(cause)], notes), (10, cause, f"Do not start this cluster again {remedy}"))
        self.assertIn("did not start the job", self.get("/v1/jobs?cluster=orders")["jobs"][0]["health_reason"])
        plan = self.prepare("jobs", "delete", "default/orders", JOB_A, "--dry-run").output
        self.assertIn(cause, plan)
        self.assertNotIn("resumes", plan)

    def test_a_failed_check_is_no_obstacle_after_the_jobmanager_has_stopped(self):
        self.begin()
        self.commit(1)
        self.job.session.call("POST", f"/graphs/{JOB_A}/quarantine", {"reason": "the storage of high-availability.storageDir has failed"})
        self.assertEqual(self.verify()[0], 10)
        self.job.suspend()
        self.assertEqual(self.verify()[0], 0)
