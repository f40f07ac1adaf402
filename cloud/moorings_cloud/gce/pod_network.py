"""What keeps packets of pods from crossing the VPC: a machine that can't forward, or firewall rules. Pure.

Sources: "VPC firewall rules" (ingress is denied unless a rule allows it; the lowest priority wins, and "deny" among equals) and the
field Instance.canIpForward.
"""

from collections.abc import Sequence
from ipaddress import ip_address, ip_network

from .paths import Json

FIELDS = "name,selfLink,canIpForward,tags/items,serviceAccounts/email,networkInterfaces(networkIP,network)"
"""What this module reads of instances"""
CANNOT_FORWARD = (
    "instance {name} has canIpForward off, so Compute Engine drops the packets of its pods: create it with --can-ip-forward, "
    "or use alias ranges (cloud.parameters.podRange)"
)
TUNNEL_CLOSED = (
    "no VPC firewall rule lets UDP {port} from {peer} reach instance {name}, so pods can't talk across nodes unless a firewall policy "
    "allows it: add a rule for the traffic between nodes"
)
NODE_CLOSED = (
    "no VPC firewall rule lets pods reach instance {name}, so they can't use its node ports or its pods with hostNetwork unless a "
    "firewall policy allows it: set cloud.parameters.nodeTags, or add a rule from {pods} to the nodes"
)
NODE_PORT = 30000
"""Stands for all ports of a node"""
PROTOCOL_NUMBERS = {"tcp": "6", "udp": "17"}


def admits_udp(rules: Sequence[Json], source: Json, target: Json, port: int) -> bool:
    """Whether the rules of a network let one instance reach a UDP port of another."""
    return _admits(rules, source, target, "udp", port)


def admits_pods(rules: Sequence[Json], pods: str, target: Json) -> bool:
    """Whether the rules of a network let the pods of an IPv4 range reach an instance itself. Source tags do not stand for pods."""
    pod = {"networkInterfaces": [{"networkIP": str(ip_network(pods)[0])}]}
    return _admits(rules, pod, target, "tcp", NODE_PORT)


def _admits(rules: Sequence[Json], source: Json, target: Json, protocol: str, port: int) -> bool:
    matching = [rule for rule in rules if _applies(rule, source, target) and _has_port(rule, protocol, port)]
    winner = min(matching, key=lambda rule: (rule.get("priority", 1000), "allowed" in rule), default={})
    return "allowed" in winner


def _applies(rule: Json, source: Json, target: Json) -> bool:
    if rule.get("disabled") or rule.get("direction", "INGRESS") != "INGRESS":
        return False
    targets = {*rule.get("targetTags", ()), *rule.get("targetServiceAccounts", ())}
    sources = {*rule.get("sourceTags", ()), *rule.get("sourceServiceAccounts", ())}
    return (
        (not targets or not targets.isdisjoint(_identities(target)))
        and (not rule.get("destinationRanges") or _is_in(target, rule["destinationRanges"]))
        and (not sources.isdisjoint(_identities(source)) or _is_in(source, rule.get("sourceRanges", ())))
    )


def _identities(instance: Json) -> set[str]:
    return {*instance.get("tags", {}).get("items", ()), *(account["email"] for account in instance.get("serviceAccounts", ()))}


def _is_in(instance: Json, ranges: Sequence[str]) -> bool:
    address = instance["networkInterfaces"][0].get("networkIP")
    return bool(address) and any(ip_address(address) in ip_network(cidr, strict=False) for cidr in ranges)


def _has_port(rule: Json, protocol: str, port: int) -> bool:
    names = (protocol, PROTOCOL_NUMBERS[protocol], "all")
    entries = [entry for entry in (*rule.get("allowed", ()), *rule.get("denied", ())) if entry["IPProtocol"].lower() in names]
    spans = [text.split("-") for entry in entries for text in entry.get("ports") or ["0-65535"]]
    return any(int(span[0]) <= port <= int(span[-1]) for span in spans)
