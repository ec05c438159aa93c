"""A minimal HTTP/1.1 client and server for 127.0.0.1. A history makes hundreds of requests, and http.client is too slow for that."""
from __future__ import annotations

import contextlib
import io
import socket
import threading
import urllib.parse
from collections.abc import Callable, Mapping
from typing import NamedTuple

TIMEOUT_S = 120


class Request(NamedTuple):
    method: str
    path: str
    query: dict[str, str]
    headers: dict[str, str]  # names in lower case
    body: bytes


class Response(NamedTuple):
    status: int
    body: bytes = b""
    headers: Mapping[str, str] = {}


def _read_head(stream: io.BufferedReader) -> tuple[list[str], dict[str, str]]:
    """The words of the first line, and the headers."""
    end = stream.peek().find(b"\r\n\r\n")
    head = stream.read(end + 4) if end >= 0 else b""
    while not head.endswith(b"\r\n\r\n"):
        if not (line := stream.readline()):
            raise ConnectionResetError("the connection was closed")
        head += line
    first, *lines = head[:-4].decode().split("\r\n")
    return first.split(), {name.lower(): value.strip() for name, _, value in [line.partition(":") for line in lines]}


def _read_body(stream: io.BufferedReader, headers: Mapping[str, str]) -> bytes:
    if "chunked" in headers.get("transfer-encoding", ""):
        chunks = []
        while chunk := stream.read(int(stream.readline() or b"0", 16) + 2)[:-2]:
            chunks.append(chunk)
        return b"".join(chunks)
    size = int(headers.get("content-length", 0))
    body = stream.read(size)
    if len(body) < size:
        raise ConnectionResetError("the body is truncated")
    return body


def _head(first: str, headers: Mapping[str, object]) -> bytes:
    return "".join([first, "\r\n", *(f"{name}: {value}\r\n" for name, value in headers.items()), "\r\n"]).encode()


class Connection:
    def __init__(self, port: int) -> None:
        self._host = f"127.0.0.1:{port}"
        self._socket = socket.socket()
        self._socket.settimeout(TIMEOUT_S)
        self.input = self._socket.makefile("rb")
        try:
            self._socket.connect(("127.0.0.1", port))
        except OSError:
            self.close()
            raise

    def send(self, method: str, path: str, body: bytes = b"", headers: Mapping[str, str] | None = None) -> None:
        self._socket.sendall(_head(f"{method} {path} HTTP/1.1", {"Host": self._host, "Content-Length": len(body), **(headers or {})}) + body)

    def request(self, method: str, path: str, body: bytes = b"", headers: Mapping[str, str] | None = None) -> Response:
        self.send(method, path, body, headers)
        return self.receive()

    def receive(self) -> Response:
        first, received = _read_head(self.input)
        return Response(int(first[1]), _read_body(self.input, received), received)

    def close(self) -> None:
        self.input.close()
        self._socket.close()


class Server:
    """Calls `handle` for one request at a time. The optional hooks run outside that lock, so they may block or cause further requests.

    `before_request` may change the request's headers, or return a response that is sent instead of calling `handle`.
    `after_request` runs before the response is sent.
    """

    def __init__(self, handle: Callable[[Request], Response]) -> None:
        self.before_request: Callable[[Request], Response | None] | None = None
        self.after_request: Callable[[Request], None] | None = None
        self.requests = self.response_bytes = 0
        self._handle = handle
        self._lock = threading.Lock()
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=128)
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self._listener.accept()[0],), daemon=True).start()

    def serve(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as stream, contextlib.suppress(ConnectionError):
            while True:
                first, headers = _read_head(stream)
                if "expect" in headers:
                    connection.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
                path, _, query = first[1].partition("?")
                request = Request(first[0], urllib.parse.unquote(path), dict(urllib.parse.parse_qsl(query, True)), headers, _read_body(stream, headers))
                replacement = before(request) if (before := self.before_request) else None
                with self._lock:
                    response = replacement or self._handle(request)
                    self.requests += 1
                    self.response_bytes += len(response.body)
                if hook := self.after_request:
                    hook(request)
                head = _head(f"HTTP/1.1 {response.status} -", {"Content-Length": len(response.body), **response.headers})
                connection.sendall(head if request.method == "HEAD" else head + response.body)
