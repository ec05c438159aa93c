"""./release without its long parts: the chart, the image's archive, checksums, versions, and what it refuses.

It runs in a copy of this work tree that is a repository of its own. What takes a system of its own is in released.py.
"""
import hashlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path

from deploy.release import image, progress, tree, versions
from tests.lib.containerfile import instructions
from tests.lib.failure import wait_until
from tests.lib.paths import BUILD

ROOT = Path(__file__).resolve().parents[2]

SECONDS = 1700000000
#: In place of Maven: makes the jar, or does as told.
MAVEN = """#!/bin/sh
{first}
while [ "$1" != -f ]; do shift; done
folder=$(dirname "$2")/target
mkdir -p "$folder" && echo jar >"$folder/holdfast-flink-{version}.jar"
"""


def git(folder, *words):
    subprocess.run(["git", "-C", folder, "-c", "user.name=t", "-c", "user.email=t@localhost", *words], check=True, capture_output=True)


class Command(unittest.TestCase):
    """As its user sees it."""

    @classmethod
    def setUpClass(cls):
        scratch = tempfile.TemporaryDirectory(prefix="holdfast-release-")
        cls.addClassCleanup(scratch.cleanup)
        cls.work = Path(scratch.name)
        cls.work.chmod(0o755)
        cls.root = cls.work / "holdfast"
        listed = subprocess.run(["git", "-C", ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard"], check=True, capture_output=True)
        for name in filter(None, listed.stdout.decode().split("\0")):
            if (ROOT / name).exists():
                (cls.root / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(ROOT / name, cls.root / name)
        git(cls.work, "init", "--quiet", cls.root)
        git(cls.root, "add", "--all")
        git(cls.root, "commit", "--quiet", "--message", "all")
        git(cls.root, "tag", "first")
        cls.tools = cls.work / "tools"
        cls.tools.mkdir()
        cls.dist = cls.root / "build" / "dist"

    def setUp(self):
        git(self.root, "reset", "--hard", "--quiet", "first")
        shutil.rmtree(self.root / "build", ignore_errors=True)

    def commit(self):
        git(self.root, "commit", "--quiet", "--all", "--message", "changed")

    def maven(self, first=""):
        (self.tools / "mvn").write_text(MAVEN.format(first=first, version=versions.version(self.root)), "utf-8")
        (self.tools / "mvn").chmod(0o755)

    def command(self, *words, before=(), path=None):
        return subprocess.run([*before, self.root / "release", *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                              env={**os.environ, "PATH": path or f"{self.tools}:{os.environ['PATH']}", "GIT_CONFIG_GLOBAL": "/dev/null"})

    def made(self, *words):
        done = self.command(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return {path.name: path.read_bytes() for path in self.dist.iterdir()}

    def refused(self, text, *words, **options):
        done = self.command(*words, **options)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn(text, done.stderr)
        self.assertEqual(len(done.stderr.splitlines()), 1, done.stderr)

    def test_chart_and_checksums(self):
        first = self.made("chart")
        name = f"holdfast-{versions.version(ROOT)}.tgz"
        self.assertEqual(set(first), {name, "SHA256SUMS"})
        subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=self.dist, check=True)
        with tarfile.open(self.dist / name) as packed:
            files = {entry.name: packed.extractfile(entry).read() for entry in packed if entry.isfile()}
        folder = ROOT / "deploy" / "helm"
        self.assertEqual(files, {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()})
        self.assertEqual(self.made("chart"), first, "a second run makes other bytes")

    def test_what_it_refuses(self):
        (self.root / "README.md").write_text("changed", "utf-8")
        self.refused("the first: README.md; commit them", "chart")
        git(self.root, "checkout", "README.md")
        programs = {"python3": sys.executable, **{name: shutil.which(name) for name in ("bash", "git", "dirname", "env")}}
        few = self.work / "few"
        few.mkdir()
        for name, path in programs.items():
            (few / name).symlink_to(path)
        self.refused("apt-get install maven", "plugin", path=str(few))
        if os.geteuid() == 0:
            self.refused("requires root", "debian12", before=["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"])

    def test_download_url_is_checked(self):
        for words, text in ((("cli", "--download-url", "example.org"), "is not an http"), (("chart", "--download-url", "https://example.org"), "part cli")):
            done = self.command(*words)
            self.assertEqual(done.returncode, 2)
            self.assertIn(text, done.stderr)

    def test_version(self):
        chart = self.root / "deploy/helm/holdfast/Chart.yaml"
        chart.write_text(chart.read_text("utf-8").replace(f"version: {versions.version(ROOT)}", "version: 9.9.8", 1), "utf-8")
        self.commit()
        self.refused("Chart.yaml:5 says 9.9.8", "chart")
        self.assertEqual(self.command("--set-version", "9.9.9").returncode, 0)
        self.commit()
        self.assertIn("holdfast-9.9.9.tgz", self.made("chart"))

    def test_cut_short(self):
        """What is in build/dist is whole, whatever happens to the next run."""
        self.maven()
        before = self.made("plugin", "chart")
        self.assertEqual(len(before), 3)
        self.maven("echo '[ERROR] Unknown host repo.example.org' && exit 1")
        self.refused("this needs a network", "plugin", "chart")
        self.maven(f"touch {self.work}/begun && exec sleep 600")
        with subprocess.Popen([self.root / "release", "plugin"], stdout=subprocess.DEVNULL, start_new_session=True,
                              env={**os.environ, "PATH": f"{self.tools}:{os.environ['PATH']}"}) as child:
            wait_until((self.work / "begun").exists, 60, "Maven to be called")
            self.refused("another ./release is running", "chart")
            os.killpg(child.pid, signal.SIGKILL)
        self.assertEqual({path.name: path.read_bytes() for path in self.dist.iterdir()}, before)
        self.assertEqual(len(list(self.dist.parent.glob(".dist-*"))), 1)
        self.maven()
        self.made("plugin")
        self.assertEqual(list(self.dist.parent.glob(".dist-*")), [], "a killed run's folder is left")


class Progress(unittest.TestCase):
    def test_a_long_step_shows_its_latest_output(self):
        said = []
        with tempfile.NamedTemporaryFile(buffering=0) as log:
            log.write(b"output of an earlier step\n")
            with progress.reported("step", said.append, Path(log.name), 0.01):
                wait_until(lambda: said, 60, "a report")
                log.write(b"first\nsecond\n\n")
                wait_until(lambda: said[-1] == "  step: second", 60, "the latest line")
        self.assertEqual(said[0], "  step: running")


class Image(unittest.TestCase):
    """The archive of a small system: the programs, with the libraries that they need."""

    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="holdfast-image-")
        self.addCleanup(scratch.cleanup)
        self.work = Path(scratch.name)
        self.root = self.work / "root"

    def fill(self):
        for program in (BUILD / "daemon" / "holdfastd", BUILD / "cli" / "holdfast"):
            self.put(program, f"usr/local/bin/{program.name}")
            for line in subprocess.run(["ldd", program], check=True, capture_output=True, text=True).stdout.splitlines():
                for word in line.split():
                    if word.startswith("/"):
                        self.put(word, word[1:])
        (self.root / "tmp").mkdir()
        (self.root / "tmp" / "left").touch()
        (self.root / "a-link").symlink_to("usr")

    def put(self, path, name):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, self.root / name)

    def write(self, name):
        scratch = self.work / f"{name}.scratch"
        scratch.mkdir()
        image.write(self.work / name, self.root, "holdfast", "1.2.3", image.settings(instructions()), SECONDS, "amd64", scratch)
        return (self.work / name).read_bytes()

    def test_same_bytes(self):
        self.put(__file__, "usr/local/bin/holdfast")
        first = self.write("first.tar")
        os.utime(self.root / "usr/local/bin/holdfast")
        self.assertEqual(self.write("second.tar"), first, "the same files make other bytes")

    def test_archive(self):
        self.fill()
        self.write("image.tar")
        with tarfile.open(self.work / "image.tar") as archive:
            blobs = {entry.name: archive.extractfile(entry).read() for entry in archive if entry.isfile()}

        def blob(descriptor):
            data = blobs[image.place(descriptor)]
            self.assertEqual((len(data), f"sha256:{hashlib.sha256(data).hexdigest()}"), (descriptor["size"], descriptor["digest"]))
            return data
        self.assertEqual(json.loads(blobs["oci-layout"]), {"imageLayoutVersion": "1.0.0"})
        [entry] = json.loads(blobs["index.json"])["manifests"]
        manifest = json.loads(blob(entry))
        settings = json.loads(blob(manifest["config"]))
        self.assertEqual((settings["os"], settings["architecture"], settings["config"]["User"]), ("linux", "amd64", "7070"))
        self.assertEqual(settings["config"]["Entrypoint"], ["/usr/local/bin/holdfastd"])
        [older] = json.loads(blobs["manifest.json"])
        self.assertEqual(older["Layers"], [image.place(layer) for layer in manifest["layers"]])
        unpacked = self.work / "unpacked"
        for layer, content in zip(manifest["layers"], settings["rootfs"]["diff_ids"], strict=True):
            (self.work / "layer").write_bytes(blob(layer))
            plain = subprocess.run(["gzip", "-dc", self.work / "layer"], check=True, capture_output=True).stdout
            self.assertEqual(f"sha256:{hashlib.sha256(plain).hexdigest()}", content)
            unpacked.mkdir(exist_ok=True)
            subprocess.run(["tar", "-x", "-C", unpacked], input=plain, check=True)
        self.assertEqual({str(path.relative_to(unpacked)) for path in tree.entries(unpacked)},
                         {str(path.relative_to(self.root)) for path in tree.entries(self.root)} - {"tmp/left"})
        if os.geteuid() == 0:
            said = subprocess.run(["chroot", unpacked, *settings["config"]["Entrypoint"], "--version"], check=True, capture_output=True, text=True)
            self.assertIn(versions.version(ROOT), said.stdout)


if __name__ == "__main__":
    unittest.main()
