"""An unmodified Flink, whose ZooKeeper is holdfastd, while somebody says nothing for less than a session's time.

The leading JobManager sleeps, the network loses all that is sent, or holdfastd sleeps: each for longer than Flink's ZooKeeper client
waits for an answer, so that it gives its connection up and comes back with its session. No JobManager may lose its leadership, and no
job may restart. At the end the leader is killed, and the standby has to lead at once: it was there.
"""
import time

from tests.lib.bystander import Bystander
from tests.lib.cable import Cable
from tests.lib.door import HoldfastAsZooKeeper
from tests.lib.failover import wait_checkpoints
from tests.lib.failure import require, wait_until
from tests.lib.rig import Parser, Rig, main_guard, reported

SESSION_MS = 24000
SILENT_S = 17.0  # the client waits for two thirds of its session's time
IDLE_S = 5.0  # an idle client pings every 8 s, and its session timeout runs from its last ping
TAKEOVER_LIMIT_MS = 10000  # a session that runs out instead of being ended takes longer
SILENT = ("jobmanager", "network", "holdfastd")


class BehindCable(HoldfastAsZooKeeper):
    """Clients reach it through a cable."""

    cable = None

    def __init__(self, work):
        super().__init__(work, SESSION_MS)

    def start(self):
        super().start()
        self.cable = Cable(self.port, b"\0")
        return self

    def flink_options(self):
        return {**super().flink_options(), "high-availability.zookeeper.quorum": f"127.0.0.1:{self.cable.port}"}

    def stop(self):
        if self.cable:
            self.cable.close()
        super().stop()


def arguments():
    parser = Parser("silence", __doc__)
    parser.add_argument("--of", default=",".join(SILENT), metavar="WHO,...", help="who is silent, one after the other; default %(default)s")
    args = parser.parse_args()
    if not set(args.of.split(",")) <= set(SILENT):
        parser.error(f"--of takes {', '.join(SILENT)}")
    return args


def fall_silent(rig, leader, who):
    """Says nothing, closes nothing, and goes on as if nothing had happened."""
    wait_until(lambda: rig.ha.cable.longest_idle_s() < IDLE_S, 60, "a moment at which the silence stays below each client's session timeout")
    rig.say(f"{who} is silent for {SILENT_S:.0f} s; sessions live for {SESSION_MS // 1000}")
    begin, end = {"jobmanager": (leader.pause, leader.resume), "network": (rig.ha.cable.silence, rig.ha.cable.mend),
                  "holdfastd": (rig.ha.process.pause, rig.ha.process.resume)}[who]
    begin()
    time.sleep(SILENT_S)
    end()
    wait_checkpoints(leader, 3, leader.lines.mark())
    require(leader.leads(), f"the leader lost its lead when {who} was silent")


def main():
    args = arguments()
    result = {"silent": args.of, "problems": []}
    with reported(args.json, result), Rig("silence", args.flink, BehindCable, args.work,
                                          {"execution.checkpointing.interval": "1 s"}) as rig:
        bystander = Bystander(rig)
        for who in args.of.split(","):
            fall_silent(rig, bystander.leader, who)
        rig.ha.wait_standby(rig.flink.cluster_id)
        bystander.end(result)
        require(not result["flink_restarts"], f"jobs were disturbed: {result['problems']}")
        bystander.leader.kill()
        successor = rig.flink.wait_leader()
        result["takeover_ms"] = round((successor.grants()[-1][0].time - bystander.leader.killed_at) * 1000)
        rig.say(f"kill -9 of {bystander.leader.name}: {successor.name} leads after {result['takeover_ms']} ms")
        require(result["takeover_ms"] <= TAKEOVER_LIMIT_MS, "a session ran out instead of being ended")


if __name__ == "__main__":
    main_guard("silence", main)
