"""holdfast doctor: every check against what is as it should be and against what is not. Real folders, certificates, processes
and daemons, a real S3 server, a real ZooKeeper ensemble and a real API server; small fakes for what no real server can be made
to say. A check without a test that makes it find fault fails the last test."""
import json
import os
import pty
import re
import resource
import select
import socket
import subprocess
import threading
import time
import unittest

from tests.doctor.cases import BROKEN, CLI, DoctorTest, Fake, breaks
from tests.doctor.consequences import Consequences
from tests.doctor.manifests import Manifests
from tests.lib import messages, s3_faults
from tests.lib.door import SecuredDoor
from tests.lib.failure import wait_until
from tests.lib.fake_s3 import ACCESS_DENIED, FakeS3, MemoryStore
from tests.lib.gcs_strict import StrictGcs
from tests.lib.holdfastd import Holdfastd
from tests.lib.kube import Kube
from tests.lib.paths import BUILD, ROOT
from tests.lib.ports import free_port
from tests.lib.s3 import S3
from tests.lib.s3_faults import FaultyS3
from tests.lib.zookeeper import Ensemble, ZooKeeper
from tests.rpc.harness import Daemon, JobManager

HOLDFAST = "high-availability.type: io.holdfast.flink.HoldfastHaServicesFactory\n"
CLOCK_OFFSET = "s {} the local clock"


def version():
    text = subprocess.run([CLI, "version", "-o", "json"], capture_output=True, text=True, check=True).stdout
    return json.loads(text)["client"]


def downtimes(found):
    """loss -> (min_ms, max_ms)"""
    details = [entry["downtime"] for entry in found.of("flink.downtime")]
    return {entry["loss"]: (entry["min_ms"], entry["max_ms"]) for entry in details}


class Settings(DoctorTest):
    def test_what_is_as_it_should_be(self):
        found = self.doctor("--only", "config", "--config", self.config())
        self.fine(found, "config.file", "config.relations", "config.election", "config.exposure", "config.webhook", "config.sessions",
                  "config.close-grace")

    @breaks("config.file")
    def test_files_that_the_daemon_does_not_understand(self):
        for text, words in (("lisen: 127.0.0.1:1\n", "did you mean 'listen'"), ("listen: \"a\n", ":2"), ("listen: a\nlisten: b\n", "twice"),
                            ("gc.min-age: old\n", "is not a time")):
            path = self.work / "bad.yaml"
            path.write_text(text, "utf-8")
            found = self.doctor("--config", path)
            self.bad(found, "config.file", words, "FAIL")
            # What was read of it is not taken for anything.
            self.assertEqual(found.states("store.open") | found.states("config.relations"), {"SKIPPED"})
        self.bad(self.doctor("--only", "config", "--config", self.work / "none.yaml"), "config.file", "No such file")

    @breaks("config.start")
    def test_files_of_settings_are_read_as_a_start_reads_them(self):
        access = self.work / "access"
        config = self.config(security_access__file=str(access))
        path = {"PATH": f"{BUILD / 'daemon'}:{os.environ['PATH']}"}
        one = f"a jobmanager a/* token {'a' * 32}\nops admin * token {'t' * 32}\nb read-only b/* token {'r' * 32}\n"
        two = one + f"b jobmanager b/* token {'b' * 32}\n"
        for text, state in (("ops admin * token " + "t" * 32, "OK"), (one, "OK"), (two, "WARN"), (two + "folder * /data/{namespace}", "OK"), ("ops admn * token " + "t" * 32, "FAIL")):
            access.write_text(text + "\n", "utf-8")
            found = self.doctor("--only", "config", "--config", config, env=path)
            self.assertEqual(found.states("config.start"), {state}, found.checks)
        self.bad(found, "config.start", f"{access}:1: {messages.UNKNOWN_ROLE}", "FAIL")
        config.write_text("# nothing\n", "utf-8")
        self.bad(self.doctor("--only", "config.file", "--config", config), "config.file", "no setting", "WARN")

    @breaks("config.relations", "config.election", "config.exposure", "config.store", "config.webhook", "config.sessions")
    def test_settings_that_do_not_fit(self):
        for settings, check, words, state in (
                ({"session_ttl__min": "10min", "session_ttl__max": "1min"}, "config.relations", "session.ttl-min", "FAIL"),
                ({"listen_tls_key__file": "/k"}, "config.relations", "listen.tls.certificate-file and listen.tls.key-file", "FAIL"),
                ({"election": "zookeeper"}, "config.election", "quorum is not set", "FAIL"),
                ({"election": "raft"}, "config.election", "election: 'raft'", "FAIL"),
                ({"listen": "0.0.0.0:7070"}, "config.exposure", "0.0.0.0:7070", "FAIL"),
                ({"listen": "0.0.0.0:7070", "security_allow__unprotected": "true"}, "config.exposure", "0.0.0.0:7070", "WARN"),
                ({"store": "memory:"}, "config.store", "loses all data", "FAIL"),
                ({"store": "file:///tmp/holdfast"}, "config.store", "temporary directory", "WARN"),
                ({"door_listen": "127.0.0.1:1", "door_path_root": "/apps"}, "config.relations", "orphans.zookeeper.path.root is /flink", "WARN"),
                ({"orphans_kubernetes": "true", "admission_policy": "warn"}, "config.webhook", "TLS is not enabled", "FAIL"),
                ({"election": "zookeeper", "election_zookeeper_quorum": "a:1", "session_ttl__max": "15s"}, "config.sessions", "15000 ms", "FAIL"),
                ({"session_heartbeat": "3s"}, "config.sessions", "3000 ms", "WARN")):
            found = self.doctor("--only", "config", "--config", self.config(**settings))
            self.bad(found, check, words, state)

    @breaks("config.close-grace")
    def test_the_close_grace_must_let_a_live_jobmanager_reconnect(self):
        def look(grace, heartbeat="2s"):
            return self.doctor("--only", "config.close-grace", "--config", self.config(session_close__grace=grace, session_heartbeat=heartbeat))
        for grace, heartbeat in (("8s", "2s"), ("0", "2s"), ("3500ms", "500ms")):
            self.fine(look(grace, heartbeat), "config.close-grace")
        self.bad(look("7999ms"), "config.close-grace", "may need 8000 ms", "WARN")

    def test_without_settings_nothing_is_made_up(self):
        found = self.doctor("--only", "config,store,election")
        self.assertEqual({entry["state"] for entry in found.checks}, {"SKIPPED"}, found.checks)


class Files(DoctorTest):
    @breaks("secrets.readable", "secrets.mode")
    def test_files_with_secrets(self):
        secret = self.work / "access"
        config = self.config(security_access__file=str(secret))
        self.bad(self.doctor("--only", "secrets", "--config", config), "secrets.readable", "No such file", "FAIL")
        secret.write_text("# nobody\n", "utf-8")
        for mode, state in ((0o600, "OK"), (0o640, "OK"), (0o644, "FAIL"), (0o660, "FAIL"), (0o602, "FAIL")):
            secret.chmod(mode)
            found = self.doctor("--only", "secrets", "--config", config)
            self.assertEqual(found.states("secrets.mode"), {state}, oct(mode))
            self.fine(found, "secrets.readable")
        self.bad(found, "secrets.mode", "mode 602", "FAIL")

    def test_every_file_that_a_setting_names_is_looked_at(self):
        reference = subprocess.run([BUILD / "daemon" / "holdfastd", "--config-reference"], capture_output=True, text=True, check=True).stdout
        keys = [key for key in re.findall(r"^\| `([a-z0-9.-]+)` \|", reference, re.M)
                if re.search(r"(file|keytab|kubeconfig)$", key) and key != "listen.port-file"]
        keys = [key for key in keys if not key.endswith(".profile")]
        self.assertGreater(len(keys), 20)
        path = self.work / "all.yaml"
        path.write_text("".join(f"{key}: /nowhere/{key}\n" for key in keys), "utf-8")
        found = self.doctor("--only", "secrets", "--config", path)
        told = [entry["seen"].partition(":")[0] for entry in found.of("secrets.readable") if entry["state"] == "FAIL"]
        self.assertEqual(sorted(told), sorted(keys))

    def test_a_file_of_settings_is_a_secret_when_keys_are_in_it(self):
        config = self.config(s3_secret__key="x")
        config.chmod(0o644)
        self.bad(self.doctor("--only", "secrets", "--config", config), "secrets.mode", "--config")
        config = self.config()
        config.chmod(0o644)
        self.assertEqual(self.doctor("--only", "secrets", "--config", config).states("secrets.mode"), {"SKIPPED"})

    @breaks("tls.expiry", "tls.key", "tls.name")
    def test_certificates(self):
        good, ends, far = self.certificate("good", 365), self.certificate("ends", 2), self.certificate("far", 365, "DNS:hf.example")
        soon = self.certificate("soon", 20)

        def look(certificate, key, **more):
            return self.doctor("--only", "tls", "--config", self.config(
                listen_tls_certificate__file=str(certificate), listen_tls_key__file=str(key), **more))
        self.fine(look(*good), "tls.expiry", "tls.key", "tls.name")
        self.bad(look(*ends), "tls.expiry", "expires in", "FAIL")
        self.bad(look(*soon), "tls.expiry", "expires in", "WARN")
        self.bad(look(good[0], ends[1]), "tls.key", "does not match the certificate", "FAIL")
        self.bad(look(good[0], good[0]), "tls.key", "no usable private key", "FAIL")
        self.bad(look(*far), "tls.name", "127.0.0.1 is not among", "FAIL")
        self.fine(look(*far, advertise="hf.example:7070"), "tls.name")
        self.bad(look(*good, listen="0.0.0.0:7070"), "tls.name", "the host name", "WARN")
        # Of authorities one has to hold.
        both = self.work / "both.pem"
        both.write_text(ends[0].read_text("utf-8") + good[0].read_text("utf-8"), "utf-8")
        self.fine(look(*good, listen_tls_client__ca__file=str(both)), "tls.expiry")
        both.write_text("nothing\n", "utf-8")
        self.bad(look(*good, listen_tls_client__ca__file=str(both)), "tls.expiry", "no PEM certificate", "FAIL")

    @breaks("limits.files")
    def test_open_files(self):
        def limited():
            resource.setrlimit(resource.RLIMIT_NOFILE, (512, 512))
        with subprocess.Popen(["sleep", "600"], preexec_fn=limited) as child:
            try:
                found = self.doctor("--only", "limits", "--pid", child.pid, "--config", self.config())
                self.bad(found, "limits.files", "512", "FAIL")
                self.fine(self.doctor("--only", "limits", "--pid", child.pid, "--config", self.config(limit_connections=128)), "limits.files")
            finally:
                child.kill()
        self.bad(self.doctor("--only", "limits", "--pid", "0"), "limits.files", "no process", "FAIL")
        # This shell's limit says nothing of a daemon whose unit sets one.
        told = subprocess.run(["prlimit", "--nofile=512:512", *self.command("--only", "limits", "-o", "json")], capture_output=True, text=True, check=True)
        self.assertEqual([entry["state"] for entry in json.loads(told.stdout)["checks"]], ["SKIPPED"])


class Storage(DoctorTest):
    everything = ("store.open", "store.rights", "store.probe", "store.clock")

    def test_a_folder_is_left_as_it_was(self):
        store = self.store()
        (store / "lock").write_text("1\n", "utf-8")
        found = self.doctor("--only", "store", "--config", self.config())
        self.fine(found, *self.everything, "store.mode")
        # How much room there is depends on whose disk it is.
        self.assertNotIn("SKIPPED", found.states("store.space") | found.states("store.inodes"))
        self.assertEqual([path.name for path in store.iterdir()], ["lock"])
        self.assertEqual((store / "lock").read_text("utf-8"), "1\n")

    def test_beside_a_running_daemon(self):
        daemon = Holdfastd(self.work)
        try:
            daemon.start()
            before = sorted(os.listdir(daemon.store))
            found = self.doctor("--only", "store,daemon", "--config", self.config(store=daemon.store.as_uri()), "--endpoint", daemon.url)
            self.fine(found, *self.everything, "daemon.reachable", "daemon.leader", "daemon.store", "daemon.clock",
                      "daemon.version")
            self.assertNotIn("FAIL", found.states("daemon.answers"))
            self.assertEqual(sorted(os.listdir(daemon.store)), before)
            daemon.require_alive()
        finally:
            daemon.stop()

    @breaks("store.open", "store.mode")
    def test_folders_that_are_none(self):
        self.bad(self.doctor("--only", "store", "--config", self.config(store="file:///proc/none/store")), "store.open", "No such", "FAIL")
        (self.work / "file").write_text("", "utf-8")
        self.bad(self.doctor("--only", "store", "--config", self.config(store=str(self.work / "file"))), "store.open", "is not a directory", "FAIL")
        found = self.doctor("--only", "store", "--config", self.config(store=str(self.work / "later")))
        self.bad(found, "store.open", "creates it at its first start", "WARN")
        self.assertFalse((self.work / "later").exists())
        self.store().chmod(0o755)
        self.bad(self.doctor("--only", "store", "--config", self.config()), "store.mode", "mode 755", "WARN")
        self.bad(self.doctor("--only", "store", "--config", self.config(store="s3://bucket/x", s3_credentials="guess")), "store.open", "", "FAIL")

    @breaks("store.owner")
    @unittest.skipIf(os.geteuid() != 0, "needs root, to give a file away")
    def test_a_file_that_another_user_left(self):
        file = self.work / "store" / "log" / "1"
        file.parent.mkdir(parents=True)
        file.write_bytes(b"")
        found = self.doctor("--only", "store.owner", "--config", self.config())
        self.fine(found, "store.owner")
        os.chown(file, 65534, 65534)
        self.bad(self.doctor("--only", "store.owner", "--config", self.config()), "store.owner", f"{file} belongs to uid 65534", "FAIL")

    @unittest.skipIf(os.geteuid() != 0, "needs root, to give a file away")
    def test_a_mode_that_locks_the_daemon_out(self):
        store = self.work / "store"
        (store / "log").mkdir(parents=True)
        (store / "lock").touch()
        for path in store, *store.iterdir():
            os.chown(path, 65534, 65534)
        (store / "lost+found").mkdir(0o700)
        for name, mode in ("log", 0o500), ("lock", 0o400):
            self.fine(self.doctor("--only", "store.owner", "--no-write", "--config", self.config()), "store.owner")
            (store / name).chmod(mode)
            self.bad(self.doctor("--only", "store.owner", "--no-write", "--config", self.config()), "store.owner", str(store / name), "FAIL")
            (store / name).chmod(0o700)

    def test_nothing_is_written_when_nothing_is_to_be(self):
        store = self.store()
        before = store.stat().st_mtime_ns
        found = self.doctor("--only", "store", "--no-write", "--config", self.config())
        self.assertEqual(found.states("store.probe") | found.states("store.rights"), {"SKIPPED"})
        self.assertEqual(store.stat().st_mtime_ns, before)
        with FaultyS3() as server:
            found = self.doctor("--only", "store", "--no-write", "--config", self.bucket(server.endpoint))
            self.assertEqual(found.states("store.rights"), {"SKIPPED"})
            self.assertEqual(server.objects, {})

    @breaks("store.space", "store.inodes")
    @unittest.skipIf(os.geteuid() != 0, "needs root to mount")
    def test_a_small_disk(self):
        disk = self.work / "disk"
        disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m,nr_inodes=500,mode=700", "holdfast-test", disk], check=True)
        try:
            found = self.doctor("--only", "store", "--config", self.config(store=str(disk)))
            self.bad(found, "store.space", "of 8 MiB", "FAIL")
            self.bad(found, "store.inodes", "inodes are free", "FAIL")
        finally:
            subprocess.run(["umount", disk], check=True)

    def bucket(self, endpoint, **more):
        return self.config(store="s3://holdfast/doctor", **{**{
            "s3_endpoint": endpoint, "s3_region": "us-east-1", "s3_path_style_access": "true", "s3_access__key": "holdfast",
            "s3_secret__key": "holdfast-secret", "s3_timeout": "60s", "s3_retry__time": "1s"}, **more})

    def test_a_real_bucket(self):
        server = S3(self.work)
        try:
            server.start()
            found = self.doctor("--only", "store", "--config", self.bucket(server.endpoint, s3_retry__time="60s"))
            self.fine(found, *self.everything, "store.versions")
            left = [path for path in (server.work / "store" / server.bucket).rglob("*") if path.is_file()]
            self.assertEqual(left, [])
            found = self.doctor("--only", "store", "--config", self.bucket(server.endpoint, s3_secret__key="another"))
            self.bad(found, "store.rights", "s3.secret-key", "FAIL")
        finally:
            server.stop()

    @breaks("store.rights", "store.probe", "store.versions", "store.clock")
    def test_buckets_that_are_not_as_they_should_be(self):
        for fault, check, words, state in (
                (s3_faults.is_read_only, "store.rights", "create: ", "FAIL"), (s3_faults.refuses_reads, "store.rights", "read: ", "FAIL"),
                (s3_faults.refuses_lists, "store.rights", "list: ", "FAIL"), (s3_faults.refuses_removals, "store.rights", "remove: ", "FAIL"),
                (s3_faults.ignores_the_condition, "store.probe", "", "FAIL"), (s3_faults.checks_before_it_waits, "store.probe", "", "FAIL"),
                (s3_faults.keeps_versions, "store.versions", "", "WARN"), (s3_faults.has_another_clock, "store.clock", CLOCK_OFFSET.format("behind"), "FAIL")):
            with FaultyS3(fault) as server:
                self.bad(self.doctor("--only", "store", "--config", self.bucket(server.endpoint)), check, words, state)

    def test_a_store_whose_server_got_more_drives(self):
        with FaultyS3() as server:
            server.objects["doctor/meta/store"] = b"a mark"
            config = self.bucket(server.endpoint)
            self.fine(self.doctor("--only", "store", "--config", config), "store.probe")
            server.expand()
            for name in ("meta/store", "meta/overwritten"):  # the second run finds the marker that the first has written
                found = self.doctor("--only", "store", "--config", config)
                self.bad(found, "store.probe", name, "FAIL")
                self.assertRegex(found.of("store.probe")[0]["seen"], rf"{name}\b.*docs/concepts/stores\.md")
                self.assertEqual(server.overwritten, ["doctor/meta/store"])


class Zookeeper(DoctorTest):
    @breaks("door.servers", "election.quorum", "election.servers", "election.session")
    def test_an_ensemble(self):
        ensemble = Ensemble(self.work)
        try:
            ensemble.start()

            def look(quorum, **more):
                return self.doctor("--only", "election,config.election", "--timeout", 60, "--config", self.config(
                    election="zookeeper", election_zookeeper_quorum=quorum, **more))
            found = look(ensemble.quorum)
            self.fine(found, "config.election", "election.quorum", "election.servers", "election.session", "election.rights")
            self.assertEqual(len(found.of("election.servers")), 3)
            found = look(ensemble.quorum, election_zookeeper_session__timeout="400ms")
            self.bad(found, "election.session", "is 400 ms, but ZooKeeper grants 2000 ms", "WARN")
            found = look(ensemble.quorum, election_zookeeper_session__timeout="90s")
            self.bad(found, "election.session", "grants 60000 ms", "WARN")
            first, *_ = ensemble.members
            self.bad(look(f"127.0.0.1:{first.port}"), "election.quorum", "1 server", "WARN")
            found = look(f"{ensemble.quorum},127.0.0.1:{free_port()}/chroot")
            self.bad(found, "election.quorum", "4 server", "WARN")
            self.bad(found, "election.servers", "does not respond", "FAIL")
            self.fine(found, "election.session")
            for upstream, judged in ((ensemble.quorum.replace(",", ", "), self.fine), (f"{ensemble.quorum},127.0.0.1:{free_port()}", self.bad)):
                judged(self.doctor("--only", "door", "--timeout", 60, "--config", self.config(
                    door_listen="127.0.0.1:2181", door_upstream=upstream)), "door.servers")
        finally:
            ensemble.stop()

    def test_a_server_that_runs_alone_and_one_that_serves_nobody(self):
        ensemble = Ensemble(self.work, count=1)
        try:
            ensemble.start()
            member = ensemble.members[0]
            found = self.doctor("--only", "election.servers", "--timeout", 60, "--config", self.config(
                election="zookeeper", election_zookeeper_quorum=f"127.0.0.1:{member.port},127.0.0.1:{free_port()}"))
            self.bad(found, "election.servers", "standalone mode", "FAIL")
        finally:
            ensemble.stop()

    def test_nobody_there(self):
        found = self.doctor("--only", "election", "--timeout", 2, "--config", self.config(
            election="zookeeper", election_zookeeper_quorum=f"127.0.0.1:{free_port()}"))
        self.bad(found, "election.session", "no server responds", "FAIL")


class Kubernetes(DoctorTest):
    def look(self, kubeconfig, **more):
        return self.doctor("--only", "election", "--timeout", 60, "--config", self.config(
            election="kubernetes", election_kubernetes_kubeconfig=str(kubeconfig), **more))

    @breaks("election.rights")
    def test_a_real_api_server(self):
        kube = Kube(self.work)
        try:
            kube.start()
            found = self.look(kube.kubeconfig())
            self.fine(found, "election.api", "election.version", "election.clock", "election.rights")
            self.assertIn("granted (4)", found.of("election.rights")[0]["seen"])
            found = self.look(kube.kubeconfig(user={"token": kube.tokens["blind"]}))
            self.bad(found, "election.rights", "no permission to watch leases holdfast in namespace holdfast", "FAIL")
            self.assertEqual(len(found.of("election.rights")), 1)
            found = self.look(kube.kubeconfig(user={"token": kube.tokens["nobody"]}))
            self.assertEqual(len([e for e in found.of("election.rights") if e["state"] == "FAIL"]), 4)
            # What is asked of it beside the election.
            nobody = kube.kubeconfig("nobody", user={"token": kube.tokens["nobody"]})
            admin = kube.kubeconfig("admin", user={"token": kube.tokens["admin"]})
            more = {"orphans_kubernetes": "true", "security_kubernetes_audience": "holdfast"}
            for who, policy, denied in ((nobody, "report", 9), (nobody, "quarantine", 11), (nobody, "clean", 11), (admin, "clean", 0)):
                found = self.look(kube.kubeconfig(), **more, orphans_policy=policy, orphans_kubernetes_kubeconfig=str(who), security_kubernetes_kubeconfig=str(who))
                self.assertEqual(len([e for e in found.of("election.rights") if e["state"] == "FAIL"]), denied, found.of("election.rights"))
            found = self.look(kube.kubeconfig(user={"token": "wrong"}))
            self.bad(found, "election.api", "401", "FAIL")
        finally:
            kube.stop()

    @breaks("election.api", "election.version", "election.clock")
    def test_api_servers_that_are_not_as_they_should_be(self):
        tls = self.certificate("api", 2)
        review = (201, {"kind": "SelfSubjectAccessReview", "status": {"allowed": True}})

        def kubeconfig(url):
            path = self.work / "kubeconfig"
            path.write_text(f"""
current-context: c
clusters: [{{name: c, cluster: {{server: "{url}", certificate-authority: "{tls[0]}"}}}}]
users: [{{name: u, user: {{token: t}}}}]
contexts: [{{name: c, context: {{cluster: c, user: u, namespace: n}}}}]
""", "utf-8")
            return path

        def fake(minor, date=None):
            return Fake({"GET /version": (200, {"major": "1", "minor": minor, "gitVersion": f"v1.{minor}"}),
                         "POST /apis/authorization.k8s.io/v1/selfsubjectaccessreviews": review}, tls, date)
        for minor, state in (("13", "FAIL"), ("20+", "WARN"), ("25", "OK"), ("36", "OK")):
            with fake(minor) as server:
                found = self.look(kubeconfig(server.url))
                self.assertEqual(found.states("election.version"), {state}, minor)
                self.fine(found, "election.api", "election.clock", "election.rights")
                if minor == "13":
                    self.bad(found, "election.version", "v1.13")
        with fake("36", time.time() + 3600) as server:
            self.bad(self.look(kubeconfig(server.url)), "election.clock", CLOCK_OFFSET.format("ahead of"), "FAIL")
        found = self.doctor("--only", "election", "--timeout", 2, "--config", self.config(
            election="kubernetes", election_kubernetes_kubeconfig=str(kubeconfig(f"https://127.0.0.1:{free_port()}"))))
        self.bad(found, "election.api", "", "FAIL")


class Mirrors(DoctorTest):
    def look(self, target, *more, **settings):
        return self.doctor("--only", "mirror.target,mirror.readable", "--config", self.config(mirror_target=str(target), **settings), *more)

    @breaks("mirror.target", "mirror.readable")
    def test_a_directory(self):
        target = self.work / "mirror"
        self.bad(self.look(target), "mirror.target", "No such file", "FAIL")
        (series := target / "team" / "mirror-0123456789abcdef").mkdir(parents=True)
        for mode in 0o700, 0o750:
            target.chmod(mode)
            self.bad(self.look(target), "mirror.readable", f"{mode:04o}", "WARN")
        for path, mode in (target, 0o755), (series.parent, 0o2750), (series, 0o2750):
            path.chmod(mode)
        self.store()
        self.fine(self.look(target), "mirror.target", "mirror.readable")
        (series / "old").touch(0o600)
        self.bad(self.look(target), "mirror.readable", f"{series}/old", "WARN")
        if os.geteuid() == 0:
            os.chown(self.store(), 65534, 65534)
            self.bad(self.look(target), "mirror.target", "uid 65534", "FAIL")

    def test_a_bucket(self):
        with FakeS3(MemoryStore()) as server:
            settings = {"s3_endpoint": server.endpoint, "s3_path_style_access": "true", "s3_access__key": "a", "s3_secret__key": "b"}
            self.fine(self.look("s3://bucket/mirror", **settings), "mirror.target")
            server.server.before_request = lambda request: ACCESS_DENIED if request.method == "PUT" else None
            self.bad(self.look("s3://bucket/mirror", **settings), "mirror.target", "AccessDenied", "FAIL")
            self.fine(self.look("s3://bucket/mirror", "--no-write", **settings), "mirror.target")

    @breaks("mirror.points")
    def test_a_job_without_a_restore_point(self):
        (target := self.work / "mirror").mkdir()
        config = self.config(mirror_target=str(target))
        self.fine(self.doctor("--only", "mirror.points", "--config", config), "mirror.points")
        (target / "team" / "mirror-0123456789abcdef").mkdir(parents=True)
        self.bad(self.doctor("--only", "mirror.points", "--config", config), "mirror.points", "no restore point", "FAIL")

    @breaks("mirror.jobs")
    def test_the_jobs_of_the_daemon(self):
        good = {"namespace": "a", "cluster": "b", "id": "c", "copy": {}, "lag_ms": 10, "error": None}
        for jobs, state in (([good], "OK"), ([{**good, "error": "x"}], "WARN"), ([{**good, "error": "x", "copy": None}], "FAIL"),
                            ([{**good, "error": "x"}] * 9 + [{**good, "lag_ms": 900000}], "FAIL")):
            with Fake({"GET /v1/mirror/jobs": (200, {"target": "/m", "jobs": jobs})}) as daemon:
                found = self.doctor("--only", "mirror.jobs", "--endpoint", daemon.url)
            if state == "OK":
                self.fine(found, "mirror.jobs")
            else:
                self.bad(found, "mirror.jobs", "", state)
        for lag_ms, text in (0, "is mirrored, but its cleanup is blocked: x"), (10, "has an error: x"), (2000, "is behind by 2 s: x"):
            with Fake({"GET /v1/mirror/jobs": (200, {"target": "/m", "jobs": [{**good, "error": "x", "lag_ms": lag_ms}]})}) as daemon:
                self.bad(self.doctor("--only", "mirror.jobs", "--endpoint", daemon.url), "mirror.jobs", text, "WARN")

    def test_the_directory_of_an_earlier_doctor_is_no_fault_and_is_removed(self):
        (left := self.store() / "doctor-0123456789abcdef").mkdir()
        (left / "lock").touch()
        if os.geteuid() == 0:
            os.chown(self.store(), 65534, 65534)
        self.fine(self.doctor("--only", "store", "--config", self.config()), "store.owner")
        self.assertEqual([*self.store().iterdir()], [])


class Daemons(DoctorTest):
    def status(self, **more):
        return {"name": "r", "version": version(), "state": "leading", "leader": "127.0.0.1:1", "epoch": 1, "revision": 1, "store": "s",
                "store_id": "0" * 32, "now_ms": int(time.time() * 1000), **{key: value() if callable(value) else value for key, value in more.items()}}

    def look(self, *urls, more=()):
        return self.doctor("--only", "daemon", "--endpoint", ",".join(urls), "--timeout", 60, *more)

    def fake(self, clusters=None, **more):
        return Fake({"GET /v1/status": (200, lambda: self.status(**more)), "GET /v1/clusters": clusters or (200, {"clusters": []})})

    def test_replicas_of_one_version_from_different_commits(self):
        with self.fake(commit="a" * 12) as first, self.fake(commit="b" * 12, state="standby") as second, self.fake(commit="unknown") as unknown:
            self.bad(self.look(first.url, unknown.url, second.url), "daemon.version", "different commits", "WARN")
            self.fine(self.look(unknown.url), "daemon.version")
            own = json.loads(subprocess.run([CLI, "version", "-o", "json", "--endpoint", first.url], capture_output=True, check=True).stdout)
            self.assertEqual(own["daemon_commit"], "a" * 12)
            if own["client_commit"] != "unknown":
                self.bad(self.look(first.url), "daemon.version", f"this program from commit {own['client_commit']}", "WARN")

    @breaks("daemon.reachable", "daemon.version", "daemon.leader", "daemon.store", "daemon.answers", "daemon.clock")
    def test_daemons_that_are_not_as_they_should_be(self):
        nobody = f"http://127.0.0.1:{free_port()}"
        with self.fake() as good:
            found = self.look(good.url)
            self.fine(found, "daemon.reachable", "daemon.version", "daemon.leader", "daemon.store", "daemon.clock")
            self.assertLessEqual(found.states("daemon.answers"), {"OK", "WARN"})  # slow, on a busy machine
            self.bad(self.look(good.url, nobody), "daemon.reachable", nobody, "FAIL")
            with self.fake(version="0.0.9", state="standby") as other:
                self.bad(self.look(good.url, other.url), "daemon.version", "different versions", "WARN")
                self.bad(self.look(other.url), "daemon.version", "holdfastd is version 0.0.9", "WARN")
                self.bad(self.look(other.url), "daemon.leader", "no reachable replica", "FAIL")
            with self.fake(store_id="1" * 32) as other:
                found = self.look(good.url, other.url)
                self.bad(found, "daemon.store", "different stores", "FAIL")
                self.bad(found, "daemon.leader", "2 replicas", "WARN")
            found = self.look(good.url, more=("--config", self.config(store="file:///another")))
            self.bad(found, "daemon.store", "file:///another", "WARN")
        with self.fake(clusters=(503, {"status": "UNAVAILABLE", "message": "the storage is away", "retry": True})) as other:
            self.bad(self.look(other.url), "daemon.answers", "the storage is away", "FAIL")
        with self.fake(store_error="no permission") as other:
            self.bad(self.look(other.url), "daemon.store", "no permission", "WARN")
        with self.fake(now_ms=lambda: int(time.time() * 1000) - 5000) as other:
            self.bad(self.look(other.url), "daemon.clock", CLOCK_OFFSET.format("behind"))

    @breaks("daemon.probes")
    def test_jobmanager_ports_that_cannot_be_probed(self):
        def replica(reachable, unreachable):
            return self.fake(probes={"reachable": reachable, "unreachable": unreachable})
        with replica(2, 0) as good, replica(1, 3) as blocked, replica(0, 0) as idle, self.fake() as older:
            self.fine(self.look(good.url, idle.url), "daemon.probes")
            self.bad(self.look(good.url, blocked.url), "daemon.probes", f"{blocked.url} cannot probe 3 of 4", "WARN")
            self.assertEqual(self.look(good.url, older.url).states("daemon.probes"), {"OK", "SKIPPED"})
            for daemon, reason in ((idle, "no JobManager is connected"), (older, "older version")):
                entry, = self.look(daemon.url).of("daemon.probes")
                self.assertEqual(entry["state"], "SKIPPED")
                self.assertRegex(entry["seen"], f"^not checked: .*{reason}")

    def test_the_probes_of_a_real_daemon(self):
        def lead(daemon, cluster, port):
            leader = JobManager(daemon, cluster).wait_granted()
            address = f"pekko.tcp://flink@127.0.0.1:{port}/user/rpc/dispatcher_0"
            self.assertEqual(leader.call("PUT", "/leader/dispatcher", {"leader_session": leader.leader_session, "address": address})[0], 200)
            self.addCleanup(leader.stream.close)

        def wait_for(daemon, pattern):
            def finding():
                entry, = self.look(f"http://127.0.0.1:{daemon.port}").of("daemon.probes")
                return re.search(pattern, entry["seen"]) and entry
            return wait_until(finding, 60, pattern)["state"]
        with Daemon() as daemon, socket.create_server(("127.0.0.1", 0)) as listening, socket.socket() as refusing:
            refusing.bind(("127.0.0.1", 0))
            # The other reasons to skip this check name the endpoint.
            self.assertEqual(wait_for(daemon, f"^(?!.*:{daemon.port}).*JobManager"), "SKIPPED")
            lead(daemon, "open", listening.getsockname()[1])
            self.assertEqual(wait_for(daemon, "can probe 1 of 1"), "OK")
            lead(daemon, "blocked", refusing.getsockname()[1])
            self.assertEqual(wait_for(daemon, " 1 of 2 "), "WARN")
        with Daemon(session_proof__of__death="false") as daemon:
            self.assertEqual(wait_for(daemon, "probing is disabled"), "SKIPPED")

    @breaks("daemon.records")
    def test_submission_records_that_cannot_be_written(self):
        def look(policy="report", **records):
            gc = {"policy": policy, **({"records": {"listed": True, "pending": 0, "failing": 0, "error": None, **records}} if records else {})}
            with Fake({"GET /v1/status": (200, self.status), "GET /v1/gc": (200, gc)}) as daemon:
                return self.doctor("--only", "daemon.records", "--endpoint", daemon.url)
        self.fine(look(failing=0), "daemon.records")
        for policy in "report", "off":
            self.bad(look(policy, failing=2, error="a cause"), "daemon.records", "a cause", "WARN")
        for found in look(), look(pending=1), look(listed=False), look("off", listed=False):
            self.assertEqual(found.states("daemon.records"), {"SKIPPED"})

    @breaks("daemon.workloads")
    def test_clusters_of_the_operator_whose_workload_is_not_read(self):
        def deploy(daemon, cluster, owner, **marker):
            leader = JobManager(daemon, cluster, owner="1", owner_name=owner).wait_granted()
            self.addCleanup(leader.stream.close)
            self.assertEqual(leader.call("PUT", "/deployment", {"job": "a" * 32, "id": "one", **marker})[0], 200)

        def look(daemon):
            return self.doctor("--only", "daemon.workloads", "--endpoint", f"http://127.0.0.1:{daemon.port}")
        with Daemon() as daemon:
            deploy(daemon, "native", "Deployment flink/native")
            self.assertEqual(look(daemon).states("daemon.workloads"), {"SKIPPED"})
            deploy(daemon, "orders", "FlinkDeployment flink/orders", marker="missing")
            self.bad(look(daemon), "daemon.workloads", "default/orders", "WARN")
        for namespaces, expected in (("", [True, False, True]), ("a, flink", [True, False, False])):
            with Daemon(orphans_kubernetes="true", orphans_kubernetes_kubeconfig="/nowhere", orphans_kubernetes_namespace=namespaces) as daemon:
                deploy(daemon, "orders", "FlinkDeployment flink/orders", marker="missing")
                wait_until(lambda: "error" in daemon.call("GET", "/v1/orphans")[1], 60, "a scan")
                self.bad(look(daemon), "daemon.workloads", "/nowhere", "WARN")
                deploy(daemon, "ownerless", "", marker="missing")
                deploy(daemon, "prefix", "FlinkDeployment fl/prefix", marker="missing")
                self.assertEqual([each["workload_scanned"] for each in daemon.call("GET", "/v1/clusters")[1]["clusters"]], expected)
        for cluster, state in (({"workload_scanned": True}, "OK"), ({"workload_scanned": False}, "WARN"), ({}, "SKIPPED")):
            clusters = {"clusters": [{"workload_scanned": False, "deleted": "0" * 32}], "unmodified": [cluster]}
            with Fake({"GET /v1/status": (200, self.status), "GET /v1/clusters": (200, clusters), "GET /v1/orphans": (200, {"looked_ms": 1})}) as daemon:
                self.assertEqual(self.look(daemon.url).states("daemon.workloads"), {state})

    def test_probes_decide_the_downtime_after_a_crash(self):
        flink = self.work / "config.yaml"
        for reachable, unreachable, has_ssl, expected in ((2, 0, False, (100, 100)), (0, 2, False, (300, 10000)), (0, 0, False, (100, 10000)), (2, 0, True, (100, 10000))):
            flink.write_text(f"{HOLDFAST}\nsecurity.ssl.internal.enabled: {has_ssl}\n", "utf-8")
            with self.fake(probes={"reachable": reachable, "unreachable": unreachable}) as daemon:
                found = self.doctor("--only", "daemon.probes,flink.downtime", "--endpoint", daemon.url, "--flink-conf", flink,
                                    "--config", self.config(session_close__grace="10s"))
                self.assertEqual(downtimes(found)["jobmanager-killed"], expected)

    def test_nobody_asked_for_a_daemon(self):
        found = self.doctor("--only", "daemon", env={"HOLDFAST_ENDPOINT": f"http://127.0.0.1:{free_port()}"})
        self.assertEqual(found.states("daemon.reachable"), {"FAIL"})


class Flink(DoctorTest):
    good = HOLDFAST + """
high-availability: {storageDir: "s3://b/ha", cluster-id: orders}
holdfast.endpoints: [http://hf-0:7070, http://hf-1:7070]
restart-strategy.type: exponential-delay
execution.checkpointing: {interval: 1 min, num-retained: 3, dir: "s3://b/c"}
"""

    def look(self, text, name="config.yaml", config=None):
        path = self.work / "flink" / "conf" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
        return self.doctor("--only", "flink", "--flink-conf", path, "--config", config or self.config())

    def test_a_good_one(self):
        found = self.look(self.good)
        self.assertEqual({entry["state"] for entry in found.checks}, {"OK", "SKIPPED"}, found.checks)
        self.assertEqual({entry["id"] for entry in found.checks if entry["state"] == "SKIPPED"},
                         {"flink.quorum", "flink.suspended", "flink.job-result-store", "flink.plugin-jar", "flink.door", "flink.door-replicas",
                          "flink.door-access", "flink.door-acl", "flink.soft-delete", "flink.credentials", "flink.operator-spec",
                          "flink.operator-upgrades", "flink.operator-job-graphs", "flink.operator-root", "flink.operator-tls", "flink.masters",
                          "flink.lifecycle", "flink.versions", "flink.yarn-attempts", "flink.yarn-options"})

    @breaks("flink.file", "flink.ha-type", "flink.storage-dir", "flink.storage-local", "flink.cluster-id", "flink.endpoints", "flink.quorum", "flink.suspended",
            "flink.checkpoint-dir", "flink.checkpoint-interval", "flink.num-retained", "flink.job-result-store",
            "flink.restart-strategy", "flink.session-timeout", "flink.failed-checkpoints", "flink.checkpoint-timeout", "flink.old-keys", "flink.unknown-keys")
    def test_settings_that_defeat_high_availability(self):
        for text, check, words, state in (
                ("a: [", "flink.file", "line", "FAIL"),
                ("a: b", "flink.ha-type", "not set", "FAIL"),
                (HOLDFAST, "flink.storage-dir", "no JobManager can start", "FAIL"),
                (HOLDFAST + "high-availability.storageDir: file:///mnt/ha", "flink.storage-local", "local directory", "WARN"),
                (HOLDFAST, "flink.cluster-id", "/default", "WARN"),
                (HOLDFAST, "flink.endpoints", "is not set", "FAIL"),
                ("high-availability.type: zookeeper", "flink.quorum", "quorum is not set", "FAIL"),
                ("high-availability.type: zookeeper", "flink.suspended", "all its jobs restart", "WARN"),
                ("high-availability.type: zookeeper", "flink.job-result-store", "terminated application again", "WARN"),
                ("a: b", "flink.checkpoint-dir", "memory", "FAIL"),
                ("a: b", "flink.checkpoint-interval", "not set", "WARN"),
                ("execution.checkpointing.num-retained: 1", "flink.num-retained", "1:", "WARN"),
                ("restart-strategy.type: none", "flink.restart-strategy", "none:", "FAIL"),
                (HOLDFAST + "holdfast.session.timeout: 1 s", "flink.session-timeout", "session.ttl-min", "FAIL"),
                (HOLDFAST + "holdfast.session.timeout: 2 min", "flink.failed-checkpoints", "for 40 s", "WARN"),
                ("execution.checkpointing.timeout: 2 h", "flink.checkpoint-timeout", "gc.min-age", "FAIL"),
                ("recovery.mode: zookeeper", "flink.old-keys", "recovery.mode", "WARN"),
                ("a: b\na: c", "flink.file", "line 2: 'a'", "FAIL"),
                ("a: b\n---\na: c", "flink.file", "second YAML document", "FAIL"),
                ("high-availability:\n\ttype: kubernetes", "flink.file", "line 2", "FAIL"),
                ("high-availability: {type: kubernetes, storage-dir: 's3://b/ha'}", "flink.storage-dir", "no JobManager can start", "FAIL"),
                ("high-availability: {type: kubernetes, storage-dir: 's3://b/ha'}", "flink.unknown-keys", "high-availability.storage-dir", "WARN"),
                ("holdfast.endpoint: http://a:1", "flink.unknown-keys", "holdfast.endpoint", "WARN")):
            self.bad(self.look(text), check, words, state)
        self.bad(self.look(""), "flink.ha-type", "not set", "FAIL")  # an empty file has no settings, and is no mistake
        for text in ("\ufeffhigh-availability:\r\n  type: kubernetes\r\n", "---\n# ours\nhigh-availability.type: kubernetes   # here\n...\n",
                     "type: &type kubernetes\nhigh-availability: *type\n"):
            self.fine(self.look(text), "flink.file", "flink.ha-type")
        for text, words in (("a: b\nwrong\n", "line 2"), ("a: b\nc:\td\n", "line 2"), ("a:b\n", "line 1"),
                            ("s3.secret-key: abc/def#ghi\n", "s3.secret-key is truncated at #"),
                            ("\ufeffhigh-availability: zookeeper\n", "Flink does not recognize high-availability")):
            self.bad(self.look(text, "flink-conf.yaml"), "flink.file", words, "WARN")
        self.bad(self.doctor("--only", "flink", "--flink-conf", self.work / "none.yaml"), "flink.file", "No such file", "FAIL")

    @breaks("flink.retention")
    def test_the_daemon_s_settings_count(self):
        retains = "state.checkpoints.dir: s3://bucket/flink/orders\nexecution.checkpointing.externalized-checkpoint-retention: RETAIN_ON_CANCELLATION\n"
        self.assertIn("holdfast prune", self.look(retains, config=self.config(gc_policy="clean")).of("flink.retention")[0]["seen"])
        for directory, is_covered in (("s3://bucket/fl", False), ("s3a://bucket/flink/", True)):
            config = self.config(gc_policy="clean", retention_directories=directory, retention_older__than="30d", retention_ha__services="holdfast")
            entry, = self.look(retains, config=config).of("flink.retention")
            self.assertEqual((entry["state"], "holdfast prune" in entry["seen"]), ("OK", not is_covered))
            found = self.look("state.checkpoints.dir: s3://bucket/flink/orders\nhigh-availability.type: kubernetes\n", config=config)
            self.assertEqual(found.states("flink.retention"), {"FAIL" if is_covered else "OK"})
        self.bad(found, "flink.retention", "a stopped job counts as ended")
        long = self.config(election="kubernetes", election_kubernetes_lease__duration="30s")
        self.bad(self.look(self.good, config=long), "flink.session-timeout", "election.kubernetes.lease-duration", "FAIL")

    def test_a_door_is_no_ensemble_of_one_server(self):
        for quorum, state in (("hf-0:2180", "OK"), ("zk-0:2181", "WARN")):
            found = self.look(f"high-availability: {{type: zookeeper, zookeeper.quorum: '{quorum}'}}",
                              config=self.config(door_listen="127.0.0.1:2180", door_upstream="127.0.0.1:2181"))
            self.assertEqual(found.states("flink.quorum"), {state})
        lib = self.work / "flink" / "lib"
        lib.mkdir()
        for version, state in (("1.13.6", "SKIPPED"), ("1.14.6", "WARN")):
            jar = lib / f"flink-dist_2.12-{version}.jar"
            jar.touch()
            self.assertEqual(self.look("high-availability: zookeeper", "flink-conf.yaml").states("flink.suspended"), {state})
            jar.unlink()

    def check_door_access_with_tls(self, look, door):
        def settings(port):
            return self.config("tls.yaml", door_listen=f"0.0.0.0:{port}", door_credentials="true", door_tls="true")

        def close_without_a_response():
            with listener.accept()[0] as connection:
                connection.recv(4)
        ca_file = self.work / "ca.crt"
        ca_file.write_text("", "utf-8")
        self.fine(look(config=settings(door.door_port), options=("--ca-file", ca_file)), "flink.door-access")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
            threading.Thread(target=close_without_a_response, daemon=True).start()
            self.assertEqual(look(quorum=f"127.0.0.1:{port}", config=settings(port)).states("flink.door-access"), {"SKIPPED"})

    @breaks("flink.door", "flink.door-replicas", "flink.door-access", "flink.door-acl")
    def test_a_flink_whose_zookeeper_is_holdfastd(self):
        access = self.work / "access"
        access.write_text("orders jobmanager default/orders token orders-token-0123456789\nlooks read-only default/orders token looks-token-0123456789\n"
                          "billing jobmanager default/billing token billing-token-0123456789\n", "utf-8")
        door = SecuredDoor(self.work, settings={"security.access-file": str(access), "door.credentials": "true"})
        self.addCleanup(door.stop)
        door.start()
        config = self.config(door_listen=f"0.0.0.0:{door.door_port}", door_credentials="true")

        def look(user="orders", quorum=f"127.0.0.1:{door.door_port}", more="", config=config, endpoint=door.url, options=()):
            token = f"high-availability.zookeeper.client.authorization.token: '{user}:{user}-token-0123456789'\n" if user else ""
            path = self.work / "config.yaml"
            path.write_text(f"high-availability: {{type: zookeeper, cluster-id: /orders, zookeeper.quorum: '{quorum}'}}\n{token}{more}", "utf-8")
            return self.doctor("--only", "flink", "--flink-conf", path, "--config", config, "--endpoint", endpoint, "--timeout", 20, *options)
        self.fine(look(), "flink.door", "flink.door-replicas", "flink.door-access", "flink.door-acl")
        self.check_door_access_with_tls(look, door)
        self.bad(look(quorum=f"127.0.0.1:{door.door_port},127.0.0.2:{door.door_port}"), "flink.door", "127.0.0.2", "FAIL")
        self.bad(look(endpoint=f"{door.url},http://127.0.0.2:{door.port}"), "flink.door-replicas", "127.0.0.2", "WARN")
        for user, words in (("looks", "is not accessible to looks"), ("billing", "is not accessible to billing"), ("nobody", "is not accessible to nobody"), ("", "has no credentials")):
            self.bad(look(user), "flink.door-access", words, "FAIL")
        creator = "high-availability.zookeeper.client.acl: creator\n"
        self.bad(look(more=creator), "flink.door-acl", "creator", "WARN")
        self.bad(look("", more=creator), "flink.door-acl", "creator", "FAIL")
        kerberos = "security.kerberos.login.contexts: KafkaClient,Client\n"
        self.bad(look("", more=kerberos), "flink.door-access", "door.kerberos.keytab is not set", "FAIL")
        self.bad(look("", more=kerberos + "zookeeper.sasl.disable: true\n"), "flink.door-access", "has no credentials", "FAIL")
        ticket = self.config(door_listen=f"0.0.0.0:{door.door_port}", door_credentials="true", door_kerberos_keytab=str(access))
        self.assertEqual(look("", more=kerberos, config=ticket).states("flink.door-access"), {"SKIPPED"})
        self.assertEqual(look(quorum="zk-0:1").states("flink.door"), {"SKIPPED"})
        server = ZooKeeper(self.work)
        self.addCleanup(server.stop)
        server.start()
        found = look(quorum=f"127.0.0.1:{server.port}", config=self.config(door_listen=f"0.0.0.0:{server.port}"))
        self.bad(found, "flink.door", "is not a Holdfast endpoint", "FAIL")

    def test_the_flink_at_hand_decides_which_file_counts(self):
        conf, lib = self.work / "flink" / "conf", self.work / "flink" / "lib"
        conf.mkdir(parents=True)
        lib.mkdir()
        both = {"config.yaml": "high-availability.type: its.new", "flink-conf.yaml": "high-availability: its.old"}
        for version, there, named, state, words in (
                ("1.14.6", both, "", "OK", "its.old"), ("1.20.2", both, "", "OK", "its.old"), ("1.20.2", ["config.yaml"], "", "OK", "its.new"),
                ("2.3.0", both, "", "OK", "its.new"), ("", both, "", "OK", "its.old"), ("", ["config.yaml"], "", "OK", "its.new"),
                ("2.3.0", ["flink-conf.yaml"], "", "FAIL", "neither"), ("1.20.2", both, "config.yaml", "FAIL", "instead of this file"),
                ("", both, "config.yaml", "WARN", "instead of this file"), ("2.3.0", both, "config.yaml", "OK", "its.new"),
                ("2.3.0", ["flink-conf.yaml"], "flink-conf.yaml", "FAIL", "Flink 2.3 does not read"),
                ("1.18.1", ["config.yaml"], "config.yaml", "FAIL", "Flink 1.18 does not read")):
            with self.subTest(version=version, there=list(there), named=named):
                for old in (*conf.iterdir(), *lib.iterdir()):
                    old.unlink()
                for name in there:
                    (conf / name).write_text(both[name], "utf-8")
                if version:
                    (lib / f"flink-dist{'_2.12' if version < '1.15' else ''}-{version}.jar").touch()
                found = self.doctor("--only", "flink.file,flink.ha-type", "--flink-conf", conf / named)
                if state == "OK":
                    self.fine(found, "flink.ha-type")
                    self.assertIn(words, {entry["seen"] for entry in found.checks})
                else:
                    self.bad(found, "flink.file", words, state)

    @breaks("flink.lost-node-timeout")
    def test_the_lost_node_timeout(self):
        self.fine(self.look(self.good + "holdfast.lost-node.timeout: 2 s\n"), "flink.lost-node-timeout", "flink.unknown-keys")
        self.bad(self.look(self.good + "holdfast.lost-node.timeout: 200 ms\n"), "flink.lost-node-timeout", "minimum of 1 s", "FAIL")

    @breaks("flink.downtime")
    def test_downtime_in_json_and_text(self):
        found = self.look(self.good, config=self.config(session_close__grace="10s"))
        self.assertEqual(downtimes(found), {"jobmanager-killed": (100, 10000), "jobmanager-silent": (5700, 30000),
                                            "taskmanager-killed": (11000, 21000), "taskmanager-silent": (41000, 51000)})
        self.assertEqual({entry["id"] for entry in found.checks if "downtime" in entry}, {"flink.downtime"})
        text = subprocess.run(self.command("--only", "flink.downtime", "--flink-conf", self.work / "flink" / "conf", "--config", self.config()),
                              capture_output=True, text=True, check=True).stdout
        for entry in found.of("flink.downtime")[1:]:
            for words in (entry["seen"], *(entry["downtime"][key] for key in ("excludes", "shorten", "price"))):
                self.assertIn(words, text)
        found = self.look("restart-strategy.type: none\n")
        self.bad(found, "flink.downtime", "JobManager killed: the job does not recover", "WARN")
        self.assertEqual(set(downtimes(found).values()), {(None, None)})

    def test_downtime_follows_the_spec_of_a_flink_deployment(self):
        def look(spec):
            return self.look("apiVersion: flink.apache.org/v1beta1\nkind: FlinkDeployment\nmetadata: {name: orders}\n"
                             f"spec: {{{spec}, flinkConfiguration: {{{HOLDFAST.strip()}}}}}\n", "orders.yaml")
        for spec, silent_jobmanager, killed_taskmanager in (
                ("flinkVersion: v1_20", (24000, 30000), (None, 21000)),
                ("flinkVersion: v2_0, jobManager: {replicas: 2}", (5700, 30000), (None, 21000)),
                ("flinkVersion: v1_20, mode: standalone, jobManager: {}", (24000, 30000), (11000, 21000))):
            found = downtimes(look(spec))
            self.assertEqual((found["jobmanager-silent"], found["taskmanager-killed"]), (silent_jobmanager, killed_taskmanager), spec)
        self.bad(look("flinkVersion: v1_16"), "flink.ha-type", "before 1.17", "FAIL")

    @breaks("flink.masters")
    def test_standbys_that_the_start_script_ignores(self):
        self.look(self.good)
        masters = self.work / "flink" / "conf" / "masters"
        for text in ("", "localhost:8081\n", "# jm-0\n\n  jm-1:8081 # leader\n \t#jm-2\n"):
            masters.write_text(text, "utf-8")
            self.fine(self.look(self.good), "flink.masters")
        for text in ("localhost:8081\nlocalhost:8082\n", "jm-0 # first\n\n jm-1"):
            masters.write_text(text, "utf-8")
            found = self.look(self.good)
            self.bad(found, "flink.masters", "lists 2 JobManagers", "WARN")
            self.assertIn("HIGH_AVAILABILITY=zookeeper bin/start-cluster.sh", str(found.of("flink.masters")))
        self.assertEqual(self.look("high-availability.type: zookeeper\n").states("flink.masters"), {"SKIPPED"})

    @breaks("flink.plugin-jar")
    def test_the_jar(self):
        lib = self.work / "flink" / "lib"
        lib.mkdir(parents=True)
        self.bad(self.look(self.good), "flink.plugin-jar", "contains no", "FAIL")
        (lib / "holdfast-flink-0.1.0.jar").write_text("", "utf-8")
        self.fine(self.look(self.good), "flink.plugin-jar")
        (lib / "holdfast-flink.jar").write_text("", "utf-8")
        self.bad(self.look(self.good), "flink.plugin-jar", "2 plugin JARs", "WARN")


class FlinkManifests(Manifests, DoctorTest):
    pass


class FlinkConsequences(Consequences, DoctorTest):
    pass


class SoftDelete(DoctorTest):
    azure = ("abfss://state@account.dfs.core.windows.net/c", "abfs://state@account.dfs.core.windows.net/c",
             "wasbs://state@account.blob.core.windows.net/c", "wasb://state@account.blob.core.windows.net/c")

    def look(self, uri, answers):
        flink = self.work / "config.yaml"
        flink.write_text(f'{HOLDFAST}high-availability.storageDir: "{uri}"\nexecution.checkpointing.dir: "{uri}"\n', "utf-8")
        with Fake(answers) as server:
            config = self.config(store=uri, gcs_endpoint=server.url, gcs_credentials="anonymous", azure_endpoint=f"{server.url}/account",
                                 azure_credentials="anonymous")
            found = self.doctor("--only", "store.soft-delete,flink", "--no-write", "--config", config, "--flink-conf", flink)
        self.fine(found, "flink.storage-dir", "flink.storage-local", "flink.checkpoint-dir")
        return found

    def check(self, uri, request, enabled, disabled, remedy):
        found = self.look(uri, {request: (200, enabled)})
        for check in ("store.soft-delete", "flink.soft-delete"):
            self.bad(found, check, "for 7 day(s)", "WARN")
            self.assertIn(remedy, found.of(check)[0]["change"])
        self.fine(self.look(uri, {request: (200, disabled)}), "store.soft-delete", "flink.soft-delete")
        found = self.look(uri, {request: (403, b"")})
        for entry in found.of("store.soft-delete") + found.of("flink.soft-delete"):
            self.assertEqual((entry["state"], entry["seen"].partition(":")[0]), ("SKIPPED", "not checked"))

    @breaks("store.soft-delete", "flink.soft-delete")
    def test_gcs(self):
        bucket = {"kind": "storage#bucket"}
        self.check("gs://state/c", "GET /storage/v1/b/state", {**bucket, "softDeletePolicy": {"retentionDurationSeconds": "604800"}}, bucket,
                   "--clear-soft-delete")

    def test_a_store_on_gcs_with_and_without_access_to_its_configuration(self):
        server = StrictGcs().start()
        self.addCleanup(server.stop)
        config = self.config(store=f"gs://{server.bucket}/doctor", **server.settings())
        self.fine(self.doctor("--only", "store", "--config", config), "store.rights", "store.probe", "store.versions", "store.soft-delete")
        server.denied.add("bucket")
        found = self.doctor("--only", "store", "--config", config)
        self.fine(found, "store.rights", "store.probe")
        self.assertEqual(found.states("store.versions") | found.states("store.soft-delete"), {"SKIPPED"})
        self.assertEqual(server.objects, {})

    def test_flinks_own_storage_options_are_used(self):
        flink = self.work / "config.yaml"
        with Fake({"GET /storage/v1/b/state": (200, {"kind": "storage#bucket"})}) as server:
            flink.write_text(f'fs.default-scheme: "gs://state"\nexecution.checkpointing.dir: /c\ngs.storage.root.url: "{server.url}"\n', "utf-8")
            self.fine(self.doctor("--only", "flink.soft-delete", "--flink-conf", flink, "--config", self.config(gcs_credentials="anonymous")), "flink.soft-delete")

    def test_azure_in_each_spelling(self):
        def policy(text):
            return f"<StorageServiceProperties><DeleteRetentionPolicy>{text}</DeleteRetentionPolicy></StorageServiceProperties>".encode()
        for uri in self.azure:
            self.check(uri, "GET /account/", policy("<Enabled>true</Enabled><Days>7</Days>"), policy("<Enabled>false</Enabled>"),
                       "--enable-delete-retention false")


class Output(DoctorTest):
    def run_text(self, *arguments):
        return subprocess.run(self.command(*arguments), capture_output=True, text=True, timeout=300, check=False)

    def on_terminal(self, *arguments, env=None):
        """What it writes when stdout and stderr are terminals."""
        main, side = pty.openpty()
        with subprocess.Popen(self.command(*arguments), stdin=subprocess.DEVNULL, stdout=side, stderr=side,
                              env={"PATH": os.environ["PATH"], "HOME": str(self.work), **(env or {})}) as child:
            os.close(side)
            parts = []
            while True:
                if not select.select([main], [], [], 120)[0]:
                    child.kill()
                    self.fail("it says nothing and does not end")
                try:
                    part = os.read(main, 65536)
                except OSError:  # how Linux tells the end of a terminal
                    break
                if not part:
                    break
                parts.append(part)
            child.wait(120)
        os.close(main)
        return b"".join(parts).decode()

    def test_exit_codes(self):
        risky = self.config(store="file:///tmp/holdfast")
        self.assertEqual(self.run_text("--only", "config.file", "--config", risky).returncode, 0)
        self.assertEqual(self.run_text("--only", "config.store", "--config", risky).returncode, 0)
        self.assertEqual(self.run_text("--only", "config.store", "--strict", "--config", risky).returncode, 1)
        self.assertEqual(self.run_text("--only", "config.store", "--strict", "--config", self.config(store="memory:")).returncode, 2)
        wrong = self.run_text("--only", "config,nothing")
        self.assertEqual(wrong.returncode, 2)
        self.assertIn("'nothing' is neither a check", wrong.stderr)

    def test_colours_and_progress_are_for_terminals(self):
        arguments = ("--only", "config", "--config", self.config())
        piped = self.run_text(*arguments)
        self.assertNotIn("\033", piped.stdout + piped.stderr)
        shown = self.on_terminal(*arguments, env={"TERM": "xterm"})
        self.assertIn("\033[32mOK", shown)
        self.assertIn("checking [", shown)
        self.assertNotIn("\033[32m", self.on_terminal(*arguments, env={"TERM": "xterm", "NO_COLOR": "1"}))
        self.assertNotIn("\033[32m", self.on_terminal(*arguments, env={"TERM": "dumb"}))

    def test_text_says_why_and_what_to_change(self):
        arguments = ("--only", "config.store", "--config", self.config(store="memory:"))
        text, (finding,) = self.run_text(*arguments).stdout, self.doctor(*arguments).of("config.store")
        for words in ("FAIL", "config.store", finding["seen"], "why ", "change  store: file:///var/lib/holdfast", "1 failed"):
            self.assertIn(words, text)

    def test_what_comes_from_files_does_not_reach_the_terminal_as_control_characters(self):
        path = self.work / "config.yaml"
        path.write_text('holdfast.end\033[31m: "x"\nhigh-availability.type: "a\\e[31mb"\n', "utf-8")
        shown = self.run_text("--only", "flink", "--flink-conf", path).stdout
        path.write_text('high-availability.type: "a\\e[31mb"\n', "utf-8")
        self.assertNotIn("\033", shown + self.run_text("--only", "flink", "--flink-conf", path).stdout)

    def test_secrets_are_not_told(self):
        config = self.config(store="s3://holdfast/x", s3_endpoint=f"http://127.0.0.1:{free_port()}", s3_access__key="key-of-doctor",
                             s3_secret__key="secret-of-doctor", s3_retry__time="100ms")
        done = self.run_text("-o", "json", "--config", config)
        self.assertNotIn("secret-of-doctor", done.stdout + done.stderr)

    def test_help_manual_and_completion_know_it(self):
        def of(*arguments):
            return subprocess.run([CLI, *arguments], capture_output=True, text=True, check=True).stdout
        self.assertIn("--flink-conf FILE", of("doctor", "--help"))
        self.assertIn(".SS doctor", of("manual"))
        self.assertIn("--flink-conf", of("__complete", "holdfast", "doctor", "--fl"))


class Whole(DoctorTest):
    def test_every_check_has_a_case_in_which_it_finds_fault_and_a_line_in_the_documents(self):
        done = subprocess.run(self.command("--list", "-o", "name"), capture_output=True, text=True, check=True)
        ids = done.stdout.split()
        self.assertEqual(len(ids), len(set(ids)))
        self.assertEqual(set(ids) - BROKEN, set(), "no test breaks these")
        self.assertEqual(BROKEN - set(ids), set(), "there are no such checks")
        documented = re.findall(r"^\| `([a-z]+\.[a-z-]+)` \|", (ROOT / "docs/operations/doctor.md").read_text("utf-8"), re.M)
        self.assertEqual(sorted(documented), sorted(ids))


if __name__ == "__main__":
    unittest.main()
