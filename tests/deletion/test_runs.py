"""Several runs of a job write to one directory, so the highest checkpoint ID need not be the current run's."""
import json
import os
import shutil

from tests.deletion.clock import DAY, HOUR
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib import messages
from tests.lib.failure import require

MISSING = "the retained checkpoint 2 does not exist"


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
        self.check(MISSING in self.holdfast("gc", "plan", "--folder", self.cp1, "--holdfast", "-o", "json").output,
                   "the missing checkpoint is not reported")

    def test_a_recent_checkpoint_of_another_run_does_not_replace_a_missing_one(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        shared = job.shared_file()
        self.clock.advance(wall=2 * DAY)
        os.unlink(f"{job.complete(2, [shared])}/_metadata")
        self.checkpoint(self.directory, 10)
        result = self.attempt("gc", "run", "--folder", self.cp1, "--holdfast")
        self.assert_exist(shared)
        self.check(result.code != 0 and MISSING in result.output, "the missing checkpoint is not reported")


class Linked(Runs):
    def test_a_checkpoint_behind_a_link_is_the_newest_for_every_command(self):
        directory = f"{self.cp1}/{JOB_A}"
        for target in f"{self.storage.root}/moved", f"{self.cp1}/moved", f"{directory}/moved":
            self.reset()
            self.checkpoint(directory, 1)
            self.clock.advance(wall=HOUR)
            linked = self.checkpoint(directory, 2, [self.state_file(f"{directory}/shared")])
            os.rename(linked, target)
            os.symlink(target, linked)
            self.clock.advance(wall=40 * DAY)
            output = self.attempt("gc", "plan", "--folder", self.cp1, "--no-ha", "-o", "json").output
            jobs = json.JSONDecoder().raw_decode(output[output.index("{"):])[0]["jobs"]
            self.assertEqual([job["newest"] for job in jobs], [2], self.explain("the plan shows another checkpoint"))
            for options in (), ("--older-than", "30d"):
                self.attempt("gc", "run", "--folder", self.cp1, "--no-ha", "--unclaimed", *options)
                self.assert_intact(linked)


class Adopted(Runs):
    def setUp(self):
        super().setUp()
        first = PluginJob(self, "orders", JOB_A, self.cp1)
        self.own = first.complete(5)
        first.suspend()
        self.clock.advance(wall=HOUR)

    def cancel_another_run(self, number, owner="second", delete_cluster=False):
        other = PluginJob(self, "orders", JOB_A, self.cp1, owner=owner)
        self.clock.advance(wall=HOUR)
        retained = other.complete(number)
        other.cancel(delete_cluster)
        self.clock.advance(wall=5)
        return retained

    def resume(self, owner="second"):
        job = PluginJob(self, "orders", JOB_A, self.cp1, owner=owner, submit=False)
        address = {"leader_session": job.session.leader_session, "address": "pekko.tcp://flink@127.0.0.1:6123"}
        require(job.session.call("PUT", f"/leader/job-{JOB_A}", address), "the daemon rejected the job's address")
        self.clock.advance(wall=5)
        return job

    def advice(self):
        job, = self.json("checkpoints", "restore-advice", "orders")["jobs"]
        return self.storage.path_of(job["restore"]["from"]["path"]), " ".join(job["warnings"])

    def assert_advised(self, expected, other):
        path, warnings = self.advice()
        self.assertEqual(path, expected, self.explain("another checkpoint is advised"))
        self.assertIn(other, warnings)

    def test_a_cancelled_run_does_not_replace_the_adopted_one(self):
        cancelled = self.cancel_another_run(10)
        self.prepare("clusters", "adopt", "orders")
        self.assert_advised(self.own, cancelled)
        job = self.resume()
        self.assert_advised(self.own, cancelled)
        self.assert_advised(job.complete(6), cancelled)

    def test_a_cancelled_run_does_not_replace_one_from_the_trash(self):
        deletion = self.undo_id(self.prepare("jobs", "delete", "orders", JOB_A))
        cancelled = self.cancel_another_run(10, "first", delete_cluster=True)
        self.prepare("undo", deletion)
        self.assert_advised(self.own, cancelled)

    def test_a_cancelled_run_is_no_fallback(self):
        self.cancel_another_run(3)
        self.prepare("clusters", "adopt", "orders")
        os.unlink(f"{self.own}/_metadata")
        result = self.holdfast("checkpoints", "restore-advice", "orders")
        self.check(result.code != 0 and "from      none" in result.output, "a checkpoint of the cancelled run is advised")

    def assert_doubted(self, checkpoint, advised=None):
        result = self.holdfast("checkpoints", "restore-advice", "orders", "-o", "json")
        job, = json.JSONDecoder().raw_decode(result.output, result.output.index("{"))[0]["jobs"]
        chosen = job["restore"]["from"]
        self.assertEqual((result.code, chosen and self.storage.path_of(chosen["path"])), (8, advised), self.explain(""))
        self.check(checkpoint in result.output and messages.UNKNOWN_RUN in result.output, "the doubt is not reported")

    def test_the_history_has_lost_the_election_of_the_cancelled_run(self):
        cancelled = self.cancel_another_run(10)
        self.prepare("clusters", "adopt", "orders")
        for _ in range(101):
            self.resume().suspend()
        self.assert_doubted(cancelled, self.own)

    def assert_no_certain_fallback(self):
        result = self.holdfast("checkpoints", "restore-advice", "orders", "-q")
        self.check(result.code == 8 and not any(line.startswith(("/", "file:")) for line in result.output.splitlines()), "another run's checkpoint is advised")

    def test_a_cancelled_run_is_no_fallback_after_the_job_has_resumed(self):
        self.cancel_another_run(6)
        self.prepare("clusters", "adopt", "orders")
        for checkpoint in self.own, self.resume().complete(7):
            shutil.rmtree(checkpoint, ignore_errors=True)
        self.assert_no_certain_fallback()

    def test_an_earlier_deployment_is_no_fallback(self):
        earlier = self.checkpoint(f"{self.cp1}/{JOB_A}", 2)
        os.utime(f"{earlier}/_metadata", (self.clock.now() - 9 * DAY,) * 2)
        os.unlink(f"{self.own}/_metadata")
        self.assert_no_certain_fallback()

    def test_the_history_of_an_adopted_job_without_a_checkpoint_has_expired(self):
        self.reset()
        PluginJob(self, "orders", JOB_A, self.cp1).suspend()
        self.clock.advance(wall=91 * DAY)
        self.run_daemon_for(2 * HOUR)
        self.assertEqual(self.json("events", "orders")["events"], [])
        cancelled = self.cancel_another_run(10)
        self.prepare("clusters", "adopt", "orders")
        self.assert_doubted(cancelled)

    def test_the_history_of_another_cluster_with_the_job_id_has_expired(self):
        for is_registered, reason in (True, messages.OTHER_CLUSTER), (False, messages.UNKNOWN_RUN):
            self.reset()
            other = PluginJob(self, "billing", JOB_A, self.cp2)
            other.register(self.checkpoint(f"{self.cp1}/{JOB_A}", 10))
            other.suspend()
            other = PluginJob(self, "billing", JOB_A, self.cp2, submit=False)
            other.session.call("PUT", f"/leader/job-{JOB_A}", {"leader_session": other.session.leader_session, "address": "jobmaster"})
            other.cancel(False)
            if is_registered:
                PluginJob(self, "billing", JOB_B, self.cp2).suspend()
            else:
                PluginJob(self, "orders", JOB_A, self.cp1).cancel(False)
            self.clock.advance(wall=91 * DAY)
            self.run_daemon_for(2 * HOUR)
            if is_registered:
                PluginJob(self, "orders", JOB_A, self.cp1).cancel(False)
            result = self.holdfast("checkpoints", "restore-advice", "orders")
            self.check(result.code == 8 and reason in result.output, "another cluster's checkpoint is advised")

    def test_the_adopted_job_has_no_checkpoint(self):
        self.reset()
        PluginJob(self, "orders", JOB_A, self.cp1).suspend()
        cancelled = self.cancel_another_run(10)
        self.prepare("clusters", "adopt", "orders")
        self.assert_doubted(cancelled)
        self.resume()
        self.assert_doubted(cancelled)

    def test_the_unrecorded_first_checkpoint_of_the_only_run_is_advised(self):
        self.reset()
        PluginJob(self, "orders", JOB_A, self.cp1).suspend()
        self.resume("first").suspend()
        unrecorded = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.assertEqual(self.advice()[0], unrecorded)

    def test_an_unrecorded_checkpoint_of_the_resumed_run_is_advised(self):
        self.resume("first").suspend()
        unrecorded = self.checkpoint(f"{self.cp1}/{JOB_A}", 6)
        self.assertEqual(self.advice()[0], unrecorded)
