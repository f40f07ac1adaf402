"""Allocators: what the server itself hands out to new objects, such as addresses and ports. Most kinds need none.

Source: the Begin hooks of apiserver's registry.Store (BeginCreate, BeginUpdate, AfterDelete).
"""

from collections.abc import Mapping, Sequence
from typing import Protocol

from moorings_core.kubernetes.api.offload import on_loop
from moorings_core.ports.objects import Object, Resource
from moorings_core.ports.store import Operation


class Allocator(Protocol):
    """What one kind is given."""

    contended: bool
    """Whether another server may have given the same away meanwhile, so that a creation is tried again"""

    def allocate_for_create(self, obj: Object, existing: Object | None, *, dry_run: bool) -> None:
        """Fill in a new object; existing: one of the same name, which causes the refusal. Raises Invalid."""

    def allocate_for_update(self, new: Object, old: Object, *, dry_run: bool) -> None:
        """Fill in an updated object. Raises Invalid."""

    def records(self, new: Object | None, old: Object | None = None) -> Sequence[Operation]:
        """Return what is committed with the object."""

    def release(self, obj: Object) -> None:
        """Release a reservation: the object is in the cache, or was not stored."""


class NoAllocator:
    """For kinds that are given nothing."""

    contended = False

    def allocate_for_create(self, obj: Object, existing: Object | None, *, dry_run: bool) -> None:
        """Do nothing."""

    def allocate_for_update(self, new: Object, old: Object, *, dry_run: bool) -> None:
        """Do nothing."""

    def records(self, new: Object | None, old: Object | None = None) -> Sequence[Operation]:
        """Return nothing."""
        return ()

    def release(self, obj: Object) -> None:
        """Do nothing."""


NOTHING = NoAllocator()


class Allocators:
    """The allocator of each kind."""

    def __init__(self, services: Allocator) -> None:
        self._by_kind: Mapping[tuple[str, str], Allocator] = {("", "services"): services}

    def of(self, resource: Resource) -> Allocator:
        """Return the allocator of a kind, NOTHING for most."""
        return self._by_kind.get((resource.group, resource.plural), NOTHING)

    def records(self, resource: Resource, new: Object | None, old: Object | None = None) -> tuple[Operation, ...]:
        """Return what is committed with an object."""
        return tuple(self.of(resource).records(new, old))

    def release(self, resource: Resource, obj: Object) -> None:
        """Release what an object has reserved: it is in the cache, or was not stored."""
        if (allocator := self.of(resource)) is not NOTHING:
            on_loop(allocator.release, obj)
