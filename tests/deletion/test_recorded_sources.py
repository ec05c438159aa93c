"""Every run for all jobs records its HA services, and reports what it could not record or search."""
import json
import os

from tests.deletion.clock import DAY, HOUR
from tests.deletion.daemon import cluster_path
from tests.deletion.programs import USAGE_ERROR
from tests.deletion.sandbox import CRON
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.storage import read
from tests.deletion.test_evidence import CONFLICT, JOB_C, MONTH, Evidence
from tests.lib.loopback_http import Response

LEFT_OUT = "/teams/green"


class Sources(Evidence):
    def records(self, directory):
        return sorted(os.path.basename(path).partition("-")[0] for path in self.storage.snapshot() if path.startswith(f"{directory}/.holdfast/sources/"))

    def assert_refused(self, text, *options):
        ended = self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
        result = self.retain(self.cp1, *options)
        self.check(result.code == CONFLICT and text in result.output, "it was not refused")
        self.assert_intact(ended)

    def assert_accepted(self, *options):
        ended = self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
        self.retain(self.cp1, *options)
        self.assert_deleted(ended)

    def json(self, *arguments):
        output = self.prepare(*arguments, "-o", "json").output
        return json.JSONDecoder().raw_decode(output, output.index("{"))[0]


class DaemonRecords(Sources):
    def configure(self, more=None):
        self.sandbox.reconfigure_daemon({
            "gc.policy": "clean", "gc.interval": "30d", "usage.interval": "1min", "retention.directories": self.uri(self.cp1),
            "retention.ha-services": "holdfast", "retention.older-than": "30d", **(more or {})})

    def turn(self):
        """Returns the error of the retention."""
        self.daemon.run_timers(61)
        self.storage.snapshot()  # gives the new files their simulated time
        return self.daemon.get("/v1/usage")["directories"][0]["retention"]["error"]

    @property
    def with_kubernetes(self):
        return {"orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig, "orphans.watch": "false", "orphans.interval": "1d"}

    def test_a_retention_that_waits_or_deletes_binds_a_run_without_the_daemon(self):
        for days, storage in (0, {"door": True}), (40, {"in_bucket": True}):
            self.sandbox.reset({}, **storage)
            self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
            self.clock.advance(wall=days * DAY)
            self.configure()
            self.assertEqual((self.turn(), self.records(self.cp1)), (None, ["holdfast"]))
            self.assert_refused("Add --holdfast", "--no-ha")
            usage = self.json("usage", self.uri(self.cp1), "--holdfast", *MONTH)
            self.assertEqual((usage["not_checked"], [each["expired"] for each in usage["directories"] if each["job"] == JOB_C]), (None, [True]))

    def test_a_measurement_and_a_source_with_a_gap_record_nothing(self):
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.checkpoint(f"{self.cp2}/{JOB_B}", 1)
        self.configure({"usage.directories": self.cp2, "orphans.zookeeper.quorum": self.sandbox.quorum(False), "orphans.zookeeper.path.root": "/mistyped"})
        self.turn()
        self.assert_deleted(f"{self.cp1}/.holdfast", f"{self.cp2}/.holdfast")

    def test_a_daemon_that_has_lost_a_source_does_not_purge(self):
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.clock.advance(wall=40 * DAY)
        self.configure(self.with_kubernetes)
        self.turn()
        trash = [path for path in self.storage.snapshot() if "/.holdfast/trash/" in path]
        self.assertEqual((bool(trash), self.records(self.cp1)), (True, ["holdfast", "kubernetes", "kubernetes.scope"]))
        self.clock.advance(wall=8 * DAY)
        self.configure({"orphans.kubernetes": "false"})
        self.assertIn("sources/kubernetes", self.turn())
        self.assert_exist(*trash)

    def test_a_restored_store_is_another_service_until_the_user_states_otherwise(self):
        """The original may still run beside it, with jobs that the backup lacks."""
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.configure()
        self.turn()
        backup, store = f"{self.sandbox.work}/backup", f"file://{self.sandbox.work}/restored"
        self.prepare("backup", backup)
        self.prepare("restore", backup, "--to", store)
        self.configure({"store": store})
        self.clock.advance(wall=40 * DAY)
        line, record = f"id {self.daemon.get('/v1/status')['store_id']}", f"{self.cp1}/.holdfast/sources/holdfast"
        self.assertIn(record, self.turn())
        options = "--holdfast", "--endpoint", f"http://127.0.0.1:{self.sandbox.replicas.ports[0]}"
        self.assert_refused(line, *options)
        self.assert_intact(f"{self.cp1}/{JOB_A}/chk-1")
        self.storage.write(record, read(record) + line.encode())
        self.assert_accepted(*options)


class OneJob(Sources):
    def record_kubernetes(self, directory):
        self.prepare("gc", "run", "--folder", self.uri(directory), "--holdfast", *self.kubernetes.options, "--apply")

    def test_every_deletion_requires_the_recorded_services(self):
        for storage, recorded in ({}, self.cp1), ({"in_bucket": True}, self.storage.root), ({"in_hdfs": True}, self.cp1):
            self.sandbox.reset({}, **storage)
            job, garbage = f"{self.cp1}/{JOB_A}", self.lender(self.cp1)
            self.record_kubernetes(recorded)
            self.clock.advance(wall=2 * DAY)
            sweep = "gc", "run", "--job-folder", self.uri(job), "--ended"
            for command in sweep, (*sweep, "--dry-run"), (*sweep, "--delete"), ("checkpoints", "delete", self.uri(f"{job}/chk-1"), "--ended"):
                result = self.attempt(*command)
                self.check(result.code == CONFLICT and "Add --kubernetes" in result.output, "it was not refused")
            self.assert_exist(garbage, f"{job}/chk-1/_metadata")
            self.assertEqual(self.json("gc", "status", "--job-folder", self.uri(job))["plans"], [])
            self.prepare("gc", "plan", *sweep[2:])
            self.prepare(*sweep, *self.kubernetes.options, "--apply")
            self.assert_deleted(garbage)

    def test_a_cluster_is_not_declared_ended_without_a_recorded_service(self):
        self.store_job(self.kubernetes, "billing", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        self.record_kubernetes(self.storage.root)
        files = list(self.storage.snapshot(self.storage.ha_directory))
        self.clock.advance(wall=2 * DAY)
        for option in ("--ended-cluster", "billing"), ("--sole",):
            self.assertEqual(self.attempt("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast", *option).code, CONFLICT)
        self.assert_exist(*files)

    def test_the_daemon_neither_sweeps_nor_purges_without_a_recorded_service(self):
        def sweep():
            self.daemon.run_timers(2, rounds=2)
            self.daemon.call("POST", f"{path}/run", {})
            self.daemon.run_timers(1)
            return json.dumps(self.daemon.get(path))

        self.reset("clean", interval="30d")
        job, path = PluginJob(self, "blue", JOB_A, self.cp1), f"{cluster_path('blue')}/jobs/{JOB_A}/gc"
        job.complete(1, [job.shared_file()])
        job.shared_file()
        job.complete_later(2)
        first = sweep()
        trash = [each for each in self.storage.snapshot() if "/.holdfast/trash/" in each]
        self.storage.write(record := f"{self.storage.root}/.holdfast/sources/kubernetes", b"")
        self.clock.advance(wall=8 * DAY)
        self.check(trash, f"the sweep moved nothing: {first}")
        self.assertIn(record, sweep())
        garbage = job.shared_file()
        job.complete_later(3)
        self.assertIn(record, sweep())
        self.assert_exist(garbage, *trash)
        self.storage.remove(record)
        sweep()
        self.assert_deleted(garbage, *trash)


class KubernetesScope(Sources):
    TEAM = "--kubernetes", "-n", "default", "--unrelated", "other-namespaces", "--apply"

    def setUp(self):
        super().setUp()
        self.api = self.kubernetes.api
        for restriction in self.api.namespaced_only, self.api.forbidden_plurals, self.api.forbidden_names:
            self.addCleanup(restriction.clear)

    def test_a_narrower_run_is_refused(self):
        for plural, in_bucket in ("configmaps", False), ("flinkdeployments", True), ("cronjobs", False):
            self.reset(in_bucket=in_bucket)
            self.api.namespaced_only.add(plural)
            self.assert_accepted(*self.TEAM)
            self.assert_accepted(*self.TEAM)
            self.assert_refused(f"the {plural} of namespace default", "--kubernetes", "-n", "empty", "--apply")
            self.api.namespaced_only.clear()
            self.assert_accepted(*self.TEAM)
            self.api.namespaced_only.add(plural)
            self.assert_refused("/kubernetes.scope-", *self.TEAM)
            for command in ("checkpoints", "delete", self.uri(f"{self.cp1}/{JOB_C}/chk-1"), "--ended", *self.TEAM), \
                           ("gc", "purge", "--folder", self.uri(self.cp1), "--older-than", "0s", *self.TEAM[:-1]):
                self.assertEqual(self.attempt(*command).code, CONFLICT, self.explain(plural))
            for path in self.storage.snapshot():
                if "/kubernetes.scope-" in path:
                    self.storage.remove(path)
            self.assert_accepted(*self.TEAM)
            self.api.namespaced_only.clear()

    def test_a_sweep_requires_only_the_kinds_that_it_reads(self):
        self.assert_accepted(*self.TEAM)
        garbage = self.lender(self.cp1)
        self.clock.advance(wall=2 * DAY)
        sweep = "gc", "run", "--job-folder", f"{self.cp1}/{JOB_A}", "--ended", *self.TEAM
        self.api.forbidden_plurals.add("flinkdeployments")
        self.assertEqual(self.attempt(*sweep).code, CONFLICT)
        self.api.forbidden_plurals.symmetric_difference_update({"flinkdeployments", "cronjobs"})
        self.prepare(*sweep)
        self.assert_deleted(garbage)

    def test_what_cannot_be_read_in_the_namespace_keeps_all_checkpoints(self):
        ended = self.checkpoint(f"{self.cp1}/{JOB_C}", 1)
        self.kubernetes.add_workload("deployments", "orders", {"args": ["standalone-job"]}, ({"name": "conf", "configMap": {"name": "conf"}},))
        self.api.namespaced_only.add("configmaps")
        for restriction, name in (self.api.forbidden_plurals, "flinkstatesnapshots"), (self.api.forbidden_plurals, "pods"), (self.api.forbidden_names, "conf"):
            restriction.add(name)
            results = self.retain(self.cp1, *self.TEAM), self.attempt("checkpoints", "delete", ended, "--ended", *self.TEAM)
            self.assertEqual([result.code for result in results], [8, 8], self.explain(name))
            self.assert_intact(ended)
            restriction.clear()
        self.api.forbidden_names.add("conf")
        self.api.resources["deployments", "orders"]["metadata"]["namespace"] = "another-team"
        self.assert_accepted(*self.TEAM)

    def test_an_unlisted_checkpoint_that_a_workload_names_is_kept(self):
        named, unnamed = (self.checkpoint(f"{self.cp1}/{JOB_A}", number) for number in (1, 2))
        self.clock.advance(wall=2 * DAY)
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 3))
        self.kubernetes.add_workload("deployments", "standby", {"args": ["standalone-job", "-s", self.uri(named)]})
        self.prepare("gc", "run", "orders", JOB_A, "--unlisted", *self.TEAM)
        self.assert_intact(named)
        self.assert_deleted(f"{unnamed}/_metadata")


class NoSource(Sources):
    def test_ha_files_are_not_swept_without_a_source(self):
        jar = self.jar("billing", f"job_{JOB_A}")
        self.clock.advance(wall=2 * DAY)
        for words in ("run",), ("run", "--ended-cluster", "billing"), ("plan", "--ended-cluster", "billing"), ("plan", "--sole"):
            result = self.attempt("gc", *words, "--ha-folder", self.storage.ha_directory)
            self.check(result.code == USAGE_ERROR and "--holdfast" in result.output, "it was not refused")
        self.assert_exist(jar)


class RunsWithoutGarbage(Sources):
    def test_only_a_run_that_may_change_files_records_its_services(self):
        for command in ("gc", "run", "--folder"), ("prune",):
            self.reset()
            PluginJob(self, "blue", JOB_A, self.cp1).complete(1)
            options = self.cp1, "--holdfast", *MONTH
            for read_only in (*command, *options, "--dry-run"), ("gc", "plan", "--folder", *options), ("usage", *options), ("gc", "run", "--folder", *options, *self.zookeeper.options):
                self.prepare(*read_only)
            self.assert_deleted(f"{self.cp1}/.holdfast")
            self.attempt(*command, *options, confirm=False)
            self.assert_refused("Add --holdfast", "--no-ha")


class Ensembles(Sources):
    """Each metadata store of the daemon stands for an ensemble behind the same forwarded port."""

    def forward_to(self, name):
        self.sandbox.restart_daemon({"store": f"file://{self.sandbox.work}/{name}"})
        self.store_job(self.zookeeper, name, JOB_B, self.checkpoint(f"{self.cp2}/{name}/{JOB_B}", 1))

    def test_an_older_or_a_new_ensemble_at_the_same_address_is_another_service(self):
        self.sandbox.reset(door=True)
        options = *self.zookeeper.options, "--apply"
        self.forward_to("older")
        self.forward_to("recorded")
        self.assert_accepted(*options)
        for name in "older", "new":
            self.forward_to(name)
            self.assert_refused("/.holdfast/sources/zookeeper", *options)
        self.forward_to("recorded")
        self.assert_accepted("--zookeeper", self.zookeeper.quorum.replace("127.0.0.1", "localhost"), "--apply")

    def test_a_root_that_flink_has_deleted_and_created_again_is_the_same_service(self):
        self.sandbox.reset(door=True)
        for _ in range(3):
            self.store_job(self.zookeeper, "blue", JOB_B, self.checkpoint(f"{self.cp2}/{JOB_B}", 1))
            self.assert_accepted(*self.zookeeper.options, "--apply")
            self.zookeeper.delete_root()


class Omissions(Sources):
    def test_a_run_that_may_not_write_a_note_fails(self):
        self.reset(in_bucket=True)
        lent = self.lender(self.cp1)
        self.clock.advance(wall=HOUR)
        self.checkpoint(f"{self.cp1}/{JOB_A}", 2)
        green = self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
        denial = Response(403, b"<Error><Code>AccessDenied</Code></Error>")
        self.sandbox.bucket.server.before_request = lambda request: denial if request.method == "PUT" and "/borrowers/" in request.path else None
        for result in (self.sweep(self.cp1), self.attempt("gc", "run", "--folder", self.uri(self.cp1), "--no-ha", user=CRON),
                       self.attempt("prune", self.uri(self.cp1), "--no-ha", "--older-than", "30d", user=CRON), self.retain(self.cp1, "--no-ha")):
            self.check(result.code != 0 and f"cannot record the claim of {self.uri(f'{self.cp2}/{JOB_B}')}," in result.output, "the run continued without its note")
        self.assert_intact(green)
        self.assert_exist(f"{self.cp1}/{JOB_A}/chk-2/_metadata")

    def test_every_output_names_what_the_search_left_out(self):
        job, tree = ("--job-folder", f"{self.cp1}/{JOB_A}", "--ended"), ("--folder", self.cp1, "--no-ha")
        PluginJob(self, "blue", JOB_B, self.cp1).complete(1)
        os.makedirs(f"{self.storage.root}/teams")
        os.symlink(f"{self.sandbox.work}/unmounted", f"{self.storage.root}/teams/green")

        def add_garbage():
            self.state_file(f"{self.cp1}/{JOB_A}/shared")
            self.clock.advance(wall=2 * DAY)
            self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
            self.clock.advance(wall=2 * DAY)

        for command in ("gc", "run", *job), ("gc", "run", *job, "-o", "name"), ("gc", "run", *tree, "--quiet"), ("gc", "plan", "blue"), ("gc", "purge", self.cp1, "--older-than", "0s"):
            add_garbage()
            self.assertRegex(self.prepare(*command).output, f"not checked: .*{LEFT_OUT}")
        for command, part in ((("gc", "plan", *job), lambda whole: whole["summary"]), (("gc", "plan", *tree), dict), (("gc", "plan", "blue"), dict),
                              (("usage", *tree[1:]), dict), (("gc", "run", *job), dict), (("gc", "run", *tree), dict),
                              (("prune", *tree[1:], *MONTH, "--yes"), lambda whole: whole["storage"][0])):
            add_garbage()
            self.assertIn(LEFT_OUT, part(self.json(*command))["not_searched"])
