"""Runs ./run and ./test as a newcomer does, on a minimal Debian 12 that has only git, and reports their times.

Each command gets its own copy of a system from debootstrap, with empty caches. Each command then runs a second time with a loopback-only
network, and ./test does so without root. With --ci, only .ci/run runs. The package sources are those of this machine.
"""
import argparse
import json
import os
import re
import shutil
import signal
import sys
import tempfile
import time
from pathlib import Path

from tests.lib.debian import Machine, debian_sources, machine_settings, require_tools, run
from tests.lib.failure import Failure
from tests.lib.paths import ROOT
from tests.lib.rig import main_guard, write_json

RELEASE = "bookworm"
DISK_GB = 8
USER = "newcomer"
NEEDED = {"debootstrap": "debootstrap", "unshare": "util-linux", "ip": "iproute2"}


def arguments():
    parser = argparse.ArgumentParser(prog="fresh", description=__doc__.splitlines()[0])
    parser.add_argument("--json", metavar="FILE", help="write the figures to FILE")
    parser.add_argument("--ci", action="store_true", help="run what continuous integration runs there, and nothing else")
    parser.add_argument("--work", metavar="DIR", help="make the system below DIR and keep it; default: a temporary folder")
    return parser.parse_args()


def say(text):
    print(f"fresh: {text}", flush=True)


def at(lines, pattern):
    """The second at which a line was printed."""
    for seconds, line in lines:
        if re.search(pattern, line):
            return seconds
    raise Failure(f"the output has no line {pattern!r}")


def make_system(root):
    sources = debian_sources(RELEASE)
    run(["debootstrap", "--variant=minbase", "--include=git", RELEASE, root, sources[0][0]])
    machine_settings(root, sources)


def installed(root):
    text = (root / "var/lib/dpkg/status").read_text("utf-8")
    return len(re.findall(r"^Status: install ok installed$", text, re.M))


def used_mb(path):
    return int(run(["du", "-sxm", path]).split()[0])


def totals(lines):
    return [line for _, line in lines if re.match(r"\d+ passed, \d+ failed", line)]


def prove_ci(machine, work, figures):
    say(".ci/run")
    lines = machine.run(work / "ci.log", "/srv/holdfast", "host", "bash", ".ci/run")
    figures.update({"ci_s": round(lines[-1][0], 1), "ci": totals(lines)})


def prove_run(machine, work, figures):
    say("./run --once --json")
    lines = machine.run(work / "run.log", "/srv/holdfast", "host", "./run", "--once", "--json", "/srv/run.json")
    installed_at, running_at = at(lines, r"^run: preparing"), at(lines, r"^\[ +0\.\d s\]")
    figures.update({
        "install_s": round(installed_at, 1), "build_s": round(at(lines, r"^run: .* finished building") - installed_at, 1),
        "jars_s": round(at(lines, r"^run: .* finished preparing Flink") - installed_at, 1),  # concurrent with the build
        "first_run_s": round(lines[-1][0] - running_at, 1),
        "run_total_s": round(lines[-1][0], 1), "packages_after": installed(machine.root),
        "run": json.loads((machine.root / "srv/run.json").read_text("utf-8")),
    })
    say("./run --once again, with a loopback network only")
    lines = machine.run(work / "again.log", "/srv/holdfast", "loopback", "./run", "--once", "--json", "/srv/again.json")
    figures["second_run_total_s"] = round(lines[-1][0], 1)


def prove_test(machine, work, figures):
    say("./test")
    lines = machine.run(work / "test.log", "/srv/holdfast", "host", "./test")
    figures.update({"test_s": round(lines[-1][0], 1), "test": totals(lines)[-1], "test_packages": installed(machine.root), "disk_mb": used_mb(machine.root)})
    say("./test again, without root and with a loopback network only")
    machine.run(work / "user.log", "/", "loopback", "sh", "-ec",
                f"useradd -m {USER}; mv ~/.cache /home/{USER}; rm -rf /tmp/holdfast-*; chown -R {USER}: /home/{USER} /srv/holdfast")
    lines = machine.run(work / "test-again.log", "/srv/holdfast", "loopback",
                        "setpriv", f"--reuid={USER}", f"--regid={USER}", "--init-groups", "--reset-env", "./test")
    figures.update({"second_test_s": round(lines[-1][0], 1), "second_test": totals(lines)[-1]})


def prove(work, figures, is_ci):
    base = work / "base"
    say(f"a minimal Debian {RELEASE} in {base}")
    begin = time.monotonic()
    make_system(base)
    figures["debootstrap_s"] = round(time.monotonic() - begin, 1)
    figures["system_mb"], figures["packages_before"] = used_mb(base), installed(base)
    git = Path(run(["git", "-C", ROOT, "rev-parse", "--absolute-git-dir"]).strip())
    Machine(base, git).run(work / "clone.log", "/srv", "host", "git", "clone", "--quiet", "/mnt", "holdfast")
    for name, step in {"ci": prove_ci}.items() if is_ci else {"run": prove_run, "test": prove_test}.items():
        run(["cp", "-a", base, work / name])
        step(Machine(work / name), work, figures)


def main():
    args = arguments()
    if os.getuid() != 0:
        raise Failure("it takes root to make a system of its own")
    require_tools(NEEDED)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    if args.work:
        work = Path(args.work).absolute()
        work.mkdir(parents=True)
    else:
        work = Path(tempfile.mkdtemp(prefix="holdfast-fresh-"))
    if shutil.disk_usage(work).free < DISK_GB << 30:
        raise Failure(f"{work} has less than {DISK_GB} GB free")
    figures = {"release": RELEASE, "commit": run(["git", "-C", ROOT, "rev-parse", "HEAD"]).strip(), "ok": False}
    begin = time.monotonic()
    try:
        prove(work, figures, args.ci)
        figures["ok"] = True
    except Failure as failure:
        figures["error"] = str(failure)
        raise
    finally:
        figures["total_s"] = round(time.monotonic() - begin, 1)
        if args.json:
            write_json(args.json, figures)
        if args.work or not figures["ok"]:
            say(f"kept: {work}")
        else:
            shutil.rmtree(work)
    print(json.dumps(figures, indent=2))
    return 0


if __name__ == "__main__":
    main_guard("fresh", main)
