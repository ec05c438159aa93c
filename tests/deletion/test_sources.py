"""What Kubernetes HA and the resources of the Flink Kubernetes Operator protect from a sweep."""
import shutil

from tests.deletion import flink_format
from tests.deletion.scenario import JOB_B
from tests.deletion.test_references import Claimed


class Sources(Claimed):
    def sweep(self, *options):
        return super().sweep("--kubernetes", "-A", "--apply", *options)

    def deploy(self, spec, status):
        self.kubernetes.api.store("flinkdeployments", {"metadata": {"name": "green"}, "spec": spec, "status": status})

    def test_suspended_flink_deployment_without_ha_data(self):
        latest = self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [self.shared])
        shutil.rmtree(self.retained)
        self.deploy({"job": {"state": "suspended"}}, {"lifecycleState": "SUSPENDED", "jobStatus": {"upgradeSavepointPath": self.uri(latest)}})
        self.assert_only_garbage_is_swept()

    def test_suspended_flink_deployment_on_a_storage_that_is_not_mounted(self):
        shutil.rmtree(self.retained)
        latest = self.uri(f"{self.cp2}/{JOB_B}/chk-2")
        self.deploy({"job": {"state": "suspended"}}, {"lifecycleState": "SUSPENDED", "jobStatus": {"upgradeSavepointPath": latest}})
        self.check(self.sweep().code != 0, "the checkpoint that was not read is not reported")
        self.assert_exist(self.shared)

    def test_kubernetes_ha_is_read_in_addition_to_the_daemon(self):
        self.green_references(self.shared)
        self.assert_only_garbage_is_swept()

    def test_running_flink_deployment_without_ha(self):
        self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [self.shared])
        shutil.rmtree(self.retained)
        self.deploy({"job": {}, "flinkConfiguration": {"state.checkpoints.dir": self.uri(self.cp2)}}, {"jobStatus": {"jobId": JOB_B, "state": "RUNNING"}})
        self.assert_only_garbage_is_swept()

    def test_checkpoint_in_the_memory_of_another_jobmanager(self):
        handle = flink_format.completed_checkpoint(3, "<checkpoint-not-externally-addressable>", self.clock.now_ms(), True, files=[])
        self.kubernetes.add("green", JOB_B, 3, handle, "0a1b2c3d4e5f")
        self.kubernetes.scale("green", 1)
        self.assert_only_garbage_is_swept()
