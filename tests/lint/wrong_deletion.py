"""Plants calls that delete a file in a copy of the real build rules and headers. They must compile in the executor only."""
from __future__ import annotations

import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.lint import rules

PUBLIC, PRIVATE = "gc/files.h", "maintenance/storage/destructive.h"
SOURCE = """#include "{header}"
enum hf_status planted(struct hf_gc_files *files);
enum hf_status planted(struct hf_gc_files *files)
{{
    return files->ops->{operation}(files, "/checkpoints/state", NULL);
}}
"""
# The directory of the file, its header, its operation, and a part of the expected error ("": it compiles).
CASES = (
    ("maintenance/executor", PRIVATE, "destructive->remove", ""),
    ("maintenance/sweep", PRIVATE, "destructive->remove", "only maintenance/executor/ may delete"),
    ("maintenance/storage", PRIVATE, "destructive->remove", "only maintenance/executor/ may delete"),
    ("cli", PRIVATE, "destructive->remove", "only maintenance/executor/ may delete"),
    ("daemon", PRIVATE, "destructive->remove", "only maintenance/executor/ may delete"),
    ("gc", PRIVATE, "destructive->remove", PRIVATE),
    ("cli", PUBLIC, "destructive->remove", "struct hf_destructive_ops"),
    ("daemon", PUBLIC, "remove", "no member named"),
)


def findings(root: str) -> list[str]:
    with tempfile.TemporaryDirectory() as directory:
        tree = Path(directory)
        shutil.copy(Path(root, "CMakeLists.txt"), tree)
        for module in rules.MAY_INCLUDE:
            shutil.copytree(Path(root, module), tree / module, ignore=shutil.ignore_patterns("*.c"))
            (tree / module / "empty.c").write_text("extern int hf_empty;\n")
        for number, (place, header, operation, _) in enumerate(CASES):
            (tree / place / f"case{number}.c").write_text(SOURCE.format(header=header, operation=operation))
        made = subprocess.run(["cmake", "-G", "Unix Makefiles", "-S", tree, "-B", tree / "build", "-DHF_TESTS=OFF", "-DHF_PACKAGES=OFF"],
                              capture_output=True, text=True, check=False)
        if made.returncode:
            return ["cmake: " + made.stderr.strip()[-300:]]
        found = []
        for number, (place, header, operation, error) in enumerate(CASES):
            target = f"CMakeFiles/hf_{place.split('/')[0]}.dir"
            built = subprocess.run(["make", "-C", tree / "build", "-f", f"{target}/build.make", f"{target}/{place}/case{number}.c.o"],
                                   capture_output=True, text=True, check=False)
            if bool(built.returncode) != bool(error) or error not in built.stderr:
                found.append(f"{operation} with {header} in {place}/: expected {error or 'no error'}, got: {built.stderr.strip()[-200:]}")
        return found
