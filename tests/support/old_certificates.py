"""Certificates as they are late in their year."""

from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

from moorings_core.base.pki.authority import Certificate


def aged(authority, certificate, *, left, age=timedelta(days=360)):
    """Return the certificate with the same key, issued `age` ago; left: until it expires, below zero since it has."""
    old, now = x509.load_pem_x509_certificate(certificate.cert_pem), datetime.now(UTC)
    builder = x509.CertificateBuilder().subject_name(old.subject).public_key(old.public_key())
    for extension in old.extensions:
        if not isinstance(extension.value, x509.AuthorityKeyIdentifier):
            builder = builder.add_extension(extension.value, extension.critical)
    return Certificate(authority.sign(builder, now - age, now + left).public_bytes(Encoding.PEM), certificate.key_pem)
