"""Evidence on the storage keeps files, whichever HA sources a command names."""
import glob
import itertools
import json
import os
import re
import shutil

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import GRAPH, Pointer
from tests.deletion.sandbox import CRON
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob, Scenario
from tests.lib import messages
from tests.lib.failure import require
from tests.lib.fake_s3 import ACCESS_DENIED
from tests.lib.loopback_http import Response

CONFLICT, UNAVAILABLE = 5, 8
JOB_C = "c" * 32
MONTH = ("--older-than", "30d")
SAVEPOINT = "savepoint-aaaaaa-000000000001"


class Evidence(Scenario):
    @property
    def deep(self):
        """On a file system, a search that starts in this checkpoint directory does not reach cp1 and cp2."""
        return f"{self.storage.root}/teams/a/checkpoints"

    @property
    def daemon_options(self):
        return "--endpoint", f"http://127.0.0.1:{self.sandbox.replicas.ports[0]}"

    def lender(self, directory):
        """An ended job with a checkpoint that no longer references the returned file."""
        lent = self.state_file(f"{directory}/{JOB_A}/shared")
        self.checkpoint(f"{directory}/{JOB_A}", 1)
        return lent

    def sweep(self, directory, *options):
        self.clock.advance(wall=2 * DAY)
        return self.attempt("gc", "run", "--job-folder", self.uri(f"{directory}/{JOB_A}"), "--ended", *options, user=CRON)

    def retain(self, directory, *options):
        self.clock.advance(wall=40 * DAY)
        return self.attempt("gc", "run", "--folder", self.uri(directory), *MONTH, *options, user=CRON)


class WideRead(Evidence):
    def test_a_checkpoint_in_another_directory_keeps_its_files(self):
        for storage in ({}, {"in_bucket": True}, {"in_hdfs": True}):
            self.sandbox.reset({}, **storage)
            lent, garbage = self.lender(self.cp1), self.state_file(f"{self.cp1}/{JOB_A}/shared")
            green = self.checkpoint(f"{self.cp2}/green/{JOB_B}", 3, [lent])
            self.sweep(self.cp1, "--delete")
            self.assert_intact(green)
            self.assert_deleted(garbage)

    def test_a_retention_reads_outside_its_directory(self):
        lent = self.lender(self.cp1)
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
        self.assertIn(f"{messages.SEARCH_EXTENT}{self.storage.root}\n", self.retain(self.cp1, "--no-ha").output)
        self.assert_intact(green)
        self.assert_deleted(f"{self.cp1}/{JOB_A}/chk-1")

    def test_a_retention_has_the_extent_of_a_purge_at_any_depth_of_its_jobs(self):
        lent = self.lender(f"{self.cp1}/blue")
        green = self.checkpoint(f"{self.cp2}/green/{JOB_B}", 3, [lent])
        self.assertIn(f"{messages.SEARCH_EXTENT}{self.storage.root}\n", self.retain(self.cp1, "--no-ha", "--delete").output)
        self.assert_intact(green)
        self.assert_deleted(f"{self.cp1}/blue/{JOB_A}/chk-1")

    def test_the_surroundings_of_the_changelog_are_searched(self):
        changelog = f"{self.storage.root}/changelog/{JOB_A}"
        used, garbage = (self.state_file(f"{changelog}/dstl") for _ in range(2))
        namesake = self.checkpoint(f"{self.cp1}/{JOB_A}", 3, [used])
        self.checkpoint(f"{self.deep}/{JOB_A}", 1)
        self.clock.advance(wall=30 * DAY)
        self.sweep(self.deep, "--changelog-folder", changelog)
        self.assert_intact(namesake)
        self.assert_deleted(garbage)

    def test_a_bucket_is_searched_up_to_its_root(self):
        self.reset(in_bucket=True)
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [self.lender(self.deep)])
        self.sweep(self.deep)
        self.assert_intact(green)

    def test_the_number_of_directories_does_not_end_the_search(self):
        green = self.checkpoint(f"{self.cp2}/far/below/{JOB_B}", 3, [self.lender(self.cp1)])
        for number in range(10_001):
            os.mkdir(f"{self.cp2}/partition={number}")
        self.sweep(self.cp1)
        self.assert_intact(green)

    def test_a_run_for_a_whole_tree_records_the_root(self):
        self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
        self.retain(self.storage.root, "--no-ha")
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [self.lender(self.deep)])
        self.sweep(self.deep)
        self.assert_intact(green)

    def test_a_registered_directory_is_searched(self):
        PluginJob(self, "other", JOB_C, self.cp2, submit=False)
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [self.lender(self.deep)])
        self.sweep(self.deep, *self.daemon_options)
        self.assert_intact(green)

    def test_a_storage_root_of_the_context_is_searched(self):
        require(self.attempt("context", "set", "prod", "--storage", self.storage.root, "--no-ha", user=CRON).code == 0, self.explain("no context"))
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [self.lender(self.deep)])
        self.sweep(self.deep)
        self.assert_intact(green)

    def test_a_pin_leaves_a_note_in_the_directory_that_it_references(self):
        for command in (self.sweep, lambda directory: self.retain(f"{self.storage.root}/teams", "--no-ha")):
            self.reset()
            green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [self.lender(self.deep)])
            self.prepare("checkpoints", "pin", green, "--ended")
            command(self.deep)
            self.assert_intact(green)

    def test_a_failure_elsewhere_in_a_bucket_keeps_shared_files_unless_it_is_a_denial(self):
        for code, is_kept in (("RequestTimeTooSkewed", True), ("AccessDenied", False)):
            refusal = Response(403, f"<Error><Code>{code}</Code></Error>".encode())
            self.reset(in_bucket=True)
            lent = self.lender(self.cp1)
            self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
            self.sandbox.bucket.server.before_request = lambda request, refusal=refusal: refusal if f"/cp2/{JOB_B}/chk-3/_metadata" in request.path else None
            result = self.sweep(self.cp1)
            self.check(os.path.exists(lent) == is_kept and (result.code == UNAVAILABLE) == is_kept, f"wrong outcome after {code}")

    def test_a_purge_keeps_what_a_checkpoint_elsewhere_references(self):
        lent = self.lender(self.cp1)
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
        with self.storage.hidden(self.cp2):
            run = self.undo_id(self.sweep(self.cp1))
        for directory in (self.cp1, self.storage.root):
            self.check(self.attempt("gc", "purge", "--folder", directory, "--older-than", "0s", user=CRON).code == CONFLICT, "the purge was not refused")
        self.attempt("undo", run, "--folder", self.cp1)
        self.assert_intact(green)

    def test_a_purge_reads_the_checkpoints_of_its_own_directory(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [self.state_file(f"{self.cp1}/{JOB_A}/shared")])
        self.clock.advance(wall=2 * DAY)
        first = self.undo_id(self.prepare("checkpoints", "delete", checkpoint, "--ended"))
        self.clock.advance(wall=HOUR)
        second = self.undo_id(self.prepare("gc", "run", "--job-folder", f"{self.cp1}/{JOB_A}", "--ended"))
        self.attempt("undo", first)
        self.holdfast("gc", "purge", "--folder", self.cp1, "--older-than", "0s")
        self.attempt("undo", second)
        self.assert_intact(checkpoint)

    def test_the_mirror_keeps_the_files_of_a_cancelled_claimant(self):
        self.sandbox.reset({"mirror.target": f"file://{self.storage.root}/mirror", "mirror.clusters": "default/blue"})
        blue = PluginJob(self, "blue", JOB_A, self.cp1)
        blue.complete(1, [blue.shared_file()])
        self.wait(60)
        point = next(path[:-10] for path in self.storage.snapshot() if "/point-" in path and path.endswith("/_metadata"))
        green, now = PluginJob(self, "green", JOB_B, self.cp2), self.clock.now_ms()
        green.session.add_checkpoint(JOB_B, Pointer(1, self.uri(point), True), now, now, 2)
        retained = self.checkpoint(green.directory, 2, self.storage.checkpoint_files(point)[2:])
        green.session.add_checkpoint(JOB_B, Pointer(2, self.uri(retained), True), now, now, 2)
        green.cancel()
        for number in range(2, 7):
            self.wait(60)
            blue.complete(number, [blue.shared_file()])
        self.wait(60)
        require(not os.path.exists(point + "/_metadata"), "the restore point has not expired")
        self.assert_intact(retained)


class Claims(Evidence):
    def claimed_on_kubernetes(self, directory, ends):
        """Blue's JobManager does not finish the deletion of chk-1, and the job moves to Kubernetes HA from chk-2."""
        blue = PluginJob(self, "blue", JOB_A, directory)
        shared = blue.shared_file()
        self.wait(3 * HOUR)
        blue.complete(1, [shared])
        claimed = blue.complete(2, [shared])
        ends(blue)
        self.store_job(self.kubernetes, "green", JOB_B, newest := self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [shared]), claims=claimed)
        shutil.rmtree(claimed)
        return newest

    def test_the_daemon_keeps_the_files_of_a_claimant_on_another_ha_service(self):
        for policy, in_bucket, directory in (("report", False, self.cp1), ("report", True, self.cp1), ("clean", False, self.cp1), ("clean", False, self.deep)):
            self.reset(policy, in_bucket, interval="1h")
            newest = self.claimed_on_kubernetes(directory, PluginJob.cancel)
            self.wait(2 * DAY)
            self.run_daemon_for(2 * HOUR)
            self.assert_deleted(f"{directory}/{JOB_A}/chk-1")
            self.assert_intact(newest)

    def test_a_discard_of_an_ended_job_leaves_shared_files_to_a_sweep(self):
        job = PluginJob(self, "blue", JOB_A, self.cp1)
        discarded = job.complete(1, [shared := job.shared_file()])
        job.complete_later(2)
        job.cancel()
        self.wait(DAY)
        self.assert_deleted(discarded)
        self.assert_exist(shared)
        self.sweep(self.cp1)
        self.assert_deleted(shared)

    def test_a_vanished_last_checkpoint_keeps_shared_files_until_they_are_released(self):
        for command in (self.sweep, lambda directory, *options: self.retain(directory, "--no-ha", *options)):
            self.reset()
            shared, aborted = self.state_file(f"{self.cp1}/{JOB_A}/shared"), self.state_file(f"{self.cp1}/{JOB_A}/chk-2")
            self.check("--unclaimed" in command(self.cp1).output, "the output names no remedy")
            self.assert_exist(shared)
            self.assert_deleted(aborted)
            command(self.cp1, "--unclaimed")
            self.assert_deleted(shared)

    def test_files_after_the_remaining_checkpoint_show_a_claim_outside_the_search(self):
        def daemon(_directory):
            self.wait(2 * DAY)
            self.run_daemon_for(2 * HOUR)

        def by_name(_directory):
            self.clock.advance(wall=2 * DAY)
            self.prepare("gc", "run", "blue", JOB_A)

        for command in (daemon, by_name, lambda directory: self.retain(directory, "--no-ha", "--keep", "1")):
            self.reset("clean", interval="1h")
            blue = PluginJob(self, "blue", JOB_A, self.deep)
            garbage, materialized = blue.shared_file(), self.state_file(f"{blue.directory}/taskowned")
            self.wait(HOUR)
            self.checkpoint(blue.directory, 1)
            self.wait(60)
            lent = [blue.shared_file(), materialized]
            claimed = blue.complete(2, lent)
            self.daemon.run_timers(rounds=2)  # the daemon schedules the job's sweeps
            blue.cancel()
            self.daemon.run_timers(rounds=2)  # the daemon removes the job's submission record
            green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, lent)
            shutil.rmtree(claimed)
            command(self.deep)
            self.assert_intact(green)
            self.assert_deleted(garbage)
        self.sweep(self.deep, "--unclaimed")
        self.assert_deleted(*lent)

    def test_a_trial_without_a_claim_does_not_explain_a_vanished_checkpoint(self):
        claimed = self.checkpoint(f"{self.deep}/{JOB_A}", 2, [lent := self.state_file(f"{self.deep}/{JOB_A}/shared")])
        trial = PluginJob(self, "trial", JOB_C, self.deep)
        trial.register(claimed, claimed=False)
        trial.complete(3)
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
        shutil.rmtree(claimed)
        self.sweep(self.deep, "--endpoint", f"http://127.0.0.1:{self.sandbox.replicas.ports[0]}")
        self.assert_intact(green)

    def test_the_deletion_of_the_newest_checkpoint_releases_its_files(self):
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.clock.advance(wall=HOUR)
        newest = self.checkpoint(f"{self.cp1}/{JOB_A}", 2, [shared := self.state_file(f"{self.cp1}/{JOB_A}/shared")])
        self.prepare("checkpoints", "delete", newest, "--ended")
        self.retain(self.cp1, "--no-ha", "--keep", "1")
        self.assert_deleted(shared)

    def test_the_rest_is_garbage_once_the_claimant_is_found(self):
        for command in (self.sweep, lambda directory: self.retain(directory, "--no-ha")):
            self.reset()
            lent, garbage = (self.state_file(f"{self.cp1}/{JOB_A}/shared") for _ in range(2))
            green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
            command(self.cp1)
            self.assert_intact(green)
            self.assert_deleted(garbage)

    def test_only_the_deletion_of_the_last_checkpoint_releases_shared_files(self):
        shared = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        older, claimed = (self.checkpoint(f"{self.cp1}/{JOB_A}", number, [shared]) for number in (1, 2))
        self.clock.advance(wall=HOUR)
        self.prepare("checkpoints", "delete", older)
        shutil.rmtree(claimed)
        self.sweep(self.cp1)
        self.assert_exist(shared)

    def test_a_shared_search_is_repeated_after_a_claim(self):
        """The second job's sweep begins after its checkpoint was claimed, and after the first job's search."""
        self.reset(in_bucket=True)
        self.lender(self.cp1)
        lent = self.state_file(f"{self.cp1}/{JOB_C}/shared")
        self.clock.advance(wall=2 * DAY)
        self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
        claimed = self.checkpoint(f"{self.cp1}/{JOB_C}", 2, [lent])
        self.clock.advance(wall=2 * DAY)

        def claim():
            self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
            shutil.rmtree(claimed)

        prefixes = []

        def follows_the_search(request):
            prefixes.append(request.query.get("prefix", "" if "delimiter" in request.query else None))
            return prefixes[-1] == f"cp1/{JOB_C}/" and "" in prefixes  # the search lists the root of the bucket

        output = self.during_bucket_request(follows_the_search, claim,
                                            "gc", "plan", "--folder", self.uri(self.cp1), "--ended", "-o", "json").output
        jobs = json.JSONDecoder().raw_decode(output, output.index("{\n"))[0]["jobs"]
        self.assertEqual({job["job"]: job["delete"]["files"] for job in jobs}, {JOB_A: 1, JOB_C: 0}, self.explain("wrong plan"))


class Operators(Evidence):
    def test_one_prune_purges_the_trash_and_moves_more_files(self):
        for storage in {}, {"in_bucket": True}, {"in_hdfs": True}:
            for spell in (self.uri,) if storage else (self.uri, str):
                self.sandbox.reset({}, **storage)
                for job in JOB_A, JOB_B, JOB_C:
                    expired = self.checkpoint(f"{self.deep}/{job}", 1)
                    self.storage.snapshot()  # gives the last plan its simulated time
                    self.clock.advance(wall=40 * DAY)
                    state = f"{self.sandbox.work}/state/{job}"  # a local copy of a plan does not age with the simulated clock
                    self.check(self.attempt("prune", spell(self.deep), *MONTH, "--no-ha", "--yes", "--state-dir", state).code == 0, "the prune failed")
                    self.assert_deleted(f"{expired}/_metadata")
                self.assertEqual(sum(path.endswith("/_metadata") for path in self.storage.snapshot()), 1, self.explain("old trash remains"))

    def test_a_cluster_with_the_same_id_on_an_unnamed_service_keeps_its_ha_files(self):
        stopped = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.store_job(self.zookeeper, "orders", JOB_A, stopped)
        jar = self.jar("orders", f"job_{JOB_A}")
        self.store_job(self.kubernetes, "orders", JOB_B, self.checkpoint(f"{self.cp2}/{JOB_B}", 1))
        sweep = "gc", "run", "--ha-folder", self.storage.ha_directory, "--kubernetes", "-A", "--apply"
        for command in [("prune", self.storage.root, *MONTH, "--kubernetes", "-A", "--yes")] * 2 + [sweep]:
            self.clock.advance(wall=40 * DAY)
            output = self.prepare(*command).output
            self.assert_exist(jar)
            self.assert_intact(stopped)
        self.assertIn("--sole", output)
        self.prepare(*sweep, "--sole")
        self.assert_deleted(jar)

    def test_recover_explains_a_directory_with_an_ha_service(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.assertIn("omit the options", self.attempt("recover", self.cp1, *self.kubernetes.options).output)
        self.assertIn(checkpoint, self.prepare("recover", self.cp1).output)

    def test_also_follows_symbolic_links(self):
        linked, of_linked_job = (self.checkpoint(f"{self.cp1}/{job}", 1) for job in (JOB_A, JOB_B))
        kept = f"{self.sandbox.work}/kept"
        self.checkpoint(f"{kept}/{JOB_C}", 1)
        os.symlink(linked, f"{kept}/before-upgrade")
        os.symlink(os.path.dirname(of_linked_job), f"{kept}/job")
        os.symlink(f"{linked}/_metadata", f"{kept}/file")
        self.check(self.retain(self.cp1, "--no-ha", "--also", kept).code == 0, "the run failed")
        self.assert_intact(linked)
        self.assert_intact(of_linked_job)

    def test_an_age_that_may_mean_months_is_rejected(self):
        for command in ("gc", "run", "--no-ha", "--savepoints-older-than"), ("gc", "purge", "--older-than"):
            result = self.attempt(*command, "6M", "--folder", self.cp1)
            self.check(result.code == 2 and "180d" in result.output, "6M was accepted")


class Notes(Evidence):
    """The lender retains an earlier checkpoint, so only the claimant's checkpoint shows the claim."""

    def claim(self, directory):
        lent = self.lender(directory)
        self.clock.advance(wall=HOUR)
        self.checkpoint(f"{directory}/{JOB_A}", 2)
        return self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])

    def test_a_claim_that_one_run_has_seen_binds_later_runs(self):
        for first in (lambda green: self.sweep(self.deep, "--storage", self.cp2), lambda green: self.sweep(self.deep, "--also", green),
                      lambda green: self.sweep(self.deep, *self.zookeeper.options, "--apply"),
                      lambda green: self.attempt("gc", "run", "--folder", self.deep, "--no-ha", "--storage", self.cp2, user=CRON),
                      lambda green: self.retain(f"{self.storage.root}/teams", "--no-ha", "--storage", self.cp2)):
            self.reset()
            self.store_job(self.zookeeper, "green", JOB_B, green := self.claim(self.deep))
            self.clock.advance(wall=2 * DAY)
            require(first(green).code == 0, self.explain("the first run failed"))
            garbage = self.state_file(f"{self.deep}/{JOB_A}/shared")
            self.sweep(self.deep, "--unclaimed")
            self.assert_intact(green)
            self.assert_deleted(garbage)

    def test_a_run_in_the_claimants_directory_leaves_a_note_with_the_lender(self):
        for scope in ("--job-folder", f"{self.cp2}/{JOB_B}", "--ended"), ("--folder", self.cp2, "--no-ha"):
            self.reset()
            green = self.claim(self.deep)
            os.mkdir(f"{self.deep}/.holdfast")
            self.clock.advance(wall=2 * DAY)
            self.prepare("gc", "run", *scope, "--dry-run")
            self.assert_deleted(f"{self.deep}/.holdfast/borrowers")
            self.prepare("gc", "run", *scope)
            self.sweep(self.deep)
            self.assert_intact(green)

    def test_a_plan_leaves_no_note(self):
        self.claim(self.deep)
        self.sweep(self.deep, "--storage", self.cp2, "--dry-run")
        self.retain(self.deep, "--no-ha", "--storage", self.cp2, "--dry-run")
        self.assert_deleted(f"{self.deep}/.holdfast/borrowers")

    def test_a_confined_team_keeps_only_the_files_of_a_noted_claim(self):
        self.reset(in_bucket=True)
        green = self.claim(self.cp1)
        self.sweep(self.cp1)
        garbage, expired = self.state_file(f"{self.cp1}/{JOB_C}/shared"), self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
        denial = Response(403, b"<Error><Code>AccessDenied</Code></Error>")
        self.sandbox.bucket.server.before_request = lambda request: denial if "prefix" in request.query and not request.query["prefix"].startswith("cp1/") else None
        for result in (self.sweep(self.cp1), self.retain(self.cp1, "--no-ha")):
            self.check(result.code == UNAVAILABLE and f"cp1/.holdfast/borrowers/{JOB_A}." in result.output, "the note is not named")
        self.assert_intact(green)
        self.assert_exist(f"{self.cp1}/{JOB_A}/chk-2/_metadata")
        self.assert_deleted(garbage, expired)

    def test_a_noted_claimant_that_is_not_mounted_keeps_the_files_until_it_is_deleted(self):
        green = self.claim(self.deep)
        lent = self.storage.checkpoint_files(green)[-1]
        self.sweep(self.deep, "--storage", self.cp2)
        with self.storage.hidden(self.cp2):
            self.assertEqual(self.sweep(self.deep).code, UNAVAILABLE)
        self.assert_intact(green)
        self.checkpoint(f"{self.cp2}/{JOB_C}", 1)
        shutil.rmtree(f"{self.cp2}/{JOB_B}")
        self.sweep(self.deep)
        self.assert_deleted(lent)

    def test_a_note_without_a_job_id_is_followed(self):
        green = self.claim(self.deep)
        self.storage.write(f"{self.deep}/.holdfast/borrowers/{'1' * 32}", f"{self.cp2}/{JOB_B}".encode())
        self.sweep(self.deep)
        self.assert_intact(green)

    def test_an_import_leaves_notes_for_its_checkpoints_and_their_files(self):
        far = f"{self.storage.root}/teams2/b/checkpoints"
        lent = self.lender(self.deep)
        self.store_job(self.kubernetes, "green", JOB_B, green := self.checkpoint(f"{far}/{JOB_B}", 3, [lent]))
        self.prepare("import", "--from", self.kubernetes.location, "--to", self.zookeeper.location, "--cluster-id", "green", "--move")
        self.sweep(self.deep, "--unclaimed")
        self.check("cluster green" in self.retain(far, *self.kubernetes.options, "--apply").output, "the cluster is not named")
        self.assert_intact(green)

    def test_an_import_leaves_a_note_for_a_checkpoint_that_becomes_a_restore_path(self):
        job = PluginJob(self, "green", JOB_B, self.deep)
        green = job.complete(3)
        job.suspend()
        self.prepare("import", "--from", "holdfast", "--to", self.zookeeper.location, "--cluster-id", "green", "--storage-dir", self.uri(self.storage.ha_directory), "--move")
        self.retain(self.deep, "--no-ha")
        self.assert_intact(green)

    def move_new_job(self, start, to):
        self.kubernetes.add("green", JOB_B, GRAPH, flink_format.job_graph("green", claims=self.uri(start)), "0" * 12)
        self.prepare("import", "--from", "kubernetes", "--to", to, "--cluster-id", "green", "--move")

    def retain_on_kubernetes(self, *options):
        return self.retain(self.deep, "--savepoints-older-than", "30d", *self.kubernetes.options, "--apply", *options)

    def test_an_import_leaves_a_note_for_a_restore_path_that_only_the_daemon_knows(self):
        for in_bucket, below, name, suffix in (False, f"/{JOB_A}", "chk-3", ""), (True, f"/{JOB_A}", "chk-3", "/_metadata"), (False, "", SAVEPOINT, "/"), (True, f"/{JOB_A}", SAVEPOINT, ""):
            self.reset(in_bucket=in_bucket)
            start = self.checkpoint(self.deep + below, 3, name=name)
            unused = self.checkpoint(f"{self.deep}/{JOB_C}", 1), self.checkpoint(self.deep, 1, name=SAVEPOINT.replace("a-", "c-"))
            self.move_new_job(start + suffix, "holdfast")
            result = self.retain_on_kubernetes()
            self.assert_intact(start)
            self.check(result.code == UNAVAILABLE and "/.holdfast/borrowers/" in result.output, "the note is not named")
            self.assert_deleted(*(f"{each}/_metadata" for each in unused))
            self.check(self.retain_on_kubernetes(*self.daemon_options).code == 0, "the daemon does not satisfy the note")
            self.assert_intact(start)

    def test_the_notes_of_an_import_outlast_the_claimed_checkpoint(self):
        far = f"{self.storage.root}/teams2/b/checkpoints/{JOB_C}"
        for home, to_holdfast in (f"{self.deep}/{JOB_A}", True), (far, True), (far, False):
            self.reset()
            self.checkpoint(f"{self.deep}/{JOB_A}", 2, [lent := self.state_file(f"{self.deep}/{JOB_A}/shared")])
            self.move_new_job(start := self.checkpoint(home, 3, [lent]), "holdfast" if to_holdfast else self.zookeeper.location)
            green = self.checkpoint(f"{self.cp2}/{JOB_B}", 4, [lent])
            if not to_holdfast:
                self.zookeeper.add("green", JOB_B, 4, flink_format.completed_checkpoint(4, self.uri(green), self.clock.now_ms(), True, files=[self.uri(lent)]), "1" * 12)
            shutil.rmtree(start)
            self.retain_on_kubernetes()
            self.assert_intact(green)

    def test_the_note_of_a_daemon_outlasts_the_metadata_of_a_claimed_savepoint(self):
        lent = self.state_file(f"{self.deep}/{SAVEPOINT}")
        self.move_new_job(start := self.checkpoint(self.deep, 3, [lent], name=SAVEPOINT), "holdfast")
        os.unlink(f"{start}/_metadata")
        self.retain_on_kubernetes()
        self.assert_exist(lent)

    def test_the_note_of_a_daemon_outweighs_the_end_of_the_lender(self):
        self.move_new_job(start := self.checkpoint(f"{self.deep}/{JOB_A}", 3), "holdfast")
        self.clock.advance(wall=2 * DAY)
        deletion = self.attempt("checkpoints", "delete", start, "--ended", user=CRON)
        self.check(deletion.code == UNAVAILABLE, "the deletion was not refused")
        self.assert_intact(start)

    def test_the_ha_files_of_another_job_outweigh_the_end_of_the_lender(self):
        for in_bucket, has_started, is_mounted in (False, False, True), (True, False, True), (False, True, True), (False, False, False):
            with self.subTest(in_bucket=in_bucket, has_started=has_started, is_mounted=is_mounted):
                self.reset(in_bucket=in_bucket)
                older, start = (self.checkpoint(f"{self.deep}/{JOB_A}", number) for number in (2, 3))
                if has_started:
                    self.kubernetes.add("green", JOB_B, 3, flink_format.completed_checkpoint(3, self.uri(start), self.clock.now_ms(), True), "1" * 12)
                self.move_new_job(start, self.zookeeper.location)
                if not is_mounted:
                    shutil.rmtree(self.storage.ha_directory)
                    for note in glob.glob(f"{self.deep}/.holdfast/borrowers/*"):
                        self.storage.write(note, b"/not/mounted/ha/green")
                self.clock.advance(wall=2 * DAY)
                codes = [self.attempt("checkpoints", "delete", self.uri(each), "--ended", user=CRON).code for each in (older, start)]
                self.assert_intact(start)
                self.assertEqual(codes, [0, CONFLICT] if is_mounted else [UNAVAILABLE] * 2, self.explain(""))

    def test_the_ha_files_of_another_job_keep_an_old_checkpoint_of_a_running_job(self):
        start = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.clock.advance(wall=2 * DAY)
        PluginJob(self, "blue", JOB_A, self.cp1).complete(5)
        self.move_new_job(start, self.zookeeper.location)
        self.check(self.attempt("checkpoints", "delete", start).code == CONFLICT, "the deletion was not refused")
        self.assert_intact(start)

    def test_the_retained_checkpoint_of_another_job_outweighs_the_end_of_the_lender(self):
        for job, is_moved, code in (JOB_B, False, CONFLICT), ("", True, CONFLICT), (JOB_A, False, 0):
            self.reset()
            start = self.checkpoint(f"{self.cp1}/{JOB_A}", 3)
            self.kubernetes.add("green", job or JOB_B, GRAPH, flink_format.job_graph("green"), "0" * 12)
            self.kubernetes.add("green", job or JOB_B, 3, flink_format.completed_checkpoint(3, self.uri(start), self.clock.now_ms(), True, files=[], job=job), "1" * 12)
            if is_moved:  # only the path of the checkpoint object shows the job
                self.prepare("import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "green", "--move")
            self.clock.advance(wall=2 * DAY)
            result = self.attempt("checkpoints", "delete", start, "--ended", user=CRON)
            self.assertEqual((result.code, os.path.exists(f"{start}/_metadata")), (code, code != 0), self.explain(""))

    def test_a_move_that_cannot_leave_a_note_is_announced_and_refused(self):
        point = f"{self.storage.root}/mirror/mirror-{JOB_A}-{'1' * 16}/point-3"
        for start in f"file:/not/mounted/{JOB_A}/chk-3", f"file:/not/mounted/{SAVEPOINT}", f"hdfs://unconfigured/flink/{JOB_A}/chk-3", f"file:{point}", f"file:/not{point}":
            with self.subTest(start):
                self.reset()
                self.checkpoint(os.path.dirname(point), 3, name="point-3")
                self.kubernetes.add("green", JOB_B, GRAPH, flink_format.job_graph("green", claims=start), "0" * 12)
                move = "import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "green", "--move"
                planned, moved = self.attempt(*move, "--dry-run"), self.attempt(*move)
                self.assertEqual((planned.code, "holdfast undo" in moved.output), (UNAVAILABLE, False), self.explain(""))
                self.check(moved.code == UNAVAILABLE and "add --allow-missing-notes" in moved.output, "the move hides the missing note")
                self.assertIn("--allow-missing-notes", planned.output)
                self.assertNotIn(JOB_B, self.prepare("jobs", "-A", "-o", "json").output)
                self.assertEqual(self.attempt(*move[:-1], "--dry-run").code, UNAVAILABLE)
                self.assertIn(JOB_B, self.prepare(*move[:-1], "--dry-run", "--allow-missing-notes").output)
                self.assertIn(messages.NO_NOTE, self.prepare(*move, "--allow-missing-notes").output)
                self.assertIn(JOB_B, self.prepare("jobs", "-A", "-o", "json").output)

    def test_a_dry_run_predicts_the_note_for_a_claimed_file(self):
        for is_serialized, is_rewritten, is_blocked in itertools.product((False, True), repeat=3):
            self.reset()
            lent = self.lender(self.deep)
            green = self.checkpoint(f"{self.cp1}/{JOB_B}", 3, [] if is_serialized else [lent])
            self.kubernetes.add("green", JOB_B, GRAPH, flink_format.job_graph("green"), "0" * 12)
            files = {"files": [self.uri(lent)]} if is_serialized else {}
            self.kubernetes.add("green", JOB_B, 3, flink_format.completed_checkpoint(3, self.uri(green), self.clock.now_ms(), True, **files), "1" * 12)
            copy = ["import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "green"]
            blocked, other = self.deep, self.cp2
            if is_rewritten:
                shutil.copytree(self.deep, self.cp2, dirs_exist_ok=True)
                shutil.copytree(self.cp1, f"{self.storage.root}/cp3")
                copy += "--rewrite", f"{self.uri(self.deep)}={self.uri(self.cp2)}", "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.storage.root)}/cp3"
                blocked, other = other, blocked
            self.storage.write(f"{blocked if is_blocked else other}/.holdfast/borrowers", b"")
            before = self.storage.snapshot()
            planned = self.attempt(*copy, "--dry-run")
            self.assertEqual(self.storage.snapshot(), before)
            self.assertEqual([planned.code, self.attempt(*copy).code], [UNAVAILABLE if is_blocked else 0] * 2, self.explain(""))

    def test_a_dry_run_cannot_check_the_permission_for_a_note_in_a_bucket(self):
        self.reset(in_bucket=True)
        self.store_job(self.kubernetes, "green", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 3))
        copy = "import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "green"
        unchecked = "not checked: the permission to write a note"
        for options in (), ("--move",), ("-o", "json"):
            self.assertIn(unchecked, self.prepare(*copy, *options, "--dry-run").output)
        self.assertNotIn(unchecked, self.prepare(*copy).output)
        self.assertNotIn(unchecked, self.prepare(*copy, "--dry-run").output)

    def test_a_dry_run_of_a_move_predicts_the_missing_note_of_an_earlier_import(self):
        next(self.each_import_without_a_note())
        move = ("import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "green", "--move", "--with-files",
                "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}")
        self.assertEqual([self.attempt(*move, "--dry-run").code, self.attempt(*move).code], [UNAVAILABLE] * 2, self.explain(""))
        os.remove(f"{self.cp1}/.holdfast/borrowers")
        self.assertEqual([self.attempt(*move, "--dry-run").code, self.attempt(*move).code], [0, 0], self.explain(""))

    def test_the_note_of_a_move_stops_a_retention_that_is_confined_to_the_checkpoints(self):
        for to, name, is_new in (self.zookeeper.location, f"{JOB_A}/chk-3", False), ("holdfast", f"{JOB_A}/chk-3", False), (self.zookeeper.location, SAVEPOINT, True):
            self.reset(in_bucket=True)
            start = self.checkpoint(os.path.dirname(f"{self.deep}/{name}"), 3, name=os.path.basename(name))
            if is_new:
                self.move_new_job(start, to)
            else:
                self.store_job(self.kubernetes, "green", JOB_A, start)
                self.prepare("import", "--from", "kubernetes", "--to", to, "--cluster-id", "green", "--move")
            self.sandbox.bucket.server.before_request = lambda request: None if "teams/a/" in f"{request.path}{request.query}" or "delete" in request.query else ACCESS_DENIED
            result = self.retain_on_kubernetes()
            self.check(result.code == UNAVAILABLE and "/.holdfast/borrowers/" in result.output, "no note stopped the retention")
            self.assert_intact(start)
            self.sandbox.bucket.server.before_request = None

    def test_a_move_on_a_scheme_without_a_driver_is_refused(self):
        self.kubernetes.add("green", JOB_B, GRAPH, flink_format.job_graph("green", claims=f"ceph://bucket/{JOB_A}/chk-3"), "0" * 12)
        move = "import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "green", "--move"
        for result in self.attempt(*move, "--dry-run"), self.attempt(*move):
            self.check(result.code == UNAVAILABLE and "s3.schemes" in result.output, "the move was not refused")
        self.assertIn(messages.NO_NOTE, self.prepare(*move, "--allow-missing-notes").output)

    def test_the_note_of_a_move_stops_a_retention_that_has_mounted_only_the_checkpoints(self):
        for to, has_mount_point in (self.zookeeper.location, False), ("holdfast", False), ("holdfast", True):
            self.reset()
            start = self.checkpoint(f"{self.cp1}/{JOB_A}", 3)
            self.store_job(self.kubernetes, "green", JOB_A, start)
            self.prepare("import", "--from", "kubernetes", "--to", to, "--cluster-id", "green", "--move")
            shutil.rmtree(self.storage.ha_directory)
            if has_mount_point:
                os.mkdir(self.storage.ha_directory)
            self.assertEqual(self.retain(self.cp1, *self.kubernetes.options, "--apply").code, UNAVAILABLE)
            self.assert_intact(start)

    def each_import_without_a_note(self):
        """Yields the checkpoint, the import's result, and a command that deletes the source. A file blocks the notes."""
        for deletion in ("orphans", "clean", "green", "--no-rest"), ("orphans", "clean", "--all", "--no-rest"), ("clusters", "delete", "green"), ("jobs", "delete", "green", JOB_A):
            self.reset()
            if deletion[0] == "orphans":
                source, start = "kubernetes", self.checkpoint(f"{self.cp1}/{JOB_A}", 3)
                self.store_job(self.kubernetes, "green", JOB_A, start)
                self.prepare("orphans", "list", "--no-rest")
                self.clock.advance(wall=HOUR)
            else:
                job = PluginJob(self, "green", JOB_A, self.cp1)
                source, start = "holdfast", job.complete(3)
                job.suspend()
            self.storage.write(f"{self.cp1}/.holdfast/borrowers", b"")
            imported = self.attempt("import", "--from", source, "--to", self.zookeeper.location, "--cluster-id", "green")
            self.assertEqual(imported.code, UNAVAILABLE, self.explain(""))
            yield start, imported, deletion

    def test_a_repeated_import_writes_or_waives_its_missing_note(self):
        for waiver in (), ("--allow-missing-notes",):
            _, _, deletion = next(self.each_import_without_a_note())
            copy = "import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "green"
            repeated = self.attempt(*copy, "-o", "json")
            self.check(repeated.code == UNAVAILABLE and '"a note that protects' in repeated.output, "the JSON lacks the missing note")
            if not waiver:
                os.remove(f"{self.cp1}/.holdfast/borrowers")
            self.prepare(*copy, *waiver)
            self.assertEqual(os.path.isdir(f"{self.cp1}/.holdfast/borrowers"), not waiver)
            self.prepare(*deletion)

    def test_the_deletion_of_an_imports_source_writes_the_missing_note_first(self):
        for start, _, deletion in self.each_import_without_a_note():
            if deletion[1] == "delete":
                self.assertEqual(self.attempt(*deletion, "--state-dir", f"{self.cp2}/mistyped").code, 2, self.explain(""))
            refused = self.attempt(*deletion, "--state-dir", self.sandbox.state_directory("alice"), user="bob")
            self.assertEqual(refused.code, UNAVAILABLE, self.explain(""))
            os.remove(f"{self.cp1}/.holdfast/borrowers")
            self.prepare(*deletion)
            shutil.rmtree(self.storage.ha_directory)
            self.assertEqual(self.retain(self.cp1, *self.kubernetes.options, "--apply").code, UNAVAILABLE)
            self.assert_intact(start)

    def test_a_missing_note_is_waived_by_deleting_its_record_or_by_an_undo(self):
        for is_undone in False, True:
            for _, imported, deletion in self.each_import_without_a_note():
                [record] = set(re.findall(r"/\S+/pending-notes/[\w/-]+", self.attempt(*deletion).output))
                if is_undone:
                    self.prepare("undo", self.undo_id(imported))
                else:
                    os.remove(record)
                self.assertEqual(self.attempt(*deletion).code, 0, self.explain(""))

    def test_a_move_writes_the_missing_note_of_an_import_to_another_target(self):
        next(self.each_import_without_a_note())
        os.remove(f"{self.cp1}/.holdfast/borrowers")
        self.prepare("import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "green", "--move", "--storage-dir", self.uri(self.cp2))
        self.assertEqual(len(os.listdir(f"{self.cp1}/.holdfast/borrowers")), 2)

    def test_the_undo_of_a_move_leaves_a_note_for_the_source(self):
        start = self.checkpoint(f"{self.cp1}/{JOB_A}", 3)
        self.store_job(self.zookeeper, "green", JOB_A, start)
        moved = self.prepare("import", "--from", self.zookeeper.location, "--to", "kubernetes", "--cluster-id", "green", "--move", "--storage-dir", self.uri(self.cp2))
        shutil.rmtree(f"{self.cp1}/.holdfast/borrowers")
        self.storage.write(f"{self.cp1}/.holdfast/borrowers", b"")
        for _ in range(2):
            undone = self.attempt("undo", self.undo_id(moved))
            self.check(undone.code == UNAVAILABLE and "repeat the undo" in undone.output, "the undo hides the missing note")
        os.remove(f"{self.cp1}/.holdfast/borrowers")
        self.prepare("undo", self.undo_id(moved))
        shutil.rmtree(self.storage.ha_directory)
        self.assertEqual(self.retain(self.cp1, *self.kubernetes.options, "--apply").code, UNAVAILABLE)
        self.assert_intact(start)

    def move_whose_undo_cannot_leave_a_note(self):
        self.store_job(self.zookeeper, "green", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 3))
        moved = self.prepare("import", "--from", self.zookeeper.location, "--to", "kubernetes", "--cluster-id", "green", "--move")
        shutil.rmtree(f"{self.cp1}/.holdfast/borrowers")
        self.storage.write(f"{self.cp1}/.holdfast/borrowers", b"")
        return os.path.basename(self.undo_id(moved))

    def test_an_undo_without_its_note_is_listed_until_it_is_repeated(self):
        key = self.move_whose_undo_cannot_leave_a_note()
        for _ in range(2):
            self.assertEqual(self.attempt("undo", key).code, UNAVAILABLE)
            self.assertEqual(self.attempt("undo", "-o", "name", confirm=False).output.split(), [key])
        os.remove(f"{self.cp1}/.holdfast/borrowers")
        self.prepare("undo", key)
        self.assertEqual(self.attempt("undo", "-o", "name", confirm=False).output.split(), [])

    def test_the_dry_run_of_an_undo_predicts_its_missing_note(self):
        key = self.move_whose_undo_cannot_leave_a_note()
        self.assertEqual([self.attempt("undo", key, *options).code for options in (("--dry-run",), ()) * 2], [UNAVAILABLE] * 4, self.explain(""))
        os.remove(f"{self.cp1}/.holdfast/borrowers")
        self.prepare("undo", key, "--dry-run")
        self.assert_deleted(f"{self.cp1}/.holdfast/borrowers")

    def test_a_sweep_notes_a_claim_for_a_host_that_mounts_only_the_lender(self):
        lent = self.lender(self.cp1)
        self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
        self.prepare("gc", "run", "--job-folder", self.uri(f"{self.cp2}/{JOB_B}"), "--ended")
        shutil.rmtree(self.cp2)
        self.sweep(self.cp1, "--unclaimed")
        self.assert_exist(lent)

    def test_the_note_of_a_move_releases_the_checkpoints_when_the_only_cluster_has_ended(self):
        start = self.checkpoint(f"{self.cp1}/{JOB_A}", 3)
        self.store_job(self.kubernetes, "green", JOB_A, start)
        self.prepare("import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "green", "--move")
        shutil.rmtree(f"{self.storage.ha_directory}/green")
        self.assertEqual(self.retain(self.cp1, *self.kubernetes.options, "--apply").code, 0, self.explain(""))
        self.assert_deleted(f"{start}/_metadata")

    def test_an_import_notes_a_claim_that_only_the_serialized_checkpoint_shows(self):
        lent = self.lender(self.deep)
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3)
        self.kubernetes.add("green", JOB_B, GRAPH, flink_format.job_graph("green"), "0" * 12)
        self.kubernetes.add("green", JOB_B, 3, flink_format.completed_checkpoint(3, self.uri(green), self.clock.now_ms(), True, files=[self.uri(lent)]), "1" * 12)
        self.prepare("import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "green", "--move")
        self.sweep(self.deep, "--unclaimed")
        self.assert_exist(lent)

    def test_another_daemon_does_not_satisfy_a_note(self):
        start = self.checkpoint(f"{self.deep}/{JOB_A}", 3)
        self.storage.write(f"{self.deep}/.holdfast/borrowers/{JOB_A}.{'1' * 32}", f"holdfast {'2' * 32} {start}".encode())
        self.assertEqual(self.retain_on_kubernetes(*self.daemon_options).code, UNAVAILABLE)
        self.assert_intact(start)

    def test_an_import_leaves_a_note_for_a_savepoint(self):
        self.move_new_job(start := self.checkpoint(self.deep, 3, name=SAVEPOINT), self.zookeeper.location)
        self.retain_on_kubernetes()
        self.assert_intact(start)


class UnexplainedHaFiles(Evidence):
    def test_a_corrupt_ha_file_stops_a_retention_and_a_deletion(self):
        for damage in (lambda data: data[:len(data) // 2], lambda data: b"", lambda data: bytes(len(data)), lambda data: b"x" * len(data)):
            self.reset()
            self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
            for path, data in self.storage.snapshot(self.storage.ha_directory).items():
                self.storage.write(path, damage(data))
            result = self.retain(self.cp1, *self.kubernetes.options, "--apply")
            self.check(result.code == UNAVAILABLE and "--ended-cluster billing" in result.output, "no remedy is shown")
            self.assertEqual(self.attempt("checkpoints", "delete", stopped, *self.kubernetes.options).code, UNAVAILABLE)
            self.assert_intact(stopped)
        deleted = self.prepare("checkpoints", "delete", stopped, "--ended", *self.kubernetes.options, "--apply")
        self.assertIn("whether another job starts", deleted.output)
        self.assertEqual(self.attempt("gc", "purge", self.undo_id(deleted), *self.kubernetes.options).code, UNAVAILABLE)

    def test_ha_files_with_the_id_of_an_ended_job_are_reported_and_hold_the_trash(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
            self.clock.advance(wall=2 * DAY)
            delete = "checkpoints", "delete", self.uri(stopped), "--ended", *self.kubernetes.options
            self.assertIn("whether cluster billing has ended", self.prepare(*delete).output)
            run = self.undo_id(self.prepare(*delete, "--apply"))
            for sources in (), self.kubernetes.options:
                self.assertEqual(self.attempt("gc", "purge", run, *sources).code, 5, self.explain(""))
            self.prepare("undo", run)
            self.assert_intact(stopped)

    def test_delete_does_not_bypass_the_checks_of_a_purge(self):
        for in_bucket, is_corrupt, has_namesake in itertools.product((False, True), repeat=3):
            self.reset(in_bucket=in_bucket)
            self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
            if is_corrupt:
                for path in self.storage.snapshot(self.storage.ha_directory):
                    self.storage.write(path, b"")
            self.clock.advance(wall=2 * DAY)
            if has_namesake:
                PluginJob(self, "orders", JOB_A, self.cp1).complete(2)
            delete = "checkpoints", "delete", self.uri(stopped), *["--ended"] * (not has_namesake), "--delete"
            is_refused = has_namesake and not is_corrupt
            remedy = "--ended-cluster billing" if is_refused else "omit --delete"
            for options in ("--dry-run",), ():
                result = self.attempt(*delete, *options)
                self.assert_intact(stopped)
                self.check(result.code == (UNAVAILABLE if is_corrupt else CONFLICT) and remedy in result.output, "no remedy is shown")
            self.assertEqual(self.attempt(*delete[:-1]).code, CONFLICT if is_refused else 0, self.explain(""))

    def stop_on_zookeeper(self):
        """Returns the only checkpoint of a stopped job, its state files, and a file that it does not reference."""
        directory = f"{self.cp1}/{JOB_A}"
        garbage, shared = (self.state_file(f"{directory}/shared", age) for age in (HOUR, 30))
        checkpoint = self.checkpoint(directory, 1, [shared])
        files = [shared, *set(glob.glob(f"{checkpoint}/*")) - {f"{checkpoint}/_metadata"}]
        pointer = flink_format.completed_checkpoint(1, self.uri(checkpoint), self.clock.now_ms(), True, files=[self.uri(path) for path in files])
        self.zookeeper.add("billing", JOB_A, 1, pointer, "0123456789ab")
        self.clock.advance(wall=2 * DAY)
        return checkpoint, files, garbage

    def test_ha_files_keep_the_state_of_a_checkpoint_without_metadata(self):
        for in_bucket, is_tree in itertools.product((False, True), repeat=2):
            self.reset(in_bucket=in_bucket)
            checkpoint, files, garbage = self.stop_on_zookeeper()
            os.remove(f"{checkpoint}/_metadata")
            scope = ("--folder", self.uri(self.cp1), "--holdfast") if is_tree else (self.uri(os.path.dirname(checkpoint)), "--ended")
            self.prepare("gc", "run", *scope, "--unclaimed", "--delete")
            self.assert_exist(*files)
            if not is_tree:
                self.assert_deleted(garbage)

    def test_ha_files_keep_the_shared_files_of_a_checkpoint_in_the_trash(self):
        for in_bucket, options in itertools.product((False, True), ((), ("--delete",))):
            self.reset(in_bucket=in_bucket)
            checkpoint, _, _ = self.stop_on_zookeeper()
            run = self.undo_id(self.prepare("checkpoints", "delete", self.uri(checkpoint), "--ended"))
            self.prepare("gc", "run", self.uri(os.path.dirname(checkpoint)), "--ended", *options)
            self.assertEqual(self.attempt("gc", "purge", "--folder", self.uri(self.cp1), "--older-than", "0s").code, CONFLICT)
            self.attempt("undo", run)
            self.assert_intact(checkpoint)

    def test_a_purge_keeps_the_shared_files_of_ha_files_that_the_sweep_did_not_see(self):
        checkpoint, _, _ = self.stop_on_zookeeper()
        ha_files = self.storage.snapshot(self.storage.ha_directory)
        shutil.rmtree(self.storage.ha_directory)
        runs = [self.undo_id(self.prepare(*command, "--ended")) for command in (("checkpoints", "delete", checkpoint), ("gc", "run", os.path.dirname(checkpoint)))]
        for path, data in ha_files.items():
            self.storage.write(path, data)
        self.assertEqual(self.attempt("gc", "purge", "--folder", self.cp1, "--older-than", "0s").code, CONFLICT)
        for run in reversed(runs):
            self.attempt("undo", run)
        self.assert_intact(checkpoint)

    def test_a_corrupt_leftover_of_a_listed_cluster_does_not_stop_a_retention(self):
        self.store_job(self.zookeeper, "billing", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.storage.write(f"{self.storage.ha_directory}/billing/completedCheckpoint0123456789ab", b"")
        ended = self.checkpoint(f"{self.cp1}/{JOB_B}", 1)
        self.retain(self.cp1, *self.zookeeper.options, "--apply")
        self.assert_deleted(ended)

    def test_the_object_of_a_pending_discard_does_not_hold_the_trash(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        discarded, now = self.checkpoint(job.directory, 1), self.clock.now_ms()
        path = f"{self.storage.ha_directory}/orders/checkpoints_{JOB_A}/checkpoint-1-0123456789ab-1-0123abcd"
        self.storage.write(path, flink_format.completed_checkpoint(1, self.uri(discarded), now, True))
        job.session.add_checkpoint(JOB_A, Pointer(1, self.uri(discarded), True, object=self.uri(path)), now, now)
        job.complete(2)
        job.cancel(delete_cluster=True)
        self.clock.advance(wall=HOUR)
        run = self.undo_id(self.prepare("checkpoints", "delete", discarded, "--ended"))
        require(any(root["object"] for root in self.daemon.get("/v1/roots")["roots"]), "no discard is pending")
        self.check(self.holdfast("gc", "purge", run).code == 0, "the purge failed")

    def test_a_running_cluster_does_not_explain_the_files_of_another_with_its_id(self):
        self.store_job(self.kubernetes, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        shutil.move(self.storage.ha_directory, f"{self.storage.root}/other-ha")
        self.store_job(self.zookeeper, "billing", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
        self.zookeeper.scale("billing", 1)
        self.retain(self.cp1, *self.zookeeper.options, "--apply")
        self.assert_intact(stopped)

    def test_a_retention_keeps_a_stopped_job_of_a_service_that_is_not_named(self):
        for in_bucket, top in ((False, self.storage.root), (False, self.cp1), (True, self.cp1)):
            self.reset(in_bucket=in_bucket)
            self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
            ended = self.checkpoint(f"{self.cp1}/{JOB_B}", 1)
            self.check("cluster billing" in self.retain(top, *self.kubernetes.options, "--apply").output, "the cluster is not named")
            self.assert_intact(stopped)
            self.assert_deleted(ended)

    def test_a_retention_finds_ha_files_beside_a_directory_with_one_level_for_each_application(self):
        top = self.uri(self.cp1)
        for command in ("gc", "run", "--folder", top, "--apply", "--delete"), ("gc", "run", "--folder", top, "--apply"), ("prune", top, "--yes"):
            self.reset()
            self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/billing/{JOB_A}", 1))
            ended = self.checkpoint(f"{self.cp1}/orders/prod/{JOB_B}", 1)
            self.clock.advance(wall=40 * DAY)
            result = self.attempt(*command, *MONTH, *self.kubernetes.options, user=CRON)
            self.assert_intact(stopped)
            self.assert_deleted(ended)
            self.check("cluster billing" in result.output, "the cluster is not named")

    def test_a_retention_reads_ha_files_behind_a_symbolic_link_in_its_directory(self):
        for linked in self.storage.ha_directory, f"{self.storage.ha_directory}/billing":
            self.reset()
            self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.deep}/{JOB_A}", 1))
            ended = self.checkpoint(f"{self.deep}/{JOB_B}", 1)
            os.symlink(linked, f"{self.deep}/ha")
            self.retain(self.deep, *self.kubernetes.options, "--apply", "--delete")
            self.assert_intact(stopped)
            self.assert_deleted(ended)

    def test_ha_files_beside_the_link_to_a_checkpoint_directory_keep_their_job(self):
        link = f"{self.storage.root}/checkpoints"
        retention = "gc", "run", "--folder", link, *MONTH, *self.kubernetes.options, "--apply"
        for command in retention, ("checkpoints", "delete", f"{link}/{JOB_A}/chk-1", "--ended"), ("checkpoints", "delete", f"file://{link}/{JOB_A}/chk-1/", "--ended"):
            self.reset()
            ended = self.checkpoint(f"{self.deep}/{JOB_B}", 1, [self.state_file(f"{self.deep}/{JOB_B}/shared")])
            os.symlink(self.deep, link)
            self.store_job(self.zookeeper, "billing", JOB_A, self.checkpoint(f"{link}/{JOB_A}", 1))
            self.clock.advance(wall=40 * DAY)
            self.attempt(*command, "--delete", user=CRON)
            self.assert_intact(f"{self.deep}/{JOB_A}/chk-1")
            if command == retention:
                self.assert_deleted(os.path.dirname(ended))

    def test_a_stopped_job_keeps_its_checkpoint_from_a_deletion_by_name(self):
        self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.checkpoint(f"{self.cp1}/{JOB_A}", 2)
        self.assertEqual(self.attempt("checkpoints", "delete", stopped, *self.kubernetes.options).code, CONFLICT)
        self.assert_intact(stopped)

    def test_an_ha_file_that_may_not_be_read_stops_a_retention(self):
        denial = Response(403, b"<Error><Code>AccessDenied</Code></Error>")
        for where in ((self.storage.root,), (self.cp1, "--storage", "s3://bkt"), (self.cp1,)):
            self.reset(in_bucket=True)
            self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
            self.sandbox.bucket.server.before_request = lambda request: denial if request.method == "GET" and "/billing/" in request.path else None
            self.check(self.retain(*where, *self.kubernetes.options, "--apply").code == UNAVAILABLE, "wrong exit code")
            self.assert_intact(stopped)

    def test_a_storage_root_that_may_not_be_listed_stops_a_retention_and_a_sweep(self):
        denial = Response(403, b"<Error><Code>AccessDenied</Code></Error>")
        for command in (lambda *options: self.retain(self.cp1, "--no-ha", *options), lambda *options: self.sweep(self.cp1, *options)):
            self.reset(in_bucket=True)
            green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [self.lender(self.cp1)])
            self.sandbox.bucket.server.before_request = lambda request: denial if "cp2" in request.query.get("prefix", "") else None
            self.assertEqual(command("--storage", self.uri(self.cp2)).code, UNAVAILABLE)
            self.assert_intact(green)

    def test_a_cleanup_from_cron_keeps_the_stopped_jobs_of_the_daemon(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        stopped = job.complete(1, [job.shared_file()])
        self.jar("orders", f"job_{JOB_A}")
        job.suspend()
        self.retain(self.storage.root, *self.zookeeper.options, "--apply")
        self.assert_intact(stopped)

    def test_a_retention_keeps_the_snapshot_that_such_a_job_has_claimed(self):
        for name in ("chk-5", "savepoint-aaaaaa-000000000005"):
            self.reset()
            claimed = self.checkpoint(f"{self.cp1}/{JOB_A}" if name == "chk-5" else f"{self.storage.root}/savepoints", 5, name=name)
            self.store_job(self.zookeeper, "billing", JOB_B, f"{self.cp2}/{JOB_B}/chk-6", claims=claimed)
            self.retain(self.storage.root, "--savepoints-older-than", "1d", *self.kubernetes.options, "--apply")
            self.assert_intact(claimed)

    def test_the_job_expires_after_its_ha_files_are_removed(self):
        self.store_job(self.kubernetes, "billing", JOB_A, checkpoint := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.kubernetes.drop("billing")
        self.retain(self.cp1, *self.kubernetes.options, "--apply")
        self.assert_intact(checkpoint)
        self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, "--ended-cluster", "billing", *self.kubernetes.options, "--apply")
        self.retain(self.cp1, *self.kubernetes.options, "--apply")
        self.assert_deleted(checkpoint)

    def test_a_purge_keeps_a_checkpoint_that_ha_files_point_to(self):
        self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        run = self.undo_id(self.prepare("checkpoints", "delete", stopped, "--ended"))
        self.check("cluster billing" in self.holdfast("gc", "purge", run).output, "the cluster is not named")
        self.attempt("undo", run)
        self.assert_intact(stopped)

    def test_the_end_of_one_job_does_not_free_the_merged_files_of_another_with_its_id(self):
        self.reset(policy="clean")
        blue = PluginJob(self, "blue", FIXED_ID, self.cp1)
        blue.complete(1)
        blue.cancel()
        merged = self.state_file(f"{self.cp1}/{FIXED_ID}/shared/job_{FIXED_ID}_op_1")
        self.store_job(self.kubernetes, "green", FIXED_ID, self.checkpoint(f"{self.cp1}/{FIXED_ID}", 2))
        self.wait(2 * DAY)
        self.run_daemon_for(2 * HOUR)
        self.attempt("gc", "run", "--job-folder", f"{self.cp1}/{FIXED_ID}", "--ended")
        self.assert_exist(merged)

    def test_the_residual_case_leaves_the_checkpoint_in_the_trash(self):
        """The job's HA service was never named, and its HA files are outside every known root."""
        self.store_job(self.zookeeper, "billing", JOB_A, stopped := self.checkpoint(f"{self.deep}/{JOB_A}", 1))
        run = self.undo_id(self.retain(self.deep, *self.kubernetes.options, "--apply"))
        self.assert_deleted(stopped)
        self.prepare("undo", run, "--folder", self.deep)
        self.assert_intact(stopped)


class RecordedSources(Evidence):
    def test_a_run_or_purge_with_fewer_sources_is_refused_until_one_is_retired(self):
        both = [*self.kubernetes.options, *self.zookeeper.options, "--apply"]
        for in_bucket, first, second in ((False, self.storage.root, self.cp1), (True, self.cp1, self.storage.root), (False, self.cp1, self.cp1)):
            self.reset(in_bucket=in_bucket)
            self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
            run = self.undo_id(self.retain(first, *both))
            later = self.checkpoint(f"{self.cp1}/{JOB_B}", 1)
            for result in (self.retain(second, *self.kubernetes.options, "--apply"), self.attempt("gc", "purge", run, *self.kubernetes.options, user=CRON)):
                self.check(result.code == CONFLICT and "--zookeeper" in result.output and "/.holdfast/sources/zookeeper" in result.output, "it was not refused")
            self.assert_intact(later)
            os.remove(f"{first}/.holdfast/sources/zookeeper")
            self.retain(second, *self.kubernetes.options, "--apply")
            self.assert_deleted(later)

    def assert_refused_until_declared_the_same(self, record, *options):
        """Follows the printed remedy."""
        later = self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
        result = self.retain(self.cp1, *options)
        remedy = re.search(r'add the line "(.*)" to (\S+)\. ', result.output)
        self.check(result.code == CONFLICT and remedy and remedy[2] == self.uri(f"{self.cp1}/.holdfast/sources/{record}").removeprefix("file:"), "it was not refused")
        self.assert_intact(later)
        with open(f"{self.cp1}/.holdfast/sources/{record}", "a", encoding="utf-8") as file:
            file.write(remedy[1] + "\r\n")
        self.retain(self.cp1, *options)
        self.assert_deleted(later)

    def assert_accepted(self, *options):
        ended = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.retain(self.cp1, *options)
        self.assert_deleted(ended)

    def test_another_ensemble_or_root_is_not_the_recorded_one(self):
        self.sandbox.reset(door=True)
        first, second = (("--zookeeper", self.sandbox.quorum(door), "--apply") for door in (True, False))
        self.assert_accepted(*first)
        self.assert_accepted("--zookeeper", f"{first[1]},{first[1].replace('127.0.0.1', 'localhost')}", "--zookeeper-root", "/flink", "--apply")
        self.assert_refused_until_declared_the_same("zookeeper", *second)
        self.assert_refused_until_declared_the_same("zookeeper", *first, "--zookeeper-root", "/zookeeper")
        self.assert_accepted(*first)

    def test_a_daemon_is_recognized_by_its_store(self):
        self.reset(in_bucket=True)
        self.assert_accepted("--holdfast", "--endpoint", f"http://127.0.0.1:{self.sandbox.replicas.ports[0]}")
        self.assert_accepted("--holdfast", "--endpoint", f"http://localhost:{self.sandbox.replicas.ports[0]}")
        self.assert_refused_until_declared_the_same("holdfast", "--holdfast", *self.sandbox.uninformed[1:])

    def test_two_kubernetes_clusters_with_one_address_differ(self):
        for is_first in (True, False):
            self.kubernetes.api.resources.clear()
            self.kubernetes.api.store("configmaps", {"metadata": {"namespace": "kube-system", "name": "kube-root-ca.crt"}})
            if is_first:
                self.assert_accepted(*self.kubernetes.options, "--apply")
        self.assert_refused_until_declared_the_same("kubernetes", *self.kubernetes.options, "--apply")

    def test_an_empty_record_stands_for_any_service_of_its_kind_until_the_next_run(self):
        self.storage.write(f"{self.cp1}/.holdfast/sources/holdfast", b"")
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.assertEqual(self.retain(self.cp1, "--no-ha").code, CONFLICT)
        self.assert_accepted("--holdfast", "--endpoint", f"http://127.0.0.1:{self.sandbox.replicas.ports[0]}")
        self.assert_refused_until_declared_the_same("holdfast.identity", "--holdfast", *self.sandbox.uninformed[1:])
