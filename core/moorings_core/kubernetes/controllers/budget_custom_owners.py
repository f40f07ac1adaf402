"""Owners of a budget's pods that are of other kinds than ReplicaSet, ReplicationController and StatefulSet.

They count as their scale subresource says. Source: getScaleController in upstream's pkg/controller/disruption.
"""

from collections.abc import Iterable

from moorings_core.base.scheme.custom_resources.printer_columns import path
from moorings_core.base.scheme.kinds import Scheme
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, name_of, namespace_of, uid_of

from .controller_ref import controller_of
from .framework import LiveRead, View
from .scale_targets import ScaleTarget, scale_targets


class UnknownScale(Exception):
    """The expected number of pods can't be determined."""


def no_controller(pod: Object) -> UnknownScale:
    """Return upstream's error for a pod whose owner is gone."""
    return UnknownScale(f'found no controllers for pod "{name_of(pod)}"')


def cached_target(scheme: Scheme, view: View, api_version: str, kind: str) -> ScaleTarget | None:
    """Return the watched version of a kind that can be scaled, if it has a cache. That version may lack the scale subresource.

    Whichever version the pods name: upstream, too, asks for a scale by group and resource alone.
    """
    try:
        named = _target(scheme, view, api_version, kind)
    except UnknownScale:
        return None
    watched = (each for each in (named, *scale_targets(scheme, view, named.resource.group, kind)) if each.is_watched)
    return next((each for each in watched if each.resource.namespaced and each.resource in view.caches), None)


def cached_replicas(target: ScaleTarget, owner: Object) -> int | None:
    """Return an owner's replicas, if its watched version shows them."""
    return next((each for each in path(target.replicas_path)(owner) if type(each) is int), None) if target.is_scalable else None


def scale_read(scheme: Scheme, view: View, namespace: str, reference: Object) -> LiveRead:
    """Return the read of an owner's scale. Raises UnknownScale."""
    resource = _target(scheme, view, reference["apiVersion"], reference["kind"]).resource
    return LiveRead(resource, namespace, reference["name"], subresource="scale")


def replicas_in(answer: object, uid: str) -> int | None:
    """Return the replicas in the answer to `scale_read`; None for an error, or another object of that name."""
    return int(answer["spec"].get("replicas", 0)) if isinstance(answer, dict) and uid_of(answer) == uid else None


def lacks_replicas(answer: object) -> bool:
    """Whether an answer says that the owner has no value at its replicas path. Only the message tells that from a passing failure."""
    return isinstance(answer, ApiError) and "the spec replicas field" in str(answer)


def live_replicas(scheme: Scheme, pods: Iterable[Object], view: View) -> int | list[LiveRead]:
    """Return the sum of the scales of the pods' owners, or the reads needed first. Raises UnknownScale."""
    replicas, reads = 0, []
    for pod in pods:
        reference = controller_of(pod) or {}
        read = scale_read(scheme, view, namespace_of(pod), reference)
        if read not in view.answers:
            reads.append(read)
        elif (found := replicas_in(view.answers[read], reference["uid"])) is not None:
            replicas += found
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
