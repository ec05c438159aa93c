"""`holdfast export`, `import` and `repair` between a real API server, a real ZooKeeper and a real holdfastd: what arrives is what was
there, also when an import is killed; what is in the way is refused; what is broken is left out, and comes back."""
import argparse
import http.client
import http.server
import json
import os
import random
import re
import shlex
import shutil
import struct
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from pathlib import Path

from tests.deletion import flink_format
from tests.lib import flink_ha, kube, messages, pytest_main, seeds
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.flink_ha import _class, _utf
from tests.lib.leftovers import Leftovers, _sample
from tests.lib.zookeeper import ZooKeeper
from tests.lib.zookeeper_client import Client
from tests.orphans.base import BOUND_S, CLI, CONFLICT, INVALID, Base
from tests.orphans.on_kubernetes import Hooked
from tests.rpc.harness import Daemon, JobManager
from tests.rpc.test_foreign_responses import Gateway

SETTINGS = {"kills": 10, "seed": 1}
SERVER = {}
STREAM = b"\xac\xed\x00\x05\x73"
TEXT = "Ljava/lang/String;"
CLUSTER = "orders"
COUNTER = 9
PLACES = ("kubernetes", "zookeeper", "holdfast")


def overridden(arguments, option, value):
    at = arguments.index(option)
    return [*arguments[:at + 1], value, *arguments[at + 2:]]


def setUpModule():
    SERVER["work"] = tempfile.TemporaryDirectory(prefix="holdfast-migration-")
    SERVER["kube"] = kube.Kube(SERVER["work"].name)
    SERVER["kube"].start()
    SERVER["zookeeper"] = ZooKeeper(SERVER["work"].name).start()


def tearDownModule():
    SERVER["zookeeper"].stop()
    SERVER["kube"].stop()
    SERVER["work"].cleanup()


def string(text):
    return b"\x74" + _utf(text)


def metadata(number, state):
    """Version 3: one operator, whose state is in one file."""
    operator = b"\x11" * 16 + struct.pack(">ii", 1, 2) + b"\x00" + struct.pack(">iii", 1, 0, 1)
    managed = b"\x04" + struct.pack(">i", 0) + b"\x02" + struct.pack(">q", state.stat().st_size) + _utf(f"file:{state}")
    return struct.pack(">IIqii", 0x4960672d, 3, number, 0, 1) + operator + managed + struct.pack(">i", 0) + b"\x00\x00" + struct.pack(">ii", 0, 0)


def completed_checkpoint(number, external, since_ms=0, state=None):
    """With the file `state`, the object has operator states that reference it."""
    fields = [("J", "checkpointID"), ("J", "completionTimestamp"), ("J", "timestamp"), ("L", "externalPointer", TEXT),
              ("L", "props", "Lorg/apache/flink/runtime/checkpoint/CheckpointProperties;"), *([("L", "operatorStates", "LMap;")] if state else [])]
    return STREAM + _class("org.apache.flink.runtime.checkpoint.CompletedCheckpoint", fields, 0x8bfa6e933be66402) \
        + struct.pack(">qqq", number, since_ms + 2000 + number, since_ms + 1000 + number) + string(external) + _sample("flink_properties")[4:] \
        + (flink_ha._file_handle(f"file:{state}", state.stat().st_size) if state else b"")


def plan(name):
    """The part of a job graph that says where the job begins."""
    mode = b"\x7e" + _class("org.apache.flink.core.execution.RecoveryClaimMode", [], 0, 0x12) + string("NO_CLAIM")
    settings = b"\x73" + _class("org.apache.flink.runtime.jobgraph.SavepointRestoreSettings",
                                [("Z", "allowNonRestoredState"), ("L", "recoveryClaimMode", "LRecoveryClaimMode;"), ("L", "restorePath", TEXT)])
    return STREAM + _class("org.apache.flink.runtime.jobgraph.JobGraph",
                           [("L", "jobName", TEXT), ("L", "savepointRestoreSettings", "LSavepointRestoreSettings;")]) \
        + string(name) + settings + b"\x00" + mode + b"\x70"


class Relay(http.server.ThreadingHTTPServer):
    """Passes requests on to a daemon, after `before(method, path, body)` has seen each; it returns the body to send."""
    daemon_threads = True

    def __init__(self, daemon, before):
        class Handler(http.server.BaseHTTPRequestHandler):
            def pass_on(self):
                body = before(self.command, self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
                there = http.client.HTTPConnection("127.0.0.1", daemon.port, timeout=BOUND_S)
                headers = {key: value for key, value in self.headers.items() if key not in ("Host", "Content-Length")}
                there.request(self.command, self.path, body, headers)
                answer = there.getresponse()
                self.send_response(answer.status)
                self.send_header("Content-Type", answer.getheader("Content-Type"))
                self.end_headers()
                while piece := answer.read1(65536):
                    self.wfile.write(piece)
                there.close()

            do_GET = do_POST = do_PUT = do_DELETE = pass_on

            def log_message(self, *_):
                pass
        super().__init__(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class World(Base):
    """A stopped cluster on Kubernetes, ZooKeeper or Holdfast, and the commands for it."""

    def setUp(self):
        super().setUp()
        self.random = random.Random(SETTINGS["seed"])
        self.api = SERVER["kube"].api()
        self.namespace = f"m-{uuid.uuid4().hex[:10]}"
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        # An undo reads the roots of all namespaces.
        self.addCleanup(self.api.call, "DELETE", f"/api/v1/namespaces/{self.namespace}/configmaps")
        self.root = f"/m-{uuid.uuid4().hex[:10]}"
        self.client = Client(SERVER["zookeeper"].port)
        self.addCleanup(self.client.close)
        self.job = uuid.uuid4().hex
        self.folder = self.scratch / "checkpoints" / self.job
        self.plan = self.storage.file(CLUSTER, "submittedExecutionPlan", plan("orders"))
        self.checkpoints = {number: self.checkpoint(number) for number in (6, 7, 8)}
        jar = self.storage.folder / CLUSTER / "blob" / f"job_{self.job}" / "blob_p-1"
        jar.parent.mkdir(parents=True)
        jar.write_bytes(b"a user's jar")
        self.archives_made = 0
        self._daemon = None

    def checkpoint(self, number):
        folder = self.folder / f"chk-{number}"
        folder.mkdir(parents=True)
        state = folder / "state"
        state.write_bytes(b"state of " + str(number).encode())
        (folder / "_metadata").write_bytes(metadata(number, state))
        return self.storage.file(CLUSTER, "completedCheckpoint", completed_checkpoint(number, f"file:{folder}"))

    def daemon(self):
        if self._daemon is None:
            self._daemon = Daemon().start()
            self.addCleanup(self._daemon.remove)
        return self._daemon

    # -- where it is

    def put(self, place):
        if place == "kubernetes":
            for each in flink_ha.config_maps(CLUSTER, {self.job: f"file:{self.plan}"},
                                             {self.job: {number: f"file:{path}" for number, path in self.checkpoints.items()}},
                                             namespace=self.namespace):
                self.api.call("POST", f"/api/v1/namespaces/{self.namespace}/configmaps", each)
            return
        if self.root[1:] not in self.client.children("/"):
            self.client.create(self.root)
        nodes = flink_ha.Znodes(self.client, CLUSTER, self.root)
        nodes.plan(self.job, f"file:{self.plan}")
        for number, path in self.checkpoints.items():
            nodes.checkpoint(self.job, number, f"file:{path}")
            self.client.delete(f"{self.root}/{CLUSTER}/jobs/{self.job}/checkpoints/{number:019}/locks/lock")
        nodes.node(f"{self.root}/{CLUSTER}/jobs/{self.job}/checkpoint_id_counter", struct.pack(">i", COUNTER))

    def where(self, option, place, cluster=CLUSTER):
        config = SERVER["kube"].kubeconfig("migration", {"token": SERVER["kube"].tokens["admin"]}, context={"namespace": self.namespace})
        return [f"--{option}", place, "--cluster-id", cluster, "--state-dir", self.state, "--timeout", BOUND_S // 2, *{
            "kubernetes": ["--kubeconfig", config],
            "zookeeper": ["--zookeeper", f"127.0.0.1:{SERVER['zookeeper'].port}", "--zookeeper-root", self.root],
            "holdfast": ["--endpoint", f"http://127.0.0.1:{self.daemon().port}"]}[place]]

    def maps(self):
        items = self.api.call("GET", f"/api/v1/namespaces/{self.namespace}/configmaps")["items"]
        return {each["metadata"]["name"]: each.get("data") for each in items if each["metadata"]["name"] != "kube-root-ca.crt"}

    def cli(self, *arguments, code=0):
        done = subprocess.run([str(CLI), *map(str, arguments)], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=BOUND_S)
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return done.stdout if code == 0 else done.stderr

    def repair(self, place, *arguments, code=0):
        return self.cli("repair", *arguments, *self.where("in", place), "--yes", *(["-o", "json"] if code == 0 else []), code=code)

    def export(self, place, *more, cluster=CLUSTER):
        self.archives_made += 1
        archive = self.scratch / f"archive-{self.archives_made}"
        self.cli("export", archive, *self.where("from", place, cluster), "--wait", *more)
        return archive

    def way(self, archive, place, *more, cluster=CLUSTER):
        return ["import", archive, *self.where("to", place, cluster), "--yes", "-o", "json", "--wait", *more]

    def load(self, archive, place, *more, cluster=CLUSTER):
        return json.loads(self.cli(*self.way(archive, place, *more, cluster=cluster)))

    def told(self, archive):
        """What an archive has, without where it was."""
        manifest = json.loads((archive / "manifest.json").read_text("utf-8"))
        job, = manifest["jobs"]
        payload = (archive / manifest["files"][job["plan"]]["kept_as"]).read_bytes()
        entries = [{key: entry[key] for key in ("id", "pointer", "started_ms", "completed_ms", "properties")} for entry in job["checkpoints"]]
        return {"job": job["id"], "plan": payload, "counter": job["counter"], "checkpoints": entries,
                "blobs": [blob["name"] for blob in manifest["blobs"] if not blob["name"].endswith(".tmp")]}


class Migration(World):
    # -- the ways

    def test_what_arrives_is_what_was_there(self):
        for source in ("kubernetes", "zookeeper"):
            self.put(source)
            archive = self.export(source)
            before = self.told(archive)
            self.assertEqual([entry["id"] for entry in before["checkpoints"]], [6, 7, 8])
            self.assertEqual((before["job"], before["counter"], before["plan"]), (self.job, COUNTER, plan("orders")))
            self.assertEqual(before["checkpoints"][0]["properties"]["discard_on"], ["subsumed", "finished"])
            self.assertEqual((before["checkpoints"][0]["started_ms"], before["checkpoints"][0]["completed_ms"]), (1006, 2006))
            for target in PLACES:
                with self.subTest(source=source, target=target):
                    there = f"{source}-to-{target}"
                    planned = self.load(archive, target, "--storage-dir", f"file:{self.scratch}/other", "--dry-run", cluster=there)
                    done = self.load(archive, target, "--storage-dir", f"file:{self.scratch}/other", cluster=there)
                    self.assertEqual(done["result"], "imported")
                    self.assertGreater(done["changed"], 0)
                    self.assertEqual((planned["result"], planned["changed"], planned["there"]), ("planned", done["changed"], done["there"]))
                    self.assertEqual(self.told(self.export(target, "--storage-dir", f"file:{self.scratch}/other", cluster=there)), before)
                    again = self.load(archive, target, "--storage-dir", f"file:{self.scratch}/other", cluster=there)
                    self.assertEqual((again["result"], again["changed"], again["there"]), ("imported", 0, done["changed"] + done["there"]))

    def test_one_command_each_way(self):
        """From the ensemble to the door, to the plugin, and all the way back. Each leaves nothing behind."""
        self.put("zookeeper")
        door = Door(self.scratch)
        self.addCleanup(door.stop)
        door.start()
        door.wait_serves()
        ensemble, there = f"zookeeper:127.0.0.1:{SERVER['zookeeper'].port}{self.root}", f"zookeeper:127.0.0.1:{door.door_port}"
        common = ["--cluster-id", CLUSTER, "--state-dir", self.state, "--endpoint", door.url, "--storage-dir", f"file:{self.scratch}/new", "--yes"]

        def move(source, target, *more, code=0):
            return self.cli("import", "--from", source, "--to", target, "--move", "--wait", *common, *more, code=code)

        def state(place):
            self.archives_made += 1
            self.cli("export", archive := self.scratch / f"archive-{self.archives_made}", "--from", place, *common[:-1])
            told = self.told(archive)
            return told["job"], told["counter"], [entry["id"] for entry in told["checkpoints"]]
        self.assertIn("planned:", move(ensemble, there, "--dry-run"))
        self.assertFalse(self.state.exists(), "a dry run writes nothing")
        first = move(ensemble, there)
        undo, = re.findall(r"holdfast (undo .*)", first)
        self.assertEqual(state(there), (self.job, COUNTER, [6, 7, 8]))
        self.cli(*shlex.split(undo), "--yes")
        self.cli("export", self.scratch / "none", "--from", there, *common[:-1], code=4)
        self.assertEqual(state(ensemble), (self.job, COUNTER, [6, 7, 8]))
        for source, target in ((ensemble, there), (there, "holdfast"), ("holdfast", there), (there, ensemble)):
            with self.subTest(source=source, target=target):
                self.assertIn("imported:", move(source, target))
                self.assertEqual(state(target), (self.job, COUNTER, [6, 7, 8]))
                move(source, target, code=4)
        self.assertIn("--move together with ARCHIVE", self.cli("import", self.scratch / "archive-1", "--to", there, "--move", *common, code=INVALID))
        self.assertIn("are the same location", self.cli("import", "--from", "zookeeper", "--to", "zookeeper", "--zookeeper", ensemble[10:].partition("/")[0],
                                                     "--zookeeper-root", self.root, *common, code=INVALID))

    def test_what_goes_on_at_the_source_is_not_removed_there(self):
        self.put("zookeeper")
        source = f"zookeeper:127.0.0.1:{SERVER['zookeeper'].port}{self.root}"
        newer = f"{self.root}/{CLUSTER}/jobs/{self.job}/checkpoints/{9:019}"

        def before(method, path, body):
            if method == "PUT" and "/graphs/" in path:  # the last write of the import
                self.client.create(newer, flink_ha.handle(f"file:{self.checkpoint(9)}"))
            return body
        said = self.cli("import", "--from", source, "--to", "holdfast", "--move", "--cluster-id", CLUSTER, "--state-dir", self.state, "--yes",
                        *self.through(before), code=CONFLICT)
        self.assertIn("was not removed", said)
        self.assertIn(f"{9:019}", self.client.children(newer.rpartition("/")[0]))

    def test_layouts_of_old_flinks_are_exported_but_not_imported(self):
        self.client.create(self.root)
        for layout in ("1.12", "1.14"):
            cluster = f"old-{layout[2:]}"
            left = Leftovers(self.storage, cluster, layout=layout)
            left.plan.write_bytes(plan("old"))
            for number, path in left.checkpoints.items():
                if not (self.folder / f"chk-{number}").exists():
                    self.checkpoint(number)
                path.write_bytes(completed_checkpoint(number, f"file:{self.folder}/chk-{number}"))
            for path, data in left.znodes(self.root):
                self.client.create(path, data)
            with self.subTest(layout):
                archive = self.export("zookeeper", cluster=cluster)
                self.assertIn("Flink 1.12 to 1.14", self.cli(*self.way(archive, "kubernetes", cluster=cluster), code=CONFLICT))
                told = self.told(archive)
                self.assertEqual((told["job"], told["plan"], [entry["id"] for entry in told["checkpoints"]]), (left.job, plan("old"), [811, 812]))

    def test_the_operator_s_znodes_are_at_rest_with_it(self):
        self.put("zookeeper")
        config = SERVER["kube"].kubeconfig("operator", {"token": SERVER["kube"].tokens["admin"]}, context={"namespace": self.namespace})
        look = ["orphans", "list", "--all", "--no-rest", "--zookeeper", f"127.0.0.1:{SERVER['zookeeper'].port},", "--zookeeper-root", self.root,
                "--kubeconfig", config, "--state-dir", self.state, "--min-age", "1s", "--wait", "-o", "json"]
        self.assertEqual([each["verdict"] for each in json.loads(self.cli(*look))["clusters"]], ["leftover-would-revive"])
        self.api.define("flink.apache.org", "v1beta1", "FlinkDeployment")
        self.api.call("POST", f"/apis/flink.apache.org/v1beta1/namespaces/{self.namespace}/flinkdeployments", {
            "apiVersion": "flink.apache.org/v1beta1", "kind": "FlinkDeployment", "metadata": {"name": CLUSTER},
            "spec": {"job": {"state": "suspended", "upgradeMode": "last-state"}}})
        self.assertEqual([each["verdict"] for each in json.loads(self.cli(*look))["clusters"]], ["suspended"])

    def test_from_holdfast_the_objects_become_the_checkpoints(self):
        self.put("zookeeper")
        original = self.export("zookeeper")
        self.load(original, "holdfast")
        archive = self.export("holdfast")
        for target in ("kubernetes", "zookeeper"):
            self.load(archive, target, "--storage-dir", f"file:{self.scratch}/other", cluster="there")
            self.assertEqual(self.told(self.export(target, cluster="there")), self.told(original))
        self.assertEqual(sorted(path.read_bytes() for path in self.scratch.glob("other/there/completedCheckpoint*")),
                         [path.read_bytes() for path in self.checkpoints.values()])

    def test_without_objects_a_plan_begins_from_the_newest_checkpoint(self):
        self.put("zookeeper")
        self.load(self.export("zookeeper"), "holdfast")
        for path in self.storage.folder.glob(f"{CLUSTER}/checkpoints_{self.job}/*"):
            path.unlink()
        archive = self.export("holdfast")
        for target in ("kubernetes", "zookeeper"):
            done = self.load(archive, target, "--storage-dir", f"file:{self.scratch}/other", cluster="there")
            self.assertEqual(done["plan"]["jobs"][0]["restore"], f"file:{self.folder}/chk-8")
            arrived = self.told(self.export(target, cluster="there"))
            self.assertEqual((arrived["checkpoints"], arrived["counter"]), ([], COUNTER))
            self.assertIn(string(f"file:{self.folder}/chk-8"), arrived["plan"])
            self.assertNotIn(b"NO_CLAIM", arrived["plan"])

    def test_files_move_and_paths_with_them(self):
        self.put("kubernetes")
        self.addCleanup(os.umask, os.umask(0))
        archive = self.export("kubernetes", "--with-files")
        self.assert_private(archive)
        old, new = f"file:{self.scratch}/checkpoints", f"file:{self.scratch}/moved/here"
        shutil.rmtree(self.scratch / "checkpoints")
        for target in PLACES:
            self.load(archive, target, "--rewrite", f"{old}={new}", cluster="there")
            arrived = self.told(self.export(target, cluster="there"))
            self.assertEqual([entry["pointer"] for entry in arrived["checkpoints"]],
                             [f"{new}/{self.job}/chk-{number}" for number in (6, 7, 8)])
        state = self.scratch / "moved" / "here" / self.job / "chk-8" / "state"
        self.assertEqual(state.read_bytes(), b"state of 8")
        self.assertEqual((state.parent / "_metadata").read_bytes(), metadata(8, state))

    def test_a_dry_run_of_an_archive_gives_a_verdict(self):
        def verdicts(archive, target):
            return [job["verdict"] for job in self.load(archive, target, "--dry-run")["jobs"]]

        self.put("kubernetes")
        archive, with_files = self.export("kubernetes"), self.export("kubernetes", "--with-files")
        self.assertEqual([verdicts(archive, target) for target in ("holdfast", "zookeeper")], [["restorable"]] * 2)
        (self.folder / "chk-8" / "state").unlink()
        self.assertIn(messages.NOT_RESTORABLE, self.cli(*self.way(archive, "holdfast", "--dry-run"), code=10))
        self.assertEqual(verdicts(with_files, "holdfast"), ["not checked"])

    def test_without_its_files_a_checkpoint_is_not_imported(self):
        self.put("kubernetes")
        archive = self.export("kubernetes")
        (self.folder / "chk-7" / "state").unlink()
        said = self.cli(*self.way(archive, "holdfast"), code=CONFLICT)
        self.assertIn(f"chk-7 {messages.NOT_RESTORABLE}", said)
        self.assertEqual(self.daemon().call("GET", "/v1/clusters")[1]["clusters"], [])

    def test_an_archive_from_elsewhere_is_not_believed(self):
        self.put("kubernetes")
        archive = self.export("kubernetes", "--with-files")
        manifest = json.loads((archive / "manifest.json").read_text("utf-8"))
        state = manifest["files"][manifest["state"][0]]

        def of(change):
            changed = json.loads(json.dumps(manifest))
            change(changed)
            (archive / "manifest.json").write_text(json.dumps(changed), "utf-8")
            return archive
        for change, code, word in (
                (lambda m: m["files"][m["state"][0]].update(uri=f"file:{self.scratch}/elsewhere/authorized_keys"), 2, "not a job's directory"),
                (lambda m: m["files"][m["state"][0]].update(uri=f"{state['uri']}/../../../../x"), 10, "not a valid file path"),
                (lambda m: m["jobs"][0].update(id="../x"), 10, "not a valid job ID"),
                (lambda m: m.update(blobs=[{"name": "../../../x", "file": m["state"][0]}]), 10, "not a valid user JAR name"),
                (lambda m: m.update(storage=f"file:{self.scratch}/ha/.."), 10, "not a valid storage directory")):
            with self.subTest(word=word):
                self.assertIn(word, self.cli(*self.way(of(change), "kubernetes", cluster="there"), code=code))
        self.assertEqual([path for name in ("authorized_keys", "x") for path in self.scratch.rglob(name)], [])
        # Who names the folder has it written there.
        moved = of(lambda m: m["files"][m["state"][0]].update(uri=f"file:{self.scratch}/elsewhere/state"))
        self.load(moved, "kubernetes", "--rewrite", f"file:{self.scratch}/elsewhere=file:{self.scratch}/named", cluster="there")
        self.assertTrue((self.scratch / "named" / "state").exists())

    def test_other_state_is_in_the_way(self):
        self.put("kubernetes")
        archive = self.export("kubernetes")
        first = self.checkpoints.pop(8)
        self.job, kept = uuid.uuid4().hex, self.job
        for place in PLACES:
            with self.subTest(place=place):
                if place == "zookeeper":
                    self.put(place)
                elif place == "holdfast":
                    self.put_other(kept)
                target = CLUSTER
                if place == "kubernetes":  # the source itself, which has gone on
                    name = f"{CLUSTER}-{kept}-config-map"
                    now = self.api.call("GET", f"/api/v1/namespaces/{self.namespace}/configmaps/{name}")
                    now["data"]["counter"] = "10"
                    self.api.call("PUT", f"/api/v1/namespaces/{self.namespace}/configmaps/{name}", now)
                said = self.cli(*self.way(archive, place, "--storage-dir", f"file:{self.scratch}/other", cluster=target), code=CONFLICT)
                self.assertIn("other state", said)
                self.assertFalse((self.scratch / "other").exists(), "files were written although it was refused")
        self.assertTrue(first.exists())

    def put_other(self, job):
        """The same job at another checkpoint, by hand."""
        somebody = JobManager(self.daemon(), CLUSTER).wait_granted()
        self.assertEqual(somebody.commit(job, 8)[0], 200)
        self.assertEqual(somebody.daemon.call("DELETE", f"{somebody.base}/sessions/{somebody.sid}")[0], 200)

    def test_undo_leaves_nothing_behind(self):
        self.put("kubernetes")
        archive = self.export("kubernetes", "--with-files")
        for target in PLACES:
            more = ["--storage-dir", f"file:{self.scratch}/other-{target}", "--rewrite", f"file:{self.scratch}/checkpoints=file:{self.scratch}/c-{target}"]
            self.load(archive, target, *more, cluster="there")
            self.cli("undo", archive, *self.where("to", target, "there"), *more, "--yes")
            self.assertEqual(self.files_of(f"other-{target}", f"c-{target}"), [], target)
            self.assertTrue(self.plan.exists() and (self.folder / "chk-8" / "state").exists())
            self.cli("export", self.scratch / "none", *self.where("from", target, "there"), code=4)

    def test_the_undo_deletes_the_files_of_an_ended_job(self):
        self.put("kubernetes")
        self.load(self.export("kubernetes"), "holdfast")
        leader = JobManager(self.daemon(), CLUSTER).wait_granted()
        self.assertEqual(leader.call("PUT", f"/results/{self.job}", {"result": {}})[0], 200)
        self.assertEqual(leader.call("DELETE", f"/graphs/{self.job}")[0], 200)
        self.assertEqual(leader.daemon.call("DELETE", f"{leader.base}/sessions/{leader.sid}")[0], 200)
        archive = self.export("holdfast", "--with-files")
        more = ["--storage-dir", f"file:{self.scratch}/other", "--rewrite", f"file:{self.scratch}/checkpoints=file:{self.scratch}/copies"]
        self.load(archive, "holdfast", *more, cluster="there")
        self.assertTrue(self.files_of("other"))
        self.load(archive, "holdfast", *more, "--undo", cluster="there")
        self.assertEqual(self.files_of("other", "copies"), [])
        self.assertTrue((self.folder / "chk-8" / "state").exists())

    def test_an_id_is_enough_to_undo_an_import(self):
        self.put("kubernetes")
        for target in PLACES:
            with self.subTest(target=target):
                archive = self.export("kubernetes", "--with-files")
                more = ["--storage-dir", f"file:{self.scratch}/by-id-{target}", "--rewrite", f"file:{self.scratch}/checkpoints=file:{self.scratch}/i-{target}"]
                note = Path(self.load(archive, target, *more, cluster="there")["undo"])
                shutil.rmtree(archive)
                where = self.where("to", target, "there")[4:]
                daemon = ["--endpoint", f"http://127.0.0.1:{self.daemon().port}"]

                def listed(daemon=daemon):
                    answer = json.loads(self.cli("undo", "--state-dir", self.state, "-o", "json", *daemon))
                    return [each["id"] for each in answer["undo"] if each["what"] == "import"]
                self.assertEqual(listed(), [note.name])
                # How to reach Kubernetes is kubectl's to know. The others are in the note.
                self.cli("undo", note.name, *(where if target == "kubernetes" else where[:2]), "--yes")
                self.assertEqual(self.files_of(f"by-id-{target}", f"i-{target}"), [])
                self.cli("export", self.scratch / "none", *self.where("from", target, "there"), code=4)
                self.assertEqual(listed(), [])

    def test_a_note_is_of_one_cluster(self):
        """Files that its objects name must not go because another server has none of them."""
        self.put("kubernetes")
        archive = self.export("kubernetes", "--with-files")
        moved = f"file:{self.scratch}/checkpoints=file:{self.scratch}/moved"
        note = self.load(archive, "kubernetes", "--rewrite", moved, cluster="there")["undo"]
        self.assertIn(messages.OPTIONS_SELECT_OTHER, self.cli("import", note, "--undo", *self.where("to", "kubernetes", "elsewhere"), "--yes", code=CONFLICT))
        self.assertIn(messages.OPTIONS_SELECT_OTHER, self.cli("import", note, "--undo", *self.where("to", "holdfast", "there"), "--yes", code=CONFLICT))
        self.assertTrue((self.scratch / "moved" / self.job / "chk-8" / "state").exists())

    def elsewhere(self, target):
        """Options for another server, which knows nothing of the cluster."""
        if target == "kubernetes":
            other = kube.Kube(self.scratch)
            self.addCleanup(other.stop)
            other.start()
            other.api().call("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
            return ["--kubeconfig", other.kubeconfig("elsewhere", {"token": other.tokens["admin"]}, context={"namespace": self.namespace})]
        if target == "zookeeper":
            self.client.create(f"{self.root}-elsewhere")
            return ["--zookeeper-root", f"{self.root}-elsewhere"]
        daemon = Daemon().start()
        self.addCleanup(daemon.remove)
        somebody = JobManager(daemon, "there").wait_granted()  # a cluster of that name, without jobs
        self.assertEqual(daemon.call("DELETE", f"{somebody.base}/sessions/{somebody.sid}")[0], 200)
        return ["--endpoint", f"http://127.0.0.1:{daemon.port}"]

    def files_of(self, *folders):
        """Without the trash."""
        return sorted(path for folder in folders for path in (self.scratch / folder).rglob("*") if path.is_file() and ".holdfast" not in path.parts)

    def test_an_undo_elsewhere_removes_nothing(self):
        """It finds none of the import's objects there. The files are what they need where they are."""
        self.put("kubernetes")
        archive = self.export("kubernetes", "--with-files")
        for target in PLACES:
            with self.subTest(target=target):
                folders = (f"e-{target}", f"f-{target}")
                way = self.way(archive, target, "--storage-dir", f"file:{self.scratch}/{folders[0]}", "--rewrite",
                               f"file:{self.scratch}/checkpoints=file:{self.scratch}/{folders[1]}", cluster="there")
                self.cli(*way)
                there = self.files_of(*folders)
                self.assertGreater(len(there), 3)
                said = self.cli(*overridden(way, *self.elsewhere(target)), "--undo", code=4)
                self.assertIn("this import was not found", said)
                self.assertIn("holdfast undo", said)
                planned = json.loads(self.cli(*way, "--undo", "--dry-run"))
                # The daemon adds its submission record of the imported job at any time.
                now = [each for each in self.files_of(*folders) if each in there or not each.name.startswith("blob_holdfast-")]
                self.assertEqual((planned["result"], now), ("would remove", there))
                done = json.loads(self.cli(*way, "--undo"))
                self.assertEqual((done["result"], self.files_of(*folders)), ("removed", []))
                self.assertGreaterEqual(done["changed"], planned["changed"])
                self.cli(*way, "--undo")  # as after one that was cut short

    def test_files_that_another_import_needs_stay(self):
        """First to the wrong place, then to the right one, then the wrong one is undone."""
        self.put("kubernetes")
        archive = self.export("kubernetes", "--with-files")
        more = ["--storage-dir", f"file:{self.scratch}/both", "--rewrite", f"file:{self.scratch}/checkpoints=file:{self.scratch}/state-of-both"]
        for target in ("kubernetes", "zookeeper"):
            self.load(archive, target, *more, cluster="there")
        there = self.files_of("both", "state-of-both")
        done = self.load(archive, "kubernetes", *more, "--undo", cluster="there")
        self.assertIn(messages.FILES_OF_OTHER_IMPORT, done["plan"]["warnings"][-1])
        self.assertEqual(self.files_of("both", "state-of-both"), there)
        self.assertEqual(self.told(self.export("zookeeper", cluster="there"))["counter"], COUNTER)
        self.load(archive, "zookeeper", *more, "--undo", cluster="there")
        self.assertEqual(self.files_of("both", "state-of-both"), [])

    def test_a_clean_up_leaves_files_that_an_import_needs(self):
        """First to the wrong place, then to the right one, then the wrong one is cleaned."""
        self.put("kubernetes")
        archive = self.export("kubernetes")
        for target in ("kubernetes", "zookeeper"):
            self.load(archive, target, "--storage-dir", f"file:{self.scratch}/both", cluster="there")
        there = self.files_of("both")
        clean = ["orphans", "clean", "there", *self.where("to", "kubernetes")[4:], "--min-age", "1s", "--wait", "--yes", "-o", "json"]
        done = json.loads(self.cli(*clean))
        self.assertEqual((done["files"], done["files_left"]), (0, 4))
        self.assertIn("an import needs them", done["files_left_why"])
        self.assertEqual(self.files_of("both"), there)
        self.assertEqual(self.told(self.export("zookeeper", cluster="there"))["counter"], COUNTER)

    def test_the_daemon_s_clean_up_leaves_files_that_an_import_has_made(self):
        """As before, but the notes of the imports are on the machine of whoever made them."""
        self.put("kubernetes")
        archive = self.export("kubernetes")
        for target in ("kubernetes", "zookeeper"):
            self.load(archive, target, "--storage-dir", f"file:{self.scratch}/both", cluster="there")
        there, maps, kept = self.files_of("both"), self.maps(), self.scratch / "daemon"
        config = SERVER["kube"].kubeconfig("daemon", {"token": SERVER["kube"].tokens["admin"]}, context={"namespace": self.namespace})
        with Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig=config, orphans_kubernetes_namespace=self.namespace,
                    orphans_interval="1s", orphans_min__age="1s", orphans_policy="clean", orphans_state__dir=kept) as daemon:
            wait_until(lambda: daemon.log_text().count("event=orphans.cleaned") == 2, BOUND_S, daemon.log_text, poll=0.2)
            self.assertIn("files=4 files_left=0", daemon.log_text(), "Flink's own go")
            # The second reason is given when this cluster is cleaned before Flink's own.
            self.assertRegex(daemon.log_text(), f'files=0 files_left=4 why="(an import created them|{messages.FILES_OF_OTHER_CLUSTER})')
        self.assertNotEqual(maps, self.maps())
        self.assertEqual(self.files_of("both"), there)
        self.assertEqual(self.told(self.export("zookeeper", cluster="there"))["counter"], COUNTER)

    def proxy(self):
        """A proxy before the API server, and the options for it in place of those of `where`."""
        proxy = kube.Proxy(SERVER["kube"])
        self.addCleanup(proxy.close)
        proxy.requests = Hooked()
        config = SERVER["kube"].kubeconfig("proxy", {"token": SERVER["kube"].tokens["admin"]}, server=proxy.url, context={"namespace": self.namespace})
        return proxy.requests, ["--kubeconfig", config]

    def test_an_import_writes_all_objects_or_none(self):
        """Another cluster comes between the look and the last write."""
        self.put("zookeeper")
        archive = self.export("zookeeper")
        hooked, way = self.proxy()
        theirs = {"metadata": {"name": "there-cluster-config-map"}, "data": {f"executionPlan-{uuid.uuid4().hex}": "x"}}
        seen = hooked.at("POST", "configmaps", 4, lambda: self.api.call("POST", f"/api/v1/namespaces/{self.namespace}/configmaps", theirs))
        self.cli(*self.way(archive, "kubernetes", *way, cluster="there"), code=CONFLICT)
        self.assertEqual(len(seen), 4)  # two of them dry runs
        self.assertEqual(self.maps(), {"there-cluster-config-map": theirs["data"]})

    def test_a_repair_is_of_all_jobs_or_none(self):
        """A JobManager writes between the look and the last write."""
        checkpoints = {number: f"file:{path}" for number, path in self.checkpoints.items()}
        jobs = (self.job, uuid.uuid4().hex)
        for each in flink_ha.config_maps(CLUSTER, dict.fromkeys(jobs, f"file:{self.plan}"), dict.fromkeys(jobs, checkpoints), namespace=self.namespace):
            self.api.call("POST", f"/api/v1/namespaces/{self.namespace}/configmaps", each)
        self.checkpoints[8].unlink()
        hooked, way = self.proxy()
        before = self.maps()

        def change():
            name = seen[-1].rsplit("/", 1)[1]
            before[name]["counter"] = "900"
            self.api.call("PATCH", f"/api/v1/namespaces/{self.namespace}/configmaps/{name}", {"data": {"counter": "900"}}, "application/merge-patch+json")
        seen = hooked.at("PUT", "configmaps", 4, change)
        self.assertIn(messages.CHANGED_SINCE, self.cli("repair", *self.where("in", "kubernetes"), *way, "--yes", code=CONFLICT))
        self.assertEqual((len(seen), self.maps()), (5, before))  # two dry runs, two writes, and the first one taken back
        hooked.hook = None
        self.assertEqual(len(json.loads(self.repair("kubernetes"))["repairs"]), 2)

    def test_a_job_graph_as_large_as_the_daemon_takes(self):
        daemon = self._daemon = Daemon(limit_payload="128MiB").start()
        self.addCleanup(daemon.remove)
        graph = flink_format.job_graph("orders", 65 << 20) + os.urandom(1 << 20) * 65
        somebody = JobManager(daemon, CLUSTER).wait_granted()
        self.assertEqual(somebody.call("PUT", f"/graphs/{self.job}", graph, {"Content-Type": "application/octet-stream"})[0], 200)
        self.assertEqual(daemon.call("DELETE", f"{somebody.base}/sessions/{somebody.sid}")[0], 200)
        self.load(self.export("holdfast"), "holdfast", cluster="there")
        self.assertEqual(daemon.call("GET", f"/v1/clusters/default/there/graphs/{self.job}")[1], graph)

    # -- leading a cluster on Holdfast

    def through(self, before):
        """The options for a daemon behind a relay."""
        relay = Relay(self.daemon(), before)
        self.addCleanup(relay.server_close)
        self.addCleanup(relay.shutdown)
        return ["--endpoint", f"http://127.0.0.1:{relay.server_port}"]

    def slowly(self, method, path, body):
        """The session lives for 2 s, and the work takes longer."""
        if path.endswith("/sessions"):
            return json.dumps({**json.loads(body), "ttl_ms": 2000}).encode()
        if method in ("PUT", "POST") and not path.endswith("/renew"):
            time.sleep(0.7)
        return body

    def test_the_leadership_lasts_as_long_as_the_work(self):
        self.put("kubernetes")
        archive = self.export("kubernetes")
        self.load(archive, "holdfast", *self.through(self.slowly))
        self.assertEqual(self.newest("holdfast"), [6, 7, 8])

    def test_an_import_ends_with_its_leadership(self):
        self.put("kubernetes")
        archive = self.export("kubernetes")

        def before(method, path, body):
            if path.endswith("/jobs/" + self.job + "/checkpoints") and method == "POST":
                sid, = sessions
                self.daemon().call("DELETE", f"/v1/clusters/default/{CLUSTER}/sessions/{sid}")
            elif path.endswith("/sessions"):
                sessions.append(json.loads(body)["session"])
            return body
        sessions = []
        self.assertIn("the leadership of the cluster was lost", self.cli(*self.way(archive, "holdfast", *self.through(before)), code=6))
        self.load(archive, "holdfast")

    def test_an_import_that_ends_before_any_of_its_writes_is_undone_completely(self):
        self.put("kubernetes")
        archive = self.export("kubernetes", "--with-files")
        for number, write in enumerate(("/counter/raise", "/checkpoints", "/checkpoints", "/origin", "/graphs/" + self.job)):
            with self.subTest(write=write, number=number):
                there, sessions, writes = f"there-{number}", [], []

                def before(method, path, body, number=number, there=there, sessions=sessions, writes=writes):
                    if path.endswith("/sessions"):
                        sessions.append(json.loads(body)["session"])
                    elif method != "GET" and self.job in path:
                        writes.append(path)
                        if len(writes) == (1, 2, 3, 5, 6)[number]:
                            self.daemon().call("DELETE", f"/v1/clusters/default/{there}/sessions/{sessions[0]}")
                    return body
                more = ["--storage-dir", f"file:{self.scratch}/{there}", "--rewrite", f"file:{self.scratch}/checkpoints=file:{self.scratch}/c-{there}"]
                way = self.way(archive, "holdfast", *self.through(before), *more, cluster=there)
                self.cli(*way, code=6)
                self.assertTrue(writes[-1].endswith(write), writes)
                self.cli(*way, "--undo")
                self.assertEqual(self.files_of(there, f"c-{there}"), [])
                self.assertEqual(self.daemon().call("GET", "/v1/trash")[1]["trash"], [])
                self.assertTrue(self.plan.exists() and (self.folder / "chk-6" / "state").exists())

    def test_an_imported_job_is_marked_for_the_check_of_its_result(self):
        self.put("kubernetes")
        self.cli(*self.way(self.export("kubernetes"), "holdfast", cluster="marked"))
        origin = self.daemon().call("GET", f"/v1/clusters/default/marked/jobs/{self.job}/checkpoints")[1]["origin"]
        self.assertEqual((origin["imported"], len(origin["run"])), (True, 32))

    def test_a_jobmanager_that_comes_meanwhile_waits_and_finds_all(self):
        self.put("kubernetes")
        archive = self.export("kubernetes")
        for there, moment in (("first-look", "GET"), ("last-write", "PUT")):
            with self.subTest(moment=there):
                leads, came = [], []

                def before(method, path, body, moment=moment, there=there, leads=leads, came=came):
                    if leads and not came and method == moment:
                        came.append(JobManager(self.daemon(), there))
                    if "/events" in path:
                        leads.append(path)
                    return body
                self.load(archive, "holdfast", *self.through(before), cluster=there)
                came[0].wait_granted()
                self.assertEqual([graph["id"] for graph in came[0].call("GET", "/graphs")[1]["graphs"]], [self.job])
                # An undo would take away what it has just begun with.
                self.assertIn("the cluster is running", self.cli(*[each for each in self.way(archive, "holdfast", "--undo", cluster=there) if each != "--wait"],
                                                           code=CONFLICT))

    # -- kill -9

    def run_killed(self, argv, took, codes=(0,)):
        """True: it was killed before its end."""
        child = subprocess.Popen([str(CLI), *map(str, argv)], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        try:
            _, said = child.communicate(timeout=took * self.random.uniform(0.05, 1.0))
            self.assertIn(child.returncode, codes, said)
            return False
        except subprocess.TimeoutExpired:
            child.kill()
            child.communicate(timeout=BOUND_S)
            return child.returncode != 0

    def test_the_source_does_not_keep_the_files_of_an_incomplete_copy(self):
        """A killed import has not created every checkpoint directory. The source's directory of that name is another one."""
        self.put("zookeeper")
        archive = self.export("zookeeper", "--with-files")
        for target, missing in zip(PLACES, (["chk-8"], ["chk-7", "chk-8"], ["chk-6"])):
            with self.subTest(target=target):
                more = ["--storage-dir", f"file:{self.scratch}/{target}", "--rewrite", f"file:{self.scratch}/checkpoints=file:{self.scratch}/c-{target}"]
                self.load(archive, target, *more, cluster=f"to-{target}")
                for name in missing:
                    shutil.rmtree(self.scratch / f"c-{target}" / self.job / name)
                self.load(archive, target, *more, "--undo", cluster=f"to-{target}")
                self.assertEqual(self.files_of(target, f"c-{target}"), [])
        self.assertEqual(self.newest("zookeeper"), [6, 7, 8])

    def test_kills(self):
        self.put("zookeeper")
        archive = self.export("zookeeper", "--with-files")
        before = self.told(archive)
        for target in PLACES:
            killed, took = {"import": 0, "undo": 0}, None
            for number in range(SETTINGS["kills"]):
                there = f"{target}-{number}"
                more = ["--storage-dir", f"file:{self.scratch}/{there}", "--rewrite", f"file:{self.scratch}/checkpoints=file:{self.scratch}/c-{there}"]
                way = self.way(archive, target, *more, cluster=there)
                if took is None:
                    began = time.monotonic()
                    self.cli(*self.way(archive, target, *more, cluster=f"{there}-timed"))
                    took = time.monotonic() - began
                    self.cli(*self.way(archive, target, *more, "--undo", cluster=f"{there}-timed"))
                killed["import"] += self.run_killed(way, took)
                if number % 2:  # half of it goes away again, killed as well
                    killed["undo"] += self.run_killed([*way, "--undo"], took, (0, 4))  # 4: the import was killed before it had begun
                    undone = subprocess.run([str(CLI), *map(str, way), "--undo"], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=BOUND_S)
                    self.assertIn(undone.returncode, (0, 4), undone.stderr)
                    # Where a file system has no unnamed files, a write that was killed leaves its temporary one, which nobody reads.
                    left = [path for path in self.files_of(there, f"c-{there}") if path.suffix != ".tmp"]
                    self.assertEqual(left, [])
                self.cli(*way)
                arrived = self.told(self.export(target, "--storage-dir", f"file:{self.scratch}/{there}", cluster=there))
                self.assertEqual((arrived["plan"], arrived["counter"], arrived["blobs"]), (before["plan"], COUNTER, before["blobs"]))
                self.assertEqual([entry["id"] for entry in arrived["checkpoints"]], [6, 7, 8])
                self.cli("repair", *self.where("in", target, there), "--dry-run")
            print(json.dumps({target: killed}))

    # -- repairs

    def newest(self, place):
        return [entry["id"] for entry in self.told(self.export(place))["checkpoints"]]

    def test_a_job_goes_on_from_the_newest_whole_checkpoint(self):
        for place in ("kubernetes", "zookeeper"):
            with self.subTest(place=place):
                self.put(place)
                content = self.checkpoints[8].read_bytes()
                self.checkpoints[8].unlink()
                (self.folder / "chk-7" / "state").rename(self.scratch / "aside")
                self.assertIn("is missing", self.cli("export", self.scratch / "none", *self.where("from", place), code=CONFLICT))
                self.cli("repair", *self.where("in", place), "--dry-run")
                self.cli("export", self.scratch / "none", *self.where("from", place), code=CONFLICT)
                done = json.loads(self.repair(place))
                self.assertEqual([(each["keep"], [broken["id"] for broken in each["broken"]]) for each in done["repairs"]], [(6, [7, 8])])
                self.assertEqual(self.newest(place), [6])
                again = json.loads(self.repair(place))
                self.assertEqual(again["repairs"], [])
                self.checkpoints[8].write_bytes(content)
                (self.scratch / "aside").rename(self.folder / "chk-7" / "state")
                access = self.where("in", place)[4:]  # the archive tells where the cluster is
                self.cli("undo", Path(done["archive"]).name, *access, "--yes")
                self.assertEqual(self.newest(place), [6, 7, 8])
                self.repair(place, done["archive"], "--undo")

    def test_a_cluster_starts_without_a_job_whose_plan_is_gone(self):
        content = self.plan.read_bytes()
        for place in ("kubernetes", "zookeeper"):
            with self.subTest(place=place):
                self.put(place)
                self.plan.unlink()
                self.cli("export", self.scratch / "none", *self.where("from", place), code=CONFLICT)
                repaired, = json.loads(self.repair(place))["repairs"]
                self.assertEqual((repaired["job"], repaired["keep"], repaired["newest"]), (self.job, 8, f"file:{self.folder}/chk-8"))
                self.assertIn("nothing to repair", self.cli("repair", *self.where("in", place), "--dry-run"))
                archive = next(path for path in (self.state / "orphans" / "archives").iterdir() if not (path / "undone").exists())
                self.plan.write_bytes(content)
                self.repair(place, archive, "--undo")
                self.assertEqual(self.told(self.export(place))["plan"], content)

    def test_a_metadata_that_is_cut_short_is_no_checkpoint(self):
        """As a loss of power leaves it. One of a form that is not known may be whole: then nothing is touched."""
        self.put("zookeeper")
        path = self.folder / "chk-8" / "_metadata"
        content = path.read_bytes()
        unknown = bytearray(content)
        unknown[24 + 16 + 8 + 1 + 12] = 0x77  # the kind of the first operator's state
        path.write_bytes(unknown)
        self.assertIn("unknown operator state type", self.repair("zookeeper", code=8))
        path.write_bytes(content[:4] + struct.pack(">I", 7) + content[8:])  # of a Flink to come
        self.assertIn("unsupported version 7", self.repair("zookeeper", code=8))
        path.write_bytes(content)
        archive = self.export("zookeeper")
        path.write_bytes(content[:-3])
        self.assertIn("_metadata is corrupt", self.cli(*self.way(archive, "kubernetes"), code=CONFLICT))
        done = json.loads(self.repair("zookeeper"))
        self.assertEqual([(each["keep"], [broken["id"] for broken in each["broken"]]) for each in done["repairs"]], [(7, [8])])
        self.assertEqual(self.newest("zookeeper"), [6, 7])

    def test_what_has_gone_on_since_is_not_undone(self):
        self.put("zookeeper")
        self.checkpoints[8].unlink()
        done = json.loads(self.repair("zookeeper"))
        self.client.create(f"{self.root}/{CLUSTER}/jobs/{self.job}/checkpoints/{9:019}", flink_ha.handle(f"file:{self.checkpoints[7]}"))
        self.assertIn("has run since the repair", self.repair("zookeeper", done["archive"], "--undo", code=CONFLICT))

    def test_a_repair_is_undone_where_it_was(self):
        """Another ensemble, with nothing of the cluster, gets no pointers to what is gone."""
        door = Door(self.scratch)
        self.addCleanup(door.stop)
        door.start()
        door.wait_serves()
        self.put("zookeeper")
        for lost in (self.checkpoints[8], self.plan):
            with self.subTest(lost=lost.name):
                lost.unlink()
                done = json.loads(self.repair("zookeeper"))
                said = self.cli("repair", done["archive"], "--undo", *overridden(self.where("in", "zookeeper"), "--zookeeper", f"127.0.0.1:{door.door_port}"),
                                "--yes", code=4)
                self.assertIn("the repair was", said.lower())
                with Client(door.door_port) as client:
                    self.assertEqual(client.children("/"), ["zookeeper"])
                planned = json.loads(self.repair("zookeeper", done["archive"], "--undo", "--dry-run"))
                self.assertGreater(planned["objects"], 0)
                self.assertEqual(json.loads(self.repair("zookeeper", done["archive"], "--undo"))["objects"], planned["objects"])

    def test_nothing_is_repaired_without_a_whole_checkpoint(self):
        self.put("kubernetes")
        for path in self.checkpoints.values():
            path.unlink()
        self.assertIn("no intact checkpoint", self.repair("kubernetes", code=CONFLICT))

    def test_a_counter_is_raised_above_the_checkpoints_in_the_directory(self):
        def suggested(output):
            return shlex.split(output.partition("--raise-counter`")[0].rpartition("`holdfast ")[2] + "--raise-counter")
        self.put("kubernetes")
        self.put("zookeeper")
        self.load(self.export("kubernetes"), "holdfast")
        self.checkpoint(9000)
        for place in ("kubernetes", "zookeeper", "holdfast"):
            with self.subTest(place=place):
                self.assertIn("to 9001", self.cli(*suggested(self.cli("repair", *self.where("in", place), "--dry-run")), "--dry-run"))
                if place != "holdfast":  # the plugin skips such IDs
                    access = self.where("from", place)[8:]
                    advice = self.cli("checkpoints", "restore-advice", CLUSTER, "--from", place, *access)
                    self.assertIn("to 9001", self.cli(*suggested(advice), *(access if place == "kubernetes" else []), "--dry-run"))
                self.assertEqual(json.loads(self.repair(place, "--raise-counter"))["result"], "raised")
                after = self.told(self.export(place))
                self.assertEqual((after["counter"], [entry["id"] for entry in after["checkpoints"]]), (9001, [6, 7, 8]))
                self.assertEqual(json.loads(self.repair(place, "--raise-counter"))["counters"], [])

    def test_a_command_leads_although_the_leaders_name_has_a_stale_address(self):
        """As after a rollout, while DNS still returns the address of the replaced pod."""
        self.put("kubernetes")
        archive = self.export("kubernetes")
        refusal = {"status": "NOT_LEADER", "message": "", "retry": True, "leader": f"127.0.0.2:{self.daemon().port}", "leader_ip": "127.0.0.1"}
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Gateway) as standby:
            standby.behind, standby.response = None, (421, json.dumps(refusal))
            threading.Thread(target=standby.serve_forever, kwargs={"poll_interval": 0.01}).start()
            try:
                self.cli(*overridden(self.way(archive, "holdfast"), "--endpoint", f"http://127.0.0.1:{standby.server_port}"))
            finally:
                standby.shutdown()
        self.assertEqual(self.newest("holdfast"), [6, 7, 8])

    def test_in_holdfast_broken_checkpoints_go_into_quarantine(self):
        for number, path in self.checkpoints.items():
            folder = self.folder / f"chk-{number}"
            path.write_bytes(completed_checkpoint(number, f"file:{folder}", state=folder / "state"))
        self.put("kubernetes")
        self.load(self.export("kubernetes"), "holdfast")
        (self.folder / "chk-8" / "_metadata").unlink()
        self.assertEqual(json.loads(self.cli("repair", *self.where("in", "holdfast"), "--dry-run", "-o", "json"))["repairs"], [], "the plugin recovers from the object")
        (self.folder / "chk-8" / "state").unlink()
        done = json.loads(self.repair("holdfast"))
        self.assertEqual([(each["keep"], [broken["id"] for broken in each["broken"]]) for each in done["repairs"]], [(7, [8])])
        self.assertEqual(self.newest("holdfast"), [6, 7])


class Options(World):
    def reach(self, place):
        return self.where("from", place)[4:]

    def test_a_cluster_and_its_source_are_named_alike_in_every_command(self):
        self.put("kubernetes")
        self.put("zookeeper")
        name, state = f"{self.namespace}/{CLUSTER}", ["--state-dir", self.state]
        config = ["--kubeconfig", SERVER["kube"].kubeconfig("plain", {"token": SERVER["kube"].tokens["admin"]})]
        hosts = f"127.0.0.1:{SERVER['zookeeper'].port}"
        for cluster, source in ((name, ["--kubernetes", *config]), (name, ["--from", "kubernetes", *config]), (name, ["--in", "kubernetes", *config]),
                                (f"/{CLUSTER}", ["--from", f"zookeeper:{hosts}{self.root}"]),
                                (CLUSTER, ["--zookeeper", hosts, "--zookeeper-root", self.root])):
            with self.subTest(source=source):
                self.assertIn(self.job, self.cli("orphans", "explain", cluster, *source, *state, "--no-rest", "-o", "json"))
                self.assertEqual(json.loads(self.cli("repair", "--cluster-id", cluster, *source, *state, "-o", "json"))["repairs"], [])
                self.assertIn("3 checkpoint(s)", self.cli("export", self.scratch / "a", "--cluster-id", cluster, *source, "--dry-run"))
        daemon = self.reach("holdfast")
        self.cli("import", "--kubernetes", *config, "--to", "holdfast", "--cluster-id", name, *daemon, "--yes")
        self.assertIn("3 checkpoint(s)", self.cli("export", self.scratch / "a", "--holdfast", "--cluster-id", name, *daemon))
        self.cli("export", self.scratch / "b", "--holdfast", "--cluster-id", CLUSTER, *daemon, code=4)

    def test_an_option_without_effect_is_rejected(self):
        self.put("kubernetes")
        archive = self.export("kubernetes")
        note = self.load(archive, "holdfast")["undo"]
        hosts = f"127.0.0.1:{SERVER['zookeeper'].port}"
        source, before = self.where("from", "kubernetes"), self.snapshot()
        for line, text in ((["export", self.scratch / "a", *source, "--zookeeper", hosts], "--zookeeper contradicts --from kubernetes"),
                           (["repair", "--kubernetes", *source[2:], "--zookeeper", hosts, "--yes"], f"{messages.UNUSED_OPTION} --zookeeper"),
                           (["repair", *overridden(source, "--cluster-id", "a/b"), "-n", "c", "--yes"], f"{messages.UNUSED_OPTION} --namespace"),
                           (self.way(archive, "holdfast", "--zookeeper", hosts), f"{messages.UNUSED_OPTION} --zookeeper"),
                           (self.way(archive, "holdfast", "--with-files"), f"{messages.UNUSED_OPTION} --with-files"),
                           (["orphans", "clean", CLUSTER, *self.reach("kubernetes"), "--all", "--yes"], f"{messages.UNUSED_OPTION} --all"),
                           (["undo", note, *self.reach("holdfast"), "--job-folder", self.folder, "--yes"], f"{messages.UNUSED_OPTION} --job-folder for an import"),
                           (["undo", note, *self.reach("holdfast"), "--rewrite", "file:/a=file:/b", "--yes"], f"{messages.UNUSED_OPTION} --rewrite"),
                           (["undo", self.job, *self.reach("holdfast")[2:], "--cluster-id", CLUSTER], f"{messages.UNUSED_OPTION} --cluster-id")):
            with self.subTest(line=line):
                self.assertIn(text, self.cli(*line, code=INVALID))
                self.assertEqual(self.snapshot(), before)

    def dry_run(self, *line):
        before = self.snapshot(), self.maps(), self.client.tree(self.root)
        planned = json.loads(self.cli(*line, "--dry-run", "-o", "json"))
        self.assertEqual((self.snapshot(), self.maps(), self.client.tree(self.root)), before, line)
        return planned

    def test_a_dry_run_of_a_migration_writes_nothing(self):
        self.put("zookeeper")
        export = ["export", self.scratch / "a", *self.where("from", "zookeeper"), "--with-files"]
        self.assertEqual(self.dry_run(*export), json.loads(self.cli(*export, "-o", "json")))
        self.cli(*export, "--dry-run", code=CONFLICT)
        ensemble = f"zookeeper:127.0.0.1:{SERVER['zookeeper'].port}{self.root}"
        for source, target, more in ((ensemble, "holdfast", []), ("holdfast", "kubernetes", self.reach("holdfast")[4:])):
            line = ["import", "--from", source, *self.where("to", target), *more, "--storage-dir", f"file:{self.scratch}/{target}", "--yes"]
            planned = self.dry_run(*line)
            done = json.loads(self.cli(*line, "-o", "json"))
            self.assertEqual((planned["changed"], planned["plan"]["jobs"]), (done["changed"], done["plan"]["jobs"]))
            self.assertEqual(self.dry_run("undo", done["undo"], *self.reach(target))["result"], "would remove")

    def test_a_dry_run_of_a_repair_or_a_clean_up_writes_nothing(self):
        self.put("zookeeper")
        self.put("kubernetes")
        self.checkpoints[8].unlink()
        for place, more in (("zookeeper", ["--standalone", "--keep-files"]), ("kubernetes", [])):
            clean = ["orphans", "clean", CLUSTER, *self.reach(place), *more, "--no-rest", "--min-age", "1s", "--wait"]
            for line in (["repair", *self.where("from", place)], clean):
                with self.subTest(line=line):
                    self.assertEqual(self.dry_run(*line)["result"], "planned")
                    server = SERVER["kube"].url if place == "kubernetes" else f"127.0.0.1:{SERVER['zookeeper'].port}"
                    self.assertIn(server, self.cli(*line, code=INVALID), "the question names the server")
                    archive = json.loads(self.cli(*line, "--yes", "-o", "json"))["archive"]
                    (self.state / "orphans" / "lock").unlink()
                    planned = self.dry_run("undo", archive, *self.reach(place))
                    self.assertEqual(planned["result"], "would restore")
                    self.assertGreater(planned["objects"], 0)

    def test_a_selector_filters_the_orphans(self):
        self.put("kubernetes")
        line = ["orphans", "list", *self.reach("kubernetes"), "--no-rest", "-o", "name", "-l"]
        self.assertEqual(self.cli(*line, f"cluster={CLUSTER}"), f"{self.namespace}/{CLUSTER}\n")
        self.assertEqual(self.cli(*line, "orphan=true"), "")
        self.assertIn("verdict", self.cli(*line, "verdikt=live", code=INVALID))


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--kills", type=int, default=SETTINGS["kills"], help="for each store")
    parser.add_argument("--seed", type=int, default=seeds.default())
    options, rest = parser.parse_known_args()
    SETTINGS.update(vars(options))
    sys.exit(pytest_main.run(__name__, rest))
