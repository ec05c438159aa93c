"""The fault matrix: injects each fault into a real Flink cluster on each HA service, and compares the outcomes. Requires root."""
from __future__ import annotations

import argparse
import functools
import os
import subprocess
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from tests.faults import report, results, verdict, workers
from tests.faults.cluster import Cluster, prepare
from tests.faults.measure import Trial
from tests.faults.options import names_of
from tests.faults.results import Cell, Key
from tests.faults.rows import ROWS
from tests.faults.services import COLUMNS
from tests.lib import class_archives
from tests.lib.failure import Failure, require
from tests.lib.junit import Results
from tests.lib.paths import ROOT
from tests.lib.rig import main_guard, write_json

RESTARTS = {"restarts": True, "no-restarts": False}
NO_VERIFICATION = ("-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote")


def _new_cluster(cell: Cell, work: Path) -> Cluster:
    """Tries twice: on an overloaded machine, Flink's default timeouts can fail a job before any fault is injected."""
    key, name = cell.key, str(cell.key).replace("/", ".")

    def start(directory: Path) -> Cluster:
        cluster = Cluster(directory, key.column, ROWS[key.row].setup, key.restarts_left, NO_VERIFICATION)
        try:
            cluster.start()
        except BaseException:
            cluster.stop()
            raise
        return cluster
    try:
        return start(work / name)
    except Failure as failure:
        cell.notes.append(f"the first cluster did not start: {failure}")
        return start(work / f"{name}.again")


def _healed(cluster: Cluster) -> bool:
    try:
        cluster.replace_standby()
    except Failure:
        return False
    return True


def run_group(keys: Sequence[Key], work: Path) -> Iterator[Cell | None]:
    """Runs cells one after the other on one cluster. A cell that damages the cluster leaves the next cell a new one."""
    cluster = None
    try:
        for key in keys:
            cell = Cell(key)
            try:
                if cluster and not _healed(cluster):
                    cell.notes.append("the previous fault left the cluster without a standby, so it was replaced")
                    cluster.stop()
                    cluster = None
                if not cluster:
                    cluster = _new_cluster(cell, work)
                    yield None
                trial = Trial(cluster)
                cell.outcome = ROWS[key.row].inject(trial)
                cell.notes += trial.notes
            except (Failure, OSError) as error:
                cell.error = str(error)
            cell.load = round(os.getloadavg()[0], 1)
            yield cell
            if cluster and (not cell.outcome or cell.outcome.state_lost or cell.outcome.job_runs_s is None):
                cluster.stop()
                cluster = None
    finally:
        if cluster:
            cluster.stop()


def groups_of(keys: Iterable[Key]) -> list[list[Key]]:
    """The cells that share a cluster, longest group first."""
    groups: dict[Key, list[Key]] = {}
    for key in keys:
        groups.setdefault(key._replace(row=ROWS[key.row].group or key.row), []).append(key)
    return sorted(groups.values(), key=len, reverse=True)


def run_cells(keys: Sequence[Key], parallel: int, work: Path) -> Iterator[Cell]:
    yield from (Cell(key, not_applicable=reason) for key in keys if (reason := ROWS[key.row].not_applicable.get(key.column)))
    groups = groups_of(key for key in keys if key.column not in ROWS[key.row].not_applicable)
    prepare(key.column for key in keys)
    os.environ[class_archives.VARIABLE] = "1"
    tasks: list[workers.Task[Cell]] = [functools.partial(run_group, group, work) for group in groups]
    yield from workers.run(tasks, parallel)


def _cell_names(text: str) -> list[Key]:
    keys = []
    for name in text.split(","):
        parts = name.split("/")
        if len(parts) != 3:
            raise argparse.ArgumentTypeError(f"{name} is not ROW/COLUMN/restarts or ROW/COLUMN/no-restarts")
        keys += [Key(row, column, RESTARTS[left]) for row in names_of(ROWS)(parts[0].replace("+", ",")) for column in names_of(COLUMNS)(parts[1])
                 for left in names_of(RESTARTS)(parts[2])]
    return keys


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./test faults", description=__doc__)
    parser.add_argument("--rows", type=names_of(ROWS), default=list(ROWS), help=f"comma-separated; default: {', '.join(ROWS)}")
    parser.add_argument("--columns", type=names_of(COLUMNS), default=list(COLUMNS), help=f"default: {', '.join(COLUMNS)}")
    parser.add_argument("--restarts", type=names_of(RESTARTS), default=list(RESTARTS), help="whether the job has restart attempts left; default: restarts, no-restarts")
    parser.add_argument("--cells", type=_cell_names, metavar="ROW[+ROW]/COLUMN/RESTARTS,...", help="run these cells instead of the three options above")
    parser.add_argument("--merge", nargs="+", default=[], metavar="FILE",
                        help="start from these result files (later files win), and run only the selected cells that are missing or failed")
    parser.add_argument("--report-only", action="store_true", help="with --merge: run nothing")
    parser.add_argument("--parallel", type=int, default=4 * len(os.sched_getaffinity(0)), help="clusters at a time, about 1 GB each; default: 4 per core")
    parser.add_argument("--json", metavar="FILE", help="write the results to FILE after each cell")
    parser.add_argument("--markdown", metavar="FILE", help="write the tables to FILE")
    parser.add_argument("--work", metavar="DIR", help="keep the logs in DIR; default: a temporary directory, kept if a cell fails")
    args = parser.parse_args()
    if args.parallel < 1 or (args.report_only and not args.merge):
        parser.error("--parallel must be at least 1, and --report-only requires --merge")
    return args


def print_verdict(cells: Mapping[Key, Cell]) -> None:
    """Raises Failure if a cell fails. Baseline cells and cells that are not applicable do not count as passed."""
    failed = {key: reasons for key, cell in cells.items() if (reasons := verdict.failures(cell, cells))}
    judged = [cell for key, cell in cells.items() if cell.outcome and COLUMNS[key.column].replaces and not verdict.known_limit(cell)]
    for key, reasons in failed.items():
        print(f"FAILED: {key}: {'; '.join(reasons)}")
    if alone := sum(bool(verdict.missing_baselines(cell, cells)) for cell in judged):
        print(f"{alone} cell(s) were checked against the expected outcome only: a baseline was not run")
    outcomes = Results("fault-matrix")
    for key in dict.fromkeys([*(cell.key for cell in judged), *failed]):
        outcomes.add(str(key), key not in failed, "; ".join(failed.get(key, ())))
    outcomes.finish()
    require(not failed, f"{len(failed)} cell(s)")


def main() -> int:
    args = parse_arguments()
    try:
        cells = results.load(args.merge)
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise Failure(f"cannot read the files of --merge: {error!r}") from error
    selected = args.cells or [Key(row, column, RESTARTS[left]) for row in args.rows for left in args.restarts for column in args.columns]
    selected = [key for key in selected if not (ROWS[key.row].only_without_restarts if key.restarts_left else ROWS[key.row].only_with_restarts)]
    keys = [key for key in dict.fromkeys(selected) if not args.report_only and (key not in cells or verdict.failures(cells[key], cells))]
    commit = subprocess.run(["git", "-c", "safe.directory=*", "describe", "--always", "--dirty"], cwd=ROOT, capture_output=True, text=True, check=False).stdout.strip()
    begin = time.monotonic()
    with workers.work_directory(args.work) as work:
        for cell in run_cells(keys, args.parallel, work) if keys else ():
            cell.commit = commit
            cells[cell.key] = cell
            print(f"[{time.monotonic() - begin:5.0f} s] {cell.key}: {cell.error or report.summary(cell)}", flush=True)
            if args.json:
                write_json(args.json, report.as_json(cells))
        if args.json:
            write_json(args.json, report.as_json(cells))
        if args.markdown:
            Path(args.markdown).write_text(report.as_markdown(cells), "utf-8")
        print("\n" + report.as_markdown(cells))
        print_verdict(cells)
    return 0


if __name__ == "__main__":
    main_guard("faults", main)
