"""The basic safeguards, one case each: minimum ages, pins, dry runs, and the files that two HA stores share."""
import os

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.daemon import cluster_path
from tests.deletion.ha_store import COUNTER, Pointer
from tests.deletion.scenario import JOB_A, PluginJob, Scenario
from tests.lib.failure import require


class ReusedJobId(Scenario):
    """The job has ended on Holdfast. A job with the same ID and directory runs on an HA service that is not named."""

    def setUp(self):
        super().setUp()
        self.reset(policy="clean")
        self.directory = f"{self.cp1}/{JOB_A}"
        self.merged = f"{self.directory}/shared/job_{JOB_A}_op_1"
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1)
        self.daemon.run_timers(rounds=2)  # the daemon schedules the job's sweeps
        job.cancel()
        self.open_file, self.garbage = self.state_file(self.merged), self.state_file(f"{self.directory}/shared")
        self.clock.advance(wall=2 * HOUR)
        checkpoint = f"{self.directory}/chk-2"
        self.storage.write(f"{checkpoint}/_metadata", flink_format.metadata(2, self.uri(self.state_file(checkpoint)), [], self.uri(self.merged)))

    def assert_only_garbage_was_swept(self):
        self.assert_exist(self.open_file)
        self.assert_deleted(self.garbage)

    def test_a_recent_checkpoint_outranks_the_recorded_end(self):
        self.prepare("gc", "run", "orders", JOB_A)
        self.assert_only_garbage_was_swept()

    def test_a_recent_checkpoint_outranks_the_ended_option(self):
        self.prepare("gc", "run", "--job-folder", self.directory, "--ended")
        self.assert_only_garbage_was_swept()

    def test_a_recent_checkpoint_outranks_the_end_in_the_daemons_sweep(self):
        self.daemon.run_timers(rounds=2)
        require(self.daemon.call("POST", f"{cluster_path('orders')}/jobs/{JOB_A}/gc/run", {})[0] < 300, "the sweep was not accepted")
        self.daemon.run_timers(1)
        self.assert_only_garbage_was_swept()

    def test_only_the_ended_option_frees_a_merged_file_after_the_last_checkpoint_has_aged(self):
        self.clock.advance(wall=2 * HOUR)
        self.prepare("gc", "run", "orders", JOB_A)
        self.assert_only_garbage_was_swept()
        self.prepare("gc", "run", "orders", JOB_A, "--ended")
        self.assert_deleted(self.open_file)

    def test_a_restart_frees_only_the_merged_files_of_listed_checkpoints(self):
        own = f"{self.directory}/taskowned/job_{JOB_A}_tm_1"
        closed = self.state_file(own)
        self.clock.advance(wall=8 * HOUR)
        job = PluginJob(self, "billing", JOB_A, self.cp1)
        checkpoint = f"{self.directory}/chk-7"
        self.storage.write(f"{checkpoint}/_metadata", flink_format.metadata(7, self.uri(self.state_file(checkpoint)), [], self.uri(own)))
        job.register(checkpoint)
        self.prepare("gc", "run", "billing", JOB_A)
        self.assert_only_garbage_was_swept()
        self.assert_deleted(closed)


class RunningJob(Scenario):
    """No checkpoint references the files yet that the next checkpoint needs."""

    def setUp(self):
        super().setUp()
        self.job = PluginJob(self, "orders", JOB_A, self.cp1)
        self.garbage = self.job.shared_file()

    def assert_sweep_keeps(self, path):
        self.prepare("gc", "run", "orders", JOB_A)
        self.assert_exist(path)
        self.assert_deleted(self.garbage)

    def test_the_upload_of_a_pending_checkpoint_is_kept(self):
        self.job.complete_later(1)
        upload = self.job.shared_file()
        self.clock.advance(wall=10 * MINUTE)
        self.assert_sweep_keeps(upload)

    def test_a_materialization_in_progress_is_kept(self):
        materialized = self.state_file(f"{self.job.directory}/taskowned")
        self.job.complete_later(1)
        self.assert_sweep_keeps(materialized)

    def test_a_merged_file_in_a_directory_in_use_is_kept(self):
        merged = f"{self.job.directory}/shared/job_{JOB_A}_op_1"
        open_file, checkpoint = self.state_file(merged), f"{self.job.directory}/chk-1"
        self.clock.advance(wall=2 * DAY)
        self.storage.write(f"{checkpoint}/_metadata", flink_format.metadata(1, self.uri(self.state_file(checkpoint)), [], self.uri(merged)))
        self.job.register(checkpoint)
        self.assert_sweep_keeps(open_file)

    def test_a_discard_keeps_a_shared_file_that_a_pending_checkpoint_reuses(self):
        self.clock.advance(wall=2 * HOUR)
        shared = self.job.shared_file()
        self.job.complete(1, [shared])
        self.job.complete(2)
        self.wait(2 * HOUR)
        self.assert_sweep_keeps(shared)

    def test_a_quarantined_checkpoint_does_not_displace_an_intact_one(self):
        def commit(number):
            checkpoint, now = self.checkpoint(self.job.directory, number), self.clock.now_ms()
            self.job.session.add_checkpoint(JOB_A, Pointer(number, self.uri(checkpoint), True), now, now, retained=2)
            return checkpoint

        oldest, _ = commit(1), commit(2)
        require(self.job.session.call("POST", f"/jobs/{JOB_A}/checkpoints/2/quarantine", {"reason": "damaged"}) is not None, "chk-2 was not quarantined")
        commit(3)
        self.wait(2 * HOUR)
        self.assert_intact(oldest)

    def test_a_pinned_checkpoint_is_not_discarded(self):
        pinned = self.job.complete(1, [self.job.shared_file()])
        self.storage.pin(pinned)
        unpinned = self.job.complete(2)
        self.job.complete(3)
        self.wait(2 * HOUR)
        self.assert_intact(pinned)
        self.assert_deleted(f"{unpinned}/_metadata")


class DeletedCheckpoint(Scenario):
    def setUp(self):
        super().setUp()
        self.retained, _ = self.cancelled_job()
        self.deletion = self.undo_id(self.prepare("checkpoints", "delete", self.retained))

    def test_undo_of_a_deletion_restores_the_checkpoint(self):
        self.holdfast("undo", self.deletion)
        self.assert_intact(self.retained)

    def test_a_dry_run_of_a_purge_keeps_the_trash(self):
        before = self.storage.snapshot()
        self.clock.advance(wall=8 * DAY)
        self.prepare("gc", "purge", "--folder", self.cp1, "--dry-run")
        self.check(self.storage.snapshot() == before, "the dry run changed the storage")


class SharedHaFiles(Scenario):
    def setUp(self):
        super().setUp()
        self.original = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.store_job(self.kubernetes, "orders", JOB_A, self.original)

    def test_an_undo_that_finds_no_ha_data_keeps_the_files(self):
        """The job has ended on the target, and its retained checkpoint is the copy that the import made."""
        run = self.undo_id(self.prepare("import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "orders",
                                        "--with-files", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}"))
        self.zookeeper.drop("orders")
        self.holdfast("undo", run)
        self.assert_intact(self.original.replace(self.cp1, self.cp2))

    def test_cleanup_keeps_the_files_of_an_import_to_another_store(self):
        """Two imports of one archive share their files, whose names follow from their contents. Another user has their notes."""
        archive = f"{self.sandbox.work}/archive"
        self.prepare("export", "--from", "kubernetes", "--cluster-id", "orders", archive)
        self.kubernetes.drop("orders")
        before = self.storage.snapshot(self.storage.ha_directory)
        for path in before:
            os.remove(path)
        for store in (self.zookeeper, self.kubernetes):
            require(self.attempt("import", archive, "--to", store.location, "--cluster-id", "orders", user="bob").code == 0, self.explain("the import failed"))
        job = self.zookeeper.jobs("orders")[JOB_A]
        self.assert_cleanup_keeps_the_files_of(job)

    def test_a_sweep_that_names_only_the_source_keeps_the_imported_files(self):
        self.prepare("import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "orders")
        job = self.zookeeper.jobs("orders")[JOB_A]
        self.storage.snapshot()  # gives the new files a simulated time
        self.wait(2 * DAY)
        sweep = ("gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--kubernetes", "-A", "--apply")
        self.prepare(*sweep)
        self.assert_exist(job.graph_file, job.checkpoints[0].handle_file)
        self.zookeeper.drop("orders")
        self.prepare(*sweep, "--sole")
        self.assert_deleted(job.graph_file)

    def test_an_imported_checkpoint_handle_is_evidence_without_a_job_graph(self):
        """A second import shares the job graph of the first, which the named source then references."""
        self.prepare("import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "orders")
        job = self.zookeeper.jobs("orders")[JOB_A]
        os.remove(job.graph_file)
        self.storage.snapshot()
        self.wait(2 * DAY)
        self.prepare("gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--kubernetes", "-A", "--apply")
        self.assert_exist(job.checkpoints[0].handle_file)

    def test_cleanup_keeps_the_files_of_a_copied_cluster(self):
        for (job, number), value in self.kubernetes.entries("orders").items():
            if number != COUNTER:
                self.kubernetes.put("copy", job, number, value)
        self.kubernetes.scale("copy", 0)
        self.assert_cleanup_keeps_the_files_of(self.kubernetes.jobs("copy")[JOB_A])

    def assert_cleanup_keeps_the_files_of(self, job):
        self.prepare("orphans", "list", "--no-rest")
        self.clock.advance(wall=HOUR)
        self.prepare("orphans", "clean", "orders", "--no-rest")
        self.check(not self.kubernetes.jobs("orders"), "the orphan was not cleaned up")
        self.assert_exist(job.graph_file, job.checkpoints[0].handle_file)
