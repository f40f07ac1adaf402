"""The controller's loop: a change queues the reconcilers that have read the object, and their outcomes are written."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from typing import Any

import orjson

from moorings_core.client.events import EventRecorder
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import NODES, SECRETS, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.gateway import CONTROLLER, NAMESPACE, Parameters
from moorings_core.ports.objects import Key, Object, Resource, key_of, namespace_of
from moorings_gateway import resources

from . import (
    backends,
    classes,
    fragment_size,
    gateways,
    ingresses,
    load_balancer,
    local_issuer,
    node_access,
    routes,
    shard_work,
    swap_checks,
    writer,
)
from .conditions import Problem
from .informers import INDEXES, OWNED, essence, informers
from .install import install
from .listeners import parent_of
from .node_ports import NodePorts
from .ownership import HOST_AGES, NODE_PORTS, PARAMETERS, SINGLE_KEY, STANDBY_PORTS, digest_of, owner_of
from .shard_work import BINDING, SLICES
from .view import Cache, Outcome, View, Work

Reconciler = Callable[[View, Key], Outcome]
OF_OBJECTS: Mapping[Resource, Reconciler] = {
    **{resource: partial(routes.reconcile_route, resource) for resource in resources.ROUTES},
    resources.INGRESSES: ingresses.reconcile_ingress,
    resources.GATEWAYS: gateways.reconcile_gateway,
    resources.BACKEND_TLS_POLICIES: backends.reconcile_policy,
    resources.GATEWAY_CLASSES: classes.reconcile_gateway_class,
}
SINGLE: Mapping[str, Reconciler] = {
    "NodeAccess": node_access.reconcile_access,
    "LocalAuthority": local_issuer.reconcile_authority,
    "IngressFrontends": classes.reconcile_ingress_frontends,
}
CERTIFICATE = "LocalCertificate"
RECONCILERS: Mapping[str, Callable[..., Outcome]] = {
    **SINGLE,
    BINDING: node_access.reconcile_binding,
    SLICES: load_balancer.reconcile_slices,
    **{resource.kind: reconciler for resource, reconciler in OF_OBJECTS.items()},
    CERTIFICATE: local_issuer.reconcile_certificate,
}
"""In the order of a start: one whose outcome adds to a counter comes before those that read it. Those of shards take theirs first"""
WITHOUT_OBJECT = {*SINGLE, BINDING}
SYNC_SECONDS = 600


class GatewayController:
    """The component beside the API server, for any data plane. It is a `ports.gateway.SwappableController`."""

    def __init__(self, client: Client, parameters: Mapping[str, Any]) -> None:
        self._client, self._events = client, EventRecorder(client, CONTROLLER)
        self._parameters = parameters
        self._warned: dict[Work, set[tuple[str, str]]] = {}
        self.stand_by(None)

    def stand_by(self, parameters: Parameters | None) -> None:
        """Keep the nodes and ports of a swap's other choice ready as well."""
        self._standby = parameters
        self._queue: KeyedWorker[Work] = KeyedWorker("gateway", self._reconcile)
        self._informers = informers(self._client, self._parameters, parameters)
        self._cache = Cache(self._informers, self._parameters, self._queue.add)
        self._cache.node_ports = NodePorts.of(self._parameters, parameters)

    async def refusal(self, present: Parameters) -> str:
        """Return why these parameters can't replace the present ones, "" if they can."""
        return await swap_checks.refusal(self._client, self._parameters, present)

    async def awaited(self, nodes: Sequence[Object]) -> str:
        """Return what is missing until these parameters are in effect, "" if nothing is."""
        return await swap_checks.awaited(self._client, self._parameters, nodes)

    async def run(self) -> None:
        """Run until cancelled."""
        try:
            await self._serve()
        finally:
            self.stand_by(self._standby)  # another leader may write before the next term

    async def _serve(self) -> None:
        channel = await install(self._client, self._parameters.get("channel", "standard"))  # a user may have applied another
        self._cache.parameters = {**self._parameters, "channel": channel, PARAMETERS: digest_of(dict(self._parameters))}
        async with asyncio.TaskGroup() as tasks:
            for informer in self._informers.values():
                tasks.create_task(informer.run())
            for informer in self._informers.values():
                await informer.synced(SYNC_SECONDS)
            self._start()
            tasks.create_task(self._events.run())
            tasks.create_task(self._queue.run())

    def _start(self) -> None:
        host_ages: dict[Key, str] = {}
        for secret in self._informers[SECRETS].items.values():
            owner, ports = owner_of(secret), secret["metadata"]["annotations"].get(NODE_PORTS)
            if owner and ports and namespace_of(secret) == NAMESPACE:
                standby = secret["metadata"]["annotations"].get(STANDBY_PORTS, "{}")
                self._cache.node_ports.restore(str(owner), orjson.loads(ports), orjson.loads(standby))
            if owner and owner.kind == resources.INGRESSES.kind:
                host_ages[owner.key] = secret["metadata"]["annotations"].get(HOST_AGES, "")
        self._cache.host_ages.restore(self._informers[resources.INGRESSES].items.values(), host_ages, datetime.now(UTC))
        found = {Work(kind, SINGLE_KEY) for kind in SINGLE} | set(shard_work.restore(self._cache))
        for resource, informer in self._informers.items():
            found.update(work for obj in informer.items.values() for work in _works(self._cache, resource, obj))
            informer.on_change(partial(self._changed, resource), known=False)
        rank = {kind: number for number, kind in enumerate(RECONCILERS)}
        for work in sorted(found, key=lambda each: rank[each.reconciler]):
            self._queue.add(work)

    def _changed(self, resource: Resource, old: Object | None, new: Object | None) -> None:
        states = [obj for obj in (old, new) if obj is not None]
        if resource == resources.INGRESSES:
            self._cache.host_ages.observe(key_of(states[0]), new, datetime.now(UTC))
        for work in {work for obj in states for work in _works(self._cache, resource, obj)}:
            self._queue.add(work)
        if essence(resource, old) != essence(resource, new):
            self._cache.invalidate((resource, key_of(states[0])))
            for work in shard_work.node_changed(self._cache, key_of(states[0]).name, new) if resource == NODES else ():
                self._queue.add(work)
            for name, function in INDEXES.get(resource, {}).items():
                for value in {value for obj in states for value in function(obj)}:
                    self._cache.invalidate_index(resource, name, value, key_of(states[0]).namespace)

    async def _reconcile(self, work: Work) -> float | None:
        await asyncio.sleep(0)  # work without writes would never let the server's other tasks run
        shard = () if work.shard is None else (work.shard,)
        outcome = RECONCILERS[work.reconciler](*shard, self._cache.view(work, datetime.now(UTC)), work.key)
        self._cache.node_ports.add_standby_ports(str(work), outcome.fragment.get("frontends", ()))
        self._queue_certificates(self._cache.count(work, outcome.counts))
        source = self._source(work)
        if (
            source is None
            and work.reconciler not in WITHOUT_OBJECT
            and not outcome.objects
            and not self._cache.counters.get(("issue", work.key))
        ):
            self._cache.release(work)
        if not fragment_size.fits(outcome.fragment):
            outcome.fragment = fragment_size.closed_fragment(outcome.fragment)
            outcome.warnings[:0] = [(source, "TooLarge", fragment_size.TOO_LARGE)] if source else []
        try:
            writes = writer.plan(work, outcome, self._informers)
        except Problem as problem:
            self._warn(work, [(source, problem.reason, problem.message)] if source else [])
            if outcome.fragment:  # the version that is being served may lack a new restriction
                for write in writer.plan(work, replace(outcome, objects=[]), self._informers):
                    await writer.apply(self._client, write)
            raise
        self._warn(work, outcome.warnings)
        for write in writes:
            await writer.apply(self._client, write)
        return outcome.again

    def _source(self, work: Work) -> Object | None:
        resource = SERVICES if work.reconciler == SLICES else next((each for each in OF_OBJECTS if each.kind == work.kind), None)
        return self._informers[resource].items.get(work.key) if resource else None

    def _queue_certificates(self, topics: set[Hashable]) -> None:
        for topic in topics:
            if isinstance(topic, tuple) and topic[0] == "issue":
                self._queue.add(Work(CERTIFICATE, topic[1]))

    def _warn(self, work: Work, warnings: list[tuple[Object, str, str]]) -> None:
        """Write the Events that are new since the last time."""
        before = self._warned.pop(work, set())
        for obj, reason, message in warnings:
            if (reason, message) not in before:
                before.add((reason, message))
                self._events.event(obj, "Warning", reason, message)
        if warnings:
            self._warned[work] = {(reason, message) for _, reason, message in warnings}


def _works(cache: Cache, resource: Resource, obj: Object) -> Iterator[Work]:
    """Yield the reconcilers that write an object or its status."""
    if resource in OF_OBJECTS:
        yield Work(resource.kind, key_of(obj))
    elif resource == resources.LISTENER_SETS:
        yield Work(resources.GATEWAYS.kind, parent_of(obj))
    elif (
        resource in OWNED
        and (owner := owner_of(obj))
        and owner.reconciler in RECONCILERS
        and (owner.reconciler not in WITHOUT_OBJECT or owner.key == SINGLE_KEY)
    ):
        yield owner
        if resource == SERVICES:
            yield from shard_work.of_service(cache, key_of(obj))
