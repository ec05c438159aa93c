"""Plays random histories of Flink clusters and an administrator against holdfast and holdfastd. Exits with 1 if there is a finding."""
from __future__ import annotations

import argparse
import contextlib
import ctypes
import json
import multiprocessing
import os
import re
import resource
import secrets
import signal
import sys
import time
import traceback
from collections import Counter
from multiprocessing.connection import Connection, wait
from typing import NamedTuple

from tests.deletion.generator import history, oracle
from tests.deletion.generator.play import play
from tests.deletion.sandbox import Sandbox
from tests.lib import junit


class Played(NamedTuple):
    seed: int
    findings: dict[str, str]  # kind -> the trace up to it
    counts: Counter[str]


def feature_list(text: str) -> list[str]:
    if unknown := [name for name in text.split(",") if name not in history.FEATURES]:
        raise argparse.ArgumentTypeError(f"unknown feature {unknown[0]}; the features are {', '.join(history.FEATURES)}")
    return text.split(",")


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./test deletion-histories", description=__doc__)
    parser.add_argument("--seeds", type=positive, default=100, metavar="N", help="the number of histories; default 100")
    parser.add_argument("--from", dest="first", type=int, default=secrets.randbelow(10**9), metavar="N", help="the first seed; default: a random one")
    parser.add_argument("--jobs", type=positive, default=len(os.sched_getaffinity(0)), metavar="N", help="parallel histories; default: one for each CPU")
    parser.add_argument("--with", dest="enabled", type=feature_list, default=[], metavar="FEATURE,...", help="enable these features in every history")
    parser.add_argument("--without", dest="disabled", type=feature_list, default=[], metavar="FEATURE,...", help="disable these features")
    parser.add_argument("--only", default="", metavar="REGEX", help="report only the kinds of finding that match")
    parser.add_argument("--shrink", action="store_true", help="shrink the first history of each kind of finding before printing it")
    parser.add_argument("--trace", action="store_true", help="print every history")
    parser.add_argument("--json", metavar="FILE", help="write the findings and counts to FILE, also after SIGTERM")
    return parser.parse_args()


def play_seeds(args: argparse.Namespace, index: int, results: Connection, stop: ctypes.c_bool) -> None:
    """A worker process. It shares one CPU with its programs, because they take turns and a wake-up of another CPU is expensive."""
    cpus = sorted(os.sched_getaffinity(0))
    if args.jobs % len(cpus) == 0:
        os.sched_setaffinity(0, {cpus[index % len(cpus)]})
    sandbox = Sandbox(forks=True)
    try:
        for seed in range(args.first + index, args.first + args.seeds, args.jobs):
            drawn = history.draw(seed, args.enabled, args.disabled)
            try:
                world = play(sandbox, drawn)
            except Exception as error:
                if stop.value:
                    break
                results.send(Played(seed, {f"ERROR in the sandbox: {type(error).__name__}": traceback.format_exc()}, Counter()))
                with contextlib.suppress(Exception):
                    sandbox.close()
                sandbox = Sandbox(forks=True)
                continue
            if stop.value:  # a signal to the process group also ends the programs, which is no finding
                break
            if args.trace:
                print(sandbox.abbreviate("\n  ".join([f"seed {seed}, features {' '.join(sorted(drawn.features))}", *world.trace])), flush=True)
            traces = {kind: sandbox.abbreviate("\n  ".join(world.trace[:length])) for kind, length in world.findings.items() if re.search(args.only, kind)}
            results.send(Played(seed, traces, world.counts))
    finally:
        sandbox.close()


def play_all(args: argparse.Namespace, stop: ctypes.c_bool) -> list[Played]:
    workers, pipes, played = [], [], []
    for index in range(min(args.jobs, args.seeds)):
        receiver, sender = multiprocessing.Pipe(duplex=False)
        workers.append(multiprocessing.Process(target=play_seeds, args=(args, index, sender, stop), daemon=True))
        workers[-1].start()
        sender.close()
        pipes.append(receiver)
    while pipes:
        ready = wait(pipes)
        for pipe in [each for each in pipes if each in ready]:
            try:
                played.append(pipe.recv())
            except EOFError:
                pipes.remove(pipe)
                continue
            for kind in played[-1].findings:
                print(f"seed {played[-1].seed}: {kind}", flush=True)
            if len(played) % 500 == 0:
                print(f"{len(played)} histories, {sum(bool(each.findings) for each in played)} with findings", flush=True)
    for worker in workers:
        worker.join()
    return sorted(played, key=lambda each: each.seed)


def shrunk_trace(args: argparse.Namespace, seed: int, kind: str) -> str | None:
    """None if the finding does not recur."""
    sandbox, traces = Sandbox(forks=True), []

    def fails(candidate: history.History) -> bool:
        world = play(sandbox, candidate)
        if kind in world.findings:
            traces.append(sandbox.abbreviate("\n  ".join([f"features: {' '.join(sorted(candidate.features))}", *world.trace[:world.findings[kind]]])))
        return kind in world.findings

    try:
        if fails(drawn := history.draw(seed, args.enabled, args.disabled)):
            history.shrink(drawn, fails)
    finally:
        sandbox.close()
    return traces[-1] if traces else None


def main() -> int:
    args = parse_arguments()
    stop = multiprocessing.RawValue(ctypes.c_bool)  # the workers inherit the handler
    signal.signal(signal.SIGTERM, lambda *_: setattr(stop, "value", True))
    print(f"seeds {args.first} to {args.first + args.seeds - 1}", flush=True)
    started = time.monotonic()
    played = play_all(args, stop)
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds, cpu_seconds = time.monotonic() - started, usage.ru_utime + usage.ru_stime
    findings = {}
    for kind in sorted({kind for each in played for kind in each.findings}):
        affected = [each for each in played if kind in each.findings]
        first = affected[0]
        trace = args.shrink and not stop.value and first.counts and shrunk_trace(args, first.seed, kind) or first.findings[kind]
        findings[kind] = {"seeds": [each.seed for each in affected], "trace": trace}
        print(f"\n{kind}, seed {first.seed}\n  {trace}", flush=True)
    print()
    for kind, finding in findings.items():
        print(f"{len(finding['seeds']):6}  {kind}  (seeds {', '.join(map(str, finding['seeds'][:5]))})")
    counts = sum((each.counts for each in played), Counter[str]())
    print(f"{len(played)} histories, {counts['steps']} steps, {counts['commands']} commands, {seconds:.0f} s, {cpu_seconds:.1f} s of CPU")
    print(f"{counts[oracle.RELEASED]} {oracle.RELEASED}, {counts[oracle.RESIDUAL]} {oracle.RESIDUAL}")
    if stop.value:
        print(f"Stopped by SIGTERM after {len(played)} of {args.seeds} histories.")
    if args.json:
        with open(args.json, "w", encoding="utf-8") as file:
            json.dump({"from": args.first, "requested": args.seeds, "histories": len(played), "stopped_early": stop.value,
                       "seconds": seconds, "cpu_seconds": cpu_seconds,
                       "counts": dict(sorted(counts.items())), "findings": findings}, file, indent=2)
    if stop.value:
        return 128 + signal.SIGTERM
    results, by_seed = junit.Results("deletion-histories"), {each.seed: each for each in played}
    for seed in range(args.first, args.first + args.seeds):
        problems = list(by_seed[seed].findings) if seed in by_seed else ["not played, because its worker failed"]
        results.add(f"seed {seed}", not problems, "; ".join(problems))
    return int(results.finish())


if __name__ == "__main__":
    sys.exit(main())
