"""The plugin's submission record shows a job's daemon and its restore path, whatever the times of its files are."""
import glob
import itertools
import json
import os
import re
import shlex
import uuid
from unittest import mock

from tests.lib.fake_s3 import ACCESS_DENIED
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import Pointer
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_retention import JOB_C, MONTH
from tests.deletion.test_waiting_jobs import SecondDaemon
from tests.lib import recovery_files

OTHER_STORE = "5" * 32
SUGGESTED = re.compile("`holdfast (gc run --ha-folder[^`]*)`")


class WithRecords(SecondDaemon):
    def record(self, cluster, job, restore_path="", store=OTHER_STORE, content=None):
        path = f"{self.storage.ha_directory}/{cluster}/blob/job_{job}/blob_holdfast-{store}-00000000-{uuid.uuid4().hex[:8]}"
        self.storage.write(path, json.dumps({"format": 1, "restore_path": restore_path and self.uri(restore_path)}).encode() if content is None else content)
        self.storage.snapshot()
        return path

    def own_store(self):
        return self.daemon.get("/v1/status")["store_id"]

    def savepoints(self, days=40):
        return self.savepoint("savepoint-aaaaaa-0123456789ab", days=0), self.savepoint("savepoint-bbbbbb-0123456789ab", days=days)


class SubmissionRecords(WithRecords):
    def test_a_record_keeps_only_its_restore_path_and_does_not_expire(self):
        for storage, has_jar in (({}, True), ({"in_bucket": True}, True), ({"in_hdfs": True}, False)):
            self.sandbox.reset({}, **storage)
            used, unused = self.savepoints()
            if has_jar:
                self.later(lambda: self.jar("standby", f"job_{JOB_B}"))
            record = self.record("standby", JOB_B, used)
            self.prune()
            self.assert_deleted(unused + "/_metadata")
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(used)
            self.assert_exist(record)

    def test_the_command_that_a_blocked_purge_suggests_removes_the_record(self):
        used, _ = self.savepoints()
        self.prune()
        self.record("blue", JOB_A, used, self.own_store())
        self.clock.advance(wall=8 * DAY)
        purge = "gc", "purge", "--folder", self.storage.root, "--holdfast", "--yes"
        refusal = self.holdfast(*purge)
        self.assertEqual(refusal.code, 5)
        self.prepare(*SUGGESTED.search(refusal.output)[1].replace("DIR", self.storage.ha_directory).split(), "--yes")
        self.prepare(*purge)

    def test_a_job_that_has_moved_keeps_its_restore_path_in_each_state_of_the_first_daemon(self):
        for state, moved in itertools.product(("without checkpoint", "stopped", "ended", "idle leader", "deleted"), (JOB_A, JOB_B)):
            self.sandbox.reset({})
            used, unused = self.savepoints()
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            if state != "without checkpoint":
                self.commit(job)
            job.cancel() if state in ("ended", "idle leader") else job.suspend()
            if state == "deleted":
                self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
            files = [self.jar("blue", f"job_{moved}"), self.jar("blue", f"application_{JOB_C}"), self.record("blue", moved, used)]
            self.clock.advance(wall=3 * DAY)
            if state in ("idle leader", "deleted"):
                PluginJob(self, "blue", JOB_C[::-1], self.cp2, submit=False)
            self.prune()
            self.assert_intact(used)
            self.assert_exist(*files)
            self.assert_deleted(unused + "/_metadata")

    def test_a_leader_with_the_same_cluster_id_does_not_release_the_checkpoint_of_a_moved_job(self):
        for storage in ({}, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            self.cancelled_job()
            self.record("blue", JOB_A)
            checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 2)
            object_ = self.later(lambda: self.object_file(JOB_A, "ba9876543210-1", checkpoint))
            self.clock.advance(wall=100 * DAY)
            PluginJob(self, "blue", JOB_B, self.cp2)
            self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(checkpoint), "--holdfast", "--yes").code, 5)
            self.prune()
            self.assert_intact(checkpoint)
            self.assert_exist(object_)

    def test_a_listed_job_does_not_release_a_checkpoint_of_its_run_on_another_daemon(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        self.commit(job)
        job.suspend()
        checkpoint = self.later(lambda: self.checkpoint(job.directory, 2))
        self.object_file(JOB_A, "ba9876543210-1", checkpoint)
        self.later(lambda: None)
        self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(checkpoint), "--holdfast", "--yes").code, 5)
        self.assert_intact(checkpoint)

    def test_a_retirement_keeps_a_moved_job_and_its_restore_path(self):
        for moved in JOB_A, JOB_B:
            self.sandbox.reset({})
            checkpoint, _ = self.cancelled_job(job_id=JOB_C)
            PluginJob(self, "blue", JOB_A, self.cp1).suspend()
            record = self.record("blue", moved, checkpoint)
            retirement = self.holdfast("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
            self.assert_intact(checkpoint)
            self.assert_exist(record)
            self.prepare("undo", self.undo_id(retirement), "--yes")
            self.clock.advance(wall=2 * DAY)
            suggested = SUGGESTED.search(retirement.output)[1].replace("DIR", self.storage.ha_directory).replace("ID", "blue")
            self.prepare(*suggested.split(), "--ended-cluster", "blue", "--yes")  # the other store has started its job later
            self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            self.assert_deleted(record, checkpoint + "/_metadata")

    def test_the_records_of_a_named_daemon_keep_nothing(self):
        for state in "running", "stopped", "retired":
            self.sandbox.reset({})
            used, _ = self.savepoints()
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            self.commit(job)
            record = self.later(lambda: self.record("blue", JOB_A, used, self.own_store()))
            if state != "running":
                job.suspend()
            if state == "retired":
                self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            self.prune()
            self.assert_deleted(used + "/_metadata")
            self.assert_exist(record)

    def test_a_recent_record_shows_a_job_that_a_copy_of_the_store_lacks(self):
        used, unused = self.savepoints()
        PluginJob(self, "blue", JOB_A, self.cp1)
        self.record("blue", JOB_B, used, self.own_store())
        self.prune()
        self.assert_intact(used)
        self.assert_deleted(unused + "/_metadata")

    def test_a_running_job_does_not_release_the_state_of_its_copy_on_another_daemon(self):
        for storage, has_object in itertools.product(({}, {"in_bucket": True}), (False, True)):
            self.sandbox.reset({}, **storage)
            used, unused = self.savepoints()
            record = self.record("blue", JOB_A, used)
            other = self.checkpoint(f"{self.cp1}/{JOB_A}", 2)
            if has_object:
                self.object_file(JOB_A, "ba9876543210-1", other)
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            newest, now = self.later(lambda: self.checkpoint(job.directory, 3)), self.clock.now_ms()
            job.session.add_checkpoint(job.id, Pointer(3, self.uri(newest), True, object=self.uri(self.object_file(job.id, "0123456789ab-3", newest))), now, now)
            self.clock.advance(wall=100 * DAY)
            self.prune()
            self.assert_deleted(unused + "/_metadata")
            self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(other), "--holdfast", "--yes").code, 5)
            self.assertEqual(self.holdfast("gc", "run", "blue", JOB_A, "--unlisted", "--yes").code, 5)
            self.assert_intact(used)
            self.assert_intact(other)
            self.prepare("gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", "--ended-store", OTHER_STORE, "--sole", "--yes")
            self.prune()
            self.assert_deleted(record, used + "/_metadata")

    def test_only_its_own_store_id_releases_a_record(self):
        for storage in ({}, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            result = f"{self.storage.ha_directory}/job-result-store/blue/{JOB_C}.json"
            self.storage.write(result, b"{}")
            third = self.record("green", JOB_A, store="6" * 32), self.jar("green", f"job_{JOB_A}")
            files = self.record("blue", JOB_B), self.jar("blue", f"job_{JOB_B}"), self.object_file(JOB_B, "ba9876543210-1"), result
            self.clock.advance(wall=40 * DAY)
            command = "gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", "--yes"
            for options in (), ("--sole",), ("--ended-cluster", "blue"), ("--ended-store", "7" * 32):
                self.assertIn(f"--ended-store {OTHER_STORE}`", self.prepare(*command, *options).output)
                self.assert_exist(*files)
            for store, code in (self.own_store(), 5), ("55", 2):
                self.assertEqual(self.attempt(*command, "--ended-store", store).code, code)
            self.prepare(*command, "--ended-store", OTHER_STORE)
            self.assert_exist(*files)
            run = self.undo_id(self.prepare(*command, "--ended-store", OTHER_STORE, "--sole"))
            self.assert_deleted(*files[:3])
            self.prepare("undo", run, "--ha-folder", self.uri(self.storage.ha_directory), "--yes")
            self.assert_exist(*files)
            self.clock.advance(wall=2 * DAY)
            self.prepare(*command, "--ended-store", OTHER_STORE, "--ended-cluster", "blue")
            self.assert_deleted(*files)
            self.assert_exist(*third)

    def test_the_refusals_name_the_other_store(self):
        checkpoint, _ = self.ended(self.cp1, JOB_B)
        self.record("standby", JOB_B)
        self.clock.advance(wall=40 * DAY)
        for result in self.prune(), self.holdfast("checkpoints", "delete", self.uri(checkpoint), "--holdfast", "--yes"):
            self.assertIn(f"--ended-store {OTHER_STORE}`", result.output)
        self.assert_intact(checkpoint)

    def test_the_record_of_a_lost_store_does_not_stop_the_cleanup_of_a_running_job(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        self.record("blue", JOB_A, f"{job.directory}/chk-0")
        subsumed = job.complete(1)
        garbage = job.shared_file(), self.state_file(f"{job.directory}/taskowned")
        self.clock.advance(wall=2 * DAY)
        job.complete(2)
        self.run_daemon_for(HOUR)
        self.clock.advance(wall=8 * DAY)
        job.complete(3)
        self.prepare("gc", "run", "blue", JOB_A, "--delete", "--yes")
        self.assert_deleted(*garbage, subsumed + "/_metadata")

    def test_an_unreadable_record_keeps_all_earlier_snapshots(self):
        for content in b"", b'{"format": 1, "restore_pa', b'{"format": 2, "restore_path": ""}', b" " * 100_000:
            self.sandbox.reset({})
            used, _ = self.savepoints()
            self.record("standby", JOB_B, content=content)
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(used)

    def test_unclaimed_does_not_override_a_record(self):
        checkpoint, _ = self.ended(self.cp1, JOB_C)
        self.record("standby", JOB_B, checkpoint)
        self.retain(*MONTH, "--holdfast", "--unclaimed", "--yes")
        self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(checkpoint), "--ended", "--unclaimed", "--holdfast", "--yes").code, 5)
        self.assert_intact(checkpoint)

    def test_the_search_covers_the_registered_storage_directory(self):
        self.enterContext(mock.patch.object(self.storage, "ha_directory", f"{self.sandbox.work}/elsewhere/deep/ha"))
        checkpoint, _ = self.cancelled_job()
        self.record("blue", JOB_B, checkpoint)
        self.clock.advance(wall=40 * DAY)
        self.holdfast("gc", "run", "--folder", self.cp1, *MONTH, "--holdfast", "--yes")
        self.assert_intact(checkpoint)
        self.assertEqual(self.holdfast("checkpoints", "delete", checkpoint, "--holdfast", "--yes").code, 5)
        self.holdfast("clusters", "delete", "blue", "--with-files", "--yes")
        self.assert_intact(checkpoint)

    def test_the_search_covers_the_percent_encoded_storage_directory(self):
        with mock.patch.object(self.storage, "ha_directory", f"{self.sandbox.work}/elsewhere/deep/flink ha"):
            checkpoint, _ = self.cancelled_job()
        with mock.patch.object(self.storage, "ha_directory", f"{self.sandbox.work}/elsewhere/deep/flink%20ha"):
            self.record("blue", JOB_B, checkpoint)
        self.clock.advance(wall=40 * DAY)
        self.holdfast("gc", "run", "--folder", self.cp1, *MONTH, "--holdfast", "--yes")
        self.sandbox.reconfigure_daemon({"gc.policy": "clean", "usage.interval": "1min", "retention.directories": self.uri(self.cp1),
                                         "retention.ha-services": "holdfast", "retention.older-than": "30d"})
        self.daemon.run_timers(61)
        self.assert_intact(checkpoint)

    def test_a_retirement_covers_both_spellings_of_the_storage_directory(self):
        for storage, has_moved in itertools.product(({}, {"in_bucket": True}), (False, True)):
            self.sandbox.reset({}, **storage)
            plain, encoded = (mock.patch.object(self.storage, "ha_directory", f"{self.storage.root}/{name}") for name in ("h ä", "h%20ä"))
            with encoded:
                record = self.record("blue", JOB_A, store=OTHER_STORE if has_moved else self.own_store())
            with plain:
                jar = self.jar("blue", f"job_{JOB_A}")
                job = PluginJob(self, "blue", JOB_A, self.cp1)
                files = [jar, self.commit(job) + "/_metadata", *glob.glob(f"{self.storage.ha_directory}/blue/*/*")]
            job.suspend()
            retirement = self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            (self.assert_exist if has_moved else self.assert_deleted)(*files)
            self.assert_exist(record)
            self.prepare("undo", self.undo_id(retirement), "--yes")
            self.assert_exist(*files)
            if has_moved:
                self.clock.advance(wall=2 * DAY)
                self.prepare(*shlex.split(SUGGESTED.search(retirement.output)[1]), "--yes")
                self.prepare("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
                self.assert_deleted(record, *files)

    def test_a_record_in_the_encoded_directory_keeps_the_checkpoint_objects_of_its_cluster(self):
        for storage in ({}, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            with mock.patch.object(self.storage, "ha_directory", f"{self.storage.root}/h%20a"):
                self.record("blue", JOB_A)
            with mock.patch.object(self.storage, "ha_directory", f"{self.storage.root}/h a"):
                object_ = self.object_file(JOB_A, "ba9876543210-1", self.checkpoint(f"{self.cp1}/{JOB_A}", 2))
                self.later(lambda: self.commit(PluginJob(self, "blue", JOB_B, self.cp2)))
            self.clock.advance(wall=40 * DAY)
            self.prune()
            self.assert_exist(object_)

    def test_a_record_keeps_the_checkpoint_objects_of_a_cluster_with_an_encoded_id(self):
        self.record("b%20c", JOB_A)
        object_ = f"{self.storage.ha_directory}/b c/checkpoints_{JOB_A}/checkpoint-2-ba9876543210-1-01234567"
        self.storage.write(object_, b"an object")
        self.later(lambda: self.commit(PluginJob(self, "b%20c", JOB_B, self.cp2)))
        self.clock.advance(wall=40 * DAY)
        self.prune()
        self.assert_exist(object_)

    def test_checkpoint_objects_are_kept_if_the_encoded_directory_may_not_be_listed(self):
        self.sandbox.reset({}, in_bucket=True)
        self.enterContext(mock.patch.object(self.storage, "ha_directory", f"{self.storage.root}/h a"))
        object_ = self.object_file(JOB_A, "ba9876543210-1", self.checkpoint(f"{self.cp1}/{JOB_A}", 2))
        self.later(lambda: self.commit(PluginJob(self, "blue", JOB_B, self.cp2)))
        self.clock.advance(wall=40 * DAY)
        command = "gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", "--yes"
        server = self.sandbox.bucket.server
        server.before_request = lambda request: ACCESS_DENIED if request.query.get("prefix", "").startswith("h%20a") else None
        self.assertEqual(self.holdfast(*command).code, 8)
        self.assert_exist(object_)
        server.before_request = None
        self.prepare(*command)
        self.assert_deleted(object_)

    def test_the_later_checkpoint_objects_of_a_cluster_keep_its_jars_without_a_record(self):
        for storage, name in itertools.product(({}, {"in_bucket": True}), ("ha", "h a")):
            self.sandbox.reset({}, **storage)
            self.enterContext(mock.patch.object(self.storage, "ha_directory", f"{self.storage.root}/{name}"))
            jars = self.jar("blue", f"job_{JOB_A}"), self.jar("blue", f"application_{JOB_C}")
            self.later(self.cancelled_job)
            object_ = self.later(lambda: self.object_file(JOB_A, "ba9876543210-1", self.checkpoint(f"{self.cp1}/{JOB_A}", 2)))
            self.clock.advance(wall=40 * DAY)
            self.prune()
            self.assert_exist(object_, *jars)

    def test_a_record_without_checkpoint_objects_keeps_each_checkpoint_of_its_job(self):
        for storage in ({}, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            older, newest = (self.checkpoint(f"{self.cp1}/{JOB_A}", number) for number in (1, 2))
            record = self.later(lambda: self.record("blue", JOB_A))
            self.clock.advance(wall=40 * DAY)
            self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(older), "--holdfast", "--yes").code, 5)
            self.assertIn(self.holdfast("checkpoints", "delete", self.uri(newest), "--ended", "--delete", "--holdfast", "--yes").code, (5, 8))
            self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(newest), "--ended", "--holdfast", "--yes").code, 5)
            os.remove(record)
            deletion = self.prepare("checkpoints", "delete", self.uri(newest), "--ended", "--holdfast", "--yes")
            record = self.record("blue", JOB_A)
            purge = "gc", "purge", "--job-folder", self.uri(f"{self.cp1}/{JOB_A}"), "--holdfast", "--older-than", "0s", "--yes"
            self.assertIn(self.holdfast(*purge).code, (5, 8))
            self.prepare("undo", self.undo_id(deletion), "--job-folder", self.uri(f"{self.cp1}/{JOB_A}"), "--yes")
            self.assert_intact(older)
            self.assert_intact(newest)
            os.remove(record)
            self.prepare("checkpoints", "delete", self.uri(newest), "--ended", "--delete", "--holdfast", "--yes")

    def test_a_retirement_keeps_the_jars_of_an_application_for_a_moved_job(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        job.session.call("PUT", f"/applications/{JOB_C}", recovery_files.application(JOB_C, b"a jar"))
        jar = self.jar("blue", f"application_{JOB_C}")
        job.suspend()
        self.record("blue", JOB_B)
        self.holdfast("clusters", "delete", "blue", "--with-files", "--yes")
        self.assert_exist(jar)

    def test_an_import_to_another_daemon_keeps_the_jars_that_it_shares_with_the_source(self):
        for storage, is_undone in itertools.product(({}, {"in_bucket": True}), (False, True)):
            self.sandbox.reset({}, **storage)
            jar = f"{self.storage.ha_directory}/blue/blob/job_{JOB_A}/{recovery_files.blob_name(b'a jar')}"
            self.storage.write(jar, b"a jar")
            job = PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
            job.session.call("PUT", f"/graphs/{JOB_A}", recovery_files.graph(JOB_A, [b"a jar"]))
            self.record("blue", JOB_A, store=self.own_store())
            job.suspend()
            archive, source = f"{self.sandbox.work}/export", self.daemon.settings["store"]
            self.prepare("export", archive, "--from", "holdfast", "--cluster-id", "blue")
            self.sandbox.restart_daemon({"store": f"file://{self.sandbox.work}/second-store"})
            command = "import", archive, "--to", "holdfast", "--cluster-id", "blue", "--yes"
            note = self.undo_id(self.prepare(*command))
            self.prepare(*command)
            if is_undone:
                self.prepare("undo", note, "--yes")
            self.assertEqual(len(glob.glob(jar.rsplit("/", 1)[0] + "/blob_holdfast-*")), 2 - is_undone)
            self.sandbox.restart_daemon({"store": source})
            self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            (self.assert_deleted if is_undone else self.assert_exist)(jar)

    def test_a_retirement_keeps_a_checkpoint_that_a_job_with_its_ids_has_in_another_storage_directory(self):
        for is_imported in True, False:
            self.sandbox.reset({})
            self.jar("blue", f"job_{JOB_A}")
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            checkpoint, other = self.commit(job), f"{self.storage.root}/ha2"
            self.record("blue", JOB_A, store=self.own_store())
            job.suspend()
            if is_imported:
                archive, source = f"{self.sandbox.work}/export", self.daemon.settings["store"]
                self.prepare("export", archive, "--from", "holdfast", "--cluster-id", "blue")
                self.sandbox.restart_daemon({"store": f"file://{self.sandbox.work}/second-store"})
                self.prepare("import", archive, "--to", "holdfast", "--cluster-id", "blue", "--storage-dir", self.uri(other), "--yes")
                self.assertEqual([self.own_store() in each for each in glob.glob(f"{other}/blue/blob/*/blob_holdfast-*")], [True])
                self.sandbox.restart_daemon({"store": source})
            else:
                with mock.patch.object(self.storage, "ha_directory", other):
                    self.object_file(JOB_A, "ba9876543210-1", checkpoint)
            self.holdfast("clusters", "delete", "blue", "--with-files", "--yes")
            self.assert_intact(checkpoint)

    def test_an_import_writes_its_record_although_a_note_is_missing(self):
        jar = f"{self.storage.ha_directory}/blue/blob/job_{JOB_A}/{recovery_files.blob_name(b'a jar')}"
        self.storage.write(jar, b"a jar")
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        job.complete(1)
        job.suspend()
        archive = f"{self.sandbox.work}/export"
        self.prepare("export", archive, "--from", "holdfast", "--cluster-id", "blue")
        self.sandbox.restart_daemon({"store": f"file://{self.sandbox.work}/second-store"})
        self.storage.write(f"{self.cp1}/.holdfast/borrowers", b"not a directory")
        self.prepare("import", archive, "--to", "holdfast", "--cluster-id", "blue", "--allow-missing-notes", "--yes")
        self.assertEqual(len(glob.glob(jar.rsplit("/", 1)[0] + f"/blob_holdfast-{self.own_store()}-*")), 1)
