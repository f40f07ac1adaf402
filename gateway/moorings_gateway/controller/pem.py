"""Certificates from users' Secrets and ConfigMaps: checked as the data plane's OpenSSL would, and encoded again.

One certificate that the data plane refuses would keep it from starting, for everybody.
"""

from __future__ import annotations

import ssl
from functools import lru_cache

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization

from moorings_core.kernel.anonymous_files import anonymous_file

MAX_CHAIN_BYTES = 64 * 1024
MAX_BUNDLE_BYTES = 512 * 1024
PEM = serialization.Encoding.PEM


@lru_cache(maxsize=1024)
def key_pair(chain: bytes, key: bytes) -> str:
    """Return a chain followed by its key. Raises ValueError."""
    if max(len(chain), len(key)) > MAX_CHAIN_BYTES:
        raise ValueError(f"tls.crt and tls.key may have {MAX_CHAIN_BYTES // 1024} KiB each")
    try:
        private = serialization.load_pem_private_key(
            key, None, unsafe_skip_rsa_key_validation=True
        )  # its primality tests would block the loop
    except (ValueError, TypeError, UnsupportedAlgorithm) as error:
        raise ValueError("tls.key is not a private key in PEM format without a password") from error
    pem = bundle(chain) + private.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()
    _load(pem)
    return pem


@lru_cache(maxsize=256)
def bundle(data: bytes) -> str:
    """Return the certificates in a PEM file. Raises ValueError."""
    if len(data) > MAX_BUNDLE_BYTES:
        raise ValueError(f"certificates may have {MAX_BUNDLE_BYTES // 1024} KiB")
    try:
        return "".join(each.public_bytes(PEM).decode() for each in x509.load_pem_x509_certificates(data))
    except (ValueError, x509.InvalidVersion) as error:
        raise ValueError("expected certificates in PEM") from error


def names(pem: str) -> set[str]:
    """Return the host names of a chain's first certificate: its DNS names, or without any, its common name."""
    certificate = x509.load_pem_x509_certificate(pem.encode())
    try:
        extensions = (extension.value for extension in certificate.extensions)
        lists = (value.get_values_for_type(x509.DNSName) for value in extensions if isinstance(value, x509.SubjectAlternativeName))
        common = [str(attribute.value) for attribute in certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)]
        return {name.lower() for name in next(lists, None) or common}
    except (ValueError, TypeError, x509.DuplicateExtension, x509.UnsupportedGeneralNameType):
        return set()


def _load(pem: str) -> None:
    """Python's contexts have OpenSSL's security level 2, as Debian's programs do."""
    with anonymous_file("certificate", pem.encode()) as path:
        try:
            ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(path)
        except ssl.SSLError as error:
            raise ValueError(f"OpenSSL refuses certificate and key: {error.reason or error}") from error
