"""A plugin of pytest: kazoo's own tests get one server of ours in place of an ensemble that they would start themselves.

HF_KAZOO_SERVER: "holdfastd", or "zookeeper" for a real one, to compare. HF_KAZOO_FOLDER: where it works.
"""
import os
import sys
import types
from pathlib import Path

import pytest

from tests.lib.door import Door
from tests.lib.zookeeper import ZooKeeper

for name in ("jks", "OpenSSL"):  # of the ensemble that is not started
    sys.modules[name] = types.ModuleType(name)
import kazoo.testing.harness  # noqa: E402


class Server:
    """As kazoo.testing.common.ManagedZooKeeper."""

    def __init__(self):
        work = Path(os.environ["HF_KAZOO_FOLDER"])
        self.is_ours = os.environ["HF_KAZOO_SERVER"] == "holdfastd"
        self._server = Door(work) if self.is_ours else ZooKeeper(work)
        self._server.start()
        self._wait()
        self.client_port = self._server.door_port if self.is_ours else self._server.port
        self.address = self.secure_address = f"127.0.0.1:{self.client_port}"

    def _wait(self):
        if self.is_ours:
            self._server.wait_serves()
        else:
            self._server.wait_ready()

    @property
    def running(self):
        return self._server.process.alive()

    def run(self):
        if not self.running:
            self._server.restart()
            self._wait()

    def stop(self):
        self._server.stop()

    def get_logs(self, _lines=0):
        return []


class Cluster(list):
    """As kazoo.testing.common.ZookeeperCluster."""

    def start(self):
        self[0].run()

    def terminate(self):
        """After each class of tests: the next one takes the same server."""

    def get_logs(self):
        return []

    def get_ssl_client_configuration(self):
        pytest.skip("needs an ensemble with TLS")


_cluster = Cluster([Server()])
kazoo.testing.harness.get_global_cluster = lambda: _cluster


def pytest_unconfigure():
    _cluster[0].stop()
