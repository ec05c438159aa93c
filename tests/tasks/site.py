"""A real daemon with several teams, whose checkpoints are in directories or in the buckets of a FakeS3."""
from __future__ import annotations

import bisect
import contextlib
import os
import tempfile
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from tests.compat import keyspace
from tests.deletion import flink_format
from tests.lib import fake_s3, family, recovery_files
from tests.lib.failure import wait_until
from tests.lib.loopback_http import Request
from tests.rpc.harness import BOUND_S, Daemon, JobManager

ADMIN = "the-token-of-the-administrator"


class Buckets(fake_s3.MemoryStore):
    """The keys of the dictionary are "bucket/key"."""

    def read(self, bucket: str, key: str) -> bytes | None:
        return super().read("", f"{bucket}/{key}")

    def stat(self, bucket: str, key: str) -> fake_s3.Stat | None:
        return super().stat("", f"{bucket}/{key}")

    def write(self, bucket: str, key: str, data: bytes) -> None:
        self[f"{bucket}/{key}"] = data

    def remove(self, bucket: str, key: str) -> None:
        self.pop(f"{bucket}/{key}", None)

    def sorted_keys(self, bucket: str, prefix: str) -> Sequence[str]:
        names, start = super().sorted_keys("", ""), f"{bucket}/{prefix}"
        return [name.partition("/")[2] for name in names[bisect.bisect_left(names, start):bisect.bisect_left(names, start + "\U0010ffff")]]


class Site:
    """Requests to the bucket `silent` get no response."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-tasks-")))
        self.s3 = stack.enter_context(fake_s3.FakeS3(Buckets()))
        self.s3.server.before_request = self._note
        self.requested: list[str] = []  # "bucket/key", or the prefix of a listing
        self.access = self.work / "access"
        self.daemon = Daemon(store=str(self.work / "store"))
        self._ended = threading.Event()
        stack.callback(self._ended.set)
        stack.callback(self.daemon.remove)

    def _note(self, request: Request) -> None:
        bucket, key = fake_s3.target_of(request)
        self.requested.append(f"{bucket}/{key or request.query.get('prefix', '')}")
        if "x-amz-copy-source" in request.headers:
            self.requested.append("/".join(fake_s3.source_of(request)))
        if bucket == "silent":
            self._ended.wait()

    def start(self, settings: dict[str, object], folders: Sequence[str] = (), environment: dict[str, str] | None = None) -> None:
        """`folders` are the directories of `folder` rules for all clusters."""
        self.access.write_text("".join([f"ops admin * token {ADMIN}\n", *(f"folder * {each}\n" for each in folders)]), "utf-8")
        self.access.chmod(0o600)
        self.daemon.headers = {"Authorization": f"Bearer {ADMIN}"}
        self.daemon.environment = {"HOME": str(self.work / "home"), "AWS_EC2_METADATA_DISABLED": "true", **(environment or {})}
        self.daemon.settings = {"security.access-file": self.access, "session.proof-of-death": "false", "observe.known": "false", "orphans.rest": "off",
                                "s3.endpoint": self.s3.endpoint, "s3.credentials": "static", "s3.access-key": "key", "s3.secret-key": "secret",
                                "s3.path.style.access": "true", "s3.region": "us-east-1", **settings}
        self.daemon.start()

    @property
    def pid(self) -> int:
        assert self.daemon.process
        return int(self.daemon.process.pid)

    def get(self, path: str) -> Any:
        code, body, _ = self.daemon.call("GET", path)
        assert code == 200, (path, body)
        return body

    def keys(self, prefix: str) -> list[str]:
        """Of the metadata store."""
        code, backup, _ = self.daemon.call("POST", "/v1/backup")
        assert code == 200, backup
        return [key for key in keyspace.of_backup(backup) if key.startswith(prefix)]

    def wait(self, condition: Callable[[], Any], what: str, bound_s: float = BOUND_S) -> Any:
        return wait_until(condition, bound_s, lambda: f"{what}\n{self.daemon.log_text()[-3000:]}", poll=0.05)

    def task_process(self, kind: str) -> int:
        return int(self.wait(lambda: family.task_process(self.pid, kind), f"the task process {kind}"))

    def alerts(self, rule: str) -> list[dict[str, Any]]:
        return [each for each in self.get("/v1/alerts")["alerts"] if each["rule"] == rule and each["state"] == "firing"]

    def write(self, uri: str, data: bytes) -> str:
        if uri.startswith("s3://"):
            self.s3.objects[uri.removeprefix("s3://")] = data
        else:
            Path(uri).parent.mkdir(parents=True, exist_ok=True)
            Path(uri).write_bytes(data)
        return uri

    def exists(self, uri: str) -> bool:
        return uri.removeprefix("s3://") in self.s3.objects if uri.startswith("s3://") else os.path.exists(uri)

    def state_file(self, directory: str) -> str:
        name = str(uuid.uuid4())
        return self.write(f"{directory}/{name}", name.encode())

    def checkpoint(self, directory: str, number: int, shared: Sequence[str] = ()) -> str:
        pointer = f"{directory}/chk-{number}"
        self.write(f"{pointer}/_metadata", flink_format.metadata(number, as_uri(self.state_file(pointer)), [as_uri(each) for each in shared]))
        return pointer


def as_uri(path: str) -> str:
    return f"file:{path}" if path.startswith("/") else path


@contextlib.contextmanager
def running() -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        yield Site(stack)


class Job:
    """A leading JobManager on the plugin, with one job."""

    def __init__(self, site: Site, cluster: str, parent: str, graph: Callable[[str], bytes] = recovery_files.graph, **registration: str) -> None:
        self.site, self.id, self.number = site, uuid.uuid4().hex, 0
        self.directory = f"{parent}/{self.id}"
        namespace, name = cluster.split("/")
        self.manager = JobManager(site.daemon, name, namespace, checkpoint_dir=as_uri(parent), flink_version="1.20.2", **registration).wait_granted()
        self.call("PUT", f"/graphs/{self.id}", graph(self.id), {"Content-Type": "application/octet-stream"})

    def call(self, method: str, path: str, *more: Any) -> Any:
        code, body, _ = self.manager.call(method, path, *more)
        assert code == 200, (path, body)
        return body

    def commit(self, pointer: str, is_owned: bool = True, **properties: str) -> None:
        now = int(time.time() * 1000)
        self.number = int(pointer.rpartition("-")[2])
        self.call("POST", f"/jobs/{self.id}/checkpoints", {
            "id": self.number, "pointer": as_uri(pointer), "started_ms": now, "completed_ms": now, "size": 1, "num_retained": 1,
            "properties": {"type": "CHECKPOINT", "discard_on": ["subsumed"] * is_owned, **properties}})

    def complete(self, shared: Sequence[str] = ()) -> str:
        """The previous checkpoint is left to the daemon."""
        pointer = self.site.checkpoint(self.directory, self.number + 1, shared)
        self.commit(pointer)
        return pointer

    def entry(self, route: str) -> dict[str, Any]:
        return next((each for each in self.site.get(route)["jobs"] if each["id"] == self.id), {})

    def verdict(self) -> dict[str, Any]:
        """Of a check that began after this call."""
        since = time.time() * 1000

        def checked() -> Any:
            self.site.daemon.call("POST", "/v1/verify", {"since_ms": int(since) + 1})
            recovery = self.entry("/v1/verify/jobs").get("recovery", {})
            return recovery.get("checked_ms", 0) > since and recovery
        return dict(self.site.wait(checked, "a verdict"))

    def is_mirrored(self) -> bool:
        return bool((self.entry("/v1/mirror/jobs").get("copy") or {}).get("checkpoint") == self.number)
