"""Certificate requests: openssl makes them and checks what comes of them, as clients would."""

import base64
import functools
import subprocess
from datetime import UTC, datetime, timedelta

import pytest

from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.csr_signing import sign
from moorings_core.client.resources import CERTIFICATE_SIGNING_REQUESTS
from moorings_core.kubernetes.controllers.certificates import CLIENT, KUBELET_CLIENT, KUBELET_SERVING, CertificateCleaner, CertificateSigner

NOW = datetime.now(UTC).replace(microsecond=0)
AT = NOW.strftime("%Y-%m-%dT%H:%M:%SZ")
APPROVED = {"type": "Approved", "status": "True", "lastUpdateTime": AT}
NODE, HOSTS = "/O=system:nodes/CN=system:node:n1", ("-addext", "subjectAltName=DNS:n1,IP:192.0.2.7")


def openssl(*command, text=None):
    return subprocess.run(["openssl", *map(str, command)], input=text, capture_output=True, text=True, check=True, timeout=30).stdout


class View:
    """The cache with one request."""

    def __init__(self, request):
        self.request = request

    def get(self, resource, name, namespace=""):
        assert resource is CERTIFICATE_SIGNING_REQUESTS
        return self.request


@pytest.fixture(scope="module")
def authority():
    return Authority.create("test")


@pytest.fixture
def requested(tmp_path):
    def make(subject, signer, usages, *more, seconds=None, key="ec:", conditions=(APPROVED,)):
        curve = ("-pkeyopt", "ec_paramgen_curve:P-256") if key == "ec:" else ()
        kind = ("-newkey", "ec", *curve) if key == "ec:" else ("-newkey", key)
        pem = openssl("req", "-new", *kind, "-nodes", "-keyout", tmp_path / "key", "-subj", subject, *more)
        spec = {"request": base64.b64encode(pem.encode()).decode(), "signerName": signer, "usages": usages}
        spec |= {"expirationSeconds": seconds} if seconds else {}
        metadata = {"name": "r", "uid": "u", "resourceVersion": "1", "creationTimestamp": AT}
        return {"metadata": metadata, "spec": spec, "status": {"conditions": list(conditions)}}

    return make


def written(authority, request):
    """Return the status that the signer writes, None where it leaves the request alone."""
    result = CertificateSigner(functools.partial(sign, authority)).reconcile(("", "r"), View(request), NOW)
    return result.intents[0].write.object["status"] if result.intents else None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("subject", "signer", "purpose", "more", "key"),
    [
        ("/CN=tester", CLIENT, "client auth", (), "rsa:2048"),
        (NODE, KUBELET_CLIENT, "client auth", (), "ec:"),
        (NODE, KUBELET_SERVING, "server auth", HOSTS, "ec:"),
    ],
)
def test_an_approved_request_gets_a_certificate_that_openssl_trusts(authority, requested, tmp_path, subject, signer, purpose, more, key):
    request = requested(subject, signer, ["digital signature", "key encipherment", purpose], *more, seconds=3600, key=key)
    certificate, ca = tmp_path / "crt", tmp_path / "ca"
    certificate.write_bytes(base64.b64decode(written(authority, request)["certificate"]))
    ca.write_bytes(authority.cert_pem)
    wanted = "sslserver" if purpose == "server auth" else "sslclient"
    assert "OK" in openssl("verify", "-CAfile", ca, "-purpose", wanted, certificate)
    text = openssl("x509", "-in", certificate, "-noout", "-text")
    assert ("DNS:n1, IP Address:192.0.2.7" in text) is bool(more) and "CA:FALSE" in text
    end = datetime.strptime(openssl("x509", "-in", certificate, "-noout", "-enddate").strip(), "notAfter=%b %d %H:%M:%S %Y GMT")
    assert end.replace(tzinfo=UTC) == NOW + timedelta(hours=1)


@pytest.mark.parametrize(
    ("subject", "signer", "usages", "more", "said"),
    [
        ("/CN=a", CLIENT, ["server auth"], (), "invalid usage for client certificate: server auth"),
        ("/CN=a", CLIENT, ["digital signature"], (), "missing required usage for client certificate: client auth"),
        ("/CN=system:node:n1", KUBELET_CLIENT, ["digital signature", "client auth"], (), "subject organization is not system:nodes"),
        (NODE, KUBELET_CLIENT, ["digital signature", "client auth"], HOSTS, "subjectAltNames are not allowed"),
        (NODE, KUBELET_SERVING, ["digital signature", "server auth"], (), "DNS or IP subjectAltName is required"),
        (NODE, KUBELET_SERVING, ["digital signature"], HOSTS, "usages did not match [server auth digital signature key encipherment]"),
        ("/O=system:nodes/CN=n1", KUBELET_CLIENT, ["digital signature", "client auth"], (), "subject common name does not begin with"),
    ],
)
def test_a_refused_certificate_request_gets_the_failed_condition(authority, requested, subject, signer, usages, more, said):
    status = written(authority, requested(subject, signer, usages, *more))
    failed = status["conditions"][-1]
    assert "certificate" not in status and (failed["type"], failed["reason"]) == ("Failed", "SignerValidationFailure")
    assert said in failed["message"]


def test_undecided_requests_and_other_signers_are_not_touched(authority, requested):
    usages = ["client auth"]
    assert written(authority, requested("/CN=a", CLIENT, usages, conditions=())) is None
    assert written(authority, requested("/CN=a", CLIENT, usages, conditions=({**APPROVED, "type": "Denied"},))) is None
    assert written(authority, requested("/CN=a", "example.com/mine", usages)) is None


@pytest.mark.parametrize(
    ("conditions", "certificate", "hours"),
    [((), "", 24), ((APPROVED,), "", 24), ((APPROVED,), "x", 1), (({**APPROVED, "type": "Denied"},), "", 1)],
)
def test_old_certificate_requests_are_deleted(conditions, certificate, hours):
    metadata = {"name": "r", "uid": "u", "resourceVersion": "1", "creationTimestamp": AT}
    status = {"conditions": list(conditions)} | ({"certificate": certificate} if certificate else {})
    view, end = View({"metadata": metadata, "spec": {}, "status": status}), NOW + timedelta(hours=hours)
    before, after = (CertificateCleaner().reconcile(("", "r"), view, end + timedelta(seconds=s)) for s in (-1, 1))
    assert not before.intents and before.requeue_after == 2
    assert [intent.write.name for intent in after.intents] == ["r"]
