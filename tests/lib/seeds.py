"""The default seed of a randomized test, and the cases of a sweep that the seed selects."""
from __future__ import annotations

import os
import secrets
from collections.abc import Iterable
from typing import TypeVar

Case = TypeVar("Case")

#: The runner sets it for each suite, from the commit. It is unset for tools, whose campaigns explore new seeds.
VARIABLE = "HF_SEED"


def default() -> int:
    return int(os.environ[VARIABLE]) if VARIABLE in os.environ else secrets.randbelow(2 ** 31)


def sample(cases: Iterable[Case]) -> list[Case]:
    """All cases, or every Nth with HF_STRIDE=N. N consecutive seeds select all cases. stride.h does the same in C."""
    listed = list(cases)
    stride = max(1, min(int(os.environ.get("HF_STRIDE", "1")), len(listed)))
    return listed[default() % stride::stride]
