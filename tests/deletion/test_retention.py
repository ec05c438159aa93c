"""gc run --folder deletes the checkpoints of ended jobs only on request, and never a file that a job could be restored from."""
import fcntl
import base64
import json
import os
import shutil
import re
import shlex

from tests.deletion.clock import DAY
from tests.deletion.programs import USAGE_ERROR, Fault
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob, Scenario
from tests.gc.test_gc_cli import metadata
from tests.lib import messages
from tests.lib.failure import require

JOB_C = "c" * 32
MONTH = ("--older-than", "30d")


class Retention(Scenario):
    def ended(self, directory, job=JOB_A, shared=(), days=40):
        """A job that retained one checkpoint, after which `days` pass. Returns the checkpoint and its own shared file."""
        own = self.state_file(f"{directory}/{job}/shared")
        checkpoint = self.checkpoint(f"{directory}/{job}", 1, [own, *shared])
        self.clock.advance(wall=days * DAY)
        return checkpoint, own

    def savepoint(self, name, days=40):
        savepoint = self.checkpoint(f"{self.storage.root}/savepoints", 1, name=name)
        self.clock.advance(wall=days * DAY)
        return savepoint

    def command(self, *options):
        return "gc", "run", "--folder", self.uri(self.storage.root), *options

    def retain(self, *options):
        return self.holdfast(*self.command(*options))

    def user_files(self):
        return {path: data for path, data in self.storage.snapshot().items() if "/.holdfast/" not in path}


class Policy(Retention):
    def test_one_run_and_one_undo_cover_all_depths(self):
        for storage in ({}, {"in_bucket": True}, {"in_hdfs": True}):
            self.sandbox.reset({}, **storage)
            old = [self.ended(directory) for directory in (self.storage.root, self.cp1, f"{self.storage.root}/apps/orders/checkpoints")]
            notes = f"{self.cp1}/{JOB_A}/notes.txt"
            self.storage.write(notes, b"not Flink's")
            self.clock.advance(wall=40 * DAY)
            young, _ = self.ended(self.cp1, JOB_B, days=20)
            before = self.user_files()
            done = self.retain(*MONTH, "--holdfast")
            self.check(done.code == 0 and len(done.undo_ids) == 1, "the run did not succeed with one ID")
            self.assert_intact(young)
            self.assert_exist(notes)
            self.assert_deleted(*(path for checkpoint, shared in old for path in (checkpoint + "/_metadata", shared)))
            if not storage:
                self.assert_deleted(f"{self.storage.root}/apps/orders/checkpoints/{JOB_A}", f"{self.cp1}/.holdfast")
            self.prepare("undo", done.undo_ids[0])
            self.assertEqual(self.user_files(), before)

    def test_the_root_of_a_bucket_in_each_spelling(self):
        for words in (["--folder", "s3://bkt"], ["--folder", "s3a://bkt/"], ["s3://bkt"], ["s3://bkt/"]):
            self.reset(in_bucket=True)
            checkpoint, _ = self.ended(self.storage.root)
            for options in ([], ["--ended"]):
                self.assertIn(JOB_A, self.prepare("gc", "plan", *words, *options).output)
            run = self.undo_id(self.prepare("gc", "run", *words, *MONTH, "--holdfast"))
            self.assert_deleted(checkpoint + "/_metadata")
            self.assertIn(run, self.prepare("gc", "status", *words).output)

    def test_a_purge_frees_the_trash_of_a_retention(self):
        self.reset(in_bucket=True)
        self.ended(self.cp1)
        self.prepare("gc", "purge", self.undo_id(self.retain(*MONTH, "--no-ha")))
        self.assertEqual([path for path in self.storage.snapshot() if "/plans/" not in path and "/sources/" not in path], [])

    def test_a_daemon_in_the_environment_is_not_a_statement_about_all_jobs(self):
        checkpoint, _ = self.ended(self.cp1)
        self.assertEqual(self.attempt(*self.command(*MONTH)).code, USAGE_ERROR)
        self.assertIn("not checked", self.prepare("gc", "plan", "--folder", self.cp1, *MONTH).output)
        self.assert_intact(checkpoint)

    def test_older_than_deletes_no_checkpoint_of_a_named_job(self):
        checkpoint, _ = self.cancelled_job()
        self.wait(40 * DAY)
        for words in (["blue", JOB_A], ["blue", JOB_A, "--folder", self.cp1], [self.cp1, JOB_A], [f"{self.cp1}/{JOB_A}"]):
            self.prepare("gc", "run", *words, *MONTH, "--holdfast")
        for words in (["blue", "--folder", self.cp1], ["--folder", f"{self.cp1}/{JOB_A}"], ["--folder", self.cp1, "--ended"], ["blue", JOB_A, "--keep", "1"]):
            self.assertEqual(self.attempt("gc", "run", *words, *MONTH, "--holdfast").code, USAGE_ERROR, words)
        self.assert_intact(checkpoint)

    def test_without_an_age_only_unreferenced_files_are_deleted(self):
        garbage = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        checkpoint, _ = self.ended(self.cp1)
        self.retain("--holdfast")
        self.assert_intact(checkpoint)
        self.assert_deleted(garbage)

    def test_keep_applies_to_each_checkpoint_directory(self):
        alone, _ = self.ended(self.cp2)
        oldest, lent = self.ended(self.cp1)
        kept = [self.ended(self.cp1, job, [lent])[0] for job in (JOB_C, JOB_B)]
        self.state_file(f"{self.cp1}/{FIXED_ID}/shared")  # a job without a checkpoint does not count
        PluginJob(self, "running", "d" * 32, self.cp1).complete(1)  # nor does a running job
        self.clock.advance(wall=40 * DAY)
        self.retain(*MONTH, "--keep", "2", "--holdfast", "--unclaimed")
        for checkpoint in (alone, *kept):
            self.assert_intact(checkpoint)
        self.assert_deleted(oldest, f"{self.cp1}/{FIXED_ID}")

    def test_keep_counts_only_what_is_restorable(self):
        for in_bucket in (False, True):
            self.reset(in_bucket=in_bucket)
            oldest, good, lacking = (self.ended(self.cp1, job) for job in (JOB_A, JOB_B, JOB_C))
            os.remove(lacking[1])
            savepoint, empty = (self.savepoint(f"savepoint-aaaaaa-00000000000{number}") for number in (1, 2))
            self.storage.write(empty + "/_metadata", b"")
            self.clock.advance(wall=40 * DAY)
            self.retain(*MONTH, "--savepoints-older-than", "30d", "--keep", "1", "--no-ha")
            self.assert_intact(good[0])
            self.assert_intact(savepoint)
            self.assert_deleted(*oldest)

    def test_keep_counts_a_checkpoint_that_is_mounted_elsewhere(self):
        oldest, _ = self.ended(self.cp1)
        newest, _ = self.ended(self.cp1, JOB_B)
        with self.storage.mounted_elsewhere() as mount:
            self.prepare("gc", "run", "--folder", mount, *MONTH, "--keep", "1", "--no-ha")
        self.assert_intact(newest)
        self.assert_deleted(oldest)

    def test_a_copy_never_expires(self):
        incremental, _ = self.ended(self.cp1)
        inline = f"{self.cp1}/{JOB_B}/chk-1"  # its copies have no files/ directory
        self.storage.write(inline + "/_metadata", metadata(1))
        copies = {f"{self.cp2}/{JOB_A}/chk-1": incremental, f"{self.cp2}/savepoint-aaaaaa-000000000001": incremental,
                  f"{self.cp2}/{JOB_B}/chk-1": inline, f"{self.cp2}/savepoint-aaaaaa-000000000002": inline}
        for copy, source in [*copies.items()] * 2:  # a repetition accepts the finished copy
            self.prepare("checkpoints", "copy", source, copy)
        kept = {path: data for path, data in self.user_files().items() if path.startswith(self.cp2)}
        self.wait(40 * DAY)
        self.retain(*MONTH, "--savepoints-older-than", "30d", "--no-ha")
        self.assertEqual(self.user_files(), kept)

    def test_a_killed_run_leaves_no_checkpoint_without_its_files(self):
        checkpoints = [self.ended(self.cp1, job)[0] for job in (JOB_A, JOB_B)]
        self.sandbox.start(self.command(*MONTH, "--no-ha"), Fault("kill", 4, "rename")).wait()
        self.assertIn(len(self.user_files()), range(1, 6), "the run was not interrupted")
        for checkpoint in checkpoints:
            self.check(not os.path.exists(checkpoint + "/_metadata") or self.storage.checkpoint_files(checkpoint), "a checkpoint lacks files")
        self.retain(*MONTH, "--no-ha")
        self.assertEqual(self.user_files(), {})

    def test_a_checkpoint_that_an_undo_restored_in_a_bucket_is_not_the_newest(self):
        for by_older_version in (False, True):
            self.reset(in_bucket=True)
            self.ended(self.cp1)
            newest, _ = self.ended(self.cp1, JOB_B)
            self.prepare("undo", self.undo_id(self.retain(*MONTH, "--keep", "1", "--holdfast")))
            if by_older_version:
                shutil.rmtree(f"{self.cp1}/.holdfast/restored")
            self.wait(2 * DAY)
            self.retain(*MONTH, "--keep", "1", "--holdfast")
            self.assert_intact(newest)

    def test_savepoints_expire_only_with_their_own_option(self):
        copy, old, newest = (self.savepoint(name) for name in ("savepoint-before-the-migration", "savepoint-aaaaaa-000000000001", "savepoint-aaaaaa-000000000002"))
        checkpoint, _ = self.ended(self.cp1)
        self.retain("--savepoints-older-than", "30d", "--keep", "1", "--no-ha")
        self.assert_deleted(old)
        self.assert_intact(checkpoint)
        self.retain(*MONTH, "--no-ha")
        self.assert_intact(newest)
        self.assert_intact(copy)

    def test_job_results_of_earlier_deployments_expire(self):
        results = [f"{self.storage.ha_directory}/job-result-store/orders/{digit * 8}-0000-0000-0000-{digit * 12}/{digit * 32}.json" for digit in "21"]
        for path in results:
            self.storage.write(path, b"{}")
            self.clock.advance(wall=40 * DAY)
        self.retain(*MONTH, "--kubernetes", "-A", "--apply")
        self.assert_deleted(os.path.dirname(results[0]))
        self.assert_exist(results[1])

    def test_the_plan_shows_what_the_run_deletes(self):
        self.ended(self.cp1)
        self.ended(self.cp2, JOB_B, days=2)
        plan = json.loads(self.prepare("gc", "plan", "--folder", self.storage.root, *MONTH, "--no-ha", "-o", "json").output)
        self.assertEqual([(job["path"], job["expired"], job["delete"]["files"]) for job in plan["jobs"]], [(f"cp1/{JOB_A}", True, 3), (f"cp2/{JOB_B}", False, 0)])
        before = self.storage.snapshot()
        self.assertIn(JOB_A, self.retain(*MONTH, "--kubernetes", "-A").output)  # without --apply
        self.assertEqual(self.storage.snapshot(), before)
        self.assertRegex(self.retain(*MONTH, "--no-ha").output, rf"{JOB_A} +expired(?s:.*)1 retained checkpoint(?s:.*)3 file\(s\)")


class Needs(Retention):
    def test_a_chain_of_claims_expires_except_for_the_files_of_the_running_job(self):
        first = PluginJob(self, "first", JOB_A, self.cp1)
        needed, unneeded = first.shared_file(), first.shared_file()
        claimed = first.complete(1, [needed, unneeded])
        first.cancel()
        second = PluginJob(self, "second", JOB_B, self.cp2)
        second.register(claimed)
        expired = second.complete(2, [needed, unneeded], deletes=claimed)
        second.cancel()
        running = PluginJob(self, "third", JOB_C, self.cp1)
        running.register(expired, claimed=False)
        retained = running.complete(3, [needed])
        self.wait(40 * DAY)
        self.check(self.retain(*MONTH, "--holdfast").code == 0, "the run failed")
        self.assert_intact(retained)
        self.assert_deleted(expired, unneeded)

    def test_a_suspended_flink_deployment_keeps_its_directory_and_its_restore_path(self):
        suspended, _ = self.ended(self.cp1)
        declared, _ = self.ended(self.cp1, JOB_B)
        savepoint = self.savepoint("savepoint-aaaaaa-000000000001")
        expired, _ = self.ended(self.cp1, JOB_C)
        self.kubernetes.add_flink_deployment("orders", suspended=True, configuration={"execution.savepoint.path": self.uri(declared)})
        self.kubernetes.api.resources["flinkdeployments", "orders"]["status"]["jobStatus"] = {"jobId": JOB_A, "upgradeSavepointPath": self.uri(savepoint)}
        self.retain(*MONTH, "--savepoints-older-than", "30d", "--kubernetes", "-A", "--apply")
        for checkpoint in (suspended, declared, savepoint):
            self.assert_intact(checkpoint)
        self.assert_deleted(expired)

    def test_a_stopped_workload_keeps_its_restore_path(self):
        *named, unnamed = (self.savepoint(f"savepoint-aaaaaa-00000000000{number}") for number in range(7))
        checkpoint, _ = self.ended(self.cp1)
        argument, script, variable, mounted, metadata_file, latin_1 = map(self.uri, named)
        add = self.kubernetes.add_workload
        add("deployments", "argument", {"args": ["standalone-job", "--fromSavepoint", argument]})
        add("jobs", "script", {"command": ["sh", "-c", f"flink run -s '{script}/' job.jar; (flink run job.jar -Dexecution.state-recovery.path={self.uri(checkpoint)})&& echo"]})
        add("statefulsets", "variable", {"env": [{"name": "BASE", "value": os.path.dirname(variable)}], "args": ["-s", f"$(BASE)/{os.path.basename(variable)}"]})
        add("deployments", "properties", {"env": [{"name": "FLINK_PROPERTIES", "value": f"a: b\nexecution.savepoint.path: {metadata_file}/_metadata\nc: d"}]})
        add("deployments", "mounted", {"args": ["standalone-job"]}, ({"name": "conf", "configMap": {"name": "conf"}},))
        self.kubernetes.api.store("configmaps", {"metadata": {"name": "conf"}, "data": {"config.yaml": f'execution:\n  savepoint:\n    path: "{mounted}"\n'}})
        add("deployments", "binary", {"args": ["standalone-job"]}, ({"name": "conf", "configMap": {"name": "binary"}},))
        content = base64.b64encode(f"# für Bestellungen\nexecution.savepoint.path: {latin_1}\n".encode("latin-1")).decode()
        self.kubernetes.api.store("configmaps", {"metadata": {"name": "binary"}, "binaryData": {"flink-conf.yaml": content}})
        self.retain(*MONTH, "--savepoints-older-than", "30d", "--kubernetes", "-A", "--apply")
        for snapshot in (*named, checkpoint):
            self.assert_intact(snapshot)
        self.assert_deleted(unnamed)

    def test_workloads_that_may_not_be_listed(self):
        named, unnamed = (self.savepoint(f"savepoint-aaaaaa-00000000000{number}") for number in range(2))
        self.kubernetes.add_workload("deployments", "orders", {"args": ["standalone-job", "-s", self.uri(named)]})
        self.kubernetes.api.namespaced_only.add("deployments")
        self.addCleanup(self.kubernetes.api.namespaced_only.clear)
        self.assertEqual(self.retain("--savepoints-older-than", "30d", "--kubernetes", "-A", "--apply").code, 8)
        self.assert_intact(unnamed)
        self.assertIn("deployments outside", self.retain("--savepoints-older-than", "30d", "--kubernetes", "-n", "default", "--apply", "--unrelated", "other-namespaces").output)
        self.assert_intact(named)
        self.assert_deleted(unnamed)

    def test_a_cron_job_and_a_pod_keep_their_restore_paths(self):
        scheduled, bare, finished = (self.savepoint(f"savepoint-aaaaaa-00000000000{number}") for number in range(3))

        def pod(savepoint):
            return {"containers": [{"name": "main", "image": "flink", "args": ["standalone-job", "-s", self.uri(savepoint)]}]}
        store = self.kubernetes.api.store
        store("cronjobs", {"metadata": {"name": "nightly"}, "spec": {"jobTemplate": {"spec": {"template": {"spec": pod(scheduled)}}}}})
        store("pods", {"metadata": {"name": "bare"}, "spec": pod(bare), "status": {"phase": "Pending"}})
        store("pods", {"metadata": {"name": "finished"}, "spec": pod(finished), "status": {"phase": "Succeeded"}})
        self.retain("--savepoints-older-than", "30d", "--kubernetes", "-A", "--apply")
        self.assert_intact(scheduled)
        self.assert_intact(bare)
        self.assert_deleted(finished)

    def test_a_restore_path_ages_from_the_end_of_a_job_without_a_checkpoint(self):
        checkpoint, _ = self.ended(self.cp1)
        savepoint = self.savepoint("savepoint-aaaaaa-0123456789ab")
        PluginJob(self, "failed", JOB_B, self.cp2, submit=False).end_before_first_checkpoint(checkpoint)
        PluginJob(self, "cancelled", JOB_C, self.cp2, submit=False).end_before_first_checkpoint(savepoint, "CANCELED")
        self.assertEqual(self.holdfast("checkpoints", "delete", self.uri(checkpoint), "--holdfast", "--ended").code, 5)
        self.clock.advance(wall=20 * DAY)
        self.retain(*MONTH, "--savepoints-older-than", "30d", "--holdfast")
        self.assert_intact(checkpoint)
        self.assert_intact(savepoint)
        self.clock.advance(wall=11 * DAY)
        self.retain(*MONTH, "--savepoints-older-than", "30d", "--holdfast")
        self.assert_deleted(checkpoint, savepoint)

    def test_only_a_later_checkpoint_releases_the_restore_path_of_a_job_without_one(self):
        (first, _), (second, _) = self.ended(self.cp1), self.ended(self.cp1, FIXED_ID)
        for job, checkpoint in (JOB_B, first), (JOB_C, second):
            PluginJob(self, "blue", job, self.cp2, submit=False).end_before_first_checkpoint(checkpoint)
        self.retain(*MONTH, "--holdfast")
        self.assert_intact(first)
        self.assert_intact(second)
        self.holdfast("checkpoints", "delete", self.uri(second), "--holdfast", "--ended", "--unclaimed")
        self.assert_deleted(second)
        later = PluginJob(self, "blue", "d" * 32, self.cp2, submit=False)
        later.submit_from(first)
        later.complete(2)
        later.cancel()
        self.retain(*MONTH, "--holdfast")
        self.assert_deleted(first)

    def test_a_purge_keeps_the_restore_path_of_a_job_that_failed_after_the_deletion(self):
        purge = "gc", "purge", "--folder", self.uri(self.storage.root), "--holdfast"
        released, _ = self.ended(self.cp1, days=0)
        PluginJob(self, "early", JOB_B, self.cp2, submit=False).end_before_first_checkpoint(released)
        self.clock.advance(wall=40 * DAY)
        self.retain(*MONTH, "--holdfast")
        self.storage.snapshot()  # gives the new files their simulated time
        self.clock.advance(wall=8 * DAY)
        self.prepare(*purge)
        self.check(not any("/trash/" in path for path in self.storage.snapshot()), "the expired restore path was not purged")
        needed, _ = self.ended(self.cp1, FIXED_ID)
        run = self.undo_id(self.retain(*MONTH, "--holdfast"))
        self.storage.snapshot()
        self.clock.advance(wall=DAY)
        PluginJob(self, "late", JOB_C, self.cp2, submit=False).end_before_first_checkpoint(needed)
        self.clock.advance(wall=8 * DAY)
        self.assertEqual(self.holdfast(*purge).code, 5)
        self.prepare("undo", run, "--folder", self.uri(self.storage.root))
        self.assert_intact(needed)

    def test_a_pin_keeps_files_in_another_expired_directory(self):
        expired, lent = self.ended(self.cp1)
        pinned, _ = self.ended(self.cp2, JOB_B, [lent])
        self.storage.pin(pinned)
        self.retain(*MONTH, "--no-ha")
        self.assert_intact(pinned)
        self.assert_deleted(expired)

    def test_also_keeps_the_files_of_a_job_outside_the_directory(self):
        expired, lent = self.ended(self.cp1)
        outside, _ = self.ended(self.cp2, JOB_B, [lent])
        self.assertEqual(self.holdfast("gc", "run", "--folder", self.cp1, *MONTH, "--no-ha", "--also", self.storage.ha_directory).code, 4)
        for also in (outside, os.path.dirname(outside), self.cp2):
            self.prepare("gc", "run", "--folder", self.cp1, *MONTH, "--no-ha", "--also", also)
            self.assert_intact(outside)
        self.assert_deleted(expired)

    def test_a_job_behind_any_link_keeps_what_it_claimed(self):
        expired, lent = self.ended(self.cp1)
        claimer, _ = self.ended(f"{self.cp2}/orders", JOB_B, [lent])
        between = f"{self.storage.root}/between"
        os.makedirs(between)
        os.symlink(self.cp2, between + "/second")
        os.symlink(between, self.cp2 + "/cycle")
        for target in (self.storage.root, self.cp2, between):
            os.symlink(target, self.cp1 + "/new")
            self.assertEqual(self.holdfast("gc", "run", "--folder", self.cp1, *MONTH, "--no-ha").code, 8)
            self.assert_intact(claimer)
            os.remove(self.cp1 + "/new")
        self.assert_deleted(expired)

    def test_an_unreadable_job_keeps_shared_state_and_fails_the_run(self):
        _, lent = self.ended(self.cp1)
        claimer, _ = self.ended(self.cp2, JOB_B, [lent])
        self.store_job(self.kubernetes, "orders", JOB_B, claimer)
        self.storage.write(claimer + "/_metadata", b"corrupt")
        result = self.holdfast("gc", "run", "--folder", self.cp1, *MONTH, "--kubernetes", "-A", "--apply")
        self.assert_exist(lent)
        self.check(result.code == 8 and "cluster default/orders" in result.output, "the unreadable job was not reported")

    def test_the_daemons_jobs_outrank_no_ha(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        retained = job.complete(1, [job.shared_file()])
        job.suspend()
        self.wait(40 * DAY)
        self.retain(*MONTH, "--no-ha")
        self.assert_intact(retained)

    def test_ha_files_outrank_no_ha(self):
        retained = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.store_job(self.zookeeper, "orders", JOB_A, retained)
        self.wait(40 * DAY)
        self.assertEqual(self.retain(*MONTH, "--no-ha").code, 5)
        self.assert_intact(retained)


class Afterwards(Retention):
    def follow(self, output, verb, *options):
        """Runs the first such command that the output suggests."""
        return self.prepare(*shlex.split(re.search(rf"holdfast ((?:gc )?{verb} [^`\n]*)", output)[1]), *options)

    def usage(self):
        return self.prepare("usage", self.uri(self.storage.root), "--no-ha").output

    def test_usage_names_an_interrupted_run(self):
        self.ended(self.cp1)
        before = self.user_files()
        output = self.sandbox.start(self.command(*MONTH, "--no-ha"), Fault("kill", 3, "rename")).wait().output
        self.assertIn(f"run {re.search(r'Starting run (.*)[.]', output)[1]} was interrupted", self.usage())
        self.follow(self.usage(), "undo")
        self.assertEqual(self.user_files(), before)
        self.assertNotIn("interrupted", self.usage())

    def test_usage_names_the_run_that_took_the_files_of_a_checkpoint(self):
        for in_bucket in (False, True):
            self.reset(in_bucket=in_bucket)
            _, lent = self.ended(self.cp1)
            claimer, own = self.ended(self.cp2, JOB_B, [lent])
            with self.storage.hidden(self.cp2):
                self.assertIn("not checked: jobs outside", self.prepare("gc", "run", "--folder", self.uri(self.cp1), *MONTH, "--no-ha").output)
            self.assertNotIn("gc purge", self.usage())
            self.follow(self.usage(), "undo")
            self.assert_intact(claimer)
            self.assertNotIn(messages.NOT_RESTORABLE, self.usage())
            os.remove(own)
            self.assertRegex(self.usage(), f"{JOB_B}/chk-1 {messages.NOT_RESTORABLE}: .*{os.path.basename(own)}")

    def test_status_and_purge_find_the_trash_at_any_depth(self):
        for storage in ({}, {"in_bucket": True}, {"in_hdfs": True}):
            self.sandbox.reset({}, **storage)
            top, outputs = self.uri(self.storage.root), []
            for directory in (self.cp1, f"{self.cp2}/a b/c", f"{self.cp2}/d", self.storage.root):
                self.ended(directory)
                outputs.append(self.prepare("gc", "run", "--folder", self.uri(directory), *MONTH, "--no-ha"))
            self.clock.advance(wall=DAY)
            runs = json.loads(self.prepare("gc", "status", "--folder", top, "-o", "json").output)["plans"]
            self.assertCountEqual([run["id"] for run in runs if run["folder"]], map(self.undo_id, outputs))
            self.assertIn(messages.PURGED.format(files=3, runs=1), self.follow(outputs[1].output, "purge", "--older-than", "0s").output)
            self.assertIn(messages.PURGED.format(files=3, runs=1), self.prepare("gc", "purge", self.undo_id(outputs[0]), "--folder", top).output)
            purged = self.follow(self.usage(), "purge")
            self.follow(purged.output, "purge", "--older-than", "0s")
            self.assertEqual([path for path in self.storage.snapshot() if "/trash/" in path], [])

    def test_a_purge_removes_only_the_announcements_of_killed_runs(self):
        self.reset(in_bucket=True)
        killed, running = (f"{self.cp1}/.holdfast/running/any.run.{number}" for number in (1, 2))
        self.storage.write(killed, b"")
        self.clock.advance(wall=DAY)
        self.storage.write(running, b"")
        self.prepare("gc", "purge", "--folder", self.uri(self.storage.root))
        self.assertEqual(list(self.storage.snapshot()), [running])

    def test_an_age_that_selects_no_retention_is_reported(self):
        self.ended(self.cp1)
        for words in (["usage", f"{self.cp1}/{JOB_A}", "--no-ha"], ["gc", "plan", "--folder", self.cp1, "--ended"]):
            self.assertRegex(self.prepare(*words, *MONTH).output, "not checked: .* expired")


class AfterThePlan(Retention):
    def retain_around(self, meanwhile):
        """Calls `meanwhile` when the plan has been made and nothing has been deleted."""
        command = self.sandbox.start(self.command(*MONTH, "--holdfast"), Fault("stop", 1, "link"))  # it notes the directory for `holdfast undo`
        try:
            require(command.wait_until_stopped(), "the command wrote no plan")
            meanwhile()
        finally:
            command.resume()
            result = command.wait()
        self.transcript.append(result.output)
        return result

    def test_a_job_that_starts_after_the_plan_keeps_its_restore_path(self):
        checkpoint, _ = self.ended(self.cp1)
        expired, _ = self.ended(self.cp1, JOB_C)
        result = self.retain_around(lambda: PluginJob(self, "orders", JOB_B, self.cp2).register(checkpoint))
        self.assert_intact(checkpoint)
        self.assert_deleted(expired)
        self.assertEqual(result.code, 5)

    def test_a_job_without_ha_that_starts_after_the_plan_keeps_what_it_claimed(self):
        _, lent = self.ended(self.cp1)
        self.retain_around(lambda: self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [lent]))
        self.assert_intact(f"{self.cp2}/{JOB_B}/chk-2")

    def test_an_expired_checkpoint_that_is_not_in_the_plan_keeps_its_files(self):
        _, lent = self.ended(self.cp1)
        checkpoint, _ = self.ended(self.cp2, JOB_B, [lent])
        unsearched = f"{os.path.dirname(self.sandbox.work)}/unsearched"
        os.rename(self.cp2, unsearched)
        self.retain_around(lambda: os.rename(unsearched, self.cp2))
        self.assert_intact(checkpoint)

    def test_a_retention_respects_the_lock_of_a_checkpoint_directory(self):
        checkpoint, _ = self.ended(self.cp1)
        self.storage.write(f"{self.cp1}/.holdfast/lock", b"")
        with open(f"{self.cp1}/.holdfast/lock", "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertEqual(self.retain(*MONTH, "--holdfast").code, 5)
            self.assert_intact(checkpoint)
            fcntl.flock(lock, fcntl.LOCK_UN)
            run = self.undo_id(self.retain(*MONTH, "--holdfast"))
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertEqual(self.holdfast("undo", run).code, 5)

    def test_a_pin_during_a_retention_in_a_bucket_is_refused(self):
        self.reset(in_bucket=True)
        checkpoint, _ = self.ended(self.cp1)
        pins = []
        self.during_bucket_request(lambda request: "x-amz-copy-source" in request.headers,
                                   lambda: pins.append(self.attempt("checkpoints", "pin", self.uri(checkpoint), "--ended", user="bob")), *self.command(*MONTH, "--holdfast"))
        self.check(pins[0].code == 5 and "may be deleting" in pins[0].output, "the pin was not refused because of the run")
        self.check(not [path for path in self.storage.snapshot() if "/running/" in path], "an announcement was left")
