"""Services as a cloud sees them on a node, where its component goes on running when the cloud is left or comes back."""

from __future__ import annotations

from moorings_core.client.cloud_view import ADDRESSES, CloudView, ingress_of, seen_by
from moorings_core.client.resources import SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Key, Object, Resource, key_of

from .marks import is_served


class NodeCloudView(CloudView):
    """Hides addresses without a mark while its cloud is not the one in use, to which they belong.

    A Service has no mark if it was created during a swap, and from the end of a swap on, which a node learns of a moment later.
    """

    def __init__(self, client: Client, cloud: str) -> None:
        super().__init__(client, cloud)
        self.is_in_use = True
        self._hidden: set[Key] = set()

    @property
    def is_outdated(self) -> bool:
        """Whether the cloud is in use again, and its component has not been shown addresses that are its own now."""
        return self.is_in_use and bool(self._hidden)

    def _seen(self, resource: Resource, obj: Object) -> Object:
        if resource != SERVICES:
            return obj
        if self.is_in_use or not self._has_unmarked_address(obj):
            self._hidden.discard(key_of(obj))
            return seen_by(obj, self._cloud, leaving=False)
        self._hidden.add(key_of(obj))
        return seen_by(obj, self._cloud, leaving=True)

    def _has_unmarked_address(self, service: Object) -> bool:
        annotations = service["metadata"].get("annotations") or {}
        return ADDRESSES not in annotations and bool(ingress_of(service)) and is_served(service, self._cloud)
