"""The tests of kazoo, ZooKeeper's client library for Python, against holdfastd in ZooKeeper's place.

    python3 -m tests.door.kazoo_suite [--zookeeper] [MODULE ...]     --zookeeper: against a real one, to compare; MODULE: such as test_lock

LEFT_OUT has what is not run, with the reasons. All others have to pass.
"""
import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.lib import junit, packages
from tests.lib.failure import Failure
from tests.lib.paths import ROOT
from tests.lib.rig import main_guard

#: Not run, by a part of their name -> why.
LEFT_OUT = {
    "gevent": "needs a library of its own", "eventlet": "the same", "sasl": "log in by DIGEST-MD5, which is refused", "ssl": "wants an ensemble with TLS",
    "interrupt": "kills the process of the tests",
    "test_rw_lock": "starts two threads and wants the first one to be the first in line, which is left to chance",
    "update_host_list": "needs three servers", "ReadOnlyMode": "needs three servers",
    "Reconfig": "kazoo does not know the error with which ZooKeeper refuses it by default, as holdfastd does, and hangs",
}


def run(server, modules):
    lib = packages.installed("kazoo", "kazoo")
    with tempfile.TemporaryDirectory(prefix="holdfast-kazoo-") as work:
        report = Path(work) / "report.xml"
        chosen = [f"kazoo.tests.{name}" for name in modules] or ["kazoo.tests"]
        subprocess.run([sys.executable, "-m", "pytest", "-p", "tests.door.kazoo_server", "-p", "pytest_timeout", "-p", "no:cacheprovider", "-q", "--tb=short", "--timeout=60",
                        f"--junitxml={report}", "-k", " and ".join(f"not {part}" for part in LEFT_OUT), "--pyargs", *chosen],
                       env={**os.environ, "PYTHONPATH": f"{ROOT}:{lib}", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
                            "HF_KAZOO_SERVER": server, "HF_KAZOO_FOLDER": work}, cwd=work, stdin=subprocess.DEVNULL, check=False)
        if not report.exists():
            raise Failure("pytest wrote no report")
        return junit.read(report)


def main():
    parser = argparse.ArgumentParser(prog="kazoo_suite", description=__doc__.splitlines()[0])
    parser.add_argument("--zookeeper", action="store_true", help="against a real ZooKeeper, to compare")
    parser.add_argument("modules", metavar="MODULE", nargs="*", help="only these, such as test_lock")
    args = parser.parse_args()
    results = junit.Results("kazoo")
    results.cases = run("zookeeper" if args.zookeeper else "holdfastd", args.modules)
    return results.finish()


if __name__ == "__main__":
    main_guard("kazoo_suite", main)
