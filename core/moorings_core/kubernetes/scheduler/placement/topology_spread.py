"""Pod topology spread constraints: filter for DoNotSchedule, score for ScheduleAnyway.

Source: kube-scheduler's PodTopologySpread plugin and KEP-895, -3022 (minDomains), -3094 (policies), -3243 (matchLabelKeys).
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np
import orjson

from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE, Profile
from moorings_core.kubernetes.scheduler.state.domain_tally import DomainCount
from moorings_core.kubernetes.scheduler.state.node_array_types import ALL
from moorings_core.ports.objects import Object, labels_of

if TYPE_CHECKING:
    from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers, Selection
    from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
    from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo

HOSTNAME = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"
NOT_SPREAD = "node(s) didn't match pod topology spread constraints"
NO_LABEL = f"{NOT_SPREAD} (missing required label)"
SYSTEM_DEFAULTS = [{"topologyKey": key, "maxSkew": skew, "whenUnsatisfiable": "ScheduleAnyway"} for key, skew in ((HOSTNAME, 3), (ZONE, 5))]


@dataclass(frozen=True, slots=True, eq=False)
class TopologySpreadConstraint:
    """One constraint with its parsed selector; `hard` is whenUnsatisfiable: DoNotSchedule."""

    name: str
    topology_key: str
    max_skew: int
    hard: bool
    min_domains: int
    honor_affinity: bool
    honor_taints: bool
    require_labels: bool
    namespace: str
    selector: LabelSelector
    selector_text: str
    matches_itself: bool


@dataclass(frozen=True, slots=True)
class Eligibility:
    """Which present nodes count for domains, by the two policies a constraint may honour."""

    affine: Booleans
    tolerated: Booleans


def constraints_of(
    pod: Object, namespace: str, default_selector: Object | None = None, profile: Profile = DEFAULT_PROFILE
) -> Sequence[TopologySpreadConstraint]:
    """Return those of the pod's constraints that the profile evaluates; without any, its defaults, for the pods of default_selector.

    Source: buildDefaultConstraints of the PodTopologySpread plugin
    """
    labels, given = labels_of(pod), pod["spec"].get("topologySpreadConstraints")
    require_labels = bool(given) or profile.default_constraints is not None
    if not given:
        defaults = SYSTEM_DEFAULTS if profile.default_constraints is None else profile.default_constraints
        given = [{**each, "labelSelector": default_selector} for each in defaults] if default_selector else ()
    found = (_constraint(raw, labels, namespace, require_labels) for raw in given)
    return [each for each in found if (profile.runs("filter", "PodTopologySpread") if each.hard else profile.weight("PodTopologySpread"))]


def domain_count(
    columns: NodeInfoTable,
    constraint: TopologySpreadConstraint,
    constraints: Sequence[TopologySpreadConstraint],
    eligible: Eligibility,
    at: Selection = ALL,
) -> DomainCount:
    """Return what one of a pod's constraints counts: pods on the nodes that its policies admit and that have the labels of its like.

    at: the nodes that `counted` is wanted for.
    """
    pods, domains = (
        columns.matching_pods(constraint.namespace, constraint.selector_text, constraint.selector),
        columns.topology(constraint.topology_key),
    )
    if not constraint.hard and constraint.topology_key == HOSTNAME:
        return DomainCount(pods, domains, columns.present[at], by_node=True)
    counted = _with_labels(columns, [each for each in constraints if each.hard == constraint.hard], at)
    if constraint.honor_affinity:
        counted &= eligible.affine[at]
    if constraint.honor_taints:
        counted &= eligible.tolerated[at]
    return DomainCount(pods, domains, counted)


def violations(
    columns: NodeInfoTable, constraints: Sequence[TopologySpreadConstraint], eligible: Eligibility
) -> list[tuple[str, Booleans]]:
    """Return (reason, the rejected nodes) for each hard constraint."""
    found: list[tuple[str, Booleans]] = []
    for constraint in (each for each in constraints if each.hard):
        count = domain_count(columns, constraint, constraints, eligible)
        (counts, known), domains = count.of_domains(), count.domains.column
        fewest = int(counts[known].min()) if np.count_nonzero(known) >= max(constraint.min_domains, 1) else 0
        found.append((NO_LABEL, domains < 0))
        found.append((NOT_SPREAD, (domains >= 0) & (counts[domains] + constraint.matches_itself - fewest > constraint.max_skew)))
    return found


def soft_score(
    columns: NodeInfoTable, constraints: Sequence[TopologySpreadConstraint], eligible: Eligibility, feasible: Booleans
) -> Integers | None:
    """Return 0..100 per node from the soft constraints, or None if all nodes are equal."""
    soft = [each for each in constraints if not each.hard]
    if not soft or not (scored := feasible & _with_labels(columns, soft)).any():
        return None
    raw = np.zeros(columns.capacity)
    for constraint in soft:
        count = domain_count(columns, constraint, constraints, eligible)
        domains = count.domains.column
        size = np.count_nonzero(scored if count.by_node else np.bincount(domains[scored] + 1))  # nodes without the label are one domain
        raw += (count.of_nodes() * math.log(size + 2) + (constraint.max_skew - 1)) * (domains >= 0)
    rounded = (raw + 0.5).astype(np.int64)
    among = rounded[scored]
    low, high = int(among.min()), int(among.max())
    scores: Integers = (100 * (high + low - rounded) // high if high else 100) * scored.astype(np.int64)
    return scores


def _with_labels(columns: NodeInfoTable, constraints: Sequence[TopologySpreadConstraint], at: Selection = ALL) -> Booleans:
    found = columns.present[at].copy()
    for constraint in constraints:
        if constraint.require_labels:
            found &= columns.domains(constraint.topology_key)[at] >= 0
    return found


class SpreadAfterPreemption:
    """Evaluates a hard constraint for one node at a time, without some of the node's pods (preemption victims)."""

    def __init__(self, constraint: TopologySpreadConstraint, count: DomainCount) -> None:
        self._constraint, self._domains, self._counted = constraint, count.domains.column, count.counted
        self._counts, self._known = count.of_domains()
        known = np.flatnonzero(self._known)
        self._least = [(int(self._counts[domain]), int(domain)) for domain in known[np.argsort(self._counts[known])[:2]]]
        """The two domains with the fewest pods: one of them is not the node's own"""

    def reason(self, position: int, leaving: Collection[PodInfo]) -> str:
        """Return why the node at `position` still violates the constraint, or ""; leaving are victims on that node."""
        domain, constraint = int(self._domains[position]), self._constraint
        if domain < 0:
            return NO_LABEL
        here = int(self._counts[domain]) - (self._matching(leaving) if self._counted[position] else 0)
        counts = [count for count, other in self._least if other != domain] + ([here] if self._known[domain] else [])
        fewest = min(counts, default=0) if constraint.min_domains <= int(self._known.sum()) else 0
        return NOT_SPREAD if here + constraint.matches_itself - fewest > constraint.max_skew else ""

    def _matching(self, pods: Collection[PodInfo]) -> int:
        wanted = self._constraint
        living = (pod for pod in pods if not pod.terminating and pod.key.namespace == wanted.namespace)
        return sum(bool(wanted.selector.matches(pod.labels)) for pod in living)


def _constraint(raw: Object, labels: Mapping[str, str], namespace: str, require_labels: bool) -> TopologySpreadConstraint:
    selector = raw.get("labelSelector")
    keys = [key for key in raw.get("matchLabelKeys", ()) if key in labels]
    if keys:
        selector = dict(selector or {})
        extra = [{"key": key, "operator": "In", "values": [labels[key]]} for key in keys]
        selector["matchExpressions"] = [*selector.get("matchExpressions", ()), *extra]
    matcher = from_label_selector(selector)
    text = orjson.dumps(selector, option=orjson.OPT_SORT_KEYS).decode()
    return TopologySpreadConstraint(
        name=orjson.dumps([raw, namespace, text, require_labels], option=orjson.OPT_SORT_KEYS).decode(),
        topology_key=raw["topologyKey"],
        max_skew=raw["maxSkew"],
        hard=raw.get("whenUnsatisfiable", "DoNotSchedule") == "DoNotSchedule",
        min_domains=raw.get("minDomains", 1),
        honor_affinity=raw.get("nodeAffinityPolicy", "Honor") == "Honor",
        honor_taints=raw.get("nodeTaintsPolicy", "Ignore") == "Honor",
        require_labels=require_labels,
        namespace=namespace,
        selector=matcher or LabelSelector(nothing=True),  # an empty selector counts no pod, but matches the pod itself
        selector_text=text,
        matches_itself=bool(matcher.matches(labels)),
    )
