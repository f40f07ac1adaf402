"""Replicas: pods that one batch creates from the same object. The first is defaulted, admitted and validated; the others are its copies.

That holds only where nothing that decides on a pod reads its generated name or its uid. Built-in admission does not; policies, webhooks
and quotas may, and with them each pod is decided by itself. Copies share their spec, the name of the token's volume included.
"""

from __future__ import annotations

from dataclasses import replace

from moorings_core.ports.client import Create, Write
from moorings_core.ports.objects import Key

from .collection import Collection
from .committer import Pending
from .name_generator import generate_name, new_uid
from .watch_cache import put_record, store_key


def is_replica(write: Write) -> bool:
    """Whether a write creates a pod under a generated name."""
    if not isinstance(write, Create) or write.subresource or (write.resource.group, write.resource.plural) != ("", "pods"):
        return False
    return not write.object.get("metadata", {}).get("name")


def another_replica(first: Pending, pods: Collection) -> Pending:
    """Return the creation of a pod that differs from a decided one in name and uid."""
    metadata = first.result["metadata"]
    while pods.get(key := Key(metadata["namespace"], generate_name(metadata["generateName"]))) is not None:
        continue
    pod = {**first.result, "metadata": {**metadata, "name": key.name, "uid": new_uid()}}
    return replace(first, result=pod, operation=put_record(store_key("", "pods", key), pod, 0))
