"""Tests of Flink, Curator and ZooKeeper that need a ZooKeeper, against holdfastd in its place.

    python3 -m tests.door.java_suites [--zookeeper] [SUITE,...]      --zookeeper: against a real one, to compare; SUITE: "curator" is all of Curator's

Their classes come from Maven. Those that would start a server in the test's own process have a namesake of ours before them
(servers/), which starts one as a process. What is to fail stands in DIFFERS, with the reason.

Some 30 of Curator's tests start a client, register a listener, and wait for the connection event. They fail on any server that responds
before the listener exists, so their clients pause before they connect (servers/org/apache/zookeeper/DelayedSocket.java).
"""
import argparse
import collections
import os
import shlex
import subprocess
import tempfile
from pathlib import Path

from tests.lib import cache, maven, probes
from tests.lib.failure import Failure
from tests.lib.flink import JAVA_OPTIONS, java
from tests.lib.junit import Results, read_java_reports
from tests.lib.paths import BUILD, IN_MEMORY
from tests.lib.rig import main_guard
from tests.lib.zookeeper import library

HERE = Path(__file__).resolve().parent

_RUNTIME = "org.apache.flink.runtime."
_TESTS = "org.apache.zookeeper.test."


def _classes(names):
    return [f"--select-class={name}" for name in names]


def _curator(packages):
    """All tests of the packages that this pattern matches, with the dot behind them. They mostly wait, so several classes run at a time."""
    parallel = {"enabled": "true", "mode.classes.default": "concurrent", "config.strategy": "fixed", "config.fixed.parallelism": "4"}
    return ["--select-package=org.apache.curator", rf"--include-classname=org\.apache\.curator\.{packages}(Test[^.]*|BasicTests)",
            *(f"--config=junit.jupiter.execution.parallel.{name}={value}" for name, value in parallel.items())]


#: Suite -> what JUnit is to run. What is before the dash of its name is the profile of tests/fixtures/suites.
SUITES = {
    "flink": _classes(_RUNTIME + name for name in (
        "checkpoint.ZooKeeperCheckpointIDCounterITCase", "checkpoint.ZooKeeperCompletedCheckpointStoreITCase",
        "checkpoint.ZooKeeperCompletedCheckpointStoreTest", "dispatcher.runner.ZooKeeperDefaultDispatcherRunnerTest",
        "jobmanager.ZooKeeperJobGraphStoreWatcherTest", "jobmanager.ZooKeeperJobGraphsStoreITCase",
        "leaderelection.ZooKeeperLeaderElectionConnectionHandlingTest", "leaderelection.ZooKeeperLeaderElectionDriverTest",
        "leaderelection.ZooKeeperLeaderElectionTest", "leaderretrieval.ZooKeeperLeaderRetrievalConnectionHandlingTest",
        "leaderretrieval.ZooKeeperLeaderRetrievalTest", "util.ZooKeeperUtilsTest", "util.ZooKeeperUtilsTreeCacheTest",
        "util.ZooKeeperUtilsWriteLeaderInformationTest", "zookeeper.ZooKeeperStateHandleStoreTest")),
    "curator-framework": _curator(r"((framework\.(imps|state|ensemble|client)|connection|utils)\.)?"),
    "curator-caches": _curator(r"framework\.recipes\.cache\."),
    "curator-locks": _curator(r"framework\.recipes\.(locks|barriers|atomic|shared|watch)\."),
    "curator-leaders": _curator(r"framework\.recipes\.(leader|nodes)\."),
    "curator-queues": _curator(r"framework\.recipes\.queue\."),
    # Without GetChildren2Test, which wants zxids without gaps: holdfastd writes other things into its log as well.
    "zookeeper": _classes(_TESTS + name for name in (
        "AsyncOpsTest", "WatcherFuncTest", "PersistentWatcherTest", "PersistentRecursiveWatcherTest", "MultiAsyncTransactionTest",
        "SessionInvalidationTest", "ChrootTest", "ChrootAsyncTest", "StatTest", "SyncCallTest", "NullDataTest")),
}
#: Why tests fail on holdfastd -> the tests, as the report names them.
_REASONS = {
    "holdfastd has no nodes with a time-to-live, as ZooKeeper has none unless told to": (
        "TestTtlNodes.testBasic()", "TestFrameworkEdges.testPathsFromProtectingInBackground()", "TestPersistentTtlNode.testBasic()",
        "TestPersistentTtlNode.testRecreationOfParentNodeWithParentCreationOff()"),
    "wants a server in its own process, which it gives a password, faults or another pace: so it is on ZooKeeper": (
        "ChrootTest.testChrootWithZooKeeperPathWatcher()", "TestFramework.testCreateParentContainers()", "TestPersistentTtlNode.testEventsOnParent()",
        "TestLeaderSelectorEdges.createProtectedNodeInBackgroundTest()", "TestLeaderSelectorEdges.createProtectedNodeInBackgroundTestNoRetry()",
        "TestLeaderSelectorEdges.flappingTest()", "TestInterProcessMutex.testContainerCleanup()",
        "TestInterProcessMultiMutex.testContainerCleanup()", "TestInterProcessSemaphoreMutex.testContainerCleanup()"),
    "fails when one thread of the client comes before another one, whatever the server does": (
        # A latch is reset on a new thread. If the other latch's node is gone before that has begun, there is one more event.
        "TestLeaderLatch.testResettingOfLeadershipAfterConcurrentLeadershipChange()",
        # The client is started before anybody listens, and may be connected by then.
        *(f"TestEnabledSessionExpiredState.{name}()" for name in (
            "testResetCausesLost", "testInjectedWatchedEvent", "testKillSession", "testReconnectWithoutExpiration",
            "testSessionExpirationFromTimeout", "testSessionExpirationFromTimeoutWithRestart")),
        "TestLeaderLatch.testNoServerAtStart()",  # signals before it counts; on a busy machine, it fails in half of the runs on ZooKeeper
        # Expires the session while the second lock is being acquired. On a busy machine, 1 % of these scenarios fail on ZooKeeper too.
        "TestInterProcessSemaphoreMutex.testKilledSession()",
        # Creates a znode while the watch is still being added in the background. That loses the event on ZooKeeper too.
        "TestPersistentWatcher.testConnectionLostRecursive()",
        # The client can replace the expired session before the next request, on ZooKeeper too.
        "TestRetryLoop.testRetryForeverWithSessionFailed()",
        # Releases the lock when the other thread's timeout is about to end, so that thread can acquire it, on ZooKeeper too.
        "TestInterProcessMutex.testReentrant2Threads()",
        "TestSharedCount.testMultiClients()",  # Curator reads the value once more when it hears that it is connected
        "TestInterProcessMutex.testReentrantSingleLock()"),  # gives its lock back before it takes its mark away
    "does not fit the released jars of Curator, Mockito or Java, before it asks a server: so it is on ZooKeeper": (
        "TestTransactionsNew.testBasic()", "TestTransactionsNew.testBackground()", "TestTransactionsNew.testWithNamespace()",
        "TestTransactionsNew.testBackgroundWithNamespace()", "TestTransactionsOld.testBasic()", "TestTransactionsOld.testWithNamespace()",
        "TestTransactionsOld.testWithCompression()", "TestWatcherIdentity.testCuratorWatcher()", "TestWatcherIdentity.testSameCuratorWatcherPerZKDocs()",
        "TestRetryLoop.testRetryLoopWithFailure()", "TestGzipCompressionProvider.testEmpty()", "TestGzipCompressionProvider.testSimple()",
        "TestGzipCompressionProvider.smokeTestRandomDataWithJdk()"),
}
DIFFERS = {test: reason for reason, tests in _REASONS.items() for test in tests}
#: Without orphan scans: a scan opens a session, and StatTest expects that no other client uses a zxid.
HOLDFASTD = """#!/bin/sh
exec {program} -D store=file://"$2"/store -D store.ballast=0 -D listen=127.0.0.1:0 -D door.listen=127.0.0.1:"$1" \\
    -D door.session-timeout-min=1s -D door.session-timeout-max=60s -D orphans.zookeeper.quorum=
"""
ZOOKEEPER = """#!/bin/sh
printf 'tickTime=500\\nminSessionTimeout=1000\\nmaxSessionTimeout=60000\\ndataDir=%s/data\\nclientPort=%s\\nclientPortAddress=127.0.0.1\\n\
admin.enableServer=false\\nmaxClientCnxns=0\\n4lw.commands.whitelist=*\\n' "$2" "$1" >"$2/zoo.cfg"
exec {java} -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dzookeeper.extendedTypesEnabled=true -Dzookeeper.forceSync=no -Dlog4j.configuration=none \\
    -cp {library} org.apache.zookeeper.server.quorum.QuorumPeerMain "$2/zoo.cfg"
"""


def classes(profile, lib):
    """The folder with our namesakes, compiled for these suites."""
    others = {"zookeeper": ("apache/curator/",), "curator": ("apache/zookeeper/test/",), "flink": ("apache/zookeeper/",)}[profile]
    sources = [path for path in sorted((HERE / "servers").rglob("*.java")) if not any(other in str(path) for other in others)]

    def make(scratch):
        done = subprocess.run(["javac", "--release", "11", "-cp", f"{lib}/*:{probes.junit()}", "-d", scratch / "classes", *sources],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode:
            raise Failure(f"the servers for {profile}'s tests cannot be compiled: {(done.stderr.strip().splitlines() or ['no message'])[0]}")
        return scratch / "classes"
    return cache.derived(f"suite-servers-{profile}-{cache.digest(sources)}", make)


def run(suite, server, work, selected):
    """The cases that JUnit reports for the selected tests."""
    profile = suite.partition("-")[0]
    lib = maven.suite_lib(profile)
    command = work / "server"
    command.write_text(server, "utf-8")
    command.chmod(0o755)
    reports = Path(tempfile.mkdtemp(prefix="reports-", dir=work))
    (work / "tmp").mkdir(exist_ok=True)
    argv = [java(), "-Xmx700m", *JAVA_OPTIONS, f"-Djava.io.tmpdir={work / 'tmp'}", f"-Dserver.command={command}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
            *(["-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.DelayedSocket"] if profile == "curator" else []),
            "-Dzookeeper.sasl.client=false", "-cp", f"{classes(profile, lib)}:{lib}/*:{probes.junit()}", "org.junit.platform.console.ConsoleLauncher", "execute",
            "--disable-banner", "--disable-ansi-colors", "--details=none", f"--reports-dir={reports}", *selected]
    subprocess.run([str(word) for word in argv], env={**os.environ, "TMPDIR": str(work / "tmp")}, stdin=subprocess.DEVNULL, check=False)
    return read_java_reports(reports)


def main():
    parser = argparse.ArgumentParser(prog="java_suites", description=__doc__.splitlines()[0])
    parser.add_argument("--zookeeper", action="store_true", help="against a real ZooKeeper, to compare")
    parser.add_argument("suites", metavar="SUITE,...", nargs="?", default=",".join(SUITES), help=f"of {', '.join(SUITES)}; default: all")
    args = parser.parse_args()
    server = (ZOOKEEPER.format(java=java(), library=shlex.quote(library())) if args.zookeeper
              else HOLDFASTD.format(program=shlex.quote(str(BUILD / "daemon" / "holdfastd"))))
    results = Results("java")
    wanted = args.suites.split(",")
    suites = [name for name in SUITES if name in wanted or name.partition("-")[0] in wanted]
    if not suites:
        parser.error(f"there is no {args.suites}: take {', '.join(SUITES)}")
    for suite in suites:
        with tempfile.TemporaryDirectory(prefix=f"holdfast-{suite}-", dir=IN_MEMORY) as work:
            cases = run(suite, server, Path(work), SUITES[suite])
        unexpected = [case for case in cases if case.outcome == "failed" and case.title not in DIFFERS]
        counts = collections.Counter(case.outcome for case in cases)
        if not counts["passed"]:
            results.add(suite, False, "no test passed")
        for case in cases:
            if case in unexpected:
                print(f"FAILED: {suite}: {case.title}: {case.reason}")
            elif case.outcome == "failed":
                print(f"{case.title} differs: {DIFFERS[case.title]}")
                case = case._replace(outcome="skipped", message=DIFFERS[case.title])
            results.cases.append(case)
        print(f"{suite}: {counts['passed']} passed, {counts['failed']} not, {counts['skipped']} skipped", flush=True)
    return results.finish()


if __name__ == "__main__":
    main_guard("java_suites", main)
