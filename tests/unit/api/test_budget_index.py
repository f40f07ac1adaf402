"""The budgets that the index finds for a pod are those whose selectors match it."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.kubernetes.api.cache.collection import Change, Collection, Stored
from moorings_core.kubernetes.api.writing.eviction import BudgetIndex
from moorings_core.ports.objects import Key

LABELS = st.dictionaries(st.sampled_from("ab"), st.sampled_from("xy"))
EXPRESSIONS = [[{"key": "a", "operator": operator, "values": ["x", "y"]}] for operator in ("In", "NotIn")]
SELECTORS = st.none() | st.fixed_dictionaries({}, optional={"matchLabels": LABELS, "matchExpressions": st.sampled_from(EXPRESSIONS)})
KEYS = st.builds(Key, st.sampled_from("de"), st.sampled_from("pq"))


@given(st.lists(st.tuples(KEYS, st.just("deleted") | SELECTORS, LABELS), min_size=3, max_size=10))
def test_the_index_finds_the_budgets_that_select_a_pod(steps):
    budgets = Collection()
    index = BudgetIndex(budgets)
    for revision, (key, selector, labels) in enumerate(steps):
        new = None if selector == "deleted" else Stored({"metadata": key._asdict(), "spec": {"selector": selector}}, revision, b"")
        if new or budgets.get(key):
            budgets.apply(Change(key, revision, budgets.get(key), new))
        full = [each.object for each in budgets.select("d") if from_label_selector(each.object["spec"]["selector"]).matches(labels)]
        found = index.selecting({"metadata": {"namespace": "d", "labels": labels}})
        assert sorted(found, key=lambda budget: budget["metadata"]["name"]) == full
