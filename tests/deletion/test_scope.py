"""A command deletes only from the store that was meant, and reads the roots of everything that it can reach."""
from tests.deletion.clock import DAY, HOUR
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_imports import ImportScenario
from tests.deletion.zookeeper_ha import ROOT
from tests.lib import messages

OTHER_NAMESPACES = "namespaces other than"


class BothStores(ImportScenario):
    def setUp(self):
        super().setUp()
        self.suspended_on(self.zookeeper)
        self.prepare(*self.import_(self.zookeeper, self.kubernetes))
        self.options = *self.zookeeper.options, "--kubernetes", "--standalone", "--no-rest"
        self.prepare("orphans", "list", *self.options)
        self.wait(DAY)

    def test_name_in_both_stores_is_refused(self):
        for command in "explain", "clean":
            self.refuse("/orders", "orphans", command, "orders", *self.options)
        self.assert_recoverable(self.kubernetes)
        self.assert_recoverable(self.zookeeper)

    def test_leading_slash_selects_zookeeper(self):
        self.succeed("orphans", "clean", "/orders", *self.options)
        self.check(JOB_A not in self.zookeeper.jobs("orders"), "the znodes were not deleted")
        again = self.attempt("orphans", "clean", "/orders", *self.options)
        self.check(again.code == 4 and "'orders'" in again.output, "the cluster was found again")
        self.assert_recoverable(self.kubernetes)


class Namespaces(ImportScenario):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.kubernetes.api.namespaced_only.clear)
        self.shared, self.garbage = (self.state_file(f"{self.cp1}/{JOB_A}/shared") for _ in range(2))
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.retained = self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [self.shared])

    def move_to_another_namespace(self):
        for resource in self.kubernetes.api.resources.values():
            resource["metadata"]["namespace"] = "prod"

    def sweep(self):
        self.wait(2 * DAY)
        result = self.succeed("gc", "run", "--job-folder", f"{self.cp1}/{JOB_A}", "--kubernetes", "--apply")
        self.assert_exist(self.shared)
        self.assert_deleted(self.garbage)
        return result

    def test_job_in_another_namespace(self):
        self.store_job(self.kubernetes, "green", JOB_B, self.retained)
        self.move_to_another_namespace()
        self.check(OTHER_NAMESPACES not in self.sweep().output, "namespaces that were read are reported as not checked")
        self.holdfast("checkpoints", "delete", self.retained, "--ended", "--kubernetes", "--apply")
        self.assert_intact(self.retained)

    def test_sole_with_a_job_and_an_owner_in_another_namespace(self):
        self.store_job(self.kubernetes, "green", JOB_B, self.retained)
        self.kubernetes.add_flink_deployment("orders", suspended=True)
        self.move_to_another_namespace()
        self.jar("orders", f"job_{JOB_A}")
        files = self.storage.snapshot(self.storage.ha_directory)
        garbage = self.jar("gone", f"job_{'c' * 32}")
        self.wait(2 * DAY)
        self.succeed("gc", "run", "--ha-folder", self.storage.ha_directory, "--kubernetes", "--sole", "--apply")
        self.assert_exist(*files)
        self.assert_deleted(garbage)

    def test_other_namespaces_are_forbidden(self):
        self.store_job(self.kubernetes, "green", JOB_B, self.retained)
        self.kubernetes.api.namespaced_only.add("configmaps")
        unneeded = self.checkpoint(f"{self.cp1}/{'c' * 32}", 1)
        job = "--job-folder", f"{self.cp1}/{JOB_A}"
        for command in ("gc", "plan", *job), ("gc", "run", *job, "--apply"), ("checkpoints", "delete", unneeded, "--ended", "--apply"):
            self.check(self.holdfast(*command, "--kubernetes", "-A").code != 0, "-A has fallen back to one namespace")
        self.check(f"{OTHER_NAMESPACES} default (no permission" in self.sweep().output, "the fallback is not reported")

    def test_only_the_operators_resources_are_forbidden(self):
        self.kubernetes.api.store("flinkdeployments", {"metadata": {"name": "green"}, "spec": {"job": {"state": "suspended"}},
                                                       "status": {"jobStatus": {"upgradeSavepointPath": self.uri(self.retained)}}})
        self.kubernetes.api.namespaced_only.add("flinkdeployments")
        self.check("flinkdeployments outside namespace default" in self.sweep().output, "the fallback is not reported")


class ZooKeeperRoot(ImportScenario):
    def test_mistyped_root(self):
        retained = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.store_job(self.zookeeper, "orders", JOB_A, retained)
        for source in (*self.zookeeper.options, "--zookeeper-root", "/flnk"), ("--from", f"{self.zookeeper.location}/flnk"):
            self.refuse(f"/flnk {messages.ROOT_IS_MISSING}", "checkpoints", "delete", retained, "--ended", "--apply", *source)
            self.assert_intact(retained)

    def test_missing_default_root(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.zookeeper._remove(ROOT)
        result = self.succeed("checkpoints", "delete", checkpoint, "--ended", "--apply", *self.zookeeper.options)
        self.check("not checked" in result.output and f"/flink {messages.ROOT_IS_MISSING}" in result.output, "the missing root is not reported")


class UndoOfCopy(ImportScenario):
    def test_job_at_the_source_needs_an_imported_file(self):
        for source, target in (self.kubernetes, self.zookeeper), (self.zookeeper, self.daemon):
            self.reset()
            self.suspended_on(source)
            imported = self.prepare(*self.import_(source, target, *self.copy_to_cp2()))
            shared = next(path for path in self.copies() if "/shared/" in path)
            self.store_job(source, "green", JOB_B, self.checkpoint(f"{self.storage.root}/cp3/{JOB_B}", 9, [shared]))
            self.refuse("green", "undo", self.undo_id(imported))
            self.assert_exist(shared)

    def test_source_is_not_recorded(self):
        self.suspended_on(self.kubernetes)
        archive = self.export(self.kubernetes, "--with-files")
        imported = self.prepare("import", archive, "--to", "holdfast", "--cluster-id", "orders", *self.copy_to_cp2()[1:])
        result = self.succeed("undo", self.undo_id(imported))
        self.check("not checked: whether the import's source" in result.output, "the unread source is not reported")


class Rewrite(ImportScenario):
    def test_rule_that_matches_no_path(self):
        checkpoint, _ = self.suspended_on_kubernetes_ha()
        for rules in ("--with-files", "--rewrite", f"{self.cp1}/={self.cp2}/"), (*self.copy_to_cp2(), "--rewrite", "s3://old=s3://new"):
            self.refuse(f"like {self.uri(checkpoint)}", *self.import_(self.kubernetes, self.daemon, "--move", *rules))
            self.assert_recoverable(self.kubernetes)
            self.check(not self.daemon.jobs("orders") and not self.copies(), "the import has written something")

    def test_rule_that_matches_only_inside_the_metadata(self):
        shared = self.state_file(f"{self.cp1}/{JOB_B}/shared")
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1, [shared]))
        claimed = f"{self.uri(self.cp1)}/{JOB_B}={self.uri(self.cp2)}/claimed/{JOB_B}"
        self.succeed(*self.import_(self.kubernetes, self.daemon, "--rewrite", claimed, *self.copy_to_cp2()))
        self.assert_recoverable(self.daemon)


class RegistrationOfImport(ImportScenario):
    def setUp(self):
        super().setUp()
        self.suspended_on(self.zookeeper)
        self.clock.advance(wall=HOUR)
        self.prepare(*self.import_(self.zookeeper, self.daemon))

    def assert_source_survives_a_sweep(self):
        self.wait(2 * DAY)
        self.holdfast("gc", "run", "--ha-folder", self.storage.ha_directory, "--holdfast")
        self.assert_recoverable(self.zookeeper)

    def test_source_has_written_nothing_since(self):
        self.zookeeper.scale("orders", 1)
        self.assert_source_survives_a_sweep()

    def test_cluster_runs_at_the_source_and_at_the_target(self):
        self.clock.advance(wall=HOUR)
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 2))
        PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        self.assert_source_survives_a_sweep()


class DirectoryArgument(ImportScenario):
    def test_directory_with_an_ha_source(self):
        directory = f"{self.cp1}/{JOB_A}"
        for store, arguments in (self.kubernetes, [directory]), (self.zookeeper, [directory]), (self.kubernetes, [self.cp1, JOB_A]):
            self.reset()
            shared, garbage = (self.state_file(f"{directory}/shared") for _ in range(2))
            self.checkpoint(directory, 1)
            self.store_job(store, "green", JOB_B, self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [shared]))
            self.wait(2 * DAY)
            self.succeed("gc", "run", *arguments, *store.options, "--apply")
            self.assert_exist(shared)
            self.assert_deleted(garbage)
