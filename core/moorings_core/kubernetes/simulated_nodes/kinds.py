"""The kinds that stages can select and apply: the built-in ones, and those of established CustomResourceDefinitions."""

from collections.abc import Iterable, Iterator
from functools import cache
from typing import NamedTuple

from moorings_core.base.scheme.kinds import built_in
from moorings_core.base.suggestions import nearest
from moorings_core.ports.objects import Object, Resource, condition_status

from .errors import StageError


def kind_name(api_version: str, kind: str) -> str:
    """Return the name of a kind in this package: "Pod", "batch/v1 Job". A custom kind may be called Node, too."""
    return kind if api_version == "v1" else f"{api_version} {kind}"


@cache
def built_in_kinds() -> dict[str, Resource]:
    """Return the built-in kinds by name."""
    return {kind_name(each.resource.api_version, each.resource.kind): each.resource for each in built_in().kinds() if "watch" in each.verbs}


def is_custom(resource: Resource) -> bool:
    """Whether a resource is not built in."""
    return kind_name(resource.api_version, resource.kind) not in built_in_kinds()


def may_be_custom(api_version: str) -> bool:
    """Whether a CustomResourceDefinition could bring an apiVersion: its group needs a dot."""
    group, _, version = api_version.partition("/")
    return "." in group and bool(version) and all(each.api_version != api_version for each in built_in_kinds().values())


def suggestion(kind: str, custom: Iterable[str] = ()) -> str:
    """Return the end of a message about an unknown kind."""
    known = [*custom, *built_in_kinds()]
    near = next((each for each in known if each.rpartition(" ")[2] == kind.rpartition(" ")[2]), None) or nearest(kind, known)
    return f"; did you mean {near}?" if near else ""


class _Served(NamedTuple):
    resource: Resource
    subresources: tuple[str, ...]


class Kinds:
    """What an API serves now."""

    def __init__(self) -> None:
        self._custom: dict[str, _Served] = {}

    def observe(self, old: Object | None, new: Object | None) -> None:
        """Take in a change of a CustomResourceDefinition."""
        for name, _ in _versions(old):
            self._custom.pop(name, None)
        self._custom.update(_versions(new))

    def resource(self, kind: str, path: str, subresource: str = "") -> Resource:
        """Return the resource of a kind. path: the field that names it, for errors. Raises StageError."""
        if kind in built_in_kinds():
            return built_in_kinds()[kind]
        if kind not in self._custom:
            raise StageError(f"{path}: {kind} is not built in, and no CustomResourceDefinition serves it{suggestion(kind, self._custom)}")
        if subresource and subresource not in self._custom[kind].subresources:  # the API's NotFound would pass for a deleted object
            raise StageError(f"{path}: the CustomResourceDefinition of {kind} has no subresource {subresource}")
        return self._custom[kind].resource


def _versions(crd: Object | None) -> Iterator[tuple[str, _Served]]:
    if crd is None or condition_status(crd, "Established") != "True":
        return
    spec, names = crd["spec"], crd["status"]["acceptedNames"]
    for version in (each for each in spec["versions"] if each.get("served")):
        resource = Resource(spec["group"], version["name"], names["plural"], names["kind"], spec["scope"] == "Namespaced")
        yield kind_name(resource.api_version, resource.kind), _Served(resource, tuple(version.get("subresources") or ()))
