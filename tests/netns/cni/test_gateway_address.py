"""The gateway's addresses on loopback while the node changes its ranges. HAProxy answers 503 if the one that it binds is missing."""

import asyncio
import errno
from unittest import mock

import pytest
from cni_support import until

from moorings_cni import gateway_address
from moorings_cni.ipam import Ipam
from moorings_cni.journal import Journal
from moorings_core.client.resources import NODES
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import call_in_new
from moorings_core.ports.gateway import SOURCE_ADDRESSES
from moorings_core.ports.ranges import STANDBY_RANGES

pytestmark = pytest.mark.netns
OLD = "10.64.0.0/24"
NEW = "10.70.0.0/24"


def keep(ipam, standby):
    """Return the announced addresses, and those on loopback."""
    context = mock.Mock(client=mock.AsyncMock())
    asyncio.run(gateway_address.keep(context, {"metadata": {}}, ipam, wires_pods=True, standby=standby))
    patch = context.client.patch.call_args.args[-1]
    with rtnetlink.connect() as node:
        present = {str(entry.address.ip) for entry in node.addresses()}
    return patch["metadata"]["annotations"][SOURCE_ADDRESSES], present


def test_the_former_address_stays_if_a_swap_exchanges_the_ranges_while_they_are_read(tmp_path, monkeypatch):
    ipam = Ipam(Journal(tmp_path / "journal"), "1")
    ipam.use([OLD])
    reserve = ipam.reserve_gateway_source
    reserve()

    def reserve_after_the_exchange():
        ipam.use([NEW])
        return reserve()

    def swap():
        assert keep(ipam, [NEW]) == ("10.64.0.254,10.70.0.254", {"10.64.0.254", "10.70.0.254"})
        monkeypatch.setattr(ipam, "reserve_gateway_source", reserve_after_the_exchange)
        assert keep(ipam, [NEW]) == ("10.70.0.254,10.64.0.254", {"10.64.0.254", "10.70.0.254"})

    call_in_new(swap)


def test_the_former_range_stands_by_if_the_disk_is_full_during_the_exchange(fabric, monkeypatch):
    nodes = fabric(backend="vxlan")
    node = nodes.nodes[0]
    network = node.exchange.component.network
    (old,) = node.cidrs
    seen = []

    def full_disk(journal, entries):
        seen.append(network.routed_ranges)
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(Journal, "rewrite", full_disk)
    exchange = {"metadata": {"annotations": {STANDBY_RANGES: old}}, "spec": {"podCIDR": NEW, "podCIDRs": [NEW]}}
    node.submit(nodes.client.patch(NODES, node.name, "", exchange))
    until(lambda: seen, 20)
    assert seen[0] == (NEW, old)
