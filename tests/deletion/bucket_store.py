"""The files of storage.py as the store of the fake S3 server, with simulated modification times."""
from __future__ import annotations

import os
from stat import S_ISDIR

from tests.deletion.storage import BUCKET, Storage, read
from tests.lib.fake_s3 import Stat


class BucketStore:
    """BUCKET is the root of the storage. Any other bucket is the subdirectory with its name."""

    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self.archived: set[str] = set()  # the paths that a listing shows in an archive class

    def _path(self, bucket: str, key: str) -> str:
        return self._storage.root + os.path.normpath("/" + (key if bucket == BUCKET else f"{bucket}/{key}").lstrip("/"))

    def read(self, bucket: str, key: str) -> bytes | None:
        return read(self._path(bucket, key))

    def stat(self, bucket: str, key: str) -> Stat | None:
        try:
            status = os.stat(self._path(bucket, key))
        except (FileNotFoundError, NotADirectoryError):
            return None
        return None if S_ISDIR(status.st_mode) else Stat(status.st_size, status.st_mtime, "<StorageClass>GLACIER</StorageClass>" * (self._path(bucket, key) in self.archived))

    def write(self, bucket: str, key: str, data: bytes) -> None:
        self._storage.write(self._path(bucket, key), data)

    def remove(self, bucket: str, key: str) -> None:
        self._storage.remove(self._path(bucket, key))

    def sorted_keys(self, bucket: str, prefix: str) -> list[str]:
        root = self._path(bucket, "").rstrip("/") + "/"
        return sorted(os.path.join(directory, name).removeprefix(root) for directory, _, names in os.walk(root + os.path.dirname(prefix)) for name in names)
