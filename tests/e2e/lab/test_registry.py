"""Images that come from a registry: which one answers for it, every node's containerd reads from its hosts.toml."""

import pytest

from tests.support import registry

from .pods_support import IMAGE as DEMO
from .pods_support import container, pod, room

pytestmark = pytest.mark.lab
REGISTRY = "images.example"
PRIVATE = "private.example"
IMAGE = f"{REGISTRY}/tools/busybox:2"
POD = f"""
apiVersion: v1
kind: Pod
metadata: {{name: pulled}}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{{name: main, image: "{IMAGE}", imagePullPolicy: Always, command: [sleep, "3600"]}}]
"""


def test_an_image_is_pulled_always_from_the_registry_that_stands_in(lab, namespace, tmp_path):
    with registry.serving(lab, REGISTRY, tmp_path) as images:
        node = images.nodes[0]
        ctr = ("ctr", "--address", str(images.socket(node)), "--namespace", "k8s.io", "images")
        lab.node(node, *ctr, "tag", "moorings.dev/busybox:1", IMAGE)
        images.push(IMAGE)
        lab.node(node, *ctr, "rm", IMAGE)
        lab.apply(POD, namespace)
        lab.wait_ready("pulled", namespace=namespace)
        digest = lab.get("pod", "pulled", "-n", namespace)["status"]["containerStatuses"][0]["imageID"]
    assert digest.startswith(f"{REGISTRY}/tools/busybox@sha256:")
    asked = (tmp_path / "registry.log").read_text()
    assert "GET /v2/tools/busybox/blobs/" in asked or "HEAD /v2/tools/busybox/manifests/2" in asked


def test_an_image_of_a_private_registry_is_pulled_with_the_secrets_of_its_pod(lab, tmp_path):
    image = f"{PRIVATE}/busybox:1"
    with registry.serving(lab, PRIVATE, tmp_path, private=True) as images, room(lab) as pods:
        lab.node(images.nodes[0], "ctr", "--address", str(images.socket(images.nodes[0])), "-n", "k8s.io", "images", "tag", DEMO, image)
        images.push(image)
        shown = (f"--docker-server={PRIVATE}", f"--docker-username={registry.USER}", f"--docker-password={registry.PASSWORD}")
        pods.kubectl("create", "secret", "docker-registry", "mine", *shown)
        main = container(image=image, imagePullPolicy="Always")
        secrets = {"imagePullSecrets": [{"name": "gone"}, {"name": "mine"}]}
        pods.apply(pod("known", main, **secrets), pod("unknown", main))
        pods.ready("known")
        lab.wait_for("the event", lambda: "(gone)" in pods.events("known", "FailedToRetrieveImagePullSecret")[0])
        pods.waiting("unknown", "ImagePullBackOff")
