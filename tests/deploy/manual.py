"""Checks an installed copy of the manual."""
import subprocess

from tests.lib.failure import require
from tests.lib.paths import ROOT
from tests.lint import lint


def check(program, directory):
    """`program --help` names the copy in `directory`, which has every page, and whose links all work."""
    text = subprocess.run([program, "--help"], capture_output=True, text=True, check=True).stdout
    require(f"\n  {directory.resolve()}/docs/README.md\n" in text, f"{program} --help does not name the manual in {directory}: {text[-200:]}")
    pages = {str(path.relative_to(directory)) for path in directory.rglob("*.md")}
    expected = {"README.md", "CHANGELOG.md", *(str(path.relative_to(ROOT)) for path in (ROOT / "docs").rglob("*.md") if path.parent.name != "screenshots")}
    require(expected <= pages, f"{directory} lacks {sorted(expected - pages)}: only pages that are reachable from README.md are installed")
    broken = lint.links_in_documents_lead_somewhere(directory, sorted(pages))
    require(not broken, f"{directory} has broken links: {broken[:5]}")
    require(not (directory / "docs/screenshots").exists(), f"{directory} has screenshots")
