"""Stores that earlier versions wrote, kept as bytes, are opened by this one with everything in them.

tests/fixtures/stores/NAME.json holds the files of a folder store as a version left them when it was killed, and what that
version itself answered about them. `python3 -m tests.compat.record` records them.
"""
import base64
import re
import time
import unittest
from pathlib import Path

from tests.compat import keyspace, matrix
from tests.deletion.clock import HOUR, Clock
from tests.deletion.programs import SHIM
from tests.lib.failure import wait_until
from tests.lib.ports import free_port
from tests.lib.zookeeper import four_letters
from tests.lib.zookeeper_client import Client
from tests.rpc.harness import BOUND_S, Daemon, JobManager, Stream

OCTETS = {"Content-Type": "application/octet-stream"}
RUNNING, INLINE, ENDED, DELETED, QUARANTINED = (digit * 32 for digit in "12345")
#: With these settings, an alert is sent as soon as its condition holds.
ALERTING = {"alerts.patience": "0", "alerts.group-wait": "0", "alerts.group-interval": "0", "alerts.rate": "6000", "alerts.repeat": "30d"}
#: The keys that a new leader rewrites or deletes in the background.
TRANSIENT = ("/meta/epoch", "/deleting/", "/alerts/told", "/verify/failures")
#: What each clock and each start of a daemon changes.
CHANGES = {"revision", "epoch", "remaining_ms", "expires_ms", "expires_in_ms", "next", "waiting",
           "why", "live",  # English text, and the latest poll of an observed cluster
           "name_unread", "recovery", "health", "health_reason"}  # the last four follow from the daemon's background checks


def must(answer):
    if answer[0] != 200:
        raise AssertionError(answer)
    return answer[1]


def fill(daemon):
    """A cluster in the middle of its life, and one that is all but over; what of it has to be known later."""
    first, second = JobManager(daemon).wait_granted(), JobManager(daemon, cluster="c2", ns="other").wait_granted()
    for component in ("dispatcher", "restserver"):
        must(first.call("PUT", f"/leader/{component}", {"leader_session": first.leader_session, "address": f"http://jm/{component}"}))
    for kind in ("graphs", "applications"):
        for job in (RUNNING, INLINE, QUARANTINED):
            must(first.call("PUT", f"/{kind}/{job}", f"{kind} of {job}\n".encode() * 40, OCTETS))
        must(first.call("POST", f"/{kind}/{QUARANTINED}/quarantine", {"reason": "cannot be read: ä ✓"}))
    for number in range(1, 31):  # more than a snapshot's worth of records
        must(first.commit(RUNNING, number, num_retained=3, reserve=2 if number % 5 == 0 else 0))
    must(first.call("POST", f"/jobs/{RUNNING}/discards/done", {"ids": [1, 2, 3, 5]}))
    must(first.call("POST", f"/jobs/{RUNNING}/checkpoints/29/quarantine", {"reason": "gone"}))
    must(first.commit(INLINE, 7, pointer=None, inline=base64.b64encode(bytes(range(256))).decode(), num_retained=2))
    must(first.call("POST", f"/jobs/{INLINE}/counter/raise", {"to": 1000}))
    must(second.commit(DELETED, 4, num_retained=1))
    must(second.call("DELETE", f"/jobs/{DELETED}"))
    for kind in ("results", "application-results"):
        must(second.call("PUT", f"/{kind}/{ENDED}", {"result": {"state": "FINISHED", "at": 1.5, "text": "ü"}}))
        must(second.call("POST", f"/{kind}/{ENDED}/clean", {"keep": True}))
        must(second.call("PUT", f"/{kind}/{RUNNING}", {"result": {}}))
    return [{"base": jm.base, "session": jm.sid, "fence": jm.fence, "leader_session": jm.leader_session, "stream": jm}
            for jm in (first, second)]


def ask(daemon, paths):
    """path -> [code, answer]; bytes as base64."""
    answers = {}
    for path in paths:
        code, answer, _ = daemon.call("GET", path)
        answers[path] = [code, {"bytes": base64.b64encode(answer).decode()} if isinstance(answer, bytes) else answer]
    return answers


def settled(differences):
    """The result of differences() once it is empty, or after some seconds. The daemon reads job names in the background."""
    deadline = time.monotonic() + 5
    while (found := differences()) and time.monotonic() < deadline:
        time.sleep(0.05)
    return found


def paths_of(managers):
    found = ["/v1/clusters", "/v1/leaders", "/v1/trash"]
    for base in (manager["base"] for manager in managers):
        found += [base, f"{base}/leader", f"{base}/jobs"]
        for kind in ("graphs", "applications", "results", "application-results"):
            found += [f"{base}/{kind}", *(f"{base}/{kind}/{job}" for job in (RUNNING, INLINE, ENDED, QUARANTINED))]
        found += [f"{base}/jobs/{job}{rest}" for job in (RUNNING, INLINE, DELETED) for rest in ("", "/checkpoints")]
    return found


def files_of(kept):
    return {name: base64.b64decode(content) for name, content in kept["files"].items()}


def set_recorded_time(daemon, kept):
    """Sets the daemon's clock to an hour after the recording, because events expire."""
    clock = Clock(f"{daemon.folder}/clock")
    clock.first_simulated = 0  # modification times stay as they are
    recorded = max(entry["deleted_ms"] for entry in kept["answers"]["/v1/trash"][1]["trash"]) / 1000
    clock.advance(wall=round(recorded + HOUR - clock.now()))
    daemon.environment = {"LD_PRELOAD": SHIM, "SHIM_CONTROL": clock.path}


def keys_of(daemon):
    return keyspace.of_backup(must(daemon.call("POST", "/v1/backup")))


def connect(port, *session, **options):
    wait_until(lambda: "Mode:" in four_letters(port, "srvr"), BOUND_S, "holdfastd to serve ZooKeeper clients")
    return Client(port, *session, **options)


def znodes_of(client):
    return {path: [base64.b64encode(each).decode() for each in (data, client.access(path))] for path, data in client.tree("/app").items()}


def lost(old, new, where=""):
    """What an answer of then says and one of now does not. More may be said now."""
    if isinstance(old, dict) and isinstance(new, dict):
        ignored = CHANGES | {"message"} if "retry" in old else CHANGES  # the wording of an error response is not stored data
        return [each for key, value in old.items() if key not in ignored
                for each in (lost(value, new[key], f"{where}/{key}") if key in new else [f"{where}/{key} is gone"])]
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return [each for at, (one, other) in enumerate(zip(old, new)) for each in lost(one, other, f"{where}/{at}")]
    return [] if old == new else [f"{where}: {old!r} is {new!r}"]


class Matrix(unittest.TestCase):
    def test_each_release_has_each_fixture(self):
        self.assertLessEqual({"cbeb592", "53aaac3", "524e789", "37d1b83", "2c764cc", "7e4af6a"}, set(matrix.MATRIX))
        missing = [f"{kind}/{commit}" for commit, kinds in matrix.MATRIX.items() for kind in kinds
                   if not matrix.path(kind, commit).exists() or not matrix.load(kind, commit)]
        self.assertEqual(missing, [], "run python3 -m tests.compat.record COMMIT")

    def test_stores_and_backups_have_each_kind_of_key_that_their_release_documents(self):
        for kind in ("stores", "backups"):
            for commit in matrix.commits(kind):
                kept = matrix.load(kind, commit)
                keys = keyspace.of_store(files_of(kept)) if kind == "stores" else keyspace.of_backup(base64.b64decode(kept["backup"]))
                self.assertGreater(len(kept["key_kinds"]), 20)
                self.assertEqual(keyspace.missing_kinds(kept["key_kinds"], keys), [], f"{kind}/{commit}")


class Opened(unittest.TestCase):
    """Each store, by this version."""

    maxDiff = None

    def unpacked(self, kept):
        # Deletions that nobody finished are as old as the store: here nobody does anything about them.
        self.port = free_port()
        daemon = Daemon(gc_policy="off", trash_keep="3650d", session_ttl__max="1d", session_close__grace="1min", store_snapshot__records=10,
                        door_listen=f"127.0.0.1:{self.port}", door_session__timeout__max="1d")
        self.addCleanup(daemon.remove)
        set_recorded_time(daemon, kept)
        for name, content in files_of(kept).items():
            path = Path(daemon.store) / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
        return daemon

    @classmethod
    def setUpClass(cls):
        cls.stores = matrix.load_all("stores")

    def compare(self, kept, daemon):
        def differences():
            now = ask(daemon, kept["answers"])
            found = [each for path in kept["answers"] for each in lost(kept["answers"][path], now[path], path)]
            # Up to 524e789, the jobs of a cluster without a leader were reported as running. The state is derived, not stored.
            return [each for each in found if not re.search(r"/(owned|upgraded)/.*/state: 'running' is 'no leader'", each)]
        self.assertEqual(settled(differences), [])

    def test_everything_is_there_before_and_after_another_start(self):
        for name, kept in self.stores.items():
            with self.subTest(name):
                daemon = self.unpacked(kept).start()
                self.assertGreater(len(kept["files"]), 10)
                self.compare(kept, daemon)
                self.assertEqual(daemon.stop(), 0)
                self.compare(kept, daemon.start())

    def test_sessions_and_fences_hold_and_work_goes_on(self):
        for name, kept in self.stores.items():
            with self.subTest(name):
                daemon = self.unpacked(kept).start()
                streams = []
                for manager in kept["managers"]:
                    session = f"{manager['base']}/sessions/{manager['session']}"
                    must(daemon.call("POST", f"{session}/renew", {}))
                    stream = Stream(daemon, f"{session}/events?contend=true")
                    streams.append(stream)
                    granted = stream.next("granted")
                    self.assertEqual([granted[key] for key in ("fence", "leader_session")], [manager["fence"], manager["leader_session"]])
                first, second = kept["managers"]
                head = [{"Holdfast-Session": each["session"], "Holdfast-Fence": str(each["fence"])} for each in (first, second)]
                jobs = f"{first['base']}/jobs/{RUNNING}"
                before = must(daemon.call("GET", f"{jobs}/checkpoints"))
                # An id that was reserved then is not handed out again.
                self.assertGreaterEqual(must(daemon.call("POST", f"{jobs}/counter/reserve", {"count": 1}, head[0]))["from"], before["next_id"])
                number = before["next_id"] + 50
                body = {"id": number, "pointer": "file:/new", "started_ms": 1, "completed_ms": 2, "size": 3, "num_retained": 1, "reserve": 0,
                        "discarded": [], "inline": None,
                        "properties": {"type": "CHECKPOINT", "sharing": "FORWARD_BACKWARD", "format": None, "post_action": None,
                                       "forced": False, "unclaimed": False, "discard_on": ["subsumed"]}}
                must(daemon.call("POST", f"{jobs}/checkpoints", body, head[0]))
                trash, = (each for each in must(daemon.call("GET", "/v1/trash"))["trash"] if each["job"] == DELETED)
                must(daemon.call("POST", f"/v1/trash/{trash['id']}/restore", {}))
                deleted = f"{second['base']}/jobs/{DELETED}/checkpoints"
                self.assertEqual([entry["id"] for entry in must(daemon.call("GET", deleted))["checkpoints"]], [4])
                old = {"Holdfast-Session": "f" * 32, "Holdfast-Fence": str(first["fence"])}
                self.assertEqual(daemon.call("POST", f"{jobs}/checkpoints", {**body, "id": number + 1}, old)[0], 409)
                daemon.kill()
                daemon.start()
                listed = [entry["id"] for entry in must(daemon.call("GET", f"{jobs}/checkpoints"))["checkpoints"] if not entry["quarantined"]]
                self.assertEqual(listed, [number])
                for stream in streams:
                    stream.close()

    def test_each_key_keeps_its_value_and_each_trash_entry_is_restored(self):
        for name in matrix.commits("stores"):
            with self.subTest(name):
                kept = self.stores[name]
                daemon = self.unpacked(kept).start()
                keys = keys_of(daemon)
                self.assertEqual([key for key, value in keyspace.of_store(files_of(kept)).items() if keys.get(key) != value and not key.startswith(TRANSIENT)], [])
                if recorded := kept.get("zookeeper"):
                    with connect(self.port, recorded["session"], password=base64.b64decode(recorded["password"])) as client:
                        self.assertEqual(znodes_of(client), recorded["nodes"])
                        self.assertEqual((client.session, client.owner(recorded["ephemeral"])), (recorded["session"],) * 2)
                entries = kept["answers"]["/v1/trash"][1]["trash"]
                self.assertGreater(len(entries), 1)
                for entry in entries:
                    must(daemon.call("POST", f"/v1/trash/{entry['id']}/restore", {}))
                self.assertEqual(must(daemon.call("GET", "/v1/trash"))["trash"], [])
                owned = must(daemon.call("GET", "/v1/clusters/default/owned/quarantines"))["quarantines"]
                self.assertEqual(sorted((each["owner"], len(each["graphs"])) for each in owned), [("first", 1), ("second", 1)])

    def test_a_difference_would_be_found(self):
        old = {"a": [{"b": 1, "c": None}], "revision": 4}
        self.assertEqual(lost(old, {"a": [{"b": 1, "c": None, "more": 2}], "revision": 9}), [])
        for new in ({"a": [{"b": 2, "c": None}]}, {"a": []}, {"a": [{"b": 1}]}, {}):
            self.assertNotEqual(lost(old, new), [])

    def test_a_damaged_one_is_refused_by_name(self):
        for name, kept in self.stores.items():
            with self.subTest(name):
                daemon = self.unpacked(kept)
                damaged = Path(daemon.store) / max(name for name in kept["files"] if name.startswith("log/"))
                content = bytearray(damaged.read_bytes())
                content[len(content) // 2] ^= 1
                damaged.write_bytes(content)
                code, text = daemon.start(expect_failure=True)
                self.assertNotEqual(code, 0)
                self.assertIn(str(damaged.relative_to(daemon.store)), text)


if __name__ == "__main__":
    unittest.main()
