"""A real YARN ResourceManager on loopback. It has no nodes, so its applications wait for a container."""
from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.lib import http, maven
from tests.lib.failure import require, wait_until
from tests.lib.flink import java
from tests.lib.ports import free_port
from tests.lib.process import Process

PREFIX = "yarn.resourcemanager."
_JVM = ("--add-opens=java.base/java.lang=ALL-UNNAMED", "-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData")
_ADDRESSES = ("address", "scheduler.address", "resource-tracker.address", "admin.address", "webapp.address")
_TIMEOUT_S = 240


def write_site(path: Path, values: Mapping[str, object]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    rows = "".join(f"<property><name>{key}</name><value>{value}</value></property>\n" for key, value in values.items())
    path.write_text(f"<configuration>\n{rows}</configuration>\n", "utf-8")


class ResourceManager:
    def __init__(self, work: Path, is_standby: bool = False) -> None:
        self._state = "STANDBY" if is_standby else "ACTIVE"
        suffixes = (".own", ".other") if is_standby else ("",)
        site = {f"{PREFIX}{key}{suffix}": f"127.0.0.1:{free_port()}" for key in _ADDRESSES for suffix in suffixes}
        self.address = site[f"{PREFIX}webapp.address{suffixes[0]}"]
        if is_standby:
            site |= {f"{PREFIX}ha.enabled": "true", f"{PREFIX}ha.rm-ids": "own,other", f"{PREFIX}ha.id": "own", f"{PREFIX}ha.automatic-failover.enabled": "false"}
        write_site(work / "yarn-site.xml", site)
        write_site(work / "capacity-scheduler.xml", {"yarn.scheduler.capacity.root.queues": "default", "yarn.scheduler.capacity.root.default.capacity": 100})
        self._process = Process("ResourceManager", [java(), *_JVM, f"-Djava.io.tmpdir={work}", "-cp", f"{work}:{maven.yarn_lib()}/*",
                                                    "org.apache.hadoop.yarn.server.resourcemanager.ResourceManager"], work / "resourcemanager.log")

    def _call(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        code, response = http.call(method, f"http://{self.address}/ws/v1/cluster/{path}?user.name=flink", body, timeout=60)
        return code, response

    def start(self) -> None:
        self._process.start()
        wait_until(lambda: self._process.require_alive() or self._is_started(), _TIMEOUT_S, "the ResourceManager", poll=0.5)

    def _is_started(self) -> bool:
        code, response = self._call("GET", "info")
        return code == 200 and isinstance(response, dict) and response["clusterInfo"]["haState"] == self._state

    def stop(self) -> None:
        self._process.stop()

    def submit(self, name: str, kind: str = "Apache Flink") -> str:
        application: str = self._call("POST", "apps/new-application", b"")[1]["application-id"]
        code, response = self._call("POST", "apps", {"application-id": application, "application-name": name, "application-type": kind,
                                                     "am-container-spec": {"commands": {"command": "true"}}, "resource": {"memory": 1024, "vCores": 1}})
        require(code == 202, f"the ResourceManager refused {name}: {response}")
        self._wait_for(application, "ACCEPTED")
        return application

    def kill(self, application: str) -> None:
        self._call("PUT", f"apps/{application}/state", {"state": "KILLED"})
        self._wait_for(application, "KILLED")

    def _wait_for(self, application: str, state: str) -> None:
        wait_until(lambda: self._call("GET", f"apps/{application}/state")[1] == {"state": state}, _TIMEOUT_S, f"{application} to be {state}", poll=0.1)
