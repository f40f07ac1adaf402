"""Resources of a cloud: as they should be, and as they are. Plain JSON values, with references where one has to name another."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from .members import MemberRule

Spec = Mapping[str, Any]
"""The fields of a resource that are managed, as JSON values. Lists that have no order are sorted by the provider."""


class ResourceKey(NamedTuple):
    """The name of a resource within its type, e.g. ("target-group", "k8s-default-web-1f2e3d")."""

    type: str
    name: str

    def __str__(self) -> str:
        return f"{self.type}/{self.name}"


class Reference(NamedTuple):
    """Stands in a spec for an output of another resource, which is known once that exists."""

    type: str
    name: str
    output: str = "id"

    def __str__(self) -> str:
        return f"${{{self.type}/{self.name}.{self.output}}}"

    @property
    def key(self) -> ResourceKey:
        """The resource that it refers to."""
        return ResourceKey(self.type, self.name)


@dataclass(frozen=True, slots=True)
class Resource:
    """A resource as it should be. stack: the Service that it is made for, as "namespace/name", or a name for what several share.

    members: the rule of a field that lists nodes, see `Provider.node_kind`.
    """

    type: str
    name: str
    stack: str
    spec: Spec
    members: MemberRule | None = field(default=None, compare=False, repr=False)

    @property
    def key(self) -> ResourceKey:
        """Its type and name."""
        return ResourceKey(self.type, self.name)


@dataclass(frozen=True, slots=True)
class Observed:
    """A resource as it is. spec has the fields that `Resource.spec` has, and may have more.

    outputs: what others refer to, such as "id" or "address". owned: it has the owner tag of this cluster; created: seconds since the
    epoch, None where the cloud does not say.
    """

    type: str
    name: str
    stack: str
    spec: Spec
    outputs: Mapping[str, str] = field(default_factory=dict)
    owned: bool = True
    created: float | None = None

    @property
    def key(self) -> ResourceKey:
        """Its type and name."""
        return ResourceKey(self.type, self.name)


Outputs = Callable[[Reference], str | None]
"""Returns what a reference stands for, None while that is not known"""


def references(value: Any) -> Iterator[Reference]:
    """Yield all references in a value."""
    if isinstance(value, Reference):
        yield value
    elif isinstance(value, Mapping):
        for each in value.values():
            yield from references(each)
    elif isinstance(value, (list, tuple)):
        for each in value:
            yield from references(each)


def resolve(value: Any, outputs: Outputs) -> Any:
    """Return a value with its references replaced; those that are not known yet stay."""
    if isinstance(value, Reference):
        found = outputs(value)
        return value if found is None else found
    if isinstance(value, Mapping):
        return {name: resolve(each, outputs) for name, each in value.items()}
    if isinstance(value, (list, tuple)):
        return [resolve(each, outputs) for each in value]
    return value
