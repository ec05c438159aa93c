"""holdfastd on S3 and HDFS that are not as they should be: it does not start, and says which setting to change; and what
/metrics tells of those that are.

A real S3 server and a real HDFS; and a small fake for what no real server can be made to do: to break its promises.
"""
import json
import os
import re
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from tests.lib import http, httpfs, messages, s3_faults
from tests.lib.failure import wait_until
from tests.lib.hdfs import Hdfs
from tests.lib.holdfastd import Holdfastd
from tests.lib.paths import BUILD
from tests.lib.ports import free_port
from tests.lib.s3 import S3
from tests.lib.s3_faults import FaultyS3
from tests.rpc.harness import BOUND_S, Daemon, JobManager

DAEMON = BUILD / "daemon" / "holdfastd"


class Settings:
    """The part of a place (lib/places.py) that Holdfastd needs."""

    def __init__(self, settings):
        self._settings = settings

    def settings(self):
        return self._settings


class StoreTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls._temporary = tempfile.TemporaryDirectory(prefix="holdfast-settings-")
        cls.addClassCleanup(cls._temporary.cleanup)
        cls.work = Path(cls._temporary.name)

    def refused(self, settings, *expected):
        """The daemon ends by itself, and its last words hold all of `expected`."""
        arguments = [word for key, value in {"listen": "127.0.0.1:0", **settings}.items() for word in ("-D", f"{key}={value}")]
        done = subprocess.run([DAEMON, *arguments], capture_output=True, text=True, timeout=120,
                              env={"no_proxy": "127.0.0.1", "PATH": "/usr/bin"})
        text = [line for line in done.stderr.splitlines() if line.startswith("holdfastd: ")]
        self.assertNotEqual(done.returncode, 0, done.stderr)
        self.assertEqual(len(text), 1, done.stderr)
        for words in expected:
            self.assertIn(words, text[0])
        return text[0]

    def assert_remedy(self, message: str, *settings: str) -> None:
        """The remedy, which follows the cause after a semicolon, names exactly these S3 settings."""
        self.assertEqual(re.findall(r"\bs3\.[a-z-]+", message.partition("; ")[2]), list(settings), message)

    def metrics(self, settings):
        """{line without its value: value} of a daemon that has started on this store."""
        with tempfile.TemporaryDirectory(dir=self.work) as work:
            daemon = Holdfastd(work, place=Settings(settings))
            try:
                daemon.start()
                code, text = http.call("GET", f"{daemon.url}/metrics")
                self.assertEqual(code, 200)
                return {line.rpartition(" ")[0]: float(line.rpartition(" ")[2])
                        for line in text.splitlines() if not line.startswith("#")}
            finally:
                daemon.stop()

    def check_metrics(self, scheme, metrics):
        """The probe alone makes at least 18 creates, of which 2 succeed."""
        def of(call, status):
            return metrics[f'holdfast_store_calls_total{{store="{scheme}",call="{call}",status="{status}"}}']
        self.assertGreaterEqual(of("create", "OK"), 3)
        self.assertGreaterEqual(of("create", "EXISTS"), 16)
        self.assertGreaterEqual(of("read", "OK"), 2)
        self.assertGreaterEqual(of("list", "OK"), 2)
        self.assertGreaterEqual(of("remove", "OK"), 2)
        labels = f'store="{scheme}",call="create"'
        ended = sum(value for name, value in metrics.items() if name.startswith(f"holdfast_store_calls_total{{{labels}"))
        self.assertEqual(metrics[f"holdfast_store_call_seconds_count{{{labels}}}"], ended)
        self.assertEqual(metrics[f'holdfast_store_call_seconds_bucket{{{labels},le="+Inf"}}'], ended)
        self.assertGreater(metrics[f"holdfast_store_call_seconds_sum{{{labels}}}"], 0)
        self.assertGreaterEqual(metrics[f'holdfast_store_requests_total{{store="{scheme}"}}'], ended)
        self.assertGreater(metrics[f'holdfast_store_sent_bytes_total{{store="{scheme}"}}'], 0)
        self.assertGreater(metrics[f'holdfast_store_read_bytes_total{{store="{scheme}"}}'], 0)


class S3Test(StoreTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server = S3(cls.work)
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()

    def settings(self, **changes):
        changes = {key.replace("__", "-").replace("_", "."): value for key, value in changes.items()}
        return {"store": f"s3://{self.server.bucket}/{self.id().rpartition('.')[2]}", "s3.retry-time": "300ms",
                **self.server.settings(), **changes}

    def test_the_metrics_tell_what_was_asked(self):
        metrics = self.metrics(self.settings())
        self.check_metrics("s3", metrics)
        self.assertGreater(metrics['holdfast_store_http_sent_bytes_total{store="s3"}'], 0)
        self.assertEqual(metrics['holdfast_store_throttled_total{store="s3"}'], 0)

    def test_a_wrong_endpoint(self):
        self.assert_remedy(self.refused(self.settings(s3_endpoint=f"http://127.0.0.1:{free_port()}")), "s3.endpoint")

    def test_an_endpoint_that_has_no_name(self):
        self.assert_remedy(self.refused(self.settings(s3_endpoint="http://no-such-host.invalid")), "s3.endpoint")

    def test_tls_where_there_is_none(self):
        self.refused(self.settings(s3_endpoint=self.server.endpoint.replace("http:", "https:")), "s3.endpoint")

    def test_an_endpoint_that_is_no_url(self):
        self.refused(self.settings(s3_endpoint="ftp://x"), "s3.endpoint: 'ftp://x'")

    def test_a_bucket_that_is_not_there(self):
        self.refused(self.settings(store="s3://nosuchbucket/x"), "NoSuchBucket", messages.WRONG_BUCKET)

    def test_a_wrong_access_key(self):
        self.assert_remedy(self.refused(self.settings(s3_access__key="nobody")), "s3.access-key", "s3.credentials")

    def test_a_wrong_secret_key(self):
        said = self.refused(self.settings(s3_secret__key="wrong-secret"), "check s3.secret-key")
        self.assertNotIn("wrong-secret", said)

    def test_a_wrong_region(self):
        self.assert_remedy(self.refused(self.settings(s3_region="eu-west-9")), "s3.region")

    def test_no_credentials(self):
        settings = self.settings(s3_credentials="environment")
        self.refused(settings, "AWS_ACCESS_KEY_ID")


class S3TlsTest(StoreTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        certificate, key = cls.work / "certificate.pem", cls.work / "key.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                        "-days", "2", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                        "-out", certificate], check=True, capture_output=True)
        cls.certificate = certificate
        cls.server = S3(cls.work, tls=(certificate, key))
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()

    def settings(self, **changes):
        return {"store": f"s3://{self.server.bucket}/tls", "s3.retry-time": "300ms", **self.server.settings(), **changes}

    def test_a_certificate_of_an_unknown_authority(self):
        self.refused(self.settings(), "check s3.ca-file")

    def test_the_authority_is_named(self):
        metrics = self.metrics(self.settings(**{"s3.ca-file": str(self.certificate)}))
        self.check_metrics("s3", metrics)

    def test_a_file_of_authorities_that_is_not_there(self):
        self.refused(self.settings(**{"s3.ca-file": "/nonexistent.pem"}), "s3.ca-file")


class FakeTest(StoreTest):
    def settings(self, server):
        return {"store": "s3://bucket/store", "s3.endpoint": server.endpoint, "s3.path.style.access": "true",
                "s3.access-key": "a", "s3.secret-key": "b", "s3.retry-time": "300ms"}


class BrokenPromises(FakeTest):
    def refused_with(self, fault, *expected):
        with FaultyS3(fault) as server:
            return self.refused(self.settings(server), *expected)

    def test_the_fake_itself_is_taken(self):
        with FaultyS3() as server:
            self.check_metrics("s3", self.metrics(self.settings(server)))

    def test_a_server_that_ignores_the_condition(self):
        self.refused_with(s3_faults.ignores_the_condition, messages.SECOND_PUT_ACCEPTED, "cannot use this store")

    def test_a_server_that_lets_racers_through(self):
        self.refused_with(s3_faults.checks_before_it_waits, "more than one concurrent put")

    def test_a_server_whose_puts_rarely_both_succeed_is_refused_unless_the_store_is_in_use(self):
        with FaultyS3(s3_faults.locks_each_pool_separately) as server, tempfile.TemporaryDirectory(dir=self.work) as work:
            for _ in range(2):  # the first start leaves the store's marker
                self.refused(self.settings(server), "single pool")
            server.repair()
            self.metrics(self.settings(server))
            server.fault = s3_faults.locks_each_pool_separately
            daemon = Holdfastd(work, place=Settings(self.settings(server)))
            try:
                daemon.start()
                wait_until(lambda: [alert["severity"] for alert in daemon.get("/v1/alerts")["alerts"] if alert["rule"] == "store-not-atomic"] == ["critical"],
                           BOUND_S, "the alert")
            finally:
                daemon.stop()
            self.assertEqual([key for key in server.objects if "/probe/" in key], [])

    def test_failed_pairs_of_puts_prove_nothing(self):
        self.refused_with(s3_faults.fails_pairs(1000), "too many requests failed", "InternalError")
        self.refused_with(s3_faults.fails_pairs(24, s3_faults.locks_each_pool_separately), "single pool")
        with FaultyS3(s3_faults.fails_pairs(24)) as server:
            self.metrics(self.settings(server))

    def write_store(self, target, *command):
        (self.work / "to").write_text(json.dumps(target))
        return subprocess.run([BUILD / "cli/holdfast", *command, "--to-config", self.work / "to", "--yes"], capture_output=True, text=True, check=False)

    def copy(self, source, target, *more):
        (self.work / "from").write_text(json.dumps(source))
        return self.write_store(target, "store", "copy", "--config", self.work / "from", *more)

    def test_a_store_moves_to_the_same_uri_on_another_server_but_not_to_another_name_of_its_own(self):
        with FaultyS3() as old, FaultyS3() as new:
            self.metrics(settings := self.settings(old))
            before, store = set(old.objects), settings["store"]
            alias = {**settings, "s3.endpoint": old.endpoint.replace("127.0.0.1", "localhost")}
            # The server has the same objects under every bucket name.
            for uri, *more in ([store], [store + "/", "--dry-run"], [store.replace("s3:", "s3a:")], [store + "/inside"], [store.replace("://", "://alias-")]):
                done = self.copy(settings, {**alias, "store": uri}, *more)
                self.assertEqual((done.returncode, set(old.objects)), (2, before), (uri, done.stderr))
            self.assertEqual(self.copy(settings, self.settings(new)).returncode, 0)
            self.assertEqual(set(new.objects), before | {"store/meta/copy"})

    def test_a_store_is_neither_copied_nor_restored_to_an_unsafe_server(self):
        with FaultyS3() as old, tempfile.TemporaryDirectory(dir=self.work) as work:
            daemon = Holdfastd(work, place=Settings(self.settings(old)))
            try:
                daemon.start()
                subprocess.run([BUILD / "cli/holdfast", "backup", f"{work}/backup", "--endpoint", daemon.url], capture_output=True, check=True)
            finally:
                daemon.stop()
            for fault, code in (s3_faults.locks_each_pool_separately, 5), (s3_faults.ignores_the_condition, 2):
                with FaultyS3(fault) as new:
                    for done in self.copy(self.settings(old), self.settings(new)), self.write_store(self.settings(new), "restore", f"{work}/backup"):
                        self.assertEqual((done.returncode, dict(new.objects)), (code, {}), done.stderr)
                        self.assertIn("store probe", done.stderr)

    def test_a_server_that_knows_no_conditions(self):
        self.refused_with(s3_faults.knows_no_conditions, "does not support conditional puts")

    def test_a_server_whose_lists_are_late(self):
        self.refused_with(s3_faults.lists_late, "a listing did not show")

    def test_a_wrong_clock(self):
        self.refused_with(s3_faults.thinks_our_clock_is_wrong, messages.WRONG_CLOCK)

    def test_a_bucket_of_another_region(self):
        self.refused_with(s3_faults.is_another_region, "check s3.region and s3.endpoint", "region: eu-west-9")

    def test_keys_that_may_only_read(self):
        self.refused_with(s3_faults.is_read_only, "s3:PutObject")

    def test_no_space(self):
        self.refused_with(s3_faults.is_full, "Storage backend has reached its minimum free drive threshold")

    def test_a_bucket_with_versions_is_taken_with_a_warning(self):
        with FaultyS3(s3_faults.keeps_versions) as server, tempfile.TemporaryDirectory(dir=self.work) as work:
            daemon = Holdfastd(work, place=Settings(self.settings(server)))
            try:
                daemon.start()
            finally:
                daemon.stop()
            log = (Path(work) / "holdfastd" / "holdfastd.log").read_text("utf-8")
            self.assertEqual(log.count("bucket_is_versioned"), 1, log)


class Stops(FakeTest):
    """A daemon is told to stop while the store has something to do for it, and ends as ever."""

    def setUp(self):
        self.fake = self.enterContext(FaultyS3(s3_faults.writes_slowly))
        self.daemon = Daemon(**self.settings(self.fake))
        self.daemon.settings["store"] = "s3://bucket/store"
        self.addCleanup(self.daemon.remove)

    def test_amid_its_start(self):
        self.daemon.process = subprocess.Popen(self.daemon.command(), stderr=subprocess.DEVNULL)
        self.assertTrue(self.fake.is_busy.wait(BOUND_S))
        self.assertEqual(self.daemon.stop(), 0)

    def test_amid_an_upload(self):
        manager = JobManager(self.daemon.start()).wait_granted()
        self.fake.is_busy.clear()
        link = self.daemon.link()
        self.addCleanup(link.close)
        link.sendall(f"PUT {manager.base}/graphs/{'a' * 32} HTTP/1.1\r\nHost: x\r\nHoldfast-Session: {manager.sid}\r\n"
                     f"Holdfast-Fence: {manager.fence}\r\nContent-Type: application/octet-stream\r\nContent-Length: 5\r\n\r\ngraph".encode())
        self.assertTrue(self.fake.is_busy.wait(BOUND_S))
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log_text())
        self.assertEqual([name for name in self.fake.objects if "/payload/" in name], [])


class Expanded(FakeTest):
    """A second pool of drives joined: what lies in the first can be overwritten, and fresh names cannot show it."""

    FOUND = "store/meta/overwritten"

    def setUp(self):
        self.server = self.enterContext(FaultyS3())

    def daemon(self):
        daemon = Holdfastd(self.enterContext(tempfile.TemporaryDirectory(dir=self.work)), place=Settings(self.settings(self.server)))
        self.addCleanup(daemon.stop)
        return daemon.start()

    def register(self, daemon, cluster):
        body = {"session": os.urandom(16).hex(), "holder": "jm", "ttl_ms": 60000}
        return http.call("POST", f"{daemon.url}/v1/clusters/default/{cluster}/sessions", body)[0]

    def test_a_start_is_refused_until_the_server_is_repaired(self):
        first = self.daemon()
        self.assertEqual(self.register(first, "kept"), 200)
        first.stop()
        self.server.expand()
        self.refused(self.settings(self.server), "overwrite the existing object meta/store", "multiple server pools")
        self.refused(self.settings(self.server), "meta/overwritten exists", "holdfast store copy")
        self.server.repair()
        self.refused(self.settings(self.server), "meta/overwritten exists", "fix the server and delete this marker")
        del self.server.objects[self.FOUND]
        clusters = http.call("GET", f"{self.daemon().url}/v1/clusters")[1]["clusters"]
        self.assertEqual([entry["cluster"] for entry in clusters], ["kept"])

    def test_a_deposed_leader_overwrites_nothing(self):
        deposed = self.daemon()
        leader = self.daemon()
        self.assertEqual(self.register(leader, "of-the-leader"), 200)
        time.sleep(61)  # an answer of the store counts for a minute
        self.server.expand()
        before = {name: data for name, data in self.server.objects.items() if "/log/" in name}
        self.assertEqual(self.register(deposed, "of-the-deposed"), 504)
        self.assertEqual(deposed.process.child.wait(30), 10)
        self.assertEqual(self.server.overwritten, ["store/meta/store"])
        self.assertEqual({name: self.server.objects.get(name) for name in before}, before)
        self.assertIn(self.FOUND, self.server.objects)


class HdfsTest(StoreTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = Hdfs(cls.work)
        httpfs.allow(cls.cluster)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start()
        cls.cluster.make_folder("/holdfast", owner="holdfast")

    def settings(self, **changes):
        changes = {key.replace("_", "."): value for key, value in changes.items()}
        return {"store": f"hdfs://test/holdfast/{self.id().rpartition('.')[2]}", "hdfs.namenodes": self.cluster.urls,
                "hdfs.retry-time": "300ms", **changes}

    def admin(self, *arguments):
        """A command of the superuser."""
        self.cluster.run("tools.DFSAdmin", *arguments)

    def test_the_metrics_tell_what_was_asked(self):
        metrics = self.metrics(self.settings())
        self.check_metrics("hdfs", metrics)
        self.assertEqual(metrics['holdfast_store_doubts_total{store="hdfs"}'], 0)

    def log_of(self, settings):
        """What a daemon says until it serves."""
        with tempfile.TemporaryDirectory(dir=self.work) as work:
            daemon = Holdfastd(work, place=Settings(settings))
            try:
                daemon.start()
            finally:
                daemon.stop()
            return (Path(work) / "holdfastd" / "holdfastd.log").read_text("utf-8")

    def test_a_gateway_that_flushes_nothing(self):
        gateway = httpfs.HttpFs(self.cluster)
        self.addCleanup(gateway.stop)
        gateway.start().wait_ready()
        behind = self.log_of(self.settings(hdfs_namenodes=gateway.url, hdfs_user="holdfast"))
        self.assertEqual(behind.count("dfs.datanode.synconclose"), 1, behind)
        self.assertNotIn("synconclose", self.log_of(self.settings(hdfs_user="holdfast")))

    def test_no_namenodes(self):
        self.refused(self.settings(hdfs_namenodes=""), "hdfs.namenodes: specify the NameNodes' HTTP addresses")

    def test_a_namenode_that_is_not_there(self):
        self.refused(self.settings(hdfs_namenodes=f"http://127.0.0.1:{free_port()}"), "hdfs.namenodes")

    def test_the_rpc_port_of_a_namenode(self):
        self.refused(self.settings(hdfs_namenodes=f"http://127.0.0.1:{self.cluster.namenodes[0].rpc}"), "hdfs.namenodes")

    def test_an_address_that_is_no_url(self):
        self.refused(self.settings(hdfs_namenodes="nn1:9870"), "hdfs.namenodes: 'nn1:9870'")

    def test_a_folder_of_somebody_else(self):
        self.refused(self.settings(hdfs_user="stranger"), "hdfs.user")

    def test_a_store_without_a_folder(self):
        self.refused(self.settings(store="hdfs://test"), "is not hdfs://nameservice/folder")

    def test_a_folder_whose_quota_is_used_up(self):
        self.cluster.make_folder("/holdfast/quota", owner="holdfast")
        self.admin("-setSpaceQuota", "1", "/holdfast/quota")
        self.refused(self.settings(store="hdfs://test/holdfast/quota"), "quota")

    def test_safe_mode(self):
        self.admin("-safemode", "enter")
        try:
            self.refused(self.settings(), "safe mode")
        finally:
            self.admin("-safemode", "leave")


if __name__ == "__main__":
    unittest.main()
