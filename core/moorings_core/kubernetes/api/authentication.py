"""Authentication of requests: by client certificate (CN is the user, O the groups), or by bearer token of a file, a service account,
a joining machine (bootstrap token) or an OpenID Connect issuer. The first authenticator that accepts the token decides.
"""

import base64
import binascii
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.http.message import Request
from moorings_core.ports.errors import Unauthorized

from .access import bootstrap_tokens
from .access.oidc import OidcIssuer
from .access.service_account_tokens import ServiceAccountTokens, TokenRejected
from .cache.watch_cache import WatchCache
from .requests.context import ANONYMOUS, Context, User

AUTHENTICATED = "system:authenticated"
MAX_CACHED_USERS = 4096
WEBSOCKET_TOKEN = "base64url.bearer.authorization.k8s.io."


class AuthenticatedToken(NamedTuple):
    """A user authenticated by token; audiences: those of the requested ones that the token is valid for."""

    user: User
    audiences: tuple[str, ...]


class Authenticator:
    """Certificates are checked by TLS; tokens here. static maps tokens of a file to users."""

    def __init__(
        self, cache: WatchCache, accounts: ServiceAccountTokens, static: Mapping[str, User], issuers: Sequence[OidcIssuer] = ()
    ) -> None:
        self._cache, self._accounts, self._static, self._issuers = cache, accounts, static, issuers
        self._by_certificate = BoundedCache[tuple[str, tuple[str, ...]], User](MAX_CACHED_USERS)

    async def user(self, request: Request, context: Context | None = None) -> User:
        """Return the caller, ANONYMOUS without credentials. Raises Unauthorized for bad ones.

        context: receives warnings for the client and annotations for the audit log about the credentials.
        """
        names = request.peer.get("commonName", ())
        if names:
            return self._certified(names[0], request.peer.get("organizationName", ()))
        token = _bearer(request)
        if not token:
            return ANONYMOUS
        try:
            user = (await self.authenticate_token(token, context=context)).user
        except TokenRejected:
            raise Unauthorized("Unauthorized") from None
        request.user = user.name
        if context is not None:
            context.token = token
        return user

    def is_revocable(self, token: str) -> bool:
        """Whether an accepted token is one that the cluster has issued, and can take back."""
        return bool(token) and token not in self._static and not any(issuer.has_issued(token) for issuer in self._issuers)

    def is_still_valid(self, token: str) -> bool:
        """Whether a revocable token would be accepted again."""
        return self._accounts.is_valid(token) or bootstrap_tokens.check(self._cache, token) is not None

    def cached_user(self, request: Request) -> User | None:
        """Return the user if a certificate or a token that was verified before identifies it; None: call `user`."""
        names = request.peer.get("commonName", ())
        if names:
            return self._certified(names[0], request.peer.get("organizationName", ()))
        token = _bearer(request) if "authorization" in request.headers else ""
        user = self._static.get(token) or self._accounts.cached_user(token)
        if user is not None:
            request.user = user.name
        return user

    def _certified(self, name: str, groups: tuple[str, ...]) -> User:
        known = self._by_certificate.get((name, groups))
        if known is None:
            known = self._by_certificate[name, groups] = User(name, (*groups, AUTHENTICATED))
        return known

    async def authenticate_token(self, token: str, audiences: Sequence[str] = (), *, context: Context | None = None) -> AuthenticatedToken:
        """Return the user of a token, for the API's own audiences if none are given. Raises TokenRejected with the reason."""
        wanted = tuple(audiences) or self._accounts.audiences
        if token in self._static:
            return AuthenticatedToken(self._static[token], wanted)
        found = self._accounts.check(token, wanted, context)
        if found is not None:
            return AuthenticatedToken(*found)
        joining = bootstrap_tokens.check(self._cache, token)
        if joining is not None:
            return AuthenticatedToken(joining, wanted)
        for issuer in self._issuers:
            if issuer.has_issued(token):
                return AuthenticatedToken(await issuer.user(token), wanted)
        raise TokenRejected("invalid bearer token")


def _bearer(request: Request) -> str:
    scheme, _, token = request.headers.get("authorization", "").partition(" ")
    if scheme.lower() == "bearer":
        return token.strip()
    if "sec-websocket-protocol" in request.headers and request.headers.get("upgrade", "").lower() == "websocket":
        return _websocket_token(request)
    return ""


def _websocket_token(request: Request) -> str:
    """Return the token that a browser, which can set no other header, sends as a subprotocol; it is not passed on."""
    offered = [p.strip() for p in request.headers["sec-websocket-protocol"].split(",")]
    given = [p for p in offered if p.startswith(WEBSOCKET_TOKEN)]
    if not given or len(given) == len(offered):
        return ""
    request.headers["sec-websocket-protocol"] = ", ".join(p for p in offered if p not in given)
    encoded = given[0][len(WEBSOCKET_TOKEN) :]
    try:
        return base64.urlsafe_b64decode(encoded + "=" * (-len(encoded) % 4)).decode()
    except (binascii.Error, UnicodeDecodeError):
        return "?"
