"""Starts pytest from a test module that has command-line options of its own."""
from __future__ import annotations

import importlib
import sys
from collections.abc import Sequence


def run(module_name: str, arguments: Sequence[str] = ()) -> int:
    """Runs the tests of an imported module and returns the exit code. Arguments: Class, Class.test_name, -k PATTERN or flags of pytest."""
    module = sys.modules[module_name]
    assert module.__spec__, "start the module with python3 -m"
    # Otherwise pytest would import __main__ again under its real name, without the parsed options.
    sys.modules[module.__spec__.name] = module
    options, selected = [], []
    for previous, word in zip(["", *arguments], arguments):
        if word.startswith("-") or previous == "-k":
            options.append(word)
        else:
            selected.append(f"{module.__file__}::{word.replace('.', '::')}")
    return int(importlib.import_module("pytest").main([*options, *(selected or [str(module.__file__)])]))
