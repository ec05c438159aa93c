"""What each guide presumes: a machine, its packages, a Flink, servers. Each is a context manager and knows:

prefix       words before the command of a block: the machine it runs on
path         folders of programs that the reader has, before those of the system
values       what the reader would write into the blocks that are marked as his own
command()    runs something there and gives its output; tell(): logs, for whoever looks for a failure
neighbours   the other clusters of the used environment (neighbours.py)
check()      raises Failure unless the guide acted on its own cluster and left the neighbours unchanged
"""
import base64
import contextlib
import json
import os
import re
import shutil
import subprocess
import time
import uuid
import zipfile
from pathlib import Path

import yaml

from tests.deploy import chart, packages
from tests.gc.test_gc_cli import metadata
from tests.guides import kubelet
from tests.guides.neighbours import AzureDirectory, Directory, Endpoint, GcsDirectory, Neighbours, OssDirectory
from tests.guides.small_kube import SmallKube
from tests.lib import flink_home, kube, maven, programs
from tests.lib.azure import AzureServer
from tests.lib.failure import Failure, require, wait_until
from tests.lib.flink import SLOW_START, java
from tests.lib.gcs_identities import GoogleIdentities
from tests.lib.gcs_strict import StrictGcs
from tests.lib.hdfs import Hdfs
from tests.lib.kerberos import Kdc
from tests.lib.leftovers import Leftovers, Storage, job_of
from tests.lib.oss import OssServer
from tests.lib.paths import BUILD
from tests.lib.pods import cluster as pods
from tests.lib.pods import images
from tests.lib.ports import free_port
from tests.lib.s3 import S3
from tests.lib.zookeeper import Ensemble, ZooKeeper
from tests.lib.zookeeper_client import Client
from tests.orphans import test_migration
from tests.rpc.harness import Daemon, JobManager

PATIENCE_S = 120


def in_bucket(server):
    """The prefix `flink` in the bucket of a versitygw, which keeps objects as files."""
    return Directory(server.work / "store" / server.bucket / "flink", f"s3://{server.bucket}/flink")


class World:
    """This machine, with holdfastd and holdfast as they are built here in place of the packages."""

    needs_root = own_network = False
    is_short = True
    #: True if tests/table.py names the guide in a suite of its own, so that --all leaves it out.
    has_own_suite = False
    #: Pages that a guide's reader has followed before, on the same machines; each begins in a new shell.
    pages_before = ()
    #: The guide's own cluster.
    namespace, cluster = "default", "my-cluster"
    #: False if the guide interrupts the sessions of running clusters.
    keeps_sessions = True
    neighbours = None

    @staticmethod
    def fetch():
        pass

    def __init__(self, work):
        self.work = work
        self.mark = uuid.uuid4().hex  # in the environment of all that a reader starts
        self.prefix, self.path, self.values = [], [BUILD / "daemon", BUILD / "cli"], {}
        self.state, self.home = str(work / "state"), str(work / "home")
        self.environment = {"HOME": self.home, "FLINK_PID_DIR": str(work), "JVM_ARGS": f"{SLOW_START} -XX:TieredStopAtLevel=1",
                            "JAVA_HOME": str(Path(java()).resolve().parents[1])}
        self._stack = contextlib.ExitStack()

    def __enter__(self):
        Path(self.home).mkdir()
        try:
            self.start()
        except BaseException:
            self._stack.close()
            raise
        return self

    def __exit__(self, *_):
        self._stack.close()

    def start(self):
        pass

    def run(self, server):
        """Starts a server; it ends with this world."""
        self._stack.callback(server.stop)
        return server.start()

    def share(self, directory):
        """Makes this a used environment, in which other clusters share the directory."""
        self.neighbours = Neighbours(directory, self.cluster, self.endpoints)
        self._stack.callback(self.neighbours.stop)
        return self.neighbours

    def endpoints(self):
        """Where the guide's daemons listen."""
        return [Endpoint(self.values["LISTEN"].rpartition(":")[2])] if "LISTEN" in self.values else []

    def after_block(self):
        """The neighbours join as soon as the guide has started its daemon."""
        if self.neighbours and not self.neighbours.managers and self.neighbours.leader():
            self.neighbours.on_daemon(self.namespace)

    def check(self):
        if self.neighbours:
            self.neighbours.check(self.keeps_sessions)
        self.check_result()

    def check_result(self):
        """Checks the guide's own cluster. By default: if the guide runs Flink, its job writes to the shared checkpoint directory."""
        if "JOB_CLASS" not in self.values:
            return
        selected = self.command("bash", "-c", f'. {self.state}/state; echo "$JOB"').strip()
        require(re.fullmatch("[0-9a-f]{32}", selected) and selected not in self.neighbours.jobs, f"the guide selected the job {selected!r}")

        def shares_directory():
            jobs = {each["id"] for each in self.neighbours.get(f"/v1/clusters/{self.namespace}/{self.cluster}/jobs")["jobs"]}
            return any((self.neighbours.directory.path / "checkpoints" / job).is_dir() for job in jobs - self.neighbours.jobs)
        wait_until(shares_directory, PATIENCE_S, f"a job of {self.cluster} in the shared checkpoint directory", poll=0.5)

    def begin(self, prefix):
        """Where the first block on a machine begins."""
        subprocess.run([*prefix, "sh", "-c", 'mkdir -p "$1" && rm -f "$1/state" && echo "$2" >"$1/cwd"', "sh", self.state, self.home], check=True)

    def hosts(self, _page):
        """Prefixes of the machines on which a page is followed."""
        return [self.prefix]

    def others(self):
        """Prefixes of the other hosts, if there are any."""
        raise Failure("this guide has one host")

    def command(self, *words):
        done = subprocess.run([*self.prefix, *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
        if done.returncode:
            raise Failure(f"{' '.join(map(str, words))}: {done.stdout.strip()[-300:]}")
        return done.stdout

    def tell(self):
        places = [f"{self.home}/*.log", f"{self.values.get('FLINK_HOME', self.home)}/log/*", "/var/log/holdfastd.log"][:3 if self.prefix else 2]
        return self.command("sh", "-c", f"for f in {' '.join(places)}; do [ ! -f $f ] || {{ echo \"== $f\"; grep -E 'WARN|ERROR|Holdfast|Exception|level=(warn|error)' $f | tail -n 12; }}; done")

    def flink(self):
        """A Flink of the reader's own, and a job that keeps state."""
        home = flink_home.install(self.work / "flink")
        self.values.update(FLINK_HOME=home, JOB_JAR=maven.job_jar(), JOB_CLASS="io.holdfast.testjob.StatefulJob")
        return home


class Host(World):
    """A Debian of its own: this machine's files with changes in memory, a loopback of its own, packages to install. In place of
    systemd stands a script that runs the unit's command as the unit's user."""

    needs_root = True
    is_short = False
    SYSTEMCTL = """#!/bin/sh
set -e
for unit; do :; done
pid=/run/$unit.pid
case $1 in stop | restart | disable)
    if [ -f "$pid" ]; then
        kill "$(cat "$pid")"
        while kill -0 "$(cat "$pid")" 2>/dev/null; do sleep 0.1; done
        rm "$pid"
    fi ;;
esac
case $1 in start | restart | enable)
    if [ ! -f "$pid" ] || ! kill -0 "$(cat "$pid")" 2>/dev/null; then
        command=$(sed -n 's/^ExecStart=//p' "/usr/lib/systemd/system/$unit.service")
        user=$(sed -n 's/^User=//p' "/usr/lib/systemd/system/$unit.service")
        setpriv --reuid "$user" --regid "$user" --init-groups --no-new-privs $command >>"/var/log/$unit.log" 2>&1 &
        echo $! >"$pid"
    fi ;;
esac
"""

    def start(self):
        if os.geteuid() != 0:
            raise Failure("this guide needs root: it mounts")
        maven.plugin_jar()
        debs = self.work / "debs"
        made = packages.make(debs)
        packages.check("holdfast-flink" in made, "cpack has not found the plugin")
        bin_folder = self.work / "bin"
        bin_folder.mkdir()
        script = bin_folder / "systemctl"
        script.write_text(self.SYSTEMCTL, "utf-8")
        script.chmod(0o755)
        self.path = [bin_folder]
        self.flink()
        self.values["PACKAGE_DIR"] = debs
        self.machine = self._stack.enter_context(packages.Overlay(network=True))
        self.prefix = [str(word) for word in self.machine.inside()]
        self.state, self.home = "/run/guide", "/root"
        self.environment["HOME"] = "/root"
        self.values["HOST"] = "localhost"
        self.share(Directory(self.file("/var/lib/flink"), "file:/var/lib/flink"))

    def file(self, path):
        """The path at which the test accesses a file of the first host."""
        return Path(f"/proc/{self.machine.keeper.pid}/root{self.machine.folder}/all{path}")

    def endpoints(self):
        return [Endpoint(7070, token_file=self.file("/etc/holdfast/ops.token"), network=f"/proc/{self.machine.keeper.pid}/ns/net")]


class Served(World):
    """A holdfastd that keeps a job. In place of systemd stands a script that starts and ends it."""

    JOB = "8" * 32
    SETTINGS = ""
    keeps_sessions = False
    SYSTEMCTL = """#!/bin/sh
set -e
case $1 in
stop) kill "$(cat {work}/pid)"; while kill -0 "$(cat {work}/pid)" 2>/dev/null; do sleep 0.1; done ;;
start) holdfastd --config {work}/holdfastd.yaml >>{work}/holdfastd.log 2>&1 & echo $! >{work}/pid ;;
esac
"""

    def start(self):
        port, script = free_port(), self.work / "bin" / "systemctl"
        (self.work / "holdfastd.yaml").write_text(f"listen: 127.0.0.1:{port}\nstore: file://{self.work}/store\n{self.SETTINGS}", "utf-8")
        (self.work / "store").mkdir()
        script.parent.mkdir()
        script.write_text(self.SYSTEMCTL.format(work=self.work), "utf-8")
        script.chmod(0o755)
        self.path.append(script.parent)
        self.environment["HOLDFAST_ENDPOINT"] = f"http://127.0.0.1:{port}"
        self.values.update(BACKUP_DIR=self.work / "backups", CONFIG_FILE=self.work / "holdfastd.yaml", STORE_DIR=self.work / "store")
        self.daemon = Endpoint(port)
        subprocess.run([script, "start"], env={**os.environ, "PATH": f"{BUILD / 'daemon'}:{os.environ['PATH']}"}, check=True)
        self._stack.callback(subprocess.run, [script, "stop"], stderr=subprocess.DEVNULL, check=False)
        self.directory = Directory(self.work)
        self.share(self.directory).on_daemon(self.namespace)
        self.manager = JobManager(self.daemon, self.cluster, **self.directory.registration()).wait_granted()
        self.directory.submit(self.manager, self.JOB, {1: -180, 2: -120, 3: -60})

    def endpoints(self):
        return [self.daemon]

    def check_result(self):
        """The job is restored, and its cluster has no leader."""
        graph = self.neighbours.get(f"{self.manager.base}/graphs/{self.JOB}")
        leader = self.neighbours.get(self.manager.base).get("holder")
        require(graph == test_migration.plan(self.JOB) and not leader, f"after the guide the job graph is {graph!r}, and {leader} leads")


def recording_flink(work):
    """Writes work/flink/bin/flink, and returns the file in which it records its arguments."""
    calls, flink = work / "flink-calls", work / "flink" / "bin" / "flink"
    flink.parent.mkdir(parents=True)
    flink.write_text(f'#!/bin/sh\necho "$@" >>{calls}\n', "utf-8")
    flink.chmod(0o755)
    return calls


class WithMirror(Served):
    """The same with an empty second location, and a `flink` that records its arguments."""

    def start(self):
        super().start()
        del self.values["BACKUP_DIR"], self.values["STORE_DIR"]
        self.calls = recording_flink(self.work)
        (self.work / "mirror.yaml").touch(0o600)
        (self.work / "mirror.yaml").write_text("s3.region: eu-west-1\n", "utf-8")
        self.values.update(CLUSTERS=f"*/{self.cluster}", MIRROR=self.work / "mirror", MIRROR_ACCESS=self.work / "mirror.yaml", JOB=self.JOB,
                           FLINK_HOME=self.work / "flink", JOB_JAR="job.jar")

    def check_result(self):
        call, points = self.calls.read_text("utf-8"), list(self.work.glob("mirror/default/*/point-*/_metadata"))
        require(len(points) == 1 and f"{points[0].parent} job.jar" in call and self.JOB in call
                and re.search(r" -D\$internal\.pipeline\.job-id=[0-9a-f]{32} ", call), f"flink was called with {call}; the mirror has {points}")


class WithoutCluster(Served):
    """The same with a second job in the cluster, and a `flink` that records its arguments. The latest checkpoint has lost a state
    file, and the second job has newer checkpoints in the same directory."""

    keeps_sessions = True

    def start(self):
        super().start()
        self.directory.submit(self.manager, "7" * 32, {41: -30, 42: -20})
        del self.values["BACKUP_DIR"], self.values["CONFIG_FILE"], self.values["STORE_DIR"]
        self.calls = recording_flink(self.work)
        self.values.update(CLUSTER=self.cluster, JOB=self.JOB, JOB_DIR=self.work / "checkpoints" / self.JOB, FLINK_HOME=self.work / "flink",
                           JOB_JAR="job.jar", JOB_CLASS="Job")
        (self.work / "checkpoints" / self.JOB / "shared" / "state-3").unlink()

    def check_result(self):
        calls = self.calls.read_text("utf-8").splitlines()
        expected = [f"run -d -s {self.work}/checkpoints/{self.JOB}/chk-2 -c Job job.jar"] * 2
        require([line.replace("file:", "") for line in calls] == expected, f"flink was called with {calls}, not with {expected}")


class AfterDisaster(Served):
    """The cluster is stopped, and its job runs on a second cluster, whose `flink stop` writes a savepoint."""

    SECOND_JOB = "6" * 32
    keeps_sessions = True

    def start(self):
        super().start()
        self.manager.call("DELETE", f"/sessions/{self.manager.sid}")
        self.second = Directory(self.work / "second")
        self.second.submit(JobManager(self.daemon, "second", **self.second.registration()).wait_granted(), self.SECOND_JOB, {4: -30})
        self.second.write("stopped/state", b"newest", time.time())
        self.second.write("stopped/_metadata", metadata(5, relative=[("state", 6)]), time.time())
        self.calls, stop = recording_flink(self.work), self.second.path / "bin" / "flink"
        stop.parent.mkdir()
        stop.write_text(f'#!/bin/sh\nmkdir -p "$3" && mv {self.second.path}/stopped "$3/savepoint-{self.SECOND_JOB[:6]}-0123456789ab"\n', "utf-8")
        stop.chmod(0o755)
        self.values = {"CLUSTER": self.cluster, "OLD_JOB": self.JOB, "SECOND_CLUSTER": "second", "JOB": self.SECOND_JOB, "SAVEPOINT_DIR": self.second.path / "savepoints",
                       "TARGET": self.work / "failback", "SECOND_FLINK": self.second.path, "FLINK_HOME": self.work / "flink", "JOB_JAR": "job.jar"}

    def check_result(self):
        shutil.rmtree(self.second.path)
        self.command(BUILD / "cli" / "holdfast", "checkpoints", "verify", self.values["TARGET"])
        call, graphs = self.calls.read_text("utf-8"), self.neighbours.get(self.manager.base)["graphs"]
        require(call == f"run -d -s {self.values['TARGET']} job.jar\n" and (self.values["TARGET"] / "state").read_bytes() == b"newest", f"flink was called with {call}")
        require(graphs == 0, "the original cluster would recover its old job")


class Retiring(Served):
    """The cluster is stopped, and it and a neighbour are mirrored."""

    keeps_sessions = True

    def start(self):
        super().start()
        self.manager.call("DELETE", f"/sessions/{self.manager.sid}")
        self.own, self.mirror = self.work / "checkpoints" / self.JOB, self.work / "mirror"
        self.jar = self.work / "ha" / self.cluster / "blob" / f"job_{self.JOB}" / f"blob_p-{'0' * 40}-{'0' * 32}"
        self.directory.write(self.jar.relative_to(self.work), b"a job's JAR", time.time())
        for number in 1, 2, 3:
            shared = (self.own / "shared" / f"state-{number}").rename(self.own / "shared" / str(uuid.uuid4()))
            self.directory.write(f"checkpoints/{self.JOB}/chk-{number}/_metadata", metadata(number, shared=[(f"file:{shared}", shared.stat().st_size)]), shared.stat().st_mtime)
        for path in self.jar, *self.own.rglob("*"):
            os.utime(path, (path.stat().st_mtime - 8 * 86400,) * 2)
        neighbour, job = self.neighbours.managers[0]
        for directory, cluster in (self.own, self.cluster), (self.work / "checkpoints" / job, neighbour.base.rpartition("/")[2]):
            self.command(BUILD / "cli" / "holdfast", "checkpoints", "mirror", directory, self.mirror, "--cluster-id", f"{self.namespace}/{cluster}")
        self.values = {"CLUSTER": f"{self.namespace}/{self.cluster}", "MIRROR": self.mirror}
        self.before, self.was_deleted = self._own_files(), False

    def _own_files(self):
        return {path: path.read_bytes() for path in (self.jar, *self.own.rglob("*"), *self.mirror.glob(f"*/mirror-{self.JOB}-*/**/*")) if path.is_file()}

    def after_block(self):
        if self.neighbours.get("/v1/trash")["trash"]:
            self.was_deleted = True
            require(not self._own_files() and len(list(self.mirror.glob("*/mirror-*"))) == 1, f"{list(self._own_files())} remain, or the neighbour's mirror is gone")

    def check_result(self):
        require(self.was_deleted and not self.neighbours.get("/v1/trash")["trash"], "the cluster was not deleted and restored")
        require(self._own_files() == self.before, "the undo has not restored all files")


class WithOrphans(World):
    """The ConfigMaps of a cluster that was deleted. What the guide waits 15 minutes for is there after a second. Between
    the guide's deletion and its undo, another cluster is deleted too."""

    namespace, cluster = "flink", "my-app"

    def start(self):
        script = self.work / "impatient" / "holdfast"
        script.parent.mkdir()
        script.write_text(f'#!/bin/sh\n[ "$1" != orphans ] || set -- "$@" --min-age 1s\nexec {BUILD}/cli/holdfast "$@"\n', "utf-8")
        script.chmod(0o755)
        self.path.insert(0, script.parent)
        self.script, self.kube = script, self.run(SmallKube([]))
        self.share(Directory(self.work)).on_kubernetes(
            self._create, lambda name: json.dumps(self.kube.maps.get(SmallKube.PLACE.format(self.namespace, name))))
        storage = Storage(self.work / "ha")
        self.own, self.other = (Leftovers(storage, name, renewed_s=86400) for name in (self.cluster, "unwanted"))
        for each in self.own.config_maps() + self.other.config_maps():
            self._create(each)
        self.before, self.was_deleted = set(self.kube.maps), False
        self.environment["KUBECONFIG"] = str(self.kube.kubeconfig(self.work / "kubeconfig"))
        self.values["CLUSTER"] = f"{self.namespace}/{self.cluster}"

    def _create(self, config_map):
        config_map["metadata"]["namespace"] = self.namespace
        self.kube.put(config_map)

    def _deleted_is(self, cluster):
        return self.before - set(self.kube.maps) == {SmallKube.PLACE.format(self.namespace, name) for name in cluster.names()}

    def after_block(self):
        if self._deleted_is(self.own):
            self.was_deleted = True
            self.command("env", "-i", *(f"{name}={value}" for name, value in self.environment.items()),
                         self.script, "orphans", "clean", f"{self.namespace}/{self.other.cluster}", "--wait", "--yes")

    def check_result(self):
        require(self.was_deleted, f"the guide did not delete exactly the ConfigMaps of {self.cluster}")
        require(self._deleted_is(self.other), f"after the undo, the deleted ConfigMaps are {self.before - set(self.kube.maps)}")


class WithEndedJobs(World):
    """An application with three ended jobs. Its stopped fourth job is on Kubernetes HA, and still uses a file of the first."""

    FIRST, SECOND, LAST, STOPPED = (digit * 32 for digit in "1234")

    def start(self):
        server, top = self.run(SmallKube([])), self.work / "storage"

        def create(config_map):
            config_map["metadata"]["namespace"] = self.namespace
            server.put(config_map)
        self.share(Directory(top)).on_kubernetes(create, lambda name: json.dumps(server.maps.get(SmallKube.PLACE.format(self.namespace, name))))
        self.directory = Directory(top / "apps" / self.cluster)
        for number, job in enumerate((self.FIRST, self.SECOND, self.LAST), 1):
            self.directory.checkpoint(job, number, time.time() - (100 - number) * 86400)
        self.lent = f"checkpoints/{self.FIRST}/shared/{uuid.uuid4()}"
        self.directory.write(self.lent, b"state", time.time() - 100 * 86400)
        self.directory.write(f"checkpoints/{self.STOPPED}/chk-4/_metadata", metadata(4, shared=[(f"{self.directory.uri}/{self.lent}", 5)]), time.time() - 50 * 86400)
        left = Leftovers(Storage(top / "ha"), self.cluster, checkpoints=[4], renewed_s=50 * 86400)
        left.job = self.STOPPED
        left.plan.write_bytes(test_migration.plan(self.cluster))
        left.checkpoints[4].write_bytes(test_migration.completed_checkpoint(4, f"{self.directory.uri}/checkpoints/{self.STOPPED}/chk-4"))
        for each in left.config_maps():
            create(each)
        self.environment["KUBECONFIG"] = str(server.kubeconfig(self.work / "kubeconfig"))
        self.values["STORAGE"] = top

    def check_result(self):
        jobs = {path.parts[-3] for path in self.directory.path.rglob("_metadata")}
        require(jobs == {self.LAST, self.STOPPED}, f"the jobs {jobs} have checkpoints")
        require((self.directory.path / self.lent).exists(), "the guide deleted a file of the stopped job")
        require(not list(self.values["STORAGE"].glob(".holdfast/trash/**/_metadata")), "the guide left the trash")


class OnZooKeeper(World):
    """What a cluster that was stopped keeps in a real ZooKeeper, and a holdfastd. Both have other clusters."""

    def start(self):
        server = self.run(ZooKeeper(self.work))
        self.daemon = Daemon()
        self._stack.callback(self.daemon.remove)
        self.daemon.start()
        checkpoint = self.work / "checkpoints" / job_of(self.cluster) / "chk-812"
        checkpoint.mkdir(parents=True)
        (checkpoint / "state").write_bytes(b"state")
        (checkpoint / "_metadata").write_bytes(test_migration.metadata(812, checkpoint / "state"))
        left = Leftovers(Storage(self.work / "ha"), "my-cluster", checkpoints=[812])
        left.plan.write_bytes(test_migration.plan("orders"))
        left.checkpoints[812].write_bytes(test_migration.completed_checkpoint(812, f"file:{checkpoint}"))
        self.client = Client(server.port)
        self._stack.callback(self.client.close)
        for path, data in [("/flink", b""), *left.znodes()]:
            self.client.create(path, data)
        self.job = left.job
        self.share(Directory(self.work)).on_daemon(self.namespace)
        self.neighbours.on_zookeeper(self.client)
        self.values.update(CLUSTER="my-cluster", NAMESPACE="default", ZOOKEEPER=f"127.0.0.1:{server.port}", HOLDFAST_ENDPOINT=f"http://127.0.0.1:{self.daemon.port}")

    def endpoints(self):
        return [Endpoint(self.daemon.port)]

    def check_result(self):
        there = list(self.client.tree(f"/flink/{self.cluster}"))
        listed = self.daemon.call("GET", f"/v1/clusters/default/my-cluster/jobs/{self.job}/checkpoints")[1]["checkpoints"]
        if there or [entry["id"] for entry in listed] != [812]:
            raise Failure(f"ZooKeeper still has {there}, and Holdfast {listed}")


class ThreeHosts(Host):
    """Three such machines on a bridge, a ZooKeeper and an S3 server that they reach. What the reader copies from the first one to
    the others, others() copies."""

    own_network = is_short = True
    keeps_sessions = False
    pages_before = ("install", "protect")
    NAMES = ("hf-1", "hf-2", "hf-3")
    BRIDGE = "10.77.0.254"

    @staticmethod
    def fetch():
        programs.versitygw(), maven.plugin_jar()

    def start(self):
        if os.geteuid() != 0:
            raise Failure("this guide needs root: it mounts")
        debs = packages.make(self.work / "debs")
        for words in (("link", "add", "hf", "type", "bridge"), ("addr", "add", f"{self.BRIDGE}/24", "dev", "hf"), ("link", "set", "hf", "up")):
            subprocess.run(["ip", *words], check=True)
        self.state, self.home = "/run/guide", "/root"
        self.machines = [self._machine(number, name, debs.values()) for number, name in enumerate(self.NAMES, 1)]
        self.prefix = [str(word) for word in self.machines[0].inside()]
        self.environment = {"HOME": "/root"}
        zookeeper, s3 = self.run(Ensemble(self.work, count=1)), self.run(S3(self.work))
        for port in (zookeeper.members[0].port, s3.port):
            kubelet.relay(self.BRIDGE, port, port)
        self.values.update(HOSTS=" ".join(self.NAMES), ZOOKEEPER=f"{self.BRIDGE}:{zookeeper.members[0].port}", BUCKET=s3.bucket,
                           S3_ENDPOINT=f"http://{self.BRIDGE}:{s3.port}", ACCESS_KEY=s3.access_key, SECRET_KEY=s3.secret_key)
        self.machine = self.machines[0]
        self.share(in_bucket(s3))

    def endpoints(self):
        token = self.file("/etc/holdfast/ops.token")
        return [Endpoint(7070, token_file=token, network=f"/proc/{machine.keeper.pid}/ns/net")
                for machine in self.machines[:None if token.exists() else 1]]

    def check_result(self):
        """The neighbours' HA metadata, which check() has just read, came from the bucket."""
        require(any((self.neighbours.directory.path.parent / "holdfast").rglob("*")), "the bucket has no metadata store")

    def _machine(self, number, name, debs):
        machine = packages.Overlay(network=True)
        machine.spaces.append("--uts")
        self._stack.enter_context(machine)
        subprocess.run(["ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", str(machine.keeper.pid)], check=True)
        subprocess.run(["ip", "link", "set", name, "master", "hf", "up"], check=True)
        hosts = "".join(f"10.77.0.{i} {host}\n" for i, host in enumerate(self.NAMES, 1))
        machine.run("sh", "-ec", f"hostname {name}; ip addr add 10.77.0.{number}/24 dev eth0; ip link set eth0 up; "
                                 f"printf '127.0.0.1 localhost\n{hosts}' >/etc/hosts; mkdir -p {self.home}/holdfast /usr/local/bin")
        for path in debs:
            machine.copy_in(path, Path(self.home) / "holdfast" / path.name)
        script = self.work / "systemctl"
        script.write_text(self.SYSTEMCTL, "utf-8")
        machine.copy_in(script, Path("/usr/local/bin/systemctl"))
        machine.run("chmod", "755", "/usr/local/bin/systemctl")
        return machine

    def hosts(self, page):
        return [list(map(str, machine.inside())) for machine in self.machines] if page == "install" else [self.prefix]

    def others(self):
        copied = self.work / "settings.tgz"
        with open(copied, "wb") as file:
            subprocess.run([*self.prefix, "cat", f"{self.home}/settings.tgz"], stdout=file, check=True)
        prefixes = [[str(word) for word in machine.inside()] for machine in self.machines[1:]]
        for machine, prefix in zip(self.machines[1:], prefixes):
            machine.copy_in(copied, Path(self.home, "settings.tgz"))
            self.begin(prefix)
        return prefixes


class ForStreamPark(World):
    """No StreamPark: the calls of Flink's client that it makes, on a folder."""

    cluster = "streampark"

    def start(self):
        self.flink()
        self.values.update(PLUGIN_JAR=maven.plugin_jar(), STATE_DIR=self.work / "flink-state", LISTEN=f"127.0.0.1:{free_port()}")
        self.share(Directory(self.values["STATE_DIR"]))


class OnS3(World):
    """versitygw in place of MinIO: a real server of the protocol."""

    def start(self):
        server = self.run(S3(self.work))
        self.flink()
        flink_home.add_s3(self.values["FLINK_HOME"])
        self.values.update(S3_ENDPOINT=server.endpoint, BUCKET=server.bucket, ACCESS_KEY=server.access_key, SECRET_KEY=server.secret_key,
                           LISTEN=f"127.0.0.1:{free_port()}", PLUGIN_JAR=maven.plugin_jar())
        self.share(in_bucket(server))


class OnOss(World):
    """The strict OSS of tests/lib/oss.py, which is not Aliyun's."""

    def start(self):
        server = self.run(OssServer())
        self.values.update(OSS_ENDPOINT=server.endpoint, OSS_REGION=server.region, BUCKET=server.bucket, ADDRESS_STYLE="path",
                           ACCESS_KEY_ID=server.access_key, ACCESS_KEY_SECRET=server.secret_key, LISTEN=f"127.0.0.1:{free_port()}")
        self.share(OssDirectory(server.buckets[server.bucket]))


class OnGcs(World):
    """The strict server of tests/lib/gcs_strict.py, with the key of a service account."""

    def start(self):
        server = self.run(StrictGcs())
        key = self.work / "key.json"
        key.write_text(json.dumps(self.run(GoogleIdentities(self.work, server.tokens)).service_account()), "utf-8")
        self.values.update(GCS_ENDPOINT=server.endpoint, BUCKET=server.bucket, GOOGLE_APPLICATION_CREDENTIALS=key, LISTEN=f"127.0.0.1:{free_port()}")
        self.share(GcsDirectory(server))


class OnAzure(World):
    """The strict server of tests/lib/azure.py, which is not Azure."""

    def start(self):
        server = self.run(AzureServer(hierarchical=True))
        self.values.update(CONTAINER_URI=server.uri("").rstrip("/"), LISTEN=f"127.0.0.1:{free_port()}",
                           AZURE_STORAGE_CONNECTION_STRING=f"AccountName={server.account};AccountKey={server.key};BlobEndpoint={server.url}")
        self.share(AzureDirectory(server))


class OnKerberos(World):
    """A real KDC, and a NameNode and a DataNode that answer to nobody without a ticket."""

    def start(self):
        kdc = self.run(Kdc(self.work, ["holdfast", "hdfs/localhost", "HTTP/localhost"]))
        cluster = self.run(Hdfs(self.work, kdc=kdc))
        self.environment["no_proxy"] = "localhost"
        self.values.update(NAMENODES=cluster.urls, KRB5_CONFIG=kdc.config, KEYTAB=kdc.keytab_of("holdfast"),
                           ADMIN_KEYTAB=kdc.keytab_of("hdfs/localhost"), LISTEN=f"127.0.0.1:{free_port()}")
        self.share(Directory(self.work))


class EmptyKube(kube.Kube):
    """Without the namespace and the users of other tests. Debian's etcd is too old for bookmarks from the cache of watches."""

    flags = ("--watch-cache=false",)

    def _populate(self):
        pass


class OnKubernetes(World):
    """An empty cluster with real nodes (tests/pods/README.md). versitygw stands in for MinIO."""

    needs_root = own_network = has_own_suite = True
    namespace = "flink"
    is_short = False
    fetch = staticmethod(pods.fetch)

    def start(self):
        self.pods = self._stack.enter_context(pods.Cluster(self.work))
        storage = self.pods.storage
        images.small_client(self.flink())
        del self.values["JOB_JAR"]
        self.path = [programs.kubectl().parent, programs.helm().parent]
        self.environment["KUBECONFIG"] = self.pods.environment["KUBECONFIG"]
        self.values.update(CHART=chart.CHART, HOLDFAST_IMAGE="holdfast", FLINK_IMAGE=images.FLINK, S3_ENDPOINT=storage.endpoint, BUCKET=storage.bucket,
                           ACCESS_KEY=storage.access_key, SECRET_KEY=storage.secret_key)
        self.share(in_bucket(storage))

    def endpoints(self):
        secret, token = self.pods.api.find("/api/v1/namespaces/holdfast/secrets/holdfast-access"), self.work / "admin.token"
        if secret and not token.exists():
            token.write_bytes(base64.b64decode(secret["data"]["admin.token"]))
        return [Endpoint(7070, pod["status"]["podIP"], token) for pod in self.pods.pods("holdfast") if pod["status"].get("podIP")]

    def tell(self):
        return super().tell() + self.pods.describe()


class WithOperatorsCrds(World):
    """A real API server with the definitions of the operator's resources, from its jar. The operator does not run.
    The namespace `flink` is in use, and the access file in the cluster has a rule that the reader's copy lacks."""

    is_short = False
    namespace = "flink"
    DEPLOYMENTS = "/apis/flink.apache.org/v1beta1/namespaces/{}/flinkdeployments"
    ACCESS_SECRET = "/api/v1/namespaces/holdfast/secrets/holdfast-access"
    ADMIN_RULE = "ops  admin  *  token  the-token-of-the-operators\n"
    RULES = ADMIN_RULE + "billing  jobmanager  billing/*  token  the-token-of-another-team\n"

    def start(self):
        server = self.run(EmptyKube(self.work))
        jar = maven.operator_jar()
        with zipfile.ZipFile(jar) as archive:
            for kind in ("flinkdeployments", "flinksessionjobs"):
                crd = yaml.safe_load(archive.read(f"META-INF/fabric8/{kind}.flink.apache.org-v1.yml"))
                server.api().call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd)
        served = "/apis/flink.apache.org/v1beta1/namespaces/default/flinkdeployments"
        wait_until(lambda: self._answers(server, served), PATIENCE_S, "the operator's resources to be served")
        tools = self.work / "tools"
        tools.mkdir()
        (tools / "kubectl").symlink_to(programs.kubectl())
        self.path.insert(0, tools)
        self.environment["KUBECONFIG"] = str(server.kubeconfig("admin", {"token": server.tokens["admin"]}, context={"namespace": "default"}))
        # What the guide for native Kubernetes has made.
        server.api().call("POST", "/api/v1/namespaces", {"metadata": {"name": "holdfast"}})
        certificate = {"metadata": {"name": "holdfast-tls"}, "stringData": {"ca.crt": server.authority.certificate.read_text("utf-8")}}
        server.api().call("POST", "/api/v1/namespaces/holdfast/secrets", certificate)
        (Path(self.home) / "access").write_text(self.ADMIN_RULE, "utf-8")
        self.api = server.api()
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "flink"}})
        self.api.call("POST", "/api/v1/namespaces/holdfast/secrets", {"metadata": {"name": "holdfast-access"}, "stringData": {"access": self.RULES}})
        self._add_neighbours()

    def _add_neighbours(self):
        maps, secrets = "/api/v1/namespaces/flink/configmaps", "/api/v1/namespaces/flink/secrets"
        neighbours = self.share(Directory(self.work))
        neighbours.on_kubernetes(lambda item: self.api.call("POST", maps, item), lambda name: self.api.call("GET", f"{maps}/{name}"))
        self.api.call("POST", secrets, {"metadata": {"name": "holdfast-ca"}, "stringData": {"ca.crt": "from the native Kubernetes guide"}})
        for name, service in (*((name, "kubernetes") for name in neighbours.running), ("on-zookeeper", "zookeeper")):
            self.api.call("POST", self.DEPLOYMENTS.format("flink"), {
                "apiVersion": "flink.apache.org/v1beta1", "kind": "FlinkDeployment", "metadata": {"name": name},
                "spec": {"flinkConfiguration": {"high-availability.type": service}, "job": {"upgradeMode": "last-state"}}})

        def others(place):
            return [each for each in self.api.call("GET", place)["items"] if each["metadata"]["name"] not in (self.cluster, f"{self.cluster}-holdfast")]
        neighbours.watch("FlinkDeployments in flink", lambda: others(self.DEPLOYMENTS.format("flink")))
        neighbours.watch("Secrets in flink", lambda: others(secrets))

    def after_block(self):
        """Once the guide has created its FlinkDeployment, it becomes one that runs on Kubernetes HA, for the guide to move."""
        super().after_block()
        place = f"{self.DEPLOYMENTS.format(self.namespace)}/{self.cluster}"
        created = self.api.find(place)
        if created and "status" not in created:
            self.created = created["spec"]
            options = {key: None for key in self.created["flinkConfiguration"] if key.startswith(("holdfast.", "kubernetes."))}
            self.api.call("PATCH", place, {"spec": {"image": "earlier", "flinkConfiguration": {**options, "high-availability.type": "kubernetes"}}}, "application/merge-patch+json")
            self.api.call("PATCH", f"{place}/status", {"status": {"jobStatus": {"state": "RUNNING"}}}, "application/merge-patch+json")

    def check_result(self):
        rules = base64.b64decode(self.api.call("GET", self.ACCESS_SECRET)["data"]["access"]).decode()
        require(rules.startswith(self.RULES) and f"{self.namespace}/{self.cluster}" in rules, f"the access file is now {rules!r}")
        moved = self.api.call("GET", f"{self.DEPLOYMENTS.format(self.namespace)}/{self.cluster}")["spec"]
        require(moved == self.created and "holdfast.endpoints" in moved["flinkConfiguration"], f"the moved spec is {moved}, and the created one {self.created}")

    @staticmethod
    def _answers(server, path):
        try:
            return server.api().call("GET", path)
        except kube.Refused:
            return None


WORLDS = {"flink-standalone": Host, "replicas": ThreeHosts, "s3": OnS3, "oss": OnOss, "gcs": OnGcs, "hdfs-kerberos": OnKerberos, "streampark": ForStreamPark,
          "flink-kubernetes-operator": WithOperatorsCrds, "azure": OnAzure,
          "flink-native-kubernetes": OnKubernetes, "back-up-and-restore": Served,
          "find-orphans": WithOrphans, "reclaim-storage": WithEndedJobs, "move-from-zookeeper": OnZooKeeper,
          "restore-a-job": WithoutCluster, "disaster-recovery": WithMirror, "failback": AfterDisaster, "retire-a-cluster": Retiring}
#: Page -> the guide with which it is followed.
PAGES = {page: name for name, world in WORLDS.items() for page in (*world.pages_before, name)}
