"""The daemon's startup checks on a real MinIO, whose conditional put is atomic only with a single pool."""
import subprocess

import pytest

from tests.contract.test_store_settings import DAEMON, Settings
from tests.lib.failure import wait_until
from tests.lib.holdfastd import Holdfastd
from tests.lib.minio import Minio
from tests.rpc.harness import BOUND_S

STARTS = 20


@pytest.fixture
def started():
    servers = []
    yield lambda server: servers.append(server) or server.start()
    for server in reversed(servers):
        server.stop()


def settings_of(server):
    return {"store": f"s3://{server.bucket}/store", **server.settings()}


def alerts(daemon):
    return [alert["rule"] for alert in daemon.get("/v1/alerts")["alerts"]]


def test_two_pools_are_refused_at_every_start(tmp_path, started):
    settings = {"listen": "127.0.0.1:0", **settings_of(started(Minio(tmp_path, pools=2)))}
    for _ in range(STARTS):
        done = subprocess.run([DAEMON, *(f"-D{key}={value}" for key, value in settings.items())], capture_output=True, text=True, timeout=BOUND_S)
        assert done.returncode != 0 and "single pool" in done.stderr


def test_a_store_on_an_expanded_server_opens_with_an_alert_and_can_be_moved(tmp_path, started):
    server = started(Minio(tmp_path / "old"))
    for _ in range(STARTS):
        started(Holdfastd(tmp_path, place=Settings(settings_of(server)))).stop()
    assert "store.not_atomic" not in (tmp_path / "holdfastd/holdfastd.log").read_text()
    server.stop()
    server.pools = 2
    server.start()
    daemon = started(Holdfastd(tmp_path, place=Settings(settings_of(server))))
    wait_until(lambda: "store-not-atomic" in alerts(daemon), BOUND_S, "the alert")
    daemon.stop()

    moved = settings_of(started(Minio(tmp_path / "new")))
    (config := tmp_path / "new.yaml").write_text("".join(f"{key}: {value}\n" for key, value in moved.items()))
    config.chmod(0o600)
    subprocess.run([daemon.cli()[0], "store", "copy", "--config", daemon.work / "holdfastd.yaml", "--to-config", config, "--yes"], check=True, timeout=BOUND_S)
    daemon = started(Holdfastd(tmp_path / "new", place=Settings({**moved, "store.create": "false"})))
    assert "store.not_atomic" not in (daemon.work / "holdfastd.log").read_text()
