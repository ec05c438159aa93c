"""How holdfastd comes to its keys and to its S3 server: each source of keys, both styles of addresses, a proxy.

The server is a real one. The services that hand out keys (STS and a machine's metadata) are small fakes that hand out its
keys; so is the proxy, and the server that looks at headers of requests.
"""
import contextlib
import os
import socket
import subprocess
import tempfile
import threading
import unittest
import urllib.parse
from pathlib import Path

from tests.lib.fake_s3 import FakeS3, MemoryStore
from tests.lib.identities import AGENT_PATH, POD_TOKEN, ROLE_ARN, Identities
from tests.lib.paths import BUILD
from tests.lib.ports import free_port
from tests.lib.s3 import S3

DAEMON = BUILD / "daemon" / "holdfastd"
CLI = BUILD / "cli" / "holdfast"
PATIENCE_S = 90


class Silence:
    """A metadata service that takes calls and says nothing."""

    def __enter__(self):
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        self._open = []
        threading.Thread(target=self._run, daemon=True).start()
        return self

    def _run(self):
        with contextlib.suppress(OSError):
            while True:
                self._open.append(self._listener.accept()[0])

    @property
    def calls(self):
        return len(self._open)

    def __exit__(self, *_):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        for connection in self._open:
            connection.close()


class AccessTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        temporary = tempfile.TemporaryDirectory(prefix="holdfast-access-")
        cls.addClassCleanup(temporary.cleanup)
        cls.work = Path(temporary.name)
        cls.server = S3(cls.work, virtual_domain="localhost")
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()
        cls.identities = cls.enterClassContext(Identities(S3.access_key, S3.secret_key))

    def setUp(self):
        self.identities.reset()

    def settings(self, **more):
        """Without keys, and with nothing of this machine that could be taken for some."""
        return {"store": f"s3://{self.server.bucket}/{self.id().rpartition('.')[2]}", "s3.endpoint": self.server.endpoint,
                "s3.path.style.access": "true", "s3.retry-time": "300ms", "s3.metadata-endpoint": self.identities.url,
                "s3.sts-endpoint": self.identities.url, **more}

    def start(self, settings, environment=None):
        """(None, log) once it serves; (its last words, log) when it ended by itself."""
        port_file = self.work / f"port-{self.id().rpartition('.')[2]}"
        settings = {"listen": "127.0.0.1:0", "listen.port-file": port_file, **settings}
        arguments = [word for key, value in settings.items() for word in ("-D", f"{key}={value}")]
        process = subprocess.Popen([DAEMON, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                   stderr=subprocess.PIPE, text=True,
                                   env={"PATH": os.environ["PATH"], "HOME": str(self.work), "no_proxy": "*", **(environment or {})})
        log = []
        served = threading.Event()
        ended = threading.Event()

        def read():
            for line in process.stderr:
                log.append(line)
                if "event=daemon.serving" in line:
                    served.set()
                    ended.set()
            ended.set()
        reader = threading.Thread(target=read, daemon=True)
        reader.start()
        self.assertTrue(ended.wait(PATIENCE_S), "".join(log))
        process.terminate()
        process.wait(PATIENCE_S)
        reader.join()
        process.stderr.close()
        words = [line for line in log if line.startswith("holdfastd: ")]
        return (None if served.is_set() else "".join(words)), "".join(log)

    def served(self, settings, environment=None, source=None):
        words, log = self.start(settings, environment)
        self.assertIsNone(words, log)
        if source:
            self.assertIn(f"credentials={source}", log)
        self.assertNotIn(S3.secret_key, log)
        return log

    def refused(self, expected, settings, environment=None):
        words, log = self.start(settings, environment)
        self.assertIsNotNone(words, log)
        for text in expected:
            self.assertIn(text, words)

    def file(self, name, text):
        path = self.work / f"{name}-{self.id().rpartition('.')[2]}"
        path.write_text(text, "utf-8")
        return str(path)

    def test_keys_of_the_settings(self):
        self.served(self.settings(**{"s3.access-key": S3.access_key, "s3.secret-key": S3.secret_key}), source="static")

    def test_keys_of_the_environment(self):
        self.served(self.settings(), {"AWS_ACCESS_KEY_ID": S3.access_key, "AWS_SECRET_ACCESS_KEY": S3.secret_key},
                    source="environment")

    def test_a_profile_of_a_file(self):
        file = self.file("credentials", "[default]\naws_access_key_id = nobody\naws_secret_access_key = nothing\n\n"
                         f"[mine]\naws_access_key_id = {S3.access_key}\naws_secret_access_key = {S3.secret_key}\n")
        self.served(self.settings(**{"s3.profile": "mine"}), {"AWS_SHARED_CREDENTIALS_FILE": file}, source="file")
        self.served(self.settings(**{"s3.credentials-file": file}), {"AWS_PROFILE": "mine"}, source="file")
        self.refused(["check s3.access-key"], self.settings(**{"s3.credentials-file": file}))

    def test_a_web_identity(self):
        environment = {"AWS_ROLE_ARN": ROLE_ARN, "AWS_WEB_IDENTITY_TOKEN_FILE": self.file("token", POD_TOKEN + "\n")}
        self.served(self.settings(), environment, source="web-identity")
        form = dict(urllib.parse.parse_qsl(self.identities.seen[0]))
        self.assertEqual(form["Action"], "AssumeRoleWithWebIdentity")
        self.assertEqual(form["RoleSessionName"], "holdfast")

    def test_a_web_identity_that_may_not(self):
        environment = {"AWS_ROLE_ARN": ROLE_ARN, "AWS_WEB_IDENTITY_TOKEN_FILE": self.file("token", "another")}
        self.refused(["AccessDenied", "Not authorized"], self.settings(), environment)

    def test_the_role_of_a_machine(self):
        self.served(self.settings(**{"s3.credentials": "instance"}), source="instance")
        prefix = "/latest/meta-data/iam/security-credentials/"
        self.assertEqual(self.identities.seen[:3], ["PUT /latest/api/token", "GET " + prefix, f"GET {prefix}the-role"])

    def test_the_machine_is_asked_last(self):
        self.served(self.settings(), source="instance")

    def test_the_agent_of_a_container_comes_before_the_machine(self):
        environment = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.identities.url + AGENT_PATH,
                       "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": self.file("token", POD_TOKEN)}
        self.served(self.settings(), environment, source="container")
        self.assertEqual(set(self.identities.seen), {"GET " + AGENT_PATH})
        self.identities.agent_token = "another"
        self.refused(["credentials from container", "returned HTTP 401 Unauthorized", "token of the pod"], self.settings(), environment)

    def test_a_file_without_the_profile_leaves_it_to_the_machine(self):
        file = self.file("credentials", "[somebody]\naws_access_key_id = a\naws_secret_access_key = b\n")
        environment = {"AWS_SHARED_CREDENTIALS_FILE": file}
        self.served(self.settings(), environment, source="instance")
        self.refused(["in profile 'mine'"], self.settings(), {**environment, "AWS_PROFILE": "mine"})
        self.refused(["in profile 'default'"], self.settings(**{"s3.credentials": "file"}), environment)

    def test_the_machine_is_asked_once_when_nobody_answers(self):
        with Silence() as machine:
            self.refused(["no credentials are configured"], self.settings(**{"s3.metadata-endpoint": machine.url, "s3.retry-time": "10s"}))
            self.assertEqual(machine.calls, 1)

    def test_who_was_given_no_bucket_asks_nobody_for_keys(self):
        """The daemon on a folder, and commands on folders, where keys could come from the machine alone."""
        with Silence() as machine:
            environment = {"PATH": os.environ["PATH"], "HOME": str(self.work), "HOLDFAST_ENDPOINT": f"http://127.0.0.1:{free_port()}",
                           "AWS_EC2_METADATA_SERVICE_ENDPOINT": machine.url}
            folder, job = self.work / "folder", "a" * 32
            (folder / job).mkdir(parents=True)
            settings = {"store": f"file://{folder}/store", "store.ballast": "0", "s3.metadata-endpoint": machine.url}
            config = self.file("config", "".join(f"{key}: {value}\n" for key, value in settings.items()))

            def run(*command):
                # gc reads every daemon that is named, and this one does not run.
                own = {name: value for name, value in environment.items() if name != "HOLDFAST_ENDPOINT" or command[0] != "gc"}
                return subprocess.run([CLI, *command, "--config", config], env=own, stdin=subprocess.DEVNULL, text=True,
                                      capture_output=True, timeout=PATIENCE_S, check=False)
            self.served(settings, environment)
            for code, *command in ((2, "doctor"),  # no daemon runs
                                   (0, "gc", "plan", "--job-folder", folder / job),
                                   (0, "store", "copy", "--to", f"file://{folder}/copy", "--yes")):
                done = run(*command)
                self.assertEqual(done.returncode, code, done.stdout + done.stderr)
            self.assertEqual(machine.calls, 0)
            # With a bucket the same command asks.
            self.assertNotEqual(run("gc", "plan", "--job-folder", f"s3://bucket/{job}").returncode, 0)
            self.assertEqual(machine.calls, 1)

    def test_a_machine_without_a_role(self):
        self.identities.role = ""
        self.refused(["credentials"], self.settings(**{"s3.credentials": "instance"}))

    def test_addresses_with_the_bucket_in_the_host(self):
        self.server.start_bucket("virtual.bucket")
        for bucket in (self.server.bucket, "virtual.bucket"):
            settings = self.settings(**{"s3.access-key": S3.access_key, "s3.secret-key": S3.secret_key,
                                        "s3.endpoint": f"http://localhost:{self.server.port}", "s3.path.style.access": "false",
                                        "store": f"s3://{bucket}/virtual"})
            log = self.served(settings)
            self.assertIn(f"host={bucket}.localhost:{self.server.port}", log)

    def test_a_bucket_with_dots_is_served_over_tls(self):
        """A wildcard certificate covers no name with dots before it, so that the bucket goes into the path."""
        key, certificate = self.work / "key.pem", self.work / "certificate.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key,
                        "-out", certificate, "-subj", "/CN=s3", "-addext", "subjectAltName=DNS:s3.localhost,DNS:*.s3.localhost"],
                       check=True, stdin=subprocess.DEVNULL, capture_output=True)
        server = S3(self.work / "tls", tls=(certificate, key), virtual_domain="s3.localhost")
        self.addCleanup(server.stop)
        server.start()
        settings = self.settings(**{"s3.access-key": S3.access_key, "s3.secret-key": S3.secret_key, "s3.ca-file": certificate,
                                    "s3.endpoint": f"https://s3.localhost:{server.port}"})
        del settings["s3.path.style.access"]
        for bucket, host in (("with.dots", "s3.localhost"), ("plain", "plain.s3.localhost")):
            server.start_bucket(bucket)
            log = self.served({**settings, "store": f"s3://{bucket}/tls"})
            self.assertIn(f"host={host}:{server.port}", log)
        self.refused(["with.dots.s3.localhost"],
                     {**settings, "store": "s3://with.dots/tls", "s3.path.style.access": "false"})
        self.refused(["s3.path.style.access: 'maybe'"], {**settings, "s3.path.style.access": "maybe"})

    def test_a_session_token_is_sent_and_signed(self):
        with FakeS3(MemoryStore()) as fake:
            headers = []
            fake.server.before_request = lambda request: headers.append(request.headers)
            self.identities.session_token = "the-session-token=="
            self.served(self.settings(**{"s3.credentials": "instance", "s3.endpoint": fake.endpoint}))
            self.assertGreater(len(headers), 10)
            for sent in headers:
                self.assertEqual(sent["x-amz-security-token"], "the-session-token==")
                self.assertIn("x-amz-security-token", sent["authorization"].split("SignedHeaders=")[1].split(",")[0].split(";"))

    def test_a_proxy(self):
        """The fake as proxy: it is asked for whole addresses, of a host that only a proxy could know. One that is named is
        used whatever no_proxy says."""
        with FakeS3(MemoryStore()) as fake:
            seen = []
            fake.server.before_request = lambda request: seen.append(request.path)
            settings = self.settings(**{"s3.access-key": "a", "s3.secret-key": "b", "s3.endpoint": "http://store.invalid",
                                        "s3.proxy": fake.endpoint})
            self.served(settings)
            self.assertTrue(all(path.startswith(f"http://store.invalid/{self.server.bucket}") for path in seen), seen[:3])
            self.assertGreater(len(seen), 10)

    def test_no_credentials_at_all(self):
        """Anonymous requests are not signed; this server takes none."""
        self.refused(["403"], self.settings(**{"s3.credentials": "anonymous"}))


if __name__ == "__main__":
    unittest.main()
