"""The base class of the cases that use data of earlier releases, and of their recorder."""
from __future__ import annotations

import json
import os
import re
import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.deletion.scenario import Scenario

#: The fixtures that predate tests/compat. Their GC runs name a directory that no longer exists, as on another mount point.
FIRST_FIXTURES = Path(__file__).parent / "older_versions"


class OlderData(Scenario):
    def variables(self) -> dict[str, str]:
        """What differs between two sandboxes."""
        return {"$WORK": self.sandbox.work, "$SANDBOX": os.path.dirname(self.sandbox.work), "$ENDPOINT": f"http://127.0.0.1:{self.daemon.port}",
                "$KUBERNETES": self.kubernetes.api.server.url, "$BUCKET": self.sandbox.bucket.server.url.removeprefix("http://")}

    def generalize(self, data: bytes) -> bytes:
        for name, value in self.variables().items():
            data = re.sub(re.escape(value).encode() + rb"(?!\w)", name.encode(), data)
        return data

    def localize(self, text: str) -> str:
        for name, value in self.variables().items():
            text = text.replace(name, value)
        return text

    def unpack(self, files: Mapping[str, str]) -> None:
        """A fixture has no modification times. Each _metadata is written after the state files, as Flink writes it."""
        for path, text in sorted(files.items(), key=lambda each: each[0].endswith("/_metadata")):
            self.storage.write(f"{self.sandbox.work}/{path}", (text if path.startswith("store/") else self.localize(text)).encode("latin-1"))

    def load(self, case: Mapping[str, Any], name: str, settings: Mapping[str, str] | None = None) -> None:
        """Puts the sandbox into the recorded state, no earlier than at the recorded time. A recorded metadata store replaces the daemon's."""
        if self.storage.scheme != case["scheme"] or self.transcript:
            self.reset(in_bucket=case["scheme"] == "s3")
        self.transcript.append(f"[fixture: {name}]")
        self.clock.advance(wall=max(0, case.get("time", 0) + 1 - int(self.clock.now())))
        has_store = "store/meta/store" in case["written"]
        if has_store:
            self.sandbox.replicas.kill()
            shutil.rmtree(f"{self.sandbox.work}/store")
        self.unpack(case["written"])
        self.kubernetes.api.resources.update({("configmaps", name): resource for name, resource in case.get("config_maps", {}).items()})
        if has_store or settings:
            self.sandbox.restart_daemon(settings)
        self.removed = {f"{self.sandbox.work}/{path}": text.encode("latin-1") for path, text in case["removed"].items()}
        self.answers = json.loads(self.localize(json.dumps(case.get("answers"))))

    def succeed(self, *arguments: str) -> str:
        result = self.holdfast(*arguments)
        self.check(result.code == 0, "the command failed")
        return result.output

    def json(self, *arguments: str) -> Any:
        """The JSON output of a command that must succeed, without the notes around it."""
        result = self.attempt(*arguments, "-o", "json", confirm=False)
        start = re.search(r"^[{\[]", result.output, re.M)
        self.check(result.code == 0 and start, "the command failed")
        assert start
        return json.JSONDecoder().raw_decode(result.output, start.start())[0]

    def config_map_data(self) -> dict[str, Any]:
        return {name: resource.get("data") for (kind, name), resource in self.kubernetes.api.resources.items() if kind == "configmaps"}

    # The commands that both the recorded release and the present one run

    def import_command(self, target: str = "holdfast") -> tuple[str, ...]:
        return "import", f"{self.sandbox.work}/export", "--to", target, "--cluster-id", "orders", "--storage-dir", self.uri(f"{self.storage.root}/ha2")

    def move_command(self) -> tuple[str, ...]:
        return ("import", "--from", "kubernetes", "--to", "holdfast", "--cluster-id", "orders", "--move", "--with-files",
                "--rewrite", f"{self.uri(self.cp1)}={self.uri(self.cp2)}")

    @property
    def mirror(self) -> str:
        return f"{self.storage.root}/mirror"

    def mirror_command(self, keep: int) -> tuple[str, ...]:
        return "checkpoints", "mirror", self.uri(self.cp1), self.uri(self.mirror), "--keep", str(keep)

    def mirror_settings(self) -> dict[str, str]:
        return {"mirror.target": "s3://bkt/mirror", "mirror.keep": "2"}

    def mirror_reports(self) -> dict[str, Any]:
        return {"advice": self.json("checkpoints", "restore-advice", self.uri(self.mirror))}
