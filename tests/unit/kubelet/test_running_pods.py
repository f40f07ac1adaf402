"""The pods that the kubelet's /runningpods/ lists: tests ask there whether a pod has really ended."""

from types import SimpleNamespace

import orjson
import pytest

from moorings_core.kubernetes.kubelet.request_auth import RequestAuthorizer
from moorings_core.kubernetes.kubelet.server import AgentServer


class Running:
    """A runtime with a pod that runs, one that has ended, and one that has only its sandbox."""

    async def sandboxes(self, uid=None):
        pods = (("a", True), ("ended", False), ("starts", True))
        return [SimpleNamespace(id=f"s-{name}", name=name, namespace="d", uid=f"u-{name}", ready=ready) for name, ready in pods]

    async def containers(self, uid=None):
        states = (("a", "main", "running"), ("a", "init", "exited"), ("ended", "main", "exited"))
        return [SimpleNamespace(id=f"{pod}-{name}", sandbox=f"s-{pod}", name=name, state=state) for pod, name, state in states]

    async def inspect(self, container):
        return SimpleNamespace(image=f"sha256:{container}")


class Permissive:
    async def create(self, resource, body):
        user = {"username": "u"}
        return {
            "status": {
                "authenticated": True,
                "user": user,
                "allowed": body["spec"].get("resourceAttributes", {}).get("subresource") == "pods",
            }
        }


@pytest.mark.parametrize("path", ["/runningpods/", "/runningpods"])
async def test_pods_with_something_that_runs_are_listed_to_who_may_see_pods(path):
    server = AgentServer(None, Running(), RequestAuthorizer(Permissive(), "n"), None, None)
    request = SimpleNamespace(path=path, method="GET", headers={"authorization": "Bearer t"}, peer={})
    answer = await server.answer(request)
    assert answer.status == 200
    found = {item["metadata"]["name"]: item["spec"]["containers"] for item in orjson.loads(answer.body)["items"]}
    assert found == {"a": [{"name": "main", "image": "sha256:a-main", "resources": {}}], "starts": None}
