"""After an import, several HA services use the same files. No command needs the notes of the other imports, or their services, to keep them."""
import glob
import itertools
import os

from tests.deletion.clock import DAY, HOUR
from tests.deletion.programs import Fault
from tests.deletion.scenario import JOB_A, JOB_B
from tests.deletion.test_imports import ImportScenario
from tests.lib import messages
from tests.lib.failure import require
from tests.lib.loopback_http import Response


class SharedImports(ImportScenario):
    def as_bob(self, *arguments):
        result = self.attempt(*arguments, user="bob")
        require(result.code == 0, self.explain("a preparing command failed"))
        return result

    def ha_files(self, store):
        job = store.jobs("orders")[JOB_A]
        return job.graph_file, job.checkpoints[-1].handle_file

    def listings(self):
        return glob.glob(f"{self.storage.ha_directory}/.holdfast/imports/*")


class Undo(SharedImports):
    def first_import(self, *options):
        """Flink's own HA gets a checkpoint handle only if the source has one, so the job passes through Kubernetes HA."""
        self.suspended_on_kubernetes_ha()
        self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))
        return self.undo_id(self.prepare(*self.import_(self.daemon, self.zookeeper, *options)))

    def assert_kept(self, note):
        files = self.ha_files(self.kubernetes)
        self.check(messages.FILES_OF_OTHER_IMPORT in self.succeed("undo", note).output, "the kept files were not reported")
        self.assert_exist(*files)
        self.assert_recoverable(self.kubernetes)

    def test_undo_keeps_the_files_of_another_users_import(self):
        for storage in {}, {"in_bucket": True}, {"in_hdfs": True}:
            self.sandbox.reset({}, **storage)
            note = self.first_import()
            self.as_bob(*self.import_(self.daemon, self.kubernetes))
            self.assert_kept(note)

    def test_the_other_import_spells_the_storage_directory_differently(self):
        note = self.first_import()
        self.as_bob(*self.import_(self.daemon, self.kubernetes, "--storage-dir", self.uri(self.storage.ha_directory.replace(self.storage.root, self.storage.link))))
        self.assert_kept(note)

    def test_the_other_import_references_the_copied_checkpoint(self):
        note = self.first_import(*self.copy_to_cp2())
        self.as_bob(*self.import_(self.zookeeper, self.kubernetes))
        self.assert_kept(note)

    def test_the_other_import_has_another_storage_directory(self):
        """The last directory is outside the search, and only the import's note leads to it."""
        for storage, directory in ({}, f"{self.storage.root}/ha2"), ({"in_bucket": True}, f"{self.storage.root}/ha2"), ({}, f"{self.sandbox.work}/elsewhere/ha"):
            self.sandbox.reset({}, **storage)
            note = self.first_import(*self.copy_to_cp2())
            self.as_bob(*self.import_(self.zookeeper, self.kubernetes, "--storage-dir", self.uri(directory)))
            copies = self.copies()
            self.check(messages.FILES_OF_OTHER_IMPORT in self.succeed("undo", note).output, "the kept files were not reported")
            self.assert_exist(*copies)

    def test_undo_deletes_the_files_once_the_other_import_is_undone(self):
        note = self.first_import()
        files = self.ha_files(self.zookeeper)
        self.as_bob("undo", self.undo_id(self.as_bob(*self.import_(self.daemon, self.kubernetes))))
        self.succeed("undo", note)
        self.assert_deleted(*files)
        self.check(len(self.listings()) == 1, "an import that was undone is still listed")

    def test_another_import_while_the_undo_deletes(self):
        note = self.first_import()
        self.run_paused(("undo", note), Fault("stop", 1, "rename"), lambda: self.as_bob(*self.import_(self.daemon, self.kubernetes)))
        self.sandbox.invalidate()
        self.assert_exist(*self.ha_files(self.kubernetes))
        self.assert_kept(note)

    def test_ha_metadata_returns_while_the_undo_deletes(self):
        """As after the undo of an `orphans clean` that kept the files."""
        for options in (), ("--with-files", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}"):
            self.reset()
            note = self.first_import(*options)
            entries, files = dict(self.zookeeper.entries("orders")), self.ha_files(self.zookeeper)
            result = self.run_paused(("undo", note), Fault("stop", 1, "rename"),
                                     lambda: [self.zookeeper.put("orders", *key, value) for key, value in entries.items()])
            self.sandbox.invalidate()
            self.assert_exist(*files)
            self.assert_recoverable(self.zookeeper)
            self.check(result.code == 5, "the undo did not report the conflict")

    def test_the_undo_of_a_copy_fails_if_its_source_cannot_be_read(self):
        self.suspended_on_kubernetes_ha()
        note = self.undo_id(self.prepare(*self.import_(self.kubernetes, self.zookeeper)))
        self.kubernetes.api.server.before_request = lambda request: Response(403, b"{}")
        self.addCleanup(setattr, self.kubernetes.api.server, "before_request", None)
        result = self.attempt("undo", note)
        self.check(result.code == 8 and "its source was not checked" in result.output and not self.zookeeper.jobs("orders"), "the undo did not report the source")

    def test_undo_with_a_corrupt_listing_changes_nothing(self):
        note = self.first_import()
        self.storage.write(corrupt := f"{self.storage.ha_directory}/.holdfast/imports/{'0' * 24}", b"{")
        self.refuse(corrupt, "undo", note)
        self.assert_exist(*self.ha_files(self.zookeeper))
        os.remove(corrupt)
        self.succeed("undo", note)


class Sweep(SharedImports):
    def sweep(self, *options):
        self.storage.snapshot()  # gives the new files a simulated time
        self.wait(2 * DAY)
        self.prepare("gc", "run", "--ha-folder", self.uri(self.storage.ha_directory), *options)

    def test_a_sweep_that_names_only_the_target_keeps_the_files_of_the_source(self):
        for source, target in itertools.permutations((self.kubernetes, self.zookeeper)):
            self.reset()
            self.suspended_on(source)
            files = self.ha_files(source)
            self.prepare(*self.import_(source, target))
            self.sweep(*target.options, "--apply")
            self.assert_exist(*files)
            source.drop("orders")
            self.sweep(*target.options, "--apply", "--sole")
            self.assert_deleted(*files)

    def test_an_imported_handle_does_not_show_that_the_target_is_the_only_source(self):
        self.suspended_on(self.kubernetes)
        graph, handle = self.ha_files(self.kubernetes)
        self.prepare(*self.import_(self.kubernetes, self.zookeeper))
        self.storage.remove(graph)
        self.sweep(*self.zookeeper.options, "--apply")
        self.assert_exist(handle)

    def test_an_imported_object_does_not_show_that_the_daemon_is_the_only_source(self):
        """The source is another daemon, whose plugin has written an object and the JAR of a later job."""
        self.suspended_on_kubernetes_ha()
        self.storage.write(other := f"{self.storage.ha_directory}/orders/checkpoints_{JOB_A}/checkpoint-1-{'0' * 12}-3-{'0' * 8}", b"an object")
        jar = self.jar("orders", f"job_{JOB_B}")
        self.clock.advance(wall=HOUR)
        self.prepare(*self.import_(self.kubernetes, self.daemon, "--move"))
        self.sweep("--holdfast")
        self.assert_exist(other, jar)
        self.sweep("--holdfast", "--sole")
        self.assert_deleted(other, jar)

    def test_the_files_of_the_source_are_kept_after_the_job_has_run_at_the_target(self):
        self.suspended_on_kubernetes_ha()
        files = self.ha_files(self.kubernetes)
        self.prepare(*self.import_(self.kubernetes, self.zookeeper))
        self.zookeeper.add("orders", JOB_A, 2, self.storage.snapshot()[files[1]], "2" * 12)
        self.sweep(*self.zookeeper.options, "--apply")
        self.assert_exist(*files)
        self.kubernetes.drop("orders")
        self.sweep(*self.zookeeper.options, "--apply", "--sole")
        self.assert_deleted(*files)
