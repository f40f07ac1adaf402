"""A server's certificate follows its address and its extra names."""

from datetime import UTC, datetime

import pytest

from moorings_core.base import problems
from moorings_core.base.pki import ca_rotation, renewal
from moorings_core.base.pki.authority import Authority, hosts_of
from moorings_core.client.kubeconfig import load
from moorings_core.clusters.keys.certificates import prepare_pki
from moorings_core.config import ConfigError, load_text


def names(pki):
    return hosts_of((pki / "server.crt").read_bytes())


@pytest.fixture
def pki(tmp_path):
    prepare_pki(tmp_path, load_text(""), "192.0.2.1")
    yield tmp_path
    problems.clear("certificate")


def test_names_of_the_file_and_of_flags_are_added_once(pki):
    config = load_text("server: {certificateNames: [API.example.com., '2001:DB8:0::1', '*.example.org']}")
    prepare_pki(pki, config, "192.0.2.1", ["203.0.113.7"])
    assert names(pki) >= {"api.example.com", "2001:db8::1", "*.example.org", "203.0.113.7", "192.0.2.1"}
    issued = (pki / "server.crt").read_bytes()
    prepare_pki(pki, config, "192.0.2.1")
    assert (pki / "server.crt").read_bytes() == issued


@pytest.mark.parametrize("name", ["https://api.example.com", "api.example.com:6443", "192.0.2.300", "a b"])
def test_a_bad_name_is_refused_with_its_line(name):
    with pytest.raises(ConfigError, match=r"certificateNames.*without a scheme or a port"):
        load_text(f"server: {{certificateNames: ['{name}']}}")


def test_a_new_address_replaces_the_old_one_also_in_the_kubeconfig(pki):
    prepare_pki(pki, load_text(""), "192.0.2.1", ["192.0.2.2", "kept.example.com"])
    prepare_pki(pki, load_text(""), "192.0.2.2")
    assert "192.0.2.1" not in names(pki) and {"192.0.2.2", "kept.example.com"} <= names(pki)
    assert load(pki / "admin.kubeconfig").server == "https://192.0.2.2:6443"


def test_a_server_on_ipv6_keeps_the_ipv4_address_that_precedes_its_own(pki):
    Authority.load_or_create(pki, "").issue("kube-apiserver", hosts=["192.0.2.1", "2001:db8::1"]).write(pki, "server")
    prepare_pki(pki, load_text(""), "2001:db8::1")
    assert {"192.0.2.1", "2001:db8::1"} <= names(pki)
    prepare_pki(pki, load_text(""), "2001:db8::2")
    assert "2001:db8::1" not in names(pki) and {"192.0.2.1", "2001:db8::2"} <= names(pki)


def test_a_kubeconfig_that_names_a_load_balancer_keeps_it(pki):
    file = pki / "admin.kubeconfig"
    file.write_text(file.read_text().replace("192.0.2.1", "api.example.com"))
    prepare_pki(pki, load_text(""), "192.0.2.2")
    assert load(file).server == "https://api.example.com:6443"


def test_during_a_rotation_the_authority_that_nodes_still_trust_issues_it(pki):
    old = ca_rotation.Keys(*((pki / name).read_text() for name in ("ca.crt", "ca.key")), "", "", "")
    rotation = ca_rotation.Rotation(2, "sign", "", old, ca_rotation.Keys.create(datetime.now(UTC)))
    (pki / ca_rotation.FILE).write_bytes(rotation.dumps())
    rotation.new.authority().certificate.write(pki, "ca")
    prepare_pki(pki, load_text(""), "192.0.2.2")
    assert "192.0.2.2" in names(pki) and renewal.is_issued_by(old.ca.encode(), (pki / "server.crt").read_bytes())


@pytest.mark.parametrize("cause", ["ca.key is missing", "not from the cluster's authority"])
def test_a_certificate_that_cannot_be_issued_stays_and_is_reported(pki, cause, monkeypatch):
    reports = []
    monkeypatch.setattr(problems, "report", lambda component, text: reports.append(text))
    if "ca.key" in cause:
        (pki / "ca.key").unlink()
    else:
        Authority.create("other").issue("own", hosts=["192.0.2.1"]).write(pki, "server")
    prepare_pki(pki, load_text(""), "192.0.2.2")
    assert "192.0.2.2" not in names(pki) and cause in reports[0]
