"""Runs holdfast and holdfastd with the shim, and with no variable of the caller's environment."""
from __future__ import annotations

import os
import re
import select
import signal
import subprocess
import tempfile
import time
from collections.abc import Mapping, Sequence
from typing import Literal, NamedTuple

from tests.lib.loopback_http import Connection
from tests.deletion.storage import read
from tests.lib.failure import Failure
from tests.lib.paths import BUILD

HOLDFAST = str(BUILD / "cli" / "holdfast")
HOLDFASTD = str(BUILD / "daemon" / "holdfastd")
#: The same programs with the planted defects, of which the variable HF_MUTANT selects one.
MUTANT_HOLDFAST, MUTANT_HOLDFASTD = (str(BUILD / "tests" / "deletion" / name) for name in ("mutant_holdfast", "mutant_holdfastd"))
SHIM = str(BUILD / "tests" / "deletion" / "libdeletion_shim.so")
USAGE_ERROR = 2  # also the exit code of a change that was not confirmed
TIMEOUT_S = 120


class Fault(NamedTuple):
    """See shim.c."""

    action: Literal["kill", "fail", "stop"]
    at: int
    on: str = ""

    def environment(self) -> dict[str, str]:
        return {"SHIM_FAULT": self.action, "SHIM_FAULT_AT": str(self.at), **({"SHIM_FAULT_ON": self.on} if self.on else {})}


class Result(NamedTuple):
    code: int  # negative: the signal that terminated the command
    output: str  # stdout and stderr

    @property
    def fault_hit(self) -> bool:
        return "[fault at " in self.output

    @property
    def summary(self) -> str:
        """The exit code, and the last error message or else the last line."""
        lines = re.findall("holdfast: .*", self.output) or self.output.strip().split("\n")
        return f"exit code {self.code}: {lines[-1][:300]}"

    @property
    def undo_ids(self) -> list[str]:
        """The IDs in the `holdfast undo` commands that were suggested."""
        return list(dict.fromkeys(re.findall(r"holdfast (?:gc )?undo ([^\s`]+)", self.output)))


def cli(environment: Mapping[str, str]) -> str:
    return MUTANT_HOLDFAST if "HF_MUTANT" in environment else HOLDFAST


class Command:
    """One running `holdfast` process."""

    def __init__(self, arguments: Sequence[str], environment: Mapping[str, str], directory: str) -> None:
        self.arguments = arguments
        self._output = tempfile.TemporaryFile(dir=directory)
        self._process = subprocess.Popen([cli(environment), *arguments], stdin=subprocess.DEVNULL, stdout=self._output, stderr=self._output, env=environment,
                                         cwd=directory)

    def wait_until_stopped(self) -> bool:
        """False if the command exited instead."""
        status = os.waitid(os.P_PID, self._process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)
        return status is not None and status.si_code == os.CLD_STOPPED

    def resume(self) -> None:
        self._process.send_signal(signal.SIGCONT)

    def send_signal(self, number: int) -> None:
        self._process.send_signal(number)

    def kill(self) -> None:
        self._process.kill()

    def wait(self) -> Result:
        with self._output:
            exited = os.pidfd_open(self._process.pid) if self._process.returncode is None else None
            try:  # Popen.wait() with a timeout would poll
                if exited is not None and not select.select([exited], [], [], TIMEOUT_S)[0]:
                    raise Failure(f"holdfast {' '.join(self.arguments)} did not exit within {TIMEOUT_S} s")
            finally:
                if exited is not None:
                    os.close(exited)
                self._process.kill()
                code = self._process.wait()
            self._output.seek(0)
            return Result(code, self._output.read().decode(errors="replace"))


def start_daemon(settings: Mapping[str, str], environment: Mapping[str, str], log: str) -> subprocess.Popen[bytes]:
    """setpriv kills the daemon when the test is killed."""
    options = [word for key, value in settings.items() for word in ("-D", f"{key}={value}")]
    program = MUTANT_HOLDFASTD if "HF_MUTANT" in environment else HOLDFASTD
    with open(log, "ab") as output:
        return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "--", program, *options], env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)


def connect_when_ready(process: subprocess.Popen[bytes], port: int, log: str) -> Connection:
    deadline = time.monotonic() + TIMEOUT_S
    while process.poll() is None and time.monotonic() < deadline:
        time.sleep(0.004)
        try:
            connection = Connection(port)
        except ConnectionRefusedError:
            continue
        if connection.request("GET", "/healthz?ready=1").status == 200:
            return connection
        connection.close()
    raise Failure(f"holdfastd did not become ready (exit code {process.poll()}): {(read(log) or b'').decode()[-600:]}")
