"""`clusters delete --with-files`, `checkpoints delete` of a job's restore points, and their undo."""
import itertools
import json
import os
import shlex
import shutil
from pathlib import Path

from tests.deletion import flink_format
from tests.deletion.clock import HOUR
from tests.deletion.ha_store import GRAPH, Pointer
from tests.deletion.programs import Fault
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.storage import read
from tests.deletion.test_retirement import Retirement

JOB_C = "c" * 32


class WithFiles(Retirement):
    def setUp(self):
        super().setUp()
        self.mirror = f"{self.storage.root}/mirror"

    def mirrored(self, job, cluster="orders"):
        """Returns the job's restore point."""
        self.prepare("checkpoints", "mirror", self.uri(job.directory), self.uri(self.mirror), "--cluster-id", f"default/{cluster}")
        return max(path[:-10] for path in self.storage.snapshot(self.mirror) if path.endswith("/_metadata") and job.id in path)

    def cluster(self, name="orders", job_id=JOB_A):
        """A stopped cluster. Sets the paths of its job's checkpoint, shared file, JAR and restore point."""
        job = PluginJob(self, name, job_id, self.cp1)
        self.shared, self.own_jar = job.shared_file(), self.jar(name, f"job_{job_id}")
        self.retained = job.complete(1, [self.shared])
        self.point = self.mirrored(job, name)
        job.suspend()
        self.clock.advance(wall=1)
        return job

    def files(self):
        return {path: data for path, data in self.storage.snapshot().items() if "/.holdfast" not in path}

    def line(self, *more):
        return "clusters", "delete", "orders", "--with-files", "--mirror", self.uri(self.mirror), *more

    def printed(self, result, words):
        """Runs each command in the output that begins with these words."""
        lines = [line.partition("holdfast ")[2].strip("`") for line in result.output.splitlines() if f"holdfast {words}" in line]
        self.check(lines, f"no `holdfast {words}` was printed")
        return [self.holdfast(*shlex.split(line)) for line in lines]

    def restore_from_mirror(self):
        job, now = PluginJob(self, "copy", JOB_B, self.cp2), self.clock.now_ms()
        job.session.add_checkpoint(job.id, Pointer(1, self.uri(self.point), True), now, now)

    def mirrored_shared(self):
        return self.storage.path_of(flink_format.referenced_files(read(f"{self.point}/_metadata"))[1])


class RetiredCluster(WithFiles):
    def retires_and_returns(self):
        self.cluster("billing", JOB_C)
        others = self.files()
        earlier = PluginJob(self, "orders", JOB_B, self.cp1)
        borrowed = earlier.shared_file()
        claimed = earlier.complete(1, [borrowed])
        self.mirrored(earlier)
        earlier.cancel()
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        self.jar("orders", f"job_{JOB_A}")
        job.claim(claimed, borrowed)
        self.mirrored(job)
        job.suspend()
        self.clock.advance(wall=1)
        before, jobs = self.files(), self.daemon.jobs("orders")

        plan = self.prepare(*self.line("--dry-run")).output
        self.check(all(kind in plan for kind in ("checkpoints", "JARs", "restore points")) and "kept:" not in plan, "wrong plan")
        self.assertEqual((self.files(), self.trash()), (before, {}))
        result = self.prepare(*self.line())
        self.check(self.files() == others, f"left or missing: {self.files().keys() ^ others.keys()}")
        self.check(self.storage.is_remote or not os.path.exists(job.directory), "empty directories remain")
        self.prepare("prune", self.uri(self.storage.root), "--holdfast")
        self.assertIn("not checked: whether the jobs", self.prepare("undo", self.undo_id(result), "--dry-run").output)
        self.check(self.files() == others, "the dry run restored files")

        self.check(self.printed(result, "undo")[0].code == 0, "the undo failed")
        self.check(self.files() == before and self.daemon.jobs("orders") == jobs, "the undo is incomplete")
        self.assertEqual(self.attempt("undo", self.undo_id(result)).code, 4)
        self.prepare(*self.line())
        self.assertEqual(self.files(), others)

    def test_one_undo_restores_the_metadata_the_checkpoints_the_jars_and_the_mirror(self):
        self.retires_and_returns()

    def test_the_same_in_a_bucket(self):
        self.reset(in_bucket=True)
        self.retires_and_returns()

    def test_the_daemons_mirror_is_the_default(self):
        os.makedirs(self.mirror)
        self.sandbox.restart_daemon({"mirror.target": self.uri(self.mirror)})
        self.cluster()
        self.prepare("clusters", "delete", "orders", "--with-files")
        self.assert_deleted(self.point, self.retained)

    def test_the_list_has_one_dated_row_for_the_deletion(self):
        self.cluster()
        deletion = self.undo_id(self.prepare(*self.line()))
        self.assertRegex(self.attempt("undo", "--no-headers", confirm=False).output, rf"\A{deletion} +cluster with files +default/orders +\d{{4}}-\d\d-\d\dT.*\n\Z")
        self.assertEqual(self.attempt("undo", "-o", "name", confirm=False).output.split(), [deletion])
        self.assertGreater(self.prepare("undo", "-o", "wide").output.count(deletion), 2)
        purge = self.holdfast("gc", "purge", "--folder", self.cp1, "--older-than", "0", "--holdfast")
        self.assertEqual((purge.code, "--older-than" in purge.output), (5, False), self.explain(""))

    def test_files_return_after_the_entry_has_expired_and_are_purged_only_then(self):
        self.cluster()
        before, result = self.files(), self.prepare(*self.line())
        self.refused(5, "undo", "gc", "purge", "--folder", self.cp1, "--older-than", "0s", "--holdfast")
        self.storage.snapshot()
        self.expire()
        self.assertEqual(self.trash(), {})
        self.assertRegex(self.prepare("undo").output, f"{self.undo_id(result)} +cluster files")
        self.refused(5, "holdfast recover", "undo", self.undo_id(result))
        self.assertEqual(self.files(), before)
        self.assertIn(self.retained, self.prepare("recover", "orders", "-q").output)

    def test_the_printed_commands_free_the_space(self):
        self.cluster()
        result = self.prepare(*self.line())
        self.storage.snapshot()
        self.expire()
        self.check(all(each.code == 0 for each in self.printed(result, "gc purge")), "a purge failed")
        self.assertEqual([path for path in self.storage.snapshot() if "/trash/" in path], [])

    def test_a_job_that_was_restored_from_the_checkpoint_or_the_mirror_keeps_its_files(self):
        self.cluster()
        own = PluginJob(self, "copy", JOB_B, self.cp2).complete(2, [self.shared])
        from_mirror = self.checkpoint(f"{self.cp2}/{JOB_C}", 2, [self.mirrored_shared()])
        output = self.prepare(*self.line()).output
        self.check(output.count("kept:") == 2, "a reason is missing")
        for checkpoint in own, from_mirror, self.point:
            self.assert_intact(checkpoint)
        self.assert_deleted(self.retained, self.own_jar)

    def test_a_job_that_failed_before_its_first_checkpoint_keeps_its_restore_path(self):
        self.cluster()
        PluginJob(self, "copy", JOB_B, self.cp2, submit=False).end_before_first_checkpoint(self.point)
        self.assertIn("default/copy", self.prepare(*self.line()).output)
        self.assert_intact(self.point)
        self.assert_deleted(self.retained)

    def test_the_jar_of_an_ended_job_does_not_keep_the_mirror(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        jar, retained = self.jar("orders", f"job_{JOB_A}"), job.complete(1, [job.shared_file()])
        point = self.mirrored(job)
        job.cancel()
        self.clock.advance(wall=1)
        self.assertNotIn("kept:", self.prepare(*self.line()).output)
        self.assert_deleted(jar, retained, point)

    def test_a_team_keeps_what_an_ended_job_of_another_team_needs(self):
        def same_directory():
            theirs = PluginJob(self, "secret", JOB_A, self.cp1)
            needed = theirs.complete(1, [theirs.shared_file()])
            theirs.cancel(delete_cluster=True)
            self.clock.advance(wall=HOUR)
            ours = PluginJob(self, "orders", JOB_A, self.cp1)
            ours.complete(2, [ours.shared_file()])
            ours.suspend()
            return needed

        def restore_path():
            self.cluster()
            PluginJob(self, "secret", JOB_B, self.cp2, submit=False).end_before_first_checkpoint(self.retained)
            return self.retained

        access, token = f"{self.sandbox.work}/access", f"{self.sandbox.work}/team.token"
        self.addCleanup(setattr, self.daemon, "token", "")
        for use in same_directory, restore_path:
            self.daemon.token = ""
            self.reset()
            needed = use()
            self.clock.advance(wall=1)
            Path(access).write_text("ops admin * token ops-token-0123456789\nteam admin default/orders token team-token-0123456789\n", "utf-8")
            Path(token).write_text("team-token-0123456789", "utf-8")
            self.daemon.token = "ops-token-0123456789"
            self.sandbox.restart_daemon({"security.access-file": access})
            output = self.prepare("clusters", "delete", "orders", "--with-files", "--token-file", token).output
            self.check("hidden" in output and "secret" not in output, f"{use.__name__}: wrong reason")
            self.assert_intact(needed)

    def test_a_stopped_workload_keeps_its_restore_path(self):
        self.cluster()
        self.kubernetes.add_workload("deployments", "copy", {"args": ["standalone-job", "--fromSavepoint", self.uri(self.retained)]})
        self.prepare(*self.line("--kubernetes"))
        self.assert_intact(self.retained)

    def test_a_stopped_workload_keeps_its_restore_point(self):
        self.cluster()
        self.kubernetes.add_workload("statefulsets", "copy", {"args": ["standalone-job", "--fromSavepoint", self.uri(self.point)]})
        self.prepare(*self.line("--kubernetes"))
        self.assert_intact(self.point)

    def test_the_ha_metadata_does_not_return_to_the_checkpoint_of_another_run(self):
        self.cluster()
        undo = self.undo_id(self.prepare(*self.line()))
        again = PluginJob(self, "orders", JOB_A, self.cp1)
        again.complete(1, [again.shared_file()])
        again.cancel(delete_cluster=True)
        self.refused(5, "stays in the trash", "undo", undo)
        self.assertIn(undo, self.trash())

    def test_an_old_checkpoint_without_its_files_does_not_keep_the_cluster_in_the_trash(self):
        for storage, missing in itertools.product(({}, {"in_bucket": True}), (1, 2)):
            self.reset(**storage)
            old = self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [self.state_file(f"{self.cp1}/{JOB_A}/shared")])
            os.remove(self.storage.checkpoint_files(old)[missing])
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            self.wait(HOUR)
            retained = job.complete(2, [job.shared_file()])
            job.suspend()
            self.clock.advance(wall=1)
            undo = self.undo_id(self.prepare("clusters", "delete", "orders", "--with-files"))
            result = self.holdfast("undo", undo)
            self.check(result.code == 10 and "chk-1" in result.output and "recovers the jobs" in result.output, "the undo did not report both")
            self.assertNotIn(undo, self.trash())
            self.assert_intact(retained)

    def test_a_job_that_continues_elsewhere_keeps_all_files(self):
        def on_another_daemon():
            self.checkpoint(f"{self.cp1}/{JOB_A}", 2, [self.shared])

        def on_unnamed_zookeeper():
            self.store_job(self.zookeeper, "orders", JOB_A, self.retained)

        def in_another_cluster():
            PluginJob(self, "green", JOB_A, self.cp1).register(self.retained)

        for continuation in on_another_daemon, on_unnamed_zookeeper, in_another_cluster:
            self.reset()
            self.cluster()
            continuation()
            self.clock.advance(wall=1)
            before = self.files()
            self.check("kept:" in self.prepare(*self.line()).output and self.files() == before, f"{continuation.__name__}: files were moved")

    def test_a_restore_during_the_command_stops_it(self):
        self.cluster()
        before = self.files()
        result = self.run_paused(self.line(), Fault("stop", 1, "link"), self.restore_from_mirror)
        self.check(result.code == 5 and before.items() <= self.files().items(), "files were moved")
        self.prepare("undo", self.undo_id(result))

    def test_a_killed_command_is_undone(self):
        self.cluster()
        before = self.files()
        for call in itertools.count(1, 2):
            result = self.holdfast(*self.line(), fault=Fault("kill", call, "rename"))
            for key in self.trash():
                self.prepare("undo", key)
            self.check(self.files() == before and self.recovered() == [JOB_A], f"not restored after the kill at {call}")
            if not result.fault_hit:
                break
        self.assertGreater(call, 3)

    def test_an_absent_mount_is_no_success(self):
        self.cluster()
        before = self.files()
        with self.storage.hidden(self.cp1):
            self.refused(8, "mounted", *self.line("--dry-run"))
        with self.storage.hidden(self.mirror):
            self.refused(8, "restore points", *self.line("--dry-run"))
        key = self.undo_id(self.prepare(*self.line()))
        with self.storage.hidden(self.mirror):
            result = self.refused(8, self.mirror, "undo", key)
        self.assert_intact(self.retained)
        self.check(self.printed(result, "undo")[0].code == 0 and self.files() == before, "the printed command failed")

    def test_a_run_id_alone_does_not_restore_a_part(self):
        self.cluster()
        done = json.JSONDecoder().raw_decode((output := self.prepare(*self.line("-o", "json", "-q")).output)[output.index("{"):])[0]
        result = self.attempt("undo", done["run"])
        self.check(result.code == 2 and f"holdfast undo {done['trash']}" in result.output, "the undo of a part was accepted")


class AllNamespaces(WithFiles):
    def test_the_options_that_a_kept_restore_point_suggests_delete_it(self):
        self.cluster()
        self.storage.write(f"{self.point}.kept", b"")
        suggested = "--kubernetes -A"
        self.assertIn(f"Add {suggested}", self.holdfast(*self.line("--dry-run")).output)
        result = self.attempt(*self.line(*suggested.split()))
        self.assertEqual(result.code, 0, self.explain(""))
        self.assert_deleted(f"{self.point}/_metadata", f"{self.retained}/_metadata")

    def test_a_namespace_that_cannot_be_read_stops_the_deletion(self):
        self.cluster()
        self.kubernetes.api.namespaced_only.add("configmaps")
        self.addCleanup(self.kubernetes.api.namespaced_only.clear)
        self.assertNotEqual(self.holdfast(*self.line("--kubernetes", "-A")).code, 0)
        self.assert_intact(self.retained)
        self.assertEqual(self.recovered(), [JOB_A])

    def test_the_option_does_not_select_the_cluster(self):
        self.cluster()
        self.assertEqual(self.holdfast(*self.line("--kubernetes", "-A", "-n", "other")).code, 4)
        for options in ("-A",), ("--with-files", "-A"):
            self.assertEqual(self.attempt("clusters", "delete", "orders", *options).code, 2)
        self.assertEqual(self.recovered(), [JOB_A])


class RestorePoints(WithFiles):
    def ended(self):
        """Without a daemon. Returns the command line."""
        self.shared = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [self.shared])
        self.prepare("checkpoints", "mirror", self.uri(self.cp1), self.uri(self.mirror))
        self.point, = (path[:-10] for path in self.storage.snapshot(self.mirror) if path.endswith("/_metadata"))
        self.storage.snapshot()
        self.clock.advance(wall=2 * HOUR)
        return "checkpoints", "delete", self.uri(os.path.dirname(self.point)), "--ended"

    def test_they_move_to_the_trash_and_return(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            line = self.ended()
            before = self.files()
            self.refused(5, "--ended", *line[:-1])
            self.check("together" in self.attempt("checkpoints", "delete", self.uri(self.point), "--ended").output, "one point was accepted")
            result = self.prepare(*line)
            self.assertEqual([path for path in self.files() if path.startswith(self.mirror)], [])
            self.check(self.printed(result, "undo")[0].code == 0 and self.files() == before, "the undo failed")

    def test_they_are_kept_while_a_job_may_need_them(self):
        def running():
            self.checkpoint(f"{self.cp1}/{JOB_A}", 2, [self.shared])

        def suspended():
            PluginJob(self, "orders", JOB_A, self.cp1).suspend()

        def on_unnamed_kubernetes():
            self.store_job(self.kubernetes, "orders", JOB_A, f"{self.cp1}/{JOB_A}/chk-1")

        def starting():
            self.kubernetes.add("copy", JOB_B, GRAPH, flink_format.job_graph("copy", claims=self.uri(self.point)), "abcdef123456")

        def referenced():
            self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [self.mirrored_shared()])

        def claimed():
            shutil.rmtree(self.point)

        for use in running, suspended, on_unnamed_kubernetes, starting, self.restore_from_mirror, referenced, claimed:
            self.reset()
            line = self.ended()
            use()
            before = self.files()
            self.check(self.holdfast(*line, "--holdfast").code == 5 and self.files() == before, f"{use.__name__}: not refused")
        self.prepare(*line, "--unclaimed")
        self.assertEqual([path for path in self.files() if path.startswith(self.mirror)], [])
