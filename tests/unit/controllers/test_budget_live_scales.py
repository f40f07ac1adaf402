"""A budget remembers the scales that it had to read, until their owners change."""

import random

import pytest

from moorings_core.base.scheme.kinds import built_in
from moorings_core.kubernetes.controllers.budget_custom_owners import UnknownScale
from moorings_core.kubernetes.controllers.budget_owners import _ScaleChanges
from moorings_core.kubernetes.controllers.budget_pods import BudgetPods
from moorings_core.kubernetes.controllers.disruption import DisruptionController
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key
from moorings_testing import pod

from .fleets import FLEET_RESOURCE, FLEETS
from .test_disruption import with_instances

ESTABLISHED = {"acceptedNames": FLEETS["spec"]["names"], "conditions": [{"type": "Established", "status": "True"}]}


class Owners:
    """A view of owners of one pod each, whose stored version has the replicas in an annotation."""

    def __init__(self, count, stored_scales):
        self.definition = with_instances(stored_scales) | {"status": ESTABLISHED}
        self.caches, self.answers, self.replicas = {FLEET_RESOURCE: _ScaleChanges()}, {}, {}
        self._pods, self._controller = BudgetPods(), DisruptionController(built_in())
        for name in map(str, range(count)):
            self._pods.add(pod(name, "d", owner=self.scale(name, 1)))

    def all(self, _):
        return [self.definition]

    def summary(self, resource, *_):
        return self.caches[resource]

    def expect_work(self, _):
        pass

    def scale(self, name, replicas):
        metadata = {"name": name, "namespace": "d", "uid": name, "annotations": {"replicas": str(replicas)}}
        owner, log = {"apiVersion": "example.com/v2", "kind": "Fleet", "metadata": metadata}, self.caches[FLEET_RESOURCE]
        log.changed(Key("d", name), log.objects.get(Key("d", name)), owner)
        self.replicas[name] = replicas
        return owner

    def _answer(self, name):
        if self.replicas[name] is None:
            return ApiError("Internal error occurred: the spec replicas field .spec.instances does not exist")
        return {"metadata": {"uid": name}, "spec": {"replicas": self.replicas[name]}}

    def expected_pods(self, after_reads=lambda: None, error=None):
        self.answers = {}
        try:
            while isinstance(found := self._controller._wanted(("d", "b"), self._pods, self), list):
                self.answers |= {read: error or self._answer(read.name) for read in found}
                after_reads()
        except UnknownScale:
            return None
        return found


@pytest.mark.parametrize("stored_scales", [False, True])
@pytest.mark.parametrize("count", [3, 30])
def test_only_a_changed_owner_is_read_again(count, stored_scales):
    owners = Owners(count, stored_scales)
    assert (owners.expected_pods(), len(owners.answers)) == (count, count)
    for replicas, expected in ((5, count + 4), (None, None), (0, count - 1)):
        owners.scale("1", replicas)
        assert [(owners.expected_pods(), len(owners.answers)) for _ in range(2)] == [(expected, 1), (expected, 0)]
    owners.definition["metadata"]["generation"] = 2
    assert (owners.expected_pods(), len(owners.answers)) == (count - 1, count)


def test_neither_a_failed_read_nor_one_from_before_a_change_is_remembered():
    owners, lot = Owners(3, False), random.Random(1)

    def change():
        owners.scale(lot.choice("012"), lot.choice([None, *range(9)]))

    for _ in range(300):
        change()
        owners.expected_pods(change, lot.choice([None, ApiError("conversion webhook failed")]))
        assert owners.expected_pods() == (None if None in owners.replicas.values() else sum(owners.replicas.values()))
