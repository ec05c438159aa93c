"""Clients of replicas that do not lead (docs/concepts/zookeeper-endpoint.md): their connections outlive the leading one, and nothing is lost or done twice."""
import contextlib
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

from tests.lib import http
from tests.lib.failure import wait_until
from tests.lib.kube import Authority
from tests.lib.paths import BUILD
from tests.lib.ports import free_port
from tests.lib.replicas import Replicas
from tests.lib.zookeeper import Ensemble
from tests.lib.zookeeper_client import CREATE, GET_CHILDREN, GET_DATA, Client, Refused, _text

EXISTS, SEQUENTIAL = 3, 2
TIMEOUT_MS = 30000
LEASE_MS = 4000


class Writer(threading.Thread):
    """Creates numbered nodes, one after the other, on one connection that must not break."""

    def __init__(self, client, folder):
        super().__init__(daemon=True)
        self.client, self.folder = client, folder
        self.made, self.error, self.longest = [], None, 0
        self.ends = threading.Event()

    def run(self):
        try:
            while not self.ends.is_set():
                begin = time.monotonic()
                answer = self.client._call(CREATE, Client._create(f"{self.folder}/n", "x", SEQUENTIAL))
                self.made.append(answer[4:].decode())
                self.longest = max(self.longest, time.monotonic() - begin)
        except (OSError, Refused) as error:
            self.error = error

    def end(self):
        self.ends.set()
        self.join(60)


class Replicated(unittest.TestCase):
    """Three replicas with an election. All have the same port for clients, as on machines of their own."""

    tls = None
    headers = None

    @classmethod
    def settings(cls):
        return {}

    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="holdfast-standbys-")
        cls.addClassCleanup(folder.cleanup)
        cls.work = Path(folder.name)
        cls.ensemble = Ensemble(cls.work, 1).start()
        cls.addClassCleanup(cls.ensemble.stop)
        cls.port = free_port()
        cls.replicas = Replicas(cls.work, 3, f"file://{cls.work}/store", {
            "election": "zookeeper", "election.zookeeper.quorum": cls.ensemble.quorum,
            "election.zookeeper.session-timeout": f"{LEASE_MS}ms", "door.listen": f"{{host}}:{cls.port}",
            **cls.settings()}, hosts=3)
        cls.addClassCleanup(cls.replicas.stop)
        for replica in cls.replicas.all:
            replica.tls, replica.headers = cls.tls, cls.headers
        cls.replicas.start()

    def setUp(self):
        self.path = "/" + self.id().rsplit(".", 1)[-1]
        self.leader = self.replicas.wait_leader()
        self.replicas.wait_ready()
        self.standbys = [replica for replica in self.replicas.all if replica is not self.leader]
        with self.client(self.leader) as client:
            client.create(self.path)

    def client(self, replica, **options):
        """Waits until the replica serves; its session is ended by the test or by its own time."""
        def connected():
            try:
                return Client(self.port, timeout_ms=TIMEOUT_MS, host=replica.host, tls=self.tls, **options)
            except OSError:
                return None
        return wait_until(connected, 60, f"{replica.name} to take clients")

    @staticmethod
    def names(client, path):
        return {f"{path}/{name}" for name in client.children(path)}

    def successor(self):
        return self.replicas.wait_leader(besides=self.leader)

    def write_through(self, fault, times=1):
        """Clients of both standbys write all the time, while `fault` befalls whoever leads. One of the two leads next."""
        for _ in range(times):
            self.leader = self.replicas.wait_leader()
            self.replicas.wait_ready()
            standbys = [replica for replica in self.replicas.all if replica is not self.leader]
            writers = [Writer(self.client(replica), self.path) for replica in standbys for _ in range(3)]
            mine = [writer.client.create(f"{self.path}/of-{writer.client.session:x}", ephemeral=True) for writer in writers]
            self.assertEqual(len(mine), 6)
            for writer in writers:
                writer.start()
            wait_until(lambda: all(len(writer.made) > 20 for writer in writers), 60, "all to write")
            recover = fault(self.leader)
            self.successor()
            counts = [len(writer.made) for writer in writers]
            wait_until(lambda: all(len(writer.made) > count + 20 or writer.error for writer, count in zip(writers, counts)), 60,
                       "all to write on")
            for writer in writers:
                writer.end()
            self.assertEqual([writer.error for writer in writers], [None] * 6)
            made = [path for writer in writers for path in writer.made]
            there = self.names(writers[0].client, self.path)
            self.assertEqual(len(made), len(set(made)))
            self.assertEqual({path for path in there if "/of-" not in path}, set(made))
            self.assertEqual({path for path in there if "/of-" in path},
                             {f"{self.path}/of-{writer.client.session:x}" for writer in writers})
            print(f"{len(made)} writes, the longest took {max(writer.longest for writer in writers) * 1000:.0f} ms", file=sys.stderr)
            for writer in writers:
                writer.client.close()
            recover()
            self.replicas.wait_ready()
            with self.client(self.replicas.wait_leader()) as client:
                for path in self.names(client, self.path):
                    client.delete(path)

    @staticmethod
    def kill(leader):
        leader.process.kill()
        return leader.process.start


class Standbys(Replicated):
    def test_a_drill_warns_that_jobs_can_restart(self):
        done = subprocess.run([BUILD / "cli" / "holdfast", "drill", "--dry-run", "--endpoint", f"http://{self.leader.address}"],
                              capture_output=True, text=True, timeout=60, check=True)
        self.assertIn("tolerate-suspended-connections", done.stderr)

    def test_connections_outlive_a_killed_leader_and_each_write_is_done_once(self):
        self.write_through(self.kill, 3)

    def test_connections_outlive_a_leader_that_sleeps(self):
        def pause(leader):
            leader.process.pause()
            return leader.process.resume
        self.write_through(pause)

    def test_connections_outlive_a_leader_that_is_stopped(self):
        def stop(leader):
            leader.process.child.send_signal(signal.SIGTERM)

            def again():
                leader.process.child.wait(60)
                leader.process.start()
            return again
        self.write_through(stop, 2)

    def test_watches_fire_after_a_change_of_the_leader(self):
        clients = [self.client(replica) for replica in self.standbys]
        with self.client(self.leader) as first:
            first.create(f"{self.path}/data")
        for client in clients:
            self.addCleanup(client.close)
            client._call(GET_DATA, _text(f"{self.path}/data") + b"\1")
            client._call(GET_CHILDREN, _text(self.path) + b"\1")
            with self.assertRaises(Refused):
                client._call(EXISTS, _text(f"{self.path}/later") + b"\1")
        self.leader.process.kill()
        leader = self.successor()
        with self.client(leader) as other:
            other.set(f"{self.path}/data", "new")
            other.create(f"{self.path}/later")
        for client in clients:
            def heard(client=client):
                client.children("/")
                return len(client.events) >= 3
            wait_until(heard, 20, "the watches to fire")
            self.assertEqual(sorted(client.events), sorted([self.path, f"{self.path}/data", f"{self.path}/later"]))
        self.leader.process.start()

    def test_a_session_outlives_the_replica_to_which_its_client_is_connected(self):
        """ZooKeeper's way: the connection breaks, and the client goes on at another replica."""
        own, other = self.standbys
        client = self.client(own)
        client.create(f"{self.path}/mine", ephemeral=True)
        own.process.kill()
        with self.assertRaises(OSError):
            client.children("/")
        client._socket.close()
        time.sleep(1)  # the leading replica must not end the session when its link to the killed replica closes
        again = self.client(other, session=client.session, password=client.password)
        self.addCleanup(again.close)
        self.assertEqual(again.session, client.session)
        self.assertEqual(again.owner(f"{self.path}/mine"), client.session)
        own.process.start()

    def test_a_session_that_went_on_elsewhere_is_not_taken_back(self):
        own, other = self.standbys
        first = self.client(own)
        second = self.client(other, session=first.session, password=first.password)
        self.addCleanup(second.close)
        with self.assertRaises(OSError):
            for _ in range(100):
                first.children("/")
                time.sleep(0.05)
        first._socket.close()
        time.sleep(1)
        self.assertTrue(second.children("/"))

    def test_metrics_count_who_moved(self):
        client = self.client(self.standbys[0])
        self.addCleanup(client.close)
        self.leader.process.kill()
        self.successor()
        self.assertTrue(client.children("/"))
        self.leader.process.start()
        _, text = http.call("GET", f"http://{self.standbys[0].address}/metrics")
        self.assertRegex(text, r"(?m)^holdfast_door_clients_moved_total [1-9]")


class Sealed(Replicated):
    """With TLS. The replicas know each other by their certificate, which all of them have."""

    @classmethod
    def settings(cls):
        authority = Authority(cls.work / "ca")
        certificate, key = authority.sign("replica", "/CN=replica", "DNS:localhost,IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3")
        cls.ca_file = authority.certificate
        cls.tls = ssl.create_default_context(cafile=str(authority.certificate))
        silent = socket.create_server(("127.0.0.1", 0))  # takes connections and never answers
        cls.addClassCleanup(silent.close)
        return {"door.tls": "true", "listen.tls.certificate-file": certificate, "listen.tls.key-file": key,
                "orphans.zookeeper.quorum": f"127.0.0.1:{silent.getsockname()[1]}", "orphans.interval": "1s"}

    def test_connections_outlive_a_killed_leader(self):
        self.write_through(self.kill)

    def test_the_cli_changes_the_tree_through_a_standby(self):
        with self.client(self.leader) as client:
            for path in ("/orders", "/orders/jobs"):
                client.create(self.path + path)
            options = ["--endpoint", f"https://{self.standbys[0].address}", "--ca-file", self.ca_file, "--state-dir", self.work / "state", "--yes"]
            done = subprocess.run([BUILD / "cli" / "holdfast", "orphans", "clean", "orders", "--from", f"zookeeper:daemon{self.path}", "--standalone",
                                   "--min-age", "1s", "--wait", *options], capture_output=True, text=True, timeout=120, check=False)
            self.assertEqual((done.returncode, client.children(self.path)), (0, []), done.stderr)
            archive, = (self.work / "state/orphans/archives").iterdir()
            options[1] = f"https://{self.standbys[1].address}"
            subprocess.run([BUILD / "cli" / "holdfast", "undo", archive.name, *options], capture_output=True, timeout=120, check=True)
            self.assertEqual(client.children(f"{self.path}/orders"), ["jobs"])

    def test_clients_may_come_until_a_standby_has_ended(self):
        """It waits for its look at a ZooKeeper that does not answer."""
        standby = self.standbys[0]
        self.client(standby).close()
        standby.process.child.send_signal(signal.SIGTERM)

        def ended():
            with contextlib.suppress(OSError):
                Client(self.port, timeout_ms=TIMEOUT_MS, host=standby.host, tls=self.tls, patience_s=5).close()
            return not standby.process.alive()
        wait_until(ended, 60, "the standby to end")
        self.assertEqual(standby.process.child.returncode, 0)
        standby.process.start()


class Credentials(Replicated):
    headers = {"Authorization": "Bearer ops-token-0123456789"}

    @classmethod
    def settings(cls):
        (cls.work / "access").write_text("ops admin * token ops-token-0123456789\n")
        return {"security.access-file": cls.work / "access", "door.credentials": "true", "door.connections": 20, "orphans.zookeeper.quorum": '""'}

    def client(self, replica, **options):
        client = super().client(replica, **options)
        client.prove("ops:ops-token-0123456789")
        return client

    def test_clients_without_credentials_leave_a_standby_open_to_others(self):
        standby = self.standbys[0]
        self.client(standby).close()
        for _ in range(20):
            self.addCleanup(Client(self.port, host=standby.host).disconnect)
        with Client(self.port, host=standby.host) as client:
            client.prove("ops:ops-token-0123456789")
            client.create(f"{self.path}/before", ephemeral=True)
            self.leader.process.child.send_signal(signal.SIGTERM)
            self.successor()
            self.assertEqual(client.children(self.path), ["before"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
