"""Which requests of joining nodes get a certificate."""

import base64
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from moorings_core.base.pki import join_request, join_token
from moorings_core.base.pki.authority import Authority, key_pem
from moorings_core.base.pki.csr_signing import sign
from moorings_core.base.pki.join_token import JoinToken
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SECRETS
from moorings_core.client.signing_requests import certificate_for
from moorings_core.kubernetes.api.access import bootstrap_policy
from moorings_core.kubernetes.controllers.node_join import NodeJoin
from moorings_core.ports.cluster import ClusterConfig
from moorings_testing import until

AUTHORITY = Authority.create("test")
KEY, OTHER_KEY = (key_pem(ec.generate_private_key(ec.SECP256R1())) for _ in range(2))


@pytest.fixture
async def cluster(api):
    for resource, obj in bootstrap_policy.objects():
        if obj["metadata"]["name"] in ("moorings:node-join", "system:node-bootstrapper"):
            await api.client.create(resource, obj)
    await api.client.create(NODES, {"metadata": {"name": "old"}, "status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.5"}]}})
    servers = {"addressType": "IPv4", "endpoints": [{"addresses": ["192.0.2.1"]}]}
    await api.client.create(ENDPOINT_SLICES, {"metadata": {"name": "kubernetes", "namespace": "default"}, **servers})
    async with api.running(NodeJoin(partial(sign, AUTHORITY), ClusterConfig())):
        yield api


async def holder(api, node="", left=timedelta(hours=1)):
    """Return a function by which a new token's holder asks for a certificate."""
    token = JoinToken.create(AUTHORITY.cert_pem)
    await api.client.create(SECRETS, token.as_secret(datetime.now(UTC) + left, node))
    user = {"username": f"system:bootstrap:{token.id}", "groups": [join_token.GROUP]}  # over HTTP the server writes these
    client = api.client_of(user["username"], *user["groups"])
    return lambda request: certificate_for(client, {"metadata": {"generateName": "join-"}, "spec": request["spec"] | user})


@pytest.mark.security(14)
async def test_a_token_is_for_one_key_name_and_set_of_addresses(cluster):
    ask = await holder(cluster)
    for _ in range(2):  # as when the first answer was lost
        issued = x509.load_pem_x509_certificate(await ask(join_request.create("new", ["192.0.2.9"], KEY)))
    assert issued.subject.rfc4514_string() == "CN=system:node:new,O=system:nodes"
    assert [str(host.value) for host in issued.extensions.get_extension_for_class(x509.SubjectAlternativeName).value] == [
        "new",
        "192.0.2.9",
    ]
    for other in (("new", ["192.0.2.9"], OTHER_KEY), ("second", ["192.0.2.9"], KEY), ("new", ["192.0.2.1"], KEY)):
        with pytest.raises(ValueError, match="the token was used by new"):
            await ask(join_request.create(*other))


@pytest.mark.security(14)
async def test_what_would_pass_for_another_is_refused_and_leaves_the_token_unused(cluster):
    ask = await holder(cluster)
    for name, address, why in (
        ("old", "192.0.2.9", "token create --node old"),
        ("new", "192.0.2.5", "the address of the node old"),
        ("new", "192.0.2.1", "the address of an API server"),
        *(("new", address, "no address of a node") for address in ("10.96.0.1", "10.64.0.7", "127.0.0.1", "::ffff:192.0.2.1")),
        *(
            (name, "192.0.2.9", "could be mistaken for a Service")
            for name in ("kubernetes", "hook.d.svc", "a.d.svc.cluster.local", "192.0.2.1")
        ),
        ("*.example", "192.0.2.9", "not a node's request"),
    ):
        with pytest.raises(ValueError, match=why):
            await ask(join_request.create(name, [address], KEY))
    assert await ask(join_request.create("new", ["192.0.2.9"], KEY))


@pytest.mark.parametrize(
    ("subject", "hosts"),
    [
        ("CN=system:node:new,O=system:masters", ["new"]),
        ("CN=admin,O=system:nodes", ["new"]),
        ("CN=system:node:new,O=system:nodes", ["new", "b"]),
    ],
)
@pytest.mark.security(14)
async def test_other_groups_users_and_names_are_refused(cluster, subject, hosts):
    request = join_request.create("new", ["192.0.2.9"], KEY)
    address = join_request.read(request).addresses[0]
    asked = x509.CertificateSigningRequestBuilder().subject_name(x509.Name.from_rfc4514_string(subject))
    asked = asked.add_extension(x509.SubjectAlternativeName([*map(x509.DNSName, hosts), x509.IPAddress(address)]), critical=False)
    pem = asked.sign(serialization.load_pem_private_key(KEY, None), hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
    request["spec"]["request"] = base64.b64encode(pem).decode()
    with pytest.raises(ValueError, match="Denied"):
        await (await holder(cluster))(request)


@pytest.mark.security(14)
async def test_a_token_for_a_node_replaces_that_one_alone(cluster):
    ask = await holder(cluster, "old")
    with pytest.raises(ValueError, match="the token is for the node old"):
        await ask(join_request.create("new", ["192.0.2.9"], KEY))
    assert await ask(join_request.create("old", ["192.0.2.5"], KEY))


@pytest.mark.security(14)
async def test_expired_tokens_are_deleted_and_other_users_get_nothing(cluster):
    async def is_gone():
        return not (await cluster.client.list(SECRETS, "kube-system")).items

    expired = await holder(cluster, left=timedelta(seconds=-1))
    await until(is_gone)
    for ask in (expired, partial(certificate_for, cluster.client)):
        with pytest.raises(ValueError, match="not created with an existing join token"):
            await ask(join_request.create("new", ["192.0.2.9"], KEY))


def test_a_token_is_read_as_it_is_copied():
    token = JoinToken.create(AUTHORITY.cert_pem)
    text = ".".join(token)
    assert JoinToken.parse(f" {text[:40].upper()}\r\n{text[40:]}\n") == token
    with pytest.raises(ValueError, match=f"all {len(text)} characters"):
        JoinToken.parse(token.bearer)
