"""An import loses nothing, resumes after a kill, and never damages its source. Its undo runs once and keeps newer work."""
import glob
import itertools
import os

from tests.deletion.clock import HOUR
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib.failure import require


def is_write(request):
    return request.method not in ("GET", "HEAD") and "dryRun" not in request.query and b"dryRun" not in request.body


class ImportScenario(Scenario):
    def suspended_on_kubernetes_ha(self):
        """Returns the job's checkpoint and its shared file."""
        shared = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [shared])
        self.store_job(self.kubernetes, "orders", JOB_A, checkpoint)
        return checkpoint, shared

    def suspended_on_holdfast(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1, [job.shared_file()])
        job.suspend()

    @staticmethod
    def import_(source, target, *options):
        return "import", "--from", source.location, "--to", target.location, "--cluster-id", "orders", *options

    def copy_to_cp2(self):
        return "--with-files", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}"

    def in_cp2(self, path):
        return path.replace(self.cp1, self.cp2)

    def is_recoverable(self, store):
        job = store.jobs("orders").get(JOB_A)
        return bool(job and job.has_graph and job.checkpoints and self.storage.checkpoint_files(self.storage.path_of(job.checkpoints[-1].uri)))

    def assert_recoverable(self, store):
        self.check(self.is_recoverable(store), f"Flink 1.20 cannot recover the job from {store.name}")

    def move_or_refuse(self, source, target, *options):
        """Whether the job was moved. After a refusal it must still be in the source."""
        moved = self.attempt(*self.import_(source, target, "--move", *options)).code == 0
        self.assert_recoverable(target if moved else source)
        return moved


class RoundTrips(ImportScenario):
    def test_there_and_back_writes_the_plan_for_flink_2(self):
        self.suspended_on_kubernetes_ha()
        self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))
        self.move_or_refuse(self.daemon, self.kubernetes, "--storage-dir", self.uri(self.storage.ha_directory))

    def test_second_move_leaves_the_jars_behind(self):
        self.suspended_on_kubernetes_ha()
        self.jar("orders", f"job_{JOB_A}")
        self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))
        other = f"{self.storage.root}/ha2"
        if self.move_or_refuse(self.daemon, self.zookeeper, "--storage-dir", self.uri(other)):
            self.check(glob.glob(f"{other}/orders/blob/job_{JOB_A}/*"), "the jar was not copied to the new storage directory")

    def test_second_move_leaves_the_checkpoint_behind(self):
        """After a move from Holdfast, only the restore path in the job graph references the checkpoint."""
        self.suspended_on_holdfast()
        self.prepare(*self.import_(self.daemon, self.kubernetes, "--move"))
        self.move_or_refuse(self.kubernetes, self.zookeeper, *self.copy_to_cp2())

    def test_move_claims_the_users_savepoint(self):
        """The job was restored with NO_CLAIM and has no checkpoint of its own yet."""
        savepoint = self.checkpoint(f"{self.storage.root}/savepoints", 7, name="savepoint-aaaaaa-000000000007")
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.register(savepoint, claimed=False)
        job.suspend()
        if self.move_or_refuse(self.daemon, self.kubernetes):
            self.check(not self.kubernetes.jobs("orders")[JOB_A].checkpoints[-1].claimed, "Flink would claim the savepoint, and later delete it")

    def test_move_of_a_session_in_which_a_job_has_ended(self):
        self.cancelled_job("orders", JOB_B)
        self.suspended_on_holdfast()
        self.check(self.move_or_refuse(self.daemon, self.kubernetes), "the move failed")
        self.check(not self.daemon.jobs("orders"), "the job is still in the source")


class Kills(ImportScenario):
    """The import is killed after each of its writes in turn."""

    def test_rewrite_to_another_name_of_the_same_storage(self):
        for number in itertools.count(1):
            self.reset(in_bucket=True)
            self.suspended_on_kubernetes_ha()
            command = self.import_(self.kubernetes, self.daemon, "--rewrite", "s3://bkt/cp1=s3a://bkt/cp1")
            killed = self.kill_after_request(self.sandbox.bucket.server, is_write, number, *command)
            self.assert_recoverable(self.kubernetes)
            if not killed:
                break
            self.check(self.holdfast(*command).code == 0, "the same command does not finish the import")
            self.assert_recoverable(self.daemon)
            self.assert_recoverable(self.kubernetes)
        self.assert_recoverable(self.daemon)

    def test_move_that_was_killed(self):
        for number in itertools.count(1):
            self.reset()
            self.suspended_on_kubernetes_ha()
            command = self.import_(self.kubernetes, self.daemon, "--move")
            killed = self.kill_after_request(self.kubernetes.api.server, is_write, number, *command)
            if killed and self.kubernetes.config_maps("orders"):
                self.check(self.holdfast(*command).code == 0, "the same command does not finish the move")
            self.assert_recoverable(self.daemon)
            self.check(not self.kubernetes.config_maps("orders"), "the source was not removed")
            if not killed:
                break
        require(number > 1, "the move was never killed")


class Undo(ImportScenario):
    def test_undo_of_an_import_after_the_job_has_run(self):
        checkpoint, shared = self.suspended_on_kubernetes_ha()
        imported = self.prepare(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2()))
        job = PluginJob(self, "orders", JOB_A, self.cp2, submit=False)
        newest = job.complete(2, [self.in_cp2(shared)], deletes=self.in_cp2(checkpoint))
        job.cancel()
        self.prepare("checkpoints", "pin", newest)
        self.holdfast("undo", self.undo_id(imported))
        self.assert_intact(newest)

    def test_undo_of_an_import_a_second_time(self):
        _, shared = self.suspended_on_kubernetes_ha()
        command = self.import_(self.kubernetes, self.zookeeper, *self.copy_to_cp2())
        first = self.undo_id(self.prepare(*command))
        self.prepare("undo", first)
        self.prepare(*command, "--move")
        newest = self.checkpoint(f"{self.cp2}/{JOB_A}", 2, [self.in_cp2(shared)])
        self.zookeeper.drop("orders")  # the job has run, and was cancelled with its checkpoint retained
        self.holdfast("undo", first)
        self.assert_intact(newest)

    def test_undo_of_an_import_takes_a_pinned_checkpoint(self):
        checkpoint, _ = self.suspended_on_kubernetes_ha()
        imported = self.prepare(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2()))
        self.prepare("checkpoints", "pin", self.in_cp2(checkpoint))
        self.holdfast("undo", self.undo_id(imported))
        self.assert_intact(self.in_cp2(checkpoint))

    def test_undo_leaves_the_rewritten_metadata(self):
        """The directory is moved before the import, and moved back after the undo."""
        checkpoint, _ = self.suspended_on_kubernetes_ha()
        archive = f"{self.sandbox.work}/export"
        self.prepare("export", archive, "--from", "kubernetes", "--cluster-id", "orders")
        os.rename(self.cp1, self.cp2)
        imported = self.prepare("import", archive, "--to", "holdfast", "--cluster-id", "orders", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}")
        self.check(self.holdfast("undo", self.undo_id(imported)).code == 0, "the undo failed")
        os.rename(self.cp2, self.cp1)
        self.assert_intact(checkpoint)

    def test_take_it_back_after_a_move(self):
        """Only the first undo command that the move suggests is run."""
        self.suspended_on_kubernetes_ha()
        self.holdfast("undo", self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))))
        self.check(self.is_recoverable(self.kubernetes) or self.is_recoverable(self.daemon), "the job is in neither HA store")

    def test_second_undo_revives_a_cancelled_job(self):
        self.suspended_on_kubernetes_ha()
        self.holdfast("orphans", "list", "--no-rest")
        self.clock.advance(wall=HOUR)
        archive = self.undo_id(self.prepare("orphans", "clean", "orders", "--no-rest"))
        self.prepare("undo", archive)
        self.kubernetes.drop("orders")  # the job has run, and was cancelled
        self.holdfast("undo", archive)
        self.check(not self.kubernetes.entries("orders"), "the cancelled job would be recovered")
