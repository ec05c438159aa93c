"""`holdfast orphans` against a real ZooKeeper: znodes of five layouts, looked at, judged, cleaned and brought back."""
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.lib import messages
from tests.lib.azure import AzureServer, Blob
from tests.lib.gcs_strict import StrictGcs
from tests.lib.leftovers import Leftovers, connection_info
from tests.lib.ports import free_port
from tests.lib.zookeeper import ZooKeeper
from tests.lib.zookeeper_client import GET_ACL, GET_CHILDREN, MULTI, Client, Proxy, Refused
from tests.orphans.base import CLI, CONFLICT, CORRUPT, INVALID, NOT_FOUND, UNKNOWN, Base

LAYOUTS = ("1.12", "1.14", "1.20", "2.2", "2.3")
SERVER = {}


def setUpModule():
    SERVER["work"] = tempfile.TemporaryDirectory(prefix="holdfast-orphans-zookeeper-")
    SERVER["zookeeper"] = ZooKeeper(SERVER["work"].name)
    SERVER["zookeeper"].start()


def tearDownModule():
    SERVER["zookeeper"].stop()
    SERVER["work"].cleanup()


class OnZooKeeper(Base):
    number = 0
    place = ("--standalone",)
    behind = ""  # the port

    def setUp(self):
        super().setUp()
        type(self).number += 1
        self.root = f"/{type(self).__name__.lower()}-{self.number}"
        self.port = SERVER["zookeeper"].port
        self.client = Client(self.port)
        self.addCleanup(self.client.close)

    def access(self):
        return ["--zookeeper", f"127.0.0.1:{self.port}{self.behind}", "--zookeeper-root", self.root, *self.place]

    def leftovers(self, cluster="my-app", **more):
        left = Leftovers(self.storage, cluster, **more)
        for path, data in [(self.root, b""), *left.znodes(self.root)]:
            try:
                self.client.create(path, data)
            except Refused as refused:
                if path != self.root:
                    raise AssertionError(path) from refused
        return left

    def tree(self, cluster="my-app"):
        return self.client.tree(f"{self.root}/{cluster}")

    def test_no_root_no_clusters(self):
        found = self.json("list")
        self.assertEqual((found["clusters"], found["pairs"], found["scan"]["objects"]), ([], [], 0))

    def test_leftovers_of_every_layout_would_revive_a_job(self):
        for layout in LAYOUTS:
            self.leftovers(f"app-{layout.replace('.', '-')}", layout=layout)
        found = self.json("list", "--wait")["clusters"]
        self.assertEqual({each["cluster"]: each["verdict"] for each in found},
                         {f"app-{layout.replace('.', '-')}": "leftover-would-revive" for layout in LAYOUTS}, found)

    def test_without_a_word_where_it_runs_it_is_kept(self):
        self.leftovers()
        self.place = ()
        found, = self.json("list", "--wait")["clusters"]
        self.assertEqual(found["verdict"], "unknown")
        self.assertIn("place-not-known", [reason["code"] for reason in found["reasons"]])

    def test_ephemeral_nodes_are_life(self):
        self.leftovers("latched")
        self.client.create(f"{self.root}/latched/leader/latch/_c_1-latch-0000000000", ephemeral=True)
        self.leftovers("addressed")
        self.client.create(f"{self.root}/addressed/leader/rest_server/connection_info", connection_info("http://127.0.0.1:1"),
                           ephemeral=True)
        left = self.leftovers("locked")
        self.client.create(f"{self.root}/locked/jobgraphs/{left.job}/locks/x", ephemeral=True)
        self.assertEqual(self.verdicts("--all"), {name: "live" for name in ("addressed", "latched", "locked")})
        before = self.tree("locked")
        self.assert_not_cleaned("locked", "live")
        self.assertEqual(self.tree("locked"), before)

    def test_ids_with_slashes_and_folders_that_are_none(self):
        self.client.create(self.root)
        self.client.create(f"{self.root}/team")
        self.client.create(f"{self.root}/empty")
        self.leftovers("team/app")
        self.assertEqual(self.verdicts(), {"team/app": "leftover-would-revive"})
        evidence = self.json("explain", "/team/app")["evidence"]
        self.assertEqual({each["next"] for each in evidence["counter"]}, {813})
        self.assertEqual(evidence["cluster"]["storage"], f"file:{self.storage.folder}")

    def test_the_quorum_as_people_have_it(self):
        """Copied out of settings with the comma at its end, or with the folder in which all of it lies."""
        self.client.create(self.root)
        above, self.root = self.root, f"{self.root}/flink"
        self.leftovers()
        for self.behind, self.root in ((",", self.root), (above, "/flink")):
            with self.subTest(self.behind):
                self.assertEqual(self.verdicts(), {"my-app": "leftover-would-revive"})

    def test_a_copy_that_a_power_loss_has_emptied_would_stop_the_jobmanager(self):
        left = self.leftovers()
        left.checkpoints[max(left.checkpoints)].write_bytes(b"")
        self.assertEqual(self.verdicts(), {"my-app": "broken-pointer"})
        self.assertIn("is truncated", self.run_cli("explain", "my-app"))

    def test_what_flink_does_not_make_is_kept(self):
        self.leftovers()
        self.client.create(f"{self.root}/my-app/notes", "mine")
        self.assertEqual(self.verdicts(), {"my-app": "unknown"})
        self.assert_not_cleaned("my-app", "unknown")

    def test_clean_and_undo(self):
        for layout in LAYOUTS:
            with self.subTest(layout=layout):
                cluster = f"app-{layout.replace('.', '-')}"
                left = self.leftovers(cluster, layout=layout)
                before, contents = self.tree(cluster), {path: path.read_bytes() for path in left.files}
                self.run_cli("clean", cluster, "--wait", "--dry-run")
                self.assertEqual(self.tree(cluster), before)
                done = self.json("clean", cluster, "--wait", "--yes")
                self.assertEqual((done["objects"], done["files"]), (len(before), len(left.files)))
                self.assertEqual(self.tree(cluster), {})
                self.assertFalse([path for path in left.files if path.exists()])
                archive = Path(done["archive"])
                self.assert_archived(archive, contents)
                self.assertIn(f"'{cluster}'", self.run_cli("clean", cluster, "--yes", code=NOT_FOUND))
                for _ in range(2):
                    self.run_cli("undo", archive.name, "--yes")
                    self.assertEqual(self.tree(cluster), before)
                    self.assertEqual({path: path.read_bytes() for path in left.files}, contents)

    def test_lists_that_are_shorter_than_they_say_are_refused(self):
        self.leftovers()
        before, server = self.tree(), self.port
        for kind in (GET_CHILDREN, GET_ACL):
            proxy = Proxy(server)
            self.addCleanup(proxy.close)
            proxy.lengthens = kind
            self.port = proxy.port
            self.assertIn("the response is malformed", self.run_cli("clean", "my-app", "--wait", "--yes", code=INVALID))
            self.assertEqual(self.tree(), before)

    def clean_and_undo_in_a_bucket(self, server, root, put, objects):
        self.addCleanup(server.start().stop)
        settings = self.scratch / "holdfast.yaml"
        settings.write_text(json.dumps(server.settings()))
        self.storage.uri = lambda path: f"{root}{path.relative_to(self.scratch)}"
        left, other = self.leftovers(), self.leftovers("my-app-2")
        for path in left.files + other.files:
            put(str(path.relative_to(self.scratch)), path.read_bytes())
        before = self.tree(), objects()
        done = self.json("clean", "my-app", "--wait", "--yes", "--config", settings)
        self.assertEqual((done["files"], self.tree()), (len(left.files), {}))
        self.assertCountEqual(objects(), [str(path.relative_to(self.scratch)) for path in other.files])
        self.run_cli("undo", done["archive"], "--yes", "--config", settings)
        self.assertEqual((self.tree(), objects()), before)

    def test_clean_and_undo_on_gcs(self):
        server = StrictGcs()
        self.clean_and_undo_in_a_bucket(server, f"gs://{server.bucket}/", server.put, lambda: {name: each.body for name, each in server.objects.items()})

    def test_clean_and_undo_on_azure(self):
        server = AzureServer(hierarchical=True)
        self.clean_and_undo_in_a_bucket(server, server.uri(""), lambda name, body: server.put(name, Blob(body)),
                                        lambda: {name: each.body for name, each in server.blobs.items() if not each.is_folder})

    def test_what_is_larger_than_one_request_goes_and_comes_back(self):
        """Removing needs their names alone; making them again, their data and access lists: 1.5 megabytes."""
        left = Leftovers(self.storage, "my-app", checkpoints=range(1, 301))
        readers = [f"reader-{number}:{'x' * 28}" for number in range(48)]
        self.client.create(self.root)
        self.client.create_all(left.znodes(self.root), readers)
        before, newest = self.tree(), f"{self.root}/my-app/jobs/{left.job}/checkpoints/{300:019d}"
        access = self.client.access(newest)
        self.assertIn(b"reader-47", access)
        proxy = Proxy(self.port)
        self.addCleanup(proxy.close)
        self.port = proxy.port
        done = self.json("clean", "my-app", "--wait", "--yes", "--keep-files")
        self.assertEqual((done["objects"], self.tree()), (len(before), {}))

        proxy.lose_answer_to(MULTI)  # of the first request of two
        self.assertIn("connection loss", self.run_cli("undo", done["archive"], "--yes", code=UNKNOWN))
        part = self.tree()
        self.assertTrue(0 < len(part) < len(before), len(part))
        self.assertFalse([path for path in part if "jobgraphs" in path or "execution-plans" in path], "a job would begin from half of it")
        self.run_cli("undo", done["archive"], "--yes")
        self.assertEqual((self.tree(), self.client.access(newest)), (before, access))

    def test_a_clean_up_whose_answer_was_lost_is_finished(self):
        left = self.leftovers()
        proxy = Proxy(self.port)
        self.addCleanup(proxy.close)
        self.port = proxy.port
        self.run_cli("list", "--wait")
        proxy.lose_answer_to(MULTI)
        self.run_cli("clean", "my-app", "--yes", code=UNKNOWN)
        self.assertEqual((self.tree(), [path.exists() for path in left.files]), ({}, [True] * len(left.files)))
        done = self.json("clean", "my-app", "--yes")
        self.assertEqual((done["completed"], done["objects"], done["files"]), (True, 0, len(left.files)))

    def test_a_root_with_a_slash_at_its_end(self):
        self.leftovers()
        before, proxy = self.tree(), Proxy(self.port)
        self.addCleanup(proxy.close)
        self.port = proxy.port
        access = [f"{each}/" if each == self.root else each for each in self.access()]
        self.access = lambda: access
        self.run_cli("list", "--wait")
        proxy.lose_answer_to(MULTI)
        self.run_cli("clean", "my-app", "--yes", code=UNKNOWN)
        done = self.json("clean", "my-app", "--yes")
        self.assertTrue(done["completed"])
        self.run_cli("undo", done["archive"], "--yes")
        self.assertEqual(self.tree(), before)

    def test_files_that_another_cluster_names_stay(self):
        left = self.leftovers()
        for path, data in left.znodes(self.root):
            self.client.create(path.replace(f"{self.root}/my-app", f"{self.root}/copy", 1), data)
        done = self.json("clean", "my-app", "--wait", "--yes")
        self.assertEqual((done["files"], done["files_left"]), (0, len(left.files)))
        self.assertIn(messages.FILES_OF_OTHER_CLUSTER, done["files_left_why"])
        self.assertTrue(all(path.exists() for path in left.files))

    def test_what_is_kept_is_for_its_owner_alone(self):
        """A plan may hold passwords."""
        self.addCleanup(os.umask, os.umask(0))
        left = self.leftovers()
        self.json("clean", "my-app", "--wait", "--yes")
        self.assert_private(self.state)
        archive = self.archives()[0]

        def listed():
            """The daemon that is named does not exist, so the list is incomplete."""
            done = subprocess.run([CLI, "undo", "--state-dir", f"./{self.state.name}", "--endpoint", f"http://127.0.0.1:{free_port()}"],
                                  cwd=self.state.parent, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 8, done.stderr)
            self.assertIn("trash is not listed", done.stderr)
            return done.stdout
        self.assertRegex(listed(), rf"(?m)^{archive.name} +clean-up +my-app ")
        self.assertIn("would restore", self.run_cli("undo", archive.name, "--dry-run", "--yes"))
        self.assertIn(archive.name, listed())
        self.undo(archive, access=())  # it tells which ensemble it is of
        self.assertNotIn(archive.name, listed())
        self.assertEqual({path.stat().st_mode & 0o777 for path in left.files}, {0o666})  # Flink's users read them

    def test_an_archive_of_others_makes_no_other_znodes(self):
        self.leftovers()
        archive = Path(self.json("clean", "my-app", "--wait", "--yes")["archive"])
        for path in (f"{self.root}/other/x", f"{self.root}/my-app/../other"):
            changed = self.elsewhere(archive, lambda manifest, path=path: manifest["objects"][0].update(path=path))
            self.assertIn("not a valid znode of its cluster", self.run_cli("undo", changed, "--yes", code=CORRUPT))
        changed = self.elsewhere(archive, lambda manifest: [each.update(path="/elsewhere" + each["path"]) for each in manifest["objects"]])
        self.assertIn("is not below", self.run_cli("undo", changed, "--yes", "--storage-dir", self.storage.folder, code=CORRUPT))
        self.assertEqual(self.tree(), {})

    def test_undo_makes_the_root_again_and_refuses_other_nodes(self):
        self.leftovers()
        before = self.tree()
        archive = self.json("clean", "my-app", "--wait", "--yes")["archive"]
        self.client.delete(self.root)
        self.run_cli("undo", archive, "--yes")
        self.assertEqual(self.tree(), before)
        archive = self.json("clean", "my-app", "--wait", "--yes")["archive"]
        for path in (f"{self.root}/my-app", f"{self.root}/my-app/jobs"):
            self.client.create(path, "other")
        self.assertIn(messages.DIFFERENT_CONTENT, self.run_cli("undo", archive, "--yes", code=CONFLICT))
        self.assertEqual(len(self.tree()), 2)

    def test_an_archive_goes_back_to_where_it_is_from(self):
        self.leftovers()
        archive = Path(self.json("clean", "my-app", "--wait", "--yes")["archive"])
        manifest = json.loads((archive / "manifest.json").read_text("utf-8"))
        self.assertEqual((manifest["backend"], manifest["cluster"]), ("zookeeper", "my-app"))
        root, self.root = self.root, "/elsewhere"
        self.assertIn(f"{root}, {messages.OPTIONS_SELECT_OTHER}", self.run_cli("undo", archive, "--yes", code=CONFLICT))
        self.root = root
        self.assertEqual(self.tree(), {})


if __name__ == "__main__":
    unittest.main(verbosity=2)
