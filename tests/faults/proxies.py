"""Proxies between Flink and its peers: a service mesh sidecar, a relay that loses one response, and nginx."""
from __future__ import annotations

import contextlib
import re
import selectors
import socket
import ssl
import threading
from collections.abc import Callable
from pathlib import Path

from tests.faults.network import Host
from tests.lib.process import Process

INBOUND_PORT, OUTBOUND_PORT = 15006, 15001
#: Marks the relay's own connections, which must not be redirected to it again.
RELAY_MARK = 1
Address = tuple[str, int]


class Relay:
    """A transparent TCP proxy on a host. Like Istio's sidecar, it connects to the target only when the client's first bytes arrive."""

    def __init__(self, host: Host, port: int, target: Address, hook: str, match: str) -> None:
        self._target = target
        host.nft(f"add table ip relay\nadd chain ip relay {hook} {{ type nat hook {hook} priority -100; }}\n"
                 f"add rule ip relay {hook} {match} redirect to :{port}")
        with host.entered():
            self._listener = socket.create_server(("0.0.0.0", port), backlog=128)
            _spawn(self._accept)

    def _accept(self) -> None:
        while True:
            _spawn(self._serve, self._listener.accept()[0])

    def _serve(self, client: socket.socket) -> None:
        with client, socket.socket() as server, contextlib.suppress(OSError):
            if not client.recv(1, socket.MSG_PEEK):
                return
            server.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, RELAY_MARK)
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            server.connect(self._target)
            self._forward(client, server)

    def _forward(self, client: socket.socket, server: socket.socket) -> None:
        _copy_both_ways(client, server, lambda _: True, lambda _: True)


def _spawn(function: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


def _copy_both_ways(client: socket.socket, server: socket.socket, pass_request: Callable[[bytes], bool], pass_response: Callable[[bytes], bool]) -> None:
    """Until either side closes. One thread serves both directions, because a TLS socket must not be used by two."""
    peers = {client: (server, pass_request), server: (client, pass_response)}
    with selectors.DefaultSelector() as selector:
        for end in peers:
            selector.register(end, selectors.EVENT_READ, end)
        while True:
            for key, _ in selector.select():
                source, (target, passes) = key.data, peers[key.data]
                source.setblocking(False)
                try:
                    data = source.recv(65536)
                except ssl.SSLWantReadError:  # a TLS record without application data
                    continue
                finally:
                    source.setblocking(True)
                if not data:
                    return
                if passes(data):
                    target.sendall(data)


def _outbound(target: Address) -> str:
    return f"ip daddr {target[0]} tcp dport {target[1]} meta mark != {RELAY_MARK}"


def add_sidecar(host: Host, rpc_port: int, service: Address) -> None:
    """Proxies connections to the host's RPC port and from the host to the HA service. The sidecar outlives the host's process."""
    Relay(host, INBOUND_PORT, (host.address, rpc_port), "prerouting", f'iifname "eth0" tcp dport {rpc_port}')
    Relay(host, OUTBOUND_PORT, service, "output", _outbound(service))


class ResponseDropper(Relay):
    """Delivers one request to the HA service, discards the response, and then disconnects the host from the service."""

    def __init__(self, host: Host, service: Address, tls: tuple[ssl.SSLContext, ssl.SSLContext] | None) -> None:
        """tls: the server and client contexts with which to read a TLS connection."""
        self.dropped = threading.Event()
        self._host, self._tls = host, tls
        self._request: re.Pattern[bytes] | None = None
        super().__init__(host, OUTBOUND_PORT, service, "output", _outbound(service))

    def arm(self, request: bytes) -> None:
        self._request = re.compile(request, re.DOTALL)

    def _forward(self, client: socket.socket, server: socket.socket) -> None:
        matched = False

        def pass_request(data: bytes) -> bool:
            nonlocal matched
            if self._request and self._request.search(data):
                self._request, matched = None, True
            return True

        def pass_response(_: bytes) -> bool:
            if matched and not self.dropped.is_set():
                self._host.drop(self._target[0])
                self.dropped.set()
            return not matched

        with contextlib.ExitStack() as stack:
            if self._tls:
                client = stack.enter_context(self._tls[0].wrap_socket(client, server_side=True))
                server = stack.enter_context(self._tls[1].wrap_socket(server, server_hostname=self._target[0]))
            _copy_both_ways(client, server, pass_request, pass_response)


class Gateway:
    """nginx in front of one HTTP endpoint. It returns 502 while that endpoint refuses connections."""

    PORT = 8080

    def __init__(self, host: Host, work: Path, upstream: str) -> None:
        self.host = host
        self.url = f"http://{host.address}:{self.PORT}"
        work.mkdir()
        self._access_log = work / "access.log"
        temporary = " ".join(f"{kind}_temp_path {work}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (work / "nginx.conf").write_text(
            f"daemon off; master_process off; user root; pid {work}/pid; error_log stderr; events {{}}\n"
            f"http {{ access_log {self._access_log}; {temporary} client_max_body_size 0;\n"
            f"  server {{ listen {self.PORT}; location / {{ proxy_pass {upstream}; proxy_http_version 1.1; proxy_buffering off; }} }} }}\n", "utf-8")
        self.process = Process("nginx", ["nginx", "-e", "stderr", "-p", work, "-c", work / "nginx.conf"], work / "nginx.log")
        with host.entered():
            self.process.start()

    def bad_gateway_responses(self) -> int:
        return self._access_log.read_text("utf-8").count('" 502 ')
