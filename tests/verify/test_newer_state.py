"""The CLI and the daemon report a job that the plugin would not start, before and after a JobManager has tried."""
import base64
import itertools
import json
import os
import shutil

from tests.deletion.flink_format import savepoint_properties
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.serialized import SerializedScenario
from tests.gc.test_gc_cli import metadata
from tests.lib import recovery_files
from tests.verify.test_continuous import RARELY, Checks

OUTDATED = f"job {JOB_A} would resume from checkpoint 1 of a restored backup, although it has since written checkpoint 2"
RUN_IS_GONE = "its run file is gone"
RUN = "5" * 32
LATEST = "latest checkpoint of"
WITHOUT_STATE = f"job {JOB_A} would start without its latest state"


class NewerState(Checks, SerializedScenario):
    def begin(self, **storage):
        self.start(RARELY, **storage)
        self.job = PluginJob(self, "orders", JOB_A, self.cp1)

    def commit(self, number):
        self.clock.advance(wall=10)
        directory = self.checkpoint(self.job.directory, number)
        path = self.commit_with_object(self.job, number, directory, self.serialized(number, directory, self.state_of(directory)), retained=3)
        self.storage.snapshot()
        return path

    def record(self):
        """Returns the ID of the store, and the path of its submission record."""
        store = self.get("/v1/status")["store_id"]
        path = f"{self.storage.ha_directory}/orders/blob/job_{JOB_A}/blob_holdfast-{store}-00000000-00000000"
        self.storage.write(path, b'{"format": 1, "restore_path": ""}')
        self.storage.snapshot()
        return store, path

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
                self.assertIn("newer state", self.get("/v1/jobs?cluster=orders")["jobs"][0]["health_reason"])
                [alert] = self.alerts()
                self.assertIn(f"{OUTDATED}. Run `holdfast checkpoints verify default/orders {JOB_A}`", alert["text"])

    def test_a_deletion_and_its_undo_do_not_call_the_checkpoint_the_latest(self):
        self.restore_outdated()
        deletion = self.prepare("jobs", "delete", "default/orders", JOB_A)
        self.assertIn("in the restored backup", deletion.output)
        self.assertNotIn(LATEST, deletion.output)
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

    def run_file(self, run=RUN):
        return f"{self.storage.ha_directory}/orders/blob/job_{JOB_A}/blob_holdfast_run-{run}"

    def start_run(self, **storage):
        """The job has no checkpoint, so only its run file shows that it has not ended."""
        self.begin(**storage)
        store, _ = self.record()
        self.storage.write(self.run_file(), b"")
        self.job.session.call("POST", f"/jobs/{JOB_A}/origin", {"store_id": store, "run": RUN})

    def origin(self):
        return self.get(f"/v1/clusters/default/orders/jobs/{JOB_A}/checkpoints").get("origin")

    def test_a_job_without_checkpoints_that_has_ended_since_the_backup(self):
        for storage in {}, {"in_bucket": True}:
            with self.subTest(storage):
                self.start_run(**storage)
                self.backup()
                self.restore()
                self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))
                os.unlink(self.run_file())
                code, jobs = self.fleet()
                self.assertEqual((code, RUN_IS_GONE in jobs[JOB_A]["reason"], len(self.alerts())), (10, True, 1))
                self.assertEqual(self.verify()[:2], (10, jobs[JOB_A]["reason"]))

    def test_neither_an_export_nor_an_undo_hides_that_a_job_was_submitted_again(self):
        self.start_run()
        self.backup()
        os.rename(self.run_file(), self.run_file("6" * 32))
        self.restore()
        export = self.holdfast("export", f"{self.sandbox.work}/export", "--from", "holdfast", "--cluster-id", "orders")
        deletion = self.prepare("jobs", "delete", "default/orders", JOB_A)
        self.assertRegex(deletion.output, "unless it has ended|does not start")
        undo = self.holdfast("undo", self.undo_id(deletion))
        self.assertEqual([(each.code, "submitted again" in each.output) for each in (export, undo)], [(10, True)] * 2)

    def test_a_job_whose_result_waits_on_the_storage_is_not_exported(self):
        for storage in {}, {"in_bucket": True}:
            with self.subTest(storage):
                self.start_run(**storage)
                self.job.suspend()
                self.storage.write(f"{self.storage.ha_directory}/orders/blob/no_job/blob_holdfast_result-{RUN}", b"{}")
                self.storage.snapshot()
                code, reason, _ = self.verify()
                self.assertEqual((code, "during an outage" in reason, self.fleet()[0]), (10, True, 10))
                self.assertEqual(self.holdfast("export", f"{self.sandbox.work}/export", "--from", "holdfast", "--cluster-id", "orders").code, 10)

    def test_the_session_of_a_leader_that_was_lost_in_the_outage_hides_no_result(self):
        self.start_run()
        self.sandbox.restart_daemon()
        self.storage.write(f"{self.storage.ha_directory}/orders/blob/no_job/blob_holdfast_result-{RUN}", b"{}")
        self.storage.snapshot()
        self.assertEqual((self.verify()[0], self.fleet()[0]), (10, 10))
        self.assertIsNotNone(self.get("/v1/clusters/default/orders")["holder"])
        self.assertEqual(self.health(), ("critical", "silent", "The storage has newer state or signs of the job's end, so a JobManager would not start the job"))

    def health(self):
        [job] = self.get("/v1/jobs?cluster=orders")["jobs"]
        return job["health"], job["leader"], job["health_reason"]

    def test_a_job_is_not_healthy_while_its_leader_is_not_connected(self):
        for leader in "silent", "copied":
            with self.subTest(leader):
                self.begin()
                self.commit(1)
                self.assertEqual((self.fleet()[0], self.health()), (0, ("healthy", "connected", None)))
                store = f"file://{self.sandbox.work}/store"
                if leader == "copied":
                    self.clock.advance(wall=1)
                    self.sandbox.replicas.kill()
                    self.prepare("store", "copy", "--from", store, "--to", store := f"file://{self.sandbox.work}/copy")
                self.sandbox.restart_daemon({"store": store, **RARELY})
                self.assertEqual((self.fleet()[0], self.health()[:2]), (0, ("warning", leader)))
                self.assertIn("is not connected", self.prepare("jobs", "-A", "-l", "health=warning").output)
                advice = self.holdfast("recover", "default/orders", JOB_A, "-o", "json")
                self.assertEqual((advice.code, json.loads(advice.output)["restore"]["leader_not_connected"]), (8, True))

    def end_in_outage(self, status, savepoint=None):
        """Writes the result as the plugin does. Without a status, it is damaged."""
        self.clock.advance(wall=10)
        now = self.clock.now_ms()
        result = {"format": 1, "job": JOB_A, "run": RUN, "ended_ms": now, "result": {"id": JOB_A, "application-status": status},
                  "savepoint": savepoint and base64.b64encode(json.dumps({"savepoint": {"id": 2, "path": savepoint, "time": now}}).encode()).decode()}
        self.storage.write(f"{self.storage.ha_directory}/orders/blob/no_job/blob_holdfast_result-{RUN}", json.dumps(result).encode() if status else b"{")
        self.storage.snapshot()

    def stop_savepoint(self):
        self.clock.advance(wall=10)
        path = f"{self.sandbox.work}/elsewhere/savepoint-{JOB_A[:6]}-{2:012}"
        content = bytearray(metadata(2))
        content[7] = 4  # the version that records the kind of a savepoint
        os.makedirs(path)
        self.storage.write(f"{path}/_metadata", bytes(content) + savepoint_properties(True))
        return f"file:{path}"

    def test_recover_reads_a_waiting_result_also_after_a_deletion(self):
        deletions = [], ["jobs", "delete", "default/orders", JOB_A], ["clusters", "delete", "default/orders"]
        for status, deletion in itertools.product(("SUCCEEDED", "CANCELED", None), deletions):
            with self.subTest(status=status, deletion=deletion):
                self.start_run()
                self.commit(1)
                savepoint = self.stop_savepoint() if status == "SUCCEEDED" else None
                self.end_in_outage(status, savepoint)
                commands = [["recover", JOB_A, "-q"]]
                if deletion:
                    self.job.suspend()
                    plan = self.prepare(*deletion).output
                    self.assertNotIn("resumes", plan)
                    self.assertIn(savepoint or "not recovered", plan)
                else:  # the daemon has not noticed the outage yet
                    commands += [["checkpoints", "restore-advice", each, "-q"] for each in ("default/orders", "-A")]
                    self.assertEqual(self.verify()[0], 10)
                for command in commands:
                    advice = self.holdfast(*command)
                    self.assertEqual(advice.code, 0 if status else 8, advice.output)
                    if status:
                        self.assertIn(savepoint or f"{self.job.directory}/chk-1", advice.output.split()[-1])

    def test_a_storage_dir_that_cannot_be_searched_hides_no_stop(self):
        for fault in "not mounted", "empty mount point", "unreadable":
            with self.subTest(fault):
                self.start_run()
                self.commit(1)
                savepoint = self.stop_savepoint()
                self.end_in_outage("SUCCEEDED", savepoint)
                self.job.suspend()
                directory = self.storage.ha_directory + ("/orders/blob/no_job" if fault == "unreadable" else "")
                os.rename(directory, f"{self.sandbox.work}/hidden")
                if fault == "empty mount point":
                    os.mkdir(directory)
                elif fault == "unreadable":
                    os.symlink(directory, directory)
                for is_deleted in False, True:
                    if is_deleted:
                        self.assertIn("end_not_checked", self.prepare("jobs", "delete", "default/orders", JOB_A, "-o", "json").output)
                    self.assertEqual(self.holdfast("recover", JOB_A, "-q").code, 8)
                    advice = self.holdfast("recover", JOB_A, "-q", "--folder", f"{self.sandbox.work}/elsewhere")
                    self.assertEqual(advice.code, 0, advice.output)
                    self.assertIn(os.path.basename(savepoint), advice.output.split()[-1])

    def test_an_application_whose_result_waits_on_the_storage_is_not_exported(self):
        self.start_run()
        blobs = f"{self.storage.ha_directory}/orders/blob"
        self.job.session.call("PUT", f"/applications/{JOB_B}", recovery_files.application(JOB_B, b"a jar"))
        self.storage.write(f"{blobs}/application_{JOB_B}/{recovery_files.blob_name(b'a jar')}", b"a jar")
        self.job.suspend()
        self.prepare("export", f"{self.sandbox.work}/before", "--from", "holdfast", "--cluster-id", "orders")
        self.storage.write(f"{blobs}/no_job/blob_holdfast_result-{JOB_B}", b"{}")
        export = self.holdfast("export", f"{self.sandbox.work}/after", "--from", "holdfast", "--cluster-id", "orders")
        self.assertEqual((export.code, f"application {JOB_B} has ended" in export.output), (10, True))

    def test_a_cancellation_during_an_outage_is_no_sign_of_a_stop(self):
        self.start_run()
        self.commit(1)
        self.sandbox.restart_daemon()
        self.end_in_outage("CANCELED")
        self.assertIn("chk-1", self.prepare("recover", JOB_A, "-q").output)

    def test_another_volume_at_the_same_path_hides_no_stop(self):
        self.start_run()
        self.commit(1)
        self.job.suspend()
        os.rename(f"{self.storage.ha_directory}/orders", f"{self.storage.ha_directory}/other")
        self.assertEqual(self.holdfast("recover", JOB_A, "-q").code, 8)

    def test_the_savepoint_of_a_deleted_job_outlasts_its_waiting_result(self):
        for deletion in ["jobs", "delete", "default/orders", JOB_A], ["clusters", "delete", "default/orders"]:
            with self.subTest(deletion):
                self.start_run()
                self.commit(1)
                savepoint = self.stop_savepoint()
                self.end_in_outage("SUCCEEDED", savepoint)
                self.job.suspend()
                self.storage.write(settings := f"{self.sandbox.work}/config.yaml", b"parallelism.default: 1\n")
                self.prepare(*deletion, "--flink-conf", settings)
                os.rename(f"{self.storage.ha_directory}/orders", f"{self.storage.ha_directory}/other")
                self.assertIn(savepoint, self.prepare("recover", JOB_A, "-q").output)

    def test_a_deletion_in_the_backup_hides_no_later_checkpoint(self):
        for has_later in False, True:
            with self.subTest(has_later):
                self.start_run()
                self.commit(1)
                self.job.suspend()
                self.clock.advance(wall=10)
                self.prepare("clusters", "delete", "default/orders")
                self.job = PluginJob(self, "orders", JOB_A, self.cp1)
                self.backup()
                if has_later:
                    self.commit(2)
                self.restore()
                self.assertEqual((self.verify()[0], self.fleet()[0]), (10, 10) if has_later else (0, 0))

    def test_only_a_deletion_of_the_cluster_voids_the_result_of_an_application(self):
        def deleted_ms():
            """Every response has it, because the first one may be lost."""
            session = self.daemon.lead("orders", self.cp1, self.uri(self.storage.ha_directory), "first")
            [time] = {session.call("PUT", "/deployment", {"id": "one"})["deleted_ms"] for _ in range(2)}
            session.close()
            return time
        self.start_run()
        self.commit(1)
        self.job.suspend()
        self.prepare("jobs", "delete", "default/orders", JOB_A)
        self.assertEqual(deleted_ms(), 0)
        self.prepare("undo", self.undo_id(self.prepare("clusters", "delete", "default/orders")))
        self.assertEqual(deleted_ms(), 0)
        self.prepare("clusters", "delete", "default/orders")
        first = deleted_ms()
        self.clock.advance(wall=1)
        self.prepare("clusters", "delete", "default/orders")
        self.assertTrue(0 < first < deleted_ms())
        self.assertEqual(self.get(f"/v1/clusters/default/orders/jobs/{JOB_A}/checkpoints")["set_aside_ms"], deleted_ms())

    def test_a_failed_search_for_a_waiting_result_is_not_hidden(self):
        self.start_run()
        self.job.suspend()
        directory = f"{self.storage.ha_directory}/orders/blob/no_job"
        os.symlink(directory, directory)
        code, reason, _ = self.verify()
        self.assertEqual((code, "not checked for an end during an outage" in reason), (8, True))

    def test_the_store_on_which_a_job_last_ran_needs_no_run_file(self):
        self.start_run()
        self.job.suspend()
        os.unlink(self.run_file())
        self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))

    def test_an_import_does_not_replace_an_origin_which_is_deleted_with_the_graph(self):
        self.start_run()
        self.job.session.call("POST", f"/jobs/{JOB_A}/origin", {"imported": True})
        self.assertEqual(self.origin()["run"], RUN)
        self.job.session.call("DELETE", f"/graphs/{JOB_A}")
        self.assertIsNone(self.origin())

    def test_a_new_storage_dir_does_not_hide_the_run_file(self):
        self.start_run()
        self.job.suspend()
        self.daemon.lead("orders", self.cp1, self.uri(f"{self.storage.ha_directory}-new"), "first").close()
        origin = self.origin()
        self.assertEqual((origin.get("run"), origin["former_run"], origin["former_storage_dir"]), (None, RUN, self.uri(self.storage.ha_directory)))
        self.backup()
        self.restore()
        code, reason, _ = self.verify()
        self.assertEqual((code, "new storageDir" in reason), (8, True))

    def test_the_copied_session_of_an_old_copy_hides_no_end(self):
        self.start_run()
        self.clock.advance(wall=1)
        copy = f"file://{self.sandbox.work}/copy"
        self.sandbox.replicas.kill()
        self.prepare("store", "copy", "--from", f"file://{self.sandbox.work}/store", "--to", copy)
        self.sandbox.restart_daemon({"store": copy, **RARELY})
        self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))
        os.unlink(self.run_file())
        self.assertEqual((self.verify()[0], self.fleet()[0]), (10, 10))
        self.assertIsNotNone(self.get("/v1/clusters/default/orders")["holder"])

    def test_a_backup_from_directly_after_an_import_does_not_revive_the_job(self):
        self.start_run()
        self.job.suspend()
        archive, blobs = f"{self.sandbox.work}/export", f"{self.storage.ha_directory}/copy/blob/job_{JOB_A}"
        self.prepare("export", archive, "--from", "holdfast", "--cluster-id", "orders")
        command = ["import", archive, "--to", "holdfast", "--cluster-id", "copy"]
        first = self.prepare(*command)
        run = f"{blobs}/blob_holdfast_run-{self.get(f'/v1/clusters/default/copy/jobs/{JOB_A}/checkpoints')['origin']['run']}"
        self.assertTrue(os.path.exists(run))
        self.prepare("undo", self.undo_id(first))
        self.assertFalse(os.path.exists(run))
        self.prepare(*command)
        self.backup()
        self.restore()
        self.prepare("checkpoints", "verify", "default/copy", JOB_A)
        shutil.rmtree(blobs)
        self.assertEqual(self.holdfast("checkpoints", "verify", "default/copy", JOB_A).code, 10)

    def test_a_backup_of_a_job_without_a_run_file_says_what_is_unknown(self):
        self.begin()
        self.job.suspend()
        self.assertNotIn("run file", self.verify()[2])
        self.backup()
        self.restore()
        self.assertIn("has no run file", self.verify()[2])

    def test_a_current_backup_is_restorable(self):
        os.unlink(self.restore_outdated())
        self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))

    def test_an_uncommitted_object_is_no_newer_state_without_a_restore(self):
        self.begin()
        first = self.commit(1)
        self.storage.write(first.replace("checkpoint-1-", "checkpoint-2-"), b"uncommitted")
        self.job.suspend()
        self.assertEqual((self.verify()[0], self.fleet()[0]), (0, 0))
        self.assertIn(LATEST, self.prepare("jobs", "delete", "default/orders", JOB_A, "--dry-run").output)

    def test_a_backup_from_before_the_first_checkpoint(self):
        self.begin()
        _, record = self.record()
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

    def test_recover_finds_the_first_checkpoint_also_after_a_deletion(self):
        of_job, of_cluster = ["jobs", "delete", "default/orders", JOB_A], ["clusters", "delete", "default/orders"]
        for has_start, deletion in (False, of_job), (True, of_job), (False, of_cluster):
            with self.subTest(has_start=has_start, deletion=deletion[0]):
                self.start(RARELY)
                self.job = PluginJob(self, "orders", JOB_A, self.cp1, submit=not has_start)
                if has_start:
                    self.job.submit_from(self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
                self.backup()
                self.commit(2)
                self.restore()
                self.prepare(*deletion)
                self.assertEqual(self.prepare("recover", "default/orders", JOB_A, "-q").output.split()[-1], self.uri(f"{self.job.directory}/chk-2"))

    def test_recover_does_not_name_the_restore_path_of_a_job_with_a_directory_of_its_own(self):
        self.start(RARELY)
        self.job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        self.job.submit_from(self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        self.job.directory = f"{self.cp2}/{JOB_A}"
        self.backup()
        self.commit(2)
        self.restore()
        recover = ["recover", "default/orders", JOB_A, "-q"]
        self.assertEqual(self.holdfast(*recover).code, 8)
        self.prepare("jobs", "delete", "default/orders", JOB_A)
        self.assertEqual(self.holdfast(*recover).code, 8)
        self.assertEqual(self.prepare(*recover, "--folder", self.cp2).output.split()[-1], f"{self.job.directory}/chk-2")

    def test_an_outdated_job_is_not_exported(self):
        newer = self.restore_outdated()
        archive = f"{self.sandbox.work}/export"
        export = ["export", archive, "--from", "holdfast", "--cluster-id", "orders"]
        result = self.holdfast(*export)
        self.assertEqual((result.code, OUTDATED in result.output, os.path.exists(archive)), (10, True, False))
        os.rename(newer, f"{os.path.dirname(newer)}/checkpoint-1-{'f' * 12}-0-12345678")  # as an import copies it
        self.prepare(*export)

    def test_an_export_has_the_graph_of_a_job_that_was_quarantined_for_its_storage(self):
        self.begin()
        self.commit(1)
        self.job.session.call("POST", f"/graphs/{JOB_A}/quarantine", {"reason": "the checkpoint storage did not respond"})
        self.job.suspend()
        self.prepare("export", f"{self.sandbox.work}/export", "--from", "holdfast", "--cluster-id", "orders")
        self.prepare("import", f"{self.sandbox.work}/export", "--to", "holdfast", "--cluster-id", "copy")
        self.assertEqual([each["id"] for each in self.get("/v1/clusters/default/copy/graphs")["graphs"]], [JOB_A])

    def test_an_ended_store_keeps_the_record_that_protects_newer_state(self):
        for has_checkpoint, is_outdated in (False, True), (True, True), (True, False):
            with self.subTest(has_checkpoint=has_checkpoint, is_outdated=is_outdated):
                self.begin()
                original, record = self.record()
                if has_checkpoint:
                    self.commit(1)
                self.backup()
                if is_outdated:
                    self.commit(2)
                self.restore()
                self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast", "--ended-store", original)
                self.assertEqual((os.path.exists(record), self.verify()[0]), (is_outdated, 10 if is_outdated else 0))
