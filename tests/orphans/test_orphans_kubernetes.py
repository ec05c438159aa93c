"""`holdfast orphans` against a real API server: HA ConfigMaps of every layout, looked at, judged, cleaned and brought back."""
import contextlib
import http.server
import json
import os
import pty
import shlex
import subprocess
import threading
import unittest
from pathlib import Path

from tests.lib import kube, messages
from tests.lib.door import Door
from tests.lib.failure import wait_until
from tests.lib.leftovers import Leftovers
from tests.lib.zookeeper_client import Client
from tests.orphans.base import BOUND_S, CONFLICT, CORRUPT, DENIED, INVALID, NOT_FOUND
from tests.orphans.kubernetes_access import Access  # noqa: F401
from tests.orphans.kubernetes_owners import Labels, OpenShift, Resting  # noqa: F401
from tests.orphans.on_kubernetes import Hooked, OnKubernetes, rules_to
from tests.orphans.test_migration import plan
from tests.rpc.harness import Daemon

LAYOUTS = ("1.14", "1.20", "2.2", "2.3")


class Looking(OnKubernetes):
    def test_leftovers_of_every_layout_would_revive_a_job(self):
        for layout in LAYOUTS:
            self.leftovers(f"app-{layout.replace('.', '-')}", layout=layout)
        found = self.json("list", "--wait")["clusters"]
        self.assertEqual({each["cluster"]: each["verdict"] for each in found},
                         {f"app-{layout.replace('.', '-')}": "leftover-would-revive" for layout in LAYOUTS}, found)
        for each in found:
            self.assertTrue(each["orphan"])
            self.assertFalse([name for name in each["objects"] if name.startswith("flink-config-")])

    def test_one_look_proves_nothing(self):
        self.leftovers()
        found, = self.json("list")["clusters"]
        self.assertEqual((found["verdict"], found["orphan"]), ("unknown", False))
        self.assertIn("seen-once", [reason["code"] for reason in found["reasons"]])

    def test_explain_tells_the_checkpoint(self):
        left = self.leftovers()
        self.assertIn("seen-once", self.run_cli("explain", "my-app"))
        text = self.run_cli("explain", "my-app", "--wait")
        for part in ("leftover-would-revive", left.job, "812", *left.names()):
            self.assertIn(part, text)
        evidence = self.json("explain", f"{self.namespace}/my-app")["evidence"]
        self.assertEqual({each["path"] for each in evidence["pointer"]}, {f"file:{path}" for path in left.files})
        self.assertEqual({each["next"] for each in evidence["counter"]}, {813})
        self.assertEqual(evidence["cluster"]["storage"], f"file:{self.storage.folder}")

    def test_owners_of_every_kind_keep_it(self):
        self.leftovers("by-name")
        self.workload("Deployment", "by-name")
        self.leftovers("at-rest")
        self.workload("Deployment", "at-rest", replicas=0)
        self.leftovers("by-argument")
        self.workload("StatefulSet", "other", labels={"any": "thing"},
                      arguments=["jobmanager", "-Dkubernetes.cluster-id=by-argument"])
        self.leftovers("by-file")
        self.api.call("POST", self.path(), {"metadata": {"name": "settings"},
                                            "data": {"flink-conf.yaml": "a: b\nkubernetes.cluster-id: by-file\n"}})
        body = self.workload("Deployment", "third", labels={"some": "where"}, arguments=["jobmanager"])
        volumes = [{"name": "conf", "configMap": {"name": "settings"}}]
        self.api.call("PATCH", f"/apis/apps/v1/namespaces/{self.namespace}/deployments/{body['metadata']['name']}",
                      {"spec": {"template": {"spec": {"volumes": volumes}}}}, "application/strategic-merge-patch+json")
        verdicts = self.verdicts("--all")
        self.assertEqual(verdicts, {"by-name": "starting", "at-rest": "suspended", "by-argument": "starting",
                                    "by-file": "starting"})
        for cluster, verdict in verdicts.items():
            self.assert_not_cleaned(cluster, verdict)

    def test_a_fresh_lease_lives(self):
        self.leftovers("alive", renewed_s=0, lease_s=15)
        self.assertEqual(self.verdicts("--all"), {"alive": "live"})

    def test_what_may_not_be_read_is_kept(self):
        self.leftovers()
        self.user = "nobody"
        self.assertIn("403", self.run_cli("list", code=DENIED))
        self.allow("nobody", [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get", "list"]}])
        found, = self.json("list", "--wait")["clusters"]
        self.assertEqual(found["verdict"], "unknown")
        why = json.dumps(found["reasons"])
        for part in ("deployments", "pods", "403"):
            self.assertIn(part, why)
        self.assert_not_cleaned("my-app", "unknown")
        self.assertEqual(len(self.maps()), 3)

    def test_all_namespaces_and_one(self):
        self.leftovers()
        other = self.namespace
        self.setUp()
        self.leftovers("second")
        every = {(each["namespace"], each["cluster"]) for each in self.json("list", "-A")["clusters"]}
        self.assertGreaterEqual(every, {(other, "my-app"), (self.namespace, "second")})
        self.assertEqual([each["cluster"] for each in self.json("list")["clusters"]], ["second"])

    def test_outputs(self):
        self.leftovers()
        self.assertEqual(self.run_cli("list", "-o", "name"), f"{self.namespace}/my-app\n")
        self.assertIn("VERDICT", self.run_cli("list"))
        self.assertIn('verdict: "unknown"', self.run_cli("list", "-o", "yaml"))
        self.assertNotIn("my-app", self.run_cli("list", "--older-than", "1h"))


class Cleaning(OnKubernetes):
    def test_clean_and_undo(self):
        for layout in LAYOUTS:
            with self.subTest(layout=layout):
                cluster = f"app-{layout.replace('.', '-')}"
                left = self.leftovers(cluster, layout=layout)
                before, contents = self.maps(), {path: path.read_bytes() for path in left.files}
                plan = self.run_cli("clean", cluster, "--wait", "--dry-run")
                self.assertIn(f"plan: archive {len(left.names())} object(s) and {len(left.files)} file(s)", plan)
                self.assertEqual(self.maps(), before)
                done = self.json("clean", cluster, "--wait", "--yes")
                self.assertEqual((done["objects"], done["files"]), (len(left.names()), len(left.files)))
                self.assertEqual(set(before) - set(self.maps()), set(left.names()))
                self.assertFalse([path for path in left.files if path.exists()])
                archive = Path(done["archive"])
                manifest = self.assert_archived(archive, contents)
                self.assertEqual(manifest["verdict"], "leftover-would-revive")
                self.assertIn(f"{self.namespace}/{cluster}", {line["cluster"] for line in self.audit()})
                self.assertIn(f"'{cluster}'", self.run_cli("clean", cluster, "--yes", code=NOT_FOUND))
                for _ in range(2):  # the second time nothing is left to do
                    self.run_cli("undo", archive.name, "--yes")
                    self.assertEqual(self.maps(), before)
                    self.assertEqual({path: path.read_bytes() for path in left.files}, contents)

    def test_a_quarantine_leaves_the_files(self):
        left = self.leftovers()
        before, contents = self.maps(), {path: path.read_bytes() for path in left.files}
        self.assertIn("keep the files", self.run_cli("clean", "my-app", "--wait", "--keep-files", "--dry-run"))
        done = self.json("clean", "my-app", "--keep-files", "--wait", "--yes")
        self.assertEqual((done["objects"], done["files"]), (len(left.names()), 0))
        self.assertEqual(set(before) - set(self.maps()), set(left.names()))
        self.assertEqual({path: path.read_bytes() for path in left.files}, contents)
        manifest = self.assert_archived(Path(done["archive"]), contents)
        self.assertTrue(manifest["keeps_files"])
        # Also when somebody has swept the folder meanwhile, all of it comes back.
        left.files[0].unlink()
        self.undo(done["archive"])
        self.assertEqual(self.maps(), before)
        self.assertEqual({path: path.read_bytes() for path in left.files}, contents)

    def test_what_the_daemon_does_by_its_policy(self):
        for policy, keeps in (("report", None), ("quarantine", True), ("clean", False)):
            with self.subTest(policy=policy):
                self.setUp()
                left = self.leftovers()
                before, contents = self.maps(), {path: path.read_bytes() for path in left.files}
                kubeconfig = self.access()[1]
                with Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig=kubeconfig,
                            orphans_kubernetes_namespace=self.namespace, orphans_interval="1s", orphans_min__age="1s",
                            orphans_policy=policy, orphans_state__dir=self.state) as daemon:
                    def told(field, daemon=daemon):
                        return [each for each in daemon.call("GET", "/v1/orphans")[1]["clusters"] if each[field]]
                    if keeps is None:
                        wait_until(lambda: told("orphan"), 60, "the leftovers to be found", poll=0.2)
                        self.assertEqual(self.maps(), before)
                        continue
                    wait_until(lambda names=set(left.names()): not names & set(self.maps()), 60, "the leftovers to go", poll=0.2)
                    wait_until(lambda: any((path / "cleaned").exists() for path in self.archives()), 60, "the clean-up to end")
                archive, = self.archives()
                self.assert_archived(archive, contents)
                self.assertEqual({path for path in left.files if path.exists()}, set(left.files) if keeps else set())
                self.run_cli("undo", archive.name, "--yes")
                self.assertEqual(self.maps(), before)
                self.assertEqual({path: path.read_bytes() for path in left.files}, contents)

    def test_the_name_of_a_job_adds_nothing_to_the_log(self):
        name = 'orders\x1b[2K" event=audit who="ops'
        left = Leftovers(self.storage, "my-app")
        left.plan.write_bytes(plan(name))
        left.put(self.api, self.namespace)
        with Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig=self.access()[1],
                    orphans_kubernetes_namespace=self.namespace, orphans_interval="1s", orphans_min__age="1s") as daemon:
            line = wait_until(lambda: [each for each in daemon.log_text().splitlines() if "event=orphans.found" in each], 60,
                              lambda: f"the leftovers in the log: {daemon.log_text()[-1500:]} {daemon.call('GET', '/v1/orphans')[1]}", poll=0.2)[0]
        fields = [field.partition("=") for field in shlex.split(line)]
        self.assertEqual([key for key, _, _ in fields], ["ts", "level", "event", "namespace", "cluster", "verdict", "next_start"])
        self.assertIn(name.replace("\x1b", "?"), fields[-1][2])

    def test_nothing_without_a_word(self):
        self.leftovers()
        before = self.maps()
        self.assertIn("Use --yes", self.run_cli("clean", "my-app", "--wait", code=INVALID))
        self.assertEqual((self.maps(), self.archives()), (before, []))

    def test_undo_refuses_when_the_name_is_used_again(self):
        left = self.leftovers()
        archive = self.json("clean", "my-app", "--wait", "--yes")["archive"]
        name = left.names()[-1]
        self.api.call("POST", self.path(), {"metadata": {"name": name}, "data": {"counter": "7"}})
        before = self.maps()
        self.assertIn(messages.DIFFERENT_CONTENT, self.run_cli("undo", archive, "--yes", code=CONFLICT))
        self.assertEqual(self.maps(), before)
        self.assertFalse([path for path in left.files if path.exists()])
        self.api.call("DELETE", self.path(name))
        self.run_cli("undo", archive, "--yes")
        self.assertTrue(all(path.exists() for path in left.files))

    def test_a_damaged_archive_is_not_believed(self):
        self.leftovers()
        archive = Path(self.json("clean", "my-app", "--wait", "--yes")["archive"])
        victim = archive / "files" / "0001"
        victim.write_bytes(victim.read_bytes() + b"x")
        self.assertIn("SHA-256", self.run_cli("undo", archive, "--yes", code=CORRUPT))
        self.assertEqual(len(self.maps()), 1)

    def test_files_on_storage_that_is_not_here_stay(self):
        left = Leftovers(self.storage, "my-app")
        for each in left.config_maps():
            text = json.dumps(each["data"])
            self.assertIn("my-app", each["metadata"]["name"])
            self.api.call("POST", self.path(), {**each, "data": json.loads(text)})
        (self.scratch / "ha").rename(self.scratch / "away")
        done = self.json("clean", "my-app", "--wait", "--yes")
        self.assertEqual((done["objects"], done["files"]), (2, 0))
        self.assertIn(messages.JOB_NOT_CHECKED, self.run_cli("undo", done["archive"], "--yes", code=8))
        self.assertEqual(len(self.maps()), 3)

    def test_what_may_not_be_deleted_is_found_before_anything_goes(self):
        self.leftovers()
        before = self.maps()
        self.user = "nobody"
        self.allow("nobody", rules_to("get", "list"))
        self.assertIn("403", self.run_cli("clean", "my-app", "--wait", "--yes", code=DENIED))
        self.assertEqual(self.maps(), before)


class FilesOfOthers(OnKubernetes):
    """Two clusters may name one file: whoever moves a cluster copies its ConfigMaps."""

    def assert_left(self, done, left, why):
        self.assertEqual((done["objects"], done["files"], done["files_left"]), (len(left.names()), 0, len(left.files)))
        self.assertIn(why, done["files_left_why"])
        self.assertTrue(all(path.exists() for path in left.files))

    def test_what_another_namespace_names_stays(self):
        left = self.leftovers()
        left.put(self.api, self.space())
        done = self.json("clean", "my-app", "--wait", "--yes")
        self.assert_left(done, left, messages.FILES_OF_OTHER_CLUSTER)
        self.assertEqual({line["what"] for line in self.audit() if line["action"] == "left file"}, {f"file:{path}" for path in left.files})
        self.run_cli("undo", done["archive"], "--yes")
        self.assertEqual(len(self.maps()), 3)

    def test_the_daemon_leaves_them_as_well(self):
        left = self.leftovers()
        other = self.space()
        left.put(self.api, other)
        self.api.call("PATCH", f"/api/v1/namespaces/{other}/configmaps/{left.names()[0]}", {"metadata": {"annotations": {
            "holdfast.io/keep": "it was moved here"}}}, "application/merge-patch+json")
        with Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig=self.access()[1], orphans_kubernetes_namespace=self.namespace,
                    orphans_interval="1s", orphans_min__age="1s", orphans_policy="clean", orphans_state__dir=self.state) as daemon:
            wait_until(lambda: any((path / "cleaned").exists() for path in self.archives()), 60, "the clean-up to end", poll=0.2)
            wait_until(lambda: "event=orphans.cleaned" in daemon.log_text(), 60, "a word about it", poll=0.1)
            self.assertIn(f'files=0 files_left=3 why="{messages.FILES_OF_OTHER_CLUSTER}"', daemon.log_text())
        self.assertTrue(all(path.exists() for path in left.files))

    def test_who_sees_one_namespace_alone_removes_no_files(self):
        left = self.leftovers()
        self.user = "nobody"
        self.allow("nobody", rules_to("get", "list", "delete", "create"))
        said = self.run_cli("clean", "my-app", "--wait", "--yes")
        for part in ("removed 2 object(s) and 0 file(s)", "3 file(s) were kept: another cluster may need them", "of all namespaces", "gc run"):
            self.assertIn(part, said)
        self.assertTrue(all(path.exists() for path in left.files))

    def test_what_is_in_the_folder_of_another_cluster_stays(self):
        other = Leftovers(self.storage, "other")
        mine = Leftovers(self.storage, "my-app", checkpoints=())
        mine.checkpoints = other.checkpoints  # as somebody wrote them into the ConfigMap
        mine.put(self.api, self.namespace)
        done = self.json("clean", "my-app", "--wait", "--yes")
        self.assertEqual((done["files"], done["files_left"]), (1, 2))
        self.assertIn("outside this cluster's directory", done["files_left_why"])
        self.assertTrue(all(path.exists() for path in other.files))


class HandedOn(OnKubernetes):
    """An archive that came from elsewhere is read as what a stranger wrote."""

    def setUp(self):
        super().setUp()
        self.left = self.leftovers()
        self.contents = {path: path.read_bytes() for path in self.left.files}
        self.archive = Path(self.json("clean", "my-app", "--wait", "--yes")["archive"])

    def test_its_files_go_below_a_folder_that_somebody_names(self):
        archive = self.elsewhere(self.archive)
        self.assertIn(f"{self.storage.folder}/my-app; use --storage-dir", self.run_cli("undo", archive, "--yes", code=INVALID))
        self.assertIn("use --storage-dir", self.run_cli("undo", archive, "--yes", "--storage-dir", self.scratch / "else", code=INVALID))
        self.assertEqual((len(self.maps()), [path for path in self.left.files if path.exists()]), (1, []))
        self.run_cli("undo", archive, "--yes", "--storage-dir", f"file://{self.storage.folder}")
        self.assertEqual({path: path.read_bytes() for path in self.left.files}, self.contents)

    def test_who_is_asked_sees_the_places(self):
        archive = self.elsewhere(self.archive)
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        with subprocess.Popen(self.command("undo", archive), stdin=theirs, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as child:
            os.close(theirs)
            os.write(ours, b"y\n")
            _, said = child.communicate(timeout=BOUND_S)
        self.assertEqual(child.returncode, 0, said)
        self.assertIn(f"3 file(s) will be restored to file:{self.storage.folder}/my-app\n", said)
        self.assertEqual({path: path.read_bytes() for path in self.left.files}, self.contents)

    def test_a_manifest_that_was_changed_is_refused(self):
        def of_file(uri):
            return lambda manifest: manifest["files"][0].update(uri=uri)

        def of_object(**more):
            return lambda manifest: manifest["objects"][0].update(more)
        name = self.left.files[0].name
        for change, word in ((of_file(f"file:{self.scratch}/my-app/authorized_keys"), "not a valid HA metadata file"),
                             (of_file(f"file:{self.storage.folder}/../else/{name}"), "not a valid HA metadata file"),
                             (of_object(namespace="x/pods?dryRun=All&y="), "not a valid HA ConfigMap of its cluster"),
                             (of_object(namespace="kube-system"), "not a valid HA ConfigMap of its cluster"),
                             (of_object(name="../../../namespaces"), "not a valid HA ConfigMap of its cluster"),
                             (of_object(name="other-cluster-config-map"), "not a valid HA ConfigMap of its cluster")):
            with self.subTest(word=word):
                archive = self.elsewhere(self.archive, change)
                self.assertIn(word, self.run_cli("undo", archive, "--yes", code=CORRUPT))
                self.assertEqual(len(self.maps()), 1)
        self.assertEqual([path for path in self.scratch.rglob(name) if path.is_file()], [])


class Changes(OnKubernetes):
    """The proxy lets something happen between two requests, or answers itself."""

    def setUp(self):
        super().setUp()
        self.proxy = kube.Proxy(self.server)
        self.hooked = self.proxy.requests = Hooked()
        self.addCleanup(self.proxy.close)

    def access(self):
        config = self.server.kubeconfig("config-proxy", {"token": self.server.tokens[self.user]}, server=self.proxy.url)
        return ["--kubeconfig", config, "-n", self.namespace]

    def change(self, name):
        self.api.call("PATCH", self.path(name), {"data": {"counter": "900"}}, "application/merge-patch+json")

    def refused(self, left, text):
        """Nothing was touched, and a second clean-up is a fresh one."""
        before = self.maps()
        self.assertIn(text, self.run_cli("clean", "my-app", "--wait", "--yes", code=CONFLICT))
        self.assertTrue(all(path.exists() for path in left.files))
        return before

    def test_a_change_while_it_is_archived(self):
        left = self.leftovers()
        job = left.names()[1]
        self.run_cli("list", "--wait")
        seen = self.hooked.at("GET", f"configmaps/{job}", 1, lambda: self.change(job))
        before = self.refused(left, messages.CHANGED_SINCE)
        self.assertTrue(seen)
        self.assertEqual(set(self.maps()), set(before))

    def test_an_owner_that_comes_meanwhile(self):
        left = self.leftovers()
        job = left.names()[1]
        self.run_cli("list", "--wait")
        self.hooked.at("GET", f"configmaps/{job}", 1, lambda: self.workload("Deployment", "my-app"))
        before = self.refused(left, "Nothing was changed")
        self.assertEqual(self.maps(), before)

    def test_a_change_before_the_first_delete(self):
        left = self.leftovers()
        self.run_cli("list", "--wait")
        seen = self.hooked.at("DELETE", "configmaps/", 1, lambda: self.change(left.names()[1]))
        before = self.refused(left, "409")
        self.assertEqual(len(seen), 2)  # both of them dry runs
        self.assertEqual(set(self.maps()), set(before))

    def test_a_change_after_the_first_delete_brings_back_what_went(self):
        left = self.leftovers()
        self.run_cli("list", "--wait")
        seen = self.hooked.at("DELETE", "configmaps/", 4, lambda: self.change(left.names()[1]))
        before = self.refused(left, "409")
        self.assertEqual(len(seen), 4)
        after = self.maps()
        self.assertEqual(after.pop(left.names()[1])[0]["counter"], "900")
        before.pop(left.names()[1])
        self.assertEqual(after, before)
        self.hooked.hook = None
        self.run_cli("clean", "my-app", "--wait", "--yes")
        self.assertEqual(len(self.maps()), 1)

    def test_a_clean_up_is_finished_where_it_was_begun(self):
        left = self.leftovers()
        self.run_cli("list", "--wait")
        self.hooked.at("DELETE", "configmaps/", 3, lambda: self.proxy.fault("DELETE", code=403, count=1))
        self.run_cli("clean", "my-app", "--yes", code=DENIED)
        self.assertEqual(set(left.names()) & set(self.maps()), {left.names()[1]})
        done = self.json("clean", "my-app", "--yes")
        self.assertEqual((done["completed"], done["objects"], done["files"]), (True, 1, len(left.files)))

    def test_it_is_not_finished_at_another_server_of_the_same_address(self):
        """As when a port is forwarded to another cluster, which has none of the objects."""
        left = self.leftovers()
        before, contents = self.maps(), {path: path.read_bytes() for path in left.files}
        self.run_cli("list", "--wait")
        self.proxy.fault("DELETE", code=403, count=1)
        self.run_cli("clean", "my-app", "--yes", code=DENIED)
        for name in left.names():
            self.api.call("DELETE", self.path(name))
        self.assertIn("another server at the same address", self.run_cli("clean", "my-app", "--yes", code=CONFLICT))
        self.assertEqual({path: path.read_bytes() for path in left.files if path.exists()}, contents)
        archive, = self.archives()
        self.run_cli("undo", archive.name, "--yes")
        self.assertEqual(self.maps(), before)

    def test_a_daemon_that_leads_no_more_begins_with_no_other_cluster(self):
        for method, number, gone in (("GET", 1, ()), ("DELETE", 1, ("a-app",))):  # while it archives, and when objects go
            with self.subTest(method=method):
                self.setUp()
                left = {cluster: self.leftovers(cluster) for cluster in ("a-app", "b-app")}
                before = self.maps()
                leases = kube.Proxy(self.server)
                self.addCleanup(leases.close)
                election = self.server.kubeconfig("config-leases", {"token": self.server.tokens["admin"]}, server=leases.url)
                daemon = Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig=self.access()[1], orphans_policy="clean",
                                orphans_kubernetes_namespace=self.namespace, orphans_interval="1s", orphans_min__age="1s",
                                orphans_state__dir=self.state, election="kubernetes", election_kubernetes_kubeconfig=election,
                                election_kubernetes_namespace=self.namespace)
                self.addCleanup(daemon.remove)

                # After SIGTERM, the cleanup has only one second, so the result would depend on the machine's load.
                def step_down_for_good(daemon=daemon, leases=leases):
                    leases.fault("*", code=503)
                    wait_until(lambda: daemon.port, BOUND_S, "the daemon's port")
                    daemon.call("POST", "/v1/step-down")
                    wait_until(lambda: "daemon.stepped_down" in daemon.log_text(), BOUND_S, "the end of its lead")
                seen = self.hooked.at(method, f"configmaps/{left['a-app'].names()[0]}", number, step_down_for_good)
                daemon.is_ready = lambda: True
                daemon.start()
                wait_until(lambda daemon=daemon: "cluster=b-app" in daemon.log_text().partition("orphans.not_cleaned")[2], BOUND_S, daemon.log_text)
                self.assertEqual(daemon.stop(), 0, daemon.log_text())
                self.assertTrue(seen)
                self.assertEqual(self.maps(), {name: each for name, each in before.items() if not any(name in left[of].names() for of in gone)})
                self.assertTrue(all(path.exists() for of in left for path in left[of].files), "only the leader knows all roots")
                self.assertEqual([(path / "cleaned").exists() for path in self.archives()], [True] * bool(gone))

    def test_a_server_that_fails_for_a_while(self):
        self.leftovers()
        self.proxy.fault("*", code=503, count=3)
        self.proxy.fault("*", code=429, retry_after=1, count=1)
        self.assertEqual(self.verdicts(), {"my-app": "leftover-would-revive"})
        self.proxy.fault("DELETE", lose_answer=True, count=1)
        self.proxy.fault("DELETE", code=500, count=1)
        self.run_cli("clean", "my-app", "--yes")
        self.assertEqual(len(self.maps()), 1)

    def test_pages_and_a_list_that_has_expired(self):
        body = {"type": "flink-native-kubernetes"}
        for number in range(520):
            self.api.call("POST", self.path(), {"metadata": {"name": f"c{number:04d}-cluster-config-map", "labels": body}})
        gone = self.proxy.fault("GET", code=410, count=1, part="continue=")
        found = self.json("list")["clusters"]
        self.assertEqual([each["cluster"] for each in found], [f"c{number:04d}" for number in range(520)])
        self.assertEqual(len(gone.hits), 1)
        pages = [path for _, _, path, _ in self.proxy.requests if "configmaps?" in path and "labelSelector=type%3D" in path]
        self.assertEqual(len(pages), 5)  # one, none, and all three again


class Asking(OnKubernetes):
    """Whoever may write a ConfigMap says where a JobManager is: it is asked for its jobs, and nothing else there for anything."""

    def setUp(self):
        super().setUp()
        paths = self.paths = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                paths.append(self.path)
                self.send_response(200)
                self.end_headers()
                self.wfile.write(b'{"jobs": []}')

            def log_message(self, *_):
                pass
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.place = f"http://127.0.0.1:{server.server_port}"
        self.leftovers(address=f"{self.place}/any/path?x=")

    def asked(self, **settings):
        """What the daemon asked for in its first look, and where it says the interface is."""
        with Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig=self.access()[1], orphans_kubernetes_namespace=self.namespace,
                    orphans_interval="1h", orphans_state__dir=self.state, **settings) as daemon:
            cluster, = wait_until(lambda: daemon.call("GET", "/v1/orphans")[1]["clusters"], 60, "a look", poll=0.1)
        return list(self.paths), cluster["rest"]

    def test_the_daemon_keeps_away_from_its_own_machine(self):
        self.assertEqual(self.asked(), ([], self.place))
        self.assertEqual(self.asked(orphans_rest="off"), ([], self.place))
        self.assertEqual(self.asked(orphans_rest="any"), (["/jobs/overview"], self.place))

    def test_the_command_asks_there(self):
        self.assertEqual([each["verdict"] for each in self.json("list", "--all")["clusters"]], ["live"])
        self.assertEqual(self.paths, ["/jobs/overview"])


class Operator(OnKubernetes):
    """Resources of Flink's operator, and pods."""

    GROUP = "flink.apache.org"

    def setUp(self):
        super().setUp()
        self.api.define(self.GROUP, "v1beta1", "FlinkDeployment", "FlinkSessionJob")

    def resource(self, kind, name, spec, status=None):
        self.api.call("POST", f"/apis/{self.GROUP}/v1beta1/namespaces/{self.namespace}/{kind.lower()}s",
                      {"apiVersion": f"{self.GROUP}/v1beta1", "kind": kind, "metadata": {"name": name}, "spec": spec,
                       "status": status or {}})

    def pod(self, name, cluster, running):
        labels = {"app": cluster, "type": "flink-native-kubernetes", "component": "jobmanager"}
        place = f"/api/v1/namespaces/{self.namespace}/pods"
        self.api.call("POST", place, {"metadata": {"name": name, "labels": labels},
                                      "spec": {"containers": [{"name": "flink-main-container", "image": "flink"}]}})
        if running:
            state = {"name": "flink-main-container", "image": "flink", "imageID": "", "ready": True, "restartCount": 0,
                     "state": {"running": {}}}
            self.api.call("PATCH", f"{place}/{name}/status", {"status": {"phase": "Running", "containerStatuses": [state]}},
                          "application/merge-patch+json")

    def test_resources_and_pods_keep_it(self):
        job = {"jarURI": "local:///job.jar", "upgradeMode": "last-state"}
        for cluster in ("resting", "wanted", "session", "starting", "running", "forgotten"):
            self.leftovers(cluster)
        self.resource("FlinkDeployment", "resting", {"job": {**job, "state": "suspended"}})
        self.resource("FlinkDeployment", "wanted", {"job": {**job, "state": "running"}},
                      {"lifecycleState": "UPGRADING", "reconciliationStatus": {"state": "UPGRADING"}})
        self.resource("FlinkSessionJob", "a-job", {"deploymentName": "session", "job": job})
        self.pod("jm-1", "starting", False)
        self.pod("jm-2", "running", True)
        found = self.json("list", "--wait", "--all")["clusters"]
        verdicts = {each["cluster"]: each["verdict"] for each in found}
        self.assertEqual(verdicts.pop("forgotten"), "leftover-would-revive")
        self.assertEqual({each["cluster"] for each in found if each["orphan"]}, {"forgotten"})
        self.assertEqual({cluster: verdicts[cluster] for cluster in ("resting", "wanted", "starting", "running")},
                         {"resting": "suspended", "wanted": "starting", "starting": "starting", "running": "live"})
        codes = {reason["code"] for each in found if each["cluster"] == "wanted" for reason in each["reasons"]}
        self.assertIn("upgrading", codes)

    def test_metadata_that_a_running_resource_has_left_is_neither_live_nor_orphaned(self):
        """As after an import without --move. Only a deployed spec shows which HA service the pods use."""
        factory, stable = "org.apache.flink.kubernetes.highavailability.Kubernetes{}ServicesFactory", {"lifecycleState": "STABLE", "observedGeneration": 1}
        cases = {"zookeeper": ("ZooKeeper", stable, "unknown"), "plugin": (factory.format("HA"), stable, "unknown"),
                 "session": ("io.holdfast.flink.HoldfastHaServicesFactory", stable, "unknown"),
                 "same": ("kubernetes", stable, "live"), "same-class": (factory.format("Ha"), stable, "live"), "defaults": ("", stable, "live"),
                 "not-deployed": ("zookeeper", {**stable, "observedGeneration": 0}, "live"),
                 "rolled-back": ("zookeeper", {**stable, "lifecycleState": "ROLLED_BACK"}, "live")}
        for name, (service, status, _) in cases.items():
            self.leftovers(name)
            self.resource("FlinkDeployment", name, {"flinkConfiguration": {"high-availability.type": service}}, status)
            self.pod(f"{name}-jm", name, True)
        self.resource("FlinkSessionJob", "a-job", {"deploymentName": "session"})
        found = self.json("list", "--wait", "--all")["clusters"]
        self.assertEqual({each["cluster"]: each["verdict"] for each in found}, {name: case[2] for name, case in cases.items()})
        self.assertEqual({each["cluster"] for each in found if any(reason["code"] == "ha-service-changed" for reason in each["reasons"])},
                         {"zookeeper", "plugin", "session"})

    def test_a_resource_keeps_its_cluster_in_a_folder_of_zookeeper(self):
        """high-availability.zookeeper.path.root has the folder, and the operator may have that among its own defaults."""
        door = Door(self.scratch)
        self.addCleanup(door.stop)
        door.start()
        door.wait_serves()
        with Client(door.door_port, timeout_ms=30000) as client:
            nodes = [("/flink", b""), ("/flink/team", b"")]
            for cluster in ("resting", "session", "forgotten"):
                nodes += Leftovers(self.storage, f"team/{cluster}").znodes()
            client.create_all(nodes)
        self.resource("FlinkDeployment", "resting", {"job": {"state": "suspended", "upgradeMode": "last-state"}})
        self.resource("FlinkSessionJob", "a-job", {"deploymentName": "session"})
        self.access = lambda: [*super(Operator, self).access()[:2], "--zookeeper", f"127.0.0.1:{door.door_port}"]
        self.assertEqual(self.verdicts("--all"), {"team/resting": "suspended", "team/session": "starting", "team/forgotten": "leftover-would-revive"})
        self.leftovers("app")
        for name in ("team/forgotten", f"{self.namespace}/app"):
            self.assertEqual(self.json("explain", name, "-n", self.namespace)["cluster"], name.removeprefix(f"{self.namespace}/"))


class Watching(OnKubernetes):
    """The daemon looks when an owner comes or goes; its own interval is an hour here."""

    def setUp(self):
        super().setUp()
        self.api.define("flink.apache.org", "v1beta1", "FlinkDeployment", "FlinkSessionJob")

    def daemon(self, through=None, **more):
        kubeconfig = self.access()[1]
        if through is not None:
            kubeconfig = self.server.kubeconfig("config-watching", {"token": self.server.tokens["admin"]}, server=through.url)
        daemon = Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig=kubeconfig, orphans_interval="1h",
                        orphans_kubernetes_namespace=self.namespace, orphans_min__age="1s", orphans_state__dir=self.state,
                        log_level="debug", **more)
        self.addCleanup(daemon.remove)
        daemon.start()
        wait_until(lambda: self.looks(daemon) > 0, BOUND_S, "the first look")
        return daemon

    def metric(self, daemon, name):
        text = daemon.call("GET", "/metrics")[1].decode()
        return int(next(line for line in text.splitlines() if line.startswith(f"holdfast_orphans_{name} ")).split()[1])

    def looks(self, daemon):
        return self.metric(daemon, "looks_total")

    def wait_watches(self, daemon):
        wait_until(lambda: self.metric(daemon, "watches") == 5, BOUND_S, "all kinds to be watched")

    def lists(self, proxy):
        """Where the watch of Deployments began."""
        return [path for _, _, path, _ in proxy.requests if path.endswith("/deployments?limit=1")]

    def reasons(self, daemon):
        cluster, = daemon.call("GET", "/v1/orphans")[1]["clusters"]
        return cluster["verdict"], {reason["code"] for reason in cluster["reasons"]}

    def delete(self, name):
        self.api.call("DELETE", f"/apis/apps/v1/namespaces/{self.namespace}/deployments/{name}")

    def test_an_owner_that_is_deleted_is_missed_at_once(self):
        self.leftovers()
        self.workload("Deployment", "my-app")
        daemon = self.daemon()
        self.wait_watches(daemon)
        self.assertEqual(self.reasons(daemon)[0], "starting")
        self.delete("my-app")
        wait_until(lambda: self.reasons(daemon) == ("unknown", {"seen-once"}), BOUND_S, lambda: f"a look: {self.reasons(daemon)}")
        self.workload("Deployment", "my-app")
        wait_until(lambda: self.reasons(daemon)[0] == "starting", BOUND_S, lambda: f"a look: {self.reasons(daemon)}")

    def test_a_watch_that_breaks_goes_on_where_it_was(self):
        self.leftovers()
        self.workload("Deployment", "my-app")
        proxy = kube.Proxy(self.server)
        self.addCleanup(proxy.close)
        daemon = self.daemon(proxy)
        self.wait_watches(daemon)
        self.server.kill()
        wait_until(lambda: self.metric(daemon, "watches") == 0, BOUND_S, "the watches to end")
        self.server.restart()
        self.delete("my-app")  # before, or while, it comes back
        self.wait_watches(daemon)
        wait_until(lambda: self.reasons(daemon)[0] == "unknown", BOUND_S, "a look")
        self.assertGreater(self.metric(daemon, "watch_resumed_total"), 0)
        # A restarted API server may reject the version of a watch. Only that justifies another list.
        if not any("/deployments?" in path for path in proxy.rejected_watches):
            self.assertEqual(len(self.lists(proxy)), 1)

    def test_a_version_that_is_forgotten_begins_anew_with_a_look(self):
        self.leftovers()
        proxy = kube.Proxy(self.server)
        self.addCleanup(proxy.close)
        proxy.fault("GET", 410, watch=True, part="/deployments?", count=1)
        daemon = self.daemon(proxy)
        # It was never open, so nothing can have been missed: no look for that.
        self.wait_watches(daemon)
        self.assertEqual(self.looks(daemon), 1)
        self.assertEqual(len(self.lists(proxy)), 2)
        # Now something may have been.
        fault = proxy.fault("GET", 410, watch=True, part="/deployments?", count=1)
        self.server.kill()
        wait_until(lambda: fault.hits, BOUND_S, "the answer that the version is forgotten")
        self.server.restart()
        wait_until(lambda: self.looks(daemon) >= 2, BOUND_S, "a look")
        self.wait_watches(daemon)
        self.assertGreaterEqual(len(self.lists(proxy)), 3)  # and more while the server was away
        # No ConfigMap is watched: each leader writes its own every few seconds.
        self.assertEqual([path for _, _, path, _ in proxy.requests if "watch=1" in path and "configmaps" in path], [])

    def test_without_the_right_to_watch_it_looks_now_and_then(self):
        self.leftovers()
        proxy = kube.Proxy(self.server)
        self.addCleanup(proxy.close)
        fault = proxy.fault("GET", 403, watch=True)
        daemon = self.daemon(proxy)
        wait_until(lambda: len(fault.hits) >= 5, BOUND_S, "the refusals")
        wait_until(lambda: "kubernetes.watch_refused resource=deployments" in daemon.log_text(), BOUND_S, "a word about it")
        self.assertEqual((self.metric(daemon, "watches"), self.looks(daemon)), (0, 1))

    def test_rights_in_some_namespaces_are_enough_for_these(self):
        home, other, left_out = self.namespace, self.space(), self.space()
        for namespace in (home, other, left_out):
            self.namespace = namespace
            self.leftovers()
            if namespace != left_out:
                self.allow("nobody", rules_to("get", "list", "watch"))
        self.user = "nobody"
        with Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig=self.access()[1],
                    orphans_kubernetes_namespace=f"{home}, {other}", orphans_interval="1h") as daemon:
            found = wait_until(lambda: daemon.call("GET", "/v1/orphans")[1]["clusters"], BOUND_S, "a look")
            self.assertEqual(sorted(each["namespace"] for each in found), sorted([home, other]))
            wait_until(lambda: self.metric(daemon, "watches") == 2 * 5, BOUND_S, "all kinds to be watched in both")

    def test_it_can_be_switched_off(self):
        proxy = kube.Proxy(self.server)
        self.addCleanup(proxy.close)
        self.daemon(proxy, orphans_watch="false")
        self.assertEqual([path for _, _, path, _ in proxy.requests if "watch=1" in path], [])


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        unittest.main(verbosity=2)
