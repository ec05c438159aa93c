"""An option that a command does not take is rejected, or draws a warning and then has no effect."""
import json
import re
from pathlib import Path

import pytest

from tests.cli import rows
from tests.cli.runs import lines_of, typed
from tests.cli.world import UNUSED
from tests.lib import messages, seeds

RELEASED = json.loads(Path(__file__).with_name("released.json").read_text("utf-8"))
each_row = pytest.mark.parametrize("row", rows.ROWS, ids=lambda row: row.name)
#: For sweeps that start the CLI once for every option or format that the command does not take.
sampled_rows = pytest.mark.parametrize("row", seeds.sample(rows.ROWS), ids=lambda row: row.name)


def names(text, option):
    return re.search(rf"--{option}(?![\w-])", text) is not None


def released_options(line):
    """The options that release 0.1.0 accepted on this line. It took --watch and --selector only for lists."""
    verb = RELEASED["verbs"].get(line.row.verb)
    if verb is None:
        return set()
    is_list = not set(line.words[1:2]) & (set(verb["words"].split()) - {"list"})
    return {*RELEASED["common"].split(), *verb["options"].split()} - (set() if is_list else {"watch", "selector"})


@sampled_rows
def test_other_options_are_rejected_or_draw_a_warning(world, row):
    line = lines_of(world, row)[0]
    warned = []
    if row.changes:
        rows.assert_within(rows.words(row.ignored), released_options(line), "ignored options that no release accepted")
    for option in (option for option in rows.OPTIONS if option not in row.options):
        if option == "output":
            continue  # the next test covers each format
        if option == "storage" and "storage-dir" in row.options:
            continue  # an abbreviation
        if option in rows.GLOBALS or option in rows.words(row.ignored) or (not row.changes and option in released_options(line)):
            warned.append(option)
            continue
        outcome = world.execute(line.words + typed(world, option)[0])
        if outcome.code == 2 or row.changes:
            assert outcome.code == 2 and not outcome.out and names(outcome.err, option), f"--{option} is not rejected:\n{outcome}"
        else:
            world.revert()
            warned.append(option)
    assert world.revert() == [], "a rejected command line changed something"

    outcome = line.run(line.words + [word for option in warned for word in typed(world, option)[0]])
    warnings = "".join(UNUSED.findall(outcome.err))
    silent = [option for option in warned if not names(warnings, option)]
    assert not silent, f"no warning about {silent}:\n{outcome}"
    difference = line.difference(outcome)
    assert not difference, f"an option has an effect despite its warning:\n{difference}"


@sampled_rows
def test_other_output_formats_are_rejected_or_draw_a_warning(world, row):
    line = lines_of(world, row)[0]
    for form in (form for form in rows.FORMATS if form not in rows.words(row.outputs)):
        outcome = line.run([*line.words, "-o", form])
        if form == "tree":
            assert (outcome.code, outcome.changes) == (2, []), str(outcome)
        else:
            assert UNUSED.search(outcome.err), f"no warning:\n{outcome}"
            # A command may omit its text when a script expects another format.
            difference = line.difference(outcome._replace(out=outcome.out or line.outcome.out))
            assert not difference, f"-o {form} has an effect despite its warning:\n{difference}"


def line_with(world, row, given):
    """A command line with these options and arguments, and otherwise only the required arguments."""
    count = max([sum(not word.startswith("[") for word in rows.words(row.args)),
                 *(at + 1 for at, argument in enumerate(row.arguments) if set(argument) & set(given))])
    return [*row.name.split(), *["x"] * count, *(word for name in given if name in rows.OPTIONS for word in typed(world, name)[0])]


def violations(row):
    """For each rule: the names on a line that breaks it, and the end of the message."""
    def dashed(name):
        return f"--{name}" if name in rows.OPTIONS else name
    for rule in row.rules:
        name = rule["name"]
        if rule["needs"]:
            yield [name], f"{dashed(name)} without {' or '.join(map(dashed, rows.words(rule['needs'])))}"
        for other in rows.words(rule["excludes"]):
            yield [name, other], f"{dashed(name)} together with {dashed(other)}"


@pytest.mark.parametrize("row", [row for row in rows.ROWS if any(violations(row))], ids=lambda row: row.name)
def test_the_rules_of_the_row_are_enforced(world, row):
    for given, message in violations(row):
        outcome = world.execute(line_with(world, row, given), linger=0.1 if "watch" in given else None)
        if row.changes:  # it stops at the first rule that the line breaks, which may be another one
            assert outcome.code == 2 and UNUSED.search(outcome.err), f"{message} is not rejected:\n{outcome}"
        else:
            assert f"{messages.UNUSED_OPTION} {message}\n" in outcome.err, f"no warning about {message}:\n{outcome}"
    changes = world.revert()
    assert not (row.changes and changes), f"a rejected command line changed {changes}"


@pytest.mark.parametrize("verb", RELEASED["verbs"])
def test_every_released_option_is_taken_by_a_subcommand(verb):
    family = [row for row in rows.ROWS if row.verb == verb]
    released = RELEASED["verbs"][verb]
    rows.assert_within(released["options"].split(), (option for row in family for option in row.options + rows.words(row.ignored)), "lost options")
    rows.assert_within(released["words"].split(), (word for row in family for word in row.name.split()[1:] + sum(row.arguments, [])), "lost subcommands")
