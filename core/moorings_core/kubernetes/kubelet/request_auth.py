"""Authentication and authorization of requests to the agent: the API server's client certificate, TokenReview, SubjectAccessReview.

Source: upstream's kubelet authentication and authorization (TokenReview, SubjectAccessReview on nodes and their subresources).
"""

import time
from collections.abc import Mapping
from dataclasses import dataclass

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.http.message import Request
from moorings_core.client.resources import SUBJECT_ACCESS_REVIEWS, TOKEN_REVIEWS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, Unauthorized
from moorings_core.ports.objects import Object, status_of

SYSTEM_MASTERS = "system:masters"
REMEMBER_SECONDS = 10.0
REMEMBERED = 1024
VERBS = {"GET": "get", "HEAD": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}
SUBRESOURCES = {"stats": ("stats",), "metrics": ("metrics",), "logs": ("log",), "healthz": ("healthz", "proxy")}
SUBRESOURCES |= dict.fromkeys(("pods", "runningpods"), ("pods", "proxy"))
"""What a path needs the right to, by how it begins: any of these suffices; all other paths need proxy."""


@dataclass(frozen=True, slots=True)
class UserInfo:
    """A user as the API knows it."""

    name: str
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: tuple[tuple[str, tuple[str, ...]], ...] = ()


class RequestAuthorizer:
    """Admits callers to one node's agent. Answers of the API are kept for some seconds."""

    def __init__(self, client: Client, node: str) -> None:
        self._client, self.node = client, node
        self._users = BoundedCache[str, tuple[float, UserInfo]](REMEMBERED, long_keys=True)
        self._allowed = BoundedCache[tuple[UserInfo, str, str], float](REMEMBERED)

    async def admit(self, request: Request) -> None:
        """Return where the caller may do what it asks for. Raises Unauthorized, Forbidden, ApiError."""
        organizations = tuple(request.peer.get("organizationName", ()))
        if SYSTEM_MASTERS in organizations:
            return
        caller = await self._caller(request, organizations)
        verb, first = VERBS.get(request.method, "get"), request.path.strip("/").split("/")[0]
        wanted = SUBRESOURCES.get(first, ("proxy",))
        for subresource in wanted:
            if await self._may(caller, verb, subresource):
                return
        text = f"Forbidden (user={caller.name}, verb={verb}, resource=nodes, subresource(s)=[{' '.join(wanted)}])"
        raise Forbidden(text)

    async def _caller(self, request: Request, organizations: tuple[str, ...]) -> UserInfo:
        if names := request.peer.get("commonName"):
            return UserInfo(names[0], (*organizations, "system:authenticated"))
        scheme, _, token = request.headers.get("authorization", "").partition(" ")
        if scheme.lower() != "bearer" or not token.strip():
            raise Unauthorized("the node agent needs a client certificate or a bearer token")
        caller = await self._of_token(token.strip())
        request.user = caller.name
        return caller

    async def _of_token(self, token: str) -> UserInfo:
        kept = self._users.get(token)
        if kept is not None and kept[0] > time.monotonic():
            return kept[1]
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "metadata": {}, "spec": {"token": token}}
        status = status_of(await self._client.create(TOKEN_REVIEWS, review))
        if not status.get("authenticated"):
            raise Unauthorized(status.get("error") or "the token is not known")
        found = _as_caller(status["user"])
        self._users[token] = (time.monotonic() + REMEMBER_SECONDS, found)
        return found

    async def _may(self, caller: UserInfo, verb: str, subresource: str) -> bool:
        key = (caller, verb, subresource)
        if self._allowed.get(key, 0.0) > time.monotonic():
            return True
        where = {"verb": verb, "version": "v1", "resource": "nodes", "subresource": subresource, "name": self.node}
        spec: Object = {"user": caller.name, "groups": list(caller.groups), "uid": caller.uid, "resourceAttributes": where}
        spec["extra"] = {name: list(values) for name, values in caller.extra}
        review = {"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "metadata": {}, "spec": spec}
        allowed = bool((await self._client.create(SUBJECT_ACCESS_REVIEWS, review))["status"]["allowed"])
        if allowed:
            self._allowed[key] = time.monotonic() + REMEMBER_SECONDS
        return allowed


def _as_caller(user: Mapping[str, Object]) -> UserInfo:
    extra = tuple((name, tuple(values)) for name, values in sorted((user.get("extra") or {}).items()))
    return UserInfo(str(user.get("username", "")), tuple(user.get("groups") or ()), str(user.get("uid", "")), extra)
