"""A store that has lost its log is refused by the daemon, `store copy` and `doctor`, until an operator accepts the loss (decision 9)."""
import json
import re
import subprocess

import pytest

from tests.lib import messages
from tests.lib.failure import wait_until
from tests.lib.s3_faults import FaultyS3
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager, on_bucket

JOB = "a" * 32
CORRUPT = 10
NO_LOG = "the log is missing"
SEE_CORRUPTION = "see 'Data corruption' in docs/operations/README.md: "


class Directory:
    def __init__(self, path):
        self.path = path
        self.settings = {"store": f"file://{path}"}

    def objects(self):
        return {str(file.relative_to(self.path)): file.read_bytes() for top in ("meta", "log", "snap", "payload") for file in (self.path / top).rglob("*") if file.is_file()}

    def remove(self, name):
        (self.path / name).unlink()

    def put(self, name, data):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).unlink(missing_ok=True)
        (self.path / name).write_bytes(data)


class Bucket:
    def __init__(self, server):
        self.server = server
        self.settings = on_bucket(server)

    def objects(self):
        return {key.removeprefix("state/"): data for key, data in dict(self.server.objects).items() if not key.startswith("state/probe/")}

    def remove(self, name):
        del self.server.objects[f"state/{name}"]

    def put(self, name, data):
        self.server.objects[f"state/{name}"] = data


@pytest.fixture(name="store", params=["directory", "bucket"])
def _store(request, tmp_path):
    with FaultyS3() as server:
        store = Directory(tmp_path / "store") if request.param == "directory" else Bucket(server)
        store.config = tmp_path / "config"
        store.config.write_text(json.dumps(store.settings))
        store.copy = tmp_path / "copy"
        yield store


def cli(*arguments, code=0):
    done = subprocess.run([CLI, *arguments], capture_output=True, text=True, timeout=BOUND_S, check=False)
    assert code is None or done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def copy(store, *more, code=0):
    return cli("store", "copy", "--yes", "--config", store.config, "--to", f"file://{store.copy}", "--endpoint", "http://127.0.0.1:1", *more, code=code)


def doctor(store, code=0):
    return " ".join(cli("doctor", "--config", store.config, "--only", "store.open", code=code).split())


def daemon_on(store, **settings):
    daemon = Daemon(**settings)
    daemon.settings.update(store.settings)
    return daemon


def names(store, prefix):
    return sorted(name for name in store.objects() if name.startswith(prefix))


def lose(store, is_lost):
    lost = {name: data for name, data in store.objects().items() if is_lost(name)}
    assert lost
    for name in lost:
        store.remove(name)
    return lost


def submit(daemon, cluster):
    manager = JobManager(daemon, cluster=cluster).wait_granted()
    assert manager.call("PUT", f"/graphs/{JOB}", cluster.encode(), {"Content-Type": "application/octet-stream"})[0] == 200
    return manager


def has_job(daemon, cluster):
    return daemon.call("GET", f"/v1/clusters/default/{cluster}/graphs/{JOB}")[1] == cluster.encode()


def fill(store):
    """Two epochs, a truncated log, and the job of cluster c3 after the newest snapshot. Returns that snapshot's record."""
    with daemon_on(store) as daemon:
        submit(daemon, "c1")
    with daemon_on(store, store_snapshot__records="10") as daemon:
        manager = submit(daemon, "c2")
        for number in range(1, 40):
            assert manager.commit(JOB, number)[0] == 200
        wait_until(lambda: not holds(store, f"log/{1:016x}/{1:016x}"), BOUND_S, "a truncation")
    with daemon_on(store) as daemon:
        submit(daemon, "c3")
    return record_of(names(store, "snap/")[-1])


def holds(store, name):
    return (store.path / name).exists() if isinstance(store, Directory) else name in store.objects()


def record_of(snapshot):
    return snapshot.replace("snap/", "log/").replace("-", "/")


def refusal(store):
    daemon = daemon_on(store)
    before = store.objects()
    try:
        code, log = daemon.start(expect_failure=True)
    finally:
        daemon.remove()
    assert code == CORRUPT and store.objects() == before, log
    return log


def accept_the_loss(store):
    """Checks first that everything refuses the store."""
    before = store.objects()
    texts = [copy(store, *more, code=CORRUPT) for more in ([], ["--dry-run"], ["--move"], ["--move", "--dry-run"])] + [doctor(store, code=None), refusal(store)]
    assert all(NO_LOG in text and "docs/operations/README.md" in text for text in texts), texts
    assert store.objects() == before and not store.copy.exists()
    accepted, = {re.search(r"log/\S+\.lost", text)[0] for text in texts}
    store.put(accepted, b"")
    doctor(store)
    return accepted


@pytest.mark.parametrize("loss", ["log", "log and snapshots", "log and payloads", "from the snapshot's epoch", "from the snapshot's record"])
def test_a_lost_log_is_refused_until_the_loss_is_accepted(store, loss):
    record = fill(store)
    lose(store, {"log": lambda name: name.startswith("log/"),
                 "log and snapshots": lambda name: name.startswith(("log/", "snap/")),
                 "log and payloads": lambda name: name.startswith(("log/", "payload/")),
                 "from the snapshot's epoch": lambda name: name.startswith("log/") and name > record[:-16],
                 "from the snapshot's record": lambda name: name.startswith("log/") and name >= record}[loss])
    accepted = accept_the_loss(store)
    copy(store, code=CORRUPT if "payloads" in loss else 0)
    with Daemon(str(store.copy)), daemon_on(store) as daemon:
        assert has_job(daemon, "c1") == (" and " not in loss) and not has_job(daemon, "c3")
        submit(daemon, "c4")
    store.remove(accepted)
    with daemon_on(store) as daemon:
        assert has_job(daemon, "c4")


def test_restoring_the_lost_objects_restores_everything(store):
    fill(store)
    lost = lose(store, lambda name: name.startswith("log/"))
    assert NO_LOG in refusal(store)
    for name, data in lost.items():
        store.put(name, data)
    with daemon_on(store) as daemon:
        assert has_job(daemon, "c3")
        doctor(store)


def test_a_remaining_first_seal_does_not_hide_the_loss(store):
    with daemon_on(store) as daemon:
        submit(daemon, "c1")
    lose(store, lambda name: name.startswith(f"log/{1:016x}/"))
    accept_the_loss(store)
    with daemon_on(store) as daemon:
        assert not has_job(daemon, "c1")


@pytest.mark.parametrize("loss", ["snapshots", "the seal that ends the snapshot's epoch", "all before a first record"])
def test_a_gap_is_refused(store, loss):
    record = fill(store)
    seal = names(store, record[:-16])[-1]
    lose(store, {"snapshots": lambda name: name.startswith("snap/"),
                 "the seal that ends the snapshot's epoch": lambda name: name == seal,
                 "all before a first record": lambda name: name.startswith("log/") and name > record and name != f"log/{3:016x}/{1:016x}"}[loss])
    for text in refusal(store), copy(store, "--move", code=CORRUPT), doctor(store, code=None):
        assert messages.LOG_HAS_A_GAP in text
    assert "'A missing record'" in refusal(store)


def test_the_loss_of_records_that_the_snapshot_covers_is_no_loss_of_data(store):
    record = fill(store)
    lose(store, lambda name: name.startswith("log/") and name <= record)
    copy(store)
    with daemon_on(store) as daemon:
        assert has_job(daemon, "c1") and has_job(daemon, "c3")


@pytest.mark.parametrize("without_the_newest_snapshot", [False, True])
def test_the_log_can_be_discarded_after_a_snapshot(store, without_the_newest_snapshot):
    record = fill(store)
    if without_the_newest_snapshot:
        store.remove(names(store, "snap/")[-1])
        record = record_of(names(store, "snap/")[-1])
    lose(store, lambda name: name.startswith("log/") and name > record)
    if not holds(store, record):
        assert without_the_newest_snapshot
        accept_the_loss(store)
    copy(store)
    with daemon_on(store) as daemon:
        assert has_job(daemon, "c1") and not has_job(daemon, "c3")


def test_a_restored_store_needs_no_log_until_it_is_used(store, tmp_path):
    with Daemon() as daemon:
        submit(daemon, "c1")
        cli("--endpoint", f"http://127.0.0.1:{daemon.port}", "backup", tmp_path / "backup")
    cli("restore", tmp_path / "backup", "--to-config", store.config)
    doctor(store)
    copy(store, "--dry-run")
    copy(store, "--move", "--dry-run")
    with daemon_on(store) as daemon:
        submit(daemon, "c2")
    lose(store, lambda name: name.startswith("log/"))
    accept_the_loss(store)
    with daemon_on(store) as daemon:
        assert has_job(daemon, "c1") and not has_job(daemon, "c2")


def test_a_store_whose_first_start_was_interrupted_is_new(store):
    with daemon_on(store):
        pass
    for lost in f"log/{1:016x}/", "log/":
        lose(store, lambda name, lost=lost: name.startswith(lost))
        copy(store, "--move", "--dry-run")
        with daemon_on(store):
            pass


def marker_of_another_store(tmp_path):
    with Daemon(str(tmp_path / "other")):
        return (tmp_path / "other/meta/store").read_bytes()


def assert_doctor_repeats_the_refusal(store):
    log = " ".join(refusal(store).split())
    before = store.objects()
    report = json.loads(cli("doctor", "--config", store.config, "--only", "store.open", "-o", "json", code=None))
    failed, = report["checks"]
    assert failed["state"] == "FAIL" and store.objects() == before, report
    assert failed["seen"].split(";")[0].removeprefix(SEE_CORRUPTION) in log, (failed, log)


@pytest.mark.parametrize("fault", ["no marker", "no marker and no log", "corrupt marker", "empty marker", "newer marker", "corrupt ID of a copy",
                                   "marker of another store", "stray object among the snapshots"])
def test_doctor_fails_where_the_daemon_refuses_the_store(store, tmp_path, fault):
    fill(store)
    marker = store.objects()["meta/store"]
    {"no marker": lambda: store.remove("meta/store"),
     "no marker and no log": lambda: lose(store, lambda name: name.startswith(("meta/", "log/"))),
     "corrupt marker": lambda: store.put("meta/store", marker[:-1] + bytes([marker[-1] ^ 1])),
     "empty marker": lambda: store.put("meta/store", b""),
     "newer marker": lambda: store.put("meta/store", marker[:11] + b"\x09" + marker[12:]),
     "corrupt ID of a copy": lambda: store.put("meta/copy", marker[:-1]),
     "marker of another store": lambda: store.put("meta/store", marker_of_another_store(tmp_path)),
     "stray object among the snapshots": lambda: store.put("snap/notes", b"x")}[fault]()
    assert_doctor_repeats_the_refusal(store)


def test_doctor_fails_on_the_log_of_another_store(store, tmp_path):
    with daemon_on(store) as daemon:
        submit(daemon, "c1")
    store.put("meta/store", marker_of_another_store(tmp_path))
    assert_doctor_repeats_the_refusal(store)


def test_doctor_fails_on_an_interrupted_restore(store, tmp_path):
    """A restore and a copy write the marker last."""
    with Daemon() as daemon:
        submit(daemon, "c1")
        cli("--endpoint", f"http://127.0.0.1:{daemon.port}", "backup", tmp_path / "backup")
    cli("restore", tmp_path / "backup", "--to-config", store.config)
    store.remove("meta/store")
    assert_doctor_repeats_the_refusal(store)
    cli("restore", tmp_path / "backup", "--to-config", store.config)
    doctor(store)


def test_doctor_accepts_an_empty_location_only_if_the_daemon_may_create_a_store(store):
    for has_directory in False, True:
        if has_directory and isinstance(store, Directory):
            store.path.mkdir(mode=0o700)
        store.config.write_text(json.dumps(store.settings | {"store.create": False}))
        assert "FAIL" in doctor(store, code=None)
        store.config.write_text(json.dumps(store.settings))
        assert "FAIL" not in doctor(store, code=None)
    doctor(store)
    assert not store.objects()


def test_doctor_fails_on_a_directory_whose_disk_is_not_mounted(tmp_path):
    (tmp_path / "volume").mkdir()
    (tmp_path / "fstab").write_text(f"LABEL=data {tmp_path}/volume ext4 nofail 0 0\n")
    (tmp_path / "config").write_text(json.dumps({"store": f"{tmp_path}/volume/store"}))
    done = subprocess.run(["unshare", "--mount", "--map-root-user", "sh", "-c", 'mount --bind fstab /etc/fstab && "$0" doctor --config config --only store.open', CLI],
                          cwd=tmp_path, capture_output=True, text=True, timeout=BOUND_S, check=False)
    assert done.returncode != 0 and "FAIL" in done.stdout and "/etc/fstab" in done.stdout, done.stdout + done.stderr
