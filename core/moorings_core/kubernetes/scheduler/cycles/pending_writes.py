"""The writes that one decision needs: those of a batch of decisions are stored in one commit."""

from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.kubernetes.scheduler.framework import CycleState
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo
from moorings_core.ports.client import Write
from moorings_core.ports.objects import Object


@dataclass(slots=True)
class PendingWrites:
    """A decision and its writes: a binding, the selected node of unbound claims, or a preemption with its victims."""

    waiting: QueuedPodInfo
    node: str
    writes: Sequence[Write]
    binds: bool
    preempts: bool = False
    victims: Sequence[Object] = ()
    """The pods that are deleted once the writes are stored"""
    pre_binds: Sequence[tuple[CycleState, int]] = ()
    """The plugins whose writes these are, each with their number"""
    post_filter: bool = False
    """The writes make room for a pod that fits nowhere"""
