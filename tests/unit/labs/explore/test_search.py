"""The search's decisions and its reports, with runs that are scripted. tests/e2e/explore has real ones."""

import ast
import json
from pathlib import Path
from types import SimpleNamespace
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

        def play(settings, source, report=None, **options):
            if report:
                report.rounds += 1
                report.tried["power-cut", "node-2"] += 1
            return remaining.pop(0)

        monkeypatch.setattr(runs, "play", play)
        (tmp_path / "cluster.yaml").write_text("lab: {profile: default}")
        (tmp_path / "checks.py").write_text("from moorings_labs.explore import always\n@always\ndef orders_survive(lab): ...")
        settings = Settings(
            tmp_path / "cluster.yaml", tmp_path / "checks.py", seed=7, seconds=seconds, results=tmp_path / "out", repeats=repeats, **options
        )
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
    assert "failed 1 of 3 times" in reporting.text(report)
    assert [each["promise"] for each in reporting.document(report)["others"]] == ["another"]
    assert json.loads(json.dumps(reporting.document(report)))["finding"]["rounds"][0][0]["kind"] == "power-cut"


def test_a_failure_under_overload_is_no_finding_unless_it_recurs_without(search):
    dismissed = search(failed(overload="busy"), Run(ROUNDS))
    assert counts(dismissed) == (0, "0", "0")
    assert "dismissed" in reporting.text(dismissed)
    assert counts(search(failed(overload="busy"), failed(overload="busy"))) == (3, "0", "1")
    assert counts(search(failed(overload="busy"), failed())) == (1, "1", "0")


def test_shrinking_keeps_the_promise_and_reports_another_beside_it(search):
    long = [[Step("power-cut", "node-2", duration=8)]]
    report = search(failed(rounds=long), failed("noise", overload="busy"), failed("another"))
    assert [(each.violation.promise, each.rounds) for each in report.findings] == [("orders survive", long), ("another", ROUNDS)]
    assert all(f'"{each.violation.promise}"' in each.test.read_text() for each in report.findings)
    assert '"another" failed after 1 step' in reporting.text(report)


def test_a_rejected_candidate_leaves_no_detail(search):
    first = failed(rounds=[[Step("power-cut", "node-2", duration=2)]])
    assert search(first, failed(), Run(ROUNDS)).finding.violation is first.violation


def test_a_repeat_that_fails_earlier_shortens_the_finding(search):
    report = search(failed(rounds=ROUNDS * 3), Run(ROUNDS * 3), failed(), failed(), repeats=3, shrink_seconds=0)
    assert (report.finding.rounds, report.finding.lengths) == (ROUNDS, [3, 1])
    assert "failed 2 of 2 times" in reporting.text(report)


def test_it_can_go_on_after_a_finding(search):
    script = (failed(), failed(), failed(), failed("another"), failed("another"))
    report = search(*script, repeats=1, seconds=600, max_rounds=3, keeps_going=True)
    assert [(each.violation.promise, each.run, each.recurrences) for each in report.findings] == [
        ("orders survive", 1, 1),
        ("another", 3, 1),
    ]


def test_a_check_that_is_known_to_fail_no_longer_hides_others(search):
    first, second = search(failed(), failed("another"), seconds=600, max_rounds=2, keeps_going=True).findings
    assert "ignore" not in first.test.read_text()
    assert 'ignore=["orders-survive"]' in second.test.read_text()


def test_a_checker_that_gives_up_leaves_no_verdict(search):
    report = search(Run(ROUNDS, doubt="out of time"))
    assert counts(report) == (3, "0", "1")
    assert "nothing failed" not in reporting.text(report)
    assert reporting.document(report)["undecided"] == ["run 1: out of time"]


def test_the_summary_says_how_much_was_tested(search):
    report = search(Run(ROUNDS))
    report.requests.update(succeeded=1200, unknown=3)
    report.faults = 2
    assert reporting.text(report).splitlines()[-3:] == [
        "faults: 2, of which 0 reached the application",
        "requests: 1,200 succeeded, 0 failed, 3 unknown",
        "nothing failed, but no fault reached the application",
    ]


def test_refused_steps_and_those_after_the_failure_are_dropped():
    violation = Violation("orders survive", "")

    def performance(name, started, is_void=False):
        return SimpleNamespace(step=Step(name, duration=45), started=started, is_void=is_void)

    last = [
        performance("cause", 2),
        performance("cut", violation.noticed - 3),
        performance("late", violation.noticed + 1),
        performance("unstarted", 0),
    ]
    assert runs.taken([[performance("refused", 1, is_void=True)], last], violation) == [
        [Step("cause", duration=45), Step("cut", duration=6)]
    ]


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
    with Trial(lab, HERE / "../checks.py") as trial:
        trial.play(Step("power-cut", "node-2", duration=1))
"""
    )
