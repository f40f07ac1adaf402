"""Live reads that a pure reconcile asks for, where its caches may be stale or have nothing."""

from dataclasses import dataclass

from moorings_core.ports.objects import Resource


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


Read = LiveRead | RawRead
