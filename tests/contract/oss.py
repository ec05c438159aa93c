"""What the contract's cases leave open about OSS.

TheServer: Aliyun's own client drives the server of tests/lib/oss.py, so that what we take OSS for is not our opinion alone.
TheDaemon: holdfastd on that server: restarts, outages, expired keys, and refusals that name the setting to change.
"""
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

from tests.lib import messages, oss_sdk
from tests.lib.failure import wait_until
from tests.lib.identities import Identities
from tests.lib.oss import Account, OssServer, Refusal
from tests.rpc import harness

NAMES = ("plain", "a/b/c", "sp ace", "ü/☃", "plus+and%25", "tilde~", "a=b&c;d", "quote'\"<>", "dots..", "colon:*?")
TOKEN = "CAIS-token+of/STS=="
HAS_VERSIONING = "has versioning, so put-if-absent is not enforced: use a bucket on which versioning was never enabled"


class TheServer(unittest.TestCase):
    """Each test with signatures of version 4 and of version 1."""

    versions = ("v4", "v1")

    @classmethod
    def setUpClass(cls):
        os.environ["no_proxy"] = os.environ["NO_PROXY"] = "127.0.0.1,localhost"
        cls.oss = oss_sdk.load()

    def setUp(self):
        self.server = OssServer().start()

    def tearDown(self):
        self.server.stop()
        self.assertEqual(self.server.violations, [])

    def client(self, version, **changed):
        keys = {"access_key_id": self.server.access_key, "access_key_secret": self.server.secret_key}
        keys.update({name: changed.pop(name) for name in list(changed) if name in keys or name == "security_token"})
        config = self.oss.config.load_default()
        config.credentials_provider = self.oss.credentials.StaticCredentialsProvider(**keys)
        config.region, config.endpoint = self.server.region, self.server.endpoint
        config.use_path_style, config.signature_version = True, version
        config.retry_max_attempts = 1
        for name, value in changed.items():
            setattr(config, name, value)
        return self.oss.Client(config)

    def put(self, client, key, body=b"body", **more):
        return client.put_object(self.oss.PutObjectRequest(bucket="holdfast", key=key, body=body, **more))

    def get(self, client, key, **more):
        return client.get_object(self.oss.GetObjectRequest(bucket="holdfast", key=key, **more)).body.content

    def refused(self, code, call, *arguments, **more):
        with self.assertRaises(self.oss.exceptions.OperationError) as caught:
            call(*arguments, **more)
        service = caught.exception.unwrap()
        self.assertIsInstance(service, self.oss.exceptions.ServiceError, caught.exception)
        self.assertEqual(service.code, code)
        self.assertTrue(service.request_id)
        return service

    def test_objects_of_every_name_come_back(self):
        for version in self.versions:
            client = self.client(version)
            for name in NAMES:
                with self.subTest(version=version, name=name):
                    self.put(client, name, name.encode())
                    self.assertEqual(self.get(client, name), name.encode())
                    head = client.head_object(self.oss.HeadObjectRequest(bucket="holdfast", key=name))
                    self.assertEqual(head.content_length, len(name.encode()))
                    client.delete_object(self.oss.DeleteObjectRequest(bucket="holdfast", key=name))
                    self.refused("NoSuchKey", self.get, client, name)

    def test_forbid_overwrite_lets_one_win(self):
        for version in self.versions:
            client, won = self.client(version), []

            def race(number, version=version, client=client, won=won):
                try:
                    self.put(client, "slot-" + version, b"%d" % number, forbid_overwrite="true")
                    won.append(number)
                except self.oss.exceptions.OperationError as error:
                    self.assertEqual(error.unwrap().code, "FileAlreadyExists")
                    self.assertEqual(error.unwrap().status_code, 409)
            racers = [threading.Thread(target=race, args=(number,)) for number in range(20)]
            for racer in racers:
                racer.start()
            for racer in racers:
                racer.join()
            self.assertEqual(len(won), 1)
            self.assertEqual(self.get(client, "slot-" + version), b"%d" % won[0])
            self.put(client, "slot-" + version, b"over", forbid_overwrite="false")
            self.assertEqual(self.get(client, "slot-" + version), b"over")
            self.refused("InvalidArgument", self.put, client, "slot", forbid_overwrite="perhaps")

    def test_lists_come_in_pages(self):
        names = sorted([f"log/{i:04}" for i in range(25)] + ["log/sub/a", "log/sub/b", "other", "log-x"])
        for version in self.versions:
            client = self.client(version)
            for name in names:
                self.put(client, name)
            for most in (1, 7, 100):
                for prefix in ("", "log/", "log"):
                    pages = client.list_objects_v2_paginator().iter_page(
                        self.oss.ListObjectsV2Request(bucket="holdfast", prefix=prefix, max_keys=most))
                    seen = [item.key for page in pages for item in page.contents or []]
                    self.assertEqual(seen, [name for name in names if name.startswith(prefix)])
            page = client.list_objects_v2(self.oss.ListObjectsV2Request(bucket="holdfast", start_after="log/0020"))
            self.assertEqual([item.key for item in page.contents], [name for name in names if name > "log/0020"])
            page = client.list_objects_v2(self.oss.ListObjectsV2Request(bucket="holdfast", prefix="log/", delimiter="/"))
            self.assertEqual([item.prefix for item in page.common_prefixes], ["log/sub/"])
            self.assertEqual(len(page.contents), 25)
            old = client.list_objects(self.oss.ListObjectsRequest(bucket="holdfast", max_keys=3))
            self.assertTrue(old.is_truncated)
            self.assertEqual(old.next_marker, names[2])
            self.refused("InvalidArgument", client.list_objects_v2,
                         self.oss.ListObjectsV2Request(bucket="holdfast", max_keys=1001))

    def test_ranges_are_those_of_oss(self):
        for version in self.versions:
            client = self.client(version)
            self.put(client, "ten", b"0123456789")
            for wanted, standard, body in (("bytes=2-4", True, b"234"), ("bytes=2-4", False, b"234"),
                                           ("bytes=8-20", True, b"89"), ("bytes=8-20", False, b"0123456789"),
                                           ("bytes=-3", True, b"789"), ("bytes=7-", True, b"789"),
                                           ("bytes=20-30", False, b"0123456789")):
                behavior = "standard" if standard else None
                self.assertEqual(self.get(client, "ten", range_header=wanted, range_behavior=behavior), body, wanted)
            self.refused("InvalidRange", self.get, client, "ten", range_header="bytes=20-30", range_behavior="standard")

    def test_removals_of_many(self):
        for version in self.versions:
            client = self.client(version)
            for name in NAMES:
                self.put(client, name)
            objects = [self.oss.DeleteObject(key=name) for name in [*NAMES, "absent"]]
            done = client.delete_multiple_objects(self.oss.DeleteMultipleObjectsRequest(bucket="holdfast", objects=objects))
            self.assertEqual([item.key for item in done.deleted_objects], [*NAMES, "absent"])
            self.assertEqual(self.server.buckets["holdfast"].keys, [])

    def test_uploads_in_parts(self):
        oss = self.oss
        for version in self.versions:
            client = self.client(version)
            for condition in ("true", "true", None):
                upload = client.initiate_multipart_upload(
                    oss.InitiateMultipartUploadRequest(bucket="holdfast", key="big")).upload_id
                parts = []
                for number in (1, 2):
                    part = client.upload_part(oss.UploadPartRequest(
                        bucket="holdfast", key="big", upload_id=upload, part_number=number, body=b"%d" % number * 100 * 1024))
                    parts.append(oss.UploadPart(part_number=number, etag=part.etag))
                request = oss.CompleteMultipartUploadRequest(
                    bucket="holdfast", key="big", upload_id=upload, forbid_overwrite=condition,
                    complete_multipart_upload=oss.CompleteMultipartUpload(parts=parts))
                if condition and "big" in self.server.buckets["holdfast"].objects:
                    self.refused("FileAlreadyExists", client.complete_multipart_upload, request)
                    client.abort_multipart_upload(oss.AbortMultipartUploadRequest(bucket="holdfast", key="big",
                                                                                  upload_id=upload))
                    self.refused("NoSuchUpload", client.complete_multipart_upload, request)
                else:
                    client.complete_multipart_upload(request)
                self.assertEqual(len(self.get(client, "big")), 200 * 1024)
            self.assertEqual(self.server.buckets["holdfast"].uploads, {})

    def test_versions_make_the_condition_void(self):
        oss = self.oss
        for version in self.versions:
            client = self.client(version)
            self.server.buckets["holdfast"].versioning = ""
            asked = client.get_bucket_versioning(oss.GetBucketVersioningRequest(bucket="holdfast"))
            self.assertFalse(asked.version_status)
            for status in ("Enabled", "Suspended"):
                client.put_bucket_versioning(oss.PutBucketVersioningRequest(
                    bucket="holdfast", versioning_configuration=oss.VersioningConfiguration(status=status)))
                asked = client.get_bucket_versioning(oss.GetBucketVersioningRequest(bucket="holdfast"))
                self.assertEqual(asked.version_status, status)
                self.put(client, "twice", b"1", forbid_overwrite="true")
                done = self.put(client, "twice", b"2", forbid_overwrite="true")
                self.assertTrue(done.version_id)
                self.assertEqual(self.get(client, "twice"), b"2")

    def test_whoever_is_not_who_he_says_is_refused(self):
        for version in self.versions:
            self.refused("SignatureDoesNotMatch", self.put, self.client(version, access_key_secret="other"), "x")
            self.refused("InvalidAccessKeyId", self.put, self.client(version, access_key_id="nobody"), "x")
            self.server.clock_ahead_s = 16 * 60
            self.refused("RequestTimeTooSkewed", self.put, self.client(version), "x")
            self.server.clock_ahead_s = 0
        self.refused("InvalidArgument", self.put, self.client("v4", region="cn-beijing"), "x")
        self.assertEqual(self.server.buckets["holdfast"].keys, [])

    def test_temporary_keys_need_their_token_and_expire(self):
        # Version 4 only: with version 1 this client calls the header security-token, which the manual does not know.
        # What Aliyun's older client signs there is among the vectors of tests/unit/test_oss_sign.c.
        keys = {"access_key_id": "STS.one", "access_key_secret": "s"}
        self.server.accounts["STS.one"] = Account("s", TOKEN, expires=time.time() + 60)
        self.put(self.client("v4", security_token=TOKEN, **keys), "x")
        self.refused("InvalidSecurityToken", self.put, self.client("v4", security_token="other", **keys), "x")
        self.refused("InvalidAccessKeyId", self.put, self.client("v4", **keys), "x")
        self.refused("InvalidAccessKeyId", self.put, self.client("v4", security_token=TOKEN), "x")
        self.server.accounts["STS.one"].expires = time.time() - 1
        self.refused("SecurityTokenExpired", self.put, self.client("v4", security_token=TOKEN, **keys), "x")

    def test_damaged_bodies_are_refused(self):
        for version in self.versions:
            self.refused("InvalidDigest", self.put, self.client(version), "x", content_md5="1B2M2Y8AsgTpgAmY7PhCfg==")
        self.assertEqual(self.server.buckets["holdfast"].keys, [])


class OssDaemon(harness.Daemon):
    """holdfastd on a store of the server's."""

    def __init__(self, server, store="oss://holdfast/ha", **settings):
        super().__init__()
        self.server_settings = {**server.settings(), "store": store}
        self.server_settings.update({"oss." + name.replace("_", "-"): value for name, value in settings.items()})

    def command(self):
        config = Path(self.folder, "holdfastd.yaml")
        settings = {"listen": "127.0.0.1:0", "listen.port-file": os.path.join(self.folder, "port"),
                    "timeout.request": "3s", "oss.retry-time": "2s", **self.server_settings}
        config.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items()), "utf-8")
        config.chmod(0o600)
        return [harness.DAEMON, "--config", str(config)]


class TheDaemon(unittest.TestCase):
    job = "a" * 32

    def setUp(self):
        os.environ["no_proxy"] = os.environ["NO_PROXY"] = "127.0.0.1,localhost"
        self.server = OssServer()
        self.server.wants_condition = True
        self.server.start()
        self.folder = tempfile.TemporaryDirectory(prefix="holdfast-oss-")
        # After the daemons have ended, for which they need the server.
        self.addCleanup(lambda: self.assertEqual(self.server.violations, []))
        self.addCleanup(self.folder.cleanup)
        self.addCleanup(self.server.stop)

    def daemon(self, **settings):
        daemon = OssDaemon(self.server, **settings)
        self.addCleanup(daemon.remove)
        return daemon

    def manager(self, daemon):
        return harness.JobManager(daemon, ttl_ms=300000).wait_granted()

    def commit(self, manager, number, seconds=90):
        """Until it is acknowledged, as a JobManager would."""
        def acknowledged():
            return manager.commit(self.job, number, num_retained=1000)[0] == 200
        wait_until(acknowledged, seconds, f"checkpoint {number} to be acknowledged")

    def ids(self, manager):
        code, answer, _ = manager.call("GET", f"/jobs/{self.job}/checkpoints")
        self.assertEqual(code, 200, answer)
        return [entry["id"] for entry in answer["checkpoints"]]

    def test_state_survives_restarts_and_kills(self):
        self.server.cnames["state.localhost"] = "holdfast"
        own = self.server.endpoint.replace("127.0.0.1", "state.localhost")
        for settings in ({}, {"signature": "v1"}, {"address_style": "virtual", "endpoint": self.server.virtual_endpoint},
                         {"address_style": "cname", "endpoint": own, "region": self.server.region}):
            with self.subTest(settings=settings):
                daemon = self.daemon(store=f"oss://holdfast/{len(settings)}/{settings.get('signature', '')}x", **settings).start()
                manager = self.manager(daemon)
                for number in range(1, 11):
                    self.commit(manager, number)
                daemon.kill()
                daemon.start()
                self.assertEqual(self.ids(manager), list(range(1, 11)))
                self.commit(manager, 11)
                self.assertEqual(daemon.stop(), 0)
                daemon.start()
                self.assertEqual(self.ids(manager), list(range(1, 12)))

    def test_settings_of_flinks_file_system_are_taken(self):
        daemon = self.daemon()
        names = {"oss.endpoint": "fs.oss.endpoint", "oss.access-key": "fs.oss.accessKeyId",
                 "oss.secret-key": "fs.oss.accessKeySecret"}
        daemon.server_settings = {names.get(key, key): value for key, value in daemon.server_settings.items()}
        self.commit(self.manager(daemon.start()), 1)

    def test_the_metrics_tell_of_requests(self):
        self.server.fault("put", Refusal(503, "ServiceUnavailable", "Please reduce your request rate."))
        daemon = self.daemon().start()
        self.commit(self.manager(daemon), 1)
        lines = daemon.call("GET", "/metrics")[1].decode().splitlines()
        metrics = {line.rpartition(" ")[0]: float(line.rpartition(" ")[2]) for line in lines if not line.startswith("#")}
        self.assertEqual(metrics['holdfast_store_throttled_total{store="oss"}'], 1)
        self.assertGreaterEqual(metrics['holdfast_store_retries_total{store="oss"}'], 1)
        self.assertGreaterEqual(metrics['holdfast_store_requests_total{store="oss"}'], sum(self.server.counts.values()))
        self.assertGreater(metrics['holdfast_store_calls_total{store="oss",call="create",status="OK"}'], 3)

    def test_lost_answers_are_found_out(self):
        daemon = self.daemon().start()
        manager = self.manager(daemon)
        slow = Refusal(503, "ServiceUnavailable", "Please reduce your request rate.")
        for what, after in (("cut", True), ("half", True), ("cut", False), (slow, False), (slow, True),
                            (Refusal(500, "InternalError", "Please try again."), True),
                            (Refusal(409, "OperationConflict", "Another one is under way."), False)):
            first = len(self.ids(manager)) + 1
            fault = self.server.fault("put", what, times=2, after=after)
            for number in range(first, first + 4):
                self.commit(manager, number)
            self.assertEqual(fault.hits, 2)
        self.assertEqual(self.ids(manager), list(range(1, 29)))
        daemon.kill()
        daemon.start()
        self.assertEqual(self.ids(manager), list(range(1, 29)))

    def test_it_goes_on_by_itself_after_an_outage(self):
        daemon = self.daemon().start()
        manager = self.manager(daemon)
        self.commit(manager, 1)
        self.server.stop()
        code, answer, _ = manager.commit(self.job, 2, num_retained=1000)
        self.assertNotEqual(code, 200, answer)
        self.server.start()
        began = time.monotonic()
        self.commit(manager, 3)
        print(f"served again {time.monotonic() - began:.1f} s after the server did")
        self.assertIn(self.ids(manager), ([1, 3], [1, 2, 3]))

    def test_expired_keys_are_replaced_from_their_file(self):
        path = Path(self.folder.name, "credentials")

        def renew(number):
            """As what holds the role's keys does: the old ones end some time after the file has the new ones."""
            self.server.accounts[f"STS.{number}"] = Account("s", TOKEN)
            path.write_text(f"[default]\ntype = sts\naccess_key_id = STS.{number}\naccess_key_secret = s\n"
                            f"security_token = {TOKEN}\n", "utf-8")
            self.server.accounts.pop(f"STS.{number - 1}", None)
        renew(1)
        daemon = self.daemon(access_key="", secret_key="", credentials="file", credentials_file=str(path)).start()
        manager = self.manager(daemon)
        self.commit(manager, 1)
        renew(2)
        self.commit(manager, 2)
        self.assertEqual(self.ids(manager), [1, 2])

    def test_keys_serve_past_their_end_while_the_machine_gives_no_others(self):
        self.server.accounts["STS.1"] = Account("s", TOKEN)
        machine = self.enterContext(Identities("STS.1", "s"))
        machine.session_token, machine.life_s = TOKEN, 3
        daemon = self.daemon(access_key="", secret_key="", credentials="instance", metadata_endpoint=machine.url).start()
        manager = self.manager(daemon)
        self.commit(manager, 1)
        machine.is_away = True
        ended = time.time() + machine.life_s + 1
        wait_until(lambda: time.time() > ended, 10, "the keys to end")
        self.assertEqual(manager.commit(self.job, 2, num_retained=1000)[0], 200)
        self.assertIn('keys=expired', daemon.log_text())
        # Once the server refuses them, others are looked for.
        self.server.accounts["STS.1"].expires = time.time() - 1
        self.server.accounts["STS.2"] = Account("s", TOKEN)
        machine.access_key, machine.is_away, machine.life_s = "STS.2", False, 3600
        self.commit(manager, 3)
        self.assertEqual(self.ids(manager), [1, 2, 3])

    def refused(self, words, settings, **more):
        daemon = self.daemon(**settings, **more)
        code, log = daemon.start(expect_failure=True)
        self.assertNotEqual(code, 0)
        last = [line for line in log.splitlines() if line.startswith("holdfastd: ")][-1:]
        for word in words.split("|"):
            self.assertIn(word, " ".join(last), log)
        self.assertEqual(self.server.buckets["holdfast"].keys, [], "something was written")

    def test_a_bucket_with_versions_is_refused(self):
        for status in ("Enabled", "Suspended"):
            self.server.buckets["holdfast"].versioning = status
            self.refused(HAS_VERSIONING, {})

    def test_a_bucket_that_gets_versions_is_not_written_to_any_more(self):
        daemon = self.daemon().start()
        manager = self.manager(daemon)
        self.commit(manager, 1)
        bucket = self.server.buckets["holdfast"]
        bucket.versioning = "Enabled"
        code, answer, _ = manager.commit(self.job, 2, num_retained=1000)
        self.assertNotEqual(code, 200, answer)
        written = self.server.counts["put"]
        code, answer, _ = manager.commit(self.job, 3, num_retained=1000)
        self.assertNotEqual(code, 200, answer)
        self.assertEqual(self.server.counts["put"], written)
        self.assertIn("objects.bucket_is_versioned", daemon.log_text())

    def test_who_may_not_ask_about_versions_is_served_all_the_same(self):
        self.server.accounts[self.server.access_key].denied = {"GetBucketVersioning"}
        daemon = self.daemon().start()
        self.commit(self.manager(daemon), 1)
        self.server.wants_condition = False
        self.server.buckets["holdfast"] = type(self.server.buckets["holdfast"])("holdfast")
        self.server.buckets["holdfast"].versioning = "Enabled"
        daemon = self.daemon()
        code, log = daemon.start(expect_failure=True)
        self.assertNotEqual(code, 0)
        self.assertIn(HAS_VERSIONING, log)

    def test_a_server_that_ignores_the_condition_is_refused(self):
        self.server.ignores_condition = True
        daemon = self.daemon()
        code, log = daemon.start(expect_failure=True)
        self.assertNotEqual(code, 0)
        self.assertIn(messages.SECOND_PUT_ACCEPTED, log)

    def test_a_wrong_setting_is_named(self):
        with socket.create_server(("127.0.0.1", 0)) as free:
            nobody = f"http://127.0.0.1:{free.getsockname()[1]}"
        table = [
            ("oss.secret-key|SignatureDoesNotMatch|request ", {"secret_key": "wrong"}),
            ("oss.access-key|InvalidAccessKeyId", {"access_key": "wrong"}),
            ("oss.security-token|InvalidSecurityToken", {"access_key": "STS.1", "secret_key": "s", "security_token": "x"}),
            ("oss.region", {"region": "cn-beijing"}),
            ("oss.endpoint", {"endpoint": nobody}),
            ("oss.endpoint", {"endpoint": self.server.endpoint.replace("http:", "https:")}),
            ("oss.address-style", {"address_style": "s3"}),
            ("oss.signature", {"signature": "v3"}),
            (messages.WRONG_BUCKET, {"store": "oss://another/ha"}),
            ("oss://bucket/prefix", {"store": "oss:holdfast"}),
        ]
        self.server.accounts["STS.1"] = Account("s", TOKEN)
        for words, settings in table:
            with self.subTest(settings=settings):
                self.refused(words, settings)
        self.server.clock_ahead_s = 3600
        self.refused(messages.WRONG_CLOCK, {})
        self.server.clock_ahead_s = 0
        self.server.accounts[self.server.access_key].denied = {"PutObject"}
        self.refused("oss:PutObject|AccessDenied", {})

    def test_only_a_trusted_server_gets_requests(self):
        key, certificate = Path(self.folder.name, "key.pem"), Path(self.folder.name, "cert.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout",
                        key, "-out", certificate, "-subj", "/CN=oss", "-addext", "subjectAltName=IP:127.0.0.1"],
                       check=True, stdin=subprocess.DEVNULL, capture_output=True)
        self.server.stop()
        self.server.tls = (certificate, key)
        self.server.start()
        self.refused("oss.ca-file", {})
        daemon = self.daemon(ca_file=str(certificate)).start()
        self.commit(self.manager(daemon), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2 if "-v" in sys.argv else 1)
