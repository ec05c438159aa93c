"""The administrator's steps on HA data: export and import, orphans clean, repair, quarantines, and the undo of each."""
from __future__ import annotations

import functools
import os
import random
import re

from tests.deletion.clock import DAY, MINUTE
from tests.deletion.generator import commands, daemon_steps, flink_steps, oracle
from tests.deletion.generator.commands import Outcome
from tests.deletion.generator.oracle import Actor, Need
from tests.deletion.generator.world import Cluster, Record, World, pick
from tests.deletion.ha_store import Entries, FlinkHaStore, HaStore, StoredJob
from tests.deletion.storage import REMOTE_ROOTS, read
from tests.lib import messages


def _job_states(world: World, store: HaStore, cluster: Cluster) -> dict[str, tuple[bool, list[bytes] | None]]:
    """For each job: whether it has a job graph, and the contents of the state files that it would restore. None: a file is missing."""
    def state(job: StoredJob) -> list[bytes] | None:
        if not job.checkpoints:
            return []
        if not world.is_restorable(job.checkpoints[-1]):
            return None
        return sorted(read(path) or b"" for path in world.references(world.storage.path_of(job.checkpoints[-1].uri)))

    return {job_id: (job.has_graph, state(job)) for job_id, job in store.jobs(cluster.name).items()}


def _copy_by_hand(world: World, jobs: dict[str, StoredJob], old: str, new: str) -> None:
    for pointer in (pointer for job in jobs.values() for pointer in job.checkpoints if pointer.uri):
        for path in world.storage.checkpoint_files(world.storage.path_of(pointer.uri)) or ():
            if path.startswith(old + "/") and not os.path.exists(copy := path.replace(old, new)):
                world.storage.write(copy, read(path) or b"")
                if copy.endswith("/_metadata"):
                    world.released.add(os.path.dirname(copy))
                    world.copied_by_hand.add(os.path.dirname(copy))
    world.log(f"the retained checkpoints in {old} are copied to {new}")


def _choose_rewrite(world: World, rng: random.Random, cluster: Cluster, jobs: dict[str, StoredJob]) -> tuple[str, bool]:
    """The new checkpoint directory, and whether the import copies files."""
    storage, old = world.storage, cluster.checkpoint_directory
    how = rng.choice(["with files", "with files", "by hand", "alias"]) if world.has("rewrite") and rng.random() < .6 else ""
    if not how:
        return old, rng.random() < .2
    if how == "alias":
        usual, alias = REMOTE_ROOTS[storage.scheme][:2] if storage.is_remote else (storage.root, storage.link)
        return old.replace(usual, alias), False
    new = f"{storage.root}/cp{3 + len(world.trace)}"
    if how == "by hand":
        _copy_by_hand(world, jobs, storage.path_of(old), new)
    return storage.uri(new), how == "with files"


def _attempts(record: Record) -> int:
    """A command that resumes an interrupted import adds to its note."""
    return (read(f"{record.path}/steps") or b"").count(b"begun")


def migrate(world: World, rng: random.Random) -> None:
    cluster = pick(rng, [each for each in world.clusters if not each.is_application and (not each.is_running or rng.random() < .5)])
    if not cluster or not world.has("migrate"):
        return
    source = pick(rng, [store for store in world.stores if (store.name, cluster.name) not in world.abandoned and store.jobs(cluster.name)])
    if not source:
        return
    if cluster.is_running and rng.random() < .9:
        flink_steps.stop_jobmanager(cluster)
        world.log(f"flink: {cluster.name} is suspended")
    target = rng.choice([store for store in world.stores if store is not source])
    jobs, states, starts = source.jobs(cluster.name), _job_states(world, source, cluster), cluster.starts
    new_directory, with_files = _choose_rewrite(world, rng, cluster, jobs)
    move = rng.random() < .6
    from_options = ["--from", source.location, *["--with-files"] * with_files]
    if not move and rng.random() < .5:
        archive = f"{world.sandbox.work}/export-{len(world.trace)}"
        if not commands.run(world, rng, Actor("export"), ["export", archive, *from_options, "--cluster-id", cluster.name]).succeeded:
            return
        from_options = [archive]
    arguments = ["import", *from_options, *["--move"] * move, "--to", target.location, "--cluster-id", cluster.name]
    if target is not world.daemon:
        arguments += ["--storage-dir", world.storage.uri(world.storage.ha_directory)]
    has_old_path = any(each.uri.startswith(f"{cluster.checkpoint_directory}/") for job in jobs.values() for each in job.checkpoints)
    if new_directory != cluster.checkpoint_directory and has_old_path:
        arguments += ["--rewrite", f"{cluster.checkpoint_directory}={new_directory}"]

    def has_arrived() -> bool:
        return cluster is not None and cluster.starts == starts and _job_states(world, target, cluster) == states

    resumed: list[object] = []

    def has_moved() -> bool:
        """A command that is paused before it reads the source moves the state that it finds afterwards."""
        return has_arrived() or cluster is not None and bool(resumed) and _job_states(world, target, cluster) == resumed[0]

    origin = (source.name, cluster.name)
    actor = Actor("import --move" if move else "import",
                  may_remove=lambda need: move and (need.store, need.owner) == origin and has_moved(),
                  before_resume=lambda: resumed.append(cluster and source and _job_states(world, source, cluster)))
    target_was_empty = not target.jobs(cluster.name)
    old_entries = dict(source.entries(cluster.name)) if isinstance(source, FlinkHaStore) else {}
    earlier = [(record, _attempts(record)) for record in world.imports if record.cluster is cluster and record.store is target]
    outcome = commands.run(world, rng, actor, arguments, calls=110, dry_run=.15, undoable=True)
    world.imported_files |= outcome.change.added - outcome.change.removed.keys()
    world.known_to_daemon -= {os.path.dirname(path) for path in outcome.change.replaced}  # the daemon has no record of the rewritten paths
    cluster.was_imported |= bool(outcome.change)
    cluster.has_interrupted_import |= outcome.result.fault_hit or outcome.was_repeated
    arrived, left = has_arrived(), bool(source.jobs(cluster.name))
    if outcome.succeeded_undisturbed and (not arrived or move and left):
        world.fail(f"EXIT 0, NOT DONE: {actor.name}", "the source still has jobs" if arrived else "the target differs from the source")
    if outcome.was_repeated and not outcome.succeeded and target_was_empty and outcome.change and all(state is not None for _, state in states.values()) \
            and (move and left or not arrived):
        world.report(f"NOT CONVERGED: {actor.name}", outcome.result.summary)
    if arrived:
        for job_id, job in target.jobs(cluster.name).items():
            if job.checkpoints and job.checkpoints[-1].claimed and not jobs[job_id].checkpoints[-1].claimed:
                world.report("LOST by import: Flink would claim a checkpoint that the job had not claimed", job_id)
    if arrived and not cluster.is_running:
        world.abandoned.discard((target.name, cluster.name))
        cluster.store, cluster.checkpoint_directory = target, new_directory
        world.released -= {world.storage.path_of(pointer.uri) for job in target.jobs(cluster.name).values() for pointer in job.checkpoints}
    elif cluster.starts == starts and target_was_empty:
        world.abandoned.add((target.name, cluster.name))
    for record, attempts in earlier:
        if _attempts(record) > attempts:
            record.starts, record.imported_jobs, record.old_files = starts, target.jobs(cluster.name), outcome.change.replaced | record.old_files
    for path in outcome.records:
        if "/imports/" in path:
            record = Record(path, outcome.user, cluster, target, starts, outcome.change.replaced, imported_jobs=target.jobs(cluster.name))
            world.imports.append(record)
            world.undos.append(functools.partial(_undo_import, world, record))
    _remember_archives(world, outcome, cluster, source, starts, old_entries)


def _undo_import(world: World, record: Record, rng: random.Random) -> None:
    cluster, store, imported = record.cluster, record.store, set(world.imported_files)
    is_unchanged = False

    def compare_with_the_import() -> None:
        """Also after a pause, in which the undo of a cleanup can restore the imported HA metadata."""
        nonlocal is_unchanged
        is_unchanged = not (cluster.is_running and cluster.store is store) and store.jobs(cluster.name) == record.imported_jobs

    def was_imported(need: Need) -> bool:
        if need.kind in (oracle.COMPLETE, oracle.SAVEPOINT):
            metadata = need.target + "/_metadata"
            # The original of a rewritten _metadata may reference files that Flink has deleted since.
            return metadata in imported or metadata in record.old_files and read(metadata) == record.old_files[metadata]
        return (need.store, need.owner) == (store.name, cluster.name) and (cluster.starts == record.starts or is_unchanged)

    compare_with_the_import()
    actor = Actor("undo of import" + ", a second time" * record.is_undone, may_remove=was_imported, before_resume=compare_with_the_import)
    outcome = commands.run(world, rng, actor, ["undo", record.path], calls=50, dry_run=.15, user=record.user)
    # The daemon writes the submission records of imported jobs. The oracle fails if a job that it still has loses its record.
    if foreign := [path for path in outcome.change.removed_user_files
                   if path not in imported and not (store is world.daemon and f"/{cluster.name}/blob/" in path and "/blob_holdfast-" in path)]:
        world.report("LOST by undo of import: a file that no import had written", foreign[:3])
    is_handed_over = messages.FILES_OF_OTHER_IMPORT in outcome.result.output
    if outcome.succeeded_undisturbed and not record.is_undone and cluster.starts == record.starts and not is_handed_over:
        if changed := [path for path, data in record.old_files.items() if path.endswith("/_metadata") and read(path) != data]:
            world.report("EXIT 0, NOT DONE: undo of import leaves a rewritten _metadata", changed[:3])
    reverted = {os.path.dirname(path) for path, data in record.old_files.items() if path in outcome.change.replaced and read(path) == data}
    world.released |= (reverted & world.copied_by_hand) - world.retained_checkpoints()
    world.imported_files.difference_update(outcome.change.removed)
    record.is_undone |= outcome.succeeded


def _remember_archives(world: World, outcome: Outcome, cluster: Cluster, store: HaStore, starts: int, old_entries: Entries) -> None:
    old_files = {path: outcome.change.removed[path] for path in outcome.change.removed_user_files if path.startswith(world.storage.ha_directory)}
    archives = [path for path in outcome.records if "/archives/" in path]
    for path in archives:
        record = Record(path, outcome.user, cluster, store, starts, old_files, old_entries)
        world.undos.append(functools.partial(_undo_archive, world, record, len(archives) == 1 and not outcome.was_paused))


def _check_no_leader(world: World, outcome: Outcome, store: HaStore, cluster: Cluster) -> None:
    """For a cluster whose HA data an undo has changed. The model's JobManagers on Kubernetes write no lease."""
    if store is world.zookeeper and cluster.is_running and cluster.store is store and not outcome.was_paused:
        world.report("RESTORED under a running JobManager", cluster.name)


def _undo_archive(world: World, record: Record, is_complete: bool, rng: random.Random) -> None:
    """`is_complete`: the archive has everything that its command removed."""
    cluster, store = record.cluster, record.store
    arguments = ["undo", record.path]
    outcome = commands.run(world, rng, Actor("undo of an archive"), arguments, calls=40, dry_run=.15, user=record.user)
    if outcome.succeeded_undisturbed and is_complete and cluster.starts == record.starts and not record.is_undone and isinstance(store, FlinkHaStore):
        if store.entries(cluster.name) != record.old_entries or any(read(path) != data for path, data in record.old_files.items()):
            world.report("EXIT 0, NOT DONE: undo of an archive")
    if outcome.change.changed_stores:
        _check_no_leader(world, outcome, store, cluster)
    if outcome.change.changed_stores and cluster.starts != record.starts and not (cluster.is_running and cluster.store is store):
        world.abandoned.add((store.name, cluster.name))
        if record.is_undone:
            world.report("REVIVED by a second undo of an archive")
    record.is_undone |= outcome.succeeded


def _has_owner(world: World, store: FlinkHaStore, cluster: Cluster) -> bool:
    return world.kubernetes.has_deployment(cluster.name) if store is world.kubernetes else cluster.is_running and cluster.store is store


def _is_unowned(world: World, store: FlinkHaStore, clusters: list[Cluster], need: Need) -> bool:
    return any((need.store, need.owner) == (store.name, cluster.name) and not _has_owner(world, store, cluster) for cluster in clusters)


def clean_orphan(world: World, rng: random.Random) -> None:
    stores: list[FlinkHaStore] = [world.kubernetes, world.zookeeper]
    chosen = pick(rng, [(store, cluster) for cluster in world.clusters for store in stores if store.entries(cluster.name)])
    if not chosen:
        return
    store, cluster = chosen
    options = ["--no-rest", *([*store.options, "--standalone"] if store is world.zookeeper else [])]
    commands.run(world, rng, Actor("orphans list"), ["orphans", "list", *options], user="alice")
    daemon_steps.pass_time(world, rng, 20 * MINUTE)
    old_entries, starts = dict(store.entries(cluster.name)), cluster.starts
    actor = Actor("orphans clean", may_remove=functools.partial(_is_unowned, world, store, [cluster]))
    outcome = commands.run(world, rng, actor, ["orphans", "clean", cluster.name, *options], calls=60, dry_run=.15, user="alice", undoable=True)
    if outcome.succeeded_undisturbed and store.entries(cluster.name):
        world.fail("EXIT 0, NOT DONE: orphans clean")
    _remember_archives(world, outcome, cluster, store, starts, old_entries)


def clean_orphans(world: World, rng: random.Random) -> None:
    """`orphans clean` with several clusters or with --all, sometimes after users have deleted clusters."""
    for _ in range(flink_steps.MAX_CLUSTERS - len(world.clusters) if world.has("one-flink-ha") else 0):
        flink_steps.submit(world, rng)
        flink_steps.checkpoint(world, rng)
    stores: list[FlinkHaStore] = [world.kubernetes, world.zookeeper]
    store = pick(rng, [store for store in stores for cluster in world.clusters if store.entries(cluster.name)])
    if not store:
        return
    for cluster in world.clusters:
        if cluster.store is store and store.entries(cluster.name) and rng.random() < .8:
            flink_steps.stop_jobmanager(cluster, deleted=True)
            world.log(f"flink: the workload of {cluster.name} is deleted")
    options = ["--no-rest", *([*store.options, "--standalone"] if store is world.zookeeper else [])]
    commands.run(world, rng, Actor("orphans list"), ["orphans", "list", *options], user="alice")
    daemon_steps.pass_time(world, rng, 20 * MINUTE)
    named = rng.sample(world.clusters, rng.randint(2, len(world.clusters))) if len(world.clusters) > 1 and rng.random() < .4 else []
    selected = named or world.clusters
    age = rng.choice([0, 0, 0, 0, 0, 10 * MINUTE, 3650 * DAY])
    options += [*["--older-than", f"{age}s"] * bool(age), *["--keep-files"] * (rng.random() < .15)]
    records = [Record("", "alice", cluster, store, cluster.starts, {}, dict(store.entries(cluster.name))) for cluster in selected]
    due = [record.cluster for record in records if age < DAY or world.half_cleaned.get((store.name, record.cluster.name)) == record.old_entries]
    actor = Actor("orphans clean of several", may_remove=functools.partial(_is_unowned, world, store, due))
    arguments = ["orphans", "clean", *([cluster.name for cluster in named] or ["--all"]), *options]
    outcome = commands.run(world, rng, actor, arguments, calls=150, dry_run=.15, user="alice", undoable=True)
    if outcome.succeeded_undisturbed:
        planned = re.findall(r"^(?:default/)?(\S+) .* (?:archive and delete|finish the interrupted clean-up)$", outcome.result.output, re.MULTILINE)
        if left := [name for name in {*planned, *(cluster.name for cluster in named)} if store.entries(name)]:
            world.fail("EXIT 0, NOT DONE: orphans clean of several", left)
    batches = {os.path.basename(path).rpartition("-")[0] for path in outcome.records if re.search(r"/archives/.*-\d{6}$", path)}
    for record in records if outcome.result.fault_hit else ():
        if (entries := dict(store.entries(record.cluster.name))).keys() < record.old_entries.keys():
            world.half_cleaned[store.name, record.cluster.name] = entries
    removed = [record for record in records if record.old_entries and not store.entries(record.cluster.name)]
    world.counts[f"orphans clean of several: removed {len(removed)} cluster(s)"] += 1
    for record in removed:
        directory = f"{world.storage.ha_directory}/{record.cluster.name}/"
        record.old_files = {path: data for path, data in outcome.change.removed.items() if path.startswith(directory)}
    for batch in sorted(batches):
        is_complete = len(batches) == 1 and not outcome.was_paused
        world.undos.append(functools.partial(_undo_batch, world, batch, store, removed if is_complete else []))


def _undo_batch(world: World, batch: str, store: FlinkHaStore, removed: list[Record], rng: random.Random) -> None:
    """`removed`: clusters whose HA data the batch has completely."""
    before = {cluster: (cluster.starts, dict(store.entries(cluster.name))) for cluster in world.clusters}
    outcome = commands.run(world, rng, Actor("undo of several clusters"), ["undo", batch], calls=90, dry_run=.15, user="alice")
    changed = [cluster for cluster, (_, entries) in before.items() if store.entries(cluster.name) != entries]
    for cluster in changed:
        _check_no_leader(world, outcome, store, cluster)
        was_removed_since_its_start = any((record.cluster, record.starts) == (cluster, cluster.starts) for record in removed)
        if not was_removed_since_its_start and not (cluster.is_running and cluster.store is store):
            world.abandoned.add((store.name, cluster.name))
    for record in removed:
        is_back = store.entries(record.cluster.name) == record.old_entries and all(read(path) == data for path, data in record.old_files.items())
        if record.is_undone and record.cluster in changed and not outcome.was_paused:
            world.report("REVIVED by a second undo of several clusters", record.cluster.name)
        if outcome.succeeded_undisturbed and not (record.is_undone or record.may_be_undone) and record.cluster.starts == record.starts and not is_back:
            world.report("EXIT 0, NOT DONE: undo of several clusters", record.cluster.name)
        record.may_be_undone |= is_back
        record.is_undone |= outcome.succeeded or not outcome.dry_run and not outcome.result.fault_hit and is_back


def repair(world: World, rng: random.Random) -> None:
    cluster = pick(rng, [each for each in world.clusters if not each.is_running and each.store.jobs(each.name)])
    if not cluster:
        return
    store, starts = cluster.store, cluster.starts
    pointer = pick(rng, [pointer for job in store.jobs(cluster.name).values() for pointer in job.checkpoints if world.is_restorable(pointer)])
    if pointer and world.has("damage"):
        world.storage.remove(world.references(world.storage.path_of(pointer.uri))[0])
        world.log(f"a file of {pointer.uri} is lost")
    old_entries = dict(store.entries(cluster.name)) if isinstance(store, FlinkHaStore) else {}
    arguments = ["repair", "--in", store.location, "--cluster-id", cluster.name]
    outcome = commands.run(world, rng, Actor("repair"), arguments, calls=50, dry_run=.15, undoable=True)
    _remember_archives(world, outcome, cluster, store, starts, old_entries)


def quarantine(world: World, rng: random.Random) -> None:
    """Adopts or discards the quarantined jobs of a previous owner, or undoes the discard."""
    world.forget_expired_quarantines()
    key = pick(rng, [key for key, each in world.quarantines.items() if not each.is_deletion])
    if not key:
        return
    cluster, verb = world.quarantines[key].cluster, rng.choice(["adopt", "adopt", "discard", "undo"])
    if verb == "adopt" and (cluster.is_running or cluster.store is not world.daemon):
        return
    arguments = ["clusters", verb, *([key] if verb == "undo" else [cluster.name, key])]
    if commands.run(world, rng, Actor(f"clusters {verb}"), arguments).succeeded and verb == "adopt":
        world.abandoned.discard(("holdfast", cluster.name))
        world.quarantines.pop(key, None)
