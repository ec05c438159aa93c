"""Downloaded and built JARs: Flink's class path, the test job and the plugin. Each is created once and cached."""
import os
import shutil
import subprocess
import threading
from pathlib import Path

from deploy.release import versions
from tests.lib import cache, javac
from tests.lib.failure import Failure
from tests.lib.paths import CACHE, FIXTURE, ROOT

#: Newest patch release of each line that the fixture knows; any full version can be given as well.
FLINK_LINES = {"1.20": "1.20.5", "2.0": "2.0.2", "2.1": "2.1.3", "2.2": "2.2.1", "2.3": "2.3.0"}
#: Lines that the plugin is for.
PLUGIN_LINES = {"1.15": "1.15.4", "1.16": "1.16.3", "1.17": "1.17.2", "1.18": "1.18.1", "1.19": "1.19.3", **FLINK_LINES}
#: Lines that run without the plugin alone, on their own ZooKeeper HA.
UNMODIFIED_LINES = {"1.12": "1.12.7", "1.13": "1.13.6", "1.14": "1.14.6"}
PLUGIN = ROOT / "flink"
PLUGIN_JAR = PLUGIN / "target" / f"holdfast-flink-{versions.version(ROOT)}.jar"


def flink_version(text):
    """A full version for a line ("2.3") or a full version ("2.3.0")."""
    known = {**UNMODIFIED_LINES, **PLUGIN_LINES}
    if text in known:
        return known[text]
    if text.count(".") == 2 and all(part.isdigit() for part in text.split(".")):
        return text
    raise Failure(f"unknown Flink version {text!r}: give one of {', '.join(known)} or a full version")


def flink_versions(texts, default=FLINK_LINES):
    """The full versions of what --flink was given, once or several times, also with commas in between."""
    return [flink_version(text) for text in (",".join(texts).split(",") if texts else default)]


def flink_lib(version):
    """The folder with all jars of a Flink version, downloaded on first use."""
    if is_older(version, "1.15"):
        rpc = [] if is_older(version, "1.14") else ["-Dwith-rpc"]
        return _lib(f"flink-{version}", FIXTURE.parent / "flink-1.13" / "pom.xml", f"Flink {version}", f"-Dflink.version={version}", *rpc)
    without = ["-Dwithout-changelog"] if is_older(version, "1.20") else []
    return _lib(f"flink-{version}", FIXTURE / "pom.xml", f"Flink {version}", f"-Dflink.version={version}", *without)


def is_older(version, line):
    """Whether a version of Flink is older than a line such as "1.20"."""
    return [int(part) for part in version.split(".")[:2]] < [int(part) for part in line.split(".")]


def hadoop_lib():
    """The folder with all jars of a NameNode and a DataNode, downloaded on first use."""
    return _lib("hadoop", FIXTURE.parent / "hadoop" / "pom.xml", "Hadoop")


def yarn_lib():
    """The directory with all JARs of a ResourceManager, downloaded on first use."""
    return _lib("yarn", FIXTURE.parent / "yarn" / "pom.xml", "YARN")


def yarn_nodes_lib():
    """The same with a NodeManager and the clients of YARN and HDFS."""
    return _lib("yarn-nodes", FIXTURE.parent / "yarn" / "pom.xml", "YARN's nodes", "-Pnodes")


def kdc_lib():
    """The folder with all jars of a Kerberos KDC, downloaded on first use."""
    return _lib("kdc", FIXTURE.parent / "kdc" / "pom.xml", "a Kerberos KDC")


def kafka_lib():
    """The directory with all JARs of a Kafka broker, downloaded on first use."""
    return _lib("kafka", FIXTURE.parent / "kafka" / "pom.xml", "Kafka")


def suite_lib(suite):
    """The folder with the tests of others that need a ZooKeeper (flink, curator, zookeeper), and with what they run on."""
    return _lib(f"suite-{suite}", FIXTURE.parent / "suites" / "pom.xml", f"the tests of {suite}", f"-P{suite}")


def itcases_lib():
    """The directory with Flink's checkpointing and State Processor API ITCases, and their dependencies."""
    return _lib("itcases", FIXTURE.parent / "itcases" / "pom.xml", "Flink's ITCases")


def _lib(name, pom, what, *arguments):
    def make(scratch):
        run(what, pom, "package", *arguments, f"-Dlib.dir={scratch / 'lib'}")
        return scratch / "lib"
    return cache.kept(f"{name}-{cache.digest([pom])}", make)


def s3_plugin(version):
    """Flink's own file system for s3://, of a Flink version or of the next older one that it was published for."""
    return _flink_jar("Flink's S3 plugin", "flink-s3-fs-hadoop", version)


def presto_plugin(version):
    """Flink's other file system for s3://, likewise."""
    return _flink_jar("Flink's Presto S3 plugin", "flink-s3-fs-presto", ".".join([*version.split(".")[:2], "0"]))


def gcs_plugin(version):
    """Flink's own file system for gs://, likewise."""
    return _flink_jar("Flink's GCS plugin", "flink-gs-fs-hadoop", ".".join([*version.split(".")[:2], "0"]))


def kubernetes_jar(version):
    """Flink's own high availability on Kubernetes, likewise."""
    return _flink_jar("Flink on Kubernetes", "flink-kubernetes", {"2.2.1": "2.2.0"}.get(version, version))


def azure_plugin(version):
    """Flink's own file systems for wasb:// and abfs://, likewise."""
    return _flink_jar("Flink's Azure plugin", "flink-azure-fs-hadoop", ".".join([*version.split(".")[:2], "0"]))


def container_jar(version):
    """What runs one application in a process of its own, likewise."""
    return _flink_jar("Flink's application mode", "flink-container", {"1.20.5": "1.20.0"}.get(version, version))


def state_processor_jar(version):
    """The State Processor API, likewise."""
    return _flink_jar("Flink's State Processor API", "flink-state-processor-api", {"1.20.5": "1.20.3"}.get(version, version))


def forst_jars(version):
    """The ForSt state backend of Flink 2, and its native library."""
    return [_flink_jar("Flink's ForSt backend", "flink-statebackend-forst", version), released("ForSt", "com.ververica", "forstjni", "0.1.8")]


def operator_jar():
    """The resources of the Flink Kubernetes Operator, with their definitions."""
    return _flink_jar("the operator's resources", "flink-kubernetes-operator-api", "1.10.0")


FIPS_JARS = {"bc-fips": "2.0.0", "bctls-fips": "2.0.19", "bcutil-fips": "2.0.3"}


def fips_jar(artifact: str) -> Path:
    """A JAR of Bouncy Castle's FIPS providers."""
    return Path(released(artifact, "org.bouncycastle", artifact, FIPS_JARS[artifact]))


def _flink_jar(what, artifact, version):
    version = {"1.20.5": "1.20.1", "2.1.3": "2.1.0"}.get(version, version)
    return released(f"{what} {version}", "org.apache.flink", artifact, version)


def released(what, group, artifact, version):
    """One jar as its owners released it."""
    def make(scratch):
        run(what, None, "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy",
              f"-Dartifact={group}:{artifact}:{version}", f"-DoutputDirectory={scratch}")
        return scratch / f"{artifact}-{version}.jar"
    return cache.kept(f"{artifact}-{version}.jar", make)


def job_jar():
    """The test job and the metadata oracle. Compiled against Flink 1.20 and run unchanged on every version, so that comparisons
    between versions use the same program."""
    return _jar_for_1_20("flink-test-job", [FIXTURE / "job"])


def plugin_jar_for_1_20(plugin=PLUGIN):
    """The plugin's modules for Flink 1.20 only. Unlike plugin_jar(), this downloads no other Flink version."""
    return _jar_for_1_20("holdfast-flink-for-1.20", [plugin / "common", plugin / "v120"])


def _jar_for_1_20(name, modules):
    files = sorted(path for module in modules for path in (module / "src" / "main").rglob("*") if path.is_file())
    version = FLINK_LINES["1.20"]

    def make(scratch):
        classes = javac.classes(name, [path for path in files if path.suffix == ".java"], f"{flink_lib(version)}/*", scratch / "classes")
        return javac.jar(scratch / "made.jar", classes, *(module / "src" / "main" / "resources" for module in modules))
    return cache.kept(f"{name}-{cache.digest(files, version)}.jar", make)


def plugin_jar():
    """The plugin as people get it. It is also put where Maven puts it, for the Debian package."""
    if os.environ.get("HOLDFAST_PLUGIN_JAR"):
        return Path(os.environ["HOLDFAST_PLUGIN_JAR"])
    sources = sorted(path for pattern in ("pom.xml", "*/pom.xml", "*/src/main/**/*") for path in PLUGIN.glob(pattern)
                     if path.is_file() and path.parent.name != "it")
    if len(sources) < 2:
        raise Failure(f"the Flink plugin has no sources in {PLUGIN}")

    def make(scratch):
        copy = shutil.copytree(PLUGIN, scratch / "flink", ignore=shutil.ignore_patterns("target"))  # nothing of an earlier build
        run("the Flink plugin", copy / "pom.xml", "package", "-DskipTests")
        return copy / "target" / PLUGIN_JAR.name
    jar = cache.kept(f"{PLUGIN_JAR.stem}-{cache.digest(sources)}.jar", make)
    if not PLUGIN_JAR.is_file() or PLUGIN_JAR.read_bytes() != jar.read_bytes():
        PLUGIN_JAR.parent.mkdir(exist_ok=True)
        copy = shutil.copy(jar, PLUGIN_JAR.with_suffix(f".{os.getpid()}-{threading.get_ident()}"))
        os.replace(copy, PLUGIN_JAR)
    return jar


def run(what, pom, *arguments):
    """Runs Maven; a Failure that names `what` when it cannot make it."""
    log = CACHE / f"maven-{what.replace(' ', '-').lower()}.log"
    with open(log, "wb") as out:
        try:
            # Maven ends before the optimizing compiler would pay off.
            environment = {"MAVEN_OPTS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC", **os.environ}
            project = ["-f", str(pom)] if pom else []
            code = subprocess.run(["mvn", "-q", "-B", *project, *arguments], cwd=CACHE, env=environment, stdin=subprocess.DEVNULL,
                                  stdout=out, stderr=subprocess.STDOUT, check=False).returncode
        except FileNotFoundError as missing:
            raise Failure("mvn is not installed: run scripts/install") from missing
    if code != 0:
        errors = [line for line in log.read_text("utf-8", "replace").splitlines() if "ERROR" in line]
        reason = errors[0].split("[ERROR]")[-1].removesuffix("-> [Help 1]").strip() if errors else f"exit code {code}"
        if len(reason) > 320:  # what Maven was about comes first, the cause last
            reason = f"{reason[:80]} ... {reason[-240:]}"
        raise Failure(f"Maven could not make {what}: {reason} (log: {log})")
