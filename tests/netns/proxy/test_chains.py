"""A packet passes only the chains that a Service needs, also in the table that a release has left."""

import asyncio
import json
import subprocess
from dataclasses import replace

import pytest
from tests.upgrades import release

from moorings_core.ports.proxy import ProxySettings
from moorings_proxy.nftables import NftablesProxy
from moorings_testing.contracts.proxy_world import LB, VIP, WEB, entry, port_80

pytestmark = pytest.mark.netns
ALWAYS = ["nat output", "nat output", "nat postrouting", "nat prerouting", "nat prerouting"]
GUARD = "nat prerouting"
RELEASED_SYNC = """
import asyncio, sys
from moorings_core.ports.proxy import ProxySettings
from moorings_proxy.nftables import NftablesProxy
from moorings_testing.contracts.proxy_world import WEB, entry
asyncio.run(NftablesProxy(ProxySettings(("10.64.0.0/16",), ("10.96.0.0/16",), netns=sys.argv[1])).sync({WEB: entry(sys.argv[2])}))
"""


@pytest.fixture
async def proxy(lab):
    proxy = NftablesProxy(ProxySettings(("10.64.0.0/16",), ("10.96.0.0/16",), netns=lab.node))
    yield proxy
    await proxy.close()


def listed(lab, kind):
    return [item[kind] for item in json.loads(lab.run("node", "nft", "-j", f"list {kind}s ip"))["nftables"] if kind in item]


def hooks(lab):
    return sorted(f"{chain['type']} {chain['hook']}" for chain in listed(lab, "chain") if "hook" in chain)


@pytest.mark.parametrize(
    ("fields", "more"),
    [
        ({"affinity": 60}, ["nat input", "nat postrouting"]),
        ({"load_balancer_ips": (LB,)}, ["filter prerouting", GUARD]),
        (
            {"load_balancer_ips": (LB,), "source_ranges": ("192.0.2.0/24",)},
            ["filter output", "filter prerouting", "filter prerouting", GUARD],
        ),
    ],
)
async def test_chains_come_with_the_first_service_that_needs_them_and_go_with_the_last(lab, proxy, fields, more):
    other = WEB._replace(name="other")
    plain = replace(entry(), ports=(port_80("10.64.0.2"),))
    await proxy.sync({WEB: plain})
    assert hooks(lab) == ALWAYS
    needing = replace(plain, **fields)
    await proxy.change({WEB: needing, other: replace(needing, cluster_ips=("10.96.0.99",))})
    await proxy.change({WEB: None})
    assert hooks(lab) == sorted(ALWAYS + more)
    assert await proxy.verify() == 0
    await proxy.change({other: None})
    assert hooks(lab) == ALWAYS


async def test_node_ports_and_load_balancers_are_served_inside_the_pod_range(lab, proxy):
    service = entry(lab.pod()[1], load_balancer_ips=("10.64.9.9",))
    lab.pod()
    lab.serve("p1")
    await proxy.sync({WEB: service})
    for destination in (("10.64.0.1", 30080), ("10.64.9.9", 80)):
        assert (await asyncio.to_thread(lab.tcp, "p2", *destination)).startswith("p1 ")


@pytest.mark.long
@pytest.mark.skipif(not release.is_in_history(), reason="needs the repository's history")
async def test_an_upgrade_changes_the_table_in_place(lab, proxy):
    address = lab.pod()[1]
    lab.pod()
    lab.serve("p1")
    released_sync = [release.python(), "-I", "-c", RELEASED_SYNC, lab.node, address]
    await asyncio.to_thread(subprocess.run, released_sync, check=True)
    tables = listed(lab, "table")
    await proxy.sync({WEB: entry(address, affinity=60)})
    assert hooks(lab) == sorted([*ALWAYS, GUARD, "nat input", "nat postrouting"])
    assert (await asyncio.to_thread(lab.tcp, "p2", VIP, 80)).startswith("p1 ")
    assert listed(lab, "table") == tables, "a new table has another handle"
