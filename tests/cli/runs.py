"""Builds command lines from the baselines of lines.py, and runs them."""
import contextlib
import functools

from tests.cli import lines, rows
from tests.lib import messages

LETTERS = {"-n": "--namespace", "-A": "--all-namespaces", "-o": "--output", "-f": "--file"}


class Line:
    """A baseline of a command."""

    def __init__(self, world, row, baseline):
        self.world, self.row, self.baseline = world, row, baseline
        self.words = [*row.name.split(), *(LETTERS.get(word, word) for word in world.split(baseline.line))]
        if row.confirms and baseline.asks:
            self.words.append("--yes")

    def has(self, option):
        return f"--{option}" in self.words

    def without(self, option):
        if not self.has(option):
            return self.words
        at = self.words.index(f"--{option}")
        return self.words[:at] + self.words[at + (1 if option in rows.FLAGS else 2):]

    def run(self, words, **options):
        during = functools.partial(self.baseline.during, self.world) if self.baseline.during else contextlib.nullcontext
        return self.world.run(words, **{"during": during, **options})

    @functools.cached_property
    def outcome(self):
        outcome = self.run(self.words)
        assert outcome.code == self.baseline.code and messages.UNUSED_OPTION not in outcome.err, f"the baseline does not work:\n{outcome}"
        return outcome

    @functools.cached_property
    def stable_outcome(self):
        """A difference from the baseline proves something only if two consecutive runs of the baseline do not differ."""
        outcome = self.run(self.words)
        difference = outcome.difference(self.outcome) and outcome.difference(self.run(self.words))
        assert not difference, f"two runs of the baseline differ:\n{difference}"
        return outcome

    def difference(self, outcome):
        """Empty if the outcome of the latest run equals that of the baseline before or after it.

        The world ages while the tests run. For example, `orphans list` gives another reason once the HA metadata is 15 minutes old."""
        return outcome.difference(self.outcome) and outcome.difference(self.run(self.words))


_LINES = {}


def lines_of(world, row, option=None):
    """The command's baselines. With an option, those made for it and those that contain it come first."""
    assert row.name in lines.BASELINES, f"add a command line for '{row.name}' to BASELINES in tests/cli/lines.py"
    if row.name not in _LINES:
        _LINES[row.name] = [Line(world, row, lines.Baseline(each) if isinstance(each, str) else each) for each in lines.BASELINES[row.name]]
    usable = [line for line in _LINES[row.name] if not line.baseline.only or option in line.baseline.only.split()]
    return sorted(usable, key=lambda line: (not line.baseline.only, not line.has(option)))


def typed(world, option, values=None):
    """The ways to type the option: once for a flag, otherwise once for each value."""
    if option in rows.FLAGS and not values:
        return [[f"--{option}"]]
    assert values or option in lines.VALUES, f"add a value for --{option} to VALUES in tests/cli/lines.py"
    return [[f"--{option}", value.format(**world.names)] for value in values or lines.VALUES[option]]
