"""Two teams without `folder` rules: the daemon does not use one team's directories for the other."""
import shutil
import time
from pathlib import Path

from tests.gc.test_gc_cli import JOB
from tests.lib.failure import wait_until
from tests.rpc.harness import BOUND_S
from tests.security.test_teams import RULES, Teams

OTHER_JOB = "b" * 32
REFUSAL = "a directory that another team uses"


class Owners(Teams):
    def start(self, more_rules="", **settings):
        self.mirror = Path(self.scratch.name) / "mirror"
        self.own = Path(self.scratch.name) / "own"
        self.begin(more_rules, mirror_target=self.mirror, **settings)

    def complete(self, jm, checkpoint, job=JOB):
        now = int(time.time() * 1000)
        self.assertEqual(jm.call("POST", f"/jobs/{job}/checkpoints", {
            "id": int(checkpoint.name[4:]), "pointer": f"file:{checkpoint}", "started_ms": now, "completed_ms": now, "size": 10,
            "properties": {"type": "CHECKPOINT", "discard_on": ["subsumed"]}})[0], 200)

    def outcome(self, ns, number):
        """The error of the namespace's mirror, or "" once it has that checkpoint."""
        def entry():
            return next((each for each in self.daemon.call("GET", "/v1/mirror/jobs")[1]["jobs"]
                         if each["namespace"] == ns and (each["error"] or (each["copy"] or {}).get("checkpoint") == number)), None)
        return wait_until(entry, BOUND_S, lambda: self.daemon.log_text()[-3000:])["error"] or ""

    def victim(self, directory=None, **settings):
        """Team b has the mirrored checkpoint 17."""
        self.start(**settings)
        self.secret = self.file("shared", job=directory)
        self.theirs = self.job_manager("theirs", "b", checkpoint_dir=f"file:{self.dir}")
        checkpoint = self.checkpoint(17, job=directory, shared=[self.secret])
        self.complete(self.theirs, checkpoint)
        self.assertEqual(self.outcome("b", 17), "")
        return checkpoint

    def assert_refused(self, number=17):
        self.assertRegex(self.outcome("a", number), REFUSAL + ".*`folder` rules")
        self.assertNotIn(self.secret.read_bytes(), [each.read_bytes() for each in (self.mirror / "a").rglob("*") if each.is_file()])

    def test_a_pointer_to_another_teams_checkpoint_is_not_mirrored_and_the_owner_continues(self):
        checkpoint = self.victim()
        self.complete(self.job_manager("ours", "a"), checkpoint)
        self.assert_refused()
        self.complete(self.theirs, self.checkpoint(18, shared=[self.secret]))
        self.assertEqual(self.outcome("b", 18), "")

    def test_registering_the_directory_does_not_help(self):
        checkpoint = self.victim()
        self.complete(self.job_manager("ours", "a", checkpoint_dir=f"file:{self.dir}"), checkpoint)
        self.assert_refused()

    def test_a_directory_without_a_job_id(self):
        checkpoint = self.victim(self.dir)
        self.complete(self.job_manager("ours", "a"), checkpoint, OTHER_JOB)
        self.assert_refused()

    def test_a_link_to_the_directory(self):
        self.victim()
        self.own.symlink_to(self.dir)
        self.complete(self.job_manager("ours", "a"), self.own / JOB / "chk-17")
        self.assert_refused()

    def test_an_own_checkpoint_that_references_another_teams_file(self):
        self.victim()
        self.complete(self.job_manager("ours", "a"), self.checkpoint(1, job=self.own / OTHER_JOB, shared=[self.secret]), OTHER_JOB)
        self.assert_refused(1)

    def test_an_own_checkpoint_that_references_another_teams_mirror(self):
        self.victim()
        copies = [*(self.mirror / "b").rglob(self.secret.name)]
        self.assertEqual(len(copies), 1)
        self.complete(self.job_manager("ours", "a"), self.checkpoint(1, job=self.own / OTHER_JOB, shared=copies), OTHER_JOB)
        self.assert_refused(1)

    def ended_victim(self, **settings):
        checkpoint = self.victim(**settings)
        self.assertEqual(self.theirs.call("PUT", f"/results/{JOB}", {"result": {"id": JOB, "application-status": "CANCELED"}})[0], 200)
        self.assertEqual(self.theirs.call("DELETE", f"/jobs/{JOB}")[0], 200)
        self.assertEqual(self.theirs.call("POST", f"/results/{JOB}/clean", {"keep": False})[0], 200)
        wait_until(lambda: not self.daemon.call("GET", "/v1/mirror/jobs")[1]["jobs"], BOUND_S, "the end of the job")
        return checkpoint

    def test_the_retained_checkpoint_of_an_ended_job_is_neither_mirrored_nor_discarded(self):
        checkpoint = self.ended_victim()
        before = self.tree()
        ours = self.job_manager("ours", "a", checkpoint_dir=f"file:{self.dir}")
        self.complete(ours, checkpoint)
        self.assert_refused()
        self.assertEqual(ours.call("DELETE", f"/jobs/{JOB}/checkpoints/17")[0], 200)
        self.assertIn(REFUSAL, self.collected("a")["message"] or "")
        self.assertEqual(self.tree(), before)

    def test_an_older_checkpoint_of_an_ended_job_is_not_discarded(self):
        self.ended_victim()
        older = self.checkpoint(16)
        ours = self.job_manager("ours", "a")
        self.complete(ours, older)
        self.assertEqual(ours.call("DELETE", f"/jobs/{JOB}/checkpoints/16")[0], 200)
        outcome = self.collected("a")
        self.assertTrue((older / "_metadata").exists())
        self.assertIn(REFUSAL, outcome["message"])

    def test_the_directory_of_an_ended_job_is_not_swept(self):
        self.ended_victim(gc_policy="clean", gc_interval="100ms", gc_min__age="0s")
        ours = self.job_manager("ours", "a", checkpoint_dir=f"file:{self.dir}")
        unreferenced = self.file("shared")
        self.assertEqual(ours.call("POST", f"/jobs/{JOB}/counter/reserve", {"count": 10})[0], 200)
        outcome = self.collected("a", "last_sweep")
        self.assertTrue(unreferenced.exists())
        self.assertIn(REFUSAL, outcome["message"])

    def test_teams_that_share_a_checkpoint_directory_are_mirrored_and_swept(self):
        self.victim(gc_policy="clean", gc_interval="100ms", gc_min__age="0s")
        ours = self.job_manager("ours", "a", checkpoint_dir=f"file:{self.dir}")
        self.complete(ours, self.checkpoint(1, job=self.dir / OTHER_JOB, shared=[self.file("shared", job=self.dir / OTHER_JOB)]), OTHER_JOB)
        self.assertEqual(self.outcome("a", 1), "")
        for garbage in self.file("shared"), self.file("shared", job=self.dir / OTHER_JOB):
            wait_until(lambda garbage=garbage: not garbage.exists(), BOUND_S, lambda: self.daemon.log_text()[-3000:])

    def test_the_same_job_id_below_another_teams_directory_is_mirrored(self):
        shutil.rmtree(self.job)
        self.victim(self.dir)
        self.complete(self.job_manager("ours", "a"), self.checkpoint(1, job=self.dir / "a" / JOB))
        self.assertEqual(self.outcome("a", 1), "")

    def test_a_folder_rule_allows_it_and_its_removal_is_logged(self):
        checkpoint = self.victim(more_rules=f"folder * {self.dir}\n")
        self.complete(self.job_manager("ours", "a"), checkpoint)
        self.assertEqual(self.outcome("a", 17), "")
        self.assertNotIn("access.no_folder_rules", self.daemon.log_text())
        (Path(self.scratch.name) / "access").write_text(RULES)
        wait_until(lambda: "access.no_folder_rules" in self.daemon.log_text(), BOUND_S, "the warning")
