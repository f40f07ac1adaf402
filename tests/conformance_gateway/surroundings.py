"""What the suite expects of a lab: the images that its manifests name, addresses to ask for, and no certificates of an earlier run."""

from __future__ import annotations

import tempfile
from pathlib import Path

from moorings_labs import layout
from moorings_labs.cluster import Cluster
from moorings_labs.image.image_archive import Image, write_archive
from moorings_labs.layout import LAST_BALANCER
from tests.conformance.images import REGISTRY, UPSTREAM
from tests.conformance.suite import LOAD_SECONDS

ECHO = tuple(f"{REGISTRY}/gateway-api/echo-basic:{tag}" for tag in ("v1.5.1", "v1.6.0-dev.2", "v1.6.0-dev.3"))
IMAGES = (
    Image(ECHO, (), ("/echo-basic",), {"echo-basic": UPSTREAM / "echo-basic"}, user="65532:65532"),
    Image((f"{REGISTRY}/coredns/coredns:v1.12.2",), (), ("/coredns",), {"coredns": UPSTREAM / "coredns"}),
)
PUBLIC_RESOLVERS = ("8.8.8.8", "9.9.9.9")
"""Where the Corefile of the suite's base/manifests.yaml forwards all names but the one that its tests ask for"""
NAMESPACES = "gateway-conformance-"


def prepare(lab: Cluster) -> None:
    """Make a lab ready for a run, its first or a later one."""
    _load_images(lab)
    _keep_queries_inside(lab)
    _remove_holders_of_certificates(lab)


def addresses(lab: Cluster) -> tuple[str, str]:
    """Return an address that a Gateway can have (the last that the pool hands out), and one beside the pool, which it can't."""
    where = layout.find(lab.name)
    return str(where.address(LAST_BALANCER)), str(where.address(LAST_BALANCER + 1))


def _load_images(lab: Cluster) -> None:
    with tempfile.TemporaryDirectory() as directory:
        archive = Path(directory) / "image.tar"
        for image in IMAGES:
            write_archive(archive, image)
            lab.moorings("image", "load", str(archive), timeout=LOAD_SECONDS)


def _keep_queries_inside(lab: Cluster) -> None:
    script = " && ".join(f"ip route replace prohibit {address}" for address in PUBLIC_RESOLVERS)
    for node in lab.get("nodes")["items"]:
        lab.node(node["metadata"]["name"], "sh", "-c", script)


def _remove_holders_of_certificates(lab: Cluster) -> None:
    """Each run makes new authorities, and echo-basic reads its certificate only when it starts. The suite creates again what is missing."""
    for deployment in lab.get("deployments", "--all-namespaces")["items"]:
        namespace, name = deployment["metadata"]["namespace"], deployment["metadata"]["name"]
        volumes = deployment["spec"]["template"]["spec"].get("volumes", ())
        secrets = [f"secret/{volume['secret']['secretName']}" for volume in volumes if "secret" in volume]
        if secrets and namespace.startswith(NAMESPACES):
            lab.kubectl("delete", "-n", namespace, "--cascade=foreground", "--ignore-not-found", f"deployment/{name}", *secrets)
