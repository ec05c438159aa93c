"""How much of each thing a run does: the numbers that stand in the commands of table.py."""
from __future__ import annotations

import os
import random
from collections.abc import Mapping
from pathlib import Path

from tests import table
from tests.lib.paths import CACHE
from tests.runner import long_run

LONG_RUN = Path(__file__).resolve().parents[1] / "docs" / "long-run.md"

TURN = CACHE / "turn"
#: How many times its `timeout` a row may take.
PATIENCE = {"small": 1, "long": 24}
SEEDS_KNOWN = 40000  # worlds of the simulator that were seen to hold; the small dose goes through them


def next_turn() -> int:
    """Another number for each run on this machine. The small dose takes a part of some work, and by it another part each time;
    HF_TURN=N repeats a run."""
    if "HF_TURN" in os.environ:
        return int(os.environ["HF_TURN"])
    try:
        turn = int(TURN.read_text("ascii")) + 1
    except (OSError, ValueError):
        turn = random.randrange(1000)
    CACHE.mkdir(parents=True, exist_ok=True)
    TURN.write_text(f"{turn}\n", "ascii")
    return turn


def values(dose: str, turn: int) -> dict[str, str]:
    chosen = {name: _text(getattr(quantity, dose)) for name, quantity in table.QUANTITIES.items()}
    for name, turns in table.TURNS.items():
        first, count = (turn * turns.each_run, turns.each_run) if dose == "small" else (0, len(turns.of))
        chosen[name] = ",".join(turns.of[at % len(turns.of)] for at in range(first, first + count))
    chosen["turn"] = str(turn)
    chosen["sim_from"] = str(1 + turn * int(chosen["sim_seeds"]) % SEEDS_KNOWN if dose == "small" else 1)
    # What clang-tidy found clean in a long run is clean until it changes.
    commit = long_run.commit_of(LONG_RUN, "clang-tidy")
    chosen["tidy_since"] = f"--since={commit.removesuffix('-dirty')}" if commit and dose == "small" else ""
    chosen["tidy_turn"] = f"--turn={turn}" if chosen["tidy_since"] else ""
    if "HF_FUZZ_SECONDS" in os.environ:
        chosen["fuzz_seconds"] = os.environ["HF_FUZZ_SECONDS"]
    return chosen


def _text(value: float | str) -> str:
    return value if isinstance(value, str) else f"{value:g}"


def about(dose: str, chosen: Mapping[str, str]) -> str:
    return f"the {dose} dose: " + ", ".join(f"{name} {chosen[name]}" for name in (*table.QUANTITIES, *table.TURNS) if chosen[name]) + f"; turn {chosen['turn']}"
