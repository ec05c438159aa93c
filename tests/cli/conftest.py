"""One world for all tests of this directory."""
import tempfile

import pytest

from tests.cli import scene
from tests.cli.world import World
from tests.lib.paths import IN_MEMORY


@pytest.fixture(scope="session")
def world():
    with tempfile.TemporaryDirectory(prefix="holdfast-cli-", dir=IN_MEMORY) as work:
        made = World(work)
        try:
            made.start()
            scene.fill(made)
            yield made
        finally:
            made.stop()
