"""A job whose storage cannot be read here keeps the shared files that it may reference, and stops nothing else."""
import json
import os
import shutil
import time

from tests.deletion.clock import DAY, HOUR
from tests.deletion.daemon import cluster_path
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib import messages
from tests.lib.failure import require

UNAVAILABLE = 8


class Unreadable(Scenario):
    def unreadable_job(self):
        """The job may have been restored from any job, because its first checkpoint has an ID that it did not reserve."""
        PluginJob(self, "other", JOB_B, self.cp2).complete(3)
        shutil.rmtree(self.cp2)

    def unreadable_ha_directory(self, checkpoint):
        self.store_job(self.kubernetes, "other", JOB_B, checkpoint)
        shutil.rmtree(self.storage.ha_directory)


class Daemon(Unreadable):
    def test_a_discard_is_finished_beside_an_unreadable_job(self):
        self.unreadable_job()
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        shared = job.shared_file()
        discarded = job.complete(1, [shared])
        retained = job.complete_later(2)
        self.wait(DAY)
        self.assert_deleted(discarded)
        self.assert_exist(shared)
        self.assert_intact(retained)
        self.check(self.daemon.get("/v1/gc")["discards"] == 0, "the discard is still recorded")

    def test_a_sweep_deletes_what_an_unreadable_job_cannot_reference(self):
        self.reset(policy="clean")
        self.unreadable_job()
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        shared, aborted = job.shared_file(), self.state_file(f"{job.directory}/chk-1")
        job.complete_later(2)
        self.clock.advance(wall=HOUR)
        self.daemon.run_timers(rounds=2)
        require(self.daemon.call("POST", f"{cluster_path('orders')}/jobs/{JOB_A}/gc/run", {})[0] < 300, "the sweep was not accepted")
        self.daemon.run_timers(rounds=2)
        self.assert_deleted(aborted)
        self.assert_exist(shared)
        outcome = str(self.daemon.get(f"{cluster_path('orders')}/jobs/{JOB_A}/gc"))
        self.check("'uncertain': 1" in outcome and "default/other" in outcome, f"the kept file or its cause is not reported: {outcome}")


class AbsentHaDirectory(Unreadable):
    def delete(self, checkpoint):
        return self.holdfast("checkpoints", "delete", checkpoint, *self.kubernetes.options, "--apply")

    def test_a_checkpoint_is_deleted_with_a_warning(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.unreadable_ha_directory(f"{self.cp2}/{JOB_B}/chk-3")
        result = self.delete(checkpoint)
        self.assert_deleted(checkpoint)
        self.check(result.code == 0 and "not checked: cluster" in result.output, "there is no warning")

    def test_a_checkpoint_with_the_same_number_or_job_is_kept(self):
        related = self.checkpoint(f"{self.cp1}/{JOB_A}", 3), self.checkpoint(f"{self.cp1}/{JOB_B}", 1)
        self.unreadable_ha_directory(related[0])
        for checkpoint in related:
            self.check(self.delete(checkpoint).code == UNAVAILABLE, "the command was not refused")
            self.assert_intact(checkpoint)


class Sweeps(Unreadable):
    def setUp(self):
        super().setUp()
        self.directory = f"{self.cp1}/{JOB_A}"
        self.garbage = self.state_file(f"{self.directory}/shared")

    def sweep(self, *options):
        self.wait(2 * DAY)
        return self.holdfast("gc", "run", "--job-folder", self.directory, "--ended", "--unclaimed", *options)

    def assert_swept(self, *options):
        result = self.sweep(*options)
        self.check(result.code == 0, "the sweep failed")
        self.assert_deleted(self.garbage)
        return result

    def assert_kept(self, *options):
        result = self.sweep(*options)
        self.check(result.code == UNAVAILABLE, "the sweep does not report the kept file")
        self.assert_exist(self.garbage)
        return result


class OwnDirectoryOnly(Sweeps):
    def setUp(self):
        super().setUp()
        self.other = PluginJob(self, "other", JOB_B, self.cp2)

    def complete_and_unmount(self, at_least=1):
        self.other.complete(self.other.session.reserve_checkpoint_number(JOB_B, at_least))
        shutil.rmtree(self.cp2)

    def test_a_job_whose_first_checkpoint_failed(self):
        self.other.session.reserve_checkpoint_number(JOB_B)
        self.complete_and_unmount()
        self.assert_swept()

    def test_a_job_that_was_restored_without_a_claim(self):
        self.other.register(self.checkpoint(f"{self.storage.root}/savepoints", 40, name="savepoint-bbbbbb-40"), claimed=False)
        self.complete_and_unmount(at_least=41)
        self.assert_swept()

    def test_a_job_whose_counter_was_raised_may_use_other_directories(self):
        """An import raises the counter before it adds the checkpoints."""
        self.complete_and_unmount(at_least=41)
        self.assert_kept()


class UnrelatedOption(Sweeps):
    def test_the_message_names_the_option_that_permits_the_sweep(self):
        self.unreadable_job()
        self.check("--unrelated default/other" in self.assert_kept().output, "the message does not name the option")
        self.check("--unrelated default/typo" in self.assert_kept("--unrelated", "default/typo").output, "there is no warning")
        result = self.assert_swept("--unrelated", "default/typo", "--unrelated", "default/other")
        self.check("not checked: cluster default/other" in result.output, "there is no warning")

    def test_a_readable_checkpoint_still_counts(self):
        used = self.state_file(f"{self.directory}/shared")
        PluginJob(self, "other", JOB_B, self.cp2).complete(3, [used])
        self.assert_swept("--unrelated", "default/other")
        self.assert_exist(used)

    def test_a_recorded_claim_still_counts(self):
        PluginJob(self, "other", JOB_B, self.cp2).claim(self.checkpoint(self.directory, 1, [self.garbage]), self.garbage)
        shutil.rmtree(self.cp2)
        self.assert_kept("--unrelated", "default/other")

    def test_a_job_with_the_same_id_still_counts(self):
        PluginJob(self, "other", JOB_A, self.cp2).complete(3, [self.garbage])
        shutil.rmtree(self.cp2)
        self.assert_kept("--unrelated", "default/other")


class MountForEachJob(Sweeps):
    """A stopped job on Kubernetes HA has a directory that is not visible here, beside the directory of another job."""

    def store_invisible_job(self, claims=""):
        self.state_file(f"{self.cp2}/{'c' * 32}/shared")
        self.store_job(self.kubernetes, "other", JOB_B, f"{self.cp2}/{JOB_B}/chk-9", claims)

    def test_a_restore_path_in_the_swept_directory_keeps_shared_state(self):
        self.store_invisible_job(claims=f"{self.directory}/chk-1")
        self.check("--unrelated" not in self.assert_kept(*self.kubernetes.options, "--apply").output, "the message suggests an option without effect")
        self.assert_kept(*self.kubernetes.options, "--apply", "--unrelated", "default/other")

    def test_control_a_restore_path_elsewhere(self):
        self.store_invisible_job(claims=f"{self.cp2}/{'c' * 32}/chk-1")
        self.assert_swept(*self.kubernetes.options, "--apply")

    def test_a_discard_after_an_incomplete_check_keeps_shared_files(self):
        self.sandbox.restart_daemon({"orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig, "orphans.rest": "off"})
        self.store_invisible_job()
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        discarded = job.complete(1, [self.garbage])
        job.complete_later(2)
        self.wait(DAY)
        self.assert_deleted(discarded)
        self.assert_exist(self.garbage)


class DeletedBorrower(Sweeps):
    def test_the_message_names_a_remedy_that_works(self):
        job = PluginJob(self, "other", JOB_B, self.cp2)
        job.claim(self.checkpoint(self.directory, 1, [self.garbage]), self.garbage)
        job.cancel(delete_cluster=True)
        shutil.rmtree(job.directory)
        self.check(messages.CREATE_EMPTY_DIRECTORY in self.assert_kept().output, "the message names no remedy")
        os.mkdir(job.directory)
        self.assert_swept()

    def lose_borrower_of(self, lender, job_id=JOB_B):
        job, shared = PluginJob(self, "other", job_id, self.cp2), self.state_file(f"{lender}/shared")
        job.claim(self.checkpoint(lender, 1, [shared]), shared)
        job.cancel(delete_cluster=True)
        shutil.rmtree(job.directory)
        return job.directory

    def test_the_remedy_also_permits_a_purge(self):
        """A borrower with the lender's job ID is recorded by its directory, any other borrower by its ID."""
        for job_id in (JOB_B, JOB_A):
            self.setUp()
            run = self.undo_id(self.assert_swept())
            directory = self.lose_borrower_of(self.directory, job_id)
            trashed = f"{self.cp1}/.holdfast/trash/{run}{self.garbage.removeprefix(self.cp1)}"
            for selection in ([run], ["--folder", self.storage.root, "--older-than", "0s"]):
                result = self.holdfast("gc", "purge", *selection)
                self.assert_exist(trashed)
                self.check(result.code == UNAVAILABLE and messages.CREATE_EMPTY_DIRECTORY in result.output, "the message names no remedy")
            os.mkdir(directory)
            self.check(self.holdfast("gc", "purge", run).code == 0, "the purge failed")
            self.assert_deleted(trashed)

    def test_a_purge_of_an_unrelated_job_is_not_held(self):
        run = self.undo_id(self.assert_swept())
        self.lose_borrower_of(f"{self.cp1}/{'c' * 32}")
        self.check("deleted 1 file(s)" in self.holdfast("gc", "purge", run).output, "the trash was kept")

    def test_a_purge_is_not_held_by_a_borrower_that_the_same_retention_has_deleted(self):
        self.checkpoint(self.lose_borrower_of(self.directory), 2)
        self.clock.advance(wall=40 * DAY)
        run = self.undo_id(self.prepare("gc", "run", "--folder", self.storage.root, "--older-than", "30d", "--holdfast"))
        require(not os.path.exists(self.garbage) and not os.path.exists(f"{self.cp2}/{JOB_B}"), self.explain("the jobs have not expired"))
        self.check(self.holdfast("gc", "purge", run).code == 0, "the trash was kept")


class MountForEachCluster(Sweeps):
    def setUp(self):
        super().setUp()
        self.unreadable_ha_directory(self.checkpoint(f"{self.cp2}/{JOB_B}", 9, [self.garbage]))
        shutil.rmtree(self.cp2)
        os.makedirs(f"{self.storage.ha_directory}/visible")

    def test_a_cluster_with_a_leader_keeps_shared_state(self):
        now = time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime(self.clock.now_ms() // 1000))
        lease = {"holderIdentity": "jobmanager", "leaseDuration": f"PT{3 * DAY}S", "acquireTime": now, "renewTime": now, "leaderTransitions": 1}
        config_map = self.kubernetes.config_maps("other")["other-cluster-config-map"]
        config_map["metadata"]["annotations"] = {"control-plane.alpha.kubernetes.io/leader": json.dumps(lease)}
        self.assert_kept(*self.kubernetes.options, "--apply")

    def test_a_stopped_cluster_keeps_shared_state(self):
        self.check("--unrelated default/other" in self.assert_kept(*self.kubernetes.options, "--apply").output, "the message names no remedy")
        self.assert_swept(*self.kubernetes.options, "--apply", "--unrelated", "default/other")

    def test_a_stopped_cluster_with_an_empty_mount_point_keeps_shared_state(self):
        os.makedirs(f"{self.storage.ha_directory}/other")
        self.assert_kept(*self.kubernetes.options, "--apply")

    def test_a_stopped_cluster_whose_files_were_deleted_is_reported(self):
        self.jar("other", "no_job")
        result = self.assert_swept(*self.kubernetes.options, "--apply")
        self.check("not checked: cluster" in result.output and "/other" in result.output, "there is no warning")
