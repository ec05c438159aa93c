"""The failure detector in a real daemon, for plugin sessions and replicas: docs/concepts/failure-detection.md."""
import os
import re
import tempfile
import threading
import time
import unittest
import urllib.parse
from pathlib import Path

from tests.lib.failure import wait_until
from tests.lib.fake_s3 import FakeS3, MemoryStore
from tests.lib.kube import Authority
from tests.lib.ports import free_port
from tests.lib.rpc_port import RpcPort, Sidecar
from tests.lib.zookeeper import ZooKeeper
from tests.rpc.harness import BOUND_S, Daemon, Stream, on_bucket

BASE = "/v1/clusters/default/c"
NEVER = "60s"  # a grace that no test waits for
#: The reason code of an event -> the reason in the log.
LOGGED_REASONS = {"crash": "its process is dead", "disconnected": "its connection was closed", "lost-node": "its host answers neither"}


class Contender:
    """A JobManager as the plugin presents it; without `address`, as plugins did before they named one."""

    def __init__(self, daemon, address=None, base=BASE):
        self.daemon, self.address, self.base, self.sid = daemon, address, base, os.urandom(16).hex()
        assert daemon.call("POST", base + "/sessions", {"session": self.sid, "holder": self.sid, "ttl_ms": 300000})[0] == 200
        self.attach()

    def attach(self):
        query = {"contend": "true", **({"rpc": self.address.split("@")[1]} if self.address else {})}
        self.stream = Stream(self.daemon, f"{self.base}/sessions/{self.sid}/events?{urllib.parse.urlencode(query)}")

    def renew(self, **report):
        return self.daemon.call("POST", f"{BASE}/sessions/{self.sid}/renew?{urllib.parse.urlencode(report)}")

    def peer(self):
        while not (event := self.stream.next("peer", timeout=20))["session"]:
            pass
        return event

    def leads(self):
        return self.daemon.call("GET", BASE + "/leader")[1]["holder"] == self.sid


class Sessions(unittest.TestCase):
    def begin(self, grace=NEVER, **settings):
        self.daemon = Daemon(session_close__grace=grace)
        self.daemon.settings.update(settings)
        self.daemon.start()
        self.addCleanup(lambda: (self.assertEqual(self.daemon.stop(), 0), self.daemon.remove()))
        self.port = self.listening(RpcPort())

    def listening(self, listener):
        self.addCleanup(listener.close)
        return listener

    def pair(self, address):
        self.leader = Contender(self.daemon, address)
        self.granted = self.leader.stream.next("granted")
        self.standby = Contender(self.daemon, self.listening(RpcPort()).address)

    def wait_probes(self, reachable, unreachable=0):
        wanted = {"reachable": reachable, "unreachable": unreachable}
        wait_until(lambda: self.daemon.call("GET", "/v1/status")[1]["probes"] == wanted, BOUND_S, f"probes {wanted}")

    def assert_replaced(self, reason):
        self.standby.stream.next("granted", timeout=30)
        self.assertRegex(self.daemon.log_text(), rf"session\.ended .*session={self.leader.sid} .*{LOGGED_REASONS[reason]}")
        lost = self.daemon.call("GET", BASE + "/events")[1]["events"][-2]
        self.assertEqual((lost["holder"], lost["reason"]), (self.leader.sid, reason))

    def assert_kept(self, seconds=1.5, meanwhile=lambda: None):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            meanwhile()
            self.assertTrue(self.leader.leads())
            time.sleep(0.1)

    def test_a_killed_leader_is_replaced_before_the_grace_ends(self):
        self.begin()
        self.pair(self.port.address)
        self.wait_probes(2)
        self.port.close()
        self.assert_kept(0.3)  # a port may close in an orderly shutdown
        self.leader.stream.close()
        self.assert_replaced("crash")

    def test_an_older_plugin_is_probed_at_its_published_rpc_port(self):
        self.begin()
        self.pair(None)
        fence = {"Holdfast-Session": self.leader.sid, "Holdfast-Fence": str(self.granted["fence"])}
        for component, address in (("a_rest_server", f"http://jm-1:{self.listening(RpcPort()).port}"),
                                   ("dispatcher", f"akka.tcp://flink@jm-1:{self.port.port}/user/rpc/dispatcher_0")):
            body = {"leader_session": self.granted["leader_session"], "address": address}
            self.assertEqual(self.daemon.call("PUT", f"{BASE}/leader/{component}", body, fence)[0], 200)
        wait_until(lambda: self.port.probes, BOUND_S, "a probe")
        self.port.close()
        self.leader.stream.close()
        self.assert_replaced("crash")

    def test_a_kill_behind_a_sidecar_is_proven(self):
        self.begin()
        self.pair(self.listening(Sidecar(self.port.port)).address)
        self.wait_probes(2)
        self.port.close()
        self.leader.stream.close()
        self.assert_replaced("crash")

    def test_a_live_or_paused_leader_outlasts_the_grace(self):
        self.begin(grace="200ms")
        self.pair(self.port.address)
        self.wait_probes(2)
        for self.port.paused in (False, True):
            self.leader.stream.close()
            self.assert_kept(4)
            self.leader.attach()
            self.assertEqual(self.leader.stream.next("granted")["fence"], self.granted["fence"])

    def test_a_port_that_never_worked_proves_nothing_and_is_reported(self):
        for name, close in (("refuses", lambda: self.port.address), ("closes", lambda: self.listening(Sidecar(self.port.port)).address)):
            with self.subTest(name):
                self.begin()
                self.port.close()
                self.pair(close())
                self.wait_probes(1, 1)
                self.assertRegex(self.daemon.log_text(), r"level=warn event=probe\.unreachable client=default/c address=127\.0\.0\.1:\d+")
                self.assertIn(b'holdfast_jobmanager_probes{state="unreachable"} 1', self.daemon.call("GET", "/metrics")[1])
                self.leader.stream.close()
                self.assert_kept()
                self.doCleanups()

    def test_without_evidence_the_grace_decides_and_renewals_restart_it(self):
        self.begin(grace="3s")
        self.pair(None)
        self.leader.stream.close()
        self.assert_kept(4, self.leader.renew)
        self.assert_replaced("disconnected")

    def test_a_grace_of_zero_ends_no_session_early(self):
        self.begin(grace="0")
        self.pair(self.port.address)
        self.wait_probes(2)
        self.port.close()
        self.leader.stream.close()
        self.assert_kept()

    def test_the_standby_proves_a_death_that_the_daemon_cannot_probe(self):
        self.begin(session_proof__of__death="false")
        self.pair(self.port.address)
        self.assertEqual(self.standby.peer(), {"event": "peer", "session": self.leader.sid, "address": self.port.address})
        self.assertNotIn("probes", self.daemon.call("GET", "/v1/status")[1])
        self.standby.renew(peer=self.leader.sid, probe="replied")
        self.leader.stream.close()
        wait_until(lambda: self.standby.renew(peer=self.leader.sid, probe="refused") and self.standby.leads(), 30, "the failover")
        self.assert_replaced("crash")
        self.assertEqual(self.port.probes, 0)

    def lose_the_leader(self, armed=True, **settings):
        """Returns what the standby repeats when the leader's host stops answering it."""
        self.begin(**settings)
        self.pair(self.port.address)
        self.assertEqual(self.leader.peer()["session"], self.standby.peer() and self.standby.sid)
        self.standby.renew(peer=self.leader.sid, probe="replied")
        self.leader.renew(peer=self.standby.sid, probe="replied", **({"lost_node_ms": 2000} if armed else {}))
        return lambda: self.standby.renew(peer=self.leader.sid, probe="unreachable")

    def test_an_armed_leader_that_is_lost_is_replaced_after_its_own_deadline(self):
        report = self.lose_the_leader(session_proof__of__death="false")
        begin = time.monotonic()
        wait_until(lambda: report() and self.standby.leads(), 30, "the failover")
        self.assertGreater(time.monotonic() - begin, 2)
        self.assert_replaced("lost-node")

    def test_a_leader_that_is_not_armed_is_not_lost(self):
        self.assert_kept(3, self.lose_the_leader(armed=False, session_proof__of__death="false"))

    def test_a_leader_whose_host_answers_the_daemon_is_not_lost(self):
        report = self.lose_the_leader()
        self.port.paused = True
        self.assert_kept(4, report)

    def test_a_suspected_leader_is_asked_to_renew_and_stays_if_it_does(self):
        report = self.lose_the_leader(session_proof__of__death="false")
        self.assert_kept(3, lambda: (report(), self.leader.peer(), self.leader.renew(peer=self.standby.sid, lost_node_ms=2000)))

    def test_another_standby_disarms_the_leader(self):
        self.lose_the_leader(session_proof__of__death="false")
        earlier, self.standby = self.standby, Contender(self.daemon, self.listening(RpcPort()).address)
        self.daemon.call("DELETE", f"{BASE}/sessions/{earlier.sid}")
        self.assertEqual(self.standby.peer()["session"], self.leader.sid)
        self.leader.renew(peer=earlier.sid, probe="replied", lost_node_ms=2000)  # was under way
        self.standby.renew(peer=self.leader.sid, probe="replied")
        self.assert_kept(3, lambda: self.standby.renew(peer=self.leader.sid, probe="unreachable"))

    def test_a_delayed_promise_does_not_override_its_withdrawal(self):
        report = self.lose_the_leader(session_proof__of__death="false")
        self.leader.renew(report=8, peer=self.standby.sid, probe="unreachable")
        self.leader.renew(report=7, peer=self.standby.sid, probe="replied", lost_node_ms=2000)
        self.assert_kept(3, report)

    def revision(self):
        """After everything that the daemon has submitted is durable."""
        self.daemon.call("GET", BASE + "/leader")
        return self.daemon.call("GET", "/v1/status")[1]["revision"]

    def take_over(self, meanwhile=lambda: None):
        """A restart leaves the daemon with as little as a standby replica has."""
        self.revision()
        self.daemon.kill()
        meanwhile()
        self.daemon.start()
        self.standby.attach()

    def test_a_crash_during_a_takeover_is_proven(self):
        self.begin()
        self.pair(self.port.address)
        self.wait_probes(2)
        self.take_over(self.port.close)
        self.assert_replaced("crash")

    def test_the_standby_proves_a_crash_during_a_takeover(self):
        self.lose_the_leader(session_proof__of__death="false")
        self.take_over()
        wait_until(lambda: self.standby.renew(peer=self.leader.sid, probe="refused") and self.standby.leads(), 30, "the failover")
        self.assert_replaced("crash")

    def test_a_takeover_keeps_a_live_leader_and_writes_nothing_for_it(self):
        self.lose_the_leader()
        self.wait_probes(2)
        self.take_over()
        before = self.revision()
        self.assert_kept(3)
        self.leader.attach()
        self.wait_probes(2)
        self.leader.renew(peer=self.standby.sid, probe="replied", lost_node_ms=2000)
        self.assertEqual(self.revision(), before)

    def test_a_port_that_never_worked_proves_nothing_after_a_takeover(self):
        self.begin()
        self.port.close()
        self.pair(self.port.address)
        self.wait_probes(1, 1)
        self.take_over()
        self.assert_kept(3)

    def test_a_leader_that_is_lost_with_the_leading_replica_is_replaced(self):
        report = self.lose_the_leader(session_proof__of__death="false")
        self.take_over()
        begin = time.monotonic()
        wait_until(lambda: report() and self.standby.leads(), 30, "the failover")
        self.assertGreater(time.monotonic() - begin, 3)
        self.assert_replaced("lost-node")

    def test_an_acknowledged_withdrawal_survives_the_replica(self):
        report = self.lose_the_leader(session_proof__of__death="false")
        self.assertEqual(self.leader.renew(peer=self.standby.sid, probe="unreachable")[0], 200)
        self.daemon.kill()
        self.daemon.start()
        self.standby.attach()
        self.assert_kept(4.5, report)

    def test_a_leader_stays_armed_until_the_store_has_its_withdrawal(self):
        """The next replica would replace a leader that is cut off together with this one, and has been released from its promise."""
        bucket, may_write = self.enterContext(FakeS3(MemoryStore())), threading.Event()
        self.lose_the_leader(session_proof__of__death="false", timeout_request="1s", **on_bucket(bucket))
        self.revision()
        self.addCleanup(may_write.set)

        def delay(message):
            if message.method == "PUT" and "/log/" in message.path:
                may_write.wait(BOUND_S)
        bucket.server.before_request = delay
        self.assertEqual(self.leader.renew(peer=self.standby.sid, probe="replied", lost_node_ms=2000)[0], 200)
        self.assertNotEqual(self.leader.renew(peer=self.standby.sid, probe="unreachable")[0], 200)
        may_write.set()
        wait_until(lambda: self.leader.renew(peer=self.standby.sid, probe="unreachable")[0] == 200, BOUND_S, "the withdrawal")

    def test_a_successor_at_the_same_address_is_not_taken_for_the_leader(self):
        for base, reason in ((BASE, "crash"), ("/v1/clusters/other/c", "disconnected")):
            with self.subTest(reason):
                self.begin(grace="1s")
                self.pair(self.port.address)
                self.wait_probes(2)
                self.take_over()
                successor = Contender(self.daemon, self.port.address, base)
                self.assert_replaced(reason)
                successor.stream.close()
                self.doCleanups()

    def test_a_probe_record_ends_with_its_session(self):
        self.begin()
        self.pair(self.port.address)
        self.wait_probes(2)
        for each in (self.standby, self.leader):
            self.daemon.call("DELETE", f"{BASE}/sessions/{each.sid}")
        backup = self.daemon.call("POST", "/v1/backup")[1]
        self.assertIn(b"/clusters/default/c", backup)
        self.assertNotIn(b"/probes/", backup)

    def test_a_malformed_report_is_refused(self):
        self.begin()
        self.pair(self.port.address)
        for report in ({"peer": "x"}, {"peer": self.standby.sid, "lost_node_ms": 5}):
            code, answer, _ = self.leader.renew(**report)
            self.assertEqual((code, answer["status"]), (400, "INVALID"))
        for rpc in ("jm-1", "jm-1:0", "a%2Fb:6123"):
            self.assertEqual(self.daemon.call("GET", f"{BASE}/sessions/{self.leader.sid}/events?rpc={rpc}")[0], 400)


class Replica(Daemon):
    def is_ready(self):
        return "event=election.leader address=127" in self.log_text() or "daemon.serving" in self.log_text()


class Replicas(unittest.TestCase):
    """The lease is 40 s, so only the probe can replace a leader within the bounds here."""

    @classmethod
    def setUpClass(cls):
        cls.work = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.zookeeper = ZooKeeper(cls.work).start()
        cls.addClassCleanup(cls.zookeeper.stop)

    def failover_behind_a_sidecar(self, name, **settings):
        replicas = []
        for _ in range(2):
            port = free_port()
            sidecar = Sidecar(port)
            self.addCleanup(sidecar.close)
            replicas.append(Replica(str(self.work / name), listen=f"127.0.0.1:{port}", advertise=f"127.0.0.1:{sidecar.port}",
                                    election="zookeeper", election_zookeeper_quorum=f"127.0.0.1:{self.zookeeper.port}",
                                    election_zookeeper_path_root=f"/{name}", election_zookeeper_session__timeout="40s", **settings).start())
            self.addCleanup(replicas[-1].remove)
        leader, standby = replicas
        time.sleep(3)  # several probes
        self.assertNotIn("election.leader_dead", standby.log_text())
        leader.kill()
        wait_until(lambda: re.search(r"election\.leader_dead[\s\S]*daemon\.serving", standby.log_text()), 25, "the standby to take over")

    def test_a_killed_replica_behind_a_sidecar_is_replaced_before_its_lease_ends(self):
        self.failover_behind_a_sidecar("plain")

    def test_the_same_on_a_tls_port(self):
        certificate, key = Authority(self.work / "ca").sign("replica", "/CN=replica", "IP:127.0.0.1")
        self.failover_behind_a_sidecar("tls", listen_tls_certificate__file=certificate, listen_tls_key__file=key)


if __name__ == "__main__":
    unittest.main(verbosity=2)
