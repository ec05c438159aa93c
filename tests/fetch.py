"""Makes what the tests take from the network, or build once for this machine, so that their suites need no network.

Without names: all that the suites of table.py's SUITES need. It is kept in ~/.cache/holdfast, or in $HOLDFAST_CACHE.
"""
from __future__ import annotations

import argparse
import concurrent.futures
import functools
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from tests.lib import azurite, cache, flink_home, kafka, kube, maven, older, oss_sdk, packages, probes, programs, secure_zookeeper
from tests.lib.failure import Failure
from tests.lib.paths import ROOT
from tests.lib.rig import main_guard
from tests.lifecycle import flink as lifecycle

DOWNLOADS = 3


@dataclass(frozen=True)
class Supply:
    name: str
    purpose: str
    make: Callable[[], Path]  # gives the path; makes what is there when it is missing
    builds: bool = False  # takes the processor for long: one at a time. The others mostly wait for the network
    in_table: bool = True  # a suite of SUITES needs it, not only a tool


def plugin_tests(version: str) -> Path:
    return Path(probes.plugin_tests(maven.plugin_jar(), version))


def flink_lines() -> Iterator[Supply]:
    for line, version in maven.PLUGIN_LINES.items():
        yield Supply(f"flink-{line}", f"jars of Flink {version}", functools.partial(maven.flink_lib, version))
        yield Supply(f"plugin-tests-{line}", f"the plugin's tests, compiled for Flink {version}",
                     functools.partial(plugin_tests, version))
    for line in ("1.20", "2.3"):
        version = maven.FLINK_LINES[line]
        yield Supply(f"flink-s3-{line}", "Flink's file system for s3://", functools.partial(maven.s3_plugin, version))
        yield Supply(f"flink-kubernetes-{line}", "Flink's own high availability on Kubernetes",
                     functools.partial(maven.kubernetes_jar, version))


def probe(path: str) -> Callable[[], Path]:
    return lambda: probes.compiled(ROOT / "tests" / path)


SUPPLIES: list[Supply] = [
    Supply("kube-apiserver", "Kubernetes' API server: from conda-forge, or built in minutes", kube.apiserver, builds=True),
    Supply("versitygw", "an S3 server", programs.versitygw, builds=True),
    Supply("fake-gcs-server", "an emulator of Google Cloud Storage", programs.fake_gcs_server, builds=True),
    Supply("synthetic-s3", "an S3 server for millions of objects", programs.synthetic_s3, builds=True),
    Supply("fleet-clients", "simulated Flink clusters", programs.fleet_clients, builds=True),
    Supply("rclone", "what bench-usage and bench-mirror compare with", programs.rclone, in_table=False),
    Supply("linearizability", "records and judges what holdfastd answers", programs.recorder, builds=True),
    Supply("zookeeper-client", "ZooKeeper's client library with TLS and Kerberos", secure_zookeeper.client_library, builds=True),
    Supply("plugin", "Holdfast's own plugin for Flink", maven.plugin_jar),
    Supply("job", "the job that Flink runs in the tests", maven.job_jar),
    *flink_lines(),
    Supply("flink-gcs-1.20", "Flink's file system for gs://", functools.partial(maven.gcs_plugin, maven.FLINK_LINES["1.20"])),
    Supply("flink-application", "Flink's application mode", functools.partial(maven.container_jar, maven.FLINK_LINES["2.3"])),
    Supply("flink-application-1.20", "the same of Flink 1.20", functools.partial(maven.container_jar, maven.FLINK_LINES["1.20"])),
    *(Supply(f"lifecycle-{line}", "the life-cycle suite's jobs, with the State Processor API and ForSt",
             functools.partial(lifecycle.jobs_jar, maven.FLINK_LINES[line])) for line in ("1.20", "2.3")),
    Supply("flink-1.13", "jars of Flink 1.13", functools.partial(maven.flink_lib, maven.UNMODIFIED_LINES["1.13"]), in_table=False),
    Supply("java-11", "what Flink 1.13 runs on", programs.java_11, in_table=False),
    *(Supply(f"suite-{name}", f"tests of {name} that need a ZooKeeper", functools.partial(maven.suite_lib, name)) for name in ("flink", "zookeeper", "curator")),
    Supply("itcases", "Flink's checkpointing and State Processor API ITCases", maven.itcases_lib),
    Supply("kazoo", "ZooKeeper's client library for Python, with its tests", functools.partial(packages.installed, "kazoo", "kazoo")),
    Supply("go-zookeeper", "tests of ZooKeeper's client library for Go", programs.go_zookeeper_tests, builds=True),
    Supply("flink-home", "Flink with its scripts, as people install it", flink_home.original),
    Supply("kafka", "a Kafka broker", kafka.broker_jar),
    Supply("kafka-jobs", "Flink jobs that write to Kafka, and their connector", kafka.jobs_jar),
    Supply("older-programs", "daemon and CLI of an earlier release, from git history", functools.partial(older.build, older.WITHOUT_OBJECTS), builds=True),
    Supply("older-plugin", "the plugin of that release", functools.partial(older.plugin_jar, older.WITHOUT_OBJECTS)),
    Supply("hadoop", "jars of HDFS", maven.hadoop_lib),
    Supply("kdc", "jars of a Kerberos KDC", maven.kdc_lib),
    Supply("junit", "runs the plugin's tests", probes.junit),
    Supply("owner-probe", "asks the plugin whose JobManager it is", probe("plugin/OwnerProbe.java")),
    Supply("operator-calls", "makes the calls of Flink's Kubernetes operator", probe("e2e/OperatorCalls.java")),
    Supply("client-probe", "drives the plugin's client over TLS", probe("security/ClientProbe.java")),
    *(Supply(name, "a FIPS provider for the plugin's TLS", functools.partial(maven.fips_jar, name)) for name in maven.FIPS_JARS),
    Supply("contenders", "many leader election clients in one JVM", probe("faults/Contenders.java")),
    Supply("oss-client", "Aliyun's client of OSS", oss_sdk.folder),
    Supply("azurite", "an emulator of Azure Storage", azurite.program),
    Supply("flink-azure-2.3", "Flink's file system for wasb://", functools.partial(maven.azure_plugin, maven.FLINK_LINES["2.3"])),
    Supply("etcd", "what the API server keeps its objects in", kube.etcd),
    Supply("kubectl", "runs the CLI as a plugin, and the guides with Kubernetes", programs.kubectl, builds=True),
    Supply("helm", "for the chart", programs.helm, builds=True, in_table=False),
    Supply("promtool", "for metrics and alert rules", programs.promtool, builds=True, in_table=False),
    Supply("operator", "resources of Flink's Kubernetes operator", maven.operator_jar, in_table=False),
]


def is_of_another_line(supply: Supply, lines: Sequence[str]) -> bool:
    """For a line of Flink that is not among `lines`."""
    line = supply.name.rpartition("-")[2]
    return line in maven.PLUGIN_LINES and line not in lines


def choose(names: Sequence[str], all_but: bool) -> list[Supply]:
    known = {supply.name: supply for supply in SUPPLIES}
    unknown = [name for name in names if name not in known]
    if unknown:
        raise Failure(f"there is no {', '.join(unknown)}: `python3 -m tests.fetch --list` shows the names")
    if names and not all_but:
        return [known[name] for name in names]
    return [supply for supply in SUPPLIES if supply.in_table and supply.name not in names]


def fetch(supplies: Sequence[Supply]) -> int:
    """How many could not be made. A line for each that was missing."""
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(1) as builder, concurrent.futures.ThreadPoolExecutor(DOWNLOADS) as downloads:
        started = {(builder if supply.builds else downloads).submit(supply.make): supply for supply in supplies}
        for future in concurrent.futures.as_completed(started):
            name = started[future].name
            try:
                seconds = cache.made.get(future.result())
            except Failure as failure:
                failed += 1
                print(f"{name}: FAILED: {failure}", flush=True)
            else:
                if seconds is not None:
                    print(f"{name}: made in {seconds:.0f} s", flush=True)
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(prog="fetch", description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--list", action="store_true", help="show the names, and what each is for")
    parser.add_argument("--all-but", action="store_true", help="make what the suites need without the named ones")
    parser.add_argument("--lines", metavar="LINES", default=",".join(maven.PLUGIN_LINES), help="of Flink's lines only these; default: all")
    parser.add_argument("names", metavar="NAME", nargs="*", help="make only these; a word may list several, separated by commas")
    options = parser.parse_args()
    if options.list:
        for supply in SUPPLIES:
            print(f"{supply.name:22} {supply.purpose}{'' if supply.in_table else ' (only by name: for tools)'}")
        return 0
    names = [name for word in options.names for name in word.split(",") if name]
    supplies = [supply for supply in choose(names, options.all_but) if not is_of_another_line(supply, options.lines.split(","))]
    failed = fetch(supplies)
    print(f"{len(supplies) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    main_guard("fetch", main)
