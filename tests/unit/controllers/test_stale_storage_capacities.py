"""A storage capacity goes with the last node of its place that has its driver."""

from __future__ import annotations

import pytest

from moorings_core.base.component_helpers.csi_names import CAPACITY_DRIVER, CAPACITY_MANAGER
from moorings_core.client.resources import CSI_NODES, CSI_STORAGE_CAPACITIES, NODES
from moorings_core.kubernetes.controllers.volumes.stale_storage_capacities import StaleCapacityController

from .simulator import Api, World, merge

LOSSES = {
    "CSINode": lambda api, name: api.delete(CSI_NODES, name),
    "driver": lambda api, name: api.update(CSI_NODES, merge(api.read(CSI_NODES, name), {"spec": {"drivers": []}})),
    "label": lambda api, name: api.update(NODES, merge(api.read(NODES, name), {"metadata": {"labels": None}})),
}


@pytest.mark.parametrize("loss", LOSSES)
async def test_a_capacity_goes_with_the_last_node_that_backs_it(loss):
    api = Api()
    for name in ("n1", "n2"):
        api.create(NODES, {"metadata": {"name": name, "labels": {"host": name, "zone": "a"}}})
        api.create(CSI_NODES, {"metadata": {"name": name}, "spec": {"drivers": [{"name": "disks"}]}})
    for key, value in (("host", "n1"), ("host", "n2"), ("zone", "a")):
        metadata = {"name": value, "namespace": "d", "labels": {**CAPACITY_MANAGER, CAPACITY_DRIVER: "disks"}}
        api.create(CSI_STORAGE_CAPACITIES, {"metadata": metadata, "nodeTopology": {"matchLabels": {key: value}}})
    world = World(api, [StaleCapacityController()])
    await world.settle()
    for name, left in (("n1", ["n2", "a"]), ("n2", [])):
        LOSSES[loss](api, name)
        await world.settle()
        assert [each["metadata"]["name"] for each in api.all(CSI_STORAGE_CAPACITIES)] == left
