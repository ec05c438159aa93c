"""The daemon measures usage.directories, and deletes below retention.directories only while it can know every job."""
import glob
import json
import os
import re
import shutil
import signal
import subprocess

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.programs import HOLDFASTD, TIMEOUT_S
from tests.deletion.sandbox import CRON
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.storage import read
from tests.deletion.test_retention import JOB_C, MONTH, Retention
from tests.lib import messages
from tests.lib.failure import require, wait_until


class DaemonRetention(Retention):
    def configure(self, more=None, directory=None):
        self.sandbox.reconfigure_daemon({
            "gc.policy": "clean", "gc.interval": "30d", "usage.interval": "1min", "retention.directories": self.uri(directory or self.storage.root),
            "retention.ha-services": "holdfast", "retention.older-than": "30d", **(more or {})})

    def turn(self):
        """Lets usage.interval pass. Returns the report of the first directory."""
        self.daemon.run_timers(61)
        self.storage.snapshot()  # gives the new files their simulated time
        report = self.daemon.get("/v1/usage")["directories"][0]
        self.transcript.append(json.dumps(report))
        require(report["measurement"] or report["error"], self.explain("the daemon has not measured"))
        return report

    def remove_ha_files(self):
        """The submission record of a job that the store lacks would keep the job beyond the wait."""
        for directory in self.storage.ha_directory, f"{self.cp1}/.holdfast-records":
            shutil.rmtree(directory, ignore_errors=True)

    def trash(self):
        return sorted(path for path in self.storage.snapshot() if "/.holdfast/trash/" in path)

    def test_the_daemons_retention_keeps_what_is_needed_and_can_be_undone(self):
        for storage in ({}, {"in_bucket": True}, {"in_hdfs": True}):
            self.sandbox.reset({}, **storage)
            first, shared = self.ended(self.cp1, days=0)
            job = PluginJob(self, "blue", JOB_B, self.cp2)
            suspended = job.complete(1, [shared])
            job.suspend()
            savepoint = self.savepoint("savepoint-aaaaaa-0123456789ab")
            young, _ = self.ended(self.cp1, JOB_C, days=20)
            self.configure()
            before = self.user_files()
            report = self.turn()
            self.assert_deleted(first + "/_metadata")
            for kept in (suspended, savepoint, young):
                self.assert_intact(kept)
            run, totals = report["retention"]["last_run"], report["measurement"]["totals"]
            self.assertEqual((run["files"], totals["trash"]["files"], totals["reclaimable"]["files"], report["retention"]["error"]), (2, 2, 0, None))
            audits = glob.glob(f"{self.sandbox.work}/**/.holdfast/audit", recursive=True)
            self.check(any(b"/chk-1/_metadata" in (read(path) or b"") for path in audits), "no audit log has the deletion")
            self.prepare("undo", run["plan"], "--folder", self.uri(self.storage.root))
            self.assertEqual(self.user_files(), before)

    def test_the_daemon_keeps_the_restore_path_of_a_job_that_failed_before_its_first_checkpoint(self):
        (expired, _), (origin, _) = self.ended(self.cp1), self.ended(self.cp1, JOB_C)
        PluginJob(self, "blue", JOB_B, self.cp2, submit=False).end_before_first_checkpoint(origin)
        self.configure()
        self.turn()
        self.assert_deleted(expired + "/_metadata")
        self.assert_intact(origin)

    def test_the_daemon_keeps_and_logs_a_job_with_the_trace_of_a_claim(self):
        for storage in ({}, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            remaining, _ = self.ended(self.cp1)
            lent = self.state_file(f"{self.cp1}/{JOB_A}/shared")
            expired, _ = self.ended(self.cp1, JOB_C)
            self.configure()
            self.turn()
            self.assert_deleted(expired + "/_metadata")
            self.assert_intact(remaining)
            self.assert_exist(lent)
            self.assertIn(b"retention.maybe_claimed", read(self.daemon.log))

    def test_the_daemon_keeps_the_newest_and_deletes_savepoints_on_request(self):
        jobs = [self.ended(self.cp1, job)[0] for job in (JOB_A, JOB_B)]
        savepoints = [self.savepoint(f"savepoint-aaaaaa-0123456789a{digit}") for digit in "01"]
        self.configure({"retention.keep": "1", "retention.savepoints-older-than": "10d"})
        self.turn()
        self.assertEqual([os.path.exists(each + "/_metadata") for each in jobs + savepoints], [False, True, False, True])

    def test_the_daemon_reports_the_figures_of_the_usage_command(self):
        self.ended(self.cp1, days=0)
        PluginJob(self, "blue", JOB_B, self.cp2).complete(1)
        self.savepoint("savepoint-aaaaaa-0123456789ab")
        self.daemon.run_timers(21, rounds=2)  # writes the job's submission record
        self.storage.snapshot()
        self.sandbox.restart_daemon({"usage.directories": f"{self.storage.root}, {self.sandbox.work}/missing", "usage.interval": "1min"})
        self.assertEqual([each["measurement"] for each in self.daemon.get("/v1/usage")["directories"]], [None, None])
        self.assertNotIn(b"\nholdfast_usage_bytes{", self.daemon.get("/metrics"))
        self.turn()
        self.turn()  # after a start, the first measurement can precede the read of the job's name
        expected = json.loads(self.prepare("usage", self.storage.root, "--holdfast", "-o", "json").output)
        for entry in expected["directories"]:
            del entry["last_write_time"]  # the CLI adds a date to each time
        page = self.daemon.get("/v1/usage?limit=2")
        rest = self.daemon.get(f"/v1/usage?after={page['next']}")
        self.assertEqual((page["entries"] + rest["entries"], rest.get("next")), (expected["directories"], None))
        measured, missing = page["directories"]
        self.assertEqual(measured["measurement"]["totals"], expected["totals"])
        self.check(missing["measurement"] is None and "missing" in missing["error"], f"the failure is not reported: {missing}")
        metrics = self.daemon.get("/metrics").decode()
        self.assertIn(f'holdfast_usage_bytes{{directory="{self.storage.root}",class="needed"}} {expected["totals"]["needed"]["bytes"]}\n', metrics)
        self.assertEqual([line for line in metrics.splitlines() if "/missing" in line], [f'holdfast_usage_failing{{directory="{self.sandbox.work}/missing"}} 1'])

    def test_a_measured_directory_has_no_retention(self):
        (expired, _), (measured, _) = self.ended(self.cp1), self.ended(self.cp2, JOB_B)
        self.configure({"usage.directories": self.storage.root}, self.cp1)
        self.turn()
        self.assert_intact(measured)
        self.assert_deleted(expired)

    def test_a_new_or_restored_store_waits_for_one_retention_period(self):
        backup, restored = f"{self.sandbox.work}/backup", f"file://{self.sandbox.work}/restored"
        for store in (restored, f"file://{self.sandbox.work}/empty"):
            self.reset()
            self.prepare("backup", backup)
            job = PluginJob(self, "blue", JOB_A, self.cp1)
            suspended = job.complete(1)
            job.suspend()
            self.clock.advance(wall=40 * DAY)
            self.prepare("restore", backup, "--to", restored)
            self.configure({"store": store})
            self.remove_ha_files()
            self.clock.advance(wall=29 * DAY)
            report = self.turn()
            self.assert_intact(suspended)
            self.assertAlmostEqual((report["retention"]["waits_until_ms"] or 0) / 1000, self.clock.now() + DAY, delta=HOUR)
            self.clock.advance(wall=2 * DAY)
            self.turn()
            self.assert_deleted(suspended)

    def copy_store(self):
        """Returns the `store` setting of a copy of the daemon's metadata store, as a volume snapshot would have it."""
        copy = f"{self.sandbox.work}/copy"
        self.daemon.flush()
        self.daemon.send_signal(signal.SIGSTOP)
        shutil.copytree(f"{self.sandbox.work}/store", copy, ignore=shutil.ignore_patterns("tmp"))
        self.daemon.send_signal(signal.SIGCONT)
        return f"file://{copy}"

    def suspended_job(self):
        job = PluginJob(self, "blue", JOB_B, self.cp1)
        checkpoint = job.complete(1)
        job.suspend()
        return checkpoint

    def assert_waits_for_one_period(self, checkpoint):
        """A restart neither ends nor extends the wait."""
        until = self.clock.now() + 30 * DAY
        for days in 0, 29:
            self.clock.advance(wall=days * DAY)
            report = self.turn()
            self.assert_intact(checkpoint)
            self.assertAlmostEqual((report["retention"]["waits_until_ms"] or 0) / 1000, until, delta=HOUR)
            self.sandbox.restart_daemon()
        self.clock.advance(wall=2 * DAY)
        self.turn()
        self.assert_deleted(checkpoint)
        self.assertIn(b"retention.postponed", read(self.daemon.log))

    def test_an_old_copy_of_the_store_waits_for_one_retention_period(self):
        """The copy is older than the retention's settings."""
        for storage in ({}, {"in_bucket": True}, {"in_hdfs": True}):
            self.sandbox.reset({}, **storage)
            copy = self.copy_store()
            suspended = self.suspended_job()
            self.clock.advance(wall=40 * DAY)
            self.configure()
            self.turn()
            self.configure({"store": copy})
            self.sandbox.restart_daemon()
            self.remove_ha_files()
            self.assert_waits_for_one_period(suspended)
            self.assertEqual(len([path for path in self.storage.snapshot() if "/.holdfast/progress/" in path]), 1)

    def test_a_recent_copy_of_the_store_waits_also_if_the_storage_was_absent_at_first(self):
        suspended = self.suspended_job()
        self.configure(directory=self.cp1)
        self.clock.advance(wall=40 * DAY)
        self.turn()
        copy = self.copy_store()
        self.turn()
        self.configure({"store": copy}, self.cp1)
        os.rename(self.cp1, self.cp1 + "-absent")
        os.mkdir(self.cp1)
        self.turn()
        self.turn()
        self.assertEqual(os.listdir(self.cp1), [])
        os.rename(self.cp1 + "-absent", self.cp1)
        self.assertAlmostEqual((self.turn()["retention"]["waits_until_ms"] or 0) / 1000, self.clock.now() + 30 * DAY, delta=HOUR)
        self.assert_intact(suspended)

    def test_a_copy_of_the_store_from_after_the_last_retention_run_waits(self):
        self.clock.advance(wall=40 * DAY)
        self.configure()
        self.turn()
        copy = self.copy_store()
        suspended = self.suspended_job()
        self.clock.advance(wall=40 * DAY)
        self.configure({"store": copy})
        self.assert_waits_for_one_period(suspended)

    def prune(self, directory=""):
        return self.holdfast("prune", self.uri(self.storage.root + directory), *MONTH, "--savepoints-older-than", "30d", "--holdfast", "--yes")

    def lead_for_an_hour(self):
        self.clock.advance(wall=HOUR)
        self.daemon.record_use()

    def restored_backup(self):
        backup, restored = f"{self.sandbox.work}/backup", f"file://{self.sandbox.work}/restored"
        self.prepare("backup", backup)
        self.prepare("restore", backup, "--to", restored)
        return restored

    def test_prune_gives_the_jobs_that_an_old_store_may_lack_a_full_period(self):
        """The daemon has no retention. A restart and a further outage neither end nor extend the wait."""
        for storage, old_store in ({}, self.copy_store), ({"in_bucket": True}, self.copy_store), ({}, self.restored_backup):
            self.sandbox.reset({}, **storage)
            earlier, _ = self.ended(self.cp1, days=1)
            self.lead_for_an_hour()
            store = old_store()
            self.clock.advance(wall=HOUR)
            suspended = self.suspended_job()
            savepoint = self.savepoint("savepoint-bbbbbb-0123456789ab")
            self.sandbox.restart_daemon({"store": store})
            for days in 0, 29:
                self.clock.advance(wall=days * DAY)
                self.assertIn("may lack the job", self.prune().output)
                self.assert_intact(suspended)
                self.assert_intact(savepoint)
                self.assertEqual(os.path.exists(earlier), old_store == self.restored_backup)
                self.sandbox.restart_daemon()
            self.clock.advance(wall=2 * DAY)
            self.prune()
            self.assert_deleted(suspended, savepoint, earlier)

    def test_a_copy_from_the_first_minute_of_a_store_shows_its_gap(self):
        for replicas in 1, 2:
            self.sandbox.reset({}, replicas=replicas)
            copy = self.copy_store()
            self.clock.advance(wall=MINUTE)
            suspended = self.suspended_job()
            self.clock.advance(wall=40 * DAY)
            self.sandbox.restart_daemon({"store": copy})
            self.prune()
            self.assert_intact(suspended)

    def test_the_zookeeper_port_reports_the_gaps(self):
        self.sandbox.reset({}, door=True)
        earlier, _ = self.ended(self.cp1, days=1)
        self.store_job(self.zookeeper, "green", JOB_C, self.ended(self.cp2, JOB_C, days=0)[0])
        self.lead_for_an_hour()
        copy = self.copy_store()
        self.clock.advance(wall=HOUR)
        suspended, _ = self.ended(self.cp1, JOB_B)
        self.sandbox.restart_daemon({"store": copy})
        command = "prune", self.uri(self.storage.root), *MONTH, "--zookeeper", self.sandbox.quorum(True), "--yes"
        self.attempt(*command, user=CRON)
        self.assert_intact(suspended)
        self.assert_deleted(earlier)
        self.clock.advance(wall=31 * DAY)
        self.attempt(*command, user=CRON)
        self.assert_deleted(suspended)

    def start_gap(self, **storage):
        """Returns an old checkpoint, an old savepoint, and a copy of the store whose gap has just begun."""
        self.sandbox.reset({}, **storage)
        checkpoint, _ = self.ended(self.cp1, days=0)
        savepoint = self.savepoint("savepoint-aaaaaa-0123456789ab")
        PluginJob(self, "blue", JOB_C, self.cp2).complete(1)
        self.jar("blue", f"job_{JOB_C}")
        self.lead_for_an_hour()
        copy = self.copy_store()
        self.clock.advance(wall=HOUR)
        return checkpoint, savepoint, copy

    def end_gap(self, copy):
        self.clock.advance(wall=DAY)
        self.sandbox.restart_daemon({"store": copy})

    def test_a_job_from_a_gap_without_a_checkpoint_keeps_each_snapshot_that_may_be_its_restore_path(self):
        """The copy shows cluster blue running, and lacks cluster green."""
        for storage, cluster, directory in ({}, "blue", ""), ({"in_bucket": True}, "green", ""), ({"in_hdfs": True}, "green", ""), ({}, "green", "/savepoints"):
            checkpoint, savepoint, copy = self.start_gap(**storage)
            self.jar(cluster, f"job_{JOB_B}")
            self.end_gap(copy)
            for days in 0, 29:
                self.clock.advance(wall=days * DAY)
                self.assertIn("may be the restore path", self.prune(directory).output)
                self.assert_intact(checkpoint)
                self.assert_intact(savepoint)
            self.clock.advance(wall=2 * DAY)
            self.prune()
            self.assert_deleted(checkpoint, savepoint)

    def test_a_restored_backup_has_a_gap_however_recent_it_is(self):
        """The HA files of the job that it lacks are outside the search."""
        savepoint = self.savepoint("savepoint-aaaaaa-0123456789ab")
        self.lead_for_an_hour()
        self.sandbox.restart_daemon()
        self.assertNotIn("gaps", self.daemon.get("/v1/roots"))
        backup, restored = f"{self.sandbox.work}/backup", f"file://{self.sandbox.work}/restored"
        self.prepare("backup", backup)
        self.clock.advance(wall=MINUTE)
        self.prepare("restore", backup, "--to", restored)
        self.sandbox.restart_daemon({"store": restored})
        self.sandbox.restart_daemon()
        self.assertEqual([gap["from_ms"] == gap["until_ms"] for gap in self.daemon.get("/v1/roots")["gaps"]], [False, True])
        self.prune()
        self.assert_intact(savepoint)

    def test_the_backup_of_a_recent_volume_copy_has_the_gap_of_that_copy(self):
        _, _, copy = self.start_gap()
        jar = self.jar("blue", f"job_{JOB_B}")
        self.clock.advance(wall=30 * MINUTE)
        self.sandbox.restart_daemon({"store": copy})
        self.daemon.run_timers(61)
        self.sandbox.restart_daemon({"store": self.restored_backup()})
        self.clock.advance(wall=2 * DAY)
        self.prepare("prune", self.uri(self.storage.root), "--holdfast", "--yes")
        self.assert_exist(jar)

    def test_a_short_retention_does_not_end_the_protection_for_a_longer_one(self):
        """The job is shown by its JAR, by Flink's job graph, or by a checkpoint object of the plugin."""
        for name in f"blob/job_{JOB_B}/blob_p-1", "submittedJobGraph0123456789ab", f"checkpoints_{JOB_B}/checkpoint-1-0123456789ab-3-01234567":
            _, savepoint, copy = self.start_gap()
            evidence = f"{self.storage.ha_directory}/blue/{name}"
            self.storage.write(evidence, flink_format.job_graph("orders", claims=self.uri(savepoint)) if "Graph" in name
                               else flink_format.completed_checkpoint(1, self.uri(savepoint), self.clock.now_ms(), True))
            self.storage.snapshot()
            self.end_gap(copy)
            for days in 3, 40:
                self.clock.advance(wall=days * DAY)
                for retention in ("--older-than", "1d"), ("--savepoints-older-than", "45d"):
                    self.prepare("prune", self.uri(self.storage.root), *retention, "--holdfast", "--yes")
                self.assert_exist(evidence)
                self.assert_intact(savepoint)

    def test_an_explicit_deletion_keeps_the_restore_path_of_a_job_that_the_store_lacks(self):
        """Cluster blue runs. The copy either shows no gap, or lists an earlier run of the job."""
        for job in JOB_B, JOB_C:
            checkpoint, _, copy = self.start_gap()
            self.storage.write(f"{self.storage.ha_directory}/blue/checkpoints_{job}/checkpoint-7-0123456789ab-3-01234567",
                               flink_format.completed_checkpoint(7, self.uri(checkpoint), self.clock.now_ms(), True))
            self.storage.snapshot()
            if job == JOB_C:
                self.end_gap(copy)
            self.assertEqual(self.attempt("checkpoints", "delete", self.uri(checkpoint), "--ended", "--holdfast").code, 5)
            self.assert_intact(checkpoint)

    def test_only_a_declaration_removes_ha_files_from_a_gap(self):
        _, savepoint, copy = self.start_gap()
        running, ended = self.jar("blue", f"job_{JOB_B}"), self.jar("green", f"job_{JOB_B}")
        self.end_gap(copy)
        self.clock.advance(wall=3 * DAY)
        ha_folder = "gc", "run", "--ha-folder", self.uri(self.storage.ha_directory)
        for command in ("prune", self.uri(self.storage.root)), ha_folder, (*ha_folder, "--older-than", "1d"), (*ha_folder, "--sole"):
            self.prepare(*command, "--holdfast", "--yes")
            self.assert_exist(running, ended)
        self.assertIn("before you remove any HA files", self.prune().output)
        self.assert_intact(savepoint)
        self.prepare(*ha_folder, "--ended-cluster", "green", "--holdfast", "--yes")
        self.assert_deleted(ended)
        self.assert_exist(running)

    def test_recent_ha_files_keep_the_restore_path_although_the_copy_shows_no_gap(self):
        """Cluster blue runs another job. The files are those of Flink's own HA, and of the plugin."""
        for storage, name in ({}, "submittedJobGraph0123456789ab"), ({"in_bucket": True}, f"checkpoints_{JOB_B}/checkpoint-1-0123456789ab-3-01234567"):
            self.sandbox.reset({}, **storage)
            checkpoint, _ = self.ended(self.cp1)
            savepoint = self.savepoint("savepoint-aaaaaa-0123456789ab")
            PluginJob(self, "blue", JOB_C, self.cp2).complete(1)
            self.storage.write(f"{self.storage.ha_directory}/blue/{name}", flink_format.job_graph("orders", claims=self.uri(savepoint)) if "Graph" in name
                               else flink_format.completed_checkpoint(1, self.uri(savepoint), self.clock.now_ms(), True))
            for days in 0, 29:
                self.clock.advance(wall=days * DAY)
                self.prune()
                self.assert_intact(savepoint)
                self.assert_deleted(checkpoint)
            self.clock.advance(wall=2 * DAY)
            self.prune()
            self.assert_deleted(savepoint)

    def test_a_job_from_a_gap_with_its_own_checkpoint_delays_no_other_snapshot(self):
        """Without the object, the checkpoint may be that of another cluster's job with the same ID."""
        for has_object in True, False:
            checkpoint, savepoint, copy = self.start_gap()
            self.jar("green", f"job_{JOB_B}")
            self.clock.advance(wall=MINUTE)
            own, _ = self.ended(self.cp1, JOB_B, days=0)
            if has_object:
                self.storage.write(f"{self.storage.ha_directory}/green/checkpoints_{JOB_B}/checkpoint-1-0123456789ab-3-01234567",
                                   flink_format.completed_checkpoint(1, self.uri(own), self.clock.now_ms(), True))
            self.end_gap(copy)
            self.prune()
            self.assert_intact(own)
            self.assertEqual([os.path.exists(checkpoint), os.path.exists(savepoint)], [not has_object] * 2)

    def test_a_job_graph_from_a_gap_keeps_its_restore_path_although_the_cluster_runs(self):
        checkpoint, savepoint, copy = self.start_gap()
        self.storage.write(f"{self.storage.ha_directory}/blue/submittedJobGraph0123456789ab", flink_format.job_graph("orders", claims=self.uri(savepoint)))
        self.end_gap(copy)
        self.prune()
        self.assert_intact(savepoint)
        self.assert_deleted(checkpoint)

    def test_a_job_that_was_redeployed_in_a_gap_keeps_its_restore_path_although_the_store_lists_its_id(self):
        checkpoint, savepoint, copy = self.start_gap()
        self.storage.write(f"{self.storage.ha_directory}/blue/checkpoints_{JOB_C}/checkpoint-7-0123456789ab-3-01234567",
                           flink_format.completed_checkpoint(7, self.uri(savepoint), self.clock.now_ms(), True))
        self.end_gap(copy)
        self.prune()
        self.assert_intact(savepoint)
        self.assert_deleted(checkpoint)

    def test_a_backup_from_the_first_minute_of_a_store_shows_its_gap(self):
        store = self.restored_backup()
        self.clock.advance(wall=HOUR)
        suspended = self.suspended_job()
        self.clock.advance(wall=40 * DAY)
        self.sandbox.restart_daemon({"store": store})
        self.prune()
        self.assert_intact(suspended)

    def test_ha_files_from_a_gap_remain_and_keep_their_job_although_the_cluster_runs(self):
        (earlier, _), (imported, _) = self.ended(self.cp1, JOB_C), self.ended(self.cp1, JOB_B)
        PluginJob(self, "blue", JOB_A, self.cp2).complete(1)
        self.jar("blue", f"job_{JOB_A}")
        leftover = self.jar("blue", f"job_{JOB_C}")
        self.clock.advance(wall=DAY)
        self.lead_for_an_hour()
        copy = self.copy_store()
        self.clock.advance(wall=HOUR)
        jar = self.jar("blue", f"job_{JOB_B}")
        self.clock.advance(wall=40 * DAY)
        self.sandbox.restart_daemon({"store": copy})
        self.prune()
        self.assert_intact(imported)
        self.assert_exist(jar)
        self.assert_deleted(leftover)
        self.clock.advance(wall=31 * DAY)
        suggested = next(each for each in re.findall("`([^`]*)`", self.prune().output) if each.endswith("--sole"))
        self.assert_deleted(earlier)
        self.prepare(*suggested.replace("DIR", self.storage.ha_directory).split()[1:], "--yes")
        self.assert_deleted(jar)
        self.prune()
        self.assert_deleted(imported)

    def test_the_daemon_keeps_and_logs_what_a_waiting_job_may_start_from(self):
        checkpoint, _ = self.ended(self.cp1, days=31)
        self.jar("standby", f"job_{JOB_B}")
        self.storage.snapshot()
        self.configure()
        self.turn()
        self.assert_intact(checkpoint)
        self.assertRegex(read(self.daemon.log), b"retention.waiting_job .*kept=1 ")
        self.clock.advance(wall=8 * DAY)
        self.turn()
        self.assert_deleted(checkpoint + "/_metadata")
        self.assertRegex(read(self.daemon.log), b"retention.not_searched .*of cluster standby")

    def test_prune_waits_with_the_daemon_if_only_the_storage_shows_an_old_copy(self):
        """The copy is too recent for a gap, and lacks the import of an old checkpoint."""
        self.ended(self.cp2, days=0)
        imported, _ = self.ended(self.cp1, JOB_B)
        self.configure(directory=self.cp2)
        self.turn()
        copy = self.copy_store()
        self.turn()
        self.configure({"store": copy}, self.cp2)
        self.turn()
        self.prune()
        self.assert_intact(imported)

    def test_the_daemon_gives_the_jobs_that_a_young_copy_lacks_a_full_period(self):
        self.clock.advance(wall=40 * DAY)
        self.configure()
        self.turn()
        copy = self.copy_store()
        self.clock.advance(wall=HOUR)
        suspended = self.suspended_job()
        self.clock.advance(wall=10 * DAY)
        self.configure({"store": copy})
        self.clock.advance(wall=29 * DAY)
        self.turn()
        self.assert_intact(suspended)
        self.clock.advance(wall=2 * DAY)
        self.turn()
        self.assert_deleted(suspended)

    def test_a_start_with_a_clock_that_is_ahead_does_not_stop_prune(self):
        self.lead_for_an_hour()
        self.clock.advance(wall=1000 * DAY)
        self.sandbox.restart_daemon()
        self.assertEqual(len(self.daemon.get("/v1/roots")["gaps"]), 1)
        self.clock.advance(wall=-999 * DAY)
        self.daemon.run_timers(61, 3)
        self.assertEqual(len(self.daemon.get("/v1/roots")["gaps"]), 1)
        expired, _ = self.ended(self.cp1)
        self.prune()
        self.assert_deleted(expired)

    def test_restarts_failovers_and_short_outages_do_not_postpone_the_retention(self):
        self.sandbox.reset({}, replicas=2)
        self.configure()
        for number, interrupt in enumerate((self.sandbox.restart_daemon, self.sandbox.replicas.replace_killed_leader) * 2, 1):
            expired, _ = self.ended(self.cp1, f"{number:032x}", days=20)
            self.turn()
            self.clock.advance(wall=14 * DAY)
            interrupt()
            self.assertIsNone(self.turn()["retention"]["waits_until_ms"])
            self.assert_deleted(expired)

    def test_a_long_usage_interval_does_not_count_as_an_outage(self):
        self.configure({"usage.interval": "7d", "retention.older-than": "2d"})
        self.turn()
        expired, _ = self.ended(self.cp1, days=6)
        self.daemon.run_timers(61, 2)
        self.sandbox.restart_daemon()
        self.turn()
        self.assert_deleted(expired)

    def test_a_source_with_a_gap_stops_the_daemons_retention(self):
        (suspended, _), (ended, _) = self.ended(self.cp1), self.ended(self.cp1, JOB_B)
        self.store_job(self.zookeeper, "blue", JOB_A, suspended)
        self.clock.advance(wall=40 * DAY)
        self.configure({"retention.ha-services": "kubernetes, zookeeper", "orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": f"{self.sandbox.work}/missing",
                        "orphans.watch": "false", "orphans.zookeeper.quorum": self.sandbox.quorum(False), "orphans.interval": "1d"})
        self.assertIn("cannot be read", self.turn()["error"])
        self.assert_intact(ended)
        self.sandbox.restart_daemon({"orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig})
        self.turn()
        self.assert_intact(suspended)
        self.assert_deleted(ended)
        self.sandbox.restart_daemon({"orphans.zookeeper.path.root": "/mistyped"})
        report = self.turn()
        self.assert_intact(suspended)
        self.assertIn(f"/mistyped {messages.ROOT_IS_MISSING}", report["retention"]["error"] or "")

    def test_the_daemon_logs_the_files_that_an_unreadable_restore_path_keeps(self):
        _, shared = self.ended(self.cp1)
        self.kubernetes.add_workload("deployments", "orders", {"args": ["standalone-job", "-s", f"unknown://other/{JOB_B}/chk-12"]})
        self.clock.advance(wall=40 * DAY)
        self.configure({"retention.ha-services": "kubernetes", "orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig,
                        "orphans.watch": "false", "orphans.interval": "1d"})
        self.turn()
        self.assert_exist(shared)
        self.assertRegex(read(self.daemon.log), b"retention.unreadable .*default/orders")

    def test_a_stopped_deployment_keeps_its_restore_path(self):
        (declared, _), (ended, _) = self.ended(self.cp1), self.ended(self.cp1, JOB_B)
        self.kubernetes.add_workload("deployments", "orders", {"args": ["standalone-job", "--fromSavepoint", self.uri(declared)]})
        self.kubernetes.add_workload("deployments", "standby", {"args": ["sh", "-c", "flink run -s $(latest.sh) a.jar"]})
        self.clock.advance(wall=40 * DAY)
        self.configure({"retention.ha-services": "kubernetes", "orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig,
                        "orphans.watch": "false", "orphans.interval": "1d"})
        self.turn()
        self.assertRegex(read(self.daemon.log), b"retention.waiting_job .*default/standby")
        self.assert_intact(ended)
        self.kubernetes.api.resources["deployments", "standby"]["metadata"]["annotations"] = {"holdfast.io/restore-path": "none"}
        self.kubernetes.api.forbidden_plurals.add("replicasets")  # as in a role of version 0.8.0
        self.addCleanup(self.kubernetes.api.forbidden_plurals.clear)
        self.assertIn("replicasets", json.dumps(self.turn()))
        self.assert_intact(ended)
        self.kubernetes.api.forbidden_plurals.clear()
        self.turn()
        self.assert_intact(declared)
        self.assert_deleted(ended)

    def test_the_daemons_retention_keeps_a_job_without_roots(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
        job.session.call("PUT", f"/results/{JOB_A}", {"result": {"id": JOB_A}})  # its cleanup has not finished
        job.suspend()
        checkpoint, _ = self.ended(self.cp2)
        self.configure()
        self.turn()
        self.assert_intact(checkpoint)

    def test_the_daemons_retention_respects_a_longer_min_age(self):
        self.clock.advance(wall=40 * DAY)
        checkpoint, _ = self.ended(self.cp1, days=2)
        self.configure({"retention.older-than": "1d", "gc.min-age": "3d"})
        self.turn()
        self.assert_intact(checkpoint)

    def test_the_daemon_purges_only_its_own_retention_runs(self):
        self.ended(self.cp1)
        self.retain(*MONTH, "--holdfast")
        manual = self.trash()
        self.ended(self.cp1, JOB_B)
        self.configure()
        self.turn()
        self.clock.advance(wall=6 * DAY)
        self.turn()
        self.assertEqual(len(self.trash()), 6)
        self.clock.advance(wall=2 * DAY)
        self.assertEqual(self.turn()["measurement"]["totals"]["trash"]["files"], 3)
        self.assertEqual(self.trash(), manual)

    def test_the_daemons_retention_ends_with_the_lead(self):
        checkpoints = [self.ended(self.cp1, f"{number:032x}", days=1)[0] for number in range(1, 9)]
        self.clock.advance(wall=40 * DAY)
        self.configure({"gc.rate": "6", "usage.interval": "1s", "log.level": "info"})
        self.clock.advance(monotonic=1)  # the pauses of gc.rate grow by this time
        wait_until(lambda: self.daemon.get("/v1/status") and self.trash(), TIMEOUT_S, "the first deletion")
        process = self.daemon.detach()
        self.addCleanup(process.kill)
        process.terminate()
        wait_until(lambda: b"daemon.stopping" in read(self.daemon.log), TIMEOUT_S, "the shutdown")
        seconds = iter(range(20))  # a shutdown waits for timers, but the run would check its roots again after 30 s

        def has_exited():
            self.clock.advance(monotonic=int(next(seconds, None) is not None))
            process.send_signal(signal.SIGHUP)  # wakes the daemon, which then sees the new time
            return process.poll() is not None

        wait_until(has_exited, TIMEOUT_S, "the daemon to exit", poll=.1)
        self.check(process.returncode == 0 and 0 < len(self.trash()) < 3 * len(checkpoints), f"the run did not stop: exit code {process.returncode}, {len(self.trash())} files")
        self.configure({"gc.rate": "0"})
        self.turn()
        self.assert_deleted(*checkpoints)

    def test_discards_continue_after_a_retention_run(self):
        expired, _ = self.ended(self.cp1)
        self.configure()
        job = PluginJob(self, "blue", JOB_B, self.cp1)
        self.turn()
        self.assert_deleted(expired)
        discarded = job.complete(1)
        job.complete(2)
        self.wait(2 * HOUR)
        self.assert_deleted(discarded)

    def test_a_retention_that_cannot_take_effect_is_refused(self):
        good = {"gc.policy": "clean", "retention.directories": self.cp1, "retention.ha-services": "holdfast", "retention.older-than": "30d"}
        for changed, cause in (
                ({"gc.policy": "report"}, "needs gc.policy: clean"), ({"retention.directories": ""}, "need retention.directories"),
                ({"retention.older-than": "0"}, "needs retention.older-than"), ({"retention.older-than": "30"}, "at least 1h"),
                *(({key: "72M"}, "is ambiguous") for key in ("retention.older-than", "trash.keep", "mirror.keep-for")),
                ({"retention.ha-services": ""}, "needs retention.ha-services"), ({"retention.ha-services": "holdfast,etcd"}, "'etcd' is not"),
                ({"retention.ha-services": "kubernetes"}, "needs orphans.kubernetes"), ({"retention.ha-services": "zookeeper"}, "orphans.zookeeper.quorum"),
                ({"retention.ha-services": "zookeeper", "door.listen": self.sandbox.quorum(True)}, "orphans.zookeeper.quorum"),
                ({"door.listen": self.sandbox.quorum(True), "door.upstream": self.sandbox.quorum(False)}, "must include zookeeper"),
                ({"retention.directories": "cp1"}, "absolute path"), ({"retention.directories": f"{self.cp1},file:{self.storage.root}/"}, "overlap"),
                ({"usage.directories": ",".join(f"/missing/{number}" for number in range(16))}, "more than 16")):
            defines = [f"-D{key}={value}" for key, value in {"store": "memory:", "listen": "127.0.0.1:0", **good, **changed}.items()]
            done = subprocess.run([HOLDFASTD, *defines], env={}, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
            self.check(done.returncode != 0 and cause in done.stderr, f"{changed}: {done.stderr}")
