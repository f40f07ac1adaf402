"""The scheduling cycle of a pod that extenders have a say in: filter here, ask them, then decide on the cluster as it is by then.

Source: findNodesThatPassExtenders and prioritizeNodes of kube-scheduler's schedule_one.go, and callExtenders of framework/preemption.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

import numpy as np

from moorings_core.base.log import get_logger
from moorings_core.ports.objects import Key, Object, uid_of

from .components import Components
from .cycles.scheduling_cycle import Decision
from .default_preemption.candidate_cache import cost
from .default_preemption.victim_selection import PreemptionPlan, plan_of
from .default_preemption.victims import Victims
from .extender import Extender, ExtenderError
from .framework import CycleState, Rejection
from .profiles.profile import EXTENDERS
from .scheduling_queue import QueuedPodInfo
from .state.node_array_types import Booleans, Integers
from .state.node_info import NodeInfoTable

log = get_logger(__name__)
T = TypeVar("T")
NOT_PASSED = "node(s) were not passed by an extender"
MIN_NODES = 100


class Verdict(CycleState):
    """What the extenders have said of the nodes, by name; a node that they have not passed is rejected."""

    def __init__(self, columns: NodeInfoTable) -> None:
        self._columns = columns
        self.feasible: Booleans = np.zeros(0, bool)
        """The nodes that had passed all other filters at the last call"""
        self.passed: Sequence[str] = ()
        self.failed: dict[str, tuple[str, bool]] = {}
        self.scores = defaultdict[str, int](int)

    def filter(self, feasible: Booleans) -> Iterable[Rejection]:
        """Reject the nodes that were not passed."""
        self.feasible, by_reason = feasible, defaultdict[tuple[str, bool], list[str]](list)
        for node, reason in self.failed.items():
            by_reason[reason].append(node)
        explained = [Rejection(reason, self._mask(nodes), resolvable) for (reason, resolvable), nodes in by_reason.items()]
        return [*explained, Rejection(NOT_PASSED, feasible & ~self._mask([*self.passed, *self.failed]))]

    def score(self, feasible: Booleans) -> Integers | None:
        """Return the extenders' weighted scores."""
        total, index = np.zeros(len(feasible), np.int64), self._columns.index
        for node in self.scores.keys() & index.keys():
            total[index[node]] = self.scores[node]
        return total

    def _mask(self, nodes: Iterable[str]) -> Booleans:
        mask, index = np.zeros(self._columns.capacity, bool), self._columns.index
        mask[[index[node] for node in nodes if node in index]] = True
        return mask


class ExtenderCycle:
    """Decides for one pod at a time, as extenders that keep account of nodes expect."""

    def __init__(self, extenders: Sequence[Extender], parts: Components) -> None:
        self._extenders, self._parts, self._columns, self._start = extenders, parts, parts.cache.nodes, 0

    def with_verb(self, pod: Object, *verbs: str) -> list[Extender]:
        """Return the extenders that are interested in a pod and have one of the verbs."""
        return [each for each in self._extenders if any(map(each.config.get, verbs)) and each.is_interested(pod)]

    async def schedule(self, waiting: QueuedPodInfo) -> Decision | None:
        """Return the decision; None if the cluster has changed so that they must be asked again. Raises ExtenderError."""
        cycle, verdict = self._parts.cycle, Verdict(self._columns)
        await cycle.decide(waiting, await cycle.classify(waiting), [(EXTENDERS, verdict)], post_filter=False)
        await self._ask(waiting, verdict)
        decision = await cycle.decide(waiting, await cycle.classify(waiting), [(EXTENDERS, verdict)])
        if verdict.passed and not decision.result.node:
            return None
        if decision.preemption is not None and decision.preemption.node:
            decision.preemption = await self._preempt(waiting.pod, decision.preemption)
        decision.states = [each for each in decision.states if each[1] is not verdict]
        return decision

    async def _ask(self, waiting: QueuedPodInfo, verdict: Verdict) -> None:
        """Show the feasible nodes a part at a time, until some pass."""
        pod, names = waiting.pod, self._in_turn(waiting.key, verdict.feasible)
        size = _at_once(len(self._columns.index), self._parts.cycle.profile_of(pod).percentage_of_nodes_to_score)
        self._start += size
        for start in range(0, len(names), size):
            nodes = {name: node for name in names[start : start + size] if (node := self._parts.informers.nodes.get(name))}
            if passed := await self._filter(pod, nodes, verdict):
                verdict.passed = list(passed)
                await self._prioritize(pod, passed, verdict)
                return

    def _in_turn(self, key: Key, feasible: Booleans) -> list[str]:
        """Return the feasible nodes, the nominated one first, the others from where the last pod has left off."""
        positions, nominated = np.flatnonzero(feasible), self._parts.preemption.nominations.node_of(key)
        names = [self._columns.name_at(position) for position in np.roll(positions, -self._start).tolist()]
        return sorted(names, key=nominated.__ne__) if nominated else names

    async def _filter(self, pod: Object, nodes: Mapping[str, Object], verdict: Verdict) -> Mapping[str, Object]:
        for extender in self.with_verb(pod, "filterVerb"):
            if nodes and (found := await _unless_ignorable(extender.filter(pod, nodes), extender.ignorable)):
                verdict.failed |= {node: found.failed[node] for node in (nodes.keys() & found.failed.keys()) - set(found.passed)}
                nodes = {node: nodes[node] for node in found.passed}
        return nodes

    async def _prioritize(self, pod: Object, nodes: Mapping[str, Object], verdict: Verdict) -> None:
        for extender in self.with_verb(pod, "prioritizeVerb") if len(nodes) > 1 else ():
            for node, score in (await _unless_ignorable(extender.prioritize(pod, nodes), True) or {}).items():
                verdict.scores[node] += score

    async def _preempt(self, pod: Object, plan: PreemptionPlan) -> PreemptionPlan:
        candidates, lookup = {each.node: each for each in plan.candidates}, self._parts.informers.pod
        for extender in self.with_verb(pod, "preemptVerb"):
            shown = {node: ([*filter(None, (lookup(one.key) for one in each.pods))], each.violations) for node, each in candidates.items()}
            kept = await _unless_ignorable(extender.preempt(pod, shown), extender.ignorable) if candidates else None
            if kept is not None:
                candidates = {
                    node: self._victims(candidates[node], *each, lookup) for node, each in kept.items() if node in candidates and each[0]
                }
        best = min(candidates.values(), key=cost, default=None)
        return plan_of(best) if best else PreemptionPlan("extenders have left no candidate.")

    def _victims(self, before: Victims, uids: Sequence[str], violations: int, lookup: Callable[[Key], Object | None]) -> Victims:
        there = self._columns.pods_at(self._columns.index[before.node]) if before.node in self._columns.index else ()
        by_uid = {uid_of(pod): each for each in there if not each.nominated and (pod := lookup(each.key))}
        if unknown := set(uids) - by_uid.keys():
            raise ExtenderError(f"an extender names a victim that is not on node {before.node}: {min(unknown)[:64]}")
        return replace(before, pods=[by_uid[uid] for uid in dict.fromkeys(uids)], violations=violations)


async def _unless_ignorable(call: Awaitable[T], ignorable: bool) -> T | None:
    try:
        return await call
    except ExtenderError as error:
        if not ignorable:
            raise
        log.warning("extender skipped", error=str(error))
        return None


def _at_once(nodes: int, percentage: int) -> int:
    """Source: numFeasibleNodesToFind"""
    return max(nodes * (percentage or max(50 - nodes // 125, 5)) // 100, MIN_NODES)
