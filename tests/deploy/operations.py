"""What docs/operations/README.md says: what to do about every alert, and how a store moves.

`holdfast store copy` takes one from a folder to a real S3 server and back, and clients see the same. A copy that was cut short can be
continued, and no daemon starts on it before. Beside a running daemon, onto another store or out of none nothing is copied."""
import json
import os
import re
import signal
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

from tests.lib.fault_proxy import FaultProxy, Plan, S3Dialect
from tests.lib.paths import ROOT
from tests.lib.s3 import S3
from tests.rpc.harness import CLI, Daemon, JobManager

JOBS = [f"{number:032x}" for number in range(20)]
GRAPH = os.urandom(9 * 1024 * 1024)  # more than is copied in one piece
OCTETS = {"Content-Type": "application/octet-stream"}
BOUND_S = 300
MARKER_LOST = "its marker was lost"


class Meanwhile(Plan):
    """The first object that is put below `place` waits until `deed` is done."""

    def __init__(self, place, deed):
        super().__init__(S3Dialect(), 1, 0)
        self.place, self.deed = place, deed

    def draw(self, request):
        if self.deed and request.method == "PUT" and self.place in request.target:
            deed, self.deed = self.deed, None
            deed()
        return super().draw(request)


class Alerts(unittest.TestCase):
    def test_every_alert_has_a_line(self):
        rules = (ROOT / "deploy" / "monitoring" / "rules.yaml").read_text("utf-8")
        text = (ROOT / "docs/operations/README.md").read_text("utf-8")
        names = re.findall(r"^ *- alert: (\w+)$", rules, re.M)
        self.assertTrue(names)
        self.assertEqual(re.findall(r"^\| `([A-Z]\w+)` \|", text, re.M), names)


class StoreCopy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        temporary = tempfile.TemporaryDirectory(prefix="holdfast-copy-")
        cls.addClassCleanup(temporary.cleanup)
        cls.work = Path(temporary.name)
        cls.s3 = S3(cls.work).start()
        cls.addClassCleanup(cls.s3.stop)
        cls.first = cls.work / "first"
        daemon = cls.daemon(cls.first)
        try:
            daemon.start()
            manager = JobManager(daemon).wait_granted()
            assert manager.call("PUT", f"/graphs/{JOBS[0]}", GRAPH, OCTETS)[0] == 200
            for job in JOBS:
                for number in (1, 2):
                    assert manager.commit(job, number)[0] == 200
            cls.leave(manager)
            cls.seen = cls.look(daemon)
        finally:
            cls.end(daemon)

    @staticmethod
    def daemon(folder, **settings):
        return Daemon(store=str(folder), store_snapshot__records="10", store_ballast="1MiB", **settings)

    @staticmethod
    def on_bucket(settings):
        daemon = Daemon(**{key: value for key, value in settings.items() if key != "store"})
        daemon.settings["store"] = settings["store"]
        return daemon

    @staticmethod
    def end(daemon):
        assert daemon.stop() == 0
        daemon.remove()

    @staticmethod
    def leave(manager):
        """Ends its session, which would outlive the move, too."""
        assert manager.call("DELETE", f"/sessions/{manager.sid}")[0] == 200
        manager.stream.close()

    @staticmethod
    def look(daemon):
        """What clients can ask for."""
        found = {}
        for job in JOBS:
            code, answer, _ = daemon.call("GET", f"/v1/clusters/default/c1/jobs/{job}/checkpoints")
            assert code == 200, answer
            found[job] = answer["checkpoints"]
        code, graph, _ = daemon.call("GET", f"/v1/clusters/default/c1/graphs/{JOBS[0]}")
        assert code == 200
        found["graph"] = graph
        return found

    def bucket(self, prefix):
        """A file of settings, and the same for a Daemon."""
        settings = {**self.s3.settings(), "s3.timeout": "60s", "s3.retry-time": "60s", "store": f"s3://{self.s3.bucket}/{prefix}"}
        path = self.work / f"{prefix}.yaml"
        path.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items()), "utf-8")
        path.chmod(0o600)
        return path, {key.replace("-", "__").replace(".", "_"): value for key, value in settings.items()}

    def copy(self, *arguments, code=0):
        done = subprocess.run([CLI, "store", "copy", "-o", "json", *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=BOUND_S, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return json.loads(done.stdout) if code == 0 else done.stderr

    def test_to_s3_and_back(self):
        config, settings = self.bucket("moved")
        planned = self.copy("--dry-run", "--from", f"file://{self.first}", "--to-config", config)
        done = self.copy("--yes", "--from", f"file://{self.first}", "--to-config", config)
        self.assertEqual((done["copied"], done["already_there"]), (done["objects"], 0))
        self.assertEqual(planned, {**done, "dry_run": True})
        again = self.copy("--yes", "--from", f"file://{self.first}", "--to-config", config)
        self.assertEqual((again["copied"], again["already_there"]), (0, done["objects"]))
        self.assertTrue((self.first / "tmp" / "ballast").exists(), "what a copy reads from is as it was")
        daemon = self.on_bucket(settings)
        try:
            daemon.start()
            self.assertEqual(self.look(daemon), self.seen)
            manager = JobManager(daemon).wait_granted()
            self.assertEqual(manager.commit(JOBS[3], 3)[0], 200)
            self.leave(manager)
            there = self.look(daemon)
            self.assertEqual([entry["id"] for entry in there[JOBS[3]]], [3])
        finally:
            self.end(daemon)
        back = self.work / "back"
        self.copy("--yes", "--config", config, "--to", f"file://{back}")
        daemon = self.daemon(back)
        try:
            daemon.start()
            self.assertEqual(self.look(daemon), there)
        finally:
            self.end(daemon)

    def test_a_move_stops_a_daemon_that_the_cli_cannot_reach(self):
        config, settings = self.bucket("left")
        new = self.work / "arrived"
        self.copy("--yes", "--from", f"file://{self.first}", "--to-config", config)
        with self.on_bucket(settings) as daemon:
            manager = JobManager(daemon).wait_granted()
            self.assertEqual(manager.commit(JOBS[3], 3)[0], 200)
            acknowledged = self.look(daemon)
            daemon.process.send_signal(signal.SIGSTOP)  # a background write during the copy would make the command refuse
            try:
                self.copy("--yes", "--move", "--config", config, "--to", f"file://{new}", "--endpoint", self.s3.endpoint)
            finally:
                daemon.process.send_signal(signal.SIGCONT)
            self.assertNotEqual(manager.commit(JOBS[3], 4)[0], 200)
            self.assertEqual(daemon.process.wait(BOUND_S), 6)
            self.assertEqual(daemon.start(expect_failure=True)[0], 6)
        doctor = subprocess.run([CLI, "doctor", "--config", config, "--only", "store"], capture_output=True, text=True, timeout=BOUND_S, check=False)
        self.assertIn(str(new), doctor.stdout)
        with self.daemon(new) as daemon:
            self.assertEqual(self.look(daemon), acknowledged)

    def test_cut_short_and_gone_on_with(self):
        config, settings = self.bucket("cut")
        command = [CLI, "store", "copy", "--yes", "--from", f"file://{self.first}", "--to-config", config]
        place = self.s3.work / "store" / self.s3.bucket / "cut"
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as child:
            # Stopped in the middle: a few objects are there, the mark is not.
            while child.poll() is None and not any(files for folder, _, files in os.walk(place) if not folder.endswith("probe")):
                time.sleep(0.001)
            child.send_signal(signal.SIGKILL)
        whole = (place / "meta" / "store").exists()
        if not whole:
            daemon = self.on_bucket(settings)
            try:
                code, log = daemon.start(expect_failure=True)
                self.assertNotEqual(code, 0)
                self.assertIn(MARKER_LOST, log)
            finally:
                daemon.remove()
        self.copy(*command[3:])
        daemon = self.on_bucket(settings)
        try:
            daemon.start()
            self.assertEqual(self.look(daemon), self.seen)
        finally:
            self.end(daemon)

    def test_a_backup_of_a_bucket_in_use_restored_into_another(self):
        config, settings = self.bucket("in-use")
        self.copy("--yes", "--from", f"file://{self.first}", "--to-config", config)
        daemon, file, acknowledged, ended = self.on_bucket({**settings, "store_snapshot__records": "10"}), self.work / "backup", [2], threading.Event()
        try:
            daemon.start()
            manager, original = JobManager(daemon).wait_granted(), daemon.call("GET", "/v1/status")[1]["store_id"]

            def commits():
                while not ended.is_set():
                    assert manager.commit(JOBS[5], acknowledged[-1] + 1)[0] == 200
                    acknowledged.append(acknowledged[-1] + 1)

            load = threading.Thread(target=commits)
            load.start()
            try:
                while acknowledged[-1] < 25:
                    ended.wait(0.01)
                before = acknowledged[-1]
                subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{daemon.port}", "backup", file], check=True, timeout=BOUND_S)
                after = acknowledged[-1]
            finally:
                ended.set()
                load.join()
        finally:
            self.end(daemon)
        config, settings = self.bucket("restored")
        command = [CLI, "restore", file, "--to-config", config]
        place = self.s3.work / "store" / self.s3.bucket / "restored"
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as child:
            while child.poll() is None and not any(files for folder, _, files in os.walk(place) if not folder.endswith("probe")):
                time.sleep(0.001)
            child.send_signal(signal.SIGKILL)
        self.assertFalse((place / "meta" / "store").exists(), "it was over before the kill")
        subprocess.run(command, check=True, timeout=BOUND_S)
        daemon = self.on_bucket(settings)
        try:
            daemon.start()
            found = self.look(daemon)
            self.assertNotEqual(daemon.call("GET", "/v1/status")[1]["store_id"], original)
        finally:
            self.end(daemon)
        self.assertTrue(before <= found[JOBS[5]][-1]["id"] <= after + 1, (before, found[JOBS[5]], after))
        self.assertEqual(found | {JOBS[5]: None}, self.seen | {JOBS[5]: None})

    def test_of_two_restores_into_one_place_one_is_whole(self):
        file, graph = self.work / "small", b"a small graph"
        daemon = self.daemon(self.work / "source")
        try:
            daemon.start()
            manager = JobManager(daemon).wait_granted()
            self.assertEqual(manager.call("PUT", f"/graphs/{JOBS[0]}", graph, OCTETS)[0], 200)
            subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{daemon.port}", "backup", file], check=True, timeout=BOUND_S)
            self.leave(manager)
        finally:
            self.end(daemon)
        # Where the first one is when the second one begins, and where that one is when the first one ends.
        for number, places in enumerate((("/payload/", "/payload/"), ("/meta/", "/snap/"))):
            with self.subTest(places):
                config, settings = self.bucket(f"twice-{number}")
                reached, goes_on, second = threading.Event(), threading.Event(), []

                def through_a_proxy(at, deed, config=config):
                    proxy = FaultProxy(self.s3.port, Meanwhile(at, deed))
                    self.addCleanup(proxy.stop)
                    path = self.work / f"{proxy.port}.yaml"
                    path.write_text(config.read_text("utf-8").replace(self.s3.endpoint, proxy.url), "utf-8")
                    path.chmod(0o600)
                    return [CLI, "restore", file, "--to-config", path]

                def wait(reached=reached, goes_on=goes_on):
                    reached.set()
                    goes_on.wait(BOUND_S)

                def second_comes(at=places[1], reached=reached, second=second, wait=wait, through_a_proxy=through_a_proxy):
                    time.sleep(1.1)  # states are numbered by the second
                    second.append(subprocess.Popen(through_a_proxy(at, wait), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
                    reached.wait(BOUND_S)

                subprocess.run(through_a_proxy(places[0], second_comes), check=True, timeout=BOUND_S)
                self.assertTrue(reached.is_set())
                goes_on.set()
                error = second[0].communicate(timeout=BOUND_S)[1]
                daemon = self.on_bucket(settings)
                try:
                    daemon.start()
                    self.assertEqual(daemon.call("GET", f"/v1/clusters/default/c1/graphs/{JOBS[0]}")[1], graph)
                finally:
                    self.end(daemon)
                self.assertEqual(second[0].returncode, 5, error)

    def test_without_its_mark_nobody_starts_on_a_copy(self):
        config, settings = self.bucket("unmarked")
        self.copy("--yes", "--from", f"file://{self.first}", "--to-config", config)
        (self.s3.work / "store" / self.s3.bucket / "unmarked" / "meta" / "store").unlink()
        daemon = self.on_bucket(settings)
        try:
            code, log = daemon.start(expect_failure=True)
            self.assertNotEqual(code, 0)
            self.assertIn(MARKER_LOST, log)
        finally:
            daemon.remove()
        done = self.copy("--yes", "--from", f"file://{self.first}", "--to-config", config)
        self.assertEqual(done["copied"], 1)

    def test_what_is_refused(self):
        source = f"file://{self.first}"
        self.assertIn("are both", self.copy("--yes", "--from", source, "--to", source, code=2))
        self.assertIn("not a Holdfast store", self.copy("--yes", "--from", f"file://{self.work / 'empty'}", "--to", f"file://{self.work / 'x'}", code=4))
        self.assertIn("specify the store with --to-config FILE or --to URL", self.copy("--yes", "--from", source, code=2))
        self.assertIn("Use --yes", self.copy("--from", source, "--to", f"file://{self.work / 'y'}", code=2))
        self.assertFalse((self.work / "y").exists())
        other = self.work / "other"
        daemon = self.daemon(other)
        try:
            daemon.start()
            self.assertIn("process", self.copy("--yes", "--from", f"file://{other}", "--to", f"file://{self.work / 'z'}", code=5))
            self.assertIn("process", self.copy("--yes", "--from", source, "--to", f"file://{other}", code=5))
        finally:
            self.end(daemon)
        self.assertIn("choose an empty destination", self.copy("--yes", "--from", source, "--to", f"file://{other}", code=5))
        daemon = self.daemon(other)  # which is as it was
        try:
            daemon.start()
        finally:
            self.end(daemon)


if __name__ == "__main__":
    unittest.main()
