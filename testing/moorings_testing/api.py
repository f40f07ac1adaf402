"""Tests can run the real API server in their own process. It uses a store in memory and no HTTP, and starts in milliseconds."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from moorings_core.base.scheme.custom_resources import served_kinds
from moorings_core.base.scheme.kinds import Kind
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES, SERVICE_ACCOUNTS
from moorings_core.kubernetes.api import bootstrap
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.rbac import RbacAuthorizer
from moorings_core.kubernetes.api.apiextensions.crd_controller import CrdController
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import MASTERS, Context, User, WriteOptions
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.controllers.framework import Controller
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import NotFound, first_cause
from moorings_core.ports.objects import Key, Object, name_of

from .client import UserClient, wait_for_definition

AUTHENTICATED = "system:authenticated"
ADMINISTRATOR = User("admin", (MASTERS, AUTHENTICATED))
SERVICE_ACCOUNT = "system:serviceaccount:"
STRICT = WriteOptions(field_validation="Strict")
DEFAULT = ClusterConfig()


class InMemoryApi:
    """An API server for one test. It has no nodes, and only the controllers that the test runs, so pods stay as they are written."""

    def __init__(self, core: RestStorage, definitions: CrdController) -> None:
        self.core = core
        """The server's own parts, for tests of moorings itself."""
        self._definitions = definitions
        self._access = UnionAuthorizer({"rbac": RbacAuthorizer(core.cache)})
        self.client = UserClient(core, self._access, ADMINISTRATOR, definitions=definitions)
        """A client that may do everything."""

    def client_of(self, user: str, *groups: str) -> UserClient:
        """Return a client that acts as a user in the given groups, with the permissions that RBAC grants.

        Only the roles that the test creates exist. Checks on a write's content, such as NodeRestriction and privilege escalation, are off.

        Args:
            user: A user's name, or "system:serviceaccount:NAMESPACE:NAME" for a service account.
            *groups: The user's groups. "system:authenticated" is added, and so are a service account's own groups.
        """
        if user.startswith(SERVICE_ACCOUNT):
            groups = (*groups, "system:serviceaccounts", f"system:serviceaccounts:{user.removeprefix(SERVICE_ACCOUNT).partition(':')[0]}")
        return UserClient(self.core, self._access, User(user, (*groups, AUTHENTICATED)), definitions=self._definitions)

    async def create(self, *objects: Object) -> Object:
        """Create objects of any kind in order, with their status if they have one, and return the last as stored.

        The default namespace is "default". A CustomResourceDefinition is served by the time that the call returns.

        Raises:
            ApiError: The API refuses an object, for example because of an unknown kind or field.
            TypeError: No object was given.
        """
        if not objects:
            raise TypeError("create() needs an object")
        return [await self._create(obj) for obj in objects][-1]

    async def create_namespace(self, name: str) -> None:
        """Create a Namespace with the ServiceAccount `default`, without which the API accepts no pod there."""
        await self.client.create(NAMESPACES, {"metadata": {"name": name}})
        await self.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": name}})

    @asynccontextmanager
    async def running(self, *controllers: Controller) -> AsyncIterator[None]:
        """Run controllers during an `async with` block. An error that stops them also ends the block, and is raised from it."""
        from moorings_core.kubernetes.controllers.manager import Manager

        manager = Manager(LocalClient(self.core, ADMINISTRATOR), self.core.config, resources=[])
        manager.controllers = list(controllers)
        try:
            async with asyncio.TaskGroup() as tasks:
                work = tasks.create_task(manager.run())
                yield
                work.cancel()
        except BaseExceptionGroup as errors:
            raise first_cause(errors) from None

    async def _create(self, obj: Object) -> Object:
        kind, given = self._kind_of(obj), deep_copy(obj)
        metadata = given.setdefault("metadata", {})
        namespace = metadata.get("namespace", "default") if kind.resource.namespaced else ""
        status = deep_copy(given.get("status"))
        made = await self.core.writer.create(kind, namespace, given, Context(ADMINISTRATOR, STRICT))
        name = name_of(made)
        if status and "status" in kind.subresources:
            context = Context(ADMINISTRATOR, STRICT)
            made = await self.core.writer.patch(kind, Key(namespace, name), {"status": status}, "merge", context, "status")
        if kind.resource == CUSTOM_RESOURCE_DEFINITIONS:
            await wait_for_definition(self._definitions, name)
            return await self.client.get(CUSTOM_RESOURCE_DEFINITIONS, name)
        return deep_copy(made)  # what the server returns is its own

    def _kind_of(self, obj: Object) -> Kind:
        group, _, version = obj["apiVersion"].rpartition("/")
        kind = self.core.scheme.by_kind(group, version, obj["kind"])
        if kind is None:
            raise NotFound(f"no kind {obj['kind']} in {obj['apiVersion']}: create its CustomResourceDefinition first")
        return kind


@asynccontextmanager
async def in_memory_api(config: ClusterConfig = DEFAULT) -> AsyncIterator[InMemoryApi]:
    """Run an API server in this process during an `async with` block, with the standard namespaces and priority classes.

    Args:
        config: The cluster file, from which the API takes settings such as the Service ranges.
    """
    core = RestStorage(config, MemoryStore())
    await core.cache.load()
    definitions = CrdController(core.cache, core.scheme, core.writer, lambda: None)
    definitions.start()
    following, defining = asyncio.create_task(core.cache.follow()), asyncio.create_task(definitions.run())
    try:
        api = InMemoryApi(core, definitions)
        for resource, obj in bootstrap.objects(config, "", "192.0.2.1", config.server.port):
            if obj["kind"] == "Namespace":
                await api.create_namespace(name_of(obj))
            elif obj["kind"] == "PriorityClass":
                await api.client.create(resource, obj)
        yield api
    finally:
        defining.cancel()
        await core.store.close()
        await asyncio.gather(following, defining, return_exceptions=True)
        custom = [kind.resource for kind in core.scheme.kinds() if kind.custom is not None]
        served_kinds.replace([(made.group, made.version, made.plural) for made in custom], {})
