"""Node credentials: the four files that a node needs to join, created next to the authority and copied to the node."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from . import file_set
from .trust_bundle import certificates_of

if TYPE_CHECKING:  # an agent reads these files and issues none: importing cryptography would cost each of them 5 MB
    from .authority import Authority, Certificate


@dataclass(frozen=True, slots=True)
class NodeCredentials:
    """The files of a node below one directory."""

    directory: Path

    @property
    def kubeconfig(self) -> Path:
        """How the agent reaches the API, with its client certificate inside."""
        return self.directory / "kubeconfig"

    @property
    def certificate(self) -> Path:
        """The certificate that the API server sees when it calls the agent."""
        return self.directory / "node.crt"

    @property
    def key(self) -> Path:
        """Its key."""
        return self.directory / "node.key"

    @property
    def authority(self) -> Path:
        """The CA whose certificates may call the agent."""
        return self.directory / "ca.crt"

    @property
    def former_authorities(self) -> Path:
        """The CAs that it has trusted before a rotation: the token that the node has joined with names one of them."""
        return self.directory / "ca.former.crt"

    def exist(self) -> bool:
        """Whether all files exist; the kubeconfig is written last."""
        return self.kubeconfig.exists()

    def node_name(self) -> str:
        """Return the node that the certificate is for; "" if there is none, or it is damaged."""
        from cryptography import x509

        try:
            subject = x509.load_pem_x509_certificate(self.certificate.read_bytes()).subject
        except (FileNotFoundError, ValueError):
            return ""
        names = subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
        return str(names[0].value).partition("system:node:")[2] if names else ""

    def issue(self, authority: Authority, cluster: str, url: str, node: str, addresses: Sequence[str]) -> None:
        """Issue and write them. url: of the API; addresses: at which the API server calls the agent."""
        certificate = authority.issue(f"system:node:{node}", organizations=["system:nodes"], hosts=[node, *addresses, "127.0.0.1"])
        self.write(cluster, url, authority.cert_pem, node, certificate)

    def write(self, cluster: str, url: str, authority: bytes, node: str, certificate: Certificate) -> None:
        """Write them, in place of any that are there. Blocks. Raises OSError."""
        from moorings_core.base import atomic_files

        from .kubeconfig import SERVER_NAME, kubeconfig

        file_set.discard(self.directory)
        self.former_authorities.unlink(missing_ok=True)
        certificate.write(self.directory, "node")
        atomic_files.write(self.authority, authority)
        atomic_files.write(self.kubeconfig, kubeconfig(cluster, url, authority, node, certificate, server_name=SERVER_NAME))

    def point_at(self, url: str) -> None:
        """Name another server in the kubeconfig. Blocks. Raises OSError, ValueError."""
        from .kubeconfig import SERVER_NAME, with_server

        file_set.finish(self.directory)
        file_set.replace(self.directory, {self.kubeconfig.name: with_server(self.kubeconfig.read_bytes(), url, SERVER_NAME)})

    def read(self) -> Certificate:
        """Return the node's certificate and key. Raises OSError, and ValueError where the kubeconfig has another certificate."""
        from .authority import Certificate
        from .kubeconfig import embedded_certificate

        found = Certificate(self.certificate.read_bytes(), self.key.read_bytes())
        if embedded_certificate(self.kubeconfig.read_bytes()).split() != found.cert_pem.split():
            raise ValueError(f"{self.kubeconfig} has another certificate than {self.certificate}")
        return found

    def replace(self, certificate: bytes, key: bytes) -> None:
        """Replace certificate and key, also in the kubeconfig. Blocks. Raises OSError, ValueError."""
        from .authority import Certificate
        from .kubeconfig import with_certificate

        config = with_certificate(self.kubeconfig.read_bytes(), Certificate(certificate, key))
        file_set.replace(self.directory, {self.certificate.name: certificate, self.key.name: key, self.kubeconfig.name: config})

    def trust(self, bundle: bytes) -> None:
        """Replace the CAs, also in the kubeconfig. Blocks. Raises OSError, ValueError."""
        from .kubeconfig import with_authority

        former = b"".join(file.read_bytes() for file in (self.former_authorities, self.authority) if file.exists())
        files = {self.authority.name: bundle, self.kubeconfig.name: with_authority(self.kubeconfig.read_bytes(), bundle)}
        file_set.replace(self.directory, files | {self.former_authorities.name: b"".join(dict.fromkeys(certificates_of(former)))})
