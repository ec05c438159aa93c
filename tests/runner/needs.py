"""Resolves the `needs` of a suite into Debian package groups (scripts/install) and supplies (tests/fetch.py)."""
from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from tests import fetch, table
from tests.lib import system

STEPS = ("fetch", "fetch and build")
#: Build directory -> the package groups that it needs in addition to "build".
_BUILD_PACKAGES = {"fuzz": ["clang"], "coverage": ["coverage"]}


class Needs(NamedTuple):
    packages: frozenset[str]
    supplies: frozenset[str]
    network: bool  # the suite fetches its own supplies, so it cannot run in a loopback-only namespace
    root: bool


def _words(text: str, values: Mapping[str, str]) -> Iterator[str]:
    """Expands PREFIX{rotation} into one word for each variant."""
    for word in text.split():
        prefix, _, name = word.removesuffix("}").partition("{")
        yield from (prefix + variant for variant in values[name].split(",") if variant) if name else [word]


def of(suite: table.Suite, values: Mapping[str, str]) -> Needs:
    words = set(_words(suite.needs, values))
    supplies = words & fetch.SUPPLIES.keys()
    packages = words - supplies - {"network", "root"}
    if unknown := packages - system.groups():
        raise ValueError(f"{suite.name} needs {', '.join(sorted(unknown))}, which neither tests/fetch.py nor scripts/install defines")
    packages.update(group for supply in supplies for group in fetch.SUPPLIES[supply].packages)
    if suite.build:
        packages.update(["build", *_BUILD_PACKAGES.get(suite.build, [])])
    return Needs(frozenset(packages), frozenset(supplies), "network" in words or suite.level == "tool", "root" in words)


def step_of(supply: str) -> str:
    """Long builds have their own step, so that the suites that need only downloads start earlier."""
    return STEPS[fetch.SUPPLIES[supply].builds]


def undeclared(needs: Needs, used: Iterable[str], fetched: fetch.Report) -> str:
    """An error if the suite used a cache entry outside its supplies. That suite would fail with an empty cache."""
    extra = set(used) - {entry for supply in needs.supplies for entry in fetched.entries.get(supply, ())}
    return f"it uses {', '.join(sorted(extra))} from the cache; add the supplies to its needs in tests/table.py" if extra else ""
