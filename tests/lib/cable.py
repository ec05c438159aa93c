"""A cable between a server on this machine and its clients, which can be cut while both live on."""
import os
import socket
import struct
import threading
import time
from pathlib import Path

_RESET = struct.pack("ii", 1, 0)  # SO_LINGER: closing sends a reset


def ports_of(pid):
    """The local ports of a process's TCP connections."""
    sockets = set()
    for entry in Path(f"/proc/{pid}/fd").iterdir():
        try:
            sockets.add(os.readlink(entry))
        except FileNotFoundError:  # closed meanwhile
            continue
    lines = [line.split() for table in ("tcp", "tcp6") for line in Path(f"/proc/{pid}/net/{table}").read_text("ascii").splitlines()[1:]]
    return {int(fields[1].rsplit(":", 1)[1], 16) for fields in lines if f"socket:[{fields[9]}]" in sockets}


class Cable:
    """Passes connections on to a port of this machine. `mark` is counted where the server says it."""

    def __init__(self, port, mark):
        self.marks = 0
        self._to = port
        self._mark = mark
        self._pairs = {}  # the client's port -> both ends
        self._active_at = {}  # the client's port -> the time of the last traffic
        self._is_cut = False
        self._passes = threading.Event()
        self._passes.set()
        self._mutex = threading.Lock()
        self._server = socket.create_server(("127.0.0.1", 0))
        self.port = self._server.getsockname()[1]
        threading.Thread(target=self._accept, name="cable", daemon=True).start()

    def ports(self):
        """The client ports of the open connections."""
        with self._mutex:
            return set(self._pairs)

    def longest_idle_s(self):
        """The time since the last traffic on the least active open connection."""
        return max((time.monotonic() - self._active_at[port] for port in self.ports()), default=0)

    def cut(self, ports):
        """Resets the connections from these ports, on both sides, and new ones until it is mended; how many those were."""
        self._is_cut = True
        return sum(self._close(port) for port in ports)

    def mend(self):
        self._is_cut = False
        self._passes.set()

    def silence(self):
        """Nothing passes until it is mended, and neither side is told: what is sent meanwhile arrives late."""
        self._passes.clear()

    def close(self):
        self._server.shutdown(socket.SHUT_RDWR)
        self._server.close()
        self._passes.set()
        self.cut(list(self._pairs))

    def _accept(self):
        while True:
            try:
                client, address = self._server.accept()
            except OSError:  # closed
                return
            if self._is_cut:
                client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET)
                client.close()
                continue
            pair = (client, socket.create_connection(("127.0.0.1", self._to)))
            for end in pair:  # before another thread can close it
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self._mutex:
                self._pairs[address[1]] = pair
                self._active_at[address[1]] = time.monotonic()
            for source, target in (pair, pair[::-1]):
                threading.Thread(target=self._pass_on, args=(source, target, address[1]), daemon=True).start()

    def _pass_on(self, source, target, port):
        before = b""
        try:
            while data := self._receive(source):
                target.sendall(data)
                self._active_at[port] = time.monotonic()
                self.marks += (before + data).count(self._mark)
                before = data[1 - len(self._mark):]
        except OSError:
            pass
        self._close(port)

    def _receive(self, source):
        data = source.recv(65536)
        self._passes.wait()
        return data

    def _close(self, port):
        with self._mutex:
            pair = self._pairs.pop(port, ())
        for end in pair:
            end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET)
            try:
                end.shutdown(socket.SHUT_RD)  # wakes the thread that waits for bytes: the socket is closed after it
            except OSError:  # the other side was first
                pass
            end.close()
        return bool(pair)
