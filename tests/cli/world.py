"""The servers that `holdfast` works with, and runs of `holdfast` that each start from the same state.

holdfastd requires TLS, a client certificate and a token, so that each connection option matters. The environment of a run names
only these servers: no default address is ever contacted.
"""
import contextlib
import difflib
import fcntl
import json
import os
import pty
import re
import select
import shlex
import signal
import socket
import ssl
import struct
import subprocess
import termios
import time
from pathlib import Path
from typing import NamedTuple

from tests.cli import places
from tests.lib import kube, messages
from tests.lib.ports import free_port
from tests.lib.s3 import S3
from tests.lib.zookeeper import QUICK, ZooKeeper
from tests.observed.fake_jobmanager import FakeJobManager
from tests.rpc.harness import BOUND_S, CLI, Daemon

TOKEN = "the-token-of-the-administrator"
UNUSED = re.compile(rf"(?m)^holdfast: .*' {messages.UNUSED_OPTION} .*\n")

# What differs between two runs of the same command line.
_VOLATILE = [(re.compile(pattern), token) for pattern, token in (
    (r"\d{8}T\d{6}(\.\d+)?Z[-\w]*", "ID"),
    (r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d)?[.\d]*Z?", "DATE"),
    (r"\d+ \w{3} \d{4} \d\d:\d\d UTC", "DATE"),
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UUID"),
    (r"\b(?!0{20})[0-9a-f]{32,}\b|(?:(?<=Checkpoint)|(?<=Plan))[0-9a-f]{12}", "HEX"),
    (r'(_ms|_us|[rR]evision|epoch|[vV]ersion|fence|zxid|/lock)\\?"?:? *\\?"?\d+', r"\1 N"),
    (r"\b(\d+(\.\d+)? ?(ms|us|s|min|m|h|d))+\b", "TIME"),
    (r"[0-9a-f]{16}-[0-9a-f]{16}", "EPOCH"),
    (r"\b\d+@\d{13}\b", "ZXID@TIME"),
    (r"(?<=files/)[0-9a-f]{12}(?=-)", "TAG"),
    (r"\d+(?= inodes are free| of \d+ MiB are free)", "N"),
    (r" +", " "))]


def normalised(text):
    for pattern, token in _VOLATILE:
        text = pattern.sub(token, text)
    return text


class Outcome(NamedTuple):
    line: str
    code: int | None  # None: the command was still running and was stopped
    out: str
    err: str
    changes: list[str]
    asked_flink: bool
    seconds: float

    def essence(self):
        """What two runs of a command line have in common. Warnings about unused options are not part of it."""
        return [f"exit code {self.code}", f"asked Flink: {self.asked_flink}", *normalised(self.out).splitlines(), "stderr:",
                *normalised(UNUSED.sub("", self.err)).splitlines(), "changes:", *sorted(normalised("\n".join(self.changes)).splitlines())]

    def difference(self, other):
        """Empty if the outcomes have the same essence."""
        return "\n".join(difflib.unified_diff(other.essence(), self.essence(), other.line, self.line, n=0, lineterm=""))

    def __str__(self):
        changes = "".join(f"  changed {change[:160]!r}\n" for change in self.changes[:12])
        return f"$ holdfast {self.line}\n{self.out[:1200]}{self.err[:1200]}\n{changes}exit code {self.code}"


class World:
    def __init__(self, work):
        self.work = Path(work)
        self.dir = self.work / "files"  # the working directory, with HOME and TMPDIR below it
        self.exits = contextlib.ExitStack()
        self.names = {}  # the values of {NAME} in command lines
        self.places = []
        self.kube, self.s3 = kube.Kube(work), S3(work)
        self.zookeeper = ZooKeeper(work, java_flags=QUICK, settings=f"maxSessionTimeout={places.SESSION_MS}\n")
        self.flink, self.inbox = FakeJobManager(), places.Inbox()
        self.daemon = self.notifier = self.environment = None

    def start(self):
        self.exits.callback(self.flink.close)
        self.exits.callback(self.inbox.close)
        for server in (self.kube, self.zookeeper, self.s3):
            self.exits.callback(server.stop)
            server.start()
        refusing = self.exits.enter_context(socket.socket())
        refusing.bind(("127.0.0.1", 0))  # reserves a port on which nothing listens
        self.names.update(dir=self.dir, etc=self.work / "etc", zookeeper=f"127.0.0.1:{self.zookeeper.port}", s3=f"s3://{self.s3.bucket}",
                          refusing=f"127.0.0.1:{refusing.getsockname()[1]}")
        self._start_daemons()
        self._configure_cli()

    def stop(self):
        self.exits.close()

    def etc(self, name, content):
        """Writes a file that no command changes. A dict is written as JSON, which is YAML too."""
        path = self.work / "etc" / name
        path.write_text(content if isinstance(content, str) else json.dumps(content), "utf-8")
        path.chmod(0o600)
        return str(path)

    def _start_daemons(self):
        """A daemon with notification channels writes in the background, so a second daemon has the channels."""
        authority, other = kube.Authority(self.work / "etc", "ca"), kube.Authority(self.work / "etc", "other-ca")
        certificate, key = authority.sign("server", "/CN=holdfastd", "IP:127.0.0.1")
        other.sign("other", "/CN=other")
        tls = ssl.create_default_context(cafile=str(authority.certificate))
        tls.load_cert_chain(*authority.sign("client", "/CN=client"))

        def start(name, settings):
            daemon = Daemon(str(self.work / name), **{
                "listen": f"127.0.0.1:{free_port()}", "listen.tls.certificate-file": certificate, "listen.tls.key-file": key,
                "listen.tls.client-ca-file": authority.certificate, "listen.tls.client-certificate-required": "true",
                "security.access-file": self.etc("access", f"ops admin * token {TOKEN}\n"), **settings})
            daemon.tls, daemon.headers = tls, {"Authorization": f"Bearer {TOKEN}"}
            self.exits.callback(daemon.remove)
            self.names[name] = f"https://127.0.0.1:{daemon.start().port}"
            return daemon
        self.daemon = start("daemon", {"session.ttl-max": "1d", "session.close-grace": "0", "session.proof-of-death": "false",
                                       "gc.policy": "off", "alerts.patience": "0", "verify.interval": "0"})
        self.notifier = start("notifier", {f"alerts.{channel}.url-file": self.etc(channel, f"{self.inbox.url}/{channel}")
                                           for channel in ("webhook", "slack")})

    def _configure_cli(self):
        etc, contexts = self.work / "etc", self.dir / "home/.config/holdfast/contexts.yaml"
        contexts.parent.mkdir(parents=True)
        (self.dir / "tmp").mkdir()
        contexts.write_text(json.dumps({"current": "prod", "contexts": {
            "prod": {"endpoint": self.names["daemon"]}, "notifier": {"endpoint": self.names["notifier"]},
            "down": {"endpoint": f"https://{self.names['refusing']}", "namespace": "team"}}}), "utf-8")
        self.etc("other.token", "a-token-that-the-daemon-does-not-know")

        def kubeconfig(current):
            contexts = [{"name": each, "context": {"cluster": "c", "user": "u", "namespace": each}} for each in ("default", "team")]
            path = self.kube.kubeconfig(current, {"token": self.kube.tokens["admin"]}, contexts=contexts, **{"current-context": current})
            config = json.loads(path.read_text("utf-8"))
            config["clusters"].append({"name": "down", "cluster": {"server": f"https://{self.names['refusing']}"}})
            config["contexts"].append({"name": "down", "context": {"cluster": "down", "user": "u"}})
            return self.etc(f"{current}.kubeconfig", config)
        kubeconfig("team")
        kubeconfig("down")
        self.environment = {
            **{name: value for name, value in os.environ.items() if name == "PATH" or name.endswith("SAN_OPTIONS")},
            "HOME": str(self.dir / "home"), "TMPDIR": str(self.dir / "tmp"), "KUBECONFIG": kubeconfig("default"),
            "HOLDFAST_CA_FILE": str(etc / "ca.crt"), "HOLDFAST_CERT_FILE": str(etc / "client.crt"), "HOLDFAST_KEY_FILE": str(etc / "client.key"),
            "HOLDFAST_TOKEN_FILE": self.etc("token", TOKEN), "AWS_ENDPOINT_URL": self.s3.endpoint,
            "AWS_ACCESS_KEY_ID": self.s3.access_key, "AWS_SECRET_ACCESS_KEY": self.s3.secret_key,
            "AWS_EC2_METADATA_SERVICE_ENDPOINT": f"http://{self.names['refusing']}"}

    def keep(self):
        """Makes the present state the one from which every run starts."""
        self.places = [places.Directory(self.dir, self.work / "kept-files"), places.Directory(self.s3.work / "store" / self.s3.bucket, self.work / "kept-s3"),
                       places.Store(self.daemon, TOKEN, self.work / "kept-store"), places.Znodes(self.zookeeper.port),
                       places.ConfigMaps(self.kube), self.inbox]
        for place in self.places:
            place.keep()

    def revert(self):
        """Reverts all changes and returns them."""
        changes = []
        for place in self.places:
            if found := place.changes():
                changes += found
                place.reset()
        return changes

    @contextlib.contextmanager
    def paused(self):
        """No server responds."""
        processes = [self.daemon.process, self.notifier.process, *(server.process.child for server in (self.kube, self.zookeeper, self.s3))]
        for process in processes:
            process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            for process in processes:
                process.send_signal(signal.SIGCONT)

    def split(self, line):
        return [word.format(**self.names) for word in shlex.split(line)]

    def execute(self, arguments, stdin=subprocess.DEVNULL, limit=BOUND_S, linger=None):
        """Runs the command and leaves its changes in place. It is stopped after `limit` seconds, or `linger` seconds after its first
        output."""
        self.flink.asked.clear()
        began = time.monotonic()
        with subprocess.Popen([CLI, *arguments], stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, cwd=self.dir,
                              env=self.environment, text=True, errors="replace") as process:
            try:
                if linger is not None:
                    select.select([process.stdout, process.stderr], [], [], limit)
                out, err = process.communicate(timeout=linger or limit)
                code = process.returncode
            except subprocess.TimeoutExpired:
                process.kill()
                (out, err), code = process.communicate(), None
        return Outcome(shlex.join(arguments), code, out, err, [], bool(self.flink.asked), time.monotonic() - began)

    def on_narrow_terminal(self, arguments):
        """What the command prints on a terminal with 20 columns."""
        screen, terminal = pty.openpty()
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 24, 20, 0, 0))
        with subprocess.Popen([CLI, *arguments], stdin=subprocess.DEVNULL, stdout=terminal, stderr=subprocess.DEVNULL, cwd=self.dir, env=self.environment):
            os.close(terminal)
            shown = b""
            with contextlib.suppress(OSError):  # Linux reports the end of a terminal as an error
                while piece := os.read(screen, 65536):
                    shown += piece
        os.close(screen)
        self.revert()
        return shown.decode(errors="replace")

    def run(self, arguments, during=contextlib.nullcontext, **options):
        """Runs the command inside the context `during`, and reverts its changes."""
        with during():
            outcome = self.execute(arguments, **options)
        return outcome._replace(changes=self.revert())
