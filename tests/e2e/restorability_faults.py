"""The faults that restorability.py plants. The list says what is done to which file, and never what Flink will make of it."""
from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

from tests.e2e.restorability_site import BY_NAME, CLUSTERS, SAVEPOINT_FORMATS, WITH_SAVEPOINTS, Cluster, Site, state_files


class Case(NamedTuple):
    name: str
    cluster: Cluster
    plant: Callable[[], object]
    #: A savepoint or a relocated checkpoint to restore by its path. None: the case is about the cluster's job and its retained checkpoints.
    path: Path | None = None
    #: The commands that cannot know of the fault, as docs/concepts/restorability.md documents. Their differences are only reported.
    limits: tuple[str, ...] = ()

    def paths(self, site: Site) -> list[Path]:
        """What a user could restore from, newest first."""
        return [self.path] if self.path else [site.checkpoint(self.cluster, age) for age in (0, 1)]


def _truncate(path: Path) -> None:
    os.truncate(path, path.stat().st_size // 2)


def _zero_fill(path: Path) -> None:
    path.write_bytes(bytes(path.stat().st_size))


def _move(path: Path) -> None:
    path.rename(path.with_name(f"{path.name}.moved"))


def _cut_last_byte(path: Path) -> None:
    os.truncate(path, path.stat().st_size - 1)


def _zero_fill_second_half(path: Path) -> None:
    size = path.stat().st_size
    _truncate(path)
    os.truncate(path, size)


_DAMAGE: dict[str, Callable[[Path], object]] = {
    "missing": Path.unlink, "truncated": _truncate, "zero-filled": _zero_fill, "moved": _move, "empty": lambda path: path.write_bytes(b""),
    "last byte cut": _cut_last_byte, "second half zero-filled": _zero_fill_second_half}
#: For the files whose contents Holdfast reads.
_ALL = tuple(_DAMAGE)


def _handle(site: Site, cluster: Cluster, znode_suffix: str) -> Path:
    """The file that a znode of stock Flink points to."""
    data = next(data for path, data in site.znodes(cluster).items() if path.endswith(znode_suffix) and data)
    return next(path for path in site.ha_directory(cluster).iterdir() if path.is_file() and path.name.encode() in data)


def _files(site: Site, cluster: Cluster) -> Iterator[tuple[str, Path, tuple[str, ...]]]:
    """The role of a file, the file, and the kinds of damage to plant in it."""
    newest, older = (state_files(site.data, site.checkpoint(cluster, age)) for age in (0, 1))
    own = [path for path in newest if path not in older]
    yield "_metadata", site.checkpoint(cluster) / "_metadata", _ALL if cluster.backend in ("rocksdb", "heap") else ("missing", "truncated")
    yield "older _metadata", site.checkpoint(cluster, 1) / "_metadata", ("missing", "zero-filled")
    yield "largest state file", own[0], ("missing", "truncated", "moved", "zero-filled", "second half zero-filled")
    if cluster.backend in ("small-files", "merged"):
        yield "smallest state file", own[-1], ("missing", "truncated")
    if cluster.backend == "small-files":
        options = next(path for path in own if path.read_bytes().startswith(b"# This is a RocksDB option file"))
        yield "RocksDB OPTIONS file", options, ("missing", "truncated")
    if shared := [path for path in newest if path in older]:
        yield "state file of both checkpoints", shared[0], ("missing", "truncated")
    if subsumed := [path for path in older if path not in newest]:
        yield "state file of the older checkpoint", subsumed[0], ("missing", "truncated")
    jar = next(site.ha_directory(cluster).glob("blob/job_*/blob_p-*"))
    yield "JAR", jar, _ALL if cluster.backend == "heap" else ("missing",)
    if cluster.ha == "holdfast":
        yield "checkpoint object", site.object(cluster), _ALL if cluster.backend == "heap" else ("missing", "truncated")
        yield "older checkpoint object", site.object(cluster, 1), ("missing",)
    else:
        kinds = _ALL if cluster.backend != "changelog" else ("zero-filled",)
        yield "job graph", _handle(site, cluster, cluster.job), kinds
        yield "completedCheckpoint", _handle(site, cluster, f"{cluster.newest:019}"), kinds
        yield "older completedCheckpoint", _handle(site, cluster, f"{cluster.newest - 1:019}"), ("missing", "zero-filled")


def _wrong_job(site: Site, cluster: Cluster) -> Iterator[Case]:
    """A file of the job is replaced by the corresponding file of another job."""
    on_zookeeper = BY_NAME["zookeeper-changelog" if cluster.backend == "heap" else "zookeeper-heap"]
    theirs = {role: path for other in (on_zookeeper, BY_NAME[cluster.twin]) for role, path, _ in _files(site, other)}
    roles = ["_metadata", "job graph", "completedCheckpoint", "checkpoint object"] + ["largest state file"] * (cluster.backend == "heap")
    theirs["checkpoint object"] = site.object(BY_NAME["holdfast-merged" if cluster.backend == "rocksdb" else "holdfast-rocksdb"])
    for role, path, _ in _files(site, cluster):
        if role in roles:
            yield Case(f"{cluster.name}: {role} of another job", cluster, partial(shutil.copyfile, theirs[role], path))
    yield Case(f"{cluster.name}: checkpoint directory of another job", cluster,
               partial(_replace_tree, site.checkpoint(BY_NAME[cluster.twin]), site.checkpoint(cluster)))


def _replace_tree(source: Path, target: Path) -> None:
    shutil.rmtree(target)
    shutil.copytree(source, target)


def _without(first: Path, damage: Callable[[Path], object], path: Path) -> None:
    first.unlink()
    damage(path)


def _of_cluster(site: Site, cluster: Cluster) -> Iterator[Case]:
    for role, path, kinds in _files(site, cluster):
        for kind in kinds:
            yield Case(f"{cluster.name}: {role} {kind}", cluster, partial(_DAMAGE[kind], path))
        for kind in ("missing", "truncated") if cluster.ha == "holdfast" and role in ("_metadata", "largest state file") else ():
            yield Case(f"{cluster.name}: checkpoint object missing, {role} {kind}", cluster, partial(_without, site.object(cluster), _DAMAGE[kind], path))
    yield from _wrong_job(site, cluster)
    directory, moved = site.checkpoints / cluster.job, site.data / "moved"
    yield Case(f"{cluster.name}: unreferenced files of another job missing", cluster, partial(shutil.rmtree, site.checkpoints / BY_NAME[cluster.twin].job))
    yield Case(f"{cluster.name}: checkpoint directory moved", cluster, partial(_move, site.checkpoint(cluster)))
    yield Case(f"{cluster.name}: job directory moved, restored from the new path", cluster, partial(directory.rename, moved), moved / f"chk-{cluster.newest}")
    yield Case(f"{cluster.name}: checkpoint directory moved, restored from the new path", cluster, partial(site.checkpoint(cluster).rename, moved), moved)


def _of_savepoint(site: Site, form: str) -> Iterator[Case]:
    savepoint, moved, name = site.savepoint(form), site.data / "moved", f"{form.lower()} savepoint"
    state = state_files(site.data, savepoint)[0]
    for role, path, kinds in (("_metadata", savepoint / "_metadata", ("missing", "truncated", "zero-filled")),
                              ("state file", state, ("missing", "truncated", "second half zero-filled"))):
        for kind in kinds:
            yield Case(f"{name}: {role} {kind}", WITH_SAVEPOINTS, partial(_DAMAGE[kind], path), savepoint)
    yield Case(f"{name}: moved", WITH_SAVEPOINTS, partial(savepoint.rename, moved), moved)

    def move_only_metadata() -> None:
        moved.mkdir()
        shutil.copy(savepoint / "_metadata", moved)
    yield Case(f"{name}: _metadata moved without its state files", WITH_SAVEPOINTS, move_only_metadata, moved)


def _same_checkpoint_id(site: Site) -> Iterator[Case]:
    """Only the HA metadata shows which job an intact _metadata belongs to."""
    cluster, limits = BY_NAME["holdfast-merged"], ("restore-advice --folder",)
    name, ours = "_metadata of another job with the same checkpoint ID", site.checkpoint(cluster) / "_metadata"
    replace = partial(shutil.copyfile, site.checkpoints / BY_NAME[cluster.twin].job / f"chk-{cluster.newest}" / "_metadata")
    yield Case(f"{cluster.name}: {name}", cluster, partial(replace, ours), limits=limits)
    yield Case(f"{cluster.name}: checkpoint object missing, {name}", cluster, partial(_without, site.object(cluster), replace, ours), limits=limits)


def faults(site: Site) -> list[Case]:
    """Requires the undamaged site."""
    return [*(case for cluster in CLUSTERS for case in _of_cluster(site, cluster)), *_same_checkpoint_id(site),
            *(case for form in SAVEPOINT_FORMATS for case in _of_savepoint(site, form))]


def controls(site: Site) -> list[Case]:
    """Nothing is damaged."""
    return [*(Case(f"{cluster.name}: intact", cluster, lambda: None) for cluster in CLUSTERS),
            *(Case(f"{form.lower()} savepoint: intact", WITH_SAVEPOINTS, lambda: None, site.savepoint(form)) for form in SAVEPOINT_FORMATS)]
