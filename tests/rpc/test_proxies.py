"""A JobManager behind a real nginx and a real HAProxy, each with the settings that its Debian package installs."""
from __future__ import annotations

import contextlib
import copy
import shutil
import socket
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.lib.failure import wait_until
from tests.lib.ports import free_port
from tests.lib.process import Process
from tests.rpc.harness import Daemon, JobManager, Stream

SOON_S = 10  # a heartbeat comes every 2 s, and 4 KiB of them would take minutes


def nginx(folder: Path, port: int, backend: int) -> list[str]:
    """The package's own file, with paths of the test, and a site that only passes on."""
    site = folder / "site"
    site.write_text(f"server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://127.0.0.1:{backend}; }} }}\n", "utf-8")
    text = Path("/etc/nginx/nginx.conf").read_text("utf-8")
    for installed, ours in (("/run/nginx.pid", folder / "pid"), ("/var/log/nginx", folder), ("/etc/nginx/sites-enabled/*", site),
                            ("worker_processes auto", "worker_processes 1")):
        if installed not in text:
            raise AssertionError(f"nginx.conf has no {installed}")
        text = text.replace(installed, str(ours))
    config = folder / "nginx.conf"
    config.write_text(text, "utf-8")
    return ["nginx", "-p", str(folder), "-c", str(config), "-g", "daemon off;"]


def haproxy(folder: Path, port: int, backend: int) -> list[str]:
    """The defaults of the package's own file, and a frontend that only passes on."""
    _, found, defaults = Path("/etc/haproxy/haproxy.cfg").read_text("utf-8").partition("\ndefaults\n")
    config = folder / "haproxy.cfg"
    config.write_text(f"{found}{defaults}\nlisten holdfast\n  bind 127.0.0.1:{port}\n  option httpchk GET /healthz?ready=1\n"
                      f"  server hf 127.0.0.1:{backend} check inter 100ms fall 1\n", "utf-8")
    return ["haproxy", "-db", "-f", str(config)]


class Proxies(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = Daemon().start()
        self.addCleanup(self.daemon.remove)

    def behind(self, command: Callable[[Path, int, int], list[str]]) -> Any:
        """The daemon as its clients see it through the proxy."""
        folder = Path(tempfile.mkdtemp(prefix="holdfast-proxy-"))
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        folder.chmod(0o755)
        port = free_port()
        process = Process("proxy", command(folder, port, self.daemon.port), folder / "log").start()
        self.addCleanup(process.stop)

        def listens() -> bool:
            process.require_alive()
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), timeout=2):
                return True
            return False
        wait_until(listens, 30, "the proxy to listen")
        seen = copy.copy(self.daemon)
        seen.port = port
        seen.connect = lambda timeout: Daemon.connect(seen, min(timeout, SOON_S))
        return seen

    def lead_and_follow(self, daemon: Daemon) -> None:
        first = JobManager(daemon).wait_granted(SOON_S)
        watch = Stream(daemon, f"{first.base}/leader/watch")
        self.assertEqual(watch.next("leader", timeout=SOON_S)["leader_session"], first.leader_session)
        second = JobManager(daemon)
        first.stream.close()  # as the kernel does for a killed process: the proxy passes it on
        second.wait_granted(SOON_S)
        self.assertGreater(second.fence, first.fence)
        self.assertNotEqual(watch.next("leader", timeout=SOON_S)["leader_session"], first.leader_session)
        watch.close()
        second.stream.close()

    def test_nginx(self) -> None:
        self.lead_and_follow(self.behind(nginx))

    def test_haproxy(self) -> None:
        self.lead_and_follow(self.behind(haproxy))


if __name__ == "__main__":
    unittest.main(verbosity=2)
