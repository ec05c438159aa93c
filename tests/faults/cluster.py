"""A Flink cluster under test: two JobManagers, one TaskManager and a stateful job, with each process on its own host."""
from __future__ import annotations

import enum
import os
import shutil
import subprocess
import time
import uuid
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from tests.faults import priority, proxies
from tests.faults.network import FLINK_SUBNET, Host, Network
from tests.faults.services import SERVICES, START_TIMEOUT_S
from tests.lib import flink, kube, maven
from tests.lib.failure import require, wait_until
from tests.lib.logs import LogFile
from tests.lib.process import Process

VERSION = maven.FLINK_LINES["1.20"]
RPC_PORT = 6123
POLL_S = 0.25
JOB_ARGUMENTS = ("--rate", "20", "--keys", "10", "--state-bytes", "10000")
APPLICATION = "org.apache.flink.container.entrypoint.StandaloneApplicationClusterEntryPoint"
LOST_NODE_DETECTION = "Holdfast: lost-node detection is active"
#: Without it, a JobManager that receives SIGTERM stops logging before it gives up leadership.
LOG_DURING_SHUTDOWN = "-Dlog4j.shutdownHookEnabled=false"
#: Time for a new standby to finish starting, and for the plugin's warm-up.
STANDBY_SETTLE_S = 5


class Setup(enum.Enum):
    """What a fault requires of the cluster from its start."""

    PLAIN = "plain"
    NO_PROBES = "no-probes"  # the HA service cannot open connections to Flink's hosts
    SIDECAR = "sidecar"  # each JobManager runs behind a sidecar proxy
    GATEWAY = "gateway"  # the plugin's first endpoint is nginx
    LOST_RESPONSE = "lost-response"  # checkpoints are triggered by the test, and each JobManager has a ResponseDropper
    PARTITION = "partition"  # the leader is cut off from the HA service, but not from its TaskManager and storage
    FAILSAFE = "failsafe"  # holdfast.failsafe is on; HF_FAULTS_FAILSAFE=1 turns it on in all other setups too
    APPLICATION = "application"  # application mode; all others are session clusters


def prepare(columns: Iterable[str]) -> None:
    """Builds and downloads what the columns require. A process that has created a Network can no longer download anything."""
    maven.flink_lib(VERSION)
    maven.container_jar(VERSION)
    maven.job_jar()
    for column in set(columns):
        if column == "plugin":
            maven.plugin_jar()
        elif column.startswith("kubernetes"):
            maven.kubernetes_jar(VERSION)
            kube.apiserver()
            kube.etcd()


class Cluster:
    """Creates its own network, so a process can have only one cluster at a time."""

    def __init__(self, work: Path, column: str, setup: Setup, restarts_left: bool, jvm_options: Sequence[str] = ()) -> None:
        work.mkdir(parents=True)
        self.work, self.column, self.setup = work, column, setup
        self.network = Network()
        self.service = SERVICES[column](self.network, work, VERSION)
        self.hosts: dict[Process, Host] = {}
        self.droppers: dict[Process, proxies.ResponseDropper] = {}
        self.task_logs: list[LogFile] = []
        self.gateway: proxies.Gateway | None = None
        self.flink: Any = None
        self.job = ""
        self.restarts_left = restarts_left
        self._jvm_options = jvm_options

    def start(self) -> None:
        """Returns when the job has completed a checkpoint and a standby is ready."""
        self.service.start()
        if self.setup is Setup.NO_PROBES:
            self.service.host.deny_egress(FLINK_SUBNET)
        self.flink = flink.Flink(self.work, VERSION, self.service, self._options(), slots=2)
        if self.setup is Setup.APPLICATION:
            self.deploy_application()
        self.start_jobmanager()
        self.start_jobmanager()
        self.start_taskmanager()
        if self.setup is not Setup.APPLICATION:
            self.task_logs[-1].wait_for("Successful registration at resource manager", START_TIMEOUT_S, "the TaskManager's registration",
                                        process=self.flink.taskmanagers[-1], poll=POLL_S)
            self.job = self.flink.submit(maven.job_jar(), *JOB_ARGUMENTS)
        wait_until(lambda: len(self.task_logs[-1].find(flink.TASK_RUNNING)) >= 2, START_TIMEOUT_S, "the job to run", POLL_S)
        if self.setup is Setup.LOST_RESPONSE:
            self.flink.wait_running(self.job)
            self.trigger_checkpoint()
        self.leader.lines.wait_for(flink.COMPLETED, START_TIMEOUT_S, "a checkpoint", poll=POLL_S)
        self.replace_standby()

    def _options(self) -> dict[str, str]:
        options = {"jobmanager.rpc.port": str(RPC_PORT), "high-availability.jobmanager.port": str(RPC_PORT), "rest.bind-port": "8081",
                   "jobmanager.bind-host": "0.0.0.0", "rest.bind-address": "0.0.0.0", "taskmanager.bind-host": "0.0.0.0",
                   "execution.checkpointing.interval": "1000 d" if self.setup is Setup.LOST_RESPONSE else "2 s",
                   "state.storage.fs.memory-threshold": "0"}
        if not self.restarts_left:
            options["restart-strategy.fixed-delay.attempts"] = "0"
            if self.setup in (Setup.PARTITION, Setup.LOST_RESPONSE):  # as docs/concepts/zookeeper-endpoint.md advises for such jobs
                options["high-availability.zookeeper.client.tolerate-suspended-connections"] = "false"
        if self.setup is Setup.FAILSAFE or os.environ.get("HF_FAULTS_FAILSAFE") == "1":
            options["holdfast.failsafe"] = "true"
        if self.setup is Setup.GATEWAY:
            direct = f"http://{self.service.endpoint}"
            self.gateway = proxies.Gateway(self.network.service_host(), self.work / "nginx", direct)
            options["holdfast.endpoints"] = f"{self.gateway.url},{direct}"
        return options

    def deploy_application(self, *arguments: str) -> None:
        """JobManagers started from now on run a new job id, with the options that the Flink Kubernetes Operator sets."""
        self.job = uuid.uuid4().hex
        self.flink.run_application(
            APPLICATION, maven.container_jar(VERSION), maven.job_jar(), "io.holdfast.testjob.StatefulJob", "--job-id", self.job, *arguments,
            "-Dexecution.shutdown-on-application-finish=false", "-Djob-result-store.delete-on-commit=false",
            f"-Djob-result-store.storage-path={(self.work / 'ha' / 'job-result-store' / self.job).as_uri()}")

    def start_jobmanager(self) -> flink.JobManager:
        host = self.network.flink_host()
        if self.setup is Setup.SIDECAR:
            proxies.add_sidecar(host, RPC_PORT, self.service.address)
        dropper = proxies.ResponseDropper(host, self.service.address, self.service.tls_contexts()) if self.setup is Setup.LOST_RESPONSE else None
        with host.entered():
            jobmanager: flink.JobManager = self.flink.start_jobmanager(
                f"-Djobmanager.rpc.address={host.address}", f"-Drest.address={host.address}", jvm_options=[LOG_DURING_SHUTDOWN, *self._jvm_options],
                wrapper=("unshare", "--mount", "--propagation", "private"))
        self.hosts[jobmanager] = host
        if dropper:
            self.droppers[jobmanager] = dropper
        return jobmanager

    def start_taskmanager(self) -> None:
        host = self.network.flink_host()
        with host.entered():
            taskmanager = self.flink.start_taskmanager(f"-Dtaskmanager.host={host.address}", jvm_options=self._jvm_options)
        self.hosts[taskmanager] = host
        self.task_logs.append(LogFile(taskmanager.log))

    def replace_standby(self) -> None:
        """Starts a JobManager if one is missing, and waits until the standby is ready to take over."""
        while len(self.flink.living()) < 2:
            self.start_jobmanager()
        for jobmanager in self.flink.living():
            jobmanager.lines.wait_for("Starting resource manager service", START_TIMEOUT_S, "the JobManager's start", process=jobmanager, poll=POLL_S)
        self.service.wait_standby(self.flink.cluster_id)
        self.prioritize()
        time.sleep(STANDBY_SETTLE_S)

    def prioritize(self) -> None:
        for process in [*self.hosts, *self.service.processes]:
            if process.alive():
                priority.raise_process(process.pid)

    @property
    def leader(self) -> flink.JobManager:
        leader: flink.JobManager = self.flink.leader()
        require(leader, "the cluster does not have exactly one leader")
        return leader

    def trigger_checkpoint(self) -> None:
        status, response = self.flink.rest("POST", f"/jobs/{self.job}/checkpoints", {}, timeout=60)
        require(status == 202, f"cannot trigger a checkpoint: {status} {response}")

    def revoke_storage(self, jobmanager: flink.JobManager) -> None:
        """Makes checkpoint storage and the HA directory read-only for one JobManager, in its own mount namespace."""
        for name in ("checkpoints", "ha"):
            directory = str(self.work / name)
            done = subprocess.run(["nsenter", f"--target={jobmanager.pid}", "--mount", "mount", "--bind", "-o", "ro", directory, directory],
                                  capture_output=True, text=True, check=False)
            require(not done.returncode, f"cannot make {directory} read-only: {done.stderr.strip()}")

    def kill_flink(self) -> None:
        for process in self.hosts:
            if process.alive():
                process.kill()

    def stop(self) -> None:
        self.kill_flink()
        if self.gateway:
            self.gateway.process.stop()
        self.service.stop()
        shutil.rmtree(self.work / "tmp", ignore_errors=True)  # each JVM unpacks a JAR of 20 MB there
