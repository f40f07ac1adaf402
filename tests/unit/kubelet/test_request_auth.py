"""Authentication and authorization of requests to the agent, by reviews of the API server."""

import types

import pytest

from moorings_core.kubernetes.kubelet.request_auth import RequestAuthorizer
from moorings_core.kubernetes.kubelet.server import AgentServer
from moorings_core.ports.errors import Forbidden, Unauthorized

TOKEN = "t" * 1200
"""As long as a service account's token"""


class Reviews:
    """An API server that knows one token and what its user may do; it counts what it is asked."""

    def __init__(self, *allowed: str) -> None:
        self.allowed, self.asked = allowed, []

    async def create(self, resource, body):
        self.asked.append(body["spec"])
        if resource.plural == "tokenreviews":
            known = body["spec"]["token"] == TOKEN
            return {"status": {"authenticated": known, "user": {"username": "scraper", "groups": ["g"], "extra": {"k": ["v"]}}}}
        return {"status": {"allowed": body["spec"]["resourceAttributes"]["subresource"] in self.allowed}}


def request(path="/metrics", token="", method="GET", **peer):
    headers = {"authorization": f"Bearer {token}"} if token else {}
    return types.SimpleNamespace(path=path, method=method, headers=headers, peer=peer)


async def test_the_api_server_is_authorized_without_a_review():
    api = Reviews()
    await RequestAuthorizer(api, "n").admit(request("/exec/a/b/c", organizationName=("system:masters",), commonName=("api",)))
    assert not api.asked


@pytest.mark.parametrize("given", [request(), request(token="bad")])
@pytest.mark.security(3)
async def test_unauthenticated_callers_get_401(given):
    with pytest.raises(Unauthorized):
        await RequestAuthorizer(Reviews("metrics"), "n").admit(given)


@pytest.mark.parametrize(
    ("path", "right", "enough"),
    [
        ("/metrics/resource", "metrics", True),
        ("/metrics/cadvisor", "metrics", True),
        ("/metrics/cadvisor", "stats", False),
        ("/stats/summary", "stats", True),
        ("/stats/summary", "metrics", False),
        ("/pods", "pods", True),
        ("/pods", "proxy", True),
        ("/exec/a/b/c", "metrics", False),
        ("/exec/a/b/c", "proxy", True),
    ],
)
@pytest.mark.security(3)
async def test_each_path_requires_its_subresource_permission(path, right, enough):
    callers = RequestAuthorizer(Reviews(right), "n")
    if enough:
        await callers.admit(request(path, token=TOKEN))
        return
    with pytest.raises(Forbidden, match="user=scraper, verb=get, resource=nodes"):
        await callers.admit(request(path, token=TOKEN))


async def test_the_review_names_the_node_the_verb_and_all_that_is_known_of_the_user():
    api = Reviews("proxy")
    await RequestAuthorizer(api, "n").admit(request("/run/a", token=TOKEN, method="POST"))
    spec = api.asked[-1]
    assert spec["resourceAttributes"] == {"verb": "create", "version": "v1", "resource": "nodes", "subresource": "proxy", "name": "n"}
    assert (spec["user"], spec["groups"], spec["extra"]) == ("scraper", ["g"], {"k": ["v"]})


async def test_allowed_reviews_are_cached_and_denied_ones_are_not():
    api = Reviews("metrics")
    callers = RequestAuthorizer(api, "n")
    for _ in range(3):
        await callers.admit(request(token=TOKEN))
    assert len(api.asked) == 2
    for _ in range(2):
        with pytest.raises(Forbidden):
            await callers.admit(request("/stats/summary", token=TOKEN))
    assert len(api.asked) == 4


async def test_a_client_certificate_is_a_user_too():
    api = Reviews("metrics")
    await RequestAuthorizer(api, "n").admit(request(commonName=("prometheus",), organizationName=("monitoring",)))
    assert (api.asked[0]["user"], api.asked[0]["groups"]) == ("prometheus", ["monitoring", "system:authenticated"])


@pytest.mark.parametrize(
    ("right", "token", "code"), [("healthz", TOKEN, 200), ("proxy", TOKEN, 200), ("configz", TOKEN, 403), ("healthz", "", 401)]
)
async def test_health_is_for_callers_with_the_right_to_it(right, token, code):
    """Source: nodeAuthorizerAttributesGetter in upstream's pkg/kubelet/server/auth.go."""
    server = AgentServer(None, None, RequestAuthorizer(Reviews(right), "n"), None, None)
    assert (await server.answer(request("/healthz", token))).status == code
