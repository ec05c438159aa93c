"""What people type at `holdfast` and write into settings: usual forms are taken, slips are named, and nothing stays silent."""
import contextlib
import http.server
import json
import os
import pty
import re
import signal
import socket
import subprocess
import tempfile
import termios
import threading
import time
import unittest
from pathlib import Path

from tests.gc.test_gc_cli import metadata
from tests.lib import messages, recovery_files
from tests.lib.paths import ROOT
from tests.rpc.harness import BOUND_S, CLI, DAEMON, Daemon, JobManager
from tests.rpc.test_contexts import Contexts  # noqa: F401

JOB = "0123456789abcdef" * 2


def until(holds):
    deadline = time.monotonic() + BOUND_S
    while not holds():
        assert time.monotonic() < deadline, "it did not happen"
        time.sleep(0.01)


class Answers(http.server.BaseHTTPRequestHandler):
    """A replica that always says the same."""
    answers: dict = {}
    ahead_s = 0

    def do_GET(self):
        body = json.dumps({"/v1/alerts": {"channels": [], "alerts": []}, **self.answers}[self.path.partition("?")[0]]).encode()
        self.send_response_only(200)
        self.send_header("Date", self.date_time_string(time.time() + self.ahead_s))
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Balancer(Answers):
    """Passes all on to the replica that leads, but for event streams: their connections come to another one."""
    leads: Daemon

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if "/events?" in self.path:
            code, answer = 421, {"status": "NOT_LEADER", "message": "", "retry": True, "leader": f"127.0.0.1:{self.leads.port}"}
        else:
            code, answer, _ = self.leads.call(self.command, self.path, body, dict(self.headers))
        self.send_response_only(code)
        if isinstance(answer, bytes):
            self.send_header("Content-Type", "application/octet-stream")
        self.end_headers()
        self.wfile.write(answer if isinstance(answer, bytes) else json.dumps(answer).encode())

    do_POST = do_PUT = do_DELETE = do_GET


@contextlib.contextmanager
def served(answers, ahead_s=0, kind=Answers, **more):
    """The endpoint of such a replica, whose clock may be ahead."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), type("Served", (kind,), {"answers": answers, "ahead_s": ahead_s, **more})) as server:
        threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class Typed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.daemon = Daemon().start()
        cls.address = f"127.0.0.1:{cls.daemon.port}"

    @classmethod
    def tearDownClass(cls):
        code = cls.daemon.stop()
        cls.daemon.remove()
        assert code == 0, f"exit code {code}"

    def run_cli(self, *arguments, endpoint=None):
        environment = {**os.environ, "HOLDFAST_ENDPOINT": f"http://{self.address}" if endpoint is None else endpoint}
        return subprocess.run([CLI, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND_S, env=environment, check=False)

    def cli(self, *arguments, endpoint=None, code=0):
        done = self.run_cli(*arguments, endpoint=endpoint)
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return done.stdout if code == 0 else done.stderr

    def test_endpoints_in_every_form(self):
        for endpoint in (f"http://{self.address}/", f"HTTP://{self.address}", self.address, f"http://{self.address};http://127.0.0.1:1",
                         f" {self.address} , 127.0.0.1:1"):
            with self.subTest(endpoint=endpoint):
                self.assertIn("holdfastd ", self.cli("version", endpoint=endpoint))
        for endpoint in ("ftp://x:1", "host", "http://", "://"):
            with self.subTest(endpoint=endpoint):
                self.assertIn("is not a list of http://host:port", self.cli("leaders", endpoint=endpoint, code=2))
        self.assertIn("127.0.0.1 port 7070", self.cli("leaders", endpoint="", code=8))

    def test_version_shows_whether_the_build_is_a_release(self):
        heading = re.search(r"(?m)^## (.*)", (ROOT / "CHANGELOG.md").read_text("utf-8"))[1]
        suffix = "+dev" if heading == "Unreleased" else ""
        build = rf" +[\d.]+{re.escape(suffix)} \(commit \S+\)$"
        for words in ("--version", "-v"):
            self.assertRegex(self.cli(words), "^holdfast" + build)
            self.assertRegex(subprocess.run([DAEMON, words], capture_output=True, text=True, check=True).stdout, "^holdfastd" + build)
        self.assertRegex(self.cli("version"), f"(?m)^holdfast{build}\nholdfastd{build}")
        found = json.loads(self.cli("version", "-o", "json"))
        self.assertRegex(found["client"], r"^[\d.]+$")
        self.assertEqual((found["daemon"], found["client_suffix"], found["daemon_suffix"]), (found["client"], suffix, suffix))

    def test_habits_of_other_tools(self):
        self.assertEqual(self.cli("leaders", "-o", "JSON"), self.cli("leaders", "-o", "json"))
        self.assertEqual(self.cli("help"), self.cli("--help"))
        self.assertEqual(self.cli("help", "gc"), self.cli("gc", "--help"))
        self.assertEqual(self.cli("cluster", "-o", "name"), self.cli("clusters", "-o", "name"))
        self.cli("leaders", "--timeout", "5s")
        for option, wrong, right in (("--timeout", "soon", "5"), ("--output", "xml", "json"), ("--endpoint", "ftp://x", self.address), ("-n", "", "x")):
            self.cli("leaders", option, wrong, option, right, code=2)
        self.assertIn("--keep", self.cli("backup", tempfile.gettempdir(), "--keep", "1e1", code=2))
        self.assertIn(f"{messages.DID_YOU_MEAN} 'jobs'?", self.cli("jbos", code=2))
        self.assertIn(f"{messages.DID_YOU_MEAN} 'clusters'?", self.cli("clutsers", code=2))
        self.assertIn(f"{messages.DID_YOU_MEAN} 'clusters'?", self.cli("get", "clusters", code=2))
        self.assertNotIn(messages.DID_YOU_MEAN, self.cli("xyz", code=2))
        self.assertIn(f"{messages.DID_YOU_MEAN} '--output'?", self.cli("jobs", "--outptu", "json", code=2))
        self.assertIn("'--min-age' needs a value", self.cli("gc", "plan", "--min-age", code=2))
        self.assertIn("'--yes' takes no value", self.cli("gc", "plan", "--yes=1", code=2))
        self.assertIn(f"{messages.USE_ONE_OF}list, show,", self.cli("clusters", "ls", code=2))
        for words, told in ((["gc"], "needs a subcommand: "), (["backup"], "usage: `holdfast backup FILE"), (["jobs", "a", "b"], "usage: `holdfast jobs [CLUSTER]`"),
                            (["checkpoints", "verify"], "holdfast checkpoints verify DIR|CLUSTER")):
            self.assertIn(told, self.cli(*words, code=2))
        for words in ("explain", "clean", "undo"):
            self.assertIn("too few arguments", self.cli("orphans", words, code=2))
        self.assertIn("use an http:// endpoint", self.cli("status", endpoint=f"https://{self.address}", code=8))
        self.assertIn("check that holdfastd is running", self.cli("status", endpoint="127.0.0.1:1", code=8))

    def test_a_drill_and_an_import_ask_first(self):
        manager = JobManager(self.daemon, cluster="asked").wait_granted()
        self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", recovery_files.graph(JOB), {"Content-Type": "application/octet-stream"})[0], 200)
        with tempfile.TemporaryDirectory() as folder:
            place = ["--cluster-id", "other", "--state-dir", folder]
            self.assertEqual(self.daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")[0], 200)
            self.cli("export", f"{folder}/a", "--from", "holdfast", "--cluster-id", "asked", "--state-dir", folder)
            leader = JobManager(self.daemon, cluster="asked").wait_granted()
            for words in (["drill", "asked"], ["import", f"{folder}/a", "--to", "Holdfast", *place]):
                with self.subTest(words=words):
                    self.assertIn("--yes", self.cli(*words, code=2))
            leader.stream.close()

    def test_each_command_has_help_and_a_section_in_the_manual(self):
        overview, manual = self.cli("--help", "--all"), self.cli("manual").replace("\\-", "-")
        common = re.findall(r"(?m)^  (?:-\w, )?--([\w-]+)", overview)
        sections = [re.sub(r"[][]", "", line) + " " for line in manual.splitlines() if line.startswith(".SS ")]
        for command in json.loads(self.cli("__commands"))["commands"]:
            name = command["name"]
            with self.subTest(command=name):
                self.assertEqual(len(re.findall(rf"(?m)^  {name}(?:  |$)", overview)), 1)
                self.assertTrue([line for line in sections if line.startswith(f".SS {name} ")])
                text = self.cli(*name.split(), "--help")
                own = re.findall(r"(?m)^  (?:-\w, )?--([\w-]+)", text.split("Examples:")[0])
                self.assertEqual(len(own), len(set(own)), own)
                self.assertLessEqual(set(command["options"]), {*own, *common})
                self.assertTrue(command["examples"])
                for example in command["examples"]:
                    self.assertTrue(example.startswith(name.split()[0]), example)
                    self.assertLessEqual(set(re.findall(r" --([\w-]+)", example)), set(command["options"]), example)
                self.assertLessEqual(max(len(line) for line in text.splitlines()[1:] if not line.startswith("  holdfast ")), 80, text)

    def test_help_starts_with_the_everyday_commands_and_options(self):
        short, everything = self.cli("--help"), self.cli("help", "--all")
        groups = {title: re.findall(r"(?m)^  (\w+(?: \w+)?)  ", rows) for title, rows in re.findall(r"(?m)^(\w.*):\n((?:  .*\n)+)", short)}
        self.assertEqual([len(names) for names in groups.values()], [5, 5, 6, 5, 4], groups)
        self.assertEqual(groups["Recover a job"][0], "recover")
        self.assertLess(short.count("\n"), 70)
        self.assertIn("--help --all", short)
        self.assertNotIn("gc undo", short)
        self.assertRegex(everything.split("Old spellings")[1], r"(?m)^  gc undo +Use `undo`")
        common, other = self.cli("prune", "--help").split("Common options:")[1].split("Other options:")
        self.assertTrue("  --older-than" in common and "  --dry-run" in common and "  --zookeeper-root" in other, common)

    def test_a_subcommand_without_its_verb_leads_to_the_command(self):
        for word in "verify", "mirror", "pin":
            self.assertIn(f"{messages.DID_YOU_MEAN} 'checkpoints {word}'?", self.cli(word, "checkpoints", code=2))
            self.assertEqual(self.cli(word, "--help"), self.cli("checkpoints", word, "--help"))
        self.assertIn("'checkpoints copy' or 'store copy'?", self.cli("copy", code=2))
        self.assertIn(f"{messages.DID_YOU_MEAN} 'jobs'?", self.cli("list", "jobs", code=2))

    def test_the_help_of_doctor_has_its_exit_codes(self):
        codes = dict(re.findall(r"(?m)^  (\d+) +(.*)", self.cli("doctor", "--help").split("Exit codes:")[1]))
        self.assertEqual(set(codes), {"0", "1", "2", "8"})
        self.assertIn("a check failed", codes["2"])
        self.cli("doctor", "--only", "daemon", endpoint="127.0.0.1:1", code=2)

    def test_a_cluster_in_another_namespace_is_suggested(self):
        managers = [JobManager(self.daemon, cluster=name, ns="growth").wait_granted() for name in ("pipeline-02", "pipeline-020")]
        for words in (["jobs"], ["leaders"], ["clusters", "show"], ["clusters", "adopt"], ["drill"]):
            with self.subTest(words=words):
                self.assertIn(f"({messages.DID_YOU_MEAN} growth/pipeline-02?)", self.cli(*words, "pipeline-02", code=4))
        self.assertNotIn(messages.DID_YOU_MEAN, self.cli("jobs", "pipeline", code=4))
        for manager in managers:
            manager.stream.close()

    def test_an_unknown_cluster_cannot_be_forgotten(self):
        self.cli("observed", "forget", "nosuch", "--yes", code=4)

    def test_a_dry_run_of_alerts_test_only_reads(self):
        with served({"/v1/alerts": {"alerts": [], "channels": [{"channel": "slack"}, {"channel": "email"}]}}) as endpoint:
            self.assertEqual(self.cli("alerts", "test", "--dry-run", "-q", endpoint=endpoint), "slack\nemail\n")
            self.assertEqual(self.cli("alerts", "test", "--dry-run", "-q", "--channel", "Email", endpoint=endpoint), "email\n")
            self.cli("alerts", "test", "--dry-run", "--channel", "wecom", endpoint=endpoint, code=4)

    def test_what_does_not_exist_is_no_empty_list(self):
        JobManager(self.daemon, cluster="idle").wait_granted()
        self.cli("jobs", "idle")
        self.assertIn("or one of its jobs", self.cli("checkpoints", "idle", code=4))
        for arguments in (("jobs", "nosuch"), ("jobs", "IDLE"), ("jobs", "idle", "-n", "nosuch"), ("checkpoints", "nosuch", JOB)):
            with self.subTest(arguments=arguments):
                self.assertIn("NOT_FOUND", self.cli(*arguments, code=4))
        self.assertIn("is unknown in", self.cli("checkpoints", "idle", "e" * 32, code=4))

    def test_an_empty_list_says_where_was_looked(self):
        with Daemon() as daemon, tempfile.TemporaryDirectory() as empty:
            endpoint = f"http://127.0.0.1:{daemon.port}"
            leader = JobManager(daemon, cluster="else", ns="where").wait_granted()  # as long as it is not forgotten
            for words, told in ((["clusters"], "no clusters in namespace default (1 checked); -A lists all namespaces"),
                                (["clusters", "-n", "x", "-o", "name"], "no clusters in namespace x (1 checked); -A lists all namespaces"),
                                (["leaders", "-A", "-l", "cluster=x"], "no leaders in all namespaces (1 checked)"),
                                (["observed"], "no observed clusters in namespace default"),
                                (["jobs"], "no jobs in namespace default; -A lists all namespaces"),
                                (["jobs", "where/else"], "no jobs in cluster where/else"),
                                (["gc", "plan", "--folder", daemon.folder], f"no jobs have files in {daemon.folder}"),
                                (["checkpoints", "list", "--folder", empty], f"no completed checkpoints in {empty} (0 checked)"),
                                (["alerts", "-l", "rule=x"], "no alerts"),
                                (["audit"], "no manual changes (0 entries checked)")):
                with self.subTest(words=words):
                    done = self.run_cli(*words, endpoint=endpoint)
                    self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", f"holdfast: {told}\n"))
                    self.assertEqual(self.run_cli(*words, "-q", endpoint=endpoint).stderr, "")
            leader.stream.close()

    def test_lists_for_scripts(self):
        manager = JobManager(self.daemon, cluster="first", ns="lists", flink_version="1.20.5").wait_granted()
        self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})[0], 200)
        for number, kind in ((1, "CHECKPOINT"), (2, "SAVEPOINT")):
            self.assertEqual(manager.commit(JOB, number, properties={
                "type": kind, "sharing": "FORWARD_BACKWARD", "format": None, "post_action": None, "forced": False, "unclaimed": False,
                "discard_on": []})[0], 200)
        JobManager(self.daemon, cluster="%E8%AE%A2%E5%8D%95", ns="lists").wait_granted()
        for words, lines in ((["clusters", "-n", "lists", "-q"], ["lists/订单", "lists/first"]),
                             (["clusters", "-n", "lists", "-q", "-l", "flink_version=1.20.5"], ["lists/first"]),
                             (["clusters", "-n", "lists", "-q", "-l", "flink_version!=1.20.5,jobs=0"], ["lists/订单"]),
                             (["leaders", "lists/first", "-o", "name"], ["lists/first"]),
                             (["jobs", "-A", "-l", "namespace=lists", "-q"], [JOB]),
                             (["jobs", "lists/first", "-l", "state=RUNNING", "-q"], [JOB]),
                             (["checkpoints", "lists/first", JOB, "-l", "type=savepoint", "-q"], ["2"])):
            with self.subTest(words=words):
                self.assertEqual(self.cli(*words).splitlines(), lines)
        self.assertRegex(self.cli("clusters", "-n", "lists", "--no-headers"), r"^lists +订单      -        .*\nlists +first     1\.20\.5   ")
        for cluster, line in (("lists/first", "lists/first, Flink 1.20.5"), ("lists/订单", "lists/订单")):
            self.assertRegex(self.cli("clusters", "show", cluster), rf"(?m)^cluster +{line}$")
        self.assertIn(f"{messages.USE_ONE_OF}namespace, cluster,", self.cli("clusters", "-A", "-l", "nmae=x", code=2))
        self.assertIn("is not KEY=VALUE", self.cli("clusters", "-l", "x", code=2))
        self.assertIn("not registered", self.cli("leaders", "nosuch", code=4))
        for words in (["clusters", "adopt", "first", "-w"], ["alerts", "test", "-w"], ["observed", "forget", "x", "-l", "a=b"]):
            self.assertIn("are for lists", self.cli(*words, code=2))

    def test_what_was_done_by_hand_is_listed_without_an_access_file(self):
        manager = JobManager(self.daemon, cluster="drilled").wait_granted()
        path = f"/v1/clusters/default/drilled/sessions/{manager.sid}"
        self.assertEqual(self.cli("audit", "-q", "-l", f"path={path}"), "")
        drill = subprocess.Popen([CLI, "drill", "drilled", "--yes", "--endpoint", f"http://{self.address}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        until(lambda: self.cli("audit", "-q", "-l", f"path={path}"))
        drill.kill()  # it waits for a standby, which there is none
        drill.wait()

    def test_what_was_done_by_curl_is_listed_too(self):
        manager = JobManager(self.daemon, cluster="curled").wait_granted()
        manager.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})  # a JobManager's own work is no news
        path = f"/v1/clusters/default/curled/sessions/{manager.sid}"
        subprocess.run(["curl", "-fsS", "-X", "DELETE", f"http://{self.address}{path}"], stdout=subprocess.DEVNULL, timeout=BOUND_S, check=True)
        entries = [entry for entry in json.loads(self.cli("audit", "-o", "json"))["audit"] if "/curled/" in entry["path"]]
        self.assertEqual([(entry["method"], entry["path"], entry["address"]) for entry in entries], [("DELETE", path, "127.0.0.1")])

    def test_each_change_by_hand_is_told_in_words(self):
        routes = [line.split() for line in subprocess.run([DAEMON, "--routes"], capture_output=True, text=True, check=True).stdout.splitlines()]
        calls = [(method, re.sub(r"{\w+}", "a%20b", path)) for method, path, _, kind in routes if kind == "mutates"]
        self.assertGreater(len(calls), 30)
        with served({"/v1/audit": {"audit": [{"id": 1, "method": method, "path": path} for method, path in calls]}}) as endpoint:
            shown = [re.split("   +", line)[4] for line in self.cli("audit", "--no-headers", endpoint=endpoint).splitlines()]
        self.assertEqual([(call, words) for call, words in zip(calls, shown, strict=True) if "/v1/" in words], [])
        self.assertIn("a b/a b: removed the cluster", shown)

    def test_a_standby_without_a_leader_and_another_clock(self):
        leader = {"namespace": "default", "cluster": "c", "holder": "h", "granted_ms": int(time.time() + 7200 - 330) * 1000}
        with served({"/v1/status": {"state": "standby", "epoch": 1, "leader": None}, "/v1/leaders": {"leaders": [leader]}}, ahead_s=7200) as endpoint:
            self.assertEqual(self.cli("status", endpoint=endpoint, code=8), "holdfast: no replica is the leader\n")
            self.assertRegex(self.cli("leaders", endpoint=endpoint), " 5m ")

    def test_figures_come_from_the_leader_and_errors_of_the_store_are_shown(self):
        follower = {"state": "follower", "leader": "hf-1:7070", "epoch": 0, "clusters": 0, "sessions": 0, "entries": 0, "store_error": "no permission"}
        with served({"/v1/status": follower}) as endpoint:
            shown = self.cli("status", endpoint=endpoint)
            self.assertRegex(shown, r"(?m)^store error +no permission$")
            for figure in ("epoch", "clusters", "sessions", "entries"):
                self.assertRegex(shown, rf"(?m)^{figure} +-$")
            self.assertRegex(self.cli("status", endpoint=f"{endpoint},{self.address}"), r"(?m)^epoch +[1-9]")

    def test_an_import_counts_what_it_would_write_and_what_is_there(self):
        manager = JobManager(self.daemon, cluster="moved").wait_granted()
        self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", recovery_files.graph(JOB), {"Content-Type": "application/octet-stream"})[0], 200)
        self.assertEqual(self.daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")[0], 200)
        with tempfile.TemporaryDirectory() as folder:
            self.cli("export", f"{folder}/a", "--from", "holdfast", "--cluster-id", "moved", "--state-dir", folder)
            for option, told in (("--dry-run", "planned: 1 object(s) and file(s)"), ("--yes", "imported: 1 object(s) and file(s)"),
                                 ("--yes", "imported: 0 object(s) and file(s), 1 more already existed"),
                                 ("--dry-run", "planned: 0 object(s) and file(s), 1 more already existed")):
                with self.subTest(option=option, told=told):
                    said = self.cli("import", f"{folder}/a", "--to", "holdfast", "--cluster-id", "there", "--state-dir", folder, option)
                    self.assertEqual(said.splitlines()[-1], told)

    def test_behind_a_balancer_each_connection_may_come_to_another_replica(self):
        manager = JobManager(self.daemon, cluster="balanced").wait_granted()
        self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", recovery_files.graph(JOB), {"Content-Type": "application/octet-stream"})[0], 200)
        self.assertEqual(self.daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")[0], 200)
        with tempfile.TemporaryDirectory() as folder, served({}, kind=Balancer, leads=self.daemon) as endpoint:
            place = ["--state-dir", folder]
            self.cli("export", f"{folder}/a", "--from", "holdfast", "--cluster-id", "balanced", *place)
            self.assertIn("imported: 1 ", self.cli("import", f"{folder}/a", "--to", "holdfast", "--cluster-id", "far", "--yes", *place, endpoint=endpoint))
        with served({"/v1/clusters": {"clusters": []}, "/v1/status": {"state": "standby", "epoch": 1, "leader": self.address}}) as endpoint:
            self.assertRegex(self.cli("drill", "--yes", endpoint=endpoint, code=5), r"^holdfast: the daemon is standalone")

    def test_jobs_have_the_names_that_people_gave_them(self):
        field = b"\x4c\x00\x07jobName\x74\x00\x12Ljava/lang/String;"
        name = "Umsätze".encode()
        graph = b"\xac\xed\x00\x05\x73\x72\x00\x01J" + bytes(8) + b"\x02\x00\x01" + field + b"\x78\x70\x74" + len(name).to_bytes(2, "big") + name
        manager = JobManager(self.daemon, cluster="named").wait_granted()
        for job, payload in ((JOB, graph), ("f" * 32, b"another format")):
            self.assertEqual(manager.call("PUT", f"/graphs/{job}", payload, {"Content-Type": "application/octet-stream"})[0], 200)
        self.assertRegex(self.cli("jobs", "named"), rf"(?m)^{JOB} .* Umsätze$")
        self.assertEqual([job["name"] for job in json.loads(self.cli("jobs", "named", "-o", "json"))["jobs"]], ["Umsätze", None])
        self.assertEqual(self.cli("jobs", "named", "-q", "-l", "name=Umsätze"), f"{JOB}\n")

    def on_terminal(self, *words, columns=80):
        main, side = pty.openpty()
        termios.tcsetwinsize(side, (24, columns))
        with subprocess.Popen([CLI, *words, "--endpoint", self.address], stdin=subprocess.DEVNULL, stdout=side) as child:
            os.close(side)
            text = b""
            with contextlib.suppress(OSError):  # how Linux tells the end of a terminal
                while part := os.read(main, 65536):
                    text += part
            self.assertEqual(child.wait(BOUND_S), 0)
        os.close(main)
        return text.decode().splitlines()

    def test_the_manual_on_a_terminal_is_text(self):
        self.assertTrue(self.cli("manual").startswith(".TH "))
        self.assertFalse([line for line in self.on_terminal("manual") if line.startswith(".")])

    def test_lists_fit_a_terminal_and_scripts_get_all_columns(self):
        manager = JobManager(self.daemon, cluster="shop-orders", ns="prod", flink_version="1.20.5").wait_granted()
        self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})[0], 200)
        self.assertEqual(manager.commit(JOB, 1234567)[0], 200)
        for words, kept in ((["clusters", "-A"], "NAMESPACE CLUSTER FLINK LEADER JOBS"), (["leaders", "-A"], "NAMESPACE CLUSTER HOLDER"),
                            (["jobs", "-A", "-l", "namespace=prod"], "NAMESPACE CLUSTER JOB STATE NAME"), (["jobs", "prod/shop-orders"], "JOB STATE CHECKPOINTS NEWEST")):
            with self.subTest(words=words):
                shown = self.on_terminal(*words)
                self.assertLessEqual(max(map(len, shown)), 80, shown)
                self.assertLessEqual(set(kept.split()), set(shown[0].split()))
                self.assertEqual([line for line in shown + self.cli(*words).splitlines() if line.endswith(" ")], [])
                headers = self.cli(*words).splitlines()[0]
                self.assertGreater(len(headers), len(shown[0]))
                for all_of_it in (self.on_terminal(*words, "-o", "wide"), self.on_terminal(*words, columns=200)):
                    self.assertEqual(all_of_it[0].split(), headers.split())

    def test_a_disk_that_is_full_is_named(self):
        with open("/dev/full", "w", encoding="ascii") as full:
            done = subprocess.run([CLI, "--help"], stdout=full, stderr=subprocess.PIPE, text=True, timeout=BOUND_S, check=False)
        self.assertEqual((done.returncode, done.stderr), (70, "holdfast: cannot write the output: No space left on device\n"))

    def test_dates(self):
        began = time.time()
        manager = JobManager(self.daemon, cluster="dated").wait_granted()
        cluster, = json.loads(self.cli("clusters", "-o", "json", "-l", "cluster=dated"))["clusters"]
        date = cluster["registered_time"]
        self.assertEqual(date, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(cluster["registered_ms"] // 1000)))
        self.assertLess(abs(cluster["registered_ms"] / 1000 - began), BOUND_S)
        self.assertIn(f" {date}", self.cli("clusters", "-o", "wide"))
        subprocess.run(["curl", "-fsS", "-X", "DELETE", f"http://{self.address}{manager.base}/sessions/{manager.sid}"], stdout=subprocess.DEVNULL, check=True)
        done = json.loads(self.cli("audit", "-o", "json"))["audit"][-1]["at_time"]
        self.assertGreaterEqual(done, date)
        self.assertIn(f" {done} ", self.cli("audit", "-o", "wide"))

    def test_a_watch_tells_what_is_new_and_outlives_the_daemon(self):
        with Daemon() as daemon:
            daemon.settings["listen"] = f"127.0.0.1:{daemon.port}"  # the same one after the restart
            JobManager(daemon, cluster="first").wait_granted()
            watch = subprocess.Popen([CLI, "clusters", "-w", "--endpoint", f"http://127.0.0.1:{daemon.port}"], stdout=subprocess.PIPE,
                                     stderr=subprocess.PIPE, text=True)
            with watch:
                self.assertRegex(watch.stdout.readline(), "^NAMESPACE ")
                self.assertRegex(watch.stdout.readline(), "^default +first ")
                daemon.stop()
                self.assertIn("holdfast: ", watch.stderr.readline())
                self.assertIn("the watch resumes when it responds", watch.stderr.readline())
                daemon.start()
                JobManager(daemon, cluster="second").wait_granted()
                line = watch.stdout.readline()
                while " second " not in line:
                    self.assertRegex(line, "^default +first ")  # its session ended, and nobody leads it
                    line = watch.stdout.readline()
                watch.send_signal(signal.SIGINT)
                self.assertEqual((watch.wait(BOUND_S), watch.stderr.read()), (0, ""))

    def test_a_job_without_a_jobmanager_does_not_run(self):
        manager = JobManager(self.daemon, cluster="left").wait_granted()
        self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})[0], 200)
        self.assertRegex(self.cli("jobs", "left"), rf"(?m)^{JOB} +running ")
        self.assertEqual(self.daemon.call("DELETE", f"/v1/clusters/default/left/sessions/{manager.sid}")[0], 200)
        self.assertRegex(self.cli("jobs", "left"), rf"(?m)^{JOB} +no leader ")

    def test_where_a_job_can_be_restored_from(self):
        with tempfile.TemporaryDirectory() as folder:
            manager = JobManager(self.daemon, cluster="advised").wait_granted()
            self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})[0], 200)
            for number in (6, 7):
                self.assertEqual(manager.commit(JOB, number, pointer=f"file:{folder}/chk-{number}")[0], 200)
            self.cli("checkpoints", "restore-advice", "advised", code=8)  # an empty directory may be a mount point
            Path(folder, "chk-7").mkdir()
            Path(folder, "chk-7", "_metadata").write_bytes(metadata(7))
            for job in (JOB, JOB.upper(), JOB[:6]):
                self.assertRegex(self.cli("checkpoints", "advised", job), rf"(?m)^7 .* file:{folder}/chk-7$")
            self.assertIn("no job in advised has an ID that begins with 'fade'", self.cli("checkpoints", "advised", "fade", code=4))
            told, = json.loads(self.cli("checkpoints", "restore-advice", "advised", JOB[:8], "-o", "json"))["jobs"]
            self.assertRegex(told["command"], rf"^flink run -d -s file:{folder}/chk-7 JAR ")  # Flink's version is unknown
        self.assertIn("not registered", self.cli("checkpoints", "restore-advice", "nosuch", code=4))

    def test_status_has_a_line_for_each_replica(self):
        both = f"http://127.0.0.1:1,http://{self.address}"
        shown = self.cli("status", endpoint=both)
        self.assertRegex(shown, r"(?m)^state +leading$")
        self.assertRegex(shown, r"(?m)^up for +\d+")
        self.assertRegex(shown, r"(?m)^http://127.0.0.1:1 +- +unreachable ")
        self.assertRegex(shown, rf"(?m)^http://{self.address} +\S+ +leading ")
        told = json.loads(self.cli("status", "-o", "json", endpoint=both))
        self.assertEqual((told["state"], len(told["replicas"])), ("leading", 2))
        self.assertNotIn("replicas", json.loads(self.cli("status", "-o", "json")))

    def test_signals_that_mean_no_end_do_not_end_it(self):
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2):
            self.daemon.process.send_signal(number)
        self.cli("leaders")


class Service(unittest.TestCase):
    """holdfastd as a service: what systemd, the journal and whoever reloads it get."""

    def daemon(self, environment=None, config="{}", **settings):
        daemon = Daemon(**settings)
        self.addCleanup(daemon.remove)
        self.file = Path(daemon.folder, "holdfastd.yaml")
        self.file.write_text(config, "utf-8")
        command = daemon.command()
        daemon.command = lambda: [*command, "--config", str(self.file)]
        daemon.environment = environment
        return daemon

    def test_systemd_hears_how_it_is(self):
        for abstract in (False, True):
            with self.subTest(abstract=abstract), tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as heard:
                name = f"{folder}/notify"
                heard.bind(f"\0{name}" if abstract else name)
                heard.settimeout(BOUND_S)
                daemon = self.daemon({"NOTIFY_SOCKET": f"@{name}" if abstract else name}).start()
                self.assertEqual(heard.recv(999), b"READY=1\nSTATUS=leader")
                daemon.process.send_signal(signal.SIGHUP)
                self.assertRegex(heard.recv(999), rb"^RELOADING=1\nMONOTONIC_USEC=\d+$")
                self.assertEqual(heard.recv(999), b"READY=1")
                daemon.stop()
                self.assertEqual(heard.recv(999), b"STOPPING=1")

    def test_a_log_for_the_journal(self):
        daemon = self.daemon(log_format="json")
        log = Path(daemon.folder, "log")
        log.touch()
        daemon.environment = {"JOURNAL_STREAM": f"{log.stat().st_dev}:{log.stat().st_ino}"}
        daemon.start()
        JobManager(daemon, cluster="My%20Cluster").wait_granted()
        daemon.stop()
        lines = [(line[:3], json.loads(line[3:])) for line in daemon.log_text().splitlines()]
        self.assertEqual({(priority, entry["level"]) for priority, entry in lines}, {("<6>", "info"), ("<4>", "warn")})
        granted = next(entry for _, entry in lines if entry["event"] == "leader.granted")
        self.assertEqual(granted["cluster"], "default/My Cluster")
        self.assertIsInstance(next(entry for _, entry in lines if entry["event"] == "daemon.serving")["epoch"], int)

    def test_a_start_that_fails_says_so_once(self):
        code, text = self.daemon(store="/dev/null").start(expect_failure=True)
        self.assertEqual((code, text.count(messages.NOT_A_DIRECTORY)), (2, 1), text)
        self.assertRegex(text, "(?m)^holdfastd: start: ")
        code, text = self.daemon(store="/dev/null", log_format="json").start(expect_failure=True)
        failed, = [entry for entry in map(json.loads, text.splitlines()) if entry["level"] == "error"]
        self.assertIn(messages.NOT_A_DIRECTORY, failed["error"])

    def test_a_busy_port_leaves_no_store_behind(self):
        with Daemon() as first:
            second = self.daemon(listen=f"127.0.0.1:{first.port}")
            code, text = second.start(expect_failure=True)
            self.assertNotEqual(code, 0)
            self.assertIn("another program is using this port", text)
            self.assertFalse(Path(second.store).exists())

    def test_a_reload_takes_the_log_s_level_and_names_the_rest(self):
        daemon = self.daemon(config="log.level: info\n").start()
        heartbeat = "session.heartbeat: 3s\n"
        for text, told in (("log.level: debug\n", 'event=settings.reloaded log_level=debug need_a_restart=""'),
                           (heartbeat, 'event=settings.reloaded log_level=info need_a_restart="session.heartbeat"'),
                           ("log.level: loud\n", "event=settings.reload_failed")):
            with self.subTest(text=text):
                self.file.write_text(text, "utf-8")
                daemon.process.send_signal(signal.SIGHUP)
                until(lambda told=told: told in daemon.log_text())
        self.assertEqual(daemon.stop(), 0)


class Completion(unittest.TestCase):
    """What Tab offers in each shell, from the program's tables and from the daemon."""
    SHELLS = {
        "bash": """source "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _holdfast; for i in "${COMPREPLY[@]}"; do eval "echo $i"; done""",
        "zsh": """compdef() { }; compadd() { (( ! $#found )) || print -rl -- $found }; _files() { print -rl -- ${words[CURRENT]}*(N) }
                  source "$1"; shift; words=("$@"); CURRENT=$#; _holdfast""",
        "fish": """source $argv[1]; complete -C (string join ' ' -- $argv[2..]) | string replace -r '\\t.*' ''""",
    }

    def offered(self, shell, *words):
        command = {"bash": ["bash", "-c", self.SHELLS["bash"], "bash"], "zsh": ["zsh", "-f", "-c", self.SHELLS["zsh"], "zsh"],
                   "fish": ["fish", "--no-config", "-c", self.SHELLS["fish"]]}[shell]
        done = subprocess.run([*command, Path(self.folder, shell), *words], capture_output=True, text=True, timeout=BOUND_S, env=self.environment, check=False)
        self.assertEqual(done.stderr, "")
        return done.stdout.splitlines()

    def test_in_each_shell(self):
        with Daemon() as daemon, tempfile.TemporaryDirectory() as self.folder:
            manager = JobManager(daemon, cluster="orders").wait_granted()
            self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})[0], 200)
            self.assertEqual(manager.commit(JOB, 7)[0], 200)
            JobManager(daemon, cluster="My%20Cluster").wait_granted()
            JobManager(daemon, cluster="orders", ns="prod").wait_granted()
            self.environment = {**os.environ, "HOME": self.folder, "LC_ALL": "C.UTF-8", "HOLDFAST_ENDPOINT": f"http://127.0.0.1:{daemon.port}",
                                "PATH": f"{os.path.dirname(CLI)}:{os.environ['PATH']}"}
            for shell in self.SHELLS:
                Path(self.folder, shell).write_bytes(subprocess.run([CLI, "completion", shell], capture_output=True, check=True).stdout)
            for shell in self.SHELLS:
                for words, offered in ((["jo"], ["jobs"]), (["jobs", ""], ["delete", "My Cluster", "orders", "prod/orders"]), (["jobs", "My"], ["My Cluster"]),
                                       (["jobs", "-n", "p"], ["prod"]), (["jobs", "-n", "prod", "o"], ["orders"]), (["checkpoints", "orders", "01"], [JOB]),
                                       (["checkpoints", "show", "orders", JOB, ""], ["7"]), (["clusters", "ad"], ["adopt"]), (["-o", "js"], ["json"]),
                                       (["gc", "plan", "--min"], ["--min-age"]), (["status", "--min"], []), (["store", "copy", "--config", f"{self.folder}/fi"],
                                                                                                             [f"{self.folder}/fish"])):
                    with self.subTest(shell=shell, words=words):
                        found = self.offered(shell, "holdfast", *words)
                        for _ in range(3):  # a daemon on a busy machine may miss the second that it has
                            found = found or self.offered(shell, "holdfast", *words)
                        self.assertCountEqual(found, offered)
            daemon.stop()
            self.assertEqual(self.offered("bash", "holdfast", "jobs", ""), ["delete"])


class Settings(unittest.TestCase):
    def printed(self, text, code=0, more=(), **environment):
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "holdfastd.yaml")
            file.write_text(text, "utf-8")
            done = subprocess.run([DAEMON, "--config", file, *more, "--print-config"], capture_output=True, text=True, timeout=BOUND_S, check=False,
                                  env={**os.environ, **environment})
            self.assertEqual(done.returncode, code, done.stderr)
            return done.stdout if code == 0 else done.stderr

    def test_a_file_is_named_by_an_option(self):
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "holdfastd.yaml")
            file.write_text("replica.name: of-the-file\n", "utf-8")
            for words, told in ((["-c", file], 'replica.name: "of-the-file"'), ([f"--config={file}"], 'replica.name: "of-the-file"'),
                                ([file], f"'{file}' is not an option; settings are read from --config FILE"), (["--check-config"], "see --help")):
                with self.subTest(words=words):
                    done = subprocess.run([DAEMON, *words, "--print-config"], capture_output=True, text=True, timeout=BOUND_S, check=False)
                    self.assertIn(told, done.stdout + done.stderr)

    def test_clients_are_sent_to_an_address_with_a_port(self):
        for advertised, told in (("hf-0", "hf-0:{}"), ("http://hf-0/", "hf-0:{}"), ("hf-0:7070", "hf-0:7070"), ("[::1]", "[::1]:{}"), ("null", "127.0.0.1:{}")):
            with self.subTest(advertised=advertised), Daemon(advertise=advertised) as daemon:
                self.assertEqual(daemon.call("GET", "/v1/status")[1]["leader"], told.format(daemon.port))

    def test_a_colon_wants_quotes(self):
        self.assertIn("must be put in quotes", self.printed("store: memory:", code=2))
        self.assertIn('store: "memory:"', self.printed('store: "memory:"'))

    def test_the_environment_stands_between_file_and_command_line(self):
        for text, variable, more, expected in (("log.level: warn", "debug", (), "debug"), ("log.level: warn", "", (), "warn"),
                                               ("log.level: warn", "null", (), "warn"), ("", "debug", ("-D", "log.level=error"), "error"),
                                               ("", "debug", ("-D", "log.level=null"), "debug")):
            with self.subTest(text=text, variable=variable, more=more):
                self.assertIn(f'log.level: "{expected}"', self.printed(text, more=more, HOLDFASTD_LOG_LEVEL=variable))
        self.assertIn("listen.tls.client-certificate-required: true", self.printed(
            "", HOLDFASTD_LISTEN_TLS_CLIENT_CERTIFICATE_REQUIRED="Yes", HOLDFASTD_LISTEN_TLS_CLIENT_CA_FILE="/a",
            HOLDFASTD_LISTEN_TLS_CERTIFICATE_FILE="/a", HOLDFASTD_LISTEN_TLS_KEY_FILE="/a"))
        self.assertIn("'soon' is not a time", self.printed("", code=2, HOLDFASTD_SESSION_HEARTBEAT="soon"))

    def test_odd_settings_are_told_at_the_start(self):
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "holdfastd.yaml")
            file.write_text("# nothing\n", "utf-8")
            done = subprocess.run([DAEMON, "--config", file, "-D", f"store={folder}/no/where"], capture_output=True, text=True, timeout=BOUND_S,
                                  check=False, env={"HOLDFASTD_LOG_LEVLE": "debug", "HOLDFASTD_PORT_7070_TCP": "1", "HOLDFASTD_SERVICE_HOST": "1"})
            self.assertIn(f"event=settings.empty file={file}", done.stderr)
            self.assertRegex(done.stderr, "event=settings.unknown_variable variable=HOLDFASTD_LOG_LEVLE ")

    @unittest.skipIf(os.geteuid() != 0, "needs root, for an /etc of its own")
    def test_without_arguments_the_installed_file_is_read(self):
        script = ('mount -t tmpfs none /etc && mkdir /etc/holdfast && echo "replica.name: installed" >/etc/holdfast/holdfastd.yaml && '
                  '"$0" --print-config && "$0" -D log.level=info --print-config')
        done = subprocess.run(["unshare", "-m", "sh", "-c", script, DAEMON], capture_output=True, text=True, timeout=BOUND_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([line for line in done.stdout.splitlines() if line.startswith("replica.name")],
                         ['replica.name: "installed"', 'replica.name: "holdfast"'])

    def test_null_is_not_set(self):
        default = self.printed("{}")
        for text in ("advertise: null", "advertise: ~", "session.heartbeat: Null", "store: ~", "session.heartbeat:", "store:"):
            with self.subTest(text=text):
                self.assertEqual(self.printed(text), default)
        self.assertIn('"null"', self.printed("advertise: 'null'"))
        self.assertIn("unknown setting", self.printed("advertize: null", code=2))

    def test_addresses_may_be_urls(self):
        for setting, text, same in (("listen", "http://127.0.0.1:7070/", "127.0.0.1:7070"), ("listen", "localhost:7071", "127.0.0.1:7071"),
                                    ("advertise", "https://hf-0:7070", "hf-0:7070")):
            with self.subTest(text=text):
                self.assertIn(f'{setting}: "{same}"', self.printed(f"{setting}: {text}"))

    def test_an_access_file_as_people_write_it(self):
        cases = (('a read-only "default/My Cluster" token {}', "default/My%20Cluster", 404), ("b read-only 'default/My Cluster' token {}", "default/x", 403),
                 ("c read-only a/b, default/c token {}", "default/c", 404), ("d read-only a/b, default/c token {} # d/e", "a/b", 404),
                 ('e read-only * token "{}"', "a/b", 404), ("\"f\" 'ReadOnly' * token {} # more", "a/b", 404), ("g readonly * Token {}", "a/b", 404),
                 ("h read-only default/My%20Cluster token {}", "default/My%20Cluster", 404), ("i read-only a/%2A,a/b%2Fc token {}", "a/b", 403))
        tokens = [str(number) * 32 for number in range(len(cases))]
        with tempfile.TemporaryDirectory() as folder:
            text = "\n".join(line.format(token) for (line, _, _), token in zip(cases, tokens))
            with self.guarded(self.access(Path(folder, "access"), text), tokens[0]) as daemon:
                for (line, cluster, code), token in zip(cases, tokens):
                    with self.subTest(line=line):
                        self.assertEqual(daemon.call("GET", f"/v1/clusters/{cluster}", headers={"Authorization": f"Bearer {token}"})[0], code)

    def test_the_import_of_another_team_does_not_stop_a_jobmanager(self):
        with tempfile.TemporaryDirectory() as folder:
            text = f"root admin * token {'1' * 32}\nblue jobmanager blue/* token {'2' * 32}"
            with self.guarded(self.access(Path(folder, "access"), text), "1" * 32) as daemon:
                for namespace, cluster, code in ("red", "orders", 200), ("default", "billing", 409):
                    importer = JobManager(daemon, cluster, namespace, holder="holdfast import", storage_dir="s3://flink/ha")
                    importer.wait_granted()
                    importer.commit("a" * 32, 1, pointer=f"s3://flink/checkpoints/{'a' * 32}/chk-1")
                    for directory in {"checkpoint_dir": "s3a://flink/checkpoints"}, {"storage_dir": "s3a://flink/ha"}:
                        session = {"session": os.urandom(16).hex(), "holder": "blue", "ttl_ms": 300000, **directory}
                        self.assertEqual(daemon.call("POST", f"/v1/clusters/blue/{cluster}/sessions", session, {"Authorization": f"Bearer {'2' * 32}"})[0], code)
                        if code == 200:
                            daemon.call("DELETE", f"/v1/clusters/blue/{cluster}/sessions/{session['session']}")

    def guarded(self, access, token):
        daemon = Daemon(security_access__file=str(access))
        daemon.headers = {"Authorization": f"Bearer {token}"}
        return daemon

    def access(self, file, text):
        fresh = file.with_name("fresh")
        fresh.write_text(text + "\n", "utf-8")
        fresh.chmod(0o600)
        fresh.rename(file)
        return file

    def test_a_token_and_its_line_are_made_together(self):
        with tempfile.TemporaryDirectory() as folder:
            def token(*arguments):
                return subprocess.run([CLI, "token", *arguments], capture_output=True, text=True, timeout=BOUND_S, check=False)
            saved = f"{folder}/ops.token"
            planned = token("ops", "admin", "*", "--save", saved, "--dry-run")
            self.assertEqual((planned.returncode, planned.stdout, os.listdir(folder)), (0, "", []))
            self.assertEqual(token("ops", "admin", "*", "--save", f"{folder}/missing/token", "--dry-run").returncode, 2)
            line = token("ops", "admin", "*", "--save", saved).stdout
            self.assertRegex(line, r"^ops admin \* token-sha256 [0-9a-f]{64}\n$")
            self.assertEqual(token("ops", "admin", "*", "--save", saved).stdout, line, "the token that is there is taken")
            self.assertEqual(Path(saved).stat().st_mode & 0o777, 0o600)
            with self.guarded(self.access(Path(folder, "access"), line), Path(saved).read_text("utf-8").strip()) as daemon:
                done = subprocess.run([CLI, "status", "--endpoint", f"127.0.0.1:{daemon.port}", "--token-file", saved], capture_output=True,
                                      text=True, timeout=BOUND_S, check=False)
                self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(token("a", "Read-Only", "default/My Cluster").stderr, "^token: [0-9a-f]{48}\n$")
            for arguments in (("ops", "root", "*"), ("o ps", "admin", "*"), ("ops", "admin", "orders"), ("ops", "admin")):
                with self.subTest(arguments=arguments):
                    self.assertEqual((token(*arguments).returncode, token(*arguments).stdout), (2, ""))

    def test_an_access_file_as_windows_saves_it(self):
        with tempfile.TemporaryDirectory() as folder:
            access, token = Path(folder, "access"), Path(folder, "token")
            for encoding in ("utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"):
                with self.subTest(encoding=encoding):
                    access.write_bytes(f"# who may what\r\nops Admin * token {'t' * 32}\r\n".encode(encoding))
                    access.chmod(0o600)
                    token.write_bytes(f"{'t' * 32}\r\n".encode(encoding))
                    with self.guarded(access, "t" * 32) as daemon:
                        done = subprocess.run([CLI, "status", "--endpoint", f"127.0.0.1:{daemon.port}", "--token-file", token], capture_output=True,
                                              text=True, timeout=BOUND_S, check=False)
                    self.assertEqual((done.returncode, done.stderr), (0, ""))
            access.write_bytes(b"ops admin * token " + b"t" * 32 + b"\n\0\n")
            done = subprocess.run([DAEMON, "--check", "-D", f"security.access-file={access}"], capture_output=True, text=True, timeout=BOUND_S, check=False)
            self.assertIn(f"{access}: the file is not a text file", done.stderr)

    def test_a_check_and_a_start_refuse_the_same(self):
        with tempfile.TemporaryDirectory() as folder:
            access = Path(folder, "access")
            access.write_text("alice admn * *\n", "utf-8")
            access.chmod(0o600)
            for setting, word in (("listen=7070", "for example 127.0.0.1"), ("listen=::1:7070", "for example 127.0.0.1"),
                                  ("listen=127.0.0.1", "for example 127.0.0.1"), ("listen=127.0.0.1:70700", "is not a port"),
                                  ("listen=hf-0:7070", "for example 127.0.0.1"), ("listen=0.0.0.0:0", "is not a loopback address"),
                                  ("listen=:7070", "0.0.0.0:7070 is not a loopback address"),
                                  ("store=ftp://x", messages.NOT_A_STORE_URI), ("election=raft", messages.UNSUPPORTED_ELECTION),
                                  ("store=s3:/bucket", "is not s3://bucket/prefix"), ("store=hdfs://cluster/path", "hdfs.namenodes"),
                                  ("election=zookeeper", "election.zookeeper.quorum"), ("alerts.silence=no-such-rule", "alerts.silence"),
                                  ("alerts.slack.url-file=/none", "alerts.slack.url-file"), ("alerts.ca-file=/none", "alerts.ca-file"),
                                  ("alerts.email.password-file=/none", "alerts.email.password-file"), ("observe.clusters=a", "observe.clusters"),
                                  ("observe.key-file=/none", "/none"), ("mirror.target=ftp://x", "mirror."),
                                  (f"listen.port-file={folder}", "listen.port-file"), (f"listen.port-file={folder}/none/port", "listen.port-file"),
                                  (f"security.access-file={access}", f"{access}:1"), ("listen.tls.certificate-file=/none", "listen.tls.certificate-file and listen.tls.key-file")):
                with self.subTest(setting=setting):
                    command = [DAEMON, "-D", f"store=file://{folder}/s", "-D", "listen=127.0.0.1:0", "-D", setting]
                    for more in ([], ["--check"]):
                        done = subprocess.run([*command, *more], capture_output=True, text=True, timeout=BOUND_S, check=False)
                        self.assertEqual(done.returncode, 2, done.stderr)
                        self.assertIn(word, done.stderr)
                        self.assertFalse(Path(folder, "s").exists(), "the refused start created a store")
            done = subprocess.run([DAEMON, "--check", "-D", f"store=file://{folder}/never"], capture_output=True, text=True, timeout=BOUND_S, check=False)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            self.assertFalse(Path(folder, "never").exists())


if __name__ == "__main__":
    unittest.main()
