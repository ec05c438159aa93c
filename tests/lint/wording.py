"""Checks that the Python tests match the wording of each product message in one place at most.

    python3 -m pytest tests/lint/wording.py

Other tests assert an exit code, a reason code, a log event, an option, a path or a JSON field. If only the wording tells a message
from others, they share a constant: in their own module, or in tests/lib/messages.py if several modules need it.

A *message* is a string literal in the product's C, the plugin's Java or the status page's JavaScript, with adjacent literals joined.
A *phrase* is a string in a test that shares three consecutive words with a message, and that reaches a comparison, an assertion or
a search: directly, or through a variable, a table or a helper's parameter. A *place* is a function, or a statement outside of one.

The check reads source text, so it does not see:
  * phrases of one or two words, or phrases that span the parts of a message which is assembled at run time;
  * messages of scripts and of the Helm chart, and tests in C, Java or shell;
  * phrases that reach a match through an attribute, a return value or a file;
  * the second message in a phrase that spans two, and which message is meant if several fit a phrase equally well.
    Two such phrases conflict only if the same messages fit both;
  * a phrase that fits no message any more. A negative assertion on it passes forever, so share its constant with a positive one.
It mistakes third-party text for the product's if both have the same three words. Match a more specific part of that text.
"""
from __future__ import annotations

import ast
import re
import tempfile
import unittest
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from tests.lib.paths import ROOT
from tests.lint import rules

PHRASE_WORDS_MIN = 3
VARIADIC_ARGUMENTS_MAX = 20
#: Stands for unknown text: a placeholder, a wildcard, or whatever precedes and follows a string.
GAP = "\0"

STRING = r'"(?:\\.|[^"\\\n])*"'
COMMENT_OR_LITERALS = re.compile(rf"""/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\\n])*'|({STRING}(?:(?:[\s\\+]|PRI\w+)*{STRING})*)""", re.S)
COMMENT_OR_JS_LITERAL = re.compile(r"/\*.*?\*/|//[^\n]*|('(?:\\.|[^'\\\n])*'|`[^`]*`)", re.S)
PLACEHOLDER = re.compile(r"\$\{.*?\}|%[-+0#]*[\d*]*(?:\.[\d*]+)?(?:hh?|ll?|z|j)?[a-zA-Z]|\{\}|\\[nt]")
WILDCARD = re.compile(r"\\[dDsSwWbn][*+?]?|\.[*+]\??|\[[^]]*\][*+?]|\(\?\w*[:)]|[|^$\n]")
WORD = re.compile(r"[\w/=-]+(?:['.:][\w/=-]+)*|\0")
#: Command names are an interface, not wording.
COMMAND = re.compile(r"\bholdfast( [a-z-]+){1,2}")

#: The positions and keywords of the arguments that a function matches against something.
Slots = set[int | str]
LIBRARY_SLOTS: dict[str, Slots] = {
    **dict.fromkeys("assertIn assertNotIn search match fullmatch findall finditer compile startswith endswith count find index split partition".split(), {0}),
    **dict.fromkeys("assertRegex assertNotRegex assertRaisesRegex".split(), {1}),
    **dict.fromkeys("assertEqual assertNotEqual assertCountEqual".split(), {0, 1}),
}


class Text(NamedTuple):
    path: str
    line: int
    words: tuple[str, ...]

    def __str__(self) -> str:
        return f"{self.path}:{self.line}: {' '.join(self.words[1:-1]).replace(GAP, '*')[:100]}"


def words_of(text: str) -> tuple[str, ...]:
    return (GAP, *WORD.findall(text), GAP)


def product_messages(root: Path) -> Iterator[Text]:
    sources = [path for module in rules.MAY_INCLUDE for path in root.glob(f"{module}/**/*.[ch]")]
    for path in sorted([*sources, *root.glob("flink/*/src/main/**/*.java"), *root.glob("web/*.js")]):
        name, source, is_js = str(path.relative_to(root)), path.read_text("utf-8"), path.suffix == ".js"
        for token in (COMMENT_OR_JS_LITERAL if is_js else COMMENT_OR_LITERALS).finditer(source):
            if " " in (token[1] or ""):
                parts = [token[1]] if is_js else re.findall(rf"{STRING}|PRI\w+", token[1])
                text = "".join("d" if part.startswith("PRI") else part[1:-1] for part in parts)
                yield Text(name, source.count("\n", 0, token.start()) + 1, words_of(PLACEHOLDER.sub(GAP, text)))


def leaves(node: ast.AST) -> Iterator[ast.expr]:
    """The strings and variables that the value of an expression consists of."""
    if isinstance(node, (ast.Constant, ast.Name, ast.JoinedStr)):
        yield node
    if isinstance(node, ast.Call):
        if isinstance(node.func, ast.Attribute) and node.func.attr in ("items", "values", "format", "encode"):
            yield from leaves(node.func.value)
        elif callee(node) in ("escape", "enumerate", "zip", "sorted"):
            for argument in node.args:
                yield from leaves(argument)
    elif isinstance(node, (ast.Tuple, ast.List, ast.Set, ast.Dict, ast.BinOp, ast.BoolOp, ast.IfExp, ast.Starred, ast.JoinedStr, ast.FormattedValue)):
        for child in ast.iter_child_nodes(node):
            yield from leaves(child)


def callee(call: ast.Call) -> str:
    return str(getattr(call.func, "attr", getattr(call.func, "id", "")))


class Place:
    """A function with its nested functions, or another statement of a module or class."""

    def __init__(self, statement: ast.stmt) -> None:
        self.functions: list[ast.FunctionDef] = []
        self.calls: list[ast.Call] = []
        self.compared: list[ast.expr] = []
        self.values: dict[str, list[ast.expr]] = defaultdict(list)
        for node in ast.walk(statement):
            if isinstance(node, ast.Call):
                self.calls.append(node)
            elif isinstance(node, ast.Compare) and isinstance(node.ops[0], (ast.In, ast.NotIn, ast.Eq, ast.NotEq)):
                operands = [node.left, *node.comparators] if isinstance(node.ops[0], (ast.Eq, ast.NotEq)) else [node.left]
                # A variable that is compared with a literal holds the actual value, not the expected one.
                self.compared += [operand for operand in operands if isinstance(operand, ast.Constant)] or operands
            elif isinstance(node, ast.FunctionDef):
                self.functions.append(node)
            elif isinstance(node, ast.Assign):
                self.bind(node.targets[0], node.value)
            elif isinstance(node, (ast.For, ast.comprehension)):
                self.bind(node.target, node.iter)
        # A constant may be used in any module, so it always counts as matched.
        if isinstance(statement, (ast.Assign, ast.AnnAssign)) and statement.value:
            self.compared.append(statement.value)

    def bind(self, target: ast.expr, value: ast.expr) -> None:
        for leaf in leaves(target):
            if isinstance(leaf, ast.Name):
                self.values[leaf.id].append(value)


def places_in(body: list[ast.stmt]) -> Iterator[Place]:
    for statement in body:
        yield from places_in(statement.body) if isinstance(statement, ast.ClassDef) else [Place(statement)]


class Tests:
    """Finds what the test modules match, following arguments into helpers."""

    def __init__(self, root: Path) -> None:
        self.places: dict[str, list[Place]] = {}
        self.imports: dict[str, list[str]] = {}
        self.helpers: dict[str, list[tuple[str, Place, ast.FunctionDef]]] = defaultdict(list)
        self.slots: dict[tuple[str, str], Slots] = {}
        for file in sorted(set(root.glob("tests/**/*.py")) - set(root.glob("tests/lint/*"))):
            path, body = str(file.relative_to(root)), ast.parse(file.read_text("utf-8")).body
            self.places[path] = list(places_in(body))
            self.imports[path] = [f"{module.replace('.', '/')}.py" for node in body if isinstance(node, ast.ImportFrom)
                                  for module in (str(node.module), *(f"{node.module}.{alias.name}" for alias in node.names))]
            for place in self.places[path]:
                for function in place.functions:
                    self.helpers[function.name].append((path, place, function))

    def definitions(self, path: str, name: str) -> list[tuple[str, Place, ast.FunctionDef]]:
        """The functions of this name in the nearest imported modules. For a mixin, which imports none, those in its directory."""
        candidates, modules, seen = self.helpers.get(name, []), {path}, {path}
        while candidates and modules:
            if nearest := [helper for helper in candidates if helper[0] in modules]:
                return nearest
            modules = {imported for module in modules for imported in self.imports.get(module, [])} - seen
            seen |= modules
        return [helper for helper in candidates if Path(helper[0]).parent == Path(path).parent]

    def slots_of(self, path: str, name: str) -> Slots:
        if (path, name) not in self.slots:
            slots = self.slots[path, name] = set(LIBRARY_SLOTS.get(name, ()))  # stored first, which ends a recursion
            for module, place, function in self.definitions(path, name):
                names = {leaf.id for leaf in self.matched(module, place) if isinstance(leaf, ast.Name)}
                positional = [parameter.arg for parameter in function.args.args if parameter.arg not in ("self", "cls")]
                slots.update(position for position, parameter in enumerate(positional) if parameter in names)
                slots.update(names & {*positional, *(parameter.arg for parameter in function.args.kwonlyargs)})
                if function.args.vararg and function.args.vararg.arg in names:
                    slots.update(range(len(positional), VARIADIC_ARGUMENTS_MAX))
        return self.slots[path, name]

    def matched(self, path: str, place: Place) -> Iterator[ast.expr]:
        """The strings and variables that a place matches against something."""
        pending, values = list(place.compared), dict(place.values)
        for call in place.calls:
            if slots := self.slots_of(path, callee(call)):
                pending += [argument for position, argument in enumerate(call.args) if position in slots]
                pending += [keyword.value for keyword in call.keywords if keyword.arg in slots]
        while pending:
            for leaf in leaves(pending.pop()):
                yield leaf
                pending += values.pop(leaf.id, []) if isinstance(leaf, ast.Name) else []

    def phrases(self) -> Iterator[tuple[Place, Text]]:
        for path, places in self.places.items():
            for place in places:
                for leaf in self.matched(path, place):
                    if " " in (text := text_of(leaf)):
                        yield place, Text(path, leaf.lineno, words_of(COMMAND.sub(GAP, WILDCARD.sub(GAP, text))))


def text_of(node: ast.expr) -> str:
    if isinstance(node, ast.JoinedStr):
        return "".join(text_of(part) for part in node.values)
    if isinstance(node, ast.Constant):
        return node.value.decode("latin-1") if isinstance(node.value, bytes) else str(node.value)
    return GAP


def word_runs(text: Text) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Each run of PHRASE_WORDS_MIN words without a number, option, path or other name, and its position."""
    length = 0
    for end, word in enumerate(text.words, 1):
        length = length + 1 if word.replace("'", "").isalpha() else 0
        if length >= PHRASE_WORDS_MIN:
            yield end - PHRASE_WORDS_MIN, text.words[end - PHRASE_WORDS_MIN:end]


def shared_words(phrase: Text, start: int, message: Text, position: int) -> range:
    """Extends a common run in both directions. Returns its positions in the phrase, or none if the texts contradict each other."""
    ours, theirs, offset = phrase.words, message.words, position - start
    first = last = start
    while ours[first] == theirs[first + offset] != GAP:
        first -= 1
    while ours[last] == theirs[last + offset] != GAP:
        last += 1
    return range(first + 1, last) if all(GAP in (ours[edge], theirs[edge + offset]) for edge in (first, last)) else range(0)


class MessageIndex:
    def __init__(self, messages: Iterable[Text]) -> None:
        self.runs: dict[tuple[str, ...], list[tuple[Text, int]]] = defaultdict(list)
        for message in messages:
            for position, run in word_runs(message):
                self.runs[run].append((message, position))

    def best_fits(self, phrase: Text) -> tuple[Text, ...]:
        """The messages that contain most of the phrase."""
        shared: dict[Text, set[int]] = defaultdict(set)
        for start, run in word_runs(phrase):
            for message, position in self.runs.get(run, ()):
                shared[message].update(shared_words(phrase, start, message, position))
        most = max(map(len, shared.values()), default=0)
        return tuple(sorted(message for message, words in shared.items() if words and len(words) == most))


def matches_by_message(root: Path) -> dict[tuple[Text, ...], dict[Place, Text]]:
    index = MessageIndex(product_messages(root))
    matches: dict[tuple[Text, ...], dict[Place, Text]] = defaultdict(dict)
    for place, phrase in Tests(root).phrases():
        if messages := index.best_fits(phrase):
            matches[messages][place] = phrase
    return matches


def findings(root: Path) -> list[str]:
    return ["\n    ".join([f"{messages[0]}{f' (or {len(messages) - 1} more)' if messages[1:] else ''}", *map(str, phrases.values())])
            for messages, phrases in matches_by_message(root).items() if len(phrases) > 1]


class Wording(unittest.TestCase):
    def test_each_message_is_matched_in_one_place(self) -> None:
        if found := findings(ROOT):
            self.fail("The wording of these messages is matched in several places. Assert a code or a field, or share a constant.\n" + "\n".join(found))


class PlantedViolations(unittest.TestCase):
    FILES = {
        "cli/a.c": '/* "the lease has expired" */ fail("bucket %s has no " \n "room for %" PRIu64 " more objects; run holdfast gc purge");',
        "flink/common/src/main/A.java": 'LOG.warn("the session of {} was "\n + "closed by the daemon", id);',
        "web/a.js": "show(`${count} jobs have no leader`);",
        "tests/first.py": """def test_a():
            for text in "has no room", "was closed by", "jobs have no", "the lease has expired", "run holdfast gc purge":
                assert text in output""",
    }

    def findings_with(self, test: str) -> list[str]:
        with tempfile.TemporaryDirectory() as root:
            for name, text in {**self.FILES, "tests/second.py": test}.items():
                Path(root, name).parent.mkdir(parents=True, exist_ok=True)
                Path(root, name).write_text(text, "utf-8")
            return findings(Path(root))

    def test_a_second_match_is_found(self) -> None:
        for source, test in [
            ("cli/a.c", 'self.assertNotIn("bucket b has no room", err)'),
            ("cli/a.c", r'self.assertRegex(err, r"no room for \d+ more")'),
            ("cli/a.c", 'err.startswith(f"bucket {name} has no room")'),
            ("cli/a.c", 'NO_ROOM = "no room for"'),
            ("cli/a.c", 'for code, text in [(1, "no room for")]:\n    assert text in err'),
            ("cli/a.c", 'def a(code, text): b(text)\ndef b(text): assert text in err\ndef test_b(): a(1, "no room for")'),
            ("web/a.js", 'assert page == "2 jobs have no leader"'),
            ("flink/common/src/main/A.java", 'assert "closed by the daemon" in log'),
        ]:
            with self.subTest(test):
                found = self.findings_with(test)
                self.assertEqual([re.findall(r"(\S+):\d+: ", finding) for finding in found], [[source, "tests/first.py", "tests/second.py"]])

    def test_other_text_is_not_a_match(self) -> None:
        for test in [
            'self.assertEqual(code, 1, "the bucket has no room")',
            'print("has no room")',
            'assert "has no room left" in err',
            'assert "run holdfast gc purge" in err',
            'assert "the lease has expired" in log',
            'assert messages.NO_ROOM in err',
        ]:
            with self.subTest(test):
                self.assertEqual(self.findings_with(test), [])
