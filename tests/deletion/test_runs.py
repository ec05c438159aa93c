"""Several runs of a job write to one directory, so the highest checkpoint ID need not be the current run's."""
import json
import os

from tests.deletion.clock import DAY
from tests.deletion.scenario import JOB_A, PluginJob, Scenario


class Runs(Scenario):
    def json(self, *arguments):
        output = self.prepare(*arguments, "-o", "json").output
        return json.JSONDecoder().raw_decode(output[output.index("{"):])[0]


class Restarted(Runs):
    """The job was started again without state, and checkpoint 9 of the earlier run remains."""

    def setUp(self):
        super().setUp()
        self.directory = f"{self.cp1}/{JOB_A}"
        self.checkpoint(self.directory, 9)
        self.clock.advance(wall=DAY)

    def test_every_plan_shows_the_checkpoint_that_was_written_last(self):
        PluginJob(self, "orders", JOB_A, self.cp1).complete(2)
        for scope in ("orders",), ("--folder", self.cp1, "--holdfast"):
            self.assertEqual([job["newest"] for job in self.json("gc", "plan", *scope)["jobs"]], [2], self.explain("the plan shows another checkpoint"))

    def test_a_checkpoint_of_the_earlier_run_does_not_abort_a_pending_one(self):
        self.checkpoint(self.directory, 2)
        pending, aborted = (self.state_file(f"{self.directory}/chk-{number}") for number in (3, 1))
        self.clock.advance(wall=2 * DAY)
        self.assertEqual([job["delete"]["files"] for job in self.json("gc", "plan", "--folder", self.cp1)["jobs"]], [1])
        self.prepare("gc", "run", "--job-folder", self.directory)
        self.assert_exist(pending)
        self.assert_deleted(aborted)

    def test_the_newest_of_a_copied_directory_is_not_deleted_without_ended(self):
        newest, older = (self.checkpoint(self.directory, number) for number in (2, 1))
        os.utime(f"{newest}/_metadata", (self.clock.now() - 1,) * 2)
        self.check(self.holdfast("checkpoints", "delete", newest).code == 5, "the deletion was not refused")
        self.assert_intact(newest)
        self.assert_intact(older)

    def test_a_checkpoint_of_the_earlier_run_does_not_replace_a_missing_one(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        shared = job.shared_file()
        os.unlink(f"{job.complete(2, [shared])}/_metadata")
        self.clock.advance(wall=2 * DAY)
        self.checkpoint(self.directory, 1)
        self.check("the retained checkpoint 2 does not exist" in self.holdfast("gc", "plan", "--folder", self.cp1, "--holdfast", "-o", "json").output,
                   "the missing checkpoint is not reported")
