"""Pods with bound volumes while all that the volume filters read changes: what is kept decides as the filters of single nodes do."""

from random import Random

import pytest

from moorings_core.client import resources as r
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.placement import node_ranking
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE
from moorings_core.kubernetes.scheduler.volumes.volume_binding import BOUND, claims_of
from moorings_core.ports.objects import Key

from .objects import node, pod
from .test_volume_filter import LATE, ZONE, near, using

NAMES, DRIVERS = "012345", "xxy"


def random_objects(draw, name):
    """Return an object of each kind. Volumes may share a handle; the claims "late..." are unbound."""
    other, driver, meta = draw.choice(NAMES), draw.choice(DRIVERS), {"name": name}
    place = draw.choice([{}, {}, near(ZONE, "a"), near(ZONE, "b"), near("kubernetes.io/hostname", other)])
    volume = {"csi": {"driver": driver, "volumeHandle": draw.choice((name, other))}, **place}
    limits = [{"name": each, "allocatable": {"count": draw.randrange(4)}} for each in "xy" if draw.random() < 0.8]
    attachment = {"attacher": driver, "nodeName": other, "source": {"persistentVolumeName": name}}
    late = {"metadata": {"name": f"late{name}", "namespace": "d"}, "spec": {"storageClassName": draw.choice(("late", "none"))}}
    return [
        (r.NODES, node(name, cpu="4", labels={ZONE: draw.choice("ab")})),
        (r.CSI_NODES, {"metadata": meta, "spec": {"drivers": limits}}),
        (r.CSI_DRIVERS, {"metadata": {"name": driver}, "spec": {"preventPodSchedulingIfMissing": draw.random() < 0.5}}),
        (r.STORAGE_CLASSES, LATE | {"provisioner": driver}),
        (r.PERSISTENT_VOLUMES, {"metadata": meta | {"labels": draw.choice([{}, {}, {ZONE: "a"}])}, "spec": volume}),
        (r.PERSISTENT_VOLUME_CLAIMS, {"metadata": meta | {"namespace": "d", "annotations": {BOUND: ""}}, "spec": {"volumeName": other}}),
        (r.PERSISTENT_VOLUME_CLAIMS, late),
        (r.VOLUME_ATTACHMENTS, {"metadata": meta, "spec": attachment}),
        (r.PODS, pod(name, cpu="500m", nodeName=other, volumes=using(draw.choice(("", "late")) + name))),
    ]


def check(scheduler, wish):
    """Nodes and their pods are equal in size, so the best nodes are those with the fewest pods."""
    nodes, volumes, chosen = scheduler.nodes, scheduler._parts.volumes, scheduler.schedule(wish).result.node
    places = volumes.filter(wish, claims_of(wish, volumes.view), DEFAULT_PROFILE)
    pods = {name: len(nodes.pods_at(at)) for name, at in nodes.index.items() if not places.reason(at)}
    assert chosen in ([name for name in pods if pods[name] == min(pods.values())] or [""])
    rejected = {at: reason for reason, mask in places.rejected_nodes().items() for at in mask.nonzero()[0]}
    assert rejected == {at: reason for at in nodes.index.values() if (reason := places.reason(at))}


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_the_chosen_node_is_the_best_of_those_that_the_volumes_allow(seed, monkeypatch):
    monkeypatch.setattr(node_ranking, "WARM_UP", 0)
    draw, scheduler = Random(seed), OfflineScheduler()
    for resource, each in (pair for name in NAMES for pair in random_objects(draw, name)):
        scheduler.add(resource, [each])
    for _ in range(400):
        resource, each = draw.choice(random_objects(draw, draw.choice(NAMES)))
        scheduler.add(resource, [each])
        if draw.random() < 0.05:
            scheduler.remove(draw.choice((r.NODES, r.CSI_NODES, r.VOLUME_ATTACHMENTS)), Key("", draw.choice(NAMES)))
        check(scheduler, pod("wish", volumes=[volume for name in draw.sample(NAMES, draw.choice((1, 1, 2))) for volume in using(name)]))
