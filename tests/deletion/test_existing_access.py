"""Hadoop's default file system, and the access that Flink's configuration provides."""
import contextlib
import glob
import json
import os
import re
import select
import shlex
import shutil
import socket
import tempfile
import threading
import unittest.mock

from tests.deletion.bucket_store import BucketStore
from tests.deletion.clock import HOUR
from tests.deletion.scenario import JOB_A, JOB_B, Scenario
from tests.deletion.storage import REMOTE_ROOTS, Storage
from tests.deletion.test_references import Claimed
from tests.lib.fake_s3 import FakeS3


def written_as(root):
    return unittest.mock.patch.dict(REMOTE_ROOTS, hdfs=[root])


class DefaultFileSystem(Claimed):
    def claimed(self, owner, borrower, user):
        """Blue, green and the user spell the root of one HDFS differently."""
        self.sandbox.reset(in_hdfs=True)
        with written_as(owner):
            self.cancel_blue()
        with written_as(borrower):
            self.green_references(self.shared)
        with written_as(user):
            self.assert_only_garbage_is_swept()

    def test_a_reference_without_an_authority(self):
        self.claimed("hdfs://ns", "hdfs:", "hdfs://ns")

    def test_a_directory_without_an_authority(self):
        self.claimed("hdfs://ns", "hdfs://namenode:8020", "hdfs://")

    def test_both_spellings_without_an_authority(self):
        self.claimed("hdfs:", "hdfs:", "hdfs://")

    def test_the_daemon_cleans_it(self):
        self.sandbox.reset({"gc.policy": "clean", "gc.interval": "1h"}, in_hdfs=True)
        with written_as("hdfs:"):
            self.cancel_blue()
            green, _ = self.green_references(self.shared)
            garbage, needed = green.shared_file(), green.shared_file()
            self.wait(48 * HOUR)
            green.complete(3, [self.shared, needed])
            self.run_daemon_for(3 * HOUR)
        self.assert_exist(self.shared, needed)
        self.assert_deleted(garbage)

    def test_commands_on_kubernetes_ha(self):
        self.sandbox.reset(in_hdfs=True)
        with written_as("hdfs:"):
            checkpoint = self.checkpoint(f"{self.cp2}/{JOB_B}", 812, [self.state_file(f"{self.cp2}/{JOB_B}/shared")])
            self.store_job(self.kubernetes, "bare", JOB_B, checkpoint)
            self.assertIn(self.uri(checkpoint), self.prepare("checkpoints", "restore-advice", "bare", "--kubernetes").output)
        self.clock.advance(wall=HOUR)
        self.prepare("gc", "plan", "bare", JOB_B, "--kubernetes")
        self.prepare("repair", "--from", "kubernetes", "--cluster-id", "bare", "--dry-run")
        self.prepare("export", f"{self.sandbox.work}/bare.export", "--from", "kubernetes", "--cluster-id", "bare", "--with-files")
        self.prepare("checkpoints", "copy", checkpoint.replace(self.storage.root, "hdfs://"), "hdfs:///backup")
        self.prepare("checkpoints", "verify", "hdfs:/backup")


class FlinkConfiguration(Scenario):
    def configuration(self, text):
        path = f"{self.sandbox.work}/config.yaml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def orphan(self, store):
        self.store_job(store, "left", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))

    def test_zookeeper_is_read_only_on_request(self):
        self.orphan(self.zookeeper)
        conf = self.configuration(f"high-availability:\n  type: zookeeper\n  zookeeper:\n    quorum: {self.zookeeper.quorum}\n    path.root: flink/\n")
        listed = self.prepare("orphans", "list", "--no-rest", "--from", "zookeeper", "--standalone", "--flink-conf", conf).output
        self.check("left" in listed and self.zookeeper.quorum in listed, "the cluster or its quorum is not shown")
        self.clock.advance(wall=HOUR)
        self.assertIn("only with --from zookeeper", self.attempt("orphans", "clean", "--all", "--no-rest", "--flink-conf", conf).output)
        self.check(self.zookeeper.entries("left"), "a source was cleaned that the command does not name")
        self.prepare("import", "--from", "zookeeper", "--to", "holdfast", "--cluster-id", "left", "--flink-conf", conf, "--dry-run")

    def test_the_options_override_the_quorum_and_the_root(self):
        self.orphan(self.zookeeper)
        conf = self.configuration("high-availability.zookeeper.quorum: 127.0.0.1:1\nhigh-availability.zookeeper.path.root: /other\n")
        for source, is_listed in ((self.zookeeper.location, False), (f"{self.zookeeper.location}/flink", True)):
            output = self.attempt("orphans", "list", "--no-rest", "--standalone", "--from", source, "--flink-conf", conf).output
            self.assertEqual("left" in output, is_listed, output)

    def test_the_digest_is_sent_to_zookeeper(self):
        self.orphan(self.zookeeper)
        conf = self.configuration("high-availability.zookeeper.client.authorization: " + json.dumps("digest:'flink:hunter2'") + "\n")
        sent = bytearray()

        def relay(listener):
            with listener.accept()[0] as client, socket.create_connection(self.zookeeper.quorum.split(":")) as server, contextlib.suppress(OSError):
                while (ready := select.select([client, server], [], [], 60)[0]) and (data := ready[0].recv(65536)):
                    sent.extend(data if ready[0] is client else b"")
                    (server if ready[0] is client else client).sendall(data)
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=relay, args=(listener,), daemon=True).start()
            output = self.prepare("orphans", "list", "--no-rest", "--standalone", "--zookeeper", f"127.0.0.1:{listener.getsockname()[1]}", "--flink-conf", conf).output
        self.assertIn(b"digest\0\0\0\x0dflink:hunter2", sent)
        self.check("left" in output and "hunter2" not in output, "the login failed, or its password is shown")

    def test_a_copy_between_two_spellings_of_the_default_file_system(self):
        self.sandbox.reset(in_hdfs=True)
        conf = self.configuration("flink.hadoop.fs.defaultFS: hdfs://127.0.0.1\n"
                                  f"flink.hadoop.dfs.namenode.http-address: {self.sandbox.hdfs.server.url.removeprefix('http://')}\n")
        with written_as("hdfs://"):
            source = self.uri(self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [self.state_file(f"{self.cp1}/{JOB_A}/shared")]))
        with unittest.mock.patch.object(self.sandbox, "_storage_config", "/dev/null"):
            for target, is_copied in (("hdfs://127.0.0.1/backup", True), (source.replace("hdfs://", "hdfs://127.0.0.1"), False)):
                self.check((self.attempt("checkpoints", "copy", source, target, "--flink-conf", conf).code == 0) == is_copied, target)

    def test_undo_finds_the_configuration_of_its_run(self):
        self.sandbox.reset(in_hdfs=True)
        self.cancelled_job()
        garbage = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        self.wait(48 * HOUR)
        conf = self.configuration("flink.hadoop.fs.defaultFS: hdfs://127.0.0.1\n"
                                  f"flink.hadoop.dfs.namenode.http-address: {self.sandbox.hdfs.server.url.removeprefix('http://')}\n")
        with unittest.mock.patch("tests.deletion.sandbox._CONFIGURED", ()), written_as("hdfs://"):
            run = self.prepare("gc", "run", "--job-folder", self.uri(f"{self.cp1}/{JOB_A}"), *self.sandbox.uninformed, "--flink-conf", conf)
            self.assert_deleted(garbage)
            self.prepare("undo", self.undo_id(run))
        self.assert_exist(garbage)


class TwoServers(Scenario):
    """The bucket of the sandbox also exists, empty, on another server, to which the AWS variables point."""

    def setUp(self):
        super().setUp()
        self.reset(in_bucket=True)
        storage = Storage(self.enterContext(tempfile.TemporaryDirectory()), self.clock)
        self.addCleanup(storage.tree.close)
        storage.reset("s3")
        other = self.enterContext(FakeS3(BucketStore(storage)))
        self.enterContext(unittest.mock.patch("tests.deletion.sandbox._CONFIGURED", ()))
        self.enterContext(unittest.mock.patch.dict(self.sandbox._environment, AWS_ENDPOINT_URL=other.endpoint))
        self.own = self.access("own", self.sandbox.bucket.endpoint)
        self.renamed = self.access("renamed", self.sandbox.bucket.endpoint.replace("127.0.0.1", "localhost"))
        self.folder = ("--job-folder", self.uri(f"{self.cp1}/{JOB_A}"))

    def access(self, name, url):
        path = f"{self.sandbox.work}/{name} conf.yaml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"s3.endpoint: {url}\ns3.path.style.access: true\n")
        return "--flink-conf", path

    def assert_code(self, result, code):
        self.check(result.code == code, f"the exit code is not {code}")

    def run_printed_undo(self, result):
        self.assert_code(self.attempt(*shlex.split(re.search("to undo, run: holdfast (.*)", result.output)[1])), 0)

    def sweep(self):
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        garbage = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        self.wait(48 * HOUR)
        result = self.prepare("gc", "run", *self.folder, *self.sandbox.uninformed, *self.own)
        self.assert_deleted(garbage)
        return garbage, result

    def assert_other_server_is_refused(self, run):
        for command in (("undo", run), ("purge", run), ("purge", "--older-than", "0s")):
            self.assert_code(self.attempt("gc", *command, *self.folder), 5)

    def test_a_purge_or_undo_on_another_server_is_refused(self):
        garbage, result = self.sweep()
        self.assert_other_server_is_refused(self.undo_id(result))
        self.run_printed_undo(result)
        self.assert_exist(garbage)

    def test_the_trash_identifies_the_server_of_an_old_plan(self):
        garbage, result = self.sweep()
        shutil.rmtree(f"{self.cp1}/.holdfast/plans")
        os.remove(*glob.glob(f"{self.sandbox.state_directory('alice')}/**/.holdfast/plans/*/server", recursive=True))
        self.assert_other_server_is_refused(self.undo_id(result))
        self.assert_code(self.attempt("gc", "undo", self.undo_id(result), *self.folder, *self.renamed), 0)
        self.assert_exist(garbage)

    def test_a_run_whose_trash_has_expired_can_be_purged(self):
        _, result = self.sweep()
        shutil.rmtree(f"{self.cp1}/.holdfast")
        self.assert_code(self.attempt("gc", "purge", self.undo_id(result), *self.folder, *self.own), 0)

    def clean(self):
        self.store_job(self.kubernetes, "left", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        files = glob.glob(f"{self.storage.ha_directory}/left/*")
        self.prepare("orphans", "list", "--kubernetes", "--no-rest", *self.own)
        self.clock.advance(wall=48 * HOUR)
        result = self.prepare("orphans", "clean", "left", "--kubernetes", "--no-rest", *self.own)
        self.assert_deleted(*files)
        return files, result

    def test_the_undo_of_a_clean_up_restores_only_to_its_server(self):
        files, result = self.clean()
        self.assert_code(self.attempt("undo", self.undo_id(result)), 5)
        self.run_printed_undo(result)
        self.assert_exist(*files)

    def test_a_clean_up_can_be_undone_on_a_renamed_server(self):
        files, result = self.clean()
        self.assert_code(self.attempt("undo", self.undo_id(result), *self.renamed, "--storage-dir", self.uri(self.storage.ha_directory)), 0)
        self.assert_exist(*files)
