"""The daemon's side of failsafe mode, and the maintenance of checkpoints that only a record references: docs/decisions/0037-failsafe-mode.md."""
import base64
import hashlib
import json
import os
import shutil
import subprocess
import time
import unittest
import urllib.parse
from pathlib import Path

from tests.gc.test_gc_cli import DAYS, JOB, Base, metadata
from tests.lib import recovery_files
from tests.lib.failure import wait_until
from tests.lib.rpc_port import RpcPort
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager, Stream

BASE = "/v1/clusters/default/c1"
OCTETS = {"Content-Type": "application/octet-stream"}


class Contender(JobManager):
    """A JobManager whose plugin supports the mode."""

    def __init__(self, daemon, query="", **registration):
        self.daemon, self.query, self.base, self.sid, self.fence = daemon, query, BASE, os.urandom(16).hex(), None
        self.records = Path(registration.get("storage_dir", "file:/ha").removeprefix("file:")) / "holdfast-failsafe/default/c1"
        self.do("POST", "/sessions", {"session": self.sid, "holder": "test", "ttl_ms": 300000, **registration})

    def lead(self):
        self.stream = Stream(self.daemon, f"{BASE}/sessions/{self.sid}/events?contend=true&failsafe=true{self.query}")
        event = self.stream.next("granted")
        self.fence, self.leader_session, self.last = event["fence"], event["leader_session"], event["failsafe"]
        return self

    def do(self, method, path, body=None, headers=None, code=200):
        status, answer, _ = self.call(method, path, body, headers)
        assert status == code, answer
        return answer

    def adopt(self, enabled=True):
        self.do("PUT", "/failsafe", {"enabled": enabled, "directory": f"file:{self.records}", "lease_ms": 10000})
        return self

    def resume(self, former, code=200, runs=None):
        body = {"token": former.fence, "addresses": {"dispatcher": "pekko://one"}, "runs": runs or {}}
        answer = self.do("POST", f"/sessions/{self.sid}/resume", body, code=code)
        self.fence = answer.get("fence")
        return answer


class Failsafe(Base):
    def setUp(self):
        super().setUp()
        self.ha = Path(self.scratch.name) / "ha"
        self.daemon = self.start()
        self.port = RpcPort()
        self.addCleanup(self.port.close)
        self.first = self.contender(owner="first").lead().adopt()
        self.run_name = self.first.do("PUT", f"/graphs/{JOB}", b"graph", OCTETS)["run"]
        self.entries = {}
        self.first.do("POST", f"/jobs/{JOB}/checkpoints", self.complete(1))

    def start(self, store=None):
        daemon = Daemon(store, gc_policy="clean").start()
        self.addCleanup(daemon.remove)
        return daemon

    def contender(self, query="", **more):
        return Contender(self.daemon, query, storage_dir=f"file:{self.ha}", checkpoint_dir=f"file:{self.dir}", **more)

    def complete(self, number):
        """Writes a checkpoint with a shared file and an object, all of them old. Returns its entry."""
        age = (40 - number) * DAYS
        shared = self.file("shared", age=age + 60)
        directory = self.checkpoint(number, age=age, shared=[shared])
        stored = self.file(f"c1/checkpoints_{JOB}", name=f"checkpoint-{number}-0123456789ab-3-0123abcd", job=self.ha, age=age)
        begun = int((time.time() - age) * 1000)
        self.entries[number] = {"id": number, "pointer": f"file:{directory}", "started_ms": begun, "completed_ms": begun + 1, "size": 1,
                                "properties": {"type": "CHECKPOINT", "discard_on": ["subsumed"], "object": f"file:{stored}"}}
        return self.entries[number]

    def record(self, sequence, *numbers, token=None, run=None, version=1, **more):
        """Writes a record of the first leader, and its marker."""
        body = json.dumps({"version": version, "job": JOB, "run": run or self.run_name, "next_id": max(numbers) + 1, **more,
                           "checkpoints": [self.entries.get(number) or self.complete(number) for number in numbers]})
        self.first.records.mkdir(parents=True, exist_ok=True)
        (self.first.records / f"leader-{self.first.fence}").touch()
        path = self.first.records / f"record-{JOB}-{token or self.first.fence}-{sequence}"
        path.write_text(f"sha256={hashlib.sha256(body.encode()).hexdigest()}\n{body}", "utf-8")
        return path

    def outcome(self, *arguments):
        done = subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{self.daemon.port}", *arguments], capture_output=True, text=True, timeout=BOUND_S, check=False)
        return done.returncode, done.stdout + done.stderr

    def verified(self):
        return self.outcome("checkpoints", "verify", "c1", JOB)

    def merge(self, leader, method, path, body):
        return leader.do(method, f"{path}?{urllib.parse.urlencode({'run': self.run_name, 'failsafe_ms': 5000})}", body)

    def get(self, path):
        return self.daemon.call("GET", BASE + path)[1]

    def listed(self, field="checkpoints"):
        return [entry["id"] for entry in self.get(f"/jobs/{JOB}/checkpoints")[field]]

    def lose(self, leader):
        leader.stream.close()
        wait_until(lambda: self.daemon.call("POST", f"{BASE}/sessions/{leader.sid}/resume", {"token": 0, "addresses": {}, "runs": {}})[0] == 410,
                   BOUND_S, "the session's end")

    def holdfast(self, *arguments, code=0):
        return self.cli("--endpoint", f"http://127.0.0.1:{self.daemon.port}", *arguments, code=code)

    # ------------------------------------------------------------------------------------------------------------ leaderships

    def test_an_older_plugin_cannot_lead_while_the_flag_is_set(self):
        self.first.adopt(enabled=False)
        older = JobManager(self.daemon, contend=False)
        self.first.do("DELETE", f"/sessions/{self.first.sid}")
        second = self.contender().lead()
        self.assertFalse(second.last["enabled"])
        events = f"{BASE}/sessions/{older.sid}/events?contend=true"
        waiting = Stream(self.daemon, events)
        second.adopt()
        self.assertIsNone(waiting.next("granted"), "its stream has ended")
        code, answer, _ = self.daemon.call("GET", events)
        self.assertEqual(code, 409)
        self.assertIn("holdfast.failsafe: false", answer["message"])

    def test_only_the_death_of_the_leader_that_has_adopted_skips_the_wait(self):
        def crash(leader, port):
            wait_until(lambda: port.probes, BOUND_S, "a probe")
            port.close()
            self.lose(leader)
            self.assertEqual(self.get("/events")["events"][-1]["reason"], "crash")
        self.lose(self.first)
        second = self.contender(f"&rpc=127.0.0.1:{self.port.port}").lead()
        self.assertEqual((second.last["stopped"], second.last["token"]), (False, self.first.fence))
        crash(second, self.port)
        port = RpcPort()
        self.addCleanup(port.close)
        third = self.contender(f"&rpc=127.0.0.1:{port.port}").lead()
        self.assertEqual((third.last["stopped"], third.last["token"]), (False, self.first.fence))
        crash(third.adopt(), port)
        self.assertTrue(self.contender().lead().last["stopped"])

    def test_an_expired_leadership_resumes_with_its_identity(self):
        self.first.do("PUT", "/deployment", {"job": JOB})
        before = self.daemon.call("GET", "/v1/leaders")[1]["leaders"][0]
        self.lose(self.first)
        self.lose(self.contender().lead())  # a grant that was never used
        again = self.contender()
        self.assertEqual(again.resume(self.first, runs={JOB: self.run_name})["fence"], again.resume(self.first)["fence"])
        after = self.daemon.call("GET", "/v1/leaders")[1]["leaders"][0]
        self.assertEqual((after["leader_session"], after["granted_ms"]), (before["leader_session"], before["granted_ms"]))
        self.assertEqual(self.get("/leader")["components"]["dispatcher"]["address"], "pekko://one")
        self.first.do("POST", f"/jobs/{JOB}/counter/reserve", {"count": 1}, code=409)
        again.do("PUT", "/deployment", {"job": "f" * 32}, code=409)
        self.lose(again.lead())
        self.contender().resume(self.first)

    def test_a_leadership_does_not_resume_after_a_deletion_or_a_revocation(self):
        self.lose(self.first)
        self.holdfast("jobs", "delete", "c1", JOB, "--ended", "--yes")
        again = self.contender()
        again.resume(self.first, runs={JOB: self.run_name}, code=409)
        again.lead().adopt()
        self.daemon.call("DELETE", f"{BASE}/sessions/{again.sid}", headers={"Holdfast-By-Hand": "1"})
        self.contender().resume(again, code=409)

    def test_a_restore_sets_the_flag_and_forgets_the_expiry(self):
        for number, change in enumerate((lambda: self.lose(self.first), lambda: self.contender().lead().adopt(enabled=False))):
            change()
            backup, store = (Path(self.scratch.name) / f"{name}-{number}" for name in ("backup", "store"))
            self.holdfast("backup", backup)
            self.cli("restore", backup, "--to", f"file://{store}")
            restored = Contender(self.start(str(store)))
            restored.resume(self.first, code=409)
            self.assertEqual((restored.lead().last["enabled"], restored.last["stopped"]), (True, False))
            self.merge(restored, "POST", f"/jobs/{JOB}/checkpoints", self.complete(2))
            self.assertEqual(len(restored.do("GET", f"/jobs/{JOB}/checkpoints")["checkpoints"]), 2)

    # ------------------------------------------------------------------------------------------------------------ records

    def test_a_record_adds_only_what_is_newer(self):
        for number in (3, 2, 3):
            self.merge(self.first, "POST", f"/jobs/{JOB}/checkpoints", self.entries.get(number) or self.complete(number))
        for to in (9, 5):
            self.merge(self.first, "POST", f"/jobs/{JOB}/counter/raise", {"to": to})
        self.assertEqual((self.listed(), self.get(f"/jobs/{JOB}/checkpoints")["next_id"]), ([1, 3], 9))
        self.assertIn("checkpoint 3, after 5.0s in failsafe mode", self.holdfast("events", "c1"))
        for status in ("CANCELED", "FAILED"):
            self.merge(self.first, "PUT", f"/results/{JOB}", {"result": {"application-status": status}})
        self.merge(self.first, "POST", f"/jobs/{JOB}/checkpoints", self.complete(4))
        self.assertEqual((self.listed(), self.get(f"/results/{JOB}")["result"]), ([1, 3], {"application-status": "CANCELED"}))

    def test_a_record_follows_its_run_into_a_quarantine(self):
        self.first.do("PUT", f"/graphs/{JOB}", b"rescaled", {**OCTETS, "Holdfast-If": "any"})
        self.merge(self.first, "POST", f"/jobs/{JOB}/checkpoints", self.complete(2))
        self.run_name = self.get("/graphs")["graphs"][0]["run"]
        self.lose(self.first)
        self.merge(self.contender(owner="second").lead(), "POST", f"/jobs/{JOB}/checkpoints", self.complete(3))
        self.assertEqual((self.listed(), self.listed("of_former_owners")), ([], [1, 2, 3]))

    # ------------------------------------------------------------------------------------------------------------ maintenance

    def delete_what_is_allowed(self):
        self.holdfast("gc", "run", "c1", JOB, "--unlisted", "--yes")
        self.holdfast("gc", "run", "--ha-folder", self.ha, "--holdfast", "--yes")
        self.holdfast("gc", "run", "--folder", self.dir, "--older-than", "1d", "--holdfast", "--yes")
        self.holdfast("checkpoints", "delete", self.job / "chk-2", "--yes", code=5)

    def files(self):
        return {path for root in (self.dir, self.ha) for path in root.rglob("*") if path.is_file() and ".holdfast" not in path.parts}

    def test_nothing_deletes_a_checkpoint_that_only_a_record_references(self):
        self.complete(2)
        before = self.files()
        self.delete_what_is_allowed()
        self.lose(self.first)
        self.delete_what_is_allowed()
        wait_until(lambda: self.daemon.call("POST", f"{BASE}/jobs/{JOB}/gc/run")[0] == 200, BOUND_S, "the collector to know the job")
        wait_until(lambda: (self.get(f"/jobs/{JOB}/gc")["last_sweep"] or {}).get("what") == "sweep", BOUND_S, lambda: f"the daemon's sweep: {self.get(f'/jobs/{JOB}/gc')}")
        self.holdfast("clusters", "delete", "c1", "--ended", "--yes")
        self.holdfast("gc", "run", "--folder", self.dir, "--older-than", "1d", "--holdfast", "--yes")
        self.daemon.stop()
        self.cli("gc", "run", self.job, "--yes")
        self.assertEqual(self.files(), before)

    def test_without_a_successor_no_command_takes_the_listed_checkpoint_for_the_newest(self):
        self.complete(2)
        self.lose(self.first)
        self.assertIn("failsafe mode", self.holdfast("export", Path(self.scratch.name) / "export", "--from", "holdfast", "--cluster-id", "c1", code=8))
        self.assertIn("chk-2", self.holdfast("recover", JOB))
        self.assertIn("failsafe mode", self.holdfast("checkpoints", "copy", "c1", JOB, Path(self.scratch.name) / "copy", code=8))
        self.assertIn("failsafe mode", self.outcome("checkpoints", "list", "c1", JOB)[1])
        code, text = self.verified()
        self.assertIn("failsafe mode", text)
        self.assertNotEqual(code, 0)

    def test_the_verifier_and_recover_read_the_record_that_a_successor_would_adopt(self):
        self.record(9, 2)
        self.record(10, 2, 3)
        partial = self.record(11, 4)
        partial.write_bytes(partial.read_bytes()[:-1])
        self.record(12, 4, token=self.first.fence - 1)
        shutil.rmtree(self.job / "chk-4")
        for _ in ("with the leader's session", "without it"):
            self.assertIn(f"{JOB}, checkpoint 3:", self.verified()[1])
            self.assertRegex(self.holdfast("recover", JOB), "(?s)chk-3.*failsafe mode|failsafe mode.*chk-3")
            self.lose(self.first)
        (self.job / "chk-3/_metadata").write_bytes(b"corrupt")
        self.assertIn("chk-3/_metadata", self.verified()[1])
        self.record(13, 3, run="1-earlier")
        self.assertIn(f"{JOB}, checkpoint 1:", self.verified()[1])
        self.record(14, 3, version=2)
        self.assertIn("unknown format", self.verified()[1])
        self.daemon.stop()
        self.complete(5)
        self.assertIn("chk-5", self.cli("recover", self.job))

    def test_recover_needs_the_record_of_a_job_whose_directory_the_daemon_does_not_know(self):
        self.first.do("DELETE", f"/jobs/{JOB}/checkpoints/1")
        shutil.rmtree(self.job / "chk-1")
        self.job = self.dir.parent / "elsewhere" / JOB
        self.lose(self.first)
        code, text = self.outcome("recover", JOB)
        self.assertEqual(code, 8, text)
        self.assertIn("failsafe mode", text)
        self.record(1, 2)
        self.assertIn(f"{self.job}/chk-2", self.holdfast("recover", JOB))

    def test_recover_finds_an_unreported_checkpoint_of_a_deleted_cluster(self):
        self.record(1, 5)
        self.lose(self.first)
        self.holdfast("clusters", "delete", "c1", "--ended", "--yes")
        self.assertIn("chk-5", self.holdfast("recover", JOB))

    def test_a_leader_without_a_session_may_still_run_so_a_deletion_needs_a_confirmation(self):
        self.record(1, 2)
        self.lose(self.first)
        before = self.files()
        for command in (("clusters", "delete", "c1", "--with-files"), ("clusters", "delete", "c1"), ("jobs", "delete", "c1", JOB)):
            self.assertIn("add --ended", self.holdfast(*command, "--yes", code=8))
            self.holdfast(*command, "--ended", "--dry-run")
        self.assertEqual((self.files(), self.listed()), (before, [1]))
        plan = self.get("/deletion")["plan"]
        second = self.contender().lead().adopt(enabled=False)
        second.do("DELETE", f"/sessions/{second.sid}")
        self.assertEqual(self.daemon.call("POST", f"{BASE}/deletion", {"plan": plan})[0], 409)
        self.holdfast("clusters", "delete", "c1", "--yes")

    def test_the_api_and_orphans_clean_do_not_delete_the_cluster_of_a_leader_that_may_still_run(self):
        self.lose(self.first)
        for target in (BASE, f"{BASE}/jobs/{JOB}"):
            plan = {"plan": self.daemon.call("GET", f"{target}/deletion")[1]["plan"]}
            self.assertEqual(self.daemon.call("POST", f"{target}/deletion?yarn_ended=true", plan)[0], 409)
        orphans = ("--holdfast", "--standalone", "--min-age", "0s", "--state-dir", Path(self.scratch.name) / "state")
        for _ in ("first scan", "second scan"):
            self.assertIn("failsafe mode", self.outcome("orphans", "clean", "c1", *orphans, "--yes")[1])
        self.assertEqual(self.listed(), [1])
        self.assertEqual(self.daemon.call("POST", f"{target}/deletion?failsafe_ended=true", plan)[0], 200)
        self.assertEqual(self.daemon.call("POST", f"{target}/deletion", plan)[0], 200, "a retry")

    def test_lists_and_plans_do_not_present_the_reported_checkpoint_as_the_newest(self):
        self.assertNotIn("awaits_adoption", self.get("/jobs")["jobs"][0])
        self.lose(self.first)
        self.assertTrue(self.get("/jobs")["jobs"][0]["awaits_adoption"])
        self.assertIn("failsafe mode", self.holdfast("jobs", "c1", "-o", "wide"))
        self.assertNotIn("checkpoint 1", self.holdfast("clusters", "delete", "c1", "--ended", "--dry-run"))
        self.first = self.contender().lead().adopt()
        self.assertNotIn("awaits_adoption", self.get("/jobs")["jobs"][0])

    def fleet(self, *options):
        return self.outcome("checkpoints", "verify", "-A", *options)

    def test_a_leader_that_is_cut_off_may_be_ahead_while_its_session_is_open(self):
        def check(is_ahead):
            wait_until(lambda: ("awaits_adoption" in self.get("/jobs")["jobs"][0]) == is_ahead, BOUND_S, "the daemon to notice")
            self.assertEqual(self.get("/jobs")["jobs"][0]["state"], "running")
            answers = [self.fleet("--older-than", "1h"), self.fleet(), self.outcome("jobs", "c1", "-o", "wide"),
                       self.outcome("checkpoints", "list", "c1", JOB), self.outcome("recover", JOB, "-q")]
            self.assertEqual([(code, "failsafe mode" in text) for code, text in answers], [(8 * is_ahead, is_ahead)] * 2 + [(0, is_ahead)] * 3, answers)

        def restart():
            self.daemon.kill()
            self.daemon.settings["session_close__grace"] = "0"  # a closed stream does not end the session
            self.daemon.start()

        self.run_name = self.first.do("PUT", f"/graphs/{JOB}", recovery_files.graph(JOB), {**OCTETS, "Holdfast-If": "any"})["run"]
        self.record(1, 1)
        check(False)
        for number, outage in enumerate((restart, lambda: self.first.stream.close()), 2):
            outage()
            self.record(number, number)
            check(True)
            self.assertIn(f"chk-{number}", self.holdfast("recover", JOB, "-q"))
            self.file("shared", age=30 * DAYS)  # of a checkpoint that a sweep's listing has missed
            before = self.files()
            self.delete_what_is_allowed()
            self.holdfast("clusters", "delete", "c1", "--with-files", "--yes", code=5)
            self.assertEqual(self.files(), before)
            self.first.lead()
            self.assertEqual(self.fleet("--older-than", "1h")[0], 0)

    def test_a_deletion_plan_shows_what_a_successor_would_adopt(self):
        self.lose(self.first)
        for command in (("clusters", "delete", "c1"), ("jobs", "delete", "c1", JOB)):
            plan = (*command, "--ended", "--dry-run")
            shutil.rmtree(self.first.records, ignore_errors=True)
            self.assertNotIn("resumes", self.holdfast(*plan))
            self.record(1, 2)
            self.assertRegex(self.holdfast(*plan), "(?s)resumes.*/chk-2")
            self.record(2, 2, result={"application-status": "CANCELED"})
            self.assertNotIn("resumes", self.holdfast(*plan))
            [job] = json.loads(self.holdfast(*plan, "-o", "json"))["jobs"]
            self.assertEqual((job["recovered"], job["checkpoint"]["id"]), (False, 2))

    def test_a_deletion_with_files_includes_the_recorded_checkpoints_and_no_others(self):
        delete = ("clusters", "delete", "c1", "--ended", "--with-files")
        self.run_name = self.first.do("PUT", f"/graphs/{JOB}", recovery_files.graph(JOB), {**OCTETS, "Holdfast-If": "any"})["run"]
        self.complete(2)
        self.complete(3)
        self.lose(self.first)
        code, text = self.outcome(*delete, "--dry-run")
        self.assertEqual((code, "failsafe mode could not be read" in text, "another daemon" in text), (8, True, False), text)
        self.record(1, 2)
        self.assertIn("another daemon", self.holdfast(*delete, "--dry-run", "-o", "json"))
        self.record(2, 2, 3)
        before = self.files()
        entry = json.loads(self.holdfast(*delete, "--yes", "-o", "json"))["trash"]
        self.assertEqual({path.parent for path in self.files()}, {self.first.records})
        self.holdfast("undo", entry, "--yes")
        self.assertEqual(self.files(), before)

    def test_undo_verifies_the_checkpoint_that_a_successor_would_adopt(self):
        self.run_name = self.first.do("PUT", f"/graphs/{JOB}", recovery_files.graph(JOB), {**OCTETS, "Holdfast-If": "any"})["run"]
        self.record(1, 2)
        (self.job / "chk-2/_metadata").write_bytes(b"corrupt")
        self.lose(self.first)
        for command in (("jobs", "delete", "c1", JOB), ("clusters", "delete", "c1")):
            self.holdfast(*command, "--ended", "--yes")
            entry = self.daemon.call("GET", "/v1/trash")[1]["trash"][0]["id"]
            for option in ("--dry-run", "--yes"):
                self.assertIn("chk-2/_metadata", self.outcome("undo", entry, option)[1])

    def test_undo_reports_a_job_that_has_ended_in_failsafe_mode(self):
        self.run_name = self.first.do("PUT", f"/graphs/{JOB}", recovery_files.graph(JOB), {**OCTETS, "Holdfast-If": "any"})["run"]
        self.record(1, 2, result={"application-status": "CANCELED"})
        self.lose(self.first)
        self.holdfast("clusters", "delete", "c1", "--ended", "--yes")
        code, text = self.outcome("undo", self.daemon.call("GET", "/v1/trash")[1]["trash"][0]["id"], "--yes")
        self.assertEqual((code, "in failsafe mode" in text), (10, True), text)

    def test_recover_takes_the_savepoint_and_the_result_from_a_record(self):
        self.record(1, 2, result={"application-status": "SUCCEEDED"})
        self.assertEqual(self.outcome("recover", JOB, "-q")[0], 8, "it has finished, and its savepoint is unknown")
        savepoint = Path(self.scratch.name) / "elsewhere" / f"savepoint-{JOB[:6]}-0123456789ab"
        savepoint.mkdir(parents=True)
        (savepoint / "_metadata").write_bytes(metadata(3))
        facts = {"savepoint": {"id": 3, "path": f"file:{savepoint}", "time": int(time.time() * 1000)}}
        self.record(2, 2, result={"application-status": "SUCCEEDED"}, savepoint=base64.b64encode(json.dumps(facts).encode()).decode())
        for _ in ("with the leader's session", "without it"):
            job = json.loads(self.holdfast("recover", JOB, "-o", "json"))
            self.assertIn(str(savepoint), self.holdfast("recover", JOB, "-q"), job)
            self.assertIn('"state": "finished"', json.dumps(job))
            self.lose(self.first)
        self.assertEqual(self.verified()[0], 10)
        self.holdfast("clusters", "delete", "c1", "--ended", "--yes")
        self.assertIn(str(savepoint), self.holdfast("recover", JOB, "-q"))

    def test_the_adoption_of_a_deleted_jobs_result_ends_its_run(self):
        self.record(1, 2, result={"application-status": "SUCCEEDED"})
        self.lose(self.first)
        self.holdfast("jobs", "delete", "c1", JOB, "--ended", "--yes")
        self.merge(self.contender(owner="first").lead(), "PUT", f"/results/{JOB}", {"result": {"application-status": "SUCCEEDED"}})
        self.assertEqual([run["status"] for run in self.daemon.call("GET", "/v1/runs")[1]["runs"]], ["finished"])

    def test_recover_warns_that_the_job_may_still_run_unless_it_has_ended(self):
        self.record(1, 2)
        self.lose(self.first)
        self.assertIn("may still be running", self.outcome("recover", JOB, "-q")[1])
        self.record(2, 2, result={"application-status": "CANCELED"})
        code, text = self.outcome("recover", JOB)
        self.assertEqual((code, "chk-2" in text, "may still be running" in text), (0, True, False), text)

    def test_a_copy_takes_the_recorded_checkpoint(self):
        self.record(1, 2)
        shutil.rmtree(self.job / "chk-1")
        for name in ("with-session", "without-session"):
            self.holdfast("checkpoints", "copy", "c1", JOB, Path(self.scratch.name) / name, "--yes")
            self.assertTrue((Path(self.scratch.name) / name / "_metadata").is_file())
            self.lose(self.first)


if __name__ == "__main__":
    unittest.main()
