"""Renewal of certificates: what the successor has, which requests are refused, and a crash between the files."""

import base64
import ssl
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from hypothesis import given
from hypothesis import strategies as st
from tests.support.old_certificates import aged

from moorings_core.base import atomic_files
from moorings_core.base.pki import file_set, renewal
from moorings_core.base.pki.authority import Authority, Certificate
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.pki.validity import validity
from moorings_core.client.resources import CERTIFICATE_SIGNING_REQUESTS
from moorings_core.kubernetes.controllers.node_certificate_renewal import NodeCertificateRenewal
from moorings_testing import until

AUTHORITY, OTHER = Authority.create("test"), Authority.create("test")
DAY = timedelta(days=1)


def of_node(name="n1", authority=AUTHORITY, left=10 * DAY):
    return aged(authority, authority.issue(f"system:node:{name}", organizations=["system:nodes"], hosts=[name, "192.0.2.7"]), left=left)


def asked(present, user="system:node:n1", groups=("system:nodes",)):
    request, key = renewal.request(present, "renewal-")
    return request | {"spec": request["spec"] | {"username": user, "groups": list(groups)}}, key


def described(pem):
    found = x509.load_pem_x509_certificate(pem)
    return found.subject, [found.extensions.get_extension_for_class(kind) for kind in renewal.KEPT]


@given(st.datetimes(datetime(1960, 1, 1), datetime(2200, 1, 1), timezones=st.just(UTC)), st.integers(1, 40_000))
@pytest.mark.security(14)
def test_validity_is_that_of_the_library_in_both_formats_of_time(begin, days):
    begin, present = begin.replace(microsecond=0), x509.load_pem_x509_certificate(AUTHORITY.cert_pem)
    builder = x509.CertificateBuilder(present.subject, present.subject, present.public_key(), 1, begin.replace(tzinfo=None))
    made = builder.not_valid_after(begin + days * DAY).sign(AUTHORITY._key, renewal.hashes.SHA256())
    found = validity(made.public_bytes(renewal.serialization.Encoding.PEM))
    assert (found.begin, found.end) == (made.not_valid_before_utc, made.not_valid_after_utc)
    assert 0.7 <= (found.due - begin) / (days * DAY) <= 0.9


@pytest.mark.parametrize("text", [b"", b"-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----", AUTHORITY.certificate.key_pem])
def test_what_is_no_certificate_has_no_validity(text):
    with pytest.raises(ValueError, match="certificate"):
        validity(text)


def test_a_successor_has_the_same_names_and_usages_a_new_key_and_a_year():
    present, now = of_node(), datetime.now(UTC)
    request, key = asked(present)
    for new in (Certificate(renewal.answer(AUTHORITY, request, now), key), renewal.renew(AUTHORITY, present.cert_pem, now)):
        renewal.check_pair(new.cert_pem, new.key_pem)
        assert described(new.cert_pem) == described(present.cert_pem)
        assert (validity(new.cert_pem).end - now).days == 364
        with pytest.raises(ValueError, match="for another key"):
            renewal.check_pair(new.cert_pem, present.key_pem)


@pytest.mark.parametrize(
    ("request_", "why"),
    [
        (lambda: asked(of_node("n2")), "only of its own certificate"),
        (lambda: asked(of_node(), groups=()), "only a node"),
        (lambda: asked(AUTHORITY.issue("system:node:n1", organizations=["system:nodes", "system:masters"])), "only a node"),
        (lambda: asked(of_node(authority=OTHER)), "not from the cluster's authority"),
        (lambda: asked(of_node(left=-DAY)), "has expired"),
        (lambda: asked(Certificate(of_node().cert_pem, of_node().key_pem)), "not signed"),
        (lambda: (asked(of_node())[0] | {"metadata": {}},), "not from the cluster's authority"),
        (lambda: (asked(of_node())[0] | {"spec": asked(of_node())[0]["spec"]},), "not signed"),
        (lambda: asked(of_node(left=4000 * DAY)), "does not expire later"),
    ],
)
@pytest.mark.security(14)
def test_a_request_is_refused_unless_a_node_has_its_own_valid_certificate_and_key(request_, why):
    with pytest.raises(renewal.NotRenewable, match=why):
        renewal.answer(AUTHORITY, request_()[0], datetime.now(UTC))


async def test_the_controller_signs_a_right_request_denies_a_wrong_one_and_fails_one_that_was_approved_by_hand(api):
    async def create(present):
        return await api.client.create(CERTIFICATE_SIGNING_REQUESTS, asked(present)[0])

    async def outcomes():
        found = [(await api.client.get(CERTIFICATE_SIGNING_REQUESTS, each["metadata"]["name"]))["status"] for each in requests]
        return [([each["type"] for each in status.get("conditions", ())], "certificate" in status) for status in found]

    async def is_decided():
        return await outcomes() == [(["Approved"], True), (["Denied"], False), (["Approved", "Failed"], False)]

    requests = [await create(of_node()), await create(of_node("n2")), await create(of_node("n2"))]
    approved = requests[2] | {"status": {"conditions": [{"type": "Approved", "status": "True"}]}}
    await api.client.update(CERTIFICATE_SIGNING_REQUESTS, approved, subresource="approval")
    async with api.running(NodeCertificateRenewal(AUTHORITY)):
        await until(is_decided)
    issued = (await api.client.get(CERTIFICATE_SIGNING_REQUESTS, requests[0]["metadata"]["name"]))["status"]["certificate"]
    assert described(base64.b64decode(issued)) == described(of_node().cert_pem)


@pytest.mark.parametrize("writes", range(4))
def test_after_a_crash_at_any_write_the_next_start_has_all_old_files_or_all_new_ones(tmp_path, monkeypatch, writes):
    files, new, write, left = NodeCredentials(tmp_path), of_node(), atomic_files.write, iter(range(writes))
    files.issue(AUTHORITY, "test", "https://192.0.2.1", "n1", [])
    old = files.read()
    with monkeypatch.context() as patched, pytest.raises(StopIteration):
        patched.setattr(atomic_files, "write", lambda *given: (next(left), write(*given)))
        files.replace(new.cert_pem, new.key_pem)
    file_set.finish(tmp_path)
    assert files.read() == (new if writes else old)
    assert {file.name: file.stat().st_mode & 0o777 for file in tmp_path.iterdir()} == dict.fromkeys(
        ("ca.crt", "kubeconfig", "node.crt", "node.key"), 0o600
    )


def test_a_context_in_use_still_serves_after_files_that_do_not_belong_together(tmp_path):
    serving, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cadata=AUTHORITY.cert_pem.decode())
    file_set.load_pair(serving, *of_node().write(tmp_path, "good"))
    with pytest.raises(ssl.SSLError):
        file_set.load_pair(serving, *Certificate(of_node().cert_pem, of_node().key_pem).write(tmp_path, "bad"))
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    calling, called = client.wrap_bio(back, there, server_hostname="n1"), serving.wrap_bio(there, back, server_side=True)
    for side in (calling, called):
        with pytest.raises(ssl.SSLWantReadError):
            side.do_handshake()
    calling.do_handshake()
