"""Makes all that a release has, from the commit that is checked out, into build/dist.

Packages are built in minimal Debian systems of their own, so what this machine has installed does not get into them. The folder
is replaced as a whole, at the end: what is in it is complete. build/release.log has what each step said.
"""
import argparse
import contextlib
import fcntl
import hashlib
import os
import platform
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from deploy.release import archive, image, progress, tree, versions
from tests.lib.containerfile import instructions
from tests.lib.debian import Machine, bootstrap, debian_sources, machine_settings, package_settings, require_tools, run
from tests.lib.failure import Failure, require
from tests.lib.rig import main_guard

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]

DEBIANS = {"debian12": "bookworm", "debian13": "trixie"}
PARTS = {
    "plugin": "the jar for Flink's lib folder",
    "chart": "the Helm chart",
    "cli": "the CLI as an archive for any Linux distribution, with its krew manifest",
    "debian12": "packages for Debian 12",
    "debian13": "packages for Debian 13",
    "rpm": "packages for Fedora and Red Hat Enterprise Linux 10",
    "image": "the container image, as an OCI archive",
}
ON_DEBIAN = {"cli", "debian12", "debian13", "rpm", "image"}
WITH_PLUGIN = {"plugin", "debian12", "debian13", "rpm", "image"}
#: Where the ZooKeeper client with TLS and SASL is built, in the Debian 12 system.
ZOOKEEPER = "/opt/zookeeper"
DISK_GB = 5
NEEDED = {"git": "git"}
NEEDED_FOR = {"plugin": {"mvn": "maven", "javac": "openjdk-17-jdk-headless"},
              "debian": {"mmdebstrap": "mmdebstrap", "unshare": "util-linux"}}
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
ARCHITECTURE = ARCHITECTURES.get(platform.machine(), platform.machine())
#: What the image leaves out, as debian:12-slim does.
WITHOUT = ("/usr/share/man/*", "/usr/share/info/*", "/usr/share/locale/*", "/usr/share/doc/*")
#: Traces of how the image was made, and copies of files before their last change.
TRACES = ("etc/apt/apt.conf.d/99machine", "etc/apt/apt.conf.d/99mmdebstrap", "etc/hosts", "etc/resolv.conf", "etc/hostname", "etc/machine-id",
          "etc/*-", "var/cache/debconf/*-old", "var/cache/ldconfig/*", "var/lib/dbus/machine-id", "var/log/**/*", "var/lib/apt/lists/**/*",
          "var/cache/apt/**/*")
NO_NETWORK = re.compile(r"(?i)temporary failure|could not resolve|unknown host|network is unreachable|connection refused|connection timed out")


class Release:
    """One run. Files for build/dist are in `out` until it is over."""

    def __init__(self, work, log):
        self.work, self.log = work, log
        self.out = work / "dist"
        self.out.mkdir()
        self.source = work / "source"
        self.version = versions.version(ROOT)
        self.seconds = int(run(["git", "-C", ROOT, "log", "-1", "--format=%ct"]))
        self.commit = run(["git", "-C", ROOT, "rev-parse", "HEAD"]).strip()
        self.environment = {"SOURCE_DATE_EPOCH": str(self.seconds)}
        self.begin = time.monotonic()
        self.machines = {}

    def say(self, text):
        print(f"release: {time.monotonic() - self.begin:5.0f} s  {text}", flush=True)

    def progress(self, what):
        return progress.reported(what, self.say, self.log)

    def step(self, what, *command, **options):
        """A program on this machine; what it prints goes to the log."""
        with open(self.log, "a", encoding="utf-8") as log, self.progress(what):
            at = log.tell()
            code = subprocess.run(["setpriv", "--pdeathsig", "KILL", "--", *map(str, command)], stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False, **options).returncode
        if code:
            raise self.failure(what, at)

    def inside(self, what, machine, *command):
        """A program in a system of this run."""
        at = self.log.stat().st_size
        try:
            with self.progress(what):
                machine.run(self.log, "/", "host", *command, show=False)
        except Failure as failure:
            raise self.failure(what, at) from failure

    def failure(self, what, at):
        """at: where the step's output begins in the log."""
        lines = [line for line in self.log.read_bytes()[at:].decode("utf-8", "replace").splitlines() if line.strip()]
        unreached = next((line for line in lines if NO_NETWORK.search(line)), None)
        if unreached:
            return Failure(f"{what}: this needs a network, and something cannot be reached: {unreached.strip()[:200]} (log: {self.log})")
        reason = next((line for line in lines if re.search(r"(?i)\berror\b|^E: |FAILED", line)), lines[-1] if lines else "no message")
        return Failure(f"{what}: {reason.strip()[:300]} (log: {self.log})")

    def export(self):
        """The commit's files, without what else lies about in the work tree."""
        self.source.mkdir()
        packed = self.work / "source.tar"
        run(["git", "-C", ROOT, "archive", "--output", packed, "HEAD"])
        run(["tar", "-x", "-C", self.source, "-f", packed])
        packed.unlink()

    def plugin(self):
        self.say("the plugin, by Maven")
        stamp = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.seconds))
        self.step("Maven", "mvn", "-B", "-f", self.source / "flink" / "pom.xml", "package", "-DskipTests", f"-Dproject.build.outputTimestamp={stamp}")
        return self.source / "flink" / "target" / f"holdfast-flink-{self.version}.jar"

    def chart(self):
        target = self.out / f"holdfast-{self.version}.tgz"
        tree.write(target, self.source / "deploy" / "helm" / "holdfast", self.seconds, "holdfast/", as_root=True)

    def system(self, release):
        """A minimal Debian with the sources in it."""
        if release not in self.machines:
            self.say(f"a minimal Debian {release}")
            root = self.bootstrap(release, self.work / release)
            machine_settings(root, debian_sources(release))
            shutil.copytree(self.source, root / "srv" / "holdfast", symlinks=True)
            self.machines[release] = Machine(root, environment=self.environment)
        return self.machines[release]

    def bootstrap(self, release, root, *options):
        self.step(f"mmdebstrap {release}", *bootstrap(release, root, *options), env={**os.environ, **self.environment})
        return root

    def packages(self, release, kind, revision=""):
        machine = self.system(release)
        self.inside(f"{kind} packages on {release}", machine, "/srv/holdfast/deploy/release/packages", kind, revision)
        made = sorted((machine.root / "packages").glob(f"*.{kind}"))
        require(len(made) == 3, f"{kind} packages on {release}: {len(made)} were made, and not 3 (log: {self.log})")
        return made

    def debian(self, part):
        self.say(f"packages for Debian {part[-2:]}")
        return self.packages(DEBIANS[part], "deb", f"1+deb{part[-2:]}")

    def rpm(self):
        self.say("RPMs")
        return self.packages(DEBIANS["debian12"], "rpm")

    def system_with_zookeeper_client(self):
        machine = self.system(DEBIANS["debian12"])
        if not (machine.root / ZOOKEEPER[1:]).exists():
            self.say("the ZooKeeper client library with TLS and Kerberos")
            self.inside("the ZooKeeper client library", machine, "/srv/holdfast/scripts/zookeeper-client", ZOOKEEPER)
        return machine

    def cli(self, url):
        machine = self.system_with_zookeeper_client()
        self.say("the CLI archive")
        self.inside("the CLI archive", machine, "/srv/holdfast/deploy/release/packages", "cli", ZOOKEEPER)
        archive.write(self.out, machine.root / "cli", self.version, ARCHITECTURE, self.seconds, url)
        if not url:
            self.say(f"before you publish {archive.MANIFEST_NAME}, replace {archive.URL_PLACEHOLDER} in it, or use --download-url")

    def image(self, jar):
        machine = self.system_with_zookeeper_client()
        self.say("the programs of the image")
        self.inside("what the image is built with", machine, "/srv/holdfast/scripts/install", "--build")
        self.inside("the image's programs", machine, "/srv/holdfast/deploy/build", ZOOKEEPER, "/image", "/srv/image.build")
        self.say("the image")
        root = self.bootstrap(DEBIANS["debian12"], self.work / "image", *(f"--dpkgopt=path-exclude={path}" for path in WITHOUT),
                              "--dpkgopt=path-include=/usr/share/doc/*/copyright")
        package_settings(root, debian_sources(DEBIANS["debian12"]))
        last = []
        for name, rest in instructions():
            last = [] if name == "FROM" else [*last, (name, rest)]
        system = Machine(root, environment=self.environment)
        for name, rest in last:
            if name == "COPY" and rest.startswith("--from=plugin "):
                run(["install", "-m", "644", "-D", jar, root / image.PLUGIN])
            elif name == "COPY":  # the programs, from the stage that is the Debian above
                run(["cp", "-a", f"{machine.root}/image/.", root])
            elif name == "RUN":
                self.inside("the image's system", system, "/bin/sh", "-c", rest)
        self.tidy(root)
        config = image.settings(last)
        config["Labels"] = {f"org.opencontainers.image.{name}": text for name, text in {
            "title": "holdfast", "version": self.version, "revision": self.commit, "licenses": "Apache-2.0",
            "description": "High availability and state storage for Apache Flink"}.items()}
        scratch = self.work / "oci"
        scratch.mkdir()
        with self.progress("packing the image"):
            image.write(self.out / f"holdfast-{self.version}-image-{ARCHITECTURE}.tar", root, "holdfast", self.version, config, self.seconds,
                        ARCHITECTURE, scratch)

    @staticmethod
    def tidy(root):
        """What is in the image is the same each time, and tells nothing of this machine."""
        for path in [path for pattern in TRACES for path in root.glob(pattern)]:
            if path.is_symlink() or not path.is_dir():
                path.unlink()
        (root / "etc/apt/sources.list").write_text("".join(
            f"deb http://deb.debian.org/{folder} {suite} main\n" for folder, suite in (
                ("debian", "bookworm"), ("debian", "bookworm-updates"), ("debian-security", "bookworm-security"))), "utf-8")

    def checksums(self):
        lines = [f"{digest(path)}  {path.name}\n" for path in sorted(self.out.iterdir())]
        (self.out / "SHA256SUMS").write_text("".join(lines), "utf-8")

    def make(self, parts, download_url):
        self.say(f"Holdfast {self.version}, commit {self.commit[:12]}")
        self.export()
        if parts & WITH_PLUGIN:
            jar = self.plugin()
            if "plugin" in parts:
                shutil.copy(jar, self.out)
        if "chart" in parts:
            self.chart()
        made = [path for part in DEBIANS if part in parts or (part == "debian12" and parts & {"rpm"}) for path in self.debian(part)
                if part in parts]
        if "cli" in parts:  # before the RPMs, which relink the same build with other libraries
            self.cli(download_url)
        if "rpm" in parts:
            made += self.rpm()
        for path in made:
            shutil.copy(path, self.out)
        if "image" in parts:
            self.image(jar)
        self.checksums()


def digest(path):
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def arguments():
    parser = argparse.ArgumentParser(prog="release", description=__doc__.splitlines()[0], formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="parts:\n" + "".join(f"  {name:10} {what}\n" for name, what in PARTS.items()))
    parser.add_argument("parts", metavar="PART", nargs="*", help="only these; default: all")
    parser.add_argument("--set-version", metavar="X.Y.Z", help="write a new version into all files that name it, and do nothing else")
    parser.add_argument("--download-url", metavar="URL",
                        help=f"the directory in which you will publish the CLI archive, for the krew manifest; default: {archive.URL_PLACEHOLDER}")
    args = parser.parse_args()
    unknown = set(args.parts) - set(PARTS)
    if unknown:
        parser.error(f"there is no part {', '.join(sorted(unknown))}: give some of {', '.join(PARTS)}")
    if args.set_version and not re.fullmatch(versions.NUMBER, args.set_version):
        parser.error(f"--set-version: {args.set_version!r} is not of the form 0.2.0")
    if args.download_url is not None and not re.fullmatch(r"https?://[^\s/]\S*", args.download_url):
        parser.error(f"--download-url: {args.download_url!r} is not an http:// or https:// URL")
    if args.download_url and (args.set_version or "cli" not in (args.parts or PARTS)):
        parser.error("--download-url applies only when the part cli is built")
    return args


def check(parts):
    """All that can be known to be missing before the first minute is spent."""
    needed = dict(NEEDED)
    if parts & WITH_PLUGIN:
        needed.update(NEEDED_FOR["plugin"])
    if parts & ON_DEBIAN:
        needed.update(NEEDED_FOR["debian"])
        require(os.geteuid() == 0, "the packages, the CLI archive and the image are built in separate Debian systems, which requires root. "
                                   "Run it as root, or build only the other parts: ./release plugin chart")
    require_tools(needed)
    changed = run(["git", "-C", ROOT, "status", "--porcelain"]).splitlines()
    require(not changed, f"{len(changed)} file(s) differ from the commit that would be released, the first: "
                         f"{changed[0][3:] if changed else ''}; commit them or put them aside (git stash -u)")
    others = versions.others(ROOT)
    require(not others, f"CMakeLists.txt says version {versions.version(ROOT)}, but {'; '.join(others[:3])}: run ./release --set-version")


@contextlib.contextmanager
def alone(build):
    """No other run beside this one; what a killed one left is removed."""
    build.mkdir(exist_ok=True)
    with open(build / ".dist.lock", "w", encoding="utf-8") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as busy:
            raise Failure("another ./release is running here") from busy
        for left in build.glob(".dist-*"):
            shutil.rmtree(left)
        work = Path(tempfile.mkdtemp(prefix=".dist-", dir=build))
        work.chmod(0o755)
        try:
            yield work
        finally:
            shutil.rmtree(work)


def put_in_place(made, target):
    """The whole folder, or the one that was there."""
    old = made.with_name("old")
    if target.exists():
        target.rename(old)
    made.rename(target)


def main():
    args = arguments()
    if args.set_version:
        versions.change(ROOT, args.set_version)
        print(f"version {args.set_version}: look at it with git diff, and commit it")
        return 0
    parts = set(args.parts or PARTS)
    check(parts)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    build = ROOT / "build"
    with alone(build) as work:
        require(not parts & ON_DEBIAN or shutil.disk_usage(work).free > DISK_GB << 30, f"{build} has less than {DISK_GB} GB free")
        log = build / "release.log"
        log.write_text("", "utf-8")
        release = Release(work, log)
        release.make(parts, args.download_url)
        put_in_place(release.out, build / "dist")
        release.say(f"build/dist: {', '.join(sorted(path.name for path in (build / 'dist').iterdir()))}")
    return 0


if __name__ == "__main__":
    main_guard("release", main)
