"""Packs the directory of deploy/archive/assemble as the CLI archive, and writes its manifest for krew, kubectl's plugin manager."""
from __future__ import annotations

import json
from pathlib import Path

from deploy.release import tree

#: krew requires the plugin's name as the file name.
MANIFEST_NAME = "holdfast.yaml"
URL_PLACEHOLDER = "REPLACE-WITH-DOWNLOAD-URL"
MANIFEST = """\
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: holdfast
spec:
  version: v{version}
  shortDescription: Clean up Flink HA metadata and checkpoints
  description: |
    Finds orphaned HA metadata of Apache Flink in Kubernetes and ZooKeeper, and
    checkpoint files that are no longer referenced. Explains why each item is
    safe to delete, deletes it, and can undo the deletion. Also operates the
    Holdfast HA service.
  platforms:
    - selector:
        matchLabels:
          os: linux
          arch: {architecture}
      uri: {uri}
      sha256: "{sha256}"
      files:
        - from: {name}/*
          to: .
      bin: bin/holdfast
"""


def write(out: Path, content: Path, version: str, architecture: str, seconds: int, url: str | None = None) -> Path:
    """Writes both files into `out` and returns the archive's path. url: the directory from which users download the archive."""
    name = f"holdfast-cli-{version}-linux-{architecture}"
    target = out / f"{name}.tar.gz"
    _, sha256 = tree.write(target, content, seconds, f"{name}/", as_root=True)
    uri = json.dumps(f"{(url or URL_PLACEHOLDER).rstrip('/')}/{target.name}")
    (out / MANIFEST_NAME).write_text(MANIFEST.format(version=version, architecture=architecture, uri=uri, sha256=sha256, name=name), "utf-8")
    return target
