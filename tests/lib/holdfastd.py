"""holdfastd as a process, and what it answers."""
import json
import shutil
import threading
import urllib.parse
from pathlib import Path

from tests.lib import http, maven
from tests.lib.failure import Failure, wait_until
from tests.lib.paths import BUILD
from tests.lib.places import Folder
from tests.lib.ports import free_port
from tests.lib.process import Process


class Holdfastd:
    """One daemon on the store of a place (places.py), and the Flink options that use it."""

    kind = "holdfast"
    granted = r"Holdfast: leadership granted, leader session (\S+), fence (\d+)"
    lost = r"Holdfast: leadership lost: (.*)"
    refused = r"Holdfast: write refused as fenced: (.*)"
    from_metadata = r"Holdfast: checkpoint (\d+) of job (\w+) is read from _metadata"
    recovered = r"Holdfast: recovered (\d+) checkpoint\(s\) of job (\w+), newest (\d+)"

    def __init__(self, work, flink_options=None, place=None, settings=None, host="127.0.0.1", build=BUILD):
        self.build = build
        self.host = host
        self.work = Path(work) / "holdfastd"
        self.place = place
        self.store = self.work / "store"  # when that is a folder
        self.port = 0
        self.process = None
        self.starts = 0
        self._flink_options = flink_options or {}
        self._settings = settings or {}
        self._paths = {}

    @property
    def url(self):
        return f"http://{self.host}:{self.port}"

    def settings(self):
        return {**self.place.settings(), "listen": f"{self.host}:{self.port}", "election": "standalone", "log.level": "info",
                **self._settings}

    def call(self, method, path, **options):
        return http.call(method, self.url + path, **options)

    @property
    def endpoints(self):
        """All of them, for clients."""
        return self.url

    def cli(self):
        """The `holdfast` program with the options that it needs to be answered."""
        return [self.build / "cli" / "holdfast", "--endpoint", self.endpoints]

    def require_alive(self):
        self.process.require_alive()

    def start(self):
        binary = self.build / "daemon" / "holdfastd"
        if not binary.exists():
            raise Failure(f"{binary} is not built: run cmake --build {self.build}")
        if self.place is None:
            self.place = Folder(self.work.parent).start()
        self.work.mkdir(parents=True, exist_ok=True)
        # Copies, here and in class_path: somebody may build while a long campaign runs.
        binary = shutil.copy(binary, self.work / "holdfastd")
        config = self.work / "holdfastd.yaml"
        self.port = free_port()  # clients know the address, so a restart has to come back to it
        config.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in self.settings().items()), "utf-8")
        config.chmod(0o600)
        self.process = Process("holdfastd", [binary, "--config", config], self.work / "holdfastd.log").start()
        self.wait_ready()
        return self

    def wait_ready(self, timeout=120):
        def ready():
            self.process.require_alive()
            return self.call("GET", "/readyz", timeout=2)[0] == 200
        wait_until(ready, timeout, "holdfastd to be ready", poll=0.01)

    def kill(self):
        self.process.kill()

    def restart(self):
        self.process.start()

    def replace(self, build):
        """An upgrade or a downgrade: restarts with the daemon of another build, on the same store and address."""
        self.stop()
        self.build = build
        shutil.copy(build / "daemon" / "holdfastd", self.work / "holdfastd")
        self.restart()
        self.wait_ready()

    def stop(self):
        if self.process:
            self.process.stop()

    def class_path(self):
        return [shutil.copy(maven.plugin_jar(), self.work / "holdfast-flink.jar")]

    def flink_options(self):
        return {"high-availability.type": "io.holdfast.flink.HoldfastHaServicesFactory",
                "holdfast.endpoints": self.endpoints, **self._flink_options}

    def get(self, path):
        """The answer's JSON, or None when it is not a 200."""
        status, answer = self.call("GET", path, timeout=5)
        return answer if status == 200 else None

    def cluster_path(self, cluster):
        """/v1/clusters/{ns}/{cluster}; the namespace is whatever the plugin registered the cluster under."""
        if cluster not in self._paths:
            for entry in (self.get("/v1/clusters") or {}).get("clusters", []):
                if entry.get("cluster") == cluster:
                    parts = [urllib.parse.quote(entry[key], safe="") for key in ("namespace", "cluster")]
                    self._paths[cluster] = "/v1/clusters/" + "/".join(parts)
        return self._paths.get(cluster)

    def wait_standby(self, cluster):
        """Waits until a JobManager stands in line for the leadership: only then does a kill measure a takeover."""
        def waiting():
            leaders = (self.get("/v1/leaders") or {}).get("leaders", [])
            return any(entry["waiting"] > 0 for entry in leaders if entry.get("cluster") == cluster)
        wait_until(waiting, 180, f"a standby of cluster {cluster}")

    def checkpoints(self, cluster, job):
        """The daemon's answer about a job's checkpoints, or None while it cannot say."""
        path = self.cluster_path(cluster)
        return self.get(f"{path}/jobs/{job}/checkpoints") if path else None

    def listed(self, cluster, job):
        """The entries of a job's checkpoint list, waiting a moment for a daemon that is just coming up."""
        return wait_until(lambda: self.checkpoints(cluster, job), 120, f"holdfastd to list the checkpoints of {job}",
                          poll=0.01)["checkpoints"]

    def objects(self, cluster, job):
        """The names of the job's checkpoint objects in high-availability.storageDir."""
        directory = f"{cluster}/checkpoints_{job}/"
        return {name.removeprefix(directory) for name in self.place.tree("ha").listing()[0] if name.startswith(directory)}

    def unreferenced_objects(self, cluster, job):
        """A running job has such objects for a moment during each commit."""
        present = self.objects(cluster, job)
        answer = self.checkpoints(cluster, job) or {}
        return present - {entry["properties"].get("object", "").rpartition("/")[2]
                          for entry in (*answer.get("checkpoints", []), *answer.get("discards", []))}

    def numbers(self, cluster, job):
        """Of a job's checkpoints, as a new leader would find them."""
        return [entry["id"] for entry in self.listed(cluster, job)]

    def dispatcher(self, cluster):
        """Its address as TaskManagers and clients see it."""
        leader_map = self.get(self.cluster_path(cluster) + "/leader") or {}
        found = leader_map.get("components", {}).get("dispatcher", {}).get("address")
        if not found:
            raise Failure(f"no dispatcher is published: {leader_map}")
        return found


class History:
    """A thread that asks for a job's checkpoints all the time and remembers every entry it ever saw."""

    def __init__(self, daemon, cluster, job, poll=0.05):
        self.entries = {}
        self.changed = set()
        self._ask = lambda: daemon.checkpoints(cluster, job)
        self._poll = poll
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._run, name="history", daemon=True)

    def start(self):
        self._thread.start()
        return self

    def stop(self):
        self._ended.set()
        self._thread.join()

    def _run(self):
        while not self._ended.wait(self._poll):
            self.note(self._ask())

    def note(self, answer):
        """Takes an answer in; the same id with another start is a number handed out twice."""
        for entry in (answer or {}).get("checkpoints", []):
            before = self.entries.setdefault(entry["id"], entry)
            if before.get("started_ms") != entry.get("started_ms"):
                self.changed.add(entry["id"])
