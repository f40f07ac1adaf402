"""What the load balancers of a cluster share, such as groups of instances: one stack, made before the first that needs it.

One plan serves all who wait for it. What fails here costs only the load balancers that need what is missing.
"""

import asyncio
from collections.abc import Callable, Collection, Hashable, Sequence
from contextlib import suppress

from moorings_cloud.engine.errors import CloudError, InvalidConfiguration
from moorings_cloud.engine.model import Resource
from moorings_cloud.engine.provider import ClusterView, Provider
from moorings_cloud.engine.stacks import Stacks
from moorings_core.ports.objects import Object

from .member_lists import MemberLists
from .services import is_changed

CLUSTER = "cluster"
"""The stack of shared resources"""


class SharedResources:
    """Follows which Services have load balancers, and keeps what these share."""

    def __init__(
        self,
        provider: Provider,
        stacks: Stacks,
        members: MemberLists,
        view: Callable[[], ClusterView],
        failed: Callable[[CloudError], None],
    ) -> None:
        """failed: called where a plan fails that `ready` has made: `sync` is to be called later."""
        self._provider, self._stacks, self._view, self._tell_failure = provider, stacks, view, failed
        self._members = members
        self._users: dict[Hashable, dict[str, Object]] = {}
        """Services by what they need, then by stack"""
        self._keys: dict[str, Hashable] = {}
        self._version, self._planned = 1, 0
        self._planning = asyncio.Lock()
        self.error: CloudError | None = None
        """Why something may be missing"""

    @property
    def users(self) -> Collection[str]:
        """The stacks of the Services that have or get load balancers."""
        return self._keys.keys()

    @property
    def is_planned(self) -> bool:
        """Whether nothing has changed since the last plan."""
        return self._planned >= self._version

    def use(self, stack: str, service: Object) -> None:
        """Note that a Service has or gets a load balancer, or that it has changed."""
        key = self._key(stack, service)
        if self._keys.get(stack) != key:
            self.release(stack)
            users = self._users.setdefault(key, {})
            self._version += not users
            self._keys[stack] = key
        else:
            users = self._users[key]
            self._version += key == stack and is_changed(users[stack], service)
        users[stack] = service

    def release(self, stack: str) -> None:
        """Note that nothing is left of a load balancer."""
        key = self._keys.pop(stack, None)
        if key is not None:
            del self._users[key][stack]
            if not self._users[key]:
                del self._users[key]
                self._version += 1

    def touch(self) -> None:
        """Note that the nodes or the facts of the cloud have changed."""
        self._version += 1

    async def ready(self) -> None:
        """Return once there was a plan with all that is noted by now. Its error is kept in `error`."""
        wanted = self._version
        if self._planned < wanted:
            async with self._planning:
                if self._planned < wanted:
                    try:
                        await self._apply()
                    except CloudError as error:
                        self._tell_failure(error)

    async def sync(self) -> None:
        """Change single members if that is all, else plan and apply. Raises CloudError."""
        async with self._planning:
            if self.error or not self.is_planned or await self._members.follow(CLUSTER) is None:
                await self._apply()

    async def _apply(self) -> None:
        version = self._version
        try:
            desired = self.desired()
            with self._members.applying(CLUSTER, desired, self._view().nodes if desired else ()):
                await self._stacks.apply(CLUSTER, desired)
            self.error = None
        except CloudError as error:
            self.error = error
            raise
        finally:
            self._planned = version

    def desired(self) -> Sequence[Resource]:
        """Return the shared resources as they should be. A Service of which they can't be built is left out."""
        if not self._users:
            return ()
        services, view = [next(iter(users.values())) for users in self._users.values()], self._view()
        try:
            return self._provider.shared(services, view)
        except Exception as error:
            valid = [service for service in services if self._is_valid(service, view)]
            if len(valid) == len(services):
                raise error if isinstance(error, CloudError) else InvalidConfiguration(f"{type(error).__name__}: {error}") from error
            return self._provider.shared(valid, view)

    def _is_valid(self, service: Object, view: ClusterView) -> bool:
        try:
            self._provider.shared([service], view)
        except Exception:  # reported where its own load balancer is built
            return False
        return True

    def _key(self, stack: str, service: Object) -> Hashable:
        with suppress(Exception):  # reported where its own load balancer is built
            return self._provider.sharing_key(service)
        return stack
