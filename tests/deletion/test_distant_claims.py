"""Jobs that no named source lists, and whose checkpoints the search of the storage does not reach."""
import glob
import itertools
import os
import shutil

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.sandbox import CRON
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob
from tests.deletion.storage import read
from tests.deletion.test_evidence import CONFLICT, JOB_C, MONTH, UNAVAILABLE, Evidence
from tests.lib.failure import require
from tests.lib.fake_s3 import ACCESS_DENIED
from tests.lib.loopback_http import Response


class DistantClaims(Evidence):
    def commands(self, directory):
        """A sweep without a known end, a sweep with a declared end, a run for all jobs, and a retention that expires none."""
        job = f"{directory}/{JOB_A}"
        return (job,), (job, "--ended"), ("--folder", directory, "--no-ha"), ("--folder", directory, "--no-ha", *MONTH)

    def collect(self, *arguments):
        self.clock.advance(wall=2 * DAY)
        result = self.attempt("gc", "run", *arguments, user=CRON)
        require(result.code == 0, self.explain("the run failed"))
        return result

    def later(self, job_directory, number):
        """Writes a checkpoint with a new shared file. Returns both."""
        self.clock.advance(wall=HOUR)
        shared = self.state_file(f"{job_directory}/shared")
        return self.checkpoint(job_directory, number, [shared]), shared


class MissingCheckpoints(DistantClaims):
    def claim(self, numbers, claimed):
        """Returns the claimant's checkpoint, the claimed file, and a file that precedes all checkpoints."""
        garbage = self.state_file(f"{self.deep}/{JOB_A}/shared")
        checkpoint, lent = [self.later(f"{self.deep}/{JOB_A}", number) for number in numbers][claimed]
        shutil.rmtree(checkpoint)
        return self.checkpoint(f"{self.cp2}/{JOB_B}", 9, [lent]), lent, garbage

    def assert_kept_until_released(self, numbers, claimed):
        for command in self.commands(self.deep):
            self.reset()
            green, lent, garbage = self.claim(numbers, claimed)
            self.check("--unclaimed" in self.collect(*command).output, "the output names no remedy")
            self.assert_intact(green)
            self.assert_deleted(garbage)
            self.collect(*command, "--unclaimed")
            self.assert_deleted(lent)

    def test_a_missing_last_checkpoint_shows_a_claim_without_a_known_end(self):
        self.assert_kept_until_released((3, 4), 1)

    def test_a_gap_between_two_checkpoints_shows_a_claim(self):
        self.assert_kept_until_released((3, 4, 5), 1)

    def test_the_last_checkpoint_of_an_earlier_run_with_the_same_id_may_be_claimed(self):
        self.assert_kept_until_released((3, 4, 1), 1)

    def test_the_last_checkpoint_of_an_earlier_run_may_be_claimed_while_its_id_is_active_again(self):
        green, _, garbage = self.claim((3, 4), 1)
        job = PluginJob(self, "blue", JOB_A, self.deep)
        self.wait(2 * DAY)
        job.complete(1, [job.shared_file()])
        for command in (("blue", JOB_A), ("--folder", self.deep, "--holdfast")):
            self.prepare("gc", "run", *command)
        self.assert_intact(green)
        self.assert_deleted(garbage)

    def test_no_failed_listing_hides_a_missing_checkpoint(self):
        self.reset(in_bucket=True)
        self.later(f"{self.cp1}/{JOB_A}", 3)
        claimed, lent = self.later(f"{self.cp1}/{JOB_A}", 4)
        shutil.rmtree(claimed)
        for failing in itertools.count(1):
            seen = []

            def refuse(request, seen=seen, failing=failing):
                if request.query.get("prefix") != f"cp1/{JOB_A}/":
                    return None
                seen.append(request)
                return Response(403, b"<Error><Code>AccessDenied</Code></Error>") if len(seen) == failing else None

            self.sandbox.bucket.server.before_request = refuse
            self.sweep(self.cp1)
            self.assert_exist(lent)
            if len(seen) < failing:
                break

    def test_a_file_between_consecutive_checkpoints_is_garbage(self):
        self.later(f"{self.deep}/{JOB_A}", 3)
        self.clock.advance(wall=HOUR)
        garbage = self.state_file(f"{self.deep}/{JOB_A}/shared")
        self.later(f"{self.deep}/{JOB_A}", 4)
        self.sweep(self.deep)
        self.assert_deleted(garbage)

    def test_a_gap_is_no_claim_while_the_job_completes_checkpoints(self):
        job = f"{self.deep}/{JOB_A}"
        self.later(job, 3)
        subsumed, garbage = self.later(job, 4)
        shutil.rmtree(subsumed)
        self.clock.advance(wall=2 * DAY)
        self.later(job, 5)
        self.attempt("gc", "run", job, user=CRON)
        self.assert_deleted(garbage)


class ExpiringLenders(DistantClaims):
    def lend(self, numbers, claimed, directory=None, inherited=()):
        """The claimed checkpoint is incremental, so the claimant also uses the files of the earlier ones. Returns its checkpoint."""
        files = list(inherited)
        for number in numbers:
            self.clock.advance(wall=HOUR)
            files = [*files, self.state_file(f"{self.deep}/{JOB_A}/shared")]
            self.checkpoint(f"{self.deep}/{JOB_A}", number, files)
            if number == claimed:
                lent, files = files, files[:-1]
        shutil.rmtree(f"{self.deep}/{JOB_A}/chk-{claimed}")
        self.clock.advance(wall=HOUR)
        return self.checkpoint(f"{directory or self.cp2}/{JOB_B}", 9, lent)

    def test_a_job_with_the_trace_of_a_claim_expires_only_when_it_is_released(self):
        for numbers in (3, 4), (2, 3, 4), (3, 4, 5), (3, 4, 1):
            self.reset()
            green, other = self.lend(numbers, 4), self.checkpoint(f"{self.deep}/{JOB_C}", 1)
            for _ in range(2):
                self.assertIn("--unclaimed", self.retain(self.deep, "--no-ha").output)
                self.assertEqual(self.attempt("prune", self.deep, "--no-ha", *MONTH, "--yes", user=CRON).code, 0)
            self.assert_intact(green)
            self.assert_intact(f"{self.deep}/{JOB_A}/chk-3")
            self.assert_deleted(other)
            self.retain(self.deep, "--no-ha", "--unclaimed")
            self.assert_deleted(f"{self.deep}/{JOB_A}")

    def test_such_a_job_keeps_the_files_that_it_has_borrowed(self):
        _, borrowed = self.later(f"{self.deep}/{JOB_C}", 1)
        green = self.lend((3, 4), 4, inherited=[borrowed])
        self.retain(self.deep, "--no-ha")
        self.assert_intact(green)

    def test_the_job_expires_if_the_claimant_is_found(self):
        green = self.lend((3, 4), 4)
        self.retain(self.deep, "--no-ha", "--storage", self.cp2)
        self.assert_intact(green)
        self.assert_deleted(f"{self.deep}/{JOB_A}/chk-3")

    def test_the_job_expires_together_with_its_claimant(self):
        for numbers in (3, 4), (4,):
            self.reset()
            green = self.lend(numbers, 4, self.deep)
            self.retain(self.deep, "--no-ha")
            self.assert_deleted(green, f"{self.deep}/{JOB_A}")

    def test_a_slow_run_does_not_take_its_own_deletions_for_a_claim(self):
        for options in (), ("--delete",):
            self.reset(in_bucket=True)
            _, shared = self.later(f"{self.cp1}/{JOB_A}", 3)
            self.clock.advance(wall=40 * DAY)
            result = self.during_bucket_request(
                lambda request: request.method in ("DELETE", "POST") and not os.path.exists(f"{self.cp1}/{JOB_A}/chk-3/_metadata"),
                lambda: self.clock.advance(monotonic=40), "gc", "run", "--folder", self.uri(self.cp1), "--no-ha", *MONTH, *options)
            self.check(result.code == 0, "the run failed")
            self.assert_deleted(shared)

    def assert_survives_cleanups(self, green):
        for result in self.retain(self.deep, "--no-ha"), self.sweep(self.deep):
            self.assertIn("--unclaimed", result.output)
        self.assert_intact(green)

    def test_the_deletion_of_the_remaining_checkpoint_does_not_explain_a_later_one(self):
        green = self.lend((3, 4), 4)
        self.prepare("checkpoints", "delete", f"{self.deep}/{JOB_A}/chk-3", "--ended")
        self.assert_survives_cleanups(green)

    def test_a_checkpoint_that_a_retention_has_spared_can_be_claimed(self):
        expired, _ = self.later(f"{self.deep}/{JOB_A}", 3)
        spared, lent = self.later(f"{self.deep}/{JOB_A}", 4)
        self.retain(self.deep, "--no-ha", "--also", spared)
        self.assert_deleted(expired)
        shutil.rmtree(spared)
        self.assert_survives_cleanups(self.checkpoint(f"{self.cp2}/{JOB_B}", 9, [lent]))

    def test_the_files_of_an_expired_job_outlast_the_claim_of_its_claimant(self):
        blue = self.lend((3, 4), 4, self.deep)
        self.retain(self.deep, "--no-ha", "--keep", "1")
        self.assert_deleted(f"{self.deep}/{JOB_A}/chk-3")
        green = self.checkpoint(f"{self.cp2}/{JOB_C}", 10, [path for path in self.storage.checkpoint_files(blue) if JOB_A in path])
        shutil.rmtree(blue)
        self.assert_survives_cleanups(green)

    def test_a_gap_without_files_of_its_own_is_no_trace(self):
        for number in 3, 5:
            self.later(f"{self.deep}/{JOB_A}", number)
        self.retain(self.deep, "--no-ha")
        self.assert_deleted(f"{self.deep}/{JOB_A}")

    def test_a_restore_path_that_is_gone_is_a_trace(self):
        green = self.lend((3, 4), 3)
        self.storage.write(f"{self.storage.root}/teams/a/ha/green/submittedJobGraph0123456789ab",
                           flink_format.job_graph("green", claims=self.uri(f"{self.deep}/{JOB_A}/chk-3")))
        self.retain(self.deep, "--no-ha")
        self.assert_intact(green)

    def test_a_retirement_keeps_a_claimed_gap_and_deletes_an_aborted_checkpoint(self):
        for has_gap in True, False:
            self.reset()
            job = PluginJob(self, "blue", JOB_A, self.deep)
            green = self.lend((3, 4), 4) if has_gap else None
            self.wait(HOUR)
            job.complete(5, [job.shared_file()])
            self.wait(HOUR)
            aborted = job.shared_file()
            job.suspend()
            self.clock.advance(wall=1)
            self.holdfast("clusters", "delete", "blue", "--with-files")
            if has_gap:
                self.assert_intact(green)
            else:
                self.assert_deleted(aborted)


class ClaimsAfterAnUndo(DistantClaims):
    """In a bucket, an undo gives the restored objects new times. Checkpoint 4 is claimed after the undo."""

    def claim(self, numbers, is_whole_job=False):
        self.reset(in_bucket=True)
        self.job, self.tree = self.uri(f"{self.cp1}/{JOB_A}"), ("--folder", self.uri(self.cp1), "--no-ha")
        written = {number: self.later(f"{self.cp1}/{JOB_A}", number) for number in numbers}
        (self.first, _), (claimed, self.lent) = written[numbers[0]], written[4]
        self.clock.advance(wall=40 * DAY)
        run = self.undo_id(self.collect(*self.tree, *MONTH)) if is_whole_job else self.delete_first()
        self.assertEqual(self.attempt("undo", run, user=CRON).code, 0)
        self.storage.snapshot()
        shutil.rmtree(claimed)
        self.clock.advance(wall=40 * DAY)

    def delete_first(self):
        return self.undo_id(self.attempt("checkpoints", "delete", self.uri(self.first), "--ended", user=CRON))

    def assert_survives_cleanups(self):
        for command in (self.job,), (self.job, "--ended"), self.tree, (*self.tree, *MONTH):
            self.collect(*command)
            self.assert_exist(self.lent)

    def test_the_new_times_do_not_hide_the_claim(self):
        for numbers, is_whole_job, keeps_plans in itertools.product(((3, 4), (3, 4, 5)), (True, False), (True, False)):
            self.claim(numbers, is_whole_job)
            for plans in () if keeps_plans else glob.glob(f"{self.storage.root}/**/.holdfast/plans", recursive=True):
                shutil.rmtree(plans)
            self.assert_survives_cleanups()
            self.assert_intact(self.first)

    def test_a_second_deletion_of_the_restored_checkpoint_does_not_explain_the_claim(self):
        for numbers in (3, 4), (2, 3, 4):
            self.claim(numbers)
            self.delete_first()
            self.assert_survives_cleanups()

    def test_a_recorded_claim_does_not_explain_the_restored_file_of_a_gap(self):
        self.reset(in_bucket=True)
        blue = PluginJob(self, "blue", JOB_A, self.cp1)
        _, (gap, lent), _, (last, shared) = (self.later(blue.directory, number) for number in (3, 4, 5, 6))
        blue.register(last)
        blue.cancel()
        self.clock.advance(wall=2 * DAY)
        runs = [self.undo_id(self.prepare("checkpoints", "delete", self.uri(gap), "--ended")), *self.prepare("gc", "run", "blue", JOB_A, "--unclaimed").undo_ids]
        self.assert_deleted(lent)
        for run in reversed(runs):
            self.prepare("undo", run)
        self.storage.snapshot()
        PluginJob(self, "red", JOB_C, self.cp1).claim(last, shared)
        shutil.rmtree(gap)
        self.clock.advance(wall=2 * DAY)
        self.prepare("gc", "run", "blue", JOB_A)
        self.assert_exist(lent)

    def test_nothing_is_deleted_if_the_original_times_may_not_be_listed(self):
        self.claim((3, 4))
        self.sandbox.bucket.server.before_request = lambda request: ACCESS_DENIED if "/restored" in request.query.get("prefix", "") else None
        for command in (self.job, "--ended"), self.tree, (*self.tree, *MONTH):
            result = self.attempt("gc", "run", *command, user=CRON)
            self.check(result.code == UNAVAILABLE and "Permit listing" in result.output, "the missing permission is not reported")
            self.assert_exist(self.lent)

    def test_an_active_job_with_the_same_id_needs_the_original_times_too(self):
        self.claim((3, 4))
        PluginJob(self, "blue", JOB_A, self.cp1).complete(1)
        self.clock.advance(wall=2 * DAY)
        self.sandbox.bucket.server.before_request = lambda request: ACCESS_DENIED if "/restored" in request.query.get("prefix", "") else None
        result = self.holdfast("gc", "run", "blue", JOB_A)
        self.assert_exist(self.lent)
        self.check(result.code == UNAVAILABLE and "Permit listing" in result.output, "the missing permission is not reported")


class SecondClaimants(DistantClaims):
    """One claimant is beside the lender, and the other is outside the search."""

    def test_a_claimant_explains_only_the_checkpoint_that_it_has_claimed(self):
        unknown, ended, tree, _ = self.commands(self.deep)
        for numbers, found, distant, command in (((3, 4), 0, 1, ended), ((3, 1), 0, 1, ended), ((2, 3, 4, 5), 3, 1, unknown), ((2, 3, 4, 5), 1, 3, tree)):
            self.reset()
            written = [self.later(f"{self.deep}/{JOB_A}", number) for number in numbers]
            garbage = self.state_file(f"{self.deep}/{JOB_A}/shared", age=(len(numbers) - 1 - found) * HOUR + 10 * MINUTE)
            claimants = [self.checkpoint(directory, 9, [written[index][1]]) for directory, index in ((f"{self.deep}/{JOB_C}", found), (f"{self.cp2}/{JOB_B}", distant))]
            for index in (found, distant):
                shutil.rmtree(written[index][0])
            self.collect(*command)
            for checkpoint in claimants:
                self.assert_intact(checkpoint)
            self.assert_deleted(garbage)

    def test_a_recorded_claim_explains_the_files_of_an_aborted_checkpoint(self):
        for job, command in ((JOB_A, ("blue", JOB_A)), (JOB_B, ("--folder", self.storage.root, "--holdfast", *MONTH))):
            self.reset()
            blue = PluginJob(self, "blue", JOB_A, self.cp1)
            claimed = blue.complete(1, [lent := blue.shared_file()])
            blue.cancel()
            self.clock.advance(wall=HOUR)
            aborted = blue.shared_file()
            green = PluginJob(self, "green", job, self.cp2).claim(claimed, lent)
            self.clock.advance(wall=40 * DAY)
            self.prepare("gc", "run", *command)
            self.assert_intact(green)
            self.assert_deleted(aborted)

    def test_a_recorded_claim_does_not_explain_a_gap(self):
        blue = PluginJob(self, "blue", JOB_A, self.deep)
        _, (gap, lent), _, (last, shared) = (self.later(blue.directory, number) for number in (2, 3, 4, 5))
        blue.register(last)
        blue.cancel()
        PluginJob(self, "red", JOB_C, self.deep).claim(last, shared)
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 9, [lent])
        shutil.rmtree(gap)
        self.clock.advance(wall=2 * DAY)
        self.prepare("gc", "run", "blue", JOB_A)
        self.assert_intact(green)


class HaFilesOfClaimants(DistantClaims):
    """The claimed checkpoint was the lender's oldest, so its directory shows nothing. The claimant's HA files are in the search."""

    def setUp(self):
        super().setUp()
        self.cluster = f"{self.storage.root}/teams/a/ha/green"

    def claim(self):
        garbage = self.state_file(f"{self.deep}/{JOB_A}/shared")
        claimed, lent = self.later(f"{self.deep}/{JOB_A}", 3)
        self.later(f"{self.deep}/{JOB_A}", 4)
        shutil.rmtree(claimed)
        return claimed, self.checkpoint(f"{self.cp2}/{JOB_B}", 5, [lent]), garbage

    def test_an_ha_file_keeps_the_files_that_its_checkpoint_borrows(self):
        for name in ("completedCheckpoint0123456789ab", f"checkpoints_{JOB_B}/checkpoint-5-0123456789ab-1-0123abcd"):
            for command in self.commands(self.deep):
                self.reset()
                _, green, garbage = self.claim()
                files = [self.uri(path) for path in self.storage.checkpoint_files(green)[1:]]
                self.storage.write(f"{self.cluster}/{name}", flink_format.completed_checkpoint(5, self.uri(green), self.clock.now_ms(), True, files=files))
                self.collect(*command)
                self.assert_intact(green)
                self.assert_deleted(garbage)

    def test_a_job_graph_whose_restore_path_is_gone_shows_a_claim(self):
        for root, command in zip((self.storage.root, self.storage.link) * 2, self.commands(self.deep)):
            self.reset()
            claimed, green, _ = self.claim()
            self.storage.write(f"{self.cluster}/submittedJobGraph0123456789ab", flink_format.job_graph("green", claims=self.uri(claimed.replace(self.storage.root, root))))
            self.collect(*command)
            self.assert_intact(green)

    def test_a_short_ha_file_of_other_data_may_belong_to_any_job(self):
        self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        for path in self.storage.snapshot(self.storage.ha_directory):
            self.storage.write(path, b"<Error>SlowDown</Error>")
        self.assertEqual(self.retain(self.cp1, *self.kubernetes.options, "--apply").code, UNAVAILABLE)
        self.assert_intact(stopped)


class NestedClaimants(DistantClaims):
    def test_a_claimant_in_a_state_directory_of_the_lender_is_found(self):
        for part, command in zip(("shared", "taskowned", "dstl", "shared/op_1"), self.commands(self.cp1)):
            self.reset()
            green = self.checkpoint(f"{self.cp1}/{JOB_A}/{part}/next/{JOB_B}", 3, [self.lender(self.cp1)])
            self.collect(*command)
            self.assert_intact(green)

    def test_a_claimant_in_a_state_directory_of_a_third_job_is_found(self):
        parts = ("shared/next", "taskowned", "dstl/next", "shared/op_1/db")
        for storage, index in itertools.product(({}, {"in_bucket": True}, {"in_hdfs": True}), range(len(parts))):
            self.sandbox.reset({}, **storage)
            third = f"{self.cp2}/{JOB_C}"
            self.checkpoint(third, 1, [self.state_file(f"{third}/shared")])
            if index % 2:
                shutil.rmtree(f"{third}/chk-1")
            green = self.checkpoint(f"{third}/{parts[index]}/{JOB_B}", 3, [self.lender(self.cp1)])
            self.collect(*self.commands(self.uri(self.cp1))[index])
            self.assert_intact(green)

    def test_a_storage_root_in_a_directory_that_the_search_skips_is_read(self):
        for part, command in zip(("shared", "taskowned", "dstl", "job-result-store"), self.commands(self.cp1)):
            for top in (self.cp1, self.cp2):
                self.reset()
                self.checkpoint(f"{top}/{JOB_C}", 1)
                green = self.checkpoint(f"{top}/{JOB_C}/{part}/next/{JOB_B}", 3, [self.lender(self.cp1)])
                self.collect(*command, "--storage", f"{top}/{JOB_C}/{part}/next")
                self.assert_intact(green)

    def test_a_registered_directory_in_a_state_directory_is_read(self):
        self.reset(in_bucket=True)
        self.checkpoint(f"{self.cp2}/{JOB_C}", 1)
        nested = f"{self.cp2}/{JOB_C}/shared/next"
        PluginJob(self, "green", JOB_B, nested, submit=False)
        green = self.checkpoint(f"{nested}/{JOB_B}", 3, [self.lender(self.cp1)])
        self.sweep(self.cp1, "--endpoint", f"http://127.0.0.1:{self.sandbox.replicas.ports[0]}")
        self.assert_intact(green)


class Namesakes(DistantClaims):
    def running_namesake(self, directory):
        job = PluginJob(self, "blue", FIXED_ID, directory)
        self.wait(2 * HOUR)
        job.complete(6, [job.shared_file()])

    def test_unlisted_keeps_a_checkpoint_that_unexplained_ha_files_point_to(self):
        for in_bucket, root in ((False, self.storage.root), (False, self.storage.link), (True, self.storage.root)):
            self.reset(in_bucket=in_bucket)
            stopped, _ = self.later(f"{self.cp1}/{FIXED_ID}", 4)
            unlisted, _ = self.later(f"{self.cp1}/{FIXED_ID}", 5)
            self.store_job(self.kubernetes, "green", FIXED_ID, stopped.replace(self.storage.root, root))
            self.running_namesake(self.cp1)
            result = self.holdfast("gc", "run", "blue", FIXED_ID, "--unlisted")
            self.check(result.code == CONFLICT and "cluster green" in result.output, "the cluster is not named")
            self.assert_intact(stopped)
            self.kubernetes.drop("green")
            shutil.rmtree(f"{self.storage.ha_directory}/green")
            self.prepare("gc", "run", "blue", FIXED_ID, "--unlisted")
            self.assert_deleted(stopped, unlisted)

    def test_unlisted_keeps_a_checkpoint_with_other_operators(self):
        for in_bucket in (False, True):
            self.reset(in_bucket=in_bucket)
            other, _ = self.later(f"{self.cp1}/{FIXED_ID}", 4)
            unlisted, _ = self.later(f"{self.cp1}/{FIXED_ID}", 5)
            data = read(f"{other}/_metadata")
            self.storage.write(f"{other}/_metadata", data[:24] + b"another operator" + data[40:])
            self.running_namesake(self.cp1)
            result = self.holdfast("gc", "run", "blue", FIXED_ID, "--unlisted")
            self.check(result.code == CONFLICT and "chk-4 has other operators" in result.output, "the run was not refused")
            self.assert_intact(other)
            self.prepare("checkpoints", "delete", self.uri(other))
            self.prepare("gc", "run", "blue", FIXED_ID, "--unlisted")
            self.assert_deleted(other, unlisted)

    def test_unlisted_applies_only_to_the_directory_that_the_job_writes_to(self):
        other, _ = self.later(f"{self.cp1}/{FIXED_ID}", 4)
        self.running_namesake(self.cp2)
        self.assertEqual(self.holdfast("gc", "run", "blue", FIXED_ID, "--job-folder", os.path.dirname(other), "--unlisted").code, CONFLICT)
        self.assert_intact(other)


class NotesThatLeadNowhere(DistantClaims):
    def test_an_import_into_the_daemon_leaves_no_empty_note(self):
        job = PluginJob(self, "green", JOB_A, self.cp1)
        job.complete(2)
        job.suspend()
        self.storage.write(f"{self.cp1}/.holdfast/audit", b"")
        self.prepare("import", "--from", "holdfast", "--to", self.kubernetes.location, "--cluster-id", "green", "--storage-dir", self.storage.ha_directory, "--move")
        self.prepare("import", "--from", self.kubernetes.location, "--to", "holdfast", "--cluster-id", "green", "--move")
        self.check(all(self.storage.snapshot(f"{self.cp1}/.holdfast/borrowers").values()), "a note is empty")

    def test_a_job_does_not_hold_its_own_merged_files_under_another_name_of_hdfs(self):
        self.sandbox.reset({}, in_hdfs=True)
        job = f"{self.cp1}/{JOB_A}"
        merged = f"{job}/shared/job_{JOB_A}_op_1"
        used, garbage = self.state_file(merged), self.state_file(merged)
        self.storage.write(f"{job}/chk-1/_metadata", flink_format.metadata(1, self.uri(self.state_file(f"{job}/chk-1")), [self.uri(used)], self.uri(merged)))
        self.storage.write(f"{self.cp1}/.holdfast/borrowers/{JOB_A}.{'1' * 32}", f"hdfs://namenode:8020/cp1/{JOB_A}".encode())
        self.sweep(self.cp1)
        self.assert_intact(f"{job}/chk-1")
        self.assert_deleted(garbage)
