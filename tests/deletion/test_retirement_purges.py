"""No purge empties a part of the trash of `clusters delete --with-files` while a daemon can still undo that deletion."""
import glob
import itertools
import json
import os
from pathlib import Path

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import Pointer
from tests.deletion.programs import Fault
from tests.deletion.sandbox import CRON
from tests.deletion.scenario import JOB_A, PluginJob
from tests.deletion.storage import read
from tests.deletion.test_retired_files import WithFiles

MONTH = {"trash.keep": "30d"}


class RetirementPurges(WithFiles):
    def use_store(self, name, settings=None):
        self.sandbox.restart_daemon({"store": f"file://{self.sandbox.work}/{name}", "gc.policy": "report", "trash.keep": "7d", **(settings or {})})
        self.daemon.run_timers(21, rounds=2)
        self.storage.snapshot()

    def retire(self, settings=None, in_bucket=False):
        self.reset(in_bucket=in_bucket)
        self.use_store("store", settings)
        self.cluster()
        self.daemon.run_timers(21, rounds=2)
        self.before = self.user_files()
        self.deletion = self.undo_id(self.prepare(*self.line()))
        self.storage.snapshot()

    def user_files(self):
        return {path: data for path, data in self.files().items() if "blob_holdfast-" not in path}

    def purges(self, *options):
        """One for each directory of the deletion. Only `--holdfast` names the daemon."""
        user = "alice" if "--holdfast" in options else CRON
        return [self.attempt("gc", "purge", "--folder", self.uri(each), *options, user=user) for each in (self.cp1, self.storage.ha_directory, self.mirror)]

    def codes(self, *options):
        return [each.code for each in self.purges(*options)]

    def in_trash(self):
        return [path for path in self.storage.snapshot() if "/.holdfast/trash/" in path]

    def undo(self):
        self.assertEqual(self.holdfast("undo", self.deletion).code, 0, self.explain("the undo failed"))
        self.assertEqual(self.user_files(), self.before)

    def marks(self):
        return glob.glob(f"{self.storage.root}/**/.holdfast/plans/*/retirement", recursive=True)

    def restore(self):
        self.prepare("backup", f"{self.sandbox.work}/backup")
        self.prepare("restore", f"{self.sandbox.work}/backup", "--to", f"file://{self.sandbox.work}/restored")

    def run_id(self):
        return json.loads(read(self.marks()[0]))["run"]

    def test_a_purge_needs_the_daemon_of_the_deletion_at_any_age(self):
        for in_bucket, sources in itertools.product((False, True), ((), ("--holdfast",))):
            self.retire(in_bucket=in_bucket)
            self.use_store("other")
            self.assertEqual(self.codes("--older-than", "0s", *sources), [8] * 3, self.explain(""))
            self.clock.advance(wall=29 * DAY)
            self.assertEqual(self.codes(*sources), [8] * 3, self.explain(""))
            self.use_store("store", MONTH)
            self.undo()

    def test_a_cluster_without_an_unfinished_job_is_kept_too(self):
        self.use_store("store", MONTH)
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1, [job.shared_file()])
        job.cancel()
        job.suspend()
        self.clock.advance(wall=1)
        self.before = self.user_files()
        self.deletion = self.undo_id(self.prepare("clusters", "delete", "orders", "--with-files"))
        self.storage.snapshot()
        self.clock.advance(wall=8 * DAY)
        self.refused(5, self.deletion, "gc", "purge", "--folder", self.cp1, "--holdfast")
        self.use_store("other")
        self.refused(8, "--ended-store", "gc", "purge", "--folder", self.cp1, "--holdfast")
        self.use_store("store", MONTH)
        self.undo()

    def test_prune_and_a_purge_of_the_run_wait_too(self):
        self.retire(MONTH)
        self.use_store("other")
        self.clock.advance(wall=8 * DAY)
        self.refused(8, "--ended-store", "gc", "purge", self.run_id(), "--folder", self.mirror)
        self.refused(8, "--ended-store", "prune", self.uri(self.storage.root), "--holdfast")
        self.use_store("store", MONTH)
        self.undo()

    def test_a_purge_with_the_daemon_keeps_the_mirror_until_the_deletion_has_expired(self):
        self.retire(MONTH)
        self.clock.advance(wall=8 * DAY)
        self.assertEqual(self.codes("--holdfast"), [5] * 3, self.explain(""))
        self.undo()

    def test_a_token_of_another_team_sees_the_deletion_too(self):
        self.retire()
        access, token = f"{self.sandbox.work}/access", f"{self.sandbox.work}/team.token"
        Path(access).write_text("ops admin * token ops-token-0123456789\nteam admin default/billing token team-token-0123456789\n", "utf-8")
        Path(token).write_text("team-token-0123456789", "utf-8")
        self.addCleanup(setattr, self.daemon, "token", "")
        self.daemon.token = "ops-token-0123456789"
        self.sandbox.restart_daemon({"security.access-file": access})
        self.assertEqual(self.codes("--older-than", "0s", "--holdfast", "--token-file", token), [5] * 3, self.explain(""))

    def test_a_restored_store_keeps_the_files_of_its_copy_of_the_deletion(self):
        self.retire()
        self.restore()
        self.use_store("restored", MONTH)
        self.clock.advance(wall=8 * DAY)
        self.assertEqual(self.codes("--holdfast"), [5] * 3, self.explain(""))
        self.undo()

    def test_a_lower_trash_keep_releases_the_files_for_a_purge_with_the_daemon(self):
        self.retire(MONTH)
        self.use_store("store")
        self.expire()
        self.assertEqual((self.codes("--holdfast"), self.in_trash()), ([0] * 3, []), self.explain(""))

    def test_a_purge_on_the_original_daemon_keeps_the_files_for_a_restored_store(self):
        for in_bucket in False, True:
            self.retire(in_bucket=in_bucket)
            self.restore()
            self.use_store("restored", MONTH)
            self.use_store("store")
            self.expire()
            self.assertEqual(self.codes("--holdfast"), [8] * 3, self.explain(""))
            self.use_store("restored", MONTH)
            self.undo()

    def test_a_new_deployment_on_another_daemon_does_not_keep_the_mirror(self):
        self.retire()
        self.use_store("other")
        self.storage.write(self.own_jar + "-new", b"a jar")
        PluginJob(self, "orders", JOB_A, self.cp2).suspend()
        self.daemon.run_timers(21, rounds=2)
        self.use_store("store")
        self.expire()
        self.assertEqual(self.codes("--holdfast")[2], 0, self.explain(""))

    def test_the_advice_for_a_lost_store_frees_the_space(self):
        self.retire()
        lost = self.daemon.get("/v1/status")["store_id"]
        self.restore()
        self.use_store("restored")
        self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast", "--ended-store", lost)
        self.storage.snapshot()
        self.assertEqual(self.codes("--holdfast", "--ended-store", lost, "--older-than", "0s"), [5] * 3, self.explain(""))
        self.expire()
        self.assertIn(f"--ended-store {lost}", self.purges("--holdfast")[0].output)
        self.assertEqual(self.codes("--holdfast", "--ended-store", "5" * 32), [8] * 3, self.explain(""))
        self.assertEqual(self.codes("--holdfast", "--ended-store", lost[:8]), [2] * 3, self.explain(""))
        self.assertEqual((self.codes("--holdfast", "--ended-store", lost), self.in_trash()), ([0] * 3, []), self.explain(""))

    def test_another_daemon_keeps_the_checkpoints_that_a_partial_undo_has_restored(self):
        self.retire({"trash.keep": "90d"})
        self.prepare("undo", self.run_id(), "--folder", self.cp1)
        self.storage.snapshot()
        self.use_store("other")
        self.clock.advance(wall=40 * DAY)
        self.holdfast("prune", self.uri(self.storage.root), "--holdfast", "--older-than", "30d", "--yes")
        self.assert_intact(self.retained)

    def test_a_purge_after_a_partial_undo_does_not_block_the_undo(self):
        for directory in "cp1", "mirror/default":
            self.retire()
            self.prepare("undo", self.run_id(), "--folder", f"{self.storage.root}/{directory}")
            self.storage.snapshot()
            self.assertEqual(sorted(self.codes("--holdfast", "--older-than", "0s")), [0, 5, 5], self.explain(""))
            self.undo()

    def test_a_purge_after_an_interrupted_deletion_does_not_block_the_undo(self):
        undone = 0
        for call in itertools.count(1, 5):
            self.reset()
            self.cluster()
            self.before = self.user_files()
            if not self.holdfast(*self.line(), fault=Fault("kill", call)).fault_hit:
                break
            self.storage.snapshot()
            for self.deletion in self.trash():
                self.assertEqual(self.codes("--holdfast", "--older-than", "0s"), [5] * 3, self.explain(""))
                self.undo()
                undone += 1
        self.assertGreater(undone, 2)

    def test_a_pending_discard_does_not_block_the_purge(self):
        for policy in "off", "report":
            self.reset(policy)
            job, now = PluginJob(self, "orders", JOB_A, self.cp1), self.clock.now_ms()
            for number in 1, 2:
                checkpoint = self.uri(self.checkpoint(job.directory, number))
                object_ = f"{self.storage.ha_directory}/orders/checkpoints_{JOB_A}/checkpoint-{number}-0123456789ab-3-0000000{number}"
                self.storage.write(object_, flink_format.completed_checkpoint(number, checkpoint, now, True))
                job.session.add_checkpoint(job.id, Pointer(number, checkpoint, True, object=self.uri(object_)), now, now)
            job.suspend()
            self.clock.advance(wall=1)
            self.prepare("clusters", "delete", "orders", "--with-files")
            self.storage.snapshot()
            self.expire()
            self.assertEqual((self.codes("--holdfast")[:2], self.in_trash()), ([0, 0], []), self.explain(""))
            self.run_daemon_for(3 * HOUR)
            self.assertEqual(len(self.daemon.get("/v1/roots")["roots"]), policy == "off", self.daemon.get("/v1/gc/jobs"))

    def test_the_cluster_is_restored_if_an_older_version_has_purged_the_mirror(self):
        self.retire()
        os.remove(next(each for each in self.marks() if each.startswith(self.mirror)))
        self.assertEqual(self.codes("--holdfast", "--older-than", "0s"), [5, 5, 0], self.explain(""))
        self.assertEqual((self.holdfast("undo", self.deletion).code, list(self.daemon.jobs("orders"))), (10, [JOB_A]), self.explain(""))
        self.assert_intact(self.retained)

    def test_a_corrupt_note_or_one_of_an_older_version_is_purged_only_by_its_id(self):
        for is_corrupt in False, True:
            self.retire(MONTH)
            run = self.run_id()
            for mark in self.marks():
                Path(mark).write_text("{" if is_corrupt else json.dumps({key: json.loads(read(mark))[key] for key in ("trash", "run", "directories")}), "utf-8")
            self.storage.snapshot()
            self.clock.advance(wall=6 * DAY)
            self.assertEqual(self.codes("--older-than", "0s") + self.codes(run), [8] * 6, self.explain(""))
            self.clock.advance(wall=2 * DAY)
            refused = self.purges()
            self.assertEqual([each.code for each in refused], [8] * 3, self.explain(""))
            self.assertIn(f"`holdfast gc purge {run} --folder DIR`", refused[0].output)
            self.assertEqual(self.codes(run, "--holdfast"), [5] * 3, self.explain(""))
            self.clock.advance(wall=23 * DAY)
            self.expire()
            self.daemon.run_timers(21, rounds=2)
            self.assertEqual((self.codes(run), self.in_trash()), ([0] * 3, []), self.explain(""))

    def test_a_store_from_before_a_prune_keeps_the_jar_of_its_job(self):
        self.use_store("store")
        self.cluster()
        self.restore()
        self.prepare("clusters", "delete", "orders")
        self.expire()
        self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast", "--sole")
        self.assert_deleted(self.own_jar)
        self.use_store("restored")
        for store in "store", "new":  # with the second, only the search finds the record
            self.use_store(store)
            self.assertEqual(self.codes("--holdfast", "--older-than", "0s")[1], 8, self.explain(store))
            self.assertIn(os.path.basename(self.own_jar), map(os.path.basename, self.in_trash()))
