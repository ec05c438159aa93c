"""The tests of go-zookeeper, ZooKeeper's client library for Go, against holdfastd in ZooKeeper's place.

    python3 -m tests.door.go_suite [--zookeeper] [TEST ...]     --zookeeper: against a real one, to compare; TEST: such as TestIntegration_Lock

They start a program "zkServer.sh" with a zoo.cfg. LEFT_OUT has what is not run against holdfastd, with the reasons. All others have
to pass.
"""
import argparse
import os
import re
import shlex
import subprocess
import tempfile
from pathlib import Path

from tests.lib import maven, programs
from tests.lib.flink import java
from tests.lib.junit import Case, Results
from tests.lib.paths import BUILD, IN_MEMORY
from tests.lib.rig import main_guard
from tests.lib.zookeeper import library

PATIENCE_S = 600
_SERVERS = "starts three servers at one address, where replicas of holdfastd have one port and an address each (test_standbys.py)"
#: Test -> why it is not run.
LEFT_OUT = {
    "TestIntegration_BasicCluster": _SERVERS, "TestIntegration_ClientClusterFailover": _SERVERS, "TestIntegration_NoQuorum": _SERVERS,
    "TestIntegration_RecurringReAuthHang": _SERVERS, "TestIntegration_DNSHostProviderReconnect": _SERVERS,
    "TestIntegration_CreateTTL": "holdfastd has no nodes with a time-to-live, as ZooKeeper has none unless told to",
    "TestIntegration_Children": "names nodes with 2,000 bytes, where holdfastd takes paths of 960",
}
HOLDFASTD = """#!/bin/sh
of() {{ sed -n "s/^$1=//p" "$cfg"; }}
cfg=$2
exec {program} -D store=file://"$(of dataDir)"/store -D store.ballast=0 -D listen=127.0.0.1:0 -D door.listen=127.0.0.1:"$(of clientPort)" \\
    -D door.session-timeout-min=1s
"""
OUTCOMES = {"PASS": "passed", "SKIP": "skipped"}
#: They read what a server says of itself as up to ZooKeeper 3.6 alone.
CONTROL = "3.6.4"
ZOOKEEPER = """#!/bin/sh
echo clientPortAddress=127.0.0.1 >>"$2"
exec {java} -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC $SERVER_JVMFLAGS -Dzookeeper.forceSync=no -Dlog4j.configuration=none \\
    -cp {jars}:{library} org.apache.zookeeper.server.quorum.QuorumPeerMain "$2"
"""


def control():
    jars = ":".join(str(maven.released(f"{name} {CONTROL}", "org.apache.zookeeper", name, CONTROL)) for name in ("zookeeper", "zookeeper-jute"))
    return ZOOKEEPER.format(java=java(), jars=jars, library=shlex.quote(library()))


def run(server, is_wanted):
    """{test: PASS, FAIL, SKIP, or "" if it did not end}, and all that was printed."""
    program = programs.go_zookeeper_tests()
    with tempfile.TemporaryDirectory(prefix="holdfast-go-", dir=IN_MEMORY) as work:
        command = Path(work) / "zkServer.sh"
        command.write_text(server, "utf-8")
        command.chmod(0o755)
        known = subprocess.run([program, "-test.list", "^Test"], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True).stdout.split()
        names = [name for name in known if is_wanted(name)]
        done = subprocess.run([program, "-test.v", "-test.run", f"^({'|'.join(names)})$", "-test.timeout", f"{PATIENCE_S}s"],
                              env={**os.environ, "ZOOKEEPER_BIN_PATH": work, "TMPDIR": work}, cwd=work, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
        ended = {name: how for how, name in re.findall(r"(?m)^--- (PASS|FAIL|SKIP): (\w+) ", done.stdout)}
        return {name: ended.get(name, "") for name in names}, done.stdout


def main():
    parser = argparse.ArgumentParser(prog="go_suite", description=__doc__.splitlines()[0])
    parser.add_argument("--zookeeper", action="store_true", help="against a real one, to compare")
    parser.add_argument("tests", metavar="TEST", nargs="*", help="only these")
    args = parser.parse_args()
    server = control() if args.zookeeper else HOLDFASTD.format(program=shlex.quote(str(BUILD / "daemon" / "holdfastd")))
    left_out = {} if args.zookeeper else LEFT_OUT
    ended, printed = run(server, lambda name: name in args.tests if args.tests else name not in left_out)
    results = Results("go-zookeeper")
    results.cases = [Case("", name, OUTCOMES.get(how, "failed"), how or "did not finish") for name, how in ended.items()]
    if any(case.outcome == "failed" for case in results.cases):
        print(printed)
    return results.finish()


if __name__ == "__main__":
    main_guard("go_suite", main)
