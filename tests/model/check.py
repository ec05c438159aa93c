"""Checks the models of docs/model with spin: the rules hold, every deliberate defect is found.

  python3 -m tests.model.check                bounded, complete searches
  python3 -m tests.model.check --since COMMIT with HF_STRIDE, a sample of the searches of models that are unchanged since COMMIT: what CI runs
  python3 -m tests.model.check --large        the larger ones (minutes, up to 6 GB)
  python3 -m tests.model.check --only TEXT    those whose line contains TEXT
  python3 -m tests.model.check --again        also those whose search was complete before, with the same model and the same checker
  python3 -m tests.model.check --json FILE    writes the figures;  --table  prints them all (docs/model/README.md has an excerpt)
"""

import argparse
import concurrent.futures
import functools
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.lib import seeds
from tests.lib.junit import Results
from tests.lib.marks import Marks
from tests.lint import changed

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
MODELS = os.path.join(ROOT, "docs", "model")

#: A complete search of the same model ends in the same way, so it is made once for each model, settings and checker.
SEARCHED = Marks("model")

# HOLDS: no error in a search that saw every state. BROKEN: an assertion fails, which with REACH shows that a path is possible.
HOLDS, BROKEN = "holds", "broken"

# model, settings, what is expected, what it shows
CHECKS = [
    ("log", "", HOLDS, "2 replicas, 3 epochs of 3 slots"),
    ("log", "EPOCHS=4", HOLDS, "4 epochs"),
    ("log", "EPOCHS=4 KEEP=2", HOLDS, "truncation up to the second newest snapshot, as implemented"),
    ("log", "LATE_DELETE=1", HOLDS, "deletes are delayed arbitrarily"),
    ("log", "DEPTH=1 SLOTS=4 APPENDS=3 KEEP=2", HOLDS, "one record in flight, as implemented; longer epochs"),
    ("log", "REPLICAS=3 SLOTS=2 DEPTH=1 APPENDS=1 LOOK=0", HOLDS, "3 replicas; no hole check, which allows more behaviours"),
    ("log", "DEPTH=1", HOLDS, "no false hole in a store that loses nothing"),
    ("log", "DEPTH=1 LATE_DELETE=1", HOLDS, "no false hole with delayed deletes"),
    ("log", "DEPTH=1 LOSS=1", HOLDS, "a lost object stops takeovers; restoring it recovers all writes"),
    ("log", "DEPTH=1 LOSS=1 SLOTS=2 EPOCHS=4", HOLDS, "a lost object, with more epoch boundaries"),
    ("log", "READS=0 SEALS_STAY=0", BROKEN, "truncation deletes seals: an acknowledged write is lost"),
    ("log", "READS=0 SEALS_STAY=0 KEEP=2 SLOTS=4 APPENDS=3", BROKEN, "deleted seals, with truncation as implemented"),
    ("log", "READS=0 RECHECK=0", BROKEN, "no snapshot recheck: a truncated slot is mistaken for the end"),
    ("log", "READS=0 RECHECK=0 KEEP=2 SLOTS=4 APPENDS=3", BROKEN, "no snapshot recheck, with truncation as implemented"),
    ("log", "READS=0 RECHECK=2 REPLICAS=3 EPOCHS=4 SLOTS=2 DEPTH=1", BROKEN,
     "the candidate checks only its own seal: a phantom epoch"),
    ("log", "READS=0 IN_ORDER=0", BROKEN, "writes are acknowledged out of order"),
    ("log", "READS=0 FROZEN=0", BROKEN, "a retry sends different bytes"),
    ("log", "READS=0 RESOLVE=0", BROKEN, "an existing object is mistaken for the leader's own write"),
    ("log", "READS=2", BROKEN, "a proof reads a slot that was already sent: a stale read"),
    ("log", "READS=3", BROKEN, "a proof ignores unconfirmed puts: a stale read"),
    ("log", "READS=0 DEPTH=1 LOSS=1 LOOK=0", BROKEN, "no hole check: records after a hole are lost"),
    ("log", "READS=0 DEPTH=1 LOOK=2", BROKEN, "the slot is not reread: a growing log is mistaken for a hole"),
    ("log", "READS=0 DEPTH=1 LOOK=4", BROKEN, "no snapshot recheck: a truncated slot is mistaken for a hole"),
    ("log", "READS=0 DEPTH=1 LOOK=3 REPLICAS=3 SLOTS=2 APPENDS=1", BROKEN,
     "first slots count as evidence: a stale seal causes a false hole"),
    ("log", "READS=0 LOOK=1", BROKEN, "two records in flight can arrive out of order: a false hole"),
    ("settle", "", HOLDS, "a directory store with power loss"),
    ("settle", "SETTLE=0", BROKEN, "a takeover serves records before they are durable"),
    ("settle", "SETTLE=2", BROKEN, "flush only after the seal: an epoch follows a lost seal"),
    ("settle", "FLUSH=0", BROKEN, "a write is acknowledged before the directory flush"),
    ("settle", "POISON=0", BROKEN, "the process continues after a failed directory flush"),
    ("lease", "", HOLDS, "sessions across a leader change, with proof by log or lease"),
    ("lease", "PROOF=0", BROKEN, "sessions are renewed without proof"),
    ("lease", "FROM_SEND=0", BROKEN, "the JobManager measures its session from the response"),
    ("lease", "LEASE_FROM_SEND=0", BROKEN, "the replica measures its lease from the response"),
    ("lease", "GRACE=2", BROKEN, "the new leader waits less than a session timeout"),
    ("lease", "TRUE_LEASE=0", BROKEN, "known limit: a wrong election or crash verdict allows two leading JobManagers"),
    ("payload", "", HOLDS, "a deletion is a transaction"),
    ("payload", "FRESH=0", HOLDS, "payload names are reused"),
    ("payload", "TOMBSTONE=0", BROKEN, "check, then delete: a referenced payload is missing"),
    ("single-sequence", "REPLICAS=2", BROKEN, "the rejected design"),
    ("single-sequence", "FENCES_STAY=1", BROKEN, "with permanent fences only"),
    ("single-sequence", "RECHECK=1", BROKEN, "with the snapshot recheck only"),
    ("single-sequence", "FENCES_STAY=1 RECHECK=1 REPLICAS=2", HOLDS, "with both fixes"),
    ("failsafe", "RECORDS=3", HOLDS, "2 leaders, 3 records, 2 new checkpoints"),
    ("failsafe", "LEADERS=3 IDS=2", HOLDS, "3 leaders, 2 records, 1 new checkpoint"),
    ("failsafe", "BACKUP=1 IDS=2", HOLDS, "the daemon is restored from a backup"),
    ("failsafe", "MARK_FIRST=0 ONLY=NEWEST", BROKEN, "a successor lists before it writes its marker"),
    ("failsafe", "CHECK_LAST=0 ONLY=SINGLE", BROKEN, "a leader checks for markers before it writes"),
    ("failsafe", "MARKERS_STAY=0 ONLY=SINGLE", BROKEN, "the cleanup of an ended job deletes the markers"),
    ("failsafe", "ARMED=0 ONLY=ENDED", BROKEN, "a successor with the option off ignores the records"),
    ("failsafe", "CLOSE=0 LEADERS=3 RECORDS=1 IDS=2 ONLY=LINEAGE", BROKEN, "the third leader adopts a late record of the first"),
    ("failsafe", "RESERVE=0 ONLY=UNIQUE", BROKEN, "a leader counts beyond its block without a record"),
    ("failsafe", "RESERVE=2 ONLY=UNIQUE", BROKEN, "the daemon's counter ignores the reservations in records"),
    ("failsafe", "RESULT=0 ONLY=ENDED", BROKEN, "a cancellation is confirmed without a record"),
    ("failsafe", "KEEP=0 ONLY=LISTED", BROKEN, "the checkpoint of an unanswered commit is subsumed"),
    ("failsafe", "KEEP=2 ONLY=LISTED", BROKEN, "the response to a later request releases that checkpoint"),
    ("failsafe", "IN_DOUBT=0 ONLY=INTACT", BROKEN, "a leader that finds a marker deletes its checkpoint"),
    ("failsafe", "IN_DOUBT=2 ONLY=INTACT", BROKEN, "the daemon's refusal deletes a checkpoint that has a record"),
    ("failsafe", "DELETE_LAST=0 ONLY=NEWEST", BROKEN, "a record is deleted before the marker check of the next"),
    ("failsafe", "DELETE_LAST=2 ONLY=NEWEST", BROKEN, "records are deleted before the report is acknowledged"),
    ("failsafe", "DELETE_LAST=3 LEADERS=3 RECORDS=1 IDS=2 ONLY=NEWEST", BROKEN, "records are deleted before the adoption is acknowledged"),
    ("failsafe", "FRESH=0 ONLY=NEWEST", BROKEN, "a late attempt truncates the record of its retry"),
    ("failsafe", "PARTIAL=0 ONLY=NEWEST", BROKEN, "a partial record hides the complete one before it"),
    ("failsafe", "PARTIAL=2 ONLY=NEWEST", BROKEN, "a read error is mistaken for a partial record"),
    ("failsafe", "REJOIN=0 LEADERS=3 RECORDS=1 IDS=2 ONLY=SINGLE", BROKEN, "an expired leader continues after its successor has expired too"),
    ("failsafe", "CLEAR=0 ONLY=NEWEST", BROKEN, "a leader that stops clears the flag before its report"),
    ("failsafe", "SWEEP=0 ONLY=INTACT", BROKEN, "a sweep deletes a checkpoint that only a record references"),
    ("failsafe", "BACKUP=1 IDS=2 FORGET=0 ONLY=SINGLE", BROKEN, "a replaced leader continues because the backup shows its adoption"),
    ("failsafe", "BACKUP=1 IDS=2 RECORDS=1 FORGET=2 ONLY=SINGLE", BROKEN, "the backup is older than the flag, so no marker is written"),
    ("failsafe", "BACKUP=1 IDS=2 RECORDS=1 TOKENS_GROW=0 ONLY=SINGLE", BROKEN, "assumption: a restore does not repeat fencing tokens"),
    ("failsafe", "CONSISTENT=0 ONLY=SINGLE", BROKEN, "assumption: a listing shows every completed write"),
    ("failsafe", "REACH=RETURN IDS=4", BROKEN, "reachable: checkpoints beyond the block, an expired session, a normal commit"),
    ("failsafe", "REACH=OVERTAKEN", BROKEN, "reachable: a commit is applied after a newer record"),
    ("failsafe", "REACH=ADOPTED RECORDS=3", BROKEN, "reachable: adoption despite a partial record and a concurrent deletion"),
    ("failsafe", "REACH=CANCELLED", BROKEN, "reachable: a successor with the option off adopts a cancellation"),
    ("failsafe", "REACH=IGNORED LEADERS=3 RECORDS=1", BROKEN, "reachable: the third leader ignores a late record"),
    ("failsafe", "REACH=RESTORED BACKUP=1", BROKEN, "reachable: a record replaces the backup's deleted checkpoint"),
    ("failsafe-lease", "", HOLDS, "a leader without a session, and two successors"),
    ("failsafe-lease", "FROM_SEND=0", BROKEN, "the leader measures its lease from the response"),
    ("failsafe-lease", "FROM_ACK=0", BROKEN, "a successor measures its wait from the request"),
    ("failsafe-lease", "PROOF=0", BROKEN, "the death of the second leader skips the wait for the first"),
    ("failsafe-lease", "WAIT_FIRST=0", BROKEN, "the second leader commits its adoption before it waits, and dies"),
    ("failsafe-lease", "PROMISE=0", BROKEN, "a lost node keeps leading because it reaches the storage"),
    ("failsafe-lease", "WITHDRAW=0", BROKEN, "the successor of a lost node ignores its withdrawal"),
    ("failsafe-lease", "REACH=OUTLASTED", BROKEN, "reachable: a leader continues without its standby"),
    ("failsafe-lease", "REACH=WAITED", BROKEN, "reachable: a takeover from a leader that has extended its lease"),
    ("failsafe-lease", "REACH=IMMEDIATE", BROKEN, "reachable: no wait after a proven death"),
]

# --large.
LARGE = [
    ("log", "REPLICAS=3 SLOTS=2 DEPTH=1 LOOK=0", HOLDS, "3 replicas, 2 appends each; no hole check"),
    ("log", "REPLICAS=3 SLOTS=2 DEPTH=1 APPENDS=1", HOLDS, "3 replicas: no false hole"),
    ("log", "REPLICAS=3 SLOTS=2 DEPTH=1 APPENDS=1 LOSS=1", HOLDS, "3 replicas, a lost object"),
    ("log", "SLOTS=4 APPENDS=3 KEEP=2", HOLDS, "longer epochs, truncation as implemented"),
    ("log", "SLOTS=4 APPENDS=3 LATE_DELETE=1 DEPTH=1", HOLDS, "longer epochs, delayed deletes"),
    ("log", "EPOCHS=4 ATTEMPTS=3", HOLDS, "3 takeovers per replica"),
    ("log", "REPLICAS=3 EPOCHS=4 SLOTS=2 DEPTH=1 APPENDS=1 KEEP=2", HOLDS, "3 replicas, 4 epochs, truncation as implemented"),
    ("settle", "LIVES=5 EPOCHS=6 SLOTS=5 APPENDS=3", HOLDS, "five consecutive processes"),
    ("lease", "END=11 RENEWALS=3", HOLDS, "more time and more renewals"),
    ("single-sequence", "FENCES_STAY=1 RECHECK=1", HOLDS, "the rejected design with both fixes, 3 replicas"),
    ("failsafe", "RECORDS=3 IDS=4", HOLDS, "2 leaders, 3 records, 3 new checkpoints"),
    ("failsafe", "LEADERS=3", HOLDS, "3 leaders, 2 records, 2 new checkpoints"),
    ("failsafe", "BACKUP=1", HOLDS, "a restore, 2 leaders, 2 new checkpoints"),
    ("failsafe", "BACKUP=1 LEADERS=3 IDS=2", HOLDS, "a restore, 3 leaders"),
]

#: The searches of these models in CHECKS take less time than an optimizing compilation, and need no large hash table.
SHORT = {"failsafe", "failsafe-lease"}

MEMORY_MB, LARGE_MEMORY_MB = 1800, 6000
TIMEOUT_S, LARGE_TIMEOUT_S = 240, 3600
DEPTH_MAX = 100000


class Outcome:
    def __init__(self, check):
        self.model, self.settings, self.expected, self.shows = check
        self.ok, self.verdict, self.states, self.depth, self.seconds, self.megabytes = False, "", 0, 0, 0.0, 0.0

        self.is_old = False

    def line(self):
        return (f"{('known' if self.is_old else 'ok') if self.ok else 'FAILED':7}{self.model:16} {self.settings or '-':52} {self.verdict:34}"
                f"{self.states:>12} states {self.depth:>4} deep {self.seconds:7.1f} s {self.megabytes:7.0f} MB")


def run(command, folder, timeout):
    return subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          stdin=subprocess.DEVNULL, text=True, errors="replace", timeout=timeout)


def judge(outcome, text):
    """What the checker said; anything but a complete search or a failed assertion is not a result."""
    found = re.search(r"depth reached (\d+), errors: (\d+)", text)
    states = re.search(r"^\s*(\d+) states, stored", text, re.M)
    memory = re.search(r"([\d.]+)\s+total actual memory usage", text)
    if not found or not states:
        outcome.verdict = "no result"
        return
    outcome.depth, errors, outcome.states = int(found[1]), int(found[2]), int(states[1])
    outcome.megabytes = float(memory[1]) if memory else 0.0
    violated = re.search(r"^pan:\d+: assertion violated", text, re.M)
    limit = re.search(r"max search depth too small|reached -DMEMLIM bound|out of memory|Search not completed", text)
    if errors and violated:
        outcome.verdict = "an assertion fails"
        outcome.ok = outcome.expected == BROKEN
    elif limit:
        outcome.verdict = f"not complete: {limit[0]}"
    elif errors:
        outcome.verdict = "another error than an assertion"
    elif outcome.depth >= DEPTH_MAX - 1:
        outcome.verdict = "not complete: depth"
    else:
        outcome.verdict = "complete, no error"
        outcome.ok = outcome.expected == HOLDS


@functools.cache
def checker():
    """The checker's version, and the rules by which its output is judged."""
    return run(["spin", "-V"], ROOT, TIMEOUT_S).stdout.encode() + Path(__file__).read_bytes()


def check(row, large, again):
    """A search, unless its outcome is known."""
    name = Marks.name(checker(), (Path(MODELS) / f"{row[0]}.pml").read_bytes(), repr((row, large)).encode())
    known = None if again else SEARCHED.get(name)
    outcome = Outcome(row)
    if known:
        vars(outcome).update(json.loads(known), is_old=True)
        return outcome
    search(outcome, large)
    if outcome.ok:
        SEARCHED.put(name, json.dumps(vars(outcome)))
    return outcome


def search(outcome, large):
    settings = ["-D" + item for item in outcome.settings.split()]
    memory = LARGE_MEMORY_MB if large else MEMORY_MB
    is_short = outcome.model in SHORT and not large
    with tempfile.TemporaryDirectory(prefix="holdfast-model-") as folder:
        # The large ones keep a hash of each state instead of the state (hash compaction).
        steps = [["spin", *settings, "-a", os.path.join(MODELS, outcome.model + ".pml")],
                 ["gcc", "-O0" if is_short else "-O2", "-w", "-DSAFETY", f"-DMEMLIM={memory}", *(["-DHC4"] if large else []),
                  "-o", "pan", "pan.c"],
                 ["./pan", f"-m{DEPTH_MAX}", "-E", *(["-w20"] if is_short else [])]]
        start = time.monotonic()
        try:
            for step in steps:
                start = time.monotonic()
                done = run(step, folder, LARGE_TIMEOUT_S if large else TIMEOUT_S)
                if step[0] != "./pan" and (done.returncode != 0 or re.search(r"^spin: .*[Ee]rror", done.stdout, re.M)):
                    outcome.verdict = f"{step[0]} failed"
                    print(done.stdout)
                    return
            judge(outcome, done.stdout)
        except subprocess.TimeoutExpired:
            outcome.verdict = "no end in time"
        outcome.seconds = time.monotonic() - start


def affected(rows, revision):
    """All searches of the models that have changed since the revision, and a sample of the others."""
    changes, sample = changed.changed_since(ROOT, revision), seeds.sample(rows)
    return [row for row in rows if changes is None or f"docs/model/{row[0]}.pml" in changes or row in sample]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--large", action="store_true")
    parser.add_argument("--only", default="")
    parser.add_argument("--again", action="store_true")
    parser.add_argument("--since")
    parser.add_argument("--json")
    parser.add_argument("--table", action="store_true")
    arguments = parser.parse_args()
    rows = [row for row in (LARGE if arguments.large else CHECKS) if arguments.only in " ".join(row)]
    rows = affected(rows, arguments.since) if arguments.since else rows
    outcomes, results = [], Results("model")
    SEARCHED.forget_old()
    with concurrent.futures.ThreadPoolExecutor(1 if arguments.large else 2) as pool:
        for outcome in pool.map(lambda row: check(row, arguments.large, arguments.again), rows):
            outcomes.append(outcome)
            results.add(f"{outcome.model} {outcome.settings}".strip(), outcome.ok, outcome.verdict)
            print(outcome.line(), flush=True)
    if arguments.json:
        with open(arguments.json, "w") as file:
            json.dump([vars(outcome) for outcome in outcomes], file, indent=1)
    if arguments.table:
        for o in outcomes:
            print(f"| {o.model} | {o.settings or 'defaults'} | {o.shows} | {o.verdict} | {o.states:,} | {o.seconds:.1f} |")
    print(f"{sum(o.states for o in outcomes)} states in {sum(o.seconds for o in outcomes):.0f} s of search")
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
