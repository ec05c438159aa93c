"""holdfastd of an earlier commit of this repository, built once and kept."""
import os
import subprocess

from tests.lib import cache
from tests.lib.failure import Failure
from tests.lib.paths import CACHE, ROOT


def commit_of(name):
    """The full id of a commit."""
    done = subprocess.run(["git", "-C", ROOT, "rev-parse", "--verify", "--quiet", f"{name}^{{commit}}"], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failure(f"there is no commit {name} here: in a clone of recent history only, git fetch --unshallow")
    return done.stdout.strip()


def holdfastd(name):
    """(path of the program, id of the commit)"""
    commit = commit_of(name)
    return cache.kept(f"holdfastd-{commit[:12]}", lambda scratch: _build(commit, scratch)), commit


def _build(commit, scratch):
    log = CACHE / f"holdfastd-{commit[:12]}.log"
    tree, build, archive = scratch / "tree", scratch / "build", scratch / "tree.tar"
    tree.mkdir()
    with open(log, "wb") as out:
        for command in (["git", "-C", ROOT, "archive", "-o", archive, commit], ["tar", "-xf", archive, "-C", tree],
                        ["cmake", "-S", tree, "-B", build, "-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DHF_TESTS=OFF"],
                        ["cmake", "--build", build, "--target", "holdfastd", "--parallel", str(os.cpu_count() or 1)]):
            if subprocess.run(command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, check=False).returncode:
                raise Failure(f"holdfastd of {commit[:12]} cannot be built; see {log}")
    return build / "daemon" / "holdfastd"
