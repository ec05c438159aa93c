"""Marks the cases in known_faults.txt as expected failures."""
from pathlib import Path

import pytest

DIRECTORY = Path(__file__).parent


def pytest_collection_modifyitems(items):
    """A listed case must fail in an assertion. If it passes, or fails while it is set up, the suite fails."""
    known = (DIRECTORY / "known_faults.txt").read_text("utf-8").split()
    sources = "".join(path.read_text("utf-8") for path in DIRECTORY.glob("test_*.py"))
    if unknown := [name for name in known if f"def test_{name}(" not in sources]:
        raise pytest.UsageError(f"tests/deletion/known_faults.txt lists cases that do not exist: {', '.join(unknown)}")
    for item in items:
        if item.path.parent == DIRECTORY and item.name.removeprefix("test_") in known:
            item.add_marker(pytest.mark.xfail(strict=True, raises=AssertionError, reason="known fault; once fixed, remove it from known_faults.txt"))
