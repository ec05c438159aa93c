"""The state of a job without a leader follows what its Kubernetes workload should do."""
import json

from tests.deletion.clock import MINUTE
from tests.deletion.daemon import cluster_path
from tests.deletion.scenario import JOB_A, PluginJob, Scenario
from tests.lib.failure import wait_until

STOPPED, DOWN = ("stopped", "info"), ("no leader", "critical")


class Workloads(Scenario):
    def start(self, **settings):
        self.sandbox.reset({"orphans.policy": "report", "orphans.watch": "false", "orphans.kubernetes": "true",
                            "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig, **settings}, door=True)
        self.addCleanup(self.kubernetes.api.forbidden_plurals.clear)
        self.addCleanup(self.kubernetes.api.namespaced_only.clear)

    def shut_down(self, cluster, kind="FlinkDeployment", namespace="default"):
        """A JobManager on the plugin runs a job, and shuts down in order."""
        first = "1" * 32
        status, _ = self.daemon.call("POST", cluster_path(cluster) + "/sessions", {
            "session": first, "holder": "first", "ttl_ms": 60000, "owner": "uid", "owner_name": f"{kind} {namespace}/{cluster}"})
        self.assertEqual(status, 200)
        self.daemon.call("DELETE", f"{cluster_path(cluster)}/sessions/{first}")
        job = PluginJob(self, cluster, JOB_A, f"{self.cp1}/{cluster}", owner="uid", submit=False)
        if kind == "FlinkDeployment":
            self.assertIsNotNone(job.session.call("PUT", "/deployment", {"job": JOB_A, "id": "one", "marker": "present"}))
        job.session.call("PUT", f"/graphs/{JOB_A}", b"graph")
        self.clock.advance(wall=MINUTE)  # not a crash loop
        job.suspend()

    def pass_minutes(self, minutes):
        for _ in range(2 * minutes):
            self.clock.advance(wall=30)
            self.daemon.run_timers(15, rounds=2)

    def alerts(self):
        return {each["cluster"]: each for each in self.daemon.get("/v1/alerts")["alerts"] if each["rule"] == "cluster-without-leader"}

    def expect(self, **expected):
        """Only the monotonic clock advances, so no grace period ends here."""
        def seen():
            self.daemon.run_timers(5)
            alerts = self.alerts()
            return {job["cluster"]: (job["state"], alerts.get(job["cluster"], {}).get("severity")) for job in self.daemon.get("/v1/jobs")["jobs"]}
        wait_until(lambda: seen() == expected, 10, lambda: f"{expected}, not {seen()}")

    def test_a_job_that_should_run_is_critical_after_the_grace_period(self):
        self.start()
        for name in "evicted", "suspended", "deleted":
            self.shut_down(name)
        self.kubernetes.add_flink_deployment("evicted", suspended=False)
        self.kubernetes.api.resources["flinkdeployments", "evicted"]["status"]["lifecycleState"] = "SUSPENDED"  # as in an upgrade
        self.kubernetes.scale("evicted", 0)
        self.kubernetes.add_flink_deployment("suspended", suspended=True)
        self.pass_minutes(2)
        self.expect(evicted=STOPPED, suspended=STOPPED, deleted=STOPPED)
        self.pass_minutes(2)
        self.expect(evicted=DOWN, suspended=STOPPED, deleted=STOPPED)
        jobs = json.loads(self.holdfast("jobs", "-o", "json").output)["jobs"]
        self.assertEqual({job["cluster"]: job["health"] for job in jobs}, {"evicted": "critical", "suspended": "warning", "deleted": "warning"})
        self.assertRegex(self.holdfast("alerts").output, r"critical +firing .* default/evicted ")
        self.assertRegex(self.holdfast("status").output, r"critical .* default/evicted")
        metrics = self.daemon.get("/metrics").decode()
        self.assertIn('holdfast_jobs_by_state{state="no leader"} 1\n', metrics)
        self.assertRegex(metrics, r'holdfast_job_alert\{rule="cluster-without-leader",.*"evicted".*\} 1')
        self.assertNotRegex(metrics, r'holdfast_job_alert\{.*"suspended"')

        self.sandbox.restart_daemon()
        self.expect(evicted=DOWN, suspended=STOPPED, deleted=STOPPED)
        self.kubernetes.api.forbidden_plurals.add("flinkdeployments")
        self.pass_minutes(6)
        self.expect(evicted=DOWN, suspended=STOPPED, deleted=STOPPED)

    def test_a_resumed_workload_gets_a_new_grace_period(self):
        self.start(**{"orphans.interval": "1m"})
        self.shut_down("operator")
        self.shut_down("plain", "Deployment")
        for replicas, minutes, state in (0, 7, STOPPED), (1, 3, STOPPED), (1, 4, DOWN), (0, 2, STOPPED):
            self.kubernetes.add_flink_deployment("operator", suspended=not replicas)
            self.kubernetes.scale("plain", replicas)
            self.pass_minutes(minutes)
            self.expect(operator=state, plain=state)

    def test_a_workload_that_is_scaled_to_zero_is_found_before_the_alert_fires(self):
        self.start(**{"orphans.interval": "1d"})
        for name, replicas in ("zero", 0), ("evicted", 1):
            self.kubernetes.scale(name, replicas)
            self.shut_down(name, "Deployment")
        self.pass_minutes(1)
        self.expect(zero=STOPPED, evicted=DOWN)

    def test_only_the_scanned_namespaces_are_read(self):
        self.start(**{"orphans.kubernetes.namespace": "empty,default", "orphans.interval": "1m"})
        self.kubernetes.api.namespaced_only.update(("flinkdeployments", "deployments"))
        for name, namespace in ("here", "default"), ("elsewhere", "other"):
            self.kubernetes.add_flink_deployment(name, suspended=False)
            self.shut_down(name, namespace=namespace)
        self.kubernetes.add_workload("deployments", "namesake", {"image": "nginx"})
        self.kubernetes.add_workload("statefulsets", "zero", {"args": ["jobmanager"]})
        for name in "suspended", "running":
            self.kubernetes.add_flink_deployment(name, suspended=name == "suspended")
        for name in "suspended", "running", "namesake", "zero":
            self.store_job(self.zookeeper, name, JOB_A, self.checkpoint(f"{self.cp2}/{name}/{JOB_A}", 1))
        self.pass_minutes(6)
        self.expect(here=DOWN, elsewhere=STOPPED, suspended=STOPPED, running=DOWN, namesake=DOWN, zero=STOPPED)

    def test_without_kubernetes_the_stop_is_not_called_a_suspension(self):
        self.start(**{"orphans.kubernetes": "false", "orphans.kubernetes.kubeconfig": ""})
        self.shut_down("orders")
        self.pass_minutes(6)
        self.expect(orders=STOPPED)
        text = self.alerts()["orders"]["text"]
        self.assertIn("orphans.kubernetes", text)
        self.assertNotIn("suspen", text + self.daemon.get("/v1/jobs")["jobs"][0]["health_reason"])
