"""The programs and the plugin of an earlier commit of this repository, built once and cached."""
import os
import shutil
import subprocess

from tests.lib import cache, maven
from tests.lib.failure import Failure
from tests.lib.paths import CACHE, ROOT

#: The releases whose behaviour and stored data must keep working, oldest first.
RELEASES = ("cbeb592", "524e789", "7e4af6a")
#: The last release whose plugin writes no checkpoint objects.
WITHOUT_OBJECTS = "7e4af6a"
PROGRAMS = ("daemon/holdfastd", "cli/holdfast")


def commit_of(name):
    """The full id of a commit."""
    done = subprocess.run(["git", "-C", ROOT, "rev-parse", "--verify", "--quiet", f"{name}^{{commit}}"], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failure(f"there is no commit {name} here: in a clone of recent history only, git fetch --unshallow")
    return done.stdout.strip()


def build(name, optimized=False):
    """A directory that has PROGRAMS at the same paths as a build directory. Only benchmarks require optimization, which doubles the build time."""
    commit = commit_of(name)
    options = [] if optimized else ["-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_C_FLAGS_DEBUG=-O0"]
    return cache.kept(f"programs-{commit[:12]}{'' if optimized else '-O0'}", lambda scratch: _build(commit, scratch, options))


def holdfastd(name, optimized=False):
    """(path of the program, id of the commit)"""
    return build(name, optimized) / "daemon" / "holdfastd", commit_of(name)


def plugin_jar(name):
    """The plugin's modules for Flink 1.20."""
    commit = commit_of(name)

    def make(scratch):
        return shutil.copy(maven.plugin_jar_for_1_20(_unpack(commit, scratch, "flink") / "flink"), scratch / "plugin.jar")
    return cache.kept(f"plugin-{commit[:12]}.jar", make)


def packages(name):
    """A directory with the commit's Debian packages, for this machine's Debian. Their plugin supports Flink 1.20."""
    commit = commit_of(name)

    def make(scratch):
        directory = _compile(commit, scratch, [f"-DHF_PLUGIN_JAR={plugin_jar(name)}"], [])
        _run(commit, ["cpack", "-G", "DEB", "--config", directory / "CPackConfig.cmake", "-B", scratch / "debs", "-D", "CPACK_DEBIAN_PACKAGE_RELEASE=1+deb12"])
        shutil.rmtree(scratch / "debs" / "_CPack_Packages")
        return scratch / "debs"
    return cache.kept(f"packages-{commit[:12]}", make)


def _unpack(commit, scratch, *paths):
    tree, archive = scratch / "tree", scratch / "tree.tar"
    tree.mkdir()
    _run(commit, ["git", "-C", ROOT, "archive", "-o", archive, commit, *paths], ["tar", "-xf", archive, "-C", tree])
    return tree


def _compile(commit, scratch, options, targets):
    tree = _unpack(commit, scratch)
    directory = tree / "build" / "release"
    _run(commit, ["cmake", "-G", "Ninja", "-S", tree, "-B", directory, "-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DHF_TESTS=OFF",
                  f"-DHF_WERROR={'ON' if os.environ.get('CI') == 'true' else 'OFF'}", *options],
         ["cmake", "--build", directory, *targets, "--parallel", str(len(os.sched_getaffinity(0)))])
    return directory


def _build(commit, scratch, options):
    directory = _compile(commit, scratch, options, ["--target", "holdfastd", "holdfast"])
    for program in PROGRAMS:
        os.renames(directory / program, scratch / "programs" / program)
    return scratch / "programs"


def _run(commit, *commands):
    log = CACHE / f"build-{commit[:12]}.log"
    with open(log, "ab") as out:
        for command in commands:
            if subprocess.run(command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, check=False).returncode:
                raise Failure(f"commit {commit[:12]} cannot be built; see {log}")
