"""The speaker decides again only on what a change concerns, and announces what a look at all objects finds."""

import asyncio
import random
from pathlib import Path
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from moorings_cloud.metal import speaker
from moorings_cloud.metal.allocate import age, ingress
from moorings_cloud.metal.eligibility import SERVICE_NAME, is_usable
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key

OWN, NODES, SERVICES, ADDRESSES = "a", "abc", "stu", ("192.0.2.1", "192.0.2.2", "192.0.2.3")
ENDING = {"ready": False, "serving": True, "terminating": True}


def node(draw):
    status = {"conditions": [{"type": "Ready", "status": draw.choice(("True", "True", "True", "False"))}]}
    return {"metadata": {"name": draw.choice(NODES)}, "spec": {"unschedulable": draw.random() < 0.4}, "status": status}


def service(draw):
    name, spec = draw.choice(SERVICES), {"type": "LoadBalancer", "externalTrafficPolicy": draw.choice(("Local", "Local", "Cluster"))}
    status = {"loadBalancer": {"ingress": [{"ip": each} for each in draw.sample(ADDRESSES, draw.randrange(3))]}}
    return {"metadata": {"namespace": "n", "name": name, "uid": name}, "spec": spec, "status": status}


def piece(draw):
    conditions = draw.choices(({}, {"ready": True}, {"ready": False}, ENDING), k=draw.randrange(5))
    endpoints = [{"nodeName": draw.choice([*NODES, None]), "conditions": each} for each in conditions]
    labels = {SERVICE_NAME: draw.choice([*SERVICES, ""])}
    return {"metadata": {"namespace": "n", "name": draw.choice("vwxyz"), "labels": labels}, "endpoints": endpoints}


def best_nodes(asked, nodes, slices):
    usable = {each["metadata"]["name"] for each in nodes if is_usable(each)}
    draining = {each["metadata"]["name"] for each in nodes if each["spec"]["unschedulable"]}
    if asked["spec"]["externalTrafficPolicy"] != "Local":
        return usable - draining or usable
    own = [each for one in slices if one["metadata"]["labels"][SERVICE_NAME] == asked["metadata"]["name"] for each in one["endpoints"]]
    ready = usable & {each["nodeName"] for each in own if each["conditions"].get("ready", True)}
    return ready - draining or ready or usable & {each["nodeName"] for each in own if each["conditions"] == ENDING}


def announced(nodes, services, slices):
    oldest = {address: each for each in sorted(services, key=age, reverse=True) for address in ingress(each)}
    return {address for address, each in oldest.items() if OWN in best_nodes(each, nodes, slices)}


async def history(draw):
    """Return what is wanted on the link, announced by BGP and expected, after each batch of changes."""
    part, found = speaker.Speaker(NodeContext(OWN, (), None, ClusterConfig(), Path(), Path())), []
    kinds = {part._node_objects: node, part._services: service, part._slices: piece}
    for _ in range(50):
        for informer in draw.choices(list(kinds), draw.choice(((1, 0, 0), (1, 1, 2))), k=draw.randrange(1, 5)):
            new = kinds[informer](draw)
            informer._apply(Key(new["metadata"].get("namespace", ""), new["metadata"]["name"]), new if draw.random() < 0.9 else None)
        while part._rechecking:
            await asyncio.sleep(0)
        found.append((set(part._links._wanted), set(part._bgp._announced), announced(*(each.items.values() for each in kinds))))
    return found


@pytest.mark.slow
@settings(max_examples=80)
@given(st.integers().map(random.Random))
def test_after_any_changes_a_node_announces_the_addresses_for_which_it_is_among_the_best(draw):
    with patch.object(speaker, "COALESCE", 0):
        for on_link, by_bgp, expected in asyncio.run(history(draw)):
            assert on_link == by_bgp == expected
