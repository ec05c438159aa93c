"""Jobs with the same ID share one changelog directory, also if their checkpoint directories differ."""
import shutil

from tests.deletion.clock import DAY
from tests.deletion.scenario import FIXED_ID, PluginJob, Scenario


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
