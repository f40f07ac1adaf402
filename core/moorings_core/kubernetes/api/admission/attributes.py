"""Admission attributes: one write as plugins, policies and webhooks see it. Source: upstream's admission.Attributes."""

from dataclasses import dataclass
from typing import Literal

from moorings_core.base.component_helpers.resource_lists import ResourceList
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.objects import Key, Object, Resource

Operation = Literal["CREATE", "UPDATE", "DELETE", "CONNECT"]


@dataclass(slots=True)
class Attributes:
    """The operation, the object and the user of a write.

    object is None for a deletion and may be changed or replaced while the write is being filled in; old is None for a creation and
    never changed. kind is that of the body, which for a subresource may be another than the resource's (a Scale, an Eviction).
    """

    operation: Operation
    resource: Resource
    key: Key
    object: Object | None
    old: Object | None
    context: Context
    subresource: str = ""
    kind: tuple[str, str, str] | None = None
    usage: ResourceList | None = None
    """The object's quota usage, computed once: a pod may have thousands of containers"""

    @property
    def group_version_kind(self) -> tuple[str, str, str]:
        """The group, version and kind of the body."""
        return self.kind or (self.resource.group, self.resource.version, self.resource.kind)

    @property
    def new(self) -> Object:
        """The object of a write that has one."""
        assert self.object is not None, f"a {self.operation} has no object"
        return self.object

    @property
    def name(self) -> str:
        """The name in messages; of an object whose name the server generates it is generateName."""
        if self.key.name:
            return self.key.name
        metadata = (self.object or {}).get("metadata") or {}
        return str(metadata.get("name") or metadata.get("generateName") or "Unknown")

    def forbidden(self, why: str) -> Forbidden:
        """Return the Forbidden error for this write."""
        return status_errors.forbidden(self.resource, self.name, why)
