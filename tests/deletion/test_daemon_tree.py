"""The commands reach the daemon's ZooKeeper tree through its HTTP API (`zookeeper:daemon`)."""
import json
import os
import shutil

from tests.deletion.clock import DAY
from tests.deletion.ha_store import COUNTER
from tests.lib import messages
from tests.lib.loopback_http import Response, Server
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_imports import ImportScenario

TREE = "--from", "zookeeper:daemon"
UNOWNED = *TREE, "--standalone", "--no-rest"
ACCESS = """ops admin * token ops-token-0123456789
team admin default/team token team-token-0123456789
viewer read-only * token viewer-token-0123456789
"""


class TreeScenario(ImportScenario):
    def setUp(self):
        super().setUp()
        self.sandbox.reset(door=True)
        self.zookeeper.use_endpoint()

    def job_in(self, cluster, job=JOB_A, shared=()):
        checkpoint = self.checkpoint(f"{self.cp1}/{job}", 1, shared)
        self.store_job(self.zookeeper, cluster, job, checkpoint)
        return checkpoint

    def json(self, *arguments):
        output = self.succeed(*arguments, "-o", "json").output
        return json.JSONDecoder().raw_decode(output[output.index("{"):])[0]

    def confirm_orphans(self):
        self.prepare("orphans", "list", *UNOWNED)
        self.wait(DAY)


class Commands(TreeScenario):
    def test_a_suspended_cluster_is_found_without_naming_the_tree(self):
        checkpoint = self.job_in("default/orders")
        self.job_in("other/billing", JOB_B)
        self.kubernetes.add_flink_deployment("orders", suspended=True)
        listed = {each["cluster"]: each["verdict"] for each in self.json("orphans", "list", "-A", "--all", "--no-rest")["clusters"]}
        self.assertEqual(listed, {"default/orders": "suspended", "other/billing": "unknown"})
        self.assertEqual([each["cluster"] for each in self.json("orphans", "list", "-n", "default", "--all")["clusters"]], ["default/orders"])
        self.assertEqual(self.json("orphans", "explain", "default/orders")["verdict"], "suspended")
        self.assertEqual([(each["cluster"], each["rest"], each["checkpoints"]) for each in self.json("clusters")["unmodified"]],
                         [("default/orders", None, 1), ("other/billing", None, 1)])
        self.assertRegex(self.succeed("clusters").output, r"other/billing .* none ")
        self.assertEqual([each["job"] for each in self.json("checkpoints", "list", "default/orders")["checkpoints"]], [JOB_A])
        advice, = self.json("checkpoints", "restore-advice", "default/orders")["jobs"]
        self.assertEqual((advice["restore"]["from"]["path"], advice["restore"]["runs"]), (self.uri(checkpoint), False))
        self.assertEqual([each["cluster"] for each in self.json("checkpoints", "restore-advice")["jobs"]], ["default/orders", "other/billing"])
        self.assertEqual(self.json("orphans", "explain", "default/other/billing")["cluster"], "other/billing")
        self.refuse("--from zookeeper:daemon", "orphans", "clean", "default/orders")

    def test_advice_follows_a_flinkdeployment_to_the_tree(self):
        checkpoint = self.job_in("default/orders")
        self.kubernetes.api.store("flinkdeployments", {
            "apiVersion": "flink.apache.org/v1beta1", "kind": "FlinkDeployment", "metadata": {"name": "orders"},
            "spec": {"flinkConfiguration": {"high-availability.type": "zookeeper"}, "job": {"state": "suspended"}}, "status": {"jobStatus": {"jobId": JOB_A}}})
        advice, = self.json("checkpoints", "restore-advice", "default/orders", "--kubernetes")["jobs"]
        self.assertEqual((advice["restore"]["from"]["path"], advice["resource"]["name"]), (self.uri(checkpoint), "orders"))

    def test_cleanup_and_undo(self):
        self.job_in("orders")
        self.job_in("billing", JOB_B)
        before = dict(self.zookeeper.entries("orders"))
        self.confirm_orphans()
        for undo in ("undo",), ("orphans", "undo", *TREE, "--yes"):
            cleaned = self.succeed("orphans", "clean", "orders", *UNOWNED)
            self.check(not self.zookeeper.entries("orders") and self.zookeeper.entries("billing"), "the wrong znodes were deleted")
            self.succeed(*undo, self.undo_id(cleaned))
            self.assertEqual(self.zookeeper.entries("orders"), before)
            self.assert_recoverable(self.zookeeper)
            self.confirm_orphans()
        self.assertIn("/v1/znodes", self.succeed("audit").output)

    def test_an_archive_is_not_undone_in_another_installation(self):
        self.job_in("orders")
        self.confirm_orphans()
        cleaned = self.succeed("orphans", "clean", "orders", *UNOWNED)
        self.sandbox.restart_daemon({"store": f"file://{self.sandbox.work}/other-store"})
        self.refuse("another installation", "undo", self.undo_id(cleaned))
        self.refuse("the archive belongs to", "orphans", "undo", self.undo_id(cleaned), *TREE, "--yes")
        self.check(not self.zookeeper.entries("orders"), "the znodes were restored")

    def test_a_cleanup_must_fit_one_request_but_its_undo_need_not(self):
        self.sandbox.restart_daemon({"limit.body": "4KiB"})
        for number in range(1, 9):
            self.job_in("orders", f"{number:032x}")
        before = dict(self.zookeeper.entries("orders"))
        self.confirm_orphans()
        self.refuse("limit.body", "orphans", "clean", "orders", *UNOWNED)
        self.assertEqual(self.zookeeper.entries("orders"), before)
        self.sandbox.restart_daemon({"limit.body": "1MiB"})
        cleaned = self.succeed("orphans", "clean", "orders", *UNOWNED)
        self.sandbox.restart_daemon({"limit.body": "4KiB"})
        self.succeed("undo", self.undo_id(cleaned))
        self.assertEqual(self.zookeeper.entries("orders"), before)

    def test_a_scan_reads_many_znodes_with_each_request(self):
        for number in range(1, 81):
            self.store_job(self.zookeeper, f"team/c{number}", f"{number:032x}", f"{self.cp1}/{number:032x}/chk-1")
        through_api, through_port = (self.json("orphans", "list", "--zookeeper", hosts, "--standalone", "--no-rest")
                                     for hosts in ("daemon", self.zookeeper.quorum))
        self.assertEqual(*([(each["cluster"], each["objects"], each["jobs"]) for each in scan["clusters"]] for scan in (through_api, through_port)))
        self.assertEqual(len(through_api["clusters"]), 80)
        self.assertLess(through_api["scan"]["requests"] * 5, through_port["scan"]["requests"])

    def test_move_in_and_out_and_undo(self):
        self.suspended_on(self.kubernetes)
        moved_in = self.succeed(*self.import_(self.kubernetes, self.zookeeper, "--move"))
        self.assert_recoverable(self.zookeeper)
        self.export(self.zookeeper)
        moved_out = self.succeed(*self.import_(self.zookeeper, self.daemon, "--move"))
        self.check(not self.zookeeper.jobs("orders"), "the source was kept")
        self.succeed("undo", self.undo_id(moved_out))
        self.assert_recoverable(self.zookeeper)
        self.succeed("undo", self.undo_id(moved_in))
        self.assert_recoverable(self.kubernetes)
        self.check(not self.zookeeper.jobs("orders"), "the import was not undone")

    def test_repair_and_undo(self):
        self.job_in("orders")
        newest = self.checkpoint(f"{self.cp1}/{JOB_A}", 2)
        self.store_job(self.zookeeper, "orders", JOB_A, newest)
        os.unlink(self.zookeeper.jobs("orders")[JOB_A].checkpoints[-1].handle_file)
        shutil.rmtree(newest)
        before = dict(self.zookeeper.entries("orders"))
        archive = self.json("repair", *TREE, "--cluster-id", "orders")["archive"]
        self.assertEqual([each.number for each in self.zookeeper.jobs("orders")[JOB_A].checkpoints], [1])
        self.assertIn(messages.STILL_BROKEN, self.succeed("undo", archive).output)
        self.assertEqual(self.zookeeper.entries("orders"), before)

    def test_the_default_root_is_the_daemons(self):
        self.job_in("team/orders")
        self.sandbox.restart_daemon({"orphans.zookeeper.path.root": "/flink/team"})
        self.assertEqual([each["cluster"] for each in self.json("orphans", "list", *UNOWNED)["clusters"]], ["orders"])
        self.export(self.zookeeper)

    def test_a_daemon_without_the_tree_or_the_route(self):
        self.sandbox.reset()
        self.refuse("stores no ZooKeeper tree", "orphans", "list", *UNOWNED)
        missing = json.dumps({"status": "NOT_FOUND", "message": "no such path", "retry": False}).encode()
        older = Server(lambda request: Response(404, missing, {"Content-Type": "application/json"}))
        self.addCleanup(older.close)
        self.refuse("too old", "orphans", "list", *UNOWNED, "--endpoint", older.url)


class NestedRoots(TreeScenario):
    """Each namespace has the path.root /flink/NAMESPACE."""

    def nested_job(self, namespace, name, job=JOB_A):
        """Flink knows only the last segment as its cluster ID, and names the storage directory after it."""
        self.job_in(name, job)
        for (_, number), value in self.zookeeper.entries(name).items():
            if number != COUNTER:
                self.zookeeper.put(f"{namespace}/{name}", job, number, value)
        self.zookeeper.set_counter(f"{namespace}/{name}", job, 2)
        self.zookeeper.drop(name)

    def resource(self, name, root):
        self.kubernetes.add_flink_deployment(name, True, {"high-availability.zookeeper.path.root": root})
        self.kubernetes.api.resources["flinkdeployments", name]["status"]["jobStatus"] = {"jobId": JOB_A, "state": "SUSPENDED"}

    def test_a_resource_owns_only_the_cluster_below_its_root(self):
        self.nested_job("default", "orders")
        self.nested_job("other", "orders")
        self.resource("billing", "/flink/other")
        self.resource("orders", "/flink/default/")
        owners = *TREE, "--kubernetes", "-A", "--all", "--no-rest"
        self.prepare("orphans", "list", *owners)
        self.wait(DAY)
        self.assertEqual({each["cluster"]: each["verdict"] for each in self.json("orphans", "list", *owners)["clusters"]},
                         {"default/orders": "suspended", "other/orders": "leftover-would-revive"})
        advice = "checkpoints", "restore-advice", *TREE, "--kubernetes"
        self.assertIn("flink run", self.succeed(*advice, "other/orders").output)
        self.assertRegex(self.succeed(*advice, "default/orders").output, r"kubectl --kubeconfig \S+ --context \S+ patch flinkdeployment orders -n default")

    def test_the_advice_reads_the_resources_of_the_clusters_namespace(self):
        self.nested_job("default", "orders")
        self.resource("orders", "/flink/default")
        kubeconfig = json.loads(self.kubernetes.api.kubeconfig())
        kubeconfig["contexts"][0]["context"]["namespace"] = "empty"
        with open(f"{self.sandbox.work}/empty.kubeconfig", "w") as file:
            json.dump(kubeconfig, file)
        advice = self.succeed("checkpoints", "restore-advice", "default/orders", *TREE, "--kubeconfig", file.name)
        self.assertIn("patch flinkdeployment orders -n default", advice.output)

    def test_a_move_keeps_the_namespace(self):
        self.suspended_on(self.kubernetes)
        name = "--cluster-id", "default/orders"
        moved_in = self.succeed("import", "--from", "kubernetes", "--to", "zookeeper:daemon", *name, "--move")
        self.check(self.zookeeper.jobs("default/orders") and not self.zookeeper.entries("orders"), "the namespace was dropped")
        moved_out = self.succeed("import", *TREE, "--to", "holdfast", *name, "--move")
        self.check(not self.zookeeper.jobs("default/orders"), "the source was kept")
        for moved in moved_out, moved_in:
            self.succeed("undo", self.undo_id(moved))
        self.assert_recoverable(self.kubernetes)

    def test_an_archive_carries_the_jars_to_where_flink_reads_them(self):
        self.nested_job("team", "orders")
        jar = self.jar("orders", f"job_{JOB_A}")
        archive, storage = f"{self.storage.root}/archive", f"{self.storage.root}/new-ha"
        self.storage.write(conf := f"{self.sandbox.work}/flink/config.yaml", b"high-availability.cluster-id: orders")
        self.assertNotIn("not checked", self.succeed("export", archive, *TREE, "--cluster-id", "team/orders", "--flink-conf", conf).output)
        for name, directory in ("next/orders", "orders"), ("/whole/orders", "whole/orders"):
            self.succeed("import", archive, "--to", "zookeeper:daemon", "--cluster-id", name, "--storage-dir", self.uri(storage))
            self.check(self.zookeeper.jobs(name.lstrip("/")), f"{name} was not imported")
            self.assert_exist(jar.replace(f"{self.storage.ha_directory}/orders", f"{storage}/{directory}"))

    def test_clusters_are_listed_and_shown_by_their_namespace(self):
        self.nested_job("team", "orders")
        self.nested_job("other", "orders", JOB_B)
        self.assertEqual([each["cluster"] for each in self.json("clusters", "-n", "team")["unmodified"]], ["team/orders"])
        for name in ("team/orders",), ("default/team/orders",), ("orders", "-n", "team"):
            shown = self.json("clusters", "show", *name)
            self.assertEqual((shown["cluster"], shown["ha"], shown["jobs"]), ("team/orders", "zookeeper", 1))
        self.assertRegex(self.succeed("clusters", "show", "team/orders").output, r"leader +none\njobs +1, 1 checkpoint")
        self.refuse("not registered", "clusters", "show", "third/orders")
        self.refuse("orphans clean team/orders --from zookeeper:daemon --standalone", "clusters", "delete", "team/orders")


class Tokens(TreeScenario):
    def require_tokens(self, folder_rules=""):
        self.daemon.token = "ops-token-0123456789"
        self.addCleanup(setattr, self.daemon, "token", "")
        with open(f"{self.sandbox.work}/access", "w") as access:
            access.write(ACCESS + folder_rules)
        self.sandbox.reconfigure_daemon({"security.access-file": access.name})

    def token(self, user):
        with open(f"{self.sandbox.work}/{user}.token", "w") as file:
            file.write(f"{user}-token-0123456789")
        return "--token-file", file.name

    def test_a_token_sees_and_changes_only_its_clusters(self):
        self.job_in("team/orders")
        self.job_in("secret/billing", JOB_B)
        graph_file = self.zookeeper.jobs("team/orders")[JOB_A].graph_file
        self.confirm_orphans()
        self.require_tokens()
        listed = self.json("orphans", "list", *UNOWNED, *self.token("team"))
        self.assertEqual([each["cluster"] for each in listed["clusters"]], ["team/orders"])
        self.assertNotIn("secret", json.dumps(listed))
        self.assertIn("access rule", listed["scan"]["not_checked"])
        self.refuse("access rule", "orphans", "clean", "secret/billing", *UNOWNED, *self.token("team"))
        self.refuse("FORBIDDEN", "orphans", "clean", "secret/billing", *UNOWNED, *self.token("viewer"))
        cleaned = self.succeed("orphans", "clean", "team/orders", *UNOWNED, *self.token("team"))
        self.check(not self.zookeeper.entries("team/orders") and self.zookeeper.entries("secret/billing"), "the wrong znodes were deleted")
        self.assert_exist(graph_file)
        self.check("--token-file" in cleaned.output, "the command for the undo lacks the token")
        self.succeed("undo", self.undo_id(cleaned), *self.token("team"))
        self.check(self.zookeeper.entries("team/orders"), "the znodes were not restored")

    def test_a_file_that_only_a_hidden_znode_needs(self):
        shared, garbage = (self.state_file(f"{self.cp1}/{JOB_A}/shared") for _ in range(2))
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.store_job(self.zookeeper, "secret", JOB_B, self.checkpoint(f"{self.cp2}/{JOB_B}", 2, [shared]))
        self.wait(2 * DAY)
        self.require_tokens()
        sweep = "gc", "run", "--job-folder", f"{self.cp1}/{JOB_A}", *TREE, "--apply"
        self.holdfast(*sweep, *self.token("team"))
        self.assert_exist(shared, garbage)
        self.succeed(*sweep, *self.token("ops"))
        self.assert_exist(shared)
        self.assert_deleted(garbage)

    def test_state_of_clusters_that_a_token_cannot_see(self):
        plugin = PluginJob(self, "secret", JOB_A, self.cp1)
        retained = [plugin.complete(1, [plugin.shared_file()]), self.job_in("secret/billing", JOB_B)]
        plugin.suspend()
        files = self.jar("secret", f"job_{JOB_A}"), self.jar("secret/billing", f"job_{JOB_B}"), self.zookeeper.jobs("secret/billing")[JOB_B].graph_file
        self.job_in("team/orders", "c" * 32)
        expired = self.checkpoint(f"{self.cp1}/{'d' * 32}", 1)
        self.wait(40 * DAY)
        self.require_tokens()
        for source in ("--holdfast",), ("--from", "zookeeper:daemon/flink/team"):
            access = *source, *self.token("team")
            self.succeed("gc", "run", "--folder", self.cp1, "--older-than", "30d", "--apply", *access)
            self.succeed("gc", "run", "--ha-folder", self.storage.ha_directory, "--sole", "--apply", *access)
            self.refuse("all clusters", "gc", "run", "--ha-folder", self.storage.ha_directory, "--ended-cluster", "secret", "--apply", *access)
            for checkpoint in retained:
                self.refuse("cluster hidden-", "checkpoints", "delete", checkpoint, "--ended", *access)
                self.assert_intact(checkpoint)
            self.assert_exist(*files)
        self.assert_deleted(expired)

    def test_a_team_sweeps_its_job_but_not_what_a_hidden_job_has_claimed(self):
        ours = PluginJob(self, "team", JOB_A, self.cp1)
        lent, garbage = ours.shared_file(), ours.shared_file()
        theirs = PluginJob(self, "secret", JOB_B, self.cp2)
        theirs.claim(ours.complete(1, [lent]), lent)
        theirs.cancel()
        ours.complete_later(2)
        self.wait(2 * DAY)
        self.require_tokens()
        self.succeed("gc", "run", "team", JOB_A, "--apply", *self.token("team"))
        self.assert_exist(lent)
        self.assert_deleted(garbage)

    def test_a_hidden_job_extends_the_search_of_a_team(self):
        ours = PluginJob(self, "team", JOB_A, f"{self.storage.root}/teams/ours/checkpoints")
        lent, garbage = ours.shared_file(), ours.shared_file()
        PluginJob(self, "secret", JOB_B, self.cp2).complete(1)
        unlisted = self.checkpoint(f"{self.cp2}/{'c' * 32}", 2, [lent])
        ours.complete_later(2)
        self.wait(2 * DAY)
        self.require_tokens(f"folder default/team {self.storage.root}/teams/ours\nfolder default/secret {self.cp2}\n")
        self.succeed("gc", "run", "team", JOB_A, "--apply", *self.token("team"))
        self.assert_intact(unlisted)
        self.assert_deleted(garbage)

    def test_a_hidden_job_whose_directory_is_a_link_into_that_of_a_team(self):
        os.makedirs(f"{self.cp1}/moved")
        os.symlink(f"{self.cp1}/moved", link := f"{self.storage.root}/theirs")
        theirs = PluginJob(self, "secret", JOB_B, link)
        retained = theirs.complete(1, [theirs.shared_file()])
        theirs.suspend()
        expired = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.wait(40 * DAY)
        self.require_tokens(f"folder default/team {self.cp1}\nfolder default/secret {link}\n")
        self.succeed("gc", "run", "--folder", self.cp1, "--older-than", "30d", "--apply", "--holdfast", *self.token("team"))
        self.assert_exist(f"{retained}/_metadata")
        self.assert_deleted(expired)

    def test_an_older_daemon_that_omits_hidden_roots(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.wait(2 * DAY)
        page = json.dumps({"roots": [], "revision": 1, "incomplete": None, "not_checked": "the daemon's clusters that you cannot access"}).encode()
        older = Server(lambda request: Response(200, page, {"Content-Type": "application/json"}))
        self.addCleanup(older.close)
        self.refuse("upgrade holdfastd", "checkpoints", "delete", checkpoint, "--ended", "--endpoint", older.url)
        self.assert_intact(checkpoint)

    def test_another_teams_cluster_is_forbidden_and_not_missing(self):
        self.job_in("secret/billing")
        self.suspended_on(self.kubernetes)
        self.require_tokens()
        for command in (("export", f"{self.storage.root}/archive", *TREE, "--cluster-id", "secret/billing"), ("repair", *TREE, "--cluster-id", "secret/billing"),
                        ("import", "--from", "kubernetes", "--to", "zookeeper:daemon/flink/secret", "--cluster-id", "orders")):
            self.check(self.holdfast(*command, *self.token("team")).code == 3, "the exit code is not that of a missing permission")
