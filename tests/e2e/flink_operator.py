"""What the Flink Kubernetes Operator does on ZooKeeper HA, with holdfastd as ZooKeeper: deploys, upgrades, suspends, resumes, deletes.

The operator's program is in no package registry. What it does with pods, this test does with processes, and what it asks of
ZooKeeper, OperatorCalls.java asks in the same order with the same client. Its FlinkDeployment is in a real API server, where
holdfastd finds out whose the HA metadata is: it cleans up what is left over meanwhile, and nothing else.
"""
import os
import ssl
import subprocess
import uuid
from pathlib import Path

from tests.lib import flink, kube, maven, probes
from tests.lib.door import Door, HoldfastAsZooKeeper
from tests.lib.failover import completed, wait_checkpoints
from tests.lib.failure import require, wait_until
from tests.lib.flink import Flink
from tests.lib.leftovers import Leftovers, Storage
from tests.lib.paths import FIXTURE
from tests.lib.rig import Parser, Rig, main_guard, reported
from tests.lib.zookeeper import ZooKeeper
from tests.lib.zookeeper_client import Client

NAME = "orders"
ROOT = f"/flink/{kube.NAMESPACE}"  # of one namespace, so that another one can have the same names
RESOURCES = f"/apis/flink.apache.org/v1beta1/namespaces/{kube.NAMESPACE}/flinkdeployments"
APPLICATION = "org.apache.flink.container.entrypoint.StandaloneApplicationClusterEntryPoint"
#: Stands where a savepoint would: Flink would fail on it if the HA metadata were not there.
LAST_STATE = "KUBERNETES_OPERATOR_LAST_STATE"
CHECKPOINTS = 3
TOKEN = os.urandom(24).hex()


class Secured(Door):
    """Takes no client without TLS, a name and a token, as on Kubernetes."""

    def __init__(self, work, authority, settings):
        access = work / "access"
        access.write_text(f"ops admin * token {TOKEN}-of-ops\nflink jobmanager default/{kube.NAMESPACE} token {TOKEN}\n", "utf-8")
        certificate, key = authority.sign("holdfastd", "/CN=holdfastd", "DNS:localhost,IP:127.0.0.1")
        super().__init__(work, settings={**settings, "listen.tls.certificate-file": str(certificate), "listen.tls.key-file": str(key),
                                         "security.access-file": str(access), "door.tls": True, "door.credentials": True})
        self._tls = ssl.create_default_context(cafile=str(authority.certificate))

    @property
    def url(self):
        return f"https://localhost:{self.port}"

    def call(self, method, path, **options):
        return super().call(method, path, headers={"Authorization": f"Bearer {TOKEN}-of-ops"}, context=self._tls, **options)


class OnKubernetes(HoldfastAsZooKeeper):
    """holdfastd as ZooKeeper. It looks at an API server's FlinkDeployments, and cleans up."""

    def __init__(self, work):
        super().__init__(work)
        self.server = kube.Kube(work)

    def start(self):
        work = self.work.parent
        self.server.start().api().define("flink.apache.org", "v1beta1", "FlinkDeployment", "FlinkSessionJob")
        access = self.server.kubeconfig("holdfastd", {"token": self.server.tokens["admin"]})
        self.door = self.make_door(work, {
            "orphans.kubernetes": True, "orphans.kubernetes.kubeconfig": str(access), "orphans.policy": "clean", "orphans.interval": "1s",
            "orphans.min-age": "2s", "orphans.state-dir": str(work / "orphans")})
        self.port = self.door.door_port
        return super().start()

    def make_door(self, work, settings):
        authority = self.server.authority
        # Of Flink, and of the operator: the JVM's launcher adds them.
        os.environ["JDK_JAVA_OPTIONS"] = " ".join([
            "-Dzookeeper.client.secure=true", f"-Dzookeeper.ssl.trustStore.location={authority.certificate}", "-Dzookeeper.ssl.trustStore.type=PEM",
            "-Dzookeeper.clientCnxnSocket=org.apache.flink.shaded.zookeeper3.org.apache.zookeeper.ClientCnxnSocketNetty"])
        return Secured(work, authority, settings)

    def flink_options(self):
        return {**super().flink_options(), "high-availability.zookeeper.client.authorization.digest": f"flink:{TOKEN}"}

    def client(self):
        client = Client(self.port, timeout_ms=30000)
        client.prove(f"ops:{TOKEN}-of-ops")
        return client

    def stop(self):
        super().stop()
        self.server.stop()


class BeforeZooKeeper(OnKubernetes):
    """holdfastd passes clients on to a real ZooKeeper."""

    def __init__(self, work):
        super().__init__(work)
        self.behind = ZooKeeper(work / "behind")

    def make_door(self, work, settings):
        servers = f"127.0.0.1:{self.behind.start().port}"
        return Door(work, servers, settings={**settings, "orphans.zookeeper.quorum": servers})

    def flink_options(self):
        return HoldfastAsZooKeeper.flink_options(self)

    def client(self):
        return Client(self.port, timeout_ms=30000)

    def stop(self):
        super().stop()
        self.behind.stop()


class Operator:
    """One FlinkDeployment."""

    def __init__(self, rig):
        self.rig = rig
        self.api = rig.ha.server.api()
        self.cluster = None  # the Flink of the newest deployment
        self.count = 0
        self.job = uuid.uuid4().hex
        self.settings = {**rig.ha.flink_options(), "high-availability.cluster-id": NAME, "high-availability.zookeeper.path.root": ROOT,
                         "high-availability.storageDir": rig.place.uri("ha")}
        if not maven.is_older(rig.version, "2.0"):  # the operator has Flink 1.20, where plans are elsewhere
            self.settings["high-availability.zookeeper.path.jobgraphs"] = "/execution-plans"
        self.api.call("POST", RESOURCES, {"apiVersion": "flink.apache.org/v1beta1", "kind": "FlinkDeployment", "metadata": {"name": NAME},
                                          "spec": {"flinkConfiguration": self.settings, "job": {"state": "running", "upgradeMode": "last-state"}}})
        command = [flink.java(), *flink.JAVA_OPTIONS, f"-Dlog4j.configurationFile={FIXTURE / 'log4j.properties'}", "-cp",
                   probes.class_path(Path(__file__).parent / "OperatorCalls.java"), "OperatorCalls", *(f"{key}={value}" for key, value in self.settings.items())]
        with open(rig.work / "operator.log", "wb") as log:
            self._calls = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        rig.on_exit.append(self._calls.kill)

    def ask(self, question, *expected):
        self._calls.stdin.write(question + "\n")
        self._calls.stdin.flush()
        answer = self._calls.stdout.readline().strip()
        require(answer in expected, f"the operator asks \"{question}\", and the answer is {answer or 'none'} in place of {' or '.join(expected)}")

    def want(self, state):
        self.api.call("PATCH", f"{RESOURCES}/{NAME}", {"spec": {"job": {"state": state}}}, "application/merge-patch+json")

    def deploy(self, parallelism, savepoint=None):
        """The job from its last state, from a savepoint or from nothing; the JobManager that runs it."""
        self.ask("delete plans", "done")  # or the old ones would be recovered in place of what is submitted
        if savepoint == LAST_STATE:
            self.ask("has jobs", "true")
        self.count += 1
        options = {**self.settings, "parallelism.default": str(parallelism), "execution.checkpointing.interval": "500 ms",
                   "execution.shutdown-on-application-finish": "false", "job-result-store.delete-on-commit": "false",
                   "job-result-store.storage-path": self.rig.place.uri(f"ha/job-result-store/{NAME}/{uuid.uuid4()}")}
        work = self.rig.work / "deployments" / str(self.count)
        work.mkdir(parents=True)
        self.cluster = Flink(work, self.rig.version, self.rig.ha, options, slots=2, place=self.rig.place)
        self.rig.on_exit.append(self.cluster.stop)
        self.cluster.run_application(APPLICATION, maven.container_jar(self.rig.version), maven.job_jar(), "io.holdfast.testjob.StatefulJob",
                                     "--job-id", self.job, *(["--fromSavepoint", savepoint] if savepoint else []))
        self.cluster.start_taskmanager()
        manager = self.cluster.start_jobmanager()
        self.cluster.wait_leader()
        manager.wait_rest()
        self.cluster.wait_running(self.job)
        return manager

    def take_down(self):
        """The Deployment is deleted, and its pods end; the newest checkpoint that is known of."""
        for process in [*self.cluster.jobmanagers, *self.cluster.taskmanagers]:
            process.stop()
        return max(completed(self.cluster.jobmanagers[-1]))

    def widths(self):
        """Of the job's tasks."""
        return {vertex["parallelism"] for vertex in self.cluster.get(f"/jobs/{self.job}")["vertices"]}


class Story:
    def __init__(self, rig, result):
        self.rig, self.result = rig, result
        self.operator = Operator(rig)

    def goes_on(self, manager, newest):
        """From that checkpoint or a newer one, which the JobManager completed while it ended."""
        found = manager.lines.wait_for(flink.RESTORED, flink.JOB_TIMEOUT, "the job to be restored", process=manager)
        restored = int(found[1][2])
        require(found[1][1] == self.operator.job and restored >= newest, f"{found[0].text}: the newest checkpoint was {newest}")
        wait_checkpoints(manager, CHECKPOINTS)
        require(min(completed(manager)) > restored, "a checkpoint id was used again")
        require(not self.operator.cluster.task_errors(), f"the job lost state: {self.operator.cluster.task_errors()}")
        return restored

    def first_deployment(self):
        self.operator.ask("has jobs", "false")
        wait_checkpoints(self.operator.deploy(1), CHECKPOINTS)
        self.operator.ask("has jobs", "true")
        self.rig.say("deployed: the job runs")

    def upgrade(self):
        newest = self.operator.take_down()
        restored = self.goes_on(self.operator.deploy(2, LAST_STATE), newest)
        require(self.operator.widths() == {1, 2}, f"the old plan is run: parallelism {self.operator.widths()}")
        self.result["upgraded_from"] = restored
        self.rig.say(f"upgraded: checkpoint {restored} goes on with parallelism 2")

    def suspend_and_resume(self):
        self.operator.want("suspended")
        newest = self.operator.take_down()
        self.rig.ha.door.process.kill()
        self.rig.ha.door.restart()
        self.rig.ha.wait_ready()
        self.it_is_kept()
        self.operator.ask("has jobs", "true")
        self.operator.want("running")
        restored = self.goes_on(self.operator.deploy(1, LAST_STATE), newest)
        self.result["resumed_from"] = restored
        self.rig.say(f"suspended, holdfastd killed, what was left over beside it cleaned up; resumed from checkpoint {restored}")

    def it_is_kept(self):
        """While the HA metadata of a cluster without a FlinkDeployment goes, and then that of one more."""
        for number in (1, 2):
            forgotten = f"forgotten-{number}"
            with self.rig.ha.client() as client:
                for path, data in Leftovers(Storage(self.rig.work / forgotten), forgotten).znodes(ROOT):
                    client.create(path, data)
                wait_until(lambda name=forgotten, nodes=client: not nodes.tree(f"{ROOT}/{name}"), 60, f"{forgotten} to be cleaned up")
        judged = {each["cluster"]: each["verdict"] for each in self.rig.ha.door.get("/v1/orphans")["clusters"]}
        require(judged.get(f"{kube.NAMESPACE}/{NAME}") == "suspended", f"the verdicts are {judged}")

    def upgrade_by_savepoint(self):
        status, answer = self.operator.cluster.rest("POST", f"/jobs/{self.operator.job}/stop", {"targetDirectory": self.rig.place.uri("savepoints"), "drain": False})
        require(status == 202, f"stop with a savepoint: {answer}")

        def written():
            return ((self.operator.cluster.get(f"/jobs/{self.operator.job}/savepoints/{answer['request-id']}") or {}).get("operation") or {}).get("location")
        savepoint = wait_until(written, flink.JOB_TIMEOUT, "the savepoint")
        wait_until(lambda: self.operator.cluster.job_state(self.operator.job) == "FINISHED", flink.JOB_TIMEOUT, "the job to end")
        self.operator.take_down()
        self.operator.ask("delete all", "done")
        self.operator.ask("has jobs", "false")
        self.operator.job = uuid.uuid4().hex
        manager = self.operator.deploy(2, savepoint)
        manager.lines.wait_for(rf"Starting job {self.operator.job} from savepoint {savepoint}", flink.JOB_TIMEOUT, "the savepoint to be restored")
        wait_checkpoints(manager, CHECKPOINTS)
        require(not self.operator.cluster.task_errors(), f"the job lost state: {self.operator.cluster.task_errors()}")
        self.rig.say("upgraded with a savepoint")

    def delete(self):
        self.operator.cluster.cancel(self.operator.job)
        self.operator.take_down()
        self.operator.ask("delete all", "done")
        self.operator.api.call("DELETE", f"{RESOURCES}/{NAME}")
        with self.rig.ha.client() as client:
            left = client.tree(f"{ROOT}/{NAME}")
        require(not left, f"nodes are left: {sorted(left)}")
        self.rig.say("deleted: nothing is left in ZooKeeper")


def main():
    parser = Parser("flink_operator", __doc__)
    parser.add_argument("--upstream", action="store_true", help="holdfastd stands before a real ZooKeeper")
    args = parser.parse_args()
    result = {"flink_version": maven.flink_version(args.flink), "upstream": args.upstream}
    with reported(args.json, result), Rig("operator", args.flink, BeforeZooKeeper if args.upstream else OnKubernetes, args.work) as rig:
        story = Story(rig, result)
        for chapter in (story.first_deployment, story.upgrade, story.suspend_and_resume, story.upgrade_by_savepoint, story.delete):
            chapter()
    print("flink_operator: everything held")
    return 0


if __name__ == "__main__":
    main_guard("flink_operator", main)
