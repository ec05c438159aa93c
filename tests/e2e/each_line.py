"""The campaigns on several lines of Flink, one after the other: JobManagers are killed, then checkpoints vanish as well.

What may differ between the lines is how Flink asks for its leadership and deletes checkpoints; the plugin has an adapter for
each (flink/README.md). campaign.py and vanishing.py say what has to hold.
"""
import argparse
import subprocess
import sys

from tests.lib import maven
from tests.lib.failure import Failure
from tests.lib.rig import main_guard


def main():
    parser = argparse.ArgumentParser(prog="each_line", description=__doc__.splitlines()[0])
    parser.add_argument("--flink", metavar="VERSION", action="append", help="lines or full versions; default: all lines")
    parser.add_argument("--kills", type=int, default=3, help="of each campaign on each line; default 3")
    args = parser.parse_args()
    failed = []
    for version in maven.flink_versions(args.flink, maven.PLUGIN_LINES):
        for script in ("campaign", "vanishing"):
            print(f"Flink {version}: {script}", flush=True)
            if subprocess.run([sys.executable, "-m", f"tests.e2e.{script}", "--flink", version, "--kills", str(args.kills)], check=False).returncode:
                failed.append(f"{script} on Flink {version}")
    if failed:
        raise Failure(", ".join(failed))
    return 0


if __name__ == "__main__":
    main_guard("each_line", main)
