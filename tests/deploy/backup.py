"""`holdfast backup` beside clients that commit, and `holdfast restore`: what was acknowledged before a backup is in it, what is not
whole is never taken for a backup, and nobody who led at that time does afterwards.

tests/fixtures/backups/NAME.json holds a backup that an earlier version took, and what that version answered.
`python3 -m tests.compat.record` records them."""
import base64
import http.client
import json
import os
import pwd
import random
import shutil
import signal
import struct
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

from tests.compat import matrix
from tests.deploy.stored import INLINE, OCTETS, RUNNING, ask, connect, fill, lost, must, paths_of, set_recorded_time, settled, znodes_of
from tests.lib.failure import wait_until
from tests.lib.ports import free_port
from tests.lib.zookeeper import four_letters
from tests.lib.zookeeper_client import Client
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager

JOBS = [f"{number:032x}" for number in range(6)]
GRAPH = random.Random(1).randbytes(300_000)
#: What a restored store says differently; the job without a checkpoint has an id for its first one.
CHANGED = ("/holder", "/leader", "/session", "/state", "/next_id", "/jobs: 2 is 3", "/store_id: ", "/store_made_ms: ")
HAS_A_STORE = "already contains a store"
STORE_IN_USE = "in use by another holdfastd"


def holdfast(*arguments, code=0):
    done = subprocess.run([CLI, *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND_S, check=False)
    if done.returncode != code:
        raise AssertionError(f"{arguments}: {done.returncode}, not {code}: {done.stderr}")
    return done.stderr if code else done.stdout


def files_of(directory):
    """Changes if anything in the directory is created, deleted or written."""
    return {path: path.stat().st_mtime_ns for path in [directory, *directory.rglob("*")]}


def differences(before, after):
    found = [each for path, answer in before.items() for each in lost(answer, after[path], path)]
    # A restore raises the checkpoint counters, which begins a new run of each job.
    return [each for each in found if not any(field in each for field in CHANGED) and not (each.startswith("/v1/roots/") and "/run: " in each)]


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="holdfast-backup-")
        self.addCleanup(temporary.cleanup)
        self.work = Path(temporary.name)
        self.work.chmod(0o755)
        self.file = self.work / "holdfast.backup"

    def daemon(self, recorded=None, **more):
        daemon = Daemon(**{"store_snapshot__records": 10, "session_ttl__max": "1d", "gc_policy": "off", "trash_keep": "3650d", **more})
        self.addCleanup(daemon.remove)
        if recorded:
            set_recorded_time(daemon, recorded)
        return daemon.start()

    def backup(self, daemon, *arguments, code=0):
        return holdfast("backup", "--endpoint", f"http://127.0.0.1:{daemon.port}", *(arguments or [self.file]), code=code)

    def restored(self, file=None, name="restored", **settings):
        """A daemon on a new store."""
        holdfast("restore", file or self.file, "--to", f"file://{self.work / name}")
        return self.daemon(store=str(self.work / name), **settings)

    def show(self, file=None):
        return json.loads(holdfast("backup", "show", file or self.file, "-o", "json"))


class Whole(Case):
    def test_all_but_sessions_and_leaders_comes_back(self):
        daemon = self.daemon()
        managers = fill(daemon)
        paths = [path for path in paths_of(managers) if "leader" not in path]
        before = ask(daemon, paths)
        self.backup(daemon)
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        shown = self.show()
        self.assertEqual((shown["clusters"], shown["trash"], shown["unusable"]), (2, 1, 0))
        restored = self.restored()
        self.assertEqual(differences(before, ask(restored, paths)), [])
        for manager in managers:
            leader = must(restored.call("GET", f"{manager['base']}/leader"))
            self.assertEqual((leader["leader_session"], leader["components"]), (None, {}))

    def test_the_plugin_can_recognize_each_restore(self):
        """By the store's creation time and by the step of the fencing tokens."""
        daemon = self.daemon()
        fence = JobManager(daemon).wait_granted().fence
        for number in 1, 2:  # the second backup is of a restored store
            self.backup(daemon, self.work / f"{number}.backup")
            before_ms = int(time.time() * 1000)
            daemon = self.restored(self.work / f"{number}.backup", f"restored-{number}")
            manager = JobManager(daemon).wait_granted()
            self.assertGreaterEqual(manager.opened["store_made_ms"], before_ms)
            self.assertGreaterEqual(manager.fence - fence, 10 ** 9)
            fence = manager.fence

    def test_backups_of_earlier_versions_are_restored(self):
        kept = matrix.load_all("backups")
        self.assertIn("first", kept)
        for name, backup in kept.items():
            with self.subTest(name):
                self.file.write_bytes(base64.b64decode(backup["backup"]))
                self.assertEqual(self.show()["unusable"], 0)
                port = free_port()
                restored = self.restored(name=name, recorded=backup, door_listen=f"127.0.0.1:{port}")
                self.assertEqual(settled(lambda: differences(backup["answers"], ask(restored, backup["answers"]))), [])
                self.assertEqual(len(must(restored.call("GET", "/v1/roots"))["gaps"]), 2, "the time since the backup, and the mark of the restore")
                if recorded := backup.get("zookeeper"):
                    with connect(port) as client:
                        self.assertEqual(znodes_of(client), {path: node for path, node in recorded["nodes"].items() if path != recorded["ephemeral"]})

    def test_a_jobmanager_of_that_time_leads_no_more_and_comes_again(self):
        daemon = self.daemon()
        old = JobManager(daemon).wait_granted()
        for number in (1, 2):
            must(old.commit(RUNNING, number, reserve=1))
        self.backup(daemon)
        later = [JobManager(daemon, cluster=f"later-{number}").wait_granted().fence for number in range(3)]
        must(old.commit(RUNNING, 3, reserve=1))
        used = must(old.call("POST", f"/jobs/{RUNNING}/counter/reserve", {"count": 10}))["to"]
        daemon.stop()
        restored = self.restored()
        old.daemon = restored
        self.assertEqual(old.commit(RUNNING, 4)[0:2:1][1]["status"], "FENCED")
        self.assertEqual(restored.call("POST", f"{old.base}/sessions/{old.sid}/renew")[1]["status"], "GONE")
        new = JobManager(restored).wait_granted()
        self.assertGreater(new.fence, max(later), "a fence of the lost time is never granted again")
        reserved = must(new.call("POST", f"/jobs/{RUNNING}/counter/reserve", {"count": 1}))["from"]
        self.assertGreater(reserved, used, "ids of checkpoints are not handed out twice, also those that the backup does not know of")
        must(new.commit(RUNNING, reserved))
        restored.stop()
        time.sleep(1.1)  # ids go on at the second of the restore
        again = JobManager(self.restored(name="again")).wait_granted()  # another try, with the same backup
        self.assertGreater(again.fence, new.fence)
        self.assertGreater(must(again.call("POST", f"/jobs/{RUNNING}/counter/reserve", {"count": 1}))["from"], reserved)

    def test_a_zookeeper_client_of_that_time_has_neither_session_nor_nodes(self):
        port = free_port()
        door = {"door_listen": f"127.0.0.1:{port}"}
        daemon = self.daemon(**door)
        wait_until(lambda: "Mode:" in four_letters(port, "srvr"), BOUND_S, "holdfastd to serve ZooKeeper clients")
        counter = f"/flink/orders/jobs/{RUNNING}/checkpoint_id_counter"
        old = Client(port)
        self.addCleanup(old.close)
        for path in ("/flink", "/flink/orders", "/flink/orders/jobs", f"/flink/orders/jobs/{RUNNING}"):
            old.create(path)
        old.create(counter, struct.pack(">i", 17))
        old.create("/flink/latch", ephemeral=True)
        self.backup(daemon)
        self.assertEqual(self.show()["nodes"], 4 + 6, "with the 4 that every tree has")
        daemon.stop()
        began = int(time.time())
        self.restored(**door)
        wait_until(lambda: "Mode:" in four_letters(port, "srvr"), BOUND_S, "the restored one to serve them")
        with Client(port, old.session, password=old.password) as again:
            self.assertEqual(again.session, 0, "it would go on to lead")
        with Client(port) as new:
            self.assertEqual(new.children("/flink"), ["orders"])
            self.assertGreaterEqual(struct.unpack(">i", new.raw(counter))[0], began)

    def test_a_job_of_stock_flink_with_checkpoints_skips_few_ids(self):
        """KafkaSink opens a transaction for each skipped ID."""
        port = free_port()
        door = {"door_listen": f"127.0.0.1:{port}"}
        daemon = self.daemon(**door)
        wait_until(lambda: "Mode:" in four_letters(port, "srvr"), BOUND_S, "holdfastd to serve ZooKeeper clients")
        since_1_15 = f"jobs/{RUNNING}/checkpoint_id_counter", f"jobs/{RUNNING}/checkpoints"
        clusters = {"orders": (*since_1_15, 1), "team/many": (*since_1_15, 5), "none": (*since_1_15, 0),
                    "older": (f"checkpoint-counter/{RUNNING}", f"checkpoints/{RUNNING}", 2)}
        with Client(port) as client:
            def create(path, data=b""):
                parent, _, name = path.rpartition("/")
                if parent:
                    create(parent)
                if name not in client.children(parent or "/"):
                    client.create(path, data)
            for cluster, (counter, checkpoints, retained) in clusters.items():
                create(f"/flink/{cluster}/{counter}", struct.pack(">i", 17))
                create(f"/flink/{cluster}/{checkpoints}")
                for number in range(17 - retained, 17):
                    create(f"/flink/{cluster}/{checkpoints}/{number:019}")
        self.backup(daemon)
        daemon.stop()
        began = int(time.time())
        self.restored(**door)
        wait_until(lambda: "Mode:" in four_letters(port, "srvr"), BOUND_S, "the restored one to serve them")
        with Client(port) as client:
            found = {cluster: struct.unpack(">i", client.raw(f"/flink/{cluster}/{each[0]}"))[0] for cluster, each in clusters.items()}
        self.assertGreaterEqual(found.pop("none"), began)
        self.assertEqual(found, {"orders": 118, "team/many": 122, "older": 119})

    def test_a_lagging_copy_of_the_store_reuses_nothing_after_a_backup_and_restore(self):
        """The procedure "Start on a replicated bucket". A daemon on the copy itself would continue its numbers and sessions."""
        port = free_port()
        door, job = {"door_listen": f"127.0.0.1:{port}"}, f"/flink/orders/jobs/{RUNNING}"
        original = self.daemon(**door)
        wait_until(lambda: "Mode:" in four_letters(port, "srvr"), BOUND_S, "holdfastd to serve ZooKeeper clients")
        old = Client(port)
        self.addCleanup(old.close)
        for path in ("/flink", "/flink/orders", "/flink/orders/jobs", job, f"{job}/checkpoints", f"{job}/checkpoints/{16:019}"):
            old.create(path)
        old.create(f"{job}/checkpoint_id_counter", struct.pack(">i", 17))
        old.create("/flink/latch", ephemeral=True)
        original.stop()
        shutil.copytree(original.store, self.work / "replica")
        lost_fence = JobManager(original.start()).wait_granted().fence
        original.stop()
        copy = self.daemon(store=str(self.work / "replica"), store_create="false")
        self.backup(copy)
        copy.stop()
        restored = self.restored(**door)
        wait_until(lambda: "Mode:" in four_letters(port, "srvr"), BOUND_S, "the restored one to serve them")
        self.assertGreater(JobManager(restored).wait_granted().fence, lost_fence + 1000)
        with Client(port) as new:
            self.assertEqual((new.children("/flink"), struct.unpack(">i", new.raw(f"{job}/checkpoint_id_counter"))[0]), (["orders"], 118))

    def test_beside_clients_that_commit(self):
        daemon = self.daemon()
        acknowledged, ended = {job: 0 for job in JOBS}, threading.Event()

        def commits(number, job):
            manager = JobManager(daemon, cluster=f"c{number}").wait_granted()
            while not ended.is_set():
                at = acknowledged[job] + 1
                # Each checkpoint comes with a new graph, so old ones are removed all the time.
                must(manager.call("PUT", f"/graphs/{job}", GRAPH[:1000 * at % 200_000 + 1], {**OCTETS, "Holdfast-If": "any"}))
                must(manager.commit(job, at))
                acknowledged[job] = at

        threads = [threading.Thread(target=commits, args=each) for each in enumerate(JOBS)]
        for thread in threads:
            thread.start()
        taken = []
        try:
            while min(acknowledged.values()) < 3:
                ended.wait(0.01)
            for number in range(5):
                before = dict(acknowledged)
                file = self.work / f"{number}.backup"
                self.backup(daemon, file)
                taken.append((file, before, dict(acknowledged)))
        finally:
            ended.set()
            for thread in threads:
                thread.join()
        self.assertGreater(sum(taken[-1][1].values()), sum(taken[0][1].values()), "nothing was committed meanwhile")
        for file, before, after in taken:
            self.assertEqual(self.show(file)["unusable"], 0)
            restored = self.restored(file, file.stem)
            for number, job in enumerate(JOBS):
                base = f"/v1/clusters/default/c{number}"
                newest = must(restored.call("GET", f"{base}/jobs/{job}/checkpoints"))["checkpoints"][-1]["id"]
                self.assertTrue(before[job] <= newest <= after[job] + 1, (before[job], newest, after[job]))
                self.assertEqual(len(must(restored.call("GET", f"{base}/graphs/{job}"))) % 1000, 1)
            restored.stop()

    def test_what_is_deleted_meanwhile_is_in_it(self):
        daemon = self.daemon()
        manager = JobManager(daemon).wait_granted()
        large = os.urandom(24_000_000)  # more than the kernel keeps for a reader that waits
        for job in JOBS[:2]:
            must(manager.call("PUT", f"/graphs/{job}", large, OCTETS))
        connection = http.client.HTTPConnection("127.0.0.1", daemon.port, timeout=BOUND_S)
        connection.request("POST", "/v1/backup")
        answer = connection.getresponse()
        first = answer.read(1000)
        self.assertIn("another backup is in progress", self.backup(daemon, code=8))
        self.assertFalse(self.file.exists())
        for job in JOBS[:2]:
            must(manager.call("DELETE", f"/graphs/{job}"))
            must(manager.commit(job, 1))
        self.file.write_bytes(first + answer.read())
        connection.close()
        shown = self.show()
        self.assertEqual((shown["jobs"], shown["unusable"]), (2, 0))
        objects = Path(daemon.store) / "payload"
        end = time.monotonic() + BOUND_S
        while any(each.is_file() for each in objects.rglob("*")):
            self.assertLess(time.monotonic(), end, "after a backup deletions go on")
            time.sleep(0.05)

    def test_what_the_store_has_lost_is_told(self):
        daemon = self.daemon()
        manager = JobManager(daemon).wait_granted()
        for job in (RUNNING, INLINE):
            must(manager.call("PUT", f"/graphs/{job}", GRAPH + job.encode(), OCTETS))
        objects = [each for each in (Path(daemon.store) / "payload").rglob("*") if each.is_file()]
        objects[0].unlink()
        objects[1].write_bytes(b"x" * objects[1].stat().st_size)
        done = subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{daemon.port}", "backup", self.file], capture_output=True, text=True,
                              timeout=BOUND_S, check=True)
        self.assertIn("has lost 1 job graph", done.stderr)
        self.assertEqual(self.show()["unusable"], 2)
        self.restored()


class Cut(Case):
    def test_killed_at_any_moment_it_leaves_no_backup_or_a_whole_one(self):
        daemon = self.daemon()
        manager = JobManager(daemon).wait_granted()
        for job in JOBS:
            must(manager.call("PUT", f"/graphs/{job}", GRAPH, OCTETS))
        began = time.monotonic()
        self.backup(daemon)
        took, whole, rng = time.monotonic() - began, 0, random.Random(7)
        for number in range(12):
            file = self.work / f"killed-{number}"
            with subprocess.Popen([CLI, "--endpoint", f"http://127.0.0.1:{daemon.port}", "backup", file], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL) as child:
                try:
                    child.wait(rng.uniform(0, took))
                except subprocess.TimeoutExpired:
                    child.send_signal(signal.SIGKILL)
            if file.exists():
                self.assertEqual(self.show(file)["unusable"], 0)
                whole += 1
            part = Path(f"{file}.part")
            if part.exists() and part.stat().st_size < self.file.stat().st_size:
                holdfast("backup", "show", part, code=10)
        self.assertLess(whole, 12, "none was killed in time")
        end = time.monotonic() + BOUND_S  # the daemon notices that the reader is gone
        while daemon.call("GET", "/healthz")[0] == 200:
            try:
                self.backup(daemon, "--overwrite", self.file)
                break
            except AssertionError:
                self.assertLess(time.monotonic(), end)

    def test_when_the_leader_dies_the_next_one_is_asked(self):
        daemon = self.daemon()
        manager = JobManager(daemon).wait_granted()
        must(manager.call("PUT", f"/graphs/{RUNNING}", os.urandom(60_000_000), OCTETS))
        daemon.settings["listen"] = f"127.0.0.1:{daemon.port}"
        with subprocess.Popen([CLI, "--endpoint", f"http://127.0.0.1:{daemon.port}", "backup", self.file], stdout=subprocess.DEVNULL) as child:
            part = Path(f"{self.file}.part")
            while child.poll() is None and not (part.exists() and part.stat().st_size > 0):
                time.sleep(0.001)
            daemon.kill()
            self.assertIsNone(child.poll(), "it was over before the kill")
            daemon.start()
            self.assertEqual(child.wait(BOUND_S), 0)
        self.assertEqual(self.show()["unusable"], 0)

    def test_a_second_run_to_the_same_file_leaves_the_first_alone(self):
        daemon = self.daemon()
        must(JobManager(daemon).wait_granted().call("PUT", f"/graphs/{RUNNING}", os.urandom(60_000_000), OCTETS))
        with subprocess.Popen([CLI, "--endpoint", f"http://127.0.0.1:{daemon.port}", "backup", self.file], stdout=subprocess.DEVNULL) as first:
            part = Path(f"{self.file}.part")
            while first.poll() is None and not (part.exists() and part.stat().st_size > 0):
                time.sleep(0.001)
            first.send_signal(signal.SIGSTOP)
            try:
                self.assertTrue(part.exists(), "it was over before the second began")
                self.assertIn("choose another name", self.backup(daemon, "--overwrite", self.file, code=5))
            finally:
                first.send_signal(signal.SIGCONT)
            self.assertEqual(first.wait(BOUND_S), 0)
        self.assertEqual(self.show()["unusable"], 0)

    def test_damaged_cut_and_foreign_files_are_refused_and_nothing_is_written(self):
        daemon = self.daemon()
        fill(daemon)
        self.backup(daemon)
        whole, bad, rng = self.file.read_bytes(), self.work / "bad", random.Random(3)
        place = self.work / "new"
        for number in range(12):
            at = rng.randrange(8, len(whole))
            bad.write_bytes(whole[:at] if number % 2 else whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1:])
            error = holdfast("restore", bad, "--to", f"file://{place}", code=10)
            self.assertRegex(error, r"truncated|corrupt|byte")
        for content in (b"", b"PK\x03\x04 something else", whole + b"\0"):
            bad.write_bytes(content)
            done = subprocess.run([CLI, "restore", bad, "--to", f"file://{place}"], capture_output=True, text=True, timeout=BOUND_S, check=False)
            self.assertIn(str(bad), done.stderr)
            self.assertNotEqual(done.returncode, 0)
        self.assertFalse(place.exists())

    def test_a_full_disk_leaves_nothing(self):
        if os.geteuid() != 0:
            self.skipTest("needs root, to mount a small disk")
        daemon = self.daemon()
        must(JobManager(daemon).wait_granted().call("PUT", f"/graphs/{RUNNING}", os.urandom(3_000_000), OCTETS))
        disk = self.work / "disk"
        disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "holdfast-test", disk], check=True)
        self.addCleanup(subprocess.run, ["umount", disk], check=True)
        self.assertIn("No space left", self.backup(daemon, disk / "full.backup", code=8))
        self.assertEqual(list(disk.iterdir()), [])
        self.backup(daemon)
        self.assertRegex(holdfast("restore", self.file, "--to", f"file://{disk / 'store'}", code=8), "is full|No space left")
        self.assertFalse((disk / "store" / "meta" / "store").exists())


class Places(Case):
    def setUp(self):
        super().setUp()
        self.source = self.daemon()
        self.manager = JobManager(self.source).wait_granted()
        for job in JOBS:
            must(self.manager.call("PUT", f"/graphs/{job}", GRAPH + job.encode(), OCTETS))

    def test_nothing_is_overwritten_unless_told(self):
        self.backup(self.source)
        first = self.file.read_bytes()
        self.assertIn("--overwrite", self.backup(self.source, code=5))
        self.assertEqual(self.file.read_bytes(), first)
        self.backup(self.source, self.file, "--overwrite")
        self.assertNotEqual(self.file.read_bytes(), first)

    def test_a_folder_keeps_the_newest(self):
        folder = self.work / "backups"
        self.assertIn("create it first", self.backup(self.source, f"{folder}/", code=4))
        folder.mkdir()
        others = ["holdfast-notes.backup", "mine"]
        old = [f"holdfast-2026010{day}T000000Z.backup" for day in range(1, 6)]
        for name in [*others, *old, "holdfast-20260106T000000Z.backup.part"]:
            (folder / name).touch()
        before = files_of(folder)
        planned = json.loads(self.backup(self.source, folder, "--keep", "3", "--dry-run", "-o", "json"))
        self.assertEqual(files_of(folder), before)
        self.assertEqual({Path(each).name for each in planned["delete"]}, {*old[:3], "holdfast-20260106T000000Z.backup.part"})
        self.assertEqual(self.source.call("GET", "/v1/audit")[1]["audit"], [])
        made = Path(self.backup(self.source, folder, "--keep", "3", "-o", "name").strip())
        self.assertEqual({each.name for each in folder.iterdir()}, {*others, *old[-2:], made.name})
        self.assertEqual(self.show(made)["jobs"], len(JOBS))
        self.backup(self.source, self.file, "--keep", "3", code=2)

    def test_keep_never_deletes_the_new_backup(self):
        (self.work / "holdfast-29990101T000000Z.backup").touch()
        made = Path(self.backup(self.source, self.work, "--keep", "1", "-o", "name").strip())
        self.assertEqual(list(self.work.glob("*.backup")), [made])

    def test_dry_runs_of_restore_and_copy_check_and_write_nothing(self):
        self.backup(self.source)
        used, new = f"file://{self.source.store}", f"file://{self.work}/new"
        restore, copy = ["restore", self.file, "--dry-run", "--to"], ["store", "copy", "--from", used, "--dry-run", "--to"]
        self.assertIn(STORE_IN_USE, holdfast(*restore, used, code=5))
        self.assertIn(STORE_IN_USE, holdfast(*copy, new, code=5))
        self.source.stop()
        before = files_of(self.work), files_of(Path(self.source.store))
        self.assertIn(HAS_A_STORE, holdfast(*restore, used, code=5))
        for command in (restore, copy):
            holdfast(*command, f"{new}/below", code=8)
            holdfast(*command, f"file://{self.work}", code=5)
        self.assertEqual(json.loads(holdfast(*restore, new, "-o", "json"))["jobs"], len(JOBS))
        planned = json.loads(holdfast(*copy, new, "-o", "json"))
        self.assertEqual((files_of(self.work), files_of(Path(self.source.store))), before)
        copied = json.loads(holdfast("store", "copy", "--from", used, "--to", new, "--yes", "-o", "json"))
        self.assertEqual(planned, {**copied, "dry_run": True})
        again = json.loads(holdfast(*copy, new, "-o", "json"))
        self.assertEqual((again["copied"], again["copied_bytes"], again["already_there"]), (0, 0, copied["objects"]))

    def test_a_name_that_is_no_text(self):
        odd = os.fsencode(self.work) + b"/caf\xe9"
        for command in (["--endpoint", f"http://127.0.0.1:{self.source.port}", "backup", odd], ["backup", "show", odd],
                        ["restore", odd, "--to", f"file://{self.work}/store"]):
            done = subprocess.run([CLI, *command, "-o", "json"], capture_output=True, timeout=BOUND_S, check=True)
            self.assertEqual(json.loads(done.stdout)["file"], f"{self.work}/caf%E9")

    def test_to_a_program(self):
        done = subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{self.source.port}", "backup", "-"], capture_output=True, timeout=BOUND_S,
                              check=True)
        self.file.write_bytes(done.stdout)
        self.assertEqual(self.show()["jobs"], len(JOBS))

    def test_only_into_an_empty_place(self):
        self.backup(self.source)
        used = f"file://{self.source.store}"
        self.assertIn(STORE_IN_USE, holdfast("restore", self.file, "--to", used, code=5))
        self.source.stop()
        self.assertIn(HAS_A_STORE, holdfast("restore", self.file, "--to", used, code=5))
        other = self.work / "other"
        other.mkdir()
        (other / "photo.jpg").write_text("not ours")
        self.assertIn("it contains photo.jpg", holdfast("restore", self.file, "--to", f"file://{other}", code=5))
        self.assertEqual((other / "photo.jpg").read_text(), "not ours")

    def test_cut_short_it_goes_on(self):
        self.backup(self.source)
        for number in range(4):
            place, objects = self.work / f"cut-{number}", 0
            with subprocess.Popen([CLI, "restore", self.file, "--to", f"file://{place}"], stdout=subprocess.DEVNULL) as child:
                while child.poll() is None and objects <= number * 2:
                    objects = sum(len(files) for folder, _, files in os.walk(place) if "/tmp" not in folder)
                child.send_signal(signal.SIGKILL)
            if (place / "meta" / "store").exists():
                continue
            restored = self.restored(name=place.name)
            for job in JOBS:
                self.assertEqual(must(restored.call("GET", f"/v1/clusters/default/c1/graphs/{job}")), GRAPH + job.encode())

    def test_root_writes_as_the_owner_of_the_folder(self):
        if os.geteuid() != 0:
            self.skipTest("needs root")
        self.backup(self.source)
        nobody, place = pwd.getpwnam("nobody"), self.work / "owned"
        place.mkdir()
        os.chown(place, nobody.pw_uid, nobody.pw_gid)
        holdfast("restore", self.file, "--to", f"file://{place}")
        files = list(place.rglob("*"))
        self.assertGreater(len(files), len(JOBS))
        self.assertEqual({(each.stat().st_uid, each.stat().st_gid) for each in files}, {(nobody.pw_uid, nobody.pw_gid)})


if __name__ == "__main__":
    unittest.main()
