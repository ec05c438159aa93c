"""HA data and the files in high-availability.storageDir are kept while they have an owner. Evidence of an owner outranks any option."""
from tests.deletion.clock import DAY, HOUR
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib.failure import require


class StorageDirectory(Scenario):
    def sweep(self, *options):
        self.wait(2 * DAY)
        return self.holdfast("gc", "run", "--ha-folder", self.storage.ha_directory, *options)

    def test_control_jar_of_an_unknown_job(self):
        PluginJob(self, "orders", JOB_A, self.cp1)
        needed, garbage = self.jar("orders", f"job_{JOB_A}"), self.jar("orders", f"job_{JOB_B}")
        self.sweep("--holdfast")
        self.assert_exist(needed)
        self.assert_deleted(garbage)

    def test_jar_of_a_running_application(self):
        PluginJob(self, "orders", JOB_A, self.cp1).session.call("PUT", f"/applications/{JOB_B}", b"an application")
        jars = self.jar("orders", f"job_{JOB_A}"), self.jar("orders", f"application_{JOB_B}")
        self.sweep("--holdfast")
        self.assert_exist(*jars)

    def test_jar_of_a_job_that_is_set_aside(self):
        """The job is quarantined because the cluster has a new owner."""
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1)
        job.suspend()
        jar = self.jar("orders", f"job_{JOB_A}")
        require(PluginJob(self, "orders", JOB_B, self.cp1, owner="second").session.quarantine, "the job was not quarantined")
        self.sweep("--holdfast")
        self.assert_exist(jar)

    def test_files_of_a_cluster_that_has_moved_away(self):
        """The daemon still has the registration of a cluster that now runs on Kubernetes HA."""
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1)
        job.suspend()
        self.jar("orders", f"job_{JOB_A}")
        self.prepare("import", "--from", "holdfast", "--to", "kubernetes", "--cluster-id", "orders", "--move")
        self.kubernetes.scale("orders", 1)
        files = [path for path in self.storage.snapshot(self.storage.ha_directory) if "/.holdfast/" not in path]
        self.sweep("--holdfast")
        self.assert_exist(*files)

    def test_ended_cluster_with_a_running_flink_deployment(self):
        """The cluster has no HA ConfigMaps, because it uses another HA service."""
        self.kubernetes.add_flink_deployment("orders", suspended=False)
        jar = self.jar("orders", f"job_{JOB_A}")
        result = self.sweep("--kubernetes", "-A", "--ended-cluster", "orders", "--apply")
        self.assert_exist(jar)
        self.check(result.code != 0, "--ended-cluster was not refused")

    def test_ended_cluster_with_a_leader_below_a_nested_root(self):
        """With path.root /flink/team, the cluster is team/orders in ZooKeeper and orders in the storage directory."""
        self.store_job(self.zookeeper, "team/orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.zookeeper.scale("team/orders", 1)
        self.jar("orders", f"job_{JOB_A}")
        self.jar("orders", "no_job")
        files = self.storage.snapshot(self.storage.ha_directory)
        result = self.sweep(*self.zookeeper.options, "--ended-cluster", "orders", "--apply")
        self.assert_exist(*files)
        self.check(result.code != 0, "--ended-cluster was not refused")


class Orphans(Scenario):
    def clean(self, cluster, *options):
        """Stores a stopped cluster in ZooKeeper, and tries to clean it after two scans. Returns whether its job is still there."""
        self.store_job(self.zookeeper, cluster, JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        options = (*self.zookeeper.options, "--kubeconfig", self.sandbox.kubeconfig, "--no-rest", *options)
        self.holdfast("orphans", "list", *options)
        self.clock.advance(wall=HOUR)
        self.holdfast("orphans", "clean", cluster, *options)
        return any(job.has_graph and job.checkpoints for job in self.zookeeper.jobs(cluster).values())

    def test_control_standalone_without_an_owner(self):
        self.check(not self.clean("orders", "--standalone"), "the orphaned cluster was not cleaned")

    def test_standalone_with_a_suspended_flink_deployment(self):
        self.kubernetes.add_flink_deployment("orders", suspended=True)
        self.check(self.clean("default/orders", "--standalone"), "the HA data of a suspended job was deleted")

    def test_zookeeper_root_of_another_kubernetes(self):
        """Production and staging share one ZooKeeper, and the kubeconfig is that of staging."""
        self.kubernetes.add_flink_deployment("indexer", suspended=True, configuration={
            "high-availability.type": "zookeeper", "high-availability.zookeeper.quorum": self.zookeeper.quorum,
            "high-availability.zookeeper.path.root": "/flink/staging/default"})
        self.store_job(self.zookeeper, "staging/default/indexer", JOB_B, self.checkpoint(f"{self.cp2}/{JOB_B}", 1))
        self.check(self.clean("prod/default/backfill"), "HA data below a root that no workload of this Kubernetes uses was deleted")
