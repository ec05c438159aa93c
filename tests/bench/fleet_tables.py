"""The tables of docs/benchmarks.md for the results of fleet.py."""
from __future__ import annotations

from collections.abc import Callable, Iterable

from tests.bench.tables import Results, number, table

PARTS = ("fleet takeover", "fleet requests")
PROTOCOLS = {"plugin": "Plugin", "zookeeper": "Endpoint"}

#: Makes a cell from the results of one protocol, which are keyed by the name of their measurement.
Cell = Callable[[Results], str]


def _figures(measurement: str, unit: str, *keys: str) -> Cell:
    return lambda results: " and ".join(f"{number(results[measurement][key])} {unit}".strip() for key in keys)


def _takeover_rows(measurement: str, title: str) -> list[tuple[str, Cell]]:
    return [(title, _figures(measurement, "", "clusters")),
            ("Takeover, with and without clients", _figures(measurement, "s", "takeover_s", "without_clients_s")),
            ("Until all clients are connected",
             lambda results: "not measured" if results[measurement]["expired"] else _figures(measurement, "s", "all_connected_s")(results)),
            ("Expired sessions", _figures(measurement, "", "expired")),
            ("Longest turn of the new leader's event loop", _figures(measurement, "ms", "longest_turn_ms")),
            ("CPU time of the new leader until the session timeout has passed", _figures(measurement, "s", "cpu_s")),
            ("Peak memory of the new leader", _figures(measurement, "MiB", "peak_mib"))]


def _store_requests(results: Results) -> str:
    peer, default, setting = (number(results[f"requests to the metadata store, {name}"]["per_second"]) for name in ("peer", "default", "setting"))
    return f"{peer}, {default} and {setting}"


TAKEOVER = (*_takeover_rows("takeover", "**Running clusters, of 10,000**"),
            *_takeover_rows("takeover on a quarter of a core", "**Clusters, with each replica on a quarter of a core**"))
REQUESTS = (
    ("Requests a second to the metadata store for 1,000 clusters: without batching, by default, and with `store.batch-interval: 500ms`", _store_requests),
    ("Requests a second of their restorability checks to Flink's storage", _figures("restorability checks", "", "flink_storage_per_second")),
    ("Median of a lone commit, with and without batching", _figures("a lone commit", "ms", "p50_ms", "peer_p50_ms")),
    ("Median of a commit to a directory store, with and without batching", _figures("a commit to a directory", "ms", "p50_ms", "peer_p50_ms")))


def _table(results: Results, title: str, rows: Iterable[tuple[str, Cell]]) -> str:
    columns = [{name.removeprefix(f"{protocol}, "): figures for part in PARTS for name, figures in results[part]["results"].items()
                if name.startswith(f"{protocol}, ")} for protocol in PROTOCOLS]
    return table((title, *PROTOCOLS.values()), ((text, *map(cell, columns)) for text, cell in rows))


def _targets(results: Results) -> str:
    targets = {text: is_met for part in PARTS for text, is_met in results[part]["targets"].items()}
    missed = [text.replace("zookeeper", "endpoint", 1) for text, is_met in targets.items() if not is_met]
    summary = f"\n\nThe run met {len(targets) - len(missed)} of the benchmark's {len(targets)} targets."
    return summary + (" It missed these:\n\n" + "".join(f"* {text[0].upper()}{text[1:]}.\n" for text in missed) if missed else "\n") + "\n"


def regions(results: Results) -> dict[str, str]:
    return {"fleet-takeover": _table(results, "The leader of three replicas with TLS is killed", TAKEOVER),
            "fleet-requests": _table(results, "One daemon", REQUESTS), "fleet-targets": _targets(results)}
