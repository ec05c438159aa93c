"""HA data and the files in high-availability.storageDir are kept while they have an owner. Evidence of an owner outranks any option."""
import base64
import shutil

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

    def test_jar_of_a_job_in_the_daemons_trash(self):
        PluginJob(self, "orders", JOB_A, self.cp1).suspend()
        jar = self.jar("orders", f"job_{JOB_A}")
        self.prepare("clusters", "discard", "orders", PluginJob(self, "orders", JOB_B, self.cp1, owner="second").session.quarantine)
        self.sweep("--holdfast")
        self.assert_exist(jar)

    def test_jar_of_a_job_on_kubernetes_ha(self):
        needed, garbage = self.jar("orders", f"job_{JOB_A}"), self.jar("orders", f"job_{JOB_B}")
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.sweep("--kubernetes", "-A", "--apply")
        self.assert_exist(needed)
        self.assert_deleted(garbage)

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

    def test_files_of_a_cluster_that_has_moved_to_zookeeper_without_an_import(self):
        PluginJob(self, "orders", JOB_A, self.cp1).suspend()
        self.clock.advance(wall=HOUR)
        self.store_job(self.zookeeper, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        self.jar("orders", f"job_{JOB_B}")
        files = self.storage.snapshot(self.storage.ha_directory)
        self.sweep("--holdfast")
        self.assert_exist(*files)

    def test_a_checkpoint_handle_outdates_a_registration(self):
        PluginJob(self, "orders", JOB_A, self.cp1).suspend()
        self.clock.advance(wall=HOUR)
        self.store_job(self.zookeeper, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        job = self.zookeeper.jobs("orders")[JOB_B]
        self.storage.remove(job.graph_file)
        self.sweep("--holdfast")
        self.assert_exist(job.checkpoints[0].handle_file)

    def test_control_jar_of_a_stopped_cluster_that_has_not_moved(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        needed, garbage = self.jar("orders", f"job_{JOB_A}"), self.jar("orders", f"job_{JOB_B}")
        job.complete_later(1)
        job.suspend()
        self.sweep("--holdfast")
        self.assert_exist(needed)
        self.assert_deleted(garbage)

    def test_sole_with_a_daemon_in_the_environment(self):
        """HOLDFAST_ENDPOINT names the daemon, although the command has no --holdfast."""
        PluginJob(self, "orders", JOB_A, self.cp1)
        needed, garbage = self.jar("orders", f"job_{JOB_A}"), self.jar("gone", f"job_{JOB_B}")
        self.sweep("--kubernetes", "-A", "--sole", "--apply")
        self.assert_exist(needed)
        self.assert_deleted(garbage)

    def test_sole_with_an_owner_whose_ha_service_is_not_named(self):
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.kubernetes.add_flink_deployment("orders", suspended=True)
        files = self.storage.snapshot(self.storage.ha_directory)
        garbage = self.jar("gone", f"job_{JOB_B}")
        self.sweep("--kubernetes", "-A", "--sole", "--apply")
        self.assert_exist(*files)
        self.assert_deleted(garbage)

    def test_ended_cluster_with_a_deployment_that_is_scaled_to_zero(self):
        self.kubernetes.scale("orders", 0)
        jar = self.jar("orders", f"job_{JOB_A}")
        result = self.sweep("--kubernetes", "-A", "--ended-cluster", "orders", "--apply")
        self.assert_exist(jar)
        self.check(result.code == 5 and "default/orders" in result.output, "--ended-cluster was not refused")
        self.kubernetes.scale("orders", None)
        self.sweep("--kubernetes", "-A", "--ended-cluster", "orders", "--apply")
        self.assert_deleted(jar)

    def test_handle_in_a_key_of_a_later_flink_version(self):
        handle = f"{self.storage.ha_directory}/orders/completedCheckpoint0a1b2c3d4e5f"
        self.storage.write(handle, b"a checkpoint")
        self.kubernetes.api.store("configmaps", {"metadata": {"name": "orders-cluster-config-map", "labels": {"type": "flink-native-kubernetes"}},
                                                 "data": {"snapshot-1": base64.b64encode(handle.encode()).decode()}})
        result = self.sweep("--kubernetes", "-A", "--sole", "--apply")
        self.assert_exist(handle)
        self.check(result.code != 0, "the command did not report the metadata that it does not understand")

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

    def deploy_with_root(self, name, root):
        self.kubernetes.add_flink_deployment(name, suspended=True, configuration={"high-availability": {"zookeeper.path": {"root": root}}})

    def test_control_zookeeper_root_of_this_kubernetes(self):
        self.deploy_with_root("indexer", "/flink/staging/default/")
        self.check(not self.clean("staging/default/backfill"), "the orphaned cluster was not cleaned")

    def test_namesake_below_the_root_of_another_kubernetes(self):
        self.deploy_with_root("indexer", "/flink/staging/default")
        self.check(self.clean("prod/default/indexer"), "the HA data of another Kubernetes cluster was deleted")
        self.check("(unknown)" in self.transcript[-1], "the cluster was attributed to a FlinkDeployment with another root")

    def test_standalone_with_a_deployment_that_is_scaled_to_zero(self):
        self.kubernetes.scale("orders", 0)
        self.check(self.clean("orders", "--standalone"), "the HA data of a suspended job was deleted")

    def test_znodes_below_the_depth_limit_are_reported(self):
        self.store_job(self.zookeeper, "a/b/c/d/orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.check("not checked: znodes below /flink/a/b/c/d" in self.prepare("orphans", "list", *self.zookeeper.options).output,
                   "the scan does not report what it skipped")


class UndoOfACleanup(Scenario):
    def cleaned(self, store, *options):
        """Returns the command that undoes the clean-up of a cluster with one job."""
        self.retained = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.store_job(store, "orders", JOB_A, self.retained)
        self.prepare("orphans", "list", "--no-rest", *options)
        self.clock.advance(wall=HOUR)
        return "undo", self.undo_id(self.prepare("orphans", "clean", "orders", "--no-rest", *options))

    def test_second_undo_on_zookeeper(self):
        undo = self.cleaned(self.zookeeper, *self.zookeeper.options, "--standalone")
        self.prepare(*undo)
        self.prepare(*undo)  # nothing has changed, so there is nothing to do
        self.zookeeper.drop("orders")
        self.check(self.holdfast(*undo).code == 5 and not self.zookeeper.jobs("orders"), "a cancelled job was revived")

    def test_second_undo_after_a_kill_at_the_last_write(self):
        undo = self.cleaned(self.kubernetes)
        require(self.kill_after_request(self.kubernetes.api.server, lambda request: request.method == "POST", 2, *undo), "the undo was not killed")
        require(self.kubernetes.jobs("orders")[JOB_A].has_graph, "the job was not restored")
        self.kubernetes.drop("orders")
        self.check(self.holdfast(*undo).code == 5 and not self.kubernetes.jobs("orders"), "a cancelled job was revived")

    def test_undo_into_a_new_cluster_on_zookeeper(self):
        undo = self.cleaned(self.zookeeper, *self.zookeeper.options, "--standalone")
        self.store_job(self.zookeeper, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        self.check(self.holdfast(*undo).code == 5 and JOB_A not in self.zookeeper.jobs("orders"), "a new cluster received an old job")

    def test_a_cluster_starts_on_zookeeper_during_the_undo(self):
        def start_at_the_first_restored_file(request):
            if request.method == "PUT":
                self.sandbox.bucket.server.after_request = None
                self.store_job(self.zookeeper, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))

        self.reset(in_bucket=True)
        undo = self.cleaned(self.zookeeper, *self.zookeeper.options, "--standalone")
        self.sandbox.bucket.server.after_request = start_at_the_first_restored_file
        result = self.holdfast(*undo)
        self.sandbox.invalidate()
        self.check(result.code == 5 and JOB_A not in self.zookeeper.jobs("orders"), "a new cluster received an old job")

    def test_undo_after_the_checkpoint_was_deleted(self):
        undo = self.cleaned(self.kubernetes)
        shutil.rmtree(self.retained)
        result = self.holdfast(*undo)
        self.check(result.code != 0 and "chk-1" in result.output, "the undo does not report that the job cannot be recovered")
