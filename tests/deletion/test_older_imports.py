"""Exports and import notes of released versions can still be imported and undone.

    python3 -m tests.deletion.test_older_imports COMMIT PROGRAM

records a fixture with `holdfast` of that commit. The fixture contains absolute paths, so its job has no checkpoint.
"""
import glob
import json
import os
import sys
from unittest import mock

from tests.deletion import flink_format, programs
from tests.deletion.ha_store import GRAPH
from tests.deletion.record_older_version import FIXTURES
from tests.deletion.scenario import JOB_A, Scenario


class OlderImport(Scenario):
    def import_command(self):
        return ("import", f"{self.sandbox.work}/export", "--to", "holdfast", "--cluster-id", "orders", "--storage-dir", self.uri(f"{self.storage.root}/ha2"))

    def imported_jars(self):
        return glob.glob(f"{self.storage.root}/ha2/orders/blob/*/*")

    def variables(self):
        return {"$WORK": self.sandbox.work, "$ENDPOINT": f"http://127.0.0.1:{self.daemon.port}"}


class Cases:
    commit: str

    def unpack(self, prefix):
        for path, text in json.loads((FIXTURES / f"import-{self.commit}.json").read_text("utf-8")).items():
            for name, value in self.variables().items():
                text = text.replace(name, value)
            if path.startswith(prefix):
                self.storage.write(f"{self.sandbox.work}/{path}", text.encode("latin-1"))

    def import_the_archive(self, user="alice"):
        self.unpack("export/")
        self.check(self.attempt(*self.import_command(), user=user).code == 0, "the import failed")
        self.check(self.daemon.jobs("orders")[JOB_A].has_graph and self.imported_jars(), "the job or its jar was not imported")

    def assert_undone(self, *command):
        self.check(self.holdfast(*command).code == 0, "the undo failed")
        self.check(not self.daemon.jobs("orders") and not self.imported_jars(), "the job or its jar is still there")

    def test_import_and_undo_of_an_archive(self):
        self.import_the_archive()
        self.assert_undone(*self.import_command(), "--undo")


class CommitCbeb592(Cases, OlderImport):
    """This version wrote no notes."""

    commit = "cbeb592"


class Commit524e789(Cases, OlderImport):
    commit = "524e789"

    def test_undo_of_a_note(self):
        """Another user repeats the recorded import, so that only the recorded note is in this user's --state-dir."""
        self.import_the_archive(user="bob")
        self.unpack("state/")
        note, = glob.glob(f"{self.sandbox.state_directory('alice')}/orphans/imports/*")
        self.assert_undone("undo", note)


def record(commit, program):
    OlderImport.setUpClass()
    try:
        case = OlderImport()
        case.setUp()
        case.kubernetes.add("orders", JOB_A, GRAPH, flink_format.job_graph("orders"), "0" * 12)
        case.jar("orders", f"job_{JOB_A}")
        with mock.patch.object(programs, "HOLDFAST", os.path.abspath(program)):
            case.prepare("export", f"{case.sandbox.work}/export", "--from", "kubernetes", "--cluster-id", "orders")
            files = case.storage.snapshot(f"{case.sandbox.work}/export")
            case.prepare(*case.import_command())
        files.update(case.storage.snapshot(f"{case.sandbox.state_directory('alice')}/orphans/imports"))
        texts = {os.path.relpath(path, case.sandbox.work): data.decode("latin-1") for path, data in files.items()}
        for name, value in case.variables().items():
            texts = {path: text.replace(value, name) for path, text in texts.items()}
    finally:
        OlderImport.doClassCleanups()
    with open(FIXTURES / f"import-{commit}.json", "x", encoding="utf-8") as file:
        file.write(json.dumps(texts, indent=1, sort_keys=True) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    record(*sys.argv[1:])
