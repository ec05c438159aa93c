"""The matrix as JSON and as Markdown."""
from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from typing import Any

from tests.faults import verdict
from tests.faults.cluster import VERSION
from tests.faults.results import Cell, Key
from tests.faults.rows import ROWS
from tests.faults.services import COLUMNS


def _seconds(value: float) -> str:
    return f"{value:.2f} s" if value < 1 else f"{value:.1f} s"


def summary(cell: Cell) -> str:
    """One cell in words. Values that are zero are left out."""
    outcome = cell.outcome
    if not outcome:
        return "not applicable" if cell.not_applicable else "not measured"
    parts = []
    if outcome.state_lost:
        parts.append("**state lost**")
    if outcome.jobs_running > 1:
        parts.append(f"**{outcome.jobs_running} jobs run**")
    if outcome.needless_restarts:
        parts.append(f"{outcome.needless_restarts} needless restart{'s' * (outcome.needless_restarts > 1)}")
    if outcome.two_leaders_s >= 0.05:
        parts.append(f"two leaders for {_seconds(outcome.two_leaders_s)}")
    if outcome.standby_leads_s is not None:
        parts.append(f"standby leads {_seconds(outcome.standby_leads_s)}")
    if outcome.job_runs_s is None:
        parts.append("**job not recovered**")
    elif outcome.job_runs_s:
        parts.append(f"job runs {_seconds(outcome.job_runs_s)}")
    return ", ".join(parts) or "no effect"


def _ordered(cells: Mapping[Key, Cell]) -> list[Cell]:
    keys = (Key(row, column, left) for row in ROWS for column in COLUMNS for left in (True, False))
    return [cells[key] for key in keys if key in cells]


def as_json(cells: Mapping[Key, Cell]) -> dict[str, Any]:
    return {"flink": VERSION, "cores": len(os.sched_getaffinity(0)), "cells": [
        {**cell.to_json(), "failures": verdict.failures(cell, cells), "warnings": verdict.warnings(cell, cells), "trade_off": verdict.trade_off(cell, cells),
         "not_compared_with": verdict.missing_baselines(cell, cells)} for cell in _ordered(cells)]}


def _table(cells: Mapping[Key, Cell], restarts_left: bool) -> Iterator[str]:
    keys = [key for key in cells if key.restarts_left == restarts_left]
    if not keys:
        return
    columns = [column for column in COLUMNS if any(key.column == column for key in keys)]
    yield f"### {'With' if restarts_left else 'Without'} restart attempts left\n"
    yield "| Fault | " + " | ".join(COLUMNS[column].title for column in columns) + " |"
    yield "|---" * (len(columns) + 1) + "|"
    for name, row in ROWS.items():
        found = [cells.get(Key(name, column, restarts_left)) for column in columns]
        if any(found):
            yield f"| {row.title} | " + " | ".join(summary(cell) if cell else "not run" for cell in found) + " |"
    yield ""


def _remarks(cells: Mapping[Key, Cell]) -> Iterator[str]:
    for cell in _ordered(cells):
        place = f"{cell.key.row}, {COLUMNS[cell.key.column].title}"
        if cell.not_applicable:
            yield f"* Not applicable ({place}): {cell.not_applicable}."
        if limit := verdict.known_limit(cell):
            yield f"* Known limit ({cell.key.row}, without restart attempts): {limit}."
        if reason := verdict.trade_off(cell, cells):
            yield f"* Trade-off ({place}): {reason}."
        if cell.outcome and cell.outcome.state_lost:
            yield f"* State lost ({cell.key}): {cell.outcome.state_lost}."
        for warning in verdict.warnings(cell, cells):
            yield f"* Slower ({cell.key}): {warning}."


def as_markdown(cells: Mapping[Key, Cell]) -> str:
    return "\n".join([*_table(cells, True), *_table(cells, False), *dict.fromkeys(_remarks(cells))]) + "\n"
