"""The default seed of a randomized test."""
from __future__ import annotations

import os
import secrets

#: The runner sets it for each suite, from the commit. It is unset for tools, whose campaigns explore new seeds.
VARIABLE = "HF_SEED"


def default() -> int:
    return int(os.environ[VARIABLE]) if VARIABLE in os.environ else secrets.randbelow(2 ** 31)
