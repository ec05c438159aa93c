"""Flink's ZooKeeper HA below /flink, in the layout of Flink 1.20."""
from __future__ import annotations

import contextlib
import os
import struct
import time

from tests.deletion import flink_format
from tests.deletion.clock import DAY
from tests.deletion.ha_store import COUNTER, GRAPH, Entries, FlinkHaStore
from tests.deletion.programs import TIMEOUT_S
from tests.deletion.storage import Storage
from tests.lib.zookeeper_client import NO_NODE, NODE_EXISTS, Client, Refused

ROOT = "/flink"


def _connect(port: int, session: int = 0, password: bytes | None = None) -> Client:
    """holdfastd reports readiness before its ZooKeeper-compatible endpoint listens."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            return Client(port, session, DAY * 1000, password)
        except ConnectionRefusedError:
            if time.monotonic() > deadline:
                raise
            time.sleep(.004)


class ZooKeeperHa(FlinkHaStore):
    name = "zookeeper"
    has_delete_marker = False
    _client: Client

    def __init__(self, storage: Storage) -> None:
        super().__init__(storage)
        self._port = 0
        self._cache: dict[str, Entries] = {}
        self._cache_zxid = -1
        self._cache_is_current = False

    def close(self) -> None:
        port, self._port = self._port, 0
        if port:
            self._client.close()

    def reconnect(self) -> None:
        """After a restart of the server. Resumes the session, or opens a new one if the server does not have it."""
        self._client.disconnect()
        self._client = _connect(self._port, self._client.session, self._client.password)
        if self._client.timeout_ms <= 0:
            self._client.disconnect()
            self._client = _connect(self._port)
        self._cache_zxid = -1
        self.invalidate()

    def reset(self, port: int) -> None:
        """Opens a new session on this server, and empties its tree."""
        self.close()
        self._port, self._client, self._cache_zxid = port, _connect(port), -1
        self.quorum = f"127.0.0.1:{port}"
        self.location = f"zookeeper:{self.quorum}"
        self.options = ["--zookeeper", self.quorum]
        for name in self._children(ROOT):
            self._remove(f"{ROOT}/{name}")
        self._create(ROOT)

    def delete_root(self) -> None:
        """As Flink does after its last cluster has ended."""
        self._remove(ROOT)

    def use_endpoint(self) -> None:
        """Until the next reset(), commands reach the tree through the daemon's HTTP API."""
        self.location, self.options = "zookeeper:daemon", ["--zookeeper", "daemon"]

    def invalidate(self) -> None:
        """Another process may have changed the tree."""
        self._cache_is_current = False

    def _create(self, path: str, data: bytes = b"", ephemeral: bool = False) -> None:
        """Creates missing parents, and overwrites an existing node."""
        self.invalidate()
        try:
            self._client.create(path, data, ephemeral)
        except Refused as refused:
            if refused.code == NO_NODE:
                self._create(os.path.dirname(path))
                self._create(path, data, ephemeral)
            elif refused.code != NODE_EXISTS:
                raise
            elif data:
                self._client.set(path, data)

    def _children(self, path: str) -> list[str]:
        try:
            return list(self._client.children(path))
        except Refused as refused:
            if refused.code != NO_NODE:
                raise
            return []

    def _remove(self, path: str) -> None:
        self.invalidate()
        for name in self._children(path):
            self._remove(f"{path}/{name}")
        with contextlib.suppress(Refused):
            self._client.delete(path)

    def entries(self, cluster: str) -> Entries:
        if not self._cache_is_current:
            self._children("/")
            if self._client.zxid != self._cache_zxid:
                self._cache, self._cache_zxid = {}, self._client.zxid
            self._cache_is_current = True
        if cluster not in self._cache:
            self._cache[cluster] = self._read(f"{ROOT}/{cluster}")
        return self._cache[cluster]

    def _read(self, base: str) -> Entries:
        if not self._children(base):
            return {}
        found = {(job, GRAPH): self._client.raw(f"{base}/jobgraphs/{job}") for job in self._children(f"{base}/jobgraphs")}
        for job in self._children(f"{base}/jobs"):
            for number in self._children(f"{base}/jobs/{job}/checkpoints"):
                found[job, int(number)] = self._client.raw(f"{base}/jobs/{job}/checkpoints/{number}")
            with contextlib.suppress(Refused):
                if counter := self._client.raw(f"{base}/jobs/{job}/checkpoint_id_counter"):
                    found[job, COUNTER] = b"%d" % int.from_bytes(counter, "big")
        return found

    def put(self, cluster: str, job: str, number: int, value: bytes | None) -> None:
        path = f"{ROOT}/{cluster}/" + (f"jobgraphs/{job}" if number == GRAPH else f"jobs/{job}/checkpoints/{number:019}")
        if value is None:
            self._remove(path)
        else:
            self._create(path, value)
            self._create(path + "/locks")

    def use_layout_of_flink_1_12(self, cluster: str, job: str) -> None:
        """Moves the job's checkpoints and counter to their old paths, and removes its job graph, as in application mode."""
        base = f"{ROOT}/{cluster}"
        for number in self._children(f"{base}/jobs/{job}/checkpoints"):
            self._create(f"{base}/checkpoints/{job}/{number}", self._client.raw(f"{base}/jobs/{job}/checkpoints/{number}"))
        self._create(f"{base}/checkpoint-counter/{job}", self._client.raw(f"{base}/jobs/{job}/checkpoint_id_counter"))
        self._remove(f"{base}/jobs")
        self._remove(f"{base}/jobgraphs")

    def set_counter(self, cluster: str, job: str, value: int) -> None:
        self._create(f"{ROOT}/{cluster}/jobs/{job}/checkpoint_id_counter", struct.pack(">i", value))

    def drop(self, cluster: str, job: str = "") -> None:
        self._remove(f"{ROOT}/{cluster}" + (f"/jobs/{job}" if job else ""))

    def publish_rest_address(self, cluster: str, url: str) -> None:
        self._create(f"{ROOT}/{cluster}/leader/rest_server/connection_info", flink_format.leader(url), ephemeral=True)

    def publish_job_address(self, cluster: str, job: str) -> None:
        self._create(f"{ROOT}/{cluster}/leader/{job}/connection_info", flink_format.leader("akka://flink/user/rpc/jobmanager_2"), ephemeral=True)

    def withdraw_rest_address(self, cluster: str) -> None:
        self._remove(f"{ROOT}/{cluster}/leader/rest_server/connection_info")

    def scale(self, cluster: str, replicas: int | None) -> None:
        latch = f"{ROOT}/{cluster}/leader/latch/_c_1-latch-0000000000"
        if replicas:
            self._create(latch, ephemeral=True)
        else:
            self._remove(latch)
