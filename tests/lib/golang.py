"""Programs from Go modules, built once and kept, and the Go command that builds them. Debian 12's is 1.19; a program that
needs a later one is built with a toolchain from Go's own modules."""
import contextlib
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.lib import cache, system
from tests.lib.failure import Failure
from tests.lib.paths import CACHE

TOOLCHAIN = "1.25.4"  # for a Go that cannot fetch one by itself (before 1.21)
BUILD_JOBS = 2  # the linker takes 2 GB for the largest of them
BEAT_S = 30
_ARCH = {"x86_64": "amd64", "aarch64": "arm64"}


def program(name: str, folder: Path, *flags: str, package: str = ".", minimum: tuple[int, int] = (1, 19),
            ldflags: str = "-s -w") -> Path:
    """The path of a program: a package of the module in `folder`, or one that the module requires."""
    return _of_module(name, folder, minimum, "build", "-buildvcs=false", *flags, "-ldflags", ldflags, package)


def tests(name: str, folder: Path, package: str) -> Path:
    """The path of a program with the tests of a package that the module in `folder` requires."""
    return _of_module(name, folder, (1, 19), "test", "-c", package)


def _of_module(name, folder, minimum, command, *arguments):
    sources = sorted(path for path in folder.iterdir() if path.suffix in (".go", ".mod", ".sum"))

    def make(scratch):
        _build(name, minimum, [command, "-o", scratch / name, *arguments], cwd=folder)
        return scratch / name
    return cache.kept(f"{name}-{cache.digest(sources)}", make)


def released(name: str, package: str, version: str, *flags: str, minimum: tuple[int, int] = (1, 21)) -> Path:
    """The path of a program as its owners released it."""
    def make(scratch: Path) -> Path:
        _build(name, minimum, ["install", *flags, "-ldflags", "-s -w", f"{package}@{version}"], GOBIN=str(scratch))
        return scratch / name
    return cache.kept(f"{name}-{version}", make)


def _build(name, minimum, arguments, cwd=None, **environment):
    command, own = go(minimum)
    print(f"building {name}, once", file=sys.stderr, flush=True)
    log = CACHE / f"{name}.log"
    # A module that asks for a newer Go gets it from a Go of 1.21 or later.
    # The compiler collects its garbage only near the limit: a quarter less processor time.
    memory = {"GOGC": "off", "GOMEMLIMIT": "2GiB"}
    settings = {**os.environ, **own, **memory, "GOFLAGS": "", "GOTOOLCHAIN": "auto", "GOMAXPROCS": str(BUILD_JOBS), **environment}
    # Without inlining the compiler takes a quarter less time, which is minutes for an API server.
    quick = ["-p", str(BUILD_JOBS), "-trimpath", "-gcflags=all=-l"]
    code = _run_with_beat(f"building {name}", [command, arguments[0], *quick, *arguments[1:]], log, cwd=cwd, env=settings)
    if code:
        said = log.read_text("utf-8", "replace").strip().splitlines()
        raise Failure(f"{name} cannot be built: {said[-1] if said else code} (log: {log})")


def _run_with_beat(what, command, log, **options):
    """A command that takes minutes; says now and then that it is still at it."""
    start = time.monotonic()
    with open(log, "wb") as out:
        child = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, **options)
        try:
            while True:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    return child.wait(BEAT_S)
                print(f"{what}: {time.monotonic() - start:.0f} s so far", file=sys.stderr, flush=True)
        finally:
            if child.poll() is None:
                child.kill()
                child.wait()


def _run(command, **options):
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, **options)


def version(command):
    """(1, 19) for a go command."""
    found = re.search(r"go(\d+)\.(\d+)", _run([command, "version"], env={**os.environ, "GOTOOLCHAIN": "local"}).stdout)
    return (int(found[1]), int(found[2])) if found else (0, 0)


def go(minimum=(1, 19)):
    """(command, what its environment needs beside ours) of a Go that is at least that new."""
    if not shutil.which("go"):
        system.install(["go"])
    command = shutil.which("go")
    have = version(command)
    if have >= minimum:
        return command, {}
    if have >= (1, 21):
        return command, {"GOTOOLCHAIN": f"go{TOOLCHAIN}"}
    return _toolchain(command)


def _toolchain(command):
    """What later Go commands do by themselves: the toolchain is a module, checked against Go's checksum database."""
    module = f"golang.org/toolchain@v0.0.1-go{TOOLCHAIN}.linux-{_ARCH.get(platform.machine(), platform.machine())}"
    with tempfile.TemporaryDirectory() as nowhere:  # not in somebody's module
        done = _run([command, "mod", "download", "-json", module], cwd=nowhere)
    if done.returncode:
        raise Failure(f"{module} cannot be downloaded: {(done.stdout + done.stderr).strip()[-500:]}")
    root = Path(json.loads(done.stdout)["Dir"])
    for program_file in [*root.glob("bin/*"), *root.glob("pkg/tool/*/*")]:  # modules hold no executable files
        program_file.chmod(0o755)
    return str(root / "bin" / "go"), {"GOROOT": str(root), "GOTOOLCHAIN": "local"}
