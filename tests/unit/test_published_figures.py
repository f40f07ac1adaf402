"""Figures reach the documentation only as median and range of alternating rounds."""

import pytest

from tests.bench.published import END, PAGE, PUBLISHED, README, SWAPS, NotPublishable, with_figures, with_headlines
from tests.bench.rounds import Comparison, alternate
from tests.interface.releases import LAST

API = next(benchmark for benchmark in PUBLISHED if benchmark.name == "api")
GETS = Comparison("API GETs", "/s", [2000, 9000, 3000, 4000, 5000], "peer", [1000, 1000, 1500, 2000, 5000])
CREATES = Comparison("API creates", "/s", [900] * 5, "peer", [1800] * 5)
ROW = "| API GETs | 4,000 /s (2,000 to 9,000) | peer: 1,500 /s (1,000 to 5,000) | 2 x (1 to 9) |"


def test_sides_take_turns_in_changing_order():
    calls = []
    alternate({name: lambda name=name: calls.append(name) for name in "ab"}, rounds=3)
    assert "".join(calls) == "abbaab"


def test_a_benchmark_replaces_only_its_own_table_and_headline():
    before = PAGE.read_text()
    page = with_figures(before, API, [GETS, CREATES], "2030-01-01", "a test's.")
    head, _, rest = before.partition("<!-- figures: api -->")
    assert page.startswith(head)
    assert page.endswith(rest.partition(END)[2])
    readme = with_headlines(README.read_text(), page)
    table = page.removeprefix(head).partition(END)[0]
    assert ROW in table.splitlines()
    assert "| API reads of a ConfigMap | 4,000 /s | peer | 1,500 /s |" in readme.splitlines()
    assert "Machine: a test's." in table
    assert "Machine: a test's." in readme


def test_a_headline_shows_its_own_figure_and_not_one_with_a_longer_name():
    cpu = Comparison("API creates, CPU per request", "µs", [1] * 5, "peer", [100] * 5)
    page = with_figures(PAGE.read_text(), API, [GETS, cpu, CREATES], "2030-01-01", "a test's.")
    assert "| API creates of a ConfigMap | 900 /s | peer | 1,800 /s |" in with_headlines(README.read_text(), page)


def test_a_loss_in_one_round_reaches_the_headline():
    assert SWAPS[0].line(f"| {SWAPS[0].figure} | 0 (0 to 7) |  |  |") == f"- {SWAPS[0].title}: 7"


def test_figures_name_releases_by_version():
    text = PAGE.read_text() + README.read_text()
    assert LAST.commit not in text


@pytest.mark.parametrize(
    "comparisons", [[], [GETS], [Comparison("API GETs", "/s", [1] * 4, "", [])], [Comparison("other", "", [1] * 5, "", [])]]
)
def test_too_few_rounds_or_a_missing_headline_are_refused(comparisons):
    with pytest.raises(NotPublishable):
        with_figures(PAGE.read_text(), API, comparisons, "2030-01-01", "a test's.")


def test_the_documents_have_a_place_for_every_benchmark_and_agree():
    page = PAGE.read_text()
    assert [benchmark.name for benchmark in PUBLISHED if f"<!-- figures: {benchmark.name} -->" not in page] == []
    assert with_headlines(README.read_text(), page) == README.read_text()
