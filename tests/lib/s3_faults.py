"""Faults of S3 servers that a real server cannot be configured to show."""
from __future__ import annotations

import threading
import time
from collections.abc import Callable

from tests.lib.loopback_http import Request, Response
from tests.lib.fake_s3 import ACCESS_DENIED, FakeS3, MemoryStore, error, listing, operation_of, target_of

#: Runs before each request, concurrently with other requests. A response replaces the normal one.
Fault = Callable[["FaultyS3", Request], Response | None]
_CONDITION = "if-none-match"
_RACE_TIMEOUT_S = 30


class FaultyS3(FakeS3[MemoryStore]):
    """An in-memory server with at most one fault."""

    def __init__(self, fault: Fault | None = None) -> None:
        super().__init__(MemoryStore())
        self.fault = fault
        self.is_busy = threading.Event()  # set by writes_slowly
        self.racers: list[Request] = []
        self.has_two_racers = threading.Event()
        self.first_pool: set[str] = set()  # the keys that existed at expand() and have not been written since
        self.overwritten: list[str] = []  # the keys that existed at expand() and have been written since
        self.server.before_request = lambda request: self.fault(self, request) if self.fault else None

    def expand(self) -> None:
        """Adds a second pool of drives to a full one. All writes go to the new pool, and conditions are checked only there."""
        self.first_pool, self.fault = set(self.objects), _ignores_the_first_pool

    def repair(self) -> None:
        self.fault = None


def _ignores_the_first_pool(s3: FaultyS3, request: Request) -> None:
    _, key = target_of(request)
    if request.method == "PUT":
        try:
            s3.first_pool.remove(key)  # atomic, so only one of several concurrent writes continues
        except KeyError:
            return
        request.headers.pop(_CONDITION, None)
        s3.overwritten.append(key)


def ignores_the_condition(_: FaultyS3, request: Request) -> None:
    request.headers.pop(_CONDITION, None)


def checks_before_it_waits(s3: FaultyS3, request: Request) -> None:
    """The condition and the write are not atomic, so two of the startup probe's concurrent writes succeed."""
    _, key = target_of(request)
    if key not in s3.objects and request.headers.pop(_CONDITION, "") and "race" in key:
        s3.racers.append(request)
        if len(s3.racers) > 1:
            s3.has_two_racers.set()
        s3.has_two_racers.wait(_RACE_TIMEOUT_S)


def locks_each_pool_separately(s3: FaultyS3, request: Request) -> None:
    """As MinIO with several pools: one race of many puts has a single winner, but some pairs of puts both succeed."""
    if target_of(request)[1].endswith("-pair-63"):
        request.headers.pop(_CONDITION, None)


def fails_pairs(count: int, then: Fault | None = None) -> Fault:
    """The puts of the first `count` pairs of each startup probe fail."""
    def fault(s3: FaultyS3, request: Request) -> Response | None:
        _, is_pair, number = target_of(request)[1].rpartition("-pair-")
        if is_pair and request.method == "PUT" and int(number) < count:
            return error(500, "InternalError")
        return then(s3, request) if then else None
    return fault


def knows_no_conditions(_: FaultyS3, request: Request) -> Response | None:
    return error(501, "NotImplemented", "A header you provided implies functionality that is not implemented") if _CONDITION in request.headers else None


def lists_late(_: FaultyS3, request: Request) -> Response | None:
    """Listings never show the objects that were written."""
    return listing() if operation_of(request) == "list" else None


def writes_slowly(s3: FaultyS3, request: Request) -> None:
    """Delays the writes of the startup probe and of payloads."""
    if request.method == "PUT" and ("/probe/" in request.path or "/payload/" in request.path):
        s3.is_busy.set()
        time.sleep(0.2)


def is_full(_: FaultyS3, request: Request) -> Response | None:
    return error(507, "XMinioStorageFull", "Storage backend has reached its minimum free drive threshold.") if request.method == "PUT" else None


def thinks_our_clock_is_wrong(_: FaultyS3, request: Request) -> Response:
    return error(403, "RequestTimeTooSkewed", "The difference between the request time and the server's time is too large.")


def is_another_region(_: FaultyS3, request: Request) -> Response:
    return error(301, "PermanentRedirect", "The bucket is in another region.", {"x-amz-bucket-region": "eu-west-9"})


def keeps_versions(s3: FaultyS3, _: Request) -> None:
    s3.is_versioned = True


def has_another_clock(s3: FaultyS3, _: Request) -> None:
    """The server's clock is ten minutes behind."""
    s3.objects.clock = lambda: time.time() - 600


def is_read_only(_: FaultyS3, request: Request) -> Response | None:
    return ACCESS_DENIED if request.method == "PUT" else None


def refuses_reads(_: FaultyS3, request: Request) -> Response | None:
    return ACCESS_DENIED if request.method == "GET" and operation_of(request) == "read" else None


def refuses_lists(_: FaultyS3, request: Request) -> Response | None:
    return ACCESS_DENIED if operation_of(request) == "list" else None


def refuses_removals(_: FaultyS3, request: Request) -> Response | None:
    return ACCESS_DENIED if operation_of(request) == "delete" else None
