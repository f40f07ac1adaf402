"""Attach limits of nodes, and ReadWriteOncePod claims; a scheduler's view of claims without an API."""

from __future__ import annotations

from random import Random

import pytest

from moorings_core.kubernetes.scheduler.placement.equivalence_class import equivalence_class
from moorings_core.kubernetes.scheduler.placement.schedule_one import schedule_pod
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.kubernetes.scheduler.state.pod_resources import pod_resources
from moorings_core.kubernetes.scheduler.volumes.available_volumes import MatchingVolumes
from moorings_core.kubernetes.scheduler.volumes.node_volume_limits import TOO_MANY, NodeView, filter_node, volumes_of, wanted_by
from moorings_core.kubernetes.scheduler.volumes.volume_binding import IN_USE, VolumeView, claim_names, claims_of
from moorings_core.ports.objects import Key

from .objects import World, node, pod

DRIVER = "d.example.com"


def claim(name, volume="", mode="ReadWriteOnce", storage_class="slow"):
    annotations = {"pv.kubernetes.io/bind-completed": "yes"} if volume else {}
    metadata = {"name": name, "namespace": "d", "uid": name, "annotations": annotations}
    return {"metadata": metadata, "spec": {"volumeName": volume, "storageClassName": storage_class, "accessModes": [mode]}}


def volume(name, **source):
    return {"metadata": {"name": name}, "spec": source or {"csi": {"driver": DRIVER, "volumeHandle": f"handle-{name}"}}}


def user(name, *claims):
    return pod(name, volumes=[{"name": c, "persistentVolumeClaim": {"claimName": c}} for c in claims])


class Storage:
    """Claims, volumes, classes and what is on one node `n`."""

    def __init__(self, *claims, volumes=(), limit=None, drivers=None, declared=None):
        self.claims = {Key("d", c["metadata"]["name"]): c for c in claims}
        self.volumes = {v["metadata"]["name"]: v for v in volumes}
        self.columns, self.attachments = NodeInfoTable(), []
        allocatable = {} if limit is None else {"allocatable": {"count": limit}}
        entries = [{"name": DRIVER, **allocatable}] if drivers is None else drivers
        classes = {"slow": {"provisioner": DRIVER, "volumeBindingMode": "WaitForFirstConsumer"}}
        classes["by-hand"] = {"provisioner": "kubernetes.io/no-provisioner"}
        self.view = VolumeView(
            lambda name, namespace: self.claims.get(Key(namespace, name)),
            self.volumes.get,
            MatchingVolumes,
            classes.get,
            lambda name: declared,
            users=self.columns.users_of,
        )
        self.nodes = NodeView(lambda name: {"spec": {"drivers": entries}}, self.columns.claims_on, lambda name: self.attachments)

    def put(self, pod_):
        key = Key("d", pod_["metadata"]["name"])
        self.columns.add_pod(PodInfo(key, "n", pod_resources(pod_), {}, False, 0, claim_names(pod_)))

    def refuses(self, pod_):
        return filter_node(wanted_by(pod_, self.view), "n", self.view, self.nodes)


def test_a_node_accepts_volumes_up_to_its_attach_limit():
    storage = Storage(*(claim(c, f"v{c}") for c in "abc"), volumes=[volume(f"v{c}") for c in "abc"], limit=2)
    assert not storage.refuses(user("p", "a", "b"))
    assert storage.refuses(user("p", "a", "b", "c")) == TOO_MANY
    storage.put(user("first", "a", "b"))
    assert storage.refuses(user("p", "c")) == TOO_MANY
    assert not storage.refuses(user("p", "a")), "a volume counts once, however many pods use it"
    storage.columns.remove_pod(Key("d", "first"))
    assert not storage.refuses(user("p", "c"))


def test_an_unbound_claim_counts_under_the_provisioner_of_its_class():
    storage = Storage(claim("a"), claim("b"), claim("c", storage_class="by-hand"), claim("gone", "missing"), limit=1)
    storage.put(user("first", "a"))
    assert storage.refuses(user("p", "b")) == TOO_MANY
    assert storage.refuses(user("p", "gone")) == TOO_MANY, "a volume that is not there is counted by its class"
    assert not storage.refuses(user("p", "c"))
    assert volumes_of([Key("d", "unknown")], storage.view) == {}


def test_attached_volumes_count_once_with_or_without_a_pod():
    storage = Storage(*(claim(c, f"v{c}") for c in "ab"), volumes=[volume("va"), volume("vb"), volume("local", local={})], limit=1)
    for name in ("va", "local", "unknown"):
        storage.attachments.append({"spec": {"attacher": DRIVER, "source": {"persistentVolumeName": name}}})
    assert storage.refuses(user("p", "b")) == TOO_MANY
    assert not storage.refuses(user("p", "a"))
    storage.put(user("first", "a"))
    assert not storage.refuses(user("p", "a"))


@pytest.mark.parametrize("volumes", [[volume("va")], [volume("va", nfs={})]])
def test_without_an_attach_limit_volumes_are_unlimited(volumes):
    storage = Storage(claim("a", "va"), volumes=volumes)
    assert not storage.refuses(user("p", "a"))


def test_an_attach_limit_of_zero_is_respected():
    assert Storage(claim("a"), limit=0).refuses(user("p", "a")) == TOO_MANY


def test_a_required_driver_excludes_nodes_without_it():
    must = {"spec": {"preventPodSchedulingIfMissing": True}}
    assert Storage(claim("a"), drivers=[], declared=must).refuses(user("p", "a")) == f"{DRIVER} CSI driver is not installed on the node"
    assert not Storage(claim("a"), declared=must).refuses(user("p", "a"))
    assert not Storage(claim("a"), drivers=[], declared={"spec": {}}).refuses(user("p", "a"))


def test_a_read_write_once_pod_claim_is_in_use_once_a_pod_is_assumed():
    storage = Storage(claim("only", mode="ReadWriteOncePod"), claim("many"))
    first, second = user("first", "only"), user("second", "only", "many")
    assert not claims_of(second, storage.view).in_use()
    storage.put(first)
    assert claims_of(second, storage.view).in_use()
    assert not claims_of(first, storage.view).in_use(), "not by itself"
    storage.put(user("third", "many"))
    assert not claims_of(user("fourth", "many"), storage.view).in_use()
    storage.columns.remove_pod(Key("d", "first"))
    assert not claims_of(second, storage.view).in_use()


@pytest.mark.parametrize("reason", [IN_USE, TOO_MANY])
def test_volume_conflicts_with_other_pods_are_reported_as_upstream_does(reason):
    world, wanting = World(node("a"), node("b")), pod("p")
    row = world.rows.of(equivalence_class(wanting, Key("d", "p")), world.columns)
    decision = schedule_pod(world.columns, row, Random(0), {reason: world.columns.present})
    assert decision.message() == (
        f"0/2 nodes are available: 2 {reason}. preemption: 0/2 nodes are available: 2 No preemption victims found for incoming pod."
    )
