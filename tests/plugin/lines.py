"""The plugin's own tests (flink/it) on every line of Flink, all with the same finished jar.

First with a daemon in memory that loses answers on demand; then the tests with a whole Flink once more with the real
holdfastd. What was tested is read from JUnit's reports, not from its exit code: no report is a failure.
"""
import argparse
import concurrent.futures
import hashlib
import shutil
import subprocess
import time
from pathlib import Path

from tests.lib import maven, probes
from tests.lib.failure import Failure
from tests.lib.flink import JAVA_OPTIONS, java
from tests.lib.junit import Report
from tests.lib.paths import BUILD
from tests.lib.rig import main_guard

#: Fewer than this in one run means that tests were not found, not that they were thrown away.
LEAST = {"fake": 70, "real": 5}
SLOW = 4  # of them are tagged so
TIMEOUT_S = 900


def arguments():
    parser = argparse.ArgumentParser(prog="lines", description=__doc__.splitlines()[0])
    parser.add_argument("--flink", metavar="VERSION", action="append", help="lines or full versions; default: all lines")
    parser.add_argument("--daemon", choices=LEAST, help="fake: only beside a daemon in memory; real: only beside holdfastd")
    parser.add_argument("--quick", action="store_true", help="without the tests that take long")
    parser.add_argument("--out", metavar="DIR", default=str(BUILD.parent / "plugin-it"), help="where logs and reports go")
    parser.add_argument("--jobs", type=int, default=2, help="runs at the same time; default 2")
    args = parser.parse_args()
    args.versions = maven.flink_versions(args.flink, maven.PLUGIN_LINES)
    return args


def test(jar, version, kind, out, quick):
    """One run of JUnit; its report."""
    folder = out / f"{version}-{kind}"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    classes = probes.plugin_tests(jar, version)
    command = [java(), "-Xmx700m", *JAVA_OPTIONS]
    what = [f"--scan-classpath={classes}"]
    if kind == "real":
        command += [f"-Dholdfast.it.daemon={out / 'holdfastd'}"]
        what = ["--select-class=io.holdfast.flink.ClusterTest"]
    command += ["-cp", f"{classes}:{jar}:{maven.flink_lib(version)}/*:{probes.junit()}", "org.junit.platform.console.ConsoleLauncher", "execute",
                "--disable-banner", "--disable-ansi-colors", f"--reports-dir={folder}", *what, *(["--exclude-tag=slow"] if quick else [])]
    begin = time.monotonic()
    with open(folder / "log", "wb") as log:
        try:
            code = subprocess.run([str(part) for part in command], stdin=subprocess.DEVNULL, stdout=log,
                                  stderr=subprocess.STDOUT, check=False, timeout=TIMEOUT_S).returncode
        except subprocess.TimeoutExpired:
            code = None
    report = Report(folder)
    ran = report.passed + len(report.failures)
    if code != 0 and not report.failures:
        said = (folder / "log").read_text("utf-8", "replace").split("\n")
        report.failures.append(f"JUnit {'did not end' if code is None else f'ended with {code}'}: {next(filter(None, said), '')[:300]}")
    elif ran < LEAST[kind] - SLOW * quick or report.skipped:
        report.failures.append(f"{ran} tests ran and {report.skipped} were skipped, at least {LEAST[kind]} are there")
    return report, time.monotonic() - begin


def digest(jar):
    return hashlib.sha256(Path(jar).read_bytes()).hexdigest()


def main():
    args = arguments()
    out = Path(args.out).absolute()
    out.mkdir(parents=True, exist_ok=True)
    # Copies: somebody may build meanwhile, and all runs must see the same files.
    jar = Path(shutil.copy(maven.plugin_jar(), out / "holdfast-flink.jar"))
    shutil.copy(BUILD / "daemon" / "holdfastd", out / "holdfastd")
    before, passed, failed = digest(jar), 0, 0
    runs = [(version, kind) for kind in ([args.daemon] if args.daemon else LEAST) for version in args.versions]
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        started = [(pool.submit(test, jar, version, kind, out, args.quick), version, kind) for version, kind in runs]
        for future, version, kind in started:
            report, seconds = future.result()
            print(f"Flink {version}, {'daemon in memory' if kind == 'fake' else 'holdfastd'}: {report.passed} passed, "
                  f"{len(report.failures)} not, {seconds:.0f} s", flush=True)
            for failure in report.failures:
                print(f"FAILED: Flink {version}: {failure} (log: {out / f'{version}-{kind}' / 'log'})", flush=True)
            passed, failed = passed + report.passed, failed + len(report.failures)
    if digest(jar) != before:
        raise Failure(f"{jar} changed while it was tested")
    print(f"{passed} passed, {failed} failed")
    return 0 if failed == 0 and passed > 0 else 1


if __name__ == "__main__":
    main_guard("lines", main)
