"""The package lists of scripts/install, and its calls to the package manager, which is replaced by stubs."""
import os
import re
import subprocess

import pytest

from tests.e2e import quick_start, run
from tests.lib import conda
from tests.lib.paths import ROOT

INSTALL = ROOT / "scripts" / "install"
#: A simulation upgrades libssl3 unless the matching version of libssl-dev is requested. An installation acts like a package's postinst.
APT_GET = """
case "$*" in
*--simulate*libssl-dev=1.0*) echo "Inst libssl-dev (1.0 Debian [amd64])" ;;
*--simulate*) printf '%s\\n' "Inst libssl3 [1.0] (2.0 Debian [amd64])" "Inst libssl-dev (2.0 Debian [amd64])" ;;
install*)
    echo "$*" >>"$STUBS/installed"
    for word; do case $word in DPkg::Path=*) dpkg_path=${word#*=} ;; esac; done
    for program in invoke-rc.d deb-systemd-invoke; do
        readlink -f "$(PATH=$dpkg_path command -v $program)" >>"$STUBS/starters"
    done ;;
esac
"""


def listed(*words):
    return subprocess.run([INSTALL, "--list", *words], check=True, capture_output=True, text=True).stdout.split()


def install(stubs, words, absent, uid):
    """Runs the script on a machine that has every package except `absent`."""
    present = "".join(f"ii  {package}\n" for package in listed() if package not in absent)
    scripts = {"id": f"echo {uid}", "dpkg-query": f"cat <<END\n{present}END", "apt-get": APT_GET, "systemctl": 'echo "$*" >>"$STUBS/systemctl.log"',
               "apt-cache": "printf 'libssl-dev | %s | http://mirror main Packages\\n' 2.0 1.0"}
    for name, script in scripts.items():
        (stubs / name).write_text(f"#!/bin/sh\n{script}\n", "utf-8")
        (stubs / name).chmod(0o755)
    return subprocess.run([INSTALL, *words], env={**os.environ, "PATH": f"{stubs}:{os.environ['PATH']}", "STUBS": str(stubs)},
                          capture_output=True, text=True, check=False)


def test_demo_has_only_the_libraries_and_build_tools():
    libraries = {package for package in listed("--build") if package.endswith("-dev")}
    assert "libllhttp-dev" in libraries
    assert set(listed("--demo")) == libraries | {"gcc", "libc6-dev", "cmake", "ninja-build", "pkg-config", "openjdk-17-jdk-headless", "maven",
                                                 "ca-certificates", "python3", "util-linux"}
    assert set(listed("--build")) < set(listed())


@pytest.mark.parametrize("options, packages", [
    ("", []), ("--store hdfs", []), ("--unmodified --without-zookeeper", []),
    ("--unmodified", ["libzookeeper-java"]), ("--ha zookeeper", ["libzookeeper-java"]), ("--store s3", ["golang-go"]),
    ("--replicas 3 --store s3", ["libzookeeper-java", "golang-go"]), ("--replicas 3 --election kubernetes", ["golang-go"])])
def test_options_add_their_packages(options, packages, monkeypatch):
    monkeypatch.setattr(conda, "is_available", lambda: False)
    assert listed("--demo", *quick_start.extras(run.arguments(options.split()))) == listed("--demo") + packages


@pytest.mark.parametrize("words", [["--biuld"], ["--demo", "nginx"], ["--build", "go"], ["--for", "java", "jvaa"]])
def test_unknown_argument_is_rejected(words, tmp_path):
    done = install(tmp_path, words, [], 1000)
    assert (done.returncode, f"unexpected argument '{words[-1]}'" in done.stderr) == (2, True)


def test_a_group_has_only_its_packages():
    assert listed("--for", "browser", "go") == ["chromium", "chromium-driver", "golang-go"]
    assert not {"chromium", "golang-go", "nodejs", "clang", "libzookeeper-java"} & set(listed("--for", "python", "build", "java"))


def test_root_is_required_only_for_missing_packages(tmp_path):
    assert install(tmp_path, ["--build"], ["nginx", "chromium"], 1000).returncode == 0
    done = install(tmp_path, ["--build"], ["libssl-dev"], 1000)
    assert done.returncode == 1
    assert re.fullmatch(r"install: missing packages: libssl-dev\n.* sudo \S.*/scripts/install --build\n", done.stderr)
    assert not (tmp_path / "installed").exists()


def test_installation_starts_no_service_and_avoids_upgrades(tmp_path):
    done = install(tmp_path, ["--for", "build", "proxies"], ["libssl-dev", "nginx"], 0)
    assert done.returncode == 0, done.stderr
    assert done.stderr.startswith("install: missing packages: libssl-dev nginx")
    assert "upgrading none" in done.stderr
    assert " libssl-dev=1.0 nginx" in (tmp_path / "installed").read_text("utf-8")
    assert (tmp_path / "starters").read_text("utf-8").split() == [os.path.realpath("/bin/true")] * 2
    assert (tmp_path / "systemctl.log").read_text("utf-8") == "disable nginx\n"
