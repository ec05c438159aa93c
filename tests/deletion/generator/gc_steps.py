"""The administrator's steps on files: gc run, checkpoints delete, pins, undo and purge. Options such as --ended are only given when true."""
from __future__ import annotations

import functools
import glob
import os
import random
import re
from dataclasses import dataclass

from tests.deletion import flink_format
from tests.deletion.clock import DAY, MINUTE
from tests.deletion.daemon import cluster_path
from tests.deletion.generator import commands, daemon_steps, flink_steps, oracle
from tests.deletion.generator.commands import Outcome
from tests.deletion.generator.oracle import Actor, Change, Need
from tests.deletion.generator.world import Quarantine, World, complete_checkpoints, is_of_copy, is_user_file, job_directory, pick
from tests.deletion.ha_store import FlinkHaStore, HaStore
from tests.deletion.storage import read
from tests.lib import messages


@dataclass
class GcRun:
    id: str
    user: str
    target: tuple[str, str]  # the option that names the directory, and its path
    files: dict[str, bytes]  # those that are in the trash, by their original path
    is_undone: bool = False


def source_options(stores: list[HaStore]) -> list[str]:
    """Names these HA sources. --apply permits deletions for clusters on Flink's own HA."""
    return [word for store in stores for word in store.options] + ["--apply"] * any(isinstance(store, FlinkHaStore) for store in stores)


def _named_sources(world: World, rng: random.Random) -> list[HaStore]:
    """The external HA sources that the administrator names. The daemon is named by HOLDFAST_ENDPOINT."""
    stores: list[HaStore] = [world.kubernetes, world.zookeeper] if world.has("flink-ha") or world.has("forgets") else []
    return [store for store in stores if not (world.has("forgets") and rng.random() < .6)]


def _choose_user(world: World, rng: random.Random, sources: list[HaStore]) -> str:
    """--zookeeper daemon requires the daemon's address."""
    return commands.choose_user(world, rng, may_be_cron=not (world.has("tree-by-api") and world.zookeeper in sources))


def _changelog_options(world: World, rng: random.Random, directory: str, other_host: bool) -> list[str]:
    changelog = world.changelog_directory(os.path.basename(directory))
    if not any(path.startswith(changelog + "/") for path in world.storage.snapshot()):
        return []
    world.swept_with_changelog.add(os.path.dirname(directory))
    # Another authority may be another HDFS, and the command refuses a changelog directory there.
    return ["--changelog-folder", world.storage.uri(changelog) if world.has("hdfs") else commands.location(world, rng, changelog, other_host)]


def gc(world: World, rng: random.Random) -> None:
    files = world.storage.snapshot()
    lenders = world.job_directories(path for checkpoint in complete_checkpoints(files) for path in world.references(checkpoint, files)
                                    if job_directory(path) != job_directory(checkpoint))
    directory = pick(rng, world.job_directories(files) + lenders * 4)
    if not directory:
        return
    if not world.is_paused and rng.random() < .5:
        daemon_steps.age_files(world, rng)
    job_id, other_host = os.path.basename(directory), commands.on_other_host(world, rng)
    holders = [(store, cluster) for store, cluster, stored_id, _ in world.stored_jobs() if stored_id == job_id]
    ended = [(world.daemon, cluster) for cluster in world.clusters if world.daemon.get_stored(f"{cluster_path(cluster.name)}/jobs/{job_id}").get("state") == "ended"]
    holder = pick(rng, [*holders, *ended]) if rng.random() < .7 else None
    sources = _named_sources(world, rng)
    if holder and holder[0] is not world.daemon and holder[0] not in sources:
        sources.append(holder[0])
    actor, user = Actor("gc run CLUSTER JOB" if holder else "gc run --job-folder"), "" if holder else _choose_user(world, rng, sources)
    on_daemon = bool(holder and holder[0] is world.daemon)
    arguments = ["gc", "run", *([holder[1].name, job_id] if holder else []), *source_options(sources),
                 *_changelog_options(world, rng, directory, other_host)]
    registered = holder and on_daemon and world.daemon.get_stored(cluster_path(holder[1].name)).get("checkpoint_dir")
    if not (registered and world.storage.path_of(registered) == os.path.dirname(directory) and not other_host and rng.random() < .7):
        arguments += ["--job-folder", commands.location(world, rng, directory, other_host)]
    if not holders and not world.has("pauses") and rng.random() < .5:
        arguments.append("--ended")
    if holder and world.has("unlisted") and rng.random() < .5:
        arguments.append("--unlisted")
        actor.name += " --unlisted"
        # The oracle protects a checkpoint that a named source retains under another kind of need.
        actor.may_remove = lambda need: need.kind == oracle.COMPLETE and job_directory(need.target) == directory
    permanent = rng.random() < .2
    arguments += ["--delete"] * permanent
    outcome = commands.run(world, rng, actor, arguments, calls=30, dry_run=.15, user=user, other_host=other_host, undoable=True)
    note_run(world, outcome, ("--job-folder", directory), permanent)
    if outcome.succeeded_undisturbed and rng.random() < .3:
        again = commands.run(world, rng, actor, arguments, user=outcome.user, other_host=other_host, undoable=True)
        if again.change.removed_user_files:
            world.report(f"NOT CONVERGED: {actor.name}", again.change.removed_user_files[:3])
        note_run(world, again, ("--job-folder", directory), permanent)


def _remember_run(world: World, run_id: str, user: str, target: tuple[str, str], change: Change) -> GcRun:
    """Files in the trash are recognized by name and content, so that the model does not depend on the layout of the trash."""
    trash = {(os.path.basename(path), data) for path, data in world.storage.snapshot().items() if f"/.holdfast/trash/{run_id}/" in path}
    run = GcRun(run_id, user, target, {path: change.removed[path] for path in change.removed_user_files if (os.path.basename(path), change.removed[path]) in trash})
    world.undos.append(functools.partial(_undo, world, run))
    return run


def note_run(world: World, outcome: Outcome, target: tuple[str, str], permanent: bool = False) -> None:
    removed = outcome.change.removed_user_files
    world.released |= {os.path.dirname(path) for path in removed if "/chk-" in path and not world.storage.checkpoint_files(os.path.dirname(path))}
    world.trashed_imports = world.trashed_imports.difference(removed) | world.imported_files.intersection(removed)
    world.imported_files.difference_update(removed)
    if permanent:
        return
    runs = [_remember_run(world, os.path.basename(record), outcome.user, target, outcome.change) for record in outcome.records]
    if not outcome.was_paused and (missing := [path for path in removed if not any(path in run.files for run in runs)]):
        world.fail("NOT IN THE TRASH", missing[:3])


def daemon_sweep(world: World, rng: random.Random) -> None:
    for run_id, change in daemon_steps.sweep(world, rng):
        for directory in world.job_directories(change.removed):
            _remember_run(world, run_id, "daemon", ("--job-folder", directory), change)


def _undo(world: World, run: GcRun, rng: random.Random) -> None:
    other_host = commands.on_other_host(world, rng)
    arguments = ["undo", run.id]
    if other_host or run.user == "daemon" or rng.random() < .5:
        arguments += [run.target[0], commands.location(world, rng, run.target[1], other_host)]
    outcome = commands.run(world, rng, Actor("undo of gc run"), arguments, calls=15, dry_run=.15, user=run.user, other_host=other_host)
    if outcome.succeeded_undisturbed and not run.is_undone:
        if missing := [path for path, data in run.files.items() if read(path) != data]:
            world.report("EXIT 0, NOT DONE: undo of gc run", missing[:3])
        elif broken := [path for path in complete_checkpoints(run.files) if path in world.intact_when_deleted and not world.storage.checkpoint_files(path)]:
            world.report("EXIT 0, NOT DONE: undo restores a checkpoint without its shared files", broken[:3])
    run.files = {path: data for path, data in run.files.items() if path not in outcome.change.added}
    world.imported_files |= world.trashed_imports & outcome.change.added
    run.is_undone |= outcome.succeeded


def undo(world: World, rng: random.Random) -> None:
    while world.daemon_retentions:
        run_id, change = world.daemon_retentions.pop(0)
        _remember_run(world, run_id, "daemon", ("--folder", world.storage.root), change)
    if world.undos:
        (world.undos[-1] if rng.random() < .4 else rng.choice(world.undos))(rng)


def delete(world: World, rng: random.Random) -> None:
    retained = set() if world.has("delete-any") else world.retained_checkpoints()
    checkpoint = pick(rng, [path for path in complete_checkpoints(world.storage.snapshot()) if job_directory(path) and path not in retained])
    if not checkpoint:
        return
    sources, other_host = _named_sources(world, rng), commands.on_other_host(world, rng)
    named = {"holdfast", *(store.name for store in sources)}
    # The argument releases the checkpoint, but does not override a named source or a pin.
    actor = Actor("checkpoints delete", lambda need: need.target == checkpoint and (need.kind == oracle.COMPLETE or need.kind == oracle.RETAINED and need.store not in named))
    arguments = ["checkpoints", "delete", commands.location(world, rng, checkpoint, other_host), *source_options(sources)]
    was_released = checkpoint in world.released
    # A copy that still references its original ends with that original.
    was_intact = world.storage.checkpoint_files(checkpoint) and any(path.startswith(checkpoint + "/") for path in world.references(checkpoint))
    world.released.add(checkpoint)  # no job is restored from it during a pause
    outcome = commands.run(world, rng, actor, arguments, calls=20, dry_run=.15, other_host=other_host, undoable=True)
    # During a pause, Flink may have subsumed it.
    if not was_released and not outcome.was_paused and not any(path.startswith(checkpoint + "/") for path in outcome.change.removed):
        world.released.discard(checkpoint)
    if was_intact and not was_released and checkpoint + "/_metadata" in outcome.change.removed:
        world.intact_when_deleted.add(checkpoint)
    if outcome.succeeded_undisturbed and os.path.exists(checkpoint + "/_metadata"):
        world.report("EXIT 0, NOT DONE: checkpoints delete", checkpoint)
    note_run(world, outcome, ("--job-folder", job_directory(checkpoint)))


def pin(world: World, rng: random.Random) -> None:
    intact = [path for path in complete_checkpoints(world.storage.snapshot()) if job_directory(path) and world.storage.checkpoint_files(path)]
    checkpoint = pick(rng, [path for path in intact if path in world.released] * 3 + intact)
    if not checkpoint:
        return
    verb, other_host = "unpin" if checkpoint in world.pins else "pin", commands.on_other_host(world, rng)
    world.pins.discard(checkpoint)
    arguments = ["checkpoints", verb, commands.location(world, rng, checkpoint, other_host)]
    if verb == "pin":
        arguments += [*world.kubernetes.options, *world.zookeeper.options]
    outcome = commands.run(world, rng, Actor(f"checkpoints {verb}"), arguments, dry_run=.1, other_host=other_host)
    if verb == "pin" and (outcome.succeeded or messages.PIN_IS_UNCERTAIN in outcome.result.output):
        world.pins.add(checkpoint)
        if messages.PIN_HOLDS in outcome.result.output and any(
                set(world.references(checkpoint)) & set(world.references(world.storage.path_of(pointer.uri)))
                for *_, job in world.stored_jobs() for pointer in job.checkpoints if pointer.uri):
            world.report("EXIT 0, NOT DONE: a job can delete the pinned checkpoint", checkpoint)
    elif verb == "pin" and "Flink ignores pins" in outcome.result.output and not world.is_paused:
        world.log("an older version sets the pin")
        world.storage.pin(checkpoint)
        world.pins.add(checkpoint)


def copy(world: World, rng: random.Random) -> None:
    """From then on, the oracle protects the copy as it protects any complete checkpoint, and jobs may be restored from it."""
    files = world.storage.snapshot()
    source = pick(rng, [path for path in complete_checkpoints(files) if world.storage.checkpoint_files(path)])
    if not source:
        return
    number, name = flink_format.checkpoint_number(files[source + "/_metadata"]), f"{rng.getrandbits(128):032x}"
    target = f"{world.storage.root}/" + rng.choice([f"copies/copy-{name[:6]}", f"cp0/{name}/chk-{number}"])
    state = [files[path] for path in world.references(source)]
    arguments = ["checkpoints", "copy", *(world.storage.uri(path) if world.has("hdfs") else world.spell(rng, path) for path in (source, target))]
    outcome = commands.run(world, rng, Actor("checkpoints copy"), arguments, calls=30, dry_run=.1)
    if outcome.dry_run:
        return
    if (outcome.result.code != 0 or "cannot delete" in outcome.result.output) and not outcome.was_paused:
        outcome = commands.run(world, rng, Actor("checkpoints copy, resumed"), arguments)
        if not outcome.succeeded:
            world.report("NOT CONVERGED: checkpoints copy", outcome.result.summary)
    change, copied = outcome.change, world.storage.snapshot(target)
    if foreign := [path for path in (*change.added, *change.removed, *change.replaced) if not path.startswith(target + "/")]:
        world.report("CHANGED by checkpoints copy", foreign[:3])
    if outcome.succeeded_undisturbed and ([copied.get(path) for path in world.references(target)] != state
                                          or copied.keys() - {target + "/_copy"} != {target + "/_metadata", *world.references(target)}):
        world.report("EXIT 0, NOT DONE: checkpoints copy", target)
    if not outcome.succeeded and target + "/_metadata" not in copied:
        world.log(f"the administrator deletes {target}")
        for path in copied:
            world.storage.remove(path)


def _wanted_from_trash(world: World) -> set[str]:
    """The files in a trash that a complete checkpoint references, or that a job lacks for its newest checkpoint. A purge that has begun cannot be stopped."""
    files = world.storage.snapshot()
    trashed = [(path, f"{match[1]}/{match[3]}") for path in files if (match := re.fullmatch(r"(.*?)/\.holdfast/trash/([^/]+)/(.*)", path))
               and f"{match[1]}/.holdfast/plans/{match[2]}/purging" not in files and "/changelog/" not in path]
    wanted = {path for checkpoint in complete_checkpoints(files) if trashed for path in world.references(checkpoint, files)}
    for *_, job in world.stored_jobs() if trashed else ():
        if job.checkpoints and (uri := job.checkpoints[-1].uri):
            checkpoint = world.storage.path_of(uri)
            is_newest = not any(job_directory(each) == job_directory(checkpoint) for each in complete_checkpoints(files))
            wanted |= {*world.references(checkpoint, files), *[checkpoint + "/_metadata"] * is_newest}
    return {path for path, original in trashed if original in wanted and original not in files}


def _purge(world: World, rng: random.Random, directory: str, user: str = "", ended_store: str = "") -> Outcome:
    """With a user, the purge runs without faults."""
    other_host = not user and commands.on_other_host(world, rng)
    arguments = ["gc", "purge", "--folder", commands.location(world, rng, directory, other_host), "--older-than", "1s"]
    arguments += [word for store in (world.stores[1:] if user else _named_sources(world, rng)) for word in store.options]
    arguments += ["--ended-store", ended_store] if ended_store else []
    wanted = _wanted_from_trash(world)
    outcome = commands.run(world, rng, Actor("gc purge"), arguments, calls=0 if user else 15, dry_run=0 if user else .4, user=user, other_host=other_host)
    if outcome.change.removed_user_files:
        world.fail("LOST by gc purge: a file outside the trash", outcome.change.removed_user_files[:3])
    world.counts["purges of a trash that has a needed file"] += bool(wanted)
    if not outcome.was_paused and (lost := sorted(wanted & outcome.change.removed.keys())):
        world.fail("LOST by gc purge: a file that a job needs from the trash", lost[:3])
    return outcome


def _directories_with_trash(world: World) -> list[str]:
    """The trash of a changelog directory is purged through the checkpoint directory, which has the plan."""
    found = {path.partition("/.holdfast/trash/")[0] for path in world.storage.snapshot() if "/.holdfast/trash/" in path}
    changelog = world.storage.root + "/changelog"
    return sorted(found - {changelog} | world.swept_with_changelog if changelog in found else found)


def _purge_after_a_mistake(world: World, rng: random.Random) -> None:
    """The administrator deletes a checkpoint without naming the HA service that retains it, names that service in the purge, and undoes the run."""
    retained = [world.storage.path_of(job.checkpoints[-1].uri) for store, cluster, _, job in world.stored_jobs()
                if store is not world.daemon and not cluster.is_running and job.checkpoints and job.checkpoints[-1].uri]
    checkpoint = pick(rng, [path for path in retained if job_directory(path) and world.storage.checkpoint_files(path)])
    if not checkpoint:
        return
    actor = Actor("checkpoints delete by mistake", may_remove=lambda need: need.target == checkpoint)
    outcome = commands.run(world, rng, actor, ["checkpoints", "delete", checkpoint, "--ended"], user="alice")
    sources = [*world.kubernetes.options, *world.zookeeper.options]
    for run in outcome.result.undo_ids:
        world.counts["purges of a trash that has a needed file"] += 1
        commands.run(world, rng, Actor("gc purge"), ["gc", "purge", run, *sources], user="alice")
        commands.run(world, rng, Actor("undo of gc run"), ["undo", run], user="alice")
        if lost := [path for path in outcome.change.removed_user_files if read(path) != outcome.change.removed[path]]:
            world.fail("LOST by gc purge: a retained checkpoint", lost[:3])


def _purge_without_the_borrower(world: World, rng: random.Random) -> None:
    """The administrator sweeps a lender without the daemon and purges, both on a host that lacks the borrower's storage, and undoes the run."""
    files, retained = world.storage.snapshot(), world.retained_checkpoints()
    loans = [(checkpoint, path) for checkpoint in complete_checkpoints(files)
             if checkpoint in world.known_to_daemon and checkpoint not in retained and job_directory(checkpoint)
             for path in world.references(checkpoint, files) if path in files and job_directory(path) and "/changelog/" not in path
             and os.path.dirname(job_directory(path)) != os.path.dirname(job_directory(checkpoint))]
    if not loans or world.is_paused:
        return
    checkpoint, borrowed = rng.choice(loans)
    daemon_steps.pass_time(world, rng, 2 * DAY)
    if not os.path.exists(checkpoint + "/_metadata"):
        return
    before = dict(world.storage.snapshot())
    with world.storage.hidden(os.path.dirname(job_directory(checkpoint))):
        result = world.sandbox.run(["gc", "run", "--job-folder", job_directory(borrowed), "--unclaimed", *world.sandbox.uninformed])
        world.log(f"alice, without the storage of {checkpoint}: holdfast gc run {job_directory(borrowed)} --unclaimed  -> {result.summary}")
        for run in result.undo_ids if not os.path.exists(borrowed) else ():
            world.counts["purges without the borrower's storage"] += 1
            world.log(f"alice, without that storage: holdfast gc purge {run}  -> {world.sandbox.run(['gc', 'purge', run]).summary}")
    for run in result.undo_ids:
        commands.run(world, rng, Actor("undo of gc run"), ["undo", run], user="alice")
        if lost := [path for path, data in before.items() if is_user_file(path) and read(path) != data]:
            world.fail("LOST by gc purge: a file of a borrower that is not mounted", lost[:3])


def purge(world: World, rng: random.Random) -> None:
    if not world.storage.is_remote:  # in a bucket, the undo would change the age of the checkpoint
        _purge_after_a_mistake(world, rng)
        _purge_without_the_borrower(world, rng)
    if directory := pick(rng, _directories_with_trash(world)):
        daemon_steps.pass_time(world, rng, 10 * MINUTE)
        _purge(world, rng, directory)


def gc_ha_directory(world: World, rng: random.Random) -> None:
    if not world.has("ha-directory") or not glob.glob(world.storage.ha_directory + "/*"):
        return
    if rng.random() < .7:
        daemon_steps.age_files(world, rng)
    sources = [rng.choice(world.stores)] if world.has("few-sources") and rng.random() < .6 else world.stores
    actor = Actor("gc run --ha-folder")
    arguments = ["gc", "run", "--ha-folder", world.spell(rng, world.storage.ha_directory), *source_options(sources)]
    note_run(world, commands.run(world, rng, actor, arguments, calls=40, dry_run=.15, undoable=True), ("--ha-folder", world.storage.ha_directory))


def inspect(world: World, rng: random.Random) -> None:
    """Read-only commands change nothing."""
    if checkpoint := pick(rng, [path for path in complete_checkpoints(world.storage.snapshot()) if job_directory(path)]):
        directory = world.spell(rng, job_directory(checkpoint))
        arguments = rng.choice([["gc", "plan", "--job-folder", directory], ["gc", "status", "--job-folder", directory], ["undo"],
                                ["checkpoints", "verify", world.spell(rng, checkpoint)],
                                ["checkpoints", "list", "--folder", world.spell(rng, os.path.dirname(job_directory(checkpoint)))]])
        if commands.run(world, rng, Actor("a read-only command"), arguments).change:
            world.report("CHANGED by a read-only command", arguments[:2])


def _end_all_jobs(world: World) -> None:
    """Running jobs are cancelled with their checkpoints retained. The HA data of stopped clusters is dropped."""
    for cluster, job in world.running_jobs():
        flink_steps.cancel_job(world, cluster, job, retain=True, may_delete_cluster=False)
    world.log("all remaining HA data is dropped")
    for cluster in world.clusters:
        for store in (world.kubernetes, world.zookeeper):
            store.scale(cluster.name, None)
            store.drop(cluster.name)
        cluster.store = world.daemon
        stored = {job_id: [world.storage.path_of(pointer.uri) for pointer in job.checkpoints] for job_id, job in world.daemon.jobs(cluster.name).items()}
        jobs = list(stored)
        if cluster.was_imported or cluster.has_interrupted_import:  # an import can have stored only the checkpoint counter, which keeps the job's JARs
            jobs += [each["id"] for each in world.daemon.get_stored(cluster_path(cluster.name) + "/jobs").get("jobs", [])
                     if each["state"] == "no graph" and each["id"] not in jobs]
        if jobs and flink_steps.start_jobmanager(world, cluster) and cluster.session:
            if cluster.session.quarantine:  # an undo has restored the jobs of an earlier owner
                world.quarantines[cluster.session.quarantine] = Quarantine(cluster, stored)
            for job_id in jobs:
                cluster.session.end_job(job_id, delete_cluster=False)
            flink_steps.stop_jobmanager(cluster)


def _garbage(world: World) -> list[str]:
    """The files in job directories that no complete checkpoint references. A copy of a directory counts as the original does.

    No sweep deletes the files/ directory and the label that `checkpoints copy` writes, or merged files whose directory a checkpoint elsewhere references.
    """
    def tail(path: str) -> str:
        return path[len(job_directory(path)) - 32:]

    files = world.storage.snapshot()
    referenced = {tail(path) for checkpoint in complete_checkpoints(files) for path in (checkpoint + "/_metadata", *world.references(checkpoint, files))}
    merged = {(tail(path), job_directory(checkpoint)) for checkpoint in complete_checkpoints(files)
              for path in map(world.storage.path_of, flink_format.uris(files[checkpoint + "/_metadata"])) if job_directory(path)}
    return [path for path in sorted(files) if is_user_file(path) and job_directory(path) and tail(path) not in referenced and not is_of_copy(path)
            and not any(directory == tail(os.path.dirname(path)) and home != job_directory(path) for directory, home in merged)]


def _kept_ha_directories(world: World) -> set[str]:
    """Only quarantined jobs and applications still have HA data. Their IDs keep JARs in the directory of every cluster, and their entries keep objects."""
    kept = {f"{kind}_{job_id}" for each in world.quarantines.values() for job_id in each.checkpoints for kind in ("job", "checkpoints")}
    if any(cluster.is_application and world.daemon.get_stored(cluster_path(cluster.name)) for cluster in world.clusters):
        kept.add(f"application_{flink_steps.APPLICATION_ID}")
    return kept


def _trash_has_kept_jar(world: World, directory: str) -> bool:
    """A cluster that reuses an ID after the JAR was moved to the trash holds that trash."""
    return any(path.split("/")[-2] in _kept_ha_directories(world) for path in world.storage.snapshot(f"{directory}/.holdfast/trash"))


def _trash_is_referenced(world: World, directory: str) -> bool:
    """A file that a complete checkpoint references is no garbage. A run can move it if no source leads to that checkpoint, and a later claim can."""
    if directory in world.swept_with_changelog and _trash_is_referenced(world, f"{world.storage.root}/changelog"):
        return True
    files, trash = world.storage.snapshot(), f"{directory}/.holdfast/trash/"
    referenced = {path for checkpoint in complete_checkpoints(files) for path in world.references(checkpoint, files)}
    return any(f"{directory}/{path.removeprefix(trash).partition('/')[2]}" in referenced for path in files if path.startswith(trash))


def _collect_ha_directory(world: World, rng: random.Random) -> None:
    # A discard keeps its object. It remains if its checkpoint is pinned, or if its grace period has begun only after the last step.
    kept = _kept_ha_directories(world)
    of_discards = {os.path.basename(each["object"]) for each in world.daemon.get("/v1/roots")["roots"]}

    def garbage() -> list[str]:
        return sorted(path for path in world.storage.snapshot(world.storage.ha_directory) if is_user_file(path) and path.split("/")[-2] not in kept
                      and os.path.basename(path) not in of_discards)

    def is_record_of_lost_store(need: Need) -> bool:
        """--ended-store declares that the store from before a restore is out of use."""
        return "/blob_holdfast-" in need.target and f"/blob_holdfast-{world.daemon.get('/v1/status')['store_id']}-" not in need.target

    if garbage():
        arguments = ["gc", "run", "--ha-folder", world.storage.uri(world.storage.ha_directory), "--sole", "--delete", *source_options(world.stores)]
        lost = {found[1] for path in world.storage.snapshot(world.storage.ha_directory) if (found := re.search("/blob_holdfast-([0-9a-f]{32})", path))} - {world.daemon.get("/v1/status")["store_id"]}
        for options in [["--ended-store", each] for each in sorted(lost)] + [[]]:
            outcome = commands.run(world, rng, Actor("gc run --ha-folder", may_remove=is_record_of_lost_store if options else lambda need: False), arguments + options)
            world.counts["files removed from storageDir at the end"] += len(outcome.change.removed_user_files)
        if remaining := garbage():
            world.report("GARBAGE remains in high-availability.storageDir", remaining[:3])


def _recreate_deleted_directory(world: World, output: str) -> bool:
    """Follows the advice for a job whose deleted directory cannot be told from one that is not mounted. False: there is none."""
    found = re.search(rf"(\S+) is not mounted here.*{messages.CREATE_EMPTY_DIRECTORY}", output)
    if not found or os.path.exists(directory := world.storage.path_of(found[1])):
        return False
    world.log(f"the administrator creates {directory}")
    os.makedirs(directory)
    return True


def _delete_note_of_replaced_store(world: World, output: str) -> bool:
    """Follows the advice for the note of an ended job, but only if the note names a store that `holdfast restore` has replaced."""
    current = world.daemon.get("/v1/status")["store_id"].encode()
    for path, data in world.storage.snapshot().items():
        if "/.holdfast/borrowers/" in path and os.path.basename(path) in output and data.startswith(b"holdfast ") and data.split(b" ")[1] not in (b"", current):
            world.log(f"the administrator deletes {path}")
            os.remove(path)
            return True
    return False


def _follow_advice(world: World, output: str) -> bool:
    return _recreate_deleted_directory(world, output) or ("/borrowers/" in output and _delete_note_of_replaced_store(world, output))


def _is_outside_the_search(world: World, directory: str, checkpoint: str) -> bool:
    roots = [os.path.dirname(os.path.dirname(directory)), *(each for each in world.recorded_roots if directory.startswith(each + "/"))]
    return not world.storage.is_remote and not any(checkpoint.startswith(root + "/") for root in roots)


def _is_beyond_the_search(world: World, directory: str, need: Need) -> bool:
    """--unclaimed releases the files of a directory without checkpoints, unless the search of the manual finds their claimant."""
    return need.kind == oracle.COMPLETE and not complete_checkpoints(world.storage.snapshot(directory)) and _is_outside_the_search(world, directory, need.target)


def _has_distant_claimant(world: World, directory: str) -> bool:
    """Whether the directory has a checkpoint, and lends files to one outside the search."""
    files = world.storage.snapshot()
    return bool(complete_checkpoints(world.storage.snapshot(directory))) and any(
        _is_outside_the_search(world, directory, checkpoint) and directory in map(job_directory, world.references(checkpoint, files))
        for checkpoint in complete_checkpoints(files))


def collect_all(world: World, rng: random.Random) -> None:
    """The last step: all jobs end, the trash is emptied, and every directory with garbage is swept. No garbage may remain."""
    _end_all_jobs(world)
    daemon_steps.pass_time(world, rng, 30 * DAY)
    world.clock.advance(wall=MINUTE)  # ages what the daemon has just moved to the trash
    world.forget_expired_quarantines()
    _collect_ha_directory(world, rng)  # HA files that no source explains keep their jobs
    for user in ("alice", "bob", "daemon"):  # the plans for a bucket are in each user's state directory
        for directory in _directories_with_trash(world):
            while _follow_advice(world, output := _purge(world, rng, directory, user).result.output):
                pass
            current = world.daemon.get("/v1/status")["store_id"]
            for replaced in sorted(set(re.findall("`holdfast gc purge` with --ended-store ([0-9a-f]{32})", output)) - {current}):
                _purge(world, rng, directory, user, replaced)
    if directories := [each for each in _directories_with_trash(world) if not _trash_has_kept_jar(world, each) and not _trash_is_referenced(world, each)]:
        world.report("GARBAGE remains in the trash after gc purge", directories)
    quarantined = {job_id for each in world.quarantines.values() for job_id in each.checkpoints}
    garbage_ids = {os.path.basename(job_directory(path)) for path in _garbage(world)} - quarantined
    swept = set()
    for directory in world.job_directories(world.storage.snapshot()):
        if os.path.basename(directory) in garbage_ids:
            actor = Actor("gc run --unclaimed", functools.partial(_is_beyond_the_search, world, directory))
            options = _changelog_options(world, rng, directory, other_host=False)
            arguments = ["gc", "run", "--job-folder", world.storage.uri(directory), "--ended", "--unclaimed", "--delete", *source_options(world.stores[1:]), *options]
            if _has_distant_claimant(world, directory):  # --unclaimed would be false, so the default must keep the files, and the rest requires the root
                commands.run(world, rng, Actor("gc run --ended"), [word for word in arguments if word != "--unclaimed"])
                arguments += ["--storage", world.storage.root]
            while _follow_advice(world, commands.run(world, rng, actor, arguments).result.output):
                os.makedirs(directory, exist_ok=True)  # the first run may have removed it, and left files in the changelog
            swept |= {directory, world.changelog_directory(os.path.basename(directory))}
    if garbage := [path for path in _garbage(world) if job_directory(path) in swept]:
        world.report("GARBAGE remains after gc run", garbage[:3])
