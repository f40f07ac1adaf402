"""Live reads that a pure reconcile asks for, where its caches may be stale or have nothing."""

from dataclasses import dataclass
from typing import Protocol, runtime_checkable

from moorings_core.ports.objects import Object, Resource


@dataclass(frozen=True, slots=True)
class LiveRead:
    """A live read, where a cache may be stale: of an object, or of a collection when name is "".

    Of a collection the answer has all objects. Without `whole` it has 500 at most, which only shows whether there are any.
    """

    resource: Resource
    namespace: str
    name: str = ""
    whole: bool = True
    subresource: str = ""


@dataclass(frozen=True, slots=True)
class RawRead:
    """A GET of an aggregated API without watches, such as the metrics APIs; query: (name, value) each."""

    path: str
    query: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True)
class TrialCreate:
    """A dry run of a creation, which shows what admission says. body: the object as JSON, because reads are keys."""

    resource: Resource
    body: str


@runtime_checkable
class TrialClient(Protocol):
    """A client that can answer a `TrialCreate`."""

    async def try_create(self, resource: Resource, obj: Object) -> Object:
        """Do as `create`, but store nothing."""


Read = LiveRead | RawRead | TrialCreate
