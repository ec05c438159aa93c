"""Starts and stops the cluster, and causes faults of its nodes, containers and DNS."""
from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.lib import kube, maven
from tests.lib.failure import Failure, require, wait_until
from tests.lib.pods import host, images, programs
from tests.lib.process import Process
from tests.lib.programs import versitygw
from tests.lib.s3 import S3
from tests.runner.enclose import own_network

Json = dict[str, Any]
ADDRESS = "10.200.0.1"
START_S = 600
#: The times of kubeadm's default configuration. The server has no upstream.
_COREFILE = """.:53 {{
    bind {address}
    kubernetes cluster.local in-addr.arpa {{
        kubeconfig {kubeconfig} test
        ttl 30
    }}
    cache 30
}}
"""


#: Everything that is downloaded or built for the cluster. The cluster's own network reaches nothing.
SUPPLIES = (programs.search_path, programs.coredns, images.flink, maven.plugin_jar, versitygw)


def fetch() -> None:
    for supply in SUPPLIES:
        supply()


class Cluster:
    """Entering it moves the calling thread, for good, into a new network namespace that contains the control plane. CoreDNS and an S3 server
    run there too, so they survive the faults of a node."""

    def __init__(self, work: Path, nodes: int = 2) -> None:
        self.state, self.nodes = work / "cluster", nodes
        self.storage = S3(work, host=ADDRESS, port=9000)
        self._stack = contextlib.ExitStack()

    def __enter__(self) -> Cluster:
        try:
            self._start()
        except BaseException:
            self._stack.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def _start(self) -> None:
        name = f"holdfast-pods-{os.getpid()}"
        signal.signal(signal.SIGTERM, signal.default_int_handler)  # otherwise the cgroups would remain
        self._stack.enter_context(host.cgroup(name))
        (self.state / "images").mkdir(parents=True)
        images.write_all(self.state / "images")
        search_path = os.pathsep.join([*map(str, programs.search_path()), os.environ["PATH"], "/usr/sbin"])
        coredns = programs.coredns()
        self.environment = {"PATH": search_path, "HOME": str(self.state), "KUBECONFIG": str(self.state / "kubeconfig")}
        require(own_network(), "cannot create a network namespace")
        settings = {**self.environment, "STATE": self.state, "NODES": self.nodes, "CGROUP": name, "CNI": programs.runtime() / "usr" / "lib" / "cni"}
        script = Process("cluster", ["env", "-i", *(f"{key}={value}" for key, value in settings.items()), Path(__file__).with_name("cluster.sh"), "start"],
                         self.state / "cluster.log").start()
        self._stack.callback(script.stop, 0)  # unshare ignores SIGTERM, and kills the namespace when it is killed
        wait_until(lambda: script.require_alive() or (self.state / "ready").exists(), START_S, self._start_logs, poll=0.2)
        self.api = kube.Api(f"https://{ADDRESS}:6443", self.state / "ca.pem", (self.state / "token").read_text("utf-8").strip())
        (self.state / "Corefile").write_text(_COREFILE.format(address=ADDRESS, kubeconfig=self.state / "kubeconfig"), "utf-8")
        self.dns = Process("CoreDNS", [coredns, "-conf", self.state / "Corefile"], self.state / "coredns.log", {"no_proxy": "*"}).start()
        self._stack.callback(self.dns.stop)
        self._stack.callback(self.storage.start().stop)

    def _start_logs(self) -> str:
        return "the nodes: " + " | ".join(f"{path.name}: {path.read_text('utf-8', 'replace')[-300:]}" for path in sorted(self.state.glob("[cn]*.log")))

    def run(self, *words: str | Path, text: str | None = None, timeout: float = 300, **environment: str) -> str:
        """Runs kubectl, helm or another program as the cluster's administrator, and returns its output."""
        done = subprocess.run(list(map(str, words)), input=text or "", capture_output=True, text=True, timeout=timeout, check=False,
                              env={**self.environment, **environment})
        if done.returncode:
            raise Failure(f"{' '.join(map(str, words))[:200]} exits with {done.returncode}: {(done.stdout + done.stderr).strip()[-1200:]}")
        return done.stdout

    def pods(self, namespace: str, selector: str = "") -> list[Json]:
        return list(self.api.call("GET", f"/api/v1/namespaces/{namespace}/pods?labelSelector={selector}")["items"])

    def pod(self, namespace: str, name: str) -> Json:
        return dict(self.api.call("GET", f"/api/v1/namespaces/{namespace}/pods/{name}"))

    def delete(self, pod: Json, force: bool = False) -> None:
        """Does not wait."""
        self.api.call("DELETE", f"/api/v1/namespaces/{pod['metadata']['namespace']}/pods/{pod['metadata']['name']}", {"gracePeriodSeconds": 0} if force else None)

    @staticmethod
    def processes(pod: Json) -> list[int]:
        """The processes of a pod's first container, oldest first."""
        container, found = pod["status"]["containerStatuses"][0]["containerID"].rpartition("/")[2], []
        for path in Path("/proc").glob("[0-9]*/cgroup"):
            with contextlib.suppress(OSError):
                if container in path.read_text("utf-8"):
                    found.append((int(path.with_name("stat").read_text("utf-8").rpartition(")")[2].split()[19]), int(path.parent.name)))
        return [pid for _, pid in sorted(found)]

    def kill(self, *pods: Json) -> None:
        """SIGKILL for the pods' containers, which the kubelet then restarts."""
        for pid in [pid for pod in pods for pid in self.processes(pod)]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def exhaust_memory(self, pod: Json) -> None:
        """Fills the container's memory until the kernel kills its main process."""
        pids, names = self.processes(pod), ("-n", pod["metadata"]["namespace"], pod["metadata"]["name"])
        largest = max(pids, key=lambda pid: int(Path(f"/proc/{pid}/statm").read_text("utf-8").split()[1]))
        Path(f"/proc/{largest}/oom_score_adj").write_text("1000", "utf-8")
        with contextlib.suppress(Failure):  # it is killed too
            self.run("kubectl", "exec", *names, "--", "sh", "-c", "tail /dev/zero & " * 4 + "wait", timeout=120)

    def reuse_address(self, pod: Json) -> bool:
        """Makes a deleted pod's address the next one that its node assigns. False: the address is still in use."""
        address, addresses = pod["status"]["podIP"], self.state / pod["spec"]["nodeName"] / "lib/cni/networks/pods"
        network, _, last = address.rpartition(".")
        (addresses / "last_reserved_ip.0").write_text(f"{network}.{int(last) - 1}", "utf-8")
        return not (addresses / address).exists()

    @contextlib.contextmanager
    def paused(self, *pods: Json) -> Iterator[None]:
        pids = [pid for pod in pods for pid in self.processes(pod)]
        try:
            for pid in pids:
                os.kill(pid, signal.SIGSTOP)
            yield
        finally:
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGCONT)

    @contextlib.contextmanager
    def disconnected(self, node: str) -> Iterator[None]:
        """The node drops all packets. Its processes continue."""
        self.run("ip", "link", "set", node, "nomaster")
        try:
            yield
        finally:
            self.run("ip", "link", "set", node, "master", "lan")

    @contextlib.contextmanager
    def without_dns(self) -> Iterator[None]:
        """Lookups time out."""
        self.dns.pause()
        try:
            yield
        finally:
            self.dns.resume()

    def describe(self) -> str:
        """For a failure's report."""
        events = json.loads(self.run("kubectl", "get", "events", "-A", "--field-selector", "type=Warning", "-o", "json"))["items"]
        return self.run("kubectl", "get", "pods", "-A", "-o", "wide") + "".join(
            f"{each['involvedObject']['name']}: {each['message'][:200]}\n" for each in events[-10:])
