"""The protocol against a real daemon: docs/reference/http-api.md, section by section."""
import hashlib
import http.server
import json
import os
import re
import signal
import socket
import subprocess
import threading
import time
import unittest
import urllib.parse

from tests.rpc.harness import BOUND_S, CLI, Daemon, JobManager, Stream, request

JOB = "0123456789abcdef" * 2
OCTETS = {"Content-Type": "application/octet-stream"}


class Protocol(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.daemon = Daemon().start()

    @classmethod
    def tearDownClass(cls):
        code = cls.daemon.stop()
        cls.daemon.remove()
        assert code == 0, f"exit code {code}"

    def leader(self):
        return JobManager(self.daemon, cluster=self.id().split(".")[-1]).wait_granted()

    def expect(self, answer, code, status=None):
        self.assertEqual(answer[0], code, answer)
        if status:
            self.assertEqual(answer[1]["status"], status)
        return answer[1]

    # sessions and leadership

    def test_a_session_can_be_opened_again_with_the_same_content_only(self):
        jm = self.leader()
        body = {"session": jm.sid, "holder": "test:" + jm.sid[:4], "ttl_ms": 300000}
        self.expect(self.daemon.call("POST", jm.base + "/sessions", body), 200)
        body["holder"] = "somebody else"
        self.expect(self.daemon.call("POST", jm.base + "/sessions", body), 409, "EXISTS")

    def test_the_next_in_line_is_granted_when_the_connection_of_the_holder_closes(self):
        first = self.leader()
        second = JobManager(self.daemon, cluster=self.id().split(".")[-1])
        third = JobManager(self.daemon, cluster=self.id().split(".")[-1])
        first.stream.close()
        second.wait_granted()
        self.assertNotEqual(first.leader_session, second.leader_session)
        self.assertGreater(second.fence, first.fence)
        self.expect(self.daemon.call("POST", f"{first.base}/sessions/{first.sid}/renew", {}), 410, "GONE")
        self.expect(first.commit(JOB, 1), 409, "FENCED")
        second.stream.close()
        third.wait_granted()

    def test_a_reattached_stream_within_the_grace_keeps_the_leadership(self):
        with Daemon(session_close__grace="60s", session_ttl__min="61s") as daemon:
            jm = JobManager(daemon).wait_granted()
            jm.stream.close()
            again = Stream(daemon, f"{jm.base}/sessions/{jm.sid}/events?contend=true")
            event = again.next("granted")
            self.assertEqual(event["fence"], jm.fence)
            self.assertEqual(event["leader_session"], jm.leader_session)
            again.close()

    def test_sessions_that_are_closed_together_leave_no_leader(self):
        # The heir is closed while its grant is being written: its end has to undo the grant.
        cluster = self.id().split(".")[-1]
        for _ in range(10):
            managers = [JobManager(self.daemon, cluster=cluster).wait_granted()]
            managers += [JobManager(self.daemon, cluster=cluster) for _ in range(3)]
            self.daemon.process.send_signal(signal.SIGSTOP)
            try:
                links = [self.daemon.link() for _ in range(1 + len(managers))]
                links[0].sendall(request("GET", "/v1/clusters"))
                for link, manager in zip(links[1:], managers):
                    link.sendall(request("DELETE", f"{manager.base}/sessions/{manager.sid}"))
            finally:
                self.daemon.process.send_signal(signal.SIGCONT)
            for link in links:
                link.recv(65536)
                link.close()
            left = self.expect(self.daemon.call("GET", f"/v1/clusters/default/{cluster}/leader"), 200)
            self.assertEqual((left["holder"], left["leader_session"]), (None, None))

    def test_pipelined_reservations_never_share_an_id(self):
        # Answers of one record let the next requests of their connections in, all in one turn of the loop.
        jm = self.leader()
        head = {"Holdfast-Session": jm.sid, "Holdfast-Fence": str(jm.fence)}
        one = request("POST", f"{jm.base}/jobs/{JOB}/counter/reserve", {"count": 1}, head)
        count = 20
        links = [self.daemon.link() for _ in range(8)]
        for link in links:
            link.sendall(one * count)
        ids = []
        for link in links:
            text = b""
            while text.count(b'"from"') < count:
                piece = link.recv(65536)
                self.assertTrue(piece, text[-200:])
                text += piece
            ids += re.findall(rb'"from":\s*(\d+)', text)
            link.close()
        self.assertEqual(len(ids), len(set(ids)))

    def test_a_second_stream_replaces_the_first(self):
        jm = self.leader()
        second = Stream(self.daemon, f"{jm.base}/sessions/{jm.sid}/events?contend=true")
        self.assertEqual(jm.stream.next("replaced")["event"], "replaced")
        self.assertIsNone(jm.stream.next())
        second.close()

    def test_a_silent_session_ends_after_its_time_to_live(self):
        cluster = self.id().split(".")[-1]
        silent = JobManager(self.daemon, cluster=cluster, ttl_ms=4000).wait_granted()
        other = JobManager(self.daemon, cluster=cluster, ttl_ms=300000)
        other.wait_granted()
        self.assertEqual(silent.stream.next("ended")["event"], "ended")

    def test_closing_a_session_frees_the_leadership_and_can_be_repeated(self):
        first = self.leader()
        second = JobManager(self.daemon, cluster=self.id().split(".")[-1])
        self.assertTrue(self.expect(self.daemon.call("DELETE", f"{first.base}/sessions/{first.sid}"), 200)["ended"])
        second.wait_granted()
        self.assertFalse(self.expect(self.daemon.call("DELETE", f"{first.base}/sessions/{first.sid}"), 200)["ended"])

    def test_renewals_say_how_much_life_is_left(self):
        jm = self.leader()
        left = self.expect(self.daemon.call("POST", f"{jm.base}/sessions/{jm.sid}/renew", {}), 200)["remaining_ms"]
        self.assertTrue(0 < left <= 300000, left)

    def test_a_session_that_a_delayed_request_has_reopened_is_distinguishable(self):
        jm = self.leader()
        path = f"{jm.base}/sessions/{jm.sid}"

        def repeat_opening():
            opened = self.expect(self.daemon.call("POST", f"{jm.base}/sessions", {"session": jm.sid, "holder": "test:" + jm.sid[:4], "ttl_ms": 300000}), 200)
            jm.stream = Stream(self.daemon, f"{path}/events")
            return {each["opened_ms"] for each in (opened, jm.stream.next(), self.expect(self.daemon.call("POST", f"{path}/renew", {}), 200))}

        self.assertEqual(repeat_opening(), {jm.opened["opened_ms"]})
        self.expect(self.daemon.call("DELETE", path), 200)
        [reopened] = repeat_opening()
        self.assertGreater(reopened, jm.opened["opened_ms"])

    def test_a_new_session_learns_the_id_of_the_store(self):
        self.assertEqual(self.leader().opened["store_id"], self.expect(self.daemon.call("GET", "/v1/status"), 200)["store_id"])

    def test_a_body_that_is_not_needed_costs_no_connection(self):
        jm = self.leader()
        connection = self.daemon.connect(BOUND_S)
        for body in (b"{}", b"", b"x" * 999, b"{}"):
            connection.request("POST", f"{jm.base}/sessions/{jm.sid}/renew", body)
            answer = connection.getresponse()
            self.assertEqual((answer.status, answer.will_close, b"remaining_ms" in answer.read()), (200, False, True), body)
        connection.request("POST", f"{jm.base}/sessions/{jm.sid}/renew", b"x" * 100000)
        self.assertEqual(connection.getresponse().status, 200)
        connection.close()

    # addresses

    def test_published_addresses_reach_watchers_and_go_with_the_next_grant(self):
        jm = self.leader()
        watch = Stream(self.daemon, jm.base + "/leader/watch")
        self.assertEqual(watch.next("leader")["components"], {})
        address = {"leader_session": jm.leader_session, "address": "pekko.tcp://x@y:1/z"}
        self.expect(jm.call("PUT", "/leader/dispatcher", address), 200)
        self.assertEqual(watch.next("leader")["components"], {"dispatcher": address})
        self.expect(jm.call("PUT", "/leader/dispatcher", dict(address, leader_session="x")), 409, "FENCED")
        other = JobManager(self.daemon, cluster=self.id().split(".")[-1])
        jm.stream.close()
        other.wait_granted()
        self.assertEqual(self.expect(self.daemon.call("GET", jm.base + "/leader"), 200)["components"], {})
        self.assertTrue(self.expect(other.call("DELETE", "/leader/dispatcher"), 200)["removed"] is False)

    def test_the_list_of_leaders_has_flinks_address_of_now(self):
        """A JobManager that is started anew has another one."""
        cluster = self.id().split(".")[-1]

        def listed():
            answer = self.expect(self.daemon.call("GET", f"/v1/leaders?match={cluster}"), 200)["leaders"]
            said = subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{self.daemon.port}", "leaders", cluster, "--no-headers"],
                                  capture_output=True, text=True, check=True).stdout.split()
            self.assertEqual(said[-1], answer[0]["rest"] or "-")
            return answer[0]["rest"]
        jm = self.leader()
        for address in ("http://10.0.0.1:34467", "http://10.0.0.2:45564"):
            self.assertIsNone(listed())
            self.expect(jm.call("PUT", "/leader/rest_server", {"leader_session": jm.leader_session, "address": address}), 200)
            self.assertEqual(listed(), address)
            other = JobManager(self.daemon, cluster=cluster)
            jm.stream.close()
            jm = other.wait_granted()

    def test_a_cluster_nobody_knows_has_an_empty_map(self):
        answer = self.expect(self.daemon.call("GET", "/v1/clusters/none/such/leader"), 200)
        self.assertEqual((answer["revision"], answer["components"], answer["leader_session"]), (0, {}, None))

    # payloads

    def test_a_graph_goes_up_and_comes_back(self):
        jm = self.leader()
        data = os.urandom(300000)
        digest = "sha256=" + hashlib.sha256(data).hexdigest()
        put = self.expect(jm.call("PUT", f"/graphs/{JOB}", data, dict(OCTETS, **{"Holdfast-Digest": digest})), 200)
        self.assertEqual((put["size"], put["digest"]), (len(data), digest))
        code, back, headers = self.daemon.call("GET", f"{jm.base}/graphs/{JOB}")
        self.assertEqual((code, back), (200, data))
        self.assertEqual(headers["Holdfast-Digest"], digest)
        again = self.expect(jm.call("PUT", f"/graphs/{JOB}", data, OCTETS), 200)
        self.assertEqual(again["digest"], digest)
        self.expect(jm.call("PUT", f"/graphs/{JOB}", b"other", OCTETS), 409, "EXISTS")
        revision = self.expect(self.daemon.call("GET", f"{jm.base}/graphs/{JOB}/info"), 200)["revision"]
        self.expect(jm.call("PUT", f"/graphs/{JOB}", b"other", dict(OCTETS, **{"Holdfast-If": "revision=1"})), 409, "CONFLICT")
        self.expect(jm.call("PUT", f"/graphs/{JOB}", b"other", dict(OCTETS, **{"Holdfast-If": f"revision={revision}"})), 200)
        self.assertEqual(self.daemon.call("GET", f"{jm.base}/graphs/{JOB}")[1], b"other")
        self.expect(jm.call("POST", f"/graphs/{JOB}/quarantine", {"reason": "a reason from the plugin"}), 200)
        listed = self.expect(self.daemon.call("GET", jm.base + "/graphs"), 200)["graphs"]
        self.assertEqual([g["quarantined"] for g in listed], ["a reason from the plugin"])
        self.assertTrue(self.expect(jm.call("DELETE", f"/graphs/{JOB}"), 200)["removed"])
        self.assertFalse(self.expect(jm.call("DELETE", f"/graphs/{JOB}"), 200)["removed"])
        self.expect(self.daemon.call("GET", f"{jm.base}/graphs/{JOB}"), 404, "NOT_FOUND")

    def test_a_wrong_digest_is_refused_and_leaves_nothing(self):
        jm = self.leader()
        head = dict(OCTETS, **{"Holdfast-Digest": "sha256=" + "0" * 64})
        self.expect(jm.call("PUT", f"/graphs/{JOB}", b"data", head), 400, "INVALID")
        self.expect(self.daemon.call("GET", f"{jm.base}/graphs/{JOB}"), 404)

    def test_64_mebibytes_stream_through_in_little_memory(self):
        with Daemon() as daemon:
            jm = JobManager(daemon).wait_granted()
            before = daemon.call("GET", "/v1/status")[1]["memory_peak_bytes"]
            data = os.urandom(1 << 20) * 64
            self.expect(jm.call("PUT", f"/graphs/{JOB}", data, OCTETS), 200)
            code, back, _ = daemon.call("GET", f"{jm.base}/graphs/{JOB}")
            self.assertEqual((code, hashlib.sha256(back).digest()), (200, hashlib.sha256(data).digest()))
            peak = daemon.call("GET", "/v1/status")[1]["memory_peak_bytes"]
            self.assertLess(peak - before, 16 << 20, "the stated buffers are 2 x 256 KiB a transfer")
            head = (f"PUT {jm.base}/graphs/{'1' * 32} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/octet-stream\r\n"
                    f"Holdfast-Session: {jm.sid}\r\nHoldfast-Fence: {jm.fence}\r\nContent-Length: {len(data) + 1}\r\n\r\n")
            answer, closed = daemon.raw(head.encode())
            self.assertIn(b" 413 ", answer.split(b"\r\n")[0])
            self.assertTrue(closed)

    def test_a_damaged_payload_is_told_as_damaged(self):
        with Daemon() as daemon:
            jm = JobManager(daemon).wait_granted()
            self.expect(jm.call("PUT", f"/graphs/{JOB}", b"some graph", OCTETS), 200)
            for folder, _, files in os.walk(os.path.join(daemon.store, "payload")):
                for name in files:
                    with open(os.path.join(folder, name), "r+b") as f:
                        f.write(b"X")
            self.expect(daemon.call("GET", f"{jm.base}/graphs/{JOB}"), 500, "CORRUPT")

    # checkpoints

    def test_commits_subsume_discard_and_reserve_in_one_call(self):
        jm = self.leader()
        reserved = self.expect(jm.call("POST", f"/jobs/{JOB}/counter/reserve", {"count": 4}), 200)
        self.assertEqual((reserved["from"], reserved["to"]), (1, 4))
        self.assertEqual(self.expect(jm.commit(JOB, 1), 200)["subsumed"], [])
        second = self.expect(jm.commit(JOB, 2, reserve=8), 200)
        self.assertEqual((second["subsumed"], second["from"], second["to"]), ([1], 5, 12))
        third = self.expect(jm.commit(JOB, 3, discarded=[1]), 200)
        self.assertEqual(third["subsumed"], [2])
        state = self.expect(self.daemon.call("GET", f"{jm.base}/jobs/{JOB}/checkpoints"), 200)
        self.assertEqual([c["id"] for c in state["checkpoints"]], [3])
        self.assertEqual([c["id"] for c in state["discards"]], [2])
        self.assertEqual(state["next_id"], 13)
        self.assertEqual(self.expect(jm.call("POST", f"/jobs/{JOB}/discards/done", {"ids": [2]}), 200)["struck"], 1)

    def test_a_repeated_commit_is_success_and_other_content_is_not(self):
        jm = self.leader()
        self.expect(jm.commit(JOB, 7), 200)
        self.expect(jm.commit(JOB, 7), 200)
        self.expect(jm.commit(JOB, 7, size=11), 409, "EXISTS")
        self.expect(jm.commit(JOB, 8), 200)
        self.expect(jm.commit(JOB, 7), 200)
        state = self.expect(self.daemon.call("GET", f"{jm.base}/jobs/{JOB}/checkpoints"), 200)
        self.assertEqual([c["id"] for c in state["checkpoints"]], [8])

    def test_savepoints_leave_the_list_without_becoming_discards(self):
        jm = self.leader()
        save = {"type": "SAVEPOINT", "discard_on": [], "post_action": None}
        self.expect(jm.commit(JOB, 1, properties=save), 200)
        self.assertEqual(self.expect(jm.commit(JOB, 2), 200)["subsumed"], [1])
        state = self.expect(self.daemon.call("GET", f"{jm.base}/jobs/{JOB}/checkpoints"), 200)
        self.assertEqual(state["discards"], [])

    def test_a_snapshot_with_id_0_is_restored_cleared_restored_again_and_subsumed(self):
        jm = self.leader()
        self.expect(jm.commit(JOB, -1), 400, "INVALID")
        for _ in range(2):
            self.expect(jm.call("DELETE", f"/jobs/{JOB}/checkpoints"), 200)
            self.expect(jm.commit(JOB, 0, pointer="file:/savepoints/bootstrap", started_ms=0, completed_ms=0), 200)
            self.assertEqual(self.expect(jm.call("POST", f"/jobs/{JOB}/counter/raise", {"to": 1}), 200)["next_id"], 1)
            state = self.expect(self.daemon.call("GET", f"{jm.base}/jobs/{JOB}/checkpoints"), 200)
            self.assertEqual([c["id"] for c in state["checkpoints"]], [0])
        self.assertEqual(self.expect(jm.call("POST", f"/jobs/{JOB}/counter/reserve", {"count": 2}), 200)["from"], 1)
        self.assertEqual(self.expect(jm.commit(JOB, 1), 200)["subsumed"], [0])
        self.assertEqual(self.expect(jm.call("POST", f"/jobs/{JOB}/discards/done", {"ids": [0]}), 200)["struck"], 1)

    def test_a_checkpoint_object_replaces_pointer_and_inline(self):
        jm = self.leader()
        for useless in ({}, {"object": None}, {"object": ""}, {"object": 5}):
            self.expect(jm.commit(JOB, 1, pointer=None, properties={"type": "CHECKPOINT", **useless}), 400, "INVALID")
        properties = {"type": "CHECKPOINT", "object": "file:/ha/c/checkpoint-1"}
        self.expect(jm.commit(JOB, 1, pointer=None, properties=properties), 200)
        entry, = self.expect(self.daemon.call("GET", f"{jm.base}/jobs/{JOB}/checkpoints"), 200)["checkpoints"]
        self.assertEqual((entry["pointer"], entry["inline"], entry["properties"]), (None, None, properties))

    def test_the_counter_never_goes_down(self):
        jm = self.leader()
        self.assertEqual(self.expect(jm.call("POST", f"/jobs/{JOB}/counter/raise", {"to": 100}), 200)["next_id"], 100)
        self.assertEqual(self.expect(jm.call("POST", f"/jobs/{JOB}/counter/raise", {"to": 5}), 200)["next_id"], 100)
        self.assertEqual(self.expect(jm.call("POST", f"/jobs/{JOB}/counter/reserve", {"count": 1}), 200)["from"], 100)

    # results and clean-up

    def test_a_job_whose_end_is_recorded_is_not_offered_again(self):
        jm = self.leader()
        self.expect(jm.call("PUT", f"/graphs/{JOB}", b"graph", OCTETS), 200)
        self.expect(jm.call("PUT", f"/results/{JOB}", {"result": {"a": 1}}), 200)
        self.expect(jm.call("PUT", f"/results/{JOB}", {"result": {"a": 1}}), 200)
        self.expect(jm.call("PUT", f"/results/{JOB}", {"result": {"a": 2}}), 409, "EXISTS")
        self.assertEqual(self.expect(self.daemon.call("GET", jm.base + "/graphs"), 200)["graphs"], [])
        dirty = self.expect(self.daemon.call("GET", jm.base + "/results?state=dirty"), 200)["results"]
        self.assertEqual([(r["id"], r["result"]) for r in dirty], [(JOB, {"a": 1})])
        self.expect(jm.call("POST", f"/results/{JOB}/clean", {"keep": False}), 200)
        self.expect(self.daemon.call("GET", f"{jm.base}/results/{JOB}"), 404)
        self.assertEqual(self.expect(self.daemon.call("GET", jm.base + "/graphs"), 200)["graphs"], [])
        self.expect(jm.call("DELETE", f"/graphs/{JOB}"), 200)
        self.expect(jm.call("PUT", f"/graphs/{JOB}", b"a new submission", OCTETS), 200)
        self.assertEqual(len(self.expect(self.daemon.call("GET", jm.base + "/graphs"), 200)["graphs"]), 1)

    def test_job_data_without_a_recorded_end_goes_to_the_trash_and_comes_back(self):
        jm = self.leader()
        self.expect(jm.call("PUT", f"/graphs/{JOB}", b"graph", OCTETS), 200)
        self.expect(jm.commit(JOB, 5), 200)
        removed = self.expect(jm.call("DELETE", f"/jobs/{JOB}"), 200)
        self.assertTrue(removed["removed"] and removed["trash"])
        self.assertEqual(self.expect(self.daemon.call("GET", jm.base + "/graphs"), 200)["graphs"], [])
        self.expect(self.daemon.call("POST", f"/v1/trash/{removed['trash']}/restore", {}), 200)
        state = self.expect(self.daemon.call("GET", f"{jm.base}/jobs/{JOB}/checkpoints"), 200)
        self.assertEqual([c["id"] for c in state["checkpoints"]], [5])
        self.assertEqual(self.daemon.call("GET", f"{jm.base}/graphs/{JOB}")[1], b"graph")

    def test_job_data_with_a_recorded_end_is_gone(self):
        jm = self.leader()
        self.expect(jm.commit(JOB, 5), 200)
        self.expect(jm.call("PUT", f"/results/{JOB}", {"result": {}}), 200)
        removed = self.expect(jm.call("DELETE", f"/jobs/{JOB}"), 200)
        self.assertEqual((removed["removed"], removed["trash"]), (True, None))

    def test_a_result_may_quote_any_broken_record(self):
        jm = self.leader()
        self.expect(jm.call("PUT", f"/results/{JOB}", {"result": {"trace": "For input string: \0\\u0000" + "{[,:" * 15000}}), 200)
        there = self.expect(self.daemon.call("GET", f"{jm.base}/results/{JOB}"), 200)["result"]["trace"]
        self.assertTrue(there.startswith("For input string: \ufffd\\u0000{["), there[:40])

    def test_a_job_that_was_set_aside_outlives_the_end_of_its_cluster(self):
        jm = self.leader()
        self.expect(jm.call("PUT", f"/graphs/{JOB}", b"graph", OCTETS), 200)
        self.expect(jm.commit(JOB, 5), 200)
        self.expect(jm.call("POST", f"/graphs/{JOB}/quarantine", {"reason": "its checkpoint cannot be read"}), 200)
        self.assertEqual(self.expect(jm.call("DELETE", ""), 200)["trashed"], 1)
        trash = self.expect(self.daemon.call("GET", "/v1/trash"), 200)["trash"]
        restored = [entry["id"] for entry in trash if entry["job"] == JOB]
        self.expect(self.daemon.call("POST", f"/v1/trash/{restored[-1]}/restore", {}), 200)
        state = self.expect(self.daemon.call("GET", f"{jm.base}/jobs/{JOB}/checkpoints"), 200)
        self.assertEqual([c["id"] for c in state["checkpoints"]], [5])

    # bad input

    def test_unfenced_unknown_and_wrong_calls_are_refused_clearly(self):
        jm = self.leader()
        call = self.daemon.call
        self.expect(call("POST", f"{jm.base}/jobs/{JOB}/counter/reserve", {"count": 1}), 428, "UNFENCED")
        self.expect(call("GET", "/v1/nothing"), 404, "NOT_FOUND")
        for path, methods in (("/v1/status", "GET, HEAD"), (f"{jm.base}/graphs/{JOB}", "GET, HEAD, PUT, DELETE"), ("/admission", "POST")):
            refused = call("PATCH", path)
            self.expect(refused, 405, "METHOD")
            self.assertEqual({name.lower(): value for name, value in refused[2].items()}["allow"], methods)
        self.expect(call("GET", "/v1/clusters/default/none"), 404, "NOT_FOUND")
        self.expect(jm.call("POST", f"/jobs/{JOB}/counter/reserve", "{}", {"Content-Type": "text/plain"}), 415, "WRONG_TYPE")
        self.expect(jm.call("POST", f"/jobs/{JOB}/counter/reserve", "{", {"Content-Type": "application/json"}), 400, "INVALID")
        self.expect(jm.call("POST", f"/jobs/{JOB}/counter/reserve", {"count": 1, "more": 2}), 400, "INVALID")
        self.expect(jm.call("POST", "/jobs/xyz/counter/reserve", {"count": 1}), 400, "INVALID")
        self.expect(call("POST", jm.base + "/sessions", {"session": "1" * 32, "holder": "x", "ttl_ms": 1}), 400, "INVALID")
        self.expect(jm.call("POST", f"/jobs/{JOB}/counter/reserve", {"count": 1},
                            {"Holdfast-Fence": str(jm.fence + 1)}), 409, "FENCED")

    def test_names_are_text(self):
        body = {"session": "a" * 32, "holder": "x", "ttl_ms": 300000}
        for name in ("%FF%FE", "x%C2%9B2J", "x%E2%80%AEy", "%E8%AE"):
            refused = self.expect(self.daemon.call("POST", f"/v1/clusters/default/{name}/sessions", body), 400, "INVALID")
            self.assertIn("UTF-8", refused["message"])
        self.expect(self.daemon.call("GET", "/v1/clusters/default/c/jobs/%FF"), 400, "INVALID")
        jm = self.leader()
        address = {"leader_session": jm.leader_session, "address": "x"}
        self.expect(jm.call("PUT", "/leader/%FF", address), 400, "INVALID")
        self.daemon.call("GET", "/metrics")[1].decode()

    # persistence

    def test_an_acknowledged_close_survives_kill_9(self):
        with Daemon() as daemon:
            for _ in range(5):
                jm = JobManager(daemon).wait_granted()
                base = f"{jm.base}/sessions/{jm.sid}"
                self.assertTrue(self.expect(daemon.call("DELETE", base), 200)["ended"])
                daemon.kill()
                daemon.start()
                self.assertIsNone(self.expect(daemon.call("GET", jm.base + "/leader"), 200)["leader_session"])
                self.expect(daemon.call("POST", base + "/renew", {}), 410, "GONE")

    def test_everything_acknowledged_survives_kill_9_and_sessions_go_on(self):
        daemon = Daemon(store_snapshot__records=10).start()
        try:
            jm = JobManager(daemon).wait_granted()
            for round in range(4):
                for id in range(round * 10 + 1, round * 10 + 11):
                    self.expect(jm.commit(JOB, id, discarded=[id - 2] if id > 2 else []), 200)
                daemon.kill()
                daemon.start()
                state = self.expect(daemon.call("GET", f"{jm.base}/jobs/{JOB}/checkpoints"), 200)
                self.assertEqual([c["id"] for c in state["checkpoints"]], [round * 10 + 10])
                left = self.expect(daemon.call("POST", f"{jm.base}/sessions/{jm.sid}/renew", {}), 200)
                self.assertGreater(left["remaining_ms"], 200000)
                jm.stream = Stream(daemon, f"{jm.base}/sessions/{jm.sid}/events?contend=true")
                again = jm.stream.next("granted")
                self.assertEqual((again["fence"], again["leader_session"]), (jm.fence, jm.leader_session))
        finally:
            daemon.remove()

    def test_the_cli_shows_it(self):
        jm = self.leader()
        self.expect(jm.commit(JOB, 5), 200)
        cluster = self.id().split(".")[-1]
        for verb in (["status"], ["clusters"], ["jobs", cluster], ["checkpoints", cluster, JOB], ["leaders"], ["version"]):
            for output in ("table", "json", "name"):
                run = subprocess.run([CLI, "--endpoint", f"http://127.0.0.1:{self.daemon.port}", "-o", output] + verb,
                                     capture_output=True, text=True)
                self.assertEqual(run.returncode, 0, run.stderr)
                self.assertTrue(run.stdout.strip(), verb)
        run = subprocess.run([CLI, "--endpoint", "http://127.0.0.1:1", "status"], capture_output=True, text=True)
        self.assertEqual(run.returncode, 8)
        self.assertEqual(subprocess.run([CLI, "nonsense"], capture_output=True).returncode, 2)

    def test_the_cli_advises_on_all_jobs_at_once(self):
        managers = [JobManager(self.daemon, cluster=f"night-{number}", ns="worst").wait_granted() for number in (1, 2)]
        for number, jm in enumerate(managers, 1):
            self.expect(jm.commit(JOB, number, pointer=f"file:/nowhere/{number}"), 200)
        command = [CLI, "--endpoint", f"http://127.0.0.1:{self.daemon.port}", "-n", "worst", "checkpoints", "restore-advice"]
        run = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(re.findall(r"(?m)^cluster +(\S+)$|^command +flink run -d -s (\S+) ", run.stdout),
                         [("worst/night-1", ""), ("", "file:/nowhere/1"), ("worst/night-2", ""), ("", "file:/nowhere/2")], run.stdout)
        self.assertEqual(run.returncode, 8, "their storage is not mounted")
        self.assertEqual(subprocess.run([*command, "-q"], capture_output=True, text=True).stdout, "file:/nowhere/1\nfile:/nowhere/2\n")
        run = subprocess.run([*command, "-n", "quiet"], capture_output=True, text=True)
        self.assertEqual((run.returncode, run.stdout), (4, ""))
        self.assertIn("no job is known in namespace quiet", run.stderr)

    def test_the_cli_leaves_a_replica_that_sleeps_for_the_one_that_leads(self):
        with socket.create_server(("127.0.0.1", 0)) as asleep:  # which the kernel connects to, and nobody answers
            silent, leader = (f"http://127.0.0.1:{port}" for port in (asleep.getsockname()[1], self.daemon.port))
            begin = time.monotonic()
            run = subprocess.run([CLI, "--endpoint", f"{silent},{leader}", "--timeout", "120", "-o", "json", "leaders"],
                                 capture_output=True, text=True)
            self.assertEqual(run.returncode, 0, run.stderr)
            self.assertLess(time.monotonic() - begin, 100)
            # Alone, it is waited for.
            run = subprocess.run([CLI, "--endpoint", silent, "--timeout", "3", "leaders"], capture_output=True, text=True)
            self.assertEqual(run.returncode, 8)
            self.assertIn("timed out", run.stderr)

    def test_clusters_are_counted_and_looked_after_whatever_their_names(self):
        """A name that begins with another's comes between that cluster and what is below it."""
        with Daemon() as daemon:
            managers = [JobManager(daemon, cluster=name).wait_granted() for name in ("c", "c-1", "c.2", "d")]
            for manager in managers:
                self.assertEqual(manager.commit(JOB, 1)[0], 200)
            self.assertEqual(daemon.call("GET", "/v1/status")[1]["clusters"], 4)
            deadline = time.monotonic() + 60
            while len(daemon.call("GET", "/v1/gc/jobs")[1]["jobs"]) < 4:
                self.assertLess(time.monotonic(), deadline, "not all jobs are looked after")
                time.sleep(0.05)
            page = daemon.call("GET", "/v1/gc/jobs?limit=2")[1]
            self.assertEqual([job["cluster"] for job in page["jobs"]], ["c", "c-1"])
            page = daemon.call("GET", "/v1/gc/jobs?limit=2&after=" + page["next"].replace(" ", "%20"))[1]
            self.assertEqual(([job["cluster"] for job in page["jobs"]], "next" in page), (["c.2", "d"], False))

    def test_pages_end_whatever_the_length_of_the_names(self):
        """Of the longest names, each byte takes three in a path."""
        names = sorted(["a", "\u00fc" * 100, "\u00fc" * 99, "z"])
        with Daemon() as daemon:
            managers = [JobManager(daemon, cluster=urllib.parse.quote(name)).wait_granted() for name in names]
            for manager in managers:
                self.expect(manager.commit(JOB, 1), 200)
            deadline = time.monotonic() + 60
            while len(daemon.call("GET", "/v1/gc/jobs")[1]["jobs"]) < 4:
                self.assertLess(time.monotonic(), deadline, "not all jobs are looked after")
                time.sleep(0.05)
            for path, field in (("/v1/clusters", "clusters"), ("/v1/leaders", "leaders"), ("/v1/gc/jobs", "jobs")):
                page = daemon.call("GET", path + "?limit=1")[1]
                seen = page[field]
                while "next" in page and len(seen) < 10:
                    page = daemon.call("GET", f"{path}?limit=1&after={urllib.parse.quote(page['next'])}")[1]
                    seen += page[field]
                self.assertEqual(sorted(one["cluster"] for one in seen), names, path)

    def test_the_cli_reads_a_list_to_its_end_or_says_that_it_cannot(self):
        markers = {}

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                after = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query).get("after", [""])[0]
                page = {"leaders": [{"namespace": "default", "cluster": f"c{len(after)}"}]}
                if after in markers:
                    page["next"] = markers[after]
                body = json.dumps(page).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            command = [CLI, "--endpoint", f"http://127.0.0.1:{server.server_address[1]}", "-o", "name", "leaders"]
            longest = "n " + "%C3" * 250  # 1,256 bytes in a query
            markers.update({"": "n a", "n a": longest})
            run = subprocess.run(command, capture_output=True, text=True)
            self.assertEqual((run.returncode, len(run.stdout.split())), (0, 3), run)
            markers[longest] = "%" * 1000
            run = subprocess.run(command, capture_output=True, text=True)
            self.assertNotEqual(run.returncode, 0, run)
            self.assertIn("/v1/leaders: the marker of the next page is too long", run.stderr)
            server.shutdown()


if __name__ == "__main__":
    unittest.main()
