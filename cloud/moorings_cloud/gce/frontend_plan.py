"""The forwarding rules of one address, from what there is to what a Service needs. Pure.

Of a forwarding rule nearly nothing can be changed, and two can't have the same ports of one address. So while rules are replaced

- the address is held by a reservation, since rules without one would lose it;
- a rule for all ports that no other rule has stands in for them: it serves until the new ones do.
"""

import hashlib
import json
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any, Literal, NamedTuple

from moorings_cloud.engine.model import Spec

from .paths import plain_address
from .ports import EVERYTHING, overlap

PLACE = ("networkTier", "subnetwork")
"""What an address is bound to"""
Verb = Literal["hold", "stand in", "insert", "delete", "release", "access", "labels"]
Part = Mapping[str, Any]
"""A forwarding rule: name, rule, address, backendService, and, where it has them, networkTier, subnetwork, allowGlobalAccess, labels"""


class Change(NamedTuple):
    """One call. rule: what is inserted; part: what is deleted or changed."""

    verb: Verb
    rule: str = ""
    part: Part = MappingProxyType({})


class Plan(NamedTuple):
    """address: that of the rules that are inserted, "" for a new one."""

    address: str
    changes: Sequence[Change]


def plan(wanted: Spec, parts: Sequence[Part], held: str = "") -> Plan:
    """Return what is to be done. held: the address that is reserved for the time of a change, by this one or an earlier process."""
    home = [part for part in parts if all(part.get(field) == wanted[field] for field in PLACE if field in wanted)]
    address = str(wanted.get("address") or next((part["address"] for part in home), held))
    kept: dict[str, Part] = {}
    for part in home:
        if _fits(part, wanted, address):
            kept.setdefault(part["rule"], part)
    missing = [rule for rule in wanted["rules"] if rule not in kept]
    old = [part for part in parts if kept.get(part["rule"]) is not part]
    blocking = [
        part for part in old if address and _same(part["address"], address) and any(overlap(part["rule"], rule) for rule in missing)
    ]
    occupied = any(_same(part["address"], address) for part in parts) if address else len(missing) > 1
    stands_in = any(part["rule"] == EVERYTHING and _same(part["address"], address) for part in parts)
    holds = bool(held) and _same(held, address)
    changes = [Change("release")] if held and not holds else []
    changes += [Change("hold")] if missing and occupied and not holds else []
    changes += [Change("stand in", EVERYTHING)] if blocking and not stands_in and EVERYTHING not in wanted["rules"] else []
    changes += [Change("delete", part=part) for part in blocking]
    changes += [Change("insert", rule) for rule in missing]
    changes += [Change("delete", part=part) for part in old if part not in blocking]
    changes += [Change("delete", EVERYTHING)] if any(change.verb == "stand in" for change in changes) else []
    changes += [Change("release")] if holds or any(change.verb == "hold" for change in changes) else []
    return Plan(address, [*changes, *_details(wanted, kept.values())])


def _details(wanted: Spec, kept: Any) -> list[Change]:
    """Return the changes of what can be changed in place."""
    fields: tuple[tuple[Verb, str], ...] = (("access", "allowGlobalAccess"), ("labels", "labels"))
    return [Change(verb, part=part) for part in kept for verb, field in fields if field in wanted and part.get(field) != wanted[field]]


def _fits(part: Part, wanted: Spec, address: str) -> bool:
    return part["rule"] in wanted["rules"] and part["backendService"] == wanted["backendService"] and _same(part["address"], address)


def _same(one: str, other: str) -> bool:
    return plain_address(one) == plain_address(other)


def rule_name(base: str, rule: str, address: str, wanted: Spec) -> str:
    """Return the name of a forwarding rule: others that exist at the same time have other ones."""
    facts = [rule, plain_address(address), *(wanted.get(field) for field in PLACE)]
    return f"{base}-{hashlib.sha256(json.dumps(facts).encode()).hexdigest()[:6]}"


def observed_spec(parts: Sequence[Part], held: str) -> dict[str, Any]:
    """Return what there is in the form of what is wanted. A value that only some of the rules have is None."""
    spec: dict[str, Any] = {"rules": sorted(part["rule"] for part in parts), "held": held, "parts": list(parts)}
    for field in (*PLACE, "backendService", "allowGlobalAccess", "labels"):
        values = [part.get(field) for part in parts]
        spec[field] = values[0] if values and all(value == values[0] for value in values) else None
    addresses = {plain_address(part["address"]) for part in parts} or {plain_address(held)}
    spec["address"] = addresses.pop() if len(addresses) == 1 else None
    return spec
