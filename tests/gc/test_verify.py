"""The verifier, through the commands that use it. The comparison with real Flink is in tests/e2e."""
import argparse
import hashlib
import json
import os
import shutil
import struct
import subprocess
import sys
import tempfile
import uuid
from pathlib import Path
from unittest import mock
from urllib.parse import quote

from tests.gc.test_gc_cli import JOB, OTHER, Base, metadata, stream, utf
from tests.lib import fault_proxy, flink_ha, messages, pytest_main, recovery_files, s3
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager

SETTINGS = {"files": 10000}
RESTORABLE, NOT_RESTORABLE, NOT_CHECKED = "restorable", "not restorable", "not checked"
EXIT_CODES = {RESTORABLE: 0, NOT_RESTORABLE: 10, NOT_CHECKED: 8}
JAR, ARTIFACT = b"the user's JAR", b"a file of the distributed cache"
FAULTS = {
    "missing": Path.unlink,
    "empty": lambda path: path.write_bytes(b""),
    "truncated": lambda path: os.truncate(path, path.stat().st_size // 2),
    "zero-filled": lambda path: path.write_bytes(bytes(path.stat().st_size)),
}


def run(*arguments):
    return subprocess.run([CLI, *map(str, arguments)], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=20 * BOUND_S)


class Verifying(Base):
    def verify(self, verdict, *arguments):
        done = run("checkpoints", "verify", *arguments, "-o", "json")
        self.assertEqual(done.returncode, EXIT_CODES[verdict], done.stdout + done.stderr)
        answer = json.loads(done.stdout)
        self.assertEqual((answer["verdict"], answer["reason"] == ""), (verdict, verdict == RESTORABLE))
        return answer

    def each_fault(self, paths, check):
        """Calls check(path) with each fault in each file."""
        for path in paths:
            content = path.read_bytes()
            for name, plant in FAULTS.items():
                with self.subTest(file=path.name, fault=name):
                    plant(path)
                    check(path)
                path.write_bytes(content)

    def blobs(self, cluster_directory):
        paths = [cluster_directory / "blob" / f"job_{JOB}" / recovery_files.blob_name(content) for content in (JAR, ARTIFACT)]
        paths[0].parent.mkdir(parents=True)
        for path, content in zip(paths, (JAR, ARTIFACT)):
            path.write_bytes(content)
        return paths


class Directories(Verifying):
    def setUp(self):
        super().setUp()
        self.shared, self.own = self.file("shared", size=50), self.file("chk-7", size=50)
        self.folder = self.checkpoint(7, shared=[self.shared], relative=[self.own])
        self.copy = Path(self.scratch.name) / "copy" / JOB

    def test_verify_and_list_name_each_faulty_file(self):
        def check(path):
            reason = self.verify(NOT_RESTORABLE, self.folder)["reason"]
            self.assertIn(str(path), reason)
            if path.exists() or path.name != "_metadata":
                listed, = json.loads(self.cli("checkpoints", "list", self.job, "-o", "json"))["checkpoints"]
                self.assertEqual((listed["verdict"], listed["reason"]), (NOT_RESTORABLE, reason))
        self.each_fault([self.shared, self.own, self.folder / "_metadata"], check)
        self.assertEqual(self.verify(RESTORABLE, self.folder)["notes"], [])

    def test_the_output_states_that_content_is_not_verified(self):
        self.assertIn(messages.FILES_EXIST, self.cli("checkpoints", "verify", self.folder))
        self.assertIn("checksums", self.cli("checkpoints", "verify", "--help"))

    def test_a_longer_file_has_been_replaced(self):
        for path in (self.own, self.shared):
            os.truncate(path, 51)
            self.assertIn(f"{path} is too long", self.verify(NOT_RESTORABLE, self.folder)["reason"])
            os.truncate(path, 50)

    def test_files_whose_size_does_not_count(self):
        for local_name, path, content in (("OPTIONS-000007", self.shared, bytes(20)), ("", self.file("dstl"), b"\1compressed")):
            (self.folder / "_metadata").write_bytes(metadata(7, shared=[(f"file:{path}", 50)]).replace(utf("local"), utf(local_name)))
            path.write_bytes(content)
            self.verify(RESTORABLE, self.folder)
        for size, verdict in ((49, NOT_RESTORABLE), (51, RESTORABLE), (52, NOT_RESTORABLE)):
            path.write_bytes(b"\0".ljust(size, b"x"))  # an uncompressed changelog
            self.verify(verdict, self.folder)

    def test_only_the_options_segment_of_a_merged_file_may_be_cut(self):
        path = f"file:{self.shared}"
        for names, size, verdict in ((("OPTIONS-7", "8.sst"), 49, NOT_RESTORABLE), (("8.sst", "OPTIONS-7"), 24, NOT_RESTORABLE),
                                     (("8.sst", "OPTIONS-7"), 25, RESTORABLE)):
            content = metadata(7, shared=[(path, 25)] * 2)
            for offset, name in zip((0, 25), names):
                segment = b"\x0f" + struct.pack(">qqi", offset, 25, 1) + utf(path) + utf(name)
                content = content.replace(utf("local") + stream(path, 25), utf(name) + segment, 1)
            (self.folder / "_metadata").write_bytes(content)
            self.shared.write_bytes(b"x" * size)
            self.verify(verdict, self.folder)

    def test_a_copy_is_judged_by_the_files_of_the_original(self):
        shutil.copytree(self.job, self.copy, ignore=shutil.ignore_patterns("shared"))
        answer = self.verify(RESTORABLE, self.copy / "chk-7")
        self.assertEqual((answer["outside"], answer["notes"]), ([{"directory": str(self.job), "files": 1}], [f"needs 1 file(s) in {self.job}"]))

    def test_a_copy_is_not_restorable_without_its_original(self):
        renamed = self.copy.with_name("backup")
        shutil.copytree(self.job, self.copy)
        shutil.copytree(self.job, renamed)
        for deleted in (self.shared.parent, self.job, self.dir):
            shutil.rmtree(deleted)
            for copy in (self.copy, renamed):
                answer = self.verify(NOT_RESTORABLE, copy / "chk-7")
                self.assertIn(f"{self.shared} is missing", answer["reason"])
                self.assertIn("holdfast checkpoints copy", answer["notes"][0])
                self.assertEqual("--job-folder" in str(answer["notes"]), deleted != self.shared.parent)

    def test_a_mount_must_be_stated(self):
        (self.folder / "_metadata").write_bytes(metadata(7, shared=[(f"file:/{uuid.uuid4()}/{JOB}/shared/{self.shared.name}", 50)]))
        self.assertIn(f"--job-folder {self.job}", str(self.verify(NOT_CHECKED, self.folder)["notes"]))
        self.verify(RESTORABLE, self.folder, "--job-folder", self.job)
        self.shared.unlink()
        self.verify(NOT_RESTORABLE, self.folder, "--job-folder", self.job)
        self.assertIn("job ID", self.cli("checkpoints", "verify", self.folder, "--job-folder", self.dir, code=2))

    def test_a_deleted_job_directory_is_not_a_missing_mount(self):
        other = Path(self.scratch.name) / "other"
        (self.folder / "_metadata").write_bytes(metadata(7, shared=[(f"file:{other}/{OTHER}/shared/a", 50)]))
        self.assertIn(messages.NOT_MOUNTED, self.verify(NOT_CHECKED, self.folder)["reason"])
        other.mkdir()
        self.verify(NOT_CHECKED, self.folder)
        (other / JOB).mkdir()
        self.verify(NOT_RESTORABLE, self.folder)

    def test_a_fault_outweighs_files_that_were_not_checked(self):
        unreachable = [(f"swift://bucket/{number}", 1) for number in range(1200)]
        (self.folder / "_metadata").write_bytes(metadata(7, shared=[*unreachable, (f"file:{self.shared}", 51)]))
        answer = self.verify(NOT_RESTORABLE, self.folder)
        self.assertEqual((answer["problem_count"], len(answer["problems"])), (1201, 1000))

    def test_a_link_is_followed(self):
        moved = self.shared.rename(self.dir / "moved")
        self.shared.symlink_to(moved)
        self.verify(RESTORABLE, self.folder)
        moved.unlink()
        self.verify(NOT_RESTORABLE, self.folder)

    def test_a_gc_plan_counts_the_missing_files(self):
        self.assertNotIn("not found", self.gc("plan"))
        self.shared.unlink()
        self.assertIn("1 referenced file(s) were not found", self.gc("plan"))
        self.assertEqual(json.loads(self.gc("plan", "-o", "json"))["summary"]["referenced_not_found"], 1)


class PluginJob(Verifying):
    def setUp(self):
        super().setUp()
        self.daemon = Daemon().start()
        self.addCleanup(self.daemon.remove)
        self.jm = JobManager(self.daemon, cluster="c1").wait_granted()
        self.storage = Path(self.scratch.name) / "ha"
        self.assertEqual(self.daemon.call("POST", self.jm.base + "/sessions", {
            "session": os.urandom(16).hex(), "holder": "x", "ttl_ms": 300000, "storage_dir": f"file:{self.storage}"})[0], 200)
        self.jars = self.blobs(self.storage / "c1")
        self.cluster = ["c1", "--endpoint", f"http://127.0.0.1:{self.daemon.port}"]

    def submit(self, graph):
        self.jm.call("DELETE", f"/graphs/{JOB}")
        self.assertEqual(self.jm.call("PUT", f"/graphs/{JOB}", graph, {"Content-Type": "application/octet-stream"})[0], 200)

    def commit(self, number, pointer, retained=1):
        self.assertEqual(self.jm.commit(JOB, number, pointer=pointer, num_retained=retained)[0], 200)


class InHoldfast(PluginJob):
    def test_the_jars_and_the_newest_checkpoint_decide(self):
        self.submit(recovery_files.graph(JOB, [JAR], [ARTIFACT]))
        old, new = self.file("shared"), self.file("shared")
        self.commit(6, f"file:{self.checkpoint(6, shared=[old])}", 2)
        self.commit(7, f"file:{self.checkpoint(7, shared=[new])}", 2)
        old.unlink()
        self.assertEqual(self.verify(RESTORABLE, *self.cluster)["id"], 7)
        self.verify(NOT_RESTORABLE, *self.cluster, JOB, 6)
        self.each_fault([*self.jars, new, self.job / "chk-7/_metadata"],
                        lambda path: self.assertIn(str(path), self.verify(NOT_RESTORABLE, *self.cluster)["reason"]))
        (self.job / "chk-7/_metadata").write_bytes(metadata(3))
        self.assertIn("checkpoint 3 instead of 7", self.verify(NOT_RESTORABLE, *self.cluster)["reason"])

    def test_the_state_id_reveals_the_metadata_of_another_job(self):
        self.submit(recovery_files.graph(JOB))
        own, stored = self.file("chk-7"), self.storage / "c1" / "object"
        self.commit(6, f"file:{self.checkpoint(6)}", 2)
        folder = self.checkpoint(7, private=[own])
        self.assertEqual(self.jm.commit(JOB, 7, pointer=f"file:{folder}", num_retained=2, properties={"state_id": own.name, "object": f"file:{stored}"})[0], 200)

        def judge(verdict, advised):
            self.verify(verdict, *self.cluster)
            fleet = run("checkpoints", "verify", "-A", *self.cluster[1:], "-o", "json")
            self.assertEqual([job["recovery"]["verdict"] for job in json.loads(fleet.stdout)["jobs"]], [verdict])
            advice = self.cli("checkpoints", "restore-advice", *self.cluster, "-o", "json")
            self.assertEqual((json.loads(advice)["jobs"][0]["restore"]["from"]["id"], "state_id" in advice), (advised, False))
        judge(RESTORABLE, 7)
        self.checkpoint(7, private=[self.file("chk-7", job=self.dir / OTHER)])
        judge(NOT_RESTORABLE, 6)
        self.verify(RESTORABLE, folder)
        stored.write_bytes(recovery_files.completed(JOB, 7, f"file:{folder}", files=[(f"file:{own}", 10)]))
        judge(RESTORABLE, 6)

    def test_a_state_id_is_found_across_two_reads(self):
        self.submit(recovery_files.graph(JOB))
        state_id, folder = str(uuid.uuid4()), self.checkpoint(7)
        self.assertEqual(self.jm.commit(JOB, 7, pointer=f"file:{folder}", properties={"state_id": state_id})[0], 200)
        for padding in range(65400, 65480, 10):
            inline = b"\3" + bytes(8) + b"\1" + utf("inline") + struct.pack(">i", padding + 36) + bytes(padding) + state_id.encode()
            (folder / "_metadata").write_bytes(keyed_metadata(7, inline))
            self.verify(RESTORABLE, *self.cluster)

    def test_the_snapshot_that_a_job_started_from_need_not_contain_its_state_id(self):
        self.submit(recovery_files.graph(JOB))
        self.assertEqual(self.jm.commit(JOB, 7, pointer=f"file:{self.checkpoint(7)}", started_ms=0, completed_ms=0, properties={"state_id": str(uuid.uuid4())})[0], 200)
        self.verify(RESTORABLE, *self.cluster)

    def test_a_job_without_a_checkpoint_needs_its_restore_path(self):
        state = self.file("shared", job=self.dir / OTHER)
        self.submit(recovery_files.graph(JOB, restore_path=f"file:{self.checkpoint(4, job=self.dir / OTHER, shared=[state])}/_metadata"))
        self.assertEqual(self.verify(RESTORABLE, *self.cluster)["id"], 4)
        state.unlink()
        self.verify(NOT_RESTORABLE, *self.cluster)
        self.commit(5, f"file:{self.checkpoint(5)}")
        self.verify(RESTORABLE, *self.cluster)

    def test_job_graphs_that_cannot_be_used_or_read(self):
        graph = recovery_files.graph(JOB)
        for content, verdict in ((graph, RESTORABLE), (graph[:-1], NOT_RESTORABLE), (bytes(len(graph)), NOT_RESTORABLE), (recovery_files.graph(OTHER), NOT_RESTORABLE),
                                 (recovery_files.graph(JOB, hook=recovery_files.CUSTOM_FORM), NOT_CHECKED)):
            self.submit(content)
            self.verify(verdict, *self.cluster)


def keyed_metadata(number, managed=b"\0", raw=b"\0"):
    """Version 3, with one subtask that has these two handles of keyed state."""
    return struct.pack(">IIqii16xiixii8x", 0x4960672D, 3, number, 0, 1, 1, 128, 1, 0) + managed + raw + bytes(8)


def change_set(*values):
    """Each change is in its own key group."""
    return struct.pack(">i", len(values)) + b"".join(struct.pack(">iii", 1, group, len(value)) + value for group, value in enumerate(values))


class ZeroFilledEnds(PluginJob):
    """Each case is judged from `_metadata`, and from the checkpoint object."""

    def setUp(self):
        super().setUp()
        self.state, self.folder, self.object = self.file("shared"), self.checkpoint(7), self.storage / "c1" / "object"
        self.uri = f"file:{self.state}"
        self.submit(recovery_files.graph(JOB))
        self.assertEqual(self.jm.commit(JOB, 7, pointer=f"file:{self.folder}", properties={"object": f"file:{self.object}"})[0], 200)

    def handles(self, size, offset=None):
        segment = b"\x0f" + struct.pack(">qqi", offset or 0, size, 1) + utf(self.uri) + utf("logical")
        return stream(self.uri, size) if offset is None else segment, recovery_files.stream(self.uri, size, offset)

    def describe(self, in_metadata, in_object, part="managed"):
        (self.folder / "_metadata").write_bytes(keyed_metadata(7, **{part: in_metadata}))
        self.object.write_bytes(recovery_files.completed(JOB, 7, f"file:{self.folder}", subtask=recovery_files.subtask(**{part: in_object})))

    def database(self, *files):
        """files: (local name, size) or (local name, size, offset)"""
        handles = [(name, *self.handles(*place)) for name, *place in files]
        listed = struct.pack(">i", len(files)) + b"".join(utf(name) + handle for name, handle, _ in handles)
        self.describe(b"\5" + bytes(8) + utf("backend") + bytes(9) + listed + bytes(4), [recovery_files.table(handle, name) for name, _, handle in handles])

    def key_groups(self, first, offsets, *place, tag=b"\3", part="managed"):
        in_metadata, in_object = self.handles(*place)
        self.describe(tag + struct.pack(f">ii{len(offsets)}q", first, len(offsets), *offsets) + in_metadata,
                      [recovery_files.key_groups(in_object, first, offsets)], part)

    def changelog(self, offsets, size):
        in_metadata, in_object = self.handles(size)
        listed = struct.pack(">i", len(offsets)) + b"".join(struct.pack(">q", offset) + in_metadata for offset in offsets)
        self.describe(b"\x0a" + bytes(8) + listed + bytes(16) + utf("id"), [recovery_files.change_set(in_object, offset) for offset in offsets])

    def judge(self, verdict, content, zeros_from=None, has_object=True):
        self.state.write_bytes(content[:zeros_from].ljust(len(content), b"\0"))
        answers = [self.verify(verdict, *subject) for subject in ([self.folder], self.cluster)[:1 + has_object]]
        for answer in answers:
            self.assertEqual((f"{self.state} {messages.ZEROS}" in answer["reason"], answer["references"]), (verdict != RESTORABLE, answers[0]["references"]))

    def test_an_sst_file_ends_with_its_magic_number(self):
        content = b"x" * 5000 + bytes(5000) + b"\xf7\xcf\xf4\x85\xb7\x41\xe2\x88"
        self.database(("000008.sst", len(content)))
        self.judge(RESTORABLE, content)
        self.judge(NOT_RESTORABLE, content, -8)
        for name in ("MANIFEST-000005", "OPTIONS-000007"):
            self.database((name, len(content)))
            self.judge(RESTORABLE, content, -8)

    def test_only_the_referenced_segments_of_a_merged_file_count(self):
        self.database(("9.sst", 100, 100), ("8.sst", 100, 0), ("OPTIONS-7", 100, 200))
        self.judge(RESTORABLE, b"x" * 400, 200)
        self.judge(NOT_RESTORABLE, b"x" * 400, 150)
        self.key_groups(0, [20, 60], 100, 100)
        self.judge(RESTORABLE, b"x" * 400, 164)
        self.judge(NOT_RESTORABLE, b"x" * 400, 160)

    def test_a_merged_file_may_begin_with_zeros_of_another_checkpoint(self):
        content = bytes(5000) + b"x" * 100 + b"y" * 100
        self.key_groups(0, [6], 100, 5000)
        self.judge(RESTORABLE, content)
        self.judge(NOT_RESTORABLE, bytes(5100) + b"y" * 100)
        self.key_groups(0, [], 0, 5000)
        self.judge(RESTORABLE, bytes(5000))

    def test_a_copy_rejects_only_zeros_that_its_checkpoint_references(self):
        self.state.write_bytes(bytes(5000) + b"x" * 100)
        for offset, code in (5000, 0), (0, 10):
            self.key_groups(0, [6], 100, offset)
            copied = run("checkpoints", "copy", self.folder, self.dir / f"copy-{offset}")
            self.assertEqual(copied.returncode, code, copied.stderr)

    def test_a_merged_file_may_begin_with_zeros_in_the_options_segment(self):
        self.database(("OPTIONS-7", 5000, 0), ("MANIFEST-5", 100, 5000))
        self.judge(RESTORABLE, bytes(5000) + b"x" * 100)
        self.judge(NOT_RESTORABLE, bytes(5100))

    def test_raw_state_does_not_excuse_zeros_in_another_segment(self):
        (managed, managed_object), (raw, raw_object) = self.handles(100, 5000), self.handles(5000, 0)
        group_0 = b"\3" + struct.pack(">iiq", 0, 1, 6)
        (self.folder / "_metadata").write_bytes(keyed_metadata(7, group_0 + managed, group_0 + raw))
        self.object.write_bytes(recovery_files.completed(JOB, 7, f"file:{self.folder}", subtask=recovery_files.subtask([managed_object], [raw_object])))
        self.judge(RESTORABLE, bytes(5000) + b"x" * 100)
        self.judge(NOT_RESTORABLE, bytes(5100))

    def test_the_last_key_group_of_heap_state_begins_with_its_number(self):
        for first, size in ((0, 6), (64, 9000)):
            content = b"header" + struct.pack(">i", first) + b"x" * 90 + struct.pack(">i", first + 1) + bytes(size)
            self.key_groups(first, [6, 100], len(content))
            self.judge(RESTORABLE, content)
            self.judge(NOT_RESTORABLE, content, 50)

    def test_key_group_0_may_consist_of_zeros(self):
        self.key_groups(0, [6], 16)
        self.judge(RESTORABLE, b"header" + bytes(10))
        self.key_groups(1, [6], 16)
        self.judge(NOT_RESTORABLE, b"header" + bytes(10))

    def test_raw_keyed_state_may_have_zeros_anywhere(self):
        self.key_groups(0, [0, 100], 200, part="raw")
        for zeros_from in (50, 0):
            self.judge(RESTORABLE, b"x" * 200, zeros_from)

    def test_a_canonical_savepoint_ends_with_a_mark_unless_it_is_empty(self):
        content = b"header" + b"\0\0\0\0\0\1\x81" + struct.pack(">i", 100) + bytes(100) + b"\xff\xff"
        self.key_groups(0, [0, 6, 0], len(content), tag=b"\7")
        self.judge(RESTORABLE, content)
        self.judge(NOT_RESTORABLE, content, -2, has_object=False)
        self.key_groups(0, [0, 0, 0], 26, tag=b"\7")
        self.judge(RESTORABLE, b"header" + bytes(20))

    def test_a_canonical_savepoint_of_key_group_0_ends_with_the_mark(self):
        content = b"header" + b"\0\0\0\0\0\1\x80" + struct.pack(">i", 100) + bytes(100) + b"\xff\xff"
        for offsets in ([6], [6, 0, 0]):
            self.key_groups(0, offsets, len(content), tag=b"\7")
            self.judge(RESTORABLE, content)
            self.judge(NOT_RESTORABLE, content, -100, has_object=False)
        self.key_groups(0, [0], 26, tag=b"\7")
        self.judge(RESTORABLE, b"header" + bytes(20))

    def test_the_end_mark_is_required_whatever_precedes_it(self):
        start = b"header" + b"x" * 100
        timer, snappy_literal = b"\x63\0\0\0\0\0\xff\xff", b"\xd2\x42\x01\x04\xff\xff"
        snappy_copies = b"\xff\x06\x10\0", b"\xff\x06\0\x01", b"\xff\x21\0"  # offsets 16, 256 and 256
        for end in (timer, snappy_literal, *snappy_copies):
            self.key_groups(1, [6], len(start + end), tag=b"\7")
            self.judge(RESTORABLE, start + end)
            self.judge(NOT_RESTORABLE, start + end, -2, has_object=False)

    def test_a_change_set_has_no_empty_parts(self):
        first, second = change_set(b"x" * 100), change_set(b"y" * 40000, b"\1" + bytes(40000))
        content = b"\0" + first + second
        self.changelog([len(first), 0], len(content) - 1)
        self.judge(RESTORABLE, content)
        for zeros_from in (50, len(first) + 5, len(first) + 13, 20000):
            self.judge(NOT_RESTORABLE, content, zeros_from)
        self.judge(RESTORABLE, b"\1" + content[1:], 50)  # compressed
        self.changelog([0], len(content) - 1)
        self.judge(RESTORABLE, content, 1 + len(first))  # only another checkpoint needs the second set

    def test_a_mirror_and_a_copy_refuse_the_file(self):
        content, mirror = b"x" * 200, Path(self.scratch.name) / "mirror"
        self.key_groups(0, [6, 100], len(content))
        self.judge(NOT_RESTORABLE, content, 50)
        self.assertIn(messages.ZEROS, self.cli("checkpoints", "copy", self.folder, f"{mirror}-copy", code=10))
        done = run("checkpoints", "mirror", self.job, mirror)
        self.assertEqual((done.returncode, messages.ZEROS in done.stdout + done.stderr, list(mirror.rglob("_metadata"))), (10, True, []))
        self.judge(RESTORABLE, content)
        self.cli("checkpoints", "mirror", self.job, mirror)
        copy, = mirror.rglob(self.state.name)
        copy.write_bytes(content[:50].ljust(200, b"\0"))
        self.assertEqual(run("checkpoints", "verify", mirror).returncode, 10)


class OnStockFlink(Verifying):
    """The ConfigMaps are read from a file. The directory names need percent-encoding."""

    def setUp(self):
        super().setUp()
        self.job = self.dir / "100% of it" / JOB
        self.table, self.merged = self.file("shared", size=50), self.file("taskowned", size=50)
        storage = Path(self.scratch.name) / "ha" / "app"
        self.jars = self.blobs(storage)
        self.graph = storage / "submittedExecutionPlan0123456789ab"
        self.graph.write_bytes(recovery_files.graph(JOB, [JAR], [ARTIFACT]))
        self.handles = {number: storage / f"completedCheckpoint00000000000{number}" for number in (6, 7)}
        for number, path in self.handles.items():
            path.write_bytes(self.completed(JOB, number))
        maps = flink_ha.config_maps("app", {JOB: f"file:{quote(str(self.graph))}"}, {JOB: {number: f"file:{path}" for number, path in self.handles.items()}})
        for each in maps:
            each["metadata"].update(uid=each["metadata"]["name"], resourceVersion="7")
        self.maps = Path(self.scratch.name) / "maps.json"
        self.maps.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": maps}))

    def completed(self, job, number):
        state = {"tables": [(f"file:{self.table}", 50)], "segments": [(f"file:{self.merged}", 0, 10), (f"file:{self.merged}", 30, 10)]}
        return recovery_files.completed(job, number, f"file:{self.checkpoint(number)}", **(state if number == 7 else {}))

    def judge(self, verdict):
        """Returns the reason and the keys that a repair would remove."""
        explained = json.loads(self.cli("orphans", "explain", "default/app", "-f", self.maps, "-o", "json"))["jobs"]
        repaired = json.loads(run("repair", "--cluster-id", "default/app", "-f", self.maps, "--complete", "--dry-run", "-o", "json").stdout)
        self.assertEqual([(job["id"], job["verdict"], job["reason"]) for job in repaired["jobs"]], [(JOB, verdict, explained[0]["reason"])])
        self.assertEqual((explained[0]["verdict"], explained[0]["reason"]), (verdict, self.verify(verdict, "default/app", "-f", self.maps)["reason"]))
        return explained[0]["reason"], [broken["id"] for repair in repaired.get("repairs", []) for broken in repair["broken"]]

    def test_each_file_that_flink_reads(self):
        self.assertEqual(self.judge(RESTORABLE), ("", []))
        removed = {self.graph: [0], self.handles[6]: [6], self.handles[7]: [7], self.table: [7], self.merged: [7], self.jars[0]: []}

        def check(path):
            reason, ids = self.judge(NOT_RESTORABLE)
            self.assertEqual((str(path) in reason, ids), (True, removed[path]), reason)
        self.each_fault(removed, check)

    def test_files_of_another_job_or_checkpoint(self):
        for path, content, text in ((self.handles[7], self.completed(OTHER, 7), "another job"), (self.handles[7], self.completed(JOB, 6), "6 instead of 7"),
                                    (self.graph, recovery_files.graph(OTHER), "another job"), (self.graph, self.completed(JOB, 7), "not a job graph")):
            before = path.read_bytes()
            path.write_bytes(content)
            self.assertIn(text, self.judge(NOT_RESTORABLE)[0])
            path.write_bytes(before)

    def test_a_repair_keeps_the_newest_checkpoint_without_its_metadata(self):
        for number in (6, 7):
            (self.job / f"chk-{number}/_metadata").unlink()
        self.assertEqual(self.judge(RESTORABLE), ("", [6]))

    def test_a_repair_that_cannot_help_fails(self):
        self.jars[0].unlink()
        self.assertIn("cannot make job", self.cli("repair", "--cluster-id", "default/app", "-f", self.maps, "--complete", "--dry-run", code=10))


class Hooked(fault_proxy.Counting):
    """Calls `hook` with the target of each request, before the server gets it."""
    hook = None

    def draw(self, request):
        if self.hook is not None:
            self.hook(request.target)
        return super().draw(request)


class InBucket(PluginJob):
    """The objects of this S3 server are files."""

    @classmethod
    def setUpClass(cls):
        work = tempfile.TemporaryDirectory(prefix="holdfast-verify-")
        cls.addClassCleanup(work.cleanup)
        cls.server = s3.S3(work.name).start()
        cls.addClassCleanup(cls.server.stop)

    def setUp(self):
        super().setUp()
        self.plan = Hooked()
        proxy = fault_proxy.FaultProxy(self.server.port, self.plan)
        self.addCleanup(proxy.stop)
        self.config = ["--config", Path(self.scratch.name) / "holdfast.yaml"]
        self.config[1].write_text("".join(f"{key}: {value}\n" for key, value in {**self.server.settings(), "s3.endpoint": proxy.url}.items()))
        self.store = self.server.work / "store" / self.server.bucket
        self.prefix = uuid.uuid4().hex[:8]

    def put(self, key, content=b"x"):
        path = self.store / self.prefix / key
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        return f"s3://{self.server.bucket}/{self.prefix}/{key}"

    def remove(self, uri):
        (self.store / uri.split("/", 3)[3]).unlink()

    def write_checkpoint(self, number, files):
        return self.put(f"{JOB}/chk-{number}/_metadata", metadata(number, shared=[(uri, 1) for uri in files])).removesuffix("/_metadata")

    def requests(self, verdict, checkpoint):
        self.plan.seen.clear()
        return self.verify(verdict, checkpoint, *self.config), len(self.plan.seen)

    def test_many_files_cost_about_as_much_as_their_listing(self):
        # This server reads the whole directory for each page. A page that times out would be requested again.
        self.config[1].write_text(self.config[1].read_text() + "s3.timeout: 300s\n")
        self.enterContext(mock.patch.object(fault_proxy, "TIMEOUT_S", 300))
        files = sorted(self.put(f"{JOB}/shared/{uuid.uuid4()}") for _ in range(SETTINGS["files"]))
        checkpoint = self.write_checkpoint(7, files)
        _, count = self.requests(RESTORABLE, checkpoint)
        listings = sum("list-type" in target for _, target in self.plan.seen)
        print(f"{len(files)} files: {count} requests, of which {listings} are listings, and {count - len(set(self.plan.seen))} are repeated")
        self.assertLessEqual(listings, len(files) // 1000 + 1)
        self.assertLessEqual(count, 1.2 * len(files) / 1000 + 2)
        self.assertLessEqual(self.requests(RESTORABLE, self.write_checkpoint(8, files[-4:]))[1], 8, "a few files of a large directory")
        for uri in files[:200]:
            self.remove(uri)
        answer, count = self.requests(NOT_RESTORABLE, self.write_checkpoint(9, files[:300]))
        self.assertEqual([problem["path"] for problem in answer["problems"]], files[:200])
        self.assertLessEqual(count, 20)

    def test_files_with_injected_entropy_are_listed_together(self):
        files = [self.put(f"{number:04x}/{JOB}/shared/{uuid.uuid4()}") for number in range(100)]
        self.assertLessEqual(self.requests(RESTORABLE, self.write_checkpoint(7, files))[1], 3)
        self.remove(files[50])
        self.assertEqual([problem["path"] for problem in self.requests(NOT_RESTORABLE, self.write_checkpoint(7, files))[0]["problems"]], [files[50]])

    def test_a_file_that_the_listing_omits_is_requested(self):
        files = [self.put(f"{JOB}/shared/{name}") for name in ("a", "b", "c", "late")]
        self.remove(files[3])
        self.plan.hook = lambda target: "late" in target and self.put(f"{JOB}/shared/late")
        self.requests(RESTORABLE, self.write_checkpoint(7, files))

    def test_the_md5_of_a_merged_file_counts_only_if_a_referenced_segment_needs_data(self):
        def judge(verdict, content, managed_size, raw_size):
            uri = self.put(f"{JOB}/taskowned/merged", content)
            os.setxattr(self.store / uri.split("/", 3)[3], "user.etag", f'"{hashlib.md5(content, usedforsecurity=False).hexdigest()}"'.encode())
            managed, raw = (b"\3" + bytes(8) + b"\x0f" + struct.pack(">qqi", offset, size, 1) + utf(uri) + utf("logical") if size is not None else b"\0"
                            for offset, size in ((5000, managed_size), (0, raw_size)))
            answer, _ = self.requests(verdict, self.put(f"{JOB}/chk-7/_metadata", keyed_metadata(7, managed, raw)))
            self.assertEqual(f"{uri} {messages.ZEROS}" in answer["reason"], verdict != RESTORABLE)
        for raw_size in (None, 5000):
            judge(RESTORABLE, bytes(5000) + b"x" * 100, 100, raw_size)
            judge(NOT_RESTORABLE, bytes(5100), 100, raw_size)
            judge(RESTORABLE, bytes(5000), 0, raw_size)
        judge(RESTORABLE, bytes(5100), None, 5000)

    def test_a_storage_that_refuses_is_not_checked(self):
        (self.checkpoint(7) / "_metadata").write_bytes(metadata(7, shared=[(f"s3://{self.server.bucket}/{number % 50}/{number}", 1) for number in range(500)]))
        self.config[1].write_text(self.config[1].read_text().replace(self.server.secret_key, "another"))
        answer, count = self.requests(NOT_CHECKED, self.job / "chk-7")
        self.assertEqual(answer["problem_count"], 500)
        self.assertLessEqual(count, 10)

    def replace_during_checks(self, times, needed=(), needed_last=()):
        """The job completes a checkpoint, and deletes the previous one, when the check requests the previous one's state."""
        self.submit(recovery_files.graph(JOB))
        last = 1 + times

        def complete(number):
            self.commit(number, self.write_checkpoint(number, [*needed, self.put(f"{JOB}/taskowned/state{number}x"), *needed_last]))

        def hook(target):
            for number in range(1, last):
                state = self.store / self.prefix / f"{JOB}/taskowned/state{number}x"
                if (state.name in target or "start-after" in target) and state.exists():  # alone, or in a listing with its neighbours
                    complete(number + 1)
                    return state.unlink()
        complete(1)
        self.plan.hook = hook

    def test_a_checkpoint_that_is_subsumed_during_the_check_is_no_fault(self):
        self.replace_during_checks(2)
        self.assertEqual(self.verify(RESTORABLE, *self.cluster, *self.config)["id"], 3)

    def test_a_job_that_outruns_the_check_is_not_checked(self):
        self.replace_during_checks(9)
        self.assertIn("faster", self.verify(NOT_CHECKED, *self.cluster, *self.config)["reason"])

    def test_a_file_that_successive_checkpoints_lack_is_a_fault(self):
        lost = f"s3://{self.server.bucket}/{self.prefix}/{JOB}/shared/lost"
        self.replace_during_checks(9, [lost])
        self.assertIn(lost, self.verify(NOT_RESTORABLE, *self.cluster, *self.config)["reason"])

    def test_a_lost_file_is_confirmed_although_a_subsumed_file_is_the_first_fault(self):
        lost = f"s3://{self.server.bucket}/{self.prefix}/{JOB}/zone/lost"
        self.replace_during_checks(9, needed_last=[lost])
        answer = self.verify(NOT_RESTORABLE, *self.cluster, *self.config)
        self.assertIn(lost, answer["reason"])
        self.assertIn("/taskowned/state", answer["problems"][0]["path"])


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--files", type=int, default=SETTINGS["files"], help="of the checkpoint whose requests are counted")
    options, rest = parser.parse_known_args()
    SETTINGS.update(vars(options))
    sys.exit(pytest_main.run(__name__, rest))
