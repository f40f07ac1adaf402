"""The API as a component on a node has it: with the rights of a node, and not always there."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import aclosing, contextmanager
from typing import Any, cast

from moorings_core.kubernetes.api.access import bootstrap_policy
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.node_authorizer import NODES, PREFIX, NodeAuthorizer
from moorings_core.kubernetes.api.access.node_view import NodeIndexes
from moorings_core.kubernetes.api.access.rbac import RbacAuthorizer
from moorings_core.kubernetes.api.admission.extensions import node_secrets
from moorings_core.kubernetes.api.admission.node_restriction import NodeRestriction
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.client import ObjectList, WatchEvent
from moorings_core.ports.errors import Forbidden, ServiceUnavailable
from moorings_core.ports.objects import Object, Resource, name_of
from moorings_testing.api import AUTHENTICATED, InMemoryApi
from moorings_testing.client import UserClient
from moorings_testing.waiting import POLL_SECONDS


class NodeClient(UserClient):
    """The client of a node's agent: a test can hold back collections, or take the whole API away."""

    def __init__(self, api: InMemoryApi, node: str) -> None:
        core, indexes = api.core, NodeIndexes(api.core.cache)
        nodes = NodeAuthorizer(core.cache, bootstrap_policy.node_rules(), indexes, node_secrets)
        access = UnionAuthorizer({"node": nodes, "rbac": RbacAuthorizer(core.cache)})
        self._restriction = NodeRestriction(core.cache, node, indexes, access)
        super().__init__(core, access, User(f"{PREFIX}{node}", (NODES, AUTHENTICATED)), self._guard)
        self.refused: list[str] = []
        """What the node was not allowed to do"""
        self.held: frozenset[Resource] = frozenset()
        """Collections that are not answered for now"""
        self.awaited: set[Resource] = set()
        """Those that the component has requested meanwhile"""
        self.away = False
        self.failures = 0
        """Requests that have failed because the API was away"""

    async def list(self, resource: Resource, namespace: str = "", **selection: Any) -> ObjectList:
        """Return a page of a collection."""
        await self._released(resource)
        return await super().list(resource, namespace, **selection)

    async def watch(
        self, resource: Resource, namespace: str = "", *, since: str, labels: str = "", fields: str = ""
    ) -> AsyncIterator[WatchEvent]:
        """Yield changes after a version. While the API is away, the next one breaks the connection."""
        await self._released(resource)
        events = super().watch(resource, namespace, since=since, labels=labels, fields=fields)
        async with aclosing(cast("Any", events)):
            async for event in events:
                self._reach()
                yield event

    async def _released(self, resource: Resource) -> None:
        while resource in self.held:
            self.awaited.add(resource)
            await asyncio.sleep(POLL_SECONDS)

    def _reach(self) -> None:
        if self.away:
            self.failures += 1
            raise ServiceUnavailable("the API server is away")

    def _check(self, verb: str, resource: Resource, namespace: str = "", name: str = "", subresource: str = "") -> None:
        self._reach()
        with self._noted():
            super()._check(verb, resource, namespace, name, subresource)

    def _guard(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        with self._noted():
            self._restriction(operation, resource, subresource, new, old)

    @contextmanager
    def _noted(self) -> Iterator[None]:
        try:
            yield
        except Forbidden as error:
            self.refused.append(str(error))
            raise


async def node_client(api: InMemoryApi, node: str) -> NodeClient:
    """Return the client of a node, with the roles that nodes have in every cluster."""
    for resource, obj in bootstrap_policy.objects():
        if name_of(obj) == bootstrap_policy.NODE_ROLE:
            await api.client.create(resource, obj)
    return NodeClient(api, node)
