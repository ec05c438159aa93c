"""One state, health and name for each job, in the API and the CLI (docs/concepts/job-health.md)."""
import http.server
import json
import re
import subprocess
import tempfile
import threading
import unittest
import urllib.parse
from pathlib import Path

from tests.deletion.flink_format import job_graph
from tests.lib import messages
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.flink_ha import Znodes, handle
from tests.lib.leftovers import connection_info
from tests.lib.zookeeper_client import Client
from tests.observed.fake_jobmanager import FakeJobManager, Job
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager

OCTETS = {"Content-Type": "application/octet-stream"}
A, B, C = "a" * 32, "b" * 32, "c" * 32
CHINESE = "订单实时汇总" * 30


def graph(name):
    """Java writes a character above U+FFFF as two surrogates."""
    units = name.encode("utf-16-be")
    text = b"".join(chr(int.from_bytes(units[at:at + 2], "big")).encode("utf-8", "surrogatepass") for at in range(0, len(units), 2))
    return job_graph("?" * len(text)).replace(b"?" * len(text), text)


class Proxy(http.server.BaseHTTPRequestHandler):
    """Records the requests. With `is_old`, it responds as a daemon without GET /v1/jobs does."""
    daemon: Daemon
    requests: list
    is_old = False

    def do_GET(self):
        self.requests.append(self.path)
        code, answer, headers = self.daemon.call("GET", "/v1/absent" if self.is_old and self.path.startswith("/v1/jobs") else self.path)
        if self.is_old and self.path.partition("?")[0].endswith("/jobs") and code == 200:
            answer["jobs"] = [{**{key: job[key] for key in ("id", "graph", "checkpoints", "latest", "next_id", "discards")},
                               "state": job["state"].replace("no leader", "running")} for job in answer["jobs"]]
        self.send_response_only(code)
        self.send_header("Content-Type", headers["Content-Type"])
        self.end_headers()
        self.wfile.write(answer if isinstance(answer, bytes) else json.dumps(answer).encode())

    def log_message(self, *_):
        pass


class Jobs(unittest.TestCase):
    def begin(self, **settings):
        self.daemon = Daemon(verify_interval="0", **settings).start()
        self.addCleanup(self.daemon.remove)

    def cluster(self, ns, cluster, names, leads=True):
        manager = JobManager(self.daemon, cluster, ns).wait_granted()
        self.addCleanup(manager.stream.close)
        for job, name in names.items():
            self.assertEqual(manager.call("PUT", f"/graphs/{job}", graph(name), OCTETS)[0], 200)
        if not leads:
            self.daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")
        return manager

    def jobs(self, query=""):
        code, answer, _ = self.daemon.call("GET", "/v1/jobs" + query)
        self.assertEqual(code, 200, answer)
        return answer["jobs"]

    def named(self):
        wait_until(lambda: not any("name_unread" in job for job in self.jobs("?limit=5000")), BOUND_S, "the names")
        return self.jobs("?limit=5000")

    def cli(self, *words, code=0, port=None):
        done = subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{port or self.daemon.port}", *words], capture_output=True, text=True,
                              timeout=BOUND_S, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout if code == 0 else done.stderr

    def proxy(self, is_old=False):
        requests = []
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), type("P", (Proxy,), {"daemon": self.daemon, "requests": requests, "is_old": is_old}))
        threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port, requests

    def test_a_job_without_a_leader_is_running_nowhere(self):
        self.begin()
        self.cluster("default", "led", {A: "orders"})
        left = self.cluster("default", "left", {B: "billing"}, leads=False)
        self.assertEqual([(job["id"], job["state"], job["health"]) for job in self.jobs()], [(A, "running", "not checked"), (B, "no leader", "critical")])
        self.assertEqual(self.daemon.call("GET", f"{left.base}/jobs/{B}")[1]["state"], "no leader")
        for port in (self.daemon.port, self.proxy(is_old=True)[0]):
            for scope in (["-A"], []):
                self.assertEqual(self.cli("jobs", *scope, "-l", "state=running", "-o", "name", port=port), A + "\n")
                self.assertEqual(self.cli("jobs", *scope, "-l", "state=no leader", "-o", "name", port=port), B + "\n")
            self.assertRegex(self.cli("jobs", "left", port=port), rf"(?m)^{B} +no leader .* billing")
            job, = json.loads(self.cli("jobs", "left", "-o", "json", port=port))["jobs"]
            self.assertEqual((job["state"], job["name"], job["cluster"], job["holder"]), ("no leader", "billing", "left", None))

    def test_snapshot_0_is_a_checkpoint(self):
        self.begin(alerts_patience="1s", alerts_checkpoint__age="1s")
        manager = self.cluster("default", "led", {A: "restored", B: "new"})
        self.assertEqual(manager.commit(A, 0, started_ms=0, completed_ms=0)[0], 200)
        self.assertEqual([(job["checkpoints"], job["latest"], job["latest_ms"]) for job in self.jobs()], [(1, 0, None), (0, None, None)])
        self.assertRegex(self.cli("jobs", "led"), rf"(?m)^{A} +running +1 +0 +1 ")
        self.assertEqual([each["id"] for each in self.daemon.call("GET", f"{manager.base}/jobs/{A}/checkpoints?recent=true")[1]["recent"]], [0])
        self.assertIn(f'holdfast_job_checkpoint_id{{flink_namespace="default",flink_cluster="led",flink_job="{A}"}} 0',
                      self.daemon.call("GET", "/metrics")[1].decode())
        wait_until(lambda: "No checkpoint has completed since the restore from snapshot 0" in str(self.daemon.call("GET", "/v1/alerts")[1]),
                   BOUND_S, "the alert", poll=0.2)

    def test_a_mistyped_state_or_health_names_the_valid_values(self):
        self.begin()
        self.cluster("default", "left", {B: "billing"}, leads=False)
        summary = self.daemon.call("GET", "/v1/jobs/summary")[1]
        for key, typed, names in (("state", "=no-leader", ""), ("health", "=crit", ""), ("health", "!=crit", B + "\n"), ("state", "=Not running", "")):
            done = subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{self.daemon.port}", "jobs", "-q", "-l", f"cluster=left,{key}{typed}"],
                                  capture_output=True, text=True, timeout=BOUND_S, check=True)
            self.assertEqual(done.stdout, names)
            self.assertCountEqual(done.stderr.strip().partition(messages.USE_ONE_OF)[2].split(", "), summary[key])

    def test_a_team_counts_only_its_own_clusters(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        access, token = Path(folder.name, "access"), Path(folder.name, "token")
        access.write_text("ops admin * token a-token-of-an-admin\nteam read-only team/* token a-token-of-a-team\n", "utf-8")
        token.write_text("a-token-of-a-team", "utf-8")
        self.daemon = Daemon(verify_interval="0", alerts_patience="1s", security_access__file=access)
        self.daemon.headers = {"Authorization": "Bearer a-token-of-an-admin"}
        self.addCleanup(self.daemon.remove)
        self.daemon.start()
        for ns, cluster in (("team", "a"), ("teams", "b"), ("other", "c")):
            manager = self.cluster(ns, cluster, {A: "job"})
            self.assertEqual(manager.commit(A, 1)[0], 200)
            self.daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")

        def counts(headers):
            status, gc, metrics = (self.daemon.call("GET", path, headers=headers)[1] for path in ("/v1/status", "/v1/gc", "/metrics"))
            sums = [sum(map(int, re.findall(rf"(?m)^holdfast_{name}(?:{{.*}})? (\d+)$", metrics.decode()))) for name in ("gc_jobs", "alerts_firing")]
            return [status["clusters"], gc["jobs"], *sums, status.get("scoped"), gc.get("scoped")]
        admin = self.daemon.headers
        wait_until(lambda: counts(admin) == [3, 3, 3, 3, None, None], BOUND_S, lambda: f"all clusters: {counts(admin)}", poll=0.2)
        self.assertEqual(counts({"Authorization": "Bearer a-token-of-a-team"}), [1, 1, 1, 1, True, True])
        self.assertRegex(self.cli("status", "--token-file", token), r"(?ms)^clusters +1$.*^scope .*whole installation")
        self.assertRegex(self.cli("gc", "status", "--token-file", token), r": 1 job\(s\).* in the whole installation")

    def test_names_are_read_from_graphs_stored_before_the_start(self):
        self.begin()
        manager = self.cluster("a", "one", {A: "orders 🚀", B: CHINESE})
        manager.call("PUT", f"/graphs/{C}", b"not a Java stream", OCTETS)
        self.cluster("b", "one", {A: "same ID, other name"})
        self.daemon.stop()
        self.daemon.start()
        self.assertEqual([job["name"] for job in self.named()], ["orders 🚀", CHINESE[:85], None, "same ID, other name"])

    def test_a_replaced_graph_renames_the_job(self):
        self.begin()
        manager = self.cluster("a", "one", {A: "before"})
        self.assertEqual(self.named()[0]["name"], "before")
        self.assertEqual(manager.call("DELETE", f"/graphs/{A}")[0], 200)
        self.assertEqual(manager.call("PUT", f"/graphs/{A}", graph("after"), OCTETS)[0], 200)
        self.assertEqual(self.named()[0]["name"], "after")

    def test_all_jobs_take_one_request(self):
        self.begin()
        for number in range(20):
            self.cluster(f"team{number % 3}", f"c{number}", {A: f"job{number}"})
        self.named()
        port, requests = self.proxy()
        self.assertEqual({job["name"] for job in json.loads(self.cli("jobs", "-A", "-o", "json", port=port))["jobs"]}, {f"job{n}" for n in range(20)})
        self.assertEqual(requests, ["/v1/jobs?limit=5000&failed=true"])

    def test_a_name_is_a_job_argument_if_it_is_unambiguous(self):
        self.begin()
        manager = self.cluster("default", "c", {A: "orders", B: "twin", C: "twin", "d" * 32: "aaaa"})
        manager.commit(A, 7)
        self.assertIn(f"{A}/chk-7", self.cli("checkpoints", "c", "orders", "-o", "json"))
        self.assertIn("'twin' matches 2 jobs", self.cli("checkpoints", "c", "twin", code=2))
        self.assertIn("'aaaa' matches 2 jobs", self.cli("checkpoints", "c", "aaaa", code=2))
        self.assertIn("has no job 'order'", self.cli("checkpoints", "c", "order", code=4))

    def test_alerts_name_jobs_and_decide_their_health(self):
        flink = FakeJobManager()
        self.addCleanup(flink.close)
        failed = flink.jobs[f"{1:032x}"] = Job(1, "x" + CHINESE)
        failed.end("FAILED")
        self.begin(alerts_patience="1s", alerts_checkpoint__age="1s", observe_clusters=f"ops/rest={flink.url}")
        self.assertRegex(self.cli("status"), r"(?m)^alerts +\d firing$")
        self.cluster("default", "left", {A: "billing", **{f"b{number:031x}": CHINESE for number in range(4)}}, leads=False)
        self.cluster("default", "slow", {A: "xy" + CHINESE, B: "new"}).commit(A, 1)
        self.named()
        expected = {"cluster-without-leader": f"{messages.NO_LEADER.format(jobs=5)}: billing{2 * f', {CHINESE[:33]}...'} and 2 more. If",
                    "job-failed": f"x{CHINESE[:33]}...: the job has failed and will not restart",
                    "checkpoint-old": f"xy{CHINESE[:32]}...: Checkpoint 1 completed"}

        def firing():
            return {alert["rule"]: alert["text"] for alert in json.loads(self.cli("status", "-o", "json"))["alerts"]}
        wait_until(lambda: (lambda texts: all(texts.get(rule, "").startswith(text) for rule, text in expected.items()))(firing()), BOUND_S,
                   lambda: f"the alerts: {firing()}", poll=0.5)
        self.assertNotIn("?", "".join(firing().values()))
        self.assertRegex(self.cli("status"), r"(?s)\nalerts +3 firing\n.*critical .* cluster-without-leader .*warning .* checkpoint-old ")
        self.assertEqual([(job["health"], job["health_reason"]) for job in self.jobs("?cluster=slow")],
                         [("warning", "The latest checkpoint is too old"), ("not checked", "No checkpoint has been verified yet")])
        metrics = self.daemon.call("GET", "/metrics")[1].decode()
        for sample in ('state{state="running"} 2', 'state{state="no leader"} 5', 'state{state="failed"} 1', 'health{health="critical"} 6'):
            self.assertIn(f"\nholdfast_jobs_by_{sample}\n", metrics)

    def test_the_summary_counts_before_it_filters_by_health(self):
        self.begin()
        self.cluster("b", "led", {A: "alpha", B: "Zulu"})
        self.cluster("a", "left", {C: "mike"}, leads=False)
        self.named()
        for query, total, names in (("", 3, ["mike", "alpha", "Zulu"]), ("sort=name", 3, ["alpha", "mike", "Zulu"]),
                                    ("sort=cluster&reverse=true&offset=1", 3, ["alpha", "mike"]), ("health=critical", 3, ["mike"]),
                                    ("state=running&limit=1", 3, ["alpha"]), ("match=B%252FLE", 2, ["alpha", "Zulu"]), ("namespace=a", 1, ["mike"]),
                                    ("offset=9", 3, [])):
            answer = self.daemon.call("GET", "/v1/jobs/summary?" + query)[1]
            self.assertEqual((answer["total"], sum(answer["health"].values()), [job["name"] for job in answer["jobs"]]), (total, total, names), query)

    def test_bad_filters_are_rejected(self):
        self.begin()
        for query in ("after=x", "after=9" + A + "a%20b", "after=0" + A + "ab", "cluster=a/b", "namespace=" + "n" * 300):
            self.assertEqual(self.daemon.call("GET", "/v1/jobs?" + query)[0], 400, query)

    def test_pages_cover_the_plugin_the_endpoint_and_observed_clusters(self):
        flink, other = FakeJobManager(), FakeJobManager()
        self.addCleanup(flink.close)
        self.addCleanup(other.close)
        stock, seen, failed = Job(1, "stock"), Job(2, "seen"), Job(3, "broken")
        failed.end("FAILED")
        flink.jobs[stock.id], other.jobs[seen.id], other.jobs[failed.id] = stock, seen, failed
        folder = tempfile.TemporaryDirectory(prefix="holdfast-jobs-")
        self.addCleanup(folder.cleanup)
        door = Door(Path(folder.name), settings={"observe.clusters": f"ops/rest={other.url}"})
        self.addCleanup(door.stop)
        door.start()
        door.wait_serves()
        self.daemon = Daemon()
        self.addCleanup(self.daemon.remove)
        self.daemon.port = door.port
        self.cluster("z", "plugin", {A: "one", B: "two"})
        with Client(door.door_port, timeout_ms=30000) as client:
            nodes = Znodes(client, "team/orders")
            nodes.plan(stock.id, "file:/ha/plan")
            nodes.checkpoint(stock.id, 12, "file:/ha/12")
            nodes.node(f"{nodes.base}/leader/rest_server")
            client.create(f"{nodes.base}/leader/rest_server/connection_info", connection_info(flink.url), ephemeral=True)
            upgraded = Znodes(client, "team")  # both layouts, around the keys of team/orders
            upgraded.plan(B, "file:/ha/plan")
            upgraded.checkpoint(B, 0, "file:/ha/0")
            upgraded.node(f"{upgraded.base}/jobgraphs/{A}", handle("file:/ha/plan"))
            expected = [("holdfast", "plugin", "one", "running"), ("holdfast", "plugin", "two", "running"),
                        ("zookeeper", "team", None, "no leader"), ("zookeeper", "team", None, "no leader"),
                        ("zookeeper", "team/orders", "stock", "running"),
                        ("observed", "rest", "seen", "running"), ("observed", "rest", "broken", "failed")]
            wait_until(lambda: sum(bool(job["name"]) for job in self.jobs()) == 5, BOUND_S, "the names")
            paged, after = [], ""
            while after is not None:
                answer = door.get("/v1/jobs?limit=1&after=" + urllib.parse.quote(after))
                paged += answer["jobs"]
                after = answer.get("next")
            self.assertEqual([(job["ha"], job["cluster"], job["name"], job["state"]) for job in paged], expected)
            self.assertEqual([job["latest"] for job in paged if job["ha"] == "zookeeper"], [None, 0, 12])
            self.assertRegex(self.cli("jobs", "default/team/orders"), rf"(?m)^{stock.id} +running +1 +12 .* stock")
        self.assertEqual([job["state"] for job in self.jobs("?cluster=team%252Forders")], ["no leader"])
        other.fault = 503
        wait_until(lambda: [job["state"] for job in self.jobs("?namespace=ops")] == ["unknown", "failed"], BOUND_S, "the failed poll")


if __name__ == "__main__":
    unittest.main()
