"""Java of the tests that runs beside the plugin: compiled once, and again when it or the plugin has changed."""
from pathlib import Path

from tests.lib import cache, javac, maven
from tests.lib.paths import ROOT

IT = ROOT / "flink" / "it"


def class_path(source: Path) -> str:
    """For one Java file, with the plugin and Flink 1.20."""
    return f"{compiled(source)}:{_jars()}"


def _jars() -> str:
    return f"{maven.plugin_jar()}:{maven.flink_lib(maven.flink_version('1.20'))}/*"


def compiled(source: Path) -> Path:
    """The folder with its classes."""
    jars = _jars()

    def make(scratch: Path) -> Path:
        return javac.classes(str(source), [source], jars, scratch / "classes")
    return cache.derived(f"{source.stem}-{cache.digest([source, maven.plugin_jar()])}", make)


def plugin_tests(jar: Path, version: str) -> Path:
    """The folder with the classes of flink/it, for one Flink."""
    sources = [IT / "pom.xml", *sorted(path for path in (IT / "src").rglob("*") if path.is_file())]

    def make(scratch: Path) -> Path:
        maven.run(f"the plugin's tests for Flink {version}", IT / "pom.xml", "test-compile", f"-Dflink.it.version={version}",
                  f"-Dit.out={scratch}", f"-Dholdfast.it.jar={jar}")
        return scratch / "test-classes"
    return cache.kept(f"plugin-tests-{version}-{cache.digest([*sources, jar])}", make)


def junit() -> Path:
    """What runs them."""
    return maven.released("JUnit", "org.junit.platform", "junit-platform-console-standalone", "1.10.2")
