"""Makes pytest report to the runner, and run the test classes as unittest does."""
import inspect
import os
import signal
import threading
import unittest.case

import pytest

from tests.lib import junit


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    if not config.option.xmlpath and (path := junit.new_result_file("pytest")):
        config.option.xmlpath = str(path)
    # When the runner stops a suite, pytest still stops the servers and writes the results so far.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.register_at_fork(after_in_child=lambda: signal.signal(signal.SIGTERM, signal.SIG_DFL))


def pytest_collection_modifyitems(items):
    """Classes run in alphabetical order. Some depend on it, such as the last class of test_doctor.py."""
    for item in items:
        function = getattr(item, "function", None)
        if inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(function):
            raise pytest.UsageError(f"{item.nodeid} is a coroutine or a generator, so its body would never run")
    items.sort(key=lambda item: (item.path, item.parent.name))


@pytest.fixture(autouse=True)
def assertions_in_threads(monkeypatch):
    """An assertion that fails in another thread fails the test. Other exceptions there are only printed, as when a fake server stops."""
    failed = []
    report = threading.excepthook

    def note(raised):
        report(raised)
        if isinstance(raised.exc_value, AssertionError):
            failed.append(raised.exc_value)
    monkeypatch.setattr(threading, "excepthook", note)
    yield
    if failed:
        raise failed[0]


@pytest.fixture(scope="module", autouse=True)
def module_cleanups():
    """pytest does not call the functions given to unittest.addModuleCleanup."""
    yield
    unittest.case.doModuleCleanups()
