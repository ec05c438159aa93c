"""Programs that the tests run beside our own: built from their Go modules, or installed, on first use, then kept."""
from pathlib import Path

from tests.lib import apt, conda, golang
from tests.lib.paths import ROOT

TESTS = ROOT / "tests"


def versitygw() -> Path:
    """An S3 server on a folder."""
    return golang.released("versitygw", "github.com/versity/versitygw/cmd/versitygw", "v1.8.0", minimum=(1, 24))


def fake_gcs_server() -> Path:
    """An emulator of Google Cloud Storage. The tag leaves out xDS, which is half of the build."""
    return golang.released("fake-gcs-server", "github.com/fsouza/fake-gcs-server", "v1.56.1", "-tags", "disable_grpc_modules", minimum=(1, 24))


def synthetic_s3() -> Path:
    """An S3 server in memory, for millions of objects."""
    return golang.program("synthetic-s3", TESTS / "bench" / "synthetic_s3")


def fleet_clients() -> Path:
    """Thousands of simulated Flink clusters."""
    return golang.program("fleet-clients", TESTS / "bench" / "fleet_clients")


def rclone() -> Path:
    return apt.program("rclone", "rclone")


def recorder() -> Path:
    """Calls holdfastd from many clients, and has porcupine judge what they were answered."""
    return golang.program("linearizability", TESTS / "linearizability")


def go_zookeeper_tests() -> Path:
    """Those of ZooKeeper's client library for Go."""
    return golang.tests("go-zookeeper", TESTS / "fixtures" / "go-zookeeper", "github.com/go-zookeeper/zk")


def kubectl() -> Path:
    if conda.is_available():
        return conda.program("kubernetes-client-1.34.3", "kubernetes-client=1.34.3", "kubectl")
    return golang.program("kubectl", TESTS / "fixtures" / "kubectl", minimum=(1, 21))


def helm() -> Path:
    if conda.is_available():
        return conda.program("helm-3.19.0", "kubernetes-helm=3.19.0", "helm")
    return golang.released("helm", "helm.sh/helm/v3/cmd/helm", "v3.21.4")


def promtool() -> Path:
    """Checks metrics and rules as Prometheus reads them."""
    if apt.is_available():  # conda-forge's prometheus package has no promtool
        return apt.program("prometheus", "promtool")
    return golang.program("promtool", TESTS / "fixtures" / "promtool", "-tags", "remove_all_sd",
                          package="github.com/prometheus/prometheus/cmd/promtool", minimum=(1, 21))


def java_11() -> Path:
    """For Flink up to 1.14, whose ZooKeeper client finds no server on Java 14 and later."""
    return conda.program("java-11", "openjdk=11", "java")


def minio() -> Path:
    return conda.program("minio-2025.01.20", "minio-server=2025.01.20.14.49.07", "minio")
