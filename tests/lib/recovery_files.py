"""Job graphs and completedCheckpoint files with the fields that the verifier reads: IDs, blob keys and state handles."""
from __future__ import annotations

import hashlib
import struct
from collections.abc import Sequence
from urllib.parse import quote

_STREAM = b"\xac\xed\x00\x05"
_NULL = b"\x70"
_RUNTIME = "org.apache.flink.runtime."
_RANDOM = "0123456789abcdef00000000000000ff"


def _utf(text: str) -> bytes:
    return struct.pack(">H", len(text.encode())) + text.encode()


def _string(text: str) -> bytes:
    return b"\x74" + _utf(text)


def _class(name: str, fields: bytes = b"", count: int = 0, flags: int = 2) -> bytes:
    return b"\x72" + _utf(name) + struct.pack(">QBH", 1, flags, count) + fields + b"\x78\x70"


def _object(name: str, **fields: int | bytes) -> bytes:
    """An int is a long, and bytes are a serialized object."""
    described = b"".join(b"J" + _utf(key) if isinstance(value, int) else b"L" + _utf(key) + _string("LObject;") for key, value in fields.items())
    values = b"".join(struct.pack(">Q", value) if isinstance(value, int) else value for value in fields.values())
    return b"\x73" + _class(name, described, len(fields)) + values


def _bytes(data: bytes) -> bytes:
    return b"\x75" + _class("[B") + struct.pack(">i", len(data)) + data


def _collection(elements: Sequence[bytes]) -> bytes:
    return b"\x73" + _class("java.util.ArrayList", flags=3) + b"".join(elements) + b"\x78"


def _id(text: str) -> bytes:
    return _object("org.apache.flink.util.AbstractID", lowerPart=int(text[:16], 16), upperPart=int(text[16:], 16))


def _blob_key(content: bytes) -> bytes:
    return _object(_RUNTIME + "blob.PermanentBlobKey", key=_bytes(hashlib.sha1(content).digest()), random=_id(_RANDOM))


def blob_name(content: bytes) -> str:
    return f"blob_p-{hashlib.sha1(content).hexdigest()}-{_RANDOM}"


#: An object whose writeObject method omits its declared field, as Hadoop's input formats do.
CUSTOM_FORM = b"\x73" + _class("com.example.Format", b"I" + _utf("size"), 1, flags=3) + b"\x77\x04\0\0\0\x01\x78"


def graph(job: str, jars: Sequence[bytes] = (), artifacts: Sequence[bytes] = (), restore_path: str = "", hook: bytes = _NULL,
          options: dict[str, str] | None = None) -> bytes:
    entries = [_object("org.apache.flink.api.common.cache.DistributedCache$DistributedCacheEntry", blobKey=_bytes(_STREAM + _blob_key(content)))
               for content in artifacts]
    settings = _object(_RUNTIME + "jobgraph.SavepointRestoreSettings", recoveryClaimMode=_NULL, restorePath=_string(restore_path) if restore_path else _NULL)
    return _STREAM + _object(_RUNTIME + "jobgraph.JobGraph", jobID=_id(job), jobName=_string("orders"), jobStatusHooks=hook, savepointRestoreSettings=settings,
                             userArtifacts=_collection(entries), userJarBlobKeys=_collection([_blob_key(content) for content in jars]),
                             **({"jobConfiguration": _collection([_string(text) for pair in options.items() for text in pair])} if options else {}))


def application(application_id: str, jar: bytes) -> bytes:
    """An entry of Flink 2.3's application store."""
    return _STREAM + _object("org.apache.flink.client.deployment.application.PackagedProgramApplicationEntry", applicationId=_id(application_id),
                             applicationName=_string("orders"),
                             userJarInfo=_object("org.apache.flink.client.program.JarInfo", jarBlobKey=_blob_key(jar), jarName=_string("orders.jar")))


def _path(uri: str) -> bytes:
    return _object("org.apache.flink.core.fs.Path", uri=_object("java.net.URI", string=_string(quote(uri, safe="/:"))))


def _file(uri: str, size: int) -> bytes:
    return _object(_RUNTIME + "state.filesystem.FileStateHandle", stateSize=size, filePath=_path(uri))


def completed(job: str, number: int, pointer: str, files: Sequence[tuple[str, int]] = (), tables: Sequence[tuple[str, int]] = (),
              segments: Sequence[tuple[str, int, int]] = (), inline: bytes | None = None, **fields: int | bytes) -> bytes:
    """files, tables (of RocksDB): (URI, size). segments: (URI, offset, size). inline: the _metadata of a checkpoint without a directory."""
    metadata = _file(f"{pointer}/_metadata", 0) if inline is None else _object(_RUNTIME + "state.memory.ByteStreamStateHandle", data=_bytes(inline))
    handles = [_file(*each) for each in files]
    handles += [table(_file(*each), "1.sst") for each in tables]
    handles += [stream(uri, size, offset) for uri, offset, size in segments]
    return _STREAM + _object(_RUNTIME + "checkpoint.CompletedCheckpoint", checkpointID=number, externalPointer=_string(pointer), job=_id(job),
                             metadataHandle=metadata, operatorStates=_collection(handles), **fields)


def stream(uri: str, size: int, offset: int | None = None) -> bytes:
    """The handle of a file, or with `offset` of a segment of a merged file."""
    return _file(uri, size) if offset is None else _object(
        _RUNTIME + "state.filemerging.SegmentFileStateHandle", startPos=offset, stateSize=size, filePath=_path(uri))


def table(handle: bytes, name: str) -> bytes:
    return _object(_RUNTIME + "state.IncrementalKeyedStateHandle$HandleAndLocalPath", handle=handle, localPath=_string(name))


def key_groups(handle: bytes, first: int, offsets: Sequence[int]) -> bytes:
    array = b"\x75" + _class("[J") + struct.pack(f">i{len(offsets)}q", len(offsets), *offsets)
    groups = _object(_RUNTIME + "state.KeyGroupRangeOffsets", keyGroupRange=_object(_RUNTIME + "state.KeyGroupRange", startKeyGroup=first), offsets=array)
    return _object(_RUNTIME + "state.KeyGroupsStateHandle", groupRangeOffsets=groups, stateHandle=handle)


def change_set(handle: bytes, offset: int) -> bytes:
    return _object("org.apache.flink.api.java.tuple.Tuple2", f0=handle, f1=_object("java.lang.Long", value=offset))


def subtask(managed: Sequence[bytes] = (), raw: Sequence[bytes] = ()) -> bytes:
    """Keyed state, for a field of completed()."""
    return _object(_RUNTIME + "checkpoint.OperatorSubtaskState", managedKeyedState=_collection(managed), rawKeyedState=_collection(raw))
