"""`checkpoints mirror` when it is killed, when two of them run, and when a job is restored from the mirror."""
import contextlib
import itertools
import json
import os
import re
import shutil
import signal
from pathlib import Path
from unittest import mock

from tests.deletion import flink_format, mirror_format
from tests.deletion.bucket_store import BucketStore
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import GRAPH, Pointer
from tests.deletion.programs import Fault
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob, Scenario
from tests.deletion.storage import Storage, read
from tests.gc.test_copy import merged_metadata
from tests.lib.failure import require
from tests.lib.fake_s3 import ACCESS_DENIED, FakeS3, error, operation_of, source_of, target_of


class MirrorScenario(Scenario):
    has_grace_period = False  # it would hide the faults of the other guards

    def setUp(self):
        super().setUp()
        self.to, self.job = f"{self.storage.root}/mirror", f"{self.cp1}/{JOB_A}"

    def shared(self):
        return self.state_file(f"{self.job}/shared", age=0)

    def complete(self, number, *shared, job=None):
        self.clock.advance(wall=1)
        self.end_grace_period()
        return self.checkpoint(job or self.job, number, shared)

    def end_grace_period(self):
        files = [] if self.has_grace_period or not os.path.isdir(self.to) else list(self.storage.snapshot(self.to))
        for note, data in mirror_format.expired_notes(files).items():
            self.storage.write(note, data)

    def line(self, keep=1):
        return ["checkpoints", "mirror", self.uri(self.cp1), self.uri(self.to), "--keep", str(keep)]

    def mirrored(self, number, *shared, keep=1):
        """Returns the restore point of a new checkpoint."""
        self.complete(number, *shared)
        self.prepare(*self.line(keep))
        return self.points()[-1]

    def points(self):
        return sorted(path[:-10] for path in self.storage.snapshot(self.to) if path.endswith("/_metadata"))

    def numbers(self):
        return [flink_format.checkpoint_number(read(f"{point}/_metadata")) for point in self.points()]

    def state_of(self, point):
        """The private file is the first."""
        return [self.storage.path_of(uri) for uri in flink_format.referenced_files(read(f"{point}/_metadata"))]

    def assert_all_intact(self):
        for point in self.points():
            self.assert_intact(point)
            self.check(all(path.startswith(self.to) for path in self.state_of(point)), f"{point} needs the source")

    def assert_tidy(self):
        """After the grace period of the shared files. The first round notes those that no note has yet."""
        for _ in range(2):
            if any("/unused-" in path for path in self.storage.snapshot(self.to)):
                self.clock.advance(wall=HOUR)
                self.holdfast(*self.line(keep=10))
        expected = {path for point in self.points() for path in (f"{point}/_metadata", f"{point}.json", *self.state_of(point))}
        self.check(self.storage.snapshot(self.to).keys() == expected, f"left over or missing: {self.storage.snapshot(self.to).keys() ^ expected}")

    @contextlib.contextmanager
    def paused(self, keep, at, kind):
        command = self.sandbox.start(self.line(keep), Fault("stop", at, kind))
        try:
            require(command.wait_until_stopped(), self.explain("the mirror was not paused"))
            yield
        finally:
            command.resume()
            self.transcript.append(f"[paused at {kind} {at}]\n{command.wait().output}")


class Mirrors(MirrorScenario):
    def resumes_after_each_kill(self, kill):
        base, saved = self.shared(), f"{self.sandbox.work}/saved"
        self.mirrored(1, base, self.shared())
        self.complete(2, base, self.shared())
        shutil.copytree(self.to, saved)
        for number in itertools.count(1):
            shutil.rmtree(self.to)
            shutil.copytree(saved, self.to)
            if not kill(number):
                break
            self.assert_all_intact()
            self.check(self.points(), "no restore point is left")
            self.check(self.holdfast(*self.line()).code == 0 and self.numbers() == [2], "the mirror did not resume")
            self.assert_all_intact()
            if any(path.endswith(".pending") for path in self.storage.snapshot(self.to)):  # an attempt without a record is kept for an hour
                self.storage.snapshot()
                self.clock.advance(wall=2 * HOUR)
                self.storage.write(f"{self.points()[0]}.json", read(f"{self.points()[0]}.json"))
                self.prepare(*self.line())
            self.assert_tidy()
        require(number > 4, self.explain("the mirror made too few calls"))

    def test_a_mirror_resumes_after_a_kill_at_any_link(self):
        self.resumes_after_each_kill(lambda call: self.holdfast(*self.line(), fault=Fault("kill", call, "link")).fault_hit)

    def test_a_mirror_resumes_after_a_kill_at_any_deletion(self):
        self.resumes_after_each_kill(lambda call: self.holdfast(*self.line(), fault=Fault("kill", call, "unlink")).fault_hit)

    def resumes_after_each_write(self, server):
        def writes(request):
            return request.method not in ("GET", "HEAD") and "noredirect" not in request.query
        self.resumes_after_each_kill(lambda number: self.kill_after_request(server, writes, number, *self.line()))

    def test_a_mirror_in_a_bucket_resumes_after_each_write(self):
        self.reset(in_bucket=True)
        self.resumes_after_each_write(self.sandbox.bucket.server)

    def test_a_mirror_on_hdfs_resumes_after_each_write(self):
        self.sandbox.reset(in_hdfs=True)
        self.resumes_after_each_write(self.sandbox.hdfs.server)

    def test_a_slow_mirror_skips_to_the_newest_checkpoint_and_copies_each_file_once(self):
        self.reset(in_bucket=True)
        base, doomed, copied = self.shared(), self.shared(), []
        first = self.complete(1, base, doomed)

        def subsume(request):
            if "/files/" in request.path and request.method == "PUT" and read(self.storage.root + request.path.removeprefix("/bkt")):
                copied.append(request)
                if len(copied) == 1:
                    self.complete(2, base, self.shared())
                    shutil.rmtree(first)
                    os.unlink(doomed)

        self.sandbox.bucket.server.after_request = subsume
        job, = json.loads(self.prepare(*self.line(), "-o", "json").output)["jobs"]
        sources = [request.headers.get("x-amz-copy-source", "") for request in copied]
        self.check((job["checkpoints_skipped"], self.numbers()) == (1, [2]), "the mirror did not skip to the newest checkpoint")
        self.check("/chk-1/" in sources[0] and all(sources) and len(set(sources)) == len(sources),
                   f"the server did not copy each file once, the exclusive one first: {sources}")
        self.assert_tidy()

    def failed_attempt(self, number, *shared):
        lost = self.shared()
        checkpoint = self.complete(number, *shared, lost)
        os.unlink(lost)
        require(self.holdfast(*self.line()).code == 10, self.explain("the attempt did not fail"))
        shutil.rmtree(checkpoint)

    def test_failed_attempts_keep_their_files_and_the_newest_restore_point(self):
        first = self.mirrored(1, self.shared())
        for number in range(2, 6):
            self.failed_attempt(number)
            self.assert_intact(first)
        attempts = [path for path in self.storage.snapshot(self.to) if path.endswith(".pending")]
        copies = [path for path in self.storage.snapshot(self.to) if "/files/" in path and path not in self.state_of(first)]
        self.check((len(attempts), len(copies)) == (2, 2), f"the last two attempts are not the only ones: {attempts} {copies}")
        self.mirrored(6)
        self.assert_tidy()

    def test_a_source_that_is_empty_or_gone_deletes_nothing_in_the_mirror(self):
        for number in (1, 2):
            self.mirrored(number, self.shared(), keep=2)
        before = dict(self.storage.snapshot(self.to))
        for gone in ([f"{self.job}/chk-1", f"{self.job}/chk-2"], [self.job], [self.cp1]):
            for directory in gone:
                shutil.rmtree(directory)
            self.check(self.holdfast(*self.line()).code == 4 and self.storage.snapshot(self.to) == before, "the mirror was changed")

    def test_a_truncated_restore_point_is_replaced_before_others_expire(self):
        self.mirrored(1, keep=2)
        os.truncate(f"{self.mirrored(2, keep=2)}/_metadata", 30)
        advice, = json.loads(self.prepare("checkpoints", "restore-advice", "--folder", self.to, "-o", "json").output)["jobs"]
        self.check([each["state"] for each in advice["restore_points"]] == ["incomplete", "complete"], "it is listed as complete")
        self.prepare(*self.line(keep=1))
        self.check([os.path.getsize(f"{point}/_metadata") > 30 for point in self.points()] == [True] and self.numbers() == [2], "no intact copy remains")
        self.assert_all_intact()

    def test_checkpoint_numbers_that_start_again_are_mirrored(self):
        self.complete(20, self.shared())
        self.clock.advance(wall=HOUR)
        self.mirrored(9, self.shared())
        self.check(self.numbers() == [9], "a leftover is the restore point")
        self.mirrored(1, self.shared())
        self.check(self.numbers() == [1, 9], "a copied directory looks the same, so both checkpoints are needed")
        self.clock.advance(wall=61)
        self.mirrored(2, self.shared())
        self.check(self.numbers() == [9, 2], "the new job's checkpoint is not the newest restore point, or the last one of the earlier job has expired")

    def test_jobs_with_the_same_id_have_their_own_restore_points(self):
        for cluster in ("blue", "green"):
            self.complete(1, job=f"{self.cp1}/{cluster}/{FIXED_ID}")
        self.prepare(*self.line())
        self.check(len({os.path.dirname(point) for point in self.points()}) == 2, "one job has no restore points of its own")

    def test_jobs_that_share_a_directory_are_not_reported_as_mirrored(self):
        for store, cluster, job, number, code in ((self.zookeeper, "green", JOB_A, 2, 8), (self.kubernetes, "blue", JOB_B, 2, 8), (self.zookeeper, "green", JOB_A, 4, 0)):
            self.sandbox.reset({})
            written = {each: self.checkpoint(f"{self.cp1}/flat", each) for each in sorted({number, 4})}
            self.store_job(self.kubernetes, "blue", JOB_A, written[4])
            self.store_job(store, cluster, job, written[number])
            done = self.attempt(*self.line(), *self.kubernetes.options, *self.zookeeper.options)
            self.check(done.code == code and "its own checkpoint directory" in done.output and self.points(), f"{cluster}, checkpoint {number}")

    def test_a_mirror_inside_its_source_is_refused(self):
        self.complete(1)
        self.to = f"{self.job}/mirror"
        self.check(self.attempt(*self.line()).code == 2 and not os.path.exists(self.to), "the mirror was not refused")

    def test_a_restore_point_has_its_own_directories_of_merged_files(self):
        merged = f"{self.job}/shared/job_{JOB_A}_op_1"
        self.storage.write(f"{self.job}/chk-1/_metadata", flink_format.metadata(1, self.uri(self.state_file(merged)), [], self.uri(merged)))
        self.prepare(*self.line())
        self.check(all(self.to in uri for uri in flink_format.uris(read(f"{self.points()[0]}/_metadata"))), "a job that claims it deletes the original's directory")

    def test_an_unreadable_record_stops_the_cleanup_but_not_the_mirror(self):
        first = self.mirrored(1, self.shared())
        self.storage.write(f"{first}.json", b'{"format": 2}')
        self.complete(2)
        result = self.holdfast(*self.line())
        self.assert_intact(first)
        self.check((result.code, self.numbers()) == (8, [1, 2]) and "newer version" in result.output, "the record was not reported")

    def test_a_restore_point_whose_files_were_deleted_does_not_appear(self):
        reused = self.state_of(self.mirrored(1, base := self.shared()))[1]
        self.complete(2, base)
        with self.paused(2, 3, "link"):
            os.unlink(reused)
        self.check(self.numbers() == [1, 2], "the copy was not repeated")
        self.assert_intact(self.points()[-1])

    # Two processes

    def test_an_abandoned_attempt_cannot_appear_later(self):
        self.complete(1, self.shared())
        with self.paused(1, 1, "rename"):
            self.mirrored(2, self.shared())
            self.assert_tidy()
        self.assert_all_intact()
        self.assert_tidy()

    def two_restore_points(self):
        """Returns a file that only the older one has."""
        self.mirrored(1, old := self.shared())
        self.mirrored(2, self.shared(), keep=2)
        self.end_grace_period()
        return old

    def test_a_paused_cleanup_keeps_the_files_that_another_process_has_reused(self):
        for call in range(1, 6):
            self.reset()
            old = self.two_restore_points()
            with self.paused(1, call, "unlink"):
                self.mirrored(3, old, keep=3)
                self.end_grace_period()
            self.assert_all_intact()

    def test_a_paused_attempt_does_not_reuse_files_that_a_cleanup_has_given_up(self):
        newest = self.complete(3, self.two_restore_points())
        attempt = self.sandbox.start(self.line(3), Fault("stop", 1, "link"))
        try:
            require(attempt.wait_until_stopped(), self.explain("the attempt was not paused"))
            os.rename(newest, f"{newest}.hidden")
            with self.paused(1, 5, "unlink"):
                os.rename(f"{newest}.hidden", newest)
                attempt.resume()
                self.transcript.append(attempt.wait().output)
        finally:
            attempt.kill()
        self.check(self.numbers() == [2, 3], "the attempt was not repeated")
        self.assert_all_intact()


class JobsFromMirrors(MirrorScenario):
    def claimed(self):
        """A job on an unknown HA store has claimed restore point 1, and subsumed it. Returns its checkpoint, and the original of its shared file."""
        point = self.mirrored(1, base := self.shared())
        private, shared = self.state_of(point)
        self.storage.remove(private)
        self.storage.remove(f"{point}/_metadata")
        return self.complete(2, shared, job=f"{self.cp2}/{JOB_B}"), base

    def test_the_files_of_a_restore_point_that_flink_has_deleted_are_kept(self):
        claimer, _ = self.claimed()
        self.mirrored(2, self.shared())
        self.assert_intact(claimer)
        self.storage.remove(self.state_of(claimer)[1])
        self.mirrored(3, self.shared())
        self.assert_tidy()

    def test_a_restored_job_has_an_hour_for_its_first_checkpoint(self):
        """Its HA service is not named, and its restore point expires."""
        self.has_grace_period = True
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            private, used, unused = self.state_of(self.mirrored(1, self.shared(), self.shared()))
            self.mirrored(2)
            self.assert_deleted(private)
            self.clock.advance(wall=HOUR - 60)
            self.mirrored(3)
            self.assert_exist(used, unused)
            restored = self.complete(2, used, job=f"{self.cp1}/{JOB_B}")
            self.clock.advance(wall=60)
            self.mirrored(4)
            self.assert_intact(restored)
            self.assert_deleted(unused)

    def test_a_new_restore_point_shares_no_file_with_a_claimed_one(self):
        claimer, base = self.claimed()
        point = self.mirrored(2, base)
        self.storage.remove(self.state_of(claimer)[1])
        self.assert_intact(point)

    def test_the_files_of_a_restore_point_that_flink_has_begun_to_delete_are_kept(self):
        private, shared = self.state_of(self.mirrored(1, self.shared()))
        self.storage.remove(private)
        self.mirrored(2, self.shared())
        self.assert_exist(shared)

    def test_a_restore_point_that_a_claiming_job_has_damaged_is_skipped_and_replaced(self):
        self.mirrored(1, keep=3)
        claimed = self.mirrored(2, base := self.shared(), keep=3)
        damaged = self.mirrored(3, base, keep=3)
        for path in self.storage.checkpoint_files(claimed):
            self.storage.remove(path)
        advice, = json.loads(self.prepare("checkpoints", "restore-advice", "--folder", self.to, "-o", "json").output)["jobs"]
        skipped = [(each["id"], each["verdict"]) for each in advice["skipped"]]
        self.check(advice["restore"]["from"]["path"] == self.points()[0] and (3, "not restorable") in skipped, "the advice was not verified")
        self.prepare(*self.line(3))
        self.check(self.numbers() == [1, 3] and damaged not in self.points(), "the restore point was not replaced")
        self.assert_tidy()

    def restored_job(self, point):
        self.kubernetes.add("standby", JOB_B, 1, flink_format.completed_checkpoint(1, self.uri(point), self.clock.now_ms(), True), "0123456789ab")

    def test_a_restore_point_that_an_ha_store_lists_is_kept(self):
        self.restored_job(point := self.mirrored(1, self.shared()))
        self.complete(2)
        self.prepare(*self.line(), *self.kubernetes.options)
        self.assert_intact(point)

    def add_stopped_workloads(self, point):
        """The second restore path cannot be read, which must not stop the cleanup."""
        for name, path in ("standby", self.uri(point)), ("other", f"s3://unknown/{JOB_B}/chk-4"):
            self.kubernetes.add_workload("deployments", name, {"args": ["standalone-job", "--fromSavepoint", path]})

    def test_a_restore_point_that_a_stopped_workload_names_is_kept(self):
        self.add_stopped_workloads(point := self.mirrored(1, self.shared()))
        for number in 2, 3:
            self.complete(number)
            self.prepare(*self.line(), *self.kubernetes.options)
        self.assertEqual(self.numbers(), [1, 3])
        self.assert_intact(point)

    def test_a_run_without_kubernetes_keeps_what_an_earlier_one_kept_for_a_workload(self):
        self.add_stopped_workloads(point := self.mirrored(1, self.shared()))
        self.complete(2)
        self.prepare(*self.line(), *self.kubernetes.options)
        self.mirrored(3)
        self.assertEqual(self.numbers(), [1, 3])
        self.clock.advance(wall=2 * HOUR)
        self.assertEqual(self.attempt("checkpoints", "delete", self.uri(os.path.dirname(point)), "--ended").code, 5)
        self.assert_intact(point)
        del self.kubernetes.api.resources["deployments", "standby"]
        self.complete(4)
        self.prepare(*self.line(), *self.kubernetes.options)
        self.assertEqual(self.numbers(), [4])
        self.assert_tidy()

    def test_no_restore_point_expires_while_workloads_may_not_be_listed(self):
        self.mirrored(1)
        self.complete(2)
        self.kubernetes.api.namespaced_only.add("cronjobs")
        self.addCleanup(self.kubernetes.api.namespaced_only.clear)
        self.assertEqual((self.attempt(*self.line(), "--kubernetes", "-A").code, self.numbers()), (8, [1, 2]))

    def test_a_daemon_that_scans_one_namespace_keeps_a_restore_point_that_another_one_names(self):
        self.test_the_daemon_keeps_a_restore_point_that_a_stopped_workload_names({"orphans.kubernetes.namespace": "empty"})
        self.assertEqual(read(self.daemon.log).count(b"mirror.not_checked"), 1)

    def test_the_daemon_keeps_a_restore_point_that_a_stopped_workload_names(self, settings=None):
        self.sandbox.reset({"mirror.target": self.to, "mirror.clusters": "default/blue", "mirror.keep": "1",
                            "orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig, **(settings or {})})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        for number in 1, 2, 3:
            if number == 2:
                self.add_stopped_workloads(self.points()[0])
            self.clock.advance(wall=1)
            job.complete(number)
            self.daemon.run_timers(10)
        self.daemon.run_timers(HOUR, 2)  # a deletion waits for the next read of Kubernetes
        self.assertEqual(self.numbers(), [1, 3])

    def test_the_restore_point_of_a_job_that_failed_before_its_first_checkpoint_is_kept(self):
        point = self.mirrored(1, self.shared())
        PluginJob(self, "copy", JOB_B, self.cp2, submit=False).end_before_first_checkpoint(point)
        for number in 2, 3:
            self.complete(number)
            self.prepare(*self.line(), "--holdfast")
        self.assertEqual(self.numbers(), [1, 3])
        self.assert_intact(point)

    def test_the_daemon_keeps_the_restore_point_of_a_job_that_failed_before_its_first_checkpoint(self):
        self.sandbox.reset({"mirror.target": self.to, "mirror.clusters": "default/blue", "mirror.keep": "1"})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        for number in 1, 2, 3:
            if number == 2:
                PluginJob(self, "copy", JOB_B, self.cp2, submit=False).end_before_first_checkpoint(self.points()[0])
            self.clock.advance(wall=1)
            job.complete(number)
            self.daemon.run_timers(5)
        self.assertEqual(self.numbers(), [1, 3])

    def test_a_new_restore_point_shares_no_file_with_one_that_an_ha_store_lists(self):
        self.restored_job(point := self.mirrored(1, base := self.shared()))
        self.complete(2, base)
        self.prepare(*self.line(), *self.kubernetes.options)
        self.check(not {*self.state_of(point)} & {*self.state_of(self.points()[1])}, "the restored job can damage the new restore point")

    def test_the_daemon_keeps_a_restore_point_that_was_claimed_since_its_last_copy(self):
        self.sandbox.reset({"mirror.target": self.to, "mirror.clusters": "default/blue", "mirror.keep": "1"})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        for number in 1, 2, 3:
            if number == 3:
                PluginJob(self, "green", JOB_B, self.cp2).session.add_checkpoint(JOB_B, Pointer(2, self.uri(self.points()[-1]), True), 1, 1)
            self.clock.advance(wall=1)
            job.complete(number)
            self.daemon.run_timers(5)
        self.check(self.numbers() == [2, 3], f"the mirror has {self.numbers()}")

    def test_the_daemon_deletes_no_restore_point_with_reused_roots_of_another_ha_service(self):
        """The daemon reuses what it has read there for a few seconds, so the clock does not advance that far. The HA files are outside the search."""
        registered = self.storage.ha_directory
        self.enterContext(mock.patch.object(self.storage, "ha_directory", f"{self.sandbox.work}/elsewhere/ha"))
        for service, ends in itertools.product(("kubernetes", "zookeeper"), (False, True)):
            sources = {"kubernetes": {"orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig},
                       "zookeeper": {"orphans.zookeeper.quorum": self.sandbox.quorum(False)}}[service]
            self.sandbox.reset({"mirror.target": self.to, "mirror.clusters": "default/blue", "mirror.keep": "1", "orphans.interval": "1d",
                                "orphans.watch": "false", **sources})
            self.store_job(store := getattr(self, service), "other", FIXED_ID, self.checkpoint(f"{self.cp2}/{FIXED_ID}", 1))
            with mock.patch.object(self.storage, "ha_directory", registered):
                job = PluginJob(self, "blue", JOB_A, self.cp1)
            for number in 1, 2, 3, 4:
                if number == 3:
                    store.add("green", JOB_B, GRAPH, flink_format.job_graph("green", claims=self.uri(claimed := self.points()[-1])), "0123456789ab")
                self.clock.advance(wall=1)
                job.complete(number)
                self.daemon.run_timers(1)
            self.assert_intact(claimed)
            if ends:
                job.cancel()
            self.daemon.run_timers(*((1, 1) if ends else (HOUR, 3)))
            self.assertEqual(self.numbers(), [2, 4])
            self.assert_all_intact()
            self.assertEqual({path for path in self.storage.snapshot(self.to) if "/files/" in path},
                             {path for point in self.points() for path in self.state_of(point)}, (service, ends))

    def test_the_daemons_deletions_add_no_reads_of_kubernetes(self):
        """With mirror.keep: 3, the first restore point expires at the fourth checkpoint."""
        job, requests, counts = self.slowly_mirrored_job(0, keep=3), [], []
        self.daemon.run_timers(60, 2)  # the first scan for orphans
        self.kubernetes.api.server.before_request = requests.append
        for number in range(1, 9):
            requests.clear()
            self.clock.advance(wall=1)
            self.daemon.run_timers(60)
            job.complete(number)
            self.daemon.run_timers(2, 2)  # less than the time for which the daemon reuses a read
            counts.append(len(requests))
            self.assertEqual(self.numbers()[-1], number)
            self.assertLessEqual(len(self.points()), 4)
        self.assertEqual(counts[1:], counts[1:2] * 7)
        self.assertGreater(counts[1], 0)

    def test_one_call_cleans_up_all_jobs_with_few_loads_if_the_roots_load_slowly(self):
        loads, server = [], self.kubernetes.api.server

        def delay(request):
            if request.path.endswith("/configmaps"):
                loads.append(request)
                self.clock.advance(monotonic=1)

        self.addCleanup(setattr, server, "before_request", None)
        server.before_request = delay
        for number in 1, 2:
            loads.clear()
            expiring = [self.state_of(point)[0] for point in self.points()]
            for job in range(30):
                self.complete(number, job=f"{self.cp1}/{job + 1:032x}")
            result = self.prepare(*self.line(), "--kubernetes", "-A")
        self.assertEqual(self.numbers(), [2] * 30)
        self.assertLess(len(loads), 30)
        self.assert_deleted(*expiring)
        self.assertEqual((result.output.count("Copied checkpoint 2"), result.output.count("Deleted 1 restore point(s) and 1 file(s)")), (30, 30))

    def test_one_call_reports_a_cleanup_that_it_leaves_to_the_next(self):
        for number in 1, 2:
            for job in range(30):
                self.complete(number, job=f"{self.cp1}/{job + 1:032x}")
            self.prepare(*self.line(keep=2))
        for point in self.points()[1::2]:
            self.storage.write(f"{point}/_metadata", bytes(os.path.getsize(f"{point}/_metadata")))
        server = self.kubernetes.api.server
        self.addCleanup(setattr, server, "before_request", None)
        server.before_request = lambda request: self.clock.advance(monotonic=request.path.endswith("/configmaps"))
        for is_left in True, False:
            output = self.prepare(*self.line(), "--kubernetes", "-A").output
            self.assertEqual(("left for the next run" in output, any("Z-1-" in point for point in self.points())), (is_left, is_left))

    def slowly_mirrored_job(self, load_s, keep=1):
        """Each load of the roots takes this simulated time."""
        self.sandbox.reset({"mirror.target": self.to, "mirror.clusters": "default/blue", "mirror.keep": str(keep), "orphans.interval": "1d", "orphans.watch": "false",
                            "orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig})
        server = self.kubernetes.api.server
        self.addCleanup(setattr, server, "before_request", None)
        server.before_request = lambda request: self.clock.advance(monotonic=load_s * request.path.endswith("/configmaps"))
        return PluginJob(self, "blue", JOB_A, self.cp1)

    def test_the_daemon_soon_deletes_the_waiting_restore_points_of_an_idle_job(self):
        job = self.slowly_mirrored_job(0)
        for number in range(1, 5):
            self.clock.advance(wall=1)
            job.complete(number)
            self.daemon.run_timers(1)
        self.assertGreater(len(self.points()), 1)
        self.daemon.run_timers(40, 4)
        self.assertEqual(self.numbers(), [4])

    def test_the_daemon_keeps_a_claimed_restore_point_if_the_roots_load_slowly(self):
        """By checkpoint 5, the mirror has used up its time for additional loads."""
        for claimed in 5, 2:
            job, most = self.slowly_mirrored_job(1), 0
            for number in range(1, 21):
                self.clock.advance(wall=1)
                job.complete(number)
                self.daemon.run_timers(5)
                most = max(most, len(self.points()))
                if number == claimed:
                    PluginJob(self, "green", JOB_B, self.cp2).session.add_checkpoint(JOB_B, Pointer(number, self.uri(self.points()[-1]), True), 1, 1)
            self.daemon.run_timers(HOUR, 2)
            self.check(self.numbers() == [claimed, 20], f"the mirror has {self.numbers()}")
            self.check(2 < most < 19, f"with up to {most} restore points, deletions have not waited, or have not resumed")

    def test_a_late_last_copy_ignores_a_new_job_with_the_same_id(self):
        self.sandbox.reset({"mirror.target": self.to, "mirror.clusters": "default/blue"})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        job.complete(1)
        self.daemon.run_timers(5)
        os.rename(self.to, f"{self.to}.unmounted")
        job.complete(2)
        job.cancel(delete_cluster=True)
        self.daemon.run_timers(5)
        self.storage.snapshot()
        self.clock.advance(wall=300)
        self.checkpoint(job.directory, 7)
        os.rename(f"{self.to}.unmounted", self.to)
        self.daemon.run_timers(120, 3)
        self.check(self.numbers() == [1, 2], f"the mirror has {self.numbers()}")

    def test_an_unreadable_ha_store_stops_the_cleanup_but_not_the_mirror(self):
        self.mirrored(1)
        self.complete(2)
        result = self.holdfast(*self.line(), "--kubeconfig", f"{self.sandbox.work}/missing")
        self.check((result.code, self.numbers()) == (8, [1, 2]), "the mirror was cleaned up, or not continued")

    def test_the_mirror_keeps_the_files_that_a_job_in_the_source_references(self):
        """As after a restore in LEGACY mode, which leaves the restore point as it is."""
        files = self.state_of(self.mirrored(1, self.shared()))
        restored = self.complete(2, *files, job=f"{self.cp1}/{JOB_B}")
        self.complete(2)
        self.holdfast(*self.line())
        self.assert_intact(restored)
        self.check(self.numbers() == [2, 2], "the mirror did not continue")
        self.assert_all_intact()

    def test_the_mirror_keeps_the_files_that_a_job_beside_the_source_references(self):
        """The mirror is on another storage, and the job's HA service is not named."""
        self.reset(in_bucket=True)
        self.to = f"{self.sandbox.work}/volume/mirror"
        line = ["checkpoints", "mirror", self.uri(self.cp1), self.to, "--keep", "1"]
        self.complete(1, self.shared(), self.shared())
        self.prepare(*line)
        _, used, unused = flink_format.referenced_files(next(Path(self.to).rglob("_metadata")).read_bytes())
        self.storage.write(f"{self.cp2}/{JOB_B}/chk-2/_metadata", flink_format.metadata(2, used, [used]))
        for number in 2, 3, 4:
            self.clock.advance(wall=HOUR)
            self.checkpoint(self.job, number)
            self.prepare(*line)
        self.check([os.path.exists(uri.removeprefix("file:")) for uri in (used, unused)] == [True, False], "the used file must stay, and only that")

    def test_a_restored_job_keeps_its_files_until_its_first_checkpoint(self):
        """Its HA service is not named, and its first checkpoint takes hours."""
        for in_bucket, store in (False, self.kubernetes), (True, self.zookeeper):
            self.reset(in_bucket=in_bucket)
            self.has_grace_period = True
            _, used, unused = self.state_of(point := self.mirrored(1, self.shared(), self.shared()))
            self.mirrored(2)
            store.add("standby", JOB_B, GRAPH, flink_format.job_graph("standby", claims=self.uri(point)), "0123456789aa")
            store.add("standby", JOB_B, 1, flink_format.completed_checkpoint(1, self.uri(point), self.clock.now_ms(), True), "0123456789ab")
            self.clock.advance(wall=2 * HOUR)
            self.complete(3)
            result = self.holdfast(*self.line())
            self.assert_exist(used, unused)
            self.check((result.code, self.numbers()) == (8, [3]) and "standby" in result.output, "the kept files were not reported")
            restored = self.complete(2, used, job=f"{self.cp2}/{JOB_B}")
            self.storage.remove(next(path for path in self.storage.snapshot(self.storage.root) if path.endswith("0123456789ab")))
            for number in 4, 5:
                self.clock.advance(wall=HOUR)
                self.mirrored(number)
            self.assert_intact(restored)
            self.assert_deleted(unused)

    def test_a_restore_point_remains_while_only_ha_files_show_a_job_that_has_started_from_it(self):
        """The job's HA service is not named, or is a daemon on an old store that shows only another job of the cluster."""
        for in_bucket, name in (False, "standby/completedCheckpoint0123456789ab"), (True, f"blue/checkpoints_{JOB_B}/checkpoint-1-0123456789ab-3-01234567"):
            self.reset(in_bucket=in_bucket)
            PluginJob(self, "blue", "c" * 32, self.cp2).complete(1)
            point, handle = self.mirrored(1, self.shared()), f"{self.storage.ha_directory}/{name}"
            self.storage.write(handle, flink_format.completed_checkpoint(1, self.uri(point), self.clock.now_ms(), True))
            for number in 2, 3:
                self.complete(number)
                self.assertEqual(self.holdfast(*self.line(), "--holdfast").code, 8)
            self.assertEqual(self.numbers(), [1, 3])
            self.assert_intact(point)
            self.storage.remove(handle)
            self.mirrored(4)
            self.assertEqual(self.numbers(), [4])

    def test_the_daemon_keeps_the_restore_point_of_a_job_that_started_since_its_last_search(self):
        """The mirror is on another storage, and the job's HA service is not named. A slow search is not repeated for each checkpoint."""
        self.to = f"{self.sandbox.work}/volume/mirror"
        for search_s in 0, 10:
            self.sandbox.reset({"mirror.target": self.to, "mirror.keep": "1"}, True)
            job, server, searches = PluginJob(self, "blue", JOB_A, self.cp1), self.sandbox.bucket.server, []

            def delay(request, seconds=search_s, seen=searches):
                if "list-type" in request.query and not request.query.get("prefix"):
                    seen.append(request)
                    self.clock.advance(monotonic=seconds)

            self.addCleanup(setattr, server, "before_request", None)
            server.before_request = delay
            counts = []
            for number in range(1, 8):
                if number == 6:
                    claimed = max(Path(self.to).rglob("_metadata")).parent
                    self.storage.write(f"{self.storage.ha_directory}/standby/completedCheckpoint0123456789ab", flink_format.completed_checkpoint(5, f"file:{claimed}", self.clock.now_ms(), True))
                self.clock.advance(wall=1)
                job.complete(number)
                self.daemon.run_timers(5)
                counts.append(len(searches))
            self.assertEqual(counts[-1] > counts[3] > 0, search_s == 0, counts)
            self.daemon.run_timers(HOUR, 2)
            self.assertEqual(self.numbers_outside(), [5, 7])

    def test_a_restore_point_remains_while_an_unlisted_job_waits_for_slots(self):
        """The job has only a JAR, or only a job graph. The mirror is on another storage."""
        self.to = f"{self.sandbox.work}/volume/mirror"
        line = ["checkpoints", "mirror", "s3://bkt/cp1", self.to, "--keep", "1"]
        for name, code, starts in (f"blob/job_{JOB_B}/blob_p-1", 0, True), (f"blob/job_{JOB_B}/blob_p-1", 0, False), ("submittedJobGraph0123456789ab", 8, True):
            self.reset(in_bucket=True)
            for number in range(1, 7):
                if number == 2:
                    point = f"file:{next(Path(self.to).rglob('_metadata')).parent}"
                    self.storage.write(f"{self.storage.ha_directory}/standby/{name}", flink_format.job_graph("orders", claims=point))
                    self.storage.snapshot()
                self.clock.advance(wall=HOUR)
                self.checkpoint(self.job, number)
                result = self.holdfast(*line)
                self.assertEqual(result.code, code if number > 1 else 0)
            self.assertIn("standby", result.output)
            self.assertEqual(self.numbers_outside(), [1, 6])
            if not starts:
                self.clock.advance(wall=7 * DAY)
            elif code == 0:
                self.storage.write(f"{self.storage.ha_directory}/standby/checkpoints_{JOB_B}/checkpoint-2-0123456789ab-3-01234567",
                                   flink_format.completed_checkpoint(2, self.uri(self.checkpoint(f"{self.cp2}/{JOB_B}", 2)), self.clock.now_ms(), True))
            else:
                self.storage.remove(f"{self.storage.ha_directory}/standby/{name}")
            self.assertEqual(f"job {JOB_B} of cluster standby" in self.prepare(*line).output, not starts)
            self.assertEqual(self.numbers_outside(), [6])

    def test_a_restore_point_remains_if_the_clock_of_a_waiting_jobs_storage_differs(self):
        """The job starts from the fifth checkpoint. They are five seconds apart."""
        for skew in -50, 50:
            self.reset()
            for number in range(1, 31):
                self.clock.advance(wall=4)
                point = self.mirrored(number)
                if number == 5:
                    needed, jar = point, self.jar("standby", f"job_{JOB_B}")
                    os.utime(jar, (self.clock.now() + skew,) * 2)
            self.assert_intact(needed)
            self.assertEqual([number for number in self.numbers() if number > 27], [30])

    def test_the_last_checkpoint_of_a_directory_that_jobs_share_is_mirrored(self):
        """Both jobs were restored from one checkpoint, and the one with the lower IDs has added no state."""
        for name, in_bucket, expected in ("", False, [6, 8]), ("", True, [6, 8]), ("/" + "0" * 32, False, [6, 8]), ("/" + "0123456789abcdef" * 2, False, [8]):
            self.reset(in_bucket=in_bucket)
            directory = self.cp1 + name
            shared = self.state_file(f"{directory}/shared")
            for number in 8, 6:
                self.complete(number, shared, job=directory)
            self.prepare(*self.line())
            self.assertEqual(sorted(self.numbers()), expected, self.explain(name))

    def test_a_checkpoint_of_another_job_does_not_get_the_name_of_the_listed_one(self):
        def mirror():
            code = self.holdfast(*self.line(), *self.zookeeper.options).code
            return code, JOB_A in self.holdfast("checkpoints", "restore-advice", "--folder", self.uri(self.to)).output

        for number in 2, 9:
            self.reset()
            self.store_job(self.zookeeper, "blue", JOB_A, self.complete(4, job=self.cp1))
            self.assertEqual(mirror(), (0, True))
            self.clock.advance(wall=8)
            self.complete(number, job=self.cp1)
            self.assertEqual(mirror(), (8, False))
            self.clock.advance(wall=HOUR)
            self.store_job(self.zookeeper, "blue", JOB_A, self.complete(5, job=self.cp1))
            self.assertEqual(mirror(), (0, True))

    def test_the_successor_of_a_job_in_a_directory_does_not_get_its_name_or_its_checkpoint(self):
        for is_listed in False, True:
            self.reset()
            self.store_job(self.zookeeper, "blue", JOB_A, self.complete(30, job=self.cp1))
            if not is_listed:
                self.prepare(*self.line(3), *self.zookeeper.options)
            self.zookeeper.drop("blue")
            self.clock.advance(wall=1)
            checkpoint = self.complete(1, job=self.cp1)
            if is_listed:
                self.store_job(self.zookeeper, "green", JOB_B, checkpoint)
            else:
                shutil.rmtree(f"{self.cp1}/chk-30")
            self.prepare(*self.line(3), *self.zookeeper.options)
            named = {record["checkpoint"]: record["job"].get("id") for record in mirror_format.complete_points(self.storage.snapshot()).values()}
            self.assertEqual(named, {1: JOB_B} if is_listed else {30: JOB_A, 1: None})

    def test_the_last_restore_point_of_a_job_remains_if_an_unrelated_one_takes_its_directory(self):
        for successors, expected in ((1, 2), [30, 2]), ((1, 31, 32), [30, 32]):
            self.reset()
            for job, number in (JOB_A, 29), (JOB_A, 30), *((JOB_B, each) for each in successors):
                self.zookeeper.drop("blue")
                shutil.rmtree(self.cp1, ignore_errors=True)
                self.clock.advance(wall=HOUR)
                self.store_job(self.zookeeper, "blue", job, self.complete(number, job=self.cp1))
                self.prepare(*self.line(), *self.zookeeper.options)
            self.assertEqual(self.numbers(), expected, self.explain(""))
            os.unlink(self.points()[0] + ".json")
            self.prepare(*self.line(), *self.zookeeper.options)
            self.assertEqual(self.numbers(), expected[1:])

    def test_a_job_that_no_source_confirms_does_not_replace_the_last_confirmed_restore_point(self):
        self.store_job(self.zookeeper, "blue", JOB_A, self.complete(2, job=self.cp1))
        self.prepare(*self.line(), *self.zookeeper.options)
        self.zookeeper.drop("blue")
        for number in 7, 8, 9:
            self.clock.advance(wall=HOUR)
            self.complete(number, job=self.cp1)
            self.prepare(*self.line(), *self.zookeeper.options)
        self.assertEqual(self.numbers(), [2, 7, 9])
        self.assertIn("warning", self.holdfast("checkpoints", "restore-advice", "--folder", self.uri(self.to)).output)

    def mirror_in_turn(self, *checkpoints):
        """Each is (the listed jobs with their newest checkpoints, the checkpoint that is written)."""
        paths = {}
        for listed, number in checkpoints:
            self.storage.snapshot()
            self.clock.advance(wall=HOUR)
            paths[number] = self.complete(number, job=self.cp1)
            for cluster, job in ("blue", JOB_A), ("green", JOB_B):
                self.zookeeper.drop(cluster)
                if job in listed:
                    self.store_job(self.zookeeper, cluster, job, paths[listed[job]])
            self.holdfast(*self.line(), *self.zookeeper.options)

    def test_the_final_checkpoint_of_a_job_remains_although_it_was_copied_after_its_end(self):
        self.mirror_in_turn(({JOB_A: 12}, 12), ({}, 17), ({}, 18), *(({JOB_B: each}, each) for each in (1, 2, 19, 20)))
        self.assertEqual(self.numbers(), [12, 17, 18, 20], self.explain(""))
        for job, number in (JOB_A, 18), (JOB_B, 20):
            self.assertRegex(self.prepare("checkpoints", "restore-advice", self.uri(self.to), job).output, f"-s [^ ]*Z-{number}-")
        self.assertIn(f"checkpoint 18 of job {JOB_A}", self.prepare("checkpoints", "restore-advice", self.uri(self.to), "--all").output)

    def test_each_of_two_concurrent_jobs_keeps_its_last_restore_point(self):
        self.mirror_in_turn(({JOB_A: 11}, 11), ({JOB_A: 11, JOB_B: 1}, 1), ({JOB_A: 12, JOB_B: 1}, 12), ({JOB_A: 12, JOB_B: 2}, 2),
                            ({JOB_A: 12}, 3), *(({JOB_A: each}, each) for each in (13, 14, 15)))
        self.assertEqual(self.numbers(), [2, 3, 15], self.explain(""))
        self.assertRegex(self.prepare("checkpoints", "restore-advice", self.uri(self.to), JOB_B).output, "-s [^ ]*Z-3-")

    def test_a_successor_without_a_checkpoint_does_not_take_the_final_one_of_its_predecessor(self):
        for service, is_claimed in ("zookeeper", True), ("daemon", True), ("daemon", False):
            self.reset()
            line = *self.line(), *self.zookeeper.options, "--holdfast"
            self.store_job(self.zookeeper, "blue", JOB_A, self.complete(2, job=self.cp1))
            self.prepare(*line)
            self.zookeeper.drop("blue")
            self.clock.advance(wall=HOUR)
            final = self.complete(4, job=self.cp1)
            if service == "zookeeper":
                self.store_job(self.zookeeper, "green", JOB_B, final, claims=final)
            else:
                job = PluginJob(self, "green", JOB_B, self.cp1, subdirectory=False, submit=False)
                job.session.call("PUT", f"/graphs/{JOB_B}", flink_format.job_graph("green", claims=self.uri(final)))
                job.register(final, is_claimed)
            self.prepare(*line)
            self.assertRegex(self.prepare("checkpoints", "restore-advice", self.uri(self.to), JOB_A).output, "-s [^ ]*Z-4-")
            for number in 5, 6, 7:
                self.storage.snapshot()
                self.clock.advance(wall=HOUR)
                checkpoint = self.complete(number, job=self.cp1)
                if service == "zookeeper":
                    self.zookeeper.add("green", JOB_B, number, flink_format.completed_checkpoint(number, self.uri(checkpoint), self.clock.now_ms(), True), f"{number:012}")
                else:
                    job.register(checkpoint)
                self.prepare(*line)
            self.assertEqual(self.numbers(), [2, 4, 7], self.explain(service))
            self.assertRegex(self.prepare("checkpoints", "restore-advice", self.uri(self.to), JOB_B).output, "-s [^ ]*Z-7-")

    def mirror_while_starting(self, cluster, job_id, number):
        """The job has restored that checkpoint, and has none of its own."""
        self.storage.snapshot()
        self.clock.advance(wall=HOUR)
        start = self.complete(number, job=self.cp1)
        job = PluginJob(self, cluster, job_id, self.cp1, subdirectory=False, submit=False)
        job.session.call("PUT", f"/graphs/{job_id}", flink_format.job_graph(cluster, claims=self.uri(start)))
        job.register(start)
        self.prepare(*self.line(), "--holdfast")
        return job

    def mirror_checkpoints_of(self, job, *numbers):
        for number in numbers:
            self.storage.snapshot()
            self.clock.advance(wall=HOUR)
            job.register(self.complete(number, job=self.cp1))
            self.prepare(*self.line(), "--holdfast")

    def test_a_successor_that_ends_between_two_runs_does_not_displace_its_predecessor(self):
        self.mirror_in_turn(({JOB_A: 1}, 1))
        self.zookeeper.drop("blue")
        self.mirror_while_starting("green", JOB_B, 2).cancel()
        self.mirror_checkpoints_of(self.mirror_while_starting("red", "c" * 32, 4), 5, 6)
        self.assertEqual(self.numbers(), [1, 2, 4, 6], self.explain(""))
        for job, number in (JOB_A, 2), (JOB_B, 4), ("c" * 32, 6):
            self.assertRegex(self.prepare("checkpoints", "restore-advice", self.uri(self.to), job).output, f"-s [^ ]*Z-{number}-")

    def test_the_final_checkpoint_of_a_job_that_was_never_listed_remains(self):
        self.mirror_checkpoints_of(self.mirror_while_starting("green", JOB_B, 3), 4, 5, 6)
        self.assertEqual(self.numbers(), [3, 6], self.explain(""))
        self.reset()
        self.mirror_in_turn(({}, 2), ({}, 3), *(({JOB_B: each}, each) for each in (4, 5, 6)))
        self.assertEqual(self.numbers(), [3, 6], self.explain(""))

    def mirror_applications(self, *checkpoints, keep=1):
        """Each is (the first byte of its operator ID, its number). No source lists their jobs."""
        for operator, number in checkpoints:
            self.storage.snapshot()
            self.clock.advance(wall=HOUR)
            path = self.complete(number, job=self.cp1) + "/_metadata"
            self.storage.write(path, flink_format.with_operator(read(path), operator))
            self.prepare(*self.line(keep), *self.zookeeper.options)

    def test_each_application_keeps_its_last_restore_point_without_a_source(self):
        self.mirror_applications((1, 1), (1, 2), (2, 3), (2, 4), (3, 1), (3, 5), (4, 6), (4, 7))
        self.assertEqual(self.numbers(), [2, 4, 5, 7], self.explain(""))
        self.mirror_applications((2, 8), (2, 9))
        self.assertEqual(self.numbers(), [2, 4, 5, 7, 9], self.explain(""))

    def test_an_unseen_successor_with_other_operators_does_not_get_the_name_of_its_predecessor(self):
        self.mirror_in_turn(({JOB_A: 1}, 1))
        self.zookeeper.drop("blue")
        self.mirror_applications((0, 2), (0, 3), (0, 4), (1, 5), (1, 6), (1, 7))
        self.assertEqual(self.numbers(), [1, 2, 4, 7], self.explain(""))
        self.assertRegex(self.prepare("checkpoints", "restore-advice", self.uri(self.to), JOB_A).output, "-s [^ ]*Z-4-")

    def test_applications_with_one_job_id_keep_their_last_restore_points(self):
        for operator, number in (1, 1), (1, 2), (2, 3), (2, 4):
            self.clock.advance(wall=HOUR)
            path = self.complete(number, job=self.cp1)
            self.storage.write(path + "/_metadata", flink_format.with_operator(read(path + "/_metadata"), operator))
            self.zookeeper.drop("blue")
            self.store_job(self.zookeeper, "blue", FIXED_ID, path)
            self.prepare(*self.line(), *self.zookeeper.options)
        self.assertEqual(self.numbers(), [2, 4], self.explain(""))

    def test_an_older_restore_point_that_may_be_of_a_predecessor_has_a_warning(self):
        for case in "operators", "unlisted", "restart", "same job":
            self.reset()
            self.mirror_applications((0, 4))
            if case == "unlisted":
                self.mirror_in_turn(({JOB_B: 5}, 5))
            else:
                self.mirror_applications((case == "operators", 1 if case == "restart" else 5), keep=2)
            advice = self.holdfast("checkpoints", "restore-advice", self.uri(self.to), "--older-than", "30m").output
            self.assertEqual(("Z-4-" in advice, bool(re.search("(?m)^warning ", advice))), (True, case != "same job"), self.explain(case))

    def replace_job(self):
        """The clusters blue and green have each mirrored two checkpoints of one directory, and have ended."""
        for cluster, job_id, numbers in ("blue", JOB_A, (3, 4)), ("green", JOB_B, (5, 6)):
            job = PluginJob(self, cluster, job_id, self.cp1, subdirectory=False)
            self.mirror_checkpoints_of(job, *numbers)
            job.cancel()
            job.session.close()
            self.clock.advance(wall=HOUR)

    def test_recover_does_not_offer_the_checkpoints_of_a_later_job(self):
        self.replace_job()
        self.assertRegex(self.prepare("recover", JOB_A, "-q").output, f"(?m)^.*{self.cp1}/chk-4$")
        shutil.rmtree(f"{self.cp1}/chk-4")
        for line in ("recover", JOB_A, "--folder", self.uri(self.to)), ("recover", self.uri(self.to), JOB_A), ("recover", self.uri(self.to), JOB_A[:8]):
            self.assertRegex(self.holdfast(*line).output, "-s [^ ]*Z-4-", self.explain(""))

    def test_recover_does_not_offer_the_checkpoint_of_an_unlisted_later_job(self):
        for number in 1, 2:
            self.reset()
            job = PluginJob(self, "blue", JOB_A, self.cp1, subdirectory=False)
            self.mirror_checkpoints_of(job, 1, 2)
            job.cancel()
            shutil.rmtree(self.cp1)
            self.clock.advance(wall=10)
            self.complete(number, job=self.cp1)
            self.assertNotEqual(self.holdfast("recover", JOB_A, "-q").code, 0, self.explain(str(number)))

    def assert_retirement_keeps(self, cluster, numbers):
        result = self.holdfast("clusters", "delete", cluster, "--with-files", "--mirror", self.uri(self.to), "--yes")
        self.assertEqual((self.numbers(), "restore points of other jobs" in result.output), (numbers, True), self.explain(cluster))

    def test_the_restore_points_of_a_predecessor_are_not_deleted_unnoticed(self):
        self.replace_job()
        for cluster in "green", "blue":
            self.assert_retirement_keeps(cluster, [4, 6])
        self.clock.advance(wall=2 * HOUR)
        result = self.holdfast("checkpoints", "delete", os.path.dirname(self.points()[0]), "--ended", "--holdfast", "--dry-run")
        self.assertIn("1 earlier job(s)", result.output)

    def test_the_archived_restore_point_of_a_predecessor_neither_expires_nor_is_deleted_unnoticed(self):
        for suffixes in ["/_metadata"], ["/_metadata", ".json"]:
            self.reset(in_bucket=True)
            self.replace_job()
            archived = self.sandbox.bucket.objects.archived = {self.points()[0] + each for each in suffixes}
            self.sandbox.bucket.server.before_request = lambda request: error(403, "InvalidObjectState") if f"{self.storage.root}/{target_of(request)[1]}" in archived \
                and request.method == "GET" else None
            job = PluginJob(self, "green", JOB_B, self.cp1, subdirectory=False)
            self.mirror_checkpoints_of(job, 7, 8)
            self.assertEqual(self.numbers(), [4, 8], self.explain(str(suffixes)))
            job.cancel()
            job.session.close()
            self.clock.advance(wall=2 * HOUR)
            self.assert_retirement_keeps("green", [4, 8])

    def test_the_last_restore_point_before_a_start_without_state_remains(self):
        for number in 7, 8, 1, 2, 3:
            self.storage.snapshot()
            self.clock.advance(wall=HOUR)
            if number == 1:
                shutil.rmtree(self.job)
            self.mirrored(number)
        self.assertEqual(self.numbers(), [8, 3], self.explain(""))
        self.assertRegex(self.prepare("checkpoints", "restore-advice", self.uri(self.to), JOB_A).output, "-s [^ ]*Z-3-")
        runs = []
        for run, kept in (1, [8, 3, 1]), (6, [8, 3] + [1] * 6), (40, [8, 3] + [1] * 40):
            while len(runs) < run:
                self.storage.snapshot()
                self.clock.advance(wall=HOUR)
                shutil.rmtree(self.job)
                runs.append(self.mirrored(1, self.shared()))
            self.assertEqual(self.numbers(), kept, self.explain(str(run)))
        advice = self.prepare("checkpoints", "restore-advice", self.uri(self.to), "--all").output
        self.assertEqual(advice.count(" of an earlier run, complete"), 41, advice)
        # The records that first listed the oldest runs are among the released ones.
        for released, kept in (runs[:36], [8, 3, 1, 1, 1, 2]), (self.points()[:1], [3, 1, 1, 1, 3]):
            for point in released:
                os.unlink(point + ".json")
            self.storage.snapshot()
            self.clock.advance(wall=HOUR)
            self.mirrored(kept[-1])
            self.assertEqual(self.numbers(), kept, self.explain(""))
        self.assert_all_intact()

    def test_the_earlier_run_remains_if_the_new_one_passes_its_ids_within_a_minute(self):
        for number in 4, 1, 2, 8, 9, 10:
            self.mirrored(number, self.shared())
        self.assertEqual((4 in self.numbers(), self.numbers()[-1]), (True, 10), self.explain(""))

    def run_job(self, numbers, keep=1):
        """Flink retains the run's last checkpoint. Returns its private file's content, which identifies it in the mirror."""
        previous = None
        for number in numbers:
            self.storage.snapshot()
            self.clock.advance(wall=1)
            checkpoint = self.complete(number)
            if previous:
                shutil.rmtree(previous)
            previous = checkpoint
            if keep:
                self.prepare(*self.line(keep))
        return read(self.state_of(previous)[0])

    def assert_mirrored(self, contents):
        self.assertCountEqual([read(self.state_of(point)[0]) for point in self.points()], contents, self.explain(str(self.numbers())))
        self.assert_all_intact()

    def test_each_of_several_close_runs_keeps_its_last_restore_point(self):
        """The leftovers of the earlier runs have higher IDs, and are not clearly older."""
        for keep, pause, in_bucket in (3, 0, False), (1, 0, True), (1, 15, False):
            with self.subTest(keep=keep, pause=pause, in_bucket=in_bucket):
                self.reset(in_bucket=in_bucket)
                last = []
                for count in 6, 5, 4, 3, 2:
                    self.storage.snapshot()
                    self.clock.advance(wall=pause)
                    last.append(self.run_job(range(1, count + 1), keep))
                    self.assertLessEqual(set(last), {read(self.state_of(point)[0]) for point in self.points()}, self.explain(str(count)))
                advice = self.attempt("checkpoints", "restore-advice", self.uri(self.to), "--all").output
                self.assertEqual(set(re.findall(r"checkpoint (\d) of an earlier run", advice)), set("6543"), advice)
                last.append(self.run_job([1], keep))
                self.clock.advance(wall=HOUR)
                last += [self.run_job([number], keep) for number in range(1, 11)][-keep:]
                self.assert_mirrored(last)

    def test_close_runs_from_one_savepoint_keep_their_last_restore_points(self):
        self.assert_mirrored([self.run_job(numbers) for numbers in ([8, 9], [3, 4], [3, 4], [3], [3, 4, 5, 6])])

    def test_a_run_that_is_first_copied_after_its_successor_keeps_its_restore_point(self):
        last = [self.run_job([6]), self.run_job([5], keep=0)]
        self.run_job([1])
        shutil.rmtree(f"{self.job}/chk-6")
        self.prepare(*self.line())
        self.assert_mirrored([*last, self.run_job([7, 8])])

    def test_a_restore_point_beside_a_higher_id_has_its_own_age(self):
        self.run_job([6])
        self.storage.snapshot()
        self.clock.advance(wall=40)
        self.run_job([1])
        advice = ("checkpoints", "restore-advice", self.uri(self.to))
        os.unlink(self.points()[1] + ".json")
        shutil.rmtree(self.points()[1])
        self.assertIn(self.points()[0], self.attempt(*advice).output)
        self.assertNotIn("-s ", self.attempt(*advice, "--older-than", "30s").output)

    def test_without_a_source_the_restore_point_before_each_restart_of_the_ids_remains(self):
        self.mirror_in_turn(*(({}, each) for each in (7, 8, 1, 2, 9, 10)))
        self.assertEqual(self.numbers(), [8, 10], self.explain(""))
        self.mirror_in_turn(({}, 3), ({}, 4))
        self.assertEqual(self.numbers(), [8, 10, 4], self.explain(""))

    def test_a_mirrors_directory_remains_for_an_unlisted_job_that_has_only_jars(self):
        series = os.path.dirname(self.mirrored(1))
        self.storage.snapshot()
        self.clock.advance(wall=2 * DAY)
        self.jar("standby", f"job_{JOB_B}")
        self.storage.snapshot()
        deletion = "checkpoints", "delete", self.uri(series), "--ended", "--holdfast"
        result = self.attempt(*deletion)
        self.assertEqual((result.code, f"job {JOB_B} of cluster standby" in result.output, self.numbers()), (5, True, [1]))
        self.clock.advance(wall=8 * DAY)
        self.assertIn(JOB_B, self.prepare(*deletion, "--dry-run").output)
        self.clock.advance(wall=-8 * DAY)
        self.prepare(*deletion, "--unclaimed", "--yes")
        self.assert_deleted(series)

    def numbers_outside(self):
        """Of a mirror that is not on the scenario's storage."""
        return sorted(flink_format.checkpoint_number(path.read_bytes()) for path in Path(self.to).rglob("_metadata"))

    def test_a_restore_point_remains_while_a_later_ha_file_is_corrupt(self):
        point = self.mirrored(1, self.shared())
        self.storage.write(f"{self.storage.ha_directory}/standby/completedCheckpoint0123456789ab", flink_format.completed_checkpoint(1, self.uri(point), self.clock.now_ms(), True)[:-20])
        self.storage.snapshot()
        for number in 2, 3:
            self.clock.advance(wall=HOUR)
            self.complete(number)
            self.assertEqual(self.holdfast(*self.line()).code, 8)
        self.assertEqual(self.numbers(), [1, 3])

    def test_the_expiry_of_a_restore_point_reports_what_the_search_left_out(self):
        self.mirrored(1)
        os.symlink(f"{self.sandbox.work}/unmounted", f"{self.storage.root}/green")
        self.complete(2)
        self.assertRegex(self.prepare(*self.line()).output, "not checked: .*/green")

    def test_a_restore_point_remains_while_the_storage_fails_to_return_an_ha_file(self):
        self.reset(in_bucket=True)
        point, server = self.mirrored(1, self.shared()), self.sandbox.bucket.server
        self.storage.write(f"{self.storage.ha_directory}/standby/completedCheckpoint0123456789ab", flink_format.completed_checkpoint(1, self.uri(point), self.clock.now_ms(), True))
        self.addCleanup(setattr, server, "before_request", None)
        server.before_request = lambda request: error(400, "InvalidRequest", "A fault.") if request.path.endswith("0123456789ab") else None
        self.complete(2)
        code = self.holdfast(*self.line()).code
        self.assertEqual((code, self.numbers()), (8, [1, 2]))
        self.assert_intact(point)

    def test_the_suggested_command_releases_the_files_of_a_deleted_cluster(self):
        self.has_grace_period = True
        _, used = self.state_of(point := self.mirrored(1, self.shared()))
        self.mirrored(2)
        handle = f"{self.storage.ha_directory}/standby/completedCheckpoint0123456789ab"
        self.storage.write(handle, flink_format.completed_checkpoint(1, self.uri(point), self.clock.now_ms(), True))
        self.clock.advance(wall=25 * HOUR)
        suggested = re.search(r"`holdfast (gc run .*?)`", self.holdfast(*self.line()).output)
        self.check(suggested and os.path.exists(used), "no command was suggested")
        self.check(self.attempt(*suggested[1].replace("DIR", self.storage.ha_directory).split()).code == 0, "the suggested command failed")
        for number in 3, 4:
            self.clock.advance(wall=HOUR)
            self.mirrored(number)
        self.assert_deleted(handle, used)

    def test_a_restored_job_with_a_corrupt_ha_file_keeps_its_files(self):
        shared = self.state_of(point := self.mirrored(1, self.shared()))[1]
        self.has_grace_period = True
        self.mirrored(2)
        self.kubernetes.add("standby", JOB_B, GRAPH, flink_format.job_graph("standby", claims=self.uri(point)), "0123456789aa")
        self.kubernetes.add("standby", JOB_B, 1, flink_format.completed_checkpoint(1, self.uri(point), self.clock.now_ms(), True)[:-20], "0123456789ab")
        self.clock.advance(wall=HOUR)
        self.complete(3)
        self.check(self.holdfast(*self.line()).code == 8, "the kept files were not reported")
        self.assert_exist(shared)

    def test_a_corrupt_ha_file_keeps_only_the_files_that_it_may_reference(self):
        """The job's cluster has no other HA file."""
        older = self.state_of(point := self.mirrored(1, self.shared()))[1]
        self.kubernetes.add("standby", JOB_B, 1, flink_format.completed_checkpoint(1, self.uri(point), self.clock.now_ms(), True)[:-20], "0123456789ab")
        self.clock.advance(wall=2 * HOUR)
        newer = self.state_of(self.mirrored(2, self.shared(), keep=2))[1]
        self.has_grace_period = True
        for number in 3, 4:
            self.clock.advance(wall=HOUR)
            self.complete(number)
            result = self.holdfast(*self.line())
        self.check(result.code == 8 and "0123456789ab" in result.output, "the kept files were not reported")
        self.assert_exist(older)
        self.assert_deleted(newer)

    def test_the_mirror_names_what_its_search_left_out(self):
        self.to = f"{self.sandbox.work}/volume/mirror"
        self.sandbox.reset({"mirror.target": self.to, "mirror.keep": "1"}, False)
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        os.symlink(f"{self.sandbox.work}/unmounted", f"{self.storage.root}/green")
        line = ["checkpoints", "mirror", self.cp1, f"{self.sandbox.work}/second/mirror", "--keep", "1", "-o", "json"]
        for number in range(1, 5):
            self.clock.advance(wall=HOUR)
            job.complete(number, [job.shared_file()])
            self.daemon.run_timers(5)
            result = self.prepare(*line)
        self.assertRegex(result.output, "not checked: .*/green")
        self.assertRegex(result.output, '"not_searched": ".*/green')
        self.assertRegex(read(self.daemon.log).decode(), "mirror.not_searched .*/green")

    def test_a_job_beside_the_mirror_keeps_the_files_of_a_linked_namespace(self):
        work = Path(self.sandbox.work)
        self.to = f"{work}/site/mirror"
        Path(self.to).mkdir(parents=True)
        (work / "volume/deep/prod").mkdir(parents=True)
        Path(self.to, "prod").symlink_to(work / "volume/deep/prod")
        for number in 1, 2, 3:
            self.clock.advance(wall=HOUR)
            self.checkpoint(self.job, number, [self.shared()])
            self.prepare("checkpoints", "mirror", self.cp1, self.to, "--keep", "1", "--cluster-id", "prod/a")
            if number == 1:
                used = flink_format.referenced_files(next((work / "volume").rglob("_metadata")).read_bytes())[1]
                (restored := work / f"site/checkpoints/{JOB_B}/chk-2").mkdir(parents=True)
                (restored / "_metadata").write_bytes(flink_format.metadata(2, used, [used]))
        self.check(os.path.exists(used.removeprefix("file:")), "the used file was deleted")

    def test_the_daemon_keeps_the_files_that_an_unknown_job_on_the_source_storage_references(self):
        self.to = f"{self.sandbox.work}/volume/mirror"
        self.sandbox.reset({"mirror.target": self.to, "mirror.keep": "1"}, True)
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        job.complete(1, [job.shared_file(), job.shared_file()])
        self.daemon.run_timers(5)
        _, used, unused = flink_format.referenced_files(next(Path(self.to).rglob("_metadata")).read_bytes())
        self.storage.write(f"{self.cp2}/{JOB_B}/chk-2/_metadata", flink_format.metadata(2, used, [used]))
        for number in range(2, 6):
            self.clock.advance(wall=HOUR)
            job.complete(number)
            self.daemon.run_timers(5)
        self.check([os.path.exists(uri.removeprefix("file:")) for uri in (used, unused)] == [True, False], "the used file must stay, and only that")

    def test_the_mirror_records_the_names_that_the_daemon_has(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1, [job.shared_file()])
        self.prepare(*self.line())
        record, = mirror_format.records(self.storage.snapshot(self.to)).values()
        self.check((record["job"]["cluster"], record["job"].get("name")) == ("default/orders", "orders"), f"the names are {record['job']}")


class OldStores(MirrorScenario):
    """The daemon's store lacks a job that has started from a restore point, and whose HA files do not show which."""

    def restore_backup(self, settings=None):
        backup, restored = f"{self.sandbox.work}/backup", f"file://{self.sandbox.work}/restored"
        self.prepare("backup", backup)
        self.prepare("restore", backup, "--to", restored)
        self.clock.advance(wall=60)
        self.sandbox.restart_daemon({"store": restored, **(settings or {})})

    def start_on_copy(self):
        copy = f"{self.sandbox.work}/copy"
        self.daemon.send_signal(signal.SIGSTOP)
        shutil.copytree(f"{self.sandbox.work}/store", copy, ignore=shutil.ignore_patterns("tmp"))
        self.daemon.send_signal(signal.SIGCONT)
        self.clock.advance(wall=HOUR)
        self.storage.write(f"{self.storage.ha_directory}/standby/blob/job_{JOB_B}/blob_p-1", b"jar")
        self.storage.snapshot()
        self.clock.advance(wall=DAY)
        self.sandbox.restart_daemon({"store": f"file://{copy}"})

    def test_earlier_restore_points_and_files_remain_for_a_week(self):
        """A job that was restored in LEGACY mode uses the files of a restore point that has expired."""
        self.has_grace_period = True
        for in_bucket, start in (False, self.restore_backup), (True, self.restore_backup), (False, self.start_on_copy):
            self.sandbox.reset({}, in_bucket)
            _, used = self.state_of(self.mirrored(1, self.shared()))
            point = self.mirrored(2, self.shared())
            self.storage.snapshot()
            start()
            for number, days in (3, 0), (4, 1), (5, 5):
                self.clock.advance(wall=days * DAY + HOUR)
                self.complete(number)
                self.assertRegex(self.prepare(*self.line(), "--holdfast").output, "kept until 20.*was restored")
                self.assertEqual(self.numbers(), [2, number])
                self.assert_intact(point)
                self.assert_exist(used)
            self.clock.advance(wall=DAY)
            self.prepare(*self.line(), "--holdfast")
            self.assertEqual(self.numbers(), [5])
            self.assert_tidy()

    def test_an_explicit_deletion_of_an_earlier_snapshot_needs_a_declaration_for_a_week(self):
        for start, override in itertools.product((self.restore_backup, self.start_on_copy), (["--unclaimed"], [])):
            self.sandbox.reset({})
            series = os.path.dirname(self.mirrored(1))
            job = PluginJob(self, "green", FIXED_ID[:-1] + "1", self.cp2)
            retired = job.complete(1)
            job.cancel()
            self.storage.snapshot()
            self.clock.advance(wall=3 * HOUR)
            self.daemon.run_timers(61)
            start()
            self.clock.advance(wall=6 * DAY)
            deletions = [("checkpoints", "delete", self.uri(each), "--ended", "--holdfast") for each in (f"{self.job}/chk-1", series)]
            retirement = "clusters", "delete", "green", "--with-files"
            for command in *deletions, (*retirement, "--dry-run"):
                self.assertRegex(self.attempt(*command).output, "may lack a job.*--unclaimed")
            self.assert_intact(f"{self.job}/chk-1")
            self.assertEqual(self.numbers(), [1])
            self.clock.advance(wall=0 if override else DAY + HOUR)
            for command in *deletions, retirement:
                self.prepare(*command, *override, "--yes")
            self.assert_deleted(f"{self.job}/chk-1", retired, series)

    def test_the_daemon_keeps_the_restore_points_of_a_restore_or_an_outage_but_not_of_a_restart(self):
        settings = {"mirror.target": self.to, "mirror.keep": "1"}
        for start, pause, expected in (self.restore_backup, 0, [1, 3]), (self.sandbox.restart_daemon, DAY, [1, 3]), (self.sandbox.restart_daemon, HOUR, [3]):
            self.sandbox.reset(settings)
            self.run_job(1)
            self.clock.advance(wall=pause)
            start(settings)
            self.run_job(2, 3)
            self.assertEqual((self.numbers(), b"mirror.postponed" in read(self.daemon.log)), (expected, len(expected) > 1))

    def test_recurring_outages_do_not_keep_a_restore_point_forever(self):
        self.sandbox.reset({"mirror.target": self.to, "mirror.keep": "1"})
        for number in range(1, 9):
            self.run_job(number)
            self.clock.advance(wall=4 * DAY)
            self.sandbox.restart_daemon()
        self.assertEqual(self.numbers(), [4, 5, 6, 7, 8])

    def run_job(self, *numbers):
        job = PluginJob(self, "blue", JOB_A, self.cp1, submit=numbers[0] == 1)
        for number in numbers:
            self.clock.advance(wall=60)
            job.complete(number)
            self.daemon.run_timers(5)
        job.suspend()


class TwoServers(MirrorScenario):
    """The second server has a bucket of the same name."""

    def setUp(self):
        super().setUp()
        self.reset(in_bucket=True)

    def second_server(self):
        self.other = Storage(f"{self.sandbox.work}/other", self.clock)
        self.addCleanup(self.other.tree.close)
        self.other.reset("s3")
        server = self.enterContext(FakeS3(BucketStore(self.other)))
        config = Path(f"{self.sandbox.work}/other.yaml")
        config.write_text(f"s3.endpoint: {server.endpoint}\ns3.path.style.access: true\n", "utf-8")
        return str(config)

    def on_second_server(self, ending):
        return sorted(str(path) for path in Path(self.other.root).rglob(ending))

    def assert_restorable_there(self):
        metadata, = self.on_second_server("_metadata")
        self.check(self.other.checkpoint_files(os.path.dirname(metadata)), "the second server lacks a file")

    def test_a_mirror_with_the_same_uri_on_another_server(self):
        config, self.to = self.second_server(), self.cp1
        for number in (1, 2):
            self.complete(number, self.shared())
            before = dict(self.storage.snapshot())
            self.prepare(*self.line(), "--to-config", config)
            self.check(self.storage.snapshot() == before, "the first server was changed")
            self.assert_restorable_there()

    def test_a_copy_with_the_same_uri_on_another_server(self):
        source = self.uri(self.complete(1, self.shared()))
        self.prepare("checkpoints", "copy", source, source, "--to-config", self.second_server())
        self.assert_restorable_there()

    def test_a_mirror_from_hdfs_to_a_bucket_copies_ranges_of_merged_files(self):
        self.sandbox.reset(in_hdfs=True)
        config, data = self.second_server(), os.urandom(3 << 20)
        merged, changelog = f"{self.job}/taskowned/job_{JOB_A}_tm_1/merged", self.state_file(f"{self.job}/dstl")
        self.storage.write(merged, data)
        metadata = merged_metadata([(Path(merged), 100, 50), (Path(merged), 150, 2 << 20)], (Path(changelog), 36), self.uri)
        self.storage.write(f"{self.job}/chk-7/_metadata", metadata)
        self.prepare("checkpoints", "mirror", self.uri(self.cp1), "s3://bkt/mirror", "--to-config", config)
        self.check([*map(read, self.on_second_server("merged"))] == [data[100:150 + (2 << 20)]], "the range differs")


class TwoBuckets(MirrorScenario):
    """One server. The bucket `second` is the subdirectory with that name."""

    def mirror(self, before_request=None):
        """Returns whether each state file was copied by the server."""
        self.reset(in_bucket=True)
        self.complete(1, self.shared())
        requests = []
        self.sandbox.bucket.server.before_request = before_request
        self.sandbox.bucket.server.after_request = requests.append
        self.prepare("checkpoints", "mirror", self.uri(self.cp1), "s3://second/mirror")
        self.to = f"{self.storage.root}/second/mirror"
        originals, copies = self.storage.snapshot(self.job), self.storage.snapshot(self.to)
        self.check(sorted(data for path, data in copies.items() if "/files/" in path) == sorted(data for path, data in originals.items() if "_metadata" not in path),
                   "the copies differ")
        downloads = [each for each in requests if each.method == "GET" and each.headers.get("range") != "bytes=0-4095"]  # the check for zeros
        return [not any(each.path.endswith(os.path.basename(path)) for each in downloads) for path in copies if "/files/" in path]

    def test_the_server_copies_between_its_buckets(self):
        self.check(self.mirror() == [True, True], "a file passed through the host")

    def test_files_are_streamed_if_the_server_refuses_a_copy_between_buckets(self):
        def refuse(request):
            return ACCESS_DENIED if operation_of(request) == "copy" and source_of(request)[0] != target_of(request)[0] else None
        self.check(self.mirror(refuse) == [False, False], "the server copied a file")


class OpenFiles(MirrorScenario):
    def test_a_short_merged_file_is_not_checked_on_hdfs_only(self):
        for options, verdict in ({"in_hdfs": True}, "not checked"), ({"in_bucket": True}, "not restorable"):
            self.sandbox.reset(**options)
            merged, changelog = f"{self.job}/taskowned/job_{JOB_A}_tm_1/merged", self.state_file(f"{self.job}/dstl")
            self.storage.write(merged, os.urandom(120))
            self.storage.write(f"{self.job}/chk-7/_metadata", merged_metadata([(Path(merged), 0, 100), (Path(merged), 100, 50)], (Path(changelog), len(read(changelog))), self.uri))
            output = self.sandbox.run(["checkpoints", "verify", self.uri(f"{self.job}/chk-7"), "-o", "json"]).output
            report, _ = json.JSONDecoder().raw_decode(output, output.index("{"))  # the output includes stderr
            self.check(report["verdict"] == verdict and "120" in report["reason"], output)
