"""Answers of two ZooKeeper servers in a form in which they are equal: without times, zxids and sessions in their order."""
import struct

from tests.door import random_requests as ask

_STAT = struct.Struct(">qqqqiiiqiiq")
_HEAD = struct.Struct(">iqi")
_INT = struct.Struct(">i")
_STAT_BEHIND = frozenset((ask.EXISTS, ask.GET, ask.SET, ask.SET_ACL, ask.CREATE2, ask.CONTAINER))
_LISTS = frozenset((ask.CHILDREN, ask.EPHEMERALS))


class Side:
    """What the numbers of one server stand for."""

    def __init__(self, before):
        self.writes = {}  # zxid -> number of the request that had it
        self.sessions = {0: 0}
        self.before = before  # zxid up to which all was there already

    def _write(self, zxid):
        known = self.writes.get(zxid)
        if known is None:
            return 0 if zxid <= self.before else f"zxid {zxid} of no request"
        return known

    def _stat(self, body, at):
        czxid, mzxid, ctime, mtime, version, cversion, aversion, owner, size, children, pzxid = _STAT.unpack_from(body, at)
        return (self._write(czxid), self._write(mzxid), ctime <= mtime, version, cversion, aversion, self.sessions.get(owner, "unknown session"),
                size, children, self._write(pzxid))

    def _names(self, body, at=0):
        """Sorted, since servers list them in any order; and where they end."""
        names = []
        count, = _INT.unpack_from(body, at)
        at += 4
        for _ in range(count):
            size, = _INT.unpack_from(body, at)
            names.append(body[at + 4:at + 4 + size])
            at += 4 + size
        return sorted(names), at

    def _text_end(self, body, at):
        return at + 4 + max(0, _INT.unpack_from(body, at)[0])

    def _parts(self, body):
        parts, at = [], 0
        while True:
            kind, done, error = ask.PART.unpack_from(body, at)
            at += ask.PART.size
            parts.append((kind, done, error))
            if done:
                return parts, body[at:]
            begin = at
            if kind == -1:
                at += 4
            elif kind == ask.CHILDREN:
                names, at = self._names(body, at)
                parts.append(names)
                continue
            elif kind in (ask.CREATE, ask.CREATE2, ask.GET):
                at = self._text_end(body, at)
            parts.append(body[begin:at])
            if kind in (ask.CREATE2, ask.GET, ask.SET):
                parts.append(self._stat(body, at))
                at += _STAT.size

    def plain(self, frame, kind, number):
        """One answer to the request with this type and number."""
        xid, zxid, error = _HEAD.unpack_from(frame)
        body = frame[16:]
        if error:
            return xid, error, body
        if kind in ask.WRITES:
            self.writes.setdefault(zxid, number)
        if kind in _STAT_BEHIND:
            return xid, body[:-68], self._stat(body, len(body) - 68)
        if kind in _LISTS:
            return xid, self._names(body)[0]
        if kind == ask.CHILDREN2:
            return xid, self._names(body)[0], self._stat(body, len(body) - 68)
        if kind == ask.GET_ACL:
            return xid, body[:-68], self._stat(body, len(body) - 68)
        if kind in (ask.MULTI, ask.READS):
            return xid, self._parts(body)
        if kind == ask.WHO_AM_I:
            return xid, sorted(body)
        if kind == ask.SYNC:
            return xid, body[4:].decode(errors="replace")  # Java makes U+FFFD of what is no UTF-8
        return xid, body
