"""Follows the guides of docs/guides to the letter: every block of sh, in order, as a reader would paste it.

A block that fails stops its guide and is named with file and line. What a guide presumes (servers, a Flink, packages) is made
by worlds.py; of the text itself nothing is replaced but the values of variables in blocks that are marked as the reader's own.

    python3 -m tests.guides.follow [--json FILE] [--all | GUIDE ...]     by default: the short guides that this user can run
"""
import argparse
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.guides import markdown, worlds
from tests.lib import junit, seeds
from tests.lib.failure import Failure, require
from tests.lib.paths import ROOT
from tests.lib.rig import main_guard, write_json

GUIDES = ROOT / "docs" / "guides"
#: What a newcomer comes to do: each has a page of its own, which the README links to, and takes so many commands at most.
NEWCOMER = ("install", "protect", "replicas", "move-from-zookeeper", "find-orphans", "restore-a-job", "back-up-and-restore")
COMMANDS_MAX = 10
BLOCK_TIMEOUT_S = 600
MARK = "HOLDFAST_GUIDE"
OWN_NETWORK = "HOLDFAST_OWN_NETWORK"
#: On the first line, before any block: what went before is there again, and what is set here is kept. $1: where.
PREAMBLE = ('[ ! -f "$1/state" ] || . "$1/state"; cd "$(cat "$1/cwd")"; trap \'s=$?; set +e; export -p >"$1/state"; pwd >"$1/cwd"; '
            'exit $s\' EXIT; trap \'echo "$LINENO" >>"$1/failed"\' ERR; set -aeEuo pipefail\n')


class Guide:
    """One guide in its world, on the machine of `prefix`. run() fills steps: [heading, seconds], one for each heading with code."""

    def __init__(self, path, world, work, prefix=None):
        self.path, self.world, self.work = path, world, work
        self.prefix = world.prefix if prefix is None else prefix
        self.blocks = markdown.blocks(path.read_text("utf-8"))
        self.log = work / "log"
        self.steps = []
        self.quiet = False

    def run(self, is_last=True):
        """What its blocks have started goes on for the next page, and ends with the last one."""
        goes_on = False
        require(self.blocks, f"{self.path.name} has no block to run")
        self.log.touch()
        try:
            for block in self.blocks:
                begin = time.monotonic()
                for prefix in self.world.others() if block.others else [self.prefix]:
                    self._run(block, prefix)
                took = time.monotonic() - begin
                self.world.after_block()
                if self.steps and self.steps[-1][0] == block.step:
                    self.steps[-1][1] += took
                else:
                    self.steps.append([block.step, took])
            goes_on = not is_last
            if is_last:
                self.world.check()
        except Failure:
            if not self.quiet:
                self._show()
            raise
        finally:
            if not goes_on:
                self._sweep()

    def _run(self, block, prefix):
        code = block.code
        if block.yours:
            code += "".join(f"export {name}='{self.world.values[name]}'\n" for name in markdown.names(block.code) if name in self.world.values)
        script = self.work / "block"
        script.write_text(PREAMBLE + "\n" * (block.line - 2) + code, "utf-8")
        state = self.world.state
        subprocess.run([*prefix, "rm", "-f", f"{state}/failed"], check=True)
        with open(script, "rb") as file, open(self.log, "ab") as log:
            child = subprocess.Popen(prefix + ["env", "-i", f"{MARK}={self.world.mark}", *(f"{k}={v}" for k, v in self._environment()),
                                                          "bash", f"/dev/fd/{file.fileno()}", state],
                                     stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[file.fileno()], start_new_session=True)
            try:
                code = child.wait(BLOCK_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                child.kill()
                child.wait()
                raise Failure(f"{self._place(block.line)}: no end of this block after {BLOCK_TIMEOUT_S} s") from None
        if code:
            lines = subprocess.run([*prefix, "sh", "-c", f"cat {state}/failed 2>/dev/null"], capture_output=True, text=True, check=False).stdout.split()
            inside = [int(line) for line in lines if block.line <= int(line) < block.line + len(block.code.splitlines())]
            raise Failure(f"{self._place(inside[0] if inside else block.line)}: exit code {code}; {self._last_words()}")

    def _environment(self):
        return {"PATH": os.pathsep.join([*map(str, self.world.path), "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"]),
                "LANG": "C.UTF-8", "AWS_EC2_METADATA_DISABLED": "true", **self.world.environment}.items()

    def _place(self, line):
        return f"{self.path.relative_to(ROOT) if self.path.is_relative_to(ROOT) else self.path.name}:{line}"

    def _last_words(self):
        lines = self.log.read_text("utf-8", "replace").splitlines()
        return lines[-1].strip()[:300] if lines else "it said nothing"

    def _show(self):
        print("".join(f"    | {line}\n" for line in self.log.read_text("utf-8", "replace").splitlines()[-40:]), file=sys.stderr)
        for line in self.world.tell().splitlines()[-120:]:
            print(f"    : {line[:240]}", file=sys.stderr)

    def _sweep(self):
        """What the blocks left running, by the mark that each of them has inherited."""
        mark = f"{MARK}={self.world.mark}".encode()
        end = time.monotonic() + 20
        while True:
            left = []
            for entry in Path("/proc").iterdir():
                try:
                    if entry.name.isdigit() and mark in (entry / "environ").read_bytes().split(b"\0") and b"State:\tZ" not in (entry / "status").read_bytes():
                        left.append(int(entry.name))
                except OSError:
                    continue
            if not left or time.monotonic() > end:
                return
            for pid in left:
                try:
                    os.kill(pid, signal.SIGKILL)
                except ProcessLookupError:
                    pass
            time.sleep(0.1)


def elsewhere(name):
    """The same in a network of its own; what has to be downloaded is there by then."""
    worlds.WORLDS[name].fetch()
    with tempfile.NamedTemporaryFile(suffix=".json") as report:
        command = ["unshare", "--net", "--mount", "sh", "-c", 'ip link set lo up; exec "$@"', "sh", sys.executable, "-m", "tests.guides.follow", "--json", report.name, name]
        child = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, env={**os.environ, OWN_NETWORK: "1", junit.DIRECTORY_VARIABLE: ""})
        try:
            child.wait()
        except BaseException:
            child.terminate()
            child.wait()
            raise
        said = json.loads(Path(report.name).read_text("utf-8") or "{}").get(name, {"failed": f"ended with {child.returncode}"})
    require("failed" not in said, said.get("failed"))
    return [(each["step"], each["seconds"]) for each in said["steps"]]


def follow(name):
    """Its steps, with their seconds."""
    if worlds.WORLDS[name].own_network and OWN_NETWORK not in os.environ:
        return elsewhere(name)
    with tempfile.TemporaryDirectory(prefix="holdfast-guide-", ignore_cleanup_errors=True) as work:
        work = Path(work)
        work.chmod(0o755)
        with worlds.WORLDS[name](work) as world:
            require(world.neighbours, f"the environment of {name}.md has no other clusters; call share() in its start()")
            pages = [GUIDES / f"{page}.md" for page in (*world.pages_before, name)]
            asked = {each for page in pages for block in markdown.blocks(page.read_text("utf-8")) if block.yours for each in markdown.names(block.code)}
            require(asked >= set(world.values), f"{name}.md does not ask for {set(world.values) - asked}")
            steps = []
            for page, prefix in [(page, prefix) for page in pages for prefix in world.hosts(page.stem)]:
                world.begin(prefix)
                guide = Guide(page, world, work, prefix)
                guide.run(is_last=page is pages[-1])
                steps += guide.steps
            return steps


PLANTED = """# Planted
{yours}
```sh
export WHERE=there
```
text
```sh
mkdir "$WHERE"
cd "$WHERE"
KEPT=1
```
1. In a list:
   ```sh
   test "$KEPT" = 1
   test "$(basename "$PWD")" = here
   {line}
   ```
```yaml
not: run
```
"""


def self_test():
    """What one block sets is there in the next, a line that fails is named, and commands are counted."""
    code = "# none\nexport A=1 B='x y'\nC=\"a b\"\ncat >>x <<END\na: b\nc: d\nEND\nuntil a | b; do sleep 1; done\nD=$(e)\nf \\\n  g\nh && i  # j\n"
    require(markdown.commands(code) == 6, f"{markdown.commands(code)} commands are counted in place of 6")
    for line, expected in (("true", None), ("false", 16), ("ls /none | cat", 16), ('echo "$NOTHING"', 14), ("( exit 3 )", 16)):
        with tempfile.TemporaryDirectory(prefix="holdfast-guide-") as work, worlds.World(Path(work)) as world:
            path = Path(work) / "planted.md"
            path.write_text(PLANTED.format(yours=markdown.YOURS, line=line), "utf-8")
            world.values["WHERE"] = "here"
            world.begin(world.prefix)
            guide = Guide(path, world, Path(work))
            guide.quiet = True
            try:
                guide.run()
                found = None
            except Failure as failure:
                found = int(str(failure).split(":")[1])
            require(found == expected, f"the planted line {line!r} is reported as line {found}")


def newcomer_pages():
    """They are where a newcomer looks, and as short as they are said to be."""
    readme = (ROOT / "README.md").read_text("utf-8")
    for name in NEWCOMER:
        require(f"(docs/guides/{name}.md)" in readme, f"the README does not link to {name}.md")
        count = sum(markdown.commands(block.code) for block in markdown.blocks((GUIDES / f"{name}.md").read_text("utf-8")))
        require(0 < count <= COMMANDS_MAX, f"{name}.md has {count} commands; {COMMANDS_MAX} are enough")


def default_guides(everything):
    return sorted(name for name, world in worlds.WORLDS.items()
                  if not world.has_own_suite and (everything or (world.is_short and (not world.needs_root or os.geteuid() == 0))))


def main():
    parser = argparse.ArgumentParser(prog="follow", description=__doc__.splitlines()[0])
    parser.add_argument("--json", metavar="FILE", help="write the seconds of each step to FILE")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--all", action="store_true", help="run every guide but that for native Kubernetes; requires root")
    which.add_argument("guides", metavar="GUIDE", nargs="*", default=[], help="of docs/guides, without .md")
    args = parser.parse_args()
    pages = worlds.PAGES
    closed = [path.name for path in GUIDES.glob("*.md") if re.search(r"^holdfast\.security\.\S+: /etc/holdfast/", path.read_text("utf-8"), re.M)]
    require(not closed, f"Flink's user may not enter /etc/holdfast, to which {closed} send it")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    self_test()
    newcomer_pages()
    report, results = {}, junit.Results("guides")
    chosen = args.guides or seeds.sample(default_guides(args.all))
    unknown = [name for name in chosen if name not in pages]
    require(not unknown, f"there is no guide {unknown}")
    chosen = list(dict.fromkeys(pages[name] for name in chosen))
    for name in chosen:
        begin = time.monotonic()
        try:
            steps = follow(name)
            results.add(name, True)
            report[name] = {"seconds": round(time.monotonic() - begin, 1),
                            "steps": [{"step": step, "seconds": round(seconds, 1)} for step, seconds in steps]}
            print(f"{name}: followed in {report[name]['seconds']} s: " +
                  ", ".join(f"{step} {seconds:.1f}" for step, seconds in steps), flush=True)
        except Failure as failure:
            results.add(name, False, str(failure))
            report[name] = {"failed": str(failure)}
            print(f"{name}: FAILED: {failure}", flush=True)
    if args.json:
        write_json(args.json, report)
    return results.finish()


if __name__ == "__main__":
    main_guard("follow", main)
