"""Jobs whose serialized checkpoints list their state files, on any HA service, and checkpoints with the wrong paths of FLINK-39964."""
from __future__ import annotations

import os
import struct
import uuid
from collections.abc import Sequence

from tests.deletion import flink_format
from tests.deletion.ha_store import GRAPH, FlinkHaStore, HaStore
from tests.deletion.scenario import JOB_A, PluginJob, Scenario
from tests.deletion.storage import read
from tests.lib import recovery_files
from tests.lib.failure import require

NO_DIRECTORY = "<checkpoint-not-externally-addressable>"


class SerializedScenario(Scenario):
    def wrong_checkpoint(self, number: int, reused: str, job_directory: str = "") -> tuple[str, list[str]]:
        """A checkpoint whose _metadata has only the name of the file `reused`. Returns its directory and its state files."""
        directory = self.checkpoint(job_directory or f"{self.cp1}/{JOB_A}", number, [reused])
        files, data = self.state_of(directory), read(f"{directory}/_metadata") or b""
        size, uri, name = struct.pack(">q", flink_format.STATE_FILE_SIZE), self.uri(reused).encode(), os.path.basename(reused).encode()
        absolute, relative = b"\2" + size + struct.pack(">H", len(uri)) + uri, b"\6" + struct.pack(">H", len(name)) + name + size
        require(absolute in data, "the _metadata does not reference the file")
        self.storage.write(f"{directory}/_metadata", data.replace(absolute, relative))
        return directory, files

    def savepoint_file(self) -> str:
        return self.state_file(f"{self.storage.root}/savepoints/savepoint-aaaaaa-000000000001")

    def state_of(self, directory: str) -> list[str]:
        """The state files with absolute paths. Empty if one is missing."""
        return (self.storage.checkpoint_files(directory) or [])[1:]

    def serialized(self, number: int, directory: str, files: Sequence[str] = (), inline: bytes | None = None) -> bytes:
        return recovery_files.completed(JOB_A, number, self.uri(directory) if directory else NO_DIRECTORY, inline=inline, timestamp=1000, completionTimestamp=2000,
                                        tables=[(self.uri(path), flink_format.STATE_FILE_SIZE) for path in files], props=flink_format.checkpoint_properties(True))

    def commit_with_object(self, job: PluginJob, number: int, directory: str, data: bytes | None, retained: int = 1) -> str:
        """Commits a checkpoint as the plugin does, or without `data` as earlier plugins did. Returns the path of its object."""
        path = f"{self.storage.ha_directory}/orders/checkpoints_{job.id}/checkpoint-{number}-{'5' * 12}-1-{uuid.uuid4().hex[:8]}"
        if data is not None:
            self.storage.write(path, data)
        now = self.clock.now_ms()
        require(job.session.call("POST", f"/jobs/{job.id}/checkpoints", {
            "id": number, **({"pointer": self.uri(directory)} if directory else {"inline": ""}), "started_ms": now, "completed_ms": now, "size": 1, "num_retained": retained,
            "properties": {"type": "CHECKPOINT", "discard_on": ["subsumed"], **({} if data is None else {"object": self.uri(path)})}}) is not None, "the commit was rejected")
        return path

    def retain(self, store: HaStore, number: int, directory: str, data: bytes) -> str:
        """Leaves the suspended job JOB_A of the cluster "orders" with this checkpoint. Returns the path of the serialized checkpoint."""
        if isinstance(store, FlinkHaStore):
            store.add("orders", JOB_A, GRAPH, flink_format.job_graph("orders"), uuid.uuid4().hex[:12])
            store.set_counter("orders", JOB_A, number + 1)
            return store.add("orders", JOB_A, number, data, uuid.uuid4().hex[:12])
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        path = self.commit_with_object(job, number, directory, data)
        job.suspend()
        return path

    def retain_wrong(self, store: HaStore) -> tuple[str, list[str]]:
        """The job has claimed a native savepoint, and still uses one of its files."""
        directory, files = self.wrong_checkpoint(3, self.savepoint_file())
        self.retain(store, 3, directory, self.serialized(3, directory, files))
        return directory, files
