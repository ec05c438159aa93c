"""If the daemon cannot place a job's submission record in high-availability.storageDir, a record beside the job's snapshots protects them."""
import glob
import itertools
import os
import shutil
from pathlib import Path

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import Pointer
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_daemon_records import OLD_PLUGIN, WithRecorder
from tests.deletion.test_retention import JOB_C
from tests.deletion.test_submission_records import SUGGESTED
from tests.lib.fake_s3 import ACCESS_DENIED

CAUSES = "hdfs", "other user", "empty mount point", "other volume", "denied"


class FallbackRecords(WithRecorder):
    def begin(self, cause, **settings):
        self.sandbox.reset(settings, in_hdfs=cause == "hdfs", in_bucket=cause == "denied")
        os.makedirs(self.storage.ha_directory, exist_ok=True)
        if cause in ("other user", "other volume"):
            self.jar("green", "no_job")
        if cause == "other user":
            os.chmod(self.storage.ha_directory, 0o1777)
        if cause == "denied":
            self.sandbox.bucket.server.before_request = lambda request: ACCESS_DENIED if request.method == "PUT" and "/ha/blue/" in request.path else None

    def fallbacks(self, store="*"):
        return sorted(str(each) for each in Path(self.sandbox.work).rglob(f".holdfast-records/*/blob/*/blob_holdfast-{store}-*") if "/trash/" not in str(each))

    def leave(self, cause=""):
        """The next commands name a daemon that has never had the job, on a host that has Flink's volume."""
        self.storage.snapshot()
        self.use_store("second-store")
        if cause == "other volume":
            shutil.rmtree(f"{self.storage.ha_directory}/blue")

    def test_a_waiting_job_without_a_record_in_its_storage_dir_keeps_its_restore_path(self):
        for cause, is_savepoint in itertools.product(CAUSES, (True, False)):
            self.begin(cause)
            used, unused = self.savepoints()
            if not is_savepoint:
                used, _ = self.ended(self.cp2, JOB_C)
            self.submit(used + "/_metadata" * is_savepoint, agent=OLD_PLUGIN)
            self.daemon.run_timers(0)
            self.assertEqual((self.daemon.get("/v1/gc")["records"]["failing"], len(self.fallbacks())), (0, 1), cause)
            self.leave(cause)
            self.clock.advance(wall=400 * DAY)
            self.prune()
            if not is_savepoint:
                self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(used), "--ended", "--holdfast", "--yes").code, 5)
            self.assert_intact(used)
            self.assert_deleted(unused + "/_metadata")

    def test_the_first_checkpoint_of_a_job_without_a_record_gets_one_beside_it(self):
        for cause, policy in itertools.product(CAUSES, ("report", "off")):
            self.begin(cause, **{"gc.policy": policy})
            unused, _ = self.ended(self.cp1, JOB_C)
            job = self.submit(agent=OLD_PLUGIN)
            self.daemon.run_timers(0)
            self.assertEqual(self.fallbacks(), [])
            checkpoint = job.complete(1, [job.shared_file()])
            self.daemon.run_timers(0)
            self.leave(cause)
            self.clock.advance(wall=400 * DAY)
            self.prepare("prune", self.uri(self.cp1), "--older-than", "30d", "--holdfast", "--yes")
            self.prepare("prune", self.uri(self.cp1), "--older-than", "30d", "--no-ha", "--yes")
            self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(checkpoint), "--ended", "--holdfast", "--yes").code, 5)
            self.assert_intact(checkpoint)
            self.assert_deleted(unused + "/_metadata")

    def test_the_daemon_writes_nothing_below_an_empty_mount_point(self):
        self.begin("empty mount point")
        self.submit(self.savepoints()[0]).complete(1)
        self.assertEqual((self.wait_for_records()["failing"], os.listdir(self.storage.ha_directory), len(self.fallbacks())), (0, [], 2))

    def test_the_record_follows_the_job_to_another_checkpoint_directory(self):
        self.begin("hdfs")
        job = self.submit()
        job.complete(1)
        self.wait_for_records()
        job.suspend()
        checkpoint = PluginJob(self, "blue", JOB_A, self.cp2, submit=False).complete(2)
        self.daemon.run_timers(0)
        self.leave()
        self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(checkpoint), "--ended", "--holdfast", "--yes").code, 5)
        self.assertEqual(len(glob.glob(f"{self.cp2}/.holdfast-records/blue/blob/*/*")), 1)

    def test_a_job_with_a_record_of_its_plugin_or_a_jar_gets_no_fallback(self):
        for has_jar in True, False:
            self.sandbox.reset({})
            self.jar("blue", f"job_{JOB_A}") if has_jar else self.record("blue", JOB_A, store=self.own_store())
            self.submit().complete(1)
            self.assertEqual((self.wait_for_records()["failing"], self.fallbacks()), (0, []))

    def test_a_fallback_that_cannot_be_written_is_reported(self):
        for problem in "blocked", "missing", "no snapshot":
            self.begin("empty mount point")
            used, _ = self.savepoints()
            if problem == "blocked":
                self.storage.write(f"{os.path.dirname(used)}/.holdfast-records", b"not a directory")
            else:
                shutil.rmtree(used) if problem == "missing" else os.remove(used + "/_metadata")
            job = self.submit(used)
            self.assertEqual((self.wait_for_records()["failing"], self.fallbacks()), (1, []), problem)
            self.assertIn("fallback", self.prepare("gc", "status").output)
            job.complete(1)
            self.assertEqual((self.wait_for_records()["failing"], len(self.fallbacks())), (0, 1), problem)

    def test_the_fallback_is_removed_when_its_job_ends(self):
        for cause in CAUSES:
            self.begin(cause)
            used, _ = self.savepoints()
            job = self.submit(used)
            checkpoint = job.complete(1)
            self.wait_for_records()
            self.sandbox.reconfigure_daemon({})
            self.wait_for_records()
            self.assertEqual(len(self.fallbacks()), 2)
            job.cancel()
            self.wait_for_records()
            self.assertEqual(self.fallbacks(), [])
            if cause != "denied":
                self.assert_deleted(f"{self.cp1}/.holdfast-records")
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_deleted(used + "/_metadata", checkpoint + "/_metadata")

    def test_prune_removes_a_fallback_that_its_daemon_has_left(self):
        for cause, is_deleted in itertools.product(("hdfs", "empty mount point", "denied"), (False, True)):
            self.begin(cause)
            job = self.submit()
            checkpoint = job.complete(1)
            self.wait_for_records()
            (record,) = self.fallbacks()
            content = Path(record).read_bytes()
            self.clock.advance(wall=40 * DAY)
            self.prune()
            self.assert_exist(record)
            job.cancel(delete_cluster=is_deleted)
            self.wait_for_records()
            self.storage.write(record, content)
            self.storage.snapshot()
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_deleted(record, checkpoint + "/_metadata")

    def test_a_retirement_can_be_undone_and_its_fallback_ends_with_the_trash_entry(self):
        for is_undone in True, False:
            self.begin("empty mount point")
            job = self.submit()
            checkpoint = job.complete(1)
            job.suspend()
            self.wait_for_records()
            retirement = self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            self.assert_deleted(checkpoint + "/_metadata")
            self.assertEqual((self.wait_for_records()["failing"], len(self.fallbacks())), (0, 1))
            if is_undone:
                self.prepare("undo", self.undo_id(retirement), "--yes")
                self.assert_intact(checkpoint)
            self.expire_trash()
            self.assertEqual(len(self.fallbacks()), is_undone)

    def test_the_suggested_command_releases_the_fallback_of_a_lost_store(self):
        for cause in "hdfs", "empty mount point":
            self.begin(cause, **{"gc.policy": "clean"})
            lost = self.own_store()
            job = self.submit()
            previous = job.complete(1)
            job.suspend()
            self.wait_for_records()
            self.restore(**{"gc.policy": "clean"})
            job = PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
            garbage = job.shared_file()
            self.clock.advance(wall=2 * DAY)
            checkpoint = job.complete(2, reports=False)
            self.wait(HOUR)
            self.prepare("gc", "run", "blue", JOB_A, "--yes")
            self.assert_deleted(previous + "/_metadata", garbage)
            job.cancel()
            self.wait_for_records()
            refusal = self.holdfast("checkpoints", "delete", self.uri(checkpoint), "--ended", "--holdfast", "--yes")
            self.assertEqual((refusal.code, self.fallbacks()), (5, self.fallbacks(lost)))
            self.prepare(*SUGGESTED.search(refusal.output)[1].split(), "--yes")
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_deleted(checkpoint + "/_metadata")

    def test_a_job_with_the_same_ids_in_another_directory_does_not_release_a_fallback(self):
        self.begin("empty mount point")
        checkpoint = self.submit().complete(1)
        self.wait_for_records()
        self.leave()
        PluginJob(self, "blue", JOB_A, self.cp2).complete(7)
        self.clock.advance(wall=400 * DAY)
        self.prune()
        self.assertEqual(self.holdfast("gc", "run", "--job-folder", os.path.dirname(checkpoint), "--holdfast", "--yes").undo_ids, [])
        self.assert_intact(checkpoint)

    def test_a_copy_without_write_access_to_the_storage_dir_keeps_its_jar_and_checkpoint(self):
        for with_files in True, False:
            self.sandbox.reset({}, in_bucket=True)
            jar = self.jar("blue", f"job_{JOB_A}")
            job = self.submit_with_jar()
            checkpoint = job.complete(1)
            job.suspend()
            self.wait_for_records()
            self.sandbox.bucket.server.before_request = lambda request: ACCESS_DENIED if request.method == "PUT" and "/ha/blue/" in request.path else None
            self.restore()
            self.assertEqual(self.wait_for_records()["failing"], 1)
            self.sandbox.bucket.server.before_request = None
            self.use_store("store")
            self.holdfast("clusters", "delete", "blue", *("--with-files", "--unclaimed") * with_files, "--yes")
            self.expire_trash()
            PluginJob(self, "blue", JOB_B, self.cp2)
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(checkpoint)
            self.assert_exist(jar)

    def test_a_mirror_keeps_the_restore_point_of_a_job_without_a_record(self):
        elsewhere, beside = f"{self.sandbox.work}/volume/mirror", f"{self.storage.root}/mirror"
        for cause, mirror, uri, is_renamed in (
                *((cause, elsewhere, "file:" + elsewhere, False) for cause in ("empty mount point", "denied")),
                *((cause, beside, "s3://bkt/mirror", False) for cause in ("empty mount point", "denied")),
                *(("empty mount point", beside, "file:" + beside, each) for each in (False, True))):
            self.begin(cause)
            line = "checkpoints", "mirror", self.uri(self.cp2), uri, "--keep", "1"
            self.checkpoint(f"{self.cp2}/{JOB_C}", 1)
            self.prepare(*line)
            (point,) = Path(mirror).rglob("_metadata")
            job = PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
            restore_path = f"file:{self.sandbox.work}/pod/restore" if is_renamed else str(point.parent).replace(mirror, uri)
            if is_renamed:
                self.later(lambda: self.checkpoint(f"{self.cp1}/{JOB_B}", 1))  # shows that the volume is mounted
            job.session.call("PUT", f"/graphs/{JOB_A}", flink_format.job_graph("blue", claims=restore_path))
            self.assertEqual(self.wait_for_records()["failing"], is_renamed)
            self.leave()
            for number in 2, 3, 4:
                self.clock.advance(wall=30 * DAY)
                self.checkpoint(f"{self.cp2}/{JOB_C}", number)
                self.holdfast(*line)
            self.assertEqual(sorted(flink_format.checkpoint_number(each.read_bytes()) for each in Path(mirror).rglob("_metadata")), [1, 4], self.explain(cause))

    def test_a_restore_path_through_a_link_keeps_the_whole_checkpoint(self):
        for evidence, linked in itertools.product(("fallback", "record", "job graph"), ("checkpoint", "job", "metadata")):
            self.begin("empty mount point")
            self.checkpoint(f"{self.cp2}/{JOB_C}", 5, [self.state_file(f"{self.cp2}/{JOB_C}/shared")])
            used, link = f"{self.cp2}/{JOB_C}/chk-5", f"{self.sandbox.work}/latest"
            os.symlink({"checkpoint": used, "job": os.path.dirname(used), "metadata": used + "/_metadata"}[linked], link)
            path = link + "/chk-5" * (linked == "job")
            if evidence == "fallback":
                self.submit(path)
                self.assertEqual(self.wait_for_records()["failing"], 0)
                self.assertEqual([each.split("/.holdfast-records")[0] for each in self.fallbacks()], [self.cp2])
            elif evidence == "record":
                self.record("blue", JOB_A, path)
            else:
                self.storage.write(f"{self.storage.ha_directory}/blue/submittedJobGraph0123456789ab", flink_format.job_graph("blue", claims=self.uri(path)))
            self.leave()
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assertEqual(self.holdfast("checkpoints", "delete", used, "--ended", "--delete", "--holdfast", "--yes").code, 5, self.explain(evidence + linked))
            self.assert_intact(used)

    def test_a_savepoint_behind_a_link_is_kept_where_the_link_is_not_visible(self):
        self.begin("empty mount point")
        used, unused = self.savepoints()
        os.symlink(used, link := f"{self.sandbox.work}/latest")
        self.submit(link)
        self.wait_for_records()
        self.leave()
        os.remove(link)
        result = self.prepare("prune", os.path.dirname(used), "--savepoints-older-than", "30d", "--older-than", "30d", "--holdfast", "--yes")
        self.assert_intact(used)
        self.assert_deleted(unused + "/_metadata")
        self.assertIn(os.path.dirname(used) + "/.holdfast-records", SUGGESTED.search(result.output)[1].split())

    def test_the_end_of_a_job_leaves_the_fallback_of_its_namesake_in_another_namespace(self):
        for cause, is_same in itertools.product(("hdfs", "empty mount point"), (True, False)):
            self.begin(cause)
            used, other = self.savepoints()
            self.submit(used)
            self.wait_for_records()
            staging = PluginJob(self, "staging/blue", JOB_A, self.cp2, submit=False)
            staging.session.call("PUT", f"/graphs/{JOB_A}", flink_format.job_graph("blue", claims=self.uri(used if is_same else other)))
            self.wait_for_records()
            self.assertEqual(len(self.fallbacks()), 2)
            staging.cancel()
            self.wait_for_records()
            self.leave()
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(used)
            self.assert_deleted(other + "/_metadata")

    def test_all_users_of_a_shared_directory_can_add_and_read_fallbacks(self):
        for cause, mode in itertools.product(("hdfs", "empty mount point"), (0o1777, 0o775)):
            self.begin(cause)
            job = self.submit()
            job.complete(1)
            os.chmod(self.cp1, mode)
            self.wait_for_records()
            (record,) = map(Path, self.fallbacks())
            self.assertEqual([each.stat().st_mode & 0o1777 for each in record.parents][:4], [mode] * 4, cause)
            self.assertEqual(record.stat().st_mode & 0o046, 0o044, cause)

    def test_the_fallback_follows_a_link_that_gets_another_target(self):
        self.begin("empty mount point")
        first, second = self.savepoints()
        os.symlink(first, link := f"{self.sandbox.work}/latest")
        job = self.submit(link)
        job.session.add_checkpoint(JOB_A, Pointer(1, self.uri(link), False), self.clock.now_ms(), self.clock.now_ms())
        self.wait_for_records()
        os.remove(link)
        os.symlink(second, link)
        self.daemon.run_timers(60)
        self.leave()
        self.prune()
        self.assert_intact(second)

    def test_a_fallback_in_a_job_directory_that_the_daemon_sees_under_another_name_keeps_the_job(self):
        self.begin("empty mount point")
        job, mounted = f"{self.cp2}/{JOB_C}", f"{self.sandbox.work}/restore"
        used = self.checkpoint(job, 5, [self.state_file(f"{job}/shared")])
        self.storage.snapshot()
        os.rename(job, mounted)
        self.submit(mounted + "/chk-5")
        self.assertEqual(self.wait_for_records()["failing"], 0)
        self.leave()
        os.rename(mounted, job)
        self.clock.advance(wall=400 * DAY)
        self.prune()
        self.assertEqual(self.holdfast("checkpoints", "delete", used, "--ended", "--holdfast", "--yes").code, 5)
        self.assert_intact(used)

    def test_a_restore_path_that_is_a_mount_point_is_reported(self):
        self.begin("empty mount point")
        self.submit("/dev/shm")
        self.assertIn("/dev/shm is a mount point", self.wait_for_records()["error"])

    def test_a_restore_path_on_a_mount_that_this_host_lacks_may_be_any_earlier_snapshot(self):
        for evidence, name in itertools.product(("record", "job graph", "record and object", "checkpoint"), ("restore", "savepoint-latest", "restore/chk-2", "savepoint-cccccc-0123456789ab")):
            self.sandbox.reset({})
            used, _ = self.savepoints()
            path = f"{self.sandbox.work}/pod/{name}"
            if evidence == "job graph":
                os.makedirs(path)  # an empty mount point
            if evidence.startswith("record"):
                self.record("blue", JOB_A, path)
            else:
                self.storage.write(f"{self.storage.ha_directory}/blue/submittedJobGraph0123456789ab", flink_format.job_graph("blue", claims=self.uri(path)))
            if evidence == "record and object":
                self.later(lambda: self.object_file(JOB_A, "ba9876543210-1", path))
            if evidence == "checkpoint":
                self.later(lambda: self.storage.write(f"{self.storage.ha_directory}/blue/completedCheckpoint0123456789ab",
                                                      flink_format.completed_checkpoint(1, self.uri(path), self.clock.now_ms(), False)))
            self.storage.snapshot()
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_deleted(used + "/_metadata") if "cccccc" in name else self.assert_intact(used)

    def test_a_restore_path_whose_name_identifies_no_snapshot_may_be_any_earlier_one(self):
        """This host has another snapshot or an alias at that path, or the path has a job ID that is not the snapshot's."""
        for name, is_visible in (("restore", True), ("restore/chk-2", True), (f"{JOB_C}/latest", False), (f"{JOB_C}/latest", True), (f"{JOB_C}/x/chk-2", False),
                                 ("mirror-x/point-1", False)):
            self.sandbox.reset({})
            used, _ = self.savepoints()
            path = f"{self.sandbox.work}/pod/{name}"
            if is_visible:
                shutil.copytree(used, path)
            self.record("blue", JOB_A, path)
            self.clock.advance(wall=400 * DAY)
            self.prune()
            self.assert_intact(used)

    def test_a_job_whose_restore_path_gets_no_fallback_has_one_in_its_checkpoint_directory(self):
        for cause, is_used, is_listed in itertools.product(("hdfs", "empty mount point"), (False, True), (False, True)):
            self.begin(cause)
            used, unused = self.savepoints()
            self.storage.write(f"{os.path.dirname(used)}/.holdfast-records", b"not a directory")
            if is_used:
                self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
            job = self.submit(used)
            if is_listed:  # as Flink does when it restores the job
                job.session.add_checkpoint(JOB_A, Pointer(1, self.uri(used), False), self.clock.now_ms(), self.clock.now_ms())
            self.assertEqual((self.wait_for_records()["failing"], len(self.fallbacks()), os.path.exists(self.cp1)), (1, is_used, is_used))
            if is_used:
                self.leave()
                self.prune()
                self.assert_intact(used)
                self.assert_deleted(unused + "/_metadata")

    def test_a_cleanup_of_the_storage_dir_keeps_the_jar_of_a_copy_that_has_only_a_fallback(self):
        for directory, options in (*itertools.product((self.cp1, self.cp2, ""), ((), ("--sole",))), (self.cp2, ("--ended-cluster", "blue")), (self.cp2, ("--sole", "--min-age", "2h"))):
            self.sandbox.reset({}, in_bucket=True)
            server, jar, job = self.sandbox.bucket.server, self.jar("blue", f"job_{JOB_A}"), self.submit_with_jar()
            if directory:
                job.register(self.checkpoint(f"{directory}/{JOB_A}", 1))
            job.suspend()
            self.wait_for_records()
            server.before_request = lambda request: ACCESS_DENIED if request.method == "PUT" and "/ha/blue/" in request.path else None
            self.restore()
            self.wait_for_records()
            server.before_request = None
            self.use_store("store")
            is_ended = len(options) > 1  # the cluster is then no longer registered
            self.prepare(*("clusters", "delete", "blue") if is_ended else ("jobs", "delete", "blue", JOB_A), "--yes")
            self.expire_trash()
            if not is_ended:
                PluginJob(self, "blue", JOB_B, self.cp1)
            self.clock.advance(wall=40 * DAY)
            cleanup = "gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", *options, "--yes"
            result = self.prepare(*cleanup)
            self.assert_exist(jar)
            for _ in range(2):  # a job with its own checkpoint directory has two fallbacks
                if suggested := SUGGESTED.search(result.output):
                    self.prepare(*suggested[1].split(), "--sole", "--yes")
                    result = self.prepare(*cleanup)
            self.assert_deleted(jar)
