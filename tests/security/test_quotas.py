"""What one team may keep in the store, and that the others do not feel it when that is used up."""
import os
import re
import select
import socket
import time
import unittest

from tests.gc.test_gc_cli import JOB
from tests.lib.failure import wait_until
from tests.rpc.harness import BOUND_S, JobManager
from tests.security.test_teams import TOKENS, Teams

MIB = 1 << 20
BINARY = {"Content-Type": "application/octet-stream"}


class Quotas(Teams):
    def session(self, who, ns, cluster):
        return self.seen_by(who).call("POST", f"/v1/clusters/{ns}/{cluster}/sessions", {"session": os.urandom(16).hex(), "holder": "x", "ttl_ms": 60000})[:2]

    def used(self, ns, quota):
        text = self.daemon.call("GET", "/metrics")[1].decode()
        return {kind: int(value) for kind, value in
                re.findall(rf'^holdfast_quota_(used|limit){{flink_namespace="{ns}",quota="{quota}"}} (\d+)$', text, re.MULTILINE)}

    def test_results_without_end_fill_nobody_elses_memory(self):
        self.begin(**{"limit_namespace_state": "4MiB"})
        ours = self.job_manager("ours", "a")
        self.assertEqual(self.commit(ours, 1, f"file:{self.job}/chk-1")[0], 200)
        taken = []
        for number in range(20):
            code, answer, _ = ours.call("PUT", f"/results/{number:032x}", {"result": {"rows": "x" * 700000}})
            if code != 200:
                break
            taken.append(f"{number:032x}")
        self.assertEqual((code, answer["status"]), (429, "LIMIT"))
        self.assertIn("limit.namespace.state is 4194304", answer["message"])
        use = self.used("a", "state")
        self.assertEqual(use["limit"], 4 * MIB)
        self.assertTrue(4 * MIB < use["used"] <= 5 * MIB, use)
        self.assertEqual(self.session("ours", "a", "new")[0], 429)
        self.assertEqual(ours.call("PUT", f"/graphs/{JOB}", b"graph", BINARY)[0], 429)
        # What runs goes on ...
        self.assertEqual(self.commit(ours, 2, f"file:{self.job}/chk-2")[0], 200)
        self.assertEqual(self.session("ours", "a", "orders")[0], 200)
        # ... and so do the others.
        theirs = self.job_manager("theirs", "b")
        self.assertEqual(theirs.call("PUT", f"/graphs/{JOB}", b"graph", BINARY)[0], 200)
        wait_until(lambda: [(each["namespace"], each["severity"]) for each in self.daemon.call("GET", "/v1/alerts")[1]["alerts"]
                            if each["rule"] == "quota-near"] == [("a", "critical")], BOUND_S, "the alert, which may be a warning at first")
        for job in taken[:4]:
            self.assertEqual(ours.call("POST", f"/results/{job}/clean", {"keep": False})[0], 200)
        self.assertEqual(self.session("ours", "a", "new")[0], 200)

    def stall(self, jm, method, path, content_type, sizes):
        """Sends so many bytes of a longer body on one connection each. Returns the connections that were not refused, with their sizes."""
        held = {}
        for size in sizes:
            link = socket.create_connection(("127.0.0.1", self.daemon.port), timeout=BOUND_S)
            self.addCleanup(link.close)
            link.sendall(f"{method} {jm.base}{path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {TOKENS['ours']}\r\nHoldfast-Session: {jm.sid}\r\n"
                         f"Holdfast-Fence: {jm.fence}\r\nContent-Type: {content_type}\r\nContent-Length: {MIB}\r\n\r\n".encode() + b" " * size)
            held[link] = size

        def fits():
            for link in select.select(list(held), [], [], 0)[0]:
                self.assertTrue(link.recv(4096).startswith(b"HTTP/1.1 429"))
                del held[link]
            return sum(held.values()) <= MIB
        wait_until(fits, BOUND_S, "the refusal of the bodies above limit.bodies")
        return held

    def test_unfinished_requests_of_one_team_do_not_block_the_commits_of_another(self):
        self.begin(limit_bodies="1MiB", timeout_body="10min")
        ours, theirs = self.job_manager("ours", "a"), self.job_manager("theirs", "b")
        self.stall(ours, "PUT", f"/results/{JOB}", "application/json", [MIB // 64] * 70)
        self.assertEqual(self.commit(theirs, 1, f"file:{self.job}/chk-1")[0], 200)
        self.assertEqual(self.session("theirs", "b", "orders")[0], 200)

    def test_unfinished_uploads_are_limited_and_block_neither_commits_nor_other_teams(self):
        self.begin(limit_bodies="1MiB", timeout_body="10min")
        ours, theirs = self.job_manager("ours", "a"), self.job_manager("theirs", "b")
        held = self.stall(ours, "PUT", f"/graphs/{JOB}", BINARY["Content-Type"], [MIB // 64] * 70)
        self.assertEqual(theirs.call("PUT", f"/graphs/{JOB}", b"x" * 3 * MIB, BINARY)[0], 200)
        self.assertEqual(self.commit(ours, 1, f"file:{self.job}/chk-1")[0], 200)
        for link in held:
            link.close()
        wait_until(lambda: ours.call("PUT", f"/graphs/{JOB}", b"x" * 50000, BINARY)[0] == 200, BOUND_S, "the room of the closed connections")

    def test_job_graphs_clusters_and_sessions_have_limits_too(self):
        self.begin(**{"limit_namespace_graphs": "10KiB", "limit_namespace_clusters": 2, "limit_namespace_sessions": 3})
        ours = self.job_manager("ours", "a")
        self.assertEqual(ours.call("PUT", f"/graphs/{JOB}", b"x" * 9000, BINARY)[0], 200)
        code, answer, _ = ours.call("PUT", f"/graphs/{'1' * 32}", b"x" * 9000, BINARY)
        self.assertEqual((code, answer["status"]), (429, "LIMIT"))
        self.assertIn("limit.namespace.graphs", answer["message"])
        self.assertEqual(ours.call("GET", "/graphs")[1]["graphs"][0]["id"], JOB)
        self.assertEqual(self.session("ours", "a", "second")[0], 200)
        for _ in range(10):  # a refused one takes no place among the sessions
            code, answer = self.session("ours", "a", "third")
            self.assertEqual(code, 429)
            self.assertIn("limit.namespace.clusters is 2", answer["message"])
        self.assertEqual(self.session("ours", "a", "second")[0], 200)
        code, answer = self.session("ours", "a", "second")
        self.assertEqual(code, 429)
        self.assertIn("limit.namespace.sessions", answer["message"])
        self.assertEqual(self.session("theirs", "b", "first")[0], 200)

    def test_all_together_have_half_of_the_memory(self):
        self.begin()
        limit = self.used("", "state")["limit"]
        machine = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
        self.assertTrue(0 < limit <= machine / 2 + MIB, limit)

    def test_a_cluster_that_kept_nothing_is_forgotten(self):
        self.begin(trash_keep="1s")
        for cluster, job in (("empty", False), ("full", True), ("open", False)):
            jm = JobManager(self.daemon, cluster, "a").wait_granted()
            if job:
                self.assertEqual(jm.commit(JOB, 1)[0], 200)
            if cluster != "open":
                self.assertEqual(jm.call("DELETE", f"/sessions/{jm.sid}")[0], 200)
        self.daemon.stop()
        time.sleep(1.1)
        self.daemon.start()

        def names():
            return [each["cluster"] for each in self.daemon.call("GET", "/v1/clusters")[1]["clusters"]]
        wait_until(lambda: "empty" not in names(), BOUND_S, lambda: f"it to go: {names()}")
        self.assertEqual(names(), ["full", "open"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
