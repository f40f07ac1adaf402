"""Approves and signs the CertificateSigningRequests by which nodes renew their certificates: see `pki.renewal`."""

from collections.abc import Sequence
from datetime import datetime

from moorings_core.base.pki import renewal
from moorings_core.base.pki.authority import Authority
from moorings_core.client.resources import CERTIFICATE_SIGNING_REQUESTS

from .certificate_decisions import grant, is_over, refuse
from .controller_ref import own_key
from .framework import Result, View, Watch, WorkKey


class NodeCertificateRenewal:
    """A request is checked before its approval and again before it is signed: a wrong one fails even if an administrator approves it."""

    name = "node-certificate-renewal-controller"

    def __init__(self, authority: Authority) -> None:
        self._authority = authority

    def watches(self) -> Sequence[Watch]:
        """Reads requests."""
        return (Watch(CERTIFICATE_SIGNING_REQUESTS, own_key),)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one request."""
        request = view.get(CERTIFICATE_SIGNING_REQUESTS, key[1])
        if request is None or request["spec"].get("signerName") != renewal.SIGNER or is_over(request):
            return Result()
        try:
            certificate = renewal.answer(self._authority, request, now)
        except renewal.NotRenewable as error:
            return Result([refuse(request, "NotRenewable", str(error), now)])
        return Result([grant(request, certificate, "the node has presented its current certificate and key", now)])
