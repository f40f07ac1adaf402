"""Seeded random questions for the allocator, and its answers in the form of tests/upstream/devices/allocator."""

from __future__ import annotations

from random import Random

from moorings_core.kubernetes.scheduler.dynamic_resources.structured.errors import AllocationError
from moorings_core.kubernetes.scheduler.dynamic_resources.structured.pools import INVALID, Pool, pool_id, views_of
from moorings_core.kubernetes.scheduler.dynamic_resources.structured.requests import requests_of
from moorings_core.kubernetes.scheduler.dynamic_resources.structured.results import allocations
from moorings_core.kubernetes.scheduler.dynamic_resources.structured.search import allocate
from moorings_core.kubernetes.scheduler.dynamic_resources.structured.steps import Steps
from moorings_core.kubernetes.scheduler.dynamic_resources.structured.usage import count_results
from moorings_core.ports.objects import Object

A, B = "a.example.com", "b.example.com"
NODE = {"metadata": {"name": "here", "labels": {"rack": "r1", "zone": "z1"}}}
SELECTORS = {
    f'device.driver == "{A}"': lambda driver, device: driver == A,
    "device.attributes[device.driver].numa == 1": lambda driver, device: attribute(driver, device, f"{driver}/numa") == {"int": 1},
    f'device.attributes["{A}"].?numa.orValue(0) == 0': lambda driver, device: attribute(driver, device, f"{A}/numa") != {"int": 1},
    'has(device.attributes["pci.io"].root)': lambda driver, device: "pci.io/root" in device["attributes"],
    'device.attributes[device.driver].v.isGreaterThan(semver("1.9.0"))': lambda _, device: device["attributes"]["v"]["version"] == "1.10.0",
    '!device.capacity[device.driver].?memory.orValue(quantity("0")).isLessThan(quantity("8Gi"))': (
        lambda _, device: device.get("capacity", {}).get("memory", {}).get("value") == "8Gi"
    ),
    "cel.bind(d, device, !d.allowMultipleAllocations)": lambda _, device: not device.get("allowMultipleAllocations"),
    "device.attributes.exists(domain, domain == 'pci.io')": lambda _, device: "pci.io/root" in device["attributes"],
}
"""Each with what it means, for the reference"""
FAILING = 'device.attributes["pci.io"].root == "p0"'
POLICIES = (
    {"default": "1Gi", "validValues": ["1Gi", "2Gi"]},
    {"default": "1Gi", "validRange": {"min": "1Gi", "step": "1Gi", "max": "3Gi"}},
    {"default": "2Gi", "validRange": {"min": "2Gi"}},
)


def attribute(driver: str, device: Object, name: str) -> Object | None:
    named = {key if "/" in key else f"{driver}/{key}": value for key, value in device["attributes"].items()}
    return named.get(name)


class Cases:
    """orderly: only what the brute-force reference knows: complete, valid pools of the one node, no errors, no request policies."""

    def __init__(self, seed: int, *, orderly: bool = False) -> None:
        self.random, self.orderly = Random(seed), orderly
        self.per_device = self.odd(0.3)

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def odd(self, share: float) -> bool:
        return not self.orderly and self.chance(share)

    def sometimes(self, share: float, **fields: object) -> Object:
        return fields if self.chance(share) else {}

    def case(self) -> Object:
        pools = self.random.sample([(A, "p"), (A, "q"), (B, "p")], self.random.randint(1, 2 if self.orderly else 3))
        slices = [each for driver, pool in pools for each in self.pool(driver, pool)]
        self.random.shuffle(slices)
        classes = [{"metadata": {"name": name}, "spec": {**self.selectors(0.2), **self.config([])}} for name in ("c0", "c1")]
        claims = [self.claim(index) for index in range(self.random.randint(1, 2))]
        return {"node": NODE, "classes": classes, "slices": slices, "allocated": self.allocated(slices), "claims": claims}

    def place(self) -> Object:
        key, value = self.random.choice([("rack", "r1"), ("zone", "z1"), ("rack", "r2")])
        selector = {"nodeSelectorTerms": [{"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}]}
        others = [{"nodeName": "there"}, {"allNodes": True}, {"nodeSelector": selector}, {"nodeSelector": selector}]
        return self.random.choice(others) if self.odd(0.6) else {"nodeName": "here"}

    def pool(self, driver: str, name: str) -> list[Object]:
        counted = self.chance(0.35)
        specs = [self.slice(index, counted) for index in range(1 if self.orderly else self.random.randint(1, 2))]
        if counted and not self.odd(0.05):
            counters = {"cores": {"value": str(self.random.randint(2, 6))}}
            specs.append({**self.place(), "sharedCounters": [{"name": "chip", "counters": counters}]})
        count = len(specs) + self.odd(0.05)
        pooled = [{**spec, "pool": {"name": name, "generation": 2, "resourceSliceCount": count}} for spec in specs]
        if self.odd(0.15):
            pooled.append(
                {**self.slice(0, False), "pool": {"name": name, "generation": self.random.choice([1, 3]), "resourceSliceCount": 1}}
            )
        return [{"metadata": {"name": f"{driver}-{name}-{i}"}, "spec": {"driver": driver, **spec}} for i, spec in enumerate(pooled)]

    def slice(self, index: int, counted: bool) -> Object:
        prefix = 0 if self.odd(0.05) else index
        devices = [self.device(f"d{prefix}-{i}", counted) for i in range(self.random.randint(2, 4 if self.orderly else 6))]
        if self.per_device and self.chance(0.5):
            return {"perDeviceNodeSelection": True, "devices": [{**device, **self.place()} for device in devices]}
        return {**self.place(), "devices": devices}

    def device(self, name: str, counted: bool) -> Object:
        pick, shared = self.random.choice, self.chance(0.25)
        attributes = {"numa": {"int": pick([0, 1])}, "v": {"version": pick(["1.2.0", "1.10.0"])}}
        attributes |= {"pci.io/root": pick([{"string": "p0"}, {"string": "p1"}, {"int": 1}, {"bool": True}])} if self.chance(0.85) else {}
        memory = {"value": pick(["4Gi", "8Gi"]), **({"requestPolicy": pick(POLICIES)} if shared and self.odd(0.6) else {})}
        consumes = [{"counterSet": "chip", "counters": {"cores": {"value": pick("123")}}}]
        return {
            "name": name,
            "attributes": attributes,
            **self.sometimes(0.8, capacity={"memory": memory}),
            **self.sometimes(shared, allowMultipleAllocations=True),
            **self.sometimes(0.8 * counted, consumesCounters=consumes),
            **self.sometimes(0.15, taints=[{"key": "bad", "value": pick("xy"), "effect": pick(["NoSchedule", "NoExecute", "None"])}]),
            **self.sometimes(self.odd(0.05), bindingConditions=["Ready"], bindingFailureConditions=["Failed"]),
            **self.sometimes(0.05, bindsToNode=True),
        }

    def allocated(self, slices: list[Object]) -> list[Object]:
        found = []
        for spec, device in ((each["spec"], device) for each in slices for device in each["spec"].get("devices", ())):
            result = {"request": "r", "driver": spec["driver"], "pool": spec["pool"]["name"], "device": device["name"]}
            if device.get("allowMultipleAllocations"):
                result |= {"shareID": f"s{len(found)}", **self.sometimes("capacity" in device, consumedCapacity={"memory": "2Gi"})}
            found += [{**result, **self.sometimes(0.2, adminAccess=True)}] if self.chance(0.2) else []
        return found

    def selectors(self, share: float) -> Object:
        # upstream also evaluates selectors on devices that the node can't reach, and fails on those
        expression = FAILING if not self.per_device and self.odd(0.1) else self.random.choice(list(SELECTORS))
        return self.sometimes(share, selectors=[{"cel": {"expression": expression}}])

    def config(self, names: list[str]) -> Object:
        entries = [{"opaque": {"driver": A, "parameters": {"n": i}}, **self.some_of(names)} for i in range(2)]
        return self.sometimes(0.4, config=entries)

    def some_of(self, names: list[str]) -> Object:
        return self.sometimes(0.6, requests=self.random.sample(names, self.random.randint(1, min(2, len(names))))) if names else {}

    def alternative(self) -> Object:
        pick = self.random.choice
        count = 33 if self.odd(0.02) else pick([1, 1, 1, 2] if self.orderly else [1, 1, 1, 2, 3])
        tolerations = [
            {"operator": "Exists"},
            {"key": "bad", "operator": "Equal", "value": "x"},
            {"operator": "Exists", "effect": "NoExecute"},
        ]
        return {
            "deviceClassName": pick(["c0", "c1"]),
            **({"allocationMode": "All"} if self.odd(0.1) else {"allocationMode": "ExactCount", "count": count}),
            **self.selectors(0.3),
            **self.sometimes(0.3, tolerations=[pick(tolerations)]),
            **self.sometimes(0.4, capacity={"requests": {"memory": pick(["512Mi", "1500Mi", "2Gi", "5Gi"])}}),
        }

    def request(self, name: str) -> Object:
        if self.chance(0.3):
            return {"name": name, "firstAvailable": [{"name": f"s{i}", **self.alternative()} for i in range(2)]}
        return {"name": name, "exactly": {**self.alternative(), **self.sometimes(self.odd(0.1), adminAccess=True)}}

    def claim(self, index: int) -> Object:
        requests = [self.request(f"r{i}") for i in range(self.random.randint(1, 2))]
        names = [each["name"] for each in requests] + [f"{r['name']}/{s['name']}" for r in requests for s in r.get("firstAvailable", ())]
        kind, name = self.random.choice(["matchAttribute", "distinctAttribute"]), self.random.choice([f"{A}/numa", "pci.io/root"])
        devices = {"requests": requests, **self.sometimes(0.4, constraints=[{kind: name, **self.some_of(names)}]), **self.config(names)}
        return {"metadata": {"namespace": "n", "name": f"claim{index}"}, "spec": {"devices": devices}}


def answer(case: Object, steps: int = 10**7) -> Object:
    """Return {"allocations": ...}, {"error": ...}, or {} if the claims don't fit."""
    ids = {pool_id(each) for each in case["slices"]}
    views = views_of(
        (Pool(id, [each for each in case["slices"] if pool_id(each) == id], case.get("rules", ())) for id in ids), case["node"]
    )
    claims, usage = [claim["spec"]["devices"] for claim in case["claims"]], {}
    count_results(usage, case["allocated"], 1)
    try:
        picks = allocate(requests_of(claims, {each["metadata"]["name"]: each for each in case["classes"]}), views, usage, Steps(steps))
    except AllocationError as error:
        return {"error": error.message([f"n/{claim['metadata']['name']}" for claim in case["claims"]])}
    if picks is None:
        return {"error": "invalid resource pools were encountered"} if any(view.problem == INVALID for view in views) else {}
    return {"allocations": allocations(claims, picks, case["node"]["metadata"]["name"])}
