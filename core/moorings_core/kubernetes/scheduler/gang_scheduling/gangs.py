"""The parts of gang scheduling, put together for a live scheduler."""

import asyncio
from collections.abc import Collection

from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.scheduler.components import Components
from moorings_core.kubernetes.scheduler.cycles.binding_cycle import BindingCycle
from moorings_core.kubernetes.scheduler.cycles.failure_handler import FailureHandler
from moorings_core.kubernetes.scheduler.cycles.preemption_executor import PreemptionExecutor
from moorings_core.kubernetes.scheduler.extender_cycle import ExtenderCycle
from moorings_core.kubernetes.scheduler.state.listers import Lister

from .gang_cycle import GangCycle
from .gang_failure import GangFailure
from .gang_members import GangMembers
from .gang_reports import GroupReports, PodReports

SLICE_SECONDS = 0.002


def gang_cycle(
    parts: Components,
    groups: Lister,
    schedulers: Collection[str],
    handlers: tuple[BindingCycle, ExtenderCycle, FailureHandler, PreemptionExecutor],
    reports: tuple[PodReports, GroupReports],
    deciding: asyncio.Lock,
) -> GangCycle:
    """Return the cycle for pods that name a PodGroup; handlers: what the scheduler has for all pods."""
    (binding, extenders, failures, executor), time_slice = handlers, TimeSlice(SLICE_SECONDS)
    members = GangMembers(parts.informers.pods, groups, schedulers, parts.requeuer.activate, reports[1].changed)
    failure = GangFailure(parts, failures, executor, reports, time_slice)
    return GangCycle(parts, members, binding, extenders, failure, reports[0], time_slice, deciding)
