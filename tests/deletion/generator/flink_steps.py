"""The steps of Flink: jobs are submitted, restored, checkpointed, killed, suspended and cancelled."""
from __future__ import annotations

import glob
import json
import os
import random
import re
import uuid
import zlib

from tests.deletion import flink_format
from tests.deletion.generator.world import Cluster, Job, PendingCheckpoint, Quarantine, World, complete_checkpoints, job_directory, pick
from tests.deletion.ha_store import GRAPH, FlinkHaStore, Pointer
from tests.deletion.mirror_format import is_point
from tests.deletion.storage import read
from tests.lib import recovery_files

MAX_CLUSTERS = 4
FIXED_IDS = ("0" * 32, "0" * 32, "f" * 32)
APPLICATION_ID = "a" * 32
#: This cluster runs a plugin that writes neither checkpoint objects nor submission records.
WITHOUT_OBJECTS = "c1x"
#: How far a JobManager gets with a checkpoint.
STARTED, METADATA_WRITTEN, REGISTERED, PARTLY_DISCARDED, DISCARDED, FINISHED = range(6)


def _write_state_file(world: World, rng: random.Random, directory: str) -> str:
    name = str(uuid.UUID(int=rng.getrandbits(128)))
    world.storage.write(f"{world.storage.path_of(directory)}/{name}", name.encode())
    return f"{directory}/{name}"


def _delete(world: World, path: str) -> None:
    world.storage.remove(path)
    world.imported_files.discard(path)
    world.deleted_by_flink.add(path)


def _write_record(world: World, cluster: Cluster, job_id: str) -> None:
    if cluster.name == WITHOUT_OBJECTS or not cluster.session or isinstance(cluster.store, FlinkHaStore):
        return
    prefix = f"{world.storage.ha_directory}/{cluster.name}/blob/job_{job_id}/blob_holdfast-"
    content = json.dumps({"format": 1, "restore_path": cluster.restore_paths.get(job_id, "")}).encode()
    own = f"{prefix}{world.daemon.get('/v1/status')['store_id']}-{zlib.crc32(content):08x}-"
    for path in glob.glob(own + "*"):
        _delete(world, path)
    world.storage.write(f"{own}{len(world.trace):08x}", content)


def start_jobmanager(world: World, cluster: Cluster) -> bool:
    if isinstance(cluster.store, FlinkHaStore):
        cluster.store.scale(cluster.name, 1)
    else:
        cluster.session = world.daemon.lead(cluster.name, cluster.checkpoint_directory, world.storage.uri(world.storage.ha_directory), f"owner-{cluster.owner}")
        if not cluster.session:
            return False
    cluster.is_running, cluster.is_deleted = True, False
    cluster.starts += 1
    world.abandoned |= {(store.name, cluster.name) for store in world.stores}
    world.abandoned.remove((cluster.store.name, cluster.name))
    return True


def stop_jobmanager(cluster: Cluster, deleted: bool = False) -> None:
    if isinstance(cluster.store, FlinkHaStore):
        cluster.store.scale(cluster.name, None if deleted else 0)
    elif cluster.session:
        cluster.session.close()
    cluster.is_running, cluster.is_deleted, cluster.session, cluster.jobs = False, deleted, None, {}


def _run_job(world: World, rng: random.Random, cluster: Cluster, job_id: str, retained: list[Pointer], counter: int) -> Job:
    directory = f"{cluster.checkpoint_directory}/{job_id}" if cluster.creates_subdirectory else cluster.checkpoint_directory
    job = Job(job_id, directory, retained, rng.choice([1, 1, 2]), max([counter, *(each.number + 1 for each in retained)]), [])
    if retained and (retained[-1].claimed or cluster.claim_modes.get(job_id) == "LEGACY"):
        job.shared = _shared_files(world, retained[-1].uri)
    merged = f"{directory}/shared/job_{job_id}_op_{rng.getrandbits(16)}"
    changelog = world.storage.uri(world.changelog_directory(job_id)) + "/dstl"
    job.late_directory = rng.choice(["", *[f"{directory}/taskowned", merged] * world.has("late-files"), *[changelog] * 2 * world.has("changelog")])
    job.merges_files = job.late_directory == merged
    cluster.jobs[job_id] = job
    return job


def _shared_files(world: World, checkpoint_uri: str) -> list[str]:
    return list(flink_format.referenced_files(read(world.storage.path_of(checkpoint_uri) + "/_metadata") or b"")[1:])


def _register(world: World, rng: random.Random, cluster: Cluster, job: Job, pointer: Pointer, started: float) -> list[Pointer] | None:
    """Adds a checkpoint to the HA store. Returns the subsumed checkpoints, or None if the store rejected it."""
    store, path_of = cluster.store, world.storage.path_of
    files = flink_format.referenced_files(read(path_of(pointer.uri) + "/_metadata") or b"")
    data = flink_format.completed_checkpoint(pointer.number, pointer.uri, int(started * 1000), pointer.claimed, files=files)
    if cluster.session:
        if cluster.name != WITHOUT_OBJECTS:
            name = f"checkpoint-{pointer.number}-{'0' * 12}-{cluster.starts}-{zlib.crc32(data):08x}"
            pointer.handle_file = f"{world.storage.ha_directory}/{cluster.name}/checkpoints_{job.id}/{name}"
            pointer.object = world.storage.uri(pointer.handle_file)
            pointer.state_id = files[0].rpartition("/")[2] if files else ""
            world.storage.write(pointer.handle_file, data)
        completed_ms = world.clock.now_ms() if started else 0  # a restored snapshot has no times
        numbers = cluster.session.add_checkpoint(job.id, pointer, int(started * 1000), completed_ms, job.num_retained, job.unreported_discards)
        if numbers is None:
            return None
        job.unreported_discards = []
        # The daemon can subsume more than Flink, because quarantined checkpoints count as retained.
        world.released |= {path_of(each.uri) for each in job.retained if each.number in numbers and each.claimed}
    elif isinstance(store, FlinkHaStore):
        pointer.handle_file = store.add(cluster.name, job.id, pointer.number, data, f"{rng.getrandbits(48):012x}")
        store.set_counter(cluster.name, job.id, job.counter)
    job.retained.append(pointer)
    subsumed, job.retained = job.retained[:-job.num_retained], job.retained[-job.num_retained:]
    for each in subsumed:
        if isinstance(store, FlinkHaStore):
            store.put(cluster.name, job.id, each.number, None)
        if each.claimed:
            world.released.add(path_of(each.uri))
    return subsumed


def _discard(world: World, cluster: Cluster, job: Job, pointer: Pointer, partly: bool = False) -> None:
    path_of = world.storage.path_of
    paths = []
    if pointer.claimed:
        in_use = {*map(path_of, job.shared), *cluster.legacy_files, *(path for each in job.retained for path in world.references(path_of(each.uri)))}
        paths = [path for path in world.references(path_of(pointer.uri)) if path not in in_use] + [path_of(pointer.uri) + "/_metadata"]
    for path in paths[:1] if partly else paths + ([pointer.handle_file] if pointer.handle_file else []):
        _delete(world, path)


def _choose_cluster(world: World, rng: random.Random) -> Cluster | None:
    """A session that has room for a job, a cluster without HA data, or a new cluster."""
    free = [cluster for cluster in world.clusters
            if len(cluster.jobs) == 1 or not cluster.is_running and not any(store.jobs(cluster.name) for store in world.stores)]
    if len(world.clusters) >= MAX_CLUSTERS or free and rng.random() < .4:
        cluster = pick(rng, free)
    else:
        cluster = Cluster(f"c{len(world.clusters)}x", world.has("applications") and rng.random() < .5, world.daemon)
        world.clusters.append(cluster)
    if cluster and not cluster.is_running:
        favorite = world.zookeeper if world.has("door") else world.daemon
        others = [each.store for each in world.clusters if isinstance(each.store, FlinkHaStore)] or [world.kubernetes, world.zookeeper]
        cluster.store = rng.choice([favorite, *world.stores, *others * 12 * world.has("one-flink-ha")]) if world.has("flink-ha") and not cluster.is_application else world.daemon
        directory = world.spell(rng, world.checkpoint_directory(rng.randrange(3) if world.has("directories") else 0))
        cluster.checkpoint_directory = re.sub("^(file:/*|/)", "file:/", directory.rstrip("/"))
        cluster.creates_subdirectory = not (world.has("no-subdir") and rng.random() < .4)
    return cluster


def _choose_restore(world: World, rng: random.Random, below: str) -> tuple[str | None, str]:
    """A checkpoint or savepoint that no job retains, and the claim mode."""
    in_use = world.retained_checkpoints(with_abandoned=True)
    candidates = [path for path in complete_checkpoints(world.storage.snapshot())
                  if path not in world.released and path not in in_use and world.storage.checkpoint_files(path)
                  and path.startswith(below) and (not is_point(path) or os.path.exists(path + ".json"))  # restore-advice offers no other
                  and (not world.is_paused or path in world.written_by_flink)]  # not the copy that a paused import is writing
    source = pick(rng, candidates) if rng.random() < .85 else None
    mode = rng.choice(["CLAIM", "CLAIM", "NO_CLAIM", "LEGACY"])
    if source and any(set(world.references(source)) & set(world.references(other)) for other in in_use):
        mode = "NO_CLAIM"  # two owners of one file would be the user's mistake
    return source, mode


def submit(world: World, rng: random.Random, below: str = "") -> None:
    cluster = _choose_cluster(world, rng)
    job_id = rng.choice(FIXED_IDS) if world.has("fixed-ids") and rng.random() < .8 else f"{rng.getrandbits(128):032x}"
    if not cluster or job_id in cluster.store.jobs(cluster.name) or not (cluster.is_running or start_jobmanager(world, cluster)):
        return
    source, mode = _choose_restore(world, rng, below)
    cluster.claim_modes[job_id] = mode
    blobs, graph = f"{world.storage.ha_directory}/{cluster.name}/blob", flink_format.job_graph(cluster.name)
    world.storage.write(f"{blobs}/job_{job_id}/blob_p-{rng.getrandbits(64):x}", b"a jar")
    if isinstance(cluster.store, FlinkHaStore):
        cluster.store.add(cluster.name, job_id, GRAPH, graph, f"{rng.getrandbits(48):012x}")
    elif cluster.session:
        cluster.session.call("PUT", f"/graphs/{job_id}", graph)
        cluster.restore_paths[job_id] = world.storage.uri(source) if source else ""
        _write_record(world, cluster, job_id)
        if cluster.is_application:
            cluster.session.call("PUT", f"/applications/{APPLICATION_ID}", recovery_files.application(APPLICATION_ID, b"a jar"))
            world.storage.write(f"{blobs}/application_{APPLICATION_ID}/{recovery_files.blob_name(b'a jar')}", b"a jar")
    job = _run_job(world, rng, cluster, job_id, [], 1)
    world.log(f"flink: {cluster.name} on {cluster.store.name} submits a job with the directory {job.directory}"
              + (f", from {source} ({mode})" if source else "") + (f", late files in {job.late_directory}" if job.late_directory else ""))
    if source:
        world.counts[f"mirror: jobs restored with {mode}"] += is_point(source)
        number, uri = flink_format.checkpoint_number(read(source + "/_metadata") or b""), world.storage.uri(source)
        job.counter = number + 1
        _register(world, rng, cluster, job, Pointer(number, uri, mode == "CLAIM", is_legacy=mode == "LEGACY"), 0)
        job.shared = _shared_files(world, uri) if mode != "NO_CLAIM" else []
        if source not in world.known_to_daemon and "/chk-" in source:
            world.unrecorded_claims |= {(world.storage.path_of(job.directory), each) for each in job.shared
                                        if job_directory(world.storage.path_of(each)) not in ("", job_directory(source))}
        if mode == "LEGACY":
            cluster.legacy_files.update(world.references(source))
    for _ in range(rng.choice([0, 1, 2, 2])):
        take_checkpoint(world, rng, cluster, job)


def _begin(world: World, rng: random.Random, cluster: Cluster, job: Job) -> PendingCheckpoint:
    while not job.pending:
        world.clock.advance(wall=1)  # a bucket cannot order two checkpoints with one number that were written in the same second
        number = cluster.session.reserve_checkpoint_number(job.id, job.counter) if cluster.session else job.counter
        job.counter = number + 1
        directory = f"{job.directory}/chk-{number}"
        path = world.storage.path_of(directory)
        if not (os.path.isdir(path) and os.listdir(path)):  # Flink fails a checkpoint whose directory is in use
            directories = [directory, *[f"{job.directory}/shared"] * rng.choice([1, 1, 2])]
            job.pending = PendingCheckpoint(number, [_write_state_file(world, rng, each) for each in directories], world.clock.now())
    return job.pending


def take_checkpoint(world: World, rng: random.Random, cluster: Cluster, job: Job, until: int = FINISHED) -> None:
    if world.has("aborts") and rng.random() < .25:
        world.log(f"flink: {cluster.name} checkpoint {_begin(world, rng, cluster, job).number} of {job.id}: aborted")
        job.pending = None
    pending = _begin(world, rng, cluster, job)
    stage = ("started", "_metadata written", "registered", "old files partly deleted", "old files deleted", "completed")[until]
    world.log(f"flink: {cluster.name} checkpoint {pending.number} of {job.id}: {stage}")
    if until == STARTED:
        return
    late = [uri for uri in job.late if rng.random() < .5]
    shared = [uri for uri in job.shared if rng.random() < .8] + pending.files[1:] + late
    job.pending, job.late = None, {uri: written for uri, written in job.late.items() if uri not in late}
    pointer = Pointer(pending.number, f"{job.directory}/chk-{pending.number}", True)
    path = world.storage.path_of(pointer.uri)
    world.storage.write(path + "/_metadata", flink_format.metadata(pending.number, pending.files[0], shared, job.late_directory if job.merges_files else None))
    for each in (world.released, world.pins, world.known_to_daemon):
        each.discard(path)
    world.written_by_flink[path] = job.id
    if until == METADATA_WRITTEN or (subsumed := _register(world, rng, cluster, job, pointer, pending.started)) is None:
        return
    if cluster.session and not cluster.was_imported and not any((os.path.dirname(path), uri) in world.unrecorded_claims for uri in shared):
        world.known_to_daemon.add(path)
    job.shared = shared
    if job.late_directory and not job.late:
        job.late[_write_state_file(world, rng, job.late_directory)] = world.clock.now()
    for old in subsumed if until > REGISTERED else ():
        _discard(world, cluster, job, old, partly=until == PARTLY_DISCARDED)
    if until == FINISHED:
        job.unreported_discards += [old.number for old in subsumed]  # the plugin reports them with its next commit


def begin_checkpoint(world: World, rng: random.Random) -> None:
    if running := pick(rng, world.running_jobs()):
        take_checkpoint(world, rng, *running, until=STARTED)


def checkpoint(world: World, rng: random.Random) -> None:
    if running := pick(rng, world.running_jobs()):
        take_checkpoint(world, rng, *running)


def crash(world: World, rng: random.Random) -> None:
    if running := pick(rng, world.running_jobs()):
        take_checkpoint(world, rng, *running, until=rng.randrange(FINISHED))
        world.log(f"flink: {running[0].name} is killed")
        stop_jobmanager(running[0])
        if rng.random() < .6:
            _recover(world, rng, running[0])


def suspend(world: World, rng: random.Random) -> None:
    if running := pick(rng, world.running_jobs()):
        stop_jobmanager(running[0], deleted=rng.random() < .4)
        world.log(f"flink: {running[0].name} is {'deleted without a cancellation' if running[0].is_deleted else 'suspended'}")


def start(world: World, rng: random.Random) -> None:
    if cluster := pick(rng, [cluster for cluster in world.clusters if not cluster.is_running]):
        _recover(world, rng, cluster)


def _recover(world: World, rng: random.Random, cluster: Cluster) -> None:
    stores = [store for store in world.stores if (store.name, cluster.name) not in world.abandoned
              and any(job.has_graph for job in store.jobs(cluster.name).values())]
    if not stores:
        return
    store = cluster.store if cluster.store in stores and rng.random() < .9 else rng.choice(stores)
    jobs = store.jobs(cluster.name)
    if not all(world.is_restorable(pointer) for job in jobs.values() for pointer in job.checkpoints):
        return
    cluster.store = store
    cluster.owner += store is world.daemon and cluster.is_deleted and world.has("owners")
    if not start_jobmanager(world, cluster):
        return
    if cluster.session and cluster.session.quarantine:
        checkpoints = {job_id: [world.storage.path_of(pointer.uri) for pointer in job.checkpoints] for job_id, job in jobs.items()}
        world.quarantines[cluster.session.quarantine] = Quarantine(cluster, checkpoints)
        world.log(f"flink: {cluster.name} is created by another owner, and its jobs are quarantined")
        stop_jobmanager(cluster)
        return
    world.log(f"flink: {cluster.name} starts on {store.name}")
    for job_id, stored in jobs.items():
        if not stored.has_graph:
            continue
        _write_record(world, cluster, job_id)
        job = _run_job(world, rng, cluster, job_id, list(stored.checkpoints), stored.counter)
        if job.retained and (restored := job.retained[0]).is_restore_path:
            job.retained = []
            _register(world, rng, cluster, job, Pointer(restored.number, restored.uri, restored.claimed), 0)
        for pointer in stored.discards if rng.random() < .5 else ():
            if world.storage.path_of(pointer.uri) in world.released:
                _discard(world, cluster, job, pointer)
            job.unreported_discards.append(pointer.number)


def cancel(world: World, rng: random.Random) -> None:
    if running := pick(rng, world.running_jobs()):
        cancel_job(world, *running, retain=rng.random() < .8, may_delete_cluster=rng.random() < .3)


def cancel_job(world: World, cluster: Cluster, job: Job, retain: bool, may_delete_cluster: bool) -> None:
    world.log(f"flink: {cluster.name} cancels {job.id}" + (", and retains its checkpoints" if retain else ""))
    store, stored = cluster.store, cluster.store.jobs(cluster.name)
    retained, job.retained, job.shared = job.retained, [], []
    for pointer in retained:
        if pointer.claimed and not retain:
            world.released.add(world.storage.path_of(pointer.uri))
        _discard(world, cluster, job, Pointer(pointer.number, pointer.uri, pointer.claimed and not retain, pointer.handle_file))
    if not any(each.cluster is cluster and job.id in each.checkpoints for each in world.quarantines.values()):
        for path in glob.glob(f"{world.storage.ha_directory}/{cluster.name}/blob/job_{job.id}/*"):
            _delete(world, path)
    if job.id in stored and (graph_file := stored[job.id].graph_file):
        _delete(world, graph_file)
    del cluster.jobs[job.id]
    deletes_cluster = may_delete_cluster and not cluster.jobs and len(stored) <= 1
    if cluster.session:
        cluster.session.end_job(job.id, deletes_cluster)
    elif isinstance(store, FlinkHaStore):
        store.put(cluster.name, job.id, GRAPH, None)
        store.drop(cluster.name, "" if deletes_cluster else job.id)
    if not cluster.jobs:
        stop_jobmanager(cluster, deletes_cluster and store is not world.daemon)


def savepoint(world: World, rng: random.Random) -> None:
    if running := pick(rng, world.running_jobs()):
        cluster, job = running
        directory = f"{world.storage.root}/savepoints/savepoint-{job.id[:6]}-{job.counter:012x}"
        if not os.path.exists(directory):
            private, shared = (_write_state_file(world, rng, world.storage.uri(directory)) for _ in range(2))
            world.storage.write(directory + "/_metadata", flink_format.metadata(job.counter, private, [shared]))
            world.log(f"flink: {cluster.name} takes {directory}")
        job.counter += 1
