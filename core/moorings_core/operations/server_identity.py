"""Whether a server's data directory belongs to the cluster that a client talks to."""

from __future__ import annotations

import os
from pathlib import Path

from moorings_core.client.http import HttpClient
from moorings_core.pki.trust_bundle import certificates_of


def mismatch(data: Path, client: HttpClient) -> str:
    """Return why the directory may be another cluster's, or "". One common CA is enough, because a rotation adds another."""
    if not os.path.isdir(data / "pki"):  # callers report that there are no files to judge
        return ""
    file = data / "pki/ca.crt"
    try:
        authorities = _certificates(file.read_bytes())
    except OSError as error:
        return f"{data} may be another cluster's, since {file} can't be read: {error.strerror}"
    trusted = client.credentials.ca
    if trusted and authorities & _certificates(trusted.read()):
        return ""
    return f"{data} may be another cluster's, since the kubeconfig lacks its CA; run this on a server of the cluster, or give --data"


def _certificates(bundle: bytes) -> set[bytes]:
    """Without white space, which editors change."""
    return {b"".join(certificate.split()) for certificate in certificates_of(bundle)}
