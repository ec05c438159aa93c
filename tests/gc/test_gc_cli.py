"""`holdfast gc` and `holdfast checkpoints` on folders with checkpoints made here, with and without a daemon."""
import json
import os
import resource
import signal
import struct
import subprocess
import tempfile
import time
import unittest
import unittest.mock
import uuid
from pathlib import Path

from tests.deletion import flink_format
from tests.lib import messages
from tests.lib.ports import free_port
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager

JOB = "0123456789abcdef" * 2
OTHER = "fedcba9876543210" * 2
DAYS = 86400
TRASH_IS_EMPTIED = "only from backups"


def java(text):
    """Java's UTF-8: characters beyond the first plane are two units of UTF-16, each encoded by itself."""
    if text.isascii():
        return text.encode("ascii")  # large files are made of these
    units = text.encode("utf-16-be")
    return b"".join(units[at:at + 2].decode("utf-16-be", "surrogatepass").encode("utf-8", "surrogatepass") for at in range(0, len(units), 2))


def utf(text):
    data = java(text)
    return struct.pack(">H", len(data)) + data


def stream(path, size):
    return b"\x02" + struct.pack(">q", size) + utf(path)


def metadata(number, shared=(), private=(), relative=()):
    """Version 3: one subtask with an incremental handle; (path, size) each; relative ones as its operator's state."""
    def listed(files):
        return struct.pack(">i", len(files)) + b"".join(utf("local") + stream(*file) for file in files)
    operator_state = struct.pack(">i", 0)
    if relative:
        (name, size), = relative
        operator_state = struct.pack(">i", 1) + b"\x04" + struct.pack(">i", 0) + b"\x06" + utf(name) + struct.pack(">q", size)
    return (struct.pack(">IIqii", 0x4960672D, 3, number, 0, 1) + bytes(16) + struct.pack(">ii", 1, 1) + b"\x00"
            + struct.pack(">ii", 1, 0) + operator_state + struct.pack(">i", 0)
            + b"\x0b" + struct.pack(">q", number) + utf(str(uuid.UUID(int=1))) + struct.pack(">iiq", 0, 1, 0) + b"\x00"
            + listed(shared) + listed(private) + utf("id") + b"\x00" + struct.pack(">ii", 0, 0))


class Base(unittest.TestCase):
    def setUp(self):
        self.scratch = tempfile.TemporaryDirectory(prefix="holdfast-gc-")
        # Cleanups run in reverse order, so a test's daemon stops before its files are removed.
        self.addCleanup(self.scratch.cleanup)
        self.dir = Path(self.scratch.name) / "ck"
        self.job = self.dir / JOB
        self.job.mkdir(parents=True)
        kept = unittest.mock.patch.dict(os.environ, XDG_STATE_HOME=f"{self.scratch.name}/home")
        kept.start()
        self.addCleanup(kept.stop)

    def file(self, place, size=10, age=30 * DAYS + 60, name=None, job=None):
        """A file as Flink names them, `age` seconds old. By default it precedes the checkpoints, so it belongs to no later one."""
        path = (job or self.job) / place / (name or str(uuid.uuid4()))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(os.urandom(size))
        os.utime(path, (time.time() - age,) * 2)
        return path

    def checkpoint(self, number, job=None, age=30 * DAYS, **files):
        folder = (job or self.job) / f"chk-{number}"
        folder.mkdir(parents=True, exist_ok=True)
        handles = {role: [(path.name if role == "relative" else f"file:{path}", path.stat().st_size) for path in paths]
                   for role, paths in files.items()}
        path = folder / "_metadata"
        path.write_bytes(metadata(number, **handles))
        os.utime(path, (time.time() - age,) * 2)
        return folder

    def cli(self, *arguments, code=0):
        done = subprocess.run([CLI, *map(str, arguments)], capture_output=True, text=True, stdin=subprocess.DEVNULL)
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return done.stdout if code == 0 else done.stderr

    def assert_restorable(self, *arguments):
        self.assertEqual(json.loads(self.cli("checkpoints", "verify", *arguments, "-o", "json"))["verdict"], "restorable")

    def declined(self, *arguments):
        """Answers "n" on a terminal, and returns stderr."""
        master, slave = os.openpty()
        self.addCleanup(os.close, master)
        self.addCleanup(os.close, slave)
        os.write(master, b"n\n")
        done = subprocess.run([CLI, *map(str, arguments)], capture_output=True, text=True, stdin=slave, timeout=BOUND_S)
        self.assertEqual(done.returncode, 2, done.stderr)
        return done.stderr

    def gc(self, verb, *arguments, code=0):
        return self.cli("gc", verb, "--job-folder", self.job, *arguments, code=code)

    def plan(self, *arguments):
        answer = json.loads(self.gc("plan", "-o", "json", *arguments))
        return {entry["path"]: entry["reason"] for entry in answer["files"]}, answer["summary"]

    def run_gc(self, *arguments):
        return json.loads(self.gc("run", "--yes", "-o", "json", *arguments))

    def start_run(self, *arguments):
        """A run that takes two files a second: however slow this test is, it comes in time for most of them."""
        run = subprocess.Popen([CLI, "gc", "run", "--job-folder", self.job, "--yes", "--rate", "2", *arguments],
                               stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.addCleanup(run.stdout.close)
        self.addCleanup(run.wait)
        self.addCleanup(run.kill)
        return run

    def stop_run(self, run, signal_number, count):
        """Sends the signal when `count` files have gone, and returns when it has taken effect."""
        before = len(self.tree())
        deadline = time.monotonic() + BOUND_S
        while len(self.tree()) > before - count:
            self.assertLess(time.monotonic(), deadline, "the run takes nothing away")
            time.sleep(0.005)
        run.send_signal(signal_number)
        os.waitid(os.P_PID, run.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)

    def tree(self):
        """{path: (bytes, modification time)} of the jobs' folders, also while a run is taking files away."""
        found = {}
        for folder, folders, names in os.walk(self.dir):
            folders[:] = [name for name in folders if name != ".holdfast"]
            for path in (os.path.join(folder, name) for name in names):
                try:
                    found[path] = (Path(path).read_bytes(), os.stat(path).st_mtime_ns)
                except FileNotFoundError:
                    pass
        return found

    def relative(self, path):
        return str(path.relative_to(self.job))


class Folders(Base):
    def test_a_plan_names_every_file_and_why_and_touches_nothing(self):
        named, private, own = self.file("shared"), self.file("shared"), self.file("chk-7")
        self.checkpoint(7, shared=[named], private=[private], relative=[own])
        garbage, young, aborted, pending = (self.file("shared"), self.file("shared", age=60), self.file("chk-6"),
                                            self.file("chk-8"))
        theirs, foreign = self.file("taskowned"), self.file("shared", name="notes")
        before = self.tree()
        self.assertEqual(self.plan()[0][self.relative(theirs)], "MAYBE_CLAIMED")  # the young file may be of a claimed checkpoint
        reasons, summary = self.plan("--unclaimed")
        self.assertEqual(reasons, {self.relative(path): reason for path, reason in {
            named: "NAMED", private: "NAMED", own: "NAMED", self.job / "chk-7" / "_metadata": "METADATA",
            garbage: "UNNAMED", young: "YOUNG", aborted: "ABORTED", pending: "PENDING", theirs: "UNNAMED",
            foreign: "FOREIGN"}.items()})
        self.assertEqual(summary["delete"], {"files": 3, "bytes": 30})
        self.assertEqual(self.tree(), before)
        self.assertFalse((self.dir / ".holdfast").exists())
        listed = self.gc("plan", "--unclaimed", "-o", "name").split()
        self.assertEqual(set(listed), {str(garbage), str(aborted), str(theirs)})

    def test_without_yes_nothing_goes(self):
        self.file("shared")
        self.checkpoint(7)
        before = self.tree()
        self.assertIn("not referenced by any checkpoint", self.gc("run", "--dry-run", "--yes"))
        self.assertIn("_metadata", self.cli("checkpoints", "delete", self.job / "chk-7", "--ended", "--dry-run"))
        self.assertFalse((self.dir / ".holdfast").exists() or Path(os.environ["XDG_STATE_HOME"]).exists())
        self.assertIn(f"Move to the trash: 1 file (10 B) in {self.job}", self.gc("run", code=2))
        self.assertIn("cancelled", self.declined("gc", "run", self.job))
        self.assertIn("cancelled", self.declined("checkpoints", "delete", self.job / "chk-7", "--ended"))
        self.assertEqual(self.tree(), before)
        self.assertEqual(json.loads(self.gc("status", "-o", "json"))["plans"], [])

    def test_what_went_can_be_brought_back_as_it_was(self):
        kept = self.file("shared")
        self.checkpoint(7, shared=[kept])
        gone = [self.file("shared"), self.file("chk-3"), self.file("taskowned"), self.file(f"shared/job_{JOB}_op_x_0_1")]
        before = self.tree()
        answer = self.run_gc()
        self.assertEqual((answer["files"], answer["planned"], answer["changed"]), (4, 4, 0))
        self.assertFalse(any(path.exists() for path in gone) or (self.job / "chk-3").exists())
        self.assertTrue(kept.exists())
        audit = [json.loads(line) for line in (self.dir / ".holdfast" / "audit").read_text().splitlines()]
        self.assertEqual({entry["path"] for entry in audit}, set(map(str, gone)))
        self.assertTrue(all(entry["action"] == "trash" and entry["plan"] == answer["plan"] for entry in audit))
        state, = json.loads(self.gc("status", "-o", "json"))["plans"]
        self.assertEqual((state["id"], state["state"], state["files"]), (answer["plan"], "done", 4))
        self.gc("undo", answer["plan"])
        self.assertEqual(self.tree(), before)
        self.assertEqual(json.loads(self.gc("status", "-o", "json"))["plans"][0]["state"], "undone")

    def test_a_large_audit_log_is_rotated(self):
        self.checkpoint(7)
        audit, previous = self.dir / ".holdfast" / "audit", self.dir / ".holdfast" / "audit.1"
        for _ in range(2):
            gone, spared = self.file("shared"), self.file("shared")
            plan = self.run_gc()["plan"]
            with open(audit, "ab") as log:
                log.write((b" " * 1023 + b"\n") * (64 << 10))
            audit.chmod(0o640)
            size = audit.stat().st_size
            self.gc("undo", plan)
            self.assertEqual((previous.stat().st_size, audit.stat().st_mode & 0o777), (size, 0o640))
            self.assertEqual([json.loads(line)["action"] for line in audit.read_text().splitlines()], ["undo"] * 2)
            gone.unlink()
            spared.unlink()
        self.assertEqual(sorted(path.name for path in audit.parent.glob("audit*")), ["audit", "audit.1"])

    def test_an_id_is_enough_to_undo_a_run(self):
        self.checkpoint(7)
        self.file("shared")
        before = self.tree()
        plan = self.run_gc()["plan"]
        closed = ["--endpoint", f"http://127.0.0.1:{free_port()}"]  # no daemon is needed

        def listed():
            done = subprocess.run([CLI, "undo", "-o", "json", *closed], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 8, "the list lacks the daemon's trash")
            return [(each["id"], each["what"], each["job"], each["folder"]) for each in json.loads(done.stdout)["undo"]]
        self.assertEqual(listed(), [(plan, "gc run", JOB, str(self.dir))])
        self.cli("undo", plan, *closed)
        self.assertEqual(self.tree(), before)
        self.assertEqual(listed(), [])
        gone = self.run_gc("--delete")["plan"]
        self.assertEqual(listed(), [])
        self.assertIn(TRASH_IS_EMPTIED, self.cli("undo", gone, *closed, code=5))
        self.assertIn("--job-folder", self.cli("undo", "20200101T000000Z-0000", *closed, code=4))

    def test_undo_writes_over_nothing(self):
        self.checkpoint(7)
        gone = self.file("shared")
        plan = self.run_gc()["plan"]
        gone.write_text("another")
        self.gc("undo", plan, code=5)
        self.assertEqual(gone.read_text(), "another")
        gone.unlink()
        self.gc("undo", plan)
        self.assertEqual(gone.stat().st_size, 10)

    def test_delete_leaves_no_trash_and_purge_empties_it(self):
        self.checkpoint(7)
        self.file("shared")
        gone = self.run_gc("--delete")["plan"]
        self.assertFalse((self.dir / ".holdfast" / "trash").exists())
        self.assertIn(TRASH_IS_EMPTIED, self.gc("undo", gone, code=5))
        self.assertEqual({each["id"]: each["state"] for each in json.loads(self.gc("status", "-o", "json"))["plans"]}, {gone: "done"})
        self.file("shared")
        plan = self.run_gc()["plan"]
        self.assertIn("0 file(s)", self.gc("purge", "--yes"))
        for verb in (("undo", plan), ("purge", "--yes", "--older-than", "0s")):
            self.assertIn("1 file(s)", self.gc(*verb, "--dry-run"))
        self.assertIn("1 file(s)", self.gc("purge", "--yes", "--older-than", "0s"))
        self.gc("undo", plan, code=5)

    def test_plans_that_were_cut_do_not_keep_the_trash_from_being_emptied(self):
        self.checkpoint(7)
        self.file("shared")
        plan = self.run_gc()["plan"]
        plans = self.dir / ".holdfast" / "plans"
        whole = (plans / plan / "plan").read_bytes()
        for number in range(20):  # in whatever order they are listed, one of each comes first
            (plans / f"20260101T000000Z-{number:04x}").mkdir()
            (plans / f"20260102T000000Z-{number:04x}").mkdir()
            (plans / f"20260102T000000Z-{number:04x}" / "plan").write_bytes(whole[:-9])
        self.assertIn(messages.PURGED.format(files=1, runs=1), self.gc("purge", "--yes", "--older-than", "0s"))

    def test_a_no_has_one_exit_code(self):
        self.assertIn("Use --yes", self.gc("purge", code=2))

    def test_a_run_that_was_killed_loses_nothing_and_is_finished_by_the_next(self):
        self.checkpoint(7)
        for _ in range(40):
            self.file("shared")
        before = self.tree()
        run = self.start_run()
        self.stop_run(run, signal.SIGKILL, 3)
        left = len(self.tree()) - 1
        self.assertTrue(0 < left <= 37, left)
        first, = json.loads(self.gc("status", "-o", "json"))["plans"]
        self.assertEqual((first["state"], first["files"]), ("interrupted", 40 - left))
        second = self.run_gc()
        self.assertEqual(second["files"], left)
        self.assertEqual(len(self.tree()), 1)
        self.gc("undo", first["id"])
        self.cli("undo", second["plan"], "--job-folder", self.job)
        self.assertEqual(self.tree(), before)

    def test_a_file_that_changed_since_the_plan_is_left_alone(self):
        self.checkpoint(7)
        files = [self.file("shared") for _ in range(20)]
        run = self.start_run("-o", "json")
        self.stop_run(run, signal.SIGSTOP, 1)
        touched = [path for path in files if path.exists()]
        for path in touched:
            os.utime(path)
        run.send_signal(signal.SIGCONT)
        answer = json.loads(run.communicate()[0])
        there = [path for path in files if path.exists()]
        self.assertEqual(len(there), answer["changed"])
        self.assertTrue(there)
        # The run may have looked at one of them before it was stopped.
        self.assertGreaterEqual(len(there), len(touched) - 1)

    def test_one_run_at_a_time(self):
        self.checkpoint(7)
        for _ in range(20):
            self.file("shared")
        self.stop_run(self.start_run(), signal.SIGSTOP, 1)
        self.assertIn(messages.DIRECTORY_IS_LOCKED, self.gc("run", "--yes", code=5))

    def test_one_damaged_metadata_keeps_everything_and_is_named(self):
        self.checkpoint(7)
        self.file("shared")
        other = self.dir / OTHER
        damaged = self.checkpoint(3, job=other) / "_metadata"
        damaged.write_bytes(damaged.read_bytes()[:-1])
        reasons, summary = self.plan("--ended")
        self.assertEqual(set(reasons.values()), {"METADATA", "UNREADABLE"})
        self.assertIn(str(damaged), summary["unreadable"])
        before = self.tree()
        self.assertIn(str(damaged), self.gc("run", "--yes", "--ended", code=10))
        self.assertEqual(self.tree(), before)
        self.assertIn("NOTHING IS DELETED", self.gc("plan"))

    def test_after_a_loss_of_power_empty_ones_can_be_removed_and_the_rest_goes(self):
        self.checkpoint(7)
        empty = [self.checkpoint(number) / "_metadata" for number in (8, 9)]
        garbage = self.file("shared")
        for path in empty:
            path.write_bytes(b"")
        done = subprocess.run([CLI, "checkpoints", "verify", empty[0].parent], capture_output=True, text=True)
        self.assertEqual((done.returncode, messages.EMPTY_METADATA in done.stdout), (10, True))
        self.assert_restorable(self.job / "chk-7" / "_metadata")
        said = self.gc("run", "--ended", "--yes", code=10)
        self.assertRegex(said, "chk-[89]/_metadata")
        self.assertIn("checkpoints delete", said)
        for path in empty:
            self.cli("checkpoints", "delete", path.parent, "--ended", "--yes")
            self.assertFalse(path.exists())
        self.assertTrue(garbage.exists())
        self.run_gc("--ended")
        self.assertFalse(garbage.exists())
        self.cli("checkpoints", "verify", self.job / "chk-7")

    def test_a_storage_without_a_client_can_be_mounted(self):
        named, garbage = self.file("shared"), self.file("shared")
        folder = self.checkpoint(7, shared=[named])
        for scheme in ("swift://acme/flink", "adl://acme.azuredatalakestore.net/cp"):
            with self.subTest(scheme=scheme):
                said = self.cli("checkpoints", "verify", f"{scheme}/{self.job.name}/chk-7", code=2)
                self.assertIn("mount other storage", said)
                handle = (f"{scheme}/{self.job.name}/shared/{named.name}", named.stat().st_size)
                (folder / "_metadata").write_bytes(metadata(7, shared=[handle]))
                self.cli("checkpoints", "verify", folder, code=8)
                self.assert_restorable(folder, "--job-folder", self.job)
                reasons, _ = self.plan()
                self.assertEqual((reasons[self.relative(named)], reasons[self.relative(garbage)]), ("NAMED", "UNNAMED"))

    def test_what_neighbours_and_savepoints_name_stays(self):
        theirs, saved, garbage = self.file("shared"), self.file("shared"), self.file("shared")
        self.checkpoint(7)
        self.checkpoint(3, job=self.dir / OTHER, shared=[theirs])
        savepoint = self.checkpoint(1, job=Path(self.scratch.name) / "savepoints", shared=[saved])
        reasons, _ = self.plan("--also", savepoint.parent)
        self.assertEqual({self.relative(theirs): "NAMED", self.relative(saved): "NAMED",
                          self.relative(garbage): "UNNAMED"}, {k: v for k, v in reasons.items() if k.startswith("shared")})
        self.gc("plan", "--also", Path(self.scratch.name), code=4)

    def test_links_are_never_followed(self):
        self.checkpoint(7)
        outside = Path(self.scratch.name) / "outside"
        outside.mkdir()
        precious = outside / str(uuid.uuid4())
        precious.write_text("precious")
        os.utime(precious, (0, 0))
        (self.job / "shared").symlink_to(outside)
        (self.job / "taskowned").mkdir()
        (self.job / "taskowned" / str(uuid.uuid4())).symlink_to(precious)
        reasons, _ = self.plan("--ended")
        self.assertEqual(sorted(reason for path, reason in reasons.items() if path != "chk-7/_metadata"), ["FOREIGN"] * 2)
        self.run_gc("--ended")
        self.assertEqual(precious.read_text(), "precious")

    def test_an_ended_job_without_checkpoints_goes_whole(self):
        self.file("shared"), self.file("chk-3"), self.file("taskowned")
        self.assertEqual(self.plan()[1]["delete"]["files"], 0)
        self.assertEqual(sorted(self.plan("--ended")[0].values()), ["ABORTED", "MAYBE_CLAIMED", "MAYBE_CLAIMED"])
        self.assertEqual(self.run_gc("--ended", "--unclaimed")["files"], 3)
        self.assertFalse(self.job.exists())

    def test_the_changelogs_folder_goes_with_the_job(self):
        base = Path(self.scratch.name) / "changelog" / JOB
        named, garbage = self.file("dstl", job=base), self.file("dstl", job=base)
        self.checkpoint(7, shared=[named])
        answer = self.run_gc("--changelog-folder", base)
        self.assertEqual((answer["files"], named.exists(), garbage.exists()), (1, True, False))
        self.gc("undo", answer["plan"])
        self.assertTrue(garbage.exists())
        self.gc("run", "--changelog-folder", base.parent / OTHER, code=2)

    def test_a_folder_that_is_no_jobs_is_refused(self):
        self.assertIn("create-subdir", self.cli("gc", "plan", "--job-folder", self.dir, code=2))
        self.cli("gc", "plan", "--job-folder", self.dir / OTHER, code=4)
        self.cli("gc", "plan", "--job-folder", "hdfs://names/" + JOB, code=2)
        self.cli("gc", "plan", code=2)
        self.gc("plan", "--min-age", "7 fortnights", code=2)
        self.cli("status", "--ended", code=2)

    def test_checkpoints_are_listed_and_verified(self):
        whole, short, missing = (self.file("shared", size=50) for _ in range(3))
        self.checkpoint(5, shared=[whole], age=300)
        self.checkpoint(6, shared=[whole, short], age=200)
        self.checkpoint(7, job=self.dir / OTHER, shared=[missing], age=100)
        short.write_bytes(b"x")
        missing.unlink()
        self.file("chk-8")  # the newest folder, and no checkpoint: it has no _metadata
        listed = json.loads(self.cli("checkpoints", "list", "--folder", self.dir, "-o", "json"))["checkpoints"]
        self.assertEqual([(entry["job"], entry["id"], entry["state"]) for entry in listed],
                         [(OTHER, 7, messages.STATE_INCOMPLETE), (JOB, 6, messages.STATE_INCOMPLETE),
                          (JOB, 5, "whole")])
        self.assertIn(messages.FILES_EXIST, self.cli("checkpoints", "verify", self.job / "chk-5"))
        self.assertIn(messages.FILES_EXIST, self.cli("checkpoints", "verify", self.checkpoint(
            1, job=Path(self.scratch.name) / "my savepoints", shared=[self.file("of 1 May", job=self.dir / OTHER)])))
        self.cli("checkpoints", "verify", self.job / "chk-6", code=10)
        done = subprocess.run([CLI, "checkpoints", "verify", "-o", "json", self.dir / OTHER / "chk-7"], capture_output=True)
        self.assertEqual(done.returncode, 10)
        self.assertEqual(json.loads(done.stdout)["problems"], [{"path": str(missing), "problem": "is missing", "verdict": "not restorable"}])
        self.assertIn("checkpoint", self.cli("checkpoints", "show", self.job / "chk-5"))
        self.cli("checkpoints", "verify", self.job / "chk-99", code=4)

    def test_a_long_list_is_sorted_in_no_time(self):
        count = 10000
        for number in range(count):
            self.checkpoint(number, age=(number * 7919 % count + 1) * 120)
        before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
        listed = self.cli("checkpoints", "list", "--job-folder", self.job, "-o", "name").split()
        took_s = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before
        self.assertEqual([int(path.rpartition("-")[2]) * 7919 % count for path in listed], list(range(count)))
        self.assertLess(took_s, 2)  # 0.2 s; comparing all pairs takes 5 s

    def test_a_checkpoint_is_deleted_with_what_it_alone_owns_unless_it_is_pinned(self):
        shared, own, private, theirs = self.file("shared"), self.file("chk-5"), self.file("shared"), self.file("shared")
        folder = self.checkpoint(5, shared=[shared, theirs], private=[private], relative=[own])
        self.checkpoint(6, shared=[shared])
        before = self.tree()
        self.cli("checkpoints", "pin", folder)
        self.assertIn("pinned", self.cli("checkpoints", "delete", folder, "--yes", code=5))
        self.assertIn("pinned", self.cli("checkpoints", "list", "--job-folder", self.job))
        self.cli("checkpoints", "unpin", folder)
        self.cli("checkpoints", "delete", folder, code=2)
        self.assertEqual(self.tree(), before)
        plan = json.loads(self.cli("checkpoints", "delete", folder, "--yes", "-o", "json"))["plan"]
        self.assertFalse(folder.exists() or private.exists())
        self.assertTrue(shared.exists() and theirs.exists())
        self.assertEqual(self.plan()[0][self.relative(theirs)], "UNNAMED")
        self.gc("undo", plan)
        self.assertEqual(self.tree(), before)
        self.cli("checkpoints", "pin", Path(self.scratch.name), code=2)


class Scopes(Base):
    """Arguments and options limit what a command changes."""

    def trash(self, job):
        """Moves one file of a job to the trash, and returns the run ID."""
        self.checkpoint(7, job=job)
        self.file("shared", job=job)
        return json.loads(self.cli("gc", "run", "--job-folder", job, "--yes", "-o", "json"))["plan"]

    def states(self, *arguments):
        return {run["id"]: run["state"] for run in json.loads(self.cli("gc", "status", *arguments, "-o", "json"))["plans"]}

    def test_older_than_is_a_minimum_age(self):
        self.checkpoint(7)
        young, old = self.file("shared", age=3 * DAYS), self.file("shared", age=40 * DAYS)
        for ages in (["--older-than", "50d", "--min-age", "1d"], ["--older-than", "1d", "--min-age", "50d"]):
            self.assertEqual(self.run_gc(*ages)["files"], 0)
        self.assertEqual(self.plan("--older-than", "30d")[1]["delete"]["files"], 1)
        self.run_gc("--older-than", "30d", "--delete")
        self.assertEqual((young.exists(), old.exists()), (True, False))

    def test_purge_of_one_run(self):
        first, second = self.trash(self.job), self.trash(self.job)
        for unknown in ("20200101T000000Z-0000", "TYPO"):
            self.cli("gc", "purge", unknown, "--folder", self.dir, "--older-than", "0s", "--yes", code=4)
            self.cli("gc", "status", unknown, "--folder", self.dir, code=4)
        self.assertIn("0 file(s)", self.cli("gc", "purge", first, "--older-than", "1d", "--yes"))
        self.assertIn(messages.PURGED.format(files=1, runs=1), self.cli("gc", "purge", first, "--yes"))
        self.assertEqual(self.states(self.dir), {first: "purged", second: "done"})
        self.assertEqual(self.states(second), {second: "done"})
        self.assertIn("1 file(s) restored", self.cli("gc", "undo", second))

    def test_a_job_folder_covers_only_that_job(self):
        own, other = self.trash(self.job), self.trash(self.dir / OTHER)
        self.assertEqual(self.states("--job-folder", self.job), {own: "done"})
        self.assertIn(OTHER, self.gc("undo", other, code=4))
        self.gc("purge", other, "--yes", code=4)
        asked = self.declined("gc", "purge", "--job-folder", self.job, "--older-than", "0s")
        self.assertIn(f"Delete permanently: 1 file (10 B) in the trash of 1 run of {self.job}\nContinue?", asked)
        self.assertIn("not checked: whether a job needs a file in the trash", asked)
        self.gc("purge", "--older-than", "0s", "--yes")
        self.assertEqual(self.states("--folder", self.dir), {own: "purged", other: "done"})
        self.cli("gc", "status", "--job-folder", self.dir / ("1" * 32), code=4)

    def test_dry_runs_write_nothing(self):
        folder = self.checkpoint(7)
        self.cli("checkpoints", "pin", folder, "--dry-run")
        self.gc("purge", "--dry-run")
        self.assertFalse((self.dir / ".holdfast").exists())
        run = self.trash(self.job)
        self.cli("checkpoints", "pin", folder)
        (self.dir / ".holdfast" / "lock").unlink()

        def everything():
            return {path: path.stat().st_mtime_ns for path in Path(self.scratch.name).rglob("*")}
        before = everything()
        for command in (["checkpoints", "unpin", folder], ["gc", "undo", run], ["gc", "purge", run]):
            self.cli(*command, "--dry-run")
            self.assertEqual(everything(), before, command)

    def test_a_directory_is_an_argument(self):
        self.checkpoint(7)
        garbage = self.file("shared")
        self.assertEqual(self.cli("gc", "plan", self.job, "-q").split(), [str(garbage)])
        self.assertEqual(self.cli("gc", "plan", f"file://{self.dir}/", "-q").split(), [JOB])
        for place in (self.dir, self.job):
            self.assertEqual(self.cli("checkpoints", "list", place, "-q").split(), [str(self.job / "chk-7")])
        for command in (["checkpoints", "verify", "chk-7"], ["gc", "run", ".", "--yes"]):
            subprocess.run([CLI, *command], cwd=self.job, check=True, capture_output=True)
        self.assertFalse(garbage.exists())
        self.cli("gc", "plan", self.dir / "typo", code=4)

    def test_unused_options_are_rejected_before_anything_changes(self):
        self.checkpoint(7)
        garbage = self.file("shared")
        for option in (["--sole"], ["-n", "flink"], ["--folder", self.dir]):
            self.assertIn(messages.UNUSED_OPTION, self.gc("run", "--yes", *option, code=2))
        self.assertIn(messages.UNUSED_OPTION, self.gc("purge", "--yes", "--min-age", "30d", code=2))
        self.assertTrue(garbage.exists())

    def test_the_claim_mode_warning_is_printed_with_yes(self):
        self.checkpoint(7)
        self.file("shared")
        done = subprocess.run([CLI, "gc", "run", "--job-folder", self.job, "--yes"], check=True, capture_output=True, text=True)
        self.assertRegex(done.stderr, "warning: .*CLAIM.*--also")


class WithDaemon(Base):
    """The daemon knows which checkpoints are listed and discarded, and since when the newest one is under way."""

    def setUp(self):
        super().setUp()
        self.daemon = Daemon().start()
        self.addCleanup(self.daemon.remove)
        self.jm = JobManager(self.daemon, cluster="c1").wait_granted()
        code, answer, _ = self.daemon.call("POST", self.jm.base + "/sessions", {
            "session": os.urandom(16).hex(), "holder": "x", "ttl_ms": 300000, "checkpoint_dir": f"file:{self.dir}"})
        assert code == 200, answer
        code, answer, _ = self.jm.call("PUT", f"/graphs/{JOB}", flink_format.job_graph("orders"), {"Content-Type": "application/octet-stream"})
        assert code == 200, answer

    def commit(self, number, age, pointer=None, **more):
        begun = int((time.time() - age) * 1000)
        code, answer, _ = self.jm.commit(JOB, number, pointer=pointer or f"file:{self.job}/chk-{number}", started_ms=begun,
                                         completed_ms=begun + 1, **more)
        self.assertEqual(code, 200, answer)

    def managed(self, verb, *arguments, code=0):
        return self.cli("gc", verb, "c1", JOB, "--endpoint", f"http://127.0.0.1:{self.daemon.port}", *arguments, code=code)

    def reasons(self, *arguments):
        return {entry["path"]: entry["reason"] for entry in json.loads(self.managed("plan", "-o", "json", *arguments))["files"]}

    def test_age_counts_from_the_start_of_the_newest_listed_checkpoint(self):
        self.checkpoint(7)
        self.commit(7, age=3 * 3600)
        files = [self.file(place, age=hours * 3600) for place, hours in (("shared", 5), ("shared", 3.5), ("taskowned", 5), ("taskowned", 11))]
        reasons = self.reasons()
        self.assertEqual([reasons[self.relative(path)] for path in files], ["UNNAMED", "YOUNG", "YOUNG", "UNNAMED"])
        self.assertIn("running", self.managed("plan", "--ended", code=5))

    def test_the_folder_of_another_clusters_job_is_left_alone(self):
        self.checkpoint(7)
        self.file("shared")
        self.commit(7, age=3 * 3600)
        other = JobManager(self.daemon, cluster="c2").wait_granted()
        self.assertEqual(other.commit(JOB, 9, pointer=f"{self.dir}//{JOB}/chk-9")[0], 200)
        before = self.tree()
        said = self.managed("run", "--yes", code=5)
        self.assertIn("cluster default/c2", said)
        self.assertEqual(self.tree(), before)
        self.assertEqual(other.call("DELETE", f"/jobs/{JOB}/checkpoints/9")[0], 200)
        self.managed("run", "--yes")
        self.assertNotEqual(self.tree(), before)

    def test_recorded_discards_are_carried_out(self):
        own, shared = self.file("shared", age=5), self.file("shared", age=5 * 3600)
        self.checkpoint(6, private=[own], shared=[shared])
        self.checkpoint(7, shared=[shared])
        self.commit(6, age=20)
        self.commit(7, age=10)
        self.assertEqual({entry["id"] for entry in self.listed()["discards"]}, {6})
        answer = json.loads(self.managed("run", "--yes", "-o", "json"))
        self.assertEqual(answer["files"], 2)
        self.assertFalse(own.exists() or (self.job / "chk-6").exists())
        self.assertTrue(shared.exists())

    def listed(self):
        return self.daemon.call("GET", f"{self.jm.base}/jobs/{JOB}/checkpoints")[1]

    def test_a_pinned_checkpoint_outlives_its_discard(self):
        own = self.file("shared", age=5)
        folder = self.checkpoint(6, private=[own])
        self.checkpoint(7)
        self.cli("checkpoints", "pin", folder)
        self.commit(6, age=20)
        self.commit(7, age=10)
        self.assertEqual(self.reasons()[self.relative(own)], "NAMED")

    def test_complete_and_unlisted_stays_unless_it_is_asked_for(self):
        for number in (5, 6, 8):
            self.checkpoint(number, age=5 * 3600)
        self.checkpoint(4, age=1.5 * 3600)
        self.commit(6, age=3600)
        self.assertEqual(set(self.reasons().values()), {"METADATA"})
        self.assertEqual(self.reasons("--unlisted"), {"chk-4/_metadata": "METADATA", "chk-5/_metadata": "DISCARDED",
                                                      "chk-6/_metadata": "METADATA", "chk-8/_metadata": "METADATA"})

    def test_what_is_retained_elsewhere_is_read_or_shared_state_is_kept(self):
        theirs = self.file("shared", age=5 * 3600)
        self.checkpoint(7)
        elsewhere = self.checkpoint(1, job=Path(self.scratch.name) / "savepoints", shared=[theirs])
        self.commit(6, age=30, pointer=f"file:{elsewhere}", num_retained=5)
        self.commit(7, age=20, num_retained=5)
        self.assertEqual(self.reasons()[self.relative(theirs)], "NAMED")
        self.commit(8, age=10, pointer="s3://bucket/savepoints/x", num_retained=5)
        garbage = self.file("shared", age=5 * 3600)
        self.assertEqual(self.reasons()[self.relative(garbage)], "UNREADABLE")
        self.assertIn("s3://bucket/savepoints/x", self.managed("run", "--yes", code=8))
        self.assertTrue(garbage.exists())

    def test_old_incarnations_of_a_job_are_found_and_judged(self):
        self.checkpoint(7)
        self.commit(7, age=3 * 3600)
        old = self.dir / OTHER
        self.file("shared"), self.file("shared", job=old), self.file("shared", job=old, age=60)
        self.checkpoint(3, job=old)
        endpoint = "--endpoint", f"http://127.0.0.1:{self.daemon.port}"
        jobs = {job["job"]: job for job in json.loads(self.cli("gc", "plan", "c1", "-o", "json", *endpoint))["jobs"]}
        self.assertEqual({job: (row["state"], row["newest"], row["keep"]["files"], row["delete"]["files"])
                          for job, row in jobs.items()}, {JOB: ("running", 7, 1, 1), OTHER: ("not listed", 3, 2, 1)})
        listed = json.loads(self.cli("gc", "plan", "--folder", self.dir, "-o", "json"))["jobs"]
        self.assertEqual({row["job"]: row["state"] for row in listed}, {JOB: "unknown", OTHER: "unknown"})
        (old / "chk-3" / "_metadata").write_bytes(b"damaged")
        self.assertIn("chk-3/_metadata", self.cli("gc", "plan", "c1", *endpoint))

    def test_the_list_of_a_cluster_and_of_a_job(self):
        folder = self.checkpoint(7)
        self.commit(7, age=10)
        end = ["--endpoint", f"http://127.0.0.1:{self.daemon.port}"]
        self.assertIn(str(folder), self.cli("checkpoints", "list", "c1", *end))
        self.assertIn(str(folder), self.cli("checkpoints", "list", "c1", JOB, *end))
        self.assertIn(str(folder), self.cli("checkpoints", "c1", JOB, *end))
        self.cli("checkpoints", "verify", "c1", JOB, "7", *end)
        self.assertIn("retains", self.cli("checkpoints", "delete", "c1", JOB, "7", "--yes", *end, code=5))
        self.cli("checkpoints", "verify", "c1", JOB, "6", *end, code=4)
        self.checkpoint(8)
        self.commit(8, age=5, num_retained=5)
        for words in (["default/c1"], ["/c1", JOB[:6]]):
            self.assertIn(" 8: ", self.cli("checkpoints", "verify", *words, *end))
        self.cli("checkpoints", "pin", "default/c1", *end, code=2)

    def test_an_unknown_cluster_or_job_is_exit_4(self):
        self.checkpoint(7)
        self.commit(7, age=10)
        end = ["--endpoint", f"http://127.0.0.1:{self.daemon.port}"]
        for command in ("gc status", "gc plan", "gc purge", "checkpoints list", "checkpoints verify", "checkpoints restore-advice"):
            for words in (["TYPO"], ["c1", OTHER], ["c1", "TYPO"]):
                self.cli(*command.split(), *words, *end, code=4)
        self.cli("gc", "plan", "TYPO", "--folder", self.dir, *end, code=4)
        self.cli("gc", "status", "default/c1", JOB[:6], *end)

    def test_a_job_is_purged_by_its_name(self):
        self.checkpoint(7)
        self.commit(7, age=10)
        self.file("shared")
        self.managed("run", "--yes")
        self.assertIn(messages.PURGED.format(files=1, runs=1), self.managed("purge", "--older-than", "0s", "--yes"))


if __name__ == "__main__":
    unittest.main()
