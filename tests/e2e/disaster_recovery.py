"""Kills the checkpoint storage, Flink and the daemon at random moments. Each time, a stock Flink restores every job from the mirror.

The jobs of all variants run in one JVM and share each kill. The restoring Flink can reach only the mirror's server.
"""
from __future__ import annotations

import argparse
import contextlib
import getpass
import hashlib
import json
import random
import re
import shlex
import shutil
import socket
import socketserver
import statistics
import tempfile
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from tests.deletion import flink_format
from tests.e2e.restorability_flink import Oracle
from tests.lib import junit, maven, seeds
from tests.lib.failure import Failure, require, wait_until
from tests.lib.flink import JOB_TIMEOUT
from tests.lib.gc import holdfast
from tests.lib.hdfs import Hdfs
from tests.lib.holdfastd import Holdfastd
from tests.lib.rig import main_guard
from tests.lib.s3 import S3
from tests.web.scene import Scene

CLUSTER, TARGET = "primary", "s3://second/mirror"
ROCKSDB = {"state.backend.type": "rocksdb", "execution.checkpointing.incremental": "true"}
VARIANTS = {
    "rocksdb": ROCKSDB,
    "changelog": {**ROCKSDB, "state.changelog.enabled": "true", "state.changelog.periodic-materialize.interval": "4 s"},
    "merged": {**ROCKSDB, "execution.checkpointing.file-merging.enabled": "true"}}
#: For each job. A job's checkpoint has at least 380 KiB of new state after 2 s.
SLOW_BYTES_PER_S = 150_000
CANCELLED = "c" * 32


class BodyCounter(socketserver.ThreadingTCPServer):
    """A TCP relay that adds up the Content-Length of the requests."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.lengths: list[int] = []
        self._port = port
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: Any, client_address: Any) -> None:
        def relay(source: socket.socket, sink: socket.socket, lengths: list[int]) -> None:
            with contextlib.suppress(OSError):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while data := source.recv(1 << 20):
                    lengths += map(int, re.findall(rb"\r\n[Cc]ontent-[Ll]ength: (\d+)\r\n", data))
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_WR)
        with socket.create_connection(("127.0.0.1", self._port)) as server:
            threading.Thread(target=relay, args=(server, request, []), daemon=True).start()
            relay(request, server, self.lengths)


def write_config(path: Path, settings: dict[str, str]) -> Path:
    path.touch(0o600)
    path.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items()), "utf-8")
    return path


class Site:
    """The first location with its Flink and daemon, and the second location."""

    def __init__(self, work: Path, args: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.work, self.args = work, args
        self.jobs = {hashlib.sha256(name.encode()).hexdigest()[:32]: name for name in args.variants.split(",")}
        version = maven.flink_version(args.flink)
        self.second = S3(work / "second")
        self.first: Hdfs | S3 = Hdfs(work) if args.source == "hdfs" else S3(work / "first")
        stack.callback(self.second.stop)
        stack.callback(self.first.stop)
        self.second.start()
        self.first.start()
        self.second.start_bucket("second")
        if isinstance(self.first, Hdfs):
            self.root, self.servers = f"{self.first.default_fs}/flink", [*self.first.namenodes, *self.first.datanodes]
            access = {"hdfs.namenodes": self.first.urls, "hdfs.user": getpass.getuser()}
            self.file_system = {"fs.hdfs.hadoopconf": str(self.first.conf), "flink.hadoop.dfs.client.block.write.locateFollowingBlock.retries": "300"}
            jars = [jar for jar in sorted(maven.hadoop_lib().iterdir()) if not jar.name.startswith("slf4j")]
        else:
            self.root, self.servers = f"s3://{self.first.bucket}/flink", [self.first.process]
            access, self.file_system, jars = self.first.settings(), self.first.flink_settings(), [maven.s3_plugin(version)]
        self.counter = stack.enter_context(BodyCounter(self.second.port))
        stack.callback(self.counter.shutdown)
        relayed = {**self.second.settings(), "s3.endpoint": f"http://127.0.0.1:{self.counter.server_address[1]}"}
        self.settings = {**access, "mirror.target": TARGET, "mirror.target-config": str(write_config(work / "relayed.yaml", relayed)), "mirror.keep": "1000"}
        self.config = write_config(work / "second.yaml", self.second.settings())
        self.daemon = Holdfastd(work, {"holdfast.session.timeout": "15 s"}, settings=self.settings)
        stack.callback(self.daemon.stop)
        self.daemon.start()
        self.flink = stack.enter_context(contextlib.closing(
            Oracle(work / "flink", version, [*jars, maven.plugin_jar()], shares_classes=args.kills > 2)))
        self.restorer = stack.enter_context(contextlib.closing(Oracle(work / "restorer", version, [maven.s3_plugin(version)])))
        self.restorer.call("file-systems", "", options=self.second.flink_settings())

    def start_flink(self) -> None:
        self.flink.call("file-systems", "", options=self.file_system)
        self.flink.start(CLUSTER, {
            **self.daemon.flink_options(), "high-availability.cluster-id": CLUSTER, "high-availability.storageDir": (self.work / "ha").as_uri(),
            "taskmanager.numberOfTaskSlots": "4", "taskmanager.memory.managed.size": "256m", "taskmanager.memory.network.min": "16m",
            "taskmanager.memory.network.max": "16m", "execution.checkpointing.num-retained": "1", "heartbeat.timeout": "10 min",
            "state.changelog.storage": "filesystem", "state.changelog.dstl.dfs.base-path": f"{self.root}/changelog",
            "state.changelog.dstl.dfs.upload.timeout": "60 s"})

    def submit(self, job: str, variant: str) -> None:
        self.flink.submit(CLUSTER, job, int(job[:2], 16), {
            **VARIANTS[variant], "execution.checkpointing.dir": f"{self.root}/checkpoints", "execution.checkpointing.num-retained": "1",
            "execution.checkpointing.interval": f"{self.args.interval} s", "execution.checkpointing.tolerable-failed-checkpoints": "1000"})

    def restart_daemon(self, changes: dict[str, str]) -> None:
        self.daemon.stop()
        self.settings.update(changes)
        write_config(self.daemon.work / "holdfastd.yaml", self.daemon.settings())
        self.daemon.restart()
        self.daemon.wait_ready()

    def mirrored(self) -> dict[str, Any]:
        return {each["id"]: each for each in (self.daemon.get("/v1/mirror/jobs") or {}).get("jobs", [])}

    def copies(self) -> dict[str, int]:
        """The ID of each job's newest copy, or 0."""
        mirrored = self.mirrored()
        return {job: (mirrored.get(job, {}).get("copy") or {}).get("checkpoint", 0) for job in self.jobs}

    def retained(self, job: str) -> list[int]:
        return [each["id"] for each in (self.daemon.checkpoints(CLUSTER, job) or {}).get("checkpoints", [])]

    def wait_for(self, condition: Callable[[], object], what: str) -> None:
        wait_until(condition, 2 * JOB_TIMEOUT, lambda: f"{what}: {self.mirrored()}; Flink's log: {self.flink.log}", poll=0.2)

    def wait_for_new_copies(self) -> None:
        """Of checkpoints that complete from now on."""
        before = {job: max(self.retained(job), default=0) for job in self.jobs}

        def has_copies() -> bool:
            self.replace_lost_job()
            return all(copy > before.get(job, 0) for job, copy in self.copies().items())
        self.wait_for(has_copies, "a new copy of each job")

    def replace_lost_job(self) -> None:
        """Flink closes a merged file only after it has committed the checkpoint. On S3, a kill in between loses the original job's state."""
        for job, variant in list(self.jobs.items()):
            if variant == "merged" and self.args.source == "s3" and self.flink.call("status", CLUSTER, job=job) == "FAILED":
                print(f"job {job} did not recover from its own checkpoint, and is replaced", flush=True)
                successor = hashlib.sha256(job.encode()).hexdigest()[:32]
                self.jobs[successor] = self.jobs.pop(job)
                self.submit(successor, variant)

    def kill(self) -> None:
        self.flink.close()
        for process in *self.servers, self.daemon:
            process.kill()

    def revive(self) -> None:
        for server in self.servers:
            server.start()
        self.first.wait_ready()
        self.restart_daemon({"mirror.keep": "2"})
        self.flink.restart()
        self.start_flink()


def check_lag(site: Site) -> str:
    """In checkpoints, so that the result does not depend on whether Flink keeps its interval."""
    seen: dict[str, set[int]] = {job: set() for job in site.jobs}
    behind = []
    while min(map(len, seen.values())) < 15:
        for job in site.jobs:
            seen[job].update(site.retained(job))
        behind += [sum(number > copy for number in seen[job]) for job, copy in site.copies().items()]
        require(len(behind) < 10_000, "the jobs take no checkpoints")
        time.sleep(0.1)
    require(max(behind) <= 2, f"the mirror lacked {max(behind)} checkpoints of a job")
    return f"at most {max(behind)} checkpoints behind in {len(behind)} samples, on average {statistics.mean(behind):.2f}"


def check_cancellation(site: Site) -> str:
    def left() -> list[Path]:
        return list((site.first.work / "store" / S3.bucket / "flink" / "checkpoints" / CANCELLED).glob("chk-*/_metadata"))
    site.submit(CANCELLED, "rocksdb")
    site.wait_for(lambda: len(site.retained(CANCELLED)) > 2, "a hold that spans two checkpoints")
    site.flink.cancel(CLUSTER, CANCELLED)
    site.wait_for(lambda: len(left()) == 1, "Flink to delete all checkpoints but one")
    holdfast("checkpoints", "verify", f"{site.root}/checkpoints/{CANCELLED}/{left()[0].parent.name}", "--config", site.daemon.work / "holdfastd.yaml")
    return "one restorable checkpoint remains"


def check_bytes(site: Site) -> str:
    """Requires that the mirror has deleted no restore point. Its own records count as overhead."""
    files = [path for path in (site.second.work / "store" / "second" / "mirror").rglob("*") if path.is_file() and path.suffix != ".json"]
    distinct = sum({hashlib.sha256(path.read_bytes()).digest(): path.stat().st_size for path in files}.values())
    sent = sum(site.counter.lengths)
    require(distinct <= sent <= 1.05 * distinct, f"{sent} bytes were sent for {distinct} bytes of distinct files")
    return f"{sent} bytes sent for {distinct} distinct bytes, ratio {sent / distinct:.3f}"


def check_restores(site: Site, reported: dict[str, int]) -> str:
    advice = {each["id"]: each for each in json.loads(holdfast("checkpoints", "restore-advice", "--folder", TARGET, "--config", site.config, "-o", "json"))["jobs"]}
    restored = []
    for job, variant in site.jobs.items():
        words = shlex.split(advice[job]["command"])
        path, mode = words[words.index("-s") + 1], next((word for word in words if word.endswith("CLAIM")), "NO_CLAIM")
        number = int(path.rsplit("-", 2)[1])
        require(number >= reported[job], f"{path} is older than checkpoint {reported[job]}, which the daemon had reported as copied")
        outcome = site.restorer.restore(path, {**VARIANTS[variant], "execution.state-recovery.claim-mode": mode})
        require(outcome.owner == int(job[:2], 16), f"Flink does not restore {variant} from {path}: {outcome}")
        restored.append(f"{variant} {number}")
    return "restored " + ", ".join(restored)


def check_latency(work: Path) -> str:
    """Commits alternate between a daemon without a mirror and one whose mirror never responds."""
    with contextlib.ExitStack() as stack:
        silent = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        config = write_config(work / "silent.yaml", {**S3(work).settings(), "s3.endpoint": f"http://127.0.0.1:{silent.getsockname()[1]}"})
        managers = []
        mirrored = {"mirror.target": TARGET, "mirror.target-config": str(config)}
        for settings in dict[str, str](), mirrored:
            scene = Scene(**settings)
            stack.callback(scene.remove)
            managers.append(scene.start().manager("default", "orders", "jm", checkpoint_dir=f"file:{work}/latency"))
        times: list[list[float]] = [[], []]
        holds = 0
        for number in range(1, 501):
            directory = work / "latency" / CANCELLED / f"chk-{number}"
            directory.mkdir(parents=True)
            (directory / "_metadata").write_bytes(flink_format.metadata(number, f"file:{directory}/state", []))
            body = {"id": number, "pointer": f"file:{directory}", "started_ms": 1, "completed_ms": 2, "size": 1, "num_retained": 1, "properties": {"type": "CHECKPOINT"}}
            for index in (number % 2, 1 - number % 2):
                start = time.perf_counter()
                status, response = managers[index].call("POST", f"/jobs/{CANCELLED}/checkpoints", body, {"Holdfast-Holds": "1"})[:2]
                times[index].append(1000 * (time.perf_counter() - start))
                require(status == 200, f"a commit failed: {response}")
                holds += "keep_from" in response
            time.sleep(0.005)
    without, unreachable = statistics.median(times[0]), statistics.median(times[1])
    text = f"median {without:.2f} ms without a mirror, {unreachable:.2f} ms with an unreachable one; {holds} of 500 commits with a hold"
    require(holds > 0 and unreachable <= 1.25 * without + 0.2, text)
    return text


def run(site: Site, check: Callable[[str, Callable[[], str]], None]) -> None:
    args, moments = site.args, random.Random(site.args.seed)
    site.start_flink()
    for job, variant in site.jobs.items():
        site.submit(job, variant)
    if args.measure:
        site.wait_for_new_copies()
        check("lag with enough bandwidth", partial(check_lag, site))
    if args.kills > 2:
        site.wait_for_new_copies()
        site.flink.restart()  # writes the class data archive
        site.start_flink()
    site.restart_daemon({"mirror.bandwidth": str(SLOW_BYTES_PER_S * len(site.jobs))})
    if args.source == "s3" and args.kills > 0:
        check("cancellation during a hold", partial(check_cancellation, site))
    for number in range(1, args.kills + 1):
        if number > 1:
            site.revive()
        site.wait_for_new_copies()
        site.wait_for(lambda: any(len(site.retained(job)) > 1 for job in site.jobs), "a copy that is slower than the checkpoint interval")
        time.sleep(moments.uniform(0, 4 * args.interval))
        reported = site.copies()
        site.kill()
        if number == 1:
            check("bytes sent", partial(check_bytes, site))
        check(f"kill {number}", partial(check_restores, site, reported))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--flink", default="1.20", help="1.20 or later")
    parser.add_argument("--source", choices=("s3", "hdfs"), default="s3")
    parser.add_argument("--variants", default=",".join(VARIANTS))
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--interval", type=int, default=1, help="seconds between checkpoints")
    parser.add_argument("--seed", type=int, default=seeds.default())
    parser.add_argument("--measure", action="store_true", help="also check the lag and the commit latency, which needs an idle machine")
    args = parser.parse_args()
    results, work = junit.Results("disaster recovery"), Path(tempfile.mkdtemp(prefix="holdfast-disaster-"))
    print(f"seed {args.seed}; working directory, kept after a failure: {work}", flush=True)

    def check(name: str, function: Callable[[], str]) -> None:
        try:
            print(f"{name}: {function()}", flush=True)
            results.add(name, True)
        except Failure as failure:
            print(f"FAILED {name}: {failure}", flush=True)
            results.add(name, False, str(failure))

    with contextlib.ExitStack() as stack:
        run(Site(work, args, stack), check)
    if args.measure:
        check("commit latency", partial(check_latency, work))
    code = results.finish()
    if code == 0:
        shutil.rmtree(work)
    return code


if __name__ == "__main__":
    main_guard("disaster recovery", main)
