"""Flink's storage: one directory, which is also served as the bucket s3://bkt and as hdfs://ns, and is reachable through a symbolic link."""
from __future__ import annotations

import contextlib
import functools
import hashlib
import json
import os
import re
from collections.abc import Iterator
from typing import Literal

from tests.deletion import flink_format
from tests.deletion.clock import Clock
from tests.deletion.file_tree import FileTree
from tests.deletion.file_tree import read as read

BUCKET = "bkt"
Scheme = Literal["file", "s3", "hdfs"]
#: The spellings of the root of remote storage. Flink writes the first.
REMOTE_ROOTS = {"s3": [f"{scheme}://{BUCKET}" for scheme in ("s3", "s3a", "s3p")], "hdfs": ["hdfs://ns", "hdfs://namenode:8020"]}
_REMOTE_ROOT = re.compile("|".join([*(f"^{root}" for roots in REMOTE_ROOTS.values() for root in roots), "^hdfs:(//)?(?=/)"]))


class Storage:
    def __init__(self, work: str, clock: Clock) -> None:
        self.root, self.link, self.other_mount = f"{work}/data", f"{work}/link", f"{work}/mnt"
        self.ha_directory = f"{self.root}/ha"  # high-availability.storageDir
        self.scheme: Scheme = "file"
        self.path_of = functools.lru_cache(maxsize=4096)(self._path_of)
        self._clock = clock
        self.tree = FileTree(clock)

    @property
    def is_remote(self) -> bool:
        return self.scheme != "file"

    def reset(self, scheme: Scheme) -> None:
        """The caller has emptied the working directory."""
        self.scheme = scheme
        self.tree.forget()
        os.makedirs(self.ha_directory)
        os.symlink(self.root, self.link)

    def uri(self, path: str) -> str:
        """The URI that Flink writes."""
        return path.replace(self.root, REMOTE_ROOTS[self.scheme][0]) if self.is_remote else "file:" + path

    def _path_of(self, uri: str) -> str:
        """The canonical path of any spelling."""
        path = re.sub("^file:/*", "/", _REMOTE_ROOT.sub(self.root, uri))
        return os.path.normpath(path).replace(self.link, self.root)

    def write(self, path: str, data: bytes, length: int = 0) -> None:
        """`length` extends the file with a hole."""
        if not os.path.isdir(directory := os.path.dirname(path)):
            os.makedirs(directory, exist_ok=True)
        with open(path, "wb", buffering=0) as file:
            file.write(data)
            if length:
                file.truncate(length)
            os.utime(file.fileno(), (self._clock.now(),) * 2)

    def remove(self, path: str) -> None:
        """Also removes the parent directories that become empty, because a bucket has none."""
        with contextlib.suppress(OSError):
            os.unlink(path)
            while (path := os.path.dirname(path)) not in (self.root, self.ha_directory):
                os.rmdir(path)

    def snapshot(self, top: str | None = None) -> dict[str, bytes]:
        """All files by path. Files that a program under test wrote get the current simulated time."""
        return self.tree.files(top or self.root)

    def checkpoint_files(self, directory: str) -> list[str] | None:
        """_metadata and the files that it references. None if one of them is missing."""
        data = read(directory + "/_metadata")
        if not data:
            return None
        files = [self.path_of(uri) for uri in flink_format.referenced_files(data)]
        return [directory + "/_metadata", *files] if all(map(os.path.exists, files)) else None

    def pin(self, checkpoint: str) -> None:
        """Writes a pin that predates the job's use of the checkpoint, or that an older version set without asking whether the job runs."""
        job_directory, name = os.path.split(checkpoint)
        digest = hashlib.sha256(read(checkpoint + "/_metadata") or b"").hexdigest()
        self.write(f"{os.path.dirname(job_directory)}/.holdfast/pins/{os.path.basename(job_directory)}.{name}", json.dumps({"sha256": digest}).encode())

    @contextlib.contextmanager
    def mounted_elsewhere(self) -> Iterator[str]:
        """The view of another host: the storage exists at `other_mount` only."""
        os.rename(self.root, self.other_mount)
        try:
            yield self.other_mount
        finally:
            os.rename(self.other_mount, self.root)

    @contextlib.contextmanager
    def hidden(self, directory: str) -> Iterator[None]:
        """The view of a host that does not have this directory."""
        self.snapshot()
        os.rename(directory, elsewhere := f"{os.path.dirname(self.root)}/hidden")
        try:
            yield
        finally:
            os.rename(elsewhere, directory)
