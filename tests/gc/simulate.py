"""Runs gc_sim or verdict_sim, and reports each of its "ok" and "FAIL" lines as a test case.

    python3 -m tests.gc.simulate PROGRAM [ARGUMENT ...]
"""
from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tests.lib.junit import Results


def main(command: list[str]) -> int:
    results = Results(Path(command[0]).name)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, errors="replace") as simulator:
        for line in simulator.stdout or ():
            print(line, end="", flush=True)
            status, _, text = line.partition(" ")
            if status in ("ok", "FAIL"):
                name, _, reason = text.strip().partition(": ")
                results.add(name, status == "ok", reason)
    return 1 if results.finish() or simulator.returncode else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
