"""What the tests of `holdfast orphans` share."""
import hashlib
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.lib.leftovers import Storage
from tests.lib.paths import ROOT

CLI = Path(os.environ.get("HOLDFAST_CLI") or ROOT / "build" / "release" / "cli" / "holdfast")
BOUND_S = 120
CONFLICT, NOT_FOUND, DENIED, INVALID, UNKNOWN, CORRUPT = 5, 4, 3, 2, 9, 10


class Base(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="holdfast-orphans-")
        self.addCleanup(scratch.cleanup)
        self.scratch = Path(scratch.name)
        self.storage = Storage(self.scratch / "ha")
        self.state = self.scratch / "state"

    def access(self):
        """The options that say what to look at."""
        raise NotImplementedError

    def access_for_undo(self):
        """An undo judges no cluster, and rejects the options for that."""
        return [option for option in self.access() if option != "--standalone"]

    def command(self, verb, *arguments):
        options = self.access_for_undo() if verb == "undo" else [*self.access(), "--min-age", "1s"]
        return [str(CLI), "orphans", verb, *map(str, arguments), *map(str, options), "--state-dir", str(self.state)]

    def done(self, verb, *arguments, code=0):
        done = subprocess.run(self.command(verb, *arguments), capture_output=True, text=True, stdin=subprocess.DEVNULL,
                              timeout=BOUND_S)
        self.assertEqual(done.returncode, code, (verb, arguments, done.stdout, done.stderr))
        self.assertNotRegex(done.stderr, r"(?m)^ts=\S+ level=", "lines of a log are no answer")
        return done

    def run_cli(self, verb, *arguments, code=0):
        done = self.done(verb, *arguments, code=code)
        return done.stdout if code == 0 else done.stderr

    def assert_not_cleaned(self, cluster, verdict):
        """`clean` refuses the cluster because of this verdict."""
        self.assertIn(f"({verdict})", self.run_cli("clean", cluster, "--yes", code=CONFLICT))

    def undo(self, *arguments, access=None):
        """By `holdfast undo`, which finds out by itself what is undone."""
        access = self.access_for_undo() if access is None else access
        done = subprocess.run([str(CLI), "undo", *map(str, arguments), *map(str, access), "--state-dir", str(self.state), "--yes"],
                              capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=BOUND_S, check=False)
        self.assertEqual(done.returncode, 0, (arguments, done.stdout, done.stderr))
        return done.stdout

    def said(self, verb, *arguments):
        """On stderr, though all went well."""
        return self.done(verb, *arguments).stderr

    def json(self, verb, *arguments, code=0):
        return json.loads(self.run_cli(verb, *arguments, "-o", "json", code=code))

    def verdicts(self, *arguments):
        return {each["cluster"]: each["verdict"] for each in self.json("list", "--wait", *arguments)["clusters"]}

    def snapshot(self):
        """Every path in the scratch directory, with the content of files."""
        return {path: path.read_bytes() if path.is_file() else None for path in self.scratch.rglob("*")}

    def archives(self):
        folder = self.state / "orphans" / "archives"
        return sorted(path for path in folder.iterdir() if not path.name.endswith(".part")) if folder.is_dir() else []

    def elsewhere(self, archive, change=lambda manifest: None):
        """A copy of an archive, as somebody hands it on, with a changed manifest."""
        copy = self.scratch / f"handed-on-{len(list(self.scratch.iterdir()))}"
        shutil.copytree(archive, copy)
        manifest = json.loads((copy / "manifest.json").read_text("utf-8"))
        change(manifest)
        (copy / "manifest.json").write_text(json.dumps(manifest), "utf-8")
        return copy

    def assert_private(self, folder):
        """Nobody but its owner sees into it."""
        self.assertEqual(folder.stat().st_mode & 0o077, 0)
        kept = [path for path in folder.rglob("*") if path.name in ("manifest.json", "sightings.json", "audit") or path.parent.name in ("files", "objects")]
        self.assertTrue(kept)
        self.assertEqual([path for path in kept if path.stat().st_mode & 0o077], [])

    def audit(self):
        return [json.loads(line) for line in (self.state / "orphans" / "audit").read_text("utf-8").splitlines()]

    def assert_archived(self, archive, files):
        """The archive has the bytes of these files (path: bytes), under digests that fit."""
        manifest = json.loads((archive / "manifest.json").read_text("utf-8"))
        kept = {each["uri"]: each for each in manifest["files"]}
        self.assertEqual(set(kept), {f"file:{path}" for path in files})
        for path, content in files.items():
            entry = kept[f"file:{path}"]
            self.assertEqual((archive / entry["kept_as"]).read_bytes(), content)
            self.assertEqual(entry["sha256"], hashlib.sha256(content).hexdigest())
        for entry in manifest["objects"]:
            self.assertEqual(entry["sha256"], hashlib.sha256((archive / entry["kept_as"]).read_bytes()).hexdigest())
        return manifest
