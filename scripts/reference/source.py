"""Reads the product's C source: string literals, call arguments and integer constants."""
from __future__ import annotations

import ast
import functools
import operator
import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
#: The content of a string literal.
STRING = r'(?:\\.|[^"\\\n])*'
_QUOTED = rf""""{STRING}"|'(?:\\.|[^'\\\n])*'"""
_OPERATORS = {ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.LShift: operator.lshift}


class SourceError(Exception):
    """The source and its descriptions disagree, or the source has a form that cannot be read."""


def files() -> list[str]:
    """The .c files of the modules in CMakeLists.txt, relative to the repository."""
    modules = re.findall(r"^hf_module\((\w+)", (ROOT / "CMakeLists.txt").read_text("utf-8"), re.M)
    return sorted(str(path.relative_to(ROOT)) for module in modules for path in (ROOT / module).rglob("*.c"))


@functools.cache
def read(path: str) -> str:
    """The file without comments, and with adjacent string literals joined."""
    text = re.sub(rf"({_QUOTED})|/\*.*?\*/|//[^\n]*", lambda found: found[1] or " ", (ROOT / path).read_text("utf-8"), flags=re.S)
    return re.sub(rf'("{STRING}"(?:\s*"{STRING}")+)|{_QUOTED}', lambda found: '"' + "".join(literals(found[1])) + '"' if found[1] else found[0], text)


def literals(expression: str) -> list[str]:
    """The string literals of an expression, with their escape sequences unchanged."""
    return re.findall(rf'"({STRING})"', expression)


def calls(path: str, function: str) -> Iterator[tuple[str, list[str]]]:
    """The name and the arguments of each call to a function that matches the regular expression."""
    text = read(path)
    for call in re.finditer(rf"\b({function})\(", text):
        arguments, start, depth = [], call.end(), 1
        for token in re.compile(rf"{_QUOTED}|[(){{}},]").finditer(text, start):
            depth += (token[0] in "({") - (token[0] in ")}")
            if depth == 0 or (depth == 1 and token[0] == ","):
                arguments.append(text[start:token.start()].strip())
                start = token.end()
            if depth == 0:
                break
        yield call[1], arguments


def evaluate(path: str, expression: str) -> int:
    """The value of an integer expression over the enum constants of a file."""
    def value(node: ast.expr) -> int:
        if isinstance(node, ast.Constant) and isinstance(node.value, int):
            return node.value
        if isinstance(node, ast.BinOp) and type(node.op) in _OPERATORS:
            return int(_OPERATORS[type(node.op)](value(node.left), value(node.right)))
        if isinstance(node, ast.Name):
            definitions = re.findall(rf"\b{node.id} = ([^,}}]+)", read(path))
            if len(definitions) != 1:
                raise SourceError(f"{path} defines {node.id} {len(definitions)} times, not once")
            return evaluate(path, definitions[0])
        raise SourceError(f"{path}: cannot evaluate {expression!r}; use integers, constants, +, -, * and <<")

    return value(ast.parse(" ".join(expression.split()), mode="eval").body)
