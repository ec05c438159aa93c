"""An unmodified Flink that logs in by Kerberos at holdfastd, which takes ZooKeeper's place, and keeps its nodes for itself.

With a real KDC. The leading JobManager is killed, and the next one goes on.
"""
import os

from tests.lib import maven
from tests.lib.door import HoldfastAsZooKeeper, SecuredDoor
from tests.lib.failover import Takeover, task_count, wait_checkpoints
from tests.lib.failure import require
from tests.lib.kerberos import REALM, Kdc
from tests.lib.rig import Parser, Rig, main_guard, reported

OPTIONS = {"execution.checkpointing.interval": "500 ms"}
FAILOVER_LIMIT_MS = 10000  # ZooKeeper's own time would be 27 s at the earliest
SERVICE = "zookeeper/localhost"


class Kerberized(HoldfastAsZooKeeper):
    """holdfastd as ZooKeeper, for clients with a ticket."""

    def __init__(self, work):
        super().__init__(work)
        self.kdc = Kdc(self.work.parent, [SERVICE, "flink/host"])

    def start(self):
        self.kdc.start()
        os.environ["KRB5RCACHEDIR"] = str(self.work.parent)  # what the daemon's library has seen, otherwise in /var/tmp
        os.environ["JDK_JAVA_OPTIONS"] = " ".join(self.kdc.java_options)  # of Flink: the JVM's launcher adds them
        access = self.work.parent / "access"
        access.write_text(f"flink jobmanager default/test-* kerberos flink/*@{REALM}\n", "utf-8")
        self.door = SecuredDoor(self.work.parent, settings={"security.access-file": str(access), "door.credentials": "true",
                                                            "door.kerberos.keytab": str(self.kdc.keytab_of(SERVICE))})
        self.port = self.door.door_port
        return super().start()

    def stop(self):
        super().stop()
        self.kdc.stop()

    def flink_options(self):
        return {**super().flink_options(), "zookeeper.sasl.disable": "false", "security.kerberos.login.keytab": str(self.kdc.keytab_of("flink/host")),
                "security.kerberos.login.principal": f"flink/host@{REALM}", "security.kerberos.login.contexts": "Client",
                "high-availability.zookeeper.client.acl": "creator"}

    def wait_standby(self, cluster):
        """Its nodes can be read by Flink alone."""


def run(rig, result):
    rig.flink.start()
    job = rig.flink.submit(maven.job_jar())
    wait_checkpoints(rig.flink.wait_leader(), 2)
    tasks = task_count(rig, job)
    rig.say(f"job {job} runs")
    takeover = Takeover.of_leader(rig, job, lambda leader, start: wait_checkpoints(leader, 2, start))
    takeover.follow(tasks)
    result["failover_ms"] = takeover.failover_ms
    require(takeover.failover_ms < FAILOVER_LIMIT_MS, f"a standby leads after {takeover.failover_ms} ms")
    require(takeover.right_checkpoint(), f"restored checkpoint {takeover.restored}, the newest was {takeover.acknowledged}")
    require(f"principal=\"flink/host@{REALM}\"" in rig.ha.door.log_text(), "nobody has logged in by Kerberos")
    rig.say(f"kill -9 of the leading JobManager: a standby leads after {takeover.failover_ms} ms, the job goes on from checkpoint {takeover.restored}")


def main():
    parser = Parser("kerberos", __doc__)
    args = parser.parse_args()
    result = {"flink_version": maven.flink_version(args.flink)}
    with reported(args.json, result), Rig("kerberos", args.flink, Kerberized, args.work, OPTIONS) as rig:
        run(rig, result)
    print("kerberos: everything held")
    return 0


if __name__ == "__main__":
    main_guard("kerberos", main)
