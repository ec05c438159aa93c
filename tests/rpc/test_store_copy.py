"""`holdfast store copy` refuses a bucket that a daemon is using, and --move closes the source. tests/deploy/operations.py covers the copy itself."""
import contextlib
import json
import os
import re
import shutil
import subprocess

import pytest

from tests.lib.failure import wait_until
from tests.lib.fake_s3 import ACCESS_DENIED, operation_of, target_of
from tests.lib.loopback_http import Response, Server
from tests.lib.s3_faults import FaultyS3
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager, on_bucket

JOB = "a" * 32
MOVED = 6  # the exit code of a daemon on a moved store
EMPTY_FIRST = "empty the destination"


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
    def run(endpoint, *more, code, started=lambda process: None, to=None):
        (tmp_path / "from").write_text(json.dumps(on_bucket(source)))
        (tmp_path / "to").write_text(json.dumps(on_bucket(target) | (to or {})))
        with subprocess.Popen([CLI, "store", "copy", "--config", tmp_path / "from", "--to-config", tmp_path / "to", "--yes", "--endpoint", endpoint,
                               "--timeout", str(BOUND_S), *more], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
            started(process)
            errors = process.communicate(timeout=BOUND_S)[1]
        assert process.returncode == code, errors
        return errors
    return run


@pytest.fixture(name="down")
def _down():
    with responding(502, {}) as endpoint:
        yield endpoint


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
    with daemon_on(target) as moved:  # the same URI
        copy(url_of(moved), "--to", "s3://bucket/archive", code=0)


def test_a_daemon_that_rejects_the_cli_draws_a_warning(source, copy):
    with daemon_on(source):
        pass
    with responding(401, {"status": "UNAUTHENTICATED", "message": "no token", "retry": False}) as endpoint:
        assert "cannot check" in copy(endpoint, code=0)


def checkpoints(daemon):
    return [entry["id"] for entry in daemon.call("GET", f"/v1/clusters/default/c1/jobs/{JOB}/checkpoints")[1]["checkpoints"]]


def notes(server):
    return sorted(key for key, data in server.objects.items() if data.startswith(b"HFMOVED"))


def refusal(daemon):
    try:
        code, log = daemon.start(expect_failure=True)
    finally:
        daemon.remove()
    assert code == MOVED, log
    return log


def before_the_fence(source, action):
    pending = [action]

    def once(_, request):
        if request.body.startswith(b"HFMOVED") and pending:
            pending.pop()()
    source.fault = once


@pytest.mark.parametrize("stale_seal", [False, True])
def test_a_move_stops_a_leader_that_the_cli_cannot_reach(source, target, copy, down, stale_seal):
    with daemon_on(source) as daemon:
        manager = JobManager(daemon).wait_granted()
        assert manager.commit(JOB, 1)[0] == 200
        if stale_seal:  # the last name in the log is not its end (decision 9)
            source.objects[f"state/log/{9:016x}/{1:016x}"] = source.objects[f"state/log/{0:016x}/{1:016x}"]
        copy(down, "--move", "--dry-run", code=0)
        assert not notes(source) and not target.objects
        copy(down, "--move", code=0)
        assert manager.commit(JOB, 2)[0] != 200
        assert daemon.process.wait(BOUND_S) == MOVED  # at its next takeover
        assert target.endpoint in daemon.log_text()
    assert not notes(target)
    with daemon_on(target) as moved:
        assert checkpoints(moved) == [1]
    assert "already moved" in copy(down, "--move", code=5)


@pytest.mark.parametrize("write", ["commit", "takeover", "truncation"])
def test_a_write_just_before_the_fence_fails_the_move_and_is_kept(source, target, copy, down, write):
    daemon = daemon_on(source)
    daemon.settings["store.snapshot-records"] = "10"
    with daemon:
        manager, acknowledged = JobManager(daemon).wait_granted(), []

        def commit():
            assert manager.commit(JOB, len(acknowledged) + 1)[0] == 200
            acknowledged.append(len(acknowledged) + 1)
            return max(key for key in list(source.objects) if "/log/" in key)

        def commit_until_the_slot_is_free_again():
            slot = commit()
            wait_until(lambda: commit() and slot not in source.objects, BOUND_S, "a truncation", poll=0)

        commit()
        if write == "takeover":
            daemon.kill()
        before_the_fence(source, {"commit": commit, "takeover": daemon.start, "truncation": commit_until_the_slot_is_free_again}[write])
        copy(down, "--move", code=5)
        assert "state/meta/store" not in target.objects and "state/meta/moved" not in source.objects
        commit()
    target.objects.clear()
    copy(down, "--move", code=0)
    with daemon_on(target) as moved:
        assert checkpoints(moved) == acknowledged[-1:]


@pytest.mark.parametrize("side, name, closed", [("source", "/log/", 0), ("source", "/meta/moved", 1), ("target", "/meta/store", 2)])
@pytest.mark.parametrize("killed", [True, False])
def test_an_interrupted_move_is_completed_by_the_same_command(source, target, copy, down, side, name, closed, killed):
    with daemon_on(source) as daemon:
        assert JobManager(daemon).wait_granted().commit(JOB, 1)[0] == 200
    server, processes = {"source": source, "target": target}[side], []

    def interrupt(_, request):
        if operation_of(request) != "write" or name not in target_of(request)[1]:
            return None
        if killed:
            wait_until(lambda: processes, BOUND_S, "the process")[0].kill()
        return ACCESS_DENIED
    server.fault = interrupt
    errors = copy(down, "--move", code=-9 if killed else 8, started=processes.append)
    server.repair()
    assert killed or "same command" in errors
    assert len(notes(source)) == closed and "state/meta/store" not in target.objects
    if closed:
        refusal(daemon_on(source))
        assert target.endpoint in copy(down, "--move", "--to", "s3://bucket/other", code=5)
    copy(down, "--move", code=0)
    assert len(notes(source)) == 2 and not notes(target)
    with daemon_on(target) as moved:
        assert checkpoints(moved) == [1]


def test_a_moved_directory_is_refused_copied_reopened_and_moved_back(tmp_path):
    old, new, backup = (tmp_path / name for name in ("old", "new", "backup"))

    def cli(*arguments, code=0):
        done = subprocess.run([CLI, *arguments], capture_output=True, text=True, timeout=BOUND_S, check=False)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def copy(source, destination, *more, code=0):
        return cli("store", "copy", "--yes", "--from", f"file://{source}", "--to", f"file://{destination}", *more, code=code)

    with Daemon(str(old)) as daemon:
        assert JobManager(daemon).wait_granted().commit(JOB, 1)[0] == 200
        copy(old, new, "--move", code=5)
    assert "--move" in copy(old, new)
    assert json.JSONDecoder().raw_decode(copy(old, new, "--move", "-o", "json"))[0]["move"]
    log = refusal(Daemon(str(old)))
    assert str(new) in log and "journal.state" not in log
    (tmp_path / "old.yaml").write_text(f"store: file://{old}\n")
    assert str(new) in cli("doctor", "--config", tmp_path / "old.yaml", "--only", "store", code=2)

    assert "--move" not in copy(old, backup)
    with Daemon(str(backup)) as daemon:
        assert checkpoints(daemon) == [1]
    copy(new, old, "--move", code=5)

    for name in re.search(r"(meta/moved) and (log/\w+/\w+)", log).groups():
        (old / name).unlink()
    with Daemon(str(old)) as daemon:
        assert checkpoints(daemon) == [1]

    shutil.rmtree(old)
    copy(new, old, "--move")
    refusal(Daemon(str(new)))
    with Daemon(str(old)) as daemon:
        assert checkpoints(daemon) == [1]


def commit_on(server, number):
    with daemon_on(server) as daemon:
        assert JobManager(daemon, cluster=f"c{number}").wait_granted().commit(JOB, number)[0] == 200


def test_a_move_refuses_a_missing_or_corrupt_record(source, target, copy, down):
    commit_on(source, 1)
    commit_on(source, 2)
    log = sorted(key for key in source.objects if "/log/" in key)
    for key in log[0], log[len(log) // 2], log[-2], log[-1]:
        intact = source.objects.pop(key)
        if key != log[-1]:
            assert key.removeprefix("state/") in copy(down, "--move", code=10)
        source.objects[key] = intact[:-1] + bytes([intact[-1] ^ 1])
        copy(down, "--move", "--dry-run", code=10)
        copy(down, "--move", code=10)
        assert not notes(source) and not target.objects
        copy(down, "--dry-run", code=10)
        errors = copy(down, code=10)
        assert key.removeprefix("state/") in errors and EMPTY_FIRST in errors and target.objects[key] == source.objects[key]
        target.objects.clear()
        source.objects[key] = intact


def test_a_corrupt_snapshot_or_job_graph_is_reported(source, target, copy, down):
    daemon = daemon_on(source)
    daemon.settings["store.snapshot-records"] = "10"
    with daemon:
        manager = JobManager(daemon).wait_granted()
        for job, graph in (JOB, b"replaced"), (JOB, b"small"), ("b" * 32, b"large" * 300000):
            manager.call("DELETE", f"/graphs/{job}")
            assert manager.call("PUT", f"/graphs/{job}", graph, {"Content-Type": "application/octet-stream"})[0] in (200, 201)
            for number in range(12 * (graph == b"replaced")):
                manager.commit("c" * 32, number + 1)
            wait_until(lambda: any("/snap/" in key for key in source.objects), BOUND_S, "a snapshot")
    copy(down, code=0)
    snapshot = max(key for key in source.objects if "/snap/" in key)
    graphs = [key for key in source.objects if source.objects[key][:5] in (b"small", b"large")]
    assert len(graphs) == 2
    for key in snapshot, *graphs:
        intact = source.objects[key]
        source.objects[key] = intact[:-1] + bytes([intact[-1] ^ 1])
        target.objects.clear()
        errors = copy(down, code=10)
        assert key.removeprefix("state/") in errors and EMPTY_FIRST in errors and target.objects[key] == source.objects[key]
        if key == snapshot:
            target.objects.clear()
            assert "cannot be moved" in copy(down, "--move", code=10) and not notes(source)
        source.objects[key] = intact
    del source.objects[graphs[0]]
    target.objects.clear()
    errors = copy(down, "--move", code=10)
    assert "the move is complete" in errors and EMPTY_FIRST not in errors and notes(source)


def test_a_moved_store_is_never_moved_anew(source, target, copy, down):
    def refused():
        before = dict(target.objects)
        for more in [], ["--dry-run"]:
            errors = copy(down, "--move", *more, code=5)
            assert "already moved" in errors and "empty" not in errors and "delete" not in errors
        assert dict(target.objects) == before

    commit_on(source, 1)
    copy(down, "--move", code=0)
    refused()
    target.objects["state/meta/moved"] = source.objects["state/meta/moved"]  # moved on
    refused()
    target.objects.clear()
    refused()
    copy(down, code=0)
    refused()
    del target.objects["state/meta/store"], target.objects[max(key for key in target.objects if "/log/" in key)]
    refused()


def test_the_note_and_the_messages_name_a_server_from_the_environment(tmp_path, source, target):
    def copy(server, *more):
        environment = {**os.environ, "AWS_ENDPOINT_URL": server.endpoint}
        return subprocess.run([CLI, "store", "copy", "--yes", "--from", (tmp_path / "old").as_uri(), "--to-config", tmp_path / "to", *more],
                              env=environment, capture_output=True, text=True, timeout=BOUND_S, check=False)

    (tmp_path / "to").write_text(json.dumps({key: value for key, value in on_bucket(target).items() if key != "s3.endpoint"}))
    with Daemon(str(tmp_path / "old")):
        pass
    done = copy(target, "--move")
    assert done.returncode == 0 and target.endpoint in done.stdout and "Keep its objects" in done.stdout, done.stderr
    assert target.endpoint in (tmp_path / "old/meta/moved").read_text()
    assert copy(source, "--move").returncode == 5 and not source.objects
    assert copy(source).returncode == 0
    done = copy(source, "--move")
    assert done.returncode == 5 and target.endpoint in done.stderr


@pytest.mark.parametrize("more", [[], ["--move"]])
def test_an_earlier_copy_has_no_marker_while_it_is_updated(source, target, copy, down, more):
    commit_on(source, 1)
    copy(down, code=0)
    commit_on(source, 2)
    last = max(key for key in source.objects if "/log/" in key)
    target.fault = lambda _, request: ACCESS_DENIED if operation_of(request) == "write" and target_of(request)[1].endswith(last) else None
    copy(down, *more, code=8)
    assert "state/meta/store" not in target.objects
    target.repair()
    copy(down, *more, code=0)
    assert target.objects[last] == source.objects[last] and "state/meta/store" in target.objects


def identity(daemon):
    with daemon:
        status = daemon.call("GET", "/v1/status")[1]
    return status["store_id"], status["store_made_ms"]


def test_only_a_move_keeps_the_store_id(tmp_path):
    def copy(source, destination, *more):
        subprocess.run([CLI, "store", "copy", "--yes", "--from", (tmp_path / source).as_uri(), "--to", (tmp_path / destination).as_uri(), *more],
                       check=True, timeout=BOUND_S)

    def of(name):
        return identity(Daemon(str(tmp_path / name)))

    original = of("original")
    copy("original", "copy")
    copy("copy", "second")
    copy("original", "moved")
    copy("original", "moved", "--move")
    copy("original", "moved")
    first, second = of("copy"), of("second")
    assert of("moved") == original
    assert len({original[0], first[0], second[0]}) == 3 and original[1] < first[1] < second[1]
    copy("copy", "moved-copy")
    copy("copy", "moved-copy", "--move")
    assert of("moved-copy") == first

    (tmp_path / "moved-copy/meta/copy").write_bytes(b"corrupt")
    code, log = Daemon(str(tmp_path / "moved-copy")).start(expect_failure=True)
    assert code != 0 and "`holdfast store copy`" in log
    copy("moved-copy", "repaired")
    assert of("repaired")[0] not in (original[0], first[0])


def test_a_copy_does_not_overwrite_its_source(tmp_path):
    def copy(source, destination, *more):
        return subprocess.run([CLI, "store", "copy", "--yes", "--from", (tmp_path / source).as_uri(), "--to", (tmp_path / destination).as_uri(), *more],
                              check=False, timeout=BOUND_S).returncode

    def files():
        return {path: path.read_bytes() for path in tmp_path.glob("*/*/**/*") if path.is_file() and "/tmp/" not in str(path.relative_to(tmp_path))}

    identity(Daemon(str(tmp_path / "original")))
    assert copy("original", "first") == copy("first", "second") == 0
    identity(Daemon(str(tmp_path / "second")))
    for name in "original", "second":
        shutil.copytree(tmp_path / name, tmp_path / f"{name}-snapshot")
        identity(Daemon(str(tmp_path / f"{name}-snapshot")))
    before = files()
    for source, destination in ("first", "original"), ("second", "original"), ("second", "first"), ("original-snapshot", "original"), ("second-snapshot", "second"):
        assert [copy(source, destination, *more) for more in ([], ["--dry-run"], ["--move"])] == [5, 5, 5]
    assert files() == before


def test_no_daemon_starts_on_a_copy_without_its_own_id(source, target, copy, down):
    original = identity(daemon_on(source))
    target.fault = lambda _, request: ACCESS_DENIED if operation_of(request) == "write" and target_of(request)[1].endswith("meta/copy") else None
    copy(down, code=8)
    assert "state/meta/store" not in target.objects
    target.repair()
    copy(down, code=0)
    assert identity(daemon_on(target))[0] != original[0]


def test_the_leader_of_a_copy_is_detected(source, target, copy, down):
    identity(daemon_on(source))
    copy(down, code=0)
    source.objects.clear()
    source.objects.update(target.objects)
    with daemon_on(source) as daemon:
        assert url_of(daemon) in copy(url_of(daemon), "--to", "s3://bucket/second", code=5)


def test_a_used_copy_keeps_its_marker(source, target, copy, down):
    commit_on(source, 1)
    copy(down, code=0)
    with daemon_on(target):
        pass
    commit_on(source, 2)
    before = dict(target.objects)
    assert set(before) - {"state/meta/copy"} < set(source.objects)  # only the content differs
    for more in [], ["--move"]:
        copy(down, *more, code=5)
        assert dict(target.objects) == before and not notes(source)


def test_a_copy_at_the_same_uri_becomes_a_move_but_a_second_name_does_not(source, target, copy, down):
    commit_on(source, 1)
    before = dict(source.objects)
    copy(down, "--move", code=2, to={"s3.endpoint": source.endpoint.replace("127.0.0.1", "localhost")})
    assert dict(source.objects) == before
    copy(down, code=0)
    copy(down, "--move", code=0)
    assert len(notes(source)) == 2 and dict(target.objects) == before
