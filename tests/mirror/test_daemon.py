"""The daemon's mirror, its holds and its alert, with the model of Flink in tests/deletion."""
import json
import os
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path
from unittest import mock

from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.serialized import SerializedScenario
from tests.deletion.storage import read
from tests.lib import http, messages, recovery_files
from tests.lib.failure import wait_until
from tests.lib.paths import BUILD
from tests.observed.fake_jobmanager import FakeJobManager, Job
from tests.rpc.test_runs import facts

BOUND_S = 60
HELD_MAX = 50


class Mirror(SerializedScenario):
    def setUp(self):
        self.sandbox.daemon.timers_run = True
        super().setUp()
        self.target = f"{self.storage.root}/mirror"

    def reset(self):
        """Each case starts the daemon with its own settings."""

    def start(self, settings=None, **options):
        self.sandbox.reset({"mirror.target": self.target, **(settings or {})}, **options)

    def start_with_silent_target(self, settings=None):
        """The target's server accepts connections and never responds."""
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        config = self.enterContext(tempfile.NamedTemporaryFile("w", encoding="utf-8"))
        config.write(f"s3.endpoint: http://127.0.0.1:{server.getsockname()[1]}\ns3.region: us-east-1\ns3.path.style.access: true\n"
                     "s3.access-key: a\ns3.secret-key: b\ns3.timeout: 10min\n")
        config.flush()
        self.start({"mirror.target": "s3://second/mirror", "mirror.target-config": config.name, **(settings or {})})

    def get(self, path):
        return http.call("GET", f"http://127.0.0.1:{self.daemon.port}{path}")[1]

    def wait_for(self, condition, what):
        return wait_until(condition, BOUND_S, lambda: f"{what}: {self.get('/v1/mirror/jobs')}", poll=0.03)

    def entry(self, condition, what, job=JOB_A):
        return self.wait_for(lambda: next((each for each in self.get("/v1/mirror/jobs")["jobs"] if each["id"] == job and condition(each)), None), what)

    def copied(self, number, job=JOB_A):
        return self.entry(lambda each: each["copy"] and each["copy"]["checkpoint"] == number and not each["lag_ms"], f"a copy of checkpoint {number}", job)

    def alerts(self):
        return [each for each in self.get("/v1/alerts")["alerts"] if each["rule"] == "mirror-behind" and each["state"] == "firing"]

    def advice(self):
        return json.loads(self.prepare("checkpoints", "restore-advice", "--folder", self.target, "-o", "json").output)["jobs"]

    def commit(self, job, number, accepts_holds=True):
        """Returns the subsumed IDs and keep_from."""
        now = self.clock.now_ms()
        response = job.session.call("POST", f"/jobs/{job.id}/checkpoints", {
            "id": number, "pointer": self.uri(self.checkpoint(job.directory, number)), "started_ms": now, "completed_ms": now, "size": 1,
            "num_retained": 1, "properties": {"type": "CHECKPOINT", "discard_on": ["subsumed"]}}, {"Holdfast-Holds": "1"} if accepts_holds else {})
        return response["subsumed"], response.get("keep_from")

    def held_job(self, settings=None):
        self.start_with_silent_target(settings)
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        self.commit(job, 1)
        self.entry(lambda each: each["held"] == 1, "the hold")
        return job


class Copies(Mirror):
    def test_selected_clusters_are_mirrored_with_their_names_and_retention(self):
        self.start({"mirror.clusters": "other/*, default/bl*", "mirror.keep": "2"})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        PluginJob(self, "green", JOB_B, self.cp1).complete(1)
        shared = job.shared_file()
        for number in 1, 2, 3:
            job.complete(number, [shared])
            entry = self.copied(number)
        self.assertEqual((entry["restore_points"], entry["error"]), (2, None))
        metrics = self.get("/metrics")
        for line in f'holdfast_mirror_copy_age_seconds{{flink_namespace="default",flink_cluster="blue",flink_job="{JOB_A}"}} ', "holdfast_mirror_copies_total 3\n":
            self.assertIn(line, metrics)
        shutil.rmtree(self.cp1)
        [advice] = self.advice()
        self.assertEqual((advice["id"], advice["cluster"], advice["verdict"]), (JOB_A, "default/blue", "restorable"))
        self.assertTrue(advice["restore"]["from"]["path"].endswith(entry["copy"]["path"].removeprefix("file://")), advice)

    def test_the_command_in_the_alert_puts_a_missing_file_back(self):
        def firing():
            return [each for each in self.get("/v1/alerts")["alerts"] if "holdfast recover" in each["text"] and each["state"] == "firing"]

        self.start({"verify.interval": "100ms"})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        shared = job.shared_file()
        job.complete(1, [shared])
        self.copied(1)
        content = read(shared)
        os.unlink(shared)
        [alert] = self.wait_for(firing, "the alert")
        self.assertIn("1 file", self.prepare(*alert["text"].split("`")[1].split()[1:], "--yes").output)
        self.assertEqual(read(shared), content)
        self.wait_for(lambda: not firing(), "the end of the alert")

    def test_wrong_paths_in_metadata_are_corrected(self):
        for is_server_mode in (False, True):
            self.start(door=is_server_mode)
            _, files = self.retain_wrong(self.zookeeper if is_server_mode else self.daemon)
            copied = self.state_of(self.storage.path_of(self.copied(3)["copy"]["path"]))
            self.assertEqual([(read(path), path.startswith(self.target)) for path in copied], [(read(path), True) for path in files])

    def test_a_new_leader_continues_without_copying_again(self):
        self.start()
        for cluster, job in ("blue", JOB_A), ("green", JOB_B):
            PluginJob(self, cluster, job, self.cp1).complete(1)
            self.copied(1, job)
        self.sandbox.restart_daemon()
        self.copied(1), self.copied(1, JOB_B)
        self.assertIn("holdfast_mirror_copied_bytes_total 0\n", self.get("/metrics"))
        first = self.get("/v1/mirror/jobs?limit=1")
        second = self.get("/v1/mirror/jobs?limit=1&after=" + first["next"].replace(" ", "%20"))
        self.assertEqual([each["id"] for each in first["jobs"] + second["jobs"]], [JOB_A, JOB_B])

    def test_the_checkpoint_of_another_job_is_not_copied_for_a_restored_job(self):
        self.start()
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        job.register(self.checkpoint(f"{self.cp2}/{JOB_B}", 7), claimed=False)
        self.assertIsNone(self.entry(lambda each: not each["lag_ms"], "the job")["copy"])
        job.complete(8)
        self.copied(8)
        self.assertEqual([each["id"] for each in self.advice()], [JOB_A])

    def test_jobs_of_a_cluster_that_share_a_directory_have_their_own_restore_points(self):
        self.start({"mirror.keep": "1"})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        job.session.call("PUT", f"/graphs/{JOB_B}", recovery_files.graph(JOB_B))
        job.directory = self.cp1
        for job.id, number in (JOB_A, 1), (JOB_B, 101), (JOB_A, 2):
            self.commit(job, number)
            self.copied(number, job.id)
        self.assertEqual(sorted((each["id"], each["verdict"]) for each in self.advice()), [(JOB_A, "restorable"), (JOB_B, "restorable")])

    def test_the_earlier_run_remains_if_a_start_without_state_has_passed_its_ids(self):
        self.start({"mirror.keep": "1"})
        for numbers, restore_path, kept in ((3,), "", [3]), ((7, 8), "", [3, 8]), ((9, 10), "file:/savepoints/savepoint-1", [3, 10]), ((20,), "", [3, 10, 20]):
            self.clock.advance(wall=3600)
            job = PluginJob(self, "blue", JOB_A, self.cp1, submit=False)
            job.session.call("PUT", f"/graphs/{JOB_A}", recovery_files.graph(JOB_A), facts(graph={"name": "orders", "restore_path": restore_path}))
            job.session.call("POST", f"/jobs/{JOB_A}/counter/reserve", {"count": 100})
            self.clock.advance(wall=10)
            for number in numbers:
                job.complete(number)
                self.copied(number)
            self.wait_for(lambda kept=kept: sorted(self.numbers()) == kept, f"the restore points {kept}")
            job.cancel()
            self.wait_for(lambda: not self.get("/v1/mirror/jobs")["jobs"], "the end of the job")

    def test_an_observed_job_is_mirrored(self):
        flink = FakeJobManager()
        self.addCleanup(flink.close)
        self.start({"observe.clusters": f"batch/reports={flink.url}", "observe.interval": "100ms"})
        job = Job(1)
        job.complete(path=self.uri(self.checkpoint(f"{self.cp1}/{job.id}", 1)))
        flink.jobs[job.id] = job
        self.assertEqual(self.copied(1, job.id)["ha"], "observed")

    def test_an_observed_job_that_ends_between_two_polls_is_mirrored(self):
        flink = FakeJobManager()
        self.addCleanup(flink.close)
        self.start({"observe.clusters": f"batch/reports={flink.url}", "observe.interval": "100ms"})
        job = Job(1)
        job.complete(path=self.uri(self.checkpoint(f"{self.cp1}/{job.id}", 1)))
        job.end("CANCELED")
        flink.jobs[job.id] = job
        self.wait_for(lambda: self.numbers() == [1], "the last copy")

    def test_the_last_checkpoint_of_an_observed_jobmanager_that_exits_is_mirrored(self):
        """The job retains several checkpoints, so the reported one remains."""
        flink = FakeJobManager()
        self.start({"observe.clusters": f"batch/reports={flink.url}", "observe.interval": "100ms"})
        job = Job(1)
        job.started_ms = self.clock.now_ms() - 1000
        job.complete(path=self.uri(self.checkpoint(f"{self.cp1}/{job.id}", 1)))
        flink.jobs[job.id] = job
        self.copied(1, job.id)
        flink.close()
        self.clock.advance(wall=10)
        self.checkpoint(f"{self.cp1}/{job.id}", 2)
        self.wait_for(lambda: self.clock.advance(monotonic=30) or sorted(self.numbers()) == [1, 2], "the last copy")

    def test_jobs_on_the_zookeeper_endpoint_that_end_at_once_are_mirrored(self):
        self.start(door=True)
        for number in range(1, 5):
            job = f"{number:032x}"
            self.store_job(self.zookeeper, f"batch-{number}", job, self.checkpoint(f"{self.cp1}/{job}", number))
            self.zookeeper.drop(f"batch-{number}")
        self.wait_for(lambda: sorted(self.numbers()) == [1, 2, 3, 4], "the last copies")

    def numbers(self):
        return [int(path.parent.name.split("-")[2]) for path in Path(self.target).glob("*/*/point-*/_metadata")]

    def test_observed_clusters_that_share_a_directory_get_their_own_checkpoints(self):
        flinks = FakeJobManager(), FakeJobManager()
        self.start({"observe.clusters": f"prod/a={flinks[0].url},prod/b={flinks[1].url}", "observe.interval": "100ms"})
        jobs = Job(1), Job(1)
        paths = [self.checkpoint(f"{self.cp1}/{job.id}", number) for job, number in zip(jobs, (1, 90))]
        os.utime(f"{self.checkpoint(f'{self.cp1}/{jobs[0].id}', 500)}/_metadata", (self.clock.now() + 3600,) * 2)
        for flink, job, path in zip(flinks, jobs, paths):
            self.addCleanup(flink.close)
            job.complete(path=self.uri(path))
            flink.jobs[job.id] = job
        self.wait_for(lambda: [each["copy"] and each["copy"]["checkpoint"] for each in self.get("/v1/mirror/jobs")["jobs"]] == [1, 90], "each job's own checkpoint")

    def test_an_observed_job_that_has_replaced_the_reported_checkpoint_is_mirrored(self):
        flink = FakeJobManager()
        self.addCleanup(flink.close)
        self.start({"observe.clusters": f"batch/reports={flink.url}", "observe.interval": "100ms"})
        job = Job(1)
        self.checkpoint(f"{self.cp1}/{job.id}", 2)
        job.complete(path=self.uri(f"{self.cp1}/{job.id}/chk-1"))
        flink.jobs[job.id] = job
        self.copied(2, job.id)

    def test_a_job_on_the_zookeeper_endpoint_is_mirrored(self):
        self.start(door=True)
        self.store_job(self.zookeeper, "team/orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 4))
        self.assertEqual(self.copied(4)["cluster"], "team/orders")

    def test_a_file_that_appears_after_the_commit_is_copied(self):
        """As a merged file on an object store, which Flink closes when the checkpoint is complete."""
        self.start()
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        late = job.shared_file()
        os.rename(late, late + ".open")
        job.complete(1, [late])
        self.entry(lambda each: each["error"], "the failure")
        os.rename(late + ".open", late)
        self.copied(1)

    def test_a_failing_copy_raises_the_alert_and_the_next_good_one_resolves_it(self):
        self.start({"alerts.mirror-lag": "1s"})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        lost = job.shared_file()
        os.unlink(lost)
        job.complete(1, [lost])
        alert = self.wait_for(lambda: next((each for each in self.alerts() if messages.NOT_RESTORABLE in each["text"]), None), "the alert")
        self.assertEqual((alert["cluster"], alert["job"]), ("blue", JOB_A))
        job.complete(2)
        self.assertIsNone(self.copied(2)["error"])
        self.wait_for(lambda: not self.alerts(), "the end of the alert")

    def test_a_file_that_is_corrupted_in_the_mirror_does_not_displace_the_last_restorable_copy(self):
        """Between two complete verifications, the cleanup verifies the files that the expiring restore point lacks."""
        self.start({"mirror.keep": "2"})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        shared = job.shared_file()
        for number, files in (1, []), (2, []), (3, [shared]):
            job.complete(number, files)
            self.copied(number)
        copy, = Path(self.target).rglob(os.path.basename(shared))
        copy.write_bytes(bytes(copy.stat().st_size))
        job.complete(4, [shared])
        self.wait_for(lambda: [*Path(self.target).rglob("point-*-4-*/_metadata")] and not self.get("/v1/mirror/jobs")["jobs"][0]["copying"], "the copy")
        self.assertEqual(self.advice()[0]["verdict"], "restorable")
        job.complete(5, [shared])
        self.copied(5)
        self.assertEqual(self.advice()[0]["restore"]["from"]["id"], 5)


class Holds(Mirror):
    def test_a_hold_is_bounded_by_count_and_released_gradually(self):
        job = self.held_job()
        for number in range(2, HELD_MAX + 2):
            self.assertEqual(self.commit(job, number), ([], 1))
        self.assertEqual(self.commit(job, HELD_MAX + 2), ([1, 2, 3], 4))
        self.assertEqual(self.commit(job, HELD_MAX + 3), ([4, 5, 6], 7))

    def test_a_hold_is_bounded_by_time(self):
        job = self.held_job({"mirror.hold": "2min"})
        self.assertEqual(self.commit(job, 2), ([], 1))
        self.clock.advance(monotonic=121)
        self.assertEqual(self.commit(job, 3), ([1, 2], None))

    def test_an_older_plugin_gets_no_hold(self):
        self.assertEqual(self.commit(self.held_job(), 2, accepts_holds=False), ([1], None))

    def test_a_hold_ends_with_the_leader(self):
        job = self.held_job()
        self.assertEqual(self.commit(job, 2), ([], 1))
        with mock.patch.object(type(self.daemon), "_wait_until_idle"):  # the copy to the silent target does not end
            self.sandbox.restart_daemon()
        self.entry(lambda each: each["held"] == 2, "the hold of the new leader")
        self.assertEqual(self.commit(job, 3), ([1], 2))


def test_wrong_settings_are_rejected(tmp_path):
    target = f"mirror.target={tmp_path}/mirror"
    for settings, text in ((["mirror.bandwidth=1MiB"], "need mirror.target"), (["mirror.target=relative"], "mirror.target"),
                           (["mirror.keep=5"], "need mirror.target"), (["mirror.target=ftp://x/y"], "ftp://x/y"), (["mirror.target=s3://k:pw@b/x"], "k:**@b"),
                           ([target, "mirror.keep-every=1h"], "set together"), ([target, "mirror.clusters=orders"], "'orders' is not namespace/cluster"),
                           ([target, "mirror.keep-every=1s", "mirror.keep-for=1d"], "more than 1000 restore points"),
                           ([target, f"mirror.target-config={tmp_path}/missing"], "mirror.target-config")):
        done = subprocess.run([BUILD / "daemon" / "holdfastd", "--check", *(f"-D{each}" for each in settings)], capture_output=True, text=True, timeout=BOUND_S)
        assert done.returncode != 0 and text in done.stderr, (settings, done.stderr)
