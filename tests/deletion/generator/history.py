"""Draws a history from a seed, and shrinks it.

A history is a set of features and a list of steps. Each step has its own seed, and does nothing where it does not apply. Any subsequence
of a history is therefore a history too.
"""
from __future__ import annotations

import random
from collections.abc import Callable, Collection
from typing import NamedTuple

#: Feature -> probability.
FEATURES = {
    "bucket": .3,  # Flink's storage is S3
    "hdfs": .15,  # Flink's storage is HDFS
    "replicas": .08,  # two replicas of the daemon, whose leader is killed or paused
    "third-replica": .3,
    "fixed-ids": .5,  # jobs reuse two job IDs
    "directories": .6,  # clusters have different checkpoint directories
    "no-subdir": .15,  # execution.checkpointing.create-subdir: false
    "flink-ha": .6,  # clusters also use Kubernetes HA and ZooKeeper HA
    "one-flink-ha": .05,  # most clusters use the same one of them
    "owners": .3,  # a deleted cluster is created again by another owner, which quarantines its jobs
    "applications": .15,  # clusters have an application with its own JAR
    "late-files": .4,  # materializations and merged files, which only a later checkpoint references
    "aborts": .4,  # checkpoints are aborted, and Flink fails to delete their files
    "changelog": .2,  # state changelog files in a directory of their own
    "spellings": .4,  # file://, symbolic links, s3a://, trailing slashes
    "other-host": .2,  # commands run where the storage has another mount point
    "clean": .5,  # gc.policy: clean
    "periodic": .25,  # the daemon's periodic sweeps become due
    "door": .2,  # the daemon's ZooKeeper-compatible endpoint is the ZooKeeper
    "orphan-policy": .1,  # orphans.policy: clean or quarantine
    "daemon-kills": .3,  # the daemon is killed while it deletes
    "kills": .5,  # commands are killed, or one of their system calls fails
    "pauses": .4,  # commands are paused while other steps run
    "migrate": .6,  # export and import
    "rewrite": .5,  # import --rewrite
    "two-users": .25,  # commands have different state directories
    "delete-any": .1,  # checkpoints delete is also given checkpoints that a job retains
    "unlisted": .3,  # gc run --unlisted
    "ha-directory": .4,  # gc run --ha-folder
    "few-sources": .15,  # gc run --ha-folder names one HA source of three
    "old-backup": .2,  # an outdated backup is restored
    "retire": .3,  # clusters delete and jobs delete
    "retention": .35,  # usage, and gc run for all jobs below a directory
    "daemon-retention": .15,  # retention.directories
    "mirror": .55,  # checkpoints mirror, and jobs that are restored from the mirror
    "damage": .2,  # a state file is lost before a repair
    "tree-by-api": .6,  # with "door", commands use --zookeeper daemon
    "daemon-mirror": .3,  # with "mirror", mirror.target
    "forgets": .5,  # the administrator omits HA sources, and cron runs commands without the daemon's address
    "deep-directory": .15,  # one checkpoint directory is two levels further down
    "retire-files": .15,  # with "retire", clusters delete --with-files
    "prune": .3,  # with "retention", prune replaces gc run
}
#: Step -> weight.
STEPS = {"submit": 8, "checkpoint": 12, "begin_checkpoint": 2, "crash": 4, "start": 5, "suspend": 5, "cancel": 5, "savepoint": 1,
         "wait": 4, "gc": 7, "daemon_sweep": 4, "delete": 2, "pin": 2, "undo": 7, "purge": 2, "gc_ha_directory": 3, "migrate": 7, "clean_orphan": 2,
         "clean_orphans": 2, "repair": 1, "quarantine": 2, "metadata_store": 2, "inspect": 1, "copy": 2, "failover": 8, "retire": 8,
         "retention": 6, "usage": 2, "mirror": 5, "restore_from_mirror": 3}
#: (features that are enabled, steps that are frequent)
THEMES = [("", ""), ("directories", "submit cancel checkpoint gc"), ("migrate flink-ha", "migrate undo start cancel clean_orphan clean_orphans"),
          ("migrate rewrite", "migrate undo start checkpoint cancel"), ("", "crash delete pin purge undo gc"),
          ("owners ha-directory", "suspend start quarantine gc_ha_directory"), ("clean periodic directories", "submit cancel crash daemon_sweep"),
          ("clean door aborts", "checkpoint daemon_sweep"), ("one-flink-ha", "submit clean_orphans undo"),
          ("retention directories", "submit cancel savepoint retention"), ("mirror flink-ha", "mirror restore_from_mirror checkpoint")]
#: The features that are pointless without another one.
_IMPLIED = {"one-flink-ha": "flink-ha", "door": "flink-ha", "orphan-policy": "flink-ha", "daemon-retention": "clean"}
#: The steps that occur only with a feature.
_REQUIRED = {"failover": "replicas", "retire": "retire", "retention": "retention", "usage": "retention", "mirror": "mirror", "restore_from_mirror": "mirror"}
#: The features that have their own random numbers, so that they do not change the steps of a recorded seed.
_DRAWN_APART = {"tree-by-api", "daemon-mirror", "forgets", "deep-directory", "retire-files", "prune"}
#: The features that replace another one.
_EXCLUDED = {"hdfs": "bucket", "replicas": "door"}


class History(NamedTuple):
    features: frozenset[str]
    steps: tuple[tuple[str, int], ...]


def draw(seed: int, enabled: Collection[str] = (), disabled: Collection[str] = ()) -> History:
    rng, late = random.Random(seed), random.Random(f"{seed} apart")
    theme_features, frequent = (words.split() for words in rng.choice(THEMES))
    features = {name for name, probability in FEATURES.items() if (late if name in _DRAWN_APART else rng).random() < probability} | {*theme_features, *enabled}
    features |= {_IMPLIED[name] for name in features & _IMPLIED.keys()}
    features -= set(disabled)
    if "mirror" not in features:
        features.discard("daemon-mirror")
    for first, second in _EXCLUDED.items():
        if {first, second} <= features:
            features.remove(first if second in enabled else second)
    weights = [weight * rng.choice([.5, 1, 2]) * (4 if name in frequent else 1) * (name not in _REQUIRED or _REQUIRED[name] in features)
               for name, weight in STEPS.items()]
    steps = ["submit", "checkpoint", *rng.choices(list(STEPS), weights, k=rng.randint(15, 40)), "collect_all"]
    return History(frozenset(features), tuple((step, rng.getrandbits(32)) for step in steps))


def shrink(history: History, fails: Callable[[History], bool]) -> History:
    """Removes steps, and then features, while the history still fails."""
    size = max(1, len(history.steps) // 4)
    while True:
        length = len(history.steps)
        for start in range(length - size, -1, -size):
            if fails(shorter := history._replace(steps=history.steps[:start] + history.steps[start + size:])):
                history = shorter
        if size == 1 and len(history.steps) == length:
            break
        size = max(1, size // 2)
    for feature in sorted(history.features):
        if fails(simpler := history._replace(features=history.features - {feature})):
            history = simpler
    return history
