"""An object store that was added with one directory (acme/) and one registry line (registry.c) gets the overwrite guard,
garbage collection, access rules and `holdfast doctor`. The programs are the released ones, linked with that registry."""
import hashlib
import json
import os
import subprocess
import tempfile
import unittest
from unittest import mock

from tests.doctor.cases import DoctorTest
from tests.gc import test_gc_cli, test_gc_daemon
from tests.gc.test_gc_buckets import InBucket
from tests.lib import s3, s3_faults
from tests.lib.paths import BUILD
from tests.lib.s3_faults import FaultyS3
from tests.rpc import harness

CLI = BUILD / "tests" / "backends" / "holdfast_acme"
DAEMON = BUILD / "tests" / "backends" / "holdfastd_acme"
SCHEME, ALIAS = "acme", "cloudfs"
#: Only the report of an overwrite names both this object and this page.
OVERWRITE_REPORT = r"meta/store\b.*docs/concepts/stores\.md"
PROGRAMS = (mock.patch.object(test_gc_cli, "CLI", CLI), mock.patch.object(harness, "DAEMON", str(DAEMON)))


def setUpModule():
    for patch in PROGRAMS:
        patch.start()


def tearDownModule():
    for patch in PROGRAMS:
        patch.stop()


def settings(server, scheme=SCHEME):
    return {"store": f"{scheme}://bucket/store", "s3.endpoint": server.endpoint, "s3.access-key": "key", "s3.secret-key": "secret"}


class Registry(unittest.TestCase):
    def refusal(self, *command):
        with tempfile.TemporaryDirectory() as home:
            done = subprocess.run(command, capture_output=True, text=True, timeout=harness.BOUND_S, check=False, env={"HOME": home})
        self.assertEqual(done.returncode, 2, done.stderr)
        return done.stderr

    def test_the_released_programs_do_not_have_the_backend(self):
        for scheme in (SCHEME, ALIAS):
            daemon = self.refusal(BUILD / "daemon" / "holdfastd", "--check", "-D", f"store={scheme}://bucket/x")
            cli = self.refusal(BUILD / "cli" / "holdfast", "checkpoints", "verify", f"{scheme}://bucket/x/chk-1")
            self.assertRegex(daemon, f"store: '{scheme}://bucket/x' .*s3://bucket/prefix")
            self.assertRegex(cli, rf"'{scheme}://bucket/x/chk-1' .*s3://bucket/prefix.*s3\.schemes")
            self.assertNotIn("acme://bucket/prefix", daemon + cli)

    def test_messages_list_the_backend(self):
        self.assertIn("acme://bucket/prefix", self.refusal(DAEMON, "--check", "-D", "store=ftp://x"))
        self.assertIn("acme://bucket/prefix", self.refusal(CLI, "checkpoints", "verify", "ftp://x/y/chk-1"))


class InTheDaemon(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(FaultyS3())

    def daemon(self, scheme=SCHEME, **more):
        daemon = harness.Daemon(**more)
        daemon.settings.update(settings(self.server, scheme))
        self.addCleanup(daemon.remove)
        return daemon

    def register(self, daemon, **more):
        return daemon.call("POST", "/v1/clusters/default/orders/sessions", {"session": os.urandom(16).hex(), "holder": "jm", "ttl_ms": 60000, **more})[0]

    def test_the_alias_opens_the_same_store(self):
        first = self.daemon().start()
        self.assertEqual(self.register(first), 200)
        self.assertIn(b'store="acme"', first.call("GET", "/metrics")[1])
        first.stop()
        clusters = self.daemon(ALIAS).start().call("GET", "/v1/clusters")[1]["clusters"]
        self.assertEqual([entry["cluster"] for entry in clusters], ["orders"])

    def test_the_guard_refuses_a_server_that_overwrites_old_objects(self):
        """This server passes the startup probe, which writes new objects only."""
        self.daemon().start().stop()
        self.server.expand()
        code, log = self.daemon().start(expect_failure=True)
        self.assertNotEqual(code, 0)
        self.assertRegex(log, OVERWRITE_REPORT)
        self.assertEqual(self.server.overwritten, ["store/meta/store"])
        self.assertIn("store/meta/overwritten", self.server.objects)

    def test_an_access_rule_covers_the_alias(self):
        work = self.enterContext(tempfile.TemporaryDirectory())
        access, token = os.path.join(work, "access"), os.urandom(32).hex()
        with open(access, "w", encoding="utf-8") as file:
            file.write(f"ops admin * token-sha256 {hashlib.sha256(token.encode()).hexdigest()}\nfolder * {SCHEME}://bucket/ours\n")
        daemon = self.daemon(security_access__file=access)
        daemon.headers = {"Authorization": f"Bearer {token}"}
        daemon.start()
        for directory, code in ((f"{SCHEME}://bucket/ours", 200), (f"{ALIAS}://bucket/ours/x", 200),
                                (f"{ALIAS}://bucket/theirs", 403), ("s3://bucket/ours", 403)):
            self.assertEqual(self.register(daemon, checkpoint_dir=directory), code, directory)


class Doctor(DoctorTest):
    def command(self, *arguments):
        return [CLI, *super().command(*arguments)[1:]]

    def check(self, server):
        path = self.work / "acme.yaml"
        path.write_text(json.dumps(settings(server, ALIAS)), "utf-8")
        return self.doctor("--only", "store", "--config", path)

    def test_a_correct_server_passes(self):
        with FaultyS3() as server:
            self.fine(self.check(server), "store.open", "store.rights", "store.probe", "store.versions")

    def test_a_denied_operation_names_the_permission_of_the_backend(self):
        for fault, permission in ((s3_faults.is_read_only, "create"), (s3_faults.refuses_reads, "get"),
                                  (s3_faults.refuses_lists, "list"), (s3_faults.refuses_removals, "delete")):
            with self.subTest(fault.__name__), FaultyS3(fault) as server:
                finding, = self.check(server).of("store.rights")
                self.assertEqual(finding["state"], "FAIL")
                self.assertIn(f"acme.objects.{permission}", finding["change"])

    def test_versioning_is_reported(self):
        with FaultyS3(s3_faults.keeps_versions) as server:
            self.assertEqual(self.check(server).states("store.versions"), {"WARN"})

    def test_a_server_that_overwrites_old_objects_fails(self):
        with FaultyS3() as server:
            server.objects["store/meta/store"] = b"a mark"
            server.expand()
            finding, = self.check(server).of("store.probe")
        self.assertEqual(finding["state"], "FAIL")
        self.assertRegex(finding["seen"], OVERWRITE_REPORT)


class GarbageCollection(InBucket):
    """On a real S3 server. The references in the checkpoints use the alias."""
    scheme, alias = SCHEME, ALIAS

    @classmethod
    def setUpClass(cls):
        cls.server = s3.S3(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="holdfast-acme-"))).start()
        cls.addClassCleanup(cls.server.stop)
        cls.store = cls.server.work / "store" / cls.server.bucket

    def objects(self):
        return {str(path.relative_to(self.dir)): path.read_bytes() for path in self.dir.rglob("*") if path.is_file()}

    def test_a_run_is_undone_with_either_scheme(self):
        referenced, garbage = self.file("shared"), self.file("shared")
        self.checkpoint(7, shared=[referenced])
        before, written = self.tree(), garbage.stat().st_mtime
        for run_scheme, undo_scheme in ((SCHEME, ALIAS), (ALIAS, SCHEME), (ALIAS, None)):
            with self.subTest(run=run_scheme, undo=undo_scheme):
                os.utime(garbage, (written, written))  # an object that was restored from the trash is new
                run = json.loads(self.cli("gc", "run", "--job-folder", self.uri(self.job, run_scheme), *self.options(), "--yes", "-o", "json"))
                self.assertEqual(self.has(referenced, garbage), [True, False])
                self.assertEqual(len(self.trash()), 1)
                if undo_scheme:
                    self.cli("gc", "undo", run["plan"], "--job-folder", self.uri(self.job, undo_scheme), *self.options())
                else:
                    self.cli("undo", run["plan"], *self.options())
                self.assertEqual((self.tree(), self.trash()), (before, []))


class GarbageCollectionInTheDaemon(test_gc_daemon.Tests, test_gc_daemon.OnS3):
    """Two of the tests that the daemon's collector passes on S3. JobManagers use the alias."""
    scheme, alias = ALIAS, SCHEME
    SELECTED = ("test_a_discard_that_nobody_finishes_is_finished", "test_a_sweep_is_counted_and_nothing_goes_unless_it_is_told_to")


# The other tests do not depend on the backend, and take a minute.
assert set(GarbageCollectionInTheDaemon.SELECTED) <= set(vars(test_gc_daemon.Tests))
for name in vars(test_gc_daemon.Tests):
    if name.startswith("test_") and name not in GarbageCollectionInTheDaemon.SELECTED:
        setattr(GarbageCollectionInTheDaemon, name, None)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
