"""The packaged programs of the cluster. They are unpacked into the cache, so no service is installed."""
from __future__ import annotations

from pathlib import Path

from tests.lib import apt, conda, kube, programs


def runtime() -> Path:
    """The root of a tree with containerd, runc, the CNI plugins and an init process for the pods' sandboxes."""
    return apt.tree("container-runtime", "containerd", "runc", "containernetworking-plugins", "catatonit")


def kubelet() -> Path:
    return conda.program(f"kubernetes-node-{kube.CONDA_VERSION}", f"kubernetes-node={kube.CONDA_VERSION}", "kubelet")


def coredns() -> Path:
    return conda.program("coredns-1.8.4", "coredns=1.8.4", "coredns")


def search_path() -> list[Path]:
    """Directories with every program that cluster.sh or a user of the cluster runs."""
    return [runtime() / "usr" / "bin", runtime() / "usr" / "sbin",
            *(program.parent for program in (programs.kubectl(), programs.helm(), kubelet(), kube.apiserver(), kube.etcd()))]
