"""Archives that earlier versions wrote, kept as bytes, are undone by this one with everything in them.

tests/fixtures/archives/NAME.json holds what a version has written below --state-dir, and the cluster's objects before and after it.
--write NAME makes one with the program in $HOLDFAST_CLI; those that are there are never made again.
"""
import argparse
import base64
import json
import sys
import unittest
from pathlib import Path

from tests.lib.paths import ROOT
from tests.lib.rig import write_json
from tests.orphans.test_migration import CLUSTER, SERVER, World, setUpModule, tearDownModule  # noqa: F401

ARCHIVES = ROOT / "tests" / "fixtures" / "archives"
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
            self.repair(place)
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
        kept = [(path.stem, each) for path in sorted(ARCHIVES.glob("*.json")) for each in json.loads(path.read_text("utf-8"))]
        self.assertTrue(kept)
        for version, each in kept:
            with self.subTest(version=version, place=each["place"], command=each["command"]):
                self.put_after(each)
                manifest = self.unpack(each)
                self.cli("undo", each["id"], *self.reach(each["place"]), "--yes")
                self.assertEqual(self.objects(each["place"]), each["before"])
                for file in manifest["files"]:
                    if "kept_as" in file and each["command"] == "clean-up":  # a repair removes none
                        self.assertEqual(text(Path(file["uri"].removeprefix("file:")).read_bytes()), each["files"][file["kept_as"]])


def write(name):
    """Makes a fixture, each of its archives in a world of its own."""
    made = []
    setUpModule()
    try:
        for place in PLACES:
            for command in COMMANDS:
                world = Archived()
                world.setUp()
                try:
                    made.append(world.written(place, command))
                finally:
                    world.doCleanups()
    finally:
        tearDownModule()
    ARCHIVES.mkdir(exist_ok=True)
    write_json(ARCHIVES / f"{name}.json", made)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--write", metavar="NAME", help="make tests/fixtures/archives/NAME.json")
    options, rest = parser.parse_known_args()
    if options.write:
        write(options.write)
    else:
        unittest.main(argv=[sys.argv[0], *rest], verbosity=2)
