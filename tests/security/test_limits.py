"""What one client may take, and that others do not feel it: floods, slow requests and hoarders on loopback.

127.0.0.1 floods, 127.0.0.2 is somebody else: the daemon tells clients apart by their address.
"""
import http.client
import json
import os
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.lib import pytest_main
from tests.lib.floods import Floods, client_hello
from tests.lib.token_reviews import AUDIENCE, TokenReviews
from tests.rpc.harness import Daemon, JobManager

HEALTH = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
OTHER = ("127.0.0.2", 0)
ADMIN = {"Authorization": "Bearer the-token-of-the-operators"}
FLOOD_S = 6.0


class Elsewhere(Daemon):
    """The daemon as its clients of another address see it."""

    def __init__(self, daemon, address=OTHER[0], token=None):
        super().__init__()
        self.remove()
        self.port, self.tls, self.address = daemon.port, daemon.tls, address
        self.headers = {"Authorization": f"Bearer {token}"} if token else daemon.headers

    def connect(self, timeout):
        source = (self.address, 0)
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=timeout, context=self.tls, source_address=source)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout, source_address=source)


class Limits(unittest.TestCase):
    def daemon(self, **settings):
        daemon = Daemon(**settings)
        self.addCleanup(daemon.remove)
        return daemon.start()

    def link(self, daemon, source=None):
        link = socket.create_connection(("127.0.0.1", daemon.port), timeout=60, source_address=source)
        self.addCleanup(link.close)
        return link

    @staticmethod
    def answered(link):
        try:
            link.sendall(HEALTH)
            return link.recv(4096).startswith(b"HTTP/1.1 200")
        except OSError:
            return False

    def wait(self, condition):
        end = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), end)
            time.sleep(0.02)

    def test_an_address_gets_so_many_connections_and_leaves_the_others_to_others(self):
        daemon = self.daemon(limit_connections="200", limit_connections__per__address="20")
        self.wait(lambda: Elsewhere(daemon).call("GET", "/v1/status")[1]["connections"] == 1)  # those of the start are gone
        links = [self.link(daemon) for _ in range(40)]
        served = [link for link in links if self.answered(link)]
        self.assertEqual(len(served), 20)
        others = [self.link(daemon, OTHER) for _ in range(20)]
        self.assertTrue(all(self.answered(link) for link in others))
        served[0].close()
        self.wait(lambda: self.answered(self.link(daemon)))  # its place is free again
        for link in links + others:
            link.close()

        def refused():
            try:
                text = Elsewhere(daemon).call("GET", "/metrics")[1].decode()
            except (OSError, http.client.HTTPException):  # its places are still taken
                return 0
            return next(int(line.split()[1]) for line in text.splitlines() if line.startswith("holdfast_connections_refused"))
        self.wait(lambda: refused() >= 20)

    def test_a_flood_waits_for_its_turn_and_nobody_waits_with_it(self):
        rate, count = 1000, 5000
        daemon = self.daemon(limit_requests__per__second=str(rate))
        link = self.link(daemon)
        received, begin = [0], time.monotonic()

        def read():
            rest = b""
            while received[0] < count:
                piece = link.recv(65536)
                if not piece:
                    return
                rest += piece
                received[0] += rest.count(b"HTTP/1.1 200 OK")
                rest = rest[-14:] if not rest.endswith(b"HTTP/1.1 200 OK") else b""
        reader = threading.Thread(target=read)
        reader.start()
        sender = threading.Thread(target=lambda: link.sendall(HEALTH * count))
        sender.start()
        other, during = Elsewhere(daemon), 0
        while received[0] < count and time.monotonic() < begin + 120:
            self.assertEqual(other.call("GET", "/healthz")[0], 200)
            during += received[0] < count
        sender.join(60)
        reader.join(60)
        took = time.monotonic() - begin
        self.assertEqual(received[0], count)  # late, and none refused
        self.assertGreaterEqual(took, (count - rate) / rate * 0.95)
        self.assertGreater(during, 10)
        text = other.call("GET", "/metrics")[1].decode()
        self.assertNotIn("holdfast_requests_throttled_total 0\n", text)

    def test_bodies_that_are_hoarded_are_bounded_in_all(self):
        daemon = self.daemon(limit_bodies="1MiB", timeout_body="60s")
        head = (b"POST /v1/clusters/default/c1/sessions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                b"Content-Length: 700000\r\n\r\n")
        hoarders = [self.link(daemon) for _ in range(4)]
        for link in hoarders:
            try:
                link.sendall(head + b" " * 600000)
            except OSError:  # refused in the middle of it
                pass
        refused = {}
        while len(refused) < 3:  # whichever they are: there is room for one
            ready = select.select([link for link in hoarders if link not in refused], [], [], 60)[0]
            self.assertTrue(ready)
            for link in ready:
                refused[link] = link.recv(4096)
        for answer in refused.values():
            self.assertTrue(answer.startswith(b"HTTP/1.1 429") and b'"LIMIT"' in answer, answer)
        for link in hoarders:
            link.close()
        end = time.monotonic() + 60
        body = json.dumps({"session": "a" * 32, "holder": "h", "ttl_ms": 5000}) + " " * 600000
        while daemon.call("POST", "/v1/clusters/default/c1/sessions", body, {"Content-Type": "application/json"})[0] != 200:
            self.assertLess(time.monotonic(), end)

    def test_leaderships_outlive_a_flood(self):
        daemon = self.daemon(limit_requests__per__second="2000", limit_connections__per__address="300", timeout_header="2s")
        manager = JobManager(Elsewhere(daemon), ttl_ms=60000).wait_granted(60)
        ended = threading.Event()

        def flood(kind):
            while not ended.is_set():
                try:
                    with socket.create_connection(("127.0.0.1", daemon.port), timeout=5) as link:
                        if kind == 0:  # answers that nobody reads
                            while not ended.is_set():
                                link.sendall(HEALTH * 1000)
                        elif kind == 1:  # a header that never ends
                            while not ended.wait(0.05):
                                link.sendall(b"G")
                        elif kind == 2:  # what is no HTTP
                            link.sendall(os.urandom(4096))
                            link.recv(4096)
                        else:  # comes and goes
                            link.sendall(HEALTH[:7])
                except OSError:
                    pass
        threads = [threading.Thread(target=flood, args=(number % 4,)) for number in range(24)]
        for thread in threads:
            thread.start()
        try:
            end, number = time.monotonic() + 6, 0
            while time.monotonic() < end or number <= 10:  # however slow this machine is
                number += 1
                self.assertEqual(manager.commit("0123456789abcdef" * 2, number)[0], 200)
                self.assertEqual(manager.call("POST", f"/sessions/{manager.sid}/renew", {})[0], 200)
        finally:
            ended.set()
            for thread in threads:
                thread.join(60)
        self.assertEqual(Elsewhere(daemon).call("GET", "/v1/leaders")[1]["leaders"][0]["fence"], manager.fence)


class Renewing:
    """A JobManager that proves itself by a service account's token and renews its session over one connection."""

    def __init__(self, daemon, number):
        self.place = Elsewhere(daemon, f"127.0.1.{number}", f"default.flink.{number}")
        self.manager = JobManager(self.place, f"c{number}", ttl_ms=30000).wait_granted()
        self.link = self.place.connect(60)

    def renew(self):
        """(code, answer, seconds)"""
        begin = time.monotonic()
        self.link.request("POST", f"{self.manager.base}/sessions/{self.manager.sid}/renew", "{}",
                          {**self.place.headers, "Content-Type": "application/json"})
        answer = self.link.getresponse()
        return answer.status, answer.read(), time.monotonic() - begin


class UnderFlood(unittest.TestCase):
    """TLS with an RSA key, tokens of service accounts: what costs the daemon most, and its clients nothing."""

    def setUp(self):
        self.folder = Path(tempfile.mkdtemp(prefix="holdfast-flood-"))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.reviews = TokenReviews().start()
        self.addCleanup(self.reviews.close)

    def daemon(self, **settings):
        certificate, key, access = (self.folder / name for name in ("tls.crt", "tls.key", "access"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:3072", "-nodes", "-keyout", key, "-out", certificate, "-days", "2",
                        "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
        access.write_text("ops admin * token the-token-of-the-operators\nflink jobmanager {namespace}/* serviceaccount */flink\n")
        daemon = Daemon(listen_tls_certificate__file=certificate, listen_tls_key__file=key, security_access__file=access,
                        security_kubernetes_audience=AUDIENCE, **settings,
                        security_kubernetes_kubeconfig=self.reviews.kubeconfig(self.folder / "kubeconfig"))
        daemon.tls, daemon.headers = ssl.create_default_context(cafile=str(certificate)), ADMIN
        self.addCleanup(daemon.remove)
        return daemon.start()

    def test_open_connections_are_served_between_handshakes(self):
        daemon, hello = self.daemon(timeout_header="60s"), client_hello()
        old = Elsewhere(daemon).connect(60)
        old.connect()
        links = []
        for _ in range(900):
            links.append(socket.create_connection(("127.0.0.1", daemon.port), timeout=60, source_address=("127.0.0.3", 0)))
            self.addCleanup(links[-1].close)
        daemon.process.send_signal(signal.SIGSTOP)  # all of it is there when the daemon looks
        for link in links:
            link.sendall(hello)
        old.request("GET", "/healthz")
        daemon.process.send_signal(signal.SIGCONT)
        self.assertEqual(old.getresponse().status, 200)
        answered = len(select.select(links, [], [], 0)[0])
        self.assertLess(answered, len(links) / 2)  # in whatever time: it did not wait for all of them
        for link in links:  # and each has its turn
            self.assertTrue(link.recv(1))

    def test_what_costs_much_counts_as_many_requests(self):
        rate, count = 200, 30  # each as a tenth of a second's requests: 10 at once, 20 after at least 1.9 s
        daemon, hello = self.daemon(limit_requests__per__second=str(rate)), client_hello()
        begin = time.monotonic()
        links = [socket.create_connection(("127.0.0.1", daemon.port), timeout=60, source_address=("127.0.0.3", 0)) for _ in range(count)]
        for link in links:
            self.addCleanup(link.close)
            link.sendall(hello)
        for link in links:
            self.assertTrue(link.recv(1))
        self.assertGreater(time.monotonic() - begin, 1.5)
        link, begin = Elsewhere(daemon).connect(60), time.monotonic()
        for _ in range(count):
            link.request("GET", "/v1/status", headers={"Authorization": "Bearer nobody's"})
            answer = link.getresponse()
            answer.read()
            self.assertEqual(answer.status, 401)
        self.assertGreater(time.monotonic() - begin, 1.5)

    def test_strangers_take_no_place_of_others(self):
        daemon = self.daemon(security_kubernetes_cache="100ms")
        known = Elsewhere(daemon, "127.0.0.3", "default.flink.known")
        path = "/v1/clusters/default/c1/leader"
        self.assertEqual(known.call("GET", path)[0], 200)
        links = [Elsewhere(daemon).connect(60) for _ in range(150)]
        for link in links:
            self.addCleanup(link.close)
            link.connect()
        self.reviews.answer_s.value = 0.1
        for number, link in enumerate(links):
            link.request("GET", path, headers={"Authorization": f"Bearer stranger-{number}"})
        self.assertEqual(known.call("GET", path)[0], 200)  # what was said of it is over
        self.assertEqual(Elsewhere(daemon, "127.0.0.4", "default.flink.new").call("GET", path)[0], 200)
        codes = [link.getresponse().status for link in links]
        self.assertEqual(set(codes), {401, 429})
        self.assertLessEqual(self.reviews.connections.value, 4)  # one for each thread that asks
        self.reviews.answer_s.value = 0
        self.reviews.revoked.value = 1
        end = time.monotonic() + 60
        while known.call("GET", path)[0] != 401:
            self.assertLess(time.monotonic(), end)

    def test_a_hundred_leaderships_outlive_it(self):
        daemon = self.daemon(security_kubernetes_cache="2s", limit_namespace_state="8MiB")
        greedy = JobManager(Elsewhere(daemon, "127.0.0.2", "greedy.flink.1"), "c", "greedy").wait_granted()
        head = {**greedy.daemon.headers, "Holdfast-Session": greedy.sid, "Holdfast-Fence": str(greedy.fence)}
        with ThreadPoolExecutor(10) as threads:
            managers = list(threads.map(lambda number: Renewing(daemon, number), range(1, 101)))
            fences = {one.manager.base: one.manager.fence for one in managers}
            slowest, renewed, newcomers = 0.0, 0, 0
            with Floods(daemon.port, "127.0.0.2", FLOOD_S + 60, f"{greedy.base}/results", head) as floods:
                end = time.monotonic() + FLOOD_S
                while time.monotonic() < end:
                    for code, answer, took in threads.map(Renewing.renew, managers):
                        self.assertEqual(code, 200, answer)
                        slowest, renewed = max(slowest, took), renewed + 1
                    newcomers += 1
                    place = Elsewhere(daemon, f"127.0.2.{newcomers % 250 + 1}", f"default.flink.new{newcomers}")
                    code, answer, _ = place.call("GET", "/v1/clusters/default/c1/leader")
                    self.assertEqual(code, 200, answer)
                done = {kind: count.value for kind, count in floods.done.items()}
        print(f"flood: {done}; {renewed} renewals, the slowest took {slowest * 1000:.0f} ms; {newcomers} newcomers; "
              f"{self.reviews.asked.value} questions over {self.reviews.connections.value} connections")
        self.assertTrue(all(done.values()), done)
        used = re.search(r'^holdfast_quota_used{flink_namespace="greedy",quota="state"} (\d+)$', daemon.call("GET", "/metrics")[1].decode(), re.MULTILINE)
        self.assertLessEqual(int(used[1]), 10 << 20)
        leaders = [one for one in daemon.call("GET", "/v1/leaders")[1]["leaders"] if one["namespace"] != "greedy"]
        self.assertEqual({f"/v1/clusters/{one['namespace']}/{one['cluster']}": one["fence"] for one in leaders}, fences)
        self.assertFalse(self.reviews.wrong.value)


if __name__ == "__main__":
    if "--seconds" in sys.argv:
        at = sys.argv.index("--seconds")
        FLOOD_S = float(sys.argv[at + 1])
        del sys.argv[at:at + 2]
    sys.exit(pytest_main.run(__name__, sys.argv[1:]))
