"""How nodes report the reach of addresses: a directive lists the addresses, and a report has one digit for each. Pure."""

from collections.abc import Iterable, Mapping, Sequence

from moorings_core.ports.cloud import Reach
from moorings_core.swaps.directives import Report

ADDRESSES = "addresses"
"""In a directive's detail"""
ANNOUNCED = "announced"
"""In a report's detail: what the running component does"""
ANNOUNCEABLE = "announceable"
"""In a report's detail: what the target could do"""
DIGITS = {str(reach.value): reach for reach in Reach}


def as_digits(addresses: Sequence[str], reach: Mapping[str, Reach]) -> str:
    """Return a node's answer."""
    return "".join(str(reach.get(address, Reach.NONE).value) for address in addresses)


def best_reach(addresses: Sequence[str], reports: Iterable[Report], field: str) -> dict[str, Reach] | None:
    """Return the widest reach that any node gives each address; None if a node does not say."""
    best = dict.fromkeys(addresses, Reach.NONE)
    for report in reports:
        digits = report.detail.get(field)
        if not isinstance(digits, str) or len(digits) != len(addresses):
            return None
        for address, digit in zip(addresses, digits, strict=True):
            best[address] = max(best[address], DIGITS.get(digit, Reach.NONE))
    return best
