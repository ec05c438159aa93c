"""Runs `holdfast` commands as forks of one process that has already loaded its libraries. See fork_server.c."""
from __future__ import annotations

import os
import signal
import socket
import struct
import subprocess
from collections.abc import Mapping, Sequence

from tests.deletion import programs
from tests.deletion.storage import read
from tests.lib.failure import Failure, require


class ForkServer:
    """Runs one command at a time."""

    def __init__(self, environment: Mapping[str, str], directory: str) -> None:
        self._program, self._output = programs.cli(environment), f"{directory}/output"
        self._socket, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        self._socket.settimeout(programs.TIMEOUT_S)
        with theirs:
            self._process = subprocess.Popen([self._program], stdin=theirs.fileno(), env={**environment, "SHIM_FORK_SERVER": "1"}, cwd=directory)

    def _receive(self) -> int:
        response = self._socket.recv(4)
        require(len(response) == 4, "the fork server has exited")
        return int(struct.unpack("i", response)[0])

    def run(self, arguments: Sequence[str], environment: Mapping[str, str]) -> programs.Result:
        self._socket.send("\0".join([self._output, *map("=".join, environment.items()), "", self._program, *arguments, ""]).encode())
        process = self._receive()
        try:
            status = self._receive()
        except TimeoutError:
            os.kill(process, signal.SIGKILL)
            self._receive()
            raise Failure(f"holdfast {' '.join(arguments)} did not exit within {programs.TIMEOUT_S} s") from None
        return programs.Result(os.waitstatus_to_exitcode(status), (read(self._output) or b"").decode(errors="replace"))

    def close(self) -> None:
        self._socket.close()
        self._process.kill()
        self._process.wait()
