"""The failover history against real daemons: docs/operations/failover-history.md."""
import json
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.lib import messages
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.flink_ha import Znodes
from tests.lib.installation import Installation
from tests.lib.ports import free_port
from tests.lib.zookeeper_client import Client
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager

ORDERS, BILLING, FRESH = "a" * 32, "b" * 32, "c" * 32
SAVEPOINT = {"type": "SAVEPOINT", "post_action": "NONE", "discard_on": []}


def ok(response):
    assert response[0] == 200, response
    return response[1]


def summary(events):
    return [(event["type"], event.get("holder", event.get("job")), event.get("reason", event.get("checkpoint"))) for event in events]


def cli(port, *arguments):
    return subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{port}", *arguments], capture_output=True, text=True, timeout=BOUND_S, check=False)


class Manager(JobManager):
    """Sends the plugin's requests in the plugin's order."""

    def submit(self, job):
        ok(self.call("PUT", f"/graphs/{job}", b"graph", {"Content-Type": "application/octet-stream"}))
        self.start(job)

    def start(self, job):
        ok(self.call("PUT", f"/leader/job-{job}", {"leader_session": self.leader_session, "address": "jobmaster"}))

    def checkpoint(self, job, **more):
        number = ok(self.call("POST", f"/jobs/{job}/counter/reserve", {"count": 1}))["from"]
        ok(self.commit(job, number, **more))
        return number

    def leave(self, headers=None):
        ok(self.daemon.call("DELETE", f"{self.base}/sessions/{self.sid}", headers=headers))


class Plugin(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.daemon = Daemon(session_ttl__min="1s").start()
        cls.addClassCleanup(cls.daemon.remove)

    def setUp(self):
        self.cluster = self.id().split(".")[-1]

    def manager(self, holder, **more):
        return Manager(self.daemon, self.cluster, holder=holder, **more)

    def events(self):
        return ok(self.daemon.call("GET", f"/v1/clusters/default/{self.cluster}/events"))["events"]

    def fail_over(self, leader, holder="next"):
        leader.leave()
        return self.manager(holder).wait_granted()

    def test_a_failover_with_two_jobs_and_repeated_requests(self):
        first = self.manager("jm-0").wait_granted()
        second, bystander = self.manager("jm-1"), self.manager("jm-2")
        for job, count in ((ORDERS, 3), (BILLING, 1)):
            first.submit(job)
            for _ in range(count):
                first.checkpoint(job)
        bystander.leave()
        first.stream.close()
        second.wait_granted()
        for job in (ORDERS, ORDERS, BILLING):
            second.start(job)
        second.submit(FRESH)
        second.checkpoint(FRESH)
        ok(second.commit(ORDERS, second.checkpoint(ORDERS), reserve=2))
        second.checkpoint(ORDERS)
        self.assertEqual(first.commit(BILLING, 2)[0], 409)
        events = self.events()
        self.assertEqual(summary(events), [
            ("leader-elected", "jm-0", None), ("leader-lost", "jm-0", "disconnected"), ("leader-elected", "jm-1", None),
            ("job-resumed", ORDERS, 3), ("job-resumed", BILLING, 1), ("checkpoint-completed", ORDERS, 4)])
        self.assertEqual((events[0]["leaderless_ms"], events[0]["down_ms"], events[2]["leaderless_ms"]), (None, None, 0))
        self.assertGreaterEqual(events[1]["down_ms"], 290, "the grace lies between the last request and the verdict")
        self.assertEqual({event["time_ms"] - event["down_ms"] for event in events[1:]}, {events[1]["last_seen_ms"]})
        self.assertEqual(events[3]["path"], f"file:/ckpt/{ORDERS}/chk-3")
        self.assertRegex(self.daemon.log_text(), rf'session\.ended .*{first.sid} .*holder="?jm-0"? led=true')
        self.assertRegex(self.daemon.log_text(), rf'session\.ended .*{bystander.sid} .*holder="?jm-2"? led=false')
        self.assertRegex(self.daemon.log_text(), rf'leader\.granted .*{second.sid} .*holder="?jm-1')

        table = cli(self.daemon.port, "events", self.cluster, "AAAA").stdout
        self.assertRegex(table, r"(?m)^\d{4}-\S+Z +[\d.]+m?s +leader-lost +jm-0: disconnected \(")
        self.assertIn(f"{ORDERS}: from checkpoint 3\n", table)
        self.assertNotIn(BILLING, table)
        self.assertEqual([cli(self.daemon.port, "events", self.cluster, job).returncode for job in ("typo", FRESH)], [4, 0])
        self.assertEqual(summary(json.loads(cli(self.daemon.port, "events", self.cluster, "-o", "json").stdout)["events"]), summary(events))

    def test_each_end_has_its_reason_and_the_time_without_a_leader(self):
        self.manager("closes").wait_granted().leave()
        self.manager("drilled").wait_granted().leave({"Holdfast-By-Hand": "yes"})
        self.manager("silent", ttl_ms=1000).wait_granted().stream.next("ended")
        last = self.manager("\x1b[2Jlast").wait_granted()
        events = self.events()
        self.assertEqual([event["reason"] for event in events[1::2]], ["closed", "manual", "session-timeout"])
        for lost, elected in zip(events[1::2], events[2::2]):
            self.assertEqual(elected["leaderless_ms"], elected["time_ms"] - lost["time_ms"])
        self.assertNotIn("\x1b", cli(self.daemon.port, "events", self.cluster).stdout)
        ok(last.call("DELETE", ""))
        self.assertEqual(self.events(), events, "the history outlives the cluster's data")

    def test_a_leader_that_never_resumes_the_job_does_not_shorten_its_downtime(self):
        first = self.manager("first").wait_granted()
        first.submit(ORDERS)
        first.checkpoint(ORDERS)
        third = self.fail_over(self.fail_over(first))
        third.start(ORDERS)
        self.fail_over(third).start(ORDERS)
        events = self.events()
        losses = [event["last_seen_ms"] for event in events if event["type"] == "leader-lost"]
        self.assertEqual([event["time_ms"] - event["down_ms"] for event in events if event["type"] == "job-resumed"], [losses[0], losses[2]])

    def test_quarantined_checkpoints_are_skipped_and_nothing_is_guessed(self):
        leader = self.manager("first").wait_granted()
        leader.submit(ORDERS)
        for _ in range(2):
            leader.checkpoint(ORDERS, num_retained=2)
        for number in (2, 1):
            leader = self.fail_over(leader)
            ok(leader.call("POST", f"/jobs/{ORDERS}/checkpoints/{number}/quarantine", {"reason": "cannot be read: gone"}))
            leader.start(ORDERS)
        self.assertEqual([(event["source"], event["checkpoint"], event["skipped"]) for event in self.events() if "source" in event],
                         [("checkpoint", 1, 1), ("unknown", None, 0)])

    def test_a_restore_path_is_not_a_completed_checkpoint(self):
        leader = self.manager("first").wait_granted()
        leader.submit(ORDERS)
        leader = self.fail_over(leader)
        leader.start(ORDERS)  # the adaptive scheduler restores after this
        for _ in range(2):
            ok(leader.commit(ORDERS, 40, properties=SAVEPOINT, reserve=2))
        number = leader.checkpoint(ORDERS)
        ok(leader.commit(BILLING, 70, properties=SAVEPOINT))  # the default scheduler restores first
        leader.submit(BILLING)
        events = self.events()[3:]
        self.assertEqual([(event["job"], event.get("source"), event["checkpoint"]) for event in events],
                         [(ORDERS, "none", None), (ORDERS, "savepoint", 40), (ORDERS, None, number), (BILLING, "savepoint", 70)])
        self.assertEqual([event["down_ms"] is None for event in events], [False, False, False, True])

    def test_a_job_resumes_from_snapshot_0(self):
        leader = self.manager("first").wait_granted()
        ok(leader.commit(ORDERS, 0, started_ms=0, completed_ms=0))
        leader.submit(ORDERS)
        leader = self.fail_over(leader)
        leader.start(ORDERS)
        leader.checkpoint(ORDERS)
        self.assertEqual([(event.get("source"), event["checkpoint"], event.get("skipped")) for event in self.events() if "job" in event],
                         [("checkpoint", 0, 0), ("checkpoint", 0, 0), (None, 1, None)])
        self.assertIn("from checkpoint 0", cli(self.daemon.port, "events", self.cluster).stdout)

    def test_a_selector_may_name_a_field_that_no_event_has(self):
        def select(selector):
            done = cli(self.daemon.port, "events", self.cluster, "-q", "-l", selector)
            return done.returncode, done.stdout, done.stderr

        leader = self.manager("first").wait_granted()
        for selector in ("reason=crash", "job_name=x", "type=job-resumed,source=none"):
            self.assertEqual(select(selector), (0, "", ""))
        self.assertIn(f"unknown reason 'crashed'; {messages.USE_ONE_OF}crash, ", select("reason=crashed")[2])
        code, _, message = select("type=leader-lost,rason=crash")
        self.assertEqual(code, 2)
        known = re.search(f"unknown key 'rason'; {messages.USE_ONE_OF}([a-z_, ]+)", message)[1].split(", ")
        leader.submit(ORDERS)
        self.fail_over(leader).start(ORDERS)
        self.assertEqual(select("reason=closed"), (0, "first\n", ""))
        self.assertLessEqual({key for event in self.events() for key in event}, set(known))

    def test_the_name_of_an_ended_job_leads_to_the_ids(self):
        leader = self.manager("first").wait_granted()
        leader.submit(ORDERS)
        leader = self.fail_over(leader)
        leader.start(ORDERS)
        leader.checkpoint(ORDERS)
        for part in ("graphs", "jobs"):
            ok(leader.call("DELETE", f"/{part}/{ORDERS}"))
        done = cli(self.daemon.port, "events", self.cluster, "orders")
        self.assertEqual(done.returncode, 4)
        self.assertIn(f"are found by ID: {ORDERS};", done.stderr)
        self.assertIn("job-resumed", cli(self.daemon.port, "events", self.cluster, ORDERS).stdout)

    def test_an_unknown_cluster_is_an_error(self):
        done = cli(self.daemon.port, "events", "mistyped")
        self.assertEqual((done.returncode, done.stdout), (4, ""))
        self.assertIn("default/mistyped is not registered and has no events", done.stderr)


class Cost(unittest.TestCase):
    def test_a_commit_is_one_storage_request_and_only_the_first_after_a_failover_is_larger(self):
        def cost(manager, number):
            def totals():
                text = ok(daemon.call("GET", "/metrics")).decode()
                return [sum(map(int, re.findall(rf"(?m)^holdfast_store_{name}_total\S* (\d+)$", text))) for name in ("calls", "sent_bytes")]
            before = totals()
            ok(manager.commit(ORDERS, number))
            return tuple(after - earlier for after, earlier in zip(totals(), before))

        with Daemon(gc_policy="off") as daemon:
            first = Manager(daemon).wait_granted()
            first.submit(ORDERS)
            ok(first.commit(ORDERS, 10))
            # Background work can only add requests.
            ordinary = min(cost(first, number) for number in (11, 12, 13))
            firsts, laters, leader = [], [], first
            for number in (20, 30, 40):
                leader.leave()
                leader = Manager(daemon).wait_granted()
                leader.start(ORDERS)
                firsts.append(cost(leader, number))
                laters.append(cost(leader, number + 1))
            self.assertEqual((ordinary[0], min(firsts)[0]), (1, 1))
            self.assertGreater(min(firsts)[1], ordinary[1])
            self.assertEqual(min(laters), ordinary)


class Replicas(unittest.TestCase):
    def test_events_survive_the_kill_of_the_leading_replica(self):
        with tempfile.TemporaryDirectory() as work:
            installation = Installation(work, nodes=1, session_ms=4000).start()
            try:
                self.fail_over_across_a_kill(installation.replicas)
            finally:
                installation.stop()

    def fail_over_across_a_kill(self, replicas):
        api = Daemon()  # only its client is used
        self.addCleanup(api.remove)
        replica = replicas.wait_leader()
        api.port = replica.port
        first = Manager(api, holder="jm-0").wait_granted()
        first.submit(ORDERS)
        first.checkpoint(ORDERS)
        first.leave()
        second = Manager(api, holder="jm-1").wait_granted()
        second.start(ORDERS)
        before = ok(api.call("GET", second.base + "/events"))["events"]
        replica.process.kill()
        api.port = replicas.wait_leader(besides=replica).port
        wait_until(lambda: api.call("GET", second.base + "/events")[0] == 200, BOUND_S, "the next replica to serve")
        second.start(ORDERS)  # as after a lost response
        second.checkpoint(ORDERS)
        after = ok(api.call("GET", second.base + "/events"))["events"]
        self.assertEqual((len(before), after[:-1]), (4, before))
        self.assertEqual(summary(after[-1:]), [("checkpoint-completed", ORDERS, 2)])


class StockFlink(unittest.TestCase):
    #: The latch, a job's address, its checkpoints and a checkpoint's lock, by Flink version.
    LAYOUTS = {"1.13": ("leaderlatch/dispatcher_lock", "leader/{}/job_manager_lock", "checkpoints/{}", ""),
               "1.14": ("leader/dispatcher/latch", "jobs/{}/leader/connection_info", "jobs/{}/checkpoints", ""),
               "1.15": ("leader/latch", "leader/{}/connection_info", "jobs/{}/checkpoints", "/locks"),
               "team/2.0": ("leader/latch", "leader/job-{}/connection_info", "jobs/{}/checkpoints", "/locks")}

    def door(self, upstream=None):
        work = tempfile.TemporaryDirectory()
        self.addCleanup(work.cleanup)
        door = Door(Path(work.name), upstream)
        self.addCleanup(door.stop)
        door.start()
        return door

    def events(self, door, cluster):
        return subprocess.run([*door.cli(), "-n", "default", "events", cluster, "-o", "json"], capture_output=True, text=True, timeout=BOUND_S, check=False)

    def test_server_mode_with_the_nodes_of_each_flink_version(self):
        door = self.door()
        door.wait_serves()
        for cluster, layout in self.LAYOUTS.items():
            with self.subTest(cluster):
                self.fail_over(door, cluster, *(f"/flink/{cluster}/{form.format(ORDERS)}" for form in layout[:3]), layout[3])
                events = json.loads(self.events(door, cluster).stdout)["events"]
                self.assertEqual([(kind, fact) for kind, _, fact in summary(events)], [
                    ("leader-elected", None), ("leader-lost", "closed"), ("leader-elected", None), ("job-resumed", 7), ("checkpoint-completed", 9),
                    ("leader-lost", "released"), ("leader-elected", None), ("leader-lost", "manual")])
                self.assertEqual(events[3]["skipped"], 1)
                self.assertIn("127.0.0.1", events[0]["holder"])

    def test_server_mode_resumes_from_snapshot_0(self):
        door = self.door()
        door.wait_serves()
        *forms, locks = self.LAYOUTS["1.15"]
        self.fail_over(door, "c", *(f"/flink/c/{form.format(ORDERS)}" for form in forms), locks, retained=(0,))
        resumed, = [event for event in json.loads(self.events(door, "c").stdout)["events"] if event["type"] == "job-resumed"]
        self.assertEqual((resumed["source"], resumed["checkpoint"], resumed["skipped"]), ("checkpoint", 0, 0))

    def fail_over(self, door, cluster, latch, address, checkpoints, locks, retained=(7, 8)):
        def contend(client, number):
            path = f"{latch}/_c_{os.urandom(4).hex()}-latch-{number:010}"
            client.create(path, ephemeral=True)
            return path

        with Client(door.door_port) as second, Client(door.door_port) as third:
            nodes = Znodes(second, cluster)
            for path in (latch, os.path.dirname(address), f"{nodes.base}/jobs/{BILLING}/leader/latch"):
                if path not in nodes.made:
                    nodes.node(path)
            for number in retained:
                nodes.node(f"{checkpoints}/{number:019}{locks}")
            with Client(door.door_port) as first:
                contend(first, 0)
                own, last = contend(second, 1), contend(third, 2)
                first.create(f"{nodes.base}/jobs/{BILLING}/leader/latch/latch-0", ephemeral=True)
            wait_until(lambda: len(second.children(latch)) == 2, BOUND_S, "the end of the first session")
            second.create(f"{checkpoints}/{retained[0]:019}{locks}/lock", ephemeral=True)
            second.create(address, "leader", ephemeral=True)
            second.set(address, "leader")
            for number in (9, 10):
                nodes.node(f"{checkpoints}/{number:019}")
            second.delete(own)
            second.delete(last)

    def test_proxy_mode_says_that_it_has_no_history(self):
        done = self.events(self.door(f"127.0.0.1:{free_port()}"), "orders")
        self.assertEqual(done.returncode, 4)
        self.assertIn("in proxy mode", done.stderr)


if __name__ == "__main__":
    unittest.main()
