"""An S3 server on the files of storage.py, with simulated modification times. Signatures are not checked."""
from __future__ import annotations

import hashlib
import os
import re
import time
import urllib.parse

from tests.deletion.loopback_http import Request, Response, Server
from tests.deletion.storage import BUCKET, Storage, read


def _error(status: int, code: str) -> Response:
    return Response(status, f"<Error><Code>{code}</Code><Message>{code}</Message></Error>".encode())


def _etag(data: bytes) -> str:
    return f'"{hashlib.md5(data, usedforsecurity=False).hexdigest()}"'


class Bucket:
    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self.server = Server(self._handle)
        self.copies_across = True  # whether the source of a copy may be in another bucket

    def _file(self, path: str) -> str:
        """The file of /BUCKET/KEY. Any other bucket is the subdirectory with its name."""
        return self._storage.root + os.path.normpath("/" + path.lstrip("/").removeprefix(BUCKET).lstrip("/"))

    def _handle(self, request: Request) -> Response:
        if "list-type" in request.query:
            return self._list(self._file(request.path).rstrip("/") + "/", request.query)
        if request.method == "POST":
            keys = re.findall("<Key>(.*?)</Key>", request.body.decode())
            for key in keys:
                self._storage.remove(self._file(f"{BUCKET}/{key}"))
            return Response(200, f"<DeleteResult>{''.join(f'<Deleted><Key>{key}</Key></Deleted>' for key in keys)}</DeleteResult>".encode())
        path = self._file(request.path)
        data = read(path)
        if "if-match" in request.headers and (data is None or request.headers["if-match"] != _etag(data)):
            return _error(404, "NoSuchKey") if data is None else _error(412, "PreconditionFailed")
        if request.method == "DELETE":
            self._storage.remove(path)
            return Response(204)
        if request.method == "PUT":
            return _error(412, "PreconditionFailed") if "if-none-match" in request.headers and data is not None else self._put(path, request)
        if data is None:
            return _error(404, "NoSuchKey")
        headers = {"ETag": _etag(data), "Last-Modified": time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(os.stat(path).st_mtime))}
        wanted = re.match(r"bytes=(\d+)-(\d*)", request.headers.get("range", ""))
        if not data or not wanted:
            return Response(200, data, headers)
        first, last = int(wanted[1]), min(int(wanted[2] or len(data)), len(data) - 1)
        return Response(206, data[first:last + 1], {**headers, "Content-Range": f"bytes {first}-{last}/{len(data)}"})

    def _put(self, path: str, request: Request) -> Response:
        source = request.headers.get("x-amz-copy-source")
        if source and not self.copies_across and source.split("/")[1] != request.path.split("/")[1]:
            return _error(403, "AccessDenied")
        data = read(self._file(urllib.parse.unquote(source))) if source else request.body
        if data is None:
            return _error(404, "NoSuchKey")
        self._storage.write(path, data)
        return Response(200, f"<CopyObjectResult><ETag>{_etag(data)}</ETag></CopyObjectResult>".encode() if source else b"", {"ETag": _etag(data)})

    def _list(self, root: str, query: dict[str, str]) -> Response:
        prefix = query.get("prefix", "")
        objects, prefixes = [], set()
        for directory, _, names in os.walk(root + os.path.dirname(prefix)):
            for name in names:
                key = os.path.join(directory, name).removeprefix(root)
                if not key.startswith(prefix) or key <= query.get("start-after", ""):
                    continue
                if query.get("delimiter") and (end := key.find("/", len(prefix))) >= 0:
                    prefixes.add(key[:end + 1])
                else:
                    objects.append(key)
        rows = []
        for key in sorted(objects):
            try:
                status = os.stat(root + key)
            except FileNotFoundError:  # the model runs while the requests of a paused or killed program are served
                continue
            modified = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(status.st_mtime))
            rows.append(f"<Contents><Key>{key}</Key><Size>{status.st_size}</Size><LastModified>{modified}</LastModified>"
                        f"<ETag>{_etag(read(root + key) or b'')}</ETag></Contents>")
        rows += [f"<CommonPrefixes><Prefix>{each}</Prefix></CommonPrefixes>" for each in sorted(prefixes)]
        return Response(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(rows)}</ListBucketResult>".encode())
