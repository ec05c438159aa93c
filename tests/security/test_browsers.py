"""A daemon without an access file, as a first start has it: what a web page in a browser of the same machine gets from it."""
import os
import unittest
from pathlib import Path

from tests.rpc.harness import Daemon, JobManager

JOB = "0123456789abcdef" * 2


class Pages(unittest.TestCase):
    def daemon(self, **settings):
        daemon = Daemon(**settings)
        self.addCleanup(daemon.remove)
        return daemon.start()

    def test_a_name_that_was_led_here_gets_nothing(self):
        """DNS rebinding: for the browser the page is then of the same origin."""
        daemon = self.daemon()
        jm = JobManager(daemon).wait_granted()
        self.assertEqual(jm.call("PUT", f"/graphs/{JOB}", b"graph", {"Content-Type": "application/octet-stream"})[0], 200)
        for host in ("evil.example", f"evil.example:{daemon.port}", "localhost.evil.example", "127.0.0.1.evil.example", "1.evil.example"):
            for head in ({"Host": host, "Accept-Language": "en"}, {"Host": host, "Origin": f"http://{host}"},
                         {"Host": host, "Origin": f"http://{host}", "Sec-Fetch-Site": "same-origin"}):
                with self.subTest(head):
                    for path in (f"{jm.base}/graphs/{JOB}", "/v1/leaders", "/", "/healthz"):
                        code, answer, _ = daemon.call("GET", path, headers=head)
                        self.assertEqual((code, answer["status"]), (403, "FORBIDDEN"), path)
                        self.assertIn("advertise", answer["message"])
                    self.assertEqual(jm.call("DELETE", "", headers=head)[0], 403)
        self.assertEqual(jm.call("GET", f"/graphs/{JOB}")[1], b"graph")

    def test_a_form_of_another_site_does_nothing(self):
        daemon = self.daemon()
        jm = JobManager(daemon).wait_granted()
        self.assertEqual(jm.commit(JOB, 1)[0], 200)
        trash = jm.call("DELETE", f"/jobs/{JOB}")[1]["trash"]
        for head in ({"Sec-Fetch-Site": "cross-site"}, {"Sec-Fetch-Site": "same-site"}, {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate"},
                     {"Origin": "http://evil.example"}, {"Origin": "null"}, {"Origin": "http://localhost:1"}):
            for path in ("/v1/step-down", "/v1/alerts/test", f"/v1/trash/{trash}/restore"):
                with self.subTest(head=head, path=path):
                    code, answer, _ = daemon.call("POST", path, "x", {"Content-Type": "text/plain", **head})
                    self.assertEqual(code, 403, answer)
                    self.assertIn("cross-site", answer["message"])
        self.assertEqual(daemon.call("GET", "/v1/audit")[1]["audit"], [])

    def test_people_and_programs_get_in(self):
        daemon = self.daemon(advertise="holdfast.example:7070")
        own = f"127.0.0.1:{daemon.port}"
        for head in ({}, {"Host": "a-name-of-our-own"}, {"Host": "localhost:1", "Accept-Language": "en"}, {"Host": "LOCALHOST"}, {"Host": "[::1]:7070", "Accept-Language": "en"},
                     {"Host": "127.0.0.2", "Accept-Language": "en"}, {"Host": "Holdfast.example", "Accept-Language": "en"},
                     {"Host": own, "Origin": f"http://{own}"}, {"Host": own, "Origin": f"http://{own}", "Sec-Fetch-Site": "same-origin"},
                     {"Sec-Fetch-Site": "none"}, {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate"}):
            with self.subTest(head):
                self.assertEqual(daemon.call("GET", "/v1/status", headers=head)[0], 200)

    def test_with_credentials_any_name_will_do(self):
        """A page has no token, and people reach such a daemon through proxies and names of their own."""
        access = Path(self.daemon().folder) / "access"
        token = os.urandom(16).hex()
        access.write_text(f"ops admin * token {token}\n")
        daemon = Daemon(security_access__file=access)
        daemon.headers = {"Authorization": "Bearer " + token}
        self.addCleanup(daemon.remove)
        daemon.start()
        self.assertEqual(daemon.call("GET", "/v1/status", headers={"Host": "flink.example"})[0], 200)
        self.assertEqual(daemon.call("POST", "/v1/step-down", headers={"Sec-Fetch-Site": "cross-site"})[0], 403)


if __name__ == "__main__":
    unittest.main(verbosity=2)
