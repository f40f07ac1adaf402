"""Figures reach the documentation only as median and range of alternating rounds."""

import pytest

from tests.bench.published import END, PAGE, PUBLISHED, README, SWAPS, NotPublishable, with_figures, with_headlines
from tests.bench.rounds import Comparison, alternate

API = next(benchmark for benchmark in PUBLISHED if benchmark.name == "api")
GETS = Comparison("API GETs", "/s", [2000, 9000, 3000, 4000, 5000], "peer", [1000, 1000, 1500, 2000, 5000])
ROW = "| API GETs | 4,000 /s (2,000 to 9,000) | peer: 1,500 /s (1,000 to 5,000) | 2 x (1 to 9) |"


def test_sides_take_turns_in_changing_order():
    calls = []
    alternate({name: lambda name=name: calls.append(name) for name in "ab"}, rounds=3)
    assert "".join(calls) == "abbaab"


def test_a_benchmark_replaces_only_its_own_table_and_headline():
    before = PAGE.read_text()
    page = with_figures(before, API, [GETS], "2030-01-01", "a test's.")
    head, _, rest = before.partition("<!-- figures: api -->")
    assert page.startswith(head)
    assert page.endswith(rest.partition(END)[2])
    readme = with_headlines(README.read_text(), page)
    table = page.removeprefix(head).partition(END)[0]
    for text, row in ((table, ROW), (readme, "| API creates and GETs | 4,000 /s | peer | 2 x |")):
        assert [line for line in text.splitlines() if line.startswith("| API ")] == [row]
        assert "Machine: a test's." in text


def test_a_headline_shows_the_range_of_its_rows():
    creates = Comparison("API creates", "/s", [900] * 5, "peer", [1800] * 5)
    cpu = Comparison("API creates, CPU per request", "µs", [1] * 5, "peer", [100] * 5)
    page = with_figures(PAGE.read_text(), API, [GETS, creates, cpu], "2030-01-01", "a test's.")
    assert "| API creates and GETs | 900 to 4,000 /s | peer | 0.5 to 2 x |" in with_headlines(README.read_text(), page)


def test_a_loss_in_one_round_reaches_the_headline():
    table = "| Network swap, a: lost requests | 0 (0 to 0) |  |  |\n| Proxy swap, b: lost requests | 0 (0 to 7) |  |  |"
    assert SWAPS[0].row(table) == "| Network or proxy swap: lost requests | 0 to 7 |  |  |"


@pytest.mark.parametrize("comparisons", [[], [Comparison("API GETs", "/s", [1] * 4, "", [])], [Comparison("other", "", [1] * 5, "", [])]])
def test_too_few_rounds_or_a_missing_headline_are_refused(comparisons):
    with pytest.raises(NotPublishable):
        with_figures(PAGE.read_text(), API, comparisons, "2030-01-01", "a test's.")


def test_the_documents_have_a_place_for_every_benchmark_and_agree():
    page = PAGE.read_text()
    assert [benchmark.name for benchmark in PUBLISHED if f"<!-- figures: {benchmark.name} -->" not in page] == []
    assert with_headlines(README.read_text(), page) == README.read_text()
