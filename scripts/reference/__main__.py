"""Builds the CLI and the daemon, and regenerates the reference pages in docs/reference."""
from __future__ import annotations

import argparse
import subprocess
import sys
from pathlib import Path

from scripts.reference import pages
from scripts.reference.source import ROOT, SourceError


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m scripts.reference", description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release", metavar="DIR", help="the CMake build directory (default: build/release)")
    build: Path = parser.parse_args().build
    if not (build / "CMakeCache.txt").exists():
        parser.error(f"{build} is not a CMake build directory. Run ./test first, or pass --build.")
    try:
        subprocess.run(["cmake", "--build", build, "--target", "holdfast", "holdfastd"], check=True)
        texts = {name: pages.render(name, build) for name in pages.NAMES}
    except (SourceError, subprocess.CalledProcessError) as error:
        print(f"{parser.prog}: {error}", file=sys.stderr)
        return 1
    for name, text in texts.items():
        path = pages.DIRECTORY / name
        if not path.exists() or path.read_text("utf-8") != text:
            path.write_text(text, "utf-8")
            print(f"updated {path.relative_to(ROOT)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
