"""CertificateSubjectRestriction: the signer kube-apiserver-client issues no certificates for system:masters."""

from __future__ import annotations

import base64
import binascii

from moorings_core.kubernetes.api.requests.context import MASTERS
from moorings_core.ports.objects import spec_of

from .attributes import Attributes
from .plugin import ClusterView, PluginStep

CLIENT_SIGNER = "kubernetes.io/kube-apiserver-client"


def check_subject(cluster: ClusterView, a: Attributes) -> None:
    """Refuse a certificate request for the group system:masters. Raises Forbidden."""
    spec = spec_of(a.new)
    if spec.get("signerName") != CLIENT_SIGNER:
        return
    from cryptography import x509  # a large import, and few requests need it
    from cryptography.x509.oid import NameOID

    try:
        request = x509.load_pem_x509_csr(base64.b64decode(spec.get("request") or ""))
    except (ValueError, binascii.Error) as error:
        raise a.forbidden(f"failed to parse CSR: {error}") from error
    if any(group.value == MASTERS for group in request.subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)):
        raise a.forbidden(f"use of {CLIENT_SIGNER} signer with system:masters group is not allowed")


VALIDATE = (PluginStep("CertificateSubjectRestriction", check_subject, ("CREATE",), ("certificates.k8s.io", "certificatesigningrequests")),)
