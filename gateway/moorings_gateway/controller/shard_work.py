"""The reconcilers that exist once for each shard of nodes, and when they are due."""

from collections.abc import Iterable, Iterator

from moorings_core.client.resources import ENDPOINT_SLICES, NODES, ROLE_BINDINGS, SERVICES
from moorings_core.ports.objects import Key, Object, key_of, name_of

from .ownership import SINGLE_KEY, owner_of
from .view import Cache, Work

# Values of `Work.reconciler`
SLICES = "EndpointSlices#"
BINDING = "NodeBinding#"


def restore(cache: Cache) -> list[Work]:
    """Give all selected nodes their shards, and return the work of these."""
    selected = {name_of(node) for node in cache.informers[NODES].by_index("selected", "true")}
    cache.shards.restore(selected, set(_listed(cache)))
    return [work for shard in cache.shards.nodes for work in _of_shard(cache, shard)]


def node_changed(cache: Cache, name: str, node: Object | None) -> Iterable[Work]:
    """Queue the readers of a node's shard; return the work of a new one, which has no readers yet."""
    before = len(cache.shards.nodes)
    shard = cache.shards.add(name) if node and node["selected"] else cache.shards.remove(name)
    cache.invalidate(("shard", shard))
    return _of_shard(cache, shard) if shard is not None and len(cache.shards.nodes) > before else ()


def of_service(cache: Cache, key: Key) -> Iterator[Work]:
    """Yield the work for the EndpointSlices of a Service."""
    return (_work(SLICES, shard, key) for shard in cache.shards.nodes)


def _of_shard(cache: Cache, shard: int) -> list[Work]:
    services = cache.informers[SERVICES].by_index("owned", "true")
    return [_work(BINDING, shard, SINGLE_KEY), *(_work(SLICES, shard, key_of(each)) for each in services)]


def _work(reconciler: str, shard: int, key: Key) -> Work:
    return Work(reconciler.replace("#", str(shard)), key)


def _listed(cache: Cache) -> Iterator[tuple[int, str]]:
    for resource in (ENDPOINT_SLICES, ROLE_BINDINGS):
        for obj in cache.informers[resource].items.values():
            if (owner := owner_of(obj)) and (shard := owner.shard) is not None:
                yield from ((shard, name) for name in obj["nodes"])
