"""A ZooKeeper session ends early only if its JobManager is proven dead (docs/concepts/failure-detection.md).

The same cases run in server mode, through a replica that does not lead, and in proxy mode.
"""
import argparse
import re
import tempfile
import unittest
from pathlib import Path

from tests.door import stand_in
from tests.lib import http
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.ports import free_port
from tests.lib.replicas import Replicas
from tests.lib.rpc_port import RpcPort, Sidecar
from tests.lib.zookeeper import Ensemble
from tests.lib.zookeeper_client import Client, leader_information

PATIENCE_S = 20  # less than any session's timeout here, so a node that disappears in this time was deleted early
#: The grace is for plugin sessions. It is shorter than the probing here, so these cases fail if it applies to ZooKeeper sessions.
SETTINGS = {"session.close-grace": "100ms", "door.session-timeout-max": "60s"}
ALIVE = ("broken", "silent")  # "silent" if the machine is too busy to reply to the probe in time
RESETS = 1000

world = argparse.Namespace()


def setUpModule():
    directory = tempfile.TemporaryDirectory(prefix="holdfast-crashes-")
    unittest.addModuleCleanup(directory.cleanup)
    world.work = Path(directory.name)
    world.ensemble = Ensemble(world.work, 1).start()  # the upstream server of the proxy, and the election of the replicas
    unittest.addModuleCleanup(world.ensemble.stop)


class Cases:
    """A subclass provides `host` and `port` of the endpoint, and `url` and `log` of the daemon that serves it."""

    host = "127.0.0.1"

    def setUp(self):
        self.path = f"/{type(self).__name__}-{self.id().rsplit('.', 1)[-1]}"
        self.clients = []

    def connect(self, timeout_ms=stand_in.TIMEOUT_MS, **options):
        client = Client(self.port, timeout_ms=timeout_ms, host=self.host, **options)
        self.addCleanup(client.close)
        self.clients.append(client)
        return client

    def resume(self, client):
        resumed = self.connect(session=client.session, password=client.password)
        self.assertEqual(resumed.session, client.session, "the session has ended")
        return resumed

    def rpc_port(self):
        port = RpcPort()
        self.addCleanup(port.close)
        return port

    def leader(self):
        client = self.connect()
        return client, stand_in.publish(self, client, self.path)

    def log_text(self):
        return self.log.read_text("utf-8", "replace")

    def metric(self, name):
        return int(re.search(rf"(?m)^{re.escape(name)} (\d+)", http.call("GET", f"{self.url}/metrics")[1])[1])

    def probes(self, state):
        return self.metric(f'holdfast_jobmanager_probes{{state="{state}"}}')

    def verdicts(self, session):
        return re.findall(rf"event=door.client_gone .*session={session:#x} verdict=(\S+)", self.log_text())

    def verdict(self, session, number=0):
        """Waits for the verdict on one of the session's connections, and until the daemon has acted on it. A client that resumes
        earlier could save a session that the daemon was about to end."""
        found = wait_until(lambda: self.verdicts(session)[number:], PATIENCE_S, lambda: f"a verdict: {self.log_text()[-900:]}", poll=0.01)
        still_open = sum(client.is_open for client in self.clients)
        wait_until(lambda: self.metric("holdfast_door_connections") == still_open, PATIENCE_S, "the connection to be released", poll=0.01)
        return found[0]

    def assert_kept(self, client, *verdicts):
        self.assertIn(self.verdict(client.session), verdicts)
        resumed = self.resume(client)
        self.assertEqual(resumed.owner(self.path), client.session)
        resumed.close()

    def assert_ended(self, session, number=0):
        self.assertEqual(self.verdict(session, number), "killed")
        observer = self.connect()
        wait_until(lambda: self.path[1:] not in observer.children("/"), PATIENCE_S, "the ephemeral node to be deleted", poll=0.01)

    def test_a_killed_leader_loses_its_session(self):
        process, session = stand_in.start(self, self.host, self.port, self.path)
        self.assertEqual(self.connect().owner(self.path), session)
        process.kill()
        self.assert_ended(session)

    def test_a_leader_killed_after_a_reset_and_a_resume_loses_its_session(self):
        client, port = self.leader()
        client.reset()
        self.assertIn(self.verdict(client.session), ALIVE)
        client = self.resume(client)
        client.raw(self.path)  # as Flink does after it reconnects
        wait_until(lambda: self.probes("reachable") == 1, PATIENCE_S, "a probe for the new connection")
        port.close()
        client.disconnect()
        self.assert_ended(client.session, 1)
        self.assertEqual(self.connect(session=client.session, password=client.password).session, 0)

    def test_a_leader_killed_behind_a_sidecar_loses_its_session(self):
        """A sidecar that is slow to forward or to close gives no proof, so a busy machine may need another attempt."""
        for _ in range(3):
            client, port = self.behind_sidecar()
            port.close()
            client.disconnect()
            if self.verdict(client.session) == "killed":
                break
            self.assert_kept(client, "silent", "unsure")
        self.assert_ended(client.session)

    def test_a_live_leader_behind_a_sidecar_keeps_its_session(self):
        client, _ = self.behind_sidecar()
        client.reset()
        self.assert_kept(client, *ALIVE)

    def behind_sidecar(self):
        client, port = self.connect(), self.rpc_port()
        sidecar = Sidecar(port.port)
        self.addCleanup(sidecar.close)
        client.publish(self.path, sidecar.address)
        stand_in.wait_probed(port)
        wait_until(lambda: self.probes("reachable") == 1, PATIENCE_S, "the probe to succeed")
        return client, port

    def test_a_live_leader_keeps_its_session_after_a_reset(self):
        client, _ = self.leader()
        client.reset()
        self.assert_kept(client, *ALIVE)

    def test_a_live_leader_keeps_its_session_after_an_orderly_close(self):
        client, _ = self.leader()
        client.disconnect()
        self.assert_kept(client, *ALIVE)

    def test_a_live_leader_keeps_its_session_through_many_resets(self):
        """The client reconnects at once, so the new connection races with the probe for the old one."""
        client, _ = self.leader()
        for _ in range(RESETS):
            client.reset()
            client = self.resume(client)
            self.assertEqual(client.owner(self.path), client.session)
        self.assertNotIn("killed", self.verdicts(client.session))

    def test_a_paused_leader_keeps_its_session(self):
        client, port = self.leader()
        port.paused = True
        client.reset()
        self.assert_kept(client, "silent")

    def test_a_port_that_never_worked_is_reported_and_proves_nothing(self):
        client, port = self.connect(), self.rpc_port()
        port.close()
        client.publish(self.path, port.address)
        wait_until(lambda: self.probes("unreachable") == 1, PATIENCE_S, "the metric")
        self.assertEqual(self.probes("reachable"), 0)
        self.assertRegex(self.log_text(), rf"event=probe.unreachable .*address=127.0.0.1:{port.port} result=refused")
        client.disconnect()
        self.assert_kept(client, "unsure")
        wait_until(lambda: self.probes("unreachable") == 0, PATIENCE_S, "the metric to return to 0")

    def test_a_killed_client_without_an_ephemeral_node_keeps_its_session(self):
        client, port = self.connect(), self.rpc_port()
        client.create(self.path, leader_information(port.address))
        client.raw(self.path)
        port.close()
        client.disconnect()
        self.assertEqual(self.verdict(client.session), "no-address")
        self.assertTrue(self.resume(client).children("/"))

    def test_a_killed_client_without_an_address_keeps_its_session(self):
        """A standby JobManager owns only its latch node."""
        client = self.connect()
        client.create(self.path, "127.0.0.1", ephemeral=True)
        client.raw(self.path)
        client.disconnect()
        self.assert_kept(client, "no-address")

    def test_the_address_of_another_session_does_not_count(self):
        """Every TaskManager reads the leader's address, and must keep its session when the leader dies."""
        leader, reader = self.connect(), self.connect()
        port = stand_in.publish(self, leader, f"{self.path}-leader")
        reader.create(self.path, ephemeral=True)
        self.assertEqual(reader.owner(f"{self.path}-leader"), leader.session)
        port.close()
        reader.disconnect()
        self.assert_kept(reader, "no-address")


class OneDaemon(Cases):
    @classmethod
    def upstream(cls):
        return None

    @classmethod
    def start(cls, name, settings):
        door = Door(world.work, cls.upstream(), f"{cls.__name__}-{name}", {**SETTINGS, **settings}).start()
        cls.addClassCleanup(door.stop)
        door.wait_serves()
        return door

    @classmethod
    def setUpClass(cls):
        cls.door = cls.start("default", {})

    def setUp(self):
        super().setUp()
        self.use(self.door)

    def use(self, door):
        self.port, self.url, self.log = door.door_port, door.url, door.work / "holdfastd.log"

    def test_a_live_leader_keeps_its_session_when_the_daemon_was_paused(self):
        client, _ = self.leader()
        self.door.process.pause()
        self.addCleanup(self.door.process.resume)
        client.reset()
        self.door.process.resume()
        self.assert_kept(client, *ALIVE)

    def test_each_of_three_settings_disables_early_ends(self):
        for name, value in (("door.close-ends-session", False), ("session.proof-of-death", False), ("session.close-grace", "0")):
            with self.subTest(name):
                self.use(self.start(name, {name: value}))
                client, port = self.connect(), self.rpc_port()
                client.publish(self.path, port.address)
                client.children("/")
                port.close()
                client.disconnect()
                self.assert_kept(client, "no-address")
                self.assertEqual(port.probes, 0)


class ServerMode(OneDaemon, unittest.TestCase):
    def test_a_takeover_ends_only_the_session_of_a_leader_that_was_killed_meanwhile(self):
        door = self.start("takeover", {})
        self.use(door)
        _, killed_port = self.leader()
        alive = self.connect()
        stand_in.publish(self, alive, f"{self.path}-alive")
        wait_until(lambda: self.probes("reachable") == 2, PATIENCE_S, "both probes")
        alive.create(f"{self.path}-written")
        door.process.kill()
        killed_port.close()
        door.process.start()
        door.wait_serves()
        observer = self.connect()
        wait_until(lambda: self.path[1:] not in observer.children("/"), PATIENCE_S, "the ephemeral node to be deleted")
        self.assertEqual(self.resume(alive).owner(f"{self.path}-alive"), alive.session)

    def test_a_short_session_is_left_to_time_out(self):
        client, port = self.connect(timeout_ms=3000), self.rpc_port()
        client.publish(self.path, port.address)
        port.close()
        client.disconnect()
        self.assertEqual(self.verdict(client.session), "short")


class ProxyMode(OneDaemon, unittest.TestCase):
    @classmethod
    def upstream(cls):
        return world.ensemble.quorum


class Relayed(Cases, unittest.TestCase):
    """The client is connected to a replica that does not lead. That replica probes it."""

    @classmethod
    def setUpClass(cls):
        cls.port = free_port()
        cls.replicas = Replicas(world.work, 3, f"file://{world.work}/store", {
            "election": "zookeeper", "election.zookeeper.quorum": world.ensemble.quorum, "door.listen": f"{{host}}:{cls.port}",
            **SETTINGS}, hosts=3)
        cls.addClassCleanup(cls.replicas.stop)
        cls.replicas.start()

    def setUp(self):
        super().setUp()
        self.replicas.wait_ready()
        self.leading = self.replicas.wait_leader()
        standby = next(replica for replica in self.replicas.all if replica is not self.leading)
        self.standby = standby
        self.host, self.url, self.log = standby.host, f"http://{standby.address}", standby.log

        def serves():
            try:
                return self.connect()
            except OSError:
                return None
        wait_until(serves, 60, f"{standby.name} to accept clients").close()

    def test_a_leader_killed_together_with_its_standby_replica_loses_its_session(self):
        _, port = self.leader()
        wait_until(lambda: port.probes >= 2, PATIENCE_S, "the leading replica's probe")
        self.host = self.leading.host
        observer = self.connect()
        observer.create(f"{self.path}-written")
        self.standby.process.kill()
        self.addCleanup(self.standby.process.start)
        port.close()
        wait_until(lambda: self.path[1:] not in observer.children("/"), PATIENCE_S, "the ephemeral node to be deleted")

    def test_a_leader_killed_after_a_failover_of_the_replicas_loses_its_session(self):
        client, port = self.leader()
        self.leading.process.kill()
        self.addCleanup(self.leading.process.start)
        self.replicas.wait_leader(besides=self.leading)
        self.assertIn(self.path[1:], client.children("/"))
        port.close()
        client.disconnect()
        self.assert_ended(client.session)


if __name__ == "__main__":
    unittest.main(verbosity=2)
