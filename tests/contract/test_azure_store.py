"""holdfastd with its store on the strict Azure server: credentials, throttling, the start-up probe and the cost of a commit."""
import hashlib
import json
import os
import subprocess
import tempfile
import time
import unittest
import unittest.mock
from pathlib import Path

from tests.guides.neighbours import AzureDirectory
from tests.lib import azure, messages
from tests.lib.azure import AzureServer, Refusal
from tests.lib.failure import wait_until
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager, is_startup_read

JOB = "0123456789abcdef" * 2
APPLICATION = {"AZURE_TENANT_ID": azure.TENANT, "AZURE_CLIENT_ID": azure.CLIENT_ID}


class OnAzure(unittest.TestCase):
    def setUp(self):
        self.server = AzureServer().start()
        self.addCleanup(self.server.stop)
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="holdfast-azure-")))
        own = {name: value for name, value in os.environ.items() if not name.startswith(("AZURE_", "IDENTITY_"))}
        self.enterContext(unittest.mock.patch.dict(os.environ, {**own, "no_proxy": "127.0.0.1"}, clear=True))
        self.token_file = self.scratch / "token"
        self.token_file.write_text(azure.FEDERATED_TOKEN + "\n")
        self.workload = {**APPLICATION, "AZURE_FEDERATED_TOKEN_FILE": str(self.token_file)}

    def daemon(self, settings=None, environment=None):
        daemon = Daemon()
        daemon.settings = {"store": self.server.uri("holdfast"), **self.server.address(), **(settings or {})}
        daemon.environment = environment
        self.addCleanup(daemon.remove)
        return daemon

    def refusal(self, settings=None, environment=None):
        code, log = self.daemon({"azure.retry-time": "100ms", **(settings or {})}, environment).start(expect_failure=True)
        self.assertNotEqual(code, 0, log)
        for secret in (self.server.key, "c2ln", azure.CLIENT_SECRET, azure.FEDERATED_TOKEN, *self.server.tokens):
            self.assertNotIn(secret, log)
        return log

    def connection_string(self, secret):
        return f"AccountName={self.server.account};BlobEndpoint={self.server.url}/;{secret}\n"

    def test_each_source_is_found_in_its_order(self):
        key = {"AZURE_STORAGE_KEY": self.server.key}
        secret = {**APPLICATION, "AZURE_CLIENT_SECRET": azure.CLIENT_SECRET}
        file = self.scratch / "connection"
        file.write_text(self.connection_string(f"SharedAccessSignature={self.server.sas}"))
        for source, issued, settings, environment in (
                ("account-key", [], {"azure.account-key": self.server.key}, self.workload),
                ("sas", [], {"azure.sas-token": self.server.sas}, self.workload),
                ("file", [], {"azure.credentials-file": file, "azure.endpoint": ""}, self.workload),
                ("workload-identity", ["workload-identity"], {}, {**self.workload, **secret, **key}),
                ("client-secret", ["client-secret"], {}, {**secret, **key}),
                ("client-secret", ["client-secret"], {"azure.client-secret": azure.CLIENT_SECRET}, self.workload),
                ("environment", [], {}, key),
                ("environment", [], {"azure.endpoint": ""}, {"AZURE_STORAGE_CONNECTION_STRING": self.connection_string(f"AccountKey={self.server.key}")}),
                ("managed-identity", ["instance"], {"azure.account-key": ""}, {**key, "AZURE_STORAGE_ACCOUNT": "another"}),
                ("managed-identity", ["app-service"], {"azure.metadata-endpoint": ""},
                 {"IDENTITY_ENDPOINT": f"{self.server.url}/msi/token", "IDENTITY_HEADER": azure.IDENTITY_HEADER, "AZURE_CLIENT_ID": azure.CLIENT_ID})):
            self.server.issued.clear()
            with self.subTest(source=source, environment=environment), self.daemon(settings, environment) as daemon:
                self.assertIn(f"credentials={source}", daemon.log_text())
                self.assertEqual(self.server.issued, issued)

    def test_missing_and_expired_credentials_name_the_sources(self):
        self.assertRegex(self.refusal(environment={"AZURE_CLIENT_ID": "unknown"}),
                         rf"{messages.NO_CREDENTIALS} managed-identity \(not configured: account-key, sas, file, workload-identity, client-secret, "
                         r"environment\).*Identity not found")
        self.token_file.write_text("expired")
        self.assertRegex(self.refusal(environment=self.workload), r"credentials from workload-identity \(not configured: account-key, sas, file\).*AADSTS700024")
        self.assertRegex(self.refusal({"azure.sas-token": self.server.sas.replace("2099", "2019")}), "has expired.*credentials from sas")

    def test_tokens_are_renewed_before_they_expire(self):
        self.server.token_seconds = 290  # within the five minutes in which a token is renewed
        refused = []
        self.server.fault = lambda request: refused.append(request) if request.headers.get("authorization", "Bearer ")[7:] not in ("", *self.server.tokens) else None
        manager = JobManager(self.daemon(environment=self.workload).start()).wait_granted()
        numbers = iter(range(1, 10000))

        def renewed():
            time.sleep(0.3)
            self.assertEqual(manager.commit(JOB, next(numbers))[0], 200)
            return len(self.server.issued) > 1
        wait_until(renewed, BOUND_S, "a second token")
        del self.server.tokens[next(iter(self.server.tokens))]
        time.sleep(0.3)
        self.assertEqual(manager.commit(JOB, next(numbers))[0], 200)
        self.assertEqual(refused, [])

    def test_a_commit_is_one_request_and_survives_throttling(self):
        daemon = self.daemon(self.server.settings()).start()
        manager = JobManager(daemon).wait_granted()
        self.assertEqual(manager.commit(JOB, 1)[0], 200)
        requests = []
        self.server.fault = requests.append
        self.assertEqual([manager.commit(JOB, number)[0] for number in range(2, 22)], [200] * 20)
        self.assertEqual([each.method for each in requests if not is_startup_read(each)], ["PUT"] * 20)

        refusals = [Refusal(503, "ServerBusy"), Refusal(500, "OperationTimedOut"), Refusal(503, "ServerBusy")]

        def throttle(request):
            if request.method == "PUT" and refusals:
                raise refusals.pop()
        self.server.fault = throttle
        self.assertEqual((manager.commit(JOB, 22)[0], refusals), (200, []))
        daemon.kill()
        self.assertEqual([each["id"] for each in daemon.start().call("GET", f"{manager.base}/jobs/{JOB}/checkpoints")[1]["checkpoints"]], [22])

    def test_the_probe_rejects_a_server_that_ignores_the_condition(self):
        self.server.ignores_conditions = True
        self.assertIn(messages.SECOND_PUT_ACCEPTED, self.refusal(self.server.settings()))
        self.assertEqual([name for name in self.server.blobs if "/log/" in name], [])

    def cli(self, *arguments):
        done = subprocess.run([CLI, *map(str, arguments)], capture_output=True, text=True, timeout=BOUND_S, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_an_access_rule_covers_both_hosts_of_its_account(self):
        access, token = self.scratch / "access", os.urandom(32).hex()
        access.write_text(f"ops admin * token-sha256 {hashlib.sha256(token.encode()).hexdigest()}\nfolder * {self.server.uri('ours', 'wasbs')}\n")
        daemon = self.daemon({**self.server.settings(), "security.access-file": access})
        daemon.headers = {"Authorization": f"Bearer {token}"}
        daemon.start()
        ours = self.server.uri("ours/x")
        for directory, code in ((ours, 200), (self.server.uri("ours", "wasb"), 200), (self.server.uri("theirs"), 403),
                                (ours.replace("flink@", "other@"), 403), (ours.replace("@acme", "@other"), 403), (ours.replace(".net", ".net.example"), 403)):
            session = {"session": os.urandom(16).hex(), "holder": "jm", "ttl_ms": 60000, "checkpoint_dir": directory}
            self.assertEqual(daemon.call("POST", "/v1/clusters/default/orders/sessions", session)[0], code, directory)

    def rejected(self, *arguments, code=2, **environment):
        done = subprocess.run([CLI, *map(str, arguments)], capture_output=True, text=True, timeout=BOUND_S, check=False, env={**os.environ, **environment})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertNotIn("SECRET", done.stdout + done.stderr)
        return done.stderr

    def test_a_secret_in_place_of_a_path_or_in_a_uri_is_not_repeated(self):
        """For every object store. No request is sent."""
        settings, content = self.scratch / "holdfast.yaml", "expected the path of a file"
        url, jwt = self.server.url, "eyJhbGciOiJSUzI1NiJ9.SECRETSECRETSECRET.c2ln"
        for uri, more, environment, code in (
                (self.server.uri("ck"), {"azure.credentials-file": "AccountName=acme;AccountKey=SECRET"}, {}, 2),
                (self.server.uri("ck"), {}, {**APPLICATION, "AZURE_FEDERATED_TOKEN_FILE": jwt}, 8),
                ("gs://bucket/ck", {}, {"GOOGLE_APPLICATION_CREDENTIALS": json.dumps({"refresh_token": "SECRET"})}, 2),
                ("gs://bucket/ck", {"gcs.credentials-file": json.dumps({"private_key": "SECRET" * 300}, indent=1)}, {}, 2),
                ("s3://bucket/ck", {"s3.credentials-file": "[default] aws_secret_access_key = SECRET"}, {}, 2),
                ("oss://bucket/ck", {"oss.credentials-file": "SECRET" * 8}, {}, 2)):
            with self.subTest(uri=uri, settings=list(more), environment=list(environment)):
                settings.write_text(json.dumps({**self.server.address(), "azure.retry-time": "100ms", "gcs.endpoint": url, "s3.endpoint": url,
                                                "oss.endpoint": url, **more}))
                self.assertIn(content, self.rejected("checkpoints", "list", uri, "--config", settings, code=code, **environment))
        self.assertIn(content, self.rejected("status", "--endpoint", url, "--token-file", "SECRET" * 8))
        settings.write_text(json.dumps({**self.server.settings(), "s3.endpoint": url, "s3.credentials": "anonymous"}))
        for uri in (self.server.uri("ck?sv=1&sig=SECRET"), f"{url}/flink?sig=SECRET", "s3://bucket/ck?X-Amz-Signature=SECRET"):
            self.assertIn("contains a signature", self.rejected("checkpoints", "list", uri, "--config", settings))
        self.assertNotIn("SECRET", self.refusal({"store": self.server.uri("holdfast?sig=SECRET")}))
        self.assertEqual(self.server.calls, {})

    def test_an_error_names_the_connection_string(self):
        def refuse(request):
            raise Refusal(400, "invalid_request")
        self.server.fault = refuse
        self.assertIn("the key or SAS in the environment is for account other, not acme",
                      self.refusal({}, {"AZURE_STORAGE_CONNECTION_STRING": "AccountName=other;AccountKey=QUJD"}))
        self.assertIn("AZURE_STORAGE_CONNECTION_STRING: BlobEndpoint: expected", self.refusal(
            {"azure.endpoint": ""}, {"AZURE_STORAGE_CONNECTION_STRING": f"AccountName=acme;BlobEndpoint={self.server.url}?sig=c2ln"}))

    def test_a_store_is_not_copied_into_itself(self):
        self.daemon(self.server.settings()).start().stop()
        settings, before = self.scratch / "holdfast.yaml", set(self.server.blobs)
        settings.write_text(json.dumps({**self.server.settings(), "s3.endpoint": self.server.url, "s3.credentials": "anonymous"}))
        source, local = self.server.uri("holdfast"), self.scratch.as_uri()
        for one, other, text in ((source, self.server.uri("holdfast", "wasbs"), "are both"), (source, source + "/", "are both"),
                                 (source, self.server.uri("holdfast/sub", "wasb"), messages.INSIDE_THE_SOURCE),
                                 ("s3://bucket/a", "s3://bucket/a/b", messages.INSIDE_THE_SOURCE), (local, local + "//b", messages.INSIDE_THE_SOURCE)):
            self.assertIn(text, self.rejected("store", "copy", "--from", one, "--to", other, "--config", settings, "--to-config", settings, "--yes"))
        self.assertEqual(set(self.server.blobs), before)
        self.cli("store", "copy", "--from", source, "--to", source + "-2", "--config", settings, "--to-config", settings, "--yes")

    def test_a_backup_and_a_copy_of_the_store_can_be_started(self):
        daemon = self.daemon(self.server.settings()).start()
        manager = JobManager(daemon).wait_granted()
        self.assertEqual(manager.commit(JOB, 7)[0], 200)
        self.cli("backup", self.scratch / "backup", "--endpoint", f"http://127.0.0.1:{daemon.port}")
        daemon.stop()
        settings = self.scratch / "holdfast.yaml"
        settings.write_text(json.dumps(self.server.settings()))
        restored, copied = self.server.uri("restored", "wasbs"), self.server.uri("copied", "abfs")
        self.cli("restore", self.scratch / "backup", "--to", restored, "--to-config", settings)
        self.cli("store", "copy", "--from", self.server.uri("holdfast"), "--to", copied, "--config", settings, "--to-config", settings, "--yes")
        for store in (restored, copied):
            with self.daemon({**self.server.settings(), "store": store}) as other:
                self.assertEqual([each["id"] for each in other.call("GET", f"{manager.base}/jobs/{JOB}/checkpoints")[1]["checkpoints"]], [7])

    def test_the_daemon_finishes_a_deletion_under_the_other_host(self):
        directory = AzureDirectory(self.server)
        daemon = self.daemon({**self.server.settings(), "gc.interval": "1s", "gc.discard-grace": "0s", "gc.state-dir": self.scratch}).start()
        manager = JobManager(daemon, checkpoint_dir=self.server.uri("flink/checkpoints", "wasbs")).wait_granted()
        for number in (1, 2):
            written = int(time.time()) - 86400 // number
            pointer = directory.checkpoint(JOB, number, written)
            self.assertEqual(manager.commit(JOB, number, pointer=pointer, started_ms=written * 1000, completed_ms=written * 1000 + 1)[0], 200)
        prefix = f"flink/checkpoints/{JOB}"
        wait_until(lambda: f"{prefix}/chk-1/_metadata" not in self.server.blobs, BOUND_S,
                   lambda: f"the deletion of checkpoint 1: {daemon.call('GET', '/v1/gc')[1]} {daemon.log_text()[-2000:]}")
        self.assertLessEqual({f"{prefix}/chk-2/_metadata", f"{prefix}/shared/state-2"}, set(self.server.blobs))

    def test_invalid_settings_are_named(self):
        key = {"azure.account-key": self.server.key}
        for settings, environment, message in (
                ({"store": "abfss://acme.dfs.core.windows.net/x"}, {}, "is not CONTAINER@ACCOUNT"),
                ({"store": f"abfss://flink@127.0.0.1:{self.server.port}/x"}, {}, "is not an Azure Storage host"),
                ({"store": "wasb://flink@other/x", **key}, {}, "is not an Azure Storage host"),
                ({"store": "wasbs://absent@acme.blob.core.windows.net/x", **key}, {}, "ContainerNotFound: Refused.; check the container"),
                ({"azure.account": ""}, {}, "set azure.account"),
                ({"azure.endpoint": f"{self.server.url}/?{self.server.sas}"}, {}, "without a query"),
                ({"azure.account-key": "not base64"}, {}, "azure.account-key: the account key is not valid Base64"),
                ({"azure.sas-token": "a b"}, {}, "azure.sas-token: the SAS is not"),
                ({"azure.credentials": "cli"}, {}, "azure.credentials: 'cli' is not one of"),
                ({"azure.credentials": "workload-identity"}, {}, "requires AZURE_FEDERATED_TOKEN_FILE"),
                ({"azure.credentials-file": self.token_file}, {}, "azure.credentials-file: expected a connection string"),
                ({"azure.authority-host": f"http://localhost:{self.server.port}"}, self.workload, "must use https"),
                ({}, {"AZURE_STORAGE_CONNECTION_STRING": self.server.key}, "AZURE_STORAGE_CONNECTION_STRING: expected")):
            with self.subTest(message):
                self.assertIn(message, self.refusal(settings, environment))
        self.assertEqual(self.server.issued, [])

    def test_doctor_reports_soft_delete(self):
        settings = self.scratch / "holdfast.yaml"
        settings.write_text(json.dumps({"store": self.server.uri("holdfast"), **self.server.settings()}))
        for self.server.retention_days in (0, 14):
            done = subprocess.run([CLI, "doctor", "--config", settings], capture_output=True, text=True, timeout=BOUND_S, check=False)
            self.assertEqual("--enable-delete-retention false" in done.stdout, self.server.retention_days > 0, done.stdout + done.stderr)
