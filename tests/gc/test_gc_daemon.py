"""The daemon's own garbage collection, on a folder and on a bucket of a real S3 server: it finishes recorded deletions, and
sweeps where it is told to, also after kill -9."""
import os
import shutil
import sys
import tempfile
import time
import unittest

from tests.gc.test_gc_buckets import InBucket
from tests.gc.test_gc_cli import BOUND_S, JOB, OTHER, Base, Daemon, JobManager
from tests.lib import s3
from tests.lib.failure import wait_until
from tests.lib.fault_proxy import Counting, FaultProxy

HOUR = 3600


class OnFolder(Base):
    def setUp(self):
        super().setUp()
        self.dir = self.dir / InBucket.above
        self.job = self.dir / JOB
        self.job.mkdir(parents=True)

    def uri(self, path):
        return f"file:{path}"

    def store_settings(self):
        return {}

    def has(self, *paths):
        return [path.exists() for path in paths]


class OnS3(InBucket):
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

    def store_settings(self):
        return {key.replace("-", "__").replace(".", "_"): value for key, value in self.server.settings().items()}

    def has(self, *paths):
        return [path.exists() for path in paths]


class Meanwhile(Counting):
    """Does something when the files of the job are listed: the checkpoints have been read, and nothing is deleted yet."""

    def __init__(self, act):
        super().__init__()
        self.act = act

    def draw(self, request):
        if self.act and request.method == "GET" and request.target.endswith(f"%2F{JOB}%2F"):
            act, self.act = self.act, None
            act()
        return super().draw(request)


class WithoutPut(Counting):
    """Credentials that may list, read and delete objects, but not write them."""

    def __init__(self):
        super().__init__()
        self.dialect.said = {"403 AccessDenied": 1}

    def draw(self, request):
        return ("403 AccessDenied", 0) if request.method == "PUT" else super().draw(request)


class Tests:
    daemon = None

    def begin(self, **settings):
        """A daemon that finishes discards at once; a JobManager with the job's graph."""
        settings = {"gc_discard__grace": "0", "gc_interval": "1h", **self.store_settings(), **settings}
        self.daemon = Daemon(**settings)
        self.addCleanup(self.daemon.remove)
        self.daemon.start()
        self.jm = JobManager(self.daemon).wait_granted()
        self.told = os.urandom(16).hex()
        code, answer, _ = self.daemon.call("POST", self.jm.base + "/sessions", {
            "session": self.told, "holder": "x", "ttl_ms": 300000, "checkpoint_dir": self.uri(self.dir), "owner": "first"})
        self.assertEqual(code, 200, answer)
        self.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})

    def tearDown(self):
        if self.daemon:
            self.daemon.remove()  # it works in what is removed next
        super().tearDown()

    def call(self, *arguments):
        code, answer, _ = self.jm.call(*arguments)
        self.assertEqual(code, 200, answer)
        return answer

    def commit(self, number, age, **more):
        begun = int((time.time() - age) * 1000)
        code, answer, _ = self.jm.commit(JOB, number, pointer=f"{self.uri(self.job)}/chk-{number}", started_ms=begun,
                                         completed_ms=begun + 1, **more)
        self.assertEqual(code, 200, answer)

    def discards(self):
        return [entry["id"] for entry in self.daemon.call("GET", f"{self.jm.base}/jobs/{JOB}/checkpoints")[1]["discards"]]

    def job_gc(self):
        code, answer, _ = self.daemon.call("GET", f"{self.jm.base}/jobs/{JOB}/gc")
        return answer if code == 200 else {}

    def totals(self):
        return self.daemon.call("GET", "/v1/gc")[1]["totals"]

    def wait_finished(self, count):
        wait_until(lambda: self.totals()["discards_finished"] >= count, BOUND_S,
                   lambda: f"{count} finished discards; {self.totals()} {self.job_gc()}\n{self.daemon.log_text()[-2000:]}")

    def outcome(self, which, holds=lambda outcome: True):
        """The last outcome of this kind for which `holds` is true."""
        def seen():
            outcome = self.job_gc().get(which)
            return outcome if outcome and holds(outcome) else None
        return wait_until(seen, BOUND_S, lambda: f"{which}: {self.job_gc()}\n{self.daemon.log_text()[-2000:]}")

    def test_a_discard_that_nobody_finishes_is_finished(self):
        own, last, common = self.file("chk-6"), self.file("shared"), self.file("shared")
        garbage, old = self.file("shared"), self.checkpoint(6, private=[own], shared=[last, common])
        kept = self.checkpoint(7, shared=[common]) / "_metadata"
        self.begin()
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2 * HOUR)
        self.wait_finished(1)
        self.assertEqual(self.has(own, last, old / "_metadata", common, garbage, kept), [False] * 3 + [True] * 3)
        self.assertEqual(self.discards(), [])
        self.assertEqual(self.job_gc()["last_discards"]["files"], 3)
        told = self.cli("gc", "status", "--endpoint", f"http://127.0.0.1:{self.daemon.port}")
        self.assertIn("1 discard(s) finished, 3 file(s) removed", told)
        self.assertIn(JOB, told)

    def test_shared_files_that_are_too_young_are_waited_for(self):
        young = self.file("shared", age=3 * HOUR)
        old = self.checkpoint(6, shared=[young]) / "_metadata"
        self.checkpoint(7)
        self.begin()
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2.5 * HOUR)
        self.assertEqual(self.outcome("last_discards")["waiting"], 1)
        self.assertEqual((self.has(young, old), self.discards()), ([True, True], [6]))
        self.checkpoint(8)
        self.commit(8, age=1)
        self.wait_finished(2)
        self.assertEqual(self.has(young, old), [False, False])

    def test_it_is_left_to_the_job_manager_for_a_while(self):
        own = self.file("chk-6")
        self.checkpoint(6, private=[own])
        self.checkpoint(7)
        self.begin(gc_discard__grace="4h", gc_interval="200ms", gc_min__age="0s")
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2 * HOUR)
        self.outcome("last_sweep")  # it has looked at the job
        state = self.job_gc()
        self.assertEqual((state["discards"], state["due"], state["last_discards"]), (1, False, None))
        self.assertTrue(own.exists())
        self.assertEqual(self.discards(), [6])

    def test_a_pinned_one_stays(self):
        own = self.file("chk-6")
        folder = self.checkpoint(6, private=[own])
        self.checkpoint(7)
        pin = self.dir / ".holdfast" / "pins" / f"{JOB}.chk-6"
        pin.parent.mkdir(parents=True)
        pin.touch()
        self.begin()
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2 * HOUR)
        self.assertEqual(self.outcome("last_discards")["files"], 0)
        self.assertEqual((self.has(own, folder / "_metadata"), self.discards()), ([True, True], [6]))

    def test_after_the_end_of_the_cluster(self):
        own, last = self.file("chk-6"), self.file("shared")
        self.checkpoint(6, private=[own], shared=[last])
        kept = self.checkpoint(7) / "_metadata"
        self.begin(gc_discard__grace="4h")
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2 * HOUR)
        self.call("DELETE", "")
        self.assertEqual(self.daemon.call("GET", f"{self.jm.base}/jobs")[1]["jobs"], [])
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log_text()[-4000:])
        self.daemon.settings["gc_discard__grace"] = "0"
        self.daemon.start()
        self.wait_finished(1)
        self.assertEqual(self.has(own, last, kept), [False, True, True])  # shared files are left to a sweep

    def test_a_job_that_has_moved_away_keeps_what_its_next_checkpoint_names(self):
        """Only a recorded deletion is left of it here, and it goes on in its folder."""
        self.checkpoint(6)
        self.checkpoint(7)
        self.begin(gc_policy="clean", gc_discard__grace="4h")
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2 * HOUR)
        wait_until(self.job_gc, BOUND_S, "the job to be looked after")
        garbage, changelog = self.file("shared"), self.file("taskowned", age=2 * HOUR)
        self.call("DELETE", "")
        self.call("POST", f"/jobs/{JOB}/gc/run")
        wait_until(lambda: self.has(garbage) == [False], BOUND_S, lambda: f"a sweep: {self.totals()}\n{self.daemon.log_text()[-2000:]}")
        self.assertEqual(self.has(changelog), [True])

    def test_what_a_former_owner_s_job_of_the_same_id_retains_stays(self):
        shared = self.file("shared")
        needed = self.checkpoint(6, job=self.dir / "far" / OTHER, shared=[shared])  # restored from there: its folder does not name it
        self.begin(gc_policy="clean")
        begun = int((time.time() - 3 * HOUR) * 1000)
        code, answer, _ = self.jm.commit(JOB, 6, pointer=f"{self.uri(self.dir / 'far' / OTHER)}/chk-6", started_ms=begun, completed_ms=begun)
        self.assertEqual(code, 200, answer)
        for sid in (self.told, self.jm.sid):
            self.daemon.call("DELETE", f"{self.jm.base}/sessions/{sid}")
        first, self.jm = self.jm, JobManager(self.daemon, owner="second").wait_granted()
        quarantine = self.jm.opened["quarantine"]
        self.assertEqual((quarantine["owner"], quarantine["graphs"], quarantine["jobs"]), ("first", 1, 1))
        self.call("PUT", f"/graphs/{JOB}", b"another graph", {"Content-Type": "application/octet-stream"})
        garbage, mine = self.file("shared"), self.file("shared")
        self.checkpoint(20, shared=[mine])
        self.commit(20, age=2 * HOUR)
        self.assertEqual([entry["id"] for entry in
                          self.daemon.call("GET", f"{first.base}/jobs/{JOB}/checkpoints")[1]["of_former_owners"]], [6])
        wait_until(self.job_gc, BOUND_S, "the job to be looked after")
        self.call("POST", f"/jobs/{JOB}/gc/run")
        self.outcome("last_sweep", lambda outcome: outcome["what"] == "sweep" and outcome["files"] == 1)
        self.assertEqual(self.has(garbage), [False])
        self.assertEqual(self.has(shared, needed / "_metadata", mine), [True] * 3)
        self.call("PUT", f"/results/{JOB}", {"result": {}})
        self.call("POST", f"/results/{JOB}/clean", {"keep": False})
        self.call("DELETE", f"/jobs/{JOB}")
        code, answer, _ = self.daemon.call("POST", f"{self.jm.base}/quarantines/{quarantine['id']}/adopt")
        self.assertEqual((code, answer["adopted"]), (200, True), answer)
        self.assertEqual([entry["id"] for entry in
                          self.daemon.call("GET", f"{first.base}/jobs/{JOB}/checkpoints")[1]["checkpoints"]], [6])

    def test_files_of_a_job_elsewhere_that_was_started_from_here_stay_until_it_is_gone(self):
        borrowed, garbage = self.file("shared"), self.file("shared")
        self.checkpoint(7)
        far = self.dir / "far"
        self.checkpoint(8, job=far / OTHER, shared=[borrowed])
        self.checkpoint(1, job=far / ("c" * 32))
        self.begin(gc_policy="clean", gc_interval="100ms", gc_min__age="1s")
        begun = int((time.time() - HOUR) * 1000)
        for number, folder in ((6, self.job), (8, far / OTHER)):
            code, answer, _ = self.jm.commit(OTHER, number, pointer=f"{self.uri(folder)}/chk-{number}", started_ms=begun, completed_ms=begun)
            self.assertEqual(code, 200, answer)
        self.commit(7, age=60)
        wait_until(lambda: self.has(garbage) == [False], BOUND_S, lambda: f"a sweep: {self.job_gc()}\n{self.daemon.log_text()[-2000:]}")
        self.outcome("last_sweep", lambda outcome: outcome["files"] == 0)
        self.assertEqual(self.has(borrowed), [True])
        path = f"{self.jm.base}/jobs/{JOB}/checkpoints"
        self.assertEqual(self.daemon.call("GET", path)[1]["borrowers"], [{"job": OTHER, "folder": self.uri(far / OTHER)}])
        self.call("DELETE", f"/jobs/{OTHER}/checkpoints")  # it is cancelled, and its checkpoint is retained
        sweeps = self.totals()["sweeps"]
        wait_until(lambda: self.totals()["sweeps"] >= sweeps + 4, BOUND_S, "more sweeps")
        self.assertEqual(self.has(borrowed), [True])
        shutil.rmtree(far / OTHER)
        wait_until(lambda: self.has(borrowed) == [False], BOUND_S, lambda: f"the next sweep: {self.job_gc()}")
        wait_until(lambda: self.daemon.call("GET", path)[1]["borrowers"] == [], BOUND_S, "the record to go")

    def test_a_storage_that_cannot_be_seen_keeps_the_discard(self):
        own = self.file("chk-6")
        self.checkpoint(6, private=[own])
        self.checkpoint(7)
        away = self.dir.with_name(self.dir.name + "-away")
        self.dir.rename(away)
        self.begin()
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2 * HOUR)
        self.assertIn("the storage may not be mounted", self.outcome("last_discards")["message"])
        self.assertEqual(self.daemon.call("GET", "/v1/gc")[1]["failing"], 1)
        away.rename(self.dir)
        self.wait_finished(1)
        self.assertFalse(own.exists())

    def test_what_cannot_be_read_keeps_everything(self):
        own = self.file("chk-6")
        self.checkpoint(6, private=[own])
        path = self.checkpoint(7) / "_metadata"
        path.write_bytes(path.read_bytes()[:-1])
        self.begin()
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2 * HOUR)
        self.assertEqual(self.outcome("last_discards")["status"], "CORRUPT")
        self.assertEqual((own.exists(), self.discards()), (True, [6]))

    def test_a_sweep_is_counted_and_nothing_goes_unless_it_is_told_to(self):
        named, garbage, aborted, young = self.file("shared"), self.file("shared"), self.file("chk-3"), self.file("shared", age=60)
        kept = self.checkpoint(7, shared=[named]) / "_metadata"
        self.begin()
        self.commit(7, age=60)
        wait_until(self.job_gc, BOUND_S, "the job to be looked after")
        self.assertEqual(self.daemon.call("POST", f"{self.jm.base}/jobs/{JOB}/gc/run")[0], 409)
        self.call("POST", f"/jobs/{JOB}/gc/plan")
        plan = self.outcome("last_sweep")
        self.assertEqual((plan["what"], plan["status"], plan["to_go"], plan["files"]), ("plan", "OK", 2, 0))
        self.assertEqual(plan["reasons"], {"NAMED": 1, "METADATA": 1, "YOUNG": 1, "UNNAMED": 1, "ABORTED": 1})
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log_text()[-4000:])
        self.daemon.settings.update(gc_policy="clean", gc_interval="100ms", gc_min__age="5min")
        self.daemon.start()
        wait_until(self.job_gc, BOUND_S, "the job to be looked after")
        self.call("POST", f"/jobs/{JOB}/gc/run")
        self.outcome("last_sweep", lambda outcome: outcome["what"] == "sweep")
        self.assertEqual(self.has(named, kept, young, garbage, aborted), [True] * 3 + [False] * 2)
        self.assertEqual(self.totals()["files"], 2)

    def killed(self, folder, begin, finished):
        """kill -9 again and again while files go; each time some have gone."""
        begin()
        for _ in range(3):
            count = len(list(folder.iterdir()))
            wait_until(lambda n=count: len(list(folder.iterdir())) < n, BOUND_S, "files to go")
            self.daemon.kill()
            self.assertTrue(list(folder.iterdir()), "too quick for this test")
            self.daemon.start()
        self.daemon.kill()
        self.daemon.settings["gc_rate"] = "0"
        self.daemon.start()
        wait_until(finished, BOUND_S, lambda: f"the end of it: {self.daemon.log_text()[-2000:]}")

    def test_kill_9_amid_a_discard(self):
        own, common = [self.file("shared") for _ in range(600)], self.file("shared")
        old = self.checkpoint(6, private=own[:300], shared=[*own[300:], common]) / "_metadata"
        kept = self.checkpoint(7, shared=[common]) / "_metadata"

        def begin():
            self.begin(gc_rate="5")
            self.commit(6, age=3 * HOUR)
            self.commit(7, age=2 * HOUR)
        self.killed(self.job / "shared", begin, lambda: self.discards() == [])
        self.assertEqual([path.name for path in (self.job / "shared").iterdir()], [common.name])
        self.assertEqual(self.has(old, kept), [False, True])

    def test_kill_9_amid_a_sweep(self):
        named = self.file("shared")
        kept = self.checkpoint(7, shared=[named]) / "_metadata"
        for _ in range(600):
            self.file("shared")

        def begin():
            self.begin(gc_policy="clean", gc_rate="5", gc_interval="200ms", gc_min__age="1s")
            self.commit(7, age=2 * HOUR)
        self.killed(self.job / "shared", begin, lambda: len(list((self.job / "shared").iterdir())) == 1)
        self.assertEqual(self.has(named, kept), [True, True])


class Folder(Tests, OnFolder, unittest.TestCase):
    def test_what_a_sweep_took_can_be_brought_back(self):
        garbage = self.file("shared")
        self.checkpoint(7)
        self.begin(gc_policy="clean", gc_interval="100ms", gc_min__age="1s")
        self.commit(7, age=60)
        plan = self.outcome("last_sweep", lambda outcome: outcome["plan"])["plan"]
        self.assertFalse(garbage.exists())
        self.daemon.stop()
        self.daemon.settings.update(gc_policy="report", gc_interval="1h")  # or the next sweep would take it again
        self.daemon.start()
        # The daemon knows in which folder that was.
        self.assertIn("1 file(s) restored", self.cli("undo", plan, "--endpoint", f"http://127.0.0.1:{self.daemon.port}"))
        self.assertTrue(garbage.exists())


class Bucket(Tests, OnS3, unittest.TestCase):
    def test_checkpoints_that_come_between_the_marks_and_the_deletion_keep_their_files(self):
        taken, garbage = self.file("shared"), self.file("shared")
        first = self.checkpoint(7, shared=[taken]) / "_metadata"
        more = []

        def go_on():
            """Another job has been started from the checkpoint, which goes; this one completes its next, with a new file."""
            self.checkpoint(1, job=self.dir / OTHER, shared=[taken])
            more.append(self.file("shared", age=0))
            more.append(self.checkpoint(8, age=0, shared=more[:]) / "_metadata")
            first.unlink()
            self.commit(8, age=0)

        plan = Meanwhile(go_on)
        proxy = FaultProxy(self.server.port, plan)
        self.addCleanup(proxy.stop)
        self.begin(s3_endpoint=proxy.url, gc_policy="clean", gc_interval="100ms", gc_min__age="2s")
        self.commit(7, age=60)
        wait_until(lambda: self.has(garbage) == [False], BOUND_S, lambda: f"a sweep: {self.job_gc()}\n{self.daemon.log_text()[-2000:]}")
        self.assertIsNone(plan.act)
        before = self.totals()["sweeps"]
        wait_until(lambda: self.totals()["sweeps"] >= before + 3, BOUND_S, "more sweeps")
        self.assertEqual(self.has(taken, *more), [True] * 3, self.daemon.log_text()[-2000:])

    def test_a_discard_is_finished_without_permission_to_write(self):
        old = self.checkpoint(6) / "_metadata"
        self.checkpoint(7)
        proxy = FaultProxy(self.server.port, WithoutPut())
        self.addCleanup(proxy.stop)
        self.begin(s3_endpoint=proxy.url)
        self.commit(6, age=3 * HOUR)
        self.commit(7, age=2 * HOUR)
        self.wait_finished(1)
        self.assertFalse(old.exists())

    def test_objects_that_have_vanished_are_not_counted_as_deleted(self):
        vanished, own = self.file("shared", size=5000), self.file("shared", size=300)
        old = self.checkpoint(6, private=[own, vanished]) / "_metadata"
        self.checkpoint(7)
        size = own.stat().st_size + old.stat().st_size
        vanished.unlink()
        self.begin()
        self.commit(6, age=3 * HOUR, properties={"type": "CHECKPOINT", "discard_on": ["subsumed"], "state_id": own.name})
        self.commit(7, age=2 * HOUR)
        self.wait_finished(1)
        self.assertEqual((self.totals()["files"], self.totals()["bytes"]), (2, size))

    def test_two_thousand_files_of_a_discard_take_22_requests(self):
        own = [self.file("shared", size=0) for _ in range(2000)]
        old = self.checkpoint(6, private=own) / "_metadata"
        self.checkpoint(7)
        plan = Counting()
        proxy = FaultProxy(self.server.port, plan)
        self.addCleanup(proxy.stop)
        self.begin(s3_endpoint=proxy.url, gc_rate="0")
        self.commit(6, age=3 * HOUR, properties={"type": "CHECKPOINT", "discard_on": ["subsumed"], "state_id": own[0].name})
        self.commit(7, age=2 * HOUR)
        self.wait_finished(1)
        self.assertEqual((any(self.has(*own)), old.exists()), (False, False))
        deletes = [request for request in plan.seen if request[0] == "DELETE" or (request[0] == "POST" and "delete" in request[1])]
        self.assertEqual(len([request for request in deletes if ".holdfast" not in request[1]]), 3, deletes)
        self.assertLessEqual(len(plan.seen), 22, plan.seen)  # including the recheck of roots and pins, two reads of the state ID, and the listings for the count

    def test_requests_grow_with_the_jobs_of_a_folder_and_not_with_their_square(self):
        """A failover of the cluster has all of its jobs planned, in one pass."""
        self.requests_are_linear(lambda index: self.dir, 1001)  # more jobs than one page of a listing has

    def test_requests_are_linear_with_one_checkpoint_directory_for_each_job(self):
        """Each job has a pass of its own, which must not read the roots of all other jobs again."""
        self.requests_are_linear(lambda index: self.dir / f"team-{index}", 1001 if os.environ.get("HF_STRIDE", "1") == "1" else 200)

    def requests_are_linear(self, directory_of, most):
        self.addCleanup(shutil.rmtree, self.dir)  # otherwise each later search of the bucket reads these 2,002 checkpoints
        plan, made, counts = Counting(), 0, {}
        proxy = FaultProxy(self.server.port, plan)
        self.addCleanup(proxy.stop)
        self.begin(s3_endpoint=proxy.url, gc_min__age="8s", gc_interval="30d")
        for jobs in (10, 100, most):
            for index in range(made, jobs):
                job = directory_of(index) / f"{index:032x}"
                for number in (3, 4):
                    self.checkpoint(number, job=job)
                begun = int((time.time() - 2 * HOUR) * 1000)
                code, answer, _ = self.jm.commit(job.name, 4, pointer=f"{self.uri(job)}/chk-4", started_ms=begun, completed_ms=begun)
                self.assertEqual(code, 200, answer)
            made = jobs
            wait_until(lambda n=jobs: self.daemon.call("GET", "/v1/gc")[1]["jobs"] == n, BOUND_S, "all jobs to be looked after")
            plan.seen.clear()
            before = self.totals()["plans"]
            self.daemon.call("DELETE", f"{self.jm.base}/sessions/{self.jm.sid}")
            self.jm = JobManager(self.daemon).wait_granted()
            status = wait_until(lambda n=before + jobs: (found := self.daemon.call("GET", "/v1/gc")[1])["totals"]["plans"] >= n and found,
                                2 * BOUND_S, lambda: f"{jobs} plans: {self.totals()}\n{self.daemon.log_text()[-2000:]}")
            self.assertEqual((status["totals"]["failures"], status["not_planned"]), (0, 0), self.daemon.log_text()[-2000:])
            counts[jobs] = len(plan.seen)
            print(f"{jobs} jobs: {counts[jobs]} requests, expected {status['requests_expected']}", file=sys.stderr)
            self.assertLessEqual(counts[jobs], status["requests_expected"] + 10)
            self.assertGreaterEqual(counts[jobs], status["requests_expected"] // 2)
        self.assertLess((counts[most] - counts[100]) / (most - 100), 1.098 * (counts[100] - counts[10]) / 90)


if __name__ == "__main__":
    unittest.main()
