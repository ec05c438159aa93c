"""A recorded discard deletes the checkpoint that it was recorded for, and no other. Pins are honored."""
import glob
import itertools
import os
import shutil
import threading

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.daemon import cluster_path
from tests.deletion.ha_store import Pointer
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob, Scenario
from tests.lib.failure import require, wait_until
from tests.lib.fake_s3 import ACCESS_DENIED


class StaleDiscards(Scenario):
    """With default settings and no command. An application is deployed again without state, and writes chk-1 a second time."""

    def setUp(self):
        super().setUp()
        first = PluginJob(self, "orders", FIXED_ID, self.cp1)
        last = first.complete(2, deletes=first.complete(1), reports=False)  # the report would come with the next commit
        first.cancel(delete_cluster=True)
        shutil.rmtree(last)

    def redeploy(self, cluster):
        job = PluginJob(self, cluster, FIXED_ID, self.cp1)
        retained = job.complete(job.session.reserve_checkpoint_number(FIXED_ID))
        job.cancel(delete_cluster=True)
        self.run_daemon_for(2 * HOUR)
        self.assert_intact(retained)

    def test_control_discard_of_an_earlier_life_in_its_cluster(self):
        self.redeploy("orders")

    def test_discard_of_an_earlier_life_in_another_cluster(self):
        self.redeploy("orders2")

    def test_discard_of_an_earlier_life_on_kubernetes_ha(self):
        only = self.checkpoint(f"{self.cp1}/{FIXED_ID}", 1)
        self.store_job(self.kubernetes, "orders", FIXED_ID, only)
        self.run_daemon_for(2 * HOUR)
        self.assert_intact(only)


class Discards(Scenario):
    def test_discard_of_another_folder(self):
        """The discard is for a claimed chk-5 of another job. The job's own directory has a retained chk-5 too."""
        retained = self.checkpoint(f"{self.cp1}/{FIXED_ID}", 5)
        claimed = self.checkpoint(f"{self.cp1}/{JOB_A}", 5)
        job = PluginJob(self, "orders", FIXED_ID, self.cp1)
        job.register(claimed)
        job.complete(6, deletes=claimed, reports=False)
        self.holdfast("gc", "run", "orders", FIXED_ID)
        self.assert_intact(retained)

    def test_discard_of_a_claimed_checkpoint_never_ends(self):
        claimed, _ = self.cancelled_job()
        green = PluginJob(self, "green", JOB_B, self.cp1)
        green.register(claimed)
        retained = green.complete(2)
        green.cancel()
        self.wait(2 * DAY)
        self.wait(30 * DAY)
        self.assert_deleted(f"{claimed}/_metadata")
        self.check(self.daemon.get("/v1/gc")["discards"] == 0, "the discard is still recorded")
        self.assert_intact(retained)

    def test_discard_of_a_claimed_checkpoint_spares_a_later_one_at_its_path(self):
        claimed, _ = self.cancelled_job()
        green = PluginJob(self, "green", JOB_B, self.cp1)
        green.session.add_checkpoint(JOB_B, Pointer(1, self.uri(claimed), True), 0, 0)
        green.complete(2, deletes=claimed, reports=False)
        self.clock.advance(wall=60)
        later = self.checkpoint(os.path.dirname(claimed), 1)
        self.clock.advance(wall=60)
        green.cancel(delete_cluster=True)
        self.wait(2 * DAY)
        self.wait(30 * DAY)
        self.assert_intact(later)

    def test_later_checkpoints_do_not_extend_a_discard_to_a_new_checkpoint_at_its_path(self):
        for in_bucket, is_claimed, has_later_discard in itertools.product((False, True), repeat=3):
            self.reset(in_bucket=in_bucket)
            job = PluginJob(self, "orders", FIXED_ID, self.cp1)
            if is_claimed:
                first = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
                job.session.add_checkpoint(FIXED_ID, Pointer(1, self.uri(first), True), 0, 0)
            else:
                first = job.complete(1)
            second = job.complete(2, deletes=first, reports=False)
            self.clock.advance(wall=10)
            later = self.checkpoint(os.path.dirname(first), 1)
            self.clock.advance(wall=10)
            third = job.complete(3, deletes=second)
            job.complete(4, deletes=third, reports=not has_later_discard)
            self.run_daemon_for(2 * HOUR)
            self.assert_intact(later)

    def test_a_claimed_checkpoint_that_is_removed_or_quarantined_spares_a_later_one_at_its_path(self):
        for is_quarantined in False, True:
            self.reset()
            claimed, _ = self.cancelled_job()
            self.wait(HOUR)
            green = PluginJob(self, "green", JOB_B, self.cp1)
            green.session.add_checkpoint(JOB_B, Pointer(1, self.uri(claimed), True), 0, 0)
            if is_quarantined:
                green.session.call("POST", f"/jobs/{JOB_B}/checkpoints/1/quarantine", {"reason": "missing"})
            else:
                green.session.call("DELETE", f"/jobs/{JOB_B}/checkpoints/1")
            shutil.rmtree(claimed)
            self.clock.advance(wall=10)
            later = self.checkpoint(os.path.dirname(claimed), 1)
            self.clock.advance(wall=10)
            if is_quarantined:
                green.complete(2)
            green.cancel(delete_cluster=True)
            self.wait(2 * DAY)
            self.wait(30 * DAY)
            self.assert_intact(later)

    def each_collector(self, in_bucket=False):
        """Resets the scenario, and yields a function that finishes the discards: first with the daemon, then with the CLI."""
        for finish in lambda: self.run_daemon_for(2 * HOUR), lambda: self.prepare("gc", "run", "orders", JOB_A):
            self.reset(in_bucket=in_bucket)
            yield finish

    def test_a_discard_allows_for_a_storage_clock_that_is_ahead(self):
        for finish in self.each_collector():
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            first = job.complete(1)
            os.utime(f"{first}/_metadata", (self.clock.now() + 5,) * 2)
            self.clock.advance(wall=10)
            job.complete(2)
            finish()
            self.assert_deleted(f"{first}/_metadata")

    def test_a_discard_allows_for_a_storage_clock_that_is_behind(self):
        for finish in self.each_collector():
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            first = job.complete(1)
            self.clock.advance(wall=MINUTE)
            job.complete(2, deletes=first, reports=False)
            later = self.checkpoint(job.directory, 1)
            os.utime(f"{later}/_metadata", (self.clock.now() - 10,) * 2)
            finish()
            self.assert_intact(later)

    def complete_with_state_id(self, job):
        """The JobManager's clock is an hour ahead, so no file is newer than the discard."""
        first = self.checkpoint(job.directory, 1)
        [state_id] = set(os.listdir(first)) - {"_metadata"}
        ahead = self.clock.now_ms() + 1000 * HOUR
        job.session.add_checkpoint(job.id, Pointer(1, self.uri(first), True, state_id=state_id), ahead, ahead)
        job.complete(2)
        return first

    def test_a_discard_deletes_the_checkpoint_with_its_state_id(self):
        for in_bucket in False, True:
            for finish in self.each_collector(in_bucket):
                first = self.complete_with_state_id(PluginJob(self, "orders", JOB_A, self.cp1))
                files = [f"{first}/{name}" for name in os.listdir(first)]
                finish()
                self.assert_deleted(*files)

    def test_a_discard_spares_a_checkpoint_without_its_state_id(self):
        for in_bucket, is_pending in itertools.product((False, True), repeat=2):
            for finish in self.each_collector(in_bucket):
                job = PluginJob(self, "orders", JOB_A, self.cp1)
                shutil.rmtree(self.complete_with_state_id(job))
                later = self.checkpoint(job.directory, 1)
                if is_pending:
                    os.remove(f"{later}/_metadata")
                files = [f"{later}/{name}" for name in os.listdir(later)]
                finish()
                self.assert_exist(*files)

    def test_a_discard_spares_a_checkpoint_that_replaces_its_own_during_the_plan(self):
        def replace(request):
            if request.method == "GET" and request.path.endswith("chk-1/_metadata") and not files and next(reads) == last_read:
                shutil.rmtree(first)
                self.checkpoint(os.path.dirname(first), 1)
                if is_pending:
                    os.remove(f"{first}/_metadata")
                files.extend(glob.glob(f"{first}/*"))

        for last_read, is_pending in itertools.product((1, 2), (False, True)):
            with self.subTest(last_read=last_read, is_pending=is_pending):
                self.reset(in_bucket=True)
                first, files, reads = self.complete_with_state_id(PluginJob(self, "orders", JOB_A, self.cp1)), [], itertools.count(1)
                self.sandbox.bucket.server.after_request = replace
                self.attempt("gc", "run", "orders", JOB_A, "--delete")
                require(files, self.explain("the checkpoint was not replaced"))
                self.assert_exist(*files)

    def trashed_runs(self):
        return [path.split("/")[-4] for path in glob.glob(f"{self.cp1}/.holdfast/trash/*/*/chk-*/_metadata")]

    def test_a_discard_without_a_state_id_can_be_undone(self):
        """The storage's clock is behind, so the other cluster's checkpoint looks older than the discard."""
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            job.complete(2, deletes=job.complete(1), reports=False)
            later = self.checkpoint(job.directory, 1)
            for path in glob.glob(f"{later}/*"):
                os.utime(path, (self.clock.now() - MINUTE,) * 2)
            self.run_daemon_for(2 * HOUR)
            [run] = self.trashed_runs()
            self.assertIn(run, self.prepare("undo", "--folder", self.uri(self.cp1)).output)
            self.prepare("undo", run, "--folder", self.uri(self.cp1))
            self.run_daemon_for(2 * HOUR)
            self.assert_intact(later)

    def deny_writes(self):
        self.sandbox.bucket.server.before_request = lambda request: ACCESS_DENIED if request.method == "PUT" else None

    def replace_unnoticed(self):
        """A cluster on an unnamed ZooKeeper reuses the discarded path, and the storage's clock is behind."""
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(2, deletes=job.complete(1), reports=False)
        later = self.checkpoint(job.directory, 1, [self.state_file(f"{job.directory}/shared", age=DAY)])
        for path in glob.glob(f"{later}/*"):
            os.utime(path, (self.clock.now() - MINUTE,) * 2)
        self.store_job(self.zookeeper, "billing", JOB_A, later)
        return later

    def test_a_discard_without_a_state_id_spares_a_checkpoint_that_ha_files_point_to(self):
        for in_bucket in False, True:
            for finish in self.each_collector(in_bucket):
                later = self.replace_unnoticed()
                finish()
                self.assert_intact(later)

    def test_a_daemon_that_may_not_write_spares_a_checkpoint_that_ha_files_point_to(self):
        self.reset(in_bucket=True)
        later = self.replace_unnoticed()
        self.deny_writes()
        self.run_daemon_for(2 * HOUR)
        self.assert_intact(later)

    def test_a_permanent_discard_without_a_state_id_waits_for_unreadable_ha_files(self):
        self.reset(in_bucket=True)
        later = self.replace_unnoticed()
        corrupt = list(self.storage.snapshot(f"{self.storage.ha_directory}/billing"))
        for path in corrupt:
            self.storage.write(path, b"")
        self.assertEqual(self.attempt("gc", "run", "orders", JOB_A, "--delete").code, 8, self.explain("the run was not refused"))
        self.deny_writes()
        self.run_daemon_for(2 * HOUR)
        self.assert_intact(later)
        self.assertEqual(self.daemon.get("/v1/gc")["failing"], 1)
        for path in corrupt:
            os.remove(path)
        self.run_daemon_until_deleted(f"{later}/_metadata")

    def test_the_trash_of_an_interrupted_discard_is_purged(self):
        """The daemon was killed before it moved _metadata, which the JobManager has deleted since."""
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        shared = job.shared_file()
        job.complete(1, [shared])
        self.clock.advance(wall=2 * DAY)
        job.complete(2)
        self.run_daemon_until_deleted(shared)
        for path in glob.glob(f"{self.cp1}/.holdfast/plans/*/*done") + glob.glob(f"{self.cp1}/.holdfast/trash/*/*/chk-1/_metadata"):
            os.remove(path)
        [trashed] = glob.glob(f"{self.cp1}/.holdfast/trash/*/*/shared/*")
        self.storage.snapshot()
        self.clock.advance(wall=8 * DAY)
        self.prepare("gc", "purge", "--folder", self.uri(self.cp1))
        self.assert_deleted(trashed)

    def test_discards_leave_no_growing_trash(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            first = self.complete_with_state_id(job)
            self.run_daemon_for(2 * HOUR)
            self.assert_deleted(f"{first}/_metadata")
            self.assertEqual(self.trashed_runs(), [])
            for number in 3, 4:
                self.storage.snapshot(os.path.dirname(self.storage.root))  # assigns the simulated time to the plans
                self.clock.advance(wall=8 * DAY)
                job.complete(number)
                self.run_daemon_for(2 * HOUR)
                self.assert_deleted(f"{job.directory}/chk-{number - 1}/_metadata")
                self.assertEqual(len(self.trashed_runs()), 1)

    def test_a_checkpoint_after_a_removal_does_not_extend_the_discard(self):
        for finish in self.each_collector():
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            shutil.rmtree(job.complete(1))
            job.session.call("DELETE", f"/jobs/{JOB_A}/checkpoints/1")
            self.clock.advance(wall=10)
            later = self.checkpoint(job.directory, 1)
            self.clock.advance(wall=MINUTE)
            job.complete(2)
            finish()
            self.assert_intact(later)

    def test_a_discard_without_a_time_deletes_no_checkpoint(self):
        """Older daemons have recorded such discards for all claimed checkpoints."""
        for finish in self.each_collector():
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            for number in 1, 2:
                job.session.add_checkpoint(JOB_A, Pointer(number, self.uri(self.checkpoint(job.directory, number)), True), 0, 0)
            shutil.rmtree(f"{job.directory}/chk-1")
            self.clock.advance(wall=10)
            later = self.checkpoint(job.directory, 1)
            job.cancel()
            finish()
            self.assert_intact(later)

    def test_discard_of_a_claimed_checkpoint_keeps_the_shared_files(self):
        """The claiming job has ended, so no root references the file that its retained checkpoint uses."""
        claimed, shared = self.cancelled_job()
        green = PluginJob(self, "green", JOB_B, self.cp2, subdirectory=False)
        green.register(claimed)
        retained = green.complete(2, [shared])
        green.cancel()
        self.wait(30 * DAY)
        self.assert_deleted(f"{claimed}/_metadata")
        self.assert_intact(retained)

    def test_discard_of_a_claimed_checkpoint_leaves_the_shared_files_to_a_sweep(self):
        """The daemon cannot know every job that uses the shared files of another job's directory."""
        claimed, shared = self.cancelled_job()
        self.checkpoint(f"{self.cp1}/{JOB_A}", 7)
        green = PluginJob(self, "green", JOB_B, self.cp2)
        green.register(claimed)
        green.complete(2)
        green.cancel()
        self.wait(2 * DAY)  # the grace period starts when the daemon first sees the discard
        self.wait(30 * DAY)
        self.assert_deleted(f"{claimed}/_metadata")
        self.assert_exist(shared)

    def test_discard_that_is_held_does_not_block_later_ones(self):
        claimed, _ = self.cancelled_job()
        PluginJob(self, "red", FIXED_ID, self.cp2).register(claimed, claimed=False)
        green = PluginJob(self, "green", JOB_B, self.cp1)
        green.register(claimed)
        subsumed = green.complete(2)
        green.complete(3)
        self.run_daemon_for(3 * HOUR)
        self.assert_intact(claimed)
        self.assert_deleted(f"{subsumed}/_metadata")

    def test_discard_of_the_restore_path_of_a_submitted_job(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        subsumed = job.complete(1)
        job.complete(2)
        path = self.uri(subsumed).encode()
        graph = flink_format.job_graph("green")[:-1] + b"\x74" + len(path).to_bytes(2, "big") + path
        PluginJob(self, "green", JOB_B, self.cp2, submit=False).session.call("PUT", f"/graphs/{JOB_B}", graph)
        self.run_daemon_for(2 * HOUR)
        self.assert_intact(subsumed)
        self.check(self.daemon.get("/v1/gc")["discards"] == 1, "the discard was dropped, so the checkpoint would never be deleted")

    def test_discard_of_a_checkpoint_that_the_orphan_scanner_sees(self):
        self.sandbox.reset({"orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig})
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        needed, garbage = self.complete_with_state_id(job), f"{job.directory}/chk-2"
        job.complete(3)
        self.store_job(self.kubernetes, "green", JOB_B, needed)
        self.run_daemon_for(2 * HOUR)
        self.assert_intact(needed)
        self.assert_deleted(f"{garbage}/_metadata")

    def test_discard_of_a_checkpoint_in_the_daemons_zookeeper_tree(self):
        self.sandbox.reset(door=True)
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        needed, garbage = self.complete_with_state_id(job), f"{job.directory}/chk-2"
        job.complete(3)
        self.store_job(self.zookeeper, "green", JOB_B, needed)
        self.wait(2 * HOUR)
        self.assert_intact(needed)
        self.assert_deleted(f"{garbage}/_metadata")

    def test_discard_of_a_checkpoint_from_which_a_job_is_restored_during_the_plan(self):
        self.reset(in_bucket=True)
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        subsumed = job.complete(1)
        job.complete(2)
        green = PluginJob(self, "green", JOB_B, self.cp2)
        is_planning, is_restored = threading.Event(), threading.Event()

        def hold(request):
            if request.path.endswith("chk-1/_metadata"):
                is_planning.set()
                is_restored.wait(60)

        self.daemon.run_timers(rounds=2)
        self.sandbox.bucket.server.after_request = hold
        self.clock.advance(wall=2 * HOUR, monotonic=11)

        def has_begun():
            self.clock.advance(monotonic=1)  # a timer that was set after the first advance would never fire
            return self.daemon.get("/v1/gc") and is_planning.wait(.2)

        wait_until(has_begun, 60, "the daemon to plan the discard")
        green.register(subsumed, claimed=False)
        is_restored.set()
        self.daemon.run_timers(0)
        self.assert_intact(subsumed)

    def test_sweep_after_a_job_was_restored_from_other_files(self):
        """The first sweep has cached that green references nothing of blue."""
        self.reset("clean", interval="30d")
        blue, green = PluginJob(self, "blue", JOB_A, self.cp1), PluginJob(self, "green", JOB_B, self.cp2)
        shared, garbage = blue.shared_file(), blue.shared_file()
        first = blue.complete(1, [shared, garbage])
        green.complete(1)

        def sweep():
            self.daemon.run_timers(rounds=2)
            require(self.daemon.call("POST", f"{cluster_path('blue')}/jobs/{JOB_A}/gc/run", {})[0] < 300, "the sweep was not accepted")
            self.daemon.run_timers(1)

        sweep()
        green.suspend()
        PluginJob(self, "green", JOB_B, self.cp2, submit=False).complete(2, [shared])
        self.clock.advance(wall=2 * DAY)
        blue.complete(2, deletes=first)
        sweep()
        self.assert_exist(shared)
        self.assert_deleted(garbage)

    def test_requests_are_estimated_for_the_jobs_own_directory(self):
        """The cluster has registered a local directory, and its job writes to a bucket."""
        self.reset(in_bucket=True)
        session = self.daemon.lead("orders", f"file:{self.cp2}", self.uri(self.storage.ha_directory), "first")
        session.call("PUT", f"/graphs/{JOB_A}", flink_format.job_graph("orders"))
        session.add_checkpoint(JOB_A, Pointer(1, self.uri(self.checkpoint(f"{self.cp1}/{JOB_A}", 1)), True), self.clock.now_ms(), self.clock.now_ms())
        self.daemon.run_timers(rounds=2)
        self.check(self.daemon.get("/v1/gc")["requests_expected"] > 0, "the job is scheduled with the cluster's directory")

    def test_ended_application_is_swept(self):
        """The cluster deletes the job's result too, so the sweep waits for a day."""
        self.reset("clean", interval="30d")
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        garbage = job.shared_file()
        retained = job.complete(1)
        self.run_daemon_for(10 * MINUTE)
        job.cancel(delete_cluster=True)
        self.run_daemon_for(25 * HOUR)
        self.assert_deleted(garbage)
        self.assert_intact(retained)

    def test_ended_job_is_never_swept(self):
        """The job's last discard is finished before its sweep is due."""
        self.sandbox.reset({"gc.policy": "clean", "gc.interval": "30d", "gc.min-age": "3h"})  # no periodic sweep
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        garbage = job.shared_file()
        retained = job.complete(2, deletes=job.complete(1), reports=False)
        self.run_daemon_for(40 * MINUTE)
        job.cancel()
        self.run_daemon_for(16 * HOUR)
        self.assert_deleted(garbage)
        self.assert_intact(retained)

    def test_pin_during_a_run_in_a_bucket(self):
        """Another user pins the checkpoint just after the run has first read the pins. The pin is refused or honored."""
        self.reset(in_bucket=True)
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        subsumed = job.complete(1)
        job.complete(2)
        pins = []

        def pin(request):
            if "/pins" in request.path + request.query.get("prefix", ""):
                self.sandbox.bucket.server.after_request = None
                pins.append(self.attempt("checkpoints", "pin", self.uri(subsumed), *self.sandbox.uninformed, user="bob"))

        self.sandbox.bucket.server.after_request = pin
        self.holdfast("gc", "run", "orders", JOB_A, "--delete")
        require(pins, self.explain("the run did not read the pins"))
        if pins[0].code == 0:
            self.assert_intact(subsumed)

    def test_pin_during_a_discard_that_the_daemon_may_not_announce(self):
        self.reset(in_bucket=True)
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        subsumed = job.complete(1)
        job.complete(2)
        job.cancel()
        server, pins, denied = self.sandbox.bucket.server, [], []

        def deny(request):
            if request.method == "PUT":
                denied.append(request)
                return ACCESS_DENIED
            return None

        def pin(request):
            if len(denied) > 1 and "/pins" in request.path + request.query.get("prefix", ""):
                server.before_request = server.after_request = None
                pins.append(self.attempt("checkpoints", "pin", self.uri(subsumed), "--ended", user="bob"))

        server.before_request, server.after_request = deny, pin
        self.run_daemon_for(2 * HOUR)
        require(pins and not os.path.exists(f"{subsumed}/_metadata"), self.explain("the pin did not race with the discard"))
        self.assertEqual(pins[0].code, 8, self.explain("the pin was reported as effective"))
