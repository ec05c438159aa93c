"""A strict Azure Blob service, for what Azurite lacks: tokens, throttling, hierarchical namespaces and pending copies.

It also serves the token endpoints of Microsoft Entra ID and of managed identities. It follows Microsoft's documentation and has
not been compared with the real service. Tests inspect and change its state directly.
"""
from __future__ import annotations

import base64
import bisect
import collections
import email.utils
import hashlib
import hmac
import http.server
import json
import re
import secrets
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import parse_qsl, quote, unquote, urlsplit
from xml.sax.saxutils import escape

from tests.lib.azurite import shared_key

Response = tuple[int, dict[str, str], bytes]
TENANT, CLIENT_ID, CLIENT_SECRET, FEDERATED_TOKEN, IDENTITY_HEADER = "tenant-1", "client-1", "s3cr3t~+&=", "eyJ.federated", "header-1"
_NOT_XML = re.compile("[\x00-\x1f\ufffe\uffff]")


class Refusal(Exception):
    def __init__(self, status: int, code: str) -> None:
        super().__init__(code)
        self.status, self.code = status, code


@dataclass
class Request:
    method: str
    target: str
    headers: dict[str, str]
    body: bytes = b""

    @property
    def path(self) -> str:
        return unquote(self.target.partition("?")[0])

    @property
    def query(self) -> dict[str, str]:
        return dict(parse_qsl(self.target.partition("?")[2], keep_blank_values=True))


@dataclass
class Blob:
    body: bytes = b""
    is_folder: bool = False
    written: float = field(default_factory=time.time)
    etag: str = field(default_factory=lambda: f'"0x{secrets.token_hex(8).upper()}"')
    scope: str = ""  # the encryption scope
    tier: str = "Hot"
    copy: dict[str, str] = field(default_factory=dict)  # the x-ms-copy-* headers
    pending: tuple[list[str], bytes] | None = None  # the statuses that later polls see, and the content after a success


class AzureServer:
    """One account with one container."""

    account, container = "acme", "flink"
    key = base64.b64encode(bytes(range(64))).decode()
    sas = "sv=2021-08-06&sp=rcwdl&se=2099-01-01T00%3A00%3A00Z&sig=c2ln%2Bbg%3D"

    def __init__(self, hierarchical: bool = False) -> None:
        self.hierarchical = hierarchical
        self.blobs: dict[str, Blob] = {}
        self.blocks: dict[str, dict[str, bytes]] = collections.defaultdict(dict)  # uncommitted, and shared by all writers
        self.block_scopes: dict[str, str] = {}
        self.tokens: dict[str, float] = {}  # with their expiry
        self.token_seconds = 3600
        self.issued: list[str] = []  # the source of each token
        self.calls: collections.Counter[str] = collections.Counter()
        self.listed = 0  # entries in all listings
        self.page_max = 5000
        self.copy_statuses: list[list[str]] = []  # for each of the next copies: the status of its response, and of each poll
        self.retention_days = 0
        self.ignores_conditions = False
        self.has_batches = True
        self.fault: Callable[[Request], None] = lambda request: None  # may raise a Refusal
        self.lock = threading.RLock()
        self._names: list[str] = []  # in the order of listings
        self._http = _Server(self)
        self.port = self._http.server_address[1]
        self.url = f"http://127.0.0.1:{self.port}"

    def start(self) -> AzureServer:
        threading.Thread(target=self._http.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def stop(self) -> None:
        self._http.shutdown()
        self._http.server_close()

    def uri(self, path: str, scheme: str = "abfss") -> str:
        return f"{scheme}://{self.container}@{self.account}.{'dfs' if scheme.startswith('abfs') else 'blob'}.core.windows.net/{path}"

    def address(self) -> dict[str, str]:
        """The settings without credentials. Every URL that Holdfast may call is this server's."""
        return {"azure.account": self.account, "azure.endpoint": self.url, "azure.authority-host": self.url, "azure.metadata-endpoint": self.url}

    def settings(self) -> dict[str, str]:
        return {**self.address(), "azure.account-key": self.key}

    # ------------------------------------------------------------------------------ state

    def put(self, name: str, blob: Blob) -> Blob:
        with self.lock:
            parent = name.rpartition("/")[0]
            if self.hierarchical and parent and parent not in self.blobs:
                self.put(parent, Blob(is_folder=True))
            if name not in self.blobs:
                bisect.insort(self._names, name, key=self._order)
            self.blobs[name] = blob
        return blob

    def remove(self, name: str) -> None:
        with self.lock:
            del self.blobs[name]
            del self._names[bisect.bisect_left(self._names, self._order(name), key=self._order)]

    def _order(self, name: str) -> bytes:
        return name.encode().replace(b"/", b"\0") if self.hierarchical else name.encode()

    # ------------------------------------------------------------------------------ requests

    def respond(self, request: Request, is_part: bool = False) -> Response:
        try:
            with self.lock:
                self.fault(request)
                if request.path.endswith("/token"):
                    return self._token(request)
                if ("x-ms-version" in request.headers) == is_part:
                    raise Refusal(400, "InvalidHeaderValue")
                self._authorize(request)
                return self._route(request, is_part)
        except Refusal as refusal:
            text = (f'\ufeff<?xml version="1.0" encoding="utf-8"?><Error><Code>{refusal.code}</Code>'
                    "<Message>Refused.\nRequestId:0\nTime:0</Message></Error>")
            return refusal.status, {"x-ms-error-code": refusal.code}, text.encode()

    def _token(self, request: Request) -> Response:
        form, query = dict(parse_qsl(request.body.decode())), request.query
        entra = {"grant_type": "client_credentials", "scope": "https://storage.azure.com/.default", "client_id": CLIENT_ID}
        assertion = {"client_assertion": FEDERATED_TOKEN, "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"}
        is_entra = (request.method, request.path) == ("POST", f"/{TENANT}/oauth2/v2.0/token")
        is_managed = request.method == "GET" and query.get("resource") == "https://storage.azure.com/" and query.get("client_id", CLIENT_ID) == CLIENT_ID
        token, expires = secrets.token_urlsafe(1500), time.time() + self.token_seconds
        sources: dict[str, tuple[bool, dict[str, Any]]] = {
            "workload-identity": (is_entra and form == {**entra, **assertion}, {"expires_in": self.token_seconds}),
            "client-secret": (is_entra and form == {**entra, "client_secret": CLIENT_SECRET}, {"expires_in": self.token_seconds}),
            "instance": (is_managed and request.path == "/metadata/identity/oauth2/token" and request.headers.get("metadata") == "true",
                         {"expires_in": str(self.token_seconds)}),
            "app-service": (is_managed and request.path == "/msi/token" and request.headers.get("x-identity-header") == IDENTITY_HEADER,
                            {"expires_on": str(int(expires))})}
        for source, (is_valid, expiry) in sources.items():
            if is_valid:
                self.tokens[token] = expires
                self.issued.append(source)
                return 200, {}, json.dumps({"token_type": "Bearer", "access_token": token, **expiry}).encode()
        error = ("invalid_client", "AADSTS700024: The credential has expired.\r\nTrace ID: 0") if is_entra else ("invalid_request", "Identity not found")
        return 400, {}, json.dumps(dict(zip(("error", "error_description"), error))).encode()

    def _authorize(self, request: Request) -> None:
        given = request.headers.get("authorization", "")
        if given.startswith("Bearer "):
            if self.tokens.get(given[7:], 0) < time.time():
                raise Refusal(401, "InvalidAuthenticationInfo")
        elif given:
            sent = email.utils.parsedate_to_datetime(request.headers["x-ms-date"]).timestamp()
            if given != shared_key(self.account, self.key, request.method, request.target, request.headers) or abs(sent - time.time()) > 900:
                raise Refusal(403, "AuthenticationFailed")
        elif "sig" not in request.query:
            raise Refusal(401, "NoAuthenticationInformation")
        elif not request.target.endswith(self.sas):
            raise Refusal(403, "AuthenticationFailed")

    def _route(self, request: Request, is_part: bool) -> Response:
        container, _, name = request.path[1:].partition("/")
        query = request.query
        call = query.get("comp") or ("copy" if "x-ms-copy-source" in request.headers else request.method)
        self.calls[call + " in a batch" * is_part] += 1
        if (request.path, query.get("restype"), call) == ("/", "service", "properties"):
            policy = f"<Enabled>true</Enabled><Days>{self.retention_days}</Days>" if self.retention_days else "<Enabled>false</Enabled>"
            return 200, {}, f"<StorageServiceProperties><DeleteRetentionPolicy>{policy}</DeleteRetentionPolicy></StorageServiceProperties>".encode()
        if container != self.container:
            raise Refusal(404, "ContainerNotFound")
        if not name and query.get("restype") == "container" and (request.method, call) in (("GET", "list"), ("POST", "batch")):
            return self._list(query) if call == "list" else self._batch(request)
        if name and request.method == "PUT":
            return self._write(request, name, call)
        if name and call in ("GET", "HEAD", "DELETE"):
            if name not in self.blobs:
                raise Refusal(404, "BlobNotFound")
            return self._delete(request, name) if call == "DELETE" else self._read(request, self.blobs[name])
        raise Refusal(400, "InvalidUri")

    def _write(self, request: Request, name: str, call: str) -> Response:
        if "content-length" not in request.headers:
            raise Refusal(411, "MissingContentLengthHeader")
        if call == "block":
            block = request.query["blockid"]
            if len(base64.b64decode(block, validate=True)) > 64 or any(len(other) != len(block) for other in self.blocks[name]):
                raise Refusal(400, "InvalidBlobOrBlock")
            self.blocks[name][block] = self._source_range(request) if "x-ms-copy-source" in request.headers else request.body
            self.block_scopes[block] = request.headers.get("x-ms-encryption-scope", "")
            return 201, {}, b""
        if request.headers.get("if-none-match") == "*" and name in self.blobs and not self.ignores_conditions:
            raise Refusal(*secrets.choice(((409, "BlobAlreadyExists"), (412, "ConditionNotMet"))))
        if call == "copy":
            return self._copy(request, name)
        body, scope = request.body, request.headers.get("x-ms-encryption-scope", "")
        if call == "blocklist":
            wanted = re.findall("<Latest>(.*?)</Latest>", body.decode())
            if not set(wanted) <= set(self.blocks[name]):
                raise Refusal(400, "InvalidBlockList")
            if any(self.block_scopes[block] != scope for block in wanted):
                raise Refusal(409, "BlobUsesCustomerSpecifiedEncryption")
            body = b"".join(self.blocks[name][block] for block in wanted)
        elif request.headers.get("x-ms-blob-type") != "BlockBlob":
            raise Refusal(400, "MissingRequiredHeader")
        self.blocks.pop(name, None)
        return 201, {"etag": self.put(name, Blob(body, scope=scope)).etag}, b""

    def _source_range(self, request: Request) -> bytes:
        """Put Block From URL. The request's own authorization does not cover the source."""
        source = urlsplit(request.headers["x-ms-copy-source"])
        path, sas = unquote(source.path), dict(parse_qsl(source.query))
        fields = ("sp", "st", "se", "resource", "si", "sip", "spr", "sv", "sr", "snapshot", "ses", "rscc", "rscd", "rsce", "rscl", "rsct")
        signed = "\n".join({**sas, "resource": f"/blob/{self.account}{path}"}.get(name, "") for name in fields)
        if not (source.query == self.sas or request.headers.get("x-ms-copy-source-authorization", "").removeprefix("Bearer ") in self.tokens
                or sas.get("sig") == base64.b64encode(hmac.digest(base64.b64decode(self.key), signed.encode(), "sha256")).decode()):
            raise Refusal(401, "CannotVerifyCopySource")
        original = self.blobs.get(path.removeprefix(f"/{self.container}/"))
        if original is None:
            raise Refusal(404, "CannotVerifyCopySource")
        if request.headers.get("x-ms-source-if-match", original.etag) != original.etag:
            raise Refusal(412, "CannotVerifyCopySource")
        first, last = map(int, request.headers["x-ms-source-range"].removeprefix("bytes=").split("-"))
        if request.body or not first <= last < len(original.body):
            raise Refusal(416, "InvalidRange")
        return original.body[first:last + 1]

    def _copy(self, request: Request, name: str) -> Response:
        """The target has no encryption scope, whatever the source or the request has."""
        source = urlsplit(request.headers["x-ms-copy-source"])
        if "authorization" not in request.headers and source.query != self.sas:
            raise Refusal(401, "CannotVerifyCopySource")
        original = self.blobs.get(unquote(source.path).removeprefix(f"/{self.container}/"))
        if original is None:
            raise Refusal(404, "CannotVerifyCopySource")
        statuses = self.copy_statuses.pop(0) if self.copy_statuses else ["success"]
        blob = self.put(name, Blob(copy={"x-ms-copy-id": secrets.token_hex(16)}, pending=(list(statuses), original.body)))
        self._advance_copy(blob)
        return 202, {"etag": blob.etag, **blob.copy}, b""

    @staticmethod
    def _advance_copy(blob: Blob) -> None:
        if blob.pending and blob.pending[0]:
            statuses, content = blob.pending
            blob.copy.update({"x-ms-copy-status": statuses.pop(0), "x-ms-copy-progress": f"{1000 - len(statuses)}/1000"})
            blob.body = content if blob.copy["x-ms-copy-status"] == "success" else b""

    def _read(self, request: Request, blob: Blob) -> Response:
        self._advance_copy(blob)
        headers = {"etag": blob.etag, **blob.copy, **({"x-ms-meta-hdi_isfolder": "true"} if blob.is_folder else {})}
        if blob.scope:
            headers["x-ms-encryption-scope"] = blob.scope
        if blob.tier == "Archive" and request.method == "GET":
            raise Refusal(409, "BlobArchived")
        if "range" not in request.headers:
            return 200, headers, blob.body
        first, last = map(int, request.headers["range"].removeprefix("bytes=").split("-"))
        if first >= len(blob.body):
            raise Refusal(416, "InvalidRange")
        piece = blob.body[first:last + 1]
        return 206, {**headers, "content-range": f"bytes {first}-{first + len(piece) - 1}/{len(blob.body)}"}, piece

    def _delete(self, request: Request, name: str) -> Response:
        if request.headers.get("if-match", self.blobs[name].etag) != self.blobs[name].etag:
            raise Refusal(412, "ConditionNotMet")
        if self.hierarchical and self.blobs[name].is_folder and any(other.startswith(name + "/") for other in self.blobs):
            raise Refusal(409, "DirectoryIsNotEmpty")
        self.remove(name)
        return 202, {}, b""

    def _batch(self, request: Request) -> Response:
        if not self.has_batches:
            raise Refusal(400, "FeatureNotYetSupportedForHierarchicalNamespaceAccounts")
        boundary = request.headers["content-type"].removeprefix("multipart/mixed; boundary=")
        _, *parts, end = request.body.decode().split(f"--{boundary}")
        if not 0 < len(parts) <= 256 or end.strip() != "--":
            raise Refusal(400, "InvalidInput")
        out = []
        for part in parts:
            envelope, _, inner = part.strip().partition("\r\n\r\n")
            line, *lines = inner.split("\r\n")
            method, target, _ = line.split(" ")
            status, headers, body = self.respond(Request(method, target, _headers(lines)), is_part=True)
            out.append(f"--batchresponse_1\r\nContent-Type: application/http\r\nContent-ID: {_headers(envelope.splitlines())['content-id']}\r\n\r\n"
                       f"HTTP/1.1 {status} Status\r\n{''.join(f'{key}: {value}{chr(13)}{chr(10)}' for key, value in headers.items())}\r\n{body.decode()}\r\n")
        return 202, {"content-type": "multipart/mixed; boundary=batchresponse_1"}, ("".join(reversed(out)) + "--batchresponse_1--\r\n").encode()

    def _list(self, query: dict[str, str]) -> Response:
        prefix, names = query.get("prefix", ""), self._names
        start = base64.b64decode(query["marker"].removeprefix("2!")) if "marker" in query else self._order(prefix)
        at = bisect.bisect_left(names, start, key=self._order)
        entries: list[str] = []
        while at < len(names) and names[at].startswith(prefix):
            name = names[at]
            if len(entries) == min(int(query.get("maxresults", 5000)), self.page_max):
                break
            directory, slash, _ = name[len(prefix):].partition("/")
            if "delimiter" in query and (slash or (self.hierarchical and self.blobs[name].is_folder)):
                entries.append(f"<BlobPrefix>{_name(f'{prefix}{directory}/')}</BlobPrefix>")
                at = bisect.bisect_left(names, self._order(f"{prefix}{directory}/") + b"\xff", key=self._order)
            else:
                entries.append(self._entry(name, query.get("include") == "metadata"))
                at += 1
        has_more = at < len(names) and names[at].startswith(prefix)
        marker = "2!" + base64.b64encode(self._order(names[at])).decode() if has_more else ""
        self.listed += len(entries)
        return 200, {}, (f'\ufeff<?xml version="1.0" encoding="utf-8"?><EnumerationResults ContainerName="{self.container}">'
                         f"<Blobs>{''.join(entries)}</Blobs><NextMarker>{marker}</NextMarker></EnumerationResults>").encode()

    def _entry(self, name: str, with_metadata: bool) -> str:
        blob = self.blobs[name]
        kind = f"<ResourceType>{'directory' if blob.is_folder else 'file'}</ResourceType>" * self.hierarchical
        metadata = "<Metadata><hdi_isfolder>true</hdi_isfolder></Metadata>" * (blob.is_folder and with_metadata)
        md5 = base64.b64encode(hashlib.md5(blob.body, usedforsecurity=False).digest()).decode() if len(blob.body) <= 1 << 20 else ""  # larger ones have blocks
        return (f"<Blob>{_name(name)}<Properties><Last-Modified>{email.utils.formatdate(blob.written, usegmt=True)}</Last-Modified>"
                f"{kind}<Content-Length>{len(blob.body)}</Content-Length><Content-MD5>{md5}</Content-MD5><AccessTier>{blob.tier}</AccessTier></Properties>{metadata}</Blob>")


def _name(name: str) -> str:
    return f'<Name Encoded="true">{quote(name)}</Name>' if _NOT_XML.search(name) else f"<Name>{escape(name)}</Name>"


def _headers(lines: list[str]) -> dict[str, str]:
    return {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}


class _Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, service: AzureServer) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.service = service

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exc_info()[1], ConnectionError):  # tests kill clients
            super().handle_error(request, client_address)


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: _Server

    def serve(self) -> None:
        headers = {name.lower(): value for name, value in self.headers.items()}
        size = int(headers.get("content-length", 0))
        request = Request(self.command, self.path, headers, self.rfile.read(size))
        if len(request.body) < size:
            raise ConnectionError("the request was cut off")
        status, fields, body = self.server.service.respond(request)
        head = "".join(f"{name}: {value}\r\n" for name, value in {**fields, "content-length": str(len(body)), "x-ms-request-id": "0"}.items())
        self.wfile.write(f"HTTP/1.1 {status} Status\r\n{head}\r\n".encode() + (b"" if self.command == "HEAD" else body))

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve
