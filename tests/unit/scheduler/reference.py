"""A plain scheduler that looks at one node and one pod after the other, and keeps nothing between decisions.

Written after upstream's plugins, not after ours; it shares only the reading of quantities, selectors and tolerations.
"""

from __future__ import annotations

import math
from collections import Counter

from moorings_core.base.component_helpers.host_ports import collides, host_ports
from moorings_core.base.component_helpers.node_affinity import is_selected, matches_term
from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.kubernetes.scheduler.state.pod_resources import amounts

REQUIRED, PREFERRED = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"
HOSTNAME, ZONE, MB = "kubernetes.io/hostname", "topology.kubernetes.io/zone", 1 << 20


def name(obj):
    return obj["metadata"]["name"]


def labels(obj):
    return obj["metadata"].get("labels", {})


def priority(pod):
    return pod["spec"].get("priority", 0)


def requests(pod, *, nonzero=False):
    """Pods of the traces have one container."""
    own = amounts(pod["spec"]["containers"][0]["resources"]["requests"])
    return ({"cpu": 100, "memory": 200 * MB} if nonzero else {}) | own | {"pods": 1}


def terms(pod, kind, when):
    found = pod["spec"].get("affinity", {}).get(kind, {}).get(when, ())
    return [(each["podAffinityTerm"], each["weight"]) if when == PREFERRED else (each, 0) for each in found]


def selects(term, owner, pod):
    namespaces = term.get("namespaces") or [owner["metadata"]["namespace"]]
    return pod["metadata"]["namespace"] in namespaces and from_label_selector(term["labelSelector"]).matches(labels(pod))


def together(key, one, other):
    return key in labels(one) and labels(one)[key] == labels(other).get(key)


def least(pairs):
    return sum(w * (max(have - used, 0) * 100 // have) for w, used, have in pairs) // (sum(w for w, _, _ in pairs) or 1)


def most(pairs):
    return sum(w * (min(used, have) * 100 // have) for w, used, have in pairs) // (sum(w for w, _, _ in pairs) or 1)


def peak(pairs):
    """The line through (0, 0), (70, 10) and (100, 2)."""
    shares = [(w, min(used, have) * 100 // have) for w, used, have in pairs]
    scores = [(w, 100 * x // 70 if x <= 70 else 100 - 80 * (x - 70) // 30) for w, x in shares]
    weights = sum(w for w, score in scores if score)
    return math.floor(sum(w * score for w, score in scores) / weights + 0.5) if weights else 0


class Reference:
    """One decision. placed: (pod, name of its node); selector: the pod's default selector; parts: for volumes and devices."""

    def __init__(self, pod, profile, strategy, nodes, placed, selector, parts=()):
        self.pod, self.profile, self.strategy, self.nodes, self.parts, self.all_placed = pod, profile, strategy, nodes, parts, placed
        self.placed = [(other, nodes[where]) for other, where in placed if where in nodes]
        self.on = {where: [other for other, node in self.placed if name(node) == where] for where in nodes}
        self.tolerations, self.affinity = (
            Tolerations(pod["spec"].get("tolerations", ())),
            pod["spec"].get("affinity", {}).get("nodeAffinity", {}),
        )
        self.spread = pod["spec"].get("topologySpreadConstraints")
        self.all_labels = bool(self.spread) or profile.default_constraints is not None
        if not self.spread:
            system = [{"topologyKey": k, "maxSkew": s, "whenUnsatisfiable": "ScheduleAnyway"} for k, s in ((HOSTNAME, 3), (ZONE, 5))]
            defaults = system if profile.default_constraints is None else profile.default_constraints
            self.spread = [{**each, "labelSelector": selector} for each in defaults if selector]

    def fits(self, node, but=""):
        checks = {
            "NodeUnschedulable": lambda: (
                not node["spec"].get("unschedulable")
                or self.tolerations.cover({"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"})
            ),
            "TaintToleration": lambda: self._tolerates(node),
            "NodeAffinity": lambda: self._is_affine(node) and is_selected({}, self.profile.added_affinity, node),
            "NodePorts": lambda: not any(collides(host_ports(self.pod["spec"]), host_ports(o["spec"])) for o in self.on[name(node)]),
            "NodeResourcesFit": lambda: self._has_room(node),
            "PodTopologySpread": lambda: self._is_spread(node),
            "InterPodAffinity": lambda: self._is_welcome(node),
            "volumes and devices": lambda: all(part.fits(self.pod, node, self.all_placed) for part in self.parts),
        }
        return all(check() for plugin, check in checks.items() if plugin != but and ("filter", plugin) not in self.profile.disabled)

    def may_preempt_on(self, node):
        """Preemption is not tried where required affinity is the first filter that fails."""
        if ("filter", "InterPodAffinity") in self.profile.disabled or self._has_company(node):
            return True
        return not self.fits(node, but="InterPodAffinity")

    def best(self, feasible):
        """Return the names of the nodes with the highest score."""
        scores = {
            "TaintToleration": [100 - s for s in normalised([self._untolerated(n, ("PreferNoSchedule",)) for n in feasible])],
            "NodeAffinity": normalised([self._preference(node) for node in feasible]),
            "NodeResourcesFit": [self._fit(node) for node in feasible],
            "NodeResourcesBalancedAllocation": [self._balanced(node) for node in feasible],
            "PodTopologySpread": self._spread_scores(feasible),
            "InterPodAffinity": self._affinity_scores(feasible),
            "ImageLocality": [self._image(node) for node in feasible],
            **{part.plugin: part.scores(self.pod, feasible) for part in self.parts},
        }
        totals = [sum(self.profile.weights.get(plugin, 0) * each[i] for plugin, each in scores.items()) for i in range(len(feasible))]
        return {name(node) for node, total in zip(feasible, totals, strict=True) if total == max(totals)}

    def _untolerated(self, node, effects):
        return sum(taint["effect"] in effects and not self.tolerations.cover(taint) for taint in node["spec"]["taints"])

    def _tolerates(self, node):
        return not self._untolerated(node, ("NoSchedule", "NoExecute"))

    def _is_affine(self, node):
        return is_selected(self.pod["spec"].get("nodeSelector", {}), self.affinity, node)

    def _preference(self, node):
        preferred = [*self.affinity.get(PREFERRED, ()), *self.profile.added_affinity.get(PREFERRED, ())]
        return sum(term["weight"] for term in preferred if matches_term(term["preference"], node))

    def _used(self, node, resource, *, nonzero=False):
        return sum(requests(other, nonzero=nonzero).get(resource, 0) for other in self.on[name(node)])

    def _has_room(self, node):
        have = amounts(node["status"]["allocatable"])
        wanted = {r: n for r, n in requests(self.pod).items() if n and r not in self.profile.ignored_resources}
        return all(self._used(node, resource) + amount <= have.get(resource, 0) for resource, amount in wanted.items())

    def _scored(self, node, resource):
        return amounts(node["status"]["allocatable"]).get(resource, 0) if "/" not in resource or requests(self.pod).get(resource) else 0

    def _fit(self, node):
        wanted = requests(self.pod, nonzero=True)
        scored = [(resource, weight, have) for resource, weight in self.profile.scored_resources if (have := self._scored(node, resource))]
        return self.strategy([(weight, self._used(node, r, nonzero=True) + wanted.get(r, 0), have) for r, weight, have in scored])

    def _balanced(self, node):
        wanted, names = requests(self.pod), self.profile.balanced_resources
        if not any(wanted.get(resource) for resource in names):
            return 0

        def balance(more):
            parts = [min((self._used(node, r) + more.get(r, 0)) / have, 1) for r in names if (have := self._scored(node, r))]
            deviation = abs((parts[0] - parts[1]) / 2) if len(parts) == 2 else 0
            if len(parts) > 2:
                mean = sum(parts) / len(parts)
                deviation = math.sqrt(sum((part - mean) * (part - mean) for part in parts) / len(parts))
            return int((1 - deviation) * 100)

        return 50 + (50 + balance(wanted) - balance({})) // 2

    def _image(self, node):
        wanted = self.pod["spec"]["containers"][0]["image"] + ":latest"
        sizes = {name(n): i["sizeBytes"] for n in self.nodes.values() for i in n["status"].get("images", ()) if wanted in i["names"]}
        there = int(sizes.get(name(node), 0) * (len(sizes) / len(self.nodes)))
        return 100 * (min(max(there, 23 * MB), 1000 * MB) - 23 * MB) // (977 * MB)

    def _matching(self, constraint, node):
        selector, namespace = from_label_selector(constraint["labelSelector"]), self.pod["metadata"]["namespace"]
        living = [o for o in self.on[name(node)] if o["metadata"]["namespace"] == namespace and "deletionTimestamp" not in o["metadata"]]
        return sum(selector.matches(labels(other)) for other in living) if selector else 0

    def _by_domain(self, constraint, constraints):
        counts = Counter()
        for node in self.nodes.values():
            labelled = not self.all_labels or all(each["topologyKey"] in labels(node) for each in constraints)
            affine = constraint.get("nodeAffinityPolicy") == "Ignore" or self._is_affine(node)
            if labelled and affine and (constraint.get("nodeTaintsPolicy") != "Honor" or self._tolerates(node)):
                counts[labels(node).get(constraint["topologyKey"])] += self._matching(constraint, node)
        return counts

    def _is_spread(self, node):
        hard = [each for each in self.spread if each["whenUnsatisfiable"] == "DoNotSchedule"]
        for constraint in hard:
            counts, domain = self._by_domain(constraint, hard), labels(node).get(constraint["topologyKey"])
            fewest = min(counts.values()) if len(counts) >= constraint.get("minDomains", 1) else 0
            itself = from_label_selector(constraint["labelSelector"]).matches(labels(self.pod))
            if domain is None or counts[domain] + itself - fewest > constraint["maxSkew"]:
                return False
        return True

    def _spread_scores(self, feasible):
        soft = [each for each in self.spread if each["whenUnsatisfiable"] == "ScheduleAnyway"]
        scored = [node for node in feasible if not self.all_labels or all(each["topologyKey"] in labels(node) for each in soft)]
        raw = {name(node): 0.0 for node in scored}
        for constraint in soft:
            key, counts = constraint["topologyKey"], self._by_domain(constraint, soft)
            weight = math.log((len(scored) if key == HOSTNAME else len({labels(node).get(key) for node in scored})) + 2)
            for node in (node for node in scored if key in labels(node)):
                count = self._matching(constraint, node) if key == HOSTNAME else counts[labels(node)[key]]
                raw[name(node)] += count * weight + (constraint["maxSkew"] - 1)
        raw = {where: math.floor(value + 0.5) for where, value in raw.items()}
        low, high = min(raw.values(), default=0), max(raw.values(), default=0)
        return [0 if name(node) not in raw else 100 * (high + low - raw[name(node)]) // high if high else 100 for node in feasible]

    def _is_welcome(self, node):
        for other, there in self.placed:
            for owner, target in ((self.pod, other), (other, self.pod)):
                if any(
                    together(t["topologyKey"], node, there) and selects(t, owner, target)
                    for t, _ in terms(owner, "podAntiAffinity", REQUIRED)
                ):
                    return False
        return self._has_company(node)

    def _has_company(self, node):
        near = [term for term, _ in terms(self.pod, "podAffinity", REQUIRED)]
        matching = [there for other, there in self.placed if all(selects(term, self.pod, other) for term in near)]
        if any(term["topologyKey"] not in labels(node) for term in near):
            return False
        if all(any(together(term["topologyKey"], node, there) for there in matching) for term in near):
            return True
        is_first = not any(term["topologyKey"] in labels(there) for term in near for there in matching)
        return is_first and all(selects(term, self.pod, self.pod) for term in near)

    def _affinity_scores(self, feasible):
        def preferred(pod):
            return [*terms(pod, "podAffinity", PREFERRED), *((term, -weight) for term, weight in terms(pod, "podAntiAffinity", PREFERRED))]

        pulls = []
        for other, there in self.placed if preferred(self.pod) or not self.profile.ignore_preferred_terms_of_existing_pods else ():
            hard = [(term, self.profile.hard_pod_affinity_weight) for term, _ in terms(other, "podAffinity", REQUIRED)]
            pulls += [(t["topologyKey"], there, weight) for t, weight in preferred(self.pod) if selects(t, self.pod, other)]
            pulls += [(t["topologyKey"], there, weight) for t, weight in (*preferred(other), *hard) if selects(t, other, self.pod)]
        raw = [sum(weight for key, there, weight in pulls if together(key, node, there)) for node in feasible]
        return [int(100 * ((value - min(raw)) / (max(raw) - min(raw)))) if max(raw) > min(raw) else 0 for value in raw]


def normalised(raw):
    return [value * 100 // max(raw) if max(raw) else 0 for value in raw]
