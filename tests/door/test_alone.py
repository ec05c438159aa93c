"""holdfastd in the place of an ensemble (docs/concepts/zookeeper-endpoint.md): sessions, nodes and bad input, as ZooKeeper's clients see them."""
import os
import re
import socket
import struct
import tempfile
import time
import unittest
from pathlib import Path

from tests.door.bare import Bare
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.replicas import Replicas
from tests.lib.zookeeper import Ensemble, four_letters
from tests.lib.zookeeper_client import Client, Refused, read_frame

TIMEOUT_MS = 6000
HELLO = struct.pack(">iiqiqi", 44, 0, 0, TIMEOUT_MS, 0, 16) + bytes(16)


class Alone(Bare):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="holdfast-alone-")
        cls.addClassCleanup(folder.cleanup)
        cls.work = Path(folder.name)
        cls.door = Door(cls.work).start()
        cls.addClassCleanup(cls.door.stop)
        cls.door.wait_serves()

    def setUp(self):
        self.path = "/" + self.id().rsplit(".", 1)[-1]

    def client(self, *arguments, **options):
        client = Client(self.door.door_port, *arguments, **options)
        self.addCleanup(client.close)
        return client

    def test_a_client_that_went_before_it_was_read_is_told_by_its_address(self):
        connection = self.bare()
        port = connection.getsockname()[1]
        four_letters(self.door.door_port, "srvr")  # so it was accepted, too
        self.door.process.pause()
        self.addCleanup(self.door.process.resume)
        connection.sendall(HELLO)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.close()
        gone = len(self.door.log_text())
        self.door.process.resume()
        wait_until(lambda: "event=door.client_gone" in self.door.log_text()[gone:], 20, "the end of the connection")
        self.assertIn(f"event=door.client_gone client=127.0.0.1:{port} ", self.door.log_text()[gone:])

    def test_sessions_and_nodes_outlive_a_kill_and_a_stop(self):
        client = Client(self.door.door_port, timeout_ms=TIMEOUT_MS)
        self.assertEqual(client.timeout_ms, TIMEOUT_MS)
        client.create(self.path, "kept")
        client.create(self.path + "/mine", ephemeral=True)
        for end in (self.door.process.kill, self.door.process.stop):
            end()
            self.door.restart()
            self.door.wait_serves()
            client._socket.close()
            client = Client(self.door.door_port, client.session, TIMEOUT_MS, client.password)
            self.assertEqual(client.owner(self.path + "/mine"), client.session)
            self.assertEqual(client.data(self.path), "kept")
        client.close()
        self.assertEqual(self.client().children(self.path), [])

    def test_a_session_needs_its_password(self):
        client = self.client()
        self.assertEqual(self.client(client.session, password=b"x" * 16).session, 0)
        self.assertEqual(client.children("/zookeeper"), ["config", "quota"])

    def test_the_replica_that_leads_serves_and_its_successor_knows_all(self):
        ensemble = Ensemble(self.work, 1).start()
        self.addCleanup(ensemble.stop)
        replicas = Replicas(self.work, 2, f"file://{self.work}/shared", {
            "election": "zookeeper", "election.zookeeper.quorum": ensemble.quorum, "door.listen": "127.0.0.1:0"})
        self.addCleanup(replicas.stop)
        replicas.start()

        def port():
            """Of the one that leads, as its log tells."""
            leader = replicas.leader()
            found = re.findall(r"event=door.listening .*port=(\d+)", leader.log.read_text()) if leader else []
            return int(found[-1]) if found else None
        first = wait_until(port, 60, "a replica to serve")
        client = Client(first, timeout_ms=30000)
        client.create("/mine", ephemeral=True)
        replicas.leader().process.kill()
        second = wait_until(lambda: port() not in (None, first) and port(), 60, "the other one to serve")
        client._socket.close()
        again = Client(second, client.session, 30000, client.password)
        self.assertEqual(again.owner("/mine"), client.session)
        again.close()

    def test_a_jobmanager_that_does_not_lead_adds_no_checkpoint(self):
        latch, job = f"{self.path}/leader/latch", f"{self.path}/jobs/{'a' * 32}"
        unfenced = Door(self.work, name="unfenced", settings={"door.flink-fence": False}).start()
        self.addCleanup(unfenced.stop)
        unfenced.wait_serves()
        before = self.door.metric("holdfast_door_fenced_total")
        for door in (self.door, unfenced):
            with Client(door.door_port) as leader, Client(door.door_port) as other:
                for folder in (self.path, f"{self.path}/leader", latch, f"{self.path}/jobs", job, f"{job}/checkpoints"):
                    leader.create(folder)
                leader.create(f"{latch}/_c_1-latch-0000000000", ephemeral=True)
                if door is self.door:
                    with self.assertRaisesRegex(Refused, "-102"):
                        other.create(f"{job}/checkpoints/{1:019}")
                    self.assertRegex(door.log_text(), f"event=door.fenced client=[0-9.:]+ session={other.session:#x} leader={leader.session:#x}")
                    self.assertEqual(door.metric("holdfast_door_fenced_total"), before + 1)
                    leader.create(f"{job}/checkpoints/{1:019}")
                    leader.delete(f"{latch}/_c_1-latch-0000000000")
                other.create(f"{job}/checkpoints/{2:019}")

    def test_a_new_session_deletes_a_running_jobs_checkpoints_only_as_part_of_the_whole_cluster(self):
        job = f"{self.path}/jobs/{'a' * 32}"
        port = self.door.door_port
        with Client(port) as leader, Client(port) as replaced, Client(port) as operator:
            for node in ("", "/leader", "/leader/latch", "/jobgraphs", f"/jobgraphs/{'a' * 32}", "/jobs"):
                leader.create(self.path + node)
            leader.create(f"{self.path}/leader/latch/_c_1-latch-0000000000", ephemeral=True)
            leader.create(job)
            leader.create(f"{job}/checkpoints")
            with self.assertRaisesRegex(Refused, "-102"):
                replaced.delete(f"{job}/checkpoints")
            operator.children(self.path)
            operator.delete(f"{job}/checkpoints")
            self.assertEqual(leader.children(job), [])

    def test_administrators_commands(self):
        self.assertEqual(four_letters(self.door.door_port, "ruok"), "imok")
        self.assertEqual(four_letters(self.door.door_port, "isro"), "rw")
        client = self.client()
        self.assertRegex(four_letters(self.door.door_port, "srvr"),
                         r"^Zookeeper version: 3\.9\.\d+\S*, built on \d\d/\d\d/20\d\d \d\d:\d\d GMT\n"
                         r"Latency min/avg/max: \d+/\d+\.\d/\d+\n(.*\n)+Mode: standalone\nNode count: [1-9]")
        self.assertRegex(four_letters(self.door.door_port, "mntr"), r"(?m)^zk_avg_latency\t\d+\.\d\n(.*\n)+zk_global_sessions\t[1-9]")
        self.assertIn("Holdfast supports ruok", four_letters(self.door.door_port, "kill"))
        connection = self.bare(b"ru", b"ok")
        connection.shutdown(socket.SHUT_WR)  # as `echo ruok | nc -N` does
        self.assertEqual(connection.recv(100), b"imok")
        self.assertTrue(client.children("/"))

    def test_frames_that_are_none_end_their_own_connection_alone(self):
        neighbour = self.client()
        for first in (bytes(4), b"\x7f\xff\xff\xff", b"\x80\0\0\0", b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\x02\0\x01\0\x01\xfc"):
            with self.subTest(first=first):
                self.assert_closed(self.bare(first))
        for then in (bytes(4), struct.pack(">ii", 4, 5), b"\x80\0\0\0", struct.pack(">i", 2 ** 21) + bytes(200000)):
            with self.subTest(then=then[:8]):
                connection = self.bare(HELLO)
                self.assertEqual(len(connection.recv(100)), 40)
                connection.sendall(then)
                self.assert_closed(connection)
        self.assertTrue(neighbour.children("/"))

    def test_unknown_and_broken_requests_are_answered(self):
        client = self.client()
        for kind, body, code in ((4711, b"", -6), (1, b"\0\0\0\x7fabc", -5), (4, struct.pack(">i", -5), -5)):
            with self.subTest(kind=kind), self.assertRaises(Refused) as refused:
                client._call(kind, body)
            self.assertEqual(refused.exception.code, code)
        self.assertTrue(client.children("/"))

    def test_much_data_and_answers_that_nobody_reads(self):
        client = self.client()
        data = os.urandom(450000).hex()
        client.create(self.path, data)
        self.assertEqual(client.data(self.path), data)
        request = struct.pack(">ii", 77, 4) + struct.pack(">i", len(self.path)) + self.path.encode() + b"\0"
        client._socket.sendall((struct.pack(">i", len(request)) + request) * 200)
        status = Path(f"/proc/{self.door.process.pid}/status")
        time.sleep(0.5)
        resident = int(next(line for line in status.read_text().splitlines() if line.startswith("VmRSS")).split()[1])
        self.assertLess(resident, 80000)
        for _ in range(200):
            self.assertEqual(len(client._answer(77)), 4 + 900000 + 68)

    def test_clients_fill_the_state_to_its_limit_and_no_further(self):
        door = Door(self.work, name="full", settings={"limit.state": "1MiB"}).start()
        self.addCleanup(door.stop)
        door.wait_serves()
        with Client(door.door_port) as client:
            with self.assertRaisesRegex(Refused, "-7"):
                for number in range(100):
                    client.create(f"/{number}", "x" * 100000)
            self.assertEqual(len(client.children("/")), 1 + 9)  # /zookeeper, and what fits 95 % of 1 MiB
            client.delete("/0")
            client.create("/0", "x" * 100000)

    def test_requests_are_answered_in_their_order(self):
        """Writes, reads and refusals, none of which waits for the one before."""
        connection = self.bare(HELLO)
        read_frame(connection)
        path = struct.pack(">i", len(self.path)) + self.path.encode()
        create = Client._create(self.path, "x")
        frames = b""
        for xid in range(1, 600):
            kind, body = ((1, create), (4, path + b"\0"), (5, path + struct.pack(">i", 1) + b"y" + struct.pack(">i", -1)))[xid % 3]
            frames += struct.pack(">iii", 8 + len(body), xid, kind) + body
        connection.sendall(frames)
        answers = [struct.unpack_from(">iqi", read_frame(connection), 4) for _ in range(1, 600)]
        self.assertEqual([xid for xid, _, _ in answers], list(range(1, 600)))
        self.assertEqual([zxid for _, zxid, _ in answers], sorted(zxid for _, zxid, _ in answers))
        self.assertEqual([code for _, _, code in answers[:6]], [-101, -101, 0, 0, 0, -110])


if __name__ == "__main__":
    unittest.main(verbosity=2)
