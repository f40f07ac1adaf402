"""Owners of a budget's pods that are of other kinds than ReplicaSet, ReplicationController and StatefulSet.

They count as their scale subresource says. Source: getScaleController in upstream's pkg/controller/disruption.
"""

from __future__ import annotations

from collections.abc import Iterable

from moorings_core.ports.objects import Object
from moorings_core.scheme.kinds import Scheme

from .controller_ref import controller_of
from .framework import LiveRead, View
from .scale_targets import ScaleTarget, scale_targets


class UnknownScale(Exception):
    """The expected number of pods can't be determined."""


def no_controller(pod: Object) -> UnknownScale:
    """Return upstream's error for a pod whose owner is gone."""
    return UnknownScale(f'found no controllers for pod "{pod["metadata"]["name"]}"')


def cached_target(scheme: Scheme, view: View, api_version: str, kind: str) -> ScaleTarget | None:
    """Return the watched version of a kind if its scales can be taken from a cache.

    Whichever version the pods name: upstream, too, asks for a scale by group and resource alone.
    """
    try:
        named = _target(scheme, view, api_version, kind)
    except UnknownScale:
        return None
    watched = (each for each in (named, *scale_targets(scheme, view, named.resource.group, kind)) if each.is_watched and each.is_scalable)
    return next((each for each in watched if each.resource.namespaced and each.resource in view.caches), None)


def live_replicas(scheme: Scheme, pods: Iterable[Object], view: View) -> int | list[LiveRead]:
    """Return the sum of the scales of the pods' owners, or the reads needed first. Raises UnknownScale."""
    replicas, reads = 0, []
    for pod in pods:
        reference = controller_of(pod) or {}
        resource = _target(scheme, view, reference["apiVersion"], reference["kind"]).resource
        read = LiveRead(resource, pod["metadata"]["namespace"], reference["name"], subresource="scale")
        if (answer := view.answers.get(read)) is None:
            reads.append(read)
        elif isinstance(answer, dict) and answer["metadata"]["uid"] == reference["uid"]:
            replicas += int(answer["spec"].get("replicas", 0))
        else:
            raise no_controller(pod)
    return reads or replicas


def _target(scheme: Scheme, view: View, api_version: str, kind: str) -> ScaleTarget:
    served = scale_targets(scheme, view, api_version.rpartition("/")[0], kind)
    target = next((each for each in served if each.resource.api_version == api_version), None)
    if target is None:
        raise UnknownScale(f'no matches for kind "{kind}" in version "{api_version}"')
    if not target.is_scalable:
        name = f"{target.resource.plural}.{target.resource.group}".removesuffix(".")
        raise UnknownScale(f"{name} does not implement the scale subresource")
    return target
