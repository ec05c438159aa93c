"""Which C files a change reaches: those that it touches, and those that include them, directly or through other headers."""
from __future__ import annotations

import math
import os
import re
import subprocess
from collections.abc import Iterable, Mapping, Sequence

#: clang-tidy takes seconds for each file. These limits bound its time, however long ago the last long run was.
NEWEST_MAX, OTHERS_MAX = 30, 10
INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.M)


def git(root: str, *arguments: str) -> list[str] | None:
    """The lines that git prints, or None when it refuses."""
    done = subprocess.run(["git", "-c", "safe.directory=*", *arguments], cwd=root, capture_output=True, text=True, check=False)
    return None if done.returncode else done.stdout.splitlines()


def changed_since(root: str, revision: str) -> list[str] | None:
    """The files that differ from the revision, the most recently changed first. None if this clone does not have the revision."""
    differ = git(root, "diff", "--name-only", "--no-renames", revision, "--")
    new = git(root, "ls-files", "--others", "--exclude-standard")
    if differ is None or new is None:
        return None
    uncommitted = git(root, "diff", "--name-only", "--no-renames", "HEAD", "--") or []
    committed = git(root, "log", "--name-only", "--no-renames", "--format=", f"{revision}..HEAD") or []
    wanted = {*differ, *new}
    return [path for path in dict.fromkeys((*new, *uncommitted, *committed, *differ)) if path in wanted]


def reached(changed: Iterable[str], texts: Mapping[str, str]) -> set[str]:
    """Of the C files and headers in texts (path: content), those that a change of `changed` reaches. An include names a file by its
    path from the top or from the folder that it stands in."""
    users: dict[str, set[str]] = {}
    for path, text in texts.items():
        for header in INCLUDE.findall(text):
            for named in (header, os.path.normpath(os.path.join(os.path.dirname(path), header))):
                users.setdefault(named, set()).add(path)
    found, fresh = set(), set(changed)
    while fresh:
        found |= fresh
        fresh = {user for path in fresh for user in users.get(path, ())} - found
    return found & texts.keys()


def part(changed: Sequence[str], texts: Mapping[str, str], compiled: Iterable[str], rotation: int) -> set[str]:
    """The compiled files to check in this rotation: those of the newest changes, and a sample of the others that a change reaches.

    `changed` has the newest change first. A header counts as checked if a chosen file includes it."""
    compiled = set(compiled)
    chosen: set[str] = set()
    for path in changed:
        if len(chosen) == NEWEST_MAX:
            break
        if path in compiled:
            chosen.add(path)
        elif path in texts and (users := sorted(reached({path}, texts) & compiled)) and chosen.isdisjoint(users):
            chosen.add(users[rotation % len(users)])
    others = sorted((reached(changed, texts) & compiled) - chosen)
    stride = max(1, math.ceil(len(others) / OTHERS_MAX))
    return chosen | set(others[rotation % stride::stride])


#: A header's change has to reach a file that includes another header that includes it, and no file beside.
PLANTED = {"a/low.h": "int low;", "a/high.h": '#include "a/low.h"\n', "b/user.c": '  #  include "a/high.h"\n', "a/near.c": '#include "low.h"\n',
           "b/other.c": '#include <stdio.h>\n// "a/low.h"\n'}


def misjudged() -> list[str]:
    found = reached({"a/low.h"}, PLANTED)
    if found != PLANTED.keys() - {"b/other.c"}:
        return [f"a change of a/low.h is said to reach {', '.join(sorted(found))}"]
    many = [f"c/{number}.c" for number in range(NEWEST_MAX + 3 * OTHERS_MAX)]
    texts = {**PLANTED, **dict.fromkeys(many, "")}
    compiled = [path for path in texts if path.endswith(".c")]
    if (found := part(["a/low.h"], texts, compiled, 0)) != {"b/user.c", "a/near.c"}:
        return [f"a change of a/low.h selects {sorted(found)}"]
    rotations = [part(many, texts, compiled, rotation) for rotation in range(3)]
    if not all(set(many[:NEWEST_MAX]) <= each and len(each) <= NEWEST_MAX + OTHERS_MAX for each in rotations):
        return ["a rotation omits a recently changed file, or exceeds the limit"]
    return [] if set().union(*rotations) == set(many) else ["the rotations do not cover all changed files"]
