"""A migration copies Flink's serialized checkpoint: as the plugin's checkpoint object, or as a completedCheckpoint file."""
import base64
import glob
import hashlib
import itertools
import json
import os
import shutil
from urllib.parse import quote

from tests.deletion import flink_format
from tests.deletion.ha_store import FlinkHaStore
from tests.deletion.scenario import JOB_A, PluginJob
from tests.deletion.serialized import SerializedScenario
from tests.deletion.storage import read
from tests.deletion.test_imports import ImportScenario
from tests.lib import messages


class Objects(ImportScenario, SerializedScenario):
    def entries(self, namespace="default"):
        return self.daemon.get(f"/v1/clusters/{namespace}/orders/jobs/{JOB_A}/checkpoints")["checkpoints"]

    def stored(self, store):
        """The paths of the job's serialized checkpoints, oldest first."""
        if isinstance(store, FlinkHaStore):
            return [self.storage.path_of(flink_format.uris(value)[0]) for (_, number), value in sorted(store.entries("orders").items()) if number >= 0]
        return [self.storage.path_of(each["properties"]["object"]) for each in self.entries()]

    def retain_plain(self, store, number=3):
        """Returns the serialized checkpoint and its path."""
        directory = self.checkpoint(f"{self.cp1}/{JOB_A}", number, [self.state_file(f"{self.cp1}/{JOB_A}/shared")])
        data = self.serialized(number, directory, self.state_of(directory))
        return data, self.retain(store, number, directory, data)

    def edit_manifest(self, archive, change):
        manifest = json.loads(read(f"{archive}/manifest.json"))
        change(manifest)
        self.storage.write(f"{archive}/manifest.json", json.dumps(manifest).encode())

    def import_archive(self, archive, *options):
        return "import", archive, "--to", "holdfast", "--cluster-id", "orders", *options


class Directions(Objects):
    def test_the_bytes_survive_a_tour_of_all_stores(self):
        data, _ = self.retain_plain(self.kubernetes)
        for number, (source, target) in enumerate(itertools.pairwise([self.kubernetes, self.daemon, self.zookeeper, self.daemon, self.kubernetes])):
            self.succeed(*self.import_(source, target, "--move", "--storage-dir", self.uri(f"{self.storage.root}/ha-{number}")))
            path, = self.stored(target)
            self.check(read(path) == data and f"/ha-{number}/orders/" in path, "the target does not have its own copy")
        self.check(read(self.kubernetes.jobs("orders")[JOB_A].graph_file) == flink_format.job_graph("orders"), "the job graph was changed")

    def test_the_name_of_an_object_and_its_undo(self):
        data, original = self.retain_plain(self.zookeeper)
        command = self.import_(self.zookeeper, self.daemon, "--storage-dir", f"file://{self.storage.root}/ha2/")
        note, digest = self.undo_id(self.succeed(*command)), hashlib.sha256(data).hexdigest()
        path = f"{self.storage.root}/ha2/orders/checkpoints_{JOB_A}/checkpoint-3-{digest[:12]}-0-{digest[12:20]}"
        self.assertEqual(([each["properties"]["object"] for each in self.entries()], read(path)), ([f"file:{path}"], data))
        self.check("imported: 0 object(s)" in self.succeed(*command).output, "a repetition has changed something")
        self.succeed("undo", note)
        self.assert_deleted(path, f"{self.storage.root}/ha2/orders/.holdfast")
        self.assert_exist(original)

    def test_another_namespace_never_gets_the_object_of_the_source(self):
        data, original = self.retain_plain(self.daemon)
        previous = "default", original
        for namespace in ("second", "third"):
            archive = f"{self.sandbox.work}/{namespace}"
            self.prepare("export", archive, "--from", "holdfast", "--cluster-id", "orders", "-n", previous[0])
            self.check(all("object" not in each["properties"] for each in json.loads(read(f"{archive}/manifest.json"))["jobs"][0]["checkpoints"]),
                       "the import of a released version would commit the source's object")
            self.succeed(*self.import_archive(archive, "-n", namespace))
            path = self.storage.path_of(self.entries(namespace)[0]["properties"]["object"])
            self.check(path != previous[1] and read(path) == data, "the target does not have its own object")
            previous = namespace, path

    def test_undo_of_a_move_from_holdfast_restores_a_deleted_object(self):
        data, original = self.retain_plain(self.daemon)
        note = self.undo_id(self.succeed(*self.import_(self.daemon, self.zookeeper, "--move")))
        os.remove(original)
        self.succeed("undo", note)
        self.assertEqual((self.stored(self.daemon), read(original)), ([original], data))

    def test_an_export_deletes_the_cluster_that_it_came_from(self):
        self.retain_plain(self.daemon)
        self.succeed(*self.import_archive(self.export(self.daemon), "--undo"))
        self.check(not self.daemon.jobs("orders"), "the job is still there")

    def test_job_without_a_job_graph(self):
        job, directory = PluginJob(self, "orders", JOB_A, self.cp1, submit=False), self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.commit_with_object(job, 1, directory, self.serialized(1, directory))
        job.suspend()
        self.succeed(*self.import_(self.daemon, self.kubernetes))
        self.assertEqual(len(self.stored(self.kubernetes)), 1)

    def test_paths_that_java_encodes_are_rewritten(self):
        self.cp1, self.cp2 = f"{self.storage.root}/old 100%", f"{self.storage.root}/new #1"
        self.retain_plain(self.kubernetes)
        self.succeed(*self.import_(self.kubernetes, self.daemon, *self.copy_to_cp2()))
        data = read(self.stored(self.daemon)[0])
        self.check(b"/old" not in data and quote(f"{self.cp2}/{JOB_A}/shared/").encode() in data, "the object does not have the encoded new paths")

    def test_checkpoint_without_a_directory(self):
        for metadata, inline in ((b"small", base64.b64encode(b"small").decode()), (bytes(512 * 1024 + 1), None)):
            self.reset()
            data = self.serialized(3, "", inline=metadata)
            self.retain(self.zookeeper, 3, "", data)
            note = self.undo_id(self.succeed(*self.import_(self.zookeeper, self.daemon, "--move")))
            entry, = self.entries()
            self.assertEqual((entry["pointer"], entry["inline"] or None, read(self.stored(self.daemon)[0])), (None, inline, data))
            back = self.undo_id(self.succeed(*self.import_(self.daemon, self.kubernetes, "--move")))
            self.assertEqual([*map(read, self.stored(self.kubernetes))], [data])
            self.succeed("undo", back)
            self.succeed("undo", note)
            self.assertEqual([*map(read, self.stored(self.zookeeper))], [data])

    def test_checkpoint_without_its_metadata(self):
        self.retain_plain(self.daemon)
        files = self.state_of(f"{self.cp1}/{JOB_A}/chk-3")
        os.remove(f"{self.cp1}/{JOB_A}/chk-3/_metadata")
        archive = self.export(self.daemon, "--with-files")
        shutil.rmtree(self.cp1)
        result = self.succeed("import", archive, "--to", self.zookeeper.location, "--cluster-id", "orders")
        self.check(messages.NOT_A_RESTORE_PATH in result.output, "the missing _metadata is not reported")
        self.assert_exist(*files)

    def test_state_file_that_only_the_object_references_is_missing(self):
        directory = self.checkpoint(f"{self.cp1}/{JOB_A}", 3)
        self.retain(self.daemon, 3, directory, self.serialized(3, directory, [f"{directory}/lost"]))
        self.refuse(messages.NOT_RESTORABLE, *self.import_(self.daemon, self.zookeeper, "--move"))
        self.check(self.daemon.jobs("orders") and not self.zookeeper.jobs("orders"), "the job was moved")


class WithoutObjects(Objects):
    def retain_two(self, has_object):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        for number in (1, 2):
            directory = self.checkpoint(job.directory, number)
            self.commit_with_object(job, number, directory, self.serialized(number, directory) if number == has_object else None, retained=2)
        job.suspend()

    def arrived(self):
        return [(each.number, each.is_restore_path) for each in self.zookeeper.jobs("orders")[JOB_A].checkpoints]

    def test_after_an_upgrade_of_the_plugin(self):
        self.retain_two(has_object=2)
        result = self.succeed(*self.import_(self.daemon, self.zookeeper, "--move"))
        self.assertEqual((self.arrived(), "older checkpoint 1" in result.output), ([(2, False)], True))

    def test_after_a_downgrade_of_the_plugin(self):
        self.retain_two(has_object=1)
        self.succeed(*self.import_(self.daemon, self.zookeeper, "--move"))
        self.assertEqual(self.arrived(), [(2, True)])

    def test_object_that_is_missing_corrupt_or_of_another_checkpoint(self):
        for damage in (os.remove, lambda path: os.truncate(path, 100), lambda path: self.storage.write(path, self.serialized(2, f"{self.cp1}/{JOB_A}/chk-3"))):
            self.reset()
            damage(self.retain_plain(self.daemon)[1])
            result = self.succeed(*self.import_(self.daemon, self.zookeeper, "--move"))
            self.assertEqual((self.arrived(), "not checked: the checkpoint object" in result.output), ([(3, True)], True))

    def test_state_that_is_only_in_a_missing_object(self):
        os.remove(self.retain(self.daemon, 3, "", self.serialized(3, "", inline=b"")))
        self.refuse("holdfast repair", *self.import_(self.daemon, self.zookeeper, "--move"))

    def test_object_on_a_storage_that_is_not_mounted(self):
        self.retain_plain(self.daemon)
        with self.storage.mounted_elsewhere():
            self.refuse("cannot read a checkpoint object", "export", f"{self.sandbox.work}/export", "--from", "holdfast", "--cluster-id", "orders")

    def test_archive_of_a_released_version_names_an_object_that_it_lacks(self):
        def as_released(manifest):
            checkpoint, = manifest["jobs"][0]["checkpoints"]
            checkpoint["properties"]["object"], checkpoint["copy"] = checkpoint.pop("object"), None
        self.retain_plain(self.daemon)
        self.edit_manifest(archive := self.export(self.daemon), as_released)
        result = self.succeed(*self.import_archive(archive, "-n", "second"))
        self.check("object" not in self.entries("second")[0]["properties"] and "from _metadata" in result.output, "the target has the source's object")

    def test_import_of_a_released_version_is_repeated_and_undone(self):
        """Without a storage directory, this version writes the same entries."""
        self.retain_plain(self.kubernetes)
        self.edit_manifest(archive := self.export(self.kubernetes), lambda manifest: manifest.update(storage=""))
        self.check("use --storage-dir" in self.succeed(*self.import_archive(archive)).output, "the missing object is not reported")
        command = self.import_archive(archive, "--storage-dir", self.uri(self.storage.ha_directory))
        self.succeed(*command)
        self.succeed(*command, "--undo")
        self.check(not self.daemon.jobs("orders"), "the job is still there")


class WrongPaths(Objects):
    """FLINK-39964"""

    def pairs(self):
        for source, target in ((self.kubernetes, self.daemon), (self.daemon, self.zookeeper), (self.zookeeper, self.kubernetes)):
            self.reset()
            yield source, target, *self.retain_wrong(source)

    def test_migration_and_its_undo_leave_the_files_as_they_are(self):
        for source, target, directory, _ in self.pairs():
            metadata, data = read(f"{directory}/_metadata"), read(self.stored(source)[0])
            for options in ((), ("--move",)):
                note = self.undo_id(self.succeed(*self.import_(source, target, *options)))
                self.assertEqual((read(self.stored(target)[0]), read(f"{directory}/_metadata")), (data, metadata))
                self.succeed("undo", note)

    def test_copied_state_does_not_need_the_original(self):
        for source, target, directory, files in self.pairs():
            state, old, new = [*map(read, files)], f"{self.storage.root}/savepoints", f"{self.cp2}/savepoints"
            self.succeed(*self.import_(source, target, "--move", *self.copy_to_cp2(), "--rewrite", f"{self.uri(old)}={self.uri(new)}"))
            shutil.rmtree(self.cp1)
            shutil.rmtree(old)
            copied = self.state_of(self.in_cp2(directory))
            self.assertEqual([*map(read, copied)], state)
            self.check(all(self.uri(path).encode() in read(self.stored(target)[0]) for path in copied), "the serialized checkpoint has other paths")

    def test_undo_deletes_the_copied_state(self):
        for source, target, _, files in self.pairs():
            rule = f"{self.uri(self.storage.root)}/savepoints={self.uri(self.cp2)}/savepoints"
            self.succeed("undo", self.undo_id(self.succeed(*self.import_(source, target, "--move", *self.copy_to_cp2(), "--rewrite", rule))))
            self.check(not self.copies(), "a copy is left")
            self.assert_exist(*files)

    def test_undo_is_refused_without_the_reused_file(self):
        for options in ((), ("--move",)):
            self.reset()
            _, (_, reused) = self.retain_wrong(self.daemon)
            rule = f"{self.uri(os.path.dirname(reused))}={self.uri(self.cp2)}/savepoint-aaaaaa-000000000001"
            note = self.undo_id(self.succeed(*self.import_(self.daemon, self.zookeeper, *options, "--with-files", "--rewrite", rule)))
            os.remove(reused)
            self.refuse(messages.CANNOT_BE_RESTORED, "undo", note)

    def test_dry_run_of_an_archive_does_not_blame_the_checkpoint(self):
        self.retain_wrong(self.kubernetes)
        self.check("not restorable" not in self.succeed(*self.import_archive(self.export(self.kubernetes), "--dry-run")).output, "the verdict is wrong")

    def test_repair_keeps_the_checkpoint(self):
        self.retain_wrong(self.daemon)
        plan = json.loads(self.succeed("repair", "--from", "holdfast", "--cluster-id", "orders", "-o", "json").output)
        self.check(plan["repairs"] == [], "the checkpoint counts as broken")


class CheckpointIds(Objects):
    def bootstrapped(self):
        """A job that was started from a savepoint of the State Processor API."""
        job, savepoint = PluginJob(self, "orders", JOB_A, self.cp1), self.checkpoint(f"{self.storage.root}/savepoints", 0, name="bootstrap")
        data = self.serialized(0, savepoint, self.state_of(savepoint))
        self.commit_with_object(job, 0, savepoint, data)
        return job, data

    def exported_ids(self, store):
        archive = self.export(store)
        job, = json.loads(read(f"{archive}/manifest.json"))["jobs"]
        shutil.rmtree(archive)
        return [each["id"] for each in job["checkpoints"]], job["counter"]

    def test_checkpoint_0_is_migrated(self):
        job, data = self.bootstrapped()
        job.suspend()
        for source, target in itertools.pairwise([self.daemon, self.zookeeper, self.kubernetes, self.daemon]):
            self.succeed(*self.import_(source, target, "--move"))
            self.assertEqual(self.exported_ids(target), ([0], 1))
        self.assertEqual([*map(read, self.stored(self.daemon))], [data])

    def test_repair_falls_back_to_checkpoint_0(self):
        for store in (self.daemon, self.zookeeper, self.kubernetes):
            self.reset()
            (job, _), directory = self.bootstrapped(), self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
            self.commit_with_object(job, 1, directory, self.serialized(1, directory, self.state_of(directory)), retained=2)
            job.suspend()
            if store is not self.daemon:
                self.prepare(*self.import_(self.daemon, store, "--move"))
            os.remove(self.state_of(directory)[0])
            self.succeed("repair", "--from", store.location, "--cluster-id", "orders")
            self.assertEqual(self.exported_ids(store), ([0], 2))

    def test_the_next_id_is_held_by_a_deleted_run(self):
        self.retain_plain(self.kubernetes)
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(4)
        job.suspend()
        self.prepare("jobs", "delete", "orders", JOB_A)
        self.succeed(*self.import_(self.kubernetes, self.daemon))
        self.assertEqual(self.exported_ids(self.daemon), ([3], 5))
        self.assertEqual(len(glob.glob(f"{self.storage.ha_directory}/orders/checkpoints_*/*")), 1)
