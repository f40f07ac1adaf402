"""Faults of a lab's cloud. Their records are the truth: the cloud's process reads them, also after its own restart."""

import asyncio
import re
from collections.abc import Mapping, Sequence

from moorings_labs import cloud_process
from moorings_labs.lab import Lab, has_quorum
from moorings_labs.lifecycle import lab_lifecycle

from . import records
from .kind import Kind
from .processes import FaultError
from .records import FaultRecord


def in_effect(lab: Lab) -> list[FaultRecord]:
    """Return the faults that the cloud has to show, oldest first."""
    return [fault for fault in records.active(lab) if fault.target_type == "cloud" and fault.phase != "healing"]


def stopped_instances(lab: Lab) -> set[str]:
    """Return the machines that only the cloud may start. Raises LabError."""
    if not (lab.platform and lab.platform.is_cloud):
        return set()
    zones_down = {fault.target for fault in in_effect(lab) if fault.kind == "zone-down"}
    return {name for name, instance in _report(lab)["instances"].items() if not instance["is_running"] or instance["zone"] in zones_down}


def quota(target: str) -> tuple[str, int]:
    """Return the name and the limit in NAME or NAME=LIMIT. Raises FaultError."""
    match = re.fullmatch(r"([\w-]+)(?:=(\d{1,9}))?", target, re.ASCII)
    if match is None:
        raise FaultError(f"expected a quota and its limit, such as CPUS=4, got {target[:40]!r}")
    return match[1], int(match[2] or 0)


def _report(lab: Lab) -> cloud_process.Report:
    if not (lab.platform and lab.platform.is_cloud):
        raise FaultError(f"lab {lab.state.name} has no cloud: create one with `moorings up --like gce` or `--like aws`")
    return cloud_process.ask(lab.layout)


def _require(what: str, name: str, known: Sequence[str]) -> None:
    if name not in known:
        raise FaultError(f"the cloud has no {what} {name[:70]!r}; it has {', '.join(known) or 'none'}")


class Refusal(Kind):
    """The API refuses some calls. counter: see `Report.refusals`; faults of one kind share it."""

    unit = "calls"
    targets = ("cloud",)
    needs_power = False

    def __init__(self, counter: str) -> None:
        self._counter = counter

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Check the target."""
        report = _report(lab)
        match fault.kind:
            case "zone-down":
                _require("zone", fault.target, report["zones"])
            case "quota":
                _require("quota", quota(fault.target)[0], report["quotas"])
            case "throttle":
                _require("target for throttling", fault.target, ["api"])
            case _ if not re.fullmatch(r"[\w*]+([.:][\w*]+)+|\*", fault.target, re.ASCII):
                raise FaultError(f"expected a permission such as compute.disks.create or ec2:Create*, got {fault.target[:70]!r}")
        return fault

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Wait until the cloud has read the record."""
        cloud_process.ask(lab.layout, "settle")

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Return the refused calls."""
        return {self._counter: _report(lab)["refusals"].get(self._counter, 0)}

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Wait until the cloud has read that it ends, and has started a zone's machines."""
        cloud_process.ask(lab.layout, "settle")

    def wait_until_healed(self, lab: Lab, fault: FaultRecord, timeout: float) -> None:
        """Wait until the lab's own nodes in a zone are Ready, if a server runs."""
        if fault.kind == "zone-down" and lab.servers and has_quorum(lab):
            names = {name for name, instance in _report(lab)["instances"].items() if instance["zone"] == fault.target}
            for name in sorted((names - stopped_instances(lab)) & lab.addresses.keys()):
                asyncio.run(lab_lifecycle.wait_until_started(lab, name, timeout))


class Preempt(Kind):
    """The cloud takes an instance away. Bringing it back is the cluster's job, so nothing is healed."""

    unit = "instances"
    targets = ("cloud",)
    needs_power = False

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Check the target."""
        _require("running instance", fault.target, [name for name, instance in _report(lab)["instances"].items() if instance["is_running"]])
        return fault

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return when its machine has lost power."""
        cloud_process.ask(lab.layout, "preempt", fault.target)
        return 1

    def is_over(self, lab: Lab, fault: FaultRecord) -> bool:
        """It happens once."""
        return True


KINDS: dict[str, Kind] = {
    "preempt": Preempt(),
    "zone-down": Refusal("zone"),
    "quota": Refusal("quota"),
    "deny": Refusal("denied"),
    "throttle": Refusal("throttled"),
}
