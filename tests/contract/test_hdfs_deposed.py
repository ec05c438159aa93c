"""holdfastd on an HDFS whose NameNodes answer reads that are out of date: one that was deposed and that nobody stopped, and an
observer. A real HDFS with a JournalNode."""
from __future__ import annotations

import contextlib
import getpass
import tempfile
import unittest
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, ClassVar

from tests.lib import http
from tests.lib.failure import wait_until
from tests.lib.hdfs import Hdfs, NameNode
from tests.lib.holdfastd import Holdfastd

Answer = tuple[int, Any]


class Store:
    """The part of a place (lib/places.py) that Holdfastd needs: these NameNodes, in this order."""

    def __init__(self, folder: str, namenodes: Sequence[NameNode]):
        self.folder = folder
        self.namenodes = namenodes

    def settings(self) -> dict[str, str]:
        return {"store": f"hdfs://test/{self.folder}", "hdfs.namenodes": ",".join(node.url for node in self.namenodes),
                "hdfs.user": getpass.getuser()}


class StaleNameNodes(unittest.TestCase):
    work: ClassVar[Path]
    hdfs: ClassVar[Hdfs]

    @classmethod
    def setUpClass(cls) -> None:
        temporary = tempfile.TemporaryDirectory(prefix="holdfast-deposed-")
        cls.addClassCleanup(temporary.cleanup)
        cls.work = Path(temporary.name)
        cls.hdfs = Hdfs(cls.work, namenodes=2, journal=True)
        cls.addClassCleanup(cls.hdfs.stop)
        cls.hdfs.start()

    def activate_alone(self, active: NameNode) -> None:
        """Both NameNodes run, this one active and the other one standby."""
        for node in self.hdfs.namenodes:
            if not node.alive():
                node.start()
            wait_until(node.state, 60, f"{node.id} to answer")
            if node.state() != "standby":
                self.hdfs.run("tools.DFSHAAdmin", "-transitionToStandby", node.id)
        self.hdfs.activate(active)

    @contextlib.contextmanager
    def daemon(self, name: str, namenodes: Sequence[NameNode]) -> Iterator[Holdfastd]:
        daemon = Holdfastd(self.work / name, place=Store(name.partition("-")[0], namenodes))
        try:
            yield daemon.start()
        finally:
            daemon.stop()

    def register(self, daemon: Holdfastd, cluster: str) -> None:
        body = {"session": f"{len(cluster):032x}", "holder": "jobmanager", "ttl_ms": 60000}
        code, answer = daemon.call("POST", f"/v1/clusters/default/{cluster}/sessions", body=body)
        self.assertEqual(code, 200, answer)

    def clusters(self, daemon: Holdfastd) -> Answer:
        """(200, the names of the clusters), or the refusal."""
        code, answer = daemon.call("GET", "/v1/clusters", timeout=30)
        return code, [entry["cluster"] for entry in answer["clusters"]] if code == 200 else answer

    def reads(self, node: NameNode) -> bool:
        return bool(http.call("GET", f"{node.url}/webhdfs/v1/?op=GETFILESTATUS&user.name={getpass.getuser()}")[0] == 200)

    def test_a_leader_behind_a_deposed_namenode_leads_no_more(self) -> None:
        # DataNodes ask the first NameNode first. Were it the deposed one, their writes would end it.
        new, deposed = self.hdfs.namenodes
        self.activate_alone(deposed)
        with self.daemon("deposed-a", (deposed, new)) as a:
            self.register(a, "first")
            self.assertEqual(self.clusters(a), (200, ["first"]))
            self.hdfs.activate(new)
            with self.daemon("deposed-b", (new, deposed)) as b:
                self.register(b, "second")
                self.assertEqual((deposed.state(), self.reads(deposed)), ("active", True))
                code, answer = self.clusters(a)
                self.assertNotEqual(code, 200, f"a deposed replica answers as the leader: {answer}")
                self.assertEqual(self.clusters(b), (200, ["first", "second"]))
                wait_until(lambda: a.call("GET", "/readyz")[0] != 200, 30, "the deposed replica to say so")

    def test_an_observer_is_left_for_the_active_namenode(self) -> None:
        active, observer = self.hdfs.namenodes
        self.activate_alone(active)
        self.hdfs.run("tools.DFSHAAdmin", "-transitionToObserver", observer.id)
        wait_until(lambda: observer.state() == "observer" and self.reads(observer), 60, "the observer to answer reads")
        with self.daemon("observer-a", (observer, active)) as a:
            self.register(a, "first")
            self.assertEqual(self.clusters(a), (200, ["first"]))
            with self.daemon("observer-b", (observer, active)) as b:
                self.register(b, "second")
                self.assertNotEqual(self.clusters(a)[0], 200)
                self.assertEqual(self.clusters(b), (200, ["first", "second"]))


if __name__ == "__main__":
    unittest.main()
