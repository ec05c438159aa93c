"""What the cluster requires of this machine, and the cgroups that it creates there."""
from __future__ import annotations

import contextlib
import functools
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.lib import conda
from tests.lib.failure import Failure, wait_until
from tests.runner import enclose

_CGROUPS = Path("/sys/fs/cgroup")
_CONTROLLERS = ("cpu", "cpuset", "memory", "pids")
_TRIAL = "ip link add name one type veth peer name two && ip link add name three type bridge && mount -t tmpfs t /mnt && mount -t sysfs s /mnt"


def is_v2() -> bool:
    return (_CGROUPS / "cgroup.controllers").exists()


def own_cgroups() -> dict[str, Path]:
    """Hierarchy -> the directory of this process's cgroup. On cgroup v2, the only hierarchy is ""."""
    found = {}
    for line in Path("/proc/self/cgroup").read_text("utf-8").splitlines():
        _, name, path = line.split(":", 2)
        name = name.removeprefix("name=") or ("" if is_v2() else "unified")
        if (_CGROUPS / name).is_dir() and (name == "") == is_v2():
            found[name] = _CGROUPS / name / path.lstrip("/")
    return found


def _words(path: Path) -> list[str]:
    return path.read_text("utf-8").split()


def _is_own_tree(pids: set[int]) -> bool:
    """Whether these processes are this one, its ancestors and their descendants, without an init system among them."""
    parents = enclose.parents()
    top = os.getpid()
    while parents.get(top) in pids:
        top = parents[top]
    return top != 1 and all(pid == top or parents.get(pid, top) in pids for pid in pids)


def _cgroup_obstacle() -> str:
    own = own_cgroups()
    if not all(path.is_dir() and os.access(path, os.W_OK) for path in own.values()):
        return "this process cannot create cgroups"
    available = _words(own[""] / "cgroup.controllers") if is_v2() else [name for names in own for name in names.split(",")]
    if missing := set(_CONTROLLERS) - set(available):
        return f"the cgroup controllers {', '.join(sorted(missing))} are not available"
    if is_v2() and not _is_delegating(own[""]) and not _is_own_tree(set(map(int, _words(own[""] / "cgroup.procs")))):
        return "other processes share this cgroup; start the command with `systemd-run --scope -p Delegate=yes`"
    return ""


def _is_delegating(cgroup: Path) -> bool:
    return set(_CONTROLLERS) <= set(_words(cgroup / "cgroup.subtree_control"))


@functools.cache
def obstacle() -> str:
    """Why the cluster cannot run here, or ""."""
    if os.geteuid() != 0:
        return "the cluster requires root"
    if not conda.is_available():
        return "the kubelet comes from conda-forge, and micromamba is not installed"
    trial = subprocess.run(["unshare", "--net", "--mount", "--pid", "--cgroup", "--fork", "sh", "-c", _TRIAL], capture_output=True, text=True, check=False)
    if trial.returncode:
        return f"the kernel refuses the namespaces or devices: {trial.stderr.strip()}"
    return _cgroup_obstacle() or ("" if "overlay" in _words(Path("/proc/filesystems")) else "the kernel has no overlay file system")


def _move_all(source: Path, target: Path) -> None:
    for pid in _words(source / "cgroup.procs"):
        with contextlib.suppress(ProcessLookupError):
            (target / "cgroup.procs").write_text(pid, "utf-8")


def _remove(cgroup: Path) -> bool:
    with contextlib.suppress(OSError):  # a process may still be exiting
        for directory, _, _ in os.walk(cgroup, topdown=False):
            os.rmdir(directory)
    return not cgroup.exists()


@contextlib.contextmanager
def cgroup(name: str) -> Iterator[None]:
    """Lets cluster.sh create the cgroup `name` below this process's, and removes it afterwards. On cgroup v2, a cgroup with processes
    cannot pass on its controllers, so those processes move to the leaf `init` meanwhile."""
    if reason := obstacle():
        raise Failure(f"not run: {reason}")
    own = own_cgroups()
    with contextlib.ExitStack() as stack:
        if is_v2() and not _is_delegating(own[""]):
            leaf, control = own[""] / "init", own[""] / "cgroup.subtree_control"
            leaf.mkdir()
            stack.callback(leaf.rmdir)
            stack.callback(_move_all, leaf, own[""])
            _move_all(own[""], leaf)
            control.write_text(" ".join(f"+{each}" for each in _CONTROLLERS), "utf-8")
            stack.callback(control.write_text, " ".join(f"-{each}" for each in _CONTROLLERS), "utf-8")
        for path in own.values():
            stack.callback(wait_until, functools.partial(_remove, path / name), 60, f"the cgroup {path / name} to be empty")
        yield
