"""`cpu`: containers get a small quota of CPU time.

The quota is each container's own, because cgroup v1 refuses one for a group that is below that of its members.
Source: Documentation/scheduler/sched-bwc.rst; cgroup-v2.rst, cpu.max.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from moorings_labs.host import cgroups
from moorings_labs.lab import Lab

from . import containers
from .kind import Kind
from .processes import FaultError
from .records import FaultRecord

QUOTAS = ("cpu.cfs_quota_us", "cpu.max")
"""Of v1 and v2. Both take a quota alone, in microseconds per period"""


class Starvation(Kind):
    """The newest fault of a container sets its quota. Notes: the former quota of each cgroup."""

    unit = "throttled periods"
    targets = ("pods",)
    follows_pods = True

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Note the quotas that hold without any fault."""
        fault = _with_quotas(lab, fault, others)
        if not fault.notes:
            raise FaultError(f"cpu needs a running container of {fault.target}, and the cgroup controller cpu: see `moorings doctor`")
        return fault

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Set the quotas."""
        _adjust(lab, fault, [fault, *others])

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Limit the containers that the last call has noted, so that no quota changes before its record is saved."""
        self.apply(lab, fault, others)
        return _with_quotas(lab, fault, others)

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Return in how many periods each container has used up its quota."""
        counts = {}
        for group in fault.notes:
            if file := _quota_file(lab, group):
                statistics = dict(line.split() for line in file.with_name("cpu.stat").read_text().splitlines())
                counts[group] = int(statistics["nr_throttled"])
        return counts

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Go back to the quota of an earlier fault, or the container's own."""
        _adjust(lab, fault, others)


def _with_quotas(lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
    known = {group: quota for each in (*others, fault) if each.kind == fault.kind for group, quota in each.notes.items()}
    quotas = {}
    for container in containers.running(lab, fault):
        if file := _quota_file(lab, container.cgroup):
            quotas[container.cgroup] = known.get(container.cgroup) or file.read_text().split()[0]
    return replace(fault, notes=quotas)


def _adjust(lab: Lab, fault: FaultRecord, faults: Sequence[FaultRecord]) -> None:
    for group, own in fault.notes.items():
        reaching = [each for each in faults if each.kind == fault.kind and group in each.notes]
        quota = own
        if reaching:
            newest = max(reaching, key=lambda each: each.number)
            limit = round(cgroups.CPU_PERIOD * newest.options.percent / 100)
            quota = str(min(limit, int(own)) if own.isdecimal() else limit)
        with suppress(FileNotFoundError):  # the container has ended
            if (file := _quota_file(lab, group)) and file.read_text().split()[0] != quota:  # each write grants a new allowance
                file.write_text(quota)


def _quota_file(lab: Lab, group: str) -> Path | None:
    files = (directory / group / name for directory in cgroups.directories(lab.layout.cgroup) for name in QUOTAS)
    return next((file for file in files if file.exists()), None)
