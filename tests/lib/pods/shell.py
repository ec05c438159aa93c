"""Starts an empty real cluster, and runs a shell or a command in it. The cluster is removed when the command ends."""
from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.lib import flink_home
from tests.lib.paths import BUILD
from tests.lib.pods import cluster, images
from tests.lib.rig import main_guard


def main() -> int:
    parser = argparse.ArgumentParser(prog="pods-shell", description=__doc__)
    parser.add_argument("--nodes", type=int, choices=range(1, 10), default=2, metavar="N", help="default: 2")
    parser.add_argument("command", nargs="*", default=["bash"])
    options = parser.parse_args()
    cluster.fetch()
    with tempfile.TemporaryDirectory(prefix="holdfast-pods-", ignore_cleanup_errors=True) as work, cluster.Cluster(Path(work), options.nodes) as running:
        storage = running.storage
        given = {"S3_ENDPOINT": storage.endpoint, "BUCKET": storage.bucket, "ACCESS_KEY": storage.access_key, "SECRET_KEY": storage.secret_key,
                 "HOLDFAST_IMAGE": "holdfast", "FLINK_IMAGE": images.FLINK, "JOB_CLASS": images.JOB_CLASS, "CLUSTER_STATE": str(running.state),
                 "FLINK_HOME": str(images.small_client(flink_home.install(Path(work, "flink")))),
                 "JAVA_HOME": str(Path(shutil.which("java") or "java").resolve().parents[1])}
        print("".join(f"{name}={value}\n" for name, value in given.items()), end="", flush=True)
        path = f"{BUILD / 'cli'}{os.pathsep}{running.environment['PATH']}"
        return subprocess.run(options.command, env={**running.environment, **given, "PATH": path, "TERM": os.environ.get("TERM", "dumb")}, check=False).returncode


if __name__ == "__main__":
    main_guard("pods-shell", main)
