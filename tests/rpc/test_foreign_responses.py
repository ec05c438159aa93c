"""The CLI behind a proxy or gateway that responds in the daemon's place, or loses the daemon's response."""

import http.server
import json
import os
import re
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

import yaml

from tests.lib.ports import free_port
from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager

ROOT = Path(__file__).resolve().parents[2]
NOT_FOUND, UNAVAILABLE, UNKNOWN = 4, 8, 9
JOB = "0" * 31 + "1"
FOREIGN = [(502, "<html><h1>502 Bad Gateway</h1></html>"), (503, "no healthy upstream"), (504, '{"title":"Gateway Timeout","status":504}'),
           (502, '{"status":"FENCED","message":"the code does not match","retry":false}'), (404, '{"status":"NOT_FOUND","message":"no route"}'),
           (401, '{"message":"Unauthorized"}'), (413, "<h1>Request Entity Too Large</h1>"), (429, ""), (302, ""),
           (200, "<html>Please sign in</html>"), (200, '{"status":"OK"}'), (200, "")]


class Gateway(http.server.BaseHTTPRequestHandler):
    """Passes the request to `server.behind`, if set, and sends `server.response`. With None it closes the connection."""

    def handle_any(self) -> None:
        response = self.server.response
        if self.command == "GET" and self.path.endswith("/restore"):  # an undo reads its plan before the change
            code, answer, *_ = self.server.holdfast.call("GET", self.path)
            response = code, json.dumps(answer)
        elif self.server.behind:
            self.server.behind.call(self.command, self.path)
        if response:
            code, body = response
            self.send_response(code)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body.encode())

    do_GET = do_POST = do_DELETE = handle_any

    def log_message(self, *_: object) -> None:
        pass


class Cli(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon())
        self.direct = f"http://127.0.0.1:{self.daemon.port}"
        self.gateway = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Gateway))
        self.gateway.holdfast, self.gateway.behind = self.daemon, None
        self.proxied = f"http://127.0.0.1:{self.gateway.server_port}"
        threading.Thread(target=self.gateway.serve_forever, kwargs={"poll_interval": 0.01}).start()
        self.addCleanup(self.gateway.shutdown)
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def cli(self, code: int, endpoints: list[str], *words: str) -> str:
        done = subprocess.run([CLI, "--endpoint", ",".join(endpoints), *words], capture_output=True, text=True, timeout=BOUND_S, check=False,
                              env={"PATH": os.environ["PATH"], "HOME": self.folder})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def each_response(self, check) -> None:
        for response in FOREIGN:
            self.gateway.response = response
            with self.subTest(response=response):
                check(f"HTTP {response[0]}")

    def test_read_continues_at_the_next_endpoint(self) -> None:
        manager = JobManager(self.daemon, cluster="orders").wait_granted()
        self.each_response(lambda _: self.assertIn("orders", self.cli(0, [self.proxied, self.direct], "clusters", "-A")))
        manager.stream.close()

    def test_failed_read_shows_the_response(self) -> None:
        closed = f"http://127.0.0.1:{free_port()}"
        self.each_response(lambda code: self.assertIn(code, self.cli(UNAVAILABLE, [self.proxied, closed], "jobs", "orders")))

    def test_change_has_an_unknown_outcome(self) -> None:
        self.each_response(lambda code: self.assertRegex(self.cli(UNKNOWN, [self.proxied], "clusters", "undo", JOB), f"outcome unknown.*{code}"))

    def test_backup_continues_at_the_next_endpoint(self) -> None:
        self.gateway.response = (200, "<html>Please sign in</html>")
        self.cli(0, [self.proxied, self.direct], "backup", f"{self.folder}/backup")

    def test_repeated_change_is_not_reported_as_not_found(self) -> None:
        manager = JobManager(self.daemon).wait_granted()
        self.gateway.behind = self.daemon
        for number, response in enumerate([None, (504, "upstream request timeout")], 1):
            job = f"{number:032x}"
            manager.commit(job, 1)
            trash = manager.call("DELETE", f"/jobs/{job}")[1]["trash"]
            self.gateway.response = response
            self.assertIn("outcome unknown", self.cli(UNKNOWN, [self.proxied, self.direct], "clusters", "undo", trash))
            self.assertEqual(len(manager.call("GET", f"/jobs/{job}/checkpoints")[1]["checkpoints"]), 1)
        manager.stream.close()

    def test_change_that_reached_no_server_is_definite(self) -> None:
        closed = f"http://127.0.0.1:{free_port()}"
        self.cli(UNAVAILABLE, [closed], "clusters", "undo", JOB)
        self.cli(NOT_FOUND, [closed, self.direct], "clusters", "undo", JOB)


class Tables(unittest.TestCase):
    """A client whose table is wrong would reject the daemon's own responses."""

    def test_cli_expects_a_required_field_of_each_route(self) -> None:
        api = yaml.safe_load((ROOT / "docs/openapi.yaml").read_text("utf-8"))
        source = (ROOT / "cli/common/response.c").read_text("utf-8").replace(" CLUSTER ", "").replace(" CLUSTER,", '"",').replace('""', "/v1/clusters/*/*")
        fields = re.findall(r'\{"(\w+ [^",]+)"?, "([\w-]+)"\}', source)

        def resolved(node: dict) -> dict:
            while "$ref" in node:
                _, _, kind, name = node["$ref"].split("/")
                node = api["components"][kind][name]
            return node
        for path, methods in api["paths"].items():
            for method in {"get", "put", "post", "delete"} & set(methods) if path.startswith("/v1") else ():
                content = resolved(methods[method]["responses"]["200"])["content"].get("application/json")
                if content:
                    request = f"{method.upper()} {path}"
                    field = next((name for form, name in fields if re.fullmatch(form.replace("*", "[^/]*"), request)), None)
                    self.assertIn(field, resolved(content["schema"])["required"], request)

    def test_plugin_knows_each_error(self) -> None:
        errors = re.findall(r"X\((\w+), ([45]\d\d),", (ROOT / "base/status.h").read_text("utf-8"))
        plugin = (ROOT / "flink/common/src/main/java/io/holdfast/flink/Responses.java").read_text("utf-8")
        self.assertEqual({(name, code) for code, name in re.findall(r"\b([45]\d\d) ([A-Z_]{2,})", plugin)}, {*errors, ("HEADERS", "414")})


if __name__ == "__main__":
    unittest.main(verbosity=2)
