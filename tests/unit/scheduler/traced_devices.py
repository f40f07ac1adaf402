"""Devices in the random traces: their objects and changes, and the plain reference's part for them, which counts free devices by model."""

from __future__ import annotations

from itertools import combinations

from moorings_core.base.component_helpers.node_affinity import matches_node_selector
from moorings_core.client.resources import DEVICE_CLASSES, DEVICE_TAINT_RULES, RESOURCE_CLAIMS, RESOURCE_SLICES
from moorings_core.ports.objects import Key, key_of

from .dynamic_resources.objects import DRIVER, asking, claim, device, device_class, model, on_label, resource_slice, uses
from .reference import ZONE, name, normalised

MOST_ALTERNATIVES = 8


def choices(wishes, free):
    """Yield the alternatives that can be satisfied, depth first: a request keeps its devices if any alternative of the next one fits."""
    if not wishes:
        yield ()
        return
    for at, (count, called) in enumerate(wishes[0]):
        for taken in combinations([key for key in sorted(free) if called in ("", free[key])], count):
            yield from ((at, *rest) for rest in choices(wishes[1:], {key: free[key] for key in free.keys() - taken}))


class Devices:
    """Pools of one node or one zone. A pod's wishes are its requests, each a list of alternatives (count, model or "")."""

    plugin = "DynamicResources"

    def __init__(self, draw, scheduler, seen):
        self.draw, self.scheduler, self.seen = draw, scheduler, seen
        self.slices, self.tainted, self.wishes, self.claims, self.allocations = {}, set(), {}, {}, {}
        scheduler.add(DEVICE_CLASSES, [device_class()])
        for _ in range(24):
            self.change()

    def change(self):
        draw, kind = self.draw, self.draw.choice(("slice",) * 5 + ("no slice", "taint", "no taint"))
        pool = draw.choice(("x", "y", "z", *(f"n{number}" for number in range(16))))
        if kind == "slice":
            devices = [device(f"d{number}", draw.choice("ab")) for number in range(draw.randint(1, 5))]
            self.slices[pool] = resource_slice(pool, devices, **({"nodeSelector": on_label(ZONE, pool)} if pool in "xyz" else {}))
            self.scheduler.add(RESOURCE_SLICES, [self.slices[pool]])
        elif kind == "no slice" and pool in self.slices:
            self.scheduler.remove(RESOURCE_SLICES, key_of(self.slices.pop(pool)))
        elif kind == "taint":
            self.tainted.add(pool)
            spec = {"deviceSelector": {"driver": DRIVER, "pool": pool}, "taint": {"key": "broken", "effect": "NoSchedule"}}
            self.scheduler.add(DEVICE_TAINT_RULES, [{"metadata": {"name": pool}, "spec": spec}])
        elif kind == "no taint" and self.tainted:
            self.tainted.remove(pool := min(self.tainted))
            self.scheduler.remove(DEVICE_TAINT_RULES, Key("", pool))

    def template(self):
        """Return the wishes of each pod of a template."""
        draw = self.draw
        return draw.several(lambda: draw.several(lambda: (draw.randint(1, 2), draw.choice(("", "a", "b"))))) if draw.random() < 0.6 else []

    def equip(self, pod, wishes):
        """Give a new pod its claim."""
        self.wishes[key_of(pod)] = wishes
        if wishes:
            requests = [[asking(count, called and model(called)) for count, called in each] for each in wishes]
            made = claim(name(pod), *(each if len(each) > 1 else each[0] for each in requests))
            self.claims[key_of(pod)] = made = made | {"metadata": pod["metadata"] | {"resourceVersion": "1"}}
            self.scheduler.add(RESOURCE_CLAIMS, [made])
            pod["spec"]["resourceClaims"] = uses(name(pod))

    def assumed(self, pod, node, decision):
        """Any free devices will do that satisfy the first alternatives that can be satisfied."""
        if wishes := self.wishes[key_of(pod)]:
            _, allocation = dict(decision.states)[self.plugin]._reservation.claims[key_of(pod)]
            results, free = allocation["devices"]["results"], self._free(node)
            for number, (each, choice) in enumerate(zip(wishes, self._choice(pod, node), strict=True)):
                request, (count, called) = f"r{number}/s{choice}" if len(each) > 1 else f"r{number}", each[choice]
                models = [free.pop((result["pool"], result["device"])) for result in results if result["request"] == request]
                assert len(models) == count and (not called or set(models) == {called})
            self.allocations[key_of(pod)] = allocation
            self.seen["allocations"] += 1

    def bound(self, pod):
        """The API shows the allocation."""
        if (key := key_of(pod)) in self.allocations:
            stored = self.claims[key] | {"status": {"allocation": self.allocations[key]}}
            self.scheduler.add(RESOURCE_CLAIMS, [stored | {"metadata": stored["metadata"] | {"resourceVersion": "2"}}])

    def removed(self, pod):
        self.allocations.pop(key_of(pod), None)
        self.scheduler.remove(RESOURCE_CLAIMS, key_of(pod))

    def _free(self, node):
        """Return the models of the free devices, by pool and name."""
        taken = {(each["pool"], each["device"]) for allocation in self.allocations.values() for each in allocation["devices"]["results"]}
        near = [
            pool
            for pool, each in self.slices.items()
            if pool not in self.tainted and (pool == name(node) or matches_node_selector(each["spec"].get("nodeSelector", {}), node))
        ]
        models = {(pool, d["name"]): d["attributes"]["model"]["string"] for pool in near for d in self.slices[pool]["spec"]["devices"]}
        return {key: called for key, called in models.items() if key not in taken}

    def _choice(self, pod, node):
        """Return the alternative of each request; None if there are too few devices."""
        wishes = self.wishes[key_of(pod)]
        return next(choices(wishes, self._free(node) if wishes else {}), None)

    def fits(self, pod, node, _placed):
        return self._choice(pod, node) is not None

    def scores(self, pod, feasible):
        wishes = self.wishes[key_of(pod)]
        chosen = [zip(wishes, self._choice(pod, node), strict=True) for node in feasible]
        return normalised([sum(MOST_ALTERNATIVES - at for each, at in choice if len(each) > 1) for choice in chosen])
