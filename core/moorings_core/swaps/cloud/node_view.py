"""Services as a cloud sees them on a node, where its component goes on running when the cloud is left or comes back."""

import asyncio
import math
import time

from moorings_core.client.cloud_view import ADDRESSES, CloudView, ingress_of, seen_by
from moorings_core.client.resources import CONFIG_MAPS, SERVICES
from moorings_core.config.cloud_choice import NAME, NAMESPACE, read_choice
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, Resource, annotations_of, key_of

from .marks import is_served

CONFIRMATION_SECONDS = 1.0
"""How long the API's word holds that the cloud is in use, so that a burst of addresses costs one request"""
POLL_SECONDS = 0.25


class NodeCloudView(CloudView):
    """Hides addresses without a mark while its cloud is not the one in use, to which they belong.

    A Service has no mark if it was created during a swap, and from the end of a swap on, which a node learns of a moment later.
    """

    def __init__(self, client: Client, cloud: str) -> None:
        super().__init__(client, cloud)
        self.is_in_use = True
        self._hidden: set[Key] = set()
        self._confirmed_until = -math.inf

    @property
    def is_outdated(self) -> bool:
        """Whether the cloud is in use again, and its component has not been shown addresses that are its own now."""
        return self.is_in_use and bool(self._hidden)

    async def _delivered(self, service: Object, *, is_deleted: bool = False) -> Object:
        """A node that was cut off during a swap may get Services before it gets the new choice, so they wait for that."""
        while self.is_in_use and self._has_unmarked_address(service) and not await self._is_confirmed():
            await asyncio.sleep(POLL_SECONDS)
        seen = self._seen(SERVICES, service)
        if is_deleted:
            self._hidden.discard(key_of(service))
        return seen

    async def _is_confirmed(self) -> bool:
        """Whether the API names no other cloud as the one in use. Raises what the client raises."""
        if time.monotonic() < self._confirmed_until:
            return True
        try:
            in_use = read_choice(await self._client.get(CONFIG_MAPS, NAME, NAMESPACE)).in_use
        except NotFound:
            in_use = None
        if in_use is not None and in_use.backend != self._cloud:
            return False
        self._confirmed_until = time.monotonic() + CONFIRMATION_SECONDS
        return True

    def _seen(self, resource: Resource, obj: Object) -> Object:
        if resource != SERVICES:
            return obj
        if self.is_in_use or not self._has_unmarked_address(obj):
            self._hidden.discard(key_of(obj))
            return seen_by(obj, self._cloud, leaving=False)
        self._hidden.add(key_of(obj))
        return seen_by(obj, self._cloud, leaving=True)

    def _has_unmarked_address(self, service: Object) -> bool:
        annotations = annotations_of(service)
        return ADDRESSES not in annotations and bool(ingress_of(service)) and is_served(service, self._cloud)
