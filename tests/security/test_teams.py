"""Two teams on one daemon: what JobManagers of one may send changes and shows nothing of the other's."""
import copy
import itertools
import json
import os
import time
import unittest
from pathlib import Path
from urllib.parse import quote

from tests.gc.test_gc_cli import JOB, Base
from tests.lib import messages
from tests.lib.failure import wait_until
from tests.lib.flink_ha import Znodes
from tests.lib.ports import free_port
from tests.lib.zookeeper import four_letters
from tests.lib.zookeeper_client import Client
from tests.rpc.harness import BOUND_S, Daemon, JobManager

PROPERTIES = {"type": "CHECKPOINT", "discard_on": ["subsumed"]}
TOKENS = {who: f"{who}-token-{os.urandom(12).hex()}" for who in ("ours", "theirs", "admin")}
RULES = "".join(f"{who} {role} {clusters} token {TOKENS[who]}\n" for who, role, clusters in
                (("ours", "jobmanager", "a/*"), ("theirs", "jobmanager", "b/*"), ("admin", "admin", "*")))
#: Lets the teams share directories, so that only the roots protect their files.
SHARED = "folder * /\nfolder * hdfs://namenode:8020/\n"


class Teams(Base):
    """Team b has a job with checkpoints; team a knows its id and folder."""

    def begin(self, more_rules="", **settings):
        access = Path(self.scratch.name) / "access"
        access.write_text(RULES + more_rules)
        self.daemon = Daemon(security_access__file=access, **{"gc_discard__grace": "0", **settings})
        self.daemon.headers = {"Authorization": "Bearer " + TOKENS["admin"]}
        self.addCleanup(self.daemon.remove)
        self.daemon.start()

    def seen_by(self, who):
        """The daemon as somebody with that token sees it."""
        view = copy.copy(self.daemon)
        view.headers = {"Authorization": "Bearer " + TOKENS[who]}
        return view

    def job_manager(self, who, ns, **registration):
        return JobManager(self.seen_by(who), "orders", ns, **registration).wait_granted()

    def commit(self, jm, number, pointer, completed_ms=None, **more):
        completed_ms = completed_ms if completed_ms is not None else int(time.time() * 1000)
        return jm.call("POST", f"/jobs/{JOB}/checkpoints", {
            "id": number, "pointer": pointer, "started_ms": max(completed_ms - 1, 0), "completed_ms": completed_ms, "size": 10,
            "properties": PROPERTIES, **more})[:2]

    def collected(self, ns, which="last_discards"):
        """The last outcome of that kind for the job in that namespace."""
        def outcome():
            code, answer, _ = self.daemon.call("GET", f"/v1/clusters/{ns}/orders/jobs/{JOB}/gc")
            return answer[which] if code == 200 and answer[which] else None
        return wait_until(outcome, BOUND_S, lambda: f"a collection\n{self.daemon.log_text()[-3000:]}")


class Checkpoints(Teams):
    def test_those_of_others_are_not_deleted_by_whatever_name(self):
        link = Path(self.scratch.name) / "link"
        link.symlink_to(self.dir)
        pointers = (f"file:{self.job}/chk-17", f"file://{self.job}/chk-17/", f"{self.dir}//{JOB}/chk-17", f"file:{link}/{JOB}/chk-17",
                    f"hdfs://namenode:8020{self.job}/chk-17")
        for pointer, rules in itertools.product(pointers, ("", SHARED)):
            with self.subTest(pointer=pointer, rules=rules):
                self.begin(rules)
                state, kept = self.file("chk-17"), self.checkpoint(17, shared=[self.file("shared")])
                before = self.tree()
                theirs, ours = self.job_manager("theirs", "b"), self.job_manager("ours", "a")
                self.assertEqual(self.commit(theirs, 17, f"file:{self.job}/chk-17")[0], 200)
                self.assertEqual(self.commit(ours, 17, pointer)[0], 200)
                self.assertEqual(ours.call("DELETE", f"/jobs/{JOB}/checkpoints/17")[0], 200)
                self.assertNotEqual(self.collected("a")["status"], "OK")
                self.assertEqual(self.tree(), before)
                self.assertTrue(state.exists() and (kept / "_metadata").exists())
                self.daemon.remove()

    def test_only_the_log_names_the_cluster_that_retains_them_as_well(self):
        self.begin(SHARED)
        self.checkpoint(17)
        theirs, ours = self.job_manager("theirs", "b"), self.job_manager("ours", "a")
        for jm in (theirs, ours):
            self.assertEqual(self.commit(jm, 17, f"file:{self.job}/chk-17")[0], 200)
        self.assertEqual(ours.call("DELETE", f"/jobs/{JOB}/checkpoints/17")[0], 200)
        outcome = self.collected("a")
        self.assertEqual(outcome["status"], "CONFLICT")
        self.assertIn("checkpoint 17 is also retained elsewhere", outcome["message"])
        self.assertNotIn("b/orders", str(outcome))
        self.assertIn('shared_with="b/orders"', self.daemon.log_text())

    def test_a_folder_that_two_clusters_share_is_not_swept(self):
        self.begin(SHARED, gc_policy="clean", gc_interval="100ms", gc_min__age="0s")
        self.file("shared")
        self.checkpoint(17)
        before = self.tree()
        theirs = self.job_manager("theirs", "b")
        self.assertEqual(theirs.call("POST", f"/jobs/{JOB}/counter/reserve", {"count": 10})[0], 200)
        ours = self.job_manager("ours", "a", checkpoint_dir=f"file:{self.dir}")
        self.assertEqual(self.commit(theirs, 17, f"file:{self.job}/chk-17")[0], 200)
        self.assertEqual(ours.call("POST", f"/jobs/{JOB}/counter/reserve", {"count": 10})[0], 200)
        outcome = self.collected("a", "last_sweep")
        self.assertEqual(outcome["status"], "CONFLICT")
        self.assertIn("another cluster", outcome["message"])
        self.assertEqual(self.tree(), before)


class Lists(Teams):
    """What somebody who sees only team a's clusters learns from routes that are about all of them."""

    def reader(self, **settings):
        token = f"reader-token-{os.urandom(12).hex()}"
        self.begin(f"reader read-only a/* token {token}\n", **settings)
        view = copy.copy(self.daemon)
        view.headers = {"Authorization": "Bearer " + token}
        return view

    def test_pages_go_on_after_what_was_seen(self):
        reader = self.reader()
        ids = [f"{i:032x}" for i in range(4)]
        managers = [JobManager(self.seen_by(who), cluster, ns, checkpoint_dir=f"file:{self.dir}/{ns}/{cluster}").wait_granted()
                    for who, ns, cluster in (("ours", "a", "first"), ("theirs", "b", "hidden"), ("ours", "a", "second"))]
        for jm in managers:
            for job in ids:
                self.assertEqual(jm.commit(job, 1)[0], 200)
        wait_until(lambda: len(self.daemon.call("GET", "/v1/gc/jobs")[1]["jobs"]) == 12, BOUND_S, "the jobs to be looked after")
        for limit in (1, 3, 4, 8, 100):
            seen, after = [], ""
            while True:
                code, page, _ = reader.call("GET", f"/v1/gc/jobs?limit={limit}&after={quote(after)}")
                self.assertEqual(code, 200)
                self.assertNotIn("hidden", str(page))
                seen += [(each["cluster"], each["job"]) for each in page["jobs"]]
                if "next" not in page:
                    break
                self.assertEqual(len(page["jobs"]), limit)
                after = page["next"]
            self.assertEqual(seen, [(cluster, job) for cluster in ("first", "second") for job in ids])

    def test_storage_usage_is_not_shown_to_a_team(self):
        directory = os.path.join(self.dir, "hidden", JOB, "shared")
        os.makedirs(directory)
        reader = self.reader(usage_directories=os.path.join(self.dir, "hidden"), usage_interval="1s")
        wait_until(lambda: b"holdfast_usage_bytes{" in self.daemon.call("GET", "/metrics")[1], BOUND_S, "the first measurement")
        self.assertIn("hidden", str(self.daemon.call("GET", "/v1/usage")[1]))
        self.assertEqual(reader.call("GET", "/v1/usage")[1], {"scoped": True, "directories": [], "entries": []})
        self.assertNotRegex(reader.call("GET", "/metrics")[1].decode(), "hidden|holdfast_usage|holdfast_retention")

    def test_restorability_checks_cover_only_the_own_jobs(self):
        reader = self.reader(verify_interval="100ms")
        for who, ns, cluster in (("ours", "a", "orders"), ("theirs", "b", "hidden")):
            jm = JobManager(self.seen_by(who), cluster, ns).wait_granted()
            self.assertEqual(jm.call("PUT", f"/graphs/{JOB}", b"corrupt", {"Content-Type": "application/octet-stream"})[0], 200)
        wait_until(lambda: self.daemon.call("GET", "/metrics")[1].count(b"holdfast_job_not_restorable{") == 2, BOUND_S, "both alerts")
        self.assertEqual([each["cluster"] for each in reader.call("GET", "/v1/verify/jobs")[1]["jobs"]], ["orders"])
        self.assertEqual([reader.call("POST", "/v1/verify", body)[1]["jobs"] for body in ({}, {"namespace": "b"})], [1, 0])
        metrics = reader.call("GET", "/metrics")[1].decode()
        self.assertNotIn("hidden", metrics)
        self.assertIn('holdfast_verify_jobs{verdict="not restorable"} 1\n', metrics)

    def test_the_mirror_shows_only_the_own_jobs(self):
        reader = self.reader(mirror_target=os.path.join(self.dir, "mirror"))
        for who, ns, cluster in (("ours", "a", "orders"), ("theirs", "b", "hidden")):
            jm = JobManager(self.seen_by(who), cluster, ns).wait_granted()
            self.assertEqual(jm.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})[0], 200)
        wait_until(lambda: len(self.daemon.call("GET", "/v1/mirror/jobs")[1]["jobs"]) == 2, BOUND_S, "both jobs")
        self.assertEqual([each["cluster"] for each in reader.call("GET", "/v1/mirror/jobs")[1]["jobs"]], ["orders"])
        metrics = reader.call("GET", "/metrics")[1].decode()
        self.assertIn("holdfast_mirror_jobs 1\n", metrics)
        self.assertNotIn("holdfast_mirror_copies_total", metrics)

    def test_clusters_on_the_endpoint_belong_to_the_default_namespace(self):
        port = free_port()
        reader = self.reader(door_listen=f"127.0.0.1:{port}")
        wait_until(lambda: "Mode:" in four_letters(port, "srvr"), BOUND_S, "the endpoint")
        with Client(port, timeout_ms=30000) as client:
            for cluster in ("hidden", "a/hidden"):
                Znodes(client, cluster).plan(JOB, "file:/ha/plan")
        self.assertEqual(len(self.daemon.call("GET", "/v1/jobs")[1]["jobs"]), 2)
        for namespace in ("a", "default"):
            self.assertEqual(reader.call("GET", f"/v1/jobs?after=1{'0' * 32}{namespace}%20hidden")[1]["jobs"], [])
        self.assertIn("endpoint", str(self.daemon.call("GET", "/v1/clusters/a/hidden/deletion")[1]))
        self.assertNotIn("endpoint", str(reader.call("GET", "/v1/clusters/a/hidden/deletion")[1]))

    def test_roots_of_other_teams_are_not_named(self):
        reader = self.reader()
        ours = self.job_manager("ours", "a", checkpoint_dir="file:/ours")
        theirs = JobManager(self.seen_by("theirs"), "hidden", "b", checkpoint_dir="file:/hidden", storage_dir="file:/hidden").wait_granted()
        self.assertEqual(self.commit(ours, 7, f"file:/ours/{JOB}/chk-7")[0], 200)
        for number, directory in ((3, "ours"), (4, "hidden")):
            self.assertEqual(self.commit(theirs, number, f"file:/{directory}/{JOB}/chk-{number}")[0], 200)
        page = reader.call("GET", "/v1/roots")[1]
        self.assertEqual((page["incomplete"], page["not_checked"]), (None, None))
        checkpoints = {root["checkpoint"]: root["cluster"] for root in page["roots"] if root["kind"] == "checkpoint"}
        self.assertRegex(checkpoints[3], "^hidden-[0-9a-f]{16}$")
        self.assertEqual(checkpoints, {3: checkpoints[3], 4: checkpoints[3], 7: "a/orders"})
        self.assertNotIn("b/hidden", str(page))
        page = self.seen_by("ours").call("GET", "/v1/roots")[1]  # a JobManager
        self.assertNotIn("hidden", str(page))
        self.assertIn("jobmanager", page["incomplete"])
        self.assertEqual({root["cluster"] for root in page["roots"]}, {"a/orders"})
        complete = self.daemon.call("GET", "/v1/roots?limit=1")[1]
        self.assertIsNone(complete["not_checked"])
        self.assertEqual(reader.call("GET", "/v1/roots?after=" + complete["next"])[0], 409)

    def test_metrics_have_series_of_what_the_caller_sees(self):
        reader = self.reader()
        managers = [JobManager(self.seen_by(who), cluster, ns).wait_granted() for who, ns, cluster in
                    (("ours", "a", "shown"), ("theirs", "b", "hidden"))]
        for jm in managers:
            self.assertEqual(jm.commit(JOB, 1)[0], 200)
        text, everything = (each.call("GET", "/metrics")[1].decode() for each in (reader, self.daemon))
        self.assertIn('"hidden"', everything)
        self.assertIn('"shown"', text)
        self.assertNotIn("hidden", text)
        self.assertIn("\nholdfast_jobs 1\n", text)


class Folders(Teams):
    """The `folder` lines of the access file."""

    def test_a_cluster_keeps_state_only_in_its_own(self):
        self.begin("folder a/* s3://flink/a/\nfolder a/* gs://flink/g\nfolder * /data/{namespace}\n")
        view = self.seen_by("ours")
        for folder, allowed in (("s3://flink/a/checkpoints", True), ("S3A://Flink/a", True), ("s3://flink/b/checkpoints", False),
                                ("s3://flink/ab", False), ("s3://flink/a/../b", False), ("s3://other/a", False), ("file:///data/a//x/", True),
                                ("/data/a", True), ("file:/data/b", False), ("/data", False), ("hdfs://nn/data/a", False),
                                ("gs://flink/g/checkpoints", True), ("GS://flink/g/", True), ("gs://flink/a", False), ("gs://flink/gh", False),
                                ("gs://flink/g/../a", False), ("s3://flink/g", False)):
            for key in ("checkpoint_dir", "storage_dir"):
                with self.subTest(folder=folder, key=key):
                    code, answer, _ = view.call("POST", "/v1/clusters/a/orders/sessions",
                                                {"session": os.urandom(16).hex(), "holder": "x", "ttl_ms": 60000, key: folder})
                    self.assertEqual(code, 200 if allowed else 403, answer)
                    if not allowed:
                        self.assertIn("security.access-file", answer["message"])
                        self.assertIn(folder, answer["message"])

    def test_a_checkpoint_elsewhere_is_refused_unless_it_is_never_deleted(self):
        self.begin(f"folder a/* {self.dir}/ours\n")
        ours = self.job_manager("ours", "a")
        self.assertEqual(self.commit(ours, 1, f"file:{self.dir}/ours/{JOB}/chk-1")[0], 200)
        code, answer = self.commit(ours, 2, f"file:{self.dir}/theirs/{JOB}/chk-2")
        self.assertEqual((code, answer["status"]), (403, "FORBIDDEN"))
        self.assertEqual(self.commit(ours, 2, f"file:{self.dir}/theirs/savepoint-1", properties={"type": "SAVEPOINT", "discard_on": []})[0], 200)

    def test_a_checkpoint_object_elsewhere_is_refused_even_for_a_savepoint(self):
        self.begin(f"folder a/* {self.dir}/ours\n")
        ours = self.job_manager("ours", "a")
        for directory, expected in (("theirs", 403), ("ours/../theirs", 403), ("ours", 200)):
            properties = {"type": "SAVEPOINT", "discard_on": [], "object": f"file:{self.dir}/{directory}/checkpoint-1"}
            self.assertEqual(self.commit(ours, 1, f"file:{self.dir}/ours/savepoint-1", properties=properties)[0], expected, directory)

    def test_a_line_that_is_wrong_is_named(self):
        for line, said in (("folder a/* relative/path", "absolute path"), ("folder a/* s3://b/../c", "'..'"), ("folder a s3://b", "NAMESPACE/CLUSTER"),
                           ("folder a/*", messages.ACCESS_COLUMNS)):
            with self.subTest(line):
                access = Path(self.scratch.name) / "access"
                access.write_text(RULES + line + "\n")
                daemon = Daemon(security_access__file=access)
                self.addCleanup(daemon.remove)
                code, log = daemon.start(expect_failure=True)
                self.assertNotEqual(code, 0)
                self.assertIn(f"{access}:4: ", log)
                self.assertIn(said, log)


@unittest.skipUnless(os.geteuid() == 0, "makes files of other users")
class Neighbours(Teams):
    """Who runs jobs can write beside the job folders; the daemon may be allowed to delete more than he is."""

    def theirs(self, *paths):
        for path in paths:
            os.chown(path, 65534, 65534, follow_symlinks=False)

    def swept(self, **settings):
        """A daemon that has something to sweep there; the last outcome."""
        self.begin(gc_policy="clean", gc_interval="100ms", gc_min__age="0s", trash_keep="1s", **settings)
        self.checkpoint(1)
        ours = self.job_manager("ours", "a", checkpoint_dir=f"file:{self.dir}")
        self.file("shared")
        self.assertEqual(self.commit(ours, 1, f"file:{self.job}/chk-1")[0], 200)
        return self.collected("a", "last_sweep")

    def test_a_plan_of_somebody_else_is_not_carried_out(self):
        private = Path(self.scratch.name) / "private"
        private.mkdir()
        (private / "precious").write_text("precious")
        plan = "20200101T000000Z-0000-auto"
        own, trash = self.dir / ".holdfast", self.dir / ".holdfast" / "trash" / plan
        (own / "plans" / plan).mkdir(parents=True)
        trash.mkdir(parents=True)
        (trash / JOB).symlink_to(private)
        (own / "plans" / plan / "plan").write_text(
            json.dumps({"plan": plan, "created": "2020-01-01T00:00:00Z", "roots": [str(self.job)], "trash": True, "inside": False}) + "\n"
            + json.dumps({"root": 0, "path": "precious", "kind": "file", "size": 8, "modified_ms": 0, "reason": "UNNAMED"}) + "\n")
        os.utime(own / "plans" / plan, (1577836800, 1577836800))
        self.theirs(own, own / "plans")
        before = self.tree()
        outcome = self.swept()
        self.assertEqual(outcome["status"], "FORBIDDEN")
        self.assertIn(f"{own} belongs to user 65534", outcome["message"])
        self.assertTrue((private / "precious").exists())
        self.assertLessEqual(before.keys(), self.tree().keys())
        self.theirs(trash / JOB)
        for path in (own, own / "plans"):
            os.chown(path, 0, 0)  # as it was told; the link is still there
        wait_until(lambda: f"{own} belongs" not in str(self.collected("a", "last_sweep")["message"]), BOUND_S, "another sweep")
        self.assertTrue((private / "precious").exists())

    def test_nothing_is_written_through_a_link(self):
        target = Path(self.scratch.name) / "record"
        for name, make in (("a symbolic link", os.symlink), ("a second name", os.link)):
            with self.subTest(name):
                target.write_text("a record of the daemon's store")
                audit = self.dir / ".holdfast" / "audit"
                (audit.parent / "plans").mkdir(parents=True, exist_ok=True)
                audit.unlink(missing_ok=True)
                make(target, audit)
                self.assertNotEqual(self.swept()["status"], "OK")
                self.assertEqual(target.read_text(), "a record of the daemon's store")
                self.daemon.remove()

    def test_no_link_of_somebody_else_leads_to_what_is_deleted(self):
        elsewhere = Path(self.scratch.name) / "private"
        (elsewhere / JOB).mkdir(parents=True)
        link = self.dir / "link"
        link.symlink_to(elsewhere)
        kept = self.checkpoint(5, job=elsewhere / JOB) / "_metadata"
        self.theirs(link)
        self.begin()
        ours = self.job_manager("ours", "a")
        self.assertEqual(self.commit(ours, 5, f"file:{link}/{JOB}/chk-5")[0], 200)
        self.assertEqual(ours.call("DELETE", f"/jobs/{JOB}/checkpoints/5")[0], 200)
        outcome = self.collected("a")
        self.assertEqual(outcome["status"], "FORBIDDEN")
        self.assertIn("symbolic link", outcome["message"])
        self.assertTrue(kept.exists())
        os.chown(link, 0, 0, follow_symlinks=False)  # root's own are followed
        wait_until(lambda: not kept.exists(), BOUND_S, lambda: f"the checkpoint to go\n{self.daemon.log_text()[-2000:]}")


class Deadlines(Teams):
    def test_a_deletion_waits_by_the_daemon_s_clock(self):
        """Whatever a JobManager says of when a checkpoint was completed."""
        self.begin(gc_discard__grace="2s")
        self.checkpoint(1)
        self.checkpoint(2)
        ours = self.job_manager("ours", "a")
        ahead = int((time.time() + 86400) * 1000)
        self.assertEqual(self.commit(ours, 1, f"file:{self.job}/chk-1", completed_ms=1)[0], 200)
        self.assertEqual(self.commit(ours, 2, f"file:{self.job}/chk-2", completed_ms=ahead)[0], 200)
        ordered = time.monotonic()
        for number in (1, 2):
            self.assertEqual(ours.call("DELETE", f"/jobs/{JOB}/checkpoints/{number}")[0], 200)
        wait_until(lambda: not self.tree(), BOUND_S, lambda: f"both to go\n{self.daemon.log_text()[-3000:]}", poll=0.02)
        self.assertGreater(time.monotonic() - ordered, 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
