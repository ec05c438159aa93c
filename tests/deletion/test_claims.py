"""A file is kept while any checkpoint references it, in whichever cluster and directory."""
import os
import re
import shutil

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.programs import USAGE_ERROR
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob, Scenario


class SweepsByTheDaemon(Scenario):
    """Cluster blue is cancelled, and green restores from its checkpoint with CLAIM in another checkpoint directory."""

    def setUp(self):
        super().setUp()
        self.reset("clean")

    def redeploy_and_sweep(self, job_id):
        """Blue is deployed again without state, so the daemon sweeps its directory. Returns a file that the sweep may delete."""
        job = PluginJob(self, "blue", job_id, self.cp1)
        garbage = job.shared_file()
        job.complete_later(9)
        self.run_daemon_for(8 * HOUR)
        return garbage

    def upgrade(self, green_id):
        """Blue runs for two hours, and the daemon sweeps its directory after the cancellation."""
        blue = PluginJob(self, "blue", FIXED_ID, self.cp1)
        shared = blue.shared_file()
        newest = blue.complete(1, [shared])
        for number in range(2, 27):
            self.run_daemon_for(5 * MINUTE)
            newest = blue.complete(number, [shared], deletes=newest, reports=number < 26)
        self.daemon.run_timers(1)
        blue.cancel()
        newest = PluginJob(self, "green", green_id, self.cp2).claim(newest, shared)
        self.run_daemon_for(2 * HOUR)
        self.assert_intact(newest)

    def claim(self, green_id, subdirectory=True):
        retained, shared = self.cancelled_job(job_id=FIXED_ID)
        newest = PluginJob(self, "green", green_id, self.cp2, subdirectory).claim(retained, shared)
        garbage = self.redeploy_and_sweep(FIXED_ID)
        self.assert_intact(newest)
        return garbage

    def test_control_upgrade_with_another_id(self):
        self.upgrade(JOB_B)

    def test_upgrade_with_the_same_id(self):
        self.upgrade(FIXED_ID)

    def test_control_claim_with_another_id(self):
        self.assert_deleted(self.claim(JOB_B))

    def test_claim_with_the_same_id(self):
        self.claim(FIXED_ID)

    def test_claim_without_subdir(self):
        self.claim(JOB_B, subdirectory=False)

    def test_claim_before_an_import(self):
        retained, shared = self.cancelled_job()
        newest = self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [shared])
        self.store_job(self.kubernetes, "green", JOB_B, newest)
        shutil.rmtree(retained)
        self.prepare("import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "green", "--move")
        self.redeploy_and_sweep(JOB_A)
        self.assert_intact(newest)

    def test_claim_after_a_backup(self):
        """The backup is older than the claim. After the restore, green is submitted again from its newest checkpoint."""
        retained, shared = self.cancelled_job()
        backup, store = f"{self.sandbox.work}/backup", f"file://{self.sandbox.work}/restored"
        self.prepare("backup", backup)
        newest = PluginJob(self, "green", JOB_B, self.cp2).claim(retained, shared)
        self.daemon.kill()
        self.prepare("restore", backup, "--to", store)
        self.sandbox.restart_daemon({"store": store})
        PluginJob(self, "green", JOB_B, self.cp2).register(newest)
        self.redeploy_and_sweep(JOB_A)
        self.assert_intact(newest)

    def test_claim_and_a_recorded_discard(self):
        """With default settings. Blue's JobManager did not delete its subsumed checkpoint, which references the shared file too."""
        self.reset()
        blue = PluginJob(self, "blue", JOB_A, self.cp1)
        shared = blue.shared_file()
        blue.complete(1, [shared])
        self.wait(2 * HOUR)
        retained = blue.complete(2, [shared])
        blue.cancel()
        newest = PluginJob(self, "green", JOB_B, self.cp2, subdirectory=False).claim(retained, shared)
        self.run_daemon_for(2 * HOUR)
        self.assert_intact(newest)


class SweepsByCommand(Scenario):
    def claim_on_kubernetes_ha(self):
        """Returns green's only checkpoint, and an unreferenced file in blue's directory."""
        retained, shared = self.cancelled_job()
        garbage = self.state_file(os.path.dirname(shared))
        newest = self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [shared])
        self.store_job(self.kubernetes, "green", JOB_B, newest)
        self.kubernetes.scale("green", 1)
        shutil.rmtree(retained)
        self.wait(2 * DAY)
        return newest, garbage

    def test_claim_with_the_same_id_by_hand(self):
        retained, shared = self.cancelled_job(job_id=FIXED_ID)
        newest = PluginJob(self, "green", FIXED_ID, self.cp2).claim(retained, shared)
        self.wait(2 * HOUR)
        self.holdfast("gc", "run", "blue", FIXED_ID)
        self.assert_intact(newest)

    def test_claim_beside_a_linked_folder(self):
        retained, shared = self.cancelled_job()
        os.makedirs(f"{self.sandbox.work}/disk2/{JOB_B}")
        os.symlink(f"{self.sandbox.work}/disk2/{JOB_B}", f"{self.cp1}/{JOB_B}")
        newest = PluginJob(self, "green", JOB_B, self.cp1).claim(retained, shared)
        self.wait(2 * DAY)
        self.holdfast("gc", "run", "blue", JOB_A)
        self.assert_intact(newest)

    def test_claim_in_a_named_ha_source(self):
        """--ended is true, and Kubernetes HA shows that a running job still uses the directory."""
        newest, garbage = self.claim_on_kubernetes_ha()
        result = self.attempt("gc", "run", "--job-folder", f"{self.cp1}/{JOB_A}", "--ended", "--kubernetes", "-A", "--apply")
        self.check(result.code != USAGE_ERROR, "gc run --job-folder does not accept an HA source")
        self.assert_intact(newest)
        if result.code == 0:
            self.assert_deleted(garbage)

    def test_claim_in_an_unnamed_ha_source(self):
        """The command cannot know green. If it deletes green's file, it must have warned, also with --yes."""
        newest, _ = self.claim_on_kubernetes_ha()
        result = self.holdfast("gc", "run", "blue", JOB_A)
        self.check(self.storage.checkpoint_files(newest) or re.search("warning|not checked", result.output, re.I), "no warning about what was not checked")

    def test_unlisted_takes_what_another_job_lists(self):
        retained, _ = self.cancelled_job(job_id=FIXED_ID)
        PluginJob(self, "green", JOB_B, self.cp1).register(retained, claimed=False)
        redeployed = PluginJob(self, "blue", FIXED_ID, self.cp1)
        self.wait(2 * HOUR)
        redeployed.complete(2, [redeployed.shared_file()])
        self.holdfast("gc", "run", "blue", FIXED_ID, "--unlisted")
        self.assert_intact(retained)

    def test_also_in_a_bucket(self):
        self.reset(in_bucket=True)
        PluginJob(self, "orders", JOB_A, self.cp1).complete(1)
        result = self.attempt("gc", "plan", "orders", JOB_A, "--also", self.uri(self.checkpoint(f"{self.cp2}/{JOB_B}", 1)))
        self.check(result.code == 0, "--also is refused in a bucket")


class CheckpointsDelete(Scenario):
    def test_delete_takes_the_only_checkpoint_of_a_running_job(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        only = job.complete(1, [job.shared_file()])
        for target in (["orders", JOB_A, "1"], [only, "--delete"]):
            result = self.attempt("checkpoints", "delete", *target)
            self.assert_intact(only)
            self.check(result.code != 0, "the refusal exits with 0")

    def running_on_kubernetes_ha(self):
        """Returns a checkpoint that the job no longer retains, and its only retained checkpoint."""
        older, retained = (self.checkpoint(f"{self.cp1}/{JOB_A}", number) for number in (811, 812))
        self.store_job(self.kubernetes, "orders", JOB_A, retained)
        self.kubernetes.scale("orders", 1)
        return older, retained

    def test_delete_with_a_named_ha_source(self):
        """The command may require --apply, as gc run does."""
        older, retained = self.running_on_kubernetes_ha()
        for checkpoint in (retained, older):
            for more in ([], ["--apply"]):
                self.attempt("checkpoints", "delete", checkpoint, "--kubernetes", "-n", "default", *more)
        self.assert_intact(retained)
        self.assert_deleted(f"{older}/_metadata")

    def test_delete_of_the_newest_checkpoint_without_an_ha_source(self):
        _, retained = self.running_on_kubernetes_ha()
        result = self.attempt("checkpoints", "delete", retained)
        self.assert_intact(retained)
        self.check(result.code != 0, "the refusal exits with 0")

    def test_delete_of_the_newest_checkpoint_beside_a_higher_id_of_an_earlier_run(self):
        directory = f"{self.cp1}/{JOB_A}"
        self.checkpoint(directory, 9)
        self.clock.advance(wall=3 * 3600)
        older, newest = self.checkpoint(directory, 1), self.checkpoint(directory, 2)
        pending = self.state_file(f"{directory}/chk-3")
        for path in (newest, os.path.dirname(pending)):
            self.check(self.attempt("checkpoints", "delete", path).code == 5, f"{path} is not refused")
        self.assert_intact(newest)
        self.check(self.attempt("checkpoints", "delete", older).code == 0, "an older checkpoint is refused")


class TwoNamesOfOneHdfs(Scenario):
    def test_a_claimer_does_not_borrow_its_own_merged_files(self):
        self.sandbox.reset(in_hdfs=True)
        blue = PluginJob(self, "blue", JOB_A, self.cp2)
        shared = blue.shared_file()
        claimed = blue.complete(1, [shared])
        blue.cancel()
        green = PluginJob(self, "green", JOB_B, self.cp1)
        checkpoint = green.claim(claimed, shared)
        merged = f"{green.directory}/shared/job_{JOB_B}_op_1"
        used, unused = self.state_file(merged), self.state_file(merged)
        used_uri, merged_uri, directory_uri = (self.uri(path).replace("hdfs://ns", "hdfs://namenode:8020") for path in (used, merged, green.directory))
        self.storage.write(f"{checkpoint}/_metadata", flink_format.metadata(2, self.uri(self.state_file(checkpoint)), [self.uri(shared), used_uri], merged_uri))
        green.cancel()
        self.wait(2 * DAY)
        self.prepare("gc", "run", "--job-folder", directory_uri, "--ended")
        self.assert_intact(checkpoint)
        self.assert_deleted(unused)
