"""Every option that a command takes has a visible effect.

An option has an effect if adding it to a baseline, removing it or changing its value changes the exit code, the output or the
resulting state. A usage error or a warning about an unused option is not an effect.
"""
import json
import re

import pytest
import yaml

from tests.cli import lines, rows
from tests.cli.runs import lines_of, typed
from tests.cli.world import UNUSED, normalised
from tests.lib import seeds

DEFAULT_TIMEOUT_S = 10
# The clients of ZooKeeper and S3 report these with exit code 2 when they log in with the settings of --config.
LOGIN_FAILED = re.compile(r"zookeeper\.auth: expected digest|s3\.access-key")


def parses(load, text):
    try:
        return isinstance(load(text), (dict, list))
    except (ValueError, yaml.YAMLError):
        return False


def is_shorter(before, after):
    return after.code == before.code and len(after.out) < len(before.out)


def lacks_lines(before, after):
    """The output is the baseline's without some of its lines."""
    return after.code == before.code and set(normalised(after.out).splitlines()) < set(normalised(before.out).splitlines())


# The documented effects, as functions of the outcomes of the baseline and of its variant. They replace the search for any difference.
DOCUMENTED = {
    "help": lambda before, after: after.code == 0 and after.out.startswith("Usage: holdfast") and not after.changes,
    "version": lambda before, after: after.code == 0 and after.out.startswith("holdfast ") and after.out.count("\n") == 1 and not after.changes,
    "yes": lambda before, after: after.code == 2 and "--yes" in after.err,
    "dry-run": lambda before, after: after.code == before.code and before.changes and not after.changes,
    "no-headers": lacks_lines,
    "selector": is_shorter,
    "watch": lambda before, after: after.code is None and after.out,
    "rate": lambda before, after: after.code == 0 and after.seconds > max(1, before.seconds + 0.7),
    "output json": lambda before, after: parses(json.loads, after.out) and not parses(json.loads, before.out),
    "output yaml": lambda before, after: parses(yaml.safe_load, after.out) and normalised(after.out) != normalised(before.out),
    "output name": is_shorter,
}


def variant(line, option, words):
    """Runs the baseline with the option changed. A flag that the baseline has is removed."""
    if option in rows.FLAGS and line.has(option):
        return line.run(line.without(option))
    words = line.without(option) + words
    if option == "timeout":
        return line.run(words, during=line.world.paused, limit=DEFAULT_TIMEOUT_S / 2)
    return line.run(words, linger=1.5 if option in ("watch", "wait") or (option == "min-age" and line.has("wait")) else None)


def is_wider(line):
    narrow, wide = (normalised(line.world.on_narrow_terminal(line.words + more)) for more in ([], ["-o", "wide"]))
    return len(narrow) < len(wide)


def has_effect(line, pair, after):
    if UNUSED.search(after.err):
        return False
    if pair in DOCUMENTED:
        return DOCUMENTED[pair](line.outcome, after)
    if pair == "output wide" and is_wider(line):
        return True
    if pair in rows.FLAGS and line.has(pair) and after.code == 2:
        return line.outcome.code == 0  # the command works only with the flag
    is_usage_error = after.code == 2 and not after.out and not (pair in ("config", "flink-conf", "to-config") and LOGIN_FAILED.search(after.err))
    ignores_timeout = pair == "timeout" and after.code is None
    return not is_usage_error and not ignores_timeout and after.difference(line.outcome) and after.difference(line.stable_outcome)


def pairs():
    """Each format of --output counts as an option."""
    for row in rows.ROWS:
        formats = rows.words(row.outputs) + ["yaml"] * ("json" in rows.words(row.outputs))
        for pair in [option for option in row.options if option != "output"] + [f"output {each}" for each in formats]:
            yield pytest.param(row, pair, id=f"{row.name} --{pair}")


@pytest.mark.parametrize(("row", "pair"), seeds.sample(pairs()))
def test_the_option_has_an_effect(world, row, pair):
    if reason := lines.UNPROVEN.get((row.name, pair)):
        pytest.skip(reason)
    option, *value = pair.split()
    tried = []
    for line in lines_of(world, row, option):
        for words in [[f"--{option}", *value]] if value else typed(world, option, lines.OWN_VALUES.get((row.name, option))):
            tried.append(variant(line, option, words))
            if has_effect(line, pair, tried[-1]):
                return
    pytest.fail(f"'{row.name}' takes --{pair}, but no run shows an effect. Remove the option from the row, or add a baseline to "
                "tests/cli/lines.py.\n\n" + "\n\n".join(map(str, tried)), pytrace=False)
