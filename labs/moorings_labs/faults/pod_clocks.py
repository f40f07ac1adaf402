"""`clock` of pods: their processes get another wall clock while they run."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from moorings_labs.host import cgroups
from moorings_labs.lab import Lab
from moorings_labs.node.sandboxes import Container
from moorings_labs.rootless import mode as rootless

from . import containers, vdso
from .kind import Kind
from .processes import FaultError, wait_until
from .records import FaultRecord
from .vdso import Skew


class PodClock(Kind):
    """The newest fault of a container sets its clock."""

    unit = "processes"
    targets = ("pods",)
    follows_pods = True

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse what this machine can't do."""
        if reason := problem():
            raise FaultError(f"clock can't hit pods: {reason}")
        return fault

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return the number of processes whose clock has changed."""
        return _adjust(lab, fault, [fault, *others])

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Reach new programs and containers. A process that only forks hands its clock down."""
        return replace(fault, hits=fault.hits + self.apply(lab, fault, others))

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Go back to the clock of an earlier fault, or the machine's."""
        _adjust(lab, fault, others)


def problem() -> str:
    """Return why no pod's clock can be shifted, or ""."""
    return "it needs root or a delegated cgroup v2" if rootless.lacks_cgroups() else vdso.problem()


def _adjust(lab: Lab, fault: FaultRecord, faults: Sequence[FaultRecord]) -> int:
    """Unlike a signal, the freezer goes unnoticed. Each call thaws, in case an earlier one was killed halfway."""
    targets = containers.running(lab, fault)
    clocks = containers.newest_by_cgroup(lab, [each for each in faults if each.kind == fault.kind])
    held = {group for each in faults if each.kind == "freeze" for group in each.notes}
    hits = 0
    for container in targets:
        newest = clocks.get(container.cgroup)
        skew = Skew(newest.options.seconds, newest.options.drift / 100, newest.started) if newest else None
        hits += sum(not vdso.has(pid, skew) for pid in container.pids)
        attempt = partial(_give, lab, container, skew, stays_frozen=container.cgroup in held)
        wait_until(attempt, f"the clock of the container {container.name} has not changed")
    return hits


def _give(lab: Lab, container: Container, skew: Skew | None, *, stays_frozen: bool) -> bool:
    group = (lab.layout.cgroup, container.cgroup)
    try:
        if all(vdso.has(pid, skew) for pid in cgroups.members(*group)):
            return True
        cgroups.freeze(*group)
        wait_until(lambda: cgroups.is_frozen(*group) or not cgroups.members(*group), f"the container {container.name} is not frozen")
        outcomes = [vdso.give(pid, skew) for pid in cgroups.members(*group) if not vdso.has(pid, skew)]
        return all(outcomes)
    finally:
        if not stays_frozen:
            cgroups.thaw(*group)
