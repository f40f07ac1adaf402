"""Gives a lab the start of a new one, by deleting the application with its volumes and applying it again."""

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass

from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, name_of, namespace_of
from moorings_labs.cluster import Cluster
from moorings_labs.diagnostics import objects
from moorings_labs.lab import Lab, find_lab
from moorings_labs.lifecycle import manifests

from . import canaries

SECONDS = 60
SYSTEM_NAMESPACES = ("", "kube-system", "kube-public", "kube-node-lease", "moorings-gateway")
AUTOMATIC = ("default", "kube-root-ca.crt", "kubernetes")
"""The names of the objects that the cluster itself puts into namespaces"""
Name = tuple[str, str, str]


@dataclass(frozen=True, slots=True)
class Start:
    """The objects of a new lab, by collection, namespace and name."""

    names: frozenset[Name]


def start_of(cluster: Cluster) -> Start | None:
    """Return what a reset of a new lab has to match, or None if its application can keep data that a reset would not delete."""
    lab = find_lab(cluster.name)
    collections = _read(lab)
    volumes = [volume for pod in collections.get("pods", ()) for volume in pod["spec"].get("volumes", ())]
    has_outside_data = any("hostPath" in volume or "nfs" in volume for volume in volumes)
    keeps_volumes = any(each["spec"]["persistentVolumeReclaimPolicy"] != "Delete" for each in collections.get("persistentvolumes", ()))
    if not collections or not lab.config.lab.manifests or has_outside_data or keeps_volumes:
        return None
    return Start(frozenset(_names(collections)))


def reset(cluster: Cluster, start: Start) -> bool:
    """Return whether the lab is as new. It is not if anything has outlived the application, such as an object that it has created."""
    lab = find_lab(cluster.name)
    files = [word for path in reversed(lab.config.lab.manifests) for word in ("-f", path)]
    try:
        cluster.kubectl("delete", "namespace", canaries.NAMESPACE, "--ignore-not-found", "--wait=false")
        cluster.kubectl("delete", *files, "--ignore-not-found", "--wait=false")
        for kind in ("pods", "persistentvolumeclaims"):
            cluster.kubectl("delete", kind, "--all-namespaces", "--field-selector", _OF_USERS, "--grace-period=1", "--wait=false")
        cluster.wait_for("the application is gone", lambda: not _pods_and_volumes(cluster), SECONDS)
        cluster.kubectl("wait", "--for=delete", f"namespace/{canaries.NAMESPACE}", f"--timeout={SECONDS}s")
        remains = set(_names(_read(lab)))
        if not remains or not remains <= start.names or not all(map(_is_the_clusters, remains)):
            return False
        asyncio.run(manifests.apply(lab, lab.config.lab.manifests, SECONDS))
    except (MooringsError, OSError):  # a new lab shows whether it matters
        return False
    return True


_OF_USERS = ",".join(f"metadata.namespace!={name}" for name in SYSTEM_NAMESPACES if name)


def _pods_and_volumes(cluster: Cluster) -> list[Object]:
    items = cluster.get("pods,persistentvolumes", "--all-namespaces")["items"]
    return [item for item in items if item["kind"] != "Pod" or namespace_of(item) not in SYSTEM_NAMESPACES]


def _is_the_clusters(name: Name) -> bool:
    _, namespace, own = name
    return namespace in SYSTEM_NAMESPACES or own in AUTOMATIC


def _read(lab: Lab) -> objects.Collections:
    problems: list[str] = []
    collections = asyncio.run(objects.read(lab, problems))
    return {} if problems else collections


def _names(collections: objects.Collections) -> Iterator[Name]:
    for collection, items in collections.items():
        if collection != "events":
            yield from ((collection, namespace_of(item), name_of(item)) for item in items)
