"""Images from a hub that the machine reaches directly, on a lab of three nodes."""

import random

import pytest

from . import images
from .machine import new_machine
from .world import World

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(300)]
NODES = ("node-1", "node-2", "node-3")
MIRRORS = {"kubelet": {"registryMirrors": {"quay.example": ["http://images.moorings.internal", "https://mirror.example"]}}}


@pytest.fixture(scope="module")
def machine():
    with new_machine() as machine:
        yield machine


@pytest.fixture(scope="module")
def world(machine):
    with World(machine) as world:
        world.start_lan()
        world.start_registries()
        machine.run(f"cat {world.ca} >>/etc/ssl/certs/ca-certificates.crt")
        machine.up(nodes=3, sections=MIRRORS)
        yield world


def start_large_pull(machine, world, name, nodes):
    """Return the digest of a layer once all nodes have a part of it; the first node downloads it."""
    layer = world.push(f"library/{name}", images.busybox(random.Random(name).randbytes(8 << 20)))[-1]
    world.flowing.clear()
    for node in nodes:
        machine.pod(f"{name}-{node}", name, nodeName=node, wait=False)
        machine.wait(f"find labs/$LAB/nodes/{node}/containerd/*content/ingest -name data -size +2M | grep .")
    return layer


def test_nodes_share_a_layer_while_it_is_being_downloaded(machine, world):
    layer = start_large_pull(machine, world, "large", NODES)
    world.flowing.set()
    machine.ready(" ".join(f"large-{node}" for node in NODES))
    assert world.downloads.count(layer) == 1


def test_a_private_image_on_one_node_is_not_given_to_others_without_credentials(machine, world):
    layer = world.push("private/app", images.busybox(b"private"))[-1]
    machine.run("kubectl create secret docker-registry hub --docker-username=me --docker-password=secret")
    for node in NODES[:2]:
        machine.pod(f"owner-{node}", "private/app", nodeName=node, imagePullSecrets=[{"name": "hub"}])
    assert world.downloads.count(layer) == 1
    by_digest = machine.output("kubectl get pod owner-node-1 -o jsonpath={..imageID}")
    for name, image in {"by-tag": "private/app", "by-digest": by_digest}.items():
        machine.pod(name, image, nodeName="node-3", wait=False)
        machine.wait(f"kubectl get events --field-selector involvedObject.name={name} | grep 'pull access denied'")
    machine.pod("client", nodeName="node-1")
    download = machine.run(f"kubectl exec client -- wget http://images.moorings.internal/v2/private/app/blobs/{layer}", check=False)
    assert "404 Not Found" in download.stderr


def test_the_event_of_a_failed_download_has_the_words_of_the_registry(machine, world, monkeypatch):
    world.push("library/limited", images.busybox(b"limited"))
    monkeypatch.setattr(world, "rate_limited", True)
    machine.pod("limited", "limited", wait=False)
    machine.wait("kubectl get events -o json | grep 'You have reached your pull rate limit'")


def test_images_of_a_mirror_are_shared_as_the_manual_says(machine, world):
    layer = world.push("tools/app", images.busybox(b"mirrored"))[-1]
    for node in NODES[:2]:
        machine.pod(f"mirrored-{node}", "quay.example/tools/app", nodeName=node)
    assert world.downloads.count(layer) == 1


def test_a_tag_that_is_pushed_again_to_the_local_registry_is_pulled_again(machine, world):
    for version in ("first", "second"):
        world.push("mine", images.busybox(version.encode()))
        machine.pod(version, "localhost:5000/mine", nodeName="node-1")
        assert machine.output(f"kubectl exec {version} -- /bin/busybox cat /content") == version


def test_another_node_finishes_the_download_of_one_that_loses_power(machine, world):
    layer = start_large_pull(machine, world, "orphan", NODES[::-1])
    machine.run("moorings node poweroff $LAB/node-3")
    world.flowing.set()
    machine.ready("orphan-node-1 orphan-node-2")
    assert world.downloads.count(layer) == 2
    machine.run("moorings node start $LAB/node-3")
