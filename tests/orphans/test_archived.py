"""Archives that earlier versions wrote, kept as bytes, are undone by this one with everything in them.

tests/fixtures/archives/NAME.json holds what a version has written below --state-dir, and the cluster's objects before and after it.
`python3 -m tests.compat.record` records them.
"""
import base64
import itertools
import json
import shutil
from pathlib import Path
from unittest import mock

from tests.compat import matrix
from tests.compat.release import require_portable
from tests.orphans import test_migration
from tests.orphans.test_migration import CLUSTER, SERVER, World, setUpModule, tearDownModule  # noqa: F401

#: The directory of a recording. Its name is fixed, because it becomes part of Flink's serialized handles.
RECORDING = Path("/tmp/holdfast-fixture")
COMMANDS = ("clean-up", "repair")
PLACES = ("kubernetes", "zookeeper")


def text(content):
    return base64.b64encode(content).decode()


class Archived(World):
    def objects(self, place):
        """What is there of the cluster, in a form that JSON can hold."""
        if place == "kubernetes":
            return self.maps()
        return {path: text(data) for path, data in self.client.tree(f"{self.root}/{CLUSTER}").items()}

    def reach(self, place):
        return self.where("in", place)[4:]

    # -- written by an earlier version

    def run_command(self, place, command):
        if command == "repair":
            self.checkpoints[8].unlink()
            self.repair(place, *(["-n", self.namespace] if place == "kubernetes" else []))
        else:
            alone = ["--standalone"] if place == "zookeeper" else ["-n", self.namespace]
            self.cli("orphans", "clean", CLUSTER, *self.reach(place), *alone, "--no-rest", "--min-age", "1s", "--wait", "--yes")

    def written(self, place, command):
        self.put(place)
        before = self.objects(place)
        self.run_command(place, command)
        archive, = self.archives()
        return {"place": place, "command": command, "namespace": self.namespace, "root": self.root, "scratch": str(self.scratch),
                "before": before, "after": self.objects(place), "id": archive.name,
                "files": {str(path.relative_to(archive)): text(path.read_bytes()) for path in sorted(archive.rglob("*")) if path.is_file()}}

    # -- undone by this one

    def unpack(self, kept):
        """Puts the archive below --state-dir, as if it had been made for these servers and folders."""
        archive = self.state / "orphans" / "archives" / kept["id"]
        for name, content in kept["files"].items():
            path = archive / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(base64.b64decode(content))
        manifest = json.loads((archive / "manifest.json").read_text("utf-8").replace(kept["scratch"], str(self.scratch)))
        manifest["store"] = SERVER["kube"].url if kept["place"] == "kubernetes" else f"zookeeper:127.0.0.1:{SERVER['zookeeper'].port}{kept['root']}"
        (archive / "manifest.json").write_text(json.dumps(manifest), "utf-8")
        for jar in manifest.get("jars", []):  # a cleanup leaves them, and the undo checks that they still exist
            path = Path(jar["uri"].removeprefix("file:"))
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(b"a user's jar")
        return manifest

    def put_after(self, kept):
        """The cluster as the command has left it."""
        self.namespace, self.root = kept["namespace"], kept["root"]
        if kept["place"] == "zookeeper":
            self.client.create_all([(self.root, b""), *((path, base64.b64decode(data)) for path, data in sorted(kept["after"].items()))])
            return
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        for name, data in kept["after"].items():
            labels = {"app": CLUSTER, "type": "flink-native-kubernetes"}
            self.api.call("POST", f"/api/v1/namespaces/{self.namespace}/configmaps", {"metadata": {"name": name, "labels": labels}, "data": data})

    def test_archives_of_earlier_versions_are_undone(self):
        kept = [(name, each) for name, archives in matrix.load_all("archives").items() for each in archives]
        self.assertTrue(kept)
        for version, each in kept:
            with self.subTest(version=version, place=each["place"], command=each["command"]):
                self.put_after(each)
                manifest = self.unpack(each)
                # The restored pointers still have the recorded directory, which does not exist here.
                self.cli("undo", each["id"], *self.reach(each["place"]), "--yes", code=8 if each["command"] == "clean-up" else 0)
                self.assertEqual(self.objects(each["place"]), each["before"])
                for file in manifest["files"]:
                    if "kept_as" in file and each["command"] == "clean-up":  # a repair removes none
                        self.assertEqual(text(Path(file["uri"].removeprefix("file:")).read_bytes()), each["files"][file["kept_as"]])


def record(release):
    """Returns the fixture of a release. Each archive is recorded with a new cluster."""
    made = []
    setUpModule()
    try:
        for place, command in itertools.product(PLACES, COMMANDS):
            world = Archived()
            RECORDING.mkdir(mode=0o700)
            world.addCleanup(shutil.rmtree, RECORDING)
            try:
                with mock.patch("tempfile.TemporaryDirectory") as directory:
                    directory.return_value.name = str(RECORDING)
                    world.setUp()
                with mock.patch.object(test_migration, "CLI", release.cli):
                    made.append(world.written(place, command))
            finally:
                world.doCleanups()
    finally:
        tearDownModule()
    for each in made:
        require_portable({name: base64.b64decode(content).replace(bytes(RECORDING), b"") for name, content in each["files"].items()})
    return made
