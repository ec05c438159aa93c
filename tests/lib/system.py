"""Installs Debian packages through scripts/install, which defines the package groups."""
from __future__ import annotations

import functools
import subprocess
from collections.abc import Iterable

from tests.lib.failure import Failure
from tests.lib.paths import ROOT, cache_lock

INSTALL = ROOT / "scripts" / "install"


@functools.cache
def groups() -> frozenset[str]:
    return frozenset(subprocess.run([INSTALL, "--groups"], check=True, capture_output=True, text=True).stdout.split())


def install(names: Iterable[str]) -> None:
    """Installs the missing packages of these groups."""
    with cache_lock("packages"):  # apt-get fails if another one is running
        if subprocess.run([INSTALL, "--for", *sorted(names)], stdin=subprocess.DEVNULL, check=False).returncode:
            raise Failure("scripts/install could not install the required packages")
