"""ZooKeeper servers: an ensemble for elections, and one for Flink's own HA, which comparisons run against."""
import re
import socket
from pathlib import Path

from tests.lib import system
from tests.lib.failure import Failure, wait_until
from tests.lib.ports import free_port
from tests.lib.process import Process
from tests.lib.zookeeper_client import Client

#: A write that takes longer never comes, also where all cores are busy.
COMMIT_S = 15
_JAR = Path("/usr/share/java/zookeeper.jar")
_LOGGING = """log4j.rootLogger=${holdfast.log}, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d{ISO8601} %-5p [%t] %c{1} - %m%n
"""

# Elections are tested, not disks: a flush that takes seconds would be a server that is away. A kill loses nothing by it.
QUICK = ("-XX:TieredStopAtLevel=1", "-Dzookeeper.forceSync=no",
         # Servers that do not hear of each other's vote ask again after ever longer pauses, of up to a minute.
         "-Dzookeeper.fastleader.maxNotificationInterval=1000")


def library():
    """The class path of its server and its client: the jars of the Debian package."""
    if not _JAR.exists():
        system.install(["java", "zookeeper"])
    names = ("zookeeper-jute", "slf4j-api", "slf4j-log4j12", "log4j-1.2", "metrics-core", "snappy-java", "netty-buffer",
             "netty-common", "netty-handler", "netty-transport", "netty-transport-native-epoll", "netty-transport-native-unix-common",
             "netty-codec", "netty-resolver", "commons-cli", "commons-io")
    return ":".join(map(str, [_JAR, *(path for name in names for path in [_JAR.parent / f"{name}.jar"] if path.exists())]))


def _java_command(work, conf, *flags):
    from tests.lib.flink import java
    (work / "log4j.properties").write_text(_LOGGING, "utf-8")
    return [java(), "-Xmx256m", "-XX:+UseSerialGC", "-Dholdfast.log=INFO", *flags, f"-Dlog4j.configuration=file:{work}/log4j.properties",
            "-Dzookeeper.jmx.log4j.disable=true", "-cp", library(), "org.apache.zookeeper.server.quorum.QuorumPeerMain", conf]


def four_letters(port, word, timeout=2, host="127.0.0.1"):
    """What a server answers to one of its four-letter commands; "" when it does not."""
    try:
        with socket.create_connection((host, port), timeout=timeout) as connection:
            connection.sendall(word.encode())
            parts = []
            while part := connection.recv(65536):
                parts.append(part)
            return b"".join(parts).decode(errors="replace")
    except OSError:
        return ""


class Member:
    """One server of an ensemble."""

    def __init__(self, ensemble, number):
        self.number = number
        self.port, self.tls_port, self.peer_port, self.vote_port = (free_port() for _ in range(4))
        self.work = ensemble.work / str(number)
        self.ensemble = ensemble
        self.process = None

    def configure(self):
        (self.work / "data").mkdir(parents=True, exist_ok=True)
        (self.work / "data" / "myid").write_text(f"{self.number}\n", "utf-8")
        lines = [f"tickTime={self.ensemble.tick_ms}", "initLimit=20", "syncLimit=5", f"dataDir={self.work / 'data'}",
                 f"clientPort={self.port}", "clientPortAddress=127.0.0.1", "admin.enableServer=false", "maxClientCnxns=0",
                 "4lw.commands.whitelist=*", "maxSessionTimeout=60000",
                 *(line.format(member=self) for line in self.ensemble.extra)]
        lines += [f"server.{m.number}=127.0.0.1:{m.peer_port}:{m.vote_port}" + f";127.0.0.1:{m.port}" * self.ensemble.publish
                  for m in self.ensemble.members]
        conf = self.work / "zoo.cfg"
        conf.write_text("\n".join(lines) + "\n", "utf-8")
        self.process = Process(f"zookeeper-{self.number}", _java_command(self.work, conf, *self.ensemble.java_flags),
                               self.work / "zookeeper.log", self.ensemble.env)

    def mode(self):
        """"leader", "follower", or "" while it does not serve."""
        for line in four_letters(self.port, "srvr").splitlines():
            if line.startswith("Mode: "):
                return line[6:].strip()
        return ""

    def figure(self, name):
        """One of mntr's, such as zk_packets_received; None when the server does not tell."""
        for line in four_letters(self.port, "mntr").splitlines():
            key, _, value = line.partition("\t")
            if key == name:
                return float(value)
        return None


class Ensemble:
    """count servers that elect a leader among themselves."""

    def __init__(self, work, count=3, tick_ms=1000, extra=(), env=None, java_flags=QUICK, publish=False):
        self.work = Path(work) / "ensemble"
        self.tick_ms = tick_ms
        self.extra = list(extra)  # more lines for zoo.cfg, with {member.tls_port} or what else is the member's own
        self.env = env
        self.java_flags = java_flags
        self.publish = publish  # in /zookeeper/config, where clients connect to: Curator goes there
        self.members = [Member(self, number + 1) for number in range(count)]

    @property
    def quorum(self):
        return ",".join(f"127.0.0.1:{member.port}" for member in self.members)

    def start(self):
        try:
            for member in self.members:
                member.configure()
                member.process.start()
            self.wait_ready()
        except BaseException:
            self.stop()
            raise
        return self

    def wait_ready(self):
        """Until every server serves and writes go through, so that the next fault finds a whole ensemble."""
        self._wait_serving()
        while not self._commits():
            leader = self.leader()
            leader.process.kill()
            leader.process.start()
            self._wait_serving()

    def _commits(self):
        """A leader that slept together with its followers may have a write under way that they never confirm, and none after it: all
        servers say that they serve, and no client gets a session (ZooKeeper 3.8). What helps is what an operator does: its restart."""
        try:
            Client(self.members[0].port, patience_s=COMMIT_S).close()
        except TimeoutError:
            return False
        except (OSError, Failure):  # it wants credentials, and is there to say so
            pass
        return True

    def _wait_serving(self):
        def serving():
            for member in self.members:
                member.process.require_alive()
            return all(member.mode() for member in self.members)
        wait_until(serving, 180, lambda: f"the ensemble to serve, is {[m.mode() for m in self.members]}", poll=0.1)

    def leader(self):
        return wait_until(lambda: next((m for m in self.members if m.process.alive() and m.mode() == "leader"), None), 120,
                          "the ensemble to have a leader")

    def pause(self, members=None):
        for member in members or self.members:
            member.process.pause()

    def resume(self):
        for member in self.members:
            member.process.resume()

    def packets(self):
        """All that the servers have received from clients, these questions included."""
        def all_of_them():
            figures = [member.figure("zk_packets_received") for member in self.members]
            return None not in figures and figures
        return sum(wait_until(all_of_them, 60, "the servers to tell what they received"))

    def stop(self):
        for member in self.members:
            if member.process and member.process.alive():
                member.process.resume()
                member.process.kill()


class ZooKeeper:
    """One ZooKeeper server of the Debian package, and the Flink options that use it."""

    kind = "zookeeper"
    #: Of the dispatcher. Up to Flink 1.14 other parts of a JobManager have leaders of their own, in whichever process.
    granted = r"Start \w+DispatcherLeaderProcess"
    lost = r"DefaultDispatcherRunner was revoked the leadership"

    def __init__(self, work, session_ms=4000, host="127.0.0.1", java_flags=(), settings=""):
        """settings: more lines of zoo.cfg."""
        self.java_flags, self.settings = java_flags, settings
        self.work = Path(work) / "zookeeper"
        self.host = host
        self.session_ms = session_ms
        self.port = free_port()
        self.process = None

    def start(self):
        conf = self.work / "zoo.cfg"
        self.work.mkdir(parents=True, exist_ok=True)
        conf.write_text(f"tickTime=2000\ndataDir={self.work / 'data'}\nclientPort={self.port}\n"
                        f"clientPortAddress={self.host}\nadmin.enableServer=false\nmaxClientCnxns=0\n"
                        f"4lw.commands.whitelist=*\n{self.settings}", "utf-8")
        self.process = Process("zookeeper", _java_command(self.work, conf, *self.java_flags), self.work / "zookeeper.log").start()
        self.wait_ready()
        return self

    def wait_ready(self):
        def serving():
            self.process.require_alive()
            return "Mode:" in four_letters(self.port, "srvr", host=self.host)  # ruok is answered before it serves
        wait_until(serving, 120, "ZooKeeper to serve", poll=0.1)

    def restart(self):
        self.process.start()

    def require_alive(self):
        self.process.require_alive()

    def kill(self):
        self.process.kill()

    def stop(self):
        if self.process:
            self.process.stop()

    def class_path(self):
        return []

    def flink_options(self):
        return {"high-availability.type": "zookeeper",
                "high-availability.zookeeper.quorum": f"{self.host}:{self.port}",
                # A number without its unit, as Flink 1.19 and earlier read it.
                "high-availability.zookeeper.client.session-timeout": str(self.session_ms),
                "zookeeper.sasl.disable": "true"}

    def wait_standby(self, _cluster):
        """Nothing to ask here; a session of seconds hides a standby that is late by some milliseconds."""

    def listed(self, _cluster, _job):
        """ZooKeeper keeps serialized Java objects: nothing here reads them, the JobManagers' logs must do."""
        return None


class ZooKeeperEnsemble(ZooKeeper):
    """Servers as people have them, which flush each write, and the Flink options that use them. Flink asks for sessions of 60 s by
    default, and ZooKeeper grants 40 s by default."""

    def __init__(self, work, session_ms=40000, java_flags=(), **ensemble):
        super().__init__(work, session_ms)
        self.ensemble = Ensemble(work, tick_ms=2000, java_flags=java_flags, **ensemble)

    @property
    def quorum(self):
        """For Flink."""
        return self.ensemble.quorum

    def start(self):
        self.ensemble.start()
        return self

    def require_alive(self):
        for member in self.ensemble.members:
            member.process.require_alive()

    def stop(self):
        self.ensemble.stop()

    def flink_options(self):
        return {**super().flink_options(), "high-availability.zookeeper.quorum": self.quorum}

    def wait_standby(self, _cluster):
        """Until two JobManagers have nodes of their own: the one that leads, and one in line."""
        def waiting():
            found = re.search(r"Sessions with Ephemerals \((\d+)\)", four_letters(self.ensemble.leader().port, "dump"))
            return found and int(found[1]) >= 2
        wait_until(waiting, 180, "a standby's node")
