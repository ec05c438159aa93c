"""The admission webhook judges the submitted object against the HA metadata as it is at that moment."""
import json
import os
import select
import threading

from tests.deletion import flink_format
from tests.deletion.clock import HOUR
from tests.lib.loopback_http import Connection
from tests.deletion.scenario import JOB_A, Scenario
from tests.lib import messages
from tests.lib.failure import require, wait_until

PLUGIN = "org.apache.flink.kubernetes.highavailability.KubernetesHAServicesFactory"
FIXED = {"$internal.pipeline.job-id": JOB_A}
CHECKPOINT_UNUSED = "will not be used"


def resource(settings=None, job=None, version="v1_20", name="orders", kind="FlinkDeployment"):
    spec = {"flinkVersion": version, "flinkConfiguration": settings or {}, **({} if job is None else {"job": job})}
    return {"kind": kind, "metadata": {"name": name}, "spec": spec if kind == "FlinkDeployment" else {"template": {"spec": spec}}}


def deployment(*arguments, component="jobmanager", **metadata):
    container = {"name": "flink", "args": [*arguments, "-Dkubernetes.cluster-id=orders"]}
    return {"kind": "Deployment", "metadata": {"name": "flink", "labels": {"component": component}, **metadata},
            "spec": {"template": {"spec": {"containers": [container]}}}}


def pod(properties, *arguments, **variables):
    environment = [{"name": name, "value": value} for name, value in {"FLINK_PROPERTIES": properties, **variables}.items()]
    return {"kind": "Deployment", "metadata": {"name": "flink"},
            "spec": {"template": {"spec": {"containers": [{"name": "flink", "args": list(arguments), "env": environment}]}}}}


def review(submitted, operation="CREATE", namespace="default"):
    return {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
            "request": {"uid": "1", "operation": operation, "namespace": namespace, "kind": {"kind": submitted["kind"]}, "object": submitted}}


class Admission(Scenario):
    def setUp(self):
        super().setUp()
        self.sandbox.reset({"admission.policy": "refuse", "orphans.interval": "1s", "orphans.watch": "false", "orphans.kubernetes": "true",
                            "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig, "orphans.kubernetes.namespace": "default"})
        self.retained = self.checkpoint(f"{self.cp1}/{JOB_A}", 5)
        self.store_job(self.kubernetes, "orders", JOB_A, self.retained)

    def confirm(self):
        self.wait(HOUR)
        self.wait(HOUR)
        clusters = self.daemon.get("/v1/orphans")["clusters"]
        require(clusters and all(each["orphan"] for each in clusters), f"the orphans are not confirmed: {clusters}")

    def test_a_scan_reads_only_the_results_of_the_clusters_jobs_in_a_configured_store(self):
        self.kubernetes.add_workload("deployments", "orders", {"args": [f"-Djob-result-store.storage-path={self.storage.root}/results"]})
        for job in JOB_A, "f" * 32:
            self.storage.write(f"{self.storage.root}/results/{job}_DIRTY.json", b'{"result": {}}')
        self.wait(HOUR)
        self.wait(HOUR)
        cluster, = self.daemon.get("/v1/orphans")["clusters"]
        self.assertEqual([(job["id"], job["next_start"]) for job in cluster["jobs"]], [(JOB_A, "cleaned-up")])

    def expect(self, outcome, text, *request):
        status, body = self.daemon.call("POST", "/admission", review(*request))
        self.assertEqual(status, 200, body)
        response = body["response"]
        seen = "refused" if not response["allowed"] else "warned" if "warnings" in response else "admitted"
        self.assertEqual(seen, outcome, (request, response))
        self.assertIn(text, str(response), request)

    def test_what_each_object_would_do(self):
        self.confirm()
        revived = f"job {JOB_A} {messages.WOULD_BE_REVIVED} 5"
        unused = f"set initialSavepointPath to {self.uri(self.retained)}"
        for outcome, text, submitted in (
                ("warned", unused, resource(job={})),
                ("warned", unused, resource(job={}, version="v2_3")),
                ("warned", unused, resource({"$internal.pipeline.job-id": "b" * 32}, {})),
                ("admitted", "", resource(job={"initialSavepointPath": "file:/savepoint"})),
                ("refused", "would start from checkpoint 5 of the earlier job", resource(FIXED, {})),
                ("refused", "ignore its savepoint", resource({"$internal": {"pipeline.job-id": JOB_A.upper()}}, {"initialSavepointPath": "file:/savepoint"})),
                ("refused", revived, resource()),
                ("refused", revived, resource({"high-availability": {"type": "KUBERNETES"}})),
                ("admitted", "", resource(version="v2_0")),  # it does not read job graphs of Flink 1.x
                ("warned", "another HA service", resource({"high-availability.type": "zookeeper"})),
                ("warned", "another HA service", resource({"high-availability.type": PLUGIN, **FIXED}, {})),
                ("admitted", "", resource(name="billing")),
                ("warned", messages.ADMISSION_NOT_CHECKED, resource({"high-availability.type": "zookeeper"}, name="billing")),
                ("warned", messages.ADMISSION_NOT_CHECKED, resource({"high-availability.type": PLUGIN}, name="billing")),
                ("admitted", "", resource({"high-availability.type": "NONE"}, name="billing")),
                ("refused", revived, deployment()),
                ("warned", "another HA service", deployment("-Dhigh-availability.type=zookeeper")),
                ("admitted", "", deployment(component="taskmanager")),
                ("admitted", "", deployment(ownerReferences=[{"kind": "FlinkDeployment", "name": "orders"}]))):
            self.expect(outcome, text, submitted)
        self.expect("admitted", "", resource(), "UPDATE")
        self.expect("admitted", "", resource(), "CREATE", "not-scanned")

    def test_a_corrupt_application_result_stops_every_start_of_flink_2_3(self):
        self.storage.write(f"{self.storage.ha_directory}/application-result-store/orders/{'e' * 32}_DIRTY.json", b"")
        self.confirm()
        corrupt, restored = f"corrupt result of application {'e' * 32}", {"initialSavepointPath": "file:/savepoint"}
        self.assertIn(corrupt, self.attempt("orphans", "explain", "orders", *self.kubernetes.options).output)
        for outcome, text, submitted in (("refused", corrupt, resource(version="v2_3")),
                                         ("refused", corrupt, resource(job=restored, version="v2_3")),
                                         ("admitted", "", resource(job=restored, version="v2_2")),
                                         ("admitted", "", resource(version="v2_2"))):
            self.expect(outcome, text, submitted)

    def test_a_large_job_result_is_parsed_or_reported(self):
        for mib, reason in ((2, "corrupt result"), (17, "RESULT_BYTES_MAX")):
            self.storage.write(f"{self.storage.ha_directory}/job-result-store/orders/{JOB_A}_DIRTY.json", b"x" * (mib << 20))
            self.assertIn(reason, self.attempt("orphans", "explain", "orders", *self.kubernetes.options, "-o", "json").output)

    def test_a_workload_is_judged_by_its_effective_settings(self):
        self.confirm()
        key = "kubernetes.cluster-id"
        old, new = f"{key}: orders\n", f"{key}: fresh\n"
        beside_task_manager = pod(old, "jobmanager")
        beside_task_manager["spec"]["template"]["spec"]["containers"].append({"name": "worker", "args": ["taskmanager", f"-D{key}=fresh"]})
        for outcome, submitted in (
                ("admitted", pod(f"# {old}{new}", "jobmanager")),
                ("refused", pod(f"  #{new}{old}", "jobmanager")),
                ("refused", pod(f"{key}: orders # was {new}", "jobmanager")),
                ("refused", pod(f"{old}# high-availability.type: zookeeper", "jobmanager")),
                ("refused", pod(f"high-availability.type: zookeeper\nhigh-availability.type: kubernetes\n{old}", "jobmanager")),
                ("refused", pod(f"{old}high-availability.cluster-id: fresh", "jobmanager")),
                ("admitted", pod(old + new, "jobmanager")),
                ("refused", pod(new + old, "jobmanager")),
                ("admitted", pod(old, "jobmanager", f"-D{key}=fresh")),
                ("refused", pod(new, "jobmanager", f"-D{key}=$(ID)", ID="orders")),
                ("refused", pod(key + ": ${ID}", "jobmanager", ID="$(PART)ers", PART="ord")),
                ("admitted", pod(old, "taskmanager", "-Djobmanager.rpc.address=flink")),
                ("admitted", pod(old, "bin/sql-gateway.sh", "start-foreground")),
                ("admitted", pod(old, "-c", "exec /opt/flink/bin/taskmanager.sh start-foreground --host jobmanager")),
                ("refused", pod(old, "/start.sh")),
                ("refused", beside_task_manager),
                ("admitted", pod(f"{old}kubernetes.namespace: other", "jobmanager"))):
            self.expect(outcome, "", submitted)
        self.expect("refused", "default/orders", pod(f"{old}kubernetes.namespace: default", "jobmanager"), "CREATE", "other")
        self.expect("warned", messages.ADMISSION_NOT_CHECKED, pod(key + ": ${UNSET}", "jobmanager"))
        self.expect("warned", messages.ADMISSION_NOT_CHECKED, pod(old + "kubernetes.namespace: $(UNSET)", "jobmanager"))
        self.expect("warned", "FlinkSessionJob", resource({"high-availability.type": "zookeeper"}))

    def test_checkpoints_without_a_job_graph_override_only_their_own_job_id(self):
        self.kubernetes.api.resources["configmaps", "orders-cluster-config-map"]["data"] = {}
        self.confirm()
        self.expect("refused", "would start from checkpoint 5", deployment("standalone-job", "--job-id", JOB_A))
        self.expect("admitted", "", deployment("standalone-job"))
        self.expect("admitted", "", resource())

    def test_the_operator_does_not_delete_an_application_of_flink_2_3(self):
        data = self.kubernetes.api.resources["configmaps", "orders-cluster-config-map"]["data"]
        data[f"application-{'c' * 32}"] = data[f"jobGraph-{JOB_A}"]
        self.confirm()
        self.expect("refused", "would be run again", resource(job={}, version="v2_3"))
        self.expect("warned", CHECKPOINT_UNUSED, resource(job={}, version="v2_2"))

    def test_blue_green_covers_both_deployments(self):
        self.store_job(self.kubernetes, "pay-green", JOB_A, self.retained)
        self.store_job(self.kubernetes, "shop-blue", JOB_A, self.retained)
        self.confirm()
        self.expect("refused", "default/pay-green", resource(FIXED, {}, name="pay", kind="FlinkBlueGreenDeployment"))
        self.expect("admitted", "", resource(job={}, name="pay", kind="FlinkBlueGreenDeployment"))
        self.expect("warned", "default/shop-blue", resource(job={}, name="shop", kind="FlinkBlueGreenDeployment"))

    def test_a_broken_pointer_stops_only_what_would_read_it(self):
        os.unlink(self.kubernetes.jobs("orders")[JOB_A].graph_file)
        self.confirm()
        self.expect("refused", "would fail", resource())
        self.expect("warned", CHECKPOINT_UNUSED, resource(job={}))

    def test_each_request_sees_the_present_state(self):
        self.expect("warned", "not confirmed", resource())
        self.confirm()
        self.expect("refused", "revived", resource())
        self.kubernetes.scale("orders", 0)
        self.expect("admitted", "", resource())
        self.kubernetes.scale("orders", None)
        completed = flink_format.completed_checkpoint(6, self.uri(self.checkpoint(f"{self.cp1}/{JOB_A}", 6)), self.clock.now_ms(), True)
        self.kubernetes.add("orders", JOB_A, 6, completed, "6")
        self.expect("warned", "checkpoint 6", resource())
        self.kubernetes.drop("orders")
        self.expect("admitted", "", resource())

    def test_a_failed_scan_admits_with_a_warning(self):
        self.confirm()
        self.kubernetes.api.forbidden_methods.add("GET")
        self.addCleanup(self.kubernetes.api.forbidden_methods.clear)
        self.expect("warned", messages.ADMISSION_NOT_CHECKED, resource())

    def test_slow_scans_are_bounded_and_block_nothing(self):
        release = threading.Event()
        self.addCleanup(release.set)
        self.kubernetes.api.server.after_request = lambda request: release.wait(60)
        waiting = [Connection(self.daemon.port) for _ in range(65)]
        for connection in waiting:
            self.addCleanup(connection.close)
            connection.send("POST", "/admission?timeout=30s", json.dumps(review(resource())).encode(), {"Content-Type": "application/json"})
        answered, = wait_until(lambda: [each for each in waiting if select.select([each.input], [], [], 0)[0]], 30, "the request beyond the limit")
        self.assertIn(b"too many admission requests", answered.receive().body)
        self.assertEqual(self.daemon.call("GET", "/v1/status")[0], 200)
        self.clock.advance(monotonic=25)
        self.daemon.call("GET", "/v1/status")
        for connection in set(waiting) - {answered}:
            response = json.loads(connection.receive().body)["response"]
            self.assertTrue(response["allowed"])
            self.assertIn(messages.ADMISSION_NOT_CHECKED, response["warnings"][0])
        release.set()
        self.daemon.shut_down()
