"""holdfastd as a door to a real ensemble of ZooKeeper (docs/concepts/zookeeper-endpoint.md): who keeps a session, and who does not."""
import argparse
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
import unittest
import warnings
from pathlib import Path

from tests.door import stand_in
from tests.door.bare import Bare
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.flink import java
from tests.lib.paths import BUILD
from tests.lib.zookeeper import Ensemble, four_letters, library
from tests.lib.zookeeper_client import CLOSE, Client

TIMEOUT_MS = 6000  # of the sessions that end by themselves here
JAVA_MS = 18000
ALIVE = ("broken", "silent")  # "silent" if the machine is too busy to reply to the probe in time
PING = struct.pack(">iii", 8, -2, 11)

world = argparse.Namespace()


def setUpModule():
    folder = tempfile.TemporaryDirectory(prefix="holdfast-door-")
    unittest.addModuleCleanup(folder.cleanup)
    world.work = Path(folder.name)
    world.ensemble = Ensemble(world.work, tick_ms=1000).start()
    unittest.addModuleCleanup(world.ensemble.stop)
    world.door = Door(world.work, world.ensemble.quorum).start()
    unittest.addModuleCleanup(world.door.stop)
    world.watcher = Client(world.ensemble.members[0].port)
    unittest.addModuleCleanup(lambda: world.watcher.close())


def nodes():
    """As the ensemble sees them. A server that was killed or asleep has forgotten who asked before."""
    try:
        return world.watcher.children("/")
    except OSError:
        world.watcher.close()
        world.watcher = Client(world.ensemble.leader().port)
        return world.watcher.children("/")


def is_there(path):
    return path[1:] in nodes()


def verdicts(door, *words):
    return sum(door.metric(f'holdfast_door_clients_gone_total{{verdict="{word}"}}') for word in words)


class Case(unittest.TestCase):
    def setUp(self):
        self.path = "/" + self.id().rsplit(".", 1)[-1]
        self.door = world.door

    def client(self, port=None, session=0, timeout_ms=TIMEOUT_MS):
        """With a node of its own, if the session is new."""
        client = Client(port or self.door.door_port, session, timeout_ms)
        self.addCleanup(client.close)
        if session == 0:
            client.create(self.path, ephemeral=True)
        return client

    def leader(self, timeout_ms=40000):
        """A client that has published its address, and its RPC port."""
        client = Client(self.door.door_port, timeout_ms=timeout_ms)
        self.addCleanup(client.close)
        return client, stand_in.publish(self, client, self.path)

    def gone(self, verdict, action):
        """Runs the action that ends one client's connection, and waits for the verdict, or for one of several."""
        words = (verdict,) if isinstance(verdict, str) else verdict
        before = verdicts(self.door, *words)
        action()
        wait_until(lambda: verdicts(self.door, *words) == before + 1, 20,
                   lambda: f"the verdict {verdict}; the log ends with {self.door.log_text()[-500:]}")

    def assert_lives(self, client):
        """Its session can be resumed, with its node."""
        again = self.client(world.ensemble.members[0].port, client.session)
        self.assertEqual(again.owner(self.path), client.session)


class Killed(Case):
    def test_a_killed_leader_loses_its_nodes_before_its_session_times_out(self):
        took = []
        for _ in range(6):  # on each server twice
            holder, _ = stand_in.start(self, "127.0.0.1", self.door.door_port, self.path)
            wait_until(lambda: is_there(self.path), 10, "the node")
            start = time.monotonic()
            holder.kill()
            holder.wait()
            wait_until(lambda: not is_there(self.path), 10, "the node to go", poll=0.005)  # the session's timeout is 20 s or more
            took.append(time.monotonic() - start)
        print(f"after kill -9 a node is gone in {sorted(round(one * 1000) for one in took)} ms", file=sys.stderr)
        wait_until(lambda: self.door.metric("holdfast_door_connections") == 0, 10, "the last connection to be released")

        shown = subprocess.run([BUILD / "cli" / "holdfast", "--endpoint", self.door.url, "status"], capture_output=True, text=True, check=True)
        self.assertRegex(shown.stdout, r"door +0 ZooKeeper client\(s\), [1-9]\d* session\(s\) ended\n")

    def test_one_that_leaves_ends_its_session_itself(self):
        self.gone("left", self.client().close)
        client = self.client()
        self.gone("left", lambda: (client._send(CLOSE, b""), client._socket.close()))  # without waiting for the answer
        wait_until(lambda: not is_there(self.path), 10, "the node to go")

    def test_a_session_that_is_resumed_during_the_probing_is_kept(self):
        """Through the proxy and on each server directly. The port closes afterwards, so the old connection's process looks dead."""
        for port in (self.door.door_port, *(member.port for member in world.ensemble.members)):
            ended = self.door.metric("holdfast_door_sessions_ended_total")
            client, rpc = self.leader()
            rpc.paused = True
            client.disconnect()
            client = Client(port, client.session, 40000)
            rpc.close()
            connections = int(port == self.door.door_port)
            wait_until(lambda: self.door.metric("holdfast_door_connections") == connections, 20, "the old connection to be released")
            self.assertEqual(client.owner(self.path), client.session)
            self.assertEqual(self.door.metric("holdfast_door_sessions_ended_total"), ended)
            client.close()
        self.assertGreater(self.door.metric("holdfast_door_sessions_kept_total"), 0)


class Alive(Case):
    """Clients that come back after their connection ended keep their session. test_crash_detection.py has more cases."""

    def test_one_that_got_no_answers(self):
        """Its server hangs, and it closes the connection when its pings get no response, as Java's library does."""
        member = world.ensemble.members[2]
        door = Door(world.work, f"127.0.0.1:{member.port}", "to-one").start()
        self.addCleanup(door.stop)
        self.door = door
        client, _ = self.leader()
        member.process.pause()
        self.addCleanup(member.process.resume)
        end = time.monotonic() + 2
        while time.monotonic() < end:
            client._socket.sendall(PING)
            time.sleep(0.2)
        self.gone(ALIVE, client.disconnect)
        member.process.resume()
        self.assert_lives(client)

    def test_all_of_them_when_the_door_slept(self):
        self.door = Door(world.work, world.ensemble.quorum, "sleeper").start()
        self.addCleanup(self.door.stop)
        client, _ = self.leader()
        client._socket.sendall(PING)
        self.door.process.pause()
        client._socket.sendall(PING)
        client._socket.close()
        time.sleep(1.6)  # long enough to count as a stall
        self.door.process.resume()
        wait_until(lambda: verdicts(self.door, *ALIVE) == 1, 20, lambda: f"the judgement: {self.door.log_text()[-900:]}")
        self.assert_lives(client)

    def test_all_of_them_when_the_door_is_killed_or_stopped(self):
        for end in (self.door.process.kill, self.door.process.stop):
            client = Client(self.door.door_port, timeout_ms=TIMEOUT_MS)
            client.create(self.path, ephemeral=True)
            end()
            self.door.restart()
            self.door.wait_ready()
            again = self.client(session=client.session)
            self.assertEqual(again.owner(self.path), client.session)
            again.close()
            client.close()

    def test_all_of_them_when_a_door_stops_during_a_scan(self):
        """The scanned ZooKeeper never responds, so the exit shows that the daemon has not waited for the scan."""
        with socket.create_server(("127.0.0.1", 0)) as silent:
            quorum = f"127.0.0.1:{silent.getsockname()[1]}"
            door = Door(world.work, world.ensemble.quorum, "last-look", settings={"orphans.zookeeper.quorum": quorum}).start()
            self.addCleanup(door.stop)
            client = self.client(door.door_port, timeout_ms=20000)
            silent.settimeout(60)
            with silent.accept()[0]:
                door.process.child.send_signal(signal.SIGTERM)
                self.assertEqual(door.process.child.wait(60), 0)
            again = self.client(session=client.session)
            self.assertEqual(again.owner(self.path), client.session)
            again.close()

    def test_those_of_a_server_that_is_killed(self):
        clients = [Client(self.door.door_port, timeout_ms=20000) for _ in range(3)]  # one on each server
        for number, client in enumerate(clients):
            client.create(f"{self.path}-{number}", ephemeral=True)
        member = next(member for member in world.ensemble.members[1:] if member.mode() == "follower")
        member.process.kill()
        self.addCleanup(world.ensemble.wait_ready)
        self.addCleanup(member.process.start)
        back = 0
        for number, client in enumerate(clients):
            try:
                client.children("/")
            except OSError:
                back += 1
                client.close()
                client = Client(self.door.door_port, client.session, 20000)  # whichever server's turn it is
            self.assertEqual(client.owner(f"{self.path}-{number}"), client.session)
            client.close()
        self.assertEqual(back, 1)
        for _ in range(3):  # the server that is down does not show
            Client(self.door.door_port).close()


class Libraries(unittest.TestCase):
    """ZooKeeper's Java client closes a silent connection by itself, and resumes its session on a new one."""

    def test_a_living_client_goes_on_with_its_session(self):
        """Three of them at once, for the time that it takes: one sleeps, one has a server that sleeps, one a door that does."""
        follower = next(member for member in world.ensemble.members if member.mode() == "follower")
        servers = [follower, *(member for member in world.ensemble.members if member is not follower)]  # a door begins with the first
        names = ("client", "server", "proxy")
        doors = {name: Door(world.work, ",".join(f"127.0.0.1:{member.port}" for member in servers), name).start() for name in names}
        clients = {}
        for name, door in doors.items():
            self.addCleanup(door.stop)
            if name != "server":
                four_letters(door.door_port, "ruok")  # the next one gets a server that stays awake
            clients[name] = self.holder(door, "/java-" + name)
        sessions = {name: self.ask(client) for name, client in clients.items()}
        for client in clients.values():  # all JVMs have started now; each session's timeout starts again
            self.ask(client)
        sleepers = (clients["client"], follower.process.child, doors["proxy"].process.child)
        for sleeper in sleepers:
            sleeper.send_signal(signal.SIGSTOP)
            self.addCleanup(sleeper.send_signal, signal.SIGCONT)
        time.sleep(JAVA_MS / 1000 * 0.72)  # after two thirds it gives up, and the session lives for one more
        for sleeper in sleepers:
            sleeper.send_signal(signal.SIGCONT)
        for name, client in clients.items():
            with self.subTest(name):
                self.assertEqual(self.ask(client), sessions[name])
                self.assertEqual(verdicts(doors[name], "no-address"), 1, doors[name].log_text()[-600:])
                self.assertEqual(doors[name].metric("holdfast_door_sessions_ended_total"), 0)

    def holder(self, door, path):
        client = subprocess.Popen([java(), "-Xmx64m", "-XX:TieredStopAtLevel=1", "-Dlog4j.configuration=none", "-cp", library(),
                                   Path(__file__).parent / "Holder.java", str(door.door_port), path, str(JAVA_MS)],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.addCleanup(client.communicate)
        self.addCleanup(client.kill)
        return client

    @staticmethod
    def ask(client):
        """Its session, and whether its node is there."""
        print(file=client.stdin, flush=True)
        return next(line for line in client.stdout if line.startswith("session "))


class Passed(Case, Bare):
    """What passes through the door, and what does not."""

    def test_administrators_commands(self):
        self.assertEqual(four_letters(self.door.door_port, "ruok"), "imok")
        self.assertIn("Mode: ", four_letters(self.door.door_port, "srvr"))
        connection = self.bare(b"ru", b"ok")
        connection.shutdown(socket.SHUT_WR)  # as `echo ruok | nc -N` does
        self.assertEqual(connection.recv(100), b"imok")

    def test_much_data_in_both_directions(self):
        client = self.client(timeout_ms=40000)
        data = os.urandom(900000).hex()[:900000]
        client.create(self.path + "-large", data)
        self.addCleanup(lambda: self.client(session=client.session).delete(self.path + "-large"))
        self.assertEqual(client.data(self.path + "-large"), data)
        # It asks a hundred times and reads none of the answers at first: they wait with the server, not in the door.
        request = struct.pack(">ii", 77, 4) + struct.pack(">i", len(self.path) + 6) + (self.path + "-large").encode() + b"\0"
        client._socket.sendall((struct.pack(">i", len(request)) + request) * 100)
        status = Path(f"/proc/{self.door.process.pid}/status")
        time.sleep(0.5)
        resident = int(next(line for line in status.read_text().splitlines() if line.startswith("VmRSS")).split()[1])
        self.assertLess(resident, 60000)
        for _ in range(100):
            self.assertEqual(len(client._answer(77)), 4 + 900000 + 68)

    def test_an_ensemble_does_not_lead_clients_past_the_door(self):
        """Curator connects to the servers that it finds in this node."""
        self.assertIn(b"server.1=", self.client(world.ensemble.leader().port).raw("/zookeeper/config"))
        client = Client(self.door.door_port)
        self.addCleanup(client.close)
        self.assertEqual(client.raw("/zookeeper/config"), b"")

    def test_an_expired_session_is_refused_by_the_server(self):
        client = Client(self.door.door_port)
        client.close()
        self.assertEqual(self.client(session=client.session).session, 0)

    def test_frames_that_are_none_end_their_own_connection_alone(self):
        refused = self.door.metric("holdfast_door_connections_refused_total")
        neighbour = self.client()
        hello = struct.pack(">iiqiqi", 44, 0, 0, TIMEOUT_MS, 0, 16) + bytes(16)
        for first in (bytes(4), b"\x7f\xff\xff\xff", b"\x80\0\0\0", b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\x02\0\x01\0\x01\xfc"):
            with self.subTest(first=first):
                self.assert_closed(self.bare(first))
        for then in (bytes(4), struct.pack(">ii", 4, 5), b"\x80\0\0\0"):
            with self.subTest(then=then):
                connection = self.bare(hello)
                self.assertEqual(len(connection.recv(100)), 40)
                connection.sendall(then)
                self.assert_closed(connection)
        self.assertEqual(self.door.metric("holdfast_door_connections_refused_total"), refused + 8)
        connection = self.bare(hello)
        connection.recv(100)
        connection.sendall(struct.pack(">i", 2 ** 31 - 1) + bytes(200000))  # the server's own limit ends this one
        self.assert_closed(connection)
        self.assertEqual(neighbour.owner(self.path), neighbour.session)

    def test_tls_is_refused_by_name(self):
        def refused():
            self.assert_closed(self.bare(b"\x16\x03\x01\x02\0\x01\0\x01\xfc"))
            return "the client uses TLS" in self.door.log_text()
        wait_until(refused, 20, "the line in the log, of which there is one a second")

    def test_half_a_request_of_a_killed_client_is_not_carried_out(self):
        client, rpc = self.leader()
        create = struct.pack(">ii", 9, 1) + client._create(self.path + "-half", "")
        client._socket.sendall((struct.pack(">i", len(create)) + create)[:-4])
        ended = self.door.metric("holdfast_door_sessions_ended_total")
        rpc.close()
        self.gone("killed", client.disconnect)
        wait_until(lambda: self.door.metric("holdfast_door_sessions_ended_total") == ended + 1, 10, "the session to end")
        self.assertFalse(is_there(self.path + "-half"))

    def test_more_clients_than_allowed_are_turned_away(self):
        door = Door(world.work, world.ensemble.quorum, "narrow", settings={"door.connections": 2}).start()
        self.addCleanup(door.stop)
        self.door = door
        clients = [Client(door.door_port) for _ in range(2)]
        with self.assertRaises(OSError), warnings.catch_warnings(action="ignore"):
            Client(door.door_port)
        moved = clients.pop()
        clients.append(Client(door.door_port, moved.session))  # an existing session has a reserve
        moved.disconnect()
        clients.pop().close()
        wait_until(lambda: door.metric("holdfast_door_connections") == 1, 10, "room")
        Client(door.door_port).close()
        clients.pop().close()

    def test_without_a_server_clients_are_told_at_once(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            port = server.getsockname()[1]
        door = Door(world.work, f"127.0.0.1:{port}", "nowhere").start()
        self.addCleanup(door.stop)
        with warnings.catch_warnings(action="ignore"):  # of a socket that nobody has got hold of
            self.assertRaises(OSError, Client, door.door_port)
        self.assertEqual(door.metric("holdfast_door_connections_unserved_total"), 1)
        self.assertIn("event=door.server_failed", door.log_text())


class Settings(unittest.TestCase):
    def check(self, *settings):
        arguments = [argument for setting in settings for argument in ("-D", setting)]
        done = subprocess.run([BUILD / "daemon" / "holdfastd", "--check", *arguments], capture_output=True, text=True, timeout=60, check=False)
        return done.returncode, done.stdout + done.stderr

    def test_what_is_wrong_is_named(self):
        listen, upstream = "door.listen=127.0.0.1:2181", "door.upstream=zk1:2181, zk2,[::1]:2182"
        self.assertEqual(self.check(listen, upstream)[0], 0)
        self.assertEqual(self.check("door.listen=localhost:2181", upstream)[0], 0)
        self.assertEqual(self.check("door.listen=0.0.0.0:2181", upstream, "security.allow-unprotected=true")[0], 0)
        self.assertEqual(self.check(listen)[0], 0)
        for settings, says in (((upstream,), "door.upstream needs door.listen"),
                               (("door.listen=2181",), "door.listen: '2181' is not host:port"),
                               (("door.listen=0.0.0.0:2181",), "security.allow-unprotected"),
                               ((listen, "door.session-timeout-max=1s"), "door.session-timeout-min is greater"),
                               (("door.listen=2181", upstream), "door.listen: '2181' is not host:port"),
                               (("door.listen=0.0.0.0:2181", upstream), "security.allow-unprotected"),
                               ((listen, "door.upstream=zk1:2181/flink"), "path.root"),
                               ((listen, "door.upstream=zk1:none"), "door.upstream: 'none'"),
                               ((listen, "door.upstream=zk1:2181,"), "a host is empty"),
                               ((listen, "door.upstream=" + ",".join(["zk"] * 17)), "more than 16 servers"),
                               ((listen, "door.upstream=127.0.0.1:2181"), "is the address of door.listen")):
            with self.subTest(settings=settings):
                code, output = self.check(*settings)
                self.assertEqual(code, 2, output)
                self.assertIn(says, output)


if __name__ == "__main__":
    unittest.main(verbosity=2)
