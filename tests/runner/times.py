"""What each row took, kept from run to run: it tells the runner what a row weighs, and people what became slower.

build/test-times.json is this folder's own, written after each run. tests/times.json has the figures of a whole run on two
cores, for a clone that has no run of its own yet; to renew it, copy the former over it.
"""
from __future__ import annotations

import json
import os
from collections.abc import Iterable
from pathlib import Path

from tests.runner.pack import UNKNOWN, Weight

TESTS = Path(__file__).resolve().parents[1]
KEPT = TESTS / "times.json"
OWN = TESTS.parent / "build" / "test-times.json"

SLOWER_BY, SLOWER_S = 1.3, 5.0  # less than both is the machine's mood


class Times:
    """By dose and row. Processor seconds are compared and not those on the clock, which depend on what ran beside."""

    def __init__(self, dose: str) -> None:
        self.dose = dose
        self._all = {**_read(KEPT), **_read(OWN)}
        self._before: dict[str, Weight] = {}
        for source in (_read(KEPT), _read(OWN)):
            self._before.update({row: Weight(*figures) for row, figures in source.get(dose, {}).items()})
        self._now: dict[str, Weight] = {}

    def weight(self, row: str, unknown: Weight = UNKNOWN) -> Weight:
        return self._before.get(row, unknown)

    def note(self, row: str, weight: Weight) -> None:
        self._now[row] = weight

    def keep(self) -> None:
        """Into build/, whole or not at all. Rows that did not run keep their figures."""
        rows = {**self._before, **self._now}
        self._all[self.dose] = {row: [weight.seconds, weight.processor_s, weight.memory_mb] for row, weight in sorted(rows.items())}
        OWN.parent.mkdir(exist_ok=True)
        scratch = OWN.with_suffix(f".{os.getpid()}")
        lines = (f' {json.dumps(dose)}: {{\n' + ",\n".join(f"  {json.dumps(row)}: {json.dumps(figures)}" for row, figures in of.items())
                 + "\n }" for dose, of in sorted(self._all.items()))
        scratch.write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")
        scratch.replace(OWN)

    def slowest(self, most: int = 10) -> list[tuple[str, Weight]]:
        return sorted(self._now.items(), key=lambda item: -item[1].processor_s)[:most]

    def slower(self) -> Iterable[tuple[str, Weight, Weight]]:
        """(row, what it took before, what it takes now)"""
        for row, now in self._now.items():
            before = self._before.get(row)
            if before and now.processor_s > max(before.processor_s * SLOWER_BY, before.processor_s + SLOWER_S):
                yield row, before, now


def _read(path: Path) -> dict[str, dict[str, list[float]]]:
    """{} for a file that is not there or was cut short: a weight is a help and no condition."""
    try:
        found = json.loads(path.read_text("utf-8"))
    except (OSError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}
