"""Consumable capacity: how much of a device a request takes, rounded up by the device's policy.

Source: k8s.io/dynamic-resource-allocation/structured, consumable_capacity.go.
"""

import functools
import math
from collections.abc import Mapping
from fractions import Fraction

from moorings_core.base.values.quantity import parse, render
from moorings_core.ports.objects import Object

NANO = 10**9


@functools.lru_cache(maxsize=4096)
def nanos(quantity: str | int) -> int:
    """Return a quantity in its smallest unit: sums of these are exact, and quicker than those of fractions."""
    return math.ceil(parse(str(quantity)) * NANO)


def consumption(requested: Mapping[str, str], capacity: Mapping[str, Object]) -> dict[str, str] | None:
    """Return what a request takes of each capacity; None if the device lacks one, or a policy forbids the amount."""
    if not requested.keys() <= capacity.keys():
        return None
    taken = {name: _amount(requested.get(name), offered) for name, offered in capacity.items()}
    return taken if all(_allowed(nanos(taken[name]), offered.get("requestPolicy") or {}) for name, offered in capacity.items()) else None


def _amount(requested: str | None, offered: Object) -> str:
    policy = offered.get("requestPolicy") or {}
    if requested is None:
        return str(policy.get("default", offered["value"]))
    if "min" in (policy.get("validRange") or {}):
        return _in_range(requested, policy["validRange"])
    return str(next((value for value in policy.get("validValues") or () if nanos(requested) <= nanos(value)), requested))


def _in_range(requested: str, valid: Object) -> str:
    above = nanos(requested) - nanos(valid["min"])
    if above < 0:
        return str(valid["min"])
    if "step" not in valid:
        return requested
    rounded = nanos(requested) + -above % nanos(valid["step"])
    return render(Fraction(rounded, NANO), binary=str(valid["step"]).endswith("i"))


def _allowed(amount: int, policy: Object) -> bool:
    if amount < 0:
        return False
    if "max" in (policy.get("validRange") or {}):
        return amount <= nanos(policy["validRange"]["max"])
    return not policy.get("validValues") or any(amount == nanos(value) for value in policy["validValues"])
