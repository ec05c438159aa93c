"""Records what a released CLI writes, as fixtures for test_older_versions.py.

    python3 -m tests.deletion.record_older_version COMMIT PROGRAM

PROGRAM is `holdfast`, built from COMMIT. An existing fixture is never overwritten.
"""
from __future__ import annotations

import json
import os
import sys
from pathlib import Path
from unittest import mock

from tests.deletion import programs
from tests.deletion.clock import DAY
from tests.deletion.scenario import JOB_A, Scenario

FIXTURES = Path(__file__).parent / "older_versions"


class Recorder(Scenario):
    def begin(self, in_bucket: bool = False) -> str:
        """Returns the directory of a job that has one checkpoint and three unreferenced files."""
        self.reset(in_bucket=in_bucket)
        directory = f"{self.cp1}/{JOB_A}"
        self.checkpoint(directory, 5)
        for _ in range(3):
            self.state_file(f"{directory}/shared")
        self.clock.advance(wall=2 * DAY)
        return directory

    def record(self, *arguments: str) -> dict[str, object]:
        """The files that the command has removed, and those that it has written."""
        def files() -> dict[str, str]:
            found = {**self.storage.snapshot(), **self.storage.snapshot(self.sandbox.state_directory("alice"))}
            return {os.path.relpath(path, self.sandbox.work): data.decode("latin-1") for path, data in found.items()}

        before = files()
        self.prepare(*arguments)
        after = files()
        return {"removed": {path: data for path, data in before.items() if path not in after},
                "written": {path: data for path, data in after.items() if path not in before}}

    def record_all(self) -> dict[str, object]:
        cases = {"directory": self.record("gc", "run", "--job-folder", self.begin()),
                 "pin": self.record("checkpoints", "pin", self.begin() + "/chk-5")}
        self.jar("orders", f"job_{JOB_A}")
        self.clock.advance(wall=2 * DAY)
        cases["ha_directory"] = self.record("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast", "--sole")
        directory = self.begin(in_bucket=True)
        return {**cases, "bucket": self.record("gc", "run", "--job-folder", self.uri(directory))}


def main(commit: str, program: str) -> None:
    Recorder.setUpClass()
    try:
        recorder = Recorder()
        recorder.setUp()
        with mock.patch.object(programs, "HOLDFAST", os.path.abspath(program)):
            cases = recorder.record_all()
    finally:
        Recorder.doClassCleanups()
    with open(FIXTURES / f"{commit}.json", "x", encoding="utf-8") as file:
        file.write(json.dumps(cases, indent=1, sort_keys=True) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2])
