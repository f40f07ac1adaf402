"""Compares a plan, as the commands print it in JSON, with what observers saw. It imports nothing of the product."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase


@dataclass(frozen=True, slots=True)
class Loss:
    """A loss of a plan. Its objects are written as KIND/NAMESPACE/NAME."""

    kind: str
    subject: str
    objects: tuple[str, ...] = ()
    flag: str = ""


@dataclass(frozen=True, slots=True)
class Plan:
    losses: tuple[Loss, ...] = ()
    methods: frozenset[str] = frozenset()

    @classmethod
    def parse(cls, output: str) -> Plan:
        """Read a command's standard output. A command that rejects its file prints no plan."""
        if not output.strip():
            return cls(methods=frozenset({"refused"}))
        steps = json.loads(output)["steps"]
        return cls(tuple(_loss(loss) for step in steps for loss in step["losses"]), frozenset(step["method"] for step in steps))

    @property
    def flags(self) -> set[str]:
        return {loss.flag for loss in self.losses if loss.flag}

    @property
    def is_refused(self) -> bool:
        return "refused" in self.methods


@dataclass(frozen=True, slots=True)
class Thing:
    """Something that a user relies on.

    Attributes:
        kinds: The kinds of loss that can describe its failure, as words. A claim's lost snapshots do not excuse its lost data.
        owners: Patterns of the objects that it belongs to, as words.
    """

    name: str
    kinds: str
    owners: str

    def is_named_by(self, loss: Loss) -> bool:
        return any(self.is_meant(loss.kind, name) for name in loss.objects or [None])

    def is_meant(self, kind: str, name: str | None) -> bool:
        """Whether a loss of one object, or of the whole cluster for None, can mean this thing."""
        return kind in self.kinds.split() and (name is None or any(fnmatchcase(name, owner) for owner in self.owners.split()))


def faults(plan: Plan, exit_code: int, worked: Collection[Thing], failures: Mapping[Thing, str]) -> list[str]:
    """Return how a change broke the rule, from what worked before it and what fails after it."""
    harms = {thing: how for thing, how in failures.items() if thing in worked}
    if exit_code == 0:
        return [*_unnamed(harms, plan.losses, "the plan does not name it"), *_false_alarms(plan.losses, harms)]
    # No rollback brings back what the user gave up with a flag, such as an evicted Job.
    accepted = [] if plan.is_refused else [loss for loss in plan.losses if loss.flag]
    return list(_unnamed(harms, accepted, f"the command exited with {exit_code}"))


def _unnamed(harms: Mapping[Thing, str], losses: Sequence[Loss], context: str) -> Iterator[str]:
    for thing, how in harms.items():
        if not any(map(thing.is_named_by, losses)):
            yield f"harm: {thing.name}: {how}; {context}"


def _false_alarms(losses: Sequence[Loss], harms: Collection[Thing]) -> Iterator[str]:
    for loss in losses:
        spared = [name for name in loss.objects or [None] if not any(thing.is_meant(loss.kind, name) for thing in harms)]
        if spared:
            names = " ".join(filter(None, spared))
            yield f"false alarm: no observer saw the loss ({loss.kind}) of {loss.subject} {names}".rstrip()


def _loss(tree: Mapping) -> Loss:
    objects = tuple(f"{name['kind']}/{name['namespace']}/{name['name']}" for name in tree["objects"])
    return Loss(tree["kind"], tree["subject"], objects, tree["flag"])
