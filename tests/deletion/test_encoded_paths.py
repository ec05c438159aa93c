"""Flink percent-encodes the paths in its handles, writes strings in modified UTF-8, and keeps user JARs below the encoded path."""
from unittest import mock

from tests.deletion import flink_format
from tests.deletion.clock import DAY
from tests.deletion.scenario import JOB_A, JOB_B, Scenario


class EncodedPaths(Scenario):
    def test_a_retention_keeps_the_checkpoint_that_a_suspended_job_has_claimed(self):
        for storage_dir, checkpoints in (("flink ha", "cp"), ("a%20b", "cp"), ("🦫", "cp"), ("ha", "🦫 cp")):
            with self.subTest(storage_dir=storage_dir, checkpoints=checkpoints):
                self.reset(in_bucket=True)
                root = f"{self.storage.root}/{checkpoints}"
                claimed = self.checkpoint(f"{root}/{JOB_A}", 5, [self.state_file(f"{root}/{JOB_A}/shared")])
                expired = self.checkpoint(f"{root}/{'c' * 32}", 1)
                with mock.patch.object(self.storage, "ha_directory", f"{self.storage.root}/{storage_dir}"):
                    self.store_job(self.kubernetes, "orders", JOB_B, claimed, claims=claimed)
                self.kubernetes.scale("orders", 0)
                self.wait(40 * DAY)
                self.holdfast("gc", "run", "--folder", self.uri(root), "--older-than", "30d", "--kubernetes", "-A", "--apply")
                self.assert_intact(claimed)
                self.assert_deleted(f"{expired}/_metadata")

    def test_an_import_carries_the_job_graph_and_the_jars_to_another_encoded_directory(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 5)
        target = f"{self.storage.root}/new 100%25"
        with mock.patch.object(self.storage, "ha_directory", f"{self.storage.root}/flink ha"):
            self.store_job(self.kubernetes, "orders", JOB_A, checkpoint)
            self.jar("orders", f"job_{JOB_A}")
        self.kubernetes.scale("orders", 0)
        archive = f"{self.sandbox.work}/archive"
        self.assertEqual(self.holdfast("export", archive, "--from", "kubernetes", "--cluster-id", "orders").code, 0, self.explain("the export failed"))
        imported = self.holdfast("import", archive, "--to", self.zookeeper.location, "--cluster-id", "orders", "--storage-dir", self.uri(target))
        self.assertEqual(imported.code, 0, self.explain("the import failed"))
        job = self.zookeeper.jobs("orders")[JOB_A]
        self.assertEqual((job.has_graph, [each.uri for each in job.checkpoints]), (True, [self.uri(checkpoint)]))
        self.assert_exist(f"{flink_format.quoted(target)}/orders/blob/job_{JOB_A}/blob_p-1")
