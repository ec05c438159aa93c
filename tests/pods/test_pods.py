"""Routine operation and faults in real pods. tests/bench/pods.py measures the times beside Kubernetes HA."""
import json
import re
import time

import pytest

from tests.lib.failure import wait_until
from tests.lib.paths import BUILD
from tests.pods import faults, site
from tests.pods.site import Application


@pytest.fixture(scope="module")
def holdfast():
    with site.running() as running:
        yield running


def survive(app, fault):
    result = faults.apply(app, fault)
    print(app.site.timeline(result.began), fault, result)
    app.check_one_leader(result.began)
    return result


def reasons(app):
    """Why the cluster's leaders were replaced."""
    events = json.loads(app.site.holdfast("events", f"{site.NAMESPACE}/{app.name}", "-o", "json"))["events"]
    return [event["reason"] for event in events if event["type"] == "leader-lost"]


def running_jobs(app):
    return json.loads(app.site.holdfast("jobs", f"{site.NAMESPACE}/{app.name}", "-o", "json"))["jobs"]


def resume_with_the_logged_command(app, latest):
    command = re.search(r"run: holdfast (clusters adopt .*)", app.wait_for("run: holdfast clusters adopt", app.deployed).text)[1]
    began = time.time()
    app.site.holdfast(*command.split(), "--yes")
    app.wait_for("Completed checkpoint", app.wait_for("Restoring job", began).time)
    assert app.restores(began)[0][1] >= latest


def test_routine_operation(holdfast):
    with Application(holdfast, "orders") as app:
        secrets = [holdfast.secret(name) for name in ("holdfast-tls", "holdfast-access")]
        result = survive(app, "rollout")
        assert (result.restarts, result.leads_s) == (0, None)
        assert [holdfast.secret(name) for name in ("holdfast-tls", "holdfast-access")] == secrets

        survive(app, "kill-both")
        assert reasons(app) == ["crash"]

        app.delete()
        latest = app.checkpoints()[-1][1]
        app.deploy().wait_settled()
        assert app.restores(app.deployed)[0][1] == 0
        resume_with_the_logged_command(app, latest)
        assert len(running_jobs(app)) == 1 and not app.find("state mismatch")


@pytest.mark.parametrize("fault, reason", [("drain", "closed"), ("lost-node", "lost-node"), ("oom-kill", "crash"), ("forced-deletion", None), ("address-reuse", "crash")])
def test_long_a_failover_needs_no_session_timeout(holdfast, fault, reason):
    with Application(holdfast, fault) as app:
        result = survive(app, fault)
        if fault == "drain" and holdfast.logs.find(r"event=daemon\.stepped_down", since=result.began):
            reason = None  # the leading replica was on that node too, so the JobManager may have exited before it could close its session
        assert reasons(app)[0] in ((reason,) if reason else ("closed", "crash"))


def test_long_a_dns_outage_restarts_no_job(holdfast):
    with Application(holdfast, "dns") as app:
        survive(app, "rollout")
        assert survive(app, "dns-outage").restarts == 0


def test_long_server_mode(holdfast):
    with Application(holdfast, "stock", "server") as app:
        assert survive(app, "rollout").restarts == 0
        result = survive(app, "kill-both")
        assert holdfast.logs.find(r"event=door\.session_ended .*process is dead", since=result.began)


def test_long_an_adoption_before_the_redeployment_never_starts_without_state(holdfast):
    with Application(holdfast, "payments", jobmanagers=1) as app:
        app.delete()
        latest = app.checkpoints()[-1][1]
        holdfast.holdfast("clusters", "adopt", "flink/payments", "current", "--yes")
        app.deploy().wait_settled()
        assert [number >= latest for _, number in app.restores(app.deployed)] == [True]


def test_long_after_a_cleanup_of_kubernetes_ha_exactly_one_job_runs(holdfast):
    """Without the cleanup, the job of the first deployment would return beside the one with the new ID."""
    def orphans(*words):
        return holdfast.cluster.run(BUILD / "cli" / "holdfast", "orphans", *words, "--min-age", "5s", "--config", settings)
    settings, job = holdfast.work / "storage.yaml", "1" * 32
    settings.write_text(json.dumps(holdfast.cluster.storage.settings()), "utf-8")
    with Application(holdfast, "legacy", "kubernetes", jobmanagers=1) as app:
        app.delete()
        wait_until(lambda: "lease-fresh" not in orphans("explain", "flink/legacy", "-o", "json"), site.PATIENCE_S, "Flink's lease to expire", poll=2)
        orphans("clean", "flink/legacy", "--wait", "--yes")
        app.deploy({"$internal.pipeline.job-id": job}).wait_settled()
        assert {re.search(r"\((\w{32})\)", line.text)[1] for line in app.find("Job .* switched from state CREATED to RUNNING", app.deployed)} == {job}
        assert not app.find("Recovered JobGraph", app.deployed)
