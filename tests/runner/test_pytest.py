"""A test whose failure pytest would not see does not pass."""
import shutil
import subprocess
import sys

import pytest

from tests.lib import junit
from tests.lib.paths import ROOT

METHODS = {
    "passes": "def METHOD(self): pass",
    "coroutine": "async def METHOD(self): self.fail()",
    "generator": "def METHOD(self): yield; self.fail()",
    "thread": "def METHOD(self): thread = threading.Thread(target=self.fail); thread.start(); thread.join()",
}


@pytest.mark.parametrize("name", METHODS)
def test_a_failure_is_seen(name, tmp_path, monkeypatch):
    monkeypatch.delenv(junit.DIRECTORY_VARIABLE, raising=False)
    for file in ("conftest.py", "pytest.ini"):
        shutil.copy(ROOT / "tests" / file, tmp_path)
    source = f"import threading, unittest\nclass Case(unittest.TestCase):\n    {METHODS[name].replace('METHOD', 'test_it')}\n"
    (tmp_path / "test_case.py").write_text(source, "utf-8")
    done = subprocess.run([sys.executable, "-m", "pytest", tmp_path], cwd=ROOT, capture_output=True, text=True, check=False)
    assert (done.returncode == 0) == (name == "passes"), done.stdout + done.stderr
