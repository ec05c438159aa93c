"""Times the first copy of `holdfast checkpoints mirror` beside `rclone copy` between two S3 servers, and counts the bytes that a mirror sends.

After the first copy, each checkpoint replaces a tenth of the job's shared files. Exits with 1 if a target is missed.
"""
from __future__ import annotations

import argparse
import base64
import contextlib
import os
import subprocess
import tempfile
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

from tests.bench.usage import Bench
from tests.gc.test_gc_cli import JOB, metadata
from tests.lib import programs
from tests.lib.rig import main_guard, write_json
from tests.rpc.harness import CLI
from tests.usage.fleet import Fleet

BUCKET = "flink"  # on both servers
DIRECTORY = f"{BUCKET}/checkpoints/{JOB}"
SENT_FACTOR_MAX = 1.05
PRIVATE_SIZE = 20 << 10


@contextlib.contextmanager
def server(work: Path, args: argparse.Namespace) -> Iterator[Fleet]:
    work.mkdir()
    with subprocess.Popen([programs.synthetic_s3()], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        bucket = Fleet(int(process.stdout.readline()), work)
        bucket.control(f"/_latency?{args.latency_ms}")
        bucket.control(f"/_errors?{args.error_percent}")
        yield bucket


class Job:
    def __init__(self, bucket: Fleet, files: int, file_size: int) -> None:
        self.bucket, self.files, self.file_size = bucket, files, file_size
        self.shared: list[str] = []
        self.number = self.distinct_bytes = 0

    def checkpoint(self) -> None:
        self.number += 1
        del self.shared[:max(1, self.files // 10)]
        new = [f"{DIRECTORY}/shared/{uuid.uuid4()}" for _ in range(self.files - len(self.shared))]
        self.shared += new
        private, written = f"{DIRECTORY}/chk-{self.number}/{uuid.uuid4()}", int(time.time()) - 3600 + self.number
        data = metadata(self.number, [(f"s3://{key}", self.file_size) for key in self.shared], [(f"s3://{private}", PRIVATE_SIZE)])
        lines = [*(f"{key} {self.file_size} {written}" for key in new), f"{private} {PRIVATE_SIZE} {written}",
                 f"{DIRECTORY}/chk-{self.number}/_metadata {len(data)} {written} {base64.b64encode(data).decode()}"]
        self.bucket.control("/_load", "\n".join(lines))
        self.distinct_bytes += len(new) * self.file_size + PRIVATE_SIZE + len(data)


def remote(bucket: Fleet, path: str) -> str:
    return f":s3,provider=Other,list_version=2,access_key_id=key,secret_access_key=secret,endpoint='{bucket.settings['s3.endpoint']}':{path}"


def run(bench: Bench, job: Job, checkpoints: int) -> dict[str, bool]:
    """Returns whether each target is met."""
    source, target, results = job.bucket, bench.bucket, bench.results
    mirror = [f"s3://{DIRECTORY}", f"s3://{BUCKET}/mirror", "--config", str(source.config), "--to-config", str(target.config)]
    job.checkpoint()
    bench.measure("rclone", programs.rclone(), "copy", "--config", os.devnull, "--s3-no-check-bucket", remote(source, DIRECTORY), remote(target, f"{BUCKET}/rclone"))
    is_copied = target.control(f"/_count?{BUCKET}/rclone") == source.control(f"/_count?{DIRECTORY}")
    target.control("/_received")
    bench.measure("mirror", CLI, "checkpoints", "mirror", *mirror)
    for _ in range(checkpoints - 1):
        job.checkpoint()
        bench.measure("next", CLI, "checkpoints", "mirror", *mirror)
    sent = results["mirror"]["bytes_sent"] = target.control("/_received")
    advice, = bench.holdfast("advice", "checkpoints", "restore-advice", "--folder", f"s3://{BUCKET}/mirror")["jobs"]
    return {
        "rclone has copied every file": is_copied,
        f"checkpoint {job.number} is restorable without the source": (advice["verdict"], advice["restore"]["from"]["id"]) == ("restorable", job.number),
        "the first copy takes no longer than rclone's": results["mirror"]["seconds"] <= results["rclone"]["seconds"],
        f"{sent} bytes were sent, {sent / job.distinct_bytes:.4f} times the distinct files (at most {SENT_FACTOR_MAX})": sent <= SENT_FACTOR_MAX * job.distinct_bytes,
    }


def main() -> int:
    parser = argparse.ArgumentParser(prog="./test bench-mirror", description=__doc__)
    parser.add_argument("--files", type=int, default=200, help="the shared files of a checkpoint")
    parser.add_argument("--file-kib", type=int, default=2048, help="the target's server holds both copies in memory")
    parser.add_argument("--checkpoints", type=int, default=5)
    parser.add_argument("--latency-ms", type=int, default=30)
    parser.add_argument("--error-percent", type=int, default=0, help="of the requests to each server")
    parser.add_argument("--json", metavar="FILE")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="holdfast-bench-") as work, server(Path(work, "source"), args) as source, \
            server(Path(work, "target"), args) as target:
        bench = Bench(target, Path(work))
        targets = run(bench, Job(source, args.files, args.file_kib << 10), args.checkpoints)
    for text, is_met in targets.items():
        print("met   " if is_met else "MISSED", text)
    if args.json:
        write_json(args.json, {**vars(args), "results": bench.results, "targets": targets})
    return 0 if all(targets.values()) else 1


if __name__ == "__main__":
    main_guard("bench-mirror", main)
