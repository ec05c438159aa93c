"""The command line of ./test: selects suites from table.py or a tool from tools.py, and runs them."""
from __future__ import annotations

import contextlib
import fcntl
import os
import signal
import sys
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from tests import profiles, table, tools
from tests.lib.failure import Failure, require
from tests.runner.run import BUILD, Run, say

USAGE = """Usage:
  ./test                   Run unit tests, simulators, RPC and CLI tests, and one failover of real Flink. Alias: ./test quick.
  ./test integration       Run the suites with real servers, sanitizers, linters, the browser, the chart and upgrades. Requires root.
  ./test long              Run every suite in every variant, with more repetitions. The same command resumes an interrupted run.
  ./test NAME ...          Run the named groups or suites.
  ./test long NAME ...     Run them in every variant, with more repetitions.
  ./test TOOL [ARGS]       Run a tool, such as a benchmark or a kill campaign.
  ./test --list            List the groups, suites and tools.

The commit selects the variants and seeds. A failed test is never retried.

Environment:
  CI=true                  Treat compiler warnings as errors.
  HF_ROTATION=N            Use the variants and seeds of the run that printed "rotation N". Older name: HF_TURN.
  HF_FUZZ_SECONDS=N        Run each fuzzer for N seconds on new inputs. Same as ./test fuzz --seconds N.
  HOLDFAST_CACHE=DIR       Keep downloads in DIR. Default: ~/.cache/holdfast.

Logs and JUnit XML files are written to build/test-logs."""
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT)


class Selection(NamedTuple):
    suites: list[table.Suite]
    profile: str
    arguments: Sequence[str] = ()  # for a tool
    left_out: Sequence[str] = ()  # alternatives that other commits run
    resumes: bool = False


def _tool(arguments: Sequence[str]) -> table.Suite | None:
    """`contract` and `election` are also groups, and mean the tool only before its option."""
    name, option = arguments[0], list(arguments[1:2])
    if name == "contract" and option == ["--election"]:
        name = "election"
    if name in ("contract", "election") and option not in (["--store"], ["--election"]):
        return None
    return tools.TOOLS.get(name)


def _named(name: str, profile: str) -> list[table.Suite]:
    """A group has its suites of the long level only in the long profile, or if it has no others."""
    group = [suite for suite in table.SUITES if suite.group == name]
    found = [suite for suite in group if profile == "long" or suite.level != "long"] or group or [suite for suite in table.SUITES if suite.name == name]
    require(name not in tools.TOOLS or found, f"{name} is a tool, which runs alone: ./test {name} [ARGS]")
    require(name != "--list", "--list takes no other arguments")
    require(found, f"there is no group, suite or tool named {name!r}; ./test --list shows them")
    return found


def _take_fuzz_seconds(names: list[str]) -> list[str]:
    if names[:1] != ["fuzz"] or "--seconds" not in names:
        return names
    at = names.index("--seconds")
    require("".join(names[at + 1:at + 2]).isdigit(), "--seconds requires a number")
    os.environ["HF_FUZZ_SECONDS"] = names[at + 1]
    return names[:at] + names[at + 2:]


def select(arguments: Sequence[str], rotation: int) -> Selection:
    profile, names = ("long", list(arguments[1:])) if list(arguments[:1]) == ["long"] else ("ci", list(arguments) or ["quick"])
    if not names:
        return Selection(list(table.SUITES), profile, resumes=True)
    is_group = profile == "long" and any(suite.group == names[0] for suite in table.SUITES) and not any(name.startswith("-") for name in names)
    if not is_group and (tool := _tool(names)):
        return Selection([tool], profile, names[1:])
    chosen: list[table.Suite] = []
    others = profiles.left_out(profile, rotation)
    for name in _take_fuzz_seconds(names):
        level = [suite for suite in table.SUITES if suite.level == name and suite.name not in others]
        chosen += [suite for suite in (level if name in ("quick", "integration") else _named(name, profile)) if suite not in chosen]
    return Selection(chosen, profile, left_out=sorted(others - {suite.name for suite in chosen}) if "integration" in names else ())


def listing() -> str:
    rows = [("GROUP", "LEVEL", "SUITE", "PURPOSE"), *((each.group, each.level, each.name, each.proves) for each in (*table.SUITES, *tools.TOOLS.values()))]
    return "\n".join(f"{group:19} {level:12} {name:38} {purpose}" for group, level, name, purpose in rows)


@contextlib.contextmanager
def _alone_in_checkout() -> Iterator[None]:
    """Runs of one checkout share its builds and result files."""
    BUILD.mkdir(exist_ok=True)
    descriptor = os.open(BUILD, os.O_RDONLY)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say("Waiting for another ./test in this checkout to end.")
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


def _interrupt(number: int, _frame: object) -> None:
    """A second signal must not interrupt the runner while it stops the suites."""
    for each in STOP_SIGNALS:
        signal.signal(each, signal.SIG_IGN)
    with contextlib.suppress(OSError):  # the terminal may be gone
        os.write(2, b"test: interrupted\n")
    sys.exit(128 + number)


def run(arguments: Sequence[str]) -> int:
    rotation = profiles.rotation()
    selection = select(arguments, rotation)
    this = Run(selection.suites, selection.profile, rotation, selection.arguments)
    if selection.resumes:
        this.resume()
    privileged = [name for name, needs in this.needs.items() if needs.root]
    require(not privileged or os.geteuid() == 0, f"these suites require root: {'; '.join(privileged)}. Use sudo, or name other suites.")
    this.leave_out_unsupported()
    if selection.left_out:
        say(f"Left to other commits and to ./test long: {'; '.join(selection.left_out)}")
    if selection.profile == "long" and this.commit.endswith("-dirty"):
        say("This tree is modified or is no clone, so an interrupted long run cannot resume.")
    is_tool = selection.suites[0].level == "tool"  # a benchmark may run for hours
    with contextlib.nullcontext() if is_tool else _alone_in_checkout():
        return this.all()


def main() -> int:
    arguments = sys.argv[1:]
    wants_help = {"--help", "-h"} & set(arguments) and not _tool(arguments)
    if wants_help or arguments == ["--list"]:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        say(USAGE if wants_help else listing())
        return 0
    for number in STOP_SIGNALS:
        if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
            signal.signal(number, _interrupt)
    try:
        return run(arguments)
    except Failure as failure:
        print(f"test: FAILED: {failure}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
