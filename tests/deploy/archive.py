"""The CLI archive, assembled from the existing build, in a root directory without a shell, /proc, /tmp, /lib or /etc/passwd."""
import hashlib
import json
import os
import shutil
import socket
import subprocess
import tarfile
import tempfile
import threading
import types
import unittest
from pathlib import Path

import yaml

from deploy.release import archive, versions
from tests.deploy import manual
from tests.gc.test_gc_cli import DAYS, JOB, metadata
from tests.lib import kube, programs, secure_zookeeper
from tests.lib.failure import wait_until
from tests.lib.leftovers import Leftovers, Storage
from tests.lib.paths import BUILD, ROOT
from tests.lib.ports import free_port
from tests.lib.process import Process
from tests.lib.zookeeper import QUICK, ZooKeeper
from tests.lib.zookeeper_client import Client

VERSION = versions.version(ROOT)
NAME = f"holdfast-cli-{VERSION}-linux-amd64"
URL = "https://downloads.example.org/holdfast/"
BOUND_S = 120
CA_BUNDLES = {"Debian": "etc/ssl/certs/ca-certificates.crt", "Red Hat": "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
              "Red Hat, older name": "etc/pki/tls/certs/ca-bundle.crt", "SUSE": "etc/ssl/ca-bundle.pem", "Alpine": "etc/ssl/cert.pem"}
ORPHAN = {"my-app": "leftover-would-revive"}

world = types.SimpleNamespace()


def setUpModule():
    # Input files have the same paths in the root directories, which must not have a /tmp.
    scratch = tempfile.TemporaryDirectory(prefix="holdfast-archive-", dir="/var/tmp")
    unittest.addModuleCleanup(scratch.cleanup)
    work = world.work = Path(scratch.name)
    subprocess.run([ROOT / "deploy/archive/assemble", BUILD, secure_zookeeper.client_library(), work / "content"], check=True)
    world.archive = archive.write(work, work / "content", VERSION, "amd64", 1700000000, URL)
    subprocess.run(["tar", "-xzf", world.archive, "-C", work], check=True)
    world.extracted = work / NAME
    world.kube = kube.Kube(work).start()
    unittest.addModuleCleanup(world.kube.stop)
    world.storage = Storage(work / "ha")
    Leftovers(world.storage, "my-app").put(world.kube.api(), kube.NAMESPACE)


def verdicts(output):
    return {each["cluster"]: each["verdict"] for each in json.loads(output)["clusters"]}


class Case(unittest.TestCase):
    def setUp(self):
        self.work = Path(tempfile.mkdtemp(dir=world.work))

    def output(self, command, succeeds=True, **options):
        done = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND_S, check=False, **options)
        self.assertEqual(done.returncode == 0, succeeds, (command, done.stdout, done.stderr))
        self.assertNotIn("ld.so", done.stderr)
        return done.stdout if succeeds else done.stderr


class Content(Case):
    def test_krew_manifest_describes_the_archive(self):
        spec = yaml.safe_load((world.work / "holdfast.yaml").read_text("utf-8"))["spec"]
        [platform] = spec["platforms"]
        self.assertEqual((spec["version"], platform["uri"], platform["sha256"]),
                         (f"v{VERSION}", f"{URL}{NAME}.tar.gz", hashlib.sha256(world.archive.read_bytes()).hexdigest()))
        self.assertEqual(platform["files"], [{"from": f"{NAME}/*", "to": "."}])
        with tarfile.open(world.archive) as packed:
            self.assertEqual([entry.name for entry in packed if not (entry.isfile() or entry.isdir())], [], "krew rejects links")
            self.assertEqual(packed.getmember(f"{NAME}/{platform['bin']}").mode, 0o755)

    def test_a_missing_download_url_is_marked(self):
        (self.work / "empty").mkdir()
        archive.write(self.work, self.work / "empty", VERSION, "amd64", 0)
        self.assertIn(f'uri: "REPLACE-WITH-DOWNLOAD-URL/{NAME}.tar.gz"', (self.work / "holdfast.yaml").read_text("utf-8"))

    def test_license_notices(self):
        licenses = world.extracted / "share/licenses"
        listed = [line.split()[0] for line in (licenses / "README").read_text("utf-8").split("\n\n")[1].splitlines()]
        self.assertLessEqual({"libc6", "libzookeeper-mt2", "libgssapi-krb5-2", "zlib1g"}, set(listed))
        self.assertEqual(sorted(listed), sorted(path.stem for path in licenses.glob("*.copyright") if path.stat().st_size))
        self.assertTrue((licenses / "common-licenses/LGPL-2.1").is_file() and (world.extracted / "LICENSE").is_file())

    def test_manual(self):
        manual.check(world.extracted / "bin/holdfast", world.extracted / "share/doc/holdfast")

    def test_a_copy_of_the_launcher_explains_the_remedy(self):
        shutil.copy(world.extracted / "bin/holdfast", self.work)
        self.assertIn("create a symbolic link", subprocess.run([self.work / "holdfast"], capture_output=True, text=True, check=False).stderr)


class KubectlPlugin(Case):
    def setUp(self):
        super().setUp()
        (self.work / "kubectl-holdfast").symlink_to(world.extracted / "bin/holdfast")
        self.environment = {"PATH": f"{self.work}:/usr/bin:/bin", "HOME": str(self.work)}

    def kubectl(self, *words):
        return self.output([programs.kubectl(), "holdfast", *words], env=self.environment)

    def test_help_shows_the_kubectl_command(self):
        for words in ((), ("gc",), ("gc", "plan")):
            text = self.kubectl(*words, "--help")
            self.assertIn(" ".join(["kubectl holdfast", *words]), text)
            self.assertNotRegex(text, r"(?m)^(Usage: |  )holdfast |`holdfast [^`]*--help`")
        self.assertIn("Usage: holdfast ", self.output([world.extracted / "bin/holdfast", "--help"]))

    def test_orphans_list_passes_an_unchanged_environment_to_an_exec_plugin(self):
        credential = {"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": world.kube.tokens["admin"]}}
        script = f"cat /proc/$$/environ >{self.work}/environment; echo '{json.dumps(credential)}'"
        user = {"exec": {"apiVersion": credential["apiVersion"], "command": "sh", "args": ["-c", script], "interactiveMode": "Never"}}
        self.environment.update(KUBECONFIG=str(world.kube.kubeconfig("exec", user)), LD_LIBRARY_PATH="/opt/users-own")
        self.assertEqual(verdicts(self.kubectl("orphans", "list", "--min-age", "1s", "--wait", "-o", "json")), ORPHAN)
        seen = dict(entry.split("=", 1) for entry in (self.work / "environment").read_text("utf-8").split("\0") if entry)
        self.assertEqual({name: value for name, value in seen.items() if not name.startswith("KUBE") or name == "KUBECONFIG"}, self.environment)


@unittest.skipIf(os.geteuid() != 0, "chroot requires root")
class EmptyRoot(Case):
    """The root directory has the archive, the CA certificates and the input files of the test."""

    def setUp(self):
        super().setUp()
        self.root = self.work / "root"
        # The loader splits paths at colons and spaces.
        shutil.copytree(world.extracted, self.root / "opt/a b:c", copy_function=os.link)
        (self.root / "holdfast").symlink_to("opt/a b:c/bin/holdfast")
        self.bundle = self.write(CA_BUNDLES["Debian"], world.kube.authority.certificate.read_text("utf-8"))
        self.put(world.storage.folder)

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
        return path

    def put(self, path):
        """Copies a file or directory to the same path in the root directory."""
        parent = self.root / path.parent.relative_to("/")
        parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(["cp", "-a", path, parent], check=True)
        return path

    def holdfast(self, *words, succeeds=True):
        text = self.output([shutil.which("chroot", path="/usr/sbin:/usr/bin"), self.root, "/holdfast", *words], succeeds, env={"HOME": "/"})
        self.assertEqual([name for name in ("bin", "dev", "lib", "lib64", "proc", "tmp", "usr", "etc/passwd") if (self.root / name).exists()], [])
        return text

    def orphans(self, *words):
        return self.holdfast("orphans", "list", *words, "-o", "json")

    def kubeconfig(self, host="127.0.0.1"):
        """Names no CA, so the system's CA certificates apply."""
        path = world.kube.kubeconfig("system-ca", {"token": world.kube.tokens["admin"]}, f"https://{host}:{world.kube.port}")
        config = json.loads(path.read_text("utf-8"))
        del config["clusters"][0]["cluster"]["certificate-authority"]
        self.write("kubeconfig", json.dumps(config))
        return "--kubeconfig", "/kubeconfig"

    def each_bundle(self):
        for system, name in CA_BUNDLES.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            self.bundle = self.bundle.rename(self.root / name)
            yield system

    def test_gc_plan(self):
        job = f"checkpoints/{JOB}"
        used, unused = (self.write(f"{job}/shared/{digit * 8}-0000-4000-8000-000000000000", "state") for digit in "12")
        checkpoint = self.write(f"{job}/chk-7/_metadata", "")
        checkpoint.write_bytes(metadata(7, shared=[(f"file:/{job}/shared/{used.name}", 5)]))
        for path, days in ((used, 30), (unused, 30), (checkpoint, 20)):
            os.utime(path, (path.stat().st_mtime - days * DAYS,) * 2)
        plan = json.loads(self.holdfast("gc", "plan", "--job-folder", f"/{job}", "-o", "json"))
        self.assertEqual([Path(entry["path"]).name for entry in plan["files"] if entry["verdict"] == "delete"], [unused.name], plan)

    def test_orphans_list_on_kubernetes(self):
        self.assertEqual(verdicts(self.orphans(*self.kubeconfig(), "--min-age", "1s", "--wait")), ORPHAN)

    def test_ca_certificates_of_each_distribution(self):
        for system in self.each_bundle():
            with self.subTest(system):
                self.assertIn("my-app", verdicts(self.orphans(*self.kubeconfig())))

    def test_the_daemons_client_uses_the_same_ca_certificates(self):
        certificate, key = world.kube.certificate
        address = f"127.0.0.1:{free_port()}"
        settings = {"store": f"file://{self.work}/store", "store.ballast": 0, "listen": address,
                    "listen.tls.certificate-file": certificate, "listen.tls.key-file": key}
        daemon = Process("holdfastd", [BUILD / "daemon/holdfastd", *(f"-D{name}={value}" for name, value in settings.items())], self.work / "log").start()
        self.addCleanup(daemon.stop)
        wait_until(lambda: "daemon.serving" in daemon.log.read_text("utf-8"), BOUND_S, "holdfastd to serve")
        for system in self.each_bundle():
            with self.subTest(system):
                self.assertIn("leading", self.holdfast("status", "--endpoint", f"https://{address}"))
        shutil.copy(kube.Authority(self.work / "other").certificate, self.bundle)
        self.assertIn("certificate", self.holdfast("status", "--endpoint", f"https://{address}", succeeds=False))

    def test_host_names_resolve_whatever_modules_the_host_configures(self):
        name = "kubernetes.default.svc"
        self.write("etc/nsswitch.conf", "hosts: resolve myhostname\n")
        self.write("etc/resolv.conf", f"nameserver {self.name_server()}\n")
        self.assertIn("my-app", verdicts(self.orphans(*self.kubeconfig(name))))
        self.write("etc/resolv.conf", "")
        self.write("etc/hosts", f"127.0.0.1 {name}\n")
        self.assertIn("my-app", verdicts(self.orphans(*self.kubeconfig(name))))

    def name_server(self):
        """Starts a DNS server that resolves every name to 127.0.0.1, and returns its address."""
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.addCleanup(server.close)
        server.bind(("127.0.53.53", 53))

        def serve():
            while True:
                query, client = server.recvfrom(512)
                question = query[12:query.index(b"\0", 12) + 5]
                record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1" if question.endswith(b"\0\1\0\1") else b""
                server.sendto(query[:2] + b"\x81\x80\0\1\0" + bytes([bool(record)]) + bytes(4) + question + record, client)
        threading.Thread(target=serve, daemon=True).start()
        return server.getsockname()[0]

    def test_orphans_list_on_zookeeper_with_and_without_tls(self):
        authority, tls_port = kube.Authority(self.work / "pki"), free_port()
        server = ZooKeeper(self.work, java_flags=QUICK, settings="\n".join(secure_zookeeper.tls_lines(authority, tls_port)))
        self.addCleanup(server.stop)
        server.start()
        with Client(server.port) as client:
            for path, data in [("/flink", b""), *Leftovers(world.storage, "my-app").znodes()]:
                client.create(path, data)
        settings = secure_zookeeper.tls_settings(authority, *authority.sign("client", "/CN=client"))
        self.write("tls.yaml", "".join(f"{name}: {self.put(path)}\n" for name, path in settings.items()))
        self.put(world.storage.folder)
        self.write("etc/hosts", "127.0.0.1 zookeeper\n")
        for access in ((f"127.0.0.1:{server.port}",), (f"zookeeper:{tls_port}", "--config", "/tls.yaml")):
            with self.subTest(access):
                self.assertEqual(verdicts(self.orphans("--zookeeper", *access, "--standalone", "--min-age", "1s", "--wait")), ORPHAN)
