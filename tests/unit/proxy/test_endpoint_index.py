"""A large Service, kept slice by slice, is served as if it were made from all its slices."""

from __future__ import annotations

from dataclasses import replace
from unittest.mock import patch

import pytest
from hypothesis import example, given
from tests.support.examples import examples
from tests.unit.proxy.large_services import PLACE, PORTS, SERVICES, located, piece, service, slice_changes

from moorings_core.kernel.nftables import wire
from moorings_core.kernel.nftables.element_diff import difference
from moorings_core.ports.objects import Key
from moorings_proxy import endpoint_slots
from moorings_proxy.endpoint_index import EndpointIndex
from moorings_proxy.endpoint_selection import service_entry, trim_slice
from moorings_proxy.nftables.element_ownership import ElementOwnership
from moorings_proxy.nftables.ruleset import Ruleset
from moorings_proxy.nftables.service_elements import render
from moorings_proxy.nftables.slot_changes import SlotRenderer, differ_in_slots
from moorings_proxy.service_entries import LARGE, ServiceEntries

NAME = Key("d", "web")
READY = {"addresses": ["10.64.0.1"], "nodeName": PLACE.node}
ENDING = {"addresses": ["10.64.0.2"], "nodeName": PLACE.node, "conditions": {"ready": False, "terminating": True}}
RELIEVED = [("s", piece("s", [ENDING, {"addresses": ["10.64.0.3"]}])), ("u", None), ("t", piece("t", [READY]))]
"""A local endpoint begins to drain by a change of another slice"""


def in_order(entry):
    ports = (replace(p, endpoints=tuple(sorted(p.endpoints)), draining_endpoints=tuple(sorted(p.draining_endpoints))) for p in entry.ports)
    return replace(entry, ports=tuple(ports))


def elements(rendered):
    found = {}
    for maps in rendered.items.values():
        for name, some in maps.items():
            found.setdefault(name, {}).update(some)
    return found


def writes(old, new):
    changes = difference(elements(new), elements(old))
    return changes.add, {name: sorted(keys) for name, keys in changes.delete.items()}


@pytest.mark.slow
@examples(150)
@given(SERVICES, slice_changes())
@example(service(), RELIEVED)
def test_the_index_chooses_what_all_slices_give(chosen, changes):
    index, slices = EndpointIndex(chosen, PLACE), {}
    with patch.object(endpoint_slots, "PAGE", 2):
        for number, (name, new) in enumerate(changes):
            slices[name] = new
            index.put(name, new)
            if number % 3 != 1:
                assert in_order(index.entry(chosen)) == service_entry(chosen, filter(None, slices.values()), PLACE)


@pytest.mark.slow
@examples(100)
@given(SERVICES, slice_changes())
def test_the_slots_that_differ_give_the_writes_of_whole_services(chosen, changes):
    index = EndpointIndex(chosen, PLACE)
    with patch.object(endpoint_slots, "PAGE", 2):
        new = located(index.entry(chosen))
        for change in changes:
            index.put(*change)
            old, new = new, located(index.entry(chosen))
            assert differ_in_slots(old, new)
            for layout in (Ruleset(wire.IPV4), Ruleset(wire.IPV6)):
                some = SlotRenderer(layout, NAME, old, new).run(), SlotRenderer(layout, NAME, new, old).run()
                assert writes(*some) == writes(render(layout, NAME, old), render(layout, NAME, new))


def test_each_other_node_chooses_its_own_endpoints_once_the_policy_is_local():
    states = [("x", {}), ("x", ENDING["conditions"]), ("y", ENDING["conditions"]), ("z", {"ready": False, "serving": False}), ("here", {})]
    endpoints = [{"addresses": [f"10.64.0.{n}"], "nodeName": node, "conditions": state} for n, (node, state) in enumerate(states)]
    services, slices = Objects(web=service()), Objects({f"s{n}": hundred(n) for n in range(1, LARGE + 1)})
    slices["s"] = trim_slice(piece("s", endpoints), PLACE.node)
    entries = ServiceEntries(services, slices)
    assert entries.get(NAME, PLACE).ports[0].node_endpoints == ()
    services["web"] = service(externalTrafficPolicy="Local")
    with_node_port, without = entries.get(NAME, PLACE).ports
    chosen = {node: [endpoint.address for endpoint in endpoints] for node, endpoints, _ in with_node_port.node_endpoints}
    assert chosen == {"x": ["10.64.0.0"], "y": ["10.64.0.2"]}
    assert without.node_endpoints == ()


def hundred(number, first=0, of="web"):
    return trim_slice(piece(f"s{number}", [{"addresses": [f"10.64.{number}.{n}"]} for n in range(first, 100)], of=of), PLACE.node)


def test_the_first_of_many_endpoints_leaves_its_slot_to_the_last():
    chosen = service(ports=PORTS[:1], clusterIPs=["10.96.0.1"], externalIPs=[])
    index, layout = EndpointIndex(chosen, PLACE), Ruleset(wire.IPV4)
    for number in range(6):
        index.put(f"s{number}", hundred(number))
    old = index.entry(chosen)
    index.put("s0", hundred(0, 1))
    added, deleted = writes(render(layout, NAME, old), render(layout, NAME, index.entry(chosen)))
    assert [data[:4] for data in added["ep"].values()] == [bytes([10, 64, 5, 99])] and len(deleted["ep"]) == 2


def test_the_table_of_ipv6_does_not_read_the_endpoints_of_ipv4():
    entry = service_entry(service(ports=PORTS[:1], clusterIPs=["10.96.0.1"]), (), PLACE)
    unreadable = replace(entry.ports[0], endpoints=endpoint_slots.EndpointSlots(four=((None,),)))
    assert render(Ruleset(wire.IPV6), NAME, replace(entry, ports=(unreadable,))).items == {}


class Objects(dict):
    """What ServiceEntries reads of an informer."""

    def get(self, name, namespace):
        return super().get(name)

    def by_index(self, index, value):
        return [each for each in self.values() if each[index] == value]


def test_a_service_becomes_large_changes_and_becomes_small_again():
    services, slices, place = Objects(web=service()), Objects(), PLACE
    entries = ServiceEntries(services, slices)
    moved = [hundred(n, of="other") for n in range(LARGE + 1)]
    for change in (*map(hundred, range(LARGE + 1)), hundred(2, 7), service(ports=PORTS[1:]), PLACE._replace(zone="z2"), *moved):
        if isinstance(change, tuple):
            place = change
        elif "spec" in change:
            services["web"] = change
        else:
            slices[change["metadata"]["name"]] = change
            entries.note(NAME, change["metadata"]["name"])
        assert in_order(entries.get(NAME, place)) == service_entry(services["web"], slices.by_index("service", "d/web"), place)
    services.clear()
    assert entries.get(NAME, place) is None


def test_a_service_that_shares_an_external_ip_with_another_does_not_render_the_other():
    local = piece("s", [{"addresses": ["10.64.0.1"], "nodeName": PLACE.node}])
    ownership, layout = ElementOwnership(lambda name: pytest.fail(f"{name} was rendered")), Ruleset(wire.IPV4)
    for number, name in enumerate(("a", "b")):
        entry = service_entry(
            service(name, ports=[{"port": 80 + number}], clusterIPs=[f"10.96.0.{number}"], externalIPs=["192.0.2.1"]), [local], PLACE
        )
        ownership.replace(Key("d", name), {}, render(layout, Key("d", name), entry).items)
    assert len(ownership.take().add["vips"]) == 1
