"""An undo restores owners, modes and empty directories, and no command of root locks out Flink's or the daemon's user. The users are real."""
import glob
import itertools
import os
import pwd
import re
import shutil
import stat
import subprocess
import unittest
from unittest import mock

from tests.deletion import flink_format, programs
from tests.deletion.clock import DAY
from tests.deletion.ha_store import GRAPH
from tests.deletion.programs import Fault, Result
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob, Scenario
from tests.lib import messages
from tests.lib.failure import require

#: None of them needs an entry in /etc/passwd. All are in the group SHARED.
FLINK, DAEMON, OPERATOR, SHARED = 61001, 61002, 61003, 61010
RETENTION = ("--older-than", "30d", "--no-ha", "--min-age", "1s")


def access(path):
    status = os.lstat(path)
    return status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode)


def entries(top):
    return [top, *(os.path.join(directory, name) for directory, below, files in os.walk(top) for name in below + files)]


def give(top, user=FLINK, group=FLINK, directories=0o755, files=0o644):
    for path in entries(top):
        os.chown(path, user, group)
        os.chmod(path, directories if os.path.isdir(path) else files)


class Tree(Scenario):
    def ended_job(self, directory=None, job=JOB_A):
        """Its `taskowned` is empty, as Flink leaves it."""
        directory = f"{directory or self.cp1}/{job}"
        self.checkpoint(directory, 1, [self.state_file(f"{directory}/shared")])
        os.mkdir(f"{directory}/taskowned")
        self.clock.advance(wall=40 * DAY)
        return directory

    def accesses(self):
        return {path: access(path) for path in entries(self.storage.root) if "/.holdfast" not in path}

    def retention(self):
        return self.undo_id(self.prepare("gc", "run", "--folder", self.uri(self.storage.root), *RETENTION))


class Directories(Tree):
    def test_an_undo_restores_the_modes_of_directories(self):
        for in_hdfs in (False, True):
            self.sandbox.reset({}, in_hdfs=in_hdfs)
            job = self.ended_job()
            for name, mode in (("", 0o751), ("/shared", 0o770), ("/chk-1", 0o700)):
                os.chmod(job + name, mode)
            before = self.accesses()
            run = self.retention()
            self.assert_deleted(f"{job}/shared", f"{job}/chk-1")
            self.prepare("undo", run)
            self.assertEqual(self.accesses(), before)
            self.assertEqual(os.listdir(f"{self.storage.root}/.holdfast/trash"), [])

    def test_an_undo_restores_empty_directories(self):
        job = self.ended_job()
        run = self.undo_id(self.prepare("checkpoints", "delete", f"{job}/chk-1", "--ended"))
        sweep = self.undo_id(self.prepare("gc", "run", "--job-folder", job, "--ended"))
        self.assert_deleted(job)
        self.prepare("undo", sweep)
        self.prepare("undo", run)
        self.assert_exist(f"{job}/taskowned")

    def test_a_confirmation_counts_the_same_files_as_the_result(self):
        job = f"{self.cp1}/{JOB_A}"
        self.checkpoint(job, 2)
        self.state_file(f"{job}/shared")
        os.mkdir(f"{job}/chk-1")
        self.wait(60 * DAY)
        output = self.prepare("gc", "run", job, "--ended").output
        self.assertEqual(re.findall(r"trash: (\d+) file|^(\d+) file\(s\), ", output, re.M), [("1", ""), ("", "1")], self.explain(""))
        self.assertFalse(os.path.exists(f"{job}/chk-1"))

    def test_a_purge_leaves_no_directories_in_the_trash(self):
        self.ended_job()
        self.prepare("gc", "purge", self.retention())
        self.assertEqual(os.listdir(f"{self.storage.root}/.holdfast/trash"), [])


@unittest.skipUnless(os.geteuid() == 0, "changing the user requires root")
class Users(Tree):
    """Root has the umask 077, as on a hardened host."""

    def setUp(self):
        super().setUp()
        self.top = os.path.dirname(self.sandbox.work)
        os.chmod(self.top, 0o755)
        # The build directory may be closed to other users.
        self.program, self.shim = (f"{self.top}/{os.path.basename(path)}" for path in (programs.HOLDFAST, programs.SHIM))
        for source, copy in ((programs.HOLDFAST, self.program), (programs.SHIM, self.shim)):
            if not os.path.exists(copy):
                shutil.copy(source, copy)

    def attempt(self, *arguments, **options):
        umask = os.umask(0o077)
        try:
            return super().attempt(*arguments, **options)
        finally:
            os.umask(umask)

    def run_as(self, user, *arguments, before=(), code=0):
        """`before` is a program that starts it."""
        environment = {"PATH": os.defpath, "HOME": f"{self.sandbox.work}/home/{user}", "HOLDFAST_ENDPOINT": f"http://127.0.0.1:{self.daemon.port}",
                       "LD_PRELOAD": self.shim, "SHIM_CONTROL": self.clock.path}
        os.makedirs(environment["HOME"], exist_ok=True)
        os.chown(environment["HOME"], user, user)
        os.chmod(self.clock.path, 0o666)
        done = subprocess.run([*before, self.program, *arguments], user=user, group=user, extra_groups=[SHARED], umask=0o077, env=environment, cwd=self.top,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=programs.TIMEOUT_S, check=False)
        self.transcript.append(f"{user}$ holdfast {' '.join(arguments)}\n{done.stdout}[exit code {done.returncode}]")
        self.check(done.returncode == code, f"expected exit code {code} for user {user}")
        return Result(code, done.stdout)

    def assert_owned(self, top, user=FLINK):
        others = {path: access(path) for path in entries(top) if access(path)[0] != user}
        self.check(not others, f"not owned by {user}: {others}")

    def closed_team(self, closed):
        """Returns a file of an ended job that a job in `teams/green` uses. `teams` is a link to another volume, in which `closed` is private."""
        self.sandbox.reset({})
        lent, = glob.glob(f"{self.ended_job()}/shared/*")
        volume = f"{self.sandbox.work}/volumes/second"
        os.makedirs(volume)
        os.symlink(volume, f"{self.storage.root}/teams")
        self.checkpoint(f"{self.storage.root}/teams/green/{JOB_B}", 2, [lent])
        give(self.storage.root)
        os.chown(f"{volume}/{closed}", OPERATOR, OPERATOR)
        os.chmod(f"{volume}/{closed}", 0o700)
        return lent

    def test_a_closed_directory_behind_a_link_in_a_named_root_keeps_shared_files(self):
        for closed in "green", ".", "..":
            lent = self.closed_team(closed)
            prune = "prune", self.cp1, *RETENTION, "--storage", self.storage.root, "--yes"
            suggested = re.search(r"--unrelated ([^\s)]+)", self.run_as(FLINK, *prune, code=8).output)[1]
            self.assert_exist(lent)
            result = self.run_as(FLINK, *prune, "--unrelated", os.path.relpath(suggested, self.top))
            self.assert_deleted(lent)
            self.run_as(FLINK, *re.search(messages.SUGGESTED_PURGE, result.output)[1].split(), "--older-than", "0s", "--yes")

    def test_a_closed_directory_in_the_cleaned_one_can_be_excluded(self):
        job = self.ended_job()
        give(self.storage.root)
        os.mkdir(closed := f"{self.storage.root}/private", 0o700)
        self.run_as(FLINK, "prune", self.storage.root, *RETENTION, "--yes", code=8)
        self.assert_exist(f"{job}/chk-1/_metadata")
        self.run_as(FLINK, "prune", self.storage.root, *RETENTION, "--yes", "--unrelated", closed)
        self.assert_deleted(f"{job}/chk-1/_metadata")

    def test_root_undoes_a_retention(self):
        for in_hdfs in (False, True):
            self.sandbox.reset({}, in_hdfs=in_hdfs)
            job, other = self.ended_job(), self.ended_job(self.cp2, JOB_B)
            give(self.cp1)
            give(other, OPERATOR, SHARED, 0o770, 0o640)
            for path in glob.glob(f"{job}/shared/*"):  # root has copied it back from a mirror
                os.chown(path, 0, 0)
            before = self.accesses()
            run = self.retention()
            self.assert_deleted(f"{job}/shared")
            self.prepare("undo", run)
            self.assertEqual(self.accesses(), before)

    def test_the_hdfs_superuser_gives_its_directories_to_the_owner(self):
        self.sandbox.reset({}, in_hdfs=True)
        job = self.ended_job()
        give(self.cp1, FLINK, SHARED, 0o775)
        self.prepare("checkpoints", "pin", self.uri(f"{job}/chk-1"), "--ended")
        self.prepare("checkpoints", "copy", self.uri(f"{job}/chk-1"), self.uri(f"{self.cp1}/copy"))
        self.assertEqual({access(path) for path in entries(self.cp1) if os.path.isdir(path)}, {(FLINK, SHARED, 0o775)})

    def test_flink_undoes_and_purges_the_runs_of_root(self):
        layouts = ((FLINK, FLINK, 0o755), (0, SHARED, 0o2775), (0, 0, 0o777), (0, 0, 0o1777))
        for user, group, mode in layouts:
            self.reset()
            job, folder = self.ended_job(self.storage.root), ("--folder", self.storage.root)
            give(job)
            os.chown(self.storage.root, user, group)
            os.chmod(self.storage.root, mode)
            before = self.accesses()
            self.run_as(FLINK, "undo", self.retention(), *folder)
            self.assertEqual(self.accesses(), before)
            self.assert_owned(f"{self.storage.root}/.holdfast")
            self.run_as(FLINK, "gc", "purge", self.retention(), *folder, "--yes")
            self.assertEqual(os.listdir(f"{self.storage.root}/.holdfast/trash"), [])

    def test_root_undoes_the_run_of_a_user_who_cannot_set_owners(self):
        job = self.ended_job()
        give(self.storage.root, FLINK, SHARED, 0o2775)
        before = self.accesses()
        run = self.undo_id(self.run_as(OPERATOR, "gc", "run", "--folder", self.storage.root, *RETENTION, "--yes"))
        self.assert_deleted(job)
        self.prepare("undo", run, "--folder", self.storage.root)
        self.assertEqual(self.accesses(), before)

    def test_a_user_who_cannot_set_owners_leaves_the_group_its_access(self):
        job, folder = self.ended_job(), ("--folder", self.storage.root)
        give(self.storage.root, FLINK, SHARED, 0o775)
        os.chmod(f"{job}/taskowned", 0o755)
        self.run_as(OPERATOR, "undo", self.undo_id(self.run_as(OPERATOR, "gc", "run", *folder, *RETENTION, "--yes")), *folder, code=8)
        self.assertEqual({access(f"{job}/{name}") for name in ("", "shared", "chk-1", "taskowned")}, {(OPERATOR, SHARED, 0o775)})
        self.run_as(FLINK, "gc", "run", *folder, *RETENTION, "--yes")

    def test_an_hdfs_user_who_cannot_set_owners_leaves_the_group_its_access(self):
        self.sandbox.reset({}, in_hdfs=True)
        self.sandbox.hdfs.is_superuser = False
        self.addCleanup(setattr, self.sandbox.hdfs, "is_superuser", True)
        job = self.ended_job()
        give(self.cp1, FLINK, SHARED, 0o770)
        undone = self.holdfast("undo", self.retention())
        self.check(undone.code == 8 and f"hdfs dfs -chown -R user{FLINK} {self.uri(job)}/shared" in undone.output, "the owner was not reported")
        self.assertEqual({access(f"{job}/{name}")[1:] for name in ("shared", "chk-1")}, {(SHARED, 0o770)})

    def test_an_undo_reports_whether_the_owner_is_locked_out(self):
        known = pwd.getpwnam("nobody")
        for owner, mode, code in ((known.pw_uid, 0o2775, 5), (known.pw_uid, 0o2777, 0), (FLINK, 0o2775, 8)):
            self.reset()
            job, folder = self.ended_job(), ("--folder", self.storage.root)
            give(self.storage.root, owner, SHARED, mode)
            before = self.accesses()
            run = self.undo_id(self.run_as(OPERATOR, "gc", "run", *folder, *RETENTION, "--yes"))
            output = self.run_as(OPERATOR, "gc", "undo", run, *folder, code=code).output
            self.assert_intact(f"{job}/chk-1")
            self.run_as(OPERATOR, "undo", run, *folder, code=code)
            subprocess.run(["sh", "-ec", output[output.index("  chown"):]], check=True)
            self.run_as(OPERATOR, "undo", run, *folder)
            self.assertEqual(self.accesses(), before)

    def test_an_hdfs_undo_that_was_killed_leaves_no_directory_to_the_superuser(self):
        for number in itertools.count(1):
            self.sandbox.reset({}, in_hdfs=True)
            self.ended_job()
            give(self.cp1)
            before, run = self.accesses(), self.retention()
            if not self.kill_after_request(self.sandbox.hdfs.server, lambda request: request.query.get("op") in ("MKDIRS", "SETOWNER"), number, "undo", run):
                break
            self.prepare("undo", run)
            self.assertEqual(self.accesses(), before)
        self.assertGreater(number, 4)

    def test_an_hdfs_undo_reports_the_owners_that_a_killed_one_has_lost(self):
        for number in itertools.count(1):
            self.sandbox.reset({}, in_hdfs=True)
            self.sandbox.hdfs.is_superuser = False
            self.addCleanup(setattr, self.sandbox.hdfs, "is_superuser", True)
            job = self.ended_job()
            give(self.cp1, FLINK, SHARED, 0o770)
            run = self.retention()
            if not self.kill_after_request(self.sandbox.hdfs.server, lambda request: request.query.get("op") == "RENAME" and "/trash/" in request.path, number, "undo", run):
                break
            undone = self.holdfast("undo", run)
            self.check(undone.code == 8 and f"hdfs dfs -chown -R user{FLINK} {self.uri(job)}/shared" in undone.output, "the owner was not reported")
        self.assertGreater(number, 2)

    def test_a_plan_does_not_reveal_a_closed_directory(self):
        for in_hdfs, mode, readers in ((False, 0o755, 0o044), (False, 0o700, 0), (True, 0o700, 0)):
            self.sandbox.reset({}, in_hdfs=in_hdfs)
            self.ended_job()
            give(self.cp1)
            os.chmod(self.cp1, mode)
            home, run = f"{self.storage.root}/.holdfast", self.retention()
            self.assertEqual({access(path)[2] & 0o044 for path in (f"{home}/plans/{run}/plan", *glob.glob(f"{home}/audit"))}, {readers})
            if not in_hdfs:
                self.run_as(OPERATOR, "undo", "--folder", self.storage.root, code=0 if readers else 8)
            self.prepare("undo", run)

    def test_a_plan_is_closed_before_its_run_starts(self):
        for is_retention in (True, False):
            self.reset()
            job = self.ended_job()
            self.state_file(f"{job}/shared")
            self.clock.advance(wall=40 * DAY)
            self.checkpoint(job, 2)
            self.clock.advance(wall=40 * DAY)
            give(self.storage.root)
            os.chmod(job, 0o700)
            scope = ("--folder", self.storage.root, *RETENTION) if is_retention else ("--job-folder", job, "--ended")
            named = 0
            for number in itertools.count(1):
                self.check(self.attempt("gc", "run", *scope, fault=Fault("kill", number)).fault_hit, "the run wrote no plan")
                for plan in glob.glob(f"{self.storage.root}/**/.holdfast/plans/*/plan", recursive=True):
                    with open(plan, encoding="utf-8") as file:
                        if "shared/" in file.read():
                            named += 1
                            self.assertEqual(access(plan)[2] & 0o044, 0)
                if named:
                    break

    def test_users_share_a_directory_with_the_sticky_bit(self):
        for first in (FLINK, 0):
            self.reset()
            garbage = [self.state_file(f"{self.cp1}/{job}/shared") for job in (JOB_A, JOB_B)]
            jobs = {first: self.ended_job(), OPERATOR: self.ended_job(job=JOB_B)}
            self.clock.advance(wall=2 * DAY)
            for user, job in jobs.items():
                give(job, user or FLINK, user or FLINK)
            os.chmod(self.cp1, 0o1777)
            for user, job in jobs.items():
                self.run_as(user, "checkpoints", "pin", f"{job}/chk-1", "--ended")
                self.run_as(user, "gc", "run", "--job-folder", job, "--ended", "--yes")
            self.assert_deleted(*garbage)
            trash = self.storage.snapshot(f"{self.cp1}/.holdfast")
            self.run_as(OPERATOR, "gc", "purge", "--folder", self.cp1, "--older-than", "0s", "--yes", code=5)
            self.assertEqual([os.path.exists(path) for path in sorted(trash, key=os.path.dirname) if "/trash/" in path and JOB_B in path], [False])
            self.assertEqual([os.path.exists(path) for path in trash if "/trash/" in path and JOB_A in path], [True])

    def test_the_trash_of_an_earlier_version_has_directories_of_root(self):
        job = self.ended_job()
        give(self.storage.root)
        run = self.retention()
        for path in filter(os.path.isdir, entries(f"{self.storage.root}/.holdfast")):
            os.chown(path, 0, 0)
            os.chmod(path, 0o755 if path.endswith((".holdfast", "plans", f"plans/{run}")) else 0o700)
        os.chown(f"{self.storage.root}/.holdfast/lock", 0, 0)
        self.assertIn("chown -R", self.run_as(FLINK, "undo", run, "--folder", self.storage.root, code=8).output)
        self.prepare("undo", run)
        self.assertEqual({access(path) for path in entries(job) if os.path.isdir(path)}, {(FLINK, FLINK, 0o755)})

    def test_a_killed_undo_left_a_directory_unfinished(self):
        job = self.ended_job()
        give(self.storage.root)
        before, run = self.accesses(), self.retention()
        os.mkdir(job, 0o1500)
        self.prepare("undo", run)
        self.assertEqual(self.accesses(), before)

    def test_the_packaged_daemon_gets_the_directory_that_only_its_owner_can_use(self):
        job = self.ended_job()
        give(self.storage.root, FLINK, SHARED, 0o2775)
        self.storage.write(f"{self.top}/passwd", f"holdfast:x:{DAEMON}:{SHARED}::/:/bin/false\n".encode())
        with_user = ("unshare", "--mount", "sh", "-c", f'mount --bind {self.top}/passwd /etc/passwd && exec "$@"', "sh")
        if subprocess.run([*with_user, "true"], check=False).returncode != 0:
            self.skipTest("mounting is not permitted")
        self.run_as(0, "checkpoints", "pin", f"{job}/chk-1", "--ended", before=with_user)
        self.assert_owned(f"{self.cp1}/.holdfast", DAEMON)
        self.run_as(FLINK, "checkpoints", "unpin", f"{job}/chk-1")

    def test_a_daemon_of_root_sweeps_after_a_command_of_root(self):
        for owner, mode in ((FLINK, 0o755), (0, 0o777)):
            self.reset("clean", interval="1h")
            checkpoint = self.ended_job(job=JOB_B) + "/chk-1"
            job = PluginJob(self, "orders", JOB_A, self.cp1)
            garbage = job.shared_file()
            job.complete_later(1)
            give(self.cp1)
            os.chown(self.cp1, owner, owner)
            os.chmod(self.cp1, mode)
            self.prepare("checkpoints", "pin", checkpoint, "--ended")
            self.assert_owned(f"{self.cp1}/.holdfast")
            self.run_daemon_until_deleted(garbage)

    def test_the_daemons_own_user_sweeps_after_root_and_others_see_its_runs(self):
        """The daemon has the umask of the packaged unit. Its user owns the jobs' files, as in a pod with a volume of root."""
        def start(settings, environment, log):
            options = [word for key, value in settings.items() for word in ("-D", f"{key}={value}")]
            with open(log, "ab") as output:
                return subprocess.Popen(["setpriv", f"--reuid={FLINK}", f"--regid={FLINK}", f"--groups={SHARED}", "--pdeathsig=KILL", "--", daemon, *options],
                                        env={**environment, "LD_PRELOAD": self.shim}, umask=0o077, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

        daemon, home = shutil.copy(programs.HOLDFASTD, self.top), f"{self.sandbox.work}/var"
        checkpoint = self.ended_job(job=JOB_B) + "/chk-1"
        os.mkdir(home)
        give(home)
        os.chmod(self.clock.path, 0o666)
        with mock.patch.object(programs, "start_daemon", start):
            self.sandbox.restart_daemon({"store": f"file://{home}/store", "gc.state-dir": f"{home}/state", "gc.policy": "clean", "gc.interval": "1h"})
        job = PluginJob(self, "orders", JOB_A, self.cp1)
        garbage = job.shared_file()
        job.complete_later(1)
        give(self.cp1, FLINK, SHARED, 0o2775)
        os.chown(self.cp1, 0, SHARED)
        self.prepare("checkpoints", "pin", checkpoint, "--ended")
        self.run_daemon_until_deleted(garbage)
        (run,) = self.run_as(OPERATOR, "undo", "-o", "name").output.split()
        self.prepare("undo", run)
        self.assert_exist(garbage)
        self.assert_owned(f"{self.cp1}/.holdfast")

    def test_pins_and_copies(self):
        job = self.ended_job()
        give(self.storage.root)
        self.prepare("checkpoints", "pin", f"{job}/chk-1", "--ended")
        self.prepare("checkpoints", "copy", f"{job}/chk-1", f"{self.storage.root}/copies/one")
        self.prepare("checkpoints", "mirror", self.cp1, f"{self.storage.root}/mirror")
        self.assert_owned(self.storage.root)
        self.run_as(DAEMON, "checkpoints", "verify", f"{self.storage.root}/copies/one")
        self.run_as(FLINK, "checkpoints", "unpin", f"{job}/chk-1")

    def stored_job(self):
        checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
        self.store_job(self.kubernetes, "orders", JOB_A, checkpoint)
        give(self.storage.root, files=0o640)
        return checkpoint

    def test_a_cleanup_and_its_undo(self):
        for in_hdfs in (False, True):
            self.sandbox.reset({}, in_hdfs=in_hdfs)
            self.stored_job()
            files = glob.glob(f"{self.storage.ha_directory}/orders/*")
            os.chown(files[0], OPERATOR, SHARED)
            state = self.sandbox.state_directory("alice")
            os.makedirs(state)
            give(state, DAEMON, DAEMON, 0o700)
            before = self.accesses()
            self.clock.advance(wall=2 * DAY)
            self.attempt("orphans", "list", "--kubernetes", "-A")
            self.clock.advance(wall=2 * DAY)
            run = self.undo_id(self.prepare("orphans", "clean", "default/orders", "--kubernetes"))
            self.assert_deleted(*files)
            self.prepare("undo", run)
            self.assertEqual(self.accesses(), before)
            self.assert_owned(state, DAEMON)

    def test_the_repeated_undo_of_a_cleanup_reports_the_owners_again(self):
        for names in (["orders"], ["orders", "billing"]):
            self.sandbox.reset({}, in_hdfs=True)
            self.sandbox.hdfs.is_superuser = False
            self.addCleanup(setattr, self.sandbox.hdfs, "is_superuser", True)
            self.store_job(self.kubernetes, "billing", JOB_B, self.checkpoint(f"{self.cp1}/{JOB_B}", 1))
            self.stored_job()
            give(self.storage.root, FLINK, SHARED, 0o770, 0o640)
            self.clock.advance(wall=2 * DAY)
            self.attempt("orphans", "list", "--kubernetes", "-A")
            self.clock.advance(wall=2 * DAY)
            run = self.undo_id(self.prepare("orphans", "clean", *names, "--kubernetes"))
            self.assertEqual([self.holdfast("undo", run).code for _ in range(2)], [8, 8], self.explain(""))
            give(self.storage.root, FLINK, SHARED, 0o770, 0o640)
            self.prepare("undo", run)

    def test_an_import_and_its_undo(self):
        metadata = self.stored_job() + "/_metadata"
        os.chown(metadata, OPERATOR, SHARED)
        before = self.accesses()
        done = self.prepare("import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "orders", "--rewrite", f"file:{self.cp1}=file:{self.storage.link}/cp1")
        require(os.path.isdir(f"{self.cp1}/.holdfast/replaced"), self.explain("_metadata was not rewritten"))
        self.assertEqual(access(metadata), before[metadata])
        self.assert_owned(self.storage.ha_directory)
        self.prepare("undo", self.undo_id(done))
        self.assertEqual(access(metadata), before[metadata])

    def test_an_import_leaves_a_note_unless_that_would_lock_out_the_daemon(self):
        for user, owner, mode, has_note in (FLINK, FLINK, 0o755, True), (FLINK, 0, 0o777, True), (OPERATOR, FLINK, 0o775, False):
            self.reset()
            far = f"{self.storage.root}/teams/b/checkpoints"
            self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{far}/{JOB_A}", 1))
            give(self.storage.root, group=SHARED, directories=0o775)
            os.chown(far, owner, SHARED)
            os.chmod(far, mode)
            result = self.run_as(user, "import", "--from", "kubernetes", "--kubeconfig", self.sandbox.kubeconfig, "--to", "holdfast", "--cluster-id", "orders", "--yes",
                                 code=0 if has_note else 8)
            self.assertEqual((bool(glob.glob(f"{far}/.holdfast/borrowers/*")), messages.NO_NOTE in result.output), (has_note, not has_note))

    def test_a_dry_run_predicts_whether_the_user_may_write_the_note(self):
        """Each case has the user, the owner and mode of the checkpoint directory, and the place and mode of Flink's `.holdfast`."""
        for (user, owner, mode, home, home_mode, code), options in itertools.product((
                (FLINK, FLINK, 0o755, None, 0, 0), (FLINK, FLINK, 0o555, None, 0, 8), (FLINK, 0, 0o777, None, 0, 0), (OPERATOR, FLINK, 0o775, None, 0, 8),
                (OPERATOR, FLINK, 0o755, "b/checkpoints", 0o775, 0), (OPERATOR, FLINK, 0o775, "b/checkpoints", 0o755, 8), (OPERATOR, FLINK, 0o755, "b", 0o775, 0)),
                ((), ("--move",))):
            self.reset()
            far = f"{self.storage.root}/teams/b/checkpoints"
            self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{far}/{JOB_A}", 1))
            if home:
                os.mkdir(f"{self.storage.root}/teams/{home}/.holdfast")
            give(self.storage.root, group=SHARED, directories=0o775)
            if home:
                os.chmod(f"{self.storage.root}/teams/{home}/.holdfast", home_mode)
            os.chown(far, owner, SHARED)
            os.chmod(far, mode)
            command = "import", "--from", "kubernetes", "--kubeconfig", self.sandbox.kubeconfig, "--to", "holdfast", "--cluster-id", "orders", "--yes", *options
            before = entries(self.storage.root)
            self.run_as(user, *command, "--dry-run", code=code)
            self.run_as(user, *command, "--dry-run", "--allow-missing-notes")
            self.assertEqual(entries(self.storage.root), before)
            self.run_as(user, *command, code=code)

    def test_a_dry_run_predicts_that_a_note_needs_a_readable_directory(self):
        for closed, code in (".holdfast/borrowers", 8), ("", 0):
            self.reset()
            far = f"{self.storage.root}/teams/b/checkpoints"
            self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{far}/{JOB_A}", 1))
            os.makedirs(f"{far}/.holdfast/borrowers")
            give(self.storage.root, group=SHARED, directories=0o775)
            if closed:
                os.chmod(f"{far}/{closed}", 0o733)
            for options in ("--dry-run",), ():
                self.run_as(OPERATOR, "import", "--from", "kubernetes", "--kubeconfig", self.sandbox.kubeconfig, "--to", "holdfast", "--cluster-id", "orders", "--yes",
                            *options, code=code)

    def test_a_dry_run_predicts_whether_the_import_can_write_its_records(self):
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        state, archive = f"{self.sandbox.work}/state-of-flink", f"{self.sandbox.work}/orders.export"
        self.prepare("export", archive, "--from", "kubernetes", "--cluster-id", "orders")
        os.makedirs(f"{state}/orphans/imports")
        for top in self.storage.root, state, archive:
            give(top)
        target = "--kubeconfig", self.sandbox.kubeconfig, "--to", "holdfast", "--cluster-id", "orders", "--state-dir", state, "--yes"
        for closed, source in (f"{state}/orphans", ("--from", "kubernetes")), (f"{state}/orphans/imports", ("--from", "kubernetes", "--move")), (archive, (archive,)):
            os.chmod(closed, 0o555)
            for options in ("--dry-run",), ():
                self.run_as(FLINK, "import", *source, *(target[2:] if closed == archive else target), *options, code=8)
            os.chmod(closed, 0o755)

    def test_a_dry_run_predicts_whether_the_import_can_write_its_files(self):
        rewrite = "--rewrite", f"file:{self.cp1}=file:{self.storage.link}/cp1"
        for closed, options, code in (("new", ("--storage-dir", "NEW/ha"), 8), ("new", ("--with-files", "--rewrite", f"file:{self.cp1}=file:NEW/cp"), 8),
                                      (f"cp1/{JOB_A}/chk-1", rewrite, 8), ("cp1", (*rewrite, "--allow-missing-notes"), 8), ("new", rewrite, 0)):
            self.reset()
            self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
            os.mkdir(new := f"{self.storage.root}/new")
            give(self.storage.root)
            os.chmod(f"{self.storage.root}/{closed}", 0o555)
            command = ("import", "--from", "kubernetes", "--kubeconfig", self.sandbox.kubeconfig, "--to", "holdfast", "--cluster-id", "orders", "--yes",
                       *(option.replace("NEW", new) for option in options))
            before = entries(self.storage.root)
            self.assertEqual("could not write" in self.run_as(FLINK, *command, "--dry-run", code=code).output, code != 0)
            self.assertEqual(entries(self.storage.root), before)
            self.run_as(FLINK, *command, code=code)

    def test_a_dry_run_predicts_that_the_sticky_bit_protects_the_metadata_of_another_user(self):
        for owner, code in (OPERATOR, 8), (FLINK, 0):
            self.reset()
            self.store_job(self.kubernetes, "orders", JOB_A, checkpoint := self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
            give(self.storage.root)
            os.chown(f"{checkpoint}/_metadata", owner, -1)
            os.chown(checkpoint, 0, 0)
            os.chmod(checkpoint, 0o1777)
            for options in ("--dry-run",), ():
                self.run_as(FLINK, "import", "--from", "kubernetes", "--kubeconfig", self.sandbox.kubeconfig, "--to", "holdfast", "--cluster-id", "orders", "--yes",
                            "--rewrite", f"file:{self.cp1}=file:{self.storage.link}/cp1", *options, code=code)

    def test_a_move_requires_the_note_that_the_user_may_not_write(self):
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{self.cp1}/{JOB_A}", 1))
        give(self.storage.root, group=SHARED, directories=0o775)
        move = "import", "--from", "kubernetes", "--kubeconfig", self.sandbox.kubeconfig, "--to", "holdfast", "--cluster-id", "orders", "--move", "--yes"
        self.run_as(OPERATOR, *move, code=8)
        self.assertIn(messages.NO_NOTE, self.run_as(OPERATOR, *move, "--allow-missing-notes").output)

    def test_a_denial_does_not_hide_the_restore_path_of_another_job(self):
        for is_graph_denied in False, True:
            self.reset()
            directory = f"{self.storage.root}/teams/b/checkpoints" if is_graph_denied else self.cp1
            start, neighbour = self.ended_job(directory) + "/chk-1", self.ended_job(directory, "c" * 32)
            self.kubernetes.add("green", JOB_B, GRAPH, flink_format.job_graph("green", claims=self.uri(start)), "0" * 12)
            self.prepare("import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "green", "--move")
            give(self.storage.root)
            for path in glob.glob(f"{self.storage.ha_directory}/green/submittedJobGraph*") if is_graph_denied else [neighbour]:
                give(path, OPERATOR, directories=0o700, files=0o600)
            self.run_as(FLINK, "checkpoints", "delete", start, "--ended", "--yes", code=8 if is_graph_denied else 5)
            self.assert_intact(start)

    def test_a_note_that_leads_to_a_forbidden_directory_is_not_reported_as_a_missing_mount(self):
        start = self.checkpoint(f"{self.storage.root}/teams/b/checkpoints/{JOB_A}", 1)
        self.store_job(self.kubernetes, "orders", JOB_A, start)
        self.prepare("import", "--from", "kubernetes", "--to", self.zookeeper.location, "--cluster-id", "orders", "--move")
        self.clock.advance(wall=2 * DAY)
        give(self.storage.root)
        give(self.storage.ha_directory, OPERATOR, directories=0o700, files=0o600)
        self.assertIn("orders: Permission denied", self.run_as(FLINK, "checkpoints", "delete", start, "--ended", "--yes", code=8).output)

    def test_a_move_without_a_note_keeps_the_source_until_the_note_can_be_written(self):
        far = f"{self.storage.root}/teams/b/checkpoints"
        self.store_job(self.kubernetes, "orders", JOB_A, self.checkpoint(f"{far}/{JOB_A}", 1))
        give(self.storage.root, group=SHARED, directories=0o775)
        move = "import", "--from", "kubernetes", "--kubeconfig", self.sandbox.kubeconfig, "--to", "holdfast", "--cluster-id", "orders", "--move", "--yes"
        self.run_as(OPERATOR, *move, code=8)
        self.clock.advance(wall=40 * DAY)
        self.prepare("gc", "run", "--folder", far, "--older-than", "30d", *self.kubernetes.options, "--apply")
        self.assert_intact(f"{far}/{JOB_A}/chk-1")
        os.makedirs(f"{far}/.holdfast", exist_ok=True)
        give(far, group=SHARED, directories=0o775)
        self.run_as(OPERATOR, *move)
        self.assertTrue(glob.glob(f"{far}/.holdfast/borrowers/*"))
        self.run_as(OPERATOR, "checkpoints", "verify", "orders", JOB_A)

    def test_a_checkpoint_is_restored_only_if_its_plan_can_record_that(self):
        for uses_undo in False, True:
            self.reset()
            checkpoint = self.checkpoint(f"{self.cp1}/{JOB_A}", 1)
            give(self.storage.root, group=SHARED, directories=0o775)
            run = self.undo_id(self.run_as(FLINK, "checkpoints", "delete", checkpoint, "--ended", "--yes"))
            (plan,) = glob.glob(f"{self.cp1}/.holdfast/plans/*")
            command = ("undo", run, "--yes") if uses_undo else ("recover", JOB_A, "--storage", self.cp1, "--yes")
            os.chmod(plan, 0o555)
            self.assertIn("writable", self.run_as(FLINK, *command, code=8).output)
            self.assertFalse(os.path.exists(checkpoint))
            os.chmod(plan, 0o755)
            self.run_as(FLINK, *command)
            self.assert_intact(checkpoint)

    def test_a_backup_and_a_restored_store(self):
        self.cancelled_job()
        home = f"{self.sandbox.work}/var"
        os.mkdir(home)
        give(home, DAEMON, DAEMON, 0o750)
        self.prepare("backup", f"{home}/backup")
        self.prepare("restore", f"{home}/backup", "--to", f"file://{home}/store")
        self.assert_owned(home, DAEMON)
