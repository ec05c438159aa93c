"""The same random requests to a real ZooKeeper and to holdfastd, which has to give the same answers and events.

    python3 -m tests.door.differential --requests 1000000 --seed 7
    python3 -m tests.door.differential --seed 7 --round 12          one round again, as it is printed when answers differ

Each round has a node of its own and new sessions. Several clients take turns; each sends a row of requests without waiting, and when
it has its answers, the others are asked for their events. Left out is what differs on purpose (docs/concepts/zookeeper-endpoint.md).
"""
import argparse
import random
import socket
import struct
import sys
import tempfile
import time
from collections import deque
from pathlib import Path

from tests.door import random_requests as ask
from tests.door.answers import Side
from tests.lib import seeds
from tests.lib.door import Door
from tests.lib.junit import Results
from tests.lib.zookeeper import Ensemble
from tests.lib.zookeeper_client import NO_AUTH, NO_NODE, NOT_EMPTY, Client, Refused

CLIENTS, ROW_MAX, ROWS = 3, 400, 12
EVENT = -1
FENCE = 0x7fffffff
TIMEOUT_MS = 30000
# Answers are compared, not disks; containers stay until they are deleted; and a refused request is nothing to write down.
QUICK = ("-Dzookeeper.forceSync=no", "-Dznode.container.checkIntervalMs=86400000", "-Dholdfast.log=ERROR", "-Dzookeeper.digest.enabled=false")
SETTINGS = {"store": "memory:"}


class Different(Exception):
    """What the two said."""


class Connection:
    """To one server. Frames are kept until somebody asks for them."""

    def __init__(self, port, session=0, password=bytes(16), zxid=0):
        self.port = port
        self._socket = socket.create_connection(("127.0.0.1", port), timeout=60)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._buffer = b""
        self._frames = deque()
        self.zxid = zxid
        self.send(ask.text(struct.pack(">iqiq", 0, zxid, TIMEOUT_MS, session) + ask.text(password) + b"\0"))
        answer = self.frame()
        self.session, = struct.unpack_from(">q", answer, 8)
        self.password = answer[20:36]
        self.welcome = answer[:8], len(answer), self.session != 0

    def send(self, data):
        self._socket.sendall(data)

    def frame(self):
        while not self._frames:
            data = self._socket.recv(1 << 20)
            if not data:
                raise Different(f"the server at port {self.port} has closed the connection")
            data, at = self._buffer + data, 0
            while len(data) - at >= 4:
                end = at + 4 + int.from_bytes(data[at:at + 4], "big")
                if end > len(data):
                    break
                self._frames.append(data[at + 4:end])
                at = end
            self._buffer = data[at:]
        return self._frames.popleft()

    def close(self):
        self._socket.close()


class Pair:
    """One client of both servers. `asked` has what all clients of a round have asked, and ZooKeeper's answers."""

    def __init__(self, ports, sides, number, asked):
        self.sides = sides
        self.number = number
        self._asked = asked
        self.both = [Connection(port) for port in ports]
        self._learn(number)

    def _learn(self, number):
        for side, connection in zip(self.sides, self.both):
            side.sessions.setdefault(connection.session, number)
        self._equal("the connection", *(connection.welcome for connection in self.both))

    def _equal(self, what, expected, found):
        if expected != found:
            raise Different(f"{what}\n   ZooKeeper: {expected}\n   holdfastd: {found}")

    def again(self):
        """Another connection for the same session."""
        for connection in self.both:
            connection.close()
        self.both = [Connection(old.port, old.session, old.password, old.zxid) for old in self.both]
        self._equal("the connection after the first", *(connection.welcome for connection in self.both))

    def _row(self, side, connection, requests, first):
        """Answers, with the events before each; those that came together are sorted, as a session's end has no order."""
        said, events = [], []
        for place, (kind, _) in enumerate(requests):
            while True:
                frame = connection.frame()
                if frame[:4] != b"\xff\xff\xff\xff":
                    break
                events.append(frame[16:])
            zxid, = struct.unpack_from(">q", frame, 4)
            if zxid < connection.zxid:
                raise Different(f"the zxid of an answer falls from {connection.zxid} to {zxid} on port {connection.port}")
            connection.zxid = zxid
            said.append((sorted(events), side.plain(frame, kind, first + place)))
            events = []
        return said

    def ask(self, requests, first):
        """Sends (type, body) to both; returns what ZooKeeper answered."""
        for connection in self.both:
            zxid = struct.pack(">q", connection.zxid)
            connection.send(b"".join(
                struct.pack(">iii", len(body) + (16 if kind in (ask.SET_WATCHES, ask.SET_WATCHES2) else 8), first + place, kind)
                + (zxid if kind in (ask.SET_WATCHES, ask.SET_WATCHES2) else b"") + body for place, (kind, body) in enumerate(requests)))
        expected, found = (self._row(side, connection, requests, first) for side, connection in zip(self.sides, self.both))
        if expected != found:
            place = next(place for place, (one, other) in enumerate(zip(expected, found)) if one != other)
            self._asked.extend((self.number, *request, answer) for request, answer in zip(requests[:place], expected))
            kind, body = requests[place]
            self._equal(f"{self._history(body)}request {first + place} of session {self.number}: type {kind}, {body}", expected[place], found[place])
        self._asked.extend((self.number, *request, answer) for request, answer in zip(requests, expected))
        return expected

    def _history(self, body):
        """The last requests that were about the same node."""
        path = body[4:4 + int.from_bytes(body[:4], "big")]
        about = [one for one in self._asked if path and path in one[2]]
        return "".join(f"session {session}: type {kind}, {body[:200]}: {answer}\n" for session, kind, body, answer in about[-12:])

    def end(self, number):
        self.ask([(ask.CLOSE, b"")], number)
        for connection in self.both:
            connection.close()


#: What a server has from the beginning.
OWN = frozenset((b"/zookeeper", b"/zookeeper/config", b"/zookeeper/quota"))


def tops(parent, names):
    """What requests have made below / or /zookeeper, many of them beside the round's own node."""
    return [path for path in (parent.rstrip(b"/") + b"/" + name for name in names) if path not in OWN]


class Round:
    """The requests below one node."""

    def __init__(self, ports, sides, seed, number):
        self._ports, self._sides = ports, sides
        self._random = random.Random(f"{seed} {number}").random
        self._root = b"/round-%d" % number
        self._about = int(self._random() * 4)
        self._requests = ask.Requests(self._random, self._root, self._about)
        self._asked = number << 20  # xid, and the number by which a write is known
        self._sessions = number << 8
        self._history = []
        self.count = 0

    def _client(self):
        self._sessions += 1
        client = Pair(self._ports, self._sides, self._sessions, self._history)
        if self._about == ask.ACLS and self._random() < 0.5:
            for connection in client.both:
                connection.send(ask.text(struct.pack(">iii", -4, 100, 0) + ask.text(b"digest") + ask.text(b"bob:secret")))
                connection.frame()
        return client

    def _ask(self, client, requests):
        self._asked += len(requests)
        self.count += len(requests)
        return client.ask(requests, self._asked - len(requests) + 1)

    def _learn_names(self, requests, answers):
        """Nodes whose names end in numbers."""
        known = self._requests.numbered
        for (kind, _), (_, answer) in zip(requests, answers):
            if kind == ask.CREATE and len(answer) == 2 and answer[1][-10:].isdigit():
                known.append(answer[1][4:])
        del known[1:-12]

    def _rows(self):
        """A row ends with setACL: ZooKeeper checks writes that are on their way behind it by the ACL of before."""
        row = []
        for _ in range(int(self._random() * ROW_MAX) + 1):
            row.append(self._requests.request())
            if row[-1][0] == ask.SET_ACL:
                yield row
                row = []
        if row:
            yield row

    def run(self):
        clients = [self._client() for _ in range(CLIENTS)]
        self._ask(clients[0], [(ask.CREATE, ask.text(self._root) + ask.text(b"") + ask.OPEN + bytes(4))])
        for _ in range(ROWS):
            at = int(self._random() * CLIENTS)
            chance = self._random()
            if chance < 0.05:
                self._asked += 1
                clients[at].end(self._asked)
                clients[at] = self._client()
            elif chance < 0.1:
                clients[at].again()
                if self._about != ask.ACLS and clients[at].both[0].zxid > 0:  # a client without an answer has no watches
                    self._ask(clients[at], [self._requests.watch_lists()])
            for requests in self._rows():
                self._learn_names(requests, self._ask(clients[at], requests))
            for client in clients:
                if client is not clients[at]:
                    self._ask(client, [(ask.EXISTS, ask.text(b"/") + b"\0")])
        for client in clients[1:]:
            self._asked += 1
            client.end(self._asked)
        self._remove(clients[0])
        self._asked += 1
        clients[0].end(self._asked)

    def _remove(self, client):
        """Compares the tree that is left, level by level, and takes it away."""
        level, paths = [], []
        for parent in (b"/", b"/zookeeper"):
            _, (_, names) = self._ask(client, [(ask.CHILDREN, ask.text(parent) + b"\0")])[0]
            level += [path for path in tops(parent, names) if path.startswith(self._root) or not path.startswith(b"/round-")]
        while level:
            paths += level
            answers = self._ask(client, [(ask.CHILDREN2, ask.text(path) + b"\0") for path in level])
            level = [path + b"/" + name for path, (_, answer) in zip(level, answers) if isinstance(answer[1], list) for name in answer[1]]
        self._ask(client, [(kind, ask.text(path) + more) for path in paths for kind, more in ((ask.GET, b"\0"), (ask.GET_ACL, b""))])
        self._ask(client, [(ask.DELETE, ask.text(path) + ask.ANY) for path in reversed(paths)])


class Idle:
    """A container without children on each server. holdfastd removes such ones once a minute, and ZooKeeper not in this test: so it tells
    whether that was the difference."""

    PATH = "/zookeeper/quota/idle"

    def __init__(self, ports):
        self._clients = [Client(port, timeout_ms=TIMEOUT_MS) for port in ports]

    def renew(self):
        for client in self._clients:
            self._remove(client, self.PATH)
            client.create_container(self.PATH)
            client.create(self.PATH + "/child")
            client.delete(self.PATH + "/child")

    def is_gone(self):
        """Waits a moment: containers go one after the other, this one last."""
        end = time.monotonic() + 3
        while "idle" in self._clients[1].children("/zookeeper/quota"):
            if time.monotonic() > end:
                return False
            time.sleep(0.05)
        return True

    def remove_round(self):
        """What a round left, on both."""
        for client in self._clients:
            for parent in ("/", "/zookeeper"):
                for path in tops(parent.encode(), map(str.encode, client.children(parent))):
                    self._remove(client, path.decode())

    def _remove(self, client, path):
        try:
            for name in client.children(path):
                self._remove(client, f"{path}/{name}")
            client.delete(path)
        except Refused as refused:
            if refused.code not in (NO_NODE, NO_AUTH, NOT_EMPTY):
                raise


def newest(port):
    """The zxid that a server is at."""
    connection = Connection(port)
    connection.send(ask.text(struct.pack(">ii", 1, ask.EXISTS) + ask.text(b"/") + b"\0"))
    zxid, = struct.unpack_from(">q", connection.frame(), 4)
    connection.close()
    return zxid


def compare(ports, options):
    """Returns how many requests were answered alike, and whether all were."""
    idle = Idle(ports)
    done, number = 0, options.round or 0
    while done < options.requests:
        idle.renew()
        one = Round(ports, [Side(newest(port)) for port in ports], options.seed, number)
        try:
            one.run()
        except Different as different:
            if idle.is_gone():
                idle.remove_round()
                continue
            print(f"different: {different}\nagain: ./test differential --seed {options.seed} --round {number}", flush=True)
            return done, False
        done += one.count
        number += 1
        if options.round is not None:
            break
    return done, True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--requests", type=int, default=10000)
    parser.add_argument("--seed", type=int, default=seeds.default())
    parser.add_argument("--round", type=int)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="holdfast-differential-") as folder:
        ensemble = Ensemble(folder, 1, java_flags=QUICK).start()
        door = Door(Path(folder), settings=SETTINGS)
        try:
            door.start()
            door.wait_serves()
            begin = time.monotonic()
            done, alike = compare([ensemble.members[0].port, door.door_port], options)
            print(f"seed {options.seed}: {done} requests answered alike, {done / (time.monotonic() - begin):.0f} a second")
        finally:
            door.stop()
            ensemble.stop()
    results = Results("differential")
    results.add(f"seed {options.seed}", alike, "holdfastd and ZooKeeper respond differently")
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
