"""Commits decided writes: stores them with what belongs to them, and waits until they can be read."""

import contextlib
from typing import NamedTuple

from moorings_core.kubernetes.api.admission import Attributes
from moorings_core.kubernetes.api.admission.resource_quota import QuotaEvaluator
from moorings_core.kubernetes.api.allocation.allocation_hooks import Allocators
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.reading.version_conversion import Converter
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.ports.errors import ApiError, Conflict, ServiceUnavailable
from moorings_core.ports.objects import Object, Resource, key_of, name_of
from moorings_core.ports.store import Operation, PreconditionFailed, PutRecord, Store, StoreUnavailable

from .object_strategy import ObjectStrategy


class Pending(NamedTuple):
    """A write that is decided and not yet committed: the response's object, and the operation (None: nothing to store)."""

    resource: Resource
    result: Object
    operation: Operation | None
    removed: bool = False
    strategy: ObjectStrategy | None = None
    """Of the kind, where the object may have to be converted before it is stored"""
    charge: Attributes | None = None
    """The write as ResourceQuota charges it, if any quota applies"""
    related: tuple[Operation, ...] = ()
    """What belongs to the write and is committed with it: a Service's IPAddress objects and records of node ports"""


class Committer:
    """The last step of the write path."""

    def __init__(self, cache: WatchCache, store: Store, quotas: QuotaEvaluator, allocators: Allocators, converter: Converter) -> None:
        self._cache, self._store, self._quotas, self._allocators, self._converter = cache, store, quotas, allocators, converter

    async def commit(self, pending: Pending, context: Context) -> Object:
        """Store a decided write and return the object with its version. Raises Conflict, AlreadyExists, ServiceUnavailable."""
        if pending.operation is None or context.options.dry_run:
            self.release_reservations(pending)
            return pending.result
        try:
            operation = await self._converted(pending, pending.operation)
            if pending.charge is None:
                revision, *rest = await self._store.commit([operation, *pending.related])
                await self._cache.wait_for(max(revision, *rest) if rest else revision)
            else:
                revision = await self._quotas.commit(pending.charge, operation, pending.related)
        except PreconditionFailed as error:
            await self._seen(max(error.have, self._store.revision))
            raise _lost(pending, error) from error
        except StoreUnavailable as error:
            raise status_errors.not_stored(error) from error
        except TimeoutError as error:
            raise ServiceUnavailable("the write is stored, but not yet visible here") from error
        finally:
            self.release_reservations(pending)
        return self.committed_object(pending, revision)

    async def _seen(self, revision: int) -> None:
        """Wait, within bounds, until the cache has the change that a write conflicted with."""
        with contextlib.suppress(TimeoutError):
            await self._cache.wait_for(revision)

    async def _converted(self, pending: Pending, operation: Operation) -> Operation:
        """Return the operation with the object converted to the storage version by a webhook, if its kind has one."""
        return operation if pending.strategy is None else await pending.strategy.convert(pending.result, operation)

    def release_reservations(self, pending: Pending) -> None:
        """Release the reservations of a write that is now stored, or never will be."""
        self._allocators.release(pending.resource, pending.result)

    def committed_object(self, pending: Pending, revision: int) -> Object:
        """Return the stored object of a committed write."""
        if pending.removed:
            return pending.result
        found = self._cache.collection(pending.resource.group, pending.resource.plural).get(key_of(pending.result))
        if found is not None and found.revision == revision and not self._converter.converts(pending.resource):
            return found.object
        metadata = {**pending.result["metadata"], "resourceVersion": str(revision)}
        return {**pending.result, "metadata": metadata}


class AddressLost(Conflict):
    """Another server has allocated an address or a node port that was free when the write was decided."""


def _lost(pending: Pending, error: PreconditionFailed) -> ApiError:
    name = name_of(pending.result)
    if any(error.key == each.key for each in pending.related):
        return AddressLost(f"the address or the node port of {name} was allocated to another Service meanwhile; please try again")
    if isinstance(pending.operation, PutRecord) and pending.operation.expect == 0:
        return status_errors.already_exists(pending.resource, name)
    return status_errors.not_found(pending.resource, name) if error.have == 0 else status_errors.conflict(pending.resource, name)
