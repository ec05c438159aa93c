"""Python packages of others that tests use, installed once into the cache."""
import subprocess
import sys

from tests.lib import cache
from tests.lib.failure import Failure
from tests.lib.paths import CACHE, ROOT


def installed(name, what):
    """The folder with the packages of tests/fixtures/NAME/requirements.txt, which has to list all that they need."""
    requirements = ROOT / "tests" / "fixtures" / name / "requirements.txt"

    def install(scratch):
        log = CACHE / f"{name}.log"
        commands = [[sys.executable, "-m", "venv", scratch / "venv"],
                    [scratch / "venv" / "bin" / "python", "-m", "pip", "install", "--quiet", "--no-deps",
                     "--disable-pip-version-check", "--target", scratch / "lib", "-r", requirements]]
        with open(log, "wb") as out:
            for command in commands:
                if subprocess.run(command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, check=False).returncode:
                    raise Failure(f"{what} cannot be installed (is python3-venv there?); see {log}")
        return scratch / "lib"
    return cache.kept(f"{name}-{cache.digest([requirements], sys.version)}", install)
