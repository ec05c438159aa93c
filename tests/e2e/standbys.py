"""An unmodified Flink whose ZooKeeper are three replicas of holdfastd, and whose settings are Flink's own.

Flink is connected to one that does not lead. The leading one is killed again and again, and once in a while the lead
comes to Flink's own and is handed on. No job may restart, no JobManager may lose its leadership, checkpoints go on.
"""

from tests.lib.bystander import Bystander
from tests.lib.door import ReplicasAsZooKeeper
from tests.lib.failover import wait_checkpoints
from tests.lib.failure import Failure
from tests.lib.rig import Parser, Rig, main_guard, reported


def arguments():
    parser = Parser("standbys", __doc__, "the counts")
    parser.add_argument("--kills", type=int, default=10, help="default 10")
    parser.add_argument("--how", choices=("kill", "pause"), default="kill", help="kill -9, or SIGSTOP for longer than the lease")
    return parser.parse_args()


def attack(rig, leader_of_flink, how):
    """One fault of the leading replica, and three checkpoints under the next one."""
    replicas = rig.ha.replicas
    rig.ha.hand_over()
    leader = replicas.wait_leader()
    wait_checkpoints(leader_of_flink, 1, leader_of_flink.lines.mark())
    leader.process.kill() if how == "kill" else leader.process.pause()
    replicas.wait_leader(besides=leader)
    wait_checkpoints(leader_of_flink, 3, leader_of_flink.lines.mark())
    leader.process.start() if how == "kill" else leader.process.resume()
    replicas.wait_ready()


def main():
    args = arguments()
    result = {"how": args.how, "kills": 0, "problems": []}
    with reported(args.json, result), Rig("standbys", args.flink, ReplicasAsZooKeeper, args.work,
                                          {"execution.checkpointing.interval": "300 ms"}) as rig:
        bystander = Bystander(rig)
        for number in range(args.kills):
            attack(rig, bystander.leader, args.how)
            result["kills"] = number + 1
            rig.say(f"{number + 1} of {args.kills}")
        bystander.end(result)
        print(f"{result['kills']} x {args.how}: {result['flink_checkpoints']} checkpoints, {result['flink_restarts']} restarts")
        if result["flink_restarts"]:
            raise Failure(f"jobs were disturbed: {result['problems']}")


if __name__ == "__main__":
    main_guard("standbys", main)
