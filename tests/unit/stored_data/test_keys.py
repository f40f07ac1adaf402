"""Keys and certificates open. No test looks at their dates, because they all expire one day."""

from cryptography import x509
from tests.stored_data.copies import opens

from moorings_core.base import release
from moorings_core.base.pki import ca_rotation
from moorings_core.base.pki.authority import Authority, hosts_of
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.ports.cluster import StoreConfig

from .stores import decoded, read_store


def verify(certificate: bytes, authority: bytes) -> None:
    x509.load_pem_x509_certificate(certificate).verify_directly_issued_by(x509.load_pem_x509_certificate(authority))


@opens("server-sqlite")
def test_the_ca_has_signed_the_servers_certificate_and_still_signs(stored):
    pki = stored.path / "pki"
    release.require_directory_format("pki", pki)
    serving = (pki / "server.crt").read_bytes()
    authority = Authority.load_or_create(pki, "unused")
    verify(serving, authority.cert_pem)
    verify(authority.issue("somebody").cert_pem, authority.cert_pem)
    assert {"127.0.0.1", "10.96.0.1", "kubernetes.default.svc"} <= hosts_of(serving)


@opens("server-sqlite")
async def test_the_token_of_a_service_account_is_still_valid(stored):
    objects = await read_store(stored.path, StoreConfig())
    token = decoded(objects["Secret", "robot-token"], "token")
    signer = TokenSigner.load_or_create(stored.path / "pki/sa.key", "unused")
    assert signer.verify_legacy(token)["sub"] == "system:serviceaccount:default:robot"


@opens("node-credentials")
def test_the_credentials_of_a_node(stored):
    release.require_directory_format("pki", stored.path)
    credentials = NodeCredentials(stored.path)
    certificate = credentials.read().cert_pem
    assert credentials.node_name() == "node-1"
    assert "192.0.2.11" in hosts_of(certificate)
    verify(certificate, credentials.authority.read_bytes())


@opens("ca-rotation")
def test_a_rotation_of_the_ca_that_waits_for_its_finish(stored):
    pki = stored.path / "pki"
    rotation = ca_rotation.load(pki)
    assert rotation.phase == "sign"
    verify((pki / "server.crt").read_bytes(), rotation.serving[0].ca.encode())
    verify(rotation.new.authority().issue("somebody").cert_pem, rotation.new.ca.encode())
    assert stored.text("pki/ca.crt").encode() == rotation.bundle(rotation.signing)
