"""A pin holds, or is refused. Flink ignores pins, so no checkpoint that a job can delete is pinned."""
import glob
import itertools
import os
import shutil

from tests.deletion.clock import DAY, HOUR
from tests.deletion.programs import Fault
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib import messages
from tests.lib.fake_s3 import ACCESS_DENIED

LIMITED = "is pinned against deletion by Holdfast only"


class Pins(Scenario):
    def assert_refused(self, *arguments, code=5, text="checkpoints copy"):
        result = self.holdfast("checkpoints", "pin", *arguments)
        self.check(result.code == code and text in result.output, "the pin was not refused with a remedy")
        self.check(not glob.glob(f"{self.storage.root}/*/.holdfast/pins/*"), "a pin was left")

    def assert_pinned(self, *arguments, result=messages.PIN_HOLDS, warning=""):
        output = self.prepare("checkpoints", "pin", *arguments).output
        self.check(result in output and warning in output, "the result is worded wrongly")

    def assert_uncertain(self, *arguments, warning):
        result = self.holdfast("checkpoints", "pin", *arguments)
        self.check(result.code == 8 and warning in result.output and messages.PIN_IS_UNCERTAIN in result.output, "the result is wrong")
        self.check(glob.glob(f"{self.storage.root}/*/.holdfast/pins/*"), "the pin was not set")
        self.prepare("checkpoints", "unpin", arguments[0])

    def test_the_checkpoint_of_a_running_or_suspended_job_is_not_pinned(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        retained = job.complete(1)
        self.clock.advance(wall=DAY)
        for arguments in ([retained], [retained, "--ended"], ["orders", JOB_A, "1"], [retained.replace(self.storage.root, self.storage.link)]):
            self.assert_refused(*arguments)
        job.suspend()
        self.assert_refused(retained)

    def test_a_checkpoint_that_a_job_is_about_to_retain_is_not_pinned(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1)
        self.assert_refused(self.checkpoint(job.directory, 2))

    def test_a_checkpoint_whose_discard_the_plugin_can_resume_is_not_pinned(self):
        self.reset(policy="off")
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        subsumed = job.complete(1)
        job.complete_later(2)
        self.assert_refused(subsumed)

    def test_a_checkpoint_of_an_earlier_run_in_a_running_jobs_directory_is_pinned(self):
        earlier = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        PluginJob(self, "orders", JOB_A, self.cp1).complete_later(2)
        self.assert_pinned(earlier)

    def test_a_checkpoint_whose_shared_files_were_claimed_is_not_pinned(self):
        shared = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        older, claimed = (self.checkpoint(f"{self.cp1}/{JOB_A}", number, [shared]) for number in (1, 2))
        PluginJob(self, "green", JOB_B, self.cp2).claim(claimed, shared)
        self.assert_refused(older, "--ended", text="green")

    def test_the_checkpoint_of_a_stopped_cluster_on_flinks_ha_is_not_pinned(self):
        for store, job in ((self.kubernetes, JOB_A), (self.zookeeper, JOB_B)):
            retained = self.checkpoint(f"{self.cp1}/{job}", 1)
            self.store_job(store, "orders", job, retained)
            self.assert_refused(retained, *store.options)

    def test_the_checkpoint_of_a_cancelled_job_is_pinned(self):
        self.assert_pinned(self.cancelled_job()[0], warning="any other that shares them, Flink deletes them regardless of the pin")

    def test_a_checkpoint_without_shared_files_is_pinned_without_a_warning(self):
        output = self.prepare("checkpoints", "pin", self.checkpoint(f"{self.cp1}/{JOB_A}", 1), "--ended").output
        self.check("shared file" not in output, "the warning does not apply")

    def test_a_checkpoint_outside_a_jobs_directory_is_not_called_safe(self):
        retained = PluginJob(self, "orders", JOB_A, self.cp1, subdirectory=False).complete(1)
        result = self.attempt("checkpoints", "pin", retained)
        self.check(result.code == 2 and "a pin has no effect. Flink may delete it" in result.output, "the refusal is worded wrongly")

    def test_a_checkpoint_that_is_not_restorable_is_not_pinned(self):
        retained, shared = self.cancelled_job()
        os.unlink(shared)
        self.assert_refused(retained, code=10, text="not restorable")

    def test_a_job_that_no_source_knows_is_reported_as_not_checked(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.clock.advance(wall=HOUR)
        self.assert_pinned(checkpoint, result=LIMITED, warning="its newest checkpoint is")
        self.assert_pinned(checkpoint, "--ended")
        self.assert_pinned(checkpoint, *self.kubernetes.options)

    def test_a_source_that_cannot_be_checked(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.clock.advance(wall=HOUR)
        self.kubernetes.api.forbidden_plurals.add("flinkdeployments")
        self.addCleanup(self.kubernetes.api.forbidden_plurals.clear)
        self.assertEqual(self.holdfast("checkpoints", "pin", checkpoint, *self.kubernetes.options, "--dry-run").code, 8)
        self.assert_uncertain(checkpoint, *self.kubernetes.options, warning="flinkdeployments")
        self.sandbox.replicas.kill()
        self.assert_uncertain(checkpoint, "--timeout", "200ms", warning="not checked: which jobs")

    def test_a_new_checkpoint_shows_a_running_job_without_a_source(self):
        self.pin_while_the_job_runs()

    def test_a_higher_id_of_an_earlier_run_does_not_hide_the_new_checkpoint(self):
        self.pin_while_the_job_runs(earlier=9000)

    def pin_while_the_job_runs(self, earlier=None):
        self.reset(in_bucket=True)
        directory, server = f"{self.cp1}/{JOB_A}", self.sandbox.bucket.server
        if earlier:
            self.checkpoint(directory, earlier)
        checkpoint = self.checkpoint(directory, 1)

        def run_job(request):
            if request.query.get("prefix", "").endswith("/chk-"):
                self.checkpoint(directory, len(os.listdir(directory)) + 1)

        server.after_request = run_job
        os.utime(f"{checkpoint}/_metadata", (self.clock.now() + HOUR,) * 2)  # however late the command starts, the checkpoint is recent
        self.assert_refused(self.uri(checkpoint), text="has just completed another checkpoint")

    def test_a_pin_reports_the_files_that_it_does_not_protect(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [self.state_file(f"{self.cp2}/{JOB_B}/shared")])
        self.storage.write(f"{self.cp2}/.holdfast", b"no note can be stored here")
        self.assert_uncertain(checkpoint, "--ended", warning=f"does not protect the checkpoint's files in {self.cp2}/{JOB_B}")

    def test_a_pin_needs_its_note_in_the_same_bucket_too(self):
        """The other team's credentials may confine its sweeps to its own prefix."""
        self.reset(in_bucket=True)
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [self.state_file(f"{self.cp2}/{JOB_B}/shared")])
        self.clock.advance(wall=48 * HOUR)
        self.sandbox.bucket.server.before_request = lambda request: ACCESS_DENIED if request.method == "PUT" and "/cp2/" in request.path else None
        self.assert_uncertain(self.uri(checkpoint), "--ended", warning=self.uri(f"{self.cp2}/{JOB_B}"))

    def test_a_pin_on_another_mount(self):
        retained, _ = self.cancelled_job()
        moved = shutil.move(self.cp1, self.cp2)
        self.assert_pinned(retained.replace(self.cp1, moved), "--ended", warning="another mount")

    def results_with_a_failing_call(self, *arguments):
        results = (self.holdfast(*arguments, fault=Fault("fail", call)) for call in itertools.count(1))
        return list(itertools.takewhile(lambda result: result.fault_hit, results))

    def test_an_unreadable_pin_is_not_taken_for_a_missing_one(self):
        retained, _ = self.cancelled_job()
        self.assert_pinned(retained, "--ended")
        self.check({result.code for result in self.results_with_a_failing_call("checkpoints", "delete", retained, "--ended")} <= {5, 8}, "no error")
        listings = [result.output for result in self.results_with_a_failing_call("checkpoints", "list", "--folder", self.cp1, "-o", "json")]
        self.check(not any('"pinned": false' in output for output in listings), "the list denies the pin")
        self.check(any('"pinned": null' in output and "is pinned: " in output for output in listings), "no warning")

    def delete_with_linked_pins(self, name, target):
        """Moves the directory `name` to "moved", and replaces it by a link to `target`. Returns the results of three deletions."""
        self.reset()
        retained, _ = self.cancelled_job()
        self.assert_pinned(retained, "--ended")
        self.clock.advance(wall=1000 * HOUR)
        os.rename(f"{self.cp1}/{name}", f"{self.sandbox.work}/moved")
        os.symlink(f"{self.sandbox.work}/{target}", f"{self.cp1}/{name}")
        results = [self.holdfast("checkpoints", "delete", retained, "--ended"),
                   *(self.holdfast("gc", "run", "--folder", top, "--older-than", "1d", "--holdfast") for top in (self.storage.root, self.cp1))]
        self.assert_intact(retained)
        return results

    def test_pins_behind_a_link_hold(self):
        for name in (".holdfast/pins", ".holdfast"):
            self.check(self.delete_with_linked_pins(name, "moved")[0].code != 0, "the deletion was not refused")

    def test_pins_behind_a_broken_link_stop_a_deletion(self):
        for name in (".holdfast/pins", ".holdfast"):
            results = self.delete_with_linked_pins(name, "missing")
            self.check(all(result.code != 0 and f"{self.cp1}/{name}" in result.output for result in results), "no error names the link")

    def test_the_deletion_of_a_checkpoint_fails_if_it_is_pinned_meanwhile(self):
        for call in range(1, 9):
            self.reset()
            retained, _ = self.cancelled_job()
            result = self.run_paused(["checkpoints", "delete", retained, "--ended"], Fault("stop", call), lambda: self.storage.pin(retained))  # noqa: B023
            self.check(result.code == 5 and os.path.exists(f"{retained}/_metadata"), f"the pin before call {call} was not reported")
