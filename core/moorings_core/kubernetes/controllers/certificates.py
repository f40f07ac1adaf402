"""CertificateSigningRequests: signs approved requests for the built-in signers, and deletes old requests.

Source: kubernetes pkg/controller/certificates/signer and cleaner, pkg/apis/certificates/helpers.go.
"""

from __future__ import annotations

import base64
import binascii
from collections.abc import Sequence
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.x509.oid import NameOID

from moorings_core.base.pki.csr_signing import BadSigningRequest, SignRequest
from moorings_core.client.resources import CERTIFICATE_SIGNING_REQUESTS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Delete, Update
from moorings_core.ports.errors import Conflict, NotFound
from moorings_core.ports.objects import Object, status_of

from .controller_ref import own_key
from .framework import Intent, Result, View, Watch, WorkKey

CLIENT = "kubernetes.io/kube-apiserver-client"
KUBELET_CLIENT = "kubernetes.io/kube-apiserver-client-kubelet"
KUBELET_SERVING = "kubernetes.io/kubelet-serving"
OPTIONAL = {"digital signature", "key encipherment"}
NODES = "system:nodes"
NODE = "system:node:"
# How long requests are kept that were signed, denied or failed, and those that wait for a decision or a certificate
DECIDED = timedelta(hours=1)
PENDING = timedelta(hours=24)


class CertificateSigner:
    """Signs what is approved, for the signers that kube-controller-manager has; those of others are left to them."""

    name = "certificatesigningrequest-signing-controller"

    def __init__(self, sign: SignRequest) -> None:
        self._sign = sign

    def watches(self) -> Sequence[Watch]:
        """Reads requests."""
        return (Watch(CERTIFICATE_SIGNING_REQUESTS, own_key),)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one request."""
        request = view.get(CERTIFICATE_SIGNING_REQUESTS, key[1])
        if request is None or request["spec"].get("signerName") not in (CLIENT, KUBELET_CLIENT, KUBELET_SERVING):
            return Result()
        status = status_of(request)
        if status.get("certificate") or not conditions.is_true(request, "Approved") or conditions.is_true(request, "Failed"):
            return Result()
        try:
            new = {**status, "certificate": base64.b64encode(self._signed(request["spec"], now)).decode()}
        except BadSigningRequest as error:
            failed = {"type": "Failed", "status": "True", "reason": "SignerValidationFailure", "message": str(error)}
            new = {**status, "conditions": [*(status.get("conditions") or ()), failed | {"lastUpdateTime": timestamps.stamp(now)}]}
        write = Update(CERTIFICATE_SIGNING_REQUESTS, {**request, "status": new}, subresource="status")
        return Result([Intent(write, ignored_errors=(Conflict, NotFound))])

    def _signed(self, spec: Object, now: datetime) -> bytes:
        try:
            pem = base64.b64decode(spec["request"])
            asked = x509.load_pem_x509_csr(pem)
            problem = wrong(asked, spec["signerName"], set(spec.get("usages") or ()))
        except (ValueError, TypeError, binascii.Error, x509.DuplicateExtension) as error:
            raise BadSigningRequest(f"the request cannot be read: {error}") from error
        if problem:
            raise BadSigningRequest(problem)
        return self._sign(pem, spec.get("usages") or (), spec.get("expirationSeconds"), now)


class CertificateCleaner:
    """Deletes old requests: clients create new ones whenever they need a certificate."""

    name = "certificatesigningrequest-cleaner-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads requests."""
        return (Watch(CERTIFICATE_SIGNING_REQUESTS, own_key),)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one request."""
        request = view.get(CERTIFICATE_SIGNING_REQUESTS, key[1])
        end = None if request is None else _kept_until(request)
        if request is None or end is None:
            return Result()
        if now < end:
            return Result(requeue_after=(end - now).total_seconds() + 1)
        metadata = request["metadata"]
        write = Delete(CERTIFICATE_SIGNING_REQUESTS, "", metadata["name"], uid=metadata["uid"], version=metadata["resourceVersion"])
        return Result([Intent(write, ignored_errors=(Conflict, NotFound))])


def wrong(asked: x509.CertificateSigningRequest, signer: str, usages: set[str]) -> str:
    """Return why a signer of the cluster does not sign a request, "" where it does."""
    if signer == CLIENT:
        if other := sorted(usages - OPTIONAL - {"client auth"}):
            return f"invalid usage for client certificate: {other[0]}"
        return "" if "client auth" in usages else "missing required usage for client certificate: client auth"
    purpose = "server auth" if signer == KUBELET_SERVING else "client auth"
    if _named(asked, NameOID.ORGANIZATION_NAME) != [NODES]:
        return f"subject organization is not {NODES}"
    if problem := _names_problem(asked, serving=signer == KUBELET_SERVING):
        return problem
    if usages not in ({"digital signature", purpose}, {"digital signature", "key encipherment", purpose}):
        return f"usages did not match [{purpose} digital signature key encipherment]"
    common = _named(asked, NameOID.COMMON_NAME)
    return "" if common and common[-1].startswith(NODE) else f"subject common name does not begin with {NODE}"


def _names_problem(asked: x509.CertificateSigningRequest, *, serving: bool) -> str:
    """Return what is wrong with the alternative names: a kubelet serves at names and addresses, and as a client it has none."""
    found: list[x509.GeneralName] = []
    for extension in asked.extensions:
        if isinstance(extension.value, x509.SubjectAlternativeName):
            found += extension.value
    if not serving:
        return "subjectAltNames are not allowed" if found else ""
    places = [name for name in found if isinstance(name, x509.DNSName | x509.IPAddress)]
    if not places:
        return "DNS or IP subjectAltName is required"
    return "only DNS and IP subjectAltNames are allowed" if len(places) < len(found) else ""


def _named(asked: x509.CertificateSigningRequest, kind: x509.ObjectIdentifier) -> list[str]:
    return [str(attribute.value) for attribute in asked.subject.get_attributes_for_oid(kind)]


def _kept_until(request: Object) -> datetime | None:
    """Return when a request is to be deleted; None where nothing says since when it is as it is."""
    status = status_of(request)
    found = status.get("conditions") or ()
    if not found:
        created = timestamps.parse(request["metadata"].get("creationTimestamp"))
        return None if created is None else created + PENDING
    ends = []
    for condition in found:
        updated = timestamps.parse(condition.get("lastUpdateTime"))
        if updated is not None and condition["type"] in ("Approved", "Denied", "Failed"):
            waits = condition["type"] == "Approved" and not status.get("certificate")
            ends.append(updated + (PENDING if waits else DECIDED))
    return min(ends, default=None)
