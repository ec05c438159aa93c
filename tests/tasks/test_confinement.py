"""Team a names files that are not its own, in each place where Flink's formats have a path. The daemon must neither copy, describe nor delete them."""
import os
import re
import subprocess
import uuid
from pathlib import Path

import pytest

from tests.deletion import flink_format
from tests.lib import recovery_files
from tests.lib.zookeeper_client import Client
from tests.rpc.harness import CLI
from tests.tasks import site as sites
from tests.tasks.site import ADMIN, Job, as_uri

SECRET = b"what team a must not read, padded to a state file"
OUTSIDE, OWN_FILES = "outside the cluster's directories", "the daemon's own files"


def started(site, has_rules=True, **settings):
    site.mirror = site.work / "mirror"
    site.a, site.b = f"{site.work}/teams/a", f"{site.work}/teams/b"
    site.start({"mirror.target": site.mirror, "verify.interval": "500ms", "gc.discard-grace": "0", **settings},
               [f"{site.work}/teams/{{namespace}}", "s3://flink/{namespace}"] if has_rules else [],
               {"AWS_WEB_IDENTITY_TOKEN_FILE": site.write(f"{site.work}/shared/{uuid.UUID(int=1)}", SECRET)})
    return site


@pytest.fixture(scope="module", name="ruled")
def with_rules():
    with sites.running() as site:
        yield started(site, **{"door.listen": "127.0.0.1:0", "gc.policy": "clean"})


@pytest.fixture(scope="module", name="unruled")
def without_rules():
    with sites.running() as site:
        yield started(site, has_rules=False)


def new_job(site, parent=None, **more):
    return Job(site, f"a/{uuid.uuid4().hex[:8]}", parent or site.a, **more)


def foreign(site, parent=None):
    return site.write(f"{parent or site.b}/{'b' * 32}/shared/{uuid.uuid4()}", SECRET)


def link(path, target):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    os.symlink(target, path)
    return path


def assert_refused(site, job, cause, is_copied=True):
    recovery = job.verdict()
    assert recovery["verdict"] == "not checked" and cause in recovery["reason"] and str(len(SECRET)) + " bytes" not in recovery["reason"], recovery
    assert_not_copied(site, job, is_copied)


def assert_not_copied(site, job, is_attempted=True):
    if is_attempted:
        assert site.wait(lambda: job.entry("/v1/mirror/jobs").get("error"), "the mirror's refusal") and not job.is_mirrored()
    copies = b"".join(path.read_bytes() for path in site.mirror.rglob("*") if path.is_file() and path.stat().st_size)
    assert SECRET not in copies and ADMIN.encode() not in copies


def test_a_teams_own_files_and_links_are_verified_and_mirrored(ruled):
    job = new_job(ruled)
    own = ruled.state_file(f"{ruled.a}/{'c' * 32}/shared")
    job.complete([own, link(f"{job.directory}/shared/{uuid.uuid4()}", own), ruled.state_file("s3://flink/a/older/shared")])
    assert job.verdict()["verdict"] == "restorable"
    ruled.wait(job.is_mirrored, "the copy")


WAYS = {
    "path": lambda site, job: foreign(site),
    "file URI": lambda site, job: "file://" + foreign(site),
    "dots": lambda site, job: foreign(site).replace("/teams/b/", "/teams/a/../b/"),
    "a longer namespace": lambda site, job: foreign(site, site.a + "2"),
    "link to the file": lambda site, job: link(f"{job.directory}/shared/{uuid.uuid4()}", foreign(site)),
    "link to the directory": lambda site, job: link(f"{job.directory}/shared", os.path.dirname(path := foreign(site))) + "/" + os.path.basename(path),
    "bucket": lambda site, job: foreign(site, "s3://flink/b"),
    "alias of the scheme": lambda site, job: foreign(site, "s3://flink/b").replace("s3:", "s3a:"),
    "another bucket": lambda site, job: foreign(site, "s3://other/a"),
}


@pytest.mark.parametrize("way", WAYS)
def test_a_state_file_of_another_team(ruled, way):
    job = new_job(ruled)
    job.complete([ruled.state_file("s3://flink/a/older/shared"), WAYS[way](ruled, job)])
    assert_refused(ruled, job, "'..'" if way == "dots" else OUTSIDE)
    assert not [name for name in ruled.requested if name.startswith(("flink/b", "other/"))]


def test_a_relative_path(ruled):
    job, path = new_job(ruled), foreign(ruled)
    relative = os.path.relpath(path, f"{job.directory}/chk-1").encode()
    placeholder = "x" * len(relative)
    ruled.write(f"{job.directory}/chk-1/_metadata", flink_format.metadata(1, placeholder, []).replace(placeholder.encode(), relative))
    job.commit(f"{job.directory}/chk-1")
    assert_refused(ruled, job, "")


def test_a_pointer_that_the_job_does_not_own(ruled):
    job = new_job(ruled)
    job.commit(ruled.checkpoint(f"{ruled.b}/{job.id}", 1, [foreign(ruled)]), is_owned=False)
    assert_refused(ruled, job, OUTSIDE)


def test_a_link_in_place_of_metadata(ruled):
    job = new_job(ruled)
    link(f"{job.directory}/chk-1/_metadata", ruled.checkpoint(f"{ruled.b}/{job.id}", 1) + "/_metadata")
    job.commit(f"{job.directory}/chk-1")
    assert_refused(ruled, job, OUTSIDE)


@pytest.mark.parametrize("member", ["files", "tables", "segments"])
def test_a_file_in_the_checkpoint_object(ruled, member):
    job, uri = new_job(ruled), as_uri(foreign(ruled))
    pointer = ruled.checkpoint(job.directory, 1)
    handle = {member: [(uri, 0, 1) if member == "segments" else (uri, 1)]}
    job.commit(pointer, object=as_uri(ruled.write(f"{ruled.a}/ha/{job.id}", recovery_files.completed(job.id, 1, as_uri(pointer), **handle))))
    assert_refused(ruled, job, OUTSIDE, is_copied=False)


def test_the_restore_path_of_a_job_graph(ruled):
    savepoint = as_uri(ruled.checkpoint(f"{ruled.b}/savepoints", 1))
    assert_refused(ruled, new_job(ruled, graph=lambda job: recovery_files.graph(job, restore_path=savepoint)), OUTSIDE, is_copied=False)


def test_a_link_in_place_of_a_jar(ruled):
    job = Job(ruled, "a/jars", ruled.a, lambda job: recovery_files.graph(job, [SECRET]), storage_dir=as_uri(f"{ruled.a}/ha"))
    link(f"{ruled.a}/ha/jars/blob/job_{job.id}/{recovery_files.blob_name(SECRET)}", foreign(ruled))
    assert_refused(ruled, job, OUTSIDE, is_copied=False)


@pytest.mark.parametrize("place", ["handle", "encoded handle", "state file", "pointer"])
def test_a_path_in_server_mode(ruled, place):
    job = Job.__new__(Job)
    job.site, job.id, job.number = ruled, uuid.uuid4().hex, 1
    pointer = as_uri(ruled.checkpoint(f"{ruled.b}/{job.id}", 1, [foreign(ruled)]))
    team = "b" if "handle" in place else "default"
    files = [(as_uri(foreign(ruled)), len(SECRET))] if place == "state file" else []
    file = ruled.write(f"{ruled.work}/teams/{team}/ha/completedCheckpoint{job.id[:12]}", recovery_files.completed(job.id, 1, pointer, files))
    uri = as_uri(file).replace("/teams/b/", "/teams/default/DOTDOT/b/" if place == "encoded handle" else "/teams/b/")
    with Client(int(re.search(r"event=door.listening .*?port=(\d+)", ruled.daemon.log_text())[1])) as client:
        client.prove(f"ops:{ADMIN}")
        path = ""
        for name in "flink", job.id[:8], "jobs", job.id, "checkpoints":
            if name not in client.children(path or "/"):
                client.create(f"{path}/{name}")
            path += f"/{name}"
        client.create(f"{path}/{1:019}", flink_format.state_handle(uri, 1, False).replace(b"DOTDOT", b"%2E%2E"))
    if place == "pointer":  # Flink recovers from the completedCheckpoint file alone, so only the mirror follows the pointer.
        assert job.verdict()["verdict"] == "restorable"
        assert_not_copied(ruled, job)
    else:
        assert_refused(ruled, job, "'..'" if place == "encoded handle" else OUTSIDE)


def test_a_discard_does_not_follow_a_link_to_another_team(ruled):
    job = new_job(ruled)
    victim = ruled.checkpoint(f"{ruled.b}/{job.id}", 1)
    link(job.directory, os.path.dirname(victim))
    job.commit(f"{job.directory}/chk-1")
    job.commit(f"{job.directory}/chk-2")
    outcome = ruled.wait(lambda: next((each["last_discards"] for each in ruled.get("/v1/gc/jobs")["jobs"] if each["job"] == job.id), None), "the discard")
    assert OUTSIDE in outcome["message"] and ruled.exists(f"{victim}/_metadata")


OWN = {
    "access file": lambda site, job: str(site.access),
    "link to the access file": lambda site, job: link(f"{job.directory}/shared/{uuid.uuid4()}", site.access),
    "store": lambda site, job: f"{site.work}/store//meta/store",
    "environment": lambda site, job: "/proc/self/environ",
    "root through /proc": lambda site, job: "/proc/self/root" + foreign(site),
    "file in a variable": lambda site, job: site.daemon.environment["AWS_WEB_IDENTITY_TOKEN_FILE"],
    "home directory": lambda site, job: site.write(f"{site.work}/home/.aws/shared/{uuid.uuid4()}", SECRET),
}


@pytest.mark.parametrize("way", OWN)
def test_the_daemons_files_are_protected_without_rules(unruled, way):
    job = new_job(unruled)
    job.complete([OWN[way](unruled, job)])
    assert_refused(unruled, job, OWN_FILES)


def test_a_store_in_a_bucket_is_protected_but_not_the_checkpoints_beside_it():
    with sites.running() as site:
        started(site, has_rules=False, store="s3://flink/holdfast")
        beside = new_job(site, "s3://flink/holdfast/checkpoints")
        beside.complete()
        site.wait(beside.is_mirrored, "the copy")
        for uri in "s3://flink/holdfast/meta/store", "s3a://flink//holdfast/meta/store":
            job = new_job(site)
            job.complete([uri])
            assert_refused(site, job, OWN_FILES)


def test_the_directory_of_a_rule_may_be_behind_a_link():
    with sites.running() as site:
        (site.work / "volume").mkdir()
        link(f"{site.work}/teams", site.work / "volume")
        job = new_job(started(site))
        job.complete()
        assert job.verdict()["verdict"] == "restorable"
        site.wait(job.is_mirrored, "the copy")


@pytest.mark.parametrize("part", ["", "files"])
@pytest.mark.parametrize("target", ["another team", "the store"])
def test_a_link_in_the_mirror_is_not_followed(ruled, part, target):
    job, other = new_job(ruled), Job(ruled, f"b/{uuid.uuid4().hex[:8]}", ruled.b)
    for each in job, other:
        each.complete()
        ruled.wait(each.is_mirrored, "the copy")
    own, theirs = (next(ruled.mirror.glob(f"*/mirror-{each.id}-*")) for each in (job, other))
    directory = theirs / part if target == "another team" else ruled.work / "store"

    def listing():
        return set(directory.rglob("*") if target == "another team" else directory.iterdir())
    before = listing()
    (own / part).rename(ruled.work / job.id)
    link(own / part, directory)
    job.complete()
    ruled.wait(lambda: "symbolic link" in (job.entry("/v1/mirror/jobs").get("error") or ""), "the refusal")
    assert listing() == before


def test_a_job_whose_checkpoints_are_refused_is_not_healthy():
    with sites.running() as site:
        site.start({"verify.interval": "1h"}, [f"{site.work}/allowed"])
        job = Job(site, "a/orders", f"{site.work}/allowed")
        job.complete()
        with pytest.raises(AssertionError, match="not allowed"):
            job.commit(site.checkpoint(f"{site.work}/elsewhere/{job.id}", 2))
        alert, = site.wait(lambda: site.alerts("job-not-restorable"), "the alert")
        assert f"{site.work}/elsewhere" in alert["text"] and "security.access-file" in alert["text"]
        assert (job.verdict()["verdict"], job.entry("/v1/jobs")["health"]) == ("not restorable", "critical")
        assert f"directory=file:{site.work}/elsewhere" in site.daemon.log_text().replace('"', "")
        token = site.write(f"{site.work}/token", ADMIN.encode())
        verify = [CLI, "checkpoints", "verify", "a/orders", job.id, "--endpoint", f"http://127.0.0.1:{site.daemon.port}", "--token-file", token]
        assert subprocess.run(verify, capture_output=True, check=False).returncode == 10
        site.wait(lambda: site.keys("/verify/failures"), "the record of the alert")
        site.daemon.stop()
        site.daemon.start()
        assert job.verdict()["verdict"] == "not restorable"
        job.complete()
        assert job.verdict()["verdict"] == "restorable" and not site.alerts("job-not-restorable")
