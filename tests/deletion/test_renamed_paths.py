"""A mount on the job's host can rename its restore path. The root of a listed job then does not show which snapshot the job needs."""
import itertools
import json
import os
import re
import shutil
import uuid
from pathlib import Path

from tests.deletion import flink_format
from tests.deletion.clock import DAY
from tests.deletion.ha_store import GRAPH, Pointer
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_daemon_records import WithRecorder
from tests.deletion.test_retention import JOB_C, MONTH

#: For each source, the options of a JobManager in application mode whose job is JOB_A in the cluster blue.
OWN_JOB = {source: [f"-Dhigh-availability.type={service}", "-Dhigh-availability.cluster-id=blue", "-Dkubernetes.cluster-id=blue", "-Dholdfast.owner=first", "--job-id", JOB_A]
           for source, service in (("holdfast", "io.holdfast.flink.HoldfastHaServicesFactory"), ("kubernetes", "kubernetes"), ("zookeeper", "zookeeper"))}


class WithRenamedPaths(WithRecorder):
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

    def resource(self, path, job=None, reconciled=None, **job_status):
        self.kubernetes.add_flink_deployment("blue", suspended=False)
        resource = self.kubernetes.api.resources["flinkdeployments", "blue"]
        resource["spec"]["job"].update(initialSavepointPath=self.uri(path), **job or {})
        resource["status"].update(jobStatus={"jobId": JOB_A, **job_status},
                                  reconciliationStatus={"lastReconciledSpec": json.dumps({"spec": {"job": reconciled or {}}})})
        return resource

    def renamed(self):
        """Returns the path, the savepoint behind it, and another savepoint."""
        self.sandbox.reset({})
        used, other = self.savepoints()
        self.ended(self.cp1, JOB_C)
        os.makedirs(path := f"{self.sandbox.work}/pod/restore")
        return path, used, other

    def assert_kept(self, snapshot, is_kept, case):
        self.expire()
        self.assertEqual(os.path.exists(snapshot + "/_metadata"), is_kept, self.explain(str(case)))


class RenamedPaths(WithRenamedPaths):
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

    def test_a_resource_of_the_operator_keeps_it_until_its_job_has_a_checkpoint(self):
        for case in "none", "own", "other job", "deleted", "unsubmitted", "link":
            path, used, other = self.renamed()
            self.resource(path, **{"jobId": None} if case == "unsubmitted" else {})
            if case == "link":
                os.rmdir(path)
                os.symlink(other, path)
            elif case == "deleted":
                job = PluginJob(self, "blue", JOB_A, self.cp1)
                self.commit(job)
                job.suspend()
                self.prepare("clusters", "delete", "blue", "--yes")
            elif case != "none":
                job = JOB_B if case == "other job" else JOB_A
                self.store_job(self.kubernetes, "blue", job, self.checkpoint(f"{self.cp1}/{job}", 2))
            self.assert_kept(used, case != "own", case)

    def test_only_the_path_from_which_the_operator_restores_counts(self):
        """The job has a checkpoint if its next start does not use it."""
        nonce, suspended = "savepointRedeployNonce", {"state": "suspended"}
        for case in ((None, None, "renamed", False, True), (None, None, "other", False, False), (None, None, None, False, False),
                     ({nonce: 2}, {nonce: 2}, "renamed", False, True), ({nonce: 2}, {nonce: 2}, "other", False, False),
                     ({nonce: 2}, {nonce: 1}, "other", True, True), ({nonce: 0}, {nonce: None}, "other", True, True),
                     (suspended, suspended, "renamed", True, True), (None, suspended, "renamed", True, True), (suspended, suspended, "other", True, False)):
            job, reconciled, upgrade_path, has_checkpoint, is_kept = case
            path, used, other = self.renamed()
            self.resource(path, job, reconciled, upgradeSavepointPath=upgrade_path and self.uri(path if upgrade_path == "renamed" else other),
                          savepointInfo={"lastSavepoint": {"location": self.uri(other)}})
            if has_checkpoint:
                self.store_job(self.kubernetes, "blue", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 2))
            self.assert_kept(used, is_kept, case)

    def test_a_workload_keeps_it_until_its_cluster_has_a_checkpoint(self):
        for case in ((["standalone-job", "--fromSavepoint", "PATH"], "", False, True),
                     (["sh", "-c", "bin/standalone-job.sh start-foreground -s $SETTING"], "PATH", False, True),
                     (["standalone-job", "-Dexecution.state-recovery.path=PATH"], "", False, True),
                     (["standalone-job"], "execution.savepoint.path: PATH", False, True),
                     (["standalone-job"], "execution:\n  savepoint:\n    ignore-unclaimed-state: true\n    path: PATH", False, True),
                     (["standalone-job"], "execution.savepoint:\n  # a comment\n  path: >-\n    PATH", False, True),
                     (["sql-client.sh"], "SET 'execution.savepoint.path' = 'PATH';", False, True),
                     (["sh", "-c", 'FROM="PATH"\nflink run -j a.jar -s \\\n  "$FROM"'], "", False, True),
                     (["standalone-job"], "# execution.savepoint.path: PATH\na: b # --fromSavepoint PATH", False, False),
                     (["flink", "run", "-d", "/a.jar", "-s", "/etc/schema"], "", False, False),
                     (["sh", "-c", "useradd -s /bin/bash a; du -h -s PATH; exec tini -s /start.sh"], "", False, False),
                     (["sh", "-c", 'flink run ${SETTING:+-s "${SETTING:?}"} a.jar'], "PATH", False, True),
                     (["sh", "-c", 'OPTIONS="-s $SETTING"; flink run $OPTIONS a.jar'], "PATH", False, True),
                     (["/entrypoint.sh", "-s", "PATH"], "", False, True),
                     (["curl", "-d", '{"savepointPath":"PATH"}'], "", False, True),
                     (["flink", "stop", "--savepointPath", "PATH"], "", False, False),
                     (["sh", "-c", 'start() { flink run -s "$FROM"; }', "FROM=PATH"], "", False, True),
                     (["flink", "run", *OWN_JOB["kubernetes"], "-s", "PATH"], "", True, True),
                     (["standalone-job", *OWN_JOB["kubernetes"], "-s", "PATH"], "", True, False),
                     (["sh", "-c", "ln -s PATH /a; standalone-job.sh -Dstate.savepoints.dir=PATH"], "", False, False)):
            arguments, setting, has_checkpoint, is_kept = case
            path, used, _ = self.renamed()
            self.kubernetes.add_workload("deployments", "orders", {"args": [each.replace("PATH", path) for each in arguments],
                                                                   "env": [{"name": "SETTING", "value": setting.replace("PATH", path)}]})
            if has_checkpoint:
                self.kubernetes.api.resources["deployments", "orders"]["status"] = {"readyReplicas": 1}
                self.store_job(self.kubernetes, "blue", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 2))
            self.assert_kept(used, is_kept, case)

    def test_the_shared_files_of_a_trashed_checkpoint_remain_for_a_waiting_job(self):
        sources = "--holdfast", *self.kubernetes.options, *self.zookeeper.options
        for (is_renamed, in_bucket, source), case in itertools.product(((True, False, "holdfast"), (False, False, "zookeeper"), (False, True, "holdfast")), ("retention", "sweep", "purge")):
            self.sandbox.reset({}, in_bucket=in_bucket)
            shared = self.state_file(f"{self.cp1}/{JOB_C}/shared")
            checkpoint = self.checkpoint(f"{self.cp1}/{JOB_C}", 1, [shared])
            self.storage.snapshot()
            self.clock.advance(wall=40 * DAY)
            outputs = [self.prepare("checkpoints", "delete", self.uri(checkpoint), "--ended", *sources, "--apply", "--yes").output]
            self.assert_exist(shared)
            if case == "purge":
                outputs.insert(0, self.expire().output)
                self.assert_deleted(shared)
            os.makedirs(path := f"{self.sandbox.work}/pod/restore")
            self.later(lambda: self.start(source, path if is_renamed else checkpoint))
            if case == "retention":
                self.expire("--delete")
            elif case == "sweep":
                self.holdfast("gc", "run", self.uri(os.path.dirname(checkpoint)), *sources, "--apply", "--delete", "--yes")
            self.holdfast("gc", "purge", "--folder", self.uri(self.storage.root), *sources, "--older-than", "0s", "--yes")
            for output in outputs:
                self.holdfast("undo", *re.search("holdfast undo (.*)", output)[1].split(), "--yes")
            self.assert_intact(checkpoint)

    def test_an_unmounted_restore_path_of_a_resource_keeps_nothing_once_its_job_has_a_checkpoint(self):
        for kind in "resource", "workload":
            _, used, _ = self.renamed()
            path = "/dev/missing/restore"
            if kind == "resource":
                self.resource(path)
            else:
                self.kubernetes.add_workload("deployments", "orders", {"args": ["standalone-job", *OWN_JOB["holdfast"], "-s", path]})
                self.kubernetes.api.resources["deployments", "orders"]["status"] = {"readyReplicas": 1}
            self.expire()
            self.assertIn("2 savepoint(s)", self.expire("--unclaimed").output)
            self.assert_intact(used)
            PluginJob(self, "blue", JOB_A, self.cp1).complete(1)
            self.assertEqual(self.expire().code, 0, self.explain(kind))
            self.assert_deleted(used + "/_metadata")

    def test_a_configuration_file_of_a_workload_is_parsed(self):
        for text in '{"execution.savepoint.path":"%s"}', "execution: {state-recovery: {path: %s}}":
            path, used, _ = self.renamed()
            self.kubernetes.api.store("configmaps", {"metadata": {"name": "conf"}, "data": {"config.yaml": text % path}})
            self.kubernetes.add_workload("deployments", "orders", {}, [{"name": "conf", "configMap": {"name": "conf"}}])
            self.assert_kept(used, True, text)

    def test_a_permanent_sweep_keeps_the_shared_files_of_a_workloads_trashed_checkpoint(self):
        shared = self.state_file(f"{self.cp1}/{JOB_C}/shared")
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_C}", 1, [shared])
        self.clock.advance(wall=40 * DAY)
        options = "--ended", "--holdfast", *self.kubernetes.options, "--apply", "--yes"
        self.prepare("checkpoints", "delete", checkpoint, *options)
        self.kubernetes.add_workload("deployments", "orders", {"args": ["standalone-job", "-s", checkpoint]})
        self.prepare("gc", "run", os.path.dirname(checkpoint), *options, "--delete")
        self.assert_exist(shared)
        self.prepare("gc", "run", os.path.dirname(checkpoint), *options, "--delete", "--unclaimed")
        self.assert_deleted(shared)

    def test_a_pod_counts_if_its_replica_set_has_no_deployment(self):
        for label, is_kept in ("rollouts-pod-template-hash", True), ("pod-template-hash", False):
            _, used, _ = self.renamed()
            self.kubernetes.api.store("pods", {
                "metadata": {"name": "orders-1", "labels": {label: "1"}, "ownerReferences": [{"kind": "ReplicaSet", "name": "orders", "controller": True}]},
                "spec": {"containers": [{"name": "main", "image": "flink", "args": ["standalone-job", "-s", used]}]}})
            self.assert_kept(used, is_kept, label)
