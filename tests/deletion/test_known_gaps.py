"""A cleanup that knows of a place that it cannot read keeps what a job there may need, until the user excludes that place."""
import os
import uuid
from pathlib import Path

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR
from tests.deletion.ha_store import GRAPH
from tests.deletion.scenario import JOB_A, JOB_B
from tests.deletion.test_evidence import JOB_C, MONTH, Evidence
from tests.deletion.test_renamed_paths import WithRenamedPaths
from tests.lib.loopback_http import Response

TEAM = "--kubernetes", "-n", "default"
OTHERS = "--unrelated", "other-namespaces"


class WithRestrictions(WithRenamedPaths):
    def setUp(self):
        super().setUp()
        self.api = self.kubernetes.api
        for restriction in self.api.namespaced_only, self.api.forbidden_plurals:
            self.addCleanup(restriction.clear)

    def retain_as_team(self, directory, *options):
        return self.holdfast("gc", "run", "--folder", directory, *MONTH, *TEAM, "--apply", "--yes", *options)


class OtherNamespaces(WithRestrictions):
    def awaited(self):
        checkpoint, _ = self.ended(self.cp1, JOB_C)
        self.resource(checkpoint, {"state": "suspended"})["metadata"]["namespace"] = "empty"
        self.api.namespaced_only.update(("configmaps", "flinkdeployments", "deployments"))
        return checkpoint

    def test_credentials_for_one_namespace_delete_no_snapshot_without_a_confirmation(self):
        checkpoint = self.awaited()
        for command in (("gc", "run", "--folder", self.cp1, *MONTH, "--apply"), ("gc", "run", "--folder", self.cp1, *MONTH, "--apply", "--delete"),
                        ("prune", self.cp1, *MONTH), ("checkpoints", "delete", checkpoint, "--ended", "--apply")):
            result = self.holdfast(*command, *TEAM, "--yes")
            self.check(result.code == 8 and " ".join(OTHERS) in result.output, "no refusal")
            self.assert_intact(checkpoint)

    def test_a_sweep_does_not_count_as_the_confirmation(self):
        checkpoint = self.awaited()
        self.prepare("gc", "run", "--folder", self.cp1, *TEAM, "--apply", "--yes")
        self.assertEqual(self.retain_as_team(self.cp1).code, 8, self.explain(""))
        self.assert_intact(checkpoint)

    def test_the_confirmation_of_a_retention_lasts_for_its_directory(self):
        checkpoint = self.awaited()
        self.assertEqual(self.retain_as_team(self.cp1, *OTHERS).code, 0, self.explain(""))
        self.assert_deleted(checkpoint + "/_metadata")
        here, beside = self.ended(self.cp1, JOB_B)[0], self.ended(self.cp2, JOB_A)[0]
        self.assertEqual([self.retain_as_team(directory).code for directory in (self.cp1, self.cp2)], [0, 8], self.explain(""))
        self.assert_deleted(here + "/_metadata")
        self.assert_intact(beside)
        self.prepare("gc", "purge", "--folder", self.cp1, "--older-than", "0s", *TEAM, "--yes")

    def test_the_confirmation_does_not_release_what_a_readable_workload_needs(self):
        checkpoint = self.awaited()
        self.kubernetes.add_workload("deployments", "orders", {"args": ["sh", "-c", 'standalone-job.sh -s "$(cat /secret/path)"']})
        self.retain_as_team(self.cp1, *OTHERS)
        self.assert_intact(checkpoint)

    def test_a_plan_says_that_its_run_would_be_refused(self):
        self.awaited()
        plans = (self.prepare("gc", "plan", "--folder", self.cp1, *MONTH, *TEAM, *more).output for more in ((), OTHERS))
        self.assertEqual([" ".join(OTHERS) in plan for plan in plans], [True, False], self.explain(""))

    def mirror(self, number, *options):
        """Returns the exit code and the number of restore points."""
        self.checkpoint(f"{self.cp2}/{JOB_A}", number)
        self.clock.advance(wall=DAY)
        result = self.holdfast("checkpoints", "mirror", self.uri(self.cp2), f"file:{self.storage.root}/mirror", "--keep", "1", *options)
        return result.code, len(list(Path(self.storage.root, "mirror").rglob("_metadata")))

    def test_a_mirror_copies_but_expires_nothing_without_the_confirmation(self):
        self.api.namespaced_only.add("deployments")
        self.assertEqual([self.mirror(1, *TEAM), self.mirror(2, *TEAM), self.mirror(3, *TEAM, *OTHERS)], [(0, 1), (8, 2), (0, 1)], self.explain(""))

    def test_a_mirror_expires_nothing_without_a_source_that_its_storage_has_recorded(self):
        self.mirror(1)
        self.prepare("gc", "run", "--folder", self.storage.root, *self.kubernetes.options, "--apply", "--yes")
        code, points = self.mirror(2)
        self.assertEqual((code != 0, points, self.mirror(3, *self.kubernetes.options)), (True, 2, (0, 1)), self.explain(""))

    def test_a_purge_needs_the_confirmation_too(self):
        checkpoint = self.awaited()
        self.prepare("checkpoints", "delete", checkpoint, "--ended", *TEAM, "--apply", "--yes", *OTHERS)
        purge = "gc", "purge", "--folder", self.cp1, "--older-than", "0s", *TEAM, "--yes"
        self.assertEqual([self.holdfast(*purge, *more).code for more in ((), OTHERS)], [8, 0], self.explain(""))


class OwnersOfOrphans(WithRestrictions):
    def cluster_in(self, namespace):
        self.sandbox.reset({})
        self.start("kubernetes", self.cp2)
        self.move_to(namespace)
        self.api.namespaced_only.add("statefulsets")

    def move_to(self, namespace):
        for resource in self.api.resources.values():
            resource["metadata"]["namespace"] = namespace

    def scan(self, namespace, seconds):
        self.holdfast("orphans", "list", "--kubernetes", "-n", namespace, "--no-rest")
        self.clock.advance(wall=seconds)

    def clean(self, namespace, *options):
        self.scan(namespace, DAY)
        return self.holdfast("orphans", "clean", *(options or ("blue",)), "--kubernetes", "-n", namespace, "--no-rest", "--yes")

    def test_an_orphan_in_the_default_namespace_may_have_an_unreadable_owner(self):
        self.cluster_in("default")
        for selection in "blue", "--all":
            result = self.clean("default", selection)
            self.check(result.code == 5 and " ".join(OTHERS) in result.output and self.kubernetes.entries("blue"), "no refusal")
        self.assertEqual((self.clean("default", "blue", *OTHERS).code, self.kubernetes.entries("blue")), (0, {}), self.explain(""))

    def test_an_owner_that_was_seen_in_the_namespace_needs_no_confirmation(self):
        self.cluster_in("default")
        self.kubernetes.scale("blue", 0)
        self.scan("default", HOUR)
        self.kubernetes.scale("blue", None)
        self.assertEqual(self.clean("default").code, 0, self.explain(""))

    def test_a_cluster_that_has_run_without_a_visible_owner_is_kept_in_any_namespace(self):
        for scans, code in (0, 0), (1, 0), (2, 5):
            self.cluster_in("empty")
            for _ in range(scans):
                self.kubernetes.renew_lease("blue", self.clock.now_ms())
                self.scan("empty", HOUR)
            self.assertEqual(self.clean("empty").code, code, self.explain(f"{scans} scan(s)"))


class MissingPermissions(WithRestrictions):
    def test_the_statement_that_a_cluster_has_ended_is_checked_against_all_kinds_of_owners(self):
        jar = self.jar("blue", f"job_{JOB_A}")
        self.clock.advance(wall=2 * DAY)
        for plural in "deployments", "daemonsets":
            self.api.forbidden_plurals.add(plural)
            for statement in ("--sole",), ("--ended-cluster", "blue"):
                result = self.holdfast("gc", "run", "--ha-folder", self.storage.ha_directory, *TEAM, *statement, "--apply", "--yes")
                self.check(result.code == 8 and plural in result.output, "no refusal")
                self.assert_exist(jar)
            self.api.forbidden_plurals.clear()
        self.api.namespaced_only.add("deployments")
        self.prepare("gc", "run", "--ha-folder", self.storage.ha_directory, *TEAM, "--ended-cluster", "blue", "--apply", "--yes")
        self.assert_deleted(jar)

    def test_a_permanent_sweep_requires_the_permission_for_workloads(self):
        leaked = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.clock.advance(wall=40 * DAY)
        self.api.forbidden_plurals.add("cronjobs")
        sweep = "gc", "run", f"{self.cp1}/{JOB_A}", "--ended", "--holdfast", *self.kubernetes.options, "--apply", "--yes"
        result = self.holdfast(*sweep, "--delete")
        self.check(result.code == 8 and "cronjobs" in result.output, "no refusal")
        self.assert_exist(leaked)
        self.prepare(*sweep)
        self.assert_deleted(leaked)


class InaccessibleJobGraphs(WithRestrictions):
    def waiting_job(self, store, is_vacant=False):
        """Returns its restore path, and a function that completes its first checkpoint."""
        self.sandbox.reset({})
        checkpoint, _ = self.ended(self.cp1, JOB_C)
        mounted = self.storage.ha_directory

        def add(number, content):
            self.storage.ha_directory = f"{self.sandbox.work}/volume/ha"
            store.add("blue", JOB_A, number, content, uuid.uuid4().hex[:12])
            os.rename(f"{self.sandbox.work}/volume" + "/ha/blue" * is_vacant, f"{self.sandbox.work}/unmounted-{uuid.uuid4().hex}")
            self.storage.ha_directory = mounted

        add(GRAPH, flink_format.job_graph("blue", claims=self.uri(checkpoint)))
        return checkpoint, lambda: add(7, flink_format.completed_checkpoint(7, "s3://other/chk-7", self.clock.now_ms(), True))

    def test_a_job_without_a_checkpoint_keeps_all_snapshots_while_its_job_graph_is_inaccessible(self):
        for store, is_vacant in (self.kubernetes, False), (self.zookeeper, False), (self.kubernetes, True):
            checkpoint, _ = self.waiting_job(store, is_vacant)
            self.assertRegex(self.expire().output, "--unrelated (default/)?blue")
            self.assertNotEqual(self.holdfast("checkpoints", "delete", checkpoint, "--ended", *store.options, "--apply", "--yes").code, 0)
            self.assert_intact(checkpoint)

    def test_its_first_checkpoint_or_a_confirmation_releases_them(self):
        for name in None, "default/blue", "default/*":
            checkpoint, complete = self.waiting_job(self.kubernetes)
            self.expire("--unrelated", "def/*")
            self.assert_intact(checkpoint)
            if name is None:
                complete()
            self.holdfast("checkpoints", "delete", checkpoint, "--ended", "--holdfast", *self.kubernetes.options, *self.zookeeper.options, "--apply", "--yes",
                          *(("--unrelated", name) if name else ()))
            self.assert_deleted(checkpoint + "/_metadata")


class ClosedDirectories(Evidence):
    def test_an_exclusion_that_cannot_apply_draws_a_warning(self):
        self.lender(self.cp1)
        sweep = "gc", "plan", "--job-folder", f"{self.cp1}/{JOB_A}"
        for command, path, warns in (sweep, self.cp1, False), (sweep, self.cp1 + "x", True), (("orphans", "clean", "--all", "--kubernetes", "--yes"), self.cp1, True):
            self.assertEqual(f"--unrelated {path} " in self.holdfast(*command, "--unrelated", path).output, warns, self.explain(path))

    def test_one_below_a_named_storage_root_keeps_shared_files(self):
        self.reset(in_bucket=True)
        lent, team = self.lender(self.cp1), self.uri(self.cp2)
        self.checkpoint(f"{self.cp2}/{JOB_B}", 3, [lent])
        denial = Response(403, b"<Error><Code>AccessDenied</Code></Error>")
        self.sandbox.bucket.server.before_request = lambda request: denial if f"/{JOB_B}/" in request.path else None
        root = "--storage", self.uri(self.storage.root)
        for result in self.sweep(self.cp1, *root), self.sweep(self.cp1, *root, "--unrelated", team[:-1]), self.retain(self.cp1, "--no-ha", *root):
            self.check(result.code == 8 and f"--unrelated {team}" in result.output, "no refusal")
            self.assert_exist(lent)
        self.assertEqual(self.retain(self.cp1, "--no-ha", *root, "--unrelated", team + "/", "--unclaimed").code, 0, self.explain(""))
        self.assert_deleted(lent)
