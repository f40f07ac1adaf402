"""Checks of what the cluster's own API server and agents answer to a client without credentials."""

import asyncio
import ssl
import warnings
from contextlib import suppress
from urllib.parse import urlsplit

from moorings_core.base.addresses import url_host
from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials
from moorings_core.client.resources import NODES
from moorings_core.ports.errors import ServerTimeout, ServiceUnavailable
from moorings_core.ports.findings import Failed, Skipped
from moorings_core.ports.objects import Object, name_of, status_of

from .check import Target, require_none

REFUSED = (401, 403)
OTHER_PATHS = ("/api", "/apis", "/metrics", "/openapi/v2", "/openapi/v3")
SECONDS = 5.0
AGENTS_AT_ONCE = 50


async def anonymous_access(target: Target) -> str:
    """Every collection is refused to anonymous users."""
    own = target.client.credentials
    paths = [*OTHER_PATHS, *await _collections(target.client)]
    anonymous = Credentials(own.server, own.ca, server_name=own.server_name, insecure=own.insecure)
    async with HttpClient(anonymous, timeout=SECONDS) as nobody:
        served = [path for path in paths if (await nobody.raw("GET", path, {"limit": "1"})).status not in REFUSED]
    require_none(served, "served without credentials", "delete the bindings of system:anonymous and system:unauthenticated")
    return f"{len(paths)} paths are refused without credentials"


async def transport_security(target: Target) -> str:
    """The API server refuses TLS 1.1, and etcd is reached by TLS with a client certificate."""
    url, store = urlsplit(target.client.credentials.server), target.config.server.store
    if url.scheme != "https" or await accepts_old_tls(url.hostname or "", url.port or 443):
        raise Failed(f"{url.netloc} serves without TLS 1.2; configure the proxy or load balancer in front of the API server")
    if store.backend == "etcd":
        endpoints = store.parameters.get("endpoints") or ()
        listed = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        unsafe = [each for each in listed if not each.strip().startswith("https://") or not store.parameters.get("cert")]
        require_none(unsafe, "etcd without TLS and a client certificate", "set ca, cert and key of server.store.parameters")
    return f"TLS 1.1 is refused; the store is {store.backend}"


async def agent_authentication(target: Target) -> str:
    """Each agent refuses a client without credentials."""
    slots = asyncio.Semaphore(AGENTS_AT_ONCE)
    nodes = [node async for node in target.objects(NODES)]
    answers = await asyncio.gather(*(_ask_agent(node, target, slots) for node in nodes))
    codes = {name_of(node): code for node, code in zip(nodes, answers, strict=True)}
    require_none([name for name, code in codes.items() if code and code not in REFUSED], "/pods is served by", "see who listens there")
    if not any(answers):
        raise Skipped(f"none of {len(nodes)} agents is reachable from this machine")
    return f"{sum(map(bool, answers))} of {len(nodes)} agents are reached, and refuse anonymous requests"


async def accepts_old_tls(host: str, port: int) -> bool:
    """Whether a handshake of TLS 1.0 or 1.1 succeeds. OpenSSL 3 offers these only at security level 0 (ssl_ctx_set_security_level(3))."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_ciphers("ALL:@SECLEVEL=0")
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        context.minimum_version, context.maximum_version = ssl.TLSVersion.TLSv1, ssl.TLSVersion.TLSv1_1
    try:
        async with asyncio.timeout(SECONDS):
            _, writer = await asyncio.open_connection(host, port, ssl=context)
    except (ssl.SSLError, ConnectionResetError):
        return False
    writer.transport.abort()
    return True


async def _collections(client: HttpClient) -> list[str]:
    """Return the paths of all collections that can be listed; an aggregated API that is down has none."""
    groups = (await client.document("/apis", {}))["groups"]
    paths = []
    for root in ("/api/v1", *(f"/apis/{group['preferredVersion']['groupVersion']}" for group in groups)):
        with suppress(ServiceUnavailable):
            paths += [f"{root}/{each['name']}" for each in (await client.document(root, {}))["resources"] if "list" in each["verbs"]]
    return paths


async def _ask_agent(node: Object, target: Target, slots: asyncio.Semaphore) -> int:
    """Return the status of the answer, 0 without one. Only a server with the node's certificate is asked."""
    status = status_of(node)
    address = next(iter(internal_ips(node)), "")
    port = ((status.get("daemonEndpoints") or {}).get("kubeletEndpoint") or {}).get("Port")
    if not address or not port:
        return 0
    agent = Credentials(f"https://{url_host(address)}:{port}", target.client.credentials.ca, server_name=name_of(node))
    async with slots, HttpClient(agent, timeout=SECONDS) as nobody:
        try:
            return (await nobody.raw("GET", "/pods")).status
        except (ServiceUnavailable, ServerTimeout):
            return 0
