"""No purge empties a part of the trash of `clusters delete --with-files` while a daemon can still undo that deletion."""
import glob
import itertools
import json
import os
import re
import shutil
from pathlib import Path

from tests.deletion.clock import DAY
from tests.deletion.sandbox import CRON
from tests.deletion.scenario import JOB_A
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
        self.prepare("undo", self.deletion)
        self.assertEqual(self.user_files(), self.before)

    def marks(self):
        return glob.glob(f"{self.storage.root}/**/.holdfast/plans/*/retirement", recursive=True)

    def test_a_purge_without_the_daemon_waits_until_the_deletion_has_expired(self):
        for in_bucket, sources, is_undone in itertools.product((False, True), ((), ("--holdfast",)), (True, False)):
            self.retire(MONTH, in_bucket)
            self.use_store("other")
            self.assertEqual(self.codes("--older-than", "0s", *sources), [8] * 3, self.explain(""))
            self.clock.advance(wall=29 * DAY)
            self.assertEqual(self.codes(*sources), [8] * 3, self.explain(""))
            if is_undone:
                self.use_store("store", MONTH)
                self.undo()
            else:
                self.clock.advance(wall=2 * DAY)
                self.assertEqual((self.codes(*sources), self.in_trash()), ([0] * 3, []), self.explain(""))

    def test_prune_and_a_purge_of_the_run_wait_too(self):
        self.retire(MONTH)
        self.use_store("other")
        self.clock.advance(wall=8 * DAY)
        self.refused(8, "may be undone until", "gc", "purge", json.loads(read(self.marks()[0]))["run"], "--folder", self.mirror)
        self.refused(8, "may be undone until", "prune", self.uri(self.storage.root), "--holdfast")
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
        self.prepare("backup", f"{self.sandbox.work}/backup")
        self.prepare("restore", f"{self.sandbox.work}/backup", "--to", f"file://{self.sandbox.work}/restored")
        self.use_store("restored", MONTH)
        self.clock.advance(wall=8 * DAY)
        self.assertEqual(self.codes("--holdfast"), [5] * 3, self.explain(""))
        self.undo()

    def test_a_lower_trash_keep_releases_the_files_for_a_purge_with_the_daemon(self):
        self.retire(MONTH)
        self.use_store("store")
        self.expire()
        self.assertEqual((self.codes("--holdfast"), self.in_trash()), ([0] * 3, []), self.explain(""))

    def test_a_higher_trash_keep_protects_the_files_from_a_purge_without_the_daemon(self):
        for in_bucket, is_undone in itertools.product((False, True), (True, False)):
            self.retire(in_bucket=in_bucket)
            self.use_store("store", MONTH)
            self.clock.advance(wall=8 * DAY)
            self.assertEqual(self.codes(), [8] * 3, self.explain(""))
            if is_undone:
                self.undo()
            else:
                self.clock.advance(wall=22 * DAY)
                self.expire()
                self.daemon.run_timers(21, rounds=2)
                self.assertEqual((self.codes(), self.in_trash()), ([0] * 3, []), self.explain(""))

    def test_a_purge_of_the_mirror_needs_the_daemon_if_the_records_are_not_mounted(self):
        self.retire()
        self.expire()
        shutil.rmtree(self.storage.ha_directory)
        result = self.attempt("gc", "purge", "--folder", self.mirror, user=CRON)
        self.assertEqual((result.code, "/ha/orders/blob" in result.output), (8, True), self.explain(""))
        self.prepare("gc", "purge", "--folder", self.mirror, "--holdfast")

    def test_a_note_of_an_older_version_counts_for_seven_days(self):
        self.retire()
        for mark in self.marks():
            Path(mark).write_text(json.dumps({key: json.loads(read(mark))[key] for key in ("trash", "run", "directories")}), "utf-8")
        self.storage.snapshot()
        self.use_store("other")
        self.clock.advance(wall=6 * DAY)
        self.assertEqual(self.codes("--older-than", "0s", "--holdfast"), [8] * 3, self.explain(""))
        self.clock.advance(wall=2 * DAY)
        self.assertEqual((self.codes("--holdfast"), self.in_trash()), ([0] * 3, []), self.explain(""))

    def test_a_corrupt_note_keeps_the_trash_and_the_advice_for_a_lost_store_releases_it(self):
        self.retire()
        self.use_store("other")
        files, line = self.in_trash(), ("gc", "purge", "--folder", self.mirror, "--older-than", "0s", "--holdfast")
        mark = re.search(r"delete (\S+/retirement)", self.holdfast(*line).output)[1]
        Path(mark).write_text("{", "utf-8")
        self.storage.snapshot()
        self.refused(8, mark, *line)
        self.assertEqual(self.in_trash(), files)
        os.remove(mark)
        self.prepare(*line)
        self.assertEqual(self.in_trash(), [each for each in files if not each.startswith(self.mirror)])

    def test_a_store_from_before_the_deletion_keeps_the_jar_of_its_job(self):
        self.use_store("store")
        self.cluster()
        self.prepare("backup", f"{self.sandbox.work}/backup")
        self.prepare(*self.line())
        self.prepare("restore", f"{self.sandbox.work}/backup", "--to", f"file://{self.sandbox.work}/restored")
        self.use_store("restored")
        self.assertTrue(glob.glob(f"{self.storage.ha_directory}/orders/blob/job_{JOB_A}/blob_holdfast-*"))
        self.use_store("store")
        self.expire()
        self.assertEqual(self.codes("--holdfast")[:2], [8, 8], self.explain(""))
        self.assertIn(os.path.basename(self.own_jar), map(os.path.basename, self.in_trash()))
