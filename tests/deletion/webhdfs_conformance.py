"""Sends the same requests to webhdfs.py and to a real HDFS, and requires the same responses."""
from __future__ import annotations

import contextlib
import getpass
import json
import os
import sys
import tempfile
import urllib.error
import urllib.request
from typing import Any

from tests.deletion.clock import Clock
from tests.deletion.storage import Storage
from tests.deletion.webhdfs import WebHdfs
from tests.lib import junit
from tests.lib.hdfs import Hdfs

_CREATE = "CREATE&overwrite=false&createflag=CREATE,SYNC_BLOCK&permission=600&noredirect=true"
_OPEN = "OPEN&noredirect=true"
_RENAME, _REPLACE = (f"RENAME&renameoptions={option}&destination=" for option in ("NONE", "OVERWRITE"))
#: (method, path, operation), in order. A file contains the path at which it was created.
_REQUESTS = [
    *(("PUT", path, _CREATE) for path in ("/t/a/one", "/t/a/two", "/t/a-b", "/t/a/one", "/t/a/one/below")),
    *(("PUT", path, "MKDIRS") for path in ("/t/empty", "/t/empty", "/t/a/one", "/t/a/one/below")),
    *(("PUT", path, operation) for path in ("/t/empty", "/t/missing") for operation in ("SETPERMISSION&permission=750", f"SETOWNER&group=group{os.getgid()}")),
    *(("GET", path, operation) for path in ("/t", "/t/a", "/t/a/one", "/t/empty", "/t/missing", "/t/a/one/below")
      for operation in ("GETFILESTATUS", "LISTSTATUS_BATCH", _OPEN)),
    ("GET", "/t/a", "LISTSTATUS_BATCH&startAfter=one"), ("GET", "/t/a/one", _OPEN + "&offset=2&length=3"),
    *(("PUT", "/t/a/one", _RENAME + target) for target in ("/t/a/two", "/t/missing/one", "/t/empty", "/t/a-b/one", "/t/a/three", "/t/a/four")),
    ("PUT", "/t/a/one", _RENAME + "/t/a/two"), ("PUT", "/t/a/three", _REPLACE + "/t/a/two"), ("GET", "/t/a/two", _OPEN),
    *(("DELETE", path, "DELETE") for path in ("/t/a", "/t/missing", "/t/a/two/below", "/t/a/two", "/t/empty")),
    ("GET", "/t", "LISTSTATUS_BATCH"), ("GET", "/t/a", "LISTSTATUS_BATCH")]
#: The fields that Holdfast reads, except for times and the text of messages.
_FIELDS = {"FileStatus", "FileStatuses", "DirectoryListing", "partialListing", "remainingEntries", "pathSuffix", "type", "length", "boolean",
           "RemoteException", "exception", "Location"}


def _send(method: str, url: str, data: bytes | None = None) -> tuple[int, Any]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        response = opener.open(urllib.request.Request(url, data, method=method), timeout=60)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        body = response.read()
    if body.startswith(b"{"):
        return response.status, json.loads(body, object_hook=lambda fields: {key: value for key, value in fields.items() if key in _FIELDS})
    return response.status, body


def _call(server: str, method: str, path: str, operation: str) -> tuple[int, Any]:
    status, body = _send(method, f"{server}/webhdfs/v1{path}?op={operation}&user.name={getpass.getuser()}")
    if isinstance(body, dict) and "Location" in body:
        return _send(method, body["Location"], path.encode() if method == "PUT" else None)
    return status, body


def main() -> int:
    results = junit.Results("webhdfs-conformance")
    with contextlib.ExitStack() as cleanup:
        work = os.path.realpath(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-webhdfs-")))
        storage = Storage(work, Clock(f"{work}/control"))
        storage.reset("hdfs")
        model, real = WebHdfs(storage), Hdfs(work)
        cleanup.callback(model.server.close)
        cleanup.callback(real.stop)
        real.start()
        for number, request in enumerate(_REQUESTS):
            expected, actual = _call(real.urls, *request), _call(model.server.url, *request)
            if expected != actual:
                print(f"{request}\n  HDFS:  {expected}\n  model: {actual}")
            results.add(f"{number}: {' '.join(request)}", expected == actual, f"HDFS: {expected}; model: {actual}")
    return int(results.finish())


if __name__ == "__main__":
    sys.exit(main())
