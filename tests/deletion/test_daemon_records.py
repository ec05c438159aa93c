"""The daemon keeps a submission record for each job that its store holds, and never touches those of other stores."""
import contextlib
import glob
import itertools
import json
import os
import shutil

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.daemon import Connection, cluster_path
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.storage import read
from tests.deletion.test_submission_records import OTHER_STORE, WithRecords
from tests.lib import recovery_files

STORAGES = {}, {"in_bucket": True}, {"in_hdfs": True}
OLD_PLUGIN, PLUGIN = "holdfast-flink", "holdfast-flink (submission-records)"


class WithRecorder(WithRecords):
    def records(self, job=JOB_A, store=None):
        return sorted(glob.glob(f"{self.storage.ha_directory}/blue/blob/job_{job}/blob_holdfast-{store or self.own_store()}-*"))

    def restore_paths(self):
        return sorted(json.loads(read(each))["restore_path"] for each in self.records())

    def wait_for_records(self):
        """Returns their status."""
        self.daemon.run_timers(21, rounds=2)
        self.storage.snapshot()
        return self.daemon.get("/v1/gc").get("records")

    def submit(self, restore_path="", job_id=JOB_A, agent=None):
        job = PluginJob(self, "blue", job_id, self.cp1, submit=False)
        job.session.call("PUT", f"/graphs/{job_id}", flink_format.job_graph("blue", claims=restore_path and self.uri(restore_path)), agent and {"User-Agent": agent})
        return job

    def submit_with_jar(self, has_file=True):
        """The job graph lists its JAR."""
        if has_file:
            self.jar("blue", f"job_{JOB_A}")
        job = PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
        job.session.call("PUT", f"/graphs/{JOB_A}", recovery_files.graph(JOB_A, [b"a jar"]))
        return job

    def use_store(self, name, **settings):
        self.sandbox.restart_daemon({"store": f"file://{self.sandbox.work}/{name}", "gc.policy": "report", **settings})

    def restore(self, name="restored", **settings):
        self.prepare("backup", f"{self.sandbox.work}/backup-{name}")
        self.prepare("restore", f"{self.sandbox.work}/backup-{name}", "--to", f"file://{self.sandbox.work}/{name}")
        self.use_store(name, **settings)
        self.storage.snapshot()

    def copy(self, name="copied", **settings):
        self.daemon.flush()
        self.daemon.shut_down()
        self.prepare("store", "copy", "--from", f"file://{self.sandbox.work}/store", "--to", f"file://{self.sandbox.work}/{name}", "--yes")
        self.use_store(name, **settings)
        self.storage.snapshot()

    def stopped_job(self):
        jar = self.jar("blue", f"job_{JOB_A}")
        job = self.submit()
        checkpoint = self.commit(job)
        self.record("blue", JOB_A, store=self.own_store())
        job.suspend()
        self.clock.advance(wall=HOUR)
        return jar, checkpoint

    def set_aside(self, how):
        if how == "quarantine":
            self.daemon.lead("blue", self.cp1, self.uri(self.storage.ha_directory), "owner-next").close()
        else:
            self.prepare(how, "delete", "blue", *((JOB_A,) if how == "jobs" else ()), "--yes")

    def expire_trash(self):
        self.clock.advance(wall=8 * DAY)
        self.daemon.run_timers(HOUR, rounds=2)
        self.assertEqual(self.daemon.get("/v1/trash")["trash"], [])
        self.wait_for_records()


class DaemonRecords(WithRecorder):
    def test_a_retirement_on_the_original_daemon_keeps_a_cluster_that_was_restored_elsewhere(self):
        for storage in STORAGES:
            self.sandbox.reset({}, **storage)
            jar, checkpoint = self.stopped_job()
            self.restore()
            self.use_store("store")
            self.prepare("clusters", "delete", "blue", "--yes", *(() if storage.get("in_hdfs") else ("--with-files", "--unclaimed")))
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(checkpoint)
            self.assert_exist(jar)

    def test_a_store_and_its_copy_keep_the_jobs_of_each_other(self):
        for storage, retiring in itertools.product(STORAGES[:2], ("store", "copied")):
            self.sandbox.reset({}, **storage)
            jar, checkpoint = self.stopped_job()
            self.copy()
            self.wait_for_records()
            self.use_store(retiring)
            self.prepare("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
            self.expire_trash()
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(checkpoint)
            self.assert_exist(jar)

    def test_a_copy_keeps_the_restore_path_of_a_later_job_of_its_source(self):
        used, _ = self.savepoints()
        original = self.own_store()
        self.stopped_job()
        self.copy()
        PluginJob(self, "blue", JOB_A, self.cp1, submit=False).complete(2)
        record = self.later(lambda: self.record("blue", JOB_B, used, original))
        self.clock.advance(wall=400 * DAY)
        self.prune()
        self.assert_intact(used)
        self.assert_exist(record)

    def test_a_restore_names_the_copy_that_the_backup_was_taken_from(self):
        self.stopped_job()
        self.copy()
        self.prepare("backup", f"{self.sandbox.work}/backup")
        restore = self.prepare("restore", f"{self.sandbox.work}/backup", "--to", f"file://{self.sandbox.work}/restored")
        self.assertEqual(restore.output.split()[-1], self.own_store())

    def test_a_retirement_on_the_original_daemon_keeps_the_quarantines_and_the_trash_of_a_restored_store(self):
        for storage, how in itertools.product(STORAGES[:2], ("jobs", "clusters", "quarantine")):
            self.sandbox.reset({}, **storage)
            jar, checkpoint = self.stopped_job()
            self.set_aside(how)
            self.restore()
            self.assertEqual((self.wait_for_records()["failing"], len(self.records())), (0, 1), how)
            self.use_store("store")
            self.holdfast("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
            self.expire_trash()
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(checkpoint)
            self.assert_exist(jar)

    def test_an_application_without_a_job_keeps_its_jar_in_a_restored_store(self):
        for storage, is_restored in itertools.product(STORAGES[:2], (True, False)):
            self.sandbox.reset({}, **storage)
            jar = self.jar("blue", f"application_{JOB_A}")
            job = PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
            for application in JOB_A, JOB_B:
                job.session.call("PUT", f"/applications/{application}", recovery_files.application(application, b"a jar"))
            job.suspend()
            if is_restored:
                self.restore()
                self.use_store("store")
            self.assertEqual(self.wait_for_records()["failing"], 0)
            self.assertFalse(os.path.exists(f"{self.storage.ha_directory}/blue/blob/application_{JOB_B}"))
            self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            self.expire_trash()
            self.prune()
            (self.assert_exist if is_restored else self.assert_deleted)(jar)
            self.assertEqual(len(glob.glob(os.path.dirname(jar) + "/blob_holdfast-*")), is_restored)

    def test_the_record_remains_until_the_last_copy_of_its_job_has_left_the_store(self):
        for storage in STORAGES[:2]:
            self.sandbox.reset({}, **storage)
            jar, _ = self.stopped_job()
            other = self.record("blue", JOB_A)
            self.wait_for_records()
            own = self.records()
            self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
            self.wait_for_records()
            self.assertEqual(self.records(), own)
            self.submit().suspend()
            self.expire_trash()
            self.assertEqual(self.records(), own)
            self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
            self.wait_for_records()
            self.expire_trash()
            self.assertEqual(self.records(store="*"), [other])
            self.assert_exist(jar)

    def test_a_copy_of_the_store_keeps_the_record_of_a_submission_that_it_lacks(self):
        used, _ = self.savepoints()
        store = self.own_store()
        self.stopped_job()
        self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
        self.daemon.record_use()
        self.daemon.kill()
        self.clock.advance(wall=DAY)
        lacking = self.record("blue", JOB_A, used, store)
        self.clock.advance(wall=DAY)
        self.sandbox.restart_daemon()
        self.wait_for_records()
        self.expire_trash()
        self.assertEqual(self.records(), [lacking])

    def test_two_stores_with_the_same_job_keep_both_restore_paths(self):
        for first in "store", "second-store":
            self.sandbox.reset({})
            self.jar("blue", f"job_{JOB_A}")
            paths = dict(zip(("store", "second-store"), self.savepoints()))
            for name in sorted(paths, key=lambda each: each != first):
                self.use_store(name)
                job = self.submit(paths[name])
                if name == "store":
                    job.complete(1)
                self.wait_for_records()
                job.suspend()
                self.clock.advance(wall=HOUR)
            self.use_store("store")
            PluginJob(self, "blue", JOB_A, self.cp1, submit=False).complete(2)
            self.wait_for_records()
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(paths["second-store"])

    def test_a_record_that_vanishes_is_written_again_or_reported(self):
        for storage in STORAGES:
            self.sandbox.reset({}, **storage)
            self.stopped_job()
            self.wait_for_records()
            (record,) = self.records()
            self.daemon.run_timers(HOUR)
            self.assertEqual(self.records(), [record])
            shutil.rmtree(os.path.dirname(record))
            self.daemon.run_timers(HOUR)
            self.assertEqual((self.wait_for_records()["failing"], len(self.records())), (1, 0) if storage.get("in_hdfs") else (0, 1))

    def test_a_job_on_an_old_plugin_gets_its_record_at_once(self):
        for agent, count in ("holdfast-flink", 1), ("holdfast-flink (submission-records)", 0):
            self.sandbox.reset({})
            used, _ = self.savepoints()
            self.jar("blue", f"job_{JOB_A}")
            self.wait_for_records()
            self.submit(used, agent=agent)
            self.daemon.run_timers(0)
            self.assertEqual(self.restore_paths(), [self.uri(used)] * count)

    def test_the_daemon_leaves_no_record_of_a_job_that_has_ended(self):
        self.jar("green", "no_job")
        job = self.submit(agent="holdfast-flink")
        self.daemon.run_timers(0)
        (record,) = self.records()
        content = read(record)
        job.cancel()
        self.storage.write(record, content)  # as if its write had ended after Flink's cleanup
        self.wait_for_records()
        self.assertEqual(self.records(), [])

    def test_a_rehearsal_writes_nothing(self):
        for start in self.restore, self.copy:
            self.sandbox.reset({})
            self.stopped_job()
            PluginJob(self, "green", JOB_B, self.cp2)
            self.wait_for_records()
            before = self.storage.snapshot()
            start(**{"gc.policy": "off"})
            self.assertEqual(self.wait_for_records(), {"listed": False, "working": False, "pending": 0, "failing": 0, "error": None})
            self.assertEqual(self.storage.snapshot(), before)

    def attach(self, agent):
        """The leader of the cluster reconnects."""
        (leader,) = self.daemon.get("/v1/leaders")["leaders"]
        events = self.enterContext(contextlib.closing(Connection(self.daemon.port)))
        events.send("GET", f"{cluster_path('blue')}/sessions/{leader['session']}/events", b"", {"User-Agent": agent})
        self.assertTrue(any(b'"attached"' in line for line in events.input))
        self.daemon.run_timers(0)

    def test_a_daemon_without_garbage_collection_records_the_jobs_of_an_old_plugin(self):
        for storage, is_running in itertools.product(STORAGES, (False, True)):
            self.sandbox.reset({"gc.policy": "off"}, **storage)
            used, unused = self.savepoints()
            self.jar("blue", f"job_{JOB_A}")
            self.submit(used, agent=None if is_running else OLD_PLUGIN)
            if is_running:
                self.sandbox.restart_daemon()
                self.attach(OLD_PLUGIN)
            self.daemon.run_timers(0)
            self.assertEqual(self.restore_paths(), [self.uri(used)])
            self.use_store("second-store")
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(used)
            self.assert_deleted(unused + "/_metadata")

    def test_a_daemon_without_garbage_collection_leaves_the_records_to_a_current_plugin(self):
        self.sandbox.reset({"gc.policy": "off"})
        self.jar("blue", f"job_{JOB_A}")
        self.submit(agent=PLUGIN)
        self.sandbox.restart_daemon()
        self.attach(PLUGIN)
        self.assertEqual((self.wait_for_records()["listed"], self.records()), (False, []))

    def test_a_copy_records_the_jobs_of_its_sessions_at_once(self):
        for policy in "report", "off":
            self.sandbox.reset({})
            jar = self.jar("blue", f"job_{JOB_A}")
            checkpoint = self.commit(self.submit())
            self.clock.advance(wall=1)
            self.copy(**{"gc.policy": policy})
            self.attach(PLUGIN)
            self.assertEqual(len(self.records()), 1, policy)
            self.use_store("store")
            self.daemon.call("DELETE", f"{cluster_path('blue')}/sessions/{self.daemon.get('/v1/leaders')['leaders'][0]['session']}")
            self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            self.assert_intact(checkpoint)
            self.assert_exist(jar)

    def test_an_ended_store_keeps_its_record_of_a_job_that_the_backup_lacks(self):
        jar, checkpoint = self.stopped_job()
        self.prepare("backup", f"{self.sandbox.work}/backup")
        original = self.own_store()
        lacking = self.later(lambda: self.record("green", JOB_A, store=original))
        restore = self.prepare("restore", f"{self.sandbox.work}/backup", "--to", f"file://{self.sandbox.work}/restored")
        self.use_store("restored")
        self.wait_for_records()
        later = self.later(lambda: self.record("red", JOB_B, store=original))
        suggested = restore.output.splitlines()[-1].split(maxsplit=1)[1]
        self.prepare(*suggested.replace("DIR", self.storage.ha_directory).split(), "--yes")
        self.assertEqual(self.records(store="*"), self.records())
        self.assert_exist(lacking, later)
        PluginJob(self, "red", JOB_B, self.cp2).cancel()
        self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast", "--ended-store", original, "--ended-cluster", "green", "--yes")
        self.prepare("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
        self.assert_deleted(lacking, later, jar, checkpoint + "/_metadata")

    def test_an_ended_store_keeps_its_record_with_another_restore_path(self):
        for storage, is_same in itertools.product(STORAGES[:2], (False, True)):
            self.sandbox.reset({}, **storage)
            first, second = self.savepoints(days=0)
            self.jar("blue", f"job_{JOB_A}")
            record = self.record("blue", JOB_A, first + "/_metadata" if is_same else second)
            self.later(lambda: self.submit(first)).suspend()
            self.wait_for_records()
            self.prepare("gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", "--ended-store", OTHER_STORE, "--yes")
            (self.assert_deleted if is_same else self.assert_exist)(record)

    def test_a_retired_job_without_a_checkpoint_keeps_its_restore_path_until_the_trash_expires(self):
        for storage in STORAGES[:2]:
            self.sandbox.reset({}, **storage)
            used, unused = self.savepoints()
            jar = self.jar("blue", f"job_{JOB_A}")
            self.submit(used).suspend()
            self.wait_for_records()
            self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            self.assert_deleted(jar)
            self.daemon.record_use()
            self.use_store("second-store")
            self.prune()
            self.assert_intact(used)
            self.assert_deleted(unused + "/_metadata")
            self.use_store("store")
            self.wait_for_records()
            self.expire_trash()
            self.assertEqual(self.records(), [])

    def test_an_empty_mount_point_gets_no_record_of_a_job_that_has_had_files_there(self):
        for has_object in False, True:
            self.sandbox.reset({})
            if has_object:
                self.stopped_job()
            else:
                self.submit_with_jar().suspend()
            shutil.rmtree(f"{self.storage.ha_directory}/blue")
            self.sandbox.restart_daemon()
            self.assertEqual((self.wait_for_records()["failing"], os.listdir(self.storage.ha_directory)), (1, []))

    def test_a_stopped_job_beside_another_store_gets_its_record_back_within_a_minute(self):
        self.stopped_job()
        self.restore()
        self.wait_for_records()
        shutil.rmtree(f"{self.storage.ha_directory}/blue/blob/job_{JOB_A}")
        self.daemon.run_timers(60)
        self.assertEqual(len(self.records()), 1)

    def test_the_restore_path_of_a_waiting_job_on_an_old_plugin_does_not_expire(self):
        for storage, has_jar, is_stopped in (*itertools.product(STORAGES[:2], (True, False), (True, False)), (STORAGES[2], True, False)):
            self.sandbox.reset({}, **storage)
            used, unused = self.savepoints()
            self.jar("blue" if has_jar else "green", f"job_{JOB_A}" if has_jar else "no_job")
            job = self.submit(used)
            if is_stopped:
                job.suspend()
            self.wait_for_records()
            self.use_store("second-store")
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(used)
            self.assert_deleted(unused + "/_metadata")

    def test_an_old_plugin_that_has_moved_with_both_ids_keeps_its_jar(self):
        self.jar("blue", f"job_{JOB_A}")
        self.submit().suspend()
        self.wait_for_records()
        self.use_store("second-store")
        jar = self.later(lambda: self.jar("blue", f"job_{JOB_A}"))
        self.submit()
        self.wait_for_records()
        moved = self.records()
        self.use_store("store")
        self.assertEqual(self.records(store="*"), sorted(moved + self.records()))
        self.prepare("clusters", "delete", "blue", "--with-files", "--unclaimed", "--yes")
        self.assert_exist(jar, *moved)

    def test_a_daemon_that_returns_with_a_stale_leader_keeps_the_record_of_the_moved_job(self):
        for pause in 60, HOUR:
            self.sandbox.reset({})
            self.submit()
            self.clock.advance(wall=pause)
            moved = self.record("blue", JOB_A)
            self.sandbox.restart_daemon()
            self.wait_for_records()
            self.assertEqual(self.records(store=OTHER_STORE), [moved])

    def test_the_daemon_adds_no_record_to_that_of_the_plugin(self):
        used, _ = self.savepoints()
        self.submit(used + "/_metadata")
        record = self.record("blue", JOB_A, used, self.own_store())
        self.assertEqual((self.wait_for_records()["pending"], self.records()), (0, [record]))

    def test_a_new_submission_gets_the_record_of_its_own_restore_path(self):
        paths = self.savepoints()
        self.jar("blue", f"job_{JOB_A}")
        for path in paths:
            self.submit(path).suspend()
            self.wait_for_records()
            self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
        self.assertEqual(self.restore_paths(), [self.uri(each) for each in paths])

    def test_an_unknown_job_graph_gets_a_record_without_a_restore_path(self):
        self.jar("blue", f"job_{JOB_A}")
        PluginJob(self, "blue", JOB_A, self.cp1, submit=False).session.call("PUT", f"/graphs/{JOB_A}", b"\xac\xed\0\5\xff")
        self.wait_for_records()
        self.assertEqual(self.restore_paths(), [None])

    def test_the_daemon_creates_no_directory_that_flink_might_be_unable_to_use(self):
        for cause in "sticky", "hdfs", "not mounted":
            self.sandbox.reset({}, in_hdfs=cause == "hdfs")
            if cause != "not mounted":
                self.jar("green", f"job_{JOB_B}")
                os.chmod(self.storage.ha_directory, 0o1777 if cause == "sticky" else 0o777)
            self.submit_with_jar(has_file=False)
            self.assertEqual((self.wait_for_records()["failing"], os.path.exists(f"{self.storage.ha_directory}/blue")), (1, False), cause)
            self.assertIn(f"job {JOB_A} of cluster default/blue", self.prepare("gc", "status").output)
            self.assertIn(b"\nholdfast_gc_failing_records 1\n", self.daemon.get("/metrics"))
            self.assertEqual(read(self.daemon.log).count(b"gc.record_failed"), 1)
            self.jar("blue", f"job_{JOB_A}")
            self.assertEqual((self.wait_for_records()["failing"], self.restore_paths()), (0, [""]))

    def test_a_retirement_leaves_the_record_and_can_be_undone(self):
        for storage in STORAGES[:2]:
            self.sandbox.reset({}, **storage)
            jar = self.jar("blue", f"job_{JOB_A}")
            self.submit().suspend()
            self.wait_for_records()
            (record,) = self.records()
            retirement = self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            self.wait_for_records()
            self.assertEqual(self.records(), [record])
            self.assert_deleted(jar)
            self.prepare("undo", self.undo_id(retirement), "--yes")
            self.wait_for_records()
            self.assert_exist(jar)
            self.assertEqual(self.records(), [record])

    def test_the_undo_of_an_import_removes_the_record_that_the_daemon_has_written(self):
        self.jar("green", "no_job")
        self.submit().suspend()
        archive = f"{self.sandbox.work}/export"
        self.prepare("export", archive, "--from", "holdfast", "--cluster-id", "blue")
        self.use_store("second-store")
        note = self.undo_id(self.prepare("import", archive, "--to", "holdfast", "--cluster-id", "blue", "--yes"))
        self.assertEqual(self.records(), [])
        self.wait_for_records()
        self.assertEqual(len(self.records()), 1)
        self.prepare("undo", note, "--yes")
        self.assertEqual(self.records(), [])
