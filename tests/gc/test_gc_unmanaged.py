"""`holdfast gc` for Flink clusters that are not on Holdfast: HA metadata in a real ZooKeeper and a real API server."""
import json
import tempfile
import time
import unittest
from pathlib import Path

from tests.gc.test_gc_cli import DAYS, JOB, OTHER, Base, Daemon, JobManager
from tests.gc.test_gc_leftovers import Leftovers
from tests.lib import flink_ha, kube, messages, zookeeper
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.zookeeper_client import Client

IN_BOTH = "not swept while both exist"


class Scene(Leftovers):
    """A storage folder, and beside it a job's checkpoints."""

    def setUp(self):
        super().setUp()
        self.checkpoints = Path(self.scratch.name) / "ck"
        self.job = self.checkpoints / JOB
        self.job.mkdir(parents=True)
        self.sources += ("--state-dir", self.scratch.name)

    def retained(self, number, external, age):
        """The file behind a checkpoint's entry."""
        path = self.state()
        path.write_bytes(flink_ha.completed_checkpoint(number, f"file:{external}", int((time.time() - age) * 1000)))
        return path

    def observed(self, verb, *arguments, code=0):
        return self.cli("gc", verb, "c1", JOB, *self.sources, *arguments, code=code)

    def verdicts(self, *arguments):
        answer = json.loads(self.observed("plan", "-o", "json", *arguments))
        return {self.job / entry["path"]: entry["reason"] for entry in answer["files"]}

    def check_leftovers(self):
        """What the sources name, and the leftovers beside it, were made by the caller: (kept, left)."""
        kept, left = self.kept, self.left
        others = {self.state(age=60): "HA_YOUNG", self.state("c2"): "HA_UNPROVEN", self.blob("job_" + JOB): "HA_JOB"}
        left += [self.blob("job_" + OTHER)]
        self.assertEqual(self.reasons(), {**{path: "HA_NAMED" for path in kept}, **{path: "HA_LEFT" for path in left}, **others})
        before = self.tree()
        self.assertIn("--apply", self.ha("run", "--yes", "-o", "table"))
        self.assertEqual(self.tree(), before)
        run = self.run_ha("--apply")
        self.assertEqual((run["files"], run["trash"]), (len(left), True))
        self.assertEqual(self.files(), {str(path) for path in (*kept, *others)})
        self.ha("undo", run["plan"])
        self.assertEqual(self.tree(), before)


class WithZooKeeper(Scene):
    @classmethod
    def setUpClass(cls):
        cls.work = tempfile.TemporaryDirectory(prefix="holdfast-gc-zk-")
        cls.server = zookeeper.ZooKeeper(cls.work.name).start()

    @classmethod
    def tearDownClass(cls):
        cls.server.stop()
        cls.work.cleanup()

    def setUp(self):
        self.root = "/" + self.id().rpartition(".")[2]
        self.sources = ("--zookeeper", f"127.0.0.1:{self.server.port}", "--zookeeper-root", self.root)
        super().setUp()
        self.client = Client(self.server.port)
        self.addCleanup(self.client.close)
        self.znodes = flink_ha.Znodes(self.client, root=self.root)

    def test_files_that_no_znode_names_are_left_over(self):
        plan, newest = self.state(kind="submittedExecutionPlan"), self.retained(7, self.job / "chk-7", 3600)
        self.znodes.lead()
        self.znodes.plan(JOB, f"file:{plan}")
        self.znodes.checkpoint(JOB, 7, f"file:{newest}")
        self.kept, self.left = [plan, newest], [self.state(), self.state(kind="submittedJobGraph")]
        self.check_leftovers()
        self.assertIn(messages.CLUSTER_HAS_LEADER, self.ha("plan", "--ended-cluster", "c1", code=5))

    def test_a_cluster_that_has_ended_keeps_what_would_revive_its_job(self):
        plan, left = self.state(kind="submittedExecutionPlan"), self.state()
        self.znodes.plan(JOB, f"file:{plan}")
        result = self.put(f"job-result-store/c1/{OTHER}.json")
        self.assertEqual(self.reasons("--ended-cluster", "c1"), {plan: "HA_NAMED", left: "HA_ENDED", result: "HA_ENDED"})

    def test_an_entry_that_is_not_understood_keeps_its_cluster(self):
        named, left = self.state(), self.state()
        self.znodes.checkpoint(JOB, 7, f"file:{named}")
        self.znodes.node(f"{self.znodes.base}/jobs/{JOB}/checkpoints/{8:019}", b"what is this?")
        self.assertEqual(self.reasons(), {named: "HA_NAMED", left: "HA_UNREADABLE"})
        self.assertIn("cannot be read or parsed", self.observed("plan", code=8))

    def test_what_a_job_retains_is_told_by_its_znodes(self):
        savepoint = Path(self.scratch.name) / "savepoint-012345-0123456789ab"
        named, theirs, old, young = (self.file("shared"), self.file("shared"), self.file("shared"),
                                     self.file("shared", age=3.5 * 3600))
        self.checkpoint(5)
        self.checkpoint(7, shared=[named])
        self.checkpoint(1, job=Path(self.scratch.name), shared=[theirs]).rename(savepoint)
        self.znodes.lead()
        self.znodes.plan(JOB, f"file:{self.state(kind='submittedExecutionPlan')}")
        self.znodes.checkpoint(JOB, 1, f"file:{self.retained(1, savepoint, 9 * DAYS)}")
        newest = self.retained(7, self.job / "chk-7", 3 * 3600)
        self.znodes.checkpoint(JOB, 7, f"file:{newest}")
        expected = {named: "NAMED", theirs: "NAMED", old: "UNNAMED", young: "YOUNG",
                    self.job / "chk-5" / "_metadata": "METADATA", self.job / "chk-7" / "_metadata": "METADATA"}
        self.assertEqual(self.verdicts(), expected)
        unlisted = self.verdicts("--unlisted")
        self.assertEqual(unlisted, {**expected, self.job / "chk-5" / "_metadata": "DISCARDED"})
        self.assertIn("running", self.observed("plan", "--ended", code=5))
        self.observed("run", "--yes")
        self.assertTrue(old.exists())
        self.assertEqual(json.loads(self.observed("run", "--yes", "--apply", "-o", "json"))["files"], 1)
        self.assertFalse(old.exists())
        newest.unlink()
        self.assertIn("the files that it references are unknown", self.observed("plan", code=8))

    def test_everything_that_can_be_restored_is_listed_across_jobs(self):
        lost, savepoint = self.file("shared"), self.checkpoints / "savepoint-012345-0123456789ab"
        self.checkpoint(7, age=3 * DAYS, shared=[lost])
        self.checkpoint(2, job=self.checkpoints / OTHER, age=2 * DAYS)
        self.checkpoint(1, job=self.checkpoints, age=DAYS).rename(savepoint)
        lost.unlink()
        self.znodes.checkpoint(JOB, 7, f"file:{self.retained(7, self.job / 'chk-7', 3600)}")
        found = json.loads(self.cli("checkpoints", "list", "c1", *self.sources, "-o", "json"))["checkpoints"]
        self.assertEqual([(entry["folder"], entry["job"], entry["id"], entry["state"]) for entry in found], [
            (str(savepoint), "", 1, "whole"), (f"{self.checkpoints}/{OTHER}/chk-2", OTHER, 2, "whole"),
            (f"{self.job}/chk-7", JOB, 7, messages.STATE_INCOMPLETE)])
        self.cli("checkpoints", "list", "c2", *self.sources, code=4)

    def test_a_cluster_that_is_not_there_and_an_ensemble_that_does_not_answer(self):
        self.observed("plan", "--zookeeper-root", "/nothing", code=4)
        self.state()
        self.ha("plan", "--zookeeper", "127.0.0.1:1", "--timeout", "2", code=8)


class OnTheDoor(Scene):
    """The daemon by itself, for clusters whose state it keeps in ZooKeeper's place."""
    cluster = "team/c1"

    def setUp(self):
        self.sources = ()
        super().setUp()

    def begin(self, policy):
        work = tempfile.TemporaryDirectory(prefix="holdfast-gc-door-")  # outlives the scratch folder, which goes first
        self.addCleanup(work.cleanup)
        door = self.door = Door(Path(work.name), settings={"gc.policy": policy, "gc.min-age": "1h", "gc.interval": "1h"})
        self.addCleanup(door.stop)
        door.start()
        door.wait_serves()
        self.client = Client(door.door_port, timeout_ms=30000)
        self.addCleanup(self.client.close)
        self.znodes = flink_ha.Znodes(self.client, self.cluster)
        self.znodes.lead()

    def ask(self, what):
        """The outcome of a collection that is asked for."""
        path = f"/v1/clusters/default/{self.cluster.replace('/', '%252F')}/jobs/{JOB}/gc"

        def last():
            return (self.door.get(path) or {}).get("last_sweep") or {}
        before = last().get("at_ms")
        wait_until(lambda: self.door.call("POST", f"{path}/{what}")[0] == 200, 60, "the daemon to know the job")
        return wait_until(lambda: (now := last()).get("at_ms") != before and now, 60, "a collection")

    def scene(self):
        """What goes, and what stays."""
        named, old, young = self.file("shared"), self.file("shared"), self.file("shared", age=3.5 * 3600)
        self.checkpoint(5)
        self.checkpoint(7, shared=[named])
        self.znodes.plan(JOB, f"file:{self.state(kind='submittedExecutionPlan')}")
        self.newest = self.retained(7, self.job / "chk-7", 3 * 3600)
        self.znodes.checkpoint(JOB, 7, f"file:{self.newest}")
        return {old}, {named, young, self.job / "chk-5" / "_metadata", self.job / "chk-7" / "_metadata"}

    def there(self):
        return {path for path in self.job.rglob("*") if path.is_file()}

    def test_a_report_changes_nothing(self):
        self.begin("report")
        old, kept = self.scene()
        seen = self.ask("plan")
        self.assertEqual((seen["status"], seen["to_go"], seen["kept"], seen["files"]), ("OK", 1, 4, 0), seen)
        self.assertEqual(self.there(), old | kept)
        self.assertIn(f"default/{self.cluster}", self.cli("gc", "status", "--endpoint", self.door.url))

    def test_what_nobody_names_goes_and_comes_back(self):
        self.begin("clean")
        old, kept = self.scene()
        done = self.ask("run")
        self.assertEqual((done["status"], done["files"], done["trash"]), ("OK", 1, True), done)
        self.assertEqual(self.there(), kept)
        self.cli("gc", "undo", done["plan"], "--job-folder", self.job, "--dry-run")
        self.assertEqual(self.there(), kept)
        self.cli("gc", "undo", done["plan"], "--job-folder", self.job)
        self.assertEqual(self.there(), old | kept)

    def test_what_cannot_be_proven_stays_and_is_told(self):
        self.begin("clean")
        old, kept = self.scene()
        text = self.newest.read_bytes()
        for change, words in ((self.newest.unlink, "is missing"), (lambda: self.newest.write_bytes(text[:-20]), "could not be read"),
                              (lambda: self.znodes.node(f"{self.znodes.base}/jobs/{JOB}/checkpoints/{8:019}", b"what is this?"), "is not understood")):
            change()
            seen = self.ask("run")
            self.assertNotEqual(seen["status"], "OK")
            self.assertIn(words, seen["message"])
            self.assertEqual(self.there(), old | kept)
        self.assertIn("nothing is deleted", self.cli("gc", "status", "--endpoint", self.door.url, "-o", "wide"))

    def test_after_a_move_what_either_has_retained_stays(self):
        """The plugin's cluster of that name has an older checkpoint. While its JobManager leads, nothing is swept."""
        self.cluster = "c1"
        self.begin("clean")
        old, kept = self.scene()
        daemon = Daemon()
        self.addCleanup(daemon.remove)
        daemon.port = self.door.port
        plugin = JobManager(daemon, "c1").wait_granted()
        self.assertEqual(plugin.commit(JOB, 5, pointer=f"file:{self.job}/chk-5")[0], 200)
        seen = wait_until(lambda: (now := self.ask("run"))["status"] != "OK" and now, 60, "the daemon to know of both")
        self.assertIn(IN_BOTH, seen["message"])
        self.assertEqual(plugin.daemon.call("DELETE", f"{plugin.base}/sessions/{plugin.sid}")[0], 200)
        done = wait_until(lambda: (now := self.ask("run"))["status"] == "OK" and now, 60, "the daemon to know that it has gone")
        self.assertLessEqual(done["files"], 1)
        self.assertEqual(self.there(), kept)
        self.assertTrue(old)

    def test_what_both_have_retained_has_to_be_there(self):
        """Flink restores a checkpoint without its _metadata, by its own file. What that names is not known then."""
        self.cluster = "c1"
        self.begin("clean")
        self.scene()
        daemon = Daemon()
        self.addCleanup(daemon.remove)
        daemon.port = self.door.port
        plugin = JobManager(daemon, "c1").wait_granted()
        self.assertEqual(plugin.commit(JOB, 7, pointer=f"file:{self.job}/chk-7")[0], 200)
        self.assertEqual(plugin.daemon.call("DELETE", f"{plugin.base}/sessions/{plugin.sid}")[0], 200)
        (self.job / "chk-7" / "_metadata").unlink()
        there = self.there()
        seen = wait_until(lambda: IN_BOTH not in str((now := self.ask("run"))["message"]) and now, 60, "the daemon to know of its end")
        self.assertIn("no longer exists", str(seen["message"]))
        self.assertEqual(self.there(), there)

    def test_a_folder_of_two_clusters_is_not_swept(self):
        self.begin("clean")
        old, kept = self.scene()
        other = flink_ha.Znodes(self.client, "other")
        other.checkpoint(JOB, 9, f"file:{self.retained(9, self.job / 'chk-9', 3600)}")
        wait_until(lambda: len(self.door.get("/v1/gc/jobs")["jobs"]) == 2, 60, "the daemon to know both")
        seen = self.ask("run")
        self.assertEqual(seen["status"], "CONFLICT", seen)
        self.assertEqual(self.there(), old | kept)


class WithKubernetes(Scene):
    @classmethod
    def setUpClass(cls):
        cls.work = tempfile.TemporaryDirectory(prefix="holdfast-gc-kube-")
        cls.server = kube.Kube(cls.work.name).start()
        cls.config = cls.server.kubeconfig("admin", user={"token": cls.server.tokens["admin"]})

    @classmethod
    def tearDownClass(cls):
        cls.server.stop()
        cls.work.cleanup()

    def setUp(self):
        self.sources = ("--kubeconfig", self.config, "-A")
        super().setUp()

    def make(self, **more):
        api = self.server.api()
        for thing in flink_ha.config_maps(**more):
            place = "/api/v1/namespaces/default/configmaps"
            api.call("POST", place, thing)
            self.addCleanup(api.call, "DELETE", f"{place}/{thing['metadata']['name']}")

    def test_files_that_no_config_map_names_are_left_over(self):
        plan, newest = self.state(kind="submittedExecutionPlan"), self.retained(7, self.job / "chk-7", 3600)
        self.make(plans={JOB: f"file:{plan}"}, checkpoints={JOB: {7: f"file:{newest}"}}, leads=True)
        self.kept, self.left = [plan, newest], [self.state(), self.state(kind="submittedJobGraph")]
        self.check_leftovers()

    def test_roots_come_from_all_namespaces(self):
        named, left = self.state(), self.state()
        self.make(checkpoints={JOB: {7: f"file:{named}"}})
        context, self.sources = self.sources[:2], (*self.sources[:2], "-n", "default")
        self.assertEqual(self.reasons(), {named: "HA_NAMED", left: "HA_LEFT"})
        self.sources = context  # whose namespace is another one
        self.assertEqual(self.reasons("--sole"), {named: "HA_NAMED", left: "HA_LEFT"})

    def test_what_a_job_retains_is_told_by_its_config_map(self):
        named, old = self.file("shared"), self.file("shared")
        self.checkpoint(7, shared=[named])
        self.make(plans={JOB: f"file:{self.state(kind='submittedExecutionPlan')}"},
                  checkpoints={JOB: {7: f"file:{self.retained(7, self.job / 'chk-7', 3600)}"}}, leads=True)
        self.assertEqual(self.verdicts(), {named: "NAMED", old: "UNNAMED", self.job / "chk-7" / "_metadata": "METADATA"})

    def test_who_may_not_look_makes_no_plan(self):
        self.state()
        nobody = self.server.kubeconfig("nobody", user={"token": self.server.tokens["nobody"]})
        self.ha("plan", "--kubeconfig", nobody, code=3)


del Base, Leftovers, Scene

if __name__ == "__main__":
    unittest.main(warnings="ignore")
