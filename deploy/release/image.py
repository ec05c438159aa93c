"""A container image from a folder that is its /, without a container engine: an OCI archive, which older `docker load` reads as well."""
import datetime
import hashlib
import json
import shlex
import tarfile
from pathlib import Path

from deploy.release import tree

#: What a container has of its own.
EMPTY = ("dev/", "proc/", "sys/", "run/", "tmp/", "mnt/")
PLUGIN = "usr/local/share/java/holdfast-flink.jar"
#: In a layer of its own, so that the next version brings only this one.
PROGRAMS = ("usr/local/", "etc/ld.so.cache")


def settings(instructions):
    """What the last stage of a container file says about its image."""
    config = {"Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"]}
    for name, rest in instructions:
        if name == "FROM":
            config = {"Env": config["Env"]}
        elif name in ("ENTRYPOINT", "CMD"):
            config[name.capitalize()] = json.loads(rest)
        elif name == "VOLUME":
            config["Volumes"] = {folder: {} for folder in shlex.split(rest)}
        elif name == "EXPOSE":
            config["ExposedPorts"] = {f"{port}/tcp": {} for port in rest.split()}
        elif name in ("USER", "STOPSIGNAL"):
            config[{"USER": "User", "STOPSIGNAL": "StopSignal"}[name]] = rest
        elif name not in ("RUN", "COPY"):
            raise ValueError(f"{name} of a container file is not known here")
    return config


class Blobs:
    """What an image consists of, each by its checksum."""

    def __init__(self, folder):
        self.folder = folder / "blobs" / "sha256"
        self.folder.mkdir(parents=True)

    def json(self, kind, content):
        data = json.dumps(content, sort_keys=True, separators=(",", ":")).encode()
        digest = hashlib.sha256(data).hexdigest()
        (self.folder / digest).write_bytes(data)
        return {"mediaType": f"application/vnd.oci.image.{kind}.v1+json", "digest": f"sha256:{digest}", "size": len(data)}

    def layer(self, root, seconds, chosen):
        """(its descriptor, the checksum of its content)"""
        scratch = self.folder / "layer"
        plain, packed = tree.write(scratch, root, seconds, chosen=chosen)
        scratch.rename(self.folder / packed)
        size = (self.folder / packed).stat().st_size
        return {"mediaType": "application/vnd.oci.image.layer.v1.tar+gzip", "digest": f"sha256:{packed}", "size": size}, f"sha256:{plain}"


def is_program(name):
    return name.startswith(PROGRAMS)


def is_system(name):
    return not name.startswith(PROGRAMS + EMPTY)


def write(target, root, name, version, config, seconds, architecture, scratch):
    """The image NAME:VERSION. scratch: an empty folder."""
    blobs = Blobs(scratch)
    layers, contents = zip(*(blobs.layer(root, seconds, chosen) for chosen in (is_system, is_program)))
    created = datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    image = blobs.json("config", {
        "created": created, "architecture": architecture, "os": "linux", "config": config, "rootfs": {"type": "layers", "diff_ids": contents},
        "history": [{"created": created, "created_by": "Debian's packages"}, {"created": created, "created_by": "holdfastd and holdfast"}]})
    manifest = blobs.json("manifest", {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": image, "layers": layers})
    # The second is where containerd and podman look for the whole name.
    manifest["annotations"] = {"org.opencontainers.image.ref.name": version, "io.containerd.image.name": f"docker.io/library/{name}:{version}"}
    files = {"oci-layout": {"imageLayoutVersion": "1.0.0"},
             "index.json": {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": [manifest]},
             "manifest.json": [{"Config": place(image), "RepoTags": [f"{name}:{version}"], "Layers": [place(layer) for layer in layers]}]}
    for file, content in files.items():
        (scratch / file).write_text(json.dumps(content, sort_keys=True), "utf-8")
    with tarfile.open(target, "w") as archive:
        for path in sorted(tree.entries(scratch)):
            archive.add(path, str(path.relative_to(scratch)), recursive=False, filter=lambda entry: owned_by_none(entry, seconds))


def place(descriptor):
    """Below the archive's top."""
    return str(Path("blobs", *descriptor["digest"].split(":")))


def owned_by_none(entry, seconds):
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    entry.mtime = seconds
    entry.mode = 0o755 if entry.isdir() else 0o644
    return entry
