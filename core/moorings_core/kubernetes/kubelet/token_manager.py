"""ServiceAccount tokens of pods: requested from the API when needed, cached, and renewed. Source: the kubelet's token manager."""

from __future__ import annotations

import datetime
import time
from typing import ClassVar, NamedTuple
from weakref import WeakSet

from moorings_core.client.resources import SERVICE_ACCOUNTS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object

RENEW_AT = 0.8
SECONDS = 3600


class Token(NamedTuple):
    """A token and when it ends, as the API writes times."""

    text: str
    expires: str


class TokenManager:
    """The tokens of this node's pods."""

    _all: ClassVar[WeakSet[TokenManager]] = WeakSet()

    def __init__(self, client: Client) -> None:
        self._client = client
        self._known: dict[tuple[str, str, str, int], tuple[Token, float]] = {}
        self._all.add(self)

    @classmethod
    def expire_all(cls) -> None:
        """Have every token of this process requested again at its next use: the key that signs them has changed."""
        for manager in cls._all:
            manager._known.clear()

    async def get(self, pod: Object, audience: str = "", seconds: int = SECONDS) -> Token:
        """Return a token for an audience ("": the API's own) that lives that long when it is new. Raises ApiError."""
        metadata, account = pod["metadata"], pod["spec"].get("serviceAccountName", "default")
        key = (metadata["uid"], account, audience, seconds)
        known = self._known.get(key)
        if known is not None and known[1] > time.time():
            return known[0]
        bound = {"kind": "Pod", "apiVersion": "v1", "name": metadata["name"], "uid": metadata["uid"]}
        spec: Object = {"expirationSeconds": seconds, "boundObjectRef": bound} | ({"audiences": [audience]} if audience else {})
        request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": spec}
        request["metadata"] = {"namespace": metadata["namespace"]}
        status = (await self._client.create(SERVICE_ACCOUNTS, request, subresource="token", name=account))["status"]
        token = Token(status["token"], status["expirationTimestamp"])
        end = datetime.datetime.fromisoformat(token.expires).timestamp()
        self._known[key] = (token, time.time() + (end - time.time()) * RENEW_AT)
        return token

    def drop_expired(self) -> None:
        """Drop the tokens that would be requested again anyway, for callers that do not learn when pods are gone."""
        self._known = {key: known for key, known in self._known.items() if known[1] > time.time()}

    def forget(self, pod_uid: str) -> None:
        """Drop the tokens of a pod that is gone."""
        for key in [k for k in self._known if k[0] == pod_uid]:
            del self._known[key]
