"""The leader that is kept as Nodes and CSINodes change is the one that a look at all of them finds."""

import random
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from moorings_core.kubernetes.csi_sidecars.driver_assignment import DriverAssignment
from moorings_core.kubernetes.kubelet.csi.csi_driver_lister import CsiDriverLister
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.objects import Key

OWN, NAMES, PLACES = "b", "abc", ({}, {"zone": "x"}, {"zone": "y"})


def node(draw):
    ready = {"type": "Ready", "status": draw.choice(("True", "True", "False"))}
    return {"metadata": {"labels": draw.choice(PLACES)}, "status": {"conditions": [ready]}}


def csi_node(draw):
    return {"metadata": {}, "spec": {"drivers": [{"name": name} for name in draw.choice(("de", "de", "d", ""))]}}


def leader(driver, nodes, csi_nodes):
    registered = {key for key, each in csi_nodes.items() if {"name": driver.name} in each["spec"]["drivers"]}
    ready = {key for key, each in nodes.items() if each["status"]["conditions"][0]["status"] == "True"}
    return min((key.name for key in registered & ready if driver.topology.items() <= nodes[key]["metadata"]["labels"].items()), default=OWN)


@pytest.mark.slow
@settings(max_examples=50)
@given(st.integers().map(random.Random))
def test_after_any_changes_the_first_live_node_of_the_place_leads(draw):
    reach = DriverAssignment(None, SimpleNamespace(on_registered=[], on_gone=[]), CsiDriverLister(None), OWN)
    _, csi_nodes, nodes = reach.informers
    drivers = {}
    for _ in range(60):
        (informer, make), name = draw.choice(((nodes, node), (csi_nodes, csi_node))), draw.choice(NAMES)
        new = make(draw)
        new["metadata"]["name"] = name
        informer._apply(Key("", name), new if draw.random() < 0.85 else None)
        if draw.random() < 0.15:
            name = draw.choice("de")
            drivers[name] = Driver(name, None, OWN, draw.choice(PLACES), 0)
        for driver in drivers.values():
            assert reach.leads(driver) == (leader(driver, nodes.items, csi_nodes.items) == OWN)
