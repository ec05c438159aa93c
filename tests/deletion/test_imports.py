"""An import loses nothing, resumes after a kill, and never damages its source. Its undo runs once and keeps newer work."""
import contextlib
import glob
import itertools
import json
import os
import re
import shlex
import shutil

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import GRAPH, Pointer
from tests.deletion.programs import Fault
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.deletion.storage import read
from tests.lib import loopback_http, messages, recovery_files
from tests.lib.failure import require

#: Set HOLDFAST_KILL_STRIDE=1 to kill at every call.
KILL_STRIDE = int(os.environ.get("HOLDFAST_KILL_STRIDE", "11"))
HAS_RUN_SINCE = "has run since"
REPLACES = "the import replaces"


def is_write(request):
    return request.method not in ("GET", "HEAD") and "dryRun" not in request.query and b"dryRun" not in request.body


class ImportScenario(Scenario):
    def suspended_on_kubernetes_ha(self):
        """Returns the job's checkpoint and its shared file."""
        shared = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [shared])
        self.store_job(self.kubernetes, "orders", JOB_A, checkpoint)
        return checkpoint, shared

    def suspended_with_state_handles(self):
        """The same with a completedCheckpoint file that lists the state files, as Flink's does."""
        shared = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [shared])
        files = flink_format.referenced_files(read(f"{checkpoint}/_metadata"))
        self.kubernetes.add("orders", JOB_A, GRAPH, flink_format.job_graph("orders"), "0" * 12)
        self.kubernetes.add("orders", JOB_A, 1, flink_format.completed_checkpoint(1, self.uri(checkpoint), self.clock.now_ms(), True, files=files), "1" * 12)
        self.kubernetes.set_counter("orders", JOB_A, 2)
        return checkpoint, shared

    def rewrite_shared(self, directory):
        """A rule that covers the checkpoint's shared files, but not its directory."""
        return "--rewrite", f"{self.uri(self.cp1)}/{JOB_A}/shared={self.uri(directory)}"

    def suspended_on_holdfast(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1, [job.shared_file()])
        job.suspend()

    @staticmethod
    def import_(source, target, *options):
        return "import", "--from", source.location, "--to", target.location, "--cluster-id", "orders", *options

    def copy_to_cp2(self):
        return "--with-files", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}"

    def in_cp2(self, path):
        return path.replace(self.cp1, self.cp2)

    def is_recoverable(self, store):
        job = store.jobs("orders").get(JOB_A)
        return bool(job and job.has_graph and job.checkpoints and self.storage.checkpoint_files(self.storage.path_of(job.checkpoints[-1].uri)))

    def assert_recoverable(self, store):
        self.check(self.is_recoverable(store), f"Flink 1.20 cannot recover the job from {store.name}")

    def suspended_on(self, store):
        if store is self.daemon:
            self.suspended_on_holdfast()
        else:
            self.store_job(store, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [self.state_file(f"{self.cp1}/{JOB_A}/shared")]))

    def succeed(self, *arguments):
        result = self.attempt(*arguments)
        self.check(result.code == 0, "the command failed")
        return result

    def refuse(self, text, *arguments):
        result = self.attempt(*arguments)
        self.check(result.code > 0 and text in result.output, f"the command was not refused with {text!r}")

    def copies(self):
        """The files in cp2, without its trash."""
        return [path for path in glob.glob(f"{self.cp2}/**", recursive=True) if os.path.isfile(path)]

    def export(self, store, *options):
        archive = f"{self.sandbox.work}/export"
        self.prepare("export", archive, "--from", store.location, "--cluster-id", "orders", *options)
        return archive

    def move_or_refuse(self, source, target, *options):
        """Whether the job was moved. After a refusal it must still be in the source."""
        moved = self.attempt(*self.import_(source, target, "--move", *options)).code == 0
        self.assert_recoverable(target if moved else source)
        return moved


class RoundTrips(ImportScenario):
    def test_there_and_back_writes_the_plan_for_flink_2(self):
        self.suspended_on_kubernetes_ha()
        self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))
        self.move_or_refuse(self.daemon, self.kubernetes, "--storage-dir", self.uri(self.storage.ha_directory))

    def test_second_move_leaves_the_jars_behind(self):
        self.suspended_on_kubernetes_ha()
        self.jar("orders", f"job_{JOB_A}")
        self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))
        other = f"{self.storage.root}/ha2"
        if self.move_or_refuse(self.daemon, self.zookeeper, "--storage-dir", self.uri(other)):
            self.check(glob.glob(f"{other}/orders/blob/job_{JOB_A}/*"), "the jar was not copied to the new storage directory")

    def test_second_move_leaves_the_checkpoint_behind(self):
        """After a move from Holdfast, only the restore path in the job graph references the checkpoint."""
        self.suspended_on_holdfast()
        self.succeed(*self.import_(self.daemon, self.kubernetes, "--move"))
        self.move_or_refuse(self.kubernetes, self.zookeeper, *self.copy_to_cp2())

    def test_move_claims_the_users_savepoint(self):
        """The job was restored with NO_CLAIM and has no checkpoint of its own yet."""
        savepoint = self.checkpoint(f"{self.storage.root}/savepoints", 7, name="savepoint-aaaaaa-000000000007")
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.register(savepoint, claimed=False)
        job.suspend()
        if self.move_or_refuse(self.daemon, self.kubernetes):
            self.check(not self.kubernetes.jobs("orders")[JOB_A].checkpoints[-1].claimed, "Flink would claim the savepoint, and later delete it")

    def test_move_of_a_job_with_a_quarantined_checkpoint(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1)
        now = self.clock.now_ms()
        job.session.add_checkpoint(JOB_A, Pointer(2, self.uri(self.checkpoint(job.directory, 2)), True), now, now, retained=2)
        require(job.session.call("POST", f"/jobs/{JOB_A}/checkpoints/2/quarantine", {"reason": "a file is missing"}) is not None, "not quarantined")
        job.suspend()
        self.succeed(*self.import_(self.daemon, self.kubernetes, "--move"))
        self.assert_recoverable(self.kubernetes)
        self.check(not self.daemon.jobs("orders"), "the source still has the job")

    def test_undo_of_an_earlier_import_during_a_move(self):
        for number in itertools.count(1, 3):
            self.reset()
            self.suspended_on_holdfast()
            run = self.undo_id(self.prepare(*self.import_(self.daemon, self.kubernetes)))
            move = self.sandbox.start(self.import_(self.daemon, self.kubernetes, "--move"), Fault("stop", number))
            if is_paused := move.wait_until_stopped():
                self.attempt("undo", run)
                move.resume()
            move.wait()
            self.sandbox.invalidate()
            self.check(self.is_recoverable(self.daemon) or self.is_recoverable(self.kubernetes), f"the job was lost in a pause at call {number}")
            if not is_paused:
                break

    def test_undo_keeps_the_copies_of_another_import_whose_ha_files_are_not_mounted(self):
        checkpoint, _ = self.suspended_on_kubernetes_ha()
        run = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2())))
        other = f"{self.storage.root}/ha2"
        require(self.attempt(*self.import_(self.daemon, self.zookeeper, "--storage-dir", self.uri(other)), user="bob").code == 0, self.explain("the second import failed"))
        shutil.rmtree(other)
        result = self.attempt("undo", run)
        self.assert_intact(self.in_cp2(checkpoint))
        self.assertIn(f"{other}/orders", result.output)

    def test_move_of_a_session_in_which_a_job_has_ended(self):
        self.cancelled_job("orders", JOB_B)
        self.suspended_on_holdfast()
        self.check(self.move_or_refuse(self.daemon, self.kubernetes), "the move failed")
        self.check(not self.daemon.jobs("orders"), "the job is still in the source")

    def test_every_pair_of_stores_in_one_tour(self):
        """Each move copies the files, and the old directories are then deleted."""
        self.suspended_on_kubernetes_ha()
        self.jar("orders", f"job_{JOB_A}")
        tour = [self.kubernetes, self.daemon, self.zookeeper, self.kubernetes, self.zookeeper, self.daemon, self.kubernetes]
        checkpoints, ha = self.cp1, self.storage.ha_directory
        for number, (source, target) in enumerate(itertools.pairwise(tour)):
            old, checkpoints, ha = (checkpoints, ha), f"{self.storage.root}/cp-{number}", f"{self.storage.root}/ha-{number}"
            self.succeed(*self.import_(source, target, "--move", "--with-files", "--rewrite", f"{self.uri(old[0])}={self.uri(checkpoints)}",
                                       "--storage-dir", self.uri(ha)))
            for directory in old:
                shutil.rmtree(directory)
            self.assert_recoverable(target)
            job = target.jobs("orders")[JOB_A]
            self.check((job.counter, job.checkpoints[-1].claimed) == (2, True), "the counter or the claim mode has changed")
            self.check(glob.glob(f"{ha}/orders/blob/job_{JOB_A}/*"), "the jar was left behind")
            self.check(not source.jobs("orders"), "the job is still in the source")

    def test_no_claim_survives_further_moves(self):
        savepoint = self.checkpoint(f"{self.cp1}/savepoints", 7, name="savepoint-aaaaaa-000000000007")
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.register(savepoint, claimed=False)
        job.suspend()
        for source, target, options in ((self.daemon, self.zookeeper, ()), (self.zookeeper, self.daemon, self.copy_to_cp2()), (self.daemon, self.kubernetes, ())):
            self.succeed(*self.import_(source, target, "--move", *options))
            self.check(not target.jobs("orders")[JOB_A].checkpoints[-1].claimed, "Flink would claim the savepoint")
        shutil.rmtree(self.cp1)
        self.assert_recoverable(self.kubernetes)

    def test_restore_path_that_is_rewritten_without_its_files(self):
        self.suspended_on_holdfast()
        self.prepare(*self.import_(self.daemon, self.kubernetes, "--move"))
        self.refuse(messages.NOT_RESTORABLE, *self.import_(self.kubernetes, self.zookeeper, "--move", *self.copy_to_cp2()[1:]))
        self.assert_recoverable(self.kubernetes)

    def test_unknown_version_is_asked_for(self):
        """Earlier versions of the import registered neither the version nor the storage directory."""
        self.suspended_on_kubernetes_ha()
        archive = self.export(self.kubernetes)
        manifest = json.loads(read(f"{archive}/manifest.json"))
        with open(f"{archive}/manifest.json", "w", encoding="utf-8") as file:
            json.dump({**manifest, "flink": "", "flink_version": "", "storage": ""}, file)
        self.prepare("import", archive, "--to", "holdfast", "--cluster-id", "orders")
        command = self.import_(self.daemon, self.zookeeper, "--move", "--storage-dir", self.uri(self.storage.ha_directory))
        self.refuse("--flink 1", *command)
        self.check("not checked: the user jars" in self.succeed(*command, "--flink", "1").output, "the unknown storage directory was not reported")
        self.assert_recoverable(self.zookeeper)

    def test_layout_of_flink_1_14_is_refused(self):
        self.suspended_on_kubernetes_ha()
        resources = self.kubernetes.api.resources
        for old, new in (("cluster-config-map", "dispatcher-leader"), (f"{JOB_A}-config-map", f"{JOB_A}-jobmanager-leader")):
            config_map = resources.pop(("configmaps", f"orders-{old}"))
            self.kubernetes.api.store("configmaps", {**config_map, "metadata": {**config_map["metadata"], "name": f"orders-{new}"}})
        for target in (self.zookeeper, self.daemon):
            self.refuse("Flink 1.12 to 1.14", *self.import_(self.kubernetes, target, "--move"))
            self.check(not target.jobs("orders") and len(self.kubernetes.config_maps("orders")) == 2, "something was changed")

    def test_job_graph_without_a_claim_mode_is_refused(self):
        """The manifests of earlier versions do not record the layout, so only the job graph shows Flink 1.14."""
        self.kubernetes.add("orders", JOB_A, GRAPH, flink_format.job_graph("orders").replace(b"recoveryClaimMode", b"somethingElseHere"), "0" * 12)
        self.refuse("Flink 1.12 to 1.14", *self.import_(self.kubernetes, self.zookeeper))

    def test_unreadable_job_graph_is_reported(self):
        self.kubernetes.add("orders", JOB_A, GRAPH, flink_format.job_graph("orders")[:-1], "0" * 12)
        result = self.attempt(*self.import_(self.kubernetes, self.daemon, "--with-files"))
        self.check(result.code == 10 and "not checked: the restore path" in result.output, "the restore path was skipped silently")

    def test_file_above_the_limit_of_an_archive(self):
        _, shared = self.suspended_on_kubernetes_ha()
        os.truncate(shared, (1 << 30) + 1)
        self.refuse("larger than 1 GiB", *self.import_(self.kubernetes, self.daemon, "--move", *self.copy_to_cp2()))
        self.assert_recoverable(self.kubernetes)


class Namespaces(ImportScenario):
    def open_session(self, namespace, storage, **more):
        return self.daemon.call("POST", f"/v1/clusters/{namespace}/orders/sessions",
                                {"session": os.urandom(16).hex(), "holder": "jobmanager", "ttl_ms": HOUR * 1000, "storage_dir": storage, **more})

    def test_a_jobmanager_in_another_namespace_than_the_import_is_rejected(self):
        for imported, configured in ("default", "team"), ("team", "default"):
            self.reset()
            self.suspended_on(self.zookeeper)
            storage = f"file://{self.storage.ha_directory}/"
            for neighbour in "a", "team-a", "team0":
                self.assertEqual(self.open_session(neighbour, storage)[0], 200)
            self.assertIn(f"holdfast.namespace: {imported}", self.succeed(*self.import_(self.zookeeper, self.daemon, "--move", "-n", imported)).output)
            status, refusal = self.open_session(configured, storage)
            self.assertEqual((status, f"'{imported}'" in str(refusal)), (409, True))
            self.assertEqual((self.open_session("a", storage)[0], self.open_session("unrelated", f"{storage}other")[0]), (200, 200))
            self.assertEqual(self.open_session(imported, storage)[0], 200)

    def test_the_checkpoint_directory_identifies_a_cluster_with_another_storage_directory(self):
        self.suspended_on(self.zookeeper)
        old, new = self.uri(self.storage.ha_directory), self.uri(f"{self.storage.root}/ha2")
        self.assertIn(f"high-availability.storageDir: {new}\n", self.succeed(*self.import_(self.zookeeper, self.daemon, "--move", "--storage-dir", new)).output)
        for storage, checkpoints in (old, f"file://{self.cp1}/"), (f"{old}3", self.uri(f"{self.cp1}/{JOB_A}")), ("", self.uri(self.cp1)):
            self.assertEqual(self.open_session("team", storage, checkpoint_dir=checkpoints)[0], 409)
        for number, checkpoints in enumerate((self.cp2, self.cp1[:-1], self.storage.root)):
            self.assertEqual(self.open_session(f"unrelated{number}", old, checkpoint_dir=self.uri(checkpoints))[0], 200)
        self.assertEqual(self.open_session("default", new, checkpoint_dir=self.uri(self.cp1))[0], 200)

    def test_the_registration_that_a_move_leaves_counts_as_no_cluster(self):
        self.suspended_on_holdfast()
        storage = f"file://{self.storage.ha_directory}/"
        self.succeed(*self.import_(self.daemon, self.zookeeper, "--move"))
        self.assertEqual(self.open_session("a", storage)[0], 200)
        self.succeed(*self.import_(self.zookeeper, self.daemon, "--move", "-n", "team"))
        self.assertEqual([self.open_session(namespace, storage)[0] for namespace in ("default", "team")], [409, 200])

    def test_a_cluster_with_jobs_fails_over_beside_an_import(self):
        self.suspended_on_holdfast()
        self.succeed(*self.import_(self.daemon, self.zookeeper))
        self.succeed(*self.import_(self.zookeeper, self.daemon, "--move", "-n", "team"))
        self.assertEqual(self.open_session("default", f"file://{self.storage.ha_directory}/")[0], 200)

    def test_the_namespaces_are_independent_once_the_imported_cluster_has_run(self):
        self.suspended_on(self.zookeeper)
        self.succeed(*self.import_(self.zookeeper, self.daemon, "--move"))
        PluginJob(self, "orders", JOB_A, self.cp1, submit=False).suspend()
        self.assertEqual(self.open_session("team", self.uri(self.storage.ha_directory))[0], 200)


class Kills(ImportScenario):
    """The import is killed after each of its writes in turn."""

    def test_rewrite_to_another_name_of_the_same_storage(self):
        for number in itertools.count(1):
            self.reset(in_bucket=True)
            self.suspended_on_kubernetes_ha()
            command = self.import_(self.kubernetes, self.daemon, "--rewrite", "s3://bkt/cp1=s3a://bkt/cp1")
            killed = self.kill_after_request(self.sandbox.bucket.server, is_write, number, *command)
            self.assert_recoverable(self.kubernetes)
            if not killed:
                break
            self.check(self.holdfast(*command).code == 0, "the same command does not finish the import")
            self.assert_recoverable(self.daemon)
            self.assert_recoverable(self.kubernetes)
        self.assert_recoverable(self.daemon)

    def test_the_replacement_of_the_metadata_of_the_source_is_announced(self):
        self.reset(in_bucket=True)
        self.suspended_on_kubernetes_ha()
        result = self.prepare(*self.import_(self.kubernetes, self.daemon, "--rewrite", "s3://bkt/cp1=s3a://bkt/cp1", "--dry-run"))
        self.assertIn("_metadata is replaced, and the source may use it too", result.output)

    def test_each_replaced_metadata_of_the_source_is_announced_before_the_confirmation(self):
        for in_bucket, with_files in itertools.product((False, True), repeat=2):
            self.reset(in_bucket=in_bucket)
            checkpoints = [self.checkpoint(f"{self.cp1}/{job}", 1, [self.state_file(f"{self.cp1}/{job}/shared")]) for job in (JOB_A, JOB_B)]
            for job, checkpoint in zip((JOB_A, JOB_B), checkpoints):
                self.store_job(self.kubernetes, "orders", job, checkpoint)
            rules = [f"{self.uri(self.cp1)}/{job}/shared={self.uri(self.cp2)}/{job}/shared" for job in (JOB_A, JOB_B)] if with_files else [
                "s3://bkt/cp1=s3a://bkt/cp1" if in_bucket else f"file:{self.cp1}=file:{self.storage.link}/cp1"]
            command = self.import_(self.kubernetes, self.daemon, *(f"--rewrite={rule}" for rule in rules), *["--with-files"] * with_files)
            originals = [read(f"{each}/_metadata") for each in checkpoints]
            results = [self.attempt(*command, "--dry-run"), self.attempt(*command, confirm=False), self.attempt(*command, "-o", "json", confirm=False)]
            self.assertEqual([read(f"{each}/_metadata") for each in checkpoints], originals)
            results += self.succeed(*command, "-o", "json"), self.succeed(*command)
            for result in results:
                self.check(f"warning: {REPLACES} 2 _metadata" in result.output, "the replacement was not announced")
                self.assertEqual(len(set(re.findall(r"(\w+)/chk-1/_metadata is replaced", result.output))), 2, self.explain(""))

    def test_the_replacement_is_announced_if_the_old_path_cannot_be_read(self):
        """The importing host has mounted the source's volume at another path."""
        self.suspended_on_kubernetes_ha()
        archive = f"{self.sandbox.work}/orders.export"
        self.prepare("export", archive, "--from", "kubernetes", "--cluster-id", "orders")
        command = "import", archive, "--to", "holdfast", "--cluster-id", "orders", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}", "--dry-run"
        shutil.copytree(self.cp1, self.cp2, dirs_exist_ok=True)
        self.assertNotIn(REPLACES, self.succeed(*command).output)
        shutil.rmtree(self.cp1)
        self.assertIn(REPLACES, self.succeed(*command).output)

    def test_the_metadata_of_the_source_is_not_replaced_by_one_with_missing_files(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            checkpoint, _ = self.suspended_on_kubernetes_ha()
            os.makedirs(f"{self.cp2}/{JOB_A}")
            command = self.import_(self.kubernetes, self.daemon, "--rewrite", f"{self.uri(self.cp1)}/{JOB_A}/shared={self.uri(self.cp2)}/{JOB_A}/shared",
                                   "--rewrite", "s3://bkt/cp1=s3a://bkt/cp1" if in_bucket else f"file:{self.cp1}=file:{self.storage.link}/cp1")
            codes = [self.attempt(*command, "--dry-run").code, self.attempt(*command).code]
            self.assert_intact(checkpoint)
            self.assertEqual(codes, [5, 5], self.explain(""))

    def test_a_failure_after_the_replacement_names_the_undo(self):
        checkpoint, _ = self.suspended_on_kubernetes_ha()
        original = read(f"{checkpoint}/_metadata")
        command = self.import_(self.kubernetes, self.daemon, "--rewrite", f"file:{self.cp1}=file:{self.storage.link}/cp1")
        self.storage.write(f"{self.storage.ha_directory}/orders/checkpoints_{JOB_A}", b"")  # blocks the checkpoint object
        failed = self.attempt(*command)
        require(failed.code > 0 and read(f"{checkpoint}/_metadata") != original, self.explain("the import did not fail after the replacement"))
        self.check(failed.undo_ids, "the import does not name its undo")
        self.succeed("undo", self.undo_id(failed))
        self.assertEqual(read(f"{checkpoint}/_metadata"), original)

    def test_move_that_was_killed(self):
        for number in itertools.count(1):
            self.reset()
            self.suspended_on_kubernetes_ha()
            command = self.import_(self.kubernetes, self.daemon, "--move")
            killed = self.kill_after_request(self.kubernetes.api.server, is_write, number, *command)
            if killed and self.kubernetes.config_maps("orders"):
                self.check(self.holdfast(*command).code == 0, "the same command does not finish the move")
            self.assert_recoverable(self.daemon)
            self.check(not self.kubernetes.config_maps("orders"), "the source was not removed")
            if not killed:
                break
        require(number > 1, "the move was never killed")

    def kill_at(self, number, *command):
        """Kills the command at a call of the C library that changes a file or sends a request. False if it exited before."""
        killed = self.attempt(*command, fault=Fault("kill", number)).fault_hit
        self.daemon.expire_cli_sessions()
        return killed

    def check_killed_moves(self, source, target, how, stride):
        """The same command finishes the move, and one undo reverts all of it."""
        for number in itertools.count(1, stride):
            self.reset()
            self.suspended_on(source)
            metadata = f"{self.cp1}/{JOB_A}/chk-1/_metadata"
            original = read(metadata)
            options = self.copy_to_cp2() if how == "copy" else ("--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp1.replace(self.storage.root, self.storage.link))}")
            command = self.import_(source, target, "--move", *options)
            killed = self.kill_at(number, *command)
            self.check(self.is_recoverable(source) or self.is_recoverable(target), "the job is in neither HA store")
            if killed:
                self.check(self.holdfast(*command).code in (0, 4), "the same command does not finish the move")  # 4: it had finished
            self.assert_recoverable(target)
            self.check(not source.jobs("orders"), "the source was not deleted")
            notes = [path for path in glob.glob(f"{self.sandbox.state_directory('alice')}/orphans/imports/*") if not path.endswith(".part")]
            self.check(len(notes) == 1, f"the move has {len(notes)} notes")
            undo_was_killed = self.kill_at(number, "undo", notes[0])
            self.check(self.is_recoverable(source) or self.is_recoverable(target), "the job is in neither HA store")
            self.succeed("undo", notes[0])
            self.assert_recoverable(source)
            self.check(not target.jobs("orders") and not self.copies() and read(metadata) == original, "the undo is incomplete")
            if not killed and not undo_was_killed:
                break
        require(number > 1, "the move was never killed")

    def test_killed_move_with_files_from_kubernetes_ha(self):
        self.check_killed_moves(self.kubernetes, self.daemon, "copy", KILL_STRIDE)

    def test_killed_move_from_holdfast_to_another_name_of_the_directory(self):
        self.check_killed_moves(self.daemon, self.zookeeper, "alias", KILL_STRIDE)

    def test_killed_move_from_zookeeper_ha(self):
        self.check_killed_moves(self.zookeeper, self.kubernetes, "alias", KILL_STRIDE)

    def test_source_that_ran_after_a_killed_move_is_not_deleted(self):
        self.suspended_on_kubernetes_ha()
        command = self.import_(self.kubernetes, self.daemon, "--move")
        require(self.kill_after_request(self.kubernetes.api.server, is_write, 1, *command), "the move was not killed")
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 2))
        for _ in range(2):
            self.check(self.holdfast(*command).code != 0, "the move succeeded")
            self.assert_recoverable(self.kubernetes)


class EndedJobs(ImportScenario):
    """JOB_B was cancelled, and the JobManager stopped before it had deleted the job graph."""

    def end_on(self, store):
        if store is self.daemon:
            job = PluginJob(self, "orders", JOB_B, self.cp1)
            job.complete(1)
            job.session.call("PUT", f"/results/{JOB_B}", {"result": {"id": JOB_B}})
            job.suspend()
        else:
            self.store_job(store, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
            self.storage.write(f"{self.storage.ha_directory}/job-result-store/orders/{JOB_B}_DIRTY.json", json.dumps({"result": {"id": JOB_B}}).encode())

    def check_move(self, source, target):
        self.suspended_on(source)
        self.end_on(source)
        moved = self.succeed(*self.import_(source, target, "--move", "--storage-dir", self.uri(f"{self.storage.root}/ha2")))
        self.check(f"job {JOB_B} has ended" in moved.output, "the ended job was not reported")
        self.assert_recoverable(target)
        self.check(JOB_B not in [job_id for job_id, job in target.jobs("orders").items() if job.has_graph], "the cancelled job would be recovered")
        self.check(not source.jobs("orders"), "the source was not deleted")
        self.succeed("undo", self.undo_id(moved))
        self.assert_recoverable(source)

    def test_move_of_an_ended_job_to_another_storage_directory(self):
        self.check_move(self.kubernetes, self.zookeeper)

    def test_move_of_an_ended_job_to_holdfast(self):
        self.check_move(self.kubernetes, self.daemon)

    def test_move_of_an_ended_job_from_holdfast(self):
        self.check_move(self.daemon, self.zookeeper)

    def test_move_of_a_cluster_with_only_an_ended_job(self):
        for target in (self.zookeeper, self.daemon):
            self.reset()
            self.end_on(self.kubernetes)
            moved = self.succeed(*self.import_(self.kubernetes, target, "--move"))
            self.check(not any(job.has_graph for job in target.jobs("orders").values()), "the cancelled job would be recovered")
            self.succeed("undo", self.undo_id(moved))
            self.check(self.kubernetes.jobs("orders"), "the source was not restored")

    def results(self, directory):
        return {os.path.relpath(path, directory): json.loads(read(path)) for path in glob.glob(f"{directory}/**/*.json", recursive=True)}

    def test_flinks_own_ha_receives_the_results(self):
        other = f"{self.storage.root}/ha2"
        for source, target in (self.daemon, self.kubernetes), (self.kubernetes, self.zookeeper):
            self.reset()
            self.suspended_on(source)
            self.end_on(source)
            command = self.import_(source, target, "--storage-dir", self.uri(other))
            note = self.undo_id(self.succeed(*command))
            self.assertEqual(self.results(other), {f"job-result-store/orders/{JOB_B}_DIRTY.json": {"result": {"id": JOB_B}, "version": 1}})
            self.check("imported: 0 object(s)" in self.succeed(*command).output, "a repetition has changed something")
            self.succeed("undo", note)
            self.assertEqual(self.results(other), {})
            self.assertEqual(glob.glob(f"{other}/job-result-store/**/.holdfast", recursive=True), [])

    def test_undo_keeps_a_result_that_another_import_needs(self):
        self.suspended_on_holdfast()
        self.end_on(self.daemon)
        first = self.undo_id(self.succeed(*self.import_(self.daemon, self.kubernetes)))
        self.assertEqual(self.attempt(*self.import_(self.daemon, self.zookeeper), user="bob").code, 0)
        self.succeed("undo", first)
        self.assertEqual(len(self.results(self.storage.ha_directory)), 1)

    def test_a_result_that_the_target_has_is_left_as_it_is(self):
        for source, name in (self.kubernetes, f"{JOB_B}_DIRTY.json"), (self.daemon, f"{JOB_B}.json"):
            self.reset()
            self.suspended_on(source)
            self.end_on(source)
            self.storage.write(f"{self.storage.ha_directory}/job-result-store/orders/{name}", b'{"result": {}}')
            before = self.results(self.storage.ha_directory)
            note = self.undo_id(self.succeed(*self.import_(source, self.zookeeper, "--move")))
            self.assertEqual(self.results(self.storage.ha_directory), before)
            self.succeed("undo", note)
            self.assertEqual(self.results(self.storage.ha_directory), before)

    def test_only_results_that_a_jobmanager_can_start_with_stay_dirty(self):
        self.suspended_on_holdfast()
        clean, quarantined, orphaned, dirty, application, deployed = (digit * 32 for digit in "123456")
        job = PluginJob(self, "orders", JOB_B, self.cp1, submit=False)
        operators = f"{self.uri(self.storage.ha_directory)}/job-result-store/orders/1b3e"
        for job_id, more in ((clean, {}), (quarantined, {}), (orphaned, {"application-id": "7" * 32}), (dirty, {"application-id": application}),
                             (deployed, {"holdfast-stored-for": operators})):
            job.session.call("PUT", f"/results/{job_id}", {"result": {"id": job_id, **more}})
        job.session.call("PUT", f"/application-results/{application}", {"result": {"application-id": application}})
        job.session.call("POST", f"/results/{clean}/clean", {"keep": True})
        job.session.call("POST", f"/results/{quarantined}/quarantine", {"reason": "unreadable"})
        job.suspend()
        self.succeed(*self.import_(self.daemon, self.zookeeper, "--move"))
        self.assertEqual(set(self.results(self.storage.ha_directory)),
                         {f"application-result-store/orders/{application}_DIRTY.json",
                          *(f"job-result-store/orders/{name}.json" for name in (clean, quarantined, orphaned, f"{dirty}_DIRTY"))})

    def test_a_configured_result_store_has_to_be_named(self):
        self.suspended_on_holdfast()
        directory, job = f"{self.storage.root}/results", PluginJob(self, "orders", JOB_B, self.cp1, submit=False)
        job.session.call("PUT", f"/results/{JOB_B}", {"result": {"id": JOB_B, "holdfast-stored-for": self.uri(directory)}})
        job.suspend()
        self.refuse("--rewrite", *self.import_(self.daemon, self.zookeeper))
        self.succeed(*self.import_(self.daemon, self.zookeeper, "--rewrite", f"{self.uri(directory)}={self.uri(directory)}"))
        self.assertEqual(list(self.results(directory)), [f"{JOB_B}_DIRTY.json"])

    def test_the_result_of_an_earlier_run_at_the_target_stops_the_import(self):
        self.suspended_on_holdfast()
        self.storage.write(result := f"{self.storage.ha_directory}/job-result-store/orders/{JOB_A}_DIRTY.json", b'{"result": {}}')
        self.refuse(result, *self.import_(self.daemon, self.zookeeper, "--move"))
        self.storage.remove(result)
        self.succeed(*self.import_(self.daemon, self.zookeeper, "--move"))


class ConfiguredResultStores(ImportScenario):
    """JOB_B has ended and still has its job graph. Its result is in job-result-store.storage-path."""
    OPTION, UNCHECKED = "job-result-store.storage-path", "not checked: the job results"

    def with_an_ended_job(self, store):
        """Returns the URI of the result store."""
        self.suspended_on(store)
        self.store_job(store, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        self.storage.write(f"{self.storage.root}/results/{JOB_B}_DIRTY.json", json.dumps({"result": {"id": JOB_B}}).encode())
        return self.uri(f"{self.storage.root}/results")

    def flink_conf(self, text, cluster="orders", storage=""):
        options = {"high-availability.cluster-id": cluster, "high-availability.storageDir": storage}
        lines = [f"{key}: {value}" for key, value in options.items() if value]
        self.storage.write(path := f"{self.sandbox.work}/flink/config.yaml", "\n".join([*lines, text]).encode())
        return "--flink-conf", path

    def exported(self, store, *options):
        """The IDs of the exported results, and whether the command has warned."""
        shutil.rmtree(archive := f"{self.sandbox.work}/export", ignore_errors=True)
        output = self.succeed("export", archive, "--from", store.location, "--cluster-id", "orders", *options).output
        return [result["id"] for result in json.loads(read(f"{archive}/manifest.json"))["results"]], self.UNCHECKED in output

    def assert_not_migrated(self, store, remedy, *options):
        archive = f"{self.sandbox.work}/refused"
        for command in ("export", archive, "--from", store.location, "--cluster-id", "orders"), self.import_(store, self.daemon, "--move"):
            result = self.holdfast(*command, *options)
            self.check(result.code == 8 and remedy in result.output, "the migration was not refused with a remedy")
        self.check(not os.path.exists(archive) and not self.daemon.jobs("orders") and store.jobs("orders"), "something was written")

    def test_an_unreadable_result_store_stops_the_migration(self):
        results = self.with_an_ended_job(self.zookeeper)
        for directory in f"{results}/unmounted", "unknown://host/results":
            self.assert_not_migrated(self.zookeeper, directory, *self.flink_conf(f"{self.OPTION}: {directory}"))
        self.assertEqual(self.exported(self.zookeeper, *self.flink_conf(f"{self.OPTION}: {results}\napplication-result-store.storage-path: {results}/none")),
                         ([JOB_B], False))
        for job_id in JOB_A, JOB_B:
            self.zookeeper.put("orders", job_id, GRAPH, None)
        self.assertEqual(self.exported(self.zookeeper, *self.flink_conf(f"{self.OPTION}: {results}/unmounted")), ([], True))

    def test_the_result_of_an_earlier_run_at_the_target(self):
        self.suspended_on_holdfast()
        self.storage.write(result := f"{self.storage.root}/results/{JOB_A}.json", b'{"result": {}}')
        directory = self.uri(os.path.dirname(result))
        self.refuse(result, *self.import_(self.daemon, self.zookeeper, *self.flink_conf(f"{self.OPTION}: {directory}")))
        self.refuse("was not checked", *self.import_(self.daemon, self.zookeeper, *self.flink_conf(f"{self.OPTION}: unknown://host/results")))
        self.kubernetes.add_workload("deployments", "orders", {"args": [f"-D{self.OPTION}={directory}"]})
        self.refuse(result, *self.import_(self.daemon, self.kubernetes))
        os.renames(result, f"{self.storage.ha_directory}/job-result-store/orders/{JOB_A}.json")
        self.succeed(*self.import_(self.daemon, self.kubernetes))

    def test_a_result_is_written_where_the_target_reads_it(self):
        self.suspended_on_holdfast()
        job = PluginJob(self, "orders", JOB_B, self.cp1, submit=False)
        job.session.call("PUT", f"/results/{JOB_B}", {"result": {"id": JOB_B}})
        job.suspend()
        moved = self.succeed(*self.import_(self.daemon, self.zookeeper, *self.flink_conf(f"{self.OPTION}: {self.uri(self.storage.root)}/results")))
        self.assert_exist(result := f"{self.storage.root}/results/{JOB_B}_DIRTY.json")
        self.succeed("undo", self.undo_id(moved))
        self.check(not os.path.exists(result), "the undo has left the result")

    def test_an_ended_job_does_not_run_again(self):
        for target in self.daemon, self.kubernetes:
            self.reset()
            conf = self.flink_conf(f"{self.OPTION}: {self.with_an_ended_job(self.zookeeper)}")
            moved = self.succeed(*self.import_(self.zookeeper, target, "--move", *conf))
            self.assertEqual([job_id for job_id, job in target.jobs("orders").items() if job.has_graph], [JOB_A])
            self.succeed("undo", self.undo_id(moved))
            self.assert_exist(f"{self.storage.root}/results/{JOB_B}_DIRTY.json")

    def test_missing_files_of_an_ended_job_do_not_block_the_migration(self):
        for target, deleted in (self.daemon, "shared"), (self.daemon, ""), (self.kubernetes, ""), (self.daemon, "pointers"):
            self.reset()
            self.suspended_on(self.zookeeper)
            before = set(glob.glob(pattern := f"{self.storage.ha_directory}/orders/*"))
            self.store_job(self.zookeeper, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1, [self.state_file(f"{self.cp1}/{JOB_B}/shared")]))
            self.storage.write(f"{self.storage.ha_directory}/job-result-store/orders/{JOB_B}_DIRTY.json", json.dumps({"result": {"id": JOB_B}}).encode())
            if deleted == "pointers":
                for path in set(glob.glob(pattern)) - before:
                    os.remove(path)
            else:
                shutil.rmtree(f"{self.cp1}/{JOB_B}/{deleted}")
            self.succeed(*self.import_(self.zookeeper, target, "--dry-run", *self.copy_to_cp2()))
            shutil.copytree(self.cp1, self.cp2)
            self.succeed(*self.import_(self.zookeeper, target, "--dry-run", *self.copy_to_cp2()[1:]))
            shutil.rmtree(self.cp2)
            moved = self.succeed(*self.import_(self.zookeeper, target, "--move"))
            self.assertEqual([job_id for job_id, job in target.jobs("orders").items() if job.has_graph], [JOB_A])
            self.succeed("undo", self.undo_id(moved))
            self.assert_recoverable(self.zookeeper)

    def test_a_rewrite_moves_the_result(self):
        results = self.with_an_ended_job(self.zookeeper)
        self.succeed(*self.import_(self.zookeeper, self.kubernetes, "--rewrite", f"{results}={results}2", *self.flink_conf(f"{self.OPTION}: {results}")))
        self.assert_exist(f"{self.storage.root}/results2/{JOB_B}_DIRTY.json")

    def test_the_configuration_file(self):
        results, application = self.with_an_ended_job(self.zookeeper), "c" * 32
        self.storage.write(f"{self.storage.root}/applications/{application}.json", b'{"result": {}}')
        self.assertEqual(self.exported(self.zookeeper), ([], True))
        for text, expected in (("parallelism.default: 1", ([], False)),
                               (f"{self.OPTION}: {results}/", ([JOB_B], False)),
                               (f"application-result-store.storage-path: {self.uri(self.storage.root)}/applications", ([application], False))):
            self.assertEqual(self.exported(self.zookeeper, *self.flink_conf(text)), expected, text)

    def test_a_configuration_must_identify_the_cluster(self):
        option, own = f"{self.OPTION}: {self.with_an_ended_job(self.zookeeper)}", self.uri(self.storage.ha_directory)
        for cluster, storage, applies in (("/orders", "", True), ("orders", own, True), ("", f"{self.storage.ha_directory}/", True),
                                          ("", "", False), ("", f"{own}2", False), ("orders", f"{own}2", False), ("billing", own, False)):
            conf = self.flink_conf(option, cluster, storage)
            output = self.succeed(*self.import_(self.zookeeper, self.daemon, "--dry-run", *conf)).output
            self.assertEqual((f"results/{JOB_B}_DIRTY.json" in output, self.UNCHECKED in output, output.count(messages.CONFIGURATION_NOT_APPLIED)),
                             (True, False, 0) if applies else (False, True, 1), (cluster, storage, output))
        self.assertEqual(self.exported(self.zookeeper, *self.flink_conf("parallelism.default: 1", "")), ([], True))
        self.storage.write(f"{self.storage.ha_directory}/job-result-store/orders/{JOB_A}.json", b'{"result": {}}')
        self.assertEqual(self.exported(self.zookeeper, *self.flink_conf(option, "")), ([JOB_A], True))

    def test_a_configuration_must_identify_the_target(self):
        self.suspended_on_holdfast()
        self.storage.write(result := f"{self.storage.root}/results/{JOB_A}.json", b'{"result": {}}')
        option, own = f"{self.OPTION}: {self.uri(os.path.dirname(result))}", self.uri(self.storage.ha_directory)
        command, assumed = self.import_(self.daemon, self.zookeeper, "--dry-run"), "not checked: results of an earlier run in the target's"
        self.assertIn(assumed, self.succeed(*command).output)
        self.assertNotIn(assumed, self.succeed(*command, *self.flink_conf("parallelism.default: 1")).output)
        self.refuse(result, *command, *self.flink_conf(option, "", own))
        self.refuse(result, *command, "--rewrite", f"{own}={own}2", *self.flink_conf(option, "", own))
        self.refuse(result, *command, "--storage-dir", f"{own}2", *self.flink_conf(option, "", f"{own}2"))
        output = self.succeed(*command, "--storage-dir", f"{own}2", *self.flink_conf(option, "", own)).output
        self.check(assumed in output and messages.CONFIGURATION_NOT_APPLIED in output, "the configuration was ignored silently")

    def test_the_default_location_is_then_ignored_as_in_flink(self):
        conf = self.flink_conf(f"{self.OPTION}: {self.with_an_ended_job(self.zookeeper)}")
        self.storage.write(result := f"{self.storage.ha_directory}/job-result-store/orders/{JOB_A}.json", b'{"result": {}}')
        self.assertEqual(self.exported(self.zookeeper, *conf), ([JOB_B], False))
        for target, count in (self.daemon, 1), (self.kubernetes, 2):
            self.assertEqual(self.succeed(*self.import_(self.zookeeper, target, "--dry-run", *conf)).output.count(f"{result} is ignored"), count)

    def test_warnings_precede_the_confirmation(self):
        self.with_an_ended_job(self.zookeeper)
        self.assertIn("repeat the export and pass", self.succeed("import", self.export(self.zookeeper), "--to", self.daemon.location, "--cluster-id", "orders", "--dry-run").output)
        command = self.import_(self.zookeeper, self.daemon, "--move")
        for output in (), ("-o", "json"):
            asked = self.attempt(*command, *output, confirm=False).output
            self.check("cannot ask for confirmation" in asked and self.UNCHECKED in asked and "repeat the export" not in asked, "no warning precedes the question")
        self.assertEqual(self.succeed(*command).output.count(self.UNCHECKED), 1)

    def test_the_workload(self):
        results = self.with_an_ended_job(self.kubernetes)
        self.assertEqual(self.exported(self.kubernetes), ([], True))
        for name, text in ("set", f"job-result-store:\n  storage-path: {results}\n"), ("unset", f"# {self.OPTION}: {results}\nparallelism.default: 1\n"):
            self.kubernetes.api.store("configmaps", {"metadata": {"name": name}, "data": {"config.yaml": text}})
        properties = {"name": "FLINK_PROPERTIES", "value": f"{self.OPTION}: {results}\n# {self.OPTION}: /earlier"}
        for container, config_map, expected in (
                ({}, "set", ([JOB_B], False)), ({}, "unset", ([], False)), ({}, "missing", ([], True)),
                ({"env": [properties]}, "unset", ([JOB_B], False)),
                ({"args": [f"-D{self.OPTION}=$(RESULTS)"], "env": [{"name": "RESULTS", "value": results}, {**properties, "value": f"{self.OPTION}: /other"}]},
                 "unset", ([JOB_B], False))):
            self.kubernetes.add_workload("deployments", "orders", container, ({"name": "conf", "configMap": {"name": config_map}},))
            self.assertEqual(self.exported(self.kubernetes), expected, container)
        self.kubernetes.add_workload("deployments", "orders", {"args": [f"-D{self.OPTION}=$(UNKNOWN)"]})
        self.assert_not_migrated(self.kubernetes, "--flink-conf")
        self.assertEqual(self.exported(self.kubernetes, *self.flink_conf(f"{self.OPTION}: {results}")), ([JOB_B], False))

    def test_the_flink_deployment(self):
        """The operator replaces the option for an application."""
        self.kubernetes.add_flink_deployment("orders", True, {self.OPTION: self.with_an_ended_job(self.kubernetes)})
        self.assertEqual(self.exported(self.kubernetes), ([], False))
        del self.kubernetes.api.resources["flinkdeployments", "orders"]["spec"]["job"]
        self.assertEqual(self.exported(self.kubernetes), ([JOB_B], False))


class Recovery(ImportScenario):
    """An undo checks that the job can be recovered from what it restores or leaves."""

    def clean(self, *options):
        self.prepare("orphans", "list", "--no-rest", *options)
        self.clock.advance(wall=HOUR)
        return self.undo_id(self.prepare("orphans", "clean", "orders", "--no-rest", *options))

    def clean_all(self):
        self.prepare("orphans", "list", "--no-rest")
        self.clock.advance(wall=HOUR)
        return self.undo_id(self.prepare("orphans", "clean", "--all", "--no-rest"))

    def assert_refused(self, note, target):
        result = self.holdfast("undo", note)
        self.check(result.code == 5 and JOB_A in result.output and "To delete" in result.output, "the undo was not refused with the job and a remedy")
        self.assert_recoverable(target)
        return result

    def test_undo_of_a_copy_whose_source_was_cleaned(self):
        self.suspended_on_kubernetes_ha()
        note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2())))
        cleanup = self.clean()
        self.assert_refused(note, self.daemon)
        self.prepare("undo", cleanup)
        self.succeed("undo", note)
        self.assert_recoverable(self.kubernetes)

    def test_undo_of_a_copy_whose_original_files_are_gone(self):
        for source, target in ((self.kubernetes, self.daemon), (self.daemon, self.zookeeper)):
            self.reset()
            self.suspended_on(source)
            note = self.undo_id(self.prepare(*self.import_(source, target, *self.copy_to_cp2())))
            shutil.rmtree(self.cp1)
            self.assert_refused(note, target)

    def test_undo_of_a_copy_whose_source_has_run_since(self):
        checkpoint, shared = self.suspended_on_kubernetes_ha()
        note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2())))
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 2, [shared]))
        self.kubernetes.put("orders", JOB_A, 1, None)
        shutil.rmtree(checkpoint)
        self.succeed("undo", note)
        self.check(not self.daemon.jobs("orders") and not self.copies(), "the undo is incomplete")

    def test_the_commands_of_a_refused_undo_delete_the_target(self):
        for target in (self.daemon, self.zookeeper):
            self.reset()
            self.suspended_on_kubernetes_ha()
            note = self.undo_id(self.prepare(*self.import_(self.kubernetes, target)))
            self.kubernetes.drop("orders")
            remedy = self.assert_refused(note, target).output
            if target is self.daemon:
                self.check("`holdfast import ARCHIVE --undo" in remedy, "the command was not named")
                self.succeed("import", self.export(target), "--undo", "--to", "holdfast", "--cluster-id", "orders")
            else:
                self.check("`holdfast orphans clean" in remedy, "the command was not named")
                self.clean(*target.options, "--standalone")
            self.check(not target.jobs("orders"), "the job is still at the target")

    def test_undo_of_a_move_whose_old_jar_is_gone(self):
        self.suspended_on_kubernetes_ha()
        jar, other = self.jar("orders", f"job_{JOB_A}"), f"{self.storage.root}/ha2"
        note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.zookeeper, "--move", "--storage-dir", self.uri(other))))
        shutil.rmtree(f"{self.storage.ha_directory}/orders")
        self.assert_refused(note, self.zookeeper)
        self.succeed(*self.import_(self.zookeeper, self.kubernetes, "--move", "--storage-dir", self.uri(self.storage.ha_directory)))
        self.assert_exist(jar)

    def check_undo_of_a_cleanup(self, lost):
        cleanup = self.clean()
        os.remove(lost)
        result = self.holdfast("undo", cleanup)
        self.check(result.code == 10 and f"job {JOB_A}" in result.output, "the undo does not report that the job cannot be recovered")
        self.check(self.kubernetes.jobs("orders"), "the HA metadata was not restored")

    def test_undo_that_cannot_read_the_checkpoint(self):
        undos = (self.clean, self.clean_all, lambda: self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))))
        for remove in undos:
            self.reset()
            self.suspended_on_kubernetes_ha()
            key = remove()
            with self.storage.hidden(self.cp1):
                result = self.holdfast("undo", key)
            self.check(result.code == 8 and messages.JOB_NOT_CHECKED in result.output, "the undo does not report that it has not checked the job")
            self.assert_recoverable(self.kubernetes)

    def test_undo_of_a_cleanup_without_a_claimed_file(self):
        claimed = self.state_file(f"{self.cp1}/{JOB_B}/shared")
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp2}/{JOB_A}", 9, [claimed]))
        self.check_undo_of_a_cleanup(claimed)

    def test_undo_of_a_cleanup_without_the_restore_path(self):
        self.suspended_on_holdfast()
        self.prepare(*self.import_(self.daemon, self.kubernetes, "--move"))
        self.check_undo_of_a_cleanup(f"{self.cp1}/{JOB_A}/chk-1/_metadata")

    def test_undo_of_a_cleanup_without_the_jar(self):
        self.suspended_on_kubernetes_ha()
        self.check_undo_of_a_cleanup(self.jar("orders", f"job_{JOB_A}"))


class Undo(ImportScenario):
    def test_undo_of_a_note_that_was_not_completed(self):
        """The import was killed after it had written the manifest, and before it renamed the directory."""
        self.suspended_on_kubernetes_ha()
        note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.zookeeper)))
        self.zookeeper.drop("orders")
        os.rename(note, f"{note}.part")
        result = self.attempt("undo", f"{note}.part")
        self.check(result.code == 4 and "nothing to undo" in result.output, "the undo does not report that the import changed nothing")

    def test_undo_of_an_import_after_the_job_has_run(self):
        checkpoint, shared = self.suspended_on_kubernetes_ha()
        imported = self.prepare(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2()))
        job = PluginJob(self, "orders", JOB_A, self.cp2, submit=False)
        newest = job.complete(2, [self.in_cp2(shared)], deletes=self.in_cp2(checkpoint))
        job.cancel()
        self.prepare("checkpoints", "pin", newest)
        self.holdfast("undo", self.undo_id(imported))
        self.assert_intact(newest)

    def test_undo_of_an_import_a_second_time(self):
        _, shared = self.suspended_on_kubernetes_ha()
        command = self.import_(self.kubernetes, self.zookeeper, *self.copy_to_cp2())
        first = self.undo_id(self.prepare(*command))
        self.prepare("undo", first)
        self.prepare(*command, "--move")
        newest = self.checkpoint(f"{self.cp2}/{JOB_A}", 2, [self.in_cp2(shared)])
        self.zookeeper.drop("orders")  # the job has run, and was cancelled with its checkpoint retained
        self.holdfast("undo", first)
        self.assert_intact(newest)

    def test_undo_of_an_import_takes_a_pinned_checkpoint(self):
        checkpoint, _ = self.suspended_on_kubernetes_ha()
        imported = self.prepare(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2()))
        self.storage.pin(self.in_cp2(checkpoint))
        self.holdfast("undo", self.undo_id(imported))
        self.assert_intact(self.in_cp2(checkpoint))

    def test_undo_leaves_the_rewritten_metadata(self):
        """The directory is moved before the import, and moved back after the undo."""
        checkpoint, _ = self.suspended_on_kubernetes_ha()
        archive = f"{self.sandbox.work}/export"
        self.prepare("export", archive, "--from", "kubernetes", "--cluster-id", "orders")
        os.rename(self.cp1, self.cp2)
        imported = self.prepare("import", archive, "--to", "holdfast", "--cluster-id", "orders", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}")
        self.check(self.holdfast("undo", self.undo_id(imported)).code == 0, "the undo failed")
        os.rename(self.cp2, self.cp1)
        self.assert_intact(checkpoint)

    def test_take_it_back_after_a_move(self):
        """Only the first undo command that the move suggests is run."""
        self.suspended_on_kubernetes_ha()
        self.holdfast("undo", self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))))
        self.assert_recoverable(self.kubernetes)
        self.check(not self.daemon.jobs("orders"), "the job is in both HA stores")

    def test_undo_of_a_move_whose_old_files_are_gone(self):
        self.suspended_on_kubernetes_ha()
        moved = self.prepare(*self.import_(self.kubernetes, self.daemon, "--move", *self.copy_to_cp2()))
        shutil.rmtree(self.cp1)
        self.refuse(messages.CANNOT_BE_RESTORED, "undo", self.undo_id(moved))
        self.assert_recoverable(self.daemon)

    def test_undo_of_a_move_whose_source_is_in_use_again(self):
        self.suspended_on_holdfast()
        moved = self.prepare(*self.import_(self.daemon, self.kubernetes, "--move"))
        PluginJob(self, "orders", JOB_B, self.cp2).suspend()
        self.refuse(messages.CANNOT_BE_RESTORED, "undo", self.undo_id(moved))
        self.assert_recoverable(self.kubernetes)

    def test_undo_of_a_move_whose_metadata_another_import_needs(self):
        self.suspended_on_kubernetes_ha()
        alias = self.cp1.replace(self.storage.root, self.storage.link)
        moved = self.prepare(*self.import_(self.kubernetes, self.daemon, "--move", "--rewrite", f"{self.uri(self.cp1)}={self.uri(alias)}"))
        copied = self.prepare(*self.import_(self.daemon, self.zookeeper))
        self.refuse("undo that import first", "undo", self.undo_id(moved))
        self.succeed("undo", self.undo_id(copied))
        self.succeed("undo", self.undo_id(moved))
        self.assert_recoverable(self.kubernetes)

    def test_second_undo_of_a_move_revives_nothing(self):
        self.suspended_on_kubernetes_ha()
        note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, "--move")))
        self.prepare("undo", note)
        self.kubernetes.drop("orders")  # the job has run, and was cancelled
        self.check("already been undone" in self.holdfast("undo", note).output and not self.kubernetes.jobs("orders"), "the undo ran again")

    def test_undo_of_a_move_to_holdfast_after_one_of_two_jobs_was_cancelled(self):
        self.suspended_on_kubernetes_ha()
        self.store_job(self.kubernetes, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        moved = self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))
        PluginJob(self, "orders", JOB_B, self.cp1, submit=False).cancel()
        self.refuse(HAS_RUN_SINCE, "undo", self.undo_id(moved))
        self.check(not self.kubernetes.jobs("orders"), "the cancelled job would be recovered")

    def test_undo_of_a_move_after_one_of_two_jobs_was_cancelled(self):
        self.suspended_on_kubernetes_ha()
        self.store_job(self.kubernetes, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        moved = self.prepare(*self.import_(self.kubernetes, self.zookeeper, "--move"))
        self.zookeeper.drop("orders", JOB_B)
        self.zookeeper.put("orders", JOB_B, GRAPH, None)
        self.refuse(HAS_RUN_SINCE, "undo", self.undo_id(moved))
        self.check(not self.kubernetes.jobs("orders"), "the cancelled job would be recovered")

    def test_undo_of_a_killed_import_after_the_job_has_run(self):
        """No HA store references the retained checkpoint, and the note does not show that the import was complete."""
        _, shared = self.suspended_on_kubernetes_ha()
        note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.zookeeper, *self.copy_to_cp2())))
        with open(f"{note}/steps", "w", encoding="utf-8") as steps:
            steps.write("begun\n")
        newest = self.checkpoint(f"{self.cp2}/{JOB_A}", 2, [self.in_cp2(shared)])
        self.zookeeper.drop("orders")
        self.refuse("checkpoint 2", "undo", note)
        self.assert_intact(newest)

    def test_undo_keeps_files_that_another_cluster_has_claimed(self):
        _, shared = self.suspended_on_kubernetes_ha()
        note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.zookeeper, *self.copy_to_cp2())))
        other = self.checkpoint(f"{self.storage.root}/cp3/{JOB_B}", 2, [self.in_cp2(shared)])
        self.store_job(self.zookeeper, "other", JOB_B, other)
        self.refuse("incomplete", "undo", note)
        self.assert_intact(other)
        self.zookeeper.drop("other")
        self.succeed("undo", note)
        self.check(not self.copies(), "the repeated undo did not finish")

    def test_undo_removes_the_copies_of_a_checkpoint_that_kept_its_directory(self):
        for in_bucket, options in itertools.product((False, True), ((), ("--move",))):
            self.reset(in_bucket=in_bucket)
            checkpoint, shared = self.suspended_with_state_handles()
            rule = self.rewrite_shared(self.in_cp2(os.path.dirname(shared)))
            note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, "--with-files", *rule, *options)))
            self.assert_exist(self.in_cp2(shared))
            self.assertNotIn(messages.FILES_OF_OTHER_IMPORT, self.succeed("undo", note).output)
            self.assert_deleted(self.in_cp2(shared))
            self.assert_intact(checkpoint)
            self.assert_recoverable(self.kubernetes)

    def test_undo_keeps_such_copies_if_the_ha_files_of_another_import_may_reference_them(self):
        """The search cannot tell that for copies in the job's own directory, or if the other HA files are not mounted."""
        for place, is_mounted in ("cp2", True), ("cp2", False), ("job", True):
            self.reset()
            _, shared = self.suspended_with_state_handles()
            directory = f"{self.cp2}/{JOB_A}/shared" if place == "cp2" else f"{self.cp1}/{JOB_A}/taskowned"
            note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, "--with-files", *self.rewrite_shared(directory))))
            other = f"{self.sandbox.work}/elsewhere/{place}-{is_mounted}"
            require(self.attempt(*self.import_(self.daemon, self.zookeeper, "--storage-dir", self.uri(other)), user="bob").code == 0, self.explain("the second import failed"))
            if not is_mounted:
                shutil.rmtree(other)
            output = self.succeed("undo", note).output
            self.assert_exist(f"{directory}/{os.path.basename(shared)}")
            self.assertEqual(messages.FILES_OF_OTHER_IMPORT in output, place == "cp2", self.explain(""))
            self.assertEqual("whether a job needs them" in output, place == "job", self.explain(""))

    def test_undo_moves_files_to_the_trash(self):
        _, shared = self.suspended_on_kubernetes_ha()
        self.succeed("undo", self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2()))))
        self.check(not self.copies() and glob.glob(f"{self.cp2}/.holdfast/trash/**/{os.path.basename(shared)}", recursive=True), "the copy is not in the trash")

    def import_of_a_moved_directory(self):
        checkpoint, _ = self.suspended_on_kubernetes_ha()
        command = "import", self.export(self.kubernetes), "--to", "holdfast", "--cluster-id", "orders", *self.copy_to_cp2()[1:]
        os.rename(self.cp1, self.cp2)
        return checkpoint, command, self.undo_id(self.prepare(*command))

    def test_undo_with_the_archive_restores_the_metadata(self):
        checkpoint, command, _ = self.import_of_a_moved_directory()
        self.succeed(*command, "--undo")
        os.rename(self.cp2, self.cp1)
        self.assert_intact(checkpoint)

    def test_undo_fails_without_the_previous_metadata(self):
        _, _, note = self.import_of_a_moved_directory()
        shutil.rmtree(f"{self.cp2}/.holdfast/replaced")
        self.refuse(messages.CANNOT_BE_RESTORED, "undo", note)
        self.assert_recoverable(self.daemon)

    def test_a_purge_expires_the_previous_metadata(self):
        checkpoint, _, _ = self.import_of_a_moved_directory()
        replaced = f"{self.cp2}/.holdfast/replaced"
        for path in self.storage.snapshot(replaced):
            os.utime(path, (self.clock.now(),) * 2)  # otherwise the file would not age with the simulated clock
        self.clock.advance(wall=6 * DAY)
        self.succeed("gc", "purge", self.cp2)
        self.clock.advance(wall=2 * DAY)
        self.succeed("gc", "purge", self.cp2, "--dry-run")
        self.prepare("gc", "purge", "--job-folder", os.path.dirname(self.checkpoint(f"{self.cp2}/{'c' * 32}", 1)))
        self.check(self.storage.snapshot(replaced), "the previous content was purged too early, or with another job")
        self.succeed("gc", "purge", "--job-folder", os.path.dirname(self.in_cp2(checkpoint)))
        self.assert_deleted(replaced)
        self.assert_intact(self.in_cp2(checkpoint))

    def test_undo_keeps_the_rewritten_metadata_of_a_pinned_checkpoint(self):
        checkpoint, _, note = self.import_of_a_moved_directory()
        self.storage.pin(self.in_cp2(checkpoint))
        self.refuse("cannot be reverted", "undo", note)
        self.assert_intact(self.in_cp2(checkpoint))

    def test_undo_keeps_files_that_were_copied_after_an_earlier_undo(self):
        checkpoint, shared = self.suspended_on_kubernetes_ha()
        command = "import", self.export(self.kubernetes, "--with-files"), "--to", "holdfast", "--cluster-id", "orders", *self.copy_to_cp2()[1:]
        self.prepare("undo", self.undo_id(self.prepare(*command)))
        shutil.copytree(self.cp1, self.cp2, dirs_exist_ok=True)
        self.succeed("undo", self.undo_id(self.prepare(*command)))
        self.assert_exist(self.in_cp2(shared), f"{self.in_cp2(checkpoint)}/_metadata")

    def test_second_undo_revives_a_cancelled_job(self):
        self.suspended_on_kubernetes_ha()
        self.holdfast("orphans", "list", "--no-rest")
        self.clock.advance(wall=HOUR)
        archive = self.undo_id(self.prepare("orphans", "clean", "orders", "--no-rest"))
        self.prepare("undo", archive)
        self.kubernetes.drop("orders")  # the job has run, and was cancelled
        self.holdfast("undo", archive)
        self.check(not self.kubernetes.entries("orders"), "the cancelled job would be recovered")


class JobsThatCannotStart(ImportScenario):
    JAR = b"a jar"

    def with_a_jar(self, store):
        """Returns the path of the JAR."""
        graph = recovery_files.graph(JOB_A, [self.JAR])
        if store is self.daemon:
            job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
            job.session.call("PUT", f"/graphs/{JOB_A}", graph)
            job.complete(1)
            job.suspend()
        else:
            self.suspended_on(store)
            store.add("orders", JOB_A, GRAPH, graph, "0" * 12)
        jar = f"{self.storage.ha_directory}/orders/blob/job_{JOB_A}/{recovery_files.blob_name(self.JAR)}"
        self.storage.write(jar, self.JAR)
        return jar

    def assert_exits(self, code, *arguments):
        self.check(self.attempt(*arguments).code == code, f"the exit code is not {code}")

    def test_a_missing_or_corrupt_jar_fails_the_move_until_it_is_put_back(self):
        for source, target, content in (self.kubernetes, self.daemon, None), (self.zookeeper, self.daemon, b"a jam"), (self.zookeeper, self.kubernetes, None):
            self.reset()
            jar, archive = self.with_a_jar(source), f"{self.sandbox.work}/export"
            self.storage.remove(jar)
            if content:
                self.storage.write(jar, content)
            self.assert_exits(10, "export", archive, "--from", source.location, "--cluster-id", "orders")
            self.assert_exits(10, "import", archive, "--to", target.location, "--cluster-id", "orders", "--dry-run")
            for option in "--dry-run", "--yes":
                self.assert_exits(10, *self.import_(source, target, "--move", option))
            self.assert_recoverable(source)
            self.storage.write(jar, self.JAR)
            self.succeed(*self.import_(source, target, "--move"))
            self.assert_recoverable(target)
            self.check(not source.jobs("orders"), "the job is still in the source")

    def with_a_lost_job(self, store, loss):
        """JOB_A is intact, and JOB_B has lost its "restore path", its "jar" or its only "checkpoint"."""
        self.suspended_on(store)
        savepoint = self.checkpoint(f"{self.storage.root}/savepoints", 7, name="savepoint-bbbbbb-000000000007")
        graph = recovery_files.graph(JOB_B, [self.JAR] * (loss == "jar"), restore_path=self.uri(savepoint))
        self.storage.write(f"{savepoint}/state", b"state")
        self.storage.remove(f"{savepoint}/_metadata")
        if store is self.daemon:
            job = PluginJob(self, "orders", JOB_B, self.cp1, submit=False)
            job.session.call("PUT", f"/graphs/{JOB_B}", graph)
            job.suspend()
            return
        if loss != "restore path":
            self.store_job(store, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        store.add("orders", JOB_B, GRAPH, graph, "b" * 12)
        if loss == "checkpoint":
            self.storage.remove(store.jobs("orders")[JOB_B].checkpoints[0].handle_file)

    def follow_hints(self, *command):
        """Runs the command that each failure suggests, until one succeeds."""
        for _ in range(3):
            result = self.holdfast(*command)
            if result.code == 0:
                return result
            suggested = re.findall(r"run: holdfast ((?:repair|jobs delete) .*)", result.output)
            self.check(len(suggested) == 1, "the failure does not suggest one command")
            command = shlex.split(suggested[0])
        return self.fail(self.explain("the suggested commands do not help"))

    def test_the_suggested_commands_unblock_a_move(self):
        for source, target, loss in ((self.zookeeper, self.daemon, "restore path"), (self.daemon, self.kubernetes, "restore path"),
                                     (self.kubernetes, self.zookeeper, "jar"), (self.kubernetes, self.daemon, "checkpoint")):
            self.reset()
            self.with_a_lost_job(source, loss)
            self.follow_hints(*self.import_(source, target, "--move"))
            self.succeed(*self.import_(source, target, "--move"))
            self.assert_recoverable(target)
            dropped = target.jobs("orders").get(JOB_B)
            self.assertEqual(dropped and (dropped.has_graph, len(dropped.checkpoints)), (False, 1) if loss == "jar" else None)

    def test_a_dropped_job_comes_back_with_the_undo(self):
        for store, loss in (self.zookeeper, "checkpoint"), (self.kubernetes, "restore path"):
            self.reset()
            self.with_a_lost_job(store, loss)
            before, drop = store.entries("orders"), ("repair", "--from", store.location, "--cluster-id", "orders", "--drop-job")
            for code, job in (5, JOB_A), (4, "c" * 32), (2, "bbbb"):
                self.assert_exits(code, *drop, job)
            dropped = self.follow_hints("export", f"{self.sandbox.work}/export", "--from", store.location, "--cluster-id", "orders")
            self.assertEqual(list(store.jobs("orders")), [JOB_A])
            self.succeed("undo", re.search("archive: (.*)", dropped.output)[1])
            self.assertEqual(store.entries("orders"), before)

    def test_a_job_whose_restore_path_may_be_unmounted_is_dropped_on_request(self):
        self.with_a_lost_job(self.kubernetes, "restore path")
        shutil.rmtree(f"{self.storage.root}/savepoints")
        self.succeed("repair", "--from", "kubernetes", "--cluster-id", "orders", "--drop-job", JOB_B)
        self.succeed(*self.import_(self.kubernetes, self.daemon, "--move", "--with-files"))

    def test_after_a_copy_the_suggested_commands_drop_the_job_at_the_target(self):
        self.with_a_lost_job(self.kubernetes, "restore path")
        self.follow_hints(*self.import_(self.kubernetes, self.zookeeper))
        self.assertEqual((list(self.zookeeper.jobs("orders")), len(self.kubernetes.jobs("orders"))), ([JOB_A], 2))

    def repaired_in_holdfast(self, *options):
        """The newest of two checkpoints is missing during the repair, and then comes back."""
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1)
        now, newest = self.clock.now_ms(), self.checkpoint(job.directory, 2)
        job.session.add_checkpoint(JOB_A, Pointer(2, self.uri(newest), True), now, now, retained=2)
        job.suspend()
        os.rename(newest, f"{self.sandbox.work}/backup")
        repaired = self.succeed("repair", "--from", "holdfast", "--cluster-id", "orders", *options)
        os.rename(f"{self.sandbox.work}/backup", newest)
        self.assertEqual(self.quarantined(), [2])
        return re.findall("^archive: (.*)", repaired.output, re.MULTILINE)

    def quarantined(self):
        return [each["id"] for each in self.daemon.get(f"/v1/clusters/default/orders/jobs/{JOB_A}/checkpoints")["checkpoints"] if each["quarantined"]]

    def test_a_repair_in_holdfast_is_undone_once(self):
        archive, = self.repaired_in_holdfast()
        self.succeed("undo", archive, "--dry-run")
        self.assert_exits(5, "undo", archive, "--cluster-id", "other")
        self.assert_exits(2, "undo", archive, "--from", "kubernetes")
        self.assertEqual(self.quarantined(), [2])
        self.succeed("undo", os.path.basename(archive))
        self.assertEqual(self.quarantined(), [])
        self.assert_exits(5, "undo", archive)

    def test_a_repair_in_holdfast_is_not_undone_after_the_job_has_run(self):
        archive, = self.repaired_in_holdfast()
        job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        self.assert_exits(5, "undo", archive)
        job.session.call("POST", f"/jobs/{JOB_A}/counter/reserve", {"count": 1})
        job.suspend()
        self.refuse(HAS_RUN_SINCE, "undo", archive)
        self.assertEqual(self.quarantined(), [2])

    def test_a_repair_in_holdfast_needs_no_state_directory(self):
        self.storage.write(file := f"{self.storage.root}/file", b"")
        self.assertEqual(self.repaired_in_holdfast("--state-dir", f"{file}/state"), [])

    def with_an_application(self, quarantined=False):
        """Returns the path of the application's JAR."""
        self.suspended_on_holdfast()
        self.jar("orders", f"job_{JOB_A}")
        job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        job.session.call("PUT", f"/applications/{JOB_B}", recovery_files.application(JOB_B, self.JAR))
        if quarantined:
            job.session.call("POST", f"/applications/{JOB_B}/quarantine", {"reason": "unreadable"})
        job.suspend()
        return f"{self.storage.ha_directory}/orders/blob/application_{JOB_B}/{recovery_files.blob_name(self.JAR)}"

    def test_the_jar_of_an_application_is_verified(self):
        jar, other = self.with_an_application(), ("--storage-dir", self.uri(f"{self.storage.root}/ha2"))
        self.assert_exits(10, "export", archive := f"{self.sandbox.work}/export", "--from", "holdfast", "--cluster-id", "orders")
        self.assert_exits(10, "import", archive, "--to", "holdfast", "--cluster-id", "second", *other)
        self.assert_exits(10, *self.import_(self.daemon, self.zookeeper, "--dry-run", *other))
        self.storage.write(jar, b"a jam")
        self.refuse(f"application {JOB_B}", *self.import_(self.daemon, self.zookeeper, "--move"))
        self.storage.write(jar, self.JAR)
        self.succeed(*self.import_(self.daemon, self.zookeeper, "--move", "--flink", "2"))
        self.storage.remove(jar)
        self.assert_exits(10, *self.import_(self.zookeeper, self.kubernetes))

    def with_an_application_on(self, store):
        self.storage.write(jar := self.with_an_application(), self.JAR)
        if store is not self.daemon:
            self.succeed(*self.import_(self.daemon, store, "--move", "--flink", "2"))
        return jar, ("repair", "--from", store.location, "--cluster-id", "orders")

    def test_the_suggested_commands_drop_a_lost_application(self):
        for store, target, loss in (self.daemon, self.zookeeper, "jar"), (self.zookeeper, self.daemon, "jar"), (self.kubernetes, self.daemon, "entry"):
            self.reset()
            jar, repair = self.with_an_application_on(store)
            self.assert_exits(5, *repair, "--drop-job", JOB_B)
            self.storage.remove(jar if loss == "jar" else glob.glob(f"{self.storage.ha_directory}/orders/submittedApplication*")[0])
            self.assert_exits(0, *repair, "--drop-job", JOB_B, "--dry-run")
            self.assert_exits(10 if loss == "jar" else 5, *repair)
            dropped = self.follow_hints(*self.import_(store, target, "--move"))
            self.assert_exits(0, *repair)
            if store is self.daemon:
                self.assert_exits(10, "undo", self.undo_id(dropped))
            else:
                self.succeed("undo", re.search("archive: (.*)", dropped.output)[1])
            self.follow_hints(*repair)
            self.succeed(*self.import_(store, target, "--move"))

    def test_a_dropped_application_stays_in_the_trash_with_its_jar(self):
        jar, repair = self.with_an_application_on(self.daemon)
        cluster = "/v1/clusters/default/orders"
        self.storage.remove(jar)
        self.assert_exits(8, *repair, "--drop-job", JOB_B, *self.failing("/deletion", 404, "NOT_FOUND", "no such path"))
        trash = self.undo_id(self.succeed(*repair, "--drop-job", JOB_B))
        self.assertEqual(self.daemon.get(f"{cluster}/applications")["applications"], [])
        self.assert_recoverable(self.daemon)
        listed = json.loads(self.attempt("undo", "-o", "json", confirm=False).output)["undo"]
        self.assertEqual([(each["id"], each["what"], each["job"]) for each in listed], [(trash, "application", JOB_B)])
        self.assertIn(("trash", self.uri(os.path.dirname(jar))), [(root["state"], root.get("uri")) for root in self.daemon.get("/v1/roots")["roots"]])
        shown = self.daemon.call("GET", f"{cluster}/quarantines", headers={"User-Agent": "holdfast-flink"})[1]["quarantines"]
        self.assertEqual([each["applications"] for each in shown], [[JOB_B]], "Flink would delete the JAR")
        self.assert_exits(10, "undo", trash, "--dry-run")
        self.storage.write(jar, self.JAR)
        self.succeed("undo", trash)
        self.assertEqual([each["id"] for each in self.daemon.get(f"{cluster}/applications")["applications"]], [JOB_B])
        self.assertEqual(self.daemon.get("/v1/trash")["trash"], [])

    def test_the_undo_of_a_deleted_cluster_verifies_its_applications(self):
        jar, _ = self.with_an_application_on(self.daemon)
        trash = self.undo_id(self.succeed("clusters", "delete", "orders"))
        self.assert_exits(0, "undo", trash, "--dry-run")
        self.storage.remove(jar)
        self.assert_exits(10, "undo", trash, "--dry-run")
        self.assert_exits(10, "undo", trash)

    def test_an_application_with_the_id_of_its_job_is_dropped_alone_and_never_replaced(self):
        def submit():
            job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
            job.session.call("PUT", f"/applications/{JOB_A}", recovery_files.application(JOB_A, self.JAR))
            job.suspend()

        self.suspended_on_holdfast()
        self.jar("orders", f"job_{JOB_A}")
        submit()
        trash = json.loads(self.succeed("repair", "--from", "holdfast", "--cluster-id", "orders", "--drop-job", JOB_A, "-o", "json", "-q").output)["trash"]
        self.assert_recoverable(self.daemon)
        submit()
        self.assert_exits(5, "undo", trash)

    def test_an_application_is_not_dropped_while_a_dirty_result_needs_it(self):
        jar, repair = self.with_an_application_on(self.zookeeper)
        self.storage.remove(jar)
        result = f"{self.storage.ha_directory}/job-result-store/orders/{'c' * 32}_DIRTY.json"
        self.storage.write(result, json.dumps({"result": {"application-id": JOB_B}}).encode())
        self.refuse(result, *repair, "--drop-job", JOB_B)
        os.rename(result, result.replace("_DIRTY", ""))
        self.succeed(*repair, "--drop-job", JOB_B)

    def failing(self, suffix, code=503, status="UNAVAILABLE", message="injected", after=0):
        """The option for a proxy of the daemon that fails the requests for one path, except for the first `after`."""
        seen = itertools.count()

        def handle(request):
            if request.path.endswith(suffix) and next(seen) >= after:
                return loopback_http.Response(code, json.dumps({"status": status, "message": message, "retry": False}).encode())
            with contextlib.closing(loopback_http.Connection(self.daemon.port)) as connection:
                response = connection.request(request.method, request.path)
            return response._replace(headers={name: value for name, value in response.headers.items() if name != "content-length"})

        return "--endpoint", self.enterContext(contextlib.closing(loopback_http.Server(handle))).url

    def test_a_failed_read_is_not_taken_for_an_empty_list(self):
        _, repair = self.with_an_application_on(self.daemon)
        for suffix, after in ("/applications", 0), ("/orders", 1), (f"/applications/{JOB_B}", 0):
            for options in (), ("--drop-job", JOB_B):
                self.assert_exits(8, *repair, *options, *self.failing(suffix, after=after))
        self.assert_exits(10, *repair, *self.failing(f"/applications/{JOB_B}", 500, "CORRUPT"))
        self.assert_exits(0, *repair, *self.failing("/applications", 404, "NOT_FOUND", "no such path"))
        for command in ("export", f"{self.sandbox.work}/export", "--from", "holdfast", "--cluster-id", "orders"), self.import_(self.daemon, self.zookeeper):
            self.assert_exits(8, *command, *self.failing("/orders/jobs", after=1))
        self.assertEqual(self.zookeeper.jobs("orders"), {})

    def test_an_unreadable_import_note_is_not_taken_for_none(self):
        self.suspended_on_kubernetes_ha()
        run = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.daemon)))
        note, = glob.glob(f"{self.sandbox.state_directory('alice')}/**/imports/{os.path.basename(run)}", recursive=True, include_hidden=True)
        os.symlink(unreadable := note[:-4] + ("0000" if note[-4:] != "0000" else "0001"), unreadable)
        self.assert_exits(8, "undo")
        self.assert_exits(8, "undo", run)
        files = glob.glob(f"{self.storage.ha_directory}/orders/submittedJobGraph*")
        self.prepare("orphans", "list", "--no-rest")
        self.clock.advance(wall=HOUR)
        self.succeed("orphans", "clean", "orders", "--no-rest")
        self.assertEqual(self.kubernetes.jobs("orders"), {})
        self.assert_exist(files[0])

    def test_a_quarantined_application_can_be_dropped(self):
        self.with_an_application(quarantined=True)
        self.assert_exits(2, "repair", "--from", "holdfast", "--cluster-id", "orders", "--drop-job", JOB_A)
        self.follow_hints("export", f"{self.sandbox.work}/export", "--from", "holdfast", "--cluster-id", "orders")
        self.succeed(*self.import_(self.daemon, self.kubernetes, "--move"))

    def test_a_quarantined_application_is_not_dropped_silently(self):
        self.with_an_application(quarantined=True)
        self.assert_exits(10, "export", f"{self.sandbox.work}/export", "--from", "holdfast", "--cluster-id", "orders")
        self.assert_exits(10, *self.import_(self.daemon, self.kubernetes))

    def test_jars_in_an_unknown_directory_are_not_left_behind(self):
        """Earlier versions of the import did not register the storage directory."""
        self.with_a_jar(self.kubernetes)
        archive, other = self.export(self.kubernetes), f"{self.sandbox.work}/other"
        manifest = json.loads(read(f"{archive}/manifest.json"))
        with open(f"{archive}/manifest.json", "w", encoding="utf-8") as file:
            json.dump({**manifest, "storage": ""}, file)
        self.assert_exits(8, "import", archive, "--to", "holdfast", "--cluster-id", "orders")
        export = "export", other, "--from", "holdfast", "--cluster-id", "orders"
        self.succeed(*export, "--storage-dir", self.uri(self.storage.ha_directory), "--dry-run")
        self.assert_exits(8, *export)
        self.assert_exits(10, "import", other, "--to", "holdfast", "--cluster-id", "second", "--storage-dir", self.uri(self.storage.ha_directory))

    def test_an_export_reports_a_truncated_state_file(self):
        _, shared = self.suspended_on_kubernetes_ha()
        os.truncate(shared, 1)
        self.assert_exits(10, "export", f"{self.sandbox.work}/export", "--from", "kubernetes", "--cluster-id", "orders", "--with-files")
        self.assert_exits(10, *self.import_(self.kubernetes, self.daemon, "--dry-run", *self.copy_to_cp2()))

    def test_a_quarantined_job_graph_is_not_dropped_silently(self):
        self.suspended_on_holdfast()
        job = PluginJob(self, "orders", JOB_B, self.cp1)
        job.session.call("POST", f"/graphs/{JOB_B}/quarantine", {"reason": "unreadable"})
        job.suspend()
        self.assert_exits(10, *self.import_(self.daemon, self.kubernetes))

    def test_a_dry_run_does_not_vouch_for_rewritten_paths(self):
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        move = self.import_(self.kubernetes, self.daemon, "--move", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}", "--dry-run")
        self.assertEqual([self.attempt(*move, *more).code for more in ((), ("--with-files",))], [5, 0], self.explain(""))
        self.assert_exits(5, *move[:-1])

    def test_a_dry_run_has_the_result_of_the_import_at_rewritten_paths(self):
        cases = ("copied", 0, "restorable"), ("missing", 5, "not restorable"), ("truncated", 5, "not restorable"), ("unmounted", 5, "not restorable"), ("viewfs", 8, "not checked")
        for (state, code, verdict), rule, from_archive in itertools.product(cases, (f"/{JOB_A}/shared", ""), (False, True)):
            if not rule and state == "viewfs":
                continue
            with self.subTest(state=state, rule=rule, from_archive=from_archive):
                self.reset()
                _, shared = self.suspended_with_state_handles()
                if state != "unmounted":
                    shutil.copytree(self.cp1, self.cp2, dirs_exist_ok=True)
                if state == "missing":
                    os.remove(self.in_cp2(shared))
                elif state == "truncated":
                    os.truncate(self.in_cp2(shared), 1)
                new = {"viewfs": "viewfs://x", "unmounted": self.uri(f"{self.storage.root}/absent/mount")}.get(state, self.uri(self.cp2))
                source = (self.export(self.kubernetes),) if from_archive else ("--from", "kubernetes")
                command = "import", *source, "--to", "holdfast", "--cluster-id", "orders", "--allow-missing-notes", "--rewrite", f"{self.uri(self.cp1)}{rule}={new}{rule}"
                dry, table = self.attempt(*command, "--dry-run", "-o", "json"), self.attempt(*command, "--dry-run")
                self.assertEqual([dry.code, table.code, self.attempt(*command).code], [code] * 3, self.explain(""))
                if code != 0 or not from_archive:
                    self.assertEqual(re.findall(r'"verdict": ?"([a-z ]+)"', dry.output), [verdict], self.explain(""))
                if from_archive:
                    shutil.rmtree(source[0])

    def test_a_dry_run_checks_the_rewritten_paths_of_a_checkpoint_without_metadata(self):
        checkpoint, shared = self.suspended_with_state_handles()
        shutil.copytree(self.cp1, self.cp2, dirs_exist_ok=True)
        os.remove(f"{checkpoint}/_metadata")
        command = self.import_(self.kubernetes, self.daemon, *self.rewrite_shared(self.in_cp2(os.path.dirname(shared))))
        self.assertIn("not checked: the files at the rewritten paths", self.succeed(*command, "--dry-run").output)
        os.remove(self.in_cp2(shared))
        self.assertEqual([self.attempt(*command, *more).code for more in (("--dry-run",), ())], [5, 5], self.explain(""))

    def test_checkpoints_that_are_not_mounted_here_and_keep_their_paths_are_no_fault(self):
        self.with_a_jar(self.kubernetes)
        self.kubernetes.add("orders", JOB_A, 1, flink_format.completed_checkpoint(1, f"viewfs://elsewhere/{JOB_A}/chk-1", self.clock.now_ms(), True), "1" * 12)
        self.export(self.kubernetes)
        self.succeed(*self.import_(self.kubernetes, self.daemon, "--move", "--allow-missing-notes", "--rewrite", f"{self.uri(self.storage.ha_directory)}={self.uri(self.cp2)}"))
