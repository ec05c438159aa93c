"""The leading JobManager lives, and its connections to holdfastd break, time after time: it keeps its lead.

A standby is in line all the time, and each break starts a probe of the leader. The connections are reset on both sides; in one of
ten tries new ones are refused for a second as well. At the end the leader is killed, and the standby has to lead: it was there.
"""
import time

from tests.lib import flink, maven
from tests.lib.cable import Cable, ports_of
from tests.lib.failover import wait_checkpoints
from tests.lib.failure import require, wait_until
from tests.lib.holdfastd import Holdfastd
from tests.lib.rig import Parser, Rig, main_guard, reported

AWAY_S = 1.0
AWAY_EACH = 10
REPORT_EACH = 100


class BehindCable(Holdfastd):
    """Clients reach it through a cable."""

    cable = None

    def start(self):
        super().start()
        self.cable = Cable(self.port, b'"event":"attached"')
        return self

    def flink_options(self):
        return {**super().flink_options(), "holdfast.endpoints": f"http://127.0.0.1:{self.cable.port}"}

    def stop(self):
        if self.cable:
            self.cable.close()
        super().stop()


def break_once(cable, leader, away_s):
    """How long the leader was without its event stream, in ms."""
    def cut():  # /proc/net/tcp is no atomic snapshot, so one reading can miss the connection
        cable.mend()
        return (ports := ports_of(leader.pid) & cable.ports()) and cable.cut(ports)

    before = cable.marks
    begin = time.monotonic()
    wait_until(cut, 10, "a connection of the leader to holdfastd")
    time.sleep(away_s)
    cable.mend()
    wait_until(lambda: cable.marks > before, 60, "the leader to be connected again", poll=0.002)
    return (time.monotonic() - begin) * 1000


def run(args, result):
    with Rig("broken", args.flink, BehindCable, args.work, {"execution.checkpointing.interval": "1 s"}) as rig:
        leader = rig.flink.start()
        job = rig.flink.submit(maven.job_jar(), "--name", "broken")
        rig.flink.wait_running(job)
        wait_checkpoints(leader, 1)
        start = leader.lines.mark()
        times = []
        for number in range(1, args.breaks + 1):
            times.append(break_once(rig.ha.cable, leader, AWAY_S if number % AWAY_EACH == 0 else 0))
            require(leader.leads() and len(leader.grants()) == 1, f"the leader lost its lead at break {number}")
            if number % REPORT_EACH == 0 or number == args.breaks:
                rig.say(f"{number} breaks, no failover")
        result.update(breaks=len(times), median_ms=round(sorted(times)[len(times) // 2], 1), max_ms=round(max(times), 1))
        wait_checkpoints(leader, 1, leader.lines.mark())
        require(not leader.lines.find(flink.RESTARTED, start), "the job was restarted")
        rig.ha.wait_standby(rig.flink.cluster_id)
        leader.kill()
        successor = rig.flink.wait_leader()
        result["takeover_ms"] = round((successor.grants()[-1][0].time - leader.killed_at) * 1000)
        rig.say(f"kill -9 of {leader.name}: {successor.name} leads after {result['takeover_ms']} ms")


def main():
    parser = Parser("broken_connections", __doc__)
    parser.add_argument("--breaks", type=int, default=1000, help="default 1000")
    args = parser.parse_args()
    result = {"flink_version": maven.flink_version(args.flink)}
    with reported(args.json, result):
        run(args, result)
    return 0


if __name__ == "__main__":
    main_guard("broken_connections", main)
