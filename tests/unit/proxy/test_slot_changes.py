"""What follows from the slots that differ in a large Service is what follows from all its endpoints."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import product
from unittest.mock import patch

import pytest
from hypothesis import given
from tests.bench.growth import no_kernel
from tests.support.examples import examples
from tests.unit.proxy.large_services import PLACE, PORTS, SERVICES, piece, service, slice_changes
from tests.unit.proxy.test_ebpf import DictMap, led

from moorings_core.kernel.nftables import wire
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import ProxySettings, ServiceEntry
from moorings_proxy import endpoint_slots
from moorings_proxy.conntrack_cleanup import suspects
from moorings_proxy.ebpf.maps import ServiceMaps
from moorings_proxy.endpoint_index import EndpointIndex
from moorings_proxy.endpoint_selection import trim_slice
from moorings_proxy.ipvs.proxier import IpvsFamilyTable
from moorings_proxy.ipvs.ruleset import IpvsRuleset

pytestmark = pytest.mark.slow
NAME, RIVAL = Key("d", "web"), Key("d", "a")


def versions(chosen, changes) -> Iterator[ServiceEntry]:
    index = EndpointIndex(chosen, PLACE)
    yield index.entry(chosen)
    for change in changes:
        index.put(*change)
        yield index.entry(chosen)


@pytest.fixture(autouse=True, scope="module")
def small_pages():
    with patch.object(endpoint_slots, "PAGE", 2):
        yield


def plain(entry: ServiceEntry) -> ServiceEntry:
    """Return an entry as a small Service has it."""
    ports = (replace(port, endpoints=tuple(port.endpoints), draining_endpoints=tuple(port.draining_endpoints)) for port in entry.ports)
    return replace(entry, ports=tuple(ports))


@examples(60)
@given(SERVICES, slice_changes())
def test_the_same_flows_are_stale(chosen, changes):
    old, *later = versions(chosen, changes)
    for new in later:
        some, every = suspects({NAME: old}, {NAME: new}), suspects({NAME: plain(old)}, {NAME: plain(new)})
        assert some.keys() == every.keys()
        had = [each[:2] for entry in (old, new) for each in endpoint_slots.serving(entry.ports[1])]
        assert all((target in some[frontend]) == (target in every[frontend]) for frontend, target in product(some, had))
        old = new


@examples(60)
@given(SERVICES, slice_changes())
def test_the_maps_of_ebpf_are_those_of_a_fresh_sync(chosen, changes):
    """Another Service takes the external address and gives it back."""
    maps, sockets, table = (DictMap(), DictMap()), ServiceMaps(), {}
    sockets.sync(table, *maps)
    for number, entry in enumerate(versions(chosen, changes)):
        delta = {NAME: entry, RIVAL: replace(plain(entry), cluster_ips=("10.96.0.9",), affinity=0) if number in (2, 3) else None}
        sockets.change(delta, *maps)
        fresh = DictMap(), DictMap()
        ServiceMaps().sync({name: each for name, each in delta.items() if each}, *fresh)
        assert led(*maps) == led(*fresh)


def test_a_large_service_that_outgrows_the_maps_is_left_to_nftables_until_it_fits():
    slices = [("s", trim_slice(piece("s", [{"addresses": [f"10.64.0.{n}"]} for n in range(count)]), "")) for count in (2, 3, 6, 4)]
    maps, sockets, sizes = (DictMap(), DictMap(4)), ServiceMaps(), []
    for entry in versions(service(ports=PORTS[:1], clusterIPs=["10.96.0.1"], externalIPs=[]), slices):
        sockets.change({NAME: entry}, *maps)
        sizes.append(sum(map(len, led(*maps).values())) // 20)
    assert sizes == [0, 2, 3, 0, 4]


class Recorded(IpvsFamilyTable):
    """Keeps the elements that it would write. Every real server has a connection, so that all wait which may."""

    def __init__(self, family):
        self.kernel, self.elements = no_kernel.Ipvs(connections=1), {}
        super().__init__(IpvsRuleset(family), ProxySettings(), no_kernel.Nftables(), no_kernel.Silent(), self.kernel)

    def _batches(self, changes, batch):
        for name, keys in changes.delete.items():
            for key in keys:
                del self.elements[name, key]
        self.elements |= {(name, key): data for name, items in changes.add.items() for key, data in items.items()}
        return super()._batches(changes, batch)


@examples(60)
@given(SERVICES, slice_changes())
def test_virtual_servers_elements_and_affinity_are_those_of_whole_services(chosen, changes):
    for family in (wire.IPV4, wire.IPV6):
        some, every = Recorded(family), Recorded(family)
        for entry in versions(chosen, changes):
            some.change({NAME: entry})
            every.change({NAME: plain(entry)})
            assert (some.kernel.servers, some.elements, some._affinity) == (every.kernel.servers, every.elements, every._affinity)
