"""Resource types that are one resource of the API each: how their fields are written and read."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from moorings_cloud.engine.errors import AccessDenied, ResourceNotFound
from moorings_cloud.engine.model import Observed, Resource, Spec
from moorings_cloud.engine.provider import ResourceType

from .api import Api, Request
from .api_errors import Outdated
from .paths import Json, Mark, created, mark_of

OURS = 'name eq "k8s-.*"'
"""Names that are made here begin so: a project may have thousands of other resources"""


@dataclass(frozen=True, slots=True)
class Kind:
    """A type of resources. service, item: as Google's client names it, ("region_backend_services", "backend_service").

    write: returns the JSON of some fields of a spec; read: returns a spec. defaults: values that need not be sent to a new resource.
    """

    type: str
    service: str
    item: str
    collection: str
    write: Callable[[Spec], Json]
    read: Callable[[Json], dict[str, Any]]
    mutable: frozenset[str] = frozenset()
    defaults: Mapping[str, Any] = field(default_factory=dict)
    has_fingerprint: bool = False


class JsonResources(ResourceType):
    """The resources of one kind in one place: {"project": P, "region": R}, or {"project": P} for global ones.

    names: a filter that passes all of ours. optional: none is made any more, so the caller need not be allowed to list them.
    """

    def __init__(self, api: Api, cluster: str, kind: Kind, place: Mapping[str, str], *, names: str = OURS, optional: bool = False) -> None:
        self._names = names
        self._optional = optional
        self._api, self._cluster, self._kind, self._place = api, cluster, kind, place
        self.mutable = kind.mutable

    def list(self) -> Sequence[Observed]:
        """Return those of this cluster."""
        return [each for each in map(self._observed, self.documents()) if each.owned]

    def documents(self) -> Sequence[Json]:
        """Return the resources whose names match our naming scheme, regardless of their owner."""
        try:
            return self._api.list_all(self._kind.service, filter=self._names, **self._place)
        except AccessDenied:
            if self._optional:
                return ()
            raise

    def find(self, name: str) -> Observed | None:
        """Return a resource by its name."""
        found = self._api.get(self._kind.service, **self._named(name))
        return None if found is None else self._observed(found)

    def create(self, resource: Resource, token: str) -> Observed:
        """Create a resource."""
        spec = {
            name: value for name, value in resource.spec.items() if name not in self._kind.defaults or value != self._kind.defaults[name]
        }
        mark = Mark(self._cluster, resource.stack)
        body = {"name": resource.name, "description": mark.description} | self._kind.write(spec)
        self._api.write(self._kind.service, "insert", Request(token), **self._place, **{f"{self._kind.item}_resource": body})
        return Observed(resource.type, resource.name, resource.stack, resource.spec, {"id": self._path(resource.name)})

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Change fields; what others have added to the resource stays."""
        body = {"name": resource.name} | self._kind.write({name: resource.spec[name] for name in fields})
        request, fingerprint = Request(token), str(observed.spec.get("fingerprint") or "")
        try:
            self._change(resource.name, body, request, fingerprint)
        except Outdated:
            self._change(resource.name, body, request, "")
        return Observed(resource.type, resource.name, resource.stack, dict(resource.spec), observed.outputs, created=observed.created)

    def delete(self, observed: Observed, token: str) -> None:
        """Delete a resource."""
        self._api.write(self._kind.service, "delete", Request(token), **self._named(observed.name))

    def _change(self, name: str, body: Json, request: Request, fingerprint: str) -> None:
        if self._kind.has_fingerprint:
            body = body | {"fingerprint": fingerprint or self._fingerprint(name)}
        self._api.patch(self._path(name), body, request)

    def _fingerprint(self, name: str) -> str:
        found = self._api.get(self._kind.service, **self._named(name))
        if found is None:
            raise ResourceNotFound(f"{self._kind.type} {name} is gone")
        return str(found["fingerprint"])

    def _named(self, name: str) -> dict[str, str]:
        return {**self._place, self._kind.item: name}

    def _path(self, name: str) -> str:
        scope = f"regions/{self._place['region']}" if "region" in self._place else "global"
        return f"projects/{self._place['project']}/{scope}/{self._kind.collection}/{name}"

    def _observed(self, found: Json) -> Observed:
        mark, name = mark_of(found), str(found["name"])
        spec = {**self._kind.defaults, **self._kind.read(found)}
        if self._kind.has_fingerprint:
            spec["fingerprint"] = found.get("fingerprint", "")
        outputs = {"id": self._path(name)}
        return Observed(self._kind.type, name, mark.stack, spec, outputs, mark.cluster == self._cluster, created(found))
