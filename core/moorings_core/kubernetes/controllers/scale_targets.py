"""What can be scaled: built-in kinds, and custom ones as their CustomResourceDefinitions are now. Pure."""

from collections.abc import Iterator
from typing import NamedTuple

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from moorings_core.ports.objects import Object, Resource, condition_status

from .custom_resources import watched_version
from .framework import View, Watch

REPLICAS_PATH = ".spec.replicas"
DEFINITIONS = Watch(CUSTOM_RESOURCE_DEFINITIONS, lambda view, old, new: ())
"""What a controller watches that looks for custom kinds; it asks for them when it looks at its own objects."""


class ScaleTarget(NamedTuple):
    """A kind in one version, whether it has the subresource scale, and where that finds the desired replicas."""

    resource: Resource
    is_scalable: bool
    replicas_path: str = REPLICAS_PATH
    is_watched: bool = True
    """Of a custom kind, controllers watch one version; the cache of an earlier one is stale"""
    generation: int = 0
    """Of its CustomResourceDefinition, whose defaults and conversion a scale may depend on"""


def scale_targets(scheme: Scheme, view: View, group: str, kind: str) -> list[ScaleTarget]:
    """Return a kind in all versions that are served, none where there is no such kind; scheme: the built-in ones."""
    known = [k for k in scheme.kinds() if (k.resource.group, k.resource.kind) == (group, kind)]
    built_in = [ScaleTarget(k.resource, "scale" in k.subresources) for k in known]
    return built_in or [target for crd in view.all(CUSTOM_RESOURCE_DEFINITIONS) for target in _custom(crd, group, kind)]


def _custom(crd: Object, group: str, kind: str) -> Iterator[ScaleTarget]:
    spec = crd["spec"]
    if spec["group"] != group or condition_status(crd, "Established") != "True":
        return
    names = crd["status"]["acceptedNames"]
    for version in spec["versions"] if names["kind"] == kind else ():
        if version.get("served"):
            resource = Resource(group, version["name"], names["plural"], kind, spec["scope"] == "Namespaced")
            scale = (version.get("subresources") or {}).get("scale")
            replicas_path, generation = (scale or {}).get("specReplicasPath", ""), crd["metadata"].get("generation", 0)
            yield ScaleTarget(resource, scale is not None, replicas_path, resource == watched_version(crd), generation)
