"""`holdfast store copy` refuses a bucket that a daemon is using. tests/deploy/operations.py covers the copy itself."""
import contextlib
import json
import subprocess

import pytest

from tests.lib.fake_s3 import ACCESS_DENIED, operation_of, target_of
from tests.lib.loopback_http import Response, Server
from tests.lib.s3_faults import FaultyS3
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager, on_bucket

JOB = "a" * 32


@pytest.fixture(name="source")
def _source():
    with FaultyS3() as server:
        yield server


@pytest.fixture(name="target")
def _target():
    with FaultyS3() as server:
        yield server


@pytest.fixture(name="copy")
def _copy(tmp_path, source, target):
    def run(endpoint, *more, code):
        for name, server in ("from", source), ("to", target):
            (tmp_path / name).write_text(json.dumps(on_bucket(server)))
        done = subprocess.run([CLI, "store", "copy", "--config", tmp_path / "from", "--to-config", tmp_path / "to", "--yes", "--endpoint", endpoint,
                               "--timeout", str(BOUND_S), *more], capture_output=True, text=True, timeout=BOUND_S, check=False)
        assert done.returncode == code, done.stderr
        return done.stderr
    return run


def daemon_on(server):
    daemon = Daemon()
    daemon.settings.update(on_bucket(server))
    return daemon


def url_of(daemon):
    return f"http://127.0.0.1:{daemon.port}"


@contextlib.contextmanager
def responding(code, body):
    """The URL of an endpoint that has one response."""
    with contextlib.closing(Server(lambda _: Response(code, json.dumps(body).encode(), {"Content-Type": "application/json"}))) as server:
        yield server.url


def test_an_idle_leader_is_detected_directly_and_through_a_standby(source, target, copy):
    with (daemon_on(source) as daemon, responding(502, {}) as down,
          responding(200, {"state": "follower", "epoch": 0, "leader": f"127.0.0.1:{daemon.port}"}) as standby):
        for endpoint, *more in [url_of(daemon)], [url_of(daemon), "--dry-run"], [f"{down},{standby}"], [url_of(daemon), "--from", "s3a://bucket/state/"]:
            assert url_of(daemon) in copy(endpoint, *more, code=5)
    assert not target.objects


@pytest.mark.parametrize("moment", ["/probe/copy-", "/log/"])
@pytest.mark.parametrize("write", ["commit", "takeover"])
def test_a_write_during_the_copy_leaves_the_copy_without_a_marker(source, target, copy, write, moment):
    with daemon_on(source) as daemon, responding(502, {}) as down:
        manager = JobManager(daemon).wait_granted()
        if write == "takeover":
            daemon.kill()
        pending = [daemon.start if write == "takeover" else lambda: manager.commit(JOB, 1)]

        def write_once(_, request):
            if operation_of(request) == "write" and moment in target_of(request)[1]:
                with contextlib.suppress(IndexError):
                    pending.pop()()
        target.fault = write_once
        assert "new log records" in copy(down, code=5)
    assert "state/meta/store" not in target.objects


def test_a_stopped_read_only_source_is_copied_while_a_daemon_uses_another_store(source, target, copy):
    with daemon_on(source) as daemon:
        status = daemon.call("GET", "/v1/status")[1]
    source.fault = lambda _, request: None if operation_of(request) in ("read", "list") else ACCESS_DENIED
    for difference in {"store_id": "0" * 32}, {"store": "s3://replicated/state"}, {"state": "halted", "leader": None}:
        target.objects.clear()
        with responding(200, {**status, **difference}) as endpoint:
            copy(endpoint, code=0)
    with daemon_on(target) as moved:  # the same URI and store ID
        copy(url_of(moved), "--to", "s3://bucket/archive", code=0)


def test_a_daemon_that_rejects_the_cli_draws_a_warning(source, copy):
    with daemon_on(source):
        pass
    with responding(401, {"status": "UNAUTHENTICATED", "message": "no token", "retry": False}) as endpoint:
        assert "cannot check" in copy(endpoint, code=0)
