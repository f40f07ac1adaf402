"""Narrows the catalog to the steps that this lab and machine can take, and says why the others are left out."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from moorings_core.swaps.choice import Section
from moorings_labs.faults import pod_clocks
from moorings_labs.host import doctor
from moorings_labs.lifecycle import cluster_needs
from moorings_labs.rootless import mode as rootless

from . import catalog
from .catalog import Family, Restriction
from .check_file import CheckFile
from .stage import Stage
from .steps import SWAPS, Step, swap_of
from .verdicts import BadSearch

NEEDS = {"backup": "restic", "clock-node": "libfaketime"}
"""The checks of `moorings doctor`, by the variety that depends on them"""


@dataclass(frozen=True, slots=True)
class Offer:
    """settings: the lab's backends, for the drawer. unavailable: reasons, by kind or step."""

    families: list[Family]
    settings: dict[Section, str]
    unavailable: dict[str, str]

    @property
    def varieties(self) -> list[str]:
        """Those of all steps."""
        return sorted({family.variety for family in self.families})


def offer_of(stage: Stage, checks: CheckFile, restriction: Restriction, longest: float = 0) -> Offer:
    """Return what can be drawn in a lab that is well. longest: the duration of a step, in seconds. Raises BadSearch."""
    inventory = stage.inventory
    if inventory.has_short_timers and inventory.unowned_pods:
        raise BadSearch(
            f"{inventory.unowned_pods[0]} has no owner, and the profile `fast` deletes it for good after a short partition: "
            "set `lab.profile: default`, or run it in a Deployment"
        )
    config = stage.config
    if inventory.unowned_pods and longest >= config.timing.eviction_toleration:
        raise BadSearch(f"{inventory.unowned_pods[0]} has no owner, and a fault of {longest:g}s would evict it: run it in a Deployment")
    settings = {Section("network"): config.network.backend, Section("services"): config.services.backend}
    settings |= {Section("storage", entry.name): entry.backend for entry in config.storage}
    missing = {name: reason for name, reason in _missing(stage) if name not in checks.steps}
    unavailable = {name: reason for name, reason in missing.items() if restriction.allows_kind(name.removesuffix("-node"), name)}
    families = [family for family in catalog.families(inventory, config, checks, restriction) if family.variety not in unavailable]
    unavailable |= _refused_swaps(stage, families)
    families = [narrowed for family in families if (narrowed := _without(family, unavailable))]
    targets = (*inventory.workloads, *inventory.machines, *inventory.devices, *inventory.claims)
    known = [*targets, *(step.target for step in _steps(families))]
    for pattern in restriction.targets:
        if not any(map(Restriction(targets=[pattern]).allows_target, filter(None, known))):
            raise BadSearch(f"--target {pattern[:60]!r} matches nothing: the lab has {', '.join(targets)}")
    if not families:
        reasons = "".join(f"; {name}: {reason}" for name, reason in unavailable.items())
        raise BadSearch(f"the lab has no step of the chosen kinds for the chosen targets{reasons}")
    return Offer(families, settings, unavailable)


def _missing(stage: Stage) -> Iterator[tuple[str, str]]:
    if not stage.inventory.with_disks:
        kinds = ("power-cut",) if stage.inventory.volumes else catalog.GROUPS["disk"]
        yield from ((kind, "no node has a `disk`") for kind in kinds)
    if rootless.lacks_cgroups():
        yield "cpu", "it needs root or a delegated cgroup v2"
    if problem := pod_clocks.problem():
        yield "clock", problem
    probes = {check.name: check.probe for check in doctor.LAB_FEATURES}
    for kind, need in NEEDS.items():
        if problem := probes[need]():
            yield kind, problem


def _refused_swaps(stage: Stage, families: list[Family]) -> dict[str, str]:
    """Ask as `up` would. What only the running cluster knows is refused when the step is taken."""
    text = stage.lab.layout.cluster_file.read_text()
    reasons = {}
    for step in _steps(family for family in families if family.kind in SWAPS):
        section, choice = swap_of(step)
        if section.read(text).backend != choice.backend and (reason := cluster_needs.refusal(section.write(text, choice), "lab")):
            reasons[str(step)] = re.sub(r"\blab:\d+: ", "", reason)  # a line of the rewritten file, which the user never sees
    return reasons


def _without(family: Family, refused: dict[str, str]) -> Family | None:
    """A family of swaps has either one target or one variant. With a single backend left, there is nothing to swap."""
    if family.kind not in SWAPS:
        return family
    steps = [step for step in _steps([family]) if str(step) not in refused]
    if len(steps) == 1 and len(family.targets) * len(family.variants) > 1:
        return None
    targets = list(dict.fromkeys(step.target for step in steps))
    variants = [variant for variant in family.variants if any(step.options == variant for step in steps)]
    return replace(family, targets=targets, variants=variants) if steps else None


def _steps(families: Iterable[Family]) -> Iterator[Step]:
    return (family.step(target, variant) for family in families for target in family.targets for variant in family.variants)
