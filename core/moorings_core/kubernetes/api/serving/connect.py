"""Connect subresources: log, exec, attach and portforward go to the agent of a pod's node, proxy to nodes, pods and services.

A proxy subresource reaches only the object that it names, as the server has access to more than its users: never an address that a
client wrote into a status. Source: upstream's ResourceLocation of nodes, pods and services, apiserver pkg/util/proxy.
"""

import ssl

from moorings_core.base.http.message import Request, Response
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.api.tunnels import proxy_rewrite
from moorings_core.kubernetes.api.tunnels.node_relay import Endpoint, NodeRelay, assigned_node, container_path, missing_node
from moorings_core.kubernetes.api.tunnels.service_resolver import is_proxyable, unverified_context
from moorings_core.ports.errors import BadRequest, NotFound, ServiceUnavailable
from moorings_core.ports.objects import Key, Object, Resource, name_of

STREAMS = {"log": "containerLogs", "exec": "exec", "attach": "attach", "portforward": "portForward"}
PODS = Resource("", "v1", "pods", "Pod", True)
SCHEMES = ("", "http", "https")


class ConnectHandler:
    """Resolves the backend of a request, and relays it."""

    def __init__(self, core: RestStorage, relay: NodeRelay) -> None:
        self._core, self._relay = core, relay

    async def stream(self, request: Request, key: Key, name: str) -> Response:
        """Relay log, exec, attach or portforward of a pod to its node's agent. Raises ApiError."""
        pod = self._core.reader.get(PODS, key).object
        node = self._node(assigned_node(pod))
        if node is None:
            raise missing_node(assigned_node(pod))
        query = request.query
        raw = request.target.partition("?")[2]
        path = container_path(STREAMS[name], pod, query.get("container", ""), query, raw)
        return await self._relay.relay(self._relay.agent(node), path, request)

    async def proxy(self, request: Request, resource: Resource, key: Key, rest: str) -> Response:
        """Relay a request below a proxy subresource. Raises ApiError."""
        backend = await self._backend(resource, key)
        if redirection := proxy_rewrite.redirect_to_directory(request, rest):
            return redirection
        path = proxy_rewrite.backend_path(request.target)
        query = request.target.partition("?")[2]
        forwarded = proxy_rewrite.prefix_of(request.target.partition("?")[0]) + path
        answer = await self._relay.relay(backend, f"{path}?{query}" if query else path, request, [("X-Forwarded-Uri", forwarded)])
        return await proxy_rewrite.rewrite_response(answer, request, f"{backend.host}:{backend.port}")

    async def _backend(self, resource: Resource, key: Key) -> Endpoint:
        scheme, name, port = _split(resource, key.name)
        found = self._core.reader.get(resource, Key(key.namespace, name)).object
        tls = unverified_context() if scheme == "https" else None
        if resource.plural == "nodes":
            return await self._to_node(found, port, tls)
        if resource.plural == "pods":
            return await self._pod(found, _port(found, port), tls)
        pod, number = self._core.resolver.pod(key.namespace, name, _service_port(found, port))
        return await self._pod(pod, number, tls)

    async def _to_node(self, node: Object, port: str, tls: ssl.SSLContext | None) -> Endpoint:
        """Return the endpoint of a node's agent, or of another port of the node. Source: registry/core/node, ResourceLocation."""
        agent = self._relay.agent(node)
        if not is_proxyable(agent.host):
            raise BadRequest("address not allowed")
        if port in ("", str(agent.port)):
            return agent
        if not (port.isdecimal() and 0 < int(port) < 1 << 16):
            raise BadRequest(f"invalid port {port!r}")
        await self._relay.confirm(node, agent.host)
        return Endpoint(agent.host, int(port), tls, agent.host, self._relay.dialer(node, int(port)))

    async def _pod(self, pod: Object, port: int, tls: ssl.SSLContext | None) -> Endpoint:
        """Return the endpoint of a pod's port: through its node's agent, or the node itself for a pod in the host network."""
        address = pod.get("status", {}).get("podIP", "")
        if not is_proxyable(address):
            raise BadRequest("address not allowed")
        ways = self._core.resolver.pod_dialer
        dial = ways.to_pod(pod, port) if ways else None
        if dial is None:
            await self._relay.confirm(self._node(pod["spec"].get("nodeName", "")), address)
        return Endpoint(address, port, tls, address, dial)

    def _node(self, name: str) -> Object | None:
        found = self._core.cache.collection("", "nodes").get(Key("", name))
        return None if found is None else found.object


def _split(resource: Resource, text: str) -> tuple[str, str, str]:
    """Return scheme, name and port of NAME, NAME:PORT or SCHEME:NAME:PORT. Source: apimachinery pkg/util/net/port_split.go."""
    parts = text.split(":")
    scheme, name, port = parts if len(parts) == 3 else ("", *parts, "")[:3]
    if len(parts) > 3 or not name or scheme not in SCHEMES:
        raise BadRequest(f'invalid {resource.kind.lower()} request "{text}"')
    return scheme, name, port


def _port(pod: Object, port: str) -> int:
    """Return a port of a pod, by default the first one that it names. Raises NotFound, BadRequest."""
    named = {p.get("name"): p["containerPort"] for c in pod["spec"]["containers"] for p in c.get("ports", ())}
    number = int(port) if port.isdecimal() else named.get(port) if port else next(iter(named.values()), 80)
    if number is None:
        raise NotFound(f"no port {port!r} found in pod {name_of(pod)!r}")
    if not 0 < number < 1 << 16:
        raise BadRequest(f"invalid port {number}")
    return int(number)


def _service_port(service: Object, port: str) -> str:
    """Return the name of a service's port that a request names or numbers, by default of the first. Raises ServiceUnavailable."""
    name, ports = name_of(service), service["spec"].get("ports") or ()
    wanted = next((p for p in ports if port in ("", p.get("name"), str(p["port"]))), None)
    if wanted is None:
        what = f'no service port {port} found for service "{name}"' if port.isdecimal() else f'no endpoints available for service "{name}"'
        raise ServiceUnavailable(what)
    return str(wanted.get("name") or "")
