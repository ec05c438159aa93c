"""An undo in a bucket gives the restored objects new times, which must not change the newest checkpoint."""
import itertools
import json
import os
import shutil

from tests.deletion.clock import DAY
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib.fake_s3 import ACCESS_DENIED


class Bucket(Scenario):
    def setUp(self):
        super().setUp()
        self.two_runs()

    def two_runs(self):
        """The job was submitted again with its ID, so its newest checkpoint has the lower number."""
        self.reset(in_bucket=True)
        self.job = f"{self.cp1}/{JOB_A}"
        self.earlier = self.checkpoint(self.job, 9)
        self.clock.advance(wall=DAY)
        self.newest = self.checkpoint(self.job, 2)
        self.clock.advance(wall=40 * DAY)

    def retention(self, *options):
        return self.undo_id(self.prepare("gc", "run", "--folder", self.uri(self.storage.root), "--older-than", "30d", "--no-ha", *options))

    def deletion(self, checkpoint):
        return self.undo_id(self.prepare("checkpoints", "delete", self.uri(checkpoint), "--ended"))

    def undo(self, run):
        self.clock.advance(wall=DAY)
        self.prepare("undo", run)

    def json(self, *arguments):
        output = self.prepare(*arguments, "-o", "json").output
        return json.JSONDecoder().raw_decode(output, output.index("{"))[0]

    def assert_newest(self, checkpoint):
        number = int(checkpoint.rsplit("-", 1)[1])
        plan = self.json("gc", "plan", "--folder", self.uri(self.storage.root), "--older-than", "1000d", "--no-ha")
        self.assertEqual([each["newest"] for each in plan["jobs"] if each["kind"] == "job"], [number], self.explain(""))
        for directory in (self.uri(self.storage.root), self.uri(self.job)):
            listed = self.prepare("checkpoints", "list", directory, "-o", "name").output
            self.assertIn(f"chk-{number}", listed.split()[0], self.explain(""))
        self.assertEqual(self.json("checkpoints", "restore-advice", "--folder", self.uri(self.cp1))["jobs"][0]["restore"]["from"]["id"], number, self.explain(""))

    def test_the_undo_of_a_retention_also_when_it_is_repeated(self):
        for _ in range(2):
            self.undo(self.retention())
            self.assert_newest(self.newest)
            self.clock.advance(wall=40 * DAY)

    def test_the_undo_of_a_deletion(self):
        self.undo(self.deletion(self.earlier))
        self.assert_newest(self.newest)
        PluginJob(self, "orders", JOB_A, self.cp1).register(self.newest)
        self.assertEqual(self.json("gc", "plan", "orders")["jobs"][0]["newest"], 2, self.explain(""))

    def test_a_later_checkpoint_with_the_same_name_has_its_own_time(self):
        run = self.deletion(self.earlier)
        self.undo(run)
        self.clock.advance(wall=DAY)
        shutil.rmtree(self.earlier)
        self.checkpoint(self.job, 9)
        self.attempt("undo", run)
        self.assert_newest(self.earlier)

    def test_an_undo_that_was_killed(self):
        for number in itertools.count(1):
            self.two_runs()
            run = self.deletion(self.earlier)
            self.clock.advance(wall=DAY)
            if not self.kill_after_request(self.sandbox.bucket.server, lambda request: request.method != "GET", number, "undo", run):
                break
            self.assert_newest(self.newest)
            self.undo(run)
            self.assert_newest(self.newest)
        self.assertGreater(number, 4)

    def test_a_later_checkpoint_has_its_own_time_after_a_killed_undo(self):
        run = self.deletion(self.earlier)
        self.clock.advance(wall=DAY)
        self.assertTrue(self.kill_after_request(self.sandbox.bucket.server, lambda request: request.method == "PUT" and "/restored/" in request.path, 1, "undo", run))
        self.checkpoint(self.job, 9)
        self.assert_newest(self.earlier)

    def test_the_order_is_unknown_if_the_notes_may_not_be_listed(self):
        self.undo(self.deletion(self.earlier))
        self.sandbox.bucket.server.before_request = lambda request: ACCESS_DENIED if "/restored" in request.query.get("prefix", "") else None
        job, advice = self.uri(self.job), ("checkpoints", "restore-advice", "--folder", self.uri(self.cp1))
        for command in (advice, ("checkpoints", "list", job), ("gc", "plan", "--job-folder", job), ("checkpoints", "delete", self.uri(self.newest)),
                        ("checkpoints", "mirror", self.uri(self.cp1), self.uri(f"{self.storage.root}/mirror"))):
            result = self.holdfast(*command)
            self.check(result.code == 8 and "Permit listing cp1/.holdfast/restored" in result.output, "the missing permission is not reported")
        shutil.rmtree(self.earlier)
        self.prepare(*advice)
        running = PluginJob(self, "orders", JOB_A, self.cp1)
        running.register(self.newest)
        self.prepare("checkpoints", "restore-advice", "orders")

    def test_a_retention_keeps_the_newest_job_after_the_undo_of_a_deletion(self):
        latest = self.checkpoint(f"{self.cp1}/{JOB_B}", 1)
        self.undo(self.deletion(self.earlier))
        self.clock.advance(wall=40 * DAY)
        self.retention("--keep", "1")
        self.assert_intact(latest)
        self.assertFalse(os.path.exists(self.newest))
