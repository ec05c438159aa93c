"""What the contract's cases leave open about Google Cloud Storage, on the strict server: credentials, throttling and uploads."""
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.lib import messages
from tests.lib.failure import wait_until
from tests.lib.gcs_identities import GoogleIdentities
from tests.lib.gcs_strict import Refusal, StrictGcs
from tests.lib.ports import free_port
from tests.rpc import harness

JOB = "a" * 32
VARIABLES = ("GOOGLE_APPLICATION_CREDENTIALS", "CLOUDSDK_CONFIG", "STORAGE_EMULATOR_HOST", "NO_GCE_CHECK")


class Base(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="holdfast-gcs-")))
        self.server = StrictGcs().start()
        self.addCleanup(lambda: self.assertEqual(self.server.violations, []))
        self.addCleanup(self.server.stop)
        self.google = GoogleIdentities(self.work, self.server.tokens).start()
        self.addCleanup(self.google.stop)
        self.environment = {**dict.fromkeys(VARIABLES, ""), "HOME": str(self.work), "no_proxy": "127.0.0.1",
                            "GCE_METADATA_HOST": f"127.0.0.1:{self.google.port}"}
        self.settings = {"gcs.endpoint": self.server.endpoint, "gcs.retry-time": "200ms"}

    def file(self, document, name="credentials.json"):
        path = self.work / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(document if isinstance(document, str) else json.dumps(document), "utf-8")
        path.chmod(0o600)
        return str(path)

    def cli(self, *arguments, settings=(), **environment):
        config = self.file({**self.settings, **dict(settings)}, "holdfast.yaml")
        return subprocess.run([harness.CLI, *arguments, "--config", config], env={**os.environ, **self.environment, **environment},
                              capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=harness.BOUND_S, check=False)

    def daemon(self, **settings):
        daemon = harness.Daemon()
        daemon.settings = {**self.settings, "store": "gs://holdfast/ha", "gcs.retry-time": "10s", **settings}
        daemon.environment = self.environment
        self.addCleanup(daemon.remove)
        return daemon


class Credentials(Base):
    def setUp(self):
        super().setUp()
        self.server.put(f"checkpoints/{JOB}/shared/", b"")
        self.server.put(f"checkpoints/{JOB}/shared/state", b"state")

    def attempt(self, **options):
        self.google.grants.clear()
        return self.cli("checkpoints", "list", "--folder", "gs://holdfast/checkpoints", **options)

    def grants(self, **options):
        """The token requests of a command that succeeds."""
        done = self.attempt(**options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return list(dict.fromkeys(self.google.grants))

    def error(self, **options):
        done = self.attempt(**options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        for secret in ("ya29", "refresh-secret", "client-secret", "PRIVATE KEY", self.google.subject_token):
            self.assertNotIn(secret, done.stderr)
        return done.stderr

    def test_every_type_of_file_gives_a_token(self):
        google = self.google
        from_file = google.external_account(file=self.file(google.subject_token + "\n", "token"))
        from_url = google.external_account(url=f"{google.endpoint}/subject?api=1", headers={"Metadata": "True"},
                                           format={"type": "json", "subject_token_field_name": "id_token"})
        impersonated = {"type": "impersonated_service_account", "delegates": [], **google.impersonation()}
        for document, grants in (
                (google.service_account(), ["assertion"]), (google.user(), ["refresh"]), (google.external_user(), ["refresh"]),
                (from_file, ["exchange"]), (from_url, ["exchange"]), ({**from_url, **google.impersonation()}, ["exchange", "impersonation"]),
                ({**impersonated, "source_credentials": google.user()}, ["refresh", "impersonation"]),
                ({**impersonated, "source_credentials": google.service_account()}, ["assertion", "impersonation"])):
            with self.subTest(type=document["type"], grants=grants):
                self.assertEqual(self.grants(GOOGLE_APPLICATION_CREDENTIALS=self.file(document)), grants)

    def test_sources_are_tried_in_the_order_of_the_sdks(self):
        self.assertEqual(self.grants(), ["metadata"])
        self.file(self.google.user(), ".config/gcloud/application_default_credentials.json")
        self.assertEqual(self.grants(), ["refresh"])
        self.assertEqual(self.grants(CLOUDSDK_CONFIG=str(self.work / "other")), ["metadata"])
        variable = {"GOOGLE_APPLICATION_CREDENTIALS": self.file(self.google.external_account(file=self.file(self.google.subject_token, "token")))}
        self.assertEqual(self.grants(**variable), ["exchange"])
        self.assertEqual(self.grants(settings={"gcs.credentials-file": self.file(self.google.user(), "user.json")}, **variable), ["refresh"])
        self.assertEqual(self.grants(settings={"gcs.credentials": "metadata"}, **variable), ["metadata"])

    def test_an_emulator_gets_no_credentials(self):
        self.server.tokens.add("")
        for host in (f"127.0.0.1:{self.server.port}", self.server.endpoint, f"{self.server.endpoint}/storage/v1/"):
            self.assertEqual(self.grants(settings={"gcs.endpoint": ""}, STORAGE_EMULATOR_HOST=host,
                                         GOOGLE_APPLICATION_CREDENTIALS=self.file(self.google.user())), [])
        self.assertEqual(self.grants(STORAGE_EMULATOR_HOST=f"127.0.0.1:{free_port()}"), ["metadata"])
        self.assertIn("STORAGE_EMULATOR_HOST", self.error(settings={"gcs.endpoint": ""}, STORAGE_EMULATOR_HOST="ftp://127.0.0.1"))

    def test_missing_credentials_name_the_sources(self):
        self.assertIn(f"{messages.NO_CREDENTIALS} metadata (not configured: file, gcloud)", self.error(GCE_METADATA_HOST=f"127.0.0.1:{free_port()}"))
        self.assertIn(f"{messages.NO_CREDENTIALS} file, gcloud, metadata", self.error(NO_GCE_CHECK="true"))
        self.assertRegex(self.error(settings={"gcs.credentials": "anonymous"}), "401 authError.*credentials from anonymous")

    def test_expired_credentials_name_the_source_and_the_remedy(self):
        self.file({**self.google.user(), "refresh_token": "revoked"}, ".config/gcloud/application_default_credentials.json")
        self.assertRegex(self.error(), r"gcloud \(not configured: file\).*invalid_grant: Token has been expired.*application-default login")
        expired = self.google.external_account(file=self.file("expired", "token"))
        self.assertRegex(self.error(GOOGLE_APPLICATION_CREDENTIALS=self.file(expired)), "credentials from file.*check the subject token")

    def test_an_unusable_file_is_not_skipped(self):
        google = self.google
        for document, expected in (
                ('{"refresh_token": "refresh-secret', "not a JSON object"), ({"type": "gdch_service_account"}, "service_account, external_account, authorized_user"),
                ({**google.user(), "client_id": ""}, "client_id is missing"), ({**google.service_account(), "private_key": "x"}, "not an RSA key"),
                ({**google.user(), "token_uri": "file:///token"}, "not an HTTP or HTTPS URL"),
                (google.external_account(executable={"command": "true"}), "must be a file or a URL"),
                (google.external_account(environment_id="aws1", url=google.endpoint), "must be a file or a URL"),
                (google.external_account(file=str(self.work / "none")), "credential_source.file"),
                ({"type": "impersonated_service_account", "source_credentials": google.user()}, "service_account_impersonation_url")):
            with self.subTest(expected):
                self.assertIn(expected, self.error(GOOGLE_APPLICATION_CREDENTIALS=self.file(document)))
                self.assertEqual(google.grants, [])
        self.assertRegex(self.error(GOOGLE_APPLICATION_CREDENTIALS=str(self.work / "none")), "GOOGLE_APPLICATION_CREDENTIALS.*No such file")

    def test_refusals_name_the_remedy(self):
        self.assertIn("check the bucket name", self.cli("checkpoints", "list", "--folder", "gs://other/checkpoints").stderr)
        self.server.payer = "billed"
        self.assertIn("set gcs.user-project", self.error())
        self.server.denied.add("list")
        self.assertRegex(self.error(), "403 forbidden.*roles/storage.objectUser.*credentials from metadata")


class TheDaemon(Base):
    def manager(self, daemon):
        return harness.JobManager(daemon, ttl_ms=300000).wait_granted()

    def commit(self, manager, number):
        code, answer, _ = manager.commit(JOB, number, num_retained=1000)
        self.assertEqual(code, 200, answer)

    def ids(self, manager):
        return [entry["id"] for entry in manager.call("GET", f"/jobs/{JOB}/checkpoints")[1]["checkpoints"]]

    def test_a_commit_is_one_request_and_survives_a_kill(self):
        """With small pages, in a bucket with a hierarchical namespace."""
        self.server.folders, self.server.page_size = set(), 3
        daemon = self.daemon().start()
        manager = self.manager(daemon)
        self.commit(manager, 1)
        requests = []
        self.server.observe = lambda call, request: requests.append((call, request))
        for number in range(2, 22):
            self.commit(manager, number)
        self.assertEqual([call for call, request in requests if not harness.is_startup_read(request)], ["insert"] * 20)
        daemon.kill()
        daemon.start()
        self.assertEqual(self.ids(manager), list(range(1, 22)))

    def test_the_probe_rejects_a_server_that_ignores_the_condition(self):
        self.server.ignores_conditions = True
        for self.server.write_interval_s in (0, 0.2):
            code, log = self.daemon().start(expect_failure=True)
            self.assertNotEqual(code, 0)
            self.assertIn(messages.SECOND_PUT_ACCEPTED, log)

    def test_the_probe_and_the_guard_accept_throttled_losers(self):
        """At this rate, 16 racers that all retried would need longer than gcs.retry-time."""
        self.server.write_interval_s = 0.5
        daemon = self.daemon(**{"gcs.retry-time": "5s"}).start()
        self.commit(self.manager(daemon), 1)
        self.assertGreaterEqual(self.server.counts["throttled"], 15)
        self.assertNotIn("probed_again", daemon.log_text())

    def test_throttled_commits_are_retried(self):
        manager = self.manager(self.daemon().start())
        self.server.faults["insert"] += [Refusal(429, "rateLimitExceeded", "Slow down"), Refusal(403, "userRateLimitExceeded", "Slow down"),
                                         Refusal(503, "backendError", "Busy")]
        self.commit(manager, 1)
        self.assertEqual((self.ids(manager), self.server.faults["insert"]), ([1], []))

    def test_a_violated_policy_is_not_a_taken_name(self):
        self.server.faults["insert"] += [Refusal(412, "orgPolicyConstraintFailed", "Request violates constraint")] * 100
        code, log = self.daemon().start(expect_failure=True)
        self.assertNotEqual(code, 0)
        self.assertIn("set gcs.kms-key", log)

    def test_an_expired_token_is_replaced_from_a_rotated_subject_token(self):
        self.google.life_s = 2
        token = self.file(self.google.subject_token, "token")
        daemon = self.daemon(**{"gcs.credentials-file": self.file(self.google.external_account(file=token))}).start()
        manager = self.manager(daemon)
        self.google.subject_token, self.google.life_s = "rotated", 3600
        self.file("rotated", "token")
        self.server.tokens.clear()
        wait_until(lambda: manager.commit(JOB, 1)[0] == 200, 60, "a commit with a new token")
        self.assertNotIn("ya29", daemon.log_text())

    def test_a_large_object_is_uploaded_in_chunks(self):
        """The part size is no multiple of 256 KiB, and the server keeps half of the first chunk."""
        self.server.payer, self.server.short_chunks, self.server.checked_bytes_max = "billed", 1, 6 << 20
        daemon = self.daemon(**{"gcs.part-size": str((5 << 20) + 1000), "gcs.kms-key": "keys/own", "gcs.user-project": "billed"}).start()
        manager, graph = self.manager(daemon), os.urandom((5 << 20) + 2000)
        code, answer, _ = manager.call("PUT", f"/graphs/{JOB}", graph, {"Content-Type": "application/octet-stream"})
        self.assertEqual((code, self.server.counts["chunk"], self.server.uploads), (200, 3, {}), answer)
        self.assertEqual(daemon.call("GET", f"{manager.base}/graphs/{JOB}")[1], graph)
        self.assertEqual({found.key for found in self.server.objects.values()}, {"keys/own"})

    def test_invalid_settings_are_named(self):
        for key, value in (("gcs.endpoint", "ftp://127.0.0.1"), ("gcs.credentials", "instance"), ("gcs.credentials", "file"),
                           ("gcs.credentials-file", self.file("{}")), ("gcs.ca-file", str(self.work / "none")), ("store", "gs://a/b")):
            code, log = self.daemon(**{key: value}).start(expect_failure=True)
            self.assertNotEqual(code, 0)
            self.assertIn(key, log)
        self.assertEqual(self.server.counts, {})

    def test_a_store_is_copied_backed_up_and_restored(self):
        daemon = self.daemon().start()
        manager = self.manager(daemon)
        self.commit(manager, 1)
        self.assertEqual(daemon.stop(), 0)
        done = self.cli("store", "copy", "--from", "gs://holdfast/ha", "--to", "gs://holdfast/copy", "--to-config", self.file(self.settings, "to.yaml"), "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        copy, backup = self.daemon(store="gs://holdfast/copy").start(), self.work / "state.backup"
        for command in (("backup", backup, "--endpoint", f"http://127.0.0.1:{copy.port}"),
                        ("restore", backup, "--to", "gs://holdfast/restored", "--to-config", self.work / "to.yaml", "--yes")):
            done = subprocess.run([harness.CLI, *command], env={**os.environ, **self.environment}, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
        listed = self.daemon(store="gs://holdfast/restored").start().call("GET", f"{manager.base}/jobs/{JOB}/checkpoints")[1]
        self.assertEqual([entry["id"] for entry in listed["checkpoints"]], [1])


if __name__ == "__main__":
    unittest.main()
