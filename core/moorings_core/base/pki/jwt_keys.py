"""Service account tokens: JSON Web Tokens signed with ES256, bound to audience, expiry and (by claims) to objects.

Source: RFC 7519; the claim layout is upstream's ("kubernetes.io" with namespace, serviceaccount, pod, node).
"""

from __future__ import annotations

import base64
import hashlib
import json
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from moorings_core.base import atomic_files
from moorings_core.ports.errors import MooringsError

ALGORITHM = "ES256"
LEEWAY_SECONDS = 60
"""How far the clocks of the servers that sign and verify may differ. Source: go-jose jwt/validation.go, DefaultLeeway"""
Claims = Mapping[str, Any]
LEGACY_ISSUER = "kubernetes/serviceaccount"
"""The issuer of the tokens in Secrets, which never expire"""
ACCOUNT = "kubernetes.io/serviceaccount/"
PRIVATE_KEY = re.compile(rb"-----BEGIN (?:EC )?PRIVATE KEY-----[^-]+-----END (?:EC )?PRIVATE KEY-----")


class InvalidToken(MooringsError):
    """The token is malformed, not ours, expired or for another audience."""


class ExpiredToken(InvalidToken):
    """The token has expired."""


class TokenSigner:
    """Signs and verifies tokens of one issuer. key_pem: the first key signs, all of them verify."""

    def __init__(self, key_pem: bytes, issuer: str) -> None:
        self.issuer = issuer
        self.use_keys(key_pem)

    def use_keys(self, key_pem: bytes) -> None:
        """Replace the keys. Raises ValueError."""
        keys = [_private_key(pem) for pem in PRIVATE_KEY.findall(key_pem) or [key_pem]]
        self._private, self._public = keys[0], {_id_of(key.public_key()): key.public_key() for key in keys}
        self.key_id = next(iter(self._public))

    def has_signed(self, token: bytes) -> bool:
        """Whether a token names one of the keys; it is not verified."""
        return _key_id(token) in self._public

    def _key_for(self, token: str) -> jwt.Key:
        key = self._public.get(_key_id(token) if len(self._public) > 1 else "") or self._public[self.key_id]
        return jwt.Key.load(key, ALGORITHM)

    @classmethod
    def load_or_create(cls, path: Path, issuer: str) -> TokenSigner:
        """Load the key from path, or make one and write it there (0600)."""
        if not path.exists():
            key = ec.generate_private_key(ec.SECP256R1())
            encoding, form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
            atomic_files.write(path, key.private_bytes(encoding, form, serialization.NoEncryption()))
        return cls(path.read_bytes(), issuer)

    def sign(self, claims: Claims) -> str:
        """Return a token with these claims; `iss` is set, `exp` and `aud` are the caller's to give."""
        return jwt.encode({"iss": self.issuer, **claims}, jwt.Key.load(self._private, ALGORITHM), headers={"kid": self.key_id})

    def verify(self, token: str, audiences: Sequence[str] = ()) -> Claims:
        """Return the claims of a valid token, for any audience when none is given. Raises InvalidToken."""
        options: Any = {"require": ["exp", "iss", "sub"], "verify_aud": bool(audiences)}
        try:
            claims: dict[str, Any] = jwt.decode(
                token,
                self._key_for(token),
                [ALGORITHM],
                options=options,
                issuer=self.issuer,
                audience=list(audiences) or None,
                leeway=LEEWAY_SECONDS,
            )
        except jwt.ExpiredSignatureError as error:
            raise ExpiredToken(str(error)) from error
        except jwt.InvalidTokenError as error:
            raise InvalidToken(str(error)) from error
        return claims

    def verify_legacy(self, token: str) -> Claims:
        """Return the claims of a token of a Secret: it has neither audience nor expiry. Raises InvalidToken."""
        try:
            options: Any = {"require": ["iss", "sub"], "verify_aud": False}
            claims: dict[str, Any] = jwt.decode(token, self._key_for(token), [ALGORITHM], options=options, issuer=LEGACY_ISSUER)
        except jwt.InvalidTokenError as error:
            raise InvalidToken(str(error)) from error
        return claims

    def jwks(self) -> bytes:
        """Return the public keys as the JSON Web Key Set served at /openid/v1/jwks."""
        keys = {name: json.loads(jwt.algorithms.ECAlgorithm.to_jwk(key)) for name, key in self._public.items()}
        return json.dumps({"keys": [key | {"use": "sig", "alg": ALGORITHM, "kid": name} for name, key in keys.items()]}).encode()


def _private_key(pem: bytes) -> ec.EllipticCurvePrivateKey:
    key = serialization.load_pem_private_key(pem, None)
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        raise ValueError("the token key is not an elliptic-curve key")
    return key


def _id_of(key: ec.EllipticCurvePublicKey) -> str:
    spki = key.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return base64.urlsafe_b64encode(hashlib.sha256(spki).digest()).rstrip(b"=").decode()


def _key_id(token: str | bytes) -> str:
    try:
        return str(jwt.get_unverified_header(token).get("kid"))
    except jwt.InvalidTokenError:
        return ""


def legacy_claims(account: Mapping[str, Any], secret: str) -> dict[str, str]:
    """Return the claims of a Secret's token; account is the metadata of its ServiceAccount."""
    return {
        "iss": LEGACY_ISSUER,
        "sub": f"system:serviceaccount:{account['namespace']}:{account['name']}",
        f"{ACCOUNT}namespace": account["namespace"],
        f"{ACCOUNT}secret.name": secret,
        f"{ACCOUNT}service-account.name": account["name"],
        f"{ACCOUNT}service-account.uid": account["uid"],
    }
