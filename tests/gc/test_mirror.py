"""`holdfast checkpoints mirror` in directories, and the advice for a mirror. tests/deletion/test_mirrors.py covers kills, races and claims."""
import hashlib
import json
import os
import re
import shutil
import struct
import subprocess
import sys
import time
import uuid
from pathlib import Path

from tests.deletion import flink_format, mirror_format
from tests.gc.test_copy import contents, merged_metadata, paths_in
from tests.gc.test_gc_cli import CLI, DAYS, JOB, OTHER, Base, metadata
from tests.lib import messages
from tests.rpc.harness import BOUND_S

HOUR = 3600
# A child's peak includes that of the process that forked it, so a small one starts the command.
PEAK = """import resource, subprocess, sys
code = subprocess.call(sys.argv[1:], stdout=sys.stderr)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
sys.exit(code)"""


class Mirrors(Base):
    def setUp(self):
        super().setUp()
        self.top = Path(self.scratch.name)
        self.to = self.top / "dr" / "mirror"

    def mirror(self, *options, source=None):
        return json.loads(self.cli("checkpoints", "mirror", source or self.dir, self.to, "-o", "json", *options))["jobs"]

    def points(self):
        return sorted(path.parent for path in self.to.rglob("_metadata"))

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
                     f"flink run -d -s {point} '-D$internal.pipeline.job-id=", "repeats the output"):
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
        self.dated(3, 160)
        self.dated(1, 30)
        code, _, errors = self.run_cli("mirror", self.dir, self.to)
        self.assertTrue(code == 0 and f"chk-3 {messages.HIGHER_ID}" in errors, errors)
        self.dated(500, -HOUR)
        self.mirror()
        self.dated(2, -1)
        code, _, errors = self.run_cli("mirror", self.dir, self.to)
        self.assertTrue(code == 8 and "chk-500 is dated in the future" in errors, errors)

    def test_a_directory_that_may_have_several_jobs_is_reported(self):
        for directory, numbers, is_reported in ("one", [7], False), ("several", [2, 7], True), (JOB, [2, 7], False):
            for number in numbers:
                self.dated(number, 2 * HOUR // number ** 2, self.top / directory)
            code, _, errors = self.run_cli("mirror", self.top / directory, self.to)
            self.assertEqual((code, "no job ID" in errors), (0, is_reported), errors)

    def test_both_checkpoints_of_an_uncertain_order_are_copied(self):
        self.dated(3, 60)
        self.dated(1, 30)
        self.assertEqual([job["checkpoint"] for job in self.mirror("--dry-run")], [3])
        code, _, errors = self.run_cli("mirror", self.dir, self.to)
        self.assertTrue(code == 0 and "chk-1 has a lower ID" in errors, errors)
        self.assertEqual(self.numbers(), [1, 3])
        self.assertEqual([(job["checkpoint"], job["copied"]) for job in self.mirror()], [(3, False)])
        self.dated(2, 20)
        self.assertEqual([job["copied"] for _ in range(2) for job in self.mirror("--keep", "1")], [True, False])
        self.assertEqual(self.numbers(), [2, 3])
        code, output, _ = self.run_cli("restore-advice", "--folder", self.to)
        self.assertTrue(code == 8 and "started again" in output, output)
        shutil.rmtree(self.job / "chk-3")
        self.assertEqual(([job["checkpoint"] for job in self.mirror("--keep", "1")], self.numbers()), ([2], [3, 2]))

    def test_a_directory_that_is_being_copied_keeps_its_highest_checkpoint(self):
        for number, seconds_ago in (20, 50), (17, 45), (18, 40), (19, 35):
            self.dated(number, seconds_ago)
            self.mirror("--keep", "1")
        code, output, _ = self.run_cli("restore-advice", "--folder", self.to, "-o", "json")
        self.assertEqual((self.numbers(), json.loads(output)["jobs"][0]["restore"]["from"]["id"], code), ([19, 20], 20, 8))

    def test_a_slow_copy_of_a_directory_keeps_both_checkpoints(self):
        """The higher ID arrived first, and the shared file last."""
        shared = self.dir / JOB / "shared" / str(uuid.uuid4())
        shared.parent.mkdir(parents=True)
        shared.write_bytes(shared.name.encode())
        for number, seconds_ago in (10, 300), (9, 200):
            self.dated(number, seconds_ago)
            path = self.dir / JOB / f"chk-{number}" / "_metadata"
            path.write_bytes(flink_format.metadata(number, f"file:{shared}", [f"file:{shared}"]))
            os.utime(path, (time.time() - seconds_ago,) * 2)
        for _ in range(2):
            self.mirror("--keep", "1")
            self.assertEqual(sorted(self.numbers()), [9, 10])
        self.assertEqual([self.run_cli("restore-advice", "--folder", folder)[0] for folder in (self.dir / JOB, self.to)], [8, 8])

    def test_a_quick_copy_of_two_runs_keeps_both_checkpoints(self):
        for number in 2, 50:
            self.dated(number, 0)
            path = self.dir / JOB / f"chk-{number}" / "_metadata"
            path.write_bytes(metadata(number).replace(str(uuid.UUID(int=1)).encode(), str(uuid.uuid4()).encode()))  # the backend's ID
            os.utime(path, (1_700_000_000 + number / 1000,) * 2)
        self.mirror("--keep", "1")
        self.assertEqual([self.run_cli("restore-advice", "--folder", folder)[0] for folder in (self.dir / JOB, self.to)], [8, 8])

    def test_the_next_id_replaces_a_corrupt_checkpoint_of_a_copied_directory(self):
        self.dated(3, 60)
        (self.job / "chk-3" / "_metadata").write_bytes(b"x")
        os.utime(self.job / "chk-3" / "_metadata", (time.time() - 60,) * 2)
        self.dated(2, 31)
        self.dated(1, 30)
        self.run_cli("mirror", self.dir, self.to)
        code, output, _ = self.run_cli("restore-advice", "--folder", self.to, "-o", "json")
        self.assertEqual((json.loads(output)["jobs"][0]["restore"]["from"]["id"], code), (2, 8))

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
        self.assertEqual((written.keys(), written["files"], written["job"]),
                         ({*record, "source", "uri", "metadata_size"}, {name: 10}, {**names, "directory": str(self.job), "operators": "a31e272015f12c43"}))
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

    def test_a_repair_is_the_newest_restore_point_although_the_storage_dates_it_earlier(self):
        newest = self.checkpoint(1, age=HOUR, shared=[self.file("shared")])
        self.mirror()
        os.truncate(paths_in(self.points()[0])[0], 5)
        os.utime(newest / "_metadata", (time.time() - 2 * HOUR,) * 2)
        self.mirror()
        self.cli("checkpoints", "verify", self.to)

    def test_a_job_without_records_is_found_by_its_id(self):
        self.checkpoint(1, shared=[self.file("shared")])
        self.mirror()
        point, = self.points()
        point.with_suffix(".json").unlink()
        self.assertIn(str(point), self.cli("checkpoints", "restore-advice", "--folder", self.to, JOB, "-q"))

    def test_a_series_may_be_moved_behind_a_link_that_keeps_its_name(self):
        self.checkpoint(1, age=DAYS, shared=[self.file("shared")])
        self.mirror()
        series = self.points()[0].parent
        series.symlink_to(series.rename(self.top / "other"))
        self.checkpoint(2, age=HOUR, shared=[self.file("shared")])
        self.assertIn("is a symbolic link", self.cli("checkpoints", "mirror", self.dir, self.to, "--keep", "1", code=2))
        series.unlink()
        series.symlink_to((self.top / "other").rename(self.top / series.name))
        self.assertEqual(self.mirror("--keep", "1")[0]["checkpoint"], 2)

    def test_a_corrupt_newest_checkpoint_is_reported_and_an_older_one_is_copied(self):
        lost = self.file("shared")
        self.checkpoint(1, age=2 * DAYS, shared=[self.file("shared")])
        newest = self.checkpoint(2, age=DAYS, shared=[lost])
        lost.unlink()
        self.assertRegex(self.cli("checkpoints", "mirror", self.dir, self.to, code=10), f"chk-2 {messages.NOT_RESTORABLE}.*{lost.name}")
        os.truncate(newest / "_metadata", 30)
        self.assertIn("chk-2/_metadata", self.cli("checkpoints", "mirror", self.dir, self.to, code=10))
        self.assertEqual(self.numbers(), [1])

    def test_a_checkpoint_that_the_verifier_rejects_is_not_published(self):
        self.checkpoint(1, age=9 * DAYS, shared=[self.file("shared")])
        self.mirror("--keep", "1")
        for number, (role, content) in enumerate((("shared", bytes(10)), ("private", bytes(10)), ("relative", bytes(10)), ("shared", os.urandom(30))), 2):
            file = self.file("shared" if role == "shared" else f"chk-{number}")
            self.checkpoint(number, age=(9 - number) * DAYS, **{role: [file]})
            file.write_bytes(content)
            for options in ["--dry-run"], []:
                self.assertRegex(self.cli("checkpoints", "mirror", self.dir, self.to, "--keep", "1", *options, code=10), f"{messages.NOT_RESTORABLE}.*{file.name}")
            self.assertEqual(self.numbers(), [1])
        self.assert_restorable(self.points()[0])

    def test_a_corrupt_copy_is_replaced_and_does_not_displace_a_restorable_one(self):
        base = self.file("shared")
        self.checkpoint(1, age=3 * DAYS, shared=[base])
        newest = self.checkpoint(2, age=2 * DAYS, shared=[base, self.file("shared")])
        newest.rename(self.top / "later")
        self.mirror()
        (self.top / "later").rename(newest)
        self.mirror()
        paths_in(self.points()[1])[1].write_bytes(bytes(10))
        self.assertIn("restore-advice", self.run_cli("verify", self.to)[1])
        newest.rename(self.top / "later")
        self.mirror("--keep", "1")
        self.assertEqual(self.numbers(), [1, 2])
        (self.top / "later").rename(newest)
        for note, data in mirror_format.expired_notes(map(str, self.to.glob("*/files/*/*"))).items():
            Path(note).write_bytes(data)
        job, = self.mirror("--keep", "1")
        self.assertEqual((job["files_copied"], job["files_reused"], self.numbers(), len(contents(self.to))), (1, 1, [2], 4))
        self.assert_restorable(self.to)

    def test_only_state_files_are_copied(self):
        secret = self.top / "shared" / "etc" / "holdfast" / "keys" / "access"
        secret.parent.mkdir(parents=True)
        secret.write_text("x" * 10)
        link, directory = self.file("shared"), self.job / "taskowned"
        link.unlink()
        link.symlink_to(secret)
        directory.symlink_to(secret.parent)
        path = self.checkpoint(1) / "_metadata"
        for handles in ({"shared": [(f"file:{secret}", 10)]}, {"shared": [(f"file:{link}", 10)]}, {"shared": [(f"file:{directory}/access", 10)]},
                        {"shared": [(f"file:{self.job}/shared/{os.path.relpath(secret, self.job / 'shared')}", 10)]},
                        {"relative": [(os.path.relpath(secret, path.parent), 10)]}):
            path.write_bytes(metadata(1, **handles))
            for arguments in ("mirror", self.dir, self.to), ("copy", path.parent, self.top / "dr" / "copy"):
                self.assertNotEqual(self.run_cli(*arguments)[0], 0, (arguments, handles))
                self.assertFalse((self.top / "dr").exists())

    def test_a_large_metadata_file_is_streamed(self):
        start, size = flink_format.inline_metadata(1, 96 << 20)
        path = self.checkpoint(1) / "_metadata"
        path.write_bytes(start)
        os.truncate(path, size)
        for _ in "the copy", "the reading of a restore point without a record":
            self.assertLess(self.peak_mib(), 48)
            self.assertEqual((self.points()[-1] / "_metadata").stat().st_size, size)
            self.points()[-1].with_suffix(".json").unlink()

    def peak_mib(self, code=0):
        done = subprocess.run([sys.executable, "-c", PEAK, CLI, "checkpoints", "mirror", self.dir, self.to], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return int(done.stdout) >> 10

    def test_a_large_record_takes_little_memory(self):
        self.checkpoint(1, shared=[self.file("shared", name="ä\"b")])
        self.mirror()
        path = self.points()[0].with_suffix(".json")
        record = json.loads(path.read_text())
        path.write_text(json.dumps(record, indent=1))
        self.assertEqual([(job["copied"], job["restore_points"]) for job in self.mirror()], [(False, 1)])
        for more, code in ({"job": [{}] * 1000000}, 8), ({"files": dict.fromkeys(map(str, range(500000)), 1)}, 0):
            path.write_text(json.dumps({**record, **more}))
            self.assertLess(self.peak_mib(code), 48)

    def test_a_new_series_is_below_its_namespace_and_an_old_one_stays(self):
        base = self.file("shared")
        self.checkpoint(1, age=2 * DAYS, shared=[base])
        prefixes = {"prod": "prod", "a b": "a%20b", **{name: f"namespace={name}" for name in ("shared", "chk-1", "savepoint-x", OTHER, ".holdfast")},
                    **{name: "namespace=" + hashlib.sha256(name.encode()).hexdigest() for name in ("..", "x" * 200)}}
        for name in prefixes:
            self.mirror("--cluster-id", f"{name}/orders")
        self.assertEqual({path.name for path in self.to.iterdir()}, set(prefixes.values()))
        series, = (self.to / "prod").iterdir()
        flat = series.rename(self.to / series.name)
        self.checkpoint(2, age=DAYS, shared=[base])
        job, = self.mirror("--cluster-id", "prod/orders", "--keep", "1")
        self.assertEqual((job["files_copied"], job["restore_points_deleted"], job["path"].startswith(f"file:{flat}/")), (0, 1, True))
        self.assertEqual([job["verdict"] for job in self.advice()], ["restorable"] * len(prefixes))
        for folder, count in (self.to, len(prefixes)), (self.to / "namespace=shared", 1), (f"{flat}/", 1):
            verified = json.loads(self.cli("checkpoints", "verify", folder, "-o", "json"))
            self.assertEqual((verified["verdict"], [job["id"] for job in verified["jobs"]]), ("restorable", [JOB] * count))
        usage = json.loads(self.cli("usage", self.to, "-o", "json"))
        self.assertEqual([each["kind"] for each in usage["directories"]], ["mirror"] * len(prefixes))

    def test_copies_take_their_permissions_from_the_target(self):
        self.checkpoint(1, shared=[self.file("shared")])
        for mode, expected in (0o755, {0o755, 0o644}), (0o2770, {0o2770, 0o640}), (0o700, {0o700, 0o600}), (0o1777, {0o700, 0o600}):
            (target := self.top / f"target{mode}").mkdir()
            target.chmod(mode)
            subprocess.run([CLI, "checkpoints", "mirror", self.dir, target, "--cluster-id", "a/b"], umask=0o77, check=True, capture_output=True)
            self.assertEqual({path.stat().st_mode & 0o7777 for path in target.rglob("*")}, expected, oct(mode))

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
