"""`orphans clean` with several clusters: one plan and one undo, and no cluster that has come back is deleted."""
import itertools
import json
import os
import shutil
import signal

from tests.bench.orphans import GROWTH_MAX, growth, json_of
from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.ha_store import COUNTER
from tests.deletion.programs import Fault
from tests.deletion.scenario import Scenario
from tests.lib import messages
from tests.lib.failure import require

NAMES = ("a", "b", "c")
NOT_FOUND, CONFLICT, CORRUPT = 4, 5, 10
HALF_DELETED = "default/a is half deleted"


def is_deletion(request):
    return request.method == "DELETE" and b"dryRun" not in request.body and "dryRun" not in request.query


class Batches(Scenario):
    def orphans(self, store=None, names=NAMES):
        """Stores a job in each cluster, and makes the first scan."""
        self.store = store or self.kubernetes
        self.options = ["--no-rest", *([*self.store.options, "--standalone"] if self.store is self.zookeeper else [])]
        self.files, self.checkpoints = {}, {}
        for number, name in enumerate(names):
            job = f"{number + 1:032x}"
            self.checkpoints[name] = self.checkpoint(f"{self.cp1}/{job}", 1)
            self.store_job(self.store, name, job, self.checkpoints[name])
            stored = self.store.jobs(name)[job]
            self.files[name] = stored.graph_file, stored.checkpoints[0].handle_file
        self.entries = {name: dict(self.store.entries(name)) for name in names}
        self.prepare("orphans", "list", *self.options)
        self.clock.advance(wall=HOUR)

    def clean(self, *arguments, fault=None):
        return self.holdfast("orphans", "clean", *(arguments or ["--all"]), *self.options, fault=fault)

    def undo_list(self):
        return json.loads(self.attempt("undo", "-o", "json", confirm=False).output)["undo"]

    def once(self, server, matches, action):
        """Runs the action after the first request that matches."""
        def hook(request):
            if matches(request):
                server.after_request = None
                action()
        server.after_request = hook

    def copy(self, name):
        """A suspended cluster that references the same files."""
        for (job, number), value in self.entries[name].items():
            if number != COUNTER:
                self.kubernetes.put("copy", job, number, value)
        self.kubernetes.scale("copy", 0)

    def assert_kept(self, *names):
        for name in names:
            self.check(self.store.entries(name) == self.entries[name], f"the HA metadata of {name} differs")
            self.assert_exist(*self.files[name])

    def assert_cleaned(self, *names):
        for name in names:
            self.check(not self.store.entries(name), f"{name} still has HA metadata")
            self.assert_deleted(*self.files[name])
            self.assert_intact(self.checkpoints[name])

    def assert_code(self, result, code):
        self.check(result.code == code, f"the exit code is not {code}")

    # Selection

    def test_a_batch_has_one_plan_and_one_undo(self):
        for store in (self.kubernetes, self.zookeeper):
            self.reset()
            self.orphans(store, (*NAMES, "running"))
            store.scale("running", 1)
            self.assert_code(self.clean("--all", "--dry-run"), 0)
            self.assert_code(self.attempt("orphans", "clean", "--all", *self.options, confirm=False), 2)
            self.assert_kept(*NAMES)
            result = self.clean()
            self.assert_code(result, 0)
            self.assert_cleaned(*NAMES)
            self.assert_kept("running")
            self.check(len(result.undo_ids) == 1 and result.output.count(f"{messages.CLEAN_UP_PLAN} 3 clusters and 6 files") == 1, "not one plan and one ID")
            listed = self.undo_list()
            self.check([(each["id"], each["clusters"]) for each in listed] == [(result.undo_ids[0], 3)], "the batch is not one entry")
            self.assert_code(self.holdfast("undo", result.undo_ids[0], "--dry-run"), 0)
            self.assert_cleaned(*NAMES)
            self.assert_code(self.holdfast("undo", result.undo_ids[0]), 0)
            self.assert_kept(*NAMES)
            store.drop("b")
            self.holdfast("undo", result.undo_ids[0])
            self.check(not store.entries("b"), "a second undo revived a job")

    def test_a_batch_deletes_only_the_named_orphans_and_reports_the_other_names(self):
        names = [f"n{number}" for number in range(12)]
        self.orphans(names=names)
        self.kubernetes.scale("n0", 0)
        result = self.clean(*names[:10], "default/n1", "typo", "-q", "-o", "json")
        self.assert_code(result, CONFLICT)
        results = {each["cluster"]: each["result"] for each in json_of(result.output)["clusters"]}
        self.check(results == {**{f"default/{name}": "removed" for name in names[1:10]}, "default/n0": "skipped", "default/typo": "skipped"}, "wrong results")
        self.assert_cleaned(*names[1:10])
        self.assert_kept("n0", "n10", "n11")
        self.assert_code(self.clean("n1", "typo"), NOT_FOUND)

    def test_a_batch_says_that_it_needs_a_second_scan(self):
        self.orphans()
        result = self.attempt("orphans", "clean", "--all", user="bob")
        self.check(result.code == 0 and "3 cluster(s) without an owner are kept" in result.output and not result.undo_ids, "not reported")
        self.assert_kept(*NAMES)

    def test_a_batch_keeps_clusters_that_are_too_young(self):
        self.orphans()
        self.kubernetes.api.resources["configmaps", "b-cluster-config-map"]["metadata"]["creationTimestamp"] = "2025-03-01T08:00:00Z"
        self.prepare("orphans", "list")
        self.clock.advance(wall=HOUR)
        between = int(self.clock.now()) - 1725148800  # 1 September 2024
        self.assert_code(self.clean("b", "c", "--older-than", f"{between // DAY}d"), CONFLICT)
        self.assert_code(self.clean("--all", "--older-than", f"{between // DAY}d"), 0)
        self.assert_kept("b")
        self.assert_cleaned("a", "c")
        self.clean()
        self.assert_cleaned("b")

    def test_a_cluster_that_was_seen_running_is_young(self):
        self.orphans(self.zookeeper)
        self.zookeeper.scale("b", 1)
        self.clock.advance(wall=10 * DAY)
        self.prepare("orphans", "list", *self.options)
        self.zookeeper.scale("b", 0)
        self.prepare("orphans", "list", *self.options)
        self.clock.advance(wall=HOUR)
        self.assert_code(self.clean("b", "--older-than", "1d"), CONFLICT)
        self.clean("--all", "--older-than", "1d")
        self.assert_kept("b")
        self.assert_cleaned("a", "c")
        self.clock.advance(wall=DAY)
        self.clean("--all", "--older-than", "1d")
        self.assert_cleaned("b")

    def test_a_namespace_is_rejected_for_clusters_on_zookeeper(self):
        self.orphans(self.zookeeper)
        self.assert_code(self.attempt("orphans", "clean", "--all", "--kubernetes", "-n", "default", *self.options), 2)
        self.assert_kept(*NAMES)

    # Clusters that come back

    def test_a_batch_skips_a_cluster_that_gets_a_deployment(self):
        self.orphans()
        self.once(self.kubernetes.api.server, is_deletion, lambda: (self.kubernetes.scale("b", 0), self.kubernetes.add_flink_deployment("c", True)))
        result = self.clean()
        self.assert_kept("b", "c")
        self.assert_cleaned("a")
        self.check(result.code == CONFLICT and "skipped default/c: it has changed since the plan (suspended)" in result.output, "not reported")
        self.assert_code(self.holdfast("undo", self.undo_id(result)), 0)
        self.assert_kept(*NAMES)

    def test_a_long_batch_skips_a_cluster_whose_owner_has_another_name(self):
        def create_owner():
            self.kubernetes.api.store("statefulsets", {"metadata": {"name": "jobmanager", "labels": {"app": "c"}}, "spec": {"replicas": 0}})
            self.clock.advance(monotonic=MINUTE)

        self.orphans()
        self.once(self.kubernetes.api.server, is_deletion, create_owner)
        self.clean()
        self.assert_kept("c")
        self.assert_cleaned("a", "b")

    def test_a_batch_skips_a_cluster_whose_jobmanager_starts_after_the_last_check(self):
        for store in (self.kubernetes, self.zookeeper):
            self.reset()
            self.orphans(store)
            self.once(self.kubernetes.api.server, lambda request: request.path.endswith("/deployments") and request.query.get("fieldSelector") == "metadata.name=b",
                      lambda: store.scale("b", 1))
            self.assert_code(self.clean("--all", "--kubernetes"), CONFLICT)
            self.assert_kept("b")
            self.assert_cleaned("a", "c")

    # Files

    def test_a_batch_keeps_the_files_of_a_copied_cluster(self):
        self.orphans()
        self.copy("b")
        self.clean()
        self.assert_exist(*self.files["b"])
        self.assert_cleaned("a", "c")

    def test_the_ha_service_that_was_not_named_is_reported_before_the_confirmation(self):
        for store, other in ((self.kubernetes, "ZooKeeper"), (self.zookeeper, "Kubernetes")):
            self.reset()
            self.orphans(store)
            for name in ("a", "--all"):
                unconfirmed = self.attempt("orphans", "clean", name, *self.options, confirm=False)
                self.check(f"not checked: clusters on {other} HA" in unconfirmed.output, "no warning")
                self.check("not checked" not in self.clean(name, "--keep-files", "--dry-run").output, "a warning without a risk")
        self.check("not checked" not in self.clean("--all", "--kubernetes").output, "a warning although both were checked")

    def test_a_long_batch_keeps_files_that_become_needed(self):
        self.orphans()
        command = self.sandbox.start(["orphans", "clean", "--all"], Fault("stop", 3, "unlink"))  # each of the two scans unlinks a temporary file
        require(command.wait_until_stopped() and not self.kubernetes.entries("c"), "the command was not paused while it deleted files")
        self.copy("c")
        self.clock.advance(monotonic=MINUTE)
        command.resume()
        command.wait()
        self.assert_exist(*self.files["c"])
        self.assert_cleaned("a", "b")

    def test_a_cleanup_reads_no_file_of_a_running_cluster(self):
        self.reset(in_bucket=True)
        self.orphans()
        self.kubernetes.scale("b", 1)
        requests = []
        self.sandbox.bucket.server.after_request = lambda request: requests.append(f"{request.path} {request.query}")
        self.clean()
        self.check(any("/a/" in each for each in requests) and not any("/b/" in each for each in requests), f"wrong requests: {requests}")
        os.remove(self.files["b"][1])
        self.check("such as default/b, reference a missing file" in self.prepare("orphans", "list").output, "the first scan says nothing")
        self.attempt("orphans", "clean", "--all")
        self.clock.advance(wall=HOUR)
        self.check("broken-pointer" in self.prepare("orphans", "list").output, "the missing file is not reported")

    # Interruptions

    def test_a_batch_that_is_killed_at_any_point_can_be_finished_and_undone(self):
        for store in (self.kubernetes, self.zookeeper):
            for call in range(1, 1000, 17):
                self.reset()
                self.orphans(store, NAMES[:2])
                was_killed = self.clean(fault=Fault("kill", call)).fault_hit
                if call % 2:
                    self.assert_code(self.clean(), 0)
                    self.assert_cleaned(*NAMES[:2])
                listed = self.undo_list()
                self.check(len(listed) <= 1, "more than one ID")
                for entry in listed:
                    self.holdfast("undo", entry["id"], fault=Fault("kill", 1 + call // 3))
                    self.assert_code(self.holdfast("undo", entry["id"]), 0)
                self.assert_kept(*NAMES[:2])
                if not was_killed:
                    break
            require(call > 20, "the command was hardly ever killed")

    def test_an_interrupted_batch_does_not_finish_a_cluster_that_has_an_owner_again(self):
        self.orphans()
        require(self.kill_after_request(self.kubernetes.api.server, is_deletion, 3, "orphans", "clean", "--all"), "the command was not killed")
        self.kubernetes.scale("b", 0)
        self.clean("b")
        self.clean()
        self.check(self.kubernetes.entries("b"), "the checkpoints of b were deleted")
        self.assert_exist(*self.files["b"])
        self.assert_cleaned("a", "c")

    def interrupt(self, name, deletions):
        """Kills the clean-up of the only cluster, a, which has two ConfigMaps. Returns the ID of its archive."""
        self.reset()
        self.orphans(names=["a"])
        require(self.kill_after_request(self.kubernetes.api.server, is_deletion, deletions, "orphans", "clean", name), "the command was not killed")
        archive, = os.listdir(f"{self.sandbox.state_directory('alice')}/orphans/archives")
        return archive

    def check_an_owner_stops_the_repetition(self, deletions):
        for first, second in itertools.product(("a", "--all"), repeat=2):
            archive = self.interrupt(first, deletions)
            self.kubernetes.add_flink_deployment("a", True)
            remaining = self.kubernetes.entries("a")
            result = self.clean(second)
            self.assert_exist(*self.files["a"])
            self.check(self.kubernetes.entries("a") == remaining, "more HA metadata was deleted")
            self.check(HALF_DELETED in result.output and result.undo_ids == [archive], "not reported")
            self.assert_code(result, CONFLICT if second == "a" else 0)
            self.assert_code(self.holdfast("undo", archive), 0)
            self.assert_kept("a")

    def test_a_half_deleted_cluster_with_an_owner_is_reported_with_its_undo(self):
        self.check_an_owner_stops_the_repetition(1)

    def test_a_repetition_finds_the_owner_of_a_cluster_without_ha_metadata(self):
        self.check_an_owner_stops_the_repetition(2)

    def test_a_repetition_finds_an_owner_that_is_created_after_its_plan(self):
        self.interrupt("--all", 2)
        self.once(self.kubernetes.api.server, lambda request: request.path.endswith("/deployments"), lambda: self.kubernetes.scale("a", 0))
        result = self.clean()
        self.assert_exist(*self.files["a"])
        self.check(result.code == CONFLICT and "half deleted" in result.output, "not reported")

    def test_a_repetition_confirms_what_it_deletes(self):
        for name, deletions in itertools.product(("a", "--all"), (1, 2)):
            self.interrupt(name, deletions)
            for options in (["--dry-run"], []):
                result = json_of(self.clean(name, "-o", "json", *options).output)
                self.check((result["objects"], result["files"]) == (2 - deletions, 2), f"wrong counts with {options}")
            self.assert_cleaned("a")

    def test_a_repetition_with_keep_files_keeps_them(self):
        for name in ("a", "--all"):
            self.interrupt(name, 1)
            self.assert_code(self.clean(name, "--keep-files"), 0)
            self.assert_exist(*self.files["a"])
            self.check(not self.kubernetes.entries("a") and len(self.undo_list()) == 1, "the clean-up was not finished under its ID")

    def test_a_failure_after_the_first_deletion_names_the_undo(self):
        for name in ("a", "--all"):
            self.reset()
            self.orphans(names=["a"])
            self.once(self.kubernetes.api.server, is_deletion, lambda: self.kubernetes.api.forbidden_methods.add("DELETE"))
            result = self.clean(name)
            self.kubernetes.api.forbidden_methods.clear()
            self.check(result.code != 0 and HALF_DELETED in result.output, "not reported")
            self.assert_code(self.holdfast("undo", result.undo_ids[0]), 0)
            self.assert_kept("a")

    def test_ctrl_c_says_how_to_continue(self):
        self.orphans()
        self.once(self.kubernetes.api.server, is_deletion, lambda: command.send_signal(signal.SIGINT))
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))  # a background job ignores it
        command = self.sandbox.start(["orphans", "clean", "--all"])
        result = command.wait()
        self.check(result.code == -signal.SIGINT and "Repeat the command" in result.output, f"no hint: {result}")

    # Undo

    def test_an_undo_restores_nothing_under_a_leader(self):
        for name in ("a", "--all"):
            self.reset()
            self.orphans(self.zookeeper, ["a"])
            self.zookeeper.scale("a", 1)
            self.zookeeper.scale("a", 0)  # leaves the parents of the latch, as Flink does
            self.prepare("orphans", "list", *self.options)
            self.clock.advance(wall=HOUR)
            archive = self.undo_id(self.clean(name))
            self.zookeeper.scale("a", 1)
            result = self.holdfast("undo", archive)
            self.check(result.code == CONFLICT and not self.zookeeper.entries("a"), "a running cluster received old jobs")
            self.zookeeper.scale("a", 0)
            self.assert_code(self.holdfast("undo", archive), 0)
            self.assert_kept("a")

    def test_an_undo_warns_about_an_owner(self):
        for name in ("a", "--all"):
            self.reset()
            self.orphans()
            archive = self.undo_id(self.clean(name))
            self.kubernetes.scale("a", 0)
            unconfirmed = self.attempt("undo", archive, confirm=False)
            self.check(unconfirmed.output.count("has an owner") == 1 and "default/a has an owner" in unconfirmed.output, "not one warning")
            self.assert_code(self.holdfast("undo", archive), 0)
            self.assert_kept(*NAMES)

    def test_an_undo_restores_the_other_clusters_and_reports_each_that_it_cannot(self):
        self.orphans(names=(*NAMES, "d"))
        batch = self.undo_id(self.clean())
        self.kubernetes.scale("b", 1)
        shutil.rmtree(self.checkpoints["c"])
        os.remove(f"{self.sandbox.state_directory('alice')}/orphans/archives/{batch}-000001/manifest.json")
        result = self.holdfast("undo", batch)
        for text in (f"failed {batch}-000001", "skipped default/b", f"warning for default/c: {messages.METADATA_RESTORED_BUT}"):
            self.check(text in result.output, f"missing: {text}")
        self.assert_code(result, CORRUPT)
        self.assert_kept("c", "d")
        self.check(not self.kubernetes.entries("b"), "the new cluster received old jobs")
        self.kubernetes.drop("b")
        self.holdfast("orphans", "undo", batch, "--yes")
        self.assert_kept("b")

    def test_a_repeated_undo_verifies_the_clusters_that_have_not_changed(self):
        for store in self.kubernetes, self.zookeeper:
            self.reset()
            self.orphans(store, ["a", "b"])
            batch = self.undo_id(self.clean())
            shutil.rmtree(self.checkpoints["a"])
            for _ in range(2):
                self.assert_code(self.holdfast("undo", batch), CORRUPT)
            store.drop("a")
            self.assert_code(self.holdfast("undo", batch), 0)

    def test_the_undo_of_a_broken_cluster_reports_that_it_is_still_broken(self):
        for name in "a", "--all":
            self.reset()
            self.orphans(names=["a"])
            os.remove(self.files["a"][1])
            self.prepare("orphans", "list", *self.options)
            self.clock.advance(wall=HOUR)
            result = self.holdfast("undo", self.undo_id(self.clean(name)))
            self.check(result.code == 0 and messages.STILL_BROKEN in result.output, "the broken pointer was not reported")

    def test_a_long_undo_skips_a_cluster_id_that_is_used_again(self):
        self.orphans()
        batch = self.undo_id(self.clean())
        self.once(self.kubernetes.api.server, lambda request: request.method == "POST",
                  lambda: (self.kubernetes.set_counter("a", "f" * 32, 1), self.clock.advance(monotonic=MINUTE)))
        self.holdfast("undo", batch)
        self.check(not self.kubernetes.jobs("a"), "the new cluster received old jobs")
        self.assert_kept("b", "c")

    def test_one_cluster_of_a_batch_can_be_restored_alone(self):
        self.orphans()
        batch = self.undo_id(self.clean())
        self.assert_code(self.holdfast("undo", f"{batch}-000002"), 0)
        self.assert_kept("b")
        self.assert_cleaned("a", "c")

    # Cost

    def test_ten_times_the_clusters_and_pods_cost_at_most_twelve_times_the_requests_and_bytes(self):
        for store in (self.kubernetes, self.zookeeper):
            for command, small, large in growth(self.sandbox, store, 4):
                self.check(large.requests <= GROWTH_MAX * small.requests and large.response_bytes <= GROWTH_MAX * small.response_bytes,
                           f"{command} on {store.name}: {small} and {large}")
