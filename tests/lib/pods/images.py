"""The cluster's container images, written without a container engine from this machine's Debian packages and JDK."""
from __future__ import annotations

import hashlib
import json
import shutil
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import]

from deploy.release import image, versions
from tests.lib import cache, containerfile, flink_home, maven
from tests.lib.paths import BUILD, ROOT
from tests.lib.pods import programs

#: Flink's distribution with the S3 file system and the test job, and without the plugin.
FLINK = "flink:1.20"
JOB_JAR = "/opt/flink/usrlib/job.jar"
JOB_CLASS = "io.holdfast.testjob.StatefulJob"

# The runtime packages of deploy/Containerfile, and the tools that Flink's scripts use.
_BASE = r"""
mkdir -p usr/{bin,sbin,lib,lib64} etc/ssl/certs tmp var/lib
chmod 1777 tmp
for name in bin sbin lib lib64; do ln -s "usr/$name" "$name"; done
packages=$(apt-cache depends --recurse --installed --important libcurl4 libexpat1 libgssapi-krb5-2 libjansson4 libsasl2-2 libssl3 libuv1 libyaml-0-2 \
    libzookeeper-mt2 bash dash coreutils findutils grep sed mawk hostname util-linux libc-bin libstdc++6 | grep '^[a-z]')
{ dpkg -L $packages 2>/dev/null || true; } | grep -E '^(/usr)?/(s?bin|lib|lib64)/' | grep -v gconv | sort -u |
    tar -c --no-recursion --ignore-failed-read -T - 2>/dev/null | tar -x --keep-directory-symlink
ln -sf mawk usr/bin/awk
printf '%s\n' root:x:0:0::/:/bin/sh holdfast:x:7070:999::/var/lib/holdfast:/usr/sbin/nologin flink:x:9999:9999::/opt/flink:/bin/sh >etc/passwd
echo root:x:0: >etc/group
echo "hosts: files dns" >etc/nsswitch.conf
"""
_FLINK = r"""
mkdir -p opt/java opt/flink/{log,usrlib,plugins/s3}
tar -C "$1" -ch --ignore-failed-read --exclude=src.zip --exclude=ct.sym bin conf lib 2>/dev/null | tar -x -C opt/java
cp -r "$2"/{bin,conf,lib} opt/flink
rm opt/flink/lib/flink-{table,scala}*
cp "$3" opt/flink/usrlib/job.jar
cp "$4" opt/flink/plugins/s3
chown -R 9999 opt/flink
printf '#!/bin/sh\nexec "$@"\n' >docker-entrypoint.sh
chmod 755 docker-entrypoint.sh
"""
_HOLDFAST = f"""
install -s -D -t usr/local/bin "$1/daemon/holdfastd" "$1/cli/holdfast"
install -m 644 -D "$2" {image.PLUGIN}
install -d -o 7070 -g 0 -m 0770 var/lib/holdfast
"""
_FLINK_SETTINGS = {"Entrypoint": ["/docker-entrypoint.sh"], "User": "9999", "WorkingDir": "/opt/flink", "Env": [
    "PATH=/opt/flink/bin:/opt/java/bin:/usr/bin:/bin", "JAVA_HOME=/opt/java", "FLINK_HOME=/opt/flink", "AWS_EC2_METADATA_DISABLED=true",
    "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"]}


def layer(target: Path, script: str, *arguments: str | Path) -> Path:
    """Packs the files that a script creates in its working directory."""
    with tempfile.TemporaryDirectory(dir=target.parent) as root:
        subprocess.run(["bash", "-euc", f"umask 022; chmod 755 .\n{script}", "layer", *arguments], cwd=root, check=True)
        subprocess.run(["tar", "--numeric-owner", "-C", root, "-cf", target, "."], check=True)
    return target


def archive(target: Path, tag: str, settings: dict[str, Any], layers: Sequence[Path]) -> Path:
    """An OCI archive. Its layers are not compressed, which saves most of the time."""
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        root = Path(scratch)
        blobs, described = image.Blobs(root), []
        for path in layers:
            with open(path, "rb") as file:
                digest = hashlib.file_digest(file, "sha256").hexdigest()
            (blobs.folder / digest).symlink_to(path)
            described.append({"mediaType": "application/vnd.oci.image.layer.v1.tar", "digest": f"sha256:{digest}", "size": path.stat().st_size})
        architecture = subprocess.run(["dpkg", "--print-architecture"], capture_output=True, text=True, check=True).stdout.strip()
        config = blobs.json("config", {"architecture": architecture, "os": "linux", "config": settings,
                                       "rootfs": {"type": "layers", "diff_ids": [each["digest"] for each in described]}})
        manifest = blobs.json("manifest", {"schemaVersion": 2, "config": config, "layers": described})
        manifest["annotations"] = {"io.containerd.image.name": f"docker.io/library/{tag}"}
        (root / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [manifest]}), "utf-8")
        (root / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}', "utf-8")
        subprocess.run(["tar", "-C", root, "-chf", target, "oci-layout", "index.json", "blobs"], check=True)
    return target


def base() -> Path:
    return cache.kept(f"pod-base-{cache.digest([], _BASE)}.tar", lambda scratch: layer(scratch / "base.tar", _BASE))


def flink() -> Path:
    sources = [Path(shutil.which("java") or "java").resolve().parents[1], flink_home.original(), maven.job_jar(), maven.s3_plugin(maven.flink_version("1.20"))]
    below = base()
    return cache.kept(f"pod-flink-{cache.digest([], _FLINK, str(_FLINK_SETTINGS), *map(str, (below, *sources)))}.tar",
                      lambda scratch: archive(scratch / "image.tar", FLINK, _FLINK_SETTINGS, [below, layer(scratch / "top.tar", _FLINK, *sources)]))


def small_client(home: Path) -> Path:
    """Configures a Flink client to request pods that fit on nodes which share two cores."""
    path = home / "conf" / "config.yaml"
    settings = yaml.safe_load(path.read_text("utf-8"))
    for kind, memory in (("jobmanager", "900m"), ("taskmanager", "1100m")):
        settings[kind]["memory"]["process"]["size"] = memory
        settings.update({f"kubernetes.{kind}.cpu.amount": 0.1, f"kubernetes.{kind}.cpu.limit-factor": 20})
    path.write_text(yaml.safe_dump(settings, width=10000), "utf-8")
    return home


def write_all(directory: Path) -> None:
    """Holdfast's image has the programs and the plugin of this checkout, under the name that the chart uses by default."""
    (directory / "flink.tar").symlink_to(flink())
    with tempfile.TemporaryDirectory(dir=directory) as scratch:
        top = Path(scratch, "top.tar")
        archive(directory / "pause.tar", "pause:1", {"Entrypoint": ["/catatonit", "-P"], "User": "65535"},
                [layer(top, 'cp "$1" .', programs.runtime() / "usr" / "bin" / "catatonit")])
        archive(directory / "holdfast.tar", f"holdfast:{versions.version(ROOT)}", image.settings(containerfile.instructions()),
                [base(), layer(top, _HOLDFAST, BUILD, maven.plugin_jar())])
