"""A real MinIO on loopback, with one or more pools of four drives."""
from __future__ import annotations

import json
import subprocess
import urllib.parse
from pathlib import Path
from xml.etree import ElementTree

from tests.lib import http, programs
from tests.lib.failure import wait_until
from tests.lib.process import Process
from tests.lib.s3 import REGION, S3


class Minio(S3):
    def __init__(self, work: Path, pools: int = 1) -> None:
        super().__init__(work)
        self.pools = pools

    def start(self) -> Minio:
        """After a stop, a higher `pools` expands the server."""
        self.work.mkdir(parents=True, exist_ok=True)
        drives = [f"{self.work}/pool{pool}-{{1...4}}" for pool in range(self.pools)]
        environment = {"MINIO_ROOT_USER": self.access_key, "MINIO_ROOT_PASSWORD": self.secret_key, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
                       "HOME": str(self.work), "MINIO_CI_CD": "1"}  # the last allows several drives on one disk
        self.process = Process("MinIO", [programs.minio(), "server", "--quiet", "--address", f"{self.host}:{self.port}", *drives],
                               self.work / "minio.log", environment).start()
        wait_until(lambda: self.process.require_alive() or self._has_bucket(), 120, "MinIO to serve", poll=0.2)
        return self

    def _has_bucket(self) -> bool:
        if http.call("GET", f"{self.endpoint}/minio/health/cluster")[0] != 200:
            return False
        created = subprocess.run(["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-X", "PUT", "--aws-sigv4", f"aws:amz:{REGION}:s3",
                                  "-u", f"{self.access_key}:{self.secret_key}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
                                  f"{self.endpoint}/{self.bucket}"], capture_output=True, text=True, check=False)
        return created.stdout in ("200", "409")

    def signed(self, method: str, target: str, service: str, *arguments: str) -> str:
        """The response to a request of the root user."""
        return subprocess.run(["curl", "-sS", "--fail-with-body", "-X", method, "--aws-sigv4", f"aws:amz:{REGION}:{service}", "-u", f"{self.access_key}:{self.secret_key}",
                               *arguments, self.endpoint + target], capture_output=True, text=True, check=True).stdout

    def settings_under(self, policy: object) -> dict[str, str]:
        """The daemon's settings with temporary keys, which have only the permissions of an IAM policy."""
        form = urllib.parse.urlencode({"Action": "AssumeRole", "Version": "2011-06-15", "Policy": json.dumps(policy)})
        keys = ElementTree.fromstring(self.signed("POST", "/", "sts", "-d", form))
        (path := self.work / "credentials").touch(0o600)
        path.write_text("[default]\n" + "".join(f"aws_{key} = {keys.findtext('.//{*}' + key.title().replace('_', ''))}\n"
                                                for key in ("access_key_id", "secret_access_key", "session_token")), "utf-8")
        return {**{name: value for name, value in self.settings().items() if not name.endswith("-key")}, "s3.credentials-file": str(path)}
