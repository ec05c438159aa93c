"""The GC plans, trash, pins, batches of archives and mirrors that earlier releases wrote still work."""
import glob
import json
import os
import shutil

from tests.compat import matrix
from tests.deletion import flink_format, mirror_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.older_data import FIRST_FIXTURES, OlderData
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.storage import read
from tests.lib.failure import require

CONFLICT, CORRUPT = 5, 10


def members(entries, *keys):
    return [{key: entry[key] for key in keys} for entry in entries]


class Runs(OlderData):
    def each(self, *names):
        """Loads these cases of each release in turn, and yields the ID of the recorded run."""
        fixtures = {**{f"first {path.stem}": json.loads(path.read_text("utf-8")) for path in sorted(FIRST_FIXTURES.glob("???????.json"))}, **matrix.load_all("gc")}
        cases = [(release, name, fixture[name]) for release, fixture in fixtures.items() for name in names if name in fixture]
        require(cases, f"no fixture has {names}")
        for release, name, case in cases:
            self.load({"scheme": "s3" if name == "bucket" else "file", **case}, f"{release}, {name}")
            self.job_directory = f"{self.cp1}/{JOB_A}"
            yield next(map(os.path.basename, glob.glob(f"{self.storage.root}/*/.holdfast/trash/*")), None)

    def runs(self):
        return self.json("gc", "status", "--folder", self.uri(self.cp1))["plans"]

    def trash(self):
        return self.storage.snapshot(f"{self.cp1}/.holdfast/trash")

    def assert_state(self, run, state):
        self.check({each["id"]: each["state"] for each in self.runs()}[run] == state, f"the run is not {state}")

    def assert_undone(self, *arguments):
        require(self.removed, "the recorded run deleted nothing")
        self.succeed("gc", "undo", *arguments)
        self.check({path: read(path) for path in self.removed} == self.removed, "the files were not restored")

    def assert_listed_as_recorded(self):
        if self.answers:
            keys = "id", "created", "files", "bytes", "trash"
            # For an interrupted run, earlier releases also counted the files that it had not moved.
            moved = {"files": len(self.removed), "bytes": sum(map(len, self.removed.values()))}
            recorded = [{**run, **moved} if run["state"] == "interrupted" else run for run in self.answers["status"]["plans"]]
            self.check(members(self.runs(), *keys) == members(recorded, *keys), f"the release reported {self.answers}")

    def test_a_run_is_listed_and_undone(self):
        for run in self.each("directory", "bucket", "interrupted", "checkpoint", "retention"):
            self.assert_listed_as_recorded()
            self.assert_undone(run, "--folder", self.uri(self.cp1))
            self.assert_state(run, "undone")

    def test_undo_of_a_run_in_the_ha_directory(self):
        for run in self.each("ha_directory"):
            self.assert_undone(run, "--ha-folder", self.storage.ha_directory)

    def test_undo_of_a_run_that_was_wrongly_marked_as_undone(self):
        """On another mount point, cbeb592 and 524e789 set the mark without restoring a file."""
        for run in self.each("directory"):
            self.storage.write(f"{self.cp1}/.holdfast/plans/{run}/undone", b"")
            self.assert_undone(run, "--job-folder", self.job_directory)

    def test_undo_reports_a_file_that_is_missing_from_the_trash(self):
        for run in self.each("directory"):
            os.unlink(min(self.trash()))
            self.check(self.holdfast("gc", "undo", run, "--folder", self.cp1).code == CONFLICT, "the missing file was not reported")
            self.check(sum(map(os.path.exists, self.removed)) == len(self.removed) - 1, "the other files were not restored")

    def test_the_next_run_completes_an_interrupted_plan(self):
        for run in self.each("interrupted"):
            self.assert_state(run, "interrupted")
            self.clock.advance(wall=2 * DAY)
            self.succeed("gc", "run", "--job-folder", self.job_directory)
            self.check(len(self.trash()) == 3 and not self.storage.snapshot(f"{self.job_directory}/shared"), "the planned files are not in the trash")
            self.assert_intact(f"{self.job_directory}/chk-5")

    def test_purge(self):
        for run in self.each("directory", "bucket", "retention"):
            self.succeed("gc", "purge", run, "--folder", self.uri(self.cp1))
            self.check(not self.trash(), "the trash is not empty")
            self.assert_state(run, "purged")

    def test_a_pin_holds_until_it_is_removed(self):
        for _ in self.each("pin"):
            checkpoint = f"{self.job_directory}/chk-5"
            if not os.path.exists(checkpoint):
                self.checkpoint(self.job_directory, 5)
            self.checkpoint(self.job_directory, 6)
            self.check(self.holdfast("checkpoints", "delete", checkpoint).code == CONFLICT, "the pin was ignored")
            self.assert_intact(checkpoint)
            self.succeed("checkpoints", "unpin", checkpoint)
            self.succeed("checkpoints", "delete", checkpoint)
            self.assert_deleted(f"{checkpoint}/_metadata")


class Batches(OlderData):
    def test_a_batch_of_archives_is_listed_and_undone(self):
        for release in matrix.commits("batches"):
            self.load(matrix.load("batches", release)["kubernetes"], release)
            listed = members(self.json("undo", "list")["undo"], "id", "clusters")
            self.check(listed == members(self.answers["undo"]["undo"], "id", "clusters"), f"the release reported {self.answers['undo']}")
            self.succeed("undo", listed[0]["id"])
            self.check(self.config_map_data() == self.answers["config_map_data"], "the ConfigMaps differ")
            self.check(self.removed and {path: read(path) for path in self.removed} == self.removed, "the files were not restored")
            self.check(self.kubernetes.jobs("billing")[JOB_B].has_graph, "the job cannot be recovered")


class Mirrors(OlderData):
    def each(self, *names, settings=None):
        cases = [(release, name, fixture[name]) for release, fixture in matrix.load_all("mirrors").items() for name in names if name in fixture]
        require(cases, f"no fixture has {names}")
        for release, name, case in cases:
            self.load(case, f"{release}, {name}", settings)
            yield

    def points(self):
        """The checkpoint ID of each complete restore point, oldest first."""
        return {point: record["checkpoint"] for point, record in mirror_format.complete_points(self.storage.snapshot(self.mirror)).items()}

    def shared_file(self):
        """The file of the source that all recorded checkpoints reference, and its only copy."""
        source = self.storage.path_of(flink_format.referenced_files(read(f"{self.cp1}/{JOB_A}/chk-2/_metadata"))[1])
        copies = [path for path in self.storage.snapshot(self.mirror) if os.path.basename(path) == os.path.basename(source)]
        self.check(len(copies) == 1, f"the shared file has the copies {copies}")
        return source, copies[0]

    def assert_points(self, *numbers):
        """Also asserts that they are in one job directory, and that the mirror has no other files."""
        points = self.points()
        self.check(tuple(points.values()) == numbers and len(set(map(os.path.dirname, points))) == 1, f"the mirror has {points}")
        needed = {path for point in points for path in (f"{point}.json", *self.storage.checkpoint_files(point))}
        self.check(self.storage.snapshot(self.mirror).keys() == needed, f"unreferenced or missing: {self.storage.snapshot(self.mirror).keys() ^ needed}")

    def test_restore_points_are_listed_verified_and_advised_without_the_source(self):
        for _ in self.each("command", "daemon"):
            _, shared = self.shared_file()
            shutil.rmtree(self.cp1)
            reports, points = self.mirror_reports(), self.points()
            listed = self.json("checkpoints", "restore-advice", "--all", self.uri(self.mirror))["jobs"][0]["restore_points"]
            self.check({each["path"]: (each["id"], each["state"]) for each in listed} == {self.uri(point): (number, "complete") for point, number in points.items()}
                       and len(points) == 2, f"the mirror has {points}")
            (advice,), (recorded,) = reports["advice"]["jobs"], self.answers["advice"]["jobs"]
            self.check(members([advice], "id", "verdict", "directory") == members([recorded], "id", "verdict", "directory")
                       and members([advice["restore"]["from"]], "id", "path", "completed_ms") == members([recorded["restore"]["from"]], "id", "path", "completed_ms"),
                       f"the release advised {recorded}")
            for point in points:
                self.succeed("checkpoints", "verify", self.uri(point))
            os.unlink(shared)
            self.check(self.holdfast("checkpoints", "verify", self.uri(max(points))).code == CORRUPT, "the missing file was not reported")

    def mirror_until_tidy(self):
        """The second run follows the grace period of the shared files."""
        for _ in range(2):
            self.succeed(*self.mirror_command(keep=2))
            self.clock.advance(wall=HOUR)

    def test_the_command_continues_a_mirror(self):
        for _ in self.each("command"):
            self.succeed(*self.mirror_command(keep=2))
            self.assert_points(1, 2)
            source, copy = self.shared_file()
            self.clock.advance(wall=HOUR)
            self.checkpoint(f"{self.cp1}/{JOB_A}", 3, [source])
            self.mirror_until_tidy()
            self.assert_points(2, 3)
            self.check(self.shared_file() == (source, copy), "the shared file was copied again")

    def test_the_command_completes_an_interrupted_copy(self):
        for _ in self.each("interrupted"):
            self.mirror_until_tidy()
            self.assert_points(2, 3)

    def test_the_daemon_continues_a_mirror(self):
        for _ in self.each("daemon", settings=self.mirror_settings()):
            source, copy = self.shared_file()
            self.clock.advance(wall=HOUR)
            PluginJob(self, "blue", JOB_A, self.cp1, submit=False).complete(3, [source])
            self.daemon.run_timers(5, rounds=2)
            self.assert_points(2, 3)
            self.check(self.shared_file() == (source, copy), "the shared file was copied again")
