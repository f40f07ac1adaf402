"""Loops over long lists: the evaluator alone ends after 10,000 rounds, and copies what it has gathered in each."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base import cel

pytestmark = pytest.mark.slow

TEXTS = [str(i) for i in range(12_000)]
LONG = {
    "self.all(x, x.size() < 6)": True,
    "self.all(x, x.size() < 5)": False,
    "self.exists(x, x == '11999')": True,
    "self.exists_one(x, x == '7')": True,
    "self.filter(x, x.endsWith('999')).size()": 12,
    "self.map(x, x + 'a')[11999]": "11999a",
    "self.transformList(i, x, x + string(i))[11999]": "1199911999",
    "self.transformList(i, x, i % 1000 == 0, i)": list(range(0, 12_000, 1000)),
    "self.size() > 5 && (self.all(x, x.size() < 6) || false)": True,
    "self.size() > 5 ? !self.all(x, x.size() < 6) : true": False,
    "cel.bind(most, self.size(), self.all(x, int(x) < most))": True,
    "self.exists(x, int(x + 'a') > 5 || x == '11999') || self.exists(x, x == '11998')": True,
    "self.filter(x, self[0] == '0').map(x, x.size()).sum()": 10 + 2 * 90 + 3 * 900 + 4 * 9000 + 5 * 2000,
}


def evaluate(expression, value):
    return cel.compile(expression, {"self": cel.DYN}).evaluate({"self": value})


@pytest.mark.parametrize("expression", LONG)
def test_a_long_list_is_evaluated_in_slices(expression):
    assert evaluate(expression, TEXTS) == LONG[expression]


@pytest.mark.parametrize("count", [100, 101, 250])
def test_the_items_of_a_list_are_compared_with_each_other(count):
    unique = "self.all(x, self.exists_one(y, x == y))"
    assert evaluate(unique, TEXTS[:count]) is True
    assert evaluate(unique, [*TEXTS[:count], TEXTS[count - 1]]) is False


def test_one_item_may_need_more_iterations_than_one_evaluation_has():
    assert evaluate("self.few.all(x, self.many.exists(y, y == x))", {"few": ["11000", "0"], "many": TEXTS}) is True


def test_an_error_in_a_slice_counts_only_if_no_other_item_decides():
    number = "self.all(x, int(x) >= 0)"
    assert evaluate(number, ["a", *TEXTS, "-1"]) is False
    with pytest.raises(cel.EvaluationError, match="cannot convert string to int"):
        evaluate(number, ["a", *TEXTS])


def test_a_map_is_iterated_by_its_keys():
    assert evaluate("self.all(k, self[k] == k)", {text: text for text in TEXTS}) is True


@pytest.mark.parametrize("expression", ["self.all(x, self.all(y, x == y || x != y))", "self.all(i, x, x == x)"])
def test_an_expression_that_cannot_be_split_exceeds_the_cost_limit(expression):
    with pytest.raises(cel.EvaluationError, match="cost limit exceeded"):
        evaluate(expression, TEXTS)


def test_calls_of_an_aborted_evaluation_are_counted_once():
    budget = cel.Budget(20_000)  # a question costs one, and 12,000 are asked
    program = cel.compile("self.all(x, isQuantity(x))", {"self": cel.DYN})
    assert program.evaluate({"self": TEXTS}, budget=budget) is True
    assert 20_000 - budget.left == len(TEXTS)


@given(st.lists(st.lists(st.integers(0, 9), max_size=5), max_size=320))
def test_list_comprehensions_have_the_same_result_for_every_length(value):
    assert evaluate("self.map(x, x.map(y, y + 1))", value) == [[y + 1 for y in x] for x in value]
    assert evaluate("self.filter(x, x.size() > 2).map(x, x[0])", value) == [x[0] for x in value if len(x) > 2]
    assert evaluate("self.map(x, x.size() > 2, [x.size()])", value) == [[len(x)] for x in value if len(x) > 2]
    wanted = [i + len(x) for i, x in enumerate(value) if len(x) > 2]
    assert evaluate("self.transformList(i, x, x.size() > 2, i + x.transformList(i, y, i).size())", value) == wanted
    assert evaluate("self.sortBy(x, x.size()).map(x, x.size())", value) == sorted(map(len, value))
