"""A process that acts like a leading JobManager towards ZooKeeper: it serves an RPC port and publishes its address.

    python3 -m tests.door.stand_in HOST PORT PATH

Prints its session id once its port has been probed, and runs until it is killed or stdin ends.
"""
import subprocess
import sys

from tests.lib.failure import wait_until
from tests.lib.rpc_port import RpcPort
from tests.lib.zookeeper_client import Client

TIMEOUT_MS = 60000


def publish(case, client, path):
    """Publishes an RPC port that the test's own process serves. Returns the port once it has been probed."""
    port = RpcPort()
    case.addCleanup(port.close)
    client.publish(path, port.address)
    wait_probed(port)
    return port


def wait_probed(port):
    wait_until(lambda: port.probes > 0, 30, "a probe of the RPC port", poll=0.005)


def start(case, host, port, path):
    """Returns the process and its session id. The process is killed when the test ends."""
    process = subprocess.Popen([sys.executable, "-m", "tests.door.stand_in", host, str(port), path], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    case.addCleanup(process.communicate)
    case.addCleanup(process.kill)
    return process, int(process.stdout.readline())


def main(host, port, path):
    rpc = RpcPort()
    client = Client(int(port), timeout_ms=TIMEOUT_MS, host=host)
    client.publish(path, rpc.address)
    wait_probed(rpc)
    print(client.session, flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    main(*sys.argv[1:])
