"""OpenID Connect tokens: the issuer's keys come from its discovery document, the user from the token's claims.

Source: OpenID Connect Discovery 1.0; claims, prefixes and their defaults are upstream's --oidc-* flags. Times and keys are judged as by
go-oidc 2.5.0, which kube-apiserver has (verify.go, jwks.go): `iat` is ignored, `nbf` may be a minute ahead, and a token without
`kid` is tried with every key. A key set replaces the cached one even if it is empty.
"""

from __future__ import annotations

import asyncio
import json
import ssl
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Mapping, Sequence
from http.client import HTTPException
from pathlib import Path
from typing import Any

import jwt

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.limits import MAX_ISSUER_DOCUMENT_BYTES
from moorings_core.base.log import get_logger
from moorings_core.base.text_files import UnreadableText, pem
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.cluster import OidcConfig
from moorings_core.ports.errors import MooringsError

from .service_account_tokens import TokenRejected

log = get_logger(__name__)
FETCH_SECONDS = 10.0
LEEWAY_SECONDS = 60
KEYS_SECONDS = 300.0
"""How long keys are cached: one that the issuer has withdrawn is rejected after that"""
TOKEN_SECONDS = 10.0
"""How long a verified token is not checked against the keys again"""
COOLDOWN_SECONDS = 1.0
"""The least time between fetches of keys for tokens with an unknown one: any client can make up such tokens"""
KEY_TYPES = {"R": "RSA", "P": "RSA", "E": "EC"}
"""By the first letter of a signature algorithm. Source: RFC 7518, 3.1"""
MAX_CACHED_TOKENS = 1024
DISCOVERY = "/.well-known/openid-configuration"


class UnusableIssuer(MooringsError):
    """An issuer's configuration in the cluster file does not work on this machine."""

    exit_code = 2


class _HttpsOnly(urllib.request.BaseHandler):
    """Refuses every other scheme, also as the target of a redirect."""

    def default_open(self, request: urllib.request.Request) -> None:
        """Raise ValueError, or leave the request to the next handler."""
        if request.type != "https":
            raise ValueError(f"{request.full_url!r} is not a valid URL: https:// is expected")


class OidcIssuer:
    """One trusted issuer."""

    def __init__(self, config: OidcConfig) -> None:
        self._config = config
        self._keys: list[jwt.PyJWK] | None = None
        self._fetching = threading.Lock()
        self._asked, self._problem = float("-inf"), ""
        self._kept = BoundedCache[str, tuple[float, Mapping[str, Any]]](MAX_CACHED_TOKENS, long_keys=True)
        try:
            authority = pem(Path(config.ca_file).read_bytes(), config.ca_file).decode() if config.ca_file else None
            self._tls = ssl.create_default_context(cadata=authority)
        except (OSError, ssl.SSLError, UnreadableText) as error:
            raise UnusableIssuer(f"server.oidc: the authority of {config.issuer}, {config.ca_file}: {error}") from error

    def has_issued(self, token: str) -> bool:
        """Whether a token's `iss` is this issuer; nothing is verified."""
        try:
            claims: Mapping[str, Any] = jwt.decode(token, options={"verify_signature": False})
        except jwt.InvalidTokenError:
            return False
        return claims.get("iss") == self._config.issuer

    async def user(self, token: str) -> User:
        """Return the user of a token. Raises TokenRejected."""
        expiry, claims = self._kept.get(token) or (0.0, {})
        if expiry <= time.monotonic():
            try:
                claims = await asyncio.to_thread(self._verify, token)
            except (OSError, ValueError, jwt.PyJWTError) as error:
                raise TokenRejected(f"oidc: verify token: {error}") from error
            self._kept[token] = (time.monotonic() + TOKEN_SECONDS, claims)
        if claims["exp"] <= time.time():
            raise TokenRejected("oidc: verify token: oidc: token is expired")
        return user_of(claims, self._config)

    def _verify(self, token: str) -> Mapping[str, Any]:
        """Return the claims of a token that one of the issuer's keys has signed. Raises OSError, ValueError, PyJWTError."""
        kid = jwt.get_unverified_header(token).get("kid")
        try:
            return self._claims(token, self._signing_keys(kid))
        except jwt.InvalidSignatureError:
            return self._claims(token, self._signing_keys(kid, refresh=True))

    def _signing_keys(self, kid: str | None, *, refresh: bool = False) -> list[jwt.PyJWK]:
        """Return the keys that may have signed a token; refresh: fetch them again, unless that was done just before."""
        known = self._keys
        if refresh or known is None or not self._fetching.locked():  # a slow issuer must not hold up the tokens of known keys
            known = self._current_keys(refresh=refresh)
        return [key for key in known if key.public_key_use in (None, "sig") and (not kid or key.key_id == kid)]

    def _current_keys(self, *, refresh: bool) -> list[jwt.PyJWK]:
        with self._fetching:
            age = time.monotonic() - self._asked
            if age >= (COOLDOWN_SECONDS if refresh or self._keys is None else KEYS_SECONDS):
                self._asked = time.monotonic()
                if (published := self._published()) is not None:
                    self._keys = published
            if self._keys is None:
                raise ValueError(f"the keys of {self._config.issuer} are not known: {self._problem}")
            return self._keys

    def _published(self) -> list[jwt.PyJWK] | None:
        """Return the keys that the issuer publishes, None if that fails: the cached ones stay valid then."""
        try:
            found = _usable_keys(self._fetch(self._keys_url()))
        except (OSError, ValueError, RecursionError, HTTPException, jwt.PyJWTError) as error:
            self._problem = str(error) or type(error).__name__
            log.warning("fetching the keys of an OpenID Connect issuer failed", issuer=self._config.issuer, error=self._problem)
            return None
        return found

    def _claims(self, token: str, keys: Sequence[jwt.PyJWK]) -> Mapping[str, Any]:
        config = self._config
        options: Any = {"require": ["exp", "iss", "aud"], "verify_iat": False}
        algorithm = str(jwt.get_unverified_header(token).get("alg"))
        for key in keys:
            if algorithm not in config.signing_algorithms or KEY_TYPES[algorithm[0]] != key.key_type:
                continue
            try:
                claims: Mapping[str, Any] = jwt.decode(
                    token,
                    jwt.Key.load(key.key, algorithm),
                    [algorithm],
                    audience=config.client_id,
                    issuer=config.issuer,
                    options=options,
                    leeway=LEEWAY_SECONDS,  # leeway of nbf; exp is checked without
                )
            except (jwt.InvalidSignatureError, jwt.InvalidAlgorithmError, jwt.InvalidKeyError):
                continue
            return claims
        raise jwt.InvalidSignatureError("failed to verify id token signature")

    def _keys_url(self) -> str:
        document = self._fetch(self._config.issuer.rstrip("/") + DISCOVERY)
        if document.get("issuer") != self._config.issuer:
            raise ValueError(f"the issuer calls itself {document.get('issuer')!r}, not {self._config.issuer!r}")
        url = document.get("jwks_uri")
        if not isinstance(url, str):
            raise ValueError("the issuer's discovery document has no jwks_uri")
        return url

    def _fetch(self, url: str) -> dict[str, Any]:
        """Return a document of the issuer. Raises OSError, ValueError, RecursionError, HTTPException."""
        opener = urllib.request.build_opener(_HttpsOnly, urllib.request.HTTPSHandler(context=self._tls))
        try:
            with opener.open(url, timeout=FETCH_SECONDS) as answer:
                text = answer.read(MAX_ISSUER_DOCUMENT_BYTES + 1)
        except urllib.error.HTTPError as error:
            error.close()  # it holds the connection
            raise
        if len(text) > MAX_ISSUER_DOCUMENT_BYTES:
            raise ValueError(f"{url} has more than {MAX_ISSUER_DOCUMENT_BYTES} bytes")
        document = json.loads(text)
        if not isinstance(document, dict):
            raise ValueError(f"{url} is not a JSON object")
        return document


def _usable_keys(key_set: Mapping[str, Any]) -> list[jwt.PyJWK]:
    """Return those of a known type. Raises ValueError if the document is no key set."""
    keys = key_set.get("keys")
    if not isinstance(keys, list):
        raise ValueError("the issuer's key set has no list of keys")
    try:
        return jwt.PyJWKSet(keys).keys
    except jwt.PyJWKSetError:  # none is usable
        return []


def user_of(claims: Mapping[str, Any], config: OidcConfig) -> User:
    """Return the user of verified claims. Raises TokenRejected."""
    name = claims.get(config.username_claim)
    if not isinstance(name, str) or not name:
        raise TokenRejected(f'oidc: parse username claims "{config.username_claim}": claim not present')
    if config.username_claim == "email" and claims.get("email_verified", True) is not True:
        raise TokenRejected("oidc: email not verified")
    for claim, value in config.required_claims.items():
        if claims.get(claim) != value:
            raise TokenRejected(f"oidc: required claim {claim} value does not match")
    groups = tuple(f"{config.groups_prefix}{group}" for group in _groups(claims, config.groups_claim))
    return User(f"{_prefix(config)}{name}", (*groups, "system:authenticated"))


def _prefix(config: OidcConfig) -> str:
    """Return the prefix of names, so that no issuer can name a user of another: only e-mail addresses have none."""
    if config.username_prefix is not None:
        return config.username_prefix
    return "" if config.username_claim == "email" else f"{config.issuer}#"


def _groups(claims: Mapping[str, Any], claim: str) -> Sequence[str]:
    found = claims.get(claim, []) if claim else []
    groups = [found] if isinstance(found, str) else found
    if not isinstance(groups, list) or not all(isinstance(group, str) for group in groups):
        raise TokenRejected(f'oidc: parse groups claim "{claim}": json: cannot unmarshal')
    return groups
