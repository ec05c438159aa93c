"""Minimal Debian systems of their own below a folder, and commands in them. Packages come from where this machine has its own."""
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

from tests.lib.failure import Failure

# Runs as the first process of the new namespaces; nothing of these mounts is seen outside, or outlives them.
ENTER = """
set -e
root=$1; shared=$2; network=$3; folder=$4; shift 4
mount --bind "$root" "$root" # a machine's / is a mount, and unshare --mount needs one
mount -t proc proc "$root/proc"
mount --rbind /sys "$root/sys"
mount --rbind /dev "$root/dev"
mount -t tmpfs tmpfs "$root/dev/shm"
if [ -n "$shared" ]; then
    mount --bind "$shared" "$root/mnt"
    mount -o remount,bind,ro "$root/mnt"
fi
if [ "$network" = loopback ]; then ip link set lo up; fi
cd "$root"
pivot_root . . # in a mere chroot no user namespace can be made, and nsenter finds another root
umount -l .
cd "$folder"
exec "$@"
"""


def run(command, **options):
    """A command that has to succeed; its output is shown only when it does not."""
    done = subprocess.run([str(part) for part in command], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          check=False, **options)
    if done.returncode != 0:
        lines = (done.stderr + done.stdout).strip().splitlines() or [f"exit code {done.returncode}"]
        raise Failure(f"{command[0]}: {lines[-1]}")
    return done.stdout


def require_tools(needed):
    """needed: program -> its package."""
    missing = sorted({package for program, package in needed.items() if not shutil.which(program)})
    if missing:
        raise Failure(f"{', '.join(program for program in needed if not shutil.which(program))} missing: apt-get install {' '.join(missing)}")


def deb822(text):
    """(uri, suite) of every source in the newer format that has the component main."""
    for stanza in re.split(r"\n\s*\n", text):
        fields = dict(re.findall(r"^([\w-]+):[ \t]*(.*)$", stanza, re.M))
        if "main" in fields.get("Components", "").split() and "deb" in fields.get("Types", "").split():
            for uri in fields.get("URIs", "").split():
                for suite in fields.get("Suites", "").split():
                    yield uri, suite


def one_line(text):
    for uri, suite, components in re.findall(r"^deb\s+(?:\[[^]]*\]\s+)?(\S+)\s+(\S+)\s+(.*)$", text, re.M):
        if "main" in components.split():
            yield uri, suite


def own_release():
    """The code name of this machine's Debian."""
    found = re.search(r"^VERSION_CODENAME=(\S+)$", Path("/etc/os-release").read_text("utf-8"), re.M)
    return found[1] if found else ""


def debian_sources(release):
    """Where this machine's packages come from, for a release of Debian: [(uri, suite)], the release itself first."""
    found = []
    for folder in ("/etc/apt", "/etc/apt/sources.list.d"):
        for path in sorted(Path(folder).glob("*")):
            if path.suffix == ".sources":
                found += deb822(path.read_text("utf-8"))
            elif path.suffix == ".list":
                found += one_line(path.read_text("utf-8"))
    own = own_release()
    wanted = list(dict.fromkeys((uri, release + suite.removeprefix(own)) for uri, suite in found
                                if suite in (own, f"{own}-updates", f"{own}-security")))
    wanted.sort(key=lambda source: source[1])
    if not wanted or wanted[0][1] != release:
        raise Failure(f"/etc/apt names no source of this machine's own Debian ({own or 'it has none'})")
    return wanted


def acquire_settings():
    """How this machine's apt reaches its sources."""
    return [line for line in run(["apt-config", "dump", "Acquire"]).splitlines() if ' "";' not in line]


def bootstrap(release, root, *options):
    """The command that makes a minimal Debian, with this machine's sources and the newest updates. What it mounts is seen by it alone:
    otherwise a kill would leave this machine's /dev below root, and who removes root would empty that."""
    reached = [f"--aptopt={line}" for line in acquire_settings() if "::" in line.split()[0]]
    return ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
            "mmdebstrap", "--mode=root", "--variant=minbase", *reached, *options, release, root,
            *(f"deb {uri} {suite} main" for uri, suite in debian_sources(release))]


def package_settings(root, sources):
    """Where its packages come from."""
    text = "".join(f"deb {uri} {suite} main\n" for uri, suite in sources)
    (root / "etc/apt/sources.list").write_text(text, "utf-8")
    (root / "etc/apt/apt.conf.d/99machine").write_text("\n".join(acquire_settings()) + "\n", "utf-8")
    for name in ("hosts", "resolv.conf"):
        shutil.copy(f"/etc/{name}", root / "etc" / name)


def machine_settings(root, sources):
    """What a machine in this network has: where its packages come from, and whom it trusts. Nothing of it may be in a release."""
    package_settings(root, sources)
    for path in (Path("/etc/pip.conf"), Path.home() / ".config/go/env"):
        if path.is_file():
            target = root / path.relative_to("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, target)
    authorities = Path("/usr/local/share/ca-certificates")
    for path in authorities.glob("*.crt"):
        target = root / authorities.relative_to("/")
        target.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, target)


class Machine:
    """The fresh system. Each command is its own set of processes; all of them end with it. shared: a folder that it sees in /mnt."""

    def __init__(self, root, shared="", environment=None):
        self.root = root
        self.shared = shared
        self.environment = {"HOME": "/root", "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                            "TERM": "dumb", **{key: value for key, value in os.environ.items()
                                               if key.lower() in ("http_proxy", "https_proxy", "no_proxy")}, **(environment or {})}

    def start(self, folder, network, *command):
        namespaces = ["--mount", "--pid", "--fork", "--kill-child"] + (["--net"] if network == "loopback" else [])
        return subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "unshare", *namespaces, "/bin/sh", "-c", ENTER, "enter", str(self.root), str(self.shared), network, folder,
             *command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace", env=self.environment, start_new_session=True)

    def run(self, log, folder, network, *command, show=True):
        """Runs to the end; [(seconds since the start, line)]. What it prints is shown and kept in the log."""
        begin = time.monotonic()
        lines = []
        process = self.start(folder, network, *command)
        try:
            with open(log, "a", buffering=1, encoding="utf-8") as out:
                for line in process.stdout:
                    seconds = time.monotonic() - begin
                    lines.append((seconds, line.rstrip()))
                    if show:
                        print(f"  {seconds:6.1f} s | {line.rstrip()}", flush=True)
                    out.write(line)
            if process.wait() != 0:
                last = next((line for _, line in reversed(lines) if "FAILED" in line), lines[-1][1] if lines else "")
                raise Failure(f"{' '.join(command)} ended with {process.returncode}: {last} (log: {log})")
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        return lines + [(time.monotonic() - begin, "")]
