"""Fast path: GETs get exactly the response of the full handler, or are left to it."""

import re

import pytest

from moorings_core.base.http.message import Request
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.kubernetes.api.requests.context import MASTERS, User
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig

TOKENS = {"master": User("admin", (MASTERS,)), "nobody": User("nobody", ("system:authenticated",))}
MAP = "/api/v1/namespaces/default/configmaps/a"


@pytest.fixture
async def api(tmp_path):
    signer = TokenSigner.load_or_create(tmp_path / "sa.key", "https://x")
    server = ApiServer(ServerOptions(ClusterConfig(), "", signer, "192.0.2.1", tokens=TOKENS), MemoryStore())
    await server.start("127.0.0.1", 0)
    yield server
    await server.close()


def asked(path, token="master", method="GET", body=b"", **headers):
    given = {"authorization": f"Bearer {token}", **{name.replace("_", "-"): value for name, value in headers.items()}}
    return Request(method, path, given, body, {}, {}, "192.0.2.9")


async def both(api, *args, **kwargs):
    """Return the response of the fast path and of the handler."""
    return api.fast_path(asked(*args, **kwargs)), await api.handler(asked(*args, **kwargs))


@pytest.mark.parametrize(("path", "accept"), [("", ""), ("/services/kubernetes", "application/vnd.kubernetes.protobuf,application/json")])
async def test_both_paths_return_the_same(api, path, accept):
    quick, whole = await both(api, f"/api/v1/namespaces/default{path}", accept=accept)
    assert quick is not None
    assert (quick.status, quick.body, quick.headers) == (whole.status, whole.body, whole.headers)


async def test_both_paths_count_the_same_metrics(api):
    names = rb"apiserver_(?:request_total|flowcontrol_dispatched\S*?)"
    requests = re.compile(rb"^" + names + rb"\{[^}]*(?:namespaces|exempt)[^}]*\} (\S+)", re.MULTILINE)

    async def counted():
        return [float(number) for number in requests.findall((await api.handler(asked("/metrics"))).body)]

    await both(api, "/api/v1/namespaces/default")
    before = await counted()
    assert api.fast_path(asked("/api/v1/namespaces/default"))
    after_quick = await counted()
    await api.handler(asked("/api/v1/namespaces/default"))
    after_both = await counted()
    steps = [[b - a for a, b in zip(*pair, strict=True)] for pair in ((before, after_quick), (after_quick, after_both))]
    assert steps[0] == steps[1] and sum(steps[0]) >= 2


@pytest.mark.parametrize(
    ("path", "options"),
    [
        (MAP, {}),  # there is none
        ("/api/v1/namespaces/default", {"token": "nobody"}),
        ("/api/v1/namespaces/default", {"token": "wrong"}),
        ("/api/v1/namespaces/default?pretty=true", {}),
        ("/api/v1/namespaces/default", {"user_agent": "curl/8"}),
        ("/api/v1/namespaces/default", {"accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}),
        ("/api/v1/namespaces/default", {"impersonate_user": "nobody"}),
        ("/api/v1/namespaces/default", {"method": "DELETE"}),
        ("/api/v1/namespaces", {}),
        ("/api/v1/namespaces/default/status", {}),
        ("/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers/a", {}),
        ("/healthz", {}),
    ],
)
async def test_special_requests_go_through_the_full_handler(api, path, options):
    assert api.fast_path(asked(path, **options)) is None


async def test_the_fast_path_checks_service_account_tokens_and_permissions(api):
    account = "/api/v1/namespaces/default/serviceaccounts/reader"
    rules = b'{"metadata":{"name":"reader"},"rules":[{"apiGroups":[""],"resources":["configmaps"],"verbs":["get"]}]}'
    binding = (
        b'{"metadata":{"name":"reader"},"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"Role","name":"reader"},'
        b'"subjects":[{"kind":"ServiceAccount","name":"reader","namespace":"default"}]}'
    )
    roles = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
    for path, body in (
        (account.rpartition("/")[0], b'{"metadata":{"name":"reader"}}'),
        (f"{roles}/roles", rules),
        (f"{roles}/rolebindings", binding),
        (MAP.rpartition("/")[0], b'{"metadata":{"name":"a"}}'),
    ):
        assert (await api.handler(asked(path, method="POST", body=body))).status == 201
    made = await api.handler(asked(f"{account}/token", method="POST", body=b'{"spec":{}}'))
    token = re.search(rb'"token":"([^"]+)"', made.body)[1].decode()
    assert api.fast_path(asked(MAP, token)) is None, "nobody has looked at it yet"
    assert (await api.handler(asked(MAP, token))).status == 200
    quick, whole = await both(api, MAP, token)
    assert (quick.status, quick.body, quick.headers) == (200, whole.body, whole.headers)
    assert api.fast_path(asked("/api/v1/namespaces/default", token)) is None
    assert (await api.handler(asked(f"{roles}/rolebindings/reader", method="DELETE"))).status == 200
    assert api.fast_path(asked(MAP, token)) is None
    assert (await api.handler(asked(account, method="DELETE"))).status == 200
    assert (await api.handler(asked(MAP, token))).status == 401
