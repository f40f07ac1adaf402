"""Counts that are kept as objects come and go equal a full count."""

from __future__ import annotations

import random
from collections import Counter
from datetime import timedelta

import pytest

from moorings_core.base.scheme.label_index import ByLabel, BySelector
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.client.resources import PODS, REPLICA_SETS
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.controller_ref import by_controller, selector_of
from moorings_core.kubernetes.controllers.framework import Cache, View
from moorings_core.kubernetes.controllers.framework.offload import Locks
from moorings_core.kubernetes.controllers.node_heartbeats import Heartbeats
from moorings_core.kubernetes.controllers.replica_counts import DeletionOrder, ReplicaCounts
from moorings_core.ports.objects import is_deleting, key_of

from .simulator import START, stamp

SEEDS = range(5)


def some_labels(rng):
    return {key: rng.choice("xy") for key in "abc" if rng.random() < 0.8}


def some_selector(rng):
    expressions = [{"key": rng.choice("abc"), "operator": rng.choice(["In", "NotIn"]), "values": rng.choice([["x"], ["x", "y"]])}]
    return {"matchLabels": dict(list(some_labels(rng).items())[: rng.randrange(3)]), "matchExpressions": expressions[: rng.randrange(2)]}


def some_pod(rng):
    metadata = {"labels": some_labels(rng), "ownerReferences": [{"uid": rng.choice("oooo-"), "controller": True}]}
    metadata |= {"deletionTimestamp": stamp(START)} if rng.random() < 0.1 else {}
    metadata |= {"annotations": {pods.DELETION_COST: str(rng.randrange(3))}}
    since = rng.choice([None, stamp(START - timedelta(seconds=rng.randrange(-2, 20)))])
    ready = {"type": "Ready", "status": rng.choice(["True", "True", "False"]), "lastTransitionTime": since}
    status = {"phase": rng.choice(["Pending", "Running", "Running", "Failed"]), "conditions": [ready]}
    return {"metadata": metadata, "spec": {"nodeName": rng.choice(["", "n1", "n2", "n3"])}, "status": status}


def changes(rng, resource, make):
    """Yield a view after each random change of a cache."""
    cache = Cache(resource, lambda: 0)
    cache.add_index("controller", by_controller)
    for version in range(1, 150):
        name = f"p{rng.randrange(25)}"
        new = make(rng)
        new["metadata"] |= {"name": name, "namespace": "d", "uid": name, "resourceVersion": str(version)}
        cache.observe(cache.get(name, "d"), new if rng.random() < 0.8 else None)
        with Locks() as locks:
            yield View({resource: cache}, on_loop=True, locks=locks)


@pytest.mark.parametrize("seed", SEEDS)
def test_replica_counts(seed):
    rng = random.Random(seed)
    selector, labels, min_ready = from_label_selector(some_selector(rng)), some_labels(rng), 10
    for view in changes(rng, PODS, some_pod):
        if rng.random() < 0.03:
            labels, min_ready = some_labels(rng), rng.choice([0, 10])
        kept, every = (
            view.summary(PODS, "controller", "d/o", ReplicaCounts, selector, labels, min_ready),
            view.by_index(PODS, "controller", "d/o"),
        )
        own = [pod for pod in every if selector.matches(pod["metadata"]["labels"])]
        active = list(filter(pods.is_active, own))
        assert kept.unselected == {key_of(pod): pod for pod in every if pod not in own}
        assert (kept.active, kept.ready) == (len(active), sum(map(pods.is_ready, active)))
        assert kept.fully_labeled == sum(labels.items() <= pod["metadata"]["labels"].items() for pod in active)
        assert kept.terminating == sum(is_deleting(pod) and not pods.is_finished(pod) for pod in own)
        assert kept.available(START) == sum(pods.is_available(pod, min_ready, START) for pod in active)
        assert kept.until_available(START) == pods.until_available(active, min_ready, START)


@pytest.mark.parametrize("seed", SEEDS)
def test_deletion_order(seed):
    for view in changes(random.Random(seed), PODS, some_pod):
        kept, active = (
            view.summary(PODS, "controller", "d/o", DeletionOrder),
            list(filter(pods.is_active, view.by_index(PODS, "controller", "d/o"))),
        )
        crowds = Counter((pods.deletion_class(pod), pods.node_of(pod)) for pod in active)
        ranks = [(pods.deletion_class(pod), -crowds[pods.deletion_class(pod), pods.node_of(pod)]) for pod in kept]
        assert ranks == sorted(ranks)
        assert sorted(kept, key=key_of) == sorted(active, key=key_of)
        assert kept.on_node == Counter(map(pods.node_of, active))


@pytest.mark.parametrize("seed", SEEDS)
def test_objects_by_label(seed):
    rng = random.Random(seed)
    for view in changes(rng, PODS, some_pod):
        selector = from_label_selector(some_selector(rng))
        wanted = [pod for pod in view.all(PODS) if pod["metadata"]["labels"] and selector.matches(pod["metadata"]["labels"])]
        assert sorted(view.summary(PODS, "namespace", "d", ByLabel).selected(selector), key=key_of) == sorted(wanted, key=key_of)


@pytest.mark.parametrize("seed", SEEDS)
def test_owners_by_selector(seed):
    rng = random.Random(seed)
    for view in changes(rng, REPLICA_SETS, lambda rng: {"metadata": {}, "spec": {"selector": some_selector(rng)}}):
        labels = some_labels(rng)
        wanted = [key_of(owner) for owner in view.all(REPLICA_SETS) if selector_of(owner).matches(labels)]
        assert sorted(view.summary(REPLICA_SETS, "namespace", "d", BySelector, selector_of).selecting(labels)) == sorted(wanted)


def test_a_summary_is_not_built_again_when_its_objects_change():
    built = []

    def counts():
        built.append(DeletionOrder())
        return built[-1]

    for view in changes(random.Random(0), PODS, some_pod):
        if view.count(PODS, "namespace", "d") > 5:
            view.summary(PODS, "namespace", "d", counts)
    assert len(built) == 1


@pytest.mark.parametrize("seed", SEEDS)
def test_nodes_that_are_down(seed):
    rng, now, kept, nodes = random.Random(seed), START, Heartbeats(grace=20), {}
    for _ in range(300):
        now += timedelta(seconds=rng.random())
        name, sign, zone, ready = rng.choice("abcdefgh"), rng.random() < 0.8, rng.choice("12"), rng.random() < 0.7
        if rng.random() < 0.1:
            kept.forget(name)
            nodes.pop(name, None)
        else:
            heard = nodes[name][1] if name in nodes and nodes[name][0] == sign else now
            nodes[name] = (sign, heard, zone, ready)
            assert kept.observe(name, sign, now, zone=zone, ready=ready) == (now - heard).total_seconds()
        down = [zone for _, heard, zone, ready in nodes.values() if not ready or now - heard > timedelta(seconds=10)]
        assert kept.down("1", now) == down.count("1")
