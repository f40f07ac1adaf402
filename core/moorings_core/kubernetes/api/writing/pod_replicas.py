"""Replicas in one batch: the first write is defaulted, admitted and validated, and those that are like it become its copies.

Creations from one object differ in name and uid; the copies share their spec, the name of the token's volume included. Status updates of
such pods differ in their addresses. Built-in admission reads none of these. Policies, webhooks and quotas may, and where there are any,
each write is decided by itself.
"""

from collections.abc import Mapping

from moorings_core.base.scheme.validation.legacy_ips import is_plain_ipv4
from moorings_core.kubernetes.api.cache.collection import Collection
from moorings_core.kubernetes.api.cache.watch_cache import put_record, store_key
from moorings_core.kubernetes.api.encoding import body_validation
from moorings_core.kubernetes.api.name_generator import generate_name, new_uid
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.ports.client import Create, Update, Write
from moorings_core.ports.objects import Key, Object, key_of

from .committer import Pending

ADDRESSES = {"podIP": "podIPs", "hostIP": "hostIPs"}
NO_ADDRESSES = dict.fromkeys((*ADDRESSES, *ADDRESSES.values()))
OF_EACH_POD = dict.fromkeys(("name", "uid", "resourceVersion", "creationTimestamp", "labels"))
"""Metadata that has no part in the decision on a status; labels come to differ with the zones of the nodes"""


class Precedent:
    """A decided write of a pod, of which later ones may be copies."""

    def __init__(self, write: Write, decided: Pending, pods: Collection) -> None:
        self._write, self._decided, self._pods = write, decided, pods
        self._likeness = self._likeness_of(write) if decided.operation is not None and not decided.removed else None

    def copy(self, write: Write, context: Context) -> Pending | None:
        """Return the decision on a write that is like this one, else None."""
        if write is self._write and isinstance(write, Create) and not write.subresource and not write.object["metadata"].get("name"):
            return self._creation()
        if isinstance(write, Update) and self._likeness is not None and self._likeness_of(write) == self._likeness:
            return self._status_update(write.object, context)
        return None

    def _creation(self) -> Pending:
        first, metadata = self._decided, self._decided.result["metadata"]
        while self._pods.get(key := Key(metadata["namespace"], generate_name(metadata["generateName"]))) is not None:
            continue
        pod = {**first.result, "metadata": {**metadata, "name": key.name, "uid": new_uid()}}
        return Pending(first.resource, pod, put_record(store_key("", "pods", key), pod, 0))

    def _likeness_of(self, write: Write) -> tuple[Object, ...] | None:
        """Return all that the decision on a status update depends on, if that gives a stored pod its first addresses."""
        if not isinstance(write, Update) or write.subresource != "status" or (stored := self._pods.get(key_of(write.object))) is None:
            return None
        new, old = write.object, stored.object
        status, before = new.get("status"), old["status"]
        if new["metadata"] is not old["metadata"] or "spec" not in new or new["spec"] is not old["spec"] or not isinstance(status, dict):
            return None
        if not before.keys().isdisjoint(NO_ADDRESSES) or not all(_has_one(status, field) for field in ADDRESSES):
            return None
        spec: Object = old["spec"] | {"nodeName": bool(old["spec"].get("nodeName"))}
        return old["metadata"] | OF_EACH_POD, spec, before, {**status, **NO_ADDRESSES}

    def _status_update(self, given: Object, context: Context) -> Pending:
        key, first = key_of(given), self._decided.result
        addresses = {field: given["status"][field] for field in NO_ADDRESSES}
        metadata = dict(given["metadata"])
        if "managedFields" in first["metadata"]:
            metadata["managedFields"] = [_with_addresses(entry, addresses) for entry in first["metadata"]["managedFields"]]
        pod = {**first, "metadata": metadata, "spec": given["spec"], "status": first["status"] | addresses}
        return Pending(self._decided.resource, pod, body_validation.record(store_key("", "pods", key), pod, context, self._pods.get(key)))


def _has_one(status: Object, field: str) -> bool:
    address = status.get(field)
    return isinstance(address, str) and is_plain_ipv4(address) and status.get(ADDRESSES[field]) == [{"ip": address}]


def _with_addresses(entry: Object, addresses: Mapping[str, object]) -> Object:
    """Return an entry of managedFields for another pod: the items of podIPs are managed by their addresses. hostIPs is atomic."""
    status = entry["fieldsV1"].get("f:status") or {}
    if "f:podIPs" not in status:
        return entry
    items = {f'k:{{"ip":"{addresses["podIP"]}"}}' if name.startswith("k:") else name: below for name, below in status["f:podIPs"].items()}
    return {**entry, "fieldsV1": {**entry["fieldsV1"], "f:status": {**status, "f:podIPs": items}}}
