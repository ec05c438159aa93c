"""The mirror copies the last checkpoint of a job that ends."""
import json
import os
import shutil
import time

import pytest

from tests.lib import fake_s3, recovery_files
from tests.observed import fake_jobmanager
from tests.tasks import site as sites
from tests.tasks.site import Job


@pytest.fixture(name="site")
def mirroring():
    with sites.running() as site:
        site.start({"mirror.target": "s3://backup/mirror", "s3.timeout": "1s"})
        yield site


def cancel(job):
    """As Flink does with a retained checkpoint: its entry is removed, and its files stay."""
    job.call("DELETE", f"/jobs/{job.id}")
    job.call("DELETE", f"/graphs/{job.id}")


def points(site):
    return sorted(int(name.split("/")[-2].split("-")[2]) for name in list(site.s3.objects) if name.startswith("backup/") and name.endswith("/_metadata"))


def test_a_checkpoint_that_completes_just_before_the_end(site):
    job = Job(site, "a/orders", f"{site.work}/checkpoints")
    job.complete()
    site.wait(job.is_mirrored, "the first copy")
    job.complete()
    cancel(job)
    site.wait(lambda: points(site) == [1, 2] and not job.entry("/v1/mirror/jobs"), "the last copy")


def test_jobs_that_end_before_the_daemon_has_listed_them(site):
    jobs = [Job(site, f"a/batch-{number}", f"{site.work}/checkpoints") for number in range(8)]
    for job in jobs:
        job.complete()
        job.complete()
        cancel(job)
    site.wait(lambda: points(site).count(2) == len(jobs) and not site.get("/v1/mirror/jobs")["jobs"] and not records(site), "the last copies")


def test_a_job_that_ends_just_before_the_daemon_is_killed(site):
    job = Job(site, "a/orders", f"{site.work}/checkpoints")
    job.complete()
    cancel(job)
    site.daemon.kill()
    site.daemon.start()
    site.wait(lambda: points(site) == [1] and not records(site), "the last copy")


def test_a_job_that_starts_again_during_an_outage_ranks_above_its_earlier_run(site):
    site.s3.server.before_request = refuse_writes
    job = Job(site, "a/orders", f"{site.work}/checkpoints")
    for first in 50, 1:
        job.number = first - 1
        job.call("PUT", f"/graphs/{job.id}", recovery_files.graph(job.id), {"Content-Type": "application/octet-stream"})
        job.complete()
        job.complete()
        site.wait(lambda: job.entry("/v1/mirror/jobs").get("error"), "the failure")
        cancel(job)
        site.wait(lambda: not job.entry("/v1/verify/jobs"), "the end of the job")
    site.s3.server.before_request = None
    site.wait(lambda: not site.get("/v1/mirror/jobs")["jobs"], "the last copies")
    records_in_mirror = [json.loads(data) for name, data in list(site.s3.objects.items()) if name.endswith(".json")]
    assert max(records_in_mirror, key=lambda each: (each["completed_ms"], each["checkpoint"]))["checkpoint"] == 2


def test_a_job_that_ends_while_the_target_refuses_writes(site):
    site.s3.server.before_request = refuse_writes
    job = Job(site, "a/orders", f"{site.work}/checkpoints")
    job.complete()
    site.wait(lambda: job.entry("/v1/mirror/jobs").get("error"), "the failure")
    cancel(job)
    site.wait(lambda: not job.entry("/v1/verify/jobs"), "the end of the job")
    assert job.entry("/v1/mirror/jobs")["lag_ms"] > 0
    site.s3.server.before_request = None
    site.wait(lambda: points(site) == [1] and not job.entry("/v1/mirror/jobs"), "the last copy")


def test_a_job_that_deletes_its_checkpoints_keeps_its_restore_points(site):
    job = Job(site, "a/orders", f"{site.work}/checkpoints")
    job.complete()
    site.wait(job.is_mirrored, "the first copy")
    shutil.rmtree(job.directory)
    cancel(job)
    site.wait(lambda: not job.entry("/v1/mirror/jobs"), "the end of the job")
    assert points(site) == [1] and "mirror.failed" not in site.daemon.log_text()


def refuse_writes(request):
    return fake_s3.ACCESS_DENIED if request.method == "PUT" else None


def records(site):
    """The jobs that the next leader inherits."""
    return site.keys("/mirror/jobs/")


@pytest.mark.parametrize("has_copy", [False, True])
@pytest.mark.parametrize("is_end_seen", [False, True])
def test_the_next_leader_makes_the_last_copy(site, has_copy, is_end_seen):
    jobs = [Job(site, cluster, f"{site.work}/checkpoints") for cluster in ("a/orders", "a/orders-2", "a-b/orders")]
    for job in jobs if has_copy else []:
        job.complete()
        site.wait(job.is_mirrored, "the first copy")
    site.s3.server.before_request = refuse_writes
    for job in jobs:
        job.complete()
        site.wait(lambda job=job: job.entry("/v1/mirror/jobs").get("error"), "the failure")
    site.wait(lambda: len(records(site)) == len(jobs), "the records")
    for job in jobs:
        job.complete()
        cancel(job)
    if is_end_seen:
        site.wait(lambda: not site.get("/v1/verify/jobs")["jobs"], "the end of the jobs")
    site.daemon.kill()
    site.s3.server.before_request = None
    site.daemon.start()
    site.wait(lambda: points(site).count(2 + has_copy) == len(jobs) and not records(site), "the last copies")
    assert not site.get("/v1/mirror/jobs")["jobs"] and "mirror.abandoned" not in site.daemon.log_text()


def test_the_next_leader_copies_the_jobs_of_an_observed_cluster_that_is_gone():
    flink = fake_jobmanager.FakeJobManager()
    with sites.running() as site:
        site.s3.server.before_request = refuse_writes
        site.start({"mirror.target": "s3://backup/mirror", "observe.clusters": f"a/reports={flink.url}", "observe.interval": "100ms"})
        for number in range(1, 21):
            job = fake_jobmanager.Job(number)
            job.complete(path=sites.as_uri(site.checkpoint(f"{site.work}/checkpoints/{job.id}", 1)))
            flink.jobs[job.id] = job
        site.wait(lambda: len(site.keys("/observed/checkpoints/")) == 20, "the observed checkpoints")
        flink.close()
        site.daemon.kill()
        site.s3.server.before_request = None
        site.daemon.start()
        site.wait(lambda: points(site) == [1] * 20, "the copies")


def test_a_cluster_that_is_no_longer_mirrored_loses_its_records(site):
    job = Job(site, "a/orders", f"{site.work}/checkpoints")
    job.complete()
    site.wait(lambda: job.is_mirrored() and records(site), "the record")
    site.daemon.stop()
    site.daemon.settings["mirror.clusters"] = "b/*"
    site.daemon.start()
    site.wait(lambda: not records(site), "the deletion of the record")
    assert points(site) == [1]


def test_the_last_checkpoint_in_a_directory_that_is_not_named_after_the_job(site):
    job = Job(site, "a/orders", f"{site.work}/checkpoints")
    job.directory = f"{site.work}/checkpoints"
    job.complete()
    site.wait(job.is_mirrored, "the first copy")
    successor = site.checkpoint(job.directory, 3)
    os.utime(f"{successor}/_metadata", (time.time() + 50,) * 2)
    job.complete()
    cancel(job)
    site.wait(lambda: not job.entry("/v1/mirror/jobs"), "the last copy")
    assert points(site) == [1, 2]


def ended_with_a_pending_copy(site):
    site.s3.server.before_request = refuse_writes
    job = Job(site, "a/orders", f"{site.work}/checkpoints")
    job.complete()
    site.wait(lambda: job.entry("/v1/mirror/jobs").get("error") and records(site), "the failure")
    cancel(job)
    site.wait(lambda: not job.entry("/v1/verify/jobs"), "the end of the job")
    return job


def test_a_pending_copy_waits_for_the_mount_of_its_source(site):
    job = ended_with_a_pending_copy(site)
    site.daemon.stop()
    site.s3.server.before_request = None
    volume = (site.work / "checkpoints").rename(site.work / "volume")
    site.daemon.start()
    site.wait(lambda: job.directory in (job.entry("/v1/mirror/jobs").get("error") or ""), "the failure")
    volume.rename(site.work / "checkpoints")
    site.wait(lambda: points(site) == [1] and not records(site), "the last copy")


def test_a_pending_copy_outlasts_a_new_run_with_the_same_id(site):
    job = ended_with_a_pending_copy(site)
    time.sleep(1)  # the mirror's own listing has seen the end
    job.directory = f"{site.work}/other/{job.id}"
    job.call("PUT", f"/graphs/{job.id}", recovery_files.graph(job.id), {"Content-Type": "application/octet-stream"})
    job.complete()
    site.wait(lambda: len(records(site)) == 2, "the records of both runs")
    site.daemon.stop()
    site.s3.server.before_request = None
    site.daemon.start()
    site.wait(lambda: points(site) == [1, 2] and len(records(site)) == 1, "the copies of both runs")
