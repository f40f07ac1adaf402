"""The tiers leave no test out, and no source folder is without a suite."""

import fnmatch
import functools
import importlib
import shlex

import pytest
from tests.conformance import lists, programs
from tests.gates import changes, jobs, quarantine
from tests.gates.catalog import OWN, RELEASE, SAMPLES, SUITES
from tests.gates.rotation import Part, every_nth
from tests.gates.suite import ROOT, all_files


def files_in(selection):
    return [word for job in selection for word in shlex.split(job.command) if word.startswith("tests/")]


def marked(marker):
    return {file for file in all_files() if f"mark.{marker}" in (ROOT / file).read_text()}


def source_folders():
    files = [*ROOT.glob("*/moorings_*/**/*.py"), *ROOT.glob("labs/*/*.yaml"), *ROOT.glob("deploy/chart/*.yaml"), *ROOT.glob("scripts/*.sh")]
    return {changes.folder_of(str(file.relative_to(ROOT))) for file in files}


def test_every_test_file_is_run_and_none_twice_by_the_own_tier():
    own = files_in(job for job in jobs.longest_first(OWN) if not job.is_alone)
    release = files_in(job for suite in RELEASE for job in jobs.in_parts(suite))
    assert set(all_files()) - {*own, *release} == set(), "add these to tests/gates/catalog.py"
    assert len(own) == len(set(own))


def test_what_the_batches_deselect_runs_elsewhere():
    own = jobs.longest_first(OWN)
    assert marked("alone") & set(files_in(own)) == set(files_in(job for job in own if job.is_alone))
    assert marked("oracle") <= {file for suite in RELEASE for file in suite.files(SUITES)}
    assert not {word for suite in SUITES for word in suite.command.replace("python -m", "").split()} & {
        "-k",
        "-m",
        "--deselect",
        "--ignore",
    }


def test_every_sampled_search_runs_whole_before_a_release():
    sampled = {file for suite in OWN if suite.area == SAMPLES for file in suite.files(SUITES)}
    whole = {file for suite in RELEASE if "MOORINGS_EVERY_CRASH" in suite.command for file in suite.files(SUITES)}
    searches = {file for file in all_files() if 'environ.get("MOORINGS_EVERY' + '_CRASH"' in (ROOT / file).read_text()}
    assert searches == sampled == whole


def test_the_own_tier_needs_no_foreign_build_and_no_virtual_machine():
    assert [str(suite) for suite in OWN if suite.programs or "tests.vm" in suite.command] == []


def test_every_source_folder_has_a_suite():
    uncovered = {folder for folder in source_folders() if not any(changes.covers(suite, folder) for suite in SUITES)}
    assert uncovered == set(), "add these to `covers` in tests/gates/catalog.py"


def test_suites_cover_only_folders_that_exist():
    folders = {*source_folders(), "docs", "docs/tutorials", "proxy/deploy"}
    assert [pattern for suite in SUITES for pattern in suite.covers.split() if not fnmatch.filter(folders, pattern)] == []


def test_every_runner_but_benchmarks_and_fuzzing_has_a_suite():
    runners = {f"tests.{file.parent.name}" for file in ROOT.glob("tests/*/__main__.py")}
    others = runners - {word for suite in SUITES for word in suite.command.split()}
    assert others == {"tests.bench", "tests.fuzz", "tests.gates", "tests.line_coverage", "tests.stored_data"}


def test_suites_have_unique_names_and_paths_that_exist_and_none_is_empty():
    assert len(set(map(str, SUITES))) == len(SUITES)
    assert [path for suite in SUITES for path in suite.paths.split() if not (ROOT / "tests" / path).exists()] == []
    assert [str(suite) for suite in SUITES if "{files}" in suite.command and not suite.files(SUITES)] == []


def test_the_quarantine_names_existing_tests_and_their_causes(monkeypatch):
    for test, cause in quarantine.QUARANTINE.items():
        file, *names = test.partition("[")[0].split("::")
        monkeypatch.syspath_prepend((ROOT / file).parent)  # some tests import the files beside them by their bare names
        module = importlib.import_module(file.removesuffix(".py").replace("/", "."))
        assert callable(functools.reduce(getattr, names, module))
        assert cause


@pytest.mark.parametrize(
    ("area", "file"), [("conformance", lists.PASSING), ("conformance-more", lists.MORE), ("conformance-storage", lists.STORAGE)]
)
def test_every_spec_is_in_one_part(area, file):
    specs = sorted(lists.lines(file))
    cost = functools.partial(lists.cost, slow=lists.lines(lists.SLOW))
    [count] = [suite.parts for suite in RELEASE if suite.area == area]
    parts = [Part(number, count).of(specs, cost) for number in range(1, count + 1)]
    assert all(parts)
    assert [spec for part in parts for spec in part] == specs


def test_only_repeats_of_a_listed_spec_are_thinned_out():
    plain, repeat, only = "[LocalVolumeType: dir] reads", "[LocalVolumeType: tmpfs] reads", "[LocalVolumeType: block] maps"
    for_every_kind = [f"[LocalVolumeType: {kind}] should store data" for kind in ("dir", "tmpfs")]
    assert lists.thinned([plain, repeat, only, "other", *for_every_kind]) == [plain, only, "other", *for_every_kind]


def test_the_quick_specs_need_no_additional_program():
    assert programs.additional(lists.lines(lists.QUICK)) == []
    assert "sample-apiserver" in programs.additional(lists.lines(lists.PASSING))


@pytest.mark.parametrize("count", [1, 5, 7, 30])
def test_consecutive_offsets_reach_every_case_and_none_is_empty(count):
    parts = [every_nth(range(count), 7, start) for start in range(100, 107)]
    assert all(parts)
    assert {case for part in parts for case in part} == set(range(count))
