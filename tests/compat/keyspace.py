"""Reads the keys of a store or a backup as docs/internals/storage-format.md specifies them, independently of the product's decoder."""
from __future__ import annotations

import io
import re
from collections.abc import Iterable, Mapping

Keyspace = dict[str, bytes]
_RECORD_HEADER_SIZE, _DATA = 132, 1
_PUT, _DELETE, _DELETE_PREFIX, _MOVE_PREFIX = 1, 2, 3, 4
_PLACEHOLDERS = {"<c>": "/clusters/[^/]+/[^/]+", "<e>": "/events/[^/]+/[^/]+", "<p>": "/.*", "<parent>": ".*", "<name>": ".+"}


class _Reader(io.BytesIO):
    def number(self, size: int) -> int:
        return int.from_bytes(self.read(size), "big")

    def field(self) -> bytes:
        return self.read(self.number(4))


def _read_snapshot(data: bytes) -> Keyspace:
    reader, keys = _Reader(data), {}
    reader.seek(8 + 4 + 16 + 8 + 8 + 32 + 16 + 8)
    for _ in range(reader.number(8)):
        key = reader.field().decode()
        keys[key] = reader.field()
        reader.read(8 + 8 + 8 + 16)
    return keys


def _apply(keys: Keyspace, transaction: bytes) -> None:
    reader = _Reader(transaction)
    while operation := reader.number(1):
        key = reader.field().decode()
        if operation == _PUT:
            reader.read(16)
            keys[key] = reader.field()
        elif operation == _DELETE:
            keys.pop(key, None)
        else:
            removed = {name: keys.pop(name) for name in list(keys) if name.startswith(key)}
            if operation == _MOVE_PREFIX:
                prefix = reader.field().decode()
                keys.update({prefix + name.removeprefix(key): value for name, value in removed.items()})


def of_store(files: Mapping[str, bytes]) -> Keyspace:
    """`files` are the objects of a store that has a snapshot."""
    snapshot = max(name for name in files if name.startswith("snap/"))
    keys, last = _read_snapshot(files[snapshot]), "log/" + snapshot.removeprefix("snap/").replace("-", "/")
    for name in sorted(name for name in files if name.startswith("log/") and name > last):
        if int.from_bytes(files[name][12:16], "big") == _DATA:
            reader = _Reader(files[name][_RECORD_HEADER_SIZE + 8:])
            count = reader.number(4)
            reader.read(8 + 8)
            for _ in range(count):
                _apply(keys, reader.field())
    return keys


def of_backup(data: bytes) -> Keyspace:
    reader = _Reader(data)
    reader.seek(8 + 4 + 8)
    reader.field()  # the daemon's version
    reader.field()  # the snapshot's name
    return _read_snapshot(b"".join(iter(reader.field, b"")))


def documented_kinds(page: str) -> list[str]:
    """The keys in the first column of the tables of storage-format.md, such as `<c>/graphs/<job>`."""
    cells = re.findall(r"^\| (`(?:/|<[ce]>)[^|]*)\|", page, re.M)
    return sorted({kind for cell in cells for kind in re.findall("`([^`]+)`", cell) if "…" not in kind})


def missing_kinds(kinds: Iterable[str], keys: Iterable[str]) -> list[str]:
    names = list(keys)
    patterns = {kind: re.sub("<[^>]+>", lambda match: _PLACEHOLDERS.get(str(match[0]), "[^/]+"), kind) for kind in kinds}
    return [kind for kind, pattern in patterns.items() if not any(re.fullmatch(pattern, name) for name in names)]
