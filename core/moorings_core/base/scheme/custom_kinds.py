"""Kinds of a CustomResourceDefinition: one for each version that it serves."""

from moorings_core.base.scheme.kinds import Kind, Subresource
from moorings_core.ports.objects import Object, Resource

from .custom_resources.custom_version import CustomVersion

VERBS = ("delete", "deletecollection", "get", "list", "patch", "create", "update", "watch")
CHANGES = ("get", "patch", "update")


def kinds_of(crd: Object) -> list[Kind]:
    """Return the kinds of an established definition, named as it was accepted."""
    spec, names = crd["spec"], crd["status"]["acceptedNames"]
    return [_kind(crd, version, names) for version in spec["versions"] if version.get("served")]


def _kind(crd: Object, version: Object, names: Object) -> Kind:
    spec = crd["spec"]
    resource = Resource(spec["group"], version["name"], names["plural"], names["kind"], spec["scope"] == "Namespaced")
    custom = CustomVersion(crd, version)
    subresources: dict[str, Subresource] = {}
    if custom.has_status:
        subresources["status"] = Subresource("status", resource.group, resource.version, resource.kind, CHANGES)
    if custom.scale is not None:
        subresources["scale"] = Subresource("scale", "autoscaling", "v1", "Scale", CHANGES)
    short, categories = tuple(names.get("shortNames") or ()), tuple(names.get("categories") or ())
    return Kind(resource, names.get("singular", ""), VERBS, short, categories, subresources, custom=custom)
