"""Decisions in the offline scheduler: cached answers against fresh ones, scores, extended resources, and the work for a pod."""

from __future__ import annotations

from random import Random

import pytest

from moorings_core.client.resources import DEVICE_CLASSES, DEVICE_TAINT_RULES, NODES, RESOURCE_CLAIMS, RESOURCE_SLICES
from moorings_core.kubernetes.scheduler.dynamic_resources import catalog
from moorings_core.kubernetes.scheduler.dynamic_resources.extended_claim import extended_claim
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.ports.objects import Key, key_of
from tests.unit.scheduler.objects import node, pod
from tests.unit.scheduler.steps import steps

from .objects import DRIVER, asking, claim, device, device_class, model, on_label, pod_of, resource_slice
from .random_cases import answer

GPU, NIC = "example.com/gpu", "nic.example.com"
CLASSES = [device_class(extendedResourceName=GPU), device_class("nic", f'device.driver == "{NIC}"')]


def cluster(nodes, slices):
    scheduler = OfflineScheduler()
    scheduler.add(DEVICE_CLASSES, CLASSES)
    scheduler.add(NODES, [node(each) if isinstance(each, str) else each for each in nodes])
    scheduler.add(RESOURCE_SLICES, slices)
    return scheduler


def place(scheduler, given, *claims):
    """Return the node, or the message."""
    scheduler.add(RESOURCE_CLAIMS, claims)
    decision = scheduler.schedule(given)
    if decision.result.node:
        scheduler.assume(decision)
    return decision.result.node or decision.message()


def place_own(scheduler, name, *asked):
    return place(scheduler, pod_of(name), claim(name, *asked))


def test_devices_are_given_once_and_again_when_their_pod_is_gone():
    scheduler = cluster("abc", [resource_slice("a"), resource_slice("b")])
    first, second = place_own(scheduler, "p"), place_own(scheduler, "q")
    assert {first, second} == {"a", "b"}
    assert place_own(scheduler, "r").startswith("0/3 nodes are available: 3 cannot allocate all claims.")
    scheduler.remove_pod(Key("d", "p"))
    assert place_own(scheduler, "r") == first


def test_pods_follow_the_claim_that_they_share():
    scheduler = cluster("abc", [resource_slice(name) for name in "abc"])
    where = place(scheduler, pod_of("p", "shared"), claim("shared"))
    assert place(scheduler, pod_of("q", "shared", cpu="4")) == where
    assert "1 Insufficient cpu, 2 resourceclaim not available on the node." in place(scheduler, pod_of("r", "shared", cpu="1"))


def test_the_node_with_the_earlier_alternative_wins():
    scheduler = cluster("abc", [resource_slice(name, [device("d", name)]) for name in "abc"])
    preferences = [asking(expression=model(name)) for name in "cab"]
    assert [place_own(scheduler, f"p{i}", preferences) for i in range(3)] == ["c", "a", "b"]


@pytest.mark.parametrize(
    ("given", "message"),
    [
        (claim("other"), 'could not find ResourceClaim "d/p"'),
        (claim("p", [asking(), asking(of="tpu")]), "request r0/s1: device class tpu does not exist"),
        (
            claim("p", asking(expression="device.attributes[device.driver].x")),
            f"claim d/p: selector #0 on device {DRIVER}/a/d0: CEL runtime",
        ),
        ({"metadata": {"name": "p", "namespace": "d", "deletionTimestamp": "x"}}, 'resourceclaim "p" is being deleted'),
        ({**claim("p"), "status": {"allocation": {}, "reservedFor": [{"uid": str(i)} for i in range(256)]}}, "resourceclaim in use"),
    ],
)
def test_claims_that_no_node_can_serve(given, message):
    assert place(cluster("a", [resource_slice("a")]), pod_of("p"), given).startswith(f"0/1 nodes are available: {message}")


def test_a_claim_from_a_template_must_belong_to_the_pod():
    given = pod(resourceClaims=[{"name": "c", "resourceClaimTemplateName": "t"}])
    given["status"] = {"resourceClaimStatuses": [{"name": "c", "resourceClaimName": "made"}]}
    assert "ResourceClaim d/made was not created for Pod d/p" in place(cluster("a", [resource_slice("a")]), given, claim("made"))


def container(name, count, resource=GPU, **fields):
    return {"name": name, "image": "i", "resources": {"requests": {resource: str(count)}, "limits": {resource: str(count)}}, **fields}


def test_an_extended_resource_comes_from_the_node_if_it_has_some_else_from_devices():
    plugin_node = node("plugin")
    plugin_node["status"]["allocatable"][GPU] = "1"
    scheduler = cluster([plugin_node, "a", "none"], [resource_slice("a", 1), resource_slice("plugin", 4)])
    placed = [place(scheduler, pod(f"p{i}", containers=[container("c", 1)])) for i in range(3)]
    assert sorted(placed[:2]) == ["a", "plugin"]
    assert f"1 Insufficient {GPU}, 2 cannot allocate all claims." in placed[2]
    assert place(scheduler, pod("q", containers=[container("c", 4, "deviceclass.resource.kubernetes.io/gpu")])) == "plugin"
    scheduler.remove(DEVICE_CLASSES, Key("", "gpu"))
    assert f"3 Insufficient {GPU}." in place(scheduler, pod("r", containers=[container("c", 1)]))


def test_init_containers_borrow_the_devices_of_later_containers():
    init = [container("sidecar", 1, restartPolicy="Always"), container("small", 3), container("large", 5), container("tiny", 1)]
    made = extended_claim({"initContainers": init, "containers": [container("main", 2)]}, {GPU: "gpu"})
    counts = {each["name"]: each["exactly"]["count"] for each in made.devices["requests"]}
    assert counts == {"container-0-request-0": 1, "container-2-request-0": 3, "container-4-request-0": 2}
    used = [f"{each['containerName']} {each['requestName'].split('-')[1]}" for each in made.mappings]
    assert used == ["sidecar 0", "main 4", "small 4", "small 2", "large 4", "large 2", "tiny 4"]


class Trace:
    """Random changes of nodes, slices, rules and allocations; `expected` asks the allocator about every node, without any cache."""

    SHAPES = (
        [asking()],
        [asking(of="nic")],
        [asking(), asking(of="nic")],
        [[asking(2, of="nic"), asking(expression=model("b")), asking()]],
    )

    def __init__(self, seed):
        self.random, self.scheduler = Random(seed), cluster([], [])
        self.objects = {resource: {} for resource in (NODES, RESOURCE_SLICES, DEVICE_TAINT_RULES, RESOURCE_CLAIMS)}

    def put(self, resource, given):
        self.objects[resource][key_of(given)] = given
        self.scheduler.add(resource, [given])

    def change(self):
        pick = self.random.choice
        name, rack, kind = f"n{self.random.randrange(20)}", pick("xy"), self.random.random()
        devices = [device(f"d{i}", pick("ab")) for i in range(self.random.randint(1, 3))]
        if kind < 0.35:
            self.put(NODES, node(name, labels={"rack": rack}))
        elif kind < 0.55:
            self.put(RESOURCE_SLICES, resource_slice(name, devices))
        elif kind < 0.65:
            where = pick([{"nodeSelector": on_label("rack", rack)}, {"allNodes": True}, {"nodeName": name}])
            self.put(RESOURCE_SLICES, resource_slice(rack, devices, driver=NIC, **where))
        elif kind < 0.68:
            selector = pick([{"device": "d0"}, {"driver": DRIVER, "pool": name}, {"driver": NIC, "pool": rack}])
            self.put(
                DEVICE_TAINT_RULES, {"metadata": {"name": rack}, "spec": {"deviceSelector": selector, "taint": {"effect": "NoSchedule"}}}
            )
        elif self.objects[resource := pick([*self.objects, *[RESOURCE_CLAIMS] * 4])]:
            del self.objects[resource][key := pick(list(self.objects[resource]))]
            self.scheduler.remove(resource, key)

    def expected(self, asked):
        slices, rules = list(self.objects[RESOURCE_SLICES].values()), [each["spec"] for each in self.objects[DEVICE_TAINT_RULES].values()]
        taken = [r for each in self.objects[RESOURCE_CLAIMS].values() for r in each["status"]["allocation"]["devices"]["results"]]
        case = {"classes": CLASSES, "slices": slices, "rules": rules, "allocated": taken, "claims": [asked]}
        found = {
            key.name: each[0] for key, one in self.objects[NODES].items() if (each := answer({**case, "node": one}).get("allocations"))
        }
        ranks = {name: each["devices"]["results"][0]["request"] for name, each in found.items()}
        return {name: each for name, each in found.items() if ranks[name] == min(ranks.values())}


@pytest.mark.slow
@pytest.mark.parametrize("max_noted_nodes", [1, 16])
def test_cached_answers_lead_to_a_node_that_fresh_ones_find_best(monkeypatch, max_noted_nodes):
    monkeypatch.setattr(catalog, "MAX_NOTED_NODES", max_noted_nodes)
    trace, placed = Trace(max_noted_nodes), 0
    for step in range(400):
        trace.change()
        asked = claim(f"p{step}", *trace.random.choice(Trace.SHAPES))
        trace.scheduler.add(RESOURCE_CLAIMS, [asked])
        chosen, expected = trace.scheduler.schedule(pod_of(f"p{step}")).result.node, trace.expected(asked)
        assert chosen in (expected or [""]), f"step {step}"
        if chosen and trace.random.random() < 0.7:
            trace.put(RESOURCE_CLAIMS, {**asked, "status": {"allocation": expected[chosen]}})
            placed += 1
    assert 40 < placed < 300


@pytest.mark.slow
@pytest.mark.parametrize("asked", [[asking()], [asking(of="nic")], [asking(), asking(of="nic")]], ids=["local", "network", "both"])
def test_the_work_for_a_pod_does_not_grow_with_the_nodes(asked):
    def work(count):
        names = [f"n{i}" for i in range(count)]
        scheduler = cluster(names, [*(resource_slice(name, 4) for name in names), resource_slice("net", 20, driver=NIC, allNodes=True)])
        assert {place_own(scheduler, f"warm{i}", *asked) for i in range(2)} <= set(names)
        return steps(lambda: [place_own(scheduler, f"p{i}", *asked) for i in range(5)])

    assert work(500) < 1.2 * work(50)
