"""The parts of a fleet benchmark: replicas of holdfastd on the synthetic S3 server, and simulated clusters (fleet_clients/)."""
from __future__ import annotations

import contextlib
import datetime
import http.client
import json
import os
import re
import ssl
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from tests.gc.test_gc_cli import metadata
from tests.lib import family, flink_ha, programs, recovery_files
from tests.lib.failure import require, wait_until
from tests.lib.paths import BUILD
from tests.lib.ports import free_port
from tests.lib.process import Process
from tests.lib.zookeeper import ZooKeeper

HOLDFASTD = BUILD / "daemon" / "holdfastd"
ADMIN_TOKEN = "token-of-the-administrator"
#: What the daemon reserves for a cluster with two JobManagers and two TaskManagers: its connections, and a probe for each JobManager.
DESCRIPTORS = {"plugin": 10, "zookeeper": 6}
#: After a takeover, the new leader relays about half of the ZooKeeper clients to itself, with two more descriptors for each.
DESCRIPTORS_WITH_REPLICAS = {"plugin": 10, "zookeeper": 10}
#: The connections of such a cluster that the clients count as connected.
STREAMS = {"plugin": 6, "zookeeper": 4}
CLUSTERS_PER_PROCESS = 400
#: The clusters that start at the same time, in each mode. The clients share the machine with the daemon, and a faster start overloads it.
STARTING = {"store": 200, "watch": 200, "run": 40}
NO_BACKGROUND_WORK = {"observe.known": "false", "orphans.zookeeper.quorum": "", "gc.policy": "off", "verify.interval": "0"}

Statistics = dict[str, float]


def cluster_name(protocol: str, number: int) -> str:
    """As fleet_clients/main.go names it."""
    return f"team{number % 50}/c{number:06}" if protocol == "plugin" else f"default/c{number:06}"


def job_id(number: int) -> str:
    return f"{number + 1:016x}{1:016x}"


def _write_templates(directory: Path) -> None:
    """With the values that fleet_clients/files.go replaces."""
    job, number, storage = "0123456789abcdef" * 2, 1000001, "s3://flink/ha/c999999"
    graph, completed = recovery_files.graph(job), recovery_files.completed(job, number, f"s3://flink/cp/{job}/chk-{number}")
    for name, data in {"graph": graph, "graph-handle": flink_ha.handle(f"{storage}/submittedJobGraph00000{number}", len(graph)), "metadata": metadata(number),
                       "completed": completed, "completed-handle": flink_ha.handle(f"{storage}/completedCheckpoint00000{number}", len(completed))}.items():
        (directory / name).write_bytes(data)


@contextlib.contextmanager
def _cgroup() -> Iterator[Path]:
    """Yields a new cgroup, of version 1 or 2."""
    top = Path("/sys/fs/cgroup")
    is_unified = (top / "cgroup.controllers").exists()
    require(os.access(top if is_unified else top / "cpu", os.W_OK), "a CPU limit needs write access to /sys/fs/cgroup. Run the benchmark as root.")
    group = Path(tempfile.mkdtemp(prefix="holdfast-bench-", dir=top if is_unified else top / "cpu"))
    try:
        yield group
    finally:
        group.rmdir()


def _limit_cpu(group: Path, cores: float) -> None:
    """As a container's CPU limit."""
    period = 100_000
    if (group / "cpu.max").exists():
        (group / "cpu.max").write_text(f"{int(cores * period)} {period}")
    else:
        (group / "cpu.cfs_quota_us").write_text(str(int(cores * period)))


class Clients:
    """Simulated clusters, in several processes because of the descriptor limit."""

    def __init__(self, processes: list[subprocess.Popen[str]], count: int) -> None:
        self.processes, self.count = processes, count

    def statistics(self, reset: bool = False) -> Statistics:
        sums: Statistics = defaultdict(float)
        commits: list[float] = []
        for process in self.processes:
            assert process.stdin is not None and process.stdout is not None
            print("reset" * reset, file=process.stdin, flush=True)
            line = process.stdout.readline()
            require(bool(line), "the simulated clusters have exited")
            reported = json.loads(line)
            commits += reported["commit_ms"] or []
            for name, number in reported["numbers"].items():
                sums[name] += number
        if commits:
            commits.sort()
            sums |= {"commits": len(commits), "commit_p50_ms": commits[len(commits) // 2], "commit_p99_ms": commits[len(commits) * 99 // 100]}
        return sums

    def total(self, prefix: str) -> int:
        return int(sum(value for name, value in self.statistics().items() if name.startswith(prefix)))

    def wait_started(self) -> int:
        """Returns the number of clusters that the daemon has rejected."""
        def have_started() -> bool:
            seen = self.statistics()
            require(not any(name.startswith("expired_") for name in seen), f"sessions have expired during the setup: {dict(seen)}")
            return seen["started"] + seen["rejected"] == self.count

        wait_until(have_started, 600, lambda: f"the clusters to start: {dict(self.statistics())}", 0.2)
        return self.total("rejected")

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
        while self.processes:
            self.processes.pop().communicate()


class Replica:
    def __init__(self, work: Path, name: str, host: str, wrapper: list[str], tls: ssl.SSLContext | None) -> None:
        self.name, self.host, self.wrapper, self.tls = name, host, wrapper, tls
        self.port = free_port()
        self.config, self.log = work / f"{name}.yaml", work / f"{name}.log"
        self.process = Process(name, [], self.log)

    def start(self, program: Path, settings: Mapping[str, str]) -> None:
        self.config.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items()))
        self.config.chmod(0o600)
        self.log.unlink(missing_ok=True)
        self.process = Process(self.name, [*self.wrapper, program, "--config", self.config], self.log).start()

    def serving_since(self) -> float | None:
        """When this process began to lead. The log shows it without a request that would compete with the clients."""
        found = re.search(r"^ts=(\S+) .*\bdaemon\.serving\b", self.log.read_text("utf-8", "replace"), re.M) if self.process.alive() else None
        return datetime.datetime.fromisoformat(found[1]).timestamp() if found else None

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPSConnection(self.host, self.port, timeout=30, context=self.tls) if self.tls else http.client.HTTPConnection(self.host, self.port, timeout=30)

    def get(self, path: str, connection: http.client.HTTPConnection | None = None) -> tuple[int, bytes]:
        """Status 0: no response."""
        used = connection or self.connect()
        try:
            used.request("GET", path, headers={"Authorization": f"Bearer {ADMIN_TOKEN}"} if self.tls else {})
            response = used.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            return 0, str(error).encode()
        finally:
            if not connection:
                used.close()

    def total(self, metric: str) -> float:
        """The sum of the series whose names contain the text."""
        status, text = self.get("/metrics")
        require(status == 200, f"GET /metrics returned {status}: {text[:200]!r}")
        values = [float(line.rpartition(" ")[2]) for line in text.decode().splitlines() if metric in line and line[0] != "#"]
        require(bool(values), f"/metrics has no {metric}")
        return sum(values)

    def loop_seconds(self) -> float:
        """The CPU time of the event loop."""
        return int(Path(f"/proc/{self.process.pid}/schedstat").read_text().split()[0]) / 1e9

    def cpu_seconds(self) -> float:
        """With the task processes."""
        stats = [Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in family.members(self.process.pid)]
        return sum(int(ticks) for fields in stats for ticks in fields[11:15]) / os.sysconf("SC_CLK_TCK")

    def memory_mib(self, field: str = "VmRSS") -> float:
        return family.mib(self.process.pid, field)


class Site:
    """With `tokens`, the replicas use TLS with an ECDSA key, and that many clusters have a token of their own."""

    def __init__(self, cleanup: contextlib.ExitStack, protocol: str, *, replicas: int = 1, tokens: int = 0, cores: float = 0, descriptors: int = 0,
                 program: Path = HOLDFASTD) -> None:
        self.protocol, self.program, self._cleanup = protocol, program, cleanup
        self.work = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-fleet-")))
        _write_templates(self.work)
        bucket = cleanup.enter_context(subprocess.Popen([programs.synthetic_s3()], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert bucket.stdout is not None
        self._bucket_port = int(bucket.stdout.readline())
        self.settings = {"store": "s3://state/holdfast", "s3.endpoint": f"http://127.0.0.1:{self._bucket_port}", "s3.region": "us-east-1", "s3.credentials": "static",
                         "s3.path.style.access": "true", "s3.access-key": "key", "s3.secret-key": "secret"}
        self._more_settings: Mapping[str, str] = {}
        self._tls = self._secure(tokens) if tokens else None
        if replicas > 1:
            election = ZooKeeper(self.work)
            cleanup.callback(election.stop)
            self.settings |= {"election": "zookeeper", "election.zookeeper.quorum": f"127.0.0.1:{election.start().port}"}
        self.replicas, self._cores, self._cgroups = [], cores, []
        self._zookeeper_port = free_port()  # standbys relay to the same port on the leader's host
        for number in range(replicas):
            wrapper = ["prlimit", f"--nofile={descriptors}"] if descriptors else []
            if cores:
                self._cgroups.append(cleanup.enter_context(_cgroup()))
                _limit_cpu(self._cgroups[-1], cores)
                wrapper += ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(self._cgroups[-1] / "cgroup.procs")]
            self.replicas.append(Replica(self.work, f"replica-{number}", f"127.0.0.{number + 1}", wrapper, self._tls))
        cleanup.callback(self.stop)

    def _secure(self, tokens: int) -> ssl.SSLContext:
        certificate, key, access = self.work / "tls.crt", self.work / "tls.key", self.work / "access"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key, "-out", certificate,
                        "-days", "30", "-subj", "/CN=holdfast", "-addext", "subjectAltName=IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3"], check=True, capture_output=True)
        rules = (f"c{number:06} jobmanager {cluster_name(self.protocol, number)} token token-of-cluster-c{number:06}\n" for number in range(tokens))
        access.write_text(f"admin admin * token {ADMIN_TOKEN}\n" + "".join(rules))
        access.chmod(0o600)
        self.settings |= {"listen.tls.certificate-file": str(certificate), "listen.tls.key-file": str(key), "security.access-file": str(access)}
        if self.protocol == "zookeeper":
            self.settings |= {"door.tls": "true", "door.credentials": "true"}
        return ssl.create_default_context(cafile=certificate)

    @contextlib.contextmanager
    def whole_cores(self) -> Iterator[None]:
        """Lifts the CPU limit, for a setup that is not measured."""
        for group in self._cgroups:
            _limit_cpu(group, 1)
        yield
        for group in self._cgroups:
            _limit_cpu(group, self._cores)

    def bucket(self, path: str) -> Any:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self._bucket_port, timeout=60)) as connection:
            connection.request("GET", path)
            return json.load(connection.getresponse())

    def start_replica(self, replica: Replica) -> None:
        endpoint = {"door.listen": f"{replica.host}:{self._zookeeper_port}"} if self.protocol == "zookeeper" else {}
        replica.start(self.program, {**self.settings, **self._more_settings, **endpoint, "listen": f"{replica.host}:{replica.port}", "replica.name": replica.name,
                                     "gc.state-dir": str(self.work / f"{replica.name}-gc")})

    def start(self, settings: Mapping[str, str] | None = None) -> Replica:
        """Starts all replicas, and returns the leader. The settings replace those of the previous start."""
        self.stop()
        self._more_settings = settings or {}
        for replica in self.replicas:
            self.start_replica(replica)
        return self.wait_leader()

    def wait_leader(self) -> Replica:
        def find() -> Replica | None:
            require(any(each.process.alive() for each in self.replicas), f"holdfastd has exited: {self.replicas[0].log.read_text()[-500:]}")
            return next((each for each in self.replicas if each.serving_since()), None)
        leader: Replica = wait_until(find, 180, "a replica to lead", 0.1)
        return leader

    def stop(self) -> None:
        for replica in self.replicas:
            if replica.process.alive():
                replica.process.kill()

    def clients(self, mode: str, count: int, first: int = 0, **options: object) -> Clients:
        endpoints = ",".join(f"{each.host}:{self._zookeeper_port if self.protocol == 'zookeeper' else each.port}" for each in self.replicas)
        options = {"mode": mode, "protocol": self.protocol, "endpoints": endpoints, "bucket": self._bucket_port, "templates": self.work,
                   "secure": self._tls is not None, **options}
        started, share = Clients([], count), CLUSTERS_PER_PROCESS if mode == "run" else max(count, 1)
        self._cleanup.callback(started.stop)
        for done in range(0, count, share):
            given: dict[str, object] = {**options, "first": first + done, "count": min(share, count - done), "starting": max(1, STARTING[mode] * share // max(share, count))}
            started.processes.append(subprocess.Popen(["chrt", "--idle", "0", programs.fleet_clients(), *(f"-{name}={value}" for name, value in given.items())],
                                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={"GOGC": "400", "GOMAXPROCS": "1", "PATH": os.environ["PATH"]}))
        return started

    def store(self, first: int, count: int) -> None:
        """Stores the state of suspended clusters before the replicas start. One daemon without TLS does that fastest."""
        replica, plain = self.replicas[0], {key: value for key, value in self.settings.items() if key.startswith(("store", "s3."))}
        address = f"{replica.host}:{self._zookeeper_port if self.protocol == 'zookeeper' else replica.port}"
        endpoint = {"door.listen": address} if self.protocol == "zookeeper" else {}
        replica.start(self.program, {**plain, **NO_BACKGROUND_WORK, **endpoint, "listen": f"{replica.host}:{replica.port}", "store.batch-interval": "0"})
        self.wait_leader()
        clients = self.clients("store", count, first, secure=False, endpoints=address)
        require(not clients.wait_started(), f"the daemon has rejected clusters: {dict(clients.statistics())}")
        clients.stop()
        replica.process.stop()

    def run(self, count: int, **options: object) -> Clients:
        clients = self.clients("run", count, 0, **options)
        require(not clients.wait_started(), f"the daemon has rejected clusters: {dict(clients.statistics())}")
        self.wait_connected(clients)
        return clients

    def wait_connected_or_expired(self, clients: Clients) -> None:
        wait_until(lambda: clients.total("expired_") or clients.total("connected_") >= STREAMS[self.protocol] * clients.count, 90,
                   lambda: f"all clients to connect: {dict(clients.statistics())}", 0.2)

    def wait_connected(self, clients: Clients) -> None:
        self.wait_connected_or_expired(clients)
        require(not clients.total("expired_"), f"sessions have expired: {dict(clients.statistics())}")


def observe(leader: Replica, clients: Clients, seconds: float) -> Statistics:
    """The clients' statistics and the leader's load in the next seconds."""
    clients.statistics(reset=True)
    cpu = leader.cpu_seconds()
    time.sleep(seconds)
    return clients.statistics(reset=True) | {"cores": (leader.cpu_seconds() - cpu) / seconds}
