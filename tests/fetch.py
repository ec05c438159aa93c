"""Downloads or builds the supplies that suites declare in table.py, so that the suites need no network.

Supplies are kept in ~/.cache/holdfast, or in $HOLDFAST_CACHE. Fetching a supply is the only step that ./test retries.
"""
from __future__ import annotations

import argparse
import concurrent.futures
import json
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path

from tests.lib import azurite, cache, conda, flink_home, kafka, kube, maven, older, oss_sdk, packages, probes, programs, secure_zookeeper, system
from tests.lib.failure import Failure, require
from tests.lib.pods import cluster
from tests.lib.rig import main_guard
from tests.lifecycle import flink as lifecycle

DOWNLOADS = 3


@dataclass(frozen=True)
class Supply:
    name: str
    purpose: str
    parts: Sequence[Callable[[], object]]  # each creates its cache entries if they are missing
    packages: Sequence[str] = ("java",)  # the groups of scripts/install that are required to make it and to use it
    builds: bool = False  # CPU-bound, so these are made one at a time


@dataclass
class Report:
    """The result of a fetch step, for the runner."""

    entries: dict[str, list[str]] = field(default_factory=dict)  # the cache entries of each supply that is complete
    retried: dict[str, str] = field(default_factory=dict)  # the first error of each supply that was retried

    def load(self, path: Path) -> None:
        if path.exists():
            found = json.loads(path.read_text("utf-8"))
            self.entries.update(found["entries"])
            self.retried.update(found["retried"])


def _plugin_tests(version: str) -> object:
    return probes.plugin_tests(maven.plugin_jar(), version)


def _of_flink_versions() -> Iterator[Supply]:
    for line, version in {**maven.UNMODIFIED_LINES, **maven.PLUGIN_LINES}.items():
        # Test jobs and probes are compiled against Flink 1.20.
        yield Supply(f"flink-{line}", f"Flink {version}, and the test job",
                     [partial(maven.flink_lib, version), partial(maven.flink_lib, maven.FLINK_LINES["1.20"]), maven.job_jar])
    for line, version in maven.PLUGIN_LINES.items():
        yield Supply(f"plugin-tests-{line}", f"the plugin's tests, compiled for Flink {version}", [partial(_plugin_tests, version), probes.junit])
    for line in ("1.20", "2.3"):
        for name, purpose, make in (("flink-s3", "Flink's file system for s3://", maven.s3_plugin),
                                    ("flink-kubernetes", "Flink's Kubernetes HA", maven.kubernetes_jar),
                                    ("flink-application", "Flink's application mode", maven.container_jar),
                                    ("lifecycle", "the life-cycle jobs, the State Processor API and ForSt", lifecycle.jobs_jar)):
            yield Supply(f"{name}-{line}", purpose, [partial(make, maven.FLINK_LINES[line])])


_GO = ("go",)
_CONDA_OR_GO = () if conda.is_available() else _GO
SUPPLIES = {supply.name: supply for supply in (
    Supply("plugin", "Holdfast's plugin for Flink", [maven.plugin_jar]),
    Supply("plugin-1.20", "the plugin's modules for Flink 1.20, as ./run builds them", [maven.plugin_jar_for_1_20]),
    *_of_flink_versions(),
    Supply("flink-gcs-1.20", "Flink's file system for gs://", [partial(maven.gcs_plugin, maven.FLINK_LINES["1.20"])]),
    Supply("flink-azure-2.3", "Flink's file system for wasb://", [partial(maven.azure_plugin, maven.FLINK_LINES["2.3"])]),
    Supply("flink-home", "Flink's distribution, with its scripts", [flink_home.original], ("java", "venv")),
    Supply("flink-home-2", "the same for Flink 2", [partial(flink_home.original, flink_home.FLINK_2)], ("java", "venv")),
    Supply("java-11", "the JDK for Flink 1.13; requires micromamba", [programs.java_11], ()),
    Supply("minio", "an S3 server with pools of drives; requires micromamba", [programs.minio], ()),
    Supply("junit", "runs Java tests", [probes.junit]),
    Supply("itcases", "Flink's checkpointing and State Processor API ITCases", [maven.itcases_lib]),
    Supply("operator", "the resources of the Flink Kubernetes Operator", [maven.operator_jar]),
    Supply("kafka", "a Kafka broker, Flink's connector, and jobs that use it", [kafka.broker_jar, kafka.jobs_jar], ("java", "venv")),
    Supply("hadoop", "an HDFS", [maven.hadoop_lib]),
    Supply("yarn", "YARN's ResourceManager", [maven.yarn_lib]),
    Supply("yarn-nodes", "a whole YARN, and its clients", [maven.yarn_nodes_lib]),
    Supply("kdc", "a Kerberos KDC", [maven.kdc_lib]),
    Supply("fips", "a FIPS provider for the plugin's TLS", [partial(maven.fips_jar, name) for name in maven.FIPS_JARS]),
    *(Supply(f"suite-{name}", f"the tests of {name} that use ZooKeeper", [partial(maven.suite_lib, name), probes.junit])
      for name in ("flink", "zookeeper", "curator")),
    Supply("kazoo", "ZooKeeper's Python client, with its tests", [partial(packages.installed, "kazoo", "kazoo")], ("venv",)),
    Supply("oss-client", "Aliyun's OSS client", [oss_sdk.folder], ("venv",)),
    Supply("azurite", "an emulator of Azure Storage", [azurite.program], ("node",)),
    Supply("promtool", "checks metrics and alert rules", [programs.promtool], ()),
    Supply("kube-apiserver", "a Kubernetes API server and etcd", [kube.apiserver, kube.etcd], _CONDA_OR_GO, builds=bool(_CONDA_OR_GO)),
    Supply("kubectl", "the Kubernetes CLI", [programs.kubectl], _CONDA_OR_GO, builds=bool(_CONDA_OR_GO)),
    Supply("helm", "renders the chart", [programs.helm], _CONDA_OR_GO, builds=bool(_CONDA_OR_GO)),
    Supply("pods", "a Kubernetes cluster with real nodes, and its images", cluster.SUPPLIES, ("java", "venv", "go", "nftables"), builds=True),
    Supply("versitygw", "an S3 server", [programs.versitygw], _GO, builds=True),
    Supply("fake-gcs-server", "an emulator of Google Cloud Storage", [programs.fake_gcs_server], _GO, builds=True),
    Supply("synthetic-s3", "an S3 server for millions of objects", [programs.synthetic_s3], _GO, builds=True),
    Supply("fleet-clients", "simulated Flink clusters", [programs.fleet_clients], _GO, builds=True),
    Supply("linearizability", "records and checks histories of requests", [programs.recorder], _GO, builds=True),
    Supply("go-zookeeper", "the tests of ZooKeeper's Go client", [programs.go_zookeeper_tests], _GO, builds=True),
    Supply("zookeeper-client", "ZooKeeper's C client with TLS and Kerberos", [secure_zookeeper.client_library], ("build", "autotools"), builds=True),
    *(Supply(f"release-{commit}", "the daemon and the CLI of that release, built from the git history", [partial(older.build, commit)],
             ("build", "nghttp2") if commit == "cbeb592" else ("build",), builds=True) for commit in older.RELEASES),
    Supply("older-plugin", "the last plugin that writes no checkpoint objects", [partial(older.plugin_jar, older.WITHOUT_OBJECTS)]),
)}


def _make(supply: Supply) -> None:
    for part in supply.parts:
        part()


def _make_with_retry(supply: Supply, report: Report) -> None:
    try:
        _make(supply)
    except Failure as failure:
        report.retried[supply.name] = str(failure)
        print(f"{supply.name}: retrying after: {failure}", flush=True)
        _make(supply)


def fetch(supplies: Sequence[Supply]) -> Report:
    report, complete = Report(), []
    with concurrent.futures.ThreadPoolExecutor(1) as builder, concurrent.futures.ThreadPoolExecutor(DOWNLOADS) as downloads:
        started = {(builder if supply.builds else downloads).submit(_make_with_retry, supply, report): supply for supply in supplies}
        for future in concurrent.futures.as_completed(started):
            try:
                future.result()
                complete.append(started[future])
            except Failure as failure:
                print(f"{started[future].name}: FAILED: {failure}", flush=True)
    for supply in complete:  # with a full cache, a supply requests only the entries that it consists of
        cache.used.clear()
        _make(supply)
        report.entries[supply.name] = list(cache.used)
    return report


def main() -> int:
    parser = argparse.ArgumentParser(prog="fetch", description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--list", action="store_true", help="show the supplies")
    parser.add_argument("--report", type=Path, metavar="FILE", help="write the cache entries of each supply to FILE")
    parser.add_argument("names", metavar="NAME", nargs="*", help="default: all supplies")
    options = parser.parse_args()
    if options.list:
        for supply in SUPPLIES.values():
            print(f"{supply.name:24} {supply.purpose}")
        return 0
    unknown = [name for name in options.names if name not in SUPPLIES]
    require(not unknown, f"there is no supply {', '.join(unknown)}; --list shows the names")
    supplies = [SUPPLIES[name] for name in options.names or SUPPLIES]
    system.install({group for supply in supplies for group in supply.packages})
    report = fetch(supplies)
    for path, seconds in cache.made.items():
        print(f"{path.name}: made in {seconds:.0f} s")
    if options.report:
        options.report.write_text(json.dumps(asdict(report)), "utf-8")
    return int(len(report.entries) < len(supplies))


if __name__ == "__main__":
    main_guard("fetch", main)
