"""Which pods share filter results."""

import pytest

from moorings_core.kubernetes.scheduler.placement.equivalence_class import equivalence_class
from moorings_core.ports.objects import Key

from .objects import pod


def named(labels, **spec):
    return equivalence_class(pod(labels=labels, **spec), Key("d", "p")).name


@pytest.mark.parametrize(("own", "shared"), [({"app": "web", "number": "2"}, True), ({"app": "other", "number": "1"}, False)])
def test_labels_separate_pods_only_where_a_spread_constraint_selects_them(own, shared):
    selector = {"matchLabels": {"app": "web"}}
    constraint = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector}
    first = named({"app": "web", "number": "1"}, topologySpreadConstraints=[constraint])
    assert (named(own, topologySpreadConstraints=[constraint]) == first) is shared
