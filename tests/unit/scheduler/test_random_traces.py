"""Seeded random traces: every decision of the scheduler, by whichever path, is one that the plain reference allows.

MOORINGS_TRACES=500 replays more of them.
"""

from __future__ import annotations

import copy
import os
from collections import Counter
from dataclasses import replace
from random import Random

import pytest

from moorings_core.client.resources import NODES, PODS, SERVICES
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.placement import equivalence_cache, node_ranking
from moorings_core.kubernetes.scheduler.placement.closest_node import closest_node
from moorings_core.kubernetes.scheduler.placement.schedule_one import schedule_pod
from moorings_core.kubernetes.scheduler.placement.unschedulable_classes import NodeStatuses
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE, DEFAULT_WEIGHTS
from moorings_core.kubernetes.scheduler.profiles.scoring_strategies import least_allocated, most_allocated, requested_to_capacity_ratio
from moorings_core.kubernetes.scheduler.state import position_changes
from moorings_core.ports.objects import key_of

from . import reference
from .objects import node, pod
from .reference import HOSTNAME, PREFERRED, REQUIRED, ZONE, Reference, name, priority
from .traced_devices import Devices
from .traced_volumes import Volumes

GPU, APPS, KEYS = "example.org/gpu", "abc", (HOSTNAME, ZONE, ZONE, "rack", "serial")
STRATEGIES = {least_allocated: reference.least, most_allocated: reference.most}
STRATEGIES[requested_to_capacity_ratio([(0, 0), (70, 10), (100, 2)])] = reference.peak
FILTERS = ("NodeUnschedulable", "TaintToleration", "NodeAffinity", "NodePorts", "NodeResourcesFit", "PodTopologySpread", "InterPodAffinity")


class Draw(Random):
    """Random objects."""

    def some(self, chance, **fields):
        return {key: make() for key, make in fields.items() if self.random() < chance}

    def several(self, make, most=2):
        return [make() for _ in range(self.randint(1, most))]

    def node(self, called):
        labels = {
            key: value
            for key, value in ((ZONE, self.choice("xyz")), ("rack", str(self.randrange(5))), ("serial", called))
            if self.random() < 0.9
        }
        taints = [
            {"key": key, "effect": effect}
            for key, effect in (("s", "PreferNoSchedule"), ("t", "PreferNoSchedule"), ("u", "NoSchedule"))
            if self.random() < 0.15
        ]
        sizes = {"cpu": str(self.choice((2, 4, 8))), "memory": f"{self.choice((4, 8, 8, 0, 32))}Gi", "pods": str(self.choice((4, 20)))}
        made = node(
            called,
            labels=labels | ({HOSTNAME: "twin"} if self.random() < 0.04 else {}),
            taints=taints,
            cordoned=self.random() < 0.08,
            **sizes,
        )
        made["status"]["allocatable"] |= {GPU: "4"} if self.random() < 0.5 else {}
        return self.with_images(made)

    def with_images(self, made):
        images = [
            {"names": [f"{image}:latest"], "sizeBytes": size << 20} for image, size in (("i", 900), ("j", 3000)) if self.random() < 0.4
        ]
        return made | {"status": made["status"] | {"images": images}}

    def node_term(self):
        operator = self.choice(("In", "In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"))
        if self.random() < 0.15:
            return {
                "matchFields": [{"key": "metadata.name", "operator": self.choice(("In", "NotIn")), "values": [f"n{self.randrange(8)}"]}]
            }
        values = [] if "Exist" in operator else self.sample("01234", 3 if "In" in operator else 1)
        return {"matchExpressions": [{"key": "rack", "operator": operator, "values": values}]}

    def node_affinity(self):
        required = {REQUIRED: lambda: {"nodeSelectorTerms": self.several(self.node_term)}}
        return self.some(
            0.5, **required, **{PREFERRED: lambda: self.several(lambda: {"weight": self.randint(1, 100), "preference": self.node_term()})}
        )

    def selector(self):
        return self.choice(
            [{"matchLabels": {"app": self.choice(APPS)}}] * 6 + [{}, {"matchExpressions": [{"key": ZONE, "operator": "Exists"}]}]
        )

    def term(self):
        return {"topologyKey": self.choice(KEYS), "labelSelector": self.selector(), **self.some(0.2, namespaces=lambda: ["d", "e"])}

    def pod_affinity(self):
        preferred = {PREFERRED: lambda: self.several(lambda: {"weight": self.randint(1, 100), "podAffinityTerm": self.term()})}
        return self.some(0.5, **preferred, **{REQUIRED: lambda: self.several(self.term)})

    def constraint(self):
        when = self.choice(("DoNotSchedule", "ScheduleAnyway"))
        policies = self.some(
            0.3, nodeAffinityPolicy=lambda: "Ignore", nodeTaintsPolicy=lambda: "Honor", minDomains=lambda: self.randint(2, 4)
        )
        return {"topologyKey": self.choice(KEYS), "maxSkew": self.randint(1, 3), "whenUnsatisfiable": when, **policies}

    def template(self):
        spec = self.some(
            0.3,
            tolerations=lambda: [{"operator": "Exists", **self.some(0.7, key=lambda: self.choice("stu"))}],
            topologySpreadConstraints=lambda: self.several(lambda: self.constraint() | {"labelSelector": self.selector()}),
            priority=lambda: self.choice((5, 10)),
            schedulerName=lambda: "other",
        )
        spec["affinity"] = self.some(
            0.25, nodeAffinity=self.node_affinity, podAffinity=self.pod_affinity, podAntiAffinity=self.pod_affinity
        )
        spec |= self.some(0.1, nodeSelector=lambda: {ZONE: self.choice("xyz")})
        sizes = {"cpu": self.choice(("", "100m", "300m", "1")), "memory": self.choice(("", "300Mi", "1Gi"))}
        made = pod(labels={"app": self.choice(APPS)}, namespace=self.choice("ddde"), **sizes, **spec)
        container = made["spec"]["containers"][0]
        container |= {
            "image": self.choice("ijk"),
            **self.some(0.1, ports=lambda: [{"hostPort": 80, "hostIP": self.choice(("", "10.0.0.1", "10.0.0.2"))}]),
        }
        container["resources"]["requests"] |= {GPU: "1"} if self.random() < 0.2 else {}
        return made

    def profile(self, called):
        changes = self.some(
            0.3,
            weights=lambda: {plugin: self.randint(1, 5) for plugin in DEFAULT_WEIGHTS if self.random() < 0.8},
            disabled=lambda: frozenset({("filter", self.choice(FILTERS))}),
            scoring_strategy=lambda: self.choice(list(STRATEGIES)),
            scored_resources=lambda: (("cpu", 2), ("memory", 1), (GPU, 3)),
            balanced_resources=lambda: ("cpu", "memory", GPU),
            ignored_resources=lambda: frozenset({GPU}),
            added_affinity=self.node_affinity,
            default_constraints=lambda: [self.constraint()],
            hard_pod_affinity_weight=lambda: self.choice((0, 50)),
            ignore_preferred_terms_of_existing_pods=lambda: True,
        )
        return replace(DEFAULT_PROFILE, name=called, **changes)


class Trace:
    """A cluster, as the scheduler has it and as plain objects; parts: Volumes, Devices or both."""

    def __init__(self, seed, parts=()):
        self.draw, self.serial, self.seen = Draw(seed), 0, Counter()
        self.profiles = {called: self.draw.profile(called) for called in ("default-scheduler", "other")}
        self.scheduler = OfflineScheduler(list(self.profiles.values()), seed=seed)
        self.nodes, self.placed, self.nominated = {}, {}, {}
        self.templates = [self.draw.template() for _ in range(5)]
        self.parts = [part(self.draw, self.scheduler, self.seen) for part in parts]
        self.claims = {id(template): [part.template() for part in self.parts] for template in self.templates}
        self._is_crowded = seed % 2 == 1
        for number, template in enumerate(self.templates if self._is_crowded else ()):
            template["spec"]["priority"] = number // 2
        self.scheduler.add(SERVICES, [{"metadata": {"name": app, "namespace": "d"}, "spec": {"selector": {"app": app}}} for app in "ab"])
        for number in range(self.draw.randint(6, 16)):
            self.set_node(self.draw.node(f"n{number}"))

    def set_node(self, made):
        made["status"]["allocatable"] |= {"pods": "3"} if self._is_crowded else {}
        self.nodes[name(made)] = made
        self.scheduler.add(NODES, [made])

    def change(self):
        for part in self.parts:
            part.change()
        draw, called = self.draw, f"n{self.draw.randrange(20)}"
        kind = draw.choice(("node", "node", "images", "no node", "no pod", "no pod", "labels", "terminating", "nominated"))
        if kind == "node":
            self.set_node(draw.node(called))
        elif kind == "images" and called in self.nodes:
            self.set_node(draw.with_images(self.nodes[called]))
        elif kind == "no node":
            self.nodes.pop(called, None)
            self.scheduler.remove_node(called)
        elif kind == "nominated" and self.nominated:
            self.schedule(draw.choice(list(self.nominated.values()))[0])
        elif kind in ("no pod", "labels", "terminating") and self.placed:
            one, where = draw.choice(list(self.placed.values()))
            metadata = {"labels": {"app": draw.choice(APPS)}} if kind == "labels" else {"deletionTimestamp": "2030-01-01T00:00:00Z"}
            self.remove(key_of(one)) if kind == "no pod" else self.bind(one, where, metadata)

    def remove(self, key):
        one, _ = self.placed.pop(key)
        self.scheduler.remove_pod(key)
        for part in self.parts:
            part.removed(one)

    def bind(self, one, where, metadata):
        bound = {"metadata": one["metadata"] | metadata, "spec": one["spec"] | {"nodeName": where}}
        self.placed[key_of(one)] = bound, where
        for part in self.parts:
            part.bound(one)
        self.scheduler.add(PODS, [bound])

    def run(self, rounds):
        for _ in range(rounds):
            template = self.draw.choice(self.templates)
            for _ in range(self.draw.choice((1, 6, 12))):
                while self.draw.random() < 0.3:
                    self.change()
                one, self.serial = copy.deepcopy(template), self.serial + 1
                one["metadata"] |= {"name": f"p{self.serial}", "uid": str(self.serial)}
                for part, claims in zip(self.parts, self.claims[id(template)], strict=True):
                    part.equip(one, claims)
                self.schedule(one)

    def reference(self, one, *, nominated, without=()):
        profile = self.profiles[one["spec"].get("schedulerName", "default-scheduler")]
        labels = one["metadata"]["labels"]
        selector = {"matchLabels": labels} if one["metadata"]["namespace"] == "d" and labels["app"] in "ab" else None
        rivals = [each for key, each in self.nominated.items() if nominated and key != key_of(one) and priority(each[0]) >= priority(one)]
        placed = [each for key, each in self.placed.items() if key not in without]
        return Reference(one, profile, STRATEGIES[profile.scoring_strategy], self.nodes, placed + rivals, selector, self.parts)

    def schedule(self, one):
        decision, key = self.scheduler.schedule(one), key_of(one)
        plain = self.reference(one, nominated=True)
        alone = self.reference(one, nominated=False) if self.nominated else None
        feasible = [each for each in self.nodes.values() if plain.fits(each) and (alone is None or alone.fits(each))]
        own = self.nominated.get(key, (None, ""))[1]
        if not feasible:
            assert not decision.result.node
            self.check_report(one, decision.result)
            self.preempt(one, decision)
            return
        for part in (part for part in self.parts if isinstance(part, Volumes)):
            preferred = part.preferred(one, self.nodes.values(), plain.all_placed)
            feasible = [each for each in feasible if name(each) in preferred] or feasible
        assert decision.result.node in ({own} if own in map(name, feasible) else plain.best(feasible)), decision.message()
        self.nominated.pop(key, None)
        self.scheduler.assume(decision)
        for part in self.parts:
            part.assumed(one, self.nodes[decision.result.node], decision)
        self.placed[key] = one, decision.result.node
        if self.draw.random() < 0.5:
            self.bind(one, decision.result.node, {"labels": one["metadata"]["labels"] | {ZONE: "any"}})

    def check_report(self, one, result):
        """What was kept for a class that fits nowhere says the same as an evaluation of all nodes."""
        if not isinstance(result.sieve, NodeStatuses):
            return
        self.seen["kept reports"] += 1
        nodes = self.scheduler.nodes
        with self.scheduler._parts.preemption.nominations.ignoring_lower_priority(key_of(one), priority(one)):
            fresh = schedule_pod(nodes, result.sieve.row, Random(0))
        kept, wanted = ((each.message(), closest_node(nodes, each.sieve), each.sieve.by_nodes_alone) for each in (result, fresh))
        assert kept == wanted

    def preempt(self, one, decision):
        """Victims are of lower priority, suffice, and are all needed; no other node has cheaper ones."""
        plan, costs = decision.preemption, {}
        for where in self.nodes.values():
            if victims := self.victims(one, where):
                costs[name(where)] = max(victims), sum(each + 2**31 for each in victims), len(victims)
        if plan is None or not plan.node:
            assert not costs or self.nominated
            return
        self.seen["preemptions"] += 1
        assert all(each.priority < priority(one) and each.node == plan.node for each in plan.victims)
        assert self.reference(one, nominated=True, without=[each.key for each in plan.victims]).fits(self.nodes[plan.node])
        assert costs[plan.node] == min(costs.values())
        assert len(plan.victims) == costs[plan.node][2]
        self.scheduler.nominate(decision)
        self.nominated[key_of(one)] = one, plan.node
        for victim in plan.victims:
            self.remove(victim.key)
        if self.draw.random() < 0.8:
            self.schedule(one)

    def victims(self, one, where):
        """Return the priorities of the victims on a node. Pods have no start time, so equals are reprieved by name."""
        lower = {key: priority(each) for key, (each, at) in self.placed.items() if at == name(where) and priority(each) < priority(one)}
        plain = self.reference(one, nominated=True)
        if not lower or not plain.may_preempt_on(where) or not self.reference(one, nominated=True, without=lower).fits(where):
            return []
        for key in sorted(lower, key=lambda key: (-lower[key], key)):
            if self.reference(one, nominated=True, without=lower.keys() - {key}).fits(where):
                del lower[key]
        return list(lower.values())


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(int(os.environ.get("MOORINGS_TRACES", "25"))))
def test_every_decision_is_one_of_the_reference(seed, monkeypatch):
    monkeypatch.setattr(equivalence_cache, "ONE_BY_ONE", 1 + seed % 3)
    monkeypatch.setattr(node_ranking, "WARM_UP", (0, 0, node_ranking.WARM_UP)[seed % 3])
    monkeypatch.setattr(position_changes, "SCANNED_PER_CHANGE", 1)
    trace = Trace(seed)
    trace.run(14)
    assert trace.serial > 14


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(int(os.environ.get("MOORINGS_TRACES", "18"))))
def test_so_is_every_decision_with_volumes_and_devices(seed, monkeypatch):
    monkeypatch.setattr(node_ranking, "WARM_UP", 0)
    trace = Trace(seed, ([Volumes], [Devices], [Volumes, Devices])[seed % 3])
    trace.run(14)
    assert trace.serial > 14


@pytest.mark.slow
def test_the_traces_reach_existing_volumes_and_allocations():
    traces = [Trace(seed, [Volumes, Devices]) for seed in range(100, 104)]
    for trace in traces:
        trace.run(14)
    seen = sum((trace.seen for trace in traces), Counter())
    assert min(seen["existing volumes"], seen["pods with claims"], seen["allocations"]) > 10, seen


@pytest.mark.slow
def test_the_traces_reach_rankings_and_preemption(monkeypatch):
    ranked, best = [], node_ranking.NodeRanking.best
    monkeypatch.setattr(node_ranking.NodeRanking, "best", lambda *args: ranked.append(found := best(*args)) or found)
    traces = [Trace(seed) for seed in range(100, 106)]
    for trace in traces:
        trace.run(14)
    assert sum(each is not None for each in ranked) > 100
    assert sum(trace.seen["preemptions"] for trace in traces) > 10
    assert sum(trace.seen["kept reports"] for trace in traces) > 50
