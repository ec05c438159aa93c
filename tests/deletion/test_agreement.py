"""All commands and the daemon give the same answer about the same job (invariant I19), and that answer is what was written."""
import itertools
import json
import os
import re
import shutil
import tempfile
import time

from tests.deletion import flink_format
from tests.deletion.clock import DAY, HOUR, MINUTE
from tests.deletion.estate import PARENTS, STORAGE_DIRS, Estate
from tests.deletion.programs import TIMEOUT_S
from tests.deletion.ha_store import GRAPH
from tests.deletion.scenario import FIXED_ID, JOB_A, JOB_B, PluginJob, Scenario
from tests.lib import messages, seeds
from tests.lib.failure import require, wait_until
from tests.rpc.test_runs import facts

ALL_SOURCES = "--holdfast", "--kubernetes", "-A", "--zookeeper", "daemon"
CONFLICT = 5
UNDETERMINED = "cannot be determined"
RECOVERS_OLD_JOB = "recovers the old job"
SOURCE = {"kubernetes": ("--kubernetes",), "zookeeper": ("--zookeeper", "daemon"), "plugin": ()}


def verdict(is_restorable):
    return "restorable" if is_restorable else "not restorable"


class Agreement(Scenario):
    def json(self, *arguments):
        output = self.holdfast(*arguments, "-o", "json").output
        start = output.find("{\n")
        self.check(start >= 0, "the command printed no JSON")
        return json.JSONDecoder().raw_decode(output[start:])[0]

    def agree(self, what, found, expected):
        """Both are dictionaries."""
        differences = {key: (found.get(key), expected.get(key)) for key in {*found, *expected} if found.get(key) != expected.get(key)}
        self.assertFalse(differences, self.sandbox.abbreviate(f"{what}: (found, expected) differ\n{''.join(self.transcript[-1:])[:2000]}"))

    def daemon_verdicts(self):
        since = self.daemon.call("POST", "/v1/verify", {})[1]["since_ms"]
        deadline = time.monotonic() + TIMEOUT_S
        while not self.daemon.call("POST", "/v1/verify", {"since_ms": since})[1]["done"]:
            require(time.monotonic() < deadline, "the daemon has not checked its jobs")
            self.daemon.run_timers(1)
        return {each["id"]: each["recovery"]["verdict"] for each in self.daemon.get("/v1/verify/jobs")["jobs"]}


class GeneratedTrees(Agreement):
    def estates(self):
        """Each storageDir on a file system and in a bucket. With HF_STRIDE=5, one of them."""
        first = seeds.default()
        for offset in seeds.sample(range(2 * len(STORAGE_DIRS))):
            print(f"HF_SEED={first}, estate {offset}")
            self.transcript.clear()
            self.sandbox.reset(in_bucket=offset % 2 == 1, door=True)
            self.zookeeper.use_endpoint()
            yield Estate(self, first + offset, STORAGE_DIRS[offset % len(STORAGE_DIRS)])

    def path(self, uri):
        return self.storage.path_of(uri)

    def drop_corrupt_jobs(self, estate):
        """A corrupt file may reference anything, so it can prevent every deletion. The jobs have then ended."""
        for job in estate.jobs:
            if job.fault in ("handle", "graph"):
                getattr(self, job.ha).drop(job.cluster)
                for path in job.files:
                    if not path.startswith(estate.root):  # Flink removes the HA files of a job that has ended
                        self.storage.remove(path)
                job.ha, job.fault, job.files = "", "", []

    def test_the_same_jobs_and_the_same_newest_checkpoint(self):
        for estate in self.estates():
            root = self.uri(estate.root)
            counts = {job.directory: len(job.checkpoints) for job in estate.jobs}
            newest = {job.directory: job.checkpoints[0] for job in estate.jobs}
            restorable = {job.directory: job.newest_restorable for job in estate.jobs}
            self.wait(2 * DAY)

            usage = self.json("usage", root)
            self.agree("usage", {self.path(each["uri"]): each["checkpoints"] for each in usage["directories"] if each["kind"] == "job"}, counts)
            self.agree("the problems of usage", {f"{estate.root}/{each['path']}": True for each in usage["problems"]},
                       {job.directory: True for job in estate.jobs if job.fault == "state"})

            states = {self.path(each["uri"]): each["state"] for each in self.json("usage", root, *ALL_SOURCES)["directories"] if each["kind"] == "job"}
            stopped = [job.directory for job in estate.jobs if job.ha == "plugin"]
            self.agree("the states of usage", {path: states[path] for path in stopped}, dict.fromkeys(stopped, "suspended"))

            plan = self.json("gc", "plan", "--folder", root, "--holdfast")
            self.agree("gc plan", {f"{estate.root}/{each['path']}": each["newest"] for each in plan["jobs"] if each["kind"] == "job"}, newest)

            listed = {}
            for each in self.json("checkpoints", "list", root)["checkpoints"]:
                listed.setdefault(os.path.dirname(self.path(each["folder"])), []).append((each["id"], each["verdict"]))
            self.agree("checkpoints list", listed, {
                job.directory: [(number, verdict(rank > 0 or job.fault != "state")) for rank, number in enumerate(job.checkpoints)] for job in estate.jobs})

            advice = self.json("checkpoints", "restore-advice", "--folder", root)["jobs"]
            self.agree("restore-advice", {self.path(each["directory"]): (each["restore"]["from"] or {}).get("id") for each in advice}, restorable)

            mirrored = self.json("checkpoints", "mirror", root, self.uri(self.cp2))["jobs"]
            self.agree("mirror", {self.path(each["directory"]): each["checkpoint"] for each in mirrored}, restorable)

            self.sandbox.restart_daemon({"usage.directories": root, "usage.interval": "1min"})
            self.daemon.run_timers(61)
            entries = self.daemon.get("/v1/usage")["entries"]
            self.agree("the daemon's survey", {self.path(each["uri"]): each["checkpoints"] for each in entries if each["kind"] == "job"}, counts)

    def test_an_undo_agrees_with_verify_and_keeps_the_newest_checkpoint(self):
        for estate in self.estates():
            root = self.uri(estate.root)
            self.drop_corrupt_jobs(estate)
            self.wait(40 * DAY)
            run = self.undo_id(self.holdfast("gc", "run", "--folder", root, *ALL_SOURCES, "--older-than", "30d", "--apply"))
            ended = [job for job in estate.jobs if not job.ha]
            self.assert_deleted(*(f"{job.newest}/_metadata" for job in ended))
            undone = self.holdfast("gc", "undo", run, "--folder", root)
            verified = [self.holdfast("checkpoints", "verify", self.uri(job.newest)).code for job in ended]
            self.assertEqual((undone.code == 0, [code == 0 for code in verified]),
                             (all(job.fault != "state" for job in ended), [job.fault != "state" for job in ended]), self.explain("undo and verify disagree"))
            expected = {job.directory: job.newest_restorable for job in ended}
            advice = self.json("checkpoints", "restore-advice", "--folder", root)["jobs"]
            self.agree("restore-advice", {path: each["restore"]["from"]["id"] for each in advice if (path := self.path(each["directory"])) in expected}, expected)
            mirrored = self.json("checkpoints", "mirror", root, self.uri(self.cp2))["jobs"]
            self.agree("mirror", {path: each["checkpoint"] for each in mirrored if (path := self.path(each["directory"])) in expected}, expected)

    def test_the_same_verdict(self):
        for estate in self.estates():
            self.agree("the daemon", self.daemon_verdicts(), {job.id: verdict(not job.fault) for job in estate.jobs if job.ha in ("plugin", "zookeeper")})
            for job in (job for job in estate.jobs if job.ha):
                cluster = job.cluster, *SOURCE[job.ha]
                found = {"verify": self.json("checkpoints", "verify", *cluster)["verdict"]}
                expected = {"verify": verdict(not job.fault), "advice": job.newest_restorable}
                advice, = self.json("checkpoints", "restore-advice", *cluster, "--folder", self.uri(job.directory))["jobs"]
                found["advice"] = (advice["restore"]["from"] or {}).get("id")
                if job.ha != "plugin":
                    source = ("--from", "zookeeper:daemon", "--standalone") if job.ha == "zookeeper" else ()
                    explained = self.json("orphans", "explain", job.cluster, *source, "--no-rest")
                    found["orphans"] = [(each["id"], each["next_start"] == "fails", each["verdict"]) for each in explained["jobs"]]
                    expected["orphans"] = [(job.id, job.fault in ("handle", "graph"), expected["verify"])]
                self.agree(f"{job.ha}, {job.history}, fault '{job.fault}'", found, expected)

    def test_nothing_deletes_what_usage_calls_needed(self):
        for estate in self.estates():
            top = self.uri(self.storage.root)
            self.wait(40 * DAY)
            for _ in "with corrupt HA files", "without":
                usage = self.json("usage", top, *ALL_SOURCES, "--older-than", "30d")
                needed = {each["uri"]: each["needed"] for each in usage["directories"] if each["needed"]["files"]}
                self.holdfast("gc", "run", "--folder", top, *ALL_SOURCES, "--older-than", "30d", "--apply")
                self.holdfast("gc", "run", "--ha-folder", self.uri(estate.storage_dir), *ALL_SOURCES, "--apply")
                self.holdfast("gc", "run", "--ha-folder", self.uri(flink_format.quoted(estate.storage_dir)), *ALL_SOURCES, "--apply")
                self.wait(40 * DAY)
                self.holdfast("gc", "purge", "--folder", top, *ALL_SOURCES, "--older-than", "0s")
                self.assert_exist(*(path for job in estate.jobs for path in job.files))
                after = self.json("usage", top, *ALL_SOURCES, "--older-than", "30d")["directories"]
                self.agree("usage after the cleanup", {each["uri"]: True for each in after if each["uri"] in needed and
                                                       each["total"]["files"] >= needed[each["uri"]]["files"]}, dict.fromkeys(needed, True))
                self.drop_corrupt_jobs(estate)
            self.assert_deleted(*(f"{job.newest}/_metadata" for job in estate.jobs if not job.ha))


class NestedJobs(Agreement):
    """A job whose checkpoint directory is inside something that looks like the end of a search."""

    def places(self):
        """Yields the checkpoint directory of each case, after it has written the surroundings."""
        tenant, outer = f"{self.cp1}/{'c' * 32}", f"{self.cp1}/{'d' * 32}"
        yield f"{tenant}/chk-1"
        yield f"{tenant}/chk-1/files"
        yield f"{tenant}/shared"
        yield self.checkpoint(outer, 1) + "/team"
        self.storage.write(f"{self.cp1}/parquet/_metadata", b"PAR1")
        yield f"{self.cp1}/parquet/team"
        yield self.checkpoint(f"{self.cp1}/saved", 1, name="savepoint-dddddd-0123456789ab") + "/team"
        yield self.checkpoint(f"{self.cp1}/flat", 1) + "/team"
        yield f"{outer}/team"
        yield f"{outer}/chk-points"
        yield outer
        for number in range(10):  # the job in "flat" has no directory of its own, so it shares this one with a tenant
            self.storage.write(f"{self.cp1}/flat/shared/00000000-0000-0000-0000-{number:012}", b"state")
        yield f"{self.cp1}/flat/shared"
        yield f"{self.cp1}/flat/dstl"

    def test_every_command_finds_the_job_and_a_sweep_keeps_what_it_claimed(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            lender, root = f"{self.cp1}/{JOB_A}", self.uri(self.cp1)
            garbage = self.state_file(f"{lender}/shared")
            claimants = {f"{place}/{number + 1:032x}": self.state_file(f"{lender}/shared") for number, place in enumerate(self.places())}
            self.clock.advance(wall=2 * DAY)
            self.checkpoint(lender, 9)
            checkpoints = [self.checkpoint(directory, 3, [claimed]) for directory, claimed in claimants.items()]
            self.clock.advance(wall=2 * DAY)
            expected = dict.fromkeys([lender, f"{self.cp1}/{'d' * 32}", *claimants], True)
            self.agree("usage", {self.storage.path_of(each["uri"]): True for each in self.json("usage", root)["directories"] if each["kind"] == "job"}, expected)
            advice = self.json("checkpoints", "restore-advice", "--folder", root)["jobs"]
            self.agree("restore-advice", {self.storage.path_of(each["directory"]): True for each in advice if len(each["id"]) == 32}, expected)
            self.assertEqual([each["job"] for each in self.json("gc", "plan", "--folder", root, "--ended")["jobs"]], [JOB_A, "d" * 32])
            self.prepare("gc", "run", "--job-folder", self.uri(lender), "--ended")
            self.assert_deleted(garbage)
            for checkpoint in checkpoints:
                self.assert_intact(checkpoint)

    def test_a_sweep_keeps_what_a_job_inside_the_swept_directory_claimed(self):
        for in_bucket in False, True:
            self.reset(in_bucket=in_bucket)
            lender = f"{self.cp1}/{JOB_A}"
            garbage, claimed = self.state_file(f"{lender}/shared"), self.state_file(f"{lender}/shared")
            self.clock.advance(wall=2 * DAY)
            self.checkpoint(lender, 9)
            claimant = self.checkpoint(f"{lender}/{JOB_B}", 3, [claimed])
            self.clock.advance(wall=2 * DAY)
            self.prepare("gc", "run", "--job-folder", self.uri(lender), "--ended")
            self.assert_deleted(garbage)
            self.assert_intact(claimant)

    def sweep_with_claimants(self, places):
        """Sweeps an ended job, of which a job in each of the places has claimed a file. Returns the extent that the plan prints."""
        lender = f"{self.cp1}/{JOB_A}"
        garbage, *claimed = (self.state_file(f"{lender}/shared") for _ in range(len(places) + 1))
        self.clock.advance(wall=2 * DAY)
        self.checkpoint(lender, 9)
        checkpoints = [self.checkpoint(f"{place}/{JOB_B}", 3, [path]) for place, path in zip(places, claimed)]
        self.clock.advance(wall=2 * DAY)
        plan = self.prepare("gc", "plan", "--job-folder", self.uri(lender), "--ended").output
        self.prepare("gc", "run", "--job-folder", self.uri(lender), "--ended")
        self.assert_deleted(garbage)
        for checkpoint in checkpoints:
            self.assert_intact(checkpoint)
        return next(line for line in plan.splitlines() if line.startswith(messages.SEARCH_EXTENT))

    def test_a_job_below_a_checkpoint_with_more_objects_than_a_page(self):
        """One place sorts before `_metadata`, and one after it."""
        self.reset(in_bucket=True)
        large = self.checkpoint(f"{self.cp1}/{'d' * 32}", 1)
        for number in range(1001):
            self.storage.write(f"{large}/00000000-0000-0000-0000-{number:012}", b"state")
        for place in f"{large}/Team", f"{large}/team":
            self.sweep_with_claimants([place])
            advice = self.json("checkpoints", "restore-advice", "--folder", self.uri(self.cp1))["jobs"]
            self.assertIn(f"{place}/{JOB_B}", [self.storage.path_of(each["directory"]) for each in advice])
            shutil.rmtree(place)

    def test_also_protects_a_job_inside_the_state_directory_of_another(self):
        lender, outer = f"{self.cp1}/{JOB_A}", f"{self.cp1}/{'d' * 32}"
        garbage, claimed = self.state_file(f"{lender}/shared"), self.state_file(f"{lender}/shared")
        self.clock.advance(wall=2 * DAY)
        self.checkpoint(lender, 9)
        self.checkpoint(outer, 1)
        claimant = self.checkpoint(f"{outer}/shared/{JOB_B}", 3, [claimed])
        self.clock.advance(wall=2 * DAY)
        self.prepare("gc", "run", "--job-folder", self.uri(lender), "--ended", "--also", self.uri(os.path.dirname(claimant)))
        self.assert_deleted(garbage)
        self.assert_intact(claimant)

    def link(self, path, target):
        os.makedirs(os.path.dirname(path), exist_ok=True)
        os.symlink(target, path)
        return path

    def test_a_job_behind_a_symbolic_link_at_any_depth(self):
        disks = [self.enterContext(tempfile.TemporaryDirectory()) for _ in range(4)]
        neighbour = os.path.dirname(self.checkpoint(f"{self.cp1}/{'d' * 32}", 1))
        places = [self.link(path, disk) for path, disk in zip(
            (f"{self.cp1}/teams/green", f"{disks[0]}/next", f"{neighbour}/team", f"{self.cp1}/{JOB_A}/successor"), disks)]
        self.link(f"{disks[1]}/cycle", disks[0])
        self.link(f"{disks[1]}/itself", ".")
        self.link(f"{self.cp1}/teams/top", self.storage.root)
        self.link(f"{self.cp1}/teams/file", f"{neighbour}/chk-1/_metadata")
        self.assertNotIn(", except", self.sweep_with_claimants(places))

    def test_a_plan_names_a_symbolic_link_that_is_not_searched(self):
        for target in "/", os.path.dirname(self.storage.root), f"{self.sandbox.work}/unmounted/disk", "green":
            self.reset()
            self.link(f"{self.cp1}/teams/green", target)
            self.assertRegex(self.sweep_with_claimants([]), ", except .*/teams/green: the symbolic link")

    def test_a_job_in_a_bucket_costs_a_sweep_three_listings_and_one_read(self):
        self.reset(in_bucket=True)
        lender, server = f"{self.cp1}/{JOB_A}", self.sandbox.bucket.server
        self.state_file(f"{lender}/shared")
        self.clock.advance(wall=2 * DAY)
        self.checkpoint(lender, 9)
        self.addCleanup(setattr, server, "after_request", None)
        counts = []
        for first in 1, 11:
            for number in range(first, first + 10):
                directory = f"{self.cp1}/{number:032x}"
                self.state_file(f"{self.checkpoint(directory, 3, [self.state_file(f'{directory}/shared')])}/files/key")  # as in a copy
                self.state_file(f"{directory}/chk-4")
            requests = []
            server.after_request = requests.append
            self.prepare("gc", "plan", "--job-folder", self.uri(lender), "--ended")
            counts.append(len(requests))
        self.assertEqual(counts[1] - counts[0], 10 * 4)


class States(Agreement):
    def states(self, *options):
        """By job ID for a job's directory, and by cluster for its HA files."""
        rows = self.json("usage", self.uri(self.storage.root), *options)["directories"]
        return {each["job"] or each["cluster"]: each["state"] for each in rows if each["kind"] in ("job", "ha")}

    def daemon_rows(self):
        self.sandbox.restart_daemon({"usage.directories": self.uri(self.storage.root), "usage.interval": "1min"})
        self.daemon.run_timers(61)
        return {each["job"]: each["state"] for each in self.daemon.get("/v1/usage")["entries"] if each["kind"] == "job"}

    def test_a_plugin_job_runs_only_while_a_jobmanager_leads(self):
        jobs = PluginJob(self, "blue", JOB_A, self.cp1), PluginJob(self, "green", JOB_B, self.cp1, submit=False)
        for job, cluster in zip(jobs, ("blue", "green")):
            job.complete(1)
            self.jar(cluster, f"job_{job.id}")
        self.assertEqual(set(self.states("--holdfast").values()), {"running"})
        jobs[0].suspend()
        self.assertEqual(self.states("--holdfast"), {JOB_A: "suspended", "blue": "suspended", JOB_B: "running", "green": "running"})
        jobs[1].suspend()
        self.clock.advance(wall=40 * DAY)
        self.assertEqual(set(self.states("--holdfast", "--older-than", "30d").values()), {"suspended"})
        self.assertEqual(self.daemon_rows(), {JOB_A: "suspended", JOB_B: "suspended"})

    def assert_kept(self, checkpoint, *source):
        self.clock.advance(wall=40 * DAY)
        self.prepare("gc", "run", "--folder", self.cp1, *source, "--older-than", "30d", "--apply")
        self.assert_intact(checkpoint)

    def plans(self):
        return [each["state"] for scope in (["orders"], ["--folder", self.cp1, "--holdfast"]) for each in self.json("gc", "plan", *scope)["jobs"]]

    def test_a_job_with_a_result_in_flinks_own_ha_is_ending(self):
        for door, name in (False, "kubernetes"), (False, "zookeeper"), (True, "zookeeper"):
            self.sandbox.reset(door=door)
            store = getattr(self, name)
            source = ["--holdfast"] if door else store.options
            checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 5)
            self.store_job(store, "orders", JOB_A, checkpoint)
            self.assertEqual(self.states(*source), {JOB_A: "suspended", "orders": "suspended"})
            self.storage.write(f"{self.storage.ha_directory}/job-result-store/orders/{JOB_A}_DIRTY.json", b'{"result": {"application-status": "CANCELED"}}')
            self.assertEqual(self.states(*source), {JOB_A: "ending", "orders": "ending"}, self.explain(name))
            self.store_job(store, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 5))
            self.assertEqual(self.states(*source), {JOB_A: "ending", JOB_B: "suspended", "orders": "suspended"})
            self.assert_kept(checkpoint, *source)
        self.assertEqual(self.daemon_rows(), {JOB_A: "ending", JOB_B: "suspended"})
        store.scale("orders", 1)
        store.publish_rest_address("orders", "http://127.0.0.1:1")
        self.assertEqual(self.states(*source)[JOB_B], "running")

    def test_a_job_with_a_result_in_a_configured_store_is_ending(self):
        def conf(cluster):
            self.storage.write(path := f"{self.sandbox.work}/flink/config.yaml", f"high-availability.cluster-id: {cluster}\njob-result-store.storage-path: {results}".encode())
            return "--flink-conf", path

        results = f"{self.storage.root}/results"
        for name in "kubernetes", "zookeeper":
            self.sandbox.reset()
            store = getattr(self, name)
            self.store_job(store, "orders", JOB_A, checkpoint := self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
            self.storage.write(f"{results}/{JOB_A}_DIRTY.json", b'{"result": {"application-status": "CANCELED"}}')
            self.assertEqual(self.states(*store.options, *conf("billing"))[JOB_A], "suspended", self.explain("another cluster's results"))
            self.assertEqual(self.states(*store.options, *conf("orders"))[JOB_A], "ending", self.explain(name))
            self.assert_kept(checkpoint, *store.options, *conf("orders"))

    def test_a_plugin_job_with_a_dirty_result_is_ending(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        checkpoint = job.complete(1)
        job.session.call("PUT", f"/results/{JOB_A}", {"result": {"id": JOB_A, "application-status": "CANCELED"}})
        for step in lambda: None, job.suspend:
            step()
            self.assertEqual([self.json("jobs")["jobs"][0]["state"], self.states("--holdfast")[JOB_A], *self.plans()], ["ending"] * 4)
        self.assertEqual(self.daemon_rows(), {JOB_A: "ending"})
        self.assert_kept(checkpoint, "--holdfast")

    def test_a_job_in_the_trash_is_deleted(self):
        for deletion in ("jobs", "delete", "orders", JOB_A), ("clusters", "delete", "orders"):
            self.reset()
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            checkpoint = job.complete(1)
            self.jar("orders", f"job_{JOB_A}")
            job.suspend()
            undo = self.undo_id(self.prepare(*deletion))
            answers = self.json("recover", JOB_A), self.daemon.get(f"/v1/recover?name={JOB_A}")
            self.assertEqual([*self.states("--holdfast").values(), *self.plans(), *(each["state"] for each in answers), self.daemon_rows()[JOB_A]], ["deleted"] * 7)
            for answer in answers:
                self.assertIn(f"holdfast undo {undo}", " ".join(answer["notes"]))
            self.clock.advance(wall=2 * DAY)
            self.prepare("gc", "run", "--folder", self.cp1, "--holdfast", "--older-than", "1d", "--apply")
            self.assert_intact(checkpoint)
            self.store_job(self.zookeeper, "moved", JOB_A, checkpoint)
            self.assertEqual(self.states("--holdfast", *self.zookeeper.options)[JOB_A], "suspended")
            self.prepare("undo", undo)
            self.assertEqual(set(self.states("--holdfast").values()), {"suspended", "unknown"})

    def test_no_job_has_ended_while_a_recorded_ha_service_is_not_read(self):
        top = self.uri(self.storage.root)
        self.checkpoint(f"{self.cp1}/{JOB_B}", 1)
        self.clock.advance(wall=40 * DAY)
        self.prepare("gc", "run", "--folder", top, "--holdfast", *self.kubernetes.options, "--older-than", "30d", "--apply")
        self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.checkpoint(self.cp1, 1, name="savepoint-aaaaaa-000000000001")
        self.clock.advance(wall=40 * DAY)
        ages = "--older-than", "30d", "--savepoints-older-than", "30d"
        for directory in top, self.uri(self.cp1):
            refused = self.holdfast("usage", directory, "--no-ha", *ages)
            self.check(refused.code == CONFLICT and "/.holdfast/sources/" in refused.output, "--no-ha was not refused")
            usage = self.json("usage", directory, "--holdfast", *ages)
            self.assertEqual(([each["state"] for each in usage["directories"] if each["job"] == JOB_A], usage["totals"]["reclaimable"]["files"]), (["unknown"], 0))
            self.assertIn("/.holdfast/sources/kubernetes", usage["not_checked"])
        self.assertEqual(self.states("--holdfast", *self.kubernetes.options)[JOB_A], "ended")
        self.assertEqual(self.daemon_rows()[JOB_A], "unknown")


class EndedJobs(Agreement):
    """Jobs on the plugin that have just ended."""

    def ended(self, name, job_id, status, deletes_cluster=False, parent=None):
        """Its last checkpoint is 9, which Flink deletes if the job has finished."""
        job = PluginJob(self, name, job_id, parent or self.cp1, submit=False)
        job.session.call("PUT", f"/graphs/{job_id}", flink_format.job_graph(name), facts(graph={"name": name}))
        checkpoint = job.complete(9, [job.shared_file()])
        job.session.end_job(job_id, deletes_cluster, status)
        job.session.close()
        if status == "SUCCEEDED":
            shutil.rmtree(checkpoint)
        return job

    def rows(self, *arguments):
        """The table's cells by job ID and header."""
        lines = self.holdfast(*arguments).output.splitlines()
        names = next(line for line in lines if line.startswith("JOB ")).split()
        return {line.split()[0]: dict(zip(names, re.split(r"  +", line))) for line in lines if re.match(r"[0-9a-f]{32} ", line)}

    def usage(self, *options):
        return [each for each in self.json("usage", self.storage.root, "--holdfast", *options)["directories"] if each["kind"] == "job"]

    def test_all_commands_describe_them_alike(self):
        def described(entries):
            return {each["job"]: (each["name"], each["state"], each["result"], each.get("stored_checkpoints", each["checkpoints"])) for each in entries}

        expected, top = {}, self.storage.root
        cases = itertools.product((("CANCELED", "canceled"), ("FAILED", "failed"), ("SUCCEEDED", "finished")), (False, True))
        for number, ((status, result), deletes_cluster) in enumerate(cases, 1):
            job = self.ended(f"{result}-{number}", str(number) * 32, status, deletes_cluster)
            expected[job.id] = f"{result}-{number}", "ended", result, int(result != "finished")
        kept_clusters = {job: row for job, row in expected.items() if job[0] in "1345"}  # and the failure of a deleted one
        self.agree("jobs", {each["id"]: (each["name"], each["result"], each.get("retained_checkpoint")) for each in self.json("jobs")["jobs"]},
                   {job: (name, result, 9 if count else None) for job, (name, _, result, count) in kept_clusters.items()})
        for cluster, job in ("canceled-1", "1" * 32), ("finished-5", "5" * 32):
            row = self.rows("jobs", cluster)[job]
            self.assertEqual((row["STATE"], row["CHECKPOINTS"], row["NEWEST"]), ("ended", "-", "9" if expected[job][3] else "-"))
        self.agree("usage", described(self.usage()), expected)
        self.agree("gc plan", described(self.json("gc", "plan", "--folder", top, "--holdfast")["jobs"]), expected)
        self.agree("prune", described(self.json("prune", top, "--holdfast", "--dry-run")["storage"][0]["kept_jobs"]), expected)
        for job, (name, state, result, count) in expected.items():
            answer = self.json("recover", name)
            self.assertEqual((answer["id"], answer["state"], answer["end"]["status"], (answer["restore"]["from"] or {}).get("id")),
                             (job, state, result, 9 if count else None))
        self.sandbox.restart_daemon({"usage.directories": top, "usage.interval": "1min"})
        self.daemon.run_timers(61)
        self.agree("the daemon's survey", described(each for each in self.daemon.get("/v1/usage")["entries"] if each["kind"] == "job"), expected)
        rows = self.rows("prune", top, "--holdfast", "--older-than", "0", "--min-age", "0", "--dry-run")
        self.agree("the plan of prune", {job: (row["NAME"], row["CHECKPOINTS"], row["NEWEST"]) for job, row in rows.items() if expected[job][3]},
                   {job: (name, "1", "9") for job, (name, _, _, count) in expected.items() if count})

    def test_the_empty_list_of_checkpoints_leads_to_the_retained_one(self):
        job = self.ended("orders", JOB_A, "CANCELED")
        hint = re.search(r"`holdfast (.*)`", self.prepare("checkpoints", "list", "orders", JOB_A).output)
        self.check(hint, "the list names no command")
        self.assertEqual(self.json(*hint[1].split())["path"], self.uri(f"{job.directory}/chk-9"))

    def test_a_record_describes_only_its_own_run_and_releases_no_file(self):
        self.ended("blue", FIXED_ID, "CANCELED")
        self.ended("green", FIXED_ID, "FAILED", parent=self.cp2)
        self.checkpoint(f"{self.cp2}/other/{FIXED_ID}", 9)
        resumed = self.ended("resumed", JOB_A, "CANCELED")
        self.clock.advance(wall=10 * MINUTE)
        self.checkpoint(resumed.directory, 10)
        self.assertEqual({each["path"]: (each["state"], each["result"], each["reclaimable"]["files"]) for each in self.usage("--older-than", "0")},
                         {f"cp1/{FIXED_ID}": ("ended", "canceled", 0), f"cp2/{FIXED_ID}": ("ended", "failed", 0),
                          f"cp2/other/{FIXED_ID}": ("unknown", None, 0), f"cp1/{JOB_A}": ("unknown", None, 0)})

    def test_usage_and_prune_name_the_options_that_keep_a_job(self):
        self.ended("orders", JOB_A, "CANCELED")
        self.clock.advance(wall=MINUTE)
        for options, reasons in (("", ["no_retention", "min_age"]), ("--older-than 30d", ["older_than", "min_age"]), ("--older-than 0", ["min_age"]),
                                 ("--older-than 0 --min-age 0 --keep 1", ["keep"]), ("--older-than 0 --min-age 0", [])):
            self.assertEqual(self.usage(*options.split())[0].get("kept_by", []), reasons)
            for command in ("usage",), ("prune", "--dry-run"):
                line = re.search(r"^1 ended job \(orders\) keeps .*|\Z", self.prepare(*command, self.storage.root, "--holdfast", *options.split()).output, re.M)[0]
                self.assertEqual(list(dict.fromkeys(re.findall(r"--[a-z-]+", line))),
                                 ["--" + reason.replace("no_retention", "older_than").replace("_", "-") for reason in reasons], self.explain(options))


class StoppedClusters(Agreement):
    """Clusters that have HA metadata, and no JobManager."""

    def services(self):
        """Yields each of Flink's HA services, and the options with which `recover` reads it."""
        for door, name in (False, "kubernetes"), (False, "zookeeper"), (True, "zookeeper"):
            self.sandbox.reset(door=door)
            if door:
                self.zookeeper.use_endpoint()
            store = getattr(self, name)
            yield store, ([] if door else store.options)

    def result(self, name, status):
        self.storage.write(f"{self.storage.ha_directory}/job-result-store/orders/{name}.json", json.dumps({"result": {"application-status": status}}).encode())

    def test_a_job_with_a_result_is_not_resumed(self):
        def described():
            answers = [self.json("recover", "orders", *source), *self.json("checkpoints", "restore-advice", "orders", *source)["jobs"]]
            return {(each["state"], each.get("end", {}).get("status"), "resumes" in each["restore"], each["restore"]["from"]["id"]) for each in answers}

        for store, source in self.services():
            self.result(f"earlier-deployment/{JOB_A}", "FAILED")
            self.clock.advance(wall=HOUR)
            self.store_job(store, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
            self.assertEqual(described(), {("no leader", None, True, 5)}, self.explain("another deployment's result"))
            self.result(f"{JOB_A}_DIRTY", "CANCELED")
            self.assertEqual(described(), {("ending", "canceled", False, 5)}, self.explain("a canceled job"))
            self.assertNotIn(RECOVERS_OLD_JOB, self.prepare("recover", "orders", *source).output)
            self.assertEqual(self.json("checkpoints", "verify", "-A", *store.options)["jobs"], [])
            self.clock.advance(wall=HOUR)
            self.store_job(store, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 6))
            self.assertEqual(described(), {("ending", "canceled", False, 6)}, self.explain("Flink does not compare the times"))
            self.result(f"{JOB_A}_DIRTY", "SUCCEEDED")
            self.assertEqual(self.json("recover", "orders", *source)["outcome"], "not checked", self.explain("a stop takes a savepoint"))

    def test_a_configured_result_store(self):
        def described(*options):
            answer, fleet = self.json("recover", "orders", *source, *options), self.json("checkpoints", "verify", "-A", *store.options, *options)
            cluster = self.json("orphans", "explain", "orders", "--no-rest", *store.options, *options)
            return {"recover": (answer["state"], answer["outcome"] == "not checked"), "verify": [job["recovery"]["verdict"] for job in fleet["jobs"]],
                    "orphans": ([job["next_start"] for job in cluster["jobs"]], "results_not_checked" in cluster)}

        def conf(directory, cluster="orders"):
            self.storage.write(path := f"{self.sandbox.work}/flink/config.yaml", f"high-availability.cluster-id: {cluster}\n{option}: {directory}".encode())
            return "--flink-conf", path

        self.maxDiff = None
        option, results = "job-result-store.storage-path", f"{self.storage.root}/results"
        ended = {"recover": ("ending", False), "verify": [], "orphans": (["cleaned-up"], False)}
        unread = {"recover": ("no leader", True), "verify": ["not checked"], "orphans": (["revived"], True)}
        for store, source in self.services():
            self.store_job(store, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
            self.clock.advance(wall=MINUTE)
            self.storage.write(f"{results}/{JOB_A}_DIRTY.json", b'{"result": {"application-status": "CANCELED"}}')
            self.assertEqual(described(*conf(results)), ended, self.explain("--flink-conf"))
            self.assertEqual(described(*conf(f"{results}/unmounted")), unread, self.explain("not mounted"))
            for command in ("recover", "orders", *source), ("checkpoints", "verify", "-A", *store.options), ("orphans", "explain", "orders", "--no-rest", *store.options):
                self.assertIn(messages.CONFIGURATION_NOT_APPLIED, self.holdfast(*command, *conf(results, "billing")).output, command)
            if store is self.kubernetes:
                for value, expected in (results, ended), ("$(UNKNOWN)", unread):
                    store.add_workload("deployments", "orders", {"args": [f"-D{option}={value}"]})
                    self.assertEqual(described(), expected, self.explain("the workload"))

    def test_usage_and_gc_plan_use_the_result_store_that_recover_uses(self):
        def described(*options):
            """The job's state, and the warning's subject."""
            usage = self.holdfast("usage", self.cp1, *store.options, *options, "-o", "json")
            plan = self.holdfast("gc", "plan", "--folder", self.cp1, *store.options, *options, "-o", "json")
            subjects = [[each for each in (messages.CONFIGURATION_NOT_APPLIED, "unmounted", UNDETERMINED) if each in result.output] for result in (usage, plan)]
            self.assertEqual(subjects[0], subjects[1], self.explain("usage and gc plan"))
            (job,) = self.json("usage", self.cp1, *store.options, *options)["directories"]
            return job["state"], subjects[0]

        def conf(directory, cluster="orders"):
            self.storage.write(path := f"{self.sandbox.work}/flink/config.yaml", f"high-availability.cluster-id: {cluster}\n{option}: {directory}".encode())
            return "--flink-conf", path

        option, results = "job-result-store.storage-path", f"{self.storage.root}/results"
        for store, _ in self.services():
            self.store_job(store, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
            self.clock.advance(wall=MINUTE)
            self.storage.write(f"{results}/{JOB_A}_DIRTY.json", b'{"result": {"application-status": "CANCELED"}}')
            self.assertEqual(described(), ("suspended", []))
            self.assertEqual(described(*conf(results)), ("ending", []))
            self.assertEqual(described(*conf(f"{results}/unmounted")), ("suspended", ["unmounted"]))
            self.assertIn("unmounted", self.json("usage", self.cp1, *store.options, *conf(f"{results}/unmounted"))["not_checked"])
            self.assertEqual(described(*conf(results, "billing")), ("suspended", [messages.CONFIGURATION_NOT_APPLIED]))
            if store is self.kubernetes:
                for value, expected in (results, ("ending", [])), ("$(UNKNOWN)", ("suspended", [UNDETERMINED])):
                    store.add_workload("deployments", "orders", {"args": [f"-D{option}={value}"]})
                    self.assertEqual(described(), expected, self.explain("the workload"))

    def test_an_unreadable_default_result_store_is_not_checked(self):
        for store, source in self.services():
            self.store_job(store, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
            os.makedirs(parent := f"{self.storage.ha_directory}/job-result-store")
            os.symlink("orders", f"{parent}/orders")  # a loop is unreadable for root too
            self.assertEqual(self.json("recover", "orders", *source)["outcome"], "not checked", self.explain("recover"))
            self.assertEqual(self.holdfast("checkpoints", "verify", "-A", *store.options).code, 8, self.explain("verify"))
            self.assertIn("job-result-store/orders", self.json("usage", self.cp1, *store.options)["not_checked"], self.explain("usage"))
            os.remove(f"{parent}/orders")

    def test_a_corrupt_dirty_result_blocks_the_cluster(self):
        def answers(*options):
            """The exit codes of the commands, which name the file if they fail."""
            results = [self.holdfast("checkpoints", "verify", *words, *store.options, *options) for words in (["-A"], ["orders", JOB_A])]
            results.append(self.holdfast(*repair, *options))
            for result in results:
                self.assertEqual(dirty in result.output, result.code != 0, self.explain("the file"))
                self.assertNotIn("--drop-job", result.output)
            advice = self.json("recover", "orders", JOB_A, *source, *options)
            self.assertEqual(dirty in " ".join(advice["warnings"]), results[0].code != 0, self.explain("recover"))
            self.assertEqual("resumes" in advice["restore"], results[0].code == 0, self.explain("recover"))
            return [result.code for result in results]

        dirty = f"{JOB_B}_DIRTY.json"
        for (store, source), content in zip(self.services(), (b"", b'{"result":{"id":"', b"{}")):
            results, cluster = f"{self.storage.ha_directory}/job-result-store/orders", ("--from", store.location, "--cluster-id", "orders")
            repair, conf = ("repair", *cluster), ("--flink-conf", f"{self.sandbox.work}/flink/config.yaml")
            self.storage.write(conf[1], f"high-availability.cluster-id: orders\njob-result-store.storage-path: {results}".encode())
            self.store_job(store, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
            self.storage.write(f"{results}/earlier-deployment/{dirty}", content)
            self.assertEqual(answers(), [0, 0, 0], self.explain("another deployment's result"))
            self.storage.write(f"{results}/{dirty}", content)
            self.assertEqual(answers(*conf), [10, 10, 10], self.explain("a configured store"))
            self.assertEqual(answers(), [8, 8, 8], self.explain("an assumed store"))
            self.assertEqual(self.holdfast(*repair, *conf, "--drop-job", JOB_A).code, CONFLICT, self.explain("the job is intact"))
            move = "import", *cluster, *conf, "--to", "holdfast"
            for command in ("export", f"{self.sandbox.work}/archive", *cluster, *conf), move:
                self.assertIn("remove _DIRTY", self.holdfast(*command).output)
            os.rename(f"{results}/{dirty}", f"{results}/{JOB_B}.json")
            self.assertEqual(answers(*conf), [0, 0, 0], self.explain("the remedy"))
            if source:  # in server mode, the daemon has a cluster with this name
                self.prepare(*move)
                self.assertEqual(self.daemon.get(f"/v1/clusters/default/orders/results/{JOB_B}")["state"], "clean")

    def test_a_repair_warns_if_the_job_will_repeat_its_output(self):
        for lost, repeats in (5, False), (6, True):
            self.reset()
            for number in 5, 6:
                self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", number))
            self.storage.remove(f"{self.cp1}/{JOB_A}/chk-{lost}/_metadata")
            output = self.prepare("repair", "--from", "kubernetes", "--cluster-id", "orders").output
            self.assertEqual((f"chk-{lost}" in output, "repeats its output" in output), (True, repeats), output)

    def test_a_corrupt_dirty_result_that_may_be_harmless(self):
        def code(store):
            return self.holdfast("checkpoints", "verify", "-A", *store.options).code

        for store in self.zookeeper, self.kubernetes:
            self.store_job(store, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
        self.zookeeper.scale("orders", 1)
        self.storage.write(path := f"{self.storage.ha_directory}/job-result-store/orders/{JOB_B}_DIRTY.json", b"")
        os.utime(path, (self.clock.now_ms() / 1000 + HOUR,) * 2)
        self.assertEqual(code(self.zookeeper), 0, self.explain("the JobManager is writing it"))
        self.clock.advance(wall=2 * HOUR)
        self.assertEqual(code(self.zookeeper), 8, self.explain("the write has failed"))
        self.kubernetes.add_flink_deployment("orders", suspended=True)
        self.assertEqual(code(self.kubernetes), 0, self.explain("the operator uses another directory"))

    def test_a_corrupt_dirty_application_result_blocks_the_cluster(self):
        path = f"{self.storage.ha_directory}/application-result-store/orders/{JOB_B}_DIRTY.json"
        conf = "--flink-conf", f"{self.sandbox.work}/flink/config.yaml"
        self.storage.write(conf[1], b"high-availability.cluster-id: orders")
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
        self.storage.write(path, b"")
        verify = "checkpoints", "verify", "orders", JOB_A, *self.kubernetes.options
        for options, code in ((), 8), (conf, 10):
            result = self.holdfast(*verify, *options)
            self.assertEqual((result.code, path in result.output), (code, True), result.output)
        self.kubernetes.add_flink_deployment("orders", suspended=True)
        self.assertEqual(self.holdfast(*verify).code, 10, self.explain("the operator's deployments share this directory"))
        self.storage.remove(path)
        self.assertEqual(self.holdfast(*verify).code, 0, self.explain("the remedy"))

    def test_the_daemon_finds_a_corrupt_dirty_result_in_server_mode(self):
        def recovery():
            self.clock.advance(wall=1)
            self.daemon_verdicts()
            (job,) = self.json("jobs")["jobs"]
            return job["recovery"]["verdict"], path in job["recovery"]["reason"]

        self.sandbox.reset({"verify.interval": "10min"}, door=True)
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
        for kind in "job", "application":
            self.storage.write(path := f"{self.storage.ha_directory}/{kind}-result-store/orders/{JOB_B}_DIRTY.json", b'{"result":')
            self.assertEqual(recovery(), ("not checked", True), self.explain(kind))
            self.storage.remove(path)
            self.assertEqual(recovery(), ("restorable", False), self.explain(kind))
        os.makedirs(f"{self.storage.ha_directory}/job-result-store", exist_ok=True)
        os.symlink("orders", path := f"{self.storage.ha_directory}/job-result-store/orders")
        self.assertEqual(recovery(), ("not checked", True), self.explain("an unreadable result store"))
        os.remove(path)

    def test_the_daemon_reads_the_result_of_a_job_in_server_mode(self):
        def described():
            verified = JOB_A in self.daemon_verdicts()
            (job,), (run,) = self.json("jobs")["jobs"], self.daemon.get("/v1/runs")["runs"]
            answer = self.json("recover", "orders")
            self.assertEqual((job["state"], job["result"]), (answer["state"], answer.get("end", {}).get("status")), self.explain("jobs and recover"))
            return job["state"], job["result"], job["health"], run["status"], verified

        self.sandbox.reset({"verify.interval": "10min"}, door=True)
        self.result(f"earlier-deployment/{JOB_A}", "FAILED")
        self.clock.advance(wall=HOUR)
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
        self.assertEqual(described(), ("no leader", None, "critical", "suspended", True))
        for status, result, health in ("FAILED", "failed", "critical"), ("CANCELED", "canceled", "inactive"):
            self.clock.advance(wall=MINUTE)
            self.result(f"{JOB_A}_DIRTY", status)
            self.assertEqual(described(), ("ending", result, health, "unknown", False))
        self.zookeeper.scale("orders", 1)  # Flink retries the cleanup
        self.zookeeper.put("orders", JOB_A, 5, None)
        self.zookeeper.publish_rest_address("orders", "http://127.0.0.1:1")
        self.clock.advance(wall=MINUTE)
        self.assertEqual(described()[:2], ("ending", "canceled"))
        self.zookeeper.publish_job_address("orders", JOB_A)  # the operator's next deployment does not read the result
        self.assertEqual([(job["state"], job["result"]) for job in self.json("jobs")["jobs"]], [("running", None)])

    def test_the_daemon_reads_the_result_store_that_the_workload_names(self):
        def after_scans():
            for _ in range(4):
                self.clock.advance(wall=MINUTE)
                self.daemon.run_timers(31)
            (job,) = self.json("jobs")["jobs"]
            return job

        def configure(directory):
            self.kubernetes.add_workload("deployments", "orders", {"args": ["jobmanager", f"-Djob-result-store.storage-path={directory}"]})

        self.sandbox.reset({"verify.interval": "1d", "orphans.interval": "30s", "orphans.watch": "false", "orphans.kubernetes": "true",
                            "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig, "usage.directories": self.cp1, "usage.interval": "1min"}, door=True)
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
        self.clock.advance(wall=MINUTE)
        results = f"{self.storage.root}/results"
        self.storage.write(f"{results}/{JOB_A}_DIRTY.json", b'{"result": {"application-status": "CANCELED"}}')
        self.assertEqual(self.daemon_verdicts(), {JOB_A: "restorable"})
        for directory, cause in ("$(UNKNOWN)", UNDETERMINED), (f"{results}/unmounted", "unmounted"):
            configure(directory)
            wait_until(lambda: cause in after_scans()["recovery"]["reason"], TIMEOUT_S, f"a check with {directory}")
            self.assertEqual(self.daemon_verdicts(), {JOB_A: "not checked"})
        configure(results)
        wait_until(lambda: after_scans()["state"] == "ending", TIMEOUT_S, "the job's end")
        after_scans()  # the scanner forgets the cluster
        self.assertEqual(self.daemon_verdicts(), {})
        self.assertEqual(after_scans()["result"], "canceled")
        self.assertEqual([each["state"] for each in self.daemon.get("/v1/usage")["entries"] if each["kind"] == "job"], ["ending"])

    def test_a_job_without_a_job_graph_is_not_recovered(self):
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
        self.assertIn(RECOVERS_OLD_JOB, self.prepare("recover", JOB_A, *self.zookeeper.options).output)
        self.zookeeper.put("orders", JOB_A, GRAPH, None)
        self.assertNotIn(RECOVERS_OLD_JOB, self.prepare("recover", JOB_A, *self.zookeeper.options).output)

    def test_recover_names_the_job_that_was_restored_from_the_checkpoint(self):
        def advice(job=JOB_A):
            answer = self.json("recover", job, "--storage", self.cp1, *store.options)
            return answer["restore"]["from"]["id"], answer["restore"]["new_job_id"], re.findall(r"holdfast recover (\w+)", " ".join(answer["warnings"]))

        for store in self.kubernetes, self.zookeeper:
            self.reset()
            _, claimed = (self.checkpoint(f"{self.cp1}/{JOB_A}", number) for number in (6, 7))
            self.store_job(store, "sibling", "c" * 32, claimed, claims=claimed)
            self.store_job(store, "orders", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 8), claims=claimed)
            self.assertEqual(advice("c" * 32)[2], [])
            store.drop("sibling")
            self.assertEqual((advice(), advice(JOB_B)), ((7, True, [JOB_B]), (8, False, [])))
            shutil.rmtree(claimed)
            self.assertEqual(advice(), (6, True, [JOB_B]))
            self.checkpoint(f"{self.cp1}/{JOB_A}", 9)  # the other job is a clone
            self.assertEqual(advice(), (9, False, []))

    def test_the_api_names_the_job_that_was_restored_from_the_checkpoint(self):
        def successors():
            answers = self.daemon.get(f"/v1/recover?name={JOB_A}"), self.json("recover", JOB_A), self.json("recover", JOB_A, "--holdfast", "--zookeeper", "daemon")
            return [re.findall(r"holdfast recover (\w+)", " ".join(each["warnings"])) for each in answers]

        for cluster, has_metadata in ("orders", True), ("next", True), ("team/next", False):
            self.sandbox.reset(door=True)
            claimed = self.checkpoint(f"{self.cp1}/{JOB_A}", 7)
            if has_metadata:
                self.store_job(self.zookeeper, "orders", JOB_A, claimed)
            else:
                job = PluginJob(self, "orders", JOB_A, self.cp1)
                job.register(claimed)
                job.cancel()
            self.assertEqual(successors(), [[]] * 3)
            self.store_job(self.zookeeper, cluster, JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 8), claims=claimed)
            self.assertEqual(successors(), [[JOB_B]] * 3, self.explain(cluster))

    def test_the_api_names_only_a_successor_that_the_client_may_see(self):
        self.sandbox.reset(door=True)
        claimed = self.checkpoint(f"{self.cp1}/{JOB_A}", 7)
        self.store_job(self.zookeeper, "orders", JOB_A, claimed)
        self.store_job(self.zookeeper, "next", JOB_B, self.checkpoint(f"{self.cp2}/{JOB_B}", 8), claims=claimed)
        with open(f"{self.sandbox.work}/access", "w") as access:
            access.write("ops admin * token ops-token-0123456789\nteam read-only default/orders token team-token-0123456789\n"
                         f"folder default/orders {self.cp1}\n" + "".join(f"folder default/{name} {self.storage.ha_directory}/{name}\n" for name in ("orders", "next")))
        self.addCleanup(setattr, self.daemon, "token", "")
        self.daemon.token = "ops-token-0123456789"
        self.sandbox.restart_daemon({"security.access-file": access.name})
        for user, is_named in ("ops", True), ("team", False):
            self.daemon.token = f"{user}-token-0123456789"
            answer = self.daemon.get(f"/v1/recover?name={JOB_A}")
            self.assertEqual((answer["outcome"], JOB_B in json.dumps(answer)), ("found", is_named), answer)

    def test_no_plan_shows_the_job_as_running(self):
        def states():
            return [each["state"] for scope in (["orders"], ["orders", "--folder", self.cp1], ["--folder", self.cp1, "--holdfast"])
                    for each in self.json("gc", "plan", *scope)["jobs"]]

        job = PluginJob(self, "orders", JOB_A, self.cp1)
        job.complete(1)
        self.assertEqual(states(), ["running"] * 3)
        job.suspend()
        self.assertEqual(states(), ["suspended"] * 3)

    def test_recover_names_the_undo_of_a_deleted_job(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1, submit=False)
        job.session.call("PUT", f"/graphs/{JOB_A}", flink_format.job_graph("orders"), facts(graph={"name": "orders"}))
        job.complete(1)
        job.suspend()
        deletion = self.undo_id(self.prepare("jobs", "delete", "orders", JOB_A))
        self.assertIn(f"holdfast undo {deletion}", self.prepare("recover", JOB_A).output)
        self.prepare("undo", deletion)
        self.assertNotIn("holdfast undo", self.prepare("recover", JOB_A).output)

    def test_gc_finds_the_directory_of_a_job_that_has_moved_to_flinks_own_ha(self):
        for store, _ in self.services():
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            garbage = job.shared_file()
            self.clock.advance(wall=2 * DAY)
            checkpoint = job.complete(1, [job.shared_file()])
            job.suspend()
            self.clock.advance(wall=2 * DAY)
            self.prepare("import", "--from", "holdfast", "--to", store.location, "--cluster-id", "orders", "--move")
            self.assertIn(" ".join(store.options) if "daemon" in store.options else store.options[0], self.holdfast("gc", "plan", "orders", JOB_A).output)
            self.assertEqual([each["job"] for each in self.json("gc", "plan", "orders")["jobs"]], [JOB_A])
            self.prepare("gc", "run", "orders", JOB_A, *store.options, "--apply")
            self.assert_deleted(garbage)
            self.assert_intact(checkpoint)

    def test_gc_does_not_take_the_directory_of_another_job_from_the_restore_path(self):
        claimed = self.checkpoint(f"{self.cp1}/{JOB_A}", 5)
        self.zookeeper.add("orders", JOB_B, GRAPH, flink_format.job_graph("orders", claims=self.uri(claimed)), "0" * 12)
        refused = self.holdfast("gc", "plan", "orders", JOB_B, *self.zookeeper.options)
        self.check(refused.code != 0 and f"--job-folder DIR/{JOB_B}" in refused.output, "the error does not show the option")

    def test_an_imported_checkpoint_has_no_size(self):
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
        self.prepare("import", "--from", self.zookeeper.location, "--to", "holdfast", "--cluster-id", "orders", "--move")
        self.assertNotIn(", 0 B", self.prepare("recover", "orders").output)


class Drivers(Agreement):
    """A sweep of one job and a survey of a tree read the job's checkpoints separately."""

    def setUp(self):
        super().setUp()
        self.directory = f"{self.cp1}/{JOB_A}"

    def deleted(self, *options):
        """The number of files by the plan of each driver. A refusal deletes nothing."""
        scopes = ("--job-folder", self.directory), ("--folder", self.cp1)
        return [0 if self.holdfast("gc", "plan", *scope, *options).code == CONFLICT else self.json("gc", "plan", *scope, *options)["delete"]["files"]
                for scope in scopes]

    def test_a_restart_within_the_tolerance(self):
        """Checkpoint 3 is pending, although checkpoint 9 of the earlier run is listed first."""
        self.checkpoint(self.directory, 9, [self.state_file(f"{self.directory}/shared")])
        self.clock.advance(wall=40)
        path = self.checkpoint(self.directory, 2, [self.state_file(f"{self.directory}/shared")]) + "/_metadata"
        with open(path, "rb") as file:
            self.storage.write(path, file.read().replace(b"backend", b"another"))
        for number in 1, 3:
            self.state_file(f"{self.directory}/chk-{number}")
        self.clock.advance(wall=2 * DAY)
        PluginJob(self, "orders", JOB_A, self.cp1)
        self.assertEqual(self.json("checkpoints", "restore-advice", self.directory)["jobs"][0]["restore"]["from"]["id"], 2)
        for scope in ("orders",), ("--folder", self.cp1, "--holdfast"):
            self.assertEqual([(each["newest"], each["delete"]["files"]) for each in self.json("gc", "plan", *scope)["jobs"]], [(2, 1)])

    def test_an_old_checkpoint_does_not_explain_a_missing_retained_one(self):
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        shared = job.shared_file()
        self.clock.advance(wall=2 * DAY)
        os.unlink(f"{job.complete(6, [shared])}/_metadata")
        self.checkpoint(self.directory, 8)
        self.clock.advance(wall=2 * DAY)
        self.assertEqual(self.deleted("--holdfast"), [0, 0])

    def test_a_checkpoint_behind_a_symbolic_link_keeps_its_files(self):
        _, shared = (self.state_file(f"{self.directory}/shared") for _ in range(2))
        self.clock.advance(wall=2 * DAY)
        self.checkpoint(self.directory, 8)
        linked = self.checkpoint(self.directory, 9, [shared])
        os.symlink(shutil.move(linked, self.enterContext(tempfile.TemporaryDirectory())), linked)
        self.clock.advance(wall=2 * DAY)
        self.assertEqual(self.deleted(), [1, 1])


class Purges(Agreement):
    def test_a_purge_keeps_the_file_that_usage_finds_missing(self):
        """Green has claimed a file of blue, and is not visible while blue is swept."""
        for parent in PARENTS:
            self.reset()
            os.makedirs(f"{self.cp1}/green/env/chk-1")  # a tenant, beside the tenant "shared"
            green_root = os.path.join(self.cp1, "green", parent)
            shared = self.state_file(f"{self.cp1}/blue/{JOB_A}/shared")
            green = self.checkpoint(os.path.join(green_root, JOB_B), 9, [shared])
            self.wait(2 * DAY)
            with self.storage.hidden(f"{self.cp1}/green"):
                run = self.undo_id(self.prepare("gc", "run", "--job-folder", f"{self.cp1}/blue/{JOB_A}", "--ended", "--unclaimed"))
            self.assertEqual([each["run"] for each in self.json("usage", self.cp1)["problems"]], [run], self.explain("usage names no run to undo"))
            self.holdfast("gc", "purge", "--folder", self.cp1, "--older-than", "0s")
            self.attempt("undo", run)
            self.assert_intact(green)


class ZnodeLayouts(Agreement):
    def test_every_reader_knows_the_layout_of_flink_1_12(self):
        self.sandbox.reset({"gc.policy": "clean", "gc.interval": "10min"}, door=True)
        garbage = self.state_file(f"{self.cp1}/{JOB_A}/shared")
        self.clock.advance(wall=2 * DAY)
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 5, [self.state_file(f"{self.cp1}/{JOB_A}/shared")])
        self.store_job(self.zookeeper, "orders", JOB_A, checkpoint)
        self.zookeeper.use_layout_of_flink_1_12("orders", JOB_A)
        self.assertEqual(list(self.daemon_verdicts()), [JOB_A])
        self.assertEqual([(each["cluster"], each["jobs"], each["checkpoints"]) for each in self.json("clusters")["unmodified"]], [("orders", 1, 1)])
        self.assertEqual([(each["id"], each["state"], each["latest"]) for each in self.json("jobs")["jobs"]], [(JOB_A, "no graph", 5)])
        self.assertEqual([each["restore"]["from"]["path"] for each in self.json("checkpoints", "restore-advice")["jobs"]], [self.uri(checkpoint)])
        self.run_daemon_for(HOUR)
        self.assert_deleted(garbage)
        self.assert_intact(checkpoint)

    def test_a_job_without_a_job_graph_is_listed(self):
        def listed():
            return [(each["id"], each["state"]) for each in self.json("jobs")["jobs"]]

        self.sandbox.reset(door=True)
        self.store_job(self.zookeeper, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 5))
        self.zookeeper.put("orders", JOB_A, GRAPH, None)
        self.zookeeper.set_counter("orders", JOB_B, 1)
        self.zookeeper.put("orders", "c" * 32, 1, b"deleted")
        self.zookeeper.put("orders", "c" * 32, 1, None)  # leaves empty znodes
        self.assertEqual(listed(), [(JOB_A, "no graph"), (JOB_B, "no graph")])
        self.zookeeper.publish_rest_address("orders", "http://127.0.0.1:1")
        self.zookeeper.publish_job_address("orders", JOB_A)
        self.assertEqual(listed(), [(JOB_A, "running"), (JOB_B, "no graph")])
