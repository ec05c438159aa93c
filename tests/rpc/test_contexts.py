"""Which installation `holdfast` talks to: options beat the environment, which beats the context in use."""
import http.server
import os
import stat
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

from tests.lib import messages
from tests.rpc.harness import BOUND_S, CLI


class Asked(http.server.BaseHTTPRequestHandler):
    """Notes who asks, and has no clusters."""
    seen = []

    def do_GET(self):
        self.seen.append((self.server.name, self.headers.get("Authorization")))
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(b'{"clusters":[]}')

    def log_message(self, *_):
        pass


class Contexts(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.file = Path(self.folder, "config", "holdfast", "contexts.yaml")
        self.urls = {}
        for name in ("prod", "test"):
            server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Asked)
            server.name = name
            self.urls[name] = f"http://127.0.0.1:{server.server_port}"
            thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
            thread.start()
            self.addCleanup(lambda server=server, thread=thread: (server.shutdown(), thread.join(), server.server_close()))
            Path(self.folder, name).write_text(f"{name}-token\n", "utf-8")

    def cli(self, *words, code=0, **environment):
        plain = {name: value for name, value in os.environ.items() if not name.startswith("HOLDFAST")}
        done = subprocess.run([CLI, *words], capture_output=True, text=True, timeout=BOUND_S, check=False, cwd=self.folder,
                              env={**plain, "HOME": self.folder, "XDG_CONFIG_HOME": f"{self.folder}/config", **environment})
        self.assertEqual(done.returncode, code, (words, done.stdout, done.stderr))
        return done.stdout + done.stderr

    def make(self):
        self.cli("context", "set", "prod", "--endpoint", self.urls["prod"], "--token-file", "prod", "-n", "flink")
        self.cli("context", "set", "test", "--endpoint", self.urls["test"])

    def asked(self, *words, **environment):
        """The server that was asked, the token that it got, and the namespace that counts."""
        Asked.seen.clear()
        namespace = self.cli("clusters", *words, **environment).split("namespace ")[1].strip()
        (name, token), = Asked.seen
        return name, token, namespace

    def test_what_beats_what(self):
        self.make()
        token = "Bearer prod-token"
        for words, environment, expected in (
                ([], {}, ("prod", token, "flink")),
                (["-n", "x"], {"HOLDFAST_NAMESPACE": "y"}, ("prod", token, "x")),
                ([], {"HOLDFAST_NAMESPACE": "y", "HOLDFAST_TOKEN": "own"}, ("prod", "Bearer own", "y")),
                (["--token-file", "test"], {"HOLDFAST_TOKEN": "own"}, ("prod", "Bearer test-token", "flink")),
                ([], {"HOLDFAST_CONTEXT": "test"}, ("test", None, "default")),
                (["--holdfast-context", "prod"], {"HOLDFAST_CONTEXT": "test"}, ("prod", token, "flink")),
                # An endpoint from elsewhere gets no token of the context.
                ([], {"HOLDFAST_ENDPOINT": self.urls["test"]}, ("test", None, "flink")),
                (["--endpoint", self.urls["test"]], {"HOLDFAST_ENDPOINT": self.urls["prod"]}, ("test", None, "flink"))):
            with self.subTest(words=words, environment=environment):
                self.assertEqual(self.asked(*words, **environment), expected)
        self.assertIn("there is no context 'nosuch'", self.cli("clusters", code=4, HOLDFAST_CONTEXT="nosuch"))
        self.assertIn("must not contain whitespace", self.cli("clusters", code=2, HOLDFAST_TOKEN="a b"))

    def test_the_file_is_its_owner_s_and_never_half(self):
        self.assertIn("no contexts", self.cli("context"))
        self.make()
        self.assertEqual(stat.S_IMODE(self.file.stat().st_mode), 0o600)
        self.assertIn("context in use: test", self.cli("context", "use", "test"))
        self.assertEqual(self.cli("context", "-q").split(), ["prod", "test"])
        self.assertRegex(self.cli("context"), rf"(?m)^\* +test +{self.urls['test']} +-$")
        kept = Path(self.folder, "kept.yaml")  # a link to a folder of one's own stays one
        self.file.rename(kept)
        self.file.symlink_to(kept)
        self.cli("context", "delete", "test")
        self.assertTrue(self.file.is_symlink())
        self.assertEqual([path.name for path in self.file.parent.iterdir()], ["contexts.yaml"])
        self.assertEqual(self.cli("context", "-q").split(), ["prod"])
        self.assertIn("127.0.0.1 port 7070", self.cli("clusters", code=8))  # none is in use
        for words, code, told in ((["use", "nosuch"], 4, "no context 'nosuch'"), (["set", "new"], 2, "needs --endpoint"), (["sue", "prod"], 2, "unknown subcommand")):
            with self.subTest(words=words):
                self.assertIn(told, self.cli("context", *words, code=code))

    def test_dry_runs_write_nothing(self):
        self.assertIn("Save 'prod'", self.cli("context", "set", "prod", "--endpoint", self.urls["prod"], "--dry-run"))
        self.assertFalse(Path(self.folder, "config").exists())
        self.make()
        before = self.file.read_bytes()
        for verb in ("use", "delete"):
            self.assertIn(str(self.file), self.cli("context", verb, "test", "--dry-run"))
            self.cli("context", verb, "nosuch", "--dry-run", code=4)
            self.assertIn(f"{messages.UNUSED_OPTION} --namespace", self.cli("context", verb, "test", "-n", "flink", code=2))
        self.assertEqual(self.file.read_bytes(), before)

    def test_files_as_people_write_them(self):
        self.file.parent.mkdir(parents=True)
        good = f"current: prod\ncontexts:\n  prod:\n    endpoint: {self.urls['prod']}\n    token-file: ~/prod\n    namespace: null\n"
        for text in (good.encode(), good.replace("\n", "\r\n").encode("utf-8-sig"), good.encode("utf-16"), good.replace("~/prod", "../../prod").encode(),
                     f'{{"current":"prod","contexts":{{"prod":{{"endpoint":"{self.urls["prod"]}","token-file":"{self.folder}/prod"}}}}}}'.encode()):
            with self.subTest(text=text):
                self.file.write_bytes(text)
                self.assertEqual(self.asked(), ("prod", "Bearer prod-token", "default"))
        for text, told in (("", None), ("# nothing\n", None), ("contexts:\n", None), ("current: x\n", "no context 'x'"), ("- a\n", "the key `contexts`"),
                           ("contexts: [a]\n", "must map each context name"), ("contexts:\n  a: b\n", "has no settings"),
                           ("contexts:\n  a:\n    endpiont: x\n", "unknown setting 'endpiont'; use endpoint"), ("contexts:\n  a:\n    namespace: 7\n", "in quotes"),
                           ("contexts:\n  a:\n    storage: flink\n", "absolute path"), ("contexts:\n  a:\n    storage: [7]\n", "list of strings"),
                           ("current: a\ncontexts:\n  a:\n    ha-services: etcd\n", "not etcd"),
                           ("current: a\ncontexts:\n  a:\n    ha-services: [none, holdfast]\n", "another entry"),
                           ("current: a\ncontexts:\n  a:\n    ha-services: ['zookeeper:a:1', 'zookeeper:b:1']\n", "named twice"),
                           ("contexts:\n\ta: b\n", "line 2"), (good.replace("http:", "ftp:"), "is not a list of")):
            with self.subTest(text=text):
                self.file.write_text(text, "utf-8")
                said = self.cli("clusters", code=8 if told is None else 4 if "no context '" in told else 2)
                self.assertIn(told or "port 7070", said)


if __name__ == "__main__":
    unittest.main()
