"""A plan explains a missing checkpoint only if its run has removed that checkpoint."""
import glob
import json
import os
import re
import shutil

from tests.deletion.clock import DAY, HOUR
from tests.deletion.programs import Fault
from tests.deletion.sandbox import CRON
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_evidence import JOB_C, MONTH, Evidence
from tests.lib.failure import require
from tests.lib.fake_s3 import error


class UnfinishedRuns(Evidence):
    def ended(self, job=JOB_A, number=1):
        """Returns an expired checkpoint and its own shared file."""
        shared = self.state_file(f"{self.deep}/{job}/shared")
        self.clock.advance(wall=HOUR)
        checkpoint = self.checkpoint(f"{self.deep}/{job}", number, [shared])
        self.clock.advance(wall=40 * DAY)
        return checkpoint, shared

    def retention(self, *options):
        return "gc", "run", "--folder", self.deep, *MONTH, "--no-ha", *options

    def kill(self, command, at=1, on="rename"):
        require(self.holdfast(*command, fault=Fault("kill", at, on)).fault_hit, self.explain("the command was not killed"))

    def claim(self, checkpoint, shared):
        """Returns the checkpoint of a job that no search finds."""
        self.assert_intact(checkpoint)
        shutil.rmtree(checkpoint)
        return self.checkpoint(f"{self.cp2}/{JOB_B}", 9, [shared])

    def assert_survives_cleanups(self, checkpoint):
        self.clock.advance(wall=40 * DAY)
        self.prepare("gc", "run", f"{self.deep}/{JOB_A}", "--ended")
        self.prepare(*self.retention())
        self.assert_intact(checkpoint)

    def test_a_claim_after_a_killed_run_keeps_its_files(self):
        for command in (self.retention(), ("checkpoints", "delete", f"{self.deep}/{JOB_A}/chk-1", "--ended")):
            self.reset()
            lender = self.ended()
            self.kill(command)
            self.assert_survives_cleanups(self.claim(*lender))

    def test_a_claim_after_the_purge_of_a_killed_run_keeps_its_files(self):
        lender = self.ended()
        self.kill(self.retention())
        self.clock.advance(wall=30 * DAY)
        self.prepare("gc", "purge", "--folder", self.deep, "--older-than", "1d")
        self.assert_survives_cleanups(self.claim(*lender))

    def test_a_claim_of_the_checkpoint_that_a_killed_run_did_not_reach_keeps_its_files(self):
        both = [self.ended(number=number) for number in (1, 2)]
        self.kill(self.retention(), 2)
        (left,) = (each for each in both if os.path.exists(f"{each[0]}/_metadata"))
        self.assert_survives_cleanups(self.claim(*left))

    def test_a_claim_does_not_keep_the_other_jobs_of_a_killed_run(self):
        both = [self.ended(job) for job in (JOB_A, JOB_C)]
        self.kill(self.retention(), 2)
        removed, left = sorted(both, key=lambda each: os.path.exists(f"{each[0]}/_metadata"))
        self.assert_survives_cleanups(self.claim(*left))
        self.assert_deleted(removed[1])

    def test_a_claim_of_a_checkpoint_that_the_last_check_kept_keeps_its_files(self):
        both = [self.ended(job) for job in (JOB_A, JOB_C)]

        def start_trials():
            for number, (checkpoint, _) in enumerate(both):
                self.store_job(self.kubernetes, f"trial{number}", JOB_B, checkpoint)
            self.clock.advance(monotonic=31)

        command = ("gc", "run", "--folder", self.deep, *MONTH, "--kubernetes", "-A", "--apply")
        self.run_paused(command, Fault("stop", 1, "rename"), start_trials)
        (left,) = (each for each in both if os.path.exists(f"{each[0]}/_metadata"))
        for number in range(2):
            self.kubernetes.drop(f"trial{number}")
        shutil.rmtree(self.storage.ha_directory)
        green = self.claim(*left)
        self.clock.advance(wall=40 * DAY)
        self.prepare(*command)
        self.assert_intact(green)

    def test_a_run_that_removed_its_checkpoints_is_finished_without_its_trash(self):
        _, shared = self.ended()
        self.kill(self.retention(), 2)
        self.clock.advance(wall=30 * DAY)
        self.prepare("gc", "purge", "--folder", self.deep, "--older-than", "1d")
        self.assert_exist(shared)
        self.prepare(*self.retention())
        self.assert_deleted(shared)

    def test_a_claim_after_a_killed_undo_keeps_its_files(self):
        both = [self.ended(job) for job in (JOB_A, JOB_C)]
        self.kill(("undo", self.undo_id(self.prepare(*self.retention()))), 6)
        (restored,) = (each for each in both if os.path.exists(f"{each[0]}/_metadata"))
        self.assert_survives_cleanups(self.claim(*restored))

    def test_a_claim_after_a_recovery_keeps_its_files(self):
        lender = self.ended()
        self.prepare(*self.retention())
        self.prepare("recover", JOB_A, "--storage", self.deep, "--yes")
        self.assert_survives_cleanups(self.claim(*lender))

    def test_a_slow_run_without_a_trash_knows_which_checkpoints_it_has_removed(self):
        for at in range(1, 5):
            self.reset()
            jobs = [self.ended(job) for job in (JOB_A, JOB_C, "d" * 32)]
            result = self.run_paused(self.retention("--delete"), Fault("stop", at, "unlink"), lambda: self.clock.advance(monotonic=31))
            self.check(result.code == 0, "the run failed")
            self.assert_deleted(*(shared for _, shared in jobs))

    def test_a_skipped_checkpoint_does_not_keep_the_files_of_other_jobs(self):
        both = [self.ended(job) for job in (JOB_A, JOB_C)]
        lent = self.checkpoint(f"{self.deep}/{JOB_B}", 2, [shared for _, shared in both])
        self.run_paused(self.retention(), Fault("stop", 1, "rename"), lambda: shutil.rmtree(both[0][0]))
        self.prepare("gc", "purge", "--folder", self.deep, "--older-than", "0s")
        self.clock.advance(wall=40 * DAY)
        shutil.rmtree(os.path.dirname(lent))
        self.prepare(*self.retention())
        self.assert_exist(both[0][1])
        self.assert_deleted(both[1][1])

    def test_a_claim_during_a_run_keeps_its_files(self):
        lender, (_, unused) = self.ended(), self.ended(JOB_C)
        self.run_paused(self.retention(), Fault("stop", 1, "rename"), lambda: self.claim(*lender))
        self.assert_deleted(unused)
        self.assert_survives_cleanups(f"{self.cp2}/{JOB_B}/chk-9")

    def test_a_recovery_does_not_renew_the_trash_of_other_jobs(self):
        self.ended()
        _, shared = self.ended(JOB_C)
        self.prepare(*self.retention())
        self.storage.snapshot()  # gives the plan its simulated time
        self.clock.advance(wall=30 * DAY)
        self.prepare("recover", JOB_A, "--storage", self.deep, "--yes")
        self.prepare("gc", "purge", "--folder", self.deep)
        self.assertEqual([path for path in self.storage.snapshot() if path.endswith(os.path.basename(shared))], [])

    def test_a_killed_run_does_not_release_the_files_of_a_checkpoint_that_was_restored_since(self):
        for uses_undo in True, False:
            self.reset()
            *_, lender = (self.ended(number=number) for number in (1, 2, 3))
            run = self.undo_id(self.prepare("checkpoints", "delete", lender[0], "--ended"))
            self.kill(self.retention(), 2)
            self.prepare(*(("undo", run) if uses_undo else ("recover", JOB_A, "--storage", self.deep, "--yes")))
            self.assert_survives_cleanups(self.claim(*lender))

    def test_a_claim_during_a_retirement_keeps_its_files(self):
        job = PluginJob(self, "blue", JOB_A, self.deep)
        claimed = job.complete(1, [shared := job.shared_file()])
        job.suspend()
        self.clock.advance(wall=1)
        result = self.run_paused(("clusters", "delete", "blue", "--with-files"), Fault("stop", 1, "rename"), lambda: self.claim(claimed, shared))
        self.assert_exist(shared)
        self.assert_survives_cleanups(f"{self.cp2}/{JOB_B}/chk-9")
        self.check(result.code == 5, "the kept files were not reported")

    def remove_new_marks(self):
        """Leaves the plans as version 0.7.0 writes them."""
        for mark in glob.glob(f"{self.deep}/.holdfast/plans/*/metadata-*"):
            os.unlink(mark)

    def purge(self):
        self.clock.advance(wall=30 * DAY)
        self.prepare("gc", "purge", "--folder", self.deep, "--older-than", "0s")

    def test_a_checkpoint_that_an_older_run_skipped_may_have_been_claimed(self):
        for is_purged in False, True:
            self.reset()
            lender, _ = self.ended(), self.ended(JOB_C)
            self.run_paused(self.retention(), Fault("stop", 1, "rename"), lambda claimed=lender: self.claim(*claimed))
            self.remove_new_marks()
            if is_purged:
                self.purge()
            self.assert_survives_cleanups(f"{self.cp2}/{JOB_B}/chk-9")

    def test_a_checkpoint_that_an_older_run_removed_releases_its_files(self):
        for is_purged in False, True:
            self.reset()
            checkpoint, shared = self.ended()
            self.prepare("checkpoints", "delete", checkpoint, "--ended")
            self.remove_new_marks()
            if is_purged:
                self.purge()
            self.assert_exist(shared)
            self.clock.advance(wall=40 * DAY)
            self.prepare(*self.retention())
            self.assert_deleted(shared)

    def test_a_claim_after_an_undo_of_an_older_version_in_a_bucket_keeps_its_files(self):
        for claimed, undos in (1, 1), (2, 1), (2, 2), (None, 1):
            self.sandbox.reset({}, in_bucket=True)
            lenders = [self.ended(number=number) for number in (1, 2, 3)]
            for _ in range(undos):
                run = self.undo_id(self.retain(self.deep, "--no-ha"))
                self.prepare("undo", run, "--folder", self.uri(self.deep))
                shutil.rmtree(f"{self.deep}/.holdfast/restored")
            if claimed is not None:
                shutil.rmtree(lenders[claimed][0])
            self.sweep(self.deep)
            self.retain(self.deep, "--no-ha")
            if claimed is None:
                self.assert_deleted(*(shared for _, shared in lenders))
            else:
                self.assert_exist(lenders[claimed][1])

    def test_a_purge_keeps_the_files_of_a_checkpoint_that_an_older_run_did_not_find(self):
        checkpoint, shared = self.ended()
        run = self.undo_id(self.prepare(*self.retention()))
        self.remove_new_marks()
        shutil.rmtree(checkpoint.replace(self.deep, f"{self.deep}/.holdfast/trash/{run}"))
        self.storage.write(f"{self.deep}/.holdfast/plans/{run}/done", json.dumps({"files": 1}).encode())
        result = self.attempt("gc", "purge", "--folder", self.deep, "--older-than", "0s")
        self.check(result.code == 8 and f"holdfast undo {run}" in result.output, "the run was not kept")
        self.attempt("undo", run, "--folder", self.deep)
        self.purge()
        self.prepare(*self.retention())
        self.assert_exist(shared)


class OlderUndos(Evidence):
    """Version 0.7.0 left no notes of the checkpoints that it restored in a bucket."""

    def deleted(self, directory=None):
        """Deletes chk-9 with a retention of the directory, or by its name. Returns the run's ID."""
        self.sandbox.reset({}, in_bucket=True)
        checkpoint = self.checkpoint(f"{self.deep}/{JOB_A}", 9)
        self.clock.advance(wall=2 * DAY)
        return self.undo_id(self.retain(directory, "--no-ha") if directory else self.attempt("checkpoints", "delete", self.uri(checkpoint), "--ended", user=CRON))

    def later(self, number):
        self.clock.advance(wall=DAY)
        checkpoint = self.checkpoint(f"{self.deep}/{JOB_A}", number)
        self.clock.advance(wall=DAY)
        return checkpoint

    def assert_is_newest(self, checkpoint):
        result = self.attempt("recover", JOB_A, "--storage", self.uri(self.deep), user=CRON)
        self.check(re.findall(r"s3://\S*/chk-\d+", result.output)[:1] == [self.uri(checkpoint)], "another checkpoint is the newest")

    def test_a_restored_checkpoint_of_an_earlier_run_is_not_the_newest(self):
        for directory in None, self.deep, f"{self.storage.root}/teams":
            run = self.deleted(directory)
            newest = self.later(2)
            self.prepare("undo", run, "--folder", self.uri(directory or self.deep))
            shutil.rmtree(f"{self.deep}/.holdfast/restored")
            self.assert_is_newest(newest)

    def test_the_plan_may_be_only_in_the_state_directory(self):
        """Version 0.2.0 wrote no plans to a bucket."""
        for directory in None, f"{self.storage.root}/teams":
            run = self.deleted(directory)
            newest = self.later(2)
            self.attempt("undo", run, "--folder", self.uri(directory or self.deep), user=CRON)
            shutil.rmtree(f"{self.deep}/.holdfast/restored")
            shutil.rmtree(f"{directory or self.deep}/.holdfast/plans")
            mark, = glob.glob(f"{self.sandbox.state_directory(CRON)}/**/.holdfast/plans/{run}/undone", recursive=True)
            os.unlink(f"{os.path.dirname(mark)}/restoring")
            os.utime(mark, (self.clock.now_ms() / 1000 + 1,) * 2)
            self.assert_is_newest(newest)
            mirrored = self.attempt("checkpoints", "mirror", self.uri(self.deep), self.uri(f"{self.storage.root}/mirror"), user=CRON)
            self.assertRegex(mirrored.output, r"Copied checkpoint 2\b")

    def test_the_time_of_a_copied_state_directory_does_not_date_a_namesake(self):
        run = self.deleted()
        self.later(20)
        self.attempt("undo", run, "--folder", self.uri(self.deep), user=CRON)
        shutil.rmtree(f"{self.deep}/{JOB_A}/chk-9")
        newest = self.later(9)
        plan, = glob.glob(f"{self.sandbox.state_directory(CRON)}/**/.holdfast/plans/{run}", recursive=True)
        os.unlink(f"{plan}/restoring")
        os.utime(f"{plan}/undone")
        self.assert_is_newest(newest)
        self.sandbox.bucket.server.before_request = lambda request: error(400, "InvalidRequest", "Refused.") if request.query.get("prefix", request.path).endswith("/undone") else None
        self.assertEqual(self.attempt("recover", JOB_A, "--storage", self.uri(self.deep), user=CRON).code, 8, self.explain(""))

    def test_a_namesake_that_was_in_the_way_keeps_its_time(self):
        run = self.deleted()
        self.later(20)
        newest = self.later(9)
        self.storage.write(f"{self.deep}/.holdfast/plans/{run}/undone", b"")
        self.assert_is_newest(newest)
