"""Rules of security groups, written as "tcp 80-443 from 10.0.0.0/8". Pure.

A group takes 60 rules for IPv4 and 60 for IPv6, where each range of ports counts once for each source.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from ipaddress import IPv4Network, IPv6Network, collapse_addresses, ip_network
from typing import Any, NamedTuple

from moorings_cloud.engine.errors import InvalidConfiguration

MOST = 60
"""Source: "Amazon VPC quotas", inbound rules per security group"""
Span = tuple[int, int]


class Rule(NamedTuple):
    """What may come in. protocol: "tcp", "udp", "icmp", "icmpv6" or "all"; for ICMP, first and last are type and code.

    source: a CIDR, "pl-..." (a list of prefixes) or "sg-..." (a security group).
    """

    protocol: str
    first: int
    last: int
    source: str

    def __str__(self) -> str:
        if self.protocol == "all":
            return f"all from {self.source}"
        ports = str(self.first) if self.first == self.last else f"{self.first}-{self.last}"
        return f"{self.protocol} {ports} from {self.source}"


def parse(text: str) -> Rule:
    """Return the rule that was written so."""
    what, _, source = text.partition(" from ")
    protocol, _, ports = what.partition(" ")
    first, _, last = ports.partition("-")
    return Rule(protocol, int(first or 0), int(last or first or 0), source)


def permissions(rules: Iterable[str], description: str = "") -> list[dict[str, Any]]:
    """Return rules as AWS takes them."""
    found: list[dict[str, Any]] = []
    for rule in map(parse, rules):
        sources: dict[str, Any]
        note = {"Description": description} if description else {}
        if rule.source.startswith("sg-"):
            sources = {"UserIdGroupPairs": [{"GroupId": rule.source, **note}]}
        elif rule.source.startswith("pl-"):
            sources = {"PrefixListIds": [{"PrefixListId": rule.source, **note}]}
        elif ":" in rule.source:
            sources = {"Ipv6Ranges": [{"CidrIpv6": rule.source, **note}]}
        else:
            sources = {"IpRanges": [{"CidrIp": rule.source, **note}]}
        protocol = "-1" if rule.protocol == "all" else rule.protocol
        ports = {} if rule.protocol == "all" else {"FromPort": rule.first, "ToPort": rule.last}
        found.append({"IpProtocol": protocol, **ports, **sources})
    return found


def of_permissions(given: Iterable[Mapping[str, Any]], description: str | None = None) -> list[str]:
    """Return the rules that AWS gives. description: only those that have it."""
    found: set[str] = set()
    for each in given:
        protocol = {"-1": "all", "58": "icmpv6"}.get(str(each["IpProtocol"]), str(each["IpProtocol"]))
        first, last = (0, 0) if protocol == "all" else (int(each.get("FromPort") or 0), int(each.get("ToPort") or 0))
        for field, key in (
            ("IpRanges", "CidrIp"),
            ("Ipv6Ranges", "CidrIpv6"),
            ("PrefixListIds", "PrefixListId"),
            ("UserIdGroupPairs", "GroupId"),
        ):
            for one in each.get(field) or ():
                if description is None or one.get("Description") == description:
                    found.add(str(Rule(protocol, first, last, one[key])))
    return sorted(found)


def client_rules(ports: Collection[tuple[str, int]], sources: Sequence[str], *, icmp: bool = True) -> list[str]:
    """Return the rules of a load balancer for its clients. ports: ("tcp", 80); icmp: let them discover the path's MTU.

    Where there would be too many, ranges of ports are widened first: nothing listens on the ports between them.
    Raises InvalidConfiguration for more sources than a group can have.
    """
    merged = merge_sources(sources)
    for most in (65535, 1):
        ranges = [(name, *span) for name in ("tcp", "udp") for span in spans(((port, port) for each, port in ports if each == name), most)]
        rules = [Rule(*each, source) for each in ranges for source in merged]
        rules += [_too_big(source) for source in merged if icmp and not source.startswith("pl-")]
        if _fits(rules):
            return sorted(map(str, rules))
    rules = [Rule("all", 0, 0, source) for source in merged]
    if not _fits(rules):
        raise InvalidConfiguration(
            f"loadBalancerSourceRanges: {len(merged)} ranges that can't be merged; a security group takes {MOST}:"
            " write larger ranges, or name groups of your own by the annotation aws-load-balancer-security-groups"
        )
    return sorted(map(str, rules))


def merge_sources(sources: Collection[str]) -> list[str]:
    """Return the fewest ranges that cover the same addresses. Raises InvalidConfiguration."""
    lists = {source for source in sources if source.startswith("pl-")}
    networks = []
    for source in sources:
        try:
            networks += [] if source in lists else [ip_network(source.strip(), strict=False)]
        except ValueError:
            raise InvalidConfiguration(f"loadBalancerSourceRanges: {source!r} is not a valid range such as 10.0.0.0/8") from None
    four = collapse_addresses(each for each in networks if isinstance(each, IPv4Network))
    six = collapse_addresses(each for each in networks if isinstance(each, IPv6Network))
    return [*map(str, four), *map(str, six), *sorted(lists)]


def spans(given: Iterable[Span], most: int = 65535) -> list[Span]:
    """Return the fewest ranges that cover the given ones; where they are more than `most`, the smallest gaps are closed, too."""
    found: list[Span] = []
    for first, last in sorted(given):
        if found and first <= found[-1][1] + 1:
            found[-1] = (found[-1][0], max(last, found[-1][1]))
        else:
            found.append((first, last))
    while len(found) > max(most, 1):
        index = min(range(len(found) - 1), key=lambda each: found[each + 1][0] - found[each][1])
        found[index : index + 2] = [(found[index][0], found[index + 1][1])]
    return found


def _too_big(source: str) -> Rule:
    """Return the rule for ICMP's "fragmentation needed" (type 3, code 4), for IPv6 "packet too big" (type 2)."""
    return Rule("icmpv6", 2, 0, source) if ":" in source else Rule("icmp", 3, 4, source)


def _fits(rules: Sequence[Rule]) -> bool:
    six = sum(":" in rule.source for rule in rules)
    return max(six, len(rules) - six) <= MOST
