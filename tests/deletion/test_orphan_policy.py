"""The daemon's own cleanup of orphans uses all of the daemon's roots."""
from tests.deletion.clock import HOUR
from tests.deletion.ha_store import COUNTER
from tests.deletion.scenario import JOB_A, Scenario
from tests.deletion.storage import read
from tests.lib.failure import require


class OrphanPolicy(Scenario):
    """The scanner reads only Kubernetes. The daemon also serves ZooKeeper clients."""

    def setUp(self):
        super().setUp()
        self.begin({})

    def begin(self, settings):
        self.sandbox.reset({"orphans.policy": "clean", "orphans.state-dir": self.sandbox.state_directory("daemon") + "/orphans", "orphans.interval": "1s",
                            "orphans.watch": "false", "orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig, **settings}, door=True)
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        job = self.kubernetes.jobs("orders")[JOB_A]
        self.files = job.graph_file, job.checkpoints[0].handle_file

    def let_the_daemon_clean(self):
        self.wait(HOUR)
        self.wait(HOUR)
        require(not self.kubernetes.jobs("orders"), "the orphan was not cleaned up")

    def test_control_the_daemon_deletes_the_files_of_an_orphan(self):
        self.let_the_daemon_clean()
        self.assert_deleted(*self.files)

    def assert_not_cleaned(self, case):
        self.wait(HOUR)
        self.wait(HOUR)
        self.assertEqual(list(self.kubernetes.jobs("orders")), [JOB_A], self.explain(str(case)))

    def test_the_daemon_cleans_nothing_with_an_older_role(self):
        self.kubernetes.api.forbidden_plurals.add("replicasets")
        self.addCleanup(self.kubernetes.api.forbidden_plurals.clear)
        self.assert_not_cleaned("")
        self.assertRegex(read(self.daemon.log), b"orphans.not_checked .*replicasets")
        self.kubernetes.api.forbidden_plurals.clear()
        self.let_the_daemon_clean()

    def test_the_daemon_finds_an_owner_in_another_namespace(self):
        self.addCleanup(self.kubernetes.api.namespaced_only.clear)
        for namespaces, namespaced in ("default", ()), ("default,empty", ("deployments",)):
            self.begin({"orphans.kubernetes.namespace": namespaces})
            self.kubernetes.api.namespaced_only.update(namespaced)
            self.kubernetes.add_workload("deployments", "owner", {"args": ["standalone-job", "-Dkubernetes.cluster-id=orders", "-Dkubernetes.namespace=default"]})
            self.kubernetes.api.resources["deployments", "owner"]["metadata"]["namespace"] = "empty"
            self.assert_not_cleaned(namespaces)
            del self.kubernetes.api.resources["deployments", "owner"]
            self.let_the_daemon_clean()

    def test_the_daemon_keeps_the_files_of_an_orphan_that_its_zookeeper_tree_references(self):
        for (job, number), value in self.kubernetes.entries("orders").items():
            if number != COUNTER:
                self.zookeeper.put("orders", job, number, value)
        self.let_the_daemon_clean()
        self.assert_exist(*self.files)

    def test_the_daemon_keeps_the_files_of_an_orphan_that_a_scanned_cluster_references(self):
        for (job, number), value in self.kubernetes.entries("orders").items():
            if number != COUNTER:
                self.kubernetes.put("copy", job, number, value)
        self.kubernetes.scale("copy", 0)
        self.let_the_daemon_clean()
        self.assert_exist(*self.files)
