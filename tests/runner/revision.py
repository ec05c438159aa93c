"""The commit under test, which selects the variants and seeds of a run."""
from __future__ import annotations

import re
import subprocess
from collections.abc import Sequence
from pathlib import Path


def _git(root: Path, *arguments: str) -> str:
    try:
        return subprocess.run(["git", "-c", "safe.directory=*", "--no-optional-locks", *arguments], cwd=root, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False).stdout.strip()
    except FileNotFoundError:
        return ""


def commit(root: Path) -> str:
    """The ID of the commit, in a clone or in a `git archive`. Empty if the tree does not record it."""
    if (root / ".git").exists():
        return _git(root, "rev-parse", "--verify", "--quiet", "HEAD")
    found = re.search(r'set\(commit "([0-9a-f]+)"\)', (root / "base" / "version.cmake").read_text("utf-8"))
    return found[1] if found else ""


def _differs_only_in_version(root: Path, described: str, path: str) -> bool:
    versions = [re.search(r"project\(holdfast VERSION (\S+)", _git(root, "show", f"{each}:CMakeLists.txt")) for each in (described, "HEAD")]
    old, new = (_git(root, "show", f"{each}:{path}").splitlines() for each in (described, "HEAD"))
    if not versions[0] or not versions[1] or len(old) != len(new) or old == new:
        return False
    return all(after in (before, before.replace(versions[0][1], versions[1][1])) for before, after in zip(old, new))


def has_same_product(root: Path, described: str) -> bool:
    """Whether the current commit differs from that one in nothing but tests, documentation and the version number."""
    if described.endswith("-dirty") or not (root / ".git").exists() or not _git(root, "rev-parse", "--verify", "--quiet", f"{described}^{{commit}}"):
        return False
    changed = _git(root, "diff", "--name-only", "--no-renames", described, "HEAD", "--", ".", ":(exclude)tests", ":(exclude)docs", ":(exclude)*.md")
    return all(_differs_only_in_version(root, described, path) for path in changed.splitlines())


def describe(root: Path, ignored: Sequence[Path] = ()) -> str:
    """The short ID, with -dirty if a tracked file other than `ignored` has changed, or if the tree is no clone."""
    is_dirty = not (root / ".git").exists() or _git(root, "status", "--porcelain", "--untracked-files=no", "--", ".", *(f":(exclude){path}" for path in ignored))
    return (commit(root)[:8] or "unknown") + ("-dirty" if is_dirty else "")
