"""Jobs with the same ID share one changelog directory, also if their checkpoint directories differ."""
import shutil

from tests.deletion.clock import DAY, HOUR
from tests.deletion.scenario import FIXED_ID, PluginJob, Scenario
from tests.deletion.storage import REMOTE_ROOTS


class SharedChangelog(Scenario):
    def cancel_both(self, delete_cluster=False):
        """Green's retained checkpoint references a changelog file."""
        self.changelog = f"{self.storage.root}/changelog/{FIXED_ID}"
        self.needed, self.garbage = (self.state_file(f"{self.changelog}/dstl") for _ in range(2))
        self.cancelled_job("blue", FIXED_ID)
        green = PluginJob(self, "green", FIXED_ID, self.cp2)
        green.complete(1, [self.needed])
        green.cancel(delete_cluster)
        self.wait(30 * DAY)

    def sweep(self, locate=None):
        directory, changelog = map(locate or self.uri, (f"{self.cp1}/{FIXED_ID}", self.changelog))
        return self.holdfast("gc", "run", "--job-folder", directory, "--changelog-folder", changelog, "--ended")

    def assert_only_garbage_was_swept(self, result):
        self.assert_exist(self.needed)
        self.assert_deleted(self.garbage)
        self.check(result.code == 0, "the sweep failed")

    def test_changelog_of_a_cancelled_job_with_the_same_id(self):
        self.cancel_both()
        self.assert_only_garbage_was_swept(self.sweep())

    def test_changelog_of_a_cancelled_application_in_a_bucket(self):
        self.reset(in_bucket=True)
        self.cancel_both(delete_cluster=True)
        self.assert_only_garbage_was_swept(self.sweep())

    def test_changelog_of_a_job_below_another_hdfs_authority(self):
        """Only a cluster that has not had the job has registered the directory."""
        self.sandbox.reset(in_hdfs=True)
        self.changelog = f"{self.storage.root}/changelog/{FIXED_ID}"
        self.needed, self.garbage = (self.state_file(f"{self.changelog}/dstl") for _ in range(2))
        self.cancelled_job("blue", FIXED_ID)
        self.checkpoint(f"{self.cp2}/{FIXED_ID}", 1, [self.needed])
        self.daemon.lead("green", self.uri(self.cp2).replace(*REMOTE_ROOTS["hdfs"]), self.uri(self.storage.ha_directory), "first").close()
        self.wait(30 * DAY)
        self.assert_only_garbage_was_swept(self.sweep())

    def sweep_beside_a_job_without_a_subdirectory(self, base_path):
        self.changelog = f"{self.storage.root}/{base_path}/{FIXED_ID}"
        self.needed, self.garbage = (self.state_file(f"{self.changelog}/dstl") for _ in range(2))
        self.cancelled_job("blue", FIXED_ID)
        green = PluginJob(self, "green", FIXED_ID, self.cp2, subdirectory=False)
        green.complete(1, [self.needed])
        green.cancel()
        self.wait(30 * DAY)
        self.assert_only_garbage_was_swept(self.sweep())

    def test_changelog_of_a_job_without_a_subdirectory(self):
        for base_path in "changelog", "cp2/changelog":
            self.reset()
            self.sweep_beside_a_job_without_a_subdirectory(base_path)

    def test_changelog_of_a_job_without_a_subdirectory_in_a_bucket(self):
        self.reset(in_bucket=True)
        self.sweep_beside_a_job_without_a_subdirectory("changelog")

    def test_a_job_that_shares_the_changelog_is_no_claimant(self):
        """An unknown job has claimed blue's last checkpoint, and Flink has deleted it."""
        self.cancel_both()
        claimed = self.state_file(f"{self.cp1}/{FIXED_ID}/shared")
        shutil.rmtree(f"{self.cp1}/{FIXED_ID}/chk-1")
        self.wait(30 * DAY)
        self.assert_only_garbage_was_swept(self.sweep())
        self.assert_exist(claimed)

    def test_changelog_of_a_job_whose_checkpoints_are_not_mounted(self):
        self.cancel_both()
        shutil.rmtree(self.cp2)
        self.check(self.sweep().code != 0, "the directory that was not read is not reported")
        self.assert_exist(self.needed)

    def test_changelog_of_the_only_job_on_another_host(self):
        self.changelog = f"{self.storage.root}/changelog/{FIXED_ID}"
        self.needed, self.garbage = (self.state_file(f"{self.changelog}/dstl") for _ in range(2))
        blue = PluginJob(self, "blue", FIXED_ID, self.cp1)
        blue.complete(1, [self.needed])
        blue.cancel()
        self.wait(30 * DAY)
        with self.storage.mounted_elsewhere() as mount:
            result = self.sweep(lambda path: path.replace(self.storage.root, mount))
        self.assert_only_garbage_was_swept(result)


class ChangelogInTheCheckpointDirectory(Scenario):
    """Both jobs have their changelog base path in cp1, which is also blue's checkpoint directory."""

    def setUp(self):
        super().setUp()
        self.reset(policy="clean", interval="1h")
        self.needed, self.garbage = (self.state_file(f"{self.cp1}/{FIXED_ID}/dstl") for _ in range(2))
        green = PluginJob(self, "green", FIXED_ID, self.cp2)
        green.complete(1, [self.needed])
        green.cancel()
        self.blue = PluginJob(self, "blue", FIXED_ID, self.cp1)
        self.shared_garbage = self.blue.shared_file()
        self.clock.advance(wall=DAY // 2)
        self.blue.complete(1)

    def test_the_daemon_keeps_the_changelog_of_a_cancelled_job(self):
        self.run_daemon_for(3 * HOUR)
        self.assert_exist(self.needed)
        self.assert_deleted(self.garbage, self.shared_garbage)

    def test_the_cli_keeps_the_changelog_without_the_option(self):
        self.prepare("gc", "run", "blue", FIXED_ID)
        self.assert_exist(self.needed)
        self.assert_deleted(self.garbage, self.shared_garbage)

    def test_an_unreadable_sharer_keeps_only_the_changelog(self):
        shutil.rmtree(self.cp2)
        self.run_daemon_for(3 * HOUR)
        self.assert_exist(self.needed, self.garbage)
        self.assert_deleted(self.shared_garbage)
