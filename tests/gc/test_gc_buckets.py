"""`holdfast gc` on buckets: of a real S3 server, whose objects are files that can be given their age here, and of the OSS
server of the tests; and on a real HDFS that is not mounted (class OnHdfs, a suite of its own)."""
import fcntl
import getpass
import json
import os
import signal
import string
import subprocess
import tempfile
import unittest
import uuid
from pathlib import Path
from urllib.parse import quote

from tests.gc.test_gc_cli import BOUND_S, CLI, DAYS, JOB, OTHER, Base, java, metadata
from tests.lib import fault_proxy, gcs_strict, hdfs, http, messages, oss, s3
from tests.lib.failure import wait_until
from tests.rpc.harness import Daemon, JobManager


class InBucket(Base):
    """`store`: the bucket as a folder; `key` of a path: below it."""
    scheme = alias = backend = server = None
    many, killed, copies = 1100, 400, True
    #: What people call folders. Flink writes them as they are, percent signs too.
    above = "env=prod/100%25 of it & more+ü 统计 🦫 <a>;\"'#?[*]$,@:!~"

    def setUp(self):
        super().setUp()
        self.dir = self.store / self.above / self.id().split(".")[-1]
        self.job = self.dir / JOB
        self.job.mkdir(parents=True)
        self.settings = Path(self.scratch.name) / "holdfast.yaml"
        self.settings.write_text("".join(f"{key}: {value}\n" for key, value in self.server_settings().items()))

    def server_settings(self):
        return self.server.settings()

    def harm(self):
        """What to replace in the settings by what."""
        return self.server.secret_key, "another"

    def key(self, path):
        return str(path.relative_to(self.store))

    def uri(self, path, scheme=None):
        return f"{scheme or self.scheme}://{self.server.bucket}/{self.key(path)}"

    def options(self):
        return "--config", self.settings, "--state-dir", self.scratch.name

    def gc(self, verb, *arguments, code=0):
        return self.cli("gc", verb, "--job-folder", self.uri(self.job), *self.options(), *arguments, code=code)

    def output(self, *arguments, code):
        """Both stdout and stderr."""
        done = subprocess.run([CLI, *map(str, arguments)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=BOUND_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def checkpoint(self, number, job=None, age=30 * DAYS, **files):
        """References are URIs of Flink's file system."""
        folder = super().checkpoint(number, job, age, **files)
        path = folder / "_metadata"
        text = path.read_bytes()
        for paths in files.values():
            for each in paths:
                old, new = java(f"file:{each}"), java(self.uri(each, self.alias))
                text = text.replace(len(old).to_bytes(2, "big") + old, len(new).to_bytes(2, "big") + new)
        times = path.stat()
        path.write_bytes(text)
        os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))
        self.put(path)
        return folder

    def file(self, *place, **more):
        path = super().file(*place, **more).resolve()
        self.put(path)
        return path

    def put(self, path):
        """The file is an object with its age."""

    def objects(self):
        """{key below the test's folder: body}"""
        raise NotImplementedError

    def tree(self):
        return {key: body for key, body in self.objects().items() if not key.startswith(".holdfast/")}

    def trash(self):
        return [key for key in self.objects() if key.startswith(".holdfast/trash/")]

    def has(self, *paths):
        return [str(path.relative_to(self.dir)) in self.objects() for path in paths]


def usage_reports_objects_whose_names_are_not_paths(self):
    """For servers that accept such names."""
    self.checkpoint(7)
    self.raw(f"{self.key(self.dir)}-other//x")
    usage = "usage", self.uri(self.dir), "--config", self.settings
    self.cli(*usage)
    for name in ("shared/a//b", "shared/z/../z"):
        self.raw(f"{self.key(self.job)}/{name}")
        self.assertRegex(self.cli(*usage, code=8), "not checked: objects whose names are not valid paths are not counted, such as .*env=prod")


def the_listing_reveals_an_object_of_zeros(self):
    files = [self.file("shared", size=size) for size in (10, 5000, 9000)]
    command = "checkpoints", "verify", self.uri(self.checkpoint(7, shared=files, age=DAYS)), *self.options()
    self.cli(*command)
    written = files[1].stat().st_mtime
    files[1].write_bytes(bytes(5000))
    os.utime(files[1], (written, written))
    self.put(files[1])
    self.assertIn(f"{files[1].name} {messages.ZEROS}", self.output(*command, code=10))


class Tests:
    def test_what_goes_and_what_stays(self):
        named, theirs, own = self.file("shared"), self.file("shared"), self.file("chk-7")
        self.checkpoint(7, shared=[named], private=[own])
        self.checkpoint(2, job=self.dir / OTHER, shared=[theirs])
        garbage, aborted, young, pending = (self.file("shared"), self.file("chk-3"), self.file("shared", age=60),
                                            self.file("chk-9"))
        reasons, summary = self.plan()
        self.assertEqual(reasons, {self.relative(path): reason for path, reason in {
            named: "NAMED", theirs: "NAMED", own: "NAMED", self.job / "chk-7" / "_metadata": "METADATA", garbage: "UNNAMED",
            aborted: "ABORTED", young: "YOUNG", pending: "PENDING"}.items()})
        self.assertGreaterEqual(summary["checkpoints"].pop("elsewhere"), 1)  # other tests share the bucket
        self.assertEqual(summary["checkpoints"], {"kept": 1, "discarded": 0, "unreadable": 0})
        self.assertEqual(self.run_gc("--delete")["files"], 2)
        self.assertEqual(self.has(garbage, aborted, named, theirs, own, young, pending), [False] * 2 + [True] * 5)
        self.assertEqual(self.trash(), [])
        state, = json.loads(self.gc("status", "-o", "json"))["plans"]
        self.assertEqual((state["state"], state["files"]), ("done", 2))

    def test_many_objects_go_in_few_requests(self):
        self.checkpoint(7)
        for _ in range(self.many):
            self.file("shared", size=0)
        self.assertEqual(self.run_gc("--delete")["files"], self.many)
        self.assertEqual(list(self.tree()), [f"{JOB}/chk-7/_metadata"])

    def test_checkpoints_are_found_among_more_files_than_an_answer_has(self):
        """UUIDs sort before and behind `_metadata`."""
        for _ in range(2 * self.many):
            self.file("chk-3", size=0)
        named, last, garbage = self.file("shared"), self.file("shared"), self.file("shared")
        self.checkpoint(3, shared=[named])
        self.checkpoint(4, shared=[last])
        self.checkpoint(1, job=self.dir / OTHER, shared=[named])
        told = json.loads(self.gc("plan", "-o", "json"))
        summary = told["summary"]
        self.assertEqual(summary["checkpoints"]["kept"], 2)
        self.assertEqual((summary["reasons"]["NAMED"], summary["reasons"]["METADATA"]), (2, 2))
        self.assertIn(f"shared/{garbage.name}", json.dumps(told))

    def test_a_damaged_metadata_keeps_everything(self):
        self.file("shared")
        path = self.checkpoint(7) / "_metadata"
        path.write_bytes(path.read_bytes()[:-1])
        self.put(path)
        self.assertEqual(set(self.plan("--ended")[0].values()), {"UNREADABLE"})

    def test_a_server_that_refuses_makes_no_plan(self):
        self.checkpoint(7)
        self.settings.write_text(self.settings.read_text().replace(*self.harm()))
        self.assertIn(self.backend or self.scheme, self.gc("plan", code=8))


    def test_what_went_can_be_brought_back_as_it_was(self):
        named = self.file("shared")
        self.checkpoint(7, shared=[named])
        garbage = [self.file("shared") for _ in range(30)]
        before = self.tree()
        self.assertEqual("30 copies" in self.gc("plan"), self.copies)
        run = self.run_gc()
        self.assertEqual((run["trash"], run["files"]), (True, 30))
        self.assertEqual(self.has(named, *garbage), [True] + [False] * 30)
        self.assertEqual(len(self.trash()), 30)
        self.assertEqual(self.run_gc()["planned"], 0)  # the trash is not swept
        self.assertIn("30 file(s) restored", self.gc("undo", run["plan"]))
        self.assertEqual(self.tree(), before)
        self.assertEqual(self.trash(), [])
        state, = json.loads(self.gc("status", "-o", "json"))["plans"]
        self.assertEqual(state["state"], "undone")

    def test_undo_writes_over_nothing(self):
        self.checkpoint(7)
        garbage = self.file("shared")
        plan = self.run_gc()["plan"]
        self.file("shared", name=garbage.name, size=11)
        other = self.tree()
        self.assertIn(f"1 {messages.ORIGINAL_PATHS_TAKEN}", self.gc("undo", plan, code=5))
        self.assertEqual(self.tree(), other)
        self.assertEqual(len(self.trash()), 1)

    def test_leftovers_of_ha_go_into_a_trash_inside(self):
        daemon = Daemon().start()
        self.addCleanup(daemon.remove)
        left = [self.file(f"../c1/{place}", name=name) for place, name in (
            (".", "completedCheckpoint0a1b2c3d4e5f"), (f"blob/job_{JOB}", "blob_p-1"))]
        young = self.file("../c1", name="submittedJobGraph0a1b2c3d4e5f", age=60)
        before = self.tree()

        def ha(verb, *arguments):
            return self.cli("gc", verb, "--ha-folder", self.uri(self.dir), *self.options(), *arguments)
        run = json.loads(ha("run", "--holdfast", "--sole", "--endpoint", f"http://127.0.0.1:{daemon.port}", "--yes", "-o", "json"))
        self.assertEqual(run["files"], 2)
        self.assertEqual(self.has(young, *left), [True, False, False])
        self.assertEqual(len(self.trash()), 2)
        self.assertIn("2 file(s) restored", ha("undo", run["plan"]))
        self.assertEqual(self.tree(), before)
        self.assertEqual(self.trash(), [])
        # The files have random content. As corrupt HA files, they would stop the other tests' deletions in this bucket.
        ha("run", "--holdfast", "--sole", "--endpoint", f"http://127.0.0.1:{daemon.port}", "--yes", "--min-age", "0s")
        self.assertEqual(self.has(young, *left), [False] * 3)

    def test_the_daemon_writes_a_missing_submission_record(self):
        self.dir, job = self.store / "records", uuid.uuid4().hex
        jar = self.dir / "c1" / "blob" / f"job_{job}" / "blob_p-1"
        jar.parent.mkdir(parents=True)
        jar.write_bytes(b"a jar")
        self.put(jar)
        daemon = Daemon()
        daemon.settings = {**daemon.settings, **self.server_settings()}
        self.addCleanup(daemon.remove)
        manager = JobManager(daemon.start(), storage_dir=self.uri(self.dir)).wait_granted()
        self.assertEqual(manager.call("PUT", f"/graphs/{job}", b"a graph", {"Content-Type": "application/octet-stream"})[0], 200)
        manager.call("DELETE", f"/sessions/{manager.sid}")
        daemon.stop()
        daemon.start()  # a takeover checks the jobs at once
        done = {"listed": True, "working": False, "pending": 0, "failing": 0, "error": None}
        wait_until(lambda: daemon.call("GET", "/v1/gc")[1]["records"] == done, BOUND_S, "the daemon to write the record")
        store = daemon.call("GET", "/v1/status")[1]["store_id"]
        prefix = f"c1/blob/job_{job}/blob_holdfast-{store}-"
        self.assertEqual(sum(name.startswith(prefix) for name in self.objects()), 1)
        self.cli("gc", "run", "--ha-folder", self.uri(self.dir), *self.options(), "--holdfast", "--sole", "--ended-store", store, "--endpoint", self.idle_daemon(), "--yes",
                 "--min-age", "0s")
        self.assertEqual(self.tree(), {})

    def idle_daemon(self):
        daemon = Daemon().start()
        self.addCleanup(daemon.remove)
        return f"http://127.0.0.1:{daemon.port}"

    def test_purge_empties_the_trash(self):
        self.checkpoint(7)
        self.file("shared")
        run = self.run_gc()
        folder = "--folder", self.uri(self.dir), *self.options()
        self.assertIn("0 file(s)", self.cli("gc", "purge", "--yes", *folder))
        self.assertIn(messages.PURGED.format(files=1, runs=1), self.cli("gc", "purge", "--yes", "--older-than", "0s", *folder))
        self.assertEqual(self.trash(), [])
        self.gc("undo", run["plan"], code=5)

    def test_a_directory_may_end_with_a_slash(self):
        self.checkpoint(7)
        self.file("shared")
        folder = "--folder", self.uri(self.dir) + "/", *self.options()
        job, = json.loads(self.cli("gc", "plan", "-o", "json", *folder))["jobs"]
        self.assertEqual(job["delete"]["files"], 1)
        run = self.run_gc()
        self.assertIn(run["plan"], self.cli("gc", "status", *folder))
        self.cli("gc", "purge", "--yes", "--older-than", "0s", *folder)
        self.assertEqual(self.trash(), [])

    def test_a_run_that_was_killed_is_undone_whole(self):
        self.checkpoint(7)
        garbage = [self.file("shared") for _ in range(self.killed)]
        before = self.tree()
        run = subprocess.Popen([CLI, "gc", "run", "--job-folder", self.uri(self.job), *map(str, self.options()), "--yes",
                                "--rate", "20"], stdout=subprocess.DEVNULL)
        try:
            wait_until(self.trash, BOUND_S, "the first object in the trash")
        finally:
            run.send_signal(signal.SIGKILL)
            run.wait()
        gone = len(self.trash())
        self.assertTrue(0 < gone < self.killed, gone)
        state, = json.loads(self.gc("status", "-o", "json"))["plans"]
        self.assertEqual(state["state"], "interrupted")
        # As when it is killed between a copy and the removal.
        first = next(path for path in garbage if self.has(path)[0])
        self.twin(first, self.dir / ".holdfast" / "trash" / state["id"] / first.relative_to(self.dir))
        # The undo is killed as well, as soon as something is back; if it is quicker than that, it is done.
        left = len(self.tree())
        undo = subprocess.Popen([CLI, "gc", "undo", state["id"], "--job-folder", self.uri(self.job), *map(str, self.options())],
                                stdout=subprocess.DEVNULL)
        try:
            wait_until(lambda: undo.poll() is not None or len(self.tree()) > left, BOUND_S, "the first object to be back")
        finally:
            undo.send_signal(signal.SIGKILL)
            undo.wait()
        self.assertIn("file(s) restored", self.gc("undo", state["id"]))
        self.assertEqual(self.tree(), before)
        self.assertEqual(self.trash(), [])
        # A copy is as young as it is, so what is back would stay for a day.
        self.assertEqual(self.run_gc("--min-age", "0s")["files"], self.killed)

    def test_a_checkpoint_is_copied_in_and_out(self):
        """The large file takes several parts, and several reads."""
        state = [self.file("shared", size=size) for size in (11 << 20, 0, 10)]
        source, there, back = self.checkpoint(7, shared=state), self.dir / "copy", Path(self.scratch.name) / "back"
        with open(self.settings, "a", encoding="utf-8") as settings:
            settings.write("s3.part-size: 5MiB\noss.part-size: 5MiB\n")
        for route in ((self.uri(source), self.uri(there, self.alias)), (self.uri(there), back), (back, self.uri(self.dir / "again")), (back, self.uri(self.dir / "again"))):
            result = json.loads(self.cli("checkpoints", "copy", *route, "--config", self.settings, "-o", "json"))
            self.assertEqual((result["verdict"], result["files"]), ("restorable", 3))
        self.assertEqual(result["files_already_copied"], 3)
        self.assertEqual({path.name: path.read_bytes() for path in back.glob("files/*/*")}, {path.name: path.read_bytes() for path in state})
        self.assertEqual(len([key for key in self.objects() if key.startswith("copy/")]), 4)
        self.cli("checkpoints", "copy", back, self.uri(there), "--config", self.settings, code=5)
        self.cli("checkpoints", "copy", self.uri(source), self.uri(source / "inside", self.alias), "--config", self.settings, code=2)

    def test_restore_advice_skips_a_checkpoint_with_a_missing_file(self):
        intact = self.checkpoint(7, private=[self.file("chk-7")])
        damaged = self.job / "chk-8" / "_metadata"
        damaged.parent.mkdir()
        damaged.write_bytes(metadata(8, relative=[("lost", 10)]))
        self.put(damaged)
        self.assertEqual(self.cli("checkpoints", "restore-advice", "--folder", self.uri(self.dir), "--config", self.settings, "-q").splitlines(),
                         [self.uri(intact)])

    def test_recover_puts_a_checkpoint_back_from_the_trash(self):
        newest = self.checkpoint(8, shared=[self.file("shared")], private=[self.file("chk-8")])
        before, options = self.tree(), (*self.options(), "--yes")
        self.cli("checkpoints", "delete", self.uri(newest), "--ended", *options)
        if not self.trash():
            self.skipTest("this storage has no trash")
        audit, = Path(self.scratch.name).rglob("audit")
        with open(audit.with_name("lock"), "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertIn(messages.DIRECTORY_IS_LOCKED, self.output("recover", self.uri(self.dir), *options, code=5))
        self.assertEqual(self.cli("recover", self.uri(self.dir), *options, "-q").splitlines(), [self.uri(newest)])
        self.assertEqual(self.tree(), before)
        self.assertIn("undo", [json.loads(line)["action"] for line in audit.read_text("utf-8").splitlines()])

    def test_a_command_that_requires_a_prefix_says_so(self):
        self.checkpoint(7)
        root = self.uri(self.dir).removesuffix("/" + self.key(self.dir))
        for uri in (root, root + "/"):
            for command in (("gc", "plan", "--ha-folder", uri, "--holdfast"), ("checkpoints", "copy", self.uri(self.job / "chk-7"), uri)):
                self.assertIn(f"a directory or prefix is required here, as in {root}/PREFIX", self.cli(*command, "--config", self.settings, code=2))

    def test_listings_verify_a_checkpoint(self):
        files = [self.file("shared") for _ in range(5)] + [self.file(f"taskowned/{number}") for number in range(16)]
        command = [CLI, "checkpoints", "verify", self.uri(self.checkpoint(7, shared=files)), *self.options(), "-o", "json"]
        self.cli(*command[1:])
        lost = [files[2], files[10]]
        for path in lost:
            self.lose(path)
        problems = json.loads(subprocess.run(command, capture_output=True, timeout=BOUND_S).stdout)["problems"]
        self.assertEqual([(each["path"], each["problem"]) for each in problems], [(self.uri(path, self.alias), "is missing") for path in lost])

    def test_pins_and_single_deletions(self):
        own, other = self.file("chk-7"), self.file("chk-8")
        old, new = self.checkpoint(7, private=[own]), self.checkpoint(8, private=[other])
        uri = self.uri(old)
        listed = json.loads(self.cli("checkpoints", "list", "--folder", self.uri(self.dir), "-o", "json", *self.options()))
        self.assertEqual({entry["folder"]: entry["state"] for entry in listed["checkpoints"]},
                         {uri: "whole", self.uri(new): "whole"})
        self.assert_restorable(uri, *self.options())
        self.assertIn("checkpoint", self.cli("checkpoints", "show", uri, *self.options()))
        self.cli("checkpoints", "pin", uri, *self.options())
        self.assertIn("pinned", self.cli("checkpoints", "delete", uri, "--yes", *self.options(), code=5))
        self.cli("checkpoints", "unpin", uri, *self.options())
        self.cli("checkpoints", "delete", uri, "--yes", *self.options())
        self.assertEqual(self.has(own, old / "_metadata", other, new / "_metadata"), [False, False, True, True])
        self.assertEqual(len(self.trash()), 2)
        self.lose(other)
        self.cli("checkpoints", "verify", self.uri(new), *self.options(), code=10)


class OnS3(Tests, InBucket):
    scheme, alias = "s3", "s3a"

    @classmethod
    def setUpClass(cls):
        cls.work = tempfile.TemporaryDirectory(prefix="holdfast-gc-s3-")
        cls.server = s3.S3(cls.work.name).start()
        cls.store = cls.server.work / "store" / cls.server.bucket

    @classmethod
    def tearDownClass(cls):
        cls.server.stop()
        cls.work.cleanup()

    def objects(self):
        found = {}
        for folder, _, names in os.walk(self.dir):  # which passes over folders that go meanwhile
            for path in (Path(folder, name) for name in names):
                try:
                    found[str(path.relative_to(self.dir))] = path.read_bytes()
                except FileNotFoundError:
                    pass
        return found

    def twin(self, path, to):
        to.parent.mkdir(parents=True, exist_ok=True)
        to.write_bytes(path.read_bytes())

    def lose(self, path):
        path.unlink()

    def test_recover_does_not_guess_that_two_runs_have_followed_each_other(self):
        earlier, later = self.checkpoint(7, age=2 * DAYS), self.checkpoint(9, self.dir / ("e" * 32), age=DAYS)
        recover = "recover", self.uri(self.dir), *self.options(), "-q"
        self.assertEqual(self.cli(*recover).splitlines(), [self.uri(later)])
        path = earlier / "_metadata"
        times = path.stat()
        path.write_bytes(path.read_bytes().replace(str(uuid.UUID(int=1)).encode(), str(uuid.UUID(int=2)).encode()))  # another state backend
        os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))
        self.put(path)
        self.assertIn("the storage does not show that one began after", self.output(*recover, code=5))

    def test_a_file_that_is_too_large_for_an_upload_is_refused_before_the_copy(self):
        large = Path(self.scratch.name) / JOB / "shared" / str(uuid.uuid4())
        large.parent.mkdir(parents=True)
        large.write_bytes(b"state")
        os.truncate(large, 80 << 30)
        source = super(InBucket, self).checkpoint(7, job=large.parents[1], shared=[large])
        self.assertIn("raise s3.part-size", self.cli("checkpoints", "copy", source, self.uri(self.dir / "copy"), "--config", self.settings, code=2))
        self.assertEqual(self.objects(), {})

    def test_all_of_flinks_schemes_name_one_bucket(self):
        folder = self.checkpoint(7, shared=[self.file("shared")])
        for scheme in ("s3", "s3a", "s3n", "s3p"):
            self.assert_restorable(self.uri(folder, scheme), *self.options())

    def test_a_plan_of_all_jobs_reads_each_job_once(self):
        plan = fault_proxy.Counting()
        proxy = fault_proxy.FaultProxy(self.server.port, plan)
        self.addCleanup(proxy.stop)
        self.settings.write_text("".join(f"{key}: {value}\n" for key, value in {**self.server.settings(), "s3.endpoint": proxy.url}.items()))
        taken, counts = self.file("shared"), []
        self.checkpoint(3)
        for jobs in (10, 20):
            for number in range(jobs - 10, jobs):
                self.checkpoint(1, job=self.dir / f"{number:032x}", shared=[taken])
            plan.seen.clear()
            listed = json.loads(self.cli("gc", "plan", "--folder", self.uri(self.dir), *self.options(), "-o", "json"))["jobs"]
            self.assertEqual([job["delete"]["files"] for job in listed], [0] * len(listed))  # others name it
            counts.append(len(plan.seen) / len(listed))
        self.assertLess(counts[1], 1.1 * counts[0], plan.seen)

    def test_a_server_that_takes_long_and_says_so_is_waited_for(self):
        """Completions of uploads and copies: three times as long as a request may be silent."""
        plan = fault_proxy.Breathing(3)
        proxy = fault_proxy.FaultProxy(self.server.port, plan)
        self.addCleanup(proxy.stop)
        slow = {**self.server.settings(), "s3.endpoint": proxy.url, "s3.timeout": "1s", "s3.part-size": "5MiB"}
        daemon = Daemon()
        daemon.settings = {**slow, "store": f"s3://{self.server.bucket}/{self.dir.name}"}
        self.addCleanup(daemon.remove)
        daemon.start()
        graph = os.urandom(6 << 20)
        manager = JobManager(daemon).wait_granted()
        code, answer, _ = manager.call("PUT", f"/graphs/{JOB}", graph, {"Content-Type": "application/octet-stream"})
        self.assertEqual((code, plan.counts["breathing"]), (200, 1), answer)
        self.assertEqual(daemon.call("GET", f"{manager.base}/graphs/{JOB}")[1], graph)

        self.checkpoint(7)
        garbage = self.file("shared")
        self.settings.write_text("".join(f"{key}: {value}\n" for key, value in slow.items()))
        self.assertEqual(self.run_gc()["files"], 1)
        self.assertEqual((self.has(garbage), len(self.trash()), plan.counts["breathing"]), ([False], 1, 2))


class OnOss(Tests, InBucket):
    scheme = alias = "oss"
    test_the_listing_reveals_an_object_of_zeros = the_listing_reveals_an_object_of_zeros

    @classmethod
    def setUpClass(cls):
        cls.work = tempfile.TemporaryDirectory(prefix="holdfast-gc-oss-")
        cls.server = oss.OssServer().start()
        cls.store = Path(cls.work.name) / "store"

    @classmethod
    def tearDownClass(cls):
        cls.server.stop()
        cls.work.cleanup()

    @property
    def bucket(self):
        return self.server.buckets[self.server.bucket]

    def put(self, path):
        self.bucket.put(self.key(path), path.read_bytes())
        self.bucket.objects[self.key(path)].written = path.stat().st_mtime

    def objects(self):
        prefix = self.key(self.dir) + "/"
        return {key[len(prefix):]: found.body for key, found in list(self.bucket.objects.items()) if key.startswith(prefix)}

    def twin(self, path, to):
        self.bucket.put(self.key(to), self.bucket.objects[self.key(path)].body)

    def lose(self, path):
        self.bucket.remove(self.key(path))

    def raw(self, name):
        self.bucket.put(name, b"x")

    test_usage_reports_objects_whose_names_are_not_paths = usage_reports_objects_whose_names_are_not_paths

    def test_a_versioned_bucket_can_hold_checkpoints(self):
        """OSS ignores x-oss-forbid-overwrite there, so a write looks for its name first."""
        self.addCleanup(setattr, self.bucket, "versioning", "")
        self.bucket.versioning = "Enabled"
        garbage, checkpoint = self.file("shared"), self.uri(self.checkpoint(7, shared=[self.file("shared")]))
        self.cli("checkpoints", "verify", checkpoint, *self.options())
        self.cli("usage", self.uri(self.dir), "--config", self.settings)
        self.cli("checkpoints", "pin", checkpoint, *self.options())
        before = {key: found for key, found in self.bucket.objects.items() if key.startswith(self.key(self.dir))}
        self.cli("checkpoints", "pin", checkpoint, *self.options())
        self.assertEqual({key: self.bucket.objects[key] for key in before}, before)
        self.cli("checkpoints", "copy", checkpoint, self.uri(self.dir / "copy"), "--config", self.settings)
        self.run_gc()
        self.assertEqual(self.has(garbage), [False])

    def test_an_archived_file_is_not_restorable_until_it_is_restored(self):
        files = [self.file("shared", age=age * DAYS) for age in (31, 32, 33)]
        verify = "checkpoints", "verify", self.uri(self.checkpoint(7, shared=files)), *self.options()
        found = self.bucket.objects[self.key(files[1])]
        for found.storage_class in ("Archive", "ColdArchive", "DeepColdArchive"):
            self.assertIn(f"{files[1].name} is archived", self.output(*verify, code=10))
        found.is_restored = True
        self.cli(*verify)

    def test_markers_of_folders_are_in_nobodys_way(self):
        """Flink's file systems for buckets leave them, and files, when they discard a checkpoint."""
        named = self.file("shared")
        self.checkpoint(7, shared=[named])
        for folder in ("", "shared/", "chk-3/"):
            self.bucket.put(f"{self.key(self.job)}/{folder}", b"")
        left = self.file("chk-3")
        self.assertEqual(self.run_gc()["files"], 1)
        self.assertEqual(self.has(named, left), [True, False])

    def test_names_that_xml_cannot_say_and_the_older_signature(self):
        with open(self.settings, "a", encoding="utf-8") as settings:
            settings.write("oss.signature: v1\n")
        self.dir = self.dir / "a\tb\nc\r\x01\x7f\ufffe+%2B d"
        self.job = self.dir / JOB
        named = self.file("shared")
        self.checkpoint(7, shared=[named])
        garbage = [self.file("shared") for _ in range(3)]
        before = self.tree()
        run = self.run_gc()
        self.assertEqual(self.has(named, *garbage), [True] + [False] * 3)
        self.assertIn("3 file(s) restored", self.gc("undo", run["plan"]))
        self.assertEqual(self.tree(), before)
        self.run_gc("--delete", "--min-age", "0s")
        self.assertEqual(self.has(named, *garbage), [True] + [False] * 3)


class OnGcs(Tests, InBucket):
    """On the strict server, in a bucket with a hierarchical namespace."""
    scheme = alias = "gs"
    many, killed = 600, 200
    test_the_listing_reveals_an_object_of_zeros = the_listing_reveals_an_object_of_zeros

    def setUp(self):
        self.work = self.enterContext(tempfile.TemporaryDirectory(prefix="holdfast-gc-gcs-"))
        self.store = Path(self.work) / "store"
        self.server = gcs_strict.StrictGcs().start()
        self.server.folders = set()
        self.addCleanup(lambda: self.assertEqual(self.server.violations, []))
        self.addCleanup(self.server.stop)
        super().setUp()

    def put(self, path):
        self.server.put(self.key(path), path.read_bytes(), created=path.stat().st_mtime)

    def objects(self):
        prefix = self.key(self.dir) + "/"
        return {key[len(prefix):]: found.body for key, found in list(self.server.objects.items()) if key.startswith(prefix)}

    def twin(self, path, to):
        self.server.put(self.key(to), self.server.objects[self.key(path)].body)

    def lose(self, path):
        del self.server.objects[self.key(path)]

    def raw(self, name):
        self.server.put(name, b"x")

    test_usage_reports_objects_whose_names_are_not_paths = usage_reports_objects_whose_names_are_not_paths

    def test_restore_advice_searches_the_root(self):
        self.dir, self.job = self.store, self.store / JOB
        newest = [self.uri(self.checkpoint(7)), self.uri(self.checkpoint(2, job=self.store / "app" / OTHER))]
        for root in ("gs://holdfast", "gs://holdfast/"):
            self.assertCountEqual(self.cli("checkpoints", "restore-advice", root, "--config", self.settings, "-q").splitlines(), newest)

    def test_a_retention_deletes_the_markers_of_an_ended_job(self):
        self.checkpoint(7)
        self.checkpoint(1, job=self.dir / OTHER, age=60)
        for job in (JOB, OTHER):
            for directory in ("", "shared/", "taskowned/"):
                self.server.put(f"{self.key(self.dir)}/{job}/{directory}", b"", created=0)
        self.cli("gc", "run", "--folder", self.uri(self.dir), *self.options(), "--older-than", "10d", "--no-ha", "--yes")
        self.assertCountEqual(self.tree(), [f"{OTHER}/{name}" for name in ("", "shared/", "taskowned/", "chk-1/_metadata")])

    def test_a_server_that_refuses_makes_no_plan(self):
        self.checkpoint(7)
        self.server.tokens.clear()
        self.settings.write_text(self.settings.read_text() + "gcs.retry-time: 100ms\n")
        self.assertRegex(self.gc("plan", code=8), "gcs: .* 401 .*credentials from metadata")

    def test_many_objects_go_in_few_requests(self):
        """One removal of a batch is throttled, and is repeated alone."""
        self.many = 2000
        self.server.faults["delete"].append(gcs_strict.Refusal(429, "rateLimitExceeded", "Slow down"))
        super().test_many_objects_go_in_few_requests()
        self.assertLess(self.server.counts["batch"] + self.server.counts["delete"], 40, self.server.counts)

    def test_directory_markers_and_unfinished_uploads_are_not_checkpoints(self):
        """Flink writes _metadata below .inprogress first. Pages that hold only markers are empty for the client."""
        self.server.page_size = 2
        self.dir, self.job = self.store, self.store / JOB
        named, left = self.file("shared"), self.file("chk-3")
        self.checkpoint(7, shared=[named])
        for folder in ("", "shared/", "chk-1/", "chk-10/", "chk-11/", "chk-12/", "chk-3/", "chk-7/"):
            self.server.put(f"{JOB}/{folder}", b"", created=0)
        unfinished = f".inprogress/holdfast/{JOB}/chk-8/_metadata/{named.name}"
        self.server.put(unfinished, metadata(8), created=0)
        root = "--folder", "gs://holdfast/", *self.options()
        listed = json.loads(self.cli("checkpoints", "list", *root, "-o", "json"))["checkpoints"]
        self.assertEqual([entry["folder"] for entry in listed if entry["state"] == "whole"], [self.uri(self.job / "chk-7")])
        for uri in ("gs://holdfast/", "gs://holdfast"):
            self.assertEqual(json.loads(self.cli("gc", "plan", "--folder", uri, *self.options(), "-o", "json"))["delete"]["files"], 1)
        self.assertEqual(json.loads(self.cli("gc", "run", *root, "--no-ha", "--delete", "--yes", "-o", "json"))["files"], 1)
        self.assertEqual([name in self.server.objects for name in (self.key(named), self.key(left), unfinished)], [True, False, True])
        self.assertEqual([f"{JOB}/{folder}/" in self.server.objects for folder in ("shared", "chk-7", "chk-3")], [True, True, False])

    def test_the_trash_keeps_the_kms_key_in_a_requester_pays_bucket(self):
        """The copy of the large file takes several requests."""
        self.server.default_key, self.server.payer, self.server.rewrite_bytes = "keys/default", "billed", 1000
        with open(self.settings, "a", encoding="utf-8") as settings:
            settings.write("gcs.user-project: billed\n")
        self.checkpoint(7)
        garbage = [self.key(self.file("shared", size=size)) for size in (3500, 0, 10)]
        for number, name in enumerate(garbage):
            self.server.objects[name].key = f"keys/{number}"
        before = self.tree()
        self.gc("undo", self.run_gc()["plan"])
        self.assertEqual((self.tree(), self.server.counts["rewrite"]), (before, 12))
        self.assertEqual([self.server.objects[name].key for name in garbage], ["keys/0", "keys/1", "keys/2"])

    def test_a_file_that_is_too_large_for_an_upload_names_the_setting(self):
        large = Path(self.scratch.name) / JOB / "shared" / str(uuid.uuid4())
        large.parent.mkdir(parents=True)
        large.write_bytes(b"state")
        os.truncate(large, 200 << 30)
        source = super(InBucket, self).checkpoint(7, job=large.parents[1], shared=[large])
        self.assertIn("raise gcs.part-size", self.cli("checkpoints", "copy", source, self.uri(self.dir / "copy"), "--config", self.settings, code=2))

    def test_soft_deleted_files_are_not_reported_as_freed(self):
        def space():
            self.file("shared")
            found = self.run_gc("--delete")["space"]
            return found["freed_bytes"], found["retained_by"]
        self.checkpoint(7)
        self.assertEqual(space(), (10, None))
        self.server.is_versioned = True
        self.assertEqual(space(), (0, "versioning"))
        self.server.is_versioned, self.server.soft_delete_s = False, 7 * DAYS
        self.assertEqual(space(), (0, "soft_delete"))
        self.server.denied.add("bucket")
        self.assertEqual(space(), (0, "not_checked"))


class OnHdfs(Tests, InBucket):
    scheme = alias = "hdfs"
    many, killed, copies = 120, 200, False
    above = InBucket.above.replace(":", "")  # no name of HDFS has one
    user = getpass.getuser()

    @classmethod
    def setUpClass(cls):
        cls.work = tempfile.TemporaryDirectory(prefix="holdfast-gc-hdfs-")
        cls.server = hdfs.Hdfs(cls.work.name).start()
        cls.server.bucket = "pair"
        cls.store = Path(cls.work.name) / "store"

    @classmethod
    def tearDownClass(cls):
        cls.server.stop()
        cls.work.cleanup()

    def server_settings(self):
        return {"hdfs.namenodes": self.server.urls, "hdfs.user": self.user, "hdfs.retry-time": "2s"}

    def harm(self):
        return self.server.urls, "http://127.0.0.1:1"

    def call(self, method, path, operation, body=None):
        code, answer = http.call(method, f"{self.server.urls}/webhdfs/v1/{quote(path)}?op={operation}&user.name={self.user}", body)
        if code not in (200, 201):
            raise FileNotFoundError(f"{operation} {path}: {code} {answer}")
        return answer

    def put(self, path):
        to = self.call("PUT", self.key(path), "CREATE&overwrite=true&noredirect=true")["Location"]
        code, answer = http.call("PUT", quote(to, safe=string.printable), path.read_bytes(), "application/octet-stream")
        self.assertEqual(code, 201, answer)
        self.call("PUT", self.key(path), f"SETTIMES&modificationtime={int(path.stat().st_mtime * 1000)}")

    def below(self, folder):
        try:
            statuses = self.call("GET", folder, "LISTSTATUS")["FileStatuses"]["FileStatus"]
        except FileNotFoundError:
            return
        for status in statuses:
            name = f"{folder}/{status['pathSuffix']}"
            if status["type"] == "DIRECTORY":
                yield from self.below(name)
                yield name + "/", 0
            else:
                yield name, (status["length"], status["modificationTime"])

    def listed(self):
        prefix = self.key(self.dir) + "/"
        return {name[len(prefix):]: what for name, what in self.below(prefix[:-1])}

    def objects(self):
        """Sizes and times stand for the bodies."""
        return {name: what for name, what in self.listed().items() if not name.endswith("/")}

    def twin(self, path, to):
        """A rename is in one step."""

    def lose(self, path):
        self.call("DELETE", self.key(path), "DELETE")

    def test_another_user_can_read_a_copy(self):
        self.cli("checkpoints", "copy", self.uri(self.checkpoint(7, shared=[self.file("shared")])), self.uri(self.dir / "copy"), "--config", self.settings)
        for name in (name for name in self.listed() if name.startswith("copy/")):
            status = self.call("GET", f"{self.key(self.dir)}/{name}", "GETFILESTATUS")["FileStatus"]
            self.assertEqual(status["permission"], "755" if name.endswith("/") else "644", name)

    def test_another_user_can_read_a_pin(self):
        self.cli("checkpoints", "pin", self.uri(self.checkpoint(7)), "--config", self.settings)
        names = [name for name in self.listed() if ".holdfast/" in name]
        self.assertTrue(names)
        for name in names:
            status = self.call("GET", f"{self.key(self.dir)}/{name}", "GETFILESTATUS")["FileStatus"]
            self.assertEqual(status["permission"], "755" if name.endswith("/") else "644", name)

    def test_an_undo_restores_owners_and_modes(self):
        self.checkpoint(9)
        self.file("chk-7")
        directory = f"{self.key(self.job)}/chk-7"

        def access(path):
            status = self.call("GET", path, "GETFILESTATUS")["FileStatus"]
            return status["owner"], status["group"], status["permission"]
        self.gc("plan")  # uploads the files
        for path, mode in ((directory, 750), (self.key(self.dir), 775)):
            self.call("PUT", path, "SETOWNER&owner=flink&group=jobs")
            self.call("PUT", path, f"SETPERMISSION&permission={mode}")
        run = self.run_gc()
        self.assertNotIn(f"{JOB}/chk-7/", self.listed())
        self.gc("undo", run["plan"])
        self.assertEqual((access(directory), access(f"{self.key(self.dir)}/.holdfast/plans")), (("flink", "jobs", "750"), ("flink", "jobs", "775")))

    def test_the_folder_of_a_checkpoint_goes_with_its_last_file(self):
        self.checkpoint(9)
        self.file("chk-7"), self.file("chk-7"), self.file("chk-8")
        run = self.run_gc()
        self.assertEqual({name for name in self.listed() if name.startswith(JOB) and name.endswith("/")}, {f"{JOB}/", f"{JOB}/chk-9/"})
        self.assertIn("3 file(s) restored", self.gc("undo", run["plan"]))
        self.assertIn(f"{JOB}/chk-7/", self.listed())


del Base

if __name__ == "__main__":
    unittest.main(warnings="ignore")
