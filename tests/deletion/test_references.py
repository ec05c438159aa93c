"""How `gc run` and `checkpoints delete` match the references of other jobs, and what they do when one cannot be read."""
import json
import os
import shutil

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob, Scenario

CONFLICT, UNAVAILABLE = 5, 8


class Claimed(Scenario):
    """Blue was cancelled. Green has claimed its checkpoint, which Flink has deleted since."""

    def setUp(self):
        super().setUp()
        self.cancel_blue()

    def cancel_blue(self):
        self.retained, self.shared = self.cancelled_job()
        self.blue = f"{self.cp1}/{JOB_A}"
        self.garbage = self.state_file(f"{self.blue}/shared")

    def green_references(self, path, subdirectory=True):
        green = PluginJob(self, "green", JOB_B, self.cp2, subdirectory)
        green.register(self.retained)
        return green, green.complete(2, [path], deletes=self.retained)

    def sweep(self, *options):
        self.wait(2 * DAY)
        return self.holdfast("gc", "run", "--job-folder", self.uri(self.blue), "--ended", *options)

    def assert_only_garbage_is_swept(self):
        self.check(self.sweep().code == 0, "the sweep failed")
        self.assert_exist(self.shared)
        self.assert_deleted(self.garbage)


class Spellings(Claimed):
    def test_without_a_job_directory(self):
        self.green_references(self.shared, subdirectory=False)
        self.assert_only_garbage_is_swept()

    def test_in_a_bucket(self):
        self.reset(in_bucket=True)
        self.cancel_blue()
        self.green_references(self.shared)
        self.assert_only_garbage_is_swept()

    def test_through_a_link_of_another_name(self):
        link = f"{self.storage.root}/state"
        os.symlink(f"{self.blue}/shared", link)
        self.green_references(f"{link}/{os.path.basename(self.shared)}")
        self.assert_only_garbage_is_swept()

    def link_to(self, target, directory):
        link = self.state_file(directory)
        os.remove(link)
        os.symlink(target, link)
        return link

    def test_through_a_link_to_the_file(self):
        self.green_references(self.link_to(self.shared, f"{self.cp2}/{JOB_B}/shared"))
        self.assert_only_garbage_is_swept()

    def test_through_a_link_to_the_file_on_a_mount_that_is_missing_here(self):
        self.green_references(self.link_to(self.shared.replace(self.cp1, f"{self.storage.root}/mnt/nas"), f"{self.cp2}/{JOB_B}/shared"))
        self.assert_only_garbage_is_swept()

    def test_through_a_link_in_the_jobs_own_directory(self):
        shutil.rmtree(self.retained)
        self.checkpoint(self.blue, 2, [self.link_to(os.path.basename(self.shared), f"{self.blue}/shared")])
        self.assert_only_garbage_is_swept()

    def test_through_a_link_of_a_neighbour_that_no_source_knows(self):
        shutil.rmtree(self.retained)
        self.checkpoint(f"{self.cp1}/{JOB_B}", 2, [self.link_to(self.shared, f"{self.cp1}/{JOB_B}/shared")])
        self.assert_only_garbage_is_swept()

    def test_the_warning_does_not_suggest_a_daemon_that_was_named(self):
        warning = next(line for line in self.sweep().output.splitlines() if "--kubernetes or --zookeeper" in line)
        self.check("--endpoint" not in warning, "the warning is wrong")

    def test_through_a_mount_that_is_missing_here(self):
        self.green_references(self.shared.replace(self.cp1, f"{self.storage.root}/mnt/nas"))
        self.assert_only_garbage_is_swept()

    def test_a_copy_is_another_file(self):
        copy = f"{self.storage.root}/copy/{JOB_A}"
        shutil.copytree(f"{self.blue}/shared", f"{copy}/shared")
        self.green_references(self.shared.replace(self.blue, copy))
        self.sweep()
        self.assert_deleted(self.shared)

    def test_a_directory_of_merged_files(self):
        merged = f"{self.blue}/shared/job_{JOB_A}_op_1"
        segment = self.state_file(merged)
        _, newest = self.green_references(self.shared)
        self.storage.write(f"{newest}/_metadata", flink_format.metadata(2, self.uri(self.state_file(newest)), [self.uri(self.shared)], self.uri(merged)))
        self.assert_only_garbage_is_swept()
        self.assert_exist(segment)

    def test_a_linked_neighbour_that_no_source_knows(self):
        self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [self.shared])
        os.symlink(f"{self.cp2}/{JOB_B}", f"{self.cp1}/{JOB_B}")
        os.symlink(f"{self.cp2}/missing", f"{self.cp1}/{FIXED_ID}")
        shutil.rmtree(self.retained)
        self.assert_only_garbage_is_swept()

    def test_a_claimer_that_was_cancelled(self):
        """Its retained checkpoint keeps the file, until that checkpoint is deleted."""
        green, retained = self.green_references(self.shared)
        green.cancel()
        self.assert_only_garbage_is_swept()
        self.prepare("checkpoints", "delete", retained, "--delete")
        self.sweep()
        self.assert_deleted(self.shared)

    def test_a_cancelled_claimer_without_a_job_directory(self):
        green, _ = self.green_references(self.shared, subdirectory=False)
        green.cancel()
        self.assert_only_garbage_is_swept()

    def test_a_cancelled_claimer_with_the_same_id(self):
        green = PluginJob(self, "green", JOB_A, self.cp2)
        green.claim(self.retained, self.shared)
        green.cancel()
        self.assert_only_garbage_is_swept()

    def test_verify_names_a_missing_claimed_file_where_it_is_expected(self):
        newest = PluginJob(self, "green", JOB_A, self.cp2).claim(self.retained, self.shared)
        os.remove(self.shared)
        self.check(self.shared in self.attempt("checkpoints", "verify", newest).output, "the file is named in another directory")

    def test_all_jobs_of_a_directory(self):
        self.green_references(self.shared)
        self.wait(2 * DAY)
        result = self.prepare("gc", "plan", "--folder", self.cp1, "--ended", "-o", "json")
        job, = json.loads(result.output)["jobs"]
        self.assertEqual((job["keep"]["files"], job["delete"]["files"]), (1, 1))


class LoansBetweenDirectories(Claimed):
    def claim_and_cancel(self, cluster, job_id, directory, checkpoint, shared, subdirectory=True):
        job = PluginJob(self, cluster, job_id, directory, subdirectory)
        retained = job.claim(checkpoint, shared)
        job.cancel()
        return retained

    def loans(self):
        return [(root["lender"], root["uri"]) for root in self.daemon.get("/v1/roots")["roots"] if root["kind"] == "borrower"]

    def test_a_chain_of_cancelled_claimers(self):
        for job_id, subdirectory in ((JOB_A, True), (JOB_B, True), (JOB_A, False)):
            self.reset()
            self.cancel_blue()
            green = self.claim_and_cancel("green", JOB_A, self.cp2, self.retained, self.shared, subdirectory)
            self.claim_and_cancel("third", job_id, f"{self.storage.root}/cp3", green, self.shared, subdirectory)
            self.assert_only_garbage_is_swept()

    def test_a_cancelled_claimer_in_the_parent_directory(self):
        self.claim_and_cancel("green", JOB_A, self.cp1, self.retained, self.shared, subdirectory=False)
        self.assert_only_garbage_is_swept()

    def test_a_chain_through_a_job_on_another_ha_service(self):
        for subdirectory in (True, False):
            self.reset()
            self.cancel_blue()
            foreign = self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [self.shared])
            shutil.rmtree(self.retained)
            self.claim_and_cancel("third", "c" * 32, f"{self.storage.root}/cp3", foreign, self.shared, subdirectory)
            self.assert_only_garbage_is_swept()

    def test_a_directory_does_not_borrow_from_itself(self):
        merged = f"{self.blue}/shared/job_{JOB_A}_op_1"
        unused = self.state_file(merged)
        self.claim_and_cancel("green", JOB_A, self.cp1.replace(self.storage.root, self.storage.link), self.retained, self.shared)
        private = self.state_file(f"{self.blue}/chk-9")
        self.storage.write(f"{self.blue}/chk-9/_metadata", flink_format.metadata(9, self.uri(private), [], self.uri(merged)))
        self.assert_only_garbage_is_swept()
        self.assert_deleted(unused)

    def test_a_claimer_above_the_lender_under_another_name(self):
        link = f"{self.storage.root}/alias"
        os.symlink(self.storage.root, link)
        self.claim_and_cancel("green", JOB_B, link, self.retained, self.shared.replace(self.storage.root, link), subdirectory=False)
        self.assert_only_garbage_is_swept()

    def test_a_claimer_in_the_parent_directory_that_no_source_knows(self):
        self.checkpoint(self.cp1, 2, [self.shared])
        shutil.rmtree(self.retained)
        self.assert_only_garbage_is_swept()

    def test_an_unreadable_claimer_affects_only_its_lender(self):
        team = PluginJob(self, "team", JOB_A, f"{self.storage.root}/cp3")
        shared = team.shared_file()
        claimed = team.complete(1, [shared])
        team.cancel()
        retained = self.claim_and_cancel("green", JOB_A, self.cp2, claimed, shared)
        self.storage.write(f"{retained}/_metadata", b"")
        self.assert_only_garbage_is_swept()
        result = self.holdfast("gc", "run", "--job-folder", self.uri(team.directory), "--ended")
        self.check(result.code == UNAVAILABLE, "the unreadable claimer was not reported")
        self.assert_exist(shared)

    def test_an_unmounted_namesake_does_not_stop_the_sweep_of_a_running_job(self):
        mount = f"{self.storage.root}/mnt"
        team = PluginJob(self, "team", JOB_A, f"{mount}/cp1")
        shared = team.shared_file()
        claimed = team.complete(1, [shared])
        team.cancel()
        self.claim_and_cancel("green", JOB_A, f"{mount}/cp2", claimed, shared)
        shutil.rmtree(mount)
        result = self.sweep()
        self.check(result.code == UNAVAILABLE, "the directory may be another mount of the lender")
        self.assert_exist(self.garbage)
        PluginJob(self, "again", JOB_A, self.cp1).complete_later(5)
        self.prepare("gc", "run", "again", JOB_A)
        self.assert_deleted(self.garbage)

    def test_a_loan_ends_with_the_directory_of_the_claimer(self):
        self.claim_and_cancel("green", JOB_A, self.cp2, self.retained, self.shared)
        PluginJob(self, "again", JOB_A, self.cp1).complete(5)
        green = f"{self.cp2}/{JOB_A}"
        self.run_daemon_for(7 * HOUR)
        self.assertEqual(self.loans(), [(self.uri(self.blue), self.uri(green))])
        shutil.rmtree(green)
        self.checkpoint(f"{self.cp2}/{JOB_B}", 1)  # shows that the storage is mounted
        self.run_daemon_for(7 * HOUR)
        self.assertEqual(self.loans(), [])


class RootsThatCannotBeRead(Claimed):
    def assert_shared_state_is_kept(self):
        result = self.sweep()
        self.assert_exist(self.shared, self.garbage)
        self.check(result.code == UNAVAILABLE and "default/green" in result.output, "the result does not name the job that was not read")

    def test_a_replaced_checkpoint_leads_to_its_successor(self):
        green, listed = self.green_references(self.shared)
        self.checkpoint(green.directory, 3, [self.shared])
        shutil.rmtree(listed)
        self.assert_only_garbage_is_swept()

    def test_a_replaced_claimed_checkpoint_leads_to_the_writer(self):
        other = self.checkpoint(f"{self.storage.root}/cp3/{FIXED_ID}", 2, [self.shared])
        green = PluginJob(self, "green", JOB_B, self.cp2)
        green.register(other)
        self.checkpoint(green.directory, 3, [self.shared])
        for checkpoint in (other, self.retained):
            shutil.rmtree(checkpoint)
        self.assert_only_garbage_is_swept()

    def test_a_missing_checkpoint_without_a_successor(self):
        _, listed = self.green_references(self.shared)
        shutil.rmtree(listed)
        self.assert_shared_state_is_kept()

    def test_a_storage_that_is_not_mounted(self):
        self.green_references(self.shared)
        shutil.rmtree(self.cp2)
        self.assert_shared_state_is_kept()

    def test_a_namesake_does_not_stand_in_for_a_storage_that_is_not_mounted(self):
        self.green_references(self.shared)
        shutil.rmtree(self.cp2)
        self.checkpoint(f"{self.cp1}/{JOB_B}", 2)
        self.assert_shared_state_is_kept()

    def test_an_imported_job_on_a_storage_that_is_not_mounted(self):
        """The daemon has not seen the restore. It only sees that the first checkpoint is not number 1."""
        PluginJob(self, "green", JOB_B, self.cp2).complete(2, [self.shared])
        for directory in (self.retained, self.cp2):
            shutil.rmtree(directory)
        self.assert_shared_state_is_kept()

    def test_a_damaged_checkpoint(self):
        _, listed = self.green_references(self.shared)
        self.storage.write(f"{listed}/_metadata", b"")
        self.assert_shared_state_is_kept()

    def test_exclusive_files_are_deleted_all_the_same(self):
        self.green_references(self.shared)
        shutil.rmtree(self.cp2)
        older = self.checkpoint(self.blue, 7)
        self.checkpoint(self.blue, 8)
        self.prepare("checkpoints", "delete", older)
        self.assert_deleted(older)


class RunningJobs(Scenario):
    def setUp(self):
        super().setUp()
        self.job = PluginJob(self, "orders", JOB_A, self.cp1)

    def assert_refused(self, *arguments):
        self.check(self.attempt(*arguments).code == CONFLICT, "the command was not refused")

    def test_ended_does_not_override_a_running_job(self):
        upload = self.job.shared_file()
        self.wait(2 * HOUR)
        self.assert_refused("gc", "run", "--job-folder", self.job.directory, "--ended")
        self.assert_exist(upload)

    def test_a_retained_checkpoint_is_not_deleted_by_any_name(self):
        only = self.job.complete(1)
        self.checkpoint(self.job.directory, 2)
        os.symlink(self.cp1, f"{self.storage.root}/link")
        for name in (only.replace(self.cp1, f"{self.storage.root}/link"), f"file://{only}/_metadata", f"{only}/"):
            self.assert_refused("checkpoints", "delete", name)
        self.assert_intact(only)

    def test_a_checkpoint_that_another_job_was_restored_from_is_not_deleted(self):
        origin = self.checkpoint(f"{self.cp2}/{JOB_B}", 4)
        self.job.register(origin, claimed=False)
        self.assert_refused("checkpoints", "delete", origin, "--ended")
        self.assert_intact(origin)

    def test_a_checkpoint_that_is_about_to_be_committed_is_not_deleted(self):
        self.job.complete(1)
        uncommitted = self.checkpoint(self.job.directory, 2)
        self.assert_refused("checkpoints", "delete", uncommitted)
        self.assert_refused("checkpoints", "delete", uncommitted, "--ended")
        self.assert_intact(uncommitted)

    def test_the_newest_checkpoint_of_an_ended_job_is_deleted(self):
        retained = self.job.complete(1)
        self.job.cancel()
        self.prepare("checkpoints", "delete", retained)
        unknown = self.checkpoint(f"{self.cp2}/{JOB_B}", 4)
        self.prepare("checkpoints", "delete", unknown, "--ended")
        self.assert_deleted(retained, unknown)

    def test_a_discard_keeps_what_was_written_later(self):
        """The directory is written again after Flink has deleted the discarded checkpoint."""
        for is_complete in (True, False):
            with self.subTest(is_complete=is_complete):
                self.reset()
                job = PluginJob(self, "orders", JOB_A, self.cp1)
                job.complete(2, deletes=job.complete(1), reports=False)
                self.clock.advance(wall=60)
                later = f"{self.checkpoint(job.directory, 1)}/_metadata" if is_complete else self.state_file(f"{job.directory}/chk-1")
                self.prepare("gc", "run", "orders", JOB_A)
                self.assert_exist(later)
