"""Each kind of task, with its storage silent or its process killed, stopped or out of memory. Every commit must succeed meanwhile."""
import os
import resource
import signal
import socket
import time

import pytest

from tests.deletion.clock import Clock
from tests.deletion.programs import SHIM
from tests.lib import family, recovery_files
from tests.tasks import site as sites
from tests.tasks.site import Job

KINDS = ["verify", "mirror", "gc", "usage", "orphans"]
ALERT = "task-process-failing"


@pytest.fixture(name="site")
def new_site():
    with sites.running() as site:
        yield site


def start(site, environment=None, **settings):
    site.start({"mirror.target": site.work / "mirror", "verify.interval": "500ms", "gc.discard-grace": "0", "usage.interval": "1s",
                "usage.directories": site.work / "checkpoints", "door.listen": "127.0.0.1:0", "orphans.interval": "1s", **settings}, (), environment)
    job = Job(site, "good/orders", f"{site.work}/checkpoints")
    job.complete()
    return job


def silent_jobs(site, count):
    for index in range(count):
        job = Job(site, f"unlucky/{index}", f"s3://silent/{index}")
        job.complete()
        job.complete()


def assert_works(site, job, kinds, bound_s=sites.BOUND_S):
    """Each of these kinds completes a task that begins after this call."""
    discarded, since = f"{job.directory}/chk-{job.number}/_metadata", time.time() * 1000
    job.complete()
    conditions = {"verify": lambda: (found := job.entry("/v1/verify/jobs").get("recovery")) and found["verdict"] == "restorable" and found["checked_ms"] > since,
                  "mirror": job.is_mirrored,
                  "gc": lambda: not site.exists(discarded),
                  "usage": lambda: (site.get("/v1/usage")["directories"][-1]["measurement"] or {}).get("at_ms", 0) > since,
                  "orphans": lambda: site.get("/v1/orphans")["looked_ms"] > since}
    for kind in kinds:
        site.wait(conditions[kind], f"a task of the kind {kind}", bound_s)


def assert_stops(site, processes):
    """The storage and the processes never respond, so an exit shows that the daemon has not waited for them."""
    assert site.daemon.stop() == 0
    assert not any(map(family.is_alive, processes))


def failures(site):
    return {each["job"]: each["text"] for each in site.alerts(ALERT)}


def test_killed_processes_are_replaced_and_reported(site):
    job = start(site)
    assert_works(site, job, KINDS)
    assert not failures(site)
    for kind in KINDS:
        os.kill(site.task_process(kind), signal.SIGKILL)
    assert_works(site, job, KINDS)
    site.wait(lambda: sorted(failures(site)) == sorted(KINDS), "the alerts")
    assert "signal 9" in failures(site)["gc"] and 'holdfast_task_process_failures_total{kind="gc"} 1\n' in site.get("/metrics").decode()


def test_stopped_processes_are_replaced_and_do_not_hold_up_the_exit(site):
    job = start(site)
    assert_works(site, job, KINDS)
    stopped = [site.task_process(kind) for kind in KINDS]
    for pid in stopped:
        os.kill(pid, signal.SIGSTOP)
    for _ in range(20):
        job.complete()
    assert_works(site, job, KINDS)
    site.wait(lambda: len(failures(site)) == len(KINDS) and all("did not run" in text for text in failures(site).values()), "the alerts")
    stopped += [site.task_process(kind) for kind in KINDS]
    for pid in stopped[len(KINDS):]:
        os.kill(pid, signal.SIGSTOP)
    assert_stops(site, stopped)


def test_a_silent_storage_leaves_room_for_others_and_does_not_hold_up_the_exit(site):
    with socket.create_server(("127.0.0.1", 0)) as zookeeper:
        job = start(site, **{"s3.timeout": "10min", "usage.directories": "s3://silent/0", "orphans.zookeeper.quorum": f"127.0.0.1:{zookeeper.getsockname()[1]}"})
        silent_jobs(site, 20)
        for kind, count in ("verify", 8), ("mirror", 6), ("gc", 1), ("usage", 1), ("orphans", 1):
            site.wait(lambda kind=kind, count=count: f'holdfast_tasks_running{{kind="{kind}"}} {count}\n' in site.get("/metrics").decode(), f"blocked tasks of {kind}")
        assert_works(site, job, ["verify", "mirror"])
        assert_stops(site, family.children(site.pid))
        assert "tasks.process_failed" not in site.daemon.log_text()


def test_a_backlog_on_a_silent_storage_does_not_come_first(site):
    job = start(site, **{"s3.timeout": "1s", "usage.directories": f"s3://silent/0,{site.work}/checkpoints"})
    silent_jobs(site, 60)
    site.wait(lambda: site.get("/v1/gc")["totals"]["failures"], "a failed discard", 120)
    assert_works(site, job, ["gc", "usage"], 120)
    assert site.get("/v1/gc")["failing"] < 10


def test_task_processes_end_with_the_daemon(site):
    assert_works(site, start(site), KINDS)
    processes = family.children(site.pid)
    os.kill(processes[0], signal.SIGSTOP)
    site.daemon.kill()
    site.wait(lambda: not any(map(family.is_alive, processes)), "the task processes to end")


def test_a_task_that_exceeds_the_memory_limit_harms_no_other(site):
    job = start(site)
    assert_works(site, job, ["verify"])
    pid = site.task_process("verify")
    limit = resource.prlimit(pid, resource.RLIMIT_DATA)[0]
    assert 0 < limit <= os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2 and resource.prlimit(pid, resource.RLIMIT_NOFILE)[0] <= 16384
    resource.prlimit(pid, resource.RLIMIT_DATA, (24 << 20, limit))
    large = Job(site, "large/graph", f"{site.work}/checkpoints", lambda job: recovery_files.graph(job) + bytes(32 << 20))
    assert "memory" in large.verdict()["reason"]
    site.wait(lambda: "memory" in failures(site).get("verify", ""), "the alert")
    assert_works(site, job, KINDS)


def with_fault(site, fault):
    """The process crashes or blocks for ever when it opens a file whose name is `poison`."""
    clock = Clock(str(site.work / "clock"))
    clock.advance(wall=round(time.time() - clock.now()))
    job = start(site, {"LD_PRELOAD": SHIM, "SHIM_CONTROL": clock.path, "SHIM_POISON": fault})
    poisoned = Job(site, "unlucky/poison", f"{site.work}/other")
    poisoned.complete([site.write(f"{poisoned.directory}/shared/poison", bytes(range(36)))])
    return job, poisoned


def test_a_task_that_crashes_its_process_is_held_back(site):
    job, poisoned = with_fault(site, "crash")
    assert "signal 6" in site.wait(lambda: poisoned.entry("/v1/mirror/jobs").get("error"), "the crash")
    for _ in range(5):
        assert_works(site, job, ["mirror"])
    assert 'holdfast_task_process_failures_total{kind="mirror"} 1\n' in site.get("/metrics").decode()


def test_long_a_hung_task_is_reported_and_ended(site):
    job, poisoned = with_fault(site, "hang")
    assert_works(site, job, KINDS)
    site.wait(lambda: "blocked" in (poisoned.entry("/v1/mirror/jobs").get("error") or ""), "the end of the hung copy", 300)
    site.wait(lambda: "blocked" in failures(site).get("mirror", ""), "the alert")
    assert_works(site, job, KINDS)
