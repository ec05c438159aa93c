"""Runs every fuzzer: python3 -m tests.fuzz.run --build DIR [--effort N | --seconds N] [--jobs N] [NAME ...]

With --effort, each fuzzer runs a fixed number of mutations of its seed inputs, from the default seed, whatever ran before.
With --seconds, it explores: it starts from DIR/corpus and the cache, and a run of a minute or more saves a minimal corpus in the cache.
A failing input is saved in DIR/crashes. Repeat it with DIR/tests/fuzz/fuzz_NAME FILE.
"""

import argparse
import concurrent.futures
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.fuzz import seeds
from tests.lib.junit import Results
from tests.lib.paths import CACHE
from tests.lib.seeds import default as default_seed

INPUT_BYTES_MAX = 4096
RUNS_MIN = 100  # fewer means that the fuzzer did not work
LEARNED = CACHE / "fuzz"
LEARNS_S = 60
#: Inputs for each unit of --effort, which is roughly a CPU second.
RUNS = 25000
SLOW_RUNS = {"access": 10000, "metadata": 8000, "znode": 6000, "evidence": 5000, "java": 2500, "config": 2000, "http": 300, "rpc": 250}


def keep(program, name, *corpora):
    """The fewest inputs that reach what all of these do, in place of what was kept before."""
    LEARNED.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=LEARNED, prefix=f".{name}-") as scratch:
        fewest = Path(scratch, "fewest")
        fewest.mkdir()
        done = subprocess.run([program, "-merge=1", f"-max_len={INPUT_BYTES_MAX}", fewest, *corpora], capture_output=True, check=False)
        if done.returncode == 0 and any(fewest.iterdir()):
            shutil.rmtree(LEARNED / name, ignore_errors=True)
            fewest.rename(LEARNED / name)


def fuzz(name, build, seconds, effort):
    """(problem or None, what happened)"""
    corpus = os.path.join(build, "mutated" if effort else "corpus", name)
    first = os.path.join(build, "seeds", name)
    crashes = os.path.join(build, "crashes", name)
    learned = str(LEARNED / name)
    for folder in (corpus, first) if effort else ():
        shutil.rmtree(folder, ignore_errors=True)
    for folder in (corpus, first, crashes, learned):
        os.makedirs(folder, exist_ok=True)
    for number, data in enumerate(seeds.SEEDS[name]):
        with open(os.path.join(first, str(number)), "wb") as file:
            file.write(data)
    program = os.path.join(build, "tests/fuzz/fuzz_" + name)
    amount = ([f"-runs={effort * SLOW_RUNS.get(name, RUNS)}", f"-seed={default_seed() + 1}", "-reload=0"] if effort  # seed 0 means a random one
              else [f"-max_total_time={seconds}"])
    command = [program, *amount,
               f"-max_len={INPUT_BYTES_MAX}", "-timeout=60", "-rss_limit_mb=2048", "-print_final_stats=1",
               f"-artifact_prefix={crashes}/", corpus, first, *([] if effort else [learned])]
    try:
        done = subprocess.run(command, capture_output=True, text=True, errors="replace",
                              timeout=(30 * effort if effort else 3 * seconds) + 120, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error), ""
    ran = re.search(r"number_of_executed_units: (\d+)", done.stderr)
    runs = int(ran.group(1)) if ran else 0
    covered = re.findall(r"cov: (\d+)", done.stderr)
    if done.returncode:
        return done.stderr[-6000:], ""
    if runs < RUNS_MIN:
        return f"only {runs} runs", ""
    if not effort and seconds >= LEARNS_S:
        keep(program, name, corpus, first, learned)
    return None, f"{runs} runs, {covered[-1] if covered else '?'} edges"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", required=True)
    amount = parser.add_mutually_exclusive_group()
    amount.add_argument("--effort", type=int)
    amount.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("names", nargs="*", choices=[[], *seeds.SEEDS], metavar="NAME")
    options = parser.parse_args()
    names = options.names or list(seeds.SEEDS)
    results = Results("fuzz")
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        runs = {name: pool.submit(fuzz, name, os.path.abspath(options.build), options.seconds, options.effort) for name in names}
        for name, run in runs.items():
            problem, facts = run.result()
            results.add(name, problem is None, problem or "")
            print(f"{'FAIL' if problem else 'ok  '} {name}: {problem or facts}", flush=True)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
