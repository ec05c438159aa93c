"""A run for a whole tree keeps what any checkpoint in the tree references, also while jobs replace their checkpoints."""
import json
import os
import shutil
import struct

from tests.deletion.clock import DAY
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob, Scenario


class Survey(Scenario):
    def old_job(self, job=JOB_A):
        """Returns a shared file that the job's own checkpoint references."""
        shared = self.state_file(f"{self.cp1}/{job}/shared")
        self.checkpoint(f"{self.cp1}/{job}", 1, [shared])
        self.clock.advance(wall=40 * DAY)
        return shared

    def retain(self, *options):
        return self.holdfast("gc", "run", "--folder", self.uri(self.storage.root), "--older-than", "30d", "--no-ha", *options)

    def test_a_recent_job_in_another_directory_keeps_what_it_claimed(self):
        claimer = self.checkpoint(f"{self.cp2}/deep/{JOB_B}", 2, [self.old_job()])
        self.retain()
        self.assert_intact(claimer)
        self.assert_deleted(f"{self.cp1}/{JOB_A}/chk-1/_metadata")

    def test_usage_has_the_names_and_states_of_flinks_own_ha(self):
        sources = ((self.kubernetes, ("--kubernetes",)), (self.zookeeper, ("--zookeeper", self.sandbox.quorum(False))))
        for store, options in sources:
            self.reset()
            self.old_job()
            self.store_job(store, "orders", JOB_B, self.checkpoint(f"{self.cp2}/{JOB_B}", 2))
            answer = json.loads(self.prepare("usage", self.uri(self.storage.root), *options, "-o", "json").output)
            jobs = {row["job"]: row for row in answer["directories"] if row["job"]}
            self.assertEqual((jobs[JOB_A]["state"], jobs[JOB_B]["name"], jobs[JOB_B]["application"].split("/")[-1]), ("ended", "orders", "orders"))
            self.assertIn(jobs[JOB_B]["state"], ("running", "suspended"))

    def test_usage_reports_a_name_that_the_listing_omits(self):
        for storage in ("in_bucket", "in_hdfs"):
            self.sandbox.reset({}, **{storage: True})
            self.old_job()
            self.storage.write(f"{self.cp1}/{'/'.join(['n' * 220] * 4)}/{'m' * 200}", b"x")
            done = self.attempt("usage", self.uri(self.storage.root))
            self.check(done.code == 8 and "not counted" in done.output, storage)

    def test_a_recent_job_with_the_same_id_keeps_what_it_claimed(self):
        claimer = self.checkpoint(f"{self.cp2}/{FIXED_ID}", 2, [self.old_job(FIXED_ID)])
        self.retain()
        self.assert_intact(claimer)
        self.assert_deleted(f"{self.cp1}/{FIXED_ID}/chk-1/_metadata")

    def test_a_checkpoint_of_a_later_flink_keeps_the_files_of_all_jobs(self):
        shared = self.old_job()
        self.storage.write(f"{self.cp2}/{JOB_B}/chk-2/_metadata", struct.pack(">II", 0x4960672D, 99) + bytes(range(1, 60)))
        self.check(self.retain().code == 8, "the run does not report the unreadable checkpoint")
        self.assert_exist(shared)

    def test_a_checkpoint_keeps_the_savepoint_that_its_job_claimed(self):
        claimed, unused = (self.checkpoint(self.cp1, 1, name=f"savepoint-aaaaaa-00000000000{number}") for number in (1, 2))
        table = self.state_file(claimed)
        self.clock.advance(wall=40 * DAY)
        claimer = self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [table])
        self.retain("--savepoints-older-than", "30d")
        self.assert_intact(claimer)
        self.assert_deleted(f"{unused}/_metadata")

    def test_a_job_that_replaces_its_checkpoint_after_each_listing_keeps_what_it_claimed(self):
        self.reset(in_bucket=True)
        shared = self.old_job()
        checkpoints = [self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [shared])]

        def replace(request):
            if "prefix" in request.query and not any(name in request.query["prefix"] for name in ("cp1", "cp2", ".holdfast")):
                checkpoints.append(self.checkpoint(f"{self.cp2}/{JOB_B}", len(checkpoints) + 2, [shared]))
                shutil.rmtree(checkpoints[-2])

        self.sandbox.bucket.server.after_request = replace
        self.addCleanup(setattr, self.sandbox.bucket.server, "after_request", None)
        self.retain()
        self.check(len(checkpoints) > 2 and os.path.exists(shared), "the claimed file was deleted")
        self.assert_deleted(f"{self.cp1}/{JOB_A}/chk-1/_metadata")


class SameRules(Scenario):
    """The plan for a tree deletes what the sweep of each job does."""

    def assert_both_delete(self, count, directory, *options):
        tree = json.loads(self.prepare("gc", "plan", "--folder", self.storage.root, "--holdfast", "-o", "json").output)
        output = self.prepare("gc", "plan", "--job-folder", directory, "--holdfast", *options, "-o", "json").output
        sweep = json.JSONDecoder().raw_decode(output, output.index("{"))[0]["summary"]
        self.assertEqual((sum(job["delete"]["files"] for job in tree["jobs"]), sweep["delete"]["files"]), (count, count), self.explain("the plans differ"))

    def test_unexplained_ha_files_keep_the_task_owned_files_of_a_running_job(self):
        job = PluginJob(self, "blue", FIXED_ID, self.cp1)
        self.state_file(f"{job.directory}/taskowned")
        job.shared_file()
        self.clock.advance(wall=40 * DAY)
        job.complete(1)
        self.store_job(self.kubernetes, "green", FIXED_ID, self.checkpoint(f"{self.cp2}/{FIXED_ID}", 2))
        self.assert_both_delete(1, job.directory)
