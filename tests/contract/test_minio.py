"""The daemon's startup checks on a real MinIO, whose conditional put is atomic only with a single pool, and the documented IAM policies."""
import base64
import contextlib
import hashlib
import json
import re
import subprocess
import uuid

import pytest

from tests.contract.test_store_settings import DAEMON, Settings
from tests.e2e.restorability_flink import Oracle
from tests.e2e.restorability_site import ROCKSDB
from tests.lib import maven
from tests.lib.failure import wait_until
from tests.lib.holdfastd import Holdfastd
from tests.lib.minio import Minio
from tests.lib.paths import ROOT
from tests.rpc.harness import BOUND_S

STARTS = 20
UNSIGNED = ("-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD")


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

    unsafe = tmp_path / "unsafe.yaml"
    unsafe.write_text(json.dumps({**settings_of(server), "store": f"s3://{server.bucket}/other"}))
    done = subprocess.run([daemon.cli()[0], "store", "copy", "--config", daemon.work / "holdfastd.yaml", "--to-config", unsafe, "--yes"],
                          capture_output=True, text=True, timeout=BOUND_S)
    assert done.returncode == 5 and "single pool" in done.stderr

    moved = settings_of(started(Minio(tmp_path / "new")))
    (config := tmp_path / "new.yaml").write_text("".join(f"{key}: {value}\n" for key, value in moved.items()))
    config.chmod(0o600)
    subprocess.run([daemon.cli()[0], "store", "copy", "--config", daemon.work / "holdfastd.yaml", "--to-config", config, "--yes"], check=True, timeout=BOUND_S)
    daemon = started(Holdfastd(tmp_path / "new", place=Settings({**moved, "store.create": "false"})))
    assert "store.not_atomic" not in (daemon.work / "holdfastd.log").read_text()


def documented_policy(bucket):
    section = (ROOT / "docs/concepts/stores.md").read_text("utf-8").split("### IAM permissions for S3")[1].split("### S3 bucket configuration")[0]
    policy, statements = (json.loads(block.replace("flink-state", bucket)) for block in re.findall(r"(?s)```json(.*?)```", section))
    return {**policy, "Statement": policy["Statement"] + statements}


def test_a_real_job_is_verified_and_cleaned_up_with_the_documented_policies(tmp_path, started):
    server = started(Minio(tmp_path))
    root, job = f"s3://{server.bucket}/flink", uuid.uuid4().hex
    daemon = started(Holdfastd(tmp_path, place=Settings({"store": f"s3://{server.bucket}/holdfast", **server.settings_under(documented_policy(server.bucket))})))
    options = {**daemon.flink_options(), "high-availability.cluster-id": "orders", "high-availability.storageDir": f"{root}/ha",
               "execution.checkpointing.dir": f"{root}/checkpoints"}
    (flink_conf := tmp_path / "config.yaml").write_text(json.dumps(options))

    def run(*words, code=0):
        done = subprocess.run([*daemon.cli(), *words, "--config", daemon.work / "holdfastd.yaml"], capture_output=True, text=True, timeout=BOUND_S,
                              env={"HOME": str(tmp_path)})
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def exists(key):
        return f"<Key>{key}</Key>" in server.signed("GET", f"/{server.bucket}?list-type=2&prefix={key.replace('/', '%2F')}", "s3", *UNSIGNED)

    assert "403" in run("usage", f"s3://{server.bucket}/elsewhere", "--no-ha", code=8), "the policy is not in force"
    version = maven.flink_version("1.20")
    with contextlib.closing(Oracle(tmp_path / "flink", version, [maven.s3_plugin(version), maven.plugin_jar()])) as flink:
        file_system = server.flink_settings()
        file_system["fs.s3a.endpoint.region"] = file_system.pop("s3.endpoint.region")  # as in the guide
        flink.call("file-systems", "", options=file_system)
        flink.start("orders", options)
        flink.submit("orders", job, 1, {**ROCKSDB, "execution.checkpointing.dir": f"{root}/checkpoints"})
        flink.take_checkpoints("orders", job, 1)
        leaked = f"flink/checkpoints/{job}/shared/{uuid.uuid4()}"
        server.signed("PUT", f"/{server.bucket}/{leaked}", "s3", *UNSIGNED, "-d", "leaked")

        assert exists(leaked)

        def has_plan():
            flink.take_checkpoints("orders", job, 1)
            return leaked.rpartition("/")[2] in run("gc", "plan", "orders", job, "--min-age", "1s", "-o", "json")
        wait_until(has_plan, BOUND_S, "the leaked file to be older than a checkpoint")
        assert "not checked" not in run("checkpoints", "verify", "orders")
        flink.take_checkpoints("orders", job, 2)
        pruned = run("prune", root, "--holdfast", "--min-age", "1s", "--yes")
        assert not exists(leaked), pruned
        run("undo", re.search(r"undo (\d+T\S+)", pruned)[1], "--folder", root)
        assert exists(leaked)
        run("gc", "run", "orders", job, "--min-age", "1s", "--yes")
        run("gc", "purge", f"{root}/checkpoints", "--older-than", "0s", "--holdfast", "--yes")
        assert "not checked" not in run("checkpoints", "verify", "orders")

    checks = ("doctor", "--only", "store.lifecycle,flink.lifecycle,flink.versions", "--flink-conf", flink_conf)
    assert "4 ok" in run(*checks)
    rule = "<Rule><ID>tidy</ID><Status>Enabled</Status><Filter><Prefix>flink/checkpoints</Prefix></Filter><Expiration><Days>7</Days></Expiration></Rule>"
    for name, document in (("lifecycle", f"<LifecycleConfiguration>{rule}</LifecycleConfiguration>"),
                           ("versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")):
        digest = base64.b64encode(hashlib.md5(document.encode(), usedforsecurity=False).digest()).decode()
        server.signed("PUT", f"/{server.bucket}?{name}=", "s3", *UNSIGNED, "-H", f"Content-MD5: {digest}", "-H", "Content-Type: application/xml", "-d", document)
    assert "2 ok, 1 with warnings, 1 failed" in run(*checks, code=2)
