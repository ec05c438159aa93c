"""The command lines from which the tests generate their runs. To add a command or an option, extend these tables.

{NAME} is a value from world.py or scene.py.
"""
import contextlib
import shutil
import threading
from pathlib import Path
from typing import NamedTuple

from tests.lib.failure import wait_until
from tests.rpc.harness import JobManager


class Baseline(NamedTuple):
    """A command line that works in the scene. With exit code 0, a baseline of a changing command changes something."""

    line: str
    code: int = 0
    during: object = None  # a context manager function of the world
    #: The line exists for the effect of these options, and other tests do not use it.
    only: str = ""
    #: False: the command asks for confirmation, but not on this line.
    asks: bool = True


@contextlib.contextmanager
def standby(world):
    """A JobManager takes over the cluster `idle` when its leader's session ends."""
    done = threading.Event()

    def take_over():
        while not done.wait(0.05):
            if world.daemon.call("GET", "/v1/clusters/default/idle/leader")[1]["leader_session"] is None:
                new = JobManager(world.daemon, "idle", holder="standby").wait_granted()
                new.call("PUT", "/leader/dispatcher", {"leader_session": new.leader_session, "address": "dispatcher"})
                done.wait()
    thread = threading.Thread(target=take_over)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@contextlib.contextmanager
def firing(world):
    """A restarted daemon needs a moment to read the job names and evaluate its alert rules."""
    def is_settled():
        jobs = world.daemon.call("GET", "/v1/jobs")[1]["jobs"]
        texts = " ".join(alert["text"] for alert in world.daemon.call("GET", "/v1/alerts")[1]["alerts"] if alert["state"] == "firing")
        return texts and not any("name_unread" in job or (job["state"] == "no leader" and (job["name"] or "") not in texts) for job in jobs)
    wait_until(is_settled, 60, "the alerts, with the names of their jobs")
    yield


@contextlib.contextmanager
def unreadable_payments(world):
    """The only checkpoint of the running cluster `team/payments` is missing, so it may reference any shared file."""
    metadata = world.dir / "checkpoints" / world.names["payments_job"] / "chk-7/_metadata"
    hidden = metadata.rename(metadata.with_name("hidden"))
    try:
        yield
    finally:
        hidden.rename(metadata)


@contextlib.contextmanager
def claimed_restore_point(world):
    """Flink has deleted the `_metadata` of a restore point, as it does after a restore in CLAIM mode."""
    metadata = max(Path(world.names["series"]).glob("*/_metadata"))
    hidden = metadata.rename(world.work / "hidden")
    try:
        yield
    finally:
        hidden.rename(metadata)


@contextlib.contextmanager
def claimed_mirror(world):
    """The same in a new mirror of the cluster `stopped`."""
    outcome = world.execute(world.split("checkpoints mirror {dir}/checkpoints/{stopped_job} {dir}/claimed --cluster-id default/stopped"))
    assert outcome.code == 0, str(outcome)
    next((world.dir / "claimed").rglob("_metadata")).unlink()
    try:
        yield
    finally:
        shutil.rmtree(world.dir / "claimed")


@contextlib.contextmanager
def retired(world):
    """The cluster `stopped` is in the trash, with restore points in the bucket."""
    for line in "checkpoints mirror {dir}/checkpoints/{stopped_job} {s3}/retired --cluster-id default/stopped", "clusters delete stopped --with-files --mirror {s3}/retired --yes":
        outcome = world.execute(world.split(line))
        assert outcome.code == 0, str(outcome)
    yield


@contextlib.contextmanager
def blocked_notes(world):
    """A file is in the place of the directory for the notes of an import."""
    blocker = world.dir / "checkpoints/.holdfast/borrowers"
    notes = blocker.rename(blocker.with_name("notes-of-earlier-imports"))
    blocker.touch(exist_ok=False)
    try:
        yield
    finally:
        blocker.unlink()
        notes.rename(blocker)


def only(options, line, code=0):
    return Baseline(line, code, only=options)


CONNECTION = "endpoint holdfast-context timeout ca-file cert-file key-file token-file"
HA_SOURCES = "kubernetes kubeconfig context from in"
JOB = "--job-folder {dir}/checkpoints/{job}"
BUCKET = "--job-folder {s3}/checkpoints/{job}"
HA = "--ha-folder {dir}/ha"
TREE = "--folder {dir}/ended --min-age 1ms"
PRUNED = "{dir}/ended --min-age 1ms --older-than 1ms"
ZOOKEEPER = "--zookeeper {zookeeper}"
PROVEN = "--min-age 100ms --wait"
IMPORTED = "--cluster-id imported --storage-dir file:{dir}/ha-import"
MIRROR = "{dir}/mirrored {dir}/mirror"
NAMED = "{dir}/checkpoints {dir}/new-mirror --dry-run -o json"
STORAGE = "storage-dir ha-folder"
TARGET = "--cluster-id target --storage-dir file:{dir}/target"


def gc_lines(observed):
    return ["orders {job}", JOB, f"{HA} --holdfast", BUCKET, f"reachable {{reachable_job}} --kubernetes {observed}",
            f"zoo {{zoo_job}} {ZOOKEEPER} {observed}", f"{HA} --kubernetes -A {observed}", f"{HA} --from holdfast",
            only("no-ha", f"{TREE} --older-than 1ms", code=2 if observed else 0), only("keep savepoints-older-than", f"{TREE} --older-than 1ms --holdfast")]


def checkpoint_lines(number):
    return [f"{{dir}}/checkpoints/{{job}}/chk-{number}", f"{{s3}}/checkpoints/{{job}}/chk-{number}"]


# A command's arguments and options, without --yes, which the tests add. Put the cheapest and most general line first.
BASELINES = {
    "status": [Baseline("", during=firing), only("output", "--endpoint {daemon},{notifier}")],
    "version": [""],
    "manual": [""],
    "completion": ["bash"],
    "audit": [""],
    "jobs": ["", "orders"],
    "leaders": ["", "orders"],
    "events": ["orders", "orders {job}"],
    "clusters list": [""],
    "clusters show": ["redeployed"],
    "clusters adopt": ["redeployed"],
    "clusters discard": ["redeployed"],
    "clusters delete": ["stopped", only(f"{HA_SOURCES} config flink-conf state-dir storage mirror with-files", "stopped --with-files"),
                        only("to-config", "stopped --with-files --mirror {s3}/mirrored"),
                        Baseline("stopped --with-files --mirror {dir}/claimed --dry-run", during=claimed_mirror, only="unclaimed"),
                        Baseline("stopped --with-files --dry-run", 8, unreadable_payments, only="unrelated"),
                        only("zookeeper zookeeper-root", f"stopped --with-files {ZOOKEEPER}")],
    "jobs delete": ["stopped {stopped_job}"],
    "clusters undo": ["{trash}", only("quiet", "{trash} --dry-run")],
    "observed": ["", "watched", "watched {watched_job}"],
    "observed forget": ["watched"],
    "alerts list": [Baseline("", during=firing)],
    "alerts test": ["--holdfast-context notifier"],
    "drill": [Baseline("idle", during=standby)],
    "token": ["ops admin '*' --save new.token", only("quiet", "ops admin '*' --save new.token --dry-run")],
    "context list": [""],
    "context use": ["down"],
    "context set": ["prod -n team", "new --endpoint {daemon}", only("zookeeper-root", f"prod {ZOOKEEPER}"), only("all-namespaces", "prod --kubernetes")],
    "context delete": ["down"],
    "backup": ["backups", "old.backup --overwrite"],
    "backup show": ["old.backup"],
    "backup verify": ["old.backup"],
    "restore": ["old.backup --to file://{dir}/new-store", "old.backup --to-config {etc}/new-store.yaml",
                only("quiet", "old.backup --to file://{dir}/new-store --dry-run")],
    "store copy": ["--from file://{dir}/old-store --to file://{dir}/new-store", "--config {etc}/old-store.yaml --to-config {etc}/new-store.yaml"],
    "doctor": ["--config {etc}/old-store.yaml --only daemon", "--config {etc}/old-store.yaml --only store", "--list",
               only("flink-conf", "--only flink"), only("operator-conf", "--only flink --flink-conf {etc}/deployment.yaml"),
               only("pid", "--config {etc}/old-store.yaml --only limits")],
    "metadata show": checkpoint_lines(7),
    "metadata diff": [f"{line} {line}" for line in checkpoint_lines(7)],
    "checkpoints list": ["orders {job}", "orders", JOB, "--folder {dir}/checkpoints", BUCKET, "legacy --kubernetes", f"zoo {ZOOKEEPER}",
                         only("all-namespaces", "batch --kubernetes -A")],
    "checkpoints show": ["orders {job} 7", *checkpoint_lines(7)],
    "checkpoints verify": ["orders {job} 7", *checkpoint_lines(7), "legacy --kubernetes", f"zoo {ZOOKEEPER}",
                           only("all-namespaces", "-A")],
    "checkpoints copy": ["orders {job} 7 {dir}/copy", *(f"{line} {{dir}}/copy" for line in checkpoint_lines(7)),
                         only("to-config", "{dir}/checkpoints/{job}/chk-7 {s3}/copy --dry-run")],
    "checkpoints mirror": ["{dir}/checkpoints/{job} {dir}/new-mirror", only("output quiet cluster-id keep", f"{MIRROR} --dry-run"),
                           only("keep-every keep-for", f"{MIRROR} --dry-run --keep 1 --keep-every 1h --keep-for 10d"),
                           only("config flink-conf", "{s3}/checkpoints/{job} {dir}/new-mirror --dry-run"),
                           only("to-config", "{dir}/checkpoints/{job} {s3}/mirror --dry-run"),
                           only("all-namespaces", "{dir}/checkpoints/{payments_job} {dir}/new-mirror"),
                           only(f"{CONNECTION} namespace kubernetes kubeconfig context from in", NAMED),
                           only("zookeeper zookeeper-root", f"{NAMED} {ZOOKEEPER}")],
    "checkpoints pin": [*checkpoint_lines(5), Baseline("orders {job} 7", code=5),
                        only("kubernetes kubeconfig context from in", "{dir}/checkpoints/{reachable_job}/chk-7"),
                        only("zookeeper zookeeper-root", f"{{dir}}/checkpoints/{{zoo_job}}/chk-7 {ZOOKEEPER}", code=5),
                        only("ended", "{dir}/checkpoints/{forgotten_job}/chk-7")],
    "checkpoints unpin": ["stopped {stopped_job} 7", *checkpoint_lines(3)],
    "checkpoints delete": [*checkpoint_lines(5), Baseline("orders {job} 7", code=5),
                           only("kubernetes kubeconfig context from in", "{dir}/checkpoints/{reachable_job}/chk-7", code=5),
                           only("zookeeper zookeeper-root", f"{{dir}}/checkpoints/{{zoo_job}}/chk-7 {ZOOKEEPER} --apply", code=5),
                           only("apply", "{dir}/checkpoints/{job}/chk-5 --kubernetes --apply"),
                           only("ended", "{dir}/checkpoints/{forgotten_job}/chk-7 --ended"),
                           only("min-age", "{series} --ended --dry-run"), only("to-config", "{bucket_series} --ended --dry-run"),
                           Baseline("{series} --ended --dry-run", 5, claimed_restore_point, only="unclaimed")],
    "checkpoints restore-advice": ["orders {job}", "legacy --kubernetes", f"zoo {ZOOKEEPER}", JOB, "--folder {dir}/checkpoints/{job}",
                                   only("all older-than", "--folder {dir}/mirror"), only("all-namespaces", "")],
    "recover": ["idle {damaged_job} -n archive", only("all-namespaces namespace", "payments_job", code=4),
                only("kubernetes kubeconfig context from in file", "default/legacy --kubernetes"), only("zookeeper zookeeper-root", f"zoo {ZOOKEEPER}"),
                only("holdfast", "stopped --kubernetes", code=4), only("config flink-conf to-config", "{s3}/mirrored"), only("older-than", "{dir}/mirror"),
                only("folder storage", "{forgotten_job}", code=4), only("output quiet", "stopped"), only("state-dir", "stopped -o json")],
    "usage": [*(Baseline(line, during=firing) for line in ("{dir}/checkpoints", "{s3}/checkpoints", "{dir}/checkpoints --holdfast")),
              "{dir}/checkpoints --kubernetes", f"{{dir}}/checkpoints {ZOOKEEPER}",
              Baseline("{dir}/checkpoints --holdfast", 8, during=unreadable_payments, only="unrelated"),
              only("no-ha", "{dir}/ended --min-age 1ms"), only("older-than", "{dir}/ended --min-age 1ms --no-ha"),
              only("keep savepoints-older-than", "{dir}/ended --min-age 1ms --older-than 1ms --holdfast")],
    "prune": [f"{PRUNED} --holdfast", "{dir}/checkpoints --holdfast", "{s3}/checkpoints --holdfast", "{dir}/checkpoints --kubernetes",
              f"{{dir}}/checkpoints {ZOOKEEPER}", only("no-ha", f"{PRUNED} --no-ha"), only("from in", "{dir}/checkpoints --from kubernetes"),
              only("also", f"{PRUNED} --holdfast --savepoints-older-than 1ms"),
              Baseline("{dir}/checkpoints --holdfast --dry-run", 8, unreadable_payments, only="unrelated")],
    "gc plan": [*gc_lines(""), Baseline(JOB, during=unreadable_payments, only="unrelated"), "orders"],
    "gc run": [*gc_lines("--apply"), Baseline(f"{JOB} --dry-run", 8, unreadable_payments, only="unrelated"), only("output", f"{JOB} --dry-run"),
               only("also", f"{TREE} --holdfast --savepoints-older-than 1ms")],
    "gc status": ["", "orders {job}", JOB, BUCKET, HA, "--folder {dir}/checkpoints", only("state-dir", "{bucket_run}")],
    "gc undo": [f"{{run}} {JOB}", f"{{bucket_run}} {BUCKET}", f"{{ha_run}} {HA}", "{run} --folder {dir}/checkpoints",
                only(CONNECTION, "{run} --state-dir {dir}/other-state")],
    "gc purge": [*(f"{where} --older-than 1ms" for where in ("orders {job}", JOB, BUCKET, HA, "--folder {dir}/checkpoints")),
                 only("kubeconfig context", f"{JOB} --older-than 1ms --kubernetes"), only("zookeeper zookeeper-root", f"{JOB} --older-than 1ms {ZOOKEEPER}")],
    "orphans list": ["", ZOOKEEPER, "-f {etc}/default.json", only("wait", f"{ZOOKEEPER} --standalone {PROVEN}"),
                     only(STORAGE, "-f {etc}/default.json --complete -o json"), only(CONNECTION, "--holdfast")],
    "orphans explain": ["legacy", f"zoo {ZOOKEEPER}", "legacy -f {etc}/default.json", only("no-rest", "reachable"), only(STORAGE, "moved"),
                        only("all-namespaces", "batch", code=4), only(CONNECTION, "stopped --holdfast"),
                        only("wait min-age", f"zoo {ZOOKEEPER} --standalone {PROVEN}")],
    "orphans clean": [f"zoo {ZOOKEEPER} --standalone {PROVEN}", f"legacy {PROVEN}", only("no-rest", "reachable", code=5), only(STORAGE, f"moved {PROVEN}"),
                      only("all", f"--all {ZOOKEEPER} --standalone {PROVEN}"), only("holdfast", f"stopped --holdfast --standalone {PROVEN}"),
                      only("all-namespaces", f"team/batch {ZOOKEEPER} --kubernetes -A {PROVEN}")],
    "orphans undo": ["{clean_up_id}", f"{{zoo_clean_up_id}} {ZOOKEEPER}", only(STORAGE, "{dir}/copied-clean_up", code=2),
                     only("endpoint holdfast-context ca-file cert-file key-file token-file", "{zoo_clean_up_id} --zookeeper daemon", code=5)],
    "export": ["new.export --kubernetes --cluster-id legacy", "new.export --holdfast --cluster-id stopped", f"new.export {ZOOKEEPER} --cluster-id zoo",
               only("from in", "new.export --cluster-id legacy", code=2), only("quiet", "new.export --kubernetes --cluster-id legacy --dry-run"),
               only("wait", "new.export --kubernetes --cluster-id running", code=5)],
    "import": [f"legacy.export --to kubernetes {TARGET}", f"legacy.export --to holdfast {TARGET}", f"legacy.export --to zookeeper {ZOOKEEPER} {TARGET}",
               "--from kubernetes --to zookeeper:{zookeeper} --cluster-id legacy",
               f"legacy.export --undo --to kubernetes {IMPORTED}",
               only("in", "--in kubernetes --to holdfast --cluster-id legacy"), only("kubernetes", "--kubernetes --to holdfast --cluster-id legacy"),
               Baseline("--from kubernetes --to zookeeper:{zookeeper} --cluster-id legacy --storage-dir {s3}/target --config {etc}/old-store.yaml --move", 8,
                        blocked_notes, only="allow-missing-notes"),
               only("holdfast", "--holdfast --to kubernetes --cluster-id stopped"),
               only("wait", "--from kubernetes --to holdfast --cluster-id running", code=5)],
    "repair": ["--kubernetes --cluster-id broken", f"{ZOOKEEPER} --cluster-id zoo_broken", "{repair} --undo --kubernetes --cluster-id repaired",
               only(f"holdfast {CONNECTION}", "--holdfast --cluster-id stopped"), only("from in", "--cluster-id broken", code=2),
               only("file complete", "-f {etc}/default.json --complete --cluster-id broken --dry-run"),
               only("undo", "--kubernetes --cluster-id repaired"), only("drop-job", "--kubernetes --cluster-id legacy"),
               only("wait", "--kubernetes --cluster-id running", code=5)],
    "undo list": [only("timeout", "--state-dir {dir}/other-state"), "", JOB, BUCKET, HA, "--folder {dir}/checkpoints"],
    "undo": ["{clean_up_id}", "{zoo_clean_up_id}", "{repair_id}", "{import}", *(Baseline(each, asks=False) for each in ("{run}", "{bucket_run}", "{trash}")),
             f"legacy.export --to kubernetes {IMPORTED}", only(f"{CONNECTION} namespace", "{trash}"), only("job-folder folder ha-folder", "{run}"),
             only("wait", "legacy.export --to kubernetes --cluster-id running", code=5), Baseline("{stopped_trash} --dry-run", during=retired, only="to-config")],
}

# Names in baselines that the test of unknown clusters replaces.
CLUSTERS = {"orders", "stopped", "idle", "redeployed", "watched", "legacy", "broken", "reachable", "zoo", "zoo_broken", "imported"}

# Valid values that differ from the defaults and from the values in baselines. The first value with an effect counts.
VALUES = {
    "endpoint": ["https://{refusing}"],
    "holdfast-context": ["down"],
    "namespace": ["team"],
    "output": ["json"],
    "timeout": ["200ms"],
    "ca-file": ["{etc}/other-ca.crt"],
    "cert-file": ["{etc}/other.crt"],
    "key-file": ["{etc}/other.key"],
    "token-file": ["{etc}/other.token"],
    "selector": ["cluster=none", "id=none", "who=none", "rule=none"],
    "job-folder": ["{dir}/checkpoints/{stopped_job}"],
    "ha-folder": ["{dir}/other-ha"],
    "ended-cluster": ["legacy", "stopped"],
    "ended-store": ["5" * 32],
    "changelog-folder": ["{dir}/changelog/{job}"],
    "folder": ["{dir}/changelog"],
    "unrelated": ["team/payments"],
    "also": ["{dir}/savepoint-012345-0123456789ab"],
    "config": ["{etc}/wrong-credentials.yaml", "{etc}/no-credentials.yaml"],
    "state-dir": ["{dir}/other-state"],
    "min-age": ["10d", "60d"],
    "file": ["{etc}/team.json"],
    "older-than": ["10d", "60d"],
    "kubeconfig": ["{etc}/team.kubeconfig", "{etc}/down.kubeconfig"],
    "context": ["team", "down"],
    "zookeeper": ["{zookeeper}/other"],
    "zookeeper-root": ["/other"],
    "rate": ["1"],
    "channel": ["slack"],
    "flink-conf": ["{etc}/flink.yaml", "{etc}/flink-other-root.yaml"],
    "from": ["kubernetes:team", "kubernetes:down", "file://{dir}/other-store"],
    "to-config": ["{etc}/other-store.yaml"],
    "to": ["kubernetes:team", "file://{dir}/other-store"],
    "keep": ["1"],
    "savepoints-older-than": ["1ms"],
    "only": ["config"],
    "save": ["other.token"],
    "pid": ["{pid}"],
    "operator-conf": ["{etc}/flink.yaml"],
    "in": ["kubernetes:team", "kubernetes:down"],
    "cluster-id": ["repaired"],
    "drop-job": ["{legacy_job}"],
    "storage-dir": ["file:{dir}/other-ha"],
    "rewrite": ["file:{dir}/checkpoints=file:{dir}/moved"],
    "skew": ["2h"],
    "flink": ["1"],
    "uid": ["enrich"],
    "interval": ["1h"],
    "keep-every": ["7d"],
    "keep-for": ["1d"],
    "bandwidth": ["1KiB"],
    "storage": ["{dir}/checkpoints"],
    "mirror": ["{dir}/no-mirror"],
}

# The words after an option for one command, in place of the values above.
OWN_VALUES = {
    ("events", "selector"): ["type=leader-lost"],
    ("orphans undo", "storage-dir"): ["file:{dir}/ha"],
    ("orphans undo", "ha-folder"): ["{dir}/ha"],
    ("gc purge", "zookeeper-root"): ["/missing"],
    **{(name, "also"): ["{dir}/ended/savepoint-543210-0123456789ab"] for name in ("gc run", "prune")},
    ("repair", "undo"): ["{repair}"],
    **{(name, "older-than"): ["10000d"] for name in ("checkpoints restore-advice", "recover")},
    ("recover", "folder"): ["{dir}/checkpoints"],
    **{(name, "to-config"): ["{etc}/wrong-credentials.yaml", "{etc}/no-credentials.yaml"]
       for name in ("checkpoints copy", "checkpoints mirror", "recover", "clusters delete", "checkpoints delete", "undo")},
    ("checkpoints delete", "min-age"): ["5000d"],
}

# Pairs whose effect cannot be shown here, with the reason. They are reported as skipped.
CONFIRMS_ARCHIVE = "the option only confirms what the archive records; the command rejects any other value"
UNPROVEN = {
    **{(name, "all-namespaces"): "it matters only if the credentials may not list all namespaces; see tests/deletion/test_scope.py"
       for name in ("checkpoints delete", "checkpoints pin", "clusters delete", "gc plan", "gc purge", "gc run", "prune", "usage")},
    **{(name, "holdfast"): "the daemon of the current context is consulted without the option too" for name in ("checkpoints delete", "checkpoints pin", "gc purge")},
    **{("gc purge", option): "it matters only if a job may need a file in the trash; see tests/deletion/test_trash.py" for option in ("kubernetes", "unrelated")},
    **{(name, "storage"): "it matters only for a claim from another storage root; see tests/deletion/test_contexts.py"
       for name in ("gc plan", "gc purge", "gc run", "prune", "usage")},
    ("gc purge", "ended-store"): "it matters only for the trash of a deletion in another store; see tests/deletion/test_retirement_purges.py",
    ("gc purge", "unclaimed"): "it matters only if an unlisted job has only JARs; see tests/deletion/test_waiting_jobs.py",
    **{(name, "unclaimed"): "it matters only if an ended job's last checkpoint has vanished; see tests/deletion/test_evidence.py" for name in ("gc plan", "gc run")},
    **{(name, "flink-conf"): "it matters only for a store in a bucket; see tests/contract/test_existing_access.py" for name in ("store copy", "restore")},
    **{("store copy", option): "it matters only for a source without a lock; see tests/rpc/test_store_copy.py"
       for option in ("endpoint", "holdfast-context", "timeout", "ca-file", "cert-file", "key-file", "token-file")},
    **{("checkpoints mirror", option): "it changes only when files are copied; see tests/gc/test_mirror.py" for option in ("follow", "interval", "bandwidth")},
    **{("checkpoints copy", option): "an HA source is read only for a _metadata with wrong paths; see tests/deletion/test_wrong_paths.py"
       for option in ("from", "in", "holdfast", "kubernetes", "kubeconfig", "context", "all-namespaces", "zookeeper", "zookeeper-root")},
    ("checkpoints mirror", "unrelated"): "it matters only if a job may use a restore point; see tests/orphans/test_yarn_jobs.py",
    ("checkpoints delete", "unrelated"): "it matters only for restore points or files that a job may use; see tests/deletion/test_retired_files.py",
    ("checkpoints mirror", "holdfast"): "the daemon of the current context is consulted without the option too",
    **{(name, "standalone"): "it matters only for a cluster on YARN; see tests/orphans/test_yarn_jobs.py" for name in ("clusters delete", "jobs delete")},
    **{(name, "ended"): "it matters only after a leader in failsafe mode; see tests/rpc/test_failsafe.py" for name in ("clusters delete", "jobs delete")},
    **{("jobs delete", option): "it matters only for a storageDir in a bucket; see tests/verify/test_newer_state.py" for option in ("config", "flink-conf")},
    ("jobs delete", "state-dir"): "it matters only after an import without its notes; see tests/deletion/test_evidence.py",
    ("orphans undo", "namespace"): CONFIRMS_ARCHIVE,
    ("orphans undo", "kubernetes"): CONFIRMS_ARCHIVE,
    ("undo", "kubernetes"): CONFIRMS_ARCHIVE,
    ("undo", "holdfast"): CONFIRMS_ARCHIVE,
    ("checkpoints verify", "older-than"): "it changes only the age of the results; see tests/verify/test_continuous.py",
    ("alerts test", "timeout"): "the command waits at least 150 s, so only a longer --timeout has an effect",
    ("orphans clean", "timeout"): "it limits only the requests to the daemon, and the test pauses the scanned servers too",
    ("checkpoints verify", "holdfast"): "--holdfast names the default source",
    ("checkpoints verify", "job-folder"): "it matters only for a directory that is mounted at another path; see tests/gc/test_verify.py",
    ("checkpoints list", "holdfast"): "--holdfast names the default source",
    ("checkpoints restore-advice", "holdfast"): "--holdfast names the default source",
}
