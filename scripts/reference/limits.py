"""The limits reference. limits.toml selects the constants and describes their effects; the values come from the C source."""
from __future__ import annotations

import re

from scripts.reference import markdown, source
from scripts.reference.source import SourceError

DESCRIPTIONS = "limits.toml"


def _value_text(value: int, unit: str) -> str:
    if unit == "bytes":
        for name, size in (("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)):
            if value % size == 0:
                return f"{value // size:,} {name}"
    return f"{value:,} {unit}".strip()


def check(listed: set[str], complete: list[str]) -> None:
    """Requires a row for each constant that a message cites as `limit NAME`, and for each *_MAX in the files in `complete`."""
    cited = {name for path in source.files() for name in re.findall(r"\blimit ([A-Z]+(?:_[A-Z]+)+)\b", source.read(path))}
    defined = {name for path in complete for name in re.findall(r"\b(\w+_MAX) = ", source.read(path))}
    if missing := (cited | defined) - listed:
        raise SourceError(f"add these constants to scripts/reference/{DESCRIPTIONS}: {', '.join(sorted(missing))}")


def page() -> str:
    descriptions = markdown.load(DESCRIPTIONS)
    listed = {name for section in descriptions["section"] for row in section.get("limits", ()) for name in re.findall(r"\w+", row[2])}
    check(listed | set(descriptions["internal"]), descriptions["complete"])
    sections = []
    for section in descriptions["section"]:
        rows = [(limit, _value_text(source.evaluate(path, constant), unit), effect, f"`{constant}`", f"`{path}`")
                for limit, path, constant, unit, effect in section.get("limits", ())]
        sections.append(markdown.section(section, markdown.table(("Limit", "Value", "At the limit", "Constant", "Source"), rows) if rows else ""))
    return markdown.page(DESCRIPTIONS, descriptions["introduction"], sections)
