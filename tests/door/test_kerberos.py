"""Clients that prove to holdfastd by Kerberos who they are (docs/concepts/zookeeper-endpoint.md): a real KDC, and ZooKeeper's client as Flink brings it."""
import os
import socket
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

from tests.door import test_standbys
from tests.lib import maven
from tests.lib.door import SecuredDoor
from tests.lib.failure import Failure, wait_until
from tests.lib.flink import java
from tests.lib.kerberos import REALM, Kdc
from tests.lib.paths import BUILD
from tests.lib.zookeeper_client import AUTH_FAILED, NO_AUTH, Client, Refused, _text

HERE = Path(__file__).resolve().parent

SERVICE = "zookeeper/localhost"  # what 127.0.0.1 is called
USERS = ("orders/localhost", "billing", "stranger")
ACCESS = f"""ops admin * token ops-token-0123456789
orders jobmanager default/orders kerberos orders/*@{REALM}
billing jobmanager default/billing kerberos billing@{REALM}
"""
SASL = 102


class Caller:
    """A process with ZooKeeper's client, which knows who it is by a keytab; user None: it has none."""

    def __init__(self, world, servers, user=None, options=()):
        self.log = world.work / f"caller-{len(list(world.work.glob('caller-*.log')))}.log"
        login = []
        if user:
            jaas = self.log.with_suffix(".jaas")
            jaas.write_text(f"""Client {{
  com.sun.security.auth.module.Krb5LoginModule required
  useKeyTab=true storeKey=true keyTab="{world.kdc.keytab_of(user)}" principal="{user}@{REALM}";
}};
""", "utf-8")
            login = [f"-Djava.security.auth.login.config={jaas}", *world.kdc.java_options]
        command = [java(), "-Xmx64m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", *login, *options, "-cp", world.class_path, "Caller", servers]
        with open(self.log, "wb") as out:
            self.child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=out, text=True)
        self.events = []

    def ask(self, *words):
        print(*words, file=self.child.stdin, flush=True)
        for line in self.child.stdout:
            kind, _, rest = line.strip().partition(" ")
            if kind == "answer":
                return rest
            self.events.append(rest)
        raise Failure(f"the client has ended; its log: {self.log.read_text('utf-8', 'replace')[-2000:]}")

    def stop(self):
        self.child.kill()
        self.child.communicate()


class Recorder(threading.Thread):
    """Passes one connection on to a port, and keeps what the client says."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self._to = port
        self.said = b""
        self.start()

    def run(self):
        with self.listener, self.listener.accept()[0] as client, socket.create_connection(("127.0.0.1", self._to)) as server:
            back = threading.Thread(target=self._back, args=(server, client), daemon=True)
            back.start()
            while data := client.recv(65536):
                self.said += data
                server.sendall(data)
            server.shutdown(socket.SHUT_WR)
            back.join()

    @staticmethod
    def _back(server, client):
        while data := server.recv(65536):
            client.sendall(data)

    def tokens(self):
        """Those of SASL, with their sizes."""
        at, found = 0, []
        while at + 12 <= len(self.said):
            size = int.from_bytes(self.said[at:at + 4], "big")
            if int.from_bytes(self.said[at + 8:at + 12], "big") == SASL:
                found.append(self.said[at + 12:at + 4 + size])
            at += 4 + size
        return found


class World:
    """A KDC, and the client's classes."""

    def __init__(self, test):
        folder = tempfile.TemporaryDirectory(prefix="holdfast-kerberos-")
        test.addClassCleanup(folder.cleanup)
        self.work = Path(folder.name)
        os.environ["KRB5RCACHEDIR"] = str(self.work)  # what the daemons' library has seen, otherwise in /var/tmp
        self.kdc = Kdc(self.work, [SERVICE, *USERS])
        test.addClassCleanup(self.kdc.stop)
        self.kdc.start()
        lib = maven.flink_lib(maven.flink_version("1.20"))
        jars = [str(path) for pattern in ("flink-shaded-zookeeper-3*", "slf4j-api*", "log4j-*") for path in lib.glob(f"{pattern}.jar")]
        subprocess.run(["javac", "-cp", ":".join(jars), "-d", self.work / "classes", HERE / "Caller.java"], check=True)
        self.class_path = ":".join([str(self.work / "classes"), *jars])

    def access(self, text=ACCESS):
        (self.work / "access").write_text(text)
        return str(self.work / "access")

    def settings(self):
        return {"security.access-file": self.access(), "door.credentials": "true", "door.kerberos.keytab": str(self.kdc.keytab_of(SERVICE))}


class Kerberos(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.world = World(cls)
        cls.door = SecuredDoor(cls.world.work, settings=cls.world.settings()).start()
        cls.addClassCleanup(cls.door.stop)
        with Client(cls.door.door_port) as ops:
            ops.prove("ops:ops-token-0123456789")
            for path in ("/flink", "/flink/orders", "/flink/billing"):
                ops.create(path)

    def caller(self, user=None, door=None, port=None):
        caller = Caller(self.world, f"127.0.0.1:{port or (door or self.door).door_port}", user)
        self.addCleanup(caller.stop)
        return caller

    def other(self, name, settings, environment=None):
        """Another holdfastd, on a store of its own."""
        door = SecuredDoor(self.world.work, name=name, settings={**self.world.settings(), **settings})
        before = dict(os.environ)
        os.environ.update(environment or {})
        self.addCleanup(door.stop)
        try:
            return door.start()
        finally:
            os.environ.clear()
            os.environ.update(before)

    def refused(self, door, token, reason):
        """Tries again: the log has one refusal a second."""
        def said():
            client = Client(door.door_port)
            try:
                client._call(SASL, token)
            except Refused as refused:
                self.assertEqual(refused.code, AUTH_FAILED)
                self.assertEqual(client._socket.recv(1), b"")
            finally:
                client._socket.close()
            return reason in door.log_text()
        wait_until(said, 20, lambda: f"the log to say {reason}: {door.log_text()[-600:]}", poll=0.2)

    def test_each_principal_gets_at_its_clusters(self):
        for user, orders, billing in (("orders/localhost", "0", "NOAUTH"), ("billing", "NOAUTH", "0"), ("stranger", "NOAUTH", "NOAUTH"), (None, "NOAUTH", "NOAUTH")):
            with self.subTest(user):
                caller = self.caller(user)
                self.assertEqual((caller.ask("read", "/flink/orders"), caller.ask("read", "/flink/billing")), (orders, billing), caller.log.read_text())
                self.assertEqual("SaslAuthenticated" in caller.events, user is not None)
        self.assertIn(f"principal=\"stranger@{REALM}\" known=\"no: the principal matches no rule in security.access-file\"", self.door.log_text())

    def test_a_changed_access_file_holds_for_open_connections(self):
        self.addCleanup(self.world.access)
        stranger = self.caller("stranger")
        self.assertEqual(stranger.ask("read", "/flink/orders"), "NOAUTH")
        self.world.access(ACCESS + f"new read-only default/orders kerberos stranger@{REALM}\n")
        wait_until(lambda: stranger.ask("read", "/flink/orders") == "0", 30, "the new line to hold")

    def test_nodes_can_be_for_their_creator_alone(self):
        orders = self.caller("orders/localhost")
        self.assertEqual(orders.ask("own", "/flink/orders/mine"), "/flink/orders/mine")
        self.assertEqual(orders.ask("owner", "/flink/orders/mine"), f"sasl:orders/localhost@{REALM}")
        self.assertEqual(orders.ask("read", "/flink/orders/mine"), "0")
        with Client(self.door.door_port) as ops:
            ops.prove("ops:ops-token-0123456789")
            with self.assertRaises(Refused) as refused:
                ops.raw("/flink/orders/mine")
        self.assertEqual(refused.exception.code, NO_AUTH)

    def test_a_token_is_good_once_and_not_for_long(self):
        recorder = Recorder(self.door.door_port)
        self.assertEqual(self.caller("orders/localhost", port=recorder.port).ask("read", "/flink/orders"), "0")
        ticket = recorder.tokens()[0]
        self.refused(self.door, ticket, "Kerberos: Request is a replay")
        short = self.world.work / "short.conf"
        short.write_text(self.world.kdc.config.read_text().replace("[libdefaults]", "[libdefaults]\n    clockskew = 1"))
        late = self.other("late", {}, {"KRB5_CONFIG": str(short), "KRB5RCACHENAME": "none:"})
        self.refused(late, ticket, "Clock skew too great")

    def test_what_is_no_token_ends_its_connection_only(self):
        orders = self.caller("orders/localhost")
        self.assertEqual(orders.ask("read", "/flink/orders"), "0")
        for token, reason in ((b"", "it may be using DIGEST-MD5"), (b"x" * 70, "Kerberos: "), (b"\x60\x82\xff\xff" + bytes(60), "Kerberos: "),
                              (os.urandom(200000), "token is too large")):
            with self.subTest(len(token)):
                self.refused(self.door, _text(token), reason)
        self.assertEqual(orders.ask("read", "/flink/orders"), "0")

    def test_a_client_that_cannot_be_known_is_told(self):
        keytab = self.world.work / "damaged.keytab"
        data = self.world.kdc.keytab_of(SERVICE).read_bytes()
        keytab.write_bytes(data[:60] + bytes(byte ^ 0x55 for byte in data[60:]))  # the names stay, the keys do not
        for name, settings, reason in (("other-key", {"door.kerberos.keytab": str(keytab)}, "Kerberos: "),
                                       ("no-key", {"door.kerberos.keytab": ""}, "set door.kerberos.keytab")):
            with self.subTest(name):
                door = self.other(name, settings)
                caller = self.caller("orders/localhost", door)
                self.assertEqual(caller.ask("read", "/flink"), "AUTHFAILED")
                self.assertIn("AuthFailed", caller.events)
                self.assertIn(reason, door.log_text())

    def test_settings_are_checked_before_the_start(self):
        keytab = str(self.world.kdc.keytab_of(SERVICE))
        empty = self.world.work / "empty.keytab"
        empty.write_bytes(b"\x05\x02")
        for settings, reason in (
                ({"door.kerberos.keytab": "/none.keytab"}, "door.kerberos.keytab: /none.keytab: No such file"),
                ({"door.kerberos.keytab": str(empty)}, f"door.kerberos.keytab: {empty}"),
                ({"door.kerberos.keytab": keytab, "door.kerberos.principal": f"kafka/localhost@{REALM}"}, f"{keytab} has no key for kafka/localhost@{REALM}"),
                ({"door.kerberos.principal": "zookeeper/localhost"}, "door.kerberos.principal needs door.kerberos.keytab"),
                ({"door.kerberos.keytab": keytab, "door.upstream": "127.0.0.1:1"}, "door.kerberos.keytab requires door.listen without door.upstream")):
            with self.subTest(reason):
                options = [f"-D{key}={value}" for key, value in {"store": f"file://{self.world.work}/none", "door.listen": "127.0.0.1:0", **settings}.items()]
                done = subprocess.run([BUILD / "daemon" / "holdfastd", "--check", *options], capture_output=True, text=True)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(reason, done.stderr + done.stdout)


class Standbys(test_standbys.Replicated):
    """Three replicas with one keytab."""

    @classmethod
    def setUpClass(cls):
        cls.world = World(cls)
        super().setUpClass()

    @classmethod
    def settings(cls):
        return {"door.kerberos.keytab": str(cls.world.kdc.keytab_of(SERVICE))}

    def test_the_next_leader_knows_who_a_standbys_client_is(self):
        standby = self.standbys[0]
        caller = Caller(self.world, f"{standby.host}:{self.port}", "orders/localhost", [f"-Dzookeeper.server.principal={SERVICE}"])
        self.addCleanup(caller.stop)
        mine = f"{self.path}/mine"
        self.assertEqual(caller.ask("own", mine), mine)
        self.leader.process.kill()
        self.successor()
        self.assertEqual(caller.ask("read", mine), "0")
        self.assertEqual(caller.ask("owner", mine), f"sasl:orders/localhost@{REALM}")
        self.assertEqual(caller.events, ["SyncConnected", "SaslAuthenticated"], "its connection has not broken")
        self.leader.process.start()


if __name__ == "__main__":
    unittest.main(verbosity=2)
