"""CI runs what a change can break, and everything else within three turns."""

import itertools
import subprocess

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.gates import changes, ci, jobs, progress, report
from tests.gates.catalog import OWN, TURNS
from tests.gates.suite import Suite


def covering(*files):
    return set(map(str, changes.covering(OWN, files)))


def order(seconds, changed, turn, available):
    return list(itertools.chain.from_iterable(ci.stages(thirds(seconds), turn, changed, seconds, available)))


def thirds(suites):
    return [list(suites)[start::3] for start in range(3)]


@pytest.fixture
def commit(tmp_path, monkeypatch):
    """Return a function that commits files to an empty repository."""
    for module in (changes, progress):
        monkeypatch.setattr(module, "ROOT", tmp_path)
    monkeypatch.delenv("CI_BASE", raising=False)
    changes.git("init", "-q")

    def write(files):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text(text)
        changes.git("add", ".")
        changes.git("-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false", "commit", "-m", "change")

    return write


def test_a_source_file_selects_the_suites_of_its_folder():
    assert covering("csi/moorings_csi/ceph/attachments.py") == {"ceph/drivers", "ceph/labs"}
    assert covering("README.md") == set()


def test_a_test_file_selects_its_suite_and_support_code_its_users():
    assert "e2e/check" in covering("tests/e2e/check/test_check.py")
    assert "e2e/lab" not in covering("tests/e2e/check/test_check.py")
    assert {"samples/faults", "samples/cloud-crashes"} <= covering("tests/faults/trial.py", "tests/cloud_doubles/crash_search.py")
    assert covering("tests/conftest.py") == covering("uv.lock") == set(map(str, OWN))


@pytest.mark.parametrize(
    ("file", "suite"),
    [
        ("tests/faults/audit.py", "samples/upgrades"),
        ("tests/e2e/lab/pods_support.py", "samples/faults"),
        ("tests/e2e/storage/driver_process.py", "ceph/labs"),
        ("docs/guides/check.md", "e2e/check"),
        ("labs/moorings_labs/cluster.py", "e2e/moves"),
    ],
)
def test_indirect_imports_pages_and_the_lab_factory_select_their_users(file, suite):
    assert suite in covering(file)


def test_a_third_that_is_cut_short_loses_other_jobs_in_the_next_round():
    queue = jobs.longest_first(TURNS[0])
    half = (len(queue) + 1) // 2
    assert {*ci.alternated(queue, 2)[:half], *ci.alternated(queue, 3)[:half]} == set(queue)


def test_the_change_is_what_follows_the_previous_turn(commit, monkeypatch):
    commit({".ci/turn": "1", "old": ""})
    assert ci.changed_files() is None
    commit({"first step": ""})
    commit({".ci/turn": "2", "second step": ""})
    assert ci.changed_files() == [".ci/turn", "first step", "second step"]
    monkeypatch.setenv("CI_BASE", "HEAD~1")
    assert ci.changed_files() == [".ci/turn", "second step"]
    monkeypatch.setenv("CI_BASE", "misspelled")
    with pytest.raises(subprocess.CalledProcessError):
        ci.changed_files()


def test_every_edit_gives_the_source_another_identity(commit, tmp_path):
    commit({"tracked": "1"})
    identities = [progress.source_identity()]
    for name, text in [("tracked", "2"), ("untracked", "1"), ("untracked", "2")]:
        (tmp_path / name).write_text(text)
        identities.append(progress.source_identity())
    assert len(set(identities)) == 4
    assert progress.source_identity() == identities[-1]


def test_a_report_leaves_the_identity_as_it_is(commit, tmp_path):
    (tmp_path / progress.PAGE).parent.mkdir(parents=True)
    commit({"tracked": "1", progress.PAGE: "not run"})
    identity = progress.source_identity()
    assert identity == changes.git("rev-parse", "HEAD").strip()
    (tmp_path / progress.PAGE).write_text("passed")
    assert progress.source_identity() == identity
    commit({})
    assert progress.source_identity() == identity
    commit({"tracked": "2"})
    assert progress.source_identity() == changes.git("rev-parse", "HEAD").strip()


def test_the_result_of_an_older_commit_does_not_replace_a_row(commit, tmp_path, monkeypatch):
    monkeypatch.setattr(report, "PAGE", tmp_path / "page.md")
    report.PAGE.write_text(report.START + report.END)
    commit({"tracked": "1"})
    older = progress.Record(progress.source_identity(), passed={"long/a": 1})
    commit({"tracked": "2"})
    newer = progress.Record(progress.source_identity(), failed=["long/a"])
    suites = [Suite("long", "a", command="true")]
    assert "passed" in report.publish(suites, [older])[0]
    assert "**failed**" in report.publish(suites, [newer, older])[0]
    assert report.publish(suites, [older]) == []


def test_each_own_suite_has_one_of_three_turns():
    assert len(TURNS) == 3
    assert sorted(str(suite) for turn in TURNS for suite in turn) == sorted(map(str, OWN)), "add it to TURNS in tests/gates/catalog.py"


def test_the_three_turns_take_about_the_same_time():
    seconds = [sum(map(jobs.expected_seconds, turn)) for turn in TURNS]
    assert max(seconds) < 1.25 * min(seconds), "move a suite in TURNS in tests/gates/catalog.py"


def test_the_covering_suites_come_first():
    seconds = {Suite("area", str(number)): 100 for number in range(9)}
    changed = set(list(seconds)[3:6])
    for turn in range(3):
        assert set(order(seconds, changed, turn, available=600)[:3]) == changed


@given(st.lists(st.integers(1, 300), min_size=1, max_size=30), st.integers(0, 100), st.data())
def test_three_turns_in_a_row_run_everything_whatever_changes(costs, first_turn, data):
    seconds = {Suite("area", str(number)): cost for number, cost in enumerate(costs)}
    available = max(sum(seconds[suite] for suite in third) for third in thirds(seconds))
    finished = set()
    for turn in range(first_turn, first_turn + 3):
        suites = order(seconds, data.draw(st.sets(st.sampled_from(list(seconds)))), turn, available)
        assert sorted(suites, key=str) == sorted(seconds, key=str)
        ends = itertools.accumulate(seconds[suite] for suite in suites)
        finished |= {suite for suite, end in zip(suites, ends, strict=True) if end <= available}
    assert finished == set(seconds)
