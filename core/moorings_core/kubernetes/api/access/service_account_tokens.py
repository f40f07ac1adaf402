"""Service account tokens: issues them, and verifies their claims and that the objects they are bound to still exist.

Source: upstream's pkg/serviceaccount claims; the extra fields for pod, node and credential are upstream's.
"""

import base64
import datetime
import functools
import hmac
import time
import uuid
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.pki.jwt_keys import ACCOUNT as LEGACY_CLAIM
from moorings_core.base.pki.jwt_keys import LEGACY_ISSUER, ExpiredToken, InvalidToken, TokenSigner
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.collectors import CounterCollector
from moorings_core.kubernetes.api.requests.context import Context, User
from moorings_core.ports.objects import Key, Object, is_deleting, labels_of, uid_of

from .rbac import ACCOUNT

LEEWAY = 60.0
"""Seconds for which a token stays valid after the deletionTimestamp of its bound object"""
# A token requested for this long, as for every pod, is valid for longer, for clients that do not reload it. Upstream's numbers.
EXTENDED_FROM = 3607
EXTENDED_TO = 365 * 24 * 3600

INVALID_SINCE = "kubernetes.io/legacy-token-invalid-since"
LAST_USED = "kubernetes.io/legacy-token-last-used"
"""Labels of Secrets: upstream's controller marks unused tokens, and the server sets the date of the last use"""
AUTO_GENERATED_WARNING = (
    "Use tokens from the TokenRequest API or manually created secret-based tokens instead of auto-generated secret-based tokens."
)
EXTRA = "authentication.kubernetes.io/"
AUDIT = "authentication.k8s.io/"
MAX_CACHED_TOKENS = 4096
VALID = "serviceaccount_valid_tokens"
STALE = "serviceaccount_stale_tokens"
LEGACY = "serviceaccount_legacy_tokens"
PLURALS = {"pod": "pods", "secret": "secrets", "node": "nodes"}


class TokenRejected(Exception):
    """A token of this cluster is invalid or expired; the text says why."""


class VerifiedToken:
    """A token whose signature is good. What follows from its claims alone is computed once, since a client sends it with every request."""

    def __init__(self, claims: Mapping[str, Any]) -> None:
        self.claims = claims
        self.is_legacy = claims.get("iss") == LEGACY_ISSUER
        self.audiences = _listed(claims.get("aud"))
        self.private: Object = claims.get("kubernetes.io") or {}
        self.namespace: str = self.private.get("namespace", "")
        self.warn_after: int = self.private.get("warnafter") or 0

    @functools.cached_property
    def user(self) -> User:
        """The user of a bound token."""
        return _user(self.namespace, self.private, self.claims.get("jti"))


class ServiceAccountTokens:
    """Issues and verifies tokens of service accounts. audiences: those of the API server itself."""

    def __init__(self, cache: WatchCache, signer: TokenSigner, audiences: Sequence[str]) -> None:
        self._cache, self._signer, self.audiences = cache, signer, tuple(audiences)
        self._kept = BoundedCache[str, VerifiedToken](MAX_CACHED_TOKENS, long_keys=True)
        self.on_legacy_token_use: Callable[[Object], None] = lambda secret: None
        """Called with the Secret whose token was used"""
        self.uses = CounterCollector(
            {
                VALID: "Uses of valid tokens",
                STALE: "Uses of stale tokens",
                LEGACY: "Uses of legacy tokens",
            }
        )

    def use_keys(self, key_pem: bytes) -> None:
        """Replace the signer's keys; every token is verified again. Raises ValueError."""
        self._signer.use_keys(key_pem)
        self._kept.clear()

    def token(self, account: Object, bound: Mapping[str, Object], audiences: Sequence[str], seconds: int) -> str:
        """Return a token; bound maps "pod", "secret" or "node" to the object that it is bound to."""
        now, metadata = int(time.time()), account["metadata"]
        private: Object = {"namespace": metadata["namespace"], "serviceaccount": _reference(account)}
        private |= {kind: _reference(obj) for kind, obj in bound.items()}
        if "pod" in bound and seconds == EXTENDED_FROM and set(audiences) <= set(self.audiences):
            private["warnafter"], seconds = now + seconds, EXTENDED_TO
        claims = {
            "sub": f"{ACCOUNT}{metadata['namespace']}:{metadata['name']}",
            "aud": list(audiences),
            "iat": now,
            "nbf": now,
            "exp": now + seconds,
            "jti": str(uuid.uuid4()),
            "kubernetes.io": private,
        }
        return self._signer.sign(claims)

    def check(self, token: str, audiences: Sequence[str], context: Context | None = None) -> tuple[User, tuple[str, ...]] | None:
        """Return the user of a token and those of the audiences that it is for; None: another issuer's token. Raises TokenRejected.

        context: receives a warning and annotations if the token is from a Secret.
        """
        verified = self._verified(token)
        if verified is None:
            return None
        if verified.is_legacy:
            return self._legacy(token, verified.claims, context or Context()), self._implicit(audiences)
        user, fitting = self._bound(verified, audiences)
        self._count(verified, context)
        return user, fitting

    def is_valid(self, token: str) -> bool:
        """Whether the API would accept a token as a service account's. This does not count as a use."""
        try:
            verified = self._verified(token)
            if verified is None:
                return False
            if verified.is_legacy:
                return not labels_of(self._legacy_secret(token, verified.claims)).get(INVALID_SINCE)
            self._bound(verified, self.audiences)
        except TokenRejected:
            return False
        return True

    def cached_user(self, token: str) -> User | None:
        """Return the user of a token that was verified before and needs no warning; None: call `check`."""
        verified = self._kept.get(token)
        if verified is None or verified.is_legacy:
            return None
        now = time.time()
        if verified.claims.get("exp", now) < now or 0 < verified.warn_after < now:
            return None
        try:
            user, _ = self._bound(verified, self.audiences)
        except TokenRejected:
            return None
        self.uses.counts[VALID] += 1
        return user

    def _bound(self, token: VerifiedToken, audiences: Sequence[str]) -> tuple[User, tuple[str, ...]]:
        """Return the user of a token and those of the audiences that it is for, if its bound objects exist. Raises TokenRejected."""
        fitting = tuple([audience for audience in audiences if audience in token.audiences])
        if not fitting:
            raise TokenRejected(f"token audiences {_go(token.audiences)} is invalid for the target audiences {_go(audiences)}")
        bound = token.private
        namespace = token.namespace
        self._check_account(namespace, bound.get("serviceaccount") or {})
        for kind, plural in PLURALS.items():
            if kind in bound and not (kind == "node" and "pod" in bound):
                self._check_bound(
                    kind, Key("" if kind == "node" else namespace, bound[kind].get("name", "")), plural, bound[kind].get("uid")
                )
        return token.user, fitting

    def _count(self, token: VerifiedToken, context: Context | None) -> None:
        """Count a token's use, and annotate stale ones, which the client should have reloaded before."""
        late = int(time.time()) - token.warn_after
        if not token.warn_after or late <= 0:
            self.uses.counts[VALID] += 1
            return
        self.uses.counts[STALE] += 1
        if context is not None:
            context.annotate(f"{AUDIT}stale-token", f"subject: {token.claims['sub']}, seconds after warning threshold: {late}")

    def _implicit(self, audiences: Sequence[str]) -> tuple[str, ...]:
        """Return those of the audiences that a token without any is valid for: the API server's own. Raises TokenRejected."""
        fitting = tuple(a for a in audiences if a in self.audiences)
        if not fitting:
            raise TokenRejected(f"token audiences {_go(self.audiences)} is invalid for the target audiences {_go(audiences)}")
        return fitting

    def _legacy_secret(self, token: str, claims: Mapping[str, Any]) -> Object:
        """Return the Secret of a legacy token, which has to exist and contain it. Raises TokenRejected."""
        namespace, name, account, uid = _legacy_claims(claims)
        if claims.get("sub") != f"{ACCOUNT}{namespace}:{account}":
            raise TokenRejected("sub claim is invalid")
        stored = self._cache.collection("", "secrets").get(Key(namespace, name))
        if stored is None or is_deleting(stored.object):
            raise TokenRejected("Token has been invalidated")
        secret = stored.object
        kept = (secret.get("data") or {}).get("token", "")
        if not hmac.compare_digest(kept.encode(), base64.b64encode(token.encode())):
            raise TokenRejected("Token does not match server's copy")
        self._check_account(namespace, {"name": account, "uid": uid})
        return secret

    def _legacy(self, token: str, claims: Mapping[str, Any], context: Context) -> User:
        """Return the user of a legacy token. Raises TokenRejected."""
        namespace, name, account, uid = _legacy_claims(claims)
        secret = self._legacy_secret(token, claims)
        self.on_legacy_token_use(secret)
        if labels_of(secret).get(INVALID_SINCE):
            context.annotate(f"{AUDIT}legacy-token-invalidated", f"{name}/{namespace}")
            raise TokenRejected(
                f"the token in secret {namespace}/{name} for service account {namespace}/{account} has been marked invalid. Use tokens "
                "from the TokenRequest API or manually created secret-based tokens, or remove the "
                f"'{INVALID_SINCE}' label from the secret to temporarily allow use of this token"
            )
        self.uses.counts[LEGACY] += 1
        self._tell(namespace, name, account, context)
        return _user(namespace, {"serviceaccount": {"name": account, "uid": uid}}, None)

    def _tell(self, namespace: str, name: str, account: str, context: Context) -> None:
        """Warn of an auto-generated legacy token, which the account lists, and annotate the kind of token."""
        stored = self._cache.collection("", "serviceaccounts").get(Key(namespace, account))
        listed = (stored.object if stored is not None else {}).get("secrets") or ()
        if not any(reference.get("name") == name for reference in listed):
            context.annotate(f"{AUDIT}legacy-token-manual-secret", name)
            return
        context.warnings.append(AUTO_GENERATED_WARNING)
        context.annotate(f"{AUDIT}legacy-token-autogenerated-secret", name)

    def _verified(self, token: str) -> VerifiedToken | None:
        """Return a token of this cluster, or None; the signature is verified once, the times at each use."""
        known = self._kept.get(token)
        if known is None:
            try:
                claims = self._signer.verify(token)
            except ExpiredToken:
                raise TokenRejected("service account token has expired") from None
            except InvalidToken:
                try:
                    claims = self._signer.verify_legacy(token)
                except InvalidToken:
                    return None
            known = self._kept[token] = VerifiedToken(claims)
        if "exp" in known.claims and known.claims["exp"] + LEEWAY <= time.time():
            raise TokenRejected("service account token has expired")
        return known

    def _check_account(self, namespace: str, reference: Mapping[str, str]) -> None:
        name = reference.get("name", "")
        stored = self._cache.collection("", "serviceaccounts").get(Key(namespace, name))
        if stored is None:
            raise TokenRejected(f'serviceaccounts "{name}" not found')
        uid = uid_of(stored.object)
        if uid != reference.get("uid"):
            raise TokenRejected(f"service account UID ({uid}) does not match claim ({reference.get('uid', '')})")
        if _is_gone(stored):
            raise TokenRejected(f"service account {namespace}/{name} has been deleted")

    def _check_bound(self, kind: str, key: Key, plural: str, uid: str | None) -> None:
        stored = self._cache.collection("", plural).get(key)
        if stored is None or _is_gone(stored):
            raise TokenRejected("service account token has been invalidated")
        have = uid_of(stored.object)
        if have != uid:
            raise TokenRejected(f"{kind} UID ({have}) does not match service account {kind} ref claim ({uid or ''})")


def account_user(namespace: str, name: str) -> tuple[str, tuple[str, ...]]:
    """Return the user name and the groups of a service account, without system:authenticated."""
    return f"{ACCOUNT}{namespace}:{name}", ("system:serviceaccounts", f"system:serviceaccounts:{namespace}")


def _legacy_claims(claims: Mapping[str, Any]) -> list[str]:
    fields = ("namespace", "secret.name", "service-account.name", "service-account.uid")
    return [str(claims.get(f"{LEGACY_CLAIM}{field}") or "") for field in fields]


def _user(namespace: str, bound: Object, jti: str | None) -> User:
    account = bound["serviceaccount"]
    extra: dict[str, tuple[str, ...]] = {}
    if jti:
        extra[f"{EXTRA}credential-id"] = (f"JTI={jti}",)
    for kind in ("node", "pod"):
        for field in ("name", "uid"):
            if value := (bound.get(kind) or {}).get(field):
                extra[f"{EXTRA}{kind}-{field}"] = (value,)
    name, groups = account_user(namespace, account["name"])
    return User(name, (*groups, "system:authenticated"), account["uid"], extra)


def _is_gone(stored: Stored) -> bool:
    text = stored.object["metadata"].get("deletionTimestamp")
    return bool(text) and datetime.datetime.fromisoformat(text).timestamp() < time.time() - LEEWAY


def _reference(obj: Object) -> Object:
    return {field: obj["metadata"][field] for field in ("name", "uid") if obj["metadata"].get(field)}


def _listed(audience: Any) -> list[str]:
    return [audience] if isinstance(audience, str) else list(audience or ())


def _go(texts: Sequence[str]) -> str:
    return "[" + " ".join(f'"{text}"' for text in texts) + "]"
