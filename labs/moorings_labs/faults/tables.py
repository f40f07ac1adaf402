"""A fault's nftables tables, one for each namespace and family, and the relay's detours behind them."""

import re
from collections.abc import Iterator, Sequence

from moorings_cloud.metal import heartbeat
from moorings_core.kernel import namespaces
from moorings_core.kernel.nfqueue_editing import to_queue
from moorings_core.kernel.nftables.batch import Batch, ChainSpec
from moorings_core.kernel.nftables.wire import BatchError
from moorings_core.ports.links import LinkProperties
from moorings_labs.lab import Lab, LabError
from moorings_labs.links import detours
from moorings_labs.links.damage import Damage
from moorings_labs.links.shaper import Shaper

from . import drop_rules, nft_sockets, rule_text, wires
from .kind import APPLICATION
from .records import FaultRecord
from .rule import Rule

FAMILIES = {"inet": 1, "netdev": 5, "bridge": 7}
CONTROL_PORTS = {"BGP": 179, "etcd": 2379, "etcd's peers": 2380, "BFD": 3784, "heartbeats": heartbeat.PORT, "kubelet": 10250}


def write(lab: Lab, fault: FaultRecord, rules: Sequence[Rule], effect: LinkProperties | Damage | None = None) -> None:
    """Give the tables these rules, and keep their counters. effect: what the relay does to the packets. Raises MooringsError, OSError."""
    name = rule_text.table_name(fault)
    for netns, family in {*_existing(lab, fault), *((rule.netns, rule.family) for rule in rules)}:
        own_rules = [rule for rule in rules if (rule.netns, rule.family) == (netns, family)]
        text = rule_text.render(fault, family, own_rules, _background(lab, fault, netns, family), is_relayed=effect is not None)
        with nft_sockets.opened(netns) as sockets:
            chains = sockets.messages.chains(FAMILIES[family], name) - set(map(rule_text.relay_chain, rule_text.DIRECTIONS))
            sockets.text.run("\n".join([*(f"flush chain {family} {name} {chain}" for chain in chains), text]))
        if effect is not None and family == "inet":
            for is_leaving in {rule.is_leaving for rule in own_rules}:
                queue = detours.FIRST_QUEUE + (2 * fault.number + is_leaving) % detours.QUEUES
                Shaper(lab.layout.run).open_detour(detours.Detour(fault.id, netns, namespaces.identity(netns)[1], queue, effect))
                _lead_to_queue(netns, ChainSpec(FAMILIES[family], name, rule_text.relay_chain(is_leaving)), queue)


def counters(lab: Lab, fault: FaultRecord, *, with_hits: bool = True) -> dict[str, int]:
    """Return the packets of each table, as `Kind.counters` does."""
    readings = {}
    for netns, family in _existing(lab, fault):
        with nft_sockets.opened(netns) as sockets:
            listing = sockets.text.run(f"list counters table {family} {rule_text.table_name(fault)}")
        packets = dict(re.findall(r"counter (\w+) {\s*packets (\d+)", listing))
        readings[f"{APPLICATION}{netns} {family}"] = int(packets.get("application", 0))
        if with_hits:
            readings[f"{netns} {family}"] = int(packets.get("hits", 0))
    return readings


def delete(lab: Lab, fault: FaultRecord) -> None:
    """Deliver what the relay holds, then delete the tables: a hook's removal drops queued packets. Source: net/netfilter/core.c."""
    places = list(_existing(lab, fault))
    shaper = Shaper(lab.layout.run)
    if shaper.has_detours(fault.id):
        _run_on(places, "flush", fault)
        shaper.close_detours(fault.id)
    _run_on(places, "delete", fault)


def _run_on(places: Sequence[tuple[str, str]], verb: str, fault: FaultRecord) -> None:
    for netns, family in places:
        with nft_sockets.opened(netns) as sockets:
            sockets.text.run(f"{verb} table {family} {rule_text.table_name(fault)}")


def _lead_to_queue(netns: str, chain: ChainSpec, queue: int) -> None:
    batch = Batch()
    batch.add_rule(chain, [to_queue(queue)])
    with nft_sockets.opened(netns) as sockets:
        if sockets.messages.rules(chain.family, chain.table, chain.name):
            return
        try:
            sockets.messages.commit(batch)
        except BatchError as error:
            raise LabError(f"the kernel refuses the rule for NFQUEUE ({error}): run `sudo modprobe -a nft_compat xt_NFQUEUE`") from None


def _background(lab: Lab, fault: FaultRecord, netns: str, family: str) -> Sequence[str]:
    """Return matches for the cluster's own traffic, unless the fault is aimed at it."""
    if fault.kind == "dns":
        return ()
    devices = {*fault.devices, *fault.peer_devices}
    if pods := (*fault.pods, *fault.peer_pods):
        has_probes = family == "inet" and devices.isdisjoint(pod.node for pod in pods)
        return list(rule_text.probes(drop_rules.gateway_addresses(lab, netns))) if has_probes else ()
    if fault.ports or not devices.isdisjoint(lab.servers):
        return ()
    ports = ", ".join(map(str, {*CONTROL_PORTS.values(), lab.distribution.settings().server.port}))
    return [f"meta l4proto {{ tcp, udp }} th {field} {{ {ports} }}" for field in ("sport", "dport")]


def _existing(lab: Lab, fault: FaultRecord) -> Iterator[tuple[str, str]]:
    """Yield namespace and family of the fault's tables. The end of a fault looks further: its nodes may have been removed."""
    topology = lab.topology
    own_wires = [*wires.of(topology, fault), *wires.around(topology, fault.peer_devices, fault.peer_pods)]
    places = {wire.outer.netns for wire in own_wires} | {wire.inner.netns for wire in own_wires if wire.inner_device or fault.kind == "dns"}
    if fault.options.peer and bool(fault.pods) != bool(fault.peer_pods):
        places |= {node.netns for node in lab.distribution.members(topology) if node.netns}
    names = {device.name for device in topology.devices}
    if fault.phase == "healing" and (fault.target_type == "link" or not names.issuperset((*fault.devices, *fault.peer_devices))):
        places |= {device.netns for device in topology.devices if device.netns and device.kind != "node"}
    for netns in filter(namespaces.is_netns, places):
        with nft_sockets.opened(netns) as sockets:
            families = [family for family, number in FAMILIES.items() if rule_text.table_name(fault) in sockets.messages.tables(number)]
        yield from ((netns, family) for family in families)
