"""clang-tidy over every C file, as .clang-tidy says; any warning fails.

    python3 -m tests.lint.tidy [--build DIR] [--jobs N] [--since REVISION [--rotation N]] [FILE ...]     without FILE: all that a build of everything compiles
With --since only files that changed since then, and those that include them; all, when the clone lacks the revision or .clang-tidy changed.
The compilation database is configured here, with clang, tests and fuzzers. Before the tree, a file with planted
mistakes has to be found out. What was found clean is remembered outside the tree, under a digest of all that clang-tidy
looks at: its version, its settings, the file as the preprocessor leaves it. Its last line is "N passed, N failed": one per file.
"""
import argparse
import concurrent.futures
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.lib.junit import Results
from tests.lib.marks import Marks
from tests.lint import changed

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

# What each line does wrong must be reported under the name beside it.
PLANTED = """
#include <stdlib.h>
#include <string.h>
int planted(const char *a);
int planted(const char *a)
{
    char *copy = malloc(strlen(a + 1));
    if (copy == NULL)
        return 0;
    free(copy);
    return copy[0] == a[0] && a[0] == a[0];
}
"""
FINDS = ("bugprone-misplaced-operator-in-strlen-in-alloc", "clang-analyzer-unix.Malloc", "misc-redundant-expression")

CLEAN = Marks("clang-tidy")


def arguments():
    parser = argparse.ArgumentParser(prog="tidy", description=__doc__.splitlines()[0])
    parser.add_argument("--build", metavar="DIR", default=os.path.join(ROOT, "build", "tidy"))
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--since", metavar="REVISION")
    parser.add_argument("--rotation", type=int, help="with --since: only the most recently changed files, and this sample of the others")
    parser.add_argument("files", nargs="*")
    return parser.parse_args()


def chosen(compiled, since, rotation):
    """The compiled files that a change since the revision reaches, or a share of them."""
    changes = changed.changed_since(ROOT, since)
    if changes is None or ".clang-tidy" in changes:
        print(f"all files: {'.clang-tidy changed' if changes else f'this clone has no revision {since}'}", flush=True)
        return list(compiled)
    texts = {path: (Path(ROOT) / path).read_text("utf-8", "replace") for path in changed.git(ROOT, "ls-files", "*.c", "*.h") or ()
             if os.path.exists(os.path.join(ROOT, path))}
    found = changed.reached(changes, texts) & compiled.keys()
    count = len(found)
    if rotation is not None:
        found = changed.part(changes, texts, compiled, rotation)
    print(f"{len(found)} of the {count} files that a change since {since} reaches, of {len(compiled)}", flush=True)
    return [path for path in compiled if path in found]


def configure(folder):
    done = subprocess.run(["cmake", "-S", ROOT, "-B", folder, "-DCMAKE_C_COMPILER=clang", "-DCMAKE_BUILD_TYPE=RelWithDebInfo",
                           "-DHF_TESTS=ON", "-DHF_FUZZ=ON", "-DHF_CCACHE=OFF"],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"tidy: cmake cannot configure: {done.stderr.strip()}")
    with open(os.path.join(folder, "compile_commands.json"), encoding="utf-8") as file:
        # What the build makes (web/ as bytes) is nobody's to mend, and not there before it is built.
        return {os.path.relpath(entry["file"], ROOT): shlex.split(entry["command"]) for entry in json.load(file)
                if not os.path.realpath(entry["file"]).startswith(os.path.realpath(folder) + os.sep)}


def tidy(command):
    """The warnings and errors it prints, as "file:line:column: what [check]"."""
    done = subprocess.run(["clang-tidy", "--quiet", *command], cwd=ROOT, capture_output=True, text=True, errors="replace",
                          check=False)
    found = re.findall(r"^\S+:\d+:\d+: (?:warning|error): .*$", done.stdout, re.M)
    if done.returncode != 0 and not found:
        found = [f"clang-tidy ended with {done.returncode}: {(done.stderr.strip() or 'no word').splitlines()[-1]}"]
    return [line.replace(ROOT + os.sep, "") for line in found]


def looked_at(command, folder, settings):
    """The name under which a clean result is remembered, or None when the file cannot be preprocessed."""
    preprocess = [part for part in command if part != "-c"]
    at = preprocess.index("-o")
    del preprocess[at:at + 2]
    done = subprocess.run([*preprocess, "-E", "-C"], cwd=folder, capture_output=True, check=False)
    return None if done.returncode else Marks.name(settings, done.stdout.replace(ROOT.encode(), b""))


def tidy_once(path, command, args, settings):
    """As tidy(), but not again for what was clean."""
    name = looked_at(command, args.build, settings) if command else None
    if name and CLEAN.get(name) is not None:
        return []
    findings = tidy(["-p", args.build, path])
    if name and not findings:
        CLEAN.put(name)
    return findings


def planted():
    """What clang-tidy should have found in the planted mistakes and did not."""
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "planted.c")
        with open(path, "w", encoding="utf-8") as file:
            file.write(PLANTED)
        found = "\n".join(tidy(["--config-file=" + os.path.join(ROOT, ".clang-tidy"), path, "--", "-std=c11"]))
    return [name for name in FINDS if name not in found]


def main():
    args = arguments()
    compiled = configure(args.build)
    tracked = subprocess.run(["git", "ls-files", "-z", "*.c"], cwd=ROOT, capture_output=True, text=True, check=True)
    tracked = {path for path in tracked.stdout.split("\0") if path and os.path.exists(os.path.join(ROOT, path))}
    files = [os.path.relpath(path, ROOT) for path in args.files] or (chosen(compiled, args.since, args.rotation) if args.since else list(compiled))
    files.sort(key=lambda path: -os.path.getsize(os.path.join(ROOT, path)))  # the long ones first: all workers end together
    results, seen = Results("clang-tidy"), set()

    def note(name, findings):
        fresh = [finding for finding in findings if finding not in seen]  # a header is seen by many files
        seen.update(fresh)
        print(f"{'FAIL' if fresh else 'ok  '} {name}", *(f"     {finding}" for finding in fresh), sep="\n", flush=True)
        results.add(name, not fresh, "\n".join(fresh))

    note("planted mistakes", [f"{name} is not reported" for name in planted()])
    note("what a changed header reaches", changed.misjudged())
    if not args.files:
        note("every C file is compiled", [f"{path} is in no target of CMake" for path in sorted(tracked - compiled.keys())])
    version = subprocess.run(["clang-tidy", "--version"], capture_output=True, check=True).stdout
    with open(os.path.join(ROOT, ".clang-tidy"), "rb") as file:
        settings = version + file.read()
    CLEAN.forget_old()
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        for name, findings in zip(files, pool.map(lambda path: tidy_once(path, compiled.get(path), args, settings), files)):
            note(name, findings)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
