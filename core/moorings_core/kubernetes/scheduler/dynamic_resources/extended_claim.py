"""The ResourceClaim that the scheduler makes for the extended resources of a pod, and which container gets which request. Pure.

Source: kube-scheduler's plugins/dynamicresources/extendeddynamicresources.go.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.sidecars import is_sidecar
from moorings_core.base.values.quantity import to_int
from moorings_core.client.resources import PODS, RESOURCE_CLAIMS
from moorings_core.ports.client import Create, Patch, Write
from moorings_core.ports.objects import Object, annotations_of, owner_references_of

from .claim_writes import FINALIZER

ANNOTATION = "resource.kubernetes.io/extended-resource-claim"
Counts = dict[str, int]
"""Devices by the name of a request"""


class ExtendedClaim(NamedTuple):
    """spec.devices of the claim, and requestMappings of the pod's status."""

    devices: Object
    mappings: Sequence[Object]

    def create(self, pod: Object) -> Write:
        """Return the write that creates the claim."""
        own = pod["metadata"]
        owner = {"apiVersion": "v1", "kind": "Pod", "name": own["name"], "uid": own["uid"], "controller": True}
        metadata = {"namespace": own["namespace"], "generateName": f"{own['name']}-extended-resources-", "ownerReferences": [owner]}
        metadata |= {"annotations": {ANNOTATION: "true"}, "finalizers": [FINALIZER]}
        kind = {"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim"}
        return Create(RESOURCE_CLAIMS, {**kind, "metadata": metadata, "spec": {"devices": self.devices}})

    def announce(self, pod: Object, name: str) -> Write:
        """Return the write that names the claim in the pod's status, for its node."""
        own, status = pod["metadata"], {"extendedResourceClaimStatus": {"resourceClaimName": name, "requestMappings": list(self.mappings)}}
        return Patch(PODS, own["namespace"], own["name"], {"metadata": {"uid": own["uid"]}, "status": status}, "merge", "status")


def owner_uids(claim: Object) -> Sequence[str]:
    """Return the UID of the pod for whose extended resources a claim was made, if it was."""
    if annotations_of(claim).get(ANNOTATION) != "true":
        return ()
    return [each["uid"] for each in owner_references_of(claim) if each.get("controller")]


def extended_claim(spec: Object, classes: Mapping[str, str]) -> ExtendedClaim:
    """Return the claim of a pod for these resources, each with the name of its DeviceClass."""
    requests, mappings = [], []
    for resource in sorted(classes):
        counts, uses = _requests(spec, resource)
        exactly = {"deviceClassName": classes[resource], "allocationMode": "ExactCount"}
        requests += [{"name": name, "exactly": {**exactly, "count": count}} for name, count in counts.items()]
        mappings += [{"containerName": container, "resourceName": resource, "requestName": name} for container, name in uses]
    return ExtendedClaim({"requests": sorted(requests, key=lambda each: str(each["name"]))}, mappings)


def _requests(spec: Object, resource: str) -> tuple[Counts, list[tuple[str, str]]]:
    """Return the requests for one resource, and (container, request) of each use.

    An init container borrows the devices of containers that start after it. One more request covers the most that any of them lacks.
    """
    init = spec.get("initContainers") or ()
    asking = [(i, each, count) for i, each in enumerate([*init, *spec["containers"]]) if (count := _asked(each, resource))]
    lasting = {i: (_name(i, each, resource), count) for i, each, count in asking if i >= len(init) or is_sidecar(each)}
    loans = [(i, each, *_borrowed(count, [lasting[j] for j in lasting if j > i])) for i, each, count in asking if i not in lasting]
    counts, uses = dict(lasting.values()), [(each["name"], lasting[i][0]) for i, each, _ in asking if i in lasting]
    extra = ""
    if loans and (neediest := max(loans, key=lambda loan: loan[3]))[3] > 0:
        extra = _name(neediest[0], neediest[1], resource)
        counts[extra] = neediest[3]
    return counts, uses + [(each["name"], name) for _, each, names, lacking in loans for name in names + [extra] * (lacking > 0)]


def _borrowed(count: int, later: Sequence[tuple[str, int]]) -> tuple[list[str], int]:
    """Return the requests that an init container borrows, and how many devices it still lacks."""
    names = []
    for name, devices in later:
        if count > 0:
            names.append(name)
            count -= devices
    return names, count


def _asked(container: Object, resource: str) -> int:
    return to_int(((container.get("resources") or {}).get("requests") or {}).get(resource, 0))


def _name(index: int, container: Object, resource: str) -> str:
    return f"container-{index}-request-{sorted(container['resources']['requests']).index(resource)}"
