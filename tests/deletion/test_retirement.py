"""`clusters delete` and `jobs delete`, their undo, and the report of abandoned clusters."""
import json
import os
import re
import shlex

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.daemon import cluster_path
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib import messages, recovery_files
from tests.lib.loopback_http import Response, Server
from tests.rpc.harness import Daemon

ORDERS = cluster_path("orders")
HAS_SESSION = "has a session"
RESUMES_FROM = "resumes from checkpoint"


class Retirement(Scenario):
    def stopped(self, cluster="orders", job_id=JOB_A, number=1, owner="first"):
        job = PluginJob(self, cluster, job_id, self.cp1, owner=owner)
        checkpoint = job.complete(number, [job.shared_file()])
        job.suspend()
        return checkpoint

    def delete(self, *job):
        return self.undo_id(self.prepare("jobs" if job else "clusters", "delete", "orders", *job))

    def recovered(self, kind="graphs"):
        return [each["id"] for each in self.daemon.get(f"{ORDERS}/{kind}")[kind]]

    def trash(self):
        return {each["id"]: each["kind"] for each in self.daemon.get("/v1/trash")["trash"]}

    def expire(self):
        self.clock.advance(wall=8 * DAY)
        self.daemon.run_timers(61, rounds=2)

    def refused(self, code, text, *arguments):
        result = self.holdfast(*arguments)
        self.check(result.code == code and text in result.output, f"expected exit code {code} and {text!r}")
        return result


class Deletion(Retirement):
    def test_cluster_is_deleted_and_restored_once(self):
        first, _, _ = self.stopped(number=7), self.stopped(job_id=JOB_B), self.stopped("orders-2")
        job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        job.session.call("PUT", f"/applications/{'c' * 32}", recovery_files.application("c" * 32, b"a jar"))
        self.storage.write(f"{self.storage.ha_directory}/orders/blob/application_{'c' * 32}/{recovery_files.blob_name(b'a jar')}", b"a jar")
        job.suspend()
        before = self.daemon.get(ORDERS), self.daemon.jobs("orders")
        plan = self.prepare("clusters", "delete", "orders", "--dry-run").output
        self.assertRegex(plan, f"{JOB_A} +orders +{RESUMES_FROM} 7")
        for text in (first, "application " + "c" * 32, "7d (trash.keep)"):
            self.assertIn(text, plan)
        self.assertEqual(self.trash(), {})

        key = self.delete()
        self.assertEqual((self.recovered(), self.recovered("applications")), ([], []))
        self.assertEqual(self.prepare("clusters", "-o", "name").output.split(), ["default/orders-2"])
        self.assertEqual(self.daemon.get("/v1/status")["clusters"], 1)
        self.assertRegex(self.prepare("undo", "list").output, f"{key} +cluster +default/orders")
        self.assertIn(f"default/orders: deleted the cluster, trash {key}", self.prepare("audit").output)
        self.refused(4, f"holdfast undo {key}", "clusters", "delete", "orders")
        self.prepare("undo", key, "--dry-run")
        self.assertEqual(self.trash(), {key: "cluster"})

        self.prepare("undo", key)
        self.assertEqual((self.daemon.get(ORDERS), self.daemon.jobs("orders")), before)
        self.assertEqual(self.recovered("applications"), ["c" * 32])
        self.assertEqual(self.daemon.get("/v1/status")["clusters"], 2)
        self.assertNotEqual(self.delete(), key)
        self.refused(4, "in the trash", "undo", key)

    def test_deletion_resolves_the_alert(self):
        def alerted():
            self.daemon.run_timers(61, rounds=4)
            return [each["cluster"] for each in self.daemon.get("/v1/alerts")["alerts"] if each["rule"] == "cluster-without-leader"]

        self.stopped(), self.stopped("billing")
        self.assertEqual(sorted(alerted()), ["billing", "orders"])
        self.delete()
        self.assertEqual(alerted(), ["billing"])

    def test_job_is_deleted_alone(self):
        self.stopped(), self.stopped(job_id=JOB_B)
        before = self.daemon.jobs("orders")
        key = self.delete("AAAA")
        self.assertEqual((self.recovered(), self.trash()), ([JOB_B], {key: "job"}))
        self.refused(4, "has no job", "jobs", "delete", "orders", JOB_A)
        self.refused(4, "has the ID or name", "jobs", "delete", "orders", "../x")
        whole = self.delete()
        self.refused(5, f"holdfast undo {whole}", "undo", key)
        self.prepare("undo", whole)
        self.prepare("undo", key)
        self.assertEqual(self.daemon.jobs("orders"), before)

    def test_jobs_of_a_cluster_named_delete(self):
        self.stopped("delete")
        self.assertIn(JOB_A, self.attempt("jobs", "delete", confirm=False).output)
        self.prepare("jobs", "delete", "delete", JOB_A)
        self.assertEqual(self.daemon.jobs("delete"), {})

    def test_session_that_opens_after_the_deletion_plan(self):
        self.stopped()
        plans = {path: self.daemon.get(path)["plan"] for path in (f"{ORDERS}/deletion", f"{ORDERS}/jobs/{JOB_A}/deletion")}
        PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        for _ in range(2):
            self.refused(5, HAS_SESSION, "clusters", "delete", "orders", "--dry-run")
            for path, plan in plans.items():
                self.assertEqual(self.daemon.call("POST", path, {"plan": plan})[1].get("status"), "CONFLICT")
            self.sandbox.restart_daemon()  # the JobManager has not reconnected to the new leader
        self.assertEqual(self.recovered(), [JOB_A])

    def test_job_that_is_not_in_the_deletion_plan(self):
        self.stopped()
        plan = self.daemon.get(f"{ORDERS}/deletion")["plan"]
        self.stopped(job_id=JOB_B)
        self.assertEqual(self.daemon.call("POST", f"{ORDERS}/deletion", {"plan": plan})[1].get("status"), "CONFLICT")
        self.assertEqual(self.recovered(), [JOB_A, JOB_B])

    def test_repeated_request_deletes_nothing_newer(self):
        self.stopped()
        key = self.delete()
        self.stopped(job_id=JOB_B)
        self.assertEqual(self.daemon.call("POST", f"{ORDERS}/deletion", {"plan": key})[1].get("trash"), key)
        self.assertEqual(self.recovered(), [JOB_B])

    def test_result_outlives_jobs_delete(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.session.call("PUT", f"/results/{JOB_A}", {"result": {"id": JOB_A}})
        job.suspend()
        self.refused(5, "has ended", "jobs", "delete", "orders", JOB_A)
        self.prepare("undo", self.delete())
        self.assertEqual((self.recovered(), self.daemon.get(f"{ORDERS}/results/{JOB_A}")["state"]), ([], "dirty"))

    def test_files_in_the_trash_and_after_it(self):
        self.reset("clean")
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        shared = job.shared_file()
        subsumed, retained, jar = job.complete(1, [shared]), job.complete(2, [shared]), self.jar("orders", f"job_{JOB_A}")
        job.suspend()
        self.assertIn("1 subsumed checkpoint", self.prepare("clusters", "delete", "orders").output)
        self.wait(2 * DAY)
        self.holdfast("checkpoints", "delete", retained, "--ended")
        self.holdfast("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast")
        self.assert_intact(retained)
        self.assert_exist(jar)

        self.expire()
        self.wait(2 * DAY)
        self.assertEqual((self.trash(), self.daemon.get(ORDERS)), ({}, {}))
        self.assert_intact(retained)
        self.assert_deleted(subsumed + "/_metadata")
        self.assertEqual(self.storage.snapshot(self.daemon.settings["store"].removeprefix("file://") + "/payload"), {})
        self.prepare("checkpoints", "delete", retained, "--ended")

    def test_quarantines_are_deleted_and_restored_with_their_cluster(self):
        self.stopped(), self.stopped(number=5, owner="second")
        quarantine = self.daemon.get(f"{ORDERS}/quarantines")["quarantines"][0]["id"]
        key = self.delete()
        self.assertEqual(self.trash(), {key: "cluster", quarantine: "quarantine"})
        self.prepare("undo", key)
        restored = self.daemon.get(f"{ORDERS}/quarantines")["quarantines"]
        self.assertEqual([(each["id"], each["jobs"][0]["next_id"]) for each in restored], [(quarantine, 2)])
        self.assertEqual((self.trash(), self.daemon.get(ORDERS)["owner"]), ({}, "second"))

    def test_an_older_daemon_leaves_the_undo_unchecked(self):
        def as_older_daemon(request):
            status, body = self.daemon.call(request.method, request.path)
            body.pop("jobs", None)
            return Response(status, json.dumps(body).encode(), {"content-type": "application/json"})

        self.stopped()
        older = Server(as_older_daemon)
        self.addCleanup(older.close)
        self.refused(8, "too old", "clusters", "undo", self.delete(), "--endpoint", older.url)
        self.assertEqual(self.recovered(), [JOB_A])

    def test_deletions_of_one_job_id_that_expire_together(self):
        for number in range(1, 9):
            self.stopped(number=number)
            self.daemon.call("POST", f"{ORDERS}/deletion", {"plan": self.daemon.get(f"{ORDERS}/deletion")["plan"]})
        self.assertEqual(len(self.trash()), 8)
        self.expire()
        self.assertEqual(self.trash(), {})
        self.assertFalse(self.daemon.get("/v1/roots").get("incomplete"))

    def test_entry_expires_between_two_rounds_of_the_purger(self):
        self.stopped()
        key = self.delete()
        self.clock.advance(wall=7 * DAY - 30)
        self.daemon.run_timers(61)
        self.assertEqual(self.trash(), {key: "cluster"})
        self.clock.advance(wall=31)
        self.daemon.run_timers(31)
        self.assertEqual(self.trash(), {})

    def test_deletion_survives_a_backup(self):
        self.stopped()
        key, backup, store = self.delete(), f"{self.sandbox.work}/backup", f"file://{self.sandbox.work}/restored"
        self.prepare("backup", backup)
        self.prepare("restore", backup, "--to", store)
        self.sandbox.restart_daemon({"store": store})
        self.prepare("undo", key)
        self.assertEqual(self.daemon.get(f"{ORDERS}/graphs/{JOB_A}"), flink_format.job_graph("orders"))

    def test_cluster_in_server_mode_gets_a_command_that_works(self):
        self.sandbox.reset({}, door=True)
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        output = self.refused(4, "ZooKeeper-compatible endpoint", "clusters", "delete", "orders").output
        command = shlex.split(re.search("`holdfast (.*?) --wait`", output)[1])
        self.attempt(*command)
        self.clock.advance(wall=HOUR)
        self.prepare(*command)
        self.assertEqual(self.zookeeper.jobs("orders"), {})


class Jars(Retirement):
    def kept(self, cluster="orders"):
        """What the plugin asks before Flink deletes JARs: whether to keep all at a shutdown, and whose to keep when a job ends."""
        shown, listed = (self.daemon.call("GET", cluster_path(cluster) + path, headers={"User-Agent": "holdfast-flink"})[1] for path in ("", "/quarantines"))
        return shown["quarantines"] > 0, sorted(job for each in listed["quarantines"] for job in each["graphs"] + each["applications"])

    def test_a_proxy_may_replace_the_user_agent(self):
        PluginJob(self, "orders", JOB_A, self.cp1).session.close()
        self.prepare("jobs", "delete", "orders", JOB_A, "--yes")
        for headers, count in ({}, 0), ({"Holdfast-Agent": "holdfast-flink"}, 1):
            self.assertEqual(len(self.daemon.call("GET", cluster_path("orders") + "/quarantines", headers={"User-Agent": "proxy", **headers})[1]["quarantines"]), count)

    def test_plugin_keeps_the_jars_of_every_kind_of_trash_entry(self):
        def discard():
            self.stopped(job_id=JOB_B, owner="second")
            self.prepare("clusters", "discard", "orders")

        def shut_down_with_a_quarantined_job():
            job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
            job.session.call("POST", f"/graphs/{JOB_A}/quarantine", {"reason": "unreadable"})
            job.session.call("DELETE", "")
            job.suspend()

        for to_trash in (self.delete, lambda: self.delete(JOB_A), discard, shut_down_with_a_quarantined_job):
            self.reset()
            self.stopped(), self.stopped("other")
            self.assertEqual(self.kept(), (False, []))
            to_trash()
            self.assertEqual((self.kept(), self.kept("other")), ((True, [JOB_A]), (False, [])))
            self.assertEqual((self.daemon.get(ORDERS)["quarantines"], self.daemon.get(f"{ORDERS}/quarantines")["quarantines"]), (0, []))

    def test_jars_outlive_a_newer_job_and_an_application_until_the_trash_expires(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.session.call("PUT", f"/applications/{JOB_B}", b"an application")
        job.suspend()
        self.delete()
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.session.end_job(JOB_A, True)
        self.assertEqual(self.kept(), (True, [JOB_A, JOB_B]))
        job.suspend()
        self.expire()
        self.stopped()
        self.assertEqual(self.kept(), (False, []))

    def with_a_jar(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        job.session.call("PUT", f"/graphs/{JOB_A}", recovery_files.graph(JOB_A, [b"a jar"]))
        jar = f"{self.storage.ha_directory}/orders/blob/job_{JOB_A}/{recovery_files.blob_name(b'a jar')}"
        self.storage.write(jar, b"a jar")
        shared = job.shared_file()
        job.complete(1, [shared])
        return job, [jar, shared]

    def test_undo_verifies_the_jobs(self):
        for only, lost in (((), 0), ((JOB_A,), 0), ((), 1), (None, 0)):
            self.reset()
            job, files = self.with_a_jar()
            key = job.session.call("DELETE", f"/jobs/{JOB_A}")["trash"] if only is None else None
            job.suspend()
            key = key or self.delete(*only)
            self.assertNotIn("warning", self.prepare("undo", key, "--dry-run").output)
            self.assertEqual(self.daemon.call("GET", f"{cluster_path('other')}/graphs/{JOB_A}?trash={key}")[0], 404)
            os.remove(files[lost])
            self.refused(10, files[lost], "undo", key, "--dry-run")
            self.assertEqual(self.recovered(), [])
            self.assertNotIn("leader recovers", self.refused(10, files[lost], "undo", key).output)
            self.assertEqual(self.recovered(), [JOB_A])

    def test_undo_fails_if_a_job_was_not_checked(self):
        job, _ = self.with_a_jar()
        job.suspend()
        key = self.delete()
        with self.storage.hidden(self.cp1):
            self.refused(8, messages.JOB_NOT_CHECKED, "undo", key, "--dry-run")
            self.refused(8, messages.METADATA_RESTORED_BUT, "undo", key)
        self.assertEqual(self.recovered(), [JOB_A])

    def test_undo_of_a_discard_verifies_the_jobs(self):
        job, files = self.with_a_jar()
        job.suspend()
        self.stopped(job_id=JOB_B, owner="second")
        self.prepare("clusters", "discard", "orders")
        self.prepare("undo", *self.trash(), "--dry-run")
        with self.storage.hidden(self.cp1):
            self.refused(8, messages.JOB_NOT_CHECKED, "undo", *self.trash(), "--dry-run")
        os.remove(files[0])
        for options in (["--dry-run"], []):
            self.assertRegex(self.refused(10, "as a quarantine", "undo", *self.trash(), *options).output, f"job {JOB_A} {messages.NOT_RESTORABLE}: .*{files[0]}")


class Undo(Retirement):
    def test_undo_of_a_deletion_while_a_jobmanager_runs(self):
        self.stopped()
        key = self.delete()
        PluginJob(self, "orders", JOB_B, self.cp1, submit=False)
        self.assertIn("default/orders", self.prepare("clusters", "-o", "name").output)
        for options in (["--dry-run"], []):
            self.refused(5, HAS_SESSION, "undo", key, *options)

    def test_undo_of_a_deletion_after_the_id_was_reused(self):
        for job in ((), (JOB_A,)):
            self.reset()
            self.stopped()
            key = self.delete(*job)
            self.stopped(number=2)
            newer = self.daemon.jobs("orders")
            self.refused(5, "Nothing was restored", "undo", key)
            self.assertEqual(self.daemon.jobs("orders"), newer)

    def test_runs_before_and_after_a_deletion_skip_each_other_s_checkpoints(self):
        self.stopped(number=2)
        key = self.delete()
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        self.assertEqual([job.session.reserve_checkpoint_number(JOB_A) for _ in range(2)], [1, 3])
        job.complete(3)
        job.suspend()
        self.delete()
        self.prepare("undo", key)
        self.assertEqual(self.daemon.jobs("orders")[JOB_A].counter, 4)

    def test_undo_of_a_deletion_revives_no_ended_job(self):
        """The JobManager died before it removed the graph of a job whose result it had cleaned. JOB_B was submitted again."""
        for jobs in ((), (JOB_A,)):
            self.reset()
            session = PluginJob(self, "orders", JOB_A, self.cp1).session
            for job_id in (JOB_A, JOB_B):
                session.call("PUT", f"/results/{job_id}", {"result": {"id": job_id}})
                session.call("POST", f"/results/{job_id}/clean", {"keep": False})
            session.call("PUT", f"/graphs/{JOB_B}", flink_format.job_graph("orders"))
            session.close()
            self.prepare("undo", self.delete(*jobs))
            self.assertEqual(self.recovered(), [JOB_B])

    def test_deleted_job_does_not_join_a_new_owner(self):
        self.stopped()
        key = self.delete(JOB_A)
        self.stopped(job_id=JOB_B, owner="second")
        self.prepare("undo", key)
        self.assertEqual(self.recovered(), [JOB_B])
        self.prepare("clusters", "adopt", "orders", key)
        self.assertEqual(self.recovered(), [JOB_A, JOB_B])


class Abandoned(Retirement):
    def verdicts(self, *options):
        """One scan is enough, because the daemon has recorded the loss of each leader."""
        self.clock.advance(wall=HOUR)
        listed = json.loads(self.prepare("orphans", "list", "--all", "-o", "json", *options).output)["clusters"]
        return {each["cluster"]: each["verdict"] for each in listed if each["backend"] == "holdfast"}

    def owned_by_a_deployment(self, cluster):
        session = cluster.encode().hex().ljust(32, "0")
        self.daemon.call("POST", cluster_path(cluster) + "/sessions", {
            "session": session, "holder": "jobmanager", "ttl_ms": 60000, "owner": "first", "owner_name": f"Deployment default/{cluster}"})
        self.daemon.call("DELETE", f"{cluster_path(cluster)}/sessions/{session}")
        self.stopped(cluster)

    def test_abandoned_clusters_are_reported(self):
        self.owned_by_a_deployment("orders")
        self.owned_by_a_deployment("suspended")
        self.kubernetes.scale("suspended", 0)
        self.stopped("host")
        self.cancelled_job("ended", JOB_B)
        PluginJob(self, "running", JOB_A, self.cp2)
        self.assertNotIn("clusters delete", self.prepare("orphans", "list").output)
        verdicts = self.verdicts()
        self.assertEqual([verdicts[name] for name in ("orders", "suspended", "host", "running")], ["leftover-would-revive", "suspended", "unknown", "live"])
        command = f"holdfast clusters delete default/orders --endpoint {self.sandbox.environment()['HOLDFAST_ENDPOINT']}"
        self.assertEqual(re.findall("holdfast clusters delete .*", self.prepare("orphans", "list").output), [command])
        self.assertRegex(self.prepare("orphans", "explain", "orders").output, f"(?s){messages.WOULD_BE_REVIVED} 1.*{command}")
        self.assertEqual(self.verdicts("--kubernetes"), {})
        self.refused(4, "'orders'", "orphans", "clean", "orders")
        self.prepare(*command.split()[1:])
        self.assertNotIn("orders", self.verdicts())

    def test_a_cluster_is_not_missing_if_the_daemon_was_not_checked(self):
        with Daemon() as stopped:
            endpoint = f"http://127.0.0.1:{stopped.port}"
        self.refused(8, "may be in the daemon", "orphans", "explain", "orders", "--endpoint", endpoint)

    def test_quarantined_job_would_be_revived(self):
        for reason, cause in (("the newest checkpoint 1 cannot be read", "latest checkpoint"), ("the checkpoint storage did not respond", "latest checkpoint"),
                              (f"graphs/{JOB_A} cannot be read by this Flink", "job graph")):
            self.reset()
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            job.complete(1)
            job.session.call("POST", f"/graphs/{JOB_A}/quarantine", {"reason": reason})
            job.session.call("POST", f"/jobs/{JOB_A}/checkpoints/1/quarantine", {"reason": "cannot be read: timeout"})
            job.suspend()
            self.assertIn(cause, self.daemon.get(f"{ORDERS}/jobs/{JOB_A}")["health_reason"])
            self.assertEqual(self.holdfast("checkpoints", "verify", "orders").code, 10 if cause == "job graph" else 0)
            self.assertIn(f"{RESUMES_FROM} 1 if readable", self.prepare("clusters", "delete", "orders", "--dry-run").output)
            self.assertEqual(self.verdicts("--holdfast", "--standalone"), {"orders": "leftover-would-revive"})
        self.daemon.run_timers(61, rounds=4)
        self.assertIn("cluster-without-leader", [each["rule"] for each in self.daemon.get("/v1/alerts")["alerts"]])

    def test_session_that_never_led_delays_the_verdict(self):
        self.stopped()
        self.clock.advance(wall=HOUR)
        self.daemon.call("POST", f"{ORDERS}/sessions", {"session": "5" * 32, "holder": "standby", "ttl_ms": 60000})
        self.daemon.call("DELETE", f"{ORDERS}/sessions/{'5' * 32}")
        self.sandbox.restart_daemon()
        self.assertNotIn("clusters delete", self.prepare("orphans", "list", "--holdfast", "--standalone").output)
        self.assertEqual(self.verdicts("--holdfast", "--standalone"), {"orders": "leftover-would-revive"})

    def test_standalone_does_not_override_a_recorded_owner(self):
        self.owned_by_a_deployment("orders")
        self.stopped("host")
        self.assertEqual(self.verdicts("--holdfast", "--standalone"), {"orders": "unknown", "host": "leftover-would-revive"})
