"""Ports of a Service as forwarding rules and firewalls have them: "TCP:80,443", "UDP:5000-5100". Pure."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration

MOST = 5
"""Ports that one forwarding rule can list"""
EVERYTHING = "L3_DEFAULT:all"
"""The rule that takes all protocols and ports for which the address has no other rule"""


def ports_by_protocol(service_ports: Iterable[Mapping[str, Any]]) -> dict[str, list[int]]:
    """Return the sorted ports of each protocol. Raises InvalidConfiguration."""
    found: dict[str, set[int]] = {}
    for each in service_ports:
        protocol = str(each.get("protocol") or "TCP")
        if protocol not in ("TCP", "UDP"):
            raise InvalidConfiguration(f"Compute Engine load balancers support TCP and UDP, not {protocol}")
        found.setdefault(protocol, set()).add(int(each["port"]))
    return {protocol: sorted(found[protocol]) for protocol in sorted(found)}


def forwarded(ports: Mapping[str, Sequence[int]]) -> list[str]:
    """Return the rules that forward these ports and no others: ranges for long runs, lists for the rest."""
    rules = []
    for protocol, numbers in ports.items():
        if len(numbers) <= MOST:
            rules.append(f"{protocol}:{','.join(map(str, numbers))}")
            continue
        runs = _runs(numbers)
        rules += [f"{protocol}:{first}-{final}" for first, final in runs if final - first >= MOST]
        single = [number for first, final in runs if final - first < MOST for number in range(first, final + 1)]
        rules += [f"{protocol}:{','.join(map(str, single[at : at + MOST]))}" for at in range(0, len(single), MOST)]
    return sorted(rules)


def allowed(ports: Mapping[str, Sequence[int]]) -> list[str]:
    """Return what a firewall lets through for these ports."""
    return [f"{protocol}:{','.join(_text(*run) for run in _runs(numbers))}" for protocol, numbers in ports.items()]


def overlap(one: str, other: str) -> bool:
    """Whether two forwarding rules can't be at one address at the same time."""
    (protocol, ports), (second, others) = one.split(":"), other.split(":")
    if protocol != second or "all" in (ports, others):
        return protocol == second
    return any(a <= d and c <= b for a, b in _spans(ports) for c, d in _spans(others))


def rule_fields(rule: str) -> dict[str, Any]:
    """Return the fields of a forwarding rule."""
    protocol, ports = rule.split(":")
    if ports == "all":
        return {"IPProtocol": protocol, "allPorts": True}
    return {"IPProtocol": protocol} | ({"portRange": ports} if "-" in ports else {"ports": ports.split(",")})


def rule_of(fields: Mapping[str, Any]) -> str:
    """Return the rule that the fields of a forwarding rule are."""
    protocol = fields.get("IPProtocol", "TCP")
    if fields.get("allPorts"):
        return f"{protocol}:all"
    if fields.get("ports"):
        return f"{protocol}:{','.join(str(port) for port in sorted(map(int, fields['ports'])))}"
    first, _, final = str(fields.get("portRange") or "0").partition("-")
    return f"{protocol}:{_text(int(first), int(final or first))}"


def _text(first: int, final: int) -> str:
    return str(first) if first == final else f"{first}-{final}"


def _spans(ports: str) -> list[tuple[int, int]]:
    pairs = [each.partition("-") for each in ports.split(",")]
    return [(int(first), int(final or first)) for first, _, final in pairs]


def _runs(numbers: Sequence[int]) -> list[tuple[int, int]]:
    """Return the runs of consecutive numbers in a sorted list, each as its first and last."""
    runs: list[tuple[int, int]] = []
    for number in numbers:
        if runs and runs[-1][1] == number - 1:
            runs[-1] = (runs[-1][0], number)
        else:
            runs.append((number, number))
    return runs
