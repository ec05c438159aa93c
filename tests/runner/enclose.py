"""Runs one suite of tests by itself: enclose.py [--offline] --report FILE -- COMMAND...

With --offline, the suite runs in a network namespace that has only loopback, so that its ports are private and no test reaches
another machine. Processes that the suite leaves behind are stopped and reported. FILE receives its time and memory use, as JSON.
The exit code is the command's; 143 when the suite was told to stop.
"""
from __future__ import annotations

import argparse
import contextlib
import ctypes
import fcntl
import json
import os
import resource
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

PR_SET_CHILD_SUBREAPER, PR_SET_PDEATHSIG = 36, 1
CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
SAMPLE_S = 4.0  # looking costs some milliseconds for each process
PATIENCE_S = 20.0  # for a suite that is told to stop: it has servers of its own to end

LIBC = ctypes.CDLL(None, use_errno=True)


def _enter_network() -> None:
    """An unprivileged user needs a user namespace for this, and keeps the user ID there."""
    uid, gid = os.geteuid(), os.getegid()
    if LIBC.unshare(CLONE_NEWNET | (CLONE_NEWUSER if uid else 0)) != 0:
        raise OSError(ctypes.get_errno(), "unshare")
    if uid:
        for name, text in (("setgroups", "deny"), ("uid_map", f"{uid} {uid} 1"), ("gid_map", f"{gid} {gid} 1")):
            Path("/proc/self", name).write_text(text, "ascii")
    with socket.socket() as handle:
        fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


def own_network() -> bool:
    """Enters a loopback-only network namespace, if the system allows it. A child tries first: some systems create the namespace
    but forbid configuring it."""
    child = os.fork()
    if child == 0:
        code = 1
        try:
            _enter_network()
            code = 0
        finally:
            os._exit(code)
    if os.waitpid(child, 0)[1] != 0:
        return False
    _enter_network()
    return True


def parents() -> dict[int, int]:
    """Process id -> id of its parent, of all processes."""
    found = {}
    for entry in os.listdir("/proc"):
        if entry.isdigit():
            try:
                stat = Path("/proc", entry, "stat").read_text("utf-8", "replace")
            except OSError:
                continue  # it has ended
            found[int(entry)] = int(stat.rpartition(")")[2].split()[1])
    return found


def descendants() -> list[int]:
    """All processes below this one. Those whose parent has ended are its children too: it is their reaper."""
    parent, below = parents(), {os.getpid()}
    grown = True
    while grown:
        more = {pid for pid, above in parent.items() if above in below} - below
        below |= more
        grown = bool(more)
    return sorted(below - {os.getpid()})


def memory_mb() -> float:
    """Of all descendants, shared pages counted once."""
    total_kb = 0
    for pid in descendants():
        try:
            for line in Path("/proc", str(pid), "smaps_rollup").read_text("ascii").splitlines():
                if line.startswith("Pss:"):
                    total_kb += int(line.split()[1])
        except OSError:
            continue  # it has ended
    return total_kb / 1024


class MemoryWatch(threading.Thread):
    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.most_mb = 0.0
        self.ended = threading.Event()

    def run(self) -> None:
        while not self.ended.wait(SAMPLE_S):
            self.most_mb = max(self.most_mb, memory_mb())


def name_of(pid: int) -> str:
    try:
        words = Path("/proc", str(pid), "cmdline").read_bytes().split(b"\0")
    except OSError:
        return ""
    return " ".join(word.decode("utf-8", "replace") for word in words[:3] if word)[:120]


def reap() -> None:
    """Takes the exit codes of those that have ended, so that their processor time counts."""
    while True:
        try:
            if os.waitpid(-1, os.WNOHANG)[0] == 0:
                return
        except ChildProcessError:
            return


def end_leftovers() -> list[str]:
    """Ends what the suite left running, and tells what that was. A process that is about to end by itself gets a second."""
    patience = time.monotonic() + 1
    while time.monotonic() < patience:
        reap()
        if not descendants():
            return []
        time.sleep(0.02)
    names = [name for pid in descendants() if (name := name_of(pid))]
    while left := descendants():
        for pid in left:
            kill(pid)
        time.sleep(0.02)
        reap()
    return names


def kill(pid: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)


def run(command: list[str]) -> tuple[int, list[str]]:
    """(exit code, processes left behind)"""
    told = threading.Event()
    child = subprocess.Popen(command, start_new_session=True)

    def stop(*_: object) -> None:
        if not told.is_set():
            told.set()
            with contextlib.suppress(ProcessLookupError):
                os.killpg(child.pid, signal.SIGTERM)
            last_word = threading.Timer(PATIENCE_S, kill, [child.pid])
            last_word.daemon = True
            last_word.start()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, stop)
    while True:
        # Orphans are taken as they end: a test may wait until a process is gone.
        pid, status = os.waitpid(-1, 0)
        if pid == child.pid:
            break
    child.returncode = os.waitstatus_to_exitcode(status)
    left = end_leftovers()
    if told.is_set():
        return 143, []
    return child.returncode if child.returncode >= 0 else 128 - child.returncode, left


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--offline", action="store_true")
    parser.add_argument("--report", required=True, metavar="FILE")
    parser.add_argument("command", nargs="+")
    options = parser.parse_args()
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGTERM, 0, 0, 0)  # the runner was killed: nobody waits for the suite
    offline = options.offline and own_network()
    watch = MemoryWatch()
    watch.start()
    begin = time.monotonic()
    try:
        code, left = run(options.command)
    except OSError as error:
        print(f"cannot start {options.command[0]}: {error.strerror}", flush=True)
        code, left = 127, []
    watch.ended.set()
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    report = {"seconds": round(time.monotonic() - begin, 1), "processor_s": round(used.ru_utime + used.ru_stime, 1),
              "memory_mb": round(watch.most_mb), "offline": offline, "left": left}
    Path(options.report).write_text(json.dumps(report) + "\n", "utf-8")
    return code


if __name__ == "__main__":
    sys.exit(main())
