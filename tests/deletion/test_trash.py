"""An undo restores everything or fails, a purge empties only its own trash, and exit code 0 means that the change was made."""
import copy
import glob
import itertools
import json
import os
import re
import shutil

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import GRAPH, Pointer
from tests.deletion.programs import Fault
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.deletion.storage import read
from tests.lib import messages
from tests.lib.failure import require


class TrashScenario(Scenario):
    def add_garbage(self):
        """Writes chk-5 and three unreferenced files that are old enough to be swept."""
        self.job_directory = f"{self.cp1}/{JOB_A}"
        self.checkpoint(self.job_directory, 5)
        garbage = [self.state_file(f"{self.job_directory}/shared") for _ in range(3)]
        self.clock.advance(wall=2 * DAY)
        return garbage

    def sweep(self):
        """Returns the swept files and the ID of the run."""
        garbage = self.add_garbage()
        run = self.undo_id(self.prepare("gc", "run", "--job-folder", self.job_directory))
        require(not any(map(os.path.exists, garbage)), self.explain("the files were not swept"))
        self.storage.snapshot()  # gives the trash its simulated modification time
        return garbage, run


class TemporaryFiles(TrashScenario):
    def test_a_sweep_deletes_the_temporary_files_of_a_killed_import(self):
        name = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        temporary, foreign = [f"{name}.{'a' * 24}-0", f"{name}.{'a' * 16}.tmp"], f"{name}.bak"
        for path in (*temporary, foreign):
            self.storage.write(path, b"x")
        self.sweep()
        self.assert_deleted(*temporary)
        self.assert_exist(foreign)


class RepeatedUndo(Scenario):
    def test_undo_fails_if_a_file_of_its_first_attempt_was_deleted(self):
        """Another checkpoint with the same number blocks the first attempt, and Flink later deletes the whole directory."""
        directory = f"{self.cp1}/{JOB_A}"
        checkpoint = self.checkpoint(directory, 5)
        run = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
        self.checkpoint(directory, 5)
        require(self.holdfast("undo", run).code == 5, self.explain("the first attempt was not blocked"))
        shutil.rmtree(checkpoint)
        self.check(self.holdfast("undo", run).code == 5, "the undo succeeded, but the checkpoint lacks a file")


class NeededTrash(TrashScenario):
    """The daemon learns of a checkpoint only after a sweep has moved one of its files to the trash."""

    def test_a_purge_keeps_a_file_that_a_job_needs(self):
        garbage, run = self.sweep()
        checkpoint = PluginJob(self, "late", JOB_B, self.cp2).complete(9, garbage[:1])
        for options in ((run, "--dry-run"), (run,), ("--folder", self.cp1, "--older-than", "0s")):
            result = self.holdfast("gc", "purge", *options)
            self.check(result.code == 5 and result.undo_ids == [run], "the purge does not name the undo")
        self.holdfast("undo", run)
        self.assert_intact(checkpoint)

    def test_a_purge_keeps_a_file_that_a_job_on_flinks_ha_needs(self):
        for name in ("kubernetes", "zookeeper"):
            self.reset()
            store, garbage = getattr(self, name), self.add_garbage()
            swept = self.prepare("gc", "run", "--job-folder", self.job_directory, *store.options, "--apply")
            purge = re.search(messages.SUGGESTED_PURGE, swept.output)[1].split()
            checkpoint = self.checkpoint(f"{self.cp2}/{JOB_B}", 9, garbage[:1])
            self.store_job(store, "late", JOB_B, checkpoint)
            result = self.holdfast(*purge, "--older-than", "0s")
            self.check(result.code == 5 and result.undo_ids == swept.undo_ids, f"the suggested purge does not read {name}")
            self.prepare("undo", result.undo_ids[0])
            self.assert_intact(checkpoint)

    def test_a_purge_keeps_a_job_graph_that_kubernetes_ha_references_again(self):
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        saved = copy.deepcopy(self.kubernetes.api.resources)
        self.kubernetes.drop("orders")
        self.clock.advance(wall=2 * DAY)
        run = self.undo_id(self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, "--sole", "--apply", *self.kubernetes.options))
        self.kubernetes.api.resources.update(saved)
        self.check(self.holdfast("gc", "purge", run, *self.kubernetes.options).code == 5, "the purge did not keep the trash")
        self.prepare("undo", run)

    def expire_without_naming_its_source(self, store=None):
        """A retention moves a checkpoint of a stopped cluster on Flink's own HA. Returns the checkpoint and the run."""
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [self.state_file(f"{self.cp1}/{JOB_A}/shared")])
        if store:
            self.store_job(store, "blue", JOB_A, checkpoint)
        self.clock.advance(wall=3 * DAY)
        with self.storage.hidden(self.storage.ha_directory):
            return checkpoint, self.undo_id(self.prepare("gc", "run", "--folder", self.uri(self.cp1), "--older-than", "1d", "--holdfast"))

    def test_a_purge_keeps_a_retained_checkpoint_that_is_in_the_trash(self):
        for name, in_bucket in (("kubernetes", False), ("zookeeper", True)):
            self.reset(in_bucket=in_bucket)
            checkpoint, run = self.expire_without_naming_its_source(store := getattr(self, name))
            for target in ([run], [self.uri(self.cp1), "--older-than", "0s"]):
                self.check(self.holdfast("gc", "purge", *target, *store.options).code in (5, 8), "the purge did not keep the trash")
            self.prepare("undo", run)
            self.assert_intact(checkpoint)

    def test_a_purge_keeps_a_restore_path_that_is_in_the_trash(self):
        checkpoint, run = self.expire_without_naming_its_source()
        self.kubernetes.add("green", JOB_B, GRAPH, flink_format.job_graph("green", claims=self.uri(checkpoint)), "abcdef123456")
        result = self.holdfast("gc", "purge", run, *self.kubernetes.options)
        self.check(result.code == 5 and checkpoint in result.output, "the purge did not name the needed file")

    def test_a_purge_keeps_the_shared_file_of_a_checkpoint_in_another_trash(self):
        directory = f"{self.cp1}/{JOB_A}"
        checkpoint = self.checkpoint(directory, 1, [self.state_file(f"{directory}/shared")])
        self.store_job(self.kubernetes, "blue", JOB_A, checkpoint)
        self.clock.advance(wall=3 * DAY)
        deletion = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
        sweep = self.undo_id(self.prepare("gc", "run", directory, "--ended"))
        shutil.rmtree(directory, ignore_errors=True)
        self.check(self.holdfast("gc", "purge", sweep, *self.kubernetes.options).code == 8, "the purge did not keep the trash")
        for run in (sweep, deletion):
            self.prepare("undo", run)
        self.assert_intact(checkpoint)

    def test_a_purge_reads_a_cancelled_claimer_on_another_kind_of_storage(self):
        self.reset(in_bucket=True)
        garbage, run = self.sweep()
        mounted = f"{self.sandbox.work}/mounted"
        session = self.daemon.lead("late", f"file:{mounted}", self.uri(self.storage.ha_directory), "first")
        session.call("PUT", f"/graphs/{JOB_B}", flink_format.job_graph("late"))
        os.makedirs(f"{mounted}/{JOB_B}/chk-6")
        with open(f"{mounted}/{JOB_B}/chk-6/_metadata", "wb") as file:
            file.write(flink_format.metadata(6, f"file:{mounted}/{JOB_B}/chk-6/private", [self.uri(garbage[0])]))
        for number, uri in (5, self.uri(f"{self.job_directory}/chk-5")), (6, f"file:{mounted}/{JOB_B}/chk-6"):
            session.add_checkpoint(JOB_B, Pointer(number, uri, True), 1, 1)
        session.end_job(JOB_B, True)
        session.close()
        self.check(self.holdfast("gc", "purge", run).code == 5, "the purge did not keep the trash")
        self.prepare("undo", run)
        self.assert_exist(*garbage)

    def test_a_purge_keeps_what_an_unreadable_checkpoint_may_reference(self):
        garbage, run = self.sweep()
        checkpoint = self.checkpoint(f"{self.cp2}/{JOB_B}", 9, garbage[:1])
        self.store_job(self.kubernetes, "late", JOB_B, checkpoint)
        self.storage.write(f"{checkpoint}/_metadata", b"corrupt")
        result = self.holdfast("gc", "purge", run, *self.kubernetes.options)
        self.check(result.code == 8 and "default/late" in result.output, "the purge did not keep the trash")
        result = self.prepare("gc", "purge", run, *self.kubernetes.options, "--unrelated", "default/late")
        self.check("not checked: cluster default/late" in result.output and "deleted 3 file(s)" in result.output, "--unrelated has no effect")

    def test_a_purge_deletes_nothing_if_a_named_source_cannot_be_read(self):
        garbage, run = self.sweep()
        self.check(self.holdfast("gc", "purge", run, *self.zookeeper.options, "--zookeeper-root", "/missing").code != 0, "the purge succeeded")
        self.prepare("undo", run)
        self.assert_exist(*garbage)

    def test_a_purge_deletes_an_unused_merged_file_whatever_the_spelling_of_its_directory(self):
        merged = f"{self.cp1}/{JOB_A}/shared/job_{JOB_A}_op_1"
        segment = self.state_file(merged)
        _, run = self.sweep()
        self.assert_deleted(segment)
        job = PluginJob(self, "late", JOB_A, self.cp1)
        checkpoint = f"{job.directory}/chk-9"
        linked = self.uri(merged).replace(self.storage.root, self.storage.link)
        self.storage.write(f"{checkpoint}/_metadata", flink_format.metadata(9, self.uri(self.state_file(checkpoint)), [], linked))
        job.register(checkpoint)
        self.check(self.holdfast("gc", "purge", run).code == 0, "the purge failed")

    def test_a_blocked_purge_promises_no_date(self):
        needed, held = self.sweep()
        PluginJob(self, "late", JOB_B, self.cp2).complete(9, needed[:1])
        for days in 0, 8:
            self.wait(days * DAY)
            for selection in (held,), ("--folder", self.cp1, "--older-than", "0s"):
                self.assertIn("\nFreed 0 B. The trash still holds 108 B, which cannot be purged yet.\n", self.holdfast("gc", "purge", *selection).output)
        self.sweep()
        self.assertRegex(self.holdfast("gc", "purge", held).output, "holds 108 B, which cannot .* holds another 144 B until .* keeps it until")

    def test_a_purge_prints_no_date_that_has_passed(self):
        (_, first), _ = self.sweep(), self.sweep()
        self.wait(8 * DAY)
        for selection in ("--folder", self.cp1, "--older-than", "30d"), (first,):
            self.assertRegex(self.prepare("gc", "purge", *selection).output, r"`holdfast gc purge [^`]*`\.\n")

    def test_a_purge_deletes_the_other_runs(self):
        needed, held = self.sweep()
        self.sweep()
        PluginJob(self, "late", JOB_B, self.cp2).complete(9, needed[:1])
        self.wait(8 * DAY)
        self.holdfast("gc", "purge", "--folder", self.cp1)
        runs = {path.split("/trash/")[1].split("/")[0] for path in self.storage.snapshot() if "/trash/" in path}
        self.check(runs == {held}, f"the trash has the runs {runs}")

    def test_a_purge_deletes_a_file_whose_name_is_in_use_again(self):
        garbage, run = self.sweep()
        self.storage.write(garbage[0], b"another file")
        PluginJob(self, "late", JOB_B, self.cp2).complete(9, garbage[:1])
        self.check(self.holdfast("gc", "purge", run).code == 0, "the purge failed")

    def test_the_daemon_keeps_a_file_in_its_trash_that_a_job_needs(self):
        self.reset(policy="clean", interval="1h")
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        shared = job.shared_file()
        job.complete_later(2)
        self.run_daemon_for(3 * HOUR)
        require(not os.path.exists(shared), "the daemon did not sweep")
        checkpoint = PluginJob(self, "late", JOB_B, self.cp2).complete(9, [shared])
        self.clock.advance(wall=30 * DAY)
        self.run_daemon_for(3 * HOUR)
        self.holdfast("gc", "undo", os.listdir(f"{self.cp1}/.holdfast/plans")[0], "--folder", self.cp1)
        self.assert_intact(checkpoint)


class Trash(TrashScenario):
    def test_control_undo_of_a_sweep(self):
        garbage, run = self.sweep()
        self.check(self.holdfast("undo", run).code == 0, "the undo failed")
        self.assert_exist(*garbage)

    def test_undo_on_another_host(self):
        garbage = self.add_garbage()
        with self.storage.mounted_elsewhere() as mount:
            run = self.undo_id(self.prepare("gc", "run", "--job-folder", self.job_directory.replace(self.storage.root, mount)))
        result = self.holdfast("gc", "undo", run, "--job-folder", self.job_directory)
        self.assert_exist(*garbage)
        self.check(result.code == 0, "the undo failed")

    def test_purge_of_a_copy(self):
        garbage, run = self.sweep()
        copy = shutil.copytree(self.cp1, f"{self.sandbox.work}/copy")
        self.clock.advance(wall=8 * DAY)
        self.holdfast("gc", "purge", "--folder", copy)
        self.holdfast("undo", run)
        self.assert_exist(*garbage)

    def test_undo_of_a_deletion_after_a_sweep(self):
        """The sweep permanently deletes the shared file of the checkpoint in the trash, unless it counts that checkpoint as a root."""
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 4, [self.state_file(f"{self.cp1}/{JOB_A}/shared")])
        self.add_garbage()
        deletion = self.undo_id(self.prepare("checkpoints", "delete", checkpoint))
        self.holdfast("gc", "run", "--job-folder", self.job_directory, "--delete")
        if self.holdfast("undo", deletion).code == 0:
            self.assert_intact(checkpoint)

    def test_undo_fails_if_a_later_run_has_the_exclusive_file(self):
        """The first run moves only _metadata, as a retention does while another job may use the directory."""
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 4)
        _, exclusive = self.storage.checkpoint_files(checkpoint)
        os.rename(exclusive, aside := f"{self.sandbox.work}/aside")
        deletion = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
        os.renames(aside, f"{self.cp1}/.holdfast/trash/20300101T000000Z-abcd{exclusive.removeprefix(self.cp1)}")
        result = self.holdfast("undo", deletion)
        self.check(result.code == 5 and os.path.basename(exclusive) in result.output, "the undo did not report the missing file")

    def test_undo_fails_if_a_later_run_has_removed_the_exclusive_file(self):
        job, tree = ("--job-folder", f"{self.cp1}/{JOB_A}", "--ended"), ("--folder", self.storage.root, "--no-ha", "--older-than", "1d")
        for in_bucket, scope, directory, *options in (False, *job, "--delete"), (False, *tree), (False, *tree, "--delete"), (True, *job, "--delete"):
            self.reset(in_bucket=in_bucket)
            checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 4)
            _, exclusive = self.storage.checkpoint_files(checkpoint)
            os.rename(exclusive, aside := f"{self.sandbox.work}/aside")
            deletion = self.undo_id(self.prepare("checkpoints", "delete", self.uri(checkpoint), "--ended"))
            os.renames(aside, exclusive)
            self.clock.advance(wall=2 * DAY)
            self.prepare("gc", "run", scope, self.uri(directory), *options)
            self.assert_deleted(exclusive)
            self.check(self.holdfast("undo", deletion).code == 5, "the undo did not fail")

    def test_undo_restores_the_rest_and_fails_if_no_plan_explains_a_missing_file(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 4)
        metadata, exclusive = self.storage.checkpoint_files(checkpoint)
        os.remove(exclusive)
        result = self.holdfast("undo", self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended")))
        self.check(result.code == 5 and os.path.basename(exclusive) in result.output, "the undo did not report the missing file")
        self.assert_exist(metadata)

    def test_undo_agrees_with_verify_on_a_corrupt_file(self):
        damages = ((lambda path: os.truncate(path, 3), "too short"), (lambda path: self.storage.write(path, b"x" * 99), "too long"),
                   (lambda path: self.storage.write(path, bytes(36)), "zeros"), (lambda path: self.storage.write(path, b"x" * 18 + bytes(18)), "zeros"))
        for storage, (damage, problem) in (*(({}, each) for each in damages), ({"in_bucket": True}, damages[0]), ({"in_hdfs": True}, damages[0])):
            self.sandbox.reset({}, **storage)
            shared = self.state_file(f"{self.cp1}/{JOB_A}/shared")
            checkpoint = self.uri(self.checkpoint(f"{self.cp1}/{JOB_A}", 4, [shared]))
            run = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
            damage(shared)
            undone = self.holdfast("undo", run)
            self.check(undone.code == self.holdfast("checkpoints", "verify", checkpoint).code == 10 and problem in undone.output, "undo and verify disagree")

    def test_undo_verifies_a_checkpoint_on_another_mount(self):
        shared = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        run = self.undo_id(self.prepare("checkpoints", "delete", self.checkpoint(f"{self.cp1}/{JOB_A}", 4, [shared]), "--ended"))
        os.truncate(shared, 3)
        with self.storage.mounted_elsewhere() as root:
            self.check(self.holdfast("undo", run, "--folder", f"{root}/cp1").code == 10, "the truncated file was not reported")

    def test_undo_fails_for_a_checkpoint_with_a_file_that_is_not_mounted(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 4, [f"{self.sandbox.work}/unmounted/cp/{JOB_B}/shared/file"])
        run = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
        codes = [self.holdfast(*command).code for command in (("undo", run), ("checkpoints", "verify", checkpoint), ("undo", run))]
        self.assertEqual(codes, [8] * 3, self.explain("undo and verify disagree"))

    def test_undo_fails_for_a_checkpoint_with_a_file_on_another_storage(self):
        checkpoint = f"{self.cp1}/{JOB_A}/chk-4"
        self.storage.write(f"{checkpoint}/_metadata", flink_format.metadata(4, self.uri(self.state_file(checkpoint)), [f"unsupported://other/cp/{JOB_B}/shared/file"]))
        run = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
        for _ in range(2):
            result = self.holdfast("undo", run)
            self.check(result.code == 8 and "not checked" in result.output, "the undo did not report the unread storage")
        self.assert_exist(f"{checkpoint}/_metadata")

    def test_undo_verifies_a_file_on_another_storage_that_is_configured(self):
        self.reset(in_bucket=True)  # each command then has --config
        shared = self.state_file(f"{self.cp1}/{JOB_B}/shared")
        checkpoint = f"{self.sandbox.work}/local/{JOB_A}/chk-4"
        self.storage.write(f"{checkpoint}/_metadata", flink_format.metadata(4, self.state_file(checkpoint), [self.uri(shared)]))
        run = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
        self.check(self.holdfast("undo", run).code == 0, "the undo did not read the bucket")
        os.remove(shared)
        self.check(self.holdfast("undo", run).code == 5, "the missing file was not reported")

    def test_a_copy_that_has_lost_a_file_does_not_hold_the_original_in_the_trash(self):
        """A job had claimed the copy, and Flink has deleted the copy but not that job's subsumed checkpoint."""
        original = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        self.clock.advance(wall=3 * DAY)
        self.checkpoint(f"{self.cp1}/{JOB_A}", 4)
        run = self.undo_id(self.prepare("gc", "run", "--job-folder", f"{self.cp1}/{JOB_A}", "--ended"))
        self.checkpoint(f"{self.cp2}/{JOB_B}", 9, [f"{self.cp1}/{'c' * 32}/chk-3/files/{'0' * 16}/{os.path.basename(original)}"])
        self.check(self.holdfast("gc", "purge", run).code == 0, "the trash was kept")

    def test_a_purge_names_the_remedy_for_an_object_that_a_crash_has_left(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 4)
        run = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
        self.storage.write(f"{self.storage.ha_directory}/orders/checkpoints_{JOB_A}/checkpoint-4-{'0' * 12}-1-{'0' * 8}",
                           flink_format.completed_checkpoint(4, self.uri(checkpoint), self.clock.now_ms(), True))
        self.clock.advance(wall=8 * DAY)
        result = self.holdfast("gc", "purge", run)
        self.check(result.code == 5 and "gc run --ha-folder" in result.output, "the purge did not name the remedy")
        self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast", "--sole")
        self.check(self.holdfast("gc", "purge", run).code == 0, "the remedy does not work")

    def test_undo_refuses_without_the_mount_of_the_changelog(self):
        volume = f"{self.sandbox.work}/volume"
        garbage = [self.state_file(f"{volume}/{JOB_A}/dstl"), self.state_file(f"{self.cp1}/{JOB_A}/shared")]
        self.clock.advance(wall=3 * DAY)
        self.checkpoint(f"{self.cp1}/{JOB_A}", 4)
        run = self.undo_id(self.prepare("gc", "run", "--job-folder", f"{self.cp1}/{JOB_A}", "--changelog-folder", f"{volume}/{JOB_A}", "--ended"))
        with self.storage.hidden(volume):
            self.assertEqual(self.holdfast("undo", run).code, 8, self.explain(""))
            self.assert_deleted(*garbage)
        self.prepare("undo", run)
        self.assert_exist(*garbage)

    def test_the_undo_of_a_cleanup_refuses_without_the_mount_of_its_files(self):
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        for _ in range(2):
            self.attempt("orphans", "list", "--kubernetes", "-A")
            self.clock.advance(wall=2 * DAY)
        run = self.undo_id(self.prepare("orphans", "clean", "default/orders", "--kubernetes"))
        with self.storage.hidden(self.storage.ha_directory):
            os.mkdir(self.storage.ha_directory)  # the mount point
            self.assertEqual((self.holdfast("undo", run).code, self.kubernetes.jobs("orders")), (8, {}), self.explain(""))
            os.rmdir(self.storage.ha_directory)
        self.prepare("undo", run)

    def test_undo_after_a_purge_that_was_killed(self):
        for number in itertools.count(1):
            self.reset()
            garbage, run = self.sweep()
            self.clock.advance(wall=8 * DAY)
            purge = self.holdfast("gc", "purge", "--folder", self.cp1, fault=Fault("kill", number, "unlink"))
            if self.holdfast("undo", run).code == 0:
                self.assert_exist(*garbage)
            if not purge.fault_hit:
                break
        require(number > 1, "the purge was never killed")


class Figures(TrashScenario):
    """Each file of the plans has 36 bytes."""

    def sweep_while_a_file_vanishes(self, *options):
        garbage = self.add_garbage()
        command = "gc", "run", "--job-folder", self.uri(self.job_directory), *options
        if not self.storage.is_remote:
            return self.run_paused(command, Fault("stop", 1, "rename"), lambda: os.remove(garbage[0]))

        def remove_once_planned(_):
            plans = glob.glob(f"{self.sandbox.state_directory('alice')}/**/plans/*/plan", recursive=True, include_hidden=True)
            if os.path.exists(garbage[0]) and any(os.path.basename(garbage[0]).encode() in read(plan) for plan in plans):
                os.remove(garbage[0])

        self.sandbox.bucket.server.before_request = remove_once_planned
        try:
            result = self.prepare(*command)
        finally:
            self.sandbox.bucket.server.before_request = None
        require(": 3 files (108 B)" in result.output, self.explain("the file vanished before it was planned"))
        return result

    def status(self):
        runs = json.loads(self.prepare("gc", "status", "--folder", self.uri(self.cp1), "-o", "json").output)["plans"]
        return [(run["files"], run["bytes"]) for run in runs]

    def assert_reported(self, run, files, size):
        """The ways to empty the trash agree with `gc status`."""
        self.assertEqual(self.status(), [(files, size)], self.explain(""))
        self.assertIn(f"holds {size} B ", self.prepare("gc", "purge", "--folder", self.uri(self.cp1)).output)
        self.storage.snapshot()  # gives the plan its simulated modification time
        self.clock.advance(wall=8 * DAY)
        summary = rf": {files} files? \({size} B\)"
        self.assertRegex(self.attempt("prune", self.uri(self.cp1), "--holdfast", "--dry-run", user="bob").output, f"Delete permanently{summary}")
        purged = self.prepare("gc", "purge", run, "--folder", self.uri(self.cp1)).output
        self.assertRegex(purged, f"Delete permanently{summary}")
        self.assertRegex(purged, f"(Freed|Deleted) {size} B")

    def test_a_file_that_has_vanished_is_not_counted(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            self.assert_reported(self.undo_id(self.sweep_while_a_file_vanishes()), 2, 72)
            self.assertEqual(self.status(), [(2, 72)])

    def test_an_undo_does_not_announce_a_file_that_has_vanished(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            self.assertIn("from the trash: 2 files (72 B)", self.prepare("undo", self.undo_id(self.sweep_while_a_file_vanishes())).output)
            self.assertEqual(self.status(), [(2, 72)])

    def test_a_permanent_deletion_does_not_free_a_file_that_has_vanished(self):
        self.reset(in_bucket=True)
        self.assertRegex(self.sweep_while_a_file_vanishes("--delete").output, "(Freed|Deleted) 72 B")
        self.assertEqual(self.status(), [(2, 72)])

    def test_a_file_that_was_recovered_is_not_counted(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            garbage = self.add_garbage()
            run = self.undo_id(self.prepare("gc", "run", "--job-folder", self.uri(self.job_directory)))
            checkpoint = self.checkpoint(self.job_directory, 9, garbage[:1])
            self.prepare("recover", JOB_A, "--storage", self.uri(self.cp1), "--yes")
            self.assert_intact(checkpoint)
            self.assert_reported(run, 2, 72)


class NoChange(TrashScenario):
    def test_dry_run_locks_the_daemon_out(self):
        """The daemon rejects a .holdfast directory of another user, so a dry run must not create it."""
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        subsumed = job.complete(1)
        job.complete(2)
        before = self.storage.snapshot()
        self.prepare("gc", "run", "orders", JOB_A, "--dry-run")
        self.check(self.storage.snapshot() == before and not os.path.exists(f"{self.cp1}/.holdfast"), "the dry run wrote to the checkpoint directory")
        self.wait(2 * HOUR)
        self.assert_deleted(f"{subsumed}/_metadata")

    def test_exit_code_when_nothing_was_done(self):
        garbage = self.add_garbage()
        older = self.checkpoint(self.job_directory, 4)
        sweep, delete = ("gc", "run", "--job-folder", self.job_directory), ("checkpoints", "delete", older)
        for command in (sweep, delete):
            self.check(self.attempt(*command, confirm=False).code != 0, "a command that was not confirmed exits with 0")
        self.assert_exist(*garbage, f"{older}/_metadata")
        self.check(self.attempt("checkpoints", "delete", f"{self.job_directory}/chk-3").code != 0, "deleting a missing checkpoint exits with 0")
        self.storage.write(f"{self.cp1}/{JOB_B}/chk-9/_metadata", b"")  # an unreadable checkpoint of another job
        if self.holdfast(*delete).code == 0:
            self.assert_deleted(f"{older}/_metadata")
        if self.holdfast(*sweep).code == 0:
            self.assert_deleted(*garbage)
