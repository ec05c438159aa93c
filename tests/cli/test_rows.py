"""The command table is consistent with itself and with the tables of these tests. No server is needed."""
import itertools
import shlex
import subprocess

import pytest

from tests.cli import lines, rows
from tests.rpc.harness import CLI

each_row = pytest.mark.parametrize("row", rows.ROWS, ids=lambda row: row.name)


@each_row
def test_every_name_in_the_row_resolves(row):
    rows.assert_within(rows.words(row.declared), rows.OPTIONS, "unknown options")
    rows.assert_within(rows.words(row.outputs), rows.FORMATS, "unknown formats")
    rows.assert_within(rows.words(row.ignored), set(rows.OPTIONS) - set(row.options), "ignored options that are unknown or taken")
    assert row.changes or not row.confirms, "a read-only command has nothing to confirm"
    known = {*row.options, *itertools.chain(*row.arguments)}
    for rule in row.rules:
        rows.assert_within([rule["name"]], known, "rules for what the command does not take")
        rows.assert_within(rows.words(rule["needs"]) + rows.words(rule["excludes"]), {*known, *rows.OPTIONS}, "unknown names in a rule")
        assert not rule["needs"] or known & set(rows.words(rule["needs"])), f"a rule that no command line meets: {rule}"


@each_row
def test_the_examples_parse_without_a_warning(row):
    """They name other machines' servers and files, so they are checked and not run."""
    assert row.examples, "the command has no example"
    for example in row.examples:
        lexer = shlex.shlex(example, posix=True, punctuation_chars=True)
        lexer.whitespace_split = True
        words = itertools.takewhile(lambda word: word[:1] not in ("|", "<", ">", ";", "&"), lexer)
        done = subprocess.run([CLI, "__check", *words], capture_output=True, text=True, check=False)
        assert (done.returncode, done.stderr, done.stdout.split()[:1]) == (0, "", [row.verb]), f"{example}: {done.stderr}"


def test_every_option_is_taken_by_a_command():
    rows.assert_within(rows.OPTIONS, {option for row in rows.ROWS for option in row.options}, "options of no command")


def test_the_tables_of_the_tests_have_no_stale_entries():
    rows.assert_within(lines.BASELINES, {row.name for row in rows.ROWS}, "baselines of no command")
    rows.assert_within(lines.VALUES, set(rows.OPTIONS) - rows.FLAGS, "values of no option")
    pairs = {(row.name, option) for row in rows.ROWS for option in row.options}
    rows.assert_within([(name, pair.split()[0]) for name, pair in (*lines.OWN_VALUES, *lines.UNPROVEN)], pairs, "entries for no pair")
