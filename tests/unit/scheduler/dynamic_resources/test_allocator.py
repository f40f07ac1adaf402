"""The pure allocator: against a brute-force reference, and on the cases that the reference does not know."""

from __future__ import annotations

import itertools
from collections import Counter

import pytest

from moorings_core.base.values.quantity import parse
from moorings_core.kubernetes.scheduler.dynamic_resources.structured import search, selectors
from moorings_core.kubernetes.scheduler.dynamic_resources.structured.capacity import consumption
from moorings_core.kubernetes.scheduler.dynamic_resources.structured.errors import SearchTooLong

from .objects import DRIVER, asking, claim, device, device_class, model, on_label, resource_slice
from .random_cases import NODE, SELECTORS, Cases, answer, attribute


class Reference:
    """Lists every assignment in order, and checks each as a whole; it shares no code with the allocator."""

    def __init__(self, case):
        self.case, self.classes = case, {each["metadata"]["name"]: each["spec"] for each in case["classes"]}
        specs = sorted((each["spec"] for each in case["slices"]), key=lambda spec: (spec["driver"], spec["pool"]["name"]))
        self.devices = {(spec["driver"], spec["pool"]["name"], each["name"]): each for spec in specs for each in spec.get("devices", ())}
        self.cores = {(s["driver"], s["pool"]["name"]): c["counters"]["cores"]["value"] for s in specs for c in s.get("sharedCounters", ())}
        taken = [each for each in case["allocated"] if not each.get("adminAccess")]
        self.taken = [
            ((each["driver"], each["pool"], each["device"]), each.get("consumedCapacity", {}).get("memory", "0")) for each in taken
        ]

    def first(self):
        requests = [(index, each) for index, one in enumerate(self.case["claims"]) for each in one["spec"]["devices"]["requests"]]
        every = (list(itertools.chain(*ways)) for ways in itertools.product(*(list(self.ways(*each)) for each in requests)))
        return next(([(index, name, *id) for index, name, _, id in picks] for picks in every if self.is_valid(picks)), None)

    def ways(self, index, request):
        for asked in request.get("firstAvailable") or [request["exactly"]]:
            name = "/".join(filter(None, (request["name"], asked.get("name"))))
            suitable = [id for id in self.devices if self.suits(asked, id)]
            yield from ([(index, name, asked, id) for id in ids] for ids in itertools.combinations(suitable, asked["count"]))

    def suits(self, asked, id):
        given = self.devices[id]
        expressions = [
            each["cel"]["expression"] for owner in (self.classes[asked["deviceClassName"]], asked) for each in owner.get("selectors", ())
        ]
        taints = [each for each in given.get("taints", ()) if each["effect"] != "None"]
        tolerated = all(any(all(t.get(f, v) == v for f, v in taint.items()) for t in asked.get("tolerations", ())) for taint in taints)
        return tolerated and all(SELECTORS[each](id[0], given) for each in expressions) and ("capacity" not in asked or "capacity" in given)

    def memory(self, id):
        return self.devices[id].get("capacity", {}).get("memory", {}).get("value", "0")

    def is_valid(self, picks):
        new = [(id, asked["capacity"]["requests"]["memory"] if "capacity" in asked else self.memory(id)) for _, _, asked, id in picks]
        users, before = Counter(id for id, _ in self.taken + new), {id for id, _ in self.taken}
        for id, _ in new:
            if users[id] > 1 and not self.devices[id].get("allowMultipleAllocations"):
                return False
            if sum(parse(amount) for other, amount in self.taken + new if other == id) > parse(self.memory(id)):
                return False
            if self.cores_of(id) and id not in before and sum(self.cores_of(o) for o in users if o[:2] == id[:2]) > int(self.cores[id[:2]]):
                return False
        constraints = [(i, each) for i, one in enumerate(self.case["claims"]) for each in one["spec"]["devices"].get("constraints", ())]
        return all(self.holds(each, [(name, id) for index, name, _, id in picks if index == i]) for i, each in constraints)

    def cores_of(self, id):
        return sum(int(each["counters"]["cores"]["value"]) for each in self.devices[id].get("consumesCounters", ()))

    def holds(self, constraint, picks):
        names, key = constraint.get("requests"), constraint.get("matchAttribute") or constraint["distinctAttribute"]
        values = [
            repr(attribute(id[0], self.devices[id], key)) for name, id in picks if not names or {name, name.split("/")[0]} & set(names)
        ]
        return "None" not in values and len(set(values)) == (min(1, len(values)) if "matchAttribute" in constraint else len(values))


@pytest.mark.slow
@pytest.mark.parametrize("picks_before_counting", [1, 10**9])
def test_the_first_valid_assignment_is_found(monkeypatch, picks_before_counting):
    monkeypatch.setattr(search, "PICKS_BEFORE_COUNTING", picks_before_counting)
    fitting = 0
    for seed in range(250):
        case = Cases(seed, orderly=True).case()
        found = answer(case).get("allocations")
        ours = found and [
            (i, r["request"], r["driver"], r["pool"], r["device"]) for i, a in enumerate(found) for r in a["devices"]["results"]
        ]
        assert ours == Reference(case).first(), f"seed {seed}"
        fitting += bool(found)
    assert 50 < fitting < 200


def ask(slices, *claims, steps=10**6, classes=None, **more):
    return answer(
        {"node": NODE, "classes": classes or [device_class()], "slices": slices, "allocated": [], "claims": claims, **more}, steps
    )


def names(found):
    return [result["device"] for each in found.get("allocations", ()) for result in each["devices"]["results"]]


def with_pool(given, name, **pool):
    return {"metadata": {"name": name}, "spec": {**given["spec"], "pool": {**given["spec"]["pool"], **pool}}}


def test_only_the_newest_generation_counts_and_only_when_complete():
    old, new = resource_slice("here", [device("old")]), resource_slice("here", [device("new")])
    everything = claim("c", {"deviceClassName": "gpu", "allocationMode": "All"})
    assert names(ask([old, with_pool(new, "n", generation=2)], everything)) == ["new"]
    half = [old, with_pool(new, "n", generation=2, resourceSliceCount=2)]
    assert ask(half, claim("c")) == {}
    assert ask(half, everything)["error"].endswith(f"asks for all devices, but resource pool {DRIVER}/here is currently being updated")


def test_a_pool_with_a_name_twice_is_invalid():
    twice = [with_pool(resource_slice("here"), name, resourceSliceCount=2) for name in "ab"]
    assert ask(twice, claim("c")) == {"error": "invalid resource pools were encountered"}


def test_admin_access_gets_a_device_in_use():
    used = [{"driver": DRIVER, "pool": "here", "device": "d0"}]
    assert ask([resource_slice("here")], claim("c"), allocated=used) == {}
    assert names(ask([resource_slice("here")], claim("c", asking(adminAccess=True)), allocated=used)) == ["d0"]


@pytest.mark.parametrize(
    ("selector", "left"), [({"device": "d0"}, ["d1"]), ({"pool": "other"}, ["d0"]), ({"driver": DRIVER}, []), ({}, []), (None, ["d0"])]
)
def test_taint_rules(selector, left):
    rules = [{"deviceSelector": selector, "taint": {"key": "k", "effect": "NoSchedule"}}]
    assert names(ask([resource_slice("here", 2)], claim("c"), rules=rules)) == left


def test_the_result_has_configuration_and_the_nodes_that_reach_the_devices():
    opaque = {"opaque": {"driver": DRIVER, "parameters": {}}}
    config = [{**opaque, "requests": [name]} for name in ("r0/s0", "r0/s1")]
    asked = claim("c", [asking(expression=model("b")), asking()], asking(), config=config)
    found = ask([resource_slice("net", 2, nodeSelector=on_label("rack", "r1"))], asked, classes=[device_class(config=[opaque])])
    assert found["allocations"][0]["nodeSelector"] == on_label("rack", "r1")
    assert found["allocations"][0]["devices"]["config"] == [{**opaque, "source": "FromClass"}, {**config[1], "source": "FromClaim"}]


@pytest.mark.parametrize(
    ("policy", "asked", "taken"),
    [
        ({"default": "1", "validRange": {"min": "1", "step": "250m", "max": "2"}}, "1100m", "1250m"),
        ({"default": "1", "validRange": {"min": "1", "step": "250m", "max": "2"}}, "2001m", None),
        ({"default": "2", "validRange": {"min": "1"}}, "1m", "1"),
        ({"default": "2", "validValues": ["2", "4"]}, "3", "4"),
        ({"default": "2", "validValues": ["2", "4"]}, "5", None),
        ({"default": "2", "validValues": ["2", "4"]}, None, "2"),
        ({}, None, "8"),
        ({}, "-1", None),
    ],
)
def test_a_request_is_rounded_up_by_the_policy(policy, asked, taken):
    assert consumption({"x": asked} if asked else {}, {"x": {"value": "8", "requestPolicy": policy}}) == (taken and {"x": taken})


@pytest.mark.parametrize(
    ("expression", "error"),
    [
        ('device.attributes["other.io"].x == 1', "no such key: x. consider using CEL optional chaining"),
        (f'device.attributes["{DRIVER}"].model', "CEL result of type string could not be converted to bool"),
        pytest.param("lists.range(900).all(a, lists.range(900).all(b, a + b >= 0))", "actual cost limit exceeded", marks=pytest.mark.slow),
    ],
)
def test_a_selector_that_fails_names_claim_and_device(expression, error):
    message = ask([resource_slice("here")], claim("c", asking(expression=expression)))["error"]
    assert message.startswith(f"claim n/c: selector #0 on device {DRIVER}/here/d0: CEL runtime error: ")
    assert error in message


@pytest.mark.parametrize(
    ("expression", "evaluations"),
    [
        ('D.model == "a" && D.?model.hasValue() && D["model"] != "once"', 1),
        ('D.serial != "x"', 3),
        ('D["ser" + "ial"] != "x"', 3),
        ("D.size () == 2", 3),
        ("cel.bind(d, device, d.attributes[d.driver].size() == 2)", 3),
    ],
)
def test_a_selector_is_evaluated_once_for_devices_that_look_the_same_to_it(monkeypatch, expression, evaluations):
    seen, evaluate = [], selectors._evaluate
    monkeypatch.setattr(selectors, "_evaluate", lambda *given: seen.append(given) or evaluate(*given))
    devices = [{"name": f"d{i}", "attributes": {"model": {"string": "a"}, "serial": {"string": str(i)}}} for i in range(3)]
    asked = claim("c", asking(3, expression.replace("D", f'device.attributes["{DRIVER}"]')))
    assert len(names(ask([resource_slice("here", devices)], asked, classes=[device_class(expression="")]))) == 3
    assert len(seen) == evaluations


def test_a_claim_has_at_most_32_devices():
    slices = [resource_slice("here", 40)]
    assert "request r1: adding 3 devices exceeds the claim limit of 32, with 30" in ask(slices, claim("c", asking(30), asking(3)))["error"]
    assert len(names(ask(slices, claim("c", [asking(30), asking(2)], asking(3)), steps=10_000))) == 5


def test_too_few_devices_need_no_search_through_their_combinations():
    assert ask([resource_slice("here", 31)], claim("c", asking(16), asking(16)), steps=10_000) == {}
    halves = [device(f"d{i}", "ab"[i % 2]) for i in range(60)]
    assert (
        ask([resource_slice("here", halves)], claim("c", asking(31), constraints=[{"matchAttribute": f"{DRIVER}/model"}]), steps=10_000)
        == {}
    )


def test_a_search_ends_with_its_steps():
    halves = [device(f"d{i}", "ab"[i % 2]) for i in range(60)]
    hard = claim("c", asking(16), asking(16), constraints=[{"matchAttribute": f"{DRIVER}/model"}])
    with pytest.raises(SearchTooLong):
        assert ask([resource_slice("here", halves)], hard, steps=10_000)


def test_a_pod_may_have_more_requests_than_python_has_frames():
    shared = resource_slice("here", [device("d0", allowMultipleAllocations=True)])
    assert len(names(ask([shared], *(claim(f"c{i}", *[asking()] * 32) for i in range(40))))) == 1280
