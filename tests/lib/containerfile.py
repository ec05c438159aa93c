"""deploy/Containerfile, read."""
import re

from tests.lib.paths import ROOT

FILE = ROOT / "deploy" / "Containerfile"


def instructions():
    """[(name, rest)] of it."""
    lines = "\n".join(line for line in FILE.read_text("utf-8").splitlines() if not line.lstrip().startswith("#"))
    for line in re.sub(r"\\\n", " ", lines).splitlines():
        if line.strip():
            name, _, rest = line.strip().partition(" ")
            yield name, rest.strip()
