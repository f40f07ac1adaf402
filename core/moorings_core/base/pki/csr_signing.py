"""Signing of CertificateSigningRequests by the cluster's authority, for keys that their owners keep.

Source: kubernetes pkg/controller/certificates/authority/policies.go, PermissiveSigningPolicy; signer/signer.go for how long they hold.
"""

from __future__ import annotations

import datetime
from collections.abc import Callable, Sequence

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.x509.oid import ExtendedKeyUsageOID

from .authority import CLOCK_SKEW, Authority

# The longest validity of a certificate, whatever is requested. Source: kube-controller-manager --cluster-signing-duration, signer.go
MOST = datetime.timedelta(days=365)
LEAST = datetime.timedelta(minutes=10)

SHORT = datetime.timedelta(hours=8)
"""A certificate with a shorter validity than this is not shortened by its backdating"""
USAGES = {
    "signing": "digital_signature",
    "digital signature": "digital_signature",
    "content commitment": "content_commitment",
    "key encipherment": "key_encipherment",
    "key agreement": "key_agreement",
    "data encipherment": "data_encipherment",
    "cert sign": "key_cert_sign",
    "crl sign": "crl_sign",
    "encipher only": "encipher_only",
    "decipher only": "decipher_only",
}
PURPOSES = {
    "any": ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE,
    "server auth": ExtendedKeyUsageOID.SERVER_AUTH,
    "client auth": ExtendedKeyUsageOID.CLIENT_AUTH,
    "code signing": ExtendedKeyUsageOID.CODE_SIGNING,
    "email protection": ExtendedKeyUsageOID.EMAIL_PROTECTION,
    "s/mime": ExtendedKeyUsageOID.EMAIL_PROTECTION,
    "timestamping": ExtendedKeyUsageOID.TIME_STAMPING,
    "ocsp signing": ExtendedKeyUsageOID.OCSP_SIGNING,
}
SignRequest = Callable[[bytes, Sequence[str], int | None, datetime.datetime], bytes]
"""Returns a certificate for a request in PEM, its usages and seconds, and the time. Raises BadSigningRequest."""
_BITS = sorted(set(USAGES.values()))


class BadSigningRequest(ValueError):
    """The requested certificate cannot be issued."""


def sign(authority: Authority, request: bytes, usages: Sequence[str], seconds: int | None, now: datetime.datetime) -> bytes:
    """Sign a certificate request in PEM; return the certificate in PEM, valid for about that many seconds. Raises BadSigningRequest."""
    try:
        asked = x509.load_pem_x509_csr(request)
        if not asked.is_signature_valid:
            raise BadSigningRequest("the request is not signed with its own key")
        builder = x509.CertificateBuilder().subject_name(asked.subject).public_key(asked.public_key())
        names = [extension for extension in asked.extensions if isinstance(extension.value, x509.SubjectAlternativeName)]
    except BadSigningRequest:
        raise
    except (ValueError, TypeError, x509.DuplicateExtension) as error:
        raise BadSigningRequest(f"the request cannot be read: {error}") from error
    for extension in names:
        builder = builder.add_extension(extension.value, critical=not list(asked.subject))
    bits = {USAGES[usage] for usage in usages if usage in USAGES}
    if "key_agreement" not in bits:
        bits -= {"encipher_only", "decipher_only"}  # they have no meaning alone (RFC 5280 section 4.2.1.3)
    if bits:
        builder = builder.add_extension(x509.KeyUsage(**{bit: bit in bits for bit in _BITS}), critical=True)
    if purposes := list(dict.fromkeys(PURPOSES[usage] for usage in usages if usage in PURPOSES)):
        builder = builder.add_extension(x509.ExtendedKeyUsage(purposes), critical=False)
    builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    return authority.sign(builder, now - CLOCK_SKEW, _end(seconds, now)).public_bytes(serialization.Encoding.PEM)


def _end(seconds: int | None, now: datetime.datetime) -> datetime.datetime:
    lasting = MOST if seconds is None else min(max(datetime.timedelta(seconds=seconds), LEAST), MOST)
    return now + lasting - (datetime.timedelta() if lasting < SHORT else CLOCK_SKEW)
