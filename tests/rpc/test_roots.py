"""GET /v1/roots against a real daemon. tests/unit/test_catalog_roots.c covers the listing of random catalogs."""
import re
import struct
import unittest

from tests.deletion import flink_format
from tests.rpc.harness import Daemon, JobManager

JOB = "0123456789abcdef" * 2
OCTETS = {"Content-Type": "application/octet-stream"}


def graph_restoring(path):
    """The restore path is the last field of the graph."""
    return flink_format.job_graph("orders")[:-1] + b"\x74" + struct.pack(">H", len(path)) + path.encode()


class Roots(unittest.TestCase):
    def setUp(self):
        self.daemon = Daemon().start()
        self.addCleanup(self.daemon.remove)
        self.jm = JobManager(self.daemon, "orders", storage_dir="s3://b/ha/", checkpoint_dir="s3://b/cp").wait_granted()

    def page(self, query=""):
        code, page, _ = self.daemon.call("GET", "/v1/roots" + query)
        self.assertEqual(code, 200, page)
        return page

    def uris(self, kind, state):
        page = self.page()
        self.assertIsNone(page["incomplete"])
        return [root["uri"] for root in page["roots"] if (root["kind"], root["state"]) == (kind, state)]

    def store(self, path, payload):
        self.assertEqual(self.jm.call("PUT", path, payload, OCTETS)[0], 200)

    def reads(self):
        metrics = self.daemon.raw(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n", timeout=30)[0].decode()
        return sum(float(value) for value in re.findall(r'^holdfast_\w+_(?:total|count)\{[^}]*"read"[^}]*\} (\S+)', metrics, re.M))

    def test_a_restore_path_is_a_root_until_the_first_checkpoint(self):
        self.store(f"/graphs/{JOB}", graph_restoring("s3://b/sp/savepoint-1"))
        before = self.reads()
        self.assertEqual(self.uris("checkpoint", "declared"), ["s3://b/sp/savepoint-1"])
        once = self.reads()
        self.assertEqual(self.uris("checkpoint", "declared"), ["s3://b/sp/savepoint-1"])
        self.assertGreater(once - before, self.reads() - once, "only the first listing reads the graph")
        self.daemon.kill()
        self.daemon.start()
        self.assertEqual(self.uris("checkpoint", "declared"), ["s3://b/sp/savepoint-1"])
        self.assertEqual(self.jm.commit(JOB, 5)[0], 200)
        self.assertEqual(self.uris("checkpoint", "declared"), [])

    def test_a_job_in_the_trash_keeps_its_restore_path_and_its_jars(self):
        self.store(f"/graphs/{JOB}", graph_restoring("s3://b/sp/savepoint-1"))
        self.store(f"/applications/{'a' * 32}", b"an application")
        self.assertEqual(self.jm.call("DELETE", f"/jobs/{JOB}")[0], 200)
        self.assertEqual(self.uris("checkpoint", "declared"), ["s3://b/sp/savepoint-1"])
        self.assertEqual(self.uris("files", "trash"), [f"s3://b/ha/orders/blob/job_{JOB}"])
        self.assertEqual(self.uris("files", "active"), [f"s3://b/ha/orders/blob/application_{'a' * 32}"])

    def test_a_graph_that_cannot_be_parsed_is_reported(self):
        self.store(f"/graphs/{JOB}", graph_restoring("s3://b/sp/savepoint-1")[:-3])
        self.assertIn(f"restore path of job {JOB}", self.page()["not_checked"])

    def test_pages_lose_no_root_while_jobs_move(self):
        """A job that is restored from the trash moves to a key that the first page has passed."""
        jobs = [f"{index:032x}" for index in range(4)]
        for job in jobs:
            self.assertEqual(self.jm.commit(job, 1)[0], 200)
        trash = self.jm.call("DELETE", f"/jobs/{jobs[0]}")[1]["trash"]
        page = self.page("?limit=2")
        seen, revision = page["roots"], page["revision"]
        self.assertEqual(self.daemon.call("POST", f"/v1/trash/{trash}/restore")[0], 200)
        while "next" in page:
            self.assertEqual(self.jm.commit(jobs[3], len(seen))[0], 200)
            page = self.page("?limit=2&after=" + page["next"])
            self.assertEqual(page["revision"], revision)
            seen += page["roots"]
        self.assertEqual(sorted(root["job"] for root in seen if root["kind"] == "checkpoint"), jobs)

    def test_a_list_that_was_dropped_is_not_continued(self):
        self.assertEqual(self.jm.commit(JOB, 1)[0], 200)
        first = self.page("?limit=1")["next"]
        self.daemon.kill()
        self.daemon.start()
        for after in (first, "x", "-1", "0" * 32 + "-0"):
            self.assertEqual(self.daemon.call("GET", "/v1/roots?after=" + after)[1]["status"], "CONFLICT")


if __name__ == "__main__":
    unittest.main()
