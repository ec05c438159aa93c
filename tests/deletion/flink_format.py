"""Flink's serialized forms, reduced to the fields that Holdfast reads."""
from __future__ import annotations

import functools
import re
import struct
import urllib.parse
from collections.abc import Sequence

STATE_FILE_SIZE = 36  # a state file contains the UUID that it was first named by

_STREAM = b"\xac\xed\x00\x05"
_STRING = "Ljava/lang/String;"
_RUNTIME = "org.apache.flink.runtime."
_URI = re.compile(rb"file:/|s3[ap]?://|hdfs:/")
_STATE_FILE = re.compile(r"/[0-9a-f-]{36}$")
_QUOTED = re.compile(r'[\s"#%<>?\[\]^`{|}]')
_PROPERTIES = ("discardCancelled", "discardFailed", "discardFinished", "discardSubsumed", "discardSuspended", "forced", "unclaimed")


def _ints(*values: int) -> bytes:
    return struct.pack(f">{len(values)}i", *values)


def _longs(*values: int) -> bytes:
    return struct.pack(f">{len(values)}q", *values)


def _utf(text: str) -> bytes:
    """Java's modified UTF-8, which has two surrogates for a character beyond U+FFFF."""
    units = text if text.isascii() else "".join(chr(unit) for unit, in struct.iter_unpack(">H", text.encode("utf-16-be")))
    data = units.encode(errors="surrogatepass")
    return struct.pack(">H", len(data)) + data


def _text(data: bytes) -> str:
    return data.decode() if data.isascii() else data.decode(errors="surrogatepass").encode("utf-16", "surrogatepass").decode("utf-16")


def quoted(uri: str) -> str:
    """The spelling of java.net.URI, in which Flink serializes a Path and names the directory of the user JARs."""
    return _QUOTED.sub(lambda match: urllib.parse.quote(match[0]), uri)


def _string(text: str) -> bytes:
    return b"\x74" + _utf(text)


@functools.cache
def _class(name: str, *fields: tuple[str, str], uid: int = 1, flags: int = 2) -> bytes:
    """A class descriptor. A field is (name, JVM type signature)."""
    described = b"".join(kind[0].encode() + _utf(field) + (_string(kind) if len(kind) > 1 else b"") for field, kind in fields)
    return b"\x72" + _utf(name) + struct.pack(">QBH", uid, flags, len(fields)) + described + b"\x78\x70"


def _object(name: str, *fields: tuple[str, str], uid: int = 1, flags: int = 2) -> bytes:
    return b"\x73" + _class(name, *fields, uid=uid, flags=flags)


def _enum(name: str, value: str) -> bytes:
    return b"\x7e" + _class(name, uid=0, flags=0x12) + _string(value)


def _serialized_file(uri: str, size: int) -> bytes:
    return b"".join((
        _object(_RUNTIME + "state.filesystem.FileStateHandle", ("stateSize", "J"), ("filePath", "LPath;")), _longs(size),
        _object("org.apache.flink.core.fs.Path", ("uri", "Ljava/net/URI;")),
        _object("java.net.URI", ("string", _STRING), uid=0xac01782e439e49ab, flags=3), _string(quoted(uri)), b"\x78"))


def state_handle(uri: str, size: int, delete_marker: bool) -> bytes:
    """The value of an HA entry. Kubernetes HA wraps the handle in a delete marker."""
    marker = _object("org.apache.flink.kubernetes.highavailability.KubernetesStateHandleStore$StateHandleWithDeleteMarker",
                     ("markedForDeletion", "Z"), ("inner", "LHandle;")) + b"\0"
    return b"".join((
        _STREAM, marker if delete_marker else b"",
        _object(_RUNTIME + "state.RetrievableStreamStateHandle", ("wrappedStreamStateHandle", "LHandle;")), _serialized_file(uri, size)))


def _checkpoint_properties(claimed: bool) -> bytes:
    return (_object(_RUNTIME + "checkpoint.CheckpointProperties", *((name, "Z") for name in _PROPERTIES), ("checkpointType", "LType;"))
            + bytes([0, 0, claimed, claimed, 0, 0, not claimed]))


def savepoint_properties(stops_job: bool) -> bytes:
    """The end of a savepoint's _metadata of version 4."""
    kind = _RUNTIME + "checkpoint.SavepointType"
    return b"".join((_STREAM, _checkpoint_properties(False), _object(kind, ("postCheckpointAction", "LAction;")),
                     _enum(kind + "$PostCheckpointAction", "SUSPEND" if stops_job else "NONE")))


def checkpoint_properties(claimed: bool) -> bytes:
    return b"".join((
        _checkpoint_properties(claimed), _object(_RUNTIME + "checkpoint.CheckpointType", ("name", _STRING), ("sharingFilesStrategy", "LStrategy;")),
        _string("Checkpoint"), _enum(_RUNTIME + "checkpoint.SnapshotType$SharingFilesStrategy", "FORWARD_BACKWARD")))


def completed_checkpoint(number: int, pointer: str, started_ms: int, claimed: bool, inline_size: int = 0, files: Sequence[str] | None = None,
                         job: str = "") -> bytes:
    """A completedCheckpoint file or checkpoint object. The caller appends `inline_size` bytes of inlined state. Without `files`, it has no operator states."""
    fields = [("checkpointID", "J"), ("completionTimestamp", "J"), ("timestamp", "J"), ("externalPointer", _STRING), ("props", "LProperties;")]
    states = b"" if files is None else b"\x75" + _class("[L") + _ints(len(files)) + b"".join(_serialized_file(uri, STATE_FILE_SIZE) for uri in files)
    fields += [("operatorStates", "LMap;")] if states else []
    if job:
        fields.append(("job", "LJobID;"))
        states += _object("org.apache.flink.api.common.JobID", ("lowerPart", "J"), ("upperPart", "J")) + bytes.fromhex(job)
    return b"".join((
        _STREAM, _object(_RUNTIME + "checkpoint.CompletedCheckpoint", *fields, *([("state", "[B")] if inline_size else [])),
        _longs(number, started_ms + 1, started_ms), _string(pointer), checkpoint_properties(claimed), states,
        b"\x75" + _class("[B") + _ints(inline_size) if inline_size else b""))


def nested_arrays(depth: int) -> bytes:
    """A valid object stream of arrays that contain one array each."""
    return _STREAM + b"\x75" + _class("[L") + _ints(1) + (b"\x75\x71" + _ints(0x7e0000, 1)) * depth + b"\x70"


def with_many_objects(completed: bytes, count: int) -> bytes:
    """Replaces the one byte of inlined state at the end of a completedCheckpoint file with `count` strings."""
    return completed.removesuffix(_class("[B") + _ints(1)) + _class("[L") + _ints(count) + _string("") * count


def leader(address: str) -> bytes:
    """The connection_info znode of a leader."""
    return _STREAM + bytes([0x77, len(address) + 2]) + _utf(address) + b"\x70"


def is_claimed(completed: bytes) -> bool:
    """Whether Flink deletes the checkpoint of this completedCheckpoint file when it is subsumed."""
    return _checkpoint_properties(True) in completed


def job_graph(name: str, payload_size: int = 0, claims: str = "") -> bytes:
    """A job graph of Flink 1.20, with the restore path `claims` in CLAIM mode or without a restore path. The caller appends `payload_size` bytes."""
    return b"".join((
        _STREAM, _object(_RUNTIME + "jobgraph.JobGraph", ("jobName", _STRING), ("savepointRestoreSettings", "LSettings;"),
                         *([("payload", "[B")] if payload_size else [])), _string(name),
        _object(_RUNTIME + "jobgraph.SavepointRestoreSettings", ("allowNonRestoredState", "Z"), ("recoveryClaimMode", "LMode;"), ("restorePath", _STRING)),
        b"\0", _enum("org.apache.flink.core.execution.RecoveryClaimMode", "CLAIM" if claims else "NO_CLAIM"), _string(claims) if claims else b"\x70",
        b"\x75" + _class("[B") + _ints(payload_size) if payload_size else b""))


def claims_restore_path(graph: bytes) -> bool:
    return _utf("CLAIM") in graph


def _file_handle(uri: str) -> bytes:
    """A name without a directory is relative to the _metadata."""
    return b"\2" + _longs(STATE_FILE_SIZE) + _utf(uri) if "/" in uri else b"\6" + _utf(uri) + _longs(STATE_FILE_SIZE)


def _metadata_header(number: int) -> bytes:
    """Version 3, with one operator that has one subtask."""
    return struct.pack(">IIqii", 0x4960672d, 3, number, 0, 1) + bytes(16) + _ints(1, 128) + b"\0" + _ints(1, 0)


def metadata(number: int, private: str, shared: Sequence[str], merged_directory: str | None = None) -> bytes:
    """A _metadata file with an incremental RocksDB handle. `merged_directory` is the directory of merged files that is in use."""
    operator = _ints(1) + b"\x11" + _ints(0) + _utf(merged_directory) * 2 + b"\1\0" if merged_directory else _ints(0)
    tables = b"".join(_utf(f"{index}.sst") + _file_handle(uri) for index, uri in enumerate(shared))
    keyed = b"\5" + _longs(number) + _utf("backend") + _ints(0, 128) + _file_handle(private) + _ints(len(shared)) + tables + _ints(0)
    return _metadata_header(number) + operator + _ints(0) + keyed + b"\0" + _ints(0, 0)


def inline_metadata(number: int, size: int) -> tuple[bytes, int]:
    """A _metadata file with `size` bytes of inlined state, as (its first bytes, its length). All other bytes are zero."""
    start = _metadata_header(number) + _ints(1) + b"\4" + _ints(0) + b"\1" + _utf("inline") + _ints(size)
    return start, len(start) + size + 14


def with_operator(metadata_file: bytes, first_byte: int) -> bytes:
    """Changes the operator ID in a result of `metadata`."""
    return metadata_file[:24] + bytes([first_byte]) + metadata_file[25:]


def checkpoint_number(metadata_file: bytes) -> int:
    return int(struct.unpack_from(">q", metadata_file, 8)[0])


@functools.lru_cache(maxsize=4096)
def uris(data: bytes) -> tuple[str, ...]:
    """All URIs in a serialized object or a _metadata file, in order."""
    starts = (match.start() for match in _URI.finditer(data))
    return tuple(_text(data[start:start + int.from_bytes(data[start - 2:start], "big")]) for start in starts)


@functools.lru_cache(maxsize=4096)
def referenced_files(metadata_file: bytes) -> tuple[str, ...]:
    """The URIs of the state files of a checkpoint. The private file is the first."""
    return tuple(uri for uri in uris(metadata_file) if _STATE_FILE.search(uri))
