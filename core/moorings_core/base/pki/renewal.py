"""Renewal of a certificate: a new key and a new year, with the subject, names and usages of the old one.

A node keeps its key to itself. It sends a CertificateSigningRequest for SIGNER, with its present certificate and a signature by that one's
key. Names in the request itself count for nothing, so that a renewal can be approved without anybody knowing the node's addresses.
"""

from __future__ import annotations

import base64
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.types import CertificatePublicKeyTypes
from cryptography.x509.oid import NameOID

from moorings_core.ports.objects import Object, annotations_of

from .authority import CLOCK_SKEW, LEAF_DAYS, Authority, Certificate, key_pem
from .trust_bundle import certificates_of

SIGNER = "moorings.dev/node-renewal"
PRESENT = "moorings.dev/present-certificate"
PROOF = "moorings.dev/present-key-signature"
NODES = "system:nodes"
KEPT = (x509.SubjectAlternativeName, x509.BasicConstraints, x509.KeyUsage, x509.ExtendedKeyUsage)
SIGNATURE = ec.ECDSA(hashes.SHA256())


class NotRenewable(ValueError):
    """Why a certificate is not renewed."""


def renew(authority: Authority, pem: bytes, now: datetime) -> Certificate:
    """Return the successor of a certificate, also of an expired one, with a new key. Raises NotRenewable."""
    key = ec.generate_private_key(ec.SECP256R1())
    return Certificate(_successor(authority, _issued_by(authority, pem), key.public_key(), now), key_pem(key))


def request(present: Certificate, prefix: str) -> tuple[Object, bytes]:
    """Return a node's CertificateSigningRequest, whose name starts with prefix, and the new key. Raises NotRenewable."""
    old_key, key = serialization.load_pem_private_key(present.key_pem, None), ec.generate_private_key(ec.SECP256R1())
    if not isinstance(old_key, ec.EllipticCurvePrivateKey):
        raise NotRenewable("its key is not of the type that `moorings credentials` creates")
    subject = x509.load_pem_x509_certificate(present.cert_pem).subject
    asked = x509.CertificateSigningRequestBuilder().subject_name(subject).sign(key, hashes.SHA256())
    pem = asked.public_bytes(serialization.Encoding.PEM)
    annotations = {PRESENT: present.cert_pem.decode(), PROOF: base64.b64encode(old_key.sign(pem, SIGNATURE)).decode()}
    spec = {"signerName": SIGNER, "request": base64.b64encode(pem).decode(), "usages": ["digital signature", "client auth", "server auth"]}
    return {"metadata": {"generateName": prefix, "annotations": annotations}, "spec": spec}, key_pem(key)


def answer(authority: Authority, csr: Object, now: datetime) -> bytes:
    """Return the certificate for a node's request. Raises NotRenewable unless the node has a valid one of its name, with its key."""
    annotations, spec = annotations_of(csr), csr["spec"]
    present = _issued_by(authority, annotations.get(PRESENT, "").encode())
    names = [
        [each.value for each in present.subject.get_attributes_for_oid(oid)] for oid in (NameOID.COMMON_NAME, NameOID.ORGANIZATION_NAME)
    ]
    if names != [[spec.get("username")], [NODES]] or NODES not in (spec.get("groups") or ()):
        raise NotRenewable("only a node may request a renewal, and only of its own certificate")
    if present.not_valid_after_utc < now:
        raise NotRenewable("the current certificate has expired")
    return _successor(authority, present, _proven_key(present, spec.get("request", ""), annotations.get(PROOF, "")), now)


def check_pair(certificate: bytes, key: bytes) -> None:
    """Raise ValueError unless a certificate is for a key: with another one a node would lock itself out."""
    if x509.load_pem_x509_certificate(certificate).public_key() != serialization.load_pem_private_key(key, None).public_key():
        raise NotRenewable("the issued certificate is for another key")


def _proven_key(present: x509.Certificate, encoded: str, proof: str) -> CertificatePublicKeyTypes:
    """Return the key of a request that both this key and the present certificate's have signed."""
    try:
        pem, old_key = base64.b64decode(encoded), present.public_key()
        asked = x509.load_pem_x509_csr(pem)
        if not isinstance(old_key, ec.EllipticCurvePublicKey) or not asked.is_signature_valid:
            raise InvalidSignature
        old_key.verify(base64.b64decode(proof), pem, SIGNATURE)
        return asked.public_key()
    except (ValueError, InvalidSignature, UnsupportedAlgorithm):
        raise NotRenewable("the request is not signed by both its own key and the current certificate's key") from None


def is_issued_by(ca: bytes, pem: bytes) -> bool:
    """Whether a certificate is signed by the first CA of a bundle."""
    try:
        x509.load_pem_x509_certificate(pem).verify_directly_issued_by(x509.load_pem_x509_certificate(ca))
    except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm, x509.InvalidVersion):
        return False
    return True


def _issued_by(authority: Authority, pem: bytes) -> x509.Certificate:
    if not any(is_issued_by(ca, pem) for ca in (authority.cert_pem, *certificates_of(authority.former))):
        raise NotRenewable("the current certificate is not from the cluster's authority")
    return x509.load_pem_x509_certificate(pem)


def _successor(authority: Authority, present: x509.Certificate, key: CertificatePublicKeyTypes, now: datetime) -> bytes:
    builder = x509.CertificateBuilder().subject_name(present.subject).public_key(key)
    builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    for extension in present.extensions:
        if isinstance(extension.value, KEPT):
            builder = builder.add_extension(extension.value, extension.critical)
    if x509.load_pem_x509_certificate(authority.cert_pem).not_valid_after_utc <= max(now, present.not_valid_after_utc):
        raise NotRenewable("the cluster's CA does not expire later than the certificate: run `moorings ca rotate`")
    return authority.sign(builder, now - CLOCK_SKEW, now + timedelta(days=LEAF_DAYS)).public_bytes(serialization.Encoding.PEM)
