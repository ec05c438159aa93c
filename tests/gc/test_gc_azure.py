"""The maintenance commands on Azure, against the strict server: the cases of every bucket, and what is peculiar to Azure."""
import json
import os
import tempfile
from pathlib import Path

from tests.gc import test_gc_buckets as buckets
from tests.gc.test_gc_cli import JOB, OTHER, metadata
from tests.lib import messages
from tests.lib.azure import AzureServer, Blob, Refusal


class InContainer(buckets.InBucket):
    """Commands name the Blob host, and the checkpoints reference the Data Lake host, or the other way round."""
    backend, hierarchical = "azure", False

    @classmethod
    def setUpClass(cls):
        cls.work = tempfile.TemporaryDirectory(prefix="holdfast-gc-azure-")
        cls.addClassCleanup(cls.work.cleanup)
        cls.store = Path(cls.work.name) / "store"

    def setUp(self):
        self.server = AzureServer(self.hierarchical).start()
        self.addCleanup(self.server.stop)
        super().setUp()

    def server_settings(self):
        return {**self.server.settings(), "azure.part-size": "5MiB"}

    def harm(self):
        return self.server.key, "QUJD"

    def uri(self, path, scheme=None):
        return self.server.uri(self.key(path), scheme or self.scheme)

    def put(self, path):
        """With a marker for each directory, as wasb writes them."""
        for directory in path.relative_to(self.store).parents[:-1]:
            if str(directory) not in self.server.blobs:
                self.server.put(str(directory), Blob(is_folder=True))
        self.server.put(self.key(path), Blob(path.read_bytes(), written=path.stat().st_mtime))

    def below(self, is_folder):
        prefix = self.key(self.dir) + "/"
        with self.server.lock:
            return {name[len(prefix):]: blob.body for name, blob in self.server.blobs.items() if name.startswith(prefix) and blob.is_folder == is_folder}

    def objects(self):
        return self.below(is_folder=False)

    def twin(self, path, to):
        self.server.put(self.key(to), Blob(self.server.blobs[self.key(path)].body))

    def lose(self, path):
        self.server.remove(self.key(path))

    def raw(self, name):
        self.server.put(name, Blob(b"x"))

    def garbage(self, names):
        for name in names:
            self.server.put(f"{self.key(self.job)}/{name}", Blob(b"x", written=1e9))


class Peculiarities:
    def test_every_spelling_of_a_reference_protects_the_file(self):
        hosts = ("acme.blob.core.windows.net", "acme.dfs.core.windows.net", "ACME.privatelink.dfs.core.windows.net:443", "storage.example.com")
        spellings = [f"{scheme}://flink@{host}" for scheme in ("wasb", "wasbs", "abfs", "abfss") for host in hosts]
        named, garbage = [self.file("shared") for _ in spellings], self.file("shared")
        self.checkpoint(7)
        savepoint = self.dir.parent / "elsewhere" / OTHER / "chk-1" / "_metadata"
        self.server.put(self.key(savepoint), Blob(metadata(1, shared=[(f"{each}/{self.key(path)}", 10) for each, path in zip(spellings, named)])))
        self.assertEqual(self.run_gc("--also", self.uri(savepoint.parent, self.alias))["files"], 1)
        self.assertEqual(self.has(garbage, *named), [False] + [True] * len(named))

    def test_a_pin_and_a_run_are_found_under_the_other_host(self):
        old = self.checkpoint(7, private=[self.file("chk-7")])
        self.checkpoint(8)
        garbage = self.file("shared")
        self.cli("checkpoints", "pin", self.uri(old, self.alias), *self.options())
        self.assertIn("pinned", self.cli("checkpoints", "delete", self.uri(old), "--yes", *self.options(), code=5))
        self.cli("gc", "undo", self.run_gc()["plan"], "--job-folder", self.uri(self.job, self.alias), *self.options())
        self.assertEqual(self.has(garbage), [True])

    def test_an_empty_metadata_file_is_not_a_checkpoint(self):
        named, aborted = self.file("shared"), self.file("chk-3")
        intact = self.checkpoint(7, shared=[named])
        self.file("chk-3", name="_metadata", size=0)
        pending, placeholder = self.file("chk-8"), self.file("chk-8", name="_metadata", size=0)
        self.assertEqual(self.plan()[1]["checkpoints"], {"kept": 1, "discarded": 0, "elsewhere": 0, "unreadable": 0})
        self.assertEqual(self.run_gc()["files"], 1)
        self.assertEqual(self.has(aborted, named, pending, placeholder), [False, True, True, True])
        self.assertEqual(self.cli("checkpoints", "restore-advice", "--folder", self.uri(self.dir), "--config", self.settings, "-q").splitlines(),
                         [self.uri(intact)])
        self.assertRegex(self.cli("checkpoints", "restore-advice", "--folder", self.uri(self.dir), "--config", self.settings),
                         f"skipped +checkpoint 8, .*_metadata {messages.EMPTY_METADATA}")
        self.assertIn(messages.EMPTY_METADATA, self.output("checkpoints", "verify", self.uri(placeholder.parent), *self.options(), code=10))

    def test_the_trash_keeps_the_encryption_scope(self):
        """The large file takes two blocks."""
        self.checkpoint(7)
        for credentials, size in (({"azure.account-key": self.server.key}, (64 << 20) + 5), ({"azure.sas-token": self.server.sas}, 10),
                                  ({"azure.credentials": "managed-identity"}, 10)):
            self.settings.write_text(json.dumps({**self.server.address(), **credentials}))
            garbage = {self.key(self.file("shared")): (scope, os.urandom(each)) for scope, each in (("one", size), ("two", 0), ("", 10))}
            for name, (scope, body) in garbage.items():
                self.server.blobs[name].scope, self.server.blobs[name].body = scope, body
            run = self.run_gc()
            self.assertEqual(sorted(self.server.blobs[f"{self.key(self.dir)}/{name}"].scope for name in self.trash()), ["", "one", "two"])
            self.gc("undo", run["plan"])
            for name, (scope, body) in garbage.items():
                self.assertEqual((self.server.blobs[name].scope, self.server.blobs[name].body == body), (scope, True))
                self.server.remove(name)

    def test_the_directory_of_a_checkpoint_is_deleted_with_its_last_file(self):
        self.checkpoint(9)
        self.file("chk-7"), self.file("chk-8"), self.file("chk-8", name="notes.txt")
        self.run_gc()
        self.assertEqual({name for name in self.below(is_folder=True) if name.startswith(JOB)}, {JOB, f"{JOB}/chk-8", f"{JOB}/chk-9"})

    def test_a_retention_deletes_the_directories_of_an_ended_job(self):
        self.checkpoint(7, shared=[self.file("shared")])
        self.checkpoint(1, job=self.dir / OTHER, age=60)
        for empty in (self.dir / ("0" * 32), self.job / "taskowned"):
            self.server.put(self.key(empty), Blob(is_folder=True))
        before, folder = self.tree(), ("--folder", self.uri(self.dir), *self.options())
        self.assertIn(JOB, self.cli("usage", self.uri(self.dir), "--config", self.settings, "-o", "json"))
        run = json.loads(self.cli("gc", "run", *folder, "--older-than", "10d", "--no-ha", "--yes", "-o", "json"))
        self.assertEqual(list(self.tree()), [f"{OTHER}/chk-1/_metadata"])
        self.assertEqual([name for name in self.below(is_folder=True) if name.startswith(JOB)], [])
        self.cli("gc", "undo", run["plan"], *folder)
        self.assertEqual(self.tree(), before)

    def test_listings_are_complete_whatever_the_order_and_the_page_size(self):
        self.checkpoint(7)
        names = [f"{a}{b}" for a in ("a", "a b", "a-b", "a.b", "a0", "a\x01\ufffe%41") for b in ("/x", "/x-y/z", "/x.y", "/y/1", "/y/2", "/y-/3", "+")]
        self.garbage(f"other/{name}" for name in names)
        for self.server.page_max in (1, 2, 3, 7, 1000):
            with self.subTest(page=self.server.page_max):
                listed = [entry["path"] for entry in json.loads(self.gc("plan", "-o", "json"))["files"] if entry["path"].startswith("other/")]
                self.assertEqual(len(listed), len(names))
                self.assertLessEqual({f"other/{name}" for name in names if name.isprintable()}, set(listed))

    def test_the_cost_of_a_listing_is_linear(self):
        self.checkpoint(7)
        self.server.page_max, costs = 20, []
        for first, count in ((0, 600), (600, 1200)):
            self.garbage(f"{('shared', 'shared-2', 'chk-3')[number % 3]}/{number:08x}-0000-4000-8000-000000000000" for number in range(first, count))
            self.server.listed = 0
            self.assertEqual(len(self.plan()[0]), count + 1)
            costs.append(self.server.listed / count)
        self.assertLess(costs[1], 1.2 * costs[0], costs)

    def verify(self, needed, code=0):
        """Returns the output. The checkpoint needs these objects of the job's directory."""
        directory = f"{self.key(self.job)}/chk-1"
        self.server.put(f"{directory}/_metadata", Blob(metadata(1, shared=[(self.uri(self.job / name), 1) for name in needed])))
        self.server.calls.clear()
        return self.output("checkpoints", "verify", self.server.uri(directory), *self.options(), code=code)

    def test_verifying_takes_about_as_many_requests_as_listing(self):
        names = [f"shared/{number * 2654435761 % 2 ** 32:08x}" for number in range(1000)]
        self.garbage(["chk-1/own", *names])
        self.server.page_max = 25
        pages = len(names) // self.server.page_max
        few = pages + 10 if self.hierarchical else 8  # with directories, one call of the driver collects 1,000 names
        for needed, requests_max in ((["chk-1/own", *names], pages + 10), (names[::3], pages + 10), (names[::50], pages + 10), (names[:2], few)):
            self.verify(needed)
            self.assertLessEqual(self.server.calls.total(), requests_max, len(needed))
        self.assertIn("shared/8 is missing", self.verify([*names, "shared/8"], code=10))

    test_the_listing_reveals_an_object_of_zeros = buckets.the_listing_reveals_an_object_of_zeros

    def test_a_blob_in_the_archive_tier_is_not_restorable(self):
        self.garbage(names := [f"shared/{number}" for number in range(5)])
        self.server.blobs[self.key(self.job / names[2])].tier = "Archive"
        self.assertIn(f"{names[2]} is archived", self.verify(names, code=10))


class OnBlobStorage(Peculiarities, InContainer):
    scheme, alias = "wasbs", "abfs"

    test_usage_reports_objects_whose_names_are_not_paths = buckets.usage_reports_objects_whose_names_are_not_paths

    def test_verify_shows_the_whole_refusal(self):
        """The list of credential sources makes the error long."""
        def refuse(request):
            if not request.path.endswith("/token"):
                raise Refusal(403, "AuthorizationFailure")
        directory, self.server.fault = self.uri(self.checkpoint(7)), refuse
        self.settings.write_text(json.dumps(self.server.address()))
        self.assertIn("was not checked: azure: list flink", self.output("checkpoints", "verify", directory, *self.options(), code=8))

    def test_two_thousand_deletions_use_batches(self):
        self.checkpoint(7)
        self.garbage(f"shared/{number:08x}-0000-4000-8000-000000000000" for number in range(2000))
        self.assertEqual(self.run_gc("--delete")["files"], 2000)
        self.assertEqual(list(self.tree()), [f"{JOB}/chk-7/_metadata"])
        self.assertLessEqual(self.server.calls["batch"] + self.server.calls["DELETE"], 12, self.server.calls)

    def test_deletions_that_a_batch_does_not_confirm_are_sent_singly(self):
        def refuse_parts(request):
            if request.method == "DELETE" and "x-ms-version" not in request.headers:
                raise Refusal(503, "ServerBusy")
        self.checkpoint(7)
        for self.server.has_batches, self.server.fault in ((True, refuse_parts), (False, lambda request: None)):
            garbage = [self.file("shared") for _ in range(3)]
            self.assertEqual(self.run_gc("--delete")["files"], 3)
            self.assertEqual(self.has(*garbage), [False] * 3)

    def test_a_file_is_deleted_only_when_its_copy_is_complete(self):
        self.checkpoint(7)
        for statuses in (["pending", "pending", "success"], ["pending", "failed"], ["aborted"]):
            with self.subTest(statuses):
                garbage = self.file("shared")
                self.server.copy_statuses = [statuses]
                self.assertEqual(self.run_gc()["files"], 1)
                self.assertEqual([body for name, body in self.objects().items() if name.endswith(garbage.name)], [garbage.read_bytes()])
        garbage = self.file("shared")
        self.server.copy_statuses = [["pending"]]
        self.settings.write_text(self.settings.read_text() + "azure.retry-time: 300ms\n")
        self.assertIn("still pending", self.gc("run", "--yes", code=8))
        self.assertEqual(self.has(garbage), [True])

    def test_a_sas_and_a_token_authorize_copies_and_batches(self):
        self.checkpoint(7)
        for credentials in ({"azure.sas-token": "?" + self.server.sas}, {"azure.credentials": "managed-identity"}):
            self.settings.write_text(json.dumps({**self.server.address(), **credentials}))
            self.server.calls.clear()
            self.file("shared"), self.file("shared")
            self.assertEqual(self.run_gc()["files"], 2)
            self.assertEqual((self.server.calls["copy"], self.server.calls["DELETE in a batch"]), (2, 2))

    def test_soft_deleted_files_are_not_reported_as_freed(self):
        self.checkpoint(7)
        self.file("shared")
        self.server.retention_days = 14
        space = self.run_gc("--delete")["space"]
        self.assertEqual((space["freed_bytes"], space["retained_by"]), (0, "soft_delete"))


class OnDataLake(buckets.Tests, Peculiarities, InContainer):
    scheme, alias = "abfss", "wasb"
    hierarchical = True
