"""The JVM in which the histories run: MiniClusters with the requests of java/LifecycleClusters.java."""
from __future__ import annotations

from pathlib import Path

from tests.e2e.restorability_flink import Oracle
from tests.lib import cache, javac, maven
from tests.lib.paths import ROOT

HERE = Path(__file__).parent


def has_forst(version: str) -> bool:
    """The ForSt of Flink 1.20 is a preview that takes no checkpoints."""
    return not maven.is_older(version, "2.0")


def libraries(version: str) -> list[Path]:
    """What the jobs need beside Flink's runtime."""
    jars = [maven.state_processor_jar(version)]
    return [*jars, *maven.forst_jars(version)] if has_forst(version) else jars


def jobs_jar(version: str) -> Path:
    directories = ["java", "java2"] if has_forst(version) else ["java"]
    sources = [ROOT / "tests" / "e2e" / "MiniClusters.java", *sorted(path for name in directories for path in (HERE / name).glob("*.java"))]
    class_path = ":".join(map(str, [f"{maven.flink_lib(version)}/*", *libraries(version)]))
    return cache.derived(f"lifecycle-{cache.digest(sources, version)}.jar",
                      lambda scratch: javac.jar(scratch / "made.jar", javac.classes("The life-cycle jobs", sources, class_path, scratch / "classes")))


def start(work: Path, version: str, plugin: Path) -> Oracle:
    return Oracle(work, version, [jobs_jar(version), *libraries(version), plugin], main="LifecycleClusters")
