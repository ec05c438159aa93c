"""The daemon at its limits: who keeps working, what memory it takes, and how large its inputs can be."""
import hashlib
import http.client
import os
import re
import resource
import socket
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.lib.door import Door, SecuredDoor
from tests.lib.failure import wait_until
from tests.lib.kube import Authority
from tests.lib.zookeeper import four_letters
from tests.lib.zookeeper_client import Client, Refused
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager, Stream

JOB = "0123456789abcdef" * 2
BINARY = {"Content-Type": "application/octet-stream"}
RESERVE = 32
MIB = 1 << 20


class Case(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="holdfast-capacity-")
        self.addCleanup(folder.cleanup)
        self.work = Path(folder.name)

    def daemon(self, tls=False, **settings):
        daemon = Daemon(**settings)
        self.addCleanup(daemon.remove)
        if tls:
            authority = Authority(self.work / "ca")
            certificate, key = authority.sign("server", "/CN=server", "DNS:localhost,IP:127.0.0.1")
            daemon.settings.update(listen_tls_certificate__file=certificate, listen_tls_key__file=key)
            daemon.tls = ssl.create_default_context(cafile=authority.certificate)
        return daemon.start()

    def door(self, place=None, **settings):
        door = Door(self.work, settings=settings)
        door.place = place
        door.start()
        self.addCleanup(door.stop)
        door.wait_serves()
        return door

    @staticmethod
    def session(daemon, ns, cluster):
        return daemon.call("POST", f"/v1/clusters/{ns}/{cluster}/sessions", {"session": os.urandom(16).hex(), "holder": "x", "ttl_ms": 60000})

    def watch_until_refused(self, daemon, namespaces):
        watches = []
        with self.assertRaisesRegex(AssertionError, "429.*limit.connections"):
            for number in range(200):
                watches.append(Stream(daemon, f"/v1/clusters/team-{number % namespaces}/c/leader/watch"))
        return watches


class Connections(Case):
    def test_operators_and_leaders_come_before_taskmanagers(self):
        for tls in (False, True):
            with self.subTest(tls=tls):
                daemon = self.daemon(tls, limit_connections=60, session_close__grace="1min")
                leaders = [JobManager(daemon, "c", f"ns-{number}").wait_granted() for number in range(RESERVE + 10)]
                daemon.kill()
                daemon.start()
                # After the restart the TaskManagers are first, and connections that send nothing fill the lobby.
                watches = self.watch_until_refused(daemon, 50)
                self.assertEqual(len(watches), 60)
                for _ in range(RESERVE + 5):
                    self.addCleanup(socket.create_connection(("127.0.0.1", daemon.port)).close)
                self.assertEqual(daemon.call("GET", "/healthz")[0], 200)
                for leader in leaders:
                    leader.stream = Stream(daemon, f"{leader.base}/sessions/{leader.sid}/events?contend=true")
                    leader.wait_granted()
                self.assertEqual([leader.commit(JOB, 1)[0] for leader in leaders], [200] * len(leaders))
                self.assertIn(b'holdfast_quota_limit{flink_namespace="",quota="connections"} 60', daemon.call("GET", "/metrics")[1])
                self.assertEqual(daemon.call("GET", "/v1/clusters/ns-0/c/jobs", headers={"Holdfast-By-Hand": "1"})[0], 200)
                self.assertEqual(self.session(daemon, "ns-0", "new")[0], 429)
                self.assertEqual(self.session(daemon, "ns-0", "c")[0], 200)
                wait_until(lambda: "event=limit.near" in daemon.log_text(), BOUND_S, "the log line")
                wait_until(lambda: any("limit.connections" in str(alert) for alert in daemon.call("GET", "/v1/alerts")[1]["alerts"]), BOUND_S, "the alert")

    def test_one_namespace_leaves_connections_and_sessions_to_others(self):
        daemon = self.daemon(limit_connections=50)
        watches = self.watch_until_refused(daemon, 1)
        self.assertEqual(len(watches), 45)
        JobManager(daemon, "c", "other").wait_granted()
        daemon = self.daemon(limit_sessions=20)
        self.assertEqual([self.session(daemon, "large", f"c{number}")[0] for number in range(19)], [200] * 18 + [429])
        self.assertEqual(self.session(daemon, "large", "c0")[0], 200)
        self.assertEqual(self.session(daemon, "other", "c")[0], 200)

    def test_zookeeper_leaders_come_before_other_sessions(self):
        door = self.door(**{"door.connections": 60, "limit.connections": 60, "orphans.zookeeper.quorum": ""})
        leader, readers = Client(door.door_port), []
        leader.create("/connection_info", ephemeral=True)
        for _ in range(60 + RESERVE + 1):
            readers.append(Client(door.door_port))
            readers[-1].disconnect()
        leader.disconnect()
        door.stop()
        door.start().wait_serves()
        back = []
        with self.assertRaises(OSError):
            for reader in readers:
                back.append(Client(door.door_port, reader.session, password=reader.password))
                self.addCleanup(back[-1].disconnect)
        self.assertEqual(len(back), 60 + RESERVE)
        with self.assertRaises(OSError):
            Client(door.door_port)
        self.assertEqual(four_letters(door.door_port, "ruok"), "imok")
        with Client(door.door_port, leader.session, password=leader.password) as resumed:
            resumed.set("/connection_info", "still leading")

    def test_the_default_follows_the_open_file_limit(self):
        daemon = Daemon()
        self.addCleanup(daemon.remove)
        command = daemon.command
        daemon.command = lambda: ["prlimit", "--nofile=256:1024", *command()]
        daemon.start()
        self.assertRegex(daemon.log_text(), r"daemon.limits .*files=1024 .* connections=624 ")
        self.assertEqual(resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE), (1024, 1024))


class State(Case):
    def test_znodes_stay_within_the_memory_and_stored_jobs_continue(self):
        door = self.door(**{"limit.state": "512KiB"})
        job = f"/flink/large/jobs/{JOB}"
        with Client(door.door_port) as client:
            for path in ("/flink", "/flink/large", "/flink/large/leader", "/flink/large/jobs", job):
                client.create(path)
            with self.assertRaisesRegex(Refused, "-7"):
                for number in range(20):
                    client.create(f"/flink/large/{number}", "x" * 40000)
            with self.assertRaisesRegex(Refused, "-7"):
                for number in range(300):  # 45 bytes of key and value each, which alone would fit
                    client.create(f"/flink/large/small-{number}")
            client.create("/flink/other-team")
        door.stop()
        with Client(self.door(door.place, **{"limit.state": "400KiB"}).door_port) as client:
            client.create(f"{job}/checkpoints")
            client.create("/flink/large/leader/latch")
            client.create("/flink/new")
            for path in ("/flink/large/new", f"/flink/large/jobs/{'f' * 32}"):
                with self.assertRaisesRegex(Refused, "-7"):
                    client.create(path)

    def test_tombstones_and_payloads_of_ended_jobs_are_removed(self):
        daemon = self.daemon(trash_keep="1s")
        manager = JobManager(daemon).wait_granted()
        jobs = [f"{number:032x}" for number in range(30)]
        for job in jobs:
            self.assertEqual(manager.call("PUT", f"/graphs/{job}", job.encode(), BINARY)[0], 200)
            self.assertEqual(manager.call("PUT", f"/results/{job}", {"result": {}})[0], 200)
            self.assertEqual(manager.call("POST", f"/results/{job}/clean", {"keep": False})[0], 200)
        for job in jobs[1:]:
            self.assertEqual(manager.call("DELETE", f"/jobs/{job}")[0], 200)
        wait_until(lambda: b'flink_namespace="",quota="results"} 1\n' in daemon.call("GET", "/metrics")[1], BOUND_S, "the expiry")
        wait_until(lambda: sum(path.is_file() for path in Path(daemon.store, "payload").rglob("*")) == 1, BOUND_S, "the purge")
        self.assertEqual(manager.call("GET", "/graphs")[1]["graphs"], [], "the job whose graph remains is still ended")


class Namespaces(Case):
    """One namespace takes all that it can get."""

    @staticmethod
    def running(daemon, ns, jobs=(JOB,), retained=1):
        manager = JobManager(daemon, "c", ns).wait_granted()
        for job in jobs:
            assert manager.call("PUT", f"/graphs/{job}", b"graph", BINARY)[0] == 200
            for number in range(1, retained + 1):
                assert manager.commit(job, number, num_retained=retained)[0] == 200
        return manager

    def test_growing_jobs_stop_before_they_harm_another_namespace(self):
        daemon = self.daemon(limit_state="128KiB")
        large = self.running(daemon, "large", retained=50)
        hog = self.running(daemon, "hog")
        number, (code, answer, _) = next((number, result) for number in range(2, 2000)
                                         if (result := hog.commit(JOB, number, num_retained=9999))[0] != 200)
        self.assertEqual((code, answer["status"]), (429, "LIMIT"))
        used = int(re.search(rb'used{flink_namespace="",quota="state"} (\d+)', daemon.call("GET", "/metrics")[1])[1])
        with self.subTest("memory"):
            self.assertTrue(1.2 < used / (128 << 10) <= 1.25, used)
        for turn in (0, 1):
            with self.subTest("a large namespace's job continues", restarted=turn):
                self.assertEqual(large.commit(JOB, 51 + turn, num_retained=50)[0], 200)
            with self.subTest("a new cluster starts", restarted=turn):
                self.running(daemon, f"new-{turn}")
            self.assertEqual(self.session(daemon, "hog", "new")[0], 429)
            if turn == 0:
                self.assertEqual(hog.commit(JOB, number, num_retained=9999)[0], 429)
                daemon.stop()
                daemon.start()

    def test_results_of_stored_jobs_block_no_other_namespace(self):
        daemon = self.daemon(limit_results=20)
        jobs = [f"{number:032x}" for number in range(24)]
        hog = self.running(daemon, "hog", jobs, retained=0)
        self.assertEqual({hog.call("PUT", f"/results/{job}", {"result": {}})[0] for job in jobs}, {200})
        self.assertEqual(self.session(daemon, "hog", "new")[0], 429)
        self.running(daemon, "other")

    def test_a_quarantine_of_grown_jobs_blocks_no_other_namespace(self):
        daemon = self.daemon(limit_state="128KiB")
        hog = self.running(daemon, "hog")
        next(number for number in range(2, 2000) if hog.commit(JOB, number, num_retained=9999, pointer=f"file:/{'x' * 800}/chk-{number}")[0] != 200)
        self.assertEqual(hog.call("PUT", "/deployment", {"job": "f" * 32, "id": "next"})[0], 200)
        self.assertEqual(self.session(daemon, "hog", "new")[0], 429)
        self.running(daemon, "other")

    def test_sessions_of_registered_clusters_block_no_other_namespace(self):
        daemon = self.daemon(limit_sessions=20)
        self.assertEqual([self.session(daemon, "hog", f"c{number % 18}")[0] for number in range(21)], [200] * 20 + [429])
        self.assertEqual([self.session(daemon, "other", "c")[0] for _ in range(3)], [200, 200, 429])

    def test_requests_for_a_registered_cluster_displace_no_other_namespace(self):
        daemon = self.daemon(limit_connections=50)
        JobManager(daemon, "c", "hog").wait_granted()
        watch = Stream(daemon, "/v1/clusters/other/c/leader/watch")
        for _ in range(200):
            connection = http.client.HTTPConnection("127.0.0.1", daemon.port, timeout=BOUND_S)
            self.addCleanup(connection.close)
            connection.request("GET", "/v1/clusters/hog/c/graphs")
            if connection.getresponse().status != 200:
                break
        else:
            self.fail("no request was rejected")
        manager = JobManager(daemon, "c", "other").wait_granted()
        self.assertEqual(manager.call("PUT", "/leader/dispatcher", {"leader_session": manager.leader_session, "address": "pekko.tcp://new-leader"})[0], 200)
        while "new-leader" not in str(watch.next()):
            pass


class Identities(Case):
    """One identity on the ZooKeeper-compatible endpoint takes all that it can get."""

    def begin(self, **settings):
        rules = [f"{name} jobmanager default/{name}-* token {name}-token-0123456789\n" for name in ("hog", "large", "small")]
        (self.work / "access").write_text("".join(rules) + "ops admin * token ops-token-0123456789\n")
        self.secured = SecuredDoor(self.work, settings={"security.access-file": str(self.work / "access"), "door.credentials": "true",
                                                        "orphans.zookeeper.quorum": "", "limit.connections": 50, **settings}).start()
        self.addCleanup(self.secured.stop)

    def client(self, name=None, resumes=None):
        client = Client(self.secured.door_port, resumes.session if resumes else 0, password=resumes and resumes.password)
        self.addCleanup(client.disconnect)
        if name:
            client.prove(f"{name}:{name}-token-0123456789")
        return client

    def until_refused(self, take, error=OSError):
        taken = []
        with self.assertRaises(error):
            for number in range(3000):
                taken.append(take(number))
        return taken

    def assert_reported(self, quota):
        text = self.secured.call("GET", "/metrics", headers={"Authorization": "Bearer ops-token-0123456789"})[1]
        self.assertRegex(text, rf'holdfast_door_limit_refusals_total{{quota="{quota}"}} [1-9]')
        wait_until(lambda: re.search(rf'door.limit_reached .*identity="?hog"? quota={quota} ', self.secured.log_text()), BOUND_S, "the log line")

    def test_connections(self):
        self.begin(**{"door.connections": 50})
        large = [self.client("large") for _ in range(10)]
        self.assertEqual(len(self.until_refused(lambda _: self.client("hog"))), 35)
        self.client("small")
        large[0].close()
        self.client("large")
        self.assert_reported("door-connections")

    def test_an_identity_that_is_alone_has_all_connections_and_the_next_can_start(self):
        self.begin(**{"door.connections": 50})
        self.assertEqual(len(self.until_refused(lambda _: self.client("hog"))), 50)
        self.client("small")

    def test_resumed_sessions_displace_no_other_identity(self):
        self.begin(**{"door.connections": 50})
        away = []
        for number in range(50 + RESERVE + 5):
            away.append(self.client("hog"))
            if number == 0:
                away[0].create("/flink")
            away[-1].create(f"/flink/hog-{number}", ephemeral=True)
            away[-1].disconnect()
        small = self.client("small")
        clients = iter(away)
        self.until_refused(lambda _: self.client("hog", next(clients)))
        self.assertIn("hog-0", small.children("/flink"))

    def test_sessions(self):
        self.begin(**{"limit.sessions": 20})
        self.assertEqual(len(self.until_refused(lambda _: self.client("hog").disconnect())), 20)
        for _ in range(15):
            self.client("large")
        self.client("small")
        self.assert_reported("door-sessions")

    def test_watches(self):
        self.begin(**{"door.watches": 1000})
        hog, large = self.client("hog"), self.client("large")
        self.assertEqual(len(self.until_refused(lambda number: hog.watch_below(f"/flink/hog-1/{number}"), Refused)), 1000)
        for number in range(500):
            large.watch_below(f"/flink/large-1/{number}")
        self.assertRaises(Refused, hog.watch_below, "/flink/hog-1")
        self.assert_reported("door-watches")

    def test_ephemeral_nodes_of_a_running_cluster(self):
        self.begin(**{"limit.state": "256KiB"})
        hog, large, small = self.client("hog"), self.client("large"), self.client("small")
        hog.create("/flink")
        for client, name in ((hog, "hog"), (large, "large")):
            client.create(f"/flink/{name}-1")
            client.create(f"/flink/{name}-1/leader")
        large.create("/flink/large-1/leader/data", "x" * 100000)
        self.until_refused(lambda number: hog.create(f"/flink/hog-1/leader/{number}", "x" * 600, ephemeral=True), Refused)
        with self.subTest("a large identity's job continues"):
            large.create("/flink/large-1/leader/latch", "x" * 1000)
        with self.subTest("a new cluster starts"):
            small.create("/flink/small-1")
        self.assertRaises(Refused, hog.create, "/flink/hog-2")
        self.assert_reported("state")

    def test_sessions_without_credentials_lock_nobody_out(self):
        self.begin(**{"limit.sessions": 20})
        running = self.client("large")
        for _ in range(120):
            self.client().disconnect()
        self.client("small")
        running.children("/")

    def test_connections_without_credentials_lock_nobody_out(self):
        self.begin(**{"door.connections": 20})
        running = self.client("large")
        for _ in range(19 + RESERVE):
            self.client()
        self.client("small")
        running.children("/")


class Inputs(Case):
    def test_lists_and_the_access_file_hold_ten_thousand_entries(self):
        names = [f"orders-of-the-team-{number}" for number in range(10001)]
        rules = [f"{name} jobmanager team/{name} token-sha256 {hashlib.sha256(name.encode()).hexdigest()}\nfolder team/{name} s3://b/{name}\n"
                 for name in names]
        (self.work / "access").write_text("".join(rules))
        (self.work / "settings.yaml").write_text(
            f"alerts.silence: '{','.join('@team/' + name for name in names)}'\norphans.kubernetes.namespace: {';'.join(names)}\n")
        daemon = Daemon(security_access__file=self.work / "access")
        self.addCleanup(daemon.remove)
        daemon.headers = {"Authorization": f"Bearer {names[-1]}"}
        command = daemon.command
        daemon.command = lambda: [*command(), "--config", str(self.work / "settings.yaml")]
        daemon.start()
        JobManager(daemon, names[-1], "team", checkpoint_dir=f"s3://b/{names[-1]}/checkpoints")
        self.assertEqual(self.session(daemon, "team", names[1000])[0], 403)
        with self.assertRaisesRegex(AssertionError, "no `folder` rule"):
            JobManager(daemon, names[-1], "team", checkpoint_dir=f"s3://b/{names[1000]}")
        (self.work / "observed.yaml").write_text(f"observe.clusters: {','.join(f'team/{name}=http://127.0.0.1:1' for name in names)},last\n")
        daemon.stop()
        done = subprocess.run([*command(), "--config", self.work / "observed.yaml"], capture_output=True, text=True, timeout=BOUND_S)
        self.assertIn("observe.clusters: 'last' is not", done.stdout + done.stderr)

    def orphans(self, text):
        """Allows the heap, beside 16 MiB for any input, four times the size of the file."""
        (self.work / "dump.yaml").write_text(text)
        done = subprocess.run(["prlimit", f"--data={16 * MIB + 4 * len(text)}", CLI, "orphans", "list", "-f", self.work / "dump.yaml"],
                              capture_output=True, text=True, timeout=BOUND_S, env={**os.environ, "HOME": str(self.work)})
        return done.returncode, done.stderr

    def test_yaml_takes_memory_in_proportion_to_its_size(self):
        pod = ("- apiVersion: v1\n  kind: Pod\n  metadata:\n    name: pod-%d\n    namespace: a\n  spec:\n    containers:\n"
               + "    - name: app\n      env:\n      - name: A\n        value: b\n      ports:\n      - containerPort: 80\n" * 10)
        code, message = self.orphans("apiVersion: v1\nitems:\n" + "".join(pod % number for number in range(3000)) + "kind: List\n")
        self.assertEqual(code, 0, message)
        aliases = "a0: &a0 [x, x]\n" + "".join(f"a{level + 1}: &a{level + 1} [{', '.join([f'*a{level}'] * 10)}]\n" for level in range(11))
        for text, problem in ((aliases, "HF_YAML_ALIAS_BYTES"), ("a: " + "[" * 20000 + "]" * 20000, "HF_YAML_DEPTH_MAX")):
            self.assertIn(problem, self.orphans(text)[1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
