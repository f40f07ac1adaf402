"""The files of a server's directory pki in a phase of a CA rotation."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path

from moorings_core.pki import ca_rotation, renewal
from moorings_core.pki.authority import Authority, Certificate
from moorings_core.pki.ca_rotation import Rotation
from moorings_core.pki.kubeconfig import embedded_certificate, with_authority, with_certificate
from moorings_core.pki.trust_bundle import certificates_of

from .certificates import ADMIN, AGENT_CLIENT, AUTHORITY, SERVING, key_of


def files_for(rotation: Rotation, pki: Path, now: datetime) -> dict[str, bytes]:
    """Return the files to replace, from whatever phase a server is in: it may have been off. Blocks. Raises OSError, ValueError."""
    signing, serving = rotation.signing, rotation.serving
    files = {
        AUTHORITY: rotation.bundle(signing),
        "ca.key": signing[0].ca_key.encode(),
        "sa.key": "".join(each.token_key for each in signing).encode(),
        "front-proxy/ca.crt": "".join(each.front_proxy for each in serving).encode(),
        "front-proxy/ca.key": serving[0].front_proxy_key.encode(),
        ca_rotation.FILE: rotation.dumps(),
    }
    ours = b"".join(set(certificates_of((pki / AUTHORITY).read_bytes())) - set(certificates_of(rotation.others.encode())))
    for name in (SERVING, AGENT_CLIENT):
        if new := _reissued(serving[0].authority(ours), (pki / name).read_bytes(), now):
            files |= {name: new.cert_pem, key_of(name): new.key_pem}
    if (pki / ADMIN).exists():
        config = with_authority((pki / ADMIN).read_bytes(), rotation.bundle(serving))  # join tokens name the first
        new = _reissued(signing[0].authority(ours), embedded_certificate(config), now)
        files[ADMIN] = with_certificate(config, new) if new else config
    return files


def _reissued(authority: Authority, pem: bytes, now: datetime) -> Certificate | None:
    """Return a certificate's successor by a CA; None if it is of that CA already, or of one that is not the cluster's."""
    if renewal.is_issued_by(authority.cert_pem, pem) or not any(renewal.is_issued_by(ca, pem) for ca in certificates_of(authority.former)):
        return None
    return renewal.renew(authority, pem, now)
