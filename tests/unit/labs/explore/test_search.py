"""The search's decisions and its reports, with runs that are scripted. tests/e2e/explore has real ones."""

import ast
import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from moorings_labs.explore import Step, Violation, reporting, runs
from moorings_labs.explore.results import Report, Settings
from moorings_labs.explore.runs import Run
from moorings_labs.explore.search import Search
from moorings_labs.explore.verdicts import Unwell

ROUNDS = [[Step("power-cut", "node-2", duration=1)]]
DETAIL = 'lost <3> """orders"""\\\x1b[2J\x00\rimport os\nmore'


def failed(promise="orders survive", overload="", rounds=ROUNDS):
    return Run(rounds, Violation(promise, DETAIL), overload, "timeline.html")


@pytest.fixture
def search(tmp_path, monkeypatch):
    def run(*script, repeats=0, seconds=0, **options):
        remaining = list(script)

        def play(settings, source, report=None, saves=False):
            if report:
                report.rounds += 1
                report.tried["power-cut", "node-2"] += 1
            return remaining.pop(0)

        monkeypatch.setattr(runs, "play", play)
        (tmp_path / "cluster.yaml").write_text("lab: {profile: default}")
        settings = Settings(tmp_path / "cluster.yaml", None, seed=7, seconds=seconds, results=tmp_path / "out", repeats=repeats, **options)
        search = Search(settings, Report(7), print)
        search.run()
        assert not remaining
        return search.report

    return run


def counts(report):
    suite = ElementTree.fromstring(reporting.junit(report))[0]
    return reporting.exit_code(report), suite.get("failures"), suite.get("errors")


def test_without_a_failure(search):
    assert counts(search(Run(ROUNDS))) == (0, "0", "0")


def test_a_number_of_rounds_ends_it(search):
    assert search(Run(ROUNDS), Run(ROUNDS), seconds=600, max_rounds=2).rounds == 2


def test_only_a_failure_of_the_steps_on_a_calm_machine_counts_as_a_recurrence(search):
    report = search(failed(), failed(), Run(ROUNDS), failed("another"), failed(overload="busy"), failed(rounds=[]), repeats=5)
    assert counts(report) == (1, "1", "0")
    assert "failed 2 of 3 times" in reporting.text(report)
    assert json.loads(json.dumps(reporting.document(report)))["finding"]["rounds"][0][0]["kind"] == "power-cut"


def test_a_failure_under_overload_is_no_finding_unless_it_recurs_without(search):
    dismissed = search(failed(overload="busy"), Run(ROUNDS))
    assert counts(dismissed) == (0, "0", "0")
    assert "dismissed" in reporting.text(dismissed)
    assert counts(search(failed(overload="busy"), failed(overload="busy"))) == (3, "0", "1")
    assert counts(search(failed(overload="busy"), failed())) == (1, "1", "0")


def test_shrinking_follows_a_failure_to_another_promise_but_not_under_overload(search):
    long = [[Step("power-cut", "node-2", duration=8)]]
    report = search(failed(rounds=long), failed("noise", overload="busy"), failed("another"), failed("another"))
    assert (report.finding.violation.promise, report.finding.rounds) == ("another", ROUNDS)


def test_a_failure_before_any_step_is_an_error(search):
    with pytest.raises(Unwell, match="before any step"):
        search(failed(rounds=[]))


def test_a_saved_test_keeps_the_failure_as_text_and_overwrites_nothing(search, tmp_path):
    tests = [search(failed()).finding.test for _ in range(2)]
    assert [test.name for test in tests] == ["test_explore_7.py", "test_explore_7_2.py"]
    text = Path(tests[0]).read_text()
    assert [type(node).__name__ for node in ast.parse(text).body] == ["ImportFrom", "ImportFrom", "Assign", "FunctionDef"]
    assert text.endswith(
        """def test_explore_7(make_lab):
    lab = make_lab(HERE / "../cluster.yaml")
    with Trial(lab) as trial:
        trial.play(Step("power-cut", "node-2", duration=1))
"""
    )
