"""What all commands have in common: --dry-run, the confirmation, and exit code 4 for an unknown cluster or job."""
import pty
import re

import pytest

from tests.cli import lines, rows
from tests.cli.runs import lines_of
from tests.cli.scene import Scene
from tests.cli.world import normalised

SCOPE = re.compile(r"(?m)^[A-Z].*: \d+ \S.* in \S.*$")


def each_row(holds):
    return pytest.mark.parametrize("row", filter(holds, rows.ROWS), ids=lambda row: row.name)


@each_row(lambda row: row.changes)
def test_a_dry_run_writes_nothing(world, row):
    for line in lines_of(world, row):
        assert line.outcome.changes or line.outcome.code != 0, f"the real run changes nothing:\n{line.outcome}"
        dry = line.run([*line.without("yes"), "--dry-run"])
        assert (dry.code, dry.changes) == (line.outcome.code, []), str(dry)


def lasting(changes):
    """A command records what it has seen and takes its locks before it asks."""
    return [change for change in changes if not re.match(r"\S*(: directory$|/lock: |/sightings.json: )", change)]


@each_row(lambda row: row.confirms)
def test_a_change_needs_confirmation(world, row):
    for line in (line for line in lines_of(world, row) if line.baseline.code == 0 and line.baseline.asks):
        scope = SCOPE.findall(normalised(line.outcome.err))
        assert scope, f"the scope is not printed with --yes:\n{line.outcome}"
        unattended = line.run(line.without("yes"))
        assert (unattended.code, lasting(unattended.changes)) == (2, []), str(unattended)
        assert SCOPE.findall(normalised(unattended.err)) == scope[:1], str(unattended)

    line = lines_of(world, row)[0]
    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as stdin:
        keys.write(b"n\n")
        declined = line.run(line.without("yes"), stdin=stdin)
        assert (declined.code, lasting(declined.changes)) == (2, []) and "[y/N]" in declined.err, str(declined)
        keys.write(b"y\n")
        confirmed = line.run(line.without("yes"), stdin=stdin)
        assert (confirmed.code, normalised(confirmed.out).splitlines()[-1:]) == (0, normalised(line.outcome.out).splitlines()[-1:]), str(confirmed)
        assert lasting(confirmed.changes), str(confirmed)


@pytest.mark.parametrize("line", ["gc run ./changelog/{job} --ended --unclaimed", "gc run --ha-folder {dir}/other-ha --holdfast --sole"])
def test_an_unconfirmed_run_creates_no_work_directory(world, line):
    Scene(world).state(world.dir / "changelog" / world.names["job"] / "shared")
    Scene(world).file(world.dir / "other-ha/moved/completedCheckpoint0123456789ab")
    outcome = world.run(world.split(line))
    assert outcome.code == 2 and "Use --yes" in outcome.err and ".holdfast" not in str(outcome.changes), str(outcome)


def assert_not_found(world, row, known, unknown):
    """Replaces each known name in each baseline."""
    found = [(line, word) for line in lines_of(world, row) for word in line.words if word in known]
    assert found, f"no baseline of '{row.name}' in tests/cli/lines.py has such a name"
    for line, name in found:
        for more in ([], ["--dry-run"])[:1 + row.changes]:
            outcome = line.run([unknown if word == name else word for word in line.words] + more)
            assert outcome.code == 4 and outcome.err and not lasting(outcome.changes), str(outcome)


@each_row(lambda row: any("CLUSTER" in names for names in row.arguments) or "cluster-id" in row.options and row.name != "checkpoints mirror")
def test_an_unknown_cluster_is_exit_code_4(world, row):
    """A mirror only records the name that it is given."""
    assert_not_found(world, row, lines.CLUSTERS, "unknown")


@each_row(lambda row: any("JOB" in names for names in row.arguments))
def test_an_unknown_job_is_exit_code_4(world, row):
    assert_not_found(world, row, {value for name, value in world.names.items() if name.endswith("job")}, "f" * 32)
