"""Conversion of built-in kinds that two APIs serve: one storage version, shown in the version that a client requests.

`events` and `autoscalers` convert one kind each, the latter with `metrics` and `behavior`. `normalize` then adjusts the empty fields.
Events are those of core/v1 and of events.k8s.io/v1, autoscalers those of autoscaling/v1 and v2. Writes are validated in the version that
the client uses; the strategy of the kind works on the storage version. Pure. Source: upstream's pkg/apis/events/v1 and
pkg/apis/autoscaling/v1 (conversion.go), and kubeapiserver's storage factory (cohabitating resources).
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from moorings_core.ports.objects import Object, Resource

from . import autoscalers, events

Convert = Callable[[Object], Object]
Place = tuple[str, str, str]


@dataclass(frozen=True, slots=True)
class Conversion:
    """A served version that is not the storage version: which one is, and the conversions to and from it."""

    kept: Resource
    to_kept: Convert
    from_kept: Convert


_FORMS: Mapping[Place, Conversion] = {
    ("events.k8s.io", "v1", "events"): Conversion(events.CORE, events.to_core, events.from_core),
    ("autoscaling", "v1", "horizontalpodautoscalers"): Conversion(autoscalers.SECOND, autoscalers.to_second, autoscalers.from_second),
}
_PLACES = {(place[0], place[2]): (form.kept.group, form.kept.plural) for place, form in _FORMS.items()}
_SHARED = {*_PLACES, *_PLACES.values()}
_BY_VERSION = {(f"{place[0]}/{place[1]}", form.kept.kind): form for place, form in _FORMS.items()}


def conversion_of(resource: Resource) -> Conversion | None:
    """Return the conversion of a resource, None for one that is served as it is stored."""
    return _FORMS.get((resource.group, resource.version, resource.plural))


def is_cohabiting(resource: Resource) -> bool:
    """Whether another API serves the objects of this resource, too (a cohabitating resource)."""
    return (resource.group, resource.plural) in _SHARED


def storage_group_resource(group: str, plural: str) -> tuple[str, str]:
    """Return the group and plural under which the objects of a resource are stored."""
    return _PLACES.get((group, plural), (group, plural))


def to_storage_version(obj: Object) -> Object:
    """Return an object in its storage version; the same object where it is in it already."""
    form = _BY_VERSION.get((obj.get("apiVersion", ""), obj.get("kind", "")))
    return obj if form is None else form.to_kept(obj)


def to_served_version(resource: Resource, obj: Object) -> Object:
    """Return an object in the version of a resource; the same object where it is in it already."""
    if obj.get("apiVersion") == resource.api_version:
        return obj
    form = conversion_of(resource)
    return to_storage_version(obj) if form is None else form.from_kept(to_storage_version(obj))
