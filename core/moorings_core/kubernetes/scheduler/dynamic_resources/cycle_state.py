"""The plugin's part in one attempt to schedule a pod. Source: Filter to PreBind of kube-scheduler's plugin, with its messages."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from moorings_core.base.component_helpers.pod_claims import consumers, is_reserved_for
from moorings_core.kubernetes.scheduler.framework import CycleState, Handle, Outdated, PostFilterResult, Rejected, Rejection
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_selector_masks import selector_mask
from moorings_core.ports.client import Write
from moorings_core.ports.objects import Key, Object, key_of

from . import claim_writes
from .arguments import Arguments
from .binding_conditions import has_failed
from .claim_tracker import ClaimTracker, allocation_of
from .demand import Demands, Search, devices_of
from .reservation import Reservation
from .shape import Verdict
from .structured.results import allocations
from .waiting_pods import WaitingPods

UNAVAILABLE = "resourceclaim not available on the node"
LEFT_OVER = "cannot schedule extended resource claim"
REASONS = {
    Verdict.NO_DEVICES: "cannot allocate all claims",
    Verdict.INVALID_POOLS: "invalid resource pools were encountered",
    Verdict.TIMED_OUT: "timed out trying to allocate devices",
    Verdict.ERROR: "cannot allocate all claims",
}
MAX_TIMER_SECONDS = 3600


@dataclass(frozen=True, slots=True)
class Shared:
    """What all attempts work on."""

    handle: Handle
    tracker: ClaimTracker
    demands: Demands
    waiting: WaitingPods


class DeviceState(CycleState):
    """left_over: claims for the pod's extended resources from earlier attempts. prepared: the searches have had their time."""

    def __init__(self, shared: Shared, pod: Object, arguments: Arguments, left_over: Sequence[Object], *, prepared: bool) -> None:
        """Raises Rejected."""
        self._shared, self._pod, self._key, self._arguments, self._left_over = shared, pod, key_of(pod), arguments, left_over
        self._demand, self._deadline = shared.demands.of(pod), None if prepared else time.monotonic() + arguments.filter_timeout
        self._available = [self._nodes_with(claim, allocation) for claim, allocation in self._demand.allocated]
        self._in_the_way: dict[Key, Object] = {}
        self._reservation = Reservation(shared.tracker, pod)
        self._timer: asyncio.TimerHandle | None = None

    def filter(self, feasible: Booleans) -> Iterable[Rejection]:
        """Reject the nodes without the claims' devices. Raises Rejected if a selector fails on a device of a feasible node."""
        if self._left_over:
            return [Rejection(LEFT_OVER, feasible)]
        found = []
        for (claim, _), available in zip(self._demand.allocated, self._available, strict=True):
            if (feasible & ~available).any():
                self._in_the_way[key_of(claim)] = claim
                found.append(Rejection(UNAVAILABLE, ~available))
        for available in self._available:
            feasible = feasible & available
        return found + [each for search in self._demand.searches for each in self._rejections(search, feasible & search.nodes)]

    def reason(self, position: int, leaving: Container[Key]) -> str:
        """Return why a node lacks devices; preemption frees none, as in upstream."""
        if not all(available[position] for available in self._available):
            return UNAVAILABLE
        search = self._search_at(position)
        if search is None:
            return ""
        if search.answers.stale[position]:
            self._refresh(search, np.arange(len(search.nodes)) == position)
        return REASONS.get(Verdict.TIMED_OUT if search.answers.stale[position] else Verdict(search.answers.verdicts[position]), "")

    def score(self, feasible: Booleans) -> Integers | None:
        """Prefer the nodes on which earlier entries of firstAvailable are satisfied."""
        preferring = [search for search in self._demand.searches if search.answers.prefers]
        if not preferring:
            return None
        raw: Integers = np.sum([search.answers.scores * (search.nodes & feasible) for search in preferring], axis=0)
        return raw * 100 // max(int(raw.max()), 1)

    def post_filter(self) -> PostFilterResult | None:
        """Give up an allocation that keeps the pod from nodes, if no other pod uses it."""
        if self._left_over:
            writes = [write for claim in self._left_over for write in claim_writes.delete(claim)]
            return PostFilterResult("deletion of ResourceClaim completed", writes)
        stored = [claim for claim in self._in_the_way.values() if allocation_of(claim) is not None]
        for claim in stored:
            if len(consumers(claim)) == is_reserved_for(self._pod, claim):
                return PostFilterResult("deallocation of ResourceClaim completed", [claim_writes.deallocate(claim)])
        writes = [claim_writes.unreserve(claim, self._pod) for claim in stored if is_reserved_for(self._pod, claim)]
        return PostFilterResult("ResourceClaim unreserved", writes) if writes else None

    def confirm(self, node: str) -> None:
        """Raise Outdated if other pods have taken the network devices that made the node look good."""
        position = self._shared.handle.nodes.index[node]
        search = self._search_at(position)
        if search is not None and not search.answers.confirm(position):
            raise Outdated

    def reserve(self, node: str) -> None:
        """Take the devices."""
        self._shared.waiting.forget(self._key)
        for claim, allocation in self._demand.allocated:
            self._reservation.add(claim, allocation)
        position = self._shared.handle.nodes.index[node]
        if (search := self._search_at(position)) is not None:
            self._allocate(search, position, node)

    def unreserve(self) -> None:
        """Give the devices back."""
        self._stop_waiting()
        self._reservation.cancel()

    def pre_bind(self) -> Sequence[Write]:
        """Return the first round of writes."""
        return self._reservation.next_writes()

    def more_writes(self) -> Sequence[Write]:
        """Return the next round of writes. Raises Rejected."""
        return self._reservation.next_writes()

    def written(self, results: Sequence[Object]) -> None:
        """Take in the stored claims."""
        self._reservation.written(results)

    def is_ready(self) -> bool:
        """Whether the binding conditions of all devices are met. Raises Rejected."""
        self._stop_waiting()
        if left := self._reservation.time_to_wait(self._arguments.binding_timeout, time.time()):
            self._shared.waiting.wait_for_claims(self._key, list(self._reservation.claims))
            self._timer = asyncio.get_running_loop().call_later(min(left, MAX_TIMER_SECONDS), self._shared.handle.activate, [self._key])
        return not left

    def may_wait(self) -> bool:
        """Whether a device has binding conditions."""
        return self._reservation.has_binding_conditions()

    def wait_events(self, node: str) -> Iterable[tuple[str, str]]:
        """Say what the pod waits for."""
        return [("BindingConditionsPending", f"waiting for binding conditions for device on node {node}")]

    def _stop_waiting(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._shared.waiting.forget(self._key)

    def _nodes_with(self, claim: Object, allocation: Object) -> Booleans:
        failed = has_failed(claim, self._arguments.binding_timeout, time.time())
        return selector_mask(self._shared.handle.nodes, allocation.get("nodeSelector")) & (not failed)

    def _search_at(self, position: int) -> Search | None:
        return next((search for search in self._demand.searches if search.nodes[position]), None)

    def _refresh(self, search: Search, wanted: Booleans) -> None:
        if self._deadline is None:
            search.answers.outdated(wanted)
        else:
            search.answers.refresh(wanted, self._deadline)

    def _rejections(self, search: Search, among: Booleans) -> Iterator[Rejection]:
        self._refresh(search, among)
        answers = search.answers
        if (unknown := among & answers.stale).any():
            yield Rejection(REASONS[Verdict.TIMED_OUT], unknown)
        if not (unfit := among & ~answers.stale & (answers.verdicts != Verdict.FITS.value)).any():
            return
        if (failed := unfit & (answers.verdicts == Verdict.ERROR.value)).any() and (error := answers.answers[int(failed.argmax())].error):
            names = [*(str(key_of(claim)) for claim in self._demand.unallocated), f"{self._key.namespace}/<extended-resources>"]
            raise Rejected(error.message(names))
        yield from (
            Rejection(reason, nodes) for verdict, reason in REASONS.items() if (nodes := unfit & (answers.verdicts == verdict.value)).any()
        )

    def _allocate(self, search: Search, position: int, node: str) -> None:
        answer, claims = search.answers.answers.get(position), self._demand.unallocated
        if answer is None or answer.verdict != Verdict.FITS:  # a profile has switched the filter off
            raise Rejected("claim allocation not found for node")
        made = allocations([*map(devices_of, claims), *([search.extended.devices] if search.extended else [])], answer.picks, node)
        for claim, allocation in zip(claims, made, strict=False):
            self._reservation.add(claim, allocation)
        if search.extended:
            self._reservation.add_extended(search.extended, made[-1])
