"""The time and memory that each step took, from which the scheduler decides what runs in parallel.

Each run updates build/test-times.json. tests/times.json has the figures of two cores, for a new clone; to renew it, copy the former
over it.
"""
from __future__ import annotations

import json
import os
from pathlib import Path

from tests.runner.scheduler import UNKNOWN, Weight

TESTS = Path(__file__).resolve().parents[1]
KEPT = TESTS / "times.json"
OWN = TESTS.parent / "build" / "test-times.json"


class Times:
    """By profile and step. A step without figures in the long profile has those of the ci profile."""

    def __init__(self, profile: str) -> None:
        self.profile = profile
        kept, own = _read(KEPT), _read(OWN)
        self._all = {each: {**kept.get(each, {}), **own.get(each, {})} for each in {*kept, *own, "ci", profile}}

    def weight(self, suite: str, unknown: Weight = UNKNOWN) -> Weight:
        figures = self._all[self.profile].get(suite) or self._all["ci"].get(suite)
        return Weight(*figures) if figures else unknown

    def note(self, suite: str, weight: Weight) -> None:
        self._all[self.profile][suite] = [weight.seconds, weight.processor_s, weight.memory_mb]

    def keep(self) -> None:
        OWN.parent.mkdir(exist_ok=True)
        scratch = OWN.with_suffix(f".{os.getpid()}")
        lines = (f' {json.dumps(profile)}: {{\n' + ",\n".join(f"  {json.dumps(suite)}: {json.dumps(figures)}" for suite, figures in sorted(of.items()))
                 + "\n }" for profile, of in sorted(self._all.items()))
        scratch.write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")
        scratch.replace(OWN)


def _read(path: Path) -> dict[str, dict[str, list[float]]]:
    """Empty for a missing or truncated file, because the figures only improve the schedule."""
    try:
        found = json.loads(path.read_text("utf-8"))
    except (OSError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}
