"""What each suite took, kept from run to run: it tells the runner what a suite weighs, and people what became slower.

build/test-times.json is this folder's own, written after each run. tests/times.json has the figures of a whole run on two
cores, for a clone that has no run of its own yet; to renew it, copy the former over it.
"""
from __future__ import annotations

import json
import os
from collections.abc import Iterable
from pathlib import Path

from tests.runner.scheduler import UNKNOWN, Weight

TESTS = Path(__file__).resolve().parents[1]
KEPT = TESTS / "times.json"
OWN = TESTS.parent / "build" / "test-times.json"

SLOWER_BY, SLOWER_S = 1.3, 5.0  # less than both is the machine's mood


class Times:
    """By profile and suite. Processor seconds are compared and not those on the clock, which depend on what ran beside."""

    def __init__(self, profile: str) -> None:
        self.profile = profile
        self._all = {**_read(KEPT), **_read(OWN)}
        self._before: dict[str, Weight] = {}
        for source in (_read(KEPT), _read(OWN)):
            self._before.update({suite: Weight(*figures) for suite, figures in source.get(profile, {}).items()})
        self._now: dict[str, Weight] = {}

    def weight(self, suite: str, unknown: Weight = UNKNOWN) -> Weight:
        return self._before.get(suite, unknown)

    def note(self, suite: str, weight: Weight) -> None:
        self._now[suite] = weight

    def keep(self) -> None:
        """Into build/, whole or not at all. Suites that did not run keep their figures."""
        suites = {**self._before, **self._now}
        self._all[self.profile] = {suite: [weight.seconds, weight.processor_s, weight.memory_mb] for suite, weight in sorted(suites.items())}
        OWN.parent.mkdir(exist_ok=True)
        scratch = OWN.with_suffix(f".{os.getpid()}")
        lines = (f' {json.dumps(profile)}: {{\n' + ",\n".join(f"  {json.dumps(suite)}: {json.dumps(figures)}" for suite, figures in of.items())
                 + "\n }" for profile, of in sorted(self._all.items()))
        scratch.write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")
        scratch.replace(OWN)

    def slowest(self, most: int = 10) -> list[tuple[str, Weight]]:
        return sorted(self._now.items(), key=lambda item: -item[1].processor_s)[:most]

    def slower(self) -> Iterable[tuple[str, Weight, Weight]]:
        """(suite, what it took before, what it takes now)"""
        for suite, now in self._now.items():
            before = self._before.get(suite)
            if before and now.processor_s > max(before.processor_s * SLOWER_BY, before.processor_s + SLOWER_S):
                yield suite, before, now


def _read(path: Path) -> dict[str, dict[str, list[float]]]:
    """{} for a file that is not there or was cut short: a weight is a help and no condition."""
    try:
        found = json.loads(path.read_text("utf-8"))
    except (OSError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}
