"""An in-process S3 server for tests that must observe, delay or falsify requests. Other tests use the real server in s3.py.

It implements path-style GetObject, HeadObject, PutObject, CopyObject, DeleteObject, DeleteObjects and ListObjectsV2, with
ranges, If-Match and If-None-Match. It does not check signatures, and has no multipart uploads.

To adapt it, pass another `Store`, or set `server.before_request` or `server.after_request`. s3_faults.py has the known faults.
"""
from __future__ import annotations

import base64
import bisect
import hashlib
import re
import time
import urllib.parse
from collections import UserDict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Generic, Literal, NamedTuple, Protocol, Self, TypeVar
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from tests.lib.loopback_http import Request, Response, Server

Operation = Literal["list", "read", "write", "copy", "delete"]
#: A request to a proxy starts with the scheme and the host.
_PATH = re.compile(r"(?:https?://[^/]*)?/?([^/]*)/?(.*)", re.DOTALL)


class Stat(NamedTuple):
    size: int
    modified: float
    attributes: str = ""  # further XML elements of its entry in a listing


class Store(Protocol):
    """The storage behind the server. `read` and `stat` return None for a missing object."""

    def read(self, bucket: str, key: str) -> bytes | None: ...

    def stat(self, bucket: str, key: str) -> Stat | None: ...

    def write(self, bucket: str, key: str, data: bytes) -> None: ...

    def remove(self, bucket: str, key: str) -> None:
        """Ignores a missing object."""

    def sorted_keys(self, bucket: str, prefix: str) -> Sequence[str]:
        """The result may include keys without the prefix."""


class MemoryStore(UserDict[str, bytes]):
    """One bucket that is served under every name. Tests access the objects as a dictionary."""

    def __init__(self, clock: Callable[[], float] = time.time) -> None:
        super().__init__()
        self.clock = clock  # the source of modification times
        self._modified: dict[str, float] = {}
        self._etags: dict[str, str] = {}
        self._keys: list[str] = []
        self.attributes: dict[str, str] = {}  # see Stat
        self.lists_etags = False  # hashing slows down tests with many objects

    def __setitem__(self, key: str, data: bytes) -> None:
        if key not in self.data:
            bisect.insort(self._keys, key)
        self._modified[key], self.data[key] = self.clock(), data
        self._etags.pop(key, None)

    def __delitem__(self, key: str) -> None:
        del self.data[key], self._modified[key], self._keys[bisect.bisect_left(self._keys, key)]

    def add_delete_markers(self, keys: Iterable[str]) -> None:
        """Listings pass over these keys, so their pages are short or empty, as in a versioned bucket."""
        self._keys = sorted([*self._keys, *keys])

    def read(self, bucket: str, key: str) -> bytes | None:
        return self.data.get(key)

    def stat(self, bucket: str, key: str) -> Stat | None:
        if key not in self.data:
            return None
        if self.lists_etags and key not in self._etags:
            self._etags[key] = f"<ETag>{escape(_etag(self.data[key]))}</ETag>"
        return Stat(len(self.data[key]), self._modified[key], self._etags.get(key, "") + self.attributes.get(key, ""))

    def write(self, bucket: str, key: str, data: bytes) -> None:
        self[key] = data

    def remove(self, bucket: str, key: str) -> None:
        self.pop(key, None)

    def sorted_keys(self, bucket: str, prefix: str) -> Sequence[str]:
        return self._keys


def _split(path: str) -> tuple[str, str]:
    match = _PATH.fullmatch(path)
    assert match
    return match[1], match[2]


def target_of(request: Request) -> tuple[str, str]:
    """The bucket and the key. The key of a listing or a batch deletion is empty."""
    return _split(request.path)


def source_of(request: Request) -> tuple[str, str]:
    """The bucket and the key that a copy reads."""
    return _split(urllib.parse.unquote(request.headers["x-amz-copy-source"]))


def operation_of(request: Request) -> Operation | None:
    """None for a request that the server does not implement."""
    if "uploads" in request.query or "uploadId" in request.query:
        return None
    if request.method in ("GET", "HEAD"):
        return "list" if "list-type" in request.query else "read"
    if request.method == "PUT":
        return "copy" if "x-amz-copy-source" in request.headers else "write"
    return "delete" if request.method == "DELETE" or "delete" in request.query else None


def error(status: int, code: str, message: str = "", headers: Mapping[str, str] | None = None) -> Response:
    return Response(status, f"<Error><Code>{code}</Code><Message>{escape(message or code)}</Message></Error>".encode(), headers or {})


def listing(objects: Iterable[tuple[str, Stat]] = (), prefixes: Iterable[str] = (), token: str = "") -> Response:
    rows = [f"<Contents><Key>{escape(key)}</Key><Size>{stat.size}</Size>{stat.attributes}"
            f"<LastModified>{time.strftime('%Y-%m-%dT%H:%M:%S.000Z', time.gmtime(stat.modified))}</LastModified></Contents>" for key, stat in objects]
    rows += [f"<CommonPrefixes><Prefix>{escape(prefix)}</Prefix></CommonPrefixes>" for prefix in prefixes]
    rows += [f"<NextContinuationToken>{token}</NextContinuationToken>"] * bool(token)
    return Response(200, f"<ListBucketResult><IsTruncated>{str(bool(token)).lower()}</IsTruncated>{''.join(rows)}</ListBucketResult>".encode())


def _etag(data: bytes) -> str:
    """Only a part of a large object is hashed, because each ranged read needs the ETag. As after a multipart upload, it is then no MD5."""
    if len(data) > 64 << 20:
        return f'"{hashlib.md5(data[:4096] + data[::4099], usedforsecurity=False).hexdigest()}-{len(data) >> 23}"'
    return f'"{hashlib.md5(data, usedforsecurity=False).hexdigest()}"'


ACCESS_DENIED = error(403, "AccessDenied", "Access Denied.")
_NO_SUCH_KEY = error(404, "NoSuchKey", "The specified key does not exist.")
_PRECONDITION_FAILED = error(412, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold.")
_StoreT = TypeVar("_StoreT", bound=Store)


class FakeS3(Generic[_StoreT]):
    """Serves `objects` at `endpoint` from its construction until close(), or until the end of a `with` block."""

    def __init__(self, objects: _StoreT) -> None:
        self.objects = objects
        self.is_versioned = False  # only adds a version ID to the responses to writes
        self.page_max = 1000  # keys of one page, delete markers included
        self.server = Server(self.handle)
        self.endpoint = self.server.url

    def close(self) -> None:
        self.server.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def handle(self, request: Request) -> Response:
        """The server calls this for one request at a time, so a condition and its write are atomic."""
        operation, (bucket, key) = operation_of(request), target_of(request)
        if operation is None:
            return error(501, "NotImplemented")
        if operation == "list":
            return self._list(bucket, request.query)
        if request.method == "POST":
            return self._delete_batch(bucket, request.body)
        if failure := self._check_conditions(bucket, key, request):
            return failure
        if operation == "read":
            return self._read(bucket, key, request.headers.get("range", ""))
        if operation == "delete":
            self.objects.remove(bucket, key)
            return Response(204)
        data = self.objects.read(*source_of(request)) if operation == "copy" else request.body
        if data is None:
            return _NO_SUCH_KEY
        self.objects.write(bucket, key, data)
        etag = _etag(data)
        return Response(200, f"<CopyObjectResult><ETag>{etag}</ETag></CopyObjectResult>".encode() if operation == "copy" else b"",
                        {"ETag": etag, **({"x-amz-version-id": "1"} if self.is_versioned else {})})

    def _check_conditions(self, bucket: str, key: str, request: Request) -> Response | None:
        if "if-match" in request.headers:
            if (data := self.objects.read(bucket, key)) is None:
                return _NO_SUCH_KEY
            if request.headers["if-match"] != _etag(data):
                return _PRECONDITION_FAILED
        if request.method == "PUT" and request.headers.get("if-none-match") == "*" and self.objects.stat(bucket, key):
            return _PRECONDITION_FAILED
        return None

    def _read(self, bucket: str, key: str, byte_range: str) -> Response:
        data, stat = self.objects.read(bucket, key), self.objects.stat(bucket, key)
        if data is None or stat is None:
            return _NO_SUCH_KEY
        headers = {"ETag": _etag(data), "Last-Modified": time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(stat.modified))}
        wanted = re.match(r"bytes=(\d+)-(\d*)", byte_range)
        if not data or not wanted:
            return Response(200, data, headers)
        first, last = int(wanted[1]), min(int(wanted[2] or len(data)), len(data) - 1)
        if first > last:
            return error(416, "InvalidRange")
        return Response(206, data[first:last + 1], {**headers, "Content-Range": f"bytes {first}-{last}/{len(data)}"})

    def _delete_batch(self, bucket: str, document: bytes) -> Response:
        keys = [element.text or "" for element in ElementTree.fromstring(document).iterfind("{*}Object/{*}Key")]
        for key in keys:
            self.objects.remove(bucket, key)
        return Response(200, f"<DeleteResult>{''.join(f'<Deleted><Key>{escape(key)}</Key></Deleted>' for key in keys)}</DeleteResult>".encode())

    def _list(self, bucket: str, query: Mapping[str, str]) -> Response:
        """The only supported delimiter is the slash."""
        prefix = query.get("prefix", "")
        keys = self.objects.sorted_keys(bucket, prefix)
        at = max(bisect.bisect_left(keys, prefix), bisect.bisect_right(keys, query.get("start-after", "")))
        if "continuation-token" in query:
            at = bisect.bisect_left(keys, base64.b64decode(query["continuation-token"]).decode())
        scanned = 0
        objects: list[tuple[str, Stat]] = []
        prefixes: list[str] = []
        while (has_more := at < len(keys) and keys[at].startswith(prefix)) and scanned < self.page_max:
            scanned += 1
            key = keys[at]
            if query.get("delimiter") and (end := key.find("/", len(prefix))) >= 0:
                prefixes.append(key[:end + 1])
                at = bisect.bisect_left(keys, key[:end] + "0")  # "0" is the character after "/"
            else:
                if stat := self.objects.stat(bucket, key):  # else a delete marker, or the test has just removed the object
                    objects.append((key, stat))
                at += 1
        return listing(objects, prefixes, base64.b64encode(keys[at].encode()).decode() if has_more else "")
