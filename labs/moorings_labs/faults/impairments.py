"""Faults that choose packets as `partition` does, and hold back, damage or copy them."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from moorings_core.config import link_properties
from moorings_core.kernel import rtnetlink, sysctl
from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.rtnetlink import emulation
from moorings_core.ports.links import LinkProperties
from moorings_labs.lab import Lab
from moorings_labs.links.damage import Damage
from moorings_labs.links.shaper import Shaper

from . import records, rule_text, shaping, tables
from .drops import Drop
from .processes import FaultError
from .records import FaultRecord
from .rule import Rule

EXITS = ("veth", "wireguard", "tun")
"""The kinds of interfaces behind which a packet has lost its mark"""
MAX_DOMAIN = 253
DOMAIN = re.compile(r"[\w*-]{1,63}(\.[\w*-]{1,63})*\.?", re.ASCII)


class Relayed(Drop):
    """`reorder`, and `delay` and `rate` with a peer or port: the relay holds the packets back."""

    def effect(self, fault: FaultRecord) -> LinkProperties | Damage:
        """Return what the relay does. Raises FaultError."""
        return shaping.properties_of(fault.options)

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse wrong values."""
        self.effect(fault)
        if not (fault.pods or fault.peer_pods):
            fault = replace(fault, slot=_free_slot(lab))
        return super().prepare(lab, fault, others)

    def inputs(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> list[Rule]:
        """NFQUEUE is no target of bridges, so their rules mark the packets, and br_netfilter shows those to an IP hook."""
        rules = super().inputs(lab, fault, others)
        for netns, is_leaving in sorted({(rule.netns, rule.is_leaving) for rule in rules if rule.family == "bridge"}):
            match = f"meta mark & {rule_text.relay_mark(fault, is_leaving):#x} != 0"
            rules.append(Rule(netns, "inet", "postrouting", match, is_leaving=is_leaving))
        return rules

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Write the rules, and open their detours."""
        rules = self.inputs(lab, fault, others)
        for netns in {rule.netns for rule in rules if rule.family == "bridge"}:
            _call_ip_hooks(netns)
        tables.write(lab, fault, rules, self.effect(fault))

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Only the relay knows which packets it has left alone."""
        return tables.counters(lab, fault, with_hits=False) | Shaper(lab.layout.run).detour_hits(fault.id)


class Corrupt(Relayed):
    """Flips one bit of the payload."""

    def effect(self, fault: FaultRecord) -> Damage:
        """Return the percentage."""
        return Damage(corruption=fault.options.percent)


class BlackHole(Relayed):
    """Drops large packets, without ICMP and without a change of any interface that an agent could notice."""

    def effect(self, fault: FaultRecord) -> Damage:
        """Return the MTU. Raises FaultError."""
        if not link_properties.MIN_MTU <= fault.options.mtu <= link_properties.MAX_MTU:
            raise FaultError(f"--mtu {fault.options.mtu}: expected {link_properties.MIN_MTU} to {link_properties.MAX_MTU} bytes")
        return Damage(mtu=fault.options.mtu)


class Dns(Relayed):
    """Replaces responses as they enter a pod, so that it works with any server and no cache of the cluster keeps the failure."""

    unit = "responses"
    targets = ("pods",)

    def effect(self, fault: FaultRecord) -> Damage:
        """Return the names and their answer. Raises FaultError."""
        domain = fault.options.domain
        if domain and (len(domain) > MAX_DOMAIN or not DOMAIN.fullmatch(domain)):
            raise FaultError(f"--domain {domain[:40]!r}: expected a name of at most {MAX_DOMAIN} characters, such as db or *.example.com")
        return Damage(answer=fault.options.answer, domain=domain)


class Duplicate(Drop):
    """Marks packets, and sends those twice from whichever interface they leave by."""

    def inputs(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> list[Rule]:
        """Return the rules that mark, and one for each interface beside them."""
        rules = [rule for rule in super().inputs(lab, fault, others) if rule.hook != "input"]
        for netns in sorted({rule.netns for rule in rules}):
            with rtnetlink.connect(netns) as connection:
                rules += [Rule(netns, "netdev", "egress", link.name) for link in connection.links() if link.kind in EXITS]
        return rules


def _free_slot(lab: Lab) -> int:
    free = set(rule_text.SLOTS) - {fault.slot for fault in records.active(lab)}
    if not free:
        raise FaultError(f"at most {len(rule_text.SLOTS)} faults without pods can use the relay at a time: heal some")
    return min(free)


def _call_ip_hooks(netns: str) -> None:
    if not call_in(netns, (sysctl.ROOT / "net/bridge").exists):
        raise FaultError("on a switch, this fault needs br_netfilter: run `sudo modprobe br_netfilter`")
    with rtnetlink.connect(netns) as connection:
        connection.apply([emulation.call_iptables(link.index) for link in connection.links() if link.kind == "bridge"])


KINDS = {"corrupt": Corrupt(), "duplicate": Duplicate(), "reorder": Relayed(), "black-hole": BlackHole(), "dns": Dns()}
