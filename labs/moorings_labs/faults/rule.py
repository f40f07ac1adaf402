"""A place and a match at which a fault takes packets."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

IP_HEADERS = (("ip", False), ("ip6", True))


@dataclass(frozen=True, slots=True)
class Rule:
    """Packets that a fault acts on."""

    netns: str
    family: str
    hook: str
    match: str
    is_claim: bool = False
    """whether they belong to neighbour discovery"""
    is_leaving: bool = True
    """their direction; each has its own queue"""
    is_before_nat: bool = False
    """whether the match is of the address that the client has dialled"""


def address_matches(**fields: Collection[str] | None) -> Iterator[str]:
    """Yield a match for each IP version that all fields, `saddr` and `daddr`, have addresses or ranges of. None is any address."""
    given = {name: addresses for name, addresses in fields.items() if addresses is not None}
    if not given:
        yield ""
        return
    for header, is_ipv6 in IP_HEADERS:
        members = {name: sorted(address for address in addresses if (":" in address) == is_ipv6) for name, addresses in given.items()}
        if all(members.values()):
            yield " ".join(f"{header} {name} {{ {', '.join(addresses)} }}" for name, addresses in members.items())


def other_addresses(field: str, addresses: Collection[str]) -> Iterator[str]:
    """Yield a match for each IP version, of the packets whose `saddr` or `daddr` is none of these."""
    for header, is_ipv6 in IP_HEADERS:
        members = sorted(address for address in addresses if (":" in address) == is_ipv6)
        yield f"{header} {field} != {{ {', '.join(members)} }}" if members else f"meta nfproto ipv{6 if is_ipv6 else 4}"
