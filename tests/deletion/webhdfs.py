"""A WebHDFS server on the files of storage.py, with simulated modification times. webhdfs_conformance.py compares it with a real HDFS."""
from __future__ import annotations

import contextlib
import json
import os
import shutil
import urllib.parse

from tests.lib.loopback_http import Request, Response, Server
from tests.deletion.storage import Storage, read

_PREFIX = "/webhdfs/v1"
#: A real NameNode has dfs.ls.limit = 1000. A small page makes ordinary listings take several requests.
_PAGE_SIZE = 8


def _json(body: object, status: int = 200) -> Response:
    return Response(status, json.dumps(body).encode(), {"Content-Type": "application/json"})


def _exception(name: str, message: str = "") -> Response:
    status = {"FileNotFoundException": 404, "IllegalArgumentException": 400}.get(name, 403)
    return _json({"RemoteException": {"exception": name, "message": message or name}}, status)


class WebHdfs:
    """One server is the NameNode and the DataNode."""

    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self.is_superuser = True
        self.server = Server(self._handle)

    def _file(self, path: str) -> str:
        return os.path.normpath(self._storage.root + os.path.normpath("/" + path.lstrip("/")))

    def _status(self, path: str, suffix: str = "") -> dict[str, object]:
        status, is_directory = os.stat(path), os.path.isdir(path)
        return {"pathSuffix": suffix, "type": "DIRECTORY" if is_directory else "FILE", "length": 0 if is_directory else status.st_size,
                "modificationTime": status.st_mtime_ns // 10**6, "owner": f"user{status.st_uid}", "group": f"group{status.st_gid}",
                "permission": f"{status.st_mode & 0o1777:o}"}

    def _handle(self, request: Request) -> Response:
        path, query = self._file(request.path.removeprefix(_PREFIX)), request.query
        try:
            match request.method, query.get("op"):
                case "GET", "GETFILESTATUS":
                    return _json({"FileStatus": self._status(path)})
                case "GET", "LISTSTATUS_BATCH":
                    return self._list(path, query.get("startAfter", ""))
                case "GET", "OPEN":
                    return self._open(path, request)
                case "PUT", "CREATE":
                    return self._create(path, request)
                case "PUT", "MKDIRS":
                    return self._make_directory(path, int(query.get("permission", "755"), 8))
                case "PUT", "SETOWNER":
                    return self._set_owner(path, query.get("owner", "-1"), query.get("group", "-1"))
                case "PUT", "SETPERMISSION":
                    os.chmod(path, int(query["permission"], 8))
                    return Response(200)
                case "PUT", "RENAME":
                    return self._rename(path, self._file(query["destination"]), query["renameoptions"] == "OVERWRITE")
                case "DELETE", "DELETE":
                    return self._delete(path, query.get("recursive") == "true")
        except FileNotFoundError:
            return _exception("FileNotFoundException")
        except FileExistsError:
            return _exception("FileAlreadyExistsException")
        except NotADirectoryError:
            if request.method == "PUT":
                return _exception("ParentNotDirectoryException")
            if query["op"] in ("GETFILESTATUS", "OPEN"):
                return _exception("FileNotFoundException")
            return _exception("AccessControlException", f"{request.path} (is not a directory)")
        return _exception("IllegalArgumentException")

    def _redirect(self, request: Request) -> Response:
        query = {key: value for key, value in request.query.items() if key != "noredirect"}
        return _json({"Location": f"{self.server.url}{urllib.parse.quote(request.path)}?{urllib.parse.urlencode(query)}"})

    def _list(self, path: str, after: str) -> Response:
        names = [""] if os.path.isfile(path) else sorted(name for name in os.listdir(path) if name > after)
        page = [self._status(os.path.join(path, name).rstrip("/"), name) for name in names[:_PAGE_SIZE]]
        return _json({"DirectoryListing": {"partialListing": {"FileStatuses": {"FileStatus": page}}, "remainingEntries": len(names) - len(page)}})

    def _open(self, path: str, request: Request) -> Response:
        os.stat(path)
        if (data := read(path)) is None:
            raise FileNotFoundError
        if "noredirect" in request.query:
            return self._redirect(request)
        return Response(200, data[int(request.query.get("offset", 0)):][:int(request.query.get("length", len(data)))])

    def _create(self, path: str, request: Request) -> Response:
        if "noredirect" in request.query:
            return self._redirect(request)
        with contextlib.suppress(FileNotFoundError):
            os.stat(path)
            raise FileExistsError
        self._storage.write(path, request.body)
        return Response(201)

    def _make_directory(self, path: str, mode: int) -> Response:
        if not os.path.isdir(path):
            os.makedirs(path, exist_ok=True)
            os.chmod(path, mode)
        return _json({"boolean": True})

    def _set_owner(self, path: str, owner: str, group: str) -> Response:
        os.stat(path)
        if owner != "-1" and not self.is_superuser:
            return _exception("AccessControlException")
        os.chown(path, int(owner.removeprefix("user")), int(group.removeprefix("group")))
        return Response(200)

    def _rename(self, source: str, target: str, overwrites: bool) -> Response:
        os.stat(source)
        if os.path.exists(target) and os.path.isdir(source) != os.path.isdir(target):
            return _exception("IOException")
        if os.path.exists(target) and not overwrites:
            raise FileExistsError
        os.rename(source, target)
        return Response(200)

    def _delete(self, path: str, recursive: bool) -> Response:
        try:
            os.stat(path)
        except FileNotFoundError:
            return _json({"boolean": False})
        if not os.path.isdir(path):
            os.unlink(path)
        elif os.listdir(path) and not recursive:
            return _exception("PathIsNotEmptyDirectoryException")
        else:
            shutil.rmtree(path)
        return _json({"boolean": True})
