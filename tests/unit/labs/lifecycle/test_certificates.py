"""`moorings up` issues a lab's certificates again when a long pause has let them expire."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.support.old_certificates import aged

from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.kubeconfig import embedded_certificate, with_certificate
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.pki.validity import validity
from moorings_core.config import load_text
from moorings_labs.layout import Layout, State
from moorings_labs.lifecycle import certificates


@pytest.mark.security(14)
def test_expired_certificates_are_issued_again_and_those_that_their_agent_can_renew_stay(tmp_path, monkeypatch):
    monkeypatch.setattr("moorings_labs.layout.root", lambda: tmp_path)
    layout, config = Layout("lab", 1), load_text("lab: {nodes: [{name: server, roles: [server]}, {count: 2}]}")
    state = State("lab", 1, (("server", "100.64.1.10"), ("node-1", "100.64.1.11"), ("node-2", "100.64.1.12")))
    certificates.make(layout, state, config)
    authority, nodes = Authority.load_or_create(layout.pki, ""), [NodeCredentials(layout.pki / f"node-{number}") for number in (1, 2)]
    for node, days in zip(nodes, (-1, 10), strict=True):
        old = aged(authority, node.read(), left=timedelta(days=days))
        node.replace(old.cert_pem, old.key_pem)
    admin = aged(authority, authority.issue("admin"), left=timedelta(days=10))
    layout.kubeconfig.write_bytes(with_certificate(layout.kubeconfig.read_bytes(), admin))

    certificates.make(layout, state, config)

    found = [*(node.read().cert_pem for node in nodes), embedded_certificate(layout.kubeconfig.read_bytes())]
    assert [(validity(each).end - datetime.now(UTC)).days for each in found] == [364, 9, 364]
