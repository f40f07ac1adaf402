"""Join tokens: a bootstrap token, by which a cluster trusts a new node once, and the fingerprint by which that node trusts the cluster.

Source: k8s.io/cluster-bootstrap (the Secret's fields); kubeadm's --discovery-token-ca-cert-hash (SHA-256 of the authority's public key).
"""

from __future__ import annotations

import base64
import hashlib
import re
import secrets
import string
from datetime import datetime
from typing import NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.types import CertificatePublicKeyTypes

from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object

GROUP = "system:bootstrappers:moorings:join"
NAMESPACE = "kube-system"
PREFIX = "bootstrap-token-"
TYPE = "bootstrap.kubernetes.io/token"
# The label of their Secrets; annotations: the only node that may use one, and "NODE DIGEST" of the request that has
LABEL = "moorings.dev/join-token"
NODE = "moorings.dev/node"
USED_BY = "moorings.dev/used-by"


class JoinToken(NamedTuple):
    """As text: ID.SECRET.FINGERPRINT."""

    id: str
    secret: str
    fingerprint: str

    @classmethod
    def create(cls, authority: bytes) -> JoinToken:
        """Return a new token of the cluster with that authority, in PEM."""
        letters = "".join(secrets.choice(string.ascii_lowercase + string.digits) for _ in range(22))
        return cls(letters[:6], letters[6:], fingerprint(x509.load_pem_x509_certificate(authority).public_key()))

    @classmethod
    def parse(cls, text: str) -> JoinToken:
        """Read a token as it was copied, with line breaks or in capitals. Raises ValueError, without the text."""
        found = re.fullmatch(r"([a-z0-9]{6})\.([a-z0-9]{16})\.([0-9a-f]{64})", "".join(text.split()).lower())
        if found is None:
            raise ValueError("expected all 88 characters that `moorings token create` has printed: ID.SECRET.FINGERPRINT")
        return cls(*found.groups())

    @property
    def bearer(self) -> str:
        """What the API server is shown."""
        return f"{self.id}.{self.secret}"

    def as_secret(self, expiration: datetime, node: str) -> Object:
        """Return the Secret that makes it valid; node: the only one that may use it, "" for any new one."""
        data = {"token-id": self.id, "token-secret": self.secret, "expiration": timestamps.stamp(expiration)}
        data |= {"usage-bootstrap-authentication": "true", "auth-extra-groups": GROUP}
        metadata = {"name": PREFIX + self.id, "namespace": NAMESPACE, "labels": {LABEL: ""}, "annotations": {NODE: node} if node else {}}
        return {"metadata": metadata, "type": TYPE, "data": {name: encoded(value) for name, value in data.items()}}


def fingerprint(key: CertificatePublicKeyTypes) -> str:
    """Return the SHA-256 of a public key."""
    return hashlib.sha256(key.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)).hexdigest()


def expiration(secret: Object) -> datetime | None:
    """Return when the token in a Secret ends, None where it does not say."""
    try:
        found = datetime.fromisoformat(base64.b64decode(secret["data"]["expiration"]).decode())
    except (KeyError, TypeError, ValueError):
        return None
    return found if found.tzinfo else None


def encoded(text: str) -> str:
    """Return a text as a Secret's data has it."""
    return base64.b64encode(text.encode()).decode()
