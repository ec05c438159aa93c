"""prune combines the retention, the HA leftovers and the purge of old trash in one plan."""
import json
import os

from tests.deletion.clock import DAY, HOUR
from tests.deletion.programs import USAGE_ERROR, Fault
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_contexts import JOB_C, JOB_D, MONTH, Installation


class Prune(Installation):
    def leftover(self, cluster="billing", name="completedCheckpoint0123456789ab"):
        path = f"{self.storage.ha_directory}/{cluster}/{name}"
        self.storage.write(path, b"no HA metadata references this file")
        return path

    def fill_with_leftovers(self):
        self.leftovers = [self.leftover(), self.jar("orders", "job_" + "e" * 32)]
        self.needed = [self.jar("orders", f"job_{JOB_A}"), self.jar("billing", f"job_{JOB_B}"), self.jar("unknown", "job_" + "f" * 32)]
        self.fill()
        self.save_context()

    def user_files(self):
        return {path: data for path, data in self.storage.snapshot().items() if "/.holdfast/" not in path}

    def trash(self):
        """The listing also dates the files of the last run, which do not age until then."""
        return [path for path in self.storage.snapshot() if "/trash/" in path]

    def test_one_run_and_one_undo_cover_checkpoints_and_leftovers(self):
        for in_bucket in (False, True):
            self.reset(in_bucket=in_bucket)
            self.fill_with_leftovers()
            before = self.user_files()
            done = self.shell(f"holdfast prune {MONTH} --yes")
            self.check(done.code == 0 and len(done.undo_ids) == 1, "the run did not succeed with one ID")
            self.assert_only_the_ended_job_is_deleted()
            self.assert_deleted(*self.leftovers)
            self.assert_exist(*self.needed)
            self.succeeds("holdfast checkpoints verify billing")
            self.succeeds(self.printed(done.output, "(?:gc )?undo"), "colleague")
            self.assertEqual(self.user_files(), before)

    def test_the_command_that_usage_prints(self):
        self.fill_with_leftovers()
        self.succeeds(self.printed(self.succeeds(f"holdfast usage {MONTH}"), "prune") + " --yes", "colleague")
        self.assert_only_the_ended_job_is_deleted()
        self.assert_deleted(*self.leftovers)

    def test_it_purges_the_trash_after_seven_days_whatever_the_retention(self):
        self.fill_with_leftovers()
        self.succeeds(f"holdfast prune {MONTH} --yes")
        trash = self.trash()
        self.clock.advance(wall=6 * DAY)
        self.succeeds("holdfast prune --older-than 0s --yes")
        self.assertEqual(self.trash(), trash)
        self.clock.advance(wall=2 * DAY)
        result = json.loads(self.succeeds(f"holdfast prune {MONTH} --yes -o json 2>/dev/null"))
        self.assertEqual((result["performed"], result["storage"][0]["purge"]["files"], self.trash()), (True, len(trash), []))

    def test_nothing_changes_without_confirmation(self):
        self.job_in(self.cp2, "1" * 32)
        self.fill_with_leftovers()
        self.succeeds(f"holdfast gc run {self.cp2} {MONTH} --yes")
        self.assertEqual(len(self.trash()), 3)
        self.clock.advance(wall=8 * DAY)
        before = self.storage.snapshot()
        plan = json.loads(self.succeeds(f"holdfast prune {MONTH} --dry-run --yes -o json 2>/dev/null"))["storage"][0]
        self.assertEqual((plan["delete"]["files"], plan["purge"]["files"]), (3 + len(self.leftovers), 3))
        unattended = self.shell(f"holdfast prune {MONTH}")
        self.assertRegex(unattended.output, r"trash: 5 files.*\n.*permanently: 3 files")
        self.assertEqual([unattended.code, self.shell(f"holdfast prune {MONTH} --yes --apply").code], [USAGE_ERROR] * 2)
        self.assertEqual(self.storage.snapshot(), before)

    def test_a_run_without_garbage_records_its_ha_services(self):
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.succeeds(f"holdfast prune {self.root} --older-than 30d --holdfast --endpoint {self.endpoint} --yes")
        self.clock.advance(wall=40 * DAY)
        self.assertEqual(self.shell(f"holdfast prune {self.root} --older-than 30d --no-ha --yes").code, 5)

    def test_ha_files_refute_the_statement_that_there_is_no_ha_service(self):
        jar, ended = self.jar("orders", "job_" + "e" * 32), self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.clock.advance(wall=40 * DAY)
        self.assertEqual(self.shell(f"holdfast prune {self.root} {MONTH} --no-ha --yes").code, 5)
        self.assert_exist(jar, f"{ended}/_metadata")

    def test_it_requires_the_ha_services_and_a_storage(self):
        self.fill()
        self.assertEqual(self.shell(f"holdfast prune {MONTH} --no-ha --yes").code, USAGE_ERROR)
        self.save_context(f"--endpoint {self.endpoint}")
        for directories in ("", self.root, f"{self.root} {self.cp1} --holdfast"):
            self.assertEqual(self.shell(f"holdfast prune {directories} {MONTH} --yes").code, USAGE_ERROR)
        self.assert_intact(self.ended)

    def test_a_short_retention_keeps_the_files_of_a_starting_job(self):
        self.fill_with_leftovers()
        young = self.leftover(name="submittedJobGraph0123456789ab")
        self.clock.advance(wall=2 * HOUR)
        self.succeeds("holdfast prune --older-than 0s --yes")
        self.assert_exist(young)
        self.assert_deleted(*self.leftovers)

    def test_a_leftover_that_a_job_needs_after_the_plan_is_kept(self):
        self.fill_with_leftovers()
        result = self.run_paused(["prune", self.storage.root, *MONTH.split(), "--holdfast", "--kubernetes", "--zookeeper", self.sandbox.quorum(False), "--yes"],
                                 Fault("stop", 1, "link"), lambda: PluginJob(self, "orders", "e" * 32, self.cp1))
        self.assertEqual(result.code, 5, self.explain(""))
        self.assert_exist(self.leftovers[1])

    def test_trash_that_a_job_needs_is_kept_and_the_rest_is_pruned(self):
        self.fill_with_leftovers()
        self.succeeds(f"holdfast prune {MONTH} --yes")
        self.assertTrue(self.trash())
        self.store_job(self.zookeeper, "late", JOB_D, self.ended)
        leftover = self.leftover(name="completedCheckpointba9876543210")
        self.clock.advance(wall=40 * DAY)
        result = self.shell(f"holdfast prune {MONTH} --yes")
        self.assertIn(result.code, (5, 8), self.explain(""))
        self.succeeds(self.printed(result.output[result.output.index("to restore the file"):], "undo"), "colleague")
        self.assert_intact(self.ended)
        self.assert_deleted(leftover)

    def test_several_directories_have_one_confirmation(self):
        ended = [self.job_in(self.cp1, JOB_C), self.job_in(self.cp2, JOB_D)]
        self.clock.advance(wall=40 * DAY)
        self.save_context("--no-ha", f"{self.cp1} --storage {self.cp2}")
        done = self.shell(f"holdfast prune {MONTH} --yes")
        self.check(done.code == 0 and len(done.undo_ids) == 2 and done.output.count("6 files") == 1, "there is not one plan for both directories")
        self.assertFalse(any(map(os.path.exists, ended)))
