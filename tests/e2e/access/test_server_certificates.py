"""A server renews its certificates while it serves and after a long pause, and warns of those that it can't renew."""

from datetime import UTC, datetime, timedelta

import pytest

from moorings_core.base.pki.authority import Authority, Certificate
from moorings_core.base.pki.kubeconfig import embedded_certificate, with_certificate
from moorings_core.base.pki.validity import validity
from tests.support.old_certificates import aged

from .server_process import Server

PAIRS = ("server", "agent-client")


@pytest.fixture
def server(tmp_path):
    """One that has run before, and is stopped."""
    made = Server(tmp_path)
    made.start()
    made.stop()
    yield made
    made.stop()


def make_old(pki, **period):
    """Age all certificates of a server; return their keys."""
    authority, keys = Authority.load_or_create(pki, ""), set()
    for name in PAIRS:
        present = Certificate((pki / f"{name}.crt").read_bytes(), (pki / f"{name}.key").read_bytes())
        aged(authority, present, **period).write(pki, name)
        keys.add(present.key_pem)
    admin = aged(authority, authority.issue("admin", organizations=["kubeadm:cluster-admins"]), **period)
    (pki / "admin.kubeconfig").write_bytes(with_certificate((pki / "admin.kubeconfig").read_bytes(), admin))
    return keys


def days_left(pki):
    texts = [*((pki / f"{name}.crt").read_bytes() for name in PAIRS), embedded_certificate((pki / "admin.kubeconfig").read_bytes())]
    return [(validity(text).end - datetime.now(UTC)).days for text in texts]


@pytest.mark.security(14)
def test_no_request_fails_while_the_certificates_are_renewed_nor_when_the_old_ones_have_expired(server):
    pki, left = server.data / "pki", timedelta(seconds=25)
    keys, end = make_old(pki, age=timedelta(seconds=20), left=left), datetime.now(UTC) + left
    server.start()
    while datetime.now(UTC) < end + timedelta(seconds=2):
        server.kubectl("get", "namespace", "default")
    assert days_left(pki) == [364] * 3
    assert not keys & {(pki / f"{name}.key").read_bytes() for name in PAIRS}
    assert server.get("events", "-A")["items"] == []


@pytest.mark.parametrize(("age", "left"), [(395, -30), (-300, 665)], ids=["expired", "renewed by a clock that was ahead"])
@pytest.mark.security(14)
def test_a_server_whose_certificates_are_not_valid_comes_back_by_itself(server, age, left):
    make_old(server.data / "pki", age=timedelta(days=age), left=timedelta(days=left))
    server.start()
    assert days_left(server.data / "pki") == [364] * 3


def test_without_the_key_of_the_authority_events_and_metrics_warn(server):
    pki = server.data / "pki"
    make_old(pki, left=timedelta(days=29))
    (pki / "ca.key").unlink()
    server.start()
    warnings = ("events", "-n", "kube-system", "--field-selector", "reason=CertificateExpiring")
    events = server.wait_for("three events", lambda: len(found := server.get(*warnings)["items"]) == 3 and found)
    assert {(each["type"], each["reason"]) for each in events} == {("Warning", "CertificateExpiring")}
    assert any(f"{pki}/server.crt expires on " in each["message"] and "has no ca.key" in each["message"] for each in events)
    server.wait_for("the problem on the Lease", lambda: "has no ca.key" in str(server.get("leases", "-n", "kube-system")))
    metrics = server.kubectl("get", "--raw", "/metrics").stdout
    shown = metrics.partition('moorings_certificate_expiration_timestamp_seconds{file="server.crt"} ')[2].split()[0]
    assert float(shown) == validity((pki / "server.crt").read_bytes()).end.timestamp()
