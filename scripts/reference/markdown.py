"""The layout that the extracted pages share. Their prose is in a TOML file next to this module."""
from __future__ import annotations

import tomllib
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any


def load(name: str) -> dict[str, Any]:
    return tomllib.loads(Path(__file__).with_name(name).read_text("utf-8"))


def code_list(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    def line(cells: Sequence[str]) -> str:
        return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"
    return "\n".join([line(header), "|---" * len(header) + "|", *map(line, rows)])


def section(description: dict[str, Any], body: str) -> str:
    """A heading, the optional `text` of the section's description, and the body."""
    return "\n\n".join(filter(None, (f"## {description['title']}", description.get("text", "").strip(), body)))


def page(name: str, introduction: str, sections: Iterable[str]) -> str:
    notice = f"<!-- Generated from the C source and scripts/reference/{name}. Do not edit; run: python3 -m scripts.reference -->"
    return notice + "\n" + "\n\n".join([introduction.strip(), *sections]) + "\n"
