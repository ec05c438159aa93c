"""`holdfast orphans -f`: verdicts on what kubectl has written into files, without a server. The situations are those that operators of
Flink have reported: owners at rest whose cluster-id stands in any place of a manifest, leftovers of several layouts, broken pointers."""
import json
import os
import subprocess
import time
import unittest
from typing import Any

from tests.gc.test_gc_cli import metadata
from tests.lib import flink_ha, messages
from tests.lib.leftovers import Leftovers, Storage, moment
from tests.orphans.base import BOUND_S, CLI, Base

INVALID, NOT_FOUND = 2, 4
MANY_DAYS_S = 40 * 86400
Json = dict[str, Any]


def thing(kind: str, name: str, version: str = "v1", labels: Json | None = None, **more: Any) -> Json:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "flink", "uid": f"uid-{name}", "labels": labels or {},
                                                              "creationTimestamp": moment(MANY_DAYS_S)}, **more}


def workload(kind: str = "Deployment", version: str = "apps/v1", replicas: int = 0, spec: Json | None = None, **container: Any) -> Json:
    """A JobManager, with nothing but what is given to tell its cluster-id."""
    pod = {"containers": [{"name": "jobmanager", "args": ["jobmanager"], **container}], **(spec or {})}
    return thing(kind, "night", version, status={"readyReplicas": replicas}, spec={
        "replicas": replicas, "template": {"metadata": {"labels": {"component": "jobmanager"}}, "spec": pod}})


def mounted(name: str) -> Json:
    return {"volumes": [{"name": "conf", "configMap": {"name": name}}]}


def flink(state: str) -> Json:
    return thing("FlinkDeployment", "app", "flink.apache.org/v1beta1", spec={"job": {"state": state, "upgradeMode": "last-state"}},
                 status={"lifecycleState": state.upper()})


FLAT = {"flink-conf.yaml": "high-availability.type: kubernetes\nkubernetes.cluster-id: app\n"}
NESTED = {"config.yaml": "kubernetes:\n  cluster-id: app\n"}
AS_VARIABLE = {"FLINK_PROPERTIES": FLAT["flink-conf.yaml"]}
REVIVED = "leftover-would-revive"


class Files(Base):
    def setUp(self) -> None:
        super().setUp()
        self.storage = Storage(self.scratch / "ha")
        self.file = self.scratch / "cluster.json"

    def access(self) -> list[Any]:
        return ["-f", self.file]

    def maps(self, cluster: str = "app", **more: Any) -> list[Json]:
        self.left = left = Leftovers(self.storage, cluster, renewed_s=MANY_DAYS_S, **more)
        for each in left.config_maps():
            each["metadata"].update(namespace="flink", uid=each["metadata"]["name"], resourceVersion="7", creationTimestamp=moment(MANY_DAYS_S))
        return left.config_maps()

    def save(self, *items: Json) -> None:
        self.file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}), "utf-8")

    def verdict(self, *items: Json) -> str:
        self.save(*items)
        found, = self.json("list", "--all", "--complete", "--storage-dir", f"file:{self.storage.folder}")["clusters"]
        return str(found["verdict"])

    def test_reported_situations_have_their_verdicts(self) -> None:
        settings = thing("ConfigMap", "conf", data=FLAT)
        named = {"name": "conf", "key": "FLINK_PROPERTIES"}
        elsewhere = workload(args=["standalone-job", "-Dkubernetes.cluster-id=app", "-Dkubernetes.namespace=flink"])
        elsewhere["metadata"]["namespace"] = "other"
        rows: list[tuple[str, list[Json], str]] = [
            ("the owner is in another namespace", [elsewhere], "suspended"),
            ("nothing is left but the metadata", [], REVIVED),
            ("settings are mounted, scaled to zero", [settings, workload(spec=mounted("conf"))], "suspended"),
            ("nested settings", [thing("ConfigMap", "conf", data=NESTED), workload(spec=mounted("conf"))], "suspended"),
            ("a variable out of a ConfigMap", [thing("ConfigMap", "conf", data=AS_VARIABLE), workload(
                env=[{"name": "FLINK_PROPERTIES", "valueFrom": {"configMapKeyRef": named}}])], "suspended"),
            ("the environment out of a ConfigMap", [thing("ConfigMap", "conf", data=AS_VARIABLE), workload(
                envFrom=[{"configMapRef": {"name": "conf"}}])], "suspended"),
            ("in the arguments", [workload("StatefulSet", args=["standalone-job", "-Dkubernetes.cluster-id=app"])], "suspended"),
            ("OpenShift", [settings, workload("DeploymentConfig", "apps.openshift.io/v1", spec=mounted("conf"))], "suspended"),
            ("it runs", [settings, workload(replicas=1, spec=mounted("conf"))], "live"),
            ("another cluster's", [thing("ConfigMap", "conf", data={"config.yaml": "kubernetes.cluster-id: b"}), workload(spec=mounted("conf"))],
             REVIVED),
            ("settings that are not in the files", [workload(spec=mounted("conf"))], "unknown"),
            ("settings in a Secret", [workload(spec={"volumes": [{"name": "conf", "secret": {"secretName": "s"}}]})], "unknown"),
            ("suspended by the operator", [flink("suspended")], "suspended"),
            ("a Deployment of another kind's name", [thing("Job", "app", "batch.volcano.sh/v1alpha1", spec={})], REVIVED),
        ]
        for name, owners, verdict in rows:
            with self.subTest(name):
                self.assertEqual(self.verdict(*self.maps(), *owners), verdict)

    def test_the_marker_of_the_plugin_is_not_flink_s_metadata(self) -> None:
        labels = {"app": "app", "type": "flink-native-kubernetes", "holdfast.io/marker": "true"}
        marker = thing("ConfigMap", "app-holdfast-config-map", labels=labels, data={"cluster": "flink/app", "checkpointID-holdfast": "imported"})
        for others in ([], [flink("running")], [flink("suspended")]):
            self.save(marker, *others)
            self.assertEqual(self.json("list", "--all", "--complete")["clusters"], [])
        self.assertEqual(self.verdict(marker, *self.maps()), REVIVED)
        found, = self.json("list", "--all", "--complete")["clusters"]
        self.assertEqual((len(found["objects"]), marker["metadata"]["name"] in found["objects"]), (2, False))

    def test_what_was_left_behind(self) -> None:
        def without_labels(maps: list[Json]) -> list[Json]:
            for each in maps:
                each["metadata"]["labels"] = {}
            return maps

        def owned(maps: list[Json]) -> list[Json]:
            for each in maps:
                each["metadata"]["ownerReferences"] = [{"kind": "FlinkCluster", "name": "app", "uid": "u"}]
            return maps
        for layout in ("1.14", "1.20", "2.2", "2.3"):
            with self.subTest(layout):
                self.assertEqual(self.verdict(*self.maps(layout=layout)), REVIVED)
        for cluster in ("orders.eu-1.v2", "job-0f6ab1b4-96a5-4c3f-9f1e-7a52c1d0e9ab"):
            with self.subTest(cluster):
                self.assertEqual(self.verdict(*self.maps(cluster)), REVIVED)
        self.assertEqual(self.verdict(*self.maps(plan=False)), "leftover-would-override")
        self.assertEqual(self.verdict(*without_labels(self.maps())), REVIVED)
        self.assertEqual(self.verdict(*owned(self.maps())), "unknown")
        foreign = self.maps()
        foreign[0]["binaryData"] = {"x": "eA=="}
        self.assertEqual(self.verdict(*foreign), "unknown")
        maps = self.maps()
        self.left.checkpoints[812].write_bytes(b"")
        self.assertEqual(self.verdict(*maps), "broken-pointer")

    def test_half_of_it_may_still_override(self) -> None:
        """A clean-up that broke off has taken the cluster's own ConfigMap, and left that of a job."""
        for job, verdict in (("", "leftover-would-override"), ("a" * 32, "leftover-harmless")):
            with self.subTest(verdict):
                left = Leftovers(self.storage, "app", renewed_s=MANY_DAYS_S)
                left.job = job or left.job
                rest = [each for each in left.config_maps() if left.job in each["metadata"]["name"]]
                for each in rest:
                    each["metadata"].update(namespace="flink", uid="u", resourceVersion="7", creationTimestamp=moment(MANY_DAYS_S))
                self.assertEqual((len(rest), self.verdict(*rest)), (1, verdict))

    def test_plans_of_two_lines_of_flink(self) -> None:
        """An upgrade to 2.x leaves the one that 1.x has written."""
        maps, old = self.maps(layout="2.2"), Leftovers(self.storage, "app", renewed_s=MANY_DAYS_S)
        maps[0]["data"].update({key: value for key, value in old.config_maps()[0]["data"].items() if key.startswith("jobGraph-")})
        self.assertEqual(self.verdict(*maps), REVIVED)
        self.assertIn("by Flink 2.0 and later", self.run_cli("explain", "flink/app", "--complete"))

    def test_results_of_jobs_count(self) -> None:
        """The next application of that name ends at once, or its JobManager does not start."""
        for dirty, content, verdict in ((True, None, "leftover-would-override"), (False, None, "leftover-would-override"), (True, "", "broken-pointer")):
            with self.subTest(dirty=dirty, content=content):
                maps = self.maps(plan=False, checkpoints=())
                result = self.storage.result("app", self.left.job, dirty=dirty)
                if content is not None:
                    result.write_text(content, "utf-8")
                os.utime(result, (time.time() - MANY_DAYS_S,) * 2)
                self.assertEqual(self.verdict(*maps), verdict)
                result.unlink()

    def test_what_a_session_cluster_left_of_ended_jobs_is_named(self) -> None:
        runs, ended = self.maps(layout="1.14", plan=False), [f"{number:032x}" for number in range(1, 4)]
        for job in ended:
            one = json.loads(json.dumps(runs[-1]))
            one["metadata"]["name"] = one["metadata"]["uid"] = f"app-{job}-jobmanager-leader"
            runs.append(one)
        self.save(*runs, workload(replicas=1, args=["jobmanager", "-Dkubernetes.cluster-id=app"]))
        said = self.run_cli("explain", "flink/app", "--complete")
        for job in ended:
            self.assertRegex(said, f"ended-job +app-{job}-jobmanager-leader belongs to a terminated job")

    def test_what_the_files_do_not_show_is_not_left_over(self) -> None:
        others = [thing("Pod", "web", spec={}), thing("Deployment", "web", "apps/v1", spec={}), thing("StatefulSet", "db", "apps/v1", spec={}),
                  thing("Job", "once", "batch/v1", spec={}), thing("FlinkDeployment", "other", "flink.apache.org/v1beta1", spec={})]
        for missing in range(len(others) + 1):
            self.save(*self.maps(), *others[:missing], *others[missing + 1:])
            found, = self.json("list", "--all")["clusters"]
            self.assertEqual(found["verdict"], REVIVED if missing == len(others) else "unknown")
            said = self.done("list").stderr
            self.assertRegex(said, rf"kubectl get \S*\b{others[missing]['kind'].lower()}s\b\S* -A -o yaml" if missing < len(others) else "not checked: cronjobs, ")
            self.assertEqual("--complete" in said, missing < len(others))
        single = self.scratch / "single.json"
        single.write_text("\n".join(map(json.dumps, self.maps())), "utf-8")
        self.save(*others)
        self.assertIn("configmaps", self.done("explain", "flink/app", "-f", single).stderr)

    def test_a_repair_can_be_looked_at(self) -> None:
        self.save(*self.maps())
        self.left.plan.unlink()
        command = [str(CLI), "repair", "--in", "kubernetes", "-n", "flink", "--cluster-id", "app", "-f", str(self.file), "--complete",
                   "--state-dir", str(self.state)]
        done = subprocess.run([*command, "--dry-run"], capture_output=True, text=True, timeout=BOUND_S, check=True)
        self.assertIn(f"starts without job {self.left.job}", done.stdout)
        done = subprocess.run([*command, "--yes"], capture_output=True, text=True, timeout=BOUND_S, check=False)
        self.assertEqual((done.returncode, "--file without --dry-run" in done.stderr), (INVALID, True))

    def test_what_to_restore_a_job_from(self) -> None:
        def advice(*more: str, code: int = 0, of: tuple[str, ...] = ("flink/app",)) -> subprocess.CompletedProcess[str]:
            command = [str(CLI), "checkpoints", "restore-advice", *of, "-f", str(self.file), "--state-dir", str(self.state), *more]
            done = subprocess.run(command, capture_output=True, text=True, timeout=BOUND_S, check=False)
            self.assertEqual(done.returncode, code, done.stderr)
            return done
        job, other, files, folders = "a" * 32, "b" * 32, {}, {}
        for number in (811, 812):
            folders[number] = self.scratch / job / f"chk-{number}"
            folders[number].mkdir(parents=True)
            (folders[number] / "_metadata").write_bytes(metadata(number))
            files[number] = self.storage.file("app", "completedCheckpoint",
                                              flink_ha.completed_checkpoint(number, f"file:{folders[number]}", 1_700_000_000_000 + number))
        paths = {number: f"file:{path}" for number, path in files.items()}
        self.save(*flink_ha.config_maps("app", {other: paths[811]}, {job: paths}, namespace="flink"))
        found = {each["id"]: each for each in json.loads(advice("-o", "json", code=NOT_FOUND).stdout)["jobs"]}
        self.assertEqual({name: each["state"] for name, each in found.items()}, {job: "no leader", other: "no leader"})
        self.assertEqual(found[job]["restore"]["from"]["path"], f"file:{folders[812]}")
        self.assertIn(f"flink run -d -s file:{folders[812]} ", advice(job).stdout)
        self.assertIn("has no completed checkpoint", advice(other, code=NOT_FOUND).stdout)
        self.assertRegex(advice(code=NOT_FOUND, of=()).stdout, f"(?m)^cluster +flink/app\njob +{job}, no leader\nfrom +file:{folders[812]}\n")
        (folders[812] / "_metadata").unlink()
        self.assertRegex(advice(job).stdout, f"(?m)^from +file:{folders[811]}\nwhich is +checkpoint 811, [0-9]+d old\nbecause +the newer checkpoints were skipped")
        files[811].unlink()
        files[812].unlink()
        self.assertIn(messages.NO_CHECKPOINT_LEFT, advice(job, code=NOT_FOUND).stdout)
        self.save()
        self.assertIn("no HA metadata of a cluster 'app'", advice(code=NOT_FOUND).stderr)

    def test_nothing_is_changed(self) -> None:
        self.save(*self.maps())
        for arguments, words in ((("clean", "flink/app", "--yes"), f"{messages.UNUSED_OPTION} --file"), (("list", "--wait"), "omit --wait"),
                                 (("list", "--zookeeper", "127.0.0.1:1"), "ZooKeeper")):
            self.assertIn(words, self.done(*arguments, code=INVALID).stderr)
        self.run_cli("list", "--complete")
        self.assertFalse((self.state / "orphans").exists())
        self.assertIn("no HA metadata", self.done("explain", "other/app", code=NOT_FOUND).stderr)


if __name__ == "__main__":
    unittest.main()
