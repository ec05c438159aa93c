"""Hosts as network namespaces on one bridge, and the packet-level faults between them."""
from __future__ import annotations

import contextlib
import ctypes
import itertools
import os
import re
import socket
import subprocess
from collections.abc import Iterator

from tests.lib.failure import Failure

CLONE_NEWNET = 0x40000000
SYS_PIDFD_GETFD = 438
#: The HA services and the test driver have addresses in 10.77.0.0/24, Flink's processes in this subnet.
FLINK_SUBNET = "10.77.1.0/24"
_LIBC = ctypes.CDLL(None, use_errno=True)

_TABLES = """
table ip faults {
    chain input { type filter hook input priority 0; }
    chain output { type filter hook output priority 0; }
}
table ip egress_rules {
    chain output { type filter hook output priority 0; }
}
"""


def _checked(result: int, what: str) -> int:
    if result < 0:
        raise Failure(f"{what} failed: {os.strerror(ctypes.get_errno())} (the fault tests require root)")
    return result


def _run(*command: str, stdin: str = "") -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failure(f"{' '.join(command)} failed: {done.stderr.strip()}")
    return done.stdout


def _ip(*commands: str) -> None:
    _run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")


def _current_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY | os.O_CLOEXEC)


@contextlib.contextmanager
def _namespace_restored() -> Iterator[None]:
    previous = _current_namespace()
    try:
        yield
    finally:
        _checked(_LIBC.setns(previous, CLONE_NEWNET), "setns")
        os.close(previous)


class Host:
    """One network namespace with one address. It has no default route."""

    def __init__(self, address: str, link: str) -> None:
        self.address = address
        self._link = link
        with _namespace_restored():
            _checked(_LIBC.unshare(CLONE_NEWNET), "unshare")
            self._namespace = _current_namespace()
        _ip(f"link add name {link} type veth peer name eth0 netns /proc/{os.getpid()}/fd/{self._namespace}",
            f"link set dev {link} master bridge0 up")
        with self.entered():
            _ip("link set dev lo up", f"address add {address}/16 dev eth0", "link set dev eth0 up")
        self.nft(_TABLES)

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Processes, threads and sockets that are created in this block belong to the host."""
        with _namespace_restored():
            _checked(_LIBC.setns(self._namespace, CLONE_NEWNET), "setns")
            yield

    def nft(self, script: str) -> None:
        with self.entered():
            _run("nft", "-f", "-", stdin=script + "\n")

    def drop(self, peer: str, incoming: bool = True, outgoing: bool = True) -> None:
        """Silently drops packets from or to an address or subnet until heal()."""
        self.nft(f"add rule ip faults input ip saddr {peer} drop\n" * incoming + f"add rule ip faults output ip daddr {peer} drop\n" * outgoing)

    def refuse(self, peer: str) -> None:
        """Connections to the peer fail as if its process were dead, until heal()."""
        self.nft(f"add rule ip faults output ip daddr {peer} tcp flags & (syn | ack) == syn reject with tcp reset")
        self.reset_connections(peer)

    def heal(self) -> None:
        self.nft("flush table ip faults")

    def deny_egress(self, peer: str) -> None:
        """Like a NetworkPolicy: the host cannot open connections to the peer, but still serves the peer's connections."""
        self.nft(f"add rule ip egress_rules output ip daddr {peer} tcp flags & (syn | ack) == syn drop")

    def set_link(self, up: bool) -> None:
        _ip(f"link set dev {self._link} {'up' if up else 'down'}")

    def _connections(self, peer: str, *flags: str) -> list[str]:
        with self.entered():
            return _run("ss", "-Htn", *flags, "state", "established", "dst", peer).splitlines()

    def count_connections(self, peer: str) -> int:
        return len(self._connections(peer))

    def reset_connections(self, peer: str) -> int:
        """Aborts all connections to `address` or `address:port`. Both ends see a reset. Returns their number."""
        return len(self._connections(peer, "--kill"))

    def close_connections(self, peer: str, pid: int) -> int:
        """Sends a FIN on each connection of a child process to the peer, while the process keeps running. Returns their number."""
        descriptors = re.findall(rf"pid={pid},fd=(\d+)", "\n".join(self._connections(peer, "--processes")))
        process = os.pidfd_open(pid)
        try:
            for descriptor in descriptors:
                copy = _checked(_LIBC.syscall(SYS_PIDFD_GETFD, process, int(descriptor), 0), "pidfd_getfd")
                with socket.socket(fileno=copy) as connection:
                    connection.shutdown(socket.SHUT_WR)
        finally:
            os.close(process)
        return len(descriptors)


class Network:
    """Moves the calling process into a new namespace that contains only a bridge, so no packet can leave the test."""

    def __init__(self) -> None:
        _checked(_LIBC.unshare(CLONE_NEWNET), "unshare")
        # A bridge without a fixed MAC address changes it whenever a port with a lower one is added.
        _ip("link set dev lo up", "link add name bridge0 address 02:00:00:00:00:01 type bridge", "address add 10.77.0.1/16 dev bridge0",
            "link set dev bridge0 up")
        self._numbers = itertools.count(2)

    def service_host(self) -> Host:
        return self._host(0)

    def flink_host(self) -> Host:
        return self._host(1)

    def _host(self, subnet: int) -> Host:
        number = next(self._numbers)
        return Host(f"10.77.{subnet}.{number}", f"veth{number}")
