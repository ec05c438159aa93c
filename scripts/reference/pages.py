"""The generated pages, and the origin of each."""
from __future__ import annotations

import subprocess
from pathlib import Path

from scripts.reference import limits, log_events, metrics
from scripts.reference.source import ROOT

DIRECTORY = ROOT / "docs" / "reference"
PRINTED = {"commands.md": ("cli/holdfast", "__reference"), "settings.md": ("daemon/holdfastd", "--config-reference")}
EXTRACTED = {"metrics.md": metrics.page, "log-events.md": log_events.page, "limits.md": limits.page}
NAMES = (*PRINTED, *EXTRACTED)


def render(name: str, build: Path) -> str:
    """The current text of a page. `build` is the directory that holds the built programs."""
    if name in EXTRACTED:
        return EXTRACTED[name]()
    program, argument = PRINTED[name]
    return subprocess.run([build / program, argument], stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout
