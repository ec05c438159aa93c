"""The version of a release. CMakeLists.txt has it; whatever else names it has to agree."""
import re
from pathlib import Path

SOURCE = "CMakeLists.txt"
NUMBER = r"\d+\.\d+\.\d+"
#: Files, and what stands before the version in them.
PLACES = {
    SOURCE: r"project\(holdfast VERSION ",
    "flink/pom.xml": r"<artifactId>holdfast-flink-parent</artifactId>\s*<version>",
    "flink/*/pom.xml": r"(?:<artifactId>holdfast-flink[\w-]*</artifactId>\s*<version>|/holdfast-flink-)",
    "deploy/helm/holdfast/Chart.yaml": r'^(?:version: |appVersion: ")',
    "deploy/manifests/*.yaml": r'(?:app\.kubernetes\.io/version: "|helm\.sh/chart: holdfast-|image: "?holdfast:)',
    "README.md": r"holdfast-flink-",
    "flink/README.md": r"holdfast-flink-",
    "docs/**/*.md": r"(?:holdfast:|holdfast-flink-|/dist/holdfast-)",
}


def found(root):
    """(path below root, line, version) of every place."""
    for pattern, before in PLACES.items():
        for path in sorted(Path(root).glob(pattern)):
            text = path.read_text("utf-8")
            for match in re.finditer(f"(?:{before})({NUMBER})", text, re.M):
                yield str(path.relative_to(root)), text.count("\n", 0, match.start(1)) + 1, match[1]


def version(root):
    return next(number for path, _, number in found(root) if path == SOURCE)


def others(root):
    """Places that name another version than CMakeLists.txt."""
    right = version(root)
    return [f"{path}:{line} says {number}" for path, line, number in found(root) if number != right]


def change(root, to):
    """Writes a new version into every place."""
    for pattern, before in PLACES.items():
        for path in sorted(Path(root).glob(pattern)):
            text = path.read_text("utf-8")
            changed = re.sub(f"({before}){NUMBER}", rf"\g<1>{to}", text, flags=re.M)
            if changed != text:
                path.write_text(changed, "utf-8")
