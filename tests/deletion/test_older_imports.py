"""The exports and import notes that earlier releases wrote can still be imported, resumed and undone."""
import glob
import json
import os

from tests.compat import matrix
from tests.deletion.older_data import FIRST_FIXTURES, OlderData
from tests.deletion.scenario import JOB_A
from tests.lib.failure import require


class Imports(OlderData):
    def each(self, name, only=""):
        """Loads this case of each release in turn. `only` selects files by their prefix, and omits the HA stores."""
        cases = {release: fixture[name] for release, fixture in matrix.load_all("imports").items() if name in fixture}
        require(cases, f"no fixture has {name}")
        for release, case in cases.items():
            if only:
                case = {**case, "config_maps": {}, "written": {path: text for path, text in case["written"].items() if path.startswith(only)}}
            self.load(case, f"{release}, {name}")
            yield release

    def notes(self):
        return glob.glob(f"{self.sandbox.state_directory('alice')}/orphans/imports/*")

    def imported_jars(self):
        return glob.glob(f"{self.storage.root}/ha2/orders/blob/*/*")

    def assert_recoverable(self, store, directory):
        job = store.jobs("orders").get(JOB_A)
        self.check(job and job.has_graph and [each.uri for each in job.checkpoints] == [self.uri(f"{directory}/{JOB_A}/chk-1")], f"{store.name} has {job}")
        self.assert_intact(f"{directory}/{JOB_A}/chk-1")

    def assert_undone(self, store, *command):
        self.succeed(*command)
        self.check(not store.jobs("orders") and not self.imported_jars(), "the job or its jar is still there")

    def test_an_export_is_imported(self):
        for _ in self.each("holdfast", only=("export/", "data/cp1/")):
            self.succeed(*self.import_command())
            self.assert_recoverable(self.daemon, self.cp1)
            self.check(self.imported_jars(), "the jar was not imported")

    def test_an_import_is_undone(self):
        for store in (self.daemon, self.kubernetes):
            for release in self.each(store.location):
                self.assert_recoverable(store, self.cp1)
                if matrix.includes(release, "524e789"):
                    note, = self.notes()
                    self.assert_undone(store, "undo", os.path.basename(note))
                else:  # cbeb592 wrote no notes
                    self.assert_undone(store, *self.import_command(store.location), "--undo")
                self.assert_intact(f"{self.cp1}/{JOB_A}/chk-1")

    def test_a_move_is_undone(self):
        for _ in self.each("move"):
            self.assert_recoverable(self.daemon, self.cp2)
            note, = self.notes()
            self.assert_undone(self.daemon, "undo", os.path.basename(note))
            self.assert_recoverable(self.kubernetes, self.cp1)

    def resume(self):
        """Returns the recorded note and the note of the completed move. They differ if the present release plans additional files."""
        recorded, = self.notes()
        self.succeed(*self.move_command())
        self.assert_recoverable(self.daemon, self.cp2)
        self.check(not self.kubernetes.jobs("orders"), "the source was not deleted")
        return recorded, max(self.notes())

    def test_an_interrupted_move_is_resumed_and_undone(self):
        for _ in self.each("interrupted"):
            self.assert_undone(self.daemon, "undo", self.resume()[1])
            self.assert_recoverable(self.kubernetes, self.cp1)
            self.check(not glob.glob(f"{self.cp2}/{JOB_A}/*/*"), "copies of the interrupted move are left")

    def test_the_note_of_an_interrupted_move_cannot_lose_the_resumed_job(self):
        for _ in self.each("interrupted"):
            self.holdfast("undo", self.resume()[0])
            self.assert_recoverable(*((self.daemon, self.cp2) if self.daemon.jobs("orders") else (self.kubernetes, self.cp1)))

    # The first fixtures are on a file system, and have neither a checkpoint nor the daemon's store.

    def unpack_first(self, release, prefix):
        files = json.loads((FIRST_FIXTURES / f"import-{release}.json").read_text("utf-8"))
        self.unpack({path: text for path, text in files.items() if path.startswith(prefix)})

    def import_first(self, release, user="alice"):
        self.unpack_first(release, "export/")
        self.check(self.attempt(*self.import_command(), user=user).code == 0, "the import failed")
        self.check(self.daemon.jobs("orders")[JOB_A].has_graph and self.imported_jars(), "the job or its jar was not imported")

    def test_import_and_undo_of_a_first_export(self):
        for release in ("cbeb592", "524e789"):
            self.reset()
            self.import_first(release)
            self.assert_undone(self.daemon, *self.import_command(), "--undo")

    def test_undo_of_a_first_note(self):
        """Another user repeats the recorded import, so that only the recorded note is in this user's --state-dir."""
        self.import_first("524e789", user="bob")
        self.unpack_first("524e789", "state/")
        self.assert_undone(self.daemon, "undo", *self.notes())
