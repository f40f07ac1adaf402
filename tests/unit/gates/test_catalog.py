"""`make test-all` and the rotation of CI's shares leave nothing out."""

import functools
import shlex

import pytest
from tests.conformance import lists, programs
from tests.gates.catalog import SUITES
from tests.gates.rotation import Part, every_nth
from tests.gates.suite import ROOT, Share, all_files, shares


@pytest.mark.parametrize("selection", [shares(SUITES), [Share(suite) for suite in SUITES]], ids=["shares", "areas"])
def test_every_test_file_is_run_without_a_filter(selection):
    commands = [shlex.split(share.command(SUITES)) for share in selection if share.suite.paths]
    words = {word for command in commands for word in command}
    assert set(all_files()) - words == set(), "add these to tests/gates/catalog.py"
    assert not words & {"-k", "-m", "--deselect", "--ignore"}


def test_every_runner_but_benchmarks_and_fuzzing_has_a_suite():
    runners = {f"tests.{file.parent.name}" for file in ROOT.glob("tests/*/__main__.py")}
    assert runners - {word for suite in SUITES for word in suite.command.split()} == {"tests.bench", "tests.fuzz", "tests.gates"}


def test_suites_name_paths_that_exist_and_no_share_is_empty():
    assert [path for suite in SUITES for path in suite.paths.split() if not (ROOT / "tests" / path).exists()] == []
    assert [str(share) for share in shares(SUITES) if "{files}" in share.suite.command and not share.files(SUITES)] == []


@pytest.mark.parametrize(
    ("area", "file"), [("conformance", lists.PASSING), ("conformance-more", lists.MORE), ("conformance-storage", lists.STORAGE)]
)
def test_every_spec_is_in_one_share(area, file):
    specs = sorted(lists.lines(file))
    cost = functools.partial(lists.cost, slow=lists.lines(lists.SLOW))
    parts = [Part(share.part, share.parts).of(specs, cost) for share in shares(SUITES) if share.suite.area == area]
    assert all(parts)
    assert [spec for part in parts for spec in part] == specs


def test_the_quick_specs_need_no_additional_program():
    assert programs.additional(lists.lines(lists.QUICK)) == []
    assert "sample-apiserver" in programs.additional(lists.lines(lists.PASSING))


@pytest.mark.parametrize("count", [1, 5, 7, 30])
def test_consecutive_offsets_reach_every_case_and_none_is_empty(count):
    parts = [every_nth(range(count), 7, start) for start in range(100, 107)]
    assert all(parts)
    assert {case for part in parts for case in part} == set(range(count))
