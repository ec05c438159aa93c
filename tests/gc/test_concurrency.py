"""Requests to remote storage overlap and are few, and cope with what the vendors document; long commands show progress; deleting commands report the space."""
import contextlib
import json
import os
import pty
import random
import re
import select
import socket
import subprocess
import tempfile
import threading
import time
import unittest
import uuid
from collections.abc import Callable
from pathlib import Path

from tests.deletion import flink_format, mirror_format
from tests.lib.loopback_http import Request, Response
from tests.deletion.programs import HOLDFAST
from tests.lib import messages
from tests.lib.fake_s3 import ACCESS_DENIED, FakeS3, MemoryStore, Operation, error, operation_of, target_of
from tests.rpc.harness import Daemon, JobManager

BUCKET = "bucket"
JOB = "a" * 32
BOUND_S = 120
OVERLAP_TIMEOUT_S = 20
MODIFIED = 1577836800  # 2020-01-01, so that every object is old enough to be deleted
STATE = b"x" * flink_format.STATE_FILE_SIZE
ERASE = b"\r\x1b[K"


def uri(key):
    return f"s3://{BUCKET}/{key}"


class Overlap:
    """Withholds the responses to matching requests, after the first `skip`, until `count` of them are open at once."""

    def __init__(self, matches: Callable[[Request], object], count: int, skip: int = 0) -> None:
        self.was_reached = False
        self._matches, self._count, self._open = matches, count, -skip
        self._lock, self._over = threading.Lock(), threading.Event()

    def hold(self, request: Request) -> None:
        if self._over.is_set() or not self._matches(request):
            return
        with self._lock:
            self._open += 1
            if self._open <= 0:
                return
            if self._open == self._count:
                self.was_reached = True
                self._over.set()
        self._over.wait(OVERLAP_TIMEOUT_S)
        self._over.set()


class MeasuredS3(FakeS3[MemoryStore]):
    """Records requests and measures their overlap. Like many servers, it ignores the condition of a copy."""

    def __init__(self) -> None:
        super().__init__(MemoryStore(clock=lambda: MODIFIED))
        self.requests: list[Request] = []
        self.overlaps: list[Overlap] = []
        self.server.after_request = self._hold

    def handle(self, request: Request) -> Response:
        self.requests.append(request)
        if operation_of(request) == "copy":
            request.headers.pop("if-none-match", None)
        return super().handle(request)

    def count(self, operation: Operation) -> int:
        return sum(operation_of(request) == operation for request in self.requests)

    def _hold(self, request: Request) -> None:
        for overlap in self.overlaps:
            overlap.hold(request)


class Base(unittest.TestCase):
    def setUp(self):
        self.bucket = self.enterContext(MeasuredS3())
        self.home = self.enterContext(tempfile.TemporaryDirectory())
        self.environment = {"HOME": self.home, "AWS_ENDPOINT_URL": self.bucket.endpoint, "AWS_REGION": "us-east-1", "AWS_ACCESS_KEY_ID": "key",
                            "AWS_SECRET_ACCESS_KEY": "secret", "AWS_EC2_METADATA_DISABLED": "true"}
        self.random = random.Random(1)
        self.job = f"cp/{JOB}"

    def names(self, directory, count):
        return [f"{directory}/{uuid.UUID(int=self.random.getrandbits(128))}" for _ in range(count)]

    def files(self, keys):
        self.bucket.objects.update(dict.fromkeys(keys, STATE))
        return keys

    def checkpoint(self, job, number=1, shared=()):
        """Returns the objects of the checkpoint, without the shared files."""
        own = self.names(f"{job}/chk-{number}", 1)[0]
        return {own: STATE, f"{job}/chk-{number}/_metadata": flink_format.metadata(number, uri(own), [uri(key) for key in shared])}

    def jobs(self, count, shared=0):
        objects = {}
        for _ in range(count):
            job = f"cp/{self.random.getrandbits(128):032x}"
            files = self.names(f"{job}/shared", shared)
            objects.update({**self.checkpoint(job, 1, files), **dict.fromkeys(files, STATE)})
        self.bucket.objects.update(objects)

    def holdfast(self, *arguments, code=0, overlaps=()):
        self.bucket.requests.clear()
        self.bucket.overlaps = list(overlaps)
        done = subprocess.run([HOLDFAST, *arguments], env=self.environment, capture_output=True, text=True, timeout=BOUND_S)
        self.assertEqual(done.returncode, code, done.stdout[-1000:] + done.stderr)
        self.assertEqual([each.was_reached for each in overlaps], [True] * len(overlaps), "the requests did not overlap")
        return done.stdout if code == 0 else done.stdout + done.stderr

    def gc(self, verb, *arguments, **options):
        return self.holdfast("gc", verb, "--job-folder", uri(self.job), *arguments, **options)

    def settings(self, text):
        Path(self.home, "settings").write_text(text)
        return "--config", f"{self.home}/settings"

    def live(self):
        return {key: data for key, data in self.bucket.objects.items() if "/.holdfast/" not in key}


def of_kind(kind, text=""):
    return lambda request: operation_of(request) == kind and text in request.path + request.query.get("prefix", "")


def restored_metadata(request):
    return request.method == "GET" and request.path.endswith("/_metadata") and "/.holdfast/" not in request.path


class Listing(Base):
    def listed(self, keys, **options):
        self.files(keys)
        plan = json.loads(self.gc("plan", "-o", "json", **options))
        self.assertEqual(sorted(f"{self.job}/{entry['path']}" for entry in plan["files"]), sorted(keys))

    def test_many_directories_share_pages_and_are_listed_concurrently(self):
        keys = [key for _ in range(1000) for key in self.names(f"{self.job}/d/{self.random.getrandbits(64):016x}", 20)]
        self.listed(keys, overlaps=[Overlap(lambda request: re.search("/d/.$", request.query.get("prefix", "")), 8)])
        print(f"{len(keys)} files: {self.bucket.count('list')} listings")
        self.assertLess(self.bucket.count("list"), 20 + 16 + 10)

    def test_every_file_is_listed_once_in_an_irregular_tree(self):
        """Names that are prefixes of each other, that sort around the slash, and that differ within a character."""
        sizes = {"a": 4500, "a-b": 3, "a.b/c": 1001, "a0": 1, "ab/x/y": 4100, "ab/x/z": 10, "ab/xy": 5, "é": 1100, "è": 2, "èé": 2, "z": 999}
        keys = [key for name, count in sizes.items() for key in self.names(f"{self.job}/{name}", count)]
        self.listed(keys + [f"{self.job}/{name}" for name in ("0", "a+", "a.c", "aa", "ab/x/y-", "ab/x/y0", "ab/w", "ab/xz", "ê", "zz")])

    def test_a_failure_in_one_directory_fails_the_listing(self):
        self.files([key for name in "abcdefgh" for key in self.names(f"{self.job}/{name}", 1500)])
        self.bucket.server.before_request = lambda request: ACCESS_DENIED if request.query.get("prefix", "").endswith("/g/") else None
        self.assertIn("AccessDenied", self.gc("plan", code=8))


class Reading(Base):
    def test_the_jobs_beside_a_job_are_read_concurrently(self):
        self.jobs(150)
        borrowed, garbage = self.files(self.names(f"{self.job}/shared", 2))
        self.bucket.objects.update({**self.checkpoint(self.job), **self.checkpoint("cp/" + "7" * 32, 2, [borrowed])})
        self.gc("run", "--yes", overlaps=[Overlap(of_kind("list", "/chk-"), 16, skip=5)])
        self.assertEqual((borrowed in self.bucket.objects, garbage in self.bucket.objects), (True, False))

    def test_the_checkpoints_of_many_jobs_are_listed_concurrently(self):
        self.jobs(40, shared=2)
        listed = json.loads(self.holdfast("checkpoints", "list", "--folder", uri("cp"), "-o", "json", overlaps=[Overlap(of_kind("read"), 16)]))
        self.assertEqual([(each["folder"] + "/_metadata", each["verdict"]) for each in listed["checkpoints"]],
                         [(uri(key), "restorable") for key in sorted(self.live()) if key.endswith("/_metadata")])

    def test_one_connection_serves_all_tasks(self):
        self.jobs(80)
        self.bucket.objects.update(self.checkpoint(self.job))
        self.files(self.names(f"{self.job}/shared", 1))  # only garbage starts the search
        with open(f"{self.home}/settings", "w") as file:
            file.write("s3.connections: 1\n")
        self.gc("plan", "--config", file.name)
        self.assertEqual(self.bucket.count("read"), 81)

    def large_checkpoint(self):
        shared = self.files(self.names(f"{self.job}/shared/{'d' * 200}/{'e' * 200}", 9000))
        self.bucket.objects.update(self.checkpoint(self.job, 1, shared))
        self.assertGreater(len(self.bucket.objects[f"{self.job}/chk-1/_metadata"]), 4 << 20)
        return shared

    def test_a_large_file_is_read_ahead_and_its_files_share_pages(self):
        shared = self.large_checkpoint()
        verify = "checkpoints", "verify", uri(f"{self.job}/chk-1")
        self.holdfast(*verify, overlaps=[Overlap(lambda request: not request.headers.get("range", "bytes=0-").startswith("bytes=0-"), 4),
                                         Overlap(lambda request: "/shared/" in request.query.get("prefix", ""), 4)])
        self.assertLess(self.bucket.count("list"), 30)
        del self.bucket.objects[shared[4321]]
        self.assertIn(shared[4321][-36:], self.holdfast(*verify, "-o", "json", code=10))

    def test_a_failed_piece_is_not_skipped(self):
        self.large_checkpoint()
        self.bucket.server.before_request = lambda request: ACCESS_DENIED if request.headers.get("range", "").startswith(f"bytes={2 << 20}-") else None
        before = self.live()
        self.assertIn("AccessDenied", self.gc("run", "--yes", code=8))
        self.assertEqual(self.live(), before)


class Cursors(Base):
    def test_empty_and_short_pages_are_followed(self):
        """Subsumed checkpoints leave delete markers in a versioned bucket."""
        shared = self.files(self.names(f"{self.job}/shared", 300))
        self.bucket.objects.update(self.checkpoint(self.job, 5001, shared))
        self.bucket.objects.add_delete_markers([f"{self.job}/chk-{number}/_metadata" for number in range(1, 5001)] + self.names(f"{self.job}/shared", 9000))
        self.assertEqual(len(json.loads(self.gc("plan", "-o", "json"))["files"]), 302)
        self.holdfast("usage", uri("cp"))
        self.assertIn("chk-5001", self.holdfast("checkpoints", "restore-advice", "--folder", uri(self.job)))
        self.holdfast("checkpoints", "verify", uri(f"{self.job}/chk-5001"))
        self.assertLess(self.bucket.count("list"), 20)

    def test_a_rejected_token_is_replaced_by_the_last_name(self):
        keys = self.files(self.names(f"{self.job}/shared", 2500))
        self.bucket.server.before_request = lambda request: error(400, "InvalidArgument") if "continuation-token" in request.query else None
        self.assertEqual(len(json.loads(self.gc("plan", "-o", "json"))["files"]), len(keys))

    def test_a_token_that_does_not_advance_fails_the_command(self):
        page = Response(200, b"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken></ListBucketResult>")
        self.bucket.server.before_request = lambda _: page
        self.assertIn("does not advance", self.gc("plan", *self.settings("s3.retry-time: 100ms"), code=8))


class Archives(Base):
    def setUp(self):
        super().setUp()
        self.shared = sorted(self.files(self.names(f"{self.job}/shared", 20)))
        self.bucket.objects.update(self.checkpoint(self.job, 1, self.shared))
        self.refusals, self.restored = {}, set()
        self.bucket.server.before_request = self.refuse

    def refuse(self, request):
        """S3 shows the restore status only on request."""
        status = "<RestoreStatus><IsRestoreInProgress>false</IsRestoreInProgress></RestoreStatus>" * ("x-amz-optional-object-attributes" in request.headers)
        self.bucket.objects.attributes.update(dict.fromkeys(self.restored, f"<StorageClass>GLACIER</StorageClass>{status}"))
        return self.refusals.get(target_of(request)[1]) if request.method == "GET" else None

    def archive(self, key, storage_class):
        self.bucket.objects.attributes[key] = f"<StorageClass>{storage_class}</StorageClass>"
        self.refusals[key] = error(403, "InvalidObjectState")

    def verify(self, code):
        return self.holdfast("checkpoints", "verify", uri(f"{self.job}/chk-1"), "-o", "json", code=code)

    def test_an_archived_file_is_named_and_is_not_garbage(self):
        self.restored = set(self.shared[:10])
        self.bucket.objects.attributes.update(dict.fromkeys(self.shared[10:], "<StorageClass>GLACIER_IR</StorageClass>"))
        self.verify(0)
        self.assertLessEqual(self.bucket.count("read"), 3)
        for storage_class in ("GLACIER", "DEEP_ARCHIVE"):
            self.archive(self.shared[12], storage_class)
            self.assertIn(f"{self.shared[12]} is archived", self.verify(10))
        before = self.live()
        self.gc("run", "--yes")
        self.assertEqual(self.live(), before)

    def test_a_repair_does_not_fall_back_from_an_archived_checkpoint(self):
        self.archive(self.shared[12], "GLACIER")
        self.bucket.objects.update(self.checkpoint(self.job, 0, []))
        self.settings("s3.region: us-east-1\n")
        with Daemon() as daemon:
            manager = JobManager(daemon).wait_granted()
            for number in 0, 1:
                self.assertEqual(manager.commit(JOB, number, pointer=uri(f"{self.job}/chk-{number}"), num_retained=2)[0], 200)
            daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")
            self.assertIn("is archived", self.holdfast("repair", "--from", "holdfast", "--cluster-id", "c1", "--config", f"{self.home}/settings",
                                                       "--endpoint", f"http://127.0.0.1:{daemon.port}", "--yes", code=8))

    def test_the_files_of_an_archived_metadata_file_are_kept(self):
        self.archive(f"{self.job}/chk-1/_metadata", "GLACIER")
        before = self.live()
        self.assertIn("restore-object", self.verify(8))
        self.gc("run", "--yes", code=8)
        self.assertEqual(self.live(), before)

    def test_a_server_may_serve_an_archive_class_directly(self):
        self.bucket.objects.attributes.update(dict.fromkeys(self.shared, "<StorageClass>GLACIER</StorageClass>"))
        self.verify(0)

    def mirror(self, *options):
        job, = json.loads(self.holdfast("checkpoints", "mirror", uri(self.job), uri("dr"), "-o", "json", *options))["jobs"]
        return job["files_copied"], job["restore_points"], job["restore_points_deleted"]

    def mirrored(self, ending=""):
        return sorted(key for key in self.bucket.objects if key.startswith("dr/") and key.endswith(ending))

    def test_a_mirror_replaces_archived_objects(self):
        self.assertEqual(self.mirror(), (21, 1, 0))
        for ending, copied in (os.path.basename(self.shared[3]), 1), ("/_metadata", 0), ("", 21):
            for key in self.mirrored(ending):
                self.archive(key, "GLACIER")
            self.bucket.objects.update(mirror_format.expired_notes(self.mirrored()))
            self.assertEqual(self.mirror("--keep", "1"), (copied, 1, 1))
            self.holdfast("checkpoints", "verify", uri("dr"))
            self.assertEqual(len(self.mirrored()), 23)

    def test_a_mirror_keeps_an_archived_restore_point_for_its_retention(self):
        self.mirror()
        archived = self.mirrored()
        for key in archived:
            self.archive(key, "GLACIER")
        self.assertEqual(self.mirror(), (21, 1, 0))
        self.assertLess(set(archived), set(self.mirrored()))

    def test_a_mirror_reuses_archived_objects_that_the_server_serves(self):
        self.mirror()
        self.bucket.objects.attributes.update(dict.fromkeys(self.mirrored(), "<StorageClass>GLACIER</StorageClass>"))
        self.assertEqual(self.mirror(), (0, 1, 0))

    def test_a_mirror_in_a_directory_refuses_zeros_from_a_bucket(self):
        self.bucket.objects[self.shared[0]] = bytes(len(STATE))
        target = self.enterContext(tempfile.TemporaryDirectory())
        for _ in "the copy", "a second attempt, which could reuse it":
            self.holdfast("checkpoints", "mirror", uri(self.job), target, code=10)
            self.assertFalse([*Path(target).rglob("_metadata")])

    def test_a_sample_shows_what_a_listing_does_not(self):
        """The archive tiers of Intelligent-Tiering, a disabled key, and credentials that may only list."""
        for refusal, code, text in ((error(403, "InvalidObjectState"), 10, "is archived"), (error(400, "KMS.DisabledException"), 8, "KMS.Disabled"),
                                    (error(403, "KMS.KMSInvalidStateException"), 8, "KMSInvalidState"), (ACCESS_DENIED, 0, "cannot read")):
            self.refusals = dict.fromkeys(self.shared, refusal)
            self.assertIn(text, self.verify(code))


class Link:
    """A proxy that forwards `rate` bytes per second in each direction of a connection, and buffers little."""

    def __init__(self, url, rate):
        self._port, self._rate = int(url.rpartition(":")[2]), rate
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 10)
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                ends = self._listener.accept()[0], socket.create_connection(("127.0.0.1", self._port))
                for pair in (ends, ends[::-1]):
                    threading.Thread(target=self._forward, args=pair, daemon=True).start()

    def _forward(self, source, target):
        with contextlib.suppress(OSError), source:
            while data := source.recv(16 << 10):
                target.sendall(data)
                time.sleep(len(data) / self._rate)
            target.shutdown(socket.SHUT_WR)


class Transfers(Base):
    def source(self, count, size):
        """A checkpoint whose `count` shared files have `size` bytes."""
        contents = {key: self.random.randbytes(size) for key in self.names(f"{self.job}/shared", count)}
        objects = self.checkpoint(self.job, 1, contents)
        name = f"{self.job}/chk-1/_metadata"
        for key in contents:
            handle = len(STATE).to_bytes(8, "big") + len(uri(key)).to_bytes(2, "big") + uri(key).encode()
            self.assertIn(handle, objects[name])
            objects[name] = objects[name].replace(handle, size.to_bytes(8, "big") + handle[8:])
        self.bucket.objects.update({**objects, **contents})
        return list(contents.values())

    def copy(self, contents, *arguments, to="copy"):
        self.holdfast("checkpoints", "copy", uri(f"{self.job}/chk-1"), uri(to), *arguments)
        self.assertLessEqual(set(contents), {data for key, data in self.bucket.objects.items() if key.startswith(f"{to}/")})

    def test_a_slow_transfer_does_not_time_out(self):
        """Both directions take longer than the timeout and 1 s per MiB. The upload fits into the kernel's buffer."""
        link = self.enterContext(contextlib.closing(Link(self.bucket.endpoint, 300_000)))
        self.environment["AWS_ENDPOINT_URL"] = link.url
        contents = self.source(1, 900_000)
        self.copy(contents, *self.settings("s3.timeout: 1500ms\ns3.retry-time: 100ms"))
        self.assertEqual(sum(request.body in contents for request in self.bucket.requests), 1)

    def test_a_silent_transfer_times_out(self):
        self.source(1, 100_000)
        ended = threading.Event()
        self.addCleanup(ended.set)
        self.bucket.server.before_request = lambda request: ended.wait(BOUND_S) and None if "/files/" in request.path and request.method == "PUT" else None
        self.assertIn("no response", self.holdfast("checkpoints", "copy", uri(f"{self.job}/chk-1"), uri("copy"),
                                                   *self.settings("s3.timeout: 1s\ns3.retry-time: 100ms"), code=9))

    def test_every_write_fails_once(self):
        """Before and after it takes effect, by a status and by a lost response."""
        contents = self.source(3, 5000)
        for to, is_applied, is_cut in (("a", False, False), ("b", True, False), ("c", False, True), ("d", True, True)):
            def fail(request, failed=set(), is_applied=is_applied, is_cut=is_cut):  # noqa: B006
                if request.method != "PUT" or request.path in failed:
                    return None
                failed.add(request.path)
                if is_applied:
                    self.bucket.objects[target_of(request)[1]] = request.body
                if is_cut:
                    raise ConnectionResetError
                return error(500, "InternalError")
            self.bucket.server.before_request = fail
            self.copy(contents, to=to)

    def test_a_long_try_does_not_use_up_the_retries(self):
        contents, failures = self.source(1, 5000), [error(500, "InternalError")] * 2

        def fail(request):
            if request.method == "PUT" and request.body in contents and failures:
                time.sleep(1.1 if len(failures) == 1 else 0)
                return failures.pop()
            return None
        self.bucket.server.before_request = fail
        self.copy(contents, *self.settings("s3.retry-time: 500ms"))

    def test_the_file_of_another_writer_is_not_taken_for_a_lost_write(self):
        contents = self.source(1, 5000)

        def fail(request):
            if request.body in contents and target_of(request)[1] not in self.bucket.objects:
                self.bucket.objects[target_of(request)[1]] = bytes(5000)
                return error(500, "InternalError")
            return None
        self.bucket.server.before_request = fail
        self.assertIn("differs", self.holdfast("checkpoints", "copy", uri(f"{self.job}/chk-1"), uri("copy"), code=5))

    def test_an_error_inside_the_200_of_a_completion_is_retried(self):
        contents = self.source(1, 6 << 20)
        for to, is_applied in (("a", False), ("b", True)):
            def upload(request, parts={}, failures=[error(200, "InternalError")], is_applied=is_applied):  # noqa: B006
                if "uploads" in request.query:
                    return Response(200, b"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
                if "partNumber" in request.query:
                    parts[request.query["partNumber"]] = request.body
                    return Response(200, b"", {"ETag": "1"})
                if "uploadId" not in request.query:
                    return None
                if not parts:
                    return error(404, "NoSuchUpload")
                if is_applied or not failures:
                    self.bucket.objects[target_of(request)[1]] = parts.pop("1") + parts.pop("2")
                return failures.pop() if failures else Response(200, b"<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>")
            self.bucket.server.before_request = upload
            self.copy(contents, *self.settings("s3.part-size: 5MiB"), to=to)

    def test_all_threads_share_one_run_of_the_credential_process(self):
        home = Path(self.home)
        (home / "keys").write_text(f"echo >>{home}/runs\n" + """echo '{"Version": 1, "AccessKeyId": "key", "SecretAccessKey": "secret"}'""")
        (home / "config").write_text(f"[default]\ncredential_process = /bin/sh {home}/keys\n")
        del self.environment["AWS_ACCESS_KEY_ID"], self.environment["AWS_SECRET_ACCESS_KEY"]
        self.environment["AWS_CONFIG_FILE"] = str(home / "config")
        self.copy(self.source(40, 100))
        self.assertEqual((home / "runs").read_text(), "\n")


class Trash(Base):
    def sweep(self, count, *arguments):
        """The garbage lies among files that stay."""
        needed = self.files(self.names(f"{self.job}/shared", count))
        self.bucket.objects.update(self.checkpoint(self.job, 1, needed))
        garbage = self.files(self.names(f"{self.job}/shared", count))
        self.before = self.live()
        return garbage, json.loads(self.gc("run", "--yes", "-o", "json", *arguments))

    def test_an_undo_needs_hardly_more_requests_than_its_run(self):
        _, run = self.sweep(1200)
        requests = len(self.bucket.requests)
        self.gc("undo", run["plan"], "--yes", overlaps=[Overlap(of_kind("copy"), 32)])
        self.assertEqual(self.live(), self.before)
        print(f"run: {requests} requests, undo: {len(self.bucket.requests)}")
        self.assertLess(len(self.bucket.requests), 1.1 * requests)
        self.gc("undo", run["plan"], "--dry-run")
        self.assertLess(len(self.bucket.requests), 40)

    def test_one_run_and_its_undo_overlap_across_many_jobs(self):
        self.jobs(200, shared=1)
        before = self.live()
        run = json.loads(self.holdfast("gc", "run", "--folder", uri("cp"), "--older-than", "30d", "--no-ha", "--yes", "-o", "json",
                                       overlaps=[Overlap(of_kind("copy", "/_metadata"), 32)]))
        self.assertEqual((self.live(), run["space"]["trash_bytes"]), ({}, sum(map(len, before.values()))))
        self.assertLess(self.bucket.count("list") + self.bucket.count("delete"), 30)
        requests = len(self.bucket.requests)
        self.holdfast("gc", "undo", run["plan"], "--folder", uri("cp"), "--yes",
                      overlaps=[Overlap(of_kind("copy", "/_metadata"), 32), Overlap(restored_metadata, 32)])
        self.assertEqual(self.live(), before)
        print(f"run: {requests} requests, undo: {len(self.bucket.requests)}")
        self.assertLess(len(self.bucket.requests), 14 * 200)

    def test_an_undo_overwrites_none_of_many_files(self):
        garbage, run = self.sweep(1100)
        taken = dict.fromkeys([min(garbage), garbage[0], max(garbage)], b"other")
        self.bucket.objects.update(taken)
        self.assertIn(f"3 {messages.ORIGINAL_PATHS_TAKEN}", self.gc("undo", run["plan"], "--yes", code=5))
        self.assertEqual(self.live(), {**self.before, **taken})

    def test_a_run_reports_the_trash_and_a_purge_what_it_frees(self):
        garbage, first = self.sweep(10)
        self.assertRegex(first["space"].pop("trash_until"), r"^\d{4}-\d\d-\d\dT")
        self.assertEqual(first["space"], {"deleted_bytes": 0, "freed_bytes": 0, "retained_by": None, "trash_bytes": 360, "archive_bytes": 0})
        self.files(self.names(f"{self.job}/shared", 2))
        self.assertRegex(self.gc("run", "--yes"), r"\nFreed 0 B\. The trash holds 72 B until .*gc purge.* \d{4}-.*\nto undo")
        del self.bucket.objects[next(key for key in self.bucket.objects if key.endswith(garbage[0][-36:]))]
        self.assertRegex(self.gc("purge", first["plan"], "--yes"), r"deleted 9 file\(s\) of 1 run\(s\)\nFreed 324 B\. The trash holds 72 B until")

    def test_a_bucket_with_versions_frees_nothing(self):
        self.bucket.is_versioned = True
        _, run = self.sweep(10)
        output = self.gc("purge", run["plan"], "--yes")
        self.assertIn("Deleted 360 B, which the bucket retains as object versions", output)
        self.assertNotIn("Freed", output)

    def test_space_is_not_called_freed_without_evidence(self):
        self.bucket.is_versioned = True
        _, run = self.sweep(10, "--delete")
        self.assertEqual([run["space"][name] for name in ("deleted_bytes", "freed_bytes", "retained_by")], [360, 0, "not_checked"])


class Progress(Base):
    def on_terminal(self, *arguments, until=None):
        """What `gc run` writes to a terminal. With `until`, the first read is withheld until the terminal shows that text."""
        self.files(self.names(f"{self.job}/shared", 3))
        self.bucket.objects.update(self.checkpoint(self.job))
        is_shown, shown = threading.Event(), b""
        self.bucket.server.after_request = lambda request: until and operation_of(request) == "read" and is_shown.wait(BOUND_S)
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        with subprocess.Popen([HOLDFAST, "gc", "run", "--yes", "--job-folder", uri(self.job), *arguments], env=self.environment, stdout=terminal,
                              stderr=terminal) as process:
            os.close(terminal)
            while select.select([screen], [], [], BOUND_S)[0]:
                try:
                    shown += os.read(screen, 65536)
                except OSError:  # Linux reports the end of a terminal as an error
                    break
                if until and until in shown:
                    is_shown.set()
            self.assertEqual(process.wait(BOUND_S), 0, shown)
        return shown

    def test_a_terminal_shows_the_progress_and_keeps_only_the_result(self):
        shown = self.on_terminal(until=b" listed (")
        self.assertRegex(shown, rb"gc run: \d+ listed \(\d+ s\)")
        self.assertIn(b"moving [....................] 0/3", shown)
        remains = b"\n".join(line.rpartition(ERASE)[2] for line in shown.split(b"\r\n"))
        self.assertNotRegex(remains, rb"listed|moving \[")
        self.assertRegex(remains, rb"\n3 file\(s\), 108 B, moved to the trash\n")

    def test_quiet_and_machine_output_have_no_progress(self):
        for arguments in (["-q"], ["-o", "json"], ["-o", "name"]):
            self.assertNotIn(ERASE, self.on_terminal(*arguments))
