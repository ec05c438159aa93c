"""Everything that a command can change. Each place lists its changes since `keep`, and `reset` reverts them."""
import base64
import collections
import contextlib
import http.client
import http.server
import json
import os
import shutil
import ssl
import stat
import threading
from pathlib import Path

from tests.lib.zookeeper_client import Client, Refused
from tests.rpc.harness import BOUND_S

SESSION_MS = 3600 * 1000  # of the idle ZooKeeper client


def differing(before, after):
    return sorted(key for key in before.keys() | after.keys() if before.get(key) != after.get(key))


class Reader:
    """GET requests on a persistent connection. A TLS handshake after each command would cost more than the command."""

    def __init__(self, port, tls, token):
        self.connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=BOUND_S, context=tls)
        self.headers = {"Authorization": f"Bearer {token}"}

    def get(self, path):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return self._get(path)
        self.connection.close()
        return self._get(path)

    def _get(self, path):
        self.connection.request("GET", path, headers=self.headers)
        response = self.connection.getresponse()
        body = response.read()
        assert response.status == 200, (path, body)
        return json.loads(body)


class Directory:
    """A directory tree. A file that a command created and deleted again shows as a change of its directory."""

    def __init__(self, root, copy):
        self.root, self.copy = str(root), str(copy)
        self.kept = {}

    def _scan(self):
        found, pending = {self.root: os.lstat(self.root)}, [self.root]
        while pending:
            with os.scandir(pending.pop()) as entries:
                for entry in entries:
                    found[entry.path] = entry.stat(follow_symlinks=False)
                    if entry.is_dir(follow_symlinks=False):
                        pending.append(entry.path)
        return {path: (each.st_mode, each.st_size, each.st_mtime_ns, each.st_ctime_ns) for path, each in found.items()}

    def keep(self):
        shutil.copytree(self.root, self.copy)
        self.kept = self._scan()

    def changes(self):
        now = self._scan()
        return [f"{path}: {self._describe(path) if path in now else 'deleted'}" for path in differing(self.kept, now)]

    @staticmethod
    def _describe(path):
        if os.path.isdir(path):
            return "directory"
        content = Path(path).read_bytes()
        return "binary" if b"\0" in content else content.decode(errors="replace")

    def reset(self):
        now = self._scan()
        changed = differing(self.kept, now)
        for path in reversed(changed):
            if path in now and not stat.S_ISDIR(now[path][0]):
                os.unlink(path)
            elif path not in self.kept:
                os.rmdir(path)
        restored = [(self.copy + path[len(self.root):], path) for path in changed if path in self.kept]
        for source, path in restored:
            if os.path.isdir(source):
                os.makedirs(path, exist_ok=True)
            else:
                shutil.copyfile(source, path)
        for source, path in restored:
            shutil.copystat(source, path)
        self.kept = self._scan()


class Store:
    """The state of holdfastd: its revision and audit log."""

    def __init__(self, daemon, token, copy):
        self.daemon, self.copy = daemon, copy
        self.reader = Reader(daemon.port, daemon.tls, token)
        self.revision = self.audited = 0

    def keep(self):
        self.daemon.stop()
        shutil.copytree(self.daemon.store, self.copy)
        self._start()

    def _start(self):
        self.daemon.start()
        self.revision = self.reader.get("/v1/status")["revision"]
        self.audited = {entry["id"] for entry in self.reader.get("/v1/audit")["audit"]}

    def changes(self):
        """An audit entry is part of a transaction, so it advances the revision."""
        if self.reader.get("/v1/status")["revision"] == self.revision:
            return []
        return ["holdfastd: new revision",
                *(f"holdfastd: {entry['method']} {entry['path']}" for entry in self.reader.get("/v1/audit")["audit"] if entry["id"] not in self.audited),
                *(f"holdfastd: {each['namespace']}/{each['cluster']} has {each['jobs']} jobs" for each in self.reader.get("/v1/clusters")["clusters"])]

    def reset(self):
        self.daemon.kill()
        shutil.rmtree(self.daemon.store)
        shutil.copytree(self.copy, self.daemon.store)
        self._start()


class Znodes:
    """The znodes of a ZooKeeper server. A watch reports every write, even one that is reverted; the zxid would count sessions too."""

    def __init__(self, port):
        self.client = Client(port, timeout_ms=SESSION_MS)
        self.client.watch_below("/")
        self.kept = {}

    def _read(self, paths):
        found = {}
        for path in paths:
            with contextlib.suppress(Refused):
                found[path] = self.client.raw(path)
        return found

    def _written(self):
        self.client.raw("/")  # events arrive before the response
        return sorted(set(self.client.events))

    def keep(self):
        self.kept = {path: data for name in self.client.children("/") for path, data in self.client.tree(f"/{name}").items()}
        self.client.events.clear()

    def changes(self):
        written = self._written()
        now = self._read(written)
        return [f"znode {path}: {now[path].decode(errors='replace') if path in now else 'deleted'}" for path in written]

    def reset(self):
        written = self._written()
        now = self._read(written)
        for path in sorted(now.keys() - self.kept.keys(), reverse=True):
            self.client.delete(path)
        for path in (path for path in written if path in self.kept):
            (self.client.set if path in now else self.client.create)(path, self.kept[path])
        self._written()
        self.client.events.clear()


class ConfigMaps:
    """The ConfigMaps of a Kubernetes API server, with their resourceVersions."""

    def __init__(self, server):
        self.api = server.api()
        self.reader = Reader(server.port, ssl.create_default_context(cafile=str(server.authority.certificate)), server.tokens["admin"])
        self.kept = {}
        self.cached = (None, {})

    def _scan(self):
        """An empty list is the cheapest way to learn the resourceVersion of all ConfigMaps."""
        version = self.reader.get("/api/v1/namespaces/empty/configmaps")["metadata"]["resourceVersion"]
        if version != self.cached[0]:
            items = self.reader.get("/api/v1/configmaps?fieldSelector=metadata.namespace!=kube-system")["items"]
            self.cached = (version, {(each["metadata"]["namespace"], each["metadata"]["name"]): each for each in items})
        return self.cached[1]

    def keep(self):
        self.kept = self._scan()

    def changes(self):
        now = self._scan()
        return [f"ConfigMap {'/'.join(key)}: {self._describe(now[key]) if key in now else 'deleted'}" for key in differing(self.kept, now)]

    @staticmethod
    def _describe(config_map):
        return {key: base64.b64decode(value) if value.startswith("rO0") else value for key, value in config_map.get("data", {}).items()}

    def reset(self):
        now = self._scan()
        for key in differing(self.kept, now):
            path = f"/api/v1/namespaces/{key[0]}/configmaps"
            if key not in self.kept:
                self.api.call("DELETE", f"{path}/{key[1]}")
                continue
            metadata = {field: value for field, value in self.kept[key]["metadata"].items() if field in ("name", "labels", "annotations")}
            method, path = ("PUT", f"{path}/{key[1]}") if key in now else ("POST", path)
            self.api.call(method, path, {"metadata": metadata, "data": self.kept[key].get("data")})
        self.keep()


class Inbox:
    """An HTTP server that receives the daemon's alert notifications."""

    def __init__(self):
        received = self.received = collections.Counter()

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                received[self.path] += 1
                self.send_response(200)
                self.send_header("Content-Length", "2")
                self.end_headers()
                self.wfile.write(b"ok")

            def log_message(self, *_):
                pass

        self.server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def changes(self):
        return [f"notifications to {path}: {count}" for path, count in sorted(self.received.items())]

    def reset(self):
        self.received.clear()

    keep = reset
