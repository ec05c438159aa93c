"""`holdfast checkpoints mirror` in directories, and the advice for a mirror. tests/deletion/test_mirrors.py covers kills, races and claims."""
import hashlib
import json
import os
import re
import shutil
import struct
import subprocess
import time
from pathlib import Path

from tests.gc.test_copy import contents, merged_metadata, paths_in
from tests.gc.test_gc_cli import CLI, DAYS, JOB, OTHER, Base, metadata
from tests.lib import messages
from tests.rpc.harness import BOUND_S

HOUR = 3600


class Mirrors(Base):
    def setUp(self):
        super().setUp()
        self.top = Path(self.scratch.name)
        self.to = self.top / "dr" / "mirror"

    def mirror(self, *options, source=None):
        return json.loads(self.cli("checkpoints", "mirror", source or self.dir, self.to, "-o", "json", *options))["jobs"]

    def points(self):
        return sorted(path.parent for path in self.to.glob("*/*/_metadata"))

    def numbers(self):
        return [int(point.name.split("-")[2]) for point in self.points()]

    def advice(self, *options, folder=None):
        return json.loads(self.cli("checkpoints", "restore-advice", "--folder", folder or self.to, "-o", "json", *options))["jobs"]

    def test_a_restore_point_does_not_need_the_original(self):
        shared = self.file("shared", size=20)
        state = [self.file("chk-7"), shared, self.file("shared", size=20, name=shared.name, job=self.dir / OTHER), self.file("chk-7", size=30)]
        self.checkpoint(7, relative=state[:1], shared=state[1:3], private=state[3:])
        before, expected = self.tree(), [path.read_bytes() for path in state]
        job, = self.mirror("--cluster-id", "flink/orders")
        self.assertEqual((job["id"], job["checkpoint"], job["files_copied"], job["bytes_copied"], self.tree()), (JOB, 7, 4, 80, before))
        shutil.rmtree(self.dir)
        point, = self.points()
        self.assertEqual((job["path"], [path.read_bytes() for path in paths_in(point)]), (f"file:{point}", expected))
        self.cli("checkpoints", "verify", point)
        text = self.cli("checkpoints", "restore-advice", "--folder", self.to)
        for line in ("cluster   flink/orders", f"job       {JOB}, mirrored", f"original  {self.job}",
                     f"flink run -d -s {point} --claimMode NO_CLAIM", "repeats the output"):
            self.assertIn(line, text)
        self.assertNotIn("warning", text)

    def run_cli(self, *arguments):
        done = subprocess.run([CLI, "checkpoints", *arguments], capture_output=True, text=True, check=False)
        return done.returncode, done.stdout, done.stderr

    def dated(self, number, seconds_ago, job=None):
        directory = (job or self.dir / JOB) / f"chk-{number}"
        directory.mkdir(parents=True)
        (directory / "_metadata").write_bytes(metadata(number))
        os.utime(directory / "_metadata", (time.time() - seconds_ago,) * 2)

    def test_a_doubtful_order_of_checkpoints_is_reported(self):
        self.dated(3, 60)
        self.dated(1, 30)
        code, _, errors = self.run_cli("mirror", self.dir, self.to)
        self.assertTrue(code == 0 and f"chk-3 {messages.HIGHER_ID}" in errors, errors)
        self.dated(500, -HOUR)
        self.mirror()
        self.dated(2, -1)
        code, _, errors = self.run_cli("mirror", self.dir, self.to)
        self.assertTrue(code == 8 and "chk-500 is dated in the future" in errors, errors)

    def test_a_moved_mirror_gets_a_restore_point_with_its_new_paths(self):
        self.checkpoint(7, shared=[self.file("shared")])
        self.mirror()
        self.to = self.to.rename(self.top / "moved")
        self.assertEqual([(job["copied"], job["files_copied"]) for job in self.mirror()], [(True, 0)])
        self.assertEqual(self.advice()[0]["verdict"], "restorable")

    def test_the_advice_never_prints_two_paths_for_one_job(self):
        for name in "old", "new":
            self.dated(4, 60, self.dir / name / JOB)
        self.mirror()
        code, output, errors = self.run_cli("restore-advice", "--folder", self.to, JOB, "-q")
        self.assertEqual((code, output), (2, ""), errors)
        self.assertIn("no restore point is as old", self.run_cli("restore-advice", "--folder", self.to, "--older-than", "2h")[1])
        code, output, errors = self.run_cli("list", self.to)
        self.assertTrue(code == 0 and "not restorable" not in output and "restore-advice --all" in errors, output + errors)

    def test_a_restore_point_with_a_corrupt_record_keeps_its_age(self):
        self.dated(1, 240 * HOUR)
        self.mirror()
        Path(f"{self.points()[0]}.json").write_text("x", "utf-8")
        self.assertAlmostEqual(self.advice()[0]["restore"]["from"]["completed_ms"] / 1000, time.time() - 240 * HOUR, delta=BOUND_S)

    def test_credentials_in_a_uri_are_refused_and_not_printed(self):
        self.dated(1, 60)
        for arguments in ("mirror", self.dir, "s3://key:SECRET@bucket/x"), ("list", "s3://key:SECRET@bucket/x"):
            code, output, errors = self.run_cli(*arguments)
            self.assertTrue(code == 2 and "credentials" in errors and "SECRET" not in output + errors, errors)

    def test_the_stored_format(self):
        """A mirror as docs/internals/storage-format.md describes it is continued, and is enough for the advice."""
        def key(text):
            return hashlib.sha256(text.encode()).hexdigest()[:16]
        state, series = self.file("shared"), self.to / f"mirror-{JOB}-{key(str(self.job) + chr(10))}"
        name, point = f"files/0123456789ab-{key(str(state.parent))}/{state.name}", series / "point-20200101T000000Z-6-0123456789ab"
        names = {"id": JOB, "name": "Orders\x1b[2J", "cluster": "flink/orders", "resource": {"kind": "FlinkDeployment", "namespace": "flink", "name": "orders"}}
        record = {"format": 1, "checkpoint": 6, "completed_ms": 1577836800000, "started_ms": 1577836801000, "sha256": "0" * 64, "job": names, "files": {name: 10}}
        for path, data in ((series / name, state.read_bytes()), (point / "_metadata", metadata(6, shared=[(f"file:{series}/{name}", 10)])),
                           (point.with_suffix(".json"), json.dumps(record).encode())):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data)
        self.checkpoint(7, shared=[state])
        job, = self.mirror()
        self.assertEqual((job["files_copied"], job["files_reused"], self.numbers()), (0, 1, [6, 7]))
        written = json.loads(self.points()[1].with_suffix(".json").read_text())
        self.assertEqual((written.keys(), written["files"], written["job"]), ({*record, "source", "uri", "metadata_size"}, {name: 10}, {**names, "directory": str(self.job)}))
        text = self.cli("checkpoints", "restore-advice", "--folder", self.to)
        self.assertRegex(text, f"kubectl patch flinkdeployment orders -n flink .*{self.points()[1]}")
        self.assertNotIn("\x1b", text)

    def test_restore_points_by_count_and_by_age_share_files(self):
        base, start = self.file("shared"), time.time() // HOUR * HOUR - 10 * HOUR
        for number, minutes in enumerate((5, 30, 65, 90, 125, 150, 160, 190), 1):
            self.checkpoint(number, age=time.time() - start - 60 * minutes, shared=[base], private=[self.file(f"chk-{number}")])
            job, = self.mirror("--keep", "2", "--keep-every", "1h", "--keep-for", "150m")
            self.assertEqual((job["files_copied"], job["files_reused"]), (2, 0) if number == 1 else (1, 1))
        self.assertEqual((self.numbers(), len(contents(self.to))), ([3, 5, 7, 8], 3 * 4 + 1))
        self.assertFalse([path for path in self.to.rglob("*") if path.is_dir() and not any(path.iterdir())])
        job, = self.advice("--older-than", f"{int(time.time() - start) - 60 * 140}s")
        self.assertEqual((job["restore"]["from"]["id"], [each["id"] for each in job["restore_points"]]), (5, [8, 7, 5, 3]))
        self.assertEqual(self.advice(folder=self.points()[0])[0]["restore"]["from"]["id"], 3)
        self.assertEqual(self.cli("checkpoints", "restore-advice", self.to, "--all").count("\npoint  "), 4)

    def test_a_dry_run_and_a_repetition_write_nothing(self):
        self.checkpoint(1, age=2 * DAYS, private=[self.file("chk-1")])
        self.assertEqual((self.mirror("--dry-run")[0]["files_copied"], self.to.parent.exists()), (1, False))
        self.mirror()
        times = {path: path.stat().st_mtime_ns for path in self.to.rglob("*")}
        self.assertFalse(self.mirror()[0]["copied"])
        self.checkpoint(2, age=DAYS, private=[self.file("chk-2")])
        planned, = self.mirror("--keep", "1", "--dry-run")
        self.assertEqual({path: path.stat().st_mtime_ns for path in self.to.rglob("*")}, times)
        done, = self.mirror("--keep", "1")
        self.assertEqual(({**planned, "path": done["path"]}, done["restore_points_deleted"], done["files_deleted"]), (done, 1, 1))

    def test_a_growing_merged_file_is_sent_once(self):
        merged, changelog = self.file(f"taskowned/job_{JOB}_tm_1", size=40), self.file("dstl", size=41)
        sent = 0
        for number, segments in enumerate(([(10, 10), (30, 10)], [(20, 10), (40, 25)], [(0, 10), (70, 30)], [(45, 5), (65, 5)]), 1):
            with merged.open("ab") as file:
                file.write(os.urandom(max(0, sum(segments[1]) - file.tell())))
            (self.checkpoint(number) / "_metadata").write_bytes(merged_metadata([(merged, *each) for each in segments], (changelog, 40)).replace(
                struct.pack(">q", 7), struct.pack(">q", number), 1))
            job, = self.mirror("--keep", "9")
            sent += job["bytes_copied"]
            point = Path(job["path"].removeprefix("file:"))
            found = re.finditer(rb"\0\x0f(.{16})\0\0\0\0..file:", (point / "_metadata").read_bytes(), re.DOTALL)
            copied = [path.read_bytes()[offset:offset + size] for path, (offset, size) in zip(paths_in(point)[2::3], (struct.unpack(">qq", each[1]) for each in found))]
            self.assertEqual(copied, [merged.read_bytes()[offset:offset + size] for offset, size in segments])
            self.cli("checkpoints", "verify", point)
        self.assertEqual(sent, 100 + 41)

    def test_a_corrupt_newest_checkpoint_is_reported_and_an_older_one_is_copied(self):
        lost = self.file("shared")
        self.checkpoint(1, age=2 * DAYS, shared=[self.file("shared")])
        newest = self.checkpoint(2, age=DAYS, shared=[lost])
        lost.unlink()
        self.assertRegex(self.cli("checkpoints", "mirror", self.dir, self.to, code=10), f"chk-2 {messages.NOT_RESTORABLE}.*{lost.name}")
        os.truncate(newest / "_metadata", 30)
        self.assertIn("chk-2/_metadata", self.cli("checkpoints", "mirror", self.dir, self.to, code=10))
        self.assertEqual(self.numbers(), [1])

    def test_an_older_leftover_and_a_time_in_the_future_do_not_hide_the_newest_checkpoint(self):
        self.checkpoint(1, age=2 * DAYS)
        newest = self.checkpoint(2, age=-DAYS)
        self.mirror()
        shutil.rmtree(newest)
        self.assertFalse(self.mirror()[0]["copied"])
        self.checkpoint(3, age=-60)
        self.assertEqual(self.mirror()[0]["checkpoint"], 3)

    def test_jobs_at_any_depth_and_without_a_job_directory(self):
        for directory in (self.dir / "a" / JOB, self.dir / "b" / JOB, self.dir / "flat"):
            self.checkpoint(1, job=directory, shared=[self.file("shared", job=directory)])
        self.cli("checkpoints", "copy", self.dir / "flat" / "chk-1", self.dir / "copy")
        self.assertEqual([job["id"] for job in self.mirror()], [JOB, JOB, ""])
        self.assertEqual(sorted(job["original"] for job in self.advice()), [f"{self.dir}/a/{JOB}", f"{self.dir}/b/{JOB}", f"{self.dir}/flat"])
        self.assertFalse(self.mirror(source=self.dir / "a" / JOB)[0]["copied"])

    def test_follow_with_a_limit_on_the_bandwidth(self):
        self.checkpoint(1, age=DAYS, shared=[self.file("shared", size=20 << 10)])
        began = time.monotonic()
        with subprocess.Popen(["timeout", str(BOUND_S), CLI, "checkpoints", "mirror", self.dir, self.to, "--follow", "--interval", "100ms", "--bandwidth", "100KiB"],
                              stdout=subprocess.PIPE, text=True) as process:
            try:
                self.assertIn("Copied checkpoint 1 ", process.stdout.readline())
                self.assertGreater(time.monotonic() - began, .19)
                self.checkpoint(1, job=self.top / "new").parent.rename(self.dir / OTHER)
                self.assertIn(OTHER, process.stdout.readline() + process.stdout.readline())
            finally:
                process.terminate()

    def test_bad_targets_and_options_are_refused(self):
        source = self.checkpoint(1, shared=[self.file("shared")])
        (self.top / "link").symlink_to(self.dir)
        (self.top / "file").write_text("")
        for target, text in ((self.dir, messages.INSIDE_THE_SOURCE), (self.top / "link" / "a" / "b", messages.INSIDE_THE_SOURCE),
                             (source, "inside the checkpoint"),
                             (self.top / OTHER / "shared" / "m", "may delete"), (self.top / OTHER / "chk-3", "may delete"), (self.top / "file", messages.NOT_A_DIRECTORY)):
            self.assertIn(text, self.cli("checkpoints", "mirror", self.dir, target, code=2))
        for options in ("--keep 0", "--keep 1001", "--keep-every 1s --keep-for 1d", "--keep-every 1d --keep-for 1h", "--keep-for 1d",
                        "--bandwidth fast", "--interval 1s"):
            self.cli("checkpoints", "mirror", self.dir, self.to, *options.split(), code=2)
        self.assertIn("single checkpoint", self.cli("checkpoints", "mirror", source, self.to, code=2))
        self.cli("checkpoints", "mirror", self.top / "missing", self.to, code=4)
        self.assertFalse(self.to.parent.exists())

    def test_usage_counts_a_mirror_as_needed_and_no_retention_touches_it(self):
        self.checkpoint(1, shared=[self.file("shared")])
        self.mirror()
        for path in self.to.rglob("*"):
            os.utime(path, (time.time() - 30 * DAYS,) * 2)
        before = contents(self.to)
        directory, = json.loads(self.cli("usage", self.to, "-o", "json"))["directories"]
        self.assertEqual((directory["kind"], directory["checkpoints"], directory["needed"]["files"]), ("mirror", 1, 3))
        self.cli("gc", "run", "--folder", self.top, "--no-ha", "--older-than", "1d", "--savepoints-older-than", "1d", "--delete", "--yes")
        self.assertEqual((contents(self.to), self.job.exists()), (before, False))
