"""A workload whose restore path a script or a Secret supplies, and the annotation that states such a path."""
import itertools
import os
import re
from pathlib import Path

from tests.deletion.clock import DAY
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_renamed_paths import OWN_JOB, WithRenamedPaths
from tests.deletion.test_retention import JOB_C

COMPUTED = ["sh", "-c", "standalone-job.sh -Dkubernetes.cluster-id=blue -s $(latest.sh)"]
STORAGES = {}, {"in_bucket": True}, {"in_hdfs": True}


class UnknownStarts(WithRenamedPaths):
    def standby(self, annotation=None, plural="deployments", arguments=COMPUTED):
        self.kubernetes.add_workload(plural, "orders", {"args": arguments})
        workload = self.kubernetes.api.resources[plural, "orders"]
        if annotation is not None:
            workload["metadata"]["annotations"] = {"holdfast.io/restore-path": annotation}
        return workload

    def sources(self):
        return "--holdfast", *self.kubernetes.options, *self.zookeeper.options

    def exists(self, *snapshots):
        files = self.storage.snapshot()
        return [snapshot + "/_metadata" in files for snapshot in snapshots]

    def purge(self):
        self.clock.advance(wall=DAY)
        return self.holdfast("gc", "purge", "--folder", self.uri(self.storage.root), *self.sources(), "--unclaimed", "--older-than", "0s", "--yes")

    def test_it_keeps_all_snapshots_until_the_suggested_option_releases_them(self):
        for storage in STORAGES:
            self.sandbox.reset({}, **storage)
            (checkpoint, _), (savepoint, _) = self.ended(self.cp1, JOB_C), self.savepoints()
            self.standby()
            suggested = re.search("Deployment default/orders may start .* add (--unrelated [^ .\\n]+)", self.expire().output)
            self.assertEqual((bool(suggested), self.exists(checkpoint, savepoint)), (True, [True, True]), self.explain(str(storage)))
            self.assertNotIn("no effect", self.expire(*suggested[1].split()).output)
            self.assertEqual(self.exists(checkpoint, savepoint), [False, False], self.explain(str(storage)))

    def test_an_annotated_directory_keeps_only_its_snapshots(self):
        for storage, form in itertools.product(STORAGES, ("{}", " {}/ ,none", '"{}"')):
            self.sandbox.reset({}, **storage)
            lender, borrowed = self.ended(self.cp2, JOB_B)
            used, _ = self.ended(self.cp1, JOB_C, [borrowed])
            sibling, _ = self.ended(self.cp1 + "-old", JOB_A)
            self.standby(form.format(self.uri(self.cp1)))
            self.expire()
            self.assertEqual(self.exists(used, lender, sibling), [True, False, False], self.explain(f"{storage}, {form}"))
            self.assert_intact(used)

    def test_an_annotation_counts_without_a_restore_option(self):
        for case in "snapshot", "template", "root", "resource":
            self.sandbox.reset({}, in_bucket=case == "root")
            used, other = self.savepoints()
            holder = self.resource("") if case == "resource" else self.standby(arguments=["/entrypoint.sh"])
            holder = holder["spec"]["template"] if case == "template" else holder
            value = "/".join(self.uri(used).split("/")[:3]) if case == "root" else self.uri(used) + "/_metadata"
            holder.setdefault("metadata", {})["annotations"] = {"holdfast.io/restore-path": value}
            self.expire()
            self.assertEqual(self.exists(used, other), [True, case == "root"], self.explain(case))

    def test_an_annotation_that_shows_no_directory_here_keeps_everything(self):
        for annotation, is_kept in (("None", False), ("unknown://other/state", False), ("s3://missing/state", True), ("", True), ("savepoints", True), ("s3://other/*/chk", True),
                                    ("s3://other/$JOB", True), ("s3://other/a s3://other/b", True), ("/pod/savepoints", True)):
            _, used, _ = self.renamed()
            self.standby(annotation)
            self.assert_kept(used, is_kept, annotation)

    def test_an_annotation_overrides_a_renamed_path_but_not_a_named_snapshot(self):
        path, used, other = self.renamed()
        self.standby("none", arguments=["standalone-job", "-s", path, "--compare", other])
        self.expire()
        self.assertEqual(self.exists(used, other), [False, True], self.explain(""))

    def test_a_pod_follows_its_owner(self):
        for annotation in "none", None:
            _, used, _ = self.renamed()
            arguments = ["sh", "-c", "flink run -s $(latest.sh) a.jar"]
            spec = self.standby(annotation, "daemonsets", arguments)["spec"]["template"]["spec"]
            self.kubernetes.api.store("pods", {"metadata": {"name": "orders-x", "ownerReferences": [{"kind": "DaemonSet", "name": "orders"}]}, "spec": spec})
            self.expire(*("--unrelated", "default/orders") * (annotation is None))
            self.assert_deleted(used + "/_metadata")

    def test_only_a_running_application_with_a_listed_checkpoint_keeps_nothing(self):
        cases = ("holdfast", 1, "", False), ("kubernetes", 1, "", False), ("zookeeper", 1, "", False), ("kubernetes", 0, "", True), ("holdfast", 1, "client", True), ("holdfast", 1, "session", True)
        for (source, ready, role, is_kept), path in itertools.product(cases, ("$(latest.sh)", "/restore")):
            _, used, _ = self.renamed()
            program = {"client": "flink run", "session": "sql-client.sh"}.get(role, "standalone-job.sh")
            self.standby(arguments=["sh", "-c", f"{program} {' '.join(OWN_JOB[source])} -Dexecution.savepoint.path={path}"])["status"] = {"readyReplicas": ready}
            if source == "holdfast":
                PluginJob(self, "blue", JOB_A, self.cp1).complete(1)
            else:
                self.store_job(getattr(self, source), "blue", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 2))
            self.assert_kept(used, is_kept, (source, ready, role, path))

    def test_only_a_checkpoint_of_its_own_job_ends_the_protection(self):
        derived = "00000000002e305a" + "0" * 16  # the hash of "blue"
        service, *named, option, _ = OWN_JOB["kubernetes"]
        for case in (("kubernetes", JOB_A, [service, *named, option, JOB_B], True), ("kubernetes", JOB_A, [service, *named], True), ("kubernetes", derived, [service, *named], False),
                     ("kubernetes", derived, [service, *named, "--job-id=$(ID)"], True), ("kubernetes", derived, [service, named[1]], True),
                     ("kubernetes", JOB_A, [service, *named, "-D$internal.pipeline.job-id=" + JOB_A], False), ("kubernetes", JOB_A, [*named, option, JOB_A], True),
                     ("kubernetes", JOB_A, [*OWN_JOB["kubernetes"], "-Dkubernetes.namespace=staging"], True), ("zookeeper", JOB_A, OWN_JOB["kubernetes"], True),
                     ("holdfast", JOB_A, [*OWN_JOB["holdfast"], "-Dholdfast.namespace=staging"], True), ("kubernetes", JOB_A, OWN_JOB["holdfast"], True)):
            source, job, options, is_kept = case
            _, used, _ = self.renamed()
            self.standby(arguments=["standalone-job", *options, "-s", "$(FROM)"])["status"] = {"readyReplicas": 1}
            if source == "holdfast":
                PluginJob(self, "blue", job, self.cp1).complete(1)
            else:
                self.store_job(getattr(self, source), "blue", job, self.checkpoint(f"{self.cp1}/{job}", 2))
            self.assert_kept(used, is_kept, case)

    def test_the_checkpoint_of_a_previous_owner_does_not_end_the_protection(self):
        _, used, _ = self.renamed()
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        job.complete(1)
        job.suspend()
        self.standby(arguments=["standalone-job", *OWN_JOB["holdfast"], "-s", "$(FROM)"])["status"] = {"readyReplicas": 1}
        self.assert_kept(used, True, "")

    def test_the_checkpoint_of_a_running_cluster_with_another_owner_does_not_end_the_protection(self):
        for uid, is_kept in ("first", False), ("second", True):
            _, used, _ = self.renamed()
            PluginJob(self, "blue", JOB_A, self.cp1, owner="first").complete(1)
            workload = self.standby(arguments=["standalone-job", *OWN_JOB["holdfast"], "-Dholdfast.owner=auto", "-s", "$(FROM)"])
            workload["metadata"]["uid"], workload["status"] = uid, {"readyReplicas": 1}
            self.assert_kept(used, is_kept, uid)

    def test_an_annotation_on_one_pod_of_a_workload_counts(self):
        for owner, labels in ("StatefulSet", {}), ("Job", {}), ("ReplicaSet", {"pod-template-hash": "1"}):
            self.sandbox.reset({})
            used, other = self.savepoints()
            self.kubernetes.api.store("pods", {"metadata": {"name": "orders-0", "labels": labels, "ownerReferences": [{"kind": owner, "name": "orders"}],
                                                            "annotations": {"holdfast.io/restore-path": self.uri(used)}}, "spec": {"containers": []}})
            self.expire()
            self.assertEqual(self.exists(used, other), [True, False], self.explain(owner))

    def test_unclaimed_overrides_no_workload_and_all_are_named(self):
        _, used, _ = self.renamed()
        self.standby()
        self.kubernetes.add_workload("statefulsets", "billing", {"args": ["standalone-job", "-Dkubernetes.cluster-id=blue", "-s", "$(FROM)"]})
        self.assertIn("StatefulSet default/billing", self.expire("--unclaimed").output)
        self.expire("--unclaimed", "--unrelated", "default/orders")
        self.assert_intact(used)

    def test_an_annotation_or_unrelated_releases_the_renamed_path_of_a_resource(self):
        for annotation in "none", None:
            path, used, _ = self.renamed()
            self.resource(path, {"state": "suspended"})["metadata"]["annotations"] = {"holdfast.io/restore-path": annotation} if annotation else {}
            self.assertEqual(self.expire(*("--unrelated", "default/blue") * (annotation is None)).code, 0, self.explain(""))
            self.assert_deleted(used + "/_metadata")

    def test_a_workload_that_only_shares_the_configuration_keeps_nothing(self):
        for arguments, is_kept in ((["bash", "-c", "exec /docker-entrypoint.sh taskmanager"], False), (["/opt/flink/bin/taskmanager.sh", "start-foreground"], False),
                                   (["history-server"], False), (["holdfast", "prune", "--flink-conf", "/conf"], False),
                                   (["/start.sh", "-Dtaskmanager.numberOfTaskSlots=2", "/data/taskmanager/x"], True), (["sh", "-c", "taskmanager.sh start; standalone-job.sh start"], True)):
            _, used, _ = self.renamed()
            self.kubernetes.api.store("configmaps", {"metadata": {"name": "conf"}, "data": {"config.yaml": "execution.savepoint.path: ${SP}"}})
            self.kubernetes.add_workload("deployments", "orders", {"args": arguments}, [{"name": "conf", "configMap": {"name": "conf"}}])
            self.assert_kept(used, is_kept, arguments)

    def test_a_mistyped_directory_keeps_everything(self):
        for storage in STORAGES:
            self.sandbox.reset({}, **storage)
            used, _ = self.savepoints()
            self.standby(self.uri(os.path.dirname(used)[:-1]))
            self.assertIn("Correct its annotation", self.expire().output)
            self.assert_intact(used)

    def test_the_forms_of_a_computed_path(self):
        secret = {"name": "SP", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}
        for form in (["--job-classname", "a.B", "-s", "$(SP)"], ["python", "-c", 'post(flink, json={"savepointPath": sp})'],
                     ["sh", "-c", "latest.sh | xargs standalone-job.sh --fromSavepoint"], ["sh", "-c", "latest.sh | xargs -I{} flink run -s {} a.jar"],
                     ["sh", "-c", "flink run -s s3://bkt/savepoints/savepoint-* a.jar"], ["flink", "run", "-s", "s3://bkt/savepoints/__NAME__", "a.jar"],
                     ["sh", "-c", "yq -i '.execution.savepoint.path = strenv(SP)' config.yaml"], "execution: {savepoint: {path: '${SP}'}}", None):
            self.sandbox.reset({}, in_bucket=True)
            used, _ = self.savepoints()
            if form is None:
                self.kubernetes.add_flink_deployment("blue", True, {"execution.savepoint.path": "${SP}"})
            else:
                self.kubernetes.api.store("configmaps", {"metadata": {"name": "conf"}, "data": {"config.yaml": form if isinstance(form, str) else ""}})
                self.kubernetes.add_workload("deployments", "orders", {"args": [] if isinstance(form, str) else form, "env": [secret]}, [{"name": "conf", "configMap": {"name": "conf"}}])
            self.expire()
            self.assertEqual(self.exists(used), [True], self.explain(str(form)))

    def test_a_deletion_is_refused(self):
        for annotation in None, self.uri(self.cp1):
            self.sandbox.reset({})
            checkpoint, _ = self.ended(self.cp1, JOB_C)
            job = PluginJob(self, "green", JOB_B, self.cp1)
            retained = job.complete(1)
            job.suspend()
            self.clock.advance(wall=DAY)
            self.standby(annotation)
            self.assertEqual(self.holdfast("checkpoints", "delete", checkpoint, "--ended", "--unclaimed", *self.sources(), "--apply", "--yes").code, 5, self.explain(""))
            self.assertIn("default/orders", self.holdfast("clusters", "delete", "green", "--with-files", "--unclaimed", "--kubernetes", "--yes").output)
            self.assertEqual(self.exists(checkpoint, retained), [True, True], self.explain(str(annotation)))

    def test_a_checkpoint_without_a_time_is_not_deleted(self):
        checkpoint, _ = self.ended(self.cp1, JOB_C)
        self.standby()
        os.utime(checkpoint + "/_metadata", (0, 0))
        self.assertEqual(self.holdfast("checkpoints", "delete", checkpoint, "--ended", *self.sources(), "--apply", "--yes").code, 5, self.explain(""))

    def test_a_mirror_whose_source_cannot_be_searched_is_not_deleted(self):
        self.checkpoint(f"{self.cp2}/{JOB_C}", 1)
        self.prepare("checkpoints", "mirror", self.uri(self.cp2), f"file:{self.storage.root}/mirror", *self.sources())
        record, = Path(self.storage.root, "mirror").rglob("*Z-1-*.json")
        record.write_text(record.read_text().replace(self.cp2, "unknown://other/state").replace("file:unknown", "unknown").replace("file://unknown", "unknown"))
        self.storage.snapshot()
        self.clock.advance(wall=DAY)
        deletion = "checkpoints", "delete", str(record.parent), "--ended", *self.sources(), "--apply", "--yes"
        self.assertIn("not checked: whether a job uses its files", self.holdfast(*deletion).output)
        self.standby()
        result = self.holdfast(*deletion, "--unclaimed")
        self.assertEqual((result.code, "default/orders" in result.output, record.exists()), (5, True, True), self.explain(""))

    def test_a_purge_keeps_a_trashed_checkpoint_and_its_shared_files(self):
        for storage, is_annotated, is_swept in itertools.product(STORAGES, (False, True), (False, True)):
            self.sandbox.reset({}, **storage)
            checkpoint, shared = self.ended(self.cp1, JOB_C)
            self.prepare("checkpoints", "delete", self.uri(checkpoint), "--ended", *self.sources(), "--apply", "--yes")
            if is_swept:
                self.expire()
                self.assert_deleted(shared)
            self.standby(self.uri(self.cp1) if is_annotated else None)
            self.expire("--unclaimed")
            self.assertEqual(self.purge().code, 8, self.explain(""))
            names = [os.path.basename(path) for path in self.storage.snapshot()]
            self.assertTrue({"_metadata", os.path.basename(shared)} <= set(names), self.explain(f"{storage}, {is_annotated}, {is_swept}"))

    def test_a_purge_deletes_files_that_no_checkpoint_has_used(self):
        leaked = self.state_file(f"{self.cp1}/{JOB_C}/shared")
        self.clock.advance(wall=2 * DAY)
        self.ended(self.cp1, JOB_C)
        self.standby()
        self.expire()
        self.assertEqual((self.purge().code, list(Path(self.storage.root).rglob(os.path.basename(leaked)))), (0, []), self.explain(""))

    def test_a_mirror_rotates_but_is_not_deleted(self):
        mirror = f"{self.storage.root}/mirror"
        self.standby()
        for number in 1, 2:
            self.checkpoint(f"{self.cp2}/{JOB_C}", number)
            self.clock.advance(wall=DAY)
            self.prepare("checkpoints", "mirror", self.uri(self.cp2), "file:" + mirror, "--keep", "1", *self.sources())
        point, = Path(mirror).rglob("_metadata")
        self.clock.advance(wall=DAY)
        self.assertEqual(self.holdfast("checkpoints", "delete", str(point.parent.parent), "--ended", "--unclaimed", *self.sources(), "--apply", "--yes").code, 5, self.explain(""))
