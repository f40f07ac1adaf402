"""Which cluster a store holds. Its ID is the UID of the namespace kube-system, which survives restores, store swaps and CA rotations."""

from __future__ import annotations

from datetime import UTC, datetime

import orjson

from moorings_core.ports.objects import uid_of
from moorings_core.ports.store import Store

KEY = "core/namespaces//kube-system"


async def cluster_id(store: Store) -> str:
    """Return the ID of the cluster in a store that decrypts, "" if no server has started on it. Raises StoreError."""
    record = await store.get(KEY)
    return uid_of(orjson.loads(record.value)) if record else ""


async def creation_time(store: Store) -> datetime:
    """Return when a server first started on the cluster's store, or 1970 if that is not recorded. Raises StoreError."""
    record = await store.get(KEY)
    stamp = orjson.loads(record.value)["metadata"].get("creationTimestamp") if record else None
    return datetime.fromisoformat(stamp) if stamp else datetime.fromtimestamp(0, UTC)
