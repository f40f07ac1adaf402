"""Early authentication: by the headers of a request, before its body is received, so anonymous clients cannot fill the server's memory."""

from collections.abc import Awaitable
from dataclasses import replace

from moorings_core.base.http.message import Request
from moorings_core.kubernetes.api.access import attributes
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.authentication import Authenticator
from moorings_core.kubernetes.api.requests.context import ANONYMOUS
from moorings_core.kubernetes.api.requests.request_info import parse, verb
from moorings_core.ports.errors import ApiError


class EarlyAuthentication:
    """Decides whether the body of a request is received. If not, the request is refused without it."""

    def __init__(self, authenticator: Authenticator, access: UnionAuthorizer) -> None:
        self._authenticator, self._access = authenticator, access

    def __call__(self, head: Request) -> bool | Awaitable[bool]:
        """Decide at once if there is a certificate, a token that was verified before, or no credential."""
        if self._authenticator.cached_user(head) is not None:
            return True
        shown = "authorization" in head.headers or "sec-websocket-protocol" in head.headers
        return self._ask(head) if shown else self._may_write(head)

    async def _ask(self, head: Request) -> bool:
        try:
            user = await self._authenticator.user(replace(head, headers=dict(head.headers)))
        except ApiError:
            return False
        return user is not ANONYMOUS or self._may_write(head)

    def _may_write(self, head: Request) -> bool:
        """Whether RBAC allows this write to anonymous users; no other request without credentials has a body."""
        target = parse(head.path)
        if target is None or head.method in ("GET", "HEAD"):
            return False
        return self._access.decide(attributes.attributes_of(ANONYMOUS, verb(head.method, target, False), target, head)).allowed
