"""The used environment of every guide: other clusters that share the guide's HA service and storage directories.

Two neighbours are running. Their names contain the name of the guide's cluster, their names and job IDs sort before and after
the guide's own, and their checkpoints are newer. Earlier deployments have left a stopped cluster and a job directory that no
cluster references. Neighbours are modelled by their HA metadata, sessions and files; they run no Flink.
"""
from __future__ import annotations

import concurrent.futures
import contextlib
import ctypes
import http.client
import os
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any

from tests.gc.test_gc_cli import metadata
from tests.lib import azure, gcs_strict, leftovers, oss, zookeeper_client
from tests.lib.failure import require, wait_until
from tests.orphans.test_migration import completed_checkpoint, plan
from tests.rpc.harness import Daemon, JobManager, Stream

TIMEOUT_S = 60
RENEW_S = 30
#: Checkpoint ID -> seconds from now. The times lie ahead, so that they stay newer than those of a job that runs during the guide.
NEWER = {9001: 3600, 9002: 3660}
RETIRED = "retired"
UNREFERENCED_JOB = "e" * 32
_CLONE_NEWNET = 0x40000000


class Endpoint(Daemon):
    """A client of a daemon that a guide has started. token_file: enables TLS, once it exists. network: a network namespace's file."""

    tls: Any = None
    port: Any

    def __init__(self, port: int, host: str = "127.0.0.1", token_file: Path | None = None, network: str | None = None) -> None:
        self.host, self.port, self.network = host, int(port), network
        if token_file and token_file.exists():
            self.tls = ssl._create_unverified_context()
            self.headers = {"Authorization": f"Bearer {token_file.read_text('utf-8').strip()}"}

    def _socket(self, timeout: float) -> socket.socket:
        if self.network:
            with open(self.network, "rb") as file:
                if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), _CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), f"cannot enter {self.network}")
        return socket.create_connection((self.host, self.port), timeout)

    def connect(self, timeout: float) -> http.client.HTTPConnection:
        with concurrent.futures.ThreadPoolExecutor(1) as thread:  # setns() moves only the calling thread
            link = thread.submit(self._socket, timeout).result()
        connection = http.client.HTTPConnection(self.host, self.port, timeout=timeout)
        connection.sock = self.tls.wrap_socket(link) if self.tls else link
        return connection

    def leads(self) -> bool:
        try:
            body = self.call("GET", "/readyz", timeout=5)[1]
        except (OSError, http.client.HTTPException):
            return False
        return isinstance(body, dict) and bool(body.get("leads"))


class Directory:
    """Contains the shared directories `checkpoints` and `ha`. path: where the test accesses it. uri: where Flink does."""

    def __init__(self, path: Path, uri: str | None = None) -> None:
        self.path, self.uri = path, uri or f"file:{path}"

    def write(self, name: str, content: bytes, modified: float) -> None:
        path = self.path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        os.utime(path, (modified, modified))

    def read(self, prefix: str) -> dict[str, bytes]:
        return {str(path.relative_to(self.path)): path.read_bytes() for path in (self.path / prefix).rglob("*") if path.is_file()}

    def checkpoint(self, job: str, number: int, modified: float) -> str:
        """Writes an incremental checkpoint with one shared file, and returns its pointer."""
        state, shared = f"state {number} of {job}".encode(), f"checkpoints/{job}/shared/state-{number}"
        self.write(shared, state, modified)
        self.write(f"checkpoints/{job}/chk-{number}/_metadata", metadata(number, shared=[(f"{self.uri}/{shared}", len(state))]), modified)
        return f"{self.uri}/checkpoints/{job}/chk-{number}"

    def registration(self) -> dict[str, str]:
        return {"checkpoint_dir": f"{self.uri}/checkpoints", "storage_dir": f"{self.uri}/ha", "flink_version": "1.20.3"}

    def submit(self, manager: JobManager, job: str, checkpoints: dict[int, int]) -> None:
        """Stores a job graph, and writes and commits retained checkpoints (ID -> seconds from now)."""
        responses = [manager.call("PUT", f"/graphs/{job}", plan(job), {"Content-Type": "application/octet-stream"})]
        for number, offset in checkpoints.items():
            at = time.time() + offset
            responses.append(manager.commit(job, number, num_retained=len(checkpoints), pointer=self.checkpoint(job, number, at),
                                            started_ms=int(at * 1000) - 100, completed_ms=int(at * 1000)))
        require(all(code == 200 for code, _, _ in responses), f"the daemon rejected job {job}: {responses}")


class OssDirectory(Directory):
    """The same below the prefix `flink` of a bucket in tests/lib/oss.py."""

    def __init__(self, bucket: oss.Bucket) -> None:
        self.bucket, self.uri = bucket, f"oss://{bucket.name}/flink"

    def write(self, name: str, content: bytes, modified: float) -> None:
        self.bucket.put(f"flink/{name}", content)

    def read(self, prefix: str) -> dict[str, bytes]:
        return {key: self.bucket.objects[key].body for key in list(self.bucket.keys) if key.startswith(f"flink/{prefix}/")}


class GcsDirectory(Directory):
    """The same in the bucket of tests/lib/gcs_strict.py."""

    def __init__(self, server: gcs_strict.StrictGcs) -> None:
        self.server, self.uri = server, f"gs://{server.bucket}/flink"

    def write(self, name: str, content: bytes, modified: float) -> None:
        self.server.put(f"flink/{name}", content, created=modified)

    def read(self, prefix: str) -> dict[str, bytes]:
        return {key: found.body for key, found in list(self.server.objects.items()) if key.startswith(f"flink/{prefix}/")}


class AzureDirectory(Directory):
    """The same in the container of tests/lib/azure.py."""

    def __init__(self, server: azure.AzureServer) -> None:
        self.server, self.uri = server, server.uri("flink")

    def write(self, name: str, content: bytes, modified: float) -> None:
        self.server.put(f"flink/{name}", azure.Blob(content, written=modified))

    def read(self, prefix: str) -> dict[str, bytes]:
        with self.server.lock:
            return {name: blob.body for name, blob in self.server.blobs.items() if name.startswith(f"flink/{prefix}/") and not blob.is_folder}


class Neighbours:
    """Create the neighbours with the on_*() methods that fit the guide, and call check() after the guide."""

    def __init__(self, directory: Directory, cluster: str, endpoints: Callable[[], Iterable[Endpoint]]) -> None:
        self.directory, self.endpoints = directory, endpoints
        self.running = (f"a-{cluster}", f"{cluster}-2")
        self.jobs = {UNREFERENCED_JOB}
        self.managers: list[tuple[JobManager, str]] = []
        self.watched: dict[str, tuple[Callable[[], object], object]] = {}
        self.has_metadata = False
        self._stopped = threading.Event()
        for number, offset in NEWER.items():
            directory.checkpoint(UNREFERENCED_JOB, number, time.time() + offset)
        leftover = completed_checkpoint(1, f"{directory.uri}/checkpoints/{'9' * 32}/chk-1")
        directory.write(f"ha/{cluster}-old/completedCheckpoint0123456789ab", leftover, time.time() - 30 * 86400)
        self._watch_files(f"checkpoints/{UNREFERENCED_JOB}", f"ha/{cluster}-old")

    def watch(self, what: str, read: Callable[[], object]) -> None:
        """check() requires that read() still returns what it returns now."""
        value = read()
        require(value, f"the used environment has no {what}")
        self.watched[what] = (read, value)

    def _watch_files(self, *prefixes: str) -> None:
        """The neighbours start without submission records, which the daemon adds in the background."""
        def read(prefix: str) -> dict[str, bytes]:
            return {name: content for name, content in self.directory.read(prefix).items() if "/blob_holdfast-" not in name}

        for prefix in prefixes:
            self.watch(f"files in {prefix}", partial(read, prefix))

    def _clusters(self, digit: str) -> list[tuple[str, str]]:
        """(cluster, job ID). The last digit keeps the jobs of different HA services apart."""
        clusters = [(name, first * 31 + digit) for name, first in zip((*self.running, RETIRED), "0fd")]
        self.jobs.update(job for _, job in clusters)
        self.has_metadata = True
        return clusters

    def leader(self) -> Endpoint | None:
        return next((endpoint for endpoint in self.endpoints() if endpoint.leads()), None)

    def get(self, path: str) -> Any:
        code, body, _ = wait_until(self.leader, TIMEOUT_S, "a leading daemon").call("GET", path)
        require(code == 200, f"GET {path} returns {code}: {body}")
        return body

    def on_daemon(self, namespace: str) -> None:
        """Clusters on the plugin."""
        leader = wait_until(self.leader, TIMEOUT_S, "a leading daemon")
        for cluster, job in self._clusters("1"):
            manager = JobManager(leader, cluster, namespace, **self.directory.registration()).wait_granted()
            self.directory.submit(manager, job, NEWER)
            self.directory.write(f"ha/{cluster}/blob/job_{job}/blob_p-0", b"a job's JAR", time.time())
            if cluster == RETIRED:
                manager.call("DELETE", f"/sessions/{manager.sid}")
            else:
                self.managers.append((manager, job))
                threading.Thread(target=self._keep_session, args=(manager,), daemon=True).start()
            self._watch_files(f"checkpoints/{job}", f"ha/{cluster}")
            self.watch(f"job graph of {cluster}", partial(self.get, f"{manager.base}/graphs/{job}"))
            self.watch(f"checkpoints of {cluster}", partial(self._checkpoints, f"{manager.base}/jobs/{job}"))

    def _checkpoints(self, job_path: str) -> list[tuple[int, str, str | None]]:
        return [(each["id"], each["pointer"], each.get("quarantined")) for each in self.get(f"{job_path}/checkpoints")["checkpoints"]]

    def _keep_session(self, manager: Any) -> None:
        """Renews the session and reconnects after a restart of the daemon, as the plugin does."""
        session, renewed = f"{manager.base}/sessions/{manager.sid}", time.monotonic()
        while not self._stopped.wait(0.5):
            with contextlib.suppress(OSError, ValueError, http.client.HTTPException, AssertionError):
                if manager.stream is None and (leader := self.leader()):
                    manager.daemon, manager.stream = leader, Stream(leader, f"{session}/events?contend=true")
                while manager.stream and not self._stopped.is_set() and manager.stream.next():
                    if time.monotonic() > renewed + RENEW_S:
                        manager.daemon.call("POST", f"{session}/renew", {})
                        renewed = time.monotonic()
            manager.stream = None

    def _on_flink_ha(self, digit: str) -> list[leftovers.Leftovers]:
        made = []
        for cluster, job in self._clusters(digit):
            lease = {"renewed_s": 86400} if cluster == RETIRED else {"renewed_s": 0, "lease_s": 3600}
            each = leftovers.Leftovers(leftovers.Storage(self.directory.path / "ha"), cluster, checkpoints=NEWER, **lease)
            each.job = job
            each.plan.write_bytes(plan(cluster))
            for number, offset in NEWER.items():
                each.checkpoints[number].write_bytes(completed_checkpoint(number, self.directory.checkpoint(job, number, time.time() + offset)))
            self._watch_files(f"checkpoints/{job}", f"ha/{cluster}")
            made.append(each)
        return made

    def on_zookeeper(self, client: zookeeper_client.Client) -> None:
        """Clusters on ZooKeeper HA below /flink. The running ones hold ephemeral nodes in the client's session."""
        for each in self._on_flink_ha("2"):
            client.create_all(each.znodes())
            if each.cluster != RETIRED:
                client.create(f"/flink/{each.cluster}/leader/latch/_c_0-latch-0000000000", ephemeral=True)
            self.watch(f"znodes of {each.cluster}", partial(client.tree, f"/flink/{each.cluster}"))

    def on_kubernetes(self, create: Callable[[dict[str, Any]], object], read: Callable[[str], object]) -> None:
        """Clusters on Kubernetes HA. create() takes a ConfigMap, and read() its name."""
        for each in self._on_flink_ha("3"):
            for config_map in each.config_maps():
                create(config_map)
                name = config_map["metadata"]["name"]
                self.watch(f"ConfigMap {name}", partial(read, name))

    def check(self, sessions: bool) -> None:
        """sessions: the running clusters on the plugin must still lead with their first session and fencing token."""
        require(self.has_metadata, "the guide ran without other clusters")
        changed = [what for what, (read, value) in self.watched.items() if read() != value]
        require(not changed, f"the guide changed what belongs to other clusters: {', '.join(changed)}")
        for manager, job in self.managers if sessions else ():
            manager.daemon = wait_until(self.leader, TIMEOUT_S, "a leading daemon")
            code, body, _ = manager.call("POST", f"/jobs/{job}/counter/raise", {"to": 1})
            require(code == 200, f"the guide cost {manager.base} its leadership: {body}")

    def stop(self) -> None:
        self._stopped.set()
