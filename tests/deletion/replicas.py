"""Standbys of the holdfastd under test. They share its metadata store, and elect through a Lease of the sandbox's API server.

The clock advances in jumps, after which any replica could win the Lease. The API server therefore accepts the claims of one replica only.
"""
from __future__ import annotations

import contextlib
import glob
import os
import select
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping

from tests.deletion import programs
from tests.deletion.clock import Clock
from tests.deletion.daemon import Daemon
from tests.deletion.kubernetes_ha import ApiServer
from tests.lib.loopback_http import Connection, Response
from tests.deletion.storage import read
from tests.lib import family
from tests.lib.failure import require
from tests.lib.ports import free_port


def _get(port: int, path: str, patience_s: float) -> Response:
    """Status 0: no response. During an election, a replica holds requests until the clock advances."""
    try:
        with contextlib.closing(Connection(port)) as connection:
            connection.send("GET", path)
            return connection.receive() if select.select([connection.input], [], [], patience_s)[0] else Response(0)
    except ConnectionError:
        return Response(0)


class Replicas:
    """`daemon` is always the leader."""

    def __init__(self, daemon: Daemon, api: ApiServer, kubeconfig: str, clock: Clock, environment: dict[str, str]) -> None:
        self._daemon, self._api, self._clock, self._environment = daemon, api, clock, environment
        self._election = {"election": "kubernetes", "election.kubernetes.kubeconfig": kubeconfig, "election.kubernetes.namespace": "default"}
        self._all_ports: list[int] = [daemon.port, free_port(), free_port()]
        self.ports = self._all_ports[:1]
        self._standbys: dict[int, subprocess.Popen[bytes]] = {}
        self._paused_port = 0

    def start(self, count: int, settings: Mapping[str, str]) -> None:
        """After kill(). With several replicas, the first endpoint of the CLI is a standby."""
        self.ports = self._all_ports[:count]
        self._daemon.port = self.ports[-1]
        self._set_endpoints()
        if count == 1:
            return self._daemon.start(settings)
        self._api.resources.pop(("leases", "holdfast"), None)
        self._api.lease_candidate = f"127.0.0.1:{self._daemon.port}"
        self._daemon.settings = {**settings, **self._election}
        for port in self.ports:
            self._standbys[port] = self._daemon.launch(port)
        self._promote(self._daemon.port)

    def kill_standbys(self) -> None:
        for process in self._standbys.values():
            process.kill()
            process.wait()
        self._standbys, self._paused_port = {}, 0

    def kill(self) -> None:
        self.kill_standbys()
        self._daemon.kill()

    def replace_killed_leader(self) -> None:
        """The killed replica is restarted as a standby."""
        port = self._daemon.port
        self._daemon.kill()
        self._promote(self._successor())
        self._standbys[port] = self._daemon.launch(port)
        self._wait_for_redirects()

    def replace_paused_leader(self) -> None:
        """The CLI is not given the endpoint of the paused replica, because it would wait in real time."""
        successor, self._paused_port = self._successor(), self._daemon.port
        self._standbys[self._paused_port] = self._daemon.detach()
        self._set_endpoints()
        self._promote(successor)

    def resume(self) -> None:
        """Returns when the former leader has stepped down, and its last task has ended."""
        process, self._paused_port = self._standbys[self._paused_port], 0
        for pid in reversed(family.members(process.pid)):
            os.kill(pid, signal.SIGCONT)
        self._wait_for_workers(process)
        self._wait_for_redirects()
        self._wait_for_workers(process)
        self._set_endpoints()
        self._daemon.run_timers(1)

    def _set_endpoints(self) -> None:
        self._environment["HOLDFAST_ENDPOINT"] = ",".join(f"http://127.0.0.1:{port}" for port in self.ports if port != self._paused_port)

    def _successor(self) -> int:
        return self.ports[self.ports.index(self._daemon.port) - 1]

    def _promote(self, port: int) -> None:
        self._api.lease_candidate = f"127.0.0.1:{port}"
        self._advance_until(lambda patience_s: _get(port, "/v1/gc", patience_s).status == 200, "no replica takes over")
        self._daemon.attach(port, self._standbys.pop(port))
        self._wait_for_redirects()

    def _wait_for_redirects(self) -> None:
        leader = f'"127.0.0.1:{self._daemon.port}"'.encode()
        self._advance_until(lambda patience_s: all(leader in _get(port, "/v1/gc", patience_s).body for port in self._standbys if port != self._paused_port),
                            "a standby does not redirect to the leader")

    def _advance_until(self, condition: Callable[[float], bool], failure: str) -> None:
        """The pauses grow, so that a slow machine does not use up the session timeouts."""
        deadline, pause = time.monotonic() + programs.TIMEOUT_S, .004
        while not condition(20 * pause):
            is_alive = all(process.poll() is None for process in self._standbys.values())
            require(is_alive and time.monotonic() < deadline, f"{failure}: {(read(self._daemon.log) or b'').decode()[-600:]}")
            self._clock.advance(monotonic=3)
            time.sleep(pause)
            pause = min(pause * 1.2, 1)

    @staticmethod
    def _wait_for_workers(process: subprocess.Popen[bytes]) -> None:
        """A standby does not report its tasks. Waits until neither its worker threads nor the servers of this process run."""
        ignored = (f"/{process.pid}", f"/{threading.get_native_id()}")
        previous = None
        while True:
            workers = [path for path in family.threads(process.pid) if not path.endswith(ignored)]
            threads = workers + [path for path in glob.glob(f"/proc/{os.getpid()}/task/*") if not path.endswith(ignored)]
            times = [read(path + "/schedstat") for path in workers]
            if times == previous and not any(b") R " in (read(path + "/stat") or b"") for path in threads):
                return
            previous = times
            time.sleep(.01)
