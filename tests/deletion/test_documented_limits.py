"""The values in docs/reference/limits.md equal the constants in the source."""
import math
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).parents[2]
UNITS = {"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}


def constant(path, name):
    """Evaluates an enum constant that consists of numbers, products and differences. None if the file does not define it."""
    found = re.search(rf"\b{name} = ([^,}}\n]+)", (ROOT / path).read_text("utf-8"))
    if not found:
        return None
    first, *others = (math.prod(int(factor, 0) for factor in term.split("*")) for term in found[1].split("-"))
    return first - sum(others)


class DocumentedLimits(unittest.TestCase):
    maxDiff = None

    def test_documented_limits_equal_the_constants(self):
        lines = (ROOT / "docs/reference/limits.md").read_text("utf-8").splitlines()
        rows = [[cell.strip(" `") for cell in line.split("|")[1:-1]] for line in lines if line.startswith("| ") and not line.startswith("| Limit |")]
        self.assertTrue(rows)
        documented = {}
        for _, value, _, name, path in rows:
            number, _, unit = value.partition(" ")
            documented[path, name] = int(number.replace(",", "")) * UNITS[unit]
        self.assertEqual(documented, {key: constant(*key) for key in documented})
