"""One temporary directory with everything that the programs under test can reach: storage, a daemon and Flink's own HA stores."""
from __future__ import annotations

import contextlib
import os
import re
import shutil
import tempfile
from collections.abc import Iterator, Mapping, Sequence

from tests.deletion import programs
from tests.deletion.bucket_store import BucketStore
from tests.deletion.clock import Clock
from tests.deletion.daemon import Daemon
from tests.deletion.fork_server import ForkServer
from tests.deletion.kubernetes_ha import KubernetesHa
from tests.deletion.programs import Command, Fault, Result
from tests.deletion.replicas import Replicas
from tests.deletion.storage import Storage
from tests.deletion.webhdfs import WebHdfs
from tests.deletion.zookeeper_ha import ZooKeeperHa
from tests.lib.failure import require
from tests.lib.fake_s3 import FakeS3
from tests.lib.paths import IN_MEMORY
from tests.lib.ports import free_port

#: The commands that ask for confirmation.
_CONFIRMING = ("gc run", "gc purge", "checkpoints delete", "orphans clean", "import", "repair", "undo", "clusters adopt", "clusters discard", "store copy",
               "clusters delete", "jobs delete")
#: The commands that need --config to read HA files in a bucket. The others use the AWS variables.
_CONFIGURED = ("gc", "import", "export", "repair", "undo", "orphans", "usage")
#: This user's environment does not name the daemon.
CRON = "cron"


class Sandbox:
    """Call reset() before each test. The servers that are not under test keep running in between."""

    def __init__(self, forks: bool = False) -> None:
        """With `forks`, run() uses a fork server, and must not be called while another run() is in progress."""
        for program in (programs.HOLDFAST, programs.HOLDFASTD, programs.SHIM):
            require(os.path.exists(program), f"{program} is missing. Build the targets holdfast, holdfastd and deletion_shim.")
        with contextlib.ExitStack() as cleanup:
            self._top = os.path.realpath(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-deletion-", dir=IN_MEMORY)))
            self.work = f"{self._top}/w"
            os.mkdir(self.work)
            self.clock = Clock(f"{self._top}/control")
            self.storage = Storage(self.work, self.clock)
            cleanup.callback(self.storage.tree.close)
            self.bucket = cleanup.enter_context(FakeS3(BucketStore(self.storage)))
            self.hdfs = WebHdfs(self.storage)
            cleanup.callback(self.hdfs.server.close)
            self.kubernetes = KubernetesHa(self.storage)
            cleanup.callback(self.kubernetes.api.server.close)
            self.kubeconfig = f"{self._top}/kubeconfig"
            with open(self.kubeconfig, "w", encoding="utf-8") as file:
                file.write(self.kubernetes.api.kubeconfig())
            self._storage_settings = {"s3.endpoint": self.bucket.endpoint, "s3.path.style.access": "true",
                                      "s3.credentials": "static", "s3.access-key": "key", "s3.secret-key": "secret", "hdfs.namenodes": self.hdfs.server.url}
            self._storage_config = f"{self._top}/storage.yaml"
            with open(os.open(self._storage_config, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
                file.writelines(f"{key}: {value}\n" for key, value in self._storage_settings.items())
            port = free_port()
            # Every default of the programs (daemon, API server, S3 endpoint, credentials) resolves to this sandbox.
            self._isolation = {
                "PATH": os.defpath, "HOME": f"{self.work}/home", "KUBECONFIG": self.kubeconfig, "HOLDFAST_ENDPOINT": f"http://127.0.0.1:{port}",
                "AWS_ENDPOINT_URL": self.bucket.endpoint, "AWS_REGION": "us-east-1", "AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret",
                "AWS_EC2_METADATA_DISABLED": "true", "ALIBABA_CLOUD_ECS_METADATA_DISABLED": "true"}
            self._environment = {**self._isolation, "LD_PRELOAD": programs.SHIM, "SHIM_CONTROL": self.clock.path}
            self._zookeeper_port, self._door_port = self._start_zookeeper(cleanup), free_port()
            self.zookeeper = ZooKeeperHa(self.storage)
            cleanup.callback(self.zookeeper.close)
            self.daemon = Daemon(self.work, port, self.clock, self._environment, self.storage.path_of)
            self.replicas = Replicas(self.daemon, self.kubernetes.api, self.kubeconfig, self.clock, self._environment)
            cleanup.callback(self.replicas.kill)
            self._fork_server = cleanup.enter_context(contextlib.closing(ForkServer(self._environment, self._top))) if forks else None
            self._cleanup = cleanup.pop_all()

    def _start_zookeeper(self, cleanup: contextlib.ExitStack) -> int:
        """A second holdfastd serves as the external ZooKeeper, on the real clock and with its own maintenance disabled."""
        port, client_port, log = free_port(), free_port(), f"{self._top}/zookeeper.log"
        process = programs.start_daemon({
            "store": "memory:", "listen": f"127.0.0.1:{port}", "door.listen": f"127.0.0.1:{client_port}", "door.flink-fence": "false",
            "door.session-timeout-max": "1d", "gc.policy": "off", "observe.known": "false", "orphans.zookeeper.quorum": "",
            "verify.interval": "0"}, self._isolation, log)
        cleanup.callback(process.wait)
        cleanup.callback(process.kill)
        programs.connect_when_ready(process, port, log).close()
        #: The options of a user who believes that a job has ended, and whose daemon knows no job.
        self.uninformed = ("--ended", "--endpoint", f"http://127.0.0.1:{port}")
        return int(client_port)

    def close(self) -> None:
        self._cleanup.close()

    def plant(self, mutant: str) -> None:
        """From the next reset() on, the programs under test have this defect. With "", they are the mutant builds without a defect."""
        for program in (programs.MUTANT_HOLDFAST, programs.MUTANT_HOLDFASTD):
            require(os.path.exists(program), f"{program} is missing. Build the targets mutant_holdfast, mutant_holdfastd and mutant_catalog_roots.")
        self._environment["HF_MUTANT"] = mutant

    def reset(self, settings: Mapping[str, str] | None = None, in_bucket: bool = False, door: bool = False, in_hdfs: bool = False, replicas: int = 1) -> None:
        """Empties all stores and starts a new daemon with these settings. With `door`, Flink's ZooKeeper is that daemon."""
        self.replicas.kill()
        shutil.rmtree(self.work)
        os.makedirs(f"{self.work}/home")
        self.clock.reset()
        self.storage.reset("s3" if in_bucket else "hdfs" if in_hdfs else "file")
        self.kubernetes.api.resources.clear()
        self.kubernetes.api.server.after_request = self.bucket.server.after_request = self.hdfs.server.after_request = None
        self.bucket.server.before_request = None
        endpoint = {"door.listen": self.quorum(door), "door.flink-fence": "false", "door.session-timeout-max": "1d", "orphans.zookeeper.quorum": ""} if door else {}
        self.replicas.start(replicas, {"store": f"file://{self.work}/store", "gc.state-dir": self.state_directory("daemon"), **self._storage_settings, **endpoint,
                                       **(settings or {})})
        self.zookeeper.reset(self._door_port if door else self._zookeeper_port)
        if in_bucket:
            # A bucket truncates times to seconds. Without this step, a new file would usually appear older than the daemon's start, but not always.
            self.clock.advance(wall=1)

    def restart_daemon(self, changed_settings: Mapping[str, str] | None = None) -> None:
        self.replicas.kill()
        self.replicas.start(len(self.replicas.ports), {**self.daemon.settings, **(changed_settings or {})})
        if "door.listen" in self.daemon.settings:
            self.zookeeper.reconnect()

    def reconfigure_daemon(self, changed_settings: Mapping[str, str]) -> None:
        """As restart_daemon(), but a daemon without a retention first records its use, so that a jump of the clock is no outage."""
        if "usage.interval" not in self.daemon.settings:
            self.daemon.record_use()
        self.restart_daemon(changed_settings)

    def quorum(self, door: bool) -> str:
        return f"127.0.0.1:{self._door_port if door else self._zookeeper_port}"

    def state_directory(self, user: str) -> str:
        """The default of --state-dir for this user."""
        return f"{self.work}/state/{user}/holdfast"

    def environment(self) -> dict[str, str]:
        """A copy of the variables that the programs under test get."""
        return dict(self._environment)

    def _invocation(self, arguments: Sequence[str], fault: Fault | None, user: str, confirm: bool) -> tuple[Sequence[str], dict[str, str]]:
        if confirm and " ".join(arguments).startswith(_CONFIRMING) and "--dry-run" not in arguments:
            arguments = [*arguments, "--yes"]
        if self.storage.is_remote and arguments[0] in _CONFIGURED + ("checkpoints", "prune") * (self.storage.scheme == "hdfs"):
            arguments = [*arguments, "--config", self._storage_config]
        inherited = {name: value for name, value in self._environment.items() if (user, name) != (CRON, "HOLDFAST_ENDPOINT")}
        return arguments, {**inherited, "XDG_STATE_HOME": os.path.dirname(self.state_directory(user)), **(fault.environment() if fault else {})}

    def start(self, arguments: Sequence[str], fault: Fault | None = None, user: str = "alice", confirm: bool = True) -> Command:
        return Command(*self._invocation(arguments, fault, user, confirm), self._top)

    def run(self, arguments: Sequence[str], fault: Fault | None = None, user: str = "alice", confirm: bool = True) -> Result:
        invocation = self._invocation(arguments, fault, user, confirm)
        result = self._fork_server.run(*invocation) if self._fork_server else Command(*invocation, self._top).wait()
        self.invalidate()
        return result

    @contextlib.contextmanager
    def impatient_commands(self) -> Iterator[None]:
        """A command that waits for a paused process gives up after a fraction of its timeout."""
        self._environment["SHIM_IMPATIENT"] = "1"
        try:
            yield
        finally:
            del self._environment["SHIM_IMPATIENT"]

    def invalidate(self) -> None:
        """Call after a program under test has run."""
        self.daemon.invalidate()
        self.zookeeper.invalidate()

    def abbreviate(self, text: str) -> str:
        """Shortens the working directory, UUIDs and job IDs."""
        text = re.sub(r"\b([0-9a-f]{4})[0-9a-f]{4}(-[0-9a-f]+){4}", r"\1", text.replace(self.work, "$W"))
        return re.sub(r"(?<![0-9a-f])([0-9a-f]{4})[0-9a-f]{28}\b", r"\1", text)
