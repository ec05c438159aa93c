"""Access to an API server as kubectl has it: programs that give credentials, several kubeconfigs, and the context's namespace: run by
test_orphans_kubernetes.py."""
import json
import os
from typing import Any
from unittest import mock

from tests.lib.kube import Authority
from tests.orphans.base import DENIED, INVALID, NOT_FOUND
from tests.orphans.on_kubernetes import OnKubernetes

V1 = "client.authentication.k8s.io/v1"

#: Keeps what it is told, and gives the next of some answers; the last one for ever.
PROGRAM = """#!/usr/bin/env python3
import json, os, pathlib
here = pathlib.Path(__file__).parent
runs = here / "runs"
with runs.open("a") as file:
    print(os.environ["KUBERNETES_EXEC_INFO"], file=file)
answers = json.loads((here / "answers").read_text())
status = answers[min(len(runs.read_text().splitlines()), len(answers)) - 1]
print(json.dumps({"apiVersion": "%s", "kind": "ExecCredential", "status": status}))
""" % V1


class Access(OnKubernetes):
    def access(self) -> list[str]:
        return self.options

    def setUp(self) -> None:
        super().setUp()
        self.options: list[str] = []
        self.leftovers()

    def clusters(self, **environment: str) -> list[str]:
        with mock.patch.dict(os.environ, environment):
            return [each["cluster"] for each in self.json("list")["clusters"]]

    def use_program(self, *answers: dict[str, str], **more: Any) -> None:
        """The user's credentials are from a program that gives these."""
        program = self.scratch / "give"
        program.write_text(PROGRAM, "utf-8")
        program.chmod(0o700)
        (self.scratch / "answers").write_text(json.dumps(answers), "utf-8")
        user = {"exec": {"apiVersion": V1, "command": str(program), "interactiveMode": "Never", **more}}
        self.options = ["--kubeconfig", str(self.server.kubeconfig("config-exec", user, context={"namespace": self.namespace}))]

    def runs(self) -> list[dict[str, Any]]:
        """What the program was told each time."""
        return [json.loads(line) for line in (self.scratch / "runs").read_text("utf-8").splitlines()]

    def certificate(self, authority: Authority) -> dict[str, str]:
        certificate, key = authority.sign(f"given-{self.namespace}", "/O=system:masters/CN=given")
        return {"clientCertificateData": certificate.read_text("utf-8"), "clientKeyData": key.read_text("utf-8")}

    def test_a_program_gives_a_token(self) -> None:
        self.use_program({"token": "admin-token"}, provideClusterInfo=True)
        self.assertEqual(self.clusters(), ["my-app"])
        told, = self.runs()
        self.assertEqual(told["spec"]["cluster"]["server"], self.server.url)
        self.assertIn("certificate-authority-data", told["spec"]["cluster"])

    def test_a_program_runs_again_when_its_token_is_refused(self) -> None:
        self.use_program({"token": "old", "expirationTimestamp": "2999-01-01T00:00:00Z"}, {"token": "admin-token"})
        self.assertEqual(self.clusters(), ["my-app"])
        self.assertEqual(len(self.runs()), 2)

    def test_a_token_that_stays_refused_is_told_with_its_program(self) -> None:
        self.use_program({"token": "old"})
        said = self.run_cli("list", code=DENIED)
        self.assertIn("401", said)
        self.assertIn(str(self.scratch / "give"), said)
        self.assertEqual(len(self.runs()), 2)

    def test_a_program_gives_a_certificate(self) -> None:
        """The first one is of another authority, so that a new connection has to show the second."""
        other = Authority(self.scratch / "pki")
        self.use_program(self.certificate(other), self.certificate(self.server.authority))
        self.assertEqual(self.clusters(), ["my-app"])
        self.assertEqual(len(self.runs()), 2)

    def test_a_program_that_fails_is_told_with_what_it_said(self) -> None:
        self.use_program()
        (self.scratch / "give").write_text("#!/bin/sh\necho 'log in first' >&2\nexit 3\n", "utf-8")
        said = self.run_cli("list", code=INVALID)
        self.assertIn("log in first", said)
        self.assertIn("failed with exit code 3", said)

    def test_the_namespace_is_that_of_the_context(self) -> None:
        config = self.server.kubeconfig("config-context", {"token": "admin-token"}, context={"namespace": self.namespace})
        self.options = ["--kubeconfig", str(config)]
        self.assertEqual(self.clusters(), ["my-app"])
        self.assertIn("812", self.run_cli("explain", "my-app"))
        self.assertEqual(self.json("list")["scan"]["namespace"], self.namespace)
        self.options += ["-n", "default"]
        self.assertEqual(self.clusters(), [])
        self.assertIn("in namespace default", self.run_cli("explain", "my-app", code=NOT_FOUND))

    def test_an_empty_list_says_where_it_looked(self) -> None:
        empty = self.space()
        config = self.server.kubeconfig("config-empty", {"token": "admin-token"}, context={"namespace": empty})
        self.options = ["--kubeconfig", str(config)]
        self.assertIn(f"namespace {empty}; -A", self.said("list"))
        self.options += ["-n", self.namespace, "--older-than", "1h"]
        self.assertIn(f"nothing to list among 1 cluster(s) in namespace {self.namespace}", self.said("list"))

    def test_several_kubeconfigs_count_together(self) -> None:
        """The clusters are in one file and the users in another, as tools that write one for each cluster leave them."""
        whole = json.loads(self.server.kubeconfig("config-whole", {"token": "admin-token"}, context={"namespace": self.namespace}).read_text("utf-8"))
        for name, keys in (("a", ("current-context", "contexts")), ("b", ("clusters", "users"))):
            (self.scratch / name).write_text(json.dumps({key: whole[key] for key in keys}), "utf-8")
        (self.scratch / "c").write_text(json.dumps({"users": [{"name": "u", "user": {"token": "another"}}]}), "utf-8")
        files = [str(self.scratch / name) for name in ("none", "a", "b", "c")]
        self.assertEqual(self.clusters(KUBECONFIG=":".join(files)), ["my-app"])

    def in_a_pod(self) -> dict[str, str]:
        """The environment of a pod whose own API server is not the one of these tests."""
        return {"HOME": str(self.scratch), "KUBECONFIG": "", "KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": "1"}

    def test_in_a_pod_the_kubeconfig_in_the_home_directory_comes_first(self) -> None:
        config = self.server.kubeconfig("config-home", {"token": "admin-token"}, context={"namespace": self.namespace})
        (self.scratch / ".kube").mkdir()
        (self.scratch / ".kube" / "config").symlink_to(config)
        self.assertEqual(self.clusters(**self.in_a_pod()), ["my-app"])

    def test_in_a_pod_an_unknown_context_is_an_error(self) -> None:
        with mock.patch.dict(os.environ, self.in_a_pod()):
            self.assertIn("no context 'staging'", self.done("list", "--context", "staging", code=INVALID).stderr)
