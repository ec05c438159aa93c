"""The holdfastd under test, and the plugin's side of its protocol."""
from __future__ import annotations

import contextlib
import json
import os
import select
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from tests.deletion import programs
from tests.deletion.clock import DAY, Clock
from tests.deletion.ha_store import HaStore, Pointer, StoredJob
from tests.lib.loopback_http import Connection, Response
from tests.lib import family
from tests.lib.failure import Failure, require, wait_until

_SETTINGS = {"store.ballast": "0", "session.ttl-max": "1d", "session.proof-of-death": "false", "session.close-grace": "0", "gc.rate": "0",
             "observe.known": "false", "orphans.rest": "off",  # no request to a JobManager
             "verify.interval": "0"}  # the tests count and fail storage requests


class Paused(Exception):
    """The daemon has received SIGSTOP."""


def cluster_path(cluster: str) -> str:
    return f"/v1/clusters/{cluster}" if "/" in cluster else f"/v1/clusters/default/{cluster}"


class Daemon(HaStore):
    name = location = "holdfast"
    options = ["--holdfast"]

    def __init__(self, work: str, port: int, clock: Clock, environment: Mapping[str, str], path_of: Callable[[str], str]) -> None:
        self._path_of = path_of
        self.port = port
        self.settings: dict[str, str] = {}
        self.token = ""  # for a daemon with an access file
        self.log = f"{work}/holdfastd.log"
        self.may_be_paused = False  # whether call() looks out for a pause
        self.timers_run = False  # whether timers also fire while the test does not advance the clock
        self._clock = clock
        self._environment = environment
        self._process: subprocess.Popen[bytes] | None = None
        self._connection: Connection | None = None
        self._cache: dict[str, Any] = {}
        self._cache_revision: int | None = None
        self._cache_is_current = False

    def start(self, settings: Mapping[str, str]) -> None:
        self.settings = dict(settings)
        self.attach(self.port, self.launch(self.port))

    def launch(self, port: int) -> subprocess.Popen[bytes]:
        """Each replica has its own gc.state-dir, as on separate hosts."""
        settings = {**_SETTINGS, **self.settings, "listen": f"127.0.0.1:{port}"}
        if "election" in settings:
            settings["gc.state-dir"] += f"-{port}"
        return programs.start_daemon(settings, {**self._environment, **({} if self.timers_run else {"SHIM_DAEMON": "1"})}, self.log)

    def attach(self, port: int, process: subprocess.Popen[bytes]) -> None:
        """Further requests go to this process."""
        self.port, self._process, self._cache_revision = port, process, None
        self._connection = programs.connect_when_ready(process, port, self.log)
        self._wait_until_idle()

    def detach(self) -> subprocess.Popen[bytes]:
        assert self._process and self._connection
        self._connection.close()
        process, self._process, self._connection = self._process, None, None
        return process

    def send_signal(self, number: int = signal.SIGKILL) -> None:
        """Can be called from any thread."""
        if self._process:
            self._process.send_signal(number)

    def _request(self, method: str, path: str, data: bytes, headers: Mapping[str, str]) -> Response:
        assert self._process and self._connection
        self._connection.send(method, path, data, headers)
        while self.may_be_paused and not select.select([self._connection.input], [], [], .01)[0]:
            if os.waitid(os.P_PID, self._process.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT):
                raise Paused
        return self._connection.receive()

    def kill(self) -> None:
        if self._connection:
            self._connection.close()
        if self._process:
            tasks = family.children(self._process.pid)
            self._process.kill()
            self._process.wait()
            wait_until(lambda: not any(map(family.is_alive, tasks)), programs.TIMEOUT_S, "the task processes to end with the daemon", poll=.001)
        self._process = self._connection = None

    def shut_down(self) -> None:
        assert self._process
        self._process.terminate()
        for _ in range(10000):
            if self._process.poll() is not None:
                return self.kill()
            self._clock.advance(monotonic=1)  # an orderly shutdown waits for timers
            time.sleep(0.005)
        raise Failure("holdfastd did not exit after SIGTERM")

    def call(self, method: str, path: str, body: dict[str, Any] | bytes | None = None, headers: Mapping[str, str] | None = None) -> tuple[int, Any]:
        if method != "GET":
            self.invalidate()
        headers = {**({"Authorization": f"Bearer {self.token}"} if self.token else {}), **(headers or {})}
        if body is not None:
            headers["Content-Type"] = "application/json" if isinstance(body, dict) else "application/octet-stream"
        data = json.dumps(body).encode() if isinstance(body, dict) else body or b""
        assert self._connection
        try:
            response = self._request(method, path, data, headers)
        except ConnectionError:  # the daemon closes idle connections when the clock advances
            self._connection.close()
            self._connection = Connection(self.port)
            response = self._request(method, path, data, headers)
        return response.status, json.loads(response.body) if "json" in response.headers.get("content-type", "") else response.body

    def get(self, path: str) -> Any:
        """The response, or {} if the resource does not exist."""
        status, response = self.call("GET", path)
        require(status in (200, 404), f"GET {path} returned {status}: {response}")
        return response if status == 200 else {}

    def invalidate(self) -> None:
        """The metadata store may have changed."""
        self._cache_is_current = False

    def get_stored(self, path: str) -> Any:
        """As get(), for a response that only changes with the revision of the metadata store."""
        if not self._cache_is_current:
            revision = self.get("/v1/status")["revision"]
            if revision != self._cache_revision:
                self._cache, self._cache_revision = {}, revision
            self._cache_is_current = True
        if path not in self._cache:
            self._cache[path] = self.get(path)
        return self._cache[path]

    def _object_file(self, entry: Mapping[str, Any]) -> str | None:
        uri = entry["properties"].get("object")
        return self._path_of(uri) if uri else None

    def jobs(self, cluster: str) -> dict[str, StoredJob]:
        base, jobs = cluster_path(cluster), {}
        for entry in self.get_stored(base + "/jobs").get("jobs", []):
            listed = self.get_stored(f"{base}/jobs/{entry['id']}/checkpoints")
            job = StoredJob(has_graph=entry["state"] in ("running", "no leader", "stopped"), counter=listed["next_id"])
            job.checkpoints = [Pointer(each["id"], each["pointer"], "subsumed" in each["properties"]["discard_on"], self._object_file(each))
                               for each in listed["checkpoints"] if not each["quarantined"]]
            job.discards = [Pointer(each["id"], each["pointer"], True, self._object_file(each)) for each in listed["discards"]]
            if job.has_graph and not listed["checkpoints"]:
                job.use_restore_path(self.get_stored(f"{base}/graphs/{entry['id']}") or b"")
            if job.has_graph or job.checkpoints:
                jobs[entry["id"]] = job
        return jobs

    def run_timers(self, seconds: int = 11, rounds: int = 1) -> None:
        """Advances the monotonic clock, and waits until the garbage collector, the orphan scanner and the mirror are idle."""
        for _ in range(rounds):
            self._clock.advance(monotonic=seconds)
            self._wait_until_idle()

    def flush(self) -> None:
        """This route responds after the daemon's own earlier writes are durable."""
        self.get("/v1/roots")

    def record_use(self) -> None:
        """Lets the daemon store its time of use."""
        self.run_timers(61)
        self.flush()

    def _has_running_worker(self) -> bool:
        """No route shows that the mirror lists the jobs."""
        assert self._process
        states = []
        for thread in family.threads(self._process.pid):
            with contextlib.suppress(OSError), open(f"{thread}/stat", "rb") as file:
                states += [] if thread.endswith(f"/{self._process.pid}") else [file.read().rpartition(b") ")[2][:1]]
        return b"R" in states

    def _wait_until_idle(self) -> None:
        deadline, idle, pause = time.monotonic() + 120, 0, .003
        while idle < 3:  # a request can be served before the timers fire, or between two tasks
            gc = self.get("/v1/gc")
            busy = gc.get("now") or gc.get("records", {}).get("working")
            busy = busy or self.settings.keys() & {"orphans.policy", "admission.policy"} and self.get("/v1/orphans")["looking"]
            busy = busy or "usage.interval" in self.settings and any(each["working"] for each in self.get("/v1/usage?limit=1")["directories"])
            busy = busy or "mirror.target" in self.settings and (self._has_running_worker() or any(each["copying"] for each in self.get("/v1/mirror/jobs")["jobs"]))
            idle = 0 if busy else idle + 1
            if busy:
                require(time.monotonic() < deadline, "the daemon does not become idle")
                time.sleep(pause)
                pause = min(pause * 1.5, .05)
        self.invalidate()

    def expire_cli_sessions(self) -> None:
        """Ends the sessions that a killed `holdfast` command left, as their timeout would."""
        for leader in self.get("/v1/leaders")["leaders"]:
            if str(leader.get("holder")).startswith("holdfast "):
                self.call("DELETE", f"{cluster_path(leader['cluster'])}/sessions/{leader['session']}")

    def lead(self, cluster: str, checkpoint_directory: str, storage_directory: str, owner: str) -> Session | None:
        """Starts a JobManager of Flink 1.20. None if the cluster has a leader or the daemon rejects the session."""
        if self.get(cluster_path(cluster)).get("holder"):
            return None
        session = os.urandom(16).hex()
        status, response = self.call("POST", cluster_path(cluster) + "/sessions", {
            "session": session, "holder": "jobmanager", "ttl_ms": DAY * 1000, "flink_version": "1.20.2",
            "checkpoint_dir": checkpoint_directory, "storage_dir": storage_directory, "owner": owner})
        return Session(self, cluster, session, response.get("quarantine", {}).get("id")) if status == 200 else None


class Session:
    """The session of a leading JobManager."""

    def __init__(self, daemon: Daemon, cluster: str, session: str, quarantine: str | None) -> None:
        self.quarantine = quarantine  # the ID under which the jobs of the previous owner were quarantined
        self._daemon, self._base, self._id = daemon, cluster_path(cluster), session
        self._events = Connection(daemon.port)
        self._events.send("GET", f"{self._base}/sessions/{session}/events?contend=true")
        for line in self._events.input:
            if line.startswith(b"{") and (event := json.loads(line))["event"] == "granted":
                self._headers = {"Holdfast-Session": session, "Holdfast-Fence": str(event["fence"])}
                self.leader_session = event["leader_session"]
                return
        raise Failure(f"cluster {cluster} was not granted leadership")

    def call(self, method: str, path: str, body: dict[str, Any] | bytes | None = None, headers: Mapping[str, str] | None = None) -> Any:
        """A fenced request. None if it was rejected."""
        status, response = self._daemon.call(method, self._base + path, body, {**self._headers, **(headers or {})})
        return response if status == 200 else None

    def add_checkpoint(self, job: str, pointer: Pointer, started_ms: int, completed_ms: int, retained: int = 1, discarded: Sequence[int] = ()) -> list[int] | None:
        """Returns the numbers of the subsumed checkpoints, or None if the checkpoint was rejected."""
        properties = {"type": "SAVEPOINT" if "/savepoint-" in pointer.uri or pointer.is_legacy else "CHECKPOINT",
                      "unclaimed": not (pointer.claimed or pointer.is_legacy), "discard_on": ["subsumed"] if pointer.claimed else [],
                      **({"object": pointer.object} if pointer.object else {}), **({"state_id": pointer.state_id} if pointer.state_id else {})}
        response = self.call("POST", f"/jobs/{job}/checkpoints", {
            "id": pointer.number, "pointer": pointer.uri or None, "started_ms": started_ms, "completed_ms": completed_ms, "size": 1,
            "num_retained": retained, "discarded": list(discarded), "properties": properties})
        return list(response["subsumed"]) if response else None

    def reserve_checkpoint_number(self, job: str, at_least: int = 1) -> int:
        self.call("POST", f"/jobs/{job}/counter/raise", {"to": at_least})
        return int(self.call("POST", f"/jobs/{job}/counter/reserve", {"count": 1})["from"])

    def end_job(self, job: str, delete_cluster: bool, status: str = "") -> None:
        """The requests that follow the end of a job. An application cluster then deletes its HA data."""
        self.call("PUT", f"/results/{job}", {"result": {"id": job, **({"application-status": status} if status else {})}})
        self.call("DELETE", f"/jobs/{job}/checkpoints")
        self.call("DELETE", f"/jobs/{job}")
        self.call("POST", f"/results/{job}/clean", {"keep": False})
        if delete_cluster:
            self.call("DELETE", "")

    def close(self) -> None:
        self.call("DELETE", f"/sessions/{self._id}")
        self._events.close()
