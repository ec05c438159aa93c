"""A mount on the job's host can rename its restore path. The root of a listed job then does not show which snapshot the job needs."""
import itertools
import json
import os
import shutil
import uuid
from pathlib import Path

from tests.deletion import flink_format
from tests.deletion.clock import DAY
from tests.deletion.ha_store import GRAPH, Pointer
from tests.deletion.scenario import JOB_A, PluginJob
from tests.deletion.test_daemon_records import WithRecorder
from tests.deletion.test_retention import JOB_C, MONTH


class RenamedPaths(WithRecorder):
    def start(self, source, path, is_listed=False):
        """With `is_listed`, the restored snapshot is among the checkpoints. Returns a function that completes a checkpoint."""
        if source == "holdfast":
            job, now = self.submit(path), self.clock.now_ms()
            self.jar("blue", f"job_{JOB_A}")
            self.wait_for_records()
            if is_listed:
                job.session.add_checkpoint(JOB_A, Pointer(1, self.uri(path), False), now, now)
            return lambda: job.complete(2)
        store = getattr(self, source)

        def add(number, directory):
            store.add("blue", JOB_A, number, flink_format.completed_checkpoint(number, self.uri(directory), self.clock.now_ms(), True), uuid.uuid4().hex[:12])

        store.add("blue", JOB_A, GRAPH, flink_format.job_graph("blue", claims=self.uri(path)), uuid.uuid4().hex[:12])
        if is_listed:
            add(1, path)
        return lambda: add(2, self.checkpoint(f"{self.cp1}/{JOB_A}", 2))

    def expire(self, *options):
        return self.holdfast("gc", "run", "--folder", self.uri(self.storage.root), *MONTH, "--savepoints-older-than", "30d", "--holdfast",
                             *self.kubernetes.options, *self.zookeeper.options, "--apply", "--yes", *options)

    def test_a_listed_job_keeps_the_snapshot_behind_a_renamed_restore_path(self):
        for source, is_listed, name in itertools.product(("holdfast", "kubernetes", "zookeeper"), (False, True), ("restore", "restore/chk-1")):
            self.sandbox.reset({})
            savepoint, _ = self.savepoints()
            checkpoint, _ = self.ended(self.cp1, JOB_C)
            path = f"{self.sandbox.work}/pod/{name}"
            os.makedirs(path)
            complete = self.later(lambda: self.start(source, path, is_listed))
            later = self.savepoint("savepoint-cccccc-0123456789ab", days=40)
            self.check(path in self.expire().output, f"{source}, {is_listed}: the restore path is not reported")
            self.assertNotEqual(self.holdfast("checkpoints", "delete", checkpoint, "--ended", "--holdfast", *self.kubernetes.options, *self.zookeeper.options, "--yes").code, 0)
            self.assert_intact(savepoint)
            self.assert_intact(checkpoint)
            if not is_listed:  # a listed checkpoint that is missing keeps all state files
                self.assert_deleted(later + "/_metadata")
                complete()
                self.expire()
                self.assert_deleted(savepoint + "/_metadata", checkpoint + "/_metadata")

    def test_a_job_that_has_failed_keeps_it_for_one_retention_period(self):
        savepoint, _ = self.savepoints()
        os.makedirs(path := f"{self.sandbox.work}/pod/restore")
        self.later(lambda: PluginJob(self, "blue", JOB_A, self.cp1, submit=False).end_before_first_checkpoint(path))
        self.expire()
        self.assert_intact(savepoint)
        self.clock.advance(wall=31 * DAY)
        self.expire()
        self.assert_deleted(savepoint + "/_metadata")

    def test_other_snapshots_expire_if_the_restore_path_cannot_be_one_of_them(self):
        for case in "copy", "bucket", "unclaimed", "own checkpoint":
            self.sandbox.reset({}, in_bucket=case == "bucket")
            original, unused = self.savepoints()
            self.ended(self.cp1, JOB_C, days=0)
            path = f"{self.sandbox.work}/pod/restore"
            shutil.copytree(original, path) if case in ("copy", "bucket") else os.makedirs(path)
            job = PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
            job.session.call("PUT", f"/graphs/{JOB_A}", flink_format.job_graph("blue", claims="file:" + path))
            if case == "own checkpoint":
                job.register(self.checkpoint(self.cp1, 2))
            self.expire(*("--unclaimed",) * (case == "unclaimed"))
            self.assert_deleted(unused + "/_metadata")

    def test_a_mirror_keeps_the_restore_point_behind_it(self):
        mirror = f"{self.storage.root}/mirror"
        line = "checkpoints", "mirror", self.uri(self.cp2), "file:" + mirror, "--keep", "1", "--holdfast"
        self.checkpoint(f"{self.cp2}/{JOB_C}", 1)
        self.prepare(*line)
        os.makedirs(path := f"{self.sandbox.work}/pod/restore")
        complete = self.later(lambda: self.start("holdfast", path))
        for number, expected in (2, [1, 2]), (3, [1, 3]), (4, [4]):
            self.clock.advance(wall=30 * DAY)
            if number == 4:
                complete()
            self.checkpoint(f"{self.cp2}/{JOB_C}", number)
            self.holdfast(*line)
            self.assertEqual(sorted(flink_format.checkpoint_number(each.read_bytes()) for each in Path(mirror).rglob("_metadata")), expected, self.explain(""))

    def test_a_purge_keeps_a_checkpoint_from_which_a_later_job_may_start(self):
        for command in "delete", "expire":
            self.sandbox.reset({})
            checkpoint = self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
            self.clock.advance(wall=40 * DAY)
            self.prepare("checkpoints", "delete", checkpoint, "--ended", "--holdfast", "--yes") if command == "delete" else self.expire()
            self.assert_deleted(checkpoint + "/_metadata")
            os.makedirs(path := f"{self.sandbox.work}/pod/restore")
            complete = self.later(lambda: self.start("holdfast", path))
            purge = "gc", "purge", "--folder", self.storage.root, "--holdfast", *self.kubernetes.options, *self.zookeeper.options, "--older-than", "0s", "--yes"
            self.assertEqual(self.holdfast(*purge).code, 8, self.explain(command))
            complete()
            self.prepare(*purge)

    def test_a_link_on_this_host_may_have_another_target_on_that_of_the_job(self):
        for source in "holdfast", "zookeeper", "unnamed":
            self.sandbox.reset({})
            used, other = self.savepoints()
            self.ended(self.cp1, JOB_C)
            os.symlink(other, link := f"{self.sandbox.work}/latest")
            self.record("blue", JOB_A, link) if source == "unnamed" else self.start(source, link)
            self.expire()
            self.assert_intact(used)
            self.assert_intact(other)

    def test_the_clock_of_the_snapshot_may_be_ahead(self):
        self.ended(self.cp1, JOB_C)
        os.makedirs(path := f"{self.sandbox.work}/pod/restore")
        self.start("zookeeper", path)
        self.storage.snapshot()
        self.clock.advance(wall=30)
        used = self.savepoint("savepoint-cccccc-0123456789ab")
        self.expire()
        self.assert_intact(used)

    def test_a_resource_of_the_operator_keeps_it_until_its_cluster_has_other_state(self):
        for state in "none", "checkpoint", "savepoint":
            self.sandbox.reset({})
            used, latest = self.savepoints()
            self.ended(self.cp1, JOB_C)
            os.makedirs(path := f"{self.sandbox.work}/pod/restore")
            self.kubernetes.add_flink_deployment("blue", suspended=True)
            resource = self.kubernetes.api.resources["flinkdeployments", "blue"]
            resource["spec"]["job"]["initialSavepointPath"] = self.uri(path)
            if state == "checkpoint":
                self.store_job(self.kubernetes, "blue", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 2))
            elif state == "savepoint":
                resource["status"]["jobStatus"] = {"upgradeSavepointPath": self.uri(latest)}
            self.expire()
            self.assert_intact(used) if state == "none" else self.assert_deleted(used + "/_metadata")

    def test_other_state_does_not_replace_the_next_start_of_a_resource(self):
        for reconciled_nonce, resumes_from_path, is_kept in (1, False, True), (None, False, True), (2, True, True), (2, False, False):
            self.sandbox.reset({})
            used, latest = self.savepoints()
            self.ended(self.cp1, JOB_C)
            os.makedirs(path := f"{self.sandbox.work}/pod/restore")
            self.kubernetes.add_flink_deployment("blue", suspended=True)
            resource = self.kubernetes.api.resources["flinkdeployments", "blue"]
            resource["spec"]["job"].update(initialSavepointPath=self.uri(path), savepointRedeployNonce=2)
            resource["status"].update(
                jobStatus={"upgradeSavepointPath": self.uri(path if resumes_from_path else latest), "savepointInfo": {"lastSavepoint": {"location": self.uri(latest)}}},
                reconciliationStatus={"lastReconciledSpec": json.dumps({"spec": {"job": {"savepointRedeployNonce": reconciled_nonce}}})})
            self.expire()
            self.assert_intact(used) if is_kept else self.assert_deleted(used + "/_metadata")
