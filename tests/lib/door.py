"""holdfastd in front of ZooKeeper servers, and the Flink options that use it there."""
import re
import subprocess

from tests.lib.failure import Failure, wait_until
from tests.lib.holdfastd import Holdfastd
from tests.lib.paths import BUILD
from tests.lib.ports import free_port
from tests.lib.replicas import Replicas
from tests.lib.zookeeper import QUICK, Ensemble, ZooKeeper, ZooKeeperEnsemble, four_letters
from tests.lib.zookeeper_client import Client


class Door(Holdfastd):
    """One replica that passes ZooKeeper clients on to `upstream`, host:port,...; without one it serves them itself."""

    def __init__(self, work, upstream=None, name="door", settings=None):
        self.door_port = free_port()
        super().__init__(work / name, settings={"door.listen": f"127.0.0.1:{self.door_port}",
                                                **({"door.upstream": upstream} if upstream else {}), **(settings or {})})

    def wait_serves(self):
        wait_until(lambda: "Mode:" in four_letters(self.door_port, "srvr"), 60, "holdfastd to serve ZooKeeper clients", poll=0.01)

    def log_text(self):
        return (self.work / "holdfastd.log").read_text(errors="replace")

    def metric(self, line):
        """The value of one line of /metrics, named with its labels."""
        for one in self.call("GET", "/metrics")[1].splitlines():
            name, _, value = one.rpartition(" ")
            if name == line:
                return float(value)
        return None


class SecuredDoor(Door):
    """One that asks for credentials, so that it is known by its log alone that it is there."""

    def wait_ready(self, timeout=120):
        def listens():
            self.process.require_alive()
            return "event=door.listening" in self.log_text()
        wait_until(listens, timeout, "holdfastd to serve ZooKeeper clients", poll=0.01)


#: Of each Flink that speaks to holdfastd as if that was its ZooKeeper.
_OPTIONS = {"high-availability.zookeeper.client.tolerate-suspended-connections": "true",
            # On a busy machine a task is deployed later than 10 s after its slot was asked for, and would start anew.
            "taskmanager.slot.timeout": "60 s"}


class HoldfastAsZooKeeper(ZooKeeper):
    """What an unmodified Flink uses, with holdfastd in the place of the ensemble."""

    refused = r"KeeperErrorCode = (?:NoAuth|SystemError)|not able to determine whether the metadata"

    def __init__(self, work, session_ms=40000):
        super().__init__(work, session_ms)
        self.door = Door(self.work.parent)
        self.port = self.door.door_port

    def start(self):
        self.door.start()
        self.process = self.door.process
        self.wait_ready()
        return self

    def wait_ready(self):
        self.door.wait_serves()

    def cli(self):
        return self.door.cli()

    def flink_options(self):
        return {**super().flink_options(), **_OPTIONS}

    def wait_standby(self, cluster):
        """Until two JobManagers stand in line."""
        def waiting():
            nodes = client.tree(f"/flink/{cluster}")
            return any(sum(path.startswith(f"/flink/{cluster}/{latch}/") for path in nodes) >= 2
                       for latch in ("leader/latch", "leader/dispatcher/latch", "leaderlatch/dispatcher_lock"))  # since Flink 1.15, 1.14, before
        with Client(self.port) as client:
            wait_until(waiting, 180, "a standby's node")

    def numbers(self, cluster, job):
        """Of a job's checkpoints, as a new leader would find them."""
        with Client(self.port) as client:
            found = (re.search(rf"/{job}(?:/checkpoints)?/(\d{{19}})$", path) for path in client.tree(f"/flink/{cluster}"))
        return sorted(int(match[1]) for match in found if match)

    def dispatcher(self, cluster):
        """Its address as TaskManagers and clients see it, with the number of its lead."""
        names = ("leader/dispatcher/connection_info", "leader/dispatcher_lock")  # the second one up to Flink 1.13
        with Client(self.port) as client:
            nodes = client.tree(f"/flink/{cluster}/leader")
        found = [nodes[path] for name in names for path in [f"/flink/{cluster}/{name}"] if path in nodes]
        if not found:
            raise Failure(f"no dispatcher is published: {sorted(nodes)}")
        return found[0]


class ReplicasAsZooKeeper(ZooKeeper):
    """The same with three replicas, of which Flink knows one, and with Flink's own defaults: each broken connection restarts its jobs."""

    def __init__(self, work, session_ms=40000):
        super().__init__(work, session_ms)
        self.ensemble = Ensemble(work, 1)  # for the election
        self.replicas = None

    def start(self):
        self.ensemble.start()
        self.replicas = Replicas(self.work.parent, 3, f"file://{self.work.parent}/store", {
            "election": "zookeeper", "election.zookeeper.quorum": self.ensemble.quorum, "election.zookeeper.session-timeout": "6s",
            "door.listen": f"{{host}}:{self.port}"}, hosts=3).start()
        self.wait_ready()
        return self

    @property
    def own(self):
        """The replica that Flink knows, at 127.0.0.1. It does not lead when Flink starts."""
        return self.replicas.all[0]

    def hand_over(self):
        """Until another one leads than Flink's own."""
        while self.replicas.wait_leader() is self.own:
            subprocess.run([BUILD / "cli" / "holdfast", "drill", "--yes", "--endpoint", f"http://{self.own.address}"], check=True,
                           stdout=subprocess.DEVNULL, timeout=120)

    def wait_ready(self):
        self.hand_over()
        wait_until(lambda: "Mode:" in four_letters(self.port, "srvr"), 60, "a standby to take clients")

    def require_alive(self):
        self.own.process.require_alive()

    def stop(self):
        if self.replicas:
            self.replicas.stop()
        self.ensemble.stop()

    def flink_options(self):
        return {**super().flink_options(), "taskmanager.slot.timeout": "60 s"}


class ZooKeeperWithDoor(ZooKeeperEnsemble):
    """What an unmodified Flink uses, with doors before it. Its sessions are as long as ZooKeeper allows by default."""

    def __init__(self, work, session_ms=40000, servers=3, doors=1):
        super().__init__(work, session_ms, count=servers, java_flags=QUICK, publish=True)
        self._count = doors
        self.doors = []

    def start(self):
        super().start()
        self.doors = [Door(self.work.parent, self.ensemble.quorum, f"door-{number + 1}") for number in range(self._count)]
        for door in self.doors:
            door.start()
        self.process = self.doors[0].process  # what a test kills of it
        return self

    def require_alive(self):
        super().require_alive()
        for door in self.doors:
            door.require_alive()

    def stop(self):
        for door in self.doors:
            door.stop()
        super().stop()

    @property
    def quorum(self):
        """For Flink: the doors."""
        return ",".join(f"127.0.0.1:{door.door_port}" for door in self.doors)

    def flink_options(self):
        return {**super().flink_options(), **_OPTIONS}

    def wait_ready(self):
        self.doors[0].wait_ready()
