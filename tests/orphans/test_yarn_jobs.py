"""Jobs on YARN, with the requests of the plugin and a model of the ResourceManager. tests/e2e/on_yarn.py has the real programs."""
import contextlib
import json
import shlex
import socket
import ssl
import subprocess
import threading

from tests.gc import test_recover
from tests.gc.test_restore_advice import CONFLICT, HASHED, INVALID, NOT_CHECKED, NOT_FOUND
from tests.lib import yarn
from tests.lib.failure import wait_until
from tests.lib.loopback_http import Response
from tests.lib.ports import free_port
from tests.orphans.base import BOUND_S, CLI
from tests.rpc import test_runs
from tests.rpc.harness import Daemon

OTHER_HASHED, RANDOM, OTHER_RANDOM = "ffffffff9abc12340000000000000000", "7" * 32, "8" * 32
CLEAN = ("orphans", "clean", "--holdfast", "--min-age", "1ms", "--wait", "--yes")
STANDBY = Response(307, b"This is standby RM.", {"Location": "http://127.0.0.1:1/"})


class Base(test_recover.Base):
    def setUp(self):
        super().setUp()
        self.yarn, self.conf, self.age = yarn.Model(), self.root / "hadoop", 600
        self.addCleanup(self.yarn.close)
        yarn.write_group(self.conf, self.yarn.url)

    def start(self, **settings):
        self.daemon = Daemon(**{"orphans.interval": "1s", "alerts.patience": "0", "gc.policy": "off", **settings})
        self.daemon.environment = {"HADOOP_CONF_DIR": str(self.conf)}
        self.enterContext(self.daemon)

    def cli(self, *words, code=0, conf=None):
        done = subprocess.run([CLI, *map(str, words), "--endpoint", f"http://127.0.0.1:{self.daemon.port}"], capture_output=True, text=True, timeout=BOUND_S,
                              check=False, stdin=subprocess.DEVNULL, env={"HOME": str(self.root), "HADOOP_CONF_DIR": str(conf or self.conf)})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def run_job(self, name, job=HASHED, job_name="job", cluster=None, namespace="default", leaves=True, **more):
        """Returns the application ID and the job's checkpoint. Without `job_name`, the job runs in per-job mode."""
        application = cluster or self.yarn.submit(name, **more)
        self.flink = test_runs.Flink(self.daemon, application, namespace, checkpoint_dir=f"file:{self.dir}", flink_version="1.20.3").wait_granted()
        self.addCleanup(self.flink.stream.close)
        if job_name:
            self.flink.submit(job, job_name)
        self.age -= 1
        number = self.flink.reserve(job)
        checkpoint = self.take(self.dir / job, number, self.age / 60)
        at = int((checkpoint / "_metadata").stat().st_mtime * 1000)
        self.assertEqual(self.flink.commit(job, number, pointer=f"file:{checkpoint}", started_ms=at, completed_ms=at, properties=test_runs.RETAINED)[0], 200)
        if leaves:
            self.flink.leave()
        return application, checkpoint

    def listed(self):
        return {job["cluster"]: job for job in self.daemon.call("GET", "/v1/jobs")[1]["jobs"]}

    def wait_for(self, application, state):
        wait_until(lambda: self.listed()[application].get("yarn", {}).get("state") == state, BOUND_S, f"{application} to be {state}")
        job = self.listed()[application]
        return job["state"], job["health"]

    def wait_for_alerts(self, rule, expected):
        def firing():
            return {each["cluster"]: each["severity"] for each in self.daemon.call("GET", "/v1/alerts")[1]["alerts"] if each["rule"] == rule and each["state"] == "firing"}
        wait_until(lambda: firing() == expected, BOUND_S, f"{rule} for {expected}")

    def wait_for_scans(self):
        """Until a scan that began after this call has been applied."""
        goal = self.yarn.requests + 5
        wait_until(lambda: self.yarn.requests >= goal, BOUND_S, "two scans")


class Jobs(Base):
    def test_the_state_and_the_alert_follow_the_application(self):
        self.start()
        (waiting, _), (killed, _), (failed, _) = (self.run_job(name, job) for name, job in (("a", RANDOM), ("b", OTHER_RANDOM), ("c", HASHED)))
        self.yarn.end(killed)
        self.yarn.end(failed, "FAILED")
        self.assertEqual([self.wait_for(*each) for each in ((waiting, "active"), (killed, "killed"), (failed, "failed"))],
                         [("no leader", "critical"), ("stopped", "inactive"), ("stopped", "critical")])
        self.wait_for_alerts("cluster-without-leader", {waiting: "critical", killed: "info", failed: "critical"})
        notes = {each["job"]: each["note"] for each in json.loads(self.cli("usage", self.dir, "--holdfast", "-o", "json").stdout)["directories"] if each["state"] == "suspended"}
        self.assertEqual({job: "YARN" in (note or "") for job, note in notes.items()}, {RANDOM: False, OTHER_RANDOM: True, HASHED: True})
        self.run_job("c", OTHER_HASHED, leaves=False)
        self.wait_for_alerts("cluster-without-leader", {waiting: "critical", killed: "info"})

        self.yarn.failure = Response(503, b"")
        self.assertEqual(self.wait_for(waiting, "not checked"), ("no leader", "critical"))
        self.assertIn("not checked", self.listed()[waiting]["health_reason"])
        self.yarn.failure, self.yarn.applications = None, {}
        self.daemon.stop()
        self.daemon.start()
        self.assertEqual((self.wait_for(waiting, "unknown"), self.wait_for(killed, "killed")), (("no leader", "critical"), ("stopped", "inactive")))

    def test_a_lost_leader_brings_the_scan_forward(self):
        self.start(**{"orphans.interval": "1d"})
        application, _ = self.run_job("orders", leaves=False)
        self.wait_for(application, "active")
        self.flink.leave()
        self.yarn.end(application)
        self.wait_for(application, "killed")

    def test_a_job_in_per_job_mode_is_an_ordinary_job(self):
        self.start()
        application, checkpoint = self.run_job("orders", RANDOM, None, leaves=False)
        self.assertEqual((self.wait_for(application, "active")[0], self.listed()[application]["name"]), ("running", "orders"))
        self.flink.leave()
        self.assertEqual(self.wait_for(application, "active"), ("no leader", "critical"))
        self.assertIn(f"yarn application -kill {application}", str(self.answer("orders")["notes"]))
        self.yarn.end(application)
        self.wait_for(application, "killed")
        self.assertEqual(self.answer("orders")["command"], f"flink run -d -t yarn-per-job -Dyarn.application.name=orders -s file:{checkpoint} --claimMode NO_CLAIM JAR [ARGUMENTS]")

    def test_the_name_of_the_application_identifies_the_job(self):
        self.start()
        first, _ = self.run_job("orders", job_name="v1")
        self.yarn.end(first)
        self.run_job("orders", RANDOM, None, namespace="other")
        self.run_job("orders", OTHER_RANDOM, None, namespace="other", user="other")
        self.age = 0
        second, checkpoint = self.run_job("orders", OTHER_HASHED, "v2", leaves=False)
        self.wait_for_alerts("job-started-empty", {second: "warning"})
        self.flink.leave()
        self.yarn.end(second)
        self.cli("clusters", "delete", second, "--yes")
        self.assertIn(HASHED, self.assert_path(["orders"], checkpoint))
        self.assertEqual(shlex.split(self.answer("orders")["command"])[1:5], ["run-application", "-t", "yarn-application", "-Dyarn.application.name=orders"])

        self.yarn.failure = Response(503, b"")
        third, _ = self.run_job("orders", "ffffffff1abc12340000000000000000", "v3")
        self.assert_no_path(["orders"], NOT_CHECKED, third)
        self.wait_for(third, "not checked")
        for name in "orders", "billing":
            self.assert_no_path([name], NOT_CHECKED, third)

    def test_applications_with_other_names_are_other_jobs(self):
        self.start()
        for name, job in ("production", HASHED), ("staging", OTHER_HASHED):
            application, checkpoint = self.run_job(name, job)
            self.yarn.end(application)
            self.wait_for(application, "killed")
            self.assert_path([name], checkpoint)
        self.assert_no_path(["job"], CONFLICT)

    def test_applications_of_other_users_are_other_jobs(self):
        self.start()
        for job, user in (HASHED, "prod"), (OTHER_HASHED, "dev"):
            application, _ = self.run_job("orders", job, user=user)
            self.yarn.end(application)
            self.wait_for(application, "killed")
        self.cli("recover", "orders", code=CONFLICT)

    def test_a_thousand_applications_cost_two_requests(self):
        self.start()
        for _ in range(1000):
            application = self.yarn.submit("orders")
            session = {"session": f"{len(self.yarn.applications):032x}", "holder": "test", "ttl_ms": 300000}
            self.assertEqual(self.daemon.call("POST", f"/v1/clusters/default/{application}/sessions", session)[0], 200)
        self.wait_for(self.run_job("last")[0], "active")
        self.daemon.stop()
        self.daemon.settings["orphans.interval"] = "1d"
        self.yarn.end(last := list(self.yarn.applications)[-1])
        asked = []
        self.yarn.before_request = lambda request: asked.append(request.path)
        self.daemon.start()
        self.wait_for(last, "killed")
        self.assertEqual(set(asked), {"/ws/v1/cluster/apps"})
        self.assertLess(len(asked), 10, "two for each scan, and a change of leader causes up to four scans")


class Deletion(Base):
    def test_nothing_is_deleted_before_the_application_has_ended(self):
        self.start()
        application, _ = self.run_job("orders")
        commands = [("clusters", "delete", application, "--yes"), ("jobs", "delete", application, HASHED, "--yes"), (*CLEAN, application)]
        self.wait_for(application, "active")
        for words in commands:
            self.cli(*words, "--standalone", code=CONFLICT)
        self.cli(*commands[0], "--standalone", code=CONFLICT, conf=self.root)
        self.cli(*CLEAN, "--all", "--standalone")
        self.yarn.failure = Response(503, b"")
        for words in *commands, (*CLEAN, "--all"):
            self.assertIn("not checked", self.cli(*words, "--standalone", code=NOT_CHECKED).stderr)
        self.assertIn(application, self.listed())
        self.yarn.failure = None
        self.yarn.end(application)
        self.cli(*commands[0])
        self.assertEqual(self.listed(), {})

    def test_an_unknown_or_reused_id_needs_a_declaration(self):
        self.start()
        self.yarn.end(reused := self.yarn.submit("old"))
        self.yarn.applications[reused]["finishedTime"] -= 1000
        for cluster in reused, "application_1_1":
            self.run_job("", cluster=cluster)
            self.assertEqual(self.wait_for(cluster, "unknown"), ("no leader", "critical"))
            self.cli(*CLEAN, cluster, code=CONFLICT)
            self.assertIn("--standalone", self.cli("clusters", "delete", cluster, "--yes", code=NOT_CHECKED).stderr)
            self.cli("clusters", "delete", cluster, "--yes", "--standalone")
        self.run_job("", cluster="on-hosts")
        self.cli("clusters", "delete", "on-hosts", "--yes", "--standalone", code=INVALID)

    def test_one_command_retires_all_ended_applications(self):
        self.start()
        waiting, *ended = (self.run_job(name, job)[0] for name, job in (("a", HASHED), ("b", OTHER_HASHED), ("c", RANDOM)))
        for application in ended:
            self.yarn.end(application)
        self.cli(*CLEAN, "--all", "--dry-run")
        self.cli(*CLEAN, "--all", "--older-than", "1h")
        self.cli(*CLEAN, ended[0], "missing", code=NOT_FOUND)
        self.assertEqual(len(self.listed()), 3)
        removed = [each for each in json.loads(self.cli(*CLEAN, "--all", "-o", "json").stdout)["clusters"] if each["result"] == "removed"]
        self.assertEqual((list(self.listed()), len(removed)), ([waiting], 2))
        self.assertEqual(self.daemon.call("POST", f"/v1/trash/{removed[0]['trash']}/restore")[0], 200)
        self.assertCountEqual(self.listed(), [waiting, ended[0]])

    def test_the_policy_retires_an_ended_application_once_and_its_files_expire(self):
        self.start(**{"orphans.policy": "quarantine", "orphans.state-dir": self.root / "state", "orphans.min-age": "1s"})
        (waiting, kept), (killed, expired) = self.run_job("a", RANDOM), self.run_job("orders", OTHER_RANDOM)
        resubmitted = self.yarn.submit("orders", "ACCEPTED")
        self.yarn.end(killed)
        self.wait_for(killed, "killed")
        self.wait_for_scans()
        self.cli(*CLEAN, killed, code=CONFLICT)
        self.yarn.applications[resubmitted]["state"] = "RUNNING"
        wait_until(lambda: list(self.listed()) == [waiting], BOUND_S, "the policy")
        (entry,) = self.daemon.call("GET", "/v1/trash")[1]["trash"]
        self.assertEqual(self.daemon.call("POST", f"/v1/trash/{entry['id']}/restore")[0], 200)
        self.wait_for_scans()
        self.cli("clusters", "delete", killed, "--yes")

        self.daemon.stop()
        self.daemon.settings["trash.keep"] = "1s"
        self.daemon.start()
        wait_until(lambda: not self.daemon.call("GET", "/v1/trash")[1]["trash"], BOUND_S, "the purge")
        self.cli("gc", "run", "--folder", self.dir, "--holdfast", "--older-than", "1ms", "--min-age", "1ms", "--yes")
        self.assertEqual([(each / "_metadata").exists() for each in (kept, expired)], [True, False])


class Access(Base):
    def secure(self, name):
        """The model behind TLS. Returns its address and its certificate."""
        certificate, key = self.root / f"{name}.crt", self.root / f"{name}.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key, "-subj", f"/CN={name}",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))

        def accept():
            while listener.fileno() >= 0:
                with contextlib.suppress(OSError):
                    self.yarn.serve(context.wrap_socket(listener.accept()[0], server_side=True))
        threading.Thread(target=accept, daemon=True).start()
        return f"127.0.0.1:{listener.getsockname()[1]}", certificate

    def test_tls_needs_the_authority_of_the_resource_manager(self):
        address, certificate = self.secure("rm")
        yarn.write_group(self.conf, address, is_https=True)
        self.start(**{"hdfs.ca-file": certificate})
        application, _ = self.run_job("orders")
        self.wait_for(application, "active")
        self.cli(*CLEAN, application, code=NOT_CHECKED)
        (config := self.root / "holdfast.yaml").write_text(f"hdfs.ca-file: {certificate}\n", "utf-8")
        self.cli(*CLEAN, application, "--config", config, code=CONFLICT)

    def test_the_active_resource_manager_is_found_after_a_failover(self):
        self.addCleanup((other := yarn.Model()).close)
        other.applications, other.failure = self.yarn.applications, STANDBY
        yarn.write_group(self.conf, f"127.0.0.1:{free_port()}", self.yarn.url, other.url)
        self.start()
        application, _ = self.run_job("orders")
        self.wait_for(application, "active")
        self.yarn.failure = STANDBY
        self.wait_for(application, "not checked")
        other.end(application)
        other.failure = None
        self.wait_for(application, "killed")

    def test_kerberos_without_a_ticket_is_not_checked(self):
        yarn.write_site(self.conf / "core-site.xml", {"hadoop.security.authentication": "kerberos"})
        self.yarn.failure = Response(401, b"", {"WWW-Authenticate": "Negotiate"})
        self.start()
        application, _ = self.run_job("orders")
        self.wait_for(application, "not checked")
        self.assertIn("kinit", self.cli("clusters", "delete", application, "--yes", code=NOT_CHECKED).stderr)
