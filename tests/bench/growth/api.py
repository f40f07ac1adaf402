"""Rows of the API server: each admission step, the node authorizer, and the fan-out of a change to the watches of all agents."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from functools import partial

from moorings_core.client.resources import LEASES, NODES, PODS, SERVICES
from moorings_core.kubernetes.api.access import attributes as access
from moorings_core.kubernetes.api.access import bootstrap_policy
from moorings_core.kubernetes.api.access.node_authorizer import NodeAuthorizer
from moorings_core.kubernetes.api.access.node_view import NodeIndexes
from moorings_core.kubernetes.api.admission import chain
from moorings_core.kubernetes.api.admission.attributes import Attributes
from moorings_core.kubernetes.api.admission.node_restriction import NodeRestriction
from moorings_core.kubernetes.api.admission.plugin import ClusterView, PluginStep
from moorings_core.kubernetes.api.cache.collection import Change, Stored
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.reading.watches import Watcher, WatchOptions
from moorings_core.kubernetes.api.requests.context import Context, User, WriteOptions
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Resource, key_of

from . import changes, cluster
from .fake_api import FakeApi
from .meter import Meter

QUOTA, RESTRICTION, POLICIES = "admission ResourceQuota", "admission NodeRestriction", "admission policies and webhooks"
AUTHORIZER, FAN_OUT = "node authorizer", "watches, of each agent its pods and its Node"
STEPS: tuple[PluginStep, ...] = (*chain.mutating_steps(), *chain.validating_steps())
AGENT = User("system:node:n0", ("system:nodes",))


def rows() -> list[str]:
    """Return the names of the rows; a plugin that is added to the chain has one."""
    return [*dict.fromkeys(f"admission {step.plugin}" for step in STEPS), QUOTA, RESTRICTION, POLICIES, AUTHORIZER, FAN_OUT]


class _Server:
    """A server's parts, on a cache that follows a FakeApi."""

    def __init__(self, api: FakeApi, meter: Meter) -> None:
        self.api, self._meter, self.core = api, meter, RestStorage(ClusterConfig(), MemoryStore())
        self._cache, indexes = self.core.cache, NodeIndexes(self.core.cache)
        for resource, found in api.objects.items():
            collection = self._cache.collection(resource.group, resource.plural)
            for key, obj in found.items():
                collection.put(key, Stored(obj, 1, b""))
        self._authorizer = NodeAuthorizer(self._cache, bootstrap_policy.node_rules(), indexes)
        self._restriction = NodeRestriction(self._cache, "n0", indexes)
        self.events = 0

    async def watch(self, resource: Resource, fields: str) -> None:
        """Be one watch of an agent."""
        watcher = Watcher(self._cache, resource, WatchOptions(fields=fields, version=str(self._cache.revision)))
        async for _ in watcher.events(self.core.reader):
            self.events += 1

    async def fan_out(self, change: changes.Change, number: int) -> None:
        """Bring a change to the cache and its watchers."""
        for _ in change(self.api, number):
            with self._meter.section(FAN_OUT):
                while self.api.changes:
                    self._apply(*self.api.changes.popleft())
                for _ in range(3):
                    await asyncio.sleep(0)

    def _apply(self, resource: Resource, old: dict | None, new: dict | None) -> None:
        collection, key = self._cache.collection(resource.group, resource.plural), key_of(new or old)
        self._cache.revision += 1
        collection.apply(Change(key, self._cache.revision, collection.get(key), new and Stored(new, self._cache.revision, b""), None))

    async def admit(self, write: Callable[[], Attributes], number: int) -> None:
        """Pass a write through every step."""
        a, view = write(), ClusterView(self._cache, self.core.config)
        for step in STEPS:
            if step.concerns(a.operation, (a.resource.group, a.resource.plural), a.subresource):
                with self._meter.section(f"admission {step.plugin}"):
                    step.function(view, a)
        with self._meter.section(POLICIES):
            self.core.admission.policies.mutate(a, lambda: None)
            self.core.admission.policies.validate(a)
            self.core.admission.webhooks.concerns(a.operation, a.resource, a.subresource, a.key.namespace)
        with self._meter.section(QUOTA):
            self.core.admission.quotas.charge(a)
        if a.operation == "UPDATE":
            with self._meter.section(RESTRICTION):
                self._restriction(a.operation, a.resource, a.subresource, a.object, a.old)

    async def authorize(self, verb: str, plural: str, name: str, number: int) -> None:
        """Decide on a request of an agent."""
        with self._meter.section(AUTHORIZER):
            self._authorizer.decide(access.Attributes(AGENT, verb, "", plural, "", cluster.NAMESPACE, name))


def _writes(api: FakeApi) -> Iterator[tuple[str, Callable[[], Attributes]]]:
    """Yield writes as dry runs: for these a quota is evaluated at once."""

    def write(operation: str, resource: Resource, subresource: str, name: str, namespace: str = cluster.NAMESPACE) -> Attributes:
        obj, context = api.read(resource, name, namespace), Context(options=WriteOptions(dry_run=True))
        return Attributes(operation, resource, key_of(obj), deep_copy(obj), obj if operation == "UPDATE" else None, context, subresource)

    yield "pod is created", partial(write, "CREATE", PODS, "", "web-0")
    yield "pod's status", partial(write, "UPDATE", PODS, "status", "logs-0")
    yield "Service is created", partial(write, "CREATE", SERVICES, "", "all")
    yield "node arrives", partial(write, "CREATE", NODES, "", "n0")
    yield "node's label", partial(write, "UPDATE", NODES, "", "n0")
    yield "node's status", partial(write, "UPDATE", NODES, "status", "n0")
    yield "node's lease", partial(write, "UPDATE", LEASES, "", "n0", "kube-node-lease")


async def measure(size: cluster.Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows."""
    server = _Server(FakeApi(size), meter)
    for name, write in _writes(server.api):
        await meter.measure(name, [row for row in chosen if row.startswith("admission")], partial(server.admit, write))
    for verb, plural, name in (("get", "pods", "logs-0"), ("get", "secrets", "of-no-pod"), ("list", "services", "")):
        await meter.measure(f"{verb} {plural}", [row for row in chosen if row == AUTHORIZER], partial(server.authorize, verb, plural, name))
    if FAN_OUT in chosen:
        await _measure_fan_out(server, meter)


async def _measure_fan_out(server: _Server, meter: Meter) -> None:
    server.core.cache.revision = 1
    watches = [(PODS, "spec.nodeName"), (NODES, "metadata.name")]
    tasks = [asyncio.create_task(server.watch(r, f"{field}=n{n}")) for n in range(server.api.size.nodes) for r, field in watches]
    await asyncio.sleep(0)
    for name, change in changes.ALL.items():
        await meter.measure(name, [FAN_OUT], partial(server.fan_out, change))
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    assert server.events, "no watch got an event"
