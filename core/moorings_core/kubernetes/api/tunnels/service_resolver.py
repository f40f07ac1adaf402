"""Service resolver for webhooks and aggregated API servers: resolves a service or a URL to an address, and sends requests there.

If the server has no route to the pod network, connections go through a node's agent (`PodDialer`).
"""

import base64
import binascii
import ipaddress
import random
import ssl
from collections.abc import Mapping
from contextlib import closing
from typing import NamedTuple, Protocol
from urllib.parse import urlsplit

from moorings_core.base.limits import MAX_CONVERSION_GROWTH, MAX_WEBHOOK_RESPONSE_BYTES
from moorings_core.client.transport import Connection, Dial, Endpoint
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.errors import ServiceUnavailable
from moorings_core.ports.objects import Key, Object, labels_of, status_of

HTTPS = 443


class Address(NamedTuple):
    """An address, the server name of its certificate, and how to connect if the machine has no route there."""

    host: str
    port: int
    server_name: str
    dial: Dial | None = None


class PodDialer(Protocol):
    """Connects to pods and endpoints to which the machine has no route."""

    def to_pod(self, pod: Object, port: int) -> Dial | None:
        """Return a dialer for a pod's port, None to use the machine's routes."""

    def to_endpoint(self, endpoint: Object, port: int) -> Dial | None:
        """Return a dialer for an endpoint of a service, None to use the machine's routes."""


class ServiceResolver(Protocol):
    """Resolves services."""

    def service(self, namespace: str, name: str, port: int) -> Address:
        """Return the address of a service. Raises ServiceUnavailable."""


class EndpointResolver:
    """Picks a ready endpoint of the service: no service table is needed on the server's machine, only a route to the pods."""

    def __init__(self, cache: WatchCache, ways: PodDialer | None = None) -> None:
        self._cache = cache
        self.pod_dialer = ways

    def service(self, namespace: str, name: str, port: int) -> Address:
        """Return the first ready endpoint. Raises ServiceUnavailable."""
        found = self._cache.collection("", "services").get(Key(namespace, name))
        if found is None:
            raise ServiceUnavailable(f'service "{name}" not found')
        spec, server_name = found.object["spec"], f"{name}.{namespace}.svc"
        if spec.get("type") == "ExternalName":
            return Address(spec["externalName"], port, server_name)
        wanted = next((p for p in spec.get("ports") or () if p["port"] == port), None)
        if wanted is None:
            raise ServiceUnavailable(f'no service port {port} found for service "{name}"')
        for slice_ in self._cache.collection("discovery.k8s.io", "endpointslices").select(namespace):
            found_ = _ready(slice_.object, name, wanted)
            if found_ is not None:
                endpoint, number = found_
                dial = self.pod_dialer.to_endpoint(endpoint, number) if self.pod_dialer else None
                return Address(endpoint["addresses"][0], number, server_name, dial)
        raise ServiceUnavailable(f'no endpoints available for service "{name}"')

    def pod(self, namespace: str, name: str, port: str) -> tuple[Object, int]:
        """Return a pod behind a service's port, by its name, and the pod's port: for proxy requests of users.

        An endpoint counts only if it is ready, and has the address of a pod of the same namespace. Raises ServiceUnavailable.
        Source: upstream registry/core/service/storage/storage.go, isValidAddress.
        """
        found = []
        for slice_ in self._cache.collection("discovery.k8s.io", "endpointslices").select(namespace):
            number = _number(slice_.object, name, port)
            for endpoint in slice_.object.get("endpoints") or () if number else ():
                pod = self._pod_of(endpoint, namespace)
                if pod is not None and _is_ready(endpoint):
                    found.append((pod, int(number or 0)))
        if not found:
            raise ServiceUnavailable(f'no endpoints available for service "{name}"')
        return random.choice(found)

    def _pod_of(self, endpoint: Object, namespace: str) -> Object | None:
        target: Mapping[str, str] = endpoint.get("targetRef") or {}
        pod = self._cache.collection("", "pods").get(Key(namespace, target.get("name", "")))
        if pod is None or target.get("namespace") != namespace:
            return None
        return pod.object if endpoint["addresses"][0] in addresses_of(pod.object) else None


def addresses_of(pod: Object) -> list[str]:
    """Return the addresses that a pod has by its status."""
    status = status_of(pod)
    return [status.get("podIP", ""), *(a["ip"] for a in status.get("podIPs") or ())]


def is_proxyable(address: str) -> bool:
    """Whether requests of users may go to an address that a status names. Source: Go's net.IP.IsGlobalUnicast, as upstream checks it."""
    try:
        ip = ipaddress.ip_address(address)
    except ValueError:
        return False
    ip = getattr(ip, "ipv4_mapped", None) or ip
    return not (ip.is_unspecified or ip.is_loopback or ip.is_multicast or ip.is_link_local or str(ip) == "255.255.255.255")


def _ready(slice_: Object, service: str, port: Object) -> tuple[Object, int] | None:
    number = _number(slice_, service, port.get("name") or "")
    for endpoint in slice_.get("endpoints") or ():
        if number and _is_ready(endpoint):
            return endpoint, number
    return None


def _number(slice_: Object, service: str, port: str) -> int | None:
    """Return the port that endpoints of a slice have for a port of a service, None where there is none."""
    if labels_of(slice_).get("kubernetes.io/service-name") != service:
        return None
    return next((p.get("port") for p in slice_.get("ports") or () if (p.get("name") or "") == port), None)


def _is_ready(endpoint: Object) -> bool:
    return (endpoint.get("conditions") or {}).get("ready") is not False


def endpoint_of(client: Object, dialer: ServiceResolver) -> tuple[Endpoint, str]:
    """Return (endpoint, path) of a clientConfig: a URL or a service. Raises ServiceUnavailable, ValueError for a bad CA."""
    context = verifying_context(client.get("caBundle", ""))
    if client.get("url"):
        parts = urlsplit(client["url"])
        path = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
        return Endpoint(parts.hostname or "", parts.port or HTTPS, lambda: context), path
    service = client["service"]
    address = dialer.service(service["namespace"], service["name"], service.get("port", HTTPS))
    path = service.get("path") or "/"
    way = Endpoint(address.host, address.port, lambda: context, address.server_name, address.dial)
    return way, path if path.startswith("/") else f"/{path}"


def url_of(client: Object) -> str:
    """Return a clientConfig's URL for error messages."""
    if client.get("url"):
        return str(client["url"])
    service = client["service"]
    return f"https://{service['name']}.{service['namespace']}.svc:{service.get('port', HTTPS)}/{(service.get('path') or '').lstrip('/')}"


def unverified_context() -> ssl.SSLContext:
    """Return a context that verifies no certificate: for the backends of proxy subresources."""
    return verifying_context("", anyone=True)


def verifying_context(bundle: str, *, anyone: bool = False) -> ssl.SSLContext:
    """Return a context that trusts a base64 bundle of CAs, or with none the machine's. Raises ValueError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    if anyone:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context
    if not bundle:
        context.load_default_certs()
        return context
    try:
        context.load_verify_locations(cadata=base64.b64decode(bundle).decode())
    except (binascii.Error, UnicodeDecodeError, ssl.SSLError) as error:
        raise ValueError(f"the CA bundle is not PEM: {error}") from error
    return context


async def post(endpoint: Endpoint, path: str, body: bytes, headers: Mapping[str, str] | None = None) -> tuple[int, bytes]:
    """Send a JSON document and return (status, response). Raises OSError, TimeoutError, ConnectionBroken, InvalidRequest."""
    with closing(await Connection.open(endpoint)) as connection:
        named = endpoint.server_name or endpoint.host
        given = {"Host": f"{named}:{endpoint.port}", "Content-Type": "application/json", "Accept": "application/json", **(headers or {})}
        response = await connection.exchange("POST", path, given, body)
        return response.status, await response.read(max(MAX_WEBHOOK_RESPONSE_BYTES, MAX_CONVERSION_GROWTH * len(body)))
