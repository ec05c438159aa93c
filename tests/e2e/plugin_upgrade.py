"""Running jobs keep their state through an upgrade from the last release without checkpoint objects, and through the downgrade.

The daemon, the CLI and the plugin of that release are built from the repository's history. One Flink 1.20 session cluster goes
through the stages of each order in ORDERS. A change of the plugin is a failover to a standby that has the other JAR.

  * An incremental RocksDB job and a job without a checkpoint directory go through all stages.
  * Two jobs only go forward, because the old plugin cannot recover them. One was restored from a savepoint with a removed operator and
    has no checkpoint yet. The other has claimed a native savepoint. The new plugin recovers both from `_metadata`, and logs that.
  * Whenever checkpoint objects are referenced, the old daemon's collector and the sweeps of both CLIs run. They must delete the garbage
    that the test plants, and no referenced object.
"""
from __future__ import annotations

import argparse
import contextlib
import os
import shutil
import subprocess
import time
import uuid
from pathlib import Path
from typing import Any

from tests.lib import flink, maven, older
from tests.lib.failure import require, wait_until
from tests.lib.flink import Flink
from tests.lib.paths import BUILD
from tests.lib.places import Folder
from tests.lib.rig import Rig, main_guard, reported

OLD, NEW = "old", "new"
#: (daemon, plugin) in each stage after (OLD, OLD). A repeated stage is a failover, in which the new plugin reads its own objects.
ORDERS = {"daemon-first": [(NEW, OLD), (NEW, NEW), (NEW, NEW), (NEW, OLD), (OLD, OLD)],
          "plugin-first": [(OLD, NEW), (NEW, NEW), (OLD, NEW), (OLD, NEW), (OLD, OLD)]}
AGE_S = 40 * 86400

JOB_ARGUMENTS = ("--state-bytes", 20_000, "--keys", 200, "--rate", 10)
# Without compaction, a job's checkpoints keep referencing the files of its earlier checkpoints and of a claimed savepoint.
ROCKSDB = {"state.backend.type": "rocksdb", "state.backend.rocksdb.compaction.style": "NONE", "execution.checkpointing.incremental": "true"}
OPTIONS = {**flink.MANUAL_CHECKPOINTS, **flink.PATIENT, "execution.checkpointing.storage": None, "execution.checkpointing.dir": None,
           "execution.checkpointing.num-retained": "2", "execution.checkpointing.data-inline-threshold": "0",
           "web.refresh-interval": "500", "metrics.fetcher.update-interval": "1000"}
# The collector's minimum age stays at one hour, which protects checkpoints in progress. The test makes the files older instead.
SETTINGS = {"gc.policy": "clean"}


class Story:
    """The cluster, the releases that it runs on, and its jobs."""

    def __init__(self, rig: Any) -> None:
        self.rig, self.ha = rig, rig.ha
        self.data: Path = rig.work / "data"  # the common parent of storageDir and the checkpoint directory
        self.flink = rig.flink = Flink(rig.work, rig.version, rig.ha, OPTIONS, managed="128m", slots=4, place=Folder(self.data))
        self.builds = {OLD: older.build(older.WITHOUT_OBJECTS), NEW: BUILD}
        self.plugins = {OLD: older.plugin_jar(older.WITHOUT_OBJECTS), NEW: maven.plugin_jar()}
        self.daemon = self.plugin = OLD
        self.jobs: dict[str, str] = {}  # name -> job ID
        self.forward_only: list[str] = []
        self.sweeps = 0

    def start(self) -> None:
        self.install_plugin(OLD)
        self.flink.start_jobmanager()
        self.flink.start_taskmanager()
        self.flink.wait_slots(1)
        self.submit("incremental", self.in_directory(ROCKSDB))
        self.submit("no directory", {})
        for name in self.jobs:
            self.checkpoint(name, 2)

    def install_plugin(self, release: str) -> None:
        """As a new file, because running JVMs have the previous JAR open."""
        os.replace(shutil.copy(self.plugins[release], self.ha.work / "next.jar"), self.ha.work / "holdfast-flink.jar")
        self.plugin = release

    def in_directory(self, options: dict[str, str]) -> dict[str, str]:
        return {**options, "execution.checkpointing.dir": (self.data / "checkpoints").as_uri()}

    def submit(self, name: str, options: dict[str, str], *arguments: object, **how: object) -> None:
        self.jobs[name] = self.flink.submit(maven.job_jar(), *JOB_ARGUMENTS, *arguments, flinkConfiguration=options, **how)
        self.wait_processing(name)

    def wait_processing(self, name: str) -> None:
        """The job compares each record with its keyed state, so a processed record shows that the state matches the source's position."""
        def processed() -> bool:
            require(not self.flink.task_errors(), f"a job lost state: {self.flink.task_errors()[:1]}")
            return any(vertex["metrics"]["read-records"] > 1 for vertex in (self.flink.get(f"/jobs/{self.jobs[name]}") or {}).get("vertices", []))
        self.flink.wait_running(self.jobs[name])
        wait_until(processed, flink.JOB_TIMEOUT, f"the job '{name}' to process records", poll=0.5)

    def entries(self, name: str) -> list[dict[str, Any]]:
        return list(self.ha.listed(self.flink.cluster_id, self.jobs[name]))

    def checkpoint(self, name: str, count: int = 1) -> None:
        for _ in range(count):
            taken = self.flink.take_checkpoint(self.jobs[name])
            newest = self.entries(name)[-1]
            require(newest["id"] == taken, f"checkpoint {taken} of the job '{name}' is not the newest entry: {newest['id']}")
            require(bool(object_of(newest)) == (self.plugin == NEW), f"the {self.plugin} plugin committed these properties: {newest['properties']}")

    def add_forward_only_jobs(self) -> None:
        """The savepoints are outside `data`: the old release's retention deletes a claimed native savepoint that is still in use."""
        options, savepoints = self.in_directory(ROCKSDB), self.rig.work / "savepoints"
        self.submit("predecessor", options, "--extra-operator", 1)
        predecessor = self.jobs.pop("predecessor")
        canonical, native = (self.flink.take_savepoint(predecessor, savepoints, form) for form in ("CANONICAL", "NATIVE"))
        self.flink.cancel(predecessor)
        self.submit("removed operator", options, restore=canonical)
        self.submit("claimed", options, "--extra-operator", 1, restore=native, claim="CLAIM")
        self.checkpoint("claimed", 2)
        newest = local(self.entries("claimed")[-1]["pointer"])
        require(any(path.name.encode() in (newest / "_metadata").read_bytes() and not (newest / path.name).exists()
                    for path in native.iterdir() if path.name != "_metadata"), "the claimed job's checkpoint references no file of the savepoint")
        self.forward_only = ["removed operator", "claimed"]

    def cancel_forward_only_jobs(self) -> None:
        while self.forward_only:
            self.flink.cancel(self.jobs.pop(self.forward_only.pop()))

    def fail_over(self, plugin: str) -> None:
        """Kills the leader when a standby with this plugin waits. If the plugin changes, the TaskManager is replaced too."""
        changes = plugin != self.plugin
        if plugin == OLD:
            self.cancel_forward_only_jobs()
        self.install_plugin(plugin)
        entries = {name: self.entries(name) for name in self.jobs}
        leader, successor = self.flink.wait_leader(), self.flink.start_jobmanager()
        self.ha.wait_standby(self.flink.cluster_id)
        leader.kill()
        if changes:
            self.flink.taskmanagers[-1].kill()
            self.flink.start_taskmanager()
        for name, job in self.jobs.items():
            restored, newest = self.flink.wait_restored(successor, job), entries[name][-1]["id"]
            require(restored == newest, f"the job '{name}' was restored from {restored}, not from {newest}")
            self.wait_processing(name)
            for entry in entries[name]:
                logged = bool(successor.lines.find(rf"checkpoint {entry['id']} of job {job} .*from _metadata"))
                require(logged == (plugin == NEW and not object_of(entry)),
                        f"the fallback to _metadata is {'' if logged else 'not '}logged for checkpoint {entry['id']} of the job '{name}'; see {successor.log}")

    def enter(self, daemon: str, plugin: str) -> None:
        if daemon != self.daemon:
            leader = self.flink.wait_leader()
            self.ha.replace(self.builds[daemon])
            self.daemon = daemon
        else:
            self.fail_over(plugin)
            leader = self.flink.wait_leader()
        self.sweep()
        for name in self.jobs:
            if self.plugin == NEW or name not in self.forward_only:  # those must reach the new plugin as they are
                self.checkpoint(name)
        self.sweep()
        require(self.flink.leader() is leader and not leader.losses(), f"the JobManager lost its leadership; see {leader.log}")
        require(not leader.lines.find(flink.RESTARTED), f"a job restarted; see {leader.log}")

    def sweep(self) -> None:
        objects = [path for name in self.jobs for path in map(object_of, self.entries(name)) if path]
        if not objects:
            return
        self.sweeps += 1

        def check(what: str, garbage: Path) -> None:
            require(all(path.is_file() for path in objects), f"after {what}, objects are missing: {[path for path in objects if not path.is_file()]}")
            require(not garbage.exists(), f"{what} kept {garbage}, so the test proves nothing")
        if self.daemon == OLD:
            garbage = self.plant(self.data / "checkpoints" / self.jobs["incremental"] / "shared" / str(uuid.uuid4()))
            for name in self.jobs.keys() - {"no directory"}:
                self.collect(name)
            check("the old daemon's collector", garbage)
        for cli in (OLD, NEW):
            for sole in (list[str](), ["--sole"]):
                garbage = self.plant(self.data / "ha" / self.flink.cluster_id / f"completedCheckpoint{uuid.uuid4().hex[:12]}")
                check(self.gc(cli, "--ha-folder", self.data / "ha", *sole), garbage)
            garbage = self.plant(self.data / "checkpoints" / uuid.uuid4().hex / "chk-1" / str(uuid.uuid4()))
            check(self.gc(cli, "--folder", self.data, "--older-than", "1s", "--savepoints-older-than", "1s"), garbage)

    def collect(self, name: str) -> None:
        """Starts the daemon's sweep of a job, and waits for its outcome."""
        path = f"{self.ha.cluster_path(self.flink.cluster_id)}/jobs/{self.jobs[name]}/gc"
        before = wait_until(lambda: self.ha.get(path), flink.JOB_TIMEOUT, f"the collector to track the job '{name}'")["last_sweep"]
        status, answer = self.ha.call("POST", f"{path}/run")
        require(status == 200, f"the sweep of the job '{name}' was refused: {answer}")
        wait_until(lambda: self.ha.get(path)["last_sweep"] != before, flink.JOB_TIMEOUT, f"the sweep of the job '{name}'")

    def plant(self, garbage: Path) -> Path:
        """Creates an unreferenced file, and makes it and all other files old enough for every sweep."""
        garbage.parent.mkdir(parents=True, exist_ok=True)
        garbage.write_bytes(b"unreferenced")
        for directory, _, names in os.walk(self.data):
            for name in [".", *names] if ".holdfast" not in directory else []:
                with contextlib.suppress(FileNotFoundError):  # Flink deletes subsumed checkpoints in the background
                    os.utime(Path(directory, name), (time.time() - AGE_S,) * 2)
        return garbage

    def gc(self, cli: str, *arguments: object) -> str:
        """Runs `gc run` of the old or the new CLI, and returns its description."""
        words = ["gc", "run", *map(str, arguments), "--holdfast", "--min-age", "0s", "--yes"]
        done = subprocess.run([self.builds[cli] / "cli" / "holdfast", "--endpoint", self.ha.endpoints, *words, "--state-dir", self.rig.work / "state"],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
        with open(self.flink.logs / f"{cli}-cli.log", "a", encoding="utf-8") as log:
            log.write(f"$ holdfast {' '.join(words)}\n{done.stdout}{done.stderr}exit code {done.returncode}\n\n")
        description = f"the {cli} `holdfast {' '.join(words)}`"
        require(done.returncode == 0, f"{description} exited with code {done.returncode}; see {log.name}")
        return description


def local(uri: str) -> Path:
    return Path("/" + uri.removeprefix("file:").lstrip("/"))


def object_of(entry: dict[str, Any]) -> Path | None:
    uri = entry["properties"].get("object")
    return local(uri) if uri else None


def main() -> int:
    parser = argparse.ArgumentParser(prog="plugin-upgrade", description=__doc__.splitlines()[0])
    parser.add_argument("--order", action="append", choices=ORDERS, help="repeatable; default: both, on the same cluster")
    parser.add_argument("--json", metavar="FILE", help="write the results to FILE")
    parser.add_argument("--work", metavar="DIR", help="work in DIR and keep it; default: a temporary directory")
    args = parser.parse_args()
    result: dict[str, Any] = {"from": older.commit_of(older.WITHOUT_OBJECTS), "stages": []}
    daemon = {"build": older.build(older.WITHOUT_OBJECTS), "settings": SETTINGS}
    with reported(args.json, result), Rig("plugin-upgrade", "1.20", work=args.work, ha_options=daemon) as rig:
        story = Story(rig)
        story.start()
        for order in args.order or ORDERS:
            story.add_forward_only_jobs()
            rig.say(f"{order}: {len(story.jobs)} jobs run on the old daemon and the old plugin")
            for stage in ORDERS[order]:
                story.enter(*stage)
                result["stages"].append({"order": order, "daemon": stage[0], "plugin": stage[1], "jobs": list(story.jobs), "sweeps": story.sweeps})
                rig.say(f"{order}: {stage[0]} daemon, {stage[1]} plugin: {len(story.jobs)} jobs have their state")
    print("all jobs kept their state, and no sweep deleted a referenced checkpoint object")
    return 0


if __name__ == "__main__":
    main_guard("plugin-upgrade", main)
