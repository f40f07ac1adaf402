"""podAffinity and podAntiAffinity: against a dumb reading of the rules, and the cases that are easily got wrong."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base import patience
from moorings_core.client.resources import NAMESPACES
from moorings_core.kubernetes.scheduler.placement.inter_pod_affinity import (
    AFFINITY_MISMATCH,
    ANTI_AFFINITY_MISMATCH,
    EXISTING_ANTI_AFFINITY_MISMATCH,
)
from moorings_core.ports.objects import Key
from tests.support.examples import examples

from .objects import World, node, pod
from .test_preemption_executor import scheduling, until

ZONE, HOST = "zone", "kubernetes.io/hostname"
HARD, SOFT = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"


def term(key=ZONE, app="web", **more):
    return {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}, **more}


def wishing(name="p", *, near=(), far=(), like=(), dislike=(), app="web", **more):
    """A pod of an app; near, far: terms that must hold; like, dislike: (weight, term)."""
    preferred = [[{"weight": w, "podAffinityTerm": t} for w, t in each] for each in (like, dislike)]
    affinity = {"podAffinity": {HARD: list(near), SOFT: preferred[0]}, "podAntiAffinity": {HARD: list(far), SOFT: preferred[1]}}
    return pod(name, labels={"app": app}, affinity=affinity, **more)


def zones(*names, **more):
    return [node(f"n{i}", labels={"zone": z} if z else {}, **more) for i, z in enumerate(names)]


def test_anti_affinity_allows_one_pod_per_host():
    world = World(*zones("a", "a", "b"))
    assert {world.add_pod(wishing(f"p{i}", far=[term(HOST)])) for i in range(3)} == {"n0", "n1", "n2"}
    assert world.decide(wishing("p3", far=[term(HOST)])).reasons == {ANTI_AFFINITY_MISMATCH: 3}


def test_existing_pods_anti_affinity_rejects_new_pods():
    world = World(*zones("a", "a", "b", ""))
    world.put(wishing("hermit", far=[term(app="db")]), "n0")
    decision = world.decide(pod("x", labels={"app": "db"}, nodeSelector={"zone": "a"}))
    assert decision.reasons[EXISTING_ANTI_AFFINITY_MISMATCH] == 2
    assert world.add_pod(pod("x", labels={"app": "db"})) in ("n2", "n3")
    assert world.add_pod(pod("y", labels={"app": "other"}, nodeSelector={"zone": "a"}))


def test_the_first_pod_of_a_self_selecting_affinity_needs_only_the_topology_label():
    assert World(*zones("")).decide(wishing(near=[term()])).reasons == {AFFINITY_MISMATCH: 1}
    world = World(*zones("", "b", "c"))
    first = world.add_pod(wishing("first", near=[term()]))
    assert first in ("n1", "n2")
    assert world.add_pod(wishing("second", near=[term()])) == first
    assert world.decide(wishing("stranger", near=[term(app="db")])).reasons == {AFFINITY_MISMATCH: 3}


def test_affinity_requires_one_pod_to_match_all_terms():
    world = World(*zones("a", "b"))
    world.put(pod("half", labels={"app": "web"}), "n0")
    world.put(pod("whole", labels={"app": "web", "tier": "front"}), "n1")
    front = {"topologyKey": ZONE, "labelSelector": {"matchLabels": {"tier": "front"}}}
    assert world.add_pod(wishing(near=[term(), front])) == "n1"


@pytest.mark.parametrize(
    ("more", "fits"),
    [
        ({}, True),
        ({"namespaces": ["other"]}, False),
        ({"namespaceSelector": {}}, False),
        ({"namespaceSelector": {"matchLabels": {"team": "red"}}}, False),
        ({"namespaceSelector": {"matchLabels": {"team": "blue"}}}, True),
        ({"namespaceSelector": {"matchLabels": {"team": "blue"}}, "namespaces": ["other"]}, False),
    ],
)
def test_an_affinity_term_selects_its_own_or_the_named_namespaces(more, fits):
    world = World(*zones("a"))
    world.columns.affinity_index.labels_of = {"other": {"team": "red"}, "d": {"team": "blue"}}.__getitem__
    world.put(pod("there", labels={"app": "web"}, namespace="other"), "n0")
    assert bool(world.decide(wishing(far=[term(**more)])).node) is fits


def test_preferred_affinity_outweighs_small_resource_differences():
    world = World(*zones("a", "b", "c"))
    world.put(pod("web", labels={"app": "web"}, cpu="1"), "n0")
    world.put(pod("db", labels={"app": "db"}, cpu="1"), "n1")
    assert world.decide(wishing(like=[(100, term(app="db"))])).node == "n1"
    assert world.decide(wishing(dislike=[(1, term(app="db")), (1, term())])).node == "n2"
    world.put(wishing("fan", app="fan", like=[(50, term(app="star"))], cpu="1"), "n0")
    assert world.decide(pod("star", labels={"app": "star"})).node == "n0", "what is wished for by those that are there counts too"


def test_preemption_evicts_pods_with_anti_affinity_and_keeps_those_needed_for_affinity():
    world = World(*zones("a", cpu="1"))
    world.put(pod("old", labels={"app": "web"}, priority=1), "n0")
    assert [v.key.name for v in world.plan(wishing(far=[term()], priority=9)).victims] == ["old"]
    world = World(*zones("a", cpu="1"))
    world.put(pod("friend", labels={"app": "db"}, cpu="1", priority=1), "n0")
    assert not world.plan(wishing(near=[term(app="db")], cpu="1", priority=9)).victims


APPS = ["web", "db"]
terms = st.builds(term, st.sampled_from([ZONE, HOST]), st.sampled_from(APPS))
pods = st.tuples(st.sampled_from(APPS), st.lists(terms, max_size=2), st.lists(terms, max_size=2))


def is_about(one, other):
    return one["labelSelector"]["matchLabels"]["app"] == other["metadata"]["labels"]["app"]


def fits(wish, there, place, nodes):
    """The rules, read out word by word; there: [(pod, node name)]."""
    labels = {n["metadata"]["name"]: n["metadata"]["labels"] for n in nodes}

    def hard(one, kind):
        return one["spec"]["affinity"][kind][HARD]

    def together(one, where):
        return one["topologyKey"] in labels[place] and labels[place][one["topologyKey"]] == labels[where].get(one["topologyKey"])

    near = hard(wish, "podAffinity")
    company = [(other, where) for other, where in there if all(is_about(t, other) for t in near)]
    found = [(t, where) for t in near for _, where in company if t["topologyKey"] in labels[where]]
    if any(t["topologyKey"] not in labels[place] for t in near):
        return False
    first = not found and all(is_about(t, wish) for t in near)
    if not first and not all(any(together(t, where) for _, where in company) for t in near):
        return False
    crowded = any(is_about(t, other) and together(t, where) for t in hard(wish, "podAntiAffinity") for other, where in there)
    unwanted = any(is_about(t, wish) and together(t, where) for other, where in there for t in hard(other, "podAntiAffinity"))
    return not crowded and not unwanted


@examples(300)
@given(st.lists(st.sampled_from(["a", "b", ""]), min_size=1, max_size=4), st.lists(pods, max_size=8), st.data())
def test_inter_pod_affinity_equals_the_scalar_reference(names, drawn, data):
    nodes, there = zones(*names), []
    world = World(*nodes)
    for index, (app, near, far) in enumerate(drawn):
        wish = wishing(f"p{index}", app=app, near=near, far=far)
        possible = {n["metadata"]["name"] for n in nodes if fits(wish, there, n["metadata"]["name"], nodes)}
        node_ = world.add_pod(wish)
        assert node_ in possible if possible else not node_
        if node_:
            there.append((wish, node_))
        if there and data.draw(st.booleans()):
            gone, _ = there.pop(data.draw(st.integers(0, len(there) - 1)))
            world.columns.remove_pod(Key("d", gone["metadata"]["name"]))


@pytest.mark.slow
async def test_a_pod_with_unmatched_affinity_is_scheduled_when_a_matching_pod_arrives(api):
    async with scheduling(api, "a", "b") as cluster:
        alone = {"podAffinity": {HARD: [term(HOST, "friend")]}}
        await cluster.pod("lonely", affinity=alone, cpu="100m")
        await until(lambda: AFFINITY_MISMATCH in cluster.message("lonely"))
        await cluster.pod("friend", cpu="100m")
        assert await cluster.on_node("lonely") == await cluster.on_node("friend")


@pytest.mark.slow
async def test_a_changed_namespace_label_makes_a_pod_schedulable(api):
    async with scheduling(api, "a") as cluster:
        await cluster.client.patch(NAMESPACES, "d", "", {"metadata": {"labels": {"team": "red"}}})
        far = {"podAntiAffinity": {HARD: [term(HOST, "there", namespaceSelector={"matchLabels": {"team": "red"}})]}}
        await cluster.pod("there", cpu="100m")
        await cluster.on_node("there")
        await cluster.pod("waits", affinity=far, cpu="100m")
        await until(lambda: ANTI_AFFINITY_MISMATCH in cluster.message("waits"))
        await cluster.client.patch(NAMESPACES, "d", "", {"metadata": {"labels": {"team": "blue"}}})
        async with patience.timeout(10):
            assert await cluster.on_node("waits") == "a"
