"""Compiles Java against JARs that are already downloaded. Unlike Maven, this needs no build plugins from the network."""
from __future__ import annotations

import os
import subprocess
import zipfile
from collections.abc import Iterable
from pathlib import Path

from tests.lib.failure import Failure


def classes(what: str, sources: Iterable[Path], class_path: str, target: Path) -> Path:
    """Compiles `sources` into the directory `target`, and returns that directory."""
    home = os.environ.get("JAVA_HOME")
    command = [f"{home}/bin/javac" if home else "javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "--release", "11", "-g",
               "-encoding", "UTF-8", "-proc:none", "-cp", class_path, "-d", str(target), *map(str, sources)]
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    except FileNotFoundError as missing:
        raise Failure(f"{command[0]} is not installed: run scripts/install, or set JAVA_HOME to a JDK") from missing
    if done.returncode:
        raise Failure(f"{what} cannot be compiled: {(done.stderr.strip().splitlines() or ['no message'])[0]}")
    return target


def jar(target: Path, *directories: Path, main_class: str = "", agent_class: str = "") -> Path:
    """Packs the files of `directories` into the JAR `target`, and returns that JAR."""
    attributes = {"Manifest-Version": "1.0", "Main-Class": main_class, "Premain-Class": agent_class}
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as archive:
        archive.writestr("META-INF/MANIFEST.MF", "".join(f"{name}: {value}\r\n" for name, value in attributes.items() if value) + "\r\n")
        for directory in directories:
            for path in sorted(filter(Path.is_file, directory.rglob("*"))):
                archive.write(path, path.relative_to(directory))
    return target
