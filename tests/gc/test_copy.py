"""`holdfast checkpoints copy` in directories. test_gc_buckets.py covers remote storage, and tests/deletion/test_copies.py kills and races."""
import hashlib
import json
import os
import re
import resource
import shutil
import struct
import subprocess
from pathlib import Path

from tests.gc.test_gc_cli import CLI, JOB, OTHER, Base, java, metadata, stream, utf
from tests.lib import messages

MARKER = "_copy-in-progress"


def paths_in(directory):
    """The absolute paths in a _metadata file, in order."""
    data = (directory / "_metadata").read_bytes()
    texts = [data[found.end():found.start() + int.from_bytes(data[found.start() - 2:found.start()], "big")] for found in re.finditer(b"file:", data)]
    return [Path(text.decode("utf-8", "surrogatepass").encode("utf-16", "surrogatepass").decode("utf-16")) for text in texts]


def contents(directory):
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def merged_metadata(segments, changelog, uri="file:{}".format):
    """Operator state and raw operator state in segments (path, offset, size) of merged files, and one changelog file (path, size)."""
    def merged(path, offset, size):
        directories = utf(uri(str(path.parent))) + utf(uri(f"{path.parent.parent.parent}/shared/job_{JOB}_op_1"))
        return struct.pack(">iBi", 1, 17, 0) + directories + b"\0\x0f" + struct.pack(">qqi", offset, size, 0) + utf(uri(str(path))) + utf("logical")
    keyed = b"\x0a" + struct.pack(">iiiq", 0, 1, 1, 0) + stream(uri(str(changelog[0])), changelog[1]) + bytes(16) + utf("id")
    return (struct.pack(">IIqii", 0x4960672D, 3, 7, 0, 1) + bytes(16) + struct.pack(">iiBii", 1, 1, 0, 1, 0)
            + b"".join(merged(*each) for each in segments) + keyed + b"\0" + bytes(8))


class Copies(Base):
    def setUp(self):
        super().setUp()
        self.top = Path(self.scratch.name)
        self.to = self.top / "backup" / "orders"

    def incremental(self):
        """Two of its files have the same name, in the directories of two jobs."""
        self.own = self.file("chk-7")
        shared = self.file("shared", size=20)
        self.state = [shared, self.file("shared", size=20, name=shared.name, job=self.dir / OTHER), self.file("chk-7", size=30)]
        return self.checkpoint(7, shared=self.state[:2], private=self.state[2:], relative=[self.own])

    def copy(self, source, *arguments, to=None, code=0):
        done = subprocess.run([CLI, "checkpoints", "copy", source, to or self.to, *arguments], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def assert_copy(self, state, to=None):
        """The files that the copy references are in the copy, and have these contents."""
        to = to or self.to
        self.assertEqual([path.read_bytes() for path in paths_in(to)], state)
        self.assertTrue(all(path.is_relative_to(to) for path in paths_in(to)))
        self.assertNotIn(MARKER, contents(to))
        self.cli("checkpoints", "verify", to)

    def test_a_copy_does_not_need_the_original(self):
        source = self.incremental()
        before, state, own = self.tree(), [path.read_bytes() for path in self.state], self.own.read_bytes()
        result = json.loads(self.copy(source / "_metadata", "-o", "json").stdout)
        self.assertEqual(result, {"from": str(source), "to": f"file:{self.to}", "id": 7, "files": 4, "bytes": 80, "files_already_copied": 0,
                                  "files_found_beside": 0, "paths_corrected": 0, "dry_run": False, "verdict": "restorable"})
        self.assertEqual(self.tree(), before)
        shutil.rmtree(self.dir)
        self.assert_copy(state)
        self.assertEqual((len(contents(self.to)), contents(self.to)[self.own.name]), (5, own))

    def test_the_stored_format(self):
        """An unfinished copy as docs/internals/storage-format.md describes it."""
        state = self.file("shared")
        source, name = self.checkpoint(7, shared=[state]), f"files/{hashlib.sha256(str(state.parent).encode()).hexdigest()[:16]}/{state.name}"
        rewritten = metadata(7, shared=[(f"file:{self.to}/{name}", 10)])
        self.to.mkdir(parents=True)
        (self.to / MARKER).write_text(json.dumps({"from": str(source), "to": f"file:{self.to}", "sha256": hashlib.sha256(rewritten).hexdigest()}))
        self.copy(source)
        self.assertEqual(contents(self.to), {"_metadata": rewritten, name: state.read_bytes()})

    def test_a_dry_run_and_a_repetition_write_nothing(self):
        source = self.incremental()
        result = json.loads(self.copy(source, "--dry-run", "-o", "json").stdout)
        self.assertEqual((result["files"], result["verdict"], self.to.parent.exists()), (4, None, False))
        self.copy(source)
        times = {path: path.stat().st_mtime_ns for path in self.to.parent.rglob("*")}
        self.assertEqual(json.loads(self.copy(source, "-o", "json").stdout)["files_already_copied"], 4)
        self.assertEqual({path: path.stat().st_mtime_ns for path in self.to.parent.rglob("*")}, times)

    def test_merged_files_changelog_files_and_entropy(self):
        merged = self.file(f"taskowned/job_{JOB}_tm_1", size=100)
        changelog = self.file("dstl", size=41, job=self.top / "x7f2" / JOB)
        source = self.checkpoint(7)
        (source / "_metadata").write_bytes(merged_metadata([(merged, 60, 30), (merged, 0, 10)], (changelog, 40)))
        self.assertEqual(json.loads(self.copy(source, "-o", "json").stdout)["files"], 2)
        task_owned, shared, segment, *_, changes = paths_in(self.to)
        self.assertEqual((segment.read_bytes(), changes.read_bytes()), (merged.read_bytes(), changelog.read_bytes()))
        # A job that claims the copy deletes these two directories with all their files.
        self.assertEqual((list(task_owned.iterdir()), shared.exists(), shared.parent), ([segment], False, self.to / "files"))
        with merged.open("ab") as file:
            file.write(b"a later segment")
        self.copy(source)

    def test_names_beyond_ascii_and_a_relative_target(self):
        self.job = self.dir / "统计 🦫 100%25" / JOB
        state = self.file("shared", name="ü🦫")
        source, to = self.checkpoint(7, shared=[state]), self.top / "🦫 a%20b"
        done = subprocess.run([CLI, "checkpoints", "copy", source, f"../{to.name}/"], cwd=self.dir, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(java(f"file:{to}/files/"), (to / "_metadata").read_bytes())
        self.assert_copy([state.read_bytes()], to)

    def test_a_linked_state_file_is_copied_as_a_file(self):
        real, link = self.file("elsewhere"), self.job / "shared" / "link"
        link.parent.mkdir()
        link.symlink_to(real)
        self.copy(self.checkpoint(7, shared=[link]))
        self.assertFalse(paths_in(self.to)[0].is_symlink())
        self.assert_copy([real.read_bytes()])

    def test_a_large_file_is_not_held_in_memory(self):
        large = self.file("shared")
        os.truncate(large, 96 << 20)
        source = self.checkpoint(7, shared=[large])
        process = subprocess.Popen([CLI, "checkpoints", "copy", source, self.to, "--quiet"], stdout=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = status
        self.assertEqual((status, paths_in(self.to)[0].stat().st_size), (0, 96 << 20))
        self.assertLess(usage.ru_maxrss, max(64 << 10, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss + 1))  # a child starts with its parent's peak

    def test_a_source_that_is_not_restorable_is_refused(self):
        source = self.incremental()
        os.truncate(self.state[1], 5)
        self.assertIn("not restorable", self.copy(source, code=10).stderr)
        self.state[1].unlink()
        self.assertIn(f"{self.state[1]} is missing", self.copy(source, code=10).stderr)
        os.truncate(source / "_metadata", 40)
        self.assertIn("corrupt", self.copy(source, code=10).stderr)
        self.copy(self.job / "chk-8", code=4)
        self.assertFalse(self.to.parent.exists())

    def test_a_relative_path_cannot_lead_out_of_the_copy(self):
        outside, source = self.file("shared"), self.checkpoint(7)
        (source / "_metadata").write_bytes(metadata(7, relative=[(f"../shared/{outside.name}", 10)]))
        self.assertIn("not the path of a state file", self.copy(source, code=10).stderr)
        self.assertFalse(self.to.parent.exists())

    def test_a_moved_directory_is_copied_from_where_it_is(self):
        self.incremental()
        state, moved = [path.read_bytes() for path in self.state], self.dir.rename(self.top / "moved")
        done = self.copy(moved / JOB / "chk-7")
        self.assertIn("moved or replicated: 3 file(s) are read from beside it", done.stderr)
        self.assert_copy(state)
        self.copy(self.to.rename(self.top / "moved copy"), to=self.top / "second")
        self.assert_copy(state, self.top / "second")
        shutil.rmtree(moved / OTHER)  # the file with the same name in the remaining job's directory is no substitute
        self.copy(moved / JOB / "chk-7", to=self.top / "third", code=10)
        self.copy((moved / JOB).rename(moved / "renamed") / "chk-7", to=self.top / "third", code=10)

    def test_a_renamed_job_directory_and_one_without_a_job_id(self):
        for number, job in enumerate((self.job, self.dir / "flat")):
            state = [self.file(place, job=job) for place in ("shared", "chk-7")]
            data = [path.read_bytes() for path in state]
            self.checkpoint(7, job=job, shared=state[:1], private=state[1:])
            self.copy(job.rename(self.top / f"renamed-{number}") / "chk-7", to=self.top / f"to-{number}")
            self.assert_copy(data, self.top / f"to-{number}")

    def test_a_target_in_the_source_or_in_a_swept_directory_is_refused(self):
        source, link = self.incremental(), self.top / "link"
        link.symlink_to(source)
        before = self.tree()
        for to in (source, f"file://{source}/", link, source / "a" / "b", link / "a", self.job / "shared", self.job / "taskowned" / "a", self.job / "chk-9",
                   self.dir / ".holdfast" / "trash", f"file:{self.top}/a/../b", "swift://bucket/a"):
            self.copy(source, to=to, code=2)
        self.assertEqual(self.tree(), before)

    def test_a_target_in_a_directory_that_only_its_entries_identify_is_refused(self):
        source, flat, bare, blob = self.incremental(), self.top / "flat", self.top / "bare", self.top / "ha" / "orders" / "blob"
        for directory in (flat / "shared", flat / "taskowned", bare / "chk-3", blob / f"job_{JOB}"):
            directory.mkdir(parents=True)
        for to in (flat / "shared" / "x", flat / "dstl", flat / "chk-500", flat / "chk-7", bare / "chk-500", bare / "shared" / "x",
                   blob / f"job_{JOB}" / "x", blob / "x", self.top / "blob" / f"application_{JOB}"):
            self.assertIn("may delete files in", self.copy(source, "--dry-run", to=to, code=2).stderr)
        for to in (flat / "backup", bare / "chk-7", self.top / "shared" / "x", self.top / "blob" / "x", self.top / "own" / "chk-500"):
            for _ in range(2):
                self.copy(source, to=to)

    def test_a_target_that_cannot_be_a_directory_is_refused(self):
        source, pipe, link = self.incremental(), self.top / "pipe", self.top / "link"
        os.mkfifo(pipe)
        link.symlink_to(self.top / "absent")
        for to in (pipe, pipe / "x", link, self.file("elsewhere") / "x" / "y"):
            self.assertIn(messages.NOT_A_DIRECTORY, self.copy(source, "--dry-run", to=to, code=5).stderr)

    def test_a_target_with_other_content_is_refused(self):
        source, other = self.incremental(), self.checkpoint(8, shared=[self.file("shared")])
        self.copy(other)
        (self.top / "used").mkdir()
        (self.top / "used" / "notes").write_text("mine")
        before = contents(self.top)
        for to, text in ((self.to, "another checkpoint"), (self.top / "used", "'notes'"), (self.top / "used" / "notes", "is a file"), (self.job, "not part of")):
            self.assertIn(text, self.copy(source, to=to, code=5).stderr)
        self.assertEqual(contents(self.top), before)

    def test_a_copy_in_a_job_directory_survives_a_sweep(self):
        source, to = self.incremental(), self.top / "new" / JOB / "chk-7"
        self.copy(source, to=to)
        before = contents(to)
        self.cli("gc", "run", "--job-folder", to.parent, "--ended", "--min-age", "0s", "--yes")
        self.assertEqual(contents(to), before)


del Base
