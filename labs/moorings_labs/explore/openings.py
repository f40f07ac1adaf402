"""The rounds that a search plays first: the faults that have broken replicated systems most often. Pure.

Source of the choice: the analyses at jepsen.io, and `jepsen.nemesis.combined`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random

from .catalog import Family, sides_of
from .inventory import Inventory, split
from .steps import LEADER, Step

BRIEF_SECONDS = 2
"""For a power cut, which does its harm at once"""


@dataclass(frozen=True, slots=True)
class Openings:
    """first: played one after the other. later: played in turn with drawn rounds."""

    first: list[Step]
    later: list[Step]


def plan(random: Random, inventory: Inventory, families: Sequence[Family], longest: float) -> Openings:
    """Return those steps that the families allow. The replicas of a Deployment seldom agree on anything, unless they have a leader."""
    groups = [name for name in inventory.workloads if split(name)[1] == "sts" or name in inventory.with_leaders]
    first = [series for name in groups for series in _first(name, inventory, longest)]
    later = [series for name in groups for series in _later(name, inventory, longest)]
    random.shuffle(first)
    random.shuffle(later)
    offers = {(family.kind, target) for family in families for target in family.targets}
    allowed = [[step for series in tier for step in series if (step.kind, step.target) in offers] for tier in (first, later)]
    return Openings(*allowed)


def _first(name: str, inventory: Inventory, longest: float) -> Iterator[list[Step]]:
    yield [Step("power-cut", name, duration=min(BRIEF_SECONDS, longest))]
    yield [Step("kill", name)]
    if name in inventory.replicas:
        yield [Step("partition", name, replica=replica, share="one", duration=longest) for replica in sides_of(name, inventory)]


def _later(name: str, inventory: Inventory, longest: float) -> Iterator[list[Step]]:
    if name not in inventory.replicas:
        return
    replica = LEADER if name in inventory.with_leaders else 0
    yield [Step("freeze", name, replica=replica, duration=longest)]
    yield [Step("partition", name, replica=replica, share="one", clients="others", duration=longest)]
    yield [Step("partition", name, replica=replica, share="minority", clients="chosen", duration=longest)]
    yield [Step("power-cut", name, replica=replica, share="majority", duration=min(BRIEF_SECONDS, longest))]
    yield [Step("kill", name, replica=replica)]
    if inventory.replicas[name] > 2:
        yield [Step("partition", name, replica=1, share="bridge", duration=longest)]
