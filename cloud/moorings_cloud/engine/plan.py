"""The plan from what exists to what should exist. Pure: planning alone is a dry run.

Make before break: what is no longer wanted is deleted after everything new works. Only where a field can't be changed in place, and the
name has to stay, the old resource goes first; providers avoid that by a name that has a hash of such fields in it (`names.name_of`).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from .model import Observed, Outputs, Reference, Resource, ResourceKey, references, resolve

Verb = Literal["create", "update", "delete"]
Mutable = Mapping[str, frozenset[str]]
"""The fields that can be changed in place, by type. The types are in an order in which each refers only to those before it."""


@dataclass(frozen=True, slots=True)
class Step:
    """One call of a resource type. resource: as it should be, None when it is deleted; observed: as it is, None when it is created.

    fields: those that an update changes, or for which a resource is replaced. after: the indexes of steps that must have succeeded.
    """

    verb: Verb
    resource: Resource | None
    observed: Observed | None
    fields: tuple[str, ...] = ()
    after: tuple[int, ...] = ()

    @property
    def key(self) -> ResourceKey:
        """The type and name of the resource."""
        found = self.resource or self.observed
        assert found is not None
        return found.key

    @property
    def reason(self) -> str:
        """Why it is done, in words."""
        if self.verb == "create":
            return "it does not exist"
        changed = ", ".join(self.fields)
        if self.verb == "update":
            return f"{changed} differ" if len(self.fields) > 1 else f"{changed} differs"
        return f"{changed} can't be changed in place" if self.fields else "it is no longer needed"


def plan(desired: Iterable[Resource], existing: Iterable[Observed], mutable: Mutable, outputs: Outputs) -> list[Step]:
    """Return the steps for one stack. outputs: of everything that exists, in whichever stack."""
    order = {name: number for number, name in enumerate(mutable)}
    wanted = sorted(desired, key=lambda each: order[each.type])
    present = {each.key: each for each in existing}
    changes = _changes(wanted, present, mutable, outputs)
    replaced = [present[key] for key, (verb, _) in changes.items() if verb == "delete"]
    lowest = min((order[each.type] for each in replaced), default=len(order))
    keys = {each.key for each in wanted}
    unwanted = [each for key, each in present.items() if key not in keys]
    first = [*replaced, *(each for each in unwanted if order[each.type] > lowest)]
    steps = _deletions(first, order, changes, 0, ())
    gone = {step.key: index for index, step in enumerate(steps)}
    made: dict[ResourceKey, int] = {}
    for resource in wanted:
        if resource.key not in changes:
            continue
        verb, fields = changes[resource.key]
        needed = {made[each.key] for each in references(resource.spec) if each.key in made}
        needed |= {gone[resource.key]} if resource.key in gone else set()
        made[resource.key] = len(steps)
        after = tuple(sorted(needed))
        if verb == "update":
            steps.append(Step("update", resource, present[resource.key], fields, after))
        else:
            steps.append(Step("create", resource, None, (), after))
    last = [each for each in unwanted if order[each.type] <= lowest]
    return steps + _deletions(last, order, {}, len(steps), tuple(made.values()))


def differing(resource: Resource, observed: Observed, outputs: Outputs) -> tuple[str, ...]:
    """Return the fields of a resource that are not as they should be. Fields that only the cloud has are left alone."""
    return tuple(name for name, value in resource.spec.items() if resolve(value, outputs) != observed.spec.get(name))


def _changes(
    wanted: Sequence[Resource], present: Mapping[ResourceKey, Observed], mutable: Mutable, outputs: Outputs
) -> dict[ResourceKey, tuple[Verb, tuple[str, ...]]]:
    """Return what happens to each resource that is not as it should be; "delete": it is replaced, as are those that refer to it."""
    changes: dict[ResourceKey, tuple[Verb, tuple[str, ...]]] = {}

    def lasting(reference: Reference) -> str | None:
        """Return an output that stays valid: a replaced resource will have others."""
        verb = changes.get(reference.key, ("update", ()))[0]
        return outputs(reference) if verb == "update" else None

    for resource in wanted:
        observed = present.get(resource.key)
        if observed is None:
            changes[resource.key] = ("create", ())
        elif fields := differing(resource, observed, lasting):
            changes[resource.key] = ("update" if mutable[resource.type].issuperset(fields) else "delete", fields)
    return changes


def _deletions(
    found: Sequence[Observed],
    order: Mapping[str, int],
    changes: Mapping[ResourceKey, tuple[Verb, tuple[str, ...]]],
    start: int,
    after: tuple[int, ...],
) -> list[Step]:
    """Return the steps that delete resources, those that others refer to last. start: the index of the first step."""
    steps: list[Step] = []
    earlier: tuple[int, ...] = ()
    for number in sorted({order[each.type] for each in found}, reverse=True):
        same = [each for each in found if order[each.type] == number]
        template = [Step("delete", None, each, changes.get(each.key, ("delete", ()))[1]) for each in same]
        indexes = tuple(range(start + len(steps), start + len(steps) + len(same)))
        steps += [replace(step, after=after + earlier) for step in template]
        earlier += indexes
    return steps
