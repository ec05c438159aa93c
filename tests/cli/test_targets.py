"""A command acts on the cluster and the job that its line names, and refuses a line that could mean something else."""
import re

import pytest

from tests.cli import rows
from tests.cli.runs import lines_of
from tests.cli.scene import Scene
from tests.cli.world import UNUSED
from tests.lib import messages
from tests.lib.zookeeper_client import Client

ZOOKEEPER = "--zookeeper {zookeeper}"
PROVEN = "--min-age 100ms --wait"


def run(world, line):
    return world.run(world.split(line))


def more_of(world):
    """Adds to the scene until the end of the next run."""
    scene = Scene(world)
    scene.count = 1000
    return scene


def each_row_with(argument):
    return pytest.mark.parametrize("row", [row for row in rows.ROWS if any(argument in names for names in row.arguments)], ids=lambda row: row.name)


@each_row_with("JOB")
def test_the_job_of_another_cluster_is_exit_code_4(world, row):
    jobs = {value for name, value in world.names.items() if name.endswith("job")}
    for line in (line for line in lines_of(world, row) if jobs & set(line.words)):
        outcome = line.run([world.names["stopped_job" if "stopped" not in line.words else "job"] if word in jobs else word for word in line.words])
        assert (outcome.code, outcome.changes) == (4, []), str(outcome)


@pytest.mark.parametrize("line", [
    "gc purge orders {stopped_job} --older-than 1ms --yes",
    "gc run orders {stopped_job} --yes",
    "gc run reachable {legacy_job} --kubernetes --folder {dir}/checkpoints --apply --yes",
    "checkpoints list reachable {legacy_job} --kubernetes"])
def test_the_cluster_of_the_job_is_named(world, line):
    outcome = run(world, line)
    assert (outcome.code, outcome.changes) == (4, []) and re.search("belongs to the cluster default/(stopped|legacy|imported)", outcome.err), str(outcome)


@pytest.mark.parametrize("command", ["gc purge", "gc run", "gc plan", "checkpoints list"])
def test_an_ended_job_is_selected_by_its_directory(world, command):
    outcome = run(world, f"{command} orders {{forgotten_job}}")
    assert outcome.code == 4, str(outcome)
    outcome = world.run([*command.split(), outcome.err.split()[-1], *["--dry-run"] * (command in ("gc purge", "gc run"))])
    assert outcome.code == 0, str(outcome)


@pytest.mark.parametrize(("line", "own", "other"), [("checkpoints list orders", "job", "stopped_job"), ("gc plan orders", "job", "payments_job"),
                                                    ("checkpoints list legacy --kubernetes", "legacy_job", "reachable_job")])
def test_a_shared_directory_is_listed_without_the_jobs_of_other_clusters(world, line, own, other):
    outcome = run(world, f"{line} -q")
    assert [world.names[job] in outcome.out for job in (own, "forgotten_job", other)] == [True, True, False], str(outcome)


@pytest.mark.parametrize("command", ["checkpoints list", "gc plan", "gc status", "gc run --yes", "gc purge --older-than 1ms --yes"])
def test_a_job_after_a_directory_selects_its_subdirectory(world, command):
    joined, separate = (run(world, f"{command} {{dir}}/checkpoints{between}{{job}}") for between in "/ ")
    assert joined.code == 0 and not separate.difference(joined), separate.difference(joined)


@pytest.mark.parametrize("line", [
    "undo {repair_id} --cluster-id legacy",
    "undo {repair_id} --cluster-id team/repaired",
    "undo {zoo_repair_id} --cluster-id zoo",
    "undo {zoo_repair_id} --zookeeper-root /other",
    "repair {repair} --undo --kubernetes --cluster-id legacy",
    f"repair {{zoo_repair}} --undo {ZOOKEEPER} --cluster-id zoo",
    "undo {import} --cluster-id legacy",
    "undo {zoo_import} --cluster-id zoo",
    "undo {daemon_import} --cluster-id stopped",
    "undo {clean_up_id} --cluster-id legacy",
    "undo {clean_up_id} -n team",
    "undo {zoo_clean_up_id} --zookeeper-root /other",
    "undo {trash} -n team"])
def test_an_undo_refuses_another_cluster(world, line):
    outcome = run(world, f"{line} --yes")
    assert outcome.code in (2, 4, 5) and not [change for change in outcome.changes if "/lock: " not in change and not change.endswith("/orphans: directory")], str(outcome)


def test_an_import_refuses_a_name_that_is_also_a_cluster_id_on_zookeeper(world):
    line = "import --from zookeeper:{zookeeper} --to holdfast --move --yes "
    assert run(world, line + "--cluster-id team/zoo").code == 0
    for cluster, code in (("--cluster-id team/zoo", 2), ("-n team --cluster-id zoo", 0)):
        with Client(world.zookeeper.port) as client:
            client.create("/flink/team")
            client.create("/flink/team/zoo")
        outcome = run(world, line + cluster)
        assert (outcome.code, "is ambiguous" in outcome.err) == (code, code == 2), str(outcome)


@each_row_with("CLUSTER")
def test_a_namespace_that_contradicts_the_cluster_is_reported(world, row):
    clusters = ("orders", "stopped", "idle", "redeployed", "watched", "legacy")
    line = next(line for line in lines_of(world, row) if set(clusters) & set(line.words))
    outcome = line.run([f"default/{word}" if word in clusters else word for word in line.words] + ["-n", "team"])
    assert "does not use --namespace team for the cluster default/" in outcome.err, str(outcome)
    assert (outcome.code, outcome.changes) == (2, []) if row.changes else outcome.code == 0, str(outcome)


@pytest.mark.parametrize(("line", "code"), [("gc purge {dir}/checkpoints --older-than 30d --older-than 0s --yes", 2),
                                            ("backup backups --keep 9 --keep 1", 2),
                                            ("gc purge {dir}/checkpoints --older-than 1d --older-than 24h --yes", 0)])
def test_a_time_or_count_has_one_value(world, line, code):
    outcome = run(world, line)
    assert (outcome.code, outcome.changes, "given twice" in outcome.err) == (code, [], code == 2), str(outcome)


def test_an_ended_cluster_is_named_like_any_cluster(world):
    line = "gc run --ha-folder {dir}/ha --kubernetes -A --apply --yes --ended-cluster "
    plain, qualified = (run(world, line + name) for name in ("unknown", "default/unknown"))
    assert "ha/unknown/" in str(plain.changes) and not qualified.difference(plain), qualified.difference(plain)
    for name, code in (("nope", 4), ("default/nope", 4), ("team/legacy", 5)):
        outcome = run(world, line + name)
        assert (outcome.code, outcome.changes) == (code, []), str(outcome)


@pytest.mark.parametrize(("line", "option"), [
    ("undo {zoo_clean_up_id} --yes", "--standalone"),
    ("undo {run}", "--changelog-folder {dir}/changelog"),
    ("undo {run}", "-n default"),
    ("undo {repair_id} --yes", "--storage-dir {dir}/ha"),
    (f"orphans undo {{zoo_clean_up_id}} {ZOOKEEPER} --yes", "--standalone"),
    (f"orphans clean default/legacy {PROVEN} --yes", "-A"),
    ("gc undo {run} --folder {dir}/checkpoints", "-n default"),
    ("export new.export --kubernetes --cluster-id legacy", "--state-dir {dir}/other-state"),
    ("repair --kubernetes --cluster-id broken --yes", "--storage-dir {dir}/ha")])
def test_a_released_option_that_cannot_mislead_draws_a_warning(world, line, option):
    outcome = run(world, f"{line} {option}")
    assert outcome.code == 0 and outcome.changes and UNUSED.search(outcome.err), str(outcome)


def test_all_namespaces_does_not_select_the_cluster_to_clean(world):
    outcome = run(world, f"orphans clean legacy -A {PROVEN} --yes")
    assert (outcome.code, outcome.changes) == (2, []), str(outcome)


def test_from_zookeeper_is_the_same_as_its_alias(world):
    alias, spelled = (run(world, f"orphans clean zoo {source} --kubernetes -A --dry-run") for source in (ZOOKEEPER, "--from zookeeper:{zookeeper}"))
    assert "team/zoo" in alias.out and not spelled.difference(alias), spelled.difference(alias)


def test_a_cluster_id_in_two_namespaces_is_ambiguous(world):
    more_of(world).on_kubernetes("batch", "kube-public")
    outcome = run(world, "orphans explain batch -A")
    world.kube.api().call("DELETE", "/api/v1/namespaces/kube-public/configmaps")
    assert outcome.code == 5 and "kube-public" in outcome.err and "team" in outcome.err, str(outcome)


def test_the_confirmation_of_a_clean_up_shows_its_files(world):
    outcome = run(world, f"orphans clean legacy {PROVEN}")
    assert re.search(rf"{messages.CLEAN_UP_PLAN} 2 objects and 3 files \([\d.]+ \w+\) in cluster default/legacy", outcome.err), str(outcome)


@pytest.mark.parametrize("line", ["checkpoints unpin {dir}/checkpoints/{job}/chk-99", "backup missing/new.backup", "undo nope", "clusters undo nope"])
def test_what_does_not_exist_is_exit_code_4(world, line):
    outcome = run(world, line)
    assert (outcome.code, outcome.changes) == (4, []), str(outcome)


def test_a_pin_can_be_removed_after_its_checkpoint(world):
    (world.dir / "checkpoints" / world.names["job"] / "chk-3/_metadata").unlink()
    outcome = run(world, "checkpoints unpin {dir}/checkpoints/{job}/chk-3")
    assert outcome.code == 0 and "/pins/" in str(outcome.changes), str(outcome)
