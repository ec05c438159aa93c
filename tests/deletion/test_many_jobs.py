"""The daemon selects the relevant roots for each job of a pass but the first, so each case has two jobs with the same history."""
import os
import shutil

from tests.deletion.clock import HOUR
from tests.deletion.daemon import cluster_path
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib.failure import require


class OnePass(Scenario):
    """The cases check the plans, because the executor's last check would hide a wrong one."""

    def setUp(self):
        super().setUp()
        self.reset(interval="1h")
        self.jobs = {cluster: PluginJob(self, cluster, job_id, self.cp1) for cluster, job_id in (("blue", JOB_A), ("red", JOB_B))}
        self.files = [job.shared_file() for job in self.jobs.values()]
        for job in self.jobs.values():
            job.complete_later(1)
        self.green = PluginJob(self, "green", "c" * 32, self.cp2)

    def assert_each_plan_deletes(self, count):
        self.run_daemon_for(3 * HOUR)
        for cluster, job in self.jobs.items():
            sweep = self.daemon.get(f"{cluster_path(cluster)}/jobs/{job.id}/gc").get("last_sweep")
            require(sweep, f"the job of {cluster} was not swept")
            self.check(sweep["to_go"] == count, f"the plan of {cluster} is wrong: {sweep}")

    def test_control_each_plan_of_a_pass_has_its_garbage(self):
        self.green.complete(3)
        self.assert_each_plan_deletes(1)

    def test_each_plan_of_a_pass_sees_a_reference_through_another_mount(self):
        self.green.complete(3, [path.replace(self.cp1, f"{self.storage.root}/mnt/nas") for path in self.files])
        self.assert_each_plan_deletes(0)

    def test_each_plan_of_a_pass_sees_a_reference_through_a_link(self):
        links = [f"{self.storage.root}/{cluster}" for cluster in self.jobs]
        for link, path in zip(links, self.files):
            os.symlink(os.path.dirname(path), link)
        self.green.complete(3, [f"{link}/{os.path.basename(path)}" for link, path in zip(links, self.files)])
        self.assert_each_plan_deletes(0)

    def test_each_plan_of_a_pass_sees_an_unreadable_job(self):
        self.green.complete(3)
        shutil.rmtree(self.cp2)
        self.assert_each_plan_deletes(0)
