"""Runs and pins of released versions still work. record_older_version.py recorded the fixtures, in a directory that no longer exists."""
import glob
import json
import os

from tests.deletion.record_older_version import FIXTURES
from tests.deletion.scenario import JOB_A, Scenario
from tests.deletion.storage import read
from tests.lib import messages
from tests.lib.failure import require


class Cases:
    commit: str

    def load(self, name):
        """Writes the fixture's files, and returns the ID of its run."""
        self.reset(in_bucket=name == "bucket")
        fixture = json.loads((FIXTURES / f"{self.commit}.json").read_text("utf-8"))[name]
        for path, data in fixture["written"].items():
            self.storage.write(f"{self.sandbox.work}/{path}", data.encode("latin-1"))
        self.removed = {f"{self.sandbox.work}/{path}": data.encode("latin-1") for path, data in fixture["removed"].items()}
        self.job_directory = f"{self.cp1}/{JOB_A}"
        return next(map(os.path.basename, glob.glob(f"{self.storage.root}/*/.holdfast/trash/*")), None)

    def assert_undone(self, *arguments):
        require(self.removed, "the recorded run deleted nothing")
        self.check(self.holdfast("gc", "undo", *arguments).code == 0, "the undo failed")
        self.check({path: read(path) for path in self.removed} == self.removed, "the files were not restored")

    def test_undo_of_a_run(self):
        self.assert_undone(self.load("directory"), "--job-folder", self.job_directory)

    def test_undo_of_a_run_in_a_bucket(self):
        self.assert_undone(self.load("bucket"), "--job-folder", self.uri(self.job_directory))

    def test_undo_of_a_run_in_the_ha_directory(self):
        self.assert_undone(self.load("ha_directory"), "--ha-folder", self.storage.ha_directory)

    def test_undo_of_a_run_that_was_wrongly_marked_as_undone(self):
        """On another mount point, these versions set the mark without restoring a file."""
        run = self.load("directory")
        self.storage.write(f"{self.cp1}/.holdfast/plans/{run}/undone", b"")
        self.assert_undone(run, "--job-folder", self.job_directory)

    def test_undo_counts_against_the_audit_log(self):
        run = self.load("directory")
        os.unlink(min(self.storage.snapshot(f"{self.cp1}/.holdfast/trash")))
        self.check(f"1 {messages.MISSING_FROM_TRASH}" in self.holdfast("gc", "undo", run, "--folder", self.cp1).output, "the missing file was not reported")

    def test_purge(self):
        self.prepare("gc", "purge", self.load("directory"), "--folder", self.cp1)
        self.check(not self.storage.snapshot(f"{self.cp1}/.holdfast/trash"), "the trash is not empty")

    def test_a_pin_holds(self):
        self.load("pin")
        checkpoint = self.checkpoint(self.job_directory, 5)
        self.checkpoint(self.job_directory, 6)
        self.check("is pinned" in self.holdfast("checkpoints", "delete", checkpoint).output, "the pin was ignored")
        self.assert_intact(checkpoint)


class CommitCbeb592(Cases, Scenario):
    commit = "cbeb592"


class Commit524e789(Cases, Scenario):
    commit = "524e789"
