"""The status page in a real Chromium, on a real daemon with real data. --screenshots DIR also writes what it looks like."""
import base64
import concurrent.futures
import contextlib
import hashlib
import http.client
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import urllib.parse
import uuid
from pathlib import Path

from tests.deletion.flink_format import job_graph, metadata
from tests.lib import messages, seeds
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.flink_ha import Znodes
from tests.lib.leftovers import Leftovers, Storage, connection_info
from tests.lib.ports import free_port
from tests.lib.process import Process
from tests.lib.webdriver import Browser
from tests.lib.zookeeper import ZooKeeper
from tests.lib.zookeeper_client import Client
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager
from tests.rpc.test_events import Manager, cli
from tests.rpc.test_proxies import nginx
from tests.web.scene import HOSTILE, HOSTILE_HOLDER, HOSTILE_NAME, HOSTILE_VERSION, Scene

FILES = {"/": "text/html", "/ui/app.js": "text/javascript", "/ui/style.css": "text/css", "/ui/icon.svg": "image/svg+xml"}
MANY = int(os.environ.get("HF_MANY_CLUSTERS", "2000"))
MANY_JOBS = int(os.environ.get("HF_MANY_JOBS", "300"))
WORLD = {}
ONE_LEADERLESS = "1 without a leader"
DOWNTIME_UNKNOWN = "resumed, downtime unknown"


def fill_storage(directory, third):
    """Three ended jobs of different sizes, of which the smallest has a corrupt checkpoint."""
    for number, (application, size) in enumerate((("orders", 3 << 20), (third.replace("/", ""), 1 << 20), ("reports", 4096)), 1):
        checkpoint = directory / application / f"{0xabc000 + number:x}".ljust(32, "0") / "chk-1"
        checkpoint.mkdir(parents=True)
        state = checkpoint / str(uuid.uuid4())
        state.write_bytes(bytes(size))
        (checkpoint / "_metadata").write_bytes(metadata(1, f"file:{state}", []) if number < 3 else b"corrupt")
        for path in checkpoint.iterdir():
            os.utime(path, (time.time() - number * 86400,) * 2)
    return directory


def setUpModule(*, third=HOSTILE):
    scratch = tempfile.TemporaryDirectory(prefix="holdfast-web-")
    unittest.addModuleCleanup(scratch.cleanup)
    work = Path(scratch.name)
    zookeeper = WORLD["zookeeper"] = ZooKeeper(work)
    unittest.addModuleCleanup(zookeeper.stop)
    zookeeper.start()
    client = Client(zookeeper.port)
    client.create("/flink", b"")
    for layout in ("1.20", "2.3"):
        for path, data in Leftovers(Storage(work / f"ha-{layout}"), f"nightly-report-{layout.replace('.', '-')}", layout=layout).znodes():
            client.create(path, data)
    client.close()
    flink = WORLD["flink"] = Scene.observe(third)
    unittest.addModuleCleanup(flink.close)
    scene = WORLD["scene"] = Scene(observe_clusters=f"batch/reports={flink.url}", replica_name="holdfast-0", orphans_zookeeper_quorum=f"127.0.0.1:{zookeeper.port}",
                                   orphans_interval="1s", orphans_min__age="1s", log_level="info",
                                   usage_directories=f"{fill_storage(work / 'storage', third)},{work}/missing", usage_interval="2s",
                                   mirror_target=str(work / "mirror"), mirror_clusters="payments/ledger")
    unittest.addModuleCleanup(scene.remove)
    scene.start().fill().forsake()
    browser = WORLD["browser"] = Browser(work)
    unittest.addModuleCleanup(browser.stop)
    browser.start()


class Case(unittest.TestCase):
    expected = ()  # what the browser may say in its console, besides nothing

    def setUp(self):
        self.scene, self.browser = WORLD["scene"], WORLD["browser"]
        self.browser.open("about:blank")
        self.browser.command("Storage.clearDataForOrigin", origin=self.scene.url, storageTypes="local_storage,session_storage")
        self.browser.screen(1280, 900, dark=False)
        self.browser.console()

    def tearDown(self):
        said = [entry for entry in self.browser.console() if not any(text in entry["message"] for text in self.expected)]
        self.assertEqual(said, [], "the browser's console is not empty")

    def open(self, path="", base=None):
        """The page at a section. Leaves what it shows before, so that nothing of it is taken for the new one."""
        self.browser.open("about:blank")
        self.browser.open(f"{base or self.scene.url}/#/{path}")

    def heading(self, text):
        self.browser.wait_text(text, "h1")

    def click(self, text, selector="main a"):
        self.browser.wait(f"a link {text}", "const e = [...document.querySelectorAll(arguments[1])].find(e => e.innerText.includes(arguments[0]));"
                          "e?.click(); return !!e", text, selector)

    def wait_jobs(self, *names):
        """Until the list of jobs has exactly these rows."""
        script = "return [...document.querySelectorAll('#jobs tbody td:first-child a')].map(a => a.textContent)"
        wait_until(lambda: self.browser.run(script) == list(names), 60, lambda: f"{names}: {self.browser.run(script)}", poll=0.1)

    def one_job(self, name="fraud/card-scoring"):
        manager = self.scene.managers[name]
        return manager, self.scene.jobs[manager][0], f"clusters/{name}/{self.scene.jobs[manager][0]}"


class Files(unittest.TestCase):
    """What is served, without a browser."""

    def get(self, path, method="GET", **headers):
        return WORLD["scene"].daemon.call(method, path, headers=headers)

    def digest(self, path):
        return f"'sha256-{base64.b64encode(hashlib.sha256(self.get(path)[1]).digest()).decode()}'"

    def test_each_file_with_a_policy_and_a_validator(self):
        for path, kind in FILES.items():
            with self.subTest(path):
                code, body, headers = self.get(path)
                self.assertEqual(code, 200)
                self.assertEqual(headers["Content-Type"], kind + "; charset=utf-8")
                self.assertEqual(int(headers["Content-Length"]), len(body))
                policy = dict(part.strip().partition(" ")[::2] for part in headers["Content-Security-Policy"].split(";"))
                self.assertEqual({name: policy[name] for name in ("default-src", "script-src", "style-src", "connect-src", "frame-ancestors",
                                                                  "base-uri", "form-action", "require-trusted-types-for")},
                                 {"default-src": "'none'", "script-src": self.digest("/ui/app.js"), "style-src": self.digest("/ui/style.css"),
                                  "connect-src": "'self'",
                                  "frame-ancestors": "'none'", "base-uri": "'none'", "form-action": "'none'", "require-trusted-types-for": "'script'"})
                self.assertNotIn("unsafe", headers["Content-Security-Policy"])
                self.assertEqual((headers["X-Content-Type-Options"], headers["Referrer-Policy"], headers["X-Frame-Options"], headers["Cache-Control"]),
                                 ("nosniff", "no-referrer", "DENY", "no-cache"))
                tag = headers["ETag"]
                for sent, same in ((tag, True), (f'"other", W/{tag}', True), ("*", True), ('"other"', False), (tag.strip('"'), False)):
                    code, again, more = self.get(path, **{"If-None-Match": sent})
                    self.assertEqual((code, again), (304, b"") if same else (200, body), sent)
                    self.assertEqual(more["ETag"], tag)
                self.assertEqual(self.get(path, "HEAD")[:2], (200, b""))
                self.assertEqual(self.get(path, "POST")[0], 405)

    def test_a_connection_goes_on_after_a_304(self):
        tag = self.get("/")[2]["ETag"]
        connection = http.client.HTTPConnection("127.0.0.1", WORLD["scene"].daemon.port, timeout=60)
        try:
            for _ in range(3):
                connection.request("GET", "/", headers={"If-None-Match": tag})
                answer = connection.getresponse()
                self.assertEqual((answer.status, answer.read(), answer.getheader("Content-Length")), (304, b"", None))
                connection.request("GET", "/healthz")
                self.assertEqual(json.loads(connection.getresponse().read())["status"], "OK")
        finally:
            connection.close()

    def test_no_other_path_is_a_file(self):
        for path in ("/index.html", "/ui", "/ui/", "/ui/index.html", "/ui/embed.cmake", "/ui/../ui/app.js", "/ui/app.js/", "//", "/ui/%2e%2e/app.js"):
            self.assertEqual(self.get(path)[0], 404, path)

    def test_the_page_names_no_other_host(self):
        for path in FILES:
            text = self.get(path)[1].decode()
            self.assertEqual(set(re.findall(r"(?:https?:)?//[a-z0-9.-]+\.[a-z]{2,}", text)) - {"http://www.w3.org"}, set(), path)

    def test_lists_are_searched_and_the_end_of_the_trail_is_given(self):
        names = lambda query: [f"{each['namespace']}/{each['cluster']}" for each in self.get("/v1/clusters?" + query)[1]["clusters"]]  # noqa: E731
        self.assertEqual(names("match=RANK"), ["analytics/page-ranking"])
        self.assertEqual(names("match=payments%20l"), ["payments/ledger"])
        self.assertEqual(names("match=no-such"), [])
        first = self.get("/v1/clusters?match=payments&limit=1")[1]
        self.assertEqual([each["cluster"] for each in first["clusters"]], ["ledger"])
        second = self.get("/v1/clusters?match=payments&limit=1&after=" + urllib.parse.quote(first["next"]))[1]
        self.assertEqual(([each["cluster"] for each in second["clusters"]], "next" in second), (["settlement"], False))
        self.assertEqual([each["cluster"] for each in self.get("/v1/leaders?match=settle")[1]["leaders"]], ["settlement"])
        audit = self.get("/v1/audit")[1]["audit"]
        self.assertGreaterEqual(len(audit), 1)
        self.assertEqual(self.get("/v1/audit?newest=1")[1]["audit"], audit[-1:])
        self.assertEqual(self.get("/v1/audit?newest=5000")[1]["audit"], audit)

    def test_checkpoints_are_remembered_beyond_what_is_retained(self):
        manager, job = WORLD["scene"].managers["payments/settlement"], WORLD["scene"].jobs[WORLD["scene"].managers["payments/settlement"]][0]
        answer = self.get(f"{manager.base}/jobs/{job}/checkpoints?recent=true")[1]
        self.assertEqual([each["id"] for each in answer["recent"]], list(range(1, 31)))
        self.assertEqual([each["id"] for each in answer["checkpoints"]], [28, 29, 30])
        self.assertNotIn("recent", self.get(f"{manager.base}/jobs/{job}/checkpoints")[1])


class Jobs(Case):
    expected = ("status of 400",)

    def row(self, name, text):
        return self.browser.wait(f"{text} in the row of {name}", "return [...document.querySelectorAll('#jobs tbody tr')].map(r => r.innerText)"
                                 ".find(t => t.includes(arguments[0]) && t.includes(arguments[1]))", name, text)

    def test_the_page_starts_with_the_jobs_that_need_attention(self):
        self.open()
        self.heading("Jobs")
        self.assertNotIn("running", self.row("Process returns", "no leader"))
        self.assertIn("The job cannot be restored", self.row("Sessionize clicks", "critical"))
        self.assertRegex(self.row("Score card transactions", "healthy"), r"(?s)running.*(ago|just now).*is the latest.*2, last ")
        self.assertIn("not recorded", self.row("daily-aggregates", "not checked"))
        healths = self.browser.run("return [...document.querySelectorAll('#jobs tbody .pill')].map(p => p.textContent)")
        self.assertEqual(healths, sorted(healths, key=["critical", "warning", "not checked", "healthy", "inactive"].index))
        self.assertEqual(self.browser.run("return document.querySelectorAll('#jobs .strip .mark').length >= 2"), True)

    def test_filters_and_sorting_survive_back_and_reload(self):
        ledger = ["Ledger balances", "Ledger export", "Refund matching"]
        self.open("?sort=name")
        self.heading("Jobs")
        self.browser.run("document.querySelector('#search').focus()")
        self.browser.keys(*"payments/l")
        self.wait_jobs(*ledger)
        self.click("Job", "#jobs th a")
        self.wait_jobs(*reversed(ledger))
        self.click("Ledger export")
        self.heading("Ledger export")
        for step in ("history.back()", "location.reload()"):
            self.browser.run(step)
            self.wait_jobs(*reversed(ledger))
            self.assertEqual(self.browser.run("return [document.querySelector('#search').value, location.hash]"),
                             ["payments/l", "#/?q=payments%2Fl&sort=name&reverse=true"])
        self.click("Critical", "#tiles a")
        self.browser.wait_text("No jobs match")
        self.click("Show all jobs")
        self.browser.wait("an empty search", "return document.querySelector('#search').value === '' && !!document.querySelector('#jobs tbody')")
        self.browser.run("const s = document.querySelector('#state'); s.value = 'no leader'; s.dispatchEvent(new Event('change'))")
        self.wait_jobs("Process returns")
        self.browser.run("history.back()")
        self.browser.wait("all states", "return document.querySelector('#state').value === ''")

    def test_a_wrong_link_is_explained(self):
        self.open("?health=ill")
        self.browser.wait_text("must be one of: critical, warning", "#banner")
        self.open(f"clusters/payments/ledger/{'0' * 32}")
        self.browser.wait_text("has no job with this ID")

    def test_an_error_or_an_empty_page_shows_no_other_list(self):
        self.open()
        self.heading("Jobs")
        self.browser.run("location.hash = '#/?health=bogus'")
        self.browser.wait_text("critical, warning", "#banner")
        self.assertEqual(self.browser.text("main"), "")
        for path, rows in (("?page=99&offset=500", "#jobs"), ("clusters?after=zz", "#clusters"), ("observed?after=zz", "#observed")):
            self.open(path)
            self.click("Go to the first page")
            self.browser.wait("the first page", "return !!document.querySelector(arguments[0] + ' tbody tr')", rows)

    def test_a_job_shows_its_failovers(self):
        _, job, path = self.one_job()
        self.open(path)
        text = self.browser.wait_text("2 recorded", "#failovers")
        self.assertRegex(text, r"(?s)resumed after .*91aa:6123 lost the leadership.*c4d7:6123 was elected.*resumed from checkpoint 31.*completed checkpoint 32")
        self.assertIn("holdfast events fraud/card-scoring", text)
        self.assertIn(f"holdfast recover fraud/card-scoring {job}", self.browser.wait_text("passed the check", "#recovery"))

    def test_a_job_shows_its_runs(self):
        _, job, path = self.one_job()
        self.open(path)
        self.assertRegex(self.browser.wait_text("running", "#runs"), rf"(?s){job[:8]}\s+running.*checkpoint 32.*chk-32")

    def test_a_job_that_is_not_restorable_says_why(self):
        self.open(self.one_job("analytics/clickstream-sessions")[2])
        self.assertIn("chk-30/state is missing", self.browser.wait_text("not restorable", "#recovery"))


class Timeline(Case):
    """The page claims no downtime and no recovery that the events do not establish."""
    A, B = "a" * 32, "b" * 32

    def setUp(self):
        super().setUp()
        self.start()

    def start(self, **settings):
        self.daemon = Daemon(verify_interval="0", **settings).start()
        self.addCleanup(self.daemon.remove)

    def elect(self, *jobs, after=None):
        if after:
            after.leave()
        manager = Manager(self.daemon, "c").wait_granted()
        self.addCleanup(manager.stream.close)
        for job in jobs:
            manager.start(job)
        return manager

    def first(self, *jobs):
        manager = self.elect()
        for job in jobs:
            manager.submit(job)
            manager.checkpoint(job)
        return manager

    def command(self, *words, code=0):
        done = cli(self.daemon.port, *words)
        self.assertEqual(done.returncode, code, done.stderr)

    def outcomes(self, job=""):
        """The pills of each entry, newest first, with their colours."""
        self.open(f"clusters/default/c/{job}", base=f"http://127.0.0.1:{self.daemon.port}")
        self.browser.wait_text("start of the history", "#failovers")
        entries = self.browser.run("return [...document.querySelectorAll('#failovers summary')].map(s => [...s.querySelectorAll('.pill')]"
                                   ".map(p => p.className.slice(5) + ':' + p.textContent).join('|'))")
        return [re.sub(r"[\d.]+ m?s\b", "T", entry) for entry in entries[:-1]]

    def test_only_a_checkpoint_proves_a_recovery_and_only_of_its_job(self):
        leader = self.elect(self.A, after=self.first(self.A, self.B))
        self.assertEqual(self.outcomes(self.A), [":resumed after T|warn:no checkpoint followed"])
        leader.checkpoint(self.A)
        self.assertEqual(self.outcomes(self.A), ["good:resumed after T"])
        self.assertEqual(self.outcomes(self.B), [":new leader after T|:no resume recorded"])
        self.assertEqual(self.outcomes(), [":1 job resumed after T|bad:1 job not started"])
        leader.start(self.B)
        self.assertEqual(self.outcomes(), [":2 jobs resumed within T|warn:1 without a new checkpoint"])

    def test_snapshot_0_is_shown(self):
        leader = self.elect()
        leader.commit(self.A, 0, started_ms=0, completed_ms=0)
        leader.submit(self.A)
        self.open(f"clusters/default/c/{self.A}", base=f"http://127.0.0.1:{self.daemon.port}")
        self.browser.wait_text("restored from snapshot 0", "h1 + p")
        self.browser.wait_text("resumed from checkpoint 0", "#failovers")
        self.assertIsNone(self.browser.run("return document.querySelector('#plots')"))

    def test_the_downtime_across_a_deletion_is_unknown(self):
        self.first(self.A).leave()
        self.command("clusters", "delete", "c", "-y")
        self.command("undo", self.daemon.call("GET", "/v1/trash")[1]["trash"][0]["id"], code=10)  # the job has no real files
        self.elect(self.A, after=self.elect()).checkpoint(self.A)
        self.assertEqual(self.outcomes(self.A)[0], f":{DOWNTIME_UNKNOWN}")
        self.assertEqual(self.outcomes()[0], f":1 job {DOWNTIME_UNKNOWN}")

    def test_an_election_after_a_restore_is_not_part_of_the_previous_failover(self):
        self.elect(self.A, after=self.first(self.A)).checkpoint(self.A)
        backup, store = f"{self.daemon.folder}/backup", f"{self.daemon.folder}/restored"
        self.command("backup", backup)
        subprocess.run([CLI, "restore", backup, "--to", "file://" + store], capture_output=True, timeout=BOUND_S, check=True)
        self.start(store=store)
        leader = self.elect()
        self.assertEqual(self.outcomes(self.A), [":new leader|:no resume recorded", "good:resumed after T"])
        self.assertIn("gap in the history", self.browser.text("#failovers summary"))
        leader.start(self.A)
        self.assertEqual(self.outcomes(self.A), [f":{DOWNTIME_UNKNOWN}|warn:no checkpoint followed", "good:resumed after T"])


class Content(Case):
    def test_the_service_view_says_who_leads(self):
        self.open("service")
        self.heading("holdfast-0 is the leader")
        text = self.browser.text()
        status = self.scene.daemon.call("GET", "/v1/status")[1]
        for expected in (f"127.0.0.1:{self.scene.daemon.port}", str(status["clusters"]), "Garbage collection", "election standalone",
                         "/restore"):
            self.assertIn(expected, text)
        self.browser.wait_text("of 2 clusters on Flink’s own HA")

    def test_what_is_wrong_comes_first_and_goes_when_it_is_over(self):
        scene = Scene()
        self.addCleanup(scene.remove)
        scene.start()
        self.open("service", base=scene.url)
        self.browser.wait_text("no alerts")
        scene.forsake()
        self.browser.wait_text("Process returns", "#alerts")
        alert, = scene.daemon.call("GET", "/v1/alerts")[1]["alerts"]
        text = self.browser.text("#alerts")
        for expected in (alert["title"], alert["text"], "orders/returns"):
            self.assertIn(expected, text)
        self.assertIn(ONE_LEADERLESS, self.browser.text("#facts"))
        scene.manager("orders", "returns", "jm-returns-1:6123")
        self.browser.wait_text("no alerts")
        self.assertEqual(self.browser.text("#alerts"), "")

    def test_a_cluster_and_its_jobs(self):
        manager, job, _ = self.one_job("payments/ledger")
        self.open("clusters/payments/ledger")
        text = self.browser.wait_text(job)
        for expected in ("led by jm-ledger-1:6123", manager.leader_session, "pekko.tcp://flink@jm-ledger-1:6123/user/rpc/dispatcher_0",
                         "/ha/payments/ledger", "2.3.0", *self.scene.jobs[manager]):
            self.assertIn(expected, text)

    def test_a_job_has_its_checkpoints_over_time(self):
        _, job, path = self.one_job("payments/settlement")
        self.open(path)
        text = self.browser.wait_text("Retained checkpoints")
        for expected in (job, "checkpoint 30", f"/checkpoints/{job}/chk-28", "27 deletions pending"):
            self.assertIn(expected, text)
        plots = self.browser.run("return [...document.querySelectorAll('#plots svg')].map(s => [s.getAttribute('aria-label'), s.querySelectorAll('.dot').length])")
        self.assertEqual([(label.split(" of ")[0], dots) for label, dots in plots], [("Size", 30), ("Duration", 30)])
        self.assertIn("latest: ", plots[0][0])
        heights = self.browser.run("return [...document.querySelectorAll('#plots svg:first-child .dot')].map(d => +d.getAttribute('cy'))")
        self.assertGreater(len(set(heights)), 5, "the plot is flat")

    def test_orphans_with_their_reasons(self):
        self.open("orphans")
        self.assertIn("holdfast orphans list --holdfast", self.browser.wait_text("nightly-report-2-3"))

        def differs():
            """What is not on the page; a look of the daemon may have come in between."""
            found = self.scene.daemon.call("GET", "/v1/orphans")[1]["clusters"]
            self.assertEqual(len(found), 2)
            text = self.browser.text("#orphans")
            return [expected for cluster in found for expected in (
                cluster["cluster"], cluster["verdict"], *(reason["text"] for reason in cluster["reasons"]),
                *(job["text"] for job in cluster["jobs"])) if expected not in text]
        end = time.monotonic() + 120
        while missing := differs():
            self.assertLess(time.monotonic(), end, missing)
            time.sleep(0.1)

    def test_observed_clusters_their_jobs_and_what_to_restore_from(self):
        self.open("observed")
        self.assertIn(WORLD["flink"].url, self.browser.wait_text("1 of 3"))
        self.open("observed/batch/reports")
        text = self.browser.wait_text("savepoint 13")
        for expected in ("daily-aggregates", "late-events", HOSTILE, "running", "finished", "failed", "Flink 1.20.5"):
            self.assertIn(expected, text)
        self.open(f"observed/batch/reports/{2:032x}")
        text = self.browser.wait_text(messages.STOPPED_WITH_SAVEPOINT)
        for expected in ("late-events", "s3://flink-state/savepoints/savepoint-0002-7d1f0c", "sync savepoint"):
            self.assertIn(expected, text)
        self.open(f"observed/batch/reports/{1:032x}")
        self.browser.wait("its points", "return document.querySelectorAll('#plots svg')[0]?.querySelectorAll('.dot').length === 40")
        with WORLD["flink"].lock:
            WORLD["flink"].jobs[f"{1:032x}"].complete()
        self.browser.wait_text("41", "#checkpoints")
        self.assertIsNone(self.browser.run("return window.harmed ?? null"))

    def test_an_alert_leads_to_what_it_is_about(self):
        self.open("service")
        for where, expected in (("batch/reports", "Restore from"), ("orders/returns", "no leader")):
            self.browser.wait("the alert", "const a = [...document.querySelectorAll('#alerts a')].find(a => a.innerText === arguments[0]); if (a) a.click(); return !!a", where)
            self.browser.wait("its page", "return document.querySelector('main').innerText.includes(arguments[0]) && !document.querySelector('#alerts')", expected)
            self.browser.run("history.back()")
            self.browser.wait_text("critical", "#alerts")

    def test_garbage_and_audit(self):
        self.open("garbage")
        text = self.browser.wait_text("Trash")
        for expected in ("Pending deletions", "payments/ledger", "holdfast undo " + self.scene.daemon.call("GET", "/v1/trash")[1]["trash"][0]["id"]):
            self.assertIn(expected, text)
        self.open("audit")
        text = self.browser.wait_text("anonymous", "#audit")
        self.assertRegex(text, r"POST /v1/trash/[0-9a-f]{32}/restore")

    def test_storage_usage(self):
        self.open("usage")
        text = self.browser.wait_text("largest first", "#usage-entries")
        self.assertRegex(text, rf"(?s)orders.*3\.00 MiB.*{re.escape(HOSTILE)}.*1\.00 MiB.*reports")
        self.assertRegex(self.browser.text("#usage-summary"), r"(?s)Skipped.*reports.*Retention\s+Off")
        self.assertIsNone(self.browser.run("return window.harmed ?? null"))
        self.open("usage?directory=1")
        self.assertIn("Not since this replica became the leader", self.browser.wait_text("failed", "#usage-summary"))
        self.assertEqual(self.browser.run("return document.querySelectorAll('.facts, #usage-entries').length"), 0)

    def test_the_mirror(self):
        self.open("mirror")
        self.assertRegex(self.browser.wait_text("up to date", "#mirror-jobs"), r"(?s)/mirror.*payments/ledger.*ago")

    def test_what_is_under_way_has_a_bar(self):
        """Too short to be met with files of this test: the daemon's answers are replaced on the way to the page."""
        self.open("garbage")
        self.browser.wait_text("No task is running.")
        self.browser.run("""
            const ask = window.fetch;
            window.done = 250;
            window.fetch = async (path, options) => {
              const answer = await ask(path, options), body = path.endsWith('/v1/gc') ? await answer.json() : null;
              if (!body) return answer;
              body.now = { namespace: 'payments', cluster: 'ledger', job: '0'.repeat(32), what: 'sweep', took_ms: 4200, planned: 1000, done: window.done };
              return new Response(JSON.stringify(body), { status: 200 });
            };""")
        self.browser.wait_text("250 of 1,000 files", "#busy")
        bar = "return [...document.querySelectorAll('progress')].map(p => [p.value, p.max, p.getAttribute('aria-label')])"
        self.assertEqual(self.browser.run(bar), [[250, 1000, "Sweeping the directory"]])
        self.browser.run("window.done = 990")
        self.browser.wait_text("990 of 1,000 files", "#busy")
        self.assertEqual(self.browser.run(bar), [[990, 1000, "Sweeping the directory"]])

    def test_texts_from_clusters_are_text(self):
        manager, job = self.scene.attack()
        base = f"clusters/default/{urllib.parse.quote(HOSTILE, safe='')}"
        name = HOSTILE_NAME.replace("\u202e", "%E2%80%AE")
        for path, expected in (("", (name, HOSTILE)), ("clusters", (HOSTILE, HOSTILE_HOLDER, HOSTILE_VERSION)),
                               (base, (HOSTILE, HOSTILE_HOLDER, HOSTILE_VERSION, "javascript:window.harmed=4", "<b>dispatcher", "<iframe src=")),
                               (f"{base}/{job}", (name, job, "</p><script>window.harmed=6</script>"))):
            self.open(path)
            self.browser.wait_text(expected[0], "main")
            text = self.browser.text("main")
            for each in expected:
                self.assertIn(each, text)
            made, harmed, links = self.browser.run(
                "return [document.querySelectorAll('main img, main script, main iframe, main b, main [onload], main [onerror]').length, "
                "window.harmed ?? null, [...document.querySelectorAll('a')].filter(a => a.origin !== location.origin).length]")
            self.assertEqual((made, harmed, links), (0, None, 0), path)
        self.assertEqual(shlex.split(self.browser.text("#recovery .command")), ["holdfast", "recover", f"default/{HOSTILE}", job])
        manager.stream.close()
        del self.scene.managers[f"default/{HOSTILE}"]

    def test_nothing_is_asked_of_another_host(self):
        for path in seeds.sample(("", "service", "clusters", self.one_job()[2], "orphans", "garbage", "usage", "mirror", "audit")):
            self.open(path)
            self.browser.wait("what it shows", "return document.querySelector('main h1') !== null")
            asked = self.browser.run("return performance.getEntriesByType('resource').map(e => e.name)")
            self.assertGreater(len(asked), 1)
            self.assertEqual([url for url in asked if not url.startswith(self.scene.url + "/")], [])


class Missing(Case):
    expected = ("status of 404",)

    def test_a_cluster_that_is_not_registered(self):
        for path in ("clusters/batch/reports", "observed/no/such"):
            self.open(path)
            self.browser.wait_text("This cluster is not registered")
        self.open("clusters/batch/reports")
        self.browser.wait("a way on", "const a = document.querySelector('main .note a'); if (a) a.click(); return !!a")
        self.browser.wait_text("daily-aggregates", "#observed")


class OnZooKeeper(Case):
    def test_a_cluster_id_may_have_slashes(self):
        scratch = tempfile.TemporaryDirectory(prefix="holdfast-web-door-")
        self.addCleanup(scratch.cleanup)
        door = Door(Path(scratch.name))
        self.addCleanup(door.stop)
        door.start()
        door.wait_serves()
        with Client(door.door_port, timeout_ms=30000) as client:
            nodes = Znodes(client, "team/reports")
            nodes.node(f"{nodes.base}/leader/rest_server")
            client.create(f"{nodes.base}/leader/rest_server/connection_info", connection_info(WORLD["flink"].url), ephemeral=True)
            wait_until(lambda: any(one["jobs"] for one in door.get("/v1/observed")["observed"]), 60, "its jobs")
            self.open("clusters", base=door.url)
            self.browser.wait("the cluster", "const a = [...document.querySelectorAll('main a')].find(e => e.innerText === 'default/team/reports');"
                              "if (a) a.click(); return !!a")
            self.browser.wait_text("daily-aggregates", "#observed")
            nodes.plan(f"{1:032x}", f"file:{scratch.name}/plan")
            self.open("?q=team%2Frep", base=door.url)
            self.click("daily-aggregates")
            self.heading("daily-aggregates")
            self.browser.wait_text("Completed checkpoints")
            nodes.checkpoint(f"{1:032x}", 1, f"file:{scratch.name}/checkpoint")
        self.open("clusters", base=door.url)
        self.browser.wait_text("suspended or stopped")


class Policy(Case):
    expected = ("Content Security Policy", "TrustedHTML", "TrustedScript", "violates the following")

    def test_the_browser_refuses_what_the_policy_forbids(self):
        self.open()
        self.heading("Jobs")
        refused = self.browser.run("""
            window.refused = [];
            document.addEventListener('securitypolicyviolation', e => window.refused.push(e.effectiveDirective));
            try { document.body.innerHTML += '<b>'; return 'markup from a string'; } catch { /* as it should be */ }
            const script = document.createElement('script');
            try { script.textContent = 'window.harmed = 7'; document.body.append(script); } catch { /* the same */ }
            fetch('http://localhost:9/').catch(() => {});
            const style = document.createElement('style'); style.textContent = 'main { color: red }'; document.head.append(style);
            const image = document.createElement('img'); image.src = 'http://localhost:9/x.png'; document.body.append(image);
            return 'refused'""")
        self.assertEqual(refused, "refused")
        self.browser.wait("refusals", "return ['connect-src', 'img-src', 'style-src-elem'].every(d => window.refused.includes(d))")
        self.assertIsNone(self.browser.run("return window.harmed ?? null"))


class Live(Case):
    def test_a_new_checkpoint_appears_without_a_reload(self):
        manager, job, path = self.one_job("orders/inventory-sync")
        self.open(path)
        self.browser.wait_text("checkpoint 30")
        self.browser.run("window.marker = 1")
        for number in (31, 32):
            self.scene.checkpoint(manager, job, number)
            self.browser.wait_text(f"checkpoint {number}", "h1 + p")
            self.browser.wait("its point", f"return document.querySelectorAll('#plots svg')[0].querySelectorAll('.dot').length === {number}")
        self.assertEqual(self.browser.run("return window.marker"), 1)

    def test_the_link_to_flink_leads_to_who_leads_now(self):
        """A platform starts a JobManager again at another address."""
        first, second = (JobManager(self.scene.daemon, "moves", "orders", ttl_ms=3600000) for _ in range(2))
        self.open("clusters/orders/moves")
        for manager, address in ((first, "http://10.0.0.1:34467"), (second, "https://jm-1.flink:45564")):
            manager.wait_granted()
            manager.call("PUT", "/leader/rest_server", {"leader_session": manager.leader_session, "address": address})
            self.browser.wait(address, f"return [...document.querySelectorAll('main a')].filter(a => a.origin !== location.origin).map(a => a.origin).join() === '{address}'")
            if manager is first:
                self.scene.daemon.call("DELETE", f"{first.base}/sessions/{first.sid}")
        self.assertEqual(second.call("DELETE", "")[0], 200)
        second.stream.close()

    def test_what_is_open_and_has_the_focus_stays_so(self):
        manager, job, path = self.one_job("orders/inventory-sync")
        self.open("orphans")
        self.browser.wait_text("nightly-report")
        self.browser.run("document.querySelector('summary').focus(); document.querySelector('details').open = true")
        asked = "return performance.getEntriesByType('resource').filter(e => new URL(e.name).pathname === '/v1/orphans').length"
        before = self.browser.run(asked)
        self.browser.wait("two more looks", f"{asked} >= {before + 2}")
        self.assertEqual(self.browser.run("return [document.activeElement.localName, document.querySelector('details').open]"), ["summary", True])

    def test_the_search_is_kept_while_numbers_change(self):
        self.open("clusters")
        self.browser.wait_text("payments/ledger")
        self.browser.run("document.querySelector('#search').focus()")
        self.browser.keys(*"Payments/")
        self.browser.wait("what was searched", "return [...document.querySelectorAll('#clusters tbody a')].map(a => a.textContent).join() === "
                                               "'payments/ledger,payments/settlement'")
        self.browser.keys(*"xyz")
        self.browser.wait_text("No cluster name contains “Payments/xyz”.")
        self.assertEqual(self.browser.run("return [document.activeElement.id, document.activeElement.value]"), ["search", "Payments/xyz"])


class Keyboard(Case):
    def tab_to(self, name, most=60):
        for _ in range(most):
            self.browser.keys("Tab")
            if self.browser.focused() == name:
                self.assertNotEqual(self.browser.run("return getComputedStyle(document.activeElement).outlineStyle"), "none", name)
                return
        self.fail(f"{most} times Tab did not lead to {name!r}")

    def test_everything_is_reached_without_a_mouse(self):
        self.open()
        self.heading("Jobs")
        self.tab_to("Skip to content", 1)
        self.browser.keys("Enter")
        self.browser.wait("the content has the focus", "return document.activeElement.id === 'main'")
        self.open()
        self.heading("Jobs")
        self.tab_to("Clusters")
        self.browser.keys("Enter")
        self.heading("Clusters")
        self.browser.wait("the heading has the focus", "return document.activeElement.localName === 'h1'")
        self.browser.keys("Tab", *"scoring")
        self.browser.wait("one is left", "return document.querySelectorAll('#clusters tbody tr').length === 1")
        self.tab_to("fraud/card-scoring")
        self.browser.keys("Enter")
        self.heading("fraud/card-scoring")
        self.tab_to("Score card transactions")
        self.browser.keys("Enter")
        self.heading("Score card transactions")
        self.browser.keys("Shift+Tab")
        self.assertEqual(self.browser.focused(), "fraud/card-scoring")
        self.open()
        self.heading("Jobs")
        self.tab_to("Change theme (current: System theme)")
        self.browser.keys("Space")
        self.browser.wait_text("Light", "#theme")

    def test_it_says_what_it_is_to_those_who_do_not_see_it(self):
        for path in seeds.sample((*Looks.PATHS, self.one_job()[2])):
            self.open(path)
            self.browser.wait("what it shows", "return document.querySelector('main h1') !== null")
            found = self.browser.run("""
                const visible = e => e.getClientRects().length > 0, name = e => (e.getAttribute('aria-label') || e.innerText || '').trim();
                return [document.querySelectorAll('h1').length, document.documentElement.lang, document.title !== '',
                  [...document.querySelectorAll('a, button, summary')].filter(e => visible(e) && !name(e)).length,
                  [...document.querySelectorAll('input')].filter(e => !e.labels.length).length,
                  [...document.querySelectorAll('table')].filter(t => !t.caption || t.querySelectorAll('thead th[scope=col]').length === 0).length,
                  document.querySelectorAll('nav [aria-current=page]').length, document.querySelectorAll('svg:not([aria-label])').length,
                  document.querySelectorAll('[role=status][aria-live=polite]').length]""")
            self.assertEqual(found, [1, "en", True, 0, 0, 0, 1, 0, 1], path)


class Looks(Case):
    PATHS = ("", "service", "clusters", "clusters/payments/ledger", "observed", "observed/batch/reports", f"observed/batch/reports/{2:032x}", "orphans", "garbage", "usage", "mirror", "audit")

    def setUp(self):
        super().setUp()
        self.open("service")
        self.browser.wait_text("critical", "#alerts")

    def test_a_phone_scrolls_in_one_direction_only(self):
        for width in seeds.sample((360, 375, 768)):
            self.browser.screen(width, 740, phone=True)
            for path in seeds.sample((*self.PATHS, self.one_job()[2])):
                self.open(path)
                self.browser.wait("what it shows", "return document.querySelector('main h1') !== null")
                wide = self.browser.run("return [document.documentElement.scrollWidth, [...document.querySelectorAll('.scroll')].filter(e => e.scrollWidth > e.clientWidth).length]")
                self.assertLessEqual(wide[0], width, f"/#/{path} at {width}")
                self.assertEqual(wide[1], 0, f"a table of /#/{path} is too wide at {width}")

    def wait_ground(self, what, dark):
        self.browser.wait(what, "const [r, g, b] = getComputedStyle(document.body).backgroundColor.match(/\\d+/g).map(Number);"
                                "return arguments[0] ? r + g + b < 180 : r + g + b > 600", dark)

    def test_light_and_dark_by_the_system_or_by_hand(self):
        self.open()
        self.heading("Jobs")
        self.wait_ground("light", False)
        self.browser.screen(1280, 900, dark=True)
        self.wait_ground("dark", True)
        for name, dark in (("Light", False), ("Dark", True), ("System theme", True), ("Light", False)):
            self.browser.run("document.querySelector('#theme').click()")
            self.browser.wait_text(name, "#theme")
            self.wait_ground(name, dark)
        self.open()
        self.heading("Jobs")
        self.wait_ground("what was chosen before", False)

    def test_texts_can_be_read_in_both(self):
        """Contrast of every text that is seen, as WCAG 2 counts it, is at least 4.5."""
        for dark in seeds.sample((False, True)):
            self.browser.screen(1280, 900, dark=dark)
            for path in seeds.sample((*self.PATHS, self.one_job()[2])):
                self.open(path)
                self.browser.wait("what it shows", "return document.querySelector('main h1') !== null")
                poor = self.browser.run("""
                    const parse = c => { const n = c.match(/[\\d.]+/g).map(Number); return n.length > 3 ? n : [...n, 1]; };
                    const light = c => { const [r, g, b] = c.map(v => (v /= 255) <= .03928 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4); return .2126 * r + .7152 * g + .0722 * b; };
                    const ground = e => { for (; e; e = e.parentElement) { const c = parse(getComputedStyle(e).backgroundColor); if (c[3] > .99) return c; } return [255, 255, 255, 1]; };
                    const poor = [];
                    for (const e of document.querySelectorAll('body *')) {
                      if (![...e.childNodes].some(n => n.nodeType === 3 && n.data.trim()) || !e.getClientRects().length || e.closest('svg, .skip, .hidden, script, button:disabled')) continue;
                      const a = light(parse(getComputedStyle(e).color)), b = light(ground(e)), ratio = (Math.max(a, b) + .05) / (Math.min(a, b) + .05);
                      if (ratio < 4.5) poor.push(`${e.localName}.${e.className} ${e.textContent.slice(0, 30)}: ${ratio.toFixed(2)}`);
                    }
                    return poor""")
                self.assertEqual(poor, [], f"/#/{path} {'dark' if dark else 'light'}")


class Away(Case):
    expected = ("net::ERR_",)

    def test_a_daemon_that_is_killed_and_comes_back(self):
        scene = Scene()
        self.addCleanup(scene.remove)
        scene.start()
        manager = scene.manager("default", "c", "jm")
        job = scene.job(manager, 64)
        self.open(f"clusters/default/c/{job}", base=scene.url)
        self.browser.wait_text("checkpoint 30")
        self.browser.run("window.marker = 1")
        scene.daemon.kill()
        text = self.browser.wait_text("Connection lost", "#banner")
        self.assertRegex(text, r"Last response (.* ago|just now), at \d\d:\d\d:\d\d\.")
        self.assertEqual(self.browser.text("#live"), "Connection lost")
        self.assertIn("Connection lost", self.browser.run("return document.title"))
        self.assertIn(job, self.browser.text("main"), "what was known is gone")
        scene.daemon.start()
        self.browser.wait("live again", "return document.querySelector('#banner').innerText === ''")
        self.assertEqual(self.browser.text("#live"), "Reconnected")
        scene.checkpoint(manager, job, 31)
        self.browser.wait_text("checkpoint 31")
        self.assertEqual(self.browser.run("return window.marker"), 1)
        points = self.browser.run("return document.querySelectorAll('#plots svg')[0].querySelectorAll('.dot').length")
        self.assertEqual(points, 31, "what the page had seen before the restart is forgotten")


class Replicas(Case):
    expected = ("net::ERR_", "status of 421", "status of 503")

    def test_a_standby_names_the_leader_and_takes_over_on_the_page(self):
        with tempfile.TemporaryDirectory(prefix="holdfast-web-store-") as store:
            settings = {"election": "zookeeper", "election_zookeeper_quorum": f"127.0.0.1:{WORLD['zookeeper'].port}", "store": store}
            first = Daemon(replica_name="holdfast-a", **settings)
            self.addCleanup(first.remove)
            first.start()
            self.wait_leading(first)
            second = Daemon(replica_name="holdfast-b", **settings)
            self.addCleanup(second.remove)
            second.start()
            base = f"http://127.0.0.1:{second.port}"
            self.open("service", base=base)
            self.heading("holdfast-b is a standby")
            leader = f"127.0.0.1:{first.port}"
            self.assertIn(f"Open the status page of the leader, {leader}", self.browser.text("#banner"))
            self.assertEqual(self.browser.run("return document.querySelector('#banner a').href"), f"http://{leader}/#/service")
            self.open("clusters", base=base)
            self.browser.wait_text("available only on the leading replica", "main")
            self.browser.run("window.marker = 1")
            first.kill()
            self.browser.wait_text("0 clusters registered", "main")
            self.browser.wait("no banner", "return document.querySelector('#banner').innerText === ''")
            self.assertEqual((self.browser.run("return window.marker"), self.browser.text("#replica").split()[0]), (1, "leader"))
            second.stop()

    def wait_leading(self, daemon):
        end = time.monotonic() + 120
        while daemon.call("GET", "/v1/status")[1]["leads_since_ms"] == 0:
            self.assertLess(time.monotonic(), end, "it does not lead")
            time.sleep(0.05)


class Credentials(Case):
    expected = ("status of 401", "status of 403")

    def daemon(self, **settings):
        folder = tempfile.TemporaryDirectory(prefix="holdfast-web-access-")
        self.addCleanup(folder.cleanup)
        access = Path(folder.name) / "access"
        access.write_text("reader read-only * token a-token-of-a-reader\nops admin * token a-token-of-an-admin\n"
                          "team read-only payments/* token a-token-of-a-team\njm jobmanager * token a-token-of-a-jobmanager\n", "utf-8")
        daemon = Daemon(security_access__file=access, **settings)
        daemon.headers = {"Authorization": "Bearer a-token-of-an-admin"}
        self.addCleanup(daemon.remove)
        return daemon.start()

    def test_its_files_want_credentials_as_well(self):
        daemon = self.daemon()
        for path in FILES:
            self.assertEqual(daemon.call("GET", path, headers={"Authorization": "Bearer no-such-token-here"})[0], 401, path)
            self.assertEqual(daemon.call("GET", path)[0], 200, path)
        daemon.headers = {}
        self.assertEqual([daemon.call("GET", path)[0] for path in FILES], [401] * len(FILES))

    def test_opened_they_give_away_nothing_and_ask_for_a_token(self):
        daemon = self.daemon(status__page_open="true")
        admin, daemon.headers = daemon.headers, {}
        self.assertEqual([daemon.call("GET", path)[0] for path in FILES], [200] * len(FILES))
        for path in ("/v1/status", "/v1/clusters", "/v1/orphans", "/v1/audit", "/metrics", "/readyz", "/ui/none", "/ui"):
            self.assertEqual(daemon.call("GET", path)[0], 401, path)
        daemon.headers = admin
        base = f"http://127.0.0.1:{daemon.port}"
        self.open(base=base)
        self.heading("Sign in")
        self.assertEqual(self.browser.text("#replica"), "")
        self.browser.run("document.querySelector('#token').focus()")
        self.browser.keys(*"wrong-token-is-wrong", "Enter")
        self.browser.wait_text("The token is not valid.")
        self.browser.run("const t = document.querySelector('#token'); t.value = ''; t.focus()")
        self.browser.keys(*"a-token-of-a-reader", "Enter")
        self.heading("Jobs")
        self.assertEqual(self.browser.run("return [sessionStorage.getItem('token'), localStorage.length, document.cookie, location.href]"),
                         ["a-token-of-a-reader", 0, "", base + "/#/"])
        self.browser.run("location.hash = '#/audit'")
        self.browser.wait_text("Your role does not have permission")
        self.browser.run("location.reload()")
        self.browser.wait_text("Your role does not have permission")
        self.browser.run("document.querySelector('#sign-out').click()")
        self.heading("Sign in")
        self.assertIsNone(self.browser.run("return sessionStorage.getItem('token')"))

    def sign_in(self, token):
        self.heading("Sign in")
        self.browser.run("document.querySelector('#token').value = arguments[0]; document.querySelector('form').requestSubmit()", token)

    def test_only_a_browser_gets_the_sign_in_form_and_only_by_default(self):
        for settings, kind in (({}, "text/html; charset=utf-8"), ({"status__page_open": "false"}, "application/json")):
            daemon = self.daemon(**settings)
            daemon.headers = {"Accept": "text/html,*/*"}
            code, _, headers = daemon.call("GET", "/", headers={"If-None-Match": "*"})
            self.assertEqual((code, headers["Content-Type"], headers["WWW-Authenticate"]), (401, kind, "Bearer"))
            for path in ("/ui/app.js", "/v1/jobs/summary", "/v1/jobs"):
                self.assertEqual(daemon.call("GET", path)[1]["status"], "UNAUTHENTICATED", path)

    def test_a_team_sees_and_counts_only_its_own(self):
        daemon = self.daemon()
        managers = [JobManager(daemon, cluster, ns).wait_granted() for ns, cluster in (("payments", "a"), ("payments", "b"), ("other", "c"), ("other", "d"))]
        for manager in managers:
            manager.call("PUT", f"/graphs/{'1' * 32}", job_graph("job " + manager.base[-1]), {"Content-Type": "application/octet-stream"})
        daemon.call("DELETE", f"{managers[3].base}/sessions/{managers[3].sid}")
        self.open("?sort=name", base=f"http://127.0.0.1:{daemon.port}")
        self.sign_in("a-token-of-a-jobmanager")
        self.browser.wait_text("Access denied", "#banner")
        self.click("Sign out", "button")
        self.sign_in("a-token-of-a-team")
        self.wait_jobs("job a", "job b")
        self.assertRegex(self.browser.text("#tiles"), r"^2\s+All\s+0\s+Critical")
        self.click("Service", "nav a")
        self.assertRegex(self.browser.wait_text("Clusters", "#facts"), r"^Clusters\s+2\s+Sessions")
        self.assertRegex(self.browser.text("#scope"), "^Sessions, .* the whole installation")
        self.browser.run("location.hash = '#/clusters/other/c'")
        self.browser.wait_text("Access denied", "#banner")
        self.assertEqual(self.browser.text("main"), "")
        self.click("Service", "nav a")
        self.click("Sign out", "button")
        self.sign_in("a-token-of-a-reader")
        self.browser.wait_text(f"4 {ONE_LEADERLESS}", "#facts")
        self.assertEqual(self.browser.text("#scope"), "")

    def test_under_a_path_prefix_with_and_without_a_slash(self):
        daemon = self.daemon()
        folder = tempfile.TemporaryDirectory(prefix="holdfast-web-proxy-")
        self.addCleanup(folder.cleanup)
        work, port = Path(folder.name), free_port()
        work.chmod(0o755)
        command = nginx(work, port, daemon.port)
        (work / "site").write_text(f"""server {{ listen 127.0.0.1:{port};
            location /redirected/ {{ proxy_pass http://127.0.0.1:{daemon.port}/; }}
            location /ops/rewritten {{ rewrite ^ $request_uri; rewrite ^/ops/rewritten/?(.*) /$1 break; proxy_pass http://127.0.0.1:{daemon.port}$uri; }}
            }}""", "utf-8")
        proxy = Process("proxy", command, work / "log").start()
        self.addCleanup(proxy.stop)
        through = Daemon()
        self.addCleanup(through.remove)
        through.port = port

        def listens():
            with contextlib.suppress(OSError):
                return through.call("GET", "/redirected/healthz")[0] == 200
        wait_until(listens, 30, "the proxy")
        manager = JobManager(daemon).wait_granted()
        manager.call("PUT", f"/graphs/{'1' * 32}", job_graph("behind a proxy"), {"Content-Type": "application/octet-stream"})
        for prefix in ("/redirected", "/ops/rewritten"):
            for slash in ("", "/"):
                self.browser.open("about:blank")
                self.browser.open(f"http://127.0.0.1:{port}{prefix}{slash}")
                if not slash:  # the token for one prefix is not sent to the other
                    self.sign_in("a-token-of-a-reader")
                self.click("behind a proxy")
                self.browser.wait_text("Retained checkpoints")
                self.assertTrue(self.browser.run("return location.pathname").startswith(prefix))


class Many(Case):
    def register(self, daemon, numbers):
        connection = http.client.HTTPConnection("127.0.0.1", daemon.port, timeout=120)
        for number in numbers:
            connection.request("POST", f"/v1/clusters/tenant-{number % 100:02}/job-{number:05}/sessions", json.dumps(
                {"session": os.urandom(16).hex(), "holder": f"jm-{number}:6123", "ttl_ms": 300000}), {"Content-Type": "application/json"})
            answer = connection.getresponse()
            assert answer.status == 200, answer.read()
            answer.read()
        connection.close()

    def test_a_long_list_is_turned_by_pages_and_searched(self):
        daemon = Daemon()
        self.addCleanup(daemon.remove)
        daemon.start()
        threads = [threading.Thread(target=self.register, args=(daemon, range(start, MANY, 16))) for start in range(16)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.open("clusters", base=f"http://127.0.0.1:{daemon.port}")
        self.browser.wait_text(f"{MANY:,} clusters registered")
        rows = "return [...document.querySelectorAll('#clusters tbody tr td:first-child')].map(e => e.innerText)"
        first = self.browser.wait("50 rows", f"const found = (() => {{ {rows} }})(); return found.length === 50 && found")
        self.assertEqual(first, sorted(first))
        self.browser.run("document.querySelectorAll('.pager button')[1].click()")
        self.browser.wait_text("Page 2", ".pager")
        second = self.browser.wait("other rows", f"const found = (() => {{ {rows} }})(); return found[0] !== arguments[0] && found", first[0])
        self.assertEqual(len(set(first + second)), 100)
        self.assertGreater(second[0], first[-1])
        self.browser.run("document.querySelectorAll('.pager button')[0].click()")
        self.browser.wait("the first page", f"const found = (() => {{ {rows} }})(); return found[0] === arguments[0]", first[0])
        self.browser.run("document.querySelector('#search').focus()")
        self.browser.keys(*f"job-{MANY - 1:05}")
        self.browser.wait("the one that was meant", f"const found = (() => {{ {rows} }})(); return found.length === 1 && found[0] === arguments[0]",
                          f"tenant-{(MANY - 1) % 100:02}/job-{MANY - 1:05}")
        slowest = self.browser.run("return Math.max(...performance.getEntriesByType('resource').map(e => e.duration))")
        print(f"{MANY} clusters: the slowest answer to the page took {slowest:.0f} ms", file=sys.stderr)


class ManyJobs(Case):
    def test_a_long_list_of_jobs_is_counted_sorted_and_paged_by_the_daemon(self):
        daemon = Daemon(verify_interval="0")
        self.addCleanup(daemon.remove)
        daemon.start()
        managers = [JobManager(daemon, f"c{number}").wait_granted() for number in range(16)]

        def submit(index):
            for number in range(index, MANY_JOBS, 16):
                managers[index].call("PUT", f"/graphs/{number:032x}", job_graph(f"job {number:05}"), {"Content-Type": "application/octet-stream"})
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(submit, range(16)))
        wait_until(lambda: daemon.call("GET", "/v1/jobs/summary?match=job&limit=0")[1]["total"] == MANY_JOBS, 120, "the names", poll=1)
        self.open("?sort=name&reverse=true", base=f"http://127.0.0.1:{daemon.port}")
        names = [f"job {number:05}" for number in reversed(range(MANY_JOBS))]
        self.wait_jobs(*names[:50])
        self.click("Next", "button")
        self.wait_jobs(*names[50:100])
        self.browser.run("location.reload()")
        self.browser.wait_text(f"51 to 100 of {MANY_JOBS:,} jobs", ".pager")
        sizes, slowest = self.browser.run("const all = performance.getEntriesByType('resource');"
                                          "return [all.map(e => e.encodedBodySize), Math.max(...all.map(e => e.duration))]")
        self.assertLess(max(sizes), 50_000)
        print(f"{MANY_JOBS} jobs: the slowest response to the page took {slowest:.0f} ms", file=sys.stderr)


def screenshots(folder):
    """What the documents show."""
    folder = Path(folder).resolve()
    folder.mkdir(parents=True, exist_ok=True)
    setUpModule(third="clicks-backfill")
    try:
        scene, browser = WORLD["scene"], WORLD["browser"]
        browser.open(scene.url + "/#/service")
        browser.wait_text("3 alerts")
        time.sleep(3)  # for a check of each job's latest checkpoint
        job = f"clusters/fraud/card-scoring/{scene.jobs[scene.managers['fraud/card-scoring']][0]}"
        damaged = f"clusters/analytics/clickstream-sessions/{scene.jobs[scene.managers['analytics/clickstream-sessions']][0]}"
        for name, path, size, phone, dark in (("overview", "", (1280, 890), False, False), ("job-dark", job, (1280, 890), False, True),
                                              ("service", "service", (1280, 890), False, False), ("orphans", "orphans", (1280, 590), False, False),
                                              ("observed", f"observed/batch/reports/{2:032x}", (1280, 890), False, False),
                                              ("phone", "", (375, 812), True, False), ("phone-dark", damaged, (375, 812), True, True)):
            browser.screen(*size, phone=phone, dark=dark)
            browser.open("about:blank")
            browser.open(f"{scene.url}/#/{path}")
            browser.wait(name, "return document.querySelector('main h1') !== null")
            browser.screenshot(folder / f"{name}.png")
    finally:
        unittest.doModuleCleanups()


if __name__ == "__main__":
    if "--screenshots" in sys.argv:
        screenshots(sys.argv[sys.argv.index("--screenshots") + 1])
    else:
        unittest.main()
