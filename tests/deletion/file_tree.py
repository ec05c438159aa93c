"""Reads all files below a directory. A directory is read again only after inotify has reported a change in it."""
from __future__ import annotations

import contextlib
import ctypes
import os
import struct
from typing import NamedTuple

from tests.deletion.clock import Clock

_LIBC = ctypes.CDLL(None, use_errno=True)
_MODIFY, _MOVED_FROM, _MOVED_TO, _CREATE, _DELETE, _DELETE_SELF, _MOVE_SELF, _OVERFLOW, _IGNORED = 0x2, 0x40, 0x80, 0x100, 0x200, 0x400, 0x800, 0x4000, 0x8000
_CHANGES = _MODIFY | _MOVED_FROM | _MOVED_TO | _CREATE | _DELETE | _DELETE_SELF | _MOVE_SELF
_EVENT = struct.Struct("iIII")


def read(path: str) -> bytes | None:
    try:
        with open(path, "rb", buffering=0) as file:
            return file.readall()
    except (FileNotFoundError, NotADirectoryError, IsADirectoryError, ProcessLookupError):
        return None


class _Listing(NamedTuple):
    files: dict[str, bytes]
    directories: list[str]


class FileTree:
    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._events = _LIBC.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        if self._events < 0:
            raise OSError(ctypes.get_errno(), "inotify_init1")
        self._watched: dict[int, str] = {}
        self._listings: dict[str, _Listing] = {}
        self._contents: dict[str, tuple[tuple[int, int, int], bytes]] = {}

    def close(self) -> None:
        os.close(self._events)

    def forget(self) -> None:
        self._listings.clear()
        self._contents.clear()

    def files(self, top: str) -> dict[str, bytes]:
        """All files by path. Files and directories with a real modification time get the current simulated time."""
        self._forget_changed()
        files: dict[str, bytes] = {}
        pending = [top]
        while pending:
            directory = pending.pop()
            if listing := self._listings.get(directory) or self._list(directory):
                files.update(listing.files)
                pending += listing.directories
        return files

    def _forget_changed(self) -> None:
        with contextlib.suppress(BlockingIOError):
            while data := os.read(self._events, 65536):
                offset = 0
                while offset < len(data):
                    watch, mask, _, length = _EVENT.unpack_from(data, offset)
                    offset += _EVENT.size + length
                    if mask & (_MOVE_SELF | _OVERFLOW):
                        self._listings.clear()
                    self._listings.pop(self._watched.pop(watch, "") if mask & _IGNORED else self._watched.get(watch, ""), None)

    def _stat(self, path: str) -> os.stat_result:
        status = os.lstat(path)
        if status.st_mtime < self._clock.first_simulated:
            os.utime(path, (self._clock.now(),) * 2, follow_symlinks=False)
        return status

    def _list(self, directory: str) -> _Listing | None:
        watch = _LIBC.inotify_add_watch(self._events, os.fsencode(directory), _CHANGES)
        try:
            self._stat(directory)
            entries = list(os.scandir(directory))
        except FileNotFoundError:
            return None
        listing = _Listing({}, [])
        for entry in entries:
            path = entry.path
            if entry.is_dir(follow_symlinks=False):
                listing.directories.append(path)
                continue
            try:
                status = self._stat(path)
            except FileNotFoundError:
                continue
            version, known = (status.st_ino, status.st_mtime_ns, status.st_size), self._contents.get(path)
            if known and known[0] == version:
                listing.files[path] = known[1]
            elif (data := read(path)) is not None:
                listing.files[path] = data
                self._contents[path] = version, data
        if watch >= 0:
            self._watched[watch], self._listings[directory] = directory, listing
        return listing
