"""Owners of a cluster against a real daemon: docs/reference/http-api.md, section 2, Owners; and `holdfast clusters`."""
import json
import os
import re
import subprocess
import sys
import time
import unittest
from unittest import mock

import yaml

from tests.deletion.clock import Clock
from tests.deletion.programs import SHIM
from tests.lib.failure import wait_until
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager

JOB = "0123456789abcdef" * 2
OTHER = "f" * 32
NOT_RESTORABLE = 10  # the exit code of an undo, because the jobs here have no real job graphs
OCTETS = {"Content-Type": "application/octet-stream"}


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.daemon = Daemon().start()

    @classmethod
    def tearDownClass(cls):
        code = cls.daemon.stop()
        cls.daemon.remove()
        assert code == 0, f"exit code {code}"

    def setUp(self):
        self.cluster = self.id().split(".")[-1]
        self.base = f"/v1/clusters/default/{self.cluster}"

    def manager(self, owner=None, daemon=None):
        more = {"owner": owner, "owner_name": f"Deployment flink/{owner}"} if owner else {}
        return JobManager(daemon or self.daemon, cluster=self.cluster, **more).wait_granted()

    def leave(self, manager):
        """Its session ends before this returns."""
        self.assertEqual(self.call("DELETE", f"/sessions/{manager.sid}", daemon=manager.daemon), {"ended": True})

    def call(self, method, path, body=None, code=200, daemon=None):
        answer = (daemon or self.daemon).call(method, self.base + path, body)
        self.assertEqual(answer[0], code, answer[1])
        return answer[1]

    def do(self, manager, *arguments, code=200):
        answer = manager.call(*arguments)
        self.assertEqual(answer[0], code, answer[1])
        return answer[1]

    def run_job(self, manager, job=JOB, checkpoints=(1, 2)):
        self.do(manager, "PUT", f"/graphs/{job}", b"graph of " + manager.sid.encode(), OCTETS)
        for number in checkpoints:
            self.assertEqual(manager.commit(job, number, reserve=4)[0], 200)

    def left(self, owner="first"):
        """A cluster whose owner is gone, with a running job."""
        manager = self.manager(owner)
        self.run_job(manager)
        self.leave(manager)

    def quarantine(self):
        listed = self.call("GET", "/quarantines")["quarantines"]
        self.assertEqual(len(listed), 1, listed)
        return listed[0]

    def graphs(self):
        return [graph["id"] for graph in self.call("GET", "/graphs")["graphs"]]

    def cli(self, *arguments, code=0, answer=None):
        done = subprocess.run([CLI, *arguments, "--endpoint", f"http://127.0.0.1:{self.daemon.port}"], capture_output=True,
                              text=True, timeout=BOUND_S, check=False, input=answer)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr


class Suspension(Case):
    def lead(self, name, marker="unchecked", pod="a"):
        manager = JobManager(self.daemon, name, holder=f"host:6123 pod {pod} pid 1", owner="uid", owner_name=f"FlinkDeployment flink/{name}").wait_granted()
        self.do(manager, "PUT", "/deployment", {"job": JOB, "id": "one", **({"marker": marker} if marker else {})})
        return manager

    def test_the_deletion_of_a_pods_job_rejects_storage_settings_that_it_does_not_use(self):
        manager = self.lead("pod")
        self.run_job(manager)
        self.assertEqual(self.daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")[0], 200)
        self.cli("jobs", "delete", "pod", JOB, "--dry-run")
        self.cli("jobs", "delete", "pod", JOB, "--dry-run", "--config", "/dev/null", code=2)

    def test_only_an_orderly_end_under_the_operator_is_not_critical(self):
        def close(manager):
            self.assertEqual(self.daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")[0], 200)
        first = {name: self.lead(name, None if name == "no-marker" else "unchecked") for name in ("suspended", "twice", "no-marker", "loop", "crashed")}
        for name, manager in first.items():
            self.run_job(manager)
            if name != "crashed":
                close(manager)
        first["crashed"].stream.close()
        close(self.lead("twice", pod="b"))
        close(self.lead("loop"))

        def severities():
            return {each["cluster"]: each["severity"] for each in self.daemon.call("GET", "/v1/alerts")[1]["alerts"] if each["rule"] == "cluster-without-leader"}
        expected = {name: "info" if name in ("suspended", "twice") else "critical" for name in first}
        wait_until(lambda: severities() == expected, BOUND_S, lambda: f"the alerts: {severities()}")
        self.assertEqual({job["cluster"]: job["state"] for job in self.daemon.call("GET", "/v1/jobs")[1]["jobs"]},
                         {name: "stopped" if severity == "info" else "no leader" for name, severity in expected.items()})
        for words in (("clusters", "delete", "suspended"), ("jobs", "delete", "suspended", JOB)):
            self.assertIn("FlinkDeployment flink/suspended owns the cluster", self.cli(*words, "--dry-run"))


class Deployments(Case):
    """docs/reference/http-api.md, section 2, Deployments."""
    current = None

    def deploy(self, owner="operator", **deployment):
        """Replaces the leader by one that declares `deployment`. Returns the ID of the quarantine, or None."""
        self.replace(owner)
        return self.do(self.current, "PUT", "/deployment", deployment)["quarantine"]

    def replace(self, owner="operator"):
        if self.current:
            self.leave(self.current)
        self.current = self.manager(owner)

    def submit(self, job=JOB, checkpoints=()):
        self.run_job(self.current, job, checkpoints)

    def checkpoints(self, job=JOB):
        return [each["id"] for each in self.call("GET", f"/jobs/{job}/checkpoints")["checkpoints"]]

    def first(self, **deployment):
        self.assertIsNone(self.deploy(**deployment))
        self.submit(checkpoints=(1, 2))

    def assert_no_quarantine(self):
        self.assertEqual(self.call("GET", "/quarantines")["quarantines"], [])

    def test_a_new_job_id_quarantines_the_old_job(self):
        self.first(job=JOB)
        quarantine = self.deploy(job=OTHER)
        self.assertEqual(self.graphs(), [])
        self.assertEqual(self.do(self.current, "PUT", "/deployment", {"job": OTHER})["quarantine"], quarantine, "a retry")
        self.submit(OTHER, (3,))
        self.do(self.current, "DELETE", "")
        left = self.quarantine()
        self.assertEqual((left["id"], left["graphs"], left["jobs"][0]["latest"]), (quarantine, [JOB], 2))
        self.assertEqual([each["id"] for each in self.call("GET", f"/jobs/{JOB}/checkpoints")["of_former_owners"]], [2])
        self.assertIn("left by an earlier deployment", self.cli("clusters", "show", self.cluster))
        self.assertIn(f"event=deployment.quarantined cluster=default/{self.cluster} quarantine={quarantine}", self.daemon.log_text())
        self.assertIn(quarantine, self.cli("audit", "-o", "json"))

    def test_the_log_names_the_quarantine_that_the_limit_moves_to_the_trash(self):
        self.first(job=JOB)
        made = []
        for number in range(1, 102):
            made.append(self.deploy(job=f"{number:032x}"))
            self.submit(f"{number:032x}")
        kept = {each["id"] for each in self.call("GET", "/quarantines")["quarantines"]}
        (trashed,) = set(made) - kept
        self.assertIn(f"quarantine={made[-2]} trashed=-", self.daemon.log_text())
        self.assertIn(f"quarantine={made[-1]} trashed={trashed}", self.daemon.log_text())

    def test_the_old_job_resumes_when_it_is_deployed_again(self):
        self.first(job=JOB)
        self.deploy(job=OTHER)
        self.submit(OTHER, (7,))
        self.deploy(job=JOB)
        self.submit()
        self.assertEqual((self.graphs(), self.checkpoints(), self.quarantine()["graphs"]), ([JOB], [2], [OTHER]))

    def test_the_same_job_id_gets_a_new_graph_and_its_checkpoints(self):
        self.first(job=JOB, id="one")
        next_id = self.call("GET", f"/jobs/{JOB}/checkpoints")["next_id"]
        self.assertIsNotNone(self.deploy(job=JOB, id="two"))
        self.assertEqual(self.graphs(), [])
        self.assertIsNone(self.deploy(job=JOB, id="three"), "main() of the second deployment submitted nothing")
        self.submit()
        self.assertEqual((self.checkpoints(), self.call("GET", f"/jobs/{JOB}/checkpoints")["next_id"]), ([2], next_id))
        self.assert_no_quarantine()

    def test_a_job_id_that_main_sets_keeps_its_state(self):
        self.first(job=OTHER, id="one")
        self.assertIsNone(self.deploy(job=OTHER, id="one"))
        self.deploy(job="e" * 32, id="two")
        self.submit()
        self.assertEqual(self.checkpoints(), [2])

    def test_a_failover_keeps_every_job(self):
        self.first(job=JOB, id="one")
        self.submit(OTHER)
        self.assertIsNone(self.deploy(job=JOB, id="one"))
        self.assertIsNone(self.deploy(job=JOB), "an unknown deployment ID is no evidence")
        self.assertEqual(self.graphs(), [JOB, OTHER])

    def test_an_upgraded_plugin_or_an_import_keeps_its_job(self):
        for deployment in ({"job": JOB, "id": "two"}, {"id": "two"}):
            with self.subTest(deployment=deployment):
                self.deploy(job=OTHER, id="one")
                self.replace()  # declares nothing
                self.do(self.current, "DELETE", "")
                self.submit(checkpoints=(1, 2))
                self.assertIsNone(self.deploy(**deployment))
                self.assertEqual((self.graphs(), self.checkpoints()), ([JOB], [2]))

    def test_another_job_id_is_evidence_without_an_earlier_declaration(self):
        self.replace()
        self.submit()
        self.assertIsNotNone(self.deploy(job=OTHER))
        self.assertEqual(self.graphs(), [])

    def test_an_ordinary_upgrade_quarantines_nothing(self):
        self.first(job=JOB, id="one")
        self.do(self.current, "PUT", f"/results/{JOB}", {"result": {}})
        self.do(self.current, "DELETE", f"/jobs/{JOB}")
        self.do(self.current, "POST", f"/results/{JOB}/clean", {"keep": True})
        self.assertIsNone(self.deploy(job=OTHER, id="two"))
        self.assert_no_quarantine()

    def test_an_ended_job_neither_resumes_nor_stops_the_next_deployment(self):
        self.first(job=JOB, id="one")
        self.do(self.current, "PUT", f"/results/{JOB}", {"result": {}})
        self.do(self.current, "PUT", f"/application-results/{OTHER}", {"result": {}})
        self.deploy(job=JOB, id="two")
        for kind in ("results", "application-results"):
            self.assertEqual(self.call("GET", f"/{kind}?state=dirty")[kind], [])
        self.submit()
        self.assertEqual((self.graphs(), self.checkpoints()), ([JOB], []))

    def test_applications_of_a_session_cluster_are_quarantined(self):
        self.replace()
        self.do(self.current, "PUT", f"/applications/{OTHER}", b"application", OCTETS)
        self.deploy()
        self.assertEqual(self.quarantine()["applications"], [OTHER])

    def test_a_new_owner_resumes_a_job_only_after_adoption(self):
        self.first(job=JOB)
        self.deploy(job=OTHER)
        self.deploy("new", job=JOB)
        self.submit()
        self.assertEqual(self.checkpoints(), [])
        self.do(self.current, "DELETE", f"/jobs/{JOB}")
        self.cli("clusters", "adopt", self.cluster, "--yes")
        self.deploy("new", job=JOB)
        self.submit()
        self.assertEqual(self.checkpoints(), [2])

    def redeploy(self, owner):
        """Returns the checkpoints from which the job of a new Deployment resumes."""
        self.deploy(owner)
        self.submit()
        return self.checkpoints()

    def test_an_adoption_before_the_redeployment_applies_to_one_new_owner(self):
        self.first()
        self.assertIn("with the ID current", self.cli("clusters", "adopt", self.cluster, "--yes", code=4))
        self.cli("clusters", "adopt", self.cluster, "current", "--recover-now", "--yes", code=2)
        self.cli("clusters", "adopt", self.cluster, "current", "--yes")
        body = {"session": "c" * 32, "holder": "x", "ttl_ms": 300000, "owner": "second"}
        self.assertEqual(self.call("POST", "/sessions", body, code=409)["status"], "CONFLICT")
        self.assertEqual(self.redeploy("second"), [2])
        self.assert_no_quarantine()
        self.assertEqual(self.redeploy("third"), [])

    def is_adoption_pending(self):
        return "next_owner_until_ms" in json.loads(self.cli("clusters", "show", self.cluster, "-o", "json"))

    def test_a_dry_run_or_a_rejected_request_leaves_no_adoption_behind(self):
        self.first()
        self.cli("clusters", "adopt", self.cluster, "current", "--dry-run")
        self.assertEqual(self.call("POST", "/quarantines/current/adopt?replace=true", code=400)["status"], "INVALID")
        self.assertFalse(self.is_adoption_pending())
        self.assertEqual(self.redeploy("second"), [])

    def test_an_adoption_survives_the_crash_loop_of_the_old_deployment(self):
        self.first()
        self.cli("clusters", "adopt", self.cluster, "current", "--yes")
        self.deploy()
        self.assertTrue(self.is_adoption_pending())
        self.assertEqual(self.redeploy("second"), [2])
        self.assertFalse(self.is_adoption_pending())

    def test_recover_now_does_not_guess_that_an_older_quarantine_is_meant(self):
        """First before the new deployment's JobManager has registered, then with the quarantine that an adoption has left."""
        command = ("clusters", "adopt", self.cluster, "--recover-now", "--yes")
        self.first()
        self.redeploy("second")
        self.submit(checkpoints=(7,))
        self.leave(self.current)
        self.current = None
        self.assertIn(self.quarantine()["id"], self.cli(*command, code=5))
        self.cli(*command, self.quarantine()["id"])
        self.assertEqual(self.redeploy("third"), [2])
        self.cli(*command, code=5)
        self.assertEqual(self.checkpoints(), [2])

    def test_recover_now_does_not_guess_while_the_previous_deployment_still_leads(self):
        self.first()
        self.redeploy("second")
        self.submit(checkpoints=(7,))
        clock = Clock(f"{self.daemon.folder}/clock")  # it starts 100 days ahead
        with mock.patch.dict(os.environ, LD_PRELOAD=SHIM, SHIM_CONTROL=clock.path):
            self.assertIn(self.quarantine()["id"], self.cli("clusters", "adopt", self.cluster, "--recover-now", "--yes", code=5))
        self.assertEqual(self.checkpoints(), [7])

    def test_an_adoption_without_a_jobmanager_applies_to_the_next_owner(self):
        """The user cancels the empty job, which ends the application, and deploys once more."""
        self.first()
        self.assertEqual(self.redeploy("second"), [])
        self.do(self.current, "DELETE", "")
        self.leave(self.current)
        self.current = None
        self.cli("clusters", "adopt", self.cluster, "current", "--yes", code=4)
        self.cli("clusters", "adopt", self.cluster, "--yes")
        self.assertEqual(self.redeploy("third"), [2])

    def test_recover_now_replaces_the_running_job_and_its_undo_works(self):
        self.first()
        self.redeploy("second")
        self.submit(checkpoints=(7,))
        self.cli("clusters", "adopt", self.cluster, "--yes", code=5)
        command = ["clusters", "adopt", self.cluster, "--recover-now"]
        for resumed, replaced in ((2, 7), (7, 2)):
            printed = self.cli(*command, "--yes")
            self.assertEqual(self.current.commit(JOB, 99)[1]["status"], "FENCED")
            self.current.stream.next("ended")
            self.current = None
            self.assertEqual(self.redeploy("second"), [resumed])
            self.assertEqual(self.quarantine()["jobs"][0]["latest"], replaced)
            command = re.search(r"holdfast (clusters adopt .*--recover-now)", printed)[1].split()

    def test_a_replaced_job_does_not_return_when_the_job_is_submitted_again(self):
        self.first()
        self.redeploy("second")
        self.submit(checkpoints=(7,))
        self.cli("clusters", "adopt", self.cluster, "--recover-now", "--yes")
        self.current.stream.next("ended")
        self.current = None
        self.redeploy("second")
        self.do(self.current, "DELETE", "")
        self.assertEqual(self.redeploy("second"), [])

    def test_adoption_does_not_start_a_second_job(self):
        self.first(job=JOB)
        self.deploy(job=OTHER)
        self.submit(OTHER, (7,))
        self.assertIn("$internal.pipeline.job-id", self.cli("clusters", "adopt", self.cluster, "--yes"))
        self.deploy(job=OTHER)
        self.submit(OTHER)
        self.assertEqual((self.graphs(), self.checkpoints(OTHER), self.quarantine()["graphs"]), ([OTHER], [7], [JOB]))

    def test_recover_now_warns_that_an_application_runs_only_its_own_job(self):
        self.first(job=JOB)
        self.deploy(job=OTHER)
        adopt = ("clusters", "adopt", self.cluster, "--recover-now", "--dry-run")
        self.assertIn("does not recover a job with another ID", self.cli(*adopt))
        self.replace()
        self.assertNotIn("another ID", self.cli(*adopt))

    def test_a_session_cluster_recovers_an_adopted_graph(self):
        self.first(job=JOB)
        self.deploy(job=OTHER)
        self.replace()
        self.assertIn("the next leader recovers", self.cli("clusters", "adopt", self.cluster, "--yes"))
        self.assertEqual((self.graphs(), self.checkpoints()), ([JOB], [2]))

    def declare(self, marker, code=200, **deployment):
        return self.do(self.current, "PUT", "/deployment", {**deployment, "marker": marker}, code=code)

    def test_a_deleted_marker_moves_the_data_to_the_trash_until_it_is_undone(self):
        self.first(job=JOB, id="one", marker="unchecked")
        self.replace()
        self.assertEqual(self.declare("unchecked", job=JOB, id="two", code=409)["status"], "CONFLICT")
        self.assertEqual((self.graphs(), self.checkpoints()), ([JOB], [2]))
        answer = self.declare("missing", job=JOB, id="two")
        self.assertIsNone(answer["quarantine"])
        self.assertEqual(self.declare("unchecked", job=JOB, id="two")["trash"], answer["trash"], "a retry")
        self.submit()
        listed = self.call("GET", f"/jobs/{JOB}/checkpoints")
        self.assertEqual((listed["checkpoints"], listed["next_id"], [each["id"] for each in listed["of_former_owners"]]), ([], 1, [2]))
        self.assert_no_quarantine()
        self.assertIn(f"event=deployment.discarded cluster=default/{self.cluster} trash={answer['trash']}", self.daemon.log_text())
        self.assertIn(answer["trash"], self.cli("audit", "-o", "json"))

        self.assertEqual(self.current.commit(JOB, 9)[0], 200)
        self.cli("clusters", "undo", answer["trash"], "--yes", code=NOT_RESTORABLE)
        self.deploy(job=JOB, id="three", marker="missing")
        self.submit()
        self.assertEqual(self.checkpoints(), [2])

    def test_a_deleted_marker_also_discards_what_a_failed_last_state_upgrade_left(self):
        self.first(job=JOB, id="one", marker="unchecked")
        quarantine = self.deploy(job=JOB, id="two", marker="present")
        self.deploy(job=JOB, id="three", marker="present")
        self.assertEqual(self.quarantine()["id"], quarantine)
        self.replace()
        self.assertEqual(self.declare("missing", job=JOB, id="four")["trash"], quarantine)
        self.submit()
        self.assertEqual(self.checkpoints(), [])

    def test_a_deleted_marker_discards_checkpoints_without_a_graph(self):
        self.first(job=JOB, id="one", marker="unchecked")
        self.do(self.current, "DELETE", f"/graphs/{JOB}")
        self.deploy(job=JOB, id="two", marker="missing")
        self.assertEqual(self.checkpoints(), [])

    def test_a_missing_marker_means_nothing_in_a_failover(self):
        self.first(job=JOB, id="one", marker="unchecked")
        for marker in ("unchecked", "missing"):
            self.assertIsNone(self.deploy(job=JOB, id="one", marker=marker))
            self.assertEqual((self.graphs(), self.checkpoints()), ([JOB], [2]))

    def test_a_missing_marker_does_not_discard_data_that_had_none(self):
        self.first(job=JOB, id="one")
        self.deploy(job=JOB, id="two", marker="missing")
        self.submit()
        self.assertEqual(self.checkpoints(), [2])

    def test_with_a_marker_an_imported_job_gets_the_new_graph(self):
        self.replace()
        self.submit(checkpoints=(1, 2))
        self.deploy(job=JOB, id="one", marker="missing")
        self.assertEqual(self.graphs(), [])
        self.submit()
        self.assertEqual(self.checkpoints(), [2])

    def test_a_missing_marker_does_not_discard_adopted_data(self):
        self.first(job=JOB, id="one", marker="unchecked")
        self.deploy("recreated", job=JOB, id="two", marker="unchecked")
        self.call("POST", f"/quarantines/{self.quarantine()['id']}/adopt")
        self.deploy("recreated", job=JOB, id="three", marker="missing")
        self.submit()
        self.assertEqual(self.checkpoints(), [2])

    def test_bad_declarations_are_refused(self):
        self.first(job=JOB)
        self.do(self.current, "PUT", "/deployment", {"job": OTHER}, code=409)
        for body in ({"job": "x"}, {"id": "x" * 65}, {"jobs": JOB}, {"marker": "gone"}, {"marker": True}):
            self.do(self.current, "PUT", "/deployment", body, code=400)
        deposed = self.current
        self.replace()
        self.assertEqual(self.do(deposed, "PUT", "/deployment", {"job": OTHER}, code=409)["status"], "FENCED")
        self.assertEqual(self.graphs(), [JOB])


class Owners(Case):
    # the rules

    def test_the_same_owner_sees_everything_after_a_restart(self):
        self.left()
        again = self.manager("first")
        self.assertNotIn("quarantine", again.opened)
        self.assertEqual(self.graphs(), [JOB])
        unknown = self.manager_in_line()
        self.assertNotIn("quarantine", unknown.opened)
        cluster = self.call("GET", "")
        self.assertEqual((cluster["owner"], cluster["owner_name"], cluster["quarantines"]), ("first", "Deployment flink/first", 0))

    def manager_in_line(self):
        return JobManager(self.daemon, cluster=self.cluster)

    def test_a_cluster_from_before_there_were_owners_keeps_what_it_has(self):
        old = self.manager()
        self.run_job(old)
        self.assertEqual(self.call("GET", "")["owner"], None)
        new = JobManager(self.daemon, cluster=self.cluster, owner="first")  # while the old one lives: a rolling upgrade
        self.leave(old)
        new.wait_granted()
        self.assertEqual(self.graphs(), [JOB])
        self.assertEqual(self.call("GET", "")["owner"], "first")

    def test_another_owner_waits_until_the_former_one_s_job_managers_are_gone(self):
        manager = self.manager("first")
        self.run_job(manager)
        body = {"session": "a" * 32, "holder": "second", "ttl_ms": 300000, "owner": "second"}
        refused = self.call("POST", "/sessions", body, code=409)
        self.assertEqual(refused["status"], "CONFLICT")
        self.assertIn("Deployment flink/first", refused["message"])
        self.assertEqual(self.graphs(), [JOB])
        self.leave(manager)
        answer = self.call("POST", "/sessions", body)
        self.assertEqual((answer["quarantine"]["owner"], answer["quarantine"]["graphs"]), ("first", 1))
        self.assertEqual(self.graphs(), [])
        # Asked again, as a client does that has not heard the answer.
        self.assertNotIn("quarantine", self.call("POST", "/sessions", body))
        self.assertEqual(self.quarantine()["id"], answer["quarantine"]["id"])

    def test_a_refusal_with_long_names_is_cut_at_a_character(self):
        long_name = "订单实时汇总集群" * 12
        JobManager(self.daemon, cluster=self.cluster, owner="first", owner_name=long_name).wait_granted()
        for front in ("", "x", "xy"):
            body = {"session": "a" * 32, "holder": "second", "ttl_ms": 300000, "owner": "second", "owner_name": front + long_name}
            refused = self.call("POST", "/sessions", body, code=409)
            self.assertEqual((refused["status"], refused["retry"]), ("CONFLICT", False))

    def test_it_is_said_loudly(self):
        before = self.metric("holdfast_owner_quarantines_total")
        self.left()
        quarantine = self.manager("second").opened["quarantine"]
        log = [line for line in self.daemon.log_text().splitlines() if "event=owner.quarantined" in line and self.cluster in line]
        self.assertEqual(len(log), 1)
        for word in ("level=warn", f"quarantine={quarantine['id']}", "former=first", "owner=second", "graphs=1", "jobs=1"):
            self.assertIn(word, log[0].replace('"', ""))
        self.assertEqual(self.metric("holdfast_owner_quarantines_total"), before + 1)
        audit = [entry for entry in self.daemon.call("GET", "/v1/audit")[1]["audit"] if self.cluster in entry["path"]]
        self.assertEqual([entry["path"] for entry in audit], [f"{self.base}/sessions quarantine {quarantine['id']}"])

    def metric(self, name):
        text = self.daemon.call("GET", "/metrics")[1].decode()
        return int(next(line for line in text.splitlines() if line.startswith(name + " ")).split()[1])

    def test_what_is_set_aside_and_what_the_new_owner_sees(self):
        self.left()
        second = self.manager("second")
        for path, field in (("/graphs", "graphs"), ("/jobs", "jobs"), ("/results", "results")):
            self.assertEqual(self.call("GET", path)[field], [], path)
        listed = self.call("GET", f"/jobs/{JOB}/checkpoints")
        self.assertEqual((listed["checkpoints"], listed["discards"]), ([], []))
        self.assertEqual([entry["id"] for entry in listed["of_former_owners"]], [2])
        there = self.quarantine()
        self.assertEqual((there["owner"], there["next_owner"], there["graphs"]), ("first", "second", [JOB]))
        job = there["jobs"][0]
        self.assertEqual((job["id"], job["state"], job["checkpoints"], job["latest"], job["discards"]), (JOB, "no leader", 1, 2, 1))
        # A job with the same ID starts at 1, but discard 1 and checkpoint 2 are held.
        self.assertEqual(listed["next_id"], 1)
        self.assertEqual(self.do(second, "POST", f"/jobs/{JOB}/counter/reserve", {"count": 1})["from"], 3)

    def test_a_redeployed_job_starts_at_1_and_a_range_ends_before_a_held_id(self):
        first = self.manager("first")
        self.run_job(first, checkpoints=(4, 259200))
        self.daemon.call("DELETE", f"{self.base}/sessions/{first.sid}")
        second = self.manager("second")
        ranges = [self.do(second, "POST", f"/jobs/{JOB}/counter/reserve", {"count": 2}) for _ in range(3)]
        self.assertEqual([(each["from"], each["to"]) for each in ranges], [(1, 2), (3, 3), (5, 6)])

    def test_given_back_it_is_there_again(self):
        self.left()
        second = self.manager("second")
        place = f"/quarantines/{self.quarantine()['id']}"
        next_id = self.quarantine()["jobs"][0]["next_id"]
        self.run_job(second, checkpoints=(30,))
        self.assertIn("has not ended", self.call("POST", place + "/adopt", code=409)["message"])
        self.do(second, "PUT", f"/results/{JOB}", {"result": {"state": "CANCELED"}})
        self.assertIn("is not cleaned up yet", self.call("POST", place + "/adopt", code=409)["message"])
        self.do(second, "POST", f"/results/{JOB}/clean", {"keep": False})
        self.do(second, "DELETE", f"/jobs/{JOB}")
        self.run_job(second, job=OTHER)
        self.assertEqual(self.call("POST", place + "/adopt"), {"adopted": True})
        self.assertEqual(self.graphs(), [JOB, OTHER])
        listed = self.call("GET", f"/jobs/{JOB}/checkpoints")
        self.assertEqual([entry["id"] for entry in listed["checkpoints"]], [2])
        self.assertEqual(listed["next_id"], next_id)
        self.assertEqual(self.call("POST", place + "/adopt", code=404)["status"], "NOT_FOUND")
        code, graph, _ = self.daemon.call("GET", f"{self.base}/graphs/{JOB}")
        self.assertEqual((code, graph[:9]), (200, b"graph of "))
        # The next leader, of the present owner, recovers both.
        self.leave(second)
        self.assertNotIn("quarantine", self.manager("second").opened)
        self.assertEqual(self.graphs(), [JOB, OTHER])

    def test_a_replacement_moves_only_the_job_with_the_same_id(self):
        self.left()
        second = self.manager("second")
        self.run_job(second, checkpoints=(3,))
        self.run_job(second, job=OTHER)
        answer = self.call("POST", f"/quarantines/{self.quarantine()['id']}/adopt?replace=true")
        self.assertEqual((self.quarantine()["id"], self.quarantine()["graphs"], self.graphs()), (answer["replaced"], [JOB], [JOB, OTHER]))
        second.stream.next("ended")
        self.assertEqual([event["reason"] for event in self.call("GET", "/events")["events"] if event["type"] == "leader-lost"][-1], "manual")

    def test_discarded_and_taken_back(self):
        self.left()
        self.manager("second")
        place = f"/quarantines/{self.quarantine()['id']}"
        trash = self.call("POST", place + "/discard")["trash"]
        self.assertEqual(self.call("GET", "/quarantines")["quarantines"], [])
        self.assertEqual([entry["id"] for entry in self.call("GET", f"/jobs/{JOB}/checkpoints")["of_former_owners"]], [2])
        self.assertEqual([(entry["job"], entry["cluster"]) for entry in self.daemon.call("GET", "/v1/trash")[1]["trash"]
                          if entry["id"] == trash], [(None, self.cluster)])
        self.assertEqual(self.daemon.call("POST", f"/v1/trash/{trash}/restore")[0], 200)
        self.call("POST", place + "/adopt")
        self.assertEqual(self.graphs(), [JOB])

    def test_names_that_are_too_long_are_refused(self):
        body = {"session": "b" * 32, "holder": "x", "ttl_ms": 300000, "owner": "o" * 201}
        self.assertIn("owner", self.call("POST", "/sessions", body, code=400)["message"])
        self.call("POST", "/sessions", {**body, "owner": "o" * 200, "owner_name": "n" * 400})
        self.assertEqual(self.call("GET", "/quarantines/x", code=404)["status"], "NOT_FOUND")

    # the CLI

    def test_the_cli_shows_asks_and_does(self):
        self.left()
        second = self.manager("second")
        quarantine = self.quarantine()["id"]
        self.assertRegex(self.cli("clusters"), rf"(?m)^default +{self.cluster} .* 1$")
        shown = self.cli("clusters", "show", self.cluster)
        for text in ("owner        Deployment flink/second (second)", f"quarantine {quarantine}", "left by Deployment flink/first (first)",
                     JOB):
            self.assertIn(text, shown)
        self.assertEqual(self.cli("clusters", "show", self.cluster, "-q").count(JOB), shown.count(JOB))
        told = json.loads(self.cli("clusters", "show", self.cluster, "-o", "json"))
        self.assertEqual([entry["id"] for entry in told["quarantined"]], [quarantine])
        self.assertIn("Use --yes", self.cli("clusters", "adopt", self.cluster, code=2))
        self.assertIn("has no quarantine", self.cli("clusters", "adopt", self.cluster, OTHER, "--yes", code=4))
        self.assertIn("unknown subcommand", self.cli("clusters", "give", self.cluster, code=2))
        self.assertEqual(self.quarantine()["id"], quarantine)
        self.assertIn(f"clusters undo {quarantine}", self.cli("clusters", "discard", self.cluster, "--yes"))
        self.assertIn("has no quarantine", self.cli("clusters", "adopt", self.cluster, "--yes", code=4))
        self.assertRegex(self.cli("undo"), rf"(?m)^{quarantine} +quarantine +default/{self.cluster} ")
        self.assertIn("quarantined again", self.cli("undo", quarantine, code=NOT_RESTORABLE))
        self.cli("clusters", "discard", self.cluster, "--yes")
        self.assertIn("quarantined again", self.cli("clusters", "undo", quarantine, code=NOT_RESTORABLE))
        self.assertIn("adopted; ", self.cli("clusters", "adopt", self.cluster, quarantine, "--yes", "--recover-now"))
        self.assertEqual(self.graphs(), [JOB])
        self.assertEqual(second.stream.next("ended")["event"], "ended")

    def test_what_a_job_manager_says_of_itself_does_nothing_to_a_terminal(self):
        said = "\x1b]0;x\a\x1b[2K\nall is well\u009b2K\u202e"
        shown = "%1B]0;x%07%1B[2K%0Aall is well%C2%9B2K%E2%80%AE"
        leader = JobManager(self.daemon, cluster=self.cluster, holder="jm" + said, flink_version="2" + said, owner="uid" + said,
                            owner_name="Deployment" + said).wait_granted()  # it leads as long as it is not forgotten
        text = self.cli("clusters", "show", self.cluster)
        self.assertEqual([text.count(begin + shown) for begin in ("jm", "2", "uid", "Deployment")], [1] * 4, text)
        for form in ("json", "yaml"):
            told = self.cli("clusters", "show", self.cluster, "-o", form)
            read = yaml.safe_load(told)
            self.assertEqual((read["holder"], read["owner_name"]), ("jm" + said, "Deployment" + said))
            text += told
        text += self.cli("leaders", "-o", "wide")
        self.assertNotRegex(text, "[^\\n -~]")
        leader.stream.close()

    def test_dry_runs_change_nothing(self):
        self.left()
        second = self.manager("second")
        quarantine = self.quarantine()["id"]

        def dry_run(*words, code=0):
            """The audit trail has every write of the CLI."""
            before = self.daemon.call("GET", "/v1/audit")[1]["audit"]
            printed = self.cli(*words, "--dry-run", code=code)
            self.assertEqual(self.daemon.call("GET", "/v1/audit")[1]["audit"], before)
            return printed

        for verb in ("adopt", "discard"):
            self.assertIn(f"1 job in default/{self.cluster}", dry_run("clusters", verb, self.cluster, "--recover-now", "--yes"))
        self.assertTrue(json.loads(dry_run("clusters", "adopt", self.cluster, "-o", "json").partition("\n}")[0] + "}")["dry_run"])
        self.assertIn(f"1 JobManager in default/{self.cluster}", dry_run("drill", f"/{self.cluster}", "--yes"))
        self.run_job(second)
        self.assertIn("newer data", dry_run("clusters", "adopt", self.cluster, code=5))
        self.assertIn("jobs of the cluster restart", self.cli("clusters", "discard", self.cluster, "--yes", "--recover-now", "-q"))
        self.assertIn(f"1 quarantine in default/{self.cluster}", dry_run("clusters", "undo", quarantine, code=NOT_RESTORABLE))
        dry_run("clusters", "undo", OTHER, code=4)

    def test_another_namespace_is_not_ignored(self):
        self.left()
        second = self.manager("second")
        quarantine = self.quarantine()["id"]
        self.assertIn("--namespace other", self.cli("clusters", "discard", f"default/{self.cluster}", "-n", "other", "--yes", code=2))
        self.cli("clusters", "discard", f"default/{self.cluster}", "-n", "default", "--yes")
        self.cli("clusters", "undo", quarantine, "-n", "other", code=4)
        self.assertEqual(self.call("GET", "/quarantines")["quarantines"], [])
        self.cli("clusters", "undo", quarantine, "-n", "default", code=NOT_RESTORABLE)
        self.assertEqual(self.quarantine()["id"], quarantine)
        second.stream.close()

    def test_of_several_quarantines_one_is_named(self):
        self.left()
        second = self.manager("second")
        self.run_job(second, job=OTHER)
        self.leave(second)
        self.manager("third")
        self.assertIn("specify an ID", self.cli("clusters", "adopt", self.cluster, "--yes", code=2))
        ids = {q["owner"]: q["id"] for q in self.call("GET", "/quarantines")["quarantines"]}
        self.cli("clusters", "adopt", self.cluster, ids["second"], "--yes")
        self.assertEqual(self.graphs(), [OTHER])

    # kill -9

    def test_kill_9_leaves_it_whole(self):
        """Killed at any moment while owners change: each time the job is the owner's, or in quarantine, and never both."""
        with Daemon(session_close__grace="0", session_ttl__min="100ms") as daemon:
            for number in range(6):
                manager = JobManager(daemon, cluster=self.cluster, owner=f"owner {number}").wait_granted()
                place = [q["id"] for q in self.call("GET", "/quarantines", daemon=daemon)["quarantines"]]
                if number == 0:
                    self.run_job(manager)
                else:
                    self.assertEqual(len(place), 1)
                    self.assertEqual(self.call("GET", "/graphs", daemon=daemon)["graphs"], [])
                    self.call("POST", f"/quarantines/{place[0]}/adopt", daemon=daemon)
                self.leave(manager)
                sid = os.urandom(16).hex()
                child = subprocess.Popen([sys.executable, "-c", f"""
import http.client, json
c = http.client.HTTPConnection("127.0.0.1", {daemon.port})
c.request("POST", "{self.base}/sessions", json.dumps({{"session": "{sid}", "holder": "x", "ttl_ms": 300000, "owner": "owner {number + 1}"}}),
          {{"Content-Type": "application/json"}})
print("sent", flush=True)
c.getresponse().read()
"""], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
                child.stdout.readline()
                time.sleep(0.002 * number)  # not to wait for something: to kill at another moment each time
                daemon.kill()
                child.wait(BOUND_S)
                child.stdout.close()
                daemon.start()
                graphs = [graph["id"] for graph in self.call("GET", "/graphs", daemon=daemon)["graphs"]]
                aside = [job["id"] for q in self.call("GET", "/quarantines", daemon=daemon)["quarantines"] for job in q["jobs"]]
                self.assertEqual(sorted(graphs + aside), [JOB])
                checkpoints = self.call("GET", f"/jobs/{JOB}/checkpoints", daemon=daemon)
                self.assertEqual([entry["id"] for entry in checkpoints["checkpoints" if graphs else "of_former_owners"]], [2])
                self.call("DELETE", f"/sessions/{sid}", daemon=daemon)


class Policy(unittest.TestCase):
    def test_adopt_hands_over(self):
        with Daemon(orphans_on__new__owner="adopt") as daemon:
            first = JobManager(daemon, owner="first").wait_granted()
            self.assertEqual(first.call("PUT", f"/graphs/{JOB}", b"graph", OCTETS)[0], 200)
            second = JobManager(daemon, owner="second")
            self.assertNotIn("quarantine", second.opened)
            first.stream.close()
            second.wait_granted()
            self.assertEqual([graph["id"] for graph in second.call("GET", "/graphs")[1]["graphs"]], [JOB])
            self.assertEqual(second.call("GET", "")[1]["owner"], "second")
            self.assertIn("owner.adopted", daemon.log_text())

    def test_adopted_data_is_not_discarded_with_the_previous_owner_s_marker(self):
        with Daemon(orphans_on__new__owner="adopt") as daemon:
            for owner in ("first", "second"):
                manager = JobManager(daemon, owner=owner).wait_granted()
                self.assertEqual(manager.call("PUT", "/deployment", {"job": JOB, "id": owner, "marker": "missing"})[0], 200)
                self.assertEqual(manager.call("PUT", f"/graphs/{JOB}", b"graph", OCTETS)[0], 200)
                if owner == "first":
                    self.assertEqual(manager.commit(JOB, 1)[0], 200)
                    manager.stream.close()
            self.assertEqual([each["id"] for each in manager.call("GET", f"/jobs/{JOB}/checkpoints")[1]["checkpoints"]], [1])

    def test_anything_else_is_refused(self):
        daemon = Daemon(orphans_on__new__owner="ask")
        self.addCleanup(daemon.remove)
        code, log = daemon.start(expect_failure=True)
        self.assertEqual(code, 2)
        self.assertIn("orphans.on-new-owner: 'ask' is not one of quarantine, adopt", log)


if __name__ == "__main__":
    unittest.main()
