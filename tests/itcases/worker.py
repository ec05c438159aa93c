"""The JVM that runs Flink's ITCases one at a time on an HA service (java/io/holdfast/itcases/Worker.java)."""
from __future__ import annotations

import collections
import os
import select
import shutil
import signal
import subprocess
import time
import zipfile
from collections.abc import Mapping
from pathlib import Path
from typing import Literal, NamedTuple

from tests.lib import cache, javac, maven, probes
from tests.lib.failure import Failure
from tests.lib.flink import JAVA_OPTIONS, java

HERE = Path(__file__).resolve().parent
#: Test JAR -> the package whose ITCases run.
PACKAGES = {"flink-tests": "org/apache/flink/test/checkpointing", "flink-state-processor-api": "org/apache/flink/state/api"}
#: As in Flink's own build. The seed and a test's name select unaligned checkpoints, the changelog and file merging.
PROPERTIES = {"checkpointing.randomization": "true", "buffer-debloat.randomization": "true", "checkpointing.changelog": "random",
              "test.randomization.seed": "holdfast", "junit.jupiter.extensions.autodetection.enabled": "true",
              "user.country": "US", "user.language": "en"}


class Run(NamedTuple):
    """One execution of a test."""

    outcome: Literal["passed", "failed", "skipped"]
    reason: str
    services: list[str]  # the class of each MiniCluster's HA services
    commits: int  # read back and compared
    differences: list[str]
    seconds: float

    @property
    def plugin_clusters(self) -> int:
        return sum(name.startswith("io.holdfast.flink.") for name in self.services)


def unpacked_tests() -> Path:
    """The directory with the contents of the test JARs. The migration tests open their resources as files."""
    lib = maven.itcases_lib()

    def make(scratch: Path) -> Path:
        for artifact in PACKAGES:
            with zipfile.ZipFile(next(lib.glob(f"{artifact}-*-tests.jar"))) as jar:
                jar.extractall(scratch / "tests")
        return scratch / "tests"
    return cache.derived(f"{lib.name}-tests", make)


def class_names() -> list[str]:
    root = unpacked_tests()
    return [".".join(path.relative_to(root).with_suffix("").parts) for package in PACKAGES.values() for path in sorted((root / package).glob("*ITCase.class"))]


def agent(plugin: Path) -> Path:
    """The JAR with the agent, the worker and the comparison."""
    files = sorted(path for directory in ("java", "resources") for path in (HERE / directory).rglob("*") if path.is_file())

    def make(scratch: Path) -> Path:
        sources = [path for path in files if path.suffix == ".java"]
        classes = javac.classes("the agent of the ITCases", sources, f"{plugin}:{probes.junit()}:{maven.itcases_lib()}/*", scratch / "classes")
        return javac.jar(scratch / "agent.jar", classes, HERE / "resources", agent_class="io.holdfast.itcases.Agent")
    return cache.derived(f"itcases-agent-{cache.digest([*files, plugin], maven.itcases_lib().name)}.jar", make)


class Worker:
    """Starts its JVM on demand, and again after a test has crashed it or timed out."""

    def __init__(self, work: Path, log: Path, plugin: Path, flink_options: Mapping[str, str], timeout_s: float) -> None:
        self.log = log
        self._temporary = work / "tmp"
        self._plugin = plugin
        self._options = {**flink_options, "high-availability.storageDir": (self._temporary / "ha").as_uri()}
        self._timeout_s = timeout_s
        self._child: subprocess.Popen[bytes] | None = None
        self._events = -1
        self._unread = b""

    def tests(self, class_name: str) -> list[str]:
        """The names of a class's tests. An abstract class has none."""
        events = self._request(f"list {class_name}")
        if events["failed"] or events["difference"]:
            raise Failure(f"cannot list the tests of {class_name}: {(events['failed'] + events['difference'])[0]} (log: {self.log})")
        return events["test"]

    def run(self, class_name: str, index: int, plant: bool = False) -> Run:
        begin = time.monotonic()
        events = self._request(f"{'plant' if plant else 'run'} {class_name} {index}")
        if not events["passed"] and not events["skipped"] and not events["failed"]:
            events["failed"].append("JUnit did not find the test")
        return Run("failed" if events["failed"] else "passed" if events["passed"] else "skipped", [*events["failed"], *events["skipped"], ""][0][:500],
                   events["cluster"], len(events["compared"]), events["difference"], round(time.monotonic() - begin, 1))

    def stop(self) -> None:
        if self._child:
            self._child.kill()
            self._child.communicate()
            os.close(self._events)
            shutil.rmtree(self._temporary, ignore_errors=True)
        self._child, self._unread = None, b""

    def _start(self) -> subprocess.Popen[bytes]:
        self._temporary.mkdir(exist_ok=True)
        jar = agent(self._plugin)
        self._events, write_end = os.pipe()
        properties = {**PROPERTIES, "java.io.tmpdir": self._temporary, "itcases.events": f"/dev/fd/{write_end}", "log4j.configurationFile": "log4j2.properties",
                      **{f"itcases.ha.{name}": value for name, value in self._options.items()}}
        command = ["setpriv", "--pdeathsig", "KILL", "--", java(), "-Xms512m", "-Xmx2g", "-ea", *JAVA_OPTIONS, f"-javaagent:{jar}",
                   *(f"-D{name}={value}" for name, value in properties.items()),
                   "-cp", f"{jar}:{self._plugin}:{unpacked_tests()}:{probes.junit()}:{maven.itcases_lib()}/*", "io.holdfast.itcases.Worker"]
        with open(self.log, "ab") as log:
            child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log, pass_fds=[write_end], cwd=self._temporary, bufsize=0)
        os.close(write_end)
        return child

    def _request(self, command: str) -> dict[str, list[str]]:
        """Kind of event -> its texts. A crash or a timeout adds the event "failed"."""
        if self._child is None or self._child.poll() is not None:
            self.stop()
            self._child = self._start()
        assert self._child.stdin
        self._child.stdin.write(f"{command}\n".encode())
        events: dict[str, list[str]] = collections.defaultdict(list)
        deadline = time.monotonic() + self._timeout_s
        try:
            while "done" not in events:
                kind, _, text = self._read_line(deadline).partition(" ")
                events[kind].append(text)
        except TimeoutError:
            self._child.send_signal(signal.SIGQUIT)  # writes a thread dump to the log
            time.sleep(2)
            events["failed"].append(f"no result after {self._timeout_s:.0f} s")
            self.stop()
        except EOFError:
            events["failed"].append(f"the JVM exited with code {self._child.wait()}")
            self.stop()
        return events

    def _read_line(self, deadline: float) -> str:
        while b"\n" not in self._unread:
            remaining = deadline - time.monotonic()
            if remaining <= 0 or not select.select([self._events], [], [], remaining)[0]:
                raise TimeoutError
            if not (data := os.read(self._events, 65536)):
                raise EOFError
            self._unread += data
        line, _, self._unread = self._unread.partition(b"\n")
        return line.decode()
