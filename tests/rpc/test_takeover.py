"""A daemon that is taking over holds requests, and serves them when it leads."""
import http.client
import json
import socket
import threading
import unittest

from tests.lib.fake_s3 import FakeS3, MemoryStore
from tests.rpc.harness import BOUND_S, Daemon, JobManager, on_bucket, request

JOB = "a" * 32


class Starting(Daemon):
    def is_ready(self):
        return self.call("GET", "/healthz")[0] == 200


class Takeover(unittest.TestCase):
    """The bucket delays the seal of a restarted daemon until `may_seal` is set."""

    def setUp(self):
        bucket = self.enterContext(FakeS3(MemoryStore()))
        self.may_seal = threading.Event()
        self.daemon = Starting()
        self.addCleanup(self.daemon.remove)
        self.daemon.settings = on_bucket(bucket)
        self.manager = JobManager(self.daemon.start()).wait_granted()
        self.daemon.kill()

        def delay(message):
            if message.method == "PUT" and "/log/" in message.path:
                self.may_seal.wait(BOUND_S)
        bucket.server.before_request = delay
        self.addCleanup(self.may_seal.set)
        self.daemon.start()
        self.renewal = f"{self.manager.base}/sessions/{self.manager.sid}/renew"

    def send(self, data):
        link = self.enterContext(self.daemon.link())
        link.sendall(data)
        return link

    def answer(self, link):
        response = http.client.HTTPResponse(link)
        response.begin()
        return response.status, json.loads(response.read())

    def test_requests_wait_for_the_end_of_the_takeover(self):
        fence = {"Holdfast-Session": self.manager.sid, "Holdfast-Fence": self.manager.fence}
        links = [self.send(request("POST", self.renewal)), self.send(request("GET", self.manager.base + "/leader")),
                 self.send(request("POST", f"{self.manager.base}/jobs/{JOB}/counter/reserve", {"count": 5}, fence))]
        self.send(request("POST", self.renewal)).close()
        self.assertEqual(self.daemon.call("GET", "/readyz")[0], 503)  # it was accepted after the others, and is not held
        self.may_seal.set()
        self.assertEqual([self.answer(link)[0] for link in links], [200] * 3)
        links[2].sendall(request("POST", self.renewal))
        self.assertEqual(self.answer(links[2])[0], 200)

    def test_the_wait_is_bounded_and_keeps_the_connection(self):
        link = self.send(request("POST", self.renewal))
        code, body = self.answer(link)
        self.assertEqual((code, body["status"]), (421, "NOT_LEADER"))
        link.sendall(request("POST", self.renewal))
        self.may_seal.set()
        self.assertEqual(self.answer(link)[0], 200)

    def test_a_request_that_its_client_gave_up_attaches_no_stream(self):
        link = self.send(request("GET", f"{self.manager.base}/sessions/{self.manager.sid}/events?contend=true"))
        link.shutdown(socket.SHUT_WR)
        self.assertEqual(self.daemon.call("GET", "/readyz")[0], 503)
        self.may_seal.set()
        self.assertEqual(self.answer(link)[0], 421)

    def test_the_daemon_stops_while_it_holds_requests(self):
        self.send(request("POST", self.renewal))
        self.send(request("POST", self.manager.base + "/sessions", {}))
        self.assertEqual(self.daemon.call("GET", "/readyz")[0], 503)
        self.daemon.process.terminate()
        self.may_seal.set()
        self.assertEqual(self.daemon.process.wait(BOUND_S), 0)
