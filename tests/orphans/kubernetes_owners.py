"""Clusters that rest, whatever their manifests look like, and HA ConfigMaps that lost their labels: run by test_orphans_kubernetes.py."""
import json
from typing import Any

from tests.lib.failure import wait_until
from tests.lib.kube import Refused
from tests.lib.leftovers import Leftovers
from tests.orphans.base import NOT_FOUND
from tests.orphans.on_kubernetes import OnKubernetes, rules_to

Json = dict[str, Any]


class Manifests(OnKubernetes):
    def settings(self, name: str, **data: str) -> None:
        self.api.call("POST", self.path(), {"metadata": {"name": name}, "data": data})

    def manager(self, name: str, spec: Json | None = None, annotations: Json | None = None, kind: str = "Deployment", group: str = "apps",
                **container: Any) -> None:
        """A JobManager at rest, with nothing but what is given to tell its cluster-id."""
        labels = {"component": "jobmanager", "app": f"flink-{name}"}
        pod = {"containers": [{"name": "jobmanager", "image": "flink:1.20", "args": ["jobmanager"], **container}], **(spec or {})}
        self.api.call("POST", f"/apis/{group}/v1/namespaces/{self.namespace}/{kind.lower()}s", {
            "apiVersion": f"{group}/v1", "kind": kind, "metadata": {"name": name, "labels": labels, "annotations": annotations or {}},
            "spec": {"replicas": 0, "selector": labels if group != "apps" else {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels}, "spec": pod}}})

    def one(self) -> tuple[str, str]:
        """The verdict on the only cluster, and its reasons."""
        found, = self.json("list", "--wait", "--all")["clusters"]
        return found["verdict"], json.dumps(found["reasons"])


class Resting(Manifests):
    def test_settings_are_read_wherever_a_manifest_has_them(self) -> None:
        conf = "high-availability.type: kubernetes\nkubernetes.cluster-id: {}\n"
        self.settings("one", FLINK_PROPERTIES=conf.format("by-key"))
        self.manager("a", env=[{"name": "FLINK_PROPERTIES", "valueFrom": {"configMapKeyRef": {"name": "one", "key": "FLINK_PROPERTIES"}}}])
        self.settings("two", FLINK_PROPERTIES=conf.format("by-environment"))
        self.manager("b", envFrom=[{"configMapRef": {"name": "two"}}])
        self.settings("three", **{"config.yaml": "kubernetes:\n  cluster-id: by-projection\n"})
        self.manager("c", {"volumes": [{"name": "conf", "projected": {"sources": [{"configMap": {"name": "three"}}]}}]})
        self.settings("four", NAME="variable")
        self.manager("d", envFrom=[{"configMapRef": {"name": "four"}, "prefix": "CLUSTER_"}],
                     args=["standalone-job", "-Dkubernetes.cluster-id=by-$(CLUSTER_NAME)"])
        self.manager("e", env=[{"name": "TEAM", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels['component']"}}}],
                     command=["sh", "-c", "bin/jobmanager.sh start-foreground -Dhigh-availability.cluster-id=/by-${TEAM}-${STAGE:-test}"])
        self.manager("f", env=[{"name": "FLINK_CFG_KUBERNETES_CLUSTER__ID", "value": "by-name"}])
        self.settings("seven", **{"kubernetes.cluster-id": "by-entry"})
        self.manager("g", {"volumes": [{"name": "conf", "configMap": {"name": "seven"}}]})
        clusters = ["by-key", "by-environment", "by-projection", "by-variable", "by-jobmanager-test", "by-name", "by-entry"]
        for cluster in clusters:
            self.leftovers(cluster)
        self.assertEqual(self.verdicts("--all"), dict.fromkeys(clusters, "suspended"))
        for cluster in clusters:
            self.assert_not_cleaned(cluster, "suspended")

    def test_settings_that_cannot_be_read_keep_what_may_be_theirs(self) -> None:
        flink_conf = {"volumes": [{"name": "conf", "configMap": {"name": "conf"}}]}
        for why, spec, container in (
                ("Secret hidden", {}, {"envFrom": [{"secretRef": {"name": "hidden"}}]}),
                ("Secret hidden", {}, {"env": [{"name": "FLINK_PROPERTIES", "valueFrom": {"secretKeyRef": {"name": "hidden", "key": "a"}}}]}),
                ("variable NAME", {}, {"args": ["jobmanager", "-Dkubernetes.cluster-id=$(NAME)"]}),
                ("ConfigMap gone", {}, {"envFrom": [{"configMapRef": {"name": "gone"}}]}),
                ("volume conf is not read", {"volumes": [{"name": "conf", "secret": {"secretName": "hidden"}}]}, {}),
                ("not in a ConfigMap", {}, {"args": []}),
                (None, flink_conf, {}),  # all of it was read, and says nothing of high availability
                (None, {}, {"args": ["jobmanager", "-Dkubernetes.cluster-id=another"], "envFrom": [{"secretRef": {"name": "hidden"}}]})):
            with self.subTest(why=why, container=container):
                self.setUp()
                self.leftovers()
                self.settings("conf", **{"flink-conf.yaml": "jobmanager.rpc.address: flink-jobmanager\n"})
                self.manager("rests", spec, **container)
                verdict, reasons = self.one()
                if why is None:
                    self.assertEqual(verdict, "leftover-would-revive", reasons)
                    continue
                self.assertEqual(verdict, "unknown", reasons)
                for part in ("settings-not-read", f"Deployment {self.namespace}/rests may own it", why):
                    self.assertIn(part, reasons)
                self.assert_not_cleaned("my-app", "unknown")

    def test_a_person_can_say_whose_a_workload_is(self) -> None:
        for said, expected in (("my-app", "suspended"), ("another", "leftover-would-revive")):
            with self.subTest(said=said):
                self.setUp()
                self.leftovers()
                self.manager("rests", annotations={"holdfast.io/cluster-id": said}, envFrom=[{"secretRef": {"name": "hidden"}}])
                self.assertEqual(self.one()[0], expected)

    def test_what_runs_leads_or_is_none_of_it(self) -> None:
        self.leftovers()
        self.manager("runs", envFrom=[{"secretRef": {"name": "hidden"}}])
        self.assertEqual(self.one()[0], "unknown")
        self.api.call("PATCH", f"/apis/apps/v1/namespaces/{self.namespace}/deployments/runs/status",
                      {"status": {"replicas": 1, "readyReplicas": 1}}, "application/merge-patch+json")
        self.assertEqual(self.one()[0], "leftover-would-revive")

    def test_a_right_that_is_missing_is_no_absence(self) -> None:
        self.leftovers()
        self.settings("conf", FLINK_PROPERTIES="kubernetes.cluster-id: my-app\n")
        self.manager("rests", envFrom=[{"configMapRef": {"name": "conf"}}])
        self.user = "nobody"
        rules = rules_to("list")
        self.allow("nobody", rules)
        verdict, reasons = self.one()
        self.assertEqual(verdict, "unknown", reasons)
        self.assertIn("ConfigMap conf", reasons)


class OpenShift(Manifests):
    """DeploymentConfigs, which only some clusters have."""

    group = "apps.openshift.io"

    def setUp(self) -> None:
        super().setUp()
        self.leftovers()

    def install(self) -> None:
        self.api.define(self.group, "v1", "DeploymentConfig")
        self.addCleanup(self.remove)

    def remove(self) -> None:
        self.api.call("DELETE", f"/apis/apiextensions.k8s.io/v1/customresourcedefinitions/deploymentconfigs.{self.group}")

        def is_gone() -> bool:
            try:
                self.api.call("GET", f"/apis/{self.group}")
            except Refused as refused:
                return bool(refused.code == 404)
            return False
        wait_until(is_gone, 60, "the kind to go")

    def test_one_at_rest_owns_its_cluster(self) -> None:
        self.install()
        self.manager("other", kind="DeploymentConfig", group=self.group, args=["standalone-job", "-Dkubernetes.cluster-id=my-app"])
        verdict, reasons = self.one()
        self.assertEqual(verdict, "suspended", reasons)
        self.assertIn(f"DeploymentConfig {self.namespace}/other is scaled to zero", reasons)
        self.user = "nobody"
        self.allow("nobody", [rule for rule in rules_to("get", "list") if rule["apiGroups"] != [self.group]])
        verdict, reasons = self.one()
        self.assertEqual(verdict, "unknown", reasons)
        self.assertIn("deploymentconfigs", reasons)

    def test_elsewhere_nobody_needs_the_right(self) -> None:
        self.user = "nobody"
        self.allow("nobody", [rule for rule in rules_to("get", "list") if rule["apiGroups"] != [self.group]])
        self.assertEqual(self.one()[0], "leftover-would-revive")


class Labels(OnKubernetes):
    """Flink reads its ConfigMaps by name: those that were restored by hand have no labels."""

    def unlabelled(self, left: Leftovers, namespace: str) -> Leftovers:
        for each in left.config_maps():
            each["metadata"]["labels"].clear()
        return left.put(self.api, namespace)

    def test_names_are_enough(self) -> None:
        for layout in ("1.14", "1.20", "2.2"):
            self.unlabelled(Leftovers(self.storage, f"app-{layout.replace('.', '-')}", layout=layout), self.namespace)
        self.api.call("POST", self.path(), {"metadata": {"name": "prod-cluster-config-map"}, "data": {"region": "eu"}})
        clusters = ["app-1-14", "app-1-20", "app-2-2"]
        self.assertEqual(self.verdicts(), dict.fromkeys(clusters, "leftover-would-revive"))
        self.assertIn("leftover-would-revive", self.run_cli("explain", "app-1-20"))
        self.run_cli("explain", "prod", code=NOT_FOUND)
        before = self.maps()
        done = self.json("clean", "app-1-20", "--yes")
        self.assertEqual((done["objects"], done["files_left"]), (2, 0))
        self.run_cli("undo", done["archive"], "--yes")
        self.assertEqual(self.maps(), before)

    def test_files_that_one_in_another_namespace_names_stay(self) -> None:
        left = self.leftovers()
        self.unlabelled(left, self.space())
        done = self.json("clean", "my-app", "--wait", "--yes")
        self.assertEqual((done["objects"], done["files"], done["files_left"]), (2, 0, len(left.files)))
