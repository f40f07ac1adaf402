"""Certificate authority with ECDSA P-256 keys: creates, stores and loads itself, and issues leaf certificates.

Source: RFC 5280; the names that Kubernetes reads from a client certificate are CN (user) and O (groups).
"""

from __future__ import annotations

import datetime
import ipaddress
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from moorings_core.base import atomic_files
from moorings_core.ports.errors import MooringsError

CA_DAYS = 3650
LEAF_DAYS = 365
CLOCK_SKEW = datetime.timedelta(minutes=5)
LEAF_BACKDATING = datetime.timedelta(days=1)
"""A new host's clock may be ahead by its time zone until it is synchronized; its first certificates have to outlast that correction"""
CA_BACKDATING = datetime.timedelta(days=30)
"""Longer, because a server renews its own certificates by itself as long as the CA is valid"""
ADMINISTRATORS = "kubeadm:cluster-admins"
"""The group of administrators' certificates, kubeadm's name for it. It has its rights by a ClusterRoleBinding, so that they can be revoked
from it, while the rights of system:masters can't be revoked. Source: kubeadm, ClusterAdminsGroupAndClusterRoleBinding"""
KUBELET_CLIENT = "kube-apiserver-kubelet-client"
"""The user name of the API server at agents; a ClusterRoleBinding gives it system:kubelet-api-admin, and nothing else"""


class IncompleteAuthority(MooringsError, ValueError):
    """One of the two files of an existing CA is missing."""


@dataclass(frozen=True, slots=True)
class Certificate:
    """A certificate and its private key, both PEM."""

    cert_pem: bytes
    key_pem: bytes

    def write(self, directory: Path, name: str) -> tuple[Path, Path]:
        """Write NAME.crt and NAME.key (0600) and return their paths."""
        cert, key = directory / f"{name}.crt", directory / f"{name}.key"
        atomic_files.write(key, self.key_pem)
        atomic_files.write(cert, self.cert_pem)  # last: its presence says that the pair is complete
        return cert, key


class Authority:
    """A certificate authority held in memory."""

    def __init__(self, certificate: Certificate, former: bytes = b"") -> None:
        """certificate: its own is the first, others that are trusted may follow. former: CAs whose certificates it renews, too."""
        self.certificate, self.former = certificate, former
        self._cert = x509.load_pem_x509_certificate(certificate.cert_pem)
        key = serialization.load_pem_private_key(certificate.key_pem, None)
        if not isinstance(key, ec.EllipticCurvePrivateKey):
            raise ValueError("the authority's key is not an elliptic-curve key")
        self._key = key

    @property
    def cert_pem(self) -> bytes:
        """The authority's own certificate, which all clients that trust it need."""
        return self.certificate.cert_pem

    @classmethod
    def create(cls, name: str) -> Authority:
        """Make a new self-signed authority whose common name is `name`."""
        key = ec.generate_private_key(ec.SECP256R1())
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        builder = (
            _builder(subject, subject, key.public_key(), CA_DAYS, CA_BACKDATING)
            .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
            .add_extension(_key_usage(sign_certificates=True), critical=True)
        )
        return cls(Certificate(_pem(builder.sign(key, hashes.SHA256())), key_pem(key)))

    @classmethod
    def load_or_create(cls, directory: Path, name: str) -> Authority:
        """Load ca.crt and ca.key from directory, or make and write them. Raises IncompleteAuthority."""
        cert, key = directory / "ca.crt", directory / "ca.key"
        if cert.exists() and key.exists():
            return cls(Certificate(cert.read_bytes(), key.read_bytes()))
        if cert.exists() or (key.exists() and any(directory.glob("*.crt"))):
            missing = key if cert.exists() else cert
            raise IncompleteAuthority(f"{missing} is missing, and a new CA would lock out every node: copy it from a server or a backup")
        authority = cls.create(name)
        directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        authority.certificate.write(directory, "ca")
        return authority

    def issue(
        self,
        common_name: str,
        *,
        organizations: Sequence[str] = (),
        hosts: Sequence[str] = (),
        days: int = LEAF_DAYS,
    ) -> Certificate:
        """Issue a certificate for clients, and for servers when hosts (DNS names or IP addresses) are given."""
        key = ec.generate_private_key(ec.SECP256R1())
        names = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, o) for o in organizations]
        subject = x509.Name([*names, x509.NameAttribute(NameOID.COMMON_NAME, common_name)])
        usages = [ExtendedKeyUsageOID.CLIENT_AUTH] + ([ExtendedKeyUsageOID.SERVER_AUTH] if hosts else [])
        builder = (
            _builder(subject, self._cert.subject, key.public_key(), days, LEAF_BACKDATING)
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(_key_usage(sign_certificates=False), critical=True)
            .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key()), critical=False)
        )
        if hosts:
            builder = builder.add_extension(x509.SubjectAlternativeName([_general_name(h) for h in hosts]), critical=False)
        return Certificate(_pem(builder.sign(self._key, hashes.SHA256())), key_pem(key))

    def sign(self, builder: x509.CertificateBuilder, begin: datetime.datetime, end: datetime.datetime) -> x509.Certificate:
        """Sign a certificate with its subject, key and extensions; it expires no later than the authority itself."""
        issuer = x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())
        builder = builder.issuer_name(self._cert.subject).serial_number(x509.random_serial_number()).add_extension(issuer, critical=False)
        last = min(end, self._cert.not_valid_after_utc)
        return builder.not_valid_before(begin).not_valid_after(last).sign(self._key, hashes.SHA256())


def hosts_of(pem: bytes) -> set[str]:
    """Return the names and addresses that a certificate is valid for. Raises ValueError."""
    return set(ordered_hosts(pem))


def ordered_hosts(pem: bytes) -> list[str]:
    """Return the same in the certificate's order. Raises ValueError."""
    extensions = (extension.value for extension in x509.load_pem_x509_certificate(pem).extensions)
    return [str(host.value) for hosts in extensions if isinstance(hosts, x509.SubjectAlternativeName) for host in hosts]


def _builder(
    subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePublicKey, days: int, backdating: datetime.timedelta
) -> x509.CertificateBuilder:
    now = datetime.datetime.now(datetime.UTC)
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - backdating)
        .not_valid_after(now + datetime.timedelta(days=days))
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    )


def _key_usage(*, sign_certificates: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=True,
        key_cert_sign=sign_certificates,
        crl_sign=sign_certificates,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _general_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def _pem(certificate: x509.Certificate) -> bytes:
    return certificate.public_bytes(serialization.Encoding.PEM)


def key_pem(key: ec.EllipticCurvePrivateKey) -> bytes:
    """Return a private key in PEM."""
    return key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
