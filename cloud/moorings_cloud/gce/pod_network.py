"""What keeps packets of pods from crossing the VPC: a machine that can't forward, or firewall rules. Pure.

Sources: "VPC firewall rules" (ingress is denied unless a rule allows it; the lowest priority wins, and "deny" among equals) and the
field Instance.canIpForward.
"""

from __future__ import annotations

from collections.abc import Sequence
from ipaddress import ip_address, ip_network

from .paths import Json

FIELDS = "name,selfLink,canIpForward,tags/items,serviceAccounts/email,networkInterfaces/networkIP"
"""What this module reads of instances"""
CANNOT_FORWARD = (
    "instance {name} has canIpForward off, so Compute Engine drops the packets of its pods: create it with --can-ip-forward, "
    "or use alias ranges (cloud.parameters.podRange)"
)
TUNNEL_CLOSED = (
    "no VPC firewall rule lets UDP {port} from {peer} reach instance {name}, so pods can't talk across nodes unless a firewall policy "
    "allows it: add a rule for the traffic between nodes"
)


def admits_udp(rules: Sequence[Json], source: Json, target: Json, port: int) -> bool:
    """Whether the rules of a network let one instance reach a UDP port of another."""
    matching = [rule for rule in rules if _applies(rule, source, target) and _has_port(rule, port)]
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


def _has_port(rule: Json, port: int) -> bool:
    entries = [
        entry for entry in (*rule.get("allowed", ()), *rule.get("denied", ())) if entry["IPProtocol"].lower() in ("udp", "17", "all")
    ]
    spans = [text.split("-") for entry in entries for text in entry.get("ports") or ["0-65535"]]
    return any(int(span[0]) <= port <= int(span[-1]) for span in spans)
