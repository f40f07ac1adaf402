"""API aggregation (kube-aggregator): APIServices, their availability, and the proxy to the API servers behind them.

Every group version that this server stores has an APIService too, maintained here. Source: kube-aggregator pkg/apiserver,
pkg/controllers/status, autoregister.
"""

from __future__ import annotations

import asyncio
import ssl
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing
from typing import Any
from urllib.parse import parse_qsl, quote, urlencode

import orjson

from moorings_core.base.http.message import Request, Response
from moorings_core.base.limits import MAX_AGGREGATED_RESPONSE_BYTES
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.base.scheme.kinds import Kind, Scheme
from moorings_core.base.scheme.openapi_aggregation import OpenApiPart, group_version_part
from moorings_core.client.transport import Connection, ConnectionBroken, as_sent
from moorings_core.client.transport import Endpoint as Place
from moorings_core.kubernetes.api.cache.collection import Change
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.context import Context, User, WriteOptions
from moorings_core.kubernetes.api.tunnels.node_relay import Endpoint, NodeRelay
from moorings_core.kubernetes.api.tunnels.proxy_rewrite import encoded_path, path_bytes
from moorings_core.kubernetes.api.tunnels.service_resolver import ServiceResolver, verifying_context
from moorings_core.kubernetes.api.writing.writes import Writer
from moorings_core.ports.conditions import dated, is_true
from moorings_core.ports.errors import AlreadyExists, ApiError, Conflict, NotFound, ServiceUnavailable
from moorings_core.ports.objects import Key, Object, condition_of, name_of, spec_of, status_of
from moorings_core.ports.timestamps import now

from .proxy_identity import ProxyIdentity

log = get_logger(__name__)
GROUP = "apiregistration.k8s.io"
PLURAL = "apiservices"
MANAGED = "kube-aggregator.kubernetes.io/automanaged"
CHECK_SECONDS = 10.0
CHECK_TIMEOUT = 5.0
SCHEMA_SECONDS = 60.0
CHECK_ATTEMPTS = 5
"""Requests at once, one of which has to succeed: a single lost one does not make a server unavailable to everybody"""
TOKEN_MARKS = "!#$&'*+-.^_`|~"
"""Characters of a header's name besides letters and digits; % starts an escape"""
Version = tuple[str, str]
Verdict = tuple[bool, str, str]
"""Whether a server is available, the reason and the message"""


class Aggregator:
    """Follows the APIServices of one cache. forget: called when discovery has changed."""

    def __init__(
        self,
        cache: WatchCache,
        scheme: Scheme,
        writer: Writer,
        dialer: ServiceResolver,
        identity: ProxyIdentity,
        forget: Callable[[], None],
    ) -> None:
        self._cache, self._scheme, self._writer, self._dialer, self._forget = cache, scheme, writer, dialer, forget
        self._identity = identity
        self._remote: dict[Version, Object] = {}
        self._schemas: dict[Version, tuple[float, str]] = {}
        self._contexts: dict[tuple[str, bool], ssl.SSLContext] = {}
        self._wake = asyncio.Event()

    def start(self) -> None:
        """Follow the stored APIServices; call once the cache is loaded."""
        self._cache.collection(GROUP, PLURAL).listeners[self._observe] = None
        for stored in self._cache.collection(GROUP, PLURAL).select():
            self._take_in(stored.object)

    def remote(self, path: str) -> Object | None:
        """Return the APIService that a path belongs to, or None if this server serves it."""
        if not self._remote:
            return None
        path = path.removeprefix("/openapi/v3")
        if not path.startswith("/apis/"):
            return None
        parts = path.split("/", 4)
        return self._remote.get((parts[2], parts[3])) if len(parts) > 3 else None

    async def relay(self, service: Object, relay: NodeRelay, user: User, request: Request) -> Response:
        """Forward a request, with its user in headers. Raises ServiceUnavailable."""
        if not is_true(service, "Available"):
            raise ServiceUnavailable("service unavailable")
        place = self._place(service)
        request.headers = {k: v for k, v in request.headers.items() if not k.startswith("x-remote-")}
        endpoint = Endpoint(place.host, place.port, place.tls() if place.tls else None, place.server_name, place.dial)
        return await relay.relay(endpoint, _sent_on(request.target), request, remote_headers(user))

    async def read(self, path: str, query: Mapping[str, str]) -> Object:
        """Return the aggregated server's response for a path. Raises ApiError: the server's own, NotFound if no server has the path."""
        service = self.remote(path)
        if service is None:
            raise status_errors.no_resource()
        if not is_true(service, "Available"):
            raise ServiceUnavailable("the server is currently unable to handle the request")
        status, body = await self._get(service, f"{path}?{urlencode(query)}" if query else path)
        if status == 200:
            answer: Object = orjson.loads(body)
            return answer
        raise ApiError.from_status(orjson.loads(body)) if body.startswith(b"{") else status_errors.no_resource()

    async def run(self) -> None:
        """Maintain the APIServices of this server's group versions, and check the availability of the others."""
        while True:
            self._wake.clear()
            try:
                await self._register()
                for service in list(self._remote.values()):
                    await self._judge(service)
            except ApiError as error:
                log.warning("reconciling APIServices failed", error=str(error))
            await is_set_within(self._wake, CHECK_SECONDS if self._remote else 60.0)

    def wake(self) -> None:
        """Reconcile soon: the served resources have changed."""
        self._wake.set()

    def _observe(self, change: Change) -> None:
        if change.new is not None:
            self._take_in(change.new.object)
            old = change.old.object if change.old is not None else {}
            if old.get("spec") != change.new.object["spec"]:
                self._wake.set()
        elif change.old is not None:
            spec = change.old.object["spec"]
            self._remote.pop((spec.get("group", ""), spec["version"]), None)
            self._drop((spec.get("group", ""), spec["version"]))
            self._forget()
            self._wake.set()

    def _take_in(self, service: Object) -> None:
        spec = spec_of(service)
        version = (spec.get("group", ""), spec.get("version", ""))
        if spec.get("service"):
            self._remote[version] = service
        elif version in self._remote:
            del self._remote[version]
            self._drop(version)
            self._forget()

    def _drop(self, version: Version) -> None:
        """Drop the cached discovery of an aggregated group version."""
        self._scheme.remote.pop(version, None)
        self._scheme.remote_schemas.pop(version, None)
        self._schemas.pop(version, None)

    async def _register(self) -> None:
        """Create an APIService for each group version of this server, and delete those of removed ones."""
        wanted = {f"{version}.{group}": (group, version) for group, version in self._own()}
        found = {name_of(s.object): s.object for s in self._cache.collection(GROUP, PLURAL).select()}
        kind = self._scheme.lookup(GROUP, "v1", PLURAL)
        assert kind is not None
        await asyncio.gather(*(self._announce(kind, name, wanted[name]) for name in wanted if name not in found))
        for name, obj in found.items():
            metadata = obj["metadata"]
            # `kubectl apply` over a managed APIService keeps the label.
            is_managed = (metadata.get("labels") or {}).get(MANAGED) == "true" and not obj["spec"].get("service")
            if is_managed and name not in wanted:
                options = WriteOptions(uid=metadata["uid"], version=metadata["resourceVersion"])
                try:
                    await self._writer.delete(kind, Key("", name), Context(options=options))
                except (NotFound, Conflict):
                    continue

    async def _announce(self, kind: Kind, name: str, version: Version) -> None:
        try:
            await self._writer.create(kind, "", _own_service(*version, self._is_custom(version[0])), Context())
        except AlreadyExists:
            return
        await self._say(name, (True, "Local", "Local APIServices are always available"))

    def _own(self) -> Iterator[Version]:
        yield "", "v1"
        for group, versions in self._scheme.groups:
            for version in versions:
                if (group, version) not in self._remote and self._scheme.of(group, version):
                    yield group, version

    def _is_custom(self, group: str) -> bool:
        return all(k.custom is not None for k in self._scheme.kinds() if k.resource.group == group)

    async def _judge(self, service: Object) -> None:
        verdict, listed = await self._verdict(service)
        spec = service["spec"]
        version = (spec.get("group", ""), spec["version"])
        if self._is_outdated(service, version):
            return
        found: list[Object] = []
        if verdict[0]:
            try:
                found = from_legacy(orjson.loads(listed).get("resources") or ())
            except (AttributeError, KeyError, TypeError, ValueError) as error:
                log.warning("discovery of an aggregated server failed", service=name_of(service), error=str(error))
        if self._scheme.remote.get(version) != found:
            self._scheme.remote[version] = found
            self._forget()
        await self._say(name_of(service), verdict)
        if verdict[0]:
            await self._learn(service, version)

    async def _learn(self, service: Object, version: Version) -> None:
        """Update the discovery and schemas of an aggregated server, which are fetched once a minute."""
        since, etag = self._schemas.get(version, (-SCHEMA_SECONDS, ""))
        if time.monotonic() - since < SCHEMA_SECONDS:
            return
        try:
            status, body, headers = await self._ask(service, "/openapi/v2", {"If-None-Match": etag} if etag else {})
            part = await asyncio.to_thread(_part, body, version) if status == 200 else None
        except (ApiError, ValueError) as error:
            log.warning("fetching the schemas of an aggregated server failed", service=name_of(service), error=str(error))
            return
        if self._is_outdated(service, version):
            return
        self._schemas[version] = (time.monotonic(), headers.get("etag", "") if status == 200 else etag)
        if part is not None and part != self._scheme.remote_schemas.get(version):
            self._scheme.remote_schemas[version] = part
            self._forget()

    def _is_outdated(self, service: Object, version: Version) -> bool:
        """Whether an APIService was deleted or changed while its server was being asked."""
        present = self._remote.get(version)
        return present is None or present["spec"] != service["spec"]

    async def _verdict(self, service: Object) -> tuple[Verdict, bytes]:
        """Return whether it is available, and the resources of its group version as it lists them."""
        reference = service["spec"]["service"]
        namespace, name, port = reference["namespace"], reference["name"], reference.get("port", 443)
        found = self._cache.collection("", "services").get(Key(namespace, name))
        if found is None:
            return (False, "ServiceNotFound", f'service/{name} in "{namespace}" is not present'), b""
        if found.object["spec"].get("type") != "ExternalName" and not any(
            p["port"] == port for p in found.object["spec"].get("ports") or ()
        ):
            return (False, "ServicePortError", f'service/{name} in "{namespace}" is not listening on port {port}'), b""
        try:
            self._dialer.service(namespace, name, port)
        except ServiceUnavailable as error:
            words = f'endpointslices for service/{name} in "{namespace}" have no addresses with port name "": {error}'
            return (False, "MissingEndpoints", words), b""
        spec = service["spec"]
        path = f"/apis/{spec.get('group', '')}/{spec['version']}"
        failure, listed = await self._listed(service, path)
        if failure:
            text = f"failing or missing response from https://{name}.{namespace}.svc:{port}{path}: {failure}"
            return (False, "FailedDiscoveryCheck", text), b""
        return (True, "Passed", "all checks passed"), listed

    async def _listed(self, service: Object, path: str) -> tuple[str, bytes]:
        """Return ("", what the server has at a path), or why no attempt succeeded.

        Source: kube-aggregator's remote_available_controller.go.
        """
        attempts = [asyncio.ensure_future(self._attempt(service, path)) for _ in range(CHECK_ATTEMPTS)]
        failure, body = "", b""
        try:
            for attempt in asyncio.as_completed(attempts):
                failure, body = await attempt
                if not failure:
                    break
        finally:
            for left in attempts:
                left.cancel()
        return failure, body

    async def _attempt(self, service: Object, path: str) -> tuple[str, bytes]:
        try:
            status, body = await self._get(service, path)
        except ApiError as error:
            return str(error), b""
        return ("", body) if 200 <= status < 300 else (f"bad status from {path}: {status}", b"")

    async def _get(self, service: Object, path: str) -> tuple[int, bytes]:
        status, body, _ = await self._ask(service, path, {})
        return status, body

    async def _ask(self, service: Object, path: str, more: Mapping[str, str]) -> tuple[int, bytes, Mapping[str, str]]:
        try:
            async with asyncio.timeout(CHECK_TIMEOUT):
                with closing(await Connection.open(self._place(service))) as connection:
                    place = self._place(service)
                    headers = {"Host": f"{place.server_name}:{place.port}", "Accept": "application/json", **more}
                    headers |= dict(remote_headers(User("system:kube-aggregator", ("system:masters",))))
                    response = await connection.exchange("GET", path, headers, b"")
                    return response.status, await response.read(MAX_AGGREGATED_RESPONSE_BYTES), response.headers
        except (OSError, ConnectionBroken, ValueError) as error:
            raise ServiceUnavailable(str(error) or type(error).__name__) from error

    def _place(self, service: Object) -> Place:
        spec = service["spec"]
        reference = spec["service"]
        address = self._dialer.service(reference["namespace"], reference["name"], reference.get("port", 443))
        context = self._context(spec.get("caBundle", ""), bool(spec.get("insecureSkipTLSVerify")))
        return Place(address.host, address.port, lambda: context, address.server_name, address.dial)

    def use_identity(self, identity: ProxyIdentity) -> None:
        """Show another client certificate from now on."""
        self._identity, self._contexts = identity, {}

    def _context(self, bundle: str, anyone: bool) -> ssl.SSLContext:
        found = self._contexts.get((bundle, anyone))
        if found is None:
            try:
                found = verifying_context(bundle, anyone=anyone)
            except ValueError as error:
                raise ServiceUnavailable(str(error)) from error
            self._identity.show_on(found)
            self._contexts[bundle, anyone] = found
        return found

    async def _say(self, name: str, verdict: Verdict) -> None:
        """Update the condition Available if it differs."""
        holds, reason, words = verdict
        kind = self._scheme.lookup(GROUP, "v1", PLURAL)
        assert kind is not None

        def change(old: Object) -> Object:
            new: Object = deep_copy(old)
            all_told: list[Object] = status_of(old).get("conditions") or []
            before = condition_of(old, "Available") or {}
            condition = {"type": "Available", "status": "True" if holds else "False", "reason": reason, "message": words}
            others = [c for c in all_told if c is not before]
            new["status"] = {"conditions": [*others, dated(condition, before, now())]}
            return new

        try:
            await self._writer.mutate(kind, Key("", name), change, Context(), "status")
        except NotFound:
            return


def remote_headers(user: User) -> Iterator[tuple[str, str]]:
    """Yield the X-Remote-* headers with the user. Source: client-go transport/round_trippers.go, SetAuthProxyHeaders."""
    yield "X-Remote-User", as_sent(user.name)
    if user.uid:
        yield "X-Remote-Uid", as_sent(user.uid)
    for group in user.groups:
        yield "X-Remote-Group", as_sent(group)
    for name, values in user.extra.items():
        for value in values:
            yield f"X-Remote-Extra-{quote(name, safe=TOKEN_MARKS)}", as_sent(value)


def _sent_on(target: str) -> str:
    """Return a target decoded and encoded again, as upstream forwards it. Source: kube-aggregator pkg/apiserver/handler_proxy.go."""
    path, _, query = target.partition("?")
    pairs = sorted(parse_qsl(query, keep_blank_values=True, encoding="latin-1"), key=lambda pair: pair[0])
    return encoded_path(path_bytes(path)) + (f"?{urlencode(pairs, encoding='latin-1')}" if pairs else "")


def from_legacy(resources: Any) -> list[Object]:
    """Return the resources of an APIResourceList in the form of aggregated discovery."""
    made: dict[str, Object] = {}
    for raw in resources:
        plural, _, subresource = raw["name"].partition("/")
        kind = {"group": raw.get("group", ""), "version": raw.get("version", ""), "kind": raw["kind"]}
        if subresource:
            entry = {"subresource": subresource, "responseKind": kind, "verbs": raw.get("verbs") or []}
            made.setdefault(plural, {"resource": plural}).setdefault("subresources", []).append(entry)
            continue
        made.setdefault(plural, {}).update(
            {
                "resource": plural,
                "responseKind": kind,
                "scope": "Namespaced" if raw.get("namespaced") else "Cluster",
                "singularResource": raw.get("singularName", ""),
                "verbs": raw.get("verbs") or [],
                **{field: raw[field] for field in ("shortNames", "categories") if raw.get(field)},
            }
        )
    return list(made.values())


def _part(body: bytes, version: Version) -> OpenApiPart:
    return group_version_part(orjson.loads(body), *version)


_PRIORITIES: Mapping[str, int] = {"": 18000, "apps": 17800, "batch": 17400, "networking.k8s.io": 17200}


def _own_service(group: str, version: str, custom: bool) -> Object:
    least, priority = (1000, 100) if custom else (_PRIORITIES.get(group, 16700), 15 if group else 1)
    spec: Object = {"version": version, "groupPriorityMinimum": least, "versionPriority": priority}
    spec |= {"group": group} if group else {}
    metadata = {"name": f"{version}.{group}", "labels": {MANAGED: "true" if custom else "onstart"}}
    return {"apiVersion": f"{GROUP}/v1", "kind": "APIService", "metadata": metadata, "spec": spec}
