"""Copies and mirrors of a checkpoint whose _metadata has wrong relative paths (FLINK-39964). test_import_objects.py covers imports."""
import glob
import json
import os
import shutil

from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.serialized import SerializedScenario
from tests.deletion.storage import read


class WrongPaths(SerializedScenario):
    def setUp(self):
        super().setUp()
        self.to = f"{self.storage.root}/backup"

    def copy(self, *source):
        return self.holdfast("checkpoints", "copy", *source, self.uri(self.to))

    def mirror(self, *options):
        return self.holdfast("checkpoints", "mirror", self.uri(self.cp1), self.uri(self.to), *options)

    def assert_independent(self, result, files):
        """The newest copy has the content of the files, and needs nothing outside the target."""
        self.check(result.code == 0, "the command failed")
        copy = os.path.dirname(max(glob.glob(f"{self.to}/**/_metadata", recursive=True)))
        copied = self.state_of(copy)
        self.check([*map(read, copied)] == [*map(read, files)] and all(path.startswith(self.to) for path in copied), "the copy has other files")
        self.check(self.holdfast("checkpoints", "verify", self.uri(copy)).code == 0, "the copy is not restorable")
        shutil.rmtree(self.to)

    def assert_refused(self, result, code, text):
        self.check(result.code == code and "FLINK-39964" in result.output and text in result.output, "the command does not give the cause and the remedy")
        self.check(not glob.glob(f"{self.to}/**/_metadata", recursive=True), "the target has a _metadata")

    def test_each_ha_service_shows_the_right_paths(self):
        for in_bucket in (False, True):
            for store in (self.daemon, self.kubernetes, self.zookeeper):
                self.reset(in_bucket=in_bucket)
                directory, files = self.retain_wrong(store)
                self.assert_independent(self.copy(self.uri(directory), *store.options), files)
                self.assert_independent(self.mirror(*store.options), files)

    def test_server_mode_shows_the_right_paths(self):
        self.sandbox.reset(door=True)
        directory, files = self.retain_wrong(self.zookeeper)
        self.assert_independent(self.copy(directory), files)

    def test_copy_of_the_latest_checkpoint_of_a_cluster(self):
        _, files = self.retain_wrong(self.daemon)
        result = self.copy("orders", "-o", "json")
        self.check(json.loads(result.output[result.output.index("{"):])["paths_corrected"] == 1, "the correction is not reported")
        self.assert_independent(result, files)

    def test_file_of_an_earlier_checkpoint_without_a_job_directory(self):
        """The changelog backend with create-subdir: false."""
        for store in (self.daemon, self.zookeeper):
            self.reset()
            directory, files = self.wrong_checkpoint(3, self.state_file(f"{self.cp1}/chk-1"), self.cp1)
            self.retain(store, 3, directory, self.serialized(3, directory, files))
            self.assert_independent(self.copy(directory, *store.options), files)

    def test_another_checkpoint_of_the_job_shows_the_path(self):
        _, (_, reused) = self.retain_wrong(self.daemon)
        directory, files = self.wrong_checkpoint(4, reused)
        self.assert_independent(self.copy(directory), files)
        self.assert_independent(self.mirror(), files)

    def test_mirror_copies_the_reused_file_once(self):
        job, reused = PluginJob(self, "orders", JOB_A, self.cp1), self.savepoint_file()
        for number in (3, 4):
            self.clock.advance(wall=60)
            directory, files = self.wrong_checkpoint(number, reused)
            self.commit_with_object(job, number, directory, self.serialized(number, directory, files))
            result = self.mirror("--keep", "1")
        self.check("1 file(s) reused" in result.output, "the file was copied again")
        self.check(len(glob.glob(f"{self.to}/*/files/*/*")) == 2, "the mirror was not cleaned up")
        self.assert_independent(result, files)

    def test_without_ha_metadata_the_files_are_copied_into_the_directory(self):
        directory, files = self.wrong_checkpoint(3, self.savepoint_file())
        self.assert_refused(self.copy(directory), 10, "--from")
        self.assert_refused(self.mirror(), 10, os.path.basename(files[1]))
        shutil.copy(files[1], directory)
        self.check(self.copy(directory).code == 0 and read(f"{self.to}/{os.path.basename(files[1])}") == read(files[1]), "the remedy does not work")

    def test_checkpoint_of_another_job_is_not_used(self):
        _, (_, reused) = self.retain_wrong(self.daemon)
        self.assert_refused(self.copy(self.wrong_checkpoint(3, reused, f"{self.cp1}/{JOB_B}")[0]), 10, "--from")

    def test_object_that_is_missing_or_corrupt(self):
        directory, _ = self.retain_wrong(self.daemon)
        path, = glob.glob(f"{self.storage.ha_directory}/orders/checkpoints_*/*")
        os.truncate(path, 100)
        self.assert_refused(self.copy("orders"), 10, "copy these files")
        os.remove(path)
        self.assert_refused(self.copy(directory), 10, "copy these files")

    def test_without_objects_the_claimed_savepoint_has_the_file(self):
        job, reused = PluginJob(self, "orders", JOB_A, self.cp1), self.savepoint_file()
        self.commit_with_object(job, 2, os.path.dirname(reused), None)
        directory, files = self.wrong_checkpoint(3, reused)
        self.commit_with_object(job, 3, directory, None)
        self.assert_independent(self.copy("orders"), files)

    def test_source_that_cannot_be_read(self):
        directory, _ = self.retain_wrong(self.daemon)
        self.sandbox.replicas.kill()
        self.assert_refused(self.copy(directory), 8, "was not read")

    def test_reused_file_that_is_gone(self):
        directory, (_, reused) = self.retain_wrong(self.daemon)
        os.remove(reused)
        for result in (self.copy(directory), self.mirror()):
            self.check(result.code == 10 and reused in result.output, "the missing file is not reported")

    def test_checkpoint_0(self):
        """A savepoint of the State Processor API, and its copy in a job's directory."""
        savepoint = self.checkpoint(f"{self.storage.root}/savepoints", 0, name="bootstrap")
        self.retain(self.daemon, 0, savepoint, self.serialized(0, savepoint, self.state_of(savepoint)))
        self.assert_independent(self.copy("orders", JOB_A, "0"), self.state_of(savepoint))
        self.prepare("checkpoints", "copy", savepoint, f"{self.cp1}/{JOB_A}/chk-0")
        result = self.mirror()
        self.check("Copied checkpoint 0" in result.output, "checkpoint 0 is not mirrored")
        self.check("point-" in self.holdfast("checkpoints", "restore-advice", "--folder", self.to).output, "the restore point is not advised")
        self.assert_independent(result, self.state_of(savepoint))
