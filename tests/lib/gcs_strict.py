"""A strict model of the Cloud Storage JSON API, written from its documentation, for what fake-gcs-server lacks: tokens,
throttling, hierarchical namespaces, conditions on copies and deletions, checksums, KMS keys, Requester Pays and soft delete.

A request that the real service would reject as malformed is recorded in `violations`.
"""
import base64
import collections
import datetime
import hashlib
import itertools
import json
import re
import secrets
import threading
import time
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit

CHUNK_UNIT = 256 << 10
CHECKED_BYTES_MAX = 1 << 20  # CRC32C is slow in Python
BATCH_MAX = 100
_GENERATIONS = itertools.count(1)


def _crc_entry(value):
    for _ in range(8):
        value = (value >> 1) ^ (0x82f63b78 if value & 1 else 0)
    return value


_CRC_TABLE = [_crc_entry(value) for value in range(256)]


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc = (crc >> 8) ^ _CRC_TABLE[(crc ^ byte) & 0xff]
    return base64.b64encode((crc ^ 0xffffffff).to_bytes(4, "big")).decode()


class Refusal(Exception):
    def __init__(self, code, reason, message):
        super().__init__(message)
        self.code, self.reason = code, reason

    def response(self, as_text=False):
        if as_text:
            return self.code, {"Content-Type": "text/html"}, str(self).encode()
        return self.code, {}, {"error": {"code": self.code, "message": str(self), "errors": [{"reason": self.reason, "message": str(self)}]}}


@dataclass
class Object:
    body: bytes
    key: str = ""
    created: float = field(default_factory=time.time)
    generation: int = field(default_factory=lambda: next(_GENERATIONS))


@dataclass
class Request:
    method: str
    path: str
    query: dict
    headers: dict  # names in lower case
    body: bytes


def select(document, fields):
    """The partial response for the parameter `fields`."""
    chosen = {}
    for name, inner in re.findall(r"(\w+)(?:\(([^)]*)\))?", fields):
        if name in document:
            chosen[name] = [select(item, inner) for item in document[name]] if inner else document[name]
    return chosen


class LoopbackServer:
    """Calls `respond(request)`, which returns (status, headers, bytes or JSON), for one request at a time."""

    def __init__(self):
        self.lock = threading.Lock()
        outer = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def serve(self):
                url, size = urlsplit(self.path), int(self.headers.get("Content-Length", 0))
                request = Request(self.command, url.path, dict(parse_qsl(url.query, keep_blank_values=True)),
                                  {name.lower(): value for name, value in self.headers.items()}, self.rfile.read(size))
                if len(request.body) != size:
                    raise ConnectionError("the request is incomplete")
                with outer.lock:
                    code, headers, body = outer.respond(request)
                body = body if isinstance(body, bytes) else json.dumps(body).encode()
                self.send_response(code)
                for name, value in {**headers, "Content-Length": len(body)}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_POST = do_PUT = do_DELETE = serve

            def handle(self):
                try:
                    super().handle()
                except ConnectionError:
                    pass

            def log_message(self, *_):
                pass

        class Server(ThreadingHTTPServer):
            request_queue_size = 256

        self._server = Server(("127.0.0.1", 0), Handler)
        self.port = self._server.server_port
        self.endpoint = f"http://127.0.0.1:{self.port}"

    def respond(self, request):
        raise NotImplementedError

    def start(self):
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def stop(self):
        self._server.shutdown()
        self._server.server_close()


class StrictGcs(LoopbackServer):
    """One bucket. It is also the metadata server that issues its token."""

    bucket = "holdfast"

    def __init__(self):
        super().__init__()
        self.objects, self.uploads, self.violations = {}, {}, []
        self.counts = collections.Counter()  # HTTP requests by call
        self.observe = lambda call, request: None
        self.tokens = {"metadata-token"}
        self.denied = set()  # calls that the credentials may not make
        self.faults = collections.defaultdict(list)  # call: the Refusals of its next requests
        self.ignores_conditions = False
        self.write_interval_s = 0  # between attempts to write one name
        self.folders = None  # a set in a bucket with a hierarchical namespace, where folders outlive their objects
        self.page_size = 1000
        self.rewrite_bytes = 4 << 20  # per request
        self.short_chunks = 0  # so many chunks are only half persisted
        self.checked_bytes_max = CHECKED_BYTES_MAX
        self.default_key = ""
        self.payer = None  # the project that requests must name
        self.soft_delete_s = 0
        self.is_versioned = False
        self._written = {}

    def settings(self):
        return {"gcs.endpoint": self.endpoint, "gcs.credentials": "metadata", "gcs.metadata-endpoint": self.endpoint}

    def put(self, name, body, **more):
        self.objects[name] = Object(body, **more)
        if self.folders is not None:
            self.folders.update(name[:slash.end()] for slash in re.finditer("/", name))

    # ------------------------------------------------------------------ routing

    def respond(self, request):
        if request.path.startswith("/computeMetadata/") and request.headers.get("metadata-flavor") == "Google":
            return 200, {}, {"access_token": "metadata-token", "expires_in": 3600, "token_type": "Bearer"}
        return self._dispatch(request, is_part=False)

    def _route(self, request):
        one = r"/b/([^/]+)/o/([^/]+)"
        for method, pattern, call in (
                ("POST", "/batch/storage/v1", "batch"), ("GET", r"/storage/v1/b/([^/]+)", "bucket"), ("GET", r"/storage/v1/b/([^/]+)/o", "list"),
                ("GET", f"/storage/v1{one}", "stat"), ("GET", f"/download/storage/v1{one}", "read"), ("DELETE", f"/storage/v1{one}", "delete"),
                ("POST", f"/storage/v1{one}/rewriteTo{one}", "rewrite"), ("POST", r"/upload/storage/v1/b/([^/]+)/o", "insert"),
                ("PUT", r"/upload/storage/v1/b/([^/]+)/o", "chunk"), ("DELETE", r"/upload/storage/v1/b/([^/]+)/o", "cancel")):
            if method == request.method and (found := re.fullmatch(pattern, request.path)):
                return call, [unquote(part) for part in found.groups()]
        raise self._violation(f"unknown request {request.method} {request.path}")

    def _dispatch(self, request, is_part):
        call = None
        try:
            call, parts = self._route(request)
            self.counts[call] += not is_part
            self.observe(call, request)
            if request.headers.get("authorization", "").removeprefix("Bearer ") not in self.tokens:
                raise Refusal(401, "authError", "Invalid Credentials")
            if self.faults[call]:
                raise self.faults[call].pop(0)
            if any(bucket != self.bucket for bucket in parts[::2]):
                raise Refusal(404, "notFound", "The specified bucket does not exist.")
            if call in self.denied:
                raise Refusal(403, "forbidden", "The caller does not have access to the Google Cloud Storage bucket.")
            if self.payer and call != "batch" and request.query.get("userProject") != self.payer:
                raise Refusal(400, "required", "Bucket is a requester pays bucket but no user project provided.")
            code, headers, body = getattr(self, "_" + call)(request, *parts[1::2])
            return code, headers, select(body, request.query["fields"]) if isinstance(body, dict) and "fields" in request.query else body
        except Refusal as refusal:
            return refusal.response(as_text=call == "read")

    def _violation(self, text):
        self.violations.append(text)
        return Refusal(400, "invalid", text)

    def _find(self, name):
        if name not in self.objects:
            raise Refusal(404, "notFound", f"No such object: {self.bucket}/{name}")
        return self.objects[name]

    def _describe(self, name):
        found = self.objects[name]
        created = datetime.datetime.fromtimestamp(found.created, datetime.timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        return {"kind": "storage#object", "name": name, "size": str(len(found.body)), "generation": str(found.generation), "timeCreated": created,
                "md5Hash": base64.b64encode(hashlib.md5(found.body, usedforsecurity=False).digest()).decode(),
                "updated": "2099-01-01T00:00:00.000Z", **({"kmsKeyName": f"{found.key}/cryptoKeyVersions/3"} if found.key else {})}

    def _check(self, name, query):
        """The rate limit comes before the condition, which is the worse order for a client."""
        if self.write_interval_s:
            if time.monotonic() < self._written.get(name, 0) + self.write_interval_s:
                self.counts["throttled"] += 1
                raise Refusal(429, "rateLimitExceeded", f"The object {name} exceeded the rate limit for object mutation operations.")
            self._written[name] = time.monotonic()
        generation = self.objects[name].generation if name in self.objects else 0
        if int(query.get("ifGenerationMatch", generation)) != generation and not self.ignores_conditions:
            raise Refusal(412, "conditionNotMet", "At least one of the pre-conditions you specified did not hold.")

    def _store(self, name, body, query, request):
        if not request.headers.get("x-goog-hash") or "ifGenerationMatch" not in query:
            raise self._violation(f"{name} is written without a checksum or a condition")
        if len(body) <= self.checked_bytes_max and request.headers["x-goog-hash"] != f"crc32c={crc32c(body)}":
            raise self._violation(f"the checksum of {name} is wrong")
        self._check(name, query)
        self.put(name, body, key=query.get("kmsKeyName", self.default_key))
        return 200, {}, self._describe(name)

    # -------------------------------------------------------------------- calls

    def _bucket(self, _request):
        return 200, {}, {"kind": "storage#bucket", "name": self.bucket, "softDeletePolicy": {"retentionDurationSeconds": str(self.soft_delete_s)},
                         "versioning": {"enabled": self.is_versioned}, "hierarchicalNamespace": {"enabled": self.folders is not None}}

    def _list(self, request):
        query = request.query
        prefix, is_shallow = query.get("prefix", ""), query.get("delimiter") == "/"
        entries = set()
        for name in [*self.objects, *(self.folders or () if is_shallow else ())]:
            if name.startswith(prefix) and name >= query.get("startOffset", ""):
                slash = name.find("/", len(prefix)) if is_shallow else -1
                if slash >= 0 or name in self.objects:
                    entries.add((name[:slash + 1], True) if slash >= 0 else (name, False))
        start = base64.b64decode(query.get("pageToken", "")).decode()
        rest, size = sorted(entry for entry in entries if entry[0] >= start), min(self.page_size, int(query.get("maxResults", 1000)))
        page = {"kind": "storage#objects", "items": [self._describe(name) for name, is_prefix in rest[:size] if not is_prefix],
                "prefixes": [name for name, is_prefix in rest[:size] if is_prefix],
                "nextPageToken": base64.b64encode(rest[size][0].encode()).decode() if len(rest) > size else ""}
        return 200, {}, {key: value for key, value in page.items() if value}

    def _stat(self, _request, name):
        self._find(name)
        return 200, {}, self._describe(name)

    def _read(self, request, name):
        body = self._find(name).body
        first, last = map(int, re.fullmatch(r"bytes=(\d+)-(\d+)", request.headers["range"]).groups())
        if first >= len(body):
            raise Refusal(416, "requestedRangeNotSatisfiable", "Request range not satisfiable")
        return 206, {"Content-Range": f"bytes {first}-{min(last, len(body) - 1)}/{len(body)}"}, body[first:last + 1]

    def _delete(self, request, name):
        self._find(name)
        self._check(name, request.query)
        del self.objects[name]
        return 204, {}, b""

    def _rewrite(self, request, source, target):
        body, key = self._find(source).body, request.query.get("destinationKmsKeyName", self.default_key)
        if "/cryptoKeyVersions/" in key:
            raise self._violation("destinationKmsKeyName names a version")
        done = int(request.query.get("rewriteToken", "+0")) + self.rewrite_bytes
        if done < len(body):
            return 200, {}, {"done": False, "rewriteToken": f"+{done}"}
        self._check(target, request.query)
        self.put(target, body, key=key)
        return 200, {}, {"done": True, "resource": self._describe(target)}

    def _insert(self, request):
        if request.query["uploadType"] == "media":
            return self._store(request.query["name"], request.body, request.query, request)
        upload = secrets.token_urlsafe(80)
        self.uploads[upload] = (request.query, bytearray())
        return 200, {"Location": f"https://storage.invalid{request.path}?uploadType=resumable&upload_id={upload}"}, b""

    def _chunk(self, request):
        if request.query["upload_id"] not in self.uploads:
            raise Refusal(404, "notFound", "No such upload")
        query, body = self.uploads[request.query["upload_id"]]
        first, last, total = re.fullmatch(r"bytes (\d+)-(\d+)/(\d+|\*)", request.headers["content-range"]).groups()
        if int(first) > len(body) or int(last) + 1 - int(first) != len(request.body) or \
                (len(request.body) % CHUNK_UNIT if total == "*" else int(total) != int(last) + 1):
            raise self._violation(f"wrong chunk {request.headers['content-range']} after {len(body)} bytes")
        new = request.body[len(body) - int(first):]
        is_short, self.short_chunks = self.short_chunks > 0, max(self.short_chunks - 1, 0)
        body += new[:len(new) // 2] if is_short else new
        if total == "*" or is_short:
            return 308, {"Range": f"bytes=0-{len(body) - 1}"}, b""
        response = self._store(query["name"], bytes(body), query, request)
        del self.uploads[request.query["upload_id"]]
        return response

    def _cancel(self, request):
        if request.headers.get("content-length") != "0":
            raise self._violation("a cancellation lacks Content-Length")
        self.uploads.pop(request.query["upload_id"], None)
        return 499, {}, b""

    def _batch(self, request):
        """Responds in reverse order: only Content-ID relates a response to its request."""
        boundary = request.headers["content-type"].partition("boundary=")[2]
        *parts, end = ("\r\n" + request.body.decode()).split(f"\r\n--{boundary}")[1:]
        if len(parts) > BATCH_MAX or not end.startswith("--"):
            raise self._violation(f"a batch has {len(parts)} parts, or no end")
        text = ""
        for part in reversed(parts):
            number, method, target = re.search(r"Content-ID: (\S+)\r\n\r\n(\w+) (\S+) HTTP/1.1\r\n\r\n", part).groups()
            url = urlsplit(target)
            code, _, body = self._dispatch(Request(method, url.path, dict(parse_qsl(url.query)), request.headers, b""), is_part=True)
            text += (f"--batch_x\r\nContent-Type: application/http\r\nContent-ID: response-{number}\r\n\r\n"
                     f"HTTP/1.1 {code} Status\r\nContent-Type: application/json\r\n\r\n{json.dumps(body) if body else ''}\r\n")
        return 200, {"Content-Type": "multipart/mixed; boundary=batch_x"}, f"{text}--batch_x--\r\n".encode()
