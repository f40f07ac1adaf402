"""The constant chains of the service proxy, as nft text. Pure.

The kernel runs a NAT chain only for a connection's first packet, and only until one of them has translated it. So the chains that every
node has are NAT chains. Filter chains, which cost every packet, exist only while a Service needs them.
Source: Linux net/netfilter/nf_nat_core.c, nf_nat_inet_fn.
"""

from collections.abc import Mapping, Sequence

from moorings_core.kernel.rtnetlink.monitor import IS_POD_LINK, POD_LINKS
from moorings_core.ports.proxy import IPVS_MARK

Chains = Mapping[str, tuple[str, Sequence[str]]]
"""name -> (hook, rules)"""
MASK = 0xFF000000
IS_MARKED = f"meta mark & {MASK:#x} == {IPVS_MARK:#x}"
"""Packets with such a mark are led on by virtual servers (backend ipvs): tables of the nftables backend let them pass."""
PORT = "meta l4proto . th dport"
ADDRESS_AND_PORT = f"$FAMILY daddr . {PORT}"
TO_THIS_NODE = "$FAMILY daddr != $LOOPBACK fib daddr type local"
FROM_OWN_POD = f"iif {IS_POD_LINK} $FAMILY saddr $PODS"
TO_POD = "$FAMILY daddr $ONLY_PODS"
RAW_CHAINS = ("masquerading", "hairpin", "remember", "remember-inside", "remember-every")
"""`Ruleset.rules` has these, because nft's text can't put `ct original proto-dst` into a concatenation."""
ANY_ENDPOINT = "any-endpoint"
"""The chain that translates a pod's connection to a NodePort without regard to the policy Local"""
COMPLETE = "complete"
"""The chain that `flush_guard` fills"""

_SERVICES = (
    # A bridge of another plugin has an address among the pods', and a load balancer may have one too.
    f"{TO_POD} $FAMILY daddr != @vips {PORT} != @node_ports accept",
    "$FAMILY daddr @vips jump external",
    f"{ADDRESS_AND_PORT} vmap @svc",
    f"{ADDRESS_AND_PORT} vmap @none",
    f"{TO_THIS_NODE} goto node-port",
)

CHAINS: Chains = {
    "nat-prerouting": ("type nat hook prerouting priority dstnat;", (
        *_SERVICES,
        # The other node would have to hide the pod behind its own address, and policies would judge that.
        f"{FROM_OWN_POD} $FAMILY daddr @nodes goto other-node-port",
    )),
    "nat-output": ("type nat hook output priority -100;", _SERVICES),
    # In a swap another proxy may serve what this one does not know, so unknown addresses are refused after both have had their turn.
    "untranslated-prerouting": ("type nat hook prerouting priority dstnat + 10;", (f"{TO_POD} accept", f"jump {COMPLETE}", "goto late")),
    "untranslated-output": ("type nat hook output priority -90;", (f"{TO_POD} accept", "goto late")),
    "nat-postrouting": ("type nat hook postrouting priority srcnat;", ("ct status dnat goto translated",)),
    # Answers to the node's own pods return through it anyway.
    "translated": ("", (f"{FROM_OWN_POD} oif < {POD_LINKS} accept", f"{FROM_OWN_POD} goto hairpin", "goto masquerading")),
    # Pods and the node itself see the whole of a service whose external policy is Local.
    "external": ("", (
        "$FAMILY saddr @pods goto inside",
        "fib saddr type local goto inside",
        f"{ADDRESS_AND_PORT} vmap @none_ext",
    )),
    "inside": ("", (f"{ADDRESS_AND_PORT} vmap @svc_in",)),
    "node-port": ("", (
        "$FAMILY saddr @pods goto node-port-inside",
        "fib saddr type local goto node-port-inside",
        f"{PORT} vmap @np",
        f"{PORT} vmap @np_none",
        f"{PORT} vmap @np_none_ext",
    )),
    # A port without endpoints is left for the other node to refuse, by which `moorings check` finds a firewall between the two.
    "other-node-port": ("", (f"{ADDRESS_AND_PORT} vmap @far", f"{PORT} @np_local drop", f"goto {ANY_ENDPOINT}")),
    ANY_ENDPOINT: ("", (f"{PORT} vmap @np_in", f"{PORT} vmap @np")),
    "node-port-inside": ("", (f"{PORT} vmap @np_in", f"{PORT} vmap @np", f"{PORT} vmap @np_none")),
    # A client without a recorded endpoint gets a random one.
    "unstuck": ("", (
        "$FAMILY saddr @pods jump unstuck-inside",
        "fib saddr type local jump unstuck-inside",
        f"{ADDRESS_AND_PORT} vmap @sticky",
        f"{PORT} vmap @np_sticky",
    )),
    "unstuck-inside": ("", (
        f"{ADDRESS_AND_PORT} vmap @sticky_in",
        f"{ADDRESS_AND_PORT} vmap @sticky",
        f"{ADDRESS_AND_PORT} vmap @far_sticky",
        f"{PORT} vmap @np_sticky_in",
    )),
    # In a key that is an interval nft 1.0.6 swaps two bytes of the one that `meta l4proto` has, which Linux 7.3 refuses.
    "early": ("", (f"{ADDRESS_AND_PORT} @fw_on $FAMILY daddr . ct protocol . th dport . $FAMILY saddr != @fw drop",)),
    "late": ("", (f"{IS_MARKED} return", "$FAMILY daddr @cluster_ips goto refuse", "$FAMILY daddr @service_cidrs drop")),
    # A router would send an untranslated packet straight back. An external IP may also be another machine's own address, whose other
    # ports must stay reachable through this node: it is refused only where the packet would leave by the link that it came from.
    "unserved": ("", (
        "ct status dnat return",
        "fib daddr type local return",
        "$FAMILY daddr @lb_ips $FAMILY saddr $OUTSIDE goto end-loop",
        "$FAMILY saddr != @pods fib daddr . iif oif exists goto end-loop",
    )),
    "end-loop": ("", ("ct state invalid drop", "goto refuse")),
    "refuse": ("", ("meta l4proto tcp reject with tcp reset", "reject")),
    **dict.fromkeys((*RAW_CHAINS, COMPLETE), ("", ())),
}  # fmt: skip

FOR_SOURCE_RANGES: Chains = {
    "early-prerouting": ("type filter hook prerouting priority dstnat - 10;", ("ct state new jump early",)),
    "early-output": ("type filter hook output priority -110;", ("ct state new jump early",)),
}
"""Filter chains, so that narrower ranges also stop a flow of datagrams that get no answer"""
FOR_EXTERNAL_ADDRESSES: Chains = {
    "late-prerouting": ("type filter hook prerouting priority dstnat + 10;", ("ct state new,invalid $FAMILY daddr @vips jump unserved",)),
}
FOR_AFFINITY: Chains = {
    "affinity-postrouting": ("type nat hook postrouting priority srcnat - 10;", ("ct status dnat jump remember",)),
    "affinity-input": ("type nat hook input priority 90;", ("ct status dnat jump remember",)),
}
OPTIONAL: Chains = {**FOR_SOURCE_RANGES, **FOR_EXTERNAL_ADDRESSES, **FOR_AFFINITY}


def commands(chains: Chains) -> str:
    """Return commands that make the chains (all first, as they refer to each other), and refill those that have rules here."""
    made = [f"add chain $FAMILY $TABLE {name} {{ {hook} }}" for name, (hook, _) in chains.items()]
    emptied = [f"flush chain $FAMILY $TABLE {name}" for name, (_, rules) in chains.items() if rules]
    filled = [f"add rule $FAMILY $TABLE {name} {rule}" for name, (_, rules) in chains.items() for rule in rules]
    return "\n".join(made + emptied + filled)
