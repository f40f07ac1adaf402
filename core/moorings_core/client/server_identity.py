"""Whether a server's data directory belongs to the cluster that a client talks to."""

from pathlib import Path

from moorings_core.base.pki.trust_bundle import certificates_of

from .http import HttpClient


def mismatch(data: Path, client: HttpClient) -> str:
    """Return why the directory may be another cluster's, or "". One common CA is enough, because a rotation adds another."""
    file = data / "pki/ca.crt"
    try:
        authorities = _certificates(file.read_bytes())
    except OSError as error:
        return f"{data} may be another cluster's, since {file} can't be read: {error.strerror}"
    if not authorities:
        return f"{data} may be another cluster's, since {file} holds no certificate"
    trusted = client.credentials.ca
    if trusted and authorities & _certificates(trusted.read()):
        return ""
    return f"{data} may be another cluster's, since the kubeconfig lacks its CA; --data has to name a server's directory of this cluster"


def _certificates(bundle: bytes) -> set[bytes]:
    """Without white space, which editors change."""
    return {b"".join(certificate.split()) for certificate in certificates_of(bundle)}
