"""The executor keeps what has changed or become needed since the plan, and its plans and pins identify their targets."""
import glob
import os
import shutil

from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.programs import Fault
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob
from tests.deletion.storage import read
from tests.deletion.test_trash import TrashScenario
from tests.lib import messages
from tests.lib.failure import require


class Recheck(TrashScenario):
    def test_a_long_run_keeps_a_file_that_becomes_needed(self):
        garbage = self.add_garbage()

        def claim():
            PluginJob(self, "green", JOB_B, self.cp2).complete(1, garbage)
            self.clock.advance(monotonic=31)

        result = self.run_paused(("gc", "run", "--job-folder", self.job_directory), Fault("stop", 1, "rename"), claim)
        self.check(sum(map(os.path.exists, garbage)) == 2, "the run did not keep the files that it had not reached")
        self.check(result.code == 5 and "2 file(s) of the plan were kept" in result.output and "green" in result.output, "the kept files were not reported")

    def test_a_long_run_keeps_the_jars_of_a_job_that_appears_on_kubernetes_ha(self):
        jars = [self.jar("orders", f"job_{job}") for job in (JOB_B, FIXED_ID)]
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.clock.advance(wall=2 * DAY)

        def submit():
            for job in (JOB_B, FIXED_ID):
                self.store_job(self.kubernetes, "orders", job, self.checkpoint(f"{self.cp1}/{job}", 1))
            self.clock.advance(monotonic=31)

        self.run_paused(("gc", "run", "--ha-folder", self.storage.ha_directory, "--kubernetes", "-A", "--apply"), Fault("stop", 1, "rename"), submit)
        self.check(any(map(os.path.exists, jars)), "the run did not keep the JAR that it had not reached")

    def test_a_long_run_stops_if_a_source_becomes_unreadable(self):
        garbage = self.add_garbage()

        def stop_daemon():
            self.daemon.kill()
            self.clock.advance(monotonic=31)

        result = self.run_paused(("gc", "run", "--job-folder", self.job_directory, "--timeout", "1s"), Fault("stop", 1, "rename"), stop_daemon)
        self.check(result.code != 0 and sum(map(os.path.exists, garbage)) == 2, "the run continued without the daemon's roots")

    def two_checkpoints_in_a_bucket(self):
        self.reset(in_bucket=True)
        older = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.checkpoint(f"{self.cp1}/{JOB_A}", 2)
        self.clock.advance(wall=HOUR)
        return older

    @staticmethod
    def is_plan_upload(request):
        return request.method == "PUT" and request.path.endswith("/plan")

    def test_a_pin_after_the_plan_is_honored(self):
        older = self.two_checkpoints_in_a_bucket()
        pins = []
        result = self.during_bucket_request(self.is_plan_upload, lambda: pins.append(self.attempt("checkpoints", "pin", self.uri(older), user="bob")),
                                            "checkpoints", "delete", self.uri(older))
        self.check(pins[0].code == 0 and result.code == 5, "the pin was refused, or the deletion reported success")
        self.assert_intact(older)

    def test_the_daemon_honors_a_pin_that_is_set_while_it_plans_a_discard(self):
        self.reset(in_bucket=True)
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        subsumed = job.complete(1)
        job.complete(2)
        server, pins = self.sandbox.bucket.server, []

        def pin(request):
            if request.path.endswith("chk-1/_metadata") and not pins:
                server.after_request = None
                pins.append(self.sandbox.start(("checkpoints", "pin", self.uri(subsumed), *self.sandbox.uninformed), user="bob").wait())

        server.after_request = pin
        self.wait(2 * HOUR)
        require(pins and pins[0].code == 0, "the checkpoint was not pinned")
        self.assert_intact(subsumed)

    def test_a_pin_after_the_last_check_is_refused(self):
        older = self.two_checkpoints_in_a_bucket()
        pins = []
        self.during_bucket_request(lambda request: "x-amz-copy-source" in request.headers,
                                   lambda: pins.append(self.attempt("checkpoints", "pin", self.uri(older), user="bob")), "checkpoints", "delete", self.uri(older))
        self.check(pins[0].code == 5, "the pin was acknowledged")
        self.check(not glob.glob(f"{self.cp1}/.holdfast/pins/*") + glob.glob(f"{self.cp1}/.holdfast/running/*"), "a pin or an announcement was left")

    def test_a_killed_run_blocks_pins_for_a_limited_time(self):
        older = self.two_checkpoints_in_a_bucket()
        require(self.kill_after_request(self.sandbox.bucket.server, lambda request: "/running/" in request.path, 1, "checkpoints", "delete", self.uri(older)),
                self.explain("the run did not announce itself"))
        self.check(self.holdfast("checkpoints", "pin", self.uri(older)).code == 5, "the pin was acknowledged")
        self.clock.advance(wall=16 * MINUTE)
        self.prepare("checkpoints", "pin", self.uri(older))

    def test_a_metadata_object_that_was_written_again_is_kept(self):
        older = self.two_checkpoints_in_a_bucket()
        result = self.during_bucket_request(self.is_plan_upload, lambda: self.checkpoint(f"{self.cp1}/{JOB_A}", 1), "checkpoints", "delete", self.uri(older))
        self.assert_intact(older)
        self.check(result.code == 5 and "1 file(s) were kept because they changed" in result.output, "the kept file was not reported")


class Pins(TrashScenario):
    def pinned(self):
        self.add_garbage()
        checkpoint = self.checkpoint(self.job_directory, 4)
        self.prepare("checkpoints", "pin", checkpoint, "--ended")
        self.clock.advance(wall=HOUR)
        return checkpoint

    def test_a_pin_does_not_apply_to_a_later_checkpoint_of_that_number(self):
        checkpoint = self.pinned()
        shutil.rmtree(checkpoint)
        self.checkpoint(self.job_directory, 4)
        self.checkpoint(self.job_directory, 6)  # The checkpoint that was written last is protected without a pin.
        self.check(self.holdfast("checkpoints", "delete", checkpoint).code == 0, "the deletion was refused")
        self.assert_deleted(f"{checkpoint}/_metadata")

    def test_the_later_checkpoint_can_be_pinned(self):
        checkpoint = self.pinned()
        self.checkpoint(self.job_directory, 4)
        self.prepare("checkpoints", "pin", checkpoint, "--ended")
        self.check(self.holdfast("checkpoints", "delete", checkpoint).code == 5, "the new pin was ignored")

    def test_a_pin_survives_a_new_modification_time(self):
        checkpoint = self.pinned()
        os.utime(f"{checkpoint}/_metadata", (self.clock.now(),) * 2)
        self.check(self.holdfast("checkpoints", "delete", checkpoint).code == 5, "the pin was ignored")


class Undo(TrashScenario):
    def trash(self):
        return [path for path in glob.glob(f"{self.storage.root}/**/.holdfast/trash/**", recursive=True) if os.path.isfile(path)]

    def test_undo_on_a_copy_acts_on_the_copy(self):
        garbage, run = self.sweep()
        copy = shutil.copytree(self.cp1, f"{self.sandbox.work}/copy")
        self.prepare("gc", "undo", run, "--folder", copy)
        self.assert_exist(*(path.replace(self.cp1, copy) for path in garbage))
        self.assert_deleted(*garbage)
        self.check(len(self.trash()) == 3, "the trash of the original has changed")

    def sweep_with_changelog(self, root=None):
        def seen(path):
            return path.replace(self.storage.root, root or self.storage.root)

        return self.undo_id(self.prepare("gc", "run", "--job-folder", seen(self.job_directory), "--changelog-folder", seen(f"{self.cp2}/{JOB_A}")))

    def add_changelog_garbage(self):
        changelog = self.state_file(f"{self.cp2}/{JOB_A}/dstl")
        self.clock.advance(wall=8 * DAY)
        return [changelog, *self.add_garbage()]

    def test_undo_on_another_host_finds_the_changelog_directory(self):
        garbage = self.add_changelog_garbage()
        with self.storage.mounted_elsewhere() as mount:
            run = self.sweep_with_changelog(mount)
        self.assert_deleted(*garbage)
        self.prepare("gc", "undo", run, "--job-folder", self.job_directory)
        self.assert_exist(*garbage)

    def test_purge_of_a_copy_keeps_the_changelog_trash_of_the_original(self):
        garbage = self.add_changelog_garbage()
        run = self.sweep_with_changelog()
        self.assert_deleted(*garbage)
        self.prepare("gc", "purge", run, "--folder", shutil.copytree(self.cp1, f"{self.storage.root}/copy"))
        self.prepare("undo", run)
        self.assert_exist(*garbage)

    def test_undo_fails_until_a_file_that_is_missing_from_the_trash_is_back(self):
        garbage, run = self.sweep()
        lost, elsewhere = self.trash()[0], f"{self.sandbox.work}/backup"
        os.rename(lost, elsewhere)
        for _ in range(2):
            result = self.holdfast("undo", run)
            self.check(result.code == 5 and f"1 {messages.MISSING_FROM_TRASH}" in result.output, "the missing file was not reported")
        os.rename(elsewhere, lost)
        self.prepare("undo", run)
        self.assert_exist(*garbage)

    def test_a_file_that_the_run_never_moved_is_not_missed(self):
        garbage = self.add_garbage()
        command = self.sandbox.start(("gc", "run", "--job-folder", self.job_directory), Fault("stop", 1, "rename"))
        require(command.wait_until_stopped(), "the command was not paused")
        os.unlink(garbage[0])  # as Flink would
        command.resume()
        self.prepare("undo", self.undo_id(command.wait()))
        self.assert_exist(*garbage[1:])

    def test_an_undo_that_was_killed_is_resumed(self):
        garbage, run = self.sweep()
        require(self.holdfast("undo", run, fault=Fault("kill", 2, "rename")).fault_hit, "the undo was not killed")
        self.prepare("undo", run)
        self.assert_exist(*garbage)

    def test_a_second_undo_does_not_report_files_that_were_swept_again(self):
        garbage, run = self.sweep()
        self.prepare("undo", run)
        self.check("already undone" in self.prepare("undo", run).output, "the second undo was not reported")
        self.prepare("gc", "run", "--job-folder", self.job_directory)
        self.check(self.holdfast("undo", run).code == 5, "the undo reported success")
        self.assert_deleted(*garbage)

    def test_a_purge_that_was_killed_is_completed_by_the_next_purge(self):
        _, run = self.sweep()
        require(self.holdfast("gc", "purge", run, fault=Fault("kill", 2, "unlink")).fault_hit, "the purge was not killed")
        self.check("purging" in self.prepare("gc", "status", run).output and self.trash(), "the state is not shown")
        self.prepare("gc", "purge", "--folder", self.cp1)
        self.check(not self.trash(), "the trash is not empty")

    def test_undo_of_the_later_sweep_completes_a_restored_checkpoint(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 4, [self.state_file(f"{self.cp1}/{JOB_A}/shared")])
        self.add_garbage()
        deletion = self.undo_id(self.prepare("checkpoints", "delete", checkpoint))
        sweep = self.undo_id(self.prepare("gc", "run", "--job-folder", self.job_directory))
        result = self.holdfast("undo", deletion)
        self.check(result.code == 5 and "references the missing file" in result.output, "the incomplete checkpoint was not reported")
        self.prepare("undo", sweep)
        self.prepare("undo", deletion)
        self.assert_intact(checkpoint)


class Buckets(TrashScenario):
    def test_another_user_can_undo_a_run(self):
        self.reset(in_bucket=True)
        garbage = self.add_garbage()
        folder = ("--job-folder", self.uri(self.job_directory))
        run = self.undo_id(self.prepare("gc", "run", *folder))
        self.assert_deleted(*garbage)
        self.check(self.attempt("gc", "undo", run, *folder, user="bob").code == 0, "the undo failed")
        self.assert_exist(*garbage)
        self.check("undone" in self.prepare("gc", "status", *folder).output, "the first user does not see the undo")

    def test_the_last_check_reads_the_roots_of_the_ha_directory(self):
        self.reset(in_bucket=True)
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        jar = self.jar("orders", f"job_{JOB_B}")
        self.clock.advance(wall=2 * DAY)
        self.prepare("gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), "--kubernetes", "-A", "--apply")
        self.assert_deleted(jar)

    def test_an_import_rewrites_a_metadata_object_without_removing_it(self):
        self.reset(in_bucket=True)
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.store_job(self.kubernetes, "orders", JOB_A, checkpoint)
        before, removals = read(f"{checkpoint}/_metadata"), []
        self.sandbox.bucket.server.after_request = lambda request: removals.append(not os.path.exists(f"{checkpoint}/_metadata"))
        self.prepare("import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "orders", "--rewrite", "s3://bkt/cp1=s3a://bkt/cp1")
        self.check(not any(removals) and b"s3a://" in read(f"{checkpoint}/_metadata"), "_metadata was removed, or not rewritten")
        self.check(list(self.storage.snapshot(f"{self.cp1}/.holdfast/replaced").values()) == [before], "the old content was not saved")

    def swept_by_the_daemon(self):
        """Returns the garbage and the run. The daemon has no gc.state-dir, and has been restarted since."""
        self.sandbox.reset({"gc.policy": "clean", "gc.interval": "1h", "gc.state-dir": ""}, in_bucket=True)
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        garbage = job.shared_file()
        job.complete_later(1)
        self.run_daemon_for(2 * HOUR)
        self.assert_deleted(garbage)
        self.sandbox.restart_daemon()
        (run,) = os.listdir(f"{self.cp1}/.holdfast/plans")
        return garbage, run

    def test_a_sweep_of_the_daemon_can_be_undone_by_its_id(self):
        garbage, run = self.swept_by_the_daemon()
        self.prepare("undo", run)
        self.assert_exist(garbage)

    def test_the_daemon_purges_the_trash_of_its_predecessor(self):
        self.swept_by_the_daemon()
        self.clock.advance(wall=8 * DAY)
        self.run_daemon_for(2 * HOUR)
        self.check(not self.storage.snapshot(f"{self.cp1}/.holdfast"), "the trash or the plan was left")

    def test_a_plan_in_the_bucket_cannot_direct_a_purge_elsewhere(self):
        self.reset(in_bucket=True)
        run = "20200101T000000Z-0000-auto"
        other = f"{self.cp2}/.holdfast/trash/{run}/{JOB_A}/shared/a"
        self.storage.write(other, b"a")
        self.storage.write(f"{self.cp1}/.holdfast/plans/{run}/plan",
                           b'{"roots":["/cp2/%s"],"trash":true}\n{"root":0,"path":"shared/a","kind":"file","size":1}\n' % JOB_A.encode())
        self.prepare("gc", "purge", run, "--folder", self.uri(self.cp1))
        self.assert_exist(other)
