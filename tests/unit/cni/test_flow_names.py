"""The names in flows: whose they are, how many are kept, and who sees them."""

import json

from moorings_cni.flows import peer_names
from moorings_cni.flows.flow_log import Reader
from moorings_cni.flows.recorder import MAX_ADDRESSES, ResolvedNames
from moorings_core.base.dns_answers import DnsAnswer
from moorings_core.client.flows.dns_observers import observers
from moorings_core.client.flows.selection import Selection
from moorings_core.ports.objects import Key

QUIET, BUSY = Key("a", "quiet"), Key("b", "busy")
FLOW = {
    "kind": "Flow",
    "node": "one",
    "direction": "Egress",
    "verdict": "dropped",
    "protocol": "TCP",
    "policies": [],
    "source": {"address": "10.0.0.1", "port": 1, "namespace": "a", "pod": "quiet"},
    "destination": {"address": "192.0.2.2", "port": 22},
    "peerKind": "node",
    "peerNode": "two",
    "domainName": "git.example",
}


def test_each_pod_has_its_own_bounded_names():
    names = ResolvedNames({"10.0.0.1": QUIET, "10.0.0.2": BUSY}.get)
    with names.observing():
        (observe,) = observers
        observe(DnsAnswer("10.0.0.1", "Pay.Example.", {"203.0.113.1": 5}))
        assert not names.name(BUSY, "203.0.113.1")
        observe(DnsAnswer("10.0.0.2", "many.example", {f"fd00::{number}": 5 for number in range(1000)}))
    assert not observers
    assert sum(bool(names.name(BUSY, f"fd00::{number}")) for number in range(1000)) == MAX_ADDRESSES
    assert names.name(QUIET, "203.0.113.1") == "pay.example"
    names.keep({BUSY})
    assert not names.name(QUIET, "203.0.113.1")


async def test_a_namespace_sees_its_domain_names_but_cannot_map_nodes():
    async def shown(scope):
        reader = Reader(Selection(scope))
        reader.offer(FLOW)
        return json.loads(await reader.take("one"))

    assert FLOW.keys() - (await shown("a")).keys() == {"peerKind", "peerNode"}
    assert peer_names.endpoints(await shown(""))[1] == "192.0.2.2:22 (git.example, node/two)"
