"""The metrics reference. Names, types and help texts come from the C source; metrics.toml adds the labels and the sections."""
from __future__ import annotations

import fnmatch
import re
from collections.abc import Iterator
from typing import NamedTuple

from scripts.reference import markdown, source
from scripts.reference.source import STRING, SourceError

DESCRIPTIONS = "metrics.toml"


class Metric(NamedTuple):
    type: str
    labels: tuple[str, ...]
    help: str
    path: str


def _definitions(path: str) -> Iterator[tuple[str, str, str]]:
    """The name, type and help of each metric in a file. The help is the literal after the name, in a call or a table row."""
    text = source.read(path)
    plain = re.findall(rf'"(holdfast_\w+)",\s*"([^"\s]+ {STRING})"', text)
    # The counters of a store get their prefix in backends/common/blob_meter.c.
    of_store = re.findall(rf'"(?!holdfast_)(\w+_total)",\s*"({STRING})"', text) if path.startswith("backends/") else []
    for name, help_text in plain + [("holdfast_store_" + name, help_text) for name, help_text in of_store]:
        yield name, "counter" if name.endswith("_total") else "gauge", help_text  # the rule of hf_metric_head
    for name, help_text, kind in re.findall(rf'"# HELP (holdfast_\w+) ({STRING})\\n# TYPE \1 (\w+)', text):
        yield name, kind, help_text


def extract() -> dict[str, Metric]:
    labels = markdown.load(DESCRIPTIONS)["label"]
    metrics: dict[str, Metric] = {}
    for path in source.files():
        for name, kind, help_text in _definitions(path):
            names = tuple(label["name"] for label in labels if any(fnmatch.fnmatchcase(name, pattern) for pattern in label["metrics"]))
            first = metrics.setdefault(name, Metric(kind, names, help_text, path))
            if first.help != help_text:
                raise SourceError(f"{name} has different help texts in {first.path} and {path}")
    return metrics


def page() -> str:
    descriptions = markdown.load(DESCRIPTIONS)
    remaining = extract()
    sections = []
    for section in descriptions["section"]:
        names = sorted(name for name in remaining if any(fnmatch.fnmatchcase(name, pattern) for pattern in section["metrics"]))
        rows = [(f"`{name}`", metric.type, markdown.code_list(metric.labels), metric.help) for name in names for metric in [remaining.pop(name)]]
        sections.append(markdown.section(section, markdown.table(("Metric", "Type", "Labels", "Description"), rows)))
    if remaining:
        raise SourceError(f"add these metrics to a section of scripts/reference/{DESCRIPTIONS}: {', '.join(remaining)}")
    labels = markdown.table(("Label", "Values"), [(f"`{label['name']}`", label["values"]) for label in descriptions["label"]])
    return markdown.page(DESCRIPTIONS, descriptions["introduction"], [*sections, markdown.section({"title": "Labels"}, labels)])
