"""Which C files a change reaches: those that it touches, and those that include them, directly or through other headers."""
from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Iterable, Mapping

ROTATIONS = 4
INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.M)


def git(root: str, *arguments: str) -> list[str] | None:
    """The lines that git prints, or None when it refuses."""
    done = subprocess.run(["git", "-c", "safe.directory=*", *arguments], cwd=root, capture_output=True, text=True, check=False)
    return None if done.returncode else done.stdout.splitlines()


def changed_since(root: str, revision: str) -> set[str] | None:
    """Files that differ from the revision, uncommitted and new ones too; None when this clone does not have it."""
    differ = git(root, "diff", "--name-only", "--no-renames", revision, "--")
    new = git(root, "ls-files", "--others", "--exclude-standard")
    return None if differ is None or new is None else {*differ, *new}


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


def part(changed: Iterable[str], texts: Mapping[str, str], compiled: Iterable[str], rotation: int) -> set[str]:
    """Of the compiled files that a change reaches, those to look at this time: what itself changed, for each changed header one file that
    includes it, and a share of all others, which is another one in the next rotation."""
    compiled, changed = set(compiled), set(changed)
    chosen = compiled & changed
    for header in changed - compiled:
        users = sorted(reached({header}, texts) & compiled)
        chosen |= set(users[rotation % len(users):][:1]) if users else set()
    others = sorted((reached(changed, texts) & compiled) - chosen)
    return chosen | set(others[rotation % ROTATIONS::ROTATIONS])


#: A header's change has to reach a file that includes another header that includes it, and no file beside.
PLANTED = {"a/low.h": "int low;", "a/high.h": '#include "a/low.h"\n', "b/user.c": '  #  include "a/high.h"\n', "a/near.c": '#include "low.h"\n',
           "b/other.c": '#include <stdio.h>\n// "a/low.h"\n'}


def misjudged() -> list[str]:
    found = reached({"a/low.h"}, PLANTED)
    if found != PLANTED.keys() - {"b/other.c"}:
        return [f"a change of a/low.h is said to reach {', '.join(sorted(found))}"]
    compiled = [path for path in PLANTED if path.endswith(".c")]
    rotations = [part({"a/low.h"}, PLANTED, compiled, rotation) for rotation in range(ROTATIONS)]
    return [] if all(rotations) and set().union(*rotations) == {"b/user.c", "a/near.c"} else [f"the rotations look at {rotations}"]
