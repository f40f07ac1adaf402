"""The CertificateSigningRequest of a node that joins: its name and addresses, for a key that never leaves it."""

from __future__ import annotations

import base64
import hashlib
import ipaddress
from collections.abc import Sequence
from typing import NamedTuple

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from moorings_core.base.values import names
from moorings_core.ports.objects import Object

from .join_token import fingerprint

SIGNER = "moorings.dev/node-join"
USAGES = ("digital signature", "client auth", "server auth")
# A common name has at most 64 characters. Source: RFC 5280, ub-common-name
USER = "system:node:"
MAX_NAME = 52
MAX_ADDRESSES = 16

Address = ipaddress.IPv4Address | ipaddress.IPv6Address


class JoinRequest(NamedTuple):
    """What a request asks for. digest: the same for the same key, name and addresses."""

    node: str
    addresses: tuple[Address, ...]
    pem: bytes
    digest: str


def create(node: str, addresses: Sequence[str], key_pem: bytes) -> Object:
    """Return a node's request. Raises ValueError."""
    key = serialization.load_pem_private_key(key_pem, None)
    if not isinstance(key, ec.EllipticCurvePrivateKey) or len(node) > MAX_NAME:
        raise ValueError(f"a node needs an elliptic-curve key, and a name of at most {MAX_NAME} characters")
    hosts = x509.SubjectAlternativeName([x509.DNSName(node), *(x509.IPAddress(ipaddress.ip_address(each)) for each in addresses)])
    asked = x509.CertificateSigningRequestBuilder().subject_name(_subject(node)).add_extension(hosts, critical=False)
    pem = asked.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
    spec = {"signerName": SIGNER, "request": base64.b64encode(pem).decode(), "usages": list(USAGES)}
    return {"metadata": {"generateName": f"join-{node}-"}, "spec": spec}


def read(csr: Object) -> JoinRequest:
    """Return what a request asks for. Raises ValueError unless that is one node's identity and nothing else."""
    pem = base64.b64decode(csr["spec"].get("request", ""))
    try:
        asked = x509.load_pem_x509_csr(pem)
        hosts, key = list(asked.extensions.get_extension_for_class(x509.SubjectAlternativeName).value), asked.public_key()
        is_sound = asked.is_signature_valid and isinstance(key, ec.EllipticCurvePublicKey)
    except (ValueError, x509.ExtensionNotFound, x509.DuplicateExtension, x509.UnsupportedGeneralNameType, UnsupportedAlgorithm) as error:
        raise ValueError(f"the request can't be read: {error}") from error
    node = hosts[0].value if hosts and isinstance(hosts[0], x509.DNSName) else ""
    addresses = tuple(host.value for host in hosts[1:] if isinstance(host.value, Address))
    if not is_sound or names.subdomain(node) or len(node) > MAX_NAME or asked.subject != _subject(node):
        raise ValueError("the request is not a node's request with an elliptic-curve key")
    if not 0 < len(addresses) == len(hosts) - 1 <= MAX_ADDRESSES:
        raise ValueError(f"a node may request only its name and 1 to {MAX_ADDRESSES} addresses")
    return JoinRequest(node, addresses, pem, hashlib.sha256(f"{fingerprint(key)} {node} {addresses}".encode()).hexdigest())


def _subject(node: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.ORGANIZATION_NAME, "system:nodes"), x509.NameAttribute(NameOID.COMMON_NAME, USER + node)])
