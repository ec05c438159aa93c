"""Commands that delete JARs must find the fallback records of other daemons, or report the directories that they cannot read."""
import itertools
import os
import re
import shutil
from pathlib import Path

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_daemon_records import WithRecorder
from tests.deletion.test_submission_records import OTHER_STORE, SUGGESTED
from tests.lib.fake_s3 import ACCESS_DENIED, error
from tests.rpc.test_runs import facts

NO_BUCKET = error(404, "NoSuchBucket")
UNCHECKED = "not checked: whether another daemon"


class UnreadFallbacks(WithRecorder):
    def leftovers(self):
        files = self.jar("blue", f"job_{JOB_B}"), self.object_file(JOB_B, "ba9876543210-1")
        self.storage.snapshot()
        self.clock.advance(wall=2 * DAY)
        return files

    def clean(self, *options):
        return self.prepare("gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", *options, "--yes")

    def lead(self, cluster, checkpoint_dir, storage_dir=None):
        return self.daemon.lead(cluster, checkpoint_dir, storage_dir or self.uri(self.storage.ha_directory), "first")

    def deny(self, directory):
        self.sandbox.bucket.server.before_request = lambda request: ACCESS_DENIED if directory in str(request) and "holdfast-records" in str(request) else None

    def test_ha_files_are_kept_while_a_fallback_cannot_be_read(self):
        for cause, command in itertools.product(("denied", "not configured", "no bucket", "missing", "empty", "other file system"), ("gc run", "prune")):
            self.sandbox.reset({}, in_bucket=cause in ("denied", "no bucket"))
            files = self.leftovers()
            if elsewhere := {"not configured": "viewfs://cluster/cp", "no bucket": "s3://other/cp", "other file system": "file:/dev/missing/cp"}.get(cause):
                self.lead("blue", elsewhere)
            else:
                job = PluginJob(self, "blue", JOB_A, self.cp1)
                job.complete(1)
                job.cancel()
                self.lead("blue", self.uri(self.cp1))
            if cause == "denied":
                self.deny("cp1")
            elif cause == "no bucket":
                self.sandbox.bucket.server.before_request = lambda request: NO_BUCKET if request.path.startswith("/other") else None
            elif cause in ("missing", "empty"):
                shutil.rmtree(self.cp1)
                if cause == "empty":
                    os.mkdir(self.cp1)
            result = self.clean() if command == "gc run" else self.holdfast("prune", self.uri(self.storage.ha_directory), "--holdfast", "--yes")
            self.assert_exist(*files)
            self.assertIn("2 HA file(s) are kept", result.output, self.explain(cause))
            self.assertIn(UNCHECKED, self.prepare(*SUGGESTED.search(result.output)[1].split(), "--yes").output)
            self.assert_deleted(*files)

    def test_a_checkpoint_directory_that_flink_has_never_created_only_causes_a_warning(self):
        files = self.leftovers()
        self.lead("blue", self.uri(self.cp1))
        self.assertIn(UNCHECKED, self.clean().output)
        self.assert_deleted(*files)
        self.assertNotIn("warning", self.clean().output)

    def test_the_checkpoint_directories_of_other_clusters_keep_nothing(self):
        self.sandbox.reset({}, in_bucket=True)
        files = self.leftovers()
        self.lead("blue", self.uri(self.cp1))
        self.lead("staging/blue", self.uri(self.cp2), self.uri(f"{self.storage.root}/staging"))
        self.jar("green", "no_job")
        self.lead("green", self.uri(self.cp2))
        self.deny("cp2")
        self.assertNotIn("checkpoint directory", self.clean().output)
        self.assert_deleted(*files)

    def test_a_fallback_counts_if_the_cluster_knows_the_storage_dir_by_another_name(self):
        for options in (), ("--sole",):
            self.sandbox.reset({})
            jar, stray = self.leftovers()
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            self.commit(job)
            job.suspend()
            self.lead("blue", self.uri(self.cp1), f"file:{self.sandbox.work}/pod/ha")
            self.storage.write(fallback := f"{self.cp1}/.holdfast-records/blue/blob/job_{JOB_B}/blob_holdfast-{OTHER_STORE}-00000000-01234567", b'{"format": 1, "restore_path": ""}')
            self.clean(*options)
            self.assert_exist(jar, stray)
            self.storage.remove(fallback)
            self.clean(*options)
            self.assert_deleted(stray)

    def test_a_retirement_keeps_the_jar_of_a_job_whose_checkpoint_directory_may_not_be_mounted(self):
        for directory, options in ("/dev/missing/cp", ()), ("/dev/missing/cp", ("--unclaimed",)), (self.cp1, ()):
            self.sandbox.reset({})
            jar = self.jar("blue", f"job_{JOB_A}")
            self.submit_with_jar().suspend()
            self.lead("blue", "file:" + directory).close()
            result = self.holdfast("clusters", "delete", "blue", "--with-files", *options, "--yes")
            is_kept = directory != self.cp1 and not options
            self.assertEqual((result.code, os.path.exists(jar), "warning: " + UNCHECKED in result.output), (8 * is_kept, is_kept, not is_kept), result.output)

    def test_the_jar_of_a_copy_that_has_only_a_fallback_and_no_checkpoint_is_kept(self):
        for in_bucket, command, is_beside_savepoint in itertools.product((True, False), ("retire", "retire unclaimed", "clean"), (False, True)):
            self.sandbox.reset({}, in_bucket=in_bucket)
            used, _ = self.savepoints()
            jar, job = self.jar("blue", f"job_{JOB_A}"), PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
            job.session.call("PUT", f"/graphs/{JOB_A}", flink_format.job_graph("blue"), facts(graph={"restore_path": self.uri(used)}))
            job.suspend()
            records = f"{os.path.dirname(used) if is_beside_savepoint else self.cp1}/.holdfast-records"
            self.storage.write(f"{records}/blue/blob/job_{JOB_A}/blob_holdfast-{OTHER_STORE}-00000000-01234567", b'{"format": 1, "restore_path": ""}')
            if command == "clean":
                self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
                self.expire_trash()
                self.lead("blue", self.uri(self.cp1))
                result = self.clean("--sole")
            else:
                result = self.holdfast("clusters", "delete", "blue", "--with-files", *("--unclaimed",) * ("unclaimed" in command), "--yes")
            self.assert_exist(jar)
            self.assertEqual(self.storage.path_of(SUGGESTED.search(result.output)[1].split()[3]), records)

    def fallback(self, directory, job=JOB_A):
        path = f"{directory}/.holdfast-records/blue/blob/job_{job}/blob_holdfast-{OTHER_STORE}-00000000-01234567"
        self.storage.write(path, b'{"format": 1, "restore_path": ""}')
        return path

    def test_a_purge_reads_the_fallbacks_outside_its_search(self):
        for command, state in itertools.product(("retire", "clean"), ("recorded", "other job", "not mounted")):
            self.sandbox.reset({}, in_bucket=True)
            volume = f"{self.sandbox.work}/volume"
            os.makedirs(f"{volume}/other")
            jar, job = self.jar("blue", f"job_{JOB_A}"), self.submit_with_jar()
            job.suspend()
            self.lead("blue", "file:" + volume).close()
            if command == "retire":
                self.prepare("clusters", "delete", "blue", "--with-files", "--yes")
            else:
                self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
            self.expire_trash()
            self.lead("blue", "file:" + volume)
            if command == "clean":
                self.clean()
            self.assert_deleted(jar)
            shutil.rmtree(volume) if state == "not mounted" else self.fallback(volume, JOB_A if state == "recorded" else JOB_B)
            purge = "gc", "purge", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", "--older-than", "0s", "--yes"
            result = self.holdfast(*purge)
            is_kept = state == "recorded" or (command, state) == ("retire", "not mounted")
            self.assertEqual((result.code, UNCHECKED in result.output), (8 * is_kept, (command, state) == ("clean", "not mounted")), self.explain(state))
            if state == "recorded":
                self.assertEqual(self.holdfast(*purge, "--unclaimed").code, 8)
                self.prepare("undo", *re.search("holdfast undo (.*)", result.output)[1].split(), "--yes")
                self.assert_exist(jar)
            elif is_kept:
                self.prepare(*purge, "--unclaimed")

    def test_a_cleanup_of_a_directory_above_the_storage_dir_reads_the_fallbacks(self):
        files = self.leftovers()
        self.lead("blue", self.uri(self.cp1)).close()
        self.fallback(self.cp1, JOB_B)
        for options in ("--sole",), ("--ended-cluster", "ha/blue"):
            self.prepare("gc", "run", "--ha-folder", self.storage.root, "--holdfast", *options, "--delete", "--yes")
            self.assert_exist(*files)

    def test_a_retirement_keeps_the_jar_of_a_waiting_job_whose_restore_path_is_not_mounted(self):
        used, _ = self.savepoints()
        self.checkpoint(f"{self.cp1}/{JOB_B}", 1)
        jar, job = self.jar("blue", f"job_{JOB_A}"), PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
        job.session.call("PUT", f"/graphs/{JOB_A}", flink_format.job_graph("blue"), facts(graph={"restore_path": self.uri(used)}))
        job.suspend()
        shutil.rmtree(os.path.dirname(used))
        self.assertEqual(self.holdfast("clusters", "delete", "blue", "--with-files", "--yes").code, 8)
        self.assert_exist(jar)

    def volumes(self, count):
        """Checkpoint directories that no search of the storageDir reaches."""
        for number in range(count):
            os.makedirs(f"{self.sandbox.work}/volume{number}/other")
        return [f"{self.sandbox.work}/volume{number}" for number in range(count)]

    def redeploy(self, *directories):
        for directory in directories:
            self.clock.advance(wall=1)
            self.lead("blue", "file:" + directory).close()

    def test_a_fallback_in_a_former_checkpoint_directory_keeps_the_jar_of_a_stateless_job(self):
        for case in "redeployed", "runs expired", "forgotten", "forgotten and redeployed", "retired", "undone", "purged":
            self.sandbox.reset({}, in_bucket=True)
            first, old, new = self.volumes(3)
            jar = self.jar("blue", f"job_{JOB_A}")
            self.submit_with_jar().suspend()
            self.redeploy(first)
            if case == "undone":
                deletion = self.prepare("clusters", "delete", "blue", "--yes").output
            self.redeploy(old)
            command, code = ("gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", "--sole", "--yes"), 0
            if case == "undone":
                self.holdfast("undo", re.search(r"holdfast undo (\w+)", deletion)[1], "--yes")
                self.assertEqual(self.daemon.get("/v1/clusters")["clusters"][0]["checkpoint_dir"], "file:" + first)
            if case == "retired":
                self.redeploy(new)
                command = "clusters", "delete", "blue", "--with-files", "--yes"
            else:
                self.prepare("jobs", "delete", "blue", JOB_A, "--yes")
                self.expire_trash()
            if case.startswith("forgotten"):
                self.daemon.run_timers(HOUR, rounds=2)
                self.assertEqual(self.daemon.get("/v1/clusters")["clusters"], [])
            if case not in ("forgotten", "retired"):
                self.lead("blue", "file:" + new)
            if case == "runs expired":
                self.clock.advance(wall=100 * DAY)
            if case == "purged":
                self.clean()
                command, code = ("gc", "purge", "--ha-folder", self.uri(self.storage.ha_directory), "--holdfast", "--older-than", "0s", "--yes"), 8
            record = self.fallback(old)
            result = self.holdfast(*command)
            self.assertEqual((result.code, OTHER_STORE in result.output, os.path.exists(jar)), (code, True, case != "purged"), self.explain(case))
            if "--sole" in command:
                os.unlink(record)
                self.prepare(*command)
                self.assert_deleted(jar)

    def test_an_unread_former_directory_keeps_only_the_files_from_its_time(self):
        for former in ["/dev/missing/cp"], ["/dev/missing/cp", *(f"{self.sandbox.work}/volume{number}" for number in range(16))]:
            self.sandbox.reset({})
            current = self.volumes(17)[-1]
            files = self.leftovers()
            self.redeploy(*former)
            self.lead("blue", "file:" + current)
            self.assertEqual("/dev/missing/cp" in self.clean().output, len(former) == 1)
            self.assert_exist(*files)
            self.assertIn(UNCHECKED, self.clean("--sole").output)
            self.assert_deleted(*files)
            self.clock.advance(wall=HOUR)
            files = self.leftovers()
            self.assertNotIn(UNCHECKED, self.clean().output)
            self.assert_deleted(*files)

    def test_the_unread_directory_of_an_ended_run_keeps_no_later_file(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        job.complete(1)
        job.cancel()
        shutil.rmtree(self.cp1)
        self.lead("blue", "file:" + self.volumes(1)[0])
        self.clock.advance(wall=HOUR)
        files = self.leftovers()
        self.clean()
        self.assert_deleted(*files)

    def test_a_directory_of_a_namesake_that_the_token_does_not_cover_counts_as_unread(self):
        self.addCleanup(setattr, self.daemon, "token", "")
        for case in "registered", "forgotten", "other storageDir", "same directory":
            self.daemon.token = ""
            self.sandbox.reset({}, in_bucket=True)
            old, new = self.volumes(2)
            files = self.leftovers()
            self.lead("blue", "file:" + old, "s3://bkt/other" if case == "other storageDir" else None).close()
            if case == "forgotten":
                self.submit_with_jar().cancel()
                self.lead("blue", "file:" + old).close()
                self.prepare("clusters", "delete", "blue", "--yes")
                self.expire_trash()
                self.daemon.run_timers(HOUR, rounds=2)
                self.assertEqual(self.daemon.get("/v1/clusters")["clusters"], [])
            self.lead("team/blue", "file:" + (old if case == "same directory" else new))
            access, token = Path(self.sandbox.work, "access"), Path(self.sandbox.work, "team.token")
            access.write_text("ops admin * token ops-token-0123456789\nteam admin team/* token team-token-0123456789\n", "utf-8")
            token.write_text("team-token-0123456789", "utf-8")
            self.daemon.token = "ops-token-0123456789"
            self.sandbox.reconfigure_daemon({"security.access-file": str(access)})
            output = self.clean("--token-file", str(token)).output
            self.assertEqual(([os.path.exists(each) for each in files], old in output), ([case in ("registered", "forgotten")] * 2, False), self.explain(case))

    def test_a_cluster_that_has_left_the_storage_dir_to_a_namesake_still_leads_to_its_fallback(self):
        for keeps_directory in False, True:
            self.sandbox.reset({}, in_bucket=True)
            old, new, other = self.volumes(3)
            files = self.leftovers()
            self.redeploy(old)
            self.lead("blue", "file:" + (old if keeps_directory else new), "s3://bkt/moved")
            self.lead("team/blue", "file:" + other)
            self.fallback(old, JOB_B)
            self.clean()
            self.assert_exist(*files)
