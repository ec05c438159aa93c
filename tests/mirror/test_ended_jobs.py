"""The mirror copies the last checkpoint of a job that ends."""
import shutil

import pytest

from tests.lib import fake_s3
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


def test_a_job_that_ends_while_the_target_refuses_writes(site):
    site.s3.server.before_request = lambda request: fake_s3.ACCESS_DENIED if request.method == "PUT" else None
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
