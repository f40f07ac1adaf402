"""Node port allocation: a record for each node port of a Service, made and removed in the commit that writes the Service.

That a record is created is what makes a port unique between servers that share a store. Records are in the store and its cache only:
no kind of the API shows them. Upstream has one bitmap for all ports, changed by compare and swap (registry/core/service/portallocator);
here two Services that get different ports do not conflict.
"""

from moorings_core.kubernetes.api.cache.watch_cache import WatchCache, put_record, store_key
from moorings_core.ports.objects import Key, Object, key_of, name_of
from moorings_core.ports.store import DeleteRecord, Operation

GROUP = ""
PLURAL = "nodeports"


def ports_of(service: Object | None) -> set[int]:
    """Return the ports that a Service has on every node, healthCheckNodePort included."""
    spec = (service or {"spec": {}})["spec"]
    found = {port["nodePort"] for port in spec.get("ports") or () if port.get("nodePort")}
    return found | ({spec["healthCheckNodePort"]} if spec.get("healthCheckNodePort") else set())


def recorded(cache: WatchCache) -> set[int]:
    """Return the ports that have a record."""
    return {int(name_of(stored.object)) for stored in cache.collection(GROUP, PLURAL).select()}


def unrecorded(cache: WatchCache) -> list[Key]:
    """Return the Services that have ports without a record: they were made before there were any."""
    known = recorded(cache)
    return [key_of(stored.object) for stored in cache.collection("", "services").select() if ports_of(stored.object) - known]


def records(cache: WatchCache, new: Object | None, old: Object | None) -> list[Operation]:
    """Return the operations that record a change of a Service's node ports. Services older than the records get theirs with it."""
    service = new or old
    assert service is not None
    owner = {name: service["metadata"][name] for name in ("namespace", "name")}
    before, after = ports_of(old), ports_of(new)
    known = {number for number in before | after if _owner(cache, number) == owner}
    made: list[Operation] = [put_record(_place(n), _record(n, owner), expect=0) for n in sorted(after - known)]
    return [*made, *(DeleteRecord(_place(n)) for n in sorted((before & known) - after))]


def _owner(cache: WatchCache, number: int) -> Object | None:
    found = cache.collection(GROUP, PLURAL).get(Key("", str(number)))
    return found.object["spec"] if found is not None else None


def _record(number: int, owner: Object) -> Object:
    return {"metadata": {"name": str(number)}, "spec": owner}


def _place(number: int) -> str:
    return store_key(GROUP, PLURAL, Key("", str(number)))
