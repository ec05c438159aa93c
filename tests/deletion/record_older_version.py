"""Records GC runs, imports, batches of archives and mirrors in the sandbox, for `python3 -m tests.compat.record`.

A fixture has one entry for each case, which older_data.py loads. Flink's binary files contain URIs that cannot be
replaced, so most cases use the bucket, whose URIs are the same in every sandbox.
"""
from __future__ import annotations

import contextlib
import json
import os
from collections.abc import Iterator, Mapping
from typing import Any
from unittest import mock

from tests.compat.release import Release, require_portable
from tests.deletion import flink_format, programs
from tests.deletion.clock import DAY, HOUR
from tests.deletion.older_data import OlderData
from tests.deletion.programs import Fault
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.lib.failure import require

Cases = dict[str, dict[str, Any]]


class Recorder(OlderData):
    def files(self) -> dict[str, bytes]:
        tops = ("data", "export", "state/alice", *(f"store/{name}" for name in ("meta", "log", "snap", "payload")))
        return {os.path.relpath(path, self.sandbox.work): data for top in tops for path, data in self.storage.snapshot(f"{self.sandbox.work}/{top}").items()}

    def capture(self, before: Mapping[str, bytes], with_store: bool = False, **answers: Any) -> dict[str, Any]:
        """The present state, the files that were removed since `before`, and what the release reports."""
        after = self.files()
        removed = {path: data for path, data in before.items() if path.startswith("data/") and path not in after}
        written = {path: data if path.startswith("store/") else self.generalize(data) for path, data in after.items() if with_store or not path.startswith("store/")}
        reported = self.generalize(json.dumps(answers).encode())
        require_portable({**removed, **written, "answers": reported})
        return {"scheme": self.storage.scheme, "time": int(self.clock.now()), "answers": json.loads(reported),
                "config_maps": {name: resource for (kind, name), resource in self.kubernetes.api.resources.items() if kind == "configmaps"},
                **{key: {path: data.decode("latin-1") for path, data in sorted(files.items())} for key, files in (("removed", removed), ("written", written))}}

    def record(self, *arguments: str, with_store: bool = False) -> dict[str, Any]:
        before = self.files()
        self.prepare(*arguments)
        return self.capture(before, with_store)

    def begin(self, in_bucket: bool = False) -> str:
        """Returns the directory of a job that has one checkpoint, which references its file by a relative path, and three unreferenced files."""
        self.reset(in_bucket=in_bucket)
        directory = f"{self.cp1}/{JOB_A}"
        self.storage.write(f"{directory}/chk-5/_metadata", flink_format.metadata(5, os.path.basename(self.state_file(f"{directory}/chk-5")), []))
        for _ in range(3):
            self.state_file(f"{directory}/shared")
        self.clock.advance(wall=2 * DAY)
        return directory

    def record_run(self, *arguments: str, fault: Fault | None = None) -> dict[str, Any]:
        before = self.files()
        require(self.attempt(*arguments, fault=fault).fault_hit if fault else self.prepare(*arguments), self.explain("the run was not interrupted"))
        return self.capture(before, status=self.json("gc", "status", "--folder", self.uri(self.cp1)))

    def suspended_job(self, cluster: str = "orders", job: str = JOB_A) -> None:
        self.store_job(self.kubernetes, cluster, job, self.checkpoint(f"{self.cp1}/{job}", 1, [self.state_file(f"{self.cp1}/{job}/shared")]))
        self.jar(cluster, f"job_{job}")

    def exported_job(self) -> None:
        self.reset(in_bucket=True)
        self.suspended_job()
        self.prepare("export", f"{self.sandbox.work}/export", "--from", "kubernetes", "--cluster-id", "orders")


@contextlib.contextmanager
def _recorder(release: Release) -> Iterator[Recorder]:
    """The sandbox's ZooKeeper is still the present holdfastd."""
    start_daemon = programs.start_daemon
    with contextlib.ExitStack() as cleanup:
        Recorder.setUpClass()
        cleanup.callback(Recorder.doClassCleanups)
        cleanup.enter_context(mock.patch.multiple(programs, HOLDFAST=str(release.cli), HOLDFASTD=str(release.daemon),
                                                  start_daemon=lambda settings, *rest: start_daemon(release.supported(settings), *rest)))
        recorder = Recorder()
        recorder.setUp()
        yield recorder


def gc(release: Release) -> Cases:
    with _recorder(release) as case:
        cases = {"directory": case.record_run("gc", "run", "--job-folder", case.begin()),
                 "bucket": case.record_run("gc", "run", "--job-folder", case.uri(case.begin(in_bucket=True))),
                 "interrupted": case.record_run("gc", "run", "--job-folder", case.begin(), fault=Fault("kill", 3, "rename")),
                 "pin": case.record("checkpoints", "pin", case.begin() + "/chk-5")}
        directory = case.begin()
        case.storage.write(f"{directory}/chk-6/_metadata", flink_format.metadata(6, os.path.basename(case.state_file(f"{directory}/chk-6")), []))
        cases["checkpoint"] = case.record_run("checkpoints", "delete", f"{directory}/chk-5")
        case.reset()
        case.jar("orders", f"job_{JOB_A}")
        case.clock.advance(wall=2 * DAY)
        cases["ha_directory"] = case.record("gc", "run", "--ha-folder", case.storage.ha_directory, "--holdfast", "--sole")
        if release.includes("7e4af6a"):
            case.begin()
            cases["retention"] = case.record_run("gc", "run", "--folder", case.cp1, "--no-ha", "--older-than", "1d")
        return cases


def imports(release: Release) -> Cases:
    with _recorder(release) as case:
        cases = {}
        for target in ("holdfast", "kubernetes"):
            case.exported_job()
            case.kubernetes.drop("orders")
            cases[target] = case.record(*case.import_command(target), with_store=True)
        if release.includes("37d1b83"):
            case.reset(in_bucket=True)
            case.suspended_job()
            cases["move"] = case.record(*case.move_command(), with_store=True)
            case.reset(in_bucket=True)
            case.suspended_job()
            require(case.kill_after_request(case.sandbox.bucket.server, lambda request: request.method == "PUT", 2, *case.move_command()),
                    case.explain("the import was not interrupted"))
            cases["interrupted"] = case.capture({}, with_store=True)
        return cases


def batches(release: Release) -> Cases:
    with _recorder(release) as case:
        case.reset(in_bucket=True)
        case.suspended_job("orders", JOB_A)
        case.suspended_job("billing", JOB_B)
        case.prepare("orphans", "list", "--no-rest")
        case.clock.advance(wall=HOUR)
        before, data = case.files(), case.config_map_data()
        case.prepare("orphans", "clean", "--all", "--no-rest")
        return {"kubernetes": case.capture(before, undo=case.json("undo", "list"), config_map_data=data)}


def mirrors(release: Release) -> Cases:
    with _recorder(release) as case:
        case.reset(in_bucket=True)
        directory = f"{case.cp1}/{JOB_A}"
        shared = case.state_file(f"{directory}/shared")
        for number in (1, 2):
            case.clock.advance(wall=HOUR)
            case.checkpoint(directory, number, [shared, case.state_file(f"{directory}/shared")])
            case.prepare(*case.mirror_command(keep=3))
        cases = {"command": case.capture({}, **case.mirror_reports())}
        case.clock.advance(wall=HOUR)
        case.checkpoint(directory, 3, [shared, case.state_file(f"{directory}/shared")])
        require(case.kill_after_request(case.sandbox.bucket.server, lambda request: request.method == "PUT" and "/files/" in request.path, 1,
                                        *case.mirror_command(keep=3)), case.explain("the mirror was not interrupted"))
        cases["interrupted"] = case.capture({})
        if release.includes("7e4af6a"):
            case.sandbox.reset(case.mirror_settings(), in_bucket=True)
            job = PluginJob(case, "blue", JOB_A, case.cp1)
            shared = job.shared_file()
            for number in (1, 2):
                case.clock.advance(wall=1)
                job.complete(number, [shared])
                case.daemon.run_timers(5)
            job.suspend()
            cases["daemon"] = case.capture({}, with_store=True, **case.mirror_reports())
        return cases
