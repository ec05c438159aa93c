"""Records a metadata store and a backup that contain every kind of key in the release's storage-format.md."""
import base64
import contextlib
import functools
import itertools
import json
import os
import shutil
import subprocess
import tempfile
import time
import types
from pathlib import Path

from tests.compat import keyspace
from tests.compat.release import require_portable
from tests.deletion import flink_format
from tests.deletion.clock import HOUR, MINUTE, Clock
from tests.lib.loopback_http import Response, Server
from tests.deletion.programs import SHIM
from tests.deploy.stored import ALERTING, DELETED, OCTETS, QUARANTINED, ask, fill, must, paths_of
from tests.door import test_kerberos
from tests.lib.failure import require, wait_until
from tests.lib.ports import free_port
from tests.lib.replicas import Replicas
from tests.lib.zookeeper import Ensemble
from tests.lib.zookeeper_client import Client
from tests.observed.fake_jobmanager import FakeJobManager, Job
from tests.rpc.harness import BOUND_S, Daemon, JobManager

LENDER, BORROWER, WAITING, TOMBSTONE, PREVIOUS, RETIRED = (digit * 32 for digit in "6789ab")
BY_HAND = {"Holdfast-By-Hand": "yes"}
DAY_MS = 86_400_000
#: Sessions outlive the recording, and the daemon connects to no JobManager except the observed ones.
SETTINGS = {"store.ballast": "0", "store.snapshot-records": "10", "session.ttl-max": "1d", "session.proof-of-death": "false",
            "door.session-timeout-min": "1d", "door.session-timeout-max": "1d", "door.close-ends-session": "false", "observe.known": "false",
            "orphans.zookeeper.quorum": "", "orphans.rest": "off", "verify.interval": "0"}


class OldDaemon(Daemon):
    def __init__(self, release):
        super().__init__()
        self.release = release

    def command(self):
        settings = {"listen": "127.0.0.1:0", "listen.port-file": f"{self.folder}/port", "store": f"file://{self.store}", "replica.name": "recorder",
                    **SETTINGS, **self.settings}
        return [self.release.daemon, *(word for key, value in self.release.supported(settings).items() for word in ("-D", f"{key}={value}"))]

    def get(self, path):
        return must(self.call("GET", path))

    def files(self):
        root = Path(self.store)
        return {str(path.relative_to(root)): path.read_bytes() for name in ("meta", "log", "snap", "payload") for path in sorted((root / name).rglob("*"))
                if path.is_file()}


def encode(data):
    return base64.b64encode(data).decode()


def lead(daemon, cluster, **registration):
    return JobManager(daemon, cluster, ttl_ms=DAY_MS, flink_version="1.20.5", storage_dir="file:/ha", checkpoint_dir="file:/ckpt", **registration).wait_granted()


def submit(manager, job, *checkpoints):
    must(manager.call("PUT", f"/graphs/{job}", flink_format.job_graph(f"job {job[0]}"), OCTETS))
    for number in checkpoints:
        must(manager.commit(job, number))


def close(manager):
    must(manager.call("DELETE", f"/sessions/{manager.sid}"))
    manager.stream.close()


def fill_owners(daemon):
    """One quarantine of a previous owner, and another one in the trash."""
    for number, owner in enumerate(("first", "second", "third"), 1):
        manager = lead(daemon, "owned", owner=owner, owner_name=f"Deployment {owner}")
        if owner != "third":
            submit(manager, PREVIOUS if owner == "first" else RETIRED, number)
        close(manager)
    must(daemon.call("POST", f"{manager.base}/quarantines/{manager.opened['quarantine']['id']}/discard", {}, BY_HAND))


def fill_loans(daemon):
    """A job that claimed the checkpoint of an ended job, a job that waits for its first checkpoint after a failover, and a standby."""
    manager = lead(daemon, "upgraded")
    must(manager.call("PUT", f"/results/{TOMBSTONE}", {"result": {}}))
    must(manager.call("POST", f"/results/{TOMBSTONE}/clean", {"keep": False}))
    submit(manager, BORROWER)
    must(manager.commit(BORROWER, 5, pointer=f"file:/ckpt/{LENDER}/chk-5"))
    must(manager.commit(BORROWER, 6))
    submit(manager, WAITING, 1)
    close(JobManager(daemon, "upgraded", contend=False))
    close(manager)
    manager = lead(daemon, "upgraded")
    for job in (BORROWER, WAITING):
        must(manager.call("PUT", f"/leader/job-{job}", {"leader_session": manager.leader_session, "address": "http://jm/job"}))
    must(manager.commit(BORROWER, 7))
    close(manager)


def fill_deployments(daemon):
    """An application cluster that was deployed twice, a deleted job and a deleted cluster."""
    for deployment, job in (("one", PREVIOUS), ("two", RETIRED)):
        manager = lead(daemon, "application")
        must(manager.call("PUT", "/deployment", {"job": job, "id": deployment}))
        submit(manager, job, 1)
        close(manager)
    for cluster, deleted in (("retired", ""), ("pruned", f"/jobs/{RETIRED}")):
        manager = lead(daemon, cluster, owner="first")
        submit(manager, RETIRED, 1)
        close(manager)
        path = f"{manager.base}{deleted}/deletion"
        must(daemon.call("POST", path, {"plan": daemon.get(path)["plan"]}, BY_HAND))


def fill_runs(daemon):
    """A failed job with a name."""
    manager = lead(daemon, "failed")
    facts = base64.b64encode(b'{"graph": {"name": "orders"}}').decode()
    must(manager.call("PUT", f"/graphs/{TOMBSTONE}", b"graph", {"Content-Type": "application/octet-stream", "Holdfast-Run": facts}))
    must(manager.commit(TOMBSTONE, 1))
    must(manager.call("PUT", f"/results/{TOMBSTONE}", {"result": {"application-status": "FAILED"}}))


def fill_znodes(port):
    """The session stays open."""
    client = wait_until(lambda: connect(port), BOUND_S, "the ZooKeeper-compatible endpoint")
    client.create_all([("/app", b""), ("/app/data", bytes(range(256)))])
    client.create_all([("/app/restricted", b"secret")], readers=["reader:c2VjcmV0"])
    client.create_container("/app/container")
    client.create("/app/container/ephemeral", "mine", ephemeral=True)
    recorded = {"session": client.session, "password": encode(client.password), "ephemeral": "/app/container/ephemeral",
                "nodes": {path: [encode(data), encode(client.access(path))] for path, data in client.tree("/app").items()}}
    client.disconnect()
    return recorded


def connect(port):
    with contextlib.suppress(OSError):
        return Client(port)
    return None


def fill_forwarded_session(release, store):
    """Runs two replicas on the store, because only a Kerberos client of a standby has the keys /zk/w and /zk/p."""
    with contextlib.ExitStack() as cleanup:
        world = test_kerberos.World(types.SimpleNamespace(addClassCleanup=cleanup.callback))
        ensemble = Ensemble(world.work, 1).start()
        cleanup.callback(ensemble.stop)
        port = free_port()
        settings = {**SETTINGS, "election": "zookeeper", "election.zookeeper.quorum": ensemble.quorum, "door.listen": f"{{host}}:{port}",
                    "door.kerberos.keytab": str(world.kdc.keytab_of(test_kerberos.SERVICE))}
        replicas = Replicas(world.work, 2, f"file://{store}", {key: json.dumps(value) for key, value in release.supported(settings).items()},
                            binary=release.daemon, hosts=2)
        cleanup.callback(replicas.stop)
        leader = replicas.start().wait_leader()
        standby, = (replica for replica in replicas.all if replica is not leader)
        caller = test_kerberos.Caller(world, f"{standby.host}:{port}", "billing", [f"-Dzookeeper.server.principal={test_kerberos.SERVICE}"])
        cleanup.callback(caller.stop)
        require(caller.ask("own", "/forwarded") == "/forwarded", "the standby did not forward the write")
        leader.process.kill()
        standby.process.kill()


def observe(daemon, flink, clusters):
    """Restarts the daemon, and waits until it has recorded two more checkpoints and a savepoint of each cluster."""
    job, = flink.jobs.values()
    job.complete(2)
    job.complete(kind="SAVEPOINT", path=f"file:/savepoints/savepoint-{job.next_id}")
    daemon.stop()
    daemon.settings.update({"observe.clusters": ",".join(f"prod/{name}={flink.url}/" for name in clusters), "observe.interval": "200ms"})
    daemon.start()
    paths = [f"/v1/clusters/prod/{name}/jobs/{job.id}/observed" for name in clusters]
    wait_until(lambda: all(daemon.call("GET", path)[1].get("recorded") == job.completed for path in paths), BOUND_S, "the observed checkpoints")
    return [*paths, *(f"/v1/clusters/prod/{name}/observed" for name in clusters)]


def leave_tombstone(daemon):
    """Deletes a job graph while its payload's directory is a symbolic link to itself, so that the tombstone stays. Returns the payload by name."""
    manager = lead(daemon, "upgraded")
    for number in itertools.count():
        before, job = daemon.files(), f"{number:032x}"
        submit(manager, job)
        payload = {name: data for name, data in daemon.files().items() if name.startswith("payload/") and name not in before}
        directory = (Path(daemon.store) / min(payload)).parent
        if len(os.listdir(directory)) == 1:
            shutil.rmtree(directory)
            directory.symlink_to(directory.name)
            must(manager.call("DELETE", f"/graphs/{job}"))
            close(manager)
            return payload


def paths_of_clusters(daemon):
    paths = ["/v1/audit", "/v1/roots"]
    for cluster in daemon.get("/v1/clusters")["clusters"]:
        base = f"/v1/clusters/{cluster['namespace']}/{cluster['cluster']}"
        paths += [f"{base}{rest}" for rest in ("", "/jobs", "/quarantines", "/events")]
        for job in daemon.call("GET", f"{base}/jobs")[1].get("jobs", []):
            paths += [f"{base}/graphs/{job['id']}", f"{base}/jobs/{job['id']}/checkpoints"]
    return [*paths, f"/v1/clusters/default/upgraded/jobs/{LENDER}/checkpoints"]


def wait_for_alerts(daemon):
    """Returns the alerts that were sent, once no further one has begun for two seconds."""
    seen = {}

    def settled():
        alerts = [{key: alert[key] for key in ("rule", "namespace", "cluster", "job", "since_ms", "told")} for alert in daemon.get("/v1/alerts")["alerts"]]
        return time.monotonic() - seen.setdefault(str(alerts), time.monotonic()) > 2 and [alert for alert in alerts if alert["told"]]
    return wait_until(settled, 30, lambda: f"an alert to be sent: {daemon.get('/v1/alerts')}")


@functools.cache
def _record(release):
    """Returns the fixtures of the store and of its backup. The daemon is killed, as in a crash."""
    with contextlib.ExitStack() as cleanup:
        work = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        flink, webhook = FakeJobManager(), Server(lambda request: Response(200))
        cleanup.callback(flink.close)
        cleanup.callback(webhook.close)
        flink.jobs = {job.id: job for job in [Job(1)]}
        daemon, door_port = OldDaemon(release), free_port()
        cleanup.callback(daemon.remove)
        clock = Clock(str(work / "clock"))
        clock.advance(wall=round(time.time() - clock.now()))
        daemon.environment = {"LD_PRELOAD": SHIM, "SHIM_CONTROL": clock.path}
        daemon.start()
        fill_owners(daemon)
        fill_loans(daemon)
        if release.includes("7e4af6a"):
            fill_deployments(daemon)
        if "`/runs/" in release.format_page():
            fill_runs(daemon)
        if "`/runs/directories/" in release.format_page():
            for directory in "file:/former", "file:/ckpt":
                close(JobManager(daemon, "redeployed", ttl_ms=DAY_MS, checkpoint_dir=directory).wait_granted())
        paths = observe(daemon, flink, ["orders", "absent"])
        common = {"version": release.version, "commit": release.commit}
        if release.includes("524e789"):
            daemon.stop()
            fill_forwarded_session(release, daemon.store)
            daemon.settings["door.listen"] = f"127.0.0.1:{door_port}"
        (work / "webhook").write_text(webhook.url)
        os.chmod(work / "webhook", 0o600)
        daemon.settings.update({**ALERTING, "alerts.webhook.url-file": work / "webhook", "verify.interval": "1s"})
        observe(daemon, flink, ["orders"])
        if release.includes("7e4af6a"):
            clock.advance(monotonic=HOUR + MINUTE)  # a new leader waits before it marks a cluster as absent
        if release.includes("524e789"):
            common["zookeeper"] = fill_znodes(door_port)
        managers = fill(daemon)
        undeleted = leave_tombstone(daemon)
        kinds = common["key_kinds"] = keyspace.documented_kinds(release.format_page())
        wait_until(lambda: not missing_kinds(daemon, kinds), 20, lambda: f"the keys {missing_kinds(daemon, kinds)}; extend {__name__}", poll=.5)
        alerts = wait_for_alerts(daemon)
        if release.includes("53aaac3"):
            subprocess.run([release.cli, "backup", "--endpoint", f"http://127.0.0.1:{daemon.port}", work / "backup"], check=True, stdout=subprocess.DEVNULL)
        answers = {path: answer for path, answer in ask(daemon, [*paths_of(managers), *paths_of_clusters(daemon), *paths]).items()
                   if answer[0] == 200 or path.endswith((QUARANTINED, DELETED))}
        daemon.kill()
        files = {**daemon.files(), **undeleted}
        archive = (work / "backup").read_bytes() if release.includes("53aaac3") else b""
    for manager in managers:
        manager.pop("stream").stream.close()
    require_portable({**files, "backup": archive, "answers": json.dumps(answers).encode()})
    return ({**common, "managers": managers, "alerts": alerts, "answers": answers, "files": {name: encode(data) for name, data in files.items()}},
            {**common, "answers": {path: answer for path, answer in answers.items() if "leader" not in path}, "backup": encode(archive)})


def missing_kinds(daemon, kinds):
    try:
        return keyspace.missing_kinds(kinds, keyspace.of_store(daemon.files()))
    except FileNotFoundError:  # the daemon has just compacted its log
        return kinds


def store(release):
    return _record(release)[0]


def backup(release):
    return _record(release)[1]
